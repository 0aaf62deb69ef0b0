//! The engine's algorithms for vectors, as one type.

use hms_evolve::algorithms::{
    Algorithm, Archipelago, Asked, CoordinateSearch, CovarianceAdaptation, Decomposition,
    DeterministicCrowding, Evolution, EvolutionStrategy, LatinHypercube, Migration, Origin, Pacing,
    Population, Portfolio, RandomSearch, RealAlgorithm, Restarts, Scalarization, Settings, Sobol,
    SuccessHistory, standard,
};
use hms_evolve::genome::Record;
use hms_evolve::operators::selection::Tournament;
use hms_evolve::scores::Measured;
use hms_evolve::survival::directions::spread;
use hms_evolve::survival::{
    Elitist, Generational, HypervolumeFronts, LeastContributor, ReferenceDirections, Strength,
    Survival,
};
use hms_machine::Seed;

use super::variation::{Selector, Tradition, Variation};
use crate::campaign::file::AlgorithmName;
use crate::campaign::operators::{Addition, Operators, Selection};
use crate::campaign::variant::ISLAND_MIN;

/// A genetic algorithm with a rule of survival.
type Genetic<Rule> = Box<Evolution<Record, Variation, Selector, Rule>>;

/// An algorithm over configurations.
#[derive(Clone, Debug)]
pub(crate) enum Member {
    /// NSGA-II with removal of least hypervolume contributors.
    Fronts(Genetic<HypervolumeFronts>),
    /// NSGA-III.
    Directions(Genetic<ReferenceDirections>),
    /// SMS-EMOA.
    Contributors(Genetic<LeastContributor>),
    /// SPEA2.
    Strength(Genetic<Strength>),
    Generational(Genetic<Generational>),
    Steady(Genetic<Elitist>),
    Crowding(Box<DeterministicCrowding<Record, Variation>>),
    /// One whose operators are fixed.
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
            Member::Contributors($inner) => $body,
            Member::Strength($inner) => $body,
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
    /// The operators whose rates adapt, and how often it chooses each, as a mean over its populations.
    pub(crate) rates: Vec<(&'static str, f64)>,
    /// For each island, the highest score in the first objective that a member was told.
    pub(crate) islands: Vec<Option<f64>>,
    pub(crate) migrations: u64,
    /// How often CMA-ES has started again; `None` without it.
    pub(crate) restarts: Option<u64>,
    /// How often its genetic algorithms have selected survivors; `None` without any.
    pub(crate) selections: Option<u64>,
}

impl Member {
    fn variation(&self) -> Option<&Variation> {
        Some(match self {
            Member::Fronts(inner) => inner.variation(),
            Member::Directions(inner) => inner.variation(),
            Member::Contributors(inner) => inner.variation(),
            Member::Strength(inner) => inner.variation(),
            Member::Generational(inner) => inner.variation(),
            Member::Steady(inner) => inner.variation(),
            Member::Crowding(inner) => inner.variation(),
            Member::Real(_) => return None,
        })
    }

