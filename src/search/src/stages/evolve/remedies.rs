//! The remedies of a system as the genetic algorithm sees them: which ones are promising, and how
//! each is added, adjusted, narrowed and softened.

use std::collections::{BTreeMap, BTreeSet};

use hms_evolve::algorithms::mixing::Remedies;
use hms_inputs::parameters::number;
use hms_machine::sort::SharedSort;
use hms_scenario::model::EpisodeKind;
use hms_settings::{Key, Values};
use hms_stack::Value;
use hms_study::outcomes::Reading;

use super::blame::Blame;
use crate::campaign::operators::Mutation;
use crate::genes::dial::Dial;
use crate::genes::rules::tail_of_responses;
use crate::genes::space::{Changes, Gene, Space};
use crate::rating::trials::BASELINE;
use crate::stress::counter_cases::includes;

/// The services at which a setting is tried alone, and from which it is taken away.
pub(super) const SERVICES_TRIED: usize = 3;
/// The timeouts that are tried for each callee, as multiples of its p99 without faults.
const TIMES_P99: [f64; 3] = [3.0, 8.0, 1.5];
/// The steps by which the first two settings of a remedy move together.
const JOINT_STEPS: [[isize; 2]; 5] = [[-1, 1], [-2, 2], [-1, -1], [-2, -2], [1, -1]];
/// The [doses](SystemRemedies::doses) with which they turn their mechanism on.
const JOINT_DOSES: [[usize; 2]; 5] = [[1, 0], [2, 0], [0, 0], [1, 1], [2, 1]];

/// The remedies of a search space.
#[derive(Clone)]
pub(crate) struct SystemRemedies<'a> {
    pub(super) space: &'a Space,
    /// The settings of each remedy.
    pub(super) dials: Vec<Vec<Dial<'a>>>,
    /// The remedy of each gene.
    remedy_of_gene: Vec<usize>,
    /// For each gene, the p99 of its slowest service without faults, in seconds.
    tails: Vec<f64>,
    /// For each gene, how likely it cures the failures of the leader.
    relevance: Vec<f64>,
    /// For each remedy, its mutations in a row that have changed no run.
    idle: Vec<u32>,
    /// Whether the causes of failures and the weights of the settings direct the mutations.
    is_directed: bool,
}

impl<'a> SystemRemedies<'a> {
    /// Groups the genes of a space into remedies. `calm` is the baseline's reading without faults.
    pub(crate) fn new(space: &'a Space, calm: Option<&Reading>) -> Self {
        let mut by_name: BTreeMap<&str, Vec<Dial<'a>>> = BTreeMap::new();
        for gene in &space.genes {
            by_name.entry(gene.remedy()).or_default();
        }

        let mut dials = Dial::all(space);
        dials.shared_sort_by_key(|dial| hms_settings::remedy_of(dial.setting().name));
        for dial in dials {
            by_name.entry(dial.widest().remedy()).or_default().push(dial);
        }

        // A remedy is known by the position of its name in alphabetical order.
        let position = |gene: &Gene| by_name.range(..gene.remedy()).count();
        let tail = |gene: &Gene| calm.map_or(0.0, |calm| tail_of_responses(gene, calm));
        SystemRemedies {
            is_directed: true,
            space,
            remedy_of_gene: space.genes.iter().map(position).collect(),
            tails: space.genes.iter().map(tail).collect(),
            relevance: vec![1.0; space.genes.len()],
            idle: vec![0; by_name.len()],
            dials: by_name.into_values().collect(),
        }
    }

    /// Directs the mutations to the failures of a new leader.
    pub(crate) fn blame(&mut self, blame: &Blame) {
        self.relevance = self.space.genes.iter().map(|gene| blame.relevance(gene)).collect();
        // What did nothing for the last leader may act beside the changes of this one.
        self.idle.iter_mut().for_each(|idle| *idle /= 2);
    }

    /// Notes whether a mutation of a remedy has changed any run.
    pub(crate) fn note_effect(&mut self, remedy: usize, has_acted: bool) {
        self.idle[remedy] = if has_acted { 0 } else { self.idle[remedy] + 1 };
    }

