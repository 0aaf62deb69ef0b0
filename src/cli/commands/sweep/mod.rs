//! `hms sweep`: a campaign of many runs, and the table at its end.

mod slice;

use std::path::PathBuf;
use std::sync::OnceLock;

use hms_inputs::shell::quoted;
use hms_lab::folders::FolderKind;
use hms_lab::sweep::{self, Event, Outcome, Shortfall};
use hms_study::campaign::distributed::Slice;
use hms_study::campaign::{self, Campaign, End, Snapshot};
use hms_study::objectives::label_of;

use crate::built_in::{self, Kind};
use crate::failure::Failure;
use crate::progress::CampaignBar;
use crate::time_limit::{TimeArguments, TimeLimit};
use crate::version::build;
use crate::{comparison, cost, folders, interrupt, output, plans, sample};

const EXAMPLES: &str = "\
Examples:
  hms sweep quickstart-timeouts --dry-run
  hms sweep quickstart-timeouts
  hms sweep lan-grid --minutes 10
  hms sweep lan-grid --jobs 2 --limit 50
  hms sweep lan-grid --only 3f2a --keep results/one-run
  hms sweep unpacked --only 3f2a                   repeats a run from the folder of a sweep alone
  hms sweep results/lan-grid-plan --slice 2/8      a share of a plan (`hms plan`)

Each replicate is run for all configurations before the next begins, so they can be compared at any time, even after --minutes or Ctrl-C. The \
same command continues an interrupted campaign, even after kill -9.

An edited campaign gets a new folder: results/NAME, then results/NAME-2 and so on. Finished runs that both versions share are \
reused. A plan of another version is recomputed in a new folder, like a campaign file.

Exit codes: 0 all runs finished, 5 some are missing (--limit, --minutes), 100 some failed, 130 interrupted.
--json prints one object:
  campaign, out, runs, measured, failed, missing, results_hash (null while runs are missing), wall_seconds,
  ranking (configurations, best first), invalid (why points of a sample are left out),
  importance (of a sample): { objective: [{ setting, first_order, total: { estimate, low, high }, direction (null for texts) }] },
  missing_points (of a sample): { objective: valid points without a value },
  failures: [{ run, configuration, replicate, seed, seed_text, reason }],
  configurations: [{ index, scenario, case, settings, measured, failed, missing, baseline, objectives: { name:
    { unit, count, mean, low, high, difference, difference_low, difference_high } } }]
low and high bound the 95 % interval of the mean; differences are to the baseline, replicate by replicate.
For the folder of a sweep: stored_hash, rerun_hash. The exit code is 1 if they differ.
For a plan: plan, stored, confirmed, left (batches), trials, failed, trial_seconds, wall_seconds";

/// Runs every combination of parameter values in a campaign and compares them.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A campaign file, the name of a built-in sweep campaign, or the folder or URL of a plan. With
    /// --only, also the folder of a sweep.
    #[arg(value_name = "CAMPAIGN", value_hint = clap::ValueHint::FilePath)]
    campaign: PathBuf,
    /// Folder for the results.
    ///
    /// Default: the one in results/ that holds these runs, or a new one.
    #[arg(long, value_name = "DIR", value_parser = folders::not_latest(), value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
    /// Parallel runs; default (or 0): one per core. Results do not depend on it.
    #[arg(long, short, value_name = "N", env = "RAYON_NUM_THREADS", value_parser = clap::value_parser!(u16).range(0..=4096))]
    jobs: Option<u16>,
    /// For a plan: runs every N-th batch, beginning with the I-th (from 1).
    #[arg(long, hide_short_help = true, value_name = "I/N")]
    slice: Option<Slice>,
    /// For a plan: runs stored batches again, and ends with exit code 6 if the results differ.
    #[arg(long, hide_short_help = true)]
    audit: bool,
    /// Shows the runs and their number, and runs nothing.
    #[arg(long)]
    dry_run: bool,
    /// Performs only the run whose id begins with ID.
    #[arg(long, hide_short_help = true, value_name = "ID")]
    only: Option<String>,
    /// With --only: runs it once more and stores all its tables here, as `hms run` does.
    #[arg(long, hide_short_help = true, value_name = "DIR", value_parser = folders::not_latest(), requires = "only", value_hint = clap::ValueHint::DirPath)]
    keep: Option<PathBuf>,
    /// Runs no more than this many of the missing runs.
    #[arg(long, hide_short_help = true, value_name = "N")]
    limit: Option<usize>,
    #[command(flatten)]
    time: TimeArguments,
    /// Retries failed runs.
    #[arg(long, hide_short_help = true)]
    retry_failed: bool,
    /// Stops at the first run that fails.
    #[arg(long, hide_short_help = true)]
    fail_fast: bool,
    /// Starts again in a new folder, without reusing runs.
    #[arg(long)]
    fresh: bool,
    /// Prints one JSON object instead of the table.
    #[arg(long)]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
}

