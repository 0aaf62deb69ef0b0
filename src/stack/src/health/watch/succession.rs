//! Monitors the hosts whose own monitors have failed, such as the first ones of a failed rack.
//!
//! A host sends heartbeats only to the next hosts of the ring. If those fail with it, nobody misses
//! its heartbeats. So the next two live hosts of the ring take over: they ping it once per
//! heartbeat, until it responds and has live monitors again.
//!
//! A missing response counts only in a round in which some host has responded. A node that is
//! cut off thus does not suspect the whole ring.

use hms_machine::sorted::SortedMap;
use hms_machine::{Instant, NodeId};

use super::News;
use super::ring::Ring;
use crate::beliefs::peers::Peers;
use crate::health::{Detector, HealthConfiguration};

/// The leader takes a host for down when two others report it.
const SUCCESSORS: u32 = 2;
/// Fewest pings without a response after which a host is suspected.
const ROUNDS_LEAST: u64 = 3;

/// The hosts that this node monitors in place of their own monitors.
#[derive(Clone, Debug)]
pub(super) struct Succession {
    /// By position on the ring, counted backwards from this node.
    hosts: SortedMap<usize, Pinged>,
    /// Whether any host has responded in this round.
    is_connected: bool,
    /// Pings without a response after which a host is suspected.
    rounds: u64,
}

#[derive(Clone, Copy, Debug, Default)]
struct Pinged {
    has_responded: bool,
    /// Rounds in a row without a response.
    missed: u64,
    is_suspected: bool,
}

impl Succession {
    /// It accepts as long a silence as the configured detector does of a host that is new to it.
    pub(super) fn new(health: &HealthConfiguration) -> Self {
        let silence = Detector::new(health, 1, Instant::ZERO).suspect_at(0).as_nanos();
        let rounds = silence.div_ceil(health.heartbeat.as_nanos().max(1)).max(ROUNDS_LEAST);
        Succession { hosts: SortedMap::new(), is_connected: false, rounds }
    }

    /// Whether too few of the hosts that send heartbeats to this node are trusted. `suspects` takes
    /// a position on the ring.
    pub(super) fn is_needed(ring: Ring, suspects: impl Fn(usize) -> bool) -> bool {
        ring.beyond().next().is_some() && lacking(ring, suspects) > 0
    }

    pub(super) fn is_empty(&self) -> bool {
        self.hosts.is_empty()
    }

    /// Ends a round and begins the next. Returns the nodes to ping.
    pub(super) fn next_round(
        &mut self,
        ring: Ring,
        peers: &Peers,
        suspects: impl Fn(usize) -> bool,
        news: &mut Vec<News>,
    ) -> Vec<NodeId> {
        let was_connected = std::mem::take(&mut self.is_connected);
        // The reach doubles with each round, so a long row of failed hosts is covered quickly.
        let mut may_add = if was_connected || self.hosts.is_empty() {
            self.hosts.len().max(SUCCESSORS as usize)
        } else {
            0
        };
        let mut lacking = lacking(ring, suspects);
        let has_response = self.hosts.values().any(|host| host.has_responded);
        let mut before = std::mem::take(&mut self.hosts);
        let is_present = |position: &usize| !peers.is_absent(ring.peer(*position));
        for position in ring.beyond().filter(is_present) {
            if lacking == 0 {
                break;
            }
            let Some(mut host) = before.remove(&position) else {
                if may_add == 0 {
                    break;
                }
                may_add -= 1;
                self.hosts.insert(position, Pinged::default());
                continue;
            };
            if std::mem::take(&mut host.has_responded) {
                lacking -= 1;
            } else if was_connected {
                host.missed += 1;
                if host.missed >= self.rounds && !host.is_suspected {
                    host.is_suspected = true;
                    news.push(News::Suspected(ring.peer(position)));
                }
            }
            self.hosts.insert(position, host);
        }
        // Only a response ends a suspicion.
        self.hosts.extend(before.into_iter().filter(|(_, host)| host.is_suspected));
        let hosts = self.hosts.keys().copied().filter(is_present);
        let mut pinged: Vec<_> = hosts.map(|position| ring.peer(position)).collect();
        if lacking > 0 && !has_response && !pinged.is_empty() {
            pinged.extend(ring.spread().filter(|host| !peers.is_absent(*host)));
            pinged.sort_unstable();
            pinged.dedup();
        }
        pinged
    }

    /// A node has responded to a ping.
    pub(super) fn handle_pong(&mut self, ring: Ring, from: NodeId) -> Option<News> {
        self.is_connected = true;
        let host = self.hosts.get_mut(&ring.distance(from))?;
        let before = std::mem::replace(host, Pinged { has_responded: true, ..Pinged::default() });
        before.is_suspected.then_some(News::Trusted(from))
    }
}

/// How many more live hosts it takes before the hosts behind them have monitors.
fn lacking(ring: Ring, suspects: impl Fn(usize) -> bool) -> u32 {
    let wanted = SUCCESSORS.min(ring.watched());
    let trusted = (0..ring.watched() as usize).filter(|position| !suspects(*position));
    wanted - trusted.take(wanted as usize).count() as u32
}
