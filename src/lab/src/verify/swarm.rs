//! Random groups of servers under random faults, on all cores, until one breaks a promise.
//!
//! **Contract.** What is found does not depend on the number of threads: runs are chosen in
//! batches, and what they reached is taken in in the order of the choice.

use std::collections::BTreeSet;

use hms_machine::Seed;
use hms_raft::testing::swarm::Explorer;
use hms_study::runner::Runner;

pub use hms_raft::testing::swarm::{Case, CaseError, Failure, Tally, Trial};

/// Runs that are chosen before the results of the first of them are known.
const BATCH: u64 = 64;

/// How a run ended, and the states that it reached.
type Explored = (Result<Tally, Failure>, BTreeSet<u64>);

/// What to run.
#[derive(Clone, Copy, Debug)]
pub struct Search {
    /// The first seed.
    pub first: Seed,
    /// Number of runs.
    pub runs: u64,
    /// Number of threads; 0: one per core.
    pub jobs: usize,
}

/// What the runs did together.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// Runs that were made.
    pub runs: u64,
    /// Sum over all of them.
    pub sum: Tally,
    /// Different states that the groups were in, if names and numbers are left aside.
    pub states: usize,
    /// The first run that broke.
    pub broken: Option<(Trial, Failure)>,
    /// Whether `watch` stopped the search.
    pub is_interrupted: bool,
}

/// Runs groups until one breaks. `watch` is called after every run and returns false to stop.
///
/// # Errors
/// If threads cannot be started.
pub fn search(search: Search, watch: &(dyn Fn() -> bool + Sync)) -> Result<Summary, String> {
    let runner = Runner::new(search.jobs).map_err(|error| error.to_string())?;
    let mut explorer = Explorer::new(search.first);
    let mut summary = Summary::default();
    while summary.runs < search.runs && summary.broken.is_none() && !summary.is_interrupted {
        let trials: Vec<Trial> =
            (0..BATCH.min(search.runs - summary.runs)).map(|_| explorer.choose()).collect();
        let run = |trial: &Trial| watch().then(|| trial.explore());
        let results: Vec<Option<Explored>> = runner.map(&trials, run);
        for (trial, result) in trials.into_iter().zip(results) {
            let Some((result, states)) = result else {
                summary.is_interrupted = true;
                break;
            };
            explorer.learn(trial, &states);
            summary.runs += 1;
            match result {
                Ok(tally) => summary.sum += tally,
                Err(failure) => {
                    summary.broken = Some((trial, failure));
                    break;
                }
            }
        }
    }
    summary.states = explorer.states();
    Ok(summary)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_is_the_same_on_any_number_of_threads() {
        let told = |jobs| {
            let summary = search(Search { first: Seed(5), runs: 70, jobs }, &|| true).unwrap();
            (summary.runs, summary.sum, summary.states, summary.broken)
        };
        let one = told(1);
        assert_eq!(one, told(3));
        assert_eq!((one.0, &one.3), (70, &None));
        assert!(one.1.agreed > 0 && one.2 > 100, "{one:?}");
    }

    #[test]
    fn a_search_stops_when_it_is_told_to() {
        let summary = search(Search { first: Seed(0), runs: 1000, jobs: 1 }, &|| false).unwrap();
        assert!(summary.is_interrupted && summary.runs == 0);
    }
}
