//! The graph of calls: which services depend on which.

use hms_machine::ServiceId;
use hms_scenario::model::Scenario;

/// The service itself and all that it calls, directly or through others.
pub(crate) fn calls_into(scenario: &Scenario, service: ServiceId) -> Vec<ServiceId> {
    let mut reached = vec![service];
    let mut next = 0;
    while next < reached.len() {
        for call in scenario.services[reached[next].index()].calls() {
            if !reached.contains(&call.service) {
                reached.push(call.service);
            }
        }
        next += 1;
    }
    reached
}

/// An upper bound for the share of a service's requests that fail by the `errors` that the scenario
/// states, there and in what it calls.
pub(crate) fn stated_errors(scenario: &Scenario, service: ServiceId) -> f64 {
    fn of(scenario: &Scenario, service: ServiceId, known: &mut [Option<f64>]) -> f64 {
        if let Some(share) = known[service.index()] {
            return share;
        }
        // Operations of two services may call each other.
        known[service.index()] = Some(0.0);
        let mut worst: f64 = 0.0;
        for operation in &scenario.services[service.index()].operations {
            let below: f64 = operation
                .calls
                .iter()
                .map(|call| f64::from(call.count) * of(scenario, call.service, known))
                .sum();
            worst = worst.max((operation.errors.get() + below).min(1.0));
        }
        known[service.index()] = Some(worst);
        worst
    }
    of(scenario, service, &mut vec![None; scenario.services.len()])
}

/// The services that this one calls or needs, and those that call or need it.
pub(crate) fn neighbours(scenario: &Scenario, service: ServiceId) -> Vec<ServiceId> {
    (0..scenario.services.len())
        .map(ServiceId::from_index)
        .filter(|&other| other != service)
        .filter(|&other| {
            depends_on(scenario, service, other) || depends_on(scenario, other, service)
        })
        .collect()
}

fn depends_on(scenario: &Scenario, from: ServiceId, to: ServiceId) -> bool {
    let from = &scenario.services[from.index()];
    from.calls().any(|call| call.service == to) || from.needs.contains(&to)
}
