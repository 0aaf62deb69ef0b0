//! Guides the mutations of lists of changes.
//!
//! New changes go mostly to the genes that can cure the failures of the best candidate, and have
//! not failed to help before. Timeouts stay above the usual response times.

use std::collections::BTreeMap;

use hms_evolve::Rng;
use hms_evolve::algorithms::Guide;
use hms_inputs::parameters::number;
use hms_machine::sort::SharedSort;
use hms_settings::{Key, Values};
use hms_study::outcomes::Reading;
use hms_trial::settings::Scope;

use super::blame::Blame;
use crate::genes::rules::tail_of_responses;
use crate::genes::space::{Changes, Gene, Space};
use crate::plan::SearchPlan;

/// The most changes of a candidate of the guided search. More are hard to review and to roll out; a
/// second search can start from the result.
pub(crate) const CHANGES_MAX: usize = 6;

/// How much more likely a setting is chosen beside one that the parent has changed in the same
/// scope.
const SAME_SCOPE: f64 = 1.7;
/// How much more likely a change moves to a scope that overlaps its own.
const OVERLAP: f64 = 3.0;
/// A change without any effect counts as this many that did not help.
const IDLE_MISS: f64 = 4.0;
/// How often a new change comes with the settings that it usually goes with.
const COMPANIONS_CHANCE: f64 = 0.8;

/// The most of [`Variation::broad_changes`].
const BROAD_MAX: usize = 12;

/// What is known of the genes of a search space.
pub(crate) struct Variation<'a> {
    space: &'a Space,
    /// See [`Method::breadth`](crate::plan::method::Method::breadth).
    breadth: fn(f64) -> f64,
    /// For each gene, how likely it cures the failures of the best candidate.
    relevance: Vec<f64>,
    /// For each gene and value, how often it is drawn.
    value_weights: Vec<Vec<f64>>,
    /// For each gene, how much has spoken against it.
    misses: Vec<f64>,
    /// For each setting, about how many changes in a row have had no effect.
    idle: BTreeMap<&'static str, f64>,
}

impl<'a> Variation<'a> {
    /// `calm` is the baseline without faults.
    pub(crate) fn new(plan: &'a SearchPlan, calm: Option<&Reading>) -> Self {
        let space = &plan.space;
        Variation {
            space,
            breadth: plan.method.breadth,
            relevance: vec![1.0; space.genes.len()],
            value_weights: space.genes.iter().map(|gene| value_weights(gene, calm)).collect(),
            misses: vec![0.0; space.genes.len()],
            idle: BTreeMap::new(),
        }
    }

    /// Directs new changes to the failures of a new best candidate.
    pub(crate) fn blame(&mut self, blame: &Blame) {
        let relevance = |gene: &Gene| {
            // A change of all calls is tried in place of one for each service.
            let breadth = (self.breadth)(gene.services.len() as f64);
            blame.relevance(gene) * self.space.coverage(gene) * breadth
        };
        self.relevance = self.space.genes.iter().map(relevance).collect();
        // What did not help the last one may help this one.
        self.misses.iter_mut().chain(self.idle.values_mut()).for_each(|misses| *misses *= 0.5);
    }

    /// Notes that changing a gene did not help, so that untried genes come first. `has_acted` is
    /// false if the trial gave the very same figures.
    pub(crate) fn missed(&mut self, gene: usize, has_acted: bool) {
        // One miss says much about a switch, and little about a timeout with twenty values.
        let values = self.space.genes[gene].values.len().min(4) as f64;
        self.misses[gene] += if has_acted { 1.0 } else { IDLE_MISS } / values;
        let idle = self.idle.entry(self.space.genes[gene].setting.name).or_default();
        *idle = if has_acted { 0.5 * *idle } else { *idle + 1.0 };
    }

    /// Adds what a new change needs, and if asked what it often goes with.
    fn accompany(&self, changes: &mut Changes, gene: usize, with_companions: bool) {
        self.set_beside(changes, gene, &self.space.genes[gene].needs);
        let setting = self.space.genes[gene].setting;
        if with_companions {
            self.set_beside(changes, gene, setting.goes_with);
        }
        // A condition for a retry does nothing where a call has one attempt.
        let attempts = hms_stack::Value::Integer;
        if setting.is_retry_condition()
            && self.space.holds(changes, gene, Key::RetryAttempts.name(), attempts(1))
        {
            self.set_beside(changes, gene, &[(Key::RetryAttempts.name(), attempts(3))]);
        }
        if self.space.multiplies_attempts(changes) {
            self.set_beside(changes, gene, &[(Key::RetryAttempts.name(), attempts(2))]);
        }
    }

