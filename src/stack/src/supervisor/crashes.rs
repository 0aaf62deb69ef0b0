//! What the crash of a replica says about poison requests.
//!
//! A request that was alone at a crash is blamed for it, and a few are while most replicas are down.
//! Poison reaches all replicas, so it is taken for the cause of a crash loop only if nearly all crash.

use hms_machine::{AgentId, Duration, Instant};

use crate::beliefs::peers::{Peers, Standing};

/// For this long, a crash counts as evidence of poison.
const RECENT: Duration = Duration::from_secs(60);

/// Maximum number of requests blamed for one crash while fewer than half of the replicas are up.
/// Giving up the harmless ones then costs less than another crash.
const SUSPECTS_MAX: usize = 3;

/// How many requests may be blamed for the crash of one of these replicas.
pub(crate) fn suspects_max(crashed: AgentId, replicas: &[AgentId], peers: &Peers) -> usize {
    let is_up = |other: &&AgentId| **other != crashed && peers.standing(**other) != Standing::Out;
    let others_up = replicas.iter().filter(is_up).count();
    if others_up > 0 && 2 * others_up < replicas.len() { SUSPECTS_MAX } else { 1 }
}

/// Whether over four fifths of the replicas are down or have just crashed. If more stay up, the
/// others have faults of their own, and callers are better off without them.
pub(crate) fn are_widespread(replicas: &[AgentId], peers: &Peers, now: Instant) -> bool {
    let is_affected = |replica: &&AgentId| {
        peers.standing(**replica) == Standing::Out
            || peers.crashed_at(**replica).is_some_and(|at| now.saturating_since(at) < RECENT)
    };
    5 * replicas.iter().filter(is_affected).count() > 4 * replicas.len()
}
