//! Splits a kind of request whose calls exclude each other, as the routes of a gateway do.
//!
//! A scenario draws the calls of a kind independently. With 15 routes in one kind, a third of its
//! requests would take none, and a quarter several. So each route is a kind, however rare it is.

use std::cmp::Reverse;

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;

use super::Target;
use super::kinds::{Kind, Sorted};

/// Most kinds of an operation, with its routes. The rarest routes stay together.
const ROUTES_MAX: usize = 250;
/// A kind is split if this share of its operation's requests, and at least one, would otherwise
/// take several routes.
const IMPOSSIBLE_SHARE_MIN: f64 = 0.02;
/// So many of the most frequent calls may be no routes, as a lookup in a cache is none.
const SKIPPED_MAX: usize = 8;

/// The kinds of one operation, with a kind for each route.
pub(super) fn split(mut open: Vec<Kind>, sorted: &Sorted) -> Vec<Kind> {
    let requests: usize = open.iter().map(Kind::len).sum();
    let least = (IMPOSSIBLE_SHARE_MIN * requests as f64).max(1.0);
    let mut kinds = Vec::new();
    open.reverse();
    while let Some(kind) = open.pop() {
        let mut routes = find(&kind, least, sorted);
        routes.truncate(ROUTES_MAX.saturating_sub(kinds.len() + open.len() + 1));
        if routes.is_empty() {
            kinds.push(kind);
        } else {
            // A request may make a second choice.
            open.extend(by_route(&kind, &routes, sorted).into_iter().rev());
        }
    }
    kinds
}

/// Targets of which no request calls two, although `least` requests would by chance; the most
/// frequent first.
fn find(kind: &Kind, mut least: f64, sorted: &Sorted) -> Vec<Target> {
    let requests = kind.complete.len();
    let mut callers: SortedMap<Target, Vec<usize>> = SortedMap::new();
    for (member, request) in kind.complete.iter().enumerate() {
        for call in sorted.visits[*request].calls() {
            let members = callers.entry(sorted.targets[call]).or_default();
            if members.last() != Some(&member) {
                members.push(member);
            }
        }
    }
    let mut callers: Vec<_> =
        callers.into_iter().filter(|(_, members)| members.len() < requests).collect();
    callers.shared_sort_by_key(|(_, members)| Reverse(members.len()));
    let mut best = Vec::new();
    for skipped in 0..callers.len().min(SKIPPED_MAX + 1) {
        let mut is_routed = vec![false; requests];
        let mut routes = Vec::new();
        // The chances that independent draws take no route, and exactly one.
        let mut none = 1.0;
        let mut one = 0.0;
        for (target, members) in &callers[skipped..] {
            if members.iter().all(|member| !is_routed[*member]) {
                members.iter().for_each(|member| is_routed[*member] = true);
                routes.push(*target);
                let chance = members.len() as f64 / requests as f64;
                one = one * (1.0 - chance) + none * chance;
                none *= 1.0 - chance;
            }
        }
        let impossible = (1.0 - none - one) * requests as f64;
        if impossible > least {
            least = impossible;
            best = routes;
        }
    }
    best
}

/// A kind for each route, and one for the requests that take none.
fn by_route(kind: &Kind, routes: &[Target], sorted: &Sorted) -> Vec<Kind> {
    let positions: SortedMap<Target, usize> = routes.iter().copied().zip(0..).collect();
    let route_of = |request: usize| {
        sorted.visits[request]
            .calls()
            .find_map(|call| positions.get(&sorted.targets[call]).copied())
    };
    let mut parts: SortedMap<usize, Kind> = SortedMap::new();
    for &request in &kind.complete {
        parts.entry(route_of(request).unwrap_or(routes.len())).or_default().complete.push(request);
    }
    for (number, &request) in kind.cut_short.iter().enumerate() {
        // Those that failed before their choice are spread as the others are.
        let other = kind.complete[number * kind.complete.len() / kind.cut_short.len()];
        let route = route_of(request).or_else(|| route_of(other));
        parts.entry(route.unwrap_or(routes.len())).or_default().cut_short.push(request);
    }
    parts.into_values().collect()
}
