//! Lognormal times in whole nanoseconds, the most frequent draw of a run.
//!
//! A time is first estimated with short chains of operations. Only if the error of the estimate
//! could change the whole nanoseconds is the quantile itself computed, so the result is always
//! that of the quantile (Ziv's strategy for correctly rounded functions).

use std::f64::consts::{LN_2, LOG2_E};

use super::LogNormal;
use super::family::Family;
use super::special::normal_quantile_by;
use crate::units::Duration;

/// A bound on the relative error of an estimate. The tests hold it to a tenth of this.
const ERROR_MAX: f64 = 1e-12;
/// The error grows with the exponent, so there is no estimate beyond this.
const EXPONENT_MAX: f64 = 16.0;

/// The quantile `p` of a distribution in nanoseconds, rounded down.
pub(super) fn at(distribution: &LogNormal, p: f64) -> Duration {
    if let Some(nanos) = estimate(distribution, p) {
        let low = (nanos * (1.0 - ERROR_MAX)) as i64;
        let high = (nanos * (1.0 + ERROR_MAX)) as i64;
        if low == high && high < i64::MAX {
            return Duration::from_nanos(low as u64);
        }
    }
    exact(distribution, p)
}

#[cold]
fn exact(distribution: &LogNormal, p: f64) -> Duration {
    Duration::from_nanos_f64(distribution.quantile(p))
}

#[inline(always)]
fn estimate(distribution: &LogNormal, p: f64) -> Option<f64> {
    let exponent = distribution.sigma() * normal_quantile_by(p, polynomial);
    (exponent.abs() <= EXPONENT_MAX).then(|| distribution.median() * exp(exponent))
}

/// Estrin's scheme, whose products do not wait for each other.
#[inline(always)]
fn polynomial(x: f64, c: &[f64; 8]) -> f64 {
    let square = x * x;
    let low = (c[0] + c[1] * x) + (c[2] + c[3] * x) * square;
    let high = (c[4] + c[5] * x) + (c[6] + c[7] * x) * square;
    low + high * (square * square)
}

/// e^x as 2^k e^r, with twelve terms of the series of e^r. It has no branch and no division.
#[inline(always)]
fn exp(x: f64) -> f64 {
    /// Adding it rounds to a whole number, which is then in the lowest bits.
    const ROUNDER: f64 = (3u64 << 51) as f64;
    const FROM_FOURTH: [f64; 8] = [
        1.0 / 24.0,
        1.0 / 120.0,
        1.0 / 720.0,
        1.0 / 5_040.0,
        1.0 / 40_320.0,
        1.0 / 362_880.0,
        1.0 / 3_628_800.0,
        1.0 / 39_916_800.0,
    ];
    let rounded = x * LOG2_E + ROUNDER;
    let power_of_two = f64::from_bits((rounded.to_bits() + 1023) << 52);
    let rest = x - (rounded - ROUNDER) * LN_2;
    let square = rest * rest;
    let first = (1.0 + rest) + (0.5 + rest * (1.0 / 6.0)) * square;
    power_of_two * (first + polynomial(rest, &FROM_FOURTH) * (square * square))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Purpose, Seed, Streams};

    fn check_times(rounds: u32) {
        let mut draw = Streams::new(Seed(1)).draw(Purpose::named("test/lognormal-time"), 0, 0);
        for median in [0.3, 250e3, 2e9, 3e11, 1e19] {
            for sigma in [1e-9, 0.5, 2.0, 18.0] {
                let distribution = LogNormal::new(median, sigma).expect("valid parameters");
                for round in 0..rounds {
                    let p = draw.open_uniform();
                    let tail = p / (1u64 << (round % 50)) as f64;
                    for p in [p, tail, 1.0 - tail, 0.5] {
                        assert_eq!(at(&distribution, p), exact(&distribution, p));
                        if let Some(nanos) = estimate(&distribution, p) {
                            let error = (nanos / distribution.quantile(p) - 1.0).abs();
                            assert!(error < ERROR_MAX / 10.0, "{distribution:?} at {p}: {error}");
                        }
                    }
                }
            }
        }
    }

    #[test]
    fn times_equal_the_quantile_and_estimates_stay_far_within_their_bound() {
        check_times(5_000);
    }

    #[test]
    #[ignore = "long"]
    fn four_million_times_equal_their_quantiles() {
        check_times(50_000);
    }
}
