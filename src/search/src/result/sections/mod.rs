//! What presets and an analysis add to the report and the folder of a search.
//!
//! Nothing in it depends on the machine or on how often the search was interrupted.

mod references;
mod results;
mod winner;

use std::path::{Path, PathBuf};

use hms_evolve::proof::bootstrap::Interval;
use hms_inputs::files::{self, FileError};
use hms_inputs::ledger::Ledger;
use hms_machine::Seed;
use hms_machine::format::four_digits_or_exponent;
use hms_results::markdown::plain;
use hms_results::plots::search::{Fall, waterfall};
use hms_study::presets::DEFAULT;

pub use self::references::confirmed;
use crate::plan::{KNEE, SearchPlan, WINNER};
use crate::stages::analysis::{AblationStep, SEEDS_MAX};
use crate::stages::answer::study::{BEST, Study};

/// The chart of the path from the baseline to the winner.
const ABLATION: &str = "ablation.svg";
/// What intervals without a p-value are.
const UNCORRECTED: &str = "These 95 % intervals are not corrected for multiple comparisons, unlike \
    those of the verdict.";

/// A report in the making.
struct Report<'a> {
    plan: &'a SearchPlan,
    study: &'a Study,
    /// The held-out seeds.
    seeds: &'a [Seed],
    text: String,
}

impl Report<'_> {
    fn paragraph(&mut self, text: impl AsRef<str>) {
        self.text += &format!("{}\n\n", text.as_ref());
    }

    /// Each of the `of_targets` columns comes once for each target, whose name replaces `_`.
    fn table(
        &mut self,
        first: &[&str],
        of_targets: &[&str],
        rows: impl Iterator<Item = Vec<String>>,
    ) {
        let mut head = Vec::from_iter(first.iter().map(|name| name.to_string()));
        for target in &self.study.goals.targets {
            head.extend(of_targets.iter().map(|name| name.replace('_', &plain(&target.label()))));
        }
        self.paragraph(table(head, rows).trim_end());
    }

    /// A loss in the unit of its target.
    fn value(&self, target: usize, loss: Option<f64>) -> String {
        let shown = loss.map(|loss| self.study.goals.targets[target].shown(loss));
        shown.map_or("–".to_owned(), four_digits_or_exponent)
    }
}

/// A table in Markdown.
pub(super) fn table(head: Vec<String>, rows: impl Iterator<Item = Vec<String>>) -> String {
    let line = |fields: Vec<String>| format!("| {} |\n", fields.join(" | "));
    let rule = format!("|{}\n", "---|".repeat(head.len()));
    line(head) + &rule + &String::from_iter(rows.map(line))
}

/// The sections that follow those of every search.
pub(crate) fn sections(plan: &SearchPlan, study: &Study) -> String {
    let mut report = Report { plan, study, seeds: &study.seeds, text: "\n".to_owned() };
    report.verdict();
    if let Some(analysis) = &study.analysis {
        report.limits(analysis);
        report.ablation(&analysis.path);
        report.robustness(&analysis.robustness);
        report.sensitivity(&analysis.sensitivity);
        report.baselines();
        report.adaptation(&analysis.adaptation);
        report.other_scenarios();
    }
    report.search();
    report.text
}

/// The names of the files that [`write()`] has left in a folder.
pub(crate) fn files(folder: &Path) -> Vec<PathBuf> {
    let ledger = Ledger::of(folder);
    let entries = std::fs::read_dir(folder.join(BEST)).into_iter().flatten().flatten();
    let mut names: Vec<_> = entries.map(|entry| Path::new(BEST).join(entry.file_name())).collect();
    names.retain(|name| {
        let file = name.file_name().unwrap_or_default().to_string_lossy();
        // The user may have a `best-so-far.toml` too.
        file.strip_suffix(".toml").is_some_and(|stem| {
            [KNEE, WINNER].contains(&stem) || (stem.starts_with("best-") && ledger.has(name))
        })
    });
    names.push(ABLATION.into());
    names
}

/// Writes the whole stack of each choice, and the chart of the ablation.
pub(crate) fn write(folder: &Path, plan: &SearchPlan, study: &Study) -> Result<(), FileError> {
    files(folder).iter().try_for_each(|name| files::remove(&folder.join(name)))?;
    for choice in study.choices() {
        let text = hms_trial::render_stack(&choice.configuration);
        files::replace(&folder.join(BEST).join(format!("{}.toml", choice.name)), text.as_bytes())?;
    }
    let fall = |AblationStep { change, gains }: &AblationStep| Fall {
        label: format!("{} = {}", change.name, change.to),
        share: gains[0].map_or((0.0, 0.0, 0.0), |gain| (gain.estimate, gain.low, gain.high)),
    };
    let steps = Vec::from_iter(study.analysis.iter().flat_map(|analysis| &analysis.path).map(fall));
    if steps.is_empty() {
        return Ok(());
    }
    let title =
        format!("{}: ablation of the gain in {}", plan.name(), study.goals.targets[0].label());
    let about = format!(
        "{} paired held-out seeds, 95 % intervals",
        study.baseline().measurements.len().min(SEEDS_MAX)
    );
    files::replace(&folder.join(ABLATION), &waterfall(&title, &about, start(study), &steps))
}

/// What the baseline is called.
fn start(study: &Study) -> &'static str {
    if study.has_own_baseline() { "baseline" } else { DEFAULT }
}

/// `+31.2 % [+28.0, +34.1]`.
pub fn share(found: &Option<Interval>) -> String {
    let Some(found) = found else { return "–".to_owned() };
    let [estimate, low, high] = [found.estimate, found.low, found.high].map(|share| 100.0 * share);
    format!("{estimate:+.1} % [{low:+.1}, {high:+.1}]")
}

/// The same with a word if it is no gain.
fn gain(found: &Option<Interval>) -> String {
    match found {
        Some(Interval { high, .. }) if *high < 0.0 => share(found) + " (worse)",
        Some(Interval { low, .. }) if *low <= 0.0 => share(found) + " (inconclusive)",
        Some(_) | None => share(found),
    }
}
