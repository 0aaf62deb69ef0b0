//! Messages through another server, for links that are cut while both ends still reach somebody in
//! between.
//!
//! Raft needs a leader that reaches a majority directly. With relays
//! ([`Settings::relays`](crate::Settings::relays)) one server in between is enough: what goes to a
//! server that has been silent also goes through others, which pass it on once.

use hms_machine::sorted::SortedMap;
use hms_machine::{Instant, NodeId};

use super::{Effect, Raft};
use crate::entry::{Command, Term};
use crate::message::{Body, Message};

/// Heartbeats without a word after which a link counts as cut.
const SILENCE: u64 = 3;

/// Servers through which a message goes, at most.
const RELAYS_MAX: usize = 2;

/// When each server was heard last over its own link.
pub(super) type Heard = SortedMap<NodeId, Instant>;

impl<C: Command> Raft<C> {
    /// Records that a link works. Returns the message that another server relayed to this one, or
    /// passes it on.
    pub(super) fn unwrap_relayed(&mut self, message: Message<C>) -> Option<Message<C>> {
        if self.settings.relays {
            self.heard.insert(message.from, self.now);
        }
        let Body::Relay(inner) = message.body else { return Some(message) };
        if inner.to == self.id {
            return Some(*inner);
        }
        // A message that went this way already goes no further, so that none goes in circles.
        if inner.from == message.from {
            let to = inner.to;
            self.effects.push_back(Effect::Send(Message {
                from: self.id,
                to,
                term: Term(0),
                body: Body::Relay(inner),
            }));
        }
        None
    }

    /// Sends a message also through others if its receiver has been silent.
    pub(super) fn relay(&mut self, message: &Message<C>) {
        if !self.settings.relays {
            return;
        }
        let silence = self.settings.heartbeat.saturating_mul(SILENCE);
        let heard = self.heard.get(&message.to);
        if heard.is_some_and(|at| self.now < at.saturating_add(silence)) {
            return;
        }
        // Those who were heard after the receiver, the latest first.
        let members = self.members.latest().members();
        let between = self
            .heard
            .iter()
            .filter(|(id, at)| Some(*at) > heard && **id != message.to && members.contains(id));
        let mut relays: Vec<(Instant, NodeId)> = between.map(|(id, at)| (*at, *id)).collect();
        relays.sort_unstable_by(|one, other| other.cmp(one));
        relays.truncate(RELAYS_MAX);
        for (_, to) in relays {
            let body = Body::Relay(Box::new(message.clone()));
            self.effects.push_back(Effect::Send(Message {
                from: self.id,
                to,
                term: Term(0),
                body,
            }));
        }
    }
}
