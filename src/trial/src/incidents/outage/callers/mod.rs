//! The effect of a fault on callers: from when until when more of their requests failed than before
//! it.
//!
//! A fault reaches the clients and services that need an affected service, directly or through
//! others, and the clients with an outage that is [attributed](super::causes) to it. A degradation
//! of these lines belongs to the fault if it is present when the fault begins, or if it begins
//! before another fault that reaches the same line, and while something of the fault is left or
//! shortly after.
//!
//! What was **usual** is the median share over three pieces of time before the fault, so that a
//! short outage of another fault does not pass for usual. Where more than [`USUAL_MAX`] failed, an
//! outage was under way: usual is then what the line has in calm times.

use hms_machine::Duration;
use hms_sim::world::BUCKET;

use super::causes::Event;
use super::line::{Degradation, FAILING_MAX, Line, REQUESTS_MIN, STAYS, Tally, USUAL_MAX};
use super::{buckets, instant};
use crate::incidents::Incident;

/// The shortest piece of time before a fault.
const PIECE: u64 = buckets(Duration::from_secs(10));

/// Enters into each incident its effect. `attributed` has the sorted pairs of an incident's place
/// and a load, and the run ends in bucket `end`.
pub(super) fn measure(
    lines: &[Line<'_>],
    events: &[Event],
    attributed: &[(usize, usize)],
    incidents: &mut [Incident],
    end: u64,
) {
    let mut degradations: Vec<Vec<Degradation>> = vec![Vec::new(); incidents.len()];
    let mut is_restored = vec![true; incidents.len()];
    for line in lines {
        let reaches = |event: &Event| {
            let (place, _) = event.incident.as_ref()?;
            let is_attributed =
                line.load.is_some_and(|load| attributed.binary_search(&(*place, load)).is_ok());
            (is_attributed || event.is_upstream_of(line)).then_some(*place)
        };
        let faults: Vec<(&Event, usize)> =
            events.iter().filter_map(|event| Some((event, reaches(event)?))).collect();
        for (fault, place) in &faults {
            let next = faults.partition_point(|(other, _)| other.start <= fault.start);
            let next_start = faults.get(next).map_or(u64::MAX, |(next, _)| next.start);
            let begin = fault.start..fault.until().min(next_start);
            let found = line.degradations(usual_before(line, fault.start), begin, next_start, end);
            is_restored[*place] &= found.last().is_none_or(|last| line.is_back(*last, end));
            degradations[*place].extend(found);
        }
    }
    for ((incident, degradations), is_restored) in
        incidents.iter_mut().zip(degradations).zip(is_restored)
    {
        enter(incident, degradations, is_restored);
    }
}

/// Enters the time in which at least one line was degraded.
fn enter(incident: &mut Incident, mut degradations: Vec<Degradation>, is_restored: bool) {
    degradations.sort_unstable_by_key(|degradation| degradation.from);
    let mut length = 0;
    let mut reached = 0;
    for degradation in &degradations {
        length += degradation.until.saturating_sub(degradation.from.max(reached));
        reached = reached.max(degradation.until);
    }
    // The bucket in which the fault begins counts from the fault.
    let first = degradations.first().map(|first| instant(first.from));
    let early = first.map_or(Duration::ZERO, |first| incident.start.saturating_since(first));
    incident.suffered = first.map(|first| first.max(incident.start));
    incident.suffering = BUCKET.saturating_mul(length).saturating_sub(early);
    incident.restored = is_restored.then(|| instant(reached).max(incident.start));
}

/// The share that failed before a fault that begins in this bucket.
fn usual_before(line: &Line<'_>, start: u64) -> f64 {
    let mut shares = Vec::new();
    for length in [PIECE, 2 * PIECE, 4 * PIECE, 8 * PIECE] {
        let piece = |back: u64| {
            let from = start.saturating_sub((back + 1) * length).max(line.since);
            line.tally(from, start.saturating_sub(back * length).max(from))
        };
        let pieces: Vec<Tally> = (0..3).map(piece).filter(|piece| piece.requests > 0).collect();
        shares = pieces.iter().copied().map(Tally::share).collect();
        if pieces.iter().map(|piece| piece.requests).sum::<u64>() >= 3 * REQUESTS_MIN {
            break;
        }
    }
    shares.sort_unstable_by(f64::total_cmp);
    // Of two, the better one.
    let median = shares.get(shares.len().saturating_sub(1) / 2).copied();
    let mut usual = median.filter(|share| *share <= USUAL_MAX).unwrap_or(line.calm);
    // A mild outage may fill most of those pieces, and be over by now.
    let latest = line.tally(start.saturating_sub(STAYS), start);
    if latest.requests >= REQUESTS_MIN && latest.share() < (line.calm + usual) / 2.0 {
        usual = usual.min(line.calm.max(latest.share()));
    }
    // What happens once in a thousand requests need not have happened just before.
    usual.max(line.calm.min(FAILING_MAX))
}

#[cfg(test)]
mod tests;
