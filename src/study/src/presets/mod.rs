//! Presets: the defaults of other systems, compared on one's own scenario.
//!
//! A [`Preset`] is a stack configuration with a name, read from a file; our default and the stack
//! switched off are two more. All run on the same seeds ([`crate::trials`]), so that differences to
//! the default are taken seed by seed (common random numbers), and [`rank`] answers *which default
//! will hurt me?* by [`crate::paired_comparison`].
//!
//! **Contract.** A trial that fails counts as not measured and is listed. A preset hurts in an
//! objective if it is significantly worse than the default there, after correction for all presets
//! and objectives asked about.

mod causes;
mod files;
mod reference;
pub mod scenarios;
#[cfg(test)]
mod tests;

use std::path::PathBuf;

use hms_evolve::proof::bootstrap::Interval;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_stack::balancing::BalancingChoice;
use hms_stack::{Configuration, Tunable, Value, Visitor};
use hms_trial::{Definition, ObjectiveKind};

use crate::paired_comparison::{Better, Compared, against};
use crate::trials::{Measured, pool_of};
use hms_evolve::proof::Estimate;

pub use crate::objectives::named as objective;
pub use causes::{Cause, causes};
pub use files::{PresetError, check, find_folder, load_files, load_folder, unique};
pub use reference::reference;

/// The name of our own default.
pub const DEFAULT: &str = "default";

/// The name of the stack with every component switched off.
pub const OFF: &str = "off";

/// Objectives in which a preset may hurt.
pub const JUDGED: [&str; 6] = [
    ObjectiveKind::ClientLoss.name(),
    ObjectiveKind::ClientOutage.name(),
    ObjectiveKind::DetectionP99.name(),
    ObjectiveKind::RecoveryP95.name(),
    ObjectiveKind::FalseAlarms.name(),
    ObjectiveKind::Goodput.name(),
];

/// The default objective for the ranking: clients come first.
pub const FIRST: &str = ObjectiveKind::ClientLoss.name();

/// The share of requests with a fallback response. They count as successes, so every comparison
/// shows it beside the error rate.
pub const FALLBACKS: &str = ObjectiveKind::Degraded.name();

/// A stack configuration with a name.
#[derive(Clone, Debug, PartialEq)]
pub struct Preset {
    /// The name of its file, without the ending; or [`DEFAULT`], or [`OFF`].
    pub name: String,
    /// Its file.
    pub path: Option<PathBuf>,
    /// Its settings.
    pub stack: Configuration,
}

/// A preset's results beside the default's.
#[derive(Clone, Debug)]
pub struct Ranked {
    /// Its place among the presets that were measured.
    pub preset: usize,
    /// Trials that ended well.
    pub measured: usize,
    /// Why the others did not.
    pub failures: Vec<(Seed, String)>,
    /// Mean of every objective, in the order of [`hms_trial::DEFINITIONS`]; `None` where no trial gave one.
    pub means: Vec<Option<Estimate>>,
    /// The default, which comes first, compared with it: in the objective that ranks, and in those
    /// that are [`JUDGED`]; empty for the default itself.
    pub compared: Vec<Compared>,
    /// The objectives in which it hurts.
    pub hurts: Vec<Hurt>,
}

/// An objective in which a preset is worse than the default.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Hurt {
    /// The objective.
    pub objective: &'static Definition,
    /// By how much: preset minus default; `None`: the default gives a value and the preset never
    /// does (it detects or recovers nothing).
    pub difference: Option<Interval>,
}

/// Whether a preset hurts, as far as the seeds show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Harm {
    /// It is significantly worse than the default in an objective.
    Significant,
    /// It is significantly as good or better in all objectives that are [`JUDGED`].
    Excluded,
    /// Neither can be shown with these seeds.
    Inconclusive,
}

impl Ranked {
    /// Whether it hurts; `None` for the default itself.
    pub fn harm(&self) -> Option<Harm> {
        let mut judged =
            self.compared.iter().filter(|compared| is_judged(&compared.objective.name)).peekable();
        judged.peek()?;
        // If neither ever gives a value, there is nothing to compare.
        let harmless = |compared: &Compared| {
            matches!(compared.better, Better::Second | Better::Same)
                || (compared.pairs == 0 && self.measured > 0)
        };
        Some(match (self.hurts.is_empty(), judged.all(harmless)) {
            (false, _) => Harm::Significant,
            (true, true) => Harm::Excluded,
            (true, false) => Harm::Inconclusive,
        })
    }
}

