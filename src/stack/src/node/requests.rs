//! The server's side: admits or refuses the requests to this node's agents.
//!
//! A request is refused if it is quarantined, if the agent's bulkhead is full, or if it would not
//! finish before its deadline. Admitted requests are remembered until they end, so that after a
//! crash of the agent it is known which requests were in progress.

use hms_machine::{
    AgentId, CallOutcome, Component, Context, Directory, Duration, Instant, Reason, Record,
    Request, RequestId,
};

use super::message::StackMessage;
use crate::beliefs::RequestEvidence;
use crate::beliefs::host_load::{HostLoad, LoadMeter};
use crate::collections::{IdMap, VecMap};
use crate::configuration::Configuration;
use crate::health::checks::CheckConfiguration;
use crate::overload::{Admission, Arrival, Bulkhead, Load, Shed, Shedder, Ticket};
use crate::supervisor::quarantine::{self, Quarantine};

/// An agent at which a request has succeeded within this time works.
const RECENT_SUCCESS: Duration = Duration::from_secs(1);

/// An agent with errors gets few requests, so its last success counts for longer.
const OCCASIONAL_SUCCESS: Duration = Duration::from_secs(10);

/// About so many requests make the mean time without a worker.
const RELEASE_MEMORY: u64 = 20;

type Cx<'a> = Context<'a, StackMessage>;

/// The requests at the agents of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Requests {
    servers: VecMap<AgentId, Server>,
    quarantine: Quarantine,
    /// Runnable tasks per core when the latest request arrived.
    cpu_load: f64,
}

/// The requests at one agent.
#[derive(Clone, Debug)]
struct Server {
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
    /// Requests that have ended since the evidence was last read.
    tally: Tally,
    /// When a request last succeeded.
    succeeded_at: Option<Instant>,
    /// Traces that were worked on when the process died, until its end is reported.
    suspects: Vec<u64>,
}

impl Server {
    /// A waiting request with less time left gives way to newer ones.
    fn time_needed(&self) -> Duration {
        self.shedder.least_time_left().saturating_add(self.time_without_worker)
    }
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

impl Requests {
    /// A request has reached a local agent.
    pub(crate) fn arrived(
        &mut self,
        request: Request,
        configuration: &Configuration,
        directory: &Directory,
        cx: &mut Cx<'_>,
    ) {
        cx.charge(Component::Overload);
        if self.quarantine.admit(request.trace, cx.now) == quarantine::Admission::Refuse {
            if let Some(server) = self.servers.get(&request.agent) {
                cx.set_time_needed(server.time_needed());
            }
            cx.because(Reason::Quarantine);
            return cx.shed(request.id);
        }
        let server = self.servers.get_or_insert_with(request.agent, || {
            let service = directory.agents[request.agent.index()].service;
            Server {
                shedder: Shedder::new(configuration.shedding_of(service)),
                bulkhead: Bulkhead::at_agent(&configuration.bulkhead_of(service)),
                workers: directory.services[service.index()].workers,
                admitted: IdMap::default(),
                released: 0,
                time_without_worker: Duration::ZERO,
                arrivals: 0,
                meter: LoadMeter::default(),
                suspects: Vec::new(),
                tally: Tally::default(),
                succeeded_at: None,
            }
        });
        cx.set_time_needed(server.time_needed());
        let inside = request.busy as usize + request.waiting as usize;
        server.released = server.admitted.len().saturating_sub(inside);
        let Some(ticket) = server.bulkhead.acquire() else {
            cx.because(Reason::Bulkhead);
            return cx.shed(request.id);
        };
        let patience =
            request.deadline.saturating_since(cx.now).saturating_sub(server.time_without_worker);
        let arrival = Arrival {
            priority: request.priority.0,
            user: request.trace,
            deadline: Some(cx.now.saturating_add(patience)),
        };
        let load = Load { waiting: request.waiting, workers: server.workers };
        self.cpu_load = cx.cpu_load().unwrap_or(0.0);
        let until = cx.now.saturating_add(configuration.health.heartbeat * 2);
        server.meter.observe(request.busy < server.workers, self.cpu_load, until);
        // An idle agent takes the request in any case: others may have caused the load, and its
        // estimates have to stay fresh.
        let admission = match server.shedder.admit(arrival, load, cx.now) {
            Admission::Admit
                if request.busy > 0
                    && server.shedder.is_crowded_out(patience, load, self.cpu_load, cx.now) =>
            {
                Admission::Shed(Shed::Late)
            }
            admission => admission,
        };
        match admission {
            Admission::Admit => {
                server.arrivals += 1;
                server.admitted.insert(
                    request.id,
                    Admitted {
                        arrival: server.arrivals,
                        trace: request.trace,
                        ticket,
                        deadline: request.deadline,
                        had_worker: request.busy < server.workers,
                        cpu_load: self.cpu_load,
                    },
                );
                if server.shedder.drops_late() {
                    cx.admit_in_time(request.id)
                } else {
                    cx.admit(request.id)
                }
            }
            Admission::Shed(shed) => {
                server.meter.sheds_until = until;
                server.bulkhead.release(ticket);
                cx.because(match shed {
                    Shed::Late => Reason::ShedDeadline,
                    Shed::Delay => Reason::ShedDelay,
                    Shed::Priority => Reason::ShedPriority,
                });
                cx.shed(request.id);
            }
        }
    }

