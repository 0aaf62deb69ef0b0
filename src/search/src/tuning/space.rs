//! The search space: which setting may take which values on which calls or services.
//!
//! A [`Gene`] is one setting in one scope, such as the timeout of `checkout → orders-db`. A genome
//! is sparse: [`Changes`] holds only the genes that differ from the baseline, so that a candidate
//! is a list that a person can apply.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hms_machine::Duration;
use hms_scenario::model::{CallPolicy, Scenario};
use hms_stack::{Configuration, Value};
use hms_trial::settings::{self, Scope};

use super::catalog::{self, Level, Setting, Values};

/// The changes of a candidate: for each changed gene, the position of its value in
/// [`Gene::values`].
pub(super) type Changes = BTreeMap<usize, usize>;

/// One setting in one scope.
#[derive(Clone, Debug)]
pub struct Gene {
    /// The calls or the service that it applies to.
    pub scope: Scope,
    /// The setting.
    pub setting: &'static Setting,
    /// Its value in the baseline; `None` if the baseline does not set it.
    pub baseline: Option<Value>,
    /// The other values that it may take, in ascending order; never empty.
    pub values: Vec<Value>,
    /// Positions of the services that it concerns: those that are called, or the one of the scope.
    pub(super) services: BTreeSet<usize>,
    /// Those of its calls that are not idempotent, each as the callee and its operation.
    pub(super) not_idempotent: BTreeSet<String>,
    /// Positions of its calls among all calls of the scenario; empty for a setting of a service.
    calls: BTreeSet<usize>,
}

impl Gene {
    /// Whether this value makes the gene's calls be retried more than in the baseline.
    pub(super) fn retries_more(&self, value: Value) -> bool {
        match (self.setting.name, self.baseline, value) {
            ("retry.attempts", Some(Value::Integer(before)), Value::Integer(after)) => {
                after > before
            }
            (name, _, value) => name.starts_with("retry.") && value == Value::Switch(true),
        }
    }

    /// The overrides of a stack file that give the gene this value.
    pub(super) fn overrides(
        &self,
        value: Value,
    ) -> impl Iterator<Item = (Scope, &'static str, Value)> {
        self.setting.assignments(value).map(|(name, value)| (self.scope.clone(), name, value))
    }
}

/// All genes of a search.
#[derive(Clone, Debug)]
pub(super) struct Space {
    pub(super) genes: Vec<Gene>,
    pub(super) scenario: Arc<Scenario>,
    baseline: Configuration,
    calls: Vec<Call>,
}

/// A call of the scenario: of a load or a service, to one operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Call {
    from: String,
    to: usize,
    operation: usize,
    idempotent: bool,
    /// Whether it may be retried although that repeats a call further down that is not idempotent.
    repeats_a_write: bool,
}

impl Space {
    /// The settings that the baseline's system has, on every call and service of the scenario.
    pub(super) fn new(scenario: &Arc<Scenario>, baseline: &Configuration) -> Space {
        let calls = calls_of(scenario);
        let mut space = Space {
            genes: Vec::new(),
            scenario: scenario.clone(),
            baseline: baseline.clone(),
            calls: calls.clone(),
        };
        for setting in catalog::settings_of(baseline) {
            match setting.level {
                Level::Service => space.add_service_genes(setting),
                Level::Callee | Level::Operation | Level::Call => {
                    space.add_call_genes(setting, &calls)
                }
            }
        }
        space
    }

    fn add_service_genes(&mut self, setting: &'static Setting) {
        for (position, service) in self.scenario.services.iter().enumerate() {
            // Somebody else runs an external service.
            if service.external {
                continue;
            }
            let scope = Scope::Service(service.name.clone());
            let baseline = self.value_in(&self.baseline, &scope, setting);
            let values = self.values(setting, baseline);
            if !values.is_empty() {
                let (services, calls) = (BTreeSet::from([position]), BTreeSet::new());
                self.genes.push(Gene {
                    scope,
                    setting,
                    baseline,
                    values,
                    services,
                    not_idempotent: BTreeSet::new(),
                    calls,
                });
            }
        }
    }

