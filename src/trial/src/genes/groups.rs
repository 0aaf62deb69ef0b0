//! Genes that change one setting at a whole group of services.
//!
//! Episodes strike every service, so the same change at one of them gains too little to be seen, and
//! a result has room for only a few. Real files give their services different numbers, so a group
//! joins those too.

use std::collections::BTreeSet;

use crate::settings::{Scope, effective_scenario};
use hms_machine::ServiceId;
use hms_settings::parameters::number;
use hms_settings::{Key, Setting};
use hms_stack::Value;

use super::space::{Changes, Gene, Space};
use super::workloads::Workload;

const ONE: Option<Value> = Some(Value::Integer(1));
const TWO: Value = Value::Integer(2);

impl Gene {
    /// The services of a gene for several of them; empty for any other gene.
    pub fn group(&self) -> Vec<&str> {
        let mut names = Vec::new();
        for part in &self.parts {
            if let (Scope::Service(name), 2..) = (part, self.parts.len()) {
                names.push(name.as_str());
            }
        }
        names
    }

    /// Whether all that it can do is to give single replicas a second one.
    pub fn adds_second_replicas(&self) -> bool {
        self.setting.is(Key::Replicas) && self.baseline == ONE && self.values == [TWO]
    }
}

impl Space {
    /// Joins the genes of single services.
    pub(super) fn add_group_genes(&mut self, setting: &Setting) {
        if self.scenario.episodes.is_none() {
            return;
        }
        if setting.is(Key::Replicas) {
            return self.add_second_replicas();
        }
        let singles = self.genes.iter().filter(|gene| gene.setting.name == setting.name);
        let mut groups = alike(singles, |gene| gene.baseline);
        groups.retain(|members| members.len() > 1);
        let mut genes = Vec::from_iter(groups.iter().map(|members| join(members)));
        genes.retain(|gene| !gene.values.is_empty());
        self.genes.extend(genes);
    }

    /// Splits each set of calls into those that one gene can change. A callee stays whole, since an
    /// override for it reaches all its callers. Each set keeps its mark.
    pub(super) fn split_unlike_callees(
        &self,
        sets: Vec<(BTreeSet<usize>, bool)>,
        present: &[Option<Value>],
    ) -> Vec<(BTreeSet<usize>, bool)> {
        let mut split = Vec::new();
        for (calls, mark) in sets {
            for part in alike(calls.iter().copied(), |call| present[*call]) {
                let mut part = BTreeSet::from_iter(part);
                let others = calls.difference(&part).map(|call| self.callee(*call));
                let shared = BTreeSet::from_iter(others);
                part.retain(|call| !shared.contains(&self.callee(*call)));
                split.push((part, mark));
            }
        }
        split
    }

    /// Adds the gene that gives all single replicas a second one.
    fn add_second_replicas(&mut self) {
        let is_single = |gene: &&Gene| {
            let is_replicable = |service: &usize| {
                Workload::new(&self.scenario, &self.baseline, ServiceId::from_index(*service))
                    .is_replicable()
            };
            gene.setting.is(Key::Replicas)
                && gene.baseline == ONE
                && gene.values.contains(&TWO)
                && gene.services.iter().all(is_replicable)
        };
        let singles = Vec::from_iter(self.genes.iter().filter(is_single));
        if singles.is_empty() {
            return;
        }
        let group = Gene { values: vec![TWO], ..join(&singles) };
        self.genes.push(group);
    }

    /// The position of the gene that gives all single replicas a second one.
    pub fn second_replicas(&self) -> Option<usize> {
        self.genes
            .iter()
            .position(Gene::adds_second_replicas)
            .filter(|_| self.scenario.episodes.is_some())
    }

    /// The pods that this gene adds, as a share of today's; 0 without it.
    pub fn share_of_second_replicas(&self) -> f64 {
        let scenario = effective_scenario(&self.scenario, &self.baseline);
        let today: u32 = scenario.services.iter().map(|service| service.replicas).sum();
        let added = self.second_replicas().map_or(0, |gene| self.genes[gene].services.len());
        added as f64 / f64::from(today.max(1))
    }

    /// Whether a candidate has that gene.
    pub fn has_second_replicas(&self, changes: &Changes) -> bool {
        self.second_replicas().is_some_and(|gene| changes.contains_key(&gene))
    }

    /// The genes that a search draws from. After them may come some that a result or a user can
    /// still have.
    pub fn searched(&self) -> &[Gene] {
        &self.genes[..self.genes.partition_point(|gene| gene.weight > 0.0)]
    }
}

/// The amount that a value of the baseline stands for; `None` for a switch, a choice, or no value.
fn amount(value: Option<Value>) -> Option<f64> {
    value.filter(|value| !matches!(value, Value::Switch(_))).and_then(number)
}

/// Whether one gene can start from both values.
fn are_alike(first: Option<Value>, second: Option<Value>) -> bool {
    first == second || (amount(first).is_some() && amount(second).is_some())
}

/// Sorts items into groups whose values are alike.
fn alike<T>(items: impl Iterator<Item = T>, value: impl Fn(&T) -> Option<Value>) -> Vec<Vec<T>> {
    let mut groups: Vec<Vec<T>> = Vec::new();
    for item in items {
        match groups.iter_mut().find(|group| are_alike(value(&group[0]), value(&item))) {
            Some(group) => group.push(item),
            None => groups.push(vec![item]),
        }
    }
    groups
}

/// The lowest and the highest of some values; `None` if there are none, or they are not alike.
pub(super) fn span(mut values: impl Iterator<Item = Option<Value>>) -> Option<[Option<Value>; 2]> {
    let first = values.next()?;
    let [mut lowest, mut highest] = [first; 2];
    for value in values {
        if !are_alike(first, value) {
            return None;
        }
        if amount(value) < amount(lowest) {
            lowest = value;
        }
        if amount(value) > amount(highest) {
            highest = value;
        }
    }
    Some([lowest, highest])
}

/// The gene for all members. It has the values that each of them can take, or has already.
fn join(members: &[&Gene]) -> Gene {
    let today = members.iter().map(|member| member.baseline);
    let [lowest, baseline] = span(today).expect("the members are alike");
    let highest = members.iter().find(|member| member.baseline == baseline);
    let mut group = (*highest.expect("one member has the highest value")).clone();
    group.values.retain(|value| {
        members
            .iter()
            .all(|member| member.values.contains(value) || member.baseline == Some(*value))
    });
    group.lowest_baseline = lowest.filter(|_| lowest != baseline);
    group.scope.clone_from(&members[0].scope);
    group.services = members.iter().flat_map(|member| member.services.clone()).collect();
    group.parts = members.iter().flat_map(|member| member.parts.clone()).collect();
    group
}
