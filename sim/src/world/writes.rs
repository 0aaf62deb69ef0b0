//! Counts the requests of clients for which a write is executed more than once.
//!
//! A write counts as executed when its work and its wait are over, whatever becomes of its
//! response. It is known by its content id, which no retry changes.

use std::collections::BTreeSet;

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
    newer: BTreeSet<u64>,
    older: BTreeSet<u64>,
}

impl RecentIds {
    /// Returns whether the id is new.
    fn insert(&mut self, id: u64, now: Instant) -> bool {
        if now - self.since > REMEMBERED {
            self.older = std::mem::take(&mut self.newer);
            self.since = now;
        }
        self.newer.insert(id) && !self.older.contains(&id)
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
