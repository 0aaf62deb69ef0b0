//! What the changes of a request mean for each pair of caller and callee, and what became of them.

use hms_machine::Duration;
use hms_machine::protocol::{Obstacle, Wire};
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::conditions::Template;
use super::{Known, NO_TIMEOUT, Policy, is_of_routes, retry_on};
use crate::settings::{Export, Request, Scope, Setting, System, Value, names};

/// The parameters that repeat a request after it was sent.
const RESENDS: [&str; 3] = ["retry.errors", "retry.resets", "retry.timeouts"];

/// The calls of one caller to one service, or to one of its operations.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::settings) struct Hop {
    /// The names in the scenario.
    from: String,
    to: String,
    operation: Option<String>,
    /// The names in the files; a load or a gateway has none.
    pub(in crate::settings) caller: Option<String>,
    pub(in crate::settings) callee: String,
    /// The longest timeout that the scenario states.
    timeout: Option<Duration>,
    /// What the scenario and the files say that a proxy sees.
    pub(in crate::settings) wire: Wire,
    is_write: bool,
}

impl Hop {
    /// Its caller and its callee in the files.
    pub(in crate::settings) fn ends(&self) -> (Option<String>, String) {
        (self.caller.clone(), self.callee.clone())
    }

    fn scope(&self) -> Scope {
        Scope::Calls {
            from: Some(self.from.clone()),
            to: Some(self.to.clone()),
            operation: self.operation.clone(),
        }
    }

    /// The scope of all calls of its caller to its callee.
    fn pair(&self) -> Scope {
        Scope::Calls { from: Some(self.from.clone()), to: Some(self.to.clone()), operation: None }
    }

    pub(super) fn has_safe_method(&self) -> bool {
        matches!(self.wire.method.as_deref(), Some("GET" | "HEAD" | "OPTIONS"))
    }
}

/// Which values to write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::settings) enum Extent {
    /// Only the changes, into an object that has the rest.
    Changes,
    /// The baseline's values too, into a new object.
    Everything,
    /// Only the baseline's values.
    Baseline,
}

/// The settings of a request, ready to be looked up by call.
pub(in crate::settings) struct Plan<'a> {
    /// The baseline, then the changes.
    settings: Vec<&'a Setting>,
    first_change: usize,
    /// The positions of the settings of each scope.
    index: SortedMap<&'a Scope, Vec<usize>>,
    system: System,
    is_fragment: bool,
    hops: Vec<Hop>,
    /// The calls to single operations, by the scope of their hop.
    calls: SortedMap<Scope, Vec<Hop>>,
    /// For each callee, the keys whose changes go only into the routes of single operations.
    reads_only: SortedMap<String, SortedSet<&'static str>>,
    /// Why changes of a hop were not written, by key.
    refusals: SortedMap<Scope, SortedMap<String, String>>,
}

/// What became of a change on the hops where it counts.
#[derive(Default)]
struct Fate {
    hops: usize,
    /// Whether the change itself, as an override, would claim more than the files do.
    is_partial: bool,
    rejections: Vec<(Scope, String)>,
}

