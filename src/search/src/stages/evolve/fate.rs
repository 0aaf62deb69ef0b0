//! Finds what has become of a candidate, and why.

use hms_machine::format::counted;

use super::Search;
use crate::genes::space::Changes;
use crate::rating::fate::{BrokenLimit, Fate};
use crate::rating::trials::Trials;

impl Search<'_> {
    /// The fate of a candidate that has run `seeds` seeds, and that fate in words with its cause. It
    /// was in the population until a `last_step`.
    pub(super) fn fate(
        &self,
        trials: &Trials<'_>,
        changes: &Changes,
        seeds: u64,
        last_step: Option<usize>,
    ) -> (Fate, String) {
        // The order matters: a former member that has failed a hazard or a limit gets that cause,
        // and does not count as merely replaced.
        let is_stopped = seeds < self.member_seeds().len() as u64;
        let exceeded = self.exceeded.get(changes);

        // A few seeds prove no limit broken, unless the rating has found it so.
        let broken = || trials.broken_limit(changes).filter(|_| exceeded.is_some() || !is_stopped);
        let (fate, cause) = if last_step == Some(self.steps.len() - 1) {
            let leads = self.steps.last().is_some_and(|step| step.leader == *changes);
            (if leads { Fate::Leads } else { Fate::Kept }, None)
        } else if let Some(error) = trials.error_of(changes) {
            (Fate::Failed, Some(format!("({})", error.lines().next().unwrap_or_default())))
        } else if let Some((fate, condition)) = trials.failed_hazard(changes) {
            (fate, Some(condition))
        } else if let Some(BrokenLimit { limit, condition, .. }) = broken() {
            (Fate::OverLimit, Some(format!("{} ({})", condition.phrase(), limit.phrase())))
        } else if let Some(condition) = exceeded {
            (Fate::OverLimit, Some(condition.phrase().to_owned()))
        } else if last_step.is_some() {
            (Fate::Replaced, None)
        } else if is_stopped {
            (Fate::Stopped, Some(format!("after {}", counted(seeds as usize, "seed"))))
        } else {
            (Fate::TooLittle, None)
        };

        let phrase = fate.phrase();
        (fate, cause.map_or_else(|| phrase.to_owned(), |cause| format!("{phrase} {cause}")))
    }
}
