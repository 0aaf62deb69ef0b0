//! Runs a scenario for real on this machine: the same [`hms_stack::Node`] as in the simulator,
//! driven by tokio.
//!
//! A service with one replica runs under load for one second. `examples/own_service` adds faults
//! and a [`Service`] of your own.
//!
//! ```standalone_crate
//! # #[cfg(target_os = "linux")]
//! fn main() -> Result<(), hms_live::LiveError> {
//!     use hms_live::{Limits, Program, RunSpec};
//!
//!     // Nodes and replicas are this program again. In them, `enter` does not return.
//!     hms_live::enter(&std::env::args_os().collect::<Vec<_>>(), |_| None);
//!
//!     let scenario = r#"
//!         version = 1
//!         run = { duration = "1s" }
//!         cluster = { nodes = 1 }
//!         service = [{ name = "api", replicas = 1, startup = "0s", work = "0.1ms" }]
//!         load = [{ service = "api", arrivals = "50/s" }]
//!     "#;
//!     let spec = RunSpec { scenario: scenario.to_owned(), seed: 1, ..RunSpec::default() };
//!     let run = hms_live::run(&spec, &Program::current()?, &Limits::default(), &mut |_| true)?;
//!
//!     assert!(run.outcome.recorder.series.iter().any(|row| row.requests.succeeded > 0));
//!     Ok(())
//! }
//! # #[cfg(not(target_os = "linux"))]
//! # fn main() {}
//! ```
//!
//! [`run`] starts a process for each node, and each node starts a process for each of its agents.
//! All of them are the calling program, which therefore begins with [`enter`]. Nodes record what
//! they see. Afterwards these records become the trace and the series of a simulated run, and the
//! same checkers judge them.
//!
//! The crate is empty on systems other than Linux, which cannot end a stopped process together with
//! its parent.
//!
//! # Your own service
//!
//! Implement [`Service`], and call [`enter`] at the start of `main`. Within a request,
//! `Request::call` calls another service with the stack's balancing, breakers and retries.
//! `Request::append` replicates a write.
//!
//! A request keeps its worker during that replication, so simulate such a service with
//! `state.release_workers = false`. Faults that change a host's speed do not slow your code down.
//!
//! # Differences from the simulator
//!
//! - All hosts share the machine's cores and disk. Stated cores, disk speeds and memory are not
//!   imposed, and a replica uses at most one core.
//! - There is no sidecar at the callee and no shared proxy. Probes need no worker, no request is
//!   cancelled, and writes executed twice are not counted.
//! - A killed host keeps its unflushed writes. Journals are not compacted, so a moved replica
//!   replays all of its journal.
//! - A node's CPU time includes transport, disk and recording, and is split among components by
//!   their inputs.
//! - Network delays below 1 ms are not imposed, and clock faults shift only the stack's clock.
//! - A change has no dry run, since a cluster cannot be forked.
//! - Hosts do not report a lack of cores, so `shedding.cpu_margin` does not act.
#![cfg(target_os = "linux")]
// A build of the whole workspace takes the unit tests from `tests/libraries`. A plain `cfg` would
// hide the examples from rustdoc too.
#![cfg_attr(all(test, feature = "unit-tests-elsewhere", not(rust_analyzer)), cfg(false))]

mod agent;
mod child;
mod cluster;
mod collect;
mod control;
mod error;
mod limits;
mod measurements;
mod node;
mod observation;
mod spec;
mod system;
mod wire;

pub use agent::{Answer, Failed, Request, Service, Services};
pub use child::enter;
pub use cluster::{run, run_with_alerts};
pub use collect::LiveRun;
pub use error::LiveError;
pub use limits::{Capacity, Limits, check};
pub use measurements::{Measurements, Setting};
pub use spec::{Program, RunSpec};
