//! The search for the most severe faults: every site alone at the full budget, and then mutations
//! of the most severe faults so far. The caller runs the trials and says what is severe.

use std::collections::BTreeSet;

use hms_evolve::Rng;

use super::faults::{Fault, FaultSpace, Faults, LEVELS, Site, with_fault};

/// Faults that are tried at a time by default.
const BATCH: usize = 8;
/// The most severe faults, which are mutated.
const PARENTS: usize = 4;
/// Draws for one batch before the space counts as exhausted.
const DRAWS_MAX: usize = 50 * BATCH;

/// A search in progress.
pub(crate) struct Exploration<'a> {
    space: &'a FaultSpace,
    /// The faults that are still to be tried alone, the next one last.
    singles: Vec<Fault>,
    /// Faults that may still be proposed.
    left: usize,
    /// Faults that are tried at a time.
    pub(crate) batch: usize,
    proposed: BTreeSet<Faults>,
    /// Sets of sites that are not proposed together any more.
    settled: Vec<Vec<Site>>,
    /// The most severe first.
    rated: Vec<(Faults, f64)>,
    rng: Rng,
}

impl<'a> Exploration<'a> {
    /// A search that proposes `count` faults. Two thirds at most are the `sites`, in their order.
    pub(crate) fn new(space: &'a FaultSpace, sites: &[Site], count: usize, rng: Rng) -> Self {
        let sites = sites.iter().copied().take((2 * count).div_ceil(3));
        Exploration {
            space,
            singles: sites.rev().map(Fault::full).collect(),
            left: count,
            batch: BATCH,
            proposed: BTreeSet::new(),
            settled: Vec::new(),
            rated: Vec::new(),
            rng,
        }
    }

    /// Tries these faults before all others, and in addition to them.
    pub(crate) fn begin_with(&mut self, faults: Vec<Fault>) {
        self.left += faults.len();
        self.singles.extend(faults.into_iter().rev());
    }

    /// The next faults to try; none at the end.
    pub(crate) fn ask(&mut self) -> Vec<Faults> {
        let mut batch = Vec::new();
        for _ in 0..DRAWS_MAX {
            if batch.len() == self.batch.min(self.left) {
                break;
            }
            let faults = match self.singles.pop() {
                Some(fault) => vec![fault],
                None => self.mutant(),
            };
            let has = |site: &Site| faults.iter().any(|fault| fault.site == *site);
            let is_settled = self.settled.iter().any(|sites| sites.iter().all(has));
            if !is_settled && self.proposed.insert(faults.clone()) {
                batch.push(faults);
            }
        }
        self.left -= batch.len();
        batch
    }

    /// Notes how severe some faults are; 0 or less is harmless.
    pub(crate) fn tell(&mut self, faults: Faults, severity: f64) {
        let position = self.rated.partition_point(|(_, other)| *other >= severity);
        self.rated.insert(position, (faults, severity));
    }

    /// Notes that nothing more is to be learned from faults that include the sites of these.
    pub(crate) fn settle(&mut self, faults: &Faults) {
        self.settled.push(faults.iter().map(|fault| fault.site).collect());
    }

    /// The faults that were tried, the most severe first. Of those with the same sites, only the
    /// first is included.
    pub(crate) fn most_severe(&self) -> impl Iterator<Item = &(Faults, f64)> {
        let mut seen = BTreeSet::new();
        self.rated.iter().filter(move |(faults, _)| {
            seen.insert(faults.iter().map(|fault| fault.site).collect::<Vec<_>>())
        })
    }

    fn mutant(&mut self) -> Faults {
        let parents: Vec<Faults> = (self.most_severe().take(PARENTS))
            .filter(|(_, severity)| *severity > 0.0)
            .map(|(faults, _)| faults.clone())
            .collect();
        let rng = &mut self.rng;
        if parents.is_empty() || rng.chance(0.3) {
            return self.space.draw(rng);
        }
        let faults = parents[rng.below(parents.len())].clone();
        let mut fault = faults[rng.below(faults.len())];
        if faults.len() < self.space.budget.faults && rng.chance(0.6) {
            let mate = &parents[rng.below(parents.len())];
            let any = Fault::full(self.space.draw_one(rng).site);
            fault = if rng.chance(0.5) { mate[rng.below(mate.len())] } else { any };
        } else if fault.site.has_strength() && rng.chance(0.6) {
            // Stronger is not always more severe: two stacks may differ most where one just fails.
            fault.strength = 1 + rng.below(LEVELS.into()) as u8;
        } else {
            fault.duration = 1 + rng.below(LEVELS.into()) as u8;
        }
        with_fault(faults, fault)
    }
}
