//! The figures that only some runs have: those of each of several loads, and those of a script.

use std::collections::BTreeMap;

use hms_machine::statistics::ratio;
use hms_scenario::model::Scenario;
use hms_stack::Configuration;
use hms_stack::script::{Decision, PREFIX};

use super::reader::{latency, mean_latency};
use super::{Definition, ObjectiveKind, Observable, Unit};
use crate::Outcome;
use crate::overdue::AllRequests;

/// The objectives that each load has by itself.
const OF_LOADS: [ObjectiveKind; 5] = [
    ObjectiveKind::ClientLoss,
    ObjectiveKind::Goodput,
    ObjectiveKind::LatencyAllMean,
    ObjectiveKind::LatencyAllP50,
    ObjectiveKind::LatencyAllP99,
];

/// The end of the name of a figure that counts the calls of a function.
const CALLS: &str = ".calls";

/// Anything that a run measures: an objective, or a further figure.
#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    /// That of an objective, `load.NAME.OBJECTIVE` or `script.NAME`.
    pub name: String,
    /// The objective that it is; `None` for a further figure.
    pub kind: Option<ObjectiveKind>,
    /// The unit of its values.
    pub unit: Unit,
    /// Whether more is better.
    pub maximise: bool,
    /// What exactly is measured.
    pub help: &'static str,
}

impl From<&Definition> for Figure {
    fn from(&Definition { kind, name, unit, maximise, help, .. }: &Definition) -> Figure {
        Figure { name: name.to_owned(), kind: Some(kind), unit, maximise, help }
    }
}

impl From<ObjectiveKind> for Figure {
    fn from(kind: ObjectiveKind) -> Figure {
        kind.definition().into()
    }
}

impl Figure {
    /// The further figures of the runs of a scenario under a stack.
    pub fn further(scenario: &Scenario, stack: &Configuration) -> Vec<Figure> {
        let mut figures = Vec::new();
        for (_, load) in separate_loads(scenario) {
            figures.extend(OF_LOADS.map(|kind| Figure::of_load(name_of(load, kind), kind)));
        }

        for declared in stack.script.iter().flat_map(|script| script.figures()) {
            let (maximise, help) = (declared.maximise, declared.help);
            figures.push(Figure { maximise, help, ..Figure::of_script(declared.key.to_owned()) });
        }
        for decision in Decision::ALL.into_iter().filter(|one| stack.script_for(*one).is_some()) {
            let help = "How often this function of the script was called, whole run.";
            figures.push(Figure { help, ..Figure::of_script(calls_of(decision.function())) });
        }
        figures
    }

    /// The further figure of a name, as far as the name tells: only its script knows whether more
    /// of a script's figure is better.
    pub fn further_named(name: &str) -> Option<Figure> {
        if name.starts_with(PREFIX) {
            return Some(Figure::of_script(name.to_owned()));
        }
        Some(Figure::of_load(name.to_owned(), Figure::objective_of_load(name)?))
    }

    fn of_load(name: String, kind: ObjectiveKind) -> Figure {
        Figure { name, kind: None, ..kind.into() }
    }

    fn of_script(name: String) -> Figure {
        let help = "A figure of the script.";
        Figure { name, kind: None, unit: Unit::Count, maximise: false, help }
    }

    fn objective_of_load(name: &str) -> Option<ObjectiveKind> {
        let (_, objective) = name.strip_prefix("load.")?.rsplit_once('.')?;
        ObjectiveKind::named(objective).filter(|kind| OF_LOADS.contains(kind))
    }

    /// What a run observes of it.
    pub fn observed(&self) -> Observable {
        self.kind.map_or(Observable::Number, |kind| kind.definition().observed)
    }

    /// Whether it is the goodput, of all users or of one load.
    pub fn is_goodput(&self) -> bool {
        self.kind.or_else(|| Figure::objective_of_load(&self.name)) == Some(ObjectiveKind::Goodput)
    }

    /// The function of a script whose calls it counts, if it does.
    pub fn counted_function(&self) -> Option<&str> {
        self.name.strip_circumfix(PREFIX, CALLS)
    }

    /// Whether a name has the form of a further figure. That of an objective has no dot.
    pub fn is_further(name: &str) -> bool {
        name.starts_with("load.") || name.starts_with(PREFIX)
    }
}

impl Outcome {
    /// The values of those [further figures](Figure::further) that have one.
    pub fn further_figures(&self, scenario: &Scenario) -> BTreeMap<String, f64> {
        let of_script = self.recorder.script.figures();
        let mut values = BTreeMap::from_iter(of_script.map(|(name, mean)| (name.to_owned(), mean)));
        let decisions = self.recorder.script.decisions.iter();
        values.extend(decisions.map(|(function, count)| (calls_of(function), *count as f64)));

        let window = (scenario.run.duration - scenario.run.warmup).as_secs_f64();
        for (index, load) in separate_loads(scenario) {
            let requests = self.recorder.loads[index].requests;
            let mut all = AllRequests::default();
            all.add(scenario, &self.recorder, index);
            let ended = (requests.ended() + all.missing()) as f64;

            // In the order of `OF_LOADS`.
            let own = [
                ratio(ended - (requests.succeeded + requests.degraded) as f64, ended),
                ratio(requests.succeeded as f64, window),
                mean_latency(&all.latencies),
                latency(&all.latencies, 0.5),
                latency(&all.latencies, 0.99),
            ];
            let named = |(kind, value): (_, Option<f64>)| Some((name_of(load, kind), value?));
            values.extend(OF_LOADS.into_iter().zip(own).filter_map(named));
        }
        values
    }
}

/// The positions and names of the loads. The figures of a single one are the objectives.
fn separate_loads(scenario: &Scenario) -> impl Iterator<Item = (usize, &str)> {
    let names = scenario.loads.iter().map(|load| load.name.as_str());
    names.enumerate().filter(|_| scenario.loads.len() > 1)
}

fn calls_of(function: &str) -> String {
    format!("{PREFIX}{function}{CALLS}")
}

fn name_of(load: &str, kind: ObjectiveKind) -> String {
    format!("load.{load}.{}", kind.name())
}
