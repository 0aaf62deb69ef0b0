//! Finds the requests among spans, and the calls that each of them makes.
//!
//! A request is a span that enters a service: a root, an orphan, a span whose parent is in another
//! service, or a server or consumer span under a client or producer span. The other spans of that
//! service below it are its inside. Nothing here is recursive, so traces may have any depth.

use std::ops::Range;

use crate::traces::{Kind, Outcome, Span};

/// A call that ends later than this after its request was not waited for; in ns.
const OUTLIVES_AFTER: u64 = 1_000_000;

/// How a request came about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// Its span has no parent.
    Root,
    /// The parent of its span is not in the files.
    Orphan,
    /// Another request made it.
    Call,
    /// A client span without children: the callee is not traced, or its spans were lost.
    Leaf,
}

#[derive(Clone, Debug)]
pub(super) struct Request {
    pub(super) origin: Origin,
    /// Its span, by position; of a leaf, the client span.
    pub(super) span: u32,
    /// The caller's span around it, if there is one for this call alone; else `span`.
    pub(super) outer: u32,
    /// The span whose name says most: a router's `GET` often has a `GET /cart` inside.
    pub(super) named_by: u32,
    /// The longest of its span and the internal spans of its inside.
    pub(super) longest: u32,
    /// Whether a span of its inside, which is no call, has a statement that writes.
    pub(super) writes_inside: bool,
    /// Its calls, as positions in the list of requests, in order of their start.
    pub(super) calls: Range<u32>,
}

/// All requests. Callers stand before their calls.
#[derive(Debug, Default)]
pub(super) struct Requests {
    pub(super) spans: Vec<Span>,
    pub(super) list: Vec<Request>,
    /// The spans that get a connection, each after its request; both by position.
    pub(super) connects: Vec<(u32, u32)>,
    pub(super) traces: usize,
    /// Spans that occurred before.
    pub(super) duplicates: usize,
    /// Server spans that repeat another one of the same request.
    pub(super) instrumented_twice: usize,
    /// Spans that are their own ancestors, or below such a one.
    pub(super) unreachable: usize,
}

/// The interval of a call on its caller's clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Placed {
    /// From the start of the caller's span, in ns.
    pub(super) offset: u64,
    pub(super) is_async: bool,
    /// Whether it had to be moved into the caller's span.
    pub(super) is_skewed: bool,
}

impl Requests {
    pub(super) fn new(spans: Vec<Span>) -> Requests {
        // In Zipkin, the client's and the server's span of a call share one id.
        let key = |span: &Span| (span.trace, span.id, span.kind == Kind::Server);
        let mut spans = by_trace(spans);
        for trace in spans.chunk_by_mut(|span, next| span.trace == next.trace) {
            trace.sort_by_key(key);
        }
        let read = spans.len();
        spans.dedup_by_key(|span| key(span));
        let mut found = Requests { duplicates: read - spans.len(), ..Requests::default() };
        let mut first = 0;
        for trace in spans.chunk_by(|span, next| span.trace == next.trace) {
            found.add_trace(&Trace::new(trace, first));
            first += trace.len() as u32;
        }
        found.spans = spans;
        found
    }

    pub(super) fn span(&self, request: &Request) -> &Span {
        &self.spans[request.span as usize]
    }

    pub(super) fn outer(&self, request: &Request) -> &Span {
        &self.spans[request.outer as usize]
    }

    pub(super) fn calls(&self, request: &Request) -> &[Request] {
        &self.list[request.calls.start as usize..request.calls.end as usize]
    }

    /// How it ended, by the spans of both sides.
    pub(super) fn outcome(&self, request: &Request) -> Outcome {
        self.span(request).outcome().max(self.outer(request).outcome())
    }

