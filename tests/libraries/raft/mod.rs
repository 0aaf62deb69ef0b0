//! Tests of `hms-raft`.

mod crashed_leader;
mod elections;
mod network;
mod partial_cuts;
mod systems;
