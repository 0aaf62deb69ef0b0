//! Measures a service's pools of connections.
//!
//! A request holds a connection from the end of the span that takes it to the end of the last query
//! on it. The most that a process has held at once is a lower bound of its pool's size. It is the
//! size if requests wait whenever so many are held, and seldom otherwise.
//!
//! No span shows when a connection is given back. If an application keeps it for long after the
//! last query, its waits seem to have no cause, and the size stays unknown.

use hms_machine::sorted::SortedMap;

use super::clock::uncertainty;
use super::requests::Requests;
use super::times::{most_at_once, quantile};
use super::visits::Visit;
use crate::traces::{
    Address, DefaultSize, Instance, Kind, Span, Spans, Symbol, asks_pool, default_size,
};

/// A request has waited if it took this many ns to get a connection, and this many times as long as
/// the fastest tenth. An idle connection takes about 0.1 ms.
const WAIT_MIN: f64 = 1e6;
const WAIT_FACTOR: f64 = 5.0;
/// Fewer waits may have met the busiest moments by chance, as in a pause of the process.
const WAITS_MIN: u32 = 5;

/// A pool that each process of a service has.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct ConnectionPool {
    /// The most connections in use at once: in one process, or in all if the spans name none.
    pub(crate) most_in_use: u32,
    /// Whether waits show that it has no more.
    pub(crate) was_exhausted: bool,
    pub(crate) default: Option<DefaultSize>,
    /// The mean number of connections that a request holds while it is served.
    pub(crate) held_per_request: f64,
}

/// One use of a connection. Times are in ns, by the clock of its service.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lease {
    /// The position of its request.
    request: u32,
    /// The name of the span that takes it, and the store that this names.
    pool: (Symbol, Symbol, Address),
    asked: u64,
    taken: u64,
    returned: u64,
}

/// The leases of all requests, in the order of the requests.
pub(super) fn leases(requests: &Requests, names: &Spans) -> Vec<Lease> {
    let mut all = Vec::new();
    for connects in requests.connects.chunk_by(|last, next| last.0 == next.0) {
        let request = connects[0].0;
        let mut takes: Vec<&Span> = connects
            .iter()
            .map(|(_, span)| &requests.spans[*span as usize])
            .filter(|span| asks_pool(names.name(span.name), names.instance(span).runtime))
            .collect();
        takes.sort_by_key(|span| span.end());

        let calls = requests.calls(&requests.list[request as usize]);
        let queries = calls.iter().map(|call| requests.outer(call)).filter(|span| {
            let exchange = names.exchange(span);
            span.kind == Kind::Client && exchange.is_of_store(names.name(exchange.peer))
        });
        all.extend(pair(request, &takes, queries, names));
    }
    all
}

/// Gives each query the connection that it takes itself, or else the one that was taken last before
/// it, or else that of the last query.
fn pair<'a>(
    request: u32,
    takes: &[&Span],
    queries: impl Iterator<Item = &'a Span>,
    names: &Spans,
) -> Vec<Lease> {
    let lease = |take: &&Span| {
        let exchange = names.exchange(take);
        let pool = (take.name, exchange.peer, exchange.address);
        Lease { request, pool, asked: take.start, taken: take.end(), returned: take.end() }
    };
    let mut leases: Vec<Lease> = takes.iter().map(lease).collect();
    let is_key_value = |span: &Span| names.exchange(span).is_key_value == Some(true);
    let by_parent: SortedMap<_, usize> =
        takes.iter().enumerate().map(|(index, take)| (take.parent, index)).collect();

    // The leases that have no query yet, the first that is still to come, and the last one used.
    let mut unused = Vec::new();
    let mut next = 0;
    let mut last_used: Option<(usize, Symbol)> = None;
    for query in queries {
        let latest_start = query.start + uncertainty(query.start);
        while leases.get(next).is_some_and(|lease| lease.taken <= latest_start) {
            if leases[next].returned == leases[next].taken {
                unused.push(next);
            }
            next += 1;
        }

        // A pool may test a connection with a query before it hands it out.
        let is_test = leases.get(next).is_some_and(|lease| lease.asked < query.start);
        let peer = names.exchange(query).peer;
        let own = by_parent.get(&query.id).copied();
        let fresh =
            own.or_else(|| unused.pop_if(|take| is_key_value(takes[*take]) == is_key_value(query)));
        let kept = last_used.filter(|(_, store)| *store == peer && !is_test);
        if let Some(used) = fresh.or(kept.map(|(lease, _)| lease)) {
            leases[used].returned = leases[used].returned.max(query.end());
            last_used = Some((used, peer));
        }
    }
    leases
}

