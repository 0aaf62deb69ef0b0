//! Planned moves: the agents of hosts that are about to leave, and agents that go back to their own
//! host. They are no recoveries, so the guard is not asked.

use hms_machine::{AgentId, Instant, Membership};

use super::returns::{is_seamless, may_return};
use super::{Cluster, LeaderView};
use crate::beliefs::assignments::Assignments;
use crate::beliefs::peers::Standing;
use crate::beliefs::registry::Change;
use crate::supervisor::placement::{self, Leaving};
use crate::supervisor::state;

impl Cluster {
    /// Moves one replica of each service off the draining hosts or back to its own, in
    /// `assignments`. A service waits until the replica that was moved last is ready, for
    /// `placement.give_up` beyond its start-up time at most.
    pub(crate) fn drain(
        &mut self,
        view: LeaderView<'_>,
        assignments: &mut Assignments,
        now: Instant,
    ) -> Vec<Change> {
        let LeaderView { configuration, directory, peers, costs } = view;
        let mut changes = Vec::new();
        if !configuration.moves() {
            return changes;
        }
        self.drained.retain(|agent, at| {
            let waited = now.saturating_since(*at);
            // Whether it is ready cannot be seen of a host that does not report to this one.
            let host = assignments.node_of(*agent);
            let is_seen = host == self.node || peers.incarnation(host) > 0;
            let start = costs.of(directory.agents[agent.index()].service).time();
            let least =
                if is_seen { super::AGAIN } else { configuration.placement.settle.max(start) };
            let most = configuration.placement.give_up.saturating_add(start);
            waited < least || (peers.standing(*agent) == Standing::Out && waited < most)
        });
        let settle = configuration.placement.settle;
        let home = |agent: AgentId| directory.agents[agent.index()].node;
        // A return would end a start that may be nearly over, or forget what the ladder has tried.
        let is_starting_or_failing = |agent: AgentId| {
            let may_be_standby =
                directory.leases().contains_key(&directory.agents[agent.index()].service);
            peers.standing(agent) == Standing::Out && !may_be_standby
        };
        let could_return = |agent: &AgentId| {
            assignments.node_of(*agent) != home(*agent)
                && may_return(*agent, configuration, directory)
                && self.is_fit(home(*agent), peers)
                && !is_starting_or_failing(*agent)
        };
        let waiting: Vec<_> =
            (0..directory.agents.len()).map(AgentId::from_index).filter(could_return).collect();
        self.returns.observe(waiting.into_iter(), settle, now);
        for (service, place) in directory.services.iter().enumerate() {
            if place.agents.iter().any(|agent| self.drained.contains_key(agent)) {
                continue;
            }
            let can_go = |agent: &AgentId| {
                !place.stateful
                    || state::is_within_reach(*agent, configuration.state, assignments, |node| {
                        self.is_up(node, peers)
                    })
            };
            let is_drained = |agent: &AgentId| {
                assignments.membership(assignments.node_of(*agent)) == Membership::Draining
            };
            let others_work = |agent: &AgentId| {
                let works =
                    |other: &AgentId| other != agent && peers.standing(*other) == Standing::Ready;
                place.agents.iter().any(works)
            };
            let is_due = |agent: &AgentId| {
                self.returns.is_due(*agent, settle, now)
                    && (is_seamless(place.stateful, configuration) || others_work(agent))
            };
            let agents = || place.agents.iter().copied();
            let Some(agent) =
                agents().filter(is_drained).chain(agents().filter(is_due)).find(can_go)
            else {
                continue;
            };
            let mut candidates = self.candidates(service, view, assignments);
            if !is_drained(&agent) {
                candidates.retain(|candidate| candidate.node == home(agent));
                self.returns.returned(agent, now);
            }
            let leaving =
                Leaving { node: assignments.node_of(agent), zone: None, memory: place.memory };
            if let Some(node) = placement::place(configuration.placement, leaving, &candidates) {
                assignments.move_to(agent, node);
                self.drained.insert(agent, now);
                changes.push(Change { agent, epoch: assignments.epoch_of(agent), node });
            }
        }
        changes
    }
}
