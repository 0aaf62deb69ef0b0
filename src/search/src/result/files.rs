//! The files of a search that people read or apply: stack files, the report and its
//! plots.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use hms_inputs::files::{self, FileError};
use hms_inputs::ledger::{LEDGER, Ledger};
use hms_results::markdown::{code, plain};
use hms_results::plots::{Bars, Chart, Format, Tone, draw_bars, draw_chart};

use super::about::{DATE_FILE, METHOD_FILE};
use super::charts::{self, Charts};
use super::recommendation::{RECOMMENDATION_FILE, Stored};
use super::summary::Summary;
use super::upgrade::SUMMARY;
use super::{launch, sections, verdict_tables};
use crate::genes::difference::Difference;
use crate::genes::space::Changes;
use crate::plan::SearchPlan;
use crate::plan::budget::POINTS_MAX;
use crate::rating::recovery::RECOVERY_FILE;
use crate::stages::answer::study::{BEST, RECOMMENDED, REPORT, SO_FAR};
use crate::stages::answer::{Row, SearchResult};
use crate::stages::attack::StressTest;
use crate::storage::tables::{
    CURVES, FAULTS, FOR_IOHANALYZER, FRONT, GENERATIONS, HISTORY, LEADERS, TRIALS, VERDICT,
};
use crate::storage::{
    BASE_STACK, CAMPAIGN, EvolveError, LAUNCH, RESULT_FILE, SCENARIO_SEARCH, SEARCHES, TRIAL_LOG,
};
use crate::stress::files::scenario_files;

/// The name, in `best`, of a winner that is not recommended.
pub const CANDIDATE: &str = "candidate";
/// The scenario with the faults under which the winner is worst, if it is worse than the baseline.
pub const WORST_FAULTS: &str = "stress/worst.toml";
/// The name of the plot of where the time to restore service goes.
const PHASES: &str = "phases";

pub(super) fn stack_path(folder: &Path, name: &str) -> PathBuf {
    folder.join(BEST).join(format!("{name}.toml"))
}

/// The files by which commands find a result, relative to its folder. A search that has the last
/// one has finished.
pub(crate) fn marks() -> [PathBuf; 3] {
    [stack_path(Path::new(""), RECOMMENDED), RECOMMENDATION_FILE.into(), RESULT_FILE.into()]
}

fn point_path(folder: &Path, point: usize) -> PathBuf {
    stack_path(folder, &format!("point-{point}"))
}

fn plot_paths(folder: &Path) -> impl Iterator<Item = PathBuf> {
    let names = charts::names().into_iter().chain([PHASES, charts::WINNERS].map(str::to_owned));
    names.map(|name| folder.join(format!("{name}.svg")))
}

/// Removes the results of an earlier search in the folder, and writes the baseline and the
/// inputs from which the search can resume.
pub(crate) fn begin(
    folder: &Path,
    plan: &SearchPlan,
    set_aside: &dyn Fn(&Path),
) -> Result<(), FileError> {
    let mut ledger = Ledger::of(folder);
    let here = Path::new("");
    let results = [
        RESULT_FILE,
        RECOMMENDATION_FILE,
        SUMMARY,
        REPORT,
        RECOVERY_FILE,
        HISTORY,
        GENERATIONS,
        FRONT,
        VERDICT,
        CURVES,
        FAULTS,
        TRIALS,
        WORST_FAULTS,
        LEADERS,
        FOR_IOHANALYZER,
    ]
    .map(PathBuf::from);
    for name in results
        .into_iter()
        .chain(plot_paths(here))
        .chain(point_paths(here))
        .chain([RECOMMENDED, CANDIDATE].map(|name| stack_path(here, name)))
        .chain(sections::files(folder))
    {
        ledger.remove(&name)?;
    }
    files::remove(&stack_path(folder, SO_FAR))?;

    launch::write(folder, plan)?;
    ledger.replace(Path::new(BASE_STACK), plan.inputs().stack_text().as_bytes())?;
    ledger.finish(set_aside)
}

/// Removes what [`begin`] and the start of a search have written, if the search has come no further.
pub(crate) fn take_back(folder: &Path) {
    if folder.join(GENERATIONS).exists()
        || folder.join(SEARCHES).read_dir().is_ok_and(|mut searches| searches.next().is_some())
    {
        return;
    }
    // The refusal is the error to report.
    for name in
        [SCENARIO_SEARCH, CAMPAIGN, TRIAL_LOG, BASE_STACK, LEDGER, LAUNCH, METHOD_FILE, DATE_FILE]
    {
        let _ = files::remove(&folder.join(name));
    }
    let _ = std::fs::remove_dir(folder.join(SEARCHES));
}

/// The files that points can have. Beside the front's, there are the winner and two second answers.
fn point_paths(folder: &Path) -> impl Iterator<Item = PathBuf> {
    (1..=POINTS_MAX + 3).map(|point| point_path(folder, point))
}

/// The file of the best candidate so far, if a generation has ended.
pub(crate) fn best_so_far(folder: &Path) -> Option<PathBuf> {
    Some(stack_path(folder, SO_FAR)).filter(|path| path.is_file())
}

