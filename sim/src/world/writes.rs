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
        }
    }
}
