//! `hms bundle`: a plan, a sweep or a search as one file, and back.

use std::path::{Path, PathBuf};

use hms_inputs::shell::quoted;
use hms_lab::folders::FolderKind;
use hms_study::campaign::distributed::{pack_results, unpack, unpack_results};

use super::status;
use crate::failure::Failure;
use crate::{folders, output, plans};

const EXAMPLES: &str = "\
Examples:
  hms bundle results/budget --out budget.zip  a finished sweep or search
  hms bundle grid --out grid.zip
  hms bundle grid.zip --unpack --out grid     on another machine: checks every digest
  hms sweep grid --audit                      runs every trial again and compares";

/// Packs a plan, a sweep or a search into one file, to share it.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The folder or URL of a plan, or the folder of a finished sweep or search; with --unpack, a bundle.
    #[arg(value_name = "SOURCE", value_hint = clap::ValueHint::AnyPath)]
    source: PathBuf,
    /// The new zip file; with --unpack, the folder, or the URL for a plan.
    #[arg(long, value_name = "PATH", value_parser = folders::not_latest(), value_hint = clap::ValueHint::AnyPath)]
    out: PathBuf,
    /// Checks a bundle and unpacks it.
    #[arg(long)]
    unpack: bool,
}

/// Packs or unpacks.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { source, out, .. } = arguments;
    let next = if arguments.unpack {
        let local = plans::local(out).ok().map(|folder| unpack_results(source, folder));
        local.transpose()?.flatten().map(|_| format!("hms plot {}", quoted(out)))
    } else if is_finished(source)? {
        pack_results(source, plans::local(out)?)?;
        Some(format!("hms bundle {} --unpack --out unpacked", quoted(out)))
    } else {
        None
    };
    if let Some(next) = next {
        output::next(&format!("Every file is in {}.", out.display()), &[next]);
        return Ok(());
    }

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

/// Whether a folder holds a sweep or a search. It is an error if that is unfinished or damaged.
fn is_finished(folder: &Path) -> Result<bool, Failure> {
    let kind = FolderKind::of(folder);
    let last_tables: &[&str] = match kind {
        FolderKind::Run => return Ok(false),
        FolderKind::Sweep => &["runs", "configurations", "incidents"],
        FolderKind::Search if hms_search::folder::has_ended(folder) => &["history", "generations"],
        FolderKind::Search => &["verdict"],
        FolderKind::Algorithms => &[],
    };
    for table in last_tables {
        kind.table(folder, table)?;
    }
    Ok(true)
}
