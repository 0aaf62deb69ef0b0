//! What a node has seen lately, for the planner's twin.
//!
//! A host knows the stalls and crashes of its processes, and its own pauses. It forgets them when it
//! crashes, so lost hosts are noted by the ingress nodes, which also count what clients lose.
//!
//! Times come from inputs and effects alone. So they hardly depend on the thresholds that are to be
//! tuned.

use std::collections::VecDeque;

use hms_machine::change::Losses;
use hms_machine::planning::{Evidence, Sighting, Trouble};
use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;
use hms_machine::{
    AgentEvent, AgentId, CallOutcome, Directory, Duration, Effect, Exit, Input, Instant, NodeId,
    Probe, Record, ServiceId,
};

use crate::tunables::{ms, secs};

/// The faults that a node remembers.
const FAULTS: usize = 48;
/// The seconds of traffic that an ingress node remembers.
const SECONDS: usize = 1800;
/// The starts that a node remembers.
const STARTS: usize = 8;
/// The requests that a node remembers of each process.
const REQUESTS: usize = 31;
/// A shorter silence is no fault, but a busy machine.
const SILENCE_MIN: Duration = ms(300);
/// A host that this node rarely hears from was suspected at most this long after it fell silent.
const DETECTION_MAX: Duration = secs(5);
/// In a node's first seconds, hosts are silent and starts are unusual because the cluster is set up.
const BOOTING: Duration = secs(2);

/// A fault by the node's own clock.
#[derive(Clone, Copy, Debug)]
struct Entry {
    trouble: Trouble,
    began: Instant,
    length: Duration,
    is_censored: bool,
}

/// A local process that is ready.
#[derive(Clone, Debug)]
struct Process {
    /// When it last showed that it runs.
    heard: Instant,
    /// When the first liveness probe since then was sent.
    probed: Option<Instant>,
    /// For how long its latest requests had a worker.
    work: VecDeque<Duration>,
}

impl Process {
    /// Since when it has not responded: halfway from its last response to the probe that it missed.
    fn silent_since(&self, now: Instant) -> Option<Instant> {
        let probed = self.probed.filter(|at| now.saturating_since(*at) >= SILENCE_MIN)?;
        Some(self.heard + probed.saturating_since(self.heard) / 2)
    }
}

/// The diary of one node.
#[derive(Clone, Debug)]
pub(crate) struct Diary {
    node: NodeId,
    booted: Instant,
    last_input: Instant,
    entries: VecDeque<Entry>,
    starting: SortedMap<AgentId, Instant>,
    processes: SortedMap<AgentId, Process>,
    start_times: VecDeque<(ServiceId, Duration)>,

    /// When each node was last heard. Only an ingress node keeps this, and what follows.
    heard: Vec<Instant>,
    /// The hosts that are suspected: since when they are silent, and their incarnation until then.
    silent: SortedMap<NodeId, (Instant, u64)>,
    traffic: VecDeque<Losses>,
    /// When the last second of `traffic` began.
    second_began: Instant,
}

impl Diary {
    pub(crate) fn new(node: NodeId, directory: &Directory, now: Instant) -> Self {
        let watched = if directory.nodes[node.index()].edge { directory.hosts() } else { 0 };
        Diary {
            node,
            booted: now,
            last_input: now,
            entries: VecDeque::new(),
            starting: SortedMap::new(),
            processes: SortedMap::new(),
            start_times: VecDeque::new(),
            heard: vec![now; watched],
            silent: SortedMap::new(),
            traffic: VecDeque::from([Losses::default()]),
            second_began: now,
        }
    }

    fn is_ingress(&self) -> bool {
        !self.heard.is_empty()
    }

