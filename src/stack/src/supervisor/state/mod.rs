//! State persistence: when an agent's state is checkpointed and shipped, and what an
//! acknowledgement waits for.
//!
//! An agent writes every change into its **journal** before it acknowledges it. Now and then the
//! whole state is written to a **checkpoint**, so that a replay is short and the journal can be
//! cut; more often the new entries are **shipped** to the nodes that hold a copy
//! ([`super::placement::replicas_beside`]).
//!
//! Entries are counted from the agent's first: `entries = n` means that the first n changes are
//! there. The source of the state at a start is not decided here: the rung of the
//! [ladder](super::ladder) says whether it is the own disk, an earlier checkpoint on it, or copies
//! ([`StateSource`](hms_machine::StateSource)). Whether the checksums of a file are right, and
//! which of several copies is the best, is found out when they are read.

mod keeper;
mod replicas;

use hms_machine::{Duration, Instant};

use crate::tunables::{Conflict, choices, hours, mins, ms, parameters, secs};
pub(crate) use keeper::States;
pub(crate) use replicas::{holders, is_within_reach, next_swap, replication, sources};

parameters! {
    /// Parameters of state persistence.
    pub struct StateConfiguration("state") {
        enabled: bool = switch(true),
            "Keeps checkpoints and state replicas; off: a start replays the whole journal, and \
             state on a lost or damaged disk is lost.";
        checkpoint_every: Duration = duration(ms(100), hours(24), secs(30)),
            "Longest time between two checkpoints of a replica whose state changes. Shorter: \
             faster starts, more writing to disk.";
        checkpoint_entries: u32 = integer(1, 10_000_000, 5000),
            "A checkpoint is also taken after this many changes.";
        ship: bool = switch(true),
            "Sends changes of the state to other nodes; off: state on a lost disk is lost.";
        ship_every: Duration = duration(ms(1), mins(10), ms(200)),
            "Time between two transfers of changes, where acknowledgements do not wait for them. \
             Shorter: less is lost with a disk, more messages.";
        holders: u32 = integer(1, 3, 2),
            "Number of state replicas: other nodes that hold a replica's state. More: more hosts \
             can fail at once, more traffic.";
        acknowledge: Acknowledge = choice(Acknowledge::NAMES, Acknowledge::Quorum.name()),
            "Which disks must have an entry before it is acknowledged: the own (`local`), one \
             more (`replica`), or a majority (`quorum`). More: less can be lost, later responses, \
             and none while too many nodes are down.";
        ready_needs_quorum: bool = switch(true),
            "With `quorum`: a replica that reaches too few of its state replicas reports that it \
             is not ready; off: callers go on sending it writes, which time out.";
        release_workers: bool = switch(true),
            "A write that waits for state replicas releases its worker; off: it holds it, so that \
             slow or missing state replicas also delay reads.";
    }
}

choices! {
    /// Which nodes must have stored an entry before it is acknowledged to the caller.
    pub enum Acknowledge {
        /// The own disk: what was not shipped yet is lost with the host (asynchronous replication,
        /// the usual default of databases).
        Local = "local",
        /// The own disk and one other, whichever is first: acknowledged entries outlive one host,
        /// if a start elsewhere reaches that other node (semi-synchronous replication as in
        /// `MySQL`).
        Replica = "replica",
        /// More than half of the state replicas (see [`super::placement`]); a start
        /// elsewhere asks so many that one of them must have the entry. Nothing that was
        /// acknowledged is lost with a host or a disk, or by a cut of the network; an agent that
        /// reaches no quorum acknowledges nothing (Gifford, "Weighted voting for replicated data",
        /// SOSP 1979).
        Quorum = "quorum",
    }
}

impl StateConfiguration {
    /// How many of the `holders` nodes must confirm an entry before it is acknowledged, besides the
    /// own disk. `keeps`: the own node is one of the `replicas`.
    pub fn copies(&self, replicas: usize, keeps: bool) -> usize {
        match self.acknowledge {
            Acknowledge::Local => 0,
            Acknowledge::Replica => 1,
            Acknowledge::Quorum => replicas / 2 + 1 - usize::from(keeps),
        }
    }

    /// Number of state replicas of an agent, wherever it runs (see
    /// [`super::placement`]).
    pub fn replicas(&self) -> usize {
        self.holders as usize + 1
    }

