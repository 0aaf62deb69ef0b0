//! `hms merge`: the tables of a plan that has been run.

use std::path::PathBuf;
use std::time::Instant;

use hms_inputs::shell::quoted;
use hms_lab::{default_folders, sweep};

use super::status;
use crate::failure::Failure;
use crate::{comparison, folders, output, plans};

const EXAMPLES: &str = "\
Examples:
  hms merge grid
  hms merge grid copy-of-host-2 copy-of-host-3 --out results/grid

The folder is the one that `hms sweep CAMPAIGN` writes, byte for byte, and --json prints the same object.
Exit codes: 5 batches are missing, 6 a batch has two different results, 100 some trials failed.";

/// Joins the results of a plan into the tables of a sweep.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The folder or URL of a plan.
    #[arg(value_name = "PLAN", value_hint = clap::ValueHint::DirPath)]
    plan: PathBuf,
    /// Copies of the plan from other machines; their results are added to PLAN first.
    #[arg(value_name = "COPY", value_hint = clap::ValueHint::DirPath)]
    copies: Vec<PathBuf>,
    /// Folder for the tables; default: results/NAME-ID, with the beginning of the plan's id.
    #[arg(long, value_name = "DIR", value_parser = folders::not_latest(), value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
    /// Prints one JSON object instead of the table.
    #[arg(long)]
    json: bool,
}

/// Collects, checks, writes, compares.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let began = Instant::now();
    let folder = plans::open(&arguments.plan)?;
    let campaign = folder.plan().campaign();
    let default =
        default_folders::first(&format!("{}-{}", campaign.name, &folder.plan().id()[..8]));
    let out = plans::local(arguments.out.as_ref().unwrap_or(&default))?;
    for copy in &arguments.copies {
        folder.collect(&plans::open(copy)?)?;
    }
    let merged =
        folder.merge(out, if arguments.json { usize::MAX } else { comparison::FAILURES_SHOWN })?;
    if arguments.json {
        output::print_json(&sweep::to_json(campaign, &merged, began.elapsed()))?;
    } else {
        output::print(&comparison::table(campaign, &merged, began.elapsed()))?;
        output::next(
            &format!("Results are in {}.", out.display()),
            &[format!("hms plot {}", quoted(out))],
        );
    }
    status::check_failed(&folder, merged.summary.failed())
}
