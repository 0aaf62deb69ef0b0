//! The outages that no recovery can avoid, as a lower bound on the time to mitigate.
//!
//! The bound is what the rules of [`callers`] find if only the
//! [doomed](hms_sim::world::RequestRow::doomed) requests and calls fail.
//!
//! It holds for the same attempts, detections and faults: a stack can have a lower figure if an
//! override gives it more attempts, if it detects later, or if it lets more faults cause a brief
//! outage.

use hms_sim::world::RequestRow;

use super::causes::Event;
use super::line::{self, Line};
use super::{bucket, callers};
use crate::incidents::{Evidence, Incident};

/// Enters [`Incident::restored_at_best`].
pub(super) fn measure(evidence: &Evidence<'_>, events: &[Event], incidents: &mut [Incident]) {
    let logs: Vec<(Vec<_>, _, _)> = line::logs(evidence)
        .filter(|(rows, ..)| rows.iter().any(|row| row.doomed > 0))
        .map(|(rows, load, service)| (rows.iter().map(at_best).collect(), load, service))
        .collect();
    if logs.is_empty() {
        return;
    }
    let lines: Vec<_> = logs
        .iter()
        .map(|(rows, load, service)| Line::new(evidence, events, rows, *load, *service))
        .collect();
    let mut bounds = incidents.to_vec();
    let end = evidence.timeline.end;
    callers::measure(&lines, events, &[], &mut bounds, bucket(end));
    for (incident, bound) in incidents.iter_mut().zip(bounds) {
        incident.restored_at_best = bound.restored.unwrap_or(end);
    }
}

/// The same requests, of which only the doomed ones fail. One whose caller has died, or that is
/// still open, has not failed.
fn at_best(row: &RequestRow) -> RequestRow {
    let failed = row.doomed.min(row.failed);
    RequestRow { failed, succeeded: row.requests - failed, until: row.last, ..*row }
}
