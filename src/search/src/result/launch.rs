//! What a search was asked for. With it, a folder can continue by itself.

use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::Path;

use hms_inputs::files::{self, FileError};
use hms_inputs::{Inputs, SideFile, Texts};
use hms_machine::Seed;
use hms_trial::Detail;
use serde::{Deserialize, Serialize};

use crate::campaign::compared::without_method;
use crate::campaign::variant::Variant;
use crate::campaign::{Frozen, SearchCampaign};
use crate::plan::change::{StoredChange, stored_changes};
use crate::plan::request::Request;
use crate::plan::{SearchError, SearchPlan};
use crate::storage::LAUNCH;
use crate::storage::no_recommendation::NoRecommendation;

use super::upgrade;

/// The inputs of a search.
#[derive(Clone, Debug)]
pub struct Launch {
    /// The scenario with the baseline and the seed.
    pub inputs: Inputs,
    /// The name of the baseline.
    pub baseline: String,
    /// Objectives, genes, algorithm and budget.
    pub request: Request,
    /// The changes that it tries first.
    pub start: Vec<StoredChange>,
    /// The campaign that states it, if any.
    pub campaign: Option<SearchCampaign>,
}

#[derive(Serialize, Deserialize)]
struct StoredLaunch {
    scenario: String,
    files: Vec<(String, String)>,
    stack: String,
    /// As text, since many readers of JSON round large numbers.
    seed: String,
    baseline: String,
    request: Request,
    start: Vec<StoredChange>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    campaign: Option<Frozen>,
}

impl Launch {
    /// Reads a folder; `None` if it has neither inputs nor a result.
    ///
    /// # Errors
    /// [`NoRecommendation::Unreadable`].
    pub fn read(folder: &Path) -> Result<Option<Launch>, NoRecommendation> {
        let path = folder.join(LAUNCH);
        if !path.is_file() {
            return upgrade::launch(folder);
        }
        let launch = Launch::of_file(&path).map(Some);
        launch.map_err(|error| NoRecommendation::Unreadable { path, cause: error.to_string() })
    }

    fn of_file(path: &Path) -> Result<Launch, Box<dyn std::error::Error>> {
        let mut stored: StoredLaunch = serde_json::from_slice(&fs::read(path)?)?;
        upgrade::request(&mut stored.request);
        let files =
            stored.files.into_iter().map(|(name, content)| SideFile { name, content }).collect();
        let texts = Texts { scenario: stored.scenario, files, stack: stored.stack };
        let inputs = Inputs::from_texts(texts, Seed(stored.seed.parse()?), Detail::Changes)?;
        Ok(Launch {
            campaign: stored
                .campaign
                .map(|frozen| upgrade::campaign(frozen).thaw(&inputs))
                .transpose()?,
            inputs,
            baseline: stored.baseline,
            request: stored.request,
            start: stored.start,
        })
    }

    /// The plan of that search.
    ///
    /// # Errors
    /// As [`SearchPlan::new`].
    pub fn plan(&self) -> Result<SearchPlan, SearchError> {
        let mut plan = match &self.campaign {
            Some(campaign) => SearchPlan::of_campaign(campaign, !self.request.no_stress)?,
            None => SearchPlan::new(&self.inputs, &self.baseline, &self.request)?,
        };
        plan.start_from(&self.start);
        Ok(plan)
    }

    /// The same search with another method and seed.
    ///
    /// # Errors
    /// If its campaign does not allow that method.
    pub fn repeated(&self, method: &Variant, seed: u64) -> Result<Launch, SearchError> {
        let mut launch = Launch { inputs: self.inputs.with_seed(Seed(seed)), ..self.clone() };
        match &self.campaign {
            Some(campaign) => {
                let repeated = campaign.repeated(method, seed);
                launch.campaign =
                    Some(repeated.map_err(|error| SearchError::Request(error.to_string()))?);
            }
            None => launch.request.set_method(method),
        }
        Ok(launch)
    }
}

/// A number that all searches have in common which differ only in method and seed.
pub(super) fn problem_in(folder: &Path) -> Option<u64> {
    let mut launch: serde_json::Value =
        serde_json::from_slice(&fs::read(folder.join(LAUNCH)).ok()?).ok()?;
    launch.as_object_mut()?.remove("seed");
    launch["request"].as_object_mut()?.retain(|key, _| key != "algorithm" && key != "operators");
    if let Some(campaign) = launch.get_mut("campaign").and_then(serde_json::Value::as_object_mut) {
        let mut keys = without_method(campaign.get("text")?.as_str()?);
        keys.remove("name");
        campaign.insert("text".to_owned(), serde_json::to_value(keys).ok()?);
    }
    Some(BuildHasherDefault::<DefaultHasher>::default().hash_one(launch.to_string()))
}

pub(super) fn write(folder: &Path, plan: &SearchPlan) -> Result<(), FileError> {
    let inputs = plan.inputs();
    let stored = StoredLaunch {
        scenario: inputs.scenario_text().to_owned(),
        files: inputs
            .files()
            .iter()
            .map(|file| (file.name.clone(), file.content.clone()))
            .collect(),
        stack: inputs.stack_text().to_owned(),
        seed: plan.seed.0.to_string(),
        baseline: plan.baseline.clone(),
        request: plan.request.clone(),
        start: stored_changes(plan, &plan.start),
        campaign: plan.campaign().filter(|_| plan.request.constraints.is_empty()).map(Frozen::of),
    };
    files::replace(
        &folder.join(LAUNCH),
        &serde_json::to_vec_pretty(&stored).expect("texts and numbers are JSON"),
    )
}
