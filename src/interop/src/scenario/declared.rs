//! A system without traces: the services and calls of its settings, with assumed times.

use std::borrow::Cow;

use hms_machine::protocol::Protocol;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::text::lognormal;
use super::{Notes, method};
use crate::model::{
    Access, Call, Concurrency, Figures, Load, Mode, Model, Operation, Role, Service, Target,
    callers_first,
};
use crate::note::NoteKind;
use crate::settings::names::{self, Names};
use crate::settings::{DeclaredService, Scope, SystemSettings};

/// Without traces, the own time of every request is assumed to be log-normal. The median is in ns.
const OWN_TIME_MEDIAN: f64 = 10e6;
const OWN_TIME_SIGMA: f64 = 0.5;

/// If a request to a service would cause more calls than this, it makes only one on average.
const CALLS_MAX: f64 = 50.0;

/// The service of settings that name none, and the callee of callers whose settings name none.
const ONLY_SERVICE: &str = "backend";

/// The callees of each service, by their positions.
type Calls = SortedMap<usize, Vec<usize>>;

pub(super) fn model(settings: &SystemSettings, notes: &mut Notes) -> Model {
    let mut declared = all_services(settings, notes);
    add_unnamed_callee(&mut declared, settings, notes);
    let names = super::join::declared_names(&declared);
    let index_of: SortedMap<&str, usize> =
        declared.iter().map(|service| service.name.as_str()).zip(0..).collect();
    let find = |name: &str| index_of.get(names.find(name)?).copied();
    let mut calls = Calls::new();
    for (caller, service) in declared.iter().enumerate() {
        let callees: SortedSet<usize> =
            service.calls.iter().filter_map(|name| find(name)).collect();
        calls.insert(caller, callees.into_iter().collect());
    }
    let mut methods: SortedMap<usize, SortedSet<&str>> = SortedMap::new();
    for setting in &settings.settings {
        let Scope::Calls { from, to: Some(to), operation } = &setting.scope else { continue };
        let Some(callee) = find(to) else { continue };
        methods.entry(callee).or_default().extend(operation.as_deref().map(method));
        if let Some(list) = from.as_deref().and_then(find).and_then(|caller| calls.get_mut(&caller))
            && !list.contains(&callee)
        {
            list.push(callee);
        }
    }
    notes.list(
        NoteKind::Inferred,
        "from addresses and routes, every request needs these calls",
        &call_names(&declared, &calls),
    );
    let entries = entries(&declared, &calls);
    let uncalled = entries.iter().map(|entry| &declared[*entry]).filter(|entry| !entry.is_entry);
    let uncalled: Vec<&str> = uncalled.map(|service| service.name.as_str()).collect();
    notes.list(
        NoteKind::Unknown,
        "what is exposed, so users call the services whose callers no file names",
        &uncalled,
    );
    assume_calls_to_stores(&declared, &entries, &mut calls, notes);
    let reached = SortedSet::from_iter(callers_first(&entries, &calls));
    let idle = Vec::from_iter(
        (0..declared.len())
            .filter(|at| !reached.contains(at) && !is_load_generator(&declared, *at, &calls)),
    );
    let idle_names = Vec::from_iter(idle.iter().map(|at| &declared[*at].name));
    notes.list(
        NoteKind::Unknown,
        "what sends work to these services, which get no requests in the model",
        &idle_names,
    );
    let order = callers_first(&[&entries[..], &idle].concat(), &calls);
    let position: SortedMap<usize, usize> = order.iter().copied().zip(0..).collect();
    let mut services: Vec<Service> =
        order.iter().map(|index| service(&declared[*index].name, methods.get(index))).collect();
    // The calls that one request to each service causes, itself included.
    let mut sizes = vec![1.0; order.len()];
    for (caller, index) in order.iter().enumerate().rev() {
        let (callees, back): (Vec<usize>, Vec<usize>) =
            calls[index].iter().map(|callee| position[callee]).partition(|callee| *callee > caller);
        for callee in back {
            let from = &services[caller].name;
            let to = &services[callee].name;
            notes
                .ignored(format!("calls from {from} back to {to}, since a scenario has no cycles"));
        }
        let size: f64 = callees.iter().map(|callee| sizes[*callee]).sum();
        let chance = if size > CALLS_MAX { 1.0 / callees.len() as f64 } else { 1.0 };
        sizes[caller] += chance * size;
        let list: Vec<Call> = callees
            .iter()
            .flat_map(|callee| calls_to(*callee, &services[*callee], chance))
            .collect();
        services[caller]
            .operations
            .iter_mut()
            .for_each(|operation| operation.calls.clone_from(&list));
    }
    for (index, service) in declared.iter().enumerate() {
        if !position.contains_key(&index) {
            notes.ignored(format!("{}, which only sends load", service.name));
        }
    }
    let load = |entry: &usize| {
        let service = position[entry];
        let mix = (0..services[service].operations.len()).map(|operation| (operation, 1)).collect();
        Load { service, figures: Figures::default(), mix }
    };
    let loads = entries.iter().map(load).collect();
    Model { services, loads, ..Model::default() }
}

