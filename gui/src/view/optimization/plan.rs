//! A search before and while it runs: its defaults, its cost and its progress.

use std::time::Duration;

use hms_machine::format::{counted, grouped};
use hms_search::Objective;
use hms_settings::Group;

/// What the search of the model would do.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// What it improves; empty if the first trials decide that.
    pub objectives: Vec<Objective>,
    /// The components that the model has, each with its group.
    pub components: Vec<(Group, &'static str)>,
    /// The group of each setting that it may change.
    pub genes: Vec<Group>,
    /// Whether the baseline has neither timeouts nor retries that it may change.
    pub lacks_policies: bool,
    /// Its budget of trials.
    pub search_trials: u64,
    /// About how many trials it takes, with choice and verdict.
    pub trials: u64,
    /// The CPU time of a trial, once one was timed.
    pub trial_time: Option<Duration>,
}

impl Plan {
    /// What comes on top of the search trials, and how long all of it takes on this machine.
    pub fn cost(&self) -> String {
        let checks = grouped(self.trials.saturating_sub(self.search_trials).next_multiple_of(100));
        let checks = format!("Checking the winner adds about {checks} trials.");
        match self.time() {
            Some(time) => format!("{checks} In all: {time}."),
            None => checks,
        }
    }

    /// How long all its trials take on this machine, once one was timed.
    pub fn time(&self) -> Option<String> {
        let time = self.trial_time?;
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let seconds = time.as_secs_f64() * self.trials as f64 / cores as f64;
        Some(format!("about {} on {}", rough_time(seconds), counted(cores, "core")))
    }
}

/// A time to wait, rounded up.
pub fn rough_time(seconds: f64) -> String {
    match seconds {
        ..90.0 => format!("{:.0} s", (seconds / 5.0).ceil().max(1.0) * 5.0),
        ..5_400.0 => format!("{:.0} min", (seconds / 60.0).ceil()),
        _ => format!("{:.1} h", seconds / 3_600.0),
    }
}

/// A search in progress.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Progress {
    /// The job that runs it.
    pub job: u64,
    /// What it does, as a sentence.
    pub doing: String,
    /// Trials so far, those of an earlier start included.
    pub done: u64,
    /// About how many there will be; 0 if that is not known.
    pub expected: u64,
    /// The seconds from one trial to the next, once enough have run to tell.
    pub pace: Option<f64>,
    /// How full its bar is. It never falls, although more trials may be expected later.
    pub share: f32,
}

impl Progress {
    /// Takes new counts of the trials.
    pub fn count(&mut self, done: u64, expected: u64) {
        (self.done, self.expected) = (done, expected);
        if expected > 0 {
            // A search that outlasts its estimate must not look complete.
            self.share = self.share.max(done as f32 / expected.max(done + 50) as f32);
        }
    }

    /// The trials so far, and the time that is left at this pace.
    pub fn text(&self) -> String {
        let trials = format!("{} trials", grouped(self.done));
        match (self.pace, self.expected.checked_sub(self.done)) {
            (Some(pace), Some(left)) => {
                format!("{trials}, about {} left", rough_time(pace * left as f64))
            }
            _ => trials,
        }
    }
}
