//! Configuration changes in a run: their history, and why they were stopped.

use std::fmt::Write as _;

use hms_lab::run::{applied_p99, changes_per_hour};
use hms_machine::Duration;
use hms_machine::change::{ChangeId, ChangeStep};
use hms_machine::format::{self, clock};
use hms_machine::sort::SharedSort;
use hms_scenario::model::Scenario;
use hms_sim::world::ActionRow;
use hms_trial::Outcome;
use hms_trial::checkers::changes::{Change, Changes};

use super::View;
use crate::style::{Style, paint};

/// Changes that are listed; the others are only counted.
const SHOWN: usize = 24;
/// Changes that the brief view lists.
const SHOWN_BRIEF: usize = 4;

/// The first actions of a controller.
fn write_actions(text: &mut String, actions: &[ActionRow], listed: usize) {
    if actions.is_empty() {
        return;
    }
    let _ = writeln!(text, "{}", paint(Style::Strong, "Actions of the controller"));
    for action in actions.iter().take(listed) {
        let _ = writeln!(text, " {:>7}  {}", clock(action.at), action.text);
    }
    if actions.len() > listed {
        let _ = writeln!(text, " … and {} more (all in the table changes)", actions.len() - listed);
    }
    text.push('\n');
}

/// Writes the history, and with details the figures, if anything was pushed or planned.
pub(super) fn write(text: &mut String, scenario: &Scenario, outcome: &Outcome, view: View) {
    let listed = if view == View::Brief { SHOWN_BRIEF } else { SHOWN };
    write_releases(text, scenario, outcome, listed);
    write_actions(text, &outcome.recorder.control.actions, listed);
    let Some(changes) =
        outcome.findings.changes.as_ref().filter(|changes| !changes.history.is_empty())
    else {
        return;
    };
    let _ = writeln!(text, "{}", paint(Style::Strong, "Configuration changes"));
    // Plans that have changed nothing make room for all others.
    let mut shown = Vec::from_iter(&changes.history);
    shown.shared_sort_by_key(|change| change.step(ChangeStep::Kept).is_some());
    shown.truncate(listed);
    shown.shared_sort_by_key(|change| change.at);
    for change in shown {
        write_state(text, change);
        if view == View::Details {
            write_steps(text, change);
        } else if change.id >= ChangeId::OPTIMIZER {
            write_detail(text, &change.reason());
        } else if change.flaw.is_none() {
            write_detail(text, change.objection().unwrap_or_default());
        }
    }
    if changes.history.len() > listed {
        let _ = writeln!(text, " … and {} more (all with --json)", changes.history.len() - listed);
    }
    text.push('\n');
    if view == View::Details {
        write_figures(text, scenario, changes);
    }
}

/// Writes how the releases under a real system have ended, the unfinished ones first.
fn write_releases(text: &mut String, scenario: &Scenario, outcome: &Outcome, listed: usize) {
    let mut updates = outcome.recorder.updates.clone();
    updates.shared_sort_by_key(|update| update.ended.is_some());
    for update in updates.iter().take(listed) {
        let result = match update.ended {
            Some(at) => format!("replaced all pods in {}", format::duration(at - update.began)),
            None => "had not finished at the end of the run".to_owned(),
        };
        let service = scenario.services[update.service.index()].name.escape_debug();
        let _ = writeln!(text, "The release of {service} {result}.");
    }
    if updates.len() > listed {
        let _ = writeln!(text, " … and {} more", updates.len() - listed);
    }
    if !updates.is_empty() {
        text.push('\n');
    }
}

fn write_figures(text: &mut String, scenario: &Scenario, changes: &Changes) {
    let counts = [
        ("bad pushes caught", changes.caught(true)),
        ("good pushes stopped", changes.caught(false)),
        ("rollbacks succeeded", changes.rollbacks()),
    ];
    for (label, (part, all)) in counts.into_iter().filter(|(_, (_, all))| *all > 0) {
        let _ = writeln!(text, "{label:>22}  {part} of {all}");
    }
    let _ = writeln!(
        text,
        "{:>22}  {} in which most requests failed",
        "outages from changes", changes.failures
    );
    let _ =
        writeln!(text, "{:>22}  {:.1}", "changes per hour", changes_per_hour(scenario, changes));
    if let Some(seconds) = applied_p99(changes) {
        let _ = writeln!(
            text,
            "{:>22}  {}",
            "commit to applied, p99",
            format::duration(Duration::from_secs_f64(seconds))
        );
    }
    for (line, (name, (value, place))) in changes.blame.iter().enumerate() {
        let label = if line == 0 { "in effect at the end" } else { "" };
        let change = &changes.history[*place];
        let _ = writeln!(
            text,
            "{label:>22}  {name} = {value}, by {} ({})",
            change.name,
            clock(change.at)
        );
    }
    let _ = writeln!(text);
}

fn write_state(text: &mut String, change: &Change) {
    let flaw = change.flaw.map_or_else(String::new, |flaw| format!(" [{}]", flaw.name()));
    let state = match change.steps.first().zip(change.steps.last()) {
        None => "not started before the end".to_owned(),
        Some(((began, ..), (at, record, _))) => {
            let objection = record.objection.map_or_else(String::new, |objection| {
                format!(" ({})", objection.name().replace("rehearsal", "dry run"))
            });
            let extent = format!(
                " after {}, version {}, nodes updated: {}",
                format::duration(*at - *began),
                record.version,
                change.reached
            );
            format!(
                "{}{objection}{}",
                record.step.name(),
                if change.reached > 0 { &extent } else { "" }
            )
        }
    };
    let _ = writeln!(text, "{:>8}  {}{flaw}: {state}", clock(change.at), change.name);
}

/// Writes what the leader reported at each step of a change.
fn write_steps(text: &mut String, change: &Change) {
    use ChangeStep::{
        Advised, Finished, Kept, Paced, Paused, Planning, Refused, RollingBack, Validated,
    };
    let details =
        [Planning, Kept, Advised, Validated, Paced, Paused, Refused, RollingBack, Finished]
            .map(|step| change.step(step));
    details.into_iter().flatten().for_each(|(_, detail)| write_detail(text, detail));
}

fn write_detail(text: &mut String, detail: &str) {
    for part in detail.replace(char::is_control, " ").split_terminator("; ") {
        let _ = writeln!(text, "{:10}{}", "", paint(Style::Dim, part));
    }
}
