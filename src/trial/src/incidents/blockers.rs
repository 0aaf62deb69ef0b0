//! The times in which recovery is blocked: a whole service has an injected outage, which each new
//! process has too, or no host reaches a majority, which moves and replicated writes need. A link
//! with injected loss or throttling does not count for a majority: if every quorum needs such a link,
//! no recovery avoids it.
//!
//! They follow from the faults and the boot times alone, so they are the same for every stack. They
//! are no proof: a service that needs no quorum can be mitigated without a majority.

use std::ops::Range;

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{Duration, Instant, NodeId};
use hms_scenario::model::{Cluster, FaultKind, LinkFault};
use hms_sim::faults::{ScheduledFault, Victims};
use hms_sim::network::{LinkSet, blocked_links};
use hms_sim::world::TraceKind;

use super::Incident;
use crate::Outcome;

/// A fault counts as blocked if a blocker is present this soon after its start: the target of the
/// time to mitigate.
const SOON: Duration = Duration::from_secs(5);
/// Faults of at most this share of the calls or messages cause no outage.
const HARMLESS: f64 = 0.01;
/// Bytes a second below which a throttled link has an effect (see `first_effect`).
const THROTTLED: u64 = 3_000_000;
/// In a large cluster, only about this many hosts are tried as the one that reaches a majority.
/// Chosen by hand, so that the time does not grow with the square of the hosts.
const HOSTS_TRIED: usize = 64;

/// The times of a run with an injected outage of a service, or without a majority of the hosts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Blockers(Vec<Range<Instant>>);

impl Blockers {
    /// Reads them from a run on this cluster.
    pub fn new(cluster: &Cluster, outcome: &Outcome) -> Self {
        let hosts = || (0..cluster.hosts.len()).map(NodeId::from_index);
        let absences: Vec<_> = hosts().map(|host| cluster.absences(host)).collect();
        let mut stopped = SortedSet::new();
        let mut outages = SortedSet::new();
        let mut link_faults = SortedMap::new();
        let mut periods = Vec::new();
        let mut since = None;
        for rows in outcome.recorder.trace.chunk_by(|row, next| row.at == next.at) {
            let mut has_changed = false;
            for row in rows {
                has_changed |= match row.kind {
                    TraceKind::NodeDown(host) | TraceKind::NodePaused(host) => stopped.insert(host),
                    TraceKind::NodeUp(host) | TraceKind::NodeResumed(host) => stopped.remove(&host),
                    TraceKind::FaultBegan(id) => match outcome.schedule.get(id) {
                        ScheduledFault { kind: FaultKind::Outage { severity }, .. }
                            if severity.get() > HARMLESS =>
                        {
                            outages.insert(id)
                        }
                        fault => failing_links(fault, absences.len())
                            .is_some_and(|links| link_faults.insert(id, links).is_none()),
                    },
                    TraceKind::FaultEnded(id) => {
                        outages.remove(&id) || link_faults.remove(&id).is_some()
                    }
                    _ => false,
                };
            }
            if !has_changed {
                continue;
            }
            let now = rows[0].at;
            let members = hosts().filter(|host| {
                !absences[host.index()].iter().any(|absence| absence.contains(&now))
            });
            let working: Vec<_> = members.clone().filter(|host| !stopped.contains(host)).collect();
            let is_linked = |host, peer| {
                !link_faults.values().any(|fails| fails(host, peer) || fails(peer, host))
            };
            if outages.is_empty() && has_majority(&working, members.count(), is_linked) {
                periods.extend(since.take().map(|since| since..now));
            } else {
                since.get_or_insert(now);
            }
        }
        periods.extend(since.map(|since| since..Instant::MAX));
        Blockers(periods)
    }

    /// From the start of a fault to the end of the blockers that are present in its first five
    /// seconds, or to the end of the run; `None` if there is none.
    pub fn time_left(&self, incident: &Incident, run: Duration) -> Option<Duration> {
        let begun =
            self.0.partition_point(|period| period.start < incident.start.saturating_add(SOON));
        let last = self.0[..begun].last().filter(|period| period.end > incident.start)?;
        Some(last.end.min(Instant::ZERO + run).saturating_since(incident.start))
    }
}

/// Whether a fault affects the link from one host to another.
type Links = Box<dyn Fn(NodeId, NodeId) -> bool>;

/// The links on which a fault loses or holds messages; `None` if it is not of such a kind.
fn failing_links(fault: &ScheduledFault, hosts: usize) -> Option<Links> {
    match &fault.kind {
        FaultKind::Partition(shape) => Some(Box::new(blocked_links(shape, hosts))),
        FaultKind::Link(link) if is_severe(link) => {
            let links = match &fault.victims {
                Victims::Links { from, to, both } => LinkSet::between(from, to, *both),
                Victims::Nodes(nodes) => LinkSet::touching(nodes, hosts),
                Victims::Cluster => return Some(Box::new(|from, to| from != to)),
                // Where replicas run depends on the stack.
                Victims::Agents(_) | Victims::Service(_) | Victims::Load(_) => return None,
            };
            Some(Box::new(move |from, to| from != to && links.contains(from, to)))
        }
        _ => None,
    }
}

fn is_severe(fault: &LinkFault) -> bool {
    match fault {
        LinkFault::Loss { share } | LinkFault::Corrupt { share } => share.get() > HARMLESS,
        LinkFault::Throttle { bandwidth } => *bandwidth <= THROTTLED,
        LinkFault::Clog => true,
        LinkFault::Latency { .. } | LinkFault::Duplicate { .. } | LinkFault::Reorder { .. } => {
            false
        }
    }
}

/// Whether a working host is linked to more than half of all `members`, itself included.
fn has_majority(
    working: &[NodeId],
    members: usize,
    is_linked: impl Fn(NodeId, NodeId) -> bool,
) -> bool {
    // An odd step does not skip a side that has every second host.
    let mut tried = working.iter().step_by((working.len() / HOSTS_TRIED) | 1);
    tried.any(|host| 2 * working.iter().filter(|peer| is_linked(*host, **peer)).count() > members)
}