    /// The parent with each main setting of calls, as widely as it can be set. Under faults at
    /// every service these gain most, so whether they are tried is not left to chance.
    pub(crate) fn broad_changes(&self, parent: &Changes) -> Vec<Changes> {
        let genes = &self.space.genes;
        let mut broad = Vec::from_iter(
            (0..genes.len()).filter(|at| !parent.contains_key(at) && is_broad(&genes[*at], genes)),
        );
        broad.shared_sort_by_key(|at| std::cmp::Reverse(genes[*at].services.len()));
        let child = |gene: usize| {
            let value = match genes[gene].setting.values {
                Values::Timeouts => 0,
                _ => 1.min(genes[gene].values.len() - 1),
            };
            let mut child = parent.clone();
            self.replace(&mut child, gene, value);
            child
        };
        broad.into_iter().take(BROAD_MAX).map(child).collect()
    }

    /// Makes a change with all that it goes with, in place of those that it covers.
    pub(super) fn replace(&self, changes: &mut Changes, gene: usize, value: usize) {
        changes.insert(gene, value);
        self.accompany(changes, gene, true);
        self.drop_covered(changes, gene);
    }

    fn drop_covered(&self, changes: &mut Changes, gene: usize) {
        changes.retain(|other, _| !self.space.genes[gene].covers(&self.space.genes[*other]));
    }

    /// [`Space::widened`]. Where retries in more places would multiply, the child gets fewer
    /// attempts.
    pub(crate) fn widened(&self, parent: &Changes) -> Vec<Changes> {
        let mut children = self.space.widened(parent);
        for child in &mut children {
            if let Some(gene) = child.keys().copied().find(|gene| !parent.contains_key(gene)) {
                self.accompany(child, gene, false);
            }
        }
        children
    }

