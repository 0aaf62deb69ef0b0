//! Analysis of a finished search: what caused the winner's gain, how robust it is, what the genes
//! do, and whether the evolutionary search was worth its cost.
//!
//! Every winner of a campaign is compared with its `contenders`. The rest runs on request, on
//! held-out seeds. `pilot` and `early_stopping` measure a campaign without searching in a folder.

pub(crate) mod ablation;
mod adaptation;
mod baselines;
mod confirmation;
pub(crate) mod contenders;
pub(crate) mod control;
pub(crate) mod early_stopping;
mod other_scenarios;
mod parts;
pub(crate) mod pilot;
pub(crate) mod robustness;
mod sensitivity;

use hms_evolve::proof::bootstrap::Interval;
use hms_stack::Configuration;
use hms_study::outcomes::Stopped;
use hms_study::trials::Measured;

pub use self::ablation::AblationStep;
pub use self::adaptation::Adaptation;
pub use self::baselines::Baseline;
pub use self::confirmation::{Confirmation, UNCONFIRMED_FROM};
use self::contenders::HeldOutVerdict;
pub use self::other_scenarios::{OtherScenario, ScenarioResult};
pub use self::parts::Part;
pub use self::robustness::Robustness;
pub use self::sensitivity::Sensitivity;
use crate::campaign::SearchCampaign;
use crate::goals::evaluator::Evaluator;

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

/// What all parts of an analysis need.
pub(crate) struct Analyst<'a> {
    pub(crate) campaign: &'a SearchCampaign,
    /// That of the last phase, in which the winner is judged.
    pub(crate) evaluator: &'a Evaluator<'a>,
    pub(crate) verdict: &'a HeldOutVerdict,
    /// The trials of the search.
    pub(crate) trials: u64,
    /// Is told what is being measured.
    pub(crate) show: &'a dyn Fn(&str),
}

impl Analyst<'_> {
    /// The rows of some stacks on the first so many held-out seeds.
    fn measure(
        &self,
        stacks: &[Configuration],
        seeds: usize,
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        self.evaluator.measure(stacks, &self.verdict.seeds[..seeds.min(self.verdict.seeds.len())])
    }

    /// The seeds that one of the parts may take in all: a quarter of the search's, within limits.
    fn budget(&self) -> usize {
        (self.trials as usize / 4 / self.campaign.scenarios.len()).clamp(40, 240)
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
