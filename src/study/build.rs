//! Makes the fingerprint of the sources that decide the result of a trial.

mod fingerprint;

/// The crates that a trial is made of.
const CRATES: [&str; 13] = [
    "machine", "dataset", "scenario", "raft", "rollout", "metrics", "evolve", "script", "stack",
    "settings", "sim", "trial", "inputs",
];

fn main() -> Result<(), String> {
    fingerprint::emit((&CRATES, &["src/trials.rs"], &["tests", "tests.rs"]), "hms-trial")
}
