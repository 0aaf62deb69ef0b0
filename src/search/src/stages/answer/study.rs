//! The winner beside further stacks, and the names of a search's files.

use std::sync::Arc;

use hms_machine::Seed;

use crate::goals::Goals;
use crate::stages::analysis::contenders::{Contender, Role};
use crate::stages::analysis::{Analysis, Baseline, OtherScenario};

/// File of the report.
pub const REPORT: &str = "report.md";
pub use crate::storage::{BEST, SO_FAR};

/// Name in [`BEST`] of the recommended configuration.
pub const RECOMMENDED: &str = "recommended";

/// What the presets of a campaign, or an analysis, add to a result.
#[derive(Clone, Debug)]
pub struct Study {
    /// The name of the campaign, if there is one.
    pub campaign: Option<String>,
    /// The objectives and the stated constraints.
    pub goals: Arc<Goals>,
    /// Digest of all candidates and their results: equal for equal searches.
    pub hash: String,
    /// Trials of the generations.
    pub trials: u64,
    /// Trials that racing has saved.
    pub trials_saved: u64,
    /// Trials that the same candidates would have taken on all search seeds each.
    pub trials_without_racing: u64,
    /// Trials that came from the cache.
    pub trials_known: u64,
    /// The held-out seeds of the contenders. They all count alike, so with episodes they are others
    /// than the verdict's.
    pub seeds: Vec<Seed>,
    /// In the order of their roles, the winner first.
    pub contenders: Vec<Contender>,
    /// The choices, and the results of reference methods, in each scenario's other conditions.
    pub other_scenarios: Vec<OtherScenario>,
    /// The analysis of the winner, if it was requested.
    pub analysis: Option<Analysis>,
}

impl Study {
    /// The winner, and the best in each objective.
    pub fn choices(&self) -> &[Contender] {
        &self.contenders[..self.contenders.partition_point(|found| found.role == Role::Choice)]
    }

    /// The stack against which everything is judged.
    pub fn baseline(&self) -> &Contender {
        let baseline = self.contenders.iter().find(|found| found.role == Role::Baseline);
        baseline.expect("the baseline is a contender")
    }

    /// Whether the baseline is the user's own system, and not the default stack.
    pub fn has_own_baseline(&self) -> bool {
        self.contenders.iter().any(|found| found.role == Role::Default)
    }

    /// The baseline as part of a sentence.
    pub fn baseline_phrase(&self) -> &'static str {
        if self.has_own_baseline() { "your settings" } else { "the default stack" }
    }

    /// The position of the preset that meets every constraint and is best in an objective.
    pub fn best_preset(&self, target: usize) -> Option<usize> {
        let fitting = self.contenders.iter().enumerate().filter(|(_, found)| found.is_fit_preset());
        let losses = fitting.map(|(at, preset)| (at, preset.evaluation.objectives[target]));
        Some(losses.min_by(|first, second| first.1.total_cmp(&second.1))?.0)
    }

    /// The reference methods that were run.
    pub fn references(&self) -> &[Baseline] {
        self.analysis.as_ref().map_or(&[], |analysis| &analysis.baselines)
    }

    /// Whether the winner is significantly better in the first objective than the result of every
    /// reference method; `None` if none was run.
    pub fn has_earned_its_cost(&self) -> Option<bool> {
        let is_beaten = |reference: &Baseline| {
            reference.losses.is_empty()
                || reference.improvements[0].is_some_and(|gain| gain.low > 0.0)
        };
        (!self.references().is_empty()).then(|| self.references().iter().all(is_beaten))
    }

    /// Where the winner fails in the harsh conditions of the analysis.
    pub fn harsh_warnings(&self) -> Vec<String> {
        let harsh = self.other_scenarios.iter().filter(|scenario| !scenario.is_ordinary);
        harsh
            .filter_map(|scenario| {
                scenario.warning(&self.contenders[0].name, self.baseline_phrase())
            })
            .collect()
    }
}
