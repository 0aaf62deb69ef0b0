//! Charges each missed request of a client to faults, by where and why it failed, and finds when
//! service was restored after each fault.
//!
//! A request is **missed** if it fails, gets a fallback response or stalls. It counts when it was
//! made, so failing it sooner gains nothing. It is charged to the first of these that exists:
//!
//! 1. the faults that act on the service at which it failed, and cause such failures;
//! 2. the faults of the preceding misses at that service: an after-effect, such as an open breaker,
//!    or a relapse before any newer fault of that service;
//! 3. the latest fault of that service, if it acts or has recently ended;
//! 4. the faults of the preceding misses elsewhere, or else the latest fault anywhere.
//!
//! A request that is only [delayed](RequestRow::delayed) is missed while a fault keeps a needed
//! replica down or cut off.
//!
//! A new fault does not end the after-effects of an earlier one. Misses that began without a fault
//! are charged to every fault that they meet, and what is tolerated depends on the scenario alone.
//! So a stack gains nothing by failing before a fault, or all the time. Alarms play no part.
//!
//! All times are in buckets.
//!
//! - Up to 1 % of the requests may be missed, and twice the `errors` that the scenario states. A
//!   stack that misses more all the time never restores service, even if it did no better before
//!   the fault.
//! - A relapse counts with the time before it. A fault that is over while another one fails all
//!   requests can count as 0.
//! - With an open load, a stall also has to exceed the load's latency objective, or one second
//!   without one. While a needed replica is down or cut off, 100 ms and ten times the usual latency
//!   are enough.

use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Reason, ServiceId};
use hms_scenario::model::Arrivals;
use hms_sim::world::RequestRow;

use super::causes::Event;
use super::excess::Excess;
use super::line::{REQUESTS_MIN, STAYS, WINDOW};
use super::{bucket, instant};
use crate::graph::{calls_into, stated_errors};
use crate::incidents::{Evidence, FaultClass, Incident};
use crate::overdue::{overdue, unusual};

/// An outage is over once this many times its mean number of successes between two misses have
/// followed. While it lasts, such a gap has a chance of about e^-5.
const GAPS_UNTIL_OVER: u64 = 5;

/// Where and why requests failed; `None` for those that stalled or are still open.
type Why = Option<(ServiceId, Reason)>;

/// Failed requests whose reason points to faults.
pub(super) struct Charge {
    pub(super) bucket: u64,
    pub(super) requests: u64,
    /// Places among the events.
    pub(super) events: Vec<usize>,
}

/// A point in the requests of a load.
#[derive(Clone, Copy, Default)]
struct Mark {
    bucket: u64,
    /// Requests before it, and those of them that were served well.
    requests: u64,
    served: u64,
}

/// What a fault has cost one load.
struct Account<'a> {
    event: &'a Event,
    incident: usize,
    class: FaultClass,
    /// The services that it acts on, and until when.
    acts: Vec<(ServiceId, u64)>,
    began: Mark,
    excess: Excess,
    /// The same for errors that the scenario states, of which more are tolerated.
    stated: Excess,
    /// Misses: those up to `restored`, and those after it.
    missed: SortedMap<(Why, MissKind), u64>,
    pending: SortedMap<(Why, MissKind), u64>,
    restored: Option<Mark>,
}

impl Account<'_> {
    /// Whether the run ended too soon after `restored` to tell that the outage was over. `last` is
    /// the end of the load's requests, and `end` the last bucket of the run.
    fn is_censored(&self, restored: Mark, last: Mark, end: u64) -> bool {
        let missed: u64 = self.missed.values().sum();
        let served_since = last.served - restored.served;
        let gap = GAPS_UNTIL_OVER * (restored.served - self.began.served) / missed;
        let has_stayed = served_since >= REQUESTS_MIN && restored.bucket + STAYS <= end;
        served_since <= gap && !has_stayed
    }

    /// Until when it acts on the service; `None` if it never does.
    fn acts_until(&self, why: Why) -> Option<u64> {
        let acts = self
            .acts
            .iter()
            .filter(|(service, _)| why.is_none_or(|(failed_at, _)| failed_at == *service));
        acts.map(|(_, until)| *until).max()
    }

    fn acts_in(&self, row: &RequestRow, why: Why) -> bool {
        self.event.start <= row.last && self.acts_until(why).is_some_and(|last| row.bucket <= last)
    }

    fn causes(&self, row: &RequestRow, why: Why) -> bool {
        let keeps_waiting = self.class.stops_replicas() || self.class == FaultClass::Partition;
        // A service is also late when it waits for another one.
        let has_waited = why.is_none_or(|(_, reason)| reason == Reason::Late);
        let fits = why.is_some_and(|(_, reason)| self.class.causes(reason));
        (has_waited && keeps_waiting && self.acts_in(row, None)) || (fits && self.acts_in(row, why))
    }
}

