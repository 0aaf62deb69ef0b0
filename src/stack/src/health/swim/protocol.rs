//! One member of the group: its table, its gossip, and how it handles claims.

use hms_machine::sorted::SortedMap;
use hms_machine::{Directory, Draw, Duration, Instant, NodeId};

use super::SwimConfiguration;
use super::awareness::Awareness;
use super::broadcasts::{self, Broadcasts};
use super::member::Merged;
use super::members::Members;
use super::message::{Claim, Facts, Standing, SwimMessage, UPDATES_MAX, Update, Want};
use super::probing::{Probe, Relay};
use super::rotation::{Rotation, pick};
use super::suspicion::Suspicion;

/// The participants: nodes `0..nodes` are members, `nodes..nodes + ingress_nodes` are observers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Group {
    /// The id of this participant.
    pub id: NodeId,
    /// Number of members.
    pub nodes: u32,
    /// Number of observers.
    pub ingress_nodes: u32,
}

impl Group {
    /// The deployment as `id` sees it; ingress nodes stand behind the nodes in the directory.
    pub fn new(id: NodeId, directory: &Directory) -> Self {
        let nodes = directory.hosts() as u32;
        Group { id, nodes, ingress_nodes: directory.nodes.len() as u32 - nodes }
    }

    /// Whether this is an observer.
    pub fn observes(self) -> bool {
        self.id.0 >= self.nodes
    }

    fn participants(self) -> u32 {
        self.nodes + self.ingress_nodes
    }
}

/// What an input is handled with.
#[derive(Debug)]
pub struct Turn<'a> {
    /// Reading of the node's own clock.
    pub now: Instant,
    /// Randomness of this input.
    pub draw: &'a mut Draw,
    /// What is to be done, appended in order.
    pub outputs: &'a mut Vec<Output>,
}

impl Turn<'_> {
    pub(super) fn send(&mut self, to: NodeId, message: SwimMessage) {
        self.outputs.push(Output::Send { to, message });
    }
}

/// Out of the protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// A message to send.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: SwimMessage,
    },
    /// The belief about a member has changed.
    Believes {
        /// The member.
        node: NodeId,
        /// What it stood as.
        before: Standing,
        /// What it stands as now.
        standing: Standing,
    },
    /// A member announces new facts of itself.
    Learnt {
        /// The member.
        node: NodeId,
        /// The facts.
        facts: Facts,
    },
}

/// One participant's side of the protocol.
#[derive(Clone, Debug)]
pub struct Swim {
    pub(super) configuration: SwimConfiguration,
    pub(super) group: Group,
    incarnation: u64,
    facts: Facts,
    pub(super) members: Members,
    /// Running suspicions. Apart from the members, because the deadline asks for the earliest after
    /// every input.
    suspicions: SortedMap<NodeId, Suspicion>,
    pub(super) broadcasts: Broadcasts,
    /// How often an update is sent.
    retransmissions: u32,
    pub(super) awareness: Awareness,
    pub(super) rotation: Rotation,
    pub(super) probe: Probe,
    pub(super) relays: Vec<Relay>,
    pub(super) sequence: u32,
    /// When the next round of gossip is due; used only while there are updates to send.
    gossip_at: Instant,
    pub(super) sync_at: Instant,
    /// The member with which the next part of the table begins.
    pub(super) sync_from: u32,
}

