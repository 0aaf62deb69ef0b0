//! Outlier ejection: a replica that does worse than its peers gets no calls for a while. Each
//! caller judges by its own calls.
//!
//! As in Envoy a replica is ejected after failures in a row, at once; and at the end of an interval
//! when its success rate is more than `success_factor` standard deviations below the mean of all.
//! Also when its median latency is a multiple of that of its peers and callers have given up on it
//! lately: fail-slow hosts (PERSEUS, Lu et al., FAST'23: median slow/peer ratio about 2, 5–7 at
//! p90). Slow responses that are still in time do less harm than fewer replicas for all callers.
//!
//! An ejection lasts `ejection` × the number of recent ejections, up to a cap. Then the replica
//! gets one call at a time as a probe; after `probes` good ones in a row it is back, a bad one
//! ejects it again. A probe that gets no response blocks for one interval and is then replaced;
//! only its success still counts, so that replicas with slower responses return too.
//!
//! At most `ejected_share` of the replicas are ejected, and never all: if most are bad, the cause
//! is probably elsewhere. (Envoy computes the share in the same way since `always_eject_one_host`
//! exists.) When a replica fails that may not be ejected any more, the ejected ones are probed at
//! once: they may be the last that respond. Success rates of n replicas never lie more than √(n−1)
//! standard deviations below their mean, so with Envoy's 1.9 one bad replica among four is not
//! found by them.

mod judge;

use hms_machine::{Duration, Instant};

use crate::collections::VecMap;
use crate::tunables::{Conflict, hours, mins, ms, parameters, secs};
use hms_machine::CallOutcome;

parameters! {
    /// Parameters of outlier ejection.
    pub struct OutlierConfiguration("outlier") {
        enabled: bool = switch(true),
            "Sends no calls to replicas that do worse than the others of their service; off: a \
             replica with a gray failure keeps its share of the calls.";
        consecutive: u32 = integer(1, 1_000, 5),
            "Failures in a row that eject a replica (Envoy: 5). Fewer: faster, more needless \
             ejections.";
        refusals: bool = switch(false),
            "Refused calls count as failures in `consecutive`. On: replicas that shed load are \
             ejected for it, which adds to the load of the others.";
        interval: Duration = duration(ms(100), mins(10), secs(2)),
            "Time between two comparisons of the replicas (Envoy: 10 s), and the time for which \
             an unanswered probe blocks the next one. Shorter: faster detection, from fewer \
             calls.";
        ejection: Duration = duration(ms(100), hours(1), secs(5)),
            "Duration of the first ejection (Envoy: 30 s); the n-th within a short time lasts n \
             times as long. Longer: fewer calls to a replica that still fails, later return.";
        ejection_max: Duration = duration(ms(100), hours(24), mins(1)),
            "Longest ejection (Envoy: 300 s).";
        ejected_share: f64 = real(0.0, 1.0, 0.34),
            "Largest share of the replicas that is ejected at a time, rounded down (Envoy: 0.1, \
             which is none of fewer than ten). Higher: with little spare capacity, the remaining \
             replicas get more calls than they can serve.";
        by_success_rate: bool = switch(true),
            "Ejects replicas with a much lower success rate than the others.";
        success_hosts: u32 = integer(2, 1_000, 5),
            "Number of replicas with enough calls that a comparison of success rates needs \
             (Envoy: 5).";
        success_volume: u32 = integer(1, 10_000, 20),
            "Number of calls in an interval from which the success rate of a replica is used \
             (Envoy: 100 in 10 s).";
        success_factor: f64 = real(0.5, 5.0, 1.9),
            "A success rate is an outlier if it is this many standard deviations below the mean \
             (Envoy: 1.9). Lower: more ejections, also by chance.";
        success_margin: f64 = real(0.0, 1.0, 0.05),
            "A success rate is an outlier only if it is also this far below the mean. With 0 \
             (Envoy), a single error among equal replicas makes an outlier.";
        by_latency: bool = switch(true),
            "Ejects replicas with a much higher median latency than the others, unless all their \
             calls succeeded in time.";
        latency_hosts: u32 = integer(2, 1_000, 3),
            "Number of replicas with enough calls that a comparison of latencies needs.";
        latency_volume: u32 = integer(1, 32, 10),
            "Number of calls, among the last 32, from which the median latency of a replica is \
             used.";
        latency_factor: f64 = real(1.1, 100.0, 3.0),
            "A median latency is an outlier if it is this many times that of the other replicas. \
             Lower: slow replicas are found sooner, and more by chance.";
        latency_least: Duration = duration(ms(1), mins(1), ms(5)),
            "A median latency below this is never an outlier.";
        probes: u32 = integer(0, 100, 2),
            "Number of successful probes in a row that end an ejection. 0 (Envoy): the replica \
             gets all its calls again at the first `interval` after its time.";
        keep_one: bool = switch(true),
            "Never ejects the last replica, tries ejected ones at once when the others fail, and \
             needs four times as many timeouts or errors in a row while the others have them too; \
             off (Envoy): only `ejected_share` limits ejections.";
    }
}

