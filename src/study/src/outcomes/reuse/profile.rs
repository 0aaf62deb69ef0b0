//! The settings of each call and service, as a run reads them.

use std::collections::BTreeMap;
use std::sync::Arc;

use hms_machine::{CallSource, Duration, ServiceId};
use hms_scenario::model::{CallPolicy, Scenario, Sidecar};
use hms_settings::{Setting, Trigger};
use hms_stack::balancing::RetryTarget;
use hms_stack::overload::RetryConfiguration;
use hms_stack::overrides::{Overrides, Settings};
use hms_stack::{Configuration, Value, document};
use hms_trial::Trial;

/// The simulator makes no shorter wait than this, so none up to it makes a difference.
const WAIT_MIN: Duration = Duration::from_micros(10);
/// Stands for the policy of a ping, which no setting of a call changes.
const PING: CallPolicy = CallPolicy::new(Duration::MAX);

/// All that a stack decides in the cases of one scenario. Two profiles of a scenario list the same
/// calls and services in the same order.
pub(super) struct Profile {
    /// The stack without its overrides, and with the defaults in place of its `waits`.
    pub(super) base: Box<Configuration>,
    /// The parameters of the whole stack that act only after an incident.
    pub(super) waits: Settings,
    pub(super) calls: Vec<Call>,
    pub(super) services: Vec<Service>,
}

/// The calls of one caller to one operation.
pub(super) struct Call {
    pub(super) caller: CallSource,
    pub(super) callee: usize,
    pub(super) operation: usize,
    pub(super) policy: CallPolicy,
    pub(super) node: Arc<NodeRules>,
}

/// How a node treats a call.
pub(super) struct NodeRules {
    /// The parameters that differ from those of the stack.
    pub(super) settings: Settings,
    pub(super) retry: RetryConfiguration,
    /// Whether the node is a plain proxy for it: one that reads the deadline only to see whether a
    /// retry is in time, and keeps no state that calls to other services share.
    pub(super) is_plain: bool,
    pub(super) is_per_caller: bool,
    pub(super) has_retry_budget: bool,
    /// Whether a call keeps its connection until it is retried.
    pub(super) keeps_connection: bool,
    pub(super) has_active_checks: bool,
    /// The failed calls in a row that mark a replica as down, if any do.
    pub(super) error_limit: Option<u32>,
    pub(super) ejects_by_latency: bool,
    /// The limits of attempts in progress: connections to a replica, connections to the service,
    /// and the bulkhead.
    pub(super) limits: [Option<u32>; 3],
}

/// The settings of one service.
#[derive(PartialEq)]
pub(super) struct Service {
    /// Those that differ from the parameters of the stack.
    pub(super) settings: Settings,
    pub(super) sidecar: Option<Sidecar>,
}

impl Profile {
    /// The profile of a stack, from any of its trials.
    pub(super) fn of(stated: &Configuration, trial: &Trial) -> Profile {
        let Trial { scenario, stack, .. } = trial;
        let parameters = document::parameters(stack).into_iter();
        let usual: BTreeMap<&str, Value> =
            parameters.map(|(tunable, value)| (tunable.name, value)).collect();
        let unusual = |mut settings: Settings| {
            settings.retain(|name, value| usual.get(name) != Some(value));
            settings
        };

        let mut by_number: BTreeMap<usize, Arc<NodeRules>> = BTreeMap::new();
        let mut calls = Vec::new();
        for (caller, callee, operation, mut policy) in calls_of(scenario) {
            // No attempt outlasts its call.
            policy.timeout = policy.timeout.min(policy.deadline.unwrap_or(Duration::MAX));

            let number = stack.overrides.number_of_call(caller, callee, operation as u32);
            let node = by_number.entry(number).or_insert_with(|| {
                Arc::new(NodeRules::new(stack, unusual(stack.overrides.numbered_settings(number))))
            });
            let node = Arc::clone(node);
            calls.push(Call { caller, callee: callee.index(), operation, policy, node });
        }

        let services = scenario.services.iter().map(|service| Service {
            settings: unusual(stack.overrides.of_service(&service.name)),
            sidecar: service.server.deployment.sidecar,
        });

        let is_wait =
            |setting: &&Setting| matches!(setting.trigger, Some(Trigger::Incident | Trigger::Move));
        let waits = || hms_settings::all().iter().filter(is_wait);
        let defaults = waits().map(|setting| (setting.name, setting.tunable().default)).collect();
        let base = Configuration { overrides: Overrides::default(), ..stated.clone() };
        Profile {
            base: Box::new(base.with_settings(&defaults)),
            waits: waits().map(|setting| (setting.name, usual[setting.name])).collect(),
            calls,
            services: services.collect(),
        }
    }
}

/// The caller, the callee, the operation and the policy of every call that a run can make.
fn calls_of(scenario: &Scenario) -> Vec<(CallSource, ServiceId, usize, CallPolicy)> {
    let mut calls = Vec::new();
    for (position, load) in scenario.loads.iter().enumerate() {
        for operation in load.mix.iter().map(|part| part.operation) {
            // No call of a client outlasts its patience.
            let deadline = Some(load.deadline_of(operation));
            let policy = CallPolicy { deadline, ..load.policy_of(operation).clone() };
            calls.push((CallSource::Load(position as u32), load.service, operation, policy));
        }
    }

    for (position, service) in scenario.services.iter().enumerate() {
        let caller = CallSource::Service(ServiceId::from_index(position));
        for call in service.calls() {
            calls.push((caller, call.service, call.operation, call.policy.clone()));
        }
        // A start or a probe asks for the first operation, and passes the node like any call.
        for needed in service.needs.iter().chain(&service.readiness_needs) {
            calls.push((caller, *needed, 0, PING));
        }
    }
    calls
}

impl NodeRules {
    fn new(stack: &Configuration, settings: Settings) -> NodeRules {
        let merged = stack.with_settings(&settings);
        let Configuration { retry, connections, bulkhead, outlier, .. } = merged;
        let waits = retry.enabled && (retry.denials || retry.pause_alone > WAIT_MIN);
        let does_more = merged.hedge.enabled
            || merged.fallback.enabled
            || merged.breaker.enabled
            || merged.quarantine.enabled;

        NodeRules {
            settings,
            retry,
            is_plain: !waits && !does_more,
            is_per_caller: merged.balancing.per_caller,
            has_retry_budget: merged.retry_budget.enabled,
            keeps_connection: merged.balancing.retry_target == RetryTarget::Same,
            has_active_checks: merged.active_check.enabled,
            error_limit: merged.active_check.observe.then_some(merged.active_check.error_limit),
            ejects_by_latency: outlier.enabled && outlier.by_latency,
            limits: [
                connections.enabled.then_some(connections.per_replica),
                connections.enabled.then_some(connections.per_service),
                bulkhead.enabled.then_some(bulkhead.caller),
            ],
        }
    }
}