impl Swim {
    /// Begins to take part: announces the new incarnation (larger than all earlier ones, as far as
    /// known) and asks a random member for its table. Periods begin at random phases, so that the
    /// members of a cluster that start together do not probe at the same time.
    pub fn start(
        configuration: &SwimConfiguration,
        group: Group,
        incarnation: u64,
        facts: Facts,
        turn: &mut Turn<'_>,
    ) -> Self {
        let mut phase = |every: Duration| turn.now + every.mul_f64(turn.draw.uniform());
        let (probe_at, gossip_at, sync_at) = (
            phase(configuration.probe_every),
            phase(configuration.gossip_every),
            phase(configuration.sync_every),
        );
        let mut swim = Swim {
            configuration: *configuration,
            group,
            incarnation: incarnation.max(1),
            facts,
            members: Members::unseen(group.nodes),
            suspicions: SortedMap::new(),
            broadcasts: Broadcasts::new(group.nodes),
            retransmissions: broadcasts::limit(configuration.retransmit, group.participants()),
            awareness: Awareness::new(configuration.awareness_max),
            rotation: Rotation::new(group.id, group.nodes, turn.draw),
            probe: Probe::Resting { until: if group.observes() { Instant::MAX } else { probe_at } },
            relays: Vec::new(),
            sequence: 0,
            gossip_at,
            sync_at,
            sync_from: group.id.0 % group.nodes.max(1),
        };
        swim.speak(turn.now);
        swim.sync(Want::Everything, turn);
        swim
    }

    /// Takes other parameters. Probes and suspicions that are under way keep their times.
    pub(crate) fn reconfigure(&mut self, configuration: &SwimConfiguration) {
        self.configuration = *configuration;
    }

    /// The belief about a member. The member itself and observers count as alive.
    pub fn standing(&self, node: NodeId) -> Standing {
        if node == self.group.id {
            Standing::Alive
        } else {
            self.members.get(node).map_or(Standing::Alive, |member| member.standing())
        }
    }

    /// The last known facts of a member.
    pub fn facts(&self, node: NodeId) -> Facts {
        if node == self.group.id {
            self.facts
        } else {
            self.members.get(node).map_or(Facts::default(), |member| member.facts)
        }
    }

    /// Whether the facts of every member are known to have this version.
    pub fn all_have_version(&self, version: u32) -> bool {
        // Its own line of the table is never used.
        let own = self.members.get(self.group.id);
        let unused = u32::from(own.is_some_and(|own| own.facts.version != version));
        self.members.with_other_version(version) == unused
            && (own.is_none() || self.facts.version == version)
    }

    /// The present incarnation of this member.
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// Local health: 0 is healthy.
    pub fn health(&self) -> u32 {
        self.awareness.health()
    }

    /// Announces new facts of this member. The incarnation rises, so that they override the old
    /// ones.
    pub fn set_facts(&mut self, facts: Facts, now: Instant) {
        if facts != self.facts {
            self.facts = facts;
            self.incarnation = self.incarnation.saturating_add(1);
            self.speak(now);
        }
    }

    /// A message from `from`.
    pub fn handle_message(&mut self, from: NodeId, message: &SwimMessage, turn: &mut Turn<'_>) {
        let hearsay = matches!(message, SwimMessage::Sync { .. });
        self.members.preload(message.updates().iter().map(|update| update.node));
        for update in message.updates() {
            self.take_up(*update, hearsay, turn);
        }
        match *message {
            SwimMessage::Ping { sequence, .. } => {
                let updates = self.news_for(from);
                turn.send(from, SwimMessage::Ack { sequence, updates });
            }
            SwimMessage::Ack { sequence, .. } => self.acknowledged(sequence, turn),
            SwimMessage::IndirectPing { sequence, target, .. } => {
                self.help(from, sequence, target, turn)
            }
            SwimMessage::Nack { sequence } => self.refused(sequence),
            SwimMessage::Gossip { .. } => {}
            SwimMessage::Sync { want, .. } => self.respond_to_sync(from, want, turn),
        }
    }

    /// The deadline has come.
    pub fn on_timeout(&mut self, turn: &mut Turn<'_>) {
        let late =
            self.deadline().map_or(Duration::ZERO, |deadline| turn.now.saturating_since(deadline));
        if self.configuration.pause_guard && late > self.configuration.pause_lateness {
            // Messages in the inbox are read before anything falls due again.
            self.postpone(late.saturating_add(self.configuration.pause_lateness));
        }
        self.forward_nacks(turn);
        self.confirm_overdue(turn);
        self.probe_on(turn);
        if self.gossip_at <= turn.now && !self.broadcasts.is_empty() {
            self.gossip(turn);
        }
        if self.sync_at <= turn.now {
            self.sync_at = turn.now + self.configuration.sync_every;
            self.sync(Want::Part, turn);
        }
    }

