//! The campaign that stands for a request with constraints, which only campaigns can keep.

use std::collections::BTreeSet;
use std::path::Path;

use hms_inputs::InputError;

use super::{SearchError, SearchPlan};
use crate::campaign::compared::GENERATIONS_MAX;
use crate::campaign::{CampaignError, Named, SearchCampaign, resolve};
use crate::goals::combination::NamedScenario;
use crate::goals::objective::Objective;
use crate::goals::{CLIENTS, DUPLICATES};

impl SearchCampaign {
    /// The genes, objectives, method, budget and seed of a plan, with the constraints of its request.
    pub(crate) fn of_request(plan: &SearchPlan) -> Result<SearchCampaign, SearchError> {
        let (inputs, request) = (plan.inputs(), &plan.request);
        let name = inputs.scenario().name.clone();
        let genes: BTreeSet<&str> = plan.genes().iter().map(|gene| gene.setting.name).collect();
        let genes = Vec::from_iter(genes);
        let mut objectives: Vec<&str> = plan.objectives().iter().map(Objective::column).collect();
        objectives.extend(objectives.is_empty().then_some(CLIENTS));
        let constraints = request.constraints.clone();
        let unconstrained = Vec::from_iter(request.allow_duplicate_writes.then_some(DUPLICATES));

        let mut search = request.method().keys();
        let trials = i64::try_from(plan.search_trials).unwrap_or(i64::MAX);
        search.insert("trials".to_owned(), trials.into());
        search.insert("generations".to_owned(), GENERATIONS_MAX.into());
        search.entry("population").or_insert((plan.settings.population as i64).into());

        let (title, stack) = (plan.name(), plan.baseline.clone());
        let (scenarios, seed) = (vec![name.clone()], plan.seed.0.to_string());
        let file = toml::toml! {
            version = 1
            name = title
            scenarios = scenarios
            stack = stack
            presets = []
            genes = genes
            objectives = objectives
            constraints = constraints
            unconstrained = unconstrained
            search = search
            seeds = { root = seed }
        };
        let named = Named {
            base: inputs.stack().clone(),
            scenarios: vec![NamedScenario { name, inputs: inputs.clone() }],
            phases: Vec::new(),
            presets: Vec::new(),
        };
        resolve(Path::new(&plan.name()), file.to_string(), Some(named)).map_err(without_place)
    }
}

/// The first mistake with what would be right. Its line is of a text that the user has never seen.
fn without_place(error: CampaignError) -> SearchError {
    SearchError::Request(match &error {
        CampaignError::Input(InputError::Wrong { problems, .. }) if !problems.is_empty() => {
            let first = &problems[0];
            let expected = first.expected.iter().map(|text| format!("; expected {text}"));
            let help = first.help.iter().map(|text| format!("; {text}"));
            first.message.clone() + &expected.chain(help).collect::<String>()
        }
        _ => error.to_string(),
    })
}
