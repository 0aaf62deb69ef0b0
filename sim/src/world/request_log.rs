//! Counts how whole requests and calls ended, by the time at which they were made.
//!
//! A failed attempt does not matter to a caller if the next one succeeds, and a call that its own
//! node refuses makes no attempt at all. So the attempts are counted in [`super::harm`], and the
//! requests and calls for which they were made are counted here: the requests of each load's
//! clients, and the calls of other services to each service. A request counts in the [`BUCKET`] in
//! which it was **made**.
//!
//! Contract: nothing is sampled, so that no figure depends on how often a series is written. A line
//! of the tally has at most `ROWS_MAX` rows. Where it would have more, neighbours in which
//! everything succeeded become one, so that failures keep their times in runs of any length.

use hms_machine::sorted::SortedMap;
use hms_machine::{Instant, Reason, ServiceId};

use super::calls::Ending;
use super::harm::BUCKET;
use super::reasons::Blame;

/// Rows of a line: an hour of buckets.
const ROWS_MAX: usize = 1 << 15;

/// Requests that were made within one bucket, or within several neighbours.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RequestRow {
    /// Number of the bucket, or of the first: it begins at that many times [`BUCKET`].
    pub bucket: u64,
    /// Number of the last bucket.
    pub last: u64,
    /// Requests made.
    pub requests: u64,
    /// Those that succeeded in time, without a fallback response for any service.
    pub succeeded: u64,
    /// Those of `succeeded` for which the client of an open load waited unusually long.
    pub slow: u64,
    /// Others of `succeeded` that took many times the usual latency, as the tail of a calm run may
    /// too. Rows that are merged forget them.
    pub delayed: u64,
    /// Those that ended otherwise: failed, out of time, refused by a breaker, a limit or shedding,
    /// or served by a fallback response; or, in a closed load, successful only after a
    /// [stall](super::Stalls).
    pub failed: u64,
    /// Those that fail whatever the stack does: poison requests, and those of which an injected
    /// outage fails every attempt that the scenario allows. Only the simulator knows them.
    pub doomed: u64,
    /// Number of the bucket in which the last of `failed` ended.
    pub until: u64,
}

impl RequestRow {
    /// Those that have not ended.
    pub fn open(&self) -> u64 {
        self.requests - self.succeeded - self.failed
    }

    /// Whether all succeeded at the usual pace.
    fn all_succeeded(&self) -> bool {
        self.succeeded == self.requests && self.slow == 0
    }

    fn with(&self, next: &RequestRow) -> RequestRow {
        RequestRow {
            bucket: self.bucket,
            last: next.last,
            requests: self.requests + next.requests,
            succeeded: self.succeeded + next.succeeded,
            slow: self.slow + next.slow,
            delayed: 0,
            failed: self.failed + next.failed,
            doomed: self.doomed + next.doomed,
            until: self.until.max(next.until),
        }
    }
}

/// The counts of a run.
#[derive(Clone, Debug, Default)]
pub struct RequestLog {
    loads: Vec<Line>,
    services: Vec<Line>,
}

/// Requests of the clients of a load, or calls of other services to a service.
#[derive(Clone, Debug, Default)]
struct Line {
    rows: Vec<RequestRow>,
    /// Failed requests of clients by the first bucket of their row, and by where and why they failed.
    reasons: SortedMap<(u64, ServiceId, Reason), u64>,
}

/// The callers whose requests a line counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flow {
    /// The clients of this load.
    Load(usize),
    /// Other services that call this one.
    Service(ServiceId),
}

impl RequestLog {
    /// Requests of a load's clients, in the order in which they were made. Buckets without any have
    /// no row.
    pub fn of_load(&self, load: usize) -> &[RequestRow] {
        self.loads.get(load).map_or(&[], |line| &line.rows)
    }

    /// Calls of other services to this one, likewise.
    pub fn to_service(&self, service: ServiceId) -> &[RequestRow] {
        self.services.get(service.index()).map_or(&[], |line| &line.rows)
    }

    /// Where and why the requests of a load's row failed or got a fallback response, and how many.
    pub fn reasons(
        &self,
        load: usize,
        row: &RequestRow,
    ) -> impl Iterator<Item = (ServiceId, Reason, u64)> {
        let first = |bucket| (bucket, ServiceId(0), Reason::ALL[0]);
        let found = self.loads[load].reasons.range(first(row.bucket)..first(row.last + 1));
        found.map(|((_, service, reason), requests)| (*service, *reason, *requests))
    }

