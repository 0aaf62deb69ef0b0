//! `hms bench search`: an algorithm or a rule by hand on the problems of the search benchmark.

use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use comfy_table::Table;
use comfy_table::presets::NOTHING;
use hms_search::compare::benchmark::{self, Method, Options, PROBLEMS, Part, Problem, Row, Rule};
use hms_search::{EvolveError, SearchError};
use serde_json::json;

use crate::failure::Failure;
use crate::progress::CountBar;
use crate::version::build;
use crate::{interrupt, output};

const NOTE: &str = "A loss is the objective of what a run recommends, on fresh seeds and as a share \
    of the baseline's; lower is better. A result that does harm there counts as at least 1. The \
    trials include those of the checks for harm and the verdict.";

/// Arguments of `hms bench search`.
#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// The problems; default: the newest version of each.
    #[arg(value_name = "PROBLEM", value_parser = PossibleValuesParser::new(Problem::all().map(|problem| problem.name)))]
    problems: Vec<String>,
    /// An algorithm of `hms evolve`, or a reference policy: rule-of-thumb, checklist,
    /// shortest-waits or halved-waits.
    #[arg(long, value_name = "NAME", default_value = "guided")]
    algorithm: String,
    /// Leaves these parts out of the search, to measure what they gain.
    #[arg(long, value_name = "PARTS", value_delimiter = ',', value_parser = part())]
    without: Vec<Part>,
    /// The budget of each run; default: that of `hms evolve`.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(4..=1_000_000))]
    trials: Option<u64>,
    /// The runs on each problem, each with other search seeds.
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    repetitions: u64,
    /// Log of trials. A later command with the same file does not run them again.
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    cells: Option<PathBuf>,
    /// Parallel runs; default (or 0): one per core. Results do not depend on it.
    #[arg(long, short, value_name = "N", env = "RAYON_NUM_THREADS", value_parser = clap::value_parser!(u16).range(0..=4096))]
    jobs: Option<u16>,
    /// Prints one JSON object instead of the table: rows: [{ problem, method, seed, trials, loss,
    /// value, baseline, feasible, changes, harm, trials_used, advice }].
    #[arg(long)]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
}

fn part() -> impl TypedValueParser<Value = Part> {
    PossibleValuesParser::new(Part::ALL.map(Part::key)).map(|key| {
        Part::ALL.into_iter().find(|part| part.key() == key).expect("clap has checked the name")
    })
}

impl Arguments {
    fn method(&self) -> Result<Method, Failure> {
        let algorithms = hms_search::algorithms(1);
        if self.algorithm != algorithms[0] && !self.without.is_empty() {
            return Err(Failure::Invalid(format!(
                "--without names parts of the algorithm `{}`\n  fix: leave out --algorithm",
                algorithms[0]
            )));
        }
        Ok(match Rule::ALL.into_iter().find(|rule| rule.key() == self.algorithm) {
            Some(rule) => Method::Rule(rule),
            None => {
                Method::Search { algorithm: self.algorithm.clone(), without: self.without.clone() }
            }
        })
    }
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let method = arguments.method()?;
    let is_named = |problem: &&Problem| arguments.problems.iter().any(|name| name == problem.name);
    let problems: Vec<&Problem> = if arguments.problems.is_empty() {
        PROBLEMS.iter().collect()
    } else {
        Problem::all().filter(is_named).collect()
    };
    interrupt::listen()?;
    let runs = problems.len() as u64 * arguments.repetitions;
    let bar = CountBar::new(&method.name(), runs, arguments.quiet);
    let options = Options {
        problems: &problems,
        trials: arguments.trials,
        repetitions: arguments.repetitions,
        cells: arguments.cells.as_deref(),
        jobs: arguments.jobs.map_or(0, usize::from),
        build: &build(),
        watch: &|_| !interrupt::is_requested(),
        count: &|| bar.count(),
    };
    let rows = benchmark::measure(&method, &options).map_err(|error| match error {
        SearchError::Folder(EvolveError::Interrupted) => Failure::Interrupted(format!(
            "{error}: only with --cells are the trials kept for the same command"
        )),
        error => error.into(),
    })?;
    drop(bar);
    if arguments.json {
        return output::print_json(&json!({ "rows": rows }));
    }
    output::print(&format!("{}\n\n{}", table(&rows).trim_fmt(), output::wrapped("", NOTE)))
}

/// For each problem, the mean and the worst of its repetitions.
fn table(rows: &[Row]) -> Table {
    let mut table = Table::new();
    let header = ["problem", "mean loss", "worst loss", "harmful answers", "mean trials"];
    table.load_style(NOTHING).set_header(header);

    for runs in rows.chunk_by(|first, second| first.problem == second.problem) {
        let losses = || runs.iter().map(|run| run.answer.judgement.loss);
        let harmful = runs.iter().filter(|run| run.answer.harm.is_some()).count();
        let trials: u64 = runs.iter().map(|run| run.answer.trials_used).sum();
        table.add_row([
            runs[0].problem.to_owned(),
            format!("{:.2}", losses().sum::<f64>() / runs.len() as f64),
            format!("{:.2}", losses().fold(0.0, f64::max)),
            format!("{harmful} of {}", runs.len()),
            (trials / runs.len() as u64).to_string(),
        ]);
    }
    table
}
