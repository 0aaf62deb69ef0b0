//! Operations of services, the order of their calls, and references to them.

use std::collections::BTreeMap;

use hms_machine::ServiceId;
use hms_machine::protocol::method_and_path;
use hms_machine::sort::SharedSort;

use super::{Resolver, some_of};
use crate::file::{self, FanOut, Fixed, RandomValue};
use crate::model::{self, CallMode, MixPart};
use crate::place::Place;
use crate::problem::Problem;
use crate::quantity::{Share, Time};

/// The keys of a service that apply to each operation that does not state them itself.
pub(super) struct Defaults {
    pub(super) work: RandomValue<Time>,
    pub(super) wait: Option<RandomValue<Time>>,
    pub(super) errors: Share,
    pub(super) fan_out: FanOut,
}

/// What callers need to know about the operations that a service states, by their positions.
pub(super) struct Stated {
    names: Vec<String>,
    idempotent: Vec<bool>,
    states_idempotence: Vec<bool>,
}

impl Stated {
    pub(super) fn of(service: &file::Service) -> Self {
        let operations = || service.operation.iter();
        Stated {
            names: operations().map(|operation| operation.name.clone()).collect(),
            states_idempotence: operations()
                .map(|operation| operation.idempotent.is_some())
                .collect(),
            idempotent: operations().map(file::Operation::is_idempotent).collect(),
        }
    }

    pub(super) fn of_model(service: &model::Service) -> Self {
        let operations = || service.operations.iter();
        Stated {
            names: operations().map(|operation| operation.name.clone()).collect(),
            states_idempotence: operations().map(|_| true).collect(),
            idempotent: operations().map(|operation| operation.idempotent).collect(),
        }
    }
}

