//! Reads the folder of a search, for display: its history while it runs, and its
//! result when it has ended.

use std::fs;
use std::path::Path;

use hms_evolve::proof::bootstrap::Interval;
use hms_inputs::Inputs;
use hms_results::Columns;
use hms_trial::ObjectiveKind;
use serde::Deserialize;

use super::recommendation::{Stored, Verdict};
use super::upgrade;
pub use super::upgrade::{check_stack_file, has_ended};
pub use crate::genes::difference::with_overrides;
use crate::goals::RELATIVE_UNIT;
use crate::goals::objective::Objective;
pub use crate::plan::change::StoredChange;
use crate::plan::request::Request;
use crate::rating::fate::Failures;
use crate::rating::recovery::{RECOVERY_FILE, Recovery};
use crate::stages::answer::Effort;
pub use crate::stages::answer::family::{ByFault, Family, HarmedCase, Sensitivity, WeakPoint};
use crate::stages::answer::price::Price;
use crate::stages::attack::StressTest;
use crate::stages::explain::held_back::HeldBack;
use crate::stages::front::Point;
use crate::stages::verdict::{Comparison, Outcome};
use crate::storage::no_recommendation::NoRecommendation;
use crate::storage::tables::{GENERATIONS, HISTORY};
use crate::storage::{RESULT_FILE, SCENARIO_SEARCH};

/// A candidate that a search has tried. Its figures are means over the seeds that it ran.
#[derive(Clone, Debug, PartialEq)]
pub struct Candidate {
    /// About how many trials the search had run with it: the candidates of a generation are spread
    /// evenly over its trials.
    pub trials: f64,
    /// The number of its seeds.
    pub seeds: usize,
    /// Whether it was stopped early.
    pub is_dismissed: bool,
    /// The generation that made it.
    pub generation: usize,
    /// The value of each objective.
    pub values: Vec<f64>,
    /// The error rate.
    pub error_rate: f64,
    /// The p99 latency in seconds, with failed requests at their deadline.
    pub latency_p99: f64,
    /// Its changes in words, one on each line.
    pub text: String,
    /// Its changes as a stack file has them.
    pub overrides: String,
}

impl Candidate {
    /// Whether it ran on all search seeds. Others were stopped early, and their figures are rough.
    pub fn is_complete(&self) -> bool {
        !self.is_dismissed
    }
}

/// A search after a generation.
#[derive(Clone, Debug, PartialEq)]
pub struct Generation {
    /// The trials so far.
    pub trials: f64,
    /// The baseline's objectives on the first search seeds.
    pub baseline: Vec<f64>,
    /// The best feasible value of each on the same seeds.
    pub best: Vec<f64>,
}

/// The generations of a search so far.
#[derive(Clone, Debug, PartialEq)]
pub struct History {
    /// What is improved.
    pub objectives: Vec<Objective>,
    /// The start, then every generation.
    pub generations: Vec<Generation>,
    /// The baseline, then all others whose trials ended.
    pub candidates: Vec<Candidate>,
}

