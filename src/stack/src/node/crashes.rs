//! What a node does when a process ends, before the recovery decides.

use hms_machine::{AgentId, Duration, Exit, Instant, ServiceId};

use super::message::StackMessage;
use super::{Cx, Node};
use crate::Configuration;
use crate::beliefs::peers::Standing;

/// For this long, a crash counts as evidence of poison.
const RECENT: Duration = Duration::from_secs(60);

/// Maximum number of requests blamed for one crash while fewer than half of the replicas are up.
/// Giving up the harmless ones then costs less than another crash.
const SUSPECTS_MAX: usize = 3;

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
        if !self.requests.suspects(agent).is_empty() && self.keeps_capacity(service, cx.now) {
            self.recovery.forget_restarts(agent);
        }
        if announces && self.configuration.quarantine.enabled {
            self.announce_suspects(agent, service, cx);
        }
        self.requests.died(agent, &self.configuration, cx)
    }

    /// Tells monitors which request has probably caused a crash, before its retry causes the next.
    fn announce_suspects(&self, agent: AgentId, service: ServiceId, cx: &mut Cx<'_>) {
        let replicas = &self.directory.services[service.index()].agents;
        let is_up =
            |other: &&AgentId| **other != agent && self.peers.standing(**other) != Standing::Out;
        let others_up = replicas.iter().filter(is_up).count();
        let are_few_up = others_up > 0 && 2 * others_up < replicas.len();
        let suspects = self.requests.suspects(agent);
        if suspects.len() <= if are_few_up { SUSPECTS_MAX } else { 1 } {
            for &trace in suspects {
                self.watch.tell_monitors(&StackMessage::Blamed { service, trace }, cx);
            }
        }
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
