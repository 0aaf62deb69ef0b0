//! Makes agents the second choice of callers while failed links may keep them from serving.
//!
//! - **Probation.** Links that have just failed often fail again. If callers returned at once, each
//!   new failure would cost the calls that are made until it is detected. So the agents of a host
//!   whose heartbeats were lost are avoided for `links.probation`.
//! - **Cut-off agents.** Callers outside a partition, such as ingress nodes, miss no heartbeat. So
//!   each host tells them which of its agents depend on hosts that it suspects or has on probation.
//!
//! This changes only where calls go: recoveries and moves take no notice of it.

use hms_machine::{AgentId, Duration, Instant, NodeId, ServiceId};

use super::cluster_view::ClusterView;
use super::message::Beat;
use super::peers::Standing;
use super::{Node, state};
use crate::Configuration;
use crate::collections::VecMap;

/// Heartbeats in a row that must be lost for a probation. Two are often lost by chance on a lossy
/// network, where all hosts are equally bad.
const LOST_LEAST: u64 = 3;

/// The agents that callers avoid because of failed links.
#[derive(Clone, Debug, Default)]
pub(crate) struct FailedLinks {
    /// The hosts on probation, and until when.
    probations: VecMap<NodeId, Instant>,
    /// By host, this one included; no list is empty.
    cut_off: VecMap<NodeId, Vec<AgentId>>,
}

impl FailedLinks {
    #[inline]
    pub(crate) fn avoids_any(&self) -> bool {
        self.probations.len() + self.cut_off.len() > 0
    }

    #[inline]
    pub(crate) fn avoids(&self, agent: AgentId, host: NodeId) -> bool {
        self.avoids_any()
            && (self.probations.contains_key(&host) || self.cut_off_at(host).contains(&agent))
    }

    pub(super) fn cut_off_at(&self, host: NodeId) -> &[AgentId] {
        self.cut_off.get(&host).map_or(&[], Vec::as_slice)
    }

    /// Returns the agents that were cut off there before.
    pub(super) fn set_cut_off(&mut self, host: NodeId, agents: Vec<AgentId>) -> Vec<AgentId> {
        let before = match agents.is_empty() {
            true => self.cut_off.remove(&host),
            false => self.cut_off.insert(host, agents),
        };
        before.unwrap_or_default()
    }
}

impl ClusterView<'_> {
    /// The standing of an agent for callers: at best degraded while it is avoided for failed links.
    #[inline]
    pub(super) fn standing_for_calls(self, agent: AgentId) -> Standing {
        let (standing, links) = (self.peers.standing(agent), &self.peers.failed_links);
        let old_host = self.peers.old_host(agent);
        let standing = old_host.map_or(standing, |host| self.peers.well(host));
        let host = || old_host.unwrap_or_else(|| self.assignments.node_of(agent));
        let is_avoided = links.avoids_any() && links.avoids(agent, host());
        if is_avoided { standing.max(Standing::Degraded) } else { standing }
    }

    /// Whether a service has an agent that takes calls and is not avoided for failed links.
    fn reaches(self, service: ServiceId) -> bool {
        self.directory.services[service.index()].agents.iter().any(|agent| {
            self.peers.standing(*agent) != Standing::Out
                && !self.peers.failed_links.avoids(*agent, self.assignments.node_of(*agent))
        })
    }

    /// Whether a local agent needs failed links to acknowledge a write, or for a required call.
    fn is_cut_off(self, agent: AgentId) -> bool {
        let ClusterView { configuration, directory, peers, assignments } = self;
        let (service, probations) =
            (directory.agents[agent.index()].service, &peers.failed_links.probations);
        let is_steady = |host| !peers.suspects(host) && !probations.contains_key(&host);
        // Without a probation, an agent that lacks its quorum is not ready anyway.
        let lacks_quorum = probations.len() > 0
            && directory.services[service.index()].stateful
            && !state::is_within_reach(agent, configuration, assignments, is_steady);
        lacks_quorum || directory.callees(service).iter().any(|callee| !self.reaches(*callee))
    }
}

impl Node {
    /// Takes a heartbeat, before which `lost` others were lost.
    #[inline]
    pub(super) fn note_links(&mut self, host: NodeId, beat: &Beat, lost: u64, now: Instant) {
        if lost >= LOST_LEAST && self.avoids_failed_links() {
            let until = now.saturating_add(self.configuration.links.probation);
            self.peers.failed_links.probations.insert(host, until);
        }
        if !beat.cut_off.is_empty() || self.peers.failed_links.avoids_any() {
            self.end_probations(now);
            self.report_cut_off(host, beat.cut_off.clone());
        }
    }

    /// Finds the local agents that are cut off, for the next heartbeat.
    pub(super) fn find_cut_off(&mut self, now: Instant) {
        // In a larger ring, callers would prefer hosts that are just as cut off but do not know it.
        if !self.watch.monitors_all() {
            return;
        }
        self.end_probations(now);
        // While all links of this host work, no other host reaches more replicas than it does.
        let has_failed_links = self.avoids_failed_links()
            && (self.peers.failed_links.probations.len() > 0 || self.peers.suspected().of_them > 0);
        let Node { recovery, configuration, directory, peers, assignments, .. } = &*self;
        let view = ClusterView { configuration, directory, peers, assignments };
        if has_failed_links || peers.failed_links.avoids_any() {
            let agents = recovery.ready().filter(|one| has_failed_links && view.is_cut_off(*one));
            self.report_cut_off(self.id, agents.collect());
        }
    }

    fn avoids_failed_links(&self) -> bool {
        let Configuration { links, balancing, .. } = &*self.configuration;
        links.enabled && links.probation > Duration::ZERO && balancing.discovery
    }

    #[cold]
    fn report_cut_off(&mut self, host: NodeId, agents: Vec<AgentId>) {
        let before = self.peers.failed_links.set_cut_off(host, agents);
        self.return_to(&before, host);
    }

    fn end_probations(&mut self, now: Instant) {
        let mut ended = Vec::new();
        self.peers.failed_links.probations.retain(|host, until| {
            ended.extend((*until <= now).then_some(*host));
            *until > now
        });
        for host in ended {
            let agents = self.assignments.agents_of(host).into_owned();
            self.return_to(&agents, host);
        }
    }

    /// Forgets the calls to those of these agents that are no longer avoided. Their last calls are
    /// from the time of the failure, and would get them ejected now.
    fn return_to(&mut self, agents: &[AgentId], host: NodeId) {
        for agent in agents.iter().filter(|agent| !self.peers.failed_links.avoids(**agent, host)) {
            self.calls.forget_samples(*agent, &self.directory);
        }
    }
}
