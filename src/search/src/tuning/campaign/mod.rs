//! What a campaign adds to the result: the comparison with its
//! presets, and the analysis.

pub(super) mod columns;

use std::sync::Arc;

use hms_machine::Seed;
use hms_stack::Configuration;

use super::result::TuningResult;
use super::run::{Phase, Run};
use crate::analysis;
use crate::analysis::{AnalysisInput, contenders};
use crate::campaign::settings::Baselines;
use crate::evaluation::Stopped;
use crate::genes::{assignments, repair};
use crate::search::conditions::Condition;
use crate::search::generations::course::Entry;
use crate::search::rating::Rated;
use crate::search::verdict::Confirmation;
use crate::study::{KNEE, Study};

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
