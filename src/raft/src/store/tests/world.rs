//! A group of servers with stores, and clients that share a lock. Servers crash and are cut off,
//! messages get lost and come twice, clients pause, and every server has a clock of its own.

use std::sync::Arc;

use hms_machine::sorted::SortedMap;
use hms_machine::{Draw, Duration, Instant, NodeId, Purpose, Ratio, Seed, Streams};

use crate::entry::{Index, Payload, Term};
use crate::message::Message;
use crate::node::Role;
use crate::store::*;
use crate::testing::group::Group;
use crate::testing::linearizability::{Called, Monitor};
use crate::{Configuration, Settings};

const LOCK: &str = "lock";
const KEY: &str = "register";

enum Event {
    Arrive(Message<Command>),
    Synced(NodeId),
    Ask(usize),
    Request(NodeId, Arc<Request>),
    Reply(Reply),
    Crash(NodeId),
    Start(NodeId),
    /// The leader hands over.
    Transfer,
    /// Time passes in the log.
    Pass,
    /// Another server is cut off from the other servers, or none. Clients still reach it.
    Cut,
    /// Somebody reads the key at some server.
    Read,
}

/// A client, and the token of the lock that it believes to have.
struct User {
    client: Client,
    token: Option<Token>,
    acquiring: Option<u64>,
    /// The value that it is writing, and the number of the request.
    writing: Option<(u64, Arc<[u8]>)>,
}

/// How leaders tell the time of the log.
#[derive(Clone, Copy, PartialEq)]
enum Clocks {
    /// With a [`LogClock`].
    Log,
    /// Each by its own clock.
    Own,
}

struct World {
    draw: Draw,
    clocks: Clocks,
    now: Instant,
    group: Group<Command>,
    stores: SortedMap<NodeId, (Index, Store)>,
    leaders: SortedMap<NodeId, (Term, LogClock)>,
    queue: SortedMap<(Instant, u64), Event>,
    next: u64,
    users: Vec<User>,
    checker: Checker,
    uses: u64,
    cut_off: Option<NodeId>,
    monitor: Monitor<Arc<[u8]>>,
    reading: SortedMap<u64, (NodeId, Called)>,
    /// Whether servers answer reads without asking the others.
    reads_locally: bool,
    /// For each read that was answered, whether it is linearizable.
    verdicts: Vec<bool>,
}

impl World {
    fn new(seed: u64, clocks: Clocks) -> World {
        let settings = Settings {
            election_min: Duration::from_millis(50),
            election_max: Duration::from_millis(100),
            heartbeat: Duration::from_millis(10),
            ..Settings::default()
        };
        let founders = Configuration::of((1..=3).map(NodeId));
        let ttl = Duration::from_millis(250);
        let user = |id| User {
            client: Client::new(ClientId(id), ttl),
            token: None,
            acquiring: None,
            writing: None,
        };
        let mut world = World {
            draw: Streams::new(Seed(seed)).draw(Purpose::named("raft/store-world"), 0, 0),
            clocks,
            now: Instant::ZERO,
            group: Group::new(settings, Seed(seed), &founders, Instant::ZERO).unwrap(),
            stores: SortedMap::new(),
            leaders: SortedMap::new(),
            queue: SortedMap::new(),
            next: 0,
            users: (1..=3).map(user).collect(),
            checker: Checker::default(),
            uses: 0,
            cut_off: None,
            monitor: Monitor::default(),
            reading: SortedMap::new(),
            reads_locally: false,
            verdicts: Vec::new(),
        };
        (0..3).for_each(|user| world.after(0, Event::Ask(user)));
        world.after(200, Event::Crash(NodeId(1)));
        world.after(0, Event::Pass);
        world.after(500, Event::Transfer);
        world
    }

    fn after(&mut self, millis: u64, event: Event) {
        let delay = Duration::from_micros(100 + self.draw.below(millis * 1000 + 1));
        self.next += 1;
        self.queue.insert((self.now + delay, self.next), event);
    }

    fn chance(&mut self, share: f64) -> bool {
        self.draw.chance(Ratio::new(share).unwrap())
    }

    /// The clock of a server, which is off by up to some seconds.
    fn clock(&self, id: NodeId) -> Instant {
        self.now + Duration::from_millis(u64::from(id.0) * 777)
    }

    fn run(&mut self, millis: u64) {
        let end = Instant::ZERO + Duration::from_millis(millis);
        loop {
            let rafts = self.group.servers().values().filter_map(|server| server.raft.as_ref());
            let due = rafts.map(|raft| (raft.deadline(), raft.id())).min();
            let next = self.queue.first_key_value().map_or(Instant::MAX, |((at, _), _)| *at);
            match due {
                Some((at, id)) if at < next => {
                    self.now = self.now.max(at);
                    let now = self.now;
                    self.group.call(id, |raft| raft.tick(now));
                }
                _ => {
                    let ((at, _), event) = self.queue.pop_first().unwrap();
                    self.now = self.now.max(at);
                    self.take(event);
                }
            }
            if self.now > end {
                return;
            }
            self.post();
            assert_eq!(self.group.violation(), None);
        }
    }