impl<'a> Plan<'a> {
    /// `name_in_files` translates the name of a service of the scenario.
    pub(in crate::settings) fn new(
        request: &Request<'a>,
        system: System,
        known: &Known,
        name_in_files: impl Fn(&str) -> String,
    ) -> Plan<'a> {
        let settings: Vec<&Setting> = request.baseline.iter().chain(request.changes).collect();
        let mut index: SortedMap<&Scope, Vec<usize>> = SortedMap::new();
        for (position, setting) in settings.iter().enumerate() {
            index.entry(&setting.scope).or_default().push(position);
        }
        let mut hops: SortedMap<(&str, &str), Hop> = SortedMap::new();
        let mut calls: SortedMap<Scope, Vec<Hop>> = SortedMap::new();
        for call in request.calls {
            let is_inside = !call.is_load && !names::is_ingress(&call.from);
            let callee = name_in_files(&call.to);
            let wire = Wire {
                protocol: call.wire.protocol.max(known.protocol(&callee)),
                is_direct: call.wire.is_direct || (!is_inside && known.direct.contains(&callee)),
                ..call.wire.clone()
            };
            let own = Hop {
                from: call.from.clone(),
                to: call.to.clone(),
                operation: call.operation.clone(),
                caller: is_inside.then(|| name_in_files(&call.from)),
                callee,
                timeout: call.timeout,
                wire: wire.clone(),
                is_write: call.is_write,
            };
            let hop = hops.entry((&call.to, &call.from)).or_insert_with(|| Hop {
                operation: None,
                wire: Wire { method: None, path: None, ..wire },
                ..own.clone()
            });
            hop.timeout = hop.timeout.max(call.timeout);
            calls.entry(own.pair()).or_default().push(own);
        }
        let mut plan = Plan {
            settings,
            first_change: request.baseline.len(),
            index,
            system,
            is_fragment: request.files.is_empty(),
            hops: hops.into_values().collect(),
            calls,
            reads_only: SortedMap::new(),
            refusals: SortedMap::new(),
        };
        for (callee, hops) in plan.by_callee() {
            plan.reads_only.insert(callee, plan.keys_for_reads(&hops));
        }
        plan
    }

    /// The changed keys by which a call is repeated more often after it was sent.
    fn added_resends(&self, call: &Hop) -> Vec<&'static str> {
        let before = self.values(call, Extent::Baseline);
        let after = before.with(&self.values(call, Extent::Changes));
        let mut keys = Vec::from_iter(RESENDS.into_iter().filter(|key| after.is_on(key)));
        let resends = !keys.is_empty();
        keys.retain(|key| !before.is_on(key));
        if resends && after.retries() > before.retries() {
            keys.push("retry.attempts");
        }
        keys
    }

    /// A service may have writes that were never traced. So retries that were simulated only for
    /// reads stay out of the general route, if other routes can match all those reads.
    fn keys_for_reads(&self, hops: &[Hop]) -> SortedSet<&'static str> {
        let calls = || hops.iter().flat_map(|hop| self.calls(hop));
        let mut keys = SortedSet::from_iter(calls().flat_map(|call| self.added_resends(call)));
        keys.retain(|key| {
            let is_changed = |call: &&Hop| self.values(call, Extent::Changes).get(key).is_some();
            calls().filter(is_changed).all(|call| {
                !call.is_write && (call.has_safe_method() || Template::of(&call.wire).is_some())
            })
        });
        keys
    }

    fn is_for_reads(&self, hop: &Hop, key: &str) -> bool {
        self.reads_only.get(&hop.callee).is_some_and(|keys| keys.contains(key))
    }

    /// The hops to each service that pass a proxy, by its name in the files.
    pub(in crate::settings) fn by_callee(&self) -> SortedMap<String, Vec<Hop>> {
        let mut groups: SortedMap<String, Vec<Hop>> = SortedMap::new();
        for hop in self.hops.iter().filter(|hop| !hop.wire.is_direct) {
            groups.entry(hop.callee.clone()).or_default().push(hop.clone());
        }
        groups
    }

    /// The calls of a hop to each operation.
    pub(in crate::settings) fn calls(&self, hop: &Hop) -> &[Hop] {
        &self.calls[&hop.pair()]
    }

    fn obstacle(&self, hop: &Hop, key: &str) -> Option<Obstacle> {
        hop.wire.obstacle(self.system.name(), key)
    }

    /// The settings that apply to the calls of a hop, with the one that counts last.
    fn candidates(&self, hop: &Hop) -> Vec<usize> {
        let mut scopes = SortedSet::from([Scope::Stack]);
        for from in [None, Some(&hop.from)] {
            for to in [None, Some(&hop.to)] {
                for operation in [None, hop.operation.clone()] {
                    scopes.insert(Scope::Calls { from: from.cloned(), to: to.cloned(), operation });
                }
            }
        }
        let by_scope = scopes.iter().filter_map(|scope| self.index.get(scope));
        let mut positions: Vec<usize> = by_scope.flatten().copied().collect();
        positions.shared_sort_by_key(|position| {
            (self.settings[*position].scope.precedence(), *position)
        });
        positions
    }

    /// For each key, the position of the setting that counts for a hop.
    fn winners(&self, hop: &Hop) -> SortedMap<&'a str, usize> {
        let mut winners = SortedMap::new();
        for position in self.candidates(hop) {
            winners.insert(&*self.settings[position].key, position);
        }
        winners
    }

    fn is_of_operation(&self, position: usize) -> bool {
        matches!(self.settings[position].scope, Scope::Calls { operation: Some(_), .. })
    }

    /// The values for a hop, without those that can have no effect on its calls.
    pub(in crate::settings) fn values(&self, hop: &Hop, extent: Extent) -> Policy {
        let is_general = hop.wire.method.is_none() && hop.wire.path.is_none();
        let mut values = Policy::default();
        for position in self.candidates(hop) {
            let Setting { key, value, .. } = self.settings[position];
            let is_change = position >= self.first_change;
            let skips_change =
                extent == Extent::Baseline || (is_general && self.is_for_reads(hop, key));
            if !is_change && extent == Extent::Changes {
                values.unset(key);
            } else if !(is_change && skips_change) && self.obstacle(hop, key).is_none() {
                values.set(key, value.clone());
            }
        }
        if extent == Extent::Everything {
            // The retry parameters of a stack that does not retry say nothing about its system.
            if values.get("retry.enabled") == Some(&Value::Switch(false)) {
                values = values.only(|key| !key.starts_with("retry."));
                values.set("retry.attempts", Value::Integer(1));
            }
            // This is how a stack states no number, and no limit.
            if values.retries() == 9 {
                values.unset("retry.attempts");
            }
            if values.time("deadline") == Some(NO_TIMEOUT) {
                values.unset("deadline");
            }
        }
        values
    }

    /// The values of a route that an operation does not get from the general route.
    pub(super) fn operation_values(&self, call: &Hop, has_own_route: bool) -> Policy {
        let winners = self.winners(call);
        let changes = self.candidates(call).into_iter().filter(|at| *at >= self.first_change);
        let changed = SortedSet::from_iter(changes.map(|at| &*self.settings[at].key));
        let all = self.values(call, Extent::Everything).with(&self.values(call, Extent::Changes));
        all.only(|key| {
            let Some(&winner) = winners.get(key) else { return false };
            let is_wanted = if winner >= self.first_change {
                self.is_of_operation(winner) || has_own_route || self.is_for_reads(call, key)
            } else {
                // The operation keeps its own value where the general route changes.
                let is_displaced = self.is_fragment || changed.contains(key);
                self.is_of_operation(winner) && is_displaced && !has_own_route
            };
            is_wanted && is_of_routes(key)
        })
    }

    /// The values for callers of a hop's callee that no setting names.
    pub(in crate::settings) fn general_values(&self, hop: &Hop, extent: Extent) -> Policy {
        self.values(&Hop { from: String::new(), ..hop.clone() }, extent)
    }

    /// For hops that share one policy: the values on which they agree. Other changes are refused.
    pub(in crate::settings) fn shared_values(
        &mut self,
        hops: &[Hop],
        extent: Extent,
        keep: impl Fn(&str) -> bool,
    ) -> Policy {
        let mut shared = Policy::default();
        for hop in hops {
            shared = shared.with(&self.values(hop, extent).only(&keep));
        }
        let mut disputed = SortedSet::new();
        for hop in hops {
            let own = self.values(hop, Extent::Everything).with(&self.values(hop, extent));
            let differing = shared.iter().filter(|(key, value)| own.get(key) != Some(value));
            disputed.extend(differing.map(|(key, _)| key.to_owned()));
        }
        let reason = "it cannot differ between the callers of a service";
        self.refuse(hops, |key| disputed.contains(key), reason);
        shared.only(|key| !disputed.contains(key))
    }

    /// Adds the scenario's timeout to values, unless a setting replaces it.
    pub(in crate::settings) fn add_stated_timeout(&self, hops: &[Hop], values: &mut Policy) {
        let is_replaced = |hop: &Hop| self.winners(hop).contains_key("timeout");
        let stated = hops.iter().filter(|hop| !is_replaced(hop)).filter_map(|hop| hop.timeout);
        if let Some(timeout) = stated.max()
            && values.get("timeout").is_none()
        {
            values.set("timeout", Value::Duration(timeout));
        }
    }

    /// Whether any of the hops has a change of these keys.
    pub(in crate::settings) fn changes(&self, hops: &[Hop], keep: impl Fn(&str) -> bool) -> bool {
        let mut calls = hops.iter().flat_map(|hop| self.calls(hop));
        calls.any(|call| !self.values(call, Extent::Changes).only(&keep).is_empty())
    }

    /// Whether an operation of the hops needs a route of its own for a change.
    pub(in crate::settings) fn changes_operations(&self, hops: &[Hop]) -> bool {
        let mut calls = hops.iter().flat_map(|hop| self.calls(hop));
        self.changes(hops, is_of_routes)
            && calls.any(|call| !self.operation_values(call, false).is_empty())
    }

    /// Records why changes of some keys are not written. The first reason stays.
    pub(in crate::settings) fn refuse(
        &mut self,
        hops: &[Hop],
        keys: impl Fn(&str) -> bool,
        reason: &str,
    ) {
        for hop in hops {
            let is_part = |call: &&Hop| hop.operation.is_none() || *call == hop;
            let calls = self.calls(hop).iter().filter(is_part);
            let changes = Vec::from_iter(calls.map(|call| self.values(call, Extent::Changes)));
            for (key, _) in changes.iter().flat_map(Policy::iter).filter(|(key, _)| keys(key)) {
                let reasons = self.refusals.entry(hop.scope()).or_default();
                reasons.entry(key.to_owned()).or_insert_with(|| reason.to_owned());
            }
        }
    }

    /// Reports what became of all changes but those of a service's replicas. `read` gives a call's
    /// policy before and after the edits.
    pub(in crate::settings) fn report(
        &self,
        system: &str,
        read: impl Fn(&Hop) -> [Policy; 2],
        export: &mut Export,
    ) {
        let mut fates: SortedMap<usize, Fate> = SortedMap::new();
        let mut outcomes = Vec::new();
        for hop in &self.hops {
            let outcome = |call: &Hop| {
                let policies = if call.wire.is_direct { Default::default() } else { read(call) };
                let [before, after] =
                    policies.map(|policy| policy.only(|key| self.obstacle(call, key).is_none()));
                self.compare(call, [&before, &after], system, &mut fates)
            };
            outcomes.push((hop, Vec::from_iter(self.calls(hop).iter().map(outcome))));
        }
        for (position, change) in self.settings.iter().enumerate().skip(self.first_change) {
            let is_replaced = self.index[&change.scope]
                .iter()
                .any(|later| *later > position && self.settings[*later].key == change.key);
            match (&change.scope, fates.get(&position)) {
                (Scope::Service(_), _) => {}
                _ if is_replaced => {}
                (_, None) => export.reject(change, "the scenario has no such call"),
                (_, Some(fate)) => fate.report(change, export),
            }
        }
        for (hop, outcomes) in outcomes {
            self.report_hop(hop, &outcomes, &fates, export);
        }
    }

    /// Reports a hop's side effects and partly applied changes, and warns of retried writes.
    fn report_hop(
        &self,
        hop: &Hop,
        outcomes: &[Policy],
        fates: &SortedMap<usize, Fate>,
        export: &mut Export,
    ) {
        let calls = self.calls(hop);
        let winners = Vec::from_iter(calls.iter().map(|call| self.winners(call)));
        let common = outcomes[0].only(|key| {
            outcomes.iter().all(|other| other.get(key) == outcomes[0].get(key))
                && !winners
                    .iter()
                    .filter_map(|all| all.get(key))
                    .any(|at| self.is_of_operation(*at))
        });
        for (index, (call, outcome)) in calls.iter().zip(outcomes).enumerate() {
            for (key, value) in outcome.iter() {
                let is_common = common.get(key).is_some();
                let winner = winners[index].get(key).and_then(|position| fates.get(position));
                if winner.is_none_or(|fate| fate.is_partial) && (index == 0 || !is_common) {
                    export.applied.push(Setting {
                        scope: if is_common { call.pair() } else { call.scope() },
                        key: key.to_owned(),
                        value: value.clone(),
                        place: None,
                    });
                }
            }
            if !self.added_resends(call).iter().any(|key| outcome.get(key).is_some()) {
                continue;
            }
            let service = call.to.escape_debug();
            if call.is_write {
                let name = call.operation.as_deref().unwrap_or("a call").escape_debug();
                export.remark(format!(
                    "The route to {service} also retries {name}, a write, which may then be \
                     executed twice."
                ));
            } else if !call.has_safe_method() && Template::of(&call.wire).is_none() {
                export.remark(
                    "Where the scenario states no method or path, a route retries requests of \
                     every method, so these calls must be safe to repeat.",
                );
            }
        }
    }

    /// Why the change at `position` is missing from a hop's written policy, and for which calls.
    fn rejection(
        &self,
        hop: &Hop,
        position: usize,
        system: &str,
        written: &Policy,
    ) -> (Scope, String) {
        let key = self.settings[position].key.as_str();
        let refusal = |scope| self.refusals.get(&scope)?.get(key).cloned();
        let obstacle = self.obstacle(hop, key);
        let obstacle = obstacle.map(|obstacle| format!("{}; {}", obstacle.cause(), obstacle.fix()));
        match obstacle.or(refusal(hop.pair())) {
            Some(reason) if !self.is_of_operation(position) => (hop.pair(), reason),
            stated => {
                let stated = stated.or(refusal(hop.scope()));
                (hop.scope(), stated.unwrap_or_else(|| reason(system, key, written)))
            }
        }
    }

    /// The values that the edits give a hop.
    fn compare(
        &self,
        hop: &Hop,
        [before, after]: [&Policy; 2],
        system: &str,
        fates: &mut SortedMap<usize, Fate>,
    ) -> Policy {
        let winners = self.winners(hop);
        let wanted = |key: &str| winners.get(key).map(|position| &self.settings[*position].value);
        // Begin with the side effects: values that are new, and that no setting asked for.
        let mut outcome =
            after.only(|key| ![before.get(key), wanted(key)].contains(&after.get(key)));
        if after.is_on("retry.errors") {
            outcome.unset(retry_on::UNAVAILABLE);
        }
        for (key, position) in
            winners.iter().filter(|(_, position)| **position >= self.first_change)
        {
            let change = &self.settings[*position].value;
            let fate = fates.entry(*position).or_default();
            fate.hops += 1;
            fate.is_partial |= after.get(key) != Some(change);
            match after.get(key).filter(|written| is_rounded(change, written)) {
                Some(written) => outcome.set(key, written.clone()),
                None => fate.rejections.push(self.rejection(hop, *position, system, after)),
            }
        }
        // If the winning change was not written, the changes that it overrides do not apply to this
        // hop either, so they count as partial.
        for position in self.candidates(hop) {
            let key = &*self.settings[position].key;
            if position >= self.first_change {
                let is_left_out = winners[key] >= self.first_change && outcome.get(key).is_none();
                fates.entry(position).or_default().is_partial |= is_left_out;
            }
        }
        outcome
    }
}

