//! Turns a node's calls into readings for the checks: each replica's outcomes, and its latency
//! beside that of its peers.
//!
//! Only replicas of a service in the same zone are compared, because calls to another zone take
//! longer anyway. Where a zone has too few replicas of a service (`checks.peers_min`), there is no
//! comparison. Latencies of a replica on one host say nothing about it on another.

use hms_machine::sorted::SortedSet;
use hms_machine::{AgentId, CallOutcome, Duration, Instant, NodeId, ServiceId};

use super::{CheckConfiguration, PeerGroup, Reading, Subject};
use crate::collections::VecMap;

/// Replicas of a service in a zone.
type Key = (ServiceId, u32);

/// A replica, and where it runs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CalledReplica {
    pub(crate) agent: AgentId,
    pub(crate) service: ServiceId,
    pub(crate) node: NodeId,
    pub(crate) zone: u32,
}

/// What this node's calls have seen.
#[derive(Clone, Debug, Default)]
pub(crate) struct CallSamples {
    groups: VecMap<Key, PeerGroup>,
    /// In which group an agent is, and on which host.
    places: VecMap<AgentId, (Key, NodeId)>,
    /// Agents with new data to compare.
    new: SortedSet<AgentId>,
    /// Attempts that have succeeded and failed since they were last read.
    outcomes: VecMap<AgentId, (u32, u32)>,
    /// The replicas that have any.
    counted: Vec<AgentId>,
}

impl CallSamples {
    /// Counts the outcome of an attempt.
    #[inline]
    pub(crate) fn count(&mut self, replica: AgentId, outcome: CallOutcome) {
        let (succeeded, failed) = self.outcomes.get_or_default(replica);
        if *succeeded == 0 && *failed == 0 {
            self.counted.push(replica);
        }
        *if outcome == CallOutcome::Ok { succeeded } else { failed } += 1;
    }

    /// Attempts that succeeded and that failed since the last call of this function, by replica.
    pub(crate) fn outcomes(&mut self) -> Vec<(AgentId, u32, u32)> {
        self.counted.sort_unstable();
        let take = |replica| {
            let (succeeded, failed) = std::mem::take(self.outcomes.get_or_default(replica));
            (replica, succeeded, failed)
        };
        self.counted.drain(..).map(take).collect()
    }

    /// Takes the latency of an attempt.
    pub(crate) fn ended(
        &mut self,
        CalledReplica { agent, service, node, zone }: CalledReplica,
        (ending, elapsed): (CallOutcome, Duration),
        configuration: &CheckConfiguration,
        now: Instant,
    ) {
        // A call that was given up took at least this long; the duration of an error says nothing
        // about the work.
        if !configuration.enabled || !matches!(ending, CallOutcome::Ok | CallOutcome::TimedOut) {
            return;
        }
        let (key, subject) = ((service, zone), Subject::Peer(agent));
        let before = self.places.insert(agent, (key, node)).filter(|before| *before != (key, node));
        if let Some(group) = before.and_then(|(key, _)| self.groups.get_mut(&key)) {
            group.forget(subject);
        }
        let group = self.groups.get_or_insert_with(key, || PeerGroup::new(configuration));
        if group.observe(subject, elapsed, now) {
            self.new.insert(agent);
        }
    }

    /// Forgets the latencies of an agent.
    pub(crate) fn forget(&mut self, agent: AgentId) {
        if let Some(group) = self.places.get(&agent).and_then(|(key, _)| self.groups.get_mut(key)) {
            group.forget(Subject::Peer(agent));
        }
    }

    /// Comparisons of the agents with new data since the last call of this function.
    pub(crate) fn readings(&mut self, now: Instant) -> Vec<(AgentId, Reading)> {
        if self.new.is_empty() {
            return Vec::new();
        }
        let new = std::mem::take(&mut self.new);
        let compared = |agent: AgentId| {
            let (key, _) = self.places.get(&agent)?;
            Some((agent, self.groups.get(key)?.compare(Subject::Peer(agent), now)?))
        };
        new.into_iter().filter_map(compared).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SERVICE: ServiceId = ServiceId(0);

    fn call(
        seen: &mut CallSamples,
        agent: u32,
        (node, zone): (u32, u32),
        millis: u64,
        ending: CallOutcome,
    ) {
        let configuration = CheckConfiguration { peer_samples: 1, ..CheckConfiguration::default() };
        let callee =
            CalledReplica { agent: AgentId(agent), service: SERVICE, node: NodeId(node), zone };
        seen.ended(callee, (ending, Duration::from_millis(millis)), &configuration, Instant::ZERO);
    }

    #[test]
    fn replicas_are_compared_with_those_of_their_zone_and_once() {
        let mut seen = CallSamples::default();
        for (agent, zone, millis) in
            [(0, 0, 1), (1, 0, 1), (2, 1, 9), (3, 1, 10), (4, 1, 11), (5, 2, 100)]
        {
            call(&mut seen, agent, (agent, zone), millis, CallOutcome::Ok);
        }
        let ms = Duration::from_millis;
        let comparison = |own, others, peers| Reading::Comparison { own: ms(own), others, peers };
        let expected = [
            (AgentId(0), comparison(1, ms(1), 1)),
            (AgentId(1), comparison(1, ms(1), 1)),
            (AgentId(2), comparison(9, Duration::from_micros(10_500), 2)),
            (AgentId(3), comparison(10, ms(10), 2)),
            (AgentId(4), comparison(11, Duration::from_micros(9_500), 2)),
        ];
        assert_eq!(seen.readings(Instant::ZERO), expected);
        assert_eq!(seen.readings(Instant::ZERO), []);
    }

    #[test]
    fn what_was_seen_of_a_replica_on_another_host_is_forgotten_and_errors_are_no_measure() {
        let mut seen = CallSamples::default();
        call(&mut seen, 0, (0, 0), 1, CallOutcome::Ok);
        call(&mut seen, 1, (1, 0), 1, CallOutcome::Error);
        assert_eq!(seen.readings(Instant::ZERO), [], "nobody to compare with");
        call(&mut seen, 1, (1, 0), 1, CallOutcome::TimedOut);
        call(&mut seen, 0, (5, 1), 9, CallOutcome::Ok);
        assert_eq!(seen.readings(Instant::ZERO), [], "they are in different zones now");
    }
}
