//! Turns requests into what a scenario can express: visits to services that form no cycle.
//!
//! Health checks, streams, background work and stray orphans are left out, calls without a server
//! span get a callee, and a call that closes a cycle becomes a part of its caller.

use std::cmp::Reverse;
use std::ops::Range;

use hms_machine::sorted::{SortedMap, SortedSet};

use super::evidence::{self, Access, Evidence};
use super::order::callers_first;
use super::pools::{self, Lease};
use super::requests::{Origin, Request, Requests};
use super::{Backlog, Role, clock, identity, operations, streams};
use crate::settings::names::Names;
use crate::traces::{Instance, Kind, Outcome, Span, Spans, Symbol, System};

/// Orphans are load if they are at least this share of their service's requests. Fewer are taken
/// for the remains of traces that the export has cut.
const ORPHAN_SHARE_MIN: f64 = 0.05;

/// A request as its caller saw it.
#[derive(Clone, Debug)]
pub(super) struct Visit {
    /// Its position among the requests.
    pub(super) request: u32,
    pub(super) service: Symbol,
    pub(super) operation: Symbol,
    pub(super) instance: Instance,
    /// The port at which it was served; 0 if its span names none.
    pub(super) port: u16,
    /// The position of its caller; `None` if it comes from outside.
    pub(super) caller: Option<u32>,
    /// When it began, by the clock of its service; ns.
    pub(super) start: u64,
    /// When it was sent, by the clock of its caller; ns. Its own span may begin only after a wait.
    pub(super) sent: u64,
    /// From the start of its caller; ns.
    pub(super) offset: u64,
    /// As the caller saw it; ns.
    pub(super) duration: u64,
    /// The part of the duration outside the service's own span; ns.
    pub(super) gap: u64,
    pub(super) has_failed: bool,
    /// Whether its status blames the request, which is no failure.
    pub(super) is_client_error: bool,
    /// A position in [`Visits::evidence`].
    pub(super) evidence: u32,
    /// Whether it writes by a statement or a call that is no visit.
    writes_inside: bool,
    fills_cache: bool,
    /// Whether it is, or is below, an attempt whose failure a retry made good.
    is_retried: bool,
    pub(super) is_async: bool,
    /// Positions in the list of visits, in order of their offset.
    pub(super) calls: Range<u32>,
}

/// All visits. Those that come from outside stand first, and callers before their calls.
#[derive(Debug, Default)]
pub(super) struct Visits {
    pub(super) list: Vec<Visit>,
    pub(super) entries: usize,
    pub(super) evidence: Vec<Evidence>,
    pub(super) leases: Vec<Lease>,
    pub(super) backlogs: SortedMap<Symbol, Backlog>,
    /// The streams, which are no visits, by service.
    pub(super) streams: SortedMap<Symbol, streams::Streams>,
    /// Every service that is visited; callers first.
    pub(super) services: Vec<(Symbol, Role)>,
    pub(super) counts: Counts,
}

/// What was left out or repaired.
#[derive(Debug, Default)]
pub(super) struct Counts {
    pub(super) health_checks: SortedMap<Target, usize>,
    /// Polls, and messages whose producer is not traced.
    pub(super) background: SortedMap<Target, usize>,
    pub(super) orphans_as_load: usize,
    pub(super) orphans_left_out: usize,
    pub(super) unnamed_callees: usize,
    pub(super) skewed: usize,
    pub(super) retried: usize,
    /// Streams, by service and operation.
    pub(super) streams: SortedMap<Target, usize>,
    /// Callers, and their callees that only an address tells from others.
    pub(super) numbered: SortedSet<(Symbol, Symbol)>,
    /// Calls that close a cycle, by caller and callee.
    pub(super) cycles: SortedMap<(Symbol, Symbol), usize>,
}