impl Fate {
    fn report(&self, change: &Setting, export: &mut Export) {
        if !self.is_partial {
            export.applied.push(change.clone());
        }
        let Some((_, first)) = self.rejections.first() else { return };
        if self.rejections.iter().filter(|(_, reason)| reason == first).count() == self.hops {
            return export.reject(change, first);
        }
        for (scope, reason) in &self.rejections {
            export.reject(&Setting { scope: scope.clone(), ..change.clone() }, reason);
        }
    }
}

/// Whether a value is the wanted one, to a millisecond or a percent.
pub(super) fn is_rounded(wanted: &Value, written: &Value) -> bool {
    match (wanted, written) {
        (Value::Duration(wanted), Value::Duration(written)) => {
            wanted.as_nanos().abs_diff(written.as_nanos()) < Duration::from_millis(1).as_nanos()
        }
        (Value::Real(wanted), Value::Real(written)) => (wanted - written).abs() < 0.01,
        _ => wanted == written,
    }
}

/// Why a change is not in the policy that was written.
fn reason(system: &str, key: &str, written: &Policy) -> String {
    let component = key.split('.').next().unwrap_or(key);
    let is_off = written.get(&format!("{component}.enabled")) == Some(&Value::Switch(false));
    match key {
        "timeout" | "deadline" if written.get(key).is_some() => {
            format!("{system} ties the timeout of an attempt to that of the route here")
        }
        _ if written.get(key).is_none() => format!("{system} has no such setting"),
        _ if component == "retry" && written.retries() == 0 => {
            "it has no effect without retries".to_owned()
        }
        "retry.timeouts" | "retry.resets" | "retry.refusals" => {
            format!("{system} retries timeouts, resets and failed connections together")
        }
        "balancing.choice" => format!("{system} has no such policy"),
        _ if is_off => format!("it has no effect while `{component}` is off"),
        _ => format!("{system} cannot be given this value"),
    }
}
