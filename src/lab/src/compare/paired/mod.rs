//! Compares two configurations: which is better in each objective, and whether that is significant.
//!
//! A [`Side`] holds the results of one configuration, by scenario and seed: read from folders of
//! runs and campaigns ([`open`]), or run for the purpose ([`measure`]). [`compare`] takes paired
//! differences (see [`hms_study::paired_comparison`]).
//!
//! **Contract.** Runs are paired by scenario and seed; those that only one side has are counted and
//! left out. Nothing depends on threads or the order of rows.

mod sides;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use hms_inputs::parameters::parameters;
use hms_machine::Seed;
use hms_stack::script::{self, Script};
use hms_stack::{Configuration, Tunable, Value};
use hms_study::outcomes::difference::Question;
use hms_study::paired_comparison::{Entry, together};
use hms_study::trials::Measured;
use hms_trial::{Figure, ObjectiveKind};

pub use hms_study::outcomes::difference::{LEVEL, pairs_min};
pub use hms_study::paired_comparison::{Better, Compared, against};
pub use sides::{Measurement, SideError, measure, open, stack, stack_file};

/// The key that pairs runs: the name of a scenario, and a seed.
pub type RunKey = (String, Seed);

/// The results of one side.
#[derive(Clone, Debug)]
pub struct Side {
    /// Its name.
    pub name: String,
    /// Its stack configuration.
    pub stack: Configuration,
    /// Values of the scenario that a campaign has set.
    pub settings: BTreeMap<String, String>,
    /// Digest of each scenario's text.
    pub texts: BTreeMap<String, String>,
    /// Whether the seeds draw episodes.
    pub has_episodes: bool,
    /// By scenario and seed.
    pub runs: BTreeMap<RunKey, Measured>,
    /// The figures of the loads and the script in these runs, by name.
    pub further: BTreeMap<RunKey, BTreeMap<String, f64>>,
    /// Whether users noticed each fault of these runs, where that is known.
    pub noticed: BTreeMap<RunKey, Vec<bool>>,
    /// Objectives that were not measured when its results were written.
    pub unknown: Vec<&'static str>,
}

impl Side {
    /// What one of its runs has measured of a figure.
    fn entry(&self, figure: &Figure, key: &RunKey) -> Entry {
        let run = &self.runs[key];
        match figure.kind {
            Some(kind) => Entry::of(kind.definition(), run),
            None if run.is_err() => Entry::Failed,
            None => {
                let value = self.further.get(key).and_then(|values| values.get(&figure.name));
                Entry::of_further(value.copied())
            }
        }
    }

    /// The figures of its loads and its script that any of its runs has measured.
    pub fn further_figures(&self) -> Vec<Figure> {
        let names: BTreeSet<&String> = self.further.values().flat_map(BTreeMap::keys).collect();
        let declared = || self.stack.script.iter().flat_map(Script::figures);
        let figure = |name: &String| {
            let figure = Figure::further_named(name)?;
            let maximise = declared().find(|own| own.key == name).map(|own| own.maximise);
            Some(Figure { maximise: maximise.unwrap_or(figure.maximise), ..figure })
        };
        names.into_iter().filter_map(figure).collect()
    }
}

/// Something in which the sides differ.
#[derive(Clone, Debug, PartialEq)]
pub struct Difference {
    /// The parameter, or the path in the scenario.
    pub name: String,
    /// What the first side has.
    pub first: String,
    /// What the second has.
    pub second: String,
}

/// The comparison of two sides.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// Parameters and settings in which the configurations differ.
    pub differences: Vec<Difference>,
    /// Scenarios of one name that are not the same text.
    pub scenarios: Vec<String>,
    /// Runs that both sides have.
    pub pairs: usize,
    /// Runs of the first side only, and of the second only.
    pub left_out: (usize, usize),
    /// Runs that failed on either side, with the reason.
    pub failures: Vec<(RunKey, String)>,
    /// Requested objectives that are missing in one side's results. Such results are older, and
    /// define other objectives differently.
    pub unknown: Vec<&'static str>,
    /// By objective, in the order of the request, without those.
    pub objectives: Vec<Compared>,
}

/// Whether the sum of these objectives is significantly higher on the second side.
pub(crate) fn is_higher(first: &Side, second: &Side, kinds: &[ObjectiveKind]) -> bool {
    let sum = |run: &Measured| {
        kinds.iter().map(|kind| kind.value_in(run.as_ref().ok()?)).sum::<Option<f64>>()
    };
    let pairs =
        first.runs.iter().filter_map(|(key, run)| sum(run).zip(sum(second.runs.get(key)?)));
    let difference = Question::rise(&pairs.collect::<Vec<_>>()).alone();
    difference.is_significant() && difference.interval.is_some_and(|rise| rise.estimate > 0.0)
}

