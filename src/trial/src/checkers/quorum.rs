//! Whether the voters still have a quorum at the end of a run.
//!
//! A voter that is down decides nothing, nor does one whose disk was lost until most of the others
//! have admitted it again. If no majority is left, there is no leader until hosts come back,
//! however well services work without one.

use hms_machine::format::clock;
use hms_machine::{Instant, NodeId, Record};
use hms_scenario::model::Scenario;
use hms_sim::world::{TraceKind, TraceRow};

/// The voters at the end of a run in which they lost their quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumLost {
    /// All of them.
    pub voters: Vec<NodeId>,
    /// Those that are down or have lost what they had promised.
    pub unable: Vec<NodeId>,
    /// Since when no node leads.
    pub since: Instant,
}

impl QuorumLost {
    /// What follows from it, as a sentence without its full stop.
    pub const CONSEQUENCE: &str = "No replica is moved until they return";

    /// Since when, and for lack of which hosts, as a clause.
    pub fn text(&self, scenario: &Scenario) -> String {
        let names = |nodes: &[NodeId]| {
            let hosts = nodes.iter().filter_map(|node| scenario.cluster.hosts.get(node.index()));
            hosts.map(|host| host.name.as_str()).collect::<Vec<_>>().join(", ")
        };

        format!(
            "quorum was lost from {} to the end: the voters ({}) have no majority without {}",
            clock(self.since),
            names(&self.voters),
            names(&self.unable)
        )
    }
}

/// Judges the state at the end: each voter, and whether it can vote. `None` if a majority can.
pub(crate) fn check(voters: &[(NodeId, bool)], trace: &[TraceRow]) -> Option<QuorumLost> {
    let unable: Vec<_> = voters.iter().filter(|(_, able)| !able).map(|(voter, _)| *voter).collect();
    if 2 * unable.len() < voters.len() || voters.is_empty() {
        return None;
    }
    let mut leaders: Vec<NodeId> = Vec::new();
    let mut since = Instant::ZERO;
    for row in trace {
        let led = !leaders.is_empty();
        match row.kind {
            TraceKind::Stack { node, record: Record::LeadershipTaken, .. } => leaders.push(node),
            TraceKind::Stack { node, record: Record::LeadershipLost, .. }
            | TraceKind::NodeDown(node) => {
                leaders.retain(|leader| *leader != node);
            }
            _ => {}
        }
        if led && leaders.is_empty() {
            since = row.at;
        }
    }
    if let Some(last) = trace.last().filter(|_| !leaders.is_empty()) {
        // The run ended before the leader noticed that it had lost the others.
        since = last.at;
    }
    Some(QuorumLost { voters: voters.iter().map(|(voter, _)| *voter).collect(), unable, since })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{row, secs, stack_row};

    #[test]
    fn a_lost_majority_is_reported_with_its_hosts_and_the_end_of_the_last_leader() {
        let trace = [
            stack_row(1, 0, Record::LeadershipTaken),
            row(30, TraceKind::NodeDown(NodeId(2))),
            row(40, TraceKind::NodeDown(NodeId(0))),
        ];
        let all = |able: [bool; 3]| {
            [NodeId(0), NodeId(1), NodeId(2)].into_iter().zip(able).collect::<Vec<_>>()
        };
        assert_eq!(check(&all([false, true, true]), &trace), None);
        let lost = check(&all([false, true, false]), &trace).unwrap();
        assert_eq!((lost.unable, lost.since), (vec![NodeId(0), NodeId(2)], secs(40)));
        assert_eq!(check(&[], &trace), None, "nothing is coordinated");
    }

    #[test]
    fn a_leader_that_has_not_noticed_its_loss_led_until_the_end() {
        let trace = [
            stack_row(1, 0, Record::LeadershipTaken),
            row(50, TraceKind::NodeDown(NodeId(1))),
            row(50, TraceKind::NodeDown(NodeId(2))),
        ];
        let voters = [(NodeId(0), true), (NodeId(1), false), (NodeId(2), false)];
        assert_eq!(check(&voters, &trace).unwrap().since, secs(50));
    }
}
