//! The engine's algorithms for vectors, as one type.
//!
//! The genetic algorithms choose adaptively among four ways of making children, and mutate each
//! coordinate by the operator of its kind.

use hms_evolve::Rng;
use hms_evolve::algorithms::{
    Algorithm, Archipelago, Asked, CoordinateSearch, CovarianceAdaptation, Decomposition,
    DeterministicCrowding, Evolution, EvolutionStrategy, LatinHypercube, Migration, Origin, Pacing,
    Population, Portfolio, RandomSearch, RealAlgorithm, Restarts, Scalarization, Settings, Sobol,
    SuccessHistory, standard,
};
use hms_evolve::genome::Record;
use hms_evolve::operators::crossover::{SimulatedBinary, Uniform};
use hms_evolve::operators::selection::{Tournament, UniformSelection};
use hms_evolve::operators::{Adaptive, Changes, Credit, Crossover, Pipeline, RecordMutation};
use hms_evolve::scores::Measured;
use hms_evolve::survival::directions::spread;
use hms_evolve::survival::{Elitist, Generational, HypervolumeFronts, ReferenceDirections};
use hms_machine::Seed;

use crate::campaign::file::AlgorithmName;

/// Ways of mixing two configurations.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Mixing {
    /// Coordinates near those of the parents.
    Near(SimulatedBinary),
    /// Genes of the one or the other.
    Exchange(Uniform),
}

impl Crossover<Record> for Mixing {
    fn cross(
        &mut self,
        space: &Record,
        first: &mut Vec<f64>,
        second: &mut Vec<f64>,
        rng: &mut Rng,
    ) {
        match self {
            Mixing::Near(inner) => inner.cross(space, first, second, rng),
            Mixing::Exchange(inner) => inner.cross(space, first, second, rng),
        }
    }
}

/// Names of the operators, in the order of the numbers in the history.
pub(crate) const OPERATORS: [&str; 4] = ["near", "exchange", "mutation", "step"];

type Variation = Adaptive<Pipeline<Mixing, RecordMutation>>;

/// An algorithm over configurations.
#[derive(Clone, Debug)]
pub(crate) enum Member {
    /// NSGA-II with removal of least hypervolume contributors, for mixed genomes.
    Fronts(Box<Evolution<Record, Variation, Tournament, HypervolumeFronts>>),
    /// NSGA-III for mixed genomes.
    Directions(Box<Evolution<Record, Variation, Tournament, ReferenceDirections>>),
    /// The generational genetic algorithm for mixed genomes.
    Generational(Box<Evolution<Record, Variation, Tournament, Generational>>),
    /// The steady-state one.
    Steady(Box<Evolution<Record, Variation, UniformSelection, Elitist>>),
    /// Deterministic crowding for mixed genomes.
    Crowding(Box<DeterministicCrowding<Record, Variation>>),
    /// One of those for boxes of numbers.
    Real(Box<RealAlgorithm<Record>>),
}

/// What a campaign runs.
#[derive(Clone, Debug)]
pub(crate) enum SearchAlgorithm {
    /// A single algorithm.
    One(Member),
    /// Several that share the evaluations.
    Portfolio(Portfolio<Member>),
    /// Several populations that exchange migrants.
    Islands(Archipelago<Member>),
}

macro_rules! each_member {
    ($self:expr, $inner:ident => $body:expr) => {
        match $self {
            Member::Fronts($inner) => $body,
            Member::Directions($inner) => $body,
            Member::Generational($inner) => $body,
            Member::Steady($inner) => $body,
            Member::Crowding($inner) => $body,
            Member::Real($inner) => $body,
        }
    };
}

macro_rules! each_algorithm {
    ($self:expr, $inner:ident => $body:expr) => {
        match $self {
            SearchAlgorithm::One($inner) => $body,
            SearchAlgorithm::Portfolio($inner) => $body,
            SearchAlgorithm::Islands($inner) => $body,
        }
    };
}

