//! Follows an incident from the beginning of its fault until nothing of it is left.

use hms_machine::sort::SharedSort;
use hms_machine::{AgentId, Cause, Duration, Exit, Instant, NodeId, Record, Rung};
use hms_scenario::model::{Aftermath, FaultKind, Scenario};
use hms_sim::faults::{FaultId, ScheduledFault, Victims};
use hms_sim::services::placement::Placement;
use hms_sim::world::{TraceKind, TraceRow};

use super::detection::{DetectionKind, Seen, Subject, is_detectable, seen, shows_at_the_host};
use super::present::is_present;
use super::targets::{harmed_from, targets_from, victims_text};
use super::{Down, Incident, Promise, Restoration, Truth, add, remove};

/// An incident that is being followed, with what is left of its fault.
pub(super) struct Open<'a> {
    pub(super) incident: Incident,
    /// Seq of the event with which the fault began.
    began: u64,
    /// Whether the fault is a crash of hosts.
    crash: bool,
    /// The hosts and agents that the fault affects. Only symptoms of these count.
    nodes: Vec<NodeId>,
    agents: Vec<AgentId>,
    fault: &'a ScheduledFault,
    aftermath: Option<Aftermath>,
    /// Whether the fault itself still lasts.
    active: bool,
    /// Agents that are stuck by this fault: a restart frees them before the fault's own end.
    stuck: Vec<AgentId>,
    /// Processes that a recovery from this fault is stopping, although the fault may have passed.
    stopping: Vec<(AgentId, NodeId)>,
    down_nodes: Vec<NodeId>,
    down_agents: Vec<AgentId>,
    /// Agents that went down and have not served since.
    unserved: Vec<AgentId>,
    /// Pairs of a node and an affected host that it suspects.
    suspicions: Vec<(NodeId, NodeId)>,
}

impl<'a> Open<'a> {
    /// Opens the incident of a fault that begins with the event `began`. `down` is the ground truth
    /// just before it.
    pub(super) fn new(
        fault: &'a ScheduledFault,
        scenario: &Scenario,
        places: &Placement,
        down: &Down,
        began: u64,
    ) -> Self {
        let home = |agent: AgentId| down.home(agent, places);
        let (nodes, agents) = targets_from(fault, scenario, places, &home);
        let existing = |mut agents: Vec<AgentId>| {
            agents.retain(|agent| !down.absent.contains(agent));
            agents
        };
        let targeted = existing(agents.clone());

        let facts = fault.kind.facts();
        let run_end = Instant::ZERO + scenario.run.duration;
        let is_hang = matches!(fault.kind, FaultKind::Hang);

        // Two crashes can affect the same hosts: these are not back before both are repaired.
        let is_crash = matches!(fault.kind, FaultKind::Crash { .. });
        let down_nodes: Vec<_> =
            nodes.iter().copied().filter(|node| is_crash && down.nodes.contains(node)).collect();
        let down_agents: Vec<_> = targeted
            .iter()
            .copied()
            .filter(|agent| {
                is_crash && down.agents.contains(agent) && down_nodes.contains(&home(*agent))
            })
            .collect();

        // A fault leaves nothing to detect if its hosts are suspected already, or if its replicas
        // have no process.
        let is_stopped = |node: &NodeId| down.nodes.contains(node) || down.paused.contains(node);
        let known = (is_crash || matches!(fault.kind, FaultKind::Pause))
            && nodes.iter().all(|node| {
                is_stopped(node) && down.suspected.iter().any(|(_, peer)| peer == node)
            });
        let finds_no_process = matches!(fault.victims, Victims::Agents(_))
            && !down.processes.iter().any(|(agent, _)| targeted.contains(agent));

        let incident = Incident {
            fault: fault.id,
            name: fault.name.clone(),
            kind: facts.name,
            promise: Promise { detected: facts.is_failure, healed: facts.is_curable },
            victims: victims_text(fault, scenario),
            start: fault.start,
            end: if facts.is_instantaneous {
                Some(fault.start)
            } else {
                fault.end.filter(|end| *end <= run_end)
            },
            passes: fault.end,
            shown: None,
            known,
            finds_no_process,
            present: is_present(fault, &down.nodes).then_some(fault.start),
            detected: None,
            detector: None,
            detected_as: None,
            cause: None,
            nodes: nodes.clone(),
            affected: existing(harmed_from(fault, scenario, places, &home)),
            downed: if is_hang { targeted.clone() } else { down_agents.clone() },
            freed: (!is_hang).then_some(fault.start),
            actions: 0,
            recovered: None,
            verified: None,
            suffered: None,
            suffering: Duration::ZERO,
            restored: None,
            restored_at_best: fault.start,
            possible: true,
            reachable: None,
            recoveries: Vec::new(),
            restoration: Restoration { kind: facts.class, ..Restoration::default() },
        };

        Open {
            incident,
            stuck: if is_hang { targeted } else { Vec::new() },
            nodes,
            agents,
            fault,
            aftermath: facts.aftermath,
            // A hang lasts while replicas are stuck, since a restart ends it.
            active: !facts.is_instantaneous && !is_hang,
            stopping: Vec::new(),
            began,
            crash: is_crash,
            down_nodes,
            unserved: down_agents.clone(),
            down_agents,
            suspicions: Vec::new(),
        }
    }

