//! Settings under which Kubernetes waits for ever. No request fails then, so no objective shows it.

use hms_scenario::model::{Cluster, Domain, Scenario, Service};
use hms_stack::Configuration;
use hms_stack::supervisor::deployment::{AntiAffinity, BudgetKind};

/// What cannot go on for a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blockage {
    /// Its name.
    pub service: String,
    /// What waits.
    pub kind: BlockageKind,
}

/// What waits for ever.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BlockageKind {
    /// There are more replicas than places.
    Replica,
    /// The surge pod has no place, and no old pod may go first.
    Release,
    /// The budget allows no eviction.
    Drain,
}

impl Blockage {
    /// A clause with its cause.
    pub fn cause(&self) -> String {
        let service = &self.service;
        match self.kind {
            BlockageKind::Replica => format!(
                "a replica of {service} can stay Pending: its anti-affinity leaves it no place"
            ),
            BlockageKind::Release => format!(
                "a release of {service} can wait for ever: without a spare node or zone, its \
                 anti-affinity leaves a surge pod no place"
            ),
            BlockageKind::Drain => format!(
                "a drain waits for ever: the disruption budget of {service} allows no eviction"
            ),
        }
    }

    /// What to do about it.
    pub fn fix(&self) -> &'static str {
        match self.kind {
            BlockageKind::Replica => "Lower `replicas`, or state more nodes or zones",
            BlockageKind::Release => "Set `maxUnavailable: 1`, or state more nodes or zones",
            BlockageKind::Drain => "Give the budget `maxUnavailable: 1`",
        }
    }
}

impl std::fmt::Display for Blockage {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{}. {}", self.cause(), self.fix())
    }
}

/// The blockages of an [effective](super::effective_scenario) scenario, with the fewest nodes of each range.
pub fn blockages(scenario: &Scenario) -> Vec<Blockage> {
    let mut found = Vec::new();
    for service in &scenario.services {
        for kind in kinds(service, &scenario.cluster) {
            found.push(Blockage { service: service.name.clone(), kind });
        }
    }
    found
}

/// Whether a stack has any anti-affinity or budget. A search asks this for each candidate.
pub(super) fn may_block(stack: &Configuration) -> bool {
    let mut names = stack.overrides.tables().iter().flat_map(|table| table.settings.keys());
    stack.deployment.anti_affinity != AntiAffinity::None
        || stack.deployment.budget != BudgetKind::None
        || names.any(|name| matches!(*name, "deployment.anti_affinity" | "deployment.budget"))
}

fn kinds(service: &Service, cluster: &Cluster) -> Vec<BlockageKind> {
    let deployment = service.server.deployment;
    let fewest = service.fewest_replicas() as usize;
    let mut kinds = Vec::new();
    if let Some(domain) = deployment.constraints.anti_affinity {
        let domains = match domain {
            Domain::Node => cluster.hosts.len(),
            Domain::Zone => cluster.zones.len(),
        };
        let places = domains.min(service.server.node_pool.unwrap_or(u32::MAX) as usize);
        if fewest > places {
            kinds.push(BlockageKind::Replica);
        }
        // Pending replicas use up the unavailable ones.
        let full = places.max(fewest);
        if full <= service.most_replicas() as usize
            && deployment.strategy.is_some_and(|strategy| strategy.limits(full).1 <= full - places)
        {
            kinds.push(BlockageKind::Release);
        }
    }
    let budget = deployment.eviction.and_then(|eviction| eviction.budget);
    if budget.is_some_and(|budget| budget.desired(fewest) >= fewest) {
        kinds.push(BlockageKind::Drain);
    }
    kinds
}
