//! `hms submit`: has Ray run a plan, or writes the script for another scheduler.

use std::path::{self, PathBuf};

use clap::ValueEnum;
use hms_study::campaign::distributed::scripts::{Job, Pod, SLURM_SLICES_MAX};

use super::status;
use crate::failure::Failure;
use crate::host::{self, RayJob};
use crate::{output, plans};

/// The default number of slices.
const SLICES: usize = 100;

const EXAMPLES: &str = "\
Examples:
  hms submit grid --engine ray                      starts Ray on this machine
  hms submit grid --engine ray --address auto       uses a running cluster
  hms submit grid --engine slurm --slices 50 --jobs 4 | sbatch
  hms submit grid --engine parallel > run.sh
  hms submit grid --engine kubernetes --image IMAGE --claim CLAIM | kubectl create -f -

Ray needs the Python package but no shared file system. The other engines get a script; their workers need access to the plan and the same \
version of hms. Submit again to run what is missing.";

/// Runs a plan on Ray, Slurm, Kubernetes or GNU parallel.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The folder or URL of a plan.
    #[arg(value_name = "PLAN", value_hint = clap::ValueHint::DirPath)]
    plan: PathBuf,
    /// The scheduler.
    #[arg(long, value_enum)]
    engine: Engine,
    /// Scripts: number of slices, at most one for each batch, and 1,000 for Slurm; default: 100.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    slices: Option<u16>,
    /// Cores of each slice (default: 1), or of a Ray on this machine (default: all).
    #[arg(long, short, value_name = "N", conflicts_with = "address", value_parser = clap::value_parser!(u16).range(1..=4096))]
    jobs: Option<u16>,
    /// Retries after a worker process has died.
    #[arg(long, hide_short_help = true, value_name = "N", default_value_t = 3)]
    retries: u16,
    /// Ray: address of the cluster; default: RAY_ADDRESS, or else Ray is started on this machine.
    #[arg(long)]
    address: Option<String>,
    /// Kubernetes: an image that has hms.
    #[arg(long, required_if_eq("engine", "kubernetes"))]
    image: Option<String>,
    /// Kubernetes: the persistent volume claim in which PLAN is a relative path. It needs the
    /// access mode ReadWriteMany.
    #[arg(long, hide_short_help = true)]
    claim: Option<String>,
    /// Kubernetes: a secret with environment variables, such as credentials for S3.
    #[arg(long, hide_short_help = true)]
    secret: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Engine {
    Ray,
    Slurm,
    Kubernetes,
    Parallel,
}

/// Runs the plan, or prints the script.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    check_flags(arguments)?;
    let plan = arguments.plan.as_path();
    let retries = arguments.retries;
    let folder = plans::open(plan)?;
    folder.plan().check_version()?;
    let location = location(arguments)?;
    let mut slices = arguments.slices.map_or(SLICES, usize::from).min(folder.plan().batches());
    if arguments.engine == Engine::Slurm && slices > SLURM_SLICES_MAX {
        slices = SLURM_SLICES_MAX;
        output::message(&format!(
            "note: the plan is run as {slices} slices, the most that Slurm's default MaxArraySize \
             of 1001 allows"
        ));
    }
    let job = Job {
        id: folder.plan().id(),
        location: &location,
        slices,
        cores: arguments.jobs.unwrap_or(1),
        retries,
    };
    match arguments.engine {
        Engine::Slurm => output::print(&job.slurm()),
        Engine::Parallel => output::print(&job.parallel()),
        Engine::Kubernetes => {
            let image = arguments.image.as_deref().expect("the parser requires it");
            let claim = arguments.claim.as_deref();
            let secret = arguments.secret.as_deref();
            if let Some(claim) = claim {
                output::message(&format!(
                    "note: the claim {claim} needs the access mode ReadWriteMany, or only pods on \
                     one node can mount it"
                ));
            }
            let memory_mib =
                (folder.plan().estimated_bytes(job.cores) / f64::from(1 << 20)).ceil() as u64;
            output::print(&job.kubernetes(Pod { image, memory_mib, claim, secret }))
        }
        Engine::Ray => {
            let job = RayJob {
                plan,
                address: arguments.address.as_deref(),
                cores: arguments.jobs,
                retries,
            };
            (host::needed("--engine ray", "ray")?.ray)(&job)?;
            status::report(&folder, true, false)
        }
    }
}

/// Rejects flags that the engine would ignore.
fn check_flags(arguments: &Arguments) -> Result<(), Failure> {
    let ray = arguments.engine == Engine::Ray;
    let kubernetes = arguments.engine == Engine::Kubernetes;
    let ignored = [
        ("--slices", arguments.slices.is_some() && ray),
        ("--address", arguments.address.is_some() && !ray),
        ("--image", arguments.image.is_some() && !kubernetes),
        ("--claim", arguments.claim.is_some() && !kubernetes),
        ("--secret", arguments.secret.is_some() && !kubernetes),
    ];
    let found = ignored.iter().find(|(_, ignored)| *ignored);
    found.map_or(Ok(()), |(flag, _)| {
        Err(Failure::Invalid(format!("{flag} is for another engine: leave it out")))
    })
}

/// Where workers find the plan.
fn location(arguments: &Arguments) -> Result<String, Failure> {
    let plan = &arguments.plan;
    if let Some(url) = plans::url(plan) {
        return Ok(url.to_owned());
    }
    if arguments.engine != Engine::Kubernetes {
        return Ok(path::absolute(plan).as_ref().unwrap_or(plan).display().to_string());
    }
    if arguments.claim.is_some() && plan.is_relative() {
        return Ok(plan.display().to_string());
    }
    let help = "keep the plan in S3, or name its volume with --claim and the plan by its path \
        from the root of that volume";
    Err(Failure::Invalid(format!("pods cannot reach {}: {help}", plan.display())))
}
