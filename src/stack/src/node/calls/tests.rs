//! Whatever happens to calls: what they hold is given back, nothing is kept of them, and half-open
//! breakers let out no more than their permits.

use std::sync::Arc;

use hms_machine::sorted::SortedMap;
use hms_machine::{
    AgentPlace, Bytes, Context, Effect, NodePlace, NodeRandom, Origin, Priority, Seed,
    ServicePlace, Streams,
};
use proptest::prelude::*;

use super::*;
use crate::beliefs::assignments::Assignments;
use crate::beliefs::peers::Peers;
use crate::breaker::Fallback;
use crate::configuration::Configuration;

const ME: NodeId = NodeId(3);

struct Desk {
    calls: Calls,
    configuration: Configuration,
    directory: Arc<Directory>,
    peers: Peers,
    assignments: Assignments,
    random: NodeRandom,
    now: Instant,
    /// Attempts under way and the attempt that each belongs to.
    out: Vec<(CallId, AgentId, u32)>,
    /// When each attempt went out last.
    sent: SortedMap<(CallId, AgentId), Instant>,
    /// Calls that wait for their next attempt.
    again: Vec<(CallId, u32)>,
    deadline: SortedMap<CallId, Instant>,
}

impl Desk {
    fn new(configuration: Configuration) -> Self {
        let place = |zone, edge| NodePlace { region: 0, zone, edge, memory: Bytes(1) };
        let nodes = vec![place(0, false), place(1, false), place(2, false), place(0, true)];
        let agents =
            (0..3).map(|node| AgentPlace { service: ServiceId(0), node: NodeId(node) }).collect();
        let service =
            ServicePlace { workers: 1, queue: 10, cached: true, ..ServicePlace::default() };
        let directory = Arc::new(Directory::new(nodes, agents, vec![service]));
        Desk {
            calls: Calls::new(&directory, ME, Instant::ZERO),
            configuration,
            peers: Peers::new(&directory),
            assignments: Assignments::new(Arc::clone(&directory)),
            directory,
            random: NodeRandom::new(Streams::new(Seed(3))),
            now: Instant::ZERO,
            out: Vec::new(),
            sent: SortedMap::new(),
            again: Vec::new(),
            deadline: SortedMap::new(),
        }
    }

    fn turn(&mut self, act: impl FnOnce(&mut Calls, ClusterView<'_>, &mut Cx<'_>)) {
        let mut effects = Vec::new();
        let Desk { calls, configuration, directory, peers, assignments, random, now, .. } = self;
        act(
            calls,
            ClusterView { configuration, directory, peers, assignments },
            &mut Context::new(*now, *now, ME, random, &mut effects),
        );
        for effect in effects {
            match effect {
                Effect::Route { call, agent, .. } | Effect::Hedge { call, agent, .. } => {
                    self.out.push((call, agent, 0));
                    self.sent.insert((call, agent), self.now);
                }
                Effect::Retry { call, .. } => self.again.push((call, 1)),
                Effect::GiveUp(call) | Effect::Refuse(call) | Effect::FallBack { call, .. } => {
                    self.over(call)
                }
                _ => {}
            }
        }
    }

    /// Attempts that the pool, the bulkhead, the concurrency limit and the budget count.
    fn held(&mut self) -> [u32; 4] {
        self.calls.callees.get_mut(ServiceId(0)).map_or(
            [0; 4],
            |Callee { pool, limits, budget, .. }| {
                let sent = (0..3).map(|replica| pool.in_progress(AgentId(replica))).sum();
                [
                    sent,
                    limits.bulkhead.in_progress(),
                    limits.limiter.in_progress(),
                    budget.in_flight(),
                ]
            },
        )
    }

    fn over(&mut self, call: CallId) {
        self.out.retain(|(other, _, _)| *other != call);
        self.again.retain(|(other, _)| *other != call);
        self.deadline.remove(&call);
    }

    fn begin(&mut self, id: CallId, attempt: u32) {
        let deadline = *self.deadline.entry(id).or_insert(self.now + Duration::from_secs(2));
        let (service, priority) = (ServiceId(0), Priority(0));
        let call = Call { id, service, trace: id.0, attempt, previous: None, priority, deadline };
        self.turn(|calls, view, cx| calls.begin(call, view, cx));
    }

    fn end(&mut self, which: usize, outcome: CallOutcome) {
        if self.out.is_empty() {
            return;
        }
        let (call, agent, attempt) = self.out.swap_remove(which % self.out.len());
        let last =
            outcome == CallOutcome::Ok || !self.out.iter().any(|(other, _, _)| *other == call);
        let deadline = self.deadline[&call];
        let (service, trace, elapsed) = (ServiceId(0), call.0, Duration::from_millis(20));
        let origin = Origin::default();
        let end = CallEnd {
            call,
            service,
            trace,
            attempt,
            agent,
            outcome,
            origin,
            elapsed,
            last,
            retries: true,
            deadline,
        };
        if outcome == CallOutcome::Ok {
            self.over(call);
        }
        self.turn(|calls, view, cx| calls.ended(end, &mut CallSamples::default(), view, cx));
    }

