//! Runs and reads sweeps, as `hms sweep` does.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use hms_inputs::{InputError, Inputs};
use hms_lab::{default_folders, sweep};
use hms_machine::statistics::average;
use hms_study::campaign::{self, Campaign, Snapshot, SweepError};
use hms_study::outcomes::Size;

use super::{Desk, Report};
use crate::view::experiment::Work;

/// The user is asked before an experiment with at least this estimate. It is only half an hour,
/// because the estimate is rough: it comes from short parts of a few runs.
const LONG_SECONDS: f64 = 1_800.0;
/// A sweep commits its runs this often.
const REFRESH: Duration = Duration::from_millis(500);

/// What to do with an experiment that would take long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IfLong {
    /// Only report the estimate, as [`News::Long`].
    AskFirst,
    /// Run it: the user has seen the estimate and agreed.
    RunAnyway,
}

/// What a job reports about an experiment.
pub enum News {
    /// It has not begun because it would take long: the work, and the estimate in seconds.
    Long(Work, f64),
    /// The campaign in this file has so many runs, which would take about these seconds.
    Cost(PathBuf, usize, f64),
    /// Its campaign has a mistake.
    Invalid(InputError),
    /// The campaign in this file begins.
    Began(PathBuf),
    /// The number of its runs that have ended, and their total; and the seconds that are
    /// left at the pace so far.
    Progress([usize; 2], Option<f64>),
    /// Its folder was read.
    Read(Arc<Snapshot>),
}

/// Reports what a folder holds.
pub(super) fn read(desk: &Desk, folder: &Path) {
    match results(folder) {
        Ok(results) => tell(desk, News::Read(results)),
        Err(error) => desk.show_failure(&*error),
    }
}

fn tell(desk: &Desk, news: News) {
    desk.report(Report::Experiment(desk.job, news));
}

/// The time for the `missing` runs, at the pace of those that have `ended` since they `started`.
fn seconds_left(started: Instant, ended: usize, missing: usize) -> Option<f64> {
    (ended > 0).then(|| started.elapsed().as_secs_f64() * missing as f64 / ended as f64)
}

fn results(folder: &Path) -> Result<Arc<Snapshot>, Box<dyn Error>> {
    Ok(Arc::new(Snapshot::read(folder)?))
}

/// Reports what the campaign in a file would cost, or its mistake.
pub fn estimate(desk: &Desk, file: &Path) {
    match campaign::load(file) {
        // Run explains a campaign that is too large to be timed.
        Ok(campaign) if check_size(&campaign).is_err() => {}
        Ok(campaign) => {
            let runs = campaign.run_count();
            tell(desk, News::Cost(file.to_owned(), runs, seconds_of(&campaign, runs)));
        }
        Err(mistake) => desk.show_error(mistake.to_string()),
    }
}

fn check_size(campaign: &Campaign) -> Result<(), Box<dyn Error>> {
    let all = campaign.configurations.iter().map(campaign::Configuration::inputs);
    hms_lab::cost::check(all, campaign.run_count(), 0)?;
    Ok(())
}

/// The time of some runs of a campaign on all cores, by its least, median and greatest configuration.
fn seconds_of(campaign: &Campaign, runs: usize) -> f64 {
    let mut all: Vec<&Inputs> =
        campaign.configurations.iter().map(campaign::Configuration::inputs).collect();
    all.sort_by_cached_key(|inputs| hms_inputs::cost::estimate(inputs).events as u64);

    let samples = [all[0], all[all.len() / 2], all[all.len() - 1]];
    let each = average(samples.iter().map(|inputs| Size::Whole.seconds_of_run(inputs)));
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    each * runs.div_ceil(cores) as f64
}

