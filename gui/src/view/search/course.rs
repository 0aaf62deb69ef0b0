//! An objective over the generations of a search: the best candidate, and the known stacks beside
//! it.

use hms_results::Columns;

use super::columns::{is_constraint, is_maximised};

/// An objective, generation by generation. Points are pairs of generation and value.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Course {
    /// The objective.
    pub objective: String,
    /// The best candidate so far.
    pub best: Vec<[f64; 2]>,
    /// The baseline on the same seeds.
    pub base: Vec<[f64; 2]>,
    /// The best preset on the same seeds.
    pub preset: Vec<[f64; 2]>,
}

/// The first generation for which something is different, so that values before and after cannot be
/// compared.
#[derive(Clone, Debug, PartialEq)]
pub struct Turn {
    /// The generation.
    pub generation: f64,
    /// What is different.
    pub what: String,
}

/// The course of every objective.
pub(super) fn courses(
    history: &Columns,
    generations: &Columns,
    objectives: &[&str],
) -> Vec<Course> {
    let numbers = generations.number("generation").unwrap_or_default();
    let known = |column: String| {
        let values = generations.number(&column).unwrap_or_default();
        numbers
            .iter()
            .zip(values)
            .filter(|(_, value)| value.is_finite())
            .map(|(at, value)| [*at, *value])
            .collect()
    };
    let course = |objective: &&str| {
        let values = history.number(objective).unwrap_or_default();
        Course {
            objective: (*objective).to_owned(),
            best: best_in(history, objectives, objective)
                .into_iter()
                .map(|(at, row)| [at, values[row]])
                .collect(),
            base: known(format!("base_{objective}")),
            preset: known(format!("preset_{objective}")),
        }
    };
    objectives.iter().filter(|name| !is_constraint(name)).map(course).collect()
}

/// Where seeds were added, and where conditions changed.
pub(super) fn turns(history: &Columns, generations: &Columns) -> Vec<Turn> {
    let mut found = Vec::new();
    if let Some(numbers) = generations.number("generation")
        && let Some(seeds) = generations.number("seeds")
    {
        let grown = (1..generations.rows).filter(|row| seeds[*row] > seeds[row - 1]);
        found.extend(
            grown.map(|row| Turn {
                generation: numbers[row],
                what: format!("{} seeds", seeds[row]),
            }),
        );
    }
    if let Some(numbers) = history.number("generation")
        && let Some(phases) = history.number("phase")
    {
        let changed = (1..history.rows).filter(|row| phases[*row] > phases[row - 1]);
        found.extend(
            changed
                .map(|row| Turn { generation: numbers[row], what: "other conditions".to_owned() }),
        );
    }
    found.sort_by(|left, right| left.generation.total_cmp(&right.generation));
    found
}

/// Rows of each generation, in order.
pub(super) fn generations(history: &Columns) -> Vec<(f64, Vec<usize>)> {
    let mut found: Vec<(f64, Vec<usize>)> = Vec::new();
    for (row, generation) in history.number("generation").unwrap_or_default().iter().enumerate() {
        match found.last_mut() {
            Some((known, rows)) if known == generation => rows.push(row),
            Some(_) | None => found.push((*generation, vec![row])),
        }
    }
    found
}

