//! Checks the safety properties of Raft (figure 3 of the paper) on all servers at once.

use std::hash::{DefaultHasher, Hash, Hasher};

use hms_machine::NodeId;
use hms_machine::sorted::SortedMap;

use super::Machine;
use crate::entry::{Command, Entry, Index, Payload, Position, Term};
use crate::node::{Raft, Role};

/// A promise that was broken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    /// Election safety.
    #[error("{one} and {other} both lead in term {term}")]
    TwoLeaders {
        /// The term.
        term: Term,
        /// One leader.
        one: NodeId,
        /// The other one.
        other: NodeId,
    },
    /// A server leads a group in which it has no vote.
    #[error("{leader} was elected in term {term}, and has no vote by its own log")]
    ForeignLeader {
        /// The term.
        term: Term,
        /// The leader.
        leader: NodeId,
    },
    /// Log matching.
    #[error("two logs differ at or before entry {position}")]
    LogsDiffer {
        /// An entry that has one position and two contents or predecessors.
        position: Position,
    },
    /// Leader completeness.
    #[error("{leader} leads in term {term} without entry {position}, which was committed before")]
    EntryMissing {
        /// The leader.
        leader: NodeId,
        /// Its term.
        term: Term,
        /// What it lacks.
        position: Position,
    },
    /// State-machine safety.
    #[error("{server} applied another entry {index} than others did")]
    AppliedDiffers {
        /// The server.
        server: NodeId,
        /// The index.
        index: Index,
    },
    /// The last configuration in a log is in force, also after entries were dropped (Raft §6).
    #[error("{server} goes by members that its log does not name")]
    MembersDiffer {
        /// The server.
        server: NodeId,
    },
    /// Entries are applied one after the other.
    #[error("{server} applied entry {next} after entry {last}")]
    Gap {
        /// The server.
        server: NodeId,
        /// What it had applied.
        last: Index,
        /// What it applied then.
        next: Index,
    },
    /// A state machine does not go back.
    #[error("{server} went back to entry {index}")]
    WentBack {
        /// The server.
        server: NodeId,
        /// Where to.
        index: Index,
    },
    /// A snapshot is the state that the entries up to its position make.
    #[error("{server} restored a damaged snapshot of entry {position}")]
    SnapshotDamaged {
        /// The server.
        server: NodeId,
        /// The snapshot's position.
        position: Position,
    },
    /// A read sees all writes that ended before it began.
    #[error(
        "{server} served a read at entry {seen}, and entry {needed} was applied before the read \
         began"
    )]
    StaleRead {
        /// The server.
        server: NodeId,
        /// What the read saw.
        seen: Index,
        /// What it had to see.
        needed: Index,
    },
}

/// What was seen so far.
#[derive(Clone, Debug, Default)]
pub struct Checker {
    violation: Option<Violation>,
    leaders: SortedMap<Term, NodeId>,
    /// For each position: the entry's content and the term before it.
    entries: SortedMap<Position, (u64, Option<Term>)>,
    /// By index from 1: what was applied.
    agreed: Vec<Agreed>,
    commits: SortedMap<NodeId, Index>,
    /// The last entry that each server wrote.
    written: SortedMap<NodeId, Index>,
    reads: SortedMap<u64, Index>,
}

#[derive(Clone, Copy, Debug)]
struct Agreed {
    position: Position,
    digest: u64,
    /// The term of the server that applied it first, which is that of the leader that committed it,
    /// or a later one.
    term: Term,
}

/// Whether the members are those of the last configuration in the log, or else of the snapshot.
fn goes_by_its_log<C: Command>(raft: &Raft<C>) -> bool {
    let log = raft.log();
    let last =
        log.range(log.start().index.next(), log.last().index).rev().find_map(|entry| match &entry
            .payload
        {
            Payload::Configuration(configuration) => Some(&**configuration),
            Payload::Empty | Payload::Command(_) | Payload::Admission { .. } => None,
        });
    last.or_else(|| raft.snapshot().map(|snapshot| &*snapshot.configuration))
        .is_none_or(|last| last == raft.configuration())
}

