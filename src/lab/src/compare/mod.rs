//! Compares stacks on the same seeds: two on a scenario ([`run`]), two sides that have run already
//! ([`sides`]), or any number with the default ([`presets`]). All begin their runs in the same way,
//! and use the same [`paired`] tests.

pub mod paired;
pub mod presets;
mod report;
mod runs;

use hms_inputs::{InputError, Inputs};
use hms_machine::Seed;
use hms_study::noticed::Noticed;
use hms_study::objectives::{among, figure, label_of};
use hms_study::outcomes::Setback;
use hms_study::presets::{JUDGED, Preset, check};
use hms_trial::{DEFINITIONS, Figure, ObjectiveKind};
use serde_json::Value;

use self::paired::{Better, Compared, Comparison, Side};
use crate::Stop;
use crate::cost::TooLarge;

pub use self::runs::{Event, Size};

/// The time to restore service, and the share of faults for which it is censored.
const RESTORE: [ObjectiveKind; 2] = [ObjectiveKind::RestoreMean, ObjectiveKind::RestoreCensored];

/// What haste gains and costs.
const HASTE: [ObjectiveKind; 2] = [ObjectiveKind::SuspicionMean, ObjectiveKind::NeedlessRecoveries];

/// The objectives to compare. The more there are, the stricter is the correction.
#[derive(Clone, Debug, Default)]
pub enum Objectives {
    /// Those of [`JUDGED`].
    #[default]
    Default,
    /// Every objective.
    All,
    /// These, in this order.
    Named(Vec<Figure>),
}

impl Objectives {
    /// These objectives or further figures, each once; the default ones if there is no name.
    ///
    /// # Errors
    /// [`Error::UnknownObjective`].
    pub fn named(names: &[String]) -> Result<Objectives, Error> {
        if names.is_empty() {
            return Ok(Objectives::Default);
        }
        let mut found = Vec::new();
        for name in names {
            let figure = figure(name).ok_or_else(|| Error::UnknownObjective(name.clone()))?;
            if !found.contains(&figure) {
                found.push(figure);
            }
        }
        Ok(Objectives::Named(found))
    }

    /// Their figures, in runs that have these `further` ones.
    ///
    /// # Errors
    /// [`Error::NotMeasured`] if a name is of another further figure.
    pub fn figures(&self, further: &[Figure]) -> Result<Vec<Figure>, Error> {
        match self {
            Objectives::Default => Ok(JUDGED.into_iter().filter_map(figure).collect()),
            Objectives::All => {
                // It is no result, and each further question makes the correction stricter.
                let all = DEFINITIONS.iter().filter(|one| one.kind != ObjectiveKind::RunLength);
                Ok(all.map(Figure::from).chain(further.iter().cloned()).collect())
            }
            Objectives::Named(named) => {
                let known = named.iter().map(|figure| among(figure.clone(), further));
                known.collect::<Result<_, _>>().map_err(Error::NotMeasured)
            }
        }
    }
}

/// How to compare two stacks.
#[derive(Clone, Debug)]
pub struct Options {
    /// What to compare.
    pub objectives: Objectives,
    /// Seeds to run with each stack. They follow the seed of the inputs, which is the first.
    pub seeds: u32,
    /// Threads; 0: one per core. Results do not depend on it.
    pub jobs: usize,
}

/// Two sides, and how they compare.
#[derive(Debug)]
pub struct Outcome {
    /// The first side.
    pub first: Side,
    /// The second side.
    pub second: Side,
    /// The comparison in the requested objectives.
    pub comparison: Comparison,
    /// The shares of fallback responses. They are compared separately, since more of them are a gain
    /// where they take the place of errors.
    pub fallbacks: Option<Compared>,
    /// The time to restore service, which leads the default objectives. It is compared separately,
    /// so that their verdicts, on which scripts rely, do not depend on it.
    pub restore: Vec<Compared>,
    /// The faults that users noticed on neither side.
    pub noticed: Noticed,
    /// The time to suspect and the needless recoveries, unless they are 0 on both sides. They
    /// follow the default objectives, and are compared separately too.
    pub haste: Vec<Compared>,
    /// What the second side makes worse for users; `None` for folders, which keep no entries apart.
    pub setbacks: Option<Vec<Setback>>,
    has_default_objectives: bool,
}

impl Outcome {
    /// The object of `hms compare --json`.
    pub fn to_json(&self) -> Value {
        report::to_json(self)
    }

    /// The mean times to restore service of both sides, if they are among what is compared.
    pub fn times_to_restore(&self) -> Option<[f64; 2]> {
        let mut all = self.restore.iter().chain(&self.comparison.objectives);
        let found = all.find(|one| one.objective.kind == Some(ObjectiveKind::RestoreMean))?;
        found.both().map(|(first, second)| [first.mean, second.mean])
    }

    /// The figures in which the second side is significantly worse. Unless objectives were named,
    /// these include asynchronous calls, full responses, and what a review would find.
    pub fn regressions(&self) -> Vec<&str> {
        let worse =
            self.comparison.objectives.iter().filter(|compared| compared.better == Better::First);
        let mut names: Vec<&str> =
            worse.map(|compared| label_of(&compared.objective.name)).collect();
        if !self.has_default_objectives {
            return names;
        }

        let is_higher = |kinds: &[_]| paired::is_higher(&self.first, &self.second, kinds);
        if is_higher(&[ObjectiveKind::AsyncLoss]) {
            names.push(ObjectiveKind::AsyncLoss.name());
        }
        // In the place of an error, a fallback response is a gain.
        if is_higher(&[ObjectiveKind::Degraded])
            && is_higher(&[ObjectiveKind::Degraded, ObjectiveKind::ClientLoss])
        {
            names.push(ObjectiveKind::Degraded.name());
        }
        // A gain at one entry or under one fault can hide a setback from all objectives.
        if names.is_empty() {
            let setbacks = self.setbacks.iter().flatten().filter(|setback| setback.is_significant);
            names.extend(setbacks.map(|setback| setback.figure.phrase()));
            names.sort_unstable();
            names.dedup();
        }
        names
    }
}