    fn take(&mut self, event: Event) {
        let now = self.now;
        match event {
            Event::Arrive(message) => {
                self.group.call(message.to, |raft| raft.receive(now, message));
            }
            Event::Synced(id) => self.group.sync(id, now, 1),
            Event::Crash(id) => {
                self.group.crash(id, 0);
                self.stores.remove(&id);
                self.after(100, Event::Start(id));
                let next = NodeId(1 + self.draw.below(3) as u32);
                self.after(400, Event::Crash(next));
            }
            Event::Start(id) => self.group.start(id, now),
            Event::Transfer => {
                let to = NodeId(1 + self.draw.below(3) as u32);
                (1..=3).for_each(|id| {
                    self.group.call(NodeId(id), |raft| raft.transfer(now, to).is_ok());
                });
                self.after(500, Event::Transfer);
            }
            Event::Cut => {
                self.cut_off = Some(NodeId(self.draw.below(4) as u32)).filter(|id| id.0 > 0);
                self.after(400, Event::Cut);
            }
            Event::Read => {
                let id = NodeId(1 + self.draw.below(3) as u32);
                if self.group.read(id, now, self.next) {
                    self.reading.insert(self.next, (id, self.monitor.begin_read()));
                }
                self.after(20, Event::Read);
            }
            Event::Pass => {
                (1..=3).for_each(|id| self.propose(NodeId(id), Arc::new(Request::Tick)));
                self.after(20, Event::Pass);
            }
            Event::Request(id, request) => self.propose(id, request),
            Event::Reply(reply) => self.handle_reply(&reply),
            Event::Ask(user) => {
                self.ask(user);
                let pause = if self.chance(0.03) { 500 } else { 20 };
                self.after(pause, Event::Ask(user));
            }
        }
    }

    fn propose(&mut self, id: NodeId, request: Arc<Request>) {
        let (now, own) = (self.now, self.clock(id));
        let Some(raft) = self.group.raft(id).filter(|raft| raft.role() == Role::Leader) else {
            return;
        };
        let (term, reached) = (
            raft.ballot().term,
            self.stores.get(&id).map_or(Instant::ZERO, |(_, store)| store.time()),
        );
        let begun = self.leaders.get(&id).copied().filter(|(since, _)| *since == term);
        let (_, clock) = begun.unwrap_or((term, LogClock::begin(reached, own)));
        self.leaders.insert(id, (term, clock));
        let at = if self.clocks == Clocks::Log { clock.at(own) } else { own };
        self.group.call(id, |raft| raft.propose(now, [Command { at, request }]).is_ok());
    }

    fn ask(&mut self, user: usize) {
        let now = self.now;
        let (kind, server) = (self.draw.below(10), NodeId(1 + self.draw.below(3) as u32));
        let User { client, token, acquiring, writing } = &mut self.users[user];
        let Some(lease) = client.lease() else {
            let request = client.begin();
            return self.send(server, request);
        };
        if now >= client.sure_until() {
            *token = None;
        }
        if let Some(token) = *token {
            self.uses += 1;
            self.checker.used(LOCK, token);
        }
        let mut requests: Vec<Request> = client.unanswered().collect();
        if requests.is_empty() {
            let value: Arc<[u8]> = Arc::from(self.next.to_le_bytes());
            let action = match (kind, *token) {
                (0..3, Some(_)) => {
                    *token = None;
                    Action::Release { lock: LOCK.into(), lease }
                }
                (0..5, None) => Action::Acquire { lock: LOCK.into(), lease, waits: kind == 0 },
                (5, _) => {
                    let then = vec![Edit::Put {
                        key: "key".into(),
                        value: Arc::from(*b"value"),
                        lease: Some(lease),
                    }];
                    Action::Transact(Transaction { then, ..Transaction::default() })
                }
                (7.., _) => {
                    let then =
                        vec![Edit::Put { key: KEY.into(), value: value.clone(), lease: None }];
                    Action::Transact(Transaction { then, ..Transaction::default() })
                }
                _ => Action::KeepAlive,
            };
            let acquires = matches!(action, Action::Acquire { .. });
            if let Some((number, request)) = client.ask(now, action) {
                *acquiring = acquires.then_some(number);
                *writing = (kind >= 7).then_some((number, value));
                writing.iter().for_each(|(_, value)| self.monitor.begin_write(value.clone()));
                requests.push(request);
            }
        }
        requests.into_iter().for_each(|request| self.send(server, request));
    }

    fn send(&mut self, server: NodeId, request: Request) {
        let request = Arc::new(request);
        if self.chance(0.2) {
            self.after(300, Event::Request(server, request.clone()));
        }
        self.after(3, Event::Request(server, request));
    }

