//! The cases in which no stack could meet a target, by the ground truth.
//!
//! Each rule is the same for every stack and every seed, and a row says how many cases it has left out.
//! The rows that count those cases too are only in `--json`.

use hms_trial::ObjectiveKind;

use serde::Serialize;

use super::SetBy;
use super::figures::{FIRST_ATTEMPTS, Figure, REPAIRABLE, UNBLOCKED, VISIBLE_STOPS};
use super::reading::Reading;
use super::sample::Sample;
use crate::verdict::Target;

const VISIBLE_FAULTS: &str = "time to detect, except faults of replicas that are down already, p99";
const CURABLE: &str = "failures repaired at the first attempt, except where no action can succeed";

/// The design's figures without those cases.
pub(super) static FIGURES: [Figure; 2] = [
    Figure {
        id: "HM-S1",
        set_by: SetBy::Design,
        criterion: VISIBLE_FAULTS,
        label: "time to detect, p99",
        objective: None,
        target: Target::Below(1.0),
        unit: " s",
        reading: Reading::Percentile(|run| &run.visible_faults, 0.99),
    },
    Figure {
        id: "AS-S3",
        set_by: SetBy::Design,
        criterion: CURABLE,
        label: "failures repaired at the first attempt",
        objective: None,
        target: Target::AtLeast(0.95),
        unit: "",
        reading: Reading::Share(|run| (run.curable_at_once, run.curable)),
    },
];

/// The cases that a row leaves out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct LeftOut {
    /// Their number.
    pub cases: usize,
    /// That of all cases.
    pub of: usize,
    /// What they have in common.
    pub because: &'static str,
}

/// Which cases a figure leaves out.
struct Rule {
    criterion: &'static str,
    /// The criteria of the rows whose place it takes in tables.
    replaces: &'static [&'static str],
    because: &'static str,
    /// The cases of a run that count, and all.
    cases: fn(&Sample) -> (usize, usize),
}

const NO_PROCESS: &str = "the replica was down already";
const BLOCKED: &str =
    "no majority of the hosts was connected by intact links, or a service had an injected outage";

static RULES: [Rule; 4] = [
    Rule {
        criterion: VISIBLE_FAULTS,
        replaces: &[super::figures::DETECTIONS],
        because: NO_PROCESS,
        cases: |run| (run.visible_faults.len(), run.detections.len()),
    },
    Rule {
        criterion: VISIBLE_STOPS,
        replaces: &[super::figures::STOPS],
        because: NO_PROCESS,
        cases: |run| (run.visible_stops.len(), run.stops.len()),
    },
    Rule {
        criterion: UNBLOCKED,
        replaces: &[REPAIRABLE],
        because: BLOCKED,
        cases: |run| (run.unblocked.len(), run.healed.len()),
    },
    Rule {
        criterion: CURABLE,
        replaces: &FIRST_ATTEMPTS,
        because: "a crash loop, an outage or a replica that is held down affects each new process too",
        cases: |run| {
            (
                run.curable as usize,
                run.objective(ObjectiveKind::FailuresTreated).unwrap_or(0.0) as usize,
            )
        },
    },
];

/// What the row of a figure leaves out of these runs; `None` if no rule applies to it.
pub(super) fn of(figure: &Figure, samples: &[Sample]) -> Option<LeftOut> {
    let rule = RULES.iter().find(|rule| rule.criterion == figure.criterion)?;
    let add = |sum: (usize, usize), (counted, all)| (sum.0 + counted, sum.1 + all);
    let (counted, all) = samples.iter().map(rule.cases).fold((0, 0), add);
    Some(LeftOut { cases: all.saturating_sub(counted), of: all, because: rule.because })
}

/// Whether another row takes the place of a figure in tables.
pub(super) fn is_replaced(figure: &Figure) -> bool {
    RULES.iter().any(|rule| rule.replaces.contains(&figure.criterion))
}
