//! Failure detection by heartbeats. A host sends its status to its monitors, which suspect it when
//! the detector finds its silence too long, and judge its links by the heartbeats that arrive.

use std::sync::Arc;

use hms_machine::{Cause, Context, Directory, Duration, Instant, NodeId, Purpose};

use super::one_way::{OneWay, Step};
use super::ring::Ring;
use super::succession::Succession;
use super::{Beat, News, WatchMessage};
use crate::beliefs::peers::Peers;
use crate::health::links::{Arrival, FaultyNode, LinkChange, LinkConfiguration, LinkFault, Links};
use crate::health::{Detector, HealthConfiguration, Heartbeat, Heartbeats, SuspicionChange};

const PHASE: Purpose = Purpose::named("stack/heartbeat-phase");

/// The heartbeats that a node sends and receives.
#[derive(Clone, Debug)]
#[repr(C)] // What every heartbeat reads comes first, to share lines of the cache.
pub(crate) struct RingWatch {
    pub(super) ring: Ring,
    /// If the node is woken later than requested by more than this, it was stopped in the
    /// meantime.
    lateness: Duration,
    /// When heartbeats are due; `None` until the incarnation is durable, and on ingress nodes.
    heartbeats: Option<Heartbeats>,
    one_way: OneWay,
    detector: Detector,
    /// Detects bad links from heartbeats; `None` if that is off.
    links: Option<Links>,

    /// `None` while the hosts before this one have live monitors.
    succession: Option<Box<Succession>>,
}

impl RingWatch {
    pub(super) fn new(
        health: &HealthConfiguration,
        links: &LinkConfiguration,
        id: NodeId,
        directory: &Directory,
        now: Instant,
    ) -> Self {
        let ring = Ring::new(id, directory, health.monitors);
        let zones: Vec<u32> = (0..ring.watched() as usize)
            .map(|position| directory.nodes[ring.peer(position).index()].zone)
            .collect();
        RingWatch {
            ring,
            detector: Detector::new(health, ring.watched() as usize, now),
            heartbeats: None,
            links: links.enabled.then(|| Links::new(links, &zones)),
            lateness: health.pause_lateness,
            succession: None,
            one_way: OneWay::default(),
        }
    }

    /// Takes other parameters. Another period begins with the next heartbeat, which announces it.
    pub(super) fn reconfigure(
        &mut self,
        health: &HealthConfiguration,
        new_links: &LinkConfiguration,
    ) {
        self.detector.reconfigure(health);
        self.lateness = health.pause_lateness;
        if let Some(links) = &mut self.links {
            links.reconfigure(new_links);
        }
    }

    pub(super) fn begin<M>(&mut self, every: Duration, cx: &mut Context<'_, M>) {
        // Nodes that start together must not send their heartbeats at the same time.
        let first = cx.now.saturating_add(every.mul_f64(cx.draw(PHASE).uniform()));
        if !self.ring.is_ingress() {
            self.heartbeats = Some(Heartbeats::new(first, every));
        }
    }

    pub(super) fn sends(&self) -> bool {
        self.heartbeats.is_some()
    }

    #[inline]
    pub(super) fn deadline(&self) -> Option<Instant> {
        let silence = self.detector.deadline();
        let Some(heartbeats) = &self.heartbeats else { return silence };
        Some(heartbeats.deadline().min(silence.unwrap_or(Instant::MAX)))
    }

    /// How late this node is with its own heartbeat.
    fn delay(&self, now: Instant) -> Duration {
        self.heartbeats.as_ref().map_or(Duration::ZERO, |own| now.saturating_since(own.deadline()))
    }

    /// Number of heartbeats that the network has lost right before this new one. A pause or a reboot
    /// of the sender loses none.
    #[inline]
    pub(crate) fn lost_before(&self, from: NodeId, beat: &Beat) -> u64 {
        match self.ring.position(from).and_then(|position| self.detector.newest(position)) {
            Some((incarnation, last)) if incarnation == beat.incarnation && !beat.follows_pause => {
                beat.sequence.saturating_sub(last).saturating_sub(1)
            }
            Some(_) | None => 0,
        }
    }

