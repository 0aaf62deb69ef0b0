//! Policies of the health part on data from the field.
//!
//! The data are looked for in the folder that `HMS_DATASETS` names, else in `../shared/datasets`
//! beside the workspace; a test without its data says so and passes.

mod nab;
mod perseus;

use std::path::{Path, PathBuf};

/// The folder of a data set, if it is there.
fn folder(name: &str) -> Option<PathBuf> {
    let beside = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/datasets");
    let folder = std::env::var("HMS_DATASETS").map_or_else(|_| beside(), PathBuf::from).join(name);
    if !folder.is_dir() {
        println!("skipped: {} is not there", folder.display());
        return None;
    }
    Some(folder)
}
