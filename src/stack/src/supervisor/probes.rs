//! Startup, liveness and readiness probes of one replica, as the kubelet of Kubernetes makes them.
//!
//! Each kind of probe has its own period, timeout, initial delay and thresholds, in whole seconds.
//! A probe fails if the process does not listen yet or does not respond in time. It does not see
//! errors of real requests, but may wait behind them. Until a startup probe has passed, it takes
//! the place of the liveness probe, and the replica is not ready (`prober/worker.go`).
//!
//! A run shows a cluster that has been up for a long time. So when the cluster is set up, a replica
//! is not probed before it listens, and it is ready from then on. Initial delays and thresholds
//! apply to every later start.

use hms_machine::{AgentEvent, Duration, Instant, Probe};

use crate::tunables::{parameters, secs};

parameters! {
    /// Parameters of liveness and readiness probes. The defaults are those of Kubernetes.
    pub struct ProbeConfiguration("probes") {
        enabled: bool = switch(false),
            "Probes each replica as the kubelet of Kubernetes does. The readiness probe then \
             decides whether a replica gets calls.";
        liveness: bool = switch(true),
            "Restarts a replica that fails its liveness probe (`livenessProbe`); off: a replica \
             that hangs is not restarted.";
        liveness_period_seconds: u32 = integer(1, 600, 10),
            "Seconds between two liveness probes (`periodSeconds`). Shorter: a replica that hangs \
             is restarted sooner, and so is one that starts slowly.";
        liveness_timeout_seconds: u32 = integer(1, 600, 1),
            "Seconds after which an unanswered liveness probe has failed (`timeoutSeconds`).";
        liveness_initial_delay_seconds: u32 = integer(0, 3_600, 0),
            "Seconds from the start of a process to its first liveness probe \
             (`initialDelaySeconds`). Too short: a replica that starts slowly is killed again and \
             again.";
        liveness_failure_threshold: u32 = integer(1, 100, 3),
            "Failed liveness probes in a row after which the replica is restarted \
             (`failureThreshold`).";
        liveness_asks_server: bool = switch(true),
            "The liveness probe needs a response; off: it passes while the process hangs, as \
             `cat` or `pgrep` does.";
        liveness_grace_seconds: u32 = integer(0, 86_400, 0),
            "Grace period after a failed liveness probe (its `terminationGracePeriodSeconds`); \
             0: `supervisor.shutdown`.";
        readiness: bool = switch(true),
            "Sends calls only to replicas that pass their readiness probe (`readinessProbe`); \
             off: a replica gets calls from the start of its process, before it listens.";
        readiness_period_seconds: u32 = integer(1, 600, 10),
            "Seconds between two readiness probes (`periodSeconds`). Shorter: a replica that \
             hangs gets calls for less time, and a restarted one is back sooner.";
        readiness_timeout_seconds: u32 = integer(1, 600, 1),
            "Seconds after which an unanswered readiness probe has failed (`timeoutSeconds`).";
        readiness_initial_delay_seconds: u32 = integer(0, 3_600, 0),
            "Seconds from the start of a process to its first readiness probe \
             (`initialDelaySeconds`). Longer: a restarted replica is back later.";
        readiness_failure_threshold: u32 = integer(1, 100, 3),
            "Failed readiness probes in a row after which the replica gets no more calls \
             (`failureThreshold`).";
        readiness_success_threshold: u32 = integer(1, 100, 1),
            "Passed readiness probes in a row after which the replica gets calls again \
             (`successThreshold`).";
        readiness_dependencies: bool = switch(true),
            "The readiness probe asks the `readiness_needs` of its service; off: it checks only \
             the replica.";
        readiness_asks_server: bool = switch(true),
            "The readiness probe needs a response; off: it passes once the process listens.";
        publish_not_ready: bool = switch(false),
            "A replica keeps its calls while it is not ready (`publishNotReadyAddresses`).";
        startup: bool = switch(false),
            "Holds the other probes back until a new process has responded (`startupProbe`).";
        startup_period_seconds: u32 = integer(1, 600, 10),
            "Seconds between two startup probes (`periodSeconds`).";
        startup_timeout_seconds: u32 = integer(1, 600, 1),
            "Seconds after which an unanswered startup probe has failed (`timeoutSeconds`).";
        startup_initial_delay_seconds: u32 = integer(0, 3_600, 0),
            "Seconds from the start of a process to its first startup probe \
             (`initialDelaySeconds`).";
        startup_failure_threshold: u32 = integer(1, 10_000, 3),
            "Failed startup probes after which the replica is restarted (`failureThreshold`).";
    }
}

/// The settings of one kind of probe.
#[derive(Clone, Copy)]
struct Rule {
    enabled: bool,
    period: Duration,
    timeout: Duration,
    initial_delay: Duration,
}

