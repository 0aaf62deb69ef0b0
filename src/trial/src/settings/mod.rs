//! Settings per call and per service: what applies in a scenario under a stack, and how to change
//! it.
//!
//! A *setting* is a parameter of the stack, or one of [`SCENARIO_SETTINGS`], such as `timeout` and
//! `replicas`, which a scenario states and an override replaces.
//!
//! - **Retries.** `retry.attempts` replaces the call's `retries` and counts the first attempt.
//!   `retry.pause`, `pause_max`, `factor` and `jitter` replace the parts of its `backoff`.
//! - **Replicas.** Added replicas go to the hosts and zones with the fewest of the service, or to
//!   its `nodes` in turn. Faults keep their times and named targets; a random target may change.
//! - **Shared state.** A node's calls share breakers, ejections, budgets and limits if these have
//!   the same settings. With `balancing.per_caller = true`, each calling service has its own, as
//!   with sidecars.

mod blockages;
mod calls;
mod check;
mod pushed;
mod systems;
mod workloads;
mod writes;

use std::fmt::Write as _;
use std::sync::{Arc, LazyLock};

use hms_machine::ServiceId;
use hms_scenario::model::{Scenario, Service};
use hms_settings::Setting;
use hms_stack::overrides::{REPLICAS, Resolved, SCENARIO_SETTINGS};
use hms_stack::{Configuration, Tunable, Value, document};

use crate::literal::literal;

pub use blockages::{Blockage, BlockageKind, blockages};
pub use calls::{ReplacedTimeout, replaced_timeouts};
pub use check::check;
pub(crate) use check::{Mistake, mistakes, out_of_scope};
pub use hms_stack::overrides::{Override, Overrides, Scope};
pub use pushed::pushed_scenario;
pub(crate) use workloads::is_real;
pub use workloads::replaces_pods;
pub use writes::{may_repeat_more, reads_left_out, repeated_writes};

/// The parameters of a stack without a script, in the order in which a configuration visits them.
pub(crate) static TUNABLES: LazyLock<Vec<Tunable>> = LazyLock::new(|| {
    let parameters = document::parameters(&Configuration::default());
    parameters.into_iter().map(|(tunable, _)| tunable).collect()
});

/// The declaration of a setting: any parameter of the stack, or one of [`SCENARIO_SETTINGS`].
pub fn tunable(name: &str) -> Option<Tunable> {
    TUNABLES.iter().chain(&SCENARIO_SETTINGS).find(|tunable| tunable.name == name).copied()
}

/// The stack with one more override, as if it were the last table of its file. It wins over all
/// others that are no more specific.
pub fn with_setting(
    stack: &Configuration,
    scope: &Scope,
    name: &'static str,
    value: Value,
) -> Configuration {
    Configuration { overrides: stack.overrides.with(scope, name, value), ..stack.clone() }
}

/// The value that applies to the first call of a scope, or to its service. The scenario's own
/// timeouts, retries, backoff and replicas count. `None` if nothing matches, if the setting does
/// not exist in such a scope, or if it is not set.
pub fn effective(
    scenario: &Scenario,
    stack: &Configuration,
    scope: &Scope,
    name: &str,
) -> Option<Value> {
    if !scope.admits(name) {
        return None;
    }
    match scope {
        Scope::Calls { .. } => calls::first_in(scenario, scope)?.effective(stack, name),
        Scope::Service(service) => {
            let service = scenario.services.iter().find(|known| known.name == *service)?;
            let set = stack.overrides.of_service(&service.name).get(name).copied();
            set.or_else(|| workloads::stated(service, name)).or_else(|| parameter(stack, name))
        }
    }
}

/// The [`effective`] value of a setting; `None` while its mechanism is off.
pub fn in_force(
    scenario: &Scenario,
    stack: &Configuration,
    scope: &Scope,
    setting: &Setting,
) -> Option<Value> {
    let effective = |name: &str| effective(scenario, stack, scope, name);
    let is_on =
        setting.switches_on.iter().all(|switch| effective(switch) == Some(Value::Switch(true)));
    if is_on { effective(setting.name) } else { None }
}

/// Whether a setting can change anything for the first call of a scope, given its protocol, its
/// method and the proxy that it passes.
pub fn can_act(scenario: &Scenario, stack: &Configuration, scope: &Scope, name: &str) -> bool {
    calls::first_in(scenario, scope).is_some_and(|call| {
        systems::can_act(stack, &call.wire(), &stack.overrides.of_call(call.names), name)
    })
}

/// Whether the parameters of the stack apply to all calls as they are.
fn is_uniform(scenario: &Scenario, stack: &Configuration) -> bool {
    stack.overrides.is_empty()
        && stack.systems.is_empty()
        && !stack.retry.unavailable
        && scenario.loads.iter().all(|load| load.gateways != Some(0))
}

/// The text of `[[override]]` tables in their order, with an empty line between them.
pub fn render_tables(tables: &[Override]) -> String {
    let render = |table: &Override| {
        let mut text = "[[override]]\n".to_owned();
        for (key, name) in table.scope.keys() {
            let _ = writeln!(text, "{key} = {}", toml::Value::from(name));
        }
        for (name, value) in &table.settings {
            let _ = writeln!(text, "{name} = {}", literal(*value));
        }
        text
    };
    tables.iter().map(render).collect::<Vec<_>>().join("\n")
}

