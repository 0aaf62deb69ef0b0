//! Finds the services and calls of a model that settings mean.

use hms_machine::protocol::{Protocol, operation_of};
use hms_machine::sorted::{SortedMap, SortedSet};

use super::{Notes, method};
use crate::model::{Model, Role, Target};
use crate::note::{Note, NoteKind};
use crate::settings::names::{Names, is_ingress, short};
use crate::settings::{DeclaredService, Scope, Setting, System, SystemSettings, Value};

/// Settings in the names of a model.
#[derive(Debug)]
pub(super) struct Joined<'a> {
    /// The declaration of each service of the model.
    pub(super) declared: Vec<Option<&'a DeclaredService>>,
    /// The positions of the services that are backends of a proxy.
    pub(super) backends: SortedSet<usize>,
    /// The settings of each scope by their keys, in the order of the files. Scopes that match
    /// nothing in the model are left out.
    pub(super) scopes: Vec<(Scope, SortedMap<&'a str, &'a Setting>)>,
}

/// The index of declared services. A name wins over another service's alias.
pub(super) fn declared_names(services: &[DeclaredService]) -> Names {
    let own: SortedSet<&str> = services.iter().map(|service| service.name.as_str()).collect();
    let mut names = Names::new(own.iter().copied());
    for service in services {
        for alias in service.aliases.iter().filter(|alias| !own.contains(alias.as_str())) {
            names.add(alias, &service.name);
        }
    }
    names
}

impl<'a> Joined<'a> {
    pub(super) fn new(
        model: &Model,
        loads: &[String],
        settings: &'a SystemSettings,
        notes: &mut Notes,
    ) -> Joined<'a> {
        let index = Index::new(model, loads, settings);
        let backends = settings.services.iter().filter(|service| service.backend_ports.is_some());
        let mut joined = Joined {
            declared: vec![None; model.services.len()],
            backends: backends.filter_map(|backend| index.find(&backend.name)).collect(),
            scopes: Vec::new(),
        };
        let mut renamed = Vec::new();
        let mut untraced = Vec::new();
        for service in &settings.services {
            match index.find(&service.name) {
                Some(found) if joined.declared[found].is_none() => {
                    let traced = &model.services[found].name;
                    if *traced != service.name {
                        renamed.push(format!("{} = {traced}", service.name));
                    }
                    joined.declared[found] = Some(service);
                }
                Some(found) => {
                    let traced = &model.services[found].name;
                    notes.ignored(format!(
                        "the replicas of {}, a second name of {traced}",
                        service.name
                    ));
                }
                None if model.figures.requests > 0 => untraced.push(service.name.as_str()),
                None => {}
            }
        }
        notes.list(NoteKind::Assumed, "one service in the settings and in the traces", &renamed);
        notes.list(
            NoteKind::Ignored,
            "services that are not in the traces, with their settings",
            &untraced,
        );
        let untraced: SortedSet<&str> = untraced.into_iter().collect();
        let mut resolved: SortedMap<&Scope, Vec<Scope>> = SortedMap::new();
        let mut positions: SortedMap<Scope, usize> = SortedMap::new();
        let mut unmatched: SortedMap<&Scope, Vec<&Setting>> = SortedMap::new();
        for setting in &settings.settings {
            let scopes =
                resolved.entry(&setting.scope).or_insert_with(|| index.resolve(&setting.scope));
            if scopes.is_empty() {
                unmatched.entry(&setting.scope).or_default().push(setting);
            }
            for scope in scopes {
                let position = *positions.entry(scope.clone()).or_insert_with(|| {
                    joined.scopes.push((scope.clone(), SortedMap::new()));
                    joined.scopes.len() - 1
                });
                let (_, by_key) = &mut joined.scopes[position];
                by_key.insert(&setting.key, setting);
            }
        }
        for (scope, settings) in unmatched {
            if let Scope::Service(name) | Scope::Calls { to: Some(name), .. } = scope
                && index.declared_names.find(name).is_some_and(|name| untraced.contains(name))
            {
                continue;
            }
            // Defaults alone are not worth a line: no user has written them.
            if let Some(place) = settings.iter().find_map(|setting| setting.place.clone()) {
                let text = format!(
                    "the settings of {}, which the scenario does not have",
                    describe(scope)
                );
                notes.push(Note::new(NoteKind::Ignored, text, Some(place)));
            }
        }
        joined
    }

    /// The switch that the files state for the calls to a service. One that names the service wins.
    pub(super) fn switch_of_calls_to(&self, service: &str, key: &str) -> Option<bool> {
        let stated = self.scopes.iter().filter_map(|(scope, settings)| {
            let is_named = match scope {
                Scope::Stack | Scope::Calls { to: None, .. } => false,
                Scope::Calls { to: Some(to), .. } if to == service => true,
                Scope::Calls { .. } | Scope::Service(_) => return None,
            };
            Some((is_named, settings.get(key)?.value == Value::Switch(true)))
        });
        stated.max_by_key(|(is_named, _)| *is_named).map(|(_, is_on)| is_on)
    }
}