/// Writes the best candidate so far, with the `report` on it as a comment.
pub(crate) fn write_best_so_far(
    folder: &Path,
    plan: &SearchPlan,
    changes: &Changes,
    report: Option<&str>,
) -> Result<(), FileError> {
    let report =
        report.unwrap_or("The best candidate so far. It is not confirmed on held-out seeds.");
    let lines: Vec<String> =
        report.lines().map(|line| line.replace(char::is_control, " ")).collect();
    let text = stack_text(plan, &lines.join("\n# "), &plan.space.difference(changes));
    files::replace(&stack_path(folder, SO_FAR), text.as_bytes())
}

/// Writes the stack files, the verdict's tables, the report and the answer.
pub(crate) fn write(
    folder: &Path,
    plan: &SearchPlan,
    winner: &Changes,
    result: &SearchResult,
) -> Result<(), EvolveError> {
    let difference = plan.space.difference(winner);

    // A line break in the name of a service must not end the comment.
    let sentences = [result.all_warnings(), result.headlines(), vec![result.conclusion()]].concat();
    let lines: Vec<String> =
        sentences.iter().map(|sentence| sentence.replace(char::is_control, " ")).collect();
    let comment = lines.join("\n# ");

    // Without a confirmed gain, the recommendation is the baseline, and the winner is kept apart.
    let recommended = if result.is_confirmed() { &difference } else { &Difference::default() };
    files::replace(
        &stack_path(folder, RECOMMENDED),
        stack_text(plan, &comment, recommended).as_bytes(),
    )?;
    files::remove(&stack_path(folder, CANDIDATE))?;
    if !result.is_confirmed() && !winner.is_empty() {
        files::replace(
            &stack_path(folder, CANDIDATE),
            stack_text(plan, &comment, &difference).as_bytes(),
        )?;
    }
    files::remove(&stack_path(folder, SO_FAR))?;

    match result.stress.as_ref().and_then(StressTest::worst) {
        Some(finding) => {
            let stack = format!("../{BASE_STACK}");
            for (path, text) in
                scenario_files(&folder.join(WORST_FAULTS), &plan.faults, &finding.injected, &stack)
            {
                files::replace(&path, text.as_bytes())?;
            }
        }
        None => files::remove(&folder.join(WORST_FAULTS))?,
    }

    // After a pick, there can be fewer points than before.
    point_paths(folder).try_for_each(|path| files::remove(&path))?;
    for point in result.front.iter().filter(|point| result.front.len() > 1 || !point.chosen) {
        let changes = plan.space.difference(&plan.find(&point.changes).0);
        let comment = format!("`hms evolve FOLDER --point {}` confirms this point.", point.point);
        let text = stack_text(plan, &comment, &changes);
        files::replace(&point_path(folder, point.point), text.as_bytes())?;
    }

    // The charts of the report are drawn from these files.
    verdict_tables::write(folder, plan, result)?;
    let recovery = serde_json::to_vec(&result.recovery).expect("texts and numbers are JSON");
    files::replace(&folder.join(RECOVERY_FILE), &recovery)?;

    let mut report = markdown(plan, result) + &write_plots(folder, result)?;
    if let Some(study) = &result.study {
        report += &sections::sections(plan, study);
        sections::write(folder, plan, study)?;
    }
    files::replace(&folder.join(REPORT), report.as_bytes())?;

    files::remove(&folder.join(SUMMARY))?;
    let stored = serde_json::to_vec_pretty(&Stored::new(plan, result, recommended));
    files::replace(
        &folder.join(RECOMMENDATION_FILE),
        &stored.expect("texts and numbers are JSON"),
    )?;
    Ok(files::replace(&folder.join(RESULT_FILE), answer_text(plan, result).as_bytes())?)
}

/// Whether a folder has this result, with the files that go with it.
pub(crate) fn has(folder: &Path, plan: &SearchPlan, result: &SearchResult) -> bool {
    let is_same = |answer: String| answer == answer_text(plan, result);
    std::fs::read_to_string(folder.join(RESULT_FILE)).is_ok_and(is_same) && is_whole(folder)
}

/// Whether a folder has the files of a result that people and commands look for.
pub(crate) fn is_whole(folder: &Path) -> bool {
    marks().iter().all(|mark| folder.join(mark).is_file()) && folder.join(REPORT).is_file()
}

/// Gives a draft the recommendation that the user has edited in its folder. Returns the marks that
/// are left to publish.
pub(crate) fn keep_edited_recommendation(
    folder: &Path,
    draft: &Path,
) -> Result<Vec<PathBuf>, FileError> {
    let mut marks = Vec::from(marks());
    if Ledger::of(folder).is_edited(&marks[0]) {
        let name = marks.remove(0);
        let edited = std::fs::read(folder.join(&name)).map_err(FileError::new("read", &name))?;
        files::replace(&draft.join(name), &edited)?;
    }
    Ok(marks)
}

fn answer_text(plan: &SearchPlan, result: &SearchResult) -> String {
    let mut answer = result.to_json();
    if let Some(summary) = Summary::of(plan, result) {
        answer["against_presets"] = serde_json::json!(summary);
    }
    format!("{answer:#}\n")
}

