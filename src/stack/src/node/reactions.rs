//! Reactions of a node to the findings of its health checks.

use hms_machine::{Cause, StackFault};

use super::message::StackMessage;
use super::recovery::RecoveryOutcome;
use super::{Cx, Node};
use crate::health::monitor::{Finding, is_disk_cause};

impl Node {
    /// Acts on findings about the node's own agents and the node itself.
    pub(super) fn act_on_findings(&mut self, findings: Vec<Finding>, cx: &mut Cx<'_>) {
        for finding in self.unless_supervisor_is_dead(findings) {
            let outcomes = match finding {
                Finding::Degraded(_, cause) if !is_recoverable(cause) => Vec::new(),
                Finding::Degraded(agent, cause) => self.with_situation(|recovery, situation| {
                    recovery.report_degraded(agent, cause, situation, cx)
                }),
                Finding::Healthy(agent) => {
                    self.with_situation(|recovery, situation| {
                        recovery.report_healthy(agent, situation, cx)
                    });
                    Vec::new()
                }
                Finding::Node => self.host_degraded(cx),
            };
            self.apply_recovery_outcomes(outcomes, cx);
        }
        self.publish_status(cx);
    }

    /// The health of the host has changed. Callers avoid a degraded host by themselves. Only
    /// stateful agents may have to leave it, because their state needs the disk.
    pub(super) fn host_degraded(&mut self, cx: &mut Cx<'_>) -> Vec<RecoveryOutcome> {
        let disk = self.health_checks.disk_fault();
        let agents: Vec<_> =
            self.recovery.agents().filter(|agent| self.is_stateful(*agent)).collect();
        let mut outcomes = Vec::new();
        for agent in agents {
            // A fault of the agent itself does not end when the fault of the disk ends.
            let ailed = self.recovery.degraded_by(agent).is_some_and(is_disk_cause);
            outcomes.extend(self.with_situation(|recovery, situation| match disk {
                Some(cause) => recovery.report_degraded(agent, cause, situation, cx),
                None if ailed => {
                    recovery.report_healthy(agent, situation, cx);
                    Vec::new()
                }
                None => Vec::new(),
            }));
        }
        outcomes
    }

    /// Asks for the moves of stateful agents that the disk keeps from starting.
    pub(super) fn move_stuck_starts(&mut self, cx: &mut Cx<'_>) {
        let fault =
            self.health_checks.disk_fault().filter(|_| !self.suffers(StackFault::SupervisorDead));
        let Some(fault) = fault else { return self.recovery.forget_stuck_starts() };
        let outcomes = self.with_situation(|recovery, situation| {
            recovery.move_stuck_starts(fault, situation, cx.now)
        });
        if !outcomes.is_empty() {
            self.apply_recovery_outcomes(outcomes, cx);
        }
    }

    /// Carries out the outcomes of recoveries that concern the cluster.
    pub(super) fn apply_recovery_outcomes(
        &mut self,
        outcomes: Vec<RecoveryOutcome>,
        cx: &mut Cx<'_>,
    ) {
        for outcome in outcomes {
            let RecoveryOutcome::Move(agent, cause) = outcome;
            // A request that the leader still holds would undo a cancellation.
            if is_disk_cause(cause) && !self.assignments.is_on(agent, self.id) {
                continue;
            }
            match self.cluster.leader(cx.now) {
                Some(leader) if leader != self.id => {
                    cx.send(leader, StackMessage::Move { agent, cause })
                }
                Some(_) | None => self.cluster.handle_move_request(agent, cause, self.id, cx.now),
            }
        }
        self.publish_status(cx);
        self.lead_cluster(cx);
    }
}

/// Whether a recovery action can help against what a check has found.
pub(super) fn is_recoverable(cause: Cause) -> bool {
    !matches!(cause, Cause::Latency | Cause::Queue | Cause::Clock)
}
