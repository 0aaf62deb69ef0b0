//! The crate as its users see it: changes that are good and bad, and rollouts over hosts that fail.

mod changes;
mod releases;
mod sequences;
mod slow_parts;
mod world;
