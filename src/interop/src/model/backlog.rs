//! Finds the queue in front of a server whose spans begin only when a worker takes a request.
//!
//! Under gunicorn or uWSGI, a request waits in the backlog of a socket, where no span sees it. But the
//! worker that ends one request then begins the next at once. Such *handovers* show the queue, their
//! level shows the workers, and their gaps show the time that a worker needs outside the spans.

use hms_machine::sorted::SortedMap;

use super::times::quantile;
use super::visits::{Visit, Visits};
use crate::traces::{Runtime, Symbol};

/// The gaps that are tried as handovers, as shares of the mean time between a replica's requests.
const WINDOWS: [f64; 4] = [0.025, 0.05, 0.1, 0.2];
/// Handovers must exceed what chance gives by this many standard deviations, and by this factor.
const DEVIATIONS_MIN: f64 = 4.0;
const FACTOR_MIN: f64 = 2.0;
/// If more of the ends at the highest level are handovers, a load test waits for its responses.
const HANDOVER_SHARE_MAX: f64 = 0.85;

/// A queue that the traces lack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Backlog {
    /// The servers that the spans tell apart.
    pub(crate) servers: u32,
    /// The workers of each, if only the highest level of requests in progress has handovers.
    pub(crate) workers: Option<u32>,
    /// The time for which a request holds its worker outside its span; ns. 0 if it is not known.
    pub(crate) outside: u64,
}

/// The end of a request.
struct End {
    /// Whether its server had its most requests in progress.
    is_full: bool,
    /// The time to the next start there; ns.
    gap: f64,
    /// The mean time between the starts there; ns.
    spacing: f64,
}

/// The backlogs, by service. The visits there get the time that their spans lack.
pub(super) fn find(visits: &mut Visits) -> SortedMap<Symbol, Backlog> {
    let (entries, called) = visits.list.split_at_mut(visits.entries);
    let mut by_service: SortedMap<Symbol, Vec<&mut Visit>> = SortedMap::new();
    for visit in entries.iter_mut().filter(|visit| visit.instance.runtime != Some(Runtime::Tasks)) {
        by_service.entry(visit.service).or_default().push(visit);
    }
    // The span of a caller includes the wait, and the limit may be that of its own workers.
    for visit in called {
        by_service.remove(&visit.service);
    }

    let mut found = SortedMap::new();
    for (service, visits) in by_service {
        let Some(backlog) = Backlog::of(&visits) else { continue };
        for visit in visits {
            visit.duration += backlog.outside;
            visit.gap += backlog.outside;
        }
        found.insert(service, backlog);
    }
    found
}

impl Backlog {
    fn of(visits: &[&mut Visit]) -> Option<Backlog> {
        let mut by_server: SortedMap<_, Vec<(u64, u64)>> = SortedMap::new();
        for visit in visits {
            let span = (visit.start, visit.start + visit.duration.max(1));
            by_server.entry((visit.instance.replica, visit.port)).or_default().push(span);
        }
        let servers = by_server.len() as u32;
        let mut ends = Vec::new();
        let levels =
            Vec::from_iter(by_server.into_values().map(|spans| add_ends(spans, &mut ends)));
        // One client that sends its requests in a row looks like a single worker.
        if levels == [1] {
            return None;
        }

        let (full, others): (Vec<&End>, Vec<&End>) = ends.iter().partition(|end| end.is_full);
        let mut gaps = handovers(&full);
        if gaps.len() as f64 > HANDOVER_SHARE_MAX * full.len() as f64 {
            return None;
        }
        let has_others = !handovers(&others).is_empty();
        let most = levels.into_iter().max()?;
        match (gaps.is_empty(), has_others) {
            (true, false) => None,
            (_, true) => Some(Backlog { servers, workers: None, outside: 0 }),
            (false, false) => Some(Backlog {
                servers,
                workers: Some(most),
                outside: quantile(&mut gaps, 0.5) as u64,
            }),
        }
    }
}

/// Adds the ends of one server's spans, and returns the most that overlap.
fn add_ends(spans: Vec<(u64, u64)>, all: &mut Vec<End>) -> u32 {
    let (mut starts, mut ends): (Vec<u64>, Vec<u64>) = spans.into_iter().unzip();
    starts.sort_unstable();
    ends.sort_unstable();
    let spacing = (starts[starts.len() - 1] - starts[0]) as f64 / starts.len() as f64;

    let begun = Vec::from_iter(ends.iter().map(|end| starts.partition_point(|start| start < end)));
    let most = begun.iter().enumerate().map(|(ended, begun)| begun - ended).max().unwrap_or(0);
    let mut is_refilling = false;
    for (ended, (end, begun)) in ends.iter().zip(&begun).enumerate() {
        let Some(next) = starts.get(*begun) else { break };
        // A start counts once: for the first of the ends before it.
        if !is_refilling {
            all.push(End { is_full: begun - ended == most, gap: (next - end) as f64, spacing });
        }
        is_refilling = ends.get(ended + 1).is_some_and(|later| later <= next)
            && ((next - end) as f64) < WINDOWS[WINDOWS.len() - 1] * spacing;
    }
    most as u32
}

/// The gaps of the handovers among some ends; none if chance explains them. By chance, a start is as
/// likely in a short window after an end as in the next window of that length.
fn handovers(ends: &[&End]) -> Vec<f64> {
    let within = |share: f64| ends.iter().filter(move |end| end.gap <= share * end.spacing);
    let deviations = |window: f64| {
        let soon = within(window).count() as f64;
        let later = within(2.0 * window).count() as f64 - soon;
        if soon > FACTOR_MIN * later { (soon - later) / (soon + later).sqrt() } else { 0.0 }
    };
    let clearest =
        WINDOWS.into_iter().max_by(|one, other| deviations(*one).total_cmp(&deviations(*other)));
    let window = clearest.filter(|window| deviations(*window) >= DEVIATIONS_MIN);
    window.into_iter().flat_map(within).map(|end| end.gap).collect()
}
