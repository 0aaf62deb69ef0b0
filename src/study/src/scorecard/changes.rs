//! Figures about changes of configuration.

use std::borrow::Cow;

use hms_machine::change::ChangeStep;
use hms_stack::document::{CRITICAL, is_guarded};
use hms_trial::checkers::changes::Changes;

use super::figures::Figure;
use super::reading::Reading;
use super::{Row, SetBy, pass};
use crate::verdict::{Target, TargetStatus};

/// The targets of precision and recall are the figures of Azure's Gandalf (Li et al., NSDI 2020). A
/// target of 100 % is stated as no exception, since no interval of a share can show it.
pub(super) static FIGURES: [Figure; 6] = [
    Figure {
        id: "AC-S1",
        set_by: SetBy::Design,
        criterion: "with changes: outages of most requests that they caused, per run",
        label: "rollouts: major outages caused by a change, per run",
        objective: None,
        target: Target::AtMost(0.0),
        unit: "",
        reading: Reading::Never(|run| {
            (!run.changes.history.is_empty()).then_some(run.changes.failures as f64)
        }),
    },
    Figure {
        id: "AC-S1",
        set_by: SetBy::Hms,
        criterion: "bad pushes that stayed or are still on nodes, per run (0: recall 100 %)",
        label: "rollouts: bad pushes not rolled back, per run (0 is 100 % recall)",
        objective: None,
        target: Target::AtMost(0.0),
        unit: "",
        reading: Reading::Never(|run| missed(&run.changes)),
    },
    Figure {
        id: "AC-S1",
        set_by: SetBy::Hms,
        criterion: "bad pushes / valid pushes that were stopped (precision)",
        label: "rollouts: bad pushes / valid pushes that were stopped (precision)",
        objective: None,
        target: Target::AtLeast(0.924),
        unit: "",
        reading: Reading::Share(|run| precision(&run.changes)),
    },
    Figure {
        id: "AC-S2",
        set_by: SetBy::Hms,
        criterion: "time from the commit of a change until a node has applied it, p99",
        label: "rollouts: time from commit until a node applies the change, p99",
        objective: None,
        target: Target::Below(0.5),
        unit: " s",
        reading: Reading::Percentile(|run| &run.changes.latencies, 0.99),
    },
    Figure {
        id: "AC-S4",
        set_by: SetBy::Design,
        criterion: "rollbacks that did not restore every node, per run",
        label: "rollouts: incomplete rollbacks per run",
        objective: None,
        target: Target::AtMost(0.0),
        unit: "",
        reading: Reading::Never(|run| exceptions(run.changes.rollbacks())),
    },
    Figure {
        id: "AC-S2",
        set_by: SetBy::Hms,
        criterion: "time from the commit of a change until a reachable node has applied it, p99",
        label: "rollouts: time from commit until a reachable node applies the change, p99",
        objective: None,
        target: Target::Below(1.0),
        unit: " s",
        reading: Reading::Percentile(|run| &run.changes.reachable_latencies, 0.99),
    },
];

fn exceptions((part, all): (usize, usize)) -> Option<f64> {
    (all > 0).then(|| (all - part) as f64)
}

fn missed(changes: &Changes) -> Option<f64> {
    let (caught, decided) = changes.caught(true);
    exceptions((caught, decided + changes.open()))
}

/// What validation refuses is left out: it is never wrong.
fn precision(changes: &Changes) -> (f64, f64) {
    let stopped = changes.history.iter().filter(|change| {
        change.step(ChangeStep::Validated).is_some() && change.is_caught() == Some(true)
    });
    (stopped.clone().filter(|change| change.flaw.is_some()).count() as f64, stopped.count() as f64)
}

/// The row on critical parameters. It needs no run: each is tried with the ends of its range.
pub(super) fn validation() -> Row {
    let share =
        CRITICAL.into_iter().filter(|name| is_guarded(name)).count() as f64 / CRITICAL.len() as f64;
    let target = Target::AtLeast(1.0);
    let verdict = if target.is_met_by(share) { TargetStatus::Met } else { TargetStatus::Missed };
    Row {
        id: "AC-S3",
        set_by: SetBy::Design,
        criterion: Cow::Borrowed("critical parameters that a rule guards besides their range"),
        label: Cow::Borrowed("critical parameters with a validation rule besides their range"),
        target: target.text(""),
        value: Some(share),
        low: Some(share),
        high: Some(share),
        pass: pass(verdict),
        verdict: Some(verdict),
        seeds_needed: None,
        blocked: None,
        lower_bound: None,
        left_out: None,
        is_replaced: false,
        objective: None,
        missed_seeds: Vec::new(),
    }
}