/// Why misses are charged as they are.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Ground {
    /// They failed at a service of these faults.
    Service,
    /// Only the time points to these faults.
    Time,
    /// They began without a fault.
    #[default]
    Unexplained,
}

/// The faults that were charged with a miss.
#[derive(Clone, Default)]
struct Verdict {
    events: Vec<usize>,
    ground: Ground,
    at: Mark,
}

/// Goes through the misses of one load in order of time.
#[derive(Default)]
struct Ledger<'a> {
    /// By the place of their event.
    accounts: SortedMap<usize, Account<'a>>,
    /// The faults that have begun, and have not been over for long.
    recent: Vec<usize>,
    now: Mark,
    /// The latest verdicts: of all, by service, and on misses that no fault caused by itself.
    latest: Option<Verdict>,
    by_service: SortedMap<Option<ServiceId>, Verdict>,
    after_effects: SortedMap<Why, Verdict>,
}

impl Ledger<'_> {
    /// What remains of an earlier verdict, if its misses have paused for at most `gap`, or for a
    /// few requests.
    fn continued(&self, earlier: Option<&Verdict>, gap: u64) -> Option<Verdict> {
        let earlier = earlier.filter(|earlier| {
            self.now.bucket <= earlier.at.bucket + gap
                || self.now.served <= earlier.at.served + REQUESTS_MIN
        })?;
        let mut events = earlier.events.clone();
        if earlier.ground == Ground::Unexplained {
            events.extend(self.recent.iter().filter(|event| !earlier.events.contains(event)));
        }
        events.retain(|event| self.accounts[event].excess.remains(self.now.requests));
        (!events.is_empty()).then_some(Verdict { events, ground: earlier.ground, at: self.now })
    }

    fn causes(&self, row: &RequestRow, why: Why) -> Vec<usize> {
        self.recent.iter().copied().filter(|event| self.accounts[event].causes(row, why)).collect()
    }

    fn newest(&self, ground: Ground, fits: impl Fn(&Account<'_>) -> bool) -> Option<Verdict> {
        let event = self.recent.iter().rfind(|event| fits(&self.accounts[*event]))?;
        Some(Verdict { events: vec![*event], ground, at: self.now })
    }

    /// Finds the faults to charge with a miss, by the four rules at the top of this file.
    fn judge(&mut self, row: &RequestRow, why: Why) -> Verdict {
        let service = why.map(|(service, _)| service);
        let mut events = self.causes(row, why);
        let mut after_effect = self.continued(self.after_effects.get(&why), WINDOW);
        let mut ground = Ground::Service;
        if events.is_empty() {
            // Requests that stall have no service: they go with the failures around them.
            let preceding =
                if why.is_some() { self.by_service.get(&service) } else { self.latest.as_ref() };
            // Misses that return are a relapse, unless the service has had another fault since.
            let is_newer = |fault: &Account<'_>| {
                fault.acts_until(why).is_some()
                    && preceding.is_some_and(|last| last.at.bucket < fault.event.start)
            };
            let verdict = after_effect
                .or_else(|| self.continued(preceding, WINDOW))
                .or_else(|| self.newest(Ground::Service, |fault| fault.acts_in(row, why)))
                .or_else(|| self.newest(Ground::Service, is_newer))
                .or_else(|| self.continued(preceding, STAYS))
                .or_else(|| self.newest(Ground::Service, |fault| fault.acts_until(why).is_some()))
                .or_else(|| {
                    let elsewhere = self.continued(self.latest.as_ref(), STAYS)?;
                    Some(Verdict { ground: Ground::Time, ..elsewhere })
                })
                .or_else(|| self.newest(Ground::Time, |_| true))
                .unwrap_or(Verdict { at: self.now, ..Verdict::default() });
            ground = verdict.ground;
            after_effect = Some(verdict);
        }
        if let Some(after_effect) = after_effect {
            events.extend(&after_effect.events);
            if after_effect.ground == Ground::Unexplained {
                ground = Ground::Unexplained;
            }
            self.after_effects.insert(why, after_effect);
        }
        events.sort_unstable();
        events.dedup();
        let verdict = Verdict { events, ground, at: self.now };
        self.by_service.insert(service, verdict.clone());
        self.latest = Some(verdict.clone());
        verdict
    }

    /// Charges misses, which lasted until `after`, to a fault.
    fn charge(&mut self, event: usize, miss: Miss, after: Mark) {
        let account =
            self.accounts.get_mut(&event).expect("only faults with an account are judged");
        if !account.excess.remains(self.now.requests) && !account.stated.remains(self.now.requests)
        {
            account.pending.clear();
        }
        *account.pending.entry((miss.why, miss.kind)).or_default() += miss.requests;
        let excess =
            if miss.kind == MissKind::Stated { &mut account.stated } else { &mut account.excess };
        if excess.add(miss.requests, self.now.requests..after.requests) {
            account.restored = Some(after);
            for (key, requests) in std::mem::take(&mut account.pending) {
                *account.missed.entry(key).or_default() += requests;
            }
        }
    }
}