impl OutlierConfiguration {
    /// Rules that concern more than one parameter.
    pub fn conflicts(&self) -> Vec<Conflict> {
        let (longest, first) = (self.ejection_max, self.ejection);
        let message = || {
            format!("outlier.ejection_max ({longest}) must be at least outlier.ejection ({first})")
        };
        let names = ["outlier.ejection_max", "outlier.ejection"];
        (longest < first).then(|| Conflict { names, message: message() }).into_iter().collect()
    }
}

/// How many times more failures in a row an ejection takes while all replicas have them.
const SHARED_FAILURES_FACTOR: u32 = 4;

/// One caller's verdicts on the replicas of one service.
#[derive(Clone, Debug)]
pub struct Outliers {
    configuration: OutlierConfiguration,
    /// Number of replicas there are.
    all: usize,
    /// Those that were called and have responded, by position. Of the others nothing is known, and
    /// all of them serve.
    replicas: VecMap<usize, Replica>,
    /// Number of replicas that do not serve.
    out: usize,
    /// When the first interval began.
    since: Instant,
    compare_at: Instant,
    /// Median of the median latencies at the last comparison.
    latency: Option<Duration>,
}

#[derive(Clone, Debug, Default)]
struct Replica {
    state: State,
    /// Raised whenever responses to earlier calls lose their meaning.
    epoch: u32,
    /// The epoch in which it was last ejected. Later ones are those of its probes.
    ejected_in: u32,
    failures_in_row: u32,
    /// Which of its last 16 calls timed out or got an error, the latest in the lowest bit,
    /// and when that ended.
    failures: (u16, Instant),
    /// Ejections, less one for each interval of service since.
    ejections: u32,
    /// Calls that ended in this interval, and those of them that went well.
    ended: u32,
    succeeded: u32,
    latencies: judge::Recent,
    /// It was ejected for its latency, and has to respond as soon as its peers to be back.
    slow: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    /// Gets calls.
    #[default]
    Serving,
    /// Gets none.
    Ejected { until: Instant },
    /// Gets one at a time.
    Probing {
        passed: u32,
        /// There is a probe in flight, which is given up then.
        lease: Option<Instant>,
    },
}

/// A call to a replica; passed to [`Outliers::ended`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pass {
    /// `None`: sent although the replica was ejected; does not count.
    epoch: Option<u32>,
}

/// A changed verdict on the replica at a position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutlierVerdict {
    /// It is ejected.
    Ejected {
        /// The position of the replica.
        replica: usize,
        /// Why.
        cause: OutlierCause,
    },
    /// It is back.
    Returned(usize),
}

/// Why a replica is ejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutlierCause {
    /// Too many failures in a row.
    Failures,
    /// Its success rate is far below that of its peers.
    SuccessRate,
    /// Its latency is a multiple of that of its peers.
    Latency,
    /// A probe has failed.
    Probe,
}

impl Outliers {
    /// Judges `replicas` replicas, all of them in service.
    pub fn new(configuration: OutlierConfiguration, replicas: usize, now: Instant) -> Self {
        let compare_at = now.saturating_add(configuration.interval);
        Outliers {
            configuration,
            all: replicas,
            replicas: VecMap::new(),
            out: 0,
            since: now,
            compare_at,
            latency: None,
        }
    }

    /// Takes other parameters, and keeps what was measured.
    pub fn reconfigure(&mut self, configuration: OutlierConfiguration) {
        self.configuration = configuration;
    }

    /// Judges so many replicas from now on, and forgets those beyond.
    pub fn resize(&mut self, replicas: usize) {
        self.all = replicas;
        self.replicas.retain(|position, replica| {
            self.out -= usize::from(*position >= replicas && replica.state != State::Serving);
            *position < replicas
        });
    }

    /// Another endpoint has taken this position.
    pub fn replace(&mut self, position: usize) {
        if self.replicas.remove(&position).is_some_and(|old| old.state != State::Serving) {
            self.out -= 1;
        }
    }

    /// Whether the replica may get a call now: in service, or due for a probe.
    pub fn eligible(&self, replica: usize, now: Instant) -> bool {
        // Fast path: most of the time no replica is ejected, and this runs for every replica at
        // every call.
        if self.out == 0 {
            return true;
        }
        match self.replicas.get(&replica).map_or(State::Serving, |replica| replica.state) {
            State::Serving => true,
            State::Ejected { until } => until <= now,
            State::Probing { lease, .. } => lease.is_none_or(|lease| lease <= now),
        }
    }

