//! Decides the values that neither traces nor settings state.
//!
//! The constants are assumptions, chosen by hand. Those for workers and work give the ample end of
//! each range (see `ranges.rs`), and `tests/cli/accuracy.rs` compares the result with real traces.

use hms_machine::Duration;
use hms_machine::protocol::Wire;
use hms_machine::sorted::SortedMap;
use hms_scenario::model::Queue;

use super::join::Joined;
use super::ranges::{GATEWAYS, Range, Ranges};
use super::text::number;
use super::work::Work;
use super::{Notes, Options, wire, writes};
use crate::model::{Model, QUOTA_PERIOD, Role, Service, Target, Throttling};
use crate::note::Unstated;
use crate::note::{Note, NoteKind};
use crate::settings::names::is_ingress;
use crate::settings::{DeclaredService, System, Value};

/// Requests per second of all loads together, if the traces tell no rate.
const ASSUMED_RATE: f64 = 20.0;

/// Users wait at least this many seconds, and this many times the slowest traced request.
const PATIENCE_MIN: u64 = 10;
const PATIENCE_FACTOR: f64 = 3.0;

/// Workers of a replica: at least this many, and this many times its mean requests in progress.
const WORKERS_MIN: f64 = 100.0;
const WORKERS_FACTOR: f64 = 10.0;

/// The assumed work takes at most this share of a replica's CPU. Measured times include all
/// queueing and throttling already, so the simulation must not add more.
const UTILIZATION_MAX: f64 = 0.1;
/// For the same reason, this many requests fit into the CPU quota of 100 ms.
const REQUESTS_PER_QUOTA: f64 = 40.0;

/// The least CPU limit of a scenario.
pub(super) const CORES_MIN: f64 = 0.001;

/// Seconds in which a running system fills its queues.
pub(super) const WARMUP: u64 = 3;
/// The limits of a run's length after the warm-up.
const RUN_SECONDS_MIN: f64 = 60.0;
const RUN_SECONDS_MAX: f64 = 600.0;
/// A run lasts this many times as long as users wait, so that it outlasts its episode by more than
/// their patience.
const RUN_PATIENCES: f64 = 5.0;
/// Under a light load, a run is extended to this many requests, but only up to this many seconds.
const RUN_REQUESTS: f64 = 300.0;
const LIGHT_RUN_SECONDS_MAX: f64 = 180.0;

/// Under sampling, the peak of all requests in progress is so many standard deviations above
/// their mean.
const PEAK_DEVIATIONS: f64 = 4.0;

/// The one-way latency of the network in ns: that within a host, since the waits include the rest.
pub(super) const LATENCY: f64 = 20_000.0;

#[derive(Debug)]
pub(super) struct Plan<'a> {
    pub(super) services: Vec<ServicePlan<'a>>,
    /// Requests per second of each load.
    pub(super) rates: Vec<f64>,
    /// The gateway pods of each load.
    pub(super) gateways: Vec<Option<Range<u32>>>,
    /// The factor on the rate of each load.
    pub(super) peaks: Vec<Range<f64>>,
    /// The operations that are writes only because they call one, with that write.
    pub(super) called_writes: SortedMap<Target, Target>,
    /// How long users wait, which is also the timeout of a call that has none.
    pub(super) patience: Duration,
    /// In s.
    pub(super) duration: u64,
}

#[derive(Debug)]
pub(super) struct ServicePlan<'a> {
    pub(super) declared: Option<&'a DeclaredService>,
    /// Its protocol and the status of its errors.
    pub(super) wire: Wire,
    /// Whether somebody else runs it.
    pub(super) is_external: bool,
    pub(super) replicas: u32,
    pub(super) replicas_source: ReplicasSource,
    pub(super) ranges: Ranges,
    /// The queueing model of a replica under the traced load. `ranges::widen` sets it if the traces
    /// tell a rate.
    pub(super) calm: Option<Queue>,
    /// Whether requests wait in the backlog of a socket for workers that take one at a time.
    pub(super) has_backlog: bool,
    /// Most requests in progress at once, traced or not.
    pub(super) peak: u32,
    /// The calls to it that one request of a user causes; at least 1.
    pub(super) batch: f64,
    /// The CPU time that metrics show; `None` also if it is throttled. `ranges.work` has its mean.
    pub(super) measured_work: Option<Work>,
    pub(super) throttled: Option<Throttled<'a>>,
    /// Requests per second.
    pub(super) rate: f64,
}

/// Where the number of a service's replicas comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplicasSource {
    AllClients,
    Read,
    Measured,
    Assumed,
}

