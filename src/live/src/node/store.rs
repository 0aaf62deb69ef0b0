//! What a host keeps on its disk: the records of the stack, and journals and checkpoints of agents.
//!
//! The disk is one file to which changes are appended. A boot replays it, and cuts off a change
//! that was half written.

use std::fs::File;
use std::io;

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Instant, Machine};
use hms_stack::Node;
use serde::{Deserialize, Serialize};

use crate::system::content;
use crate::wire::{self, Blob};

/// A start of an agent. Of two, state replicas believe the greater.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Term {
    /// Moves of the agent that its node knew of.
    pub(super) epoch: u32,
    pub(super) started: Instant,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Entry {
    /// The nanosecond of the run in which it was appended.
    pub(super) id: u64,
    pub(super) content: Blob,
}

/// Whether a journal was written by the agent on this host, or shipped here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Side {
    Own,
    Copy,
}

/// The entries of a journal from a position on.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Piece {
    pub(super) term: Term,
    pub(super) from: usize,
    pub(super) entries: Vec<Entry>,
}

/// A change of the disk.
#[derive(Serialize, Deserialize)]
pub(super) enum Stored {
    Stack(Blob),
    /// Replaces what the journal has from that position on.
    Entries(AgentId, Side, Piece),
    /// The state after all entries of the own journal so far.
    Checkpoint(AgentId, Blob),
    /// Shipments of earlier terms are refused.
    Promise(AgentId, Term),
}

#[derive(Default)]
pub(super) struct Journal {
    pub(super) term: Term,
    pub(super) entries: Vec<Entry>,
    /// The newest two, newest first, each with the number of entries that it stands for.
    pub(super) checkpoints: Vec<(usize, Blob)>,
}

#[derive(Default)]
pub(super) struct Store {
    pub(super) journals: SortedMap<(AgentId, Side), Journal>,
    promises: SortedMap<AgentId, Term>,
}

/// What a state replica does with a shipment.
pub(super) enum Receipt {
    /// A later start of the agent is known.
    Outdated,
    /// What comes before it is missing.
    Gap,
    /// It is taken; this is what it changes.
    Taken(Option<Stored>),
}

impl Store {
    /// The state of agents, and the records of the stack.
    pub(super) fn recover(file: &File) -> io::Result<(Store, Vec<Vec<u8>>)> {
        let mut store = Store::default();
        let mut records = Vec::<Vec<u8>>::new();
        let bytes = content(file)?;
        let mut rest = &bytes[..];
        while let Some(stored) = wire::take(&mut rest)? {
            if let Stored::Stack(Blob(record)) = &stored {
                if let Some(prefix) = Node::replaces(record) {
                    records.retain(|earlier| !earlier.starts_with(prefix));
                }
                records.push(record.to_vec());
            }
            store.apply(stored);
        }
        file.set_len((bytes.len() - rest.len()) as u64)?;
        Ok((store, records))
    }

    pub(super) fn apply(&mut self, stored: Stored) {
        match stored {
            // The stack has them in memory until the next boot.
            Stored::Stack(_) => {}
            Stored::Entries(agent, side, Piece { term, from, entries }) => {
                let journal = self.journals.entry((agent, side)).or_default();
                journal.term = term;
                journal.entries.truncate(from);
                journal.entries.extend(entries);
                journal.checkpoints.retain(|(position, _)| *position <= from);
                if side == Side::Copy {
                    self.apply(Stored::Promise(agent, term));
                }
            }
            Stored::Checkpoint(agent, snapshot) => {
                let journal = self.journals.entry((agent, Side::Own)).or_default();
                journal.checkpoints.insert(0, (journal.entries.len(), snapshot));
                journal.checkpoints.truncate(2);
            }
            Stored::Promise(agent, term) => {
                let promised = self.promises.entry(agent).or_default();
                *promised = term.max(*promised);
            }
        }
    }

    pub(super) fn entries(&self, agent: AgentId, side: Side) -> &[Entry] {
        self.journals.get(&(agent, side)).map_or(&[], |journal| &journal.entries)
    }

    /// The better of the two journals of an agent: that of the later start, then the longer.
    pub(super) fn best(&self, agent: AgentId) -> Option<Piece> {
        let both = [Side::Own, Side::Copy]
            .into_iter()
            .filter_map(|side| self.journals.get(&(agent, side)));
        let best = both.max_by_key(|journal| (journal.term, journal.entries.len()))?;
        Some(Piece { term: best.term, from: 0, entries: best.entries.clone() })
    }

