//! The requests at one replica: which are admitted, and what they show of its health.
//!
//! A request is refused if the bulkhead is full or [shedding](super::shedding) says so. Admitted
//! requests are remembered until they end, so that a crash can be blamed on those in progress.

use hms_machine::{CallOutcome, Duration, Instant, Reason, Request, RequestId};

use super::{
    Admission, Arrival, Bulkhead, BulkheadConfiguration, Load, Shed, Shedder,
    SheddingConfiguration, Ticket,
};
use crate::beliefs::RequestEvidence;
use crate::beliefs::host_load::{HostLoad, LoadMeter};
use crate::collections::IdMap;

/// A success shows for one service time that the replica works, and at least for this long.
const SUCCESS_HOLDS_MIN: Duration = Duration::from_secs(1);
/// A replica with errors gets few requests, so its last success counts so many times longer.
const OCCASIONAL_FACTOR: u64 = 10;
/// About so many requests make the mean time without a worker.
const RELEASE_MEMORY: u64 = 20;

/// The requests at one replica.
#[derive(Clone, Debug)]
pub(crate) struct Server {
    shedder: Shedder,
    bulkhead: Bulkhead,
    workers: u32,
    meter: LoadMeter,
    admitted: IdMap<RequestId, Admitted>,
    /// How many of them are known to have released their workers.
    released: usize,
    /// Mean time for which successful requests went without a worker. It adds to the time that a
    /// request needs, but not to the wait of those behind it.
    time_without_worker: Duration,
    arrivals: u64,
    /// The requests up to this arrival have met a stall, so their times are not those of work.
    stalled_arrivals: u64,
    pub(crate) latest_deadline: Instant,
    /// Requests that have ended since the evidence was last read.
    tally: Tally,
    /// When a request last succeeded.
    succeeded_at: Option<Instant>,
    /// Traces that were worked on when the process died, until its end is reported.
    pub(crate) suspects: Vec<u64>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Tally {
    succeeded: u32,
    failed: u32,
    /// Total time of those that succeeded.
    elapsed: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Admitted {
    arrival: u64,
    trace: u64,
    ticket: Ticket,
    /// When its caller gives up.
    deadline: Instant,
    /// Whether a worker was free when it arrived. On a real clock, its wait is not zero even then.
    had_worker: bool,
    /// Runnable tasks per core when it arrived.
    cpu_load: f64,
}

/// How an admitted request has ended.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestEnd {
    pub(crate) outcome: CallOutcome,
    /// From arrival to end.
    pub(crate) elapsed: Duration,
    /// The part of that in the queue.
    pub(crate) waited: Duration,
    /// The part after it released its worker.
    pub(crate) without_worker: Duration,
}

impl Server {
    pub(crate) fn new(
        shedding: SheddingConfiguration,
        bulkhead: &BulkheadConfiguration,
        workers: u32,
    ) -> Self {
        Server {
            shedder: Shedder::new(shedding),
            bulkhead: Bulkhead::at_agent(bulkhead),
            workers,
            admitted: IdMap::default(),
            released: 0,
            time_without_worker: Duration::ZERO,
            arrivals: 0,
            stalled_arrivals: 0,
            latest_deadline: Instant::ZERO,
            meter: LoadMeter::default(),
            suspects: Vec::new(),
            tally: Tally::default(),
            succeeded_at: None,
        }
    }

    /// Takes other parameters. Admitted requests keep their places.
    pub(crate) fn reconfigure(
        &mut self,
        shedding: SheddingConfiguration,
        bulkhead: &BulkheadConfiguration,
    ) {
        self.shedder.reconfigure(shedding);
        self.bulkhead.resize(&Bulkhead::at_agent(bulkhead));
    }

    /// A waiting request with less time left gives way to newer ones.
    pub(crate) fn time_needed(&self) -> Duration {
        self.shedder.least_time_left().saturating_add(self.time_without_worker)
    }

    /// See [`Shedder::drops_late`].
    pub(crate) fn drops_late(&self) -> bool {
        self.shedder.drops_late()
    }