impl ReplicasSource {
    /// The comment beside the number in the scenario.
    pub(super) fn comment(self) -> &'static str {
        match self {
            ReplicasSource::AllClients => "stands for all clients",
            ReplicasSource::Read => "read",
            ReplicasSource::Measured => "measured",
            ReplicasSource::Assumed => "assumed",
        }
    }
}

/// Measured throttling, and the CPU limit in whose terms it is written.
#[derive(Clone, Copy, Debug)]
pub(super) struct Throttled<'a> {
    pub(super) measured: &'a Throttling,
    pub(super) cores: f64,
}

impl<'a> Plan<'a> {
    pub(super) fn new(
        model: &'a Model,
        joined: &Joined<'a>,
        systems: &[System],
        options: &Options,
        notes: &mut Notes,
    ) -> Plan<'a> {
        let called_writes = writes::called_writes(model);
        writes::report(model, &called_writes, notes);
        let gateways = gateways(model, joined, systems, notes);
        let rates = load_rates(model, assumed_rate(joined), options, notes);
        let service_rates = service_rates(model, &rates);
        let patience = options.patience.unwrap_or_else(|| assume_patience(model, notes));
        let duration = WARMUP + run_seconds(rates.iter().sum(), patience);
        let mut services: Vec<_> = (0..model.services.len())
            .map(|index| {
                plan_service(model, index, joined.declared[index], service_rates[index], options)
            })
            .collect();
        for (service, plan) in model.services.iter().zip(&mut services) {
            plan_throttling(service, plan, options, notes);
        }
        report_assumptions(model, &services, patience, notes);
        Plan {
            services,
            peaks: vec![Range::new([1.0; 2], "assumed: factor on the arrivals"); rates.len()],
            rates,
            gateways,
            called_writes,
            patience,
            duration,
        }
    }
}

/// How long users wait if the options do not say, rounded up to 10 s.
fn assume_patience(model: &Model, notes: &mut Notes) -> Duration {
    let slowest = model.services.iter().map(|service| service.figures.max).max();
    let seconds = PATIENCE_FACTOR * slowest.unwrap_or_default().as_secs_f64();
    let rounded = 10 * (seconds / 10.0).ceil() as u64;
    let patience = Duration::from_secs(PATIENCE_MIN.max(rounded));
    notes.push(Unstated::Patience(patience).into());
    patience
}

/// The length of a run after its warm-up, rounded down to 10 s.
fn run_seconds(total_rate: f64, patience: Duration) -> u64 {
    let for_requests = (RUN_REQUESTS / total_rate).min(LIGHT_RUN_SECONDS_MAX);
    let seconds = for_requests.max(RUN_PATIENCES * patience.as_secs_f64());
    seconds.clamp(RUN_SECONDS_MIN, RUN_SECONDS_MAX) as u64 / 10 * 10
}

/// Gives a throttled service the work and CPU limit that reproduce its throttling, if possible.
fn plan_throttling<'a>(
    service: &'a Service,
    plan: &mut ServicePlan<'a>,
    options: &Options,
    notes: &mut Notes,
) {
    let Some(measured) = &service.throttling else { return };
    match throttling_limit(service, measured, plan, options) {
        Ok(cores) => {
            let work = measured.work.usual() * cores * QUOTA_PERIOD;
            plan.ranges.work =
                Range::new([work; 2], "measured from its throttling, in proportion to `cpu_limit`");
            plan.throttled = Some(Throttled { measured, cores });
        }
        Err(why) => notes.assumed(format!(
            "the throttling of {} does not depend on its load, since {why}",
            service.name
        )),
    }
}

/// The gateway pods in front of each load; `None` where the scenario does not state them.
fn gateways(
    model: &Model,
    joined: &Joined<'_>,
    systems: &[System],
    notes: &mut Notes,
) -> Vec<Option<Range<u32>>> {
    // Without settings, the baseline is Istio.
    let is_mesh = systems.is_empty()
        || systems.iter().any(|system| matches!(system, System::Istio | System::GatewayApi));
    let mut pods = Vec::new();
    let mut assumed = Vec::new();
    let mut unrouted = Vec::new();
    let mut clients = Vec::new();
    for load in &model.loads {
        let entry = &model.services[load.service];
        let is_stated = joined.declared[load.service].is_some_and(|declared| declared.is_entry);
        pods.push(match wire::gateways(model, joined, load) {
            Some(0) if !is_stated => {
                unrouted.push(&entry.name);
                Some(Range::new([0; 2], "assumed: the files have no route of a gateway"))
            }
            Some(0)
                if joined.declared[load.service]
                    .is_some_and(DeclaredService::has_unknown_proxy) =>
            {
                Some(Range::new([0; 2], "unknown: HMS does not read the settings of this ingress"))
            }
            Some(0) => Some(Range::new([0; 2], "read: these users pass no proxy")),
            Some(stated) => Some(Range::new([stated; 2], "read")),
            // A traced gateway is a service, whose replicas are its pods.
            None if !is_mesh || is_ingress(&entry.name) => None,
            None if entry.role == Role::Client => {
                clients.push(&entry.name);
                None
            }
            None => {
                assumed.push(&entry.name);
                Some(Range::new(GATEWAYS, "assumed: pods of the gateway; 0 if users pass no proxy"))
            }
        });
    }
    let heading = "1 to 3 gateway pods (`gateways` of the load; 0 for no proxy) in front of";
    notes.list(NoteKind::Assumed, heading, &assumed);
    let heading = "users pass no proxy (`gateways`), unless you add the route of a gateway to";
    notes.list(NoteKind::Assumed, heading, &unrouted);
    let heading = "traced clients call through one proxy of the mesh (their `replicas`)";
    notes.list(NoteKind::Assumed, heading, &clients);
    pods
}