/// A measured model, and as idle services those of the settings that get nothing but streams.
pub(super) fn with_lone_streams<'a>(model: &'a Model, settings: &SystemSettings) -> Cow<'a, Model> {
    let names = super::join::declared_names(&settings.services);
    let mut whole = Cow::Borrowed(model);
    for lone in &model.lone_streams {
        if names.find(lone.backend.as_ref().unwrap_or(&lone.service)).is_none() {
            continue;
        }
        let mut idle = Service {
            backend: lone.backend.clone(),
            streams: Some(lone.streams.clone()),
            ..service(&lone.service, None)
        };
        idle.operations[0].access = Access::SafeMethod("GET");
        whole.to_mut().services.push(idle);
    }
    whole
}

/// The declared services, and those that only a setting or a route names. Beside workloads, a
/// route to anything else is one to another system.
fn all_services(settings: &SystemSettings, notes: &mut Notes) -> Vec<DeclaredService> {
    let mut seen = SortedSet::new();
    let mut services = settings.services.clone();
    services.retain(|service| !service.name.is_empty() && seen.insert(service.name.clone()));
    let mut names: Names = super::join::declared_names(&services);
    let named =
        |name: &str| DeclaredService { name: name.to_owned(), ..DeclaredService::default() };
    let in_settings = settings.settings.iter().filter_map(|setting| match &setting.scope {
        Scope::Calls { to: Some(name), .. } | Scope::Service(name) => Some(name),
        _ => None,
    });
    let has_workloads = services.iter().any(|service| service.pods.is_some());
    let called =
        SortedSet::from_iter(settings.settings.iter().filter_map(|setting| match &setting.scope {
            Scope::Calls { from: Some(from), to, .. } if from != Scope::CLIENTS => to.as_ref(),
            _ => None,
        }));
    let mut foreign = Vec::new();
    for name in in_settings.chain(&settings.routed) {
        if names.find(name).is_none()
            && !names::short(name).is_empty()
            && seen.insert(names::short(name).to_owned())
        {
            if has_workloads && !called.contains(name) {
                foreign.push(names::short(name));
                continue;
            }
            names.add(name, names::short(name));
            services.push(named(names::short(name)));
        }
    }
    notes.list(NoteKind::Unknown, "the workloads behind the routes to", &foreign);
    if services.is_empty() {
        services.push(named(ONLY_SERVICE));
    }
    services
}

/// Gives a callee to the services that have settings for their calls, and no known call.
fn add_unnamed_callee(
    services: &mut Vec<DeclaredService>,
    settings: &SystemSettings,
    notes: &mut Notes,
) {
    let names = super::join::declared_names(services);
    let mut callers = SortedSet::new();
    let mut with_callee = SortedSet::new();
    for setting in &settings.settings {
        if let Scope::Calls { from: Some(from), to, .. } = &setting.scope {
            let group = if to.is_some() { &mut with_callee } else { &mut callers };
            group.extend(names.find(from));
        }
    }
    let callee = names.find(ONLY_SERVICE).unwrap_or(ONLY_SERVICE);
    let mut changed = Vec::new();
    for service in services.iter_mut().filter(|service| service.calls.is_empty()) {
        let name = service.name.as_str();
        if callers.contains(name) && !with_callee.contains(name) && name != callee {
            service.calls.push(callee.to_owned());
            changed.push(name.to_owned());
        }
    }
    if !changed.is_empty() && names.find(callee).is_none() {
        services.push(DeclaredService { name: callee.to_owned(), ..DeclaredService::default() });
    }
    notes.list(
        NoteKind::Assumed,
        &format!("`{callee}` stands for the unnamed callees of"),
        &changed,
    );
}

fn is_store(service: &DeclaredService) -> bool {
    service.pods.is_some() && service.protocol == Some(Protocol::Tcp)
}

fn has_host(service: &DeclaredService) -> bool {
    service.pods.as_ref().is_some_and(|pods| !pods.hosts.is_empty())
}

