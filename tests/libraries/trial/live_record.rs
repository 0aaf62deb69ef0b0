//! The simulator makes the decisions that real processes made.
//!
//! `experiments/testbeds/generated/live.py` has drawn the scenarios and recorded their live runs. Record them
//! again when the stack is meant to decide differently.

use std::collections::BTreeSet;

use hms_machine::{Record, Rung};
use hms_trial::{Outcome, TraceKind};
use serde::Deserialize;

use super::real_systems::{run, stack};

const RECORD: &str = include_str!("../../../experiments/testbeds/generated/live.jsonl");

/// The faults whose difference `experiments/testbeds/generated/README.md` explains, by scenario and
/// position.
const EXPLAINED: &[(u64, usize)] =
    &[(1004, 0), (1004, 2), (1020, 0), (1021, 0), (1021, 1), (1021, 2), (1024, 2), (1027, 2)];

#[derive(Deserialize)]
struct Recorded {
    number: u64,
    scenario: String,
    baseline: String,
    settings: String,
    live: Vec<BTreeSet<String>>,
}

fn decision(record: Record) -> Option<String> {
    match record {
        Record::Suspected(host) => Some(format!("suspected host {}", host.0)),
        Record::AgentFailed { agent, .. } => Some(format!("suspected replica {}", agent.0)),
        Record::RecoveryStarted { agent, rung, .. } => match rung {
            Rung::Restart | Rung::Restore | Rung::Rebuild => {
                Some(format!("restarted replica {}", agent.0))
            }
            Rung::Relocate => Some(format!("moved replica {}", agent.0)),
            Rung::Retry | Rung::Isolate => None,
        },
        _ => None,
    }
}

/// The decisions from the beginning of each fault until that of the next.
fn decisions(outcome: &Outcome) -> Vec<BTreeSet<String>> {
    let mut by_fault = Vec::new();
    for row in &outcome.recorder.trace {
        if let TraceKind::FaultBegan(_) = row.kind {
            by_fault.push(BTreeSet::new());
        } else if let TraceKind::Stack { record, .. } = row.kind
            && let Some(latest) = by_fault.last_mut()
        {
            latest.extend(decision(record));
        }
    }
    by_fault
}

#[test]
fn nine_in_ten_faults_get_the_decisions_of_their_live_runs_and_the_others_are_explained() {
    let mut faults = 0;
    let mut unexplained = Vec::new();
    for line in RECORD.lines() {
        let Recorded { number, scenario, baseline, settings, live } =
            serde_json::from_str(line).unwrap();
        let simulated = decisions(&run(&scenario, stack(&baseline, &settings), number));
        assert_eq!(simulated.len(), live.len(), "scenario {number}");

        faults += live.len();
        for (fault, (simulated, live)) in simulated.iter().zip(&live).enumerate() {
            if simulated != live && !EXPLAINED.contains(&(number, fault)) {
                unexplained.push(format!("{number}, {fault}: {simulated:?}, but live {live:?}"));
            }
        }
    }

    assert!(unexplained.is_empty(), "{}", unexplained.join("\n"));
    assert!(faults >= 120 && 10 * EXPLAINED.len() <= faults, "{faults} faults");
}
