//! Harm in single cases of a family of systems, which the mean over all cases would hide.

use super::figures::Figures;

/// A run has collapsed if more than this share of its last requests fail, and has recovered if
/// less than that one does.
const COLLAPSED: f64 = 0.5;
const RECOVERED: f64 = 0.1;
/// By chance, the error rates of two stacks differ in one case by about this factor, and this much.
const CHANCE: (f64, f64) = (1.1, 0.015);

/// Whether a candidate has collapsed and the baseline has not, by the error rates of their last
/// requests.
pub fn is_collapse(baseline: f64, candidate: f64) -> bool {
    baseline < RECOVERED && candidate > COLLAPSED
}

/// The number of cases in which a candidate collapses while the baseline recovers.
pub(crate) fn collapses(baseline: &Figures, candidate: &Figures) -> usize {
    let pairs = baseline.cases.iter().zip(&candidate.cases);
    pairs.filter(|(before, after)| is_collapse(before.late, after.late)).count()
}

/// The mean rise of the error rate, where a case that gains or stays counts as 0.
pub(crate) fn mean_rise(baseline: &Figures, candidate: &Figures) -> f64 {
    let pairs = baseline.cases.iter().zip(&candidate.cases);
    let rises = pairs
        .map(|(before, after)| (after.overall - CHANCE.0 * before.overall - CHANCE.1).max(0.0));
    rises.sum::<f64>() / baseline.cases.len().max(1) as f64
}

#[cfg(test)]
mod tests {
    use super::super::figures::ErrorRates;
    use super::*;

    fn figures(cases: &[(f64, f64)]) -> Figures {
        let cases = cases.iter().map(|&(overall, late)| ErrorRates { overall, late }).collect();
        Figures { cases, ..Figures::default() }
    }

    #[test]
    fn a_gain_in_one_case_excuses_no_harm_in_another() {
        let baseline = figures(&[(0.9, 1.0), (0.1, 0.0), (0.5, 0.9), (0.1, 0.0)]);
        let candidate = figures(&[(0.0, 0.0), (0.525, 0.9), (0.5, 1.0), (0.105, 0.0)]);
        assert_eq!(collapses(&baseline, &candidate), 1);
        assert!((mean_rise(&baseline, &candidate) - 0.1).abs() < 1e-9);
    }
}
