//! Replaces the files of a result together.
//!
//! A result is written into a copy of its folder, and then changes places with the earlier one. That
//! needs no space, so a full disk leaves the earlier result whole, and after any other error the
//! files go back. Meanwhile the folder lacks the files by which commands find a result, so none can
//! read parts of two.

use std::fs;
use std::path::{Path, PathBuf};

use hms_inputs::files::FileError;
use hms_inputs::ledger::Ledger;

use super::{BEST, LOCK, SO_FAR, TRIAL_LOG};

const DRAFT: &str = ".draft";
/// The folders in which a result has files.
const PARTS: [&str; 3] = ["", BEST, "stress"];

/// A copy of a search's folder, which is removed when it is dropped.
pub(crate) struct Draft<'a> {
    folder: &'a Path,
    /// Where the next result is written.
    pub(crate) path: PathBuf,
}

impl<'a> Draft<'a> {
    /// Copies a folder. The copies are links where the file system has them, which is safe since
    /// files are only ever replaced.
    pub(crate) fn of(folder: &'a Path) -> Result<Self, FileError> {
        // A process that was killed has left its draft.
        let place = folder.join(DRAFT);
        if place.exists() {
            fs::remove_dir_all(&place).map_err(FileError::new("remove", &place))?;
        }

        let draft = Draft { folder, path: place.join("next") };
        for name in files_in(folder) {
            let [from, to] = [folder, &draft.path].map(|place| place.join(&name));
            make_parent(&to)?;
            let copied = fs::hard_link(&from, &to).or_else(|_| fs::copy(&from, &to).map(drop));
            copied.map_err(FileError::new("write", &to))?;
        }
        Ok(draft)
    }

    /// Gives the folder the files of the draft. The `marks` go first, and come back last in their order.
    pub(crate) fn publish(
        self,
        marks: &[PathBuf],
        set_aside: &dyn Fn(&Path),
    ) -> Result<(), FileError> {
        let has_changed = |name: &PathBuf| {
            let [old, new] = [self.folder, &self.path].map(|place| fs::read(place.join(name)).ok());
            old != new
        };
        let differs = |name: &PathBuf| has_changed(name) && !marks.contains(name);
        let to_move = |place: &Path| {
            let names = files_in(place).into_iter().filter(differs).chain(marks.iter().cloned());
            Vec::from_iter(names.filter(|name| place.join(name).is_file()))
        };

        let mut leaving = to_move(self.folder);
        let coming = to_move(&self.path);
        let mut ledger = Ledger::of(self.folder);
        // The best candidate so far is written too often to be recorded.
        for name in leaving
            .iter()
            .filter(|name| has_changed(name) && name.file_stem() != Some(SO_FAR.as_ref()))
        {
            ledger.make_room(name)?;
        }
        leaving.retain(|name| self.folder.join(name).is_file());

        let aside = self.folder.join(DRAFT).join("earlier");
        let mut moves = Vec::new();
        for name in leaving.iter().rev() {
            moves.push([self.folder, &aside].map(|place| place.join(name)));
        }
        for name in &coming {
            moves.push([&self.path, self.folder].map(|place| place.join(name)));
        }
        move_all(&moves)?;

        coming.iter().for_each(|name| ledger.record(name));
        ledger.finish(set_aside)
    }
}

impl Drop for Draft<'_> {
    fn drop(&mut self) {
        // The next draft removes what is left.
        let _ = fs::remove_dir_all(self.folder.join(DRAFT));
    }
}

/// Moves each file from the first path to the second, or none.
fn move_all(moves: &[[PathBuf; 2]]) -> Result<(), FileError> {
    for (done, [from, to]) in moves.iter().enumerate() {
        let moved = make_parent(to)
            .and_then(|()| fs::rename(from, to).map_err(FileError::new("move", from)));
        if moved.is_err() {
            for [from, to] in moves[..done].iter().rev() {
                // The first error is the one to report.
                let _ = fs::rename(to, from);
            }
            return moved;
        }
    }
    Ok(())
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

#[cfg(test)]
mod tests {
    use hms_inputs::files::replace;

    use super::*;

    #[test]
    fn a_file_that_cannot_take_its_place_brings_all_earlier_ones_back() {
        let place = tempfile::tempdir().unwrap();
        let folder = place.path();
        let names = ["answer.json", "report.md", "best/recommended.toml"];
        let mut ledger = Ledger::of(folder);
        names.iter().for_each(|name| ledger.replace(Path::new(name), b"earlier").unwrap());
        ledger.finish(&|_| {}).unwrap();
        fs::create_dir_all(folder.join("best/point-1.toml/in the way")).unwrap();

        let draft = Draft::of(folder).unwrap();
        for name in names.iter().chain(&["best/point-1.toml", "front.svg"]) {
            replace(&draft.path.join(name), b"next").unwrap();
        }
        assert!(draft.publish(&["answer.json".into()], &|_| {}).is_err());

        assert_eq!(names.map(|name| fs::read(folder.join(name)).unwrap()), [b"earlier"; 3]);
        assert!(!folder.join("front.svg").exists() && !folder.join(DRAFT).exists());
    }
}
