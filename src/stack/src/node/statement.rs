//! The status that a node reports: built when it is needed, and reported to the node itself and its
//! peers when it has changed.

use super::{Cx, Node};
use crate::health::watch::Statement;
use crate::supervisor::state::{self, Acknowledge};

impl Node {
    pub(super) fn statement(&self) -> Statement {
        Statement {
            ready: self.recovery.ready().collect(),
            degraded: self.health_checks.degraded().is_some(),
            moves: self.assignments.digest(),
        }
    }

    /// Finds the local agents that cannot acknowledge writes, because too many of their state
    /// replicas are suspected, or because the disk that they are leaving has stalled.
    pub(super) fn check_writes(&mut self, cx: &Cx<'_>) {
        let Node { recovery, configuration, directory, assignments, peers, .. } = self;
        let is_needed = configuration.state.ready_needs_quorum
            && configuration.state.acknowledge == Acknowledge::Quorum
            && peers.suspected().of_them > 0;
        let is_stalled = self.health_checks.is_disk_stalled();
        recovery.note_blocked_writes(|agent| {
            let service = directory.agents[agent.index()].service;
            let is_up = |node| !peers.suspects(node);
            let lacks_quorum = || {
                is_needed
                    && !state::is_within_reach(agent, &configuration.state, assignments, is_up)
            };
            directory.services[service.index()].stateful
                && (lacks_quorum() || (is_stalled && !assignments.is_on(agent, self.id)))
        });
        self.publish_status(cx);
    }

    /// Reports a changed status to the node's own beliefs, and to the peers by gossip.
    pub(super) fn publish_status(&mut self, cx: &Cx<'_>) {
        let last = &self.last_statement;
        let is_unchanged = last.moves == self.assignments.digest()
            && last.degraded == self.health_checks.degraded().is_some()
            && self.recovery.ready().eq(last.ready.iter().copied());
        if is_unchanged {
            return;
        }
        let statement = self.statement();
        let agents = self.assignments.slots_of(self.id);
        if let Some(endpoints) = &mut self.endpoints {
            // Callers on this node learn of it no sooner than those on others.
            endpoints.changed(statement.ready.clone(), cx.now);
        } else {
            self.peers.note_leaving(self.id, &statement.ready, agents);
            for agent in agents {
                self.peers.local(*agent, statement.ready.contains(agent), statement.degraded);
            }
        }
        self.watch.set_facts(&statement, agents, cx.now);
        self.cluster.is_degraded = statement.degraded;
        self.last_statement = statement;
    }
}
