//! How fast a search adapted to changed conditions: for each phase, how many generations it took
//! until its best was within 5 % of the optimum.
//!
//! The search's own figures cannot show this, since each generation has its own seeds. So the best
//! of every generation runs afterwards on the same seeds, which the search has not seen, under the
//! conditions of its phase; and so does the best from before the change. The optimum is the least
//! loss that is seen there: of any of these, and of a new search under these conditions with as
//! many generations, which costs as much again.

use hms_stack::Configuration;
use hms_study::outcomes::Stopped;

use super::Analyst;

/// The distance from the optimum at which it counts as reached.
const NEAR: f64 = 0.05;
/// Seeds at most.
pub(crate) const SEEDS_MAX: usize = 40;

/// A phase, and how well the search adapted to it.
#[derive(Clone, Debug, PartialEq)]
pub struct Adaptation {
    /// The first generation under them.
    pub begin: u64,
    /// Loss of the best configuration from before the change; `None` for the first phase.
    pub before: Option<f64>,
    /// Loss of the best of each generation; `None` if its trials fail.
    pub bests: Vec<Option<f64>>,

    /// Loss of the result of a new search; `None` for the first phase, and if it found nothing.
    pub fresh: Option<f64>,
    /// Seeds of these losses.
    pub seeds: usize,
}

impl Adaptation {
    /// Generations until the best was near the least known loss; 0 if the best from before the
    /// change already was; `None` if it never was.
    pub fn back(&self) -> Option<usize> {
        let optimum = self.bests.iter().copied().chain([self.fresh]).flatten().reduce(f64::min)?;
        let mut losses = [&self.before].into_iter().chain(&self.bests);
        losses.position(|loss| loss.is_some_and(|loss| loss <= optimum + NEAR * optimum.abs()))
    }
}

impl Analyst<'_> {
    /// Measures the leader of each generation in its phase, if there are several. `fresh` has the loss
    /// of a new search in each.
    pub(crate) fn adaptation(
        &self,
        leaders: &[Configuration],
        fresh: &[Option<f64>],
    ) -> Result<Vec<Adaptation>, Stopped> {
        let (seeds, starts) = (self.first_seeds(SEEDS_MAX), self.trials.plan.phase_starts());
        let mut found = Vec::new();
        for (phase, &begin) in starts.iter().enumerate().filter(|_| starts.len() > 1) {
            let trials = self.trials.for_verdict_in(phase)?;
            let losses = |stacks: &[Configuration]| -> Result<Vec<Option<f64>>, Stopped> {
                let loss =
                    |row: &Vec<_>| self.study.goals.evaluate(row).objectives.first().copied();
                Ok(trials.measure(stacks, seeds)?.iter().map(loss).collect())
            };
            let end = starts.get(phase + 1).copied().unwrap_or(u64::MAX);
            let [first, last] = [begin, end].map(|start| start.min(leaders.len() as u64) as usize);
            found.push(Adaptation {
                begin,
                before: losses(&leaders[first.saturating_sub(1)..first])?.pop().flatten(),
                bests: losses(&leaders[first..last])?,
                fresh: fresh[phase],
                seeds: seeds.len(),
            });
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_has_adapted_when_its_best_is_near_the_least_known_loss() {
        let bests = [9.0, 4.2, 4.0, 4.1].map(Some).to_vec();
        let adaptation =
            |before, fresh| Adaptation { begin: 5, before, bests: bests.clone(), fresh, seeds: 8 };

        assert_eq!(adaptation(None, None).back(), Some(2), "4.2 is within 5 % of 4");
        assert_eq!(adaptation(Some(20.0), Some(3.9)).back(), Some(3));
        assert_eq!(
            adaptation(Some(20.0), Some(3.0)).back(),
            None,
            "a fresh search was better by far"
        );
        assert_eq!(adaptation(Some(4.1), None).back(), Some(0), "nothing had to be found");
        assert_eq!(Adaptation { bests: Vec::new(), ..adaptation(None, None) }.back(), None);
    }
}
