//! The settings of real systems in the terms of a stack file.

mod cluster_proxies;
mod coverage;
mod directives;
mod envoy;
mod export;
mod fields;
mod gateway_api;
mod grpc;
mod haproxy;
#[cfg(test)]
mod harness;
mod istio;
mod kubernetes;
mod links;
mod missing;
pub mod names;
mod nginx;
mod paths;
mod pools;
mod proxy;
mod range;
mod recorder;
mod resilience4j;
mod routing;
mod spring;
mod targets;
#[cfg(test)]
mod tests;
mod unread;

use std::fmt;

use hms_machine::protocol::{Protocol, Wire};
use hms_machine::sorted::SortedSet;
use hms_machine::{Bytes, Duration};
use hms_scenario::file::ScalingRate;
use hms_scenario::model::Domain;
pub use hms_settings::System;
pub use missing::MissingFile;

pub use self::coverage::{Coverage, UndecidedRule};
pub use self::export::{Call, Export, Request, Service, Unsupported, value_in};
pub use self::fields::{Author, Field, Object};
pub use self::kubernetes::Arrangement;
use self::kubernetes::Manifests;
pub use self::kubernetes::has_pods;
pub use self::kubernetes::listing::{Listing, resource};
pub(crate) use self::links::is_main;
pub use self::nginx::{
    INCLUDED as NGINX_INCLUDED, check_included_folders, included_files as included_nginx_files,
    is_snippet as is_nginx_snippet,
};
pub use self::pools::{HikariPool, Pool};
pub(crate) use self::recorder::FOR_EVER;
pub(crate) use self::spring::application_of;
use self::unread::Unread;
pub use self::unread::has_relevant_keys;
use crate::error::BadInput;
use crate::note::Note;
use crate::route;
use crate::source::{Place, Source};

/// The most replicas that files may declare, which is the most that a service can have.
const REPLICAS_MAX: u32 = 100_000;

/// How the files of one system are recognized and read. Manifests are shared by several.
struct Format {
    system: System,
    /// Whether a file looks like one of this system. A broken file should still be recognized, so
    /// that `read` can say what is wrong with it.
    recognize: fn(&Source) -> bool,
    /// Adds what the recognized files say, and the system itself if they configure it.
    read: fn(&[&Source], &mut SystemSettings) -> Result<(), BadInput>,
}

/// In the order of reading, after the manifests: a later system sees the services of an earlier
/// one, and its settings win.
const FORMATS: &[Format] = &[
    Format { system: System::Envoy, recognize: envoy::recognize, read: envoy::read },
    Format { system: System::Haproxy, recognize: haproxy::recognize, read: haproxy::read },
    Format { system: System::Nginx, recognize: nginx::recognize, read: nginx::read },
    Format {
        system: System::Resilience4j,
        recognize: resilience4j::recognize,
        read: resilience4j::read,
    },
    Format { system: System::Grpc, recognize: grpc::recognize, read: grpc::read },
];

/// Whether a file holds settings of a known system, by its content.
pub fn recognize(source: &Source) -> bool {
    system_of(source).is_some() || pools::recognize(source) || spring::recognize(source)
}

/// The system whose format a file has. All manifests count as Kubernetes.
pub fn system_of(source: &Source) -> Option<System> {
    if kubernetes::recognize(source) {
        return Some(System::Kubernetes);
    }
    FORMATS.iter().find(|format| (format.recognize)(source)).map(|format| format.system)
}

/// Reads files of any of the systems together. Files that are not [recognized](recognize) are
/// skipped.
///
/// # Errors
/// If a file is malformed, is a template, or has a value that its system would reject.
pub fn read(sources: &[Source]) -> Result<SystemSettings, BadInput> {
    read_for(sources, Vec::new())
}

/// As [`read`], and gives each of these operations the settings of the route that it takes.
///
/// # Errors
/// As [`read`].
pub fn read_for(
    sources: &[Source],
    operations: Vec<KnownOperation>,
) -> Result<SystemSettings, BadInput> {
    let (found, _) = read_all(sources, operations, Arrangement::default())?;
    Ok(found)
}

/// As [`read_for`], with everything that the files state, whether or not it was read.
pub(crate) fn read_with_objects(
    sources: &[Source],
    operations: Vec<KnownOperation>,
    arrangement: Arrangement,
) -> Result<(SystemSettings, Vec<Object>), BadInput> {
    let (found, manifests) = read_all(sources, operations, arrangement)?;
    let objects = fields::objects(sources, &manifests, &found)?;
    Ok((found, objects))
}

