//! The figures of a run against their targets: the scenario's SLOs and the built-in targets.

use std::fmt::Write as _;

use comfy_table::Table;
use comfy_table::presets::NOTHING;
use hms_scenario::model::{Scenario, SloGoal};
use hms_study::scorecard::{Promised, promised};
use hms_trial::{ObjectiveKind, Outcome, Unit};

use super::figures::objective_text;
use super::{clipped, with_unit};
use crate::style::{Style, paint};

/// Objectives that have a built-in target, after their labels.
const BUILT_IN: [(&str, ObjectiveKind); 8] = [
    ("client outage p95", ObjectiveKind::ClientOutageP95),
    ("time to detect p99", ObjectiveKind::DetectionP99),
    ("false positives", ObjectiveKind::FalsePositiveShare),
    ("time to mitigate p95", ObjectiveKind::ServiceRecoveryP95),
    ("recovered at first attempt", ObjectiveKind::FirstAttempt),
    ("state entries retained", ObjectiveKind::StateKept),
    ("cascades", ObjectiveKind::Cascades),
    ("circuit breaker CPU", ObjectiveKind::OverheadCpuBreaker),
];

/// A figure and its target.
pub(super) struct Check {
    label: String,
    measured: String,
    target: String,
    /// `None` if the run gave nothing to measure.
    is_met: Option<bool>,
}

/// The SLOs that the scenario sets.
pub(super) fn slos(scenario: &Scenario, outcome: &Outcome) -> Vec<Check> {
    let mut checks = Vec::new();
    for (slo, value) in scenario.slos.iter().zip(&outcome.slos) {
        let unit = if matches!(slo.goal, SloGoal::SuccessRate { .. }) {
            Unit::Ratio
        } else {
            Unit::Seconds
        };
        let sign = if slo.goal.is_least() { ">=" } else { "<=" };
        checks.push(Check {
            label: clipped(&slo.name, 40),
            measured: value.map_or_else(|| "–".to_owned(), |value| with_unit(value, unit)),
            target: format!("{sign} {}", with_unit(slo.goal.limit(), unit)),
            is_met: value.map(|value| slo.goal.kept(value)),
        });
    }
    checks
}

/// The built-in targets that this run could measure.
pub(super) fn built_in(scenario: &Scenario, outcome: &Outcome) -> Vec<Check> {
    let mut checks = Vec::new();
    for (label, kind) in BUILT_IN {
        // A fault that cost the quorum is not mitigated, even if the remaining replicas respond.
        if kind == ObjectiveKind::ServiceRecoveryP95 && outcome.findings.quorum_lost.is_some() {
            continue;
        }
        let Some(objective) =
            outcome.objectives.iter().find(|objective| objective.definition.kind == kind)
        else {
            continue;
        };
        let Some((value, target)) = objective.value.zip(promised(kind)) else { continue };
        checks.push(Check {
            label: label.to_owned(),
            measured: objective_text(value, objective.definition, scenario),
            target: limit(&target, objective.definition.unit),
            is_met: Some(target.is_met_by(value)),
        });
    }
    checks
}

/// The number of missed targets.
pub(super) fn missed(checks: &[Check]) -> usize {
    checks.iter().filter(|check| check.is_met == Some(false)).count()
}

/// Writes the table, if there is anything to check.
pub(super) fn table(text: &mut String, heading: &str, checks: &[Check]) {
    if checks.is_empty() {
        return;
    }
    let mut table = Table::new();
    table.load_style(NOTHING).set_header([heading, "measured", "target", "in this run"]);
    for Check { label, measured, target, is_met } in checks {
        let verdict = match is_met {
            Some(true) => paint(Style::Good, "met"),
            Some(false) => paint(Style::Bad, "MISSED"),
            None => "nothing to measure".to_owned(),
        };
        table.add_row([label, measured, target, &verdict]);
    }
    let _ = writeln!(text, "{}\n", table.trim_fmt());
}

/// A target in the unit of its figure: ratios in percent.
fn limit(target: &Promised, unit: Unit) -> String {
    let text = target.text();
    match (unit, text.split_once(' ')) {
        (Unit::Ratio, Some((sign, _))) => {
            format!("{sign} {} %", (target.limit() * 10_000.0).round() / 100.0)
        }
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_target_of_a_share_is_in_percent_like_the_share() {
        let text = |objective, unit| limit(&promised(objective).unwrap(), unit);
        assert_eq!(text(ObjectiveKind::OverheadCpuBreaker, Unit::Ratio), "< 1 %");
        assert_eq!(text(ObjectiveKind::FirstAttempt, Unit::Ratio), ">= 95 %");
        assert_eq!(text(ObjectiveKind::DetectionP99, Unit::Seconds), "< 1 s");
    }
}
