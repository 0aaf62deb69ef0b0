//! Statistics that give the same bits on every platform: means, quantiles, ranks, the interval of a
//! share, and the distributions behind tests.

pub mod normal;
pub mod student;

use std::borrow::Borrow;

/// The mean of the values that are present, summed in their order; `None` if there are none.
pub fn mean(values: impl IntoIterator<Item = impl Into<Option<f64>>>) -> Option<f64> {
    let mut sum = 0.0;
    let mut count = 0_usize;
    for value in values.into_iter().filter_map(Into::<Option<f64>>::into) {
        sum += value;
        count += 1;
    }
    ratio(sum, count as f64)
}

/// The mean of some values, summed in their order; NaN if there are none.
pub fn average(values: impl IntoIterator<Item = impl Borrow<f64>>) -> f64 {
    let mut count = 0_usize;
    let sum: f64 = values.into_iter().inspect(|_| count += 1).map(|value| *value.borrow()).sum();
    sum / count as f64
}

/// The mean of some values, and the variance of the sample; that of a single value is 0.
pub fn mean_and_variance(values: &[f64]) -> (f64, f64) {
    let mean = average(values);
    let squares: f64 = values.iter().map(|value| (value - mean) * (value - mean)).sum();
    (mean, if values.len() > 1 { squares / (values.len() - 1) as f64 } else { 0.0 })
}

/// `part / whole`; `None` where there is no whole.
pub fn ratio(part: f64, whole: f64) -> Option<f64> {
    (whole > 0.0).then(|| part / whole)
}

/// Sorts the values and returns their median; `None` if there are none.
pub fn median(values: &mut [f64]) -> Option<f64> {
    values.sort_unstable_by(f64::total_cmp);
    (!values.is_empty()).then(|| median_of_sorted(values))
}

/// The median of sorted values; for an even number, the midpoint of the two in the middle.
///
/// # Panics
/// If there are none.
#[inline]
pub fn median_of_sorted(sorted: &[f64]) -> f64 {
    let middle = sorted.len() / 2;
    if sorted.len() % 2 == 1 {
        sorted[middle]
    } else {
        f64::midpoint(sorted[middle - 1], sorted[middle])
    }
}

/// Sorts the values and returns their [quantile](quantile_of_sorted).
pub fn quantile(values: &mut [f64], share: f64) -> Option<f64> {
    values.sort_unstable_by(f64::total_cmp);
    quantile_of_sorted(values, share)
}

/// The quantile by nearest rank: the least value with at least `share` (0 to 1) of all at or below
/// it. `None` if there are none.
pub fn quantile_of_sorted(sorted: &[f64], share: f64) -> Option<f64> {
    let rank = (share * sorted.len() as f64).ceil() as usize;
    sorted.get(rank.max(1) - 1).copied()
}

/// The rank of each value, from 1. Equal values share the mean of their ranks.
pub fn ranks(values: &[f64]) -> Vec<f64> {
    let mut order: Vec<usize> = (0..values.len()).collect();
    order.sort_by(|&a, &b| values[a].total_cmp(&values[b]));
    let mut ranks = vec![0.0; values.len()];
    let mut below = 0;
    for tied in order.chunk_by(|&a, &b| values[a] == values[b]) {
        let rank = below as f64 + 0.5 * (tied.len() as f64 + 1.0);
        for &index in tied {
            ranks[index] = rank;
        }
        below += tied.len();
    }
    ranks
}

/// Pearson's correlation of pairs; 0 if one side does not vary.
pub fn correlation(first: &[f64], second: &[f64]) -> f64 {
    let first_mean = mean(first.iter().copied()).unwrap_or(0.0);
    let second_mean = mean(second.iter().copied()).unwrap_or(0.0);
    let (mut products, mut first_squares, mut second_squares) = (0.0, 0.0, 0.0);
    for (x, y) in first.iter().zip(second) {
        let (x, y) = (x - first_mean, y - second_mean);
        products += x * y;
        first_squares += x * x;
        second_squares += y * y;
    }
    ratio(products, f64::sqrt(first_squares * second_squares)).unwrap_or(0.0)
}

