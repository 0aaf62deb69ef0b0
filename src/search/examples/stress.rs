//! Measures the stress search.
//!
//! - `stress collapse SCENARIO REPETITIONS`: the trials up to the first collapse, with directed and
//!   with random faults.
//! - `stress unseen SCENARIO STACK FIRST_SEED LAST_SEED`: how often the winner of `hms evolve` is
//!   worse than its baseline under 20 random faults, with and without the stress test.

use std::env;
use std::error::Error;
use std::path::Path;

use hms_inputs::{Inputs, Paths};
use hms_machine::Seed;
use hms_results::Build;
use hms_search::Opening;
use hms_search::stress::{Budget, Strategy, StressProblem, trials_to_collapse};
use hms_search::tuning::{Request, Testbed, TuningOptions, TuningProblem, tune};
use hms_trial::Detail;

const CASES: usize = 20;

fn main() -> Result<(), Box<dyn Error>> {
    let words: Vec<String> = env::args().skip(1).collect();
    match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["collapse", scenario, repetitions] => collapse(scenario, repetitions.parse()?),
        ["unseen", scenario, stack, first, last] => {
            (first.parse()?..=last.parse()?).try_for_each(|seed| unseen(scenario, stack, seed))
        }
        _ => Err("usage: stress collapse SCENARIO REPETITIONS, or stress unseen SCENARIO STACK \
                  FIRST_SEED LAST_SEED"
            .into()),
    }
}

fn load(scenario: &str, stack: Option<&str>, seed: u64) -> Result<Inputs, Box<dyn Error>> {
    let paths =
        Paths { scenario: Path::new(scenario), stack: stack.map(Path::new), overrides: &[] };
    Ok(Inputs::load(&paths, Seed(seed), Detail::Changes)?)
}

fn collapse(scenario: &str, repetitions: u64) -> Result<(), Box<dyn Error>> {
    for strategy in [Strategy::Directed, Strategy::Random, Strategy::RandomSite] {
        let mut counts = Vec::new();
        for seed in 1001..1001 + repetitions {
            let problem =
                StressProblem::new(&load(scenario, None, seed)?, "", Budget::default(), None)?;
            counts.push(trials_to_collapse(&problem, strategy)?.ok_or("no collapse was found")?);
        }
        let mean = counts.iter().sum::<usize>() as f64 / counts.len() as f64;
        println!("{strategy:?}: {mean:.2} trials on average, {counts:?}");
    }
    Ok(())
}

fn unseen(scenario: &str, stack: &str, seed: u64) -> Result<(), Box<dyn Error>> {
    let inputs = load(scenario, Some(stack), seed)?;
    let folder = tempfile::tempdir()?;
    for stress in [false, true] {
        let request = Request { no_stress: !stress, ..Request::default() };
        let problem = TuningProblem::new(&inputs, stack, &request)?;
        let options = TuningOptions {
            out: folder.path(),
            // The second search finds the trials of the first.
            opening: Opening::Fresh,
            jobs: 0,
            workers: None,
            time: None,
            build: &Build::default(),
            watch: &|_| true,
            show: &|_| {},
        };
        let result = tune(&problem, &options)?;
        let cases = Testbed::with(&problem, |mut testbed| {
            testbed.under_unseen_faults(&result.changes, CASES)
        })?;
        let worse: Vec<_> = cases.iter().filter(|case| case.is_worse).collect();
        let significant = cases.iter().filter(|case| case.rise() > 0.0 && case.p <= 0.05).count();
        println!(
            "{} seed {seed}, stress {stress}: {significant} significantly and {} clearly worse of \
             {}; {} trials, {} generations. {}",
            result.scenario,
            worse.len(),
            cases.len(),
            result.effort.trials,
            result.effort.generations,
            result.headlines().join(" ")
        );
        result.changes.iter().for_each(|change| eprintln!("  {}", change.sentence()));
        worse.iter().for_each(|case| eprintln!("  {}", case.sentence()));
    }
    Ok(())
}
