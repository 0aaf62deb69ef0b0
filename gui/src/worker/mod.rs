//! Work off the UI thread: each job has a thread, reports over a channel, and can be paused or
//! stopped. If a job panics, that is reported.

mod dialog;
mod exchange;
mod experiment;
mod folder;
mod metrics;
mod optimize;
mod policy;
mod results;
mod travel;
mod trial;

use std::any::Any;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, PoisonError, RwLock};
use std::thread;
use std::time::Duration;

pub use dialog::{pick, save_as};
pub use exchange::{export, fix, import, review};
pub use experiment::{IfLong, News, estimate, experiment};
pub use folder::{
    can_keep_fork, holds_results, keep, list_results, look_near, measure, open, write_file,
    write_sheet, write_table,
};
use hms_inputs::InputError;
pub use optimize::{Task, optimize, plan};
pub use policy::{FileWatch, PolicyRequest, ScriptMistake, compare_policy};
pub use results::{Batch, Found, list_searches, read_searches, run_batch};
pub use travel::{Ask, Branch, Travel, restore};
pub use trial::{Request, TRAVELS_MAX, check, run};

use crate::command::Command;
use crate::view::draft::Model;
use crate::view::exchange::{ExportRequest, Imported};
use crate::view::live::Live;
use crate::view::metrics::QueryResult;
use crate::view::optimization::{Optimization, Plan, Progress};
use crate::view::policy::PolicyRuns;
use crate::view::risks::Fixed;
use crate::view::run::{Moment, RunView};
use crate::view::{RunId, Scorecard};

/// A worker's report.
pub enum Report {
    /// A draft was checked.
    Checked {
        /// Of this revision.
        revision: u64,
        /// The result.
        result: Box<Result<Model, InputError>>,
    },
    /// Progress of a run.
    Live(Box<Live>),
    /// A run has ended, or a folder has been read.
    Ran {
        /// The run.
        run: Arc<RunView>,
        /// Access to its instants, if it ran here.
        travel: Option<Travel>,
    },
    /// Progress of the preparation for restoring instants.
    Restoring(RunId, f32),
    /// The inputs of a stored run gave another run than the recorded one.
    Recomputed(Arc<RunView>),
    /// Any instant of a run can be restored from now on.
    Restored(RunId, Travel),
    /// The simulation state at an instant.
    Moment(Box<Moment>),
    /// This job has news of an experiment.
    Experiment(u64, News),
    /// This job has found something for the page Results.
    Results(u64, Found),
    /// This job has run another seed of the user's script, or found a mistake.
    Policy(u64, Result<Arc<PolicyRuns>, ScriptMistake>),
    /// The file of that script may have changed.
    ScriptChanged,
    /// The folders among the results were listed.
    Folders(Vec<(PathBuf, hms_lab::folders::FolderKind)>),
    /// This job has judged remedies.
    Fixed(u64, Box<Fixed>),
    /// Stack files, scenarios and campaigns were found.
    Near {
        /// The job that has looked for them.
        job: u64,
        /// The stack files.
        stacks: Vec<PathBuf>,
        /// The scenarios.
        scenarios: Vec<PathBuf>,
        /// The campaigns of searches.
        campaigns: Vec<PathBuf>,
    },
    /// A query of metrics was answered.
    Queried(Box<QueryResult>),
    /// The scorecard was measured.
    Measured(Scorecard),
    /// Files were imported.
    Imported(Box<Imported>),
    /// This job has planned the search of the model.
    Planned(u64, Plan),
    /// This job has found why that search cannot run.
    Refused(u64, String),
    /// Progress of a search.
    Optimizing(Progress),
    /// Its folder was read, by this job.
    Optimized(u64, Arc<Optimization>),
    /// This job has done about this share of a review.
    Reviewing(u64, f32),
    /// It has ended the review.
    Reviewed(u64, Box<Result<hms_lab::review::Review, String>>),
    /// An export has ended.
    Exported(ExportRequest, Box<Result<hms_lab::export::Outcome, String>>),
    /// Files or folders were chosen in a dialog, for this command.
    Picked(Command),
    /// A place to write to was chosen, in answer to this job.
    Place(u64, PathBuf),
    /// A run was written to a folder.
    Kept(RunId, PathBuf),
    /// Something went wrong: what happened, and what to do.
    Error(String),
    /// Any other message for the user.
    Info(String),
    /// A job has ended, successfully or not.
    Done(u64),
}

