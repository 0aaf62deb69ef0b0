//! The files of a search of a scenario that people read or apply: stack files, the report and the
//! convergence plot.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use hms_inputs::files::{self, FileError};
use hms_results::markdown::{code, plain};
use hms_results::plots::{Chart, ChartCurve, Format, Tone, draw_chart};
use hms_stack::Value;
use hms_trial::settings::{Scope, render_overrides};

use super::figures::Objective;
use super::problem::TuningProblem;
use super::recommendation::{RECOMMENDATION_FILE, Stored};
use super::result::{Row, TuningResult};
use super::search::{SEARCH_SEEDS, Step};
use super::space::Changes;
use super::tables;
use crate::report::summary::SUMMARY;
use crate::storage::tables::{FRONT, GENERATIONS, HISTORY};
use crate::stress::faults::Faults;
use crate::stress::files::write_scenario;
use crate::study::{BASE_STACK, BEST, RECOMMENDED, REPORT, SO_FAR};

/// The file with the result as data.
pub const RESULT_FILE: &str = "answer.json";
/// The name, in `best`, of a winner that is not recommended.
pub const CANDIDATE: &str = "candidate";
/// The scenario with the faults under which the winner is worst, if it is worse than the baseline.
pub const WORST_FAULTS: &str = "stress/worst.toml";
const CONVERGENCE: &str = "convergence.svg";

fn stack_path(folder: &Path, name: &str) -> PathBuf {
    folder.join(BEST).join(format!("{name}.toml"))
}

/// Removes the results of an earlier search in the folder, and writes the baseline.
pub(super) fn begin(folder: &Path, problem: &TuningProblem) -> Result<(), FileError> {
    let results = [
        RESULT_FILE,
        RECOMMENDATION_FILE,
        SUMMARY,
        REPORT,
        CONVERGENCE,
        HISTORY,
        GENERATIONS,
        FRONT,
        WORST_FAULTS,
    ]
    .map(|file| folder.join(file));
    for path in results
        .into_iter()
        .chain([RECOMMENDED, CANDIDATE, SO_FAR].map(|name| stack_path(folder, name)))
    {
        files::remove(&path)?;
    }
    files::replace(&folder.join(BASE_STACK), problem.inputs().stack_text().as_bytes())
}

/// The file of the best candidate so far, if a generation has ended.
pub(super) fn best_so_far(folder: &Path) -> Option<PathBuf> {
    Some(stack_path(folder, SO_FAR)).filter(|path| path.is_file())
}

pub(super) fn write_best_so_far(
    folder: &Path,
    problem: &TuningProblem,
    changes: &Changes,
) -> Result<(), FileError> {
    let text = stack_text(
        problem,
        "The best candidate so far. It is not confirmed on held-out seeds.",
        &problem.space.overrides(changes),
    );
    files::replace(&stack_path(folder, SO_FAR), text.as_bytes())
}

pub(super) fn write_worst_faults(
    folder: &Path,
    problem: &TuningProblem,
    faults: &Faults,
) -> Result<(), FileError> {
    let stack = format!("../{BASE_STACK}");
    write_scenario(&folder.join(WORST_FAULTS), &problem.faults, faults, &stack)
}

/// Writes the results. The result comes last, so a folder that has it is complete.
pub(super) fn write(
    folder: &Path,
    problem: &TuningProblem,
    result: &TuningResult,
) -> Result<(), FileError> {
    let overrides: Vec<_> =
        result.changes.iter().flat_map(|change| change.gene.overrides(change.value)).collect();
    let comment = [result.all_warnings(), result.headlines(), vec![result.conclusion()]].concat();
    // A line break in the name of a service must not end the comment.
    let comment: Vec<String> =
        comment.iter().map(|line| line.replace(char::is_control, " ")).collect();
    let comment = comment.join("\n# ");
    let recommended = if result.is_confirmed() { overrides.as_slice() } else { &[] };
    files::replace(
        &stack_path(folder, RECOMMENDED),
        stack_text(problem, &comment, recommended).as_bytes(),
    )?;
    if !result.is_confirmed() && !overrides.is_empty() {
        files::replace(
            &stack_path(folder, CANDIDATE),
            stack_text(problem, &comment, &overrides).as_bytes(),
        )?;
    }
    files::remove(&stack_path(folder, SO_FAR))?;
    files::replace(
        &folder.join(CONVERGENCE),
        &draw_chart(&convergence(result), Format::Svg, Tone::Light),
    )?;
    files::replace(&folder.join(REPORT), markdown(problem, result).as_bytes())?;
    files::replace(&folder.join(SUMMARY), tables::summary(problem, result).to_json().as_bytes())?;
    let stored = serde_json::to_vec_pretty(&Stored::new(problem, result, recommended));
    files::replace(
        &folder.join(RECOMMENDATION_FILE),
        &stored.expect("texts and numbers are JSON"),
    )?;
    files::replace(&folder.join(RESULT_FILE), format!("{:#}\n", result.to_json()).as_bytes())
}

