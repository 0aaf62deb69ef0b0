//! `histogram` and `sketch`: quantiles with a stated relative error, by [`hms_metrics::Histogram`].
//!
//! Both drive the same component. They differ in the rank that a quantile has: ⌈q·n⌉, as in
//! HdrHistogram, or ⌊q·(n−1)⌋ + 1, as in DDSketch.

use hms_metrics::{Histogram, Precision};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::read::sequence;
use super::{Difference, LineError, LineResult, differ, differ_by};

/// Sums of floating-point numbers depend on their order by less than this share.
const ROUNDING: f64 = 1e-9;

#[derive(Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Init {
    error: f64,
}

impl Default for Init {
    fn default() -> Self {
        Init { error: Precision::DEFAULT.error() }
    }
}

/// A value, or a value and how often it occurs.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(untagged, expecting = "expected a number, or a list of a number and its count")]
enum Recorded {
    Once(f64),
    Times(f64, u64),
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
enum Step {
    Record { values: Vec<Recorded> },
    Merge { values: Vec<Recorded>, error: Option<f64> },
    Quantile { q: f64, expect: Option<f64>, within: Option<f64> },
    UpTo { limit: f64, expect: u64 },
    Count { expect: u64 },
    Sum { expect: f64 },
    Mean { expect: Option<f64> },
    Min { expect: Option<f64> },
    Max { expect: Option<f64> },
}

/// The rank of a quantile among this many values, from 1.
pub(super) type Rank = fn(f64, u64) -> u64;

/// That of [`Histogram::quantile`]; one part in 10^12 less, so that 0.07 × 100 has rank 7.
pub(super) fn nearest(q: f64, count: u64) -> u64 {
    (q * count as f64 * (1.0 - 1e-12)).ceil() as u64
}

/// That of DDSketch.
pub(super) fn lower(q: f64, count: u64) -> u64 {
    (q * count.saturating_sub(1) as f64).floor() as u64 + 1
}

pub(super) fn judge(line: Map<String, Value>, rank: Rank) -> Result<LineResult, LineError> {
    let sequence = sequence::<Init, Step>(line)?;
    let mut histogram = empty("init.error", sequence.init.error)?;
    for (index, step) in sequence.steps.into_iter().enumerate() {
        let place = |key: &str| format!("steps[{index}].{key}");
        let broken = match step.step {
            Step::Record { values } => {
                record(&mut histogram, &values);
                None
            }
            Step::Merge { values, error } => {
                let mut other = empty(&place("error"), error.unwrap_or(sequence.init.error))?;
                record(&mut other, &values);
                histogram.merge(&other);
                None
            }
            Step::Quantile { q, expect, within } => {
                if !(0.0..=1.0).contains(&q) {
                    return Err(LineError::new(
                        place("q"),
                        format!("{q} is not a share from 0 to 1"),
                    ));
                }
                let got = histogram.at_rank(rank(q, histogram.count()));
                let within = within.unwrap_or_else(|| histogram.precision().error());
                compare(index, expect, got, within)
            }
            Step::UpTo { limit, expect } => differ(index, expect, histogram.count_up_to(limit)),
            Step::Count { expect } => differ(index, expect, histogram.count()),
            Step::Sum { expect } => compare(index, Some(expect), Some(histogram.sum()), ROUNDING),
            Step::Mean { expect } => compare(index, expect, histogram.mean(), ROUNDING),
            Step::Min { expect } => compare(index, expect, histogram.min(), 0.0),
            Step::Max { expect } => compare(index, expect, histogram.max(), 0.0),
        };
        if let Some(broken) = broken {
            return Ok(broken);
        }
    }
    Ok(LineResult::Holds)
}

fn empty(place: &str, error: f64) -> Result<Histogram, LineError> {
    Precision::for_error(error)
        .map(Histogram::new)
        .map_err(|error| LineError::new(place, error.to_string()))
}

fn record(histogram: &mut Histogram, values: &[Recorded]) {
    for value in values {
        match *value {
            Recorded::Once(value) => histogram.record(value),
            Recorded::Times(value, times) => histogram.record_times(value, times),
        };
    }
}

/// The difference of two numbers, either of which may be missing, if it is more than a share of the
/// expected one.
fn compare(step: usize, expect: Option<f64>, got: Option<f64>, within: f64) -> Option<LineResult> {
    match (expect, got) {
        // What is as far off as it may be must not fail by rounding.
        (Some(expect), Some(got)) => {
            differ_by(step, expect, got, within * expect.abs() * (1.0 + 1e-9))
        }
        (None, None) => None,
        _ => Some(LineResult::Broken(Difference {
            step: Some(step),
            expected: json!(expect),
            got: json!(got),
        })),
    }
}
