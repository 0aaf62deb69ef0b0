//! The node: connects the components of the stack.
//!
//! Every node monitors other nodes and is monitored by them. It supervises its own agents, routes
//! their calls, admits or refuses the requests sent to them, ships copies of their state to other
//! nodes, and can lead the cluster. An ingress node (`edge` in names) is where clients enter: it
//! monitors the nodes and routes the clients' calls. No component depends on another; this module
//! passes the results of one to the others.
//!
//! | module | what it handles |
//! |---|---|
//! | [`failed_links`] | avoids agents that failed links may keep from serving |
//! | [`life`], [`mod@statement`], [`message`] | boots and incarnations; the status that a node reports; messages between nodes |
//! | [`cluster_view`] | references to the [beliefs](crate::beliefs), for decisions |
//! | [`moves`] | carrying out moves: a node takes agents in, keeps them or hands them over |
//! | [`deadlines`] | when the node wants to be woken |
//! | [`preloading`] | spares a large simulated cluster most waits for memory |
//! | [`serving`] | the inputs of calls and requests |
//! | [`inbox`] | passes each message to its component |
//! | [`endpoints`] | publishes ready replicas as Kubernetes does |
//! | [`metrics`] | counting, collection, reports to the leader |
//! | [`impairment`] | injected faults of the stack itself |
//! | [`inspection`] | what a node shows to those who look at it |
//! | [`recovery`] | passes events of processes and findings of checks to the supervisor |
//! | [`coordination`] | proposals to the voters, and what they have agreed on |
//! | [`leases`] | the primary of a service, by a lock at the voters |
//! | [`changes`] | changes of configuration, and the optimizer |
//! | [`reconfiguration`] | gives another configuration to the running components |
//! | [`membership`] | hosts that join and leave |
//! | [`scaling`] | replicas that an autoscaler adds and removes |
//! | [`callers`] | the configuration of each call, and which calls share their state |
//! | [`calls`] | balancing, outliers, breakers, retries, budgets, hedges, limits, fallbacks |
//! | [`requests`] | quarantine, bulkheads, shedding |
//!
//! A node keeps its incarnation on its disk and raises it at each boot. It sends nothing about
//! itself until the new incarnation is durable, so that no peer takes an old incarnation for the
//! new one. Before it starts agents, it asks its peers for a short time which agents have been
//! moved: an agent that was moved while the node was down must not be started twice.

mod callers;
mod calls;
mod changes;
mod cluster_view;
mod coordination;
mod deadlines;
mod endpoints;
mod failed_links;
mod impairment;
mod inbox;
mod inspection;
mod leases;
mod life;
mod membership;
mod message;
mod metrics;
mod moves;
mod preloading;
mod reconfiguration;
mod recovery;
mod requests;
mod scaling;
mod scripted_servers;
mod serving;
mod statement;

use std::sync::Arc;

use hms_machine::change::Instruction;
use hms_machine::planning::{Briefing, Plan};
use hms_machine::scripting::{Attachment, Dequeued, Outgoing};
use hms_machine::{
    AgentId, Boot, Component, Context, Directory, Input, Instant, Machine, NodeId, Record,
    StackFault,
};

use crate::Configuration;
use crate::balancing::{CheckResponder, Endpoints};
use crate::beliefs::assignments::Assignments;
use crate::beliefs::peers::Peers;
use crate::changes::Changes;
use crate::coordination::{Coordination, Leases};
use crate::health::checks::Reading;
use crate::health::monitor::HealthChecks;
use crate::health::swim::Facts;
use crate::health::watch::{self, News, Statement, Watch};
use crate::impairment::Impairment;
use crate::supervisor::cluster::Cluster;
use crate::supervisor::hand_over::HandOvers;
use crate::supervisor::leadership::Leadership;
use crate::supervisor::recovery::Recovery;
use crate::supervisor::state::States;
use callers::Callers;
use cluster_view::ClusterView;
use deadlines::{Deadlines, Earliest};
use life::{Life, TRIAL};
use requests::Requests;
use scaling::Scaling;

pub use message::{Beat, StackMessage};

type Cx<'a> = Context<'a, StackMessage>;

/// The stack of one node.
#[derive(Clone, Debug)]
#[repr(C)] // What every heartbeat reads comes first, to share lines of the cache.
pub struct Node {
    /// When the recovery is due next, as of its last decision. It is stored because finding it out
    /// means looking at every agent.
    recovery_at: Option<Instant>,
    deadlines: Deadlines,
    /// Counts the inputs, so that the deadlines are checked after some of them.
    inputs: u32,
    id: NodeId,
    /// Shared by all nodes of a run.
    configuration: Arc<Configuration>,
    directory: Arc<Directory>,
    assignments: Assignments,
    watch: Watch,
    peers: Peers,
    health_checks: HealthChecks,

