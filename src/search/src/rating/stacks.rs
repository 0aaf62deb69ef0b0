//! Measures whole stacks, which need not be candidates: presets, and the winners of other searches.

use hms_evolve::noise::seeds::SeedPlan;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::outcomes::seeds::first_seeds;
use hms_study::outcomes::{Reading, Stopped};
use hms_study::trials::Measured;

use super::trials::Trials;
use crate::goals::Target;
use crate::goals::combination::{combine, noticeable};

impl Trials<'_> {
    /// A row for each stack, with a measurement for each seed. That has the figures of the goals over
    /// all scenarios, and then those of the baseline, which are empty if it fails.
    pub(crate) fn measure(
        &self,
        stacks: &[Configuration],
        seeds: &[Seed],
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        let (criteria, goals) = (self.criteria(), self.criteria().goals());
        let all = [stacks, std::slice::from_ref(self.plan.inputs().stack())].concat();
        let by_scenario = (0..self.plan.scenarios().len())
            .map(|scenario| self.measure_in(scenario, &all, seeds))
            .collect::<Result<Vec<_>, _>>()?;

        let combined = |row: usize, seed: usize| {
            let found = by_scenario.iter().map(|rows| rows[row][seed].clone());
            combine(&goals, found.collect(), criteria.combination, &criteria.units)
        };
        let measurement = |row: usize, seed: usize| {
            let figures = combined(row, seed)?;
            let baseline = combined(stacks.len(), seed).unwrap_or(vec![None; figures.len()]);
            Ok([figures, baseline].concat())
        };
        let row = |row: usize| (0..seeds.len()).map(|seed| measurement(row, seed)).collect();
        Ok((0..stacks.len()).map(row).collect())
    }

    /// The same in the scenario at a position, without the baseline's figures.
    pub(crate) fn measure_in(
        &self,
        scenario: usize,
        stacks: &[Configuration],
        seeds: &[Seed],
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        let (inputs, goals) =
            (&self.plan.scenarios_in(self.phase)[scenario], self.criteria().goals());
        let rows = Vec::from_iter(stacks.iter().map(|stack| inputs.with_stack(stack.clone())));
        let measured = |reading: Result<Reading, String>| Ok(goals.measurement(&reading?));
        let of_row = |row: Vec<_>| row.into_iter().map(measured).collect();
        Ok(self.table.rows(&rows, seeds, self.size)?.into_iter().map(of_row).collect())
    }

    /// If losses are relative, their unit by scenario and figure: the least that the baseline or a
    /// preset loses on the first half of the search seeds.
    pub(super) fn units(&self) -> Result<Vec<Vec<Option<f64>>>, Stopped> {
        let (plan, goals) = (self.plan, self.criteria().goals());
        let count = plan.settings.most_seeds().div_ceil(2) as usize;
        let seeds = first_seeds(&SeedPlan::new(plan.seed).search, count);
        let presets = plan.presets().iter().map(|preset| &preset.stack);
        let stacks = Vec::from_iter([plan.inputs().stack()].into_iter().chain(presets).cloned());

        let mut by_scenario = Vec::new();
        for scenario in (0..plan.scenarios().len()).filter(|_| goals.is_relative()) {
            let rows = self.measure_in(scenario, &stacks, &seeds)?;
            let mut units = vec![None; goals.figures().len()];
            for (figure, _) in goals.targets.iter().flat_map(|target| &target.parts) {
                let mean = |row: &Vec<Measured>| {
                    let losses = row.iter().flatten().filter_map(|seed| goals.part(seed, figure));
                    Target::single(figure.clone()).over(losses)
                };
                let least = rows.iter().filter_map(mean).reduce(f64::min).unwrap_or(0.0);
                units[goals.place(figure)] = Some(least.max(noticeable(figure.unit)));
            }
            by_scenario.push(units);
        }
        Ok(by_scenario)
    }
}
