//! What a search may change: one for `hms evolve` and for the plans of a running stack.
//!
//! A [`space::Space`] has a gene for each setting in each place where it can act and is not `fixed`.

pub mod attempts;
pub mod dial;
pub mod difference;
mod gene;
mod groups;
mod overlaps;
pub mod policies;
mod scopes;
pub mod space;
pub mod traced;
pub mod unseen_load;
mod words;
mod workloads;

pub use words::scoped_text;
pub use workloads::{LONG_READINESS_DELAY, served};
