//! The system that traces show: services, kinds of request, calls, times, errors and load.
//!
//! All times are those that the caller saw. Between a client span and its server span lie network,
//! proxies and queues, often for longer than the server span itself.
//!
//! A *visit* is one request at one service, and its *own time* is the time that its calls do not
//! explain. The requests of one traced operation are sorted into *kinds*, mainly by their calls.
//!
//! - Overlapping calls share a `stage`. A call is `optional` if requests outlive its failure, and
//!   `async` if they do not wait for it.
//! - Getting a connection is no call, but shows the size of a pool.
//! - Errors count where they began. A 4xx response other than 408 and 429, or a gRPC code such as
//!   `NOT_FOUND`, is no failure.
//! - Health checks and duplicate spans are left out, also those of a second library. Spans without their parent count as load if
//!   they are at least 5 % of their service's requests. A call that closes a cycle counts for its
//!   caller. Clock skew changes no duration.
//! - The load is constant, and measured times do not depend on it, except under a CPU limit.

mod backends;
mod backlog;
mod bursts;
mod clock;
mod concurrency;
mod consumers;
mod damage;
mod evidence;
mod gateways;
mod identity;
mod kinds;
mod operations;
mod order;
mod periods;
mod pools;
mod report;
mod requests;
mod routes;
mod service;
mod streams;
#[cfg(test)]
pub(crate) mod tests;
mod throttling;
mod times;
mod twins;
mod visits;

use hms_machine::Duration;
use hms_machine::protocol::{ErrorStatus, Protocol, Wire, operation_of};
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::statistics::average;

pub(crate) use self::backlog::Backlog;
pub(crate) use self::concurrency::Concurrency;
pub(crate) use self::evidence::Access;
pub(crate) use self::evidence::request_line;
use self::kinds::Sorted;
pub(crate) use self::order::callers_first;
pub(crate) use self::pools::ConnectionPool;
use self::requests::Requests;
pub(crate) use self::throttling::{QUOTA_PERIOD, Work};
pub use self::times::Figures;
pub(crate) use self::times::{BIN_WEIGHTS, Bins, quantile};
use self::visits::{Visit, Visits};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::KnownOperation;
use crate::source::Place;
use crate::traces::{Spans, Symbol, TableFacts};

/// Most services of one import.
pub const SERVICES_MAX: usize = 2_000;

/// Fewer requests from outside give no rate.
const RATE_REQUESTS_MIN: usize = 10;

/// A measured system.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Model {
    /// Its services; callers before their callees.
    pub services: Vec<Service>,
    /// The requests from outside, by the service that receives them; the busiest first.
    pub loads: Vec<Load>,
    /// All requests from outside.
    pub figures: Figures,
    /// The time that the traces cover, without gaps; `None` if they are too few to tell a rate.
    pub window: Option<Duration>,
    /// The share of all requests that were traced, if any span states it.
    pub(crate) sampling: Option<f64>,
    /// The streams of the services that get no other requests.
    pub(crate) lone_streams: Vec<streams::LoneStreams>,
    pub(crate) periods: periods::Periods,
    /// What was measured, assumed and ignored.
    pub notes: Vec<Note>,
}

/// What the traces show of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It records the requests that it receives.
    Server,
    /// It only begins traces, as a browser or a load generator does.
    Client,
    /// Only its callers' spans show it, as with a database.
    Untraced,
}

/// A service.
#[derive(Clone, Debug, PartialEq)]
pub struct Service {
    /// Its name in the traces.
    pub name: String,
    /// What the traces show of it.
    pub role: Role,
    /// The pods or hosts that run at one time, if its spans name any.
    pub replicas: Option<u32>,
    /// Its requests, as their callers saw them.
    pub figures: Figures,
    /// The ports at which its spans say that it serves.
    pub(crate) ports: SortedSet<u16>,
    /// Its name in the files of a proxy, if that is not like its own.
    pub(crate) backend: Option<String>,
    pub(crate) protocol: Option<Protocol>,
    /// The status of most of its errors.
    pub(crate) error_status: Option<ErrorStatus>,
    /// The median time within its own spans and outside its calls; ns.
    pub(crate) time_inside: f64,
    pub(crate) concurrency: Concurrency,
    /// The queue in front of its spans, if they show one.
    pub(crate) backlog: Option<Backlog>,
    pub(crate) connection_pools: Vec<ConnectionPool>,
    /// Most traced requests in progress at once, as their callers saw them.
    pub(crate) peak: u32,
    /// Its traced streams, which are not among those requests.
    pub(crate) streams: Option<streams::Streams>,
    pub(crate) operations: Vec<Operation>,
    pub(crate) bursts: Option<Bursts>,
    /// A better account of its slow requests than `bursts` and the operations' own times. It holds
    /// only if a replica of the scenario has the traced load.
    pub(crate) throttling: Option<Throttling>,
}

