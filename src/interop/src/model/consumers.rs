//! Joins the consumers of messages to their producers.
//!
//! In OpenTelemetry's conventions, a consumer begins a trace of its own, with a link to the span
//! that sent the message. It becomes a child of that span here, with all spans below it. A batch
//! counts for its first message.

use std::collections::{BTreeMap, BTreeSet};

use crate::traces::{Kind, Span, SpanKey, Spans};

/// Moves each consumer into the trace of its producer, if the files have that.
pub(super) fn join_producers(spans: &mut Spans) {
    let links = std::mem::take(&mut spans.links);
    let traces = BTreeSet::from_iter(links.iter().flat_map(|(from, to)| [from.0, to.0]));
    let linked = spans.list.iter().filter(|span| traces.contains(&span.trace));
    let by_key: BTreeMap<SpanKey, &Span> = linked.map(|span| (span.key(), span)).collect();
    // The span that receives a batch may have the same links as those that process it.
    let batches =
        BTreeSet::from_iter(links.keys().filter_map(|key| Some(by_key.get(key)?.parent_key())));
    let mut parents = BTreeMap::new();
    for (key, span) in &by_key {
        let parent = by_key.get(&span.parent_key());
        let has_caller = parent.is_some_and(|parent| {
            parent.service != span.service || matches!(parent.kind, Kind::Server | Kind::Producer)
        });
        let link = links.get(key).filter(|_| !has_caller && !batches.contains(key));
        let producer = link.and_then(|link| by_key.get(link));
        parents.extend(producer.or(parent).map(|parent| (*key, parent.key())));
    }
    let homes = traces_of_roots(&parents);
    let moved = |(trace, id): SpanKey| match homes.get(&(trace, id)) {
        // The id of a span is unique only within its trace.
        Some(home) if *home != trace => {
            (*home, id ^ ((trace ^ (trace >> 64)) as u64).rotate_left(32))
        }
        Some(_) | None => (trace, id),
    };
    for span in &mut spans.list {
        if let Some(parent) = parents.get(&span.key()) {
            span.parent = moved(*parent).1;
            (span.trace, span.id) = moved(span.key());
        }
    }
}

/// For each span, the trace of its oldest ancestor.
fn traces_of_roots(parents: &BTreeMap<SpanKey, SpanKey>) -> BTreeMap<SpanKey, u128> {
    let mut homes = BTreeMap::new();
    for mut key in parents.keys() {
        let mut passed = BTreeSet::new();
        while !homes.contains_key(key)
            && passed.insert(*key)
            && let Some(parent) = parents.get(key)
        {
            key = parent;
        }
        let home = homes.get(key).copied().unwrap_or(key.0);
        homes.extend(passed.into_iter().map(|key| (key, home)));
    }
    homes
}
