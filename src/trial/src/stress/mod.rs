//! The faults of a stress test, and those of them that punish a change.

pub mod counter_cases;
pub mod faults;
