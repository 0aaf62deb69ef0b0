//! What a search was asked for. With it, a folder can continue by itself.

use std::fs;
use std::path::Path;

use hms_inputs::files::{self, FileError};
use hms_inputs::{Inputs, SideFile, Texts};
use hms_machine::Seed;
use hms_trial::Detail;
use serde::{Deserialize, Serialize};

use crate::campaign::{Frozen, SearchCampaign};
use crate::plan::change::{StoredChange, stored_changes};
use crate::plan::request::Request;
use crate::plan::{SearchError, SearchPlan};
use crate::storage::no_recommendation::NoRecommendation;

const FILE: &str = "launch.json";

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
    /// Reads a folder; `None` for some searches of earlier releases.
    ///
    /// # Errors
    /// [`NoRecommendation::Unreadable`].
    pub fn read(folder: &Path) -> Result<Option<Launch>, NoRecommendation> {
        let path = folder.join(FILE);
        let launch = path.is_file().then(|| Launch::of_file(&path)).transpose();
        launch.map_err(|error| NoRecommendation::Unreadable { path, cause: error.to_string() })
    }

    fn of_file(path: &Path) -> Result<Launch, Box<dyn std::error::Error>> {
        let stored: StoredLaunch = serde_json::from_slice(&fs::read(path)?)?;
        let files =
            stored.files.into_iter().map(|(name, content)| SideFile { name, content }).collect();
        let texts = Texts { scenario: stored.scenario, files, stack: stored.stack };
        let inputs = Inputs::from_texts(texts, Seed(stored.seed.parse()?), Detail::Changes)?;
        Ok(Launch {
            campaign: stored.campaign.map(|frozen| frozen.thaw(&inputs)).transpose()?,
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
        campaign: plan.campaign().map(Frozen::of),
    };
    files::replace(
        &folder.join(FILE),
        &serde_json::to_vec_pretty(&stored).expect("texts and numbers are JSON"),
    )
}
