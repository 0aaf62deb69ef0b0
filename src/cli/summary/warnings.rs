//! Findings of a run that every view shows: broken consensus, a lost quorum, lost state, cascades
//! and bad pushes.

use std::fmt::Write as _;

use hms_machine::format::{clock, counted, grouped};
use hms_scenario::model::Scenario;
use hms_trial::checkers::changes::Changes;
use hms_trial::checkers::quorum::QuorumLost;
use hms_trial::{ObjectiveKind, Outcome};

use super::View;
use crate::style::{Style, paint};

/// Cascades that the brief view lists; the others are only counted.
const CASCADES_BRIEF: usize = 2;

/// Writes a line for each finding.
pub(super) fn write(text: &mut String, scenario: &Scenario, outcome: &Outcome, view: View) {
    let mut warnings = consensus(scenario, outcome);
    if let Some(entries) = outcome.value(ObjectiveKind::StateLost).filter(|entries| *entries > 0.0)
    {
        warnings.push(format!(
            "state was lost: {} of the acknowledged journal entries",
            grouped(entries as u64)
        ));
    }
    warnings.extend(cascades(outcome, view));
    warnings.extend(outcome.findings.changes.iter().flat_map(pushes));
    for warning in &warnings {
        let _ = writeln!(text, "{}", paint(Style::Bad, &format!("warning: {warning}")));
    }
    if !warnings.is_empty() {
        text.push('\n');
    }
}

fn consensus(scenario: &Scenario, outcome: &Outcome) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some(found) = outcome
        .findings
        .consensus
        .as_ref()
        .filter(|found| found.split_brains + found.violations > 0)
    {
        warnings.push(format!(
            "consensus is broken: {} extra leaders in a term, {} linearizability violations",
            found.split_brains, found.violations
        ));
    }
    if let Some(lost) = &outcome.findings.quorum_lost {
        warnings.push(format!("{}.\n         {}", lost.text(scenario), QuorumLost::CONSEQUENCE));
    }
    warnings
}

fn cascades(outcome: &Outcome, view: View) -> Vec<String> {
    let cascades = &outcome.findings.cascades;
    let listed = if view == View::Brief { CASCADES_BRIEF } else { cascades.len() };
    let mut warnings = Vec::new();
    for cascade in cascades.iter().take(listed) {
        let cause = cascade
            .incident
            .and_then(|fault| outcome.incidents.iter().find(|incident| incident.fault == fault));
        let after =
            cause.map_or_else(String::new, |incident| format!(" after {}", incident.label()));
        warnings.push(format!("cascade at {}: {}{after}", clock(cascade.at), cascade.kind.name()));
    }
    if cascades.len() > listed {
        warnings.push(format!(
            "{} (all with --details)",
            counted(cascades.len() - listed, "more cascade")
        ));
    }
    warnings
}

fn pushes(changes: &Changes) -> Vec<String> {
    let mut warnings = Vec::new();
    let (caught, bad) = changes.caught(true);
    if caught < bad {
        warnings.push(format!("{} of {bad} bad pushes got through", bad - caught));
    }
    if changes.open() > 0 {
        warnings.push(format!(
            "the run ended with {} in progress; run for longer",
            counted(changes.open(), "bad rollout")
        ));
    }
    let (succeeded, rollbacks) = changes.rollbacks();
    if succeeded < rollbacks {
        warnings.push(format!("{} of {rollbacks} rollbacks failed", rollbacks - succeeded));
    }
    if changes.failures > 0 {
        warnings.push(format!(
            "most requests failed during {}",
            counted(changes.failures, "configuration change")
        ));
    }
    warnings
}
