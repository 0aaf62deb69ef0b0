//! Runs one of our algorithms, or a rule by hand, on the problems.

use std::path::Path;

use hms_machine::Seed;
use hms_results::Build;
use hms_study::cache::Cache;
use hms_study::outcomes::Table;
use hms_study::runner::Runner;
use hms_study::trials::Step;
use serde::Serialize;

use super::{Answer, Candidate, FIRST_SEED, Part, Problem, Rule, Testbed};
use crate::plan::SearchError;
use crate::plan::conditions::Condition;
use crate::plan::request::Request;
use crate::rating::trials::{BASELINE, Trials};
use crate::storage::{EvolveError, open_log};

/// What proposes the candidates.
#[derive(Clone, Debug)]
pub enum Method {
    /// An algorithm of `hms evolve`, without some parts of the search.
    Search {
        /// Its name.
        algorithm: String,
        /// The parts that are left out.
        without: Vec<Part>,
    },
    /// A rule by hand, which needs no search.
    Rule(Rule),
}

impl Method {
    /// Its name in the results.
    pub fn name(&self) -> String {
        match self {
            Method::Rule(rule) => rule.key().to_owned(),
            Method::Search { algorithm, without } => {
                let parts = without.iter().map(|part| format!("-without-{}", part.key()));
                algorithm.clone() + &String::from_iter(parts)
            }
        }
    }
}

/// How to run a method.
pub struct Options<'a> {
    /// The problems.
    pub problems: &'a [&'a Problem],
    /// The budget of each run; `None`: the default of `hms evolve`.
    pub trials: Option<u64>,
    /// The runs on each problem. Their seeds begin with [`FIRST_SEED`].
    pub repetitions: u64,
    /// A log of trials, none of which is run again.
    pub cells: Option<&'a Path>,
    /// Threads; 0: one per core. Results do not depend on it.
    pub jobs: usize,
    /// The program.
    pub build: &'a Build,
    /// Called at every step of a trial, from any thread; it returns false to stop.
    pub watch: &'a (dyn Fn(Step) -> bool + Sync),
    /// Called after each run, from any thread.
    pub count: &'a (dyn Fn() + Sync),
}

/// The answer of one run.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// The name of the problem.
    pub problem: &'static str,
    /// That of the method.
    pub method: String,
    /// The seed of the repetition.
    pub seed: u64,
    /// The budget of its generations.
    pub trials: u64,
    /// What it recommends.
    #[serde(flatten)]
    pub answer: Answer,
}

/// Runs a method, and judges its answers: by problem and repetition.
///
/// # Errors
/// [`SearchError`]: the algorithm is not known, the log cannot be used, or `watch` has stopped it.
pub fn measure(method: &Method, options: &Options<'_>) -> Result<Vec<Row>, SearchError> {
    let (cache, _lock) = open_log(options.cells, options.build)?;
    let mut runs = Vec::new();
    for problem in options.problems {
        runs.extend((FIRST_SEED..FIRST_SEED + options.repetitions).map(|seed| (*problem, seed)));
    }
    let runner = Runner::new(options.jobs).map_err(EvolveError::from)?;
    let rows = runner
        .try_map(&runs, |(problem, seed)| run_once(method, options, &cache, problem, *seed))?;
    match cache.take_error() {
        Some(error) => Err(EvolveError::from(error).into()),
        None => Ok(rows),
    }
}

fn run_once(
    method: &Method,
    options: &Options<'_>,
    cache: &Cache,
    problem: &Problem,
    seed: u64,
) -> Result<Row, SearchError> {
    let table = Table::new(cache, 1, options.watch).map_err(EvolveError::from)?;
    let mut request = Request { trials: options.trials, ..Request::default() };
    if let Method::Search { algorithm, .. } = method {
        request.algorithm = Some(algorithm.clone());
    }
    let mut testbed = Testbed::new(problem, Seed(seed), &request)?;

    let answer = match method {
        Method::Rule(rule) => testbed.answer(&table, &apply(*rule, &testbed, &table)?)?,
        Method::Search { without, .. } => {
            testbed.plan.method.parts.retain(|part| !without.contains(part));
            testbed.search(&table)?
        }
    };
    (options.count)();

    let trials = testbed.plan.search_trials;
    Ok(Row { problem: problem.name, method: method.name(), seed, trials, answer })
}

/// The changes of a rule, after one trial without faults has shown the response times.
fn apply(rule: Rule, testbed: &Testbed, table: &Table<'_>) -> Result<Candidate, SearchError> {
    let plan = &testbed.plan;
    let mut trials = Trials::new(plan, table);
    trials.run(&[], &[(Condition::NoFaults, &plan.seeds.search[..1])])?;
    Ok(rule.changes(&plan.space, trials.readings(BASELINE, Condition::NoFaults).pop()))
}
