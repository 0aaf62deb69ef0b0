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
//!
//! # Running a server
//!
//! Tell [`Raft`] the time and what has happened, and carry out its effects in order. The last
//! snapshot and the log since then stay in memory.
//!
//! ```text
//! let mut raft = Raft::start(id, Settings::default(), streams, disk, now)?;
//! loop {
//!     // Whatever comes first: raft.tick(now) at raft.deadline(), raft.receive(now, message),
//!     // raft.persisted(now, ticket), raft.propose(now, commands) …
//!     while let Some(effect) = raft.poll() {
//!         match effect {
//!             Effect::Send(message) => network.send(message), // may get lost, late or repeated
//!             Effect::Persist(write) => disk.begin(write), // then raft.persisted(now, write.ticket)
//!             Effect::Restore(snapshot) => machine.load(&snapshot.data),
//!             Effect::Apply(entries) => machine.apply(entries),
//!             Effect::Read(number) => machine.answer(number),
//!             Effect::ReadLost(number) => clients.ask_again(number),
//!         }
//!     }
//! }
//! ```
//!
//! `disk` is a [`Durable`], the state that a server must find again after a crash:
//!
//! | the server | starts with |
//! |---|---|
//! | founds the group | [`Durable::founder`] |
//! | is new, with an id that was never used | [`Durable::unused`] |
//! | restarts | all its stored writes, replayed with [`Durable::apply`] |
//! | has lost its disk | [`Durable::empty`] |
//!
//! Store each write as one record with a checksum. If the last record is damaged, drop it, since a
//! crash interrupted that write. If any other is damaged, treat the disk as lost.
//!
//! # Lost disks
//!
//! A server that lost its disk has forgotten its votes, and could vote twice. It therefore neither
//! votes nor counts until a majority without it has committed its admission.
//!
//! For example, if one of three servers loses its disk, the other two admit it again. If two lose
//! theirs, no such majority is left, and the group stops for good.
//!
//! # Shared state
//!
//! [`store`] is a state machine for the log, with sessions, transactions, leases, locks, quotas,
//! watches and a service registry. Mind two things:
//!
//! - **Send commands in a session.** Without one, a command that a client sends again after a
//!   timeout can be applied twice.
//! - **Check a `Fence` at the locked resource.** For example, a client may pause, lose its lock to
//!   another client, and then continue to write. Only the resource can reject that write.
//!
//! # How it is tested
//!
//! A checker tests Raft's safety properties after every event. The store is checked for
//! linearizability under crashes, partitions and clock skew. A fuzzer draws groups, settings and
//! faults, and shrinks any run that fails.
//!
//! ```sh
//! hms swarm --seeds 100000
//! cargo run -p hms-raft --features mutants --example swarm -- 10000 0 all
//! cargo test --workspace --test libraries raft:: -- --include-ignored --show-output
//! ```
//!
//! The first command runs the fuzzer, and finds no violation. The second shows that the fuzzer
//! finds each of the 49 deliberate bugs in `src/raft/src/mutants.rs`. The third reproduces the
//! election times of the thesis (chapter 9) within 8 %, with calibrated disk writes. It also runs
//! the partial partitions of Omni-Paxos (EuroSys 2023). `docs/performance.md` has the library's
//! speed.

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