impl Resolver<'_> {
    /// The operations of the service at `place`. A service that states none has one, which makes
    /// the service's own `calls`.
    pub(super) fn operations(
        &mut self,
        operations: Vec<file::Operation>,
        defaults: Defaults,
        calls: Vec<file::Call>,
        place: &Place,
    ) -> Vec<model::Operation> {
        let Defaults { work, wait, errors, fan_out } = defaults;
        let plain = model::Operation {
            name: String::new(),
            work: self.distribution(work, &place.key("work")),
            wait: wait.map(|wait| self.distribution(wait, &place.key("wait"))),
            errors: errors.0,
            idempotent: true,
            is_stated_idempotent: false,
            fixed: Vec::new(),
            method: None,
            path: None,
            calls: Vec::new(),
            traced: None,
        };
        if operations.is_empty() {
            return vec![model::Operation { calls: self.calls(calls, fan_out, place), ..plain }];
        }
        if !calls.is_empty() {
            let problem = Problem::new("", "a service with operations makes no calls of its own");
            self.blame(
                &place.key("call"),
                problem.help("move each call into the `call` of the operations that make it"),
            );
        }
        self.report_unused_defaults(&operations, place);
        let list = place.key("operation");
        let names = operations.iter().enumerate();
        self.unique(
            "operations",
            names
                .map(|(index, operation)| (operation.name.as_str(), list.index(index).key("name"))),
        );
        let operations = operations.into_iter().enumerate();
        operations
            .map(|(index, operation)| {
                self.operation(operation, &plain, fan_out, &list.index(index))
            })
            .collect()
    }

    fn operation(
        &mut self,
        operation: file::Operation,
        defaults: &model::Operation,
        default_fan_out: FanOut,
        place: &Place,
    ) -> model::Operation {
        let idempotent = operation.is_idempotent();
        let file::Operation {
            name,
            work,
            wait,
            errors,
            call,
            fan_out,
            idempotent: stated,
            fixed,
            method,
            path,
            traced,
        } = operation;
        let (named_method, named_path) = method_and_path(&name);
        if name.is_empty() {
            self.blame(
                &place.key("name"),
                Problem::new("", "the name is empty").expected("a unique name"),
            );
        }
        if fixed.iter().any(|kind| matches!(kind, Fixed::Balancing | Fixed::Replicas)) {
            let problem =
                Problem::new("", "all operations share their replicas and their balancer");
            self.blame(&place.key("fixed"), problem.help("move it to the `fixed` of the service"));
        }
        model::Operation {
            method: method.or(named_method.map(str::to_owned)),
            path: path.or(named_path.map(str::to_owned)),
            name,
            work: work.map_or_else(
                || defaults.work.clone(),
                |work| self.distribution(work, &place.key("work")),
            ),
            wait: wait
                .map(|wait| self.distribution(wait, &place.key("wait")))
                .or_else(|| defaults.wait.clone()),
            errors: errors.map_or(defaults.errors, |errors| errors.0),
            idempotent,
            is_stated_idempotent: stated == Some(true),
            fixed,
            calls: self.calls(call, fan_out.unwrap_or(default_fan_out), place),
            traced: traced.map(|traced| self.traced_calls(traced, &place.key("traced"))),
        }
    }

    fn report_unused_defaults(&mut self, operations: &[file::Operation], service: &Place) {
        let replaced = [
            ("work", operations.iter().all(|operation| operation.work.is_some())),
            ("wait", operations.iter().all(|operation| operation.wait.is_some())),
            ("errors", operations.iter().all(|operation| operation.errors.is_some())),
            ("fan_out", operations.iter().all(|operation| operation.fan_out.is_some())),
        ];
        for (key, is_replaced) in replaced {
            let place = service.key(key);
            if is_replaced && self.report.is_stated(&place) {
                let problem = Problem::new(
                    "",
                    format!("`{key}` of the service has no effect: every operation has its own"),
                );
                self.blame(
                    &place,
                    problem.help(format!("remove it, or change `{key}` of the operations")),
                );
            }
        }
    }

    /// The calls of the service or operation at `owner`, in the order in which they are made.
    fn calls(
        &mut self,
        calls: Vec<file::Call>,
        fan_out: FanOut,
        owner: &Place,
    ) -> Vec<model::Call> {
        let all_staged = !calls.is_empty() && calls.iter().all(|call| call.stage.is_some());
        if all_staged && self.report.is_stated(&owner.key("fan_out")) {
            let problem = Problem::new("", "`fan_out` has no effect: every call has a `stage`");
            self.blame(&owner.key("fan_out"), problem.help("remove `fan_out`"));
        }
        let list = owner.key("call");
        let calls = calls
            .into_iter()
            .enumerate()
            .filter_map(|(index, call)| self.call(call, &list.index(index)))
            .collect();
        in_order(calls, fan_out)
    }

    pub(super) fn call_mode(
        &mut self,
        optional: bool,
        asynchronous: bool,
        call: &Place,
    ) -> CallMode {
        if optional && asynchronous {
            let problem = Problem::new(
                "",
                "`optional` has no effect: an asynchronous call never fails its request",
            );
            self.blame(
                &call.key("optional"),
                problem.help("remove `optional`, or `async` if the request waits for the call"),
            );
        }
        match (optional, asynchronous) {
            (_, true) => CallMode::Async,
            (true, false) => CallMode::Optional,
            (false, false) => CallMode::Required,
        }
    }

    /// Marks the policy of the call or load at `caller` as not idempotent if its only operation is
    /// not.
    pub(super) fn inherit_idempotence(
        &mut self,
        policy: &mut model::CallPolicy,
        service: ServiceId,
        operation: usize,
        caller: &Place,
    ) {
        if self.operations[service.index()].idempotent.get(operation) != Some(&false) {
            return;
        }
        let place = caller.key("idempotent");
        if policy.idempotent && self.report.is_stated(&place) {
            // What the caller states counts for more than the operation's method.
            if !self.operations[service.index()].states_idempotence[operation] {
                return;
            }
            let problem = Problem::new("", "the operation that is called is not idempotent");
            self.blame(&place, problem.help("remove `idempotent` here or at the operation"));
        }
        policy.idempotent = false;
    }

    /// The operation of the call or load at `caller`. It may be left out if the service has only
    /// one.
    pub(super) fn called_operation(
        &mut self,
        service: ServiceId,
        name: Option<&str>,
        caller: &Place,
    ) -> usize {
        if let Some(name) = name {
            return self.operation_index(service, name, &caller.key("operation")).unwrap_or(0);
        }
        let known = &self.operations[service.index()].names;
        if known.len() > 1 {
            let message = format!(
                "service `{}` has several operations, and none is chosen",
                self.services[service.index()]
            );
            let help = format!("add `operation = \"{}\"`", known[0]);
            let problem =
                Problem::new("", message).expected(some_of(known, "an operation")).help(help);
            self.blame(&caller.key("service"), problem);
        }
        0
    }

    /// The position of an operation by its name.
    pub(super) fn operation_index(
        &mut self,
        service: ServiceId,
        name: &str,
        place: &Place,
    ) -> Option<usize> {
        let known = &self.operations[service.index()].names;
        if let Some(index) = known.iter().position(|known| known == name) {
            return Some(index);
        }
        let problem = Problem::new(
            "",
            format!("service `{}` has no operation `{name}`", self.services[service.index()]),
        );
        let problem = if known.is_empty() {
            problem.help("remove this, or give the service a `[[service.operation]]` of that name")
        } else {
            problem
                .expected(some_of(known, "an operation"))
                .nearest(name, known.iter().map(String::as_str))
        };
        self.blame(place, problem);
        None
    }

    /// The operations of the load at `load`, from its `operation` or its `mix`.
    pub(super) fn mix(
        &mut self,
        service: ServiceId,
        operation: Option<&str>,
        weights: Option<BTreeMap<String, f64>>,
        load: &Place,
    ) -> Vec<MixPart> {
        let Some(weights) = weights else {
            return vec![MixPart {
                operation: self.called_operation(service, operation, load),
                share: 1.0,
                policy: None,
            }];
        };
        if operation.is_some() {
            let problem = Problem::new("", "a load has either `operation` or `mix`");
            self.blame(&load.key("operation"), problem.help("remove one of them"));
        }
        let mut parts = Vec::new();
        for (name, weight) in &weights {
            let place = load.key("mix").key(name.clone());
            self.require(
                weight.is_finite() && *weight >= 0.0,
                *weight,
                "a number of 0 or more",
                &place,
            );
            if let Some(operation) = self.operation_index(service, name, &place) {
                parts.push(MixPart { operation, share: *weight, policy: None });
            }
        }
        let total: f64 = weights.values().sum();
        let are_valid = weights.values().all(|weight| weight.is_finite() && *weight >= 0.0);
        if are_valid && !(total > 0.0 && total.is_finite()) {
            let problem = Problem::new("", format!("the weights of the mix add up to {total}"));
            self.blame(
                &load.key("mix"),
                problem.expected("at least one operation with a weight above 0"),
            );
        }
        parts.retain(|part| part.share > 0.0);
        parts.shared_sort_by_key(|part| part.operation);
        parts.into_iter().map(|part| MixPart { share: part.share / total, ..part }).collect()
    }
}

/// Sorts calls by their stages as the file states them, and numbers the groups that are made all at
/// once.
fn in_order(calls: Vec<model::Call>, fan_out: FanOut) -> Vec<model::Call> {
    // A call without a stage sorts directly behind the stage of the call above it.
    let mut above = None;
    let mut groups: BTreeMap<(Option<u32>, bool), Vec<model::Call>> = BTreeMap::new();
    for call in calls {
        above = call.stage.or(above);
        groups.entry((above, call.stage.is_none())).or_default().push(call);
    }
    let mut ordered = Vec::new();
    for (number, group) in (0..).zip(groups.into_values()) {
        for call in group {
            let at_once = call.stage.is_some() || fan_out == FanOut::Parallel;
            ordered.push(model::Call { stage: at_once.then_some(number), ..call });
        }
    }
    ordered
}
