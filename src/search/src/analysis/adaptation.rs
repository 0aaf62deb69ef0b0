//! How fast a search adapted to changed conditions: for each phase, how many generations it took
//! until its best was within 5 % of the optimum.
//!
//! The search's own figures cannot show this, since each generation has its own seeds. So the best
//! of every generation runs afterwards on the same seeds, which the search has not seen, under the
//! conditions of its phase; and so does the best from before the change. The optimum is the least
//! loss that is seen there: of any of these, and of a new search under these conditions with as
//! many generations, which costs as much again.

use hms_machine::Seed;
use hms_stack::Configuration;

use crate::campaign::SearchCampaign;
use crate::evaluation::{Evaluator, Stopped};
use crate::search::stated::{Progress, control_search};

/// The distance from the optimum at which it counts as reached.
pub(crate) const NEAR: f64 = 0.05;
/// Seeds at most.
pub(crate) const SEEDS_MAX: usize = 40;

/// A phase, and how well the search adapted to it.
#[derive(Clone, Debug, PartialEq)]
pub struct Adaptation {
    /// The first generation under them.
    pub begin: u64,
    /// Loss of the best configuration from before the change; `None` for the first phase.
    pub before: Option<f64>,
    /// Loss of the best after this many generations under them; generations without one that meets
    /// the constraints are left out.
    pub bests: Vec<(u64, f64)>,
    /// Generations that were completed under them.
    pub generations: u64,
    /// Loss of the result of a new search; `None` for the first phase, and if it found nothing.
    pub fresh: Option<f64>,
    /// Seeds of these losses.
    pub seeds: usize,
}

impl Adaptation {
    /// The least known loss.
    pub fn optimum(&self) -> Option<f64> {
        self.bests.iter().map(|best| best.1).chain(self.fresh).reduce(f64::min)
    }

    /// Generations until the best was near the optimum; 0 if the best from before the change
    /// already was; `None` if it never was.
    pub fn back(&self) -> Option<u64> {
        let optimum = self.optimum()?;
        let near = |loss: f64| loss <= optimum + NEAR * optimum.abs();
        if self.before.is_some_and(near) {
            return Some(0);
        }
        self.bests.iter().find(|best| near(best.1)).map(|best| best.0)
    }
}

/// Measures how a search adapted; `evaluators` are those of the phases, in order. `show` gets the
/// progress of the new searches.
///
/// # Errors
/// [`Stopped`].
pub(crate) fn measure_adaptation(
    campaign: &SearchCampaign,
    evaluators: &[Evaluator<'_>],
    leaders: &[Configuration],
    seeds: &[Seed],
    show: &mut dyn FnMut(Progress),
) -> Result<Vec<Adaptation>, Stopped> {
    let seeds = &seeds[..seeds.len().min(SEEDS_MAX)];
    let mut found = Vec::new();
    for (phase, evaluator) in evaluators.iter().enumerate() {
        let (begin, end) = campaign.span(phase);
        let loss = |configuration: &Configuration| -> Result<Option<f64>, Stopped> {
            let cells = evaluator.measure(std::slice::from_ref(configuration), seeds)?;
            Ok(campaign.goals.evaluate(&cells[0]).objectives.first().copied())
        };
        let before = match leaders.iter().take(begin as usize).next_back() {
            Some(leader) => loss(leader)?,
            None => None,
        };
        let mut bests = Vec::new();
        for (generation, leader) in (begin..end).zip(leaders.iter().skip(begin as usize)) {
            bests.extend(loss(leader)?.map(|loss| (generation - begin + 1, loss)));
        }
        let fresh = if phase > 0 {
            let mut campaign = campaign.without_phases(evaluator.scenarios());
            campaign.settings.generations = end - begin;
            (campaign.settings.trials, campaign.settings.patience, campaign.settings.target) =
                (None, None, None);
            match control_search(&campaign, &[], evaluator, &mut *show)?.1 {
                Some(knee) => loss(&knee)?,
                None => None,
            }
        } else {
            None
        };
        let complete = end.min(leaders.len() as u64).saturating_sub(begin);
        found.push(Adaptation {
            begin,
            before,
            bests,
            generations: complete,
            fresh,
            seeds: seeds.len(),
        });
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_has_adapted_when_its_best_is_near_the_least_known_loss() {
        let adaptation = |before, fresh| Adaptation {
            begin: 5,
            before,
            bests: vec![(1, 9.0), (2, 4.2), (3, 4.0), (4, 4.1)],
            generations: 4,
            fresh,
            seeds: 8,
        };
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
