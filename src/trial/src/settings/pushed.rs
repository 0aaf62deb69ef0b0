//! Settings that are pushed while a cluster runs, as far as they concern calls and services.

use std::sync::Arc;

use hms_machine::change::{Document, RELEASE};
use hms_scenario::Problem;
use hms_scenario::model::{Scenario, Service};
use hms_stack::Resolver;
use hms_stack::overrides::{CallNames, REPLICAS, Resolved, Scope};
use hms_stack::{Configuration, Tunable, Value, document};

use super::{calls, systems};

/// The calls and services of a scenario. It has none of the faults, since nodes read it.
#[derive(Debug)]
pub(super) struct Names(Scenario);

impl Names {
    pub(super) fn of(scenario: &Scenario) -> Names {
        Names(without_faults(scenario))
    }

    fn calls_of(&self, scope: &Scope) -> impl Iterator<Item = CallNames<'_>> {
        let names = calls::all(&self.0).into_iter().map(|call| call.names);
        names.filter(|names| scope.includes(*names))
    }

    /// Faults and caches count on the replicas with which a run begins.
    fn fewer_replicas(&self, service: &str, setting: &str, value: Value) -> Option<String> {
        let installed =
            self.0.services.iter().find(|known| known.name == service)?.fewest_replicas();
        let is_fewer = matches!(value, Value::Integer(replicas) if replicas < installed);
        (setting == REPLICAS.name && is_fewer).then(|| {
            format!(
                "a push gives `{service}` no fewer than the {installed} replicas that it began with"
            )
        })
    }

    /// A document has no order, which would decide between two overrides of the same rank.
    fn ambiguity(
        &self,
        pushed: &Document,
        scope: &Scope,
        setting: &str,
        value: Value,
    ) -> Option<String> {
        let competes = |(other, tunable, wanted): &(Scope, Tunable, Value)| {
            (tunable.name, other.keys().len()) == (setting, scope.keys().len())
                && *wanted != value
                && self.calls_of(scope).any(|call| other.includes(call))
        };
        let (other, ..) = document::overrides(pushed).find(competes)?;
        Some(format!(
            "`{setting}` is pushed for {scope} and for {other}, which share a call: name both its \
             caller and its callee"
        ))
    }

    /// An override that more specific ones hide on all its calls.
    fn hiding(&self, stack: &Configuration, scope: &Scope, setting: &str) -> Option<String> {
        let winner = |call| {
            let tables = stack.overrides.tables_of_call(call);
            Some(&tables.into_iter().rfind(|table| table.settings.contains_key(setting))?.scope)
        };
        let winners = Vec::from_iter(self.calls_of(scope).filter_map(winner));
        let hider = winners.first().filter(|_| !winners.contains(&scope))?;
        Some(format!(
            "the override of {hider} hides `{setting}` for {scope}: push it for the former"
        ))
    }

    /// Sidecars and shared proxies are part of the deployment.
    fn changed_servers(&self, stack: &Configuration) -> Option<String> {
        let is_changed = |service: &&Service| {
            let (old, new) =
                (service.server.deployment, systems::deployment(&self.0, stack, service));
            (old.sidecar, old.shares_proxy) != (new.sidecar, new.shares_proxy)
        };
        let service = &self.0.services.iter().find(is_changed)?.name;
        Some(format!("this changes how `{service}` is deployed: set it in the stack file"))
    }
}

impl Resolver for Names {
    fn resolve(&self, stack: &Configuration) -> Option<Resolved> {
        super::table_for_nodes(&self.0, stack)
    }

    fn objection(
        &self,
        stack: &Configuration,
        pushed: &Document,
        new: &Document,
    ) -> Option<String> {
        if document::overrides(pushed).next().is_none() {
            return self.changed_servers(stack);
        }
        if let Some(mistake) = super::mistakes(&self.0, stack).into_iter().next() {
            let Problem { message, expected, help, .. } = mistake.problem;
            let expected = expected.map(|expected| format!("expected {expected}"));
            return Some(
                Vec::from_iter([Some(message), expected, help].into_iter().flatten()).join("; "),
            );
        }

        let of_setting = |(scope, tunable, value): (Scope, Tunable, Value)| match &scope {
            Scope::Service(service) => self.fewer_replicas(service, tunable.name, value),
            Scope::Calls { .. } => {
                let ambiguity = self.ambiguity(pushed, &scope, tunable.name, value);
                ambiguity.or_else(|| self.hiding(stack, &scope, tunable.name))
            }
        };
        document::overrides(new).find_map(of_setting).or_else(|| self.changed_servers(stack))
    }

    fn effective(&self, stack: &Configuration, scope: &Scope, name: &str) -> Option<Value> {
        super::effective(&self.0, stack, scope, name)
    }
}

fn without_faults(scenario: &Scenario) -> Scenario {
    Scenario { faults: Vec::new(), swarm: None, episodes: None, ..scenario.clone() }
}

/// The calls and services of a scenario under a pushed document; `None` if that has no setting.
pub fn pushed_scenario(
    scenario: &Scenario,
    installed: &Configuration,
    document: &Document,
) -> Option<Arc<Scenario>> {
    document.keys().find(|name| *name != RELEASE)?;
    let stack = document::apply(installed, document);
    Some(super::effective_scenario(&Arc::new(without_faults(scenario)), &stack))
}

/// The most replicas that any push of the scenario gives a service; 0 if none does.
pub(super) fn most_replicas(scenario: &Scenario, service: &Service) -> u32 {
    let pushes = scenario.faults.iter().filter_map(|fault| fault.kind.push());
    let replicas = |(scope, tunable, value): (Scope, Tunable, Value)| match (scope, value) {
        (Scope::Service(name), Value::Integer(replicas)) => {
            (name == service.name && tunable.name == REPLICAS.name).then_some(replicas)
        }
        _ => None,
    };
    pushes.flat_map(|push| document::overrides(&push.set)).filter_map(replicas).max().unwrap_or(0)
}
