//! A campaign as a problem of the search, and what it adds to the result: the comparison with its
//! presets, and the analysis.

pub(super) mod columns;
mod genes;

use std::sync::Arc;

use hms_evolve::noise::seeds::SeedPlan;
use hms_inputs::InputError;
use hms_machine::Seed;
use hms_stack::Configuration;

use super::conditions::Condition;
use super::criteria::Criteria;
use super::problem::TuningProblem;
use super::rating::Rated;
use super::request::Request;
use super::result::TuningResult;
use super::run::{Phase, Run, first_seeds};
use super::scoring::Scoring;
use super::search::Search;
use super::search::course::Entry;
use super::space::Changes;
use super::trials::{BASELINE, Trials};
use super::verdict::Confirmation;
use super::{assignments, choice};
use crate::analysis::contenders::{self, PAIRS_MIN};
use crate::analysis::{self, AnalysisInput, Baselines};
use crate::campaign::SearchCampaign;
use crate::evaluation::{Evaluator, NamedScenario, Stopped};
use crate::genes::repair;
use crate::study::{KNEE, Study};

pub(crate) use genes::Wanted;

impl TuningProblem {
    /// The search that a campaign states, with or without the stress test.
    ///
    /// # Errors
    /// If a scenario is not valid in one of the other conditions.
    pub fn of_campaign(
        campaign: &SearchCampaign,
        stress: bool,
    ) -> Result<TuningProblem, InputError> {
        let settings = campaign.settings.clone();
        let inputs = |one: &NamedScenario| {
            one.inputs.with_stack(campaign.genes.base().clone()).with_seed(settings.master_seed)
        };
        let phases = Vec::from_iter(
            campaign.scenarios_by_phase().iter().map(|all| all.iter().map(inputs).collect()),
        );
        let request = Request { no_stress: !stress, ..Request::default() };
        let criteria = Criteria::of_campaign(campaign);
        let mut problem = TuningProblem::of_parts(
            &phases,
            &campaign.baseline,
            &request,
            campaign.space.clone(),
            criteria,
            settings,
        )?;
        problem.campaign = Some(Arc::new(campaign.clone()));
        Ok(problem)
    }

    /// About how many trials it takes if nothing is found, and if no candidate is stopped early.
    pub fn trials_range(&self) -> (u64, u64) {
        let settings = &self.settings;
        let candidates = settings
            .generations
            .saturating_mul((settings.population * self.scenarios().len()) as u64);
        let search =
            |seeds| candidates.saturating_mul(seeds).min(settings.trials.unwrap_or(u64::MAX));
        let least = search(settings.seeds.0)
            + (settings.validation + settings.held_out) * self.scenarios().len() as u64;
        (
            least,
            self.expected_trials() + search(settings.seeds.1).saturating_sub(self.search_trials),
        )
    }
}

/// What to change in a campaign that recommends nothing.
pub(super) fn next_steps(campaign: &SearchCampaign) -> Vec<String> {
    let mut steps = Vec::new();
    // Holm's correction needs half the p-value, and so one seed more, for twice the objectives.
    let needed = PAIRS_MIN as u32 + campaign.goals.targets.len().next_power_of_two().ilog2();
    if campaign.settings.held_out < u64::from(needed) {
        steps.push(format!(
            "Raise `seeds.held_out` to at least {needed}, or no gain may be significant."
        ));
    }
    steps.push(
        "More `genes`, such as `timeout` or `replicas`, or more `generations` may gain.".to_owned(),
    );
    steps
}