    /// The incarnation in the newest heartbeat of a host.
    #[inline]
    pub(crate) fn incarnation_of(&self, host: NodeId) -> Option<u64> {
        Some(self.detector.newest(self.ring.position(host)?)?.0)
    }

    /// What keeps the state of a host, and its position there; `None` if it is not monitored.
    #[inline]
    pub(crate) fn keepers_of(&self, host: NodeId) -> Option<(&Detector, Option<&Links>, usize)> {
        Some((&self.detector, self.links.as_ref(), self.ring.position(host)?))
    }

    pub(super) fn is_overdue(&self, host: NodeId, now: Instant) -> bool {
        let RingWatch { ring, detector, links: Some(links), .. } = self else { return false };
        let Some(position) = ring.position(host) else { return false };
        let period = detector.period(position);
        let was_paused = links.was_stopped(now)
            || self.deadline().is_some_and(|due| now.saturating_since(due) > period / 2);
        !was_paused && detector.silence(position, now) >= Some(period * 2 + period / 8)
    }

    /// Passes a heartbeat to the failure detector and the link monitor, and returns what has
    /// changed. `None` if its sender is not monitored.
    pub(crate) fn handle_heartbeat(
        &mut self,
        from: NodeId,
        beat: &Beat,
        script: Option<&hms_script::Script>,
        cx: &mut Context<'_, impl From<WatchMessage>>,
    ) -> Option<Vec<News>> {
        let was_paused = self.delay(cx.now) > self.lateness;
        let RingWatch { ring, detector, heartbeats, links, one_way, .. } = self;
        let position = ring.position(from)?;

        let age = cx.wall.saturating_since(beat.sent);
        let heartbeat = Heartbeat { incarnation: beat.incarnation, sequence: beat.sequence, age };
        detector.note_period(position, heartbeat, beat.period);
        let change = match script {
            None => detector.handle_heartbeat(position, heartbeat, cx.now),
            Some(script) => detector.ask_script(script, position, from, heartbeat, cx),
        };
        let mut news = match change {
            Some(SuspicionChange::Trusted(_)) => vec![News::Trusted(from)],
            Some(SuspicionChange::Suspected(_)) | None => Vec::new(),
        };

        if let Some(links) = links {
            if was_paused {
                links.stopped(cx.now);
            }
            // Signed, because the sender's clock may be ahead of this one.
            let difference =
                age.as_nanos() as i64 - beat.sent.saturating_since(cx.wall).as_nanos() as i64;
            let arrival =
                Arrival { incarnation: beat.incarnation, sequence: beat.sequence, difference };
            links.handle_heartbeat(position, arrival, cx.now, |change| {
                news.push(link_changed(ring, change))
            });
        }

        // A peer that is heard but does not hear this node points to an asymmetric partition,
        // unless this node has not begun to send heartbeats.
        if beat.misses_receiver
            && !detector.suspects(position)
            && let Some(heartbeats) = heartbeats
        {
            let timeout = detector.suspect_at(position).saturating_since(cx.now);
            match one_way.missed_by(from, heartbeats.period(), timeout, cx.now) {
                Some(Step::Ping) => cx.send(from, WatchMessage::Ping.into()),
                Some(Step::Reachable(is)) => news.extend(reachable(from, is)),
                None => {}
            }
        } else if one_way.forget(from) {
            news.extend(reachable(from, true));
        }

        Some(news)
    }

    /// Takes the response to a ping.
    pub(crate) fn handle_pong(&mut self, from: NodeId) -> Option<News> {
        self.one_way.handle_pong(from);
        self.succession.as_mut()?.handle_pong(self.ring, from)
    }

