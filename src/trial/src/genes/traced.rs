//! What a timeout or a limit would have done to the calm traced requests.

use hms_machine::Duration;
use hms_scenario::model::{Operation, Scenario, Service};
use hms_settings::{Key, Setting};
use hms_stack::Value;

/// A new timeout or limit lies this many times above what the traces show, since they cover only
/// minutes.
pub const HEADROOM: f64 = 1.5;
/// The share of the traced requests that all new timeouts together may fail.
const CUT_MAX: f64 = 0.001;

/// The time after which this value ends a call, if it does.
pub fn time_limit(setting: &Setting, value: Value) -> Option<Duration> {
    match (setting.key()?, value) {
        (Key::Timeout | Key::Deadline, Value::Duration(time)) => Some(time),
        _ => None,
    }
}

/// The traced calls that took more than so many seconds. If that is all whose times are known, it
/// may be any of the others too.
pub fn slower_than(operation: &Operation, seconds: f64) -> u64 {
    let Some(traced) = &operation.traced else { return 0 };
    match traced.slowest.iter().filter(|time| time.as_secs_f64() > seconds).count() {
        count if count > 0 && count == traced.slowest.len() => traced.requests,
        count => count as u64,
    }
}

/// How many traced calls the timeouts of a candidate may cut.
pub fn cuts_allowed(scenario: &Scenario) -> u64 {
    let entries = scenario.loads.iter().flat_map(|load| {
        let operations = &scenario.services[load.service.index()].operations;
        load.mix.iter().filter_map(|part| operations[part.operation].traced.as_ref())
    });
    (CUT_MAX * entries.map(|traced| traced.requests).sum::<u64>() as f64) as u64
}

/// The requests at once that this value admits to a service, and their traced peak, if it is such
/// a limit. One proxy may see all of them.
pub fn limit_and_peak(setting: &Setting, value: Value, service: &Service) -> Option<(f64, f64)> {
    let Value::Integer(limit) = value else { return None };
    let copies = match setting.key()? {
        Key::ConnectionsPerService | Key::BulkheadCaller => 1,
        Key::ConnectionsPerReplica => service.replicas,
        _ => return None,
    };
    Some((f64::from(limit) * f64::from(copies), f64::from(service.traced.as_ref()?.peak.max(1))))
}

/// The values with one more after each limit. Between a limit that sheds too early and one that
/// lets a queue outlast its users, there is often less than a factor of two.
pub fn with_finer_limits(setting: &Setting, values: Vec<Value>, service: &Service) -> Vec<Value> {
    let between = |value| match value {
        Value::Integer(limit) => {
            limit_and_peak(setting, value, service).map(|_| Value::Integer(limit * 3 / 2))
        }
        _ => None,
    };
    values.into_iter().flat_map(|value| [value].into_iter().chain(between(value))).collect()
}