    fn pass(&mut self, millis: u64) {
        let until = self.now + Duration::from_millis(millis);
        loop {
            // The caller waits for no call beyond its deadline.
            let expiries = self
                .out
                .iter()
                .enumerate()
                .map(|(which, (call, _, _))| (self.deadline[call], which));
            let expiry = expiries.min().filter(|(due, _)| *due <= until);
            match (self.calls.deadline().filter(|due| *due <= until), expiry) {
                (on_timeout, Some((due, which)))
                    if on_timeout.is_none_or(|on_timeout| due <= on_timeout) =>
                {
                    self.now = self.now.max(due);
                    self.end(which, CallOutcome::TimedOut);
                }
                (Some(due), _) => {
                    self.now = self.now.max(due);
                    self.turn(Calls::on_timeout);
                    assert!(
                        self.calls.deadline().is_none_or(|next| next > self.now),
                        "woken in vain"
                    );
                }
                (None, _) => break,
            }
        }
        self.now = until;
    }

    /// Probes of the present trial that have not been given up. A probe of an earlier trial decides
    /// nothing, and one that gets no response frees its permit.
    fn probes(&self, agent: AgentId) -> usize {
        let (key, breaker) =
            (BreakerKey { service: ServiceId(0), agent: Some(agent) }, &self.configuration.breaker);
        let mut reports =
            self.calls.breakers.reports(breaker, self.now).filter(|(other, _)| *other == key);
        let Some((_, report)) =
            reports.next().filter(|(_, report)| report.phase == BreakerPhase::HalfOpen)
        else {
            return 0;
        };
        let open = &self.calls.open;
        let in_flight = open
            .keys_where(|_| true)
            .into_iter()
            .flat_map(|call| open[&call].in_flight.iter().map(move |attempt| (call, *attempt)));
        let probes = in_flight
            .filter(|(_, dispatched)| dispatched.to.replica == agent && is_probe(dispatched));
        let sent = probes.map(|(call, _)| self.sent[&(call, agent)]);
        sent.filter(|sent| *sent >= report.since && *sent + breaker.probe_timeout > self.now)
            .count()
    }
}

fn is_probe(dispatched: &Dispatched) -> bool {
    dispatched.gate.is_some_and(|(_, ticket)| ticket.is_probe())
}

#[derive(Clone, Debug)]
enum Step {
    Begin,
    Again(usize),
    End(usize, usize),
    Pass(u64),
    /// The caller of the waiting calls has crashed.
    Forget(usize),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        4 => Just(Step::Begin),
        3 => (0usize..64).prop_map(Step::Again),
        6 => (0usize..64, 0usize..CallOutcome::ALL.len()).prop_map(|(which, outcome)| Step::End(which, outcome)),
        3 => (1u64..400).prop_map(Step::Pass),
        1 => (0usize..64).prop_map(Step::Forget),
    ];
    prop::collection::vec(step, 1..200)
}

proptest! {
    #[test]
    fn all_that_a_call_holds_is_given_back_when_it_is_over(steps in steps(), flags in any::<[bool; 4]>(), chain in 0usize..3) {
        let mut configuration = Configuration::default();
        [configuration.hedge.enabled, configuration.retry.enabled, configuration.fallback.enabled, configuration.breaker.enabled] = flags;
        configuration.hedge.delay = crate::overload::HedgeDelay::Fixed;
        configuration.hedge.share = 1.0;
        configuration.fallback.third = [Fallback::None, Fallback::Queue, Fallback::Cache][chain];
        configuration.breaker.consecutive = 5;
        let permits = configuration.breaker.permits as usize;
        let mut desk = Desk::new(configuration);
        let mut next = 0;
        for step in steps {
            match step {
                Step::Begin => {
                    next += 1;
                    desk.begin(CallId(next), 0);
                }
                Step::Again(which) if !desk.again.is_empty() => {
                    let (call, attempt) = desk.again.swap_remove(which % desk.again.len());
                    desk.begin(call, attempt);
                }
                Step::End(which, outcome) => desk.end(which, CallOutcome::ALL[outcome]),
                Step::Pass(millis) => desk.pass(millis),
                Step::Forget(which) if !desk.again.is_empty() => {
                    desk.again.swap_remove(which % desk.again.len());
                }
                Step::Again(_) | Step::Forget(_) => {}
            }
            for agent in 0..3 {
                prop_assert!(desk.probes(AgentId(agent)) <= permits);
            }
            let [sent, in_bulkhead, ..] = desk.held();
            prop_assert_eq!([sent, in_bulkhead], [desk.out.len() as u32; 2]);
        }
        while !desk.out.is_empty() {
            desk.end(0, CallOutcome::TimedOut);
        }
        // Calls that wait for a further attempt are never heard of again; the next call finds them.
        desk.pass(20_000);
        desk.begin(CallId(u64::MAX), 0);
        while !desk.out.is_empty() {
            desk.end(0, CallOutcome::Ok);
        }
        desk.pass(20_000);
        desk.calls.remove_abandoned(desk.now);
        prop_assert_eq!(desk.held(), [0; 4]);
        prop_assert!(desk.calls.open.is_empty() && desk.calls.hedges.is_empty());
    }
}

#[test]
fn callers_learn_that_a_push_has_switched_shedding_off() {
    let mut shedding = Configuration::default();
    shedding.shedding.enabled = true;
    shedding.shedding.by_deadline = true;
    let mut pushed = shedding.clone();
    pushed.shedding.enabled = false;

    let mut desk = Desk::new(shedding.clone());
    desk.begin(CallId(1), 0);
    let callee = &mut desk.calls.callees[ServiceId(0)];
    assert!(callee.sheds);
    callee.reconfigure(&shedding, &pushed);
    assert!(!callee.sheds);
}