    /// When to call [`Swim::on_timeout`] next.
    pub fn deadline(&self) -> Option<Instant> {
        let gossip = (!self.broadcasts.is_empty()).then_some(self.gossip_at);
        let suspicions = self.suspicions.values().map(Suspicion::deadline);
        let relays = self.relays.iter().filter_map(|relay| relay.nack_at);
        suspicions
            .chain(relays)
            .chain(gossip)
            .chain([self.probe.deadline(), self.sync_at])
            .min()
            .filter(|at| *at < Instant::MAX)
    }

    /// Extends running timeouts by the time in which this process was stopped.
    fn postpone(&mut self, late: Duration) {
        self.probe.postpone(late);
        self.suspicions.values_mut().for_each(|suspicion| suspicion.postpone(late));
    }

    /// The claim of this member about itself.
    pub(super) fn own(&self) -> Option<Update> {
        let update = Update {
            node: self.group.id,
            incarnation: self.incarnation,
            claim: Claim::Alive(self.facts),
        };
        (!self.group.observes()).then_some(update)
    }

    fn speak(&mut self, now: Instant) {
        if self.own().is_some() {
            self.announce(self.group.id, None, now);
        }
    }

    /// Queues an update about a member: the current belief, or that a further member suspects it.
    fn announce(&mut self, node: NodeId, accuser: Option<NodeId>, now: Instant) {
        if self.broadcasts.is_empty() && self.gossip_at < now {
            // The next time of the regular schedule: rounds were skipped while there was nothing to
            // send.
            let every = self.configuration.gossip_every;
            let missed =
                now.saturating_since(self.gossip_at).as_nanos().div_ceil(every.as_nanos().max(1));
            self.gossip_at += every * missed;
        }
        match accuser {
            Some(by) => self.broadcasts.add_accuser(node, by),
            None => self.broadcasts.add(node),
        }
    }

    /// Updates for one receiver; first those that it should refute.
    pub(super) fn news_for(&mut self, to: NodeId) -> Vec<Update> {
        let mut updates: Vec<Update> = self.accusation_of(to).into_iter().collect();
        let left = UPDATES_MAX - updates.iter().map(|update| update.bytes()).sum::<u64>();
        let Swim { broadcasts, members, group, incarnation, facts, retransmissions, .. } = self;
        let believed = |node: NodeId| {
            if node == group.id {
                return Update { node, incarnation: *incarnation, claim: Claim::Alive(*facts) };
            }
            let member = members.of(node);
            Update { node, incarnation: member.incarnation, claim: member.claim() }
        };
        let preload = |nodes: &[NodeId]| members.preload(nodes.iter().copied());
        broadcasts.take(left, *retransmissions, preload, believed, &mut updates);
        updates
    }

    /// The claim against a member that it should refute. Suspected members are informed by
    /// Lifeguard's buddy system, confirmed ones in any case, because they could not return
    /// otherwise.
    pub(super) fn accusation_of(&self, node: NodeId) -> Option<Update> {
        let member = self.members.get(node)?;
        match member.standing() {
            Standing::Alive => None,
            Standing::Suspected => member.update(node).filter(|_| self.configuration.buddy()),
            Standing::Confirmed => member.update(node),
        }
    }

    fn gossip(&mut self, turn: &mut Turn<'_>) {
        self.gossip_at = turn.now + self.configuration.gossip_every;
        let (own, until) = (self.group.id, self.configuration.gossip_to_dead);
        let members = &self.members;
        let listens = |node: NodeId| {
            node != own
                && members
                    .get(node)
                    .and_then(|member| member.confirmed_since())
                    .is_none_or(|since| turn.now.saturating_since(since) < until)
        };
        for to in
            pick(turn.draw, self.group.participants(), self.configuration.gossip_fanout, listens)
        {
            let updates = self.news_for(to);
            if !updates.is_empty() {
                turn.send(to, SwimMessage::Gossip { updates });
            }
        }
    }

