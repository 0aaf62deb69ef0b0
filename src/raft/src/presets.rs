//! Settings of other Raft implementations, in terms of [`Settings`], to compare with.
//!
//! Only what decides about elections is taken over: times, pre-vote and check-quorum. None of them
//! deposes a leader because of its disk. The timers of openraft and hashicorp/raft work differently
//! from ours, so their times here are those that give the same time without a leader.
//! [`System`](crate::advice::systems::System) has their own times and timers.

use hms_machine::{Duration, listed};

use crate::settings::Settings;

listed! {
    /// An implementation, or a publication, whose settings are known.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Preset {
        /// etcd 3.5 and later.
        Etcd = "etcd",
        /// The library `raft` of TiKV.
        RaftRs = "raft-rs",
        /// The library `openraft`.
        Openraft = "openraft",
        /// The library `raft` of HashiCorp, with its own defaults. Consul multiplies its times by
        /// 5.
        Hashicorp = "hashicorp",
        /// Ongaro's thesis (2014).
        RaftThesis = "raft-thesis",
        /// Dynatune (Shiozaki and Nakamura, IPDPSW 2025), which sets its times by what the network
        /// does.
        Dynatune = "dynatune",
    }
}

/// What a network does, for settings that follow it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RoundTrips {
    /// Mean time from a message to its answer.
    pub mean: Duration,
    /// Standard deviation of that time.
    pub deviation: Duration,
    /// Share of messages that get lost, below 1.
    pub loss: f64,
}

impl Preset {
    /// Its settings. Only Dynatune asks what the network does.
    pub fn settings(self, round_trips: RoundTrips) -> Settings {
        let millis = Duration::from_millis;
        let of = |heartbeat, election_min, election_max| Settings {
            heartbeat,
            election_min,
            election_max,
            disk_patience: Duration::MAX,
            ..Settings::default()
        };
        match self {
            // `server/embed/config.go`: pre-vote is on since 3.5, and the server always checks its
            // quorum.
            Preset::Etcd => of(millis(100), millis(1000), millis(2000)),
            // `src/config.rs`: 2 and 20 ticks, whose length the application chooses; its examples
            // take 100 ms.
            Preset::RaftRs => Settings {
                pre_vote: false,
                check_quorum: false,
                ..of(millis(200), millis(2000), millis(4000))
            },
            // A lease of 300 ms, a timeout of 150 to 300 ms, and up to one tick of 75 ms. Its
            // voters reject votes during the lease, as with check-quorum.
            Preset::Openraft => {
                Settings { pre_vote: false, ..of(millis(75), millis(450), millis(675)) }
            }
            // A follower notices the silence after 1 to 3 s. Both followers of three voters have
            // to, which takes 2.05 s on average; the first of two timeouts between 1.6 and 3 s
            // takes as long.
            Preset::Hashicorp => of(millis(150), millis(1600), millis(3000)),
            // Chapter 9: 150 to 300 ms, and heartbeats twice in the shortest.
            Preset::RaftThesis => Settings {
                pre_vote: false,
                check_quorum: false,
                ..of(millis(75), millis(150), millis(300))
            },
            Preset::Dynatune => {
                let RoundTrips { mean, deviation, loss } = round_trips;
                // Section III: two standard deviations above the mean, and so many heartbeats that
                // one arrives with 99.9 %. Where nothing is lost one would do; two keep the
                // heartbeat shorter than the timeout.
                let election =
                    mean.saturating_add(deviation.saturating_mul(2)).max(Duration::from_micros(10));
                let heartbeats = heartbeats_needed(loss).max(2);
                of(
                    Duration::from_nanos(election.as_nanos() / heartbeats),
                    election,
                    election.saturating_mul(2),
                )
            }
        }
    }
}

/// How many heartbeats one after the other get lost with at most 0.1 %.
fn heartbeats_needed(loss: f64) -> u64 {
    let (mut all_lost, mut count) = (1.0, 0);
    // A little more, so that three losses of 10 % count as 0.1 %.
    while all_lost > 0.001 + 1e-9 && count < 1000 {
        all_lost *= loss;
        count += 1;
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAN: RoundTrips = RoundTrips {
        mean: Duration::from_millis(10),
        deviation: Duration::from_millis(2),
        loss: 0.1,
    };

    #[test]
    fn every_preset_keeps_the_rules_and_is_found_by_its_name() {
        for preset in Preset::ALL {
            assert_eq!(preset.settings(LAN).check(), Ok(()), "{}", preset.name());
            assert_eq!(Preset::named(preset.name()), Some(preset));
        }
        assert_eq!(Preset::named("zookeeper"), None);
    }

    #[test]
    fn dynatune_follows_the_network_with_its_time_out_and_its_losses_with_the_heartbeats() {
        let settings = |loss| Preset::Dynatune.settings(RoundTrips { loss, ..LAN });
        assert_eq!(settings(0.1).election_min, Duration::from_millis(14));
        assert_eq!([0.0, 0.01, 0.1, 0.3].map(heartbeats_needed), [1, 2, 3, 6]);
        assert_eq!(settings(0.3).heartbeat, Duration::from_nanos(14_000_000 / 6));
    }
}