    /// Notes an input, before it is handled. The node was `due` to be woken then.
    pub(crate) fn input<M>(
        &mut self,
        input: &Input<M>,
        due: Option<Instant>,
        directory: &Directory,
        now: Instant,
    ) {
        // A deadline in the past means "at once".
        let due = due.map_or(now, |due| due.max(self.last_input));
        if now.saturating_since(due) >= SILENCE_MIN && !self.is_ingress() {
            self.note_pause(due, now);
        }
        self.last_input = now;

        match *input {
            Input::Message { from, .. } => {
                self.heard.get_mut(from.index()).into_iter().for_each(|heard| *heard = now)
            }
            Input::RequestEnded { agent, outcome: CallOutcome::Ok, waited, elapsed, .. } => {
                self.note_response(agent, directory, now);
                if let Some(process) = self.processes.get_mut(&agent) {
                    push_bounded(&mut process.work, elapsed.saturating_sub(waited), REQUESTS);
                }
            }
            Input::Agent { agent, event } => self.note_event(agent, event, directory, now),
            _ => {}
        }
    }

    /// The host has stood still, so its processes have missed no probe.
    fn note_pause(&mut self, began: Instant, now: Instant) {
        self.add(Trouble::HostPause(self.node), began, now, false);
        for process in self.processes.values_mut() {
            (process.heard, process.probed) = (now, None);
        }
    }

    fn note_event(
        &mut self,
        agent: AgentId,
        event: AgentEvent,
        directory: &Directory,
        now: Instant,
    ) {
        match event {
            AgentEvent::Ready => {
                if let Some(began) = self.starting.remove(&agent) {
                    let service = directory.agents[agent.index()].service;
                    push_bounded(&mut self.start_times, (service, now - began), STARTS);
                }
                let process = Process { heard: now, probed: None, work: VecDeque::new() };
                self.processes.insert(agent, process);
            }
            AgentEvent::Exited(exit) => {
                self.starting.remove(&agent);
                self.end_process(agent, directory, now);
                if exit != Exit::Stopped {
                    let (service, replica) = replica_of(agent, directory);
                    self.add(Trouble::ProcessCrash(service, replica), now, now, false);
                }
            }
            AgentEvent::Probed { probe: Probe::Liveness, ok: true, .. } => {
                self.note_response(agent, directory, now)
            }
            AgentEvent::Probed { .. }
            | AgentEvent::Checkpointed { .. }
            | AgentEvent::Shipped { .. } => {}
        }
    }

    fn note_response(&mut self, agent: AgentId, directory: &Directory, now: Instant) {
        let Some(process) = self.processes.get_mut(&agent) else { return };
        let silent_since = process.silent_since(now);
        (process.heard, process.probed) = (now, None);
        if let Some(began) = silent_since {
            self.add(stall_of(agent, directory), began, now, false);
        }
    }

    /// Nobody will learn how long the stall of a process that ends would have lasted.
    fn end_process(&mut self, agent: AgentId, directory: &Directory, now: Instant) {
        if let Some(began) = self.processes.remove(&agent).and_then(|old| old.silent_since(now)) {
            self.add(stall_of(agent, directory), began, now, true);
        }
    }

    /// Notes an effect. `incarnation` gives the latest that is known of a host.
    pub(crate) fn effect<M>(
        &mut self,
        effect: &Effect<M>,
        incarnation: impl Fn(NodeId) -> u64,
        directory: &Directory,
        now: Instant,
    ) {
        match *effect {
            _ if now.saturating_since(self.booted) < BOOTING => {}
            Effect::Start { agent, .. } => {
                self.starting.insert(agent, now);
            }
            Effect::Probe { agent, probe: Probe::Liveness } => {
                if let Some(process) = self.processes.get_mut(&agent) {
                    process.probed.get_or_insert(now);
                }
            }
            Effect::Stop { agent, .. } => self.end_process(agent, directory, now),
            Effect::Record(Record::Suspected(host)) if host.index() < self.heard.len() => {
                let silence = now.saturating_since(self.heard[host.index()]).min(DETECTION_MAX);
                let since = Instant::from_nanos(now.as_nanos() - silence.as_nanos());
                self.silent.insert(host, (since, incarnation(host)));
            }
            Effect::Record(Record::Trusted(host)) => {
                let Some((began, before)) = self.silent.remove(&host) else { return };
                let has_booted = incarnation(host) > before.max(1);
                let kind = if has_booted { Trouble::HostLoss } else { Trouble::HostPause };
                self.add(kind(host), began, now, false);
            }
            _ => {}
        }
    }

