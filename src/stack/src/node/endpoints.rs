//! Publishes the node's ready replicas, and takes those of other nodes
//! ([`crate::balancing::Endpoints`]).

use std::sync::Arc;

use hms_machine::sorted::SortedSet;
use hms_machine::{AgentId, NodeId, Record};

use super::message::StackMessage;
use super::{Cx, Node};
use crate::balancing::ReportNumber;

impl Node {
    /// A host begins to publish its replicas, none of which is ready yet.
    pub(super) fn begin_endpoints(&mut self, cx: &Cx<'_>) {
        let Some(endpoints) = &mut self.endpoints else { return };
        let mut setting_up = SortedSet::new();
        if !self.life.remembered {
            setting_up.extend(self.assignments.agents_of(self.id).iter());
        }
        endpoints.begin(setting_up, cx.now);
    }

    /// Sends the report that is due, and drops the replicas of silent hosts.
    pub(super) fn on_endpoints_timeout(&mut self, cx: &mut Cx<'_>) {
        let Node { endpoints: Some(endpoints), assignments, directory, peers, life, id, .. } = self
        else {
            return;
        };
        // A host that may get a replica has to know the endpoints by then.
        let has_replicas =
            |node: NodeId| !assignments.slots_of(node).is_empty() || directory.pods_move();
        // Only replicas and clients make calls.
        let calls = |node: &NodeId| directory.nodes[node.index()].edge || has_replicas(*node);
        if let Some((report, ready)) = endpoints.report(cx.now)
            && has_replicas(*id)
        {
            for agent in assignments.agents_of(*id).iter() {
                peers.local(*agent, ready.contains(agent), false);
            }
            let (number, ready) = ((life.incarnation, report), Arc::new(ready.to_vec()));
            for node in (0..directory.nodes.len())
                .map(NodeId::from_index)
                .filter(|node| node != id && calls(node))
            {
                cx.send(node, StackMessage::Endpoints { number, ready: Arc::clone(&ready) });
            }
        }
        let silent = endpoints.expire(cx.now);
        // An empty host gets no reports, so their absence tells it nothing.
        if !calls(id) {
            return;
        }
        for host in silent.into_iter().filter(|host| host != id && has_replicas(*host)) {
            if peers.report(host, true) {
                cx.record(Record::Suspected(host));
            }
            peers.suspect(host, true, assignments);
        }
    }

    /// A host reports its ready replicas.
    pub(super) fn handle_endpoints(
        &mut self,
        from: NodeId,
        number: ReportNumber,
        ready: &[AgentId],
        cx: &mut Cx<'_>,
    ) {
        let Some(was_silent) = self
            .endpoints
            .as_mut()
            .and_then(|endpoints| endpoints.handle_report(from, number, cx.now))
        else {
            return;
        };
        if was_silent && self.peers.suspects(from) {
            if self.peers.report(from, false) {
                cx.record(Record::Trusted(from));
            }
            self.peers.suspect(from, false, &self.assignments);
        }
        self.peers.record_incarnation(from, number.0);
        self.peers.record_status(from, ready, false, &self.assignments);
    }
}
