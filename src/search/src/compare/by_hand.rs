//! The reference for a search of many services: the best of a few uniform policies that passes the
//! same gate.

use hms_machine::Seed;
use hms_study::outcomes::{Table, ranked};
use serde::Serialize;

use super::Harness;
use crate::genes::policies::Uniform;
use crate::genes::space::Changes;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::trials::Trials;
use crate::stages::{Run, Surroundings};

/// The timeouts between services, in seconds.
const TIMEOUTS: [Option<f64>; 4] = [None, Some(1.0), Some(2.0), Some(5.0)];
/// The policies are ranked on so many cases of this seed, which no search uses.
const RANKING_CASES: usize = 90;
const RANKING: Seed = Seed(20_270_108);
/// The seed of the cases on which answer and reference are judged.
const JUDGING: Seed = Seed(20_270_109);

/// A uniform policy that has met the gate.
#[derive(Clone, Debug, Serialize)]
pub struct GatedPolicy {
    /// The timeout that it asks for, and whether it ejects replicas. It gets the nearest timeout that a
    /// search offers.
    pub name: String,
    /// The text that follows `extends` in its stack file.
    pub overrides: String,
    /// The share of the baseline's loss that it removes, at the size at which the search ranks.
    pub gain: f64,
    /// Why the gate rejects it; `None` if it passes.
    pub objection: Option<String>,
}

/// Shows the policies that gain and keep the limits to the gate, the best first, until one passes. Each has a timeout of
/// 1, 2 or 5 s between services or none, one retry of reads at as many levels as the limit on attempts
/// allows, and ejection or none.
///
/// # Errors
/// [`SearchError`], if the baseline fails or `table` was stopped.
pub fn until_one_passes(
    plan: &SearchPlan,
    table: &Table<'_>,
) -> Result<Vec<GatedPolicy>, SearchError> {
    let seeds = plan.seeds.fresh(RANKING, RANKING_CASES);
    let mut run = Run::begin(Trials::new(plan, table), 0, Surroundings::quiet(&|_| Ok(())))?;
    let mut harness = Harness { trials: run.trials, seeds: &seeds };
    let mut gainful = Vec::new();
    for (name, changes) in grid(plan) {
        let (judgement, gain) = harness.judge(&changes)?;
        gainful.extend((judgement.feasible && gain > 0.0).then_some((name, changes, gain)));
    }

    // As in a search, a fault of the stress test that has rejected one is tried on the next.
    run.trials = harness.trials;
    let mut tried = Vec::new();
    for (name, changes, gain) in ranked(gainful, |(_, _, gain)| *gain) {
        let objection = run.objection_to(&changes)?.map(|setback| setback.text());
        let has_passed = objection.is_none();
        tried.push(GatedPolicy {
            name,
            overrides: plan.apply(&changes).overrides,
            gain,
            objection,
        });
        if has_passed {
            break;
        }
    }
    Ok(tried)
}

/// Seeds that neither a search nor the ranking above uses, stratified by the kind of episode.
pub fn fresh_seeds(plan: &SearchPlan, count: usize) -> Vec<Seed> {
    plan.seeds.fresh(JUDGING, count)
}

fn grid(plan: &SearchPlan) -> Vec<(String, Changes)> {
    let policies = &plan.space.policies;
    let mut grid = Vec::new();
    for seconds in TIMEOUTS {
        for ejects in [false, true] {
            let timeout = policies.first().zip(seconds);
            let valid =
                |retried| Uniform { retried: Some(retried), timeout, ejects }.changes(&plan.space);
            let name = seconds.map_or("retry".to_owned(), |seconds| format!("{seconds} s"));
            let name = if ejects { format!("{name} with ejection") } else { name };
            grid.extend(policies.iter().find_map(valid).map(|changes| (name, changes)));
        }
    }
    grid
}