    /// A candidate without one remedy.
    pub(crate) fn without(&self, changes: &Changes, remedy: usize) -> Changes {
        let mut rest = changes.clone();
        rest.retain(|gene, _| self.remedy_of(*gene) != remedy);
        rest
    }

    /// Whether a candidate leaves the setting of a gene alone in some of the gene's places.
    pub(super) fn lacks(&self, changes: &Changes, gene: usize) -> bool {
        let own = &self.space.genes[gene];
        let present = changes.keys().map(|other| &self.space.genes[*other]);
        let same = present.filter(|other| other.setting.name == own.setting.name);
        let changed: BTreeSet<usize> = same.flat_map(Gene::extent).copied().collect();
        !own.extent().is_subset(&changed)
    }

    /// These changes with each setting that has one value set wherever it can have that value.
    pub(super) fn widest(&self, changes: &Changes) -> Changes {
        let mut wide = changes.clone();
        for dial in self.differing(changes, BASELINE).into_iter().flat_map(|at| &self.dials[at]) {
            let values = self.values_of(dial, changes);
            if let [value] = values[..] {
                wide = dial.replaced(&wide, dial.everywhere(value));
            }
        }
        wide
    }

    /// The different values that a candidate gives a setting.
    pub(super) fn values_of(&self, dial: &Dial<'_>, changes: &Changes) -> Vec<Value> {
        let mut values = Vec::new();
        for (gene, position) in dial.part(changes) {
            let value = self.space.genes[gene].values[position];
            if !values.contains(&value) {
                values.push(value);
            }
        }
        values
    }

    /// For each way to soften a remedy, the candidates along it, the nearest first.
    pub(crate) fn milder(&self, changes: &Changes, remedy: usize) -> Vec<Vec<Changes>> {
        let mut ways = Vec::new();
        for dial in &self.dials[remedy] {
            ways.extend(self.towards_baseline(dial, changes));

            // If two of its settings are too bold, softening one is not enough.
            let alone = dial.replaced(&self.without(changes, remedy), dial.part(changes));
            if alone != *changes && dial.is_ordered() {
                let further = self.towards_baseline(dial, &alone).into_iter();
                ways.extend(further.map(|way| [vec![alone.clone()], way].concat()));
            }
        }

        // Two settings may also move together. For example, more probes at shorter intervals take
        // as long, but one late answer no longer decides.
        ways.extend(self.joint_changes(changes, remedy).into_iter().map(|child| vec![child]));
        ways
    }

    /// The ways to soften one setting; none if the candidate leaves it alone.
    fn towards_baseline(&self, dial: &Dial<'_>, changes: &Changes) -> Vec<Vec<Changes>> {
        let Some((&position, &value)) = dial.part(changes).first_key_value() else {
            return Vec::new();
        };
        if !dial.is_ordered() {
            return vec![other_choices(dial, changes).collect()];
        }

        // Of a setting that is not set today, either end may be the mild one.
        let gene = &self.space.genes[position];
        let directions: &[isize] = match gene.baseline {
            None => &[1, -1],
            Some(_) if value < gene.values_below_baseline() => &[1],
            Some(_) => &[-1],
        };

        let way = |direction: &isize| {
            let is_on_same_side = |child: &Changes| {
                let below = gene.values_below_baseline();
                gene.baseline.is_none() || (child[&position] < below) == (value < below)
            };
            let next = |child: &Changes| dial.turned(child, *direction).filter(is_on_same_side);
            let mut way: Vec<Changes> = std::iter::successors(next(changes), next).collect();
            way.push(dial.replaced(changes, Changes::new()));
            way
        };
        directions.iter().map(way).collect()
    }