    /// The change that makes a journal equal to `entries`.
    pub(super) fn replacement(
        &self,
        agent: AgentId,
        side: Side,
        term: Term,
        entries: &[Entry],
    ) -> Stored {
        let from = self
            .entries(agent, side)
            .iter()
            .zip(entries)
            .take_while(|(old, new)| old.id == new.id)
            .count();
        Stored::Entries(agent, side, Piece { term, from, entries: entries[from..].to_vec() })
    }

    /// Shipments may be repeated and overtake each other, so within a term a copy only grows.
    pub(super) fn receive(&self, agent: AgentId, piece: &Piece) -> Receipt {
        let held = self
            .journals
            .get(&(agent, Side::Copy))
            .filter(|copy| copy.term == piece.term)
            .map(|copy| copy.entries.len());
        match held {
            _ if self.promises.get(&agent).is_some_and(|promised| *promised > piece.term) => {
                Receipt::Outdated
            }
            Some(held) if piece.from <= held => {
                let new = piece.entries.get(held - piece.from..).filter(|new| !new.is_empty());
                Receipt::Taken(new.map(|new| {
                    Stored::Entries(
                        agent,
                        Side::Copy,
                        Piece { term: piece.term, from: held, entries: new.to_vec() },
                    )
                }))
            }
            None if piece.from == 0 => Receipt::Taken(Some(self.replacement(
                agent,
                Side::Copy,
                piece.term,
                &piece.entries,
            ))),
            Some(_) | None => Receipt::Gap,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    const AGENT: AgentId = AgentId(0);

    fn piece(epoch: u32, from: usize, ids: &[u64]) -> Piece {
        let entries = ids.iter().map(|id| Entry { id: *id, content: vec![7; 3].into() }).collect();
        Piece { term: Term { epoch, started: Instant::ZERO }, from, entries }
    }

    /// The copy after a shipment, if that was taken.
    fn ship(store: &mut Store, piece: &Piece) -> Option<Vec<u64>> {
        let Receipt::Taken(change) = store.receive(AGENT, piece) else { return None };
        change.into_iter().for_each(|change| store.apply(change));
        Some(store.entries(AGENT, Side::Copy).iter().map(|entry| entry.id).collect())
    }

    #[test]
    fn a_state_replica_takes_no_gap_and_loses_nothing_to_a_late_shipment() {
        let mut store = Store::default();
        assert_eq!(ship(&mut store, &piece(0, 1, &[2])), None);
        assert_eq!(ship(&mut store, &piece(0, 0, &[1, 2])), Some(vec![1, 2]));
        assert_eq!(ship(&mut store, &piece(0, 0, &[1])), Some(vec![1, 2]));
        assert_eq!(ship(&mut store, &piece(0, 1, &[2, 3])), Some(vec![1, 2, 3]));
        assert_eq!(ship(&mut store, &piece(0, 4, &[5])), None);
    }

    #[test]
    fn a_start_that_was_replaced_can_ship_nothing_more() {
        let mut store = Store::default();
        ship(&mut store, &piece(0, 0, &[1, 2]));
        store.apply(Stored::Promise(AGENT, piece(1, 0, &[]).term));
        assert_eq!(ship(&mut store, &piece(0, 2, &[3])), None);
        assert_eq!(ship(&mut store, &piece(1, 0, &[1, 4])), Some(vec![1, 4]));
    }

    #[test]
    fn a_change_that_was_cut_off_anywhere_is_removed_at_the_boot() {
        let first = wire::frame(&Stored::Stack(vec![1, 2].into()));
        let second = wire::frame(&Stored::Entries(AGENT, Side::Own, piece(0, 0, &[1])));
        for length in 0..=second.len() {
            let mut file = tempfile::tempfile().unwrap();
            file.write_all(&[&first, &second[..length]].concat()).unwrap();
            let (store, records) = Store::recover(&file).unwrap();
            let whole = usize::from(length == second.len());
            assert_eq!((records, store.entries(AGENT, Side::Own).len()), (vec![vec![1, 2]], whole));
            assert_eq!(content(&file).unwrap().len(), first.len() + whole * length);
        }
    }
}