macro_rules! algorithm {
    ($type:ty, $each:ident) => {
        impl Algorithm for $type {
            type Genome = Vec<f64>;

            fn ask(&mut self) -> Option<Asked<'_, Vec<f64>>> {
                $each!(self, inner => inner.ask())
            }

            fn tell(&mut self, id: u64, measured: Measured<'_>) {
                $each!(self, inner => inner.tell(id, measured));
            }

            fn known_as(&mut self, id: u64, name: u64) {
                $each!(self, inner => inner.known_as(id, name));
            }

            fn name_of(&self, row: usize) -> Option<u64> {
                $each!(self, inner => inner.name_of(row))
            }

            fn population(&self) -> Population<'_, Vec<f64>> {
                $each!(self, inner => inner.population())
            }

            fn generation(&self) -> u64 {
                $each!(self, inner => inner.generation())
            }

            fn welcome(&mut self, genome: &Vec<f64>, measured: Measured<'_>, name: Option<u64>) {
                $each!(self, inner => inner.welcome(genome, measured, name));
            }

            fn restart(&mut self, starts: &[Vec<f64>]) {
                $each!(self, inner => inner.restart(starts));
            }
        }
    };
}

algorithm!(Member, each_member);
algorithm!(SearchAlgorithm, each_algorithm);

/// What an algorithm has learned so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct Learned {
    /// How often it chooses each of the [`OPERATORS`], as a mean over its populations; `None` if it
    /// has others.
    pub(crate) rates: Option<[f64; OPERATORS.len()]>,
    /// For each island, the highest score in the first objective that a member was told.
    pub(crate) islands: Vec<Option<f64>>,
    pub(crate) migrations: u64,
}

impl Member {
    fn rates(&self) -> Option<&[f64]> {
        let variation = match self {
            Member::Fronts(inner) => inner.variation(),
            Member::Directions(inner) => inner.variation(),
            Member::Generational(inner) => inner.variation(),
            Member::Steady(inner) => inner.variation(),
            Member::Crowding(inner) => inner.variation(),
            Member::Real(_) => return None,
        };
        Some(variation.shares())
    }

    fn best_score(&self) -> Option<f64> {
        let population = self.population();
        let scores = (0..population.genomes.len()).map(|row| -population.scores.objectives(row)[0]);
        scores.filter(|score| score.is_finite()).reduce(f64::max)
    }
}

impl SearchAlgorithm {
    pub(crate) fn learned(&self) -> Learned {
        let mut learned = Learned::default();
        let members = match self {
            SearchAlgorithm::One(member) => vec![member],
            SearchAlgorithm::Portfolio(all) => all.members().map(|(member, _)| member).collect(),
            SearchAlgorithm::Islands(all) => {
                learned.islands = all.islands().iter().map(Member::best_score).collect();
                learned.migrations = all.migrations();
                all.islands().iter().collect()
            }
        };
        let rates = Vec::from_iter(members.into_iter().filter_map(Member::rates));
        let mean = |operator: usize| {
            rates.iter().map(|all| all[operator]).sum::<f64>() / rates.len() as f64
        };
        learned.rates = (!rates.is_empty()).then(|| std::array::from_fn(mean));
        learned
    }
}

/// What the algorithm of a campaign is made of.
pub(crate) struct Design<'a> {
    pub(crate) record: &'a Record,
    pub(crate) algorithm: AlgorithmName,
    pub(crate) objectives: usize,
    pub(crate) population: usize,
    /// Evaluations planned.
    pub(crate) evaluations: u64,
    /// Candidates under way at most.
    pub(crate) window: usize,
    pub(crate) islands: Option<(usize, Migration)>,
    pub(crate) seed: Seed,
}

