//! Finds out whether the undetected gray faults of a run harm its clients.
//!
//! Outages are attributed by time, so a harmless fault can be charged with one, and a fault with a
//! late effect can go without. Runs with the same seed and fewer faults show the cause.
//!
//! Gray faults are all kinds but those that stop, cut off or crash something, or fail a disk.
//! Surges and `outage` faults are among them.
//!
//! A fault does not count if it begins in the warm-up, is detected when it acts alone, or only adds
//! failures to an outage. So a stack can also meet this target by longer outages of other faults,
//! or by more alarms: read it together with the error rate and the false alarms.

use hms_machine::{Duration, Instant};
use hms_sim::faults::{Schedule, ScheduledFault};
use hms_sim::kernel::RunError;

use crate::{Detail, Incident, Outage, Outcome, Trial};

/// An outage counts as prolonged from this much on.
const PROLONGED: Duration = Duration::from_secs(1);

impl Trial {
    /// Whether the undetected gray faults of this trial's `outcome` cause or prolong a client
    /// outage, either among the other faults or alone. `None` if there is no gray fault to detect.
    /// It takes up to three further runs, which `watch` stops by returning false.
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
        let run_with = |acts: &dyn Fn(&ScheduledFault) -> bool| {
            let mut schedule = Schedule::clone(&outcome.schedule);
            schedule.retain(acts);
            let trial = Trial { schedule: Some(schedule), detail: Detail::Changes, ..self.clone() };
            trial.run_watched(&mut |_| watch())
        };
        let is_undetected = |fault: &ScheduledFault| {
            undetected.binary_search_by_key(&fault.id, |incident| incident.fault).is_ok()
        };
        let without = run_with(&|fault| !is_undetected(fault))?.outages;
        if has_new_outage(&outcome.outages, &without, since) {
            return Ok(Some(true));
        }
        // The outage of another fault may hide theirs. But another fault may also have left them
        // nothing to harm, and so nothing to detect.
        let Outcome { outages, incidents, .. } = run_with(&is_undetected)?;
        if outages.is_empty() || incidents.iter().all(|incident| incident.detected.is_some()) {
            return Ok(Some(false));
        }
        // The load alone may cause an outage too.
        Ok(Some(has_new_outage(&outages, &run_with(&|_| false)?.outages, since)))
    }
}

/// Whether one of `outages` lasts beyond `since`, and `others` cover none of it or leave
/// [`PROLONGED`] of it uncovered. Both are in order of time and without overlaps.
fn has_new_outage(outages: &[Outage], others: &[Outage], since: Instant) -> bool {
    let end = |outage: &Outage| outage.start + outage.length;
    outages.iter().filter(|outage| end(outage) > since).any(|outage| {
        let later = &others[others.partition_point(|other| end(other) < outage.start)..];
        let overlapping = &later[..later.partition_point(|other| other.start <= end(outage))];
        let uncovered = overlapping.iter().fold(outage.length, |left, other| {
            let from = other.start.max(outage.start);
            let until = end(other).min(end(outage));
            left.saturating_sub(until.saturating_since(from))
        });
        overlapping.is_empty() || uncovered >= PROLONGED
    })
}