fn read_all(
    sources: &[Source],
    operations: Vec<KnownOperation>,
    arrangement: Arrangement,
) -> Result<(SystemSettings, Manifests), BadInput> {
    let mut found = SystemSettings { operations, ..SystemSettings::default() };
    let manifests = parse_manifests(sources, arrangement)?;
    kubernetes::read(&manifests, &mut found)?;
    istio::read(&manifests, &mut found)?;
    gateway_api::read(&manifests, &mut found)?;
    spring::read_calls(sources, &manifests, &mut found)?;
    let workloads = found.services.len();
    for format in FORMATS {
        let files: Vec<&Source> =
            sources.iter().filter(|source| (format.recognize)(source)).collect();
        if files.is_empty() {
            continue;
        }
        if format.system.is_proxy() {
            links::read_proxies(format, &files, &mut found)?;
        } else {
            (format.read)(&files, &mut found)?;
        }
    }
    links::merge_namesakes(&mut found.services, workloads);
    cluster_proxies::read(&manifests, &mut found)?;
    kubernetes::report_unused(&manifests, &mut found)?;
    std::mem::take(&mut found.unread).report(&mut found.notes);
    pools::read_spring(sources, &mut found);
    // What the manifests expose may be behind a proxy that they do not show.
    if found.systems.contains(&System::Kubernetes)
        && found.systems.iter().any(|system| system.is_proxy())
    {
        for service in &mut found.services {
            service.gateways = service.gateways.filter(|pods| *pods > 0);
        }
    }
    // A service has one `health` for all checks, and those of these proxies may send requests.
    if found.systems.iter().any(|system| matches!(system, System::Envoy | System::Haproxy)) {
        for pods in found.services.iter_mut().filter_map(|service| service.pods.as_mut()) {
            pods.new_probe_only_connects = false;
        }
    }
    Ok((found, manifests))
}

fn parse_manifests(sources: &[Source], arrangement: Arrangement) -> Result<Manifests, BadInput> {
    let files = Vec::from_iter(sources.iter().filter(|source| kubernetes::recognize(source)));
    Manifests::parse(&files, arrangement)
}

/// The Services in manifests, each with its namespace if it states one.
///
/// # Errors
/// As [`read`].
pub fn cluster_services(sources: &[Source]) -> Result<Vec<(String, Option<String>)>, BadInput> {
    let manifests = parse_manifests(sources, Arrangement::default())?;
    let services = manifests.objects()?.into_iter().filter(|object| object.is("", "Service"));
    Ok(services
        .map(|service| (service.name.to_owned(), service.namespace.map(str::to_owned)))
        .collect())
}

/// Writes changes in the terms of a system.
///
/// # Errors
/// If one of the user's files cannot be read or edited.
pub fn export(system: System, request: &Request<'_>) -> Result<Export, BadInput> {
    // A scenario may have a path in the syntax of its framework.
    let mut calls = request.calls.to_vec();
    for call in &mut calls {
        call.wire.path = call.wire.path.as_deref().map(route::template);
    }
    let request = &Request { calls: &calls, ..*request };
    match system {
        System::Kubernetes => kubernetes::export(request),
        System::Istio => istio::export(request),
        System::GatewayApi => gateway_api::export(request),
        System::Envoy => envoy::export(request),
        System::Haproxy => haproxy::export(request),
        System::Nginx => nginx::export(request),
        System::Resilience4j => resilience4j::export(request),
        System::Grpc => grpc::export(request),
    }
}

/// The head of the stack file that models some systems.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Baseline {
    /// The built-in stacks that it extends. None of them has HMS's own healing.
    pub extends: Vec<&'static str>,
    /// The values of `system`: whose settings a search may change.
    pub systems: Vec<&'static str>,
}

/// The stacks on top of which the settings that were read apply.
pub fn baseline(settings: &SystemSettings) -> Baseline {
    let mut systems = settings.systems.clone();
    systems.sort();
    systems.dedup();
    let mut extends: Vec<&str> = systems.iter().filter_map(|system| preset(*system)).collect();
    extends.dedup();
    if extends.is_empty() {
        extends.push("off");
    }
    Baseline { extends, systems: systems.into_iter().map(System::name).collect() }
}

