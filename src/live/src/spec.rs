//! What is run, and by which program. Every process of a run derives the same deployment and the
//! same faults from it.

use std::ffi::OsString;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio};
use std::sync::Arc;

use hms_machine::{AgentId, Directory, Instant, NodeId, Seed, ServiceId, Streams};
use hms_scenario::model::{FaultKind, Scenario, Service};
use hms_scenario::render_all;
use hms_sim::cluster::topology::Topology;
use hms_sim::faults::{FaultId, Schedule, ScheduledFault, Victims};
use hms_sim::network::{LinkSet, Network, Onset};
use hms_sim::services::placement::Placement;
use hms_stack::Configuration;
use hms_trial::settings;
use serde::{Deserialize, Serialize};

use crate::error::LiveError;

/// The first argument of a process that a run starts.
pub(crate) const CHILD: &str = "live-process";

/// The inputs of a live run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RunSpec {
    /// Text of the scenario.
    pub scenario: String,
    /// Names and contents of the files that it refers to.
    pub files: Vec<(String, String)>,
    /// Text of the stack configuration; empty for all defaults.
    pub stack: String,
    /// Decides faults, arrivals and work, as in the simulation.
    pub seed: u64,
}

impl RunSpec {
    /// The scenario as the seed draws it and the stack's overrides change it.
    pub(crate) fn parse_scenario(&self) -> Result<Scenario, LiveError> {
        let stated = Arc::new(self.parse_stated_scenario()?);
        let stack = self.parse_stack()?;
        settings::check(&stated, &stack)
            .map_err(|problems| LiveError::Invalid(render_all(&problems, "stack", &self.stack)))?;
        let drawn = stated.drawn(Seed(self.seed)).map_or(stated, Arc::new);
        Ok(Arc::unwrap_or_clone(settings::effective_scenario(&drawn, &stack)))
    }

    pub(crate) fn parse_stated_scenario(&self) -> Result<Scenario, LiveError> {
        let file = |name: &str| {
            let found = self.files.iter().find(|(known, _)| known == name);
            found
                .map(|(_, content)| content.clone())
                .ok_or_else(|| "it is not among the files of the plan".to_owned())
        };
        match hms_scenario::parse(&self.scenario, &file) {
            Ok(document) => Ok(document.scenario),
            Err(problems) => {
                Err(LiveError::Invalid(render_all(&problems, "scenario", &self.scenario)))
            }
        }
    }

    pub(crate) fn parse_stack(&self) -> Result<Configuration, LiveError> {
        hms_trial::parse_stack(&self.stack)
            .map(Configuration::with_prerequisites)
            .map_err(|problems| LiveError::Invalid(render_all(&problems, "stack", &self.stack)))
    }
}

/// A program that calls [`enter`](crate::enter) when it starts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Program {
    path: OsString,
    arguments: Vec<OsString>,
    folder: Option<OsString>,
}

impl Program {
    /// The running program.
    ///
    /// # Errors
    /// If the system does not tell its path.
    pub fn current() -> io::Result<Program> {
        Ok(Program::of(&Command::new(std::env::current_exe()?)))
    }

    /// The path, arguments and working folder of a command, such as an interpreter with its module.
    pub fn of(command: &Command) -> Program {
        Program {
            path: command.get_program().into(),
            arguments: command.get_args().map(Into::into).collect(),
            folder: command.get_current_dir().map(Into::into),
        }
    }

    /// A command whose standard input is connected to the returned socket. `label` shows in lists
    /// of processes.
    pub(crate) fn command(&self, label: &str) -> io::Result<(Command, UnixStream)> {
        let (ours, theirs) = UnixStream::pair()?;
        let mut command = Command::new(&self.path);
        command
            .args(&self.arguments)
            .args([CHILD, label])
            .stdin(OwnedFd::from(theirs))
            .stdout(Stdio::null());
        if let Some(folder) = &self.folder {
            command.current_dir(folder);
        }
        Ok((command, ours))
    }
}

/// A resolved plan.
pub(crate) struct Setup {
    pub(crate) scenario: Arc<Scenario>,
    pub(crate) topology: Topology,
    pub(crate) directory: Arc<Directory>,
    pub(crate) schedule: Arc<Schedule>,
    pub(crate) streams: Streams,
}

/// The beginning or the end of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Transition {
    pub(crate) at: Instant,
    pub(crate) ends: bool,
    pub(crate) fault: FaultId,
}

