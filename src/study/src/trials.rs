//! Runs trials and keeps what they measure: one trial, or many configurations on the same seeds.
//!
//! **Contract.** Results do not depend on the number of threads. A trial that fails is a result
//! too: it says why.

use std::panic::{AssertUnwindSafe, catch_unwind};

use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_sim::kernel::RunError;
use hms_stack::Configuration;
use hms_trial::{ObjectiveKind, Outcome, Progress, Trial};

use crate::pooling::Pool;
use crate::runner::Runner;

/// The results of one seed: every objective in the order of [`hms_trial::DEFINITIONS`], or the
/// reason for the failure.
pub type Measured = Result<Vec<Option<f64>>, String>;

/// The value of an objective in a run; `None` if the run failed or gave no number for it.
pub fn value_of(run: &Measured, kind: ObjectiveKind) -> Option<f64> {
    kind.value_in(run.as_ref().ok()?).filter(|value| !value.is_nan())
}

/// The pool of an objective over those of these runs that have ended well.
pub fn pool_of(kind: ObjectiveKind, runs: &[Measured]) -> Pool {
    Pool::of(kind, runs.iter().flatten().map(Vec::as_slice))
}

/// Progress of the trials, reported from any thread.
#[derive(Clone, Copy, Debug)]
pub enum Step {
    /// This many more nanoseconds have been simulated.
    Advanced(u64),
    /// A trial has ended.
    Ended,
}

/// Runs every stack on every seed of every scenario, on `jobs` threads (0: one per core): by
/// scenario, stack and seed. `watch` is called at every step and returns false to stop; runs that
/// were not made by then are `None`. All stacks in all scenarios are run on a seed before the next,
/// so that the finished runs can be compared.
///
/// # Errors
/// If threads cannot be started.
pub fn measure_scenarios(
    scenarios: &[Inputs],
    stacks: &[Configuration],
    seeds: &[Seed],
    jobs: usize,
    watch: &(dyn Fn(Step) -> bool + Sync),
) -> Result<Vec<Vec<Vec<Option<Measured>>>>, String> {
    let runner = Runner::new(jobs).map_err(|error| error.to_string())?;
    let mut places = Vec::new();
    for seed in 0..seeds.len() {
        for scenario in 0..scenarios.len() {
            places.extend((0..stacks.len()).map(|stack| (scenario, stack, seed)));
        }
    }
    let results = runner.map_until_error(&places, |&(scenario, stack, seed)| {
        let inputs = scenarios[scenario].with_stack(stacks[stack].clone()).with_seed(seeds[seed]);
        run(&inputs, watch).ok_or("stopped")
    });
    let mut found = vec![vec![vec![None; seeds.len()]; stacks.len()]; scenarios.len()];
    for ((scenario, stack, seed), result) in places.into_iter().zip(results) {
        found[scenario][stack][seed] = result.and_then(Result::ok);
    }
    Ok(found)
}

/// The places of the seeds on which every stack has run in a scenario, and the results on these. An
/// interruption on the hardest seeds must not make a stack look better.
pub fn met_by_all(runs: &[Vec<Option<Measured>>]) -> (Vec<usize>, Vec<Vec<Measured>>) {
    let seeds = runs.iter().map(Vec::len).min().unwrap_or(0);
    let met: Vec<usize> =
        (0..seeds).filter(|&seed| runs.iter().all(|row| row[seed].is_some())).collect();
    let on_met_seeds =
        |row: &Vec<Option<Measured>>| met.iter().filter_map(|&seed| row[seed].clone()).collect();
    let measured = runs.iter().map(on_met_seeds).collect();
    (met, measured)
}

/// The objectives of one trial; `None` if `watch` stopped it.
pub fn run(inputs: &Inputs, watch: &(dyn Fn(Step) -> bool + Sync)) -> Option<Measured> {
    run_and_read(&inputs.trial(), watch, |outcome| {
        outcome.objectives.iter().map(|objective| objective.value).collect()
    })
}