/// A stack file in `best` with nothing but `extends` and these overrides.
fn stack_text(
    problem: &TuningProblem,
    comment: &str,
    overrides: &[(Scope, &'static str, Value)],
) -> String {
    let extends = toml::Value::from(problem.extends.as_str());
    let text =
        format!("# {comment}\nextends = {extends}\n\n{}", render_overrides(overrides).trim_start());
    format!("{}\n", text.trim_end())
}

/// The baseline and the best candidate of each generation, on the same search seeds throughout.
fn convergence(result: &TuningResult) -> Chart {
    let objective = result.objective;
    let point = |step: &Step, figures| [step.trials as f64, 100.0 * objective.of(figures)];
    let baseline = result.steps.iter().map(|step| point(step, &step.baseline)).collect();
    // Stairs: a candidate is the best one from the end of its generation on.
    let mut best = vec![point(&result.steps[0], &result.steps[0].best)];
    for pair in result.steps.windows(2) {
        best.extend([point(&pair[1], &pair[0].best), point(&pair[1], &pair[1].best)]);
    }
    let up = match objective {
        Objective::ErrorRate => "error rate (%)",
        Objective::SloExcess => "mean excess over the SLO limits (%)",
    };
    Chart {
        title: format!("{}: convergence", result.scenario),
        subtitle: format!(
            "Means over the first {SEARCH_SEEDS} search seeds in all {} generations",
            result.steps.len() - 1
        ),
        across: "trials".to_owned(),
        up: up.to_owned(),
        curves: vec![
            ChartCurve { name: "best candidate".to_owned(), points: best, dots: false },
            ChartCurve {
                name: format!("your settings ({})", result.baseline),
                points: baseline,
                dots: false,
            },
        ],
        bands: Vec::new(),
    }
}

fn markdown(problem: &TuningProblem, result: &TuningResult) -> String {
    let mut text = format!("# {}, from {}\n\n", plain(&result.scenario), plain(&result.baseline));
    for sentence in result.warnings().iter().chain(&result.headlines()) {
        let _ = writeln!(text, "**{sentence}**\n");
    }
    let _ = writeln!(text, "{}", result.conclusion());
    if !result.changes.is_empty() {
        text += &changes_section(result);
        text +=
            "\n## Results on held-out seeds\n\n| | your settings | optimized |\n|---|---:|---:|\n";
        let rows: Vec<Row> = [result.figures(), result.other_conditions()].concat();
        rows.iter().for_each(|row| text += &format!("| {} |\n", row.join(" | ")));
    }
    if let Some(stress) = &result.stress {
        let _ = write!(text, "\n{}\n", stress.sentence());
        text += if stress.cases.is_empty() { "" } else { "\n" };
        stress.cases.iter().for_each(|case| text += &format!("- {}\n", plain(&case.sentence())));
    }
    result.notes().iter().for_each(|note| text += &format!("\n{}\n", plain(note)));
    let _ = write!(
        text,
        "\n## Search\n\n![The best candidate and your settings over the search]({CONVERGENCE})\n\n\
         The search tried {} candidates made of {} settings, from seed {}. Including selection \
         and confirmation, it took {} trials.\n",
        result.steps.last().map_or(0, |step| step.candidates - 1),
        problem.genes().len(),
        problem.seed.0,
        result.trials,
    );
    text
}

fn changes_section(result: &TuningResult) -> String {
    let (heading, file) = if result.is_confirmed() {
        ("Changes", RECOMMENDED)
    } else {
        ("Changes that were tried", CANDIDATE)
    };
    let mut text = format!(
        "\n## {heading}\n\n| change | share of the gain | in your system |\n|---|---:|---|\n"
    );
    for change in &result.changes {
        let native = code(&change.native().unwrap_or_else(|| change.gene.setting.name.to_owned()));
        let share = if result.is_confirmed() { change.share_text() } else { "–".to_owned() };
        let _ = writeln!(text, "| {} | {share} | {native} |", plain(&change.sentence()));
    }
    let _ = writeln!(
        text,
        "\nA share is the gain that is lost without that change, scaled so that the shares add up \
         to 100 %. A safeguard gains nothing itself, but keeps another figure from getting worse. \
         The stack file is [{BEST}/{file}.toml]({BEST}/{file}.toml)."
    );
    text
}