    /// Sends this node's heartbeat if it is due, and suspects the peers whose deadline has passed.
    pub(super) fn on_timeout(
        &mut self,
        health: &HealthConfiguration,
        peers: &Peers,
        status: impl FnOnce() -> Beat,
        cx: &mut Context<'_, impl From<WatchMessage>>,
    ) -> Vec<News> {
        let mut news = Vec::new();

        // An ingress node sends no heartbeats, so its detector's timer shows how late it runs.
        let delay = match self.detector.deadline() {
            Some(due) if self.ring.is_ingress() => cx.now.saturating_since(due),
            Some(_) | None => self.delay(cx.now),
        };
        match &mut self.links {
            Some(links) if delay > self.lateness => links.stopped(cx.now),
            Some(links) => links.observe_timer(delay, cx.now),
            None => {}
        }

        if let Some(heartbeats) = &mut self.heartbeats
            && let Some(sequence) = heartbeats.due(cx.now)
        {
            let follows_pause = delay >= heartbeats.period();
            let period = health.heartbeat;
            if heartbeats.period() != period {
                heartbeats.continue_every(period, cx.now);
            }
            self.send(
                Beat { sequence, period, sent: cx.wall, follows_pause, ..status() },
                peers,
                cx,
            );

            // This node also pings the hosts whose own monitors have failed.
            let suspects = |position| self.detector.suspects(position);
            let is_needed =
                self.detector.suspects_any() && Succession::is_needed(self.ring, suspects);
            if self.succession.is_some() || is_needed {
                let round =
                    self.succession.get_or_insert_with(|| Box::new(Succession::new(health)));
                for node in round.next_round(self.ring, peers, suspects, &mut news) {
                    cx.send(node, WatchMessage::Ping.into());
                }
                self.succession.take_if(|succession| succession.is_empty());
            }
        }

        let RingWatch { ring, detector, links, one_way, .. } = self;
        detector.look(cx.now, |change| match change {
            SuspicionChange::Suspected(position) => {
                // A suspicion replaces what was reported about the links to the peer.
                if let Some(links) = links {
                    links.forget(position, |change| news.push(link_changed(ring, change)));
                }
                let node = ring.peer(position);
                if one_way.forget(node) {
                    news.push(News::LinkChanged { node, cause: Cause::Network, bad: false });
                }
                news.push(News::Suspected(node));
            }
            SuspicionChange::Trusted(position) => news.push(News::Trusted(ring.peer(position))),
        });
        news
    }

    /// Sends a heartbeat, which tells each monitor whether its own heartbeats arrive here.
    fn send(&self, beat: Beat, peers: &Peers, cx: &mut Context<'_, impl From<WatchMessage>>) {
        let RingWatch { ring, detector, links, .. } = self;
        let beat = Arc::new(beat);
        let reports_silence = links.is_some() && detector.suspects_any();

        for monitor in ring.monitors() {
            let has_lossy_link = peers.failed_links.is_lossy(monitor, cx.now);
            let misses_receiver = reports_silence
                && ring.position(monitor).is_some_and(|position| detector.suspects(position));
            // All monitors share one allocation, except those that get flags of their own.
            let beat = if misses_receiver || has_lossy_link {
                Arc::new(Beat { misses_receiver, has_lossy_link, ..Beat::clone(&beat) })
            } else {
                Arc::clone(&beat)
            };
            cx.send(monitor, WatchMessage::Heartbeat(beat).into());
        }
    }
}

/// The alarm and the reaction when a host that is heard becomes unreachable, or reachable again.
#[cold]
fn reachable(node: NodeId, is: bool) -> [News; 2] {
    [News::LinkChanged { node, cause: Cause::Network, bad: !is }, News::Reachable { node, is }]
}

/// Translates a change of a link.
fn link_changed(ring: &Ring, change: LinkChange) -> News {
    let node = match change.node {
        FaultyNode::Own => ring.id(),
        FaultyNode::Peer(position) => ring.peer(position as usize),
    };
    let cause = match change.fault {
        LinkFault::Loss | LinkFault::Mangling | LinkFault::Delay => Cause::Network,
        LinkFault::Clock => Cause::Clock,
    };
    News::LinkChanged { node, cause, bad: change.bad }
}