/// The values that `read` takes from the outcome of a trial, however that is set up.
pub fn run_and_read(
    trial: &Trial,
    watch: &(dyn Fn(Step) -> bool + Sync),
    read: impl FnOnce(&Outcome) -> Vec<Option<f64>>,
) -> Option<Measured> {
    if !watch(Step::Advanced(0)) {
        return None;
    }
    let outcome = simulate(trial, |nanos| watch(Step::Advanced(nanos)))?;
    let measured = outcome.map(|outcome| read(&outcome));
    watch(Step::Ended);
    Some(measured)
}

/// The outcome of a trial, or why it failed; a panic is a failure too. `advance` receives the
/// nanoseconds simulated since its last call, and returns false to stop; the result is then `None`.
pub(crate) fn simulate(
    trial: &Trial,
    advance: impl Fn(u64) -> bool,
) -> Option<Result<Outcome, String>> {
    let mut reported = 0;
    let mut report = |progress: Progress| {
        let now = progress.now.as_nanos();
        let advanced = now - reported;
        reported = now;
        advance(advanced)
    };
    match catch_unwind(AssertUnwindSafe(|| trial.run_watched(&mut report))) {
        Ok(Ok(outcome)) => Some(Ok(outcome)),
        Ok(Err(RunError::Interrupted { .. })) => None,
        Ok(Err(error)) => Some(Err(error.to_string())),
        Err(panic) => {
            let message = panic
                .downcast_ref::<&str>()
                .copied()
                .or_else(|| panic.downcast_ref::<String>().map(String::as_str));
            Some(Err(format!("panic: {}", message.unwrap_or("no reason given"))))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

    use super::*;
    use crate::fixture;
    use crate::presets::switched_off;

    #[test]
    fn measuring_gives_the_same_on_any_number_of_threads_and_as_a_single_run() {
        let inputs = fixture::inputs(1);
        let stacks = [Configuration::default(), switched_off()];
        let seeds = [Seed(1), Seed(2)];
        let measure = |jobs| {
            let mut runs =
                measure_scenarios(std::slice::from_ref(&inputs), &stacks, &seeds, jobs, &|_| true)
                    .unwrap();
            met_by_all(&runs.remove(0)).1
        };
        let serial = measure(1);
        assert_eq!(serial, measure(3));

        let run: Vec<_> =
            fixture::run(&inputs).objectives.iter().map(|objective| objective.value).collect();
        assert_eq!(serial[0][0], Ok(run));
        assert_ne!(serial[0], serial[1], "the stack does something");
    }

    #[test]
    fn a_comparison_that_is_stopped_has_every_scenario_and_stack_on_the_seeds_that_were_run() {
        let scenarios =
            [fixture::inputs(1), fixture::inputs_of(&fixture::SCENARIO.replace("0.4ms", "4ms"), 1)];
        let stacks = [Configuration::default(), switched_off()];
        let seeds = [Seed(1), Seed(2), Seed(3)];
        let ended = AtomicUsize::new(0);
        let stopped = AtomicBool::new(false);
        // The fifth run is one of the second seed.
        let watch = |step: Step| {
            if matches!(step, Step::Ended) && ended.fetch_add(1, Ordering::Relaxed) == 4 {
                stopped.store(true, Ordering::Relaxed);
            }
            !stopped.load(Ordering::Relaxed)
        };
        let runs = measure_scenarios(&scenarios, &stacks, &seeds, 1, &watch).unwrap();
        for (runs, scenario) in runs.iter().zip(&scenarios) {
            let (met, measured) = met_by_all(runs);
            assert_eq!(met, [0]);
            let alone = |stack: &Configuration| {
                vec![run(&scenario.with_stack(stack.clone()), &|_| true).unwrap()]
            };
            assert_eq!(measured, stacks.each_ref().map(alone));
        }
    }
}
