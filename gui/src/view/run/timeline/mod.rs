//! Arranges the trace in lanes: faults by kind, hosts, agents, beliefs of nodes, leaders, breakers.

mod conditions;
mod controller;
mod leaders;
mod rollouts;

use std::collections::BTreeMap;

use hms_inspect::session::{Chronicle, Condition, NodeState, ProcessState};
use hms_machine::{AgentId, BreakerState, Cause, Level, NodeId, Record, Whole};
use hms_sim::faults::FaultId;
use hms_trial::{TraceKind, TraceRow};

use crate::view::lanes::{Lane, Look, Mark, Span, Subject, seconds};
use leaders::Leaders;
use rollouts::Rollouts;

/// A lane that is being built: its present state and its earlier spans.
#[derive(Default)]
struct Track {
    state: Option<(Look, f64, u32)>,
    spans: Vec<Span>,
    marks: Vec<Mark>,
    /// Faults that cause spans, by the rows with which these begin.
    causes: Vec<(u32, FaultId)>,
}

impl Track {
    fn set(&mut self, look: Option<Look>, at: f64, row: u32) {
        self.set_by(look, None, at, row);
    }

    /// The same for a state that a fault causes.
    fn set_by(&mut self, look: Option<Look>, cause: Option<FaultId>, at: f64, row: u32) {
        if self.state.map(|(known, ..)| known) == look {
            return;
        }
        self.close(at);
        self.state = look.map(|look| (look, at, row));
        self.causes.extend(cause.map(|cause| (row, cause)));
    }

    fn close(&mut self, at: f64) {
        if let Some((look, from, row)) = self.state.take()
            && at > from
        {
            self.spans.push(Span { from, until: at, look, row });
        }
    }

    fn mark(&mut self, look: Look, at: f64, row: u32) {
        self.marks.push(Mark { at, look, row });
    }

    fn lane(mut self, name: String, subject: Subject, length: f64) -> Lane {
        self.close(length);
        Lane::new(name, subject, length, self.spans, self.marks)
    }

    /// A lane whose spans have the names of the faults that cause them.
    fn named_lane(mut self, name: String, subject: Subject, chronicle: &Chronicle) -> Lane {
        let fault = |id: &FaultId| {
            chronicle.schedule.faults.get(id.index()).map(|fault| fault.name.clone())
        };
        let names = self.causes.iter().filter_map(|(row, id)| Some((*row, fault(id)?))).collect();
        self.causes.clear();
        self.lane(name, subject, chronicle.end().as_secs_f64()).with_names(names)
    }
}

/// Counts how many of several things are in a state: the lane shows it while any of them is.
#[derive(Default)]
struct Several {
    track: Track,
    count: u32,
}

impl Several {
    fn enter(&mut self, look: Look, at: f64, row: u32) {
        self.count += 1;
        self.track.set(Some(look), at, row);
    }

    fn leave(&mut self, look: Look, at: f64, row: u32) {
        self.count = self.count.saturating_sub(1);
        self.track.set((self.count > 0).then_some(look), at, row);
    }
}

struct Tracks<'a> {
    chronicle: &'a Chronicle,
    faults: BTreeMap<String, Several>,
    nodes: Vec<Track>,
    states: Vec<NodeState>,
    agents: Vec<Track>,
    processes: Vec<Vec<(NodeId, ProcessState)>>,
    /// What faults in progress do to each host and agent, and agents that are reported as
    /// overloaded.
    node_conditions: Vec<Vec<(FaultId, Condition)>>,
    agent_conditions: Vec<Vec<(FaultId, Condition)>>,
    overloaded: Vec<bool>,
    beliefs: Vec<Several>,
    suspected: Vec<(NodeId, NodeId)>,
    leaders: Leaders,
    rollouts: Rollouts,
    breakers: Vec<Several>,
    open: Vec<(NodeId, u32, Option<AgentId>)>,
    /// The leader's reports about services, zones and the cluster.
    services: Vec<Track>,
    zones: BTreeMap<u32, Track>,
    cluster: Track,
    /// The node whose report each of these lanes shows.
    opinions: Vec<(Whole, NodeId)>,
    alerts: Track,
    /// Agents that some nodes exclude from requests, and these nodes.
    outliers: Several,
    ejected: Vec<(NodeId, AgentId)>,
}

