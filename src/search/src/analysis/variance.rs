//! How much variance two configurations share when they run on the same seeds.

use hms_study::trials::Measured;

use crate::analysis::contenders::pairs;
use crate::evaluation::goals::Goals;

/// Variance of the difference of pairs against the sum of their variances; `None` where nothing
/// varies.
pub(crate) fn ratio(pairs: &[(f64, f64)]) -> Option<f64> {
    let column =
        |read: fn(&(f64, f64)) -> f64| moments(&pairs.iter().map(read).collect::<Vec<f64>>()).1;
    let (first, second, apart) =
        (column(|pair| pair.0), column(|pair| pair.1), column(|pair| pair.0 - pair.1));
    (first + second > 0.0).then(|| apart / (first + second))
}

/// The variance ratio of two configurations over their cells.
pub(crate) fn shared(
    goals: &Goals,
    first: &[Measured],
    second: &[Measured],
    target: usize,
) -> Option<f64> {
    ratio(&pairs(goals, first, second, target))
}

/// Mean and variance.
pub(crate) fn moments(values: &[f64]) -> (f64, f64) {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count.max(1.0);
    let squares: f64 = values.iter().map(|value| (value - mean) * (value - mean)).sum();
    (mean, if values.len() > 1 { squares / (count - 1.0) } else { 0.0 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_two_configurations_share_has_a_small_ratio() {
        assert_eq!(ratio(&[(1.0, 1.5), (9.0, 9.5), (4.0, 4.5)]), Some(0.0));
        assert!(ratio(&[(1.0, 4.0), (2.0, 2.0), (3.0, 9.0), (4.0, 3.0)]).unwrap() > 0.5);
        assert_eq!(ratio(&[(1.0, 2.0), (1.0, 2.0)]), None);
    }
}
