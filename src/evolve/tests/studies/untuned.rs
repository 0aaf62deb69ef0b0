//! Problems on which no setting was tuned: every kind of genome, constraints, shapes other than
//! ZDT's.

use hms_evolve::algorithms::{Algorithm, Evolution, RandomSearch, Settings, standard};
use hms_evolve::genome::record::{Condition, Domain, Gene, Record, Scale, Value};
use hms_evolve::genome::{Lists, Space, Subsets};
use hms_evolve::indicators::hypervolume::hypervolume;
use hms_evolve::operators::constraint::Handling;
use hms_evolve::operators::crossover::{
    EdgeRecombination, SubsetExchange, SubtreeExchange, Uniform,
};
use hms_evolve::operators::mutation::{Inversion, ListEdit, Reset, SubsetSwap, SubtreeReplacement};
use hms_evolve::operators::selection::Tournament;
use hms_evolve::operators::{Changes, Pipeline, RecordMutation};
use hms_evolve::run::{Evaluation, Problem};
use hms_evolve::scores::Measured;
use hms_evolve::survival::{Elitist, Generational};
use hms_evolve::testing::problems::mw::Mw;
use hms_evolve::testing::problems::regression::Quartic;
use hms_evolve::testing::problems::tour::Tour;
use hms_evolve::testing::problems::wfg::Wfg;
use hms_machine::Seed;

pub(super) fn drive<A: Algorithm<Genome = P::Genome>, P: Problem>(
    algorithm: &mut A,
    problem: &P,
    evaluations: usize,
) {
    let (mut evaluation, mut scratch) = (Evaluation::default(), Vec::new());
    for _ in 0..evaluations {
        let asked = algorithm.ask().unwrap();
        evaluation.clear();
        problem.evaluate(asked.genome, &mut evaluation);
        let id = asked.id;
        algorithm.tell(id, evaluation.measured(problem.objectives(), &mut scratch));
    }
}

/// Drives by a function of one objective; gives the best value.
fn best_of<A: Algorithm>(
    algorithm: &mut A,
    value: impl Fn(&A::Genome) -> f64,
    evaluations: usize,
) -> f64 {
    for _ in 0..evaluations {
        let asked = algorithm.ask().unwrap();
        let (id, value) = (asked.id, value(asked.genome));
        algorithm.tell(id, Measured::feasible(&[value]));
    }
    let population = algorithm.population();
    population.scores.objectives(population.best().unwrap())[0]
}

/// The front of what it keeps, row by row.
pub(super) fn front<A: Algorithm>(algorithm: &A) -> Vec<f64> {
    let population = algorithm.population();
    population
        .front()
        .into_iter()
        .flat_map(|row| population.scores.objectives(row).to_vec())
        .collect()
}

fn volume<A: Algorithm>(algorithm: &A, reference: &[f64]) -> f64 {
    hypervolume(&front(algorithm), reference)
}

#[test]
fn a_round_trip_is_found() {
    let tour = Tour::circle(24);
    let variation =
        Pipeline { crossover_rate: 0.5, crossover: EdgeRecombination, mutation: Inversion };
    let settings = standard::generational(40, 1);
    let mut algorithm =
        Evolution::new(tour.space(), variation, Tournament { size: 2 }, Elitist, settings, Seed(1));
    let shortest = tour.length(&tour.space().blank());
    assert!(best_of(&mut algorithm, |order| tour.length(order), 20_000) < 1.001 * shortest);
}

#[test]
fn a_formula_is_found() {
    let quartic = Quartic::new(false);
    let mutation = SubtreeReplacement { depth: 3, constants: 0.0 };
    let variation = Pipeline { crossover_rate: 0.9, crossover: SubtreeExchange, mutation };
    let settings = Settings { brood: 200, ..standard::generational(200, 1) };
    let solved = (0..5).filter(|&seed| {
        let survival = Generational { elite: 1 };
        let mut algorithm = Evolution::new(
            quartic.space().clone(),
            variation.clone(),
            Tournament { size: 5 },
            survival,
            settings,
            Seed(seed),
        );
        best_of(&mut algorithm, |tree| quartic.error(tree), 20_000) < 1e-6
    });
    // Koza (1992, §7.3.1) solves it in about a fifth to a half of such runs.
    assert!(solved.count() >= 2);
}