    /// Adds a gene for each scope whose calls agree in the baseline, from the narrowest scope to
    /// the widest.
    fn add_call_genes(&mut self, setting: &'static Setting, calls: &[Call]) {
        let present: Vec<Option<Value>> =
            calls.iter().map(|call| self.value_on(&self.baseline, call, setting)).collect();
        let mut covered: BTreeSet<BTreeSet<usize>> = BTreeSet::new();
        for (scope, members) in self.scopes(setting.level, calls, &present) {
            let Some(baseline) = common_value(&members, &present) else { continue };
            let values = self.values(setting, baseline);
            let Some(&other) = values.first() else { continue };
            // A narrower override of the user's wins over a change in this scope, which would then
            // not do what it says.
            let assign = |stack: Configuration, (name, value)| {
                settings::with_setting(&stack, &scope, name, value)
            };
            let changed = setting.assignments(other).fold(self.baseline.clone(), assign);
            let acts = members
                .iter()
                .all(|call| self.value_on(&changed, &calls[*call], setting) == Some(other));
            if acts && covered.insert(members.clone()) {
                let services = members.iter().map(|call| calls[*call].to).collect();
                let unsafe_calls =
                    members.iter().map(|call| &calls[*call]).filter(|call| !call.idempotent);
                let not_idempotent = unsafe_calls.map(|call| self.callee_of(call)).collect();
                let repeats_a_write = members.iter().any(|call| calls[*call].repeats_a_write);
                let mut gene = Gene {
                    scope,
                    setting,
                    baseline,
                    values,
                    services,
                    not_idempotent,
                    calls: members,
                };
                if repeats_a_write {
                    gene.values = gene
                        .values
                        .iter()
                        .copied()
                        .filter(|value| !gene.retries_more(*value))
                        .collect();
                }
                if !gene.values.is_empty() {
                    self.genes.push(gene);
                }
            }
        }
    }

    /// The scopes in which a setting can be changed, each with the positions of its calls.
    fn scopes(
        &self,
        level: Level,
        calls: &[Call],
        present: &[Option<Value>],
    ) -> Vec<(Scope, BTreeSet<usize>)> {
        let mut by_edge: BTreeMap<(&str, usize), BTreeSet<usize>> = BTreeMap::new();
        let mut by_callee: BTreeMap<usize, BTreeSet<usize>> = BTreeMap::new();
        for (position, call) in calls.iter().enumerate() {
            by_edge.entry((&call.from, call.to)).or_default().insert(position);
            by_callee.entry(call.to).or_default().insert(position);
        }
        let name = |service: usize| Some(self.scenario.services[service].name.clone());
        let mut scopes = Vec::new();
        if level == Level::Call {
            for ((from, to), members) in by_edge {
                if common_value(&members, present).is_some() {
                    scopes.push((
                        Scope::Calls { from: Some(from.to_owned()), to: name(to), operation: None },
                        members,
                    ));
                } else {
                    scopes.extend(
                        members
                            .into_iter()
                            .map(|call| (self.scope_of(&calls[call]), BTreeSet::from([call]))),
                    );
                }
            }
        }
        for (to, members) in by_callee {
            if level == Level::Operation && common_value(&members, present).is_none() {
                let mut by_operation: BTreeMap<usize, BTreeSet<usize>> = BTreeMap::new();
                for call in &members {
                    by_operation.entry(calls[*call].operation).or_default().insert(*call);
                }
                for (operation, members) in by_operation {
                    let operation = &self.scenario.services[to].operations[operation].name;
                    let operation = Some(operation.clone()).filter(|name| !name.is_empty());
                    scopes.push((Scope::Calls { from: None, to: name(to), operation }, members));
                }
            }
            scopes.push((Scope::Calls { from: None, to: name(to), operation: None }, members));
        }
        scopes.push((
            Scope::Calls { from: None, to: None, operation: None },
            (0..calls.len()).collect(),
        ));
        scopes
    }

