//! An objective with its interval, as tables and charts show it.

use hms_evolve::proof::bootstrap::Interval;
use hms_machine::Seed;
use hms_study::outcomes::difference::Question;

use super::trials::{BASELINE, Trials};
use crate::genes::space::Changes;
use crate::goals::objective::Objective;
use crate::plan::conditions::Condition;

/// The value of an objective. Its 95 % interval is that of its difference from the baseline on the
/// same seeds, as in a verdict; so the baseline has none.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Estimated {
    pub(crate) value: f64,
    /// Whether the value is only a lower bound.
    pub(crate) is_bound: bool,
    pub(crate) interval: Option<[f64; 2]>,
}

impl Estimated {
    /// A candidate's objective at position `at`, on seeds of the scenario that it has run; `None`
    /// if a trial has failed.
    pub(crate) fn of(
        trials: &Trials<'_>,
        changes: &Changes,
        seeds: &[Seed],
        at: usize,
    ) -> Option<Estimated> {
        let criteria = trials.criteria();
        let objective = &criteria.objectives[at];
        let before = trials.figures(BASELINE, (Condition::Scenario, seeds)).ok()?;
        let after = trials.figures(changes, (Condition::Scenario, seeds)).ok()?;
        let pairs = criteria.pairs(at, &before, &after);
        let baseline = criteria.over(&before).loss(at);
        // On few seeds, the interval of a ratio is lopsided, and mostly reaches down to zero.
        let interval = if objective.0.is_mean() && !pairs.is_empty() {
            let rise = Question::rise(&pairs).alone().interval;
            rise.map(|rise| ends(objective, baseline, [rise.low, rise.high]))
        } else {
            Question::gain(objective.0.aggregate, &pairs)
                .alone()
                .interval
                .map(|gain| ends_of_gain(objective, baseline, gain))
        };
        let (value, is_bound) = criteria.reported(&criteria.over(&after), at);
        Some(Estimated { value, is_bound, interval })
    }
}

/// The values at the ends of a `gain` over the baseline's loss.
pub(crate) fn ends_of_gain(objective: &Objective, baseline: f64, gain: Interval) -> [f64; 2] {
    ends(objective, baseline, [gain.low, gain.high].map(|gain| -gain * baseline.abs()))
}

/// The values after two rises of the baseline's loss, the lower one first.
fn ends(objective: &Objective, baseline: f64, rises: [f64; 2]) -> [f64; 2] {
    let least = if baseline >= 0.0 { 0.0 } else { f64::NEG_INFINITY };
    let most = if objective.is_share() && baseline <= 1.0 { 1.0 } else { f64::INFINITY };
    let mut ends = rises.map(|rise| objective.value((baseline + rise).max(least).min(most)));
    ends.sort_by(f64::total_cmp);
    ends
}
