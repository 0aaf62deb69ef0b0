//! The recommendation of a finished search as its folder keeps it, for an export.
//!
//! A real system rounds values and lacks settings, so what an export writes can differ from what
//! was confirmed. [`Recommendation::measure`] repeats the verdict for such a stack.

use std::fs;
use std::path::{Path, PathBuf};

use hms_inputs::shell::quoted;
use hms_inputs::{Inputs, SideFile, Texts};
use hms_machine::Seed;
use hms_results::Build;
use hms_stack::{Configuration, Value};
use hms_study::cache::{Cache, ProgramId};
use hms_study::outcomes::{Judged, Setback, Size, Table};
use hms_study::trials::Step;
use hms_trial::settings::Scope;
use hms_trial::{Detail, parse_stack};
use serde::{Deserialize, Serialize};

use super::edits::edited_changes;
use super::files::stack_path;
use super::folder::StoredResult;
use super::upgrade;
use crate::campaign::settings::HELD_OUT_SEEDS;
use crate::campaign::{Frozen, SearchCampaign};
use crate::genes::difference::Difference;
use crate::goals::objective::Objective;
use crate::plan::conditions::conditions_of;
use crate::plan::criteria::Criteria;
use crate::plan::seeds::{GATE_SEED, Sample, Seeds};
use crate::plan::tolerance::{Evidence, Tolerance};
use crate::plan::{METHOD, SearchError, SearchPlan};
use crate::rating::trials::Trials;
use crate::stages::answer::SearchResult;
use crate::stages::answer::sentences::KEEP;
use crate::stages::answer::study::RECOMMENDED;
use crate::stages::guard::checks::review;
use crate::stages::verdict::{Finding, Hearing};
use crate::stages::{Run, Surroundings};
use crate::storage::no_recommendation::NoRecommendation;
use crate::storage::{EvolveError, Folder, RESULT_FILE, SCENARIO_SEARCH, TRIAL_LOG};

/// The file that holds a [`Stored`].
pub(crate) const RECOMMENDATION_FILE: &str = "recommendation.json";

/// Everything that an export needs, so that the user's scenario may move or change.
#[derive(Serialize, Deserialize)]
pub(crate) struct Stored {
    pub(crate) verdict: Verdict,
    /// The winner's changes as a stack file has them.
    pub(crate) changes: String,
    pub(crate) objective: Objective,
    #[serde(default)]
    other_objectives: Vec<Objective>,
    seed: u64,
    scenario: String,
    /// The files that the scenario refers to, by name.
    files: Vec<(String, String)>,
    baseline: String,
    /// The [`METHOD`] of the search; 0 if it is from before this was stored.
    #[serde(default)]
    pub(crate) method: u32,
    #[serde(default)]
    pub(crate) allows_duplicates: bool,
    /// See [`Criteria::second_replicas`].
    #[serde(default)]
    second_replicas: f64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    campaign: Option<Frozen>,
    /// Of a family or a large system: the held-out seeds, and how many of them the other conditions ran.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    held_out: Option<(Vec<u64>, usize)>,
    /// The weights of those seeds in their order; empty if all count alike.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    weights: Vec<f64>,
    /// How much of each of their trials was simulated.
    #[serde(default, deserialize_with = "upgrade::size")]
    pub(crate) size: Size,
    /// What the changes may make worse.
    #[serde(default)]
    pub(crate) tolerance: Tolerance,
    /// Whether the search has had no gate, which an export then runs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    lacks_gate: bool,
    /// The warning of the stress test, which an export does not repeat.
    #[serde(default)]
    under_stress: Option<String>,
    /// The number of the point that is offered in place of the winner.
    #[serde(default)]
    second_answer: Option<usize>,
}

/// What the held-out seeds say about some changes, in sentences.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Verdict {
    /// The conclusion as data.
    pub finding: Finding,
    /// Where the changes do harm.
    pub warnings: Vec<String>,
    /// The main figures.
    pub headlines: Vec<String>,
    /// The conclusion, and what to do.
    pub conclusion: String,
}

