//! `hms swarm`: fuzzes Raft with random groups, settings and faults.

use std::panic;
use std::path::{Path, PathBuf};
use std::time::Instant as WallInstant;

use hms_inputs::shell::quoted;
use hms_lab::verify::swarm::{Case, Failure as Broken, Search, Summary, Trial, search};
use hms_machine::Seed;
use hms_machine::format::grouped;

use crate::failure::Failure;
use crate::progress::CountBar;
use crate::{interrupt, output};

const EXAMPLES: &str = "\
Examples:
  hms swarm                          10,000 runs
  hms swarm --seeds 100000 --seed 10000
  hms swarm --only 17/4              repeat one run, by its name in the summary
  hms swarm --replay swarm-17.txt    replay a stored failure

Exit codes: 0 no violation, 1 a violation was found, 2 invalid input, 130 interrupted.";

/// Fuzzes Raft with random groups, settings and faults until an invariant is violated.
///
/// A failing run is shrunk and written to a file, which can be replayed and kept as a test.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Number of runs. Half of them vary earlier ones that reached new states.
    #[arg(long, default_value_t = 10_000, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// The first random seed; the others follow it.
    #[arg(long, default_value_t = 0)]
    seed: u64,
    /// Number of threads; 0: one per core.
    #[arg(long, short, default_value_t = 0, value_name = "N")]
    jobs: u16,
    /// The file for a failing run; default: swarm-SEED.txt.
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    out: Option<PathBuf>,
    /// Performs only this run.
    #[arg(long, value_name = "RUN", conflicts_with_all = ["seeds", "seed"])]
    only: Option<Trial>,
    /// Repeats a run from a file.
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, conflicts_with_all = ["seeds", "seed", "only", "out", "jobs"])]
    replay: Option<PathBuf>,
    #[arg(from_global)]
    quiet: bool,
}

/// Searches, or repeats what was found.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    // A server that panics is a finding, and is reported as one.
    let previous_hook = panic::take_hook();
    panic::set_hook(Box::new(|_| {}));
    let ended = match (&arguments.replay, arguments.only) {
        (Some(path), _) => replay(path),
        (None, Some(trial)) => match trial.run() {
            Ok(_) => output::print(&format!("run {trial} violates no invariant\n")),
            Err(broken) => Err(save_failure(trial, &broken, arguments.out.as_deref())),
        },
        (None, None) => search_all(arguments),
    };
    panic::set_hook(previous_hook);
    ended
}

fn search_all(arguments: &Arguments) -> Result<(), Failure> {
    interrupt::listen()?;
    let began = WallInstant::now();
    let bar = CountBar::new("swarm", arguments.seeds, arguments.quiet);
    let watch = || {
        bar.count();
        !interrupt::is_requested()
    };
    let wanted = Search {
        first: Seed(arguments.seed),
        runs: arguments.seeds,
        jobs: usize::from(arguments.jobs),
    };
    let Summary { runs, sum, states, broken, is_interrupted } =
        search(wanted, &watch).map_err(Failure::Failed)?;
    drop(bar);
    output::print(&format!(
        "{} runs in {:.0} s: {} events, {} entries committed, {} elections, {} reads, {} \
         membership changes, {} states\n",
        grouped(runs),
        began.elapsed().as_secs_f64(),
        grouped(sum.events),
        grouped(sum.agreed),
        grouped(sum.terms),
        grouped(sum.reads),
        grouped(sum.changes),
        grouped(states as u64),
    ))?;
    if sum.failovers > 0 {
        let count = grouped(sum.failovers);
        let longest = sum.failover_max.as_secs_f64();
        output::print(&format!(
            "{count} leaders failed permanently and were replaced, after {longest:.2} s at most\n"
        ))?;
    }
    match broken {
        Some((trial, broken)) => Err(save_failure(trial, &broken, arguments.out.as_deref())),
        None if is_interrupted => {
            Err(Failure::Interrupted("interrupted; no violation was found until then".to_owned()))
        }
        None => output::print("no violation found\n"),
    }
}

/// Shrinks a failing run, writes it to a file and returns the error.
fn save_failure(trial: Trial, broken: &Broken, out: Option<&Path>) -> Failure {
    let message = format!("run {trial} failed: {broken}");
    let Some((case, _)) = trial.case() else {
        return Failure::Failed(format!(
            "{message}\nIt passed when it was repeated. Check with `hms doctor` that this machine \
             is deterministic."
        ));
    };
    output::hint("Found a violation. Shrinking the run ...");
    let short = trial.shortest_like(&case, broken, || !interrupt::is_requested());
    let name = format!("swarm-{}.txt", trial.to_string().replace('/', "-"));
    let path = out.map_or_else(|| PathBuf::from(name), Path::to_path_buf);
    let heading = short.run().err().as_ref().unwrap_or(broken).to_string().replace('\n', " ");
    let text = format!("# {heading}\n# hms swarm --replay {}\n{short}", path.display());
    if let Err(error) = hms_inputs::files::replace(&path, text.as_bytes()) {
        return Failure::Failed(format!(
            "{message}\n{error}; `hms swarm --only {trial}` finds it again"
        ));
    }
    output::next(
        &format!(
            "{} steps instead of {} are enough, see {}.",
            short.steps.len(),
            case.steps.len(),
            path.display()
        ),
        &[format!("hms swarm --replay {}", quoted(&path))],
    );
    Failure::Failed(message)
}

fn replay(path: &Path) -> Result<(), Failure> {
    let wrong = |reason: String| Failure::Invalid(format!("{}: {reason}", path.display()));
    let text = hms_inputs::text_files::read_text(path)
        .map_err(|error| Failure::Invalid(error.to_string()))?;
    let case: Case = text
        .parse()
        .map_err(|error: hms_lab::verify::swarm::CaseError| wrong(error.to_string()))?;
    match case.run() {
        Ok(()) => output::print(&format!("{} steps, no invariant violated\n", case.steps.len())),
        Err(broken) => Err(Failure::Failed(format!("the run fails: {broken}"))),
    }
}