fn is_load_generator(services: &[DeclaredService], at: usize, calls: &Calls) -> bool {
    let is_public = |callee: &usize| services[*callee].is_entry && !is_store(&services[*callee]);
    !has_host(&services[at]) && !calls[&at].is_empty() && calls[&at].iter().all(is_public)
}

fn call_names(services: &[DeclaredService], calls: &Calls) -> Vec<String> {
    let pairs = calls
        .iter()
        .flat_map(|(caller, callees)| callees.iter().map(move |callee| (caller, callee)));
    pairs
        .map(|(caller, callee)| format!("{} → {}", services[*caller].name, services[*callee].name))
        .collect()
}

/// How well a workload suits users. Only those of the highest rank get any.
fn rank(service: &DeclaredService) -> (bool, bool, bool) {
    let is_reachable = service.is_entry || has_host(service);
    (!is_store(service), service.is_entry, is_reachable)
}

/// The exposed services. If the files expose none, or are no manifests, a first service of every
/// part of the system stands in.
fn entries(services: &[DeclaredService], calls: &Calls) -> Vec<usize> {
    let best = services.iter().filter(|service| service.pods.is_some()).map(rank).max();
    let suits = |at: usize| services[at].pods.is_none() || Some(rank(&services[at])) == best;
    let mut entries =
        Vec::from_iter((0..services.len()).filter(|at| services[*at].is_entry && suits(*at)));
    let mut reached = SortedSet::from_iter(callers_first(&entries, calls));
    let all = Vec::from_iter((0..services.len()).rev());
    for service in callers_first(&all, calls) {
        if reached.contains(&service) {
            reached.extend(&calls[&service]);
        } else if suits(service) && !is_load_generator(services, service, calls) {
            entries.push(service);
            reached.extend(&calls[&service]);
        }
    }
    entries
}

/// Lets the one service with hidden addresses call the stores that no request reaches. Among
/// several such services, the caller stays unknown.
fn assume_calls_to_stores(
    services: &[DeclaredService],
    entries: &[usize],
    calls: &mut Calls,
    notes: &mut Notes,
) {
    let reached = callers_first(entries, calls);
    let may_call = |at: &usize| {
        !is_store(&services[*at])
            && services[*at].pods.as_ref().is_some_and(|pods| pods.has_hidden_addresses)
    };
    let [caller] = Vec::from_iter(reached.iter().copied().filter(may_call))[..] else { return };
    let called = SortedSet::from_iter(calls.values().flatten().chain(entries).copied());
    let stores = Vec::from_iter(
        (0..services.len()).filter(|at| is_store(&services[*at]) && !called.contains(at)),
    );
    let heading = format!(
        "the addresses in the Secrets or ConfigMaps of {}, so it is assumed to call",
        services[caller].name
    );
    notes.list(
        NoteKind::Unknown,
        &heading,
        &Vec::from_iter(stores.iter().map(|at| &services[*at].name)),
    );
    calls.entry(caller).or_default().extend(stores);
}

fn service(name: &str, methods: Option<&SortedSet<&str>>) -> Service {
    let operation = |name: &str| Operation {
        name: name.to_owned(),
        requests: 0,
        slowest: Vec::new(),
        method: None,
        path: None,
        access: Access::NoEvidence,
        own_time: lognormal(OWN_TIME_MEDIAN, OWN_TIME_SIGMA),
        errors: 0.0,
        calls: Vec::new(),
    };
    let mut operations: Vec<Operation> =
        methods.into_iter().flatten().map(|name| operation(name)).collect();
    // It stands for the operations to which only the settings of the whole service apply.
    if !operations.iter().any(|operation| operation.name == "other") {
        operations.push(operation("other"));
    }
    Service {
        name: name.to_owned(),
        role: Role::Server,
        ports: SortedSet::new(),
        backend: None,
        protocol: None,
        error_status: None,
        replicas: None,
        figures: Figures::default(),
        peak: 0,
        streams: None,
        concurrency: Concurrency::default(),
        backlog: None,
        connection_pools: Vec::new(),
        time_inside: OWN_TIME_MEDIAN / 5.0,
        operations,
        bursts: None,
        throttling: None,
    }
}

/// One call with this chance, shared among the operations of the callee.
fn calls_to(index: usize, callee: &Service, chance: f64) -> impl Iterator<Item = Call> + use<> {
    let operations = callee.operations.len();
    (0..operations).map(move |operation| Call {
        target: Target { service: index, operation },
        count: 1,
        chance: chance / operations as f64,
        stage: None,
        mode: Mode::Required,
    })
}
