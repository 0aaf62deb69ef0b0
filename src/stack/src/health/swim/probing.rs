//! Probes: one member per period, directly, then through others.

use hms_machine::{Duration, Instant, NodeId};

use super::message::{Claim, Standing, SwimMessage};
use super::protocol::{Swim, Turn};
use super::rotation::pick;

/// A helper reports that its target is silent at this share of the probe timeout, so that the nack
/// is there before the prober judges (DSN 2018, §IV-A).
const NACK_SHARE: f64 = 0.8;

/// Where this period's probe stands.
#[derive(Clone, Copy, Debug)]
pub(super) enum Probe {
    /// Nothing to wait for until the next period.
    Resting { until: Instant },
    /// The target was asked.
    Direct { target: NodeId, sequence: u32, indirect_at: Instant, ends: Instant },
    /// Other members were asked to probe it.
    Indirect {
        target: NodeId,
        sequence: u32,
        ends: Instant,
        helpers: u32,
        nacks: u32,
        connection: Option<Connection>,
    },
}

/// A ping over a connection, which the network stack repeats while nothing comes back.
#[derive(Clone, Copy, Debug)]
pub(super) struct Connection {
    again_at: Instant,
    delay: Duration,
}

/// First timeout of a new connection (RFC 6298, §2.1); it doubles.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(1);

/// A probe on behalf of another member.
#[derive(Clone, Copy, Debug)]
pub(super) struct Relay {
    origin: NodeId,
    origin_sequence: u32,
    sequence: u32,
    /// When to report that the target is silent; `None` once reported, or without nacks.
    pub(super) nack_at: Option<Instant>,
    expires: Instant,
}

impl Probe {
    pub(super) fn deadline(&self) -> Instant {
        match self {
            Probe::Resting { until } => *until,
            Probe::Direct { indirect_at, .. } => *indirect_at,
            Probe::Indirect { ends, connection, .. } => {
                connection.map_or(*ends, |connection| connection.again_at.min(*ends))
            }
        }
    }

    /// Waits longer for the responses that are awaited.
    pub(super) fn postpone(&mut self, late: Duration) {
        match self {
            Probe::Resting { .. } => {}
            Probe::Direct { indirect_at, ends, .. } => {
                *indirect_at = indirect_at.saturating_add(late);
                *ends = ends.saturating_add(late);
            }
            Probe::Indirect { ends, connection, .. } => {
                *ends = ends.saturating_add(late);
                if let Some(connection) = connection {
                    connection.again_at = connection.again_at.saturating_add(late);
                }
            }
        }
    }
}

impl Swim {
    /// Takes the next step of the probe, if it is due.
    pub(super) fn probe_on(&mut self, turn: &mut Turn<'_>) {
        match self.probe {
            Probe::Resting { until } if until <= turn.now => self.probe_next(turn),
            Probe::Direct { target, sequence, indirect_at, ends } if indirect_at <= turn.now => {
                self.ask_others(target, sequence, ends, turn);
            }
            Probe::Indirect { target, ends, helpers, nacks, .. } if ends <= turn.now => {
                self.fail(target, helpers - nacks, helpers, turn);
                self.probe_next(turn);
            }
            Probe::Indirect {
                target,
                sequence,
                connection: Some(Connection { again_at, delay }),
                ..
            } if again_at <= turn.now => {
                let next =
                    Connection { again_at: turn.now + delay, delay: delay.saturating_mul(2) };
                if let Probe::Indirect { connection, .. } = &mut self.probe {
                    *connection = Some(next);
                }
                turn.send(target, SwimMessage::Ping { sequence, updates: Vec::new() });
            }
            // Still waiting.
            Probe::Resting { .. } | Probe::Direct { .. } | Probe::Indirect { .. } => {}
        }
    }

    fn probe_next(&mut self, turn: &mut Turn<'_>) {
        let ends = turn.now + self.awareness.scaled(self.configuration.probe_every);
        let members = &self.members;
        let target = self
            .rotation
            .next(turn.draw, |node| members.of(node).standing() != Standing::Confirmed);
        let Some(target) = target else {
            self.probe = Probe::Resting { until: ends };
            return;
        };
        let sequence = self.number();
        let timeout = self.configuration.probe_timeout;
        let patient = self.configuration.patient_probe;
        let indirect_at = turn.now + if patient { self.awareness.scaled(timeout) } else { timeout };
        self.probe = Probe::Direct { target, sequence, indirect_at, ends };
        let updates = self.news_for(target);
        turn.send(target, SwimMessage::Ping { sequence, updates });
    }

