//! The endpoints of Kubernetes: the list of ready replicas that every caller gets after a delay.
//!
//! A node publishes its ready replicas when they change, and repeats that as the kubelet renews its
//! lease. The replicas of a node that has been silent for the grace period leave the endpoints.
//! There is no control plane in between: nodes publish to the callers directly.

use std::collections::VecDeque;

use hms_machine::sorted::SortedSet;
use hms_machine::{AgentId, Duration, Instant, NodeId};

use crate::tunables::{Conflict, hours, mins, ms, parameters, secs};

parameters! {
    /// Parameters of endpoints.
    pub struct EndpointConfiguration("endpoints") {
        enabled: bool = switch(false),
            "Callers use only the replicas that their nodes have published as ready, as with the \
             endpoints of a Kubernetes service.";
        delay: Duration = duration(ms(1), mins(5), secs(1)),
            "Time from a change of readiness until callers know it. Kubernetes has no setting for \
             it; kube-proxy writes its rules at most once a second (`minSyncPeriod`).";
        node_report_every: Duration = duration(secs(1), mins(10), secs(10)),
            "Time between two reports of a node without a change (`nodeStatusUpdateFrequency`).";
        node_grace: Duration = duration(secs(2), hours(1), secs(50)),
            "The replicas of a node leave the endpoints when it has been silent for this long \
             (`--node-monitor-grace-period`).";
    }
}

impl EndpointConfiguration {
    /// Rules that concern more than one parameter.
    pub fn conflicts(&self) -> Vec<Conflict> {
        let (grace, every) = (self.node_grace, self.node_report_every);
        if grace > every {
            return Vec::new();
        }
        let message = format!(
            "endpoints.node_grace ({grace}) must be longer than endpoints.node_report_every \
             ({every})"
        );
        vec![Conflict { names: ["endpoints.node_grace", "endpoints.node_report_every"], message }]
    }
}

/// Orders the reports of one node: its incarnation, and the number of the report within it.
pub type ReportNumber = (u64, u64);

/// What one node publishes, and when it has last received a report from the others.
#[derive(Clone, Debug)]
pub struct Endpoints {
    configuration: EndpointConfiguration,
    /// Lists of ready replicas that are not published yet, each with its time.
    delayed: VecDeque<(Instant, Vec<AgentId>)>,
    published: Vec<AgentId>,
    /// Replicas that have not been ready since the cluster was set up. They are published without
    /// the delay.
    setting_up: SortedSet<AgentId>,
    /// `None` on a node that hosts no replicas.
    report_at: Option<Instant>,
    reports: u64,
    /// By host.
    last_reports: Vec<LastReport>,
    /// No grace period ends before this.
    expire_at: Instant,
}

#[derive(Clone, Copy, Debug)]
struct LastReport {
    at: Instant,
    number: ReportNumber,
    silent: bool,
}

impl Endpoints {
    /// The endpoints of a node that has just started, in a cluster of `hosts` hosts.
    pub fn new(configuration: EndpointConfiguration, hosts: usize, now: Instant) -> Self {
        Endpoints {
            configuration,
            delayed: VecDeque::new(),
            published: Vec::new(),
            setting_up: SortedSet::new(),
            report_at: None,
            reports: 0,
            last_reports: vec![LastReport { at: now, number: (0, 0), silent: false }; hosts],
            expire_at: now.saturating_add(configuration.node_grace),
        }
    }

    /// The node begins to report. `setting_up`: its replicas, if the cluster is being set up.
    pub fn begin(&mut self, setting_up: SortedSet<AgentId>, now: Instant) {
        self.setting_up = setting_up;
        self.report_at = Some(now);
    }

    /// These replicas of the node are ready from now on.
    pub fn changed(&mut self, ready: Vec<AgentId>, now: Instant) {
        for agent in &ready {
            if self.setting_up.remove(agent) {
                self.published.push(*agent);
                self.delayed.iter_mut().for_each(|(_, earlier)| earlier.push(*agent));
                self.report_at = Some(now);
            }
        }
        self.delayed.push_back((now.saturating_add(self.configuration.delay), ready));
    }

    /// The report that is due, if any: its number within this incarnation, and the ready replicas.
    pub fn report(&mut self, now: Instant) -> Option<(u64, &[AgentId])> {
        let mut is_due = self.report_at.is_some_and(|at| at <= now);
        while let Some((_, ready)) = self.delayed.front().filter(|(at, _)| *at <= now) {
            is_due |= *ready != self.published;
            self.published.clone_from(ready);
            self.delayed.pop_front();
        }
        if !is_due {
            return None;
        }
        self.reports += 1;
        self.report_at = Some(now.saturating_add(self.configuration.node_report_every));
        Some((self.reports, &self.published))
    }

    /// A report of a host has arrived. Returns whether the host had counted as silent; `None` if a
    /// later report has overtaken this one.
    pub fn handle_report(
        &mut self,
        host: NodeId,
        number: ReportNumber,
        now: Instant,
    ) -> Option<bool> {
        let last_report = self
            .last_reports
            .get_mut(host.index())
            .filter(|last_report| last_report.number < number)?;
        Some(std::mem::replace(last_report, LastReport { at: now, number, silent: false }).silent)
    }

    /// Sets for how long a host may be silent.
    pub(crate) fn set_grace(&mut self, grace: Duration) {
        if std::mem::replace(&mut self.configuration.node_grace, grace) > grace {
            self.expire_at = Instant::ZERO;
        }
    }

    /// The hosts whose grace period has just ended.
    pub fn expire(&mut self, now: Instant) -> Vec<NodeId> {
        let mut expired = Vec::new();
        if self.expire_at > now {
            return expired;
        }
        let grace = self.configuration.node_grace;
        self.expire_at = now.saturating_add(grace);
        for (host, last_report) in
            self.last_reports.iter_mut().enumerate().filter(|(_, last_report)| !last_report.silent)
        {
            let end = last_report.at.saturating_add(grace);
            last_report.silent = end <= now;
            if last_report.silent {
                expired.push(NodeId::from_index(host));
            } else {
                self.expire_at = self.expire_at.min(end);
            }
        }
        expired
    }

    /// When [`Endpoints::report`] or [`Endpoints::expire`] is due next.
    pub fn deadline(&self) -> Instant {
        let delayed = self.delayed.front().map(|(at, _)| *at);
        [self.report_at, delayed].into_iter().flatten().fold(self.expire_at, Instant::min)
    }
}
