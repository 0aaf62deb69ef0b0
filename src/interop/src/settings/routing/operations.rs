//! Gives single operations settings of their own, once the general routes are written.
//!
//! **Contract.** A new route is a copy of one that the operation takes today. It stands before
//! it, and matches a part of its requests. So every request is routed and rewritten as before.

use hms_machine::protocol::Wire;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::conditions::{Fit, Methods, Paths, Template};
use super::plan::is_rounded;
use super::{Hop, Plan, Policy, Rule, Rules, is_of_routes};
use crate::document::{Data, Document, Id};
use crate::settings::Export;

/// A condition of a route, with what a copy asks for in addition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::settings) struct Narrowed {
    /// The index of the condition.
    pub(in crate::settings) index: usize,
    pub(in crate::settings) method: Option<String>,
    pub(in crate::settings) path: Option<Template>,
}

/// The part of a route's requests that gets other settings.
pub(in crate::settings) struct Branch<'a> {
    pub(in crate::settings) rule: &'a Rule,
    /// The only caller that it is for.
    pub(in crate::settings) caller: Option<String>,
    pub(in crate::settings) conditions: SortedSet<Narrowed>,
    pub(in crate::settings) values: Policy,
    pub(in crate::settings) calls: Vec<Hop>,
}

impl Branch<'_> {
    /// Whether it has all requests of the route, which then needs no copy.
    pub(in crate::settings) fn is_whole(&self) -> bool {
        let kept = self
            .conditions
            .iter()
            .filter(|condition| condition.method.is_none() && condition.path.is_none());
        self.caller.is_none() && kept.count() == self.rule.conditions.len()
    }

    /// Puts a copy before a route whose conditions are a list under `key`. `narrow` edits each
    /// condition of the copy.
    pub(in crate::settings) fn copy(
        &self,
        document: &mut Document,
        key: &str,
        narrow: impl Fn(&mut Document, Id, &Narrowed),
    ) -> Id {
        let rule = self.rule;
        let route = document.node(rule.id);
        let old = Vec::from_iter(
            route.get(key).iter().flat_map(|list| list.items()).map(|condition| condition.data()),
        );
        let rest = route.entries().filter(|(name, _)| *name != key);
        let entries =
            [(key, Data::Null)].into_iter().chain(rest.map(|(name, value)| (name, value.data())));
        let copy = document.insert_before(rule.list, rule.id, Data::map(entries));
        let list = document.set(copy, &[key], Data::Null);
        for narrowed in &self.conditions {
            let condition = old.get(narrowed.index).cloned().unwrap_or(Data::map([]));
            let condition = document.insert(list, usize::MAX, condition);
            narrow(document, condition, narrowed);
        }
        copy
    }
}

/// The calls of one caller to one operation, on their way through the routes.
struct Routed<'a> {
    call: Hop,
    rule: &'a Rule,
    /// The rules that some of its requests may take.
    reach: Vec<&'a Rule>,
    /// The values that `rule` lacks.
    missing: Policy,
}

impl<'a> Routed<'a> {
    fn new(call: &Hop, plan: &Plan<'_>, rules: &'a Rules) -> Option<Routed<'a>> {
        let caller = call.caller.as_deref();
        let rule = rules.taken_by(caller, &call.callee, &call.wire)?;
        let has_own_route = !rule.policy.same_values(rules.policy(caller, &call.callee));
        let wanted = plan.operation_values(call, has_own_route);
        let has_retries = rule.policy.with(&wanted).retries() > 0;
        let missing = wanted.only(|key| {
            let values = wanted.get(key).zip(rule.policy.get(key));
            (has_retries || key == "retry.attempts" || !key.starts_with("retry."))
                && !values.is_some_and(|(wanted, written)| is_rounded(wanted, written))
        });
        let mut ended = SortedSet::new();
        let mut reach = rules.met_by(caller, &call.callee);
        reach.retain(|other| {
            let list = (other.file, other.list);
            let may_take = match other.fit(&call.wire) {
                Fit::All => ended.insert(list),
                Fit::Maybe => !ended.contains(&list),
                Fit::Never => false,
            };
            may_take || std::ptr::eq(*other, rule)
        });
        Some(Routed { call: call.clone(), rule, reach, missing })
    }

    /// The widest match that takes no call with other values from a rule. A method that only reads
    /// is preferred, since traces do not show every path.
    fn selector(
        &self,
        rule: &Rule,
        all: &[Routed<'_>],
        selects_callers: bool,
    ) -> Result<(Wire, Option<String>), &'static str> {
        let wire = &self.call.wire;
        let whole = Wire { path: Template::of(wire).and(wire.path.clone()), ..wire.clone() };
        if whole.method.is_none() && whole.path.is_none() {
            return Err("no route can match the operation; state its `method` or `path`");
        }
        let by_method = self.call.has_safe_method().then(|| Wire { path: None, ..wire.clone() });
        let caller = self.call.caller.as_ref().filter(|_| selects_callers);
        for caller in [None, caller] {
            for wire in by_method.iter().chain([&whole]) {
                let is_unharmed = |other: &Routed<'_>| {
                    other.missing.same_values(&self.missing)
                        || (caller.is_some() && caller != other.call.caller.as_ref())
                        || wire.is_distinct_from(&other.call.wire)
                        || !other.reach.iter().any(|met| std::ptr::eq(*met, rule))
                };
                if all.iter().all(is_unharmed) {
                    return Ok((wire.clone(), caller.cloned()));
                }
            }
        }
        Err("a route for it would also match calls with other settings; state `method` and `path` \
             of all operations of the service")
    }
}

