//! Messages between nodes, and their sizes on the wire.

use std::collections::BTreeSet;
use std::sync::Arc;

use hms_machine::change::ChangeId;
use hms_machine::sorted::SortedSet;
use hms_machine::{
    AgentId, Bytes, Cause, Component, Duration, Instant, Message, NodeId, ServiceId,
};
use hms_raft::store;

use crate::beliefs::assignments::Moves;
use crate::coordination::{self, Command};
use crate::health::swim::SwimMessage;
pub use crate::health::watch::Beat;
use crate::health::watch::WatchMessage;
use crate::metrics::Report;
use crate::rollout::RolloutMessage;

/// UDP and IP headers.
const HEADERS: u64 = 28;

/// A message of the stack.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
// With a whole word as its tag it is copied in whole words, which the processor can forward.
#[repr(u64)]
pub enum StackMessage {
    /// A heartbeat with the sender's status. Shared by all its receivers.
    Heartbeat(Arc<Beat>),
    /// Probes, responses and gossip of SWIM.
    Swim {
        /// Reading of the sender's wall clock.
        sent: Instant,
        /// What is said.
        message: SwimMessage,
    },
    /// To the believed leader: what the sender has counted.
    Metrics(Arc<Report>),
    /// The moves of agents that the sender knows.
    Moves(Arc<Moves>),
    /// The same, sent when the sender has just moved some agents.
    Order {
        /// What has been moved, the newest moves among it.
        moves: Arc<Moves>,
        /// The agents of the newest moves; on the wire, one bit of each move.
        agents: Arc<Vec<AgentId>>,
        /// Reading of the sender's wall clock.
        sent: Instant,
    },
    /// "What has been moved?" A node that boots asks before it starts its agents.
    Ask,
    /// To a node that has asked: how long services take to start.
    StartTimes(Arc<Vec<(ServiceId, Duration)>>),
    /// The response.
    Answer {
        /// What has been moved.
        moves: Arc<Moves>,
        /// The latest incarnation of the asking node that the sender knows; 0 if none.
        known: u64,
    },
    /// The same response, from one of the voters: it has all moves that were agreed on.
    Agreed {
        /// What has been moved.
        moves: Arc<Moves>,
        /// The latest incarnation of the asking node that the sender knows; 0 if none.
        known: u64,
    },
    /// Between the voters.
    Raft(Box<hms_raft::Message<Command>>),
    /// From the leader that these hosts have elected, to all nodes.
    Leads {
        /// Its term; of two leaders, the later one counts.
        term: u64,
        /// Replicas to which callers prefer others.
        avoided: Arc<SortedSet<AgentId>>,
        /// Voters and learners; a host that was removed learns it from this.
        group: Arc<BTreeSet<NodeId>>,
    },
    /// To that leader: the replicas behind open breakers of the sender.
    Avoid {
        /// All of them.
        agents: Arc<SortedSet<AgentId>>,
    },
    /// To that leader: an agent that was moved away from the sender works there.
    TakeBack {
        /// The agent.
        agent: AgentId,
        /// How often it has been moved, this time included.
        epoch: u32,
    },
    /// To the believed leader: the incoming state replica of an agent has its copy.
    Copied {
        /// The agent.
        agent: AgentId,
        /// How often it has been moved.
        epoch: u32,
        /// Version of its state replicas.
        version: u32,
    },
    /// Between that leader and all nodes, about the configuration.
    Rollout(Box<RolloutMessage>),
    /// From a candidate for leadership: asks for the receiver's vote.
    RequestVote {
        /// Reading of the sender's monotonic clock.
        asked: Instant,
    },
    /// The response.
    Vote {
        /// The `asked` of the request.
        asked: Instant,
        /// Whether the sender follows.
        granted: bool,
    },
    /// To the believed leader: an agent cannot be recovered on its node.
    Move {
        /// The agent.
        agent: AgentId,
        /// Why it has to leave.
        cause: Cause,
    },
    /// To the new node of an agent that still works on its old one: asks whether the agent is ready
    /// there.
    Relieve {
        /// The agent.
        agent: AgentId,
    },
    /// The response, once it is.
    Relieved {
        /// The agent.
        agent: AgentId,
    },
    /// To the believed leader: whether the sender suspects a node.
    Report {
        /// The node.
        about: NodeId,
        /// Whether it is suspected.
        suspected: bool,
    },
    /// To all callers: the sender's replicas that are endpoints of their services.
    Endpoints {
        /// The sender's incarnation, and the number of this report within it.
        number: (u64, u64),
        /// The replicas.
        ready: Arc<Vec<AgentId>>,
    },
    /// From a caller: an active health check of a replica.
    Check {
        /// The replica.
        agent: AgentId,
        /// Reading of the sender's monotonic clock.
        sent: Instant,
    },
    /// The response.
    Checked {
        /// The replica.
        agent: AgentId,
        /// The `sent` of the check.
        sent: Instant,
        /// Whether the replica takes requests.
        ok: bool,
    },
    /// The response to `Relieve` while the replacement is not ready.
    StillStarting {
        /// The agent.
        agent: AgentId,
    },
    /// To the leader of the voters: about the session or the lock of a replica.
    LeaseRequest(Arc<store::Request>),
    /// The response, once the voters have agreed on it.
    LeaseReply(Box<store::Reply>),
    /// From a host that monitors the receiver in place of failed ones, or checks its links.
    Ping,
    /// The response.
    Pong,
    /// To the sender's monitors: the process of an agent has just crashed.
    Crashed {
        /// The agent.
        agent: AgentId,
    },
    /// To the sender's monitors: a request has probably caused a crash.
    Blamed {
        /// The service whose agent has crashed.
        service: ServiceId,
        /// The request's trace id.
        trace: u64,
    },
    /// To the node of a stateful agent's replacement, after the agent was moved back.
    ConfirmCancel {
        /// The agent.
        agent: AgentId,
        /// The epoch of the cancelled move.
        epoch: u32,
    },
    /// The response.
    Cancelled {
        /// The agent.
        agent: AgentId,
        /// The epoch of the cancelled move.
        epoch: u32,
        /// The replacement has stopped, and was never ready.
        is_safe: bool,
    },
}

