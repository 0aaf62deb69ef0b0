//! A campaign with the texts of all that it names. The folder of a search keeps it, so that a
//! result can be exported and another point confirmed after the user's files have changed.

use std::error::Error;
use std::path::Path;

use hms_inputs::{Inputs, SideFile, Texts};
use hms_study::presets::Preset;
use hms_trial::{Detail, parse_stack, render_stack};
use serde::{Deserialize, Serialize};

use super::{CampaignPhase, Named, SearchCampaign, resolve};
use crate::goals::combination::NamedScenario;

/// A campaign that needs nothing but its baseline.
#[derive(Serialize, Deserialize)]
pub(crate) struct Frozen {
    name: String,
    pub(crate) text: String,
    scenarios: Vec<Scenario>,
    /// The first generation and the scenarios of each later phase.
    phases: Vec<(u64, Vec<Scenario>)>,
    /// Names and texts.
    presets: Vec<(String, String)>,
}

#[derive(Serialize, Deserialize)]
struct Scenario {
    name: String,
    text: String,
    files: Vec<(String, String)>,
}

impl Frozen {
    pub(crate) fn of(campaign: &SearchCampaign) -> Frozen {
        let scenario = |NamedScenario { name, inputs }: &NamedScenario| Scenario {
            name: name.clone(),
            text: inputs.scenario_text().to_owned(),
            files: inputs
                .files()
                .iter()
                .map(|file| (file.name.clone(), file.content.clone()))
                .collect(),
        };
        let phase = |phase: &CampaignPhase| {
            (phase.generation, phase.scenarios.iter().map(scenario).collect())
        };
        let preset = |preset: &Preset| (preset.name.clone(), render_stack(&preset.stack));
        Frozen {
            name: campaign.name.clone(),
            text: campaign.text.clone(),
            scenarios: campaign.scenarios.iter().map(scenario).collect(),
            phases: campaign.phases.iter().map(phase).collect(),
            presets: campaign.presets.iter().map(preset).collect(),
        }
    }

    /// The campaign again, whose baseline is the stack of `baseline`.
    pub(crate) fn thaw(self, baseline: &Inputs) -> Result<SearchCampaign, Box<dyn Error>> {
        let scenario = |Scenario { name, text, files }| {
            let files =
                files.into_iter().map(|(name, content)| SideFile { name, content }).collect();
            let texts = Texts { scenario: text, files, stack: baseline.stack_text().to_owned() };
            Ok(NamedScenario {
                name,
                inputs: Inputs::from_texts(texts, baseline.seed(), Detail::Changes)?,
            })
        };
        let all = |scenarios: Vec<Scenario>| -> Result<Vec<NamedScenario>, Box<dyn Error>> {
            scenarios.first().ok_or("its campaign has no scenario")?;
            scenarios.into_iter().map(scenario).collect()
        };
        let mut named = Named {
            base: baseline.stack().clone(),
            scenarios: all(self.scenarios)?,
            phases: Vec::new(),
            presets: Vec::new(),
        };
        for (generation, scenarios) in self.phases {
            named.phases.push(CampaignPhase { generation, scenarios: all(scenarios)? });
        }
        for (name, text) in self.presets {
            let stack =
                parse_stack(&text).map_err(|_| format!("the preset `{name}` is not valid"))?;
            named.presets.push(Preset { name, path: None, stack });
        }
        let campaign = resolve(Path::new(&self.name), self.text, Some(named))?;
        Ok(SearchCampaign { name: self.name, ..campaign })
    }
}
