//! Searches of problems on which no setting was tuned, beside their true fronts and published
//! figures.

use hms_evolve::algorithms::{Algorithm, Decomposition, RandomSearch, Scalarization, standard};
use hms_evolve::indicators::hypervolume::hypervolume;
use hms_evolve::indicators::igd;
use hms_evolve::run::Problem;
use hms_evolve::survival::directions::das_dennis;
use hms_evolve::testing::problems::dtlz::Dtlz;
use hms_evolve::testing::problems::fronts;
use hms_evolve::testing::problems::wfg::Wfg;
use hms_machine::Seed;

use super::untuned::{drive, front};

/// The front that an algorithm finds, row by row.
fn found<A: Algorithm<Genome = P::Genome>, P: Problem>(
    mut algorithm: A,
    problem: &P,
    evaluations: usize,
) -> Vec<f64> {
    drive(&mut algorithm, problem, evaluations);
    front(&algorithm)
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// The hypervolume of WFG's true front, from optimal genomes.
fn ideal(problem: Wfg, number: u8, reference: &[f64; 2]) -> f64 {
    let mut truth = Vec::new();
    for step in 0..=2000 {
        let x = f64::from(step) / 2000.0;
        // The first problem raises its variables to the power 0.02.
        let share = if number == 1 { libm::pow(x, 50.0) } else { x };
        problem.objectives_of(&problem.optimal(&[share; 2]), &mut truth);
    }
    hypervolume(&truth, reference)
}

/// The first has a bias that hides its front (half of it is what 25,000 evaluations uncover, and
/// chance finds nothing), the fifth a deceptive optimum, the eighth distances that depend on
/// places.
#[test]
fn the_other_fronts_of_wfg_are_approached() {
    let reference = [2.2, 4.4];
    for (number, evaluations, least) in [
        (1, 25_000, 0.45),
        (2, 10_000, 0.93),
        (3, 10_000, 0.97),
        (5, 10_000, 0.85),
        (8, 10_000, 0.62),
    ] {
        let problem = Wfg::new(number, 2, 2, 4).unwrap();
        let ideal = ideal(problem, number, &reference);
        let shares = (0..3).map(|seed| {
            let algorithm =
                standard::nsga2(problem.bounds(), standard::generational(60, 2), Seed(seed));
            hypervolume(&found(algorithm, &problem, evaluations), &reference) / ideal
        });
        let share = median(shares.collect());
        let random = RandomSearch::new(problem.bounds(), 60, 2, Seed(0));
        let chance = hypervolume(&found(random, &problem, evaluations), &reference) / ideal;
        assert!(
            share > least && share <= 1.0 && share > chance + 0.1,
            "WFG{number}: {share} of the front, by chance {chance}"
        );
    }
}

/// Deb and Jain 2014, table III: medians of IGD with 91 directions and so many evaluations; three
/// seeds scatter, so half as much again is allowed.
#[test]
#[ignore = "long"]
fn many_local_fronts_are_overcome() {
    // Problem, evaluations, NSGA-III, MOEA/D-PBI.
    for (number, evaluations, three, decomposition) in
        [(1, 36_800, 1.308e-3, 1.495e-3), (3, 92_000, 4.007e-3, 3.426e-3)]
    {
        let problem = Dtlz::new(number, 3).unwrap();
        let targets = if number == 1 { fronts::simplex(3, 12) } else { fronts::sphere(3, 12) };
        let by_three = |seed| {
            let algorithm =
                standard::nsga3(problem.bounds(), 12, standard::generational(92, 3), Seed(seed));
            igd(&found(algorithm, &problem, evaluations), &targets, 3)
        };
        let by_decomposition = |seed| {
            let scalarization = Scalarization::BoundaryIntersection { penalty: 5.0 };
            let algorithm = Decomposition::new(
                problem.bounds(),
                das_dennis(3, 12),
                20,
                scalarization,
                Seed(seed),
            );
            igd(&found(algorithm, &problem, evaluations), &targets, 3)
        };
        let found: [Vec<f64>; 2] =
            [(0..3).map(by_three).collect(), (0..3).map(by_decomposition).collect()];
        let [by_three, by_decomposition] = found.map(median);
        let message = format!(
            "DTLZ{number}: NSGA-III {by_three:.2e} beside {three:.2e}, MOEA/D \
             {by_decomposition:.2e} beside {decomposition:.2e}"
        );
        assert!(by_three <= 1.5 * three && by_decomposition <= 1.5 * decomposition, "{message}");
    }
}

/// Deb and Jain 2014, table III: 5.970e-4 in the median of DTLZ4, whose random genomes nearly all
/// lie at one end; only the worst of 20 searches loses another (.43).
#[test]
#[ignore = "long"]
fn ends_that_chance_hardly_finds_are_not_lost() {
    let (problem, targets) = (Dtlz::new(4, 3).unwrap(), fronts::sphere(3, 12));
    let search = |seed| {
        let algorithm =
            standard::nsga3(problem.bounds(), 12, standard::generational(92, 3), Seed(seed));
        igd(&found(algorithm, &problem, 55_200), &targets, 3)
    };
    let distances: Vec<f64> = (0..7).map(search).collect();
    let lost = distances.iter().filter(|&&distance| distance > 0.1).count();
    assert!(lost <= 1 && median(distances.clone()) <= 5.970e-4, "{distances:?}");
}

/// The front of DTLZ5, 6 (a curve) or 7 (four pieces), from optimal genomes.
fn truth(number: u8) -> Vec<f64> {
    let problem = Dtlz::new(number, 3).unwrap();
    let (tail, firsts, seconds) =
        if number == 7 { (0.0, 40, 40) } else { (if number == 5 { 0.5 } else { 0.0 }, 400, 0) };
    let mut truth = Vec::new();
    for first in 0..=firsts {
        for second in 0..=seconds {
            let mut genome = vec![tail; problem.variables()];
            genome[0] = f64::from(first) / f64::from(firsts);
            genome[1] = f64::from(second) / 40.0;
            problem.objectives_of(&genome, &mut truth);
        }
    }
    truth
}

/// Shares of the front's hypervolume. The sixth is hard: its authors' NSGA-II and SPEA2 do not
/// reach the front within 50,000 evaluations either (Deb et al. 2005), and chance finds nothing.
#[test]
#[ignore = "long"]
fn curves_and_pieces_in_three_dimensions_are_covered() {
    for (number, evaluations, reference, least) in [
        (5, 20_000, [1.1; 3], 0.95),
        (6, 50_000, [1.1; 3], 0.65),
        (7, 40_000, [1.1, 1.1, 6.6], 0.91),
    ] {
        let problem = Dtlz::new(number, 3).unwrap();
        let share = |front: Vec<f64>| {
            hypervolume(&front, &reference) / hypervolume(&truth(number), &reference)
        };
        let settings = standard::generational(92, 3);
        let three = share(found(
            standard::nsga3(problem.bounds(), 12, settings, Seed(0)),
            &problem,
            evaluations,
        ));
        let two = share(found(
            standard::nsga2(problem.bounds(), settings, Seed(0)),
            &problem,
            evaluations,
        ));
        let chance = share(found(
            RandomSearch::new(problem.bounds(), 20, 3, Seed(0)),
            &problem,
            evaluations / 10,
        ));
        assert!(
            three.min(two) > least && three.max(two) < 1.01 && chance < 0.6,
            "DTLZ{number}: {three} {two}, by chance {chance}"
        );
    }
}
