//! The paths of a diff. `git apply` takes none that is absolute, has `..`, or follows a link.
//!
//! Paths in the diff begin in the working folder, so `git apply` and `patch -p1` take it there,
//! with or without a repository. Links are followed. If a file lies outside, the paths begin in the
//! innermost folder that has all changed files, and the command names that folder.

use std::fs;
use std::path::{Path, PathBuf};

use hms_interop::error::BadInput;
use hms_interop::patch::FileChange;
use hms_interop::source::Source;
use hms_machine::sorted::SortedSet;

use crate::import::files::{bad, read_source};
use crate::import::layout::{canonical, file_name, folder_of};

/// Renames the files to their paths from the working folder. If one lies outside, the paths begin
/// in the innermost folder that has them all, which is returned. With `from_repository`, the
/// root of their repository comes before both.
pub(super) fn make_relative(
    files: &mut [FileChange],
    from_repository: bool,
) -> Result<Option<PathBuf>, BadInput> {
    files.iter_mut().for_each(restore_mark);
    let paths: Vec<PathBuf> = files.iter().map(real_path).collect::<Result<_, _>>()?;
    let has_all = |folder: &Path| paths.iter().all(|path| path.starts_with(folder));
    let mut above = paths.iter().take(1).flat_map(|path| path.ancestors());
    let repository =
        above.find(|folder| from_repository && has_all(folder) && folder.join(".git").exists());
    let working =
        fs::canonicalize(".").ok().filter(|folder| repository.is_none() && has_all(folder));
    let common = || {
        let folder = paths.first()?.ancestors().skip(1).find(|folder| has_all(folder))?;
        Some(folder.to_owned())
    };
    let root =
        repository.map(Path::to_owned).or(working.clone()).or_else(common).unwrap_or_default();
    for (file, path) in files.iter_mut().zip(&paths) {
        let parts = path.trim_prefix(&root).iter();
        file.name = parts.map(|part| part.to_string_lossy()).collect::<Vec<_>>().join("/");
    }
    Ok(working.is_none().then_some(root))
}

/// The files in the folder of `file` that have more than comments, and are not among the `read`. One
/// that cannot be read has no text.
pub(super) fn others_beside(file: &str, read: &[Source]) -> Vec<Source> {
    let read: SortedSet<PathBuf> =
        read.iter().map(|source| canonical(Path::new(&source.name))).collect();
    let is_code = |line: &str| !line.trim().is_empty() && !line.trim().starts_with('#');
    let with_code = |path: PathBuf| match read_source(&path) {
        Ok(source) => source.text.lines().any(is_code).then_some(source),
        Err(_) => Some(Source { name: path.display().to_string(), text: String::new() }),
    };

    let entries = fs::read_dir(folder_of(Path::new(file))).into_iter().flatten().flatten();
    let paths: SortedSet<PathBuf> = entries.map(|entry| entry.path()).collect();
    let others = paths
        .into_iter()
        .filter(|path| !file_name(path).starts_with('.') && !read.contains(&canonical(path)));
    others.filter(|path| path.is_file()).filter_map(with_code).collect()
}

/// Gives both texts the byte-order mark that the file has, since a diff must match its bytes.
fn restore_mark(file: &mut FileChange) {
    const MARK: &str = "\u{feff}";
    let path = Path::new(&file.name);
    if let Some(before) = &mut file.before
        && path.is_file()
        && fs::read(path).is_ok_and(|bytes| bytes.starts_with(MARK.as_bytes()))
    {
        before.insert_str(0, MARK);
        file.after.insert_str(0, MARK);
    }
}

/// Where a file is, or will be, without links.
fn real_path(file: &FileChange) -> Result<PathBuf, BadInput> {
    let path = Path::new(&file.name);
    let unfit = || {
        let cause = "a diff cannot change it: it is packed, a pipe, or not in UTF-8";
        bad(&file.name, cause, "save it as a plain file in UTF-8, and name that")
    };
    let Some(before) = &file.before else {
        if path.symlink_metadata().is_ok() {
            let cause = "the export adds a file of this name, but there is one";
            return Err(bad(&file.name, cause, "name it with --patch too, or rename it"));
        }
        let folder = fs::canonicalize(path.with_file_name(".")).map_err(|_| unfit())?;
        return Ok(folder.join(path.file_name().unwrap_or_default()));
    };
    if !path.is_file() || !fs::read(path).is_ok_and(|bytes| bytes == before.as_bytes()) {
        return Err(unfit());
    }
    fs::canonicalize(path).map_err(|_| unfit())
}