    /// A call goes to the replica, eligible or not.
    pub fn dispatched(&mut self, position: usize, now: Instant) -> Pass {
        let eligible = self.eligible(position, now);
        let Some(replica) = self.replicas.get_mut(&position) else {
            return Pass { epoch: Some(0) };
        };
        let passed = match replica.state {
            State::Serving => return Pass { epoch: Some(replica.epoch) },
            State::Ejected { .. } => 0,
            State::Probing { passed, .. } => passed,
        };
        if !eligible {
            return Pass { epoch: None };
        }
        replica.epoch = replica.epoch.wrapping_add(1);
        replica.state =
            State::Probing { passed, lease: Some(now.saturating_add(self.configuration.interval)) };
        Pass { epoch: Some(replica.epoch) }
    }

    /// A call to the replica has ended after `latency`.
    pub fn ended(
        &mut self,
        position: usize,
        pass: Pass,
        ending: CallOutcome,
        latency: Duration,
        now: Instant,
    ) -> Option<OutlierVerdict> {
        if !self.configuration.enabled {
            return None;
        }
        let like_before = self.out > 0 && self.is_slow(latency);
        let replica = self.replicas.get_or_default(position);
        let is_late_response = matches!(replica.state, State::Probing { .. })
            && matches!(ending, CallOutcome::Ok | CallOutcome::Error)
            && pass.epoch > Some(replica.ejected_in);
        if pass.epoch != Some(replica.epoch) && !is_late_response {
            return None;
        }
        let refused = ending == CallOutcome::Refused && !self.configuration.refusals;
        let succeeded = ending == CallOutcome::Ok;
        let may_be_shared = matches!(ending, CallOutcome::TimedOut | CallOutcome::Error);
        match replica.state {
            State::Serving => {
                replica.ended += 1;
                replica.succeeded += u32::from(succeeded);
                if ending != CallOutcome::Refused {
                    replica.latencies.add(latency, ending == CallOutcome::TimedOut);
                }
                if !refused {
                    replica.failures_in_row =
                        if succeeded { 0 } else { replica.failures_in_row + 1 };
                }
                replica.failures = (replica.failures.0 << 1 | u16::from(may_be_shared), now);
                let (failures, least) = (replica.failures_in_row, self.configuration.consecutive);
                if failures < least
                    || (failures < least * SHARED_FAILURES_FACTOR
                        && may_be_shared
                        && self.others_fail(position, now))
                {
                    return None;
                }
                if self.may_eject() {
                    return Some(self.eject(position, OutlierCause::Failures, now));
                }
                self.probe_all(Duration::ZERO, now);
                None
            }
            // The pass of an ejected replica has no epoch, and ejecting raised that of the others.
            State::Ejected { .. } => None,
            // It sheds load, which shows neither that it works nor that it does not.
            State::Probing { passed, .. } if refused => {
                replica.state = State::Probing { passed, lease: None };
                None
            }
            State::Probing { .. } if !succeeded || replica.slow && like_before => {
                Some(self.eject(position, OutlierCause::Probe, now))
            }
            State::Probing { passed, .. } if passed + 1 < self.configuration.probes => {
                replica.state = State::Probing { passed: passed + 1, lease: None };
                None
            }
            State::Probing { .. } => {
                replica.state = State::Serving;
                replica.slow = false;
                self.out -= 1;
                replica.epoch = replica.epoch.wrapping_add(1);
                Some(OutlierVerdict::Returned(position))
            }
        }
    }

    /// Compares the replicas if an interval has passed.
    pub fn look(&mut self, now: Instant, mut report: impl FnMut(OutlierVerdict)) {
        if now < self.compare_at || !self.configuration.enabled {
            return;
        }
        self.compare(now, &mut report);
    }

    #[inline(never)]
    fn compare(&mut self, now: Instant, report: &mut dyn FnMut(OutlierVerdict)) {
        self.compare_at = now.saturating_add(self.configuration.interval);
        self.latency = judge::latency_of_all(&self.configuration, &self.replicas);
        // The worst first, as not all may be ejected.
        let mut outliers = judge::by_success_rate(&self.configuration, &self.replicas);
        outliers.extend(judge::by_latency(&self.configuration, &self.replicas));
        for (position, cause) in outliers {
            if self.replicas[&position].state == State::Serving && self.may_eject() {
                report(self.eject(position, cause, now));
            }
        }
        for replica in self.replicas.values_mut() {
            (replica.ended, replica.succeeded) = (0, 0);
            if replica.state == State::Serving {
                replica.ejections = replica.ejections.saturating_sub(1);
            }
        }
    }

