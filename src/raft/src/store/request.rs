//! What clients ask of the store, and what they hear back.

use std::fmt;
use std::sync::Arc;

use hms_machine::{Duration, Instant};
use serde::{Deserialize, Serialize};

use super::wire::wire;

macro_rules! number {
    ($($(#[$doc:meta])* $name:ident,)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub struct $name(pub u64);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        wire!(struct $name(u64));
    )*};
}

number! {
    /// A client, by a number that it chose; no two clients have the same.
    ClientId,
    /// A session. No two sessions ever have the same number.
    SessionId,
    /// A lease. No two leases ever have the same number.
    LeaseId,
    /// A fencing token. A later owner of a lock has a greater one.
    Token,
}

impl SessionId {
    /// The lease that lives exactly as long as the session: every request renews it.
    pub const fn lease(self) -> LeaseId {
        LeaseId(self.0)
    }
}

/// What the log holds: a request, and the time at which the leader took it in.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Command {
    /// The log's time, from the leader's [`LogClock`](super::LogClock).
    pub at: Instant,
    /// The request.
    pub request: Arc<Request>,
}

/// What a client, or the leader itself, asks.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Request {
    /// Time passes. The leader proposes it when nobody asks for anything, so that leases of silent
    /// clients end.
    Tick,
    /// Begins a session. Asked twice it begins two, of which the client uses one, and the other
    /// ends by itself.
    Open {
        /// Who asks.
        client: ClientId,
        /// The session ends after so long without a request.
        ttl: Duration,
    },
    /// Does something exactly once, however often the request arrives.
    Act {
        /// Who asks.
        client: ClientId,
        /// Its session.
        session: SessionId,
        /// Number of the request in this session, from 1.
        number: u64,
        /// The client has the answers of all requests up to this number, so that they can be
        /// forgotten.
        answered: u64,
        /// What to do.
        action: Action,
    },
}

/// What a request does.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Action {
    /// Nothing but to keep the session, as every request does.
    KeepAlive,
    /// Ends the session with all its leases.
    Close,
    /// Reads and changes keys, all at once or not at all.
    Transact(Transaction),
    /// Begins a lease, which ends with the session at the latest.
    Grant {
        /// It ends after so long without a renewal.
        ttl: Duration,
    },
    /// Lets a lease run for its full time again.
    Renew {
        /// Which.
        lease: LeaseId,
    },
    /// Ends a lease: its keys are deleted, its locks are free.
    Revoke {
        /// Which.
        lease: LeaseId,
    },
    /// Takes a lock, or waits for it in line. Who has it already, or waits, hears the same again.
    Acquire {
        /// Its name.
        lock: String,
        /// The lock is free again when this lease ends.
        lease: LeaseId,
        /// Whether to wait while somebody else has it. The [events](super::Store::events) tell who
        /// gets it.
        waits: bool,
    },
    /// Gives a lock back, or leaves the line.
    Release {
        /// Its name.
        lock: String,
        /// The lease under which it was taken.
        lease: LeaseId,
    },
    /// Limits what all keys with a common beginning may take together.
    Limit {
        /// The beginning; an empty one stands for all keys.
        prefix: String,
        /// The limit; `None` lifts it.
        quota: Option<Quota>,
    },
}

/// Reads and changes of several keys. If all conditions hold, `then` takes place, and `otherwise`
/// if not.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Transaction {
    /// What has to hold.
    pub conditions: Vec<Condition>,
    /// What happens if it does.
    pub then: Vec<Edit>,
    /// What happens if it does not.
    pub otherwise: Vec<Edit>,
}

/// A condition on the state before a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Condition {
    /// The key has this value; `None`: there is no such key.
    Is {
        /// The key.
        key: String,
        /// Its value.
        value: Option<Arc<[u8]>>,
    },
    /// The key was changed last at this [revision](super::Store::revision); 0: there is no such
    /// key.
    Unchanged {
        /// The key.
        key: String,
        /// The revision.
        since: u64,
    },
    /// The lock is held with this token. With this condition the store is a resource that checks
    /// the token itself.
    Holds {
        /// The lock.
        lock: String,
        /// The token.
        token: Token,
    },
}

/// A step of a transaction. Each answers with what the key was before.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Edit {
    /// Only reads.
    Get {
        /// The key.
        key: String,
    },
    /// Gives a key a value.
    Put {
        /// The key.
        key: String,
        /// Its value.
        value: Arc<[u8]>,
        /// The key is deleted when this lease ends. It has to be one of the same session.
        lease: Option<LeaseId>,
    },
    /// Deletes a key.
    Delete {
        /// The key.
        key: String,
    },
}

/// The value of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Item {
    /// The value.
    pub value: Arc<[u8]>,
    /// The [revision](super::Store::revision) that gave it.
    pub revision: u64,
    /// The lease with which it ends.
    pub lease: Option<LeaseId>,
}

/// Who has a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Holder {
    /// The lease under which it was taken.
    pub lease: LeaseId,
    /// What the holder shows to the resources that the lock protects; see [`Fence`](super::Fence).
    pub token: Token,
}

/// What keys may take together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Quota {
    /// Number of keys.
    pub keys: u64,
    /// Bytes of names and values.
    pub bytes: u64,
}

