//! `series`: points that are compressed by [`hms_metrics::store::pack`], as a store keeps them, and
//! read again.

use hms_machine::{Duration, Instant};
use hms_metrics::store::{pack, unpack};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::read::keys;
use super::{Difference, LineError, LineResult, differ};

/// Milliseconds in a hundred years.
const LATEST: u64 = 36_500 * 86_400_000;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    /// Milliseconds and values.
    points: Vec<(u64, f64)>,
    bytes_per_point: Option<f64>,
    #[serde(default = "yes")]
    expect: bool,
}

fn yes() -> bool {
    true
}

pub(super) fn judge(line: Map<String, Value>) -> Result<LineResult, LineError> {
    let Line { points, bytes_per_point, expect } = keys(line)?;
    if let Some(place) = points.iter().position(|(time, _)| *time > LATEST) {
        return Err(LineError::new(
            format!("points[{place}][0]"),
            "expected milliseconds, up to 100 years of them",
        ));
    }
    let points: Vec<(Instant, f64)> = points
        .into_iter()
        .map(|(time, value)| (Instant::ZERO + Duration::from_millis(time), value))
        .collect();
    let bytes = pack(&points);
    let is_same = |back: Vec<(Instant, f64)>| {
        let same = |(one, other): (&(Instant, f64), &(Instant, f64))| {
            one.0 == other.0 && one.1.to_bits() == other.1.to_bits()
        };
        back.len() == points.len() && back.iter().zip(&points).all(same)
    };
    if let Some(broken) = differ(None, expect, unpack(&bytes).is_some_and(is_same)) {
        return Ok(broken);
    }
    let each = bytes.len() as f64 / points.len().max(1) as f64;
    match bytes_per_point.filter(|most| each > *most) {
        Some(most) => Ok(LineResult::Broken(Difference {
            step: None,
            expected: json!({"bytes_per_point": most}),
            got: json!(each),
        })),
        None => Ok(LineResult::Holds),
    }
}