impl ProbeConfiguration {
    /// A start that takes longer may be killed; `None` if no probe kills.
    pub fn time_to_start(&self) -> Option<Duration> {
        let rule = self.rule(Probe::Liveness, self.startup);
        let periods = rule.period.saturating_mul((self.kill_threshold(self.startup) - 1).into());
        let can_kill = rule.enabled && (self.startup || self.liveness_asks_server);
        can_kill.then(|| rule.initial_delay.saturating_add(periods))
    }

    fn kill_threshold(&self, is_starting: bool) -> u32 {
        if is_starting { self.startup_failure_threshold } else { self.liveness_failure_threshold }
    }

    /// `is_starting`: a startup probe has still to pass.
    fn rule(&self, probe: Probe, is_starting: bool) -> Rule {
        let (enabled, seconds) = if probe == Probe::Liveness && is_starting {
            (
                true,
                [
                    self.startup_period_seconds,
                    self.startup_timeout_seconds,
                    self.startup_initial_delay_seconds,
                ],
            )
        } else if probe == Probe::Liveness {
            (
                self.liveness,
                [
                    self.liveness_period_seconds,
                    self.liveness_timeout_seconds,
                    self.liveness_initial_delay_seconds,
                ],
            )
        } else {
            (
                self.readiness && !is_starting,
                [
                    self.readiness_period_seconds,
                    self.readiness_timeout_seconds,
                    self.readiness_initial_delay_seconds,
                ],
            )
        };
        let [period, timeout, initial_delay] = seconds.map(|seconds| secs(u64::from(seconds)));
        Rule { enabled, period, timeout, initial_delay }
    }
}

/// The probes of one replica.
#[derive(Clone, Debug)]
pub struct Probes {
    configuration: ProbeConfiguration,
    process: Process,
    liveness: Prober,
    readiness: Prober,
    ready: bool,
    /// When the process was started, until its startup probe has passed.
    starting_since: Option<Instant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Process {
    /// The cluster is being set up, and the first process does not listen yet.
    SettingUp,
    Stopped,
    Starting,
    Listening,
}

/// The state of one kind of probe.
#[derive(Clone, Copy, Debug)]
struct Prober {
    /// The next tick of its period. The ticks keep their phase over restarts.
    tick: Instant,
    /// When the probe that is under way times out.
    pending: Option<Instant>,
    /// Results in a row; one of the two is zero.
    passed: u32,
    failed: u32,
}

/// What the node has to do for the probes of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeAction {
    /// Send this probe.
    Send(Probe),
    /// Stop the process: it has failed its liveness probe.
    Kill,
    /// The replica has failed its readiness probe.
    Unready,
    /// The replica has passed its readiness probe.
    Ready,
}

impl Prober {
    fn first_at(tick: Instant) -> Self {
        Prober { tick, pending: None, passed: 0, failed: 0 }
    }

    /// The first tick at or after `earliest`.
    fn tick_from(&self, earliest: Instant, period: Duration) -> Instant {
        let periods = earliest.saturating_since(self.tick).as_nanos().div_ceil(period.as_nanos());
        self.tick.saturating_add(period.saturating_mul(periods))
    }
}

impl Probes {
    /// The probes of a replica that has no process yet. `phases` are drawn from [0, 1), one for
    /// each kind. `setting_up`: the cluster is being set up.
    pub fn new(
        configuration: ProbeConfiguration,
        phases: [f64; 2],
        setting_up: bool,
        now: Instant,
    ) -> Self {
        let prober = |probe, phase| {
            Prober::first_at(
                now.saturating_add(configuration.rule(probe, false).period.mul_f64(phase)),
            )
        };
        Probes {
            configuration,
            process: if setting_up { Process::SettingUp } else { Process::Stopped },
            liveness: prober(Probe::Liveness, phases[0]),
            readiness: prober(Probe::Readiness, phases[1]),
            ready: false,
            starting_since: None,
        }
    }

    /// Takes other periods and thresholds. Probes that have failed stay counted.
    pub(crate) fn reconfigure(&mut self, new: ProbeConfiguration) {
        let had_failed = self.have_failed();
        self.configuration = new;

        // Only the probe that reaches the threshold kills, so the count must not be beyond it.
        if self.have_failed() && !had_failed {
            self.liveness.failed = new.kill_threshold(self.starting_since.is_some()) - 1;
        }
    }

    /// Whether the replica may get calls.
    pub fn takes_calls(&self) -> bool {
        self.ready || (self.configuration.publish_not_ready && self.process != Process::SettingUp)
    }

    /// The grace period of a kill, if the probe that causes it has its own.
    pub fn grace_period(&self) -> Option<Duration> {
        let seconds = self.configuration.liveness_grace_seconds;
        (seconds > 0 && self.starting_since.is_none()).then(|| secs(seconds.into()))
    }

