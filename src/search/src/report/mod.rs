//! What a campaign adds to the report and the folder of its search, and any verdict as data.
//!
//! Nothing in it depends on the machine or on how often the search was interrupted.

mod adaptation;
mod evidence;
mod first_format;
mod references;
mod results;
pub mod summary;
#[cfg(test)]
mod tests;
mod winner;

use std::path::Path;

use hms_evolve::proof::bootstrap::Interval;
use hms_inputs::files::{self, FileError};
use hms_results::plots::search::{Fall, waterfall};

use super::analysis::{AblationStep, start};
use super::campaign::SearchCampaign;
use super::study::{BEST, KNEE, Study};
use adaptation::adaptation_section;
use evidence::evidence_section;
use references::{baselines_section, other_scenarios_section};
use results::{search_section, verdict_section};
use winner::{ablation_section, genes_section, robustness_section};

pub use references::confirmed;

/// The chart of the path from the baseline to the winner.
const ABLATION: &str = "ablation.svg";
/// What intervals without a p-value are.
pub(crate) const UNCORRECTED: &str = "These are individual 95 % BCa confidence intervals: they \
    are not corrected for multiple comparisons, unlike the verdict's p-values.";
/// Rows of long tables.
const ROWS: usize = 12;
/// Seeds that are named.
const SEEDS_NAMED: usize = 5;

/// The sections that follow those of every search.
pub(crate) fn sections(study: &Study) -> String {
    let campaign = &study.campaign;
    let mut text = "\n".to_owned();
    verdict_section(&mut text, campaign, study);
    if let Some(analysis) = &study.analysis {
        evidence_section(&mut text, campaign, study, analysis);
        text += &format!("{}\n\n", confirmed(&analysis.confirmation));
        ablation_section(&mut text, campaign, analysis);
        robustness_section(&mut text, campaign, analysis);
        genes_section(&mut text, campaign, analysis);
        baselines_section(&mut text, campaign, study, analysis);
        adaptation_section(&mut text, campaign, analysis);
        other_scenarios_section(&mut text, campaign, study);
    }
    search_section(&mut text, campaign);
    text
}

/// Removes what [`write()`] has left for an earlier result.
pub(crate) fn remove(folder: &Path) -> Result<(), FileError> {
    for entry in std::fs::read_dir(folder.join(BEST)).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let stem = name.to_str().and_then(|name| name.strip_suffix(".toml"));
        if stem.is_some_and(|stem| stem == KNEE || stem.starts_with("best-")) {
            files::remove(&entry.path())?;
        }
    }
    files::remove(&folder.join(ABLATION))
}

/// Writes the whole stack of each choice, and the chart of the ablation.
pub(crate) fn write(folder: &Path, study: &Study) -> Result<(), FileError> {
    remove(folder)?;
    let Study { campaign, verdict, analysis, .. } = study;
    for choice in &verdict.contenders[..verdict.chosen] {
        let text = hms_trial::render_stack(&choice.configuration);
        files::replace(&folder.join(BEST).join(format!("{}.toml", choice.name)), text.as_bytes())?;
    }
    let Some(path) = analysis.as_ref().map(|one| &one.path).filter(|path| !path.steps.is_empty())
    else {
        return Ok(());
    };
    let fall = |AblationStep { change, gains, .. }: &AblationStep| Fall {
        label: format!("{} = {}", change.name, change.to),
        share: gains[0].map_or((0.0, 0.0, 0.0), |gain| (gain.estimate, gain.low, gain.high)),
    };
    let title =
        format!("{}: ablation of the gain in {}", campaign.name, campaign.goals.targets[0].name);
    let about = format!("{} paired held-out seeds, 95 % intervals", path.seeds);
    let steps: Vec<Fall> = path.steps.iter().map(fall).collect();
    files::replace(&folder.join(ABLATION), &waterfall(&title, &about, start(campaign), &steps))
}

/// The head of a column, or two, for each objective.
pub(crate) fn columns(text: &mut String, campaign: &SearchCampaign, head: impl Fn(&str) -> String) {
    campaign.goals.targets.iter().for_each(|target| text.push_str(&head(&target.name)));
}

pub(crate) fn verdict(found: Option<Interval>) -> String {
    match found {
        Some(found) => {
            let sign = if found.low > 0.0 {
                ""
            } else if found.high < 0.0 {
                " (worse)"
            } else {
                " (inconclusive)"
            };
            format!("{}{sign}", share(found))
        }
        None => "–".to_owned(),
    }
}

/// `+31.2 % [+28.0, +34.1]`.
fn share(found: Interval) -> String {
    format!(
        "{:+.1} % [{:+.1}, {:+.1}]",
        100.0 * found.estimate,
        100.0 * found.low,
        100.0 * found.high
    )
}