pub(super) fn describe(scope: &Scope) -> String {
    match scope {
        Scope::Stack => "the whole system".to_owned(),
        Scope::Service(name) => format!("the replicas of {name}"),
        Scope::Calls { from, to, operation } => {
            let part = |word: &str, name: &Option<String>| {
                name.as_ref().map_or(String::new(), |name| format!(" {word} {name}"))
            };
            format!("calls{}{}{}", part("from", from), part("to", to), part("for", operation))
        }
    }
}

/// Looks up the services and calls of a model by the names that settings use.
struct Index<'m> {
    model: &'m Model,
    loads: &'m [String],
    /// The callers whose requests meet the routes of a gateway: loads, and a traced gateway.
    clients: SortedSet<&'m str>,
    /// The services that have other callers than these.
    called_inside: SortedSet<usize>,
    /// The position of a service by its name in the model, and by that of its declaration.
    positions: SortedMap<&'m str, usize>,
    of_declared: SortedMap<&'m str, usize>,
    traced_names: Names,
    declared_names: Names,
    /// What each service and each load calls, by its name.
    calls: SortedMap<&'m str, SortedSet<Target>>,
    called: SortedSet<Target>,
    /// Whether all settings are those of proxies, which stand between the users and the services.
    is_proxy: bool,
}