    /// Admits a request or says why not. `cpu_load` is in runnable tasks per core. What the request
    /// shows of the load is reported for the time `report_for`.
    #[inline]
    pub(crate) fn admit(
        &mut self,
        request: &Request,
        cpu_load: f64,
        report_for: Duration,
        now: Instant,
    ) -> Result<(), Reason> {
        let Request { trace, deadline, busy, waiting, .. } = *request;
        self.released = self.admitted.len().saturating_sub(busy as usize + waiting as usize);
        let ticket = self.bulkhead.acquire().ok_or(Reason::Bulkhead)?;
        let patience = deadline.saturating_since(now).saturating_sub(self.time_without_worker);
        let arrival = Arrival {
            priority: request.priority.0,
            user: trace,
            deadline: Some(now.saturating_add(patience)),
        };
        let load = Load { waiting, workers: self.workers };
        let had_worker = busy < self.workers;
        let until = now.saturating_add(report_for);
        self.meter.observe(had_worker, cpu_load, until);
        let reason = match self.shedder.admit(arrival, load, now) {
            // An idle replica takes the request in any case: others may have caused the load, and
            // its estimates have to stay fresh.
            Admission::Admit
                if busy == 0 || !self.shedder.is_crowded_out(patience, load, cpu_load, now) =>
            {
                self.arrivals += 1;
                self.latest_deadline = deadline;
                let arrival = self.arrivals;
                let admitted = Admitted { arrival, trace, ticket, deadline, had_worker, cpu_load };
                self.admitted.insert(request.id, admitted);
                return Ok(());
            }
            Admission::Admit | Admission::Shed(Shed::Late) => Reason::ShedDeadline,
            Admission::Shed(Shed::Delay) => Reason::ShedDelay,
            Admission::Shed(Shed::Priority) => Reason::ShedPriority,
        };
        self.meter.sheds_until = until;
        self.bulkhead.release(ticket);
        Err(reason)
    }

    /// A request has ended. Returns its trace if it was admitted and the process has survived it.
    #[inline]
    pub(crate) fn ended(
        &mut self,
        id: RequestId,
        end: RequestEnd,
        cpu_load: f64,
        now: Instant,
    ) -> Option<u64> {
        let RequestEnd { outcome, elapsed, waited, without_worker } = end;
        let admitted = self.admitted.remove(&id)?;
        self.released = self.released.saturating_sub(usize::from(!without_worker.is_zero()));
        if outcome == CallOutcome::Reset {
            // Workers take requests in the order of arrival, so only the oldest can have been in
            // progress.
            let before = self.admitted.count(|other| other.arrival < admitted.arrival);
            let had_worker = without_worker.is_zero();
            if had_worker && before + self.suspects.len() < self.workers as usize {
                self.suspects.push(admitted.trace);
            }
        }
        self.bulkhead.release(admitted.ticket);
        // The queue itself is not visible here: when a worker took the request up, and whether its
        // caller had given up by then, is known when it ends.
        let since_taken = elapsed.saturating_sub(waited);
        let deadline = admitted.deadline.saturating_add(since_taken);
        let _ = self.shedder.started(waited, Some(deadline), now);
        let worked = since_taken.saturating_sub(without_worker);
        match outcome {
            CallOutcome::Ok if admitted.arrival <= self.stalled_arrivals => {
                self.succeeded_at = Some(now)
            }
            CallOutcome::Ok => {
                self.shedder.finished(worked);
                let mean = &mut self.time_without_worker;
                *mean = *mean - *mean / RELEASE_MEMORY + without_worker / RELEASE_MEMORY;
                let cpu_load = admitted.cpu_load.midpoint(cpu_load);
                self.shedder.ran_at(cpu_load, worked, admitted.had_worker, now > admitted.deadline);
                self.tally.succeeded += 1;
                self.tally.elapsed += elapsed;
                self.succeeded_at = Some(now);
            }
            // It was dropped for lack of time, which is no fault of the replica.
            CallOutcome::TimedOut => self.shedder.came_too_late(),
            CallOutcome::Error | CallOutcome::Refused | CallOutcome::Reset => {
                self.tally.failed += 1
            }
        }

        (outcome != CallOutcome::Reset).then_some(admitted.trace)
    }

    /// What the latest requests show of the host's load.
    pub(crate) fn load(&self, now: Instant) -> HostLoad {
        self.meter.load(self.shedder.has_slowdown(), now)
    }

    /// The process stalls. Its queue is then no sign of overload, for which callers would hold back
    /// the very retries that outlast the stall. The shedder still counts the waits in that queue,
    /// since new requests have to wait behind it.
    pub(crate) fn note_stall(&mut self) {
        self.stalled_arrivals = self.arrivals;
        self.meter.sheds_until = Instant::ZERO;
    }

    /// Whether it has just shed a request.
    pub(crate) fn sheds(&self, now: Instant) -> bool {
        now < self.meter.sheds_until
    }

    /// Whether some requests have succeeded lately.
    pub(crate) fn serves_some(&self, now: Instant) -> bool {
        self.has_succeeded_within(OCCASIONAL_FACTOR, now)
    }

    fn has_succeeded_within(&self, service_times: u64, now: Instant) -> bool {
        let holds =
            self.shedder.service_time().max(SUCCESS_HOLDS_MIN).saturating_mul(service_times);
        self.succeeded_at.is_some_and(|at| now.saturating_since(at) < holds)
    }

    /// The first deadline after an instant among the admitted requests.
    pub(crate) fn first_deadline(&self, after: Instant) -> Option<Instant> {
        self.admitted.earliest(|one| (one.deadline > after).then_some(one.deadline))
    }

