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

use super::algorithm::{Design, SearchAlgorithm, design, operator_name};
use super::variation::{CHANGES_MAX, Variation};
use crate::genes::space::Changes;
use crate::plan::SearchPlan;

/// About how many trials a candidate takes in a race.
const TRIALS_PER_CANDIDATE: u64 = 3;
/// The coordinates of a slot: whether it is in use (from 0.5 up), its gene, and its value.
const SLOT_LENGTH: usize = 3;

/// One of the engine's algorithms for vectors.
pub(super) struct Dense<'a> {
    pub(super) algorithm: SearchAlgorithm,
    record: Record,
    variation: Variation<'a>,
    pub(super) rng: Rng,
}

impl<'a> Dense<'a> {
    pub(super) fn new(
        plan: &SearchPlan,
        objectives: usize,
        variation: Variation<'a>,
        rng: Rng,
    ) -> Self {
        let settings = &plan.settings;
        let share = || Domain::Real { low: 0.0, high: 1.0, scale: Scale::Linear };
        let slots = 0..CHANGES_MAX.min(plan.genes().len());
        let genes = slots.flat_map(|_| [Domain::Switch, share(), share()]).enumerate();
        let gene = |(at, domain): (usize, Domain)| Gene {
            name: format!("x{at}"),
            unit: String::new(),
            domain,
            condition: None,
        };
        let record = Record::new(genes.map(gene).collect()).expect("the genes are valid");
        let algorithm = design(&Design {
            record: &record,
            algorithm: settings.algorithm,
            objectives,
            population: settings.population,
            evaluations: plan.search_trials.div_ceil(TRIALS_PER_CANDIDATE),
            window: settings.window,
            islands: settings.islands,
            seed: plan.seed.derive("evolve/algorithm", 0),
        });
        let mut dense = Dense { algorithm, record, variation, rng };
        dense.restart(settings.population);
        dense
    }

    /// Starts from new founders, and from the best vector so far if there is one.
    pub(super) fn restart(&mut self, size: usize) {
        let Dense { algorithm, record, rng, .. } = self;
        let population = algorithm.population();
        let best = population.best().map(|row| population.genomes[row].clone());
        // Each founder has one change, and in different slots, so that crossover joins them.
        let founder = |number: usize| {
            let mut vector = record.blank();
            record.sample(&mut vector, rng);
            let used = number % (vector.len() / SLOT_LENGTH);
            for (at, slot) in vector.chunks_mut(SLOT_LENGTH).enumerate() {
                slot[0] = if at == used { 0.75 } else { 0.25 };
            }
            vector
        };
        // The best comes last: an algorithm that takes only one start has nothing left to find there.
        let founders = (0..size - best.iter().len()).map(founder);
        algorithm.restart(&Vec::from_iter(founders.chain(best)));
    }

    /// The next candidate with its id, its origin and the name of its operator.
    pub(super) fn ask(&mut self) -> Option<(u64, Changes, Origin, String)> {
        let asked = self.algorithm.ask()?;
        let used = asked.genome.chunks(SLOT_LENGTH).filter(|slot| slot[0] >= 0.5);
        let mut changes = Changes::new();
        for (gene, value) in used.map(|slot| self.variation.change_at(slot[1], slot[2])) {
            changes.insert(gene, value);
            self.variation.enable(&mut changes, gene);
        }
        let id = asked.id;
        let origin = asked.origin;
        Some((id, changes, origin, operator_name(&self.algorithm, &origin)))
    }

    /// Reports the losses of a candidate, which the history has at this position.
    pub(super) fn tell(&mut self, id: u64, position: usize, losses: &[f64]) {
        self.algorithm.known_as(id, position as u64);
        self.algorithm.tell(id, Measured::feasible(losses));
    }
}
