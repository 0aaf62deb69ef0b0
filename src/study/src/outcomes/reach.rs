//! The part of a system that a change can reach.
//!
//! A change at one service alters the load of its callees and the waits of its callers, and so on
//! along all calls. Services that no chain of calls links to it are left out of the simulation.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use hms_inputs::{InputError, Inputs, Texts};
use hms_scenario::model::Scenario;
use hms_stack::Configuration;
use hms_stack::document::parameters;
use hms_stack::overrides::{Overrides, Scope};

/// If services need more than this share of the cores, they slow each other down without any call.
const CPU_SHARED_FROM: f64 = 0.3;

/// One value that a change sets.
#[derive(Clone, Debug)]
pub struct Touch {
    /// The service whose replicas or incoming calls it concerns; `None` for all.
    pub service: Option<String>,
    /// Its key, such as `probes.liveness`.
    pub key: String,
    scope: Scope,
}

impl Touch {
    /// The value of a key in a scope.
    pub fn new(scope: &Scope, key: &str) -> Touch {
        let service = match scope {
            Scope::Service(name) => Some(name.clone()),
            Scope::Calls { to, .. } => to.clone(),
        };
        Touch { service, key: key.to_owned(), scope: scope.clone() }
    }

    /// Whether it applies to a service, or to calls to it.
    pub(super) fn concerns(&self, service: &str) -> bool {
        self.service.as_ref().is_none_or(|touched| touched == service)
    }

    /// Those of its calls that go to a service.
    pub(super) fn calls_to(&self, service: &str) -> Scope {
        let to = Some(service.to_owned());
        match self.scope.clone() {
            Scope::Calls { from, operation, .. } => Scope::Calls { from, to, operation },
            Scope::Service(_) => Scope::Calls { from: None, to, operation: None },
        }
    }

    /// Its scope, narrowed to a service that it concerns.
    pub(super) fn at(&self, service: &str) -> Scope {
        match self.scope {
            Scope::Service(_) => self.scope.clone(),
            Scope::Calls { .. } => self.calls_to(service),
        }
    }

    /// Whether it decides when replicas are restarted, which shows without any request.
    pub fn can_restart(&self) -> bool {
        let starts = ["probes.liveness", "probes.startup", "supervisor.", "memory."];
        starts.iter().any(|start| self.key.starts_with(start))
    }

    /// All that a stack sets otherwise than the baseline from which it was made.
    pub fn between(baseline: &Configuration, stack: &Configuration) -> Vec<Touch> {
        let known = BTreeMap::from_iter(
            baseline.overrides.settings().map(|(scope, key, value)| ((scope, key), value)),
        );
        let mut touches = Vec::new();
        for (scope, key, value) in stack.overrides.settings() {
            if known.get(&(scope, key)) != Some(&value) {
                touches.push(Touch::new(scope, key));
            }
        }
        for (old, new) in parameters(baseline).into_iter().zip(parameters(stack)) {
            if old.1 != new.1 {
                touches.push(Touch::new(&Scope::ALL_CALLS, old.0.name));
            }
        }
        touches
    }
}

/// The services that a change reaches.
#[derive(Clone, Debug)]
pub struct Reach {
    /// For each, the fewest calls between it and a changed one.
    distances: BTreeMap<String, usize>,
    /// Whether the others can be left out.
    is_separate: bool,
}

impl Reach {
    /// All services of a model.
    pub fn whole(model: &Inputs) -> Reach {
        let names = model.scenario().services.iter().map(|service| service.name.clone());
        Reach { distances: names.map(|name| (name, 0)).collect(), is_separate: false }
    }

    /// What some changes reach.
    pub fn of(model: &Inputs, touches: &[Touch]) -> Reach {
        let scenario = model.scenario();
        let mut neighbours = vec![BTreeSet::new(); scenario.services.len()];
        for (caller, service) in scenario.services.iter().enumerate() {
            let needed = service.needs.iter().chain(&service.readiness_needs).copied();
            for callee in service.calls().map(|call| call.service).chain(needed) {
                neighbours[caller].insert(callee.index());
                neighbours[callee.index()].insert(caller);
            }
        }
        let is_changed = |position: &usize| {
            let name = &scenario.services[*position].name;
            touches.iter().any(|touch| touch.concerns(name))
        };
        let changed = (0..scenario.services.len()).filter(is_changed);
        let mut open = VecDeque::from_iter(changed.map(|position| (position, 0)));
        let mut distances = BTreeMap::new();
        while let Some((position, distance)) = open.pop_front() {
            let name = &scenario.services[position].name;
            if !distances.contains_key(name) {
                distances.insert(name.clone(), distance);
                open.extend(neighbours[position].iter().map(|next| (*next, distance + 1)));
            }
        }

        // A model without users cannot have episodes, so the others stay in that case.
        let reach = Reach { distances, is_separate: false };
        let is_part = reach.distances.len() < scenario.services.len() && reach.has_users(scenario);
        Reach { is_separate: is_part && share_nothing_else(model), ..reach }
    }

