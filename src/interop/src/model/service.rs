//! Fits one service to its visits: its operations, their times, its bursts and its throttling.

use std::cmp::Reverse;

use hms_machine::sorted::SortedMap;

use super::bursts::{self, Observation};
use super::evidence::{self, Evidence};
use super::kinds::{Kind, Sorted};
use super::times::{Bins, Estimate, Figures, most_at_once, quantile, slowest};
use super::visits::Visits;
use super::{Bursts, Concurrency, Operation, Role, Service, Target, Throttling};
use super::{identity, pools, routes, throttling};
use crate::traces::{Spans, Symbol};

/// Most operations of one service. Rarer ones become the operation `other`, except for as many
/// routes that write: a user has to recognize those.
const OPERATIONS_MAX: usize = 20;

/// Where more than a few names occur only once or twice and are no routes, they are likely to hold
/// data of single requests, such as `greet-ann`.
const RARE_NAMES_MAX: usize = 5;
const RARE_BELOW: usize = 3;

/// A request is slow if its own time is this many times the median of its kind.
const SLOW_FACTOR: f64 = 4.0;

/// Single and repeated calls are kinds of their own if there are this many of each, and their mean
/// times differ by this share and by two standard errors.
const GROUP_MIN: usize = 30;
const GROUP_DIFFERENCE_MIN: f64 = 0.2;

/// The own times of a kind's complete requests, in ns.
struct Timed {
    kind: Kind,
    times: Vec<f64>,
    median: f64,
    /// The lower quartile. It stands for an unhindered request, since a CPU limit may hold up more
    /// than half of them.
    quartile: f64,
}

impl Timed {
    fn is_slow(&self, time: f64) -> bool {
        time > SLOW_FACTOR * self.median && self.median > 0.0
    }

    fn may_be_held(&self, time: f64) -> bool {
        time > SLOW_FACTOR * self.quartile && self.quartile > 0.0
    }
}

/// Fits the service at position `index`, whose callees are sorted into kinds, and sorts its
/// requests too.
pub(super) fn fit(
    index: usize,
    (name, role): (Symbol, Role),
    sorted: &mut Sorted,
    all: &Visits,
    names: &Spans,
) -> Service {
    let evidence = &all.evidence;
    let mut operations = Vec::new();
    let mut timed = Vec::new();
    for (traced_name, members) in by_operation(sorted, evidence, names) {
        // One name may stand for reads and writes. In one kind, all its callers would be writes.
        let (writes, reads): (Vec<usize>, Vec<usize>) = members
            .iter()
            .partition(|request| sorted.visits[**request].access(evidence).is_write());
        let groups = [reads, writes].into_iter().filter(|group| !group.is_empty());
        let groups: Vec<_> = groups.flat_map(|group| by_repetition(&group, sorted)).collect();
        let kinds: Vec<Kind> = groups.iter().flat_map(|group| kinds_of(group, sorted)).collect();
        for (number, kind) in (1..).zip(kinds) {
            for request in kind.all() {
                sorted.targets[request] = Target { service: index, operation: operations.len() };
            }
            let calls = sorted.calls(&kind);
            let times = sorted.own_times(&kind, &calls);
            let is_only = kind.len() == members.len();
            let visits = || kind.all().map(|request| &sorted.visits[request]);
            let shown: Vec<_> = visits().map(|visit| &evidence[visit.evidence as usize]).collect();
            let (method, path) = evidence::route(&shown);
            operations.push(Operation {
                name: if is_only { traced_name.clone() } else { format!("{traced_name}#{number}") },
                requests: kind.len(),
                slowest: slowest(visits().map(|visit| visit.duration)),
                method,
                // The names that it stands for are not to be shown.
                path: path.filter(|_| traced_name != "other"),
                access: visits().map(|visit| visit.access(evidence)).max().unwrap_or_default(),
                own_time: Bins::default(),
                errors: sorted.own_errors(&kind, &calls),
                calls,
            });
            let mut reordered = times.clone();
            let [median, quartile] = [0.5, 0.25].map(|share| quantile(&mut reordered, share));
            timed.push(Timed { kind, times, median, quartile });
        }
    }
    let (bursts, explained) = fit_bursts(&timed, sorted).unzip();
    for (index, (operation, timed)) in operations.iter_mut().zip(&timed).enumerate() {
        operation.own_time =
            calm_times(timed, explained.as_ref().map_or(0.0, |by_kind| by_kind[index]));
    }
    let mut inside: Vec<f64> = timed
        .iter()
        .flat_map(|timed| timed.kind.complete.iter().zip(&timed.times))
        .map(|(request, time)| (time - sorted.visits[*request].gap as f64).max(0.0))
        .collect();
    let visits = || sorted.visits[..sorted.requests].iter();
    let shown = || visits().map(|visit| &evidence[visit.evidence as usize]);
    let concurrency = Concurrency::of(&sorted.visits[..sorted.requests]);
    let outside = all.backlogs.get(&name).map_or(0, |backlog| backlog.outside);
    Service {
        name: names.name(name).to_owned(),
        role,
        ports: visits().map(|visit| visit.port).filter(|port| *port > 0).collect(),
        backend: None,
        protocol: evidence::protocol(shown()),
        error_status: evidence::error_status(shown(), role),
        replicas: identity::replicas(&sorted.visits[..sorted.requests], &concurrency),
        concurrency,
        backlog: all.backlogs.get(&name).copied(),
        connection_pools: pools::fit(&sorted.visits[..sorted.requests], &all.leases, names),
        figures: Figures::new(visits().map(|visit| (visit.duration, visit.has_failed))),
        time_inside: quantile(&mut inside, 0.5),
        peak: most_at_once(visits().map(|visit| (visit.sent, visit.duration - outside))),
        streams: all.streams.get(&name).cloned(),
        operations,
        bursts,
        throttling: fit_throttling(&timed, sorted),
    }
}

