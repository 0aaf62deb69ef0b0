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
/// Kinds are split until at most this share of their operation's requests would take several routes.
const IMPOSSIBLE_SHARE_MAX: f64 = 0.02;
/// So many of the most frequent calls may be no routes, as a lookup in a cache is none.
const SKIPPED_MAX: usize = 8;

/// Targets of which no request of a kind calls two.
#[derive(Default)]
struct Routes {
    /// The most frequent first.
    targets: Vec<Target>,
    /// The requests that would call two with independent draws.
    impossible: f64,
}

/// The kinds of one operation, with a kind for each route.
pub(super) fn split(mut kinds: Vec<Kind>, sorted: &Sorted) -> Vec<Kind> {
    let requests: usize = kinds.iter().map(Kind::len).sum();
    let allowed = (IMPOSSIBLE_SHARE_MAX * requests as f64).max(1.0);
    let mut routes: Vec<Routes> = kinds.iter().map(|kind| find(kind, allowed, sorted)).collect();

    // The worst kind comes first. Its parts may be split again, since a request may make a second choice.
    while kinds.len() < ROUTES_MAX {
        let impossible = routes.iter().map(|routes| routes.impossible);
        if impossible.clone().sum::<f64>() <= allowed {
            break;
        }
        let worst = impossible.enumerate().max_by(|first, second| first.1.total_cmp(&second.1));
        let Some((worst, _)) = worst else { break };

        routes[worst].targets.truncate(ROUTES_MAX - kinds.len());
        let parts = by_route(&kinds[worst], &routes[worst].targets, sorted);
        routes.splice(worst..=worst, parts.iter().map(|part| find(part, allowed, sorted)));
        kinds.splice(worst..=worst, parts);
    }
    kinds
}

/// The routes of a kind that independent draws would get most wrong, if any.
///
/// Among many rare calls, some miss each other by chance. So unless every request takes one of them,
/// routes count only if they alone give more impossible requests than are `allowed`.
fn find(kind: &Kind, allowed: f64, sorted: &Sorted) -> Routes {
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
    let mut best = Routes::default();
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
        let least = if is_routed.contains(&false) { allowed } else { 1.0 };
        if impossible > best.impossible.max(least) {
            best = Routes { targets: routes, impossible };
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
