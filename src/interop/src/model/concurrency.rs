//! What a service's language and the overlaps of its own spans say about its workers.

use hms_machine::sorted::SortedMap;

use super::evidence::common;
use super::identity::running;
use super::times::{most_at_once, open_at_each_start};
use super::visits::Visit;
use crate::traces::Runtime;

/// Of two processes with threads, one would have taken two requests in so many crowded moments, but
/// for a chance of 3 %.
const CROWDED_MOMENTS: usize = 5;

/// How many requests a service was seen to serve at once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Concurrency {
    /// The runtime, if all spans that name one agree.
    pub(crate) runtime: Option<Runtime>,
    /// The processes that run at one time, if its spans name them.
    pub(crate) processes: Option<u32>,
    /// The most in one process or replica; 0 if the spans name neither.
    pub(super) most_in_one: u32,
    /// The most in the whole service, and what it has reached in [`CROWDED_MOMENTS`].
    most: u32,
    often: u32,
}

impl Concurrency {
    pub(super) fn of(visits: &[Visit]) -> Concurrency {
        let own_span = |visit: &Visit| (visit.start, visit.duration - visit.gap);
        let mut by_instance: SortedMap<_, Vec<_>> = SortedMap::new();
        for visit in visits.iter().filter(|visit| visit.instance.replica > 0) {
            by_instance.entry(visit.instance).or_default().push(own_span(visit));
        }
        let in_each = by_instance.into_values().map(|spans| most_at_once(spans.into_iter()));
        let mut in_all = open_at_each_start(visits.iter().map(own_span));
        in_all.sort_unstable();
        Concurrency {
            runtime: common(visits.iter().filter_map(|visit| visit.instance.runtime)),
            processes: running(visits, |visit| visit.instance.process.into()),
            most_in_one: in_each.max().unwrap_or(0),
            most: in_all.last().copied().unwrap_or(0),
            often: in_all.into_iter().nth_back(CROWDED_MOMENTS - 1).unwrap_or(0),
        }
    }

    /// The fewest workers with which each of so many replicas could have written these spans.
    pub(crate) fn fewest_workers(&self, replicas: u32) -> u32 {
        let processes = self.processes.map_or(1, |all| all / replicas).max(1);
        (processes * self.most_in_one).max(self.most.div_ceil(replicas)).max(1)
    }

    /// The processes of each replica, if it has several, and they serve one request at a time even
    /// when there are more requests than replicas.
    pub(crate) fn worker_processes(&self, replicas: u32) -> Option<u32> {
        let all = self.processes.filter(|all| *all > replicas && all.is_multiple_of(replicas))?;
        (self.most_in_one == 1 && self.often > replicas).then_some(all / replicas)
    }
}