/// The kinds of some requests of one operation; the most frequent first.
fn kinds_of(requests: &[usize], sorted: &Sorted) -> Vec<Kind> {
    let mut kinds = routes::split(sorted.kinds(requests), sorted);
    kinds.sort_by_key(|kind| Reverse(kind.len()));
    kinds
}

/// The requests of each operation; the most frequent first.
fn by_operation(
    sorted: &Sorted,
    evidence: &[Evidence],
    names: &Spans,
) -> Vec<(String, Vec<usize>)> {
    let mut by_name: SortedMap<&str, Vec<usize>> = SortedMap::new();
    for (request, visit) in sorted.visits[..sorted.requests].iter().enumerate() {
        by_name.entry(names.name(visit.operation)).or_default().push(request);
    }
    let mut other = by_name.remove("other").unwrap_or_default();
    let mut operations: Vec<_> = by_name.into_iter().collect();
    operations.sort_by_key(|(_, members)| Reverse(members.len()));
    let is_route =
        |members: &[usize]| evidence[sorted.visits[members[0]].evidence as usize].has_route();
    let is_suspect = |members: &[usize]| members.len() < RARE_BELOW && !is_route(members);
    let has_data =
        operations.iter().filter(|(_, members)| is_suspect(members)).count() > RARE_NAMES_MAX;
    let mut kept = 0;
    operations.retain(|(_, members)| {
        let writes = is_route(members) && sorted.visits[members[0]].access(evidence).is_write();
        let most = if writes { 2 * OPERATIONS_MAX } else { OPERATIONS_MAX };
        if kept >= most || (has_data && is_suspect(members)) {
            other.extend(members);
            return false;
        }
        kept += 1;
        true
    });
    if !other.is_empty() {
        operations.push(("other", other));
    }
    operations.into_iter().map(|(name, members)| (name.to_owned(), members)).collect()
}

/// The requests of an operation in one group, or in two if those that a caller makes several times
/// take another time than single ones: they may throttle the callee, or find its cache warm.
fn by_repetition(requests: &[usize], sorted: &Sorted) -> Vec<Vec<usize>> {
    // The calls of one caller then stand together.
    let mut in_order = requests.to_vec();
    in_order.sort();
    let caller = |request: &usize| sorted.visits[*request].caller;
    let mut repeated = Vec::new();
    let mut single = Vec::new();
    for calls in
        in_order.chunk_by(|call, next| caller(call).is_some() && caller(call) == caller(next))
    {
        let group = if calls.len() > 1 { &mut repeated } else { &mut single };
        group.extend_from_slice(calls);
    }
    if repeated.len().min(single.len()) >= GROUP_MIN {
        let of_repeated = mean_duration(&repeated, sorted);
        let of_single = mean_duration(&single, sorted);
        let relevant = GROUP_DIFFERENCE_MIN * of_repeated.mean.min(of_single.mean);
        if (of_repeated.mean - of_single.mean).abs() > of_repeated.noise(of_single).max(relevant) {
            return vec![single, repeated];
        }
    }
    vec![requests.to_vec()]
}

