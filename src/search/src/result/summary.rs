//! The verdict of a campaign as data, for programs that show it: the winner beside the default and
//! the presets on held-out seeds. It is the key `against_presets` of the answer.

use std::path::Path;

use hms_evolve::proof::bootstrap::Interval;
use hms_results::ResultsError;
use hms_study::presets::DEFAULT;
use serde::{Deserialize, Serialize};

use super::upgrade;
pub use crate::plan::change::Changed;
use crate::plan::{KNEE, SearchPlan};
use crate::stages::analysis::contenders::{BASE, Comparison, Contender};
use crate::stages::answer::SearchResult;
use crate::stages::answer::study::Study;
use crate::stages::verdict::Finding;
use crate::storage::RESULT_FILE;

/// A verdict.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    /// Name of the campaign.
    pub campaign: String,
    /// Names of the scenarios.
    pub scenarios: Vec<String>,
    /// Held-out seeds.
    pub seeds: usize,
    /// The objectives.
    pub objectives: Vec<Measure>,
    /// First the winner and the other choices, then the default, the campaign's baseline if it is
    /// another configuration, and the presets.
    pub contenders: Vec<Rated>,
    /// How many of them were chosen; 0 if the search found nothing.
    pub chosen: usize,
    /// By objective, the place among the contenders of the best preset that meets every constraint.
    pub best_presets: Vec<Option<usize>>,
    /// The path from the baseline to the winner, change by change, unless the answer has the changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<AblationRow>,
    /// The configuration to use.
    pub recommended: Option<Advice>,
}

/// An objective.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Measure {
    /// Its name, as the campaign writes it.
    pub name: String,
    /// Its unit; empty for a weighted sum.
    pub unit: String,
}

/// A configuration on held-out seeds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Rated {
    /// Its name.
    pub name: String,
    /// Its value in each objective, in its unit; `None` if it failed.
    pub values: Vec<Option<f64>>,
    /// The constraints that it misses, and by how much.
    pub missed: Vec<String>,
    /// By what share the loss of the winner is lower, objective by objective; empty for the
    /// choices.
    pub winner_gains: Vec<Option<Gain>>,
}

/// By what share a loss is lower.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Gain {
    /// The share; negative if the loss is higher.
    pub share: f64,
    /// Lower end of its 95 % interval.
    pub low: f64,
    /// Upper end.
    pub high: f64,
    /// Whether it is significant, in either direction. Contenders count by the p-value that is
    /// corrected for all comparisons, single changes by their interval.
    pub shown: bool,
}

/// Parameters that change together on the way to the winner, and what that gains.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AblationRow {
    /// One parameter, or all that are left at the end.
    pub parameters: Vec<Changed>,
    /// The share of the baseline's loss that goes with it, objective by objective.
    pub gains: Vec<Option<Gain>>,
}

/// A recommendation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Advice {
    /// Name of the configuration: of a choice, of a reference method, or the default.
    pub name: String,
    /// Why it is recommended.
    pub reason: String,
    /// What speaks against it.
    pub warnings: Vec<String>,
}

impl Summary {
    /// Summarizes a campaign that has ended; `None` for any other search.
    pub(crate) fn of(plan: &SearchPlan, result: &SearchResult) -> Option<Summary> {
        let study = result.study.as_ref().filter(|study| study.campaign.is_some())?;
        let targets = &study.goals.targets;
        Some(Summary {
            campaign: plan.name(),
            scenarios: plan
                .scenarios_in(0)
                .iter()
                .map(|inputs| inputs.scenario().name.clone())
                .collect(),
            seeds: result.confirmation.seeds.len(),
            objectives: targets
                .iter()
                .map(|target| Measure { name: target.name.clone(), unit: target.unit().to_owned() })
                .collect(),
            contenders: study.contenders.iter().map(|stack| Rated::of(study, stack)).collect(),
            chosen: study.choices().len(),
            best_presets: (0..targets.len()).map(|target| study.best_preset(target)).collect(),
            changes: Vec::new(),
            recommended: Some(Advice::of(result, study)),
        })
    }

    /// The one in the folder of a search; `None` until it has ended, and unless it is a campaign.
    ///
    /// # Errors
    /// [`ResultsError::Io`] if its file is damaged.
    pub fn read(folder: &Path) -> Result<Option<Summary>, ResultsError> {
        #[derive(Deserialize)]
        struct Answer {
            against_presets: Summary,
        }

        let bytes = std::fs::read(folder.join(RESULT_FILE)).unwrap_or_default();
        match serde_json::from_slice::<Answer>(&bytes) {
            Ok(answer) => Ok(Some(answer.against_presets)),
            Err(_) => upgrade::summary(folder),
        }
    }

    /// The contender against which the winner is judged. It follows the choices, and the default if
    /// that is another stack.
    pub fn baseline_place(&self) -> Option<usize> {
        match self.contenders.get(self.chosen..)? {
            [first, second, ..] if first.name == DEFAULT && second.name == BASE => {
                Some(self.chosen + 1)
            }
            [] => None,
            [_, ..] => Some(self.chosen),
        }
    }
}

impl Rated {
    fn of(study: &Study, contender: &Contender) -> Rated {
        let value = |(at, target): (usize, &crate::Target)| {
            let loss = contender.evaluation.objectives.get(at)?;
            Some(target.shown(*loss)).filter(|value| value.is_finite())
        };
        Rated {
            name: contender.name.clone(),
            values: study.goals.targets.iter().enumerate().map(value).collect(),
            missed: study.goals.missed(&contender.evaluation, &contender.measurements),
            winner_gains: contender.challenges.iter().take(1).flatten().map(Gain::of).collect(),
        }
    }
}

impl Gain {
    fn of(comparison: &Comparison) -> Option<Gain> {
        let Interval { estimate, low, high } = comparison.improvement?;
        let is_finite = [estimate, low, high].iter().all(|end| end.is_finite());
        is_finite.then(|| Gain { share: estimate, low, high, shown: comparison.is_significant() })
    }
}

impl Advice {
    /// What a campaign recommends: its winner if the gain is confirmed, or else the baseline.
    pub fn of(result: &SearchResult, study: &Study) -> Advice {
        let name = if result.is_confirmed() { KNEE } else { &study.baseline().name };
        let reason = match result.confirmation.finding {
            Finding::Confirmed | Finding::ConfirmedWithWarnings => {
                "held-out seeds confirm the gain"
            }
            Finding::Inconclusive => "the difference is not significant on held-out seeds",
            Finding::Infeasible => "the best candidate misses a constraint on held-out seeds",
            Finding::TooSmall => "the gain is too small to matter",
            Finding::Worse => "the changes are significantly worse on held-out seeds",
            Finding::NothingFound => "no candidate gained enough without doing harm elsewhere",
        };
        let warnings = [result.all_warnings(), study.harsh_warnings()].concat();
        Advice { name: name.to_owned(), reason: reason.to_owned(), warnings }
    }
}
