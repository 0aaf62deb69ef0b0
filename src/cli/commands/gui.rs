//! `hms gui`: the desktop app, which is a program of its own.

use std::env;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use hms_inputs::shell::quoted;

use super::check;
use crate::failure::Failure;
use crate::{folders, host, output};

const EXAMPLES: &str = "\
Examples:
  hms gui
  hms gui my.toml
  hms gui latest
  hms gui -- --help

The app is the program hms-gui, looked for beside hms and then in PATH. Everything after `--` goes to it.
In a clone of the repository, `cargo install --locked --path . --features gui` installs both.";

/// Opens the desktop app.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Scenarios, stacks and results folders to open (`latest`: the newest run), traces and settings
    /// to import, and options of the app.
    #[arg(value_name = "PATH", value_hint = clap::ValueHint::AnyPath)]
    arguments: Vec<OsString>,
}

/// The next command for the first of the files or folders that were open.
fn useful_next(open: &[OsString]) -> String {
    match open.first().map(Path::new) {
        Some(folder) if folder.is_dir() => format!("hms plot {}", quoted(folder)),
        Some(file) if file.is_file() => check::useful_next(file),
        Some(_) | None => "hms run quickstart".to_owned(),
    }
}

/// Starts the app and waits until its window is closed.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let name = format!("hms-gui{}", env::consts::EXE_SUFFIX);
    let beside = host::folder().map(|folder| folder.join(&name)).filter(|path| path.is_file());
    let program = beside.unwrap_or_else(|| PathBuf::from(&name));
    let named = |word: &OsString| folders::find(Path::new(word)).map(PathBuf::into_os_string);
    let words = arguments.arguments.iter().map(named).collect::<Result<Vec<_>, _>>()?;
    match Command::new(&program).args(&words).status() {
        Ok(status) if status.success() => {
            // Options select screenshots, tests or help, which need no hint.
            if !words.iter().any(|word| word.to_string_lossy().starts_with('-')) {
                output::next("", &[useful_next(&words)]);
            }
            Ok(())
        }
        Ok(status) => Err(Failure::Failed(format!(
            "{} ended with {status}; see its output above",
            program.display()
        ))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(Failure::Failed(
            "the desktop app hms-gui is neither beside hms nor in PATH: install both with `cargo \
             install --locked --path . --features gui` in a clone of the repository"
                .to_owned(),
        )),
        Err(error) => Err(Failure::Failed(format!("cannot start {}: {error}", program.display()))),
    }
}