fn mean_duration(requests: &[usize], sorted: &Sorted) -> Estimate {
    Estimate::of(requests.iter().map(|request| sorted.visits[*request].duration as f64))
}

fn fit_throttling(kinds: &[Timed], sorted: &Sorted) -> Option<Throttling> {
    if kinds.iter().all(|timed| timed.times.iter().all(|time| !timed.may_be_held(*time))) {
        return None;
    }
    let mut requests = Vec::with_capacity(sorted.requests);
    for (kind, timed) in kinds.iter().enumerate() {
        for (request, &time) in timed.kind.complete.iter().zip(&timed.times) {
            let visit = &sorted.visits[*request];
            let observation = throttling::Observation {
                replica: visit.instance.replica,
                start: visit.sent,
                time,
                unhindered: timed.quartile,
                is_slow: timed.may_be_held(time),
            };
            requests.push((observation, kind));
        }
    }
    requests.sort_by_key(|(request, _)| (request.replica, request.start));
    let observations: Vec<_> = requests.iter().map(|(request, _)| *request).collect();
    let (work, held) = throttling::fit(&observations)?;
    let mut times = vec![Vec::new(); kinds.len()];
    for ((request, kind), is_held) in requests.iter().zip(held) {
        if !is_held {
            times[*kind].push(request.time);
        }
    }
    Some(Throttling { work, own_times: times.into_iter().map(Bins::new).collect() })
}

/// The bursts, and how many slow requests of each kind they explain.
fn fit_bursts(kinds: &[Timed], sorted: &Sorted) -> Option<(Bursts, Vec<f64>)> {
    if kinds.iter().all(|timed| timed.times.iter().all(|time| !timed.is_slow(*time))) {
        return None;
    }
    let mut observations = Vec::new();
    let mut delays = Vec::new();
    for timed in kinds {
        for (request, time) in timed.kind.complete.iter().zip(&timed.times) {
            let visit = &sorted.visits[*request];
            let is_slow = timed.is_slow(*time);
            observations.push(Observation {
                replica: visit.instance.replica,
                start: visit.start,
                is_slow,
            });
            delays.push((*request, if is_slow { time - timed.median } else { 0.0 }));
        }
    }
    observations.sort();
    let found = bursts::fit(&observations)?;
    let wait =
        Bins::new(delays.iter().map(|(_, delay)| *delay).filter(|delay| *delay > 0.0).collect());
    // The calls of one request then stand together, in the order of their start.
    delays.sort_by_key(|(request, _)| *request);
    let mut explained = vec![0.0; kinds.len()];
    for ((request, _), chance) in delays.iter().zip(found.chances(&pauses(&delays, sorted), &wait))
    {
        explained[sorted.targets[*request].operation] += chance;
    }
    let every = found.length * (1.0 - found.share) / found.share;
    Some((
        Bursts { every: every * 1e9, length: found.length * 1e9, chance: found.chance(), wait },
        explained,
    ))
}

/// For each request, the ns since its caller's last call to this replica began, less the delay of
/// that call; `None` unless it began after that call. `delays` has requests with their delays.
fn pauses(delays: &[(usize, f64)], sorted: &Sorted) -> Vec<Option<f64>> {
    let pause = |pair: &[(usize, f64)]| {
        let (last, last_delay) = pair[0];
        let (next, _) = pair[1];
        let last = &sorted.visits[last];
        let next = &sorted.visits[next];
        let is_sibling = next.caller.is_some() && next.caller == last.caller;
        let since = next.offset.checked_sub(last.offset)?;
        let follows =
            is_sibling && next.instance.replica == last.instance.replica && since >= last.duration;
        follows.then_some(since as f64 - last_delay)
    };
    [None].into_iter().chain(delays.windows(2).map(pause)).collect()
}

/// The times of a kind outside bursts: so many of its slow requests, evenly chosen, become fast
/// ones. With the bursts, it then has its traced mean.
fn calm_times(timed: &Timed, explained: f64) -> Bins {
    let mut times = timed.times.clone();
    times.sort_unstable_by(f64::total_cmp);
    let (fast, slow) = times.split_at(times.partition_point(|time| !timed.is_slow(*time)));
    let moved = slow.len().min(explained.round() as usize);
    let evenly = |times: &[f64], count: usize| -> Vec<f64> {
        (0..count).map(|index| times[(2 * index + 1) * times.len() / (2 * count)]).collect()
    };
    Bins::new([evenly(fast, fast.len() + moved), evenly(slow, slow.len() - moved)].concat())
}
