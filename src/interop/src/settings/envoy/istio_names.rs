//! The services behind the clusters that Istio generates, as a dump of a sidecar shows them.

use hms_machine::sorted::{SortedMap, SortedSet};

use crate::settings::names;

/// The service of each cluster that gets calls; empty if Istio has not named the clusters.
#[derive(Clone, Default)]
pub(super) struct IstioNames(SortedMap<String, String>);

/// The host in `outbound|PORT|SUBSET|HOST`.
fn host(cluster: &str) -> Option<&str> {
    cluster.strip_prefix("outbound|")?.splitn(3, '|').nth(2)
}

impl IstioNames {
    /// The ports and subsets of a host are one service. Namesakes in two namespaces stay apart.
    pub(super) fn new(clusters: &SortedSet<&str>) -> IstioNames {
        let mut namesakes: SortedMap<&str, SortedSet<&str>> = SortedMap::new();
        for host in clusters.iter().copied().filter_map(host) {
            namesakes.entry(names::short(host)).or_default().insert(host);
        }
        let entry = |cluster: &str| {
            let host = host(cluster)?;
            let short = names::short(host);
            let service = if namesakes[short].len() == 1 { short } else { host };
            Some((cluster.to_owned(), service.to_owned()))
        };
        IstioNames(clusters.iter().copied().filter_map(entry).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The service of a cluster; `None` for a sidecar's own, such as `inbound|80||`.
    pub(super) fn service(&self, cluster: &str) -> Option<String> {
        if self.is_empty() { Some(cluster.to_owned()) } else { self.0.get(cluster).cloned() }
    }
}
