//! Shared by the parts of a report: how to measure, on which seeds, and how differences are
//! calculated.

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::{Bootstrap, Interval};
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::trials::Measured;

use crate::evaluation::Stopped;
use crate::evaluation::goals::Goals;
use crate::genes::Genes;

/// Runs configurations under seeds: the outer list is that of the configurations.
pub(crate) type Measure<'a> =
    dyn Fn(&[Configuration], &[Seed]) -> Result<Vec<Vec<Measured>>, Stopped> + 'a;

/// Where configurations are measured after the choice is final.
pub(crate) struct TestBed<'a> {
    /// What was searched.
    pub(crate) genes: &'a Genes,
    /// Objectives and constraints.
    pub(crate) goals: &'a Goals,
    /// How to run.
    pub(crate) measure: &'a Measure<'a>,
    /// Seeds that no search has seen.
    pub(crate) seeds: &'a [Seed],
}

/// Losses of a configuration: by seed, then by target; `None` where a run failed or says nothing.
pub(crate) type Losses = Vec<Vec<Option<f64>>>;

impl TestBed<'_> {
    /// Losses of configurations on the first `seeds` seeds.
    pub(crate) fn losses(
        &self,
        configurations: &[Configuration],
        seeds: usize,
    ) -> Result<Vec<Losses>, Stopped> {
        let cells = (self.measure)(configurations, &self.seeds[..seeds.min(self.seeds.len())])?;
        Ok(cells.iter().map(|cells| self.of(cells)).collect())
    }

    /// Losses of measured cells.
    pub(crate) fn of(&self, cells: &[Measured]) -> Losses {
        let nothing = || vec![None; self.goals.targets.len()];
        cells.iter().map(|cell| self.goals.losses(cell).unwrap_or_else(|_| nothing())).collect()
    }

    /// How many seeds each configuration can get for this many trials in all: at least `least`, and
    /// no more than there are.
    pub(crate) fn affordable(&self, configurations: usize, trials: usize, least: usize) -> usize {
        (trials / configurations.max(1)).max(least).min(self.seeds.len())
    }
}

impl TestBed<'_> {
    /// Loss in a target over the seeds that give one, combined as the target says: a mean, a
    /// quantile or a tail.
    pub(crate) fn figure(&self, losses: &Losses, target: usize) -> Option<f64> {
        self.goals.loss_over(target, losses)
    }

    /// Share of the reference's loss that is removed between `before` and `after`, with its 95 %
    /// interval; over the seeds on which all three have a value, each side combined as the target
    /// says.
    pub(crate) fn gain(
        &self,
        (before, after): (&Losses, &Losses),
        reference: &Losses,
        target: usize,
        rng: &mut Rng,
    ) -> Option<Interval> {
        let rows: Vec<[f64; 3]> = before
            .iter()
            .zip(after)
            .zip(reference)
            .filter_map(|((before, after), reference)| {
                Some([before[target]?, after[target]?, reference[target]?])
            })
            .collect();
        let aggregate = self.goals.targets[target].aggregate;
        let statistic = |drawn: &[usize]| {
            let figure = |column: usize| {
                aggregate.of(&drawn.iter().map(|&row| rows[row][column]).collect::<Vec<f64>>())
            };
            let (before, after, whole) = (figure(0), figure(1), figure(2));
            if before == after { 0.0 } else { (before - after) / whole.abs() }
        };
        Bootstrap { confidence: 0.95, resamples: 2000 }.interval(rows.len(), statistic, rng)
    }
}

#[cfg(test)]
pub(crate) mod fixture {
    use hms_inputs::parameters::{number, value_of, with_values};
    use hms_stack::Value;
    use hms_study::objectives::place;
    use hms_trial::DEFINITIONS;

    use super::*;
    use crate::analysis::ablation::Changed;
    use crate::evaluation::goals::Target;

    /// Genes of the tests.
    pub(crate) const NAMES: [&str; 3] = ["health.heartbeat", "retry.attempts", "health.min_std"];

    /// A model of one number: the 99th percentile of detection is five times the heartbeat plus a
    /// thousandth of a second for each retry, times a factor that depends on the seed. The
    /// deviation does not matter.
    pub(crate) fn detection(configuration: &Configuration, seed: Seed) -> f64 {
        let factor =
            0.5 + (seed.0.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 40) as f64 / (1u64 << 24) as f64;
        factor
            * (5.0 * number_of(configuration, "health.heartbeat")
                + 1e-3 * number_of(configuration, "retry.attempts"))
    }

    /// A parameter's number.
    pub(crate) fn number_of(configuration: &Configuration, name: &str) -> f64 {
        value_of(configuration, name).and_then(number).unwrap()
    }

    /// A duration shortened by a tenth.
    pub(crate) fn shorter(configuration: &Configuration, name: &str) -> Value {
        match value_of(configuration, name) {
            Some(Value::Duration(duration)) => {
                Value::Duration(hms_machine::Duration::from_nanos(duration.as_nanos() / 10 * 9))
            }
            other => panic!("{name} is {other:?}"),
        }
    }

    /// Cells of that model.
    pub(crate) fn measure(
        configurations: &[Configuration],
        seeds: &[Seed],
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        let at = place("detection_p99").unwrap();
        let cell = |configuration: &Configuration, seed: &Seed| {
            let mut row = vec![None; DEFINITIONS.len()];
            row[at] = Some(detection(configuration, *seed));
            Ok(row)
        };
        Ok(configurations
            .iter()
            .map(|one| seeds.iter().map(|seed| cell(one, seed)).collect())
            .collect())
    }

    /// Genes and goals of that model.
    pub(crate) fn genes_and_goals() -> (Genes, Goals) {
        let genes = Genes::new(Configuration::default(), &NAMES, 20.0, &[]).unwrap();
        let goals = Goals {
            targets: vec![Target::single(place("detection_p99").unwrap())],
            constraints: Vec::new(),
            horizon: 60.0,
        };
        (genes, goals)
    }

    /// The path from the default through these changes.
    pub(crate) fn path(values: &[(&str, Value)]) -> Vec<(Changed, Configuration)> {
        let default = Configuration::default();
        let step = |(at, (name, value)): (usize, &(&str, Value))| {
            let from = value_of(&default, name).unwrap().to_string();
            (
                Changed { name: name.to_string(), from, to: value.to_string() },
                with_values(&default, &values[..=at]),
            )
        };
        values.iter().enumerate().map(step).collect()
    }

    /// Twenty seeds.
    pub(crate) fn seeds() -> Vec<Seed> {
        (1..=20).map(Seed).collect()
    }
}
