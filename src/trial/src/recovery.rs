//! Recovery actions of the stack, read off a trace, each with its outcome by ground truth.
//!
//! A recovery is one action: from `RecoveryStarted` until the stack says that it was verified or
//! had failed, or begins the next action on the same agent. It has succeeded when the stack has
//! verified it **and** ground truth agrees: the agent has responded to a request of a caller since.
//! A move that a node asks for and the move that the leader orders are one action. An order that is
//! taken back because the agent works was no action: nothing was done.

use hms_machine::sorted::SortedSet;
use hms_machine::{AgentId, Cause, Duration, Instant, NodeId, Record, Rung};
use hms_sim::world::{HarmRow, TraceKind, TraceRow};

/// One action on one agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Recovery {
    /// The agent.
    pub agent: AgentId,
    /// The node that began it.
    pub by: NodeId,
    /// When.
    pub start: Instant,
    /// What was done.
    pub rung: Rung,
    /// The cause that it treats.
    pub cause: Cause,
    /// Number of the attempt for its failure, from 1.
    pub attempt: u32,
    /// When the stack held it to have helped.
    pub verified: Option<Instant>,
    /// When the stack considered it failed, or began the next one.
    pub failed: Option<Instant>,
    /// Ground truth: when the agent first responded to a request afterwards.
    pub served: Option<Instant>,
    /// When the order was taken back.
    pub(crate) withdrawn: Option<Instant>,
}

impl Recovery {
    /// Verified by the stack, and by ground truth.
    pub fn succeeded(&self) -> bool {
        self.verified.is_some() && self.served.is_some()
    }

    /// From its beginning until the stack had verified it.
    pub fn duration(&self) -> Option<Duration> {
        self.verified.map(|verified| verified - self.start)
    }
}

/// Reads all actions off a trace, in the order of their beginning.
pub(crate) fn collect(trace: &[TraceRow]) -> Vec<Recovery> {
    let mut all = with_withdrawn(trace);
    all.retain(|recovery| recovery.withdrawn.is_none());
    all
}

/// The same with the orders that were taken back.
pub(crate) fn with_withdrawn(trace: &[TraceRow]) -> Vec<Recovery> {
    let mut all: Vec<Recovery> = Vec::new();
    // Agents whose open move the leader has ordered as well.
    let mut ordered: SortedSet<AgentId> = SortedSet::new();
    for row in trace {
        match row.kind {
            TraceKind::Stack {
                node,
                record: Record::RecoveryStarted { agent, rung, cause, attempt },
                ..
            } => {
                let open = last(&mut all, agent).filter(|open| open.verified.is_none());
                if let Some(open) = open {
                    // A node decides that its agent must leave, and the leader says where to: one
                    // action. One that it orders because a host died is another.
                    let lost = matches!(cause, Cause::NodeDown | Cause::ZoneDown);
                    let asked = open.failed.is_none()
                        && (open.rung, rung) == (Rung::Relocate, Rung::Relocate);
                    if asked && !lost && ordered.insert(agent) {
                        continue;
                    }
                    open.failed = open.failed.or(Some(row.at));
                }
                ordered.remove(&agent);
                let start = row.at;
                all.push(Recovery {
                    agent,
                    by: node,
                    start,
                    rung,
                    cause,
                    attempt,
                    verified: None,
                    failed: None,
                    served: None,
                    withdrawn: None,
                });
            }
            TraceKind::Stack { record: Record::RecoveryVerified { agent, .. }, .. } => {
                if let Some(open) = last(&mut all, agent).filter(|open| open.failed.is_none()) {
                    open.verified = open.verified.or(Some(row.at));
                }
            }
            TraceKind::Stack { record: Record::RecoveryWithdrawn(agent), .. } => {
                if let Some(open) = last(&mut all, agent)
                    .filter(|open| open.verified.is_none() && open.failed.is_none())
                {
                    open.withdrawn = Some(row.at);
                }
            }
            TraceKind::Stack { record: Record::RecoveryFailed { agent, .. }, .. } => {
                if let Some(open) = last(&mut all, agent).filter(|open| open.verified.is_none()) {
                    open.failed = open.failed.or(Some(row.at));
                }
            }
            TraceKind::AgentServed { agent, .. } => {
                if let Some(open) = last(&mut all, agent) {
                    open.served = open.served.or(Some(row.at));
                }
            }
            _ => {}
        }
    }
    all
}

/// When agents that were left alone ([`Rung::Retry`]) responded again. Their processes keep
/// running, so no row of the trace marks a first response.
pub(crate) fn note_successes(all: &mut [Recovery], harm: &[HarmRow]) {
    for recovery in
        all.iter_mut().filter(|recovery| recovery.rung == Rung::Retry && recovery.served.is_none())
    {
        let succeeded = |row: &&HarmRow| {
            row.agent == Some(recovery.agent) && row.succeeded > 0 && row.begins() >= recovery.start
        };
        recovery.served = harm.iter().filter(succeeded).map(HarmRow::begins).min();
    }
}

fn last(all: &mut [Recovery], agent: AgentId) -> Option<&mut Recovery> {
    all.iter_mut().rev().find(|recovery| recovery.agent == agent && recovery.withdrawn.is_none())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{served, stack_row, started, verified};

    #[test]
    fn an_order_that_is_taken_back_was_no_action() {
        let withdrawn = stack_row(11, 0, Record::RecoveryWithdrawn(AgentId(0)));
        let all = collect(&[
            started(10, 0, Rung::Relocate, 1),
            withdrawn,
            started(14, 0, Rung::Restart, 1),
        ]);
        assert_eq!(all.iter().map(|recovery| recovery.rung).collect::<Vec<_>>(), [Rung::Restart]);
    }

    #[test]
    fn a_move_that_is_asked_for_and_ordered_is_one_action() {
        let all = collect(&[
            started(10, 0, Rung::Relocate, 1),
            started(11, 0, Rung::Relocate, 1),
            served(13, 0),
        ]);
        assert_eq!((all.len(), all[0].failed, all[0].served.is_some()), (1, None, true));
        let failed =
            stack_row(12, 0, Record::RecoveryFailed { agent: AgentId(0), rung: Rung::Relocate });
        let again = collect(&[
            started(10, 0, Rung::Relocate, 1),
            failed,
            started(14, 0, Rung::Relocate, 1),
        ]);
        assert_eq!(again.len(), 2);
    }

    #[test]
    fn a_move_that_is_ordered_because_the_target_died_is_another_one_and_so_is_a_third() {
        let lost = stack_row(
            12,
            0,
            Record::RecoveryStarted {
                agent: AgentId(0),
                rung: Rung::Relocate,
                cause: Cause::NodeDown,
                attempt: 1,
            },
        );
        let all = collect(&[started(10, 0, Rung::Relocate, 1), lost, served(14, 0)]);
        assert_eq!((all.len(), all[0].failed), (2, Some(all[1].start)));
        let moves = [10, 11, 12].map(|at| started(at, 0, Rung::Relocate, 1));
        assert_eq!(collect(&moves).len(), 2);
    }

    #[test]
    fn a_new_action_ends_the_one_before_it() {
        let all = collect(&[
            started(10, 0, Rung::Restart, 1),
            started(14, 0, Rung::Restart, 2),
            verified(15, 0, Rung::Restart, 2),
        ]);
        assert_eq!((all[0].failed, all[0].verified), (Some(all[1].start), None));
    }
}