    pub(super) fn place(&self, caller: &Request, call: &Request) -> Placed {
        let around = self.span(caller);
        let outer = self.outer(call);
        let outlives = outer.end() > around.end() + OUTLIVES_AFTER;
        let offset = outer.start.saturating_sub(around.start);
        if outer.is_detached() || self.span(call).is_detached() {
            return Placed { offset, is_async: true, is_skewed: false };
        }
        if outer.service == around.service {
            let inner = self.span(call);
            let is_skewed = inner.duration <= outer.duration
                && (inner.start + OUTLIVES_AFTER < outer.start
                    || inner.end() > outer.end() + OUTLIVES_AFTER);
            return Placed { offset, is_async: outlives, is_skewed };
        }
        // The span is on another clock. If it can fit into the caller's, it is taken to be in it.
        match around.duration.checked_sub(outer.duration) {
            Some(latest) => Placed {
                offset: offset.min(latest),
                is_async: false,
                is_skewed: outlives || outer.start + OUTLIVES_AFTER < around.start,
            },
            None => Placed { offset, is_async: outlives, is_skewed: false },
        }
    }

    fn add_trace(&mut self, trace: &Trace<'_>) {
        self.traces += 1;
        let mut next = self.list.len();
        // The spans at which the inside of each new request begins.
        let mut twins: Vec<Vec<u32>> = Vec::new();
        for &top in &trace.tops {
            let origin = if trace.span(top).parent == 0 { Origin::Root } else { Origin::Orphan };
            self.list.push(Request::new(origin, top, top));
            twins.push(Vec::new());
        }
        let first = next;
        let mut reached = 0;
        while next < self.list.len() {
            if self.list[next].origin != Origin::Leaf {
                let span = self.list[next].span;
                let mut inside = std::mem::take(&mut twins[next - first]);
                self.instrumented_twice += inside.len();
                inside.push(span);
                let mut connects = Vec::new();
                let mut calls =
                    trace.calls(&mut self.list[next], inside, &mut connects, &mut reached);
                self.connects.extend(connects.into_iter().map(|span| (next as u32, span)));
                calls.sort_by_key(|(call, _)| trace.span(call.outer).start);
                let start = self.list.len() as u32;
                self.list[next].calls = start..start + calls.len() as u32;
                self.list[next].named_by = trace.best_name(span);
                for (call, its_twins) in calls {
                    self.list.push(call);
                    twins.push(its_twins);
                }
            }
            next += 1;
        }
        self.unreachable += trace.spans.len() - reached;
    }
}

impl Request {
    fn new(origin: Origin, span: u32, outer: u32) -> Request {
        Request {
            origin,
            span,
            outer,
            named_by: span,
            longest: span,
            writes_inside: false,
            calls: 0..0,
        }
    }
}

/// The spans of one trace as a forest. Positions count from the first span of all traces.
struct Trace<'a> {
    spans: &'a [Span],
    first: u32,
    /// Spans without a parent in the trace.
    tops: Vec<u32>,
    /// Parent and child, sorted by parent and then by the child's start.
    links: Vec<(u32, u32)>,
}

