//! The manifest of a results folder: what was run, by what, and every file with its size and
//! digest. It is written last, so that a folder that has one was whole.

use serde::{Deserialize, Serialize};

/// The text of `manifest.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Manifest {
    /// [`super::FORMAT_VERSION`] when it was written.
    pub format_version: u32,
    /// [`super::SCHEMA_VERSION`] when it was written.
    pub schema_version: u32,
    /// Version of hms.
    pub hms_version: String,
    /// Commit from which that hms was built; null if unknown.
    pub commit: Option<String>,
    /// Digest of scenario, side files, stack and seed.
    pub run_id: String,
    /// Name of the scenario.
    pub scenario: String,
    /// Seed of every draw.
    pub seed: u64,
    /// The same as text, for readers of JSON that round large numbers. Empty in folders of earlier
    /// releases.
    #[serde(default)]
    pub seed_text: String,
    /// Whether real processes have made the run; left out for a simulated one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub live: bool,
    /// `changes` or `full`.
    pub detail: String,
    /// Hash over every dispatched event, 16 hexadecimal digits.
    pub trace_hash: String,
    /// Events dispatched.
    pub events: u64,
    /// Events per hash in `chunks.bin`, which holds the rolling hash after each chunk (u64, little
    /// endian).
    pub chunk_events: u64,
    /// Simulated time from start to end, ns.
    pub simulated_ns: u64,
    /// Faults that began.
    pub incidents: u64,
    /// The scenario as it was run, overrides included; equal to `scenario.toml`.
    pub scenario_text: String,
    /// The stack configuration with every default; equal to `stack.toml`.
    pub stack_text: String,
    /// The files that the scenario refers to.
    pub side_files: Vec<SideFileEntry>,
    /// The tables.
    pub tables: Vec<TableEntry>,
    /// Every file of the folder but this one.
    pub files: Vec<FileEntry>,
}

impl Manifest {
    /// Reads its text, in which a tool may have rounded the seed.
    pub(super) fn parse(text: &str) -> serde_json::Result<Manifest> {
        let mut object = serde_json::from_str(text)?;
        hms_inputs::seeds::restore(&mut object)?;
        serde_json::from_value(object)
    }

    /// The program that made the run.
    pub fn build(&self) -> Build {
        Build { version: self.hms_version.clone(), commit: self.commit.clone() }
    }

    /// Every path that it names.
    pub(super) fn paths(&self) -> impl Iterator<Item = &str> {
        let sides = self.side_files.iter().map(|entry| &entry.path);
        let tables = self.tables.iter().map(|entry| &entry.path);
        sides.chain(tables).chain(self.files.iter().map(|entry| &entry.path)).map(String::as_str)
    }
}

/// A file that the scenario refers to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SideFileEntry {
    /// The name by which the scenario refers to it.
    pub name: String,
    /// Its path in the folder.
    pub path: String,
}

/// A table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TableEntry {
    /// Its name.
    pub name: String,
    /// Its path in the folder.
    pub path: String,
    /// How many rows it has.
    pub rows: u64,
    /// By which columns they are sorted.
    pub sorted_by: Vec<String>,
}

/// A file of the folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileEntry {
    /// Its path in the folder.
    pub path: String,
    /// Size.
    pub bytes: u64,
    /// BLAKE3 digest, hexadecimal.
    pub blake3: String,
}

/// What built the program, as far as the caller knows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Build {
    /// Version of hms.
    pub version: String,
    /// Commit.
    pub commit: Option<String>,
}

impl Default for Build {
    fn default() -> Self {
        Build { version: env!("CARGO_PKG_VERSION").to_owned(), commit: None }
    }
}

impl std::fmt::Display for Build {
    /// As `hms --version` prints it. Both parts may come from a stranger's manifest.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "hms {}", self.version.escape_debug())?;
        self.commit.iter().try_for_each(|commit| write!(f, " ({})", commit.escape_debug()))
    }
}
