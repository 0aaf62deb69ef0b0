//! Replicas that an autoscaler adds to the deployment, and removes from it.
//!
//! [`Directory::agents`] has a *slot* for every replica that a service can have, and the service
//! lists those that exist: always its first ones, so that no replica changes its position. Callers
//! stop using a removed replica at once, and its node stops it a moment later. Neither is a failure
//! or a recovery.
//!
//! A release or an eviction keeps the slot, and changes its [pods](Directory::pods).

use std::sync::Arc;

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{AgentId, Component, Directory, Duration, Instant, StateSource};

use super::{Cx, Node};
use crate::supervisor::recovery::Situation;

/// A removed replica still takes requests for this long, since some are on their way to it. In
/// Kubernetes a `preStop` hook does that.
const LINGER: Duration = Duration::from_secs(2);

/// The replicas that a node still has to start or to stop.
#[derive(Clone, Debug, Default)]
pub(super) struct Scaling {
    added: SortedSet<AgentId>,
    /// With the time at which each is stopped.
    removed: SortedMap<AgentId, Instant>,
    due: Option<Instant>,
}

impl Scaling {
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.due
    }
}

impl Node {
    /// Takes note of the replicas that were added and removed since the deployment `before`.
    pub(super) fn note_scaling(&mut self, before: &Directory, now: Instant) {
        let directory = Arc::clone(&self.directory);
        for (old, new) in before.services.iter().zip(&directory.services) {
            let (old, new) = (&old.agents, &new.agents);
            if old.len() == new.len() {
                continue;
            }
            self.assignments.redeploy(&directory);
            self.peers.redeploy(&directory);
            self.calls.redeploy(&directory, now);
            for agent in old.iter().skip(new.len()) {
                self.peers.remove(*agent);
                self.scaling.added.remove(agent);
                if self.recovery.supervises(*agent) {
                    self.scaling.removed.insert(*agent, now.saturating_add(LINGER));
                    self.scaling.due = Some(now);
                }
            }
            for agent in new.iter().skip(old.len()) {
                let node = self.assignments.node_of(*agent);
                self.peers.add(*agent, node);
                // The replica that had this slot makes room at once.
                self.scaling.removed.entry(*agent).and_modify(|at| *at = now);
                if node == self.id {
                    self.peers.local(*agent, false, false);
                    self.scaling.added.insert(*agent);
                    self.scaling.due = Some(now);
                }
            }
        }
    }

    /// Takes note of the pods that were created, deleted and published since the deployment `before`.
    pub(super) fn note_pods(&mut self, before: &Directory, now: Instant) {
        let directory = Arc::clone(&self.directory);
        for (&agent, hosts) in directory.pods() {
            let runs_here = hosts.contains(&self.id);
            if runs_here != self.assignments.runs_on(agent, self.id) {
                self.scaling.due = Some(now);
                if runs_here {
                    self.scaling.removed.entry(agent).and_modify(|at| *at = now);
                    self.scaling.added.insert(agent);
                } else {
                    self.recovery.drain(agent);
                    let (hook, _) = self.termination(agent);
                    self.scaling.removed.insert(agent, now.saturating_add(hook));
                }
            }
            let host = directory.agents[agent.index()].node;
            if host != before.agents[agent.index()].node {
                self.peers.local(agent, !self.peers.suspects(host), false);
                self.calls.replace(agent, &directory);
            }
        }
        if directory.pods_move() {
            self.assignments.redeploy(&directory);
        }
    }

    fn termination(&self, agent: AgentId) -> (Duration, Duration) {
        let service = self.directory.agents[agent.index()].service;
        let grace_period = self.configuration.supervision().supervisor_of(service).shutdown;
        self.configuration.supervision().deployment_of(service).termination(grace_period)
    }

    /// Stops the removed replicas that are due, and starts the added ones.
    pub(super) fn on_scaling_timeout(&mut self, cx: &mut Cx<'_>) {
        if self.scaling.due.is_none_or(|due| due > cx.now) {
            return;
        }
        cx.charge(Component::Supervisor);
        for (agent, at) in std::mem::take(&mut self.scaling.removed) {
            if at > cx.now {
                self.scaling.removed.insert(agent, at);
            } else {
                self.dismiss(agent, cx);
                if self.directory.pods().contains_key(&agent) {
                    // Its hook has used a part of the grace period.
                    let (_, rest) = self.termination(agent);
                    cx.stop(agent, rest);
                }
            }
        }
        self.scaling.due = self.scaling.removed.values().min().copied();
        let added: Vec<_> = std::mem::take(&mut self.scaling.added)
            .into_iter()
            .filter(|agent| self.assignments.runs_on(*agent, self.id))
            .map(|agent| (agent, StateSource::Local))
            .collect();
        // A node that is still booting starts them with all its others.
        if self.life.wait_until.is_none() {
            self.with_situation(|recovery, situation| {
                recovery.admit(&added, false, &Situation { is_first_boot: false, ..*situation }, cx)
            });
        }
        self.publish_status(cx);
    }
}
