//! Which rule's settings a call gets.
//!
//! An operation gets the rule that its method and path fit. Any other call gets the rule that takes
//! all remaining requests of its caller, or else the first.

use std::cmp::Reverse;

use hms_machine::protocol::{Protocol, Wire};
use hms_machine::sorted::{SortedMap, SortedSet};

use super::{Condition, Fit, Hop, Known, NO_TIMEOUT, Paths, Policy, retry_on};
use crate::document::{Data, Id};
use crate::note::{Note, NoteKind};
use crate::settings::{Export, Scope, SystemSettings, Value};
use crate::source::Place;

/// A caller in the mesh that no rule selects.
const UNNAMED_SERVICE: &str = "";

/// A rule that routes requests to a service.
#[derive(Clone, Debug)]
pub(in crate::settings) struct Rule {
    /// The index of its document.
    pub(in crate::settings) file: usize,
    pub(in crate::settings) id: Id,
    /// The list that it is in.
    pub(in crate::settings) list: Id,
    pub(in crate::settings) place: Place,
    /// Whether it routes the requests of clients outside.
    pub(in crate::settings) at_gateway: bool,
    /// Whether it routes calls between services.
    pub(in crate::settings) in_mesh: bool,
    /// The only services whose calls it takes, if it names any.
    pub(in crate::settings) callers: Option<Vec<String>>,
    /// The requests that it takes; never empty.
    pub(in crate::settings) conditions: Vec<Condition>,
    /// What its callees speak.
    pub(in crate::settings) protocol: Option<Protocol>,
    pub(in crate::settings) policy: Policy,
    /// For a route of Istio's delegates: the keys that it takes from the route that names it.
    pub(in crate::settings) inherited: Option<Vec<(&'static str, Data)>>,
}

impl Rule {
    pub(super) fn fit(&self, wire: &Wire) -> Fit {
        self.conditions.iter().map(|condition| condition.fit(wire)).min().unwrap_or(Fit::Never)
    }

    /// Whether it takes all requests of its callers.
    pub(in crate::settings) fn is_catch_all(&self) -> bool {
        self.fit(&Wire::default()) == Fit::All
    }

    /// Tells the user that an export does not edit this rule.
    pub(in crate::settings) fn remark_unchanged(&self, export: &mut Export) {
        export.remark(self.unchanged_remark());
    }

    pub(super) fn unchanged_remark(&self) -> String {
        format!(
            "The route at {} stays as it is: it has timeouts or retries of its own, which were \
             not simulated.",
            self.place
        )
    }
}

/// The rules of all files by the service that they route to, in the order of the files.
#[derive(Clone, Debug)]
pub(in crate::settings) struct Rules {
    by_callee: SortedMap<String, Vec<Rule>>,
    /// What a call without a rule gets.
    defaults: Policy,
    grpc_defaults: Policy,
    pub(in crate::settings) known: Known,
}

impl Rules {
    pub(in crate::settings) fn new(defaults: Policy, known: Known) -> Rules {
        // Only Istio retries by default, and its conditions include `unavailable`.
        let mut grpc_defaults = defaults.clone();
        grpc_defaults.set(retry_on::UNAVAILABLE, Value::Switch(defaults.retries() > 0));
        Rules { by_callee: SortedMap::new(), defaults, grpc_defaults, known }
    }

    pub(in crate::settings) fn defaults(&self, protocol: Option<Protocol>) -> &Policy {
        if protocol == Some(Protocol::Grpc) { &self.grpc_defaults } else { &self.defaults }
    }

    /// What the callees of a rule speak.
    pub(in crate::settings) fn protocol(&self, callees: &SortedSet<String>) -> Option<Protocol> {
        callees.iter().find_map(|callee| self.known.protocol(callee))
    }

    pub(in crate::settings) fn add(&mut self, callees: SortedSet<String>, rule: &Rule) {
        for callee in callees {
            self.by_callee.entry(callee).or_default().push(rule.clone());
        }
    }

    pub(in crate::settings) fn callees(&self) -> impl Iterator<Item = &str> {
        self.by_callee.keys().map(String::as_str)
    }

    pub(in crate::settings) fn to(&self, callee: &str) -> &[Rule] {
        self.by_callee.get(callee).map_or(&[], Vec::as_slice)
    }

    pub(in crate::settings) fn has_gateway(&self, callee: &str) -> bool {
        self.to(callee).iter().any(|rule| rule.at_gateway)
    }

    /// The rules that the calls of a service can meet, or with `None` the requests of clients.
    /// Clients whose way the files do not show are taken to be in the mesh.
    pub(in crate::settings) fn met_by(&self, caller: Option<&str>, callee: &str) -> Vec<&Rule> {
        let at_gateway =
            caller.is_none() && (self.has_gateway(callee) || self.known.outside.contains(callee));
        let is_met = |rule: &&Rule| match &rule.callers {
            _ if at_gateway => rule.at_gateway,
            Some(callers) => rule.in_mesh && callers.iter().any(|name| Some(&**name) == caller),
            None => rule.in_mesh,
        };
        self.to(callee).iter().filter(is_met).collect()
    }

    /// The rule that stands for a call.
    pub(in crate::settings) fn main(&self, caller: Option<&str>, callee: &str) -> Option<&Rule> {
        self.taken_by(caller, callee, &Wire::default())
    }

