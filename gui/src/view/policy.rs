//! The user's own policy: its templates, and its runs beside the built-in policy.

use std::path::Path;
use std::sync::Arc;

use hms_inputs::Inputs;
use hms_inputs::built_in::FILES;
use hms_lab::compare::paired::{self, Better, Compared, Side};
use hms_machine::format::counted;
use hms_results::plots::Interval;
use hms_search::Objective;
use hms_trial::ObjectiveKind;
use toml_edit::{DocumentMut, table, value};

/// The name of the lane without the script.
pub const BUILT_IN: &str = "built-in";

/// The seeds of each comparison. If one side wins on all ten, that is significant even after the
/// correction for the [`FIGURES`].
pub const SEEDS: u64 = 10;

/// What the two policies are compared in. The headline takes the first.
const FIGURES: [ObjectiveKind; 5] = [
    ObjectiveKind::ClientLoss,
    ObjectiveKind::RestoreMean,
    ObjectiveKind::LatencyAllP99,
    ObjectiveKind::SuspicionMean,
    ObjectiveKind::FalseAlarms,
];

/// A lane has no more cells than this, since it is only a few hundred points wide.
const CELLS_MAX: usize = 150;

/// A script to start from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Template {
    /// Its name in `hms init`.
    pub name: &'static str,
    /// Its title.
    pub title: &'static str,
    /// What it decides.
    pub decides: &'static str,
}

/// All templates, the simplest first.
pub const TEMPLATES: [Template; 8] = [
    Template { name: "detector", title: "Failure detector", decides: "when to suspect a host" },
    Template { name: "recovery", title: "Recovery", decides: "whether to restart, move or wait" },
    Template { name: "balancer", title: "Load balancer", decides: "which replica gets a call" },
    Template { name: "circuit-breaker", title: "Circuit breaker", decides: "which calls go out" },
    Template { name: "codel", title: "CoDel", decides: "what to refuse, by queueing delay" },
    Template { name: "dagor", title: "DAGOR", decides: "what to refuse, by priority and user" },
    Template { name: "c3", title: "C3", decides: "which replica gets a call, by its feedback" },
    Template { name: "controller", title: "Controller", decides: "how many replicas run" },
];

impl Template {
    /// The script.
    pub fn text(&self) -> &'static str {
        let path = format!("experiments/scripts/{}.rhai", self.name);
        FILES.iter().find(|(known, _)| *known == path).map_or("", |(_, text)| text)
    }
}

/// The state of the tab Policy. The script's text is among the drafts.
#[derive(Default)]
pub struct Policy {
    /// The job that runs the saved script.
    pub job: Option<u64>,
    /// The runs of the last version that has worked.
    pub runs: Option<Arc<PolicyRuns>>,
    /// Whether those are of the saved version and the present model.
    pub is_current: bool,
    /// Why the saved version cannot run, unless one of its lines is to blame.
    pub mistake: Option<String>,
    /// Whether another program has changed the file, and its text was not taken: the text here has
    /// edits, or the file cannot be read.
    pub is_outdated: bool,
}

/// The same seeds with the built-in policy and with the script, in that order.
#[derive(Clone, Debug)]
pub struct PolicyRuns {
    /// The inputs of the first seed.
    pub inputs: [Inputs; 2],
    /// The runs of each seed so far.
    pub pairs: Vec<[Lane; 2]>,
    /// The paired comparison of these, as `hms compare` makes it.
    pub figures: Vec<Compared>,
    /// What is probably not meant, such as a function that nothing calls.
    pub warnings: Vec<String>,
    /// The last lines that the script has printed on the first seed.
    pub printed: Vec<String>,
}

/// One run, as far as a lane shows it.
#[derive(Clone, Debug)]
pub struct Lane {
    /// What was run.
    pub inputs: Inputs,
    /// What it measured.
    pub objectives: Vec<hms_trial::Objective>,
    /// The share of failed requests in equal parts of the run.
    pub failures: Vec<f32>,
}