/// The conditions of a rule that take all requests with this method and path, narrowed to those.
fn narrow(rule: &Rule, wire: &Wire) -> Vec<Narrowed> {
    let path = Template::of(wire);
    let mut all = Vec::new();
    for (index, condition) in rule.conditions.iter().enumerate() {
        // What a rewrite replaces depends on the path in the condition.
        let has_path = !condition.is_rewritten && condition.paths.fit(path.as_ref()) == Fit::All;
        if (path.is_none() || has_path)
            && (wire.method.is_none() || condition.method_fit(wire) == Fit::All)
        {
            let is_new = |method: &String| condition.methods != Methods::parse(Some(method));
            let path = path.clone().filter(|path| condition.paths != Paths::Whole(path.clone()));
            all.push(Narrowed { index, method: wire.method.clone().filter(is_new), path });
        }
    }
    all
}

/// The routes that operations still need, in the order in which to write them. `selects_callers`
/// says whether a route can be for one caller.
pub(in crate::settings) fn branches<'a>(
    plan: &mut Plan<'_>,
    rules: &'a Rules,
    selects_callers: bool,
    export: &mut Export,
) -> Vec<Branch<'a>> {
    let mut by_rule: SortedMap<(usize, Id), Vec<Branch<'a>>> = SortedMap::new();
    for hops in plan.by_callee().values() {
        let calls = hops.iter().flat_map(|hop| plan.calls(hop));
        let all = Vec::from_iter(calls.filter_map(|call| Routed::new(call, plan, rules)));
        for own in all.iter().filter(|routed| !routed.missing.is_empty()) {
            let call = std::slice::from_ref(&own.call);
            for rule in own.reach.iter().filter(|rule| rule.policy.same_values(&own.rule.policy)) {
                let (wire, caller) = match own.selector(rule, &all, selects_callers) {
                    Ok(selector) => selector,
                    Err(reason) => {
                        plan.refuse(call, is_of_routes, reason);
                        continue;
                    }
                };
                let conditions = SortedSet::from_iter(narrow(rule, &wire));
                if conditions.is_empty() {
                    let reason = format!(
                        "the route at {} rewrites the path, or may not match the operation; add \
                         a route for it by hand",
                        rule.place
                    );
                    plan.refuse(call, is_of_routes, &reason);
                    continue;
                }
                let values = own.missing.clone();
                let known = by_rule.entry((rule.file, rule.id)).or_default();
                match known
                    .iter_mut()
                    .find(|branch| branch.caller == caller && branch.values.same_values(&values))
                {
                    Some(branch) => {
                        branch.conditions.extend(conditions);
                        branch.calls.extend_from_slice(call);
                    }
                    None => {
                        known.push(Branch { rule, caller, conditions, values, calls: call.into() })
                    }
                }
            }
        }
    }
    let mut branches = Vec::from_iter(by_rule.into_values().flatten());
    let edited = SortedSet::from_iter(branches.iter().map(|branch| branch.rule.unchanged_remark()));
    export.remarks.retain(|remark| !edited.contains(remark));
    // Copies start from the routes as they were.
    branches.shared_sort_by_key(Branch::is_whole);
    branches
}