/// The built-in stack with the defaults of a whole system. The readers of the other systems state
/// their defaults as settings.
fn preset(system: System) -> Option<&'static str> {
    match system {
        System::Kubernetes | System::GatewayApi => Some("kubernetes"),
        System::Istio | System::Haproxy | System::Nginx => Some(system.name()),
        System::Envoy | System::Resilience4j | System::Grpc => None,
    }
}

/// What a setting applies to: the selectors of an `[[override]]`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// The whole stack, for parameters that no override can set.
    Stack,
    /// Calls; a selector that is `None` matches all.
    Calls {
        /// The calling service or load.
        from: Option<String>,
        /// The called service.
        to: Option<String>,
        /// The called operation.
        operation: Option<String>,
    },
    /// The replicas of a service.
    Service(String),
}

impl Scope {
    /// The `from` of the requests that come in through a gateway. Only a scenario has names for
    /// their senders.
    pub const CLIENTS: &str = "outside the cluster";

    /// Every call.
    pub const ALL_CALLS: Scope = Scope::Calls { from: None, to: None, operation: None };

    /// The calls of all callers to a service.
    pub fn calls_to(service: &str) -> Scope {
        Scope::Calls { from: None, to: Some(service.to_owned()), operation: None }
    }

    /// Whether everything in `other` is in this scope too. Names are compared as they are.
    pub fn covers(&self, other: &Scope) -> bool {
        let admits = |ours: &Option<String>, theirs| ours.is_none() || ours == theirs;
        match (self, other) {
            (Scope::Stack, _) => true,
            (
                Scope::Calls { from, to, operation },
                Scope::Calls { from: other_from, to: other_to, operation: other_operation },
            ) => {
                admits(from, other_from)
                    && admits(to, other_to)
                    && admits(operation, other_operation)
            }
            (Scope::Service(ours), Scope::Service(theirs)) => ours == theirs,
            (Scope::Calls { .. } | Scope::Service(_), _) => false,
        }
    }

    /// Of two settings that apply, the one with the higher precedence counts.
    pub fn precedence(&self) -> usize {
        match self {
            Scope::Stack => 0,
            Scope::Calls { from, to, operation } => {
                1 + [from, to, operation].into_iter().flatten().count()
            }
            Scope::Service(_) => 2,
        }
    }
}

/// The value of a setting.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// On or off.
    Switch(bool),
    /// A count.
    Integer(u32),
    /// A share or a factor.
    Real(f64),
    /// A time.
    Duration(Duration),
    /// One of the names that the parameter allows.
    Choice(String),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Switch(on) => on.fmt(f),
            Value::Integer(count) => count.fmt(f),
            Value::Real(number) => number.fmt(f),
            Value::Duration(time) => time.fmt(f),
            Value::Choice(name) => name.fmt(f),
        }
    }
}

/// One parameter of a stack file with its value.
#[derive(Clone, Debug, PartialEq)]
pub struct Setting {
    /// What it applies to.
    pub scope: Scope,
    /// Its key in a stack file, such as `retry.attempts`.
    pub key: String,
    /// Its value.
    pub value: Value,
    /// The line that states it; `None` for a default of the system.
    pub place: Option<Place>,
}

/// A service as manifests or proxy settings describe it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DeclaredService {
    /// Its name.
    pub name: String,
    /// Other names under which traces or routes may know it.
    pub aliases: Vec<String>,
    /// If it is the backend of a proxy, the ports of its servers.
    pub backend_ports: Option<SortedSet<u16>>,
    /// The container that serves its requests.
    pub container: Option<String>,
    /// Its replicas, or the servers of a backend.
    pub replicas: Option<u32>,
    /// Cores for each replica.
    pub cpu_limit: Option<f64>,
    /// Cores that each replica requests; an autoscaler's target is a share of them.
    pub cpu_request: Option<f64>,
    /// Memory for each replica.
    pub memory_limit: Option<Bytes>,
    /// Memory that each replica requests.
    pub memory_request: Option<Bytes>,
    /// Services that its readiness probe seems to ask.
    pub readiness_needs: Vec<String>,
    /// What holds at most one of its pods.
    pub anti_affinity: Option<Domain>,
    /// Its horizontal autoscaler.
    pub autoscaler: Option<Autoscaler>,
    /// Services that its configuration names as addresses. They count if there are no traces.
    pub calls: Vec<String>,
    /// Whether clients reach it from outside.
    pub is_entry: bool,
    /// The pods of its gateway, 0 if clients pass no proxy. `None`: not known. If the service
    /// is no entry, the number is assumed and not read.
    pub gateways: Option<u32>,
    /// What it speaks, if a port, an address, an image or a proxy's settings show that.
    pub protocol: Option<Protocol>,
    /// Whether its health checks only open a connection.
    pub checks_only_connect: bool,
    /// How its proxy passes WebSockets on, if the settings provide for any.
    pub websockets: Option<WebSockets>,
    /// The most clients that HAProxy accepts for it, and the line that says so.
    pub frontend_limit: Option<(u32, Place)>,
    /// Whether its name resolves to its pods, so that calls pass no kube-proxy.
    pub is_headless: bool,
    /// What only manifests show; `None` if no manifest has its workload.
    pub pods: Option<Pods>,
}

