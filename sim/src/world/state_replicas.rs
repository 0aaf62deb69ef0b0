//! Copies of agents' states on other hosts: how they get there, and how a start fetches them.
//!
//! State is copied to other hosts (*state replicas*) in *shipments*. A shipment carries what the
//! receiver is believed to lack, and says what it must have before that (as if a hash of it went
//! along). The receiver writes the shipment to its disk, flushes, and confirms. A receiver that
//! lacks what comes before says so, and the next shipment begins at the beginning. Whatever is lost
//! on the way is part of the next shipment. If two instances ship to one host, the host accepts
//! only the *later* one: the one whose node knows of more moves of the agent, else the one that was
//! started later (as if the time of the start went along). A start that asks for a copy is known to
//! its state replica from then on, as with promises in Paxos.
//!
//! A start that may take its state from several state replicas asks all of them what they have. It
//! fetches the copy of the latest instance; of several such copies, the longest. A host on which
//! the agent ran before also offers what it left there. Where a quorum must be asked, the state
//! replicas are asked until their [offers](super::offers) show which copy to take. Otherwise a
//! state replica that has not responded within [`OTHERS_WAIT`] of the first response is not waited
//! for.
//!
//! Sizes. A message has 64 bytes besides its content: addresses, agent, start, position, hash.
//! Shipments are services' traffic. What is shipped comes from the memory of the process that wrote
//! it, so it is free at the sender, and a disk that has damaged it in silence stops no shipment; a
//! checkpoint that is shipped is free as well, which is optimistic. A copy that is fetched is read
//! from the state replica's disk. Each message is one unit to the network, whatever its size: on a
//! link of limited bandwidth, other messages wait behind it. Each that is received costs the host's
//! stack the time of one input.
//!
//! # Limits
//!
//! - A state replica whose disk was replaced counts for the quorum while it is empty. If a second
//!   one is outdated, a restart can miss entries that the third has.
//! - If the best copy that is offered is damaged or unreadable, a start waits for the other state
//!   replicas, without a time limit.
//! - Fencing by a state replica costs no write, and survives a crash. A journal always has two
//!   checkpoints.

use std::sync::Arc;

use hms_machine::{
    AgentEvent, AgentId, Bytes, Component, Duration, Exit, Machine, NodeId, Purpose, StateSource,
};

use super::agents::{Instance, InstancePlace, Process};
use super::event::{BlockKey, DiskTag, Event, InstanceId, Payload};
use super::offers::{Held, Next, Offer, Offers};
use super::{Kernel, World};
use crate::cluster::disk::{DiskOutcome, OperationKind};
use crate::cluster::storage::{Entries, Piece, StateFile};
use crate::cluster::usage::Class;
use crate::network::MessageKey;

const STATE: Purpose = Purpose::named("network/state");

/// UDP and IP headers (28 bytes), and the agent, the start, the position in the state, and the hash
/// of what is before.
const HEADER: Bytes = Bytes(64);
/// A start that gets no response from a state replica asks again after this, and after twice and
/// four times as long; then it gives up. (A state of which the transfer takes longer than these 7 s
/// cannot be fetched.)
const FETCH_WAIT: Duration = Duration::from_secs(1);
/// Questions before it gives up.
const FETCH_QUESTIONS: u32 = 3;
/// After the first state replica has said what it has, the others get this long to say what they
/// have (a round trip around the world, some 300 ms, would be in it if the first response took one
/// too).
const OTHERS_WAIT: Duration = Duration::from_millis(200);

/// The state of an agent that runs elsewhere, on this host's disk.
#[derive(Clone, Debug)]
pub(crate) struct StateReplica {
    pub(super) file: StateFile,
    /// The instance that shipped it last; `None`: nothing was shipped yet.
    by: Option<Term>,
    /// The latest instance that has shipped or asked: earlier ones are refused.
    promised: Term,
}

/// A start of an agent, ordered by which is the later one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Term {
    /// Moves of the agent that its node knew of.
    epoch: u32,
    /// Starts of the agent.
    start: u64,
}

/// What the operating system of a node knows of a copy elsewhere.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shipped {
    pub(super) to: NodeId,
    /// Entries that the receiver has confirmed.
    pub(super) entries: u64,
    /// Of those, entries that a checkpoint stands for there.
    checkpoint: u64,
}

/// A message about a state.
#[derive(Clone, Debug)]
pub(crate) struct StateMessage {
    agent: AgentId,
    /// How many there were about this agent before.
    ordinal: u64,
    pub(super) bytes: Bytes,
    content: Content,
}

