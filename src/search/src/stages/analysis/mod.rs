//! Analysis of a finished search: what caused the winner's gain, how robust it is, what the genes
//! do, and whether the evolutionary search was worth its cost.
//!
//! It runs on request, on held-out seeds. `pilot` measures a plan without searching.

pub(crate) mod ablation;
pub(crate) mod adaptation;
mod confirmation;
pub(crate) mod contenders;
mod other_scenarios;
mod parts;
pub(crate) mod pilot;
pub(crate) mod robustness;
mod sensitivity;

use hms_evolve::proof::bootstrap::Interval;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::outcomes::Stopped;
use hms_study::trials::Measured;

pub use self::ablation::AblationStep;
pub use self::adaptation::Adaptation;
pub use self::confirmation::{Confirmation, UNCONFIRMED_FROM};
pub use self::other_scenarios::{OtherScenario, ScenarioResult};
pub use self::parts::Part;
pub use self::robustness::Robustness;
pub use self::sensitivity::Sensitivity;
use crate::rating::trials::Trials;
use crate::stages::answer::study::Study;

/// The most held-out seeds on which variants of the winner run.
pub(crate) const SEEDS_MAX: usize = 20;

/// By what share a loss is lower, in each target.
pub type Gains = Vec<Option<Interval>>;

/// What is known of the winner beyond the verdict.
#[derive(Clone, Debug)]
pub struct Analysis {
    /// The verdict in each scenario, and under each kind of fault.
    pub parts: Vec<Part>,
    /// The path from the baseline to the winner.
    pub path: Vec<AblationStep>,
    /// The effect of small changes of the winner's numbers.
    pub robustness: Robustness,
    /// The effect of each gene, target by target.
    pub sensitivity: Vec<Sensitivity>,
    /// Reference methods for comparison; empty if none was requested.
    pub baselines: Vec<Baseline>,
    /// How well finalists confirm their results on held-out seeds.
    pub confirmation: Confirmation,
    /// By phase, how the search adapted; empty if conditions do not change.
    pub adaptation: Vec<Adaptation>,
}

/// A reference method, compared with the winner.
#[derive(Clone, Debug)]
pub struct Baseline {
    /// Its name.
    pub name: &'static str,
    /// Trials that it has taken.
    pub trials: u64,
    /// The configuration that it found.
    pub configuration: Configuration,
    /// Its mean losses on the held-out seeds; empty if it fails.
    pub losses: Vec<f64>,
    /// By what share the winner's loss is lower.
    pub improvements: Gains,
}

/// What all parts of an analysis need.
pub(crate) struct Analyst<'a> {
    /// Those of the last phase, in which the winner is judged.
    pub(crate) trials: &'a Trials<'a>,
    pub(crate) study: &'a Study,
    /// The held-out seeds.
    pub(crate) seeds: &'a [Seed],
    /// Is told what is being measured.
    pub(crate) show: &'a dyn Fn(&str),
}

impl<'a> Analyst<'a> {
    /// The first so many held-out seeds, or all.
    pub(crate) fn first_seeds(&self, count: usize) -> &'a [Seed] {
        &self.seeds[..count.min(self.seeds.len())]
    }

    /// The rows of some stacks on these.
    fn measure(
        &self,
        stacks: &[Configuration],
        seeds: usize,
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        self.trials.measure(stacks, self.first_seeds(seeds))
    }

    /// The seeds that one of the parts may take in all: a quarter of the search's, within limits.
    fn budget(&self) -> usize {
        (self.study.trials as usize / 4 / self.trials.plan.scenarios().len()).clamp(40, 240)
    }
}

/// An interval in another unit, or with the other sign.
fn scaled(interval: Interval, factor: f64) -> Interval {
    let [first, second] = [interval.low, interval.high].map(|end| factor * end);
    Interval {
        estimate: factor * interval.estimate,
        low: first.min(second),
        high: first.max(second),
    }
}
