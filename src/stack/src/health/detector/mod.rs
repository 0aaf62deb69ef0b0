//! Failure detectors: decide from heartbeats alone which peers of a fixed list have failed.
//!
//! Each heartbeat sets a deadline for its peer, after which a silent peer is suspected until it is
//! seen again. The detectors differ only in the silence that they allow:
//!
//! | kind | allowed silence | source |
//! |---|---|---|
//! | `timeout` | a constant | the simplest detector of Chandra and Toueg 1996 |
//! | `phi_normal` | mean + pause + y(threshold) · sigma of recent intervals | Hayashibara et al. 2004; constants of Pekko |
//! | `phi_exponential` | pause + threshold · ln 10 · mean | Cassandra |
//! | `chen` | until the expected arrival of the next heartbeat + alpha | NFD-E: Chen, Toueg and Aguilera 2002, §6 |
//! | `chen_s` | until the next heartbeat was sent + delta, by synchronised clocks | NFD-S: the same, §3 |
//!
//! A policy: heartbeats in, verdicts out; it sees nothing else but its own clock.
//! [`Detector::deadline`] is exact: a verdict falls at the very instant at which the deadline
//! passes, without polling. Heartbeats leave the deadline where it is unless they bring it forward,
//! so a detector is woken about once per (allowed silence − heartbeat period), whatever the number
//! of heartbeats in between.
//!
//! **Local pause.** When a process that was itself stopped wakes up, all deadlines have passed, and
//! its inbox is full of heartbeats that it has not read. If a look comes later than it was asked
//! for by more than `pause_lateness`, each peer gets `pause_grace` more (as Cassandra's
//! `MAX_LOCAL_PAUSE`). A peer gets it once per silence, so a crash is detected even by an observer
//! that is always late.
//!
//! **Other periods.** A peer may announce another period than the observer has, as it does while a
//! change spreads. It is then allowed the same lateness beyond its own period, and its intervals are
//! learned anew.
//!
//! **Cost.** A node sends `monitors` heartbeats (and one per ingress node) each period and receives
//! as many: at the defaults 160 messages per node and second from 17 nodes on, flat in the number
//! of nodes; an ingress node receives `nodes / heartbeat`, which is not flat. All-to-all watching
//! (monitors = nodes − 1) costs 10 (N − 1) per node and second: 90 at N = 10, 990 at N = 100. SWIM
//! ([`crate::health::swim`]) sends about 40 per node and second at any N.

pub mod contract;
mod phi;
mod rule;
mod scripted;
mod window;

use hms_machine::{Duration, Instant};

use self::rule::Rule;
use self::window::Window;
use crate::health::HealthConfiguration;

/// Beliefs about a fixed list of peers.
#[derive(Clone, Debug)]
#[repr(C)] // What every heartbeat reads comes first, to share lines of the cache.
pub struct Detector {
    peers: Vec<Peer>,
    /// The configured period.
    period: Duration,
    /// For peers with the configured period.
    rule: Rule,
    /// No peer can become suspected before this.
    look_at: Instant,

    configuration: HealthConfiguration,
    guard: Option<Guard>,
    /// The number of them that are suspected.
    suspected: usize,
    /// What a script keeps for each peer; empty without one.
    script_states: Vec<hms_script::State>,
}

/// What protects peers from an observer that was stopped.
#[derive(Clone, Copy, Debug)]
struct Guard {
    lateness: Duration,
    grace: Duration,
}

/// The data of a heartbeat.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Heartbeat {
    /// The sender's incarnation; larger is later.
    pub incarnation: u64,
    /// Number of the heartbeat within this incarnation: a count of periods, see
    /// [`crate::health::Heartbeats`].
    pub sequence: u64,
    /// Time since it was sent, by clocks that are taken to be synchronised. Only `chen_s` looks at
    /// it.
    pub age: Duration,
}

#[derive(Clone, Debug)]
#[repr(C, align(64))] // What every heartbeat reads comes first, to share lines of the cache.
struct Peer {
    window: Window,
    /// Incarnation and sequence of the newest heartbeat.
    newest: Option<(u64, u64)>,
    last_heartbeat: Instant,
    /// When the peer is suspected if it stays silent.
    suspect_at: Instant,
    /// The period that it has announced last.
    period: Duration,
    suspected: bool,
    /// Whether this silence was already excused by a pause of our own.
    excused: bool,
    /// Whether another rule has filled the window.
    is_outdated: bool,

