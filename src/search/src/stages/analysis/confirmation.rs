//! Checks whether the finalists' results in the search are confirmed on seeds that it has not seen.
//!
//! Other seeds are easier or harder for all configurations, so each finalist is compared with the
//! baseline on both: its loss as a share of the baseline's loss. A finalist falls back if that
//! share is greater by 30 % or more on held-out seeds.

use hms_stack::Configuration;
use hms_study::outcomes::Stopped;

use super::Analyst;

/// A finalist falls back if its loss is greater than expected by this share.
pub const UNCONFIRMED_FROM: f64 = 0.3;
/// Held-out seeds that are needed for this, at least.
const SEEDS_MIN: usize = 10;

/// How many finalists fall back.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Confirmation {
    /// Finalists that could be measured on both.
    pub finalists: usize,
    /// Finalists whose loss is at least 30 % greater than expected.
    pub unconfirmed: usize,
    /// Seeds of the search, and held-out ones.
    pub seeds: (usize, usize),
}

impl Confirmation {
    /// The share that falls back.
    pub fn share(&self) -> f64 {
        self.unconfirmed as f64 / self.finalists.max(1) as f64
    }
}

/// Whether a finalist falls back: its loss in the search and on held-out seeds, and the baseline's
/// on the same.
fn falls(own: (f64, f64), base: (f64, f64)) -> bool {
    // If the baseline has no loss on one set of seeds, there is no ratio, and its additional loss
    // on the held-out seeds is added instead.
    let expected = if base.0 > 0.0 && base.1 > 0.0 {
        own.0 * base.1 / base.0
    } else {
        own.0 + (base.1 - base.0).max(0.0)
    };
    own.1 > expected && own.1 - expected >= UNCONFIRMED_FROM * expected.abs()
}

impl Analyst<'_> {
    /// Measures the finalists on the seeds that all of them have met, and on held-out ones.
    pub(crate) fn confirm(&self, finalists: &[Configuration]) -> Result<Confirmation, Stopped> {
        (self.show)("the finalists");
        let plan = self.trials.plan;
        let stacks = [std::slice::from_ref(plan.inputs().stack()), finalists].concat();
        let search = plan.seeds.of_members();
        let before = self.trials.measure(&stacks, search)?;
        let after = self.measure(&stacks, SEEDS_MIN.max(self.budget() / stacks.len()))?;
        let loss =
            |measurements| self.study.goals.evaluate(measurements).objectives.first().copied();
        let mut losses =
            before.iter().zip(&after).map(|(before, after)| loss(before).zip(loss(after)));
        let base = losses.next().flatten();
        let fallen = Vec::from_iter(losses.filter_map(|finalist| Some(falls(finalist?, base?))));
        Ok(Confirmation {
            finalists: fallen.len(),
            unconfirmed: fallen.iter().filter(|has_fallen| **has_fallen).count(),
            seeds: (search.len(), after[0].len()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finalist_is_not_confirmed_when_it_loses_a_third_more_than_harder_seeds_explain() {
        let table = [
            ((1.0, 1.2), (4.0, 4.0), false),
            ((1.0, 1.3), (4.0, 4.0), true),
            ((1.0, 2.0), (4.0, 8.0), false),
            ((1.0, 1.0), (4.0, 2.0), true),
            ((0.0, 0.0), (4.0, 4.0), false),
            ((0.0, 0.1), (4.0, 4.0), true),
            ((1.0, 1.3), (0.0, 0.0), true),
            ((0.0, 2.0), (0.0, 2.0), false),
            ((0.0, 3.0), (0.0, 2.0), true),
        ];
        for (own, base, expected) in table {
            assert_eq!(falls(own, base), expected, "{own:?} {base:?}");
        }
    }
}
