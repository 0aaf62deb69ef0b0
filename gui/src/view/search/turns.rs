//! The generations of a search after which its values cannot be compared with those before.

use hms_results::Columns;

/// The first generation for which something is different, so that values before and after cannot be
/// compared.
#[derive(Clone, Debug, PartialEq)]
pub struct Turn {
    /// The generation.
    pub generation: f64,
    /// What is different.
    pub what: String,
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_seeds_and_other_conditions_are_turns() {
        let table = |name: &str, values: [f64; 2]| Columns {
            rows: 2,
            numbers: vec![
                ("generation".to_owned(), vec![0.0, 1.0]),
                (name.to_owned(), values.to_vec()),
            ],
            ..Columns::default()
        };
        let found = turns(&table("phase", [0.0, 1.0]), &table("seeds", [2.0, 5.0]));
        let turn = |what: &str| Turn { generation: 1.0, what: what.to_owned() };
        assert_eq!(found, [turn("5 seeds"), turn("other conditions")]);
    }
}