impl Visits {
    pub(super) fn new(requests: &Requests, names: &mut Spans) -> Visits {
        let mut visits = Visits { leases: pools::leases(requests, names), ..Visits::default() };
        let targets = find_targets(requests, names, &mut visits.counts);
        let streams = streams::find(requests, &targets, names);
        visits.streams = streams::by_service(requests, &targets, &streams, names);
        let mut entries = find_entries(requests, &targets, &mut visits.counts);
        remove_background(&mut entries, requests, &targets, names, &mut visits.counts);
        entries.retain(|entry| !streams[*entry as usize]);
        for (target, is_stream) in targets.iter().zip(&streams) {
            count(&mut visits.counts.streams, target.filter(|_| *is_stream));
        }
        let order = order_services(requests, &targets, &entries);
        let rank = order.iter().enumerate().map(|(rank, service)| (*service, rank)).collect();
        let operations = requests.list.iter().zip(&targets).map(|(request, target)| {
            target.map_or(requests.span(request).name, |(_, operation)| operation)
        });
        let (evidence, evidence_of) = evidence::gather(requests, operations, names);
        let builder = Builder { requests, names, targets, streams, rank, evidence, evidence_of };
        for entry in entries {
            visits.list.extend(builder.visit(entry, 0, false));
        }
        visits.entries = visits.list.len();
        let mut next = 0;
        while next < visits.list.len() {
            let mut calls = builder.calls(&mut visits.list[next], &mut visits.counts);
            visits.counts.retried += forgive_retried(&visits.list[next], &mut calls);
            mark_cache_fills(&mut calls, &builder.evidence);
            let start = visits.list.len() as u32;
            visits.list[next].calls = start..start + calls.len() as u32;
            for call in calls {
                visits.list.push(Visit { caller: Some(next as u32), ..call });
            }
            next += 1;
        }
        visits.evidence = builder.evidence;
        let roles = roles(requests, &visits.list);
        let with_role = |service: Symbol| Some((service, *roles.get(&service)?));
        visits.services = order.into_iter().filter_map(with_role).collect();
        visits
    }
}

impl Visit {
    pub(super) fn access(&self, evidence: &[Evidence]) -> Access {
        let own = if self.fills_cache {
            Access::CacheFill
        } else {
            evidence[self.evidence as usize].access
        };
        if self.writes_inside { own.max(Access::WritesInside) } else { own }
    }

    pub(super) fn calls(&self) -> Range<usize> {
        self.calls.start as usize..self.calls.end as usize
    }
}

/// A service and an operation.
type Target = (Symbol, Symbol);

/// The target of each request; `None` for a leaf whose callee has no name.
fn find_targets(
    requests: &Requests,
    names: &mut Spans,
    counts: &mut Counts,
) -> Vec<Option<Target>> {
    let operations = operations::name_all(requests, names);
    let mut targets = vec![None; requests.list.len()];
    // Where client spans with these names lead if their server span is there; `None` if it varies.
    let mut usual: SortedMap<(Symbol, Symbol, Symbol), Option<Target>> = SortedMap::new();
    let mut traced = SortedSet::new();
    for ((request, target), operation) in requests.list.iter().zip(&mut targets).zip(&operations) {
        if request.origin == Origin::Leaf {
            continue;
        }
        let span = requests.span(request);
        let outer = requests.outer(request);
        *target = Some((span.service, *operation));
        traced.insert(span.service);
        if request.outer != request.span {
            let known = usual
                .entry((outer.service, outer.name, names.exchange(outer).peer))
                .or_insert(*target);
            if known != target {
                *known = None;
            }
        }
    }
    let traced = Names::new(traced.iter().map(|service| names.name(*service)));
    let numbered = identity::number_callees(requests, names);
    let mut peers: SortedMap<Symbol, Option<Symbol>> = SortedMap::new();
    for ((request, target), operation) in requests.list.iter().zip(&mut targets).zip(&operations) {
        let span = requests.span(request);
        if request.origin != Origin::Leaf {
            continue;
        }
        let peer = names.exchange(span).peer;
        *target = usual.get(&(span.service, span.name, peer)).copied().flatten();
        if target.is_none() && peer != Symbol::default() {
            let known = *peers
                .entry(peer)
                .or_insert_with(|| traced.find(names.name(peer)).map(|name| names.intern(name)));
            let service = match (known, numbered.get(&(peer, names.exchange(span).address))) {
                (None, Some(numbered)) => {
                    counts.numbered.insert((span.service, *numbered));
                    *numbered
                }
                _ => known.unwrap_or(peer),
            };
            *target = Some((service, *operation));
        }
    }
    targets
}

/// The requests that are load, by position.
fn find_entries(requests: &Requests, targets: &[Option<Target>], counts: &mut Counts) -> Vec<u32> {
    // All requests of each service, and the orphans among them.
    let mut totals: SortedMap<Symbol, (f64, f64)> = SortedMap::new();
    for request in requests.list.iter().filter(|request| request.origin != Origin::Leaf) {
        let (all, orphans) = totals.entry(requests.span(request).service).or_default();
        *all += 1.0;
        *orphans += f64::from(request.origin == Origin::Orphan);
    }
    let mut entries = Vec::new();
    for (position, request) in (0..).zip(&requests.list) {
        let span = requests.span(request);
        match request.origin {
            Origin::Call | Origin::Leaf => {}
            _ if span.is_health_check() => {
                count(&mut counts.health_checks, targets[position as usize])
            }
            Origin::Root => entries.push(position),
            Origin::Orphan => {
                let (all, orphans) = totals[&span.service];
                if orphans >= ORPHAN_SHARE_MIN * all {
                    counts.orphans_as_load += 1;
                    entries.push(position);
                } else {
                    counts.orphans_left_out += 1;
                }
            }
        }
    }
    entries
}

