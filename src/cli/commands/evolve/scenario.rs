//! `hms evolve SCENARIO`: the few changes to the user's settings that help clients most.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;

use hms_inputs::shell::quoted;
use hms_inputs::{Inputs, Paths};
use hms_lab::evolve::scenario::{self, Event, Outcome};
use hms_lab::evolve::{Options, Start};
use hms_lab::export::System;
use hms_machine::Seed;
use hms_machine::format::grouped;
use hms_machine::sort::SharedSort;
use hms_search::folder::StoredResult;
use hms_search::{BEST, REPORT, SearchEnd, Workers};
use hms_search::{
    CANDIDATE, Change, Gene, Pick, Request, SearchError, SearchPlan, SearchResult, WORST_FAULTS,
};
use hms_trial::Detail;
use serde_json::json;

use super::{Arguments, Engine, study};
use crate::failure::Failure;
use crate::host::{self, RayCluster};
use crate::input_arguments::warn_of_ineffective_settings;
use crate::progress::SearchBar;
use crate::style::{Style, paint};
use crate::time_limit::TimeLimit;
use crate::{built_in, cost, interrupt, output};

const NOTHING_FAILS: &str = "warning: no request fails with the baseline on the search seeds, so \
    the error rate cannot improve. Stop with Ctrl-C and add faults or load, or start from the \
    system that you run: hms evolve SCENARIO --from istio";

impl From<SearchError> for Failure {
    fn from(error: SearchError) -> Self {
        match error {
            SearchError::Input(error) => error.into(),
            SearchError::Folder(error) => error.into(),
            SearchError::Request(_)
            | SearchError::Stored(_)
            | SearchError::TooLittleTime { .. }
            | SearchError::NothingToTune { .. }
            | SearchError::NothingToGain { .. }
            | SearchError::NothingFails { .. } => Failure::Invalid(error.to_string()),
            SearchError::Workers(_) => Failure::Incomplete(error.to_string()),
            SearchError::TrialFailed(_) | SearchError::CandidatesFailed { .. } => {
                Failure::Failed(error.to_string())
            }
        }
    }
}

impl From<scenario::Error> for Failure {
    fn from(error: scenario::Error) -> Self {
        match error {
            scenario::Error::TooLarge(error) => error.into(),
            scenario::Error::Search(error) => error.into(),
        }
    }
}

/// Optimizes the scenario in `file`.
pub(super) fn run(arguments: &Arguments, file: &Path) -> Result<(), Failure> {
    let time_limit = TimeLimit::new(&arguments.time);
    let stack = arguments.from.as_deref().map(built_in::stack).transpose()?;
    let paths = Paths { scenario: file, stack: stack.as_deref(), overrides: &arguments.overrides };
    let seed = arguments.seed.map_or(scenario::DEFAULT_SEED, Seed);
    let inputs = Inputs::load(&paths, seed, Detail::Changes)?;
    warn_of_ineffective_settings(&inputs);
    let baseline = scenario::baseline_name(&inputs, arguments.from.as_deref());
    let request = Request {
        objectives: arguments.objective.clone(),
        constraints: Vec::new(),
        genes: arguments.genes.clone(),
        algorithm: arguments.algorithm.clone(),
        operators: hms_search::Variant::parse(&arguments.search)
            .map_err(|cause| Failure::Invalid(format!("--search {cause}")))?,
        trials: arguments.trials,
        full_size: arguments.full_size,
        no_stress: arguments.no_stress,
        allow_duplicate_writes: arguments.allow_duplicate_writes,
    };
    let mut plan = SearchPlan::new(&inputs, &baseline, &request)?;
    adjust(&mut plan, arguments)?;
    if arguments.dry_run {
        return dry_run(&plan, arguments.json);
    }
    let introduction = size(&plan);
    carry_out(arguments, plan, time_limit, &introduction, Some(&built_in::argument(file)))
}

