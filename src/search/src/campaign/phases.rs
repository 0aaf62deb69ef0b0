//! Phases of a campaign: conditions that change while a search runs, such as other faults, another
//! load or other latencies.

use super::SearchCampaign;
use crate::goals::evaluator::NamedScenario;

/// Conditions from a generation on.
#[derive(Clone, Debug)]
pub struct CampaignPhase {
    /// The first generation under them; 0 is that of the baseline.
    pub generation: u64,
    /// The scenarios as they are then.
    pub scenarios: Vec<NamedScenario>,
}

impl SearchCampaign {
    /// The first generation of a phase, by its number from 0, and the first after it.
    pub(crate) fn span(&self, phase: usize) -> (u64, u64) {
        let begin = |place: usize| self.phases.get(place).map(|phase| phase.generation);
        let first = if phase == 0 { 0 } else { begin(phase - 1).unwrap_or(0) };
        (first, begin(phase).unwrap_or(self.settings.generations + 1))
    }

    /// The scenarios of each phase, from the first on.
    pub(crate) fn scenarios_by_phase(&self) -> Vec<&[NamedScenario]> {
        let later = self.phases.iter().map(|phase| phase.scenarios.as_slice());
        [self.scenarios.as_slice()].into_iter().chain(later).collect()
    }

    /// The scenarios on which the choice is made: the last.
    pub(crate) fn last_scenarios(&self) -> &[NamedScenario] {
        self.phases.last().map_or(&self.scenarios, |phase| &phase.scenarios)
    }
}
