//! Which fault of which service hurts users, and what a change of the settings makes of that.
//!
//! ```text
//! files ─> proposal ─> edits ─┐
//!                             ├─> matrix of cases ─> judgement, or risks ─> result ─> report
//! model ──────────────────────┘
//! ```
//!
//! **Contract.** The result depends on the model, its seed and the files, and not on threads. No
//! file is written.
//!
//! Runs last four minutes where a changed probe, autoscaler or release needs the time. Large models
//! are screened with fewer requests, and their findings come from the full size.

mod differences;
mod edits;
mod error;
mod judgement;
mod matrix;
mod proposal;
mod report;
mod result;
mod risks;
mod sample;

use std::path::{Path, PathBuf};

use hms_inputs::Inputs;
use hms_inputs::shell::quoted;
use hms_machine::format::counted;
use hms_study::runner::Runner;
use hms_study::trials::Step;

pub use hms_interop::source::Place;

pub use self::error::Error;
use self::judgement::Judgement;
use self::matrix::Matrix;
use self::proposal::Proposal;
pub use self::result::{
    Cell, Change, Example, Fault, Finding, Harm, Kind, Remark, Review, Verdict,
};
use crate::{Stop, cost};

/// What is reviewed.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The model's scenario, as the user has named it.
    pub scenario: PathBuf,
    /// The stack that the user has named. Like `overrides`, it is only for commands that replay.
    pub stack: Option<PathBuf>,
    /// The values that the user has set.
    pub overrides: Vec<(String, String)>,
    /// Files and folders with all settings of the system. Without any, today's risks are mapped.
    pub with: Vec<PathBuf>,
    /// The ids of changes that count as a part of the baseline.
    pub accept: Vec<String>,
    /// Parallel trials; 0: one per core.
    pub jobs: usize,
}

impl Options {
    /// The command that runs the model with the files.
    fn run_command(&self) -> String {
        let mut words = vec![format!("hms run {}", quoted(&self.scenario))];
        words.extend(self.stack.iter().map(|stack| format!("--stack {}", quoted(stack))));
        words.extend(
            self.overrides
                .iter()
                .map(|(path, value)| format!("--set {}", quoted(format!("{path}={value}")))),
        );
        words.extend(self.with.iter().map(|path| format!("--with {}", quoted(path))));
        words.join(" ")
    }
}

/// About how many trials a review takes, for a progress bar.
pub fn expected_trials(model: &Inputs) -> u64 {
    350 + 30 * model.scenario().services.len() as u64
}

/// The model in the file `scenario`, with the settings in some files.
///
/// # Errors
/// [`Error`].
pub fn with_files(
    model: Inputs,
    scenario: &Path,
    files: &[PathBuf],
    stop: Stop<'_>,
) -> Result<Inputs, Error> {
    if files.is_empty() {
        return Ok(model);
    }
    let proposal = Proposal::read(&model, scenario, files, stop)?;
    Ok(edits::apply(&model, proposal.groups.iter().flat_map(|group| &group.edits))?)
}

/// Reviews a model. `trial_ended` is called from any thread.
///
/// # Errors
/// [`Error`]. Harm is no error: see [`Review::verdict`].
pub fn review(
    model: &Inputs,
    options: &Options,
    trial_ended: &(dyn Fn() + Sync),
    stop: Stop<'_>,
) -> Result<Review, Error> {
    if model.scenario().loads.is_empty() {
        return Err(Error::NoLoad);
    }
    let is_map = options.with.is_empty();
    let Proposal { mut groups, not_modelled: mut not_judged } = if is_map {
        Proposal::default()
    } else {
        Proposal::read(model, &options.scenario, &options.with, stop)?
    };
    for group in &mut groups {
        group.change.is_accepted = options.accept.contains(&group.change.id);
    }
    let changed = edits::apply(model, groups.iter().flat_map(|group| &group.edits))?;
    cost::check([model, &changed], usize::MAX, options.jobs)?;
    let watch = |step: Step| {
        if let Step::Ended = step {
            trial_ended();
        }
        !stop()
    };
    let mut matrix = Matrix::new(model, Runner::new(options.jobs)?, &watch)?;
    let run = options.run_command();
    let (cells, findings) = if is_map {
        risks::map(&mut matrix, &options.scenario, &run)?
    } else if groups.iter().all(|group| group.change.is_accepted) {
        Default::default()
    } else {
        Judgement::new(&mut matrix, &groups)?.make(&run, &mut not_judged)?
    };
    let verdict = if is_map {
        Verdict::Risks
    } else if findings.iter().any(|finding| finding.kind == Kind::New) {
        Verdict::Harm
    } else if !not_judged.is_empty() {
        Verdict::NotJudged
    } else if cells.is_empty() {
        Verdict::Unchanged
    } else {
        Verdict::NoHarmFound
    };
    Ok(Review {
        scenario: model.scenario().name.clone(),
        verdict,
        headline: headline(verdict, &findings, &cells),
        findings,
        changes: groups.into_iter().map(|group| group.change).collect(),
        not_judged,
        cells,
        trials: matrix.trials,
    })
}

fn headline(verdict: Verdict, findings: &[Finding], cells: &[Cell]) -> String {
    let cases = counted(cells.iter().map(|cell| cell.cases).sum(), "case");
    let first = findings.first().map(|it| it.sentence[..1].to_lowercase() + &it.sentence[1..]);
    match (verdict, first) {
        (Verdict::Risks, Some(first)) => format!("The greatest risk: {first}"),
        (Verdict::Risks, None) => format!("No fault hurt users much in {cases}."),
        (Verdict::Harm, first) => format!("The change does harm: {}", first.unwrap_or_default()),
        (Verdict::Unchanged, _) => "The files have no new change.".to_owned(),
        (Verdict::NotJudged, _) if cells.is_empty() => {
            "Not judged: the files change nothing that the model has.".to_owned()
        }
        (Verdict::NotJudged, _) => format!(
            "Not fully judged: {cases} show no significant harm, but do not settle all of the change."
        ),
        (Verdict::NoHarmFound, Some(first)) => format!("No harm found in {cases}, and {first}"),
        (Verdict::NoHarmFound, None) => format!("No harm found in {cases}."),
    }
}