    life: Life,
    /// `None` while metrics are off.
    measured: Option<Box<metrics::Measured>>,
    /// `None` unless a fault of the stack is injected.
    impairment: Option<Box<Impairment<StackMessage>>>,
    recovery: Recovery,
    states: States,
    cluster: Cluster,
    /// `None` if there are no voters, and the lowest working node leads.
    coordination: Option<Coordination>,
    /// `None` unless a service has a primary.
    leases: Option<Box<Leases>>,
    /// `None` if the configuration is fixed.
    changes: Option<Box<Changes>>,
    calls: Callers,
    requests: Requests,
    /// `None` while endpoints are off.
    endpoints: Option<Box<Endpoints>>,
    check_responder: CheckResponder,
    /// The status that this node reported last.
    last_statement: Statement,
    hand_overs: HandOvers,
    /// When the cluster is next compared with what the operator wants.
    reconcile_at: Option<Instant>,
    scaling: Scaling,
}

impl Machine for Node {
    type Message = StackMessage;
    type Configuration = Arc<Configuration>;

    fn boot(configuration: &Arc<Configuration>, boot: Boot) -> Self {
        let configuration = with_contract(&configuration.without_replaced());
        let coordination = Coordination::new(&configuration.coordination, &boot);
        let Boot { node, directory, records, now, .. } = boot;
        let life = Life::new(&records);
        let leadership = if configuration.coordination.enabled {
            Leadership::by_appointment(node, now)
        } else {
            Leadership::new(node, configuration.supervisor.leader_stable, now)
        };
        let mut node = Node {
            id: node,
            configuration: Arc::clone(&configuration),
            life,
            watch: Watch::new(&configuration.health, &configuration.links, node, &directory, now),
            peers: Peers::new(&directory),
            assignments: Assignments::new(Arc::clone(&directory)),
            health_checks: HealthChecks::new(
                node,
                configuration.monitoring(),
                &configuration.alert_routes,
                &directory,
            ),
            measured: None,
            impairment: None,
            recovery: Recovery::new(&directory, !life.remembered, now),
            states: States::default(),
            cluster: Cluster::new(node, leadership),
            coordination,
            leases: Leases::new(directory.leases().values().copied(), now),
            changes: Changes::new(node, &configuration, &records, &directory, now),
            calls: Callers::new(&configuration, &directory, node, now),
            requests: Requests::default(),
            endpoints: configuration
                .endpoints
                .enabled
                .then(|| Box::new(Endpoints::new(configuration.endpoints, directory.hosts(), now))),
            check_responder: CheckResponder::default(),
            last_statement: Statement::default(),
            recovery_at: None,
            hand_overs: HandOvers::default(),
            scaling: Scaling::default(),
            reconcile_at: ((configuration.placement.move_back && configuration.placement.enabled)
                || (configuration.coordination.enabled
                    && configuration.coordination.replace_voters)
                || !directory.changes().is_empty())
            .then_some(now),
            directory,
            deadlines: Deadlines::default(),
            inputs: 0,
        };
        node.update_deadlines();
        node
    }

    #[inline]
    fn manages_queues(&self) -> bool {
        self.configuration.script_for(crate::script::Decision::Dequeue).is_some()
    }

    fn dequeue(&mut self, request: Dequeued, cx: &mut Cx<'_>) -> bool {
        let script = self.configuration.script.as_ref();
        script.is_none_or(|script| self.requests.scripted.dequeue(script, &request, cx))
    }

    #[inline]
    fn attaches(&self) -> bool {
        self.configuration.script_for(crate::script::Decision::Respond).is_some()
    }

    fn attach(&mut self, response: Outgoing, cx: &mut Cx<'_>) -> Option<Attachment> {
        self.requests.scripted.attach(self.configuration.script.as_ref()?, &response, cx)
    }

    /// Inlined, so that a driver that knows the kind of input calls its handler directly.
    #[inline(always)]
    fn handle(&mut self, input: Input<StackMessage>, cx: &mut Cx<'_>) {
        self.inputs = self.inputs.wrapping_add(1);
        if !self.deadlines.has_no_observer {
            return self.handle_any(input, cx);
        }
        match input {
            Input::Call(call) => self.on_call(call, cx),
            Input::CallEnded(end) => self.on_call_ended(end, cx),
            Input::Request(request) => self.on_request(request, cx),
            Input::RequestEnded { request, agent, outcome, waited, elapsed } => {
                self.on_request_ended(request, agent, outcome, (waited, elapsed), cx)
            }
            Input::Message { from, message: StackMessage::Heartbeat(beat) } => {
                self.on_heartbeat(from, &beat, cx)
            }
            input => self.handle_any(input, cx),
        }
    }