    /// Whether the process has failed as many liveness or startup probes as get it killed.
    pub(crate) fn have_failed(&self) -> bool {
        self.liveness.failed >= self.configuration.kill_threshold(self.starting_since.is_some())
    }

    /// The process was spared, so its failed liveness probes are counted anew.
    pub(crate) fn forget_failures(&mut self) {
        self.liveness.failed = 0;
    }

    /// Whether there is a liveness probe.
    pub(crate) fn has_liveness(&self) -> bool {
        self.configuration.liveness
    }

    /// Whether the replica counts as ready.
    pub fn is_ready(&self) -> bool {
        self.ready
    }

    /// A process of the replica was started.
    pub fn started(&mut self, now: Instant) {
        if self.process == Process::SettingUp {
            return;
        }
        self.process = Process::Starting;
        self.starting_since = self.configuration.startup.then_some(now);
        self.ready = self.needs_no_probe();
        if self.configuration.startup {
            // The tick of a long liveness period may be many startup periods away.
            self.liveness.tick = now;
        }
        for probe in [Probe::Liveness, Probe::Readiness] {
            self.begin(probe, now.saturating_add(self.rule(probe).initial_delay));
        }
    }

    /// Takes an event of the process.
    pub fn handle_event(&mut self, event: AgentEvent, now: Instant) -> Option<ProbeAction> {
        match event {
            AgentEvent::Ready => self.listens(now),
            AgentEvent::Exited(_) => self.exited(),
            AgentEvent::Probed { probe, elapsed, .. } if self.is_late(probe, elapsed) => {}
            AgentEvent::Probed { probe, ok, .. } => return self.handle_response(probe, ok, now),
            AgentEvent::Checkpointed { .. } | AgentEvent::Shipped { .. } => {}
        }
        None
    }

    /// The process listens for requests.
    pub fn listens(&mut self, now: Instant) {
        if self.process == Process::SettingUp {
            self.ready = true;
            self.begin(Probe::Liveness, now);
            self.begin(Probe::Readiness, now);
        }
        // Something else than the supervisor may have started it.
        self.ready |= self.needs_no_probe();
        self.process = Process::Listening;
    }

    /// The process has ended. The kubelet sees that without a probe.
    pub fn exited(&mut self) {
        self.process = Process::Stopped;
        self.ready = false;
        self.liveness.pending = None;
        self.readiness.pending = None;
    }

    /// Whether a response that took this long is that of an earlier probe, which has timed out.
    pub fn is_late(&self, probe: Probe, elapsed: Duration) -> bool {
        elapsed > self.rule(probe).timeout
    }

    /// The process has responded to a probe. A response after the timeout is ignored.
    pub fn handle_response(&mut self, probe: Probe, ok: bool, now: Instant) -> Option<ProbeAction> {
        if probe == Probe::Work {
            return None;
        }
        self.prober(probe).pending.take()?;
        if ok && let Some(started) = self.starting_since.take() {
            // Initial delays count from the start of the process.
            for probe in [Probe::Liveness, Probe::Readiness] {
                let first = started.saturating_add(self.rule(probe).initial_delay).max(now);
                *self.prober(probe) = Prober::first_at(first);
            }
            self.ready = self.needs_no_probe();
            return self.ready.then_some(ProbeAction::Ready);
        }
        self.count(probe, ok)
    }

    /// When [`Probes::on_timeout`] is due next.
    pub fn deadline(&self) -> Option<Instant> {
        [Probe::Liveness, Probe::Readiness].into_iter().filter_map(|probe| self.due(probe)).min()
    }

    /// What is due for the liveness probe and for the readiness probe.
    pub fn on_timeout(&mut self, now: Instant) -> [Option<ProbeAction>; 2] {
        [Probe::Liveness, Probe::Readiness].map(|probe| self.poll_prober(probe, now))
    }

    fn poll_prober(&mut self, probe: Probe, now: Instant) -> Option<ProbeAction> {
        if self.due(probe)? > now {
            return None;
        }
        let rule = self.rule(probe);
        let listens = self.process == Process::Listening;
        let asks_server = if probe == Probe::Liveness {
            self.configuration.liveness_asks_server || self.starting_since.is_some()
        } else {
            self.configuration.readiness_asks_server
        };
        let prober = self.prober(probe);
        if prober.pending.take().is_some() {
            return self.count(probe, false);
        }
        prober.tick = prober.tick_from(now.saturating_add(Duration::from_nanos(1)), rule.period);
        if !asks_server {
            // A sign of life is there from the start, and one of readiness is assumed to be true.
            return self.count(probe, listens || probe == Probe::Liveness);
        }
        if !listens {
            // The connection is refused.
            return self.count(probe, false);
        }
        prober.pending = Some(now.saturating_add(rule.timeout));
        Some(ProbeAction::Send(probe))
    }

