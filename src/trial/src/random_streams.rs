//! The random streams from which simulator and stack draw during a trial, and which the behaviour
//! of the stack may influence.
//!
//! Arrivals and the schedule of faults are not listed here: they are the same for every
//! configuration. Each draw of the streams here has a key, and two configurations get the same draw
//! for the same key. Most keys name the purpose of the draw: a request keeps its amount of work,
//! and each of its attempts its latency, whatever else happens. Some draws are *counted*, because
//! two runs share no name for them: the k-th message on a link, the k-th operation of a disk. One
//! additional message shifts the draws of all later ones on its link, so two configurations that
//! hardly differ can diverge there.
//!
//! Contract: the list is complete. Every purpose that the simulator or the stack names is in
//! [`RANDOM_STREAMS`] or, with a reason, in the list of exceptions in this module's test.

use hms_machine::Purpose;

/// A random stream: a name under which numbers are drawn, with all their parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RandomStream {
    /// Name of the purpose.
    pub name: &'static str,
    /// The kind of key.
    pub key: Key,
}

/// The key of a draw within its stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Key {
    /// The request or call that it is for, and the attempt: shared, as long as both make that call.
    Call,
    /// Host, link or agent, and how many came before: one more shifts all that come later.
    Count,
}

impl RandomStream {
    /// The purpose of the draws.
    pub const fn purpose(self) -> Purpose {
        Purpose::named(self.name)
    }
}

const fn call(name: &'static str) -> RandomStream {
    RandomStream { name, key: Key::Call }
}

const fn count(name: &'static str) -> RandomStream {
    RandomStream { name, key: Key::Count }
}

/// All streams: first those of a request, in the order of its path, then those of hosts and of the
/// stack's own work.
pub const RANDOM_STREAMS: [RandomStream; 43] = [
    call("stack/route"),
    call("stack/leave"),
    call("stack/breaker"),
    call("stack/resort"),
    call("stack/retry"),
    call("call/outage"),
    call("call/backoff"),
    call("call/cache"),
    call("cache/key"),
    call("cache/warm"),
    call("call/connection-age"),
    call("network/request"),
    call("network/reply"),
    call("call/injection"),
    call("service/work"),
    call("service/wait"),
    call("service/burst-wait"),
    call("service/errors"),
    call("service/calls"),
    call("service/writes"),
    count("network/link"),
    count("network/state"),
    count("agent/startup"),
    count("agent/crash-loop"),
    count("host/boot"),
    count("disk/write"),
    count("disk/write-error"),
    count("disk/write-torn"),
    count("disk/sync"),
    count("disk/sync-error"),
    count("disk/sync-torn"),
    count("disk/read"),
    count("disk/read-error"),
    count("disk/read-torn"),
    count("disk/misdirected"),
    count("stack/check-jitter"),
    count("stack/check-phase"),
    count("stack/heartbeat-phase"),
    count("stack/lease-client"),
    count("stack/probe-phase"),
    count("stack/restart-pause"),
    count("stack/swim"),
    count("stack/voter"),
];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::{Path, PathBuf};

    use super::*;
    use crate::{Trial, canary};

    /// Streams of which every stack gets the same draws.
    const SAME_FOR_EVERY_STACK: [&str; 28] = [
        // When faults occur, their targets and their severity.
        "fault/gap",
        "fault/duration",
        "fault/key",
        "fault/groups",
        "fault/rules",
        "fault/victim",
        "fault/bit-flip",
        "fault/new-version",
        "swarm",
        "swarm/active",
        "swarm/gap",
        "swarm/kind",
        "swarm/strength",
        "swarm/length",
        "swarm/target",
        "swarm/lot",
        "swarm/expendable",
        // What clients want, and when.
        "load/gap",
        "load/phase-stay",
        "load/timestamp-copies",
        "load/think",
        "load/stagger",
        "load/poison",
        "load/mix",
        "load/gateway",
        // When replicas are slow.
        "service/bursts",
        // The initial error of clocks.
        "host/clock",
        // A hash of agent and host, of which nothing is drawn.
        "stack/state-holder",
    ];

    /// The names of purposes in the sources below a folder, tests left aside.
    fn named(folder: &Path) -> BTreeSet<String> {
        let (mut found, mut open) = (BTreeSet::new(), vec![folder.to_owned()]);
        while let Some(folder) = open.pop() {
            for path in fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()) {
                let last = path.file_name().unwrap().to_str().unwrap();
                if path.is_dir() && last != "tests" {
                    open.push(path);
                } else if path.extension().is_some_and(|ending| ending == "rs")
                    && last != "tests.rs"
                {
                    let text = fs::read_to_string(&path).unwrap();
                    let names = text
                        .split("Purpose::named(\"")
                        .skip(1)
                        .map(|rest| rest.split('"').next().unwrap().to_owned());
                    found.extend(names.filter(|name| !name.starts_with("test")));
                }
            }
        }
        found
    }

    #[test]
    fn every_purpose_of_simulator_and_stack_is_listed() {
        let here = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
        let mut drawn = named(&here.join("../../sim/src"));
        drawn.extend(named(&here.join("../../src/stack/src")));
        let known: Vec<&str> =
            RANDOM_STREAMS.iter().map(|stream| stream.name).chain(SAME_FOR_EVERY_STACK).collect();
        let listed: BTreeSet<String> = known.iter().map(|name| (*name).to_owned()).collect();
        assert_eq!(listed.len(), known.len(), "a name is listed twice");
        assert_eq!(drawn, listed);
    }

    #[test]
    fn redrawn_streams_give_another_run_with_the_same_faults_and_arrivals() {
        let run = |redrawn: Option<&str>| {
            let stream = redrawn
                .map(|name| *RANDOM_STREAMS.iter().find(|stream| stream.name == name).unwrap());
            Trial { redrawn: stream, ..canary::trial() }.run().unwrap()
        };
        let plain = run(None);
        assert_eq!(plain.hash.to_string(), canary::GOLDEN);
        for name in ["network/link", "service/work"] {
            let other = run(Some(name));
            assert_ne!(other.hash, plain.hash, "{name}");
            assert_eq!(other.schedule, plain.schedule, "{name}");
            assert_eq!(other.hash, run(Some(name)).hash, "{name}");
        }
    }
}
