//! How much of a trial is simulated, and how long that takes.

use std::time::{Duration, Instant};

use hms_inputs::Inputs;
use hms_inputs::cost::estimate;
use hms_machine::ServiceId;
use hms_trial::Trial;
use hms_trial::part::{Part, Thinning};
use serde::{Deserialize, Serialize};

use super::sample::SERVICES_SAMPLED;

/// A system is large if a run has this many events, which take about a quarter of a second. Episodes
/// differ much, so they need at least twice as many trials, and count double.
const EVENTS_MIN: f64 = 5e5;
/// The calls per second that all services of a thinned trial get together, chosen by hand. A minute of
/// them takes about a tenth of a second, and half a second in a test.
const QUICK_CALL_RATE: f64 = 400.0;
const TEST_CALL_RATE: f64 = 2_000.0;
/// The longest time for which a trial is watched to learn its pace.
const PILOT: Duration = Duration::from_millis(700);

/// How much of a trial is simulated. All but a whole one end their requests once the run has settled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Size {
    /// All of it.
    #[default]
    Whole,
    /// Some services at the real rate.
    Real(Extent),
    /// The same, but [thinned](Thinning) if they get too many requests for a test.
    Dense(Extent),
    /// The same, but thinned further, to be quick enough for a ranking or a screening.
    Thinned(Extent),
}

/// The services that are at work in a trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Extent {
    /// Every service.
    All,
    /// The [cone](Part::cone) of two services.
    Cone {
        /// The position of the [root](Part::root) for the service that has the fault.
        fault: u32,
        /// The same for a service whose settings differ.
        changed: u32,
    },
    /// The [slice](Part::slice) for the faults of the case.
    Slice,
}

impl Size {
    /// Whether a model takes so long that its cases are screened on parts of it.
    pub fn is_large(inputs: &Inputs) -> bool {
        let scenario = inputs.stated_scenario();
        // HMS's own stack infers health from many requests, and its heartbeats do not shrink.
        let stack = inputs.stack();
        let is_own_stack = stack.systems.is_empty() || stack.health.enabled;
        let weight = if scenario.episodes.is_some() { 2.0 } else { 1.0 };
        let can_shrink = Thinning::to(QUICK_CALL_RATE, scenario) > Thinning::NONE
            || scenario.services.len() > SERVICES_SAMPLED;

        !is_own_stack
            && !has_controller(inputs)
            && Thinning::suits(scenario)
            && can_shrink
            && weight * estimate(inputs).events >= EVENTS_MIN
    }

    /// The services that are at work.
    pub fn extent(self) -> Extent {
        match self {
            Size::Whole => Extent::All,
            Size::Real(extent) | Size::Dense(extent) | Size::Thinned(extent) => extent,
        }
    }

    /// The same services with as many requests as a test can afford.
    #[must_use]
    pub fn for_tests(self) -> Size {
        if let Size::Thinned(extent) = self { Size::Dense(extent) } else { self }
    }

    /// All services with all their requests.
    #[must_use]
    pub fn with_all_services(self) -> Size {
        if self == Size::Whole { self } else { Size::Real(Extent::All) }
    }

    /// The name of the sizes whose trials take about as long as its own.
    pub fn class(self) -> &'static str {
        match (self, self.extent()) {
            (Size::Thinned(_), _) => "thinned",
            (Size::Whole | Size::Real(_), Extent::All) => "all",
            _ => "part",
        }
    }

    /// What is run, and by how much it is thinned.
    pub(super) fn trial(self, inputs: &Inputs) -> (Trial, Thinning) {
        if has_controller(inputs) {
            return (inputs.trial(), Thinning::NONE);
        }

        let trial = Trial { ends_when_settled: self != Size::Whole, ..inputs.trial() };
        let trial = match self.extent() {
            Extent::All => trial,
            Extent::Slice => Part::slice(&trial.scenario).apply(trial),
            Extent::Cone { fault, changed } => {
                Part::cone(&trial.scenario, [fault, changed].map(ServiceId)).apply(trial)
            }
        };

        let thinning = match self {
            Size::Whole | Size::Real(_) => Thinning::NONE,
            Size::Dense(_) => Thinning::to(TEST_CALL_RATE, &trial.scenario),
            Size::Thinned(_) => Thinning::to(QUICK_CALL_RATE, &trial.scenario),
        };
        (thinning.apply(trial), thinning)
    }

    /// About how many seconds of this machine a run to its end takes, from its first moments.
    pub fn seconds_of_run(self, inputs: &Inputs) -> f64 {
        let began = Instant::now();
        let (mut trial, _) = self.trial(inputs);
        trial.ends_when_settled = false;
        let mut setup = None;
        let mut share = 1.0;
        // The caller's own trials report a failure.
        let _ = trial.run_watched(&mut |progress| {
            if progress.now.as_nanos() == 0 {
                return true;
            }
            share = progress.now.as_secs_f64() / progress.end.as_secs_f64();
            began.elapsed() < *setup.get_or_insert_with(|| began.elapsed()) + PILOT
        });
        let setup = setup.unwrap_or_default().as_secs_f64();
        setup + (began.elapsed().as_secs_f64() - setup) / share
    }
}

/// A controller sees all services and their rates, and may act at any time. So no part of its run
/// stands for the whole.
fn has_controller(inputs: &Inputs) -> bool {
    hms_trial::control::period(inputs.stack()).is_some()
}
