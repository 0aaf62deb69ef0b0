//! How retries multiply along a chain of calls.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use crate::settings::{self, Scope};
use hms_scenario::model::Scenario;
use hms_settings::{Key, Setting};
use hms_stack::{Configuration, Value};

use super::difference::Difference;

/// Where capacity is assumed, no change lets more attempts of one call reach a service than this,
/// or than today. Three attempts at two tiers stay within it, and so do two at three.
const ATTEMPTS_MAX: u64 = 10;
/// The conditions under which a retry follows an attempt that has arrived.
const REPEATS_CALLS: [Key; 4] =
    [Key::RetryErrors, Key::RetryTimeouts, Key::RetryResets, Key::RetryUnavailable];

/// The positions of a service and of its operation.
type Target = (usize, usize);

/// Whether a setting can make a caller send more attempts.
pub fn adds_attempts(setting: &Setting) -> bool {
    setting.is_retry_condition() || setting.is(Key::RetryAttempts)
}

/// The answers for one scenario and baseline. Each walks all calls, and most candidates of a search
/// have the same retries.
#[derive(Clone, Debug, Default)]
pub(super) struct KnownAttempts(Arc<Mutex<BTreeMap<String, bool>>>);

impl KnownAttempts {
    /// Whether the baseline with this difference exceeds [`ATTEMPTS_MAX`].
    pub(super) fn multiply_too_much(
        &self,
        scenario: &Scenario,
        baseline: &Configuration,
        difference: &Difference,
    ) -> bool {
        let of_retries = difference
            .only(|name| name.starts_with("retry.") || name == Key::BalancingRetryTarget.name());
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *known
            .entry(of_retries.text())
            .or_insert_with(|| multiplies_too_much(scenario, baseline, &of_retries.apply(baseline)))
    }
}

fn multiplies_too_much(
    scenario: &Scenario,
    baseline: &Configuration,
    stack: &Configuration,
) -> bool {
    let mut beyond = most_attempts(scenario, stack);
    beyond.retain(|_, most| *most > ATTEMPTS_MAX);
    !beyond.is_empty() && {
        let today = most_attempts(scenario, baseline);
        beyond.iter().any(|(target, most)| *most > today[target])
    }
}

/// For each operation, the product of the attempts along the worst chain of calls to it. A retry of
/// a failed connection does not count.
pub fn most_attempts(scenario: &Scenario, stack: &Configuration) -> BTreeMap<Target, u64> {
    let mut open = Vec::new();
    for load in &scenario.loads {
        let targets = load.mix.iter().map(|part| (load.service.index(), part.operation));
        open.extend(targets.map(|target| (&load.name, target, 1_u64)));
    }
    let mut most = BTreeMap::new();
    while let Some((caller, target, calls)) = open.pop() {
        let scope = scope_between(scenario, caller, target);
        let setting = |key: Key| settings::effective(scenario, stack, &scope, key.name());
        let repeats = REPEATS_CALLS.iter().any(|key| setting(*key) == Some(Value::Switch(true)));
        let attempts = match setting(Key::RetryAttempts) {
            Some(Value::Integer(count)) if repeats => {
                let is_once_each =
                    setting(Key::BalancingRetryTarget) == Some(Value::Choice("untried_only"));
                let replicas = scenario.services[target.0].replicas;
                calls.saturating_mul(if is_once_each { count.min(replicas) } else { count }.into())
            }
            _ => calls,
        };
        if most.get(&target).is_none_or(|most| attempts > *most) {
            most.insert(target, attempts);
            let service = &scenario.services[target.0];
            for call in &service.operations[target.1].calls {
                open.push((&service.name, (call.service.index(), call.operation), attempts));
            }
        }
    }
    most
}

/// The scope of a caller's calls to an operation.
pub(super) fn scope_between(scenario: &Scenario, from: &str, (to, operation): Target) -> Scope {
    let callee = &scenario.services[to];
    let operation =
        (callee.operations.len() > 1).then(|| callee.operations[operation].name.clone());
    Scope::Calls { from: Some(from.to_owned()), to: Some(callee.name.clone()), operation }
}
