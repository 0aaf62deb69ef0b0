//! What a campaign adds to the result of its search, and the names of a search's files.

use std::sync::Arc;

use crate::campaign::SearchCampaign;
use crate::plan::KNEE;
use crate::stages::analysis::contenders::HeldOutVerdict;
use crate::stages::analysis::{Analysis, Baseline, OtherScenario};

/// File of the report.
pub const REPORT: &str = "report.md";
pub use crate::storage::BEST;

/// Name in it of the recommended configuration.
pub const RECOMMENDED: &str = "recommended";
/// Name in it of the best configuration of a search that has not ended.
pub const SO_FAR: &str = "so-far";

/// What a campaign adds to the result of its search.
#[derive(Clone, Debug)]
pub struct Study {
    /// The campaign.
    pub campaign: Arc<SearchCampaign>,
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
    /// The winner, and the best in each objective, beside the default and the presets.
    pub verdict: HeldOutVerdict,
    /// The same choices, and the results of reference methods, in each scenario's other conditions.
    pub other_scenarios: Vec<OtherScenario>,
    /// The analysis of the winner, if it was requested.
    pub analysis: Option<Analysis>,
}

impl Study {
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
            .filter_map(|scenario| scenario.warning(KNEE, self.campaign.baseline_phrase()))
            .collect()
    }
}
