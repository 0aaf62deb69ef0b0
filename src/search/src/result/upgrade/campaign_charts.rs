//! The charts of a campaign up to release 0.5, which has only its tables of candidates.

use hms_results::plots::{Chart, ChartCurve, CurveRole};
use hms_results::{Columns, Role};

use crate::goals::objective::Objective;
use crate::result::charts::{Charts, axis_name};

/// The convergence of each objective, and the front.
pub(in crate::result) fn charts(
    generations: &Columns,
    history: &Columns,
    finalists: &Columns,
) -> Charts {
    let names = history.numbers.iter().map(|(name, _)| name).filter(|name| {
        match history.notes.get(*name).and_then(|note| note.role) {
            Some(role) => role == Role::Objective,
            // The first release gave its columns no roles.
            None => history.notes.values().all(|note| note.role.is_none()),
        }
    });
    let objectives: Vec<_> = names.filter_map(|name| Objective::stored(name, false)).collect();
    Charts {
        convergence: objectives
            .iter()
            .map(|objective| convergence(generations, history, objective))
            .collect(),
        is_relative: vec![false; objectives.len()],
        front: front(finalists),
        objectives,
        ..Charts::default()
    }
}

fn convergence(generations: &Columns, history: &Columns, objective: &Objective) -> Chart {
    let column = |name: &str| generations.number(name).unwrap_or_default();
    let of_known = |stack: &str| {
        let values = column(&format!("{stack}_{}", objective.column()));
        column("generation").iter().copied().zip(values.iter().copied()).collect()
    };
    let values = history.number(objective.column()).unwrap_or_default();
    let best =
        best_in(history, objective).into_iter().map(|(generation, row)| (generation, values[row]));
    let lines: [(_, _, Vec<(f64, f64)>); 3] = [
        ("best candidate so far", CurveRole::Data, best.collect()),
        ("baseline", CurveRole::Baseline, of_known("base")),
        ("best preset", CurveRole::Reference, of_known("preset")),
    ];

    let point = |(generation, value): (f64, f64)| {
        let row = column("generation").iter().position(|number| *number == generation)?;
        value.is_finite().then_some([*column("trials").get(row)?, objective.axis().0 * value])
    };
    let curves = lines.into_iter().map(|(name, role, values)| ChartCurve {
        name: name.to_owned(),
        points: values.into_iter().filter_map(point).collect(),
        role,
        ..ChartCurve::default()
    });
    Chart {
        title: "Convergence".to_owned(),
        subtitle: "On the search seeds".to_owned(),
        across: "trials".to_owned(),
        up: axis_name(objective),
        curves: curves.filter(|curve| !curve.points.is_empty()).collect(),
        ..Chart::default()
    }
}

fn is_constraint(column: &str) -> bool {
    column.contains("<=") || column.contains(">=")
}

/// Rows of each generation, in order.
fn generations(history: &Columns) -> Vec<(f64, Vec<usize>)> {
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
fn best_in(history: &Columns, objective: &Objective) -> Vec<(f64, usize)> {
    let Some(values) = history.number(objective.column()) else { return Vec::new() };
    let Some(dismissed) = history.number("dismissed") else { return Vec::new() };
    let constraints = history.numbers.iter().filter(|(name, _)| is_constraint(name));
    let constraints: Vec<&[f64]> = constraints.map(|(_, missed)| missed.as_slice()).collect();
    let is_maximised = objective.0.definition().is_some_and(|figure| figure.maximise);
    let sign = if is_maximised { -1.0 } else { 1.0 };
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

/// The front of a search that has no table of its verdict, from its `table` of finalists.
pub(in crate::result) fn front(table: &Columns) -> Option<Chart> {
    let role = |name: &str| table.notes.get(name).and_then(|note| note.role);
    let mut objectives =
        table.numbers.iter().filter(|(name, _)| role(name) == Some(Role::Objective));
    let (across, xs) = objectives.next()?;
    let (up, ys) = objectives.next()?;
    let flags = table.number("front")?;
    let of = |wanted: bool| {
        let rows = (0..table.rows).filter(|row| (flags[*row] == 1.0) == wanted);
        rows.map(|row| [xs[row], ys[row]]).collect::<Vec<[f64; 2]>>()
    };
    Some(Chart {
        title: "Pareto front".to_owned(),
        subtitle: "finalists on the validation seeds".to_owned(),
        across: across.clone(),
        up: up.clone(),
        curves: vec![
            ChartCurve {
                name: "Pareto front".to_owned(),
                points: of(true),
                dots: true,
                ..ChartCurve::default()
            },
            ChartCurve {
                name: "other finalists".to_owned(),
                points: of(false),
                dots: true,
                ..ChartCurve::default()
            },
        ],
        ..Chart::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The generation and the row of each leader, among four candidates in two generations.
    fn leaders(further: &[(&str, [f64; 4])]) -> Vec<(f64, usize)> {
        let usual = [
            ("generation", [0.0, 0.0, 1.0, 1.0]),
            ("client_loss", [0.3, 0.1, 0.2, 0.05]),
            ("dismissed", [0.0, 0.0, 0.0, 1.0]),
        ];
        let columns = usual.iter().chain(further);
        let numbers = columns.map(|(name, values)| ((*name).to_owned(), values.to_vec())).collect();
        best_in(&Columns { rows: 4, numbers, ..Columns::default() }, &Objective::error_rate())
    }

    #[test]
    fn a_candidate_that_was_stopped_or_misses_a_constraint_never_leads() {
        assert_eq!(leaders(&[]), [(0.0, 1), (1.0, 1)]);
        assert_eq!(leaders(&[("state_lost <= base", [0.0, 1.0, 0.0, 0.0])]), [(0.0, 0), (1.0, 2)]);
    }

    #[test]
    fn a_lead_on_fewer_seeds_or_under_other_conditions_ends() {
        for column in ["again", "phase"] {
            assert_eq!(
                leaders(&[(column, [0.0, 0.0, 1.0, 1.0])]),
                [(0.0, 1), (1.0, 2)],
                "{column}"
            );
        }
    }
}
