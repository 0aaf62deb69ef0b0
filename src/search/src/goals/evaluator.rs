//! Configurations in the scenarios of a campaign, with their objectives combined over these.

use hms_evolve::noise::objective::Aggregate;
use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::outcomes::{Reading, Size, Stopped, Table};
use hms_study::pooling::{in_unit, loss};
use hms_study::trials::Measured;
use hms_trial::{Figure, Unit};

use super::{Goals, Target};

/// A scenario of a campaign.
#[derive(Clone, Debug)]
pub struct NamedScenario {
    /// Name of its file, without the ending.
    pub name: String,
    /// What is run; its stack and seed are placeholders.
    pub inputs: Inputs,
}

/// How results on several scenarios become one.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Combination {
    /// Their mean.
    #[default]
    Mean,
    /// The worst of them, in the direction of the objective.
    Worst,
    /// The mean of the worst share (above 0, up to 1).
    Tail(f64),
}

/// By scenario and objective, the unit in which losses count; empty if they count as they are.
pub(crate) type Units = Vec<Vec<Option<f64>>>;

/// Reads the rows of configurations for some scenarios.
pub(crate) struct Evaluator<'a> {
    pub(crate) table: &'a Table<'a>,
    pub(crate) goals: &'a Goals,
    pub(crate) scenarios: &'a [NamedScenario],
    pub(crate) combination: Combination,
    pub(crate) baseline: &'a Configuration,
    pub(crate) units: Units,
}

impl Evaluator<'_> {
    /// The losses of the goals count, on each scenario, as multiples of the least average loss of
    /// these configurations over these seeds.
    pub(crate) fn relative_to(
        mut self,
        configurations: &[Configuration],
        seeds: &[Seed],
    ) -> Result<Self, Stopped> {
        let goals = self.goals;
        for index in 0..self.scenarios.len() {
            let rows = self.measure_in(index, configurations, seeds)?;
            let mut units = vec![None; goals.figures().len()];
            for (figure, _) in goals.targets.iter().flat_map(|target| &target.parts) {
                let mean = |measurements: &Vec<Measured>| {
                    let seeds = measurements.iter().flatten();
                    let losses = seeds.filter_map(|values| goals.part(values, figure));
                    Target::single(figure.clone()).over(losses)
                };
                let least = rows.iter().filter_map(mean).reduce(f64::min).unwrap_or(0.0);
                units[goals.place(figure)] = Some(least.max(noticeable(figure.unit)));
            }
            self.units.push(units);
        }
        Ok(self)
    }

    /// Every configuration under every seed; the outer list is that of the configurations. A measurement
    /// has the [figures](Goals::figures) of the goals, and then those of the baseline on the same
    /// seed, which are empty if that fails.
    pub(crate) fn measure(
        &self,
        configurations: &[Configuration],
        seeds: &[Seed],
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        let all = [configurations, std::slice::from_ref(self.baseline)].concat();
        let mut by_scenario = Vec::new();
        for index in 0..self.scenarios.len() {
            by_scenario.push(self.measure_in(index, &all, seeds)?);
        }
        let combined = |row: usize, seed: usize| {
            let found = by_scenario.iter().map(|rows| rows[row][seed].clone());
            combine(self.goals, found.collect(), self.combination, &self.units)
        };
        let measurement = |row: usize, seed: usize| {
            let own = combined(row, seed)?;
            let baseline = combined(configurations.len(), seed);
            let baseline = baseline.unwrap_or_else(|_| vec![None; own.len()]);
            Ok([own, baseline].concat())
        };
        let row = |row: usize| (0..seeds.len()).map(|seed| measurement(row, seed)).collect();
        Ok((0..configurations.len()).map(row).collect())
    }

    /// Their own objectives in one scenario, by its position.
    pub(crate) fn measure_in(
        &self,
        scenario: usize,
        configurations: &[Configuration],
        seeds: &[Seed],
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        let inputs = &self.scenarios[scenario].inputs;
        let rows =
            Vec::from_iter(configurations.iter().map(|stack| inputs.with_stack(stack.clone())));
        let measured = |reading: Result<Reading, String>| Ok(self.goals.measurement(&reading?));
        let of_row = |row: Vec<_>| row.into_iter().map(measured).collect();
        Ok(self.table.rows(&rows, seeds, Size::Whole)?.into_iter().map(of_row).collect())
    }
}