/// A kind of request.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Operation {
    /// The name of the traced operation; with `#` and a number if that has several kinds.
    pub(crate) name: String,
    pub(crate) requests: usize,
    /// The longest latencies, descending; ns.
    pub(crate) slowest: Vec<u64>,
    /// The method and the path, if its requests share one.
    pub(crate) method: Option<&'static str>,
    pub(crate) path: Option<String>,
    pub(crate) access: Access,
    /// The time that its calls do not explain, outside bursts.
    pub(crate) own_time: Bins,
    /// The share that fails although its required calls succeed.
    pub(crate) errors: f64,
    pub(crate) calls: Vec<Call>,
}

/// An operation of a service, both by position.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Target {
    pub(crate) service: usize,
    pub(crate) operation: usize,
}

/// A call, with the meaning that its keys have in a scenario.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Call {
    pub(crate) target: Target,
    pub(crate) count: u32,
    pub(crate) chance: f64,
    pub(crate) stage: Option<u32>,
    pub(crate) mode: Mode,
}

/// What a call means to its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Required,
    Optional,
    Async,
}

/// Periods in which a replica is slow.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Bursts {
    /// The mean time between two, and the mean length; ns.
    pub(crate) every: f64,
    pub(crate) length: f64,
    /// The share of the requests in a burst that have to `wait`.
    pub(crate) chance: f64,
    pub(crate) wait: Bins,
}

/// What a service does under a CPU limit that holds up its requests.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Throttling {
    pub(crate) work: Work,
    /// Of each operation, the own time of the requests that were not held.
    pub(crate) own_times: Vec<Bins>,
}

/// The requests that one service receives from outside.
#[derive(Clone, Debug, PartialEq)]
pub struct Load {
    /// The service, by position.
    pub service: usize,
    /// The requests, as the first span of each shows them.
    pub figures: Figures,
    /// The requests of each operation, by position.
    pub(crate) mix: SortedMap<usize, usize>,
}

impl Model {
    /// The operations of its servers, each with what all its kinds show to a proxy.
    pub fn operations(&self) -> Vec<KnownOperation> {
        let is_same = |kind: &Operation, next: &Operation| {
            operation_of(&kind.name) == operation_of(&next.name)
        };
        let mut known = Vec::new();
        for service in self.services.iter().filter(|service| service.role != Role::Client) {
            for kinds in service.operations.chunk_by(is_same) {
                let method = evidence::common(kinds.iter().map(|kind| kind.method)).flatten();
                let paths: Option<Vec<&str>> =
                    kinds.iter().map(|kind| kind.path.as_deref()).collect();
                let wire = Wire {
                    protocol: service.protocol,
                    method: method.map(str::to_owned),
                    path: paths.and_then(|paths| evidence::common_path(paths.into_iter())),
                    error_status: service.error_status,
                    is_direct: false,
                    backend: service.backend.clone(),
                };
                let name = operation_of(&kinds[0].name).to_owned();
                known.push(KnownOperation { service: service.name.clone(), name, wire });
            }
        }
        known
    }

    /// The calls that the traced requests cause if none fails, by the positions of caller and
    /// callee. Requests from outside have no caller.
    pub fn call_counts(&self) -> SortedMap<(Option<usize>, usize), f64> {
        let mut counts = SortedMap::new();
        let mut open: SortedMap<Target, f64> = SortedMap::new();
        for load in &self.loads {
            counts.insert((None, load.service), load.figures.requests as f64);
            for (&operation, &requests) in &load.mix {
                open.insert(Target { service: load.service, operation }, requests as f64);
            }
        }
        while let Some((caller, requests)) = open.pop_first() {
            for call in &self.operation(caller).calls {
                let made = requests * f64::from(call.count) * call.chance;
                *counts.entry((Some(caller.service), call.target.service)).or_default() += made;
                *open.entry(call.target).or_default() += made;
            }
        }
        counts
    }

    pub(crate) fn operation(&self, target: Target) -> &Operation {
        &self.services[target.service].operations[target.operation]
    }

    /// Requests per second in the traces, without a correction for sampling.
    pub fn rate(&self, figures: &Figures) -> Option<f64> {
        Some(figures.requests as f64 / self.window?.as_secs_f64())
    }
}

