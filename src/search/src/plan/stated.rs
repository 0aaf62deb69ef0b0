//! The plan that a campaign states.

use std::sync::Arc;

use hms_inputs::InputError;
use hms_study::presets::Preset;
use hms_study::trials::Measured;

use super::criteria::Criteria;
use super::method::Shape;
use super::request::Request;
use super::{Parts, SearchError, SearchPlan};
use crate::campaign::SearchCampaign;
use crate::campaign::compared::Compared;
use crate::campaign::settings::PAIRS_MIN;
use crate::campaign::variant::Variant;
use crate::goals::combination::NamedScenario;
use crate::storage::EvolveError;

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
        let later = campaign.phases.iter().map(|phase| &phase.scenarios);
        let phases = [&campaign.scenarios].into_iter().chain(later);
        let plan = SearchPlan::of_parts(Parts {
            phases: phases.map(|all| all.iter().map(inputs).collect()).collect(),
            baseline: &campaign.baseline,
            request: Request { no_stress: !stress, ..Request::default() },
            space: campaign.space.clone(),
            criteria: Criteria::of_campaign(campaign),
            settings,
            shape: Shape { is_campaign: true, has_episodes: false, is_sliced: false },
        })?;
        Ok(SearchPlan { campaign: Some(Arc::new(campaign.clone())), ..plan })
    }

    /// The stacks from which it starts besides the baseline, and with which it is compared.
    pub(crate) fn presets(&self) -> &[Preset] {
        self.campaign().map_or(&[], |campaign| &campaign.presets)
    }

    /// The scenarios of the verdict with their names.
    pub(crate) fn named_scenarios(&self) -> Vec<NamedScenario> {
        let named = |(at, inputs): (usize, &hms_inputs::Inputs)| {
            let of_file = self.campaign().map(|campaign| &campaign.scenarios[at].name);
            let name = of_file.unwrap_or(&inputs.scenario().name).clone();
            NamedScenario { name, inputs: inputs.clone() }
        };
        self.scenarios().iter().enumerate().map(named).collect()
    }

    /// The first generation of each phase.
    pub(crate) fn phase_starts(&self) -> Vec<u64> {
        let later = self.campaign().into_iter().flat_map(|campaign| &campaign.phases);
        let later = later.take(self.last_phase()).map(|phase| phase.generation);
        [0].into_iter().chain(later).collect()
    }

    /// The phase of a generation; the last one once the budget `is_spent`.
    pub(crate) fn phase_of(&self, generation: u64, is_spent: bool) -> usize {
        self.phase_starts()[1..].iter().filter(|start| is_spent || **start <= generation).count()
    }

    /// Whether its result gets a [`Study`](crate::Study).
    pub(crate) fn is_studied(&self) -> bool {
        self.campaign.is_some() || self.analysis.is_some()
    }

    /// Checks that the baseline's first measurements give what a campaign's goals need.
    pub(crate) fn check_baseline(&self, measurements: &[Measured]) -> Result<(), SearchError> {
        let Some(campaign) = self.campaign() else { return Ok(()) };
        let Some(reason) = campaign.goals.evaluate(measurements).failure else { return Ok(()) };

        let mut constraints = campaign.goals.constraints.iter();
        Err(match constraints.find(|constraint| constraint.base && !constraint.standing) {
            Some(constraint) => SearchError::Folder(EvolveError::BaseFails {
                campaign: campaign.path.clone(),
                master_seed: self.seed.0,
                constraint: constraint.text.clone(),
                reason,
            }),
            None => self.baseline_error(format!(
                "{}: nothing was chosen, since the baseline fails: {reason}",
                campaign.name
            )),
        })
    }

    /// What messages call it: the file of its campaign, or its scenario.
    pub(crate) fn source(&self) -> String {
        match self.campaign() {
            Some(campaign) => campaign.path.display().to_string(),
            None => self.inputs().scenario().name.clone(),
        }
    }

    /// The algorithms that it compares, in place of one search.
    pub fn compared(&self) -> Option<&Compared> {
        self.campaign()?.compared.as_ref()
    }

    /// One search of that comparison. It has no stress test.
    pub(crate) fn repetition(
        &self,
        variant: &Variant,
        number: u32,
    ) -> Result<SearchPlan, SearchError> {
        let campaign =
            self.campaign().expect("only a campaign compares").repetition(variant, number);
        let campaign = campaign.map_err(|error| SearchError::Request(error.to_string()))?;
        Ok(SearchPlan::of_campaign(&campaign, false)?)
    }

    /// The text of its campaign, if it has one.
    pub(crate) fn text(&self) -> Option<&str> {
        self.campaign().map(|campaign| campaign.text.as_str())
    }

    /// The name of its campaign, if it has one.
    pub(crate) fn campaign_name(&self) -> Option<String> {
        self.campaign().map(|campaign| campaign.name.clone())
    }

    /// About how many trials it takes if nothing is found, and if no candidate is stopped early.
    pub fn trials_range(&self) -> (u64, u64) {
        if let Some(most) = self.trials_max() {
            return (self.expected_trials(), most);
        }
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
