//! The health of services, zones and the cluster. It follows from the leader's beliefs about nodes
//! and agents, and a new level is recorded once it has lasted for `aggregation.hold`.

use std::sync::Arc;

use hms_machine::{AgentId, Context, Directory, Duration, Instant, Level, NodeId, Record, Whole};

use crate::beliefs::assignments::{Assignments, exists};
use crate::beliefs::peers::{Peers, Standing};
use crate::collections::VecMap;
use crate::health::checks::Subject;
use crate::health::{LevelChange, Rollup};

/// The levels that a leader keeps.
#[derive(Clone, Debug)]
pub(super) struct Overview {
    pub(super) rollup: Rollup,
    /// New levels of services, zones and the cluster, which are reported once they have lasted.
    pending: VecMap<Subject, (Instant, Level)>,
    /// The level that was reported last of each.
    reported: VecMap<Subject, Level>,
}

impl Overview {
    pub(super) fn new(directory: &Arc<Directory>) -> Self {
        Overview {
            rollup: Rollup::new(Arc::clone(directory)),
            pending: VecMap::new(),
            reported: VecMap::new(),
        }
    }

    /// Takes the beliefs of the node `own`, and whether it is `degraded` itself.
    pub(super) fn update(
        &mut self,
        own: NodeId,
        degraded: bool,
        peers: &Peers,
        assignments: &Assignments,
        now: Instant,
    ) {
        let Overview { rollup, pending, .. } = self;
        let directory = assignments.directory();
        let mut note = |change: LevelChange| {
            if matches!(change.subject, Subject::Service(_) | Subject::Zone(_) | Subject::Cluster) {
                pending.insert(change.subject, (now, change.to));
            }
        };
        for (index, _) in directory.nodes.iter().enumerate().filter(|(_, place)| !place.edge) {
            let node = NodeId::from_index(index);
            let level = if node == own {
                if degraded { Level::Degraded } else { Level::Healthy }
            } else if peers.is_absent(node) {
                Level::Unknown
            } else if peers.suspects(node) {
                Level::Failed
            } else if peers.incarnation(node) == 0 {
                Level::Unknown
            } else if peers.degraded(node) {
                Level::Degraded
            } else {
                Level::Healthy
            };
            rollup.set_node(node, level, &mut note);
        }
        for agent in (0..directory.agents.len()).map(AgentId::from_index) {
            let node = assignments.node_of(agent);
            let seen = node == own || peers.incarnation(node) > 0;
            let is_absent = !exists(directory, agent);
            rollup.set_absent(agent, is_absent, &mut note);
            let level = match peers.standing(agent) {
                _ if is_absent => Level::Unknown,
                Standing::Ready | Standing::Degraded if !seen => Level::Unknown,
                Standing::Ready => Level::Healthy,
                Standing::Degraded => Level::Degraded,
                // An agent that has never been ready is about to start; it has not failed.
                Standing::Out if rollup.agent(agent) == Level::Unknown => Level::Unknown,
                Standing::Out => Level::Failed,
            };
            rollup.place(agent, node, &mut note);
            if rollup.agent(agent) != level {
                rollup.set_agent(agent, level, &mut note);
            }
        }
    }

    pub(super) fn report_lasting<M>(&mut self, hold: Duration, cx: &mut Context<'_, M>) {
        let due = |since: Instant| cx.now.saturating_since(since) >= hold;
        let ready: Vec<_> = self
            .pending
            .iter()
            .filter(|(_, (since, _))| due(*since))
            .map(|(subject, (_, to))| (*subject, *to))
            .collect();
        for (subject, level) in ready {
            self.pending.remove(&subject);
            // Services, zones and the cluster count as healthy until something else is reported.
            let before = self.reported.insert(subject, level).unwrap_or(Level::Healthy);
            let of = match subject {
                Subject::Service(service) => Whole::Service(service),
                Subject::Zone(zone) => Whole::Zone(zone),
                Subject::Cluster => Whole::Cluster,
                Subject::Agent(_) | Subject::Peer(_) | Subject::Node(_) => continue,
            };
            if before != level {
                cx.record(Record::Whole { of, level });
            }
        }
    }
}
