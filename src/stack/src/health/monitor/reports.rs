//! What follows from the results of the checks: records, alerts, and findings for the node. Each
//! fault is recorded when it begins, and a subject is recorded as healthy when its last one ends.

use std::sync::Arc;

use hms_machine::sorted::SortedMap;
use hms_machine::{
    Alert, AlertSubject, Cause, Context, Directory, Instant, Level, NodeId, Record, Severity,
};

use super::Finding;
use super::chart::Anomaly;
use crate::health::alerts::{
    AlertConfiguration, AlertRoute, Alerts, Fingerprint, Inhibition, Labels, Route, Signal, Source,
};
use crate::health::checks::{Change, Checks, Subject};

/// What a node has reported.
#[derive(Clone, Debug)]
pub(crate) struct Reporter {
    node: NodeId,
    pub(super) directory: Arc<Directory>,
    alerts: Alerts,
    routes: Arc<[AlertRoute]>,
    /// Why this node has reported itself as degraded.
    pub(super) degraded: Option<Cause>,
    /// Faults of nodes that are reported but not acted upon, and how many tests see each.
    noted: SortedMap<(NodeId, Cause), u32>,
    findings: Vec<Finding>,
}

impl Reporter {
    pub(super) fn new(
        node: NodeId,
        alerts: &AlertConfiguration,
        routes: &Arc<[AlertRoute]>,
        directory: &Arc<Directory>,
    ) -> Self {
        Reporter {
            node,
            directory: Arc::clone(directory),
            alerts: Alerts::with(
                alerts,
                Route::with_routes(alerts, routes),
                Inhibition::standard(),
            ),
            routes: Arc::clone(routes),
            degraded: None,
            noted: SortedMap::new(),
            findings: Vec::new(),
        }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.alerts.deadline()
    }

    pub(super) fn take_findings(&mut self) -> Vec<Finding> {
        std::mem::take(&mut self.findings)
    }

    /// Takes changes of status of these `checks`.
    pub(super) fn interpret<M>(
        &mut self,
        changes: &[Change],
        checks: &Checks,
        cx: &mut Context<'_, M>,
    ) {
        for change @ &Change { subject, from, to, .. } in changes {
            self.alerts.change(change, self.node, Labels::of(subject, &self.directory), cx.now);
            if to.cause().is_none() && from.level() < Level::Degraded {
                continue;
            }
            let is_healthy = checks.status(subject).level() < Level::Degraded;
            match subject {
                Subject::Agent(agent) | Subject::Peer(agent) => {
                    let (record, finding) = match to.cause() {
                        Some(cause) => (
                            Record::AgentDegraded { agent, cause },
                            Finding::Degraded(agent, cause),
                        ),
                        None if is_healthy => {
                            (Record::AgentHealthy(agent), Finding::Healthy(agent))
                        }
                        None => continue,
                    };
                    cx.record(record);
                    if subject == Subject::Agent(agent) {
                        self.findings.push(finding);
                    }
                }
                Subject::Node(node) => {
                    if let Some(cause) = to.cause() {
                        cx.record(Record::NodeDegraded { node, cause });
                        self.degraded = Some(cause);
                    } else if is_healthy {
                        self.degraded = None;
                        self.record_if_healthy(node, cx);
                    }
                    self.findings.push(Finding::Node);
                }
                Subject::Service(_) | Subject::Zone(_) | Subject::Cluster => {}
            }
        }
        self.flush(cx);
    }

    pub(super) fn suspicion<M>(&mut self, node: NodeId, suspected: bool, cx: &mut Context<'_, M>) {
        let severity = suspected.then_some(Severity::Critical);
        self.signal("failure detector", node, Cause::NodeDown, severity, cx);
    }

    /// Reports that the links or the clock of a node are bad, or are good again. Nothing else is
    /// done: a network path cannot be restarted, and callers find out by themselves which replicas
    /// respond.
    pub(super) fn fault_changed<M>(
        &mut self,
        node: NodeId,
        cause: Cause,
        bad: bool,
        cx: &mut Context<'_, M>,
    ) {
        let before = self.noted.remove(&(node, cause)).unwrap_or(0);
        let after = if bad { before + 1 } else { before.saturating_sub(1) };
        if after > 0 {
            self.noted.insert((node, cause), after);
        }
        match (before, after) {
            (0, 1) => cx.record(Record::NodeDegraded { node, cause }),
            (1, 0) => self.record_if_healthy(node, cx),
            _ => return self.flush(cx),
        }
        self.signal("reported faults", node, cause, bad.then_some(Severity::Warning), cx);
    }

