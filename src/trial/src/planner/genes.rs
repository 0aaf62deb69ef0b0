//! The genes of a plan: those of `hms evolve`, as far as one push can change them.

use std::collections::BTreeSet;
use std::sync::Arc;

use hms_evolve::algorithms::mixing::Remedies;
use hms_evolve::genome::ChangeList;
use hms_machine::change::Document;
use hms_machine::planning::{Sighting, Trouble};
use hms_machine::sort::SharedSort;
use hms_scenario::model::Scenario;
use hms_settings::parameters::number;
use hms_settings::{CounterCase, Key, Values, settings_of};
use hms_stack::optimizer::{OptimizerConfiguration, OptimizerScope};
use hms_stack::{Configuration, Value, document};

use crate::genes::space::{Gene, Space};
use crate::settings;

/// How promising a change is that no recent fault calls for, beside one that a fault does.
const UNCALLED_FOR: f64 = 0.25;

/// How a plan tries the values of a gene.
#[derive(Clone, Debug)]
struct Hints {
    remedy: usize,
    /// Whether the recent faults call for a change of it.
    is_called_for: bool,
    /// The positions of the values, in the order in which they are tried.
    order: Vec<usize>,
    /// The position of the value that the nodes were installed with, if they have another now.
    installed: Option<usize>,
}

/// All genes of a plan. A candidate holds what it changes of the present configuration.
#[derive(Clone, Debug)]
pub(super) struct Genes<'a> {
    pub(super) space: Space,
    present: &'a Configuration,
    /// For each gene of the space.
    hints: Vec<Hints>,
    remedies: usize,
}

impl<'a> Genes<'a> {
    /// The genes of a configuration in a `deployment`, under these faults.
    pub(super) fn new(
        deployment: &Arc<Scenario>,
        present: &'a Configuration,
        installed: &Configuration,
        faults: &[(f64, Sighting)],
    ) -> Self {
        let mut settings = settings_of(present);
        settings.retain(|setting| present.optimizer.may_change(setting.name));
        let mut space = Space::new(deployment, present, &settings, false);

        let all = std::mem::take(&mut space.genes);
        let (cases, mut remedies, mut hints) = (cases_of(faults), Vec::new(), Vec::new());
        for gene in all.iter().filter(|gene| has_own_place(gene, &all)) {
            // What is off stays off.
            let Some(today) = gene.baseline else { continue };
            let first = space.value_of(gene, installed);
            let values = values_of(gene, today, first, &present.optimizer);
            let mut gene = as_parameter(gene, &space, present).unwrap_or_else(|| gene.clone());
            gene.values = values;
            if gene.values.is_empty() {
                continue;
            }

            // A fault calls for the way that leads away from the end which it punishes.
            let calls_for = |value: &Value| {
                let punishing = gene.setting.counter_cases(Some(*value), today);
                punishing.iter().any(|case| cases.contains(case))
            };
            let is_called_for: Vec<bool> = gene.values.iter().map(calls_for).collect();

            remedies.extend(Some(gene.remedy()).filter(|remedy| !remedies.contains(remedy)));
            hints.push(Hints {
                remedy: remedies.iter().position(|known| *known == gene.remedy()).unwrap_or(0),
                is_called_for: is_called_for.contains(&true),
                order: order_of(&gene, today, &is_called_for),
                installed: first.and_then(|first| gene.position_of(first)),
            });
            space.genes.push(gene);
        }
        Genes { space, present, hints, remedies: remedies.len() }
    }

    /// The same genes, whose mutants have none of these `harmful` values.
    pub(super) fn without(&self, harmful: &BTreeSet<(usize, usize)>) -> Self {
        let mut genes = self.clone();
        for (position, hints) in genes.hints.iter_mut().enumerate() {
            hints.order.retain(|value| !harmful.contains(&(position, *value)));
        }
        genes
    }

    /// The candidate that undoes all earlier steps, as far as one step can.
    pub(super) fn as_installed(&self) -> ChangeList {
        let hints = self.hints.iter().enumerate();
        hints.filter_map(|(position, hints)| Some((position, hints.installed?))).collect()
    }

    /// What a push of a candidate sets.
    pub(super) fn document(&self, changes: &ChangeList) -> Document {
        let mut set = document::difference(self.present, &self.space.apply(changes));

        // A change brings along switches, which are mostly on already.
        for (scope, tunable, value) in document::overrides(&set.clone()) {
            let today =
                settings::effective(&self.space.scenario, self.present, &scope, tunable.name);
            if today == Some(value) {
                set.remove(&scope.name_of(tunable.name));
            }
        }
        set
    }

    /// The configuration of the nodes after that push.
    pub(super) fn apply(&self, changes: &ChangeList) -> Configuration {
        document::apply(self.present, &self.document(changes))
    }

    fn of_remedy(&self, remedy: usize) -> impl Iterator<Item = (usize, &Hints)> {
        self.hints.iter().enumerate().filter(move |(_, hints)| hints.remedy == remedy)
    }
}

