//! What the changes of a request mean for each pair of caller and callee, and what became of them.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::Duration;

use super::{NO_TIMEOUT, Policy};
use crate::settings::{Export, Request, Scope, Setting, Value, names};

/// The calls of one caller to one service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::settings) struct Edge {
    /// The names in the scenario.
    from: String,
    to: String,
    /// The names in the files; a load or a gateway has none.
    pub(in crate::settings) caller: Option<String>,
    pub(in crate::settings) callee: String,
    /// The longest timeout that the scenario states.
    timeout: Option<Duration>,
}

impl Edge {
    /// Its caller and its callee in the files.
    pub(in crate::settings) fn ends(&self) -> (Option<String>, String) {
        (self.caller.clone(), self.callee.clone())
    }

    fn scope(&self) -> Scope {
        Scope::Calls { from: Some(self.from.clone()), to: Some(self.to.clone()), operation: None }
    }
}

/// Which values to write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::settings) enum Extent {
    /// Only the changes, into an object that has the rest.
    Changes,
    /// The baseline's values too, into a new object.
    Everything,
}

/// The settings of a request, ready to be looked up by call.
pub(in crate::settings) struct Plan<'a> {
    /// The baseline, then the changes.
    settings: Vec<&'a Setting>,
    first_change: usize,
    /// The last setting of each scope and key.
    index: BTreeMap<&'a Scope, BTreeMap<&'a str, usize>>,
    edges: Vec<Edge>,
    /// Why changes of an edge were not written, by key.
    refusals: BTreeMap<Edge, BTreeMap<String, String>>,
}

/// What became of a change on the edges where it counts.
#[derive(Default)]
struct Fate {
    edges: usize,
    /// Whether the change itself, as an override, would claim more than the files do.
    is_partial: bool,
    rejections: Vec<(Scope, String)>,
}

