//! What can happen in the world, and what is on its way. Events are small; their contents are
//! stored in tables.

use hms_machine::{
    AgentEvent, AgentId, Bytes, CallOutcome, Duration, Instant, NodeId, Origin, Priority, ServiceId,
};
use slotmap::{Key, new_key_type};

use super::reasons::Blame;
use super::state_replicas::StateMessage;
use crate::faults::FaultId;

new_key_type! {
    /// A message on its way.
    pub struct FlightKey;
    /// A call in progress, from its first attempt to its end.
    pub struct CallKey;
    /// A request at an agent.
    pub struct JobKey;
    /// A request that a fault holds back in front of its replica.
    pub struct DelayKey;
    /// A shipment that is being written to the disk of its receiver.
    pub struct BlockKey;
    /// A message that was lost and will be sent again.
    pub struct LostKey;
}

/// A process of an agent on a node: one for each pair that was ever started, in order of their
/// first start. The first ones, one for each agent on its first node, have the numbers of their
/// agents.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct InstanceId(pub(crate) u32);

impl InstanceId {
    pub(crate) fn from_index(index: usize) -> Self {
        InstanceId(u32::try_from(index).expect("fewer than 2^32 instances"))
    }

    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }
}

/// An item of the kernel's queue.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    /// A packet of a message reaches its receiver. The digest of sender, receiver, size and kind
    /// makes the trace hash see them.
    Deliver(FlightKey, u32),
    /// A request or a response was not confirmed in time: it is sent again.
    Resend(LostKey),
    /// The timeout that the node's machine asked for is due.
    NodeTimeout(NodeId),
    /// A task of the node's processor is done, or its slice is over.
    Cpu(NodeId),
    /// An operation of the node's disk is done.
    Disk(NodeId),
    /// Some agent of the node may have outgrown its memory.
    Memory(NodeId),
    /// The node's power-on self test and boot are over.
    Boot(NodeId, u32),
    /// The next request of an open load or of a herd arrives.
    Arrival(u32),
    /// The think time of a closed client is over.
    Think {
        /// The load.
        load: u32,
        /// The client.
        client: u32,
    },
    /// An attempt has timed out, or the backoff before a retry is over.
    Call(CallKey),
    /// The wait of a request is over, or its calls have ended while its host was paused.
    Waited(JobKey),
    /// A request that a fault has delayed reaches its replica.
    DelayOver(DelayKey),
    /// The agent's process has finished its start-up work, asks again for its state or its
    /// dependencies, or has had its time to stop.
    Agent(InstanceId, u32),
    /// A crash loop ends this life of the agent.
    CrashLoop(InstanceId, u32),
    /// A late response to a probe is due.
    LateCheck(InstanceId),
    /// The agent flushes its journal.
    Flush(InstanceId, u32),
    /// The agent checks entries for which no state replica has been confirmed yet.
    Unconfirmed(InstanceId, u32),
    /// A fault begins.
    FaultBegins(FaultId),
    /// A fault ends.
    FaultEnds(FaultId),
    /// A host joins or leaves: the change of the scenario at this position.
    HostChange(u32),
    /// The autoscaler at this position measures the CPU use of its replicas.
    MeasureUsage(u32),
    /// The autoscaler at this position decides.
    Scale(u32),
    /// The control plane begins to replace pods of a service, for a push.
    Replace(ServiceId, FaultId),
    /// A round of the control plane for a service.
    Reconcile(ServiceId),
    /// The control plane looks at all hosts.
    MonitorHosts,
    /// Callers learn of the new pod of a replica.
    Publish(AgentId, NodeId),
    /// A round of the operator's tools.
    Operator,
    /// A period of the controller ends.
    Control,
    /// A row of the series is due.
    Sample,
}

