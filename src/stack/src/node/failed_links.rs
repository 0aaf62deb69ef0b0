//! Passes heartbeats and timeouts to [`crate::beliefs::failed_links`].

use hms_machine::{AgentId, Cause, Duration, Instant, NodeId};

use super::message::Beat;
use super::{Cx, Node};
use crate::Configuration;
use crate::beliefs::failed_links::Reach;
use crate::beliefs::routes::Routes;
use crate::supervisor::state;

impl Node {
    /// Takes a heartbeat, before which `lost` others were lost.
    #[inline]
    pub(super) fn note_links(&mut self, host: NodeId, beat: &Beat, lost: u64, now: Instant) {
        let is_lossy = lost > 0
            && self.peers.failed_links.count_losses(
                (host, self.watch.hosts_heard()),
                lost,
                beat.period,
                now,
            );
        if (is_lossy || beat.has_lossy_link) && self.avoids_failed_links() {
            let until = now.saturating_add(self.configuration.links.probation);
            self.peers.failed_links.probations.insert(host, until);
        }
        if !beat.cut_off.is_empty() || self.peers.failed_links.avoids_any() {
            self.end_probations(now);
            self.report_cut_off(host, beat.cut_off.clone());
        }
    }

    /// An attempt at an agent has timed out.
    #[cold]
    pub(super) fn check_unresponsive(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let host = self.peers.old_host(agent).unwrap_or_else(|| self.assignments.node_of(agent));
        // On a lossy link, both signs come by chance.
        let losses = self.peers.failed_links.losses.get(&host);
        if self.avoids_failed_links()
            && losses.is_none_or(|losses| !losses.are_at_least(1, cx.now))
            && !self.peers.suspects(host)
            && !self.peers.is_absent(host)
            && !self.peers.failed_links.unresponsive.contains(&host)
            && self.watch.is_overdue(host, cx.now)
        {
            self.peers.failed_links.unresponsive.push(host);
            self.report_unresponsive(host, true, cx);
        }
    }

    /// A host was heard, or is suspected.
    #[inline]
    pub(super) fn end_unresponsive(&mut self, host: NodeId, cx: &mut Cx<'_>) {
        if self.peers.failed_links.unresponsive.contains(&host) {
            self.peers.failed_links.unresponsive.retain(|other| *other != host);
            self.report_unresponsive(host, false, cx);
        }
    }

    #[cold]
    fn report_unresponsive(&mut self, host: NodeId, is_unresponsive: bool, cx: &mut Cx<'_>) {
        self.health_checks.fault_changed(host, Cause::NodeDown, is_unresponsive, cx);
        self.update_deadlines();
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
        if !has_failed_links && !self.peers.failed_links.avoids_any() {
            return;
        }
        let before = self.peers.failed_links.set_cut_off(self.id, Vec::new());
        if has_failed_links {
            self.mark_cut_off();
        }
        self.return_to(&Vec::from_iter(before.into_iter().map(|(agent, _)| agent)), self.id);
    }

    /// Rates the local agents until nothing changes, because they may call each other.
    #[cold]
    fn mark_cut_off(&mut self) {
        loop {
            let Node { recovery, configuration, directory, peers, assignments, .. } = &*self;
            let routes = Routes { directory, peers, assignments };
            let reach = |agent| {
                routes.reach_of_local(agent, |is_reached| {
                    state::is_within_reach(agent, &configuration.state, assignments, is_reached)
                })
            };
            let rated = recovery.ready().map(|agent| (agent, reach(agent)));
            let agents: Vec<_> = rated.filter(|(_, reach)| *reach != Reach::Steady).collect();
            if agents == peers.failed_links.cut_off_at(self.id) {
                return;
            }
            self.peers.failed_links.set_cut_off(self.id, agents);
        }
    }

    fn avoids_failed_links(&self) -> bool {
        let Configuration { links, balancing, .. } = &*self.configuration;
        links.enabled && links.probation > Duration::ZERO && balancing.discovery
    }

    #[cold]
    fn report_cut_off(&mut self, host: NodeId, agents: Vec<(AgentId, Reach)>) {
        let before = self.peers.failed_links.set_cut_off(host, agents);
        self.return_to(&Vec::from_iter(before.into_iter().map(|(agent, _)| agent)), host);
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
        for agent in agents
            .iter()
            .filter(|agent| self.peers.failed_links.reach(**agent, host) == Reach::Steady)
        {
            self.calls.forget_samples(*agent, &self.directory);
        }
    }
}