/// Builds the lanes of a run. Each row is read once.
pub(super) fn lanes(chronicle: &Chronicle) -> Vec<Lane> {
    let scenario = chronicle.inputs.scenario();
    let hosts = scenario.cluster.hosts.len();
    let agents = chronicle.places.agents.len();
    let services = scenario.services.len();
    let length = chronicle.end().as_secs_f64();
    let mut tracks = Tracks {
        chronicle,
        faults: BTreeMap::new(),
        nodes: (0..hosts).map(|_| Track::default()).collect(),
        states: vec![NodeState::Down; hosts],
        agents: (0..agents).map(|_| Track::default()).collect(),
        processes: vec![Vec::new(); agents],
        node_conditions: vec![Vec::new(); hosts],
        agent_conditions: vec![Vec::new(); agents],
        overloaded: vec![false; agents],
        beliefs: (0..hosts).map(|_| Several::default()).collect(),
        suspected: Vec::new(),
        leaders: Leaders::default(),
        rollouts: Rollouts::default(),
        breakers: (0..services).map(|_| Several::default()).collect(),
        open: Vec::new(),
        services: (0..services).map(|_| Track::default()).collect(),
        zones: BTreeMap::new(),
        cluster: Track::default(),
        opinions: Vec::new(),
        alerts: Track::default(),
        outliers: Several::default(),
        ejected: Vec::new(),
    };
    // Hosts and agents count as down until the trace reports them as up.
    tracks.nodes.iter_mut().for_each(|track| track.set(Some(Look::Waiting), 0.0, 0));
    for (place, row) in chronicle.trace.iter().enumerate() {
        tracks.read(row, u32::try_from(place).unwrap_or(u32::MAX));
    }
    let faults = tracks.faults.into_iter().map(|(kind, several)| {
        several.track.lane(format!("fault: {kind}"), Subject::Fault, length)
    });
    let nodes = tracks.nodes.into_iter().enumerate().map(|(node, track)| {
        let name = format!("host {}", chronicle.topology.name(NodeId::from_index(node)));
        track.named_lane(name, Subject::Node(node as u32), chronicle)
    });
    let beliefs = tracks.beliefs.into_iter().enumerate().map(|(node, several)| {
        several.track.lane(
            format!("suspected: {}", chronicle.topology.name(NodeId::from_index(node))),
            Subject::Node(node as u32),
            length,
        )
    });
    let agents = tracks.agents.into_iter().enumerate().map(|(agent, track)| {
        track.named_lane(
            chronicle.agent_name(AgentId::from_index(agent)),
            Subject::Agent(agent as u32),
            chronicle,
        )
    });
    let leaders = std::iter::once(tracks.leaders.lane(length));
    let breakers = tracks.breakers.into_iter().enumerate().map(|(service, several)| {
        several.track.lane(
            format!("breakers to {}", scenario.services[service].name),
            Subject::Service(service as u32),
            length,
        )
    });
    let levels = tracks.services.into_iter().enumerate().map(|(service, track)| {
        track.lane(
            format!("service {}", scenario.services[service].name),
            Subject::Service(service as u32),
            length,
        )
    });
    let zones = tracks.zones.into_iter().map(|(zone, track)| {
        let known = (zone as usize) < chronicle.topology.zones();
        let name = if known {
            chronicle.topology.zone_name(zone as usize).to_owned()
        } else {
            zone.to_string()
        };
        track.lane(format!("zone {name}"), Subject::Whole, length)
    });
    let wholes = [
        tracks.cluster.lane("cluster".to_owned(), Subject::Whole, length),
        tracks.alerts.lane("alerts".to_owned(), Subject::Whole, length),
        tracks.outliers.track.lane("ejected".to_owned(), Subject::Whole, length),
    ];
    // Lanes without any event are left out, except those of hosts and agents.
    let busy = |lane: &Lane| lane.events() > 0;
    faults
        .chain(Some(tracks.rollouts.lane(length)).filter(busy))
        .chain(controller::lanes(&chronicle.picture.controlled, length))
        .chain(nodes)
        .chain(agents)
        .chain(levels.filter(busy))
        .chain(leaders.filter(busy))
        .chain(beliefs.filter(busy))
        .chain(breakers.filter(busy))
        .chain(zones.filter(busy))
        .chain(wholes.into_iter().filter(busy))
        .collect()
}

