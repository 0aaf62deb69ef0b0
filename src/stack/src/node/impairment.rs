//! Puts the [`Impairment`] between the inputs and the components.

use hms_machine::{Cause, Duration, Input, Instant, Severity, StackFault};
use hms_raft::Body;

use super::message::StackMessage;
use super::{Cx, Node};
use crate::health::monitor::Finding;
use crate::impairment::{Impairable, Impairment};

/// CPU time of a false alert: as much as an input of the stack costs by default.
const SIGNAL: Duration = Duration::from_micros(5);

impl Impairable for StackMessage {
    fn is_for_monitor(&self) -> bool {
        matches!(self, Self::Heartbeat(_) | Self::Swim { .. } | Self::Pong | Self::Crashed { .. })
    }

    fn is_about_votes(&self) -> bool {
        if let Self::Raft(message) = self {
            return matches!(message.body, Body::Vote { .. } | Body::VoteReply { .. });
        }
        matches!(self, Self::RequestVote { .. } | Self::Vote { .. })
    }
}

impl Node {
    pub(super) fn set_faults(&mut self, faults: &[StackFault], now: Instant) {
        let impairment = self.impairment.get_or_insert_with(Impairment::new);
        impairment.set(faults, now);
        self.health_checks.keep_history(!impairment.has(StackFault::MetricsLost));
        // This stops the timers of a supervisor that is dead, and starts those of one that is back.
        self.with_situation(|_, _| ());
        self.recovery_at = self.recovery_at.map(|due| due.max(now));
    }

    #[inline]
    pub(super) fn suffers(&self, fault: StackFault) -> bool {
        self.impairment.as_ref().is_some_and(|impairment| impairment.has(fault))
    }

    /// The findings, unless they have to wait for the supervisor.
    pub(super) fn unless_supervisor_is_dead(&mut self, mut findings: Vec<Finding>) -> Vec<Finding> {
        if let Some(impairment) = &mut self.impairment {
            impairment.hold(&mut findings);
        }
        findings
    }

    /// Handles what was held back and is due, and then the input, if no fault is in its way.
    #[cold]
    pub(super) fn handle_impaired(&mut self, input: Input<StackMessage>, cx: &mut Cx<'_>) {
        let Some(impairment) = &mut self.impairment else { return };
        let findings = impairment.release_findings();
        let inputs = impairment.release_inputs(input, cx.now);
        let first = cx.effects().len();
        for (host, is_raised) in impairment.false_alerts(self.directory.hosts() as u64, cx.now) {
            cx.spend(SIGNAL);
            let severity = is_raised.then_some(Severity::Warning);
            self.health_checks.reporter.signal("alert storm", host, Cause::Queue, severity, cx);
        }
        if let Some(findings) = findings {
            self.act_on_findings(findings, cx);
            self.start_waiting(cx);
        }
        self.count_effects(first, cx);
        inputs.into_iter().for_each(|input| self.handle_input(input, cx));
        self.impairment.take_if(|impairment| impairment.is_over());
    }
}
