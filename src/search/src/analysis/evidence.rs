//! Details of the proof: the comparison by scenario and by seed, and its statistical power.

use hms_evolve::Rng;
use hms_evolve::noise::objective::Aggregate;
use hms_evolve::proof::bootstrap::{Bootstrap, Interval};
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::trials::Measured;

use super::contenders::{Contender, chance_of_proof, pairs};
use crate::campaign::settings::PAIRS_MIN;
use crate::evaluation::goals::{Goals, Target};
use crate::evaluation::{Evaluator, Stopped};
use crate::search::verdict::improvement;

/// A baseline on one scenario, compared with the winner.
#[derive(Clone, Debug)]
pub struct OnScenario {
    /// The scenario.
    pub scenario: String,
    /// The baseline.
    pub baseline: String,
    /// What the baseline and the winner lose there, target by target, in its unit.
    pub losses: Vec<[Option<f64>; 2]>,
    /// By what share the winner's loss is lower, target by target.
    pub improvements: Vec<Option<Interval>>,
}

/// Details of a comparison with the baseline in one target.
#[derive(Clone, Debug, PartialEq)]
pub struct DefaultComparison {
    /// By how much the baseline's loss is greater, over all seeds as the target says, and the
    /// deviation of that per seed: its standard error times the square root of their number (of a
    /// mean, the standard deviation of the paired differences; else by the bootstrap).
    pub difference: (f64, f64),
    /// Probability that as many other seeds show an improvement, if the true difference is the one
    /// found.
    pub power: f64,
    /// The number of seeds for a power of 90 %; `None` where there is no difference.
    pub seeds_for_90: Option<u64>,
    /// Seeds on which the winner was worse, with both losses (of the baseline, of the winner), the
    /// worst first.
    pub worse_on: Vec<(Seed, f64, f64)>,
    /// Seeds on which both gave a value.
    pub pairs: usize,
}

/// The winner compared with baselines on every single scenario.
pub(crate) fn by_scenario(
    evaluator: &Evaluator<'_>,
    goals: &Goals,
    winner: &Configuration,
    baselines: &[&Contender],
    seeds: &[Seed],
    master_seed: Seed,
) -> Result<Vec<OnScenario>, Stopped> {
    let mut rng = Rng::new(master_seed.derive("evolve/proof", 0), 0);
    let mut configurations = vec![winner.clone()];
    configurations.extend(baselines.iter().map(|baseline| baseline.configuration.clone()));
    let mut compared = Vec::new();
    for (place, scenario) in evaluator.scenarios().iter().enumerate() {
        // Known from the verdict: nothing is run again.
        let cells = evaluator.measure_in(place, &configurations, seeds)?;
        for (baseline, theirs) in baselines.iter().zip(&cells[1..]) {
            let of = |target: usize| {
                improvement(
                    goals.targets[target].aggregate,
                    &pairs(goals, theirs, &cells[0], target),
                    &mut rng,
                )
            };
            let improvements = (0..goals.targets.len()).map(of).collect();
            let lost = |target: usize| [theirs, &cells[0]].map(|cells| alone(goals, cells, target));
            let losses = (0..goals.targets.len()).map(lost).collect();
            compared.push(OnScenario {
                scenario: scenario.name.clone(),
                baseline: baseline.name.clone(),
                losses,
                improvements,
            });
        }
    }
    Ok(compared)
}

/// The loss on one scenario over all seeds that give one, in the unit of the objective, and not as
/// a multiple.
fn alone(goals: &Goals, cells: &[Measured], target: usize) -> Option<f64> {
    let losses: Option<Vec<Vec<Option<f64>>>> =
        cells.iter().map(|cell| goals.losses(cell).ok()).collect();
    let loss = goals.loss_over(target, &losses?)?;
    Some(Target { relative: false, ..goals.targets[target].clone() }.shown(loss))
}

/// Details of the comparison of a winner with a baseline.
pub(crate) fn evidence(
    goals: &Goals,
    (baseline, winner): (&Contender, &Contender),
    target: usize,
    seeds: &[Seed],
    rng: &mut Rng,
) -> DefaultComparison {
    let loss = |contender: &Contender, place: usize| {
        goals.losses(&contender.cells[place]).ok().and_then(|losses| losses[target])
    };
    let rows: Vec<(Seed, f64, f64)> = seeds
        .iter()
        .enumerate()
        .filter_map(|(place, seed)| Some((*seed, loss(baseline, place)?, loss(winner, place)?)))
        .collect();
    let (difference, deviation) = apart(goals.targets[target].aggregate, &rows, rng);
    let mut worse_on: Vec<(Seed, f64, f64)> =
        rows.iter().copied().filter(|(_, before, after)| after > before).collect();
    worse_on.sort_by(|a, b| (b.2 - b.1).total_cmp(&(a.2 - a.1)).then(a.0.cmp(&b.0)));
    DefaultComparison {
        difference: (difference, deviation),
        power: chance_of_proof(difference, deviation, rows.len()),
        seeds_for_90: (difference > 0.0).then(|| seeds_for(difference, deviation)),
        worse_on,
        pairs: rows.len(),
    }
}