/// The algorithm of a campaign, ready to start.
pub(crate) fn design(design: &Design<'_>) -> SearchAlgorithm {
    let Some((count, migration)) = design.islands else {
        if design.algorithm == AlgorithmName::Portfolio {
            return SearchAlgorithm::Portfolio(portfolio(design));
        }
        return SearchAlgorithm::One(member(
            design,
            design.algorithm,
            design.population,
            design.seed,
        ));
    };
    let each = design.population.div_ceil(count).max(4);
    let island = |index: usize| {
        member(design, design.algorithm, each, design.seed.derive("island", index as u64))
    };
    let islands = (0..count).map(island).collect();
    SearchAlgorithm::Islands(Archipelago::new(
        islands,
        design.objectives,
        migration,
        design.population,
        design.seed,
    ))
}

fn portfolio(design: &Design<'_>) -> Portfolio<Member> {
    let part = |index| design.seed.derive("member", index);
    let mut members = vec![member(design, AlgorithmName::Default, design.population, part(0))];
    let others = if design.objectives == 1 {
        [AlgorithmName::Shade, AlgorithmName::Cma]
    } else {
        [AlgorithmName::SmsEmoa, AlgorithmName::SpeaTwo]
    };
    members.extend(
        others
            .into_iter()
            .zip(1..)
            .map(|(name, index)| member(design, name, design.population, part(index))),
    );
    Portfolio::new(members, design.objectives, design.population)
}

fn member(design: &Design<'_>, algorithm: AlgorithmName, population: usize, seed: Seed) -> Member {
    let space = design.record.clone();
    let objectives = design.objectives;
    let pacing = Pacing::Steady { outstanding_max: design.window };
    let settings = Settings { pacing, ..standard::generational(population, objectives) };
    let real = |algorithm| Member::Real(Box::new(algorithm));
    match algorithm {
        AlgorithmName::Default if objectives > 2 => directions(space, settings, seed),
        AlgorithmName::NsgaThree => directions(space, settings, seed),
        // A member of a portfolio is never one itself.
        AlgorithmName::Guided
        | AlgorithmName::Default
        | AlgorithmName::NsgaTwo
        | AlgorithmName::Portfolio => {
            let variation = variation();
            let survival = HypervolumeFronts::default();
            Member::Fronts(Box::new(Evolution::new(
                space,
                variation,
                Tournament { size: 2 },
                survival,
                settings,
                seed,
            )))
        }
        AlgorithmName::Generational => {
            // A brood replaces the whole population except the best.
            let settings = Settings {
                brood: population.saturating_sub(1).max(1),
                pacing: Pacing::Generational,
                ..settings
            };
            let variation = variation();
            let survival = Generational { elite: 1 };
            Member::Generational(Box::new(Evolution::new(
                space,
                variation,
                Tournament { size: 2 },
                survival,
                settings,
                seed,
            )))
        }
        AlgorithmName::SteadyState => {
            let settings = Settings { brood: 1, ..settings };
            let variation = variation();
            Member::Steady(Box::new(Evolution::new(
                space,
                variation,
                UniformSelection,
                Elitist,
                settings,
                seed,
            )))
        }
        AlgorithmName::Crowding => {
            let variation = variation();
            Member::Crowding(Box::new(DeterministicCrowding::new(
                space, variation, population, seed,
            )))
        }
        AlgorithmName::StrategyPlus => real(strategy(space, population, true, seed)),
        AlgorithmName::StrategyComma => real(strategy(space, population, false, seed)),
        AlgorithmName::MoeaD => real(decomposition(space, population, objectives, seed)),
        AlgorithmName::Coordinates => {
            real(RealAlgorithm::CoordinateSearch(CoordinateSearch::new(space, seed)))
        }
        AlgorithmName::Sobol => {
            real(RealAlgorithm::Sobol(Sobol::new(space, population, objectives, seed)))
        }
        AlgorithmName::SmsEmoa => {
            real(RealAlgorithm::SmsEmoa(standard::sms_emoa(space, settings, seed)))
        }
        AlgorithmName::SpeaTwo => {
            real(RealAlgorithm::SpeaTwo(standard::spea2(space, settings, seed)))
        }
        AlgorithmName::Shade => real(RealAlgorithm::SuccessHistory(SuccessHistory::new(
            space,
            population,
            design.evaluations,
            seed,
        ))),
        AlgorithmName::Cma => real(RealAlgorithm::CovarianceAdaptation(CovarianceAdaptation::new(
            space,
            Restarts::Alternating,
            seed,
        ))),
        AlgorithmName::Random => real(RealAlgorithm::RandomSearch(RandomSearch::new(
            space, population, objectives, seed,
        ))),
        AlgorithmName::Latin => real(RealAlgorithm::LatinHypercube(LatinHypercube::new(
            space, population, population, objectives, seed,
        ))),
    }
}

