//! Attributes the gain to genes: a path from the campaign's baseline to the winner, one parameter
//! at a time, on paired seeds.
//!
//! The changes are made in the order of their shares of the gain. Gains along the path add up to
//! the whole, which single resets do not if parameters interact (Fawcett and Hoos, "Analysing
//! differences between algorithm configurations through ablation", Journal of Heuristics 22, 2016).

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::Interval;
use hms_machine::Seed;
use hms_stack::Configuration;

use super::testbed::TestBed;
use crate::evaluation::Stopped;

/// Seeds of the path at most.
pub(crate) const SEEDS_MAX: usize = 20;

/// A step on the path.
#[derive(Clone, Debug, PartialEq)]
pub struct AblationStep {
    /// What changes.
    pub change: Changed,
    /// Losses after the step, target by target; combined over seeds as the target says.
    pub losses: Vec<Option<f64>>,
    /// Share of the baseline's loss that the step removes, target by target.
    pub gains: Vec<Option<Interval>>,
}

/// A path from the baseline to the winner.
#[derive(Clone, Debug, PartialEq)]
pub struct AblationPath {
    /// Losses of the baseline, combined over seeds as the target says.
    pub start: Vec<Option<f64>>,
    /// The steps.
    pub steps: Vec<AblationStep>,
    /// Seeds of the path.
    pub seeds: usize,
}

/// Measures a path: each change of the winner, with the stack that has it and those before it.
pub(crate) fn ablate(
    testbed: &TestBed<'_>,
    path: &[(Changed, Configuration)],
    master_seed: Seed,
) -> Result<AblationPath, Stopped> {
    let mut rng = Rng::new(master_seed.derive("evolve/ablation", 0), 0);
    let mut configurations = vec![testbed.genes.base().clone()];
    configurations.extend(path.iter().map(|step| step.1.clone()));
    let seeds = testbed.seeds.len().min(SEEDS_MAX);
    let losses = testbed.losses(&configurations, seeds)?;
    let targets = 0..testbed.goals.targets.len();
    let figures = |place: usize| {
        targets.clone().map(|target| testbed.figure(&losses[place], target)).collect()
    };
    let mut step = |place: usize| AblationStep {
        change: path[place].0.clone(),
        losses: figures(place + 1),
        gains: targets
            .clone()
            .map(|target| {
                testbed.gain((&losses[place], &losses[place + 1]), &losses[0], target, &mut rng)
            })
            .collect(),
    };
    let steps = (0..path.len()).map(&mut step).collect();
    Ok(AblationPath { start: figures(0), steps, seeds })
}

/// A parameter that the winner has otherwise than the baseline.
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct Changed {
    /// Its name.
    pub name: String,
    /// The baseline's value.
    pub from: String,
    /// The winner's.
    pub to: String,
}

#[cfg(test)]
mod tests {
    use hms_machine::Duration;
    use hms_stack::Value;

    use super::*;
    use crate::analysis::testbed::fixture;

    fn path(values: &[(&str, Value)]) -> AblationPath {
        let (genes, goals) = fixture::genes_and_goals();
        let seeds = fixture::seeds();
        let testbed =
            TestBed { genes: &genes, goals: &goals, measure: &fixture::measure, seeds: &seeds };
        ablate(&testbed, &fixture::path(values), Seed(1)).unwrap()
    }

    #[test]
    fn the_gain_is_attributed_to_the_parameter_that_caused_it_and_adds_up() {
        let default = Configuration::default();
        let heartbeat = fixture::number_of(&default, "health.heartbeat");
        let half = Value::Duration(Duration::from_nanos((0.5e9 * heartbeat) as u64));
        let path = path(&[
            ("health.heartbeat", half),
            ("health.min_std", fixture::shorter(&default, "health.min_std")),
        ]);
        assert_eq!(path.steps.len(), 2);
        assert_eq!(path.steps[0].change.name.as_str(), "health.heartbeat");
        let gains: Vec<f64> =
            path.steps.iter().map(|step| step.gains[0].unwrap().estimate).collect();
        assert!(gains[0] > 0.4 && gains[1].abs() < 1e-9, "{gains:?}");
        let (start, end) = (path.start[0].unwrap(), path.steps[1].losses[0].unwrap());
        assert!((gains.iter().sum::<f64>() - (1.0 - end / start)).abs() < 1e-9);
    }

    /// Detection takes as long as the heartbeat on three seeds of four. On the fourth it takes a
    /// hundred times the pause of retries. So what helps on most seeds does not help on the bad
    /// one.
    fn bad_days(
        configurations: &[Configuration],
        seeds: &[Seed],
    ) -> Result<Vec<Vec<hms_study::trials::Measured>>, Stopped> {
        let at = hms_study::objectives::place("detection_p99").unwrap();
        let cell = |configuration: &Configuration, seed: &Seed| {
            let mut row = vec![None; hms_trial::DEFINITIONS.len()];
            let (heartbeat, attempts) = (
                fixture::number_of(configuration, "health.heartbeat"),
                fixture::number_of(configuration, "retry.attempts"),
            );
            row[at] = Some(if seed.0.is_multiple_of(4) { 1.0 + attempts } else { heartbeat });
            Ok(row)
        };
        Ok(configurations
            .iter()
            .map(|one| seeds.iter().map(|seed| cell(one, seed)).collect())
            .collect())
    }

    #[test]
    fn gains_in_a_tail_are_attributed_to_what_helps_on_the_worst_seeds() {
        let (genes, mut goals) = fixture::genes_and_goals();
        goals.targets[0].aggregate = hms_evolve::noise::objective::Aggregate::TailMean(0.25);
        let seeds = fixture::seeds();
        let testbed = TestBed { genes: &genes, goals: &goals, measure: &bad_days, seeds: &seeds };
        let default = Configuration::default();
        let heartbeat = fixture::shorter(&default, "health.heartbeat");
        let steps = fixture::path(&[
            ("retry.attempts", Value::Integer(1)),
            ("health.heartbeat", heartbeat),
        ]);
        let path = ablate(&testbed, &steps, Seed(1)).unwrap();
        let steps: Vec<(&str, f64)> = path
            .steps
            .iter()
            .map(|step| (step.change.name.as_str(), step.gains[0].unwrap().estimate))
            .collect();
        let attempts = fixture::number_of(&default, "retry.attempts");
        let expected = (attempts - 1.0) / (1.0 + attempts);
        assert_eq!((steps[0].0, steps[1]), ("retry.attempts", ("health.heartbeat", 0.0)));
        assert!(
            (steps[0].1 - expected).abs() < 1e-9,
            "{steps:?}: five seeds of twenty are the worst quarter"
        );
        assert_eq!(path.start, [Some(1.0 + attempts)]);
    }

    #[test]
    fn a_winner_that_is_the_default_has_no_path() {
        let path = path(&[]);
        assert!(path.steps.is_empty() && path.start[0].is_some());
    }
}
