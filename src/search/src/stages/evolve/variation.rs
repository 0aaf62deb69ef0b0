//! The operators of the genetic algorithms for vectors, as a campaign names them.

use hms_evolve::Rng;
use hms_evolve::genome::Record;
use hms_evolve::operators::crossover::{Blend, Points, SimulatedBinary, Uniform};
use hms_evolve::operators::mutation::{Gaussian, Polynomial};
use hms_evolve::operators::selection::{
    self, LinearRank, Living, Roulette, Tournament, TruncationSelection, UniformSelection,
};
use hms_evolve::operators::{
    self as engine, Adaptive, Applied, Changes, Credit, Pipeline, RecordMutation,
};

use crate::campaign::operators::{Crossover, Mutation, Operators, Selection};

/// The selection that a campaign names, or else the algorithm's own tournament.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Selector(pub(super) Option<Selection>, pub(super) Tournament);

impl selection::Selection for Selector {
    fn select(&mut self, living: Living<'_>, count: usize, rng: &mut Rng, picked: &mut Vec<usize>) {
        let selection: &mut dyn selection::Selection = match self.0 {
            None | Some(Selection::Leader) => &mut self.1,
            Some(Selection::Tournament) => &mut Tournament { size: 2 },
            Some(Selection::Uniform) => &mut UniformSelection,
            Some(Selection::Rank) => &mut LinearRank { pressure: 2.0 },
            Some(Selection::Roulette) => &mut Roulette,
            Some(Selection::Truncation) => &mut TruncationSelection { share: 0.5 },
        };
        selection.select(living, count, rng, picked);
    }
}

/// A crossover, with the distribution index that it has if it is simulated binary.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Crossing(Crossover, f64);

impl engine::Crossover<Record> for Crossing {
    fn cross(
        &mut self,
        space: &Record,
        first: &mut Vec<f64>,
        second: &mut Vec<f64>,
        rng: &mut Rng,
    ) {
        let crossover: &mut dyn engine::Crossover<Record> = match self.0 {
            Crossover::SimulatedBinary => &mut SimulatedBinary::new(self.1),
            Crossover::Uniform => &mut Uniform,
            Crossover::TwoPoint => &mut Points { cuts: 2 },
            Crossover::Blend => &mut Blend { alpha: 0.5 },
            Crossover::Mixing | Crossover::None => return,
        };
        crossover.cross(space, first, second, rng);
    }
}

/// A mutation with its rate.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mutating {
    /// Each gene by the operator of its kind.
    ByKind(RecordMutation),
    Polynomial(Polynomial),
    Gaussian(Gaussian),
}

impl engine::Mutation<Record> for Mutating {
    fn mutate(&mut self, space: &Record, genome: &mut Vec<f64>, rng: &mut Rng) {
        match self {
            Mutating::ByKind(inner) => inner.mutate(space, genome, rng),
            Mutating::Polynomial(inner) => inner.mutate(space, genome, rng),
            Mutating::Gaussian(inner) => inner.mutate(space, genome, rng),
        }
    }
}

/// Which defaults an algorithm has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tradition {
    /// Operators for mixed genomes, chosen by their success.
    Adaptive,
    /// Those of the paper on NSGA-II.
    Classic,
}

/// How children are made.
#[derive(Clone, Debug)]
pub(crate) struct Variation {
    /// The name in the history of each [`Applied::operator`].
    pub(super) names: Vec<&'static str>,
    choice: Choice,
}

#[derive(Clone, Debug)]
enum Choice {
    Adaptive(Adaptive<Pipeline<Crossing, Mutating>>),
    /// Operator 0 is a pair that was crossed, and 1 one that was only mutated.
    Fixed(Pipeline<Crossing, Mutating>),
}

