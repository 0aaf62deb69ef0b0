//! The files of a search: what it writes for people and programs, and how they are read again.

pub(crate) mod about;
pub mod charts;
pub(crate) mod columns;
mod edits;
pub(crate) mod files;
pub mod folder;
pub(crate) mod launch;
pub mod listing;
pub(crate) mod recommendation;
pub(crate) mod sections;
pub mod summary;
pub(crate) mod tables;
pub(crate) mod trial_table;
pub(crate) mod upgrade;
mod verdict_tables;