    /// What the latest requests show of the host's load.
    pub(crate) fn host_load(&self, now: Instant) -> HostLoad {
        self.servers
            .iter()
            .map(|(_, server)| server.meter.load(server.shedder.has_slowdown(), now))
            .max()
            .unwrap_or_default()
    }

    /// The agents that have just shed a request.
    pub(crate) fn shedding(&self, now: Instant) -> Vec<AgentId> {
        let servers = self.servers.iter().filter(|(_, server)| now < server.meter.sheds_until);
        servers.map(|(agent, _)| *agent).collect()
    }

    /// Whether some requests to an agent have succeeded lately.
    pub(crate) fn serves_some(&self, agent: AgentId, now: Instant) -> bool {
        let succeeded_at = self.servers.get(&agent).and_then(|server| server.succeeded_at);
        succeeded_at.is_some_and(|at| now.saturating_since(at) < OCCASIONAL_SUCCESS)
    }

    /// Takes another configuration. Admitted requests keep their places.
    pub(crate) fn reconfigure(&mut self, configuration: &Configuration, directory: &Directory) {
        for (agent, server) in self.servers.iter_mut() {
            let service = directory.agents[agent.index()].service;
            server.shedder.reconfigure(configuration.shedding_of(service));
            server.bulkhead.resize(&Bulkhead::at_agent(&configuration.bulkhead_of(service)));
        }
    }

    /// A request that was let in has ended.
    pub(crate) fn ended(
        &mut self,
        id: RequestId,
        agent: AgentId,
        outcome: CallOutcome,
        waited: Duration,
        elapsed: Duration,
        cx: &mut Cx<'_>,
    ) {
        cx.charge(Component::Overload);
        let Some(server) = self.servers.get_mut(&agent) else { return };
        let Some(admitted) = server.admitted.remove(&id) else { return };
        let without_worker = cx.time_without_worker();
        server.released = server.released.saturating_sub(usize::from(!without_worker.is_zero()));
        if outcome == CallOutcome::Reset {
            // Workers take requests in the order of arrival, so only the oldest can have been in
            // progress.
            let before = server.admitted.count(|other| other.arrival < admitted.arrival);
            let had_worker = without_worker.is_zero();
            if had_worker && before + server.suspects.len() < server.workers as usize {
                server.suspects.push(admitted.trace);
            }
        } else {
            self.quarantine.survived(admitted.trace);
        }
        server.bulkhead.release(admitted.ticket);
        // The queue itself is not visible here: when a worker took the request up, and whether its
        // caller had given up by then, is known when it ends.
        let since_taken = elapsed.saturating_sub(waited);
        let deadline = admitted.deadline.saturating_add(since_taken);
        let _ = server.shedder.started(waited, Some(deadline), cx.now);
        let worked = since_taken.saturating_sub(without_worker);
        match outcome {
            CallOutcome::Ok => {
                server.shedder.finished(worked);
                let mean = &mut server.time_without_worker;
                *mean = *mean - *mean / RELEASE_MEMORY + without_worker / RELEASE_MEMORY;
                let cpu_load = admitted.cpu_load.midpoint(self.cpu_load);
                server.shedder.ran_at(cpu_load, worked, cx.now > admitted.deadline);
                server.shedder.ran_after(admitted.had_worker, cpu_load, worked);
                server.tally.succeeded += 1;
                server.tally.elapsed += elapsed;
                server.succeeded_at = Some(cx.now);
            }
            // It was dropped for lack of time, which is no fault of the agent.
            CallOutcome::TimedOut => server.shedder.came_too_late(),
            CallOutcome::Error | CallOutcome::Refused | CallOutcome::Reset => {
                server.tally.failed += 1
            }
        }
    }

