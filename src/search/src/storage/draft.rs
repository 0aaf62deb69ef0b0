//! Replaces the files of a result together.
//!
//! A result is written into a copy of its folder, and then moved over the earlier one. Moving needs
//! no space, so a full disk leaves the earlier result whole. While files are moved, the folder lacks
//! those that mark a search as finished, so no command can read parts of two results.

use std::fs;
use std::path::{Path, PathBuf};

use hms_inputs::files::{self, FileError};

use super::{BEST, LOCK, TRIAL_LOG};

const DRAFT: &str = ".draft";
/// The folders in which a result has files.
const PARTS: [&str; 3] = ["", BEST, "stress"];

/// A copy of a search's folder, which is removed when it is dropped.
pub(crate) struct Draft<'a> {
    folder: &'a Path,
    pub(crate) path: PathBuf,
    /// The files that it began with, relative to the folder.
    earlier: Vec<PathBuf>,
}

impl<'a> Draft<'a> {
    /// Copies a folder. The copies are links where the file system has them, which is safe since
    /// files are only ever replaced.
    pub(crate) fn of(folder: &'a Path) -> Result<Self, FileError> {
        let draft = Draft { folder, path: folder.join(DRAFT), earlier: files_in(folder) };

        // A process that was killed has left its draft.
        if draft.path.exists() {
            fs::remove_dir_all(&draft.path).map_err(FileError::new("remove", &draft.path))?;
        }
        for name in &draft.earlier {
            let [from, to] = [folder, &draft.path].map(|place| place.join(name));
            make_parent(&to)?;
            let copied = fs::hard_link(&from, &to).or_else(|_| fs::copy(&from, &to).map(drop));
            copied.map_err(FileError::new("write", &to))?;
        }
        Ok(draft)
    }

    /// Gives the folder the files of the draft. The `marks` go first, and come back last in their order.
    pub(crate) fn publish(self, marks: &[&str]) -> Result<(), FileError> {
        let marks: Vec<PathBuf> = marks.iter().map(PathBuf::from).collect();
        let mut present = files_in(&self.path);
        let gone = self.earlier.iter().filter(|name| !present.contains(name));
        for name in marks.iter().rev().chain(gone) {
            files::remove(&self.folder.join(name))?;
        }

        present.retain(|name| !marks.contains(name));
        for name in present.iter().chain(&marks) {
            let to = self.folder.join(name);
            make_parent(&to)?;
            fs::rename(self.path.join(name), &to).map_err(FileError::new("write", &to))?;
        }
        Ok(())
    }
}

impl Drop for Draft<'_> {
    fn drop(&mut self) {
        // The next draft removes what is left.
        let _ = fs::remove_dir_all(&self.path);
    }
}

fn make_parent(file: &Path) -> Result<(), FileError> {
    let parent = file.parent().expect("it is in a folder");
    fs::create_dir_all(parent).map_err(FileError::new("make", parent))
}

/// The plain files of a folder that can belong to a result, relative to it.
fn files_in(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for part in PARTS {
        for entry in fs::read_dir(folder.join(part)).into_iter().flatten().flatten() {
            let name = entry.file_name();
            let is_state = name == LOCK || name.to_string_lossy().starts_with(TRIAL_LOG);
            if !is_state && entry.file_type().is_ok_and(|kind| kind.is_file()) {
                found.push(Path::new(part).join(name));
            }
        }
    }
    found
}
