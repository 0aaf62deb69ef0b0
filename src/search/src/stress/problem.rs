//! What a stress search is asked to do, checked before anything runs.

use std::path::PathBuf;

use hms_inputs::files::FileError;
use hms_inputs::{InputError, Inputs};
use hms_machine::Duration;
use hms_machine::format::compact;
use hms_scenario::model::EpisodeKind;
use hms_sim::world::LATE_WINDOW;
use hms_study::outcomes::Stopped;
use hms_study::runner::ThreadError;
use thiserror::Error;

use super::faults::{Budget, Fault, FaultSpace};

/// A failure that lasts this long after its cause is a collapse. It is longer than the usual
/// ejection of a replica, or its restart by a liveness probe.
const TIME_TO_RECOVER: Duration = Duration::from_secs(35);
const FAULTS_MAX: usize = 8;
const STRENGTH_MAX: f64 = 20.0;
const DURATION_RANGE: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(600));
/// The fewest and most faults that are tried by default; between them, two for each site.
const TRIALS_MIN: usize = 100;
const TRIALS_MAX: usize = 400;

/// Why a stress search has no result.
#[derive(Debug, Error)]
pub enum StressError {
    /// The budget or the scenario leaves nothing to search.
    #[error("{0}")]
    Invalid(String),
    /// The scenario cannot have the faults.
    #[error(transparent)]
    Input(#[from] InputError),
    /// The folder holds something else.
    #[error(
        "{} is not empty and holds no stress test: choose another folder with --out",
        .0.display()
    )]
    Foreign(PathBuf),
    /// A trial without faults has failed, or threads cannot be started.
    #[error("{0}")]
    Failed(String),
    /// A result cannot be written.
    #[error(transparent)]
    File(#[from] FileError),
    /// The caller has stopped it.
    #[error(transparent)]
    Stopped(#[from] Stopped),
}

impl From<ThreadError> for StressError {
    fn from(error: ThreadError) -> Self {
        StressError::Failed(error.to_string())
    }
}

/// A stress search that is ready to run.
#[derive(Clone, Debug)]
pub struct StressProblem {
    /// The name of the stack, as the user has given it.
    pub stack: String,
    /// How many faults are tried. Shrinking and confirming the finds come on top.
    pub trials: usize,
    pub(super) space: FaultSpace,
}

impl StressProblem {
    /// Plans a search on the scenario of `inputs` without its own faults.
    ///
    /// # Errors
    /// [`StressError::Invalid`] for a budget that allows nothing or is beyond the limits, and for a
    /// scenario without load.
    pub fn new(
        inputs: &Inputs,
        stack: &str,
        budget: Budget,
        trials: Option<usize>,
    ) -> Result<StressProblem, StressError> {
        check(budget).map_err(StressError::Invalid)?;
        if inputs.scenario().loads.is_empty() {
            return Err(StressError::Invalid(format!(
                "`{}` has no [[load]], so no request can fail: add one",
                inputs.scenario().name
            )));
        }
        let space = FaultSpace::new(inputs, budget)
            .within_strength()
            .with_time_to_recover(TIME_TO_RECOVER + LATE_WINDOW);
        let trials = trials.unwrap_or((2 * space.sites.len()).clamp(TRIALS_MIN, TRIALS_MAX));
        Ok(StressProblem { stack: stack.to_owned(), trials, space })
    }

    /// The scenario with its own faults, and the stack.
    pub fn inputs(&self) -> &Inputs {
        &self.space.original
    }

    /// The limits of the faults.
    pub fn budget(&self) -> Budget {
        self.space.budget
    }

    /// The inputs of the most expensive trial, in which every load surges.
    ///
    /// # Errors
    /// [`InputError`] if the scenario cannot have these faults.
    pub fn largest_trial(&self) -> Result<Inputs, InputError> {
        let surges = self.space.sites.iter().filter(|site| site.kind == EpisodeKind::Surge);
        self.space.inputs(&surges.copied().map(Fault::full).collect::<Vec<_>>(), 1.0)
    }

    /// Says so if the budget has a fault under which requests fail with any settings: it leaves
    /// more work than can be done before the clients' deadlines.
    pub(super) fn capacity_note(&self) -> Option<String> {
        let site = *self.space.sites.iter().find(|site| site.kind == EpisodeKind::SlowService)?;
        let loads = &self.inputs().scenario().loads;
        let is_open = |load: &hms_scenario::model::Load| {
            !matches!(load.arrivals, hms_scenario::model::Arrivals::Closed { .. })
        };
        let deadline = loads.iter().map(|load| load.deadline).max()?.as_secs_f64();
        let pressure = self.space.pressure(site);
        let backlog =
            (pressure - 1.0) / self.budget().strength * self.budget().duration.as_secs_f64();
        let can_wait = backlog <= deadline * pressure / self.budget().strength;
        (loads.iter().all(is_open) && !can_wait).then(|| {
            format!(
                "This budget exceeds the capacity: when {}, it gets \
                 {} times the load that it can serve. No timeout or retry serves the excess; \
                 settings can only keep it from causing a collapse. Add capacity, or lower --strength.",
                self.space.clause(&[Fault::full(site)]),
                compact((10.0 * pressure).round() / 10.0)
            )
        })
    }
}

fn check(Budget { faults, strength, duration }: Budget) -> Result<(), String> {
    let (shortest, longest) = DURATION_RANGE;
    if !(1..=FAULTS_MAX).contains(&faults) {
        let cause = if faults == 0 { "allows no fault" } else { "is too many" };
        Err(format!("--faults {faults} {cause}: choose 1 to {FAULTS_MAX}"))
    } else if strength > STRENGTH_MAX {
        Err(format!(
            "--strength {strength} is more than any settings can survive: choose at most \
             {STRENGTH_MAX}"
        ))
    } else if strength.is_nan() || strength < 1.2 {
        Err(format!(
            "--strength {strength} allows no fault that matters: it is a factor, such as 3 for a \
             service that is three times slower. Choose 1.2 to {STRENGTH_MAX}"
        ))
    } else if !(shortest..=longest).contains(&duration) {
        let cause = if duration < shortest { "allows no fault" } else { "is too long" };
        Err(format!("--duration {duration} {cause}: choose {shortest} to {longest}"))
    } else {
        Ok(())
    }
}