    fn scope_of(&self, call: &Call) -> Scope {
        let callee = &self.scenario.services[call.to];
        let operation =
            (callee.operations.len() > 1).then(|| callee.operations[call.operation].name.clone());
        Scope::Calls { from: Some(call.from.clone()), to: Some(callee.name.clone()), operation }
    }

    fn callee_of(&self, call: &Call) -> String {
        let callee = &self.scenario.services[call.to];
        match callee.operations.len() {
            1 => callee.name.clone(),
            _ => format!("{} ({})", callee.name, callee.operations[call.operation].name),
        }
    }

    fn value_on(&self, stack: &Configuration, call: &Call, setting: &Setting) -> Option<Value> {
        self.value_in(stack, &self.scope_of(call), setting)
    }

    /// The value of a setting in a scope; `None` while its mechanism is off.
    fn value_in(&self, stack: &Configuration, scope: &Scope, setting: &Setting) -> Option<Value> {
        let effective = |name: &str| settings::effective(&self.scenario, stack, scope, name);
        let is_on =
            setting.switches_on.iter().all(|switch| effective(switch) == Some(Value::Switch(true)));
        if is_on { effective(setting.name) } else { None }
    }

    /// The legal values of a setting, without that of the baseline.
    fn values(&self, setting: &Setting, baseline: Option<Value>) -> Vec<Value> {
        let mut values = setting.values.listed();
        match (setting.values, baseline) {
            (Values::Timeouts, _) => {
                // No client waits for an attempt that takes longer than this.
                let patience = self
                    .scenario
                    .loads
                    .iter()
                    .map(|load| load.deadline)
                    .max()
                    .unwrap_or(Duration::ZERO);
                values.retain(
                    |value| matches!(value, Value::Duration(timeout) if *timeout <= patience),
                );
            }
            (Values::MoreReplicas, Some(Value::Integer(replicas))) => {
                let added: BTreeSet<u32> = [1, 2, replicas / 4, replicas / 2, replicas].into();
                values.extend(added.into_iter().map(|added| Value::Integer(replicas + added)));
            }
            _ => {}
        }
        let tunable =
            settings::tunable(setting.name).expect("the catalog names only settings that exist");
        values.retain(|value| tunable.admits(*value) && Some(*value) != baseline);
        values
    }

    /// The gene by which `gene` gets another setting on the same calls: that of the narrowest scope
    /// that includes them.
    pub(super) fn beside(&self, gene: usize, name: &str) -> Option<usize> {
        let own = &self.genes[gene];
        let includes = |other: &Gene| {
            other.calls.is_superset(&own.calls) && other.services.is_superset(&own.services)
        };
        let candidates =
            (0..self.genes.len()).filter(|other| self.genes[*other].setting.name == name);
        candidates
            .filter(|other| includes(&self.genes[*other]))
            .min_by_key(|other| self.genes[*other].calls.len())
    }

    /// Whether a candidate gives a setting this value on the calls of a gene.
    pub(super) fn holds(&self, changes: &Changes, gene: usize, name: &str, value: Value) -> bool {
        settings::effective(&self.scenario, &self.apply(changes), &self.genes[gene].scope, name)
            == Some(value)
    }

    /// The share of the calls to its services that a gene covers; 1 for a setting of a service.
    pub(super) fn coverage(&self, gene: &Gene) -> f64 {
        let all = self.calls.iter().filter(|call| gene.services.contains(&call.to)).count();
        if gene.calls.is_empty() { 1.0 } else { gene.calls.len() as f64 / all as f64 }
    }

