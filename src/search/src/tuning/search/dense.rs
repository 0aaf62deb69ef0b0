//! Lets the algorithms for dense vectors search lists of changes.
//!
//! A vector has a slot for each change that a list can hold, with three coordinates: whether the
//! slot is in use, its gene, and its value. Genes and values get parts of their coordinate by how
//! promising they are in the baseline.

use hms_evolve::Rng;
use hms_evolve::algorithms::{Algorithm, Origin};
use hms_evolve::genome::record::{Domain, Scale};
use hms_evolve::genome::{Gene, Record, Space as _};
use hms_evolve::scores::Measured;

use super::OFFSPRING;
use crate::campaign::file::AlgorithmName;
use crate::search::algorithm::{Design, SearchAlgorithm, design, operator_name};
use crate::tuning::problem::TuningProblem;
use crate::tuning::space::Changes;
use crate::tuning::variation::{CHANGES_MAX, Variation};

/// About how many trials a candidate takes in a race.
const TRIALS_PER_CANDIDATE: u64 = 3;

/// One of the engine's algorithms for vectors.
pub(super) struct Dense<'a> {
    algorithm: SearchAlgorithm,
    variation: Variation<'a>,
    pub(super) rng: Rng,
}

impl<'a> Dense<'a> {
    pub(super) fn new(
        problem: &TuningProblem,
        (algorithm, objectives): (AlgorithmName, usize),
        variation: Variation<'a>,
        mut rng: Rng,
    ) -> Self {
        let share = || Domain::Real { low: 0.0, high: 1.0, scale: Scale::Linear };
        let slots = 0..CHANGES_MAX.min(problem.genes().len());
        let genes = slots.flat_map(|_| [Domain::Switch, share(), share()]).enumerate();
        let gene = |(at, domain): (usize, Domain)| Gene {
            name: format!("x{at}"),
            unit: String::new(),
            domain,
            condition: None,
        };
        let record = Record::new(genes.map(gene).collect()).expect("the genes are valid");
        let mut algorithm = design(&Design {
            record: &record,
            algorithm,
            objectives,
            population: OFFSPRING,
            evaluations: problem.search_trials.div_ceil(TRIALS_PER_CANDIDATE),
            window: OFFSPRING,
            islands: None,
            seed: problem.seed.derive("evolve/algorithm", 0),
        });
        // Each founder has one change, and in different slots, so that crossover joins them.
        let founder = |number: usize| {
            let mut vector = record.blank();
            record.sample(&mut vector, &mut rng);
            let used = number % (vector.len() / 3);
            for (at, slot) in vector.chunks_mut(3).enumerate() {
                slot[0] = if at == used { 0.75 } else { 0.25 };
            }
            vector
        };
        algorithm.restart(&Vec::from_iter((0..OFFSPRING).map(founder)));
        Dense { algorithm, variation, rng }
    }

    /// The next candidate with its id, its origin and the name of its operator.
    pub(super) fn ask(&mut self) -> Option<(u64, Changes, Origin, String)> {
        let asked = self.algorithm.ask()?;
        let used = asked.genome.chunks(3).filter(|slot| slot[0] >= 0.5);
        let changes = used.map(|slot| self.variation.change_at(slot[1], slot[2])).collect();
        let (id, origin) = (asked.id, asked.origin);
        Some((id, changes, origin, operator_name(&self.algorithm, &origin)))
    }

    /// Reports the losses of a candidate, which the history has at this position.
    pub(super) fn tell(&mut self, id: u64, position: usize, losses: &[f64]) {
        self.algorithm.known_as(id, position as u64);
        self.algorithm.tell(id, Measured::feasible(losses));
    }
}
