//! Counts the requests of clients for which a write is executed more than once.
//!
//! A write counts as executed when its work and its wait are over, whatever becomes of its
//! response. It is known by its content id, which no retry changes.

use std::collections::BTreeSet;

use hashbrown::hash_table::{Entry, HashTable};
use hms_machine::{Duration, Instant, Machine, ServiceId};
use hms_scenario::model::Scenario;

use super::World;
use super::event::JobKey;

/// An id is remembered for at least this long, which bounds the memory of a long run. Retries
/// follow each other far sooner.
const REMEMBERED: Duration = Duration::from_secs(3_600);

/// The bits that number the requests of one load.
const ORDINAL_BITS: u32 = 40;

/// The id that a client's request hands to all calls that are made for it. It tells the load.
pub(super) fn root_of(load: usize, ordinal: u64) -> u64 {
    (load as u64 + 1) << ORDINAL_BITS | ordinal
}

/// The writes of a run.
#[derive(Clone, Debug)]
pub(super) struct Writes {
    /// See [`Scenario::writes`].
    pub(super) operations: BTreeSet<(ServiceId, usize)>,
    executed: RecentIds,
    /// The requests of clients that have been counted.
    counted: RecentIds,
}

impl Writes {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Writes {
            operations: scenario.writes(),
            executed: RecentIds::default(),
            counted: RecentIds::default(),
        }
    }
}

#[derive(Clone, Debug, Default)]
struct RecentIds {
    since: Instant,
    /// Nothing iterates over these, so their order reaches no result.
    newer: HashTable<u64>,
    older: HashTable<u64>,
}

impl RecentIds {
    /// Returns whether the id is new.
    fn insert(&mut self, id: u64, now: Instant) -> bool {
        if now - self.since > REMEMBERED {
            self.older = std::mem::take(&mut self.newer);
            self.since = now;
        }
        // The ids of a load are consecutive, and the table needs high bits that differ.
        let hash = |id: &u64| id.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let is_id = |other: &u64| *other == id;
        let Entry::Vacant(entry) = self.newer.entry(hash(&id), is_id, hash) else { return false };
        entry.insert(id);
        self.older.find(hash(&id), is_id).is_none()
    }
}

impl<M: Machine> World<M> {
    pub(super) fn note_write(&mut self, key: JobKey, now: Instant) {
        let job = &self.jobs[key];
        let is_repeated = !self.writes.executed.insert(job.content, now);
        if is_repeated
            && self.writes.counted.insert(job.root, now)
            && now >= Instant::ZERO + self.scenario.run.warmup
        {
            *self.recorder.duplicate_writes.get_or_insert(0) += 1;
            // The calls of a start or a probe belong to no load.
            let load = ((job.root >> ORDINAL_BITS) as usize).checked_sub(1);
            if let Some(load) = load.and_then(|load| self.recorder.loads.get_mut(load)) {
                load.duplicate_writes += 1;
            }
        }
    }
}