#[test]
fn a_subset_and_a_list_are_found() {
    let space = Subsets::new(40, 5, 10).unwrap();
    let variation =
        Pipeline { crossover_rate: 0.9, crossover: SubsetExchange, mutation: SubsetSwap };
    let settings = standard::generational(30, 1);
    let mut algorithm =
        Evolution::new(space, variation, Tournament { size: 2 }, Elitist, settings, Seed(1));
    // Wanted: 3, 8, 13 … 38, eight of them.
    let off = |genome: &Vec<u32>| {
        8.0 - genome.iter().map(|thing| if thing % 5 == 3 { 1.0 } else { -1.0 }).sum::<f64>()
    };
    assert_eq!(best_of(&mut algorithm, off, 6_000), 0.0);

    let letters = hms_evolve::genome::Categories::new(vec![4]).unwrap();
    let space = Lists::new(letters, 0, 20).unwrap();
    let variation = Pipeline {
        crossover_rate: 0.5,
        crossover: hms_evolve::operators::crossover::Splice,
        mutation: ListEdit { element: Reset { rate: 1.0 } },
    };
    let mut algorithm =
        Evolution::new(space, variation, Tournament { size: 2 }, Elitist, settings, Seed(1));
    let wanted = [0u32, 1, 2, 3, 3, 2, 1, 0];
    let off = |list: &Vec<Vec<u32>>| {
        let same = list.iter().zip(wanted).filter(|(letter, wanted)| letter[0] == *wanted).count();
        (8 - same) as f64 + list.len().abs_diff(8) as f64
    };
    assert_eq!(best_of(&mut algorithm, off, 6_000), 0.0);
}

/// A detector with a threshold that matters only for one kind, on scales that differ.
fn configuration() -> Record {
    let gene = |name: &str, domain| Gene {
        name: name.into(),
        unit: String::new(),
        domain,
        condition: None,
    };
    let kinds = ["fixed", "adaptive", "none"].map(String::from).to_vec();
    let condition =
        Some(Condition { gene: "kind".into(), values: vec![Value::Choice("adaptive".into())] });
    Record::new(vec![
        gene("kind", Domain::Choice(kinds)),
        Gene {
            condition,
            ..gene("threshold", Domain::Real { low: 1.0, high: 16.0, scale: Scale::Linear })
        },
        gene("period", Domain::Real { low: 1e-3, high: 1e3, scale: Scale::Logarithmic }),
        gene("retries", Domain::Integer { low: 0, high: 50, scale: Scale::Linear }),
        gene("verify", Domain::Switch),
    ])
    .unwrap()
}

/// Best for adaptive, 8.25, 0.05, 7 and on: 0.
fn cost(record: &Record, genome: &[f64]) -> f64 {
    let values = record.decode(genome);
    let mut sum = 0.0;
    for value in values.iter().zip(0..) {
        sum += match value {
            (Some(Value::Choice(name)), _) => {
                if name == "adaptive" {
                    0.0
                } else {
                    5.0
                }
            }
            (Some(Value::Real(threshold)), 1) => (threshold - 8.25).abs(),
            (Some(Value::Real(period)), _) => libm::log10(period / 0.05).abs(),
            (Some(Value::Integer(retries)), _) => 0.2 * retries.abs_diff(7) as f64,
            (Some(Value::Switch(on)), _) => {
                if *on {
                    0.0
                } else {
                    1.0
                }
            }
            (None, _) => 0.0,
        };
    }
    sum
}

