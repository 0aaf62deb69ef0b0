//! Clients of the loads: they make requests, and the end of each request is recorded here.

use std::sync::Arc;

use hms_machine::{Duration, Instant, Machine, NodeId, Purpose};
use hms_scenario::model::Arrivals;

use super::calls::{Caller, Ending, NewCall, child_trace};
use super::event::Event;
use super::reasons::Blame;
use super::startup::load_begins;
use super::writes::root_of;
use super::{Kernel, World};
use crate::faults::FaultId;
use crate::workload::{ArrivalProcess, Surges, closed};

/// Whether a request is poisonous, by load and ordinal.
pub const POISON: Purpose = Purpose::named("load/poison");

/// The operation of a request, by load and ordinal.
pub const MIX: Purpose = Purpose::named("load/mix");

/// The pod of the gateway that a request reaches, by trace id.
const GATEWAY: Purpose = Purpose::named("load/gateway");

/// A client without think time that is refused at once asks again after this time. Otherwise
/// simulated time would stand still. (A connection that is refused on the same machine takes tens
/// of microseconds.)
const REFUSED_BACKOFF: Duration = Duration::from_millis(1);

/// The client number of requests of open loads and herds, which belong to no client of a closed
/// load.
const NOBODY: u32 = u32::MAX;

/// The state of a load.
#[derive(Clone, Debug)]
pub(crate) struct Client {
    process: Option<ArrivalProcess>,
    /// Factor by which the clients of a closed load think faster, over time.
    surges: Surges,
    /// Ordinal of the open-loop request that arrives next.
    next: u64,
    /// Requests made so far by each closed client.
    made: Vec<u64>,
    /// Share of poisonous requests, for each fault in progress.
    pub(super) poison: Vec<(FaultId, hms_machine::Ratio)>,
}

impl Client {
    pub(super) fn new<M: Machine>(world: &World<M>, load: usize) -> Self {
        let model = &world.scenario.loads[load];
        let (surges, herds) = world.schedule.surges_and_herds(load);
        let made = match &model.arrivals {
            Arrivals::Closed { clients, .. } => vec![0; *clients as usize],
            Arrivals::Poisson { .. }
            | Arrivals::Regular { .. }
            | Arrivals::Steps { .. }
            | Arrivals::Modulated { .. }
            | Arrivals::Diurnal { .. }
            | Arrivals::Counts { .. }
            | Arrivals::Timestamps { .. } => Vec::new(),
        };
        Client {
            surges: Surges::new(&surges),
            process: Some(ArrivalProcess::new(model, load, surges, herds)),
            next: 0,
            made,
            poison: Vec::new(),
        }
    }
}

impl<M: Machine> World<M> {
    pub(super) fn start_clients(&mut self, kernel: &mut Kernel) {
        for load in 0..self.clients.len() {
            self.next_arrival(load, kernel);
            let scenario = Arc::clone(&self.scenario);
            for client in 0..self.clients[load].made.len() {
                let thought = closed::first_request(
                    &scenario.loads[load],
                    load,
                    client as u32,
                    &self.streams,
                );
                let at = self.clients[load]
                    .surges
                    .bend(load_begins(&self.scenario.run), thought - Instant::ZERO);
                kernel.schedule_at(at, Event::Think { load: load as u32, client: client as u32 });
            }
        }
    }

    /// Each open load makes no request after its next one.
    pub(super) fn end_arrivals(&mut self) {
        self.clients.iter_mut().for_each(|client| client.process = None);
    }

    fn next_arrival(&mut self, load: usize, kernel: &mut Kernel) {
        let client = &mut self.clients[load];
        let Some(process) = &mut client.process else { return };
        match process.next(&self.streams) {
            Some((ordinal, at)) if at <= Instant::ZERO + self.scenario.run.duration => {
                client.next = ordinal;
                kernel.schedule_at(at, Event::Arrival(load as u32));
            }
            Some(_) | None => client.process = None,
        }
    }

    /// A request of an open load or of a herd.
    #[inline(never)]
    pub(super) fn on_open_loop_arrival(&mut self, load: usize, kernel: &mut Kernel) {
        let ordinal = self.clients[load].next;
        self.next_arrival(load, kernel);
        if kernel.now() >= load_begins(&self.scenario.run) {
            self.request(load, NOBODY, ordinal, kernel);
        }
    }

    /// A client of a closed load asks again.
    #[inline(never)]
    pub(super) fn on_think_time_over(&mut self, load: usize, client: u32, kernel: &mut Kernel) {
        let made = &mut self.clients[load].made[client as usize];
        let ordinal = u64::from(client) << 40 | *made;
        *made += 1;
        self.request(load, client, ordinal, kernel);
    }

    fn request(&mut self, load: usize, client: u32, ordinal: u64, kernel: &mut Kernel) {
        let now = kernel.now();
        self.end_startup(now);
        self.recorder.request_started(load, now);
        let ingress = NodeId::from_index(self.hosts() + load);
        let scenario = self.overridden.at(ingress).unwrap_or(&self.scenario);
        let model = &scenario.loads[load];
        let trace = child_trace((load as u64) << 56, ordinal);
        let poison = self.is_poison(load, ordinal);
        let operation = match model.mix.as_slice() {
            [only] => only.operation,
            _ => model.operation_at(self.streams.draw(MIX, load as u64, ordinal).uniform()),
        };
        let mut policy = model.policy_of(operation).clone();
        policy.idempotent &=
            scenario.services[model.service.index()].operations[operation].idempotent;
        let new_call = NewCall {
            node: ingress,
            caller: Caller::Client { load: load as u32, client },
            service: model.service,
            operation: operation as u32,
            optional: false,
            policy,
            trace,
            content: trace,
            root: root_of(load, ordinal),
            is_covered: false,
            priority: model.priority,
            deadline: now.saturating_add(model.deadline_of(operation)),
            poison,
            token: None,
        };
        self.start_call(new_call, kernel);
    }

    pub(super) fn gateway_of(&self, load: usize, trace: u64) -> u32 {
        match self.scenario.loads[load].gateways {
            Some(pods @ 2..) => self.streams.draw(GATEWAY, trace, 0).below(u64::from(pods)) as u32,
            Some(_) | None => 0,
        }
    }

    fn is_poison(&self, load: usize, ordinal: u64) -> bool {
        let always = self.scenario.loads[load].poison;
        let faults = &self.clients[load].poison;
        if always.is_zero() && faults.is_empty() {
            return false;
        }
        // One draw for all reasons: a request that is poisonous at 1 % is so at 2 % too.
        let draw = self.streams.draw(POISON, load as u64, ordinal).next_u64();
        always.happens(draw) || faults.iter().any(|(_, share)| share.happens(draw))
    }

    /// A request of a client has ended.
    pub(super) fn request_ended(
        &mut self,
        load: usize,
        client: u32,
        started: Instant,
        ending: Ending,
        blame: Blame,
        kernel: &mut Kernel,
    ) {
        let now = kernel.now();
        self.recorder.request_ended(load, started, now, ending, blame, client != NOBODY);
        if ending != Ending::Succeeded {
            self.note_saturation(now);
        }
        if let Some(made) = self.clients[load].made.get(client as usize) {
            let think =
                closed::think(&self.scenario.loads[load], load, client, *made, &self.streams);
            let think = if now == started { think.max(REFUSED_BACKOFF) } else { think };
            let at = self.clients[load].surges.bend(now, think);
            kernel.schedule_at(at, Event::Think { load: load as u32, client });
        }
    }
}