/// Runs a plan or its pilot, and prints the result. `scenario` is for the commands that come next.
pub(super) fn carry_out(
    arguments: &Arguments,
    mut plan: SearchPlan,
    time_limit: TimeLimit,
    introduction: &str,
    scenario: Option<&str>,
) -> Result<(), Failure> {
    if arguments.pilot {
        return study::pilot(&plan, introduction, arguments);
    }
    // People get the verdict before the analysis, which takes several times as long.
    plan.analysis = arguments.analysis().filter(|_| arguments.json);
    let prepared = prepare(arguments, time_limit)?;
    let stop = &interrupt::is_requested;
    let mut outcome = search(arguments, &prepared, introduction, |options, show| {
        scenario::run(&plan, options, show, stop)
    })?;
    let mut text = summary(&outcome.answer) + &study::contenders(&outcome.answer);

    if plan.analysis != arguments.analysis() && prepared.0.deadline.is_none() {
        output::print(&text)?;
        plan.analysis = arguments.analysis();
        let out = Some(outcome.answer.folder);
        outcome = search(arguments, &prepared, "", |options, show| {
            let options = Options { out, start: Start::Resume, ..options.clone() };
            scenario::run(&plan, &options, show, stop)
        })?;
        text = outcome.answer.study.iter().map(study::analysis_summary).collect();
    }
    finish(arguments, &outcome, &text, scenario)
}

/// Gives a plan its warm start, and warns of what is wrong with it.
pub(super) fn adjust(plan: &mut SearchPlan, arguments: &Arguments) -> Result<(), Failure> {
    if let Some(folder) = &arguments.warm_start {
        warm_start(plan, folder)?;
    }
    let warnings = plan.start_warning().into_iter().chain(plan.budget_warning());
    for warning in warnings.chain(plan.loophole_warnings()) {
        output::hint(&format!("warning: {warning}"));
    }
    Ok(())
}

/// Confirms the point of `--point`.
pub(super) fn pick(arguments: &Arguments) -> Result<(), Failure> {
    let folder = &arguments.campaign;
    let pick = Pick { point: arguments.point, without: Vec::new() };
    let prepared = prepare(arguments, TimeLimit::new(&arguments.time))?;
    let outcome = search(arguments, &prepared, "", |options, show| {
        scenario::pick(folder, &pick, options, show, &interrupt::is_requested)
    })?;
    finish(arguments, &outcome, &summary(&outcome.answer), None)
}

/// Connects the workers and listens for Ctrl-C, once for a command.
pub(super) fn prepare(
    arguments: &Arguments,
    time_limit: TimeLimit,
) -> Result<(Options, TimeLimit), Failure> {
    let options = Options { workers: connect(arguments)?, ..arguments.options(time_limit) };
    interrupt::listen()?;
    Ok((options, time_limit))
}

/// Does the work with a bar, after the message `plan`.
fn search(
    arguments: &Arguments,
    (options, time_limit): &(Options, TimeLimit),
    plan: &str,
    work: impl FnOnce(&Options, &(dyn Fn(Event) + Sync)) -> Result<Outcome, scenario::Error>,
) -> Result<Outcome, Failure> {
    let name = arguments.campaign.file_stem().unwrap_or_default().to_string_lossy();
    let bar = SearchBar::new(&name, *time_limit, arguments.quiet);
    let outcome = work(options, &move |event| match event {
        Event::Expensive(expensive) => cost::report(expensive, arguments.quiet),
        Event::Started if plan.is_empty() => {}
        Event::Started => output::hint(plan),
        Event::Phase(progress) => {
            if progress.nothing_fails {
                bar.suspend(|| output::hint(NOTHING_FAILS));
            }
            bar.show(progress);
        }
        Event::TrialEnded => bar.count(),
        Event::SetAside(path) => bar.suspend(|| output::set_aside(&path)),
    })?;
    Ok(outcome)
}

/// Prints the JSON object, or else `text` and the commands that are useful next.
fn finish(
    arguments: &Arguments,
    outcome: &Outcome,
    text: &str,
    scenario: Option<&str>,
) -> Result<(), Failure> {
    if arguments.json {
        return output::print_json(&outcome.to_json());
    }
    let answer = &outcome.answer;
    output::print(text)?;
    let note = format!("The report is {}.", answer.folder.join(REPORT).display());
    output::next(&note, &useful_next(answer, scenario, &arguments.overrides));
    Ok(())
}

/// Has the search begin with the changes of the search in `folder`.
fn warm_start(plan: &mut SearchPlan, folder: &Path) -> Result<(), Failure> {
    let stored = StoredResult::read(folder).map_err(|error| Failure::Invalid(error.to_string()))?;
    let stored = stored.ok_or_else(|| {
        Failure::Invalid(format!(
            "--warm-start: {} holds no finished search. Name a folder such as \
             results/NAME-evolved",
            folder.display()
        ))
    })?;
    for change in plan.start_from(&stored.findings.changes) {
        output::message(&format!(
            "note: `{}` is left out: this scenario and baseline have it already, or cannot have it",
            change.text
        ));
    }
    Ok(())
}

