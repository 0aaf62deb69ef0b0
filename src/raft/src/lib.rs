//! Raft consensus: a group of servers that agrees on a log, as long as a majority of them works and
//! reaches each other.
//!
//! Three servers elect a leader and commit a command. [`Group`](testing::group::Group) keeps their
//! network and disks in memory:
//!
//! ```standalone_crate
//! use hms_machine::{Duration, Instant, NodeId, Seed};
//! use hms_raft::testing::group::Group;
//! use hms_raft::{Configuration, Role, Settings};
//!
//! let servers = [NodeId(0), NodeId(1), NodeId(2)];
//! let voters = Configuration::of(servers);
//! let mut now = Instant::ZERO;
//! let mut group = Group::new(Settings::default(), Seed(1), &voters, now)?;
//!
//! let mut proposed = None;
//! for _ in 0..1_000 {
//!     // The owner brings the time, the confirmations of the disk and the messages.
//!     now = now + Duration::from_millis(10);
//!     for id in servers {
//!         group.call(id, |server| server.tick(now));
//!         group.sync(id, now, group.servers()[&id].writes.len());
//!     }
//!     while let Some(message) = group.sent.pop_front() {
//!         group.call(message.to, |server| server.receive(now, message));
//!     }
//!
//!     let is_leader = |id: &NodeId| group.raft(*id).unwrap().role() == Role::Leader;
//!     if let Some(leader) = servers.into_iter().find(is_leader) && proposed.is_none() {
//!         proposed = group.call(leader, |server| server.propose(now, ["x = 1".to_owned()]));
//!     }
//! }
//!
//! let position = proposed.expect("a leader was elected")?;
//! assert!(servers.iter().all(|id| group.raft(*id).unwrap().commit() >= position.index));
//! assert!(group.violation().is_none());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! [`Raft`] is one server, as a state machine without input and output: its owner brings the time,
//! messages and confirmations of the disk, and carries out [`Effect`]s. The algorithm is that of
//! Ongaro and Ousterhout ("In search of an understandable consensus algorithm", 2014; *Raft* in
//! comments) and of Ongaro's thesis (2014; *thesis*), with pre-vote, check-quorum, joint consensus,
//! learners, handover, snapshots in chunks, ReadIndex and leases. A server whose disk was lost may
//! come back under its name; see [`Ballot::newcomer`].
//!
//! The crate is deterministic: it has no clock, thread, file, socket or environment.
//!
//! Snapshots travel one chunk at a time. A removed server is not told and keeps campaigning, which
//! is harmless with check-quorum. Two features are off by default: lease reads, which trust clock
//! rates, and relays, which route messages to a silent server through others.

// A build of the whole workspace takes the unit tests from `tests/libraries`. A plain `cfg` would
// hide the examples from rustdoc too.
#![cfg_attr(all(test, feature = "unit-tests-elsewhere", not(rust_analyzer)), cfg(false))]

pub mod advice;
pub mod configuration;
mod durable;
mod entry;
pub mod failover;
mod log;
mod message;
#[cfg_attr(
    not(any(test, feature = "mutants")),
    expect(
        dead_code,
        unreachable_pub,
        reason = "nobody outside can name a mistake without the feature"
    )
)]
mod mutants;
mod node;
pub mod presets;
pub mod quorum;
mod settings;
pub mod store;
pub mod testing;

pub use configuration::{Change, ChangeError, Configuration};
pub use durable::{Ballot, Durable, Snapshot, Write};
pub use entry::{Command, Entry, Index, Payload, Position, Term};
pub use log::Log;
pub use message::{Body, Campaign, Contact, Message, Outcome};
#[cfg(any(test, feature = "mutants"))]
pub use mutants::Mutant;
pub use node::{Effect, Raft, Refusal, Role};
pub use settings::{Conflict, Settings};
// Released paths.
#[doc(hidden)]
pub use testing::{group, linearizability, script, swarm};