/// The figures of a stored result.
#[derive(Clone, Debug, Deserialize)]
pub struct Findings {
    /// The name of the baseline.
    pub baseline: String,
    /// The winner's changes, the most valuable first.
    pub changes: Vec<StoredChange>,
    /// Baseline and winner on held-out seeds: in the scenario, then in the other conditions.
    pub conditions: Vec<Comparison>,
    /// The share by which the objective is lower, with its 95 % interval.
    pub improvement: Option<Interval>,
    /// The same of the error rate.
    pub error_rate_improvement: Option<Interval>,
    /// The same of the [gains and costs](crate::Figures::GAINS_AND_COSTS), by their columns. It is empty
    /// in results of release 0.6 and earlier.
    #[serde(default)]
    pub improvements: std::collections::BTreeMap<String, Interval>,
    /// What a user must know to apply the changes and to read the figures.
    pub notes: Vec<String>,
    /// The real systems to which the changes can be exported.
    #[serde(default)]
    pub systems: Vec<String>,
    /// Baseline and winner under other faults, if they were compared so.
    #[serde(default)]
    pub stress: Option<StressTest>,
    /// What the search has taken.
    #[serde(flatten)]
    pub effort: Effort,
    /// What it was asked to do.
    #[serde(default)]
    pub request: Request,
    /// Baseline and winner in each objective; never empty.
    #[serde(default)]
    pub objectives: Vec<Outcome>,
    /// The Pareto front. With one objective, it is the winner.
    #[serde(default)]
    pub front: Vec<Point>,
    /// The baseline's objectives on the seeds of the front.
    #[serde(default)]
    pub front_baseline: Vec<f64>,
    /// The positions of those that are only lower bounds.
    #[serde(default)]
    pub front_baseline_bounds: Vec<usize>,
    /// The changes of the chosen point that the user has left out.
    #[serde(default)]
    pub left_out: Vec<StoredChange>,
    /// If nothing is recommended: what was out of reach, and how to include it.
    #[serde(default)]
    pub next_steps: Vec<String>,
    /// The best candidate that has broken a limit, if it would gain clearly more.
    #[serde(default)]
    pub held_back: Option<HeldBack>,
    /// The candidates with a trial that has ended in an error, if there are any.
    #[serde(default)]
    pub failures: Option<Failures>,
    /// Whether the winner misses an SLO on any held-out seed.
    #[serde(default)]
    pub misses_slos: bool,
    /// What depends on assumed values and faults, if the seeds draw any.
    #[serde(default)]
    pub family: Option<Family>,
    pub(super) p: f64,
}

/// A search that has ended, as its folder keeps it.
#[derive(Clone, Debug)]
pub struct StoredResult {
    /// The scenario with the baseline and the seed of the search.
    pub inputs: Inputs,
    /// The verdict in sentences.
    pub verdict: Verdict,
    /// The recommended changes as a stack file has them; empty if the gain is not confirmed.
    pub overrides: String,
    /// The changes and figures.
    pub findings: Findings,
    /// The faults of the held-out seeds; `None` in folders of earlier releases.
    pub recovery: Option<Recovery>,
}

/// Whether a folder holds a search, complete or not.
pub fn is_in(folder: &Path) -> bool {
    folder.join(SCENARIO_SEARCH).is_file()
}

impl History {
    /// Reads the tables of a folder; `None` if the search has not written any yet.
    ///
    /// # Errors
    /// [`NoRecommendation::Unreadable`].
    pub fn read(folder: &Path) -> Result<Option<History>, NoRecommendation> {
        if !folder.join(GENERATIONS).is_file() {
            return Ok(None);
        }
        let unreadable = |file: &str, cause: String| NoRecommendation::Unreadable {
            path: folder.join(file),
            cause,
        };
        let read = |file: &str| {
            Columns::read(&folder.join(file)).map_err(|error| unreadable(file, error.to_string()))
        };
        let history = History::of(&read(GENERATIONS)?, &read(HISTORY)?);
        history.map(Some).ok_or_else(|| unreadable(HISTORY, "a column is missing".to_owned()))
    }