    /// Evidence from an agent's requests since the last call of this function.
    pub(crate) fn evidence(
        &mut self,
        agent: AgentId,
        checks: &CheckConfiguration,
        now: Instant,
    ) -> RequestEvidence {
        let Some(server) = self.servers.get_mut(&agent) else { return RequestEvidence::Nothing };
        let works = server.succeeded_at.is_some_and(|at| now.saturating_since(at) < RECENT_SUCCESS);
        let inside = server.admitted.len().saturating_sub(server.released);
        // Its workers may wait for a dependency. If it hangs, its liveness probes fail.
        let is_full = !checks.probe_when_full && inside >= server.workers as usize;
        let Tally { succeeded, failed, elapsed } = std::mem::take(&mut server.tally);
        match (succeeded, failed) {
            (0, 0) if is_full || (works && inside > 0) => RequestEvidence::Busy,
            (0, 0) => RequestEvidence::Nothing,
            (ok, 0) => RequestEvidence::Works { ok, elapsed: elapsed / u64::from(ok) },
            (ok, failed) => {
                let crowded = is_full || (works && inside > server.workers as usize);
                RequestEvidence::Fails { ok, failed, crowded }
            }
        }
    }

    /// The first deadline after an instant among the requests that an agent has.
    pub(crate) fn first_deadline(&self, agent: AgentId, after: Instant) -> Option<Instant> {
        let admitted = &self.servers.get(&agent)?.admitted;
        admitted.earliest(|one| (one.deadline > after).then_some(one.deadline))
    }

    /// The traces on which an agent that has just crashed was working.
    pub(crate) fn suspects(&self, agent: AgentId) -> &[u64] {
        self.servers.get(&agent).map_or(&[], |server| &server.suspects)
    }

    /// The process of an agent has crashed: the requests in progress are suspected. True if that
    /// leads to a quarantine.
    pub(crate) fn died(
        &mut self,
        agent: AgentId,
        configuration: &Configuration,
        cx: &mut Cx<'_>,
    ) -> bool {
        let Some(server) = self.servers.get_mut(&agent) else { return false };
        let suspects = std::mem::take(&mut server.suspects);
        self.quarantine.died(&configuration.quarantine, &suspects, cx.now);
        let now = cx.now;
        let locked_out: Vec<_> =
            suspects.into_iter().filter(|trace| self.quarantine.holds(*trace, now)).collect();
        locked_out.iter().for_each(|trace| cx.record(Record::Quarantined { trace: *trace }));
        !locked_out.is_empty()
    }