/// The workers of `--engine`, before any folder is touched.
fn connect(arguments: &Arguments) -> Result<Option<Arc<dyn Workers>>, Failure> {
    let Some(Engine::Ray) = arguments.engine else { return Ok(None) };
    let cores = arguments.jobs.filter(|jobs| *jobs > 0);
    let cluster = RayCluster { address: arguments.address.as_deref(), cores };
    (host::needed("--engine ray", "ray")?.ray_workers)(cluster).map(Some)
}

fn size(plan: &SearchPlan) -> String {
    let trials = grouped(plan.expected_trials().next_multiple_of(100));
    let most = plan.trials_max().map(|most| format!(", at most {}", grouped(most)));
    format!(
        "{}, from {}: {} to tune, about {trials} trials{}",
        plan.inputs().scenario().name,
        plan.baseline,
        hms_machine::format::counted(plan.genes().len(), "setting"),
        most.unwrap_or_default()
    )
}

/// Lines with the first column on the left and the others on the right.
pub(super) fn table(rows: &[Vec<String>]) -> String {
    const FIGURE_WIDTH_MIN: usize = 10;
    let mut text = String::new();
    for row in rows {
        for (column, field) in row.iter().enumerate() {
            let width = rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
            if column == 0 {
                let _ = write!(text, "  {field:width$}");
            } else {
                let width = width.max(FIGURE_WIDTH_MIN);
                let _ = write!(text, "  {field:>width$}");
            }
        }
        text.push('\n');
    }
    text
}

/// The result on one screen: the gain, the changes and their price. The report has the rest.
fn summary(answer: &SearchResult) -> String {
    let mut text = String::from("\n");
    for warning in answer.warnings() {
        let _ = writeln!(text, "{}", paint(Style::Bad, &format!("Warning: {warning}")));
    }
    for headline in answer.headlines() {
        let _ = writeln!(text, "{}", paint(Style::Strong, &headline));
    }
    let _ = writeln!(text, "{}", answer.conclusion());
    for step in &answer.next_steps {
        text += &output::wrapped("-", step);
    }
    if answer.changes.is_empty() {
        return text + &further_advice(answer) + &output::notes(&answer.notes());
    }
    text += &list_of_changes(answer);
    if answer.is_confirmed() {
        text += &list_of_prices(answer);
        text += &output::notes(answer.note_on_sample.as_slice());
    }
    for (heading, sentences) in answer.offers().into_iter().chain(answer.obstacles()) {
        let _ = writeln!(text, "\n{heading}:");
        sentences.iter().for_each(|sentence| text += &output::wrapped("-", sentence));
    }

    let front = answer.front_table();
    if !front.is_empty() {
        let _ = write!(text, "\nPareto front, on validation seeds:\n{}", table(&front));
    }
    text + &output::notes(answer.additions.as_slice())
}

/// The faults under which the changes are worse.
fn list_of_prices(answer: &SearchResult) -> String {
    const SHOWN: usize = 3;
    let prices = answer.prices();
    if prices.is_empty() {
        let other = if answer.warnings().is_empty() { "" } else { " other" };
        return format!("\nPrice: no{other} fault that was tried is noticeably worse.\n");
    }

    let mut text = "\nPrice:\n".to_owned();
    for sentence in prices.iter().take(SHOWN) {
        text += &output::wrapped("-", sentence);
    }
    if prices.len() > SHOWN {
        let _ = writeln!(text, "  … and {} more in the report", prices.len() - SHOWN);
    }
    text
}

/// Each change with its share of the gain, and its form in the real system.
fn list_of_changes(answer: &SearchResult) -> String {
    let heading = match (answer.is_confirmed(), answer.changes.len()) {
        (true, 1) => "Make this change (share of the gain):".to_owned(),
        (true, count) => format!("Make these {count} changes (share of the gain):"),
        (false, _) => "The best candidate, which is not recommended:".to_owned(),
    };
    let mut text = format!("\n{heading}\n");
    // Changes that gain nothing have no shares.
    let share = |change: &Change| {
        if answer.is_confirmed() { format!("{}  ", change.share_text()) } else { String::new() }
    };
    let width = answer.changes.iter().map(|change| share(change).len()).max().unwrap_or(0);
    for change in &answer.changes {
        let _ = writeln!(text, "  {:>width$}{}", share(change), change.sentence());
        if let Some(native) = change.native() {
            let _ = writeln!(text, "  {:width$}{}", "", paint(Style::Dim, &native));
        }
        if let Some(doubt) = change.doubt().filter(|_| answer.is_confirmed()) {
            let _ = writeln!(text, "  {:width$}{doubt}", "");
        }
    }
    text
}

