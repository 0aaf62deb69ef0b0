//! Judges the objectives that the author of a scenario has set (`[[slo]]`) over many runs.

use hms_trial::ObjectiveKind;

use crate::trials::{Measured, pool_of};
use crate::verdict::{Judged, Target, judge_mean};
use hms_evolve::proof::Estimate;

/// The objective that says which share of a scenario's own objectives a run has met.
pub const SHARE_MET: &str = ObjectiveKind::SlosKept.name();

/// Whether all objectives are met, by the mean share of those that are: met if the whole
/// interval is 1, missed if none of it is.
pub fn judged(share_met: Estimate) -> Judged {
    judge_mean(share_met, Target::AtLeast(1.0))
}

/// The mean share of objectives that runs have met; `None` if their scenarios have none.
pub fn share_met(runs: &[Measured]) -> Option<Estimate> {
    pool_of(ObjectiveKind::SlosKept, runs).estimate()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verdict::TargetStatus;

    fn verdict(shares: &[f64]) -> TargetStatus {
        let run = |share: &f64| {
            Ok(hms_trial::DEFINITIONS
                .iter()
                .map(|definition| (definition.name == SHARE_MET).then_some(*share))
                .collect())
        };
        judged(share_met(&shares.iter().map(run).collect::<Vec<_>>()).unwrap()).verdict
    }

    #[test]
    fn objectives_are_reached_if_every_run_keeps_them_and_missed_only_if_the_seeds_show_it() {
        assert_eq!(verdict(&[1.0; 5]), TargetStatus::Met);
        assert_eq!(verdict(&[0.5, 0.5, 0.0, 0.5, 0.5]), TargetStatus::Missed);
        assert_eq!(verdict(&[1.0, 1.0, 0.5, 1.0, 1.0]), TargetStatus::Inconclusive);
        assert_eq!(verdict(&[1.0]), TargetStatus::Inconclusive, "one run shows nothing");
        assert_eq!(share_met(&[Err("event limit".to_owned())]), None);
    }
}
