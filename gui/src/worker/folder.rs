//! Reads and writes results folders, charts, tables and texts; and measures the scorecard, which
//! takes as long as many runs.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hms_inputs::Inputs;
use hms_inputs::files::{FileError, replace};
use hms_inputs::text_files::read_text;
use hms_inspect::session::Chronicle;
use hms_lab::folders::FolderKind;
use hms_results::export::{self, Sheet};
use hms_results::{MANIFEST, Table};
use hms_study::presets;
use hms_study::scorecard::{self, Scored};

use super::{Desk, Report};

use crate::view::run::{Origin, RunView};
use crate::view::search::Search;
use crate::view::{RunId, Scorecard};

/// Whether a folder was written by `hms run`, `hms sweep` or `hms evolve`, whole or in part.
pub fn holds_results(folder: &Path) -> bool {
    FolderKind::of(folder) != FolderKind::Run
        || Search::is_in(folder)
        || folder.join(MANIFEST).exists()
        || Table::ALL.iter().any(|table| folder.join(table.file()).exists())
}

/// Lists the folders of runs and sweeps within `parent`, the newest first.
pub fn list_results(desk: &Desk, parent: &Path) {
    let entries = fs::read_dir(parent).into_iter().flatten().flatten();
    // `latest` is a link to one of the others.
    let mut folders: Vec<_> =
        entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())).collect();
    folders.sort_by_cached_key(|entry| {
        std::cmp::Reverse(entry.metadata().and_then(|folder| folder.modified()).ok())
    });

    let paths = folders.iter().filter_map(|entry| std::path::absolute(entry.path()).ok());
    let kinds = paths.filter(|path| holds_results(path)).map(|path| {
        let kind = FolderKind::of(&path);
        (path, kind)
    });
    let is_no_search = |(path, kind): &(PathBuf, FolderKind)| {
        matches!(kind, FolderKind::Run | FolderKind::Sweep) && !Search::is_in(path)
    };
    desk.report(Report::Folders(kinds.filter(is_no_search).collect()));
}

/// Opens a results folder, or the folder of which the manifest was given.
pub fn open(desk: &Desk, id: RunId, path: &Path) {
    let folder = if path.file_name().is_some_and(|name| name == MANIFEST) {
        path.parent().unwrap_or(path)
    } else {
        path
    };
    match FolderKind::of(folder) {
        FolderKind::Sweep => return super::experiment::read(desk, folder),
        FolderKind::Algorithms => return super::results::read_comparison(desk, folder),
        FolderKind::Run | FolderKind::Search => {}
    }
    if Search::is_in(folder) {
        return super::optimize::read(desk, folder, None);
    }
    if hms_search::folder::is_in(folder) || Search::is_begun_in(folder) {
        let text = format!(
            "{} holds a search without a complete generation: open its scenario or campaign, and \
             start the optimization to continue it.",
            folder.display()
        );
        return desk.show_error(text);
    }
    if !holds_results(folder) {
        return desk.show_error(format!(
            "{} has no {MANIFEST}: it is not a results folder. Choose one that `hms run`, \
                 `hms sweep` or `hms evolve` has made.",
            folder.display()
        ));
    }
    match Chronicle::read(folder) {
        Ok(chronicle) => {
            let origin = Origin { folder: Some(folder.to_owned()), ..Origin::default() };
            desk.report(Report::Ran {
                run: Arc::new(RunView::new(id, origin, chronicle)),
                travel: None,
            });
        }
        Err(error) => desk.show_error(error.to_string()),
    }
}

/// Writes a run that is in memory as a results folder. It is run once more, since tables hold more
/// than a window keeps. Returns the folder, or reports why there is none.
pub fn keep(desk: &Desk, inputs: &hms_inputs::Inputs, folder: &Path) -> Option<PathBuf> {
    let options =
        hms_lab::run::Options { out: Some(folder.to_owned()), force: true, ..Default::default() };
    let ran = hms_lab::run::run(inputs, &options, &|_| {}, &|| desk.control.stops());
    let written = ran.and_then(|outcome| Ok(outcome.folder?));
    written.map_err(|error| desk.show_failure(&error)).ok()
}

