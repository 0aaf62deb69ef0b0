//! Evaluators for a campaign: how its configurations are run.

use hms_evolve::noise::seeds::SeedPlan;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::cache::Cache;
use hms_study::trials::{Measured, Step};

use super::SearchCampaign;
use crate::evaluation::{Evaluator, NamedScenario, Stopped};
use crate::storage::EvolveError;

impl SearchCampaign {
    /// The same search under conditions that do not change.
    pub(crate) fn without_phases(&self, scenarios: &[NamedScenario]) -> SearchCampaign {
        SearchCampaign { scenarios: scenarios.to_vec(), phases: Vec::new(), ..self.clone() }
    }

    /// Measures configurations on these scenarios, together with the baseline if a constraint
    /// compares with it.
    ///
    /// # Errors
    /// If threads cannot be started.
    pub(crate) fn evaluator<'a>(
        &self,
        scenarios: &[NamedScenario],
        cache: &'a Cache,
        jobs: usize,
        watch: &'a (dyn Fn(Step) -> bool + Sync),
    ) -> Result<Evaluator<'a>, String> {
        let evaluator = Evaluator::new(scenarios.to_vec(), self.combination, cache, jobs, watch)?;
        Ok(if self.goals.needs_base() {
            evaluator.with_baseline(self.genes.base())
        } else {
            evaluator
        })
    }

    /// The complete evaluator of a phase, with the threads, cache and workers of another.
    pub(crate) fn evaluator_in<'a>(
        &self,
        phase: usize,
        other: &Evaluator<'a>,
    ) -> Result<Evaluator<'a>, Stopped> {
        let evaluator = other.on(self.scenarios_by_phase()[phase].to_vec());
        self.with_relative_units(evaluator.with_baseline(self.genes.base()))
    }

    /// Why the baseline fails on the search seeds, if it does.
    ///
    /// # Errors
    /// [`EvolveError::BaseFails`] if a constraint of the file then has nothing to compare with.
    pub(crate) fn baseline_failure(
        &self,
        cells: &[Measured],
        master_seed: Seed,
    ) -> Result<Option<String>, EvolveError> {
        let constraint = self.goals.constraints.iter().find(|one| one.base && !one.standing);
        match (constraint, self.goals.evaluate(cells).failure) {
            (Some(constraint), Some(reason)) => Err(EvolveError::BaseFails {
                campaign: self.path.clone(),
                master_seed: master_seed.0,
                constraint: constraint.text.clone(),
                reason,
            }),
            (_, failure) => Ok(failure),
        }
    }

    /// The evaluator with the units of the losses, if losses count as multiples of the least that
    /// the baseline or a preset loses on each scenario. The units are measured on the first half of
    /// the search seeds.
    ///
    /// # Errors
    /// [`Stopped`].
    pub(crate) fn with_relative_units<'a>(
        &self,
        evaluator: Evaluator<'a>,
    ) -> Result<Evaluator<'a>, Stopped> {
        if !self.goals.is_relative() {
            return Ok(evaluator);
        }
        let seeds = SeedPlan::new(self.settings.master_seed).search;
        let seeds: Vec<Seed> =
            (0..self.settings.seeds.1.div_ceil(2)).map(|number| seeds.get(number)).collect();
        let presets = self.presets.iter().map(|preset| preset.stack.clone());
        let configurations: Vec<Configuration> =
            std::iter::once(self.genes.base().clone()).chain(presets).collect();
        let parts = self.goals.targets.iter().flat_map(|target| &target.parts);
        let objectives: Vec<usize> = parts.map(|(objective, _)| *objective).collect();
        evaluator.relative_to(&configurations, &seeds, &objectives)
    }
}
