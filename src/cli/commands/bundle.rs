//! `hms bundle`: a plan with its inputs and results as one file, and back.

use std::path::PathBuf;

use hms_inputs::shell::quoted;
use hms_study::campaign::distributed::unpack;

use super::status;
use crate::failure::Failure;
use crate::{folders, output, plans};

const EXAMPLES: &str = "\
Examples:
  hms bundle grid --out grid.zip
  hms bundle grid.zip --unpack --out grid     on another machine: checks every digest
  hms sweep grid --audit                      runs every trial again and compares";

/// Packs a plan with its inputs and results into one file, to reproduce it elsewhere.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The folder or URL of a plan; with --unpack, a bundle.
    #[arg(value_name = "SOURCE", value_hint = clap::ValueHint::AnyPath)]
    source: PathBuf,
    /// The new zip file; with --unpack, the folder or URL for the plan.
    #[arg(long, value_name = "PATH", value_parser = folders::not_latest(), value_hint = clap::ValueHint::AnyPath)]
    out: PathBuf,
    /// Checks a bundle and unpacks it.
    #[arg(long)]
    unpack: bool,
}

/// Packs or unpacks.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { source, out, .. } = arguments;
    let (folder, next) = if arguments.unpack {
        let folder = unpack(source, plans::store(out)?)?;
        let audit = if folder.plan().other_simulator().is_none() { " --audit" } else { "" };
        (folder, format!("hms sweep {}{audit}", quoted(out)))
    } else {
        let folder = plans::open(source)?;
        folder.bundle(plans::local(out)?)?;
        (folder, format!("hms bundle {} --unpack --out unpacked", quoted(out)))
    };
    status::print(&folder, &folder.status()?, None, false)?;
    output::next(&format!("Every file was checked, and is in {}.", out.display()), &[next]);
    Ok(())
}