    fn add(&mut self, trouble: Trouble, began: Instant, ended: Instant, is_censored: bool) {
        let entry = Entry { trouble, began, length: ended.saturating_since(began), is_censored };
        push_bounded(&mut self.entries, entry, FAULTS);
    }

    /// Counts requests of clients that have just ended.
    pub(crate) fn count(&mut self, ended: Losses, now: Instant) {
        if !self.is_ingress() {
            return;
        }
        let seconds = now.saturating_since(self.second_began).as_secs_f64() as u64;
        self.second_began += secs(seconds);
        for _ in 0..seconds.min(SECONDS as u64) {
            push_bounded(&mut self.traffic, Losses::default(), SECONDS);
        }
        let last = self.traffic.back_mut().expect("a second is always under way");
        *last = [*last, ended].into_iter().sum();
    }

    /// The node has taken another configuration. Earlier errors say nothing about this one.
    pub(crate) fn forget_traffic(&mut self, now: Instant) {
        self.traffic = VecDeque::from([Losses::default()]);
        self.second_began = now;
    }

    /// All that it holds, with the faults that still last.
    pub(crate) fn evidence(&self, directory: &Directory, now: Instant) -> Evidence {
        let lasting = |trouble: Trouble, began: Instant| Entry {
            trouble,
            began,
            length: now.saturating_since(began),
            is_censored: true,
        };
        let stalls = self.processes.iter().filter_map(|(agent, process)| {
            Some(lasting(stall_of(*agent, directory), process.silent_since(now)?))
        });
        let hosts =
            self.silent.iter().map(|(host, (at, _))| lasting(Trouble::HostLoss(*host), *at));
        let sighting = |Entry { trouble, began, length, is_censored }| Sighting {
            trouble,
            age: now.saturating_since(began),
            length,
            is_censored,
        };

        let median_work = |(agent, process): (&AgentId, &Process)| {
            let mut times = Vec::from_iter(process.work.iter().copied());
            times.shared_sort_by_key(|time| *time);
            let median = (times.len() == REQUESTS).then(|| times[REQUESTS / 2])?;
            Some((directory.agents[agent.index()].service, median))
        };
        let whole_seconds = self.traffic.iter().take(self.traffic.len() - 1).copied().collect();
        Evidence {
            sightings: self
                .entries
                .iter()
                .copied()
                .chain(stalls)
                .chain(hosts)
                .map(sighting)
                .collect(),
            traffic: Vec::from_iter(self.is_ingress().then_some((self.node, whole_seconds))),
            start_times: self.start_times.iter().copied().collect(),
            work_times: self.processes.iter().filter_map(median_work).collect(),
            replicas: directory.services.iter().map(|one| one.agents.len() as u32).collect(),
        }
    }
}

/// The service of an agent, and its number among the replicas.
fn replica_of(agent: AgentId, directory: &Directory) -> (ServiceId, u32) {
    let service = directory.agents[agent.index()].service;
    let replicas = &directory.services[service.index()].agents;
    (service, replicas.iter().position(|other| *other == agent).unwrap_or(0) as u32)
}

fn stall_of(agent: AgentId, directory: &Directory) -> Trouble {
    let (service, replica) = replica_of(agent, directory);
    Trouble::Stall(service, replica)
}

fn push_bounded<T>(latest: &mut VecDeque<T>, item: T, limit: usize) {
    if latest.len() == limit {
        latest.pop_front();
    }
    latest.push_back(item);
}
