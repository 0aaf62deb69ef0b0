//! The server's side: passes each request to the quarantine and to the [`Server`] of its replica.

use hms_machine::{AgentId, Component, Directory, Instant, Reason, Record, Request, RequestId};

use super::Cx;
use super::scripted_servers::ScriptedServers;
use crate::beliefs::RequestEvidence;
use crate::beliefs::host_load::HostLoad;
use crate::collections::VecMap;
use crate::configuration::Configuration;
use crate::health::checks::CheckConfiguration;
use crate::overload::{RequestEnd, Server};
use crate::script::Decision;
use crate::supervisor::quarantine::{Admission, Quarantine};

/// The requests at the agents of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Requests {
    servers: VecMap<AgentId, Server>,
    pub(super) scripted: ScriptedServers,
    quarantine: Quarantine,
    /// Runnable tasks per core when the latest request arrived.
    cpu_load: f64,
}

impl Requests {
    /// A request has reached a local agent.
    pub(crate) fn arrived(
        &mut self,
        request: Request,
        configuration: &Configuration,
        directory: &Directory,
        cx: &mut Cx<'_>,
    ) {
        cx.charge(Component::Overload);

        let server = self.servers.get_or_insert_with(request.agent, || {
            let service = directory.agents[request.agent.index()].service;
            let workers = directory.services[service.index()].workers;
            Server::new(
                configuration.shedding_of(service),
                &configuration.bulkhead_of(service),
                workers,
            )
        });
        cx.set_time_needed(server.time_needed());
        self.cpu_load = cx.cpu_load().unwrap_or(0.0);
        let report_for = configuration.health.heartbeat * 2;
        let admission = match self.quarantine.admit(request.trace, cx.now) {
            Admission::Admit
                if let Some(script) = configuration.script_for(Decision::Admit)
                    && !self.scripted.admit(script, &request, cx) =>
            {
                Err(Reason::Unstated)
            }
            Admission::Admit => server.admit(&request, self.cpu_load, report_for, cx.now),
            Admission::Refuse => Err(Reason::Quarantine),
        };
        match admission {
            Ok(()) if server.drops_late() => cx.admit_in_time(request.id),
            Ok(()) => cx.admit(request.id),
            Err(reason) => {
                if configuration.script.is_some() {
                    self.scripted.refused(&request);
                }
                cx.because(reason);
                cx.shed(request.id);
            }
        }
    }

    /// A request that was let in has ended.
    pub(crate) fn ended(&mut self, id: RequestId, agent: AgentId, end: RequestEnd, now: Instant) {
        let Some(server) = self.servers.get_mut(&agent) else { return };
        if let Some(trace) = server.ended(id, end, self.cpu_load, now) {
            self.quarantine.survived(trace);
        }
    }

    /// What the latest requests show of the host's load.
    pub(crate) fn host_load(&self, now: Instant) -> HostLoad {
        self.servers.values().map(|server| server.load(now)).max().unwrap_or_default()
    }

    /// The agents that have just shed a request.
    pub(crate) fn shedding(&self, now: Instant) -> Vec<AgentId> {
        let servers = self.servers.iter().filter(|(_, server)| server.sheds(now));
        servers.map(|(agent, _)| *agent).collect()
    }

    /// See [`Server::serves_some`].
    pub(crate) fn serves_some(&self, agent: AgentId, now: Instant) -> bool {
        self.servers.get(&agent).is_some_and(|server| server.serves_some(now))
    }

    /// Takes another configuration.
    pub(crate) fn reconfigure(&mut self, new: &Configuration, directory: &Directory) {
        for (agent, server) in self.servers.iter_mut() {
            let service = directory.agents[agent.index()].service;
            server.reconfigure(new.shedding_of(service), &new.bulkhead_of(service));
        }
    }

    /// See [`Server::evidence`].
    pub(crate) fn evidence(
        &mut self,
        agent: AgentId,
        checks: &CheckConfiguration,
        now: Instant,
    ) -> RequestEvidence {
        let Some(server) = self.servers.get_mut(&agent) else { return RequestEvidence::Nothing };
        server.evidence(checks.probe_when_full, now)
    }

    /// See [`Server::note_stall`].
    pub(crate) fn note_stall(&mut self, agent: AgentId) {
        if let Some(server) = self.servers.get_mut(&agent) {
            server.note_stall();
        }
    }

    /// The deadline of the latest request that an agent was given.
    pub(crate) fn latest_deadline(&self, agent: AgentId) -> Instant {
        self.servers.get(&agent).map_or(Instant::ZERO, |server| server.latest_deadline)
    }

    /// See [`Server::first_deadline`].
    pub(crate) fn first_deadline(&self, agent: AgentId, after: Instant) -> Option<Instant> {
        self.servers.get(&agent)?.first_deadline(after)
    }

    /// The traces on which an agent that has just crashed was working.
    pub(crate) fn suspects(&self, agent: AgentId) -> &[u64] {
        self.servers.get(&agent).map_or(&[], |server| &server.suspects)
    }

    /// The process of an agent has crashed: the requests in progress are suspected. True if that
    /// leads to a quarantine.
    pub(crate) fn died(
        &mut self,
        agent: AgentId,
        configuration: &Configuration,
        cx: &mut Cx<'_>,
    ) -> bool {
        let Some(server) = self.servers.get_mut(&agent) else { return false };
        let suspects = std::mem::take(&mut server.suspects);
        self.quarantine.died(&configuration.quarantine, &suspects, cx.now);
        let now = cx.now;
        let locked_out: Vec<_> =
            suspects.into_iter().filter(|trace| self.quarantine.holds(*trace, now)).collect();
        locked_out.iter().for_each(|trace| cx.record(Record::Quarantined { trace: *trace }));
        !locked_out.is_empty()
    }

    /// The process of an agent was stopped on purpose: no request is suspected.
    pub(crate) fn stopped(&mut self, agent: AgentId) {
        if let Some(server) = self.servers.get_mut(&agent) {
            server.suspects.clear();
        }
    }
}