    /// The rule that takes an operation. If none does for certain, it is the likeliest.
    pub(super) fn taken_by(
        &self,
        caller: Option<&str>,
        callee: &str,
        wire: &Wire,
    ) -> Option<&Rule> {
        let rank = |condition: &Condition| {
            let fit = condition.fit(wire);
            let precedence = (fit == Fit::All).then_some(Reverse(condition.precedence));
            let is_one_path = fit != Fit::All && matches!(condition.paths, Paths::Whole(_));
            (fit, precedence, condition.method_fit(wire), is_one_path)
        };
        let rules = self.met_by(caller, callee).into_iter();
        rules.min_by_key(|rule| rule.conditions.iter().map(rank).min())
    }

    fn policy_for(&self, caller: Option<&str>, callee: &str, wire: &Wire) -> &Policy {
        let rule = self.taken_by(caller, callee, wire);
        rule.map_or_else(|| self.defaults(self.known.protocol(callee)), |rule| &rule.policy)
    }

    pub(in crate::settings) fn policy_of(&self, call: &Hop) -> &Policy {
        self.policy_for(call.caller.as_deref(), &call.callee, &call.wire)
    }

    pub(in crate::settings) fn policy(&self, caller: Option<&str>, callee: &str) -> &Policy {
        self.policy_for(caller, callee, &Wire::default())
    }

    /// The rules to a service that the model stands for, and the others, which no export may edit.
    pub(in crate::settings) fn split_modelled(&self, callee: &str) -> (Vec<&Rule>, Vec<&Rule>) {
        let mut by_caller = SortedMap::new();
        self.to(callee).iter().partition(|rule| {
            let mut callers = match &rule.callers {
                _ if !rule.in_mesh => Vec::new(),
                Some(names) => names.iter().cloned().map(Some).collect(),
                None => vec![Some(UNNAMED_SERVICE.to_owned())],
            };
            callers.extend(rule.at_gateway.then_some(None));
            callers.into_iter().any(|caller| {
                let modelled = by_caller
                    .entry(caller)
                    .or_insert_with_key(|caller| self.policy(caller.as_deref(), callee));
                rule.policy.same_values(modelled)
            })
        })
    }

    /// Adds the settings of all rules to an import whose calls otherwise have `inherited`.
    pub(in crate::settings) fn report(&self, inherited: &Policy, found: &mut SystemSettings) {
        for (callee, rules) in &self.by_callee {
            let general = self.policy(Some(UNNAMED_SERVICE), callee);
            found.settings.extend(general.settings(&Scope::calls_to(callee), inherited));
            let named = rules.iter().flat_map(|rule| rule.callers.iter().flatten());
            let callers: SortedSet<Option<&str>> =
                named.map(|name| Some(&**name)).chain([None]).collect();
            let mut used = vec![general];
            for &caller in &callers {
                let own = self.policy(caller, callee);
                let caller = caller.unwrap_or(Scope::CLIENTS);
                if own.same_values(general) {
                    continue;
                }
                let from = Some(caller.to_owned());
                let to = Some(callee.clone());
                let scope = Scope::Calls { from, to, operation: None };
                found.settings.extend(own.settings(&scope, general));
                used.push(own);
                if own.get("timeout").is_none() && general.get("timeout").is_some() {
                    let caller = caller.escape_debug();
                    let callee = callee.escape_debug();
                    let text = format!("calls from {caller} to {callee} have the others' timeout");
                    found.notes.push(Note::new(NoteKind::Assumed, text, None));
                }
            }
            used.extend(self.report_operations(callee, &callers, found));
            let is_unused = |rule: &&Rule| !used.iter().any(|used| used.same_values(&rule.policy));
            if let Some(rule) = rules.iter().find(is_unused) {
                let callee = callee.escape_debug();
                found.notes.push(Note::new(
                    NoteKind::Ignored,
                    format!(
                        "routes to {callee} differ in timeouts or retries; its calls get those of \
                         the most general route"
                    ),
                    Some(rule.place.clone()),
                ));
            }
        }
    }

    /// Adds the settings of operations that take routes of their own, and returns their policies.
    fn report_operations(
        &self,
        callee: &str,
        callers: &SortedSet<Option<&str>>,
        found: &mut SystemSettings,
    ) -> Vec<&Policy> {
        let mut used = Vec::new();
        for operation in
            self.known.operations(callee).iter().filter(|operation| !operation.name.is_empty())
        {
            // What is set for the operation of all callers comes later than a caller's settings.
            let mut of_all = Policy::default();
            for caller in [Some(UNNAMED_SERVICE)].into_iter().chain(callers.iter().copied()) {
                let mut own = self.policy_for(caller, callee, &operation.wire).clone();
                let inherited = self.policy(caller, callee).with(&of_all);
                used.push(self.policy_for(caller, callee, &operation.wire));
                // An override cannot take a timeout away, so an attempt gets all the route's time.
                if own.get("timeout").is_none() && inherited.get("timeout").is_some() {
                    own.set("timeout", Value::Duration(own.time("deadline").unwrap_or(NO_TIMEOUT)));
                }
                let from = caller.unwrap_or(Scope::CLIENTS);
                let scope = Scope::Calls {
                    from: (from != UNNAMED_SERVICE).then(|| from.to_owned()),
                    to: Some(callee.to_owned()),
                    operation: Some(operation.name.clone()),
                };
                let settings = own.settings(&scope, &inherited);
                if settings
                    .iter()
                    .all(|setting| inherited.get(&setting.key) == Some(&setting.value))
                {
                    continue;
                }
                if from == UNNAMED_SERVICE {
                    of_all = Policy::of(
                        settings.iter().map(|setting| (&*setting.key, setting.value.clone())),
                    );
                }
                found.settings.extend(settings);
            }
        }
        used
    }
}