    /// Updates the incident with one row of the trace.
    pub(super) fn read(&mut self, row: &TraceRow, truth: &Truth<'_>) {
        // The immediate effects of a fault are in the rows of its own event; without any, it was
        // over when it began.
        if row.seq != self.began {
            self.close(self.incident.start);
        }

        if matches!(row.kind, TraceKind::AgentStarting { agent, .. } if self.active && self.agents.contains(&agent))
        {
            self.incident.finds_no_process = false;
        }
        if let TraceKind::AgentDown { agent, node, .. } = row.kind {
            remove(&mut self.stopping, (agent, node));
        }

        match row.kind {
            TraceKind::FaultEnded(id) if id == self.incident.fault => {
                self.active = false;
                self.stuck.clear();
                self.free(row.at);
            }
            TraceKind::NodeDown(node) => {
                // A crashed node forgets its suspicions.
                self.suspicions.retain(|(by, _)| *by != node);
                if self.crash && self.nodes.contains(&node) {
                    add(&mut self.down_nodes, node);
                } else if !self.crash {
                    // Only crashes bring hosts down: from now on suspicions of this host belong to
                    // the crash.
                    self.suspicions.retain(|(_, peer)| *peer != node);
                }
            }
            TraceKind::NodeUp(node) => {
                remove(&mut self.down_nodes, node);
                if self.active
                    && self.incident.present.is_none()
                    && is_present(self.fault, &truth.down.nodes)
                {
                    self.incident.present = Some(row.at);
                }
            }
            TraceKind::AgentDown { agent, .. } if truth.down.absent.contains(&agent) => {}
            // A spare that is added under a fault meets it.
            TraceKind::AgentStarting { agent, .. }
                if self.active && truth.places.is_spare(agent) && self.agents.contains(&agent) =>
            {
                add(&mut self.incident.affected, agent);
                self.incident.affected.shared_sort();
            }
            // An agent that is ready on another node is not down: this was an older or a needless
            // process of it.
            TraceKind::AgentDown { agent, .. } if truth.down.is_ready(agent) => {
                remove(&mut self.stuck, agent);
                self.free(row.at);
            }
            TraceKind::AgentDown { agent, fault, .. } if self.agents.contains(&agent) => {
                remove(&mut self.stuck, agent);
                self.free(row.at);
                if self.may_have_caused_exit(fault) {
                    add(&mut self.incident.downed, agent);
                    add(&mut self.down_agents, agent);
                    add(&mut self.unserved, agent);
                }
            }
            // Without a fault of its own, an agent that an affected load calls ends so by poison,
            // or by a journal that it cannot read.
            TraceKind::AgentDown { agent, fault: None, exit: Exit::Abnormal, .. }
                if self.poisons(agent) =>
            {
                add(&mut self.incident.downed, agent);
            }
            TraceKind::AgentReady { agent, .. } => remove(&mut self.down_agents, agent),
            TraceKind::AgentServed { agent, .. } => remove(&mut self.unserved, agent),
            TraceKind::Stack { node, record, justified } => {
                self.handle_record(node, record, justified, row.at, truth)
            }
            TraceKind::FaultBegan(_)
            | TraceKind::FaultEnded(_)
            | TraceKind::NodePaused(_)
            | TraceKind::NodeResumed(_)
            | TraceKind::AgentDown { .. }
            | TraceKind::AgentStarting { .. }
            | TraceKind::StateRebuilt { .. }
            | TraceKind::Sent { .. }
            | TraceKind::Received { .. }
            | TraceKind::Attempt { .. } => {}
        }

        if row.seq != self.began {
            self.close(row.at);
        }
    }

    /// An autoscaler has removed an agent, so the incident does not wait for it.
    pub(super) fn release(&mut self, agent: AgentId, at: Instant) {
        if !self.incident.downed.contains(&agent) {
            return;
        }
        self.stopping.retain(|(stopped, _)| *stopped != agent);
        remove(&mut self.stuck, agent);
        remove(&mut self.down_agents, agent);
        remove(&mut self.unserved, agent);
        remove(&mut self.incident.downed, agent);
        self.free(at);
        self.close(at);
    }

    /// Notes when no affected agent is stuck any more, or is about to be stopped for that.
    fn free(&mut self, at: Instant) {
        if self.stuck.is_empty() && self.stopping.is_empty() && self.incident.freed.is_none() {
            self.incident.freed = Some(at);
        }
    }