#[derive(Clone, Debug)]
enum Content {
    /// A start asks what there is.
    Ask { instance: InstanceId, life: u32, term: Term },
    /// What there is.
    Offer { instance: InstanceId, life: u32, offer: Box<Offer> },
    /// A start asks for the copy.
    Fetch { instance: InstanceId, life: u32, term: Term },
    /// The copy; `None` where there is none that can be read.
    Fetched { instance: InstanceId, life: u32, piece: Option<Arc<Piece>> },
    /// A piece for the copy.
    Shipment(Arc<Shipment>),
    /// The piece is durable: so many entries are there, of which a checkpoint stands for so many.
    /// `None`: what is before it is missing.
    Confirmation { instance: InstanceId, start: u64, held: Option<(u64, u64)> },
}

#[derive(Clone, Debug)]
struct Shipment {
    instance: InstanceId,
    agent: AgentId,
    term: Term,
    piece: Piece,
}

/// A shipment on its way to the receiver's medium.
#[derive(Clone, Debug)]
pub(crate) struct Block {
    node: NodeId,
    from: NodeId,
    shipment: Arc<Shipment>,
    pub(super) bytes: Bytes,
    /// Whether the write, which has ended, went astray.
    pub(super) written: Option<bool>,
}

impl StateMessage {
    /// Its random numbers are keyed by its agent and its number.
    pub(super) fn key(&self) -> MessageKey {
        MessageKey { purpose: STATE, entity: u64::from(self.agent.0), ordinal: self.ordinal }
    }
}

impl Instance {
    pub(super) fn term(&self) -> Term {
        Term { epoch: self.replicating.rule.epoch, start: self.start }
    }

    /// A node is known to have this piece, the whole of the state.
    pub(super) fn knows_state_replica(&mut self, at: NodeId, piece: &Piece) {
        let checkpoint = if piece.checkpoint { piece.before.len() } else { 0 };
        self.shipped = vec![Shipped { to: at, entries: piece.end(), checkpoint }];
    }
}

impl<M: Machine> World<M> {
    fn send_state(
        &mut self,
        from: NodeId,
        to: NodeId,
        agent: AgentId,
        size: Bytes,
        content: Content,
        kernel: &mut Kernel,
    ) {
        let messages = &mut self.agents[agent.index()].messages;
        let ordinal = *messages;
        *messages += 1;
        let message = StateMessage { agent, ordinal, bytes: HEADER + size, content };
        self.transmit(from, to, Payload::State(message), kernel);
    }

    #[inline(never)]
    pub(super) fn state_message(
        &mut self,
        node: NodeId,
        from: NodeId,
        message: StateMessage,
        kernel: &mut Kernel,
    ) {
        if self.nodes[node.index()].host.is_none() {
            return;
        }
        self.charge_stack(node, Component::Supervisor);
        match message.content {
            Content::Ask { instance, life, term } => {
                self.promise(node, message.agent, term);
                let offer = Box::new(self.offer(node, message.agent));
                self.send_state(
                    node,
                    from,
                    message.agent,
                    Bytes::ZERO,
                    Content::Offer { instance, life, offer },
                    kernel,
                );
            }
            Content::Offer { instance, life, offer } => {
                self.handle_state_offer(instance, life, from, *offer, kernel)
            }
            Content::Fetch { instance, life, term } => {
                self.promise(node, message.agent, term);
                self.handle_state_request(node, message.agent, instance, life, kernel);
            }
            Content::Fetched { instance, life, piece } => {
                self.handle_fetched_state(from, instance, life, piece, kernel)
            }
            Content::Shipment(shipment) => self.handle_shipment(node, from, shipment, kernel),
            Content::Confirmation { instance, start, held } => {
                self.shipment_confirmed(instance, from, start, held, kernel)
            }
        }
    }

    /// What a host has of an agent's state: the copy that was shipped to it, and what the agent has
    /// left there.
    fn copies(&self, node: NodeId, agent: AgentId) -> impl Iterator<Item = (Term, &StateFile)> {
        let shipped = self.state_replica(node, agent).and_then(|copy| Some((copy.by?, &copy.file)));
        let lived = self.instance_at(agent, node).map(|id| &self.instances[id.index()]);
        let left = lived
            .filter(|instance| instance.built != Term::default())
            .map(|instance| (instance.built, &instance.state));
        shipped.into_iter().chain(left)
    }

    fn state_replica(&self, node: NodeId, agent: AgentId) -> Option<&StateReplica> {
        self.nodes[node.index()].host.as_ref()?.state_replicas.get(&agent)
    }

