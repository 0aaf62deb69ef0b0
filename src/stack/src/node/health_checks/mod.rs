//! Health checks of a node: collects readings, feeds the checks, and turns their results into
//! findings, records and alerts.
//!
//! At regular intervals one measurement of the host is taken and split into readings, one for each
//! check. Outcomes of the node's calls to other agents are added in the same round. Responses to
//! probes are handled when they arrive.

mod pace;
mod reports;
mod storm;

use std::collections::BTreeMap;

use hms_machine::{
    AgentId, AgentReading, Bytes, Cause, Component, Context, Directory, DiskReading, Duration,
    Instant, NodeId, Probe, Purpose, Reading as Measured, ServiceId,
};
use smallvec::{SmallVec, smallvec};

use pace::Pace;

use super::chart::{Chart, UNUSUAL};
use super::clocks::{ClockChange, Clocks};
use super::cluster_view::ClusterView;
use super::message::StackMessage;
use super::reactions::is_disk_cause;
use super::requests::RequestEvidence;
use crate::collections::VecMap;
use crate::configuration::Configuration;
use crate::health::alerts::Alerts;
use crate::health::checks::{
    self, Checks, ErrorRate, Reading, ReadingKind, Registration, Schedule, Standard, Subject,
};

const JITTER: Purpose = Purpose::named("stack/check-jitter");
pub(super) const PHASE: Purpose = Purpose::named("stack/check-phase");

/// Flushes from which a mean is taken, over as many rounds as it takes.
const SYNCS_MIN: u64 = 5;
/// The same for the anomaly detectors. They can use smaller samples, because they learn how much
/// such means vary and only report.
const SYNCS_CHARTED: u64 = 2;
/// An operation that has been under way for this long is a reading by itself.
const PENDING_MIN: Duration = Duration::from_millis(100);
/// Far longer than an operation of a disk that is only slow.
const STALL: Duration = Duration::from_secs(1);

/// A degraded disk gets a test write in each of the first rounds, up to this number, and then in
/// one of [`TRIALS_APART`] until it seems to recover: a lasting fault must not fill the disk with
/// test writes.
const TRIALS_AT_FIRST: u32 = 100;
const TRIALS_APART: u32 = 10;

type Cx<'a> = Context<'a, StackMessage>;

/// The health checks of one node.
#[derive(Clone, Debug)]
pub(crate) struct HealthChecks {
    node: NodeId,
    checks: Checks,
    alerts: Alerts,
    /// When the next round is due; `None` while checks are off.
    round_at: Option<Instant>,
    /// Whether a measurement of the host is under way.
    asked: bool,
    /// The disk's counters at the last round.
    disk: DiskReading,
    /// Number of flushes and their total time when a mean was last taken.
    flushes: (u64, Duration),
    /// The same for the anomaly detectors.
    charted: (u64, Duration),
    degraded: Option<Cause>,
    /// Rounds for which the disk has been degraded or in doubt.
    trials: u32,
    /// After an error, the disk is in doubt until an operation succeeds at this time or later.
    doubted_until: Option<Instant>,
    /// Faults of nodes that are reported but not acted upon, and how many tests see each.
    noted: BTreeMap<(NodeId, Cause), u32>,
    chart: Chart,
    clocks: Clocks,
    /// Work probes of the local agents.
    paces: VecMap<AgentId, Pace>,
}

/// Health of a disk according to its checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Disk {
    Healthy,
    /// Still degraded, but its newest readings were good.
    Recovering,
    Degraded,
}

/// A fault that a check reports of an agent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Symptom {
    pub(crate) cause: Cause,
    /// False if the newest readings were good.
    pub(crate) persists: bool,
}

/// A result of the checks on which the node acts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Finding {
    /// A local agent does not work as it should.
    Degraded(AgentId, Cause),
    /// The checks find nothing wrong with the agent any more.
    Healthy(AgentId),
    /// This node became degraded or healthy, or is degraded for another reason than before.
    Node,
}

impl HealthChecks {
    pub(crate) fn new(node: NodeId, configuration: &Configuration) -> Self {
        HealthChecks {
            node,
            checks: Checks::new(),
            alerts: Alerts::new(&configuration.alerts),
            round_at: None,
            asked: false,
            disk: DiskReading::default(),
            flushes: (0, Duration::ZERO),
            charted: (0, Duration::ZERO),
            degraded: None,
            trials: 0,
            doubted_until: None,
            noted: BTreeMap::new(),
            chart: Chart::new(configuration),
            clocks: Clocks::default(),
            paces: VecMap::new(),
        }
    }

