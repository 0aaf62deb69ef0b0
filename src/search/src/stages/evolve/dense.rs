//! Lets the algorithms for vectors search the genes.
//!
//! A vector has one coordinate for each gene. The gene's values, with the baseline's among them,
//! divide that coordinate into equal parts.

use hms_evolve::Rng;
use hms_evolve::algorithms::{Algorithm, EVALUATIONS_PER_COORDINATE, Origin};
use hms_evolve::genome::record::{Domain, Scale};
use hms_evolve::genome::{self, Record};
use hms_evolve::scores::Measured;
use hms_stack::Value;

use super::algorithm::{Design, SearchAlgorithm, design, operator_name};
use crate::campaign::file::AlgorithmName;
use crate::campaign::operators::Addition;
use crate::genes::space::{Changes, Gene, Space};
use crate::plan::SearchPlan;

/// About how many trials a candidate takes in a race.
const TRIALS_PER_CANDIDATE: u64 = 3;

/// The coordinate of a gene, from 0 to 1.
struct Axis {
    /// The number of its parts: one for each value, and one for the baseline.
    levels: usize,
    /// The part that leaves the gene unchanged.
    baseline: usize,
    /// Whether neighbouring parts are alike. Those of a switch or a choice are not.
    is_ordered: bool,
}

impl Axis {
    fn of(gene: &Gene) -> Axis {
        Axis {
            levels: gene.values.len() + 1,
            baseline: gene.values_below_baseline(),
            is_ordered: !matches!(gene.values[0], Value::Switch(_) | Value::Choice(_)),
        }
    }

    fn domain(&self) -> Domain {
        if self.is_ordered {
            Domain::Integer { low: 1, high: self.levels as i64, scale: Scale::Linear }
        } else {
            Domain::Choice((0..self.levels).map(|level| level.to_string()).collect())
        }
    }

    /// The middle of the baseline's part.
    fn unchanged(&self) -> f64 {
        (self.baseline as f64 + 0.5) / self.levels as f64
    }

    /// The position in [`Gene::values`] that a coordinate stands for; `None` for the baseline.
    fn value_at(&self, coordinate: f64) -> Option<usize> {
        let level = ((coordinate * self.levels as f64) as usize).min(self.levels - 1);
        (level != self.baseline).then(|| level - usize::from(level > self.baseline))
    }
}

/// The changes that a vector stands for. They need not be valid together.
fn wanted(axes: &[Axis], vector: &[f64]) -> Changes {
    let coordinates = axes.iter().zip(vector).enumerate();
    coordinates.filter_map(|(gene, (axis, at))| Some((gene, axis.value_at(*at)?))).collect()
}

/// The first vectors. They draw one gene, two, four and so on up to all, and then one again. So some stay
/// close to a good baseline, and others get far from a bad one.
fn founders(axes: &[Axis], size: usize, rng: &mut Rng) -> Vec<Vec<f64>> {
    let doublings = axes.len().next_power_of_two().ilog2();
    let founder = |count: usize| {
        let mut genes: Vec<usize> = (0..axes.len()).collect();
        rng.shuffle(&mut genes);

        let mut vector: Vec<f64> = axes.iter().map(Axis::unchanged).collect();
        for gene in genes.into_iter().take(count) {
            vector[gene] = rng.uniform();
        }
        vector
    };
    (0..=doublings).map(|exponent| 1 << exponent).cycle().take(size).map(founder).collect()
}

/// One of the engine's algorithms for vectors.
pub(super) struct Dense<'a> {
    pub(super) algorithm: SearchAlgorithm,
    space: &'a Space,
    axes: Vec<Axis>,
    /// The vectors of known candidates that the algorithm may give in a row without having converged.
    pub(super) repeats: usize,
}

impl<'a> Dense<'a> {
    pub(super) fn new(plan: &'a SearchPlan, objectives: usize, mut rng: Rng) -> Self {
        let axes: Vec<Axis> = plan.genes().iter().map(Axis::of).collect();
        let genes = axes.iter().enumerate().map(|(position, axis)| genome::Gene {
            name: format!("x{position}"),
            unit: String::new(),
            domain: axis.domain(),
            condition: None,
        });
        let record = Record::new(genes.collect()).expect("every gene has a value");

        let settings = &plan.settings;
        let trials_per_candidate = match settings.as_published {
            true => (plan.seeds.members * plan.scenarios().len()) as u64,
            false => TRIALS_PER_CANDIDATE,
        };
        let additions: Vec<Addition> =
            Addition::ALL.into_iter().filter(|addition| settings.allows(*addition)).collect();
        let mut algorithm = design(&Design {
            record: &record,
            algorithm: settings.algorithm,
            operators: settings.operators,
            as_published: settings.as_published,
            additions: &additions,
            objectives,
            population: settings.population,
            evaluations: plan.search_trials.div_ceil(trials_per_candidate),
            window: settings.window,
            islands: settings.islands,
            seed: plan.seed.derive("evolve/algorithm", 0),
        });

        if settings.allows(Addition::NearStarts) {
            algorithm.restart(&founders(&axes, settings.population, &mut rng));
        }

        // A search along a coordinate goes on long after it has seen the gene's few values. It starts
        // anew only after a second round over all coordinates.
        let repeats = match settings.algorithm {
            AlgorithmName::Coordinates => 2 * axes.len() * EVALUATIONS_PER_COORDINATE,
            _ => 0,
        };
        Dense { algorithm, space: &plan.space, axes, repeats }
    }

    /// How many candidates there are at most, with the baseline.
    pub(super) fn candidates(&self) -> usize {
        self.axes.iter().fold(1, |product, axis| product.saturating_mul(axis.levels))
    }

    /// The next candidate with its id, its origin and the name of its operator.
    pub(super) fn ask(&mut self) -> Option<(u64, Changes, Origin, String)> {
        let asked = self.algorithm.ask()?;
        let id = asked.id;
        let origin = asked.origin;

        let changes = self.space.valid_part(&wanted(&self.axes, asked.genome));
        Some((id, changes, origin, operator_name(&self.algorithm, &origin)))
    }

    /// The members of its population.
    pub(super) fn members(&self) -> Vec<Changes> {
        let population = self.algorithm.population();
        population.genomes.iter().map(|vector| wanted(&self.axes, vector)).collect()
    }

    /// Reports the result of a candidate, which the history has at this position.
    pub(super) fn tell(&mut self, id: u64, position: usize, measured: Measured<'_>) {
        self.algorithm.known_as(id, position as u64);
        self.algorithm.tell(id, measured);
    }
}