    /// The best copy that a host can read.
    fn best_here(&self, node: NodeId, agent: AgentId) -> Option<(Held, &StateFile)> {
        self.copies(node, agent)
            .filter_map(|(by, file)| Some((Held { by, entries: file.whole()?.end() }, file)))
            .max_by_key(|(held, _)| *held)
    }

    fn offer(&self, node: NodeId, agent: AgentId) -> Offer {
        let written = self
            .copies(node, agent)
            .map(|(by, file)| Held { by, entries: file.history().len() })
            .max();
        Offer { intact: self.best_here(node, agent).map(|(held, _)| held), written }
    }

    /// Whether a later instance has asked this one's own host for the state. What this one writes
    /// from then on is in no offer, so its disk no longer counts towards a quorum.
    pub(super) fn is_fenced_by_host(&self, instance: &Instance) -> bool {
        self.state_replica(instance.place.node, instance.place.agent)
            .is_some_and(|copy| copy.promised > instance.term())
    }

    /// From now on the shipments of earlier instances are refused.
    fn promise(&mut self, node: NodeId, agent: AgentId, term: Term) {
        let service = self.service_of(agent);
        let Some(journal) = &self.scenario.services[service.index()].journal else { return };
        let file = StateFile::new(journal.entry, journal.snapshot);
        let state_replica = self.host(node).state_replicas.entry(agent).or_insert(StateReplica {
            file,
            by: None,
            promised: term,
        });
        state_replica.promised = state_replica.promised.max(term);
    }

    /// The node copies to another one what an agent's files have gained.
    #[inline(never)]
    pub(super) fn ship(&mut self, node: NodeId, agent: AgentId, to: NodeId, kernel: &mut Kernel) {
        let Some(id) = self.instance_at(agent, node) else { return };
        let instance = &self.instances[id.index()];
        if self.scenario.services[instance.place.service.index()].journal.is_none() {
            return;
        }
        let known = instance.shipped.iter().find(|shipped| shipped.to == to);
        let (entries, checkpoint) =
            known.map_or((0, 0), |shipped| (shipped.entries, shipped.checkpoint));
        let piece = instance.state.piece(entries, checkpoint);
        let size = instance.state.bytes_of(&piece);
        let shipment = Arc::new(Shipment { instance: id, agent, term: instance.term(), piece });
        self.send_state(node, to, agent, size, Content::Shipment(shipment), kernel);
    }

    fn handle_shipment(
        &mut self,
        node: NodeId,
        from: NodeId,
        shipment: Arc<Shipment>,
        kernel: &mut Kernel,
    ) {
        if self
            .host(node)
            .state_replicas
            .get(&shipment.agent)
            .is_some_and(|state_replica| state_replica.promised > shipment.term)
        {
            return;
        }
        let bytes = self.instances[shipment.instance.index()].state.bytes_of(&shipment.piece);
        let block = Block { node, from, shipment, bytes, written: None };
        if bytes == Bytes::ZERO {
            return self.take_block(block, false, kernel);
        }
        let key = self.blocks.insert(block);
        self.submit_disk(
            node,
            OperationKind::Write(bytes),
            Class::Service,
            DiskTag::BlockWrite(key),
            kernel,
        );
    }

    pub(super) fn block_written(
        &mut self,
        key: BlockKey,
        result: DiskOutcome,
        kernel: &mut Kernel,
    ) {
        if !result.acknowledged() {
            self.blocks.remove(key);
            return;
        }
        let block = &mut self.blocks[key];
        block.written = Some(result == DiskOutcome::Misdirected);
        let node = block.node;
        self.submit_disk(
            node,
            OperationKind::Sync,
            Class::Service,
            DiskTag::BlockSync(key),
            kernel,
        );
    }

    pub(super) fn block_synced(&mut self, key: BlockKey, result: DiskOutcome, kernel: &mut Kernel) {
        let Some(block) = self.blocks.remove(key) else { return };
        if result.acknowledged() {
            let misdirected = block.written == Some(true);
            self.take_block(block, misdirected, kernel);
        } else {
            self.host(block.node).disk.free(block.bytes);
        }
    }