    /// Takes back the replicas whose ejection is over, if that needs no probes, and reports their
    /// positions.
    pub fn readmit(&mut self, now: Instant, mut report: impl FnMut(usize)) {
        if self.out == 0 || self.configuration.probes > 0 {
            return;
        }
        for (position, replica) in self.replicas.iter_mut() {
            if matches!(replica.state, State::Ejected { until } if until <= now) {
                (replica.state, replica.slow) = (State::Serving, false);
                self.out -= 1;
                // The interval of its return is no interval of service: the next ejection lasts
                // longer.
                self.compare_at =
                    self.compare_at.max(now.saturating_add(self.configuration.interval));
                report(*position);
            }
        }
    }

    /// Forgets all failures and ejections, and reports the positions of the replicas that were
    /// ejected.
    pub fn forget(&mut self, mut report: impl FnMut(usize)) {
        for (position, replica) in self.replicas.iter_mut() {
            if replica.state != State::Serving {
                *replica = Replica { epoch: replica.epoch.wrapping_add(1), ..Replica::default() };
                report(*position);
            }
            (replica.failures_in_row, replica.ejections, replica.ended) = (0, 0, replica.succeeded);
        }
        self.out = 0;
    }

    /// Forgets the calls to a replica that have ended, but not its ejections.
    pub(crate) fn forget_samples(&mut self, position: usize) {
        if let Some(replica) = self.replicas.get_mut(&position) {
            (replica.failures_in_row, replica.ended, replica.succeeded) = (0, 0, 0);
            replica.latencies = judge::Recent::default();
        }
    }

    /// Whether a replica is neither ejected nor being probed.
    pub(crate) fn serves(&self, position: usize) -> bool {
        self.replicas.get(&position).is_none_or(|replica| replica.state == State::Serving)
    }

    /// Number of replicas that are ejected or being probed.
    pub fn ejected(&self) -> usize {
        self.out
    }

    /// The remaining replicas do not suffice. With `keep_one`, ejected ones are probed within
    /// `wait` for each of their recent ejections.
    #[cold]
    pub(crate) fn probe_all(&mut self, wait: Duration, now: Instant) {
        if !self.configuration.keep_one {
            return;
        }
        for replica in self.replicas.values_mut() {
            if let State::Ejected { until } = &mut replica.state {
                *until = now.saturating_add(wait * u64::from(replica.ejections)).min(*until);
            }
        }
    }

    /// Whether several calls have failed lately at each other replica that gets calls. An
    /// ejection would lengthen their queues, and avoid no failure.
    fn others_fail(&self, position: usize, now: Instant) -> bool {
        let others = self.replicas.iter().filter(|(other, _)| **other != position);
        let mut recent = others
            .map(|(_, replica)| replica.failures)
            .filter(|(_, at)| now.saturating_since(*at) < self.configuration.interval)
            .peekable();
        // With a replica ejected, the failure has to lead to its probe.
        self.configuration.keep_one
            && self.out == 0
            && recent.peek().is_some()
            && recent.all(|(failures, _)| failures.count_ones() >= 2)
    }

    fn may_eject(&self) -> bool {
        let (all, out) = (self.all, self.ejected() + 1);
        (out < all || !self.configuration.keep_one)
            && out as f64 <= self.configuration.ejected_share * all as f64
    }

    #[cold]
    fn eject(&mut self, position: usize, cause: OutlierCause, now: Instant) -> OutlierVerdict {
        let replica = self.replicas.get_or_default(position);
        self.out += usize::from(replica.state == State::Serving);
        replica.ejections += 1;
        replica.slow =
            cause == OutlierCause::Latency || cause == OutlierCause::Probe && replica.slow;
        let lasts = self
            .configuration
            .ejection
            .saturating_mul(u64::from(replica.ejections))
            .min(self.configuration.ejection_max);
        let mut until = now.saturating_add(lasts);
        if self.configuration.probes == 0 {
            // Envoy looks for replicas whose time is over only once in each interval.
            let interval = self.configuration.interval;
            let intervals =
                until.saturating_since(self.since).as_nanos().div_ceil(interval.as_nanos());
            until = self.since.saturating_add(interval.saturating_mul(intervals));
        }
        replica.state = State::Ejected { until };
        replica.epoch = replica.epoch.wrapping_add(1);
        replica.ejected_in = replica.epoch;
        replica.failures_in_row = 0;
        replica.latencies = judge::Recent::default();
        OutlierVerdict::Ejected { replica: position, cause }
    }

    /// Whether the latency of a probe is an outlier by what the peers last had.
    fn is_slow(&self, latency: Duration) -> bool {
        let configuration = &self.configuration;
        configuration.by_latency
            && self.latency.is_some_and(|peers| configuration.too_slow(latency, peers))
    }
}

impl OutlierConfiguration {
    fn too_slow(&self, latency: Duration, peers: Duration) -> bool {
        latency >= self.latency_least && latency > peers.mul_f64(self.latency_factor)
    }
}

#[cfg(test)]
mod tests;
