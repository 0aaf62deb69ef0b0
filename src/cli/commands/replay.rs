//! `hms replay`: repeats a stored run and compares it event by event.

use std::path::{Path, PathBuf};

use hms_inputs::shell::quoted;
use hms_lab::folders::FolderKind;
use hms_results::replay::{Change, ReplayError, ReplayReport, Rerun, replay};
use hms_results::{Build, ResultsError};
use hms_sim::kernel::RunError;
use serde_json::{Value, json};

use crate::failure::Failure;
use crate::progress::RunBar;
use crate::style::{Style, paint};
use crate::version::build;
use crate::{folders, interrupt, output};

const EXAMPLES: &str = "\
Examples:
  hms replay latest
  hms replay results/quickstart-1 --json | jq .exact

Exit code 0 if no file was changed and every event is the same; otherwise 1, with the first difference.
For a run of another version, it then prints the command that installs that version.

--json prints one object:
  exact, run_id, scenario, seed, seed_text, stored_hash, rerun_hash (null if it cannot be run), changes, divergence, row, reason";

/// Repeats a stored run and checks that every event is the same.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A folder of results; `latest`: the newest run.
    #[arg(value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    folder: PathBuf,
    /// Prints one JSON object instead of text.
    #[arg(long)]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
}

/// Replays the run, and fails where it differs.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let folder = folders::find(&arguments.folder)?;
    if FolderKind::of(&folder) == FolderKind::Sweep {
        return Err(Failure::Invalid(format!(
            "{0} holds a sweep. To replay one of its runs, use `hms sweep {0} \
             --only RUN_ID --keep DIR`; runs.parquet has the ids",
            folder.display()
        )));
    }

    interrupt::listen()?;
    let found = {
        let bar = RunBar::new("replay", arguments.quiet);
        replay(&folder, &mut |progress| bar.watch(progress))
            .map_err(|error| replay_failure(error, &folder))?
    };
    if arguments.json {
        output::print_json(&report(&found))?;
    } else {
        let verdict = if found.is_exact() {
            paint(Style::Good, "exact")
        } else {
            paint(Style::Bad, "differs")
        };
        output::print(&format!("{verdict}  {found}"))?;
        if found.is_exact() && !arguments.quiet {
            output::next("", &[format!("hms export {} --table incidents", quoted(&folder))]);
        }
    }
    let advice = install_advice(&folder);
    let folder = folder.display();
    match (found.is_exact(), found.is_same_run()) {
        (true, _) => Ok(()),
        (false, true) => Err(Failure::Failed(format!(
            "{folder} was changed; the run itself is still reproduced"
        ))),
        (false, false) => Err(Failure::Failed(format!("{folder} is not reproduced{advice}"))),
    }
}

/// Lines that say how to get the program which made a run; empty if it is this one, or if the
/// folder was changed.
fn install_advice(folder: &Path) -> String {
    let Ok(results) = hms_results::read(folder) else { return String::new() };
    let maker = results.manifest().build();
    let here = build();
    if maker.version == here.version && (maker.commit.is_none() || maker.commit == here.commit) {
        return String::new();
    }
    let versions = format!("\n{maker} made the run, and this is {here}.");
    let Some(revision) = revision(&maker) else {
        return format!(
            "{versions} The run names no commit: CHANGELOG.md has those of the releases."
        );
    };
    format!(
        "{versions} To install that program, run this in a clone of HMS:\n  \
         cargo install --locked --git \"file://$PWD\" --rev {revision} --root ~/hms-{revision} hms\n\
         Then, in this folder:\n  ~/hms-{revision}/bin/hms replay {}",
        quoted(folder)
    )
}

/// The commit or tag of a build, if it is known and safe to paste into a shell.
fn revision(build: &Build) -> Option<String> {
    let revision = match &build.commit {
        Some(commit) => commit.clone(),
        // The first three releases all have this number.
        None if build.version == "0.1.0" => return None,
        None => format!("v{}", build.version),
    };
    let is_plain = revision.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'.');
    (is_plain && !revision.is_empty()).then_some(revision)
}

fn replay_failure(error: ReplayError, folder: &Path) -> Failure {
    match error {
        ReplayError::Live
        | ReplayError::TooLarge(_)
        | ReplayError::Results(ResultsError::NotFound { .. } | ResultsError::NoManifest { .. }) => {
            Failure::Invalid(error.to_string())
        }
        ReplayError::Run(RunError::Interrupted { .. }) => {
            Failure::Interrupted("interrupted before the replay was over".to_owned())
        }
        ReplayError::Inputs { .. } => Failure::Failed(format!("{error}{}", install_advice(folder))),
        ReplayError::Results(_) | ReplayError::Run(_) => Failure::Failed(error.to_string()),
    }
}

fn report(found: &ReplayReport) -> Value {
    let (hash, reason) = match &found.rerun {
        Rerun::Finished { hash, .. } => (Some(hash.to_string()), None),
        Rerun::Impossible { reason } => (None, Some(reason)),
    };
    json!({
        "exact": found.is_exact(),
        "run_id": found.run_id,
        "scenario": found.scenario,
        "seed": found.seed,
        "seed_text": found.seed.to_string(),
        "stored_hash": found.stored_hash,
        "rerun_hash": hash,
        "reason": reason,
        "changes": found.changes.iter().map(change).collect::<Vec<_>>(),
        "divergence": found.divergence.as_ref().map(ToString::to_string),
        "row": found.row.as_ref().map(ToString::to_string),
    })
}

fn change(change: &Change) -> Value {
    match change {
        Change::Line { path, line, stored, now } => {
            json!({ "path": path, "line": line, "stored": stored, "now": now })
        }
        Change::File { path, problem } => json!({ "path": path, "problem": problem }),
    }
}
