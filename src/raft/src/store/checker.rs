//! The store's promises, checked by someone who sees all servers and clients. For tests.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use hms_machine::sorted::SortedMap;

use super::Store;
use super::request::{Command, Outcome, Rejection, Reply, Request, SessionId, Token};
use crate::entry::Index;

/// A promise that was broken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Breach {
    /// Exactly once.
    #[error("request {number} of session {session} took effect at entries {first} and {second}")]
    Twice {
        /// The session.
        session: SessionId,
        /// Number of the request.
        number: u64,
        /// Where it took effect first.
        first: Index,
        /// Where it did again.
        second: Index,
    },
    /// A repeated request has the answer of the first time.
    #[error("request {number} of session {session} has two answers")]
    AnswersDiffer {
        /// The session.
        session: SessionId,
        /// Number of the request.
        number: u64,
    },
    /// Servers that applied the same commands are in the same state.
    #[error("servers differ after entry {index}")]
    StatesDiffer {
        /// The entry.
        index: Index,
    },
    /// Every holder of a lock has a greater token than those before.
    #[error("{lock} passed from token {before} to {after}")]
    TokenWentBack {
        /// The lock.
        lock: String,
        /// Token of the holder before.
        before: Token,
        /// Token of the next one.
        after: Token,
    },
    /// A holder has a lease that lives.
    #[error("{lock} is held under a lease that has ended")]
    HeldWithoutLease {
        /// The lock.
        lock: String,
    },
    /// Nobody believes to have a lock that another one has.
    #[error("{lock} was used with token {token}, when {holder} had been given to the next holder")]
    TwoHolders {
        /// The lock.
        lock: String,
        /// The token of the earlier holder.
        token: Token,
        /// That of the later one.
        holder: Token,
    },
}

/// What was seen so far.
#[derive(Clone, Debug, Default)]
pub struct Checker {
    breach: Option<Breach>,
    states: SortedMap<Index, u64>,
    done: SortedMap<(SessionId, u64), (Index, Arc<Outcome>)>,
    tokens: SortedMap<String, Token>,
}

impl Checker {
    /// The first promise that was broken.
    pub fn breach(&self) -> Option<&Breach> {
        self.breach.as_ref()
    }

    fn broken(&mut self, breach: Breach) {
        self.breach.get_or_insert(breach);
    }

    /// Looks at a server that has applied the command at `index`.
    pub fn applied(
        &mut self,
        index: Index,
        command: &Command,
        reply: Option<&Reply>,
        store: &Store,
    ) {
        let mut hasher = DefaultHasher::new();
        store.to_bytes().hash(&mut hasher);
        let state = hasher.finish();
        let is_first = !self.states.contains_key(&index);
        if *self.states.entry(index).or_insert(state) != state {
            self.broken(Breach::StatesDiffer { index });
        }
        if let (Request::Act { session, number, .. }, Some(reply)) = (&*command.request, reply) {
            self.answered(index, *session, *number, reply);
        }
        if !is_first {
            return;
        }
        for (lock, holder) in store.locks() {
            if store.session(holder.lease).is_none() {
                self.broken(Breach::HeldWithoutLease { lock: lock.to_owned() });
            }
            let before = self.tokens.insert(lock.to_owned(), holder.token).unwrap_or_default();
            if holder.token < before {
                self.broken(Breach::TokenWentBack {
                    lock: lock.to_owned(),
                    before,
                    after: holder.token,
                });
            }
        }
    }

    fn answered(&mut self, index: Index, session: SessionId, number: u64, reply: &Reply) {
        let refused = matches!(
            &*reply.outcome,
            Err(Rejection::NoSession { .. }
                | Rejection::Forgotten { .. }
                | Rejection::TooEarly { .. })
        );
        if refused {
            return;
        }
        let (first, outcome) = self
            .done
            .entry((session, number))
            .or_insert_with(|| (index, reply.outcome.clone()))
            .clone();
        if first != index && !reply.repeated {
            self.broken(Breach::Twice { session, number, first, second: index });
        }
        if outcome != reply.outcome {
            self.broken(Breach::AnswersDiffer { session, number });
        }
    }

    /// Looks at a client that does something which only the holder of a lock may do, without
    /// showing its token to anybody.
    pub fn used(&mut self, lock: &str, token: Token) {
        let holder = self.tokens.get(lock).copied().unwrap_or_default();
        if token < holder {
            self.broken(Breach::TwoHolders { lock: lock.to_owned(), token, holder });
        }
    }
}