impl Lane {
    /// The lane of a run with these series.
    pub fn of(inputs: Inputs, objectives: Vec<hms_trial::Objective>, series: &[Interval]) -> Lane {
        let share = |part: &[Interval]| {
            let failed: f64 = part.iter().map(|interval| interval.failed).sum();
            let served: f64 =
                part.iter().map(|interval| interval.succeeded + interval.degraded).sum();
            if failed > 0.0 { (failed / (failed + served)) as f32 } else { 0.0 }
        };

        let parts = series.chunks(series.len().div_ceil(CELLS_MAX).max(1));
        Lane { inputs, objectives, failures: parts.map(share).collect() }
    }

    /// The error rate of the run.
    pub fn error_rate(&self) -> Option<f64> {
        let mut all = self.objectives.iter();
        all.find(|objective| objective.definition.kind == ObjectiveKind::ClientLoss)?.value
    }
}

impl PolicyRuns {
    /// Adds the runs of a seed, and compares all again.
    pub fn push(&mut self, pair: [Lane; 2]) {
        self.pairs.push(pair);

        let side = |position: usize| {
            let lanes = self.pairs.iter().map(|pair| &pair[position]);
            Side::of_runs("", lanes.map(|lane| (&lane.inputs, &lane.objectives[..])))
        };
        let definitions = FIGURES.map(hms_trial::Figure::from);
        let sides = side(0).zip(side(1));
        let found =
            sides.and_then(|(first, second)| paired::compare(&first, &second, &definitions));

        self.figures = found.map_or_else(Vec::new, |found| found.objectives);
        self.figures.retain(|figure| figure.both().is_some());
    }

    /// The name of the script, without its ending.
    pub fn name(&self) -> &str {
        let script = self.inputs[1].stack().script.as_ref();
        script.map_or("", |script| script.name().trim_end_matches(hms_trial::SCRIPT_ENDING))
    }

    /// Whether the script declares anything that a search could change.
    pub fn has_parameters(&self) -> bool {
        let script = self.inputs[1].stack().script.as_ref();
        script.is_some_and(|script| !hms_stack::script::parameters(script).is_empty())
    }

    /// The first figure on both sides, and which is better.
    pub fn sentence(&self) -> String {
        let Some((figure, (built_in, own))) =
            self.figures.first().and_then(|figure| Some((figure, figure.both()?)))
        else {
            return "These runs have measured nothing. Give the model clients or faults."
                .to_owned();
        };

        let objective = Objective::from(figure.objective.clone());
        let verdict = match figure.better {
            Better::First => "The built-in policy is better",
            Better::Second => "Yours is better",
            Better::Inconclusive => "The difference is not significant",
            Better::Same => "They do not differ",
        };
        format!(
            "{}: {} with {}, {} with the built-in policy. {verdict} on the same {}.",
            objective.label(),
            objective.text(own.mean),
            self.name(),
            objective.text(built_in.mean),
            counted(self.pairs.len(), "seed")
        )
    }
}

/// The script file that the text of a stack names, as it is written there.
pub fn script_named_in(stack: &str) -> Option<String> {
    let document: DocumentMut = stack.parse().ok()?;
    Some(document.get("script")?.get("file")?.as_str()?.to_owned())
}

/// The text of a stack in `folder` that names `script`. The values of another script are dropped
/// with it. `None` if the text is not TOML.
pub fn with_script(stack: &str, folder: &Path, script: &Path) -> Option<String> {
    let real = |path: &Path| std::fs::canonicalize(path).ok();
    if script_named_in(stack).is_some_and(|named| real(&folder.join(named)) == real(script)) {
        return Some(stack.to_owned());
    }

    let mut document: DocumentMut = stack.parse().ok()?;
    document.remove("script");
    document["script"] = table();
    document["script"]["file"] = value(script.to_string_lossy().as_ref());
    Some(document.to_string())
}
