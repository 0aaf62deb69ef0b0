//! What files of settings say about a scenario that exists already.
//!
//! The files are imported for the scenario's services and calls, and what that import marks as
//! `read` is kept. So whatever the import learns to read arrives here too.

use hms_machine::protocol::METHODS;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_scenario::model::{self as stated, Scenario};

use super::join::{Joined, declared_names};
use super::plan::Plan;
use super::write::Writer;
use super::{Notes, Options, direct, narrow, stack, streams, text, wire};
use crate::error::BadInput;
use crate::model::{
    Access, Bins, Call, Concurrency, Figures, Load, Mode, Model, Operation, Role, Service, Target,
};
use crate::route;
use crate::settings::WebSockets;
use crate::settings::names::Names;
use crate::settings::{self, Arrangement, Coverage, Listing, Object, Pods, Scope};
use crate::source::{Place, Source};

/// Keys with their values as TOML, by the name of a service or load.
pub type Values = SortedMap<String, SortedMap<String, String>>;

/// The settings of some files, in the names of a scenario.
#[derive(Clone, Debug)]
pub struct Stated {
    /// The keys of services, and the [bounds on their streams](streams).
    pub services: Values,
    /// The keys of loads.
    pub loads: Values,
    /// The text of the stack.
    pub stack: String,
    /// Where the files state the settings of that stack.
    pub places: Vec<(Scope, String, Place)>,
    /// The services whose calls do not pass the proxy of these files.
    pub direct_callees: Vec<String>,
    /// What the model makes of the other lines of proxies.
    pub coverage: Coverage,
    /// All that the files contain. The subjects have the scenario's names where it has them.
    pub objects: Vec<Object>,
    /// What manifests show of the pods of each service.
    pub pods: SortedMap<String, Pods>,
    /// The services to which a proxy passes WebSockets on.
    pub websockets: SortedMap<String, WebSockets>,
    /// The Services whose selector matches no workload.
    pub empty_hosts: Vec<String>,
    /// What kubectl was asked for, if the files are a dump of a cluster.
    pub listing: Option<Listing>,
    /// The services that the files declare and the scenario lacks.
    pub foreign: Vec<String>,
    /// Whether they declare or configure any of the scenario's services.
    pub is_related: bool,
}

/// Reads files for a scenario.
///
/// # Errors
/// As [`settings::read`].
pub fn read(scenario: &Scenario, sources: &[Source]) -> Result<Stated, BadInput> {
    read_arranged(scenario, sources, Arrangement::default())
}

/// As [`read`], with a choice and an order of the objects in manifests.
///
/// # Errors
/// As [`settings::read`].
pub fn read_arranged(
    scenario: &Scenario,
    sources: &[Source],
    arrangement: Arrangement,
) -> Result<Stated, BadInput> {
    let model = outline(scenario);
    let (settings, mut objects) =
        settings::read_with_objects(sources, model.operations(), arrangement.clone())?;
    let notes = &mut Notes::default();
    let loads = Vec::from_iter(scenario.loads.iter().map(|load| load.name.clone()));
    let mut joined = Joined::new(&model, &loads, &settings, notes);
    wire::drop_ineffective(&model, &loads, &settings.systems, &mut joined, notes);
    let options = &Options::new(&scenario.name);
    let mut plan = Plan::new(&model, &joined, &settings.systems, options, notes);
    narrow::ranges(&mut plan, &model, options, &settings, notes);
    let writer = Writer {
        model: &model,
        plan: &plan,
        options,
        has_workloads: false,
        out: text::Toml::default(),
    };
    let written = writer.scenario(&loads, None, notes);

    let services = Vec::from_iter(model.services.iter().map(|service| service.name.clone()));
    let own = Names::new(services.iter().map(String::as_str));
    let declared = declared_names(&settings.services);
    let pairs = joined.declared.iter().zip(&services);
    let known: SortedMap<&str, &str> =
        pairs.filter_map(|(declared, name)| Some((&*(*declared)?.name, &**name))).collect();
    let find = |name: &str| {
        declared.find(name).and_then(|in_files| known.get(in_files).copied()).or(own.find(name))
    };
    for object in &mut objects {
        let renamed = object.subjects.iter().map(|name| find(name).unwrap_or(name).to_owned());
        object.subjects = renamed.collect();
    }
    let mut places = Vec::new();
    for (scope, settings) in &joined.scopes {
        let placed =
            settings.values().filter_map(|setting| Some((&setting.key, setting.place.clone()?)));
        places.extend(placed.map(|(key, place)| (scope.clone(), key.clone(), place)));
    }
    let named = settings.services.iter().map(|service| &service.name).chain(&settings.routed);
    let (related, foreign): (SortedSet<_>, SortedSet<_>) =
        named.partition(|name| find(name).is_some());
    let named = || joined.declared.iter().zip(&services);
    let pods =
        named().filter_map(|(declared, name)| Some((name.clone(), (*declared)?.pods.clone()?)));
    let websockets =
        named().filter_map(|(declared, name)| Some((name.clone(), (*declared)?.websockets?)));
    let direct = direct::callees(&model, &settings.systems, &joined, notes);
    let mut values = read_values(&written, "[[service]]", &services);
    for bound in streams::bounds(scenario, sources, arrangement)? {
        let scope = Scope::Service(bound.service.clone());
        places.extend(bound.place.map(|place| (scope, bound.key.clone(), place)));
        values.entry(bound.service).or_default().insert(bound.key, bound.value.to_string());
    }
    Ok(Stated {
        pods: pods.collect(),
        websockets: websockets.collect(),
        empty_hosts: settings.empty_hosts.clone(),
        listing: settings.listing.clone(),
        services: values,
        loads: read_values(&written, "[[load]]", &loads),
        stack: stack::write(&settings, None, &joined, &direct, notes),
        coverage: settings.coverage.clone(),
        direct_callees: direct.into_iter().map(str::to_owned).collect(),
        is_related: !related.is_empty() || (foreign.is_empty() && !places.is_empty()),
        foreign: foreign.into_iter().cloned().collect(),
        places,
        objects,
    })
}