/// Requests of one row that were missed for one reason.
#[derive(Clone, Copy)]
struct Miss {
    why: Why,
    requests: u64,
    kind: MissKind,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum MissKind {
    /// A failure, a fallback response or a stall.
    Loss,
    /// An error such as the scenario states without any fault.
    Stated,
    /// It takes part in the time, but not in the count of what a fault has cost.
    Delay,
}

/// The missed requests of a row, by their reason. `open` of its requests are overdue.
fn misses(evidence: &Evidence<'_>, load: usize, row: &RequestRow, open: u64) -> Vec<Miss> {
    let mut rest = row.failed + row.slow + open;
    let mut misses = Vec::new();
    for (service, reason, requests) in evidence.request_log.reasons(load, row) {
        let operations = &evidence.scenario.services[service.index()].operations;
        let is_stated = reason == Reason::Error
            && operations.iter().any(|operation| operation.errors.get() > 0.0);
        let kind = if is_stated { MissKind::Stated } else { MissKind::Loss };
        misses.push(Miss { why: Some((service, reason)), requests, kind });
        rest -= requests;
    }
    if rest > 0 {
        misses.push(Miss { why: None, requests: rest, kind: MissKind::Loss });
    }
    misses
}

/// Which of the services in `needs` a fault acts on, and until when.
fn acts(
    evidence: &Evidence<'_>,
    event: &Event,
    incident: &Incident,
    needs: &[ServiceId],
) -> Vec<(ServiceId, u64)> {
    let class = incident.restoration.kind;
    // These reach a service through its callers too.
    let spreads = matches!(class, FaultClass::Partition | FaultClass::Network | FaultClass::Surge);
    let until = |service: ServiceId| {
        let mut replicas = incident.affected.clone();
        replicas.retain(|agent| evidence.places.agents[agent.index()].service == service);
        if replicas.is_empty() && !spreads {
            return None;
        }
        if !class.stops_replicas() {
            return Some(event.over);
        }
        let ready = incident.freed.and_then(|freed| evidence.timeline.all_ready(&replicas, freed));
        Some(ready.map_or(event.over, |ready| bucket(ready.from)))
    };
    needs.iter().filter_map(|service| Some((*service, until(*service)?))).collect()
}

/// Charges the misses of one load. Returns the account of each fault, and the charges whose reason
/// points to a fault.
fn read_load<'a>(
    evidence: &Evidence<'_>,
    events: &'a [Event],
    incidents: &[Incident],
    load: usize,
) -> (Ledger<'a>, Vec<Charge>) {
    let model = &evidence.scenario.loads[load];
    let needs = calls_into(evidence.scenario, model.service);
    let stated = stated_errors(evidence.scenario, model.service);
    let is_closed = matches!(model.arrivals, Arrivals::Closed { .. });
    let patience = evidence.loads.get(load).map_or(Duration::ZERO, unusual);
    let end = evidence.timeline.end;
    let rows = evidence.request_log.of_load(load);
    let mut coming = events.iter().enumerate().peekable();
    let mut ledger = Ledger::default();
    let mut charges = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        ledger.now.bucket = row.bucket;
        let open = overdue(row, patience, end);
        let missed = misses(evidence, load, row, open);
        // A fault also meets the requests that are under way when it begins.
        let reach = if missed.is_empty() { row.last } else { row.until.max(row.last + 1) };
        while let Some((place, event)) = coming.next_if(|(_, event)| event.start <= reach) {
            let Some((incident, _)) = event.incident else { continue };
            let account = Account {
                event,
                incident,
                class: incidents[incident].restoration.kind,
                acts: acts(evidence, event, &incidents[incident], &needs),
                began: ledger.now,
                excess: Excess::after_fault(ledger.now.requests),
                stated: Excess::of_stated_errors(stated),
                missed: SortedMap::new(),
                pending: SortedMap::new(),
                restored: None,
            };
            ledger.accounts.insert(place, account);
            ledger.recent.push(place);
        }
        ledger.recent.retain(|event| events[*event].until() > row.bucket);
        let mut after = Mark {
            bucket: row.last + 1,
            requests: ledger.now.requests + row.requests,
            served: ledger.now.served + row.succeeded - row.slow,
        };
        if is_closed {
            // Clients that wait send nothing, so the silence after a miss is part of the outage.
            let next = rows.get(index + 1).map_or(bucket(end), |next| next.bucket);
            let waited = if open > 0 { next } else { next.min(row.until + 1) };
            after.bucket = after.bucket.max(waited);
        }
        for miss in missed {
            let verdict = if miss.kind == MissKind::Stated {
                Verdict { events: ledger.causes(row, miss.why), ground: Ground::Service, at: after }
            } else {
                ledger.judge(row, miss.why)
            };
            verdict.events.iter().for_each(|event| ledger.charge(*event, miss, after));
            if verdict.ground == Ground::Service && miss.why.is_some() && !verdict.events.is_empty()
            {
                charges.push(Charge {
                    bucket: row.bucket,
                    requests: miss.requests,
                    events: verdict.events,
                });
            }
        }
        if row.delayed > 0 {
            // Without these, retries would hide the end of each outage, by up to their deadline.
            let miss = Miss { why: None, requests: row.delayed, kind: MissKind::Delay };
            for event in ledger.causes(row, None) {
                ledger.charge(event, miss, after);
            }
        }
        ledger.now = after;
    }
    (ledger, charges)
}