/// Leaves out the work for which no user waits. In a system without users, messages are the load.
fn remove_background(
    entries: &mut Vec<u32>,
    requests: &Requests,
    targets: &[Option<Target>],
    names: &Spans,
    counts: &mut Counts,
) {
    let is_poll = |request: &Request| {
        let span = requests.span(request);
        let is_store =
            matches!(names.exchange(span).system, Some(System::Store | System::TcpStore));
        let ends_there = requests.calls(request).iter().all(|call| call.origin == Origin::Leaf);
        span.kind == Kind::Client && is_store && ends_there
    };
    let is_message = |request: &Request| {
        let mut below = requests.calls(request).iter().map(|call| requests.span(call));
        let span = requests.span(request);
        let is_its_consumer =
            |inner: &Span| inner.kind == Kind::Consumer && inner.service == span.service;
        span.kind == Kind::Consumer || (span.kind == Kind::Client && below.any(is_its_consumer))
    };
    for is_background in [&is_poll as &dyn Fn(&Request) -> bool, &is_message] {
        let (background, others): (Vec<u32>, Vec<u32>) =
            entries.iter().partition(|entry| is_background(&requests.list[**entry as usize]));
        if others.is_empty() {
            return;
        }
        *entries = others;
        for entry in background {
            count(&mut counts.background, targets[entry as usize]);
        }
    }
}

fn count(counts: &mut SortedMap<Target, usize>, target: Option<Target>) {
    if let Some(target) = target {
        *counts.entry(target).or_default() += 1;
    }
}

fn order_services(requests: &Requests, targets: &[Option<Target>], entries: &[u32]) -> Vec<Symbol> {
    let service = |position: u32| targets[position as usize].map(|(service, _)| service);
    let mut starts: SortedMap<Symbol, usize> = SortedMap::new();
    for entry in entries.iter().filter_map(|entry| service(*entry)) {
        *starts.entry(entry).or_default() += 1;
    }
    let starts = busiest_first(starts);
    // A call that leads backwards in `rank` hands its own calls to its caller.
    let order_after = |rank: &SortedMap<Symbol, usize>| {
        let mut owners: Vec<Symbol> =
            requests.list.iter().map(|request| requests.span(request).service).collect();
        let mut call_counts: SortedMap<Symbol, SortedMap<Symbol, usize>> = SortedMap::new();
        for (position, request) in requests.list.iter().enumerate() {
            let owner = owners[position];
            for call in request.calls.clone() {
                let Some(callee) = service(call) else { continue };
                *call_counts.entry(owner).or_default().entry(callee).or_default() += 1;
                if rank.get(&callee) < rank.get(&owner) {
                    owners[call as usize] = owner;
                }
            }
        }
        let callees =
            call_counts.into_iter().map(|(caller, to)| (caller, busiest_first(to))).collect();
        callers_first(&starts, &callees)
    };
    // The first order finds the cycles, and the second makes room for the calls that they hand on.
    order_after(&order_after(&SortedMap::new()).into_iter().zip(0..).collect())
}

/// A search that follows the busiest calls first cuts a cycle at a rare one.
fn busiest_first(counts: SortedMap<Symbol, usize>) -> Vec<Symbol> {
    let mut list: Vec<_> = counts.into_iter().collect();
    list.sort_by_key(|(_, count)| Reverse(*count));
    list.into_iter().map(|(service, _)| service).collect()
}

struct Builder<'a> {
    requests: &'a Requests,
    names: &'a Spans,
    targets: Vec<Option<Target>>,
    /// Whether each request is a stream.
    streams: Vec<bool>,
    rank: SortedMap<Symbol, usize>,
    evidence: Vec<Evidence>,
    /// For each request, a position in `evidence`.
    evidence_of: Vec<u32>,
}