    /// A shipment is durable: it becomes part of the copy, and the sender learns of it.
    fn take_block(&mut self, block: Block, misdirected: bool, kernel: &mut Kernel) {
        let Block { node, from, shipment, bytes, .. } = block;
        let service = self.service_of(shipment.agent);
        let journal = self.scenario.services[service.index()]
            .journal
            .as_ref()
            .expect("only journals are shipped");
        let host = self.nodes[node.index()].host.as_mut().expect("edges keep no copies");
        let taken = match host.state_replicas.get_mut(&shipment.agent) {
            Some(state_replica) if state_replica.promised > shipment.term => {
                return host.disk.free(bytes);
            }
            Some(state_replica) => {
                state_replica.file.take(&shipment.piece, misdirected).inspect(|_| {
                    (state_replica.by, state_replica.promised) =
                        (Some(shipment.term), shipment.term);
                })
            }
            // A piece out of the middle is no copy.
            None => {
                let mut empty = StateFile::new(journal.entry, journal.snapshot);
                empty.take(&shipment.piece, misdirected).inspect(|_| {
                    let state_replica = StateReplica {
                        file: empty,
                        by: Some(shipment.term),
                        promised: shipment.term,
                    };
                    host.state_replicas.insert(shipment.agent, state_replica);
                })
            }
        };
        let checkpoint = host
            .state_replicas
            .get(&shipment.agent)
            .and_then(|state_replica| state_replica.file.newest_checkpoint());
        let held = taken.is_ok().then(|| (shipment.piece.end(), checkpoint.unwrap_or(0)));
        host.disk.free(taken.unwrap_or(bytes));
        let content =
            Content::Confirmation { instance: shipment.instance, start: shipment.term.start, held };
        self.send_state(node, from, shipment.agent, Bytes::ZERO, content, kernel);
    }

    fn shipment_confirmed(
        &mut self,
        id: InstanceId,
        to: NodeId,
        start: u64,
        held: Option<(u64, u64)>,
        kernel: &mut Kernel,
    ) {
        let instance = &mut self.instances[id.index()];
        // What an earlier life had shipped may be of another past by now.
        if instance.start != start {
            return;
        }
        let known = instance.shipped.iter().position(|shipped| shipped.to == to);
        let before = known.map_or(0, |known| instance.shipped.swap_remove(known).entries);
        if let Some((entries, checkpoint)) = held {
            // Confirmations may overtake each other.
            instance.shipped.push(Shipped { to, entries: entries.max(before), checkpoint });
        }
        let entries = held.map_or(0, |(entries, _)| entries);
        self.handle_replication_ack(id, to, held.map(|(entries, _)| entries), kernel);
        self.report(id, AgentEvent::Shipped { to, entries }, kernel);
    }

    /// A start asks the state replicas, or goes on with what it was offered, or gives up.
    pub(super) fn fetch(&mut self, id: InstanceId, asked: u32, kernel: &mut Kernel) {
        let InstancePlace { agent, node, .. } = self.place(id);
        let instance = &mut self.instances[id.index()];
        let StateSource::Replica(replicas) = instance.source else { return };
        let enough = replicas.quorum() == 1
            && instance.offers.taken.is_none()
            && instance.offers.best(replicas).is_some();
        if asked > 0 && enough {
            return self.take_offer(id, asked, kernel);
        }
        // Without its quorum it would be worth nothing; it can only go on asking.
        if (asked >= FETCH_QUESTIONS && replicas.quorum() == 1) || replicas.is_empty() {
            return self.end_process(id, Exit::CorruptState, None, true, kernel);
        }
        instance.process = Process::Fetching { asked: asked + 1 };
        instance.offers = Offers::default();
        let life = instance.life;
        let term = instance.term();
        let again = kernel
            .now()
            .saturating_add(FETCH_WAIT.saturating_mul(1 << asked.min(FETCH_QUESTIONS - 1)));
        kernel.set_timer(instance.timer, again, Event::Agent(id, life));
        // With a single state replica there is no choice, so there is no need to ask what it has.
        if replicas.len() == 1 {
            instance.offers.taken = replicas.first();
            let content = Content::Fetch { instance: id, life, term };
            return replicas.iter().for_each(|replica| {
                self.send_state(node, replica, agent, Bytes::ZERO, content.clone(), kernel)
            });
        }
        for replica in replicas.iter() {
            self.send_state(
                node,
                replica,
                agent,
                Bytes::ZERO,
                Content::Ask { instance: id, life, term },
                kernel,
            );
        }
    }

    /// A state replica has said what it has.
    #[cold]
    fn handle_state_offer(
        &mut self,
        id: InstanceId,
        life: u32,
        from: NodeId,
        offer: Offer,
        kernel: &mut Kernel,
    ) {
        let instance = &mut self.instances[id.index()];
        if instance.life == life {
            instance.offers.add(from, offer);
            self.choose_offer(id, from, kernel);
        }
    }

