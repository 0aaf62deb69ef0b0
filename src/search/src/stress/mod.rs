//! Searches for faults that a stack does not survive: `hms stress SCENARIO`. The search of
//! `hms evolve` attacks its leader with the same faults.
//!
//! | module | job |
//! |---|---|
//! | `faults` | the faults of a scenario within a budget, their rules and their words |
//! | `exploration` | proposes faults, given how severe earlier ones were |
//! | `problem` | the inputs, checked before anything runs |
//! | `damage` | runs faults, and judges what they did against a run without faults |
//! | `shrink` | makes faults as few, weak and short as their damage allows |
//! | `boundary` | where recovery turns into collapse, over load and strength |
//! | `run` | a complete search |
//! | `result`, `files` | the result in words, and its folder |
//!
//! **Contract.** The result depends on the scenario, the stack, the seed, the budget, the number of
//! trials and the program, and not on threads.

mod boundary;
pub(crate) mod counter_cases;
mod damage;
pub(crate) mod exploration;
pub(crate) mod faults;
pub(crate) mod files;
mod problem;
mod result;
mod run;
mod shrink;

pub use boundary::{Boundary, BoundaryPoint};
pub use damage::Effect;
pub use faults::Budget;
pub use files::{BOUNDARY, check_folder, write};
pub use problem::{StressError, StressProblem};
pub use result::{Find, StressResult};
pub use run::stress;