/// Confirmed changes, with the inputs of their search.
#[derive(Clone, Debug)]
pub struct Recommendation {
    /// The scenario with the baseline and the seed of the search.
    pub inputs: Inputs,
    /// The overrides that come after those of the baseline.
    pub changes: Vec<(Scope, &'static str, Value)>,
    /// The changed parameters of the whole stack, which no real system has.
    pub parameters: Vec<String>,
    /// The verdict of the search.
    pub verdict: Verdict,
    /// Whether that verdict is of another model or of other values, or lacks the gate, and has to be
    /// measured again.
    pub is_outdated: bool,
    /// Says so if these changes are not those that the search has written.
    pub correction: Option<String>,
    /// Whether the user has allowed changes that execute more writes twice.
    pub allows_duplicates: bool,
    criteria: Criteria,
    campaign: Option<SearchCampaign>,
    held_out: Option<(Vec<u64>, usize)>,
    weights: Vec<f64>,
    size: Size,
    tolerance: Tolerance,
    lacks_gate: bool,
    under_stress: Option<String>,
    folder: Option<PathBuf>,
}

impl NoRecommendation {
    /// Checks that a folder holds a finished search.
    pub(crate) fn check(folder: &Path) -> Result<(), NoRecommendation> {
        if !folder.join(SCENARIO_SEARCH).is_file() {
            let what = if !folder.exists() {
                "does not exist"
            } else if !folder.is_dir() {
                "is a file"
            } else if folder.join(TRIAL_LOG).is_file() {
                "holds a campaign of an earlier release, which has to be searched again"
            } else {
                "holds no search"
            };
            return Err(NoRecommendation::OtherKind { folder: folder.to_owned(), what });
        }
        if !folder.join(RESULT_FILE).is_file() {
            return Err(NoRecommendation::Unfinished(folder.to_owned()));
        }
        Ok(())
    }
}

impl Stored {
    /// Collects the verdict, the recommended `changes` and the inputs of a search.
    pub(crate) fn new(plan: &SearchPlan, result: &SearchResult, changes: &Difference) -> Stored {
        let inputs = plan.inputs();
        let files = inputs.files().iter().map(|file| (file.name.clone(), file.content.clone()));
        let mut objectives =
            result.confirmation.outcomes.iter().map(|outcome| outcome.objective.clone());

        // Episodes weight the held-out seeds, a search on slices varies their number, and a verdict
        // that has failed uses them up. An export cannot derive such seeds from the master seed alone.
        let keeps_seeds = result.confirmation.family.is_some()
            || plan.is_sliced()
            || result.effort.earlier_verdicts > 0;
        let held_out = keeps_seeds.then(|| {
            let seeds = result.confirmation.seeds.iter().map(|seed| seed.0);
            (seeds.collect(), plan.seeds.held_out_others)
        });

        Stored {
            verdict: Verdict {
                finding: result.confirmation.finding,
                warnings: result.all_warnings(),
                headlines: result.headlines(),
                conclusion: result.conclusion(),
            },
            changes: changes.text(),
            objective: objectives.next().expect("a search has an objective"),
            other_objectives: objectives.collect(),
            seed: plan.seed.0,
            scenario: inputs.scenario_text().to_owned(),
            files: files.collect(),
            baseline: inputs.stack_text().to_owned(),
            method: METHOD,
            allows_duplicates: plan.criteria.allows_duplicates,
            second_replicas: plan.criteria.second_replicas,
            campaign: plan.campaign().map(Frozen::of),
            size: plan.size.with_all_services(),
            tolerance: result.tolerance,
            lacks_gate: !plan.has_gate(),
            under_stress: result.stress_warning(),
            second_answer: result.second_answers().next().map(|point| point.point),
            held_out,
            weights: result.confirmation.weights(),
        }
    }

    /// The campaign of the search in this folder, if it has one.
    pub(crate) fn take_campaign(
        &mut self,
        baseline: &Inputs,
        folder: &Path,
    ) -> Result<Option<SearchCampaign>, NoRecommendation> {
        let campaign =
            self.campaign.take().map(|frozen| upgrade::campaign(frozen).thaw(baseline)).transpose();
        let path = folder.join(RECOMMENDATION_FILE);
        campaign.map_err(|error| NoRecommendation::Unreadable { path, cause: error.to_string() })
    }

