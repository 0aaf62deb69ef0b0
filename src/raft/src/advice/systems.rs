//! Other Raft implementations: their defaults, and settings in their terms.
//!
//! - openraft uses `heartbeat_interval` as the timeout of AppendEntries, so it commits nothing over
//!   longer round trips.
//! - hashicorp/raft and Consul send heartbeats while they write, but their leader steps down after
//!   half of the timeout without a quorum. Process pauses cause this, so expect more false
//!   elections than HMS reports.
//!
//! All but `consul` are also stacks. With HMS's timer, `openraft` has 450 to 675 ms and `hashicorp`
//! 1.6 to 3 s, which give three voters the same failover time; `dynatune` is fixed for round trips
//! of 100 ms.

use hms_machine::Duration;

use crate::failover::ElectionTimer;
use crate::presets::{Preset, RoundTrips};
use crate::settings::Settings;

/// `DefaultRaftMultiplier` in `agent/consul/config.go`. Consul multiplies the timeouts of
/// hashicorp/raft by it.
const CONSUL_MULTIPLIER: u64 = 5;

/// Settings as an implementation states them, with the timer that gives them their meaning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct System {
    /// Its name in commands.
    pub name: &'static str,
    /// Its times, pre-vote and check-quorum.
    pub settings: Settings,
    /// How its followers start an election.
    pub timer: ElectionTimer,
}

impl System {
    /// The defaults of every [`Preset`], and those of Consul. Only Dynatune asks what the network
    /// does.
    pub fn defaults(round_trips: RoundTrips) -> Vec<System> {
        let timed = |preset: Preset, [heartbeat, election_min, election_max]: [Duration; 3]| {
            Settings { heartbeat, election_min, election_max, ..preset.settings(round_trips) }
        };
        // `config.go` and `replication.go`: heartbeats after one to two tenths of the timeout of 1
        // s.
        let hashicorp = |multiplier| {
            timed(
                Preset::Hashicorp,
                [150, 1000, 2000].map(|millis| Duration::from_millis(millis * multiplier)),
            )
        };
        let of = |preset: Preset| {
            let (settings, timer) = match preset {
                Preset::Etcd | Preset::RaftRs => {
                    (preset.settings(round_trips), ElectionTimer::Etcd)
                }
                Preset::RaftThesis | Preset::Dynatune => {
                    (preset.settings(round_trips), ElectionTimer::Paper)
                }
                // `config/config.rs`.
                Preset::Openraft => (
                    timed(preset, [50, 150, 300].map(Duration::from_millis)),
                    ElectionTimer::Openraft,
                ),
                Preset::Hashicorp => (hashicorp(1), ElectionTimer::Hashicorp),
            };
            System { name: preset.name(), settings, timer }
        };
        let consul = System {
            name: "consul",
            settings: hashicorp(CONSUL_MULTIPLIER),
            timer: ElectionTimer::Hashicorp,
        };
        Preset::ALL.into_iter().map(of).chain([consul]).collect()
    }
}

/// The settings as flags of etcd.
pub fn etcd_flags(settings: &Settings) -> String {
    format!(
        "--heartbeat-interval={} --election-timeout={}",
        millis(settings.heartbeat),
        millis(settings.election_min)
    )
}

fn millis(time: Duration) -> u64 {
    time.as_nanos().div_ceil(1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn etcd_gets_its_own_keys_and_units() {
        let settings = Settings {
            heartbeat: Duration::from_millis(120),
            election_min: Duration::from_millis(1200),
            election_max: Duration::from_millis(2400),
            ..Settings::default()
        };
        assert_eq!(etcd_flags(&settings), "--heartbeat-interval=120 --election-timeout=1200");
    }
}