    /// Acts on the offers so far, unless one is being fetched. `from` has responded last.
    fn choose_offer(&mut self, id: InstanceId, from: NodeId, kernel: &mut Kernel) {
        let instance = &self.instances[id.index()];
        let (Process::Fetching { asked }, StateSource::Replica(replicas), None) =
            (instance.process, instance.source, instance.offers.taken)
        else {
            return;
        };
        match instance.offers.next(replicas) {
            Next::Fetch => self.take_offer(id, asked, kernel),
            Next::StartEmpty => {
                kernel.cancel_timer(instance.timer);
                let nothing =
                    Piece { checkpoint: false, before: Entries::new(), entries: Entries::new() };
                self.state_fetched(id, Arc::new(nothing), from, kernel);
            }
            Next::GiveUp => self.end_process(id, Exit::CorruptState, None, true, kernel),
            Next::WaitBriefly => {
                let soon = kernel.now().saturating_add(OTHERS_WAIT);
                if kernel.timer_deadline(instance.timer).is_some_and(|deadline| soon < deadline) {
                    kernel.set_timer(instance.timer, soon, Event::Agent(id, instance.life));
                }
            }
            Next::Wait => {}
        }
    }

    /// Fetches the best copy that was offered.
    fn take_offer(&mut self, id: InstanceId, asked: u32, kernel: &mut Kernel) {
        let InstancePlace { agent, node, .. } = self.place(id);
        let instance = &mut self.instances[id.index()];
        let StateSource::Replica(replicas) = instance.source else { return };
        let Some(replica) = instance.offers.best(replicas) else { return };
        instance.offers.taken = Some(replica);
        let content = Content::Fetch { instance: id, life: instance.life, term: instance.term() };
        let again = kernel
            .now()
            .saturating_add(FETCH_WAIT.saturating_mul(1 << (asked - 1).min(FETCH_QUESTIONS - 1)));
        kernel.set_timer(instance.timer, again, Event::Agent(id, instance.life));
        self.send_state(node, replica, agent, Bytes::ZERO, content, kernel);
    }

    #[cold]
    fn handle_state_request(
        &mut self,
        node: NodeId,
        agent: AgentId,
        instance: InstanceId,
        life: u32,
        kernel: &mut Kernel,
    ) {
        let best = self.best_here(node, agent).map(|(_, file)| file);
        match best.and_then(|file| file.whole().map(|piece| file.bytes_of(&piece))) {
            Some(bytes) => {
                let tag = DiskTag::StateReplicaRead { instance, life };
                self.submit_disk(node, OperationKind::Read(bytes), Class::Service, tag, kernel);
            }
            None => self.send_fetched(node, instance, life, None, kernel),
        }
    }

    #[cold]
    pub(super) fn handle_state_read(
        &mut self,
        node: NodeId,
        id: InstanceId,
        life: u32,
        result: DiskOutcome,
        kernel: &mut Kernel,
    ) {
        let agent = self.place(id).agent;
        let best = if result.acknowledged() { self.best_here(node, agent) } else { None };
        let piece = best.and_then(|(_, file)| file.whole());
        self.send_fetched(node, id, life, piece, kernel);
    }

    fn send_fetched(
        &mut self,
        node: NodeId,
        id: InstanceId,
        life: u32,
        piece: Option<Piece>,
        kernel: &mut Kernel,
    ) {
        let InstancePlace { agent, node: to, .. } = self.place(id);
        let size = piece
            .as_ref()
            .map_or(Bytes::ZERO, |piece| self.instances[id.index()].state.bytes_of(piece));
        let content = Content::Fetched { instance: id, life, piece: piece.map(Arc::new) };
        self.send_state(node, to, agent, size, content, kernel);
    }

    #[cold]
    fn handle_fetched_state(
        &mut self,
        from: NodeId,
        id: InstanceId,
        life: u32,
        piece: Option<Arc<Piece>>,
        kernel: &mut Kernel,
    ) {
        let instance = &mut self.instances[id.index()];
        let is_fetching = matches!(instance.process, Process::Fetching { .. });
        if !is_fetching || instance.life != life || instance.offers.taken != Some(from) {
            return;
        }
        if let Some(piece) = piece {
            kernel.cancel_timer(instance.timer);
            self.state_fetched(id, piece, from, kernel);
        } else {
            instance.offers.note_failed_read();
            self.choose_offer(id, from, kernel);
        }
    }
}
