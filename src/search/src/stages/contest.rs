//! What a campaign adds to the result: the comparison with its
//! presets, and the analysis.

use std::sync::Arc;

use hms_study::outcomes::Stopped;

use super::analysis::{Analysis, Analyst, contenders};
use super::answer::study::Study;
use super::{Phase, Run};
use crate::plan::SearchError;
use crate::plan::conditions::Condition;
use crate::rating::Rated;

impl Run<'_> {
    /// The name under which each finalist is chosen: the winner, and in a campaign with several
    /// objectives the best in each on the validation seeds.
    pub(crate) fn names(&self) -> Vec<Option<String>> {
        let mut names = vec![None; self.finalists.len()];
        let (winner, others) = self.plan.names_of_choices();
        names[0] = Some(winner.to_owned());
        for (objective, name) in others.into_iter().enumerate() {
            names[self.best_finalist_in(objective).unwrap_or(0)].get_or_insert(name);
        }
        names
    }

    /// The position of the finalist with the least loss in an objective, among those not rejected.
    fn best_finalist_in(&self, objective: usize) -> Option<usize> {
        let batch = (Condition::Scenario, &self.plan.seeds.validation[..]);
        let loss = |finalist: &Rated| {
            let figures = self.trials.mean(&finalist.changes, batch);
            figures.map_or(f64::INFINITY, |figures| figures.loss(objective))
        };
        self.finalists
            .iter()
            .enumerate()
            .filter(|(_, finalist)| !self.guard.has_rejected(&finalist.changes))
            .min_by(|(_, first), (_, second)| loss(first).total_cmp(&loss(second)))
            .map(|(position, _)| position)
    }

    /// Compares the finalists that have a name with a campaign's other contenders.
    pub(super) fn contest(&mut self) -> Result<(), Stopped> {
        let campaign = self.plan.stated_campaign();
        let names = self.names();
        let finalists = &self.finalists;
        let result = self.result.as_mut().expect("the result is made first");
        let confirmation = &result.confirmation;
        let evaluator = campaign.evaluator_in(self.trials.phase, self.trials.table)?;
        let chosen = names.iter().zip(finalists).filter_map(|(name, finalist)| {
            Some((name.clone()?, campaign.space.apply(&finalist.changes)))
        });
        let verdict = contenders::compare_held_out(
            campaign,
            &evaluator,
            chosen.collect(),
            &confirmation.outcomes,
            &confirmation.seeds,
        )?;
        let candidates = &self.course.candidates;
        let found = Vec::from_iter(candidates.iter().map(|entry| (&entry.tried, &entry.own)));
        let (trials, trials_saved) =
            self.course.steps.last().map_or((0, 0), |last| (last.trials, last.saved));
        let skipped = candidates
            .iter()
            .map(|entry| campaign.settings.most_seeds().saturating_sub(entry.seeds));
        let analyst =
            Analyst { campaign, evaluator: &evaluator, verdict: &verdict, trials, show: &|_| {} };
        result.study = Some(Study {
            campaign: Arc::clone(campaign),
            hash: blake3::hash(format!("{found:?}").as_bytes()).to_hex()[..32].to_owned(),
            trials,
            trials_saved,
            trials_without_racing: trials + campaign.scenarios.len() as u64 * skipped.sum::<u64>(),
            trials_known: 0,
            other_scenarios: analyst.try_elsewhere(None)?,
            verdict,
            analysis: None,
        });
        Ok(())
    }

    /// Adds the analysis to the result, if it is asked for and there is no time limit.
    pub(super) fn analyze(&mut self) -> Result<(), SearchError> {
        let Some(references) = self.plan.analysis.filter(|_| self.surroundings.time.is_none())
        else {
            return Ok(());
        };
        // The analysis takes long, and an interrupt should leave the verdict.
        (self.surroundings.record)(self)?;
        let mut result = self.result.take().expect("the result is made first");
        let study = result.study.as_mut().expect("the contest comes first");
        let Study { campaign, verdict, trials, .. } = &*study;
        let analyst = Analyst {
            campaign,
            evaluator: &campaign.evaluator(self.trials.table)?,
            verdict,
            trials: *trials,
            show: &|text| self.show(Phase::Analyzing(text.to_owned())),
        };
        let finalists =
            self.finalists.iter().map(|finalist| campaign.space.apply(&finalist.changes));
        let leaders = self.course.steps.iter().map(|step| campaign.space.apply(&step.leader));
        let path = analyst.ablate(self.winner(), &result.changes)?;
        let analysis = Analysis {
            parts: analyst.parts()?,
            robustness: analyst.perturb(&path)?,
            path,
            sensitivity: analyst.sensitivity(&self.course.candidates),
            baselines: analyst.baselines(references)?,
            confirmation: analyst.confirm(&Vec::from_iter(finalists))?,
            adaptation: analyst.adaptation(&Vec::from_iter(leaders))?,
        };
        study.other_scenarios = analyst.try_elsewhere(Some(&analysis))?;
        study.analysis = Some(analysis);
        self.result = Some(result);
        Ok(())
    }
}