/// Our default, and the stack switched off.
pub fn ours() -> [Preset; 2] {
    let preset = |name: &str, stack| Preset { name: name.to_owned(), path: None, stack };
    [preset(DEFAULT, Configuration::default()), preset(OFF, switched_off())]
}

/// The default configuration with every component off.
pub fn switched_off() -> Configuration {
    struct Off;
    impl Visitor for Off {
        fn visit(&mut self, tunable: &Tunable, value: &mut Value) {
            if tunable.name.ends_with(".enabled") {
                *value = Value::Switch(false);
            }
        }
    }
    let mut stack = Configuration::default();
    stack.walk(&mut Off);
    stack.balancing.choice = BalancingChoice::Random;
    stack
}

/// Compares every preset with the one called [`DEFAULT`] and sorts them by `objective`, best first;
/// those without a value come last, and equal ones in the order given.
///
/// # Panics
/// If none is called [`DEFAULT`], or the lists do not fit together.
pub fn rank(
    presets: &[Preset],
    seeds: &[Seed],
    measured: &[Vec<Measured>],
    objective: &Definition,
) -> Vec<Ranked> {
    assert_eq!(presets.len(), measured.len(), "every preset was measured");
    let default = presets
        .iter()
        .position(|preset| preset.name == DEFAULT)
        .expect("the default is among the presets");
    let runs_of = |place: usize| -> Vec<&Measured> { measured[place].iter().collect() };
    let others: Vec<Vec<&Measured>> =
        (0..presets.len()).filter(|&place| place != default).map(runs_of).collect();
    let mut comparisons = against(&runs_of(default), &others, &asked(objective));
    // The default is not compared with itself.
    comparisons.insert(default, Vec::new());
    let mut ranked = Vec::new();
    for (place, compared) in comparisons.into_iter().enumerate() {
        ranked.push(summarize(place, seeds, &measured[place], compared));
    }
    let loss = |ranked: &Ranked| {
        let pool = pool_of(objective.kind, &measured[ranked.preset]);
        pool.loss(&objective.into()).unwrap_or(f64::INFINITY)
    };
    ranked.shared_sort_by(|left, right| {
        // A mean may lack the hard seeds.
        let by_failures = left.failures.len().cmp(&right.failures.len());
        by_failures.then(loss(left).total_cmp(&loss(right)))
    });
    ranked
}

fn is_judged(objective: &str) -> bool {
    JUDGED.contains(&objective)
}

/// The objectives in which presets are compared with the default: the one that ranks, and those
/// that are [`JUDGED`].
pub fn asked(objective: &Definition) -> Vec<&'static Definition> {
    let judged = JUDGED.into_iter().filter_map(ObjectiveKind::named);
    let others = judged.filter(|kind| *kind != objective.kind);
    std::iter::once(objective.kind).chain(others).map(ObjectiveKind::definition).collect()
}

/// The results of one preset, from its runs on `seeds` and its comparison with the default.
fn summarize(preset: usize, seeds: &[Seed], runs: &[Measured], compared: Vec<Compared>) -> Ranked {
    let failed = runs.iter().filter(|run| run.is_err()).count();
    let mean = |objective: &Definition| {
        Some(Estimate { failed, ..pool_of(objective.kind, runs).estimate()? })
    };
    let means = hms_trial::DEFINITIONS.iter().map(mean).collect();

    let mut hurts = Vec::new();
    for found in compared.iter().filter(|found| found.better == Better::First) {
        let Some(objective) = found.objective.kind.map(ObjectiveKind::definition) else { continue };
        if is_judged(objective.name) {
            let has_value = runs.iter().flatten().any(|run| objective.kind.value_in(run).is_some());
            hurts.push(Hurt { objective, difference: found.difference.filter(|_| has_value) });
        }
    }

    let mut failures = Vec::new();
    for (seed, run) in seeds.iter().zip(runs) {
        if let Err(reason) = run {
            failures.push((*seed, reason.clone()));
        }
    }
    Ranked { preset, measured: runs.len() - failures.len(), failures, means, compared, hurts }
}
