//! Finds the queue in front of a server whose spans begin only when a worker takes a request.
//!
//! Under gunicorn or uWSGI, a request waits in the backlog of a socket, where no span sees it. But the
//! worker that ends one request then begins the next after a nearly constant gap. Such *handovers* show
//! the queue, and their level shows the workers. The gap is what a worker does outside the spans, such
//! as a rollback.

use hms_machine::sorted::SortedMap;
use hms_machine::statistics::average;

use super::times::quantile;
use super::visits::{Visit, Visits};
use crate::traces::{Instance, Runtime, Symbol};

/// Handovers are a spike among the gaps between an end and the next start. These widths are tried, up
/// to a longest gap; all as shares of the mean time between a server's requests.
const WIDTHS: [f64; 4] = [0.0125, 0.025, 0.05, 0.1];
const GAP_MAX: f64 = 0.4;
/// Requests at a fixed pace give spikes too. The times between random ones differ from their mean
/// by more than this share of it.
const VARIATION_MIN: f64 = 0.4;
/// Handovers must exceed what chance gives by this many standard deviations, and by this factor.
const DEVIATIONS_MIN: f64 = 4.0;
const FACTOR_MIN: f64 = 2.0;
/// If more of all ends are handovers at the highest level, a load test waits for its responses.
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
        if is_load_test(visits) {
            return None;
        }
        let mut by_server: SortedMap<_, Vec<(u64, u64)>> = SortedMap::new();
        for visit in visits {
            // Processes that share a host and a port are the workers of one server.
            let Instance { replica, process, host, .. } = visit.instance;
            let name = if replica == process { host } else { replica };
            by_server.entry((name, visit.port)).or_default().push(span_of(visit));
        }
        let servers = by_server.len() as u32;
        let mut ends = Vec::new();
        let levels =
            Vec::from_iter(by_server.into_values().map(|spans| add_ends(spans, &mut ends)));
        let (full, others): (Vec<&End>, Vec<&End>) = ends.iter().partition(|end| end.is_full);
        let mut gaps = handovers(&full);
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
    for (ended, (end, begun)) in ends.iter().zip(&begun).enumerate() {
        let Some(next) = starts.get(*begun) else { break };
        all.push(End { is_full: begun - ended == most, gap: (next - end) as f64, spacing });
    }
    most as u32
}

fn span_of(visit: &Visit) -> (u64, u64) {
    (visit.start, visit.start + visit.duration.max(1))
}

/// Whether requests come at a fixed pace, or each as soon as a client has its last response.
fn is_load_test(visits: &[&mut Visit]) -> bool {
    let mut starts = Vec::from_iter(visits.iter().map(|visit| visit.start));
    starts.sort_unstable();
    let times = starts.array_windows().map(|[start, next]| (next - start) as f64);
    let mean = average(times.clone());
    let is_random = average(times.map(|time| (time - mean).abs())) > VARIATION_MIN * mean;

    let mut ends = Vec::new();
    let most = add_ends(visits.iter().map(|visit| span_of(visit)).collect(), &mut ends);
    let full = Vec::from_iter(ends.iter().filter(|end| end.is_full));
    !is_random
        || most == 1
        || handovers(&full).len() as f64 > HANDOVER_SHARE_MAX * ends.len() as f64
}

/// The gaps of the handovers among some ends; none if chance explains them. By chance, a start is as
/// likely in a short window after an end as in the windows beside it.
fn handovers(ends: &[&End]) -> Vec<f64> {
    let mut shares = Vec::from_iter(ends.iter().map(|end| end.gap / end.spacing));
    shares.sort_unstable_by(f64::total_cmp);
    let below = |limit: f64| shares.partition_point(|share| *share < limit) as f64;
    let deviations = |&(from, width): &(f64, f64)| {
        let [before, within, after] = [-1.0, 0.0, 1.0]
            .map(|step| below(from + (step + 1.0) * width) - below(from + step * width));
        let beside = before.max(after);
        if within > FACTOR_MIN * beside {
            (within - beside) / (within + beside).sqrt()
        } else {
            0.0
        }
    };

    let windows = WIDTHS.into_iter().flat_map(|width| {
        let starts = (0..).map(move |step| (f64::from(step) * width / 2.0, width));
        starts.take_while(|(from, _)| *from < GAP_MAX)
    });
    let clearest = windows.max_by(|one, other| deviations(one).total_cmp(&deviations(other)));
    let Some((from, width)) = clearest.filter(|window| deviations(window) >= DEVIATIONS_MIN) else {
        return Vec::new();
    };
    let within = ends.iter().filter(|end| (from..from + width).contains(&(end.gap / end.spacing)));
    within.map(|end| end.gap).collect()
}