    #[inline]
    fn deadline(&self) -> Option<Instant> {
        if cfg!(any(test, debug_assertions))
            || self.inputs.is_multiple_of(deadlines::CHECKED_ONE_IN)
        {
            self.check_deadlines();
        }
        self.deadlines.first()
    }

    fn redeploy(&mut self, directory: &Arc<Directory>, now: Instant) {
        let before = std::mem::replace(&mut self.directory, Arc::clone(directory));
        if !directory.changes().is_empty() {
            self.reconcile_at = Some(now);
        }
        self.health_checks.redeploy(directory);
        self.note_pods(&before, now);
        self.note_scaling(&before, now);
        self.update_deadlines();
    }

    fn readiness(&self, agent: AgentId) -> Option<bool> {
        self.recovery.readiness(agent)
    }

    fn cluster_started(&mut self) {
        self.calls.cluster_started();
    }

    fn impair(&mut self, faults: &[StackFault], now: Instant) {
        self.set_faults(faults, now);
        self.update_deadlines();
    }

    fn instruct(&mut self, instruction: &Instruction, cx: &mut Cx<'_>) {
        self.control(Some(instruction), cx);
        self.update_deadlines();
    }

    fn briefing(&self) -> Option<&Briefing> {
        self.changes.as_ref()?.leader.as_ref()?.briefing()
    }

    fn take_plan(&mut self, plan: &Plan, cx: &mut Cx<'_>) {
        self.follow_plan(plan, cx);
        self.update_deadlines();
    }

    fn release(&self) -> u32 {
        self.changes.as_deref().map_or(0, Changes::release)
    }

    fn fencing_token(&self, agent: AgentId, now: Instant) -> Option<u64> {
        self.leases.as_ref()?.token(agent, now)
    }

    fn replaces(record: &[u8]) -> Option<&'static [u8]> {
        crate::coordination::replaces(record)
            .or(Some(crate::rollout::MARK).filter(|mark| record.starts_with(mark)))
    }
}

impl Node {
    /// Handles an input of any kind, and keeps the deadlines up to date.
    fn handle_any(&mut self, input: Input<StackMessage>, cx: &mut Cx<'_>) {
        if self.impairment.is_some() {
            self.handle_impaired(input, cx);
            return self.update_deadlines();
        }

        // Observers move no deadline, unless the metrics begin or end with this input.
        let keeps_deadlines = deadlines::are_kept_by(&input)
            && self.measured.is_some() == self.configuration.metrics.enabled;
        self.handle_input(input, cx);
        if !keeps_deadlines {
            self.update_deadlines();
        }
    }

    /// Handles an input, and shows it and its effects to the observers.
    #[inline(always)]
    fn handle_input(&mut self, input: Input<StackMessage>, cx: &mut Cx<'_>) {
        let counted = self.count_input(&input, cx);
        self.observe_for_changes(&input, cx);

        match input {
            Input::Message { from, message: StackMessage::Heartbeat(ref beat) } => {
                self.on_heartbeat(from, beat, cx)
            }
            input => self.dispatch(input, cx),
        }

        if let Some(first) = counted.filter(|first| *first < cx.effects().len()) {
            self.count_effects(first, cx);
            self.note_effects(first, cx);
        }
    }

