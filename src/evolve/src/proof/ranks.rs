//! Figures that need only the order of values.

use crate::proof::bootstrap::Interval;
use hms_machine::statistics::quantile;

/// The quantile at `share` (between 0 and 1) with an interval between two of the values, for any
/// distribution: the number of values below a quantile is binomial. An end is infinite if there are
/// too few values to bound it. `None` without values.
pub fn quantile_interval(values: &[f64], share: f64, confidence: f64) -> Option<Interval> {
    let mut sorted = values.to_vec();
    let estimate = quantile(&mut sorted, share)?;
    let tail = (1.0 - confidence) / 2.0;
    let mut interval = Interval { estimate, low: f64::NEG_INFINITY, high: f64::INFINITY };
    // The k-th value lies above the quantile if fewer than k values lie below the quantile.
    for (value, above) in sorted.iter().zip(fewer_than(share, sorted.len())) {
        if above <= tail {
            interval.low = *value;
        } else if above >= 1.0 - tail {
            interval.high = *value;
            break;
        }
    }
    Some(interval)
}

/// For k from 1 to `count`, the probability that fewer than k of so many independent events occur,
/// each with probability `rank`: the distribution function of the binomial distribution, summed up.
fn fewer_than(rank: f64, count: usize) -> Vec<f64> {
    let odds = libm::log(rank / (1.0 - rank));
    // The logarithm of the probability of exactly k events; the probability itself may be too small
    // for a number.
    let mut exactly = count as f64 * libm::log(1.0 - rank);
    let mut sum = 0.0;
    let mut next = |k: usize| {
        sum += libm::exp(exactly);
        exactly += libm::log((count - k) as f64 / (k + 1) as f64) + odds;
        sum
    };
    (0..count).map(&mut next).collect()
}

/// The probability that a value of `second` is greater than one of `first`, with ties as a half:
/// Vargha and Delaney's A (2000).
pub fn superiority(first: &[f64], second: &[f64]) -> f64 {
    let mut sorted = first.to_vec();
    sorted.sort_by(f64::total_cmp);
    let halves = |value: &f64| {
        sorted.partition_point(|other| other < value)
            + sorted.partition_point(|other| other <= value)
    };
    second.iter().map(halves).sum::<usize>() as f64
        / (2.0 * first.len() as f64 * second.len() as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fewer_events_than_k_have_the_binomial_probability() {
        // (3/4)^3 and so on; of many events, all but the last few are certain.
        let few = fewer_than(0.25, 3);
        assert!(
            few.iter()
                .zip([0.421_875, 0.843_75, 0.984_375])
                .all(|(found, expected)| (found - expected).abs() < 1e-14),
            "{few:?}"
        );
        let many = fewer_than(0.99, 5_000);
        assert!(
            (many[4_999] - (1.0 - libm::pow(0.99, 5_000.0))).abs() < 1e-9
                && many[..4_900].iter().all(|below| *below < 1e-9)
        );
    }
}
