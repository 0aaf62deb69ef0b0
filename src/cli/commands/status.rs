//! `hms status`: the progress of a plan.

use std::path::PathBuf;

use hms_inputs::shell::quoted;
use hms_machine::format::grouped;
use hms_study::campaign::distributed::{PlanFolder, Status};
use hms_trial::Unit;
use serde_json::json;

use crate::failure::Failure;
use crate::summary::with_unit;
use crate::{output, plans};

const EXAMPLES: &str = "\
Examples:
  hms status grid
  hms status grid --verify

Exit codes: 0 complete, 5 batches are missing, 6 a batch has two different results, 100 trials failed (--verify).
--json prints one object:
  campaign, plan (its id), out, configurations, trials, batch_size, batches, estimated_seconds,
  stored_trials, missing: [batch], conflicts: [file], failed (null without --verify)";

/// Shows how much of a plan has been run.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The folder or URL of a plan.
    #[arg(value_name = "PLAN", value_hint = clap::ValueHint::DirPath)]
    plan: PathBuf,
    /// Reads and checks every stored batch, and counts the failed trials.
    #[arg(long)]
    verify: bool,
    /// Prints one JSON object.
    #[arg(long)]
    json: bool,
}

/// Lists the shards and reports.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    report(&plans::open(&arguments.plan)?, arguments.verify, arguments.json)
}

/// Prints the status, and fails unless the plan is complete.
pub(super) fn report(folder: &PlanFolder, verify: bool, json: bool) -> Result<(), Failure> {
    let status = folder.status()?;
    let failed = verify.then(|| folder.verify(&status.stored)).transpose()?;
    print(folder, &status, failed, json)?;
    if let Err(other_version) = folder.plan().check_version() {
        output::message(&format!("note: {other_version}"));
    }
    folder.check_complete(&status)?;
    if !json {
        output::next("", &[format!("hms merge {}", quoted(folder.location()))]);
    }
    check_failed(folder, failed.unwrap_or(0))
}

/// Returns an error if any trial failed.
pub(super) fn check_failed(folder: &PlanFolder, failed: usize) -> Result<(), Failure> {
    if failed == 0 {
        return Ok(());
    }
    Err(Failure::TrialsFailed(format!(
        "{failed} trials failed; to see why: hms query {} --by reason",
        quoted(folder.location())
    )))
}

/// Prints size, cost and progress of a plan.
pub(super) fn print(
    folder: &PlanFolder,
    status: &Status,
    failed: Option<usize>,
    json: bool,
) -> Result<(), Failure> {
    let plan = folder.plan();
    let campaign = folder.plan().campaign();
    let trials = campaign.run_count();
    let configurations = campaign.configurations.len();
    let seconds = plan.estimated_seconds();
    if json {
        return output::print_json(&json!({
            "campaign": campaign.name, "plan": plan.id(), "out": folder.location(), "configurations": configurations,
            "trials": trials, "batch_size": plan.batch_size(), "batches": plan.batches(), "estimated_seconds": seconds,
            "stored_trials": status.trials, "missing": status.missing, "conflicts": status.conflicts, "failed": failed,
        }));
    }
    let count = |number: usize| grouped(number as u64);
    let mut lines = vec![
        format!("{}, plan {}", campaign.name, plan.id()),
        format!(
            "  trials    {} ({configurations} configurations × {} replicates)",
            count(trials),
            campaign.replicates
        ),
        format!("  batches   {} of {} trials", count(plan.batches()), count(plan.batch_size())),
        format!("  cost      roughly {} on one core", with_unit(seconds, Unit::Seconds)),
        format!("  stored    {} trials ({} %)", count(status.trials), 100 * status.trials / trials),
    ];
    lines.extend(failed.map(|failed| format!("  failed    {}", count(failed))));
    lines.extend(status.conflicts.iter().map(|file| format!("  conflict  {file}")));
    output::print(&(lines.join("\n") + "\n"))
}
