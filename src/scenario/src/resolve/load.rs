//! Sources of requests.

use hms_machine::{Priority, ServiceId};

use super::Resolver;
use super::cluster::Level;
use super::policy::PolicyKeys;
use crate::file::{self, Reference};
use crate::model;
use crate::place::Place;
use crate::problem::Problem;
use crate::quantity::Time;

/// This many requests take minutes to simulate, so from here on a run that cannot end is rejected
/// at once.
const HOPELESS: f64 = 1e8;

/// What the loads are called.
pub(super) fn names(loads: &[file::Load]) -> Vec<String> {
    loads
        .iter()
        .enumerate()
        .map(|(index, load)| load.name.clone().unwrap_or_else(|| format!("load{index}")))
        .collect()
}

impl Resolver<'_> {
    pub(super) fn loads(&mut self, loads: Vec<file::Load>, place: &Place) -> Vec<model::Load> {
        let names = self.loads.clone();
        self.unique(
            "loads",
            names
                .iter()
                .enumerate()
                .map(|(index, name)| (name.as_str(), place.index(index).key("name"))),
        );
        loads
            .into_iter()
            .zip(names)
            .enumerate()
            .map(|(index, (load, name))| self.load(load, name, &place.index(index)))
            .collect()
    }

    fn load(&mut self, load: file::Load, name: String, place: &Place) -> model::Load {
        let file::Load {
            name: _,
            service,
            operation,
            mix,
            zone,
            arrivals,
            timeout,
            connect_timeout,
            retries,
            backoff,
            idempotent,
            deadline,
            priority,
            poison,
            gateways,
            peak: _,
        } = load;
        let mut policy = self.policy(
            PolicyKeys { timeout, connect_timeout, retries, backoff, idempotent, deadline },
            place,
        );
        let arrivals = self.arrivals(arrivals, &place.key("arrivals"));
        self.feasible(&arrivals, &place.key("arrivals"));
        let service = self.service_id(&service, &place.key("service"));
        let mix = service
            .map(|service| self.mix(service, operation.as_deref(), mix, place))
            .unwrap_or_default();
        if let (Some(service), [only]) = (service, mix.as_slice()) {
            self.inherit_idempotence(&mut policy, service, only.operation, place);
        }
        model::Load {
            name,
            service: service.unwrap_or(ServiceId(0)),
            mix,
            zone: self.domain(&zone, Level::Zone, &place.key("zone")).unwrap_or(0),
            arrivals,
            deadline: policy.longest(),
            policy,
            priority: Priority(priority),
            poison: poison.0,
            gateways: gateways.as_ref().and_then(super::family::first),
        }
    }

    /// Reports a load whose requests alone are more than the events that the run may have. A small
    /// budget is left to the run, which then fails in seconds and with figures.
    fn feasible(&mut self, arrivals: &model::Arrivals, place: &Place) {
        let expected = arrivals.expected(self.duration);
        let most = self.events_max as f64;
        if expected.is_nan() || expected <= most.max(HOPELESS) {
            return;
        }
        let length = Time(self.duration);
        let problem = Problem::new(
            "",
            format!(
                "about {expected:.1e} requests in {length} are more than the {most:.1e} events of \
                 a run"
            ),
        );
        let rate = (most / self.duration.as_secs_f64()).floor();
        let help =
            "lower the rate, or shorten `run.duration`; `run.events_max` is the budget of events";
        self.blame(
            place,
            problem.expected(format!("far less than {rate} requests per second")).help(help),
        );
    }

    /// The position of a load.
    pub(super) fn load_index(&mut self, reference: &Reference, place: &Place) -> Option<usize> {
        let found = match reference {
            Reference::Number(number) => {
                Some(*number as usize).filter(|index| *index < self.loads.len())
            }
            Reference::Name(name) => self.loads.iter().position(|known| known == name),
        };
        if found.is_none() {
            let problem = Problem::new("", format!("there is no load `{reference}`"))
                .expected(super::some_of(&self.loads, "a load"))
                .nearest(&reference.to_string(), self.loads.iter().map(String::as_str));
            self.blame(place, problem);
        }
        found
    }
}