/// Why there is no comparison.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// No objective has this name.
    #[error(
        "no objective is called `{0}`: --objective takes load.NAME.OBJECTIVE, script.NAME, or one of \
         {known}",
        known = known_objectives()
    )]
    UnknownObjective(String),
    /// The runs lack a figure of loads or scripts.
    #[error("--objective: {0}")]
    NotMeasured(String),
    /// The sides share no scenario and seed.
    #[error(
        "{} and {} have no run in common: runs are paired by the name of their scenario and their \
         seed ({} and {})",
        names[0], names[1], runs[0], runs[1]
    )]
    NothingInCommon {
        /// The names of the sides.
        names: [String; 2],
        /// Their first runs, in words.
        runs: [String; 2],
    },
    /// A stack does not fit the scenario.
    #[error(transparent)]
    Stack(#[from] InputError),
    /// The runs do not fit into memory.
    #[error(transparent)]
    TooLarge(#[from] TooLarge),
    /// Threads cannot be started.
    #[error("{0}")]
    Threads(String),
    /// The caller has stopped the runs.
    #[error("interrupted: nothing was saved")]
    Interrupted,
}

fn known_objectives() -> String {
    let names: Vec<&str> = DEFINITIONS.iter().map(|definition| definition.name).collect();
    names.join(", ")
}

/// Runs both stacks on the same seeds, and compares them. Nothing is written.
pub fn run(
    inputs: &Inputs,
    stacks: &[Preset; 2],
    options: &Options,
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
) -> Result<Outcome, Error> {
    check(stacks, inputs.stated_scenario())?;
    let further = stacks.iter().flat_map(|one| Figure::further(inputs.scenario(), &one.stack));
    options.objectives.figures(&further.collect::<Vec<_>>())?;

    let seeds: Vec<Seed> = (0..u64::from(options.seeds))
        .map(|offset| Seed(inputs.seed().0.wrapping_add(offset)))
        .collect();
    runs::announce(std::slice::from_ref(inputs), stacks, seeds.len(), options.jobs, progress)?;
    let watch = runs::watch(progress, stop);
    let measured = paired::measure(inputs, stacks, &seeds, options.jobs, &watch);
    let ([first, second], setbacks) =
        measured.map_err(Error::Threads)?.ok_or(Error::Interrupted)?;
    Ok(Outcome { setbacks: Some(setbacks), ..sides(first, second, &options.objectives)? })
}

/// Compares two sides that have run already.
///
/// # Errors
/// [`Error::NothingInCommon`].
pub fn sides(first: Side, second: Side, objectives: &Objectives) -> Result<Outcome, Error> {
    let noticed = unnoticed(&first, &second);
    let mut further = first.further_figures();
    for figure in second.further_figures() {
        if further.iter().all(|known| known.name != figure.name) {
            further.push(figure);
        }
    }
    let mut definitions = objectives.figures(&further)?;
    let writes = ObjectiveKind::DuplicateWrites.definition();
    if matches!(objectives, Objectives::Default) && first.has_measured(writes) {
        definitions.push(writes.into());
    }

    let Some(comparison) = paired::compare(&first, &second, &definitions) else {
        let runs = [describe_runs(&first), describe_runs(&second)];
        return Err(Error::NothingInCommon { names: [first.name, second.name], runs });
    };
    let fallbacks = compare_separately(&first, &second, &[ObjectiveKind::Degraded]).pop();
    let has_default_objectives = matches!(objectives, Objectives::Default);
    let mut restore = Vec::new();
    let mut haste = Vec::new();
    if has_default_objectives {
        restore = compare_separately(&first, &second, &RESTORE);
        restore.retain(|compared| compared.pairs > 0);
        haste = compare_separately(&first, &second, &HASTE);
        haste.retain(|figure| {
            figure.both().is_some_and(|(first, second)| first.mean + second.mean > 0.0)
        });
    }
    Ok(Outcome {
        first,
        second,
        comparison,
        fallbacks,
        restore,
        noticed,
        haste,
        setbacks: None,
        has_default_objectives,
    })
}

/// The faults that users noticed on neither side.
fn unnoticed(first: &Side, second: &Side) -> Noticed {
    let pairs = first
        .noticed
        .iter()
        .filter_map(|(run, faults)| Some([faults.as_slice(), second.noticed.get(run)?.as_slice()]));
    Noticed::of(pairs)
}

/// Compares these objectives, with a correction of their own.
fn compare_separately(first: &Side, second: &Side, kinds: &[ObjectiveKind]) -> Vec<Compared> {
    let objectives: Vec<_> = kinds.iter().map(|kind| Figure::from(*kind)).collect();
    paired::compare(first, second, &objectives).map_or_else(Vec::new, |found| found.objectives)
}

/// The scenarios and seeds of a side, for a message.
fn describe_runs(side: &Side) -> String {
    let named: Vec<String> = side
        .runs
        .keys()
        .take(3)
        .map(|(scenario, seed)| format!("{scenario} seed {}", seed.0))
        .collect();
    let more = if side.runs.len() > named.len() {
        format!(" and {} more", side.runs.len() - named.len())
    } else {
        String::new()
    };
    named.join(", ") + &more
}
