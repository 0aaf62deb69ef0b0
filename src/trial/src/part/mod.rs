//! A model with only some of its services at work, on which a fault can be tried sooner.
//!
//! | part | has | sees |
//! |---|---|---|
//! | *slice* | the services that fail, and all their callers, however far | how the fault spreads to the users, and the retries that reach it |
//! | *cone* | also the services whose load the fault can raise, and their callers | retries that overload a healthy service |
//!
//! Calls that leave the part become a wait with their mean and variance, and never fail. All times
//! stay as they are. So a part ranks settings and points to harm, but confirms no gain.

mod latency;
mod thinning;

use std::sync::Arc;

use hms_machine::ServiceId;
use hms_scenario::model::{Deployment, Fault, FaultKind, Scenario, Service, Target};

use self::latency::Latencies;
pub use self::thinning::Thinning;
use crate::Trial;

/// The factor on the requests of users outside a cone. Their load stays, so that positions do.
const NO_REQUESTS: f64 = 1e-9;

/// The services that are simulated for a fault.
#[derive(Clone, Debug)]
pub struct Part {
    is_inside: Vec<bool>,
}

impl Part {
    /// The slice for the faults of a case. It has all entries, so that its error rate is that of all
    /// users. A case without a fault, or with one of hosts or loads, keeps all services.
    pub fn slice(case: &Scenario) -> Part {
        let faulty: Option<Vec<usize>> = case.faults.iter().map(service_of).collect();
        let is_poisoned = case.loads.iter().any(|load| !load.poison.is_zero());
        let Some(mut roots) =
            faulty.filter(|faulty| !faulty.is_empty() && case.swarm.is_none() && !is_poisoned)
        else {
            return Part { is_inside: vec![true; case.services.len()] };
        };

        roots.extend(case.loads.iter().map(|load| load.service.index()));
        roots.extend(hidden_writers(case));
        roots.extend((0..case.services.len()).filter(|at| varies_by_itself(&case.services[*at])));
        Part { is_inside: reachable(&Links::of(case).callers, roots) }
    }

    /// The cone of two [roots](Part::root): that of the service with the fault, and that of a changed
    /// service, which may feel the fault through a caller that they share.
    pub fn cone(scenario: &Scenario, roots: [ServiceId; 2]) -> Part {
        let Links { callees, callers } = Links::of(scenario);
        let is_loaded = reachable(&callees, roots.map(ServiceId::index).to_vec());
        let loaded = (0..is_loaded.len()).filter(|service| is_loaded[*service]);
        Part { is_inside: reachable(&callers, loaded.collect()) }
    }

    /// The highest service that can get more calls when this one fails: itself, or one above it of
    /// those that `can_amplify` marks. `None` if several of these lie side by side.
    pub fn root(
        scenario: &Scenario,
        service: ServiceId,
        can_amplify: &[bool],
    ) -> Option<ServiceId> {
        let Links { callees, callers } = Links::of(scenario);
        let is_above = reachable(&callers, vec![service.index()]);
        let marked = (0..is_above.len()).filter(|other| is_above[*other] && can_amplify[*other]);
        let sources: Vec<usize> = marked.chain([service.index()]).collect();

        let leads_to_all = |root: &&usize| {
            let is_below = reachable(&callees, vec![**root]);
            sources.iter().all(|source| is_below[*source])
        };
        sources.iter().find(leads_to_all).map(|root| ServiceId::from_index(*root))
    }

    /// Its share of the services.
    pub fn share(&self) -> f64 {
        self.is_inside.iter().filter(|is_inside| **is_inside).count() as f64
            / self.is_inside.len() as f64
    }

    /// The same case with only these services at work.
    pub fn apply(&self, trial: Trial) -> Trial {
        if !self.is_inside.contains(&false) {
            return trial;
        }
        let mut scenario = Arc::unwrap_or_clone(trial.scenario);
        let latencies = Latencies::of(&scenario.services);

        for (service, is_inside) in scenario.services.iter_mut().zip(&self.is_inside) {
            if !is_inside {
                leave_idle(service);
                continue;
            }
            for operation in &mut service.operations {
                latencies.replace_calls(operation, |callee| !self.is_inside[callee.index()]);
            }
        }
        for load in scenario.loads.iter_mut().filter(|load| !self.is_inside[load.service.index()]) {
            load.arrivals.multiply(NO_REQUESTS);
        }
        Trial { scenario: Arc::new(scenario), ..trial }
    }
}

/// The position of the one service that a fault strikes.
fn service_of(fault: &Fault) -> Option<usize> {
    match fault.target {
        // A drain strikes all services of a host.
        _ if fault.kind == FaultKind::Drain => None,
        Target::Service(id) | Target::Replica(id, _) | Target::RandomReplica(id) => {
            Some(id.index())
        }
        _ => None,
    }
}

/// The services that write for an operation that may be retried. A retry above them executes the
/// write twice, wherever the fault is.
fn hidden_writers(case: &Scenario) -> impl Iterator<Item = usize> {
    let operations = case.services.iter().flat_map(|service| &service.operations);
    let calls = operations
        .filter(|caller| caller.idempotent && !caller.is_stated_idempotent)
        .flat_map(|caller| &caller.calls);
    let writes = calls.filter(|call| {
        let callee = &case.services[call.service.index()].operations[call.operation];
        !call.policy.idempotent || !callee.idempotent
    });
    writes.map(|call| call.service.index())
}

/// Whether a service fails, or changes its pace, without a fault. A wait cannot stand for that.
fn varies_by_itself(service: &Service) -> bool {
    service.operations.iter().any(|operation| !operation.errors.is_zero())
        || service.memory.growth.0 > 0
        || service.look_aside.is_some()
        || service.calls().any(|call| call.cache_step.is_some())
}

/// For each service, the positions of those that it needs, and of those that need it.
struct Links {
    callees: Vec<Vec<usize>>,
    callers: Vec<Vec<usize>>,
}

impl Links {
    fn of(scenario: &Scenario) -> Links {
        let mut callees = vec![Vec::new(); scenario.services.len()];
        let mut callers = callees.clone();
        for (caller, service) in scenario.services.iter().enumerate() {
            let needed = service.needs.iter().chain(&service.readiness_needs).copied();
            for callee in service.calls().map(|call| call.service).chain(needed) {
                callees[caller].push(callee.index());
                callers[callee.index()].push(caller);
            }
        }
        Links { callees, callers }
    }
}

/// Whether each service is among the `open` ones, or some chain of links leads there from them.
fn reachable(links: &[Vec<usize>], mut open: Vec<usize>) -> Vec<bool> {
    let mut is_reached = vec![false; links.len()];
    while let Some(service) = open.pop() {
        if !std::mem::replace(&mut is_reached[service], true) {
            open.extend(&links[service]);
        }
    }
    is_reached
}

/// No node probes or replaces the replicas of an external service, so they cost next to nothing.
fn leave_idle(service: &mut Service) {
    service.external = true;
    service.autoscaler = None;
    service.max_replicas = None;
    service.server.deployment = Deployment::default();
    service.needs.clear();
    service.readiness_needs.clear();
    service.operations.iter_mut().for_each(|operation| operation.calls.clear());
}
