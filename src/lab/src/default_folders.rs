//! Default folders of results: each run gets its own below `results`, and `latest` names the
//! newest.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use hms_inputs::files;
use hms_inputs::{Inputs, detail_name};
use hms_results::{Build, MANIFEST, Manifest, ResultsError};
use hms_trial::Outcome;

/// Where results go without `--out`.
pub const RESULTS: &str = "results";
/// The name of the newest run, in `results` and as an argument.
pub const LATEST: &str = "latest";

/// The first folder for results of this name; the others are numbered.
pub fn first(name: &str) -> PathBuf {
    Path::new(RESULTS).join(name)
}

/// The folders for results of this name, in the order in which they are taken: `results/NAME`,
/// `results/NAME-2` and so on.
pub fn numbered(name: &str) -> impl Iterator<Item = PathBuf> {
    numbered_in(Path::new(RESULTS), name)
}

/// The same in another folder than `results`.
pub fn numbered_in(parent: &Path, name: &str) -> impl Iterator<Item = PathBuf> {
    let others = (2..).map(move |number: u32| parent.join(format!("{name}-{number}")));
    std::iter::once(parent.join(name)).chain(others)
}

/// Whether there is nothing at this place, or an empty folder.
pub(crate) fn is_free(folder: &Path) -> bool {
    fs::read_dir(folder).map_or_else(
        |error| error.kind() == io::ErrorKind::NotFound,
        |mut entries| entries.next().is_none(),
    )
}

/// Writes the results of a run to the first folder of its name that is free, or that holds the same
/// run already: its files come out the same, byte for byte.
///
/// # Errors
/// [`ResultsError`] if they cannot be written.
pub fn write(inputs: &Inputs, outcome: &Outcome, build: &Build) -> Result<PathBuf, ResultsError> {
    let _lock = lock();
    let live = if inputs.is_live() { "-live" } else { "" };
    let name = format!("{}{live}-{}", inputs.scenario().name, inputs.seed().0);
    let ours = |folder: &PathBuf| {
        let is_same =
            manifest(folder).is_some_and(|stored| is_same(&stored, inputs, outcome, build));
        is_free(folder) || (is_same && hms_results::edited_file(folder).is_none())
    };
    let folder = numbered(&name).find(ours).expect("there are more numbers than folders");
    hms_results::write(&folder, inputs, outcome, build)?;
    Ok(folder)
}

/// Keeps other processes from choosing a folder until it is dropped. Where the system has no locks,
/// two runs that end in the same instant may choose the same one, and the later then says that it
/// cannot put its results in place.
fn lock() -> Option<File> {
    fs::create_dir_all(RESULTS).ok()?;
    let file =
        File::options().create(true).append(true).open(Path::new(RESULTS).join(".lock")).ok()?;
    file.lock().ok().map(|()| file)
}

/// The manifest of a run's folder; `None` if it holds something else.
pub(crate) fn manifest(folder: &Path) -> Option<Manifest> {
    serde_json::from_str(&fs::read_to_string(folder.join(MANIFEST)).ok()?).ok()
}

/// Whether writing these results would give the same files.
fn is_same(stored: &Manifest, inputs: &Inputs, outcome: &Outcome, build: &Build) -> bool {
    stored.run_id == inputs.run_id()
        && stored.trace_hash == outcome.hash.to_string()
        && stored.detail == detail_name(inputs.detail())
        && stored.scenario_text == inputs.scenario_text()
        && (&stored.hms_version, &stored.commit) == (&build.version, &build.commit)
}

/// Points `results/latest` to a run in `results`; folders elsewhere were named by the user. A run
/// is not lost if this fails, so a failure is no error.
pub fn point_latest(folder: &Path) {
    let latest = first(LATEST);
    // `./results` and an absolute path may be the same folder.
    let is_in_results =
        || Some(fs::canonicalize(folder.parent()?).ok()? == fs::canonicalize(RESULTS).ok()?);
    let Some(name) =
        folder.file_name().filter(|name| *name != LATEST && is_in_results() == Some(true))
    else {
        return;
    };
    // A folder of the user's that has this name stays.
    if latest.is_dir() && !latest.is_symlink() {
        return;
    }
    let partial = Path::new(RESULTS).join(format!(".{LATEST}-{}", std::process::id()));
    let linked = link(Path::new(name), &partial).and_then(|()| fs::rename(&partial, &latest));
    if linked.is_err() {
        let _ = fs::remove_file(&partial);
        let _ = files::replace(&latest, name.to_string_lossy().as_bytes());
    }
}

#[cfg(unix)]
fn link(target: &Path, place: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(target, place)
}

/// Links need rights that most users of other systems do not have: `latest` is then a file with the
/// name of the folder.
#[cfg(not(unix))]
fn link(_target: &Path, _place: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_of_one_name_are_numbered_from_the_second_on() {
        let names: Vec<PathBuf> = numbered("shop-1").take(3).collect();
        assert_eq!(
            names,
            ["results/shop-1", "results/shop-1-2", "results/shop-1-3"].map(PathBuf::from)
        );
    }
}
