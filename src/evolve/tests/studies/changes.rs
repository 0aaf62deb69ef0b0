//! Searches that follow a moving optimum.

use hms_evolve::algorithms::{Algorithm, ChangeDetector, Dynamic, Response, standard};
use hms_evolve::genome::Bounds;
use hms_evolve::indicators::hypervolume::hypervolume;
use hms_evolve::operators::mutation::Gaussian;
use hms_evolve::scores::Measured;
use hms_evolve::testing::problems::dynamic::Fda;
use hms_machine::Seed;

/// Share of the attainable hypervolume that a population has.
fn share(population: &[Vec<f64>], problem: Fda) -> f64 {
    let reference = [1.1, problem.front(0.0) + 0.1];
    let front: Vec<f64> = (0..=1000)
        .flat_map(|step| [f64::from(step) / 1000.0, problem.front(f64::from(step) / 1000.0)])
        .collect();
    let found: Vec<f64> =
        population.iter().flat_map(|genome| problem.objectives_of(genome)).collect();
    hypervolume(&found, &reference) / hypervolume(&front, &reference)
}

type Follower = Dynamic<standard::Nsga2<Bounds>, Bounds, Gaussian>;

/// What a search does about changes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Following {
    Nothing,
    Prediction,
    DisplacementSearch,
}

/// Generations of 100 evaluations that a search needs after each of eight changes, thirty
/// generations apart, to be back within 5 % of the attainable hypervolume.
fn recoveries(number: u8, seed: u64, following: Following) -> Vec<u64> {
    let mut problem = Fda::new(number).unwrap();
    let inner = standard::nsga2(problem.bounds(), standard::generational(100, 2), Seed(seed));
    let looks = following != Following::Nothing;
    let detector = ChangeDetector { sentinels: if looks { 5 } else { 0 }, tolerance: 0.0 };
    let response = Response {
        immigrants: 0.0,
        mutants: 0.1,
        predicted: if looks { 0.7 } else { 0.0 },
        remembered: 0.0,
        memory: 10,
        environments: 5,
        pursuit: if following == Following::DisplacementSearch { 600 } else { 0 },
    };
    let mutation = Gaussian { rate: 1.0, sigma: 0.01, adaptation: 0.0 };
    let mut search =
        Dynamic::new(inner, problem.bounds(), mutation, detector, response, Seed(seed + 100));
    let evaluate = |search: &mut Follower, problem: Fda, count: u64| {
        for _ in 0..count {
            let asked = search.ask().unwrap();
            let (id, row) = (asked.id, problem.objectives_of(asked.genome));
            search.tell(id, Measured::feasible(&row));
        }
    };
    evaluate(&mut search, problem, 10_000);
    let mut needed = Vec::new();
    for change in 1..=8 {
        problem = problem.after(change);
        let mut back = None;
        for generation in 1..=30 {
            evaluate(&mut search, problem, 100);
            if back.is_none() && share(search.population().genomes, problem) > 0.95 {
                back = Some(generation);
            }
        }
        needed.push(back.unwrap_or(31));
    }
    assert_eq!(search.changes(), if looks { 8 } else { 0 });
    needed
}

/// GA-S4, from the first change on.
#[test]
fn a_search_is_back_within_ten_generations_of_every_change() {
    for number in [1, 2, 3] {
        for seed in 1..=3 {
            let needed = recoveries(number, seed, Following::DisplacementSearch);
            assert!(
                needed.iter().all(|&generations| generations <= 10),
                "FDA{number} {seed} {needed:?}"
            );
        }
    }
}

/// The direction in which an optimum moves is known after two changes; before that, only a
/// displacement search finds it in time.
#[test]
fn without_a_displacement_search_the_first_changes_take_longer() {
    let needed = recoveries(1, 1, Following::Prediction);
    assert!(needed[..2].iter().all(|&generations| generations > 10), "{needed:?}");
    assert!(needed[2..].iter().all(|&generations| generations <= 10), "{needed:?}");
}

#[test]
fn a_search_that_does_not_look_is_not_back_in_time() {
    let needed = recoveries(1, 1, Following::Nothing);
    assert!(needed[2..].iter().all(|&generations| generations > 10), "{needed:?}");
}