    fn handle_reply(&mut self, reply: &Reply) {
        for User { client, token, acquiring, writing } in &mut self.users {
            let Some((number, outcome)) = client.take(reply) else { continue };
            if let Some((_, value)) =
                writing.take_if(|(asked, _)| *asked == number).filter(|_| outcome.is_ok())
            {
                self.monitor.end_write(&value);
            }
            match &*outcome {
                Ok(Answer::Acquired { token: new }) if *acquiring == Some(number) => {
                    *token = Some(*new)
                }
                Err(Rejection::NoSession { .. }) => *token = None,
                Ok(_) | Err(_) => {}
            }
        }
    }

    fn post(&mut self) {
        while let Some(message) = self.group.sent.pop_front() {
            if !self.chance(0.03)
                && self.cut_off.is_none_or(|id| id != message.from && id != message.to)
            {
                self.after(2, Event::Arrive(message));
            }
        }
        let ids: Vec<NodeId> = self.group.servers().keys().copied().collect();
        for id in ids {
            // A disk writes one thing at a time, and this one takes no time for what was written
            // meanwhile.
            if !self.group.servers()[&id].writes.is_empty() {
                let count = self.group.servers()[&id].writes.len();
                if self
                    .queue
                    .values()
                    .filter(|event| matches!(event, Event::Synced(disk) if *disk == id))
                    .count()
                    < count
                {
                    self.after(1, Event::Synced(id));
                }
            }
            self.apply(id);
        }
    }

    /// Brings the store of a server up to what its log has agreed on.
    fn apply(&mut self, id: NodeId) {
        let Some(raft) = self.group.raft(id) else { return };
        let (is_leader, commit) = (raft.role() == Role::Leader, raft.commit());
        let (applied, store) = self
            .stores
            .entry(id)
            .or_insert_with(|| (Index(0), Store::new(Limits { events: 30, ..Limits::default() })));
        let entries: Vec<_> = raft.log().range(applied.next(), commit).cloned().collect();
        let mut replies = Vec::new();
        for entry in entries {
            *applied = entry.position.index;
            if let Payload::Command(command) = entry.payload {
                let reply = store.apply(&command);
                self.checker.applied(entry.position.index, &command, reply.as_ref(), store);
                replies.extend(reply.filter(|_| is_leader));
            }
        }
        let served = &self.group.servers()[&id].reads;
        for (_, (_, called)) in self
            .reading
            .remove_if(|read, (at, _)| *at == id && (self.reads_locally || served.contains(read)))
        {
            self.verdicts
                .push(self.monitor.end_read(called, store.get(KEY).map(|item| &item.value)));
        }
        for reply in replies {
            if self.chance(0.1) {
                self.after(300, Event::Reply(reply.clone()));
            }
            if !self.chance(0.1) {
                self.after(3, Event::Reply(reply));
            }
        }
    }
}

#[test]
fn requests_take_effect_once_and_a_lock_has_one_holder_whatever_is_lost() {
    let (mut uses, mut tokens) = (0, 0);
    for seed in 0..30 {
        let mut world = World::new(seed, Clocks::Log);
        world.run(3000);
        assert_eq!(world.checker.breach(), None, "seed {seed}");
        uses += world.uses;
        tokens += world
            .stores
            .values()
            .map(|(_, store)| store.holder(LOCK).map_or(0, |holder| holder.token.0))
            .max()
            .unwrap_or(0);
    }
    assert!(uses > 1000 && tokens > 200, "the lock was used {uses} times under {tokens} tokens");
}

fn check_linearizability(seeds: u64) {
    let verdicts = |seed, reads_locally| {
        let mut world = World { reads_locally, ..World::new(seed, Clocks::Log) };
        [Event::Cut, Event::Read].into_iter().for_each(|event| world.after(100, event));
        world.run(3000);
        assert_eq!(world.checker.breach(), None, "seed {seed}");
        world.verdicts
    };
    let all: Vec<bool> = (0..seeds).flat_map(|seed| verdicts(seed, false)).collect();
    assert!(all.len() as u64 > 50 * seeds && !all.contains(&false), "{} reads", all.len());
    assert!((0..20).any(|seed| verdicts(seed, true).contains(&false)));
}

#[test]
fn what_clients_see_under_cuts_is_linearizable_unless_servers_answer_reads_by_themselves() {
    check_linearizability(4);
}

#[test]
#[ignore = "long"]
fn reads_under_cuts_are_linearizable_on_twenty_seeds() {
    check_linearizability(20);
}

#[test]
fn leaders_that_trust_their_own_clocks_end_leases_too_early() {
    let breaks = |seed| {
        let mut world = World::new(seed, Clocks::Own);
        world.run(3000);
        matches!(world.checker.breach(), Some(Breach::TwoHolders { .. }))
    };
    assert!((0..40).any(breaks));
}
