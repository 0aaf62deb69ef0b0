//! Compares the winner with further stacks, and analyzes it.

use hms_study::outcomes::Stopped;

use super::analysis::contenders::contenders;
use super::analysis::{Analysis, Analyst, Baseline};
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

    /// Compares the finalists that have a name with the other contenders.
    pub(super) fn contest(&mut self) -> Result<(), Stopped> {
        let (plan, judge) = (self.plan, self.trials.for_verdict_in(self.trials.phase)?);
        let named = self.names().into_iter().zip(&self.finalists);
        let choices =
            named.filter_map(|(name, found)| Some((name?, plan.space.apply(&found.changes))));
        let result = self.result.as_mut().expect("the result is made first");
        let verdict = &result.confirmation;
        let (mut seeds, _) = plan.seeds.held_out((), self.effort.earlier_verdicts, &[]);
        seeds.truncate(verdict.seeds.len());
        let outcomes = if seeds == verdict.seeds { &verdict.outcomes[..] } else { &[] };

        let candidates = &self.course.candidates;
        let found = Vec::from_iter(candidates.iter().map(|entry| (&entry.tried, &entry.own)));
        let (trials, trials_saved) =
            self.course.steps.last().map_or((0, 0), |last| (last.trials, last.saved));
        let most = plan.seeds.search_max as u64;
        let skipped: u64 = candidates.iter().map(|entry| most.saturating_sub(entry.seeds)).sum();
        let mut study = Study {
            campaign: plan.campaign_name(),
            goals: judge.criteria().goals(),
            hash: blake3::hash(format!("{found:?}").as_bytes()).to_hex()[..32].to_owned(),
            trials,
            trials_saved,
            trials_without_racing: trials + plan.scenarios().len() as u64 * skipped,
            trials_known: 0,
            contenders: contenders(&judge, choices.collect(), outcomes, &seeds)?,
            seeds,
            other_scenarios: Vec::new(),
            analysis: None,
        };

        let analyst = Analyst { trials: &judge, study: &study, seeds: &study.seeds, show: &|_| {} };
        study.other_scenarios = analyst.try_elsewhere(None)?;
        result.study = Some(study);
        Ok(())
    }

    /// Adds the analysis to the result. `rivals` runs the other searches that it needs: the reference
    /// methods, and for each phase a fresh search, whose loss it returns.
    pub(crate) fn analyze(
        &mut self,
        rivals: impl FnOnce(&Analyst<'_>) -> Result<(Vec<Baseline>, Vec<Option<f64>>), SearchError>,
    ) -> Result<(), SearchError> {
        if self.result.as_ref().is_some_and(|result| result.study.is_none()) {
            self.contest()?;
        }
        // The analysis takes long, and an interrupt should leave the verdict.
        (self.surroundings.record)(self)?;

        let result = self.result.as_ref().expect("the result is made first");
        let mut study = result.study.clone().expect("the contest comes first");
        let analyst = Analyst {
            trials: &self.trials.for_verdict_in(self.trials.phase)?,
            study: &study,
            seeds: &study.seeds,
            show: &|text| self.show(Phase::Analyzing(text.to_owned())),
        };
        let space = &self.plan.space;
        let finalists = self.finalists.iter().map(|finalist| space.apply(&finalist.changes));
        let leaders = self.course.steps.iter().map(|step| space.apply(&step.leader));

        let (baselines, fresh) = rivals(&analyst)?;
        let analysis = Analysis {
            parts: analyst.parts()?,
            path: analyst.ablate(self.winner(), &result.changes)?,
            robustness: analyst.perturb(self.winner())?,
            sensitivity: analyst.sensitivity(&self.course.candidates),
            baselines,
            confirmation: analyst.confirm(&Vec::from_iter(finalists))?,
            adaptation: analyst.adaptation(&Vec::from_iter(leaders), &fresh)?,
        };
        study.other_scenarios = analyst.try_elsewhere(Some(&analysis))?;
        study.analysis = Some(analysis);
        self.result.as_mut().expect("it is still there").study = Some(study);
        Ok(())
    }
}
