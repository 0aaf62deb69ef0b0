//! Makes the fingerprint of the sources that decide the result of a trial.

mod fingerprint;

/// The crates that a trial is made of.
const CRATES: [&str; 13] = [
    "machine", "dataset", "scenario", "raft", "rollout", "metrics", "evolve", "script", "stack",
    "settings", "sim", "trial", "inputs",
];

/// The files of this crate that decide what a trial is, and what is kept of it.
const OWN_FILES: [&str; 6] = [
    "src/trials.rs",
    "src/outcomes/reading.rs",
    "src/outcomes/size.rs",
    "src/outcomes/reuse/footprint.rs",
    "src/outcomes/reuse/profile.rs",
    "src/outcomes/reuse/rules.rs",
];

fn main() -> Result<(), String> {
    fingerprint::emit((&CRATES, &OWN_FILES, &["tests", "tests.rs"]), "hms-trial")
}