impl Event {
    /// Kind and indices in 64 bits.
    #[inline(always)]
    pub(crate) fn fingerprint(&self) -> u64 {
        let (kind, body) = match *self {
            Event::Deliver(flight, digest) => (1, flight.data().as_ffi() ^ u64::from(digest) << 24),
            Event::NodeTimeout(node) => (2, u64::from(node.0)),
            Event::Cpu(node) => (3, u64::from(node.0)),
            Event::Disk(node) => (4, u64::from(node.0)),
            Event::Memory(node) => (5, u64::from(node.0)),
            Event::Boot(node, life) => (6, u64::from(node.0) | u64::from(life) << 32),
            Event::Arrival(load) => (7, u64::from(load)),
            Event::Think { load, client } => (8, u64::from(load) << 32 | u64::from(client)),
            Event::Call(call) => (9, call.data().as_ffi()),
            Event::Agent(instance, life) => (10, u64::from(instance.0) | u64::from(life) << 32),
            Event::CrashLoop(instance, life) => (11, u64::from(instance.0) | u64::from(life) << 32),
            Event::Flush(instance, life) => (12, u64::from(instance.0) | u64::from(life) << 32),
            Event::Unconfirmed(instance, life) => {
                (16, u64::from(instance.0) | u64::from(life) << 32)
            }
            Event::FaultBegins(fault) => (13, u64::from(fault.0)),
            Event::FaultEnds(fault) => (14, u64::from(fault.0)),
            Event::Waited(job) => (20, job.data().as_ffi()),
            Event::DelayOver(request) => (21, request.data().as_ffi()),
            Event::MeasureUsage(scaler) => (22, u64::from(scaler)),
            Event::Scale(scaler) => (23, u64::from(scaler)),
            Event::Replace(service, fault) => (24, u64::from(service.0) | u64::from(fault.0) << 32),
            Event::Reconcile(service) => (25, u64::from(service.0)),
            Event::Publish(agent, node) => (26, u64::from(agent.0) | u64::from(node.0) << 32),
            Event::LateCheck(instance) => (27, u64::from(instance.0)),
            Event::MonitorHosts => (28, 0),
            Event::Control => (29, 0),
            Event::Operator => (19, 0),
            Event::Sample => (15, 0),
            Event::HostChange(change) => (18, u64::from(change)),
            Event::Resend(lost) => (17, lost.data().as_ffi()),
        };
        body ^ kind << 59
    }

    /// Name of the kind of event that has this fingerprint, for reports. (Of a message or call in a
    /// slot of its table that was used more than 2^27 times, the name may be wrong.)
    pub fn kind_name(fingerprint: u64) -> &'static str {
        match fingerprint >> 59 {
            1 => "delivery of a message",
            2 => "waking of a node",
            3 => "end of work on a processor",
            4 => "end of a disk operation",
            5 => "check of memory",
            6 => "end of a boot",
            7 => "arrival of a request",
            8 => "end of a client's thinking",
            9 => "time-out or retry of a call",
            10 => "start-up or stop of an agent",
            11 => "strike of a crash loop",
            12 => "flush of a journal",
            13 => "beginning of a fault",
            14 => "end of a fault",
            15 => "sample of the series",
            16 => "wait for a copy",
            17 => "retransmission of a message",
            18 => "change of the hosts",
            19 => "round of the operator",
            20 => "end of a request's wait",
            21 => "end of an injected delay",
            22 => "measurement of an autoscaler",
            23 => "decision of an autoscaler",
            27 => "late response to a probe",
            29 => "call of a controller",
            _ => "unknown event",
        }
    }
}

/// A message on its way.
#[derive(Clone, Debug)]
pub(crate) struct Flight<M> {
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) bytes: Bytes,
    /// Packets that have not arrived yet (two after a duplication).
    pub(crate) packets: u32,
    /// Whether one has arrived whole.
    pub(crate) taken: bool,
    pub(crate) corrupt: bool,
    /// When it was sent.
    pub(crate) sent: Instant,
    /// When the first packet of it arrives.
    pub(crate) due: Instant,
    pub(crate) payload: Payload<M>,
}

#[derive(Clone, Debug)]
pub(crate) enum Payload<M> {
    Stack(M),
    Request(Request),
    Reply(Reply),
    State(StateMessage),
}

impl<M> Payload<M> {
    /// The call and the ordinal of the attempt to which it belongs.
    pub(super) fn attempt(&self) -> Option<(CallKey, u32)> {
        match self {
            Payload::Request(request) => Some((request.call, request.attempt)),
            Payload::Reply(reply) => Some((reply.call, reply.attempt)),
            Payload::Stack(_) | Payload::State(_) => None,
        }
    }
}

