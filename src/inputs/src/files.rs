//! Single files, written completely or not at all.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use tempfile::{NamedTempFile, TempPath};
use thiserror::Error;

/// Begins the name of a file that is still being written. A killed process leaves it behind.
const PARTIAL: &str = ".partial-";
/// The most links in a row that are followed, as on Linux.
const LINKS_MAX: usize = 40;

/// A file that cannot be read or written.
#[derive(Debug, Error)]
#[error("cannot {action} {}: {source}", path.display())]
pub struct FileError {
    /// What was tried.
    pub action: &'static str,
    /// On what.
    pub path: PathBuf,
    /// What the operating system says.
    pub source: io::Error,
}

impl FileError {
    /// For `map_err`: the error of `action` ("write", "remove") on this path.
    pub fn new(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> FileError {
        let path = path.to_owned();
        move |source| FileError { action, path, source }
    }
}

/// Removes a file, if there is one.
pub fn remove(file: &Path) -> Result<(), FileError> {
    match fs::remove_file(file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(FileError::new("remove", file)(error))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Removes what killed processes have left half-written in a folder, whose lock the caller holds.
pub fn remove_partials(folder: &Path) -> Result<(), FileError> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut partials = entries.filter(|entry| {
        entry.file_name().to_string_lossy().starts_with(PARTIAL) && entry.path().is_file()
    });
    partials.try_for_each(|entry| remove(&entry.path()))
}

/// Renames a file to the first free one of `NAME.old`, `NAME.old-2` and so on, and returns that.
pub fn set_aside(file: &Path) -> Result<PathBuf, FileError> {
    let endings =
        std::iter::once("old".to_owned()).chain((2..).map(|number| format!("old-{number}")));
    let aside = endings
        .map(|ending| file.with_added_extension(ending))
        .find(|path| path.symlink_metadata().is_err())
        .expect("there are more numbers than files");
    fs::rename(file, &aside).map_err(FileError::new("rename", file))?;
    Ok(aside)
}

/// Writes `bytes` to `path`, as a [`Replacement`] does.
pub fn replace(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    Replacement::with_content(path, bytes)?.finish()
}

/// As [`replace`], for files that belong together. None is renamed before all are written, so a
/// full disk leaves them all as they were.
pub fn replace_all(files: &[(&Path, &[u8])]) -> Result<(), FileError> {
    let written = files.iter().map(|(path, bytes)| Replacement::with_content(path, bytes));
    written.collect::<Result<Vec<_>, _>>()?.into_iter().try_for_each(Replacement::finish)
}

/// The new content of a file. It has a temporary name until [`finish`](Replacement::finish), and is
/// removed if it is dropped before.
///
/// As with a shell's `>`, a file keeps its permissions, a link stays and its target is written, and
/// a device or a pipe gets the bytes directly.
#[derive(Debug)]
pub struct Replacement {
    /// The path as the caller has named it.
    path: PathBuf,
    file: File,
    /// The temporary name, and the one that it will get; `None` for a device or a pipe.
    renaming: Option<(TempPath, PathBuf)>,
}

impl Replacement {
    /// Begins an empty one, and makes the folders above it.
    pub fn begin(path: &Path) -> Result<Replacement, FileError> {
        Replacement::open(path).map_err(FileError::new("write", path))
    }

    /// Begins one with these bytes.
    pub fn with_content(path: &Path, bytes: &[u8]) -> Result<Replacement, FileError> {
        let replacement = Replacement::begin(path)?;
        replacement.file().write_all(bytes).map_err(FileError::new("write", path))?;
        Ok(replacement)
    }

    fn open(path: &Path) -> io::Result<Replacement> {
        let earlier = fs::metadata(path).ok();
        if earlier.as_ref().is_some_and(|earlier| !earlier.is_file()) {
            let file = File::options().write(true).open(path)?;
            return Ok(Replacement { path: path.to_owned(), file, renaming: None });
        }

        let place = target_of(path)?;
        let (file, partial) = partial_beside(&place)?.into_parts();
        if let Some(earlier) = earlier {
            // Only root may give a file away, and the content matters more than its owner.
            #[cfg(unix)]
            {
                use std::os::unix::fs::{MetadataExt, fchown};
                let _ = fchown(&file, None, Some(earlier.gid()));
                let _ = fchown(&file, Some(earlier.uid()), None);
            }
            file.set_permissions(earlier.permissions())?;
        }
        Ok(Replacement { path: path.to_owned(), file, renaming: Some((partial, place)) })
    }

    /// The file to write to.
    pub fn file(&self) -> &File {
        &self.file
    }

    /// Gives the new content its place.
    pub fn finish(self) -> Result<(), FileError> {
        let Some((partial, place)) = self.renaming else { return Ok(()) };
        // Without this, a power failure could leave neither the earlier content nor the new one.
        let synced = if place.exists() { self.file.sync_all() } else { Ok(()) };
        drop(self.file);
        synced
            .and_then(|()| Ok(partial.persist(&place)?))
            .map_err(FileError::new("write", &self.path))
    }
}

/// Where the links at a path lead, also if nothing is there yet.
fn target_of(path: &Path) -> io::Result<PathBuf> {
    let mut place = path.to_owned();
    for _ in 0..LINKS_MAX {
        let Ok(target) = fs::read_link(&place) else { return Ok(place) };
        place.pop();
        place.push(target);
    }
    Err(io::Error::other("its links lead into a loop"))
}

/// A hidden file in the folder of `path`, which is made. Its name is random, since processes on two
/// machines may have the same id.
pub fn partial_beside(path: &Path) -> io::Result<NamedTempFile> {
    let folder =
        path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::create_dir_all(folder)?;
    // Made like any other file, so that it gets the usual permissions.
    tempfile::Builder::new()
        .prefix(PARTIAL)
        .rand_bytes(12)
        .make_in(folder, |path| File::create_new(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_replaced_and_nothing_else_is_left() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("a/b.txt");
        replace(&path, b"one").unwrap();
        replace(&path, b"two").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"two");
        assert_eq!(fs::read_dir(place.path().join("a")).unwrap().count(), 1);
    }

    #[cfg(unix)]
    #[test]
    fn a_file_keeps_its_mode_and_a_link_its_target() {
        use std::os::unix::fs::{PermissionsExt, symlink};

        let place = tempfile::tempdir().unwrap();
        let [private, link, dangling, circle] =
            ["private", "link", "dangling", "circle"].map(|name| place.path().join(name));
        fs::write(&private, "old").unwrap();
        fs::set_permissions(&private, fs::Permissions::from_mode(0o600)).unwrap();
        symlink("private", &link).unwrap();
        symlink("made", &dangling).unwrap();
        symlink("circle", &circle).unwrap();

        replace(&link, b"new").unwrap();
        assert!(link.is_symlink());
        assert_eq!(fs::read(&private).unwrap(), b"new");
        assert_eq!(private.metadata().unwrap().permissions().mode() & 0o777, 0o600);

        replace(&dangling, b"first").unwrap();
        assert_eq!(fs::read(place.path().join("made")).unwrap(), b"first");
        assert!(replace(&circle, b"").unwrap_err().to_string().contains("loop"));
    }

    #[test]
    fn a_replacement_that_is_dropped_changes_nothing() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("table.csv");
        replace(&path, b"old").unwrap();
        drop(Replacement::with_content(&path, b"half").unwrap());
        assert_eq!(fs::read(&path).unwrap(), b"old");
        assert_eq!(fs::read_dir(place.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_file_is_set_aside_under_a_name_that_is_free() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("a.lock");
        for (text, name) in [("one", "a.lock.old"), ("two", "a.lock.old-2")] {
            fs::write(&path, text).unwrap();
            assert_eq!(set_aside(&path).unwrap(), place.path().join(name));
            assert_eq!(fs::read_to_string(place.path().join(name)).unwrap(), text);
        }
    }

    #[test]
    fn a_folder_in_the_way_is_an_error_that_names_it_and_leaves_nothing() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("taken");
        fs::create_dir_all(path.join("inside")).unwrap();
        let error = replace(&path, b"one").unwrap_err().to_string();
        assert!(error.starts_with("cannot write ") && error.contains("taken"), "{error}");
        assert_eq!(fs::read_dir(place.path()).unwrap().count(), 1);
    }
}