/// Draws the charts from the tables, in place of those of an earlier pick. Returns the lines that show
/// them in the report.
fn write_plots(folder: &Path, result: &SearchResult) -> Result<String, FileError> {
    plot_paths(folder).try_for_each(|path| files::remove(&path))?;
    let titled = |title: &str| format!("{}: {title}", result.scenario);
    let mut plots = Vec::new();
    // A pick in a folder whose tables are damaged still has its verdict.
    let charts = Charts::read(folder).ok().flatten().unwrap_or_default();
    for (name, chart) in charts.named() {
        let title = chart.title.clone();
        let chart = Chart { title: titled(&title), ..chart };
        plots.push((name, title, draw_chart(&chart, Format::Svg, Tone::Light)));
    }
    if let Some(bars) = charts::phases(&result.recovery) {
        let title = bars.title.clone();
        let bars = Bars { title: titled(&title), ..bars };
        plots.push((PHASES.to_owned(), title, draw_bars(&bars, Format::Svg, Tone::Light)));
    }
    let mut lines = String::new();
    for (name, title, plot) in plots {
        files::replace(&folder.join(format!("{name}.svg")), &plot)?;
        if let Some(mechanism) = charts.mechanisms.iter().find(|mechanism| mechanism.name == name) {
            let _ = write!(lines, "\n{}\n", plain(&mechanism.finding));
        }
        let _ = write!(lines, "\n![{}]({name}.svg)\n", plain(&title));
    }
    Ok(lines)
}

/// A stack file in `best` with nothing but `extends` and this difference.
fn stack_text(plan: &SearchPlan, comment: &str, difference: &Difference) -> String {
    let extends = toml::Value::from(plan.extends.as_str());
    let text = format!("# {comment}\nextends = {extends}\n\n{}", difference.text());
    format!("{}\n", text.trim_end())
}

/// The text of `report.md`, up to its charts.
fn markdown(plan: &SearchPlan, result: &SearchResult) -> String {
    let mut text = format!("# {}, from {}\n\n", plain(&result.scenario), plain(&result.baseline));
    for sentence in result.warnings().iter().map(|warning| plain(warning)).chain(result.headlines())
    {
        let _ = writeln!(text, "**{sentence}**\n");
    }
    let _ = writeln!(text, "{}", result.conclusion());
    for step in &result.next_steps {
        text += &format!("\n{}\n", plain(step));
    }

    if !result.changes.is_empty() {
        text += &changes_section(result);

        let prices = result.prices();
        text += if prices.is_empty() { "" } else { "\nTheir price:\n\n" };
        for sentence in &prices {
            text += &format!("- {}\n", plain(sentence));
        }

        text +=
            "\n## Results on held-out seeds\n\n| | your settings | optimized |\n|---|---:|---:|\n";
        let rows: Vec<Row> = [result.figures(), result.other_conditions()].concat();
        for row in &rows {
            text += &format!("| {} |\n", row.join(" | "));
        }
    }

    for (heading, sentences) in result.further_advice() {
        let _ = write!(text, "\n{heading}:\n\n");
        for sentence in &sentences {
            text += &format!("- {}\n", plain(sentence));
        }
    }

    if let Some(stress) = &result.stress {
        let _ = write!(text, "\n{}\n", stress.sentence());
        text += if stress.cases.is_empty() { "" } else { "\n" };
        for finding in &stress.cases {
            text += &format!("- {}\n", plain(&finding.sentence()));
        }
    }

    for note in result.notes() {
        text += &format!("\n{}\n", plain(&note));
    }

    if let [header, rows @ ..] = result.front_table().as_slice() {
        text += "\n## Pareto front on validation seeds\n\n";
        text += &sections::table(header.clone(), rows.iter().cloned());
        for point in &result.front {
            let changes: Vec<_> = point.changes.iter().map(|change| plain(&change.text)).collect();
            let _ = write!(text, "\n{}. {}\n", point.point, changes.join("; "));
        }
    }

    let _ = write!(
        text,
        "\n## Search and recovery\n\n\
         The search tried {} candidates made of {} settings, from seed {}. Including selection \
         and confirmation, it took {} trials.\n",
        result.effort.candidates,
        plan.genes().len(),
        plan.seed.0,
        result.effort.trials,
    );
    text
}

/// The report's table of the winner's changes, each with its share of the gain.
fn changes_section(result: &SearchResult) -> String {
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
        let lines: Vec<_> = [&change.sentence()]
            .into_iter()
            .chain(&change.evidence)
            .map(|sentence| plain(sentence))
            .collect();
        let _ = writeln!(text, "| {} | {share} | {native} |", lines.join("<br>"));
    }

    let _ = writeln!(
        text,
        "\nA share is the gain that is lost without that change, scaled so that the shares add up \
         to 100 %. A safeguard gains nothing itself, but keeps another figure from getting worse. \
         The stack file is [{BEST}/{file}.toml]({BEST}/{file}.toml)."
    );
    text
}