    /// Begins the rounds of a node that has just started.
    pub(crate) fn begin(&mut self, configuration: &Configuration, cx: &mut Cx<'_>) {
        if !configuration.checks.enabled && !configuration.state.enabled {
            return;
        }
        let subject = Subject::Node(self.node);
        let draw = &mut cx.draw(PHASE);
        self.round_at =
            Some(cx.now.saturating_add(configuration.checks.every.mul_f64(draw.uniform())));
        if !configuration.checks.enabled {
            return;
        }
        standard(configuration).watch_node(&mut self.checks, subject, cx.now, draw);
        let check = Box::new(ErrorRate::of_disk(&configuration.checks));
        let schedule = Schedule::Push { silence: None };
        self.checks
            .register(Registration { name: "disk errors", subject, schedule, check }, cx.now);
    }

    /// Begins the rounds of an ingress node, which has no hardware of its own: they are about the
    /// agents that it calls.
    pub(crate) fn begin_at_ingress(&mut self, configuration: &Configuration, cx: &mut Cx<'_>) {
        if configuration.checks.enabled {
            let first = configuration.checks.every.mul_f64(cx.draw(PHASE).uniform());
            self.round_at = Some(cx.now.saturating_add(first));
        }
    }

    /// Begins to check a local agent.
    pub(crate) fn watch(&mut self, agent: AgentId, configuration: &Configuration, cx: &mut Cx<'_>) {
        if configuration.checks.enabled {
            standard(configuration).watch_agent(
                &mut self.checks,
                Subject::Agent(agent),
                cx.now,
                &mut cx.draw(PHASE),
            );
        }
    }

    /// The agent has a new process, or none: observations of the old one are dropped.
    pub(crate) fn forget(&mut self, agent: AgentId) {
        self.checks.remove(Subject::Agent(agent));
        self.chart.forget(Subject::Agent(agent));
        if let Some(pace) = self.paces.get_mut(&agent) {
            pace.forget();
        }
    }

    /// The history of readings, and the health of services, zones and the cluster.
    pub(crate) fn chart(&self) -> &Chart {
        &self.chart
    }

    /// See [`Chart::keep_history`].
    pub(crate) fn keep_history(&mut self, keep: bool, configuration: &Configuration) {
        self.chart.keep_history(keep, configuration);
    }

    /// Updates the health of services, zones and the cluster, if this node leads.
    pub(crate) fn update_rollup(&mut self, leads: bool, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        let degraded = self.degraded.is_some();
        if leads && view.configuration.aggregation.enabled {
            self.chart.update_rollup(self.node, degraded, view, cx);
        } else {
            self.chart.drop_rollup();
        }
    }

    /// How long the work of an agent usually takes; `None` if it has never responded here.
    pub(crate) fn work_time(&self, agent: AgentId) -> Option<Duration> {
        self.paces.get(&agent)?.usual()
    }

    /// Why this node has reported itself as degraded; `None` if it has not.
    pub(crate) fn degraded(&self) -> Option<Cause> {
        self.degraded
    }

    /// The fault of the disk, if there is one, even if another fault of the host is worse.
    pub(crate) fn disk_fault(&self) -> Option<Cause> {
        let subject = Subject::Node(self.node);
        self.checks
            .of(subject)
            .filter_map(|(_, status)| status.cause())
            .find(|cause| is_disk_cause(*cause))
    }

    /// The faults that the checks report of a local agent, and of the disk if the agent needs it.
    pub(crate) fn symptoms(&self, agent: AgentId, needs_disk: bool) -> Vec<Symptom> {
        let subject = Subject::Agent(agent);
        let persists = |cause| !self.checks.mending(subject, |other| other == cause);
        let causes = self.checks.of(subject).filter_map(|(_, status)| status.cause());
        let disk = self
            .disk_fault()
            .filter(|_| needs_disk)
            .map(|cause| Symptom { cause, persists: self.disk() == Disk::Degraded });
        causes.map(|cause| Symptom { cause, persists: persists(cause) }).chain(disk).collect()
    }

    /// Health of the disk.
    pub(crate) fn disk(&self) -> Disk {
        let subject = Subject::Node(self.node);
        let mends = || self.checks.mending(subject, is_disk_cause);
        match self.disk_fault() {
            None => Disk::Healthy,
            Some(_) if mends() => Disk::Recovering,
            Some(_) => Disk::Degraded,
        }
    }

    /// Whether an operation of the disk has been under way for at least [`STALL`].
    pub(crate) fn is_disk_stalled(&self) -> bool {
        self.disk.pending >= STALL
    }

