//! The requests of one kind of callers over time, and when they were degraded.
//!
//! A **line** holds the requests of one load's clients, or the calls of other services to one
//! service. It is **degraded** while, within a second, more than one in a hundred of its requests
//! fail, beyond the usual share and beyond what chance explains. A request counts where it was
//! made. A fallback response counts as a failure, and so does a request that a breaker, a limit or
//! shedding refuses. Without requests, a line does not count as recovered. A degradation that
//! returns within five seconds was never over.
//!
//! All times are in buckets, and ranges exclude their end.

use hms_machine::sort::SharedSort;
use hms_machine::{Duration, Instant, ServiceId};
use hms_sim::world::{REACH, RequestRow};

use super::causes::Event;
use super::{bucket, buckets};
use crate::graph::{calls_into, stated_errors};
use crate::incidents::Evidence;
use crate::overdue::{overdue, unusual};

/// Service is back when it stays for so long.
pub(super) const STAYS: u64 = buckets(Duration::from_secs(5));

/// The time over which the share of failures is taken.
pub(super) const WINDOW: u64 = buckets(REACH);

/// Share of requests that may fail beyond what is usual.
pub(super) const FAILING_MAX: f64 = 0.01;

/// A greater share of failures is an outage, however long it has lasted.
pub(super) const USUAL_MAX: f64 = 0.2;

/// Requests of which a share says something, and for how long they are gathered at most where there
/// are few.
pub(super) const REQUESTS_MIN: u64 = 20;
const GATHERED: u64 = buckets(Duration::from_secs(30));

/// The calm time is compared in this many pieces. One whose [`Tally::surprise`] exceeds the limit
/// (a chance of 1 in 1,000) is not calm.
const CALM_PIECES: u64 = 16;
const CALM_SURPRISE: f64 = 7.0;

/// Requests, and how many of them failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) requests: u64,
    pub(super) failed: u64,
}

impl Tally {
    pub(super) fn share(self) -> f64 {
        if self.requests == 0 { 0.0 } else { self.failed as f64 / self.requests as f64 }
    }

    fn plus(self, other: Tally) -> Tally {
        Tally { requests: self.requests + other.requests, failed: self.failed + other.failed }
    }

    /// How unlikely so many failures are if `usual` is their probability: the chance is at most
    /// e^-surprise (Chernoff's bound).
    pub(super) fn surprise(self, usual: f64) -> f64 {
        let share = self.share();
        if share <= usual {
            return 0.0;
        }
        let term = |found: f64, expected: f64| {
            if found > 0.0 { found * libm::log(found / expected) } else { 0.0 }
        };
        self.requests as f64 * (term(share, usual) + term(1.0 - share, 1.0 - usual))
    }
}

/// A period in which a line is degraded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Degradation {
    pub(super) from: u64,
    pub(super) until: u64,
    /// When the requests of its first bucket had failed. Their cause began no later.
    pub(super) first_failure: u64,
    /// The longest time within it in which nothing failed.
    gap: u64,
}

/// Requests of one kind of callers.
pub(super) struct Line<'a> {
    rows: &'a [RequestRow],
    /// The load whose clients make them; `None` for calls between services.
    pub(super) load: Option<usize>,
    /// Services that its requests need.
    pub(super) needs: Vec<ServiceId>,
    /// Per row: the tally of this row and all before it.
    sums: Vec<Tally>,
    /// Rows in which some requests failed.
    bad: Vec<usize>,
    /// The first bucket from which the share before a fault is taken: after the warm-up, with the
    /// first success.
    pub(super) since: u64,
    /// Share that fails while nothing disturbs the line.
    pub(super) calm: f64,
}

/// The lines of a run that have requests, those of clients first.
pub(super) fn lines<'a>(evidence: &Evidence<'a>, events: &[Event]) -> Vec<Line<'a>> {
    let line = |(rows, load, service)| Line::new(evidence, events, rows, load, service);
    logs(evidence).map(line).collect()
}

