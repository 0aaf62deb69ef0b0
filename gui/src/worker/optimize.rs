//! Estimates and runs the search of a scenario, as `hms evolve SCENARIO` does.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use hms_inputs::Inputs;
use hms_lab::evolve::scenario::{self, Error, Event};
use hms_lab::evolve::{Options, Start};
use hms_search::EvolveError;
use hms_search::tuning::{Phase, TuningError, TuningProblem, percent};

use super::{Desk, Report};
use crate::view::optimization::{Cost, Estimate, Optimization, Progress};

/// The window gets the count of trials at most this often.
const SHOW_EVERY: Duration = Duration::from_millis(250);

/// Counts the trials of a search, and times one.
pub fn estimate(desk: &Desk, inputs: &Inputs, baseline: &str) {
    let cost = match TuningProblem::new(inputs, baseline, None) {
        Ok(plan) => {
            // CPU time, which other work on the machine does not lengthen.
            let began = cpu_time::ThreadTime::now();
            if hms_study::trials::run(inputs, &|_| !desk.control.stops()).is_none() {
                return;
            }
            Ok(cost(&plan, began.elapsed()))
        }
        Err(error) => Err(explain(&error)),
    };
    desk.report(Report::Estimated(Estimate {
        run_id: inputs.run_id().to_owned(),
        cost: Some(cost),
    }));
}

fn cost(plan: &TuningProblem, trial: Duration) -> Cost {
    let trials = plan.expected_trials();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let mut kinds: Vec<&str> = plan.genes().iter().map(|gene| gene.setting.label).collect();
    kinds.dedup();
    let seconds = trial.as_secs_f64() * trials as f64 / cores as f64;
    Cost { settings: plan.genes().len(), kinds, trials, seconds, cores }
}

/// An error with a remedy that the app has, in place of one for the command line.
fn explain(error: &TuningError) -> String {
    let remedy = match error {
        TuningError::NothingToTune { .. } => {
            "In Model, give a service clients, and choose the settings of the system that you run."
        }
        TuningError::NothingFails { .. } => {
            "In Model, click a service and inject a fault, or raise the load."
        }
        TuningError::Input(_)
        | TuningError::TrialFailed(_)
        | TuningError::Workers(_)
        | TuningError::Folder(_) => {
            return error.to_string();
        }
    };
    let text = error.to_string();
    let mut cause = text.lines().next().unwrap_or_default().chars();
    let first: String = cause.next().into_iter().flat_map(char::to_uppercase).collect();
    format!("{first}{}. {remedy}", cause.as_str())
}

/// Runs a search in its default folder below `results`, or continues the one that is there.
pub fn optimize(desk: &Desk, inputs: &Inputs, baseline: &str, results: &Path) {
    let refuse = |why: String| {
        desk.report(Report::Estimated(Estimate {
            run_id: inputs.run_id().to_owned(),
            cost: Some(Err(why)),
        }));
    };
    let plan = match TuningProblem::new(inputs, baseline, None) {
        Ok(plan) => plan,
        Err(error) => return refuse(explain(&error)),
    };
    let folder = scenario::default_folder(&plan, results);
    let read = || match Optimization::read(&folder) {
        Ok(Some(read)) => {
            let optimization = Optimization { inputs: Some(inputs.clone()), ..read };
            desk.report(Report::Optimized(desk.job, Arc::new(optimization)));
        }
        Ok(None) => {}
        Err(error) => desk.say(true, error.to_string()),
    };
    let doing = "Running your settings…".to_owned();
    let expected = cost(&plan, Duration::ZERO).trials;
    let state = Mutex::new((
        Progress { job: desk.job, doing, expected, ..Progress::default() },
        Instant::now(),
    ));
    let began = Instant::now();
    let show = |event: Event| {
        let (progress, shown) = &mut *state.lock().unwrap_or_else(PoisonError::into_inner);
        match event {
            Event::Phase(phase) => {
                (progress.doing, progress.done, progress.expected) =
                    (sentence(phase.phase), phase.done, phase.expected);
                read();
            }
            Event::TrialEnded => {
                progress.done += 1;
                if shown.elapsed() < SHOW_EVERY {
                    return;
                }
            }
            Event::Expensive(_) | Event::Started => {}
        }
        *shown = Instant::now();
        progress.spent = began.elapsed();
        desk.report(Report::Optimizing(progress.clone()));
    };
    let start = if plan.is_in(&folder) { Start::Resume } else { Start::Auto };
    let options = Options { out: Some(folder.clone()), start, ..Options::default() };
    match scenario::run(&plan, &options, &show, &|| desk.control.stops()) {
        Ok(_) => read(),
        Err(Error::Search(TuningError::Folder(
            EvolveError::Stopped { .. } | EvolveError::Interrupted,
        ))) => {}
        Err(Error::Search(error @ TuningError::NothingFails { .. })) => refuse(explain(&error)),
        Err(error) => desk.say(true, error.to_string()),
    }
}

fn sentence(phase: Phase) -> String {
    match phase {
        Phase::Searching { generation: 1, baseline, .. } => {
            format!("Generation 1: the error rate is {} with your settings.", percent(baseline))
        }
        Phase::Searching { generation, baseline, best } => format!(
            "Generation {generation}: the error rate is {} with the best candidate, and {} with your settings.",
            percent(best),
            percent(baseline)
        ),
        Phase::Stressing => {
            "Looking for other faults under which the best candidate is worse…".to_owned()
        }
        Phase::Choosing => {
            "Choosing the winner on new seeds, and removing needless changes…".to_owned()
        }
        Phase::Confirming => "Confirming the gain on seeds that the search never used…".to_owned(),
    }
}
