//! Finds out whether the undetected gray faults of a run harm its clients.
//!
//! Outages are attributed by time, so a harmless fault can be charged with one, and a fault with a
//! late effect can go without. Runs with the same seed and fewer faults show the cause.

use hms_machine::Instant;
use hms_sim::faults::{Schedule, ScheduledFault};
use hms_sim::kernel::RunError;

use crate::{Detail, Incident, Outage, Outcome, Trial};

impl Trial {
    /// Whether the undetected gray faults of this trial's `outcome` cause a client outage: one that
    /// does not occur without them, or one that occurs with them alone. `None` if there is no gray
    /// fault to detect. It takes up to three further runs, which `watch` stops by returning false.
    ///
    /// # Errors
    /// As [`Trial::run_watched`].
    pub fn has_undetected_harm(
        &self,
        outcome: &Outcome,
        watch: &dyn Fn() -> bool,
    ) -> Result<Option<bool>, RunError> {
        let run = &self.scenario.run;
        let is_gray = |incident: &&Incident| {
            !incident.promise.detected
                && incident.is_judged(run)
                && incident.detection_or_worst(run.duration).is_some()
        };
        let gray = || outcome.incidents.iter().filter(is_gray);
        let undetected: Vec<_> = gray().filter(|incident| incident.detected.is_none()).collect();
        let Some(since) = undetected.iter().map(|incident| incident.start).min() else {
            return Ok(gray().next().map(|_| false));
        };
        if !has_new_outage(&outcome.outages, &[], since) {
            return Ok(Some(false));
        }
        let outages_with = |acts: &dyn Fn(&ScheduledFault) -> bool| {
            let mut schedule = Schedule::clone(&outcome.schedule);
            schedule.retain(acts);
            let trial = Trial { schedule: Some(schedule), detail: Detail::Changes, ..self.clone() };
            trial.run_watched(&mut |_| watch()).map(|outcome| outcome.outages)
        };
        let is_undetected = |fault: &ScheduledFault| {
            undetected.binary_search_by_key(&fault.id, |incident| incident.fault).is_ok()
        };
        let without = outages_with(&|fault| !is_undetected(fault))?;
        if has_new_outage(&outcome.outages, &without, since) {
            return Ok(Some(true));
        }
        // The outage of another fault may hide theirs. The load alone may cause one too.
        let alone = outages_with(&is_undetected)?;
        Ok(Some(!alone.is_empty() && has_new_outage(&alone, &outages_with(&|_| false)?, since)))
    }
}

/// Whether one of `outages` lasts beyond `since` and overlaps none of `others`.
fn has_new_outage(outages: &[Outage], others: &[Outage], since: Instant) -> bool {
    let end = |outage: &Outage| outage.start + outage.length;
    outages.iter().filter(|outage| end(outage) > since).any(|outage| {
        !others.iter().any(|other| other.start <= end(outage) && outage.start <= end(other))
    })
}
