//! Shared state on top of the log: keys and values, sessions in which every request takes effect
//! exactly once, leases, locks with fencing tokens, transactions, quotas, events for those who
//! watch, and a [registry] of nodes and services.
//!
//! [`Store`] is the state machine. Every server has one, and applies the same [`Command`]s in the
//! order of the log:
//!
//! ```text
//! // The leader, when a request arrives, and with `Request::Tick` every now and then:
//! raft.propose(now, [store::Command { at: clock.at(now), request }])?;
//! // Every server:
//! Effect::Apply(entries) => for entry in entries {
//!     if let Payload::Command(command) = entry.payload
//!         && let Some(reply) = store.apply(&command) { network.send(reply) }   // one server is enough: the leader
//! }
//! Effect::Restore(snapshot) => store = Store::from_bytes(&snapshot.data)?,
//! // Now and then:
//! raft.compact(now, applied, store.to_bytes());
//! ```
//!
//! A [`Client`] numbers requests, and repeats them until it has an answer. It may ask any server,
//! as long as one of them passes the request on to the leader.
//!
//! **Time** is that of the log ([`LogClock`]): sessions and leases end when a command says that it
//! is late enough, at the same place of the log on every server. **Memory** is bounded by
//! [`Limits`].

mod changes;
mod checker;
mod client;
mod clock;
mod fence;
mod leases;
mod limits;
pub mod registry;
mod request;
mod wire;

use std::collections::VecDeque;
use std::sync::Arc;

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{Duration, Instant};

pub use changes::{Event, Missed, News, Watch};
pub use checker::{Breach, Checker};
pub use client::Client;
pub use clock::LogClock;
pub use fence::{Fence, Outdated};
pub use limits::Limits;
pub use request::{
    Action, Answer, ClientId, Command, Condition, Edit, Holder, Item, LeaseId, Outcome, Quota,
    Rejection, Reply, Request, SessionId, Token, Transaction,
};
use wire::{Wire, wire};

/// What a session, lease or lock takes beside its texts, in bytes.
const PLACE: u64 = 100;

/// Sessions may begin in a full store as long as all of them take no more than this part of its
/// limit.
const SESSIONS_SHARE: u64 = 10;