impl From<Shortfall> for Failure {
    fn from(shortfall: Shortfall) -> Self {
        let message = shortfall.to_string();
        match shortfall {
            Shortfall::Interrupted(_) => Failure::Interrupted(message),
            Shortfall::TimeUp(_) | Shortfall::Missing { .. } => Failure::Incomplete(message),
            Shortfall::FailedBefore(_) | Shortfall::FailedNow(..) | Shortfall::Failed { .. } => {
                Failure::TrialsFailed(message)
            }
        }
    }
}

impl From<sweep::Error> for Failure {
    fn from(error: sweep::Error) -> Self {
        use sweep::Error;
        match error {
            Error::NoSuchRun(_) | Error::AmbiguousRun(..) => Failure::Invalid(error.to_string()),
            Error::TooLarge(error) => error.into(),
            Error::Folder(error) => error.into(),
            Error::Stopped(shortfall) => shortfall.into(),
            Error::KeptRun(error) => Failure::TrialsFailed(error.to_string()),
            Error::KeptFolder(error) => error.into(),
        }
    }
}

/// Expands the campaign, runs what is missing, compares.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let needs_plan = arguments.slice.is_some() || arguments.audit;
    let mut campaign = if plans::is_plan(&arguments.campaign) {
        let folder = plans::open(&arguments.campaign)?;
        // A worker of the wrong version must fail, and not put its slice where nobody looks.
        if needs_plan || folder.plan().other_simulator().is_none() {
            return slice::run(&folder, arguments);
        }
        plans::note_recomputing(&folder);
        folder.plan().campaign().clone()
    } else if needs_plan {
        let named = arguments.campaign.display();
        return Err(Failure::Invalid(format!(
            "--slice and --audit need a plan, and {named} is none: make one with `hms plan \
             CAMPAIGN`"
        )));
    } else if FolderKind::of(&arguments.campaign) == FolderKind::Sweep {
        return repeat(arguments);
    } else {
        campaign::load(&built_in::find(Kind::Sweep, &arguments.campaign)?)?
    };
    // Messages name it as the user does.
    campaign.path.clone_from(&arguments.campaign);
    let chosen = sweep::select(&campaign, arguments.only.as_deref())?;
    if let Some(note) = sample::invalid_points(&campaign) {
        output::message(&format!("note: {note}"));
    }
    if !arguments.quiet {
        campaign::without_effect(&campaign)
            .iter()
            .for_each(|note| output::message(&format!("note: {note}")));
    }
    if arguments.dry_run {
        return plan(&campaign, &chosen, arguments);
    }
    interrupt::listen()?;
    let outcome = execute(&campaign, arguments)?;
    if arguments.json {
        output::print_json(&outcome.to_json(&campaign))?;
    } else {
        output::print(&match &outcome.only {
            Some((place, end)) => comparison::one_run(&campaign, *place, end.as_ref()),
            None => comparison::table(&campaign, &outcome.overview, outcome.wall),
        })?;
        let folder = arguments.keep.as_ref().unwrap_or(&outcome.overview.folder);
        output::next(
            &format!("Results are in {}.", folder.display()),
            &useful_next(&campaign, &outcome, arguments),
        );
    }
    outcome.shortfall.map_or(Ok(()), |shortfall| Err(shortfall.into()))
}