/// Notes what the plan and the defaults of a scenario assume of the applications.
fn report_assumptions(
    model: &Model,
    services: &[ServicePlan<'_>],
    patience: Duration,
    notes: &mut Notes,
) {
    if services
        .iter()
        .any(|plan| !plan.declared.is_some_and(|declared| declared.checks_only_connect))
    {
        notes.assumed("a health check waits for a worker, like any request (`health`)");
    }
    let unknown = model.services.iter().zip(services);
    let unknown = unknown.filter(|(_, plan)| plan.replicas_source == ReplicasSource::Assumed);
    let unknown: Vec<&str> = unknown.map(|(service, _)| service.name.as_str()).collect();
    if !unknown.is_empty() {
        notes.assumed(format!("one replica of {}", unknown.join(", ")));
    }
    notes.assumed(
        "hosts, and ranges that each seed draws from: workers, queues, CPU time, start-up \
         times, peak load, abandoned requests",
    );
    let mut operations = model.services.iter().flat_map(|service| &service.operations);
    if operations.any(|operation| !operation.calls.is_empty()) {
        notes.assumed(format!(
            "an application gives up a call after {patience} (`timeout`). A failed call fails its request, unless \
             the traces show requests that succeeded without it (`optional`)"
        ));
    }
}

/// The load of a system whose traces tell none. It stays well below every rate limit, or a calm
/// system would lose requests.
fn assumed_rate(joined: &Joined<'_>) -> f64 {
    let limits = joined.scopes.iter().filter_map(|(_, settings)| {
        match settings.get("rate_limit.rate")?.value {
            Value::Integer(rate) => Some(f64::from(rate)),
            Value::Real(rate) => Some(rate),
            Value::Switch(_) | Value::Duration(_) | Value::Choice(_) => None,
        }
    });
    limits.filter(|limit| *limit > 0.0).map(|limit| limit / 2.0).fold(ASSUMED_RATE, f64::min)
}

fn load_rates(model: &Model, assumed: f64, options: &Options, notes: &mut Notes) -> Vec<f64> {
    if model.window.is_none() {
        notes.assumed(format!("a load of {} requests/s", number(assumed)));
    } else if options.usage.sampling.is_some() {
        let is_stated = options.usage.sampling == model.sampling;
        let source = if is_stated { "the spans state" } else { "request rates show" };
        let text = format!(
            "{source} that {} % of the requests were traced",
            number(100.0 * options.sampling)
        );
        notes.push(Note::new(NoteKind::Measured, text, None));
    } else if options.knows_sampling {
        let share = number(100.0 * options.sampling);
        let text = format!("the traces are {share} % of all requests, as you have stated");
        notes.push(Note::new(NoteKind::Read, text, None));
    } else {
        notes.push(Unstated::Sampling.into());
    }
    if options.clients.is_none() {
        notes.push(Unstated::Clients.into());
    }
    let weight = |requests: usize| requests.max(1) as f64;
    let total: f64 = model.loads.iter().map(|load| weight(load.figures.requests)).sum();
    let rate = |figures| match model.rate(figures) {
        Some(traced) => traced / options.sampling,
        None => assumed * weight(figures.requests) / total,
    };
    model.loads.iter().map(|load| rate(&load.figures)).collect()
}

/// The requests per second that the loads cause at each service.
fn service_rates(model: &Model, loads: &[f64]) -> Vec<f64> {
    let mut rates: Vec<Vec<f64>> =
        model.services.iter().map(|service| vec![0.0; service.operations.len()]).collect();
    for (load, rate) in model.loads.iter().zip(loads) {
        let total: usize = load.mix.values().sum();
        for (operation, requests) in &load.mix {
            rates[load.service][*operation] += rate * *requests as f64 / total as f64;
        }
    }
    for (caller, service) in model.services.iter().enumerate() {
        for (index, operation) in service.operations.iter().enumerate() {
            let rate = rates[caller][index];
            for call in &operation.calls {
                rates[call.target.service][call.target.operation] +=
                    rate * f64::from(call.count) * call.chance;
            }
        }
    }
    rates.iter().map(|operations| operations.iter().sum()).collect()
}

fn plan_service<'a>(
    model: &Model,
    index: usize,
    declared: Option<&'a DeclaredService>,
    rate: f64,
    options: &Options,
) -> ServicePlan<'a> {
    let service = &model.services[index];
    // The limits of a load generator say nothing of the system.
    let declared = declared.filter(|_| service.role != Role::Client);
    let stated = declared.and_then(|declared| {
        let least = declared.autoscaler.as_ref().map(|autoscaler| autoscaler.min);
        declared.replicas.max(least)
    });
    let (replicas, replicas_source) = match (stated, service.replicas) {
        _ if service.role == Role::Client => (1, ReplicasSource::AllClients),
        (Some(stated), _) if stated > 0 => (stated, ReplicasSource::Read),
        (_, Some(seen)) => (seen, ReplicasSource::Measured),
        (_, None) => (1, ReplicasSource::Assumed),
    };
    let replica_rate = rate / f64::from(replicas);
    let cores = declared.map_or(1.0, |declared| {
        [declared.cpu_limit, declared.cpu_request].into_iter().flatten().fold(1.0, f64::min)
    });
    let fastest = service.operations.iter().map(|operation| operation.own_time.fastest());
    let work = (fastest.fold(service.time_inside, f64::min) / 2.0)
        .min(UTILIZATION_MAX * cores / replica_rate * 1e9)
        .min(cores * QUOTA_PERIOD / REQUESTS_PER_QUOTA);
    let in_progress = replica_rate * service.figures.mean.as_secs_f64();
    let workers = WORKERS_MIN * (WORKERS_FACTOR * in_progress / WORKERS_MIN).ceil().max(1.0);
    let batch = batch(model, index);
    let in_all = in_progress * f64::from(replicas);
    let likely_peak = (in_all + PEAK_DEVIATIONS * (in_all * batch).sqrt() + batch).ceil() as u32;
    ServicePlan {
        declared,
        wire: wire::of_service(service, declared),
        is_external: service.role != Role::Server && declared.is_none(),
        replicas,
        replicas_source,
        ranges: Ranges::ample(workers as u32, work.max(1_000.0)),
        calm: None,
        has_backlog: false,
        peak: if options.sampling < 1.0 { service.peak.max(likely_peak) } else { service.peak },
        batch,
        measured_work: None,
        throttled: None,
        rate,
    }
}

