//! What is known before any trial: the rules by hand, the review's remedies for the worst cases, one
//! change for a whole group, and the ends of the ranges.

use std::collections::BTreeSet;

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_settings::Values;
use hms_study::outcomes::Stopped;
use hms_study::remedies::{self, Remedy};

use super::variation::{CHANGES_MAX, Variation};
use super::{Search, Tried};
use crate::genes::rules::Rule;
use crate::genes::space::{Changes, Gene, Space};
use crate::plan::conditions::Condition;
use crate::plan::method::{Part, Proposal};
use crate::rating::trials::{BASELINE, Trials};

/// How many starts of each kind a generation tries. Together they are about one generation of 16
/// children, which is how the search benchmark has measured them.
const REMEDIES: usize = 4;
const GROUPS: usize = 3;
const ENDS: usize = 8;
/// The episodes whose services get remedies.
const WORST_EPISODES: usize = 3;

impl Search<'_> {
    /// Races the rules by hand as a small generation of their own, so that the best of them leads
    /// early. Returns whether there was any. A warm start has beaten them already.
    pub(crate) fn try_rules(&mut self, trials: &mut Trials<'_>) -> Result<bool, Stopped> {
        let method = &self.plan.method;
        let is_due = method.has(Part::Starts)
            && method.proposals.contains(&Proposal::Known)
            && self.plan.start.is_empty();
        let Some(guided) = self.strategy.guided().filter(|_| is_due) else { return Ok(false) };
        let calm = trials.readings(BASELINE, Condition::NoFaults).pop();
        let mut rules = BTreeSet::new();
        for rule in Rule::ALL {
            rules.insert(shortened(rule.changes(self.space, calm), self.space, guided.guide_mut()));
        }
        rules.retain(|changes| !changes.is_empty() && self.space.is_valid(changes));
        if rules.is_empty() {
            return Ok(false);
        }
        for changes in &rules {
            self.remember(changes.clone(), [Some(0), None], "reuse");
        }
        if self.race(trials, &Vec::from_iter(rules))? {
            self.last_progress = trials.count();
        }
        self.share_population();
        self.record_step(trials);
        Ok(true)
    }
}

/// A rule in as few changes as a candidate can have: wider ones, and of these the most promising.
fn shortened(mut changes: Changes, space: &Space, variation: &Variation<'_>) -> Changes {
    loop {
        let is_shorter = |wider: &Changes| wider.len() < changes.len() && space.is_valid(wider);
        match variation.widened(&changes).into_iter().find(is_shorter) {
            Some(wider) => changes = wider,
            None => break,
        }
    }
    let mut changes = Vec::from_iter(changes);
    let promise = |(gene, _): &(usize, usize)| variation.weight(BASELINE, *gene);
    changes.shared_sort_by(|first, second| promise(second).total_cmp(&promise(first)));
    changes.into_iter().take(CHANGES_MAX).collect()
}

/// The leader with each of the most promising known changes that no candidate has had yet.
pub(super) fn known(
    trials: &Trials<'_>,
    variation: &Variation<'_>,
    history: &[Tried],
    leader: &Changes,
    seeds: &[Seed],
) -> Vec<Changes> {
    let space = &trials.plan.space;
    let tried = BTreeSet::from_iter(history.iter().flat_map(|tried| &tried.changes));
    let promise = |step: &Changes| {
        step.keys().map(|gene| variation.weight(leader, *gene)).fold(0.0, f64::max)
    };
    let sources = [
        (remedies_for_worst(trials, leader, seeds), REMEDIES),
        (groups(space), GROUPS),
        (ends(space), ENDS),
    ];
    let mut children = Vec::new();
    for (mut steps, count) in sources {
        steps.retain(|step| step.iter().any(|change| !tried.contains(&change)));
        let mut ranked = Vec::from_iter(steps.into_iter().map(|step| (promise(&step), step)));
        ranked.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));
        for (_, step) in ranked.into_iter().take(count) {
            let mut child = leader.clone();
            for (gene, value) in step {
                variation.replace(&mut child, gene, value);
            }
            children.push(child);
        }
    }
    children.retain(|child| child.len() <= CHANGES_MAX);
    children
}

/// The review's remedies for the services of the episodes in which the leader fails most.
fn remedies_for_worst(trials: &Trials<'_>, leader: &Changes, seeds: &[Seed]) -> BTreeSet<Changes> {
    let space = &trials.plan.space;
    let mut failures = Vec::new();
    for seed in seeds {
        let service = space.scenario.episode(*seed).and_then(|episode| episode.service);
        let errors = trials.reading(leader, *seed).map(|reading| reading.error_rate());
        failures.extend(errors.filter(|errors| *errors > 0.0).zip(service));
    }
    failures.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));
    let mut steps = BTreeSet::new();
    for (_, service) in failures.into_iter().take(WORST_EPISODES) {
        let name = &space.scenario.services[service.index()].name;
        for remedy in remedies::usual(trials.plan.inputs(), name) {
            steps.insert(as_changes(space, service.index(), &remedy));
        }
    }
    steps
}

/// A remedy by the widest genes that include its service, since the same fault strikes the others.
fn as_changes(space: &Space, service: usize, remedy: &Remedy) -> Changes {
    let mut changes = Changes::new();
    for (key, value) in &remedy.values {
        let fits = |(_, gene): &(usize, &Gene)| {
            gene.setting.is(*key)
                && gene.services.contains(&service)
                && gene.baseline != Some(*value)
        };
        let genes = space.searched().iter().enumerate().filter(fits);
        if let Some((position, gene)) = genes.max_by_key(|(_, gene)| gene.extent().len()) {
            changes.insert(position, gene.nearest_to(*value));
        }
    }
    changes
}

/// Each group of services with the value at a third of its range.
fn groups(space: &Space) -> BTreeSet<Changes> {
    let mut steps = BTreeSet::new();
    for (position, gene) in space.searched().iter().enumerate() {
        if !gene.group().is_empty() || gene.adds_second_replicas() {
            steps.insert(Changes::from([(position, (gene.values.len() - 1) / 3)]));
        }
    }
    steps
}

/// Each gene that no other covers, at both ends of its range. The ends of a timeout's range fail all
/// calls or none.
fn ends(space: &Space) -> BTreeSet<Changes> {
    let mut steps = BTreeSet::new();
    for (position, gene) in space.searched().iter().enumerate() {
        let is_timeout = matches!(gene.setting.values, Values::Timeouts);
        // Wider genes come later.
        if !is_timeout && !space.searched().iter().rev().any(|other| other.covers(gene)) {
            steps
                .extend([0, gene.values.len() - 1].map(|value| Changes::from([(position, value)])));
        }
    }
    steps
}
