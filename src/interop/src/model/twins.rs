//! Takes out the second span of a query that two libraries have recorded.
//!
//! An ORM and its driver each write a client span, both under the request. The driver's lies just
//! within the ORM's. Parallel queries do that by chance, but not nearly every time.

use std::cmp::Reverse;

use hms_machine::sorted::SortedMap;

use crate::note::{Note, NoteKind};
use crate::traces::{Span, SpanKey, Spans, Symbol};

/// The outer library of a close pair takes at most this much longer; ns.
const SLACK_MAX: u64 = 1_000_000;
/// The queries of one name are recorded twice if this share of them is a close pair.
const CLOSE_SHARE_MIN: f64 = 0.8;
/// A service needs so many such pairs.
const PAIRS_MIN: usize = 10;
/// A twin is among so many later siblings, which keeps a wide fan-out linear.
const SIBLINGS_TRIED: usize = 8;

/// The queries of one name in one service, apart from those that lie within another.
#[derive(Default)]
struct Queries {
    count: usize,
    close: usize,
    /// Each inner span, with the id of the outer one.
    pairs: Vec<(SpanKey, u64)>,
}

/// Removes the inner spans. The outer ones get their children.
pub(super) fn remove(spans: &mut Spans) -> Option<Note> {
    let mut queries = Vec::from_iter(spans.list.iter().filter(|span| spans.is_query(span)));
    queries.sort_by_key(|span| (span.parent_key(), span.start, Reverse(span.duration)));
    queries.dedup_by_key(|span| span.key());

    let mut by_name: SortedMap<(Symbol, Symbol), Queries> = SortedMap::new();
    for siblings in queries.chunk_by(|span, next| span.parent_key() == next.parent_key()) {
        let mut is_inner = vec![false; siblings.len()];
        for (position, outer) in siblings.iter().enumerate() {
            if is_inner[position] {
                continue;
            }
            let own = by_name.entry((outer.service, outer.name)).or_default();
            own.count += 1;
            let later = (position + 1..siblings.len()).take(SIBLINGS_TRIED);
            let inside =
                later.filter(|at| !is_inner[*at] && may_repeat(outer, siblings[*at], spans));
            if let Some(at) = inside.max_by_key(|at| siblings[*at].duration) {
                is_inner[at] = true;
                own.close += usize::from(outer.duration - siblings[at].duration <= SLACK_MAX);
                own.pairs.push((siblings[at].key(), outer.id));
            }
        }
    }

    let mut by_service: SortedMap<Symbol, Vec<(SpanKey, u64)>> = SortedMap::new();
    for ((service, _), own) in by_name {
        if own.close as f64 >= CLOSE_SHARE_MIN * own.count as f64 {
            by_service.entry(service).or_default().extend(own.pairs);
        }
    }
    let outer_of: SortedMap<SpanKey, u64> =
        by_service.into_values().filter(|pairs| pairs.len() >= PAIRS_MIN).flatten().collect();
    spans.list.retain(|span| !outer_of.contains_key(&span.key()));
    for span in &mut spans.list {
        span.parent = outer_of.get(&span.parent_key()).copied().unwrap_or(span.parent);
    }
    let heading = "second spans of one query, as an ORM and its driver write them";
    Note::listing(NoteKind::Ignored, heading, Some(outer_of.len()).filter(|count| *count > 0))
}

fn may_repeat(outer: &Span, inner: &Span, spans: &Spans) -> bool {
    let [first, second] = [outer, inner].map(|span| spans.exchange(span));
    // With a coarse clock, the queries of a batch have the same times.
    let is_within = if outer.name == inner.name {
        outer.start < inner.start && inner.end() < outer.end()
    } else {
        inner.end() <= outer.end()
    };
    let verb = |span: &Span| spans.name(span.name).split(' ').next();
    let is_same_query = match first.statement.zip(second.statement) {
        Some((one, other)) => one == other,
        None => verb(outer) == verb(inner),
    };
    // One library may name the host where the other names only the product.
    let is_same_store = match [first, second].map(|side| side.address.host) {
        [0, 0] => first.peer == second.peer,
        [0, _] | [_, 0] => first.is_key_value == second.is_key_value,
        [one, other] => one == other && first.peer == second.peer,
    };
    is_within && is_same_query && is_same_store && outer.service == inner.service
}