impl Tracks<'_> {
    fn read(&mut self, row: &TraceRow, place: u32) {
        let at = seconds(row.at);
        match row.kind {
            TraceKind::FaultBegan(fault) | TraceKind::FaultEnded(fault) => {
                self.affect(fault, matches!(row.kind, TraceKind::FaultBegan(_)), at, place);
                let episodes = &self.chronicle.episodes;
                let Ok(place_of) = episodes.binary_search_by_key(&fault, |episode| episode.fault)
                else {
                    return;
                };
                let episode = &episodes[place_of];
                let lane = self.faults.entry(episode.kind.replace('_', " ")).or_default();
                let began = matches!(row.kind, TraceKind::FaultBegan(_));
                // The trace ends a hang as scheduled, even if a restart has cured it long before.
                if began && (episode.end == Some(episode.start) || episode.kind == "hang") {
                    lane.track.mark(Look::Fault, at, place);
                } else if began {
                    lane.enter(Look::Fault, at, place);
                } else if lane.count > 0 {
                    lane.leave(Look::Fault, at, place);
                }
            }
            TraceKind::NodeDown(node) => self.node(node, NodeState::Down, at, place),
            TraceKind::NodeUp(node) | TraceKind::NodeResumed(node) => {
                self.node(node, NodeState::Up, at, place)
            }
            TraceKind::NodePaused(node) => self.node(node, NodeState::Paused, at, place),
            TraceKind::AgentDown { agent, node, fault, .. } => {
                self.overloaded[agent.index()] = false;
                self.process(agent, node, ProcessState::Down, fault, at, place);
            }
            TraceKind::AgentStarting { agent, node } => {
                // A hang goes with its process. One that began before the first start waits for it.
                if !self.processes[agent.index()].is_empty() {
                    self.agent_conditions[agent.index()]
                        .retain(|(_, condition)| *condition != Condition::Stuck);
                }
                self.process(agent, node, ProcessState::Starting, None, at, place);
            }
            TraceKind::AgentReady { agent, node } => {
                self.process(agent, node, ProcessState::Ready, None, at, place)
            }
            TraceKind::AgentServed { agent, .. } => {
                self.agents[agent.index()].mark(Look::Proof, at, place)
            }
            TraceKind::Stack { node, record, .. } => self.handle_record(node, record, at, place),
            TraceKind::StateRebuilt { .. }
            | TraceKind::Sent { .. }
            | TraceKind::Received { .. }
            | TraceKind::Attempt { .. } => {}
        }
    }

    fn node(&mut self, node: NodeId, state: NodeState, at: f64, row: u32) {
        if node.index() < self.nodes.len() {
            self.states[node.index()] = state;
            self.show_node(node, at, row);
        }
        if state == NodeState::Down {
            // A dead node does not lead, and its beliefs end with it.
            self.end_leadership(node, at, row);
            let gone: Vec<NodeId> =
                self.suspected.iter().filter(|(by, _)| *by == node).map(|(_, of)| *of).collect();
            self.suspected.retain(|(by, _)| *by != node);
            for of in gone {
                self.beliefs[of.index()].leave(Look::Belief, at, row);
            }
            let closed: Vec<u32> = self
                .open
                .iter()
                .filter(|(by, ..)| *by == node)
                .map(|(_, service, _)| *service)
                .collect();
            self.open.retain(|(by, ..)| *by != node);
            for service in closed {
                self.breakers[service as usize].leave(Look::Bad, at, row);
            }
            let before = self.ejected.len();
            self.ejected.retain(|(by, _)| *by != node);
            for _ in self.ejected.len()..before {
                self.outliers.leave(Look::Belief, at, row);
            }
        }
    }

    fn process(
        &mut self,
        agent: AgentId,
        node: NodeId,
        state: ProcessState,
        fault: Option<FaultId>,
        at: f64,
        row: u32,
    ) {
        let known = &mut self.processes[agent.index()];
        known.retain(|(place, _)| *place != node);
        known.push((node, state));
        self.show_agent(agent, fault, at, row);
    }

    /// A node does not lead any more, so what it has reported as the leader ends.
    fn end_leadership(&mut self, node: NodeId, at: f64, row: u32) {
        self.leaders.set_leading(self.chronicle, node, false, at, row);
        let ended: Vec<_> = self.opinions.extract_if(.., |(_, by)| *by == node).collect();
        for (of, _) in ended {
            self.show_level(of, None, at, row);
        }
    }

    fn show_level(&mut self, of: Whole, look: Option<Look>, at: f64, row: u32) {
        let track = match of {
            Whole::Service(service) => self.services.get_mut(service.index()),
            Whole::Zone(zone) => Some(self.zones.entry(zone).or_default()),
            Whole::Cluster => Some(&mut self.cluster),
        };
        track.into_iter().for_each(|track| track.set(look, at, row));
    }

    fn handle_record(&mut self, node: NodeId, record: Record, at: f64, row: u32) {
        match record {
            Record::Suspected(peer)
                if peer.index() < self.beliefs.len() && !self.suspected.contains(&(node, peer)) =>
            {
                self.suspected.push((node, peer));
                self.beliefs[peer.index()].enter(Look::Belief, at, row);
            }
            Record::Trusted(peer) if self.suspected.contains(&(node, peer)) => {
                self.suspected.retain(|pair| *pair != (node, peer));
                self.beliefs[peer.index()].leave(Look::Belief, at, row);
            }
            Record::AgentFailed { agent, cause } | Record::AgentDegraded { agent, cause } => {
                self.agents[agent.index()].mark(Look::Belief, at, row);
                self.set_overloaded(agent, cause == Cause::Queue, at, row);
            }
            Record::AgentHealthy(agent) => self.set_overloaded(agent, false, at, row),
            Record::Ejected(agent) => {
                self.agents[agent.index()].mark(Look::Belief, at, row);
                if !self.ejected.contains(&(node, agent)) {
                    self.ejected.push((node, agent));
                    self.outliers.enter(Look::Belief, at, row);
                }
            }
            Record::NodeDegraded { node: of, .. } => {
                if let Some(track) = self.nodes.get_mut(of.index()) {
                    track.mark(Look::Belief, at, row);
                }
            }
            Record::RecoveryStarted { agent, .. } | Record::Moved { agent, .. } => {
                self.agents[agent.index()].mark(Look::Action, at, row)
            }
            Record::RecoveryVerified { agent, .. } => {
                self.agents[agent.index()].mark(Look::Proof, at, row)
            }
            Record::RecoveryFailed { agent, .. } => {
                self.agents[agent.index()].mark(Look::Bad, at, row)
            }
            Record::LeadershipTaken => {
                self.leaders.set_leading(self.chronicle, node, true, at, row)
            }
            Record::LeadershipLost => self.end_leadership(node, at, row),
            Record::Breaker { service, agent, state } => {
                let key = (node, service.0, agent);
                let was = self.open.contains(&key);
                let is = state != BreakerState::Closed;
                if was != is {
                    self.open.retain(|known| *known != key);
                    if is {
                        self.open.push(key);
                    }
                    if is {
                        self.breakers[service.index()].enter(Look::Bad, at, row);
                    } else {
                        self.breakers[service.index()].leave(Look::Bad, at, row);
                    }
                }
            }
            Record::Whole { of, level } => {
                self.opinions.retain(|(known, _)| *known != of);
                self.opinions.push((of, node));
                self.show_level(of, Some(level_look(level)), at, row);
            }
            Record::Change(record) => self.rollouts.step(record, at, row),
            Record::Alerted { .. } => self.alerts.mark(Look::Belief, at, row),
            Record::Readmitted(agent) => {
                if let Some(place) = self.ejected.iter().position(|known| *known == (node, agent)) {
                    self.ejected.swap_remove(place);
                    self.outliers.leave(Look::Belief, at, row);
                }
            }
            Record::Suspected(_)
            | Record::Trusted(_)
            | Record::NodeHealthy(_)
            | Record::RecoveryWithdrawn(_)
            | Record::RecoveryHeld(_)
            | Record::Quarantined { .. } => {}
        }
    }
}