    /// How many of `replicas` must have reported which state they have before a start chooses a
    /// copy.
    pub fn answers(&self, replicas: usize) -> usize {
        match self.acknowledge {
            Acknowledge::Local | Acknowledge::Replica => 1,
            Acknowledge::Quorum => replicas - replicas / 2,
        }
    }

    /// Parameters that do not go together.
    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        if self.ship && self.ship_every > self.checkpoint_every {
            conflicts.push(Conflict {
                names: ["state.ship_every", "state.checkpoint_every"],
                message: format!(
                    "state.ship_every ({}) must be at most state.checkpoint_every ({}), or the \
                     journal is cut before it is shipped",
                    self.ship_every, self.checkpoint_every
                ),
            });
        }
        conflicts
    }

    /// Whether acknowledgements wait for state replicas.
    pub fn replicates(&self) -> bool {
        self.enabled && self.ship && self.acknowledge != Acknowledge::Local
    }
}

/// When one agent's state is checkpointed and shipped.
#[derive(Clone, Copy, Debug)]
pub struct Schedule {
    entries: u64,
    checkpointed: Mark,
    shipped: Mark,
}

/// How far something was done, and when.
#[derive(Clone, Copy, Debug)]
struct Mark {
    entries: u64,
    at: Instant,
}

/// What is due.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Due {
    /// Take a checkpoint.
    pub checkpoint: bool,
    /// Ship the changes since the last shipment.
    pub ship: bool,
}

impl Schedule {
    /// An agent whose `entries` changes are in a checkpoint and shipped.
    pub fn new(entries: u64, now: Instant) -> Self {
        let mark = Mark { entries, at: now };
        Schedule { entries, checkpointed: mark, shipped: mark }
    }

    /// The journal holds this many changes now.
    pub fn appended(&mut self, entries: u64) {
        self.entries = self.entries.max(entries);
    }

    /// What is due at `now`. Nothing is, for an agent that has not changed.
    pub fn due(&self, configuration: &StateConfiguration, now: Instant) -> Due {
        let changed = |mark: Mark| self.entries - mark.entries;
        let since = |mark: Mark| now.saturating_since(mark.at);
        Due {
            checkpoint: changed(self.checkpointed) >= u64::from(configuration.checkpoint_entries)
                || (changed(self.checkpointed) > 0
                    && since(self.checkpointed) >= configuration.checkpoint_every),
            ship: configuration.ship
                && changed(self.shipped) > 0
                && since(self.shipped) >= configuration.ship_every,
        }
    }

    /// A checkpoint of the first `entries` changes is durable.
    pub fn checkpointed(&mut self, entries: u64, now: Instant) {
        self.appended(entries);
        self.checkpointed = Mark { entries: entries.max(self.checkpointed.entries), at: now };
    }

    /// A shipment up to `entries` has left. Replicas ask for entries that were lost on the way.
    pub fn shipped(&mut self, entries: u64, now: Instant) {
        self.appended(entries);
        self.shipped = Mark { entries: entries.max(self.shipped.entries), at: now };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Instant {
        Instant::from_nanos(millis * 1_000_000)
    }

    #[test]
    fn a_checkpoint_is_due_by_time_or_by_changes_and_never_without_a_change() {
        let configuration = StateConfiguration::default();
        let mut schedule = Schedule::new(7, at(0));
        assert_eq!(schedule.due(&configuration, at(3_600_000)), Due::default());
        schedule.appended(8);
        assert!(
            !schedule.due(&configuration, at(29_999)).checkpoint
                && schedule.due(&configuration, at(30_000)).checkpoint
        );
        schedule.appended(5007);
        assert!(schedule.due(&configuration, at(1)).checkpoint);
        schedule.checkpointed(5007, at(5));
        assert!(!schedule.due(&configuration, at(40_000)).checkpoint);
    }

    #[test]
    fn changes_are_shipped_in_time_and_lost_with_the_disk_when_they_are_not() {
        let lost = |configuration: &StateConfiguration| {
            let (mut schedule, mut held) = (Schedule::new(0, at(0)), 0);
            // A change every millisecond for ten seconds, then the disk is gone.
            for millis in 1..=10_000 {
                schedule.appended(millis);
                if schedule.due(configuration, at(millis)).ship {
                    schedule.shipped(millis, at(millis));
                    held = millis;
                }
            }
            10_000 - held
        };
        let configuration =
            StateConfiguration { ship_every: ms(70), ..StateConfiguration::default() };
        assert_eq!(lost(&configuration), 10_000 % 70);
        assert_eq!(lost(&StateConfiguration { ship: false, ..configuration }), 10_000);
    }
}
