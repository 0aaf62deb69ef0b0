//! `hms sweep PLAN`: runs a slice of a plan.

use std::time::Instant;

use hms_inputs::shell::quoted;
use hms_study::campaign::distributed::{PlanFolder, Slice};
use hms_study::campaign::{Configuration, Step};
use serde_json::json;

use super::Arguments;
use crate::commands::status::check_failed;
use crate::failure::Failure;
use crate::progress::CampaignBar;
use crate::time_limit::TimeLimit;
use crate::{cost, interrupt, output};

/// Runs the batches of the slice that are missing, or audits those that are stored.
pub(super) fn run(folder: &PlanFolder, arguments: &Arguments) -> Result<(), Failure> {
    let began = Instant::now();
    check_flags(arguments)?;
    let plan = folder.plan();
    let campaign = folder.plan().campaign();
    let jobs = arguments.jobs.unwrap_or(0);
    let batches = folder.batches(arguments.slice.unwrap_or(Slice::WHOLE), arguments.audit)?;
    let trials: usize = batches.iter().map(|batch| plan.trials(*batch).len()).sum();
    let scenarios = campaign.configurations.iter().map(Configuration::inputs);
    cost::check(scenarios.clone(), trials, jobs, arguments.quiet)?;
    interrupt::listen()?;
    let time_limit = TimeLimit::new(&arguments.time);
    let seconds: f64 = scenarios.map(|inputs| inputs.scenario().run.duration.as_secs_f64()).sum();
    let millis = 1e3 * seconds * trials as f64 / campaign.configurations.len() as f64;
    let bar =
        CampaignBar::new(&campaign.name, millis as u64, trials, arguments.quiet).until(time_limit);
    let done = folder.run(&batches, jobs.into(), &|step| {
        match step {
            Step::Advanced { simulated } => bar.advance(*simulated),
            Step::Ended(_) => bar.count(),
        }
        time_limit.should_continue()
    })?;
    drop(bar);
    let stored = done.stored;
    let confirmed = done.confirmed;
    let left = batches.len() - stored - confirmed;
    if arguments.json {
        output::print_json(&json!({
            "plan": plan.id(), "stored": stored, "confirmed": confirmed, "left": left, "trials": done.trials, "failed": done.failed,
            "trial_seconds": done.in_trials.as_secs_f64(), "wall_seconds": began.elapsed().as_secs_f64(),
        }))?;
    } else {
        output::print(&format!(
            "{} trials run: {stored} batches stored, {confirmed} equal to stored ones\n",
            done.trials
        ))?;
    }
    if left > 0 {
        return Err(
            time_limit.failure(&format!(": {left} batches are left; run the same command again"))
        );
    }
    if !arguments.json {
        output::next("", &[format!("hms status {}", quoted(&arguments.campaign))]);
    }
    check_failed(folder, done.failed)
}

/// Rejects the flags that are for campaign files.
fn check_flags(arguments: &Arguments) -> Result<(), Failure> {
    let flags = [
        (
            "--out",
            arguments.out.is_some(),
            "results are stored with the plan, and `hms merge` takes --out",
        ),
        ("--dry-run", arguments.dry_run, "`hms status` shows what is missing"),
        ("--only", arguments.only.is_some(), "`hms run PLAN --trial N` runs one trial"),
        ("--limit", arguments.limit.is_some(), "use --slice or --minutes"),
        ("--retry-failed", arguments.retry_failed, "--audit runs stored trials again"),
        (
            "--fail-fast",
            arguments.fail_fast,
            "`hms status --verify` counts failed trials at any time",
        ),
        ("--fresh", arguments.fresh, "plan the campaign again with another --out"),
    ];
    let found = flags.iter().find(|(_, given, _)| *given);
    found.map_or(Ok(()), |(flag, _, help)| {
        Err(Failure::Invalid(format!("{flag} is not for plans: {help}")))
    })
}