    /// Passes an input to the components that it concerns.
    #[inline(never)]
    fn dispatch(&mut self, input: Input<StackMessage>, cx: &mut Cx<'_>) {
        match input {
            Input::Booted => self.on_boot(cx),
            Input::Message { from, message } => self.handle_message(from, message, cx),
            Input::Timeout => self.on_timeout(cx),
            Input::Persisted { token: crate::coordination::RECORD } => self.vote_persisted(cx),
            Input::PersistFailed { token: crate::coordination::RECORD } => {
                self.vote(cx, |member, now| member.not_persisted(now));
            }
            Input::Persisted { token: crate::changes::RECORD }
            | Input::PersistFailed { token: crate::changes::RECORD } => {}
            Input::Persisted { token } => self.on_persisted(token, cx),
            Input::PersistFailed { token: TRIAL } => {}
            // The retry waits for a heartbeat's period: immediate retries would flood a broken
            // disk.
            Input::PersistFailed { .. } => {
                self.life.write_at = Some(cx.now + self.configuration.health.heartbeat)
            }
            Input::Agent { agent, event } => self.on_agent_event(agent, event, cx),
            Input::Call(call) => self.on_call(call, cx),
            Input::CallEnded(end) => self.on_call_ended(end, cx),
            Input::Request(request) => self.on_request(request, cx),
            Input::RequestEnded { request, agent, outcome, waited, elapsed } => {
                self.on_request_ended(request, agent, outcome, (waited, elapsed), cx)
            }
            Input::Measured(reading) => {
                self.states.measured(&reading, &self.configuration.state, cx);
                self.recovery.measured(&reading, &self.directory, cx.now);
                let was_stalled = self.health_checks.is_disk_stalled();
                let findings = self.health_checks.measured(&reading, cx);
                self.report_disk(cx);
                self.act_on_findings(findings, cx);
                if was_stalled != self.health_checks.is_disk_stalled() {
                    self.check_writes(cx);
                }
                if self.health_checks.wants_a_write() {
                    self.write_life(TRIAL, cx);
                }
            }
        }
    }

    fn is_ingress(&self) -> bool {
        self.directory.nodes[self.id.index()].edge
    }

    fn calls_and_view(&mut self) -> (&mut Callers, ClusterView<'_>) {
        let Node { calls, configuration, directory, peers, assignments, .. } = self;
        (calls, ClusterView { configuration, directory, peers, assignments })
    }

    fn is_stateful(&self, agent: AgentId) -> bool {
        self.directory.services[self.directory.agents[agent.index()].service.index()].stateful
    }

    /// Handles changes that the failure detector reports.
    fn handle_detector_news(&mut self, news: Vec<News>, cx: &mut Cx<'_>) {
        for change in news {
            match change {
                News::Suspected(node) => self.set_suspected(node, true, cx),
                News::Trusted(node) => self.set_suspected(node, false, cx),
                News::Reachable { node, is } => self.avoid_host(node, !is, cx),
                News::LinkChanged { node, cause, bad } => {
                    self.health_checks.fault_changed(node, cause, bad, cx)
                }
                News::Facts { node, facts } => {
                    self.apply_facts(node, facts);
                    self.start_waiting(cx);
                    self.compare_moves(node, facts.version, cx);
                }
            }
        }
    }

    /// The facts of a node refer to its agents by position, so they can be read only if both nodes
    /// know the same moves.
    fn apply_facts(&mut self, node: NodeId, facts: Facts) {
        if facts.version == self.assignments.digest() {
            let statement = watch::statement_of(facts, self.assignments.slots_of(node));
            self.peers.record_status(node, &statement.ready, statement.degraded, &self.assignments);
        }
    }

    /// Acts on a verdict of the failure detector. A suspicion goes into the trace, where the
    /// incident tracker finds it.
    fn set_suspected(&mut self, node: NodeId, suspected: bool, cx: &mut Cx<'_>) {
        self.end_unresponsive(node, cx);
        if self.peers.report(node, suspected) {
            cx.record(if suspected { Record::Suspected(node) } else { Record::Trusted(node) });
            self.health_checks.peer(node, suspected, cx);
        }
        self.avoid_host(node, suspected, cx);
    }

    /// Stops or resumes routing to the replicas of a host, and tells the cluster supervisor.
    fn avoid_host(&mut self, node: NodeId, avoided: bool, cx: &mut Cx<'_>) {
        self.peers.suspect(node, avoided, &self.assignments);
        if !self.is_ingress() {
            let (cluster, view) = self.cluster_and_view();
            cluster.set_suspected(node, avoided, view, cx);
            self.check_writes(cx);
        }
    }

    /// Runs every component whose deadline has come.
    fn on_timeout(&mut self, cx: &mut Cx<'_>) {
        let now = cx.now;
        let is_due = |deadline: Option<Instant>| deadline.is_some_and(|at| at <= now);

        if is_due(self.life.write_at) {
            self.life.write_at = None;
            self.write_life(self.life.incarnation, cx);
        }
        if is_due(self.life.wait_until) {
            // Without a leader, the responses of the others are the best there is.
            let known = if self.coordination.is_some() { self.life.known } else { None };
            self.start_agents(known, cx);
        }

        if is_due(self.watch.deadline()) {
            let has_news = self.on_watch_timeout(cx);

            // Most timeouts only send a heartbeat.
            if !has_news && !self.deadlines.has_more_than_watch(now) {
                self.deadlines.watch = Earliest::of(self.watch.deadline());
                self.deadlines.is_calm = self.is_calm();
                return;
            }
        }

        if is_due(self.health_checks.deadline()) {
            self.run_health_checks(cx);
        }
        self.collect_metrics(cx);

        if is_due(self.recovery_at) {
            cx.charge(Component::Supervisor);
            self.with_situation(|recovery, situation| recovery.on_timeout(situation, cx));
            self.follow_recovery(cx);
        }

        self.on_scaling_timeout(cx);
        self.on_endpoints_timeout(cx);
        self.ask_for_relief(cx);
        self.coordinate(cx);
        self.on_leases_timeout(cx);
        self.reconcile(cx);
        self.on_changes_timeout(cx);
        self.lead_cluster(cx);

        if is_due(self.calls.deadline()) {
            let (calls, view) = self.calls_and_view();
            calls.on_timeout(view, cx);
        }
        self.update_deadlines();
    }