/// The look for a health state that a leader reports.
fn level_look(level: Level) -> Look {
    match level {
        Level::Healthy => Look::Good,
        Level::Unknown => Look::Waiting,
        Level::Degraded => Look::Belief,
        Level::Failed => Look::Bad,
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::{Cause, Instant, ServiceId, Severity};

    use super::*;
    use crate::view::fixture::chronicle;
    use crate::view::lanes::Seen;

    fn stack_row(seconds: u64, node: u32, record: Record) -> TraceRow {
        let kind = TraceKind::Stack { node: NodeId(node), record, justified: true };
        TraceRow { at: Instant::from_nanos(seconds * 1_000_000_000), seq: seconds, kind }
    }

    /// Looks of the spans of a lane, with their beginnings; and the number of marks.
    fn shown(lanes: &[Lane], name: &str) -> (Vec<(Look, f64)>, usize) {
        let lane =
            lanes.iter().find(|lane| lane.name == name).unwrap_or_else(|| panic!("no lane {name}"));
        let Seen::Close(spans, marks) = lane.seen(0.0, 4.0, 400) else { panic!("far") };
        (spans.iter().map(|span| (span.look, span.from)).collect(), marks.len())
    }

    #[test]
    fn services_zones_and_the_cluster_have_lanes_by_what_the_leader_finds() {
        let mut chronicle = chronicle("", 1);
        let whole = |seconds, of, level| stack_row(seconds, 0, Record::Whole { of, level });
        chronicle.trace = vec![
            whole(1, Whole::Service(ServiceId(0)), Level::Healthy),
            whole(2, Whole::Service(ServiceId(0)), Level::Degraded),
            whole(2, Whole::Zone(0), Level::Failed),
            whole(3, Whole::Cluster, Level::Unknown),
            stack_row(3, 0, Record::Alerted { severity: Severity::Warning, cause: Cause::Crash }),
        ];
        let lanes = lanes(&chronicle);
        assert_eq!(shown(&lanes, "service api"), (vec![(Look::Good, 1.0), (Look::Belief, 2.0)], 0));
        let zone = format!("zone {}", chronicle.topology.zone_name(0));
        assert_eq!(shown(&lanes, &zone), (vec![(Look::Bad, 2.0)], 0));
        assert_eq!(shown(&lanes, "cluster"), (vec![(Look::Waiting, 3.0)], 0));
        assert_eq!(shown(&lanes, "alerts"), (vec![], 1));
    }

    #[test]
    fn an_agent_is_sent_nothing_until_all_who_ejected_it_take_it_back_or_are_gone() {
        let mut chronicle = chronicle("", 1);
        let agent = AgentId(1);
        let down = TraceRow {
            kind: TraceKind::NodeDown(NodeId(1)),
            ..stack_row(3, 1, Record::LeadershipLost)
        };
        chronicle.trace = vec![
            stack_row(1, 0, Record::Ejected(agent)),
            stack_row(1, 1, Record::Ejected(agent)),
            stack_row(2, 0, Record::Readmitted(agent)),
            down,
        ];
        let lane = lanes(&chronicle).into_iter().find(|lane| lane.name == "ejected").unwrap();
        let Seen::Close(spans, _) = lane.seen(0.0, 4.0, 400) else { panic!("far") };
        assert_eq!(
            spans.iter().map(|span| (span.from, span.until)).collect::<Vec<_>>(),
            [(1.0, 3.0)]
        );
    }
}