impl Run<'_> {
    /// The name under which each finalist is chosen: the winner, and in a campaign with several
    /// objectives the best in each on these seeds.
    pub(super) fn names_of(&self, finalists: &[Rated], seeds: &[Seed]) -> Vec<Option<String>> {
        let mut names = vec![None; finalists.len()];
        let campaign = self.problem.campaign();
        names[0] = Some(campaign.map_or("winner", |_| KNEE).to_owned());
        let targets = campaign.map(|one| &one.goals.targets).filter(|all| all.len() > 1);
        for (at, target) in targets.into_iter().flatten().enumerate() {
            let loss = |place: &usize| {
                self.trials
                    .mean(&finalists[*place].changes, (Condition::Scenario, seeds))
                    .map_or(f64::INFINITY, |figures| figures.loss(at))
            };
            let best = (0..finalists.len()).min_by(|one, other| loss(one).total_cmp(&loss(other)));
            names[best.unwrap_or(0)].get_or_insert_with(|| format!("best-{}", target.file_name()));
        }
        names
    }

    /// Compares the finalists that have a name with a campaign's other contenders.
    pub(super) fn study(
        &self,
        finalists: &[Rated],
        names: &[Option<String>],
        confirmation: &Confirmation,
        held_out: &[Seed],
    ) -> Result<Option<Study>, Stopped> {
        let Some(campaign) = &self.problem.campaign else { return Ok(None) };
        let evaluator = campaign.evaluator_in(self.trials.phase, self.trials.evaluator)?;
        let chosen = names
            .iter()
            .zip(finalists)
            .filter_map(|(name, one)| Some((name.clone()?, campaign.space.apply(&one.changes))));
        let verdict = contenders::compare_held_out(
            campaign,
            &evaluator,
            chosen.collect(),
            &confirmation.outcomes,
            held_out,
        )?;
        let candidates = &self.course.candidates;
        let found = Vec::from_iter(candidates.iter().map(|one| (&one.tried, &one.own)));
        let last = self.course.steps.last();
        Ok(Some(Study {
            campaign: Arc::clone(campaign),
            hash: blake3::hash(format!("{found:?}").as_bytes()).to_hex()[..32].to_owned(),
            trials: last.map_or(0, |last| last.trials),
            trials_saved: last.map_or(0, |last| last.saved),
            trials_without_racing: last.map_or(0, |last| last.trials)
                + campaign.scenarios.len() as u64
                    * candidates
                        .iter()
                        .map(|one| campaign.settings.seeds.1.saturating_sub(one.seeds))
                        .sum::<u64>(),
            trials_known: 0,
            other_scenarios: analysis::try_elsewhere(&evaluator, &verdict, None)?,
            verdict,
            analysis: None,
        }))
    }

    /// Adds the analysis to the result of a campaign.
    pub(super) fn analyze(
        &self,
        result: &mut TuningResult,
        finalists: &[Configuration],
        references: Baselines,
    ) -> Result<(), Stopped> {
        let Some(study) = &mut result.study else { return Ok(()) };
        let campaign = &study.campaign;
        let evaluators = (0..=campaign.phases.len())
            .map(|phase| campaign.evaluator_in(phase, self.trials.evaluator));
        let evaluators = evaluators.collect::<Result<Vec<_>, _>>()?;
        // Candidates have run different seeds, so only their differences to the baseline compare.
        let candidate = |one: &Entry| {
            let losses = one.own.objectives.iter().zip(&one.baseline.objectives);
            (
                campaign.space.apply(&one.tried.changes),
                losses.map(|(own, base)| own - base).collect(),
            )
        };
        let base = campaign.genes.base();
        let step = |at: usize| {
            let so_far = result.changes[..=at].iter().flat_map(|one| one.gene.overrides(one.value));
            (result.changes[at].parameter(), repair(assignments::apply(base, so_far), base))
        };
        let input = AnalysisInput {
            campaign,
            evaluators: &evaluators,
            candidates: self.course.candidates.iter().map(candidate).collect(),
            leaders: self
                .course
                .steps
                .iter()
                .map(|step| campaign.space.apply(&step.leader))
                .collect(),
            path: (0..result.changes.len()).map(step).collect(),
            finalists,
            verdict: &study.verdict,
            trials: study.trials,
        };
        let mut show = |text: &str| self.show(Phase::Analyzing(text.to_owned()), study.trials);
        study.analysis = Some(analysis::analyse(&input, references, &mut show)?);
        study.other_scenarios = analysis::try_elsewhere(
            &evaluators[campaign.phases.len()],
            &study.verdict,
            study.analysis.as_ref(),
        )?;
        Ok(())
    }
}

/// How far a search for comparison has come.
#[derive(Clone, Copy, Debug, Default)]
pub struct Progress {
    /// Generations that are complete.
    pub generation: u64,
    /// Their trials.
    pub trials: u64,
}

/// Runs the generations and the choice of a campaign without phases, for a comparison of methods.
/// It tries `starts` first. There is no winner if it has no genes or its baseline fails.
pub(crate) fn control_search(
    campaign: &SearchCampaign,
    starts: &[Changes],
    evaluator: &Evaluator<'_>,
    mut show: impl FnMut(Progress),
) -> Result<(Progress, Option<Configuration>), Stopped> {
    let mut progress = Progress::default();
    let problem = TuningProblem::of_campaign(campaign, false).ok();
    let Some(problem) = problem.filter(|one| !one.genes().is_empty()) else {
        return Ok((progress, None));
    };
    let settings = &problem.settings;
    let plan = SeedPlan::new(problem.seed);
    let seeds = first_seeds(&plan.search, settings.search_seeds());
    let trials = &mut Trials::new(&problem, evaluator);
    trials.enter(0)?;
    let batch = (Condition::Scenario, &seeds[..settings.member_seeds()]);
    trials.run(&[], &[batch])?;
    let Ok(unit) = trials.mean(BASELINE, batch) else { return Ok((progress, None)) };
    let mut search =
        Search::new(&problem, Scoring::new(trials.criteria().clone(), unit), &seeds, trials)?;
    search.queue(starts.to_vec());
    while progress.generation == 0 || search.end(trials)?.is_none() {
        search.turn(trials)?;
        search.run_generation(trials)?;
        progress = Progress { generation: search.generation() as u64, trials: trials.count() };
        show(progress);
    }
    search.balance(trials)?;
    let validation = first_seeds(&plan.validation, settings.validation_seeds().0);
    let sample = settings.validation_sample(&validation);
    let finalists =
        choice::choose(trials, &problem.space, &search.scoring, &search.population, sample)?;
    Ok((progress, Some(problem.space.apply(&finalists[0].changes))))
}
