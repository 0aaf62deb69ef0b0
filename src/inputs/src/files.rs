//! Single files, written completely or not at all.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use thiserror::Error;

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

/// Writes `bytes` to `path`, whose folders are made: first under a temporary name beside it, which
/// is then renamed. What was there before is replaced, and left as it was on an error.
pub fn replace(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    replace_all(&[(path, bytes)])
}

/// As [`replace`], for files that belong together. None is renamed before all are written, so a
/// full disk leaves them all as they were.
pub fn replace_all(files: &[(&Path, &[u8])]) -> Result<(), FileError> {
    let partials: Vec<PathBuf> =
        files.iter().map(|(path, _)| partial_path(path)).collect::<Result<_, _>>()?;
    let result = write_and_rename(files, &partials);
    if result.is_err() {
        for partial in &partials {
            // The first error is the one to report.
            let _ = fs::remove_file(partial);
        }
    }
    result
}

fn write_and_rename(files: &[(&Path, &[u8])], partials: &[PathBuf]) -> Result<(), FileError> {
    for ((path, bytes), partial) in files.iter().zip(partials) {
        fs::write(partial, bytes).map_err(FileError::new("write", path))?;
    }
    for ((path, _), partial) in files.iter().zip(partials) {
        fs::rename(partial, path).map_err(FileError::new("write", path))?;
    }
    Ok(())
}

/// A temporary name beside `path`, whose folders are made.
fn partial_path(path: &Path) -> Result<PathBuf, FileError> {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let folder =
        path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::create_dir_all(folder).map_err(FileError::new("make", folder))?;
    let name = path.file_name().map_or_else(|| "file".into(), |name| name.to_string_lossy());
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    Ok(folder.join(format!(".{name}.partial-{}-{count}", std::process::id())))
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
