//! What a node does when a process ends, before the recovery decides.

use hms_machine::{AgentId, Duration, Exit, Instant, ServiceId};

use super::message::StackMessage;
use super::peers::Standing;
use super::{Cx, Node};
use crate::Configuration;

/// For this long, a crash counts as evidence of poison.
const RECENT: Duration = Duration::from_secs(60);

impl Node {
    /// Tells callers of a crash, and blames the requests in progress. True if one is quarantined.
    pub(super) fn on_exit(&mut self, agent: AgentId, exit: Exit, cx: &mut Cx<'_>) -> bool {
        let Configuration { health, balancing, .. } = &*self.configuration;
        let announces = health.announce_crashes && balancing.discovery && self.endpoints.is_none();
        if announces && exit != Exit::Stopped && self.last_statement.ready.contains(&agent) {
            self.watch.tell_monitors(&StackMessage::Crashed { agent }, cx);
        }
        if exit != Exit::Abnormal {
            self.requests.stopped(agent);
            return false;
        }
        self.peers.note_crash(agent, cx.now);
        let service = self.directory.agents[agent.index()].service;
        if self.requests.was_working(agent) && self.keeps_capacity(service, cx.now) {
            self.recovery.forget_restarts(agent);
        }
        self.requests.died(agent, &self.configuration, cx)
    }

    /// Whether `quarantine.keep_capacity` applies to a service. Poison reaches all of its replicas.
    /// If some stay up, the others have faults of their own, and callers are better off without them.
    fn keeps_capacity(&self, service: ServiceId, now: Instant) -> bool {
        let replicas = &self.directory.services[service.index()].agents;
        let is_affected = |agent: &&AgentId| {
            self.peers.standing(**agent) == Standing::Out
                || self
                    .peers
                    .crashed_at(**agent)
                    .is_some_and(|at| now.saturating_since(at) < RECENT)
        };
        let quarantine = &self.configuration.quarantine;
        quarantine.enabled
            && quarantine.keep_capacity
            && 5 * replicas.iter().filter(is_affected).count() > 4 * replicas.len()
    }
}
