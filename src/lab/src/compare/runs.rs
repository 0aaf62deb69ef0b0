//! The size and the progress of the runs of a comparison, for any number of stacks.

use hms_inputs::Inputs;
use hms_study::presets::Preset;
use hms_study::trials::Step;

use crate::Stop;
use crate::cost::{self, Expensive, TooLarge};

/// The planned runs: every preset on every seed of every scenario.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    /// The number of scenarios.
    pub scenarios: usize,
    /// The number of stacks.
    pub presets: usize,
    /// The number of seeds.
    pub seeds: usize,
    /// The simulated time of all runs together, in milliseconds.
    pub millis: u64,
}

impl Size {
    /// The number of runs.
    pub fn runs(&self) -> usize {
        self.scenarios * self.presets * self.seeds
    }
}

/// The progress of the runs, reported from any thread.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    /// The runs will take long or need much memory.
    Expensive(Expensive),
    /// The inputs have passed their checks, and the runs begin.
    Started(Size),
    /// This many more nanoseconds have been simulated.
    Advanced(u64),
    /// A run has ended.
    RunEnded,
    /// No more runs follow. The statistics that remain cannot be stopped.
    Measured,
}

/// Checks that every stack can run on so many seeds of every scenario, and reports the start.
pub(super) fn announce(
    scenarios: &[Inputs],
    stacks: &[Preset],
    seeds: usize,
    jobs: usize,
    progress: &(dyn Fn(Event) + Sync),
) -> Result<Size, TooLarge> {
    let runs_each = stacks.len() * seeds;
    let largest: Vec<Inputs> =
        scenarios.iter().map(|inputs| cost::with_largest_preset(inputs, stacks)).collect();
    if let Some(expensive) = cost::check(&largest, runs_each, jobs)? {
        progress(Event::Expensive(expensive));
    }

    let durations =
        scenarios.iter().map(|inputs| inputs.scenario().run.duration.as_nanos() / 1_000_000);
    let size = Size {
        scenarios: scenarios.len(),
        presets: stacks.len(),
        seeds,
        millis: durations.sum::<u64>() * runs_each as u64,
    };
    progress(Event::Started(size));
    Ok(size)
}

/// Reports each step of a run, and says whether to go on.
pub(super) fn watch(
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
) -> impl Fn(Step) -> bool + Sync {
    move |step| {
        progress(match step {
            Step::Advanced(nanos) => Event::Advanced(nanos),
            Step::Ended => Event::RunEnded,
        });
        !stop()
    }
}