    /// Arrival and sequence of the first heartbeat of this life: the zero from which `chen`
    /// measures.
    origin: (Instant, u64),
}

impl Guard {
    fn new(configuration: &HealthConfiguration) -> Option<Self> {
        let grace = configuration.heartbeat.saturating_mul(u64::from(configuration.pause_grace));
        configuration.pause_guard.then_some(Guard { lateness: configuration.pause_lateness, grace })
    }
}

impl Peer {
    /// Whether this heartbeat or a later one has arrived before.
    fn has_seen(&self, heartbeat: Heartbeat) -> bool {
        self.newest >= Some((heartbeat.incarnation, heartbeat.sequence))
    }

    /// Whether a heartbeat that arrives now has met its first deadline.
    fn is_in_time(&self, now: Instant) -> bool {
        now < self.suspect_at && !self.suspected && !self.excused
    }
}

/// A belief that has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SuspicionChange {
    /// The peer at this position was not seen for too long.
    Suspected(usize),
    /// The suspected peer at this position was seen again.
    Trusted(usize),
}

impl Detector {
    /// Watches `peers` peers, all trusted and taken as seen `now`; the configured first estimate
    /// stands for their intervals.
    pub fn new(configuration: &HealthConfiguration, peers: usize, now: Instant) -> Self {
        let rule = Rule::new(configuration);
        let mut peer = Peer {
            newest: None,
            last_heartbeat: now,
            suspect_at: Instant::MAX,
            suspected: false,
            excused: false,
            origin: (now, 0),
            window: Window::new(rule.window()),
            period: configuration.heartbeat,
            is_outdated: false,
        };
        peer.suspect_at = rule.first_deadline(now);
        Detector {
            configuration: *configuration,
            rule,
            period: configuration.heartbeat,
            guard: Guard::new(configuration),
            look_at: if peers > 0 { peer.suspect_at } else { Instant::MAX },
            peers: vec![peer; peers],
            suspected: 0,
            script_states: Vec::new(),
        }
    }

    /// Takes other parameters. They apply to each peer from its next heartbeat on.
    pub(crate) fn reconfigure(&mut self, new: &HealthConfiguration) {
        let old = std::mem::replace(&mut self.configuration, *new);
        if old == *new {
            return;
        }
        self.rule = Rule::new(new);
        self.period = new.heartbeat;
        self.guard = Guard::new(new);

        let learns_anew = (old.detector, old.window) != (new.detector, new.window);
        for peer in &mut self.peers {
            // A node that boots takes its stored version before it has heard anyone.
            if peer.newest.is_none() {
                peer.suspect_at =
                    peer.suspect_at.max(self.rule.first_deadline(peer.last_heartbeat));
            }
            peer.is_outdated |= learns_anew;
        }
    }

    /// Takes the period that a heartbeat announces, before the heartbeat itself.
    #[inline]
    pub(crate) fn note_period(&mut self, position: usize, heartbeat: Heartbeat, period: Duration) {
        let peer = &mut self.peers[position];
        if (peer.period != period || peer.is_outdated) && !peer.has_seen(heartbeat) {
            peer.period = period;
            peer.is_outdated = false;
            peer.newest = None;
            peer.window = Window::new(self.rule.window());
        }
    }

    /// The period of the peer at `position`.
    pub(crate) fn period(&self, position: usize) -> Duration {
        self.peers[position].period
    }

    /// The rule for the peer at `position`, if it has another period than the configured one.
    #[inline]
    fn own_rule(&self, position: usize) -> Option<Rule> {
        let period = self.period(position);
        (period != self.period).then(|| Rule::for_period(&self.configuration, period))
    }

    /// Learns from a heartbeat of the peer at `position`, and sets that peer's next deadline.
    ///
    /// A heartbeat that is a duplicate, reordered, or from an earlier incarnation is ignored.
    pub fn handle_heartbeat(
        &mut self,
        position: usize,
        heartbeat: Heartbeat,
        now: Instant,
    ) -> Option<SuspicionChange> {
        let own_rule = self.own_rule(position);
        let rule = own_rule.as_ref().unwrap_or(&self.rule);
        let peer = &mut self.peers[position];
        if peer.has_seen(heartbeat) {
            return None;
        }

        let now = now.max(peer.last_heartbeat);
        rule.learn(peer, heartbeat, now);
        let suspect_at = rule.suspect_at(peer, heartbeat, now);
        self.accept(position, heartbeat, now, suspect_at)
    }

