//! The replicas that all callers avoid. Each node tells the leader which of its breakers are open,
//! and a replica is avoided from when `coordination.callers` nodes name it until none does.

use std::sync::Arc;

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{AgentId, Duration, Instant, NodeId};

use super::Command;

/// Callers repeat after this time which breakers are open.
const REPEAT: Duration = Duration::from_secs(1);
/// What a caller says about breakers counts for this long, so that one lost message does not
/// matter.
const STALE: Duration = Duration::from_millis(2500);
/// Breakers are looked at again after this.
const LOOK_AGAIN: Duration = Duration::from_millis(200);

pub(super) type Replicas = Arc<SortedSet<AgentId>>;

/// What a caller has last said about its breakers.
#[derive(Clone, Debug, Default)]
pub(crate) struct OpenBreakers {
    reported: Replicas,
    repeat_at: Instant,
    look_at: Instant,
}

impl OpenBreakers {
    /// The replicas behind `open` breakers, if they have changed or it is time to repeat them.
    pub(crate) fn report(
        &mut self,
        all_closed: bool,
        open: impl FnOnce() -> SortedSet<AgentId>,
        now: Instant,
    ) -> Option<Replicas> {
        if (all_closed && self.reported.is_empty()) || self.look_at > now {
            return None;
        }
        self.look_at = now.saturating_add(LOOK_AGAIN);
        let open = open();
        if open == *self.reported && (open.is_empty() || self.repeat_at > now) {
            return None;
        }
        self.reported = Arc::new(open);
        self.repeat_at = now.saturating_add(REPEAT);
        Some(Arc::clone(&self.reported))
    }
}

/// What callers have told a leader.
#[derive(Clone, Debug)]
pub(super) struct BreakerReports {
    since: Instant,
    by_caller: SortedMap<NodeId, (Instant, Replicas)>,
}

impl BreakerReports {
    pub(super) fn new(now: Instant) -> Self {
        BreakerReports { since: now, by_caller: SortedMap::new() }
    }

    pub(super) fn add(&mut self, caller: NodeId, open: Replicas, now: Instant) {
        self.by_caller.insert(caller, (now, open));
    }

    /// Commands that bring the `avoided` replicas in line with what callers say.
    pub(super) fn verdicts(
        &self,
        avoided: &SortedSet<AgentId>,
        callers: u32,
        now: Instant,
    ) -> Vec<Command> {
        let mut named: SortedMap<AgentId, u32> = SortedMap::new();
        let fresh = self.by_caller.values().filter(|(at, _)| now.saturating_since(*at) < STALE);
        fresh
            .flat_map(|(_, agents)| agents.iter())
            .for_each(|agent| *named.entry(*agent).or_default() += 1);
        let worse =
            named.iter().filter(|(agent, number)| **number >= callers && !avoided.contains(agent));
        // A new leader has to hear all callers first.
        let has_all_reports = now.saturating_since(self.since) >= STALE;
        let better = avoided.iter().filter(|agent| has_all_reports && !named.contains_key(agent));
        let worse = worse.map(|(agent, _)| Command::Avoid { agent: *agent, avoid: true });
        worse.chain(better.map(|agent| Command::Avoid { agent: *agent, avoid: false })).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_is_avoided_from_enough_reports_until_none_is_fresh() {
        let agent = AgentId(4);
        let named = Arc::new(SortedSet::from([agent]));
        let now = Instant::ZERO;
        let mut reports = BreakerReports::new(now);
        assert_eq!(reports.verdicts(&named, 2, now), [], "a new leader waits for reports");
        reports.add(NodeId(0), Arc::clone(&named), now);
        assert_eq!(reports.verdicts(&SortedSet::new(), 2, now), []);
        let now = now + REPEAT;
        reports.add(NodeId(1), Arc::clone(&named), now);
        let avoid = |avoid| [Command::Avoid { agent, avoid }];
        assert_eq!(reports.verdicts(&SortedSet::new(), 2, now), avoid(true));
        assert_eq!(reports.verdicts(&named, 2, Instant::ZERO + STALE), []);
        assert_eq!(reports.verdicts(&named, 2, now + STALE), avoid(false));
    }
}