/// For each generation the row of the best candidate so far: least of an objective (or most, if
/// more is better) among those that ran on all seeds and meet all constraints. When the number of
/// seeds grows and all candidates are measured again, the earlier best does not count, since it may
/// have been good by chance on fewer seeds. Generations before the first such candidate are left
/// out.
pub(super) fn best_in(history: &Columns, objectives: &[&str], target: &str) -> Vec<(f64, usize)> {
    let Some(values) = history.number(target) else { return Vec::new() };
    let Some(dismissed) = history.number("dismissed") else { return Vec::new() };
    let constraints: Vec<&[f64]> = objectives
        .iter()
        .filter(|name| is_constraint(name))
        .filter_map(|name| history.number(name))
        .collect();
    let sign = if is_maximised(target) { -1.0 } else { 1.0 };
    let admitted = |row: usize| {
        dismissed[row] == 0.0
            && values[row].is_finite()
            && constraints.iter().all(|missed| missed[row] <= 0.0)
    };
    let again = history.number("again").unwrap_or_default();
    let measured_again = |row: usize| again.get(row).is_some_and(|again| *again > 0.0);
    // A loss under other conditions, or on other seeds, cannot be compared.
    let phase = history.number("phase").unwrap_or_default();
    let changed =
        |row: usize| row > 0 && phase.get(row).is_some_and(|current| *current != phase[row - 1]);
    let mut best: Option<usize> = None;
    let mut found = Vec::new();
    for (generation, rows) in generations(history) {
        for row in rows {
            if changed(row)
                || measured_again(row) && !row.checked_sub(1).is_some_and(measured_again)
            {
                best = None;
            }
            if admitted(row) && best.is_none_or(|known| sign * values[row] < sign * values[known]) {
                best = Some(row);
            }
        }
        found.extend(best.map(|row| (generation, row)));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::super::Search;
    use super::super::tests::search;
    use super::*;

    fn best_of_generations(search: &Search) -> Vec<(f64, usize)> {
        best_in(&search.history, &search.objectives(), "detection_p99")
    }

    #[test]
    fn the_best_is_shown_beside_what_is_known_on_the_same_seeds() {
        let number = |name: &str, values: &[f64]| (name.to_owned(), values.to_vec());
        let numbers = vec![
            number("generation", &[0.0, 1.0]),
            number("seeds", &[2.0, 5.0]),
            number("base_detection_p99", &[2.5, 2.75]),
            number("preset_detection_p99", &[f64::NAN, 2.0]),
        ];
        let generations = Columns { rows: 2, numbers, ..Columns::default() };
        let search = Search::of(
            std::path::PathBuf::new(),
            generations,
            search().history,
            Columns::default(),
        );
        let course = &search.courses[0];
        assert_eq!(
            (course.objective.as_str(), course.best.as_slice()),
            ("detection_p99", &[[0.0, 2.0], [1.0, 1.5]][..])
        );
        assert_eq!(
            (course.base.as_slice(), course.preset.as_slice()),
            (&[[0.0, 2.5], [1.0, 2.75]][..], &[[1.0, 2.0]][..])
        );
        assert_eq!(search.turns, [Turn { generation: 1.0, what: "5 seeds".to_owned() }]);
    }

    #[test]
    fn whom_more_seeds_show_to_be_worse_leads_no_longer() {
        let mut search = search();
        search.history.numbers.push(("again".to_owned(), vec![0.0, 0.0, 1.0, 1.0]));
        let (_, values) =
            search.history.numbers.iter_mut().find(|(name, _)| name == "detection_p99").unwrap();
        values[2] = 2.5;
        assert_eq!(best_of_generations(&search), [(0.0, 0), (1.0, 2)]);
        search.history.numbers.pop();
        assert_eq!(best_of_generations(&search), [(0.0, 0), (1.0, 0)]);
    }

    #[test]
    fn who_led_under_other_conditions_leads_no_longer() {
        let mut search = search();
        let (_, values) =
            search.history.numbers.iter_mut().find(|(name, _)| name == "detection_p99").unwrap();
        values[2] = 2.5;
        search.history.numbers.push(("phase".to_owned(), vec![0.0, 0.0, 1.0, 1.0]));
        assert_eq!(best_of_generations(&search), [(0.0, 0), (1.0, 2)]);
        let found = turns(&search.history, &Columns::default());
        assert_eq!(found, [Turn { generation: 1.0, what: "other conditions".to_owned() }]);
    }

    #[test]
    fn who_misses_a_constraint_never_leads() {
        assert_eq!(best_of_generations(&search()), [(0.0, 0), (1.0, 2)]);
    }
}