    /// The process of an agent was stopped on purpose: no request is suspected.
    pub(crate) fn stopped(&mut self, agent: AgentId) {
        if let Some(server) = self.servers.get_mut(&agent) {
            server.suspects.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::{
        AgentPlace, Bytes, Effect, NodeId, NodePlace, NodeRandom, Priority, Seed, ServiceId,
        ServicePlace, Streams,
    };

    use super::*;

    const AGENT: AgentId = AgentId(0);

    fn at(millis: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(millis)
    }

    /// An agent with two workers and the given numbers of admitted, successful and failed requests,
    /// which last responded at `succeeded_at`.
    fn evidence(
        admitted: u64,
        (ok, failed): (u32, u32),
        succeeded_at: Option<u64>,
    ) -> RequestEvidence {
        let configuration = Configuration::default();
        let mut server = Server {
            shedder: Shedder::new(configuration.shedding),
            bulkhead: Bulkhead::at_agent(&configuration.bulkhead),
            workers: 2,
            admitted: IdMap::default(),
            released: 0,
            time_without_worker: Duration::ZERO,
            arrivals: admitted,
            meter: LoadMeter::default(),
            suspects: Vec::new(),
            tally: Tally {
                succeeded: ok,
                failed,
                elapsed: Duration::from_millis(10) * u64::from(ok),
            },
            succeeded_at: succeeded_at.map(at),
        };
        for arrival in 0..admitted {
            let ticket = server.bulkhead.acquire().unwrap();
            server.admitted.insert(
                RequestId(arrival),
                Admitted {
                    arrival,
                    trace: arrival,
                    ticket,
                    deadline: Instant::MAX,
                    had_worker: true,
                    cpu_load: 0.0,
                },
            );
        }
        let mut requests = Requests::default();
        requests.servers.insert(AGENT, server);
        let checks = CheckConfiguration { probe_when_full: true, ..configuration.checks };
        requests.evidence(AGENT, &checks, at(5_000))
    }

    #[test]
    fn an_agent_at_work_is_excused_from_probes_only_while_it_has_responded_a_moment_ago() {
        assert_eq!(evidence(1, (0, 0), Some(4_500)), RequestEvidence::Busy);
        assert_eq!(evidence(1, (0, 0), Some(4_000)), RequestEvidence::Nothing);
        assert_eq!(evidence(1, (0, 0), None), RequestEvidence::Nothing);
        assert_eq!(evidence(0, (0, 0), Some(4_500)), RequestEvidence::Nothing);
    }

    #[test]
    fn failures_are_for_want_of_room_only_where_more_wait_than_workers_take_and_some_succeed() {
        let crowded = |inside, succeeded_at| {
            evidence(inside, (3, 1), succeeded_at)
                == RequestEvidence::Fails { ok: 3, failed: 1, crowded: true }
        };
        assert!(crowded(3, Some(4_500)));
        assert!(!crowded(2, Some(4_500)) && !crowded(3, Some(4_000)));
        assert_eq!(
            evidence(3, (4, 0), Some(4_500)),
            RequestEvidence::Works { ok: 4, elapsed: Duration::from_millis(10) }
        );
    }

    #[test]
    fn a_standing_queue_is_cut_once_callers_have_given_up_also_without_refusals_by_deadline() {
        let is_cut = |patience: u64| {
            let mut configuration = Configuration::default();
            (configuration.shedding.by_deadline, configuration.shedding.by_priority) =
                (false, false);
            configuration.shedding.burst = 0.0;
            let node = NodePlace { region: 0, zone: 0, edge: false, memory: Bytes(1) };
            let service = ServicePlace { workers: 1, queue: 1_000, ..ServicePlace::default() };
            let agent = AgentPlace { service: ServiceId(0), node: NodeId(0) };
            let directory = Directory::new(vec![node], vec![agent], vec![service]);
            let (mut requests, mut effects) = (Requests::default(), Vec::new());
            let mut random = NodeRandom::new(Streams::new(Seed(1)));
            // Each request waits for two seconds, and is then worked on for ten milliseconds.
            for step in 0..3 {
                let (from, id, priority) = (NodeId(0), RequestId(step), Priority(0));
                let (begin, end) = (at(step * 3_000), at(step * 3_000 + 2_010));
                let deadline = begin + Duration::from_millis(patience);
                let request = Request {
                    id,
                    agent: AGENT,
                    from,
                    trace: step,
                    priority,
                    deadline,
                    waiting: 500,
                    busy: 1,
                };
                let cx = &mut Context::new(begin, begin, from, &mut random, &mut effects);
                requests.arrived(request, &configuration, &directory, cx);
                let (waited, elapsed) =
                    (Duration::from_millis(2_000), Duration::from_millis(2_010));
                let cx = &mut Context::new(end, end, from, &mut random, &mut effects);
                requests.ended(id, AGENT, CallOutcome::Ok, waited, elapsed, cx);
            }
            effects.iter().any(|effect| matches!(effect, Effect::Shed(_)))
        };
        assert!(is_cut(1_000) && !is_cut(5_000));
    }

    #[test]
    fn a_slowdown_is_seen_on_a_real_clock_and_with_a_full_bulkhead() {
        let mut configuration = Configuration::default();
        configuration.bulkhead.agent = 1;
        let node = NodePlace { region: 0, zone: 0, edge: false, memory: Bytes(1) };
        let service = ServicePlace { workers: 1, ..ServicePlace::default() };
        let agent = AgentPlace { service: ServiceId(0), node: NodeId(0) };
        let directory = Directory::new(vec![node], vec![agent], vec![service]);
        let (mut requests, mut effects) = (Requests::default(), Vec::new());
        let mut random = NodeRandom::new(Streams::new(Seed(1)));
        let mut needed = Duration::ZERO;
        for step in 0..322 {
            let (from, id, now) = (NodeId(0), RequestId(step), at(step * 1_000));
            let request = Request {
                id,
                agent: AGENT,
                from,
                trace: step,
                priority: Priority(0),
                deadline: Instant::MAX,
                waiting: 0,
                busy: 0,
            };
            let cx = &mut Context::new(now, now, from, &mut random, &mut effects);
            requests.arrived(request, &configuration, &directory, cx);
            needed = cx.time_needed();
            // The last request but one fills the bulkhead.
            if step < 320 {
                let elapsed = Duration::from_millis(if step < 300 { 10 } else { 100 });
                requests.ended(id, AGENT, CallOutcome::Ok, Duration::from_micros(5), elapsed, cx);
            }
        }
        assert!(effects.iter().any(|effect| matches!(effect, Effect::Shed(_))));
        assert!(needed > Duration::from_millis(50), "{needed}");
    }
}
