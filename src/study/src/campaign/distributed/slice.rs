//! Runs a share of a plan's batches. Threads take trials across the ends of batches, so none waits
//! for a batch to be complete.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use super::{Commit, Plan, PlanError, PlanFolder, shard};
use crate::campaign::workers::{Made, Step, make_all};

/// `i/n`: every n-th batch, beginning with the i-th (from 1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slice {
    index: usize,
    count: usize,
}

impl Slice {
    /// All batches.
    pub const WHOLE: Slice = Slice { index: 1, count: 1 };
}

impl FromStr for Slice {
    type Err = String;

    fn from_str(text: &str) -> Result<Slice, String> {
        let numbers = |(index, count): (&str, &str)| {
            Some(Slice { index: index.parse().ok()?, count: count.parse().ok()? })
        };
        let slice = text
            .split_once('/')
            .and_then(numbers)
            .filter(|slice| (1..=slice.count).contains(&slice.index));
        slice.ok_or_else(|| "a slice is I/N with I from 1 to N, such as 2/8".to_owned())
    }
}

/// What a process has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SliceReport {
    /// Batches that it was the first to store.
    pub stored: usize,
    /// Batches that were there with the same results.
    pub confirmed: usize,
    /// Trials of both.
    pub trials: usize,
    /// Those of them that failed.
    pub failed: usize,
    /// Wall time in these trials, summed over the threads.
    pub in_trials: Duration,
}

impl Plan {
    /// Runs one batch on one thread, and returns its file for [`PlanFolder::commit`]; `None` if
    /// `watch` has stopped it.
    ///
    /// # Errors
    /// If no thread can be started.
    pub fn run_batch(
        &self,
        batch: usize,
        watch: &(dyn Fn(&Step<'_>) -> bool + Sync),
    ) -> Result<Option<Vec<u8>>, PlanError> {
        let mut file = None;
        self.run(&[batch], 1, watch, |batch, made| {
            file = Some(shard::encode(self, batch, made));
            Ok(())
        })?;
        Ok(file)
    }

    fn run(
        &self,
        batches: &[usize],
        jobs: usize,
        watch: &(dyn Fn(&Step<'_>) -> bool + Sync),
        mut complete: impl FnMut(usize, Vec<Made>) -> Result<(), PlanError>,
    ) -> Result<(), PlanError> {
        self.check_version()?;
        let places =
            batches.iter().flat_map(|batch| self.trials(*batch)).map(|number| self.place(number));
        make_all(self.campaign(), places, jobs, watch, |receiver| {
            let mut open: BTreeMap<usize, Vec<Made>> = BTreeMap::new();
            for made in receiver {
                let batch = self.number(made.finished.index) / self.batch_size();
                let mut trials = open.remove(&batch).unwrap_or_default();
                trials.push(made);
                if trials.len() == self.trials(batch).len() {
                    complete(batch, trials)?;
                } else {
                    open.insert(batch, trials);
                }
            }
            Ok(())
        })
    }
}

impl PlanFolder {
    /// The batches of a slice that are missing; with `audit`, those that are stored.
    ///
    /// # Errors
    /// Those of [`PlanFolder::status`] and [`Plan::check_version`].
    pub fn batches(&self, slice: Slice, audit: bool) -> Result<Vec<usize>, PlanError> {
        self.plan.check_version()?;
        let status = self.status()?;
        let mut batches = if audit { status.stored } else { status.missing };
        batches.retain(|batch| batch % slice.count == slice.index - 1);
        Ok(batches)
    }

    /// Runs these batches on `jobs` threads (0: one per core) and commits each. `watch` returns
    /// false to stop; batches that are not complete are then dropped.
    ///
    /// # Errors
    /// Those of [`PlanFolder::commit`].
    pub fn run(
        &self,
        batches: &[usize],
        jobs: usize,
        watch: &(dyn Fn(&Step<'_>) -> bool + Sync),
    ) -> Result<SliceReport, PlanError> {
        let mut report = SliceReport::default();
        self.plan.run(batches, jobs, watch, |batch, made| {
            report.trials += made.len();
            report.failed +=
                made.iter().filter(|trial| trial.finished.end.reason().is_some()).count();
            report.in_trials += made.iter().map(|trial| trial.took).sum();
            match self.commit(batch, &shard::encode(&self.plan, batch, made))? {
                Commit::Stored => report.stored += 1,
                Commit::Confirmed => report.confirmed += 1,
            }
            Ok(())
        })?;
        Ok(report)
    }
}
