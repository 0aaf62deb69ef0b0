//! What a stack makes of the workload of a service: who replaces its pods, its autoscaler and its
//! memory limit.

use hms_machine::{Bytes, Duration};
use hms_scenario::model::{
    Amount, Constraints, Deployment, DisruptionBudget, Domain, Eviction, Push, Scenario, Service,
    Strategy,
};
use hms_stack::overrides::{
    AUTOSCALER_MAX, CPU_TARGET, DOWN_WINDOW, MEMORY_LIMIT, REPLICAS, Settings, UP_WINDOW,
};
use hms_stack::supervisor::deployment::{AntiAffinity, BudgetKind, UpdateStrategy};
use hms_stack::{Configuration, Tunable, Value};

/// Whether the stack is that of a real system, in which HMS moves no replica.
pub(crate) fn is_real(stack: &Configuration) -> bool {
    !stack.systems.is_empty() && !stack.placement.enabled
}

/// Whether releases replace pods as in Kubernetes, without HMS's own rollout.
pub fn replaces_pods(scenario: &Scenario, stack: &Configuration) -> bool {
    let pushes = || scenario.faults.iter().filter_map(|fault| fault.kind.push());
    let has_own = stack.rollout.enabled || stack.optimizer.enabled || stack.placement.enabled;
    !has_own
        && pushes().all(Push::is_release)
        && (is_real(stack) || pushes().any(|push| push.service.is_some()))
}

/// The parts of a deployment that concern its pods. `own`: the overrides of the service.
pub(super) fn deployment(
    scenario: &Scenario,
    stack: &Configuration,
    service: &Service,
    own: &Settings,
) -> Deployment {
    if service.external {
        return Deployment::default();
    }
    let Configuration { deployment, probes, endpoints, .. } = stack.with_settings(own);
    let seconds = |seconds: u32| Duration::from_secs(seconds.into());
    let amount =
        |pods, percent| if pods > 0 { Amount::Pods(pods) } else { Amount::Percent(percent) };
    // Its state, or its lease, belongs to one process on one host.
    let is_bound = service.journal.is_some() || service.lease.is_some();
    let stateful =
        Strategy::StatefulSet { is_ordered: deployment.ordered, partition: deployment.partition };
    let strategy = match deployment.strategy {
        _ if is_bound => stateful,
        UpdateStrategy::StatefulSet => stateful,
        UpdateStrategy::Recreate => Strategy::Recreate,
        UpdateStrategy::RollingUpdate => Strategy::RollingUpdate {
            max_surge: amount(deployment.max_surge_pods, deployment.max_surge_percent),
            max_unavailable: amount(
                deployment.max_unavailable_pods,
                deployment.max_unavailable_percent,
            ),
        },
    };
    let budgeted = match deployment.budget_percent {
        0 => Amount::Pods(deployment.budget_pods),
        percent => Amount::Percent(percent),
    };
    let eviction = Eviction {
        node_grace: endpoints.node_grace,
        // A StatefulSet waits for the end of its pod, which a silent host does not confirm.
        toleration: (strategy != stateful).then(|| seconds(deployment.eviction_seconds)),
        budget: match deployment.budget {
            BudgetKind::None => None,
            BudgetKind::MaxUnavailable => Some(DisruptionBudget::MaxUnavailable(budgeted)),
            BudgetKind::MinAvailable => Some(DisruptionBudget::MinAvailable(budgeted)),
        },
    };
    let constraints = Constraints {
        anti_affinity: match deployment.anti_affinity {
            AntiAffinity::None => None,
            AntiAffinity::Node => Some(Domain::Node),
            AntiAffinity::Zone => Some(Domain::Zone),
        },
        node_skew: Some(deployment.node_skew).filter(|skew| *skew > 0),
        zone_skew: Some(deployment.zone_skew).filter(|skew| *skew > 0),
    };
    let is_scheduled = is_real(stack) && endpoints.enabled && !is_bound;
    Deployment {
        strategy: replaces_pods(scenario, stack).then_some(strategy),
        min_ready: seconds(deployment.min_ready_seconds),
        constraints: if is_scheduled { constraints } else { Constraints::default() },
        eviction: is_scheduled.then_some(eviction),
        endpoint_delay: if endpoints.enabled { endpoints.delay } else { Duration::ZERO },
        readiness_timeout: probes
            .readiness_dependencies
            .then(|| seconds(probes.readiness_timeout_seconds)),
        ..Deployment::default()
    }
}

/// The value that a scenario states for a setting of a service.
pub(super) fn stated(service: &Service, name: &str) -> Option<Value> {
    let mebibytes = |limit: Bytes| u32::try_from(limit.0.div_ceil(1 << 20)).unwrap_or(u32::MAX);
    let autoscaler = service.autoscaler.as_ref();
    let values = [
        (REPLICAS, Some(Value::Integer(service.fewest_replicas()))),
        (MEMORY_LIMIT, service.memory.limit.map(mebibytes).map(Value::Integer)),
        (AUTOSCALER_MAX, autoscaler.map(|autoscaler| Value::Integer(autoscaler.max))),
        (CPU_TARGET, autoscaler.map(|autoscaler| Value::Real(autoscaler.cpu_target))),
        (UP_WINDOW, autoscaler.map(|autoscaler| Value::Duration(autoscaler.up_window))),
        (DOWN_WINDOW, autoscaler.map(|autoscaler| Value::Duration(autoscaler.down_window))),
    ];
    values.into_iter().find(|(tunable, _)| tunable.name == name)?.1
}

/// Gives a service the memory limit and the autoscaler that its overrides set.
pub(super) fn apply(service: &mut Service, overrides: &Settings) {
    let set = |tunable: Tunable| {
        overrides.get(tunable.name).copied().filter(|value| tunable.admits(*value))
    };
    if let Some(Value::Integer(limit)) = set(MEMORY_LIMIT) {
        service.memory.limit = Some(Bytes::from_mib(limit.into()));
    }
    let Some(autoscaler) = &mut service.autoscaler else { return };
    if let Some(Value::Integer(max)) = set(AUTOSCALER_MAX) {
        autoscaler.max = max;
    }
    if let Some(Value::Real(target)) = set(CPU_TARGET) {
        autoscaler.cpu_target = target;
    }
    for (tunable, window) in
        [(UP_WINDOW, &mut autoscaler.up_window), (DOWN_WINDOW, &mut autoscaler.down_window)]
    {
        if let Some(Value::Duration(time)) = set(tunable) {
            *window = time;
            autoscaler.has_behavior = true;
        }
    }
}

/// Under an autoscaler, the setting `replicas` is the minimum.
pub(super) fn set_replicas(service: &mut Service, replicas: u32) {
    let mut at_start = replicas;
    if let Some(min) = service.autoscaler.as_mut().and_then(|autoscaler| autoscaler.min.as_mut()) {
        if service.replicas > *min {
            at_start = replicas.max(service.replicas);
        }
        *min = replicas;
    }
    service.resize(at_start);
}
