//! The filters of Kubernetes' scheduler for the pods of one service.
//!
//! Sources: the plugins `interpodaffinity` and `podtopologyspread`. A terminating pod still counts for
//! the first, and not for the second. Dead and cordoned hosts count as domains of a spread.

use hms_machine::NodeId;
use hms_machine::sorted::SortedMap;
use hms_scenario::model::{Constraints, Domain};

/// A host with its pods of the service.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Occupancy {
    pub(crate) node: NodeId,
    pub(crate) zone: u32,
    pub(crate) pods: u32,
    pub(crate) terminating: u32,
}

impl Occupancy {
    fn key(&self, domain: Domain) -> u32 {
        match domain {
            Domain::Node => self.node.0,
            Domain::Zone => self.zone,
        }
    }
}

/// The hosts that may take one more pod.
pub(crate) fn feasible(constraints: Constraints, hosts: &[Occupancy]) -> Vec<NodeId> {
    let mut left = hosts.to_vec();
    if let Some(domain) = constraints.anti_affinity {
        let pods = sums(hosts, domain, |host| host.pods + host.terminating);
        left.retain(|host| pods[&host.key(domain)] == 0);
    }
    for (domain, skew) in
        [(Domain::Node, constraints.node_skew), (Domain::Zone, constraints.zone_skew)]
    {
        let Some(skew) = skew else { continue };
        let pods = sums(hosts, domain, |host| host.pods);
        let fewest = pods.values().copied().min().unwrap_or(0);
        left.retain(|host| pods[&host.key(domain)] < fewest + skew);
    }
    left.iter().map(|host| host.node).collect()
}

fn sums(hosts: &[Occupancy], domain: Domain, count: fn(&Occupancy) -> u32) -> SortedMap<u32, u32> {
    let mut sums = SortedMap::new();
    for host in hosts {
        *sums.entry(host.key(domain)).or_default() += count(host);
    }
    sums
}
