//! Decides how bad a replica may be and still get a call.
//!
//! Calls go to the best [`Tier`] while its replicas without errors have spare capacity, and
//! otherwise to unsteady and degraded replicas too. Those that are cut off get calls only when all
//! the others are exhausted.

use crate::beliefs::capacity::Capacity;
use crate::beliefs::routes::Tier;

/// A replica that is believed to take calls, and is not ejected.
#[derive(Clone, Copy)]
pub(super) struct Usable {
    pub(super) tier: Tier,
    pub(super) in_progress: u32,
    /// It has recent errors, or has just failed this call.
    pub(super) is_failing: bool,
}

/// The worst tier that gets calls. `estimate` rates replicas by their calls in progress.
pub(super) fn worst_eligible(
    replicas: &[Usable],
    estimate: impl Fn(&mut dyn Iterator<Item = u32>) -> Capacity,
) -> Tier {
    let best = replicas.iter().map(|replica| replica.tier).min().unwrap_or(Tier::Healthy);
    let preferred = replicas.iter().filter(|replica| replica.tier == best && !replica.is_failing);
    let connected = replicas.iter().filter(|replica| replica.tier < Tier::CutOff);
    if estimate(&mut preferred.map(|replica| replica.in_progress)) == Capacity::Spare {
        return best;
    }
    match estimate(&mut connected.map(|replica| replica.in_progress)) {
        Capacity::Spare | Capacity::Tight => Tier::Degraded,
        Capacity::Exhausted => Tier::CutOff,
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Instant;

    use super::*;
    use crate::beliefs::capacity::CapacityEstimator;

    fn replica(tier: Tier, in_progress: u32) -> Usable {
        Usable { tier, in_progress, is_failing: false }
    }

    fn worst(replicas: &[Usable]) -> Tier {
        worst_eligible(replicas, |calls| CapacityEstimator::default().of(calls, Instant::ZERO))
    }

    #[test]
    fn calls_spill_to_worse_tiers_as_the_better_ones_fill() {
        let with = |healthy, degraded| {
            worst(&[
                replica(Tier::Healthy, healthy),
                replica(Tier::Degraded, degraded),
                replica(Tier::CutOff, 0),
            ])
        };
        assert_eq!(with(1, 0), Tier::Healthy);
        assert_eq!(with(50, 0), Tier::Degraded);
        assert_eq!(with(50, 50), Tier::CutOff);
    }

    #[test]
    fn errors_lead_to_degraded_replicas_but_not_to_cut_off_ones() {
        let failing = Usable { is_failing: true, ..replica(Tier::Healthy, 0) };
        assert_eq!(worst(&[failing, replica(Tier::CutOff, 0)]), Tier::Degraded);
        assert_eq!(worst(&[failing, replica(Tier::Healthy, 0)]), Tier::Healthy);
    }

    #[test]
    fn the_best_tier_gets_calls_however_bad_it_is() {
        for in_progress in [0, 50] {
            assert_eq!(worst(&[replica(Tier::CutOff, in_progress)]), Tier::CutOff);
        }
    }
}
