//! `hms live` and `hms calibrate`: their arguments on every system, and the commands on Linux.

#[cfg(target_os = "linux")]
mod alerts;
#[cfg(target_os = "linux")]
mod calibration;
#[cfg(target_os = "linux")]
mod comparison;
#[cfg(target_os = "linux")]
mod running;

use std::path::PathBuf;

use crate::folders;
use crate::input_arguments::InputArguments;

#[cfg(target_os = "linux")]
pub(crate) use {calibration::calibrate, running::run};
#[cfg(not(target_os = "linux"))]
pub(crate) use {unsupported as calibrate, unsupported as run};

const EXAMPLES: &str = "\
Examples:
  hms live quickstart-small
  hms live quickstart-small --compare 5       five seeds, simulated and live
  hms live my.toml --stack envoy --dry-run    check that it fits this machine

Hosts and replicas are processes on 127.0.0.1, and the run takes as long as the scenario says. It needs Linux. Results have the same form as those of \
`hms run` and go to results/NAME-live-SEED; they cannot be replayed.

--json prints the object of `hms run` with
  live: { cpu_per_node (share of a core), core_wait, timer_lateness_p99, fault_lateness (seconds) }
and with --compare
  runs: [such objects], figures: [{ figure, fault, verdict,
    simulated, live, difference, calibrated: { mean, half_width, count } }]";

const CALIBRATE_EXAMPLES: &str = "\
Examples:
  hms calibrate quickstart-small --out here.toml
  hms calibrate my.toml --duration 2min --out my.toml --force

Runs the scenario live without its faults. The measured network latencies, disk flushes, startup times and CPU times \
replace the scenario's values; the rest of the file is unchanged.

--json prints one object: out, settings: [{ path, value, stated, measured (mean seconds), samples }]";

/// Runs a scenario as real processes on this machine.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    shared: Shared,
    /// Runs this many seeds both simulated and live, and prints the differences.
    #[arg(long, value_name = "SEEDS", value_parser = clap::value_parser!(u64).range(2..=100), conflicts_with = "out")]
    compare: Option<u64>,
    /// Folder for the results; default: a new one in results/.
    #[arg(long, value_name = "DIR", value_parser = folders::not_latest(), value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
    /// Adds built-in targets, charts, time per request and all figures to the summary.
    #[arg(long, conflicts_with_all = ["json", "compare"])]
    details: bool,
    /// Only checks that the scenario can run live here.
    #[arg(long, conflicts_with = "json")]
    dry_run: bool,
}

/// Measures this machine's latencies in a live run and writes them into a scenario.
#[derive(Debug, clap::Args)]
#[command(after_long_help = CALIBRATE_EXAMPLES)]
pub(crate) struct CalibrateArguments {
    #[command(flatten)]
    shared: Shared,
    /// How long to measure.
    #[arg(long, value_name = "TIME", default_value = "20s", value_parser = hms_scenario::parse_time)]
    duration: hms_machine::Duration,
    /// The scenario file to write.
    #[arg(long, value_name = "FILE", value_parser = folders::not_latest(), value_hint = clap::ValueHint::FilePath)]
    out: PathBuf,
}

#[derive(Debug, clap::Args)]
struct Shared {
    #[command(flatten)]
    inputs: InputArguments,
    /// Maximum number of processes.
    #[arg(long, hide_short_help = true, value_name = "N", default_value_t = 64, value_parser = clap::value_parser!(u16).range(1..=1024))]
    processes: u16,
    /// Maximum memory of all processes and their files, in MiB.
    #[arg(long, hide_short_help = true, value_name = "MIB", default_value_t = 2048, value_parser = clap::value_parser!(u64).range(1..=16_384))]
    memory: u64,
    /// Overwrites --out.
    #[arg(long, requires = "out")]
    force: bool,
    /// Prints one JSON object instead of tables.
    #[arg(long)]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn unsupported<T>(_arguments: &T) -> Result<(), crate::failure::Failure> {
    Err(crate::failure::Failure::Invalid(
        "live runs need Linux: use a container or WSL, or simulate with `hms run`".to_owned(),
    ))
}