/// Controls of a job: pause, stop, speed.
#[derive(Default)]
pub struct Control {
    stop: AtomicBool,
    wait: AtomicBool,
    /// Simulated milliseconds per second; zero: as fast as possible.
    speed: AtomicU64,
}

impl Control {
    /// Whether the job is to stop.
    pub fn stops(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Whether it is to pause.
    pub fn waits(&self) -> bool {
        self.wait.load(Ordering::Relaxed)
    }

    /// Simulated seconds per second; none: as fast as possible.
    pub fn speed(&self) -> Option<f64> {
        match self.speed.load(Ordering::Relaxed) {
            0 => None,
            thousandths => Some(thousandths as f64 / 1_000.0),
        }
    }
}

/// Wakes the window: set once there is one.
type Waker = Arc<RwLock<Option<egui::Context>>>;

/// The interface of a worker to the window.
#[derive(Clone)]
pub struct Desk {
    /// Its job.
    pub job: u64,
    /// Its controls.
    pub control: Arc<Control>,
    sender: Sender<Report>,
    waker: Waker,
}

impl Desk {
    /// Sends a report, and has the window drawn again. If the window is closed, the report is
    /// dropped.
    pub fn report(&self, report: Report) {
        if self.sender.send(report).is_ok()
            && let Some(context) = &*self.waker.read().unwrap_or_else(PoisonError::into_inner)
        {
            context.request_repaint();
        }
    }

    /// Tells the user what went wrong.
    pub fn show_error(&self, text: impl Into<String>) {
        self.report(Report::Error(text.into()));
    }

    /// The same for an error of a library.
    pub fn show_failure(&self, error: &(dyn std::error::Error + 'static)) {
        self.show_error(crate::view::advice::failure(error));
    }

    /// Tells the user what happened.
    pub fn show_info(&self, text: impl Into<String>) {
        self.report(Report::Info(text.into()));
    }
}

/// A desk whose job ends when it is dropped: finished, failed, or never started because its thread
/// was gone.
pub struct Job(Desk);

impl Deref for Job {
    type Target = Desk;

    fn deref(&self) -> &Desk {
        &self.0
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        self.report(Report::Done(self.job));
    }
}

/// All workers of a window.
pub struct Workers {
    sender: Sender<Report>,
    receiver: Receiver<Report>,
    waker: Waker,
    next: u64,
    controls: BTreeMap<u64, Arc<Control>>,
    /// The most reports that are handed over at once. Tests lower it to look at a passing state.
    pub(crate) reports_max: usize,
}

impl Default for Workers {
    fn default() -> Self {
        let (sender, receiver) = channel();
        Workers {
            sender,
            receiver,
            waker: Waker::default(),
            next: 0,
            controls: BTreeMap::new(),
            reports_max: usize::MAX,
        }
    }
}

impl Workers {
    /// From now on, `context` is drawn again when a worker reports.
    pub fn wake(&self, context: &egui::Context) {
        *self.waker.write().unwrap_or_else(PoisonError::into_inner) = Some(context.clone());
    }

    /// Starts a job on a thread of its own; returns its number.
    pub fn start(&mut self, work: impl FnOnce(&Desk) + Send + 'static) -> u64 {
        self.start_at(None, work)
    }

