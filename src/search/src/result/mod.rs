//! The files of a search: what it writes for people and programs, and how they are read again.

pub(crate) mod about;
pub mod charts;
pub(crate) mod columns;
pub(crate) mod files;
pub(crate) mod first_format;
pub mod folder;
pub(crate) mod inheritance;
pub(crate) mod launch;
pub mod listing;
mod measured;
pub(crate) mod recommendation;
pub(crate) mod sections;
pub(crate) mod summarize;
pub mod summary;
pub(crate) mod tables;
mod verdict_tables;