/// The rows of each line, with its load and the service that it calls.
pub(super) fn logs<'a>(
    evidence: &Evidence<'a>,
) -> impl Iterator<Item = (&'a [RequestRow], Option<usize>, ServiceId)> + use<'a> {
    let Evidence { scenario, request_log, .. } = *evidence;
    let of_clients = scenario
        .loads
        .iter()
        .enumerate()
        .map(|(index, load)| (request_log.of_load(index), Some(index), load.service));
    let services = (0..scenario.services.len()).map(ServiceId::from_index);
    let of_services = services.map(|service| (request_log.to_service(service), None, service));
    of_clients.chain(of_services).filter(|(rows, ..)| !rows.is_empty())
}

impl<'a> Line<'a> {
    pub(super) fn new(
        evidence: &Evidence<'_>,
        events: &[Event],
        rows: &'a [RequestRow],
        load: Option<usize>,
        service: ServiceId,
    ) -> Self {
        let patience = load.map(|load| evidence.loads.get(load).map_or(Duration::ZERO, unusual));
        let mut sums = Vec::with_capacity(rows.len());
        let mut bad = Vec::new();
        let mut sum = Tally::default();
        for (index, row) in rows.iter().enumerate() {
            let failed = row.failed
                + patience.map_or(0, |patience| overdue(row, patience, evidence.timeline.end));
            if failed > 0 {
                bad.push(index);
            }
            sum = sum.plus(Tally { requests: row.requests, failed });
            sums.push(sum);
        }
        let needs = calls_into(evidence.scenario, service);
        let mut line = Line { rows, load, needs, sums, bad, since: 0, calm: 0.0 };
        line.since = line.up_from(bucket(Instant::ZERO + evidence.scenario.run.warmup));
        // A run may have little or no calm time. Its best time then counts, as far as the
        // scenario's own errors explain it.
        let best = line.lowest_steady_share(&[(line.up_from(0), u64::MAX)]);
        line.calm =
            line.calm_share(events).max(best.min(stated_errors(evidence.scenario, service)));
        line
    }

    /// The first success from this bucket on, and while services still start, the first second
    /// without a failure.
    fn up_from(&self, from: u64) -> u64 {
        let Some(first) = self
            .rows
            .iter()
            .find(|row| row.bucket >= from && row.succeeded > 0)
            .map(|row| row.bucket)
        else {
            return u64::MAX;
        };
        let mut up = first;
        for row in
            self.bad.iter().map(|index| &self.rows[*index]).skip_while(|row| row.last < first)
        {
            if row.bucket >= up + WINDOW {
                break;
            }
            up = row.last + 1;
        }
        // What fails now and then for so long is usual.
        if up > first + GATHERED { first } else { up }
    }

    /// The share that fails while no event may affect the line.
    fn calm_share(&self, events: &[Event]) -> f64 {
        let mut from = self.up_from(0);
        let mut calm = Vec::new();
        let mut first_event = u64::MAX;
        for event in events.iter().filter(|event| event.is_expected_to_affect(self)) {
            first_event = first_event.min(event.start);
            if event.start > from {
                calm.push((from, event.start));
            }
            from = from.max(event.until());
        }
        calm.push((from, u64::MAX));
        let share = self.lowest_steady_share(&calm);
        if share <= USUAL_MAX {
            return share;
        }
        // So many failures after an event are its after-effect, unless they were there before it.
        calm.retain(|(from, _)| *from < first_event);
        self.lowest_steady_share(&calm)
    }

    /// The share of failures in these periods, without the pieces in which significantly more
    /// failed than in the better ones. So an outage without a known cause does not pass for usual,
    /// even if it takes most of the run.
    fn lowest_steady_share(&self, periods: &[(u64, u64)]) -> f64 {
        let total: u64 =
            periods.iter().map(|(from, until)| self.tally(*from, *until).requests).sum();
        let size = (total / CALM_PIECES).max(REQUESTS_MIN);
        let mut pieces = Vec::new();
        let mut piece = Tally::default();
        for index in
            periods.iter().flat_map(|(from, until)| self.position(*from)..self.position(*until))
        {
            piece = piece.plus(self.between(index, index + 1));
            if piece.requests >= size {
                pieces.push(std::mem::take(&mut piece));
            }
        }
        if let Some(last) = pieces.last_mut() {
            *last = last.plus(piece);
        }
        pieces.shared_sort_by(|piece, other| piece.share().total_cmp(&other.share()));
        let mut steady = Tally::default();
        for piece in pieces {
            let together = steady.plus(piece);
            if piece.surprise(together.share()) > CALM_SURPRISE {
                break;
            }
            steady = together;
        }
        steady.share()
    }

    /// The first row that ends in this bucket or later.
    fn position(&self, bucket: u64) -> usize {
        self.rows.partition_point(|row| row.last < bucket)
    }

    /// The tally of the rows `from..until`.
    fn between(&self, from: usize, until: usize) -> Tally {
        let before =
            |index: usize| if index == 0 { Tally::default() } else { self.sums[index - 1] };
        let first = before(from);
        let last = before(until.max(from));
        Tally { requests: last.requests - first.requests, failed: last.failed - first.failed }
    }

    /// The tally of the buckets `from..until`.
    pub(super) fn tally(&self, from: u64, until: u64) -> Tally {
        self.between(self.position(from), self.position(until))
    }

    /// The window that begins with a row: its end, and whether more failed in it than usual.
    fn window(&self, first: usize, usual: f64) -> (u64, bool) {
        let begin = self.rows[first].bucket;
        let mut length = WINDOW;
        loop {
            let until = begin + length;
            let tally = self.between(first, self.rows.partition_point(|row| row.bucket < until));
            // If no requests fail usually, one failure is enough; otherwise it may be chance, and a
            // few requests are not enough.
            if usual > 0.0 && tally.requests < REQUESTS_MIN && length < GATHERED {
                length *= 2;
                continue;
            }
            let requests = tally.requests as f64;
            let failed = tally.failed as f64;
            // Four standard deviations of a binomial count, with a continuity correction.
            let chance = if usual > 0.0 {
                4.0 * (requests * usual * (1.0 - usual)).sqrt() + 0.5
            } else {
                0.0
            };
            return (until, failed > requests * (usual + FAILING_MAX) + chance);
        }
    }

    /// The degradations that are present in the first bucket of `begin`, or begin within it. The
    /// next fault begins in bucket `next_fault`, and the run ends in bucket `end`.
    pub(super) fn degradations(
        &self,
        usual: f64,
        begin: std::ops::Range<u64>,
        next_fault: u64,
        end: u64,
    ) -> Vec<Degradation> {
        let first = self.position(begin.start);
        let mut found: Vec<Degradation> = Vec::new();
        let mut degraded_until = 0;
        for index in self.bad[self.bad.partition_point(|index| *index < first)..].iter().copied() {
            let row = &self.rows[index];
            // A degradation that returns after the next fault has begun belongs to that fault,
            // unless it was over only briefly.
            let away = if row.bucket < next_fault { STAYS } else { WINDOW };
            let goes_on = found.last().is_some_and(|last| {
                // Where requests are rare, the time between two failures may be long without any
                // success.
                let since = self.between(self.position(last.until), index);
                row.bucket <= last.until + away
                    || (row.bucket < next_fault && since.failed == since.requests)
            });
            if !goes_on && row.bucket >= begin.end.max(begin.start + 1) {
                break;
            }
            let (until, exceeds) = self.window(index, usual);
            if exceeds {
                degraded_until = degraded_until.max(until);
            }
            // The window that shows a degradation may reach beyond its end.
            if row.bucket >= degraded_until || self.between(index, index + 1).share() <= usual {
                continue;
            }
            // Clients that wait send no other requests: the degradation lasts until there is a new
            // request, or the last of them has given up.
            let next = self.rows.get(index + 1).map_or(end, |next| next.bucket);
            let waits = if row.open() > 0 && next == end { end } else { row.until + 1 };
            let until = next.min(waits).max(row.last + 1).min(end.max(row.last + 1));
            match found.last_mut().filter(|_| goes_on) {
                Some(last) => {
                    last.gap = last.gap.max(row.bucket.saturating_sub(last.until));
                    last.until = last.until.max(until);
                }
                None => {
                    let first_failure = if row.failed > 0 { row.until } else { row.last + WINDOW };
                    found.push(Degradation {
                        from: row.bucket.max(begin.start),
                        until,
                        first_failure,
                        gap: 0,
                    });
                }
            }
        }
        found
    }

    /// Whether the degradation ended before the run did: a request succeeded afterwards, or there
    /// was none.
    pub(super) fn is_back(&self, last: Degradation, end: u64) -> bool {
        // Where only some requests fail, a pause like the earlier ones is not the end.
        if end.saturating_sub(last.until) < (2 * last.gap).min(STAYS) {
            return false;
        }
        let after = &self.rows[self.position(last.until)..];
        let has_requests = after.iter().any(|row| row.requests > 0);
        if has_requests { after.iter().any(|row| row.succeeded > 0) } else { last.until < end }
    }
}
