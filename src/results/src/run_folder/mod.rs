//! Results of a run on disk: Parquet tables, the texts that made them, and a manifest.
//!
//! A folder holds
//!
//! ```text
//! manifest.json      what was run, by which version, and every other file with size and BLAKE3 digest; written last
//! scenario.toml      as it was run, overrides included
//! stack.toml         with every default
//! files/             what the scenario refers to
//! chunks.bin         rolling hash after every 4,096 events, u64 little endian
//! runs.parquet  loads.parquet  latencies.parquet  incidents.parquet  series.parquet  events.parquet
//! reasons.parquet  slos.parquet  outages.parquet  alerts.parquet  changes.parquet
//! ```
//!
//! **Contract.** A new folder is written under a temporary name beside its place and renamed when it
//! is complete. In one that exists, all files are written first, and then renamed. Reading checks every size and digest,
//! so a folder that was cut off, by a crash of the machine or by a copy, is refused. Files are the
//! same, byte for byte, for the same inputs and version. Nothing is overwritten but older results.
//! Columns are defined in one place ([`Table::columns`]).

mod changes;
mod columns;
mod error;
mod frames;
mod integrity;
mod manifest;
mod parquet;
mod place;
mod read;
mod reasons;
mod schema;
mod trace;
mod upgrade;
mod write;

#[cfg(test)]
mod tests;

pub(crate) use changes::SET;
pub use columns::{Columns, Note};
pub use error::ResultsError;
pub use frames::events as trace_frame;
pub use frames::frame;
pub use integrity::{check_table, digest as file_digest};
pub use integrity::{decode, is_decoding};
pub use manifest::{Build, FileEntry, Manifest, SideFileEntry, TableEntry};
pub use parquet::{About, FrameWriter, write_frame};
pub use parquet::{Role, TableWriter};
pub use place::followed;
pub use place::{check_place, check_writable};
pub use read::is_within;
pub use read::{Results, read};
pub use reasons::{NamedReason, reasons_of};
pub use schema::{ColumnDefinition, ColumnKind, SCHEMA_VERSION, Table, reference};
pub use upgrade::with_later_columns;
pub use write::write;
pub use write::{Partial, edited_file};

/// Version of the folder's layout and of its manifest.
pub const FORMAT_VERSION: u32 = 1;

/// File name of the manifest.
pub const MANIFEST: &str = "manifest.json";

/// File name of the scenario.
pub const SCENARIO: &str = "scenario.toml";

/// File name of the stack configuration.
pub const STACK: &str = "stack.toml";

/// File name of the chunk hashes.
pub const CHUNKS: &str = "chunks.bin";

/// Folder of the files that a scenario refers to.
const SIDE_FILES: &str = "files";