    /// Notes why a client's request that was made at `started` did not succeed.
    pub(super) fn blame(&mut self, load: usize, started: Instant, blame: Blame) {
        let line = self.line(Flow::Load(load));
        if let Some(first) = line.row(bucket(started)).map(|row| row.bucket) {
            *line.reasons.entry((first, blame.service, blame.reason)).or_default() += 1;
        }
    }

    /// Notes that a client's request that was made at `started` was [slow](RequestRow::slow).
    pub(super) fn note_slow(&mut self, load: usize, started: Instant) {
        if let Some(row) = self.line(Flow::Load(load)).row(bucket(started)) {
            row.slow += 1;
        }
    }

    /// The same for one that was [delayed](RequestRow::delayed).
    pub(super) fn note_delayed(&mut self, load: usize, started: Instant) {
        if let Some(row) = self.line(Flow::Load(load)).row(bucket(started)) {
            row.delayed += 1;
        }
    }

    /// Notes that a request is made. Instants do not go back.
    pub fn begin(&mut self, flow: Flow, at: Instant) {
        self.line(flow).begin(bucket(at));
    }

    /// Notes that a request that was just made is [doomed](RequestRow::doomed).
    pub(super) fn doom(&mut self, flow: Flow, at: Instant) {
        if let Some(row) = self.line(flow).row(bucket(at)) {
            row.doomed += 1;
        }
    }

    /// Notes how a request that was made at `started` has ended.
    pub fn end(&mut self, flow: Flow, started: Instant, now: Instant, succeeded: bool) {
        let now = bucket(now);
        if let Some(row) = self.line(flow).row(bucket(started)) {
            if succeeded {
                row.succeeded += 1;
            } else {
                row.failed += 1;
                row.until = row.until.max(now);
            }
        }
    }

    /// Notes that the caller of a request that was made at `started` has died, so that its end does
    /// not count.
    pub fn withdraw(&mut self, flow: Flow, started: Instant) {
        if let Some(row) = self.line(flow).row(bucket(started)) {
            row.requests -= 1;
        }
    }

    pub(super) fn call_ended(
        &mut self,
        service: ServiceId,
        started: Instant,
        now: Instant,
        ending: Ending,
        waits: bool,
    ) {
        let flow = Flow::Service(service);
        match ending {
            Ending::Succeeded => self.end(flow, started, now, true),
            Ending::Degraded | Ending::Failed if waits => self.end(flow, started, now, false),
            Ending::Degraded | Ending::Failed => self.withdraw(flow, started),
        }
    }

    #[inline]
    fn line(&mut self, flow: Flow) -> &mut Line {
        let (lines, index) = match flow {
            Flow::Load(load) => (&mut self.loads, load),
            Flow::Service(service) => (&mut self.services, service.index()),
        };
        if lines.len() <= index {
            lines.resize_with(index + 1, Line::default);
        }
        &mut lines[index]
    }
}

#[inline]
fn bucket(at: Instant) -> u64 {
    at.as_nanos() / BUCKET.as_nanos()
}

impl Line {
    fn begin(&mut self, bucket: u64) {
        match self.rows.last_mut() {
            Some(newest) if newest.last >= bucket => newest.requests += 1,
            _ => {
                if self.rows.len() >= ROWS_MAX {
                    self.condense();
                }
                self.rows.push(RequestRow {
                    bucket,
                    last: bucket,
                    requests: 1,
                    ..RequestRow::default()
                });
            }
        }
    }

    /// The row of a bucket in which something was asked.
    fn row(&mut self, bucket: u64) -> Option<&mut RequestRow> {
        // Most requests end soon after they were made.
        let near = self.rows.iter().rev().take(4).position(|row| row.bucket <= bucket);
        let position = match near {
            Some(back) => self.rows.len() - 1 - back,
            None => self.rows.partition_point(|row| row.bucket <= bucket).checked_sub(1)?,
        };
        self.rows.get_mut(position).filter(|row| row.last >= bucket)
    }