pub(super) fn digest(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

impl Checker {
    pub(super) fn violation(&self) -> Option<&Violation> {
        self.violation.as_ref()
    }

    pub(super) fn agreed(&self) -> Index {
        Index(self.agreed.len() as u64)
    }

    fn broken(&mut self, violation: Violation) {
        self.violation.get_or_insert(violation);
    }

    /// A server begins another life, and what it had committed may be forgotten up to its snapshot.
    pub(super) fn forget<C: Command>(&mut self, server: NodeId, raft: &Raft<C>) {
        let snapshot = raft.snapshot().map_or(Index(0), |snapshot| snapshot.position.index);
        self.commits.insert(server, snapshot);
    }

    /// Looks at a server after it was called.
    pub(super) fn server<C: Command>(&mut self, raft: &Raft<C>) {
        let (id, index) = (raft.id(), raft.commit());
        let before = self.commits.insert(id, index).unwrap_or_default();
        if index < before {
            self.broken(Violation::WentBack { server: id, index });
        }
        let term = raft.ballot().term;
        if raft.role() != Role::Leader || self.leaders.get(&term) == Some(&id) {
            return;
        }
        if let Some(other) = self.leaders.insert(term, id) {
            return self.broken(Violation::TwoLeaders { term, one: other, other: id });
        }
        if !raft.has_vote() {
            self.broken(Violation::ForeignLeader { term, leader: id });
        }
        let first = raft.log().start().index.0 as usize;
        let missing = self
            .agreed
            .iter()
            .skip(first)
            .find(|agreed| agreed.term < term && !raft.log().contains(agreed.position));
        if let Some(Agreed { position, .. }) = missing.copied() {
            self.broken(Violation::EntryMissing { leader: id, term, position });
        }
    }

    /// Looks at entries that a server puts into its log.
    pub(super) fn entries<C: Command + Hash>(&mut self, raft: &Raft<C>, entries: &[Entry<C>]) {
        let mut before =
            entries.first().and_then(|first| raft.log().term_at(first.position.index.previous()));
        for entry in entries {
            let seen = (digest(&entry.payload), before);
            let known = *self.entries.entry(entry.position).or_insert(seen);
            // The term before the first entry is not known if it is compacted.
            if known.0 != seen.0 || known.1 != seen.1 && known.1.is_some() && seen.1.is_some() {
                self.broken(Violation::LogsDiffer { position: entry.position });
            }
            before = Some(entry.position.term);
        }
        let (Some(first), Some(last)) = (entries.first(), entries.last()) else { return };
        let written = self.written.insert(raft.id(), last.position.index);
        let dropped = written.is_some_and(|written| first.position.index <= written);
        if dropped && !goes_by_its_log(raft) {
            self.broken(Violation::MembersDiffer { server: raft.id() });
        }
    }

    pub(super) fn applied<C: Command>(
        &mut self,
        raft: &Raft<C>,
        machine: Machine,
        position: Position,
    ) {
        let agreed = Agreed { position, digest: machine.digest, term: raft.ballot().term };
        let index = machine.applied.0 as usize;
        match self.agreed.get(index - 1) {
            None => self.agreed.push(agreed),
            Some(known) if known.digest == agreed.digest => {}
            Some(_) => {
                self.broken(Violation::AppliedDiffers { server: raft.id(), index: machine.applied })
            }
        }
    }

    pub(super) fn gap(&mut self, server: NodeId, last: Index, next: Index) {
        self.broken(Violation::Gap { server, last, next });
    }

    pub(super) fn restored(
        &mut self,
        server: NodeId,
        position: Position,
        machine: Option<Machine>,
    ) {
        let known =
            position.index.0.checked_sub(1).and_then(|index| self.agreed.get(index as usize));
        let is_right = |machine: Machine| {
            machine.applied == position.index
                && known.is_some_and(|known| {
                    known.digest == machine.digest && known.position == position
                })
        };
        if !machine.is_some_and(is_right) {
            self.broken(Violation::SnapshotDamaged { server, position });
        }
    }

    pub(super) fn begin_read(&mut self, read: u64) {
        self.reads.insert(read, self.agreed());
    }

    pub(super) fn read(&mut self, server: NodeId, read: u64, seen: Index) {
        let needed = self.reads.get(&read).copied().unwrap_or_default();
        if seen < needed {
            self.broken(Violation::StaleRead { server, seen, needed });
        }
    }
}