/// The difference of losses (before, after) over all seeds, and its deviation per seed.
fn apart(aggregate: Aggregate, rows: &[(Seed, f64, f64)], rng: &mut Rng) -> (f64, f64) {
    let count = rows.len().max(1) as f64;
    if rows.is_empty() || aggregate == Aggregate::Mean {
        let mean = rows.iter().map(|(_, before, after)| before - after).sum::<f64>() / count;
        let square = |(_, before, after): &(Seed, f64, f64)| {
            (before - after - mean) * (before - after - mean)
        };
        return (mean, (rows.iter().map(square).sum::<f64>() / (count - 1.0).max(1.0)).sqrt());
    }
    let statistic = |drawn: &[usize]| {
        let (before, after): (Vec<f64>, Vec<f64>) =
            drawn.iter().map(|&row| (rows[row].1, rows[row].2)).unzip();
        aggregate.of(&before) - aggregate.of(&after)
    };
    let error = Bootstrap { resamples: 2000, ..Bootstrap::default() }.standard_error(
        rows.len(),
        statistic,
        rng,
    );
    (statistic(&(0..rows.len()).collect::<Vec<usize>>()), error.unwrap_or(0.0) * count.sqrt())
}

/// The least number of seeds with a power of 90 %.
fn seeds_for(mean: f64, deviation: f64) -> u64 {
    // (z of 97.5 % + z of 90 %) squared over the effect squared; fewer than a few pairs prove
    // nothing.
    let needed = (1.959_964 + 1.281_552) * deviation / mean;
    (needed * needed).ceil().clamp(PAIRS_MIN as f64, 1e9) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::contenders::Contender;
    use crate::analysis::testbed::fixture;

    fn contender(name: &str, losses: &[f64], goals: &Goals) -> Contender {
        let place = goals.targets[0].parts[0].0;
        let cell = |loss: &f64| {
            let mut row = vec![None; hms_trial::DEFINITIONS.len()];
            row[place] = Some(*loss);
            Ok(row)
        };
        let cells: Vec<_> = losses.iter().map(cell).collect();
        let evaluation = goals.evaluate(&cells);
        Contender {
            name: name.to_owned(),
            configuration: Configuration::default(),
            cells,
            evaluation,
        }
    }

    fn rng() -> Rng {
        Rng::new(Seed(1), 0)
    }

    #[test]
    fn what_stands_behind_a_tail_is_the_tail() {
        let (_, mut goals) = fixture::genes_and_goals();
        let seeds: Vec<Seed> = (1..=20).map(Seed).collect();
        // Much better on ordinary seeds, and slightly better on the worst.
        let losses = |ordinary: f64, bad: f64| -> Vec<f64> {
            (0..20)
                .map(|seed| if seed % 4 == 0 { bad + f64::from(seed) } else { ordinary })
                .collect()
        };
        let before = |goals: &Goals| contender("default", &losses(5.0, 100.0), goals);
        let after = |goals: &Goals| contender("knee", &losses(1.0, 99.0), goals);
        let mean = evidence(&goals, (&before(&goals), &after(&goals)), 0, &seeds, &mut rng());
        assert!((mean.difference.0 - 3.25).abs() < 1e-9, "{mean:?}");
        goals.targets[0].aggregate = Aggregate::TailMean(0.25);
        let tail = evidence(&goals, (&before(&goals), &after(&goals)), 0, &seeds, &mut rng());
        assert!(
            (tail.difference.0 - 1.0).abs() < 1e-9
                && tail.difference.1 > 0.0
                && tail.power < mean.power,
            "{tail:?}"
        );
    }

    #[test]
    fn seeds_on_which_the_winner_is_worse_are_named_worst_first() {
        let (_, goals) = fixture::genes_and_goals();
        let seeds: Vec<Seed> = (1..=4).map(Seed).collect();
        let (before, after) = (
            contender("default", &[4.0, 4.0, 4.0, 4.0], &goals),
            contender("knee", &[1.0, 5.0, 1.0, 7.0], &goals),
        );
        let found = evidence(&goals, (&before, &after), 0, &seeds, &mut rng());
        assert_eq!(found.worse_on, [(Seed(4), 4.0, 7.0), (Seed(2), 4.0, 5.0)]);
        assert!((found.difference.0 - 0.5).abs() < 1e-12 && found.power < 0.3 && found.pairs == 4);
        assert!(found.seeds_for_90.unwrap() > 40);
    }

    #[test]
    fn a_difference_without_spread_needs_six_seeds_and_none_has_no_number() {
        let (_, goals) = fixture::genes_and_goals();
        let seeds: Vec<Seed> = (1..=6).map(Seed).collect();
        let (before, after) =
            (contender("default", &[4.0; 6], &goals), contender("knee", &[3.0; 6], &goals));
        let found = evidence(&goals, (&before, &after), 0, &seeds, &mut rng());
        assert_eq!((found.seeds_for_90, found.power, found.worse_on.len()), (Some(6), 1.0, 0));
        assert_eq!(
            evidence(&goals, (&before, &after), 0, &seeds[..5], &mut rng()).power,
            0.0,
            "five pairs never give p below 0.05"
        );
        assert_eq!(evidence(&goals, (&after, &before), 0, &seeds, &mut rng()).seeds_for_90, None);
    }
}
