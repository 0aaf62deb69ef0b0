//! Tells the files that HMS has written into a folder from those that the user has edited or added.
//!
//! The hidden file `.written` has their digests, in the format of `b3sum`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use crate::files::{self, FileError};

/// The name of its file.
pub const LEDGER: &str = ".written";
/// The endings of files that only programs write. Any other file that a ledger lacks may be the user's.
const DATA: [&str; 3] = ["csv", "json", "parquet"];

/// The files that HMS has written into a folder. Their names are relative to it.
#[derive(Debug)]
pub struct Ledger {
    folder: PathBuf,
    digests: BTreeMap<PathBuf, String>,
    set_aside: Vec<PathBuf>,
}

impl Ledger {
    /// Reads that of a folder. It is empty if the folder has none.
    pub fn of(folder: &Path) -> Ledger {
        let text = fs::read_to_string(folder.join(LEDGER)).unwrap_or_default();
        let entries = text.lines().filter_map(|line| line.split_once("  "));
        Ledger {
            folder: folder.to_owned(),
            digests: entries.map(|(digest, name)| (name.into(), digest.to_owned())).collect(),
            set_aside: Vec::new(),
        }
    }

    /// Whether HMS has written a file of this name.
    pub fn has(&self, name: &Path) -> bool {
        self.digests.contains_key(name)
    }

    /// Whether a file has been edited since HMS wrote it.
    pub fn is_edited(&self, name: &Path) -> bool {
        self.has(name) && self.is_of_user(name)
    }

    /// Renames a file if it may be the user's.
    pub fn make_room(&mut self, name: &Path) -> Result<(), FileError> {
        if self.is_of_user(name) {
            self.set_aside.push(files::set_aside(&self.folder.join(name))?);
        }
        Ok(())
    }

    /// Writes a file. Another content that may be the user's is set aside.
    pub fn replace(&mut self, name: &Path, bytes: &[u8]) -> Result<(), FileError> {
        let path = self.folder.join(name);
        if self.digest(name).is_some_and(|digest| digest != blake3::hash(bytes).to_string()) {
            self.make_room(name)?;
        }
        files::replace(&path, bytes)?;
        self.record(name);
        Ok(())
    }

    /// Removes a file, or sets it aside if it may be the user's.
    pub fn remove(&mut self, name: &Path) -> Result<(), FileError> {
        self.make_room(name)?;
        self.digests.remove(name);
        files::remove(&self.folder.join(name))
    }

    /// Notes that HMS has just written a file.
    pub fn record(&mut self, name: &Path) {
        self.digests.extend(self.digest(name).map(|digest| (name.to_owned(), digest)));
    }

    /// Stores it, and reports the new path of each file that was set aside.
    pub fn finish(self, report: &dyn Fn(&Path)) -> Result<(), FileError> {
        self.set_aside.iter().for_each(|path| report(path));

        let existing = self.digests.iter().filter(|(name, _)| self.folder.join(name).exists());
        let text: String =
            existing.map(|(name, digest)| format!("{digest}  {}\n", name.display())).collect();
        files::replace(&self.folder.join(LEDGER), text.as_bytes())
    }

    fn is_of_user(&self, name: &Path) -> bool {
        let is_data =
            name.extension().is_some_and(|ending| DATA.iter().any(|data| ending == *data));
        match self.digests.get(name) {
            Some(recorded) => self.digest(name).is_some_and(|digest| digest != *recorded),
            None => !is_data && self.folder.join(name).is_file(),
        }
    }

    fn digest(&self, name: &Path) -> Option<String> {
        let path = Some(self.folder.join(name)).filter(|path| path.is_file())?;
        Some(blake3::hash(&fs::read(path).ok()?).to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_hms_has_written_is_replaced_or_removed() {
        let place = tempfile::tempdir().unwrap();
        let folder = place.path();
        let [kept, edited, dropped, foreign] =
            ["kept", "edited", "dropped", "foreign"].map(Path::new);
        let mut ledger = Ledger::of(folder);
        [kept, edited, dropped].iter().for_each(|name| ledger.replace(name, b"first").unwrap());
        ledger.finish(&|path| panic!("{} is ours", path.display())).unwrap();

        for name in [edited, dropped, foreign] {
            fs::write(folder.join(name), "mine").unwrap();
        }
        let mut ledger = Ledger::of(folder);
        [kept, edited, foreign].iter().for_each(|name| ledger.replace(name, b"second").unwrap());
        ledger.remove(dropped).unwrap();

        let aside = std::cell::RefCell::new(Vec::new());
        ledger.finish(&|path| aside.borrow_mut().push(path.to_owned())).unwrap();
        let aside = aside.take();
        assert_eq!(
            aside,
            ["edited.old", "foreign.old", "dropped.old"].map(|name| folder.join(name))
        );
        assert!(aside.iter().all(|path| fs::read(path).unwrap() == b"mine"));
        assert_eq!(fs::read(folder.join(edited)).unwrap(), b"second");
    }
}