    /// Sends a heartbeat if it is due, and looks for silent peers. Returns whether it has found
    /// anything new.
    fn on_watch_timeout(&mut self, cx: &mut Cx<'_>) -> bool {
        let now = cx.now;
        let hung: Vec<_> = self.recovery.hung().collect();
        hung.iter().for_each(|agent| self.requests.note_stall(*agent));
        self.peers.note_hung(self.id, &hung);

        let load = self.requests.host_load(now);
        let shedding = self.requests.shedding(now);
        self.peers.loads.record(self.id, load, now);
        self.peers.loads.record_shedding(&shedding, &self.directory, now);
        self.find_cut_off(now);

        // The status is a closure, because this timeout may come without a heartbeat being due.
        let digest = self.assignments.digest();
        let status = || Beat {
            incarnation: self.life.incarnation,
            ready: self.recovery.ready().collect(),
            degraded: self.health_checks.degraded().is_some(),
            moves: digest,
            load,
            shedding,
            hung,
            cut_off: self.peers.failed_links.cut_off_at(self.id).to_vec(),
            ..Beat::default()
        };
        let news = self.watch.on_timeout(&self.configuration.health, &self.peers, status, cx);
        let has_news = !news.is_empty();
        self.handle_detector_news(news, cx);

        if let Watch::Swim(_, gossip) = &mut self.watch
            && let Some(node) = gossip.disagrees(digest, self.directory.hosts() as u32, now)
        {
            cx.send(node, StackMessage::Moves(Arc::clone(self.assignments.moves())));
        }
        has_news
    }

    /// Runs a round of health checks.
    fn run_health_checks(&mut self, cx: &mut Cx<'_>) {
        self.recovery.costs.observe(|service| self.peers.has_ready(service), cx.now);
        self.health_checks.update_rollup(self.cluster.leads(), &self.peers, &self.assignments, cx);

        let now = cx.now;
        let is_round = self.health_checks.is_round_due(now);
        if is_round {
            self.health_checks.excuse_liveness(self.recovery.responsive());
        }
        let evidence = |agent| self.requests.evidence(agent, &self.configuration.checks, now);
        let findings = self.health_checks.on_timeout(evidence, cx);

        let Configuration { checks, supervisor, .. } = &*self.configuration;
        let probes_starts = is_round && checks.enabled && supervisor.verify;
        // A dead supervisor would miss the responses.
        if probes_starts
            && !self.suffers(StackFault::SupervisorDead)
            && self.recovery.probe_starts(checks.bad_in_a_row, cx)
        {
            self.recovery_at = Some(now);
        }

        for (agent, ok, failed) in self.calls.observed() {
            let outcomes = Reading::Outcomes { ok: u64::from(ok), errors: u64::from(failed) };
            self.health_checks.called(agent, outcomes, cx);
        }
        for (agent, comparison) in self.calls.compared(cx.now) {
            self.health_checks.called(agent, comparison, cx);
        }

        self.act_on_findings(findings, cx);
    }
}

/// The configuration with the parameters that follow from a detection contract. Only a contract
/// needs a copy; otherwise all nodes share one configuration.
fn with_contract(configuration: &Arc<Configuration>) -> Arc<Configuration> {
    let health = configuration.contract.apply(configuration.health);
    if health == configuration.health {
        Arc::clone(configuration)
    } else {
        Arc::new(Configuration { health, ..Configuration::clone(configuration) })
    }
}

/// The earlier of two deadlines, if there is any.
fn earlier(one: Option<Instant>, other: Option<Instant>) -> Option<Instant> {
    match (one, other) {
        (Some(one), Some(other)) => Some(one.min(other)),
        (one, None) => one,
        (None, other) => other,
    }
}