    /// Makes room by merging two neighbouring rows in which all requests succeeded. If there are
    /// none, it merges any two.
    fn condense(&mut self) {
        let is_calm = |row: &RequestRow| row.all_succeeded() && row.delayed == 0;
        self.join(|row, next| is_calm(row) && is_calm(next));
        if self.rows.len() > ROWS_MAX / 4 * 3 {
            self.join(|row, next| row.all_succeeded() && next.all_succeeded());
        }
        if self.rows.len() > ROWS_MAX / 4 * 3 {
            self.join(|_, _| true);
        }
        for ((bucket, service, reason), requests) in std::mem::take(&mut self.reasons) {
            let first = self.row(bucket).map_or(bucket, |row| row.bucket);
            *self.reasons.entry((first, service, reason)).or_default() += requests;
        }
    }

    fn join(&mut self, fits: impl Fn(&RequestRow, &RequestRow) -> bool) {
        let mut joined: Vec<RequestRow> = Vec::with_capacity(ROWS_MAX);
        let mut alone = None;
        for row in &self.rows {
            alone = match alone {
                Some(before) if fits(&before, row) => {
                    joined.push(before.with(row));
                    None
                }
                Some(before) => {
                    joined.push(before);
                    Some(*row)
                }
                None => Some(*row),
            };
        }
        joined.extend(alone);
        self.rows = joined;
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Duration;

    use super::*;

    const CLIENTS: Flow = Flow::Load(0);

    fn millis(at: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(at)
    }

    #[test]
    fn a_request_counts_where_it_was_made_however_late_it_ends() {
        let mut request_log = RequestLog::default();
        [10, 20, 350].into_iter().for_each(|at| request_log.begin(CLIENTS, millis(at)));
        request_log.end(CLIENTS, millis(10), millis(360), true);
        request_log.end(CLIENTS, millis(20), millis(5_020), false);
        let first = RequestRow {
            bucket: 0,
            last: 0,
            requests: 2,
            succeeded: 1,
            slow: 0,
            delayed: 0,
            failed: 1,
            doomed: 0,
            until: 50,
        };
        assert_eq!(request_log.of_load(0)[0], first);
        assert_eq!((request_log.of_load(0)[1].bucket, request_log.of_load(0)[1].open()), (3, 1));
        assert_eq!(request_log.to_service(ServiceId(0)), []);
    }

    #[test]
    fn a_call_whose_caller_has_died_does_not_count_as_refused() {
        let mut request_log = RequestLog::default();
        let service = ServiceId(1);
        request_log.begin(Flow::Service(service), millis(10));
        request_log.call_ended(service, millis(10), millis(20), Ending::Failed, false);
        assert_eq!(
            (
                request_log.to_service(service)[0].requests,
                request_log.to_service(service)[0].failed
            ),
            (0, 0)
        );
    }

    #[test]
    fn a_line_of_any_length_has_few_rows_and_failures_keep_their_instants() {
        let mut request_log = RequestLog::default();
        let buckets = 5 * ROWS_MAX as u64;
        for bucket in 0..buckets {
            let at = millis(bucket * 100);
            request_log.begin(CLIENTS, at);
            request_log.end(CLIENTS, at, at, !(1_000..1_003).contains(&bucket));
        }
        let rows = request_log.of_load(0);
        assert!(rows.len() <= ROWS_MAX, "{}", rows.len());
        assert_eq!(rows.iter().map(|row| row.requests).sum::<u64>(), buckets);
        let bad: Vec<_> = rows
            .iter()
            .filter(|row| row.failed > 0)
            .map(|row| (row.bucket, row.last, row.failed))
            .collect();
        assert_eq!(bad, [(1_000, 1_000, 1), (1_001, 1_001, 1), (1_002, 1_002, 1)]);
    }

    #[test]
    fn a_line_full_of_failures_has_few_rows_too() {
        let mut request_log = RequestLog::default();
        let buckets = 5 * ROWS_MAX as u64;
        for bucket in 0..buckets {
            request_log.begin(CLIENTS, millis(bucket * 100));
            request_log.end(CLIENTS, millis(bucket * 100), millis(bucket * 100), false);
        }
        assert!(request_log.of_load(0).len() <= ROWS_MAX);
        assert_eq!(request_log.of_load(0).iter().map(|row| row.failed).sum::<u64>(), buckets);
    }
}