/// Enters into each incident its time to restore service, which is the longest over the loads.
/// Returns the charges of each load in order of time.
pub(super) fn measure(
    evidence: &Evidence<'_>,
    events: &[Event],
    incidents: &mut [Incident],
) -> Vec<Vec<Charge>> {
    let end = evidence.timeline.end;
    let mut by_service = vec![SortedMap::<ServiceId, u64>::new(); incidents.len()];
    let mut all = Vec::new();
    for load in 0..evidence.scenario.loads.len() {
        let (ledger, charges) = read_load(evidence, events, incidents, load);
        all.push(charges);
        for account in ledger.accounts.into_values() {
            let Some(restored) = account.restored else { continue };
            let is_censored = account.is_censored(restored, ledger.now, bucket(end));
            let until = instant(restored.bucket.max(account.event.start + 1));
            let until = if is_censored { end } else { until.min(end) };
            let Incident { restoration, start, .. } = &mut incidents[account.incident];
            restoration.time = restoration.time.max(until.saturating_since(*start));
            restoration.is_censored |= is_censored;
            for ((why, kind), requests) in account.missed {
                if kind != MissKind::Delay {
                    restoration.missed += requests;
                }
                if let Some((service, _)) = why {
                    *by_service[account.incident].entry(service).or_default() += requests;
                }
            }
        }
    }
    for (incident, services) in incidents.iter_mut().zip(by_service) {
        // The callers of a service time out in its place, so the fault's own services come first.
        let affected =
            incident.affected.iter().map(|agent| evidence.places.agents[agent.index()].service);
        let worst = affected
            .chain(services.keys().copied().filter(|_| incident.affected.is_empty()))
            .max_by_key(|service| services.get(service));
        incident.restoration.service = worst.filter(|_| incident.restoration.time > Duration::ZERO);
    }
    all
}
