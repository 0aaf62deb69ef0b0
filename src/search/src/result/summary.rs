//! The verdict of a finished search as data, for programs that show it: the winner beside the
//! default and the presets on held-out seeds, what each change gained, and what is recommended. The
//! report says the same, and more, in words.

use std::path::Path;

use hms_evolve::proof::bootstrap::Interval;
use hms_results::ResultsError;
use hms_study::presets::DEFAULT;
use serde::{Deserialize, Serialize};

use super::first_format;
use crate::REPORT;
pub use crate::plan::change::Changed;
use crate::stages::analysis::AblationStep;
use crate::stages::analysis::contenders::BASE;

/// File of the verdict in the folder of a search.
pub const SUMMARY: &str = "verdict.json";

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
    /// The path from the baseline to the winner, change by change.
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
    /// As written in its file.
    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("texts and finite numbers are JSON")
    }

    /// The verdict in the folder of a search; `None` if the search has not ended. The first release
    /// wrote no [`SUMMARY`], so the verdict of its searches comes from their report.
    ///
    /// # Errors
    /// [`ResultsError::Io`] if the file cannot be read or is not a verdict.
    pub fn read(folder: &Path) -> Result<Option<Summary>, ResultsError> {
        let path = folder.join(SUMMARY);
        let text = match std::fs::read_to_string(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                return Ok(std::fs::read_to_string(folder.join(REPORT))
                    .ok()
                    .and_then(|report| first_format::parse(&report)));
            }
            Err(error) => return Err(ResultsError::io("read", &path)(error)),
        };
        serde_json::from_str(&text)
            .map(Some)
            .map_err(|error| ResultsError::io("read", &path)(error.into()))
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

impl Gain {
    pub(crate) fn of(interval: Interval, shown: impl Fn(&Interval) -> bool) -> Option<Gain> {
        let Interval { estimate, low, high } = interval;
        let finite = [estimate, low, high].iter().all(|end| end.is_finite());
        finite.then(|| Gain { share: estimate, low, high, shown: shown(&interval) })
    }
}

impl AblationRow {
    pub(crate) fn of(step: &AblationStep) -> AblationRow {
        let apart = |interval: &Interval| interval.low > 0.0 || interval.high < 0.0;
        let gains = step.gains.iter().map(|gain| Gain::of((*gain)?, apart)).collect();
        AblationRow { parameters: vec![step.change.clone()], gains }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_verdict_is_refused_by_the_name_of_its_file() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(SUMMARY), "{ \"campaign\": ").unwrap();
        assert!(Summary::read(folder.path()).unwrap_err().to_string().contains(SUMMARY));
    }
}