impl From<WatchMessage> for StackMessage {
    #[inline]
    fn from(message: WatchMessage) -> Self {
        match message {
            WatchMessage::Heartbeat(beat) => StackMessage::Heartbeat(beat),
            WatchMessage::Swim { sent, message } => StackMessage::Swim { sent, message },
            WatchMessage::Ping => StackMessage::Ping,
        }
    }
}

impl From<hms_raft::Message<Command>> for StackMessage {
    fn from(message: hms_raft::Message<Command>) -> Self {
        StackMessage::Raft(Box::new(message))
    }
}

impl From<RolloutMessage> for StackMessage {
    fn from(message: RolloutMessage) -> Self {
        StackMessage::Rollout(Box::new(message))
    }
}

impl StackMessage {
    /// The size of any message. It is not inlined where heartbeats are sent.
    fn any_bytes(&self) -> Bytes {
        // The membership counts its own headers; the clock comes on top.
        if let StackMessage::Swim { message, .. } = self {
            return message.bytes() + Bytes(8);
        }
        Bytes(HEADERS)
            + match self {
                StackMessage::Heartbeat(beat) => Bytes(beat.bytes()),
                StackMessage::Swim { .. } => Bytes::ZERO,
                StackMessage::Metrics(report) => Bytes(1) + report.bytes(),
                StackMessage::Moves(moves) => Bytes(1 + 2) + moves.bytes(),
                StackMessage::Order { moves, .. } => Bytes(1 + 2 + 8) + moves.bytes(),
                StackMessage::Ask | StackMessage::Ping | StackMessage::Pong => Bytes(1),
                StackMessage::StartTimes(times) => Bytes(1 + 2 + 12 * times.len() as u64),
                StackMessage::Answer { moves, .. } | StackMessage::Agreed { moves, .. } => {
                    Bytes(1 + 2 + 8) + moves.bytes()
                }
                StackMessage::Raft(message) => Bytes(1) + coordination::bytes(message),
                StackMessage::Leads { avoided, group, .. } => {
                    Bytes(1 + 8 + 2 + 1 + 4 * (avoided.len() + group.len()) as u64)
                }
                StackMessage::Rollout(message) => message.bytes(),
                StackMessage::Copied { .. } => Bytes(1 + 4 + 4 + 4),
                StackMessage::Avoid { agents } => Bytes(1 + 2 + 4 * agents.len() as u64),
                StackMessage::TakeBack { .. } => Bytes(1 + 4 + 4),
                StackMessage::RequestVote { .. } => Bytes(1 + 8),
                StackMessage::Vote { .. } => Bytes(1 + 8 + 1),
                StackMessage::Move { .. }
                | StackMessage::Relieve { .. }
                | StackMessage::StillStarting { .. }
                | StackMessage::Crashed { .. }
                | StackMessage::Relieved { .. } => Bytes(1 + 4),
                StackMessage::ConfirmCancel { .. } => Bytes(1 + 4 + 4),
                StackMessage::Cancelled { .. } => Bytes(1 + 4 + 4 + 1),
                StackMessage::Report { .. } => Bytes(1 + 4 + 1),
                StackMessage::Endpoints { ready, .. } => {
                    Bytes(1 + 8 + 8 + 2 + 4 * ready.len() as u64)
                }
                StackMessage::LeaseRequest(request) => Bytes(1 + request.bytes()),
                StackMessage::LeaseReply(_) => Bytes(1 + 8 + 8 + 1 + 16),
                StackMessage::Check { .. } | StackMessage::Blamed { .. } => Bytes(1 + 4 + 8),
                StackMessage::Checked { .. } => Bytes(1 + 4 + 8 + 1),
            }
    }
}

