//! By how much a candidate exceeds the limits.
//!
//! A search looks at many candidates in several conditions, so now and then chance carries a noisy figure
//! beyond its interval. All candidates share their seeds, and similar ones then fail together. So such a
//! violation is only a suspicion, which [fresh seeds](crate::plan::seeds::Seeds::of_confirmation) have to
//! confirm: selection and test use separate data.

use hms_machine::Seed;
use hms_study::outcomes::{Stopped, ranked};

use super::hazard::CASES;
use super::trials::{BASELINE, Trials};
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;

/// Some seeds of a condition.
type Batch<'s> = (Condition, &'s [Seed]);

/// A candidate's violation in one batch.
#[derive(Clone, Copy, Default)]
struct Violation {
    total: f64,
    /// The part of it that needs no confirmation.
    sure: f64,
}

impl Violation {
    /// Whether a noisy limit has a part in it.
    fn has_noisy_part(self) -> bool {
        self.total > self.sure
    }

    /// Whether only noisy limits are exceeded.
    fn is_in_doubt(self) -> bool {
        self.total > 0.0 && self.sure == 0.0
    }
}

impl<'a> Trials<'a> {
    /// Runs a candidate, and returns by how much it exceeds the limits; 0 if it keeps them. If only
    /// noisy limits are exceeded, it runs the seeds of the confirmation too.
    pub(crate) fn violation(
        &mut self,
        changes: &Changes,
        batch: Batch<'_>,
    ) -> Result<f64, Stopped> {
        let candidate = std::slice::from_ref(changes);
        self.run(candidate, &[batch])?;
        if self.violation_of(changes, batch).is_in_doubt() {
            self.run(candidate, &[self.confirmation(batch)])?;
        }
        Ok(self.known_violation(changes, batch))
    }

    /// [`Trials::violation`] by these seeds alone: for a first look, or for seeds that are fresh themselves.
    pub(crate) fn unconfirmed_violation(
        &mut self,
        changes: &Changes,
        batch: Batch<'_>,
    ) -> Result<f64, Stopped> {
        self.run(std::slice::from_ref(changes), &[batch])?;
        Ok(self.violation_of(changes, batch).total)
    }

    /// A candidate's violation on seeds that it has run. A noisy limit counts unless the seeds of the
    /// confirmation have cleared it.
    pub(crate) fn known_violation(&self, changes: &Changes, batch: Batch<'_>) -> f64 {
        let violation = self.violation_of(changes, batch);
        let fresh = self.confirmation(batch);
        if !violation.has_noisy_part() || !self.has_run(changes, fresh) {
            return violation.total;
        }

        // The batch has shown how large the rise is, so the fresh seeds only have to rule out chance. If they
        // too had to clear the limit by their interval, many real violations would pass.
        let is_confirmed = match [BASELINE, changes].map(|side| self.mean(side, fresh)) {
            [Ok(before), Ok(after)] => {
                self.criteria().has_noisy_rise(&before, &after)
                    || self.violation_of(changes, fresh).has_noisy_part()
            }
            _ => true,
        };
        if is_confirmed { violation.total } else { violation.sure }
    }

    /// The seeds on which candidates like one that exceeds a limit in a batch are tried first. For a noisy
    /// limit, these are the fresh seeds, if they show the violation by themselves.
    pub(crate) fn seeds_of_hurdle(&self, changes: &Changes, batch: Batch<'_>) -> Vec<Seed> {
        let fresh = self.confirmation(batch);
        let is_in_doubt = |batch| self.violation_of(changes, batch).is_in_doubt();
        let shows_again = is_in_doubt(batch) && self.has_run(changes, fresh) && is_in_doubt(fresh);
        if shows_again { fresh.1.to_vec() } else { self.seeds_beyond_limits(changes, batch) }
    }

    /// The few seeds on which a candidate exceeds a limit most, among some that it has run. A noisy limit
    /// keeps all of them: its worst seeds are those on which chance has been worst.
    pub(crate) fn seeds_beyond_limits(&self, changes: &Changes, batch: Batch<'_>) -> Vec<Seed> {
        let (condition, seeds) = batch;
        let sure = |seeds: &[Seed]| self.violation_of(changes, (condition, seeds)).sure;
        let mut worst = ranked(seeds.iter().copied(), |seed| sure(&[*seed]));
        worst.truncate(CASES);

        // The limits apply to means, so the worst single seeds need not exceed one together.
        let still_shows = !self.violation_of(changes, batch).is_in_doubt() && sure(&worst) > 0.0;
        if still_shows { worst } else { seeds.to_vec() }
    }

    fn confirmation(&self, (condition, seeds): Batch<'_>) -> Batch<'a> {
        (condition, self.plan.seeds.of_confirmation(seeds.len()))
    }

    /// The violation on seeds that a candidate has run; infinite if one of its trials has failed. A
    /// baseline that fails leaves nothing to compare with, which the verdict reports.
    fn violation_of(&self, changes: &Changes, batch: Batch<'_>) -> Violation {
        let (before, after) = match [BASELINE, changes].map(|side| self.mean(side, batch)) {
            [Ok(before), Ok(after)] => (before, after),
            [Err(_), _] => return Violation::default(),
            [Ok(_), Err(_)] => return Violation { total: f64::INFINITY, sure: f64::INFINITY },
        };

        let total = self.criteria().violation_in(batch.0, &before, &after);
        if total == 0.0 {
            return Violation::default();
        }
        Violation { total, sure: self.criteria().sure_violation_in(batch.0, &before, &after) }
    }
}