impl<'a> Plan<'a> {
    /// `name_in_files` translates the name of a service of the scenario.
    pub(in crate::settings) fn new(
        request: &Request<'a>,
        name_in_files: impl Fn(&str) -> String,
    ) -> Plan<'a> {
        let settings: Vec<&Setting> = request.baseline.iter().chain(request.changes).collect();
        let mut index: BTreeMap<&Scope, BTreeMap<&str, usize>> = BTreeMap::new();
        for (position, setting) in settings.iter().enumerate() {
            index.entry(&setting.scope).or_default().insert(&setting.key, position);
        }
        let mut edges: BTreeMap<(&str, &str), Edge> = BTreeMap::new();
        for call in request.calls {
            let is_inside = !call.is_load && !names::is_ingress(&call.from);
            let edge = edges.entry((&call.to, &call.from)).or_insert_with(|| Edge {
                from: call.from.clone(),
                to: call.to.clone(),
                caller: is_inside.then(|| name_in_files(&call.from)),
                callee: name_in_files(&call.to),
                timeout: None,
            });
            edge.timeout = edge.timeout.max(call.timeout);
        }
        let (first_change, edges) = (request.baseline.len(), edges.into_values().collect());
        Plan { settings, first_change, index, edges, refusals: BTreeMap::new() }
    }

    /// The edges to each service, by its name in the files.
    pub(in crate::settings) fn by_callee(&self) -> BTreeMap<String, Vec<Edge>> {
        let mut groups: BTreeMap<String, Vec<Edge>> = BTreeMap::new();
        for edge in &self.edges {
            groups.entry(edge.callee.clone()).or_default().push(edge.clone());
        }
        groups
    }

    /// The settings that apply to calls, with the one that counts last.
    fn candidates(&self, from: Option<&str>, to: &str) -> Vec<usize> {
        let mut scopes = BTreeSet::from([Scope::Stack]);
        for (from, to) in [(None, None), (from, None), (None, Some(to)), (from, Some(to))] {
            let (from, to) = (from.map(str::to_owned), to.map(str::to_owned));
            scopes.insert(Scope::Calls { from, to, operation: None });
        }
        let by_scope = scopes.iter().filter_map(|scope| self.index.get(scope));
        let mut positions: Vec<usize> = by_scope.flat_map(BTreeMap::values).copied().collect();
        positions.sort_by_key(|position| (self.settings[*position].scope.precedence(), *position));
        positions
    }

    fn winners(&self, from: Option<&str>, to: &str) -> BTreeMap<&'a str, usize> {
        let mut winners = BTreeMap::new();
        for position in self.candidates(from, to) {
            winners.insert(&*self.settings[position].key, position);
        }
        winners
    }

    fn lookup(&self, from: Option<&str>, to: &str, extent: Extent) -> Policy {
        let least = if extent == Extent::Changes { self.first_change } else { 0 };
        let winners = self.winners(from, to).into_iter().filter(|(_, position)| *position >= least);
        let mut values =
            Policy::of(winners.map(|(key, position)| (key, self.settings[position].value.clone())));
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

    /// The values of one edge.
    pub(in crate::settings) fn values(&self, edge: &Edge, extent: Extent) -> Policy {
        self.lookup(Some(&edge.from), &edge.to, extent)
    }

    /// The values for callers of an edge's callee that no setting names.
    pub(in crate::settings) fn general_values(&self, edge: &Edge, extent: Extent) -> Policy {
        self.lookup(None, &edge.to, extent)
    }

    /// The values on which edges agree that have to share them. The others are refused.
    pub(in crate::settings) fn shared_values(
        &mut self,
        edges: &[Edge],
        extent: Extent,
        keep: impl Fn(&str) -> bool,
    ) -> Policy {
        let mut shared = Policy::default();
        for edge in edges {
            shared = shared.with(&self.values(edge, extent).only(&keep));
        }
        let mut disputed = BTreeSet::new();
        for edge in edges {
            let own = self.values(edge, Extent::Everything).with(&self.values(edge, extent));
            let differing = shared.iter().filter(|(key, value)| own.get(key) != Some(value));
            disputed.extend(differing.map(|(key, _)| key.to_owned()));
        }
        let reason = "it cannot differ between the callers of a service";
        self.refuse(edges, |key| disputed.contains(key), reason);
        shared.only(|key| !disputed.contains(key))
    }

    /// Adds the scenario's timeout to values, unless a setting replaces it.
    pub(in crate::settings) fn add_stated_timeout(&self, edges: &[Edge], values: &mut Policy) {
        let is_replaced =
            |edge: &Edge| self.winners(Some(&edge.from), &edge.to).contains_key("timeout");
        let stated = edges.iter().filter(|edge| !is_replaced(edge)).filter_map(|edge| edge.timeout);
        if let Some(timeout) = stated.max()
            && values.get("timeout").is_none()
        {
            values.set("timeout", Value::Duration(timeout));
        }
    }

    /// Whether any of the edges has a change of these keys.
    pub(in crate::settings) fn changes(&self, edges: &[Edge], keep: impl Fn(&str) -> bool) -> bool {
        edges.iter().any(|edge| !self.values(edge, Extent::Changes).only(&keep).is_empty())
    }

    /// Records why changes of some keys are not written. The first reason stays.
    pub(in crate::settings) fn refuse(
        &mut self,
        edges: &[Edge],
        keys: impl Fn(&str) -> bool,
        reason: &str,
    ) {
        for edge in edges {
            for (key, _) in self.values(edge, Extent::Changes).only(&keys).iter() {
                let reasons = self.refusals.entry(edge.clone()).or_default();
                reasons.entry(key.to_owned()).or_insert_with(|| reason.to_owned());
            }
        }
    }

    /// Reports what became of all changes but those of a service's replicas. `read` gives an edge's
    /// policy before and after the edits.
    pub(in crate::settings) fn report(
        &self,
        system: &str,
        read: impl Fn(&Edge) -> [Policy; 2],
        export: &mut Export,
    ) {
        let mut fates: BTreeMap<usize, Fate> = BTreeMap::new();
        let mut outcomes = Vec::new();
        for edge in &self.edges {
            let [before, after] = read(edge);
            let outcome = self.compare(edge, [&before, &after], system, &mut fates);
            outcomes.push((edge, outcome));
        }
        for (position, change) in self.settings.iter().enumerate().skip(self.first_change) {
            let is_replaced = self.index[&change.scope][&*change.key] != position;
            match (&change.scope, fates.get(&position)) {
                (Scope::Service(_), _) => {}
                _ if is_replaced => {}
                (Scope::Calls { operation: Some(_), .. }, _) => export.reject(
                    change,
                    "the scenario does not know the paths of an operation; add a route for \
                         it by hand",
                ),
                (_, None) => export.reject(change, "the scenario has no such call"),
                (_, Some(fate)) => fate.report(change, export),
            }
        }
        for (edge, outcome) in outcomes {
            let winners = self.winners(Some(&edge.from), &edge.to);
            for (key, value) in outcome.iter() {
                let winner = winners.get(key).and_then(|position| fates.get(position));
                if winner.is_none_or(|fate| fate.is_partial) {
                    let (scope, key, value) = (edge.scope(), key.to_owned(), value.clone());
                    export.applied.push(Setting { scope, key, value, place: None });
                }
            }
        }
    }

    /// The values that the edits give an edge.
    fn compare(
        &self,
        edge: &Edge,
        [before, after]: [&Policy; 2],
        system: &str,
        fates: &mut BTreeMap<usize, Fate>,
    ) -> Policy {
        let winners = self.winners(Some(&edge.from), &edge.to);
        let wanted = |key: &str| winners.get(key).map(|position| &self.settings[*position].value);
        // Side effects; what only repeats the baseline in a new object is none.
        let mut outcome =
            after.only(|key| ![before.get(key), wanted(key)].contains(&after.get(key)));
        for (key, position) in winners.iter().filter(|winner| *winner.1 >= self.first_change) {
            let change = &self.settings[*position].value;
            let fate = fates.entry(*position).or_default();
            fate.edges += 1;
            fate.is_partial |= after.get(key) != Some(change);
            match after.get(key).filter(|written| is_rounded(change, written)) {
                Some(written) => outcome.set(key, written.clone()),
                None => {
                    let refusal = self.refusals.get(edge).and_then(|reasons| reasons.get(*key));
                    let reason = refusal.cloned().unwrap_or_else(|| reason(system, key, after));
                    fate.rejections.push((edge.scope(), reason));
                }
            }
        }
        // A change that another one hides must not show where that one is left out.
        for position in self.candidates(Some(&edge.from), &edge.to) {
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
        if self.rejections.iter().filter(|(_, reason)| reason == first).count() == self.edges {
            return export.reject(change, first);
        }
        for (scope, reason) in &self.rejections {
            export.reject(&Setting { scope: scope.clone(), ..change.clone() }, reason);
        }
    }
}

/// Whether a value is the wanted one, to a millisecond or a percent.
fn is_rounded(wanted: &Value, written: &Value) -> bool {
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