impl Setup {
    pub(crate) fn new(scenario: Scenario, seed: u64) -> Setup {
        let topology = Topology::new(&scenario);
        let placement = Placement::new(&scenario);
        let streams = Streams::new(Seed(seed));
        Setup {
            directory: Arc::new(hms_sim::world::directory(&scenario, &topology, &placement)),
            schedule: Arc::new(Schedule::generate(&scenario, &placement, &streams)),
            scenario: Arc::new(scenario),
            topology,
            streams,
        }
    }

    pub(crate) fn end(&self) -> Instant {
        Instant::ZERO + self.scenario.run.duration
    }

    pub(crate) fn service_id(&self, agent: AgentId) -> ServiceId {
        self.directory.agents[agent.index()].service
    }

    pub(crate) fn service(&self, agent: AgentId) -> &Service {
        &self.scenario.services[self.service_id(agent).index()]
    }

    /// All beginnings and ends within the run, in order.
    pub(crate) fn transitions(&self) -> Vec<Transition> {
        let mut all = Vec::new();
        for fault in &self.schedule.faults {
            all.push(Transition { at: fault.start, ends: false, fault: fault.id });
            all.extend(fault.end.filter(|end| *end <= self.end()).map(|at| Transition {
                at,
                ends: true,
                fault: fault.id,
            }));
        }
        all.sort_unstable();
        all
    }

    /// The faults in progress.
    pub(crate) fn active(&self, now: Instant) -> impl Iterator<Item = &ScheduledFault> {
        let begun = self.schedule.faults.iter().take_while(move |fault| fault.start <= now);
        begun.filter(move |fault| fault.end.is_none_or(|end| now < end))
    }

    pub(crate) fn targets_host(&self, fault: &ScheduledFault, node: NodeId) -> bool {
        match &fault.victims {
            Victims::Nodes(nodes) => nodes.contains(&node),
            Victims::Agents(agents) => {
                self.directory.agents_of(node).iter().any(|agent| agents.contains(agent))
            }
            Victims::Cluster => !self.topology.is_ingress(node),
            Victims::Service(_) | Victims::Load(_) | Victims::Links { .. } => false,
        }
    }

    pub(crate) fn affects_agent(&self, fault: &ScheduledFault, agent: AgentId) -> bool {
        match &fault.victims {
            Victims::Agents(agents) => agents.contains(&agent),
            Victims::Nodes(nodes) => nodes.contains(&self.directory.agents[agent.index()].node),
            Victims::Service(service) => *service == self.service_id(agent),
            Victims::Cluster => true,
            Victims::Load(_) | Victims::Links { .. } => false,
        }
    }

    /// The factor by which faults lengthen work on a host.
    pub(crate) fn slowdown(&self, node: NodeId, now: Instant) -> f64 {
        let factor = |fault: &ScheduledFault| match fault.kind {
            FaultKind::SlowCpu { speed } if self.targets_host(fault, node) => 1.0 / speed.get(),
            _ => 1.0,
        };
        self.active(now).map(factor).product()
    }

    /// The rules that say which message is delayed or dropped.
    pub(crate) fn network(&self) -> Network {
        Network::new(&self.scenario.network, &self.topology)
    }

    /// Changes these rules, if the fault is one of the network.
    pub(crate) fn change_network(&self, network: &mut Network, transition: Transition) {
        let fault = self.schedule.get(transition.fault);
        let onset = Onset { fault: fault.id, key: fault.key, start: fault.start, until: fault.end };
        let nodes = self.topology.nodes();
        let hosts: Vec<_> = (0..nodes)
            .map(NodeId::from_index)
            .filter(|node| self.targets_host(fault, *node))
            .collect();
        match (&fault.kind, &fault.victims) {
            _ if transition.ends => network.lift(fault.id),
            (FaultKind::SlowNic { delay }, _) => network.slow_cards(onset, &hosts, delay),
            (FaultKind::Link(link), Victims::Links { from, to, both }) => {
                network.impair(onset, LinkSet::between(from, to, *both), link);
            }
            (FaultKind::Link(link), _) => {
                network.impair(onset, LinkSet::touching(&hosts, nodes), link)
            }
            (FaultKind::Partition(shape), _) => network.partition(onset, shape),
            _ => {}
        }
    }
}
