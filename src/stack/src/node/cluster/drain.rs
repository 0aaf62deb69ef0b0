//! Planned moves: the agents of hosts that are about to leave. They are no recoveries, so the guard is not asked.

use hms_machine::{AgentId, Instant, Membership};

use super::{Cluster, LeaderView, decides};
use crate::coordination::Change;
use crate::node::assignments::Assignments;
use crate::node::peers::Standing;
use crate::node::state;
use crate::supervisor::placement::{self, Leaving};

impl Cluster {
    /// Moves one replica of each service off the draining hosts, in `assignments`. A service waits until the replica that was moved last
    /// is ready, for `placement.give_up` at most.
    pub(crate) fn drain(&mut self, view: LeaderView<'_>, assignments: &mut Assignments, now: Instant) -> Vec<Change> {
        let LeaderView { configuration, directory, peers } = view;
        let mut changes = Vec::new();
        if !decides(configuration) {
            return changes;
        }
        self.drained.retain(|agent, at| {
            let waited = now.saturating_since(*at);
            // Whether it is ready cannot be seen of a host that does not report to this one.
            let host = assignments.node_of(*agent);
            let is_seen = host == self.node || peers.incarnation(host) > 0;
            let least = if is_seen { super::AGAIN } else { configuration.placement.settle };
            waited < least || (peers.standing(*agent) == Standing::Out && waited < configuration.placement.give_up)
        });
        for (service, place) in directory.services.iter().enumerate() {
            if place.agents.iter().any(|agent| self.drained.contains_key(agent)) {
                continue;
            }
            let can_go = |agent: &AgentId| {
                assignments.membership(assignments.node_of(*agent)) == Membership::Draining
                    && (!place.stateful
                        || state::is_within_reach(*agent, configuration, assignments, |node| self.is_up(node, peers)))
            };
            let Some(agent) = place.agents.iter().copied().find(can_go) else { continue };
            let leaving = Leaving { node: assignments.node_of(agent), zone: None, memory: place.memory };
            if let Some(node) = placement::place(&configuration.placement, leaving, &self.candidates(service, view, assignments))
            {
                assignments.move_to(agent, node);
                self.drained.insert(agent, now);
                changes.push(Change { agent, epoch: assignments.epoch_of(agent), node });
            }
        }
        changes
    }
}