    /// Notes a new heartbeat, and the deadline that follows from it.
    #[inline]
    fn accept(
        &mut self,
        position: usize,
        heartbeat: Heartbeat,
        now: Instant,
        suspect_at: Instant,
    ) -> Option<SuspicionChange> {
        let peer = &mut self.peers[position];
        peer.newest = Some((heartbeat.incarnation, heartbeat.sequence));
        peer.last_heartbeat = now;
        peer.excused = false;
        peer.suspect_at = suspect_at;

        if peer.suspected {
            // The heartbeat itself came too late, so the suspicion stays (NFD-S and NFD-E; never
            // with the others).
            if peer.suspect_at <= now {
                return None;
            }
            peer.suspected = false;
            self.suspected -= 1;
            self.look_at = self.look_at.min(peer.suspect_at);
            return Some(SuspicionChange::Trusted(position));
        }

        self.look_at = self.look_at.min(peer.suspect_at);
        None
    }

    /// Reports each peer whose deadline has passed by `now` as suspected.
    pub fn look(&mut self, now: Instant, mut report: impl FnMut(SuspicionChange)) {
        if now < self.look_at {
            return;
        }

        // A late call means that this node was paused, and heartbeats may be waiting in its inbox.
        let pause_guard =
            self.guard.filter(|guard| now.saturating_since(self.look_at) > guard.lateness);

        let mut next_deadline = Instant::MAX;
        for (position, peer) in
            self.peers.iter_mut().enumerate().filter(|(_, peer)| !peer.suspected)
        {
            // One grace period per silence, so a node that is always late still detects a crash.
            if let Some(until) = pause_guard.map(|guard| now.saturating_add(guard.grace))
                && !peer.excused
                && peer.suspect_at < until
            {
                peer.excused = true;
                peer.suspect_at = until;
            }

            if peer.suspect_at <= now {
                peer.suspected = true;
                self.suspected += 1;
                report(SuspicionChange::Suspected(position));
            } else {
                next_deadline = next_deadline.min(peer.suspect_at);
            }
        }
        self.look_at = next_deadline;
    }

    /// Whether the peer at `position` is suspected.
    pub fn suspects(&self, position: usize) -> bool {
        self.peers[position].suspected
    }

    /// The incarnation and number of the newest heartbeat of the peer at `position`.
    pub(crate) fn newest(&self, position: usize) -> Option<(u64, u64)> {
        self.peers[position].newest
    }

    /// The time since the last heartbeat of the peer at `position`, if there was one.
    pub(crate) fn silence(&self, position: usize, now: Instant) -> Option<Duration> {
        let peer = &self.peers[position];
        peer.newest.map(|_| now.saturating_since(peer.last_heartbeat))
    }

    /// Whether any peer is suspected.
    pub fn suspects_any(&self) -> bool {
        self.suspected > 0
    }

    /// Reads what is kept of the peer at `position`, and returns a meaningless number.
    #[inline]
    pub(crate) fn preload_peer(&self, position: usize) -> u64 {
        let Peer { last_heartbeat, window, .. } = &self.peers[position];
        last_heartbeat.as_nanos() ^ window.preload_sums() ^ self.look_at.as_nanos()
    }

    /// The same for the place of its next interval.
    #[inline]
    pub(crate) fn preload_samples(&self, position: usize) -> u64 {
        self.peers[position].window.preload_values()
    }

    /// How suspicious the silence of the peer at `position` is: phi of the model for the phi
    /// detectors (compare with the threshold), and for the others the share of the allowed silence
    /// that is over, so that the peer is suspected at 1.
    pub fn phi(&self, position: usize, now: Instant) -> f64 {
        let peer = &self.peers[position];
        self.own_rule(position)
            .unwrap_or(self.rule)
            .phi(peer, now.saturating_since(peer.last_heartbeat))
    }

    /// When the peer at `position` is suspected if it stays silent. Pekko calls it *available*
    /// before that.
    pub fn suspect_at(&self, position: usize) -> Instant {
        self.peers[position].suspect_at
    }

    /// When to call [`Detector::look`] next.
    pub fn deadline(&self) -> Option<Instant> {
        (self.look_at < Instant::MAX).then_some(self.look_at)
    }
}

#[cfg(test)]
mod tests;