fn directions(space: Record, settings: Settings, seed: Seed) -> Member {
    let variation = variation();
    let directions = ReferenceDirections::new(spread(settings.objectives, settings.population));
    Member::Directions(Box::new(Evolution::new(
        space,
        variation,
        standard::LONELIEST,
        directions,
        settings,
        seed,
    )))
}

/// Seven children for each parent, as is usual (Schwefel 1981, §5; Bäck 1996, §2.1.6).
fn strategy(space: Record, children: usize, plus: bool, seed: Seed) -> RealAlgorithm<Record> {
    RealAlgorithm::EvolutionStrategy(EvolutionStrategy::new(
        space,
        children.div_ceil(7),
        children,
        plus,
        seed,
    ))
}

fn decomposition(
    space: Record,
    population: usize,
    objectives: usize,
    seed: Seed,
) -> RealAlgorithm<Record> {
    let weights = spread(objectives, population);
    // As in the portfolio of the engine: the rules that the papers recommend for two objectives and
    // for more.
    let scalarization = if objectives == 2 {
        Scalarization::Tchebycheff
    } else {
        Scalarization::BoundaryIntersection { penalty: 5.0 }
    };
    let mutants = weights.len().min(20);
    RealAlgorithm::Decomposition(
        Decomposition::new(space, weights, mutants, scalarization, seed).spanned(),
    )
}

fn variation() -> Variation {
    // One in five of the steps is a fresh draw.
    let mutation = RecordMutation { changes: Changes::Mean(2.0), eta: 10.0, redraw: 0.2 };
    let leap = RecordMutation { changes: Changes::PowerLaw(1.5), ..mutation };
    let pipeline =
        |crossover_rate, crossover, mutation| Pipeline { crossover_rate, crossover, mutation };
    let variations = vec![
        pipeline(1.0, Mixing::Near(SimulatedBinary::new(10.0)), mutation),
        pipeline(1.0, Mixing::Exchange(Uniform), mutation),
        pipeline(0.0, Mixing::Exchange(Uniform), leap),
        pipeline(0.0, Mixing::Exchange(Uniform), mutation),
    ];
    Adaptive::new(variations, Credit::ProbabilityMatching)
}

/// The name of the operator that made a candidate; for a portfolio or islands with the number of
/// the member, such as `member-0 near`.
pub(crate) fn operator_name(algorithm: &SearchAlgorithm, origin: &Origin) -> String {
    let number = usize::from(origin.member.unwrap_or_default());
    match algorithm {
        SearchAlgorithm::One(member) => member_operator(member, origin),
        SearchAlgorithm::Portfolio(portfolio) => {
            let (member, _) =
                portfolio.members().nth(number).expect("the portfolio has the member that asked");
            format!("member-{number} {}", member_operator(member, origin))
        }
        SearchAlgorithm::Islands(islands) => {
            format!("island-{number} {}", member_operator(&islands.islands()[number], origin))
        }
    }
}

fn member_operator(member: &Member, origin: &Origin) -> String {
    let number = usize::from(origin.applied.operator);
    match member {
        Member::Real(_) => format!("operator-{number}"),
        Member::Fronts(_)
        | Member::Directions(_)
        | Member::Generational(_)
        | Member::Steady(_)
        | Member::Crowding(_) => {
            if origin.parents.iter().all(Option::is_none) {
                return "founder".to_owned();
            }
            OPERATORS
                .get(number)
                .map_or_else(|| format!("operator-{number}"), |name| (*name).to_owned())
        }
    }
}