/// The values to measure and the weak points.
fn further_advice(answer: &SearchResult) -> String {
    const SHOWN: usize = 5;
    let mut text = String::new();
    for (heading, sentences) in answer.further_advice() {
        let _ = writeln!(text, "\n{heading}:");
        for sentence in sentences.iter().take(SHOWN) {
            text += &output::wrapped("-", sentence);
        }
        if sentences.len() > SHOWN {
            let _ = writeln!(text, "  … and {} more in the report", sentences.len() - SHOWN);
        }
    }
    text
}

fn useful_next(
    answer: &SearchResult,
    scenario: Option<&str>,
    overrides: &[(String, String)],
) -> Vec<String> {
    let other = answer.second_answers().chain(&answer.front).find(|point| !point.chosen);
    let other_point =
        other.map(|other| format!("hms evolve {} --point {}", quoted(&answer.folder), other.point));
    let result = match (answer.is_confirmed(), answer.changes.is_empty()) {
        (true, _) => answer.folder.clone(),
        (false, false) => answer.folder.join(BEST).join(format!("{CANDIDATE}.toml")),
        (false, true) => return Vec::from_iter(other_point),
    };
    let mut command =
        format!("hms run {} --stack {}", scenario.unwrap_or_default(), quoted(result));
    // The result holds the stack's values already, and setting them again could undo a change.
    for (path, value) in
        overrides.iter().filter(|(path, _)| !path.starts_with(hms_inputs::OF_STACK))
    {
        let _ = write!(command, " --set {}", quoted(format!("{path}={value}")));
    }
    let worst = answer.confirmation.family.as_ref().and_then(|family| family.harmed.first());
    let replay = worst.map(|case| format!("{command} --seed {}  # the worst case", case.seed));
    // The folder of a search does not know the file of its scenario.
    let mut commands = Vec::new();
    if scenario.is_some() {
        commands.push(command);
        commands.extend(replay);
    }
    if answer.stress.as_ref().is_some_and(|stress| stress.worst().is_some()) {
        let worst = quoted(answer.folder.join(WORST_FAULTS));
        let result = quoted(&answer.folder);
        commands.push(format!("hms run {worst} --stack {result}"));
    }
    if answer.is_confirmed() {
        let export = |system: &System| {
            format!("hms export {} --to {}", quoted(&answer.folder), system.name())
        };
        commands.extend(answer.systems.iter().map(export));
    }
    commands.extend(other_point);
    if answer.effort.ended == SearchEnd::Time {
        commands.push(format!("hms evolve {} --resume  # search on", quoted(&answer.folder)));
    }
    commands
}

/// Lists the genes.
fn dry_run(plan: &SearchPlan, as_json: bool) -> Result<(), Failure> {
    let values =
        |gene: &Gene| gene.values.iter().map(|value| gene.text(Some(*value))).collect::<Vec<_>>();
    if as_json {
        let gene = |gene: &Gene| json!({ "place": gene.place(), "setting": gene.setting.name, "baseline": gene.today(), "values": values(gene) });
        return output::print_json(&json!({
            "scenario": plan.inputs().scenario().name,
            "baseline": plan.baseline,
            "search_trials": plan.search_trials,
            "genes": plan.genes().iter().map(gene).collect::<Vec<_>>(),
        }));
    }
    let mut genes: Vec<&Gene> = plan.genes().iter().collect();
    genes.shared_sort_by_key(|gene| gene.place());
    let mut text = format!("{}\n", size(plan));
    for of_place in genes.chunk_by(|gene, other| gene.place() == other.place()) {
        let _ = writeln!(text, "{}", paint(Style::Strong, &of_place[0].place()));
        for gene in of_place {
            let range = match values(gene).as_slice() {
                [first, _, _, _, .., last] => format!("{first} to {last}"),
                few => few.join(", "),
            };
            let _ = writeln!(
                text,
                "  {:<41} now {:<16} range {range} ({})",
                gene.setting.label,
                gene.today(),
                gene.setting.name
            );
        }
    }
    output::print(&text)
}