    /// Evidence from the requests since the last call of this function.
    pub(crate) fn evidence(&mut self, probe_when_full: bool, now: Instant) -> RequestEvidence {
        let works = self.has_succeeded_within(1, now);
        let inside = self.admitted.len().saturating_sub(self.released);
        // Its workers may wait for a dependency. If it hangs, its liveness probes fail.
        let is_full = !probe_when_full && inside >= self.workers as usize;
        let Tally { succeeded, failed, elapsed } = std::mem::take(&mut self.tally);
        match (succeeded, failed) {
            (0, 0) if is_full || (works && inside > 0) => RequestEvidence::Busy,
            (0, 0) => RequestEvidence::Nothing,
            (ok, 0) => RequestEvidence::Works { ok, elapsed: elapsed / u64::from(ok) },
            (ok, failed) => {
                let crowded = is_full || (works && inside > self.workers as usize);
                RequestEvidence::Fails { ok, failed, crowded }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::{AgentId, NodeId, Priority};

    use super::*;
    use crate::tunables::{ms, secs};

    fn at(millis: u64) -> Instant {
        Instant::ZERO + ms(millis)
    }

    fn request(id: u64) -> Request {
        Request {
            id: RequestId(id),
            agent: AgentId(0),
            from: NodeId(0),
            trace: id,
            priority: Priority(0),
            deadline: Instant::MAX,
            waiting: 0,
            busy: 0,
        }
    }

    fn success(waited: Duration, worked: Duration) -> RequestEnd {
        RequestEnd {
            outcome: CallOutcome::Ok,
            elapsed: waited + worked,
            waited,
            without_worker: Duration::ZERO,
        }
    }

    /// Two workers with so many requests `inside`, after one success at time zero.
    fn after_success(worked: Duration, inside: u32) -> Server {
        let mut server =
            Server::new(SheddingConfiguration::default(), &BulkheadConfiguration::default(), 2);
        for busy in 0..=inside {
            let request = Request { busy, ..request(busy.into()) };
            assert_eq!(server.admit(&request, 0.0, secs(1), at(0)), Ok(()));
        }
        server.ended(RequestId(0), success(ms(0), worked), 0.0, at(0));
        assert_eq!(server.evidence(true, at(0)), RequestEvidence::Works { ok: 1, elapsed: worked });
        server
    }

    #[test]
    fn a_replica_at_work_is_excused_from_probes_for_a_service_time_after_a_success() {
        assert_eq!(after_success(ms(10), 1).evidence(true, at(500)), RequestEvidence::Busy);
        assert_eq!(after_success(ms(10), 0).evidence(true, at(500)), RequestEvidence::Nothing);
        assert_eq!(after_success(ms(10), 1).evidence(true, at(1_000)), RequestEvidence::Nothing);
        assert_eq!(after_success(secs(30), 1).evidence(true, at(20_000)), RequestEvidence::Busy);
    }

    #[test]
    fn failures_are_for_want_of_room_only_where_more_wait_than_workers_take_and_some_succeed() {
        let is_crowded = |inside: u32, now| {
            let mut server = after_success(ms(10), inside + 1);
            let error = RequestEnd { outcome: CallOutcome::Error, ..success(ms(0), ms(1)) };
            server.ended(RequestId(1), error, 0.0, now);
            server.evidence(true, now) == RequestEvidence::Fails { ok: 0, failed: 1, crowded: true }
        };
        assert!(is_crowded(3, at(500)));
        assert!(!is_crowded(2, at(500)) && !is_crowded(3, at(1_000)));
    }

    #[test]
    fn a_standing_queue_is_cut_once_callers_have_given_up_also_without_refusals_by_deadline() {
        let is_cut = |patience| {
            let shedding =
                SheddingConfiguration { by_deadline: false, burst: 0.0, ..Default::default() };
            let mut server = Server::new(shedding, &BulkheadConfiguration::default(), 1);
            (0..3).any(|id| {
                let now = at(id * 3_000);
                let request =
                    Request { deadline: now + patience, waiting: 500, busy: 1, ..request(id) };
                let admission = server.admit(&request, 0.0, secs(1), now);
                server.ended(request.id, success(secs(2), ms(10)), 0.0, now + ms(2_010));
                admission == Err(Reason::ShedDelay)
            })
        };
        assert!(is_cut(secs(1)) && !is_cut(secs(5)));
    }

    #[test]
    fn a_slowdown_is_seen_on_a_real_clock_where_no_wait_is_zero() {
        let mut server = after_success(ms(10), 0);
        for id in 1..320 {
            assert_eq!(server.admit(&request(id), 0.0, secs(1), at(id * 1_000)), Ok(()));
            let end = success(Duration::from_micros(5), ms(if id < 300 { 10 } else { 100 }));
            server.ended(RequestId(id), end, 0.0, at(id * 1_000));
        }
        assert!(server.time_needed() > ms(50), "{}", server.time_needed());
    }
}