/// Repeats a run of a stored sweep. It fails if the events are not the stored ones.
fn repeat(arguments: &Arguments) -> Result<(), Failure> {
    let folder = quoted(&arguments.campaign);
    let Some(only) =
        arguments.only.as_deref().filter(|_| !arguments.dry_run && arguments.out.is_none())
    else {
        return Err(Failure::Invalid(format!(
            "{folder} holds a sweep\n  fix: name its campaign to continue it, or repeat one run with \
             `hms sweep {folder} --only RUN_ID --keep DIR`; runs.parquet has the ids"
        )));
    };
    let stored = Snapshot::read(&arguments.campaign)?;
    let (place, end) = sweep::repeat(&stored, only, arguments.keep.as_deref(), &build())?;
    let stored_hash = stored.ends[place].as_ref().and_then(End::trace_hash);

    if arguments.json {
        let hashes =
            serde_json::json!({ "stored_hash": stored_hash, "rerun_hash": end.trace_hash() });
        output::print_json(&hashes)?;
    } else {
        output::print(&comparison::one_run(&stored.campaign, place, Some(&end)))?;
        if let Some(keep) = &arguments.keep {
            output::next(
                &format!("Results are in {}.", keep.display()),
                &[format!("hms plot {}", quoted(keep))],
            );
        }
    }
    if stored_hash.is_some() && stored_hash != end.trace_hash() {
        let cause = "the run has other events than the stored one: its manifest.json names the version of hms that made it";
        return Err(Failure::Failed(format!("{folder}: {cause}")));
    }
    Ok(())
}

/// Runs what is missing, with messages and a bar.
fn execute(campaign: &Campaign, arguments: &Arguments) -> Result<Outcome, sweep::Error> {
    let time_limit = TimeLimit::new(&arguments.time);
    let options = sweep::Options {
        out: arguments.out.clone(),
        fresh: arguments.fresh,
        only: arguments.only.clone(),
        keep: arguments.keep.clone(),
        limit: arguments.limit,
        retry_failed: arguments.retry_failed,
        fail_fast: arguments.fail_fast,
        jobs: arguments.jobs.map_or(0, usize::from),
        deadline: time_limit.deadline(),
        build: build(),
    };
    let bar: OnceLock<CampaignBar> = OnceLock::new();
    let show = |event: Event<'_>| match event {
        Event::Expensive(expensive) => cost::report(expensive, arguments.quiet),
        Event::FoldersSkipped(others) => {
            output::hint(&format!("Other results are left unchanged. {}.", others.join("; ")))
        }
        Event::Reused(runs) => {
            output::hint(&format!("{runs} finished runs are reused from sweeps of the same name."))
        }
        Event::Started { runs, simulated_millis, finished } => {
            let name = &campaign.name;
            let all = campaign.run_count();
            let before =
                if finished > 0 { format!(", {finished} already finished") } else { String::new() };
            output::hint(&format!("{name}: {runs} of {all} runs to do{before}"));
            bar.get_or_init(|| {
                CampaignBar::new(name, simulated_millis, runs, arguments.quiet).until(time_limit)
            });
        }
        Event::Advanced(nanos) => bar.get().expect("the runs have started").advance(nanos),
        Event::RunEnded => bar.get().expect("the runs have started").count(),
    };
    sweep::run(campaign, &options, &show, &interrupt::is_requested)
}

/// The commands that are useful after a sweep: a look at the run that was kept, or the best
/// configuration beside its baseline.
fn useful_next(campaign: &Campaign, outcome: &Outcome, arguments: &Arguments) -> Vec<String> {
    if let Some(keep) = &arguments.keep {
        return vec![format!("hms plot {}", quoted(keep))];
    }
    let folder = quoted(&outcome.overview.folder);
    let summary = &outcome.overview.summary;

    if campaign.design().is_some() && outcome.is_complete {
        return vec![format!("hms plot {folder}")];
    }

    // The sweep ranks by its first objective, so the test is of that one too.
    let objective = (campaign.objectives.first())
        .map(|figure| format!(" --objective {}", quoted(label_of(&figure.name))))
        .unwrap_or_default();

    let with_baseline = |place: &usize| Some((summary.configurations[*place].baseline?, *place));
    match summary.ranking.iter().find_map(with_baseline) {
        Some((baseline, best)) if outcome.is_complete => vec![
            format!("hms compare {folder}@{baseline} {folder}@{best}{objective}"),
            format!("hms plot {folder}"),
        ],
        // Where runs are missing, the last message says how to continue.
        Some(_) | None => Vec::new(),
    }
}

/// Prints the planned runs.
fn plan(campaign: &Campaign, chosen: &[usize], arguments: &Arguments) -> Result<(), Failure> {
    let shown = &chosen[..chosen.len().min(arguments.limit.unwrap_or(usize::MAX))];
    if !arguments.json {
        return output::print(&comparison::plan(campaign, shown));
    }
    output::print_json(&sweep::plan_to_json(campaign, shown))
}
