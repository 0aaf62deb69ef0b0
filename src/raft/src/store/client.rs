//! The client's side of a session.

use std::sync::Arc;

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{Duration, Instant};

use super::request::{
    Action, Answer, ClientId, LeaseId, Outcome, Rejection, Reply, Request, SessionId,
};

/// Numbers requests, and keeps each until it has an answer, so that it can be repeated without
/// taking effect twice.
///
/// It has no clock and no network. Its owner sends the requests, repeats [`Client::unanswered`]
/// after a while or when the leader changed, and brings the replies.
#[derive(Clone, Debug)]
pub struct Client {
    id: ClientId,
    ttl: Duration,
    session: Option<SessionId>,
    /// The last number that was given out. It goes on in the next session, so that late replies are
    /// told apart.
    last: u64,
    /// All requests up to this one have an answer.
    answered: u64,
    /// Later ones that have an answer.
    ahead: SortedSet<u64>,
    open: SortedMap<u64, (Instant, Arc<Action>)>,
    sure_until: Instant,
}

impl Client {
    /// A client whose sessions end after `ttl` without a request. No other client, and no earlier
    /// life of this one, has the same id.
    pub fn new(id: ClientId, ttl: Duration) -> Self {
        Client {
            id,
            ttl,
            session: None,
            last: 0,
            answered: 0,
            ahead: SortedSet::new(),
            open: SortedMap::new(),
            sure_until: Instant::ZERO,
        }
    }

    /// The session, once it is open.
    pub fn session(&self) -> Option<SessionId> {
        self.session
    }

    /// The lease of the session, under which it can take locks.
    pub fn lease(&self) -> Option<LeaseId> {
        self.session.map(SessionId::lease)
    }

    /// The session surely lives until then, by the clock that the client is called with. After that
    /// the client must act as if it had lost all its locks. Locks of an earlier session are lost in
    /// any case. No leader's clock may run faster than the client's; keep a margin for that.
    pub fn sure_until(&self) -> Instant {
        self.sure_until
    }

    /// The request for a session. Send it again until there is one.
    pub fn begin(&self) -> Request {
        Request::Open { client: self.id, ttl: self.ttl }
    }

    /// The next request, with its number. `None` before the session is open.
    pub fn ask(&mut self, now: Instant, action: Action) -> Option<(u64, Request)> {
        let session = self.session?;
        self.last += 1;
        let action = Arc::new(action);
        self.open.insert(self.last, (now, action.clone()));
        Some((self.last, self.request(session, self.last, &action)))
    }

    /// All requests without an answer, to be sent again.
    pub fn unanswered(&self) -> impl Iterator<Item = Request> {
        let requests = self
            .session
            .into_iter()
            .flat_map(|session| self.open.iter().map(move |open| (session, open)));
        requests.map(|(session, (number, (_, action)))| self.request(session, *number, action))
    }

    fn request(&self, session: SessionId, number: u64, action: &Action) -> Request {
        Request::Act {
            client: self.id,
            session,
            number,
            answered: self.answered,
            action: action.clone(),
        }
    }

    /// Takes a reply in. Returns the number of the request and what it brought, the first time that
    /// this is heard.
    ///
    /// After [`Rejection::NoSession`] and [`Action::Close`] the client begins anew; requests
    /// without an answer are given up, and may have taken effect.
    pub fn take(&mut self, reply: &Reply) -> Option<(u64, Arc<Outcome>)> {
        if reply.client != self.id {
            return None;
        }
        if let Ok(Answer::Opened { session, ttl }) = &*reply.outcome {
            if self.session.is_none() {
                (self.session, self.ttl) = (Some(*session), *ttl);
                return Some((0, reply.outcome.clone()));
            }
            return None;
        }
        if matches!(&*reply.outcome, Err(Rejection::TooEarly { .. })) {
            return None;
        }
        let (asked_at, action) = self.open.remove(&reply.number)?;
        let has_closed = matches!(*action, Action::Close) && reply.outcome.is_ok();
        if has_closed || matches!(&*reply.outcome, Err(Rejection::NoSession { .. })) {
            self.session = None;
            self.sure_until = Instant::ZERO;
            self.open.clear();
            self.ahead.clear();
            self.answered = self.last;
            return Some((reply.number, reply.outcome.clone()));
        }
        // It was carried out after it was asked for, and renewed the session then.
        self.sure_until = self.sure_until.max(asked_at.saturating_add(self.ttl));
        self.ahead.insert(reply.number);
        while self.ahead.remove(&(self.answered + 1)) {
            self.answered += 1;
        }
        Some((reply.number, reply.outcome.clone()))
    }
}
