//! The routes of a service, at which a fault can strike alone.

use std::collections::BTreeMap;

use hms_machine::protocol::operation_of;

use crate::model::Scenario;

/// The operations that callers cannot tell apart: `GET /cart`, `GET /cart#2` and so on.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Route {
    /// Their common name.
    pub name: String,
    /// Their positions in the service.
    pub operations: Vec<usize>,
    /// Their share of the service's requests.
    pub share: f64,
}

impl Scenario {
    /// The routes of each service that get requests. A dependency has none, and neither has a
    /// service with only one, since a fault of that route is one of the service.
    pub fn routes(&self) -> Vec<Vec<Route>> {
        let mut by_service = Vec::new();
        for (service, rates) in self.services.iter().zip(self.request_rates()) {
            let total: f64 = rates.iter().sum();
            let mut routes: BTreeMap<&str, Route> = BTreeMap::new();
            for (position, rate) in rates.into_iter().enumerate().filter(|(_, rate)| *rate > 0.0) {
                let name = operation_of(&service.operations[position].name);
                let route = routes.entry(name).or_default();
                name.clone_into(&mut route.name);
                route.operations.push(position);
                route.share += rate / total;
            }

            if service.external || routes.len() == 1 {
                routes.clear();
            }
            by_service.push(routes.into_values().collect());
        }
        by_service
    }
}