    /// The fewest calls between a service and a changed one.
    pub(super) fn distance(&self, service: &str) -> usize {
        self.distances.get(service).copied().unwrap_or(usize::MAX)
    }

    /// Whether users call any of its services.
    pub fn has_users(&self, scenario: &Scenario) -> bool {
        let entries = hms_trial::entries(scenario).into_iter();
        let mut names = entries.map(|entry| &scenario.services[entry.index()].name);
        names.any(|name| self.distances.contains_key(name))
    }

    /// A version of the model without the services that are out of reach, and without their users.
    pub(super) fn narrow(&self, inputs: &Inputs) -> Result<Inputs, InputError> {
        if !self.is_separate {
            return Ok(inputs.clone());
        }
        let mut scenario = Scenario::clone(inputs.scenario());
        let is_reached = |position: usize| {
            self.distances.contains_key(&inputs.scenario().services[position].name)
        };
        let mut file: toml::Table =
            inputs.scenario_text().parse().expect("the scenario was parsed before");
        // No judgement reads them, and they may name what is left out.
        file.remove("slo");
        let services = take_list(&mut file, "service").into_iter().enumerate();
        let services = services.filter(|(position, _)| is_reached(*position));
        file.insert("service".to_owned(), Vec::from_iter(services.map(|(_, table)| table)).into());
        let mut loads = Vec::new();
        for (mut table, load) in take_list(&mut file, "load").into_iter().zip(&scenario.loads) {
            if is_reached(load.service.index()) {
                // A load without a name is called after its position.
                table.insert("name".to_owned(), load.name.as_str().into());
                loads.push(table);
            }
        }
        file.insert("load".to_owned(), loads.into());
        scenario.loads.retain(|load| is_reached(load.service.index()));
        scenario.services.retain(|service| self.distances.contains_key(&service.name));
        let texts = Texts {
            scenario: file.to_string(),
            files: inputs.files().to_vec(),
            stack: hms_trial::render_stack(&stack_within(&scenario, inputs.stack())),
        };
        Inputs::from_texts(texts, inputs.seed(), inputs.detail())
    }
}

fn take_list(file: &mut toml::Table, key: &str) -> Vec<toml::Table> {
    file.remove(key).and_then(|list| list.try_into().ok()).unwrap_or_default()
}

/// Whether only calls link the services of a model. HMS's own stack decides for all hosts together,
/// and a stated fault may name any service.
fn share_nothing_else(model: &Inputs) -> bool {
    let scenario = model.scenario();
    let operations = scenario.services.iter().flat_map(|service| &service.operations);
    let demands = operations.zip(scenario.request_rates().concat());
    let busy: f64 = demands.map(|(operation, rate)| rate * operation.work.mean() / 1e9).sum();
    let cores: f64 = scenario.cluster.hosts.iter().map(|host| f64::from(host.cores)).sum();
    let is_own_stack = model.stack().systems.is_empty() || model.stack().health.enabled;
    let episodes = model.stated_scenario().episodes.as_ref();
    let names_a_service = episodes.is_some_and(|episodes| episodes.service.is_some());
    let has_faults = names_a_service || !scenario.faults.is_empty() || scenario.swarm.is_some();
    !is_own_stack && !has_faults && busy < CPU_SHARED_FROM * cores
}

/// A stack without the overrides of services and loads that a scenario lacks.
pub(super) fn stack_within(scenario: &Scenario, stack: &Configuration) -> Configuration {
    let services = scenario.services.iter().map(|service| service.name.as_str());
    let names =
        BTreeSet::from_iter(services.chain(scenario.loads.iter().map(|load| load.name.as_str())));
    let mut tables = stack.overrides.tables().to_vec();
    tables.retain(|table| {
        table.scope.keys().into_iter().all(|(key, name)| key == "operation" || names.contains(name))
    });
    if tables.len() == stack.overrides.tables().len() {
        return stack.clone();
    }
    Configuration { overrides: Overrides::from(tables), ..stack.clone() }
}