/// The values marked `read` in the tables with this header, which have these names.
fn read_values(written: &str, header: &str, names: &[String]) -> Values {
    let header = format!("\n{header}\n");
    let of_line = |line: &str| {
        let (key, rest) = line.split_once(" = ")?;
        let (value, source) = rest.split_once("  # ")?;
        // A protocol on which the files and the scenario agree is marked as traced.
        let is_read = key != "name"
            && (source.starts_with("read") || matches!(key, "protocol" | "readiness_needs"));
        is_read.then(|| (key.to_owned(), value.to_owned()))
    };
    let of_table = |table: &str| {
        table.lines().take_while(|line| !line.is_empty()).filter_map(of_line).collect()
    };
    names.iter().cloned().zip(written.split(&header).skip(1).map(of_table)).collect()
}

/// The services, operations and calls of a scenario, without any times.
pub(super) fn outline(scenario: &Scenario) -> Model {
    let calls = scenario.services.iter().flat_map(stated::Service::calls);
    let called = SortedSet::from_iter(calls.map(|call| call.service.index()));
    let service = |(index, service): (usize, &stated::Service)| Service {
        name: service.name.clone(),
        role: match (service.external, called.contains(&index)) {
            (false, _) => Role::Server,
            (true, true) => Role::Untraced,
            (true, false) => Role::Client,
        },
        ports: SortedSet::new(),
        backend: service.backend.clone(),
        protocol: service.server.protocol,
        error_status: service.server.error_status,
        replicas: None,
        figures: Figures::default(),
        peak: 0,
        streams: None,
        concurrency: Concurrency::default(),
        backlog: None,
        connection_pools: Vec::new(),
        time_inside: 0.0,
        operations: service.operations.iter().map(operation).collect(),
        bursts: None,
        throttling: None,
    };
    let load = |load: &stated::Load| Load {
        service: load.service.index(),
        figures: Figures::default(),
        mix: load.mix.iter().map(|part| (part.operation, 1)).collect(),
    };
    Model {
        services: scenario.services.iter().enumerate().map(service).collect(),
        loads: scenario.loads.iter().map(load).collect(),
        ..Model::default()
    }
}

fn operation(own: &stated::Operation) -> Operation {
    let call = |call: &stated::Call| Call {
        target: Target { service: call.service.index(), operation: call.operation },
        count: call.count,
        chance: call.chance.get(),
        stage: call.stage,
        mode: Mode::Required,
    };
    Operation {
        name: own.name.clone(),
        requests: 0,
        slowest: Vec::new(),
        method: METHODS.into_iter().find(|method| own.method.as_deref() == Some(method)),
        path: own.path.as_deref().map(route::template),
        access: Access::NoEvidence,
        own_time: Bins(Default::default()),
        errors: 0.0,
        calls: own.calls.iter().map(call).collect(),
    }
}
