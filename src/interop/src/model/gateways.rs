//! Takes the gateways of a mesh out of the traces.
//!
//! A gateway is the proxy through which users call a service, and a scenario has it as `gateways`
//! of the load. As a service, it would stand behind a second proxy that does not exist.

use std::collections::{BTreeMap, BTreeSet};

use crate::note::{Note, NoteKind};
use crate::traces::{Recorder, Span, SpanKey, Spans, Symbol};

/// Removes the spans of gateways that lead to traced services. Their children get their parents.
pub(super) fn remove(spans: &mut Spans) -> Vec<Note> {
    let is_of_gateway = |span: &&Span| match spans.exchange(span).recorder {
        Recorder::Gateway => true,
        // A table may lack the column that states the type of the proxy.
        Recorder::Proxy => spans.name(span.service).starts_with("istio-ingress"),
        Recorder::Application => false,
    };
    let mut gateways: BTreeSet<Symbol> = BTreeSet::new();
    gateways.extend(spans.list.iter().filter(is_of_gateway).map(|span| span.service));
    let of_gateways = spans.list.iter().filter(|span| gateways.contains(&span.service));
    let mut by_key: BTreeMap<SpanKey, Span> = of_gateways.map(|span| (span.key(), *span)).collect();
    let mut passed = BTreeSet::new();
    for span in spans.list.iter().filter(|span| !gateways.contains(&span.service)) {
        // In Zipkin, the server's span has the id and the parent of the client's.
        let shared = by_key.remove(&span.key());
        let gateway = shared.as_ref().or(by_key.get(&span.parent_key()));
        passed.extend(gateway.map(|gateway| (gateway.service, gateway.trace)));
    }
    let gateways = BTreeSet::from_iter(passed.iter().map(|(gateway, _)| *gateway));
    by_key.retain(|_, span| gateways.contains(&span.service));
    let received = BTreeSet::from_iter(by_key.values().map(|span| (span.service, span.trace)));
    spans.list.retain(|span| !gateways.contains(&span.service));
    for span in &mut spans.list {
        let mut seen = BTreeSet::new();
        while let Some(gateway) = by_key.get(&span.parent_key())
            && seen.insert(gateway.id)
        {
            span.parent = gateway.parent;
        }
    }
    let names = gateways.iter().map(|gateway| spans.name(*gateway));
    let ended = Some(received.difference(&passed).count()).filter(|count| *count > 0);
    let notes = [
        Note::listing(NoteKind::Measured, "gateways, which are proxies and no services", names),
        Note::listing(
            NoteKind::Ignored,
            "requests to a gateway that reach no traced service",
            ended,
        ),
    ];
    notes.into_iter().flatten().collect()
}