    /// Starts a job with this initial speed, see [`Control::speed`]; returns its number.
    pub fn start_at(
        &mut self,
        speed: Option<f64>,
        work: impl FnOnce(&Desk) + Send + 'static,
    ) -> u64 {
        self.next += 1;
        let job = self.next;
        let desk = self.desk(job);
        self.controls.insert(job, Arc::clone(&desk.control));
        self.set_speed(job, speed);
        let body = {
            let desk = desk.clone();
            move || {
                // Unfinished data of a job are dropped with it; nothing of it is shared.
                if let Err(panic) = catch_unwind(AssertUnwindSafe(|| work(&desk))) {
                    desk.show_error(format!(
                        "A worker failed: {}. The rest of the app still works; this is a bug \
                             in hms.",
                        panic_message(&*panic)
                    ));
                }
                desk.report(Report::Done(desk.job));
            }
        };
        if let Err(error) = thread::Builder::new().name(format!("job {job}")).spawn(body) {
            desk.show_error(format!(
                "No thread could be started: {error}. Close other programs and try again."
            ));
            desk.report(Report::Done(job));
        }
        job
    }

    /// A desk from which a thread can report. Jobs count from 1, so 0 is for a thread that is none.
    pub fn desk(&self, job: u64) -> Desk {
        let waker = Arc::clone(&self.waker);
        Desk { job, control: Arc::default(), sender: self.sender.clone(), waker }
    }

    /// Everything that was reported since the last time.
    pub fn reports(&mut self) -> Vec<Report> {
        let reports: Vec<Report> = self.receiver.try_iter().take(self.reports_max).collect();
        for report in &reports {
            if let Report::Done(job) = report {
                self.controls.remove(job);
            }
        }
        reports
    }

    /// Waits for a report, for tests.
    pub fn wait(&mut self, longest: Duration) -> Option<Report> {
        self.receiver.recv_timeout(longest).ok()
    }

    /// Whether any job is in progress.
    pub fn is_busy(&self) -> bool {
        !self.controls.is_empty()
    }

    /// Stops a job.
    pub fn stop(&self, job: u64) {
        if let Some(control) = self.controls.get(&job) {
            control.stop.store(true, Ordering::Relaxed);
        }
    }

    /// Pauses or continues a job.
    pub fn pause(&self, job: u64, wait: bool) {
        if let Some(control) = self.controls.get(&job) {
            control.wait.store(wait, Ordering::Relaxed);
        }
    }

    /// Sets the speed of a job: simulated seconds per second; none: as fast as possible.
    pub fn set_speed(&self, job: u64, speed: Option<f64>) {
        if let Some(control) = self.controls.get(&job) {
            let thousandths = speed.map_or(0, |speed| (speed * 1_000.0).max(1.0) as u64);
            control.speed.store(thousandths, Ordering::Relaxed);
        }
    }
}

/// The message of a panic.
fn panic_message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().cloned();
    text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()))
        .unwrap_or_else(|| "no reason given".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOON: Duration = Duration::from_secs(20);

    #[test]
    fn a_worker_that_panics_is_a_message_and_the_others_go_on() {
        let mut workers = Workers::default();
        let job = workers.start(|_| panic!("the shelf fell down"));
        let Some(Report::Error(text)) = workers.wait(SOON) else { panic!("no message") };
        assert!(text.contains("the shelf fell down"), "{text}");
        let Some(Report::Done(done)) = workers.wait(SOON) else { panic!("it never ended") };
        assert_eq!(done, job);
        workers.start(|desk| desk.show_info("still here"));
        assert!(matches!(workers.wait(SOON), Some(Report::Info(_))));
    }

    #[test]
    fn a_job_sees_pause_resume_and_stop() {
        let mut workers = Workers::default();
        let job = workers.start(|desk| {
            while !desk.control.stops() {
                std::thread::yield_now();
            }
            desk.show_info(format!("{:?} {}", desk.control.speed(), desk.control.waits()));
        });
        workers.set_speed(job, Some(2.5));
        workers.pause(job, true);
        workers.stop(job);
        let Some(Report::Info(text)) = workers.wait(SOON) else { panic!("nothing said") };
        assert_eq!(text, "Some(2.5) true");
    }
}
