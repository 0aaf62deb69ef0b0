//! Random groups under random faults: every seed gives another group, other settings and other
//! faults.
//!
//! A run has three parts. At first everything goes wrong that may: messages are lost, late,
//! repeated and out of order, links are cut, servers crash in the middle of a write, disks stall
//! and are lost, members come and go. Then all that heals, and the group has to agree again. At
//! last one thing stays broken with which it has to live. Safety is checked after every event
//! ([`Group::violation`]).

mod case;
mod chaos;
mod explore;
mod healing;
mod parameters;
mod stage;
mod text;

use std::collections::BTreeSet;

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{Draw, Duration, Instant, NodeId, Purpose, Ratio, Seed, Streams};

use crate::entry::Term;
use crate::message::Message;
use crate::node::Role;
use crate::testing::group::{Group, Violation};
pub use case::Case;
use explore::outline;
pub use explore::{Explorer, Trial};
use parameters::RunParameters;
use stage::Stage;
pub use stage::{MessageId, Moment, Step};
pub use text::CaseError;

const SWARM: Purpose = Purpose::named("raft/swarm");

/// What a run did, to see that a swarm reaches what it is for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Events of the run.
    pub events: u64,
    /// Entries that were agreed on.
    pub agreed: u64,
    /// The last term.
    pub terms: u64,
    /// Reads that were served.
    pub reads: u64,
    /// Snapshots that were restored.
    pub snapshots: u64,
    /// Changes of the members.
    pub changes: u64,
    /// Leaders that were replaced after they crashed, stalled or lost their majority for good.
    pub failovers: u64,
    /// The longest time from such a failure until the next leader had committed an entry.
    pub failover_max: Duration,
}

impl std::ops::AddAssign for Tally {
    /// Adds what another run did. The last term becomes that of all runs together.
    fn add_assign(&mut self, other: Tally) {
        let Tally { events, agreed, terms, reads, snapshots, changes, failovers, failover_max } =
            other;
        self.events += events;
        self.agreed += agreed;
        self.terms += terms;
        self.reads += reads;
        self.snapshots += snapshots;
        self.changes += changes;
        self.failovers += failovers;
        self.failover_max = self.failover_max.max(failover_max);
    }
}

/// What went wrong.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// A promise was broken.
    #[error("at {at}: {violation}")]
    Unsafe {
        /// When.
        at: Instant,
        /// Which.
        violation: Violation,
    },
    /// A server found itself in a state that cannot be.
    #[error("a server stopped: {0}")]
    Panic(String),
    /// The group does not agree although it could.
    #[error("no agreement after all faults were over, {when}: {servers}")]
    Stuck {
        /// What was still broken.
        when: &'static str,
        /// What the servers did.
        servers: String,
    },
}

impl Failure {
    /// Whether the same promise is broken.
    pub fn is_like(&self, other: &Failure) -> bool {
        match (self, other) {
            (Failure::Unsafe { violation: one, .. }, Failure::Unsafe { violation: other, .. }) => {
                std::mem::discriminant(one) == std::mem::discriminant(other)
            }
            _ => std::mem::discriminant(self) == std::mem::discriminant(other),
        }
    }
}

/// Runs the group of this seed, whose servers make a mistake on purpose.
///
/// # Errors
/// What went wrong.
#[cfg(any(test, feature = "mutants"))]
pub fn run(seed: Seed, mutant: Option<crate::Mutant>) -> Result<Tally, Failure> {
    Trial::of(seed).with(mutant).run()
}

fn panic_text(cause: &(dyn std::any::Any + Send)) -> String {
    let text = cause.downcast_ref::<String>().cloned();
    text.or_else(|| cause.downcast_ref::<&str>().map(|text| (*text).to_owned())).unwrap_or_default()
}

/// When the servers start.
const BEGIN: Instant = Instant::from_nanos(1_000_000);

#[derive(Clone, Debug)]
enum Event {
    Arrive(MessageId, Message<u64>),
    Synced(NodeId),
    Crash(NodeId),
    Wipe(NodeId),
    Start(NodeId),
    Isolate(NodeId),
    Change,
    Fault,
    Heal(Vec<(NodeId, NodeId)>),
    Command,
    Read,
}

/// When a disk does its work.
#[derive(Clone, Copy, Debug, Default)]
struct Disk {
    /// Until when it writes nothing.
    stalled: Instant,
    /// When its last write ends.
    busy: Instant,
    /// Writes whose end is an event.
    scheduled: usize,
}

struct World {
    parameters: RunParameters,
    draw: Draw,
    stage: Stage,
    now: Instant,
    queue: SortedMap<(Instant, u64), Event>,
    next: u64,
    /// Links that are cut, each in one direction.
    cut: SortedSet<(NodeId, NodeId)>,
    disks: SortedMap<NodeId, Disk>,
    /// The terms in which someone was seen to lead.
    led: SortedSet<Term>,
    is_calm: bool,
    /// When the leader failed for good, and its term, until it is replaced.
    failed: Option<(Instant, Term)>,
    /// Steps until the faults ended, if they are written down.
    steps_of_faults: usize,
    /// Outlines of all states, if somebody wants to know.
    outlines: Option<BTreeSet<u64>>,
    tally: Tally,
}

