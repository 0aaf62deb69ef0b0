//! Ready settings of [`Evolution`] with the operators that the literature uses.

use hms_machine::Seed;

use super::{
    CoordinateSearch, CovarianceAdaptation, Decomposition, Evolution, Pacing, Portfolio,
    RealAlgorithm, Restarts, Scalarization, Settings, SuccessHistory,
};
use crate::genome::{Booleans, Reals};
use crate::operators::Pipeline;
use crate::operators::constraint::Handling;
use crate::operators::crossover::{SimulatedBinary, Uniform};
use crate::operators::mutation::{Flip, Polynomial};
use crate::operators::selection::{Tournament, UniformSelection};
use crate::survival::directions::{das_dennis, spread};
use crate::survival::{
    Elitist, HypervolumeFronts, LeastContributor, ReferenceDirections, Strength,
};

/// SBX, then polynomial mutation of one coordinate per genome.
pub type RealVariation = Pipeline<SimulatedBinary, Polynomial>;

/// NSGA-II with removal of least hypervolume contributors.
pub type Nsga2<S> = Evolution<S, RealVariation, Tournament, HypervolumeFronts>;
/// NSGA-III.
pub type Nsga3<S> = Evolution<S, RealVariation, Tournament, ReferenceDirections>;
/// A steady-state genetic algorithm over switches.
pub type SteadyBooleans = Evolution<Booleans, Pipeline<Uniform, Flip>, UniformSelection, Elitist>;
/// SPEA2.
pub type Spea2<S> = Evolution<S, RealVariation, Tournament, Strength>;
/// SMS-EMOA.
pub type SmsEmoa<S> = Evolution<S, RealVariation, Tournament, LeastContributor>;

/// How NSGA-III chooses parents: with two instead of four an end of DTLZ4's front is lost in 4
/// seeds of 20 instead of 1.
pub const LONELIEST: Tournament = Tournament { size: 4 };

/// SBX with its rate and index, and polynomial mutation (index 20) of one coordinate per genome.
pub fn real_variation<S: Reals>(space: &S, crossover_rate: f64, eta: f64) -> RealVariation {
    let rate = 1.0 / space.low().len().max(1) as f64;
    Pipeline {
        crossover_rate,
        crossover: SimulatedBinary::new(eta),
        mutation: Polynomial { rate, eta: 20.0 },
    }
}

/// The default for one objective: CMA-ES with restarts, L-SHADE and search along coordinates share
/// `evaluations`.
pub fn portfolio_single<S: Reals + Clone>(
    space: &S,
    evaluations: u64,
    seed: Seed,
) -> Portfolio<RealAlgorithm<S>> {
    let count = space.low().len() as u64;
    let part = |index| seed.derive("member", index);
    let population = (4 * count as usize).clamp(20, 200);
    let members = vec![
        RealAlgorithm::CovarianceAdaptation(CovarianceAdaptation::new(
            space.clone(),
            Restarts::Alternating,
            part(0),
        )),
        RealAlgorithm::SuccessHistory(SuccessHistory::new(
            space.clone(),
            population,
            evaluations / 2,
            part(1),
        )),
        RealAlgorithm::CoordinateSearch(CoordinateSearch::new(space.clone(), part(2))),
    ];
    Portfolio::new(members, 1, 50).with_patience(200 + 100 * count)
}

/// The default for several objectives: NSGA-II (two objectives) or NSGA-III (more), and MOEA/D,
/// share the evaluations; the best `population` are kept.
pub fn portfolio_multi<S: Reals + Clone>(
    space: &S,
    objectives: usize,
    population: usize,
    seed: Seed,
) -> Portfolio<RealAlgorithm<S>> {
    let part = |index| seed.derive("member", index);
    let weights = spread(objectives, population);
    let scalarization = if objectives == 2 {
        Scalarization::Tchebycheff
    } else {
        Scalarization::BoundaryIntersection { penalty: 5.0 }
    };
    let settings = generational(population, objectives);
    let first = if objectives == 2 {
        RealAlgorithm::NsgaTwo(nsga2(space.clone(), settings, part(0)))
    } else {
        let variation = real_variation(space, 1.0, 30.0);
        let directions = ReferenceDirections::new(weights.clone());
        let rule =
            Evolution::new(space.clone(), variation, LONELIEST, directions, settings, part(0));
        RealAlgorithm::NsgaThree(rule)
    };
    let neighbours = 20.min(weights.len());
    let second = RealAlgorithm::Decomposition(Decomposition::new(
        space.clone(),
        weights,
        neighbours,
        scalarization,
        part(1),
    ));
    Portfolio::new(vec![first, second], objectives, population)
}

