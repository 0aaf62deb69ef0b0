//! Hosts and agents that are up and not well: what faults do to them, and what they are shown as.

use hms_inspect::session::{Condition, NodeState, ProcessState, effects};
use hms_machine::{AgentId, NodeId};
use hms_sim::faults::FaultId;

use super::Tracks;
use crate::view::lanes::Look;

impl Tracks<'_> {
    /// A fault begins or ends: what it does to hosts and agents that are up.
    pub(super) fn affect(&mut self, id: FaultId, begins: bool, at: f64, row: u32) {
        let chronicle = self.chronicle;
        let Some(fault) = chronicle.schedule.faults.get(id.index()) else { return };
        let (nodes, agents) = effects(fault, &chronicle.places, self.nodes.len());
        for (node, condition) in
            nodes.into_iter().filter(|(node, _)| node.index() < chronicle.topology.hosts())
        {
            change(&mut self.node_conditions[node.index()], id, condition, begins);
            if self.states[node.index()] == NodeState::Up {
                self.show_node(node, at, row);
            }
        }
        for (agent, condition) in agents {
            change(&mut self.agent_conditions[agent.index()], id, condition, begins);
            self.show_agent(agent, None, at, row);
        }
    }

    /// Shows the state of a host, and what is wrong with it if it is up.
    pub(super) fn show_node(&mut self, node: NodeId, at: f64, row: u32) {
        let worst = worst(&self.node_conditions[node.index()]);
        let look = match self.states[node.index()] {
            NodeState::Down => Look::Bad,
            NodeState::Paused => Look::Still,
            NodeState::Up => {
                worst.and_then(|(_, condition)| condition_look(condition)).unwrap_or(Look::Good)
            }
        };
        self.nodes[node.index()].set_by(Some(look), worst.map(|(fault, _)| fault), at, row);
    }

    /// Shows the state of a replica, and what is wrong with it if it takes requests. `fault` is the
    /// one that has just ended a process of the agent.
    pub(super) fn show_agent(&mut self, agent: AgentId, fault: Option<FaultId>, at: f64, row: u32) {
        let known = &self.processes[agent.index()];
        let any = |state| known.iter().any(|(_, known)| *known == state);
        let worst = worst(&self.agent_conditions[agent.index()]);
        let look = if any(ProcessState::Ready) {
            let overloaded = self.overloaded[agent.index()].then_some(Look::Overloaded);
            worst
                .and_then(|(_, condition)| condition_look(condition))
                .or(overloaded)
                .unwrap_or(Look::Good)
        } else if any(ProcessState::Starting) {
            Look::Waiting
        } else if known.is_empty() {
            // It has not been started yet.
            return;
        } else {
            Look::Bad
        };
        self.agents[agent.index()].set_by(
            Some(look),
            fault.or(worst.map(|(fault, _)| fault)),
            at,
            row,
        );
    }

    /// A node reports that an agent has more requests than it can work off, or that this is over.
    pub(super) fn set_overloaded(&mut self, agent: AgentId, overloaded: bool, at: f64, row: u32) {
        if std::mem::replace(&mut self.overloaded[agent.index()], overloaded) != overloaded {
            self.show_agent(agent, None, at, row);
        }
    }
}

/// Notes that a fault has begun or ended to act on something.
fn change(
    conditions: &mut Vec<(FaultId, Condition)>,
    fault: FaultId,
    condition: Condition,
    begins: bool,
) {
    conditions.retain(|(known, _)| *known != fault);
    if begins {
        conditions.push((fault, condition));
    }
}

/// The worst of several conditions.
fn worst(conditions: &[(FaultId, Condition)]) -> Option<(FaultId, Condition)> {
    conditions.iter().copied().max_by_key(|(_, condition)| *condition)
}

/// The look of a condition; none for one that the state says already.
fn condition_look(condition: Condition) -> Option<Look> {
    Some(match condition {
        Condition::Stuck => Look::Stuck,
        Condition::Slow => Look::Slow,
        Condition::Overloaded => Look::Overloaded,
        Condition::Degraded | Condition::CutOff => Look::Degraded,
        Condition::Halted => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::super::lanes;
    use crate::view::fixture::chronicle_with;
    use crate::view::lanes::{Look, Seen};

    #[test]
    fn what_is_stuck_or_slow_does_not_look_healthy_and_names_its_fault() {
        let slow = "name = \"a neighbour\"\nkind = \"slow_cpu\"\nat = \"2s\"\nfor = \"1s\"\nspeed \
            = 0.2\ntarget = { node = 1 }";
        let hang = "name = \"a lock\"\nkind = \"hang\"\nat = \"2s\"\nfor = \"1s\"\ntarget = { \
            service = \"api\", replica = 1 }";
        for (fault, name, look) in
            [(slow, "a neighbour", Look::Slow), (hang, "a lock", Look::Stuck)]
        {
            let chronicle = chronicle_with(fault, 1);
            let lanes = lanes(&chronicle);
            let found = lanes.iter().find_map(|lane| {
                let Seen::Close(spans, _) = lane.seen(0.0, 4.0, 400) else { panic!("far") };
                let span = spans.iter().find(|span| span.look == look)?;
                Some((span.from, lane.name_of(span)?.to_owned()))
            });
            assert_eq!(found, Some((2.0, name.to_owned())));
        }
    }
}