    /// Whether the disk fails operations, or takes longer than [`PENDING_MIN`] for one.
    pub(crate) fn is_disk_unusable(&self) -> bool {
        self.disk_fault()
            .is_some_and(|cause| cause != Cause::SlowDisk || self.disk.pending >= PENDING_MIN)
    }

    /// Whether to make a test write now: callers avoid a node whose disk is degraded, and without
    /// any writes the node could not see that the disk has recovered. Nor could it judge an idle
    /// disk that has failed an operation.
    pub(crate) fn wants_a_write(&mut self) -> bool {
        // Free space is measured without a test write.
        if self.disk_fault().map_or(self.doubted_until.is_none(), |cause| cause == Cause::DiskFull)
        {
            self.trials = 0;
            return false;
        }
        self.trials += 1;
        self.disk.pending == Duration::ZERO
            && (self.trials <= TRIALS_AT_FIRST
                || self.trials.is_multiple_of(TRIALS_APART)
                || self.disk() == Disk::Recovering)
    }

    /// When [`HealthChecks::on_timeout`] is due next.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.round_at.into_iter().chain(self.alerts.deadline()).min()
    }

    /// Whether [`HealthChecks::on_timeout`] would begin a round now.
    pub(crate) fn is_round_due(&self, now: Instant) -> bool {
        self.round_at.is_some_and(|due| due <= now)
    }

    /// Begins a round, if one is due.
    pub(crate) fn on_timeout(
        &mut self,
        configuration: &Configuration,
        directory: &Directory,
        mut evidence: impl FnMut(AgentId) -> RequestEvidence,
        findings: &mut Vec<Finding>,
        cx: &mut Cx<'_>,
    ) {
        self.alert(cx);
        if !self.is_round_due(cx.now) {
            return;
        }
        self.round_at = Some(cx.now.saturating_add(configuration.checks.every));
        let draw = &mut cx.draw(JITTER);
        // The measurement also contains the lengths of the journals. Without checks it is taken for
        // that alone.
        let (mut measure, mut probes, mut changes) =
            (!configuration.checks.enabled, SmallVec::<[AgentId; 8]>::new(), Vec::new());
        let mut signs_of_life = Vec::new();
        let ask = |due: checks::Due| match (due.subject, due.what) {
            (Subject::Agent(agent), ReadingKind::Work) => probes.push(agent),
            // The supervisor sends liveness probes if it is enabled; their responses arrive here as
            // well.
            (Subject::Agent(agent), ReadingKind::Probe) if !configuration.supervisor.enabled => {
                signs_of_life.push(agent)
            }
            (_, ReadingKind::Probe) => {}
            _ => measure = true,
        };
        let waiting: Vec<_> = self
            .paces
            .iter()
            .filter(|(_, pace)| pace.waits(configuration, cx.now))
            .map(|(id, _)| *id)
            .collect();
        waiting
            .iter()
            .for_each(|agent| self.checks.excuse(Subject::Agent(*agent), ReadingKind::Work));
        self.checks.due(cx.now, draw, ask, |change| changes.push(change));
        signs_of_life.into_iter().for_each(|agent| cx.probe(agent, Probe::Liveness));
        for agent in probes {
            match evidence(agent) {
                // Real requests are better evidence than a probe, and cost nothing.
                RequestEvidence::Works { ok, elapsed } => {
                    self.served(agent, ok, 0, directory, cx);
                    self.checks.excuse(Subject::Agent(agent), ReadingKind::Work);
                    self.paces.get_or_default(agent).served(elapsed);
                    // The chart has counted every request already.
                    let subject = Subject::Agent(agent);
                    self.checks.report(
                        subject,
                        &Reading::Outcomes { ok: 1, errors: 0 },
                        cx.now,
                        |change| changes.push(change),
                    );
                    self.report(
                        subject,
                        &[Reading::Latency(elapsed)],
                        configuration,
                        directory,
                        findings,
                        cx,
                    );
                }
                // Only a request that calls no other service can show whether the agent itself is
                // at fault.
                RequestEvidence::Fails { ok, failed, crowded } => {
                    self.served(agent, ok, failed, directory, cx);
                    if crowded {
                        self.checks.excuse(Subject::Agent(agent), ReadingKind::Work);
                    } else if !waiting.contains(&agent) {
                        self.probe_work(agent, cx);
                    }
                }
                RequestEvidence::Busy => {
                    self.checks.excuse(Subject::Agent(agent), ReadingKind::Work)
                }
                RequestEvidence::Nothing if waiting.contains(&agent) => {}
                RequestEvidence::Nothing => self.probe_work(agent, cx),
            }
        }
        if measure && !self.asked {
            self.asked = true;
            cx.measure();
        }
        self.interpret(&changes, directory, findings, cx);
        let (mut clocks, here) = (Vec::new(), (self.node, cx.wall, cx.now));
        self.clocks.look(here, configuration, |change| clocks.push(change));
        clocks.into_iter().for_each(|change| self.clock(change, directory, cx));
    }

    fn probe_work(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        self.paces.get_or_default(agent).sent(cx.now);
        cx.probe(agent, Probe::Work);
    }

    /// Takes the sending time of a message by its sender's clock. Messages from other zones are
    /// ignored, because their longer delay is unknown.
    pub(crate) fn handle_timestamp(
        &mut self,
        from: NodeId,
        sent: Instant,
        configuration: &Configuration,
        directory: &Directory,
        cx: &Cx<'_>,
    ) {
        let zone = |node: NodeId| directory.nodes[node.index()].zone;
        if configuration.checks.enabled && zone(from) == zone(self.node) {
            self.clocks.handle_timestamp(from, sent, (cx.wall, cx.now));
        }
    }

    fn clock(
        &mut self,
        ClockChange { node, bad }: ClockChange,
        directory: &Directory,
        cx: &mut Cx<'_>,
    ) {
        self.fault_changed(node, Cause::Clock, bad, directory, cx);
    }

    /// Counts requests that a local agent has served and those that failed. The agent's node sees
    /// those of all callers, more than any single caller does.
    fn served(
        &mut self,
        agent: AgentId,
        ok: u32,
        failed: u32,
        directory: &Directory,
        cx: &mut Cx<'_>,
    ) {
        if let Some(anomaly) =
            self.chart.requests(Subject::Agent(agent), u64::from(ok), u64::from(failed), cx.now)
        {
            self.report_anomaly(anomaly, directory, cx);
        }
    }

    /// A local agent has responded to a probe.
    pub(crate) fn probed(
        &mut self,
        (agent, probe, ok, elapsed): (AgentId, Probe, bool, Duration),
        configuration: &Configuration,
        directory: &Directory,
        findings: &mut Vec<Finding>,
        cx: &mut Cx<'_>,
    ) {
        let reading = match probe {
            Probe::Liveness => Reading::Probe { responded: ok },
            Probe::Readiness => Reading::Ready(ok),
            Probe::Work => {
                self.paces.get_or_default(agent).handle_response(ok.then_some(elapsed));
                Reading::Work { ok, elapsed }
            }
        };
        self.report(Subject::Agent(agent), &[reading], configuration, directory, findings, cx);
    }

    /// Takes a measurement of the host.
    pub(crate) fn measured(
        &mut self,
        measured: &Measured,
        configuration: &Configuration,
        directory: &Directory,
        findings: &mut Vec<Finding>,
        cx: &mut Cx<'_>,
    ) {
        cx.charge(Component::Health);
        self.asked = false;
        let before = std::mem::replace(&mut self.disk, measured.disk);
        let done = measured.disk.operations.saturating_sub(before.operations);
        let failed = measured.disk.errors.saturating_sub(before.errors);
        if failed > 0 && configuration.checks.enabled {
            self.doubted_until = Some(cx.now.saturating_add(UNUSUAL));
        } else if done > 0 {
            self.doubted_until.take_if(|until| *until <= cx.now);
        }
        let (known, known_busy) = self.flushes;
        let syncs = measured.disk.syncs.saturating_sub(known);
        let mut readings: SmallVec<[Reading; 4]> = smallvec![
            Reading::Processor { expected: measured.cpu_expected, elapsed: measured.cpu_elapsed },
            Reading::DiskSpace { used: measured.disk.used, capacity: measured.disk.capacity },
        ];
        if done > 0 {
            readings.push(Reading::Outcomes { ok: done.saturating_sub(failed), errors: failed });
        }
        self.chart_flushes(measured.disk, configuration, directory, cx);
        // The mean of a few flushes is not reliable: their times have a long tail.
        if syncs >= SYNCS_MIN {
            let mean = measured.disk.syncs_busy.saturating_sub(known_busy) / syncs;
            self.flushes = (measured.disk.syncs, measured.disk.syncs_busy);
            readings.push(Reading::DiskOperation(mean.max(measured.disk.pending)));
        } else if measured.disk.pending >= PENDING_MIN {
            readings.push(Reading::DiskOperation(measured.disk.pending));
        }
        self.report(Subject::Node(self.node), &readings, configuration, directory, findings, cx);
        for agent in measured.agents.iter().filter(|agent| agent.running) {
            let readings = readings_of(agent, measured, directory);
            self.report(
                Subject::Agent(agent.agent),
                &readings,
                configuration,
                directory,
                findings,
                cx,
            );
        }
    }

    /// Passes flush times to the anomaly detector, which reports a deviation earlier than the
    /// checks act on it.
    fn chart_flushes(
        &mut self,
        disk: DiskReading,
        configuration: &Configuration,
        directory: &Directory,
        cx: &mut Cx<'_>,
    ) {
        let (known, known_busy) = self.charted;
        let syncs = disk.syncs.saturating_sub(known);
        let elapsed = if syncs >= SYNCS_CHARTED {
            self.charted = (disk.syncs, disk.syncs_busy);
            (disk.syncs_busy.saturating_sub(known_busy) / syncs).max(disk.pending)
        } else if disk.pending >= PENDING_MIN {
            disk.pending
        } else {
            return;
        };
        let reading = Reading::DiskOperation(elapsed);
        if let Some(anomaly) =
            self.chart.read(Subject::Node(self.node), &reading, configuration, cx.now)
        {
            self.report_anomaly(anomaly, directory, cx);
        }
    }

    /// Takes outcomes of this node's calls to another agent since the last round.
    pub(crate) fn called(
        &mut self,
        agent: AgentId,
        reading: Reading,
        configuration: &Configuration,
        directory: &Directory,
        cx: &mut Cx<'_>,
    ) {
        let subject = Subject::Peer(agent);
        if !configuration.checks.enabled {
            return;
        }
        if !self.checks.watches(subject) {
            standard(configuration).watch_peer(
                &mut self.checks,
                subject,
                cx.now,
                &mut cx.draw(PHASE),
            );
        }
        self.report(subject, &[reading], configuration, directory, &mut Vec::new(), cx);
    }

    /// Takes the successful and the failed attempts at a whole service, from the metrics. Too many
    /// failures raise an alert.
    pub(crate) fn check_service(
        &mut self,
        service: ServiceId,
        (ok, errors): (u64, u64),
        configuration: &Configuration,
        directory: &Directory,
        cx: &mut Cx<'_>,
    ) {
        let subject = Subject::Service(service);
        if !configuration.checks.enabled {
            return;
        }
        if !self.checks.watches(subject) {
            let (check, schedule) =
                (Box::new(ErrorRate::new(&configuration.checks)), Schedule::Push { silence: None });
            self.checks.register(
                Registration { name: "service errors", subject, schedule, check },
                cx.now,
            );
        }
        self.report(
            subject,
            &[Reading::Outcomes { ok, errors }],
            configuration,
            directory,
            &mut Vec::new(),
            cx,
        );
    }

    fn report(
        &mut self,
        subject: Subject,
        readings: &[Reading],
        configuration: &Configuration,
        directory: &Directory,
        findings: &mut Vec<Finding>,
        cx: &mut Cx<'_>,
    ) {
        let mut changes = Vec::new();
        for reading in readings {
            let charted = matches!(reading, Reading::DiskOperation(_));
            let anomaly = if charted {
                None
            } else {
                self.chart.read(subject, reading, configuration, cx.now)
            };
            if let Some(anomaly) = anomaly {
                self.report_anomaly(anomaly, directory, cx);
            }
            self.checks.report(subject, reading, cx.now, |change| changes.push(change));
        }
        self.interpret(&changes, directory, findings, cx);
    }
}

fn standard(configuration: &Configuration) -> Standard {
    Standard { checks: configuration.checks, prediction: configuration.prediction }
}

/// Readings of a local agent, from the measurement of its host.
fn readings_of(agent: &AgentReading, measured: &Measured, directory: &Directory) -> [Reading; 4] {
    let service = &directory.services[directory.agents[agent.agent.index()].service.index()];
    // An agent may use all the memory that the others leave.
    let others = measured.memory_used.saturating_sub(agent.memory);
    let limit = Bytes(measured.memory_capacity.0.saturating_sub(others.0));
    [
        Reading::Memory { used: agent.memory, limit },
        Reading::Handles { used: u64::from(agent.handles), limit: u64::from(agent.handles_max) },
        Reading::Queue { depth: u64::from(agent.waiting), limit: u64::from(service.queue) },
        Reading::Ready(agent.ready),
    ]
}
