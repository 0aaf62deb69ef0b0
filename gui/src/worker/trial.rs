//! Runs trials and reports their progress.

use std::path::PathBuf;
use std::thread;
use std::time::{Duration as Wall, Instant as WallInstant};

use hms_inputs::{Inputs, Texts};
use hms_inspect::session::Recording;
use hms_machine::{Duration, Seed};
use hms_sim::kernel::RunError;
use hms_trial::Detail;

use super::travel::Travel;
use super::{Desk, Report};
use crate::figures::clock;
use crate::view::RunId;
use crate::view::draft::Model;
use crate::view::live::Live;
use crate::view::run::{Origin, RunView};

/// What to run.
#[derive(Clone, Debug)]
pub struct Request {
    /// Inputs with the first seed.
    pub inputs: Inputs,
    /// Runs, with consecutive seeds.
    pub replicates: u32,
    /// The id of the first run; the others follow.
    pub first: RunId,
    /// The name of the settings; `None`: that of the built-in stack which they equal.
    pub configuration: Option<String>,
}

/// A piece of a run takes about this long, so that it can be stopped and shown in between.
const PIECE: Wall = Wall::from_millis(30);

/// The window gets reports at most this often.
const SHOW_EVERY: Wall = Wall::from_millis(60);

/// Checks a draft. `folders` are those of its scenario and its stack.
pub fn check(
    desk: &Desk,
    revision: u64,
    texts: Texts,
    folders: &[PathBuf; 2],
    seed: u64,
    full: bool,
) {
    let detail = if full { Detail::Full } else { Detail::Changes };
    let result = if texts.files.is_empty() {
        let scenario = (texts.scenario.as_str(), folders[0].as_path());
        Inputs::from_edited_in(scenario, (&texts.stack, &folders[1]), Seed(seed), detail)
    } else {
        Inputs::from_texts(texts, Seed(seed), detail)
    };
    desk.report(Report::Checked { revision, result: Box::new(result.map(Model::of)) });
}

/// Up to this number of replicates, all keep their snapshots so that their instants can be restored
/// at once: up to 384 clones of the cluster each. If there are more, none does; they can be
/// restored one by one.
pub const TRAVELS_MAX: u32 = 4;

/// Runs every replicate, one after the other.
pub fn run(desk: &Desk, request: &Request) {
    for replicate in 0..request.replicates {
        let seed = Seed(request.inputs.seed().0.wrapping_add(u64::from(replicate)));
        let mut recording = Recording::new(request.inputs.with_seed(seed));
        let mut watcher = Watcher::new(desk, &recording);
        watcher.live.run = replicate + 1;
        watcher.live.runs = request.replicates;
        match watcher.run(&mut recording) {
            Ok(wall) => {
                let id = RunId(request.first.0 + u64::from(replicate));
                let configuration = request.configuration.clone();
                let origin = Origin { configuration, wall: Some(wall), ..Origin::default() };
                finish(desk, id, origin, recording, request.replicates <= TRAVELS_MAX);
            }
            Err(error) => {
                return report_early_end(desk, &error);
            }
        }
    }
}

/// Runs a fork to its end.
pub(super) fn run_fork(desk: &Desk, id: RunId, origin: Origin, mut recording: Recording) {
    match Watcher::new(desk, &recording).run(&mut recording) {
        Ok(wall) => finish(desk, id, Origin { wall: Some(wall), ..origin }, recording, true),
        Err(error) => report_early_end(desk, &error),
    }
}

fn finish(desk: &Desk, id: RunId, origin: Origin, recording: Recording, keeps_snapshots: bool) {
    let (chronicle, session) = recording.finish();
    let run = std::sync::Arc::new(RunView::new(id, origin, chronicle));
    let travel = if keeps_snapshots {
        Travel::start(desk, std::sync::Arc::clone(&run), session)
    } else {
        None
    };
    desk.report(Report::Ran { run, travel });
}

/// Tells the user why a run did not finish. Stopping it on purpose is not an error.
fn report_early_end(desk: &Desk, error: &RunError) {
    if matches!(error, RunError::Interrupted { .. }) {
        desk.show_info(error_message(error));
    } else {
        desk.show_error(error_message(error));
    }
}

fn error_message(error: &RunError) -> String {
    match error {
        RunError::Interrupted { events, now } => {
            format!("Stopped at {} of simulated time, after {events} events.", clock(*now))
        }
        RunError::EventLimit { .. } => {
            format!(
                "{error}. Raise `run.events_max` in the scenario, or look for what makes so many \
                 events."
            )
        }
        RunError::PendingLimit { .. } => {
            format!("{error}. Raise `run.pending_max` in the scenario, or look for what piles up.")
        }
        RunError::Aborted { .. } => error.to_string(),
        RunError::TimeOverflow { .. } | RunError::ScheduledInThePast { .. } => {
            format!(
                "{error}. This is a bug in hms: please report it with the scenario and the seed."
            )
        }
    }
}

/// Runs a recording and reports its progress to the window.
struct Watcher<'a> {
    desk: &'a Desk,
    live: Live,
}

impl<'a> Watcher<'a> {
    fn new(desk: &'a Desk, recording: &Recording) -> Self {
        let mut live = Live::new(desk.job, recording);
        // A speed that was chosen before the run began, or during the one before, is kept.
        live.speed = desk.control.speed();
        Watcher { desk, live }
    }

    /// Runs to the end; returns the time that was spent running.
    fn run(&mut self, recording: &mut Recording) -> Result<Duration, RunError> {
        let control = &self.desk.control;
        let mut spent = Wall::ZERO;
        let mut shown = WallInstant::now();
        let mut piece_nanos = self.live.end.as_nanos() / 1_000 + 1;
        let first_events = recording.events();
        self.show(recording, Wall::ZERO, 0);
        loop {
            if control.waits() && !control.stops() {
                if !self.live.paused {
                    self.live.paused = true;
                    self.show(recording, spent, first_events);
                }
                thread::sleep(PIECE);
                continue;
            }
            self.live.paused = false;
            self.live.speed = control.speed();
            let length = self
                .live
                .speed
                .map_or(piece_nanos, |speed| (speed * PIECE.as_secs_f64() * 1e9) as u64 + 1);
            let began = WallInstant::now();
            let until = recording.now() + Duration::from_nanos(length);
            let done = recording.advance(until, &mut || !control.stops())?;
            let took = began.elapsed();
            spent += took;
            if self.live.speed.is_some() {
                thread::sleep(PIECE.saturating_sub(took));
            } else {
                // Aim at `PIECE` of wall time, but at no more than about a fiftieth of the run.
                let factor = (PIECE.as_secs_f64() / took.as_secs_f64().max(1e-6)).clamp(0.5, 2.0);
                piece_nanos = ((piece_nanos as f64 * factor) as u64)
                    .clamp(1_000, self.live.end.as_nanos() / 50 + 1_000);
            }
            if done || shown.elapsed() >= SHOW_EVERY {
                shown = WallInstant::now();
                self.show(recording, spent, first_events);
            }
            if done {
                return Ok(Duration::from_nanos(
                    u64::try_from(spent.as_nanos()).unwrap_or(u64::MAX),
                ));
            }
        }
    }

    fn show(&mut self, recording: &Recording, spent: Wall, first_events: u64) {
        let live = &mut self.live;
        live.read(recording);
        live.rate = (live.events - first_events) as f64 / spent.as_secs_f64().max(1e-3);
        self.desk.report(Report::Live(Box::new(self.live.clone())));
    }
}
