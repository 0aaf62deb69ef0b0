//! Signs that instrumentation has torn requests apart, so that the model lacks most of their work.

use hms_machine::sorted::SortedMap;

use super::requests::{Origin, Requests};
use crate::note::{Note, NoteKind};
use crate::traces::{Kind, Spans, Symbol};

/// A server span has ended early if a span inside it lasts this many times as long.
const OUTLASTED_FACTOR: u64 = 10;
/// Queries without a parent belong to requests if this share of them begins during one.
const DURING_SHARE_MIN: f64 = 0.9;
/// Fewer requests show nothing.
const REQUESTS_MIN: usize = 10;

const CAUSE: &str = "Likely cause: it is instrumented twice, or loses its context between threads";

/// What one service has recorded.
#[derive(Default)]
struct Recorded {
    /// The start of each request, and the end of its longest span; ns.
    requests: Vec<(u64, u64)>,
    outlasted: usize,
    /// The starts of the queries without a parent.
    loose: Vec<u64>,
}

/// A warning for each service with such a sign in at least half of its requests.
pub(super) fn warnings(requests: &Requests, spans: &Spans) -> Vec<Note> {
    let mut by_service: SortedMap<Symbol, Recorded> = SortedMap::new();
    for request in requests.list.iter().filter(|request| request.origin != Origin::Leaf) {
        let span = requests.span(request);
        let own = by_service.entry(span.service).or_default();
        if span.kind == Kind::Server && !span.is_health_check() {
            let longest = requests.spans[request.longest as usize].duration;
            own.requests.push((span.start, span.start + longest));
            own.outlasted += usize::from(longest / OUTLASTED_FACTOR > span.duration);
        } else if request.origin == Origin::Root && spans.is_query(span) {
            own.loose.push(span.start);
        }
    }

    let warning = |(service, mut own): (Symbol, Recorded)| {
        let enough = own.requests.len().div_ceil(2).max(REQUESTS_MIN);
        let mut signs = Vec::new();
        if own.outlasted >= enough {
            signs.push(format!("{} server spans end early", own.outlasted));
        }
        let loose = own.loose.len();
        if loose >= enough && own.loose_during_requests() as f64 >= DURING_SHARE_MIN * loose as f64
        {
            signs.push(format!("{loose} queries lack a parent"));
        }
        let text = format!("in {}, {}. {CAUSE}", spans.name(service), signs.join(" and "));
        (!signs.is_empty()).then(|| Note::new(NoteKind::Warning, text, None))
    };
    by_service.into_iter().filter_map(warning).collect()
}

impl Recorded {
    fn loose_during_requests(&mut self) -> usize {
        self.requests.sort_unstable();
        let mut latest = 0;
        for (_, end) in &mut self.requests {
            latest = latest.max(*end);
            *end = latest;
        }
        let is_during = |at: &&u64| {
            let begun = self.requests.partition_point(|(start, _)| start <= *at);
            self.requests[..begun].last().is_some_and(|(_, end)| end > *at)
        };
        self.loose.iter().filter(is_during).count()
    }
}
