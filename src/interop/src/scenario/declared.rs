//! A system without traces: the services and calls of its settings, with assumed times.

use std::collections::{BTreeMap, BTreeSet};

use super::text::lognormal;
use super::{Notes, method};
use crate::model::{
    Access, Call, Concurrency, Figures, Load, Mode, Model, Operation, Role, Service, Target,
    callers_first,
};
use crate::note::NoteKind;
use crate::settings::names::{self, Names};
use crate::settings::{DeclaredService, Scope, SystemSettings};

/// The own time of every request: its median in ns, and its sigma.
const OWN_TIME: (f64, f64) = (10e6, 0.5);

/// If a request to a service would cause more calls than this, it makes only one on average.
const CALLS_MAX: f64 = 50.0;

/// The service of settings that name none, and the callee of callers whose settings name none.
const ONLY_SERVICE: &str = "backend";

pub(super) fn model(settings: &SystemSettings, notes: &mut Notes) -> Model {
    let mut declared = all_services(settings);
    add_unnamed_callee(&mut declared, settings, notes);
    let names = super::join::declared_names(&declared);
    let index_of: BTreeMap<&str, usize> =
        declared.iter().map(|service| service.name.as_str()).zip(0..).collect();
    let find = |name: &str| index_of.get(names.find(name)?).copied();
    let mut calls: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for (caller, service) in declared.iter().enumerate() {
        let callees: BTreeSet<usize> = service.calls.iter().filter_map(|name| find(name)).collect();
        calls.insert(caller, callees.into_iter().collect());
    }
    let mut methods: BTreeMap<usize, BTreeSet<&str>> = BTreeMap::new();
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
    let entries = entries(&declared, &calls);
    let uncalled = entries.iter().map(|entry| &declared[*entry]).filter(|entry| !entry.is_entry);
    let uncalled: Vec<&str> = uncalled.map(|service| service.name.as_str()).collect();
    notes.list(NoteKind::Assumed, "users call the services whose callers no file names", &uncalled);
    let order = callers_first(&entries, &calls);
    let position: BTreeMap<usize, usize> = order.iter().copied().zip(0..).collect();
    let mut services: Vec<Service> =
        order.iter().map(|index| service(&declared[*index].name, methods.get(index))).collect();
    // The calls that one request to each service causes, itself included.
    let mut sizes = vec![1.0; order.len()];
    for (caller, index) in order.iter().enumerate().rev() {
        let (callees, back): (Vec<usize>, Vec<usize>) =
            calls[index].iter().map(|callee| position[callee]).partition(|callee| *callee > caller);
        for callee in back {
            let (from, to) = (&services[caller].name, &services[callee].name);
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

/// The declared services, and those that only a setting or a route names.
fn all_services(settings: &SystemSettings) -> Vec<DeclaredService> {
    let mut seen = BTreeSet::new();
    let mut services = settings.services.clone();
    services.retain(|service| !service.name.is_empty() && seen.insert(service.name.clone()));
    let mut names: Names = super::join::declared_names(&services);
    let named =
        |name: &str| DeclaredService { name: name.to_owned(), ..DeclaredService::default() };
    let in_settings = settings.settings.iter().filter_map(|setting| match &setting.scope {
        Scope::Calls { to: Some(name), .. } | Scope::Service(name) => Some(name),
        _ => None,
    });
    for name in in_settings.chain(&settings.routed) {
        if names.find(name).is_none()
            && !names::short(name).is_empty()
            && seen.insert(names::short(name).to_owned())
        {
            names.add(name, names::short(name));
            services.push(named(names::short(name)));
        }
    }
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
    let (mut callers, mut with_callee) = (BTreeSet::new(), BTreeSet::new());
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

/// The stated entries, and a first service of every part of the system that they do not reach.
fn entries(services: &[DeclaredService], calls: &BTreeMap<usize, Vec<usize>>) -> Vec<usize> {
    let mut entries: Vec<usize> = (0..services.len()).filter(|at| services[*at].is_entry).collect();
    let mut reached: BTreeSet<usize> = callers_first(&entries, calls).into_iter().collect();
    let all: Vec<usize> = (0..services.len()).rev().collect();
    for service in callers_first(&all, calls) {
        let callees = &calls[&service];
        let is_load_generator =
            !callees.is_empty() && callees.iter().all(|callee| services[*callee].is_entry);
        if reached.contains(&service) {
            reached.extend(callees);
        } else if !is_load_generator {
            entries.push(service);
            reached.extend(callees);
        }
    }
    entries
}

fn service(name: &str, methods: Option<&BTreeSet<&str>>) -> Service {
    let operation = |name: &str| Operation {
        name: name.to_owned(),
        requests: 0,
        slowest: Vec::new(),
        method: None,
        path: None,
        access: Access::NoEvidence,
        own_time: lognormal(OWN_TIME.0, OWN_TIME.1),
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
        ports: BTreeSet::new(),
        backend: None,
        protocol: None,
        error_status: None,
        replicas: None,
        figures: Figures::default(),
        peak: 0,
        concurrency: Concurrency::default(),
        time_inside: OWN_TIME.0 / 5.0,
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