/// The pools of the service that has these visits.
pub(super) fn fit(visits: &[Visit], leases: &[Lease], names: &Spans) -> Vec<ConnectionPool> {
    let mut pools: SortedMap<_, SortedMap<Instance, Vec<Lease>>> = SortedMap::new();
    let mut served = 0.0;
    for visit in visits {
        let own = &leases[leases.partition_point(|lease| lease.request < visit.request)..];
        let mut waited = 0;
        let mut waited_until = 0;
        for lease in own.iter().take_while(|lease| lease.request == visit.request) {
            pools.entry(lease.pool).or_default().entry(visit.instance).or_default().push(*lease);
            waited += lease.taken - lease.asked.max(waited_until);
            waited_until = lease.taken;
        }
        served += visit.duration.saturating_sub(waited) as f64;
    }

    let mut found = Vec::new();
    for ((name, ..), processes) in pools {
        let all = processes.values().flatten();
        let held: f64 = all.map(|lease| (lease.returned - lease.taken) as f64).sum();
        if held == 0.0 || served == 0.0 {
            continue;
        }
        let in_each = processes.values().map(|leases| most_at_once(surely_held(leases)));
        let most_in_use = in_each.max().unwrap_or(0).max(1);
        let runtime = processes.keys().find_map(|instance| instance.runtime);
        found.push(ConnectionPool {
            most_in_use,
            was_exhausted: waits_only_at(most_in_use, &processes),
            default: default_size(names.name(name), runtime),
            held_per_request: held / served,
        });
    }
    found
}

/// The start and the length of the time for which each connection was held, whatever the clock cut.
fn surely_held(leases: &[Lease]) -> impl Iterator<Item = (u64, u64)> {
    leases.iter().filter_map(|lease| {
        let start = lease.taken + uncertainty(lease.asked);
        (start < lease.returned).then(|| (start, lease.returned - start))
    })
}

/// Whether most requests wait that find so many connections in use, and far fewer of the others.
/// Some of those seem to wait too, since their process pauses or opens a connection.
fn waits_only_at(size: u32, processes: &SortedMap<Instance, Vec<Lease>>) -> bool {
    let time_to_take = |lease: &Lease| (lease.taken - lease.asked) as f64;
    let mut times: Vec<f64> = processes.values().flatten().map(time_to_take).collect();
    let shortest_wait = WAIT_MIN.max(WAIT_FACTOR * quantile(&mut times, 0.1));

    let mut when_full = Tally::default();
    let mut otherwise = Tally::default();
    for leases in processes.values() {
        let (mut starts, mut ends): (Vec<u64>, Vec<u64>) =
            surely_held(leases).map(|(start, length)| (start, start + length)).unzip();
        starts.sort_unstable();
        ends.sort_unstable();
        for lease in leases {
            // The middle of a wait is furthest from the errors of the clock.
            let earliest = u64::midpoint(lease.asked, lease.taken);
            let latest = earliest + uncertainty(lease.asked);
            let begun = starts.partition_point(|start| *start <= earliest);
            let in_use = begun.saturating_sub(ends.partition_point(|end| *end <= latest));
            let tally = if in_use >= size as usize { &mut when_full } else { &mut otherwise };
            tally.takes += 1;
            tally.waits += u32::from(time_to_take(lease) >= shortest_wait);
        }
    }
    when_full.waits >= WAITS_MIN
        && when_full.share() > 0.5
        && otherwise.share() < when_full.share() / 2.0
}

/// How often a connection was taken, and how often after a wait.
#[derive(Default)]
struct Tally {
    takes: u32,
    waits: u32,
}

impl Tally {
    fn share(&self) -> f64 {
        f64::from(self.waits) / f64::from(self.takes.max(1))
    }
}