    /// For each setting that these kinds of fault punish if it is too low, the candidates with it
    /// one and two steps above the baseline's value. For example, a quick probe is safe under a
    /// stall if the restart waits long enough.
    pub(crate) fn safeguards(&self, changes: &Changes, kinds: &[EpisodeKind]) -> Vec<Vec<Changes>> {
        let guards = |dial: &&Dial<'_>| {
            let gene = dial.widest();
            gene.values_below_baseline() > 0 && is_punished(gene, 0, kinds)
        };
        let way = |dial: &Dial<'_>| {
            let reset = dial.replaced(changes, Changes::new());
            [1, 2].into_iter().filter_map(|steps| dial.turned(&reset, steps)).collect()
        };
        self.dials.iter().flatten().filter(guards).map(way).collect()
    }

    /// A candidate without the changes that these kinds of fault punish.
    pub(crate) fn unexposed(&self, changes: &Changes, kinds: &[EpisodeKind]) -> Changes {
        let mut rest = changes.clone();
        rest.retain(|gene, value| !is_punished(&self.space.genes[*gene], *value, kinds));
        self.space.valid_part(&rest)
    }

    /// The candidate with a remedy at fewer services: at all but one, or at only one. `suspect` is
    /// the first to lose it.
    pub(crate) fn narrowed(
        &self,
        changes: &Changes,
        remedy: usize,
        suspect: Option<usize>,
    ) -> Vec<Changes> {
        let mut changed: BTreeSet<usize> = BTreeSet::new();
        for gene in self.part(changes, remedy).keys().map(|gene| &self.space.genes[*gene]) {
            changed.extend(gene.services.iter().filter(|_| gene.scope.is_some()));
        }
        let mut services = self.failing_services(&self.dials[remedy]);
        services.retain(|service| changed.contains(service) && changed.len() > 1);
        services.shared_sort_by_key(|service| Some(*service) != suspect);

        let restricted = |keep: &dyn Fn(usize) -> bool| {
            let dials = self.dials[remedy].iter();
            dials.fold(changes.clone(), |child, dial| dial.restricted(&child, &keep))
        };
        let mut children = Vec::new();
        for &service in services.iter().take(SERVICES_TRIED) {
            children.push(restricted(&|other| other == service));
            children.push(restricted(&|other| other != service));
        }
        children
    }

    /// The services that have genes of their own, those first whose failures these settings cure.
    pub(super) fn failing_services(&self, dials: &[Dial<'_>]) -> Vec<usize> {
        let mut genes: Vec<(usize, &Gene)> = dials.iter().flat_map(Dial::genes).collect();
        genes.retain(|(_, gene)| gene.scope.is_some() && gene.services.len() == 1);
        genes.shared_sort_by(|(first, _), (second, _)| {
            self.relevance[*second].total_cmp(&self.relevance[*first])
        });

        let mut seen = BTreeSet::new();
        let services = genes.into_iter().flat_map(|(_, gene)| gene.services.iter().copied());
        services.filter(|service| seen.insert(*service)).collect()
    }

    /// The values of a gene in the order in which they are tried, on both sides of the baseline's.
    fn doses(&self, position: usize) -> Vec<Value> {
        let gene = &self.space.genes[position];
        if matches!(gene.values[0], Value::Switch(_) | Value::Choice(_)) {
            // The table lists the more refined choices last.
            return gene.values.iter().rev().copied().collect();
        }

        let (below, above) = gene.values.split_at(gene.values_below_baseline());
        let mut below: Vec<Value> = below.iter().rev().copied().collect();
        // A timeout below the tail of the response times fails healthy calls.
        if matches!(gene.setting.values, Values::Timeouts) {
            below.retain(|value| number(*value) >= Some(self.tails[position]));
        }
        interleaved(vec![coarse_to_fine(&below), coarse_to_fine(above)])
    }

    /// The ways to change a setting that the parent leaves alone: as a policy, everywhere, or at one
    /// service.
    pub(super) fn additions(&self, dial: &Dial<'_>, parent: &Changes) -> Vec<Changes> {
        let doses = self.doses(dial.widest_position());
        let under = |policy| doses.iter().map(|value| dial.under(policy, *value)).collect();
        let mut lists: Vec<Vec<Changes>> = self.space.policies.iter().map(under).collect();
        lists.insert(
            lists.len().min(1),
            doses.iter().map(|value| dial.everywhere(*value)).collect(),
        );

        // The services that this gene leaves out would not work with a second replica.
        if dial.widest().adds_second_replicas() {
            lists = vec![vec![Changes::from([(dial.widest_position(), 0)])]];
        }
        if dial.setting().is(Key::Timeout) && self.space.policies.is_empty() {
            lists.push(TIMES_P99.map(|times| self.timeouts_by_callee(dial, times)).to_vec());
        }

        // Episodes affect every service, so a change at one of them gains little. It is tried last.
        let local = interleaved(self.at_single_services(dial));
        let mut parts = if self.space.scenario.episodes.is_some() {
            [interleaved(lists), local].concat()
        } else {
            interleaved([lists, vec![local]].concat())
        };

        parts.retain(|part| !part.is_empty());
        parts.into_iter().map(|part| dial.replaced(parent, part)).collect()
    }

    /// For each of the services that fail most, the values of a setting there.
    pub(super) fn at_single_services(&self, dial: &Dial<'_>) -> Vec<Vec<Changes>> {
        let services = self.failing_services(std::slice::from_ref(dial));
        let lists = services.into_iter().take(SERVICES_TRIED).map(|at| self.at_service(dial, at));
        lists.collect()
    }

    /// The values of a setting at one service, in the order in which they are tried.
    pub(super) fn at_service(&self, dial: &Dial<'_>, service: usize) -> Vec<Changes> {
        let is_there = |gene: &Gene| gene.services.iter().eq([&service]);
        let own = dial.genes().find(|(_, gene)| gene.scope.is_some() && is_there(gene));
        let doses = own.map(|(position, _)| self.doses(position)).unwrap_or_default();
        let there = |value| dial.cover(|gene| gene.position_of(value).filter(|_| is_there(gene)));
        doses.into_iter().map(there).collect()
    }

    /// For each callee, the shortest timeout of at least so many times its p99.
    fn timeouts_by_callee(&self, dial: &Dial<'_>, times: f64) -> Changes {
        dial.cover(|gene| {
            let (position, _) = dial.genes().find(|(_, other)| std::ptr::eq(*other, gene))?;
            let wanted = Some(times * self.tails[position]);
            let value = gene.values.iter().position(|value| number(*value) >= wanted)?;
            (gene.services.len() == 1 && value < gene.values_below_baseline()).then_some(value)
        })
    }

    /// The ways to adjust a setting that the parent has changed: its values, and its places.
    pub(super) fn adjustments(&self, dial: &Dial<'_>, parent: &Changes) -> Vec<Changes> {
        let present = dial.part(parent);
        let turned =
            [-1, 1, -2, 2, -4, 4].into_iter().filter_map(|steps| dial.turned(parent, steps));
        let values = turned.chain(other_choices(dial, parent)).collect();

        // Besides its value, the places in which the setting is changed can vary.
        let mut places = Vec::new();
        for (&gene, &value) in &present {
            let value = self.space.genes[gene].values[value];
            let policies = self.space.policies.iter().map(|policy| dial.under(policy, value));
            let parts = policies.filter(|part| !part.is_empty()).chain([dial.everywhere(value)]);
            places.extend(parts.map(|part| dial.replaced(parent, part)));
            places.extend(self.shorter_below(dial, gene, value).map(|part| with(parent, part)));
        }
        for (&gene, &value) in present.iter().filter(|_| present.len() > 1) {
            // The other places may hold this one back, as a caller's timeout does its callee's.
            let alone = dial.replaced(parent, Changes::from([(gene, value)]));
            places.extend(dial.turned(&alone, 1));

            let last = self.space.genes[gene].values.len() - 1;
            for next in [value.saturating_sub(1), last.min(value + 1)] {
                places.push(with(parent, Changes::from([(gene, next)])));
            }
        }
        interleaved(vec![values, places])
    }

    /// The timeout of a policy, halved for each narrower one. A retry further down then has its turn
    /// before the one above it repeats the whole call.
    fn shorter_below(
        &self,
        dial: &Dial<'_>,
        gene: usize,
        value: Value,
    ) -> impl Iterator<Item = Changes> {
        let wide = &self.space.genes[gene];
        let half = number(value).filter(|_| matches!(wide.setting.values, Values::Timeouts));
        let half = half.map(|seconds| wide.values[wide.nearest(seconds / 2.0)]);
        let parts =
            self.space.policies.iter().filter_map(move |policy| Some(dial.under(policy, half?)));
        parts.filter(|part| {
            !part.is_empty() && part.keys().all(|narrow| wide.covers(&self.space.genes[*narrow]))
        })
    }

    /// The parent with two settings of a remedy changed together.
    pub(super) fn joint_changes(&self, parent: &Changes, remedy: usize) -> Vec<Changes> {
        let [first, second, ..] = &self.dials[remedy][..] else { return Vec::new() };
        if first.widest().baseline.is_some() || !first.part(parent).is_empty() {
            let step = |[by_first, by_second]: [isize; 2]| {
                second.turned(&first.turned(parent, by_first)?, by_second)
            };
            return JOINT_STEPS.into_iter().filter_map(step).collect();
        }

        // The mechanism is off, so there are no values to step from.
        let dose = |dial: &Dial<'_>, changes: &Changes, rank: usize| {
            let value = *self.doses(dial.widest_position()).get(rank)?;
            Some(dial.replaced(changes, dial.everywhere(value)))
        };
        let both = |[of_first, of_second]: [usize; 2]| {
            dose(second, &dose(first, parent, of_first)?, of_second)
        };
        JOINT_DOSES.into_iter().filter_map(both).collect()
    }

    /// Adds what a new change needs, and if asked what it often goes with.
    fn accompany(&self, changes: &mut Changes, gene: usize, with_companions: bool) {
        let setting = self.space.genes[gene].setting;
        self.set_beside(changes, gene, &self.space.genes[gene].needs);
        if with_companions {
            self.set_beside(changes, gene, setting.goes_with);
        }

        // A condition for a retry does nothing where a call has one attempt.
        let attempts = Key::RetryAttempts.name();
        if setting.is_retry_condition()
            && self.space.holds(changes, gene, attempts, Value::Integer(1))
        {
            self.set_beside(changes, gene, &[(attempts, Value::Integer(3))]);
        }
        if self.space.multiplies_attempts(changes) {
            self.set_beside(changes, gene, &[(attempts, Value::Integer(2))]);
        }
    }

    /// Adds the changes by which other settings get these values on the calls of `gene`.
    fn set_beside(&self, changes: &mut Changes, gene: usize, others: &[(&'static str, Value)]) {
        for (name, value) in others {
            if !self.space.holds(changes, gene, name, *value)
                && let Some(other) = self.space.beside(gene, name)
                && let Some(position) = self.space.genes[other].position_of(*value)
            {
                changes.retain(|narrow, _| {
                    !self.space.genes[other].covers(&self.space.genes[*narrow])
                });
                changes.insert(other, position);
            }
        }
    }
}

impl SystemRemedies<'_> {
    /// The same with the mutation that a campaign names.
    pub(super) fn mutating(self, mutation: Option<Mutation>) -> Self {
        SystemRemedies { is_directed: mutation != Some(Mutation::Undirected), ..self }
    }
}