/// Runs an experiment in a folder within `parent`.
pub fn experiment(desk: &Desk, work: &Work, parent: &Path, if_long: IfLong) {
    let job = Job { desk, work, parent, if_long };
    if let Err(error) = job.run()
        && !desk.control.stops()
    {
        match error.downcast::<InputError>() {
            Ok(mistake) => tell(desk, News::Invalid(*mistake)),
            Err(error) => desk.show_failure(&*error),
        }
    }
}

struct Job<'a> {
    desk: &'a Desk,
    work: &'a Work,
    parent: &'a Path,
    if_long: IfLong,
}

impl Job<'_> {
    fn run(&self) -> Result<(), Box<dyn Error>> {
        match self.work {
            Work::Rest(stopped) => self.sweep(&stopped.campaign, Some(stopped)),
            Work::Campaign(file) => self.sweep(&campaign::load(file)?, None),
        }
    }

    /// Whether some `runs` of a campaign can begin without asking the user. Reports the answer.
    fn may_begin(&self, campaign: &Campaign, runs: usize) -> bool {
        if self.if_long == IfLong::AskFirst {
            let seconds = seconds_of(campaign, runs);
            if seconds >= LONG_SECONDS {
                tell(self.desk, News::Long(self.work.clone(), seconds));
                return false;
            }
        }
        if let Work::Campaign(file) = self.work {
            tell(self.desk, News::Began(file.clone()));
        }
        true
    }

    fn sweep(
        &self,
        campaign: &Campaign,
        stopped: Option<&Arc<Snapshot>>,
    ) -> Result<(), Box<dyn Error>> {
        check_size(campaign)?;
        let missing =
            campaign.run_count() - stopped.map_or(0, |sweep| sweep.ends.iter().flatten().count());
        if !self.may_begin(campaign, missing) {
            return Ok(());
        }
        let known = stopped.map(|sweep| sweep.folder.clone());
        for folder in
            known.into_iter().chain(default_folders::numbered_in(self.parent, &campaign.name))
        {
            match self.sweep_in(campaign, &folder) {
                Err(sweep::Error::Folder(
                    SweepError::Changed { .. } | SweepError::Occupied { .. },
                )) if folder.exists() => {}
                Err(error) => return Err(error.into()),
                Ok(outcome) => {
                    read(self.desk, &folder);
                    if let Some((_, reason)) = outcome.overview.failures.first() {
                        self.desk.show_error(format!("A run has failed: {reason}"));
                    }
                    break;
                }
            }
        }
        Ok(())
    }

    fn sweep_in(&self, campaign: &Campaign, folder: &Path) -> Result<sweep::Outcome, sweep::Error> {
        let done = AtomicUsize::new(0);
        let kept = AtomicUsize::new(0);
        let started = Instant::now();
        let next_look = Mutex::new(Instant::now());
        let watch = |event: sweep::Event<'_>| {
            match event {
                sweep::Event::Started { finished, .. } => {
                    done.store(finished, Ordering::Relaxed);
                    kept.store(finished, Ordering::Relaxed);
                }
                sweep::Event::RunEnded => _ = done.fetch_add(1, Ordering::Relaxed),
                sweep::Event::Advanced(_) => {}
                _ => return,
            }
            let began = Instant::now();
            if let Ok(mut next_look) = next_look.try_lock()
                && *next_look <= began
            {
                let [done, kept] = [&done, &kept].map(|count| count.load(Ordering::Relaxed));
                let all = campaign.run_count();
                let left =
                    seconds_left(started, done.saturating_sub(kept), all.saturating_sub(done));
                tell(self.desk, News::Progress([done, all], left));

                let cost = cpu_time::ThreadTime::now();
                // The sweep itself reports a damaged folder.
                if let Ok(results) = results(folder) {
                    tell(self.desk, News::Read(results));
                }
                // Looking takes at most a tenth of one core.
                *next_look = began + REFRESH.max(10 * cost.elapsed());
            }
        };
        let options = sweep::Options { out: Some(folder.to_owned()), ..Default::default() };
        sweep::run(campaign, &options, &watch, &|| self.desk.control.stops())
    }
}
