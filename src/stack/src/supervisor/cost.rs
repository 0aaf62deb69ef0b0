//! The cost of a recovery against that of waiting.
//!
//! A recovery costs the start-up time that this node has measured. Nobody knows how long a fault
//! will last, so it is waited out until the wait has lost the share `supervisor.start_patience` of
//! that cost, which bounds the loss from either mistake (the ski-rental rule).
//!
//! A pause during a start counts as start-up time, until a shorter start has been seen.

use hms_machine::{Directory, Duration, Instant, ServiceId};

use super::SupervisorConfiguration;
use crate::tunables::{mins, secs};

/// Within this time after its boot, a node has heard which replicas are ready.
const HEARD_WITHIN: Duration = secs(1);
/// Even a fast start gets this long, since it may wait for its state or for another service.
const START_TIMEOUT_MIN: Duration = mins(1);
/// For a service that was never seen to start: three times a slow start of ten minutes.
const START_TIMEOUT_UNMEASURED: Duration = mins(30);

/// What waiting loses, compared with a replica that is down for a start.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Loss {
    /// As much: the replica hangs, fails its requests, or has lost its host or disk.
    Whole,
    /// A quarter: a start is late, but is likely to end before a new one would.
    LateStart,
    /// A tenth: the replica serves requests that no other could, or a restart has not helped it.
    Slight,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StartTime {
    /// No start was seen from its beginning to its end.
    AtLeast(Duration),
    /// The shortest start that was seen, since faults only make starts longer.
    Measured(Duration),
    /// The deployment states it, because its replicas were running before this node.
    Stated(Duration),
}

/// What a recovery of a replica of one service costs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cost {
    start: StartTime,
    /// The longest start that this node has completed.
    longest: Option<Duration>,
    /// The longest start that this node has given up.
    given_up: Duration,
    /// The work in progress, which a restart loses.
    work: Duration,
}

impl Cost {
    /// The cost for a running replica whose requests take this long.
    pub(crate) fn with_work(self, work: Duration) -> Cost {
        Cost { work, ..self }
    }

    /// The time until a new process is where the old one was.
    pub(crate) fn time(self) -> Duration {
        let (StartTime::AtLeast(start) | StartTime::Measured(start) | StartTime::Stated(start)) =
            self.start;
        start.saturating_add(self.work)
    }

    /// For how long waiting is cheaper than a recovery.
    pub(crate) fn wait(self, loss: Loss, supervisor: &SupervisorConfiguration) -> Duration {
        let factor = match loss {
            Loss::Whole => 1,
            Loss::LateStart => 4,
            Loss::Slight => 10,
        };
        self.time().mul_f64(supervisor.start_patience).saturating_mul(factor)
    }

    /// When a start is given up. Unless the user has stated that, each start gets twice as long as
    /// one that was given up: a wrong measurement must not keep a service down.
    pub(crate) fn start_timeout(self, supervisor: &SupervisorConfiguration) -> Duration {
        let (slow, loss) = match self.longest.filter(|longest| *longest >= self.time()) {
            Some(longest) => {
                (Cost { start: StartTime::Measured(longest), ..self }, Loss::LateStart)
            }
            // The fastest of many replicas says little about the slowest.
            None => (self, Loss::Slight),
        };
        let late = slow.time().saturating_add(slow.wait(loss, supervisor));
        let limit = match self.start {
            StartTime::AtLeast(_) => START_TIMEOUT_UNMEASURED,
            StartTime::Measured(_) | StartTime::Stated(_) => late.max(START_TIMEOUT_MIN),
        };
        supervisor.start_timeout.unwrap_or(limit.max(self.least_start_timeout()))
    }

    /// Twice the longest start that was given up.
    pub(crate) fn least_start_timeout(self) -> Duration {
        self.given_up.saturating_mul(2)
    }

    /// A start is given up after this time.
    pub(crate) fn give_up(&mut self, elapsed: Duration) {
        self.given_up = self.given_up.max(elapsed);
    }

    /// When a start that has taken `elapsed` is looked at next; `None` if it is given up. Another
    /// replica may show before then how long starts take.
    pub(crate) fn start_time_left(
        &mut self,
        elapsed: Duration,
        supervisor: &SupervisorConfiguration,
    ) -> Option<Duration> {
        let left = self.start_timeout(supervisor).saturating_sub(elapsed);
        if left.is_zero() {
            self.give_up(elapsed);
            return None;
        }
        Some(left.min(START_TIMEOUT_MIN))
    }

    /// A start on this node has taken this long.
    pub(crate) fn started(&mut self, time: Duration) {
        self.longest = self.longest.max(Some(time));
        self.measure(time);
    }

    fn measure(&mut self, time: Duration) {
        match &mut self.start {
            StartTime::AtLeast(_) => self.start = StartTime::Measured(time),
            StartTime::Measured(shortest) => *shortest = time.min(*shortest),
            StartTime::Stated(_) => {}
        }
    }
}

/// The costs of all services. A node times its own starts and the start of the cluster, and asks
/// its peers when it boots.
#[derive(Clone, Debug)]
pub(crate) struct Costs {
    services: Vec<Cost>,
    booted: Instant,
    /// After a later boot, the starts of other nodes may be half over.
    is_first_boot: bool,
    /// The services of which no replica may have been ready since the boot.
    starting: Vec<ServiceId>,
}