impl Variation {
    pub(super) fn new(operators: Operators, tradition: Tradition, genes: usize) -> Variation {
        let is_classic = tradition == Tradition::Classic;
        let usual = if is_classic { 1.0 } else { 2.0 };
        let changes = operators.mutation_rate.map_or(usual, |rate| rate * genes as f64);
        let rate = changes / genes as f64;
        // One in five of the steps is a fresh draw.
        let by_kind = RecordMutation { changes: Changes::Mean(changes), eta: 10.0, redraw: 0.2 };
        let mutating = |mutation: Mutation| match mutation {
            Mutation::HeavyTailed => {
                Mutating::ByKind(RecordMutation { changes: Changes::PowerLaw(1.5), ..by_kind })
            }
            Mutation::Reset => Mutating::ByKind(RecordMutation { redraw: 1.0, ..by_kind }),
            Mutation::Gaussian => {
                Mutating::Gaussian(Gaussian { rate: rate.min(1.0), sigma: 0.1, adaptation: 0.0 })
            }
            _ if is_classic => Mutating::Polynomial(Polynomial { rate, eta: 20.0 }),
            _ => Mutating::ByKind(by_kind),
        };
        let pipeline = |crossover_rate, crossover, mutation| Pipeline {
            crossover_rate,
            crossover: Crossing(crossover, if is_classic { 15.0 } else { 10.0 }),
            mutation: mutating(mutation),
        };

        let mutation = operators.mutation.unwrap_or(Mutation::Polynomial);
        if let Some(rate) = operators.crossover_rate.or(is_classic.then_some(0.9)) {
            let crossover = operators.crossover.unwrap_or(Crossover::SimulatedBinary);
            let rate = if crossover == Crossover::None { 0.0 } else { rate };
            let names = vec![name_of_crossover(crossover), name_of_mutation(mutation)];
            return Variation { names, choice: Choice::Fixed(pipeline(rate, crossover, mutation)) };
        }

        let crossovers = match operators.crossover {
            None => vec![Crossover::SimulatedBinary, Crossover::Uniform],
            Some(Crossover::None) => Vec::new(),
            Some(named) => vec![named],
        };
        let mutations = match operators.mutation {
            None => vec![Mutation::HeavyTailed, Mutation::Polynomial],
            Some(named) => vec![named],
        };
        let crossed = crossovers
            .into_iter()
            .map(|way| (name_of_crossover(way), pipeline(1.0, way, mutation)));
        let mutated = mutations
            .into_iter()
            .map(|way| (name_of_mutation(way), pipeline(0.0, Crossover::None, way)));
        let (names, pipelines) = crossed.chain(mutated).unzip();
        let choice = Choice::Adaptive(Adaptive::new(pipelines, Credit::ProbabilityMatching));
        Variation { names, choice }
    }

    /// How often it chooses each operator now; none if that does not adapt.
    pub(super) fn rates(&self) -> &[f64] {
        match &self.choice {
            Choice::Adaptive(adaptive) => adaptive.shares(),
            Choice::Fixed(_) => &[],
        }
    }
}

impl engine::Variation<Record> for Variation {
    fn vary(
        &mut self,
        space: &Record,
        parents: [&Vec<f64>; 2],
        children: [&mut Vec<f64>; 2],
        rng: &mut Rng,
    ) -> Applied {
        match &mut self.choice {
            Choice::Adaptive(adaptive) => adaptive.vary(space, parents, children, rng),
            Choice::Fixed(pipeline) => {
                // This is the pipeline's own first draw.
                let is_crossed = rng.clone().chance(pipeline.crossover_rate);
                let applied = pipeline.vary(space, parents, children, rng);
                Applied { operator: u16::from(!is_crossed), ..applied }
            }
        }
    }

    fn learn(&mut self, applied: Applied, survived: bool) {
        if let Choice::Adaptive(adaptive) = &mut self.choice {
            engine::Variation::<Record>::learn(adaptive, applied, survived);
        }
    }
}

fn name_of_crossover(crossover: Crossover) -> &'static str {
    match crossover {
        Crossover::SimulatedBinary => "near",
        Crossover::Uniform => "exchange",
        Crossover::TwoPoint => "points",
        Crossover::Blend => "blend",
        Crossover::Mixing | Crossover::None => "crossover",
    }
}

fn name_of_mutation(mutation: Mutation) -> &'static str {
    match mutation {
        Mutation::HeavyTailed => "mutation",
        Mutation::Gaussian => "gaussian",
        Mutation::Reset => "reset",
        Mutation::Polynomial | Mutation::Directed | Mutation::Undirected => "step",
    }
}

/// An operator of the history in words.
pub(crate) fn label(operator: &str) -> &str {
    match operator {
        "near" => "simulated binary crossover",
        "exchange" => "uniform crossover",
        "points" => "two-point crossover",
        "blend" => "blend crossover",
        "mutation" => "heavy-tailed mutation",
        "step" => "small mutation",
        "gaussian" => "Gaussian mutation",
        "reset" => "reset mutation",
        other => other,
    }
}