    /// Reads the file of a folder, and the inputs that it holds.
    pub(crate) fn read(folder: &Path) -> Result<(Stored, Inputs), NoRecommendation> {
        let path = folder.join(RECOMMENDATION_FILE);
        let unreadable = |cause: String| NoRecommendation::Unreadable { path: path.clone(), cause };
        let bytes = fs::read(&path).map_err(|error| unreadable(error.to_string()))?;
        let stored: Stored =
            serde_json::from_slice(&bytes).map_err(|error| unreadable(error.to_string()))?;
        let files = stored.files.iter().cloned().map(|(name, content)| SideFile { name, content });
        let texts = Texts {
            scenario: stored.scenario.clone(),
            files: files.collect(),
            stack: stored.baseline.clone(),
        };
        let inputs = Inputs::from_texts(texts, Seed(stored.seed), Detail::Changes)
            .map_err(|error| unreadable(error.to_string()))?;
        Ok((stored, inputs))
    }
}

impl Recommendation {
    /// Changes that a review has confirmed, and not a search.
    pub fn of_review(
        inputs: Inputs,
        changes: Vec<(Scope, &'static str, Value)>,
        verdict: Verdict,
    ) -> Recommendation {
        Recommendation {
            criteria: Criteria::new(&inputs, vec![Objective::error_rate()], false),
            inputs,
            changes,
            parameters: Vec::new(),
            verdict,
            is_outdated: false,
            correction: None,
            allows_duplicates: false,
            campaign: None,
            held_out: None,
            weights: Vec::new(),
            size: Size::Whole,
            tolerance: Tolerance::Nothing,
            lacks_gate: false,
            under_stress: None,
            folder: None,
        }
    }

    /// Reads the folder of a search of a scenario.
    pub fn read(folder: &Path) -> Result<Recommendation, NoRecommendation> {
        NoRecommendation::check(folder)?;
        let (mut stored, inputs) = Stored::read(folder)?;
        let edited = edited_changes(folder, &stored.changes)?;
        let is_edited = edited.is_some();
        let correction = match edited {
            Some(changes) => {
                stored.changes = changes;
                Some(
                    "You have edited best/recommended.toml. This export has your values."
                        .to_owned(),
                )
            }
            None => (stored.restore_measured(folder)?)
                .map(|differences| format!("{differences} This export has the measured ones.")),
        };
        let campaign = stored.take_campaign(&inputs, folder)?;
        let objectives = [vec![stored.objective], stored.other_objectives].concat();
        let Stored { verdict, changes, allows_duplicates, .. } = stored;

        if !verdict.finding.is_confirmed() {
            let mut conclusion = verdict.conclusion;
            if let Some(point) = stored.second_answer {
                let command = format!("hms evolve {} --point {point}", quoted(folder));
                conclusion +=
                    &format!("\n  fix: to export the second answer, run `{command}` first");
            }
            return Err(NoRecommendation::NotConfirmed { folder: folder.to_owned(), conclusion });
        }

        // In the stored text, the parameters of the whole stack come before the first override.
        let unreadable = |cause: String| match is_edited {
            true => NoRecommendation::Edited { path: stack_path(folder, RECOMMENDED), cause },
            false => NoRecommendation::Unreadable { path: folder.join(RECOMMENDATION_FILE), cause },
        };
        let tables = changes.find("[[override]]").unwrap_or(changes.len());
        let parameters = changes[..tables].trim().lines().map(str::to_owned).collect();
        let stack = parse_stack(&changes[tables..])
            .map_err(|_| unreadable("its changes are not valid overrides".to_owned()))?;
        let settings = stack.overrides.settings();
        let changes = settings.map(|(scope, name, value)| (scope.clone(), name, value)).collect();

        let mut criteria = campaign.as_ref().map_or_else(
            || Criteria::new(&inputs, objectives, allows_duplicates),
            Criteria::of_campaign,
        );
        criteria.second_replicas = stored.second_replicas;

        Ok(Recommendation {
            criteria,
            campaign,
            inputs,
            changes,
            parameters,
            held_out: stored.held_out,
            weights: stored.weights,
            size: stored.size,
            tolerance: stored.tolerance,
            lacks_gate: stored.lacks_gate,
            under_stress: stored.under_stress,
            verdict,
            is_outdated: is_edited || stored.method != METHOD || stored.lacks_gate,
            correction,
            allows_duplicates,
            folder: Some(folder.to_owned()),
        })
    }

    /// Compares another stack with the baseline, on the held-out seeds and in the conditions of the
    /// search, and reviews it if the scenario has episodes. `jobs` and `watch` are those of [`SearchOptions`](crate::SearchOptions).
    ///
    /// # Errors
    /// If a trial fails, or `watch` has stopped it.
    pub fn measure(
        &self,
        stack: &Configuration,
        jobs: usize,
        build: &Build,
        watch: &(dyn Fn(Step) -> bool + Sync),
    ) -> Result<Verdict, SearchError> {
        // The folder's log only saves time: it has the baseline's trials.
        let program = ProgramId::here(build);
        let locked = self.folder.as_deref().and_then(Folder::if_free);
        let cache = match locked.as_ref().map(|folder| folder.path.join(TRIAL_LOG)) {
            Some(log) if Cache::fits(&log, &program).unwrap_or(false) => {
                Cache::open(&log, &program).unwrap_or_default()
            }
            _ => Cache::new(),
        };
        let table = Table::new(&cache, jobs, watch).map_err(EvolveError::from)?;
        let mut criteria = self.criteria.clone();
        let mut scenarios = vec![self.inputs.clone()];
        let mut count = HELD_OUT_SEEDS;
        if let Some(campaign) = &self.campaign {
            let plan = SearchPlan::of_campaign(campaign, false)?;
            let trials = Trials::in_phase(&plan, &table, plan.last_phase())?;
            criteria.units.clone_from(&trials.criteria().units);
            scenarios = plan.scenarios().to_vec();
            count = campaign.settings.held_out as usize;
        }
        let (seeds, others): (Vec<Seed>, _) = match &self.held_out {
            Some((seeds, others)) if !seeds.is_empty() => {
                (seeds.iter().copied().map(Seed).collect(), seeds.len().min(*others))
            }
            Some(_) | None => {
                (Seeds::held_out_of(self.inputs.seed(), count), Seeds::others_among(count, 1))
            }
        };
        let hearing = Hearing {
            table: &table,
            criteria: &criteria,
            conditions: &conditions_of(&scenarios)?,
            sample: Sample::new(&seeds, &seeds[..others]),
            weights: &seeds.iter().copied().zip(self.weights.iter().copied()).collect(),
            size: self.size,
        };
        let mut confirmation = hearing.compare(stack)?;
        let findings = hearing.judge(stack)?;
        let mut setbacks = Vec::from_iter(findings.iter().flat_map(Judged::setbacks));
        let mut objection = self.tolerance.objection(&findings, Evidence::Verdict);
        if scenarios[0].scenario().episodes.is_some() && objection.is_none() {
            let model = scenarios[0].with_seed(GATE_SEED);
            let findings = review(&table, &model, stack, &criteria, true)?.findings;
            objection = self.tolerance.objection(&findings, Evidence::Review);
            setbacks.extend(findings.iter().flat_map(Judged::setbacks));
        }
        if let Some(folder) =
            self.folder.as_ref().filter(|_| self.lacks_gate && objection.is_none())
        {
            objection = objection_of_gate(folder, stack, &table, self.tolerance)?;
        }
        confirmation.conclude(setbacks, objection);
        Ok(Verdict {
            finding: confirmation.finding,
            warnings: confirmation
                .warnings()
                .into_iter()
                .chain(self.under_stress.clone())
                .collect(),
            headlines: confirmation.headlines(),
            conclusion: confirmation.conclusion(0, KEEP),
        })
    }
}

/// What the gate holds against a stack, in the scenario of a folder whose search has had no gate.
fn objection_of_gate(
    path: &Path,
    stack: &Configuration,
    table: &Table<'_>,
    tolerance: Tolerance,
) -> Result<Option<Setback>, SearchError> {
    let stored = StoredResult::read(path)?.ok_or(NoRecommendation::Unfinished(path.to_owned()))?;
    let mut plan = plan_of(path, &stored)?;
    let changes = plan.space.admit(stack);

    let surroundings = Surroundings::quiet(&|_| Ok(()));
    let mut run = Run::begin(Trials::new(&plan, table), plan.last_phase(), surroundings)?;
    run.guard.tolerance = tolerance;
    run.objection_to(&changes)
}

/// The plan of the search in a folder.
pub(crate) fn plan_of(path: &Path, stored: &StoredResult) -> Result<SearchPlan, SearchError> {
    let findings = &stored.findings;
    let (mut inputs, _) = Stored::read(path)?;
    if findings.request.constraints.is_empty()
        && let Some(campaign) = inputs.take_campaign(&stored.inputs, path)?
    {
        return Ok(SearchPlan::of_campaign(&campaign, !findings.request.no_stress)?);
    }
    let mut request = findings.request.clone();
    // Earlier releases ran more systems whole.
    request.full_size |= inputs.size == Size::Whole && Size::is_large(&stored.inputs);
    SearchPlan::new(&stored.inputs, &findings.baseline, &request)
}
