//! What follows from the results of the checks: records, alerts, and findings for the node.

use hms_machine::{Cause, Directory, Level, NodeId, Record, Severity};

use super::{Cx, Finding, HealthChecks};
use crate::health::alerts::{Fingerprint, Labels, Signal, Source};
use crate::health::checks::{Change, Subject};
use crate::node::chart::Anomaly;

impl HealthChecks {
    /// Turns changes of status into records, alerts and findings.
    pub(super) fn interpret(
        &mut self,
        changes: &[Change],
        directory: &Directory,
        findings: &mut Vec<Finding>,
        cx: &mut Cx<'_>,
    ) {
        for change in changes {
            let status = self.checks.status(change.subject);
            self.alerts.change(change, self.node, Labels::of(change.subject, directory), cx.now);
            let was_bad = change.from.level() >= Level::Degraded;
            match (change.subject, change.to.cause()) {
                (Subject::Agent(agent), Some(cause)) => {
                    cx.record(Record::AgentDegraded { agent, cause });
                    findings.push(Finding::Degraded(agent, cause));
                }
                (Subject::Agent(agent), None) if was_bad && status.level() < Level::Degraded => {
                    cx.record(Record::AgentHealthy(agent));
                    findings.push(Finding::Healthy(agent));
                }
                (Subject::Peer(agent), Some(cause)) => {
                    cx.record(Record::AgentDegraded { agent, cause })
                }
                (Subject::Peer(agent), None) if was_bad && status.level() < Level::Degraded => {
                    cx.record(Record::AgentHealthy(agent))
                }
                (Subject::Node(node), Some(cause)) if node == self.node => {
                    cx.record(Record::NodeDegraded { node, cause });
                    self.degraded = Some(cause);
                    findings.push(Finding::Node);
                }
                (Subject::Node(node), None)
                    if node == self.node && was_bad && status.level() < Level::Degraded =>
                {
                    if !self.is_noted(node) {
                        cx.record(Record::NodeHealthy(node));
                    }
                    self.degraded = None;
                    findings.push(Finding::Node);
                }
                // One of several faults is over.
                (Subject::Node(node), None) if node == self.node && was_bad => {
                    findings.push(Finding::Node)
                }
                (
                    Subject::Agent(_)
                    | Subject::Peer(_)
                    | Subject::Node(_)
                    | Subject::Service(_)
                    | Subject::Zone(_)
                    | Subject::Cluster,
                    _,
                ) => {}
            }
        }
        self.alert(cx);
    }

    /// Another node is suspected, or is trusted again: raises or resolves an alert.
    pub(crate) fn peer(
        &mut self,
        node: NodeId,
        suspected: bool,
        directory: &Directory,
        cx: &mut Cx<'_>,
    ) {
        let fingerprint = Fingerprint { subject: Subject::Node(node), cause: Cause::NodeDown };
        let source = Source { node: self.node, check: "failure detector" };
        if suspected {
            if let Some(change) = self.clocks.forget(node) {
                self.clock(change, directory, cx);
            }
            let (severity, labels) =
                (Severity::Critical, Labels::of(Subject::Node(node), directory));
            self.alerts.raise(Signal { fingerprint, severity, labels, source }, cx.now);
        } else {
            self.alerts.resolve(fingerprint, source, cx.now);
        }
        self.alert(cx);
    }

    /// Reports that the links or the clock of a node are bad, or are good again. Nothing else is
    /// done: a network path cannot be restarted, and callers find out by themselves which replicas
    /// respond.
    pub(crate) fn fault_changed(
        &mut self,
        node: NodeId,
        cause: Cause,
        bad: bool,
        directory: &Directory,
        cx: &mut Cx<'_>,
    ) {
        let tests = self.noted.entry((node, cause)).or_default();
        let before = *tests;
        *tests = if bad { before + 1 } else { before.saturating_sub(1) };
        let after = *tests;
        if after == 0 {
            self.noted.remove(&(node, cause));
        }
        let fingerprint = Fingerprint { subject: Subject::Node(node), cause };
        let source = Source { node: self.node, check: "reported faults" };
        if before == 0 && after > 0 {
            cx.record(Record::NodeDegraded { node, cause });
            let (severity, labels) =
                (Severity::Warning, Labels::of(Subject::Node(node), directory));
            self.alerts.raise(Signal { fingerprint, severity, labels, source }, cx.now);
        } else if before > 0 && after == 0 {
            let acted_upon = node == self.node && self.degraded.is_some();
            if !self.is_noted(node) && !acted_upon {
                cx.record(Record::NodeHealthy(node));
            }
            self.alerts.resolve(fingerprint, source, cx.now);
        }
        self.alert(cx);
    }

    /// Reports that an anomaly has begun or ended. It is only a hint, so no recovery follows.
    pub(super) fn report_anomaly(
        &mut self,
        anomaly: Anomaly,
        directory: &Directory,
        cx: &mut Cx<'_>,
    ) {
        let Anomaly { subject, cause, unusual } = anomaly;
        // A check with more information has reported the fault already, and will report its end.
        let known = self.checks.status(subject).level() >= Level::Degraded;
        match subject {
            Subject::Agent(agent) | Subject::Peer(agent) if unusual && !known => {
                cx.record(Record::AgentDegraded { agent, cause })
            }
            Subject::Agent(agent) | Subject::Peer(agent) if !unusual && !known => {
                cx.record(Record::AgentHealthy(agent))
            }
            Subject::Node(node) => self.fault_changed(node, cause, unusual, directory, cx),
            Subject::Agent(_)
            | Subject::Peer(_)
            | Subject::Service(_)
            | Subject::Zone(_)
            | Subject::Cluster => {}
        }
    }

    /// Whether a fault of a node is reported that is not acted upon.
    fn is_noted(&self, node: NodeId) -> bool {
        Cause::ALL.iter().any(|cause| self.noted.contains_key(&(node, *cause)))
    }

    /// Records the notifications that are due.
    #[inline]
    pub(super) fn alert(&mut self, cx: &mut Cx<'_>) {
        if self.alerts.deadline().is_some_and(|due| due <= cx.now) {
            self.flush_alerts(cx);
        }
    }

    #[cold]
    fn flush_alerts(&mut self, cx: &mut Cx<'_>) {
        self.alerts.flush(cx.now, |notification| {
            for alert in notification.firing {
                cx.record(Record::Alerted {
                    severity: alert.severity,
                    cause: alert.fingerprint.cause,
                });
            }
        });
    }
}