    /// Adds the changes by which other settings get these values on the calls of `gene`.
    fn set_beside(
        &self,
        changes: &mut Changes,
        gene: usize,
        others: &[(&'static str, hms_stack::Value)],
    ) {
        for (name, value) in others {
            if self.space.holds(changes, gene, name, *value) {
                continue;
            }
            let Some(other) = self.space.beside(gene, name) else { continue };
            if let Some(position) =
                self.space.genes[other].values.iter().position(|known| known == value)
            {
                changes.insert(other, position);
            }
        }
    }

    fn weights(&self, changes: &Changes) -> Vec<f64> {
        (0..self.space.genes.len()).map(|gene| self.weight(changes, gene)).collect()
    }

    /// How promising it is to add a change of this gene to some others.
    pub(super) fn weight(&self, changes: &Changes, position: usize) -> f64 {
        let gene = &self.space.genes[position];
        let beside_a_change =
            changes.keys().any(|other| self.space.genes[*other].services == gene.services);
        let scope = if beside_a_change { SAME_SCOPE } else { 1.0 };
        let idle = self.idle.get(gene.setting.name).copied().unwrap_or(0.0);
        let doubt = (1.0 + 2.0 * self.misses[position]) * (1.0 + idle);
        gene.weight * gene.setting.weight * scope * self.relevance[position] / doubt
    }
}

impl Guide for Variation<'_> {
    fn add(&self, changes: &mut Changes, rng: &mut Rng) {
        let gene = rng.weighted(&self.weights(changes));
        changes.insert(gene, rng.weighted(&self.value_weights[gene]));
        let has_companions = !self.space.genes[gene].setting.goes_with.is_empty();
        self.accompany(changes, gene, has_companions && rng.chance(COMPANIONS_CHANCE));
    }

    fn relocate(&self, changes: &mut Changes, from: usize, rng: &mut Rng) {
        let genes = &self.space.genes;
        let value = changes[&from];
        let weight = |to: usize| {
            let is_other_scope = to != from && genes[to].setting.name == genes[from].setting.name;
            let overlap =
                if genes[to].services.is_disjoint(&genes[from].services) { 1.0 } else { OVERLAP };
            if is_other_scope { overlap * self.relevance[to] } else { 0.0 }
        };
        let weights: Vec<f64> = (0..genes.len()).map(weight).collect();
        if weights.iter().all(|weight| *weight == 0.0) {
            return;
        }
        let to = rng.weighted(&weights);
        // Half of the moves copy the change: what helps one call often helps the next.
        if rng.chance(0.5) {
            changes.remove(&from);
        }
        changes.insert(to, genes[to].nearest_to(genes[from].values[value]));
    }

    fn admits(&self, changes: &Changes) -> bool {
        self.space.is_valid(changes)
    }

    fn repeats(&self, child: &Changes, parent: &Changes) -> bool {
        child.len() >= parent.len() && self.space.are_equivalent(child, parent)
    }
}

/// The parent with the widest timeout at a third and at two thirds of its values. Such timeouts free
/// the workers that hanging calls hold, and the failures of a scaled model point to that too seldom.
pub(crate) fn with_wide_timeouts(space: &Space, parent: &Changes) -> Vec<Changes> {
    let timeouts = space.genes.iter().enumerate().filter(|(_, gene)| gene.setting.is(Key::Timeout));
    let widest = timeouts.max_by_key(|(_, gene)| (gene.services.len(), !gene.reads_only));
    let Some((position, gene)) = widest else { return Vec::new() };
    let children =
        (1..=2).map(|thirds| with_change(parent, position, thirds * gene.values.len() / 3));
    children.filter(|child| child.len() <= CHANGES_MAX).collect()
}

/// For each change, the parent with a value halfway to the baseline's, or to the highest if the
/// baseline sets none.
pub(crate) fn other_values(space: &Space, parent: &Changes) -> Vec<Changes> {
    let milder = |(position, value): (&usize, &usize)| {
        let gene = &space.genes[*position];
        let baseline = gene.baseline.map_or(gene.values.len() - 1, |today| gene.nearest_to(today));
        with_change(parent, *position, (value + baseline).div_ceil(2))
    };
    parent.iter().map(milder).collect()
}

/// The parent with values of one gene that are nearer to the baseline's, or higher if that sets none:
/// one step, two, four and so on.
pub(crate) fn milder(space: &Space, parent: &Changes, position: usize) -> Vec<Changes> {
    let gene = &space.genes[position];
    let present = parent[&position];
    let mildest = gene.baseline.map_or(gene.values.len() - 1, |baseline| gene.nearest_to(baseline));
    let distance = present.abs_diff(mildest);
    let doubling = std::iter::successors(Some(1), |step| Some(2 * step));
    let steps =
        doubling.take_while(|step| *step < distance).chain((distance > 0).then_some(distance));
    let values = steps.map(|step| if mildest > present { present + step } else { present - step });
    values.map(|value| with_change(parent, position, value)).collect()
}

/// For each change, the parent with the next lower and the next higher value.
pub(crate) fn next_values(space: &Space, parent: &Changes) -> Vec<Changes> {
    let mut children = Vec::new();
    for (&gene, &value) in parent {
        if value > 0 {
            children.push(with_change(parent, gene, value - 1));
        }
        if value + 1 < space.genes[gene].values.len() {
            children.push(with_change(parent, gene, value + 1));
        }
    }
    children
}

/// How often each value of a gene is drawn. A timeout below the tail of the response times fails
/// healthy calls, and one far above it hardly acts.
fn value_weights(gene: &Gene, calm: Option<&Reading>) -> Vec<f64> {
    let (Values::Timeouts, Some(calm)) = (gene.setting.values, calm) else {
        return vec![1.0; gene.values.len()];
    };
    let tail = tail_of_responses(gene, calm);
    let weight = |value: &hms_stack::Value| match number(*value).unwrap_or(0.0) / tail {
        ..0.6 => 0.01,
        0.6..1.0 => 0.3,
        1.0..12.0 => 1.0,
        _ => 0.3,
    };
    gene.values.iter().map(weight).collect()
}

/// Whether a gene is a main setting of calls that none of the other `genes` sets more widely.
fn is_broad(gene: &Gene, genes: &[Gene]) -> bool {
    // A timeout for fewer calls can be shorter.
    let is_wider = |other: &Gene| {
        other.covers(gene)
            && (!gene.setting.is(Key::Timeout)
                || (other.reads_only == gene.reads_only && other.values[0] == gene.values[0]))
    };
    let is_main = gene.setting.weight >= 1.0 || gene.setting.is_retry_condition();
    is_main && matches!(gene.scope, Some(Scope::Calls { .. })) && !genes.iter().any(is_wider)
}

/// The parent with one gene at this value.
fn with_change(parent: &Changes, gene: usize, value: usize) -> Changes {
    let mut child = parent.clone();
    child.insert(gene, value);
    child
}
