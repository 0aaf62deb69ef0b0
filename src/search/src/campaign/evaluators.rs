//! Evaluators for a campaign: how its configurations are run.

use hms_evolve::noise::seeds::SeedPlan;
use hms_machine::Seed;
use hms_study::outcomes::seeds::first_seeds;
use hms_study::outcomes::{Stopped, Table};
use hms_study::trials::Measured;

use super::SearchCampaign;
use super::settings::Settings;
use crate::goals::evaluator::{Evaluator, NamedScenario};
use crate::storage::EvolveError;

impl SearchCampaign {
    /// The same search in these scenarios alone, which only its generations end.
    pub(crate) fn without_limits(&self, scenarios: &[NamedScenario]) -> SearchCampaign {
        let settings =
            Settings { trials: None, patience: None, target: None, ..self.settings.clone() };
        SearchCampaign {
            scenarios: scenarios.to_vec(),
            phases: Vec::new(),
            settings,
            ..self.clone()
        }
    }

    /// The evaluator of a phase. If losses count as multiples of the least that the baseline or a
    /// preset loses on each scenario, that is measured on the first half of the search seeds.
    pub(crate) fn evaluator_in<'a>(
        &'a self,
        phase: usize,
        table: &'a Table<'a>,
    ) -> Result<Evaluator<'a>, Stopped> {
        let baseline = self.genes.base();
        let evaluator = Evaluator {
            table,
            goals: &self.goals,
            scenarios: self.scenarios_by_phase()[phase],
            combination: self.combination,
            baseline,
            units: Vec::new(),
        };
        if !self.goals.is_relative() {
            return Ok(evaluator);
        }
        let search = SeedPlan::new(self.settings.master_seed).search;
        let seeds = first_seeds(&search, self.settings.most_seeds().div_ceil(2) as usize);
        let presets = self.presets.iter().map(|preset| &preset.stack);
        let configurations = Vec::from_iter([baseline].into_iter().chain(presets).cloned());
        evaluator.relative_to(&configurations, &seeds)
    }

    /// That of the last phase, in which the choice is judged.
    pub(crate) fn evaluator<'a>(&'a self, table: &'a Table<'a>) -> Result<Evaluator<'a>, Stopped> {
        self.evaluator_in(self.phases.len(), table)
    }

    /// Why the baseline fails on the search seeds, if it does.
    ///
    /// # Errors
    /// [`EvolveError::BaseFails`] if a constraint of the file then has nothing to compare with.
    pub(crate) fn baseline_failure(
        &self,
        measurements: &[Measured],
        master_seed: Seed,
    ) -> Result<Option<String>, EvolveError> {
        let constraint = self
            .goals
            .constraints
            .iter()
            .find(|constraint| constraint.base && !constraint.standing);
        match (constraint, self.goals.evaluate(measurements).failure) {
            (Some(constraint), Some(reason)) => Err(EvolveError::BaseFails {
                campaign: self.path.clone(),
                master_seed: master_seed.0,
                constraint: constraint.text.clone(),
                reason,
            }),
            (_, failure) => Ok(failure),
        }
    }
}
