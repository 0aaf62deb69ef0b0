//! Attributes the gain to genes: a path from the baseline to the winner, one parameter at a time.
//!
//! Gains along the path add up to the whole, which single resets do not if parameters interact
//! (Fawcett and Hoos, "Analysing differences between algorithm configurations through ablation",
//! Journal of Heuristics 22, 2016).

use hms_study::outcomes::Stopped;

use super::{Analyst, Gains, SEEDS_MAX, scaled};
use crate::genes::repair;
use crate::genes::space::Changes;
use crate::plan::change::{Change, Changed};

/// A step on the path.
#[derive(Clone, Debug, PartialEq)]
pub struct AblationStep {
    /// What changes.
    pub change: Changed,
    /// The share of the baseline's loss that the step removes.
    pub gains: Gains,
}

impl Analyst<'_> {
    /// Makes the changes of the winner in their order.
    pub(crate) fn ablate(
        &self,
        winner: &Changes,
        changes: &[Change],
    ) -> Result<Vec<AblationStep>, Stopped> {
        (self.show)("what each change gains");
        let (goals, plan) = (&self.study.goals, self.trials.plan);
        let base = plan.inputs().stack();
        let mut stacks = vec![base.clone()];
        let mut so_far = Changes::new();
        for change in changes {
            so_far.insert(change.position, winner[&change.position]);
            stacks.push(repair(plan.space.apply(&so_far), base));
        }
        let rows = self.measure(&stacks, SEEDS_MAX)?;
        let start = goals.evaluate(&rows[0]).objectives;
        let mut steps = Vec::new();
        for (change, pair) in changes.iter().zip(rows.windows(2)) {
            let before = goals.evaluate(&pair[0]).objectives;
            let mut gains = goals.gains(&pair[0], &pair[1]);
            for (target, gain) in gains.iter_mut().enumerate() {
                let left =
                    before.get(target).zip(start.get(target)).map(|(now, all)| (now / all).abs());
                *gain = gain
                    .zip(left.filter(|left| left.is_finite()))
                    .map(|(gain, left)| scaled(gain, left));
            }
            steps.push(AblationStep { change: change.parameter(), gains });
        }
        Ok(steps)
    }
}
