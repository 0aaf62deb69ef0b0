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

/// Most and least value of Consul's `raft_multiplier`.
const MULTIPLIERS: (u64, u64) = (1, 10);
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

/// What to write into the configuration of a system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The system.
    pub system: &'static str,
    /// The flags or keys, as they are typed.
    pub text: String,
    /// What is different there, if anything is.
    pub note: Option<&'static str>,
}

/// The same numbers under the keys of etcd, Consul and openraft.
#[deprecated(
    note = "the same numbers give Consul and openraft much longer outages than etcd; use `etcd_flags`"
)]
pub fn settings_for_all(settings: &Settings) -> [Setting; 3] {
    let (heartbeat, min, max) =
        (millis(settings.heartbeat), millis(settings.election_min), millis(settings.election_max));
    let multiplier = min.div_ceil(1000).clamp(MULTIPLIERS.0, MULTIPLIERS.1);
    let is_shorter = min > 1000 * MULTIPLIERS.1;
    [
        Setting { system: "etcd", text: etcd_flags(settings), note: None },
        Setting {
            system: "Consul",
            text: format!("performance {{ raft_multiplier = {multiplier} }}"),
            // `agent/config/builder.go` multiplies timeouts of 1 s. In `replication.go` of
            // hashicorp/raft heartbeats have a task of their own.
            note: Some(if is_shorter {
                "the longest that Consul allows: 10 s"
            } else {
                "whole seconds; its heartbeats do not wait for the disk, so it has fewer false \
                 elections"
            }),
        },
        Setting {
            system: "openraft",
            text: format!(
                "heartbeat_interval: {heartbeat}, election_timeout_min: {min}, \
                 election_timeout_max: {max}"
            ),
            note: None,
        },
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[expect(deprecated, reason = "it has to keep working")]
    fn texts(election: u64) -> [String; 3] {
        let millis = Duration::from_millis;
        let settings = Settings {
            heartbeat: millis(election / 10),
            election_min: millis(election),
            election_max: millis(2 * election),
            ..Settings::default()
        };
        settings_for_all(&settings).map(|setting| setting.text)
    }

    #[test]
    fn each_system_gets_its_own_keys_and_units() {
        assert_eq!(
            texts(1200),
            [
                "--heartbeat-interval=120 --election-timeout=1200",
                "performance { raft_multiplier = 2 }",
                "heartbeat_interval: 120, election_timeout_min: 1200, election_timeout_max: 2400",
            ]
        );
    }

    #[test]
    fn the_multiplier_of_consul_stays_between_1_and_10() {
        for (election, multiplier) in
            [(100, "= 1 "), (1000, "= 1 "), (9500, "= 10 "), (30_000, "= 10 ")]
        {
            assert!(texts(election)[1].contains(multiplier), "{election}: {}", texts(election)[1]);
        }
    }
}