/// The steady-state genetic algorithm for switches: uniform crossover, one flip per genome on
/// average and at least one, the worst of `population` + 1 dies. Populations of a few climb fastest
/// on smooth problems (Sudholt 2017 shows that two with crossover beat one without on OneMax); ten
/// and more on rugged ones.
pub fn steady_booleans(
    space: Booleans,
    population: usize,
    outstanding_max: usize,
    seed: Seed,
) -> SteadyBooleans {
    let rate = 1.0 / space.length.max(1) as f64;
    let mutation = Flip { rate, at_least_one: true };
    let variation = Pipeline { crossover_rate: 0.9, crossover: Uniform, mutation };
    let pacing = Pacing::Steady { outstanding_max };
    let settings =
        Settings { population, brood: 1, objectives: 1, pacing, handling: Handling::Feasibility };
    Evolution::new(space, variation, UniformSelection, Elitist, settings, seed)
}

/// Settings of a generational algorithm whose broods are a fifth of the population: measured on
/// ZDT, smaller broods gain more per evaluation (each survival is a choice), and a fifth costs
/// little time. Algorithms whose papers say otherwise set `brood`.
pub fn generational(population: usize, objectives: usize) -> Settings {
    let brood = (population / 5).max(1);
    Settings {
        population,
        brood,
        objectives,
        pacing: Pacing::Generational,
        handling: Handling::Feasibility,
    }
}

/// NSGA-II with the operators of its paper: SBX 0.9 with index 15, mutation 1/n with index 20,
/// binary tournament.
pub fn nsga2<S: Reals>(space: S, settings: Settings, seed: Seed) -> Nsga2<S> {
    let variation = real_variation(&space, 0.9, 15.0);
    Evolution::new(
        space,
        variation,
        Tournament { size: 2 },
        HypervolumeFronts::default(),
        settings,
        seed,
    )
}

/// NSGA-III with the operators of its paper: SBX 1.0 with index 30, mutation 1/n with index 20,
/// along Das-Dennis directions. Two things differ from it, both measured with medians of 20 seeds.
/// A parent is the one of four whose direction the fewest others share, where the paper draws
/// parents evenly: on DTLZ4 an end of the front is lost in 1 seed of 20, where even choice with
/// broods of a sixteenth lost one in 11 (see [`ReferenceDirections`]). Broods are an eighth of the
/// population: on DTLZ2 they reach a hypervolume of .74417, and broods of the whole population
/// .74394.
pub fn nsga3<S: Reals>(space: S, divisions: usize, settings: Settings, seed: Seed) -> Nsga3<S> {
    let variation = real_variation(&space, 1.0, 30.0);
    let settings = Settings { brood: settings.population.div_ceil(8), ..settings };
    let directions = ReferenceDirections::new(das_dennis(settings.objectives, divisions));
    Evolution::new(space, variation, LONELIEST, directions, settings, seed)
}

/// SPEA2 with the operators of NSGA-II; the population is its archive.
pub fn spea2<S: Reals>(space: S, settings: Settings, seed: Seed) -> Spea2<S> {
    let variation = real_variation(&space, 0.9, 15.0);
    Evolution::new(space, variation, Tournament { size: 2 }, Strength, settings, seed)
}

/// SMS-EMOA, one child at a time, with the operators of NSGA-II.
pub fn sms_emoa<S: Reals>(space: S, settings: Settings, seed: Seed) -> SmsEmoa<S> {
    let variation = real_variation(&space, 0.9, 15.0);
    let settings = Settings { brood: 1, ..settings };
    Evolution::new(
        space,
        variation,
        Tournament { size: 2 },
        LeastContributor::default(),
        settings,
        seed,
    )
}
