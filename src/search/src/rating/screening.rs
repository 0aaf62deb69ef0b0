//! Quick looks at a candidate under the faults of the stress test, in the gate's terms.

use std::ops::Range;

use hms_machine::Seed;
use hms_study::outcomes::{Figure, Stopped, ranked};

use super::trials::Trials;
use crate::genes::space::Changes;
use crate::plan::tolerance::Evidence;
use crate::stress::counter_cases::{PASSING_LEVELS, at_level};
use crate::stress::faults::{Faults, Site, with_fault};

/// From this [size](FaultRise::size) on, a stall of another length may be rejected.
const SUSPICIOUS_SIZE: f64 = 0.4;
/// Between these, one seed does not tell whether the gate rejects it.
const DOUBTFUL_SIZES: Range<f64> = 0.6..2.0;

/// By how much a candidate is worse than the baseline under some faults.
#[derive(Clone, Debug)]
pub(crate) struct FaultRise {
    pub(crate) faults: Faults,
    /// As a multiple of what the gate rejects. In points, the greatest rises are where the baseline
    /// fails much too, and those are seldom harm.
    pub(crate) size: f64,
    /// Whether it reaches the threshold for *worse*.
    pub(crate) is_worse: bool,
}

impl FaultRise {
    /// Its size, or 0 if it is not even *worse*.
    pub(crate) fn severity(&self) -> f64 {
        if self.is_worse { self.size } else { 0.0 }
    }
}

impl Trials<'_> {
    /// Screens a candidate: runs it under each set of faults on one seed.
    pub(crate) fn screen(
        &mut self,
        candidate: &Changes,
        all: &[Faults],
    ) -> Result<Vec<FaultRise>, Stopped> {
        let seeds = self.plan.seeds.of_attack();
        let sites = &self.plan.faults.sites;

        // The seed depends on the faults alone, so that later attacks find the baseline's trials.
        let seed_of = |faults: &Faults| {
            let position = sites.iter().position(|site| *site == faults[0].site);
            std::slice::from_ref(&seeds[position.unwrap_or(0) % seeds.len()])
        };
        let batches: Vec<_> = all.iter().map(|faults| (faults, seed_of(faults))).collect();
        self.rises(candidate, &batches)
    }

    /// Like [`Trials::screen`], but on all seeds of an attack.
    pub(crate) fn look_closer(
        &mut self,
        candidate: &Changes,
        all: &[Faults],
    ) -> Result<Vec<FaultRise>, Stopped> {
        let seeds = self.plan.seeds.of_attack();
        let batches: Vec<_> = all.iter().map(|faults| (faults, &seeds[..])).collect();
        self.rises(candidate, &batches)
    }

    /// Runs a candidate in each batch, and compares its errors and collapses with the baseline's.
    fn rises(
        &mut self,
        candidate: &Changes,
        batches: &[(&Faults, &[Seed])],
    ) -> Result<Vec<FaultRise>, Stopped> {
        self.run(std::slice::from_ref(candidate), batches)?;

        let of_batch = |&(faults, seeds): &(&Faults, &[Seed])| {
            let paired = self.paired(candidate, (faults, seeds));
            let rises = [Figure::Errors, Figure::Collapse].map(|figure| paired.worst(figure));
            let size = |rise| self.plan.method.tolerance.size(rise, Evidence::under(faults));
            FaultRise {
                faults: faults.clone(),
                size: rises.iter().map(size).fold(0.0, f64::max),
                is_worse: rises.iter().any(|rise| rise.severity().is_some()),
            }
        };
        Ok(batches.iter().map(of_batch).collect())
    }
}

/// A stall, a pause or a delay whose length is open, and the faults beside it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Stall {
    pub(crate) site: Site,
    others: Faults,
}

impl Stall {
    /// The last of these faults that is one.
    pub(crate) fn among(faults: &Faults) -> Option<Stall> {
        let site = faults.iter().rfind(|fault| at_level(fault.site, 1).is_some())?.site;
        let others = faults.iter().copied().filter(|fault| fault.site != site).collect();
        Some(Stall { site, others })
    }

    pub(super) fn faults(&self, level: u8) -> Faults {
        with_fault(self.others.clone(), at_level(self.site, level).expect("it is a stall"))
    }

    /// Screens a candidate at the length that hurts it most.
    ///
    /// That is the shortest at which it reacts: users pay for the needless restart in full, and
    /// would have lost least by waiting. A bisection finds it below the worst of a few lengths.
    pub(crate) fn at_worst_length(
        &self,
        trials: &mut Trials<'_>,
        candidate: &Changes,
    ) -> Result<FaultRise, Stopped> {
        let coarse = trials.screen(candidate, &PASSING_LEVELS.map(|level| self.faults(level)))?;
        let (at, mut worst) =
            ranked(coarse.into_iter().enumerate(), |(_, rise)| rise.size).remove(0);

        let mut reacts = PASSING_LEVELS[at];
        let mut waits = at.checked_sub(1).map_or(0, |below| PASSING_LEVELS[below]);
        while worst.size >= SUSPICIOUS_SIZE && waits + 1 < reacts {
            let level = waits.midpoint(reacts);
            let rise = trials.screen(candidate, &[self.faults(level)])?.remove(0);
            let has_reacted = 2.0 * rise.size >= worst.size;
            if has_reacted {
                reacts = level;
            } else {
                waits = level;
            }
            if rise.size > worst.size {
                worst = rise;
            }
        }
        Ok(worst)
    }

    /// Between a half and 1 if the gate would reject a candidate for it, and otherwise 0.
    pub(super) fn excess(
        &self,
        trials: &mut Trials<'_>,
        candidate: &Changes,
    ) -> Result<f64, Stopped> {
        let mut worst = self.at_worst_length(trials, candidate)?;
        if DOUBTFUL_SIZES.contains(&worst.size) {
            // These are the gate's first seeds, so it will mostly agree.
            let seeds = trials.plan.seeds.of_stress_test(trials.plan.seeds.stress);
            worst = trials.rises(candidate, &[(&worst.faults, &seeds)])?.remove(0);
        }
        Ok(if worst.size >= 1.0 { 1.0 - 0.5 / worst.size } else { 0.0 })
    }
}