impl Costs {
    pub(crate) fn new(directory: &Directory, is_first_boot: bool, now: Instant) -> Self {
        let cost = |service: usize| Cost {
            start: match directory.start_times() {
                Some(times) => StartTime::Stated(times[service]),
                None => StartTime::AtLeast(Duration::ZERO),
            },
            longest: None,
            given_up: Duration::ZERO,
            work: Duration::ZERO,
        };
        let all = 0..directory.services.len();
        let starting = all.clone().map(ServiceId::from_index).collect();
        Costs { services: all.map(cost).collect(), booted: now, is_first_boot, starting }
    }

    pub(crate) fn of(&self, service: ServiceId) -> Cost {
        self.services[service.index()]
    }

    pub(crate) fn of_mut(&mut self, service: ServiceId) -> &mut Cost {
        &mut self.services[service.index()]
    }

    /// Times the start of the cluster, until a replica of each service is ready.
    pub(crate) fn observe(&mut self, is_ready: impl Fn(ServiceId) -> bool, now: Instant) {
        let elapsed = now.saturating_since(self.booted);
        self.starting.retain(|service| {
            let cost = &mut self.services[service.index()];
            let StartTime::AtLeast(so_far) = cost.start else { return false };
            if !is_ready(*service) {
                cost.start = StartTime::AtLeast(elapsed);
                return true;
            }
            let is_over = elapsed >= HEARD_WITHIN;
            // Replicas on hosts that this one does not monitor seem ready from the beginning.
            if is_over && self.is_first_boot && !so_far.is_zero() {
                cost.measure(so_far);
            }
            !is_over
        });
    }

    /// The measured start-up times, for a node that boots.
    pub(crate) fn measured(&self) -> Vec<(ServiceId, Duration)> {
        let measured = |(index, cost): (usize, &Cost)| match cost.start {
            StartTime::Measured(time) => Some((ServiceId::from_index(index), time)),
            StartTime::AtLeast(_) | StartTime::Stated(_) => None,
        };
        self.services.iter().enumerate().filter_map(measured).collect()
    }

    /// Takes the times that another node has measured.
    pub(crate) fn adopt(&mut self, measured: &[(ServiceId, Duration)]) {
        measured.iter().for_each(|(service, time)| self.of_mut(*service).measure(*time));
    }
}

#[cfg(test)]
pub(super) mod tests {
    use hms_machine::ServicePlace;

    use super::*;

    pub(crate) fn cost(seconds: u64) -> Cost {
        let start = StartTime::Measured(secs(seconds));
        Cost { start, longest: Some(secs(seconds)), given_up: Duration::ZERO, work: Duration::ZERO }
    }

    /// What a node knows that sees the first replica ready after so many seconds.
    fn observed(ready_after: u64, is_first_boot: bool) -> Costs {
        let directory = Directory::new(Vec::new(), Vec::new(), vec![ServicePlace::default()]);
        let mut costs = Costs::new(&directory, is_first_boot, Instant::ZERO);
        for second in 1..1000 {
            costs.observe(|_| second > ready_after, Instant::ZERO + secs(second));
        }
        costs
    }

    #[test]
    fn the_wait_grows_with_the_start_and_the_work_in_progress_and_where_it_loses_less() {
        let supervisor = SupervisorConfiguration::default();
        assert_eq!(cost(20).wait(Loss::Whole, &supervisor), secs(10));
        assert_eq!(cost(20).with_work(secs(60)).wait(Loss::Whole, &supervisor), secs(40));
        assert_eq!(cost(20).wait(Loss::Slight, &supervisor), secs(100));
    }

    #[test]
    fn a_stated_timeout_wins_and_an_unset_one_doubles_when_it_was_too_short() {
        let unset = SupervisorConfiguration::default();
        let stated = SupervisorConfiguration { start_timeout: Some(secs(30)), ..unset };
        let mut cost = cost(200);
        assert_eq!(cost.start_time_left(secs(590), &unset), Some(secs(10)));
        assert_eq!(cost.start_time_left(secs(600), &unset), None);
        assert_eq!(cost.start_timeout(&unset), secs(1200));
        assert_eq!(cost.start_timeout(&stated), secs(30));
    }

    #[test]
    fn only_a_start_that_was_seen_whole_shortens_the_timeout() {
        let timeout = |costs: &Costs| costs.of(ServiceId(0)).start_timeout(&Default::default());
        assert_eq!(timeout(&observed(2, true)), START_TIMEOUT_MIN);
        assert_eq!(timeout(&observed(0, true)), START_TIMEOUT_UNMEASURED);
        assert_eq!(timeout(&observed(u64::MAX, true)), START_TIMEOUT_UNMEASURED);
        let mut rebooted = observed(2, false);
        assert_eq!(timeout(&rebooted), START_TIMEOUT_UNMEASURED);
        rebooted.adopt(&observed(200, true).measured());
        assert_eq!(timeout(&rebooted), secs(1200));
    }

    #[test]
    fn a_start_that_a_fault_has_delayed_does_not_raise_the_cost() {
        let mut cost = cost(300);
        cost.measure(secs(5));
        cost.measure(secs(90));
        assert_eq!(cost.time(), secs(5));
    }
}