    fn poisons(&self, agent: AgentId) -> bool {
        self.active
            && matches!(self.fault.kind, FaultKind::Poison { .. })
            && self.incident.affected.contains(&agent)
    }

    /// Whether the end of an agent belongs to this incident: this fault did it or may have led to
    /// it, and it was not over.
    fn may_have_caused_exit(&self, fault: Option<FaultId>) -> bool {
        self.incident.recovered.is_none() && fault.is_none_or(|fault| fault == self.incident.fault)
    }

    /// Sets `recovered` once nothing of the fault is left, and `verified` once every replica that
    /// went down has also served a request.
    pub(super) fn close(&mut self, at: Instant) {
        let nothing_left = !self.active
            && self.stuck.is_empty()
            && self.stopping.is_empty()
            && self.down_nodes.is_empty()
            && self.down_agents.is_empty()
            && self.suspicions.is_empty();
        if nothing_left && self.incident.recovered.is_none() {
            self.incident.recovered = Some(at);
        }

        if self.incident.recovered.is_some()
            && self.unserved.is_empty()
            && self.incident.verified.is_none()
        {
            self.incident.verified = Some(at);
        }
    }

    /// Whether a record may still concern this incident.
    pub(super) fn needs_more_rows(&self, at: Instant) -> bool {
        self.incident.verified.is_none()
            || (self.incident.detected.is_none() && self.has_detectable_aftermath(None, at))
    }

    fn has_detectable_aftermath(&self, seen: Option<Seen>, at: Instant) -> bool {
        let elapsed = at.saturating_since(self.incident.start);
        self.aftermath.is_some_and(|aftermath| is_detectable(aftermath, seen, elapsed))
    }

    /// Applies a record of the stack on `node`: a suspicion, a recovery action or another symptom.
    /// `justified` says whether the ground truth agrees with it.
    fn handle_record(
        &mut self,
        node: NodeId,
        record: Record,
        justified: bool,
        at: Instant,
        truth: &Truth<'_>,
    ) {
        let seen = seen(record);

        // Once nothing of the fault is left, symptoms belong to other faults, except for lasting
        // damage that some kinds leave.
        if self.incident.recovered.is_some() {
            if let Some(seen) = seen
                && self.has_detectable_aftermath(Some(seen), at)
                && self.concerns(&seen, truth)
            {
                self.note_detection(node, seen, at);
            }
            return;
        }

        match record {
            // A host that is down is suspected for its crash.
            Record::Suspected(peer) if !self.crash && truth.down.nodes.contains(&peer) => return,
            Record::Suspected(peer) if self.nodes.contains(&peer) => {
                // A false positive after the fault has passed does not belong to it.
                if !self.active && !justified && self.down_nodes.is_empty() {
                    return;
                }
                self.suspicions.push((node, peer));
            }
            Record::Trusted(peer) => self.suspicions.retain(|suspicion| *suspicion != (node, peer)),
            Record::RecoveryStarted { agent, rung, cause, .. } if self.agents.contains(&agent) => {
                self.incident.actions += 1;

                // A move that the leader orders keeps the old process, and may be cancelled.
                let keeps_process =
                    rung == Rung::Retry || (rung == Rung::Relocate && cause != Cause::Hang);
                if !keeps_process && truth.down.ready.contains(&(agent, node)) {
                    add(&mut self.stopping, (agent, node));
                }
            }
            _ => {}
        }

        if let Some(seen) = seen.filter(|seen| self.concerns(seen, truth)) {
            self.note_detection(node, seen, at);
        }
    }

    /// Whether a symptom concerns a target of the fault (the table of [`super::detection`]).
    fn concerns(&self, seen: &Seen, truth: &Truth<'_>) -> bool {
        let places = truth.places;
        let is_affected = |agent: &AgentId| self.incident.affected.contains(agent);

        match (seen.kind, seen.subject) {
            (DetectionKind::NodeDegradation, Subject::Node(node))
                if shows_at_the_host(seen.cause) =>
            {
                self.nodes.contains(&node)
                    || self.agents.iter().any(|agent| truth.down.home(*agent, places) == node)
            }
            (_, Subject::Node(node)) => self.nodes.contains(&node),
            (DetectionKind::Failure, Subject::Agent(agent)) => {
                self.agents.contains(&agent)
                    || (matches!(self.fault.kind, FaultKind::Poison { .. }) && is_affected(&agent))
            }
            (_, Subject::Agent(agent)) => is_affected(&agent),
            (_, Subject::Service(service)) => {
                places.by_service[service.index()].iter().any(is_affected)
            }
        }
    }

    /// Records the first detection; later ones are ignored.
    fn note_detection(&mut self, node: NodeId, seen: Seen, at: Instant) {
        if self.incident.detected.is_none() {
            self.incident.detected = Some(at);
            self.incident.detector = Some(node);
            self.incident.detected_as = Some(seen.kind);
            self.incident.cause = seen.cause;
        }
    }
}
