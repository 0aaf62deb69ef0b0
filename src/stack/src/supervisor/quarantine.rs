//! Quarantine of poison messages: requests that crash agents are not admitted again.
//!
//! When a process crashes, the requests that were in progress are suspected. A request that was in
//! progress at two crashes is quarantined; if it was the only one, a single crash is enough. A
//! request that gets a response in the meantime is cleared. This is the dead-letter rule of message
//! brokers (a bound on deliveries, as the `delivery-limit` of RabbitMQ's quorum queues), with
//! crashes counted instead of deliveries.
//!
//! A request is known by its trace id, which is the same for all its attempts, on whichever agent. A
//! caller enters a request that a host has blamed for a crash as if it had been the only one.
//!
//! Contract: at most `capacity` requests are remembered, the one seen longest ago gives way; a
//! suspicion is dropped `memory` after its last crash; a quarantine ends after `hold`, doubled each
//! time the request causes another crash. Then the request is admitted once more: a harmless one is
//! served and cleared, a harmful one is quarantined again at its next crash. A harmless request
//! that is in progress at two crashes caused by another one is quarantined as well, for one `hold`:
//! the two cannot be distinguished.

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{Duration, Instant};

use crate::tunables::{hours, mins, parameters, secs};

parameters! {
    /// Parameters of the quarantine of poison messages.
    pub struct QuarantineConfiguration("quarantine") {
        enabled: bool = switch(true),
            "Refuses requests that seem to crash the replicas that work on them; off: such a \
             request is retried and crashes one replica after the other.";
        deaths: u32 = integer(1, 100, 2),
            "Number of crashes during which a request must have been in progress before it is \
             refused. Fewer: fewer crashes, more harmless requests are refused.";
        deaths_alone: u32 = integer(1, 100, 1),
            "The same number for a request that was the only one in progress each time.";
        keep_capacity: bool = switch(true),
            "If over 80 % of a service's replicas are down or crashed within a minute, a crash \
             during a request resets the backoff and the limits on restarts; \
             off: frequent poison keeps all replicas in backoff.";
        hold: Duration = duration(secs(1), hours(24), mins(5)),
            "Time for which a request is refused; it doubles each time the request is quarantined \
             again.";
        memory: Duration = duration(secs(1), hours(24), mins(5)),
            "A request is no longer suspected this long after the last crash.";
        capacity: u32 = integer(1, 1_000_000, 4096),
            "Number of suspected requests that are remembered; beyond it the oldest is forgotten.";
    }
}

/// Whether a request may be handed to an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    /// Yes.
    Admit,
    /// The request is refused.
    Refuse,
}

/// The suspected requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Quarantines that began.
    pub quarantined: u64,
    /// Admissions refused.
    pub refused: u64,
    /// Suspected and formerly quarantined requests that got a response.
    pub cleared: u64,
    /// Suspicions dropped for their age.
    pub expired: u64,
    /// Requests forgotten for lack of room.
    pub evicted: u64,
}

/// The requests under suspicion.
#[derive(Clone, Debug, Default)]
pub struct Quarantine {
    suspects: SortedMap<u64, Suspect>,
    /// The same by the time of their last crash.
    by_age: SortedSet<(Instant, u64)>,
    counts: Counts,
}

#[derive(Clone, Copy, Debug)]
struct Suspect {
    deaths: u32,
    /// Crashes at which it was the only one.
    alone: u32,
    seen: Instant,
    /// Refused until then.
    until: Option<Instant>,
    /// Quarantines so far.
    terms: u32,
}

impl Quarantine {
    /// An agent's process has crashed while these requests were in progress. A process that was
    /// stopped on purpose does not count.
    pub fn died(
        &mut self,
        configuration: &QuarantineConfiguration,
        in_progress: &[u64],
        now: Instant,
    ) {
        if !configuration.enabled {
            return;
        }
        self.expire(configuration, now);
        let in_progress: SortedSet<_> = in_progress.iter().copied().collect();
        for id in &in_progress {
            self.blame(configuration, *id, in_progress.len() == 1, now);
        }
    }

    /// Whether the request may be handed to an agent.
    pub fn admit(&mut self, id: u64, now: Instant) -> Admission {
        let held = self.holds(id, now);
        self.counts.refused += u64::from(held);
        if held { Admission::Refuse } else { Admission::Admit }
    }

    /// Whether the request is quarantined at `now`.
    pub fn holds(&self, id: u64, now: Instant) -> bool {
        self.suspects.get(&id).and_then(|suspect| suspect.until).is_some_and(|until| now < until)
    }

    /// The request got a response, a success or an error: the agent has survived it.
    pub fn survived(&mut self, id: u64) {
        if !self.suspects.is_empty()
            && let Some(suspect) = self.suspects.remove(&id)
        {
            self.by_age.remove(&(suspect.seen, id));
            self.counts.cleared += 1;
        }
    }

    /// Requests remembered.
    pub fn remembered(&self) -> usize {
        self.suspects.len()
    }

    /// What happened so far.
    pub fn counts(&self) -> Counts {
        self.counts
    }