/// What a request brought.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Answer {
    /// It is done.
    Done,
    /// The session began.
    Opened {
        /// Its number.
        session: SessionId,
        /// It ends after so long without a request: what was asked for, or the longest that the
        /// store allows.
        ttl: Duration,
    },
    /// The transaction took place.
    Transacted {
        /// Whether all conditions held.
        held: bool,
        /// For each edit that took place: the key before it.
        before: Vec<Option<Item>>,
    },
    /// The lease began.
    Granted {
        /// Its number.
        lease: LeaseId,
        /// It ends after so long without a renewal.
        ttl: Duration,
    },
    /// The lock is taken.
    Acquired {
        /// The fencing token.
        token: Token,
    },
    /// Somebody else has the lock, and the lease is in line for it.
    Waits,
}

/// Why a request changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, Hash, thiserror::Error, Serialize, Deserialize)]
pub enum Rejection {
    /// The session ended. Whether requests without an answer took effect is not known any more.
    #[error("session {session} has ended: open another one, and check what its last requests did")]
    NoSession {
        /// Which.
        session: SessionId,
    },
    /// The client said that it has the answer to this request.
    #[error(
        "request {number} was answered, and the answer was forgotten when the client confirmed it"
    )]
    Forgotten {
        /// Its number.
        number: u64,
    },
    /// Too many requests of the session wait for the client to confirm their answers.
    #[error(
        "request {number} is too early: the client has not confirmed the answers to earlier ones"
    )]
    TooEarly {
        /// Its number.
        number: u64,
    },
    /// The lease ended, or belongs to another session.
    #[error("this session has no lease {lease}")]
    NoLease {
        /// Which.
        lease: LeaseId,
    },
    /// The lock is taken, and the request did not want to wait.
    #[error("the lock is taken")]
    Taken,
    /// The lease neither has the lock nor waits for it.
    #[error("lease {lease} does not have the lock")]
    NotHeld {
        /// The lease.
        lease: LeaseId,
    },
    /// A limit of the store is reached; see [`Limits`](super::Limits).
    #[error("{what}, and the store allows {limit}")]
    Full {
        /// What there would be.
        what: String,
        /// The limit.
        limit: u64,
    },
    /// A quota is used up.
    #[error(
        "keys that begin with {prefix:?} would take {wanted}, more than their quota of {quota}"
    )]
    OverQuota {
        /// The common beginning.
        prefix: String,
        /// What they would take.
        wanted: Quota,
        /// What they may take.
        quota: Quota,
    },
}

impl fmt::Display for Quota {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} keys and {} bytes", self.keys, self.bytes)
    }
}

/// What a request brought, or why it changed nothing.
pub type Outcome = Result<Answer, Rejection>;

/// An answer on its way to a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reply {
    /// To whom.
    pub client: ClientId,
    /// Number of the request that is answered; 0 for [`Request::Open`].
    pub number: u64,
    /// What it brought.
    pub outcome: Arc<Outcome>,
    /// Whether the request had been carried out before, and this is the answer from then.
    pub repeated: bool,
}

impl crate::Command for Command {
    fn bytes(&self) -> u64 {
        8 + self.request.bytes()
    }
}

impl Request {
    /// Size on the network and on disk, in bytes.
    pub fn bytes(&self) -> u64 {
        const HEADER: u64 = 33;
        match self {
            Request::Tick => 1,
            Request::Open { .. } => 17,
            Request::Act { action, .. } => HEADER + action.bytes(),
        }
    }
}

impl Action {
    fn bytes(&self) -> u64 {
        let texts = match self {
            Action::KeepAlive
            | Action::Close
            | Action::Grant { .. }
            | Action::Renew { .. }
            | Action::Revoke { .. } => 0,
            Action::Transact(Transaction { conditions, then, otherwise }) => {
                let edits = then.iter().chain(otherwise).map(|edit| match edit {
                    Edit::Get { key } | Edit::Delete { key } => key.len(),
                    Edit::Put { key, value, .. } => key.len() + value.len() + 9,
                });
                let conditions = conditions.iter().map(|condition| match condition {
                    Condition::Is { key, value } => {
                        key.len() + value.as_ref().map_or(0, |value| value.len())
                    }
                    Condition::Unchanged { key: name, .. }
                    | Condition::Holds { lock: name, .. } => name.len() + 8,
                });
                edits.chain(conditions).map(|bytes| bytes + 5).sum()
            }
            Action::Acquire { lock, .. } | Action::Release { lock, .. } => lock.len() + 4,
            Action::Limit { prefix, .. } => prefix.len() + 12,
        };
        9 + texts as u64
    }
}

wire!(struct Item { value, revision, lease });
wire!(struct Holder { lease, token });
wire!(struct Quota { keys, bytes });
wire!(enum Answer {
    0 => Done {},
    1 => Opened { session, ttl },
    2 => Transacted { held, before },
    3 => Granted { lease, ttl },
    4 => Acquired { token },
    5 => Waits {},
});
wire!(enum Rejection {
    0 => NoSession { session },
    1 => Forgotten { number },
    2 => TooEarly { number },
    3 => NoLease { lease },
    4 => Taken {},
    5 => NotHeld { lease },
    6 => Full { what, limit },
    7 => OverQuota { prefix, wanted, quota },
});