impl<'a> Trace<'a> {
    fn new(spans: &'a [Span], first: u32) -> Trace<'a> {
        let mut trace = Trace { spans, first, tops: Vec::new(), links: Vec::new() };
        for position in 0..spans.len() {
            let child = first + position as u32;
            match parent_of(spans, position) {
                Some(parent) => trace.links.push((first + parent as u32, child)),
                None => trace.tops.push(child),
            }
        }
        trace.links.sort_by_key(|(parent, child)| (*parent, spans[(child - first) as usize].start));
        trace
    }

    fn span(&self, position: u32) -> &Span {
        &self.spans[(position - self.first) as usize]
    }

    fn children(&self, parent: u32) -> &[(u32, u32)] {
        let start = self.links.partition_point(|link| link.0 < parent);
        let end = self.links.partition_point(|link| link.0 <= parent);
        &self.links[start..end]
    }

    fn best_name(&self, request: u32) -> u32 {
        match self.children(request) {
            [(_, only)] => {
                let outer = self.span(request);
                let inner = self.span(*only);
                let is_nested = outer.kind == Kind::Server && inner.kind == Kind::Server;
                if is_nested && inner.service == outer.service { *only } else { request }
            }
            _ => request,
        }
    }

    /// Walks the inside of a request, and returns its calls, each with the spans that repeat it.
    /// Of the spans that get a connection, the outermost go into `connects`.
    fn calls(
        &self,
        request: &mut Request,
        mut inside: Vec<u32>,
        connects: &mut Vec<u32>,
        reached: &mut usize,
    ) -> Vec<(Request, Vec<u32>)> {
        let mut calls: Vec<(Request, Vec<u32>)> = Vec::new();
        while let Some(position) = inside.pop() {
            *reached += 1;
            let span = self.span(position);
            let children = self.children(position);
            let is_internal = !span.kind.is_outgoing() && !span.is_detached();
            if is_internal && span.duration > self.span(request.longest).duration {
                request.longest = position;
            }
            let is_call = span.kind.is_outgoing() && !span.gets_connection();
            let is_leaf = children.iter().all(|&(_, child)| {
                self.span(child).gets_connection() && self.span(child).service == span.service
            });
            if is_leaf && is_call && position != request.span {
                calls.push((Request::new(Origin::Leaf, position, position), Vec::new()));
            } else if is_leaf {
                request.writes_inside |= span.has_writing_statement();
            }
            let calls_before = calls.len();
            let inside_before = inside.len();
            for &(_, child) in children {
                let inner = self.span(child);
                let enters = inner.service != span.service
                    || (span.kind.is_outgoing() && inner.kind.is_incoming());
                if inner.gets_connection() && !span.gets_connection() && !enters {
                    connects.push(child);
                }
                match calls[calls_before..].last_mut() {
                    _ if !enters => inside.push(child),
                    Some((last, twins)) if repeats(span, self.span(last.span), inner) => {
                        twins.push(child);
                    }
                    _ => calls.push((Request::new(Origin::Call, child, child), Vec::new())),
                }
            }
            if let [(only, _)] = &mut calls[calls_before..]
                && inside.len() == inside_before
                && position != request.span
            {
                only.outer = position;
            }
        }
        calls
    }
}

/// The spans in the order of their traces' ids. Files have those of a trace together, at least in
/// parts, so only these parts are sorted, and each span moves once.
fn by_trace(spans: Vec<Span>) -> Vec<Span> {
    let mut parts = Vec::new();
    let mut start = 0;
    for part in spans.chunk_by(|span, next| span.trace == next.trace) {
        let end = start + part.len() as u32;
        parts.push((part[0].trace, start, end));
        start = end;
    }
    parts.sort_unstable_by_key(|(trace, start, _)| (*trace, *start));
    let mut sorted = Vec::with_capacity(spans.len());
    for (_, start, end) in parts {
        sorted.extend_from_slice(&spans[start as usize..end as usize]);
    }
    sorted
}

/// Whether two libraries of one server have each recorded the same request.
fn repeats(parent: &Span, earlier: &Span, later: &Span) -> bool {
    parent.kind == Kind::Client
        && earlier.kind == Kind::Server
        && later.kind == Kind::Server
        && earlier.service == later.service
        && later.start < earlier.end()
}

/// The position of a span's parent among the sorted spans of its trace.
fn parent_of(spans: &[Span], position: usize) -> Option<usize> {
    let span = &spans[position];
    if position > 0 && spans[position - 1].id == span.id {
        return Some(position - 1);
    }
    let first = spans.partition_point(|other| other.id < span.parent);
    if spans.get(first)?.id != span.parent {
        return None;
    }
    let server_half = spans.get(first + 1).filter(|half| half.id == span.parent);
    let is_in_server = server_half.is_some_and(|half| half.service == span.service);
    Some(if is_in_server { first + 1 } else { first })
}