/// The state machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Store {
    limits: Limits,
    time: Instant,
    revision: u64,
    /// The last number that a session or lease got.
    last_lease: u64,
    last_token: u64,
    /// What the limit of bytes counts.
    bytes: u64,
    items: SortedMap<String, Item>,
    sessions: SortedMap<SessionId, Session>,
    leases: SortedMap<LeaseId, Lease>,
    /// When each lease ends.
    ends: SortedSet<(Instant, LeaseId)>,
    locks: SortedMap<String, Lock>,
    /// By the common beginning of keys: the limit, and what they take.
    quotas: SortedMap<String, (Quota, Quota)>,
    events: VecDeque<Event>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Session {
    client: ClientId,
    leases: SortedSet<LeaseId>,
    /// The client has all answers up to this request.
    answered: u64,
    answers: SortedMap<u64, Arc<Outcome>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Lease {
    session: SessionId,
    ttl: Duration,
    until: Instant,
    keys: SortedSet<String>,
    /// Locks that it has or waits for.
    locks: SortedSet<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Lock {
    holder: Holder,
    waiting: VecDeque<LeaseId>,
}

wire!(struct Session { client, leases, answered, answers });
wire!(struct Lease { session, ttl, until, keys, locks });
wire!(struct Lock { holder, waiting });
wire!(struct Store {
    limits, time, revision, last_lease, last_token, bytes, items, sessions, leases, ends, locks, quotas, events
});

impl Default for Store {
    fn default() -> Self {
        Store::new(Limits::default())
    }
}

impl Store {
    /// An empty store.
    pub fn new(limits: Limits) -> Self {
        Store {
            limits,
            time: Instant::ZERO,
            revision: 0,
            last_lease: 0,
            last_token: 0,
            bytes: 0,
            items: SortedMap::new(),
            sessions: SortedMap::new(),
            leases: SortedMap::new(),
            ends: SortedSet::new(),
            locks: SortedMap::new(),
            quotas: SortedMap::new(),
            events: VecDeque::new(),
        }
    }

    /// The whole state, for a snapshot. Equal states have equal bytes.
    pub fn to_bytes(&self) -> Arc<[u8]> {
        let mut bytes = Vec::new();
        self.put(&mut bytes);
        bytes.into()
    }

    /// The state that [`Store::to_bytes`] wrote; `None` if the bytes are damaged.
    pub fn from_bytes(mut bytes: &[u8]) -> Option<Self> {
        Store::take(&mut bytes).filter(|_| bytes.is_empty())
    }

    /// Carries out the next command of the log. Returns the answer to the client, if somebody waits
    /// for one.
    pub fn apply(&mut self, command: &Command) -> Option<Reply> {
        self.time = self.time.max(command.at);
        self.end_what_is_over();
        match &*command.request {
            Request::Tick => None,
            Request::Open { client, ttl } => {
                let outcome = Arc::new(self.open(*client, *ttl));
                Some(Reply { client: *client, number: 0, outcome, repeated: false })
            }
            Request::Act { client, session, number, answered, action } => {
                let (outcome, repeated) = self.act(*session, *number, *answered, action);
                Some(Reply { client: *client, number: *number, outcome, repeated })
            }
        }
    }

    /// The time that the log has reached.
    pub fn time(&self) -> Instant {
        self.time
    }

    /// Counts the changes of keys and locks. It is the same on all servers that have applied the
    /// same commands.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// The value of a key.
    pub fn get(&self, key: &str) -> Option<&Item> {
        self.items.get(key)
    }

    /// All keys that begin with `prefix`, in order.
    pub fn range<'a, 'p>(
        &'a self,
        prefix: &'p str,
    ) -> impl Iterator<Item = (&'a str, &'a Item)> + use<'a, 'p> {
        let from = self
            .items
            .range::<str, _>((std::ops::Bound::Included(prefix), std::ops::Bound::Unbounded));
        from.take_while(move |(key, _)| key.starts_with(prefix))
            .map(|(key, item)| (key.as_str(), item))
    }

    /// Who has a lock.
    pub fn holder(&self, lock: &str) -> Option<Holder> {
        self.locks.get(lock).map(|lock| lock.holder)
    }

    /// Who waits for a lock, the next one first.
    pub fn waiting(&self, lock: &str) -> impl Iterator<Item = LeaseId> {
        self.locks.get(lock).into_iter().flat_map(|lock| lock.waiting.iter().copied())
    }

    /// All locks that somebody has, in order.
    pub fn locks(&self) -> impl Iterator<Item = (&str, Holder)> {
        self.locks.iter().map(|(name, lock)| (name.as_str(), lock.holder))
    }

    /// The client of a session, until the session ends.
    pub fn client(&self, session: SessionId) -> Option<ClientId> {
        self.sessions.get(&session).map(|session| session.client)
    }

    /// The session of a lease, until the lease ends.
    pub fn session(&self, lease: LeaseId) -> Option<SessionId> {
        self.leases.get(&lease).map(|lease| lease.session)
    }

    /// Number of open sessions.
    pub fn session_count(&self) -> usize {
        self.sessions.len()
    }

    /// What the store holds, as [`Limits::bytes`] counts it.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    fn open(&mut self, client: ClientId, ttl: Duration) -> Outcome {
        // Only who has a session can delete anything, so a full store takes some sessions all the
        // same.
        let taken = self.sessions.len() as u64 * PLACE;
        if taken >= self.limits.bytes / SESSIONS_SHARE {
            self.need_room()?;
        }
        self.last_lease += 1;
        let session = SessionId(self.last_lease);
        let state =
            Session { client, leases: SortedSet::new(), answered: 0, answers: SortedMap::new() };
        self.sessions.insert(session, state);
        let ttl = self.begin_lease(session, session.lease(), ttl);
        Ok(Answer::Opened { session, ttl })
    }

    /// Carries a request out, or finds the answer from the first time.
    fn act(
        &mut self,
        session: SessionId,
        number: u64,
        answered: u64,
        action: &Action,
    ) -> (Arc<Outcome>, bool) {
        let rejected = |rejection| (Arc::new(Err(rejection)), false);
        if self.sessions.contains_key(&session) {
            self.renew(session.lease());
        }
        let Some(state) = self.sessions.get_mut(&session) else {
            return rejected(Rejection::NoSession { session });
        };
        while let Some((_, oldest)) = state.answers.pop_first_if(|number| *number <= answered) {
            self.bytes -= size(&oldest);
        }
        state.answered = state.answered.max(answered);
        if let Some(known) = state.answers.get(&number) {
            return (known.clone(), true);
        }
        if number <= state.answered {
            return rejected(Rejection::Forgotten { number });
        }
        if number - state.answered > self.limits.open_requests {
            return rejected(Rejection::TooEarly { number });
        }
        let outcome = Arc::new(self.carry_out(session, action));
        if let Some(state) = self.sessions.get_mut(&session) {
            self.bytes += size(&outcome);
            state.answers.insert(number, outcome.clone());
        }
        (outcome, false)
    }

    fn carry_out(&mut self, session: SessionId, action: &Action) -> Outcome {
        match action {
            Action::KeepAlive => {}
            Action::Close => self.end(&[session.lease()]),
            Action::Transact(transaction) => return self.transact(session, transaction),
            Action::Grant { ttl } => {
                self.need_room()?;
                self.last_lease += 1;
                let lease = LeaseId(self.last_lease);
                let ttl = self.begin_lease(session, lease, *ttl);
                return Ok(Answer::Granted { lease, ttl });
            }
            Action::Renew { lease } => {
                self.need_lease(session, *lease)?;
                self.renew(*lease);
            }
            Action::Revoke { lease } => {
                self.need_lease(session, *lease)?;
                self.end(&[*lease]);
            }
            Action::Acquire { lock, lease, waits } => {
                return self.acquire(session, lock, *lease, *waits);
            }
            Action::Release { lock, lease } => {
                self.need_lease(session, *lease)?;
                self.release(lock, *lease)?;
            }
            Action::Limit { prefix, quota } => self.limit(prefix, *quota)?,
        }
        Ok(Answer::Done)
    }

    /// Whether anything may be added.
    fn need_room(&self) -> Result<(), Rejection> {
        let limit = self.limits.bytes;
        if self.bytes < limit {
            return Ok(());
        }
        Err(Rejection::Full { what: format!("{} bytes are taken", self.bytes), limit })
    }

    fn need_name(&self, name: &str) -> Result<(), Rejection> {
        let limit = self.limits.name;
        if name.len() as u64 <= limit {
            return Ok(());
        }
        Err(Rejection::Full { what: format!("the name has {} bytes", name.len()), limit })
    }

    fn need_lease(&self, session: SessionId, lease: LeaseId) -> Result<(), Rejection> {
        let is_own = self.session(lease) == Some(session);
        if is_own { Ok(()) } else { Err(Rejection::NoLease { lease }) }
    }
}

/// What an answer counts for while the client has not confirmed it.
fn size(outcome: &Outcome) -> u64 {
    let values = match outcome {
        Ok(Answer::Transacted { before, .. }) => {
            before.iter().flatten().map(|item| item.value.len() as u64 + 20).sum()
        }
        Ok(_) | Err(_) => 0,
    };
    PLACE + values
}

#[cfg(test)]
mod tests;
