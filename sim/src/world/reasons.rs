//! Counts why calls and requests failed, and how the time of each service was spent.
//!
//! Each attempt that fails has a [`Blame`]: the service at which it failed, and the reason. A
//! response hands it on to its caller, so a client's request that fails counts against the service
//! far down the call graph that was to blame, and not against the one that was asked.
//!
//! Contract: only what began after the warm-up counts. Nothing in the world reads these figures,
//! and the trace hash does not contain them.

use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant, Reason, ServiceId, listed};

use super::calls::Ending;

/// Who is to blame for a call that failed, or got only a fallback response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Blame {
    /// The service at which it failed.
    pub service: ServiceId,
    /// Why its last attempt failed, or was not made.
    pub reason: Reason,
    /// What kept the caller from trying again, though it had retries left.
    pub stopped: Option<Reason>,
}

impl Blame {
    /// The blame for an attempt after which nothing kept the caller from trying again.
    pub fn new(service: ServiceId, reason: Reason) -> Self {
        Blame { service, reason, stopped: None }
    }
}

/// Requests of clients that failed for one reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FailedRequests {
    /// Position of the load.
    pub load: usize,
    /// Whether they succeeded all the same, with a fallback response for some service.
    pub degraded: bool,
    /// Why.
    pub blame: Blame,
}

listed! {
    /// What time goes to.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Stage {
        /// At an agent: until a worker takes the request up.
        Queue = "queue",
        /// At an agent: on the processor, or in a process that hangs.
        Work = "work",
        /// At an agent: until the services that it calls have responded.
        Calls = "calls to others",
        /// At an agent: until its journal entry is written.
        Journal = "journal",
        /// At a caller: on the way there and back.
        Network = "network",
        /// At a caller: waiting for responses that never came in time.
        NoResponse = "waiting in vain",
        /// At a caller: backoff before further attempts.
        Backoff = "pauses before retries",
    }
}

/// The counts of one service.
#[derive(Clone, Debug, Default)]
pub struct ServiceTally {
    /// Calls of clients and of other services, however many attempts each took.
    pub calls: u64,
    /// Those of the calls that were asynchronous.
    pub async_calls: u64,
    /// Asynchronous calls that have succeeded without a fallback response.
    pub async_succeeded: u64,
    /// Worker time of requests whose callers had stopped waiting when they ended.
    pub wasted: Duration,
    /// Attempts that succeeded.
    pub succeeded: u64,
    /// Attempts that were not, by the position of their reason in [`Reason::ALL`]; those that were
    /// never sent included.
    pub failed: [u64; Reason::ALL.len()],
    /// Attempts that were sent because an earlier one of the same call had failed.
    pub retries: u64,
    /// Hedged requests.
    pub hedges: u64,
    /// Requests that its agents have let in.
    pub requests: u64,
    /// Time over all of its requests and callers, by the position in [`Stage::ALL`].
    pub time: [Duration; Stage::ALL.len()],
}

/// When a request passed its stages at an agent; `None` for those that it did not reach.
#[derive(Clone, Copy, Debug)]
pub(super) struct Passage {
    pub(super) arrived: Instant,
    pub(super) taken: Option<Instant>,
    pub(super) worked: Option<Instant>,
    pub(super) called: Option<Instant>,
}

/// The counts of a run.
#[derive(Clone, Debug)]
pub struct Reasons {
    warmup: Instant,
    failed: SortedMap<FailedRequests, u64>,
    services: Vec<ServiceTally>,
}

impl Reasons {
    pub(super) fn new(warmup: Instant) -> Self {
        Reasons { warmup, failed: SortedMap::new(), services: Vec::new() }
    }

    /// Requests of clients that failed or got a fallback response, by load and reason.
    pub fn failed_requests(&self) -> impl Iterator<Item = (FailedRequests, u64)> + '_ {
        self.failed.iter().map(|(failed, count)| (*failed, *count))
    }

    /// The counts of a service; `None` if nobody has called it.
    pub fn of(&self, service: ServiceId) -> Option<&ServiceTally> {
        self.services.get(service.index())
    }

    /// The counts to which something that began at `since` is added; `None` during the warm-up.
    #[inline]
    pub fn tally(&mut self, service: ServiceId, since: Instant) -> Option<&mut ServiceTally> {
        if since < self.warmup {
            return None;
        }
        if self.services.len() <= service.index() {
            self.services.resize_with(service.index() + 1, ServiceTally::default);
        }
        self.services.get_mut(service.index())
    }

    /// A client's request has ended.
    #[inline]
    pub fn request_ended(&mut self, load: usize, started: Instant, ending: Ending, blame: Blame) {
        let degraded = match ending {
            Ending::Succeeded => return,
            Ending::Degraded => true,
            Ending::Failed => false,
        };
        if started >= self.warmup {
            *self.failed.entry(FailedRequests { load, degraded, blame }).or_default() += 1;
        }
    }

    /// A request that an agent had let in has ended.
    #[inline]
    pub(super) fn passed(&mut self, service: ServiceId, passage: Passage, now: Instant) {
        let Passage { arrived, taken, worked, called } = passage;
        let Some(tally) = self.tally(service, arrived) else { return };
        let taken = taken.unwrap_or(now);
        let worked = worked.unwrap_or(now);
        let called = called.unwrap_or(now);
        tally.requests += 1;
        tally.spend(Stage::Queue, taken - arrived);
        tally.spend(Stage::Work, worked - taken);
        tally.spend(Stage::Calls, called - worked);
        tally.spend(Stage::Journal, now - called);
    }
}

impl ServiceTally {
    /// Attempts that failed for this reason.
    pub fn failed_by(&self, reason: Reason) -> u64 {
        self.failed[reason.index()]
    }

    /// Time spent in this stage.
    pub fn spent(&self, stage: Stage) -> Duration {
        self.time[stage as usize]
    }

    /// Time for which requests have held workers.
    pub fn worker_time(&self) -> Duration {
        self.spent(Stage::Work) + self.spent(Stage::Calls) + self.spent(Stage::Journal)
    }

    /// Counts an attempt that failed.
    pub fn fail(&mut self, reason: Reason) {
        self.failed[reason.index()] += 1;
    }

    /// Takes back time that was counted in advance.
    #[inline]
    pub fn take_back(&mut self, stage: Stage, time: Duration) {
        self.time[stage as usize] = self.spent(stage).saturating_sub(time);
    }

    /// Adds to the time of a stage.
    #[inline]
    pub fn spend(&mut self, stage: Stage, time: Duration) {
        self.time[stage as usize] += time;
    }
}