/// Compares two sides in these objectives; `None` if they have no scenario and seed in common.
pub fn compare(first: &Side, second: &Side, objectives: &[Figure]) -> Option<Comparison> {
    let mut keys = Vec::new();
    let mut failures = Vec::new();
    for (key, first_run) in &first.runs {
        let Some(second_run) = second.runs.get(key) else { continue };
        keys.push(key);
        if let Some(reason) = first_run.as_ref().err().or(second_run.as_ref().err()) {
            failures.push((key.clone(), reason.clone()));
        }
    }
    let pairs = keys.len();
    if pairs == 0 {
        return None;
    }

    let mut unknown = Vec::new();
    let mut asked = Vec::new();
    for figure in objectives {
        let mut lacking = first.unknown.iter().chain(&second.unknown);
        if let Some(name) = lacking.find(|name| **name == figure.name) {
            unknown.push(*name);
        } else {
            let entries =
                keys.iter().map(|key| [first, second].map(|side| side.entry(figure, key)));
            asked.push((figure.clone(), entries.collect()));
        }
    }

    let mut objectives = together(asked);
    if first.has_episodes || second.has_episodes {
        for mean in objectives.iter_mut().flat_map(|compared| &mut compared.means).flatten() {
            *mean = hms_study::pooling::of_episodes(*mean);
        }
    }

    let scenarios = first
        .texts
        .iter()
        .filter(|(name, text)| second.texts.get(*name).is_some_and(|other| other != *text));
    Some(Comparison {
        differences: differences(first, second),
        scenarios: scenarios.map(|(name, _)| name.clone()).collect(),
        pairs,
        left_out: (first.runs.len() - pairs, second.runs.len() - pairs),
        failures,
        unknown,
        objectives,
    })
}

/// The parameters in which two stack configurations differ, in the order of their declaration.
pub fn differing(first: &Configuration, second: &Configuration) -> Vec<Difference> {
    let built_in = parameters(&Configuration { script: None, ..first.clone() });
    let mut differences = differing_values(built_in, parameters(second));
    differences.extend(differing_scripts(first, second));
    differences.extend(differing_overrides(first, second));
    differences
}

/// The scripts if their texts differ, or else the values of their parameters.
fn differing_scripts(first: &Configuration, second: &Configuration) -> Vec<Difference> {
    let scripts = [first, second].map(|stack| stack.script.as_ref());
    if scripts[0].map(Script::source) != scripts[1].map(Script::source) {
        let [first, second] = scripts.map(|script| script.map_or("none", Script::name).to_owned());
        let second = if first == second { format!("another {second}") } else { second };
        return vec![Difference { name: script::FILE.to_owned(), first, second }];
    }
    let [first, second] = scripts.map(|script| script.map(script::parameters).unwrap_or_default());
    differing_values(first, second)
}

/// Of two lists that begin with the same parameters.
fn differing_values(
    first: Vec<(Tunable, Value)>,
    second: Vec<(Tunable, Value)>,
) -> Vec<Difference> {
    let pairs = first.into_iter().zip(second).filter(|(first, second)| first != second);
    let differences = pairs.map(|((tunable, first), (_, second))| Difference {
        name: tunable.name.to_owned(),
        first: first.to_string(),
        second: second.to_string(),
    });
    differences.collect()
}

/// The settings of overrides that only one stack has, or that they have with other values.
fn differing_overrides(first: &Configuration, second: &Configuration) -> Vec<Difference> {
    let named = |stack: &Configuration| -> BTreeMap<String, String> {
        stack
            .overrides
            .settings()
            .map(|(scope, name, value)| (format!("{scope}: {name}"), value.to_string()))
            .collect()
    };
    let first = named(first);
    let second = named(second);
    let names: BTreeSet<&String> = first
        .keys()
        .chain(second.keys())
        .filter(|name| first.get(*name) != second.get(*name))
        .collect();
    let value_text = |settings: &BTreeMap<String, String>, name: &String| {
        settings.get(name).map_or("no override", String::as_str).to_owned()
    };
    names
        .into_iter()
        .map(|name| Difference {
            name: name.clone(),
            first: value_text(&first, name),
            second: value_text(&second, name),
        })
        .collect()
}

/// Parameters first, then what campaigns have set in the scenarios.
fn differences(first: &Side, second: &Side) -> Vec<Difference> {
    let stacks = differing(&first.stack, &second.stack).into_iter();
    let paths: BTreeSet<&String> = first.settings.keys().chain(second.settings.keys()).collect();
    let value_text = |side: &Side, path: &str| {
        side.settings.get(path).cloned().unwrap_or_else(|| "as in the file".to_owned())
    };
    let settings =
        paths.into_iter().filter(|path| first.settings.get(*path) != second.settings.get(*path));
    let settings = settings.map(|path| Difference {
        name: path.clone(),
        first: value_text(first, path),
        second: value_text(second, path),
    });
    stacks.chain(settings).collect()
}