impl World {
    fn new(trial: Trial, is_recorded: bool) -> Self {
        let mut draw = Streams::new(trial.plan).draw(SWARM, 0, 0);
        let parameters = RunParameters::draw(&mut draw);
        if let Some(draw_seed) = trial.draw_seed {
            draw = Streams::new(draw_seed).draw(SWARM, 1, 0);
        }
        let seed = trial.seed();
        let mut group = Group::new(parameters.settings.clone(), seed, &parameters.founders, BEGIN)
            .expect("the parameters keep to the rules");
        group.set_mutation(trial.mutation);
        World::with(parameters, draw, Stage::new(group, is_recorded), BEGIN)
    }

    fn with(parameters: RunParameters, draw: Draw, stage: Stage, now: Instant) -> Self {
        World {
            parameters,
            draw,
            stage,
            now,
            queue: SortedMap::new(),
            next: 0,
            cut: SortedSet::new(),
            disks: SortedMap::new(),
            led: SortedSet::new(),
            is_calm: false,
            failed: None,
            steps_of_faults: 0,
            outlines: None,
            tally: Tally::default(),
        }
    }

    /// A world whose faults are over.
    fn resume(parameters: RunParameters, seed: Seed, stage: Stage, now: Instant) -> Self {
        let mut world = World::with(parameters, Streams::new(seed).draw(SWARM, 2, 0), stage, now);
        [Event::Command, Event::Read]
            .into_iter()
            .for_each(|event| world.after(Duration::ZERO, event));
        world
    }

    fn run(&mut self) -> Result<Tally, Failure> {
        for event in [Event::Fault, Event::Command, Event::Read] {
            self.after(Duration::ZERO, event);
        }
        if self.parameters.reorganizes {
            self.after(Duration::ZERO, Event::Change);
        }
        self.run_until(self.now + self.parameters.chaos)?;
        self.heal()?;
        self.tally.agreed = self.stage.group.agreed().0;
        self.tally.snapshots =
            self.stage.group.servers().values().map(|server| server.restored).sum();
        self.tally.terms = self.rafts().map(|raft| raft.ballot().term.0).max().unwrap_or(0);
        Ok(self.tally)
    }

    fn play(&mut self, step: Step) -> bool {
        self.stage.play(self.now, step)
    }

    fn rafts(&self) -> impl Iterator<Item = &crate::Raft<u64>> {
        self.stage.group.servers().values().filter_map(|server| server.raft.as_ref())
    }

    fn after(&mut self, delay: Duration, event: Event) {
        self.next += 1;
        self.queue.insert((self.now + delay, self.next), event);
    }

    fn chance(&mut self, probability: f64) -> bool {
        self.draw.chance(Ratio::new(probability).expect("a probability"))
    }

    fn span(&mut self, range: (Duration, Duration)) -> Duration {
        let width = range.1.as_nanos() - range.0.as_nanos();
        range.0 + Duration::from_nanos(self.draw.below(width + 1))
    }

    /// One event after the other, until `end`.
    fn run_until(&mut self, end: Instant) -> Result<(), Failure> {
        let (mut last, mut idle) = (self.now, 0);
        loop {
            idle = if self.now == last { idle + 1 } else { 0 };
            last = self.now;
            if idle > 10_000 {
                return Err(self.stuck("and a server asks to be called again at once"));
            }
            let due = self
                .rafts()
                .map(|raft| (raft.deadline(), raft.id()))
                .min()
                .filter(|(at, _)| *at <= end);
            let next = self.queue.first_key_value().map(|((at, _), _)| *at).filter(|at| *at <= end);
            match (due, next) {
                (None, None) => {
                    self.now = end;
                    return Ok(());
                }
                (Some((at, id)), next) if next.is_none_or(|next| at < next) => {
                    self.now = self.now.max(at);
                    self.play(Step::Tick(id));
                }
                _ => {
                    let Some(((at, _), event)) = self.queue.pop_first() else { continue };
                    self.now = self.now.max(at);
                    self.take(event);
                }
            }
            self.tally.events += 1;
            self.time_failover();
            if let Some(outlines) = &mut self.outlines {
                outlines.insert(outline(&self.stage.group));
            }
            self.post();
            if let Some(violation) = self.stage.group.violation() {
                return Err(Failure::Unsafe { at: self.now, violation: violation.clone() });
            }
        }
    }

