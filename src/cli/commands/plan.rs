//! `hms plan`: freezes a campaign for many machines.

use std::path::PathBuf;

use hms_inputs::shell::quoted;
use hms_lab::default_folders;
use hms_study::campaign;
use hms_study::campaign::distributed::{BATCH_MAX, Plan, PlanError, PlanFolder};

use super::status;
use crate::built_in::{self, Kind};
use crate::failure::Failure;
use crate::version::build;
use crate::{folders, output, plans};

const EXAMPLES: &str = "\
Examples:
  hms plan lan-grid --out grid
  hms run grid --trial 17            one trial alone, with all its tables
  hms sweep grid --slice 1/3         and 2/3, 3/3, on any machines
  hms status grid
  hms merge grid

The plan holds every input, so later changes of the files do not affect it. --json prints the object of `hms status`.";

/// Freezes a campaign into a plan that many machines can run.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A campaign file, the name of a built-in sweep campaign, or a plan of another version.
    #[arg(value_name = "CAMPAIGN", value_hint = clap::ValueHint::FilePath)]
    campaign: PathBuf,
    /// A folder or s3://BUCKET/PREFIX for the plan and its results; default: results/NAME-plan.
    #[arg(long, value_name = "PLAN", value_parser = folders::not_latest(), value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
    /// Trials that are stored together; default: as many as take 5 to 60 seconds.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=BATCH_MAX as i64))]
    batch: Option<u16>,
    /// Prints one JSON object.
    #[arg(long)]
    json: bool,
}

/// Writes the plan, and prints its estimated cost.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let campaign = if plans::is_plan(&arguments.campaign) {
        let earlier = plans::open(&arguments.campaign)?;
        plans::note_recomputing(&earlier);
        earlier.plan().campaign().clone()
    } else {
        campaign::load(&built_in::find(Kind::Sweep, &arguments.campaign)?)?
    };
    campaign::without_effect(&campaign)
        .iter()
        .for_each(|note| output::message(&format!("note: {note}")));
    let plan = Plan::new(campaign, arguments.batch.map(usize::from), &build());
    let folder = match &arguments.out {
        Some(out) => PlanFolder::create(&plan, plans::store(out)?)?,
        None => in_results(&plan)?,
    };
    status::print(&folder, &folder.status()?, None, arguments.json)?;
    if !arguments.json {
        let place = quoted(folder.location());
        let next = [
            format!("hms run {place} --trial 0"),
            format!("hms sweep {place}"),
            format!("hms submit {place} --engine slurm"),
        ];
        output::next(&format!("The plan is in {}.", folder.location()), &next);
    }
    Ok(())
}

/// The first folder of the plan's name that holds it or is free.
fn in_results(plan: &Plan) -> Result<PlanFolder, Failure> {
    for place in default_folders::numbered(&format!("{}-plan", plan.campaign().name)) {
        match PlanFolder::create(plan, plans::store(&place)?) {
            Err(PlanError::Occupied(_)) if place.exists() => {}
            created => return Ok(created?),
        }
    }
    unreachable!("there are more numbers than folders")
}