    fn restarts(&self) -> Option<u64> {
        let Member::Real(real) = self else { return None };
        let RealAlgorithm::CovarianceAdaptation(cloud) = real.as_ref() else { return None };
        Some(cloud.restarts())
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
        learned.restarts =
            members.iter().filter_map(|member| member.restarts()).reduce(|sum, more| sum + more);
        let genetic = members.iter().filter(|member| member.variation().is_some());
        learned.selections =
            genetic.map(|member| member.generation()).reduce(|sum, more| sum + more);

        let mut adaptive = Vec::from_iter(members.into_iter().filter_map(Member::variation));
        adaptive.retain(|variation| !variation.rates().is_empty());
        for (at, name) in adaptive.first().iter().flat_map(|first| &first.names).enumerate() {
            let sum: f64 = adaptive.iter().map(|variation| variation.rates()[at]).sum();
            learned.rates.push((name, sum / adaptive.len() as f64));
        }
        learned
    }
}

/// What the algorithm of a campaign is made of.
pub(crate) struct Design<'a> {
    pub(crate) record: &'a Record,
    pub(crate) algorithm: AlgorithmName,
    pub(crate) operators: Operators,
    /// Whether it has the operators of its paper.
    pub(crate) as_published: bool,
    /// The additions that it may have.
    pub(crate) additions: &'a [Addition],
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
    let each = design.population.div_ceil(count).max(ISLAND_MIN);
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
    let as_published = design.as_published;
    let has = |addition| design.additions.contains(&addition);
    let settings = match has(Addition::SmallBroods) {
        true => settings,
        false => Settings { brood: population, pacing: Pacing::Generational, ..settings },
    };
    let single = Settings { brood: 1, ..settings };
    let parts = |tradition| Parts {
        space: design.record.clone(),
        variation: Variation::new(design.operators, tradition, design.record.genes().len()),
        selector: Selector(design.operators.selection, Tournament { size: 2 }),
        seed,
    };
    let usual = parts(if as_published { Tradition::Classic } else { Tradition::Adaptive });
    let classic = parts(Tradition::Classic);
    match algorithm {
        AlgorithmName::Default if objectives > 2 => directions(usual, settings, as_published),
        AlgorithmName::NsgaThree => directions(usual, settings, as_published),
        // A member of a portfolio is never one itself.
        AlgorithmName::Guided
        | AlgorithmName::Default
        | AlgorithmName::NsgaTwo
        | AlgorithmName::Portfolio => {
            let survival = match has(Addition::Hypervolume) {
                true => HypervolumeFronts::default(),
                false => HypervolumeFronts::by_crowding_distance(),
            };
            Member::Fronts(usual.with(survival, settings))
        }
        AlgorithmName::Generational => {
            // A brood replaces the whole population except the best.
            let brood = population.saturating_sub(1).max(1);
            let settings = Settings { brood, pacing: Pacing::Generational, ..settings };
            Member::Generational(usual.with(Generational { elite: 1 }, settings))
        }
        AlgorithmName::SteadyState => {
            let selector =
                Selector(usual.selector.0.or(Some(Selection::Uniform)), usual.selector.1);
            Member::Steady(Parts { selector, ..usual }.with(Elitist, single))
        }
        AlgorithmName::Crowding => Member::Crowding(Box::new(DeterministicCrowding::new(
            space,
            usual.variation,
            population,
            seed,
        ))),
        AlgorithmName::SmsEmoa => {
            Member::Contributors(classic.with(LeastContributor::default(), single))
        }
        AlgorithmName::SpeaTwo => Member::Strength(classic.with(Strength, settings)),
        AlgorithmName::StrategyPlus => real(strategy(space, population, true, seed)),
        AlgorithmName::StrategyComma => real(strategy(space, population, false, seed)),
        AlgorithmName::MoeaD => {
            let plain = decomposition(space, population, objectives, seed);
            let chosen = if has(Addition::Spans) { plain.spanned() } else { plain };
            real(RealAlgorithm::Decomposition(chosen))
        }
        AlgorithmName::Coordinates => {
            real(RealAlgorithm::CoordinateSearch(CoordinateSearch::new(space, seed)))
        }
        AlgorithmName::Sobol => {
            real(RealAlgorithm::Sobol(Sobol::new(space, population, objectives, seed)))
        }
        AlgorithmName::Shade => real(RealAlgorithm::SuccessHistory(SuccessHistory::new(
            space,
            population,
            design.evaluations,
            seed,
        ))),
        AlgorithmName::Cma => {
            let restarts =
                if has(Addition::Restarts) { Restarts::Alternating } else { Restarts::Never };
            let cloud =
                CovarianceAdaptation::new(space, restarts, seed).with_population(population);
            real(RealAlgorithm::CovarianceAdaptation(cloud.folding_at_bounds()))
        }
        AlgorithmName::Random => real(RealAlgorithm::RandomSearch(RandomSearch::new(
            space, population, objectives, seed,
        ))),
        AlgorithmName::Latin => real(RealAlgorithm::LatinHypercube(LatinHypercube::new(
            space, population, population, objectives, seed,
        ))),
    }
}

/// What all genetic algorithms are made of.
struct Parts {
    space: Record,
    variation: Variation,
    selector: Selector,
    seed: Seed,
}

impl Parts {
    fn with<Rule: Survival>(self, survival: Rule, settings: Settings) -> Genetic<Rule> {
        let Parts { space, variation, selector, seed } = self;
        Box::new(Evolution::new(space, variation, selector, survival, settings, seed))
    }
}

fn directions(parts: Parts, settings: Settings, as_published: bool) -> Member {
    let directions = ReferenceDirections::new(spread(settings.objectives, settings.population));
    let selection = parts.selector.0.or(as_published.then_some(Selection::Uniform));
    let selector = Selector(selection, standard::LONELIEST);
    Member::Directions(Parts { selector, ..parts }.with(directions, settings))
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
) -> Decomposition<Record> {
    let weights = spread(objectives, population);
    // As in the portfolio of the engine: the rules that the papers recommend for two objectives and
    // for more.
    let scalarization = if objectives == 2 {
        Scalarization::Tchebycheff
    } else {
        Scalarization::BoundaryIntersection { penalty: 5.0 }
    };
    let mutants = weights.len().min(20);
    Decomposition::new(space, weights, mutants, scalarization, seed)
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
    match member.variation() {
        None => format!("operator-{number}"),
        Some(_) if origin.parents.iter().all(Option::is_none) => "founder".to_owned(),
        Some(variation) => variation.names[number].to_owned(),
    }
}