impl Remedies for Genes<'_> {
    fn count(&self) -> usize {
        self.remedies
    }

    fn remedy_of(&self, gene: usize) -> usize {
        self.hints[gene].remedy
    }

    fn promise(&self, _: &ChangeList, remedy: usize) -> f64 {
        let promise = |(position, hints): (usize, &Hints)| {
            // The weights suit a long search. A plan has only one chance for each remedy.
            let weight = self.space.genes[position].setting.weight.sqrt().sqrt();
            let is_called_for = hints.is_called_for || hints.installed.is_some();
            if is_called_for { weight } else { UNCALLED_FOR * weight }
        };
        self.of_remedy(remedy).map(promise).fold(f64::EPSILON, f64::max)
    }

    fn mutants(&self, parent: &ChangeList, remedy: usize) -> Vec<ChangeList> {
        let mut ranked: Vec<(usize, ChangeList)> = Vec::new();
        let mut joint = parent.clone();
        for (position, hints) in self.of_remedy(remedy) {
            for (rank, value) in hints.order.iter().enumerate() {
                let mut mutant = parent.clone();
                mutant.insert(position, *value);
                ranked.push((rank, mutant));
            }
            joint.extend(hints.order.first().map(|value| (position, *value)));
        }

        // The settings of a remedy act together, so they first move together.
        ranked.insert(0, (0, joint));
        ranked.shared_sort_by_key(|(rank, _)| *rank);
        let mut mutants: Vec<ChangeList> = ranked.into_iter().map(|(_, mutant)| mutant).collect();
        mutants.retain(|mutant| mutant != parent);
        mutants.dedup();
        mutants
    }

    fn complete(&self, child: &ChangeList, _: &ChangeList, _: u32) -> Option<ChangeList> {
        self.space.is_valid(child).then(|| child.clone())
    }
}

/// Whether a plan uses a gene. Pushes have no order, so the scopes of a setting must not overlap: each
/// call has its own timeout and attempts, and any other setting has its widest genes.
fn has_own_place(gene: &Gene, all: &[Gene]) -> bool {
    if is_of_each_call(gene) {
        !all.iter().any(|other| gene.covers(other))
    } else {
        !all.iter().any(|other| other.covers(gene))
    }
}

fn is_of_each_call(gene: &Gene) -> bool {
    gene.setting.is(Key::Timeout) || gene.setting.is(Key::RetryAttempts)
}

/// A gene of all calls as one of the stack's parameter. An override would hide that from later pushes.
fn as_parameter(gene: &Gene, space: &Space, present: &Configuration) -> Option<Gene> {
    let name = gene.setting.name;
    let is_overridden = present.overrides.settings().any(|(_, own, _)| own == name);
    let is_parameter = document::parameter(present, name).is_some();
    (is_parameter && space.has_all_calls(gene) && !is_of_each_call(gene) && !is_overridden)
        .then(|| space.stack_gene(gene.setting))
}

/// The values that one step can reach from today's, among them the one that was installed.
fn values_of(
    gene: &Gene,
    today: Value,
    installed: Option<Value>,
    optimizer: &OptimizerConfiguration,
) -> Vec<Value> {
    let mut offered = gene.values.clone();
    offered.extend(installed);

    // The few settings of a component that the user has named are tried over their whole range.
    if optimizer.scope != OptimizerScope::All {
        let mut whole_range = *gene.setting;
        whole_range.values = Values::Across;
        offered.extend(whole_range.candidates(Some(today)));
    }

    let mut values = Vec::new();
    for value in offered {
        let is_within_step = optimizer.within_step(&gene.setting.tunable(), today, value) == value;
        if is_within_step && value != today && !values.contains(&value) {
            values.push(value);
        }
    }
    let amount = |value: &Value| number(*value).unwrap_or(0.0);
    values.shared_sort_by(|first, second| amount(first).total_cmp(&amount(second)));
    values
}

/// The order in which values are tried: the boldest first, since a plan has few runs and a large gain
/// is the easiest to tell from chance. The way that is called for leads, but both take turns: a fault
/// that recurs may reward the opposite of what a single one does.
///
/// Of timeouts the mildest come first, since a bold one seldom passes the gate.
fn order_of(gene: &Gene, today: Value, is_called_for: &[bool]) -> Vec<usize> {
    let values = &gene.values;
    let rank = |position: &usize| {
        let (Some(from), Some(to)) = (number(today), number(values[*position])) else { return 0 };
        let is_beyond = |other: f64| if to < from { other < to } else { other > to };
        let comes_before = |other: &f64| match gene.setting.is(Key::Timeout) {
            true => from.min(to) < *other && *other < from.max(to),
            false => is_beyond(*other),
        };
        values.iter().filter_map(|value| number(*value)).filter(comes_before).count()
    };
    let mut order: Vec<usize> = (0..values.len()).collect();
    order.shared_sort_by_key(|position| (rank(position), !is_called_for[*position]));
    order
}

/// The counter-cases that these faults resemble. Errors without faults come from load or network.
fn cases_of(faults: &[(f64, Sighting)]) -> Vec<CounterCase> {
    use CounterCase::*;
    let cases = |(_, sighting): &(f64, Sighting)| -> &[CounterCase] {
        match sighting.trouble {
            Trouble::Stall(..) if sighting.is_censored => &[Hang, Stall, Down],
            Trouble::Stall(..) => &[Stall, ServiceStall],
            Trouble::ProcessCrash(..) => &[Down],
            Trouble::HostPause(_) => &[HostPause],
            Trouble::HostLoss(_) => &[HostCrash],
        }
    };
    if faults.is_empty() {
        return vec![Stuck, Surge, SlowService, Errors];
    }
    faults.iter().flat_map(cases).copied().collect()
}