    fn blame(
        &mut self,
        configuration: &QuarantineConfiguration,
        id: u64,
        alone: bool,
        now: Instant,
    ) {
        let unknown = Suspect { deaths: 0, alone: 0, seen: now, until: None, terms: 0 };
        let mut suspect = self.suspects.get(&id).copied().unwrap_or(unknown);
        self.by_age.remove(&(suspect.seen, id));
        suspect.seen = now;
        suspect.deaths = suspect.deaths.saturating_add(1);
        suspect.alone = suspect.alone.saturating_add(u32::from(alone));
        let guilty =
            suspect.deaths >= configuration.deaths || suspect.alone >= configuration.deaths_alone;
        let held = suspect.until.is_some_and(|until| now < until);
        if guilty && !held {
            // 2^20 times the longest hold is beyond any run.
            let hold = configuration.hold.saturating_mul(1 << suspect.terms.min(20));
            suspect.until = Some(now.saturating_add(hold));
            suspect.terms += 1;
            self.counts.quarantined += 1;
        }
        self.suspects.insert(id, suspect);
        self.by_age.insert((now, id));
        while self.suspects.len() > configuration.capacity as usize {
            let Some((_, oldest)) = self.by_age.pop_first() else { break };
            self.suspects.remove(&oldest);
            self.counts.evicted += 1;
        }
    }

    /// Drops suspicions that are old; a quarantine is remembered for as long again after it ended,
    /// so that a second one is longer.
    fn expire(&mut self, configuration: &QuarantineConfiguration, now: Instant) {
        let mut old = Vec::new();
        for (seen, id) in &self.by_age {
            if now.saturating_since(*seen) < configuration.memory {
                break;
            }
            let last =
                self.suspects.get(id).and_then(|suspect| suspect.until).unwrap_or(*seen).max(*seen);
            if last.saturating_add(configuration.memory) <= now {
                old.push((*seen, *id));
            }
        }
        for (seen, id) in old {
            self.by_age.remove(&(seen, id));
            self.suspects.remove(&id);
            self.counts.expired += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn at(secs: u64) -> Instant {
        Instant::ZERO + Duration::from_secs(secs)
    }

    fn configuration() -> QuarantineConfiguration {
        QuarantineConfiguration::default()
    }

    #[test]
    fn a_request_at_two_deaths_is_refused_and_one_at_a_single_death_in_company_is_not() {
        let mut quarantine = Quarantine::default();
        quarantine.died(&configuration(), &[1, 2], at(0));
        assert_eq!(quarantine.admit(1, at(0)), Admission::Admit);
        quarantine.died(&configuration(), &[1, 3], at(1));
        assert_eq!([1, 2, 3].map(|id| quarantine.holds(id, at(1))), [true, false, false]);
    }

    #[test]
    fn a_request_that_was_alone_is_refused_after_one_death() {
        let mut quarantine = Quarantine::default();
        quarantine.died(&configuration(), &[9, 9], at(0));
        assert_eq!(quarantine.admit(9, at(0)), Admission::Refuse);
        assert_eq!(quarantine.counts(), Counts { quarantined: 1, refused: 1, ..Counts::default() });
    }

    #[test]
    fn a_request_that_gets_a_response_is_cleared() {
        let mut quarantine = Quarantine::default();
        quarantine.died(&configuration(), &[1, 2], at(0));
        quarantine.survived(2);
        quarantine.died(&configuration(), &[2, 3], at(1));
        assert!(!quarantine.holds(2, at(1)));
        assert_eq!(quarantine.counts().cleared, 1);
    }

    #[test]
    fn a_quarantine_ends_and_the_next_one_of_the_same_request_is_twice_as_long() {
        let mut quarantine = Quarantine::default();
        quarantine.died(&configuration(), &[1], at(0));
        assert!(quarantine.holds(1, at(299)) && !quarantine.holds(1, at(300)));
        quarantine.died(&configuration(), &[1, 2], at(301));
        assert!(quarantine.holds(1, at(301 + 599)) && !quarantine.holds(1, at(301 + 600)));
    }

    #[test]
    fn an_old_suspicion_is_dropped() {
        let mut quarantine = Quarantine::default();
        quarantine.died(&configuration(), &[1, 2], at(0));
        quarantine.died(&configuration(), &[1, 3], at(300));
        assert!(!quarantine.holds(1, at(300)));
        assert_eq!(quarantine.counts().expired, 2);
    }

    /// Agents that crash because of one poisonous request that its client never stops sending,
    /// among 20 agents and harmless requests.
    fn killed(configuration: &QuarantineConfiguration) -> usize {
        let (mut quarantine, mut killed) = (Quarantine::default(), 0);
        for attempt in 0..20 {
            if quarantine.admit(666, at(attempt)) == Admission::Admit {
                quarantine.died(configuration, &[666, 1000 + attempt], at(attempt));
                killed += 1;
            }
        }
        killed
    }

    #[test]
    fn a_poisonous_request_kills_two_agents_and_every_one_with_the_quarantine_off() {
        assert_eq!(killed(&configuration()), 2);
        assert_eq!(killed(&QuarantineConfiguration { enabled: false, ..configuration() }), 20);
    }

    proptest! {
        #[test]
        fn memory_is_bounded_and_a_harmless_request_is_always_released(
            deaths in prop::collection::vec((prop::collection::vec(0u64..40, 0..6), 0u64..100), 0..60), capacity in 1u32..20,
        ) {
            let configuration = QuarantineConfiguration { capacity, ..configuration() };
            let (mut quarantine, mut now) = (Quarantine::default(), 0);
            for (in_progress, later) in deaths {
                now += later;
                quarantine.died(&configuration, &in_progress, at(now));
                prop_assert!(quarantine.remembered() <= capacity as usize);
                prop_assert_eq!(quarantine.suspects.len(), quarantine.by_age.len());
            }
            let terms = quarantine.suspects.values().map(|suspect| suspect.terms).max().unwrap_or(0);
            for id in 0..40 {
                let release = at(now) + configuration.hold * (1 << terms);
                prop_assert_eq!(quarantine.admit(id, release), Admission::Admit);
                quarantine.survived(id);
                prop_assert!(!quarantine.holds(id, at(now)));
            }
            prop_assert_eq!(quarantine.remembered(), 0);
        }
    }
}
