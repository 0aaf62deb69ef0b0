//! Whether service could be restored: memory for what went down, and its state within reach.

use hms_machine::sort::SharedSort;
use hms_machine::{AgentId, Instant, NodeId};
use hms_sim::world::{TraceKind, TraceRow};
use hms_stack::supervisor::placement;

use super::{Evidence, Incident};
use crate::timeline::memory_left;

/// Whether some host that works has memory for the largest agent that the fault took down.
pub(super) fn possible(incident: &Incident, evidence: &Evidence<'_>) -> bool {
    let memory = |service: usize| evidence.scenario.services[service].memory.base;
    let needed = incident
        .downed
        .iter()
        .map(|agent| memory(evidence.places.agents[agent.index()].service.index()))
        .max();
    let Some(needed) = needed else { return true };
    let at = incident.detected.unwrap_or(incident.start);
    memory_left(evidence.scenario, evidence.places, evidence.trace, at)
        .into_iter()
        .flatten()
        .any(|left| left >= needed)
}

/// From when on, at the first detection or later, the state of all that was taken down was within
/// reach (see [`Incident::reachable`]).
pub(super) fn reachable(incident: &Incident, evidence: &Evidence<'_>) -> Option<Instant> {
    let from = incident.detected.unwrap_or(incident.start);
    let needs: Vec<Need> = incident
        .downed
        .iter()
        .filter_map(|agent| Need::new(*agent, incident.start, evidence))
        .collect();
    let works = &evidence.timeline.works;
    let begins = works.iter().flatten().map(|stretch| stretch.from).filter(|begin| *begin > from);
    let mut instants: Vec<Instant> = std::iter::once(from).chain(begins).collect();
    instants.shared_sort();
    let works_at = |node: NodeId, at: Instant| {
        works[node.index()].iter().any(|stretch| stretch.from <= at && at < stretch.until)
    };
    let mut all_met = from;
    for need in &needs {
        let met = instants.iter().copied().find(|at| need.is_met(|node| works_at(node, *at)))?;
        all_met = all_met.max(met);
    }
    Some(all_met)
}

/// The host on which an agent went down: before `start` if it was still down then, or else next.
fn last_host(agent: AgentId, start: Instant, trace: &[TraceRow]) -> Option<NodeId> {
    for row in trace.iter().rev().filter(|row| row.at <= start) {
        match row.kind {
            TraceKind::AgentDown { agent: down, node, .. } if down == agent => return Some(node),
            TraceKind::AgentReady { agent: ready, .. } if ready == agent => break,
            _ => {}
        }
    }
    trace.iter().filter(|row| row.at >= start).find_map(|row| match row.kind {
        TraceKind::AgentDown { agent: down, node, .. } if down == agent => Some(node),
        _ => None,
    })
}

/// What a start of an agent that was taken down needs in order to have its state.
struct Need {
    /// Where it ran: what is on that disk is enough.
    home: NodeId,
    /// The hosts that keep its state.
    replicas: Vec<NodeId>,
    /// How many of those hosts have to respond.
    asked: usize,
}

impl Need {
    /// `None` where any start will do: without state, or where acknowledgements do not wait for a
    /// quorum.
    fn new(agent: AgentId, start: Instant, evidence: &Evidence<'_>) -> Option<Need> {
        let Evidence { scenario, places, persistence, trace, .. } = *evidence;
        scenario.services[places.agents[agent.index()].service.index()].journal.as_ref()?;
        if !persistence.replicates() {
            return None;
        }
        let home = last_host(agent, start, trace)?;
        let zones =
            scenario.cluster.hosts.iter().map(|host| scenario.cluster.racks[host.rack].zone as u32);
        let hosts: Vec<(NodeId, u32)> =
            zones.enumerate().map(|(index, zone)| (NodeId::from_index(index), zone)).collect();
        let rack_of = |host: NodeId| scenario.cluster.hosts[host.index()].rack as u32;
        let replicas =
            placement::state_replicas_over_racks(agent, &hosts, persistence.replicas(), rack_of);
        let asked = persistence.answers(replicas.len());
        Some(Need { home, replicas, asked })
    }

    fn is_met(&self, works: impl Fn(NodeId) -> bool) -> bool {
        works(self.home)
            || self.replicas.iter().filter(|replica| works(**replica)).count() >= self.asked
    }
}