    /// Takes a claim. `hearsay`: it comes from a compared table and may be old. Then a confirmation
    /// of a member that this one has seen only makes it a suspect (memberlist `mergeState`).
    /// Otherwise the sides of a healed partition would declare each other failed.
    fn take_up(&mut self, update: Update, hearsay: bool, turn: &mut Turn<'_>) {
        let Update { node, incarnation, claim } = update;
        if node == self.group.id {
            return self.defend(incarnation, claim, turn.now);
        }
        if matches!(claim, Claim::Alive(_)) && self.members.knows_alive(node, incarnation) {
            return;
        }
        let Some(member) = self.members.get(node) else { return };
        let handle_alive = member.standing() == Standing::Alive && member.incarnation > 0;
        match claim {
            Claim::Confirmed { by } if hearsay && handle_alive => {
                self.believe(node, incarnation, Claim::Suspected { by }, turn)
            }
            Claim::Alive(_) | Claim::Suspected { .. } | Claim::Confirmed { .. } => {
                self.believe(node, incarnation, claim, turn)
            }
        }
    }

    /// Refutes a claim about this member that is not its own.
    fn defend(&mut self, incarnation: u64, claim: Claim, now: Instant) {
        let wrong = match claim {
            // The claim is from an earlier boot whose disk was lost, or from a boot that announced
            // other facts.
            Claim::Alive(facts) => {
                incarnation > self.incarnation
                    || (incarnation == self.incarnation && facts != self.facts)
            }
            Claim::Suspected { .. } | Claim::Confirmed { .. } => incarnation >= self.incarnation,
        };
        if wrong && !self.group.observes() {
            self.incarnation = incarnation.saturating_add(1);
            if claim.standing() != Standing::Alive {
                self.judge_self(1);
            }
            self.speak(now);
        }
    }

    /// Changes local health.
    pub(super) fn judge_self(&mut self, delta: i32) {
        if self.configuration.local_health() {
            self.awareness.apply(delta);
        }
    }

    /// A claim about another member, from any sender.
    pub(super) fn believe(
        &mut self,
        node: NodeId,
        incarnation: u64,
        claim: Claim,
        turn: &mut Turn<'_>,
    ) {
        let known = self.members.of(node);
        let mut member = known;
        let (merged, fresh) = member.merge(incarnation, claim, turn.now);
        if member != known {
            self.members.set(node, member);
        }
        if fresh {
            turn.outputs.push(Output::Learnt { node, facts: member.facts });
        }
        match (merged, claim) {
            (Merged::Nothing, _) => {}
            (Merged::Accused, Claim::Suspected { by }) => {
                if self.suspicions.get_mut(&node).is_some_and(|suspicion| suspicion.confirm(by)) {
                    self.announce(node, Some(by), turn.now);
                }
            }
            (Merged::Accused, Claim::Alive(_) | Claim::Confirmed { .. }) => {
                unreachable!("only a suspicion joins a suspicion")
            }
            (Merged::Believed { before }, _) => {
                if let Claim::Suspected { by } = claim {
                    let nodes = self.group.nodes;
                    let (bounds, expected) =
                        (self.configuration.bounds(nodes), self.configuration.expected(nodes));
                    self.suspicions.insert(node, Suspicion::new(by, bounds, expected, turn.now));
                } else {
                    self.suspicions.remove(&node);
                }
                self.announce(node, None, turn.now);
                if before != claim.standing() {
                    turn.outputs.push(Output::Believes {
                        node,
                        before,
                        standing: claim.standing(),
                    });
                }
            }
        }
    }

    /// Confirms the suspects whose time to refute is over.
    fn confirm_overdue(&mut self, turn: &mut Turn<'_>) {
        let overdue: Vec<NodeId> = self
            .suspicions
            .iter()
            .filter(|(_, suspicion)| suspicion.deadline() <= turn.now)
            .map(|(node, _)| *node)
            .collect();
        for node in overdue {
            let incarnation = self.members.of(node).incarnation;
            self.believe(node, incarnation, Claim::Confirmed { by: self.group.id }, turn);
        }
    }
}
