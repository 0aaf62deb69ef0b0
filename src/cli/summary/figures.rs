//! The figures at the end of a summary, in two columns.

use std::fmt::Write as _;

use hms_machine::Component;
use hms_machine::format::three_digits;
use hms_results::operation::Operation;
use hms_scenario::model::Scenario;
use hms_trial::{Definition, ObjectiveKind, Outcome, Unit};

use super::with_unit;

/// The objectives of both views, with their labels.
const MAIN: [(ObjectiveKind, &str); 5] = [
    (ObjectiveKind::ClientLoss, "error rate"),
    (ObjectiveKind::Goodput, "goodput"),
    (ObjectiveKind::LatencyP50, "latency p50"),
    (ObjectiveKind::LatencyP99, "latency p99"),
    (ObjectiveKind::DetectionP99, "time to detect p99"),
];

/// The objectives that `--details` adds.
const DETAILS: [(ObjectiveKind, &str); 11] = [
    (ObjectiveKind::SuspicionMean, "mean time to suspect"),
    (ObjectiveKind::RecoveryP95, "time to recover p95"),
    (ObjectiveKind::Availability, "success rate"),
    (ObjectiveKind::ClientOutage, "outage per fault"),
    (ObjectiveKind::LatencyP95, "latency p95"),
    (ObjectiveKind::LatencyAllP999, "p99.9 with failures"),
    (ObjectiveKind::NodeAvailability, "node uptime"),
    (ObjectiveKind::FalseAlarms, "false alarms"),
    (ObjectiveKind::StateKept, "state retained"),
    (ObjectiveKind::OverheadCpu, "stack CPU"),
    (ObjectiveKind::OverheadBytes, "stack traffic"),
];

/// Objectives that both views show unless they are zero.
const UNLESS_ZERO: [(ObjectiveKind, &str); 6] = [
    (ObjectiveKind::NeedlessRecoveries, "needless recoveries"),
    (ObjectiveKind::Degraded, "fallback responses"),
    (ObjectiveKind::StateLost, "state entries lost"),
    (ObjectiveKind::StartedTwice, "duplicate processes"),
    (ObjectiveKind::Cascades, "cascades"),
    (ObjectiveKind::StaleWrites, "stale writes"),
];

/// Objectives in which a fault that was never detected, or never recovered from, counts with the
/// length of the run.
const CENSORED: [ObjectiveKind; 4] = [
    ObjectiveKind::DetectionP99,
    ObjectiveKind::RecoveryP95,
    ObjectiveKind::ServiceRecoveryP95,
    ObjectiveKind::ClientOutageP95,
];

/// A label and its value; `None` if the run gave nothing to measure.
type Figure = (&'static str, Option<String>);

/// Writes the main figures that the run could measure.
pub(super) fn write_main(text: &mut String, scenario: &Scenario, outcome: &Outcome) {
    let mut figures = objective_figures(&MAIN, scenario, outcome);
    figures.retain(|(_, value)| value.is_some());
    figures.extend(nonzero_figures(scenario, outcome));
    write_figures(text, &figures);
}

/// Writes all figures, and the overhead of each component of the stack.
pub(super) fn write_all(text: &mut String, scenario: &Scenario, outcome: &Outcome) {
    let Operation {
        utilization,
        utilization_peak,
        faults_per_hour,
        outages_per_hour,
        degraded_time,
        loss_peak,
    } = Operation::of(scenario, outcome);
    let percent = |value| with_unit(value, Unit::Ratio);
    let mut figures = objective_figures(&MAIN, scenario, outcome);
    figures.extend(objective_figures(&DETAILS, scenario, outcome));
    figures.extend(nonzero_figures(scenario, outcome));
    figures.extend([
        ("CPU utilization", utilization.map(percent)),
        ("peak CPU utilization", utilization_peak.map(percent)),
        ("faults per hour", faults_per_hour.map(three_digits)),
        ("outages per hour", outages_per_hour.map(three_digits)),
        ("time degraded", degraded_time.map(percent)),
        ("peak error rate", loss_peak.map(percent)),
    ]);
    write_figures(text, &figures);
    text.push('\n');
    for (component, shares) in Component::ALL.iter().zip(outcome.findings.overhead.by_component) {
        let [cpu, traffic] =
            [shares.cpu, shares.bytes].map(|share| share.map_or_else(|| "–".to_owned(), percent));
        let _ = writeln!(
            text,
            "{:>22}  {cpu} of CPU, {traffic} of traffic",
            format!("{} overhead", component.name())
        );
    }
}

/// The value of an objective with its unit, or a note that it is censored.
pub(super) fn objective_text(value: f64, definition: &Definition, scenario: &Scenario) -> String {
    if CENSORED.contains(&definition.kind) && value >= scenario.run.duration.as_secs_f64() {
        return "never (censored)".to_owned();
    }
    with_unit(value, definition.unit)
}

fn objective_figures(
    objectives: &[(ObjectiveKind, &'static str)],
    scenario: &Scenario,
    outcome: &Outcome,
) -> Vec<Figure> {
    let figure = |(kind, label): &(ObjectiveKind, &'static str)| {
        let objective =
            outcome.objectives.iter().find(|objective| objective.definition.kind == *kind)?;
        Some((
            *label,
            objective.value.map(|value| objective_text(value, objective.definition, scenario)),
        ))
    };
    objectives.iter().filter_map(figure).collect()
}

fn nonzero_figures(scenario: &Scenario, outcome: &Outcome) -> Vec<Figure> {
    let is_nonzero =
        |(kind, _): &(ObjectiveKind, &str)| outcome.value(*kind).is_some_and(|value| value != 0.0);
    let mut shown: Vec<_> = UNLESS_ZERO.into_iter().filter(is_nonzero).collect();
    // Where there are writes, a zero is worth knowing.
    if outcome.value(ObjectiveKind::DuplicateWrites).is_some() {
        shown.push((ObjectiveKind::DuplicateWrites, "writes executed twice"));
    }
    objective_figures(&shown, scenario, outcome)
}

fn write_figures(text: &mut String, figures: &[Figure]) {
    for row in figures.chunks(2) {
        let mut line = String::new();
        for (label, value) in row {
            let _ = write!(line, "{label:>22}  {:<18}", value.as_deref().unwrap_or("–"));
        }
        let _ = writeln!(text, "{}", line.trim_end());
    }
}