    /// Whether two candidates give every call and service the same settings, as when a change of
    /// one call repeats that of all calls. Their trials are then the same.
    pub(super) fn are_equivalent(&self, one: &Changes, other: &Changes) -> bool {
        let stacks = [self.apply(one), self.apply(other)];
        let differs = |gene: &&usize| one.get(gene) != other.get(gene);
        let has_no_effect = |gene: &Gene| {
            let is_same = |call: &usize, name: &str| {
                let scope = self.scope_of(&self.calls[*call]);
                let [one, other] = (stacks.each_ref())
                    .map(|stack| settings::effective(&self.scenario, stack, &scope, name));
                one == other
            };
            let mut names = gene.setting.assignments(gene.values[0]).map(|(name, _)| name);
            !gene.calls.is_empty()
                && names.all(|name| gene.calls.iter().all(|call| is_same(call, name)))
        };
        one.keys().chain(other.keys()).filter(differs).all(|gene| has_no_effect(&self.genes[*gene]))
    }

    /// The baseline with these changes.
    pub(super) fn apply(&self, changes: &Changes) -> Configuration {
        let mut stack = self.baseline.clone();
        for (scope, name, value) in self.overrides(changes) {
            stack = settings::with_setting(&stack, &scope, name, value);
        }
        stack
    }

    /// The changes as overrides of a stack file.
    pub(super) fn overrides(&self, changes: &Changes) -> Vec<(Scope, &'static str, Value)> {
        changes
            .iter()
            .flat_map(|(gene, value)| self.genes[*gene].overrides(self.genes[*gene].values[*value]))
            .collect()
    }

    /// Whether a stack file with these changes would be accepted.
    pub(super) fn is_valid(&self, changes: &Changes) -> bool {
        settings::check(&self.scenario, &self.apply(changes)).is_ok()
    }
}

/// For each change, the others.
pub(super) fn without_each(changes: &Changes) -> Vec<Changes> {
    let without = |gene: &usize| {
        let mut rest = changes.clone();
        rest.remove(gene);
        rest
    };
    changes.keys().map(without).collect()
}

/// The value that all these calls have; `None` if they differ.
fn common_value(members: &BTreeSet<usize>, present: &[Option<Value>]) -> Option<Option<Value>> {
    let first = present[*members.first()?];
    members.iter().all(|call| present[*call] == first).then_some(first)
}

fn calls_of(scenario: &Scenario) -> Vec<Call> {
    let (mut calls, writes) = (BTreeSet::new(), operations_that_write(scenario));
    let mut add = |from: &str, to: usize, operation: usize, policy: &CallPolicy| {
        let idempotent =
            policy.idempotent && scenario.services[to].operations[operation].idempotent;
        let repeats_a_write = idempotent && writes.contains(&(to, operation));
        calls.insert(Call { from: from.to_owned(), to, operation, idempotent, repeats_a_write });
    };
    for load in &scenario.loads {
        load.mix
            .iter()
            .for_each(|part| add(&load.name, load.service.index(), part.operation, &load.policy));
    }
    for service in &scenario.services {
        service.calls().for_each(|call| {
            add(&service.name, call.service.index(), call.operation, &call.policy)
        });
    }
    calls.into_iter().collect()
}

/// The operations, by service and position, that make a call that is not idempotent, themselves or
/// through other services.
fn operations_that_write(scenario: &Scenario) -> BTreeSet<(usize, usize)> {
    let mut callers: BTreeMap<(usize, usize), Vec<(usize, usize)>> = BTreeMap::new();
    let mut open = Vec::new();
    for (position, service) in scenario.services.iter().enumerate() {
        for (index, operation) in service.operations.iter().enumerate() {
            for call in &operation.calls {
                callers
                    .entry((call.service.index(), call.operation))
                    .or_default()
                    .push((position, index));
                if !call.policy.idempotent {
                    open.push((position, index));
                }
            }
        }
    }
    let mut found = BTreeSet::new();
    while let Some(operation) = open.pop() {
        if found.insert(operation) {
            open.extend(callers.get(&operation).into_iter().flatten());
        }
    }
    found
}