impl<'m> Index<'m> {
    fn new(model: &'m Model, loads: &'m [String], settings: &'m SystemSettings) -> Index<'m> {
        let positions: SortedMap<&str, usize> =
            model.services.iter().map(|service| service.name.as_str()).zip(0..).collect();
        let traced_names = Names::new(positions.keys().copied());
        let declared_names = declared_names(&settings.services);
        let of_declared = match_declared(settings, &declared_names, &traced_names, &positions);
        let calls = targets_by_caller(model, loads);
        let called = calls.values().flatten().copied().collect();
        let is_proxy = settings.systems.iter().any(|system| system.is_proxy())
            && settings
                .systems
                .iter()
                .all(|system| system.is_proxy() || *system == System::Kubernetes);
        let gateways = positions.keys().copied().filter(|name| is_ingress(name));
        let clients: SortedSet<&str> = loads.iter().map(String::as_str).chain(gateways).collect();
        let inside = calls.iter().filter(|(caller, _)| !clients.contains(*caller));
        let called_inside =
            inside.flat_map(|(_, targets)| targets).map(|target| target.service).collect();
        Index {
            model,
            loads,
            clients,
            called_inside,
            positions,
            of_declared,
            traced_names,
            declared_names,
            calls,
            called,
            is_proxy,
        }
    }

    fn find(&self, name: &str) -> Option<usize> {
        match self.declared_names.find(name) {
            Some(declared) => self.of_declared.get(declared).copied(),
            None => self.traced_names.find(name).map(|traced| self.positions[traced]),
        }
    }

    /// The scopes of the model that a scope of the settings stands for.
    fn resolve(&self, scope: &Scope) -> Vec<Scope> {
        let service = |name: &str| self.find(name).map(|found| &self.model.services[found]);
        match scope {
            Scope::Stack => vec![Scope::Stack],
            Scope::Service(name) => {
                let managed = service(name).filter(|service| service.role != Role::Client);
                managed.map(|service| Scope::Service(service.name.clone())).into_iter().collect()
            }
            Scope::Calls { from, to, operation } => {
                let callee = to.as_deref().map(|name| self.find(name));
                if callee == Some(None) {
                    return Vec::new();
                }
                let callers: Vec<Option<&str>> = match from.as_deref().map(service) {
                    None => vec![None],
                    Some(_) if from.as_deref() == Some(Scope::CLIENTS) => {
                        self.client_selectors(callee.flatten())
                    }
                    Some(Some(caller)) => vec![Some(&caller.name)],
                    Some(None) if self.is_proxy => {
                        self.loads.iter().map(|load| Some(&**load)).collect()
                    }
                    Some(None) => Vec::new(),
                };
                let of_caller = |from| self.calls_of(from, callee.flatten(), operation.as_deref());
                callers.into_iter().flat_map(of_caller).collect()
            }
        }
    }

    /// The values of `from` that select the clients of a service. None is needed where nobody else
    /// calls it, and one would hide what a search sets for all calls to the service.
    fn client_selectors(&self, callee: Option<usize>) -> Vec<Option<&str>> {
        if callee.is_some_and(|callee| !self.called_inside.contains(&callee)) {
            return vec![None];
        }
        self.clients.iter().copied().map(Some).collect()
    }

    /// The scopes of the calls with these selectors: one, or one for each kind of the operation.
    fn calls_of(
        &self,
        from: Option<&str>,
        to: Option<usize>,
        operation: Option<&str>,
    ) -> Vec<Scope> {
        let made = from.map_or(&self.called, |caller| &self.calls[caller]);
        let first = |service| Target { service, operation: 0 };
        let range = to.map_or(first(0)..first(usize::MAX), |to| first(to)..first(to + 1));
        let mut targets = made.range(range);
        let scope = |to: Option<usize>, operation: Option<&String>| Scope::Calls {
            from: from.map(str::to_owned),
            to: to.map(|to| self.model.services[to].name.clone()),
            operation: operation.cloned(),
        };
        let Some(wanted) = operation else {
            return targets.next().map(|_| scope(to, None)).into_iter().collect();
        };
        let is_named = |target: &&Target| {
            let name = &self.model.operation(**target).name;
            name == wanted || operation_of(name) == wanted
        };
        // A service config names a method, which spans may spell in another way.
        let is_method = |target: &&Target| {
            let own = self.model.operation(**target);
            let is_grpc = self.model.services[target.service].protocol == Some(Protocol::Grpc);
            let in_path = own.path.as_deref().and_then(|path| path.rsplit('/').next());
            operation_of(&own.name).eq_ignore_ascii_case(method(wanted))
                || (is_grpc && in_path == Some(method(wanted)))
        };
        let mut kinds: Vec<&Target> = targets.clone().filter(is_named).collect();
        if kinds.is_empty() {
            kinds.extend(targets.filter(is_method));
        }
        let of_kind =
            |kind: &Target| scope(Some(kind.service), Some(&self.model.operation(*kind).name));
        kinds.into_iter().map(of_kind).collect()
    }
}

/// The position in the model of each declared service that the model has.
fn match_declared<'m>(
    settings: &'m SystemSettings,
    declared_names: &Names,
    traced_names: &Names,
    positions: &SortedMap<&str, usize>,
) -> SortedMap<&'m str, usize> {
    let mut of_declared = SortedMap::new();
    let mut namesakes: SortedMap<&str, SortedSet<&str>> = SortedMap::new();
    for service in settings.services.iter().filter(|service| service.name.contains(".svc")) {
        namesakes.entry(short(&service.name)).or_default().insert(&service.name);
    }
    for service in &settings.services {
        // Nothing says which of two namespaces was traced.
        let has_namesake = namesakes.get(short(&service.name)).is_some_and(|all| all.len() > 1);
        if has_namesake && !positions.contains_key(service.name.as_str()) {
            continue;
        }
        let mut spellings = [&service.name].into_iter().chain(&service.aliases);
        // Both ways, or `user-service` would be given to `user` where the files declare both.
        let is_mutual = |traced: &&str| {
            declared_names.find(traced).is_none_or(|declared| declared == service.name)
        };
        if let Some(traced) = spellings.find_map(|name| traced_names.find(name).filter(is_mutual)) {
            of_declared.insert(service.name.as_str(), positions[traced]);
        }
    }
    of_declared
}

/// What each service and each load calls, by its name.
fn targets_by_caller<'m>(
    model: &'m Model,
    loads: &'m [String],
) -> SortedMap<&'m str, SortedSet<Target>> {
    let mut calls: SortedMap<&str, SortedSet<Target>> = SortedMap::new();
    for service in &model.services {
        let made = service.operations.iter().flat_map(|operation| &operation.calls);
        calls.insert(&service.name, made.map(|call| call.target).collect());
    }
    for (name, load) in loads.iter().zip(&model.loads) {
        let target = |operation: &usize| Target { service: load.service, operation: *operation };
        calls.insert(name, load.mix.keys().map(target).collect());
    }
    calls
}