/// Whether the inputs of a fork give its figures when they run from the start. Otherwise a folder
/// would hold another run than the one that is shown, and the user is told so.
pub fn can_keep_fork(desk: &Desk, fork: &Chronicle) -> bool {
    let Ok(again) = fork.inputs.trial().run().map_err(|error| desk.show_error(error.to_string()))
    else {
        return false;
    };

    let mut kinds = again.objectives.iter().map(|objective| objective.definition.kind);
    let is_same = kinds.all(|kind| again.value(kind) == fork.value(kind));
    if !is_same {
        desk.show_error(
            "A folder holds a run from its start, and there the changes of this fork give other \
             figures. Export saves its charts and tables.",
        );
    }
    is_same
}

/// Writes a table of a results folder in some format.
pub fn write_table(desk: &Desk, folder: &Path, table: Table, format: export::Format, path: &Path) {
    let mut bytes = Vec::new();
    let made = hms_results::read(folder).map_err(|error| error.to_string());
    match made.and_then(|results| {
        export::export(&results, table, format, &mut bytes).map_err(|error| error.to_string())
    }) {
        Ok(_) => write_file(desk, path, &bytes),
        Err(error) => desk.show_error(error),
    }
}

/// Writes a table that was on screen.
pub fn write_sheet(desk: &Desk, sheet: &Sheet, format: export::Format, path: &Path) {
    let mut bytes = Vec::new();
    match sheet.write(format, &mut bytes) {
        Ok(()) => write_file(desk, path, &bytes),
        Err(error) => desk.show_error(error.to_string()),
    }
}

/// Finds presets, scenarios and campaigns: those beside `near`, and those of the repository in
/// which it lies. Outside a repository the built-in ones are unpacked into a folder.
pub fn look_near(desk: &Desk, near: &Path, built_in: Option<&Path>) {
    let stacks = presets::find_folder(near).ok().or_else(|| {
        let root = built_in?;
        if let Err(error) = hms_inputs::built_in::unpack(root) {
            desk.show_error(format!(
                "Cannot unpack the built-in files into {}: {error}.",
                root.display()
            ));
        }
        presets::find_folder(root).ok()
    });
    let nearest = fs::canonicalize(near)
        .ok()
        .and_then(|near| near.ancestors().find(|path| path.is_dir()).map(Path::to_owned));
    let mut found = Vec::new();
    let mut folders = Vec::new();
    if let Some(stacks) = stacks {
        match presets::load_folder(&stacks) {
            Ok(more) => found.extend(more.into_iter().filter_map(|preset| preset.path)),
            Err(error) => desk.show_error(format!("The presets cannot be read: {error}")),
        }
        folders.extend(
            [
                "scenarios",
                "scenarios/outages",
                "scenarios/rollouts",
                "scenarios/coordination",
                "campaigns",
            ]
            .map(|name| stacks.with_file_name(name)),
        );
    }
    let mut scenarios = Vec::new();
    let mut campaigns = Vec::new();
    for path in nearest
        .iter()
        .filter(|folder| !folders.contains(folder))
        .chain(&folders)
        .flat_map(|folder| toml_files(folder))
    {
        match read_text(&path).ok().and_then(|text| text.parse::<toml_edit::DocumentMut>().ok()) {
            Some(document) if document.contains_key("genes") => campaigns.push(path),
            Some(document) if document.contains_key("cluster") => scenarios.push(path),
            _ => {}
        }
    }
    desk.report(Report::Near { job: desk.job, stacks: found, scenarios, campaigns });
}

/// Files in a folder that may be scenarios, by name. A folder that cannot be read has none.
fn toml_files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut found: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|ending| ending == "toml")).collect();
    found.sort();
    found
}

/// Writes a file and reports it.
pub fn write_file(desk: &Desk, path: &Path, bytes: &[u8]) {
    match replace(path, bytes) {
        Ok(()) => desk.show_info(format!("Wrote {}.", path.display())),
        Err(FileError { source, .. }) => desk.show_error(format!(
            "Cannot write {}: {source}. Choose another place.",
            path.display()
        )),
    }
}

/// Measures the figures that have targets.
pub fn measure(desk: &Desk, inputs: &Inputs, seeds: u64, command_line: Option<String>) {
    match scorecard::measure(std::slice::from_ref(inputs), seeds, 0, &|| !desk.control.stops()) {
        Ok(Scored { seeds, rows, .. }) => desk.report(Report::Measured(Scorecard {
            command_line,
            scenario: inputs.scenario().name.clone(),
            seeds,
            rows: rows.into_iter().filter(|row| !row.is_replaced).collect(),
        })),
        Err(error) if desk.control.stops() => desk.show_info(error.to_string()),
        Err(error) => desk.show_error(error.to_string()),
    }
}
