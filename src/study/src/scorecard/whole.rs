//! Figures about half-open breakers, the cost of metrics, and the stack as a whole.

use std::collections::BTreeMap;

use hms_machine::{BreakerState, Duration, Record};
use hms_scenario::model::FaultKind;
use hms_trial::checkers::overhead::Shares;
use hms_trial::{ObjectiveKind, Outcome, SeriesRow, TraceKind};

use super::SetBy;
use super::figures::{Figure, Names};
use super::reading::Reading;
use crate::verdict::Target;

/// The criterion of the only figure that needs faults of the stack.
pub(super) const DURING_STACK_FAULTS: &str =
    "with faults of the stack: requests lost while one lasts";

const fn share(
    id: &'static str,
    set_by: SetBy,
    names: Names,
    target: Target,
    reading: Reading,
) -> Figure {
    Figure {
        id,
        set_by,
        criterion: names.criterion,
        label: names.label,
        objective: None,
        target,
        unit: "",
        reading,
    }
}

/// The design gives no number for a breaker's probes or for the whole stack. Our budget for the
/// whole stack is the sum of those for monitoring, metrics and breakers. Clients count as affected
/// from an error rate of 1 % on, as in outages.
pub(super) static FIGURES: [Figure; 5] = [
    share(
        "CB-S2",
        SetBy::Hms,
        Names {
            criterion: "failed half-open tests / requests of clients, in runs with such tests",
            label: "failed half-open probes / client requests, in runs with such probes",
        },
        Target::Below(0.01),
        Reading::Mean(|run| run.stack.failed_tests),
    ),
    share(
        "PM-S1",
        SetBy::Design,
        Names {
            criterion: "with metrics: their CPU / CPU of hosts",
            label: "metrics CPU / host CPU",
        },
        Target::Below(0.02),
        Reading::Mean(|run| run.stack.metrics?.cpu),
    ),
    share(
        "PM-S1",
        SetBy::Design,
        Names {
            criterion: "with metrics: their bytes / bytes of all messages",
            label: "metrics traffic / all traffic",
        },
        Target::Below(0.02),
        Reading::Mean(|run| run.stack.metrics?.bytes),
    ),
    share(
        "IN-S1",
        SetBy::Hms,
        Names {
            criterion: "CPU of the whole stack / CPU of hosts",
            label: "CPU of the whole stack / host CPU",
        },
        Target::Below(0.06),
        Reading::Objective(ObjectiveKind::OverheadCpu),
    ),
    share(
        "IN-S1",
        SetBy::Hms,
        Names {
            criterion: DURING_STACK_FAULTS,
            label: "error rate during faults of the stack itself",
        },
        Target::Below(0.01),
        Reading::Share(|run| run.stack.impaired),
    ),
];

/// The contribution of one run to these figures.
#[derive(Clone, Debug, Default)]
pub(super) struct StackSample {
    failed_tests: Option<f64>,
    metrics: Option<Shares>,
    /// Requests that failed and that ended during faults of the stack.
    impaired: (f64, f64),
}

impl StackSample {
    pub(super) fn new(outcome: &Outcome, sample_every: Duration) -> StackSample {
        let faults: Vec<_> = outcome
            .schedule
            .faults
            .iter()
            .filter(|fault| matches!(fault.kind, FaultKind::Stack(_)))
            .collect();
        let is_impaired = |row: &&SeriesRow| {
            faults.iter().any(|fault| {
                fault.start < row.at
                    && fault.end.is_none_or(|end| row.at.saturating_since(end) < sample_every)
            })
        };
        let impaired = outcome.recorder.series.iter().filter(is_impaired).map(|row| row.requests);
        StackSample {
            failed_tests: failed_tests(outcome),
            metrics: outcome.findings.overhead.metrics,
            impaired: impaired.fold((0.0, 0.0), |sum, requests| {
                (sum.0 + requests.failed as f64, sum.1 + requests.ended() as f64)
            }),
        }
    }
}

/// How often a half-open breaker opened again, per request of clients; `None` if no half-open test
/// has ended.
fn failed_tests(outcome: &Outcome) -> Option<f64> {
    let mut states = BTreeMap::new();
    let mut tests = 0u64;
    let mut failed = 0u64;
    for row in &outcome.recorder.trace {
        if let TraceKind::Stack { node, record: Record::Breaker { service, agent, state }, .. } =
            row.kind
            && states.insert((node, service, agent), state) == Some(BreakerState::HalfOpen)
        {
            tests += 1;
            failed += u64::from(state == BreakerState::Open);
        }
    }
    let requests: u64 = outcome.recorder.series.iter().map(|row| row.requests.started).sum();
    (tests > 0 && requests > 0).then(|| failed as f64 / requests as f64)
}