/// The scenario with the timeouts, deadlines, retries and replicas that the stack's overrides set,
/// and with the defaults of its servers under that stack.
/// Applying them twice changes nothing more. What [`check`] refuses is left out.
pub fn effective_scenario(scenario: &Arc<Scenario>, stack: &Configuration) -> Arc<Scenario> {
    let is_deployed = |service: &Service| {
        service.server.deployment == systems::deployment(scenario, stack, service)
    };
    if is_uniform(scenario, stack) && scenario.services.iter().all(is_deployed) {
        return Arc::clone(scenario);
    }
    let mut changed = Scenario::clone(scenario);
    calls::apply(scenario, stack, &mut changed);
    apply_to_services(stack, &mut changed);
    Arc::new(changed)
}

/// The same for a case that was drawn from a scenario. No seed changes a call, so the policies are
/// those of that scenario's `effective` version.
pub(crate) fn effective_case(
    mut case: Scenario,
    effective: &Scenario,
    stack: &Configuration,
) -> Scenario {
    calls::copy_policies(effective, &mut case);
    apply_to_services(stack, &mut case);
    case
}

/// Gives each service the deployment, the autoscaler and the replicas that it has under a stack.
fn apply_to_services(stack: &Configuration, scenario: &mut Scenario) {
    // All of it follows from the services as they are stated, so none is changed before.
    let mut changes = Vec::new();
    for (index, service) in scenario.services.iter().enumerate() {
        let overrides = stack.overrides.of_service(&service.name);
        let replicas = match overrides.get(REPLICAS.name) {
            Some(value @ Value::Integer(replicas)) if REPLICAS.admits(*value) => Some(*replicas),
            Some(_) | None => None,
        };
        let replicas = replicas.filter(|replicas| {
            check::replicas_named(scenario, index).is_none_or(|(least, _)| *replicas >= least)
        });
        changes.push((systems::deployment(scenario, stack, service), overrides, replicas));
    }

    for (service, (deployment, overrides, replicas)) in scenario.services.iter_mut().zip(changes) {
        service.server.deployment = deployment;
        workloads::apply(service, &overrides);
        if let Some(replicas) = replicas {
            workloads::set_replicas(service, replicas);
        }
    }
}

/// Whether a change of the stack makes Kubernetes wait for ever where it did not.
pub fn adds_blockage(
    scenario: &Arc<Scenario>,
    before: &Configuration,
    after: &Configuration,
) -> bool {
    let under = |stack| blockages(&effective_scenario(scenario, stack));
    if !blockages::may_block(after) {
        return false;
    }
    let known = under(before);
    under(after).iter().any(|blockage| !known.contains(blockage))
}

/// The stack with its overrides resolved for a scenario. Nodes know no names, and act only on
/// resolved overrides.
#[must_use]
pub fn resolve(scenario: &Scenario, stack: Configuration) -> Configuration {
    let overrides = resolved_overrides(scenario, &stack);
    with_resolved(scenario, stack, overrides)
}

/// The overrides of a stack with the table that nodes read. It is the same in every case of a
/// scenario.
pub(crate) fn resolved_overrides(scenario: &Scenario, stack: &Configuration) -> Overrides {
    stack.overrides.resolved(table_for_nodes(scenario, stack))
}

/// The stack with its [`resolved_overrides`].
pub(crate) fn with_resolved(
    scenario: &Scenario,
    stack: Configuration,
    overrides: Overrides,
) -> Configuration {
    let stack = Configuration { overrides, resolver: hms_stack::Resolving(None), ..stack };
    let can_change = stack.rollout.enabled || stack.optimizer.enabled;
    if can_change { with_names(scenario, stack) } else { stack }
}

/// The stack, able to resolve the overrides that it gets while it runs.
pub(crate) fn with_names(scenario: &Scenario, mut stack: Configuration) -> Configuration {
    stack.resolver.0.get_or_insert_with(|| Arc::new(pushed::Names::of(scenario)));
    stack
}

/// The settings of all calls and services by their ids; `None` if they are those of the stack.
fn table_for_nodes(scenario: &Scenario, stack: &Configuration) -> Option<Resolved> {
    if is_uniform(scenario, stack) {
        return None;
    }

    let operations: Vec<usize> =
        scenario.services.iter().map(|service| service.operations.len()).collect();
    let mut resolved = Resolved::new(&operations, scenario.loads.len());
    for call in calls::all(scenario) {
        call.add_to(&mut resolved, stack);
    }
    for (index, service) in scenario.services.iter().enumerate() {
        let mut settings = stack.overrides.of_service(&service.name);
        settings.retain(|name, _| SCENARIO_SETTINGS.iter().all(|tunable| tunable.name != *name));
        resolved.set_service(ServiceId::from_index(index), settings);
    }
    Some(resolved)
}

/// The scenario with the timeouts and retries that the stack's overrides set.
pub(crate) fn with_call_policies(scenario: &Scenario, stack: &Configuration) -> Scenario {
    let mut changed = scenario.clone();
    if !stack.overrides.is_empty() {
        calls::apply(scenario, stack, &mut changed);
    }
    changed
}

/// The value of a parameter for the whole stack.
fn parameter(stack: &Configuration, name: &str) -> Option<Value> {
    document::parameter(stack, name)
}