    fn take(&mut self, event: Event) {
        match event {
            Event::Arrive(message_id, message) => {
                self.stage.deliver(self.now, message_id, message);
            }
            Event::Synced(id) => {
                self.disks.entry(id).or_default().scheduled -= 1;
                self.play(Step::Sync(id));
            }
            Event::Crash(id) => self.crash(id),
            Event::Wipe(id) => self.lose_disk(id),
            Event::Start(id) => {
                self.play(Step::Start(id));
            }
            Event::Isolate(id) => self.cut_between(|from, to| (from == id) != (to == id)),
            Event::Change => {
                let leader = self.change_members();
                if let Some(leader) = leader.filter(|_| self.draw.below(4) == 0) {
                    let soon = self.span((Duration::ZERO, self.parameters.latency.1));
                    self.after(soon, Event::Isolate(leader));
                }
                let pause = self.span((Duration::ZERO, Duration::from_millis(30)));
                self.after(pause, Event::Change);
            }
            Event::Fault => self.inject_fault(),
            Event::Heal(links) => links.iter().for_each(|link| {
                self.cut.remove(link);
            }),
            Event::Command => {
                self.command();
                let pause = self.span(self.parameters.commands);
                self.after(pause, Event::Command);
            }
            Event::Read => {
                self.read();
                let pause = self.span(self.parameters.reads);
                self.after(pause, Event::Read);
            }
        }
    }

    /// Puts what was sent onto the links, and what was written onto the disks.
    fn post(&mut self) {
        for (message_id, message) in std::mem::take(&mut self.stage.sent) {
            if self.cut.contains(&(message.from, message.to))
                || !self.is_calm && self.chance(self.parameters.loss)
            {
                continue;
            }
            let delay = self.delay();
            if !self.is_calm && self.chance(self.parameters.repeats) {
                let later = self.span((Duration::ZERO, self.parameters.late));
                self.after(later, Event::Arrive(message_id, message.clone()));
            }
            self.after(delay, Event::Arrive(message_id, message));
        }
        self.compact();
        let waiting: Vec<(NodeId, usize)> = self
            .stage
            .group
            .servers()
            .iter()
            .map(|(id, server)| (*id, server.writes.len()))
            .collect();
        for (id, waiting) in waiting {
            let mut disk = self.disks.get(&id).copied().unwrap_or_default();
            while disk.scheduled < waiting {
                let begins = self.now.max(disk.busy).max(disk.stalled);
                disk.busy = begins.saturating_add(self.span(self.parameters.disk));
                disk.scheduled += 1;
                self.next += 1;
                self.queue.insert((disk.busy, self.next), Event::Synced(id));
            }
            self.disks.insert(id, disk);
        }
        if self.parameters.crashes_new_leaders && !self.is_calm {
            self.crash_new_leader();
        }
    }

    fn compact(&mut self) {
        let every = self.parameters.compacts_after;
        let is_due = |raft: &&crate::Raft<u64>| {
            raft.commit().0 / every
                > raft.snapshot().map_or(0, |snapshot| snapshot.position.index.0) / every
        };
        let due: Vec<NodeId> = self.rafts().filter(is_due).map(|raft| raft.id()).collect();
        for id in due {
            self.play(Step::Compact(id));
        }
    }

    /// Crashes new leaders before they have done much, and starts them again at about the time of
    /// the next election.
    fn crash_new_leader(&mut self) {
        let new = self
            .rafts()
            .find(|raft| raft.role() == Role::Leader && !self.led.contains(&raft.ballot().term));
        let Some((id, term)) = new.map(|raft| (raft.id(), raft.ballot().term)) else { return };
        self.led.insert(term);
        let life = self.span((Duration::ZERO, self.parameters.latency.1 * 4));
        let pause = self.span((Duration::ZERO, self.parameters.settings.election_max * 2));
        self.after(life, Event::Crash(id));
        self.after(life + pause, Event::Start(id));
    }

    fn delay(&mut self) -> Duration {
        if !self.is_calm && self.chance(self.parameters.lateness) {
            self.span((Duration::ZERO, self.parameters.late))
        } else {
            self.span(self.parameters.latency)
        }
    }

    /// A server that takes itself for the leader, also one that is wrong.
    fn some_leader(&mut self) -> Option<NodeId> {
        let leaders: Vec<NodeId> =
            self.rafts().filter(|raft| raft.role() == Role::Leader).map(|raft| raft.id()).collect();
        self.draw.pick(&leaders).copied()
    }

    fn some_server(&mut self) -> NodeId {
        let ids: Vec<NodeId> = self.stage.group.servers().keys().copied().collect();
        *self.draw.pick(&ids).expect("a group has founders")
    }

    fn command(&mut self) {
        let Some(leader) = self.some_leader() else { return };
        let count = 1 + self.draw.below(3);
        self.play(Step::Propose(leader, count));
    }

    fn read(&mut self) {
        // A node that takes itself for the leader may be wrong about it.
        let mut ids: Vec<NodeId> =
            self.rafts().filter(|raft| raft.role() == Role::Leader).map(|raft| raft.id()).collect();
        ids.push(self.some_server());
        for id in ids {
            self.tally.reads += u64::from(self.play(Step::Read(id)));
        }
    }
}

#[cfg(test)]
mod tests;
