//! The genes of a plan: the settings that `hms evolve` tries, as far as a push can change them.

use hms_evolve::algorithms::mixing::Remedies;
use hms_evolve::genome::ChangeList;
use hms_machine::planning::{Sighting, Trouble};
use hms_machine::sort::SharedSort;
use hms_settings::parameters::number;
use hms_settings::{CounterCase, Setting, Values, remedy_of, settings_of};
use hms_stack::optimizer::{OptimizerConfiguration, OptimizerScope};
use hms_stack::{Configuration, Value, document};

/// How promising a change is that no recent fault calls for, beside one that a fault does.
const UNCALLED_FOR: f64 = 0.05;

/// A setting, and the values that one step can reach.
#[derive(Clone, Debug)]
struct Gene {
    setting: &'static Setting,
    remedy: usize,
    values: Vec<Value>,
    /// For each value, whether the recent faults call for a change in its direction.
    is_called_for: Vec<bool>,
    /// The positions of the values, in the order in which they are tried.
    order: Vec<usize>,
    /// The position of the value that the nodes were installed with, if they have another now.
    installed: Option<usize>,
}

/// All genes of a plan. A candidate holds what it changes of the present configuration.
#[derive(Clone, Debug)]
pub(super) struct Genes<'a> {
    present: &'a Configuration,
    genes: Vec<Gene>,
    remedies: usize,
}

impl<'a> Genes<'a> {
    /// The genes of a configuration under these faults.
    pub(super) fn new(
        present: &'a Configuration,
        installed: &Configuration,
        faults: &[(f64, Sighting)],
    ) -> Self {
        let cases = cases_of(faults);
        let optimizer = &present.optimizer;
        let settings = settings_of(present);
        let mut remedies: Vec<&str> = Vec::new();
        let mut genes = Vec::new();

        let parameters = document::parameters(present).into_iter();
        for ((tunable, today), (_, first)) in parameters.zip(document::parameters(installed)) {
            let setting = settings.iter().find(|setting| setting.name == tunable.name);
            let Some(setting) = setting.filter(|_| optimizer.may_change(tunable.name)) else {
                continue;
            };
            let values = values_of(setting, [today, first], optimizer);

            // A fault calls for the way that leads away from the end which it punishes.
            let calls_for = |value: &Value| {
                setting.counter_cases(Some(*value), today).iter().any(|case| cases.contains(case))
            };
            let is_called_for: Vec<bool> = values.iter().map(calls_for).collect();

            let (name, _) = remedy_of(setting.name);
            remedies.extend(Some(name).filter(|name| !remedies.contains(name)));
            genes.push(Gene {
                setting,
                remedy: remedies.iter().position(|known| *known == name).unwrap_or(0),
                order: order_of(&values, today, &is_called_for),
                installed: values.iter().position(|value| *value == first),
                values,
                is_called_for,
            });
        }
        genes.retain(|gene| !gene.values.is_empty());
        Genes { present, genes, remedies: remedies.len() }
    }

    /// The candidate that undoes all earlier steps, as far as one step can.
    pub(super) fn as_installed(&self) -> ChangeList {
        let genes = self.genes.iter().enumerate();
        genes.filter_map(|(position, gene)| Some((position, gene.installed?))).collect()
    }

    /// The configuration of a candidate.
    pub(super) fn apply(&self, changes: &ChangeList) -> Configuration {
        let entry = |(position, value): (&usize, &usize)| {
            let gene = &self.genes[*position];
            (gene.setting.name.to_owned(), document::setting(gene.values[*value]))
        };
        document::apply(self.present, &changes.iter().map(entry).collect())
    }

    fn of_remedy(&self, remedy: usize) -> impl Iterator<Item = (usize, &Gene)> {
        self.genes.iter().enumerate().filter(move |(_, gene)| gene.remedy == remedy)
    }
}

impl Remedies for Genes<'_> {
    fn count(&self) -> usize {
        self.remedies
    }

    fn remedy_of(&self, gene: usize) -> usize {
        self.genes[gene].remedy
    }

    fn promise(&self, _: &ChangeList, remedy: usize) -> f64 {
        let weight = |(_, gene): (usize, &Gene)| {
            let is_called_for = gene.is_called_for.contains(&true) || gene.installed.is_some();
            gene.setting.weight * if is_called_for { 1.0 } else { UNCALLED_FOR }
        };
        self.of_remedy(remedy).map(weight).sum::<f64>().sqrt().max(f64::EPSILON)
    }

    fn mutants(&self, parent: &ChangeList, remedy: usize) -> Vec<ChangeList> {
        let mut ranked: Vec<(usize, ChangeList)> = Vec::new();
        let mut joint = parent.clone();
        for (position, gene) in self.of_remedy(remedy) {
            for (rank, value) in gene.order.iter().enumerate() {
                let mut mutant = parent.clone();
                mutant.insert(position, *value);
                ranked.push((rank, mutant));
            }
            joint.insert(position, gene.order[0]);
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
        self.apply(child).conflicts().is_empty().then(|| child.clone())
    }
}

/// The values that one step can reach from today's, among them the one that was installed.
fn values_of(
    setting: &Setting,
    [today, installed]: [Value; 2],
    optimizer: &OptimizerConfiguration,
) -> Vec<Value> {
    let mut offered = setting.candidates(Some(today));
    offered.push(installed);

    // The few settings of a component that the user has named are tried over their whole range.
    if optimizer.scope != OptimizerScope::All {
        let mut whole_range = *setting;
        whole_range.values = Values::Across;
        offered.extend(whole_range.candidates(Some(today)));
    }

    let mut values = Vec::new();
    for value in offered {
        let is_within_step = optimizer.within_step(&setting.tunable(), today, value) == value;
        if is_within_step && value != today && !values.contains(&value) {
            values.push(value);
        }
    }
    values
}

/// The order in which values are tried: those that are called for first, and the boldest first,
/// since a plan has few runs and a large gain is the easiest to tell from chance.
fn order_of(values: &[Value], today: Value, is_called_for: &[bool]) -> Vec<usize> {
    let bolder = |position: &usize| {
        let (Some(from), Some(to)) = (number(today), number(values[*position])) else { return 0 };
        let is_beyond = |other: f64| if to < from { other < to } else { other > to };
        values.iter().filter_map(|value| number(*value)).filter(|other| is_beyond(*other)).count()
    };
    let mut order: Vec<usize> = (0..values.len()).collect();
    order.shared_sort_by_key(|position| (!is_called_for[*position], bolder(position)));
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
