//! What a process and its parent tell each other, on a pair of sockets that has no address.

use std::fs::File;
use std::io::{self, IoSlice, IoSliceMut, Read};
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;

use hms_machine::{AgentId, Alert, Duration, Instant, NodeId, Probe};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use serde::{Deserialize, Serialize};

use crate::observation::AttemptId;
use crate::spec::{Program, RunSpec};
use crate::system::RunClock;
use crate::wire::Blob;

/// The first message to a new process.
#[derive(Serialize, Deserialize)]
pub(crate) struct Assignment {
    pub(crate) parent: u32,
    pub(crate) spec: RunSpec,
    pub(crate) role: Role,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Role {
    /// Its handles follow, and then the clock.
    Node(NodeRole),
    Agent(AgentRole),
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct NodeRole {
    pub(crate) node: NodeId,
    pub(crate) rebooted: bool,
    pub(crate) program: Program,
    pub(crate) secret: Secret,
    /// By node.
    pub(crate) ports: Vec<Ports>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct AgentRole {
    pub(crate) agent: AgentId,
    pub(crate) node: NodeId,
    pub(crate) clock: RunClock,
    /// When the stated start-up time is over.
    pub(crate) started_up: Instant,
}

/// The ports of a node on 127.0.0.1.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Ports {
    pub(crate) udp: u16,
    pub(crate) tcp: u16,
}

/// The first bytes of every datagram and connection of a run.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Secret(pub(crate) [u8; 16]);

impl Secret {
    pub(crate) fn draw() -> io::Result<Secret> {
        let mut bytes = [0; 16];
        File::open("/dev/urandom")?.read_exact(&mut bytes)?;
        Ok(Secret(bytes))
    }

    /// Takes the same time wherever the difference is.
    pub(crate) fn matches(self, bytes: [u8; 16]) -> bool {
        std::hint::black_box(u128::from_le_bytes(self.0) ^ u128::from_le_bytes(bytes)) == 0
    }
}

/// From a node to the process that started it.
#[derive(Serialize, Deserialize)]
pub(crate) enum FromNode {
    Status(Status),
    /// An alert, with the time at which it was sent.
    Alert(Instant, Alert),
}

/// From a node: once when it can begin, then at intervals.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Status {
    /// The node and its agents.
    pub(crate) processes: usize,
    /// Their memory, bytes.
    pub(crate) memory: u64,
    /// The run is over, and all is recorded.
    pub(crate) done: bool,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum ToAgent {
    /// The state: a checkpoint and the entries behind it.
    Load {
        snapshot: Option<Blob>,
        entries: Vec<Blob>,
    },
    Probe {
        probe: Probe,
        asked: Instant,
    },
    Work(Work),
    /// The end of a call or of an append; `None` if it has failed.
    Result {
        token: u64,
        body: Option<Blob>,
    },
    Checkpoint,
}

/// A request for a worker.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Work {
    pub(crate) job: u64,
    pub(crate) attempt: AttemptId,
    pub(crate) probe: bool,
    pub(crate) poison: bool,
    pub(crate) body: Blob,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum FromAgent {
    StartedUp,
    Loaded,
    Probed {
        probe: Probe,
        asked: Instant,
    },
    /// `call` is a position among the calls of the service.
    Call {
        job: u64,
        token: u64,
        call: usize,
        body: Blob,
    },
    Append {
        job: u64,
        token: u64,
        entry: Blob,
        /// The request does nothing more than respond, so it needs no worker after this.
        is_last: bool,
    },
    /// `body` is `None` for an error; `cpu` is what the process has used for the request.
    Answer {
        job: u64,
        body: Option<Blob>,
        cpu: Duration,
    },
    Snapshot(Blob),
}

/// UDP socket, TCP listener, disk and log of a node.
const HANDLES: usize = 4;

pub(crate) fn send_handles(
    socket: &UnixStream,
    handles: [BorrowedFd<'_>; HANDLES],
) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(HANDLES))];
    let mut buffer = SendAncillaryBuffer::new(&mut space);
    assert!(buffer.push(SendAncillaryMessage::ScmRights(&handles)), "the space was made for them");
    rustix::io::retry_on_intr(|| {
        sendmsg(socket, &[IoSlice::new(&[0])], &mut buffer, SendFlags::NOSIGNAL)
    })?;
    Ok(())
}

pub(crate) fn receive_handles(socket: &UnixStream) -> io::Result<[OwnedFd; HANDLES]> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(HANDLES))];
    let mut buffer = RecvAncillaryBuffer::new(&mut space);
    recvmsg(socket, &mut [IoSliceMut::new(&mut [0])], &mut buffer, RecvFlags::CMSG_CLOEXEC)?;
    let handles: Vec<OwnedFd> = match buffer.drain().next() {
        Some(RecvAncillaryMessage::ScmRights(handles)) => handles.collect(),
        _ => Vec::new(),
    };
    handles
        .try_into()
        .map_err(|_| io::Error::other("the sockets and files of the node did not arrive"))
}
