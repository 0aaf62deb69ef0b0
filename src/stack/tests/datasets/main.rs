//! Policies of the health part on data from the field.

#![expect(
    clippy::unwrap_used,
    reason = "a test ends at the first thing that is not as it should be"
)]
#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "these tests read files; the crate does not"
)]

mod nab;
mod perseus;

use std::path::PathBuf;

/// The folder of a published data set.
fn folder(name: &str) -> PathBuf {
    let root = std::env::var("HMS_TEST_DATA").expect("HMS_TEST_DATA is set: see CONTRIBUTING.md");
    let path = PathBuf::from(root).join("datasets").join(name);
    assert!(path.exists(), "{} is missing", path.display());
    path
}
