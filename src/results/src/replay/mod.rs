//! Replay: a stored run is run again from its stored texts and must come out the same, event by
//! event.
//!
//! First every file is checked against the manifest. Then the run is repeated from the files as
//! they are now, and the hash over its events is compared. If it differs, the replay looks for the
//! first event that is different. Bisection over the chunk hashes finds the chunk. If the original
//! text is still in the manifest and reproduces the stored hash, the original and the changed run
//! are run side by side to find the very event. If the program itself has changed, the original
//! events cannot be reproduced: then only the chunk's range and the first different row of the
//! trace are reported.

mod audit;
mod report;
mod rows;

#[cfg(test)]
mod tests;

use std::path::Path;

use hms_inputs::{InputError, Inputs};
use hms_machine::Instant;
use hms_sim::kernel::{
    CHUNK_EVENTS, Dispatched, Limits, RunError, first_divergence, first_divergent_event,
};
use hms_trial::{Outcome, Progress, stepping};
use thiserror::Error;

use crate::{Results, ResultsError};

pub use audit::stored_inputs;
pub use report::{Change, Divergence, Moment, ReplayReport, Rerun, RowDifference};

/// Receives the progress; returns false to stop.
pub type Watch<'a> = dyn FnMut(Progress) -> bool + 'a;

/// Why a run cannot be replayed at all. A different result is not an error but a [`ReplayReport`].
#[derive(Debug, Error)]
pub enum ReplayError {
    /// The folder cannot be read.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// The stored inputs are unchanged, but this version of the program does not accept them.
    #[error(
        "this version of hms does not accept the stored inputs, which {written_by} wrote: {source}"
    )]
    Inputs {
        /// The version that wrote them.
        written_by: String,
        /// What is wrong with them.
        source: InputError,
    },
    /// Real processes have made the run.
    #[error(
        "a live run cannot be replayed: real processes never run the same way twice. `hms run` \
         simulates the scenario.toml in its folder"
    )]
    Live,
    /// The run needs more memory than the process may have.
    #[error("{0}")]
    TooLarge(String),
    /// The run was stopped.
    #[error(transparent)]
    Run(#[from] RunError),
}

/// Replays the run stored in `folder`.
pub fn replay(folder: &Path, watch: &mut Watch<'_>) -> Result<ReplayReport, ReplayError> {
    let results = Results::open(folder)?;
    let manifest = results.manifest().clone();
    if manifest.live {
        return Err(ReplayError::Live);
    }
    let changes = audit::changes(&results)?;
    let stored = audit::stored_inputs(&results);
    let mut report = ReplayReport {
        run_id: manifest.run_id,
        scenario: manifest.scenario,
        seed: manifest.seed,
        stored_hash: manifest.trace_hash,
        rerun: Rerun::Impossible { reason: String::new() },
        changes,
        divergence: None,
        row: None,
    };
    let inputs = match stored {
        Ok(inputs) => inputs,
        Err(source) if report.changes.is_empty() => {
            return Err(ReplayError::Inputs { written_by: manifest.hms_version, source });
        }
        Err(error) => {
            report.rerun = Rerun::Impossible { reason: error.to_string() };
            return Ok(report);
        }
    };
    hms_inputs::cost::check_memory(&inputs, 1).map_err(ReplayError::TooLarge)?;
    let outcome = match inputs.trial().run_watched(watch) {
        Ok(outcome) => outcome,
        Err(error @ RunError::Interrupted { .. }) => return Err(error.into()),
        Err(error) => {
            report.rerun = Rerun::Impossible { reason: error.to_string() };
            return Ok(report);
        }
    };
    report.rerun = Rerun::Finished { hash: outcome.hash, events: outcome.events };
    if outcome.hash.to_string() != report.stored_hash {
        report.divergence = Some(divergence(&results, &report.changes, &inputs, &outcome, watch)?);
        report.row = rows::first_difference(&results, &inputs, &outcome);
    }
    Ok(report)
}

fn divergence(
    results: &Results,
    changes: &[Change],
    inputs: &Inputs,
    outcome: &Outcome,
    watch: &mut Watch<'_>,
) -> Result<Divergence, ReplayError> {
    let text_changed = changes.iter().any(|change| matches!(change, Change::Line { .. }));
    if text_changed
        && let Ok(original) = audit::original_inputs(results)
        && let Some(divergence) = between(results, &original, inputs, outcome, watch)?
    {
        return Ok(divergence);
    }
    let stored = results.chunk_hashes()?;
    let chunk = equal_chunks(&stored, &outcome.chunks) as u64;
    let first = chunk * CHUNK_EVENTS;
    let rerun = moment_after(inputs, first)?;
    Ok(Divergence::Chunk { first, last: first + CHUNK_EVENTS - 1, rerun })
}

/// The first event in which the original and the changed run differ; `None` if the original does
/// not give the stored hash any more.
fn between(
    results: &Results,
    original: &Inputs,
    changed: &Inputs,
    outcome: &Outcome,
    watch: &mut Watch<'_>,
) -> Result<Option<Divergence>, ReplayError> {
    let left = match original.trial().run_watched(watch) {
        Ok(left) => left,
        Err(error @ RunError::Interrupted { .. }) => return Err(error.into()),
        Err(_) => return Ok(None),
    };
    if left.hash.to_string() != results.manifest().trace_hash {
        return Ok(None);
    }
    let from_chunk = equal_chunks(&left.chunks, &outcome.chunks);
    let (original, changed) = (original.trial(), changed.trial());
    let until = original.limits().until.min(changed.limits().until);
    let limits = Limits::until(until);
    let parted =
        first_divergent_event(original.simulation(), changed.simulation(), from_chunk, &limits)?;
    Ok(Some(match parted {
        Some(parted) => Divergence::Event {
            index: parted.index,
            original: parted.left.map(Moment::from),
            rerun: parted.right.map(Moment::from),
        },
        None => Divergence::End { events: left.events.min(outcome.events), at: until },
    }))
}

/// The number of whole chunks that are equal.
fn equal_chunks(stored: &[u64], rerun: &[u64]) -> usize {
    first_divergence(stored, rerun).unwrap_or(stored.len().min(rerun.len()))
}

/// The event of number `events`, from 0.
fn moment_after(inputs: &Inputs, events: u64) -> Result<Option<Moment>, ReplayError> {
    let trial = inputs.trial();
    let mut simulation = trial.simulation();
    let until = trial.limits().until;
    if events > 0 {
        match stepping::run(
            &mut simulation,
            &Limits { events: Some(events), ..Limits::until(until) },
        ) {
            Ok(_) | Err(RunError::EventLimit { .. }) => {}
            Err(error) => return Err(error.into()),
        }
    }
    let within = simulation.events() == events
        && simulation.next_time().is_some_and(|time: Instant| time <= until);
    Ok(if within { stepping::step(&mut simulation)?.map(Moment::from) } else { None })
}

impl From<Dispatched> for Moment {
    fn from(dispatched: Dispatched) -> Self {
        Moment {
            index: dispatched.index,
            time: dispatched.time,
            seq: dispatched.seq,
            fingerprint: dispatched.fingerprint,
        }
    }
}