impl Remedies for SystemRemedies<'_> {
    fn count(&self) -> usize {
        self.dials.len()
    }

    fn remedy_of(&self, gene: usize) -> usize {
        self.remedy_of_gene[gene]
    }

    fn promise(&self, parent: &Changes, remedy: usize) -> f64 {
        // A remedy that helps is as worth adjusting as a sure cure is worth trying.
        if !self.is_directed || parent.keys().any(|gene| self.remedy_of(*gene) == remedy) {
            return 1.0;
        }

        let of_dial = |dial: &Dial<'_>| {
            let weights =
                dial.genes().map(|(position, gene)| gene.weight * self.relevance[position]);
            dial.setting().weight * weights.fold(0.0, f64::max)
        };
        let expected: f64 = self.dials[remedy].iter().map(of_dial).sum();

        // The table's weights span four orders of magnitude, and are only a guess. The fourth root
        // lets the first mutation of an unlikely remedy come before the tenth of a likely one.
        expected.sqrt().sqrt().max(f64::EPSILON) / f64::from(1 + self.idle[remedy])
    }

    fn mutants(&self, parent: &Changes, remedy: usize) -> Vec<Changes> {
        let mut lists = Vec::new();
        for dial in &self.dials[remedy] {
            let is_changed = !dial.part(parent).is_empty();
            lists.push(if is_changed {
                // A service that still fails may need a value of its own.
                let local = interleaved(self.at_single_services(dial)).into_iter();
                let local = local.map(|part| with(parent, part));
                self.adjustments(dial, parent).into_iter().chain(local).collect()
            } else {
                self.additions(dial, parent)
            });
        }

        lists.insert(lists.len().min(1), self.joint_changes(parent, remedy));
        let removed = self.without(parent, remedy);
        lists.push([vec![removed], self.narrowed(parent, remedy, None)].concat());

        // Interleaving gives each kind of mutation its first try before any gets a second.
        let mut seen = BTreeSet::from([parent.clone()]);
        for list in &mut lists {
            list.retain(|mutant| seen.insert(mutant.clone()));
        }
        interleaved(lists)
    }

    fn complete(&self, child: &Changes, parent: &Changes, tries: u32) -> Option<Changes> {
        // A change that reaches further needs there what it has needed so far.
        let is_new = |gene: &&usize| self.lacks(parent, **gene);
        let accompanied = |with_companions: bool| {
            let mut changes = child.clone();
            for gene in child.keys().filter(is_new) {
                self.accompany(&mut changes, *gene, with_companions);
            }
            changes
        };

        // Companions often help, but may do harm. So a mutation has them on every other try.
        let mut forms = [tries.is_multiple_of(2), false].into_iter().map(accompanied);
        let changes = forms
            .find(|changes| self.space.is_valid(changes))
            .unwrap_or_else(|| self.space.valid_part_beside(child, parent));

        // A child with the parent's effective settings would only repeat its trials. With fewer
        // changes it is still worth having, since its price is lower.
        let is_same = changes.len() >= parent.len() && self.space.are_equivalent(&changes, parent);
        (!is_same && self.space.is_valid(&changes)).then_some(changes)
    }
}

