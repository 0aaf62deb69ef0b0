//! Configurations in the scenarios of a campaign, with their objectives combined over these.

use hms_evolve::noise::objective::Aggregate;
use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_machine::statistics::mean;
use hms_stack::Configuration;
use hms_study::objectives::{assumed, loss};
use hms_study::outcomes::{Stopped, Table};
use hms_study::trials::Measured;
use hms_trial::{DEFINITIONS, Unit};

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
    pub(crate) scenarios: &'a [NamedScenario],
    pub(crate) combination: Combination,
    pub(crate) baseline: &'a Configuration,
    pub(crate) units: Units,
}

impl Evaluator<'_> {
    /// Losses in these objectives count, on each scenario, as multiples of the least average loss
    /// of these configurations over these seeds.
    pub(crate) fn relative_to(
        mut self,
        configurations: &[Configuration],
        seeds: &[Seed],
        objectives: &[usize],
    ) -> Result<Self, Stopped> {
        for (index, scenario) in self.scenarios.iter().enumerate() {
            let rows = self.measure_in(index, configurations, seeds)?;
            let horizon = scenario.inputs.scenario().run.duration.as_secs_f64();
            let mut units = vec![None; DEFINITIONS.len()];
            for &objective in objectives {
                let definition = &DEFINITIONS[objective];
                let lost = |measurement: &Measured| {
                    let values = measurement.as_ref().ok()?;
                    let value =
                        values[objective].or_else(|| assumed(definition, values, horizon))?;
                    Some(loss(definition, value))
                };
                let means =
                    rows.iter().filter_map(|measurements| mean(measurements.iter().map(lost)));
                let least = means.reduce(f64::min).unwrap_or(0.0);
                units[objective] = Some(least.max(noticeable(definition.unit)));
            }
            self.units.push(units);
        }
        Ok(self)
    }

    /// Every configuration under every seed; the outer list is that of the configurations. A measurement
    /// has the objectives in the order of [`DEFINITIONS`], and then those of the baseline on the same
    /// seed, which are empty if that fails.
    pub(crate) fn measure(
        &self,
        configurations: &[Configuration],
        seeds: &[Seed],
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        let all = [configurations, std::slice::from_ref(self.baseline)].concat();
        let mut by_scenario = Vec::new();
        let mut horizons = Vec::new();
        for (index, scenario) in self.scenarios.iter().enumerate() {
            by_scenario.push(self.measure_in(index, &all, seeds)?);
            horizons.push(scenario.inputs.scenario().run.duration.as_secs_f64());
        }
        let combined = |row: usize, seed: usize| {
            let found = by_scenario.iter().map(|rows| rows[row][seed].clone());
            combine(found.collect(), &horizons, self.combination, &self.units)
        };
        let measurement = |row: usize, seed: usize| {
            let baseline = combined(configurations.len(), seed);
            Ok([combined(row, seed)?, baseline.unwrap_or_else(|_| vec![None; DEFINITIONS.len()])]
                .concat())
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
        self.table.objectives(&rows, seeds)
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

/// Combines the results of several scenarios, which last this many seconds, into one; the first
/// failure is the failure of the whole. Losses count as multiples of `least`, by scenario and
/// objective, if it is given there.
pub(crate) fn combine(
    found: Vec<Measured>,
    horizons: &[f64],
    combination: Combination,
    least: &[Vec<Option<f64>>],
) -> Measured {
    let mut rows = Vec::with_capacity(found.len());
    for measured in found {
        rows.push(measured?);
    }
    if let [only] = rows.as_slice() {
        return Ok(only.clone());
    }
    let value = |(place, definition): (usize, &hms_trial::Definition)| {
        let sign = if definition.maximise { -1.0 } else { 1.0 };
        let of = |(scenario, (row, horizon)): (usize, (&Vec<Option<f64>>, &f64))| {
            let value = row[place].or_else(|| assumed(definition, row, *horizon))?;
            Some(match least.get(scenario).and_then(|least| least[place]) {
                // A loss is its own inverse.
                Some(least) => loss(definition, loss(definition, value) / least),
                None => value,
            })
        };
        let values: Vec<f64> = rows
            .iter()
            .zip(horizons)
            .enumerate()
            .filter_map(of)
            .map(|value| sign * value)
            .collect();
        let aggregate = match combination {
            Combination::Mean => Aggregate::Mean,
            Combination::Worst => Aggregate::Worst,
            Combination::Tail(share) => Aggregate::TailMean(share),
        };
        (!values.is_empty()).then(|| sign * aggregate.of(&values))
    };
    Ok(DEFINITIONS.iter().enumerate().map(value).collect())
}

#[cfg(test)]
mod tests {
    use hms_study::objectives::place;

    use super::*;
    use crate::goals::{Goals, Target};

    /// A run with incidents that were detected after this many seconds, or never.
    fn run(incidents: f64, mitigation: Option<f64>) -> Measured {
        let mut row = vec![None; DEFINITIONS.len()];
        row[place("incidents").unwrap()] = Some(incidents);
        row[place("service_recovery_p95").unwrap()] = mitigation;
        Ok(row)
    }

    #[test]
    fn never_to_mitigate_in_one_of_two_scenarios_is_worse_than_to_mitigate_late() {
        let mitigation = place("service_recovery_p95").unwrap();
        let goals = Goals {
            targets: vec![Target::single(mitigation)],
            constraints: Vec::new(),
            horizon: 100.0,
        };
        let loss = |second: Measured, combination| {
            let whole =
                combine(vec![run(3.0, Some(1.0)), second], &[100.0, 30.0], combination, &[]);
            goals.losses(&whole).unwrap()[0].unwrap()
        };
        for (combination, never, late) in [
            (Combination::Mean, 15.5, 10.5),
            (Combination::Worst, 30.0, 20.0),
            (Combination::Tail(0.5), 30.0, 20.0),
        ] {
            assert_eq!(loss(run(2.0, None), combination), never, "{combination:?}");
            assert_eq!(loss(run(2.0, Some(20.0)), combination), late, "{combination:?}");
        }
        assert_eq!(
            loss(run(0.0, None), Combination::Mean),
            1.0,
            "nothing called for mitigation in the second"
        );
    }

    #[test]
    fn the_worst_of_scenarios_is_found_by_what_others_lose_there() {
        let mitigation = place("service_recovery_p95").unwrap();
        let least = [10.0, 0.5].map(|least| {
            let mut row = vec![None; DEFINITIONS.len()];
            row[mitigation] = Some(least);
            row
        });
        let found = [run(3.0, Some(20.0)), run(1.0, Some(2.0))];
        let of = |combination, least: &[Vec<Option<f64>>]| {
            combine(found.to_vec(), &[100.0, 100.0], combination, least).unwrap()[mitigation]
                .unwrap()
        };
        assert_eq!((of(Combination::Worst, &[]), of(Combination::Worst, &least)), (20.0, 4.0));
        assert_eq!(of(Combination::Mean, &least), 3.0);
    }
}
