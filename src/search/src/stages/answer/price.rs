//! What users and operators pay for the changes, of a result that is new or stored.

use hms_machine::sort::SharedSort;
use hms_study::outcomes::Setback;
use hms_study::units::percent;

use super::family::Family;
use crate::goals::limits::Constraint;
use crate::rating::recovery::Recovery;
use crate::stages::attack::{StressFinding, StressTest};
use crate::stages::verdict::Comparison;

/// The least rise of an error rate that is a price.
const ERRORS_SHOWN: f64 = 0.001;
/// The least price of a cost that is named, as a share of the baseline's loss.
const PRICE_SHOWN: f64 = 0.005;

/// The parts of a result in which a price can show.
pub(crate) struct Price<'a> {
    /// The scenario first, then the other conditions.
    pub(crate) comparisons: &'a [Comparison],
    pub(crate) family: Option<&'a Family>,
    pub(crate) stress: Option<&'a StressTest>,
    pub(crate) recovery: Option<&'a Recovery>,
    /// The warnings beside which the price stands.
    pub(crate) warnings: &'a [String],
}

impl Price<'_> {
    /// Fallback responses, the faults under which users fare worse (the
    /// greatest rise first), and what the operator pays. What a warning says is left out.
    pub(crate) fn sentences(&self) -> Vec<String> {
        let mut rises = Vec::new();
        for kind in self.family.iter().flat_map(|family| &family.by_fault) {
            let [before, after] = [kind.baseline, kind.optimized].map(percent);
            let text = format!("When {}: error rate {before} → {after}.", kind.fault);
            rises.push((kind.optimized - kind.baseline, text));
        }
        for Comparison { condition, baseline, optimized, .. } in &self.comparisons[1..] {
            let [before, after] = [baseline.error_rate, optimized.error_rate].map(percent);
            let text = format!("Error rate {}: {before} → {after}.", condition.phrase());
            rises.push((optimized.error_rate - baseline.error_rate, text));
        }
        rises.retain(|(rise, _)| *rise >= ERRORS_SHOWN);
        rises.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));

        let under_stress = self.stress.iter().flat_map(|stress| &stress.cases);
        let is_told = |setback: &Setback| self.warnings.contains(&setback.warning());
        let under_stress = under_stress
            .filter(|finding| finding.setback.as_ref().is_some_and(|setback| !is_told(setback)));
        let mut prices = Vec::from_iter(self.more_fallbacks());
        prices.extend(under_stress.map(StressFinding::sentence));
        prices.extend(rises.into_iter().map(|(_, text)| text));
        prices.extend(self.slower_recoveries());
        prices.extend(self.costs());
        prices
    }

    /// The rise in fallback responses, which the error rate does not show.
    fn more_fallbacks(&self) -> Option<String> {
        let comparison @ Comparison { baseline, optimized, .. } = &self.comparisons[0];
        let is_notable = optimized.fallback_rate - baseline.fallback_rate >= ERRORS_SHOWN
            || comparison.fallbacks_in_gain().is_some();
        let [before, after] = [baseline.fallback_rate, optimized.fallback_rate].map(percent);
        is_notable.then(|| format!("Requests with only a fallback response: {before} → {after}."))
    }

    /// The costs that rise by enough to take a part of the gain.
    fn costs(&self) -> Option<String> {
        let Comparison { baseline, optimized, violated, .. } = &self.comparisons[0];
        let mut rises = Vec::new();
        for cost in Constraint::ALL.into_iter().filter(|cost| !violated.contains(cost)) {
            let [before, after] = [baseline, optimized].map(|side| cost.of(side));
            if cost.price().is_some_and(|price| price.of(before, after) >= PRICE_SHOWN) {
                rises.push(cost.change(before, after));
            }
        }
        (!rises.is_empty()).then(|| format!("In operation: {}.", rises.join("; ")))
    }

    /// The scenario's own faults after which service is restored later.
    fn slower_recoveries(&self) -> Vec<String> {
        let Some(recovery) = self.recovery.filter(|_| self.family.is_none()) else {
            return Vec::new();
        };
        recovery.names().iter().filter_map(|name| recovery.price_text(name)).collect()
    }
}
