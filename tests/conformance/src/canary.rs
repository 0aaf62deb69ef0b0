//! `canary`: whether a candidate is worse than its baseline.
//!
//! The samples are compared once, by [`hms_rollout::compare`].

use hms_machine::Ratio;
use hms_rollout::{ComparisonOutcome, Direction, Sample, Settings, compare};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::read::keys;
use super::{LineError, LineResult, differ};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    #[serde(alias = "control")]
    baseline: Vec<f64>,
    #[serde(alias = "canary", alias = "experiment")]
    candidate: Vec<f64>,
    /// Requests that failed, beside those with a value.
    #[serde(default)]
    baseline_failed: u32,
    #[serde(default)]
    candidate_failed: u32,
    #[serde(default, alias = "direction")]
    worse: Worse,
    tolerance: Option<f64>,
    error: Option<f64>,
    expect: Value,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Worse {
    #[default]
    #[serde(alias = "increase")]
    Higher,
    #[serde(alias = "decrease")]
    Lower,
    Either,
}

pub(super) fn judge(line: Map<String, Value>) -> Result<LineResult, LineError> {
    let line: Line = keys(line)?;
    let defaults = Settings::default();
    let error = line.error.map_or(Ok(defaults.error), Ratio::new);
    let settings = Settings {
        error: error.map_err(|error| LineError::new("error", error.to_string()))?,
        tolerance: line.tolerance.unwrap_or(defaults.tolerance),
        worse: match line.worse {
            Worse::Higher => Direction::Higher,
            Worse::Lower => Direction::Lower,
            Worse::Either => Direction::Either,
        },
        ..defaults
    };
    settings.check().map_err(|error| LineError::new(error.name, error.to_string()))?;
    let samples = |place: &str, values: &[f64], failed: u32| {
        if failed > FAILED_MOST {
            return Err(LineError::new(
                place,
                format!("{failed} are more than {FAILED_MOST} failures"),
            ));
        }
        let failures = std::iter::repeat_n(Sample::Failed, failed as usize);
        Ok(values.iter().copied().map(Sample::Value).chain(failures).collect::<Vec<_>>())
    };
    let baseline = samples("baseline_failed", &line.baseline, line.baseline_failed)?;
    let candidate = samples("candidate_failed", &line.candidate, line.candidate_failed)?;
    let name = match compare(&baseline, &candidate, &settings).outcome {
        ComparisonOutcome::Sound => "pass",
        ComparisonOutcome::Inconclusive => "marginal",
        ComparisonOutcome::Worse => "fail",
    };
    Ok(differ(None, line.expect, name).unwrap_or(LineResult::Holds))
}

/// Each takes memory.
const FAILED_MOST: u32 = 1_000_000;