/// Which timeout of a proxy closes an idle WebSocket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WebSockets {
    /// One for them alone: `timeout tunnel`, or that of their own location.
    OwnTimeout,
    /// That of other requests too.
    SharedTimeout,
}

/// How the pods of a service are reached, and what they keep.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pods {
    /// The Services that select them.
    pub hosts: Vec<String>,
    /// Whether users reach them through a proxy whose settings HMS does not read.
    pub has_unknown_proxy: bool,
    /// Whether they get addresses that the files do not show, as from a Secret.
    pub has_hidden_addresses: bool,
    /// Whether they keep data that a further pod would not have.
    pub has_own_data: bool,
    /// Whether they lack a readiness probe, and the files show only a port for one.
    pub new_probe_only_connects: bool,
    /// Their least and their greatest number, if an autoscaler decides it.
    pub scaled_range: Option<(u32, u32)>,
}

impl DeclaredService {
    /// Whether users reach it through a proxy whose settings HMS does not read.
    pub fn has_unknown_proxy(&self) -> bool {
        self.pods.as_ref().is_some_and(|pods| pods.has_unknown_proxy)
    }
}

/// An operation that traces or a scenario show, by their names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KnownOperation {
    /// Its service.
    pub service: String,
    /// Its name, without the number of a kind.
    pub name: String,
    /// What a route can match.
    pub wire: Wire,
}

impl KnownOperation {
    /// The service of which these operations say that it has this backend.
    fn service_behind(operations: &[KnownOperation], backend: &str) -> Option<String> {
        let found = operations.iter().find(|known| known.wire.backend.as_deref() == Some(backend));
        found.map(|known| known.service.clone())
    }
}

/// A HorizontalPodAutoscaler that follows CPU utilization.
#[derive(Clone, Debug, PartialEq)]
pub struct Autoscaler {
    /// `minReplicas`.
    pub min: u32,
    /// `maxReplicas`.
    pub max: u32,
    /// The target, as a share of the requested CPU.
    pub cpu_target: f64,
    /// `behavior.scaleUp.stabilizationWindowSeconds`.
    pub up_window: Duration,
    /// `behavior.scaleDown.stabilizationWindowSeconds`.
    pub down_window: Duration,
    /// Whether it states a `behavior`, which changes its steps.
    pub has_behavior: bool,
    /// The policies of `behavior.scaleUp`.
    pub up_rate: ScalingRate,
    /// The policies of `behavior.scaleDown`.
    pub down_rate: ScalingRate,
}

/// What files of settings say together.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SystemSettings {
    /// The operations that were known before the files were read.
    pub operations: Vec<KnownOperation>,
    /// The systems whose files were read.
    pub systems: Vec<System>,
    /// The services that they name.
    pub services: Vec<DeclaredService>,
    /// The pools of workers that they state. Of two for one service, the first counts.
    pub pools: Vec<Pool>,
    /// The pools of connections. Of several for one service, the first counts.
    pub hikari_pools: Vec<HikariPool>,
    /// The services that routes lead to, whether or not a file declares them.
    pub routed: Vec<String>,
    /// The Services whose selector matches no workload.
    pub empty_hosts: Vec<String>,
    /// What kubectl was asked for, if the manifests are a dump of a cluster.
    pub listing: Option<Listing>,
    /// The settings, with the names that these files use. Of two for one scope and key, the later
    /// one counts.
    pub settings: Vec<Setting>,
    /// What was read, assumed and ignored.
    pub notes: Vec<Note>,
    /// What the model makes of the other lines of proxies.
    pub(crate) coverage: Coverage,
    /// What the readers have left so far. It ends up in the notes.
    pub(crate) unread: Unread,
}
