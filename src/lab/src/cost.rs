//! The estimated cost of runs, checked before they start.

use std::thread::available_parallelism;

use hms_inputs::Inputs;
use hms_inputs::cost::{check_memory, estimate};
use hms_study::presets::Preset;
use hms_trial::Cost;
use thiserror::Error;

/// A run is expensive from this many events or bytes on.
const EXPENSIVE_EVENTS: f64 = 1e8;
const EXPENSIVE_BYTES: f64 = 1e9;

/// The cost of the largest run, where it is high enough to tell the user.
#[derive(Clone, Copy, Debug)]
pub struct Expensive {
    /// Its estimated events.
    pub events: f64,
    /// Its estimated memory, in bytes.
    pub memory: f64,
    /// Whether there are other runs besides it.
    pub is_one_of_many: bool,
}

/// The runs do not fit into memory. The message says what to change.
#[derive(Debug, Error)]
#[error("{0}")]
pub struct TooLarge(String);

/// Checks that `runs` runs of these scenarios fit into memory, `jobs` at a time (0: one per core).
///
/// # Errors
/// [`TooLarge`] if they do not.
pub fn check<'a>(
    scenarios: impl IntoIterator<Item = &'a Inputs>,
    runs: usize,
    jobs: usize,
) -> Result<Option<Expensive>, TooLarge> {
    let costs = scenarios.into_iter().map(|inputs| (estimate(inputs), inputs));
    let Some((cost, largest)) =
        costs.max_by(|(cost, _), (other, _)| cost.memory.total_cmp(&other.memory))
    else {
        return Ok(None);
    };
    let jobs = if jobs == 0 { available_parallelism().map_or(1, usize::from) } else { jobs };
    check_memory(largest, jobs.min(runs)).map_err(TooLarge)?;
    if cost.events < EXPENSIVE_EVENTS && cost.memory < EXPENSIVE_BYTES {
        return Ok(None);
    }
    Ok(Some(Expensive { events: cost.events, memory: cost.memory, is_one_of_many: runs > 1 }))
}

/// The scenario with whichever preset needs the most memory on it.
pub fn with_largest_preset(inputs: &Inputs, presets: &[Preset]) -> Inputs {
    let memory = |preset: &&Preset| Cost::of(inputs.scenario(), &preset.stack).memory;
    let largest = presets.iter().max_by(|preset, other| memory(preset).total_cmp(&memory(other)));
    largest.map_or_else(|| inputs.clone(), |preset| inputs.with_stack(preset.stack.clone()))
}
