//! Long gRPC connections behind kube-proxy, which chooses a replica only when a caller connects.
//!
//! A calling process has one connection to each such service. It lasts until either process stops,
//! or until the server sends GOAWAY at its `MAX_CONNECTION_AGE` (gRFC A9); requests in progress
//! then complete. A failed readiness probe does not close it. Clients of loads have none.
//!
//! Calls under a gRPC service config have no long connection. Keepalive pings are not modelled, and
//! no search changes `max_connection_age`.

use hms_machine::sorted::SortedMap;
use hms_machine::{Instant, Machine, Purpose, ServiceId};
use hms_scenario::model::Scenario;

use super::World;
use super::calls::{Caller, Trail};
use super::event::{CallKey, InstanceId};
use crate::call::Attempt;

/// The jitter of a connection's age, by trace id and attempt of the call that opens it.
const AGE: Purpose = Purpose::named("call/connection-age");
/// Its share of the age, in both directions (gRFC A9).
const JITTER: f64 = 0.1;

/// The long connections of all processes.
#[derive(Clone, Debug)]
pub(super) struct Connections {
    /// Spares the calls of other scenarios the search.
    pub(super) are_used: bool,
    by_caller: SortedMap<(InstanceId, ServiceId), Connection>,
}

#[derive(Clone, Copy, Debug)]
struct Connection {
    server: InstanceId,
    /// The life of the process at each end.
    client_life: u32,
    server_life: u32,
    expires: Instant,
}

impl Connections {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let mut services = scenario.services.iter();
        let are_used = services.any(|service| service.server.deployment.has_long_connections);
        Connections { are_used, by_caller: SortedMap::new() }
    }

    /// The process at the server's end of each caller's latest connection.
    pub(super) fn servers(&self) -> impl Iterator<Item = InstanceId> {
        self.by_caller.values().map(|connection| connection.server)
    }
}

impl<M: Machine> World<M> {
    /// Binds the next attempt of a call to its caller's connection, if that is open.
    #[inline(never)]
    pub(super) fn find_connection(&mut self, key: CallKey, now: Instant) {
        let spec = self.calls[key].machine.spec();
        let Some(client) = self.calling_process(key) else { return };
        let Some(connection) = self.connections.by_caller.get(&(client, spec.service)) else {
            return;
        };
        let server = &self.instances[connection.server.index()];
        let replica = server.place.agent;
        // A dead host or a frozen process sends neither GOAWAY nor a reset.
        let is_kept = !self.works(server.place.node)
            || (server.life == connection.server_life
                && (server.hangs() || (server.ready() && now < connection.expires)));
        let is_deleted = !self.exists(replica)
            || self.directory.agents[replica.index()].node != server.place.node;
        let is_open =
            is_kept && !is_deleted && self.instances[client.index()].life == connection.client_life;
        self.calls[key].machine.set_connected(is_open.then_some(replica));
    }

    fn calling_process(&self, key: CallKey) -> Option<InstanceId> {
        match self.calls[key].caller {
            Caller::Job(job) => self.jobs.get(job).map(|job| job.instance),
            Caller::Async { instance, .. } | Caller::Startup { instance, .. } => Some(instance),
            Caller::Client { .. } => None,
        }
    }

    /// Keeps the connection that an attempt opens.
    #[inline(never)]
    pub(super) fn keep_connection(&mut self, key: CallKey, attempt: &Attempt<Trail>) {
        let spec = self.calls[key].machine.spec();
        let program = &self.scenario.services[spec.service.index()].server;
        if spec.site.connected.is_some() || !program.deployment.has_long_connections {
            return;
        }
        let Some(client) = self.calling_process(key) else { return };
        let Some(server) = self.instance_at(attempt.agent, attempt.node) else { return };
        let process = &self.instances[server.index()];
        // The handshake of HTTP/2 needs a process that runs.
        if !process.ready() || process.hangs() || !self.works(attempt.node) {
            return;
        }
        let expires = program.max_connection_age.map_or(Instant::MAX, |age| {
            let draw = self.streams.draw(AGE, spec.trace, u64::from(attempt.ordinal)).uniform();
            attempt.sent.saturating_add(age.mul_f64(1.0 + JITTER * (2.0 * draw - 1.0)))
        });
        let connection = Connection {
            server,
            client_life: self.instances[client.index()].life,
            server_life: process.life,
            expires,
        };
        self.connections.by_caller.insert((client, spec.service), connection);
    }
}
