//! Registers to which every value is written once, after Gibbons and Korach ("Testing shared
//! memories", 1997).
//!
//! A value's write and its reads form a *cluster*. If one of them returned before another was
//! called, the register had the value from the first return to the last call: that is a *forward*
//! zone, and no two of these may overlap. Otherwise all of them were under way at once between the
//! last call and the first return, a *backward* zone: the value may have come and gone at any
//! instant there, but not within the forward zone of another.

use std::fmt::Debug;

use hms_machine::sort::SharedSort;

use super::{Operation, Register, decide};

/// What happened to one value. Times are shifted by 1, as the register began without a value at
/// time 0.
struct Cluster {
    /// When its write was called.
    written: u64,
    first_return: u64,
    last_call: u64,
}

/// Whether the history of a register is linearizable.
pub fn is_register<V: Clone + Ord + Debug>(history: &[Operation<Register<V>>]) -> bool {
    decide_register(history, usize::MAX).expect("no history has so many states")
}

/// Whether the history of a register is linearizable; `None` if that is not decided after trying
/// `states_max` states.
pub fn decide_register<V: Clone + Ord + Debug>(
    history: &[Operation<Register<V>>],
    states_max: usize,
) -> Option<bool> {
    match clusters(history) {
        Some(clusters) => Some(clusters.is_some_and(fit_together)),
        None => decide(history, states_max),
    }
}

/// `None` if a value was written twice, or swapped; `Some(None)` if one was read that nobody had
/// written.
fn clusters<V: Ord>(history: &[Operation<Register<V>>]) -> Option<Option<Vec<Cluster>>> {
    const NEVER: u64 = u64::MAX;
    // By value, the write before the reads.
    let mut parts: Vec<(Option<&V>, bool, u64, u64)> = Vec::with_capacity(history.len() + 1);
    parts.push((None, false, 0, 0));
    for Operation { action, called, returned } in history {
        let end = returned.map_or(NEVER, |returned| returned + 1);
        match action {
            // A read without an answer says nothing.
            Register::Read(_) if returned.is_none() => {}
            Register::Read(value) => parts.push((value.as_ref(), true, called + 1, end)),
            Register::Write(value) => parts.push((Some(value), false, called + 1, end)),
            Register::Swap { .. } => return None,
        }
    }
    parts.shared_sort();
    let mut clusters: Vec<Cluster> = Vec::new();
    let mut unwritten = false;
    for cluster in parts.chunk_by(|one, other| one.0 == other.0) {
        if cluster.iter().filter(|(_, is_read, _, _)| !is_read).count() > 1 {
            return None;
        }
        let (_, is_read, written, _) = cluster[0];
        unwritten |= is_read;
        let first_return = cluster.iter().map(|part| part.3).min().unwrap_or(NEVER);
        let last_call = cluster.iter().map(|part| part.2).max().unwrap_or(0);
        // A write that nobody saw, and of which nobody knows whether it took effect, did not.
        if first_return < NEVER {
            clusters.push(Cluster { written, first_return, last_call });
        }
    }
    Some((!unwritten).then_some(clusters))
}

fn fit_together(clusters: Vec<Cluster>) -> bool {
    // A value is not read before it is written.
    if clusters.iter().any(|cluster| cluster.first_return < cluster.written) {
        return false;
    }
    let (mut forward, backward): (Vec<Cluster>, Vec<Cluster>) =
        clusters.into_iter().partition(|cluster| cluster.first_return < cluster.last_call);
    forward.sort_unstable_by_key(|cluster| cluster.first_return);
    let are_apart = forward.windows(2).all(|pair| pair[0].last_call < pair[1].first_return);
    let is_free = |cluster: &Cluster| {
        let after = forward.partition_point(|other| other.first_return < cluster.last_call);
        after == 0 || forward[after - 1].last_call < cluster.first_return
    };
    are_apart && backward.iter().all(is_free)
}
