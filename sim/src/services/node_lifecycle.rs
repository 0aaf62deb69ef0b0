//! When Kubernetes taints the hosts that it does not hear, so that their pods are evicted.
//!
//! Source: `ComputeZoneState`, `handleDisruption` and `ReducedQPSFunc` in
//! `pkg/controller/nodelifecycle`, with the default flags.

use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant, NodeId};

/// Between two taints in a zone (`--node-eviction-rate`).
const INTERVAL: Duration = Duration::from_secs(10);
/// The same in a large zone that is unhealthy (`--secondary-node-eviction-rate`).
const SLOW_INTERVAL: Duration = Duration::from_secs(100);
/// `--large-cluster-size-threshold`, which applies to each zone.
const LARGE_ZONE: usize = 50;
/// A zone is unhealthy with so many lost hosts, if they reach `--unhealthy-zone-threshold`.
const UNHEALTHY_HOSTS: usize = 3;
const UNHEALTHY_PERCENT: usize = 55;

/// The controller.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeLifecycle {
    silent_since: SortedMap<NodeId, Instant>,
    tainted_since: SortedMap<NodeId, Instant>,
    /// By zone.
    last_taints: SortedMap<u32, Instant>,
}

impl NodeLifecycle {
    /// Notes whether a host has stopped reporting.
    pub(crate) fn observe(&mut self, node: NodeId, is_silent: bool, now: Instant) {
        if is_silent {
            self.silent_since.entry(node).or_insert(now);
        } else {
            self.silent_since.remove(&node);
            self.tainted_since.remove(&node);
        }
    }

    pub(crate) fn misses_a_host(&self) -> bool {
        !self.silent_since.is_empty()
    }

    pub(crate) fn tainted_since(&self, node: NodeId) -> Option<Instant> {
        self.tainted_since.get(&node).copied()
    }

    /// Taints the hosts whose turn has come.
    pub(crate) fn taint(
        &mut self,
        zones: &SortedMap<u32, Vec<NodeId>>,
        grace: Duration,
        now: Instant,
    ) {
        let is_lost =
            |node: &&NodeId| self.silent_since.get(node).is_some_and(|since| now - *since >= grace);
        if zones.values().flatten().all(|node| is_lost(&node)) {
            // The controller takes the fault for its own.
            return self.tainted_since.clear();
        }
        for (zone, hosts) in zones {
            let lost = Vec::from_iter(hosts.iter().filter(is_lost));
            let Some(interval) = interval(lost.len(), hosts.len()) else { continue };
            let waiting = lost.into_iter().filter(|node| !self.tainted_since.contains_key(node));
            if let Some(node) = waiting.min_by_key(|node| self.silent_since[node])
                && self.last_taints.get(zone).is_none_or(|last| now - *last >= interval)
            {
                self.tainted_since.insert(*node, now);
                self.last_taints.insert(*zone, now);
            }
        }
    }
}

/// The time between two taints in a zone; `None` while there are none.
fn interval(lost: usize, hosts: usize) -> Option<Duration> {
    let is_unhealthy = lost >= UNHEALTHY_HOSTS && 100 * lost >= UNHEALTHY_PERCENT * hosts;
    if is_unhealthy && lost < hosts {
        (hosts > LARGE_ZONE).then_some(SLOW_INTERVAL)
    } else {
        Some(INTERVAL)
    }
}
