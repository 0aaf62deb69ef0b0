//! File dialogs of the operating system. The window's thread opens them, as some systems require,
//! and another thread waits for the answer.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use rfd::FileHandle;

use super::{Desk, Report, Workers};
use crate::command::{Command, ExperimentAction, Kind};
use crate::view::exchange::ImportRequest;

/// Asks for files or a folder to open.
pub fn pick(workers: &mut Workers, kind: Kind) {
    let dialog = rfd::AsyncFileDialog::new().set_title(match kind {
        Kind::Scenario => "Open a scenario",
        Kind::Stack => "Open a stack configuration or a script",
        Kind::Campaign => "Open a campaign",
        Kind::Compared => "Choose stack files or scripts",
        Kind::Results => "Open a results folder",
        Kind::Import | Kind::ImportFolder => "Import traces, manifests or proxy settings",
        Kind::Review => "Choose the folder with the changed settings",
        Kind::ResultsParent => "Choose a folder for results",
        Kind::Patch => "Choose the files to patch",
    });
    let path = |file: FileHandle| file.path().to_owned();
    let paths = move |files: Vec<FileHandle>| files.into_iter().map(path).collect();
    let import = |paths| Command::Import(ImportRequest::new(paths));
    match kind {
        Kind::Scenario | Kind::Stack | Kind::Campaign => {
            let endings: &[&str] = if kind == Kind::Stack { &["toml", "rhai"] } else { &["toml"] };
            let answer = dialog.add_filter("Files of HMS", endings).pick_file();
            ask(workers, answer, move |file| Command::Open(path(file)));
        }
        Kind::Results => {
            ask(workers, dialog.pick_folder(), move |folder| Command::Open(path(folder)))
        }
        Kind::Compared => ask(workers, dialog.pick_files(), move |files| {
            Command::Experiment(ExperimentAction::Compare(paths(files)))
        }),
        Kind::Import => ask(workers, dialog.pick_files(), move |files| import(paths(files))),
        Kind::ImportFolder => {
            ask(workers, dialog.pick_folder(), move |folder| import(vec![path(folder)]))
        }
        Kind::Review => {
            ask(workers, dialog.pick_folder(), move |folder| Command::Review(vec![path(folder)]))
        }
        Kind::ResultsParent => ask(workers, dialog.pick_folder(), move |folder| {
            Command::UseResultsFolder(path(folder))
        }),
        Kind::Patch => {
            ask(workers, dialog.pick_files(), move |files| Command::PatchFiles(paths(files)))
        }
    }
}

/// Reports the command for the answer of a dialog.
fn ask<T>(
    workers: &mut Workers,
    answer: impl Future<Output = Option<T>> + Send + 'static,
    command: impl FnOnce(T) -> Command + Send + 'static,
) {
    workers.start(move |desk| {
        if let Some(chosen) = wait(desk, answer) {
            desk.report(Report::Picked(command(chosen)));
        }
    });
}

/// Asks where to write; the answer comes with the number of the job, which is returned. A cancelled
/// dialog ends the job without an answer.
pub fn save_as(workers: &mut Workers, name: &str) -> u64 {
    let answer = rfd::AsyncFileDialog::new().set_title("Save as").set_file_name(name).save_file();
    workers.start(move |desk| {
        if let Some(file) = wait(desk, answer) {
            let path: PathBuf = file.path().to_owned();
            desk.report(Report::Place(desk.job, path));
        }
    })
}

/// Waits for an answer. If no dialog is available, the user gets a message.
fn wait<T>(desk: &Desk, answer: impl Future<Output = Option<T>>) -> Option<T> {
    let began = Instant::now();
    let chosen = pollster::block_on(answer);
    if chosen.is_none() && nobody_saw_it(began.elapsed()) {
        desk.show_error(
            "No dialog for files could be opened (on Debian: apt-get install \
             xdg-desktop-portal-gtk, or zenity). Files and folders can be dropped on the window, \
             or named on the command line; with --exports DIR what is saved goes there.",
        );
    }
    chosen
}

/// Whether a dialog that returned nothing after this time was never shown: a user cannot cancel one
/// so fast.
fn nobody_saw_it(after: Duration) -> bool {
    after < Duration::from_millis(250)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dialog_that_is_called_off_is_distinguished_from_one_that_never_came() {
        let told = |answer: &'static (dyn Fn() -> Option<FileHandle> + Sync)| {
            let mut workers = Workers::default();
            workers.start(move |desk| {
                wait(desk, async { answer() });
            });
            matches!(workers.wait(Duration::from_secs(20)), Some(Report::Error(_)))
        };
        assert!(told(&|| None), "it never came");
        assert!(!told(&|| Some(FileHandle::from(PathBuf::from("a.toml")))), "a file was chosen");
        assert!(!nobody_saw_it(Duration::from_secs(2)), "it was called off");
    }
}