    fn ask_others(&mut self, target: NodeId, sequence: u32, ends: Instant, turn: &mut Turn<'_>) {
        let (own, members) = (self.group.id, &self.members);
        let able = |node: NodeId| {
            node != own && node != target && members.of(node).standing() == Standing::Alive
        };
        let helpers = pick(turn.draw, self.group.nodes, self.configuration.indirect, able);
        for helper in &helpers {
            let updates = self.news_for(*helper);
            turn.send(*helper, SwimMessage::IndirectPing { sequence, target, updates });
        }
        let connection = self.configuration.connection_ping.then(|| {
            turn.send(target, SwimMessage::Ping { sequence, updates: Vec::new() });
            Connection {
                again_at: turn.now + CONNECTION_TIMEOUT,
                delay: CONNECTION_TIMEOUT.saturating_mul(2),
            }
        });
        self.probe = Probe::Indirect {
            target,
            sequence,
            ends,
            helpers: helpers.len() as u32,
            nacks: 0,
            connection,
        };
    }

    /// The target has responded to neither this member nor its helpers. Missing nacks show that
    /// this member itself is at fault; without nacks, every failure counts against it.
    fn fail(&mut self, target: NodeId, missing: u32, helpers: u32, turn: &mut Turn<'_>) {
        let delta = if self.configuration.nack() && helpers > 0 { missing as i32 } else { 1 };
        self.judge_self(delta);
        let member = self.members.of(target);
        match member.standing() {
            Standing::Alive | Standing::Suspected => {
                // A member that was never seen has incarnation 0, which a claim about it must
                // exceed to be sent.
                let incarnation = member.incarnation.max(1);
                self.believe(target, incarnation, Claim::Suspected { by: self.group.id }, turn);
            }
            // Others confirmed it meanwhile.
            Standing::Confirmed => {}
        }
    }

    /// A response. One that comes after its period, or twice, decides nothing.
    pub(super) fn acknowledged(&mut self, acknowledged: u32, turn: &mut Turn<'_>) {
        match self.probe {
            Probe::Direct { sequence, ends, .. } | Probe::Indirect { sequence, ends, .. }
                if sequence == acknowledged =>
            {
                self.judge_self(-1);
                self.probe = Probe::Resting { until: ends };
            }
            Probe::Resting { .. } | Probe::Direct { .. } | Probe::Indirect { .. } => {
                if let Some(position) =
                    self.relays.iter().position(|relay| relay.sequence == acknowledged)
                {
                    let relay = self.relays.remove(position);
                    let updates = self.news_for(relay.origin);
                    turn.send(
                        relay.origin,
                        SwimMessage::Ack { sequence: relay.origin_sequence, updates },
                    );
                }
            }
        }
    }

    /// A helper is there, but the target is silent.
    pub(super) fn refused(&mut self, refused: u32) {
        match &mut self.probe {
            Probe::Indirect { sequence, helpers, nacks, .. } if *sequence == refused => {
                *nacks = (*nacks + 1).min(*helpers)
            }
            // Late.
            Probe::Resting { .. } | Probe::Direct { .. } | Probe::Indirect { .. } => {}
        }
    }

    /// Probes `target` on behalf of `origin`.
    pub(super) fn help(
        &mut self,
        origin: NodeId,
        origin_sequence: u32,
        target: NodeId,
        turn: &mut Turn<'_>,
    ) {
        self.relays.retain(|relay| relay.expires > turn.now);
        let sequence = self.number();
        let nack_at = self
            .configuration
            .nack()
            .then(|| turn.now + self.configuration.probe_timeout.mul_f64(NACK_SHARE));
        let expires = turn.now + self.configuration.probe_every;
        self.relays.push(Relay { origin, origin_sequence, sequence, nack_at, expires });
        let updates = self.news_for(target);
        turn.send(target, SwimMessage::Ping { sequence, updates });
    }

    pub(super) fn forward_nacks(&mut self, turn: &mut Turn<'_>) {
        for relay in &mut self.relays {
            if relay.nack_at.is_some_and(|at| at <= turn.now) {
                relay.nack_at = None;
                turn.send(relay.origin, SwimMessage::Nack { sequence: relay.origin_sequence });
            }
        }
    }

    /// A number for a ping, unlike those of other pings in flight.
    fn number(&mut self) -> u32 {
        self.sequence = self.sequence.wrapping_add(1);
        self.sequence
    }
}