/// Wilson's score interval (1927) of a `share` that was observed in `count` cases, `z` standard
/// errors wide on either side.
pub fn wilson_interval(share: f64, count: f64, z: f64) -> (f64, f64) {
    // Rounding must not move an end away from 0 or 1.
    let low = if share <= 0.0 { 0.0 } else { wilson_lower_bound(share, count, z) };
    let high = if share >= 1.0 { 1.0 } else { wilson_bound(share, count, z).min(1.0) };
    (low, high)
}

/// The lower end of [`wilson_interval`], up to rounding at a share of 0.
pub fn wilson_lower_bound(share: f64, count: f64, z: f64) -> f64 {
    wilson_bound(share, count, -z).max(0.0)
}

/// Health checks decide by this value, so another order of operations would change trace hashes.
fn wilson_bound(share: f64, count: f64, z: f64) -> f64 {
    let square = z * z;
    let middle = share + square / (2.0 * count);
    let distance = z * ((share * (1.0 - share) + square / (4.0 * count)) / count).sqrt();
    (middle + distance) / (1.0 + square / count)
}

/// Holm's correction (Scandinavian Journal of Statistics 6, 1979): p-values that may be held
/// against one level although several hypotheses were tested. In the order given.
pub fn holm(p_values: &[f64]) -> Vec<f64> {
    let count = p_values.len();
    let mut order: Vec<usize> = (0..count).collect();
    order.sort_by(|&a, &b| p_values[a].total_cmp(&p_values[b]).then(a.cmp(&b)));
    let (mut adjusted, mut largest) = (vec![0.0; count], 0.0f64);
    for (rank, &place) in order.iter().enumerate() {
        largest = largest.max((p_values[place] * (count - rank) as f64).min(1.0));
        adjusted[place] = largest;
    }
    adjusted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mean_leaves_out_missing_values() {
        assert_eq!(mean([Some(1.0), None, Some(2.0)]), Some(1.5));
        assert_eq!(mean([None::<f64>]), None);
    }

    #[test]
    fn equal_values_share_their_rank() {
        assert_eq!(ranks(&[5.0, 1.0, 5.0, 9.0]), [2.5, 1.0, 2.5, 4.0]);
    }

    #[test]
    fn a_share_of_nothing_in_few_cases_is_not_nothing() {
        let (low, high) = wilson_interval(0.0, 20.0, 1.959_964);
        assert!(low.abs() < 1e-12 && (high - 0.161_1).abs() < 1e-4, "{high}");
        let (low, high) = wilson_interval(0.5, 100.0, 1.959_964);
        assert!((low - 0.403_8).abs() < 1e-4 && (high - 0.596_2).abs() < 1e-4, "{low} {high}");
    }

    #[test]
    fn quantiles_are_by_nearest_rank() {
        let mut values = [4.0, 1.0, 3.0, 2.0];
        assert_eq!(quantile(&mut values, 0.5), Some(2.0));
        assert_eq!(quantile(&mut values, 0.51), Some(3.0));
        assert_eq!(quantile(&mut values, 0.99), Some(4.0));
        assert_eq!(quantile(&mut values, 0.0), Some(1.0));
        assert_eq!(quantile(&mut [], 0.5), None);
    }

    /// R: p.adjust(c(0.01, 0.04, 0.03, 0.005), "holm").
    #[test]
    fn corrected_values_are_those_of_r() {
        let adjusted = holm(&[0.01, 0.04, 0.03, 0.005]);
        for (found, expected) in adjusted.iter().zip([0.03, 0.06, 0.06, 0.02]) {
            assert!((found - expected).abs() < 1e-12, "{adjusted:?}");
        }
        assert!(holm(&[]).is_empty());
    }
}