    fn count(&mut self, probe: Probe, ok: bool) -> Option<ProbeAction> {
        let prober = self.prober(probe);
        (prober.passed, prober.failed) = if ok {
            (prober.passed.saturating_add(1), 0)
        } else {
            (0, prober.failed.saturating_add(1))
        };
        let Prober { passed, failed, .. } = *prober;
        if probe == Probe::Liveness {
            return (failed == self.configuration.kill_threshold(self.starting_since.is_some()))
                .then_some(ProbeAction::Kill);
        }
        if self.ready && failed >= self.configuration.readiness_failure_threshold {
            self.ready = false;
            return Some(ProbeAction::Unready);
        }
        if !self.ready && passed >= self.configuration.readiness_success_threshold {
            self.ready = true;
            return Some(ProbeAction::Ready);
        }
        None
    }

    fn due(&self, probe: Probe) -> Option<Instant> {
        let has_process = matches!(self.process, Process::Starting | Process::Listening);
        let prober = if probe == Probe::Liveness { &self.liveness } else { &self.readiness };
        (has_process && self.rule(probe).enabled).then(|| prober.pending.unwrap_or(prober.tick))
    }

    fn begin(&mut self, probe: Probe, earliest: Instant) {
        let period = self.rule(probe).period;
        let prober = self.prober(probe);
        *prober = Prober::first_at(prober.tick_from(earliest, period));
    }

    fn rule(&self, probe: Probe) -> Rule {
        self.configuration.rule(probe, self.starting_since.is_some())
    }

    fn needs_no_probe(&self) -> bool {
        !self.configuration.readiness && self.starting_since.is_none()
    }

    fn prober(&mut self, probe: Probe) -> &mut Prober {
        if probe == Probe::Liveness { &mut self.liveness } else { &mut self.readiness }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Instant {
        Instant::ZERO + secs(seconds)
    }

    /// The verdicts until `end`, with their seconds. `answers`: whether the process responds to the
    /// probes that are sent.
    fn verdicts(probes: &mut Probes, end: u64, answers: bool) -> Vec<(u64, ProbeAction)> {
        let mut found = Vec::new();
        while let Some(now) = probes.deadline().filter(|due| *due <= at(end)) {
            for action in probes.on_timeout(now).into_iter().flatten() {
                let verdict = match action {
                    ProbeAction::Send(probe) if answers => probes.handle_response(probe, true, now),
                    ProbeAction::Send(_) => None,
                    ProbeAction::Kill | ProbeAction::Unready | ProbeAction::Ready => Some(action),
                };
                found.extend(verdict.map(|verdict| (now.as_nanos() / 1_000_000_000, verdict)));
            }
        }
        found
    }

    fn restarted(configuration: ProbeConfiguration) -> Probes {
        let mut probes = Probes::new(configuration, [0.5, 0.5], false, at(0));
        probes.started(at(0));
        probes
    }

    #[test]
    fn a_process_that_hangs_fails_at_the_timeout_of_its_third_probe() {
        let mut probes = restarted(ProbeConfiguration::default());
        probes.listens(at(1));
        assert_eq!(verdicts(&mut probes, 20, true), [(5, ProbeAction::Ready)]);
        assert_eq!(
            verdicts(&mut probes, 100, false),
            [(46, ProbeAction::Kill), (46, ProbeAction::Unready)]
        );
    }

    #[test]
    fn a_slow_start_is_killed_unless_the_initial_delay_covers_it() {
        assert_eq!(
            verdicts(&mut restarted(ProbeConfiguration::default()), 40, true),
            [(25, ProbeAction::Kill)]
        );
        let patient = ProbeConfiguration {
            liveness_initial_delay_seconds: 20,
            ..ProbeConfiguration::default()
        };
        assert_eq!(verdicts(&mut restarted(patient), 40, true), []);
    }

    #[test]
    fn readiness_waits_for_its_initial_delay_and_success_threshold_except_when_the_cluster_is_set_up()
     {
        let slow = ProbeConfiguration {
            readiness_initial_delay_seconds: 10,
            readiness_success_threshold: 2,
            ..Default::default()
        };
        let mut probes = restarted(slow);
        probes.listens(at(1));
        assert_eq!(verdicts(&mut probes, 60, true), [(25, ProbeAction::Ready)]);
        let mut first = Probes::new(slow, [0.5, 0.5], true, at(0));
        first.started(at(0));
        assert_eq!((first.is_ready(), first.deadline()), (false, None));
        first.listens(at(1));
        assert!(first.is_ready());
    }

    #[test]
    fn without_a_readiness_probe_a_replica_is_ready_before_it_listens() {
        assert!(
            restarted(ProbeConfiguration { readiness: false, ..ProbeConfiguration::default() })
                .is_ready()
        );
        assert!(!restarted(ProbeConfiguration::default()).is_ready());
    }
}
