//! Makes the fingerprint of the sources that decide the course of a search.

#[path = "../study/fingerprint.rs"]
mod fingerprint;

/// The analysis and the report come after the search.
const WITHOUT: [&str; 4] = ["tests", "tests.rs", "analysis", "report"];

fn main() -> Result<(), String> {
    fingerprint::emit((&["evolve", "settings"], &["src"], &WITHOUT), "hms-evolve")
}