impl Builder<'_> {
    fn request(&self, position: u32) -> &Request {
        &self.requests.list[position as usize]
    }

    fn visit(&self, position: u32, offset: u64, is_async: bool) -> Option<Visit> {
        let request = self.request(position);
        let span = self.requests.span(request);
        let outer = self.requests.outer(request);
        let (service, operation) = self.targets[position as usize]?;
        // A producer's span ends when the message is sent, and says nothing of the work.
        let duration = if is_async { span.duration } else { outer.duration };
        let outcome = self.requests.outcome(request);
        Some(Visit {
            request: position,
            service,
            operation,
            instance: if request.origin == Origin::Leaf {
                Instance::default()
            } else {
                self.names.instance(span)
            },
            port: self.names.exchange(span).address.port,
            caller: None,
            start: span.start,
            sent: outer.start,
            offset,
            duration,
            gap: duration.saturating_sub(span.duration),
            has_failed: matches!(outcome, Outcome::Error | Outcome::ServerError),
            is_client_error: outcome == Outcome::ClientError,
            evidence: self.evidence_of[position as usize],
            writes_inside: request.writes_inside,
            fills_cache: false,
            is_retried: false,
            is_async,
            calls: 0..0,
        })
    }

    /// The calls of a visit, with those of its calls that close a cycle in their place.
    fn calls(&self, caller: &mut Visit, counts: &mut Counts) -> Vec<Visit> {
        let mut calls = Vec::new();
        let mut open = vec![(caller.request, 0, false)];
        while let Some((position, base, is_async)) = open.pop() {
            let request = self.request(position);
            for (position, call) in request.calls.clone().zip(self.requests.calls(request)) {
                let placed = self.requests.place(request, call);
                counts.skewed += usize::from(placed.is_skewed);
                let offset = placed.offset.saturating_add(base);
                match self.visit(position, offset, is_async || placed.is_async) {
                    None => {
                        counts.unnamed_callees += 1;
                        // It takes evidence, since many such spans are like `dns.lookup`.
                        let evidence = &self.evidence[self.evidence_of[position as usize] as usize];
                        caller.writes_inside |= evidence.access > Access::NoEvidence;
                    }
                    Some(_) if self.streams[position as usize] => {}
                    Some(visit) if self.rank[&visit.service] > self.rank[&caller.service] => {
                        calls.push(visit);
                    }
                    Some(visit) => {
                        *counts.cycles.entry((caller.service, visit.service)).or_default() += 1;
                        caller.writes_inside |= visit.access(&self.evidence).is_write();
                        open.push((position, offset, visit.is_async));
                    }
                }
            }
        }
        clock::line_up(&mut calls);
        calls
    }
}

/// Takes a stored value for a cache fill if the request has looked a key up in the same store.
///
/// Keys are mostly masked, so they are not compared. One lookup can explain several values: Django
/// stores a page and its headers after one miss.
fn mark_cache_fills(calls: &mut [Visit], evidence: &[Evidence]) {
    let mut first_lookups = SortedMap::new();
    for call in calls.iter().filter(|call| call.access(evidence) == Access::Lookup) {
        first_lookups.entry(call.service).or_insert(call.offset);
    }

    for call in calls {
        // A clock that counts milliseconds may give both calls the same start.
        let follows = first_lookups.get(&call.service).is_some_and(|first| *first <= call.offset);
        call.fills_cache = follows && call.access(evidence) == Access::StoresValue;
    }
}

/// Counts a failed attempt as a success if the next one succeeded, and returns how many there are.
///
/// The scenario then has the time and the load of the retry. It must not have the error, since its
/// baseline may not know of a retry in the application's code.
fn forgive_retried(caller: &Visit, calls: &mut [Visit]) -> usize {
    let mut forgiven = 0;
    for position in (0..calls.len()).rev() {
        let call = &calls[position];
        let is_retried = calls.get(position + 1).is_some_and(|next| {
            (next.service, next.operation) == (call.service, call.operation)
                && next.offset >= call.offset.saturating_add(call.duration)
                && !next.has_failed
        });
        if call.has_failed && (caller.is_retried || (is_retried && !caller.has_failed)) {
            forgiven += usize::from(!caller.is_retried);
            calls[position].has_failed = false;
            calls[position].is_retried = true;
        }
    }
    forgiven
}

fn roles(requests: &Requests, visits: &[Visit]) -> SortedMap<Symbol, Role> {
    // Whether a service has spans, receives requests, and begins traces with client spans.
    let mut signs: SortedMap<Symbol, (bool, bool, bool)> = SortedMap::new();
    for visit in visits {
        let request = &requests.list[visit.request as usize];
        let (is_traced, serves, is_client) = signs.entry(visit.service).or_default();
        let kind = requests.span(request).kind;
        *is_traced |= request.origin != Origin::Leaf;
        *serves |= request.origin == Origin::Call || kind.is_incoming();
        *is_client |= request.origin == Origin::Root && kind.is_outgoing();
    }
    let role = |signs| match signs {
        (false, _, _) => Role::Untraced,
        (true, false, true) => Role::Client,
        (true, _, _) => Role::Server,
    };
    signs.into_iter().map(|(service, signs)| (service, role(signs))).collect()
}
