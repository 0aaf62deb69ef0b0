//! The repository's scenarios, stack configurations, campaigns and data, which are part of the
//! command and of the app.

use std::fs;
use std::io;
use std::path::Path;

use crate::files;

/// The path of every built-in file, from the root of the repository, and its text.
pub static FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/built_in.rs"));

/// Writes them below `root` as written in the repository, so that they find each other. No reader
/// meets half a file.
///
/// # Errors
/// Those of writing.
pub fn unpack(root: &Path) -> io::Result<()> {
    for (path, text) in FILES {
        let place = root.join(path);
        if fs::read(&place).is_ok_and(|known| known == text.as_bytes()) {
            continue;
        }
        files::replace(&place, text.as_bytes()).map_err(|error| error.source)?;
    }
    Ok(())
}