/// How many calls reach a service together: its mean calls per user request, or the most that one
/// operation makes to it if that is more.
fn batch(model: &Model, index: usize) -> f64 {
    let operations = model.services[..index].iter().flat_map(|caller| &caller.operations);
    let calls = operations
        .flat_map(|operation| &operation.calls)
        .filter(|call| call.target.service == index);
    let mean = model.services[index].figures.requests as f64 / model.figures.requests.max(1) as f64;
    calls.map(|call| f64::from(call.count)).fold(mean.max(1.0), f64::max)
}

/// The cores with which a scenario repeats measured throttling, or why it cannot.
///
/// Traces show only the ratio of work and limit. If no file states the limit, it is the one that
/// goes with the assumed work.
fn throttling_limit(
    service: &Service,
    measured: &Throttling,
    plan: &ServicePlan<'_>,
    options: &Options,
) -> Result<f64, &'static str> {
    if options.sampling < 1.0 {
        return Err("the traces are only a sample of the requests");
    }
    if plan.is_external {
        return Err("it has no spans of a server");
    }
    if plan.replicas != service.replicas.unwrap_or(1) {
        return Err("the traces show another number of replicas");
    }
    let work_per_core = measured.work.usual() * QUOTA_PERIOD;
    let Some(cores) = plan.declared.and_then(|declared| declared.cpu_limit) else {
        let fastest =
            measured.own_times.iter().map(|times| times.fastest()).fold(f64::MAX, f64::min);
        return Ok((fastest / 2.0 / work_per_core).clamp(CORES_MIN, 1.0));
    };
    let cores = cores.max(CORES_MIN);
    let operations = || service.operations.iter().map(|operation| operation.requests as f64);
    let times = operations().zip(&measured.own_times).map(|(count, times)| count * times.mean());
    if cores * work_per_core > times.sum::<f64>() / operations().sum::<f64>() {
        return Err("its requests are too short to use up its CPU limit");
    }
    Ok(cores)
}
