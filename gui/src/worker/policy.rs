//! Runs the user's script beside the built-in policy, and watches its file.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::Duration;

use hms_inputs::input_files::{read_stack_text, stack_text_at};
use hms_inputs::{EDITED_STACK, InputError, Inputs};
use hms_machine::Seed;
use hms_machine::scripting::ScriptLog;
use hms_results::plots;
use hms_scenario::Problem;
use hms_sim::kernel::RunError;
use hms_stack::Configuration;

use super::{Desk, Report};
use crate::view::draft::describe;
use crate::view::policy::{Lane, PolicyRuns, SEEDS};

/// A save in another editor shows within this time. Looking costs one `stat`, and draws no frame.
const LOOK_EVERY: Duration = Duration::from_millis(300);

/// The printed lines that are kept for the page.
const PRINTED_MAX: usize = 50;

/// What to compare.
pub struct PolicyRequest {
    /// The model, with the first seed.
    pub model: Inputs,
    /// The text of its settings, which names the script.
    pub stack: String,
    /// The folder to which paths in that text are relative.
    pub folder: PathBuf,
    /// The runs of an earlier version, whose built-in lanes need not run again.
    pub earlier: Option<Arc<PolicyRuns>>,
}

/// Why a script cannot run.
pub struct ScriptMistake {
    /// Its line in the script, from 1; `None` if the mistake is elsewhere.
    pub line: Option<usize>,
    /// Its cause and fix.
    pub message: String,
}

/// Runs all seeds with both policies, and reports after each.
pub fn compare_policy(desk: &Desk, request: &PolicyRequest) {
    if let Err(mistake) = run_seeds(desk, request)
        && !desk.control.stops()
    {
        desk.report(Report::Policy(desk.job, Err(mistake)));
    }
}

fn run_seeds(desk: &Desk, request: &PolicyRequest) -> Result<(), ScriptMistake> {
    let text = stack_text_at(&request.folder.join(EDITED_STACK), request.stack.clone());
    let scripted = read_stack_text(text).map_err(mistake_of_text)?.configuration().clone();
    let mut built_in: Configuration = scripted.clone();
    built_in.script = None;

    let mut runs = PolicyRuns {
        warnings: scripted.script_warnings(),
        inputs: [built_in, scripted].map(|stack| request.model.with_stack(stack)),
        pairs: Vec::new(),
        figures: Vec::new(),
        printed: Vec::new(),
    };
    let mut log = ScriptLog::default();

    for number in 0..SEEDS {
        let seed = Seed(request.model.seed().0.wrapping_add(number));
        let [built_in, scripted] = runs.inputs.each_ref().map(|inputs| inputs.with_seed(seed));
        let mut earlier = request.earlier.iter().flat_map(|runs| &runs.pairs);
        let known = earlier.find(|[lane, _]| lane.inputs.run_id() == built_in.run_id());

        let (own, rival) = thread::scope(|scope| {
            let rival = scope.spawn(|| match known {
                Some([lane, _]) => Ok(lane.clone()),
                None => run_lane(desk, &built_in).map(|(lane, _)| lane),
            });
            (run_lane(desk, &scripted), rival.join())
        });
        let rival = rival.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        let (own, own_log) = own.map_err(|error| mistake_of_run(&scripted, &error))?;
        let rival = rival.map_err(|error| mistake_of_run(&built_in, &error))?;

        if number == 0 {
            let skipped = own_log.printed.len().saturating_sub(PRINTED_MAX);
            runs.printed = own_log.printed.iter().skip(skipped).map(ToString::to_string).collect();
        }
        log.merge(own_log);
        runs.push([rival, own]);

        // A function for rare faults may be called only on a late seed.
        if number + 1 == SEEDS && runs.warnings.is_empty() {
            let unused = log.decisions.iter().filter(|(_, calls)| **calls == 0);
            runs.warnings.extend(unused.map(|(name, _)| format!("`{name}` was never called.")));
        }
        desk.report(Report::Policy(desk.job, Ok(Arc::new(runs.clone()))));
    }
    Ok(())
}

fn run_lane(desk: &Desk, inputs: &Inputs) -> Result<(Lane, ScriptLog), RunError> {
    let outcome = inputs.trial().run_watched(&mut |_| !desk.control.stops())?;

    // The warm-up counts in no figure.
    let plots::Run { intervals: mut series, warmup, .. } = plots::Run::of(inputs, &outcome);
    series.retain(|interval| interval.to > warmup);
    Ok((Lane::of(inputs.clone(), outcome.objectives, &series), outcome.recorder.script))
}

/// A mistake that shows before anything runs: in the script's syntax, or in the settings.
fn mistake_of_text(error: InputError) -> ScriptMistake {
    match error {
        InputError::Wrong { file, problems, .. } if !problems.is_empty() => {
            let problem: &Problem = &problems[0];
            let line = file.ends_with(hms_trial::SCRIPT_ENDING).then_some(problem.line);
            ScriptMistake { line, message: describe(problem) }
        }
        other => ScriptMistake { line: None, message: other.to_string() },
    }
}

/// The simulator knows nothing of scripts, so their place reaches us as `NAME:LINE: cause`.
fn mistake_of_run(inputs: &Inputs, error: &RunError) -> ScriptMistake {
    let text = error.to_string();
    let place = inputs.stack().script.as_ref().and_then(|script| {
        let (line, cause) =
            text.strip_prefix(script.name())?.strip_prefix(':')?.split_once(": ")?;
        Some((line.parse().ok()?, cause))
    });

    let cause = place.map_or(text.as_str(), |(_, cause)| cause);
    let message = format!("with seed {}, {cause}", inputs.seed().0);
    ScriptMistake { line: place.map(|(line, _)| line), message }
}

/// Reports each change of a file until it is dropped.
pub struct FileWatch {
    /// The file.
    pub path: PathBuf,
    _alive: Sender<()>,
}

impl FileWatch {
    /// Begins to watch. It is no job, since it never ends by itself.
    pub fn start(desk: Desk, path: &Path) -> FileWatch {
        let (alive, dropped) = channel();
        let watched = path.to_owned();

        thread::spawn(move || {
            // The first look always reports, for a file that changed while the app was closed.
            let mut known = None;
            while dropped.recv_timeout(LOOK_EVERY) == Err(RecvTimeoutError::Timeout) {
                let file = fs::metadata(&watched).ok();
                let state = file.map(|file| (file.len(), file.modified().ok()));
                if known.replace(state) != Some(state) {
                    desk.report(Report::ScriptChanged);
                }
            }
        });
        FileWatch { path: path.to_owned(), _alive: alive }
    }
}