/// Measures the system that made these spans.
///
/// # Errors
/// If they hold no request but health checks, more than [`SERVICES_MAX`] services, or one service
/// in several namespaces or environments, or if the times of a table have lost their digits.
pub fn measure(mut spans: Spans) -> Result<Model, BadInput> {
    let place = Place { file: spans.files.first().cloned().unwrap_or_default(), line: None };
    let bad = |cause: String, fix: &str| BadInput { place: place.clone(), cause, fix: fix.into() };
    spans.tables.iter().try_for_each(TableFacts::check)?;
    consumers::join_producers(&mut spans);
    let places = identity::name_services(&mut spans).map_err(|several| {
        bad(
            several.to_string(),
            "export the traces of one, or choose it with `hms import --namespace NAME`",
        )
    })?;
    let gateways = gateways::remove(&mut spans);
    let twins = twins::remove(&mut spans);
    let requests = Requests::new(std::mem::take(&mut spans.list));
    let mut visits = Visits::new(&requests, &mut spans);
    let mut notes = report::inputs(&spans, &requests, &visits);
    notes.extend(damage::warnings(&requests, &spans));
    notes.extend(twins);
    drop(requests);
    if visits.entries == 0 {
        let cause = "the traces have only health checks, or spans without a time or a root";
        return Err(bad(cause.into(), "export whole traces of a period with users' requests"));
    }
    if visits.services.len() > SERVICES_MAX {
        let cause = format!("the traces have more than {SERVICES_MAX} services");
        return Err(bad(cause, "export a part of the system; a service's name must not be an id"));
    }
    let periods = periods::choose(&mut visits, &spans, &mut notes);
    visits.backlogs = backlog::find(&mut visits);
    let (services, targets) = fit_services(&visits, &spans);
    let entries = &visits.list[..visits.entries];
    let lone_streams = (visits.streams.iter())
        .filter(|(name, _)| visits.services.iter().all(|(service, _)| service != *name))
        .map(|(name, streams)| streams::LoneStreams {
            service: spans.name(*name).to_owned(),
            backend: None,
            streams: streams.clone(),
        });
    let mut model = Model {
        services,
        lone_streams: lone_streams.collect(),
        loads: loads(entries, &targets),
        figures: Figures::new(entries.iter().map(|visit| (visit.duration, visit.has_failed))),
        window: window(entries),
        sampling: stated_sampling(&visits, &mut notes),
        periods,
        notes: Vec::new(),
    };
    notes.extend(report::findings(&model));
    notes.extend(report::replaced_pods(&model, &visits));
    notes.extend(places);
    notes.extend(gateways);
    model.notes = notes;
    Ok(model)
}

/// Returns the services, and the operation of each visit.
///
/// Callees are fitted first, since the kind of a request depends on the kinds that it calls.
fn fit_services(visits: &Visits, spans: &Spans) -> (Vec<Service>, Vec<Target>) {
    let mut by_service: SortedMap<Symbol, Vec<usize>> = SortedMap::new();
    for (position, visit) in visits.list.iter().enumerate() {
        by_service.entry(visit.service).or_default().push(position);
    }
    let mut targets = vec![Target::default(); visits.list.len()];
    let mut sorted = Sorted::default();
    let mut services = Vec::new();
    for (index, &(name, role)) in visits.services.iter().enumerate().rev() {
        let requests = &by_service[&name];
        sorted.gather(requests, &visits.list, &targets);
        services.push(service::fit(index, (name, role), &mut sorted, visits, spans));
        for (request, target) in requests.iter().zip(&sorted.targets) {
            targets[*request] = *target;
        }
    }
    services.reverse();
    (services, targets)
}

/// A request that was traced with the chance p stands for 1/p requests.
fn stated_sampling(visits: &Visits, notes: &mut Vec<Note>) -> Option<f64> {
    let entries = visits.list[..visits.entries].iter();
    let stated = entries.map(|visit| visits.evidence[visit.evidence as usize].sampling);
    let is_stated = stated.clone().any(|share| share.is_some());
    let shares = stated.map(|share| share.unwrap_or(1.0));
    let share = evidence::common(shares.clone()).unwrap_or_else(|| {
        let text = "the traced mix of requests is the true one, although their sampling differs";
        notes.push(Note::new(NoteKind::Assumed, text.to_owned(), None));
        visits.entries as f64 / shares.map(f64::recip).sum::<f64>()
    });
    is_stated.then_some(share)
}

fn loads(entries: &[Visit], targets: &[Target]) -> Vec<Load> {
    let mut by_service: SortedMap<usize, Vec<(&Visit, usize)>> = SortedMap::new();
    for (visit, target) in entries.iter().zip(targets) {
        by_service.entry(target.service).or_default().push((visit, target.operation));
    }
    let mut loads = Vec::new();
    for (service, requests) in by_service {
        let mut mix = SortedMap::new();
        for (_, operation) in &requests {
            *mix.entry(*operation).or_default() += 1;
        }
        let figures =
            Figures::new(requests.iter().map(|(visit, _)| (visit.duration, visit.has_failed)));
        loads.push(Load { service, figures, mix });
    }
    loads.shared_sort_by_key(|load| std::cmp::Reverse(load.figures.requests));
    loads
}

/// The number of requests times the mean pause between two.
fn window(entries: &[Visit]) -> Option<Duration> {
    if entries.len() < RATE_REQUESTS_MIN {
        return None;
    }
    let mut starts: Vec<u64> = entries.iter().map(|visit| visit.start).collect();
    starts.sort_unstable();
    let mut pauses: Vec<f64> = starts.windows(2).map(|pair| (pair[1] - pair[0]) as f64).collect();
    let longest = periods::longest_pause(&mut pauses);
    pauses.retain(|pause| *pause <= longest);
    pauses.sort_by(f64::total_cmp);
    let mean = average(pauses.iter());
    (mean >= 1.0).then(|| Duration::from_nanos_f64(mean * entries.len() as f64))
}