/// Lower limit for the unit in which losses count as multiples. With a smaller unit, negligible
/// losses would look large.
pub(crate) fn noticeable(unit: Unit) -> f64 {
    match unit {
        // One request in a thousand.
        Unit::Ratio => 1e-3,
        Unit::Seconds => 0.1,
        Unit::Count
        | Unit::PerSecond
        | Unit::PerNodeHour
        | Unit::PerNodeSecond
        | Unit::BytesPerNodeSecond
        | Unit::PerCall
        | Unit::ReplicaSeconds => 1.0,
    }
}

/// Combines the measurements of several scenarios into one; the first failure is the failure of the
/// whole. Losses count as multiples of `least`, by scenario and figure, if it is given there.
pub(crate) fn combine(
    goals: &Goals,
    found: Vec<Measured>,
    combination: Combination,
    least: &[Vec<Option<f64>>],
) -> Measured {
    let mut rows = found.into_iter().collect::<Result<Vec<_>, _>>()?;
    if rows.len() == 1 {
        return Ok(rows.remove(0));
    }

    let aggregate = match combination {
        Combination::Mean => Aggregate::Mean,
        Combination::Worst => Aggregate::Worst,
        Combination::Tail(share) => Aggregate::TailMean(share),
    };
    let value = |(place, figure): (usize, &Figure)| {
        let of = |(scenario, row): (usize, &Vec<Option<f64>>)| {
            let mut loss = goals.part(row, figure)?;
            loss.value /= least.get(scenario).and_then(|least| least[place]).unwrap_or(1.0);
            Some(loss)
        };
        let target = Target { aggregate, ..Target::single(figure.clone()) };
        let combined = target.over(rows.iter().enumerate().filter_map(of))?;
        // A run without a mistake has no time between mistakes.
        Some(in_unit(figure, loss(figure, combined))).filter(|value| !value.is_infinite())
    };
    Ok(goals.figures().iter().enumerate().map(value).collect())
}

#[cfg(test)]
mod tests {
    use hms_trial::{DEFINITIONS, ObjectiveKind};

    use super::*;

    const MITIGATION: ObjectiveKind = ObjectiveKind::ServiceRecoveryP95;

    fn goals() -> Goals {
        Goals { targets: vec![Target::single(MITIGATION.into())], constraints: Vec::new() }
    }

    /// A run of some seconds, with faults that were mitigated after this time, or never.
    fn run(seconds: f64, has_faults: bool, mitigation: Option<f64>) -> Measured {
        let mut row = vec![None; DEFINITIONS.len()];
        row[ObjectiveKind::RunLength.index()] = Some(seconds);
        row[ObjectiveKind::Recovered.index()] = has_faults.then_some(1.0);
        row[MITIGATION.index()] = mitigation;
        Ok(row)
    }

    #[test]
    fn never_to_mitigate_in_one_of_two_scenarios_is_worse_than_to_mitigate_late() {
        let loss = |second: Measured, combination| {
            let found = vec![run(100.0, true, Some(1.0)), second];
            let whole = combine(&goals(), found, combination, &[]);
            goals().losses(&whole).unwrap()[0].unwrap().value
        };
        for (combination, never, late) in [
            (Combination::Mean, 15.5, 10.5),
            (Combination::Worst, 30.0, 20.0),
            (Combination::Tail(0.5), 30.0, 20.0),
        ] {
            assert_eq!(loss(run(30.0, true, None), combination), never, "{combination:?}");
            assert_eq!(loss(run(30.0, true, Some(20.0)), combination), late, "{combination:?}");
        }
        assert_eq!(
            loss(run(30.0, false, None), Combination::Mean),
            1.0,
            "nothing called for mitigation in the second"
        );
    }

    #[test]
    fn the_worst_of_scenarios_is_found_by_what_others_lose_there() {
        let least = [10.0, 0.5].map(|least| {
            let mut row = vec![None; DEFINITIONS.len()];
            row[MITIGATION.index()] = Some(least);
            row
        });
        let found = [run(100.0, true, Some(20.0)), run(100.0, true, Some(2.0))];
        let of = |combination, least: &[Vec<Option<f64>>]| {
            let whole = combine(&goals(), found.to_vec(), combination, least).unwrap();
            MITIGATION.value_in(&whole).unwrap()
        };
        assert_eq!((of(Combination::Worst, &[]), of(Combination::Worst, &least)), (20.0, 4.0));
        assert_eq!(of(Combination::Mean, &least), 3.0);
    }
}
