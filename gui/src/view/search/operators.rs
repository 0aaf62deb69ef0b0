//! What the operators of a search have contributed.

use hms_results::Columns;

use super::course::generations;

/// The candidates of an operator.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OperatorRates {
    /// Its name.
    pub name: String,
    /// Candidates that it made.
    pub made: usize,
    /// Those of them that were not stopped early.
    pub kept: usize,
    /// Generation, and the operator's share of that generation's candidates.
    pub share: Vec<[f64; 2]>,
    /// Generation, and the share of the operator's candidates there that was kept.
    pub kept_share: Vec<[f64; 2]>,
}

/// Results of each operator, in the order of their first appearance.
pub(super) fn operators(history: &Columns) -> Vec<OperatorRates> {
    let Some(names) = history.text("operator") else { return Vec::new() };
    let Some(dismissed) = history.number("dismissed") else { return Vec::new() };
    let mut rates: Vec<OperatorRates> = Vec::new();
    for (generation, rows) in generations(history) {
        for row in &rows {
            if !rates.iter().any(|known| known.name == names[*row]) {
                rates.push(OperatorRates { name: names[*row].clone(), ..OperatorRates::default() });
            }
        }
        for operator in &mut rates {
            let mine: Vec<usize> =
                rows.iter().copied().filter(|row| names[*row] == operator.name).collect();
            let kept = mine.iter().filter(|row| dismissed[**row] == 0.0).count();
            operator.made += mine.len();
            operator.kept += kept;
            operator.share.push([generation, mine.len() as f64 / rows.len() as f64]);
            if !mine.is_empty() {
                operator.kept_share.push([generation, kept as f64 / mine.len() as f64]);
            }
        }
    }
    rates
}

#[cfg(test)]
mod tests {
    use super::super::tests::search;

    #[test]
    fn operators_are_counted_by_generation_with_what_was_kept() {
        let search = search();
        let founder = &search.operators[0];
        assert_eq!((founder.name.as_str(), founder.made, founder.kept), ("founder", 2, 1));
        assert_eq!(founder.share, [[0.0, 1.0], [1.0, 0.0]]);
        assert_eq!(founder.kept_share, [[0.0, 0.5]]);
        assert_eq!(search.operators[1].share, [[1.0, 0.5]]);
    }
}