#[test]
fn a_mixed_configuration_is_found_and_random_search_does_worse() {
    let record = configuration();
    let mutation = RecordMutation { changes: Changes::Mean(1.5), eta: 15.0, redraw: 0.1 };
    let variation = Pipeline { crossover_rate: 0.7, crossover: Uniform, mutation };
    let settings = standard::generational(20, 1);
    for seed in 0..3 {
        let mut algorithm = Evolution::new(
            record.clone(),
            variation.clone(),
            Tournament { size: 2 },
            Elitist,
            settings,
            Seed(seed),
        );
        let evolved = best_of(&mut algorithm, |genome| cost(&record, genome), 2_000);
        let mut portfolio = standard::portfolio_single(&record, 2_000, Seed(seed));
        let shared = best_of(&mut portfolio, |genome| cost(&record, genome), 2_000);
        let mut random = RandomSearch::new(record.clone(), 10, 1, Seed(seed));
        let drawn = best_of(&mut random, |genome| cost(&record, genome), 2_000);
        assert!(evolved < 0.05 && evolved < 0.3 * drawn, "{evolved} {drawn}");
        assert!(shared < 0.05, "{shared}");
    }
}

#[test]
fn constrained_fronts_are_reached_by_every_way_to_handle_constraints() {
    let ways = [
        Handling::Feasibility,
        Handling::Epsilon { share: 0.2, generations: 600, power: 5.0 },
        Handling::Penalty { weight: 10.0 },
    ];
    // The fronts of MW3 and MW7 lie near the unit diagonal and the unit circle. Their hypervolumes
    // are .8947 and .5039 (a fine grid of the feasible objectives); the problems' paper gives a
    // search 60,000 evaluations.
    for (problem, least) in [(Mw::Three, 0.50), (Mw::Seven, 0.47)] {
        for handling in ways {
            // One run in a dozen loses a piece of a front for good, so that the better of two
            // counts.
            let found = [1, 2].map(|seed| {
                let settings = Settings { handling, ..standard::generational(100, 2) };
                let mut algorithm = standard::nsga2(problem.bounds(), settings, Seed(seed));
                drive(&mut algorithm, &problem, 25_000);
                let population = algorithm.population();
                let feasible = |row: &usize| {
                    let mut evaluation = Evaluation::default();
                    problem.evaluate(&population.genomes[*row], &mut evaluation);
                    evaluation.violation() < 1e-3
                };
                let share = (0..100).filter(feasible).count();
                assert!(share > 90, "{problem:?} {handling:?} {seed}: {share} feasible");
                volume(&algorithm, &[1.2, 1.2])
            });
            assert!(found[0].max(found[1]) > least, "{problem:?} {handling:?} {found:?}");
        }
    }
}

#[test]
fn wfg_is_approached_better_than_by_chance() {
    // The sixth and the ninth are not separable, and ten thousand evaluations are few for them.
    for (number, share) in [(4, 0.9), (6, 0.78), (7, 0.9), (9, 0.78)] {
        let problem = Wfg::new(number, 2, 2, 4).unwrap();
        let mut algorithm =
            standard::nsga2(problem.bounds(), standard::generational(60, 2), Seed(1));
        drive(&mut algorithm, &problem, 10_000);
        let mut random = RandomSearch::new(problem.bounds(), 60, 2, Seed(1));
        drive(&mut random, &problem, 10_000);
        let reference = [2.2, 4.4];
        // The ellipse with half-axes 2 and 4: the rectangle less a quarter of the ellipse.
        let ideal = 2.2 * 4.4 - std::f64::consts::PI * 2.0 * 4.0 / 4.0;
        let (found, chance) = (volume(&algorithm, &reference), volume(&random, &reference));
        assert!(
            found > share * ideal && found <= ideal && found > chance,
            "WFG{number} {found} of {ideal}, {chance}"
        );
    }
}