    /// Reports that an anomaly has begun or ended. It is only a hint, so no recovery follows.
    pub(super) fn anomaly<M>(
        &mut self,
        anomaly: Anomaly,
        checks: &Checks,
        cx: &mut Context<'_, M>,
    ) {
        let Anomaly { subject, cause, unusual } = anomaly;
        match subject {
            Subject::Node(node) => self.fault_changed(node, cause, unusual, cx),
            // A check with more information has reported the fault, and will report its end.
            _ if checks.status(subject).level() >= Level::Degraded => {}
            Subject::Agent(agent) | Subject::Peer(agent) if unusual => {
                cx.record(Record::AgentDegraded { agent, cause })
            }
            Subject::Agent(agent) | Subject::Peer(agent) => cx.record(Record::AgentHealthy(agent)),
            Subject::Service(_) | Subject::Zone(_) | Subject::Cluster => {}
        }
    }

    fn record_if_healthy<M>(&self, node: NodeId, cx: &mut Context<'_, M>) {
        let is_noted = Cause::ALL.iter().any(|cause| self.noted.contains_key(&(node, *cause)));
        let is_degraded = node == self.node && self.degraded.is_some();
        if !is_noted && !is_degraded {
            cx.record(Record::NodeHealthy(node));
        }
    }

    /// Raises the alert of a check about a node, or resolves it if there is no `severity`.
    pub(crate) fn signal<M>(
        &mut self,
        check: &'static str,
        node: NodeId,
        cause: Cause,
        severity: Option<Severity>,
        cx: &mut Context<'_, M>,
    ) {
        let fingerprint = Fingerprint { subject: Subject::Node(node), cause };
        let source = Source { node: self.node, check };
        if let Some(severity) = severity {
            let labels = Labels::of(fingerprint.subject, &self.directory);
            self.alerts.raise(Signal { fingerprint, severity, labels, source }, cx.now);
        } else {
            self.alerts.resolve(fingerprint, source, cx.now);
        }
        self.flush(cx);
    }

    /// Records the notifications that are due, and sends those for people.
    #[inline]
    pub(super) fn flush<M>(&mut self, cx: &mut Context<'_, M>) {
        if self.alerts.deadline().is_some_and(|due| due <= cx.now) {
            self.flush_alerts(cx);
        }
    }

    #[cold]
    fn flush_alerts<M>(&mut self, cx: &mut Context<'_, M>) {
        self.alerts.flush(cx.now, |notification| {
            for alert in &notification.firing {
                cx.record(Record::Alerted {
                    severity: alert.severity,
                    cause: alert.fingerprint.cause,
                });
            }

            let Some(receiver) = notification.receiver.name(&self.routes) else { return };
            for (alerts, is_resolved) in
                [(notification.firing, false), (notification.resolved, true)]
            {
                for alert in alerts {
                    let Fingerprint { subject, cause } = alert.fingerprint;
                    let Some(subject) = alert_subject(subject, &self.directory) else { continue };
                    let (receiver, severity) = (receiver.to_owned(), alert.severity);
                    cx.alert(Alert { receiver, is_resolved, severity, subject, cause });
                }
            }
        });
    }
}

/// A subject as receivers know it. Zones and the cluster have no checks, and so no alerts.
fn alert_subject(subject: Subject, directory: &Directory) -> Option<AlertSubject> {
    match subject {
        Subject::Agent(agent) | Subject::Peer(agent) => {
            Some(AlertSubject::Replica(directory.agents[agent.index()].service, agent))
        }
        Subject::Node(node) => Some(AlertSubject::Host(node)),
        Subject::Service(service) => Some(AlertSubject::Service(service)),
        Subject::Zone(_) | Subject::Cluster => None,
    }
}