impl Message for StackMessage {
    #[inline]
    fn bytes(&self) -> Bytes {
        match self {
            StackMessage::Heartbeat(beat) => Bytes(HEADERS + beat.bytes()),
            other => other.any_bytes(),
        }
    }

    fn is_about_configuration(&self) -> bool {
        matches!(self, StackMessage::Rollout(_))
    }

    fn change(&self) -> Option<ChangeId> {
        let StackMessage::Rollout(message) = self else { return None };
        if let RolloutMessage::Store { change, .. } = **message { change } else { None }
    }

    fn carries_metrics(&self) -> bool {
        matches!(self, StackMessage::Metrics(_))
    }

    fn component(&self) -> Component {
        match self {
            StackMessage::Heartbeat(_)
            | StackMessage::Swim { .. }
            | StackMessage::Report { .. }
            | StackMessage::Metrics(_)
            | StackMessage::Endpoints { .. }
            | StackMessage::Ping
            | StackMessage::Pong
            | StackMessage::Check { .. }
            | StackMessage::Crashed { .. }
            | StackMessage::Checked { .. } => Component::Health,
            StackMessage::Moves(_)
            | StackMessage::Order { .. }
            | StackMessage::Ask
            | StackMessage::StartTimes(_)
            | StackMessage::RequestVote { .. }
            | StackMessage::Vote { .. }
            | StackMessage::Answer { .. }
            | StackMessage::Agreed { .. }
            | StackMessage::Raft(_)
            | StackMessage::Rollout(_)
            | StackMessage::Leads { .. }
            | StackMessage::Avoid { .. }
            | StackMessage::TakeBack { .. }
            | StackMessage::Copied { .. }
            | StackMessage::Move { .. }
            | StackMessage::Relieve { .. }
            | StackMessage::StillStarting { .. }
            | StackMessage::ConfirmCancel { .. }
            | StackMessage::Cancelled { .. }
            | StackMessage::LeaseRequest(_)
            | StackMessage::LeaseReply(_)
            | StackMessage::Blamed { .. }
            | StackMessage::Relieved { .. } => Component::Supervisor,
        }
    }
}
