//! The default algorithms reach the goals of the benchmark's table.

use hms_evolve::algorithms::standard;
use hms_evolve::testing::bench::{Row, dtlz2, knapsack, one_max, single, zdt, zdt_one};
use hms_evolve::testing::problems::continuous::{Continuous, Function};
use hms_evolve::testing::problems::fronts;
use hms_evolve::testing::problems::zdt::Zdt;
use hms_machine::Seed;

use super::others::ZDT;
use super::untuned::{drive, front};

fn check(row: &Row) {
    assert!(
        row.reaches_goal(),
        "{} {:?}: {} instead of {}",
        row.problem,
        row.measure,
        row.median,
        row.goal
    );
}

#[test]
fn time_is_told_both_ways_round() {
    let mut now = 0.0;
    // Two looks at the clock per run of 25,000 evaluations.
    let mut clock = || {
        now += 0.05;
        now
    };
    let [quality, spread, micros, rate] = zdt_one(3, &mut clock);
    assert!(
        (micros.median - 2.0).abs() < 1e-6 && (rate.median - 500e3).abs() < 1.0,
        "{micros:?} {rate:?}"
    );
    assert!(!micros.reaches_goal() && !rate.reaches_goal());
    assert_eq!(spread.median, quality.quartiles[1] - quality.quartiles[0]);
}

#[test]
fn quartiles_on_zdt1_lie_close() {
    let [quality, spread, _, _] = zdt_one(5, &mut || 0.0);
    check(&quality);
    check(&spread);
}

#[test]
fn nsga2_reaches_its_goals_on_the_other_zdt_problems() {
    for problem in [Zdt::Two, Zdt::Three, Zdt::Four, Zdt::Six] {
        check(&zdt(problem, 5, &mut || 0.0));
    }
}

fn check_nsga3(seeds: u64) {
    dtlz2(seeds, &mut || 0.0).iter().for_each(check);
}

#[test]
fn nsga3_reaches_its_targets() {
    check_nsga3(1);
}

#[test]
#[ignore = "long"]
fn nsga3_reaches_its_targets_in_the_median_of_five_seeds() {
    check_nsga3(5);
}

#[test]
fn switches_are_set_and_knapsacks_packed() {
    check(&one_max(11, &mut || 0.0));
    check(&knapsack(3, &mut || 0.0));
}

#[test]
fn nsga2_finds_all_pieces_of_zdt3() {
    for seed in 0..3 {
        let mut algorithm =
            standard::nsga2(Zdt::Three.bounds(), standard::generational(ZDT.1, 2), Seed(seed));
        drive(&mut algorithm, &Zdt::Three, ZDT.0);
        assert_eq!(fronts::zdt3_pieces_found(&front(&algorithm)), 5, "seed {seed}");
    }
}

fn check_portfolio(variables: usize, seeds: u64) {
    for function in [Function::Sphere, Function::Rosenbrock, Function::Rastrigin, Function::Ackley]
    {
        check(&single(Continuous { function, variables }, seeds, &mut || 0.0));
    }
}

#[test]
fn the_default_portfolio_solves_every_function() {
    check_portfolio(10, 3);
}

#[test]
#[ignore = "long"]
fn the_default_portfolio_solves_every_function_in_thirty_dimensions() {
    check_portfolio(30, 1);
}
