//! Finds the published files of real systems for tests.

use std::path::PathBuf;

/// The path of a file or folder, which must exist.
pub(crate) fn path(name: &str) -> PathBuf {
    let root = std::env::var("HMS_TEST_DATA").expect("HMS_TEST_DATA is set: see CONTRIBUTING.md");
    let path = PathBuf::from(root).join("systems").join(name);
    assert!(path.exists(), "{} is missing", path.display());
    path
}
