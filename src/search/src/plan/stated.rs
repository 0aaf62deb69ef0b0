//! The plan that a campaign states.

use std::sync::Arc;

use hms_inputs::InputError;
use hms_study::outcomes::{Stopped, Table};
use hms_study::trials::Measured;

use super::criteria::Criteria;
use super::method::Shape;
use super::request::Request;
use super::sizes::Sizes;
use super::{Parts, SearchError, SearchPlan};
use crate::campaign::SearchCampaign;
use crate::campaign::settings::PAIRS_MIN;
use crate::goals::evaluator::{NamedScenario, Units};

impl SearchPlan {
    /// The search that a campaign states, with or without the stress test.
    ///
    /// # Errors
    /// If a scenario is not valid in one of the other conditions.
    pub fn of_campaign(campaign: &SearchCampaign, stress: bool) -> Result<SearchPlan, InputError> {
        let settings = campaign.settings.clone();
        let inputs = |scenario: &NamedScenario| {
            scenario
                .inputs
                .with_stack(campaign.genes.base().clone())
                .with_seed(settings.master_seed)
        };
        let phases = Vec::from_iter(
            campaign.scenarios_by_phase().iter().map(|all| all.iter().map(inputs).collect()),
        );
        let plan = SearchPlan::of_parts(Parts {
            phases,
            baseline: &campaign.baseline,
            request: Request { no_stress: !stress, ..Request::default() },
            space: campaign.space.clone(),
            criteria: Criteria::of_campaign(campaign),
            settings,
            shape: Shape { is_campaign: true, has_episodes: false, sizes: Sizes::default() },
        })?;
        Ok(SearchPlan { campaign: Some(Arc::new(campaign.clone())), ..plan })
    }

    /// Its campaign, for the stages that only a campaign has.
    pub(crate) fn stated_campaign(&self) -> &Arc<SearchCampaign> {
        self.campaign.as_ref().expect("only a campaign has this stage")
    }

    /// The phase of a generation; the last one once the budget `is_spent`.
    pub(crate) fn phase_of(&self, generation: u64, is_spent: bool) -> usize {
        let later = self.campaign().into_iter().flat_map(|campaign| &campaign.phases);
        later.filter(|phase| is_spent || phase.generation <= generation).count()
    }

    /// The units of relative losses in a phase; none if losses count as they are.
    pub(crate) fn units(&self, phase: usize, table: &Table<'_>) -> Result<Units, Stopped> {
        match self.campaign() {
            Some(campaign) => Ok(campaign.evaluator_in(phase, table)?.units),
            None => Ok(Units::new()),
        }
    }

    /// Checks that the baseline's first measurements give what a campaign's goals need.
    pub(crate) fn check_baseline(&self, measurements: &[Measured]) -> Result<(), SearchError> {
        let Some(campaign) = self.campaign() else { return Ok(()) };
        let Some(reason) = campaign.baseline_failure(measurements, self.seed)? else {
            return Ok(());
        };
        let name = &campaign.name;
        Err(self.baseline_error(format!(
            "{name}: nothing was chosen, since the baseline fails: {reason}"
        )))
    }

    /// About how many trials it takes if nothing is found, and if no candidate is stopped early.
    pub fn trials_range(&self) -> (u64, u64) {
        let settings = &self.settings;
        let candidates = settings
            .generations
            .saturating_mul((settings.population * self.scenarios().len()) as u64);
        let search =
            |seeds| candidates.saturating_mul(seeds).min(settings.trials.unwrap_or(u64::MAX));
        let least = search(settings.first_seeds())
            + (settings.validation + settings.held_out) * self.scenarios().len() as u64;
        (
            least,
            self.expected_trials()
                + search(settings.most_seeds()).saturating_sub(self.search_trials),
        )
    }
}

/// Says so if no gain of a campaign can be confirmed.
pub(super) fn too_few_held_out(campaign: &SearchCampaign) -> Option<String> {
    // Holm's correction needs half the p-value, and so one seed more, for twice the objectives.
    let needed = PAIRS_MIN as u32 + campaign.goals.targets.len().next_power_of_two().ilog2();
    (campaign.settings.held_out < u64::from(needed)).then(|| {
        format!("Raise `seeds.held_out` to at least {needed}, or no gain may be significant.")
    })
}

/// What to change in a campaign that recommends nothing.
pub(crate) fn next_steps(campaign: &SearchCampaign) -> Vec<String> {
    let mut steps = Vec::from_iter(too_few_held_out(campaign));
    steps.push(
        "More `genes`, such as `timeout` or `replicas`, or more `generations` may gain.".to_owned(),
    );
    steps
}