/// An attempt on its way to an agent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    pub(crate) call: CallKey,
    /// Which attempt it is: the ordinal of its draws.
    pub(crate) attempt: u32,
    /// How often the network has lost it.
    pub(crate) losses: u32,
    pub(crate) agent: AgentId,
    /// Index into the operations of the agent's service.
    pub(crate) operation: u32,
    pub(crate) trace: u64,
    /// Stands for what is asked: unlike the trace id, it stays when a request further up is retried.
    pub(crate) content: u64,
    /// The trace id of the client's request for which it is made.
    pub(crate) root: u64,
    /// It must not be executed twice.
    pub(crate) is_write: bool,
    /// It is made for an operation that is stated to be idempotent, so a repetition does no harm.
    pub(crate) is_covered: bool,
    pub(crate) priority: Priority,
    /// Until its caller gives up, when it was sent.
    pub(crate) left: Duration,
    /// Kills the process that works on it.
    pub(crate) poison: bool,
    /// Of the primary that calls.
    pub(crate) token: Option<super::fencing::Token>,
    /// Only asks whether the agent is ready.
    pub(crate) ping: bool,
}

/// The response to an attempt. It says for itself how it travels: its call may have ended.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reply {
    pub(crate) call: CallKey,
    pub(crate) attempt: u32,
    /// How often the network has lost it.
    pub(crate) losses: u32,
    pub(crate) service: ServiceId,
    pub(crate) trace: u64,
    pub(crate) outcome: CallOutcome,
    /// Of an error or a refusal: where it comes from.
    pub(crate) origin: Origin,
    /// The error has a status such as 403, which blames the request and not the server.
    pub(crate) rejected: bool,
    /// Somewhere below, a fallback response stood in for a service.
    pub(crate) degraded: bool,
    /// It is no success because the network lost what was asked further down.
    pub(crate) lost: bool,
    /// How long the agent had the request.
    pub(crate) held: Duration,
    /// Why it is no success of the service's own; `None` of an error: the service has failed by
    /// itself.
    pub(crate) blame: Option<Blame>,
}

/// What a host's processor works on. With a whole word as its tag it is copied in whole words, which
/// the processor can forward from write to read.
#[derive(Clone, Copy, Debug)]
#[repr(u64)]
pub(crate) enum Task {
    /// The stack handles a message.
    Deliver(FlightKey),
    /// The stack handles its timeout.
    Timeout,
    /// The stack handles the end of a write.
    Persisted { token: u64, ok: bool },
    /// The stack handles news of an agent.
    Agent { agent: AgentId, event: AgentEvent },
    /// The stack asks its host for readings.
    Measure,
    /// The stack used more time than the fixed cost.
    Overhead,
    /// An agent works on a request.
    Job(JobKey),
    /// An agent replays its journal.
    Replay { instance: InstanceId, life: u32 },
}

/// What a host's disk works for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum DiskTag {
    /// The write of a record of the stack; its flush follows.
    RecordWrite,
    /// The flush of a record of the stack.
    RecordSync { token: u64 },
    /// The write of a journal entry for a request.
    EntryWrite { instance: InstanceId, job: JobKey },
    /// The flush of a journal; acknowledges the request if it was made for one.
    EntrySync { instance: InstanceId, job: Option<JobKey> },
    /// The reading of a state at start.
    Load { instance: InstanceId, life: u32 },
    /// The flush of a journal before its process ends.
    StopSync { instance: InstanceId, life: u32 },
    /// The write of a checkpoint, or of a state that was fetched.
    FileWrite { instance: InstanceId, life: u32, bytes: Bytes },
    /// The flush of such a file, and of the journal with it.
    FileSync { instance: InstanceId, life: u32 },
    /// The reading of a state replica for this instance, which starts elsewhere.
    StateReplicaRead { instance: InstanceId, life: u32 },
    /// The write of a shipment.
    BlockWrite(BlockKey),
    /// The flush of a shipment.
    BlockSync(BlockKey),
}

/// A file that a crash may tear.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum File {
    /// What the node's software persists.
    Records,
    /// An instance's journal.
    Journal(InstanceId),
    /// A file that counts only when it is complete.
    Whole,
}

impl DiskTag {
    /// The file that is torn when a crash interrupts the operation.
    pub(crate) fn file(self) -> File {
        match self {
            DiskTag::RecordWrite | DiskTag::RecordSync { .. } => File::Records,
            DiskTag::EntryWrite { instance, .. }
            | DiskTag::EntrySync { instance, .. }
            | DiskTag::StopSync { instance, .. }
            | DiskTag::FileSync { instance, .. } => File::Journal(instance),
            DiskTag::Load { .. }
            | DiskTag::FileWrite { .. }
            | DiskTag::StateReplicaRead { .. }
            | DiskTag::BlockWrite(_)
            | DiskTag::BlockSync(_) => File::Whole,
        }
    }
}
