//! Where the files of a plan are kept: a folder, or an object store that the caller provides.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use hms_inputs::files::partial_beside;
use tempfile::NamedTempFile;

/// Largest file that is read or unpacked: 1 GiB.
const FILE_MAX: u64 = 1 << 30;

/// Files that are written once. Names are relative, with `/` between their parts.
pub trait Store: Send + Sync {
    /// Its path or URL.
    fn location(&self) -> String;

    /// The names of the entries directly in a folder, in any order; none if there is no such
    /// folder.
    fn list(&self, folder: &str) -> io::Result<Vec<String>>;

    /// The content of a file; `None` if there is none.
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>>;

    /// Writes a file, completely or not at all, unless it exists. Returns whether it was written.
    /// Of several writers exactly one succeeds.
    fn create(&self, name: &str, bytes: &[u8]) -> io::Result<bool>;

    /// Path or URL of a file, for messages.
    fn place(&self, name: &str) -> String {
        format!("{}/{name}", self.location().trim_end_matches('/'))
    }
}

/// A folder of a local or shared file system.
#[derive(Clone, Debug)]
pub struct LocalStore(pub PathBuf);

impl Store for LocalStore {
    fn location(&self) -> String {
        self.0.display().to_string()
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        let entries = unless_absent(fs::read_dir(self.0.join(folder)))?.into_iter().flatten();
        entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
    }

    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        unless_absent(File::open(self.0.join(name)))?.map(read_limited).transpose()
    }

    fn create(&self, name: &str, bytes: &[u8]) -> io::Result<bool> {
        let path = self.0.join(name);
        let mut partial = partial_beside(&path)?;
        partial.as_file_mut().write_all(bytes)?;
        put_in_place(partial, &path)
    }
}

fn unless_absent<T>(found: io::Result<T>) -> io::Result<Option<T>> {
    match found {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        found => found.map(Some),
    }
}

/// All bytes of a file that is not too large.
pub(super) fn read_limited(file: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if file.take(FILE_MAX + 1).read_to_end(&mut bytes)? as u64 > FILE_MAX {
        return Err(io::Error::new(ErrorKind::FileTooLarge, "it has more than 1 GiB"));
    }
    Ok(bytes)
}

/// Gives a file its name unless that is taken, and returns whether it was free.
pub(super) fn put_in_place(partial: NamedTempFile, path: &Path) -> io::Result<bool> {
    partial.as_file().sync_all()?;
    match partial.persist_noclobber(path) {
        Ok(_) => Ok(true),
        Err(refused) if refused.error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(refused) => Err(refused.error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_many_writers_one_wins_and_nothing_else_is_left() {
        let folder = tempfile::tempdir().unwrap();
        let store = &LocalStore(folder.path().to_owned());
        let winners: Vec<u8> = std::thread::scope(|scope| {
            let write = |byte| {
                scope.spawn(move || store.create("a/b", &[byte; 1000]).unwrap().then_some(byte))
            };
            let writers: Vec<_> = (0..8).map(write).collect();
            writers.into_iter().filter_map(|writer| writer.join().unwrap()).collect()
        });
        assert_eq!(winners.len(), 1);
        assert_eq!(store.read("a/b").unwrap(), Some(vec![winners[0]; 1000]));
        assert_eq!(store.list("a").unwrap(), ["b"]);
    }
}