/// Whether one of these kinds of fault is a counter-case of a gene's value at this position.
fn is_punished(gene: &Gene, value: usize, kinds: &[EpisodeKind]) -> bool {
    let cases = gene.setting.counter_cases(gene.baseline, gene.values[value]);
    cases.iter().any(|case| kinds.iter().any(|kind| includes(*case, *kind)))
}

/// A candidate with further changes.
pub(super) fn with(parent: &Changes, part: Changes) -> Changes {
    parent.clone().into_iter().chain(part).collect()
}

/// A candidate with each other value of a choice, in all places; nothing for a number.
fn other_choices(dial: &Dial<'_>, changes: &Changes) -> impl Iterator<Item = Changes> {
    let values = dial.widest().values.iter().rev().filter(|_| !dial.is_ordered());
    let children = values.map(|value| dial.replaced(changes, dial.everywhere(*value)));
    children.filter(move |child| child != changes)
}

/// The first item of each list, then the second of each, and so on.
fn interleaved<T>(lists: Vec<Vec<T>>) -> Vec<T> {
    let mut ranked: Vec<(usize, T)> =
        lists.into_iter().flat_map(|list| list.into_iter().enumerate()).collect();
    ranked.shared_sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, item)| item).collect()
}

/// Values that lead away from the baseline's, in an order that covers their range early: the
/// middle, the far end, and then the middles of ever smaller parts.
fn coarse_to_fine(values: &[Value]) -> Vec<Value> {
    let Some(last) = values.len().checked_sub(1) else { return Vec::new() };
    let mut order = vec![last / 2, last];
    let mut parts = 4;
    while parts <= 4 * values.len() {
        order.extend((1..parts).step_by(2).rev().map(|part| part * values.len() / parts));
        parts *= 2;
    }

    let mut seen = BTreeSet::new();
    order.into_iter().filter(|position| seen.insert(*position)).map(|at| values[at]).collect()
}