    pub(super) fn of(generations: &Columns, history: &Columns) -> Option<History> {
        let mut objectives = Vec::new();
        let mut columns = Vec::new();
        for (name, baseline) in &generations.numbers {
            let Some(name) = name.strip_prefix("base_") else { continue };
            let best = generations.number(&format!("best_{name}")).or(generations.number("best"));
            let is_relative =
                history.notes.get(name).is_some_and(|note| note.unit == RELATIVE_UNIT);
            objectives.push(Objective::stored(name, is_relative)?);
            columns.push([baseline.as_slice(), best?, history.number(name)?]);
        }
        objectives.first()?;
        let values = |kind: usize, row: usize| {
            columns.iter().map(|of_objective| of_objective[kind][row]).collect()
        };
        let trials = generations.number("trials")?;
        let generations = (0..trials.len()).map(|row| Generation {
            trials: trials[row],
            baseline: values(0, row),
            best: values(1, row),
        });
        let generation = history.number("generation")?;
        let seeds = history.number("replicates")?;
        let dismissed = history.number("dismissed")?;
        let error_rates = history.number(ObjectiveKind::ClientLoss.name())?;
        let latencies = history.number(ObjectiveKind::LatencyAllP99.name())?;
        let overrides = history.text("overrides")?;
        let texts = history.text("text").unwrap_or(overrides);
        let trials_at = |row: usize| {
            let own = generation[row];
            let first = generation.partition_point(|other| *other < own);
            let count = generation.partition_point(|other| *other <= own).saturating_sub(first);
            let end = *trials.get(own as usize)?;
            let begin = (own as usize).checked_sub(1).map_or(end, |before| trials[before]);
            Some(begin + (end - begin) * (row + 1).saturating_sub(first) as f64 / count as f64)
        };
        let candidate = |row: usize| Candidate {
            trials: trials_at(row).unwrap_or(f64::NAN),
            seeds: seeds[row] as usize,
            is_dismissed: dismissed[row] == 1.0,
            generation: generation[row] as usize,
            values: values(2, row),
            error_rate: error_rates[row],
            latency_p99: latencies[row],
            text: texts[row].clone(),
            overrides: overrides[row].clone(),
        };
        let candidates = (0..history.rows).map(candidate);
        let measured =
            |candidate: &Candidate| candidate.values[0].is_finite() && candidate.trials.is_finite();
        Some(History {
            objectives,
            generations: generations.collect(),
            candidates: candidates.filter(measured).collect(),
        })
    }
}

/// The faults of the held-out seeds; `None` until the search has ended, and in folders of earlier
/// releases.
pub(super) fn read_recovery(folder: &Path) -> Result<Option<Recovery>, NoRecommendation> {
    let path = folder.join(RECOVERY_FILE);
    let recovery = fs::read(&path).ok().map(|bytes| serde_json::from_slice(&bytes)).transpose();
    recovery.map_err(|error| NoRecommendation::Unreadable { path, cause: error.to_string() })
}

impl StoredResult {
    /// Reads the result in a folder; `None` if the search has not ended.
    ///
    /// # Errors
    /// [`NoRecommendation::Unreadable`].
    pub fn read(folder: &Path) -> Result<Option<StoredResult>, NoRecommendation> {
        let Some(result) = StoredResult::without_recovery(folder)? else { return Ok(None) };
        Ok(Some(StoredResult { recovery: read_recovery(folder)?, ..result }))
    }

    /// The same without the faults of the held-out seeds, which have a file of their own.
    ///
    /// # Errors
    /// [`NoRecommendation::Unreadable`].
    pub fn without_recovery(folder: &Path) -> Result<Option<StoredResult>, NoRecommendation> {
        let path = folder.join(RESULT_FILE);
        if !path.is_file() {
            return Ok(None);
        }
        let unreadable = |cause: String| NoRecommendation::Unreadable { path: path.clone(), cause };
        let bytes = fs::read(&path).map_err(|error| unreadable(error.to_string()))?;
        let mut findings: Findings =
            serde_json::from_slice(&bytes).map_err(|error| unreadable(error.to_string()))?;
        if findings.conditions.is_empty() {
            return Err(unreadable("it has no `conditions`".to_owned()));
        }
        let (mut stored, inputs) = Stored::read(folder)?;
        upgrade::result(folder, &mut findings, &mut stored);
        let Stored { verdict, changes: overrides, .. } = stored;
        Ok(Some(StoredResult { inputs, verdict, overrides, findings, recovery: None }))
    }

    /// The price of the changes, in the sentences of the report. What a warning says is left out.
    pub fn prices(&self) -> Vec<String> {
        Price {
            comparisons: &self.findings.conditions,
            family: self.findings.family.as_ref(),
            stress: self.findings.stress.as_ref(),
            recovery: self.recovery.as_ref(),
            warnings: &self.verdict.warnings,
        }
        .sentences()
    }

    /// Baseline and winner under the scenario's own faults.
    pub fn in_scenario(&self) -> &Comparison {
        &self.findings.conditions[0]
    }
}
