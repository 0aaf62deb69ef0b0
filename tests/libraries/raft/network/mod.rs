//! Servers on links and disks whose times are given, driven from one event to the next.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::{Distribution, Draw, Duration, Instant, NodeId, Purpose, Seed, Streams};
use hms_raft::{Configuration, Durable, Effect, Index, Message, Raft, Role, Settings};

enum Event {
    Arrive(Message<u64>),
    Written(NodeId, u64),
}

pub(crate) struct Network {
    pub(crate) now: Instant,
    pub(crate) servers: BTreeMap<NodeId, Raft<u64>>,
    /// Links that are cut, in both directions.
    pub(crate) cut: BTreeSet<(NodeId, NodeId)>,
    /// The last entry that any server has applied.
    pub(crate) agreed: Index,
    /// How often somebody began to lead, and who did last.
    pub(crate) elections: u64,
    leaders: BTreeSet<(u64, NodeId)>,
    latency: Distribution,
    disk: Distribution,
    /// When each disk has written everything.
    busy: BTreeMap<NodeId, Instant>,
    draw: Draw,
    queue: BTreeMap<(Instant, u64), Event>,
    sent: u64,
}

/// Evenly between two numbers of microseconds, or always the same.
pub(crate) fn micros(from: u64, to: u64) -> Distribution {
    let (from, to) = (from as f64 * 1e3, to as f64 * 1e3);
    if from < to { Distribution::uniform(from, to) } else { Distribution::constant(from) }.unwrap()
}

impl Network {
    /// Servers 1 to `count`, with one-way latencies and times of a write in nanoseconds.
    pub(crate) fn new(
        seed: u64,
        count: u32,
        settings: &Settings,
        latency: Distribution,
        disk: Distribution,
    ) -> Self {
        let streams = Streams::new(Seed(seed));
        let members = Configuration::of((1..=count).map(NodeId));
        let start = |id| {
            let disk = Durable::founder(members.clone());
            (
                NodeId(id),
                Raft::start(NodeId(id), settings.clone(), streams, disk, Instant::ZERO).unwrap(),
            )
        };
        Network {
            now: Instant::ZERO,
            servers: (1..=count).map(start).collect(),
            cut: BTreeSet::new(),
            agreed: Index(0),
            elections: 0,
            leaders: BTreeSet::new(),
            latency,
            disk,
            busy: BTreeMap::new(),
            draw: streams.draw(Purpose::named("raft/network"), 0, 0),
            queue: BTreeMap::new(),
            sent: 0,
        }
    }

    /// A time between zero and `limit`.
    pub(crate) fn time_below(&mut self, limit: Duration) -> Duration {
        Duration::from_nanos(self.draw.below(limit.as_nanos() + 1))
    }

    /// Cuts all links but these, which work in both directions.
    pub(crate) fn leave_only(&mut self, links: &[(u32, u32)]) {
        let ids: Vec<NodeId> = self.servers.keys().copied().collect();
        let all = ids.iter().flat_map(|from| ids.iter().map(move |to| (*from, *to)));
        let stays = |(from, to): &(NodeId, NodeId)| {
            links.contains(&(from.0, to.0)) || links.contains(&(to.0, from.0))
        };
        self.cut = all.filter(|link| !stays(link)).collect();
    }

    pub(crate) fn call<R>(&mut self, id: NodeId, act: impl FnOnce(&mut Raft<u64>, Instant) -> R) {
        let now = self.now;
        let Some(raft) = self.servers.get_mut(&id) else { return };
        act(raft, now);
        let effects: Vec<Effect<u64>> = std::iter::from_fn(|| raft.poll()).collect();
        let (role, term) = (raft.role(), raft.ballot().term.0);
        if role == Role::Leader && self.leaders.insert((term, id)) {
            self.elections += 1;
        }
        for effect in effects {
            match effect {
                Effect::Persist(write) => {
                    let took = self.disk.sample_duration(&mut self.draw);
                    let done = self.busy.get(&id).copied().unwrap_or_default().max(self.now) + took;
                    self.busy.insert(id, done);
                    self.push(done.saturating_since(self.now), Event::Written(id, write.ticket));
                }
                Effect::Send(message) => {
                    let took = self.latency.sample_duration(&mut self.draw);
                    if !self.cut.contains(&(message.from, message.to)) {
                        self.push(took, Event::Arrive(message));
                    }
                }
                Effect::Apply(entries) => {
                    self.agreed = self.agreed.max(entries.last().unwrap().position.index)
                }
                Effect::Restore(_) | Effect::Read(_) | Effect::ReadLost(_) => {}
            }
        }
    }

    fn push(&mut self, delay: Duration, event: Event) {
        self.sent += 1;
        self.queue.insert((self.now + delay, self.sent), event);
    }

    /// Runs up to `end`, or until `is_over`.
    pub(crate) fn run(&mut self, end: Instant, is_over: impl Fn(&Network) -> bool) {
        while !is_over(self) {
            let due = self.servers.values().map(|raft| (raft.deadline(), raft.id())).min().unwrap();
            let next = self.queue.first_key_value().map_or(Instant::MAX, |((at, _), _)| *at);
            let at = due.0.min(next);
            if at > end {
                self.now = end;
                return;
            }
            self.now = self.now.max(at);
            if due.0 <= next {
                self.call(due.1, Raft::tick);
                continue;
            }
            match self.queue.pop_first().unwrap().1 {
                Event::Arrive(message) => {
                    self.call(message.to, |raft, now| raft.receive(now, message))
                }
                Event::Written(id, ticket) => {
                    self.call(id, |raft, now| raft.persisted(now, ticket))
                }
            }
        }
    }

    /// The leader of the latest term.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        let leaders = self.servers.values().filter(|raft| raft.role() == Role::Leader);
        leaders.max_by_key(|raft| raft.ballot().term).map(Raft::id)
    }
}
