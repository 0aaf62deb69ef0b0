//! Sessions, leases and locks: how they begin, and how they end.

use std::collections::VecDeque;

use hms_machine::Duration;
use hms_machine::sorted::SortedSet;

use super::changes::News;
use super::request::{Answer, Holder, LeaseId, Outcome, Rejection, SessionId, Token};
use super::{Lease, Lock, PLACE, Store, size};

impl Store {
    /// Returns how long the lease runs without a renewal.
    pub(super) fn begin_lease(
        &mut self,
        session: SessionId,
        lease: LeaseId,
        ttl: Duration,
    ) -> Duration {
        let ttl = ttl.min(self.limits.ttl);
        let until = self.time.saturating_add(ttl);
        self.leases.insert(
            lease,
            Lease { session, ttl, until, keys: SortedSet::new(), locks: SortedSet::new() },
        );
        self.ends.insert((until, lease));
        self.bytes += PLACE;
        if let Some(state) = self.sessions.get_mut(&session) {
            state.leases.insert(lease);
        }
        ttl
    }

    /// Lets a lease run for its full time again, if there is one.
    pub(super) fn renew(&mut self, id: LeaseId) {
        let Some(lease) = self.leases.get_mut(&id) else { return };
        self.ends.remove(&(lease.until, id));
        lease.until = self.time.saturating_add(lease.ttl);
        self.ends.insert((lease.until, id));
    }

    /// Ends all leases whose time is over.
    pub(super) fn end_what_is_over(&mut self) {
        let over: Vec<LeaseId> = self
            .ends
            .iter()
            .take_while(|(until, _)| *until <= self.time)
            .map(|(_, lease)| *lease)
            .collect();
        if !over.is_empty() {
            self.end(&over);
        }
    }

    /// Ends leases, and with the lease of a session the session. Their locks pass on only after all
    /// of them have ended, so that none of them gets a lock from another.
    pub(super) fn end(&mut self, leases: &[LeaseId]) {
        let mut ended: SortedSet<LeaseId> = leases.iter().copied().collect();
        for lease in leases {
            if let Some(state) = self.sessions.remove(&SessionId(lease.0)) {
                self.bytes -= state.answers.values().map(|answer| size(answer)).sum::<u64>();
                ended.extend(state.leases);
            }
        }
        let (mut keys, mut locks) = (SortedSet::new(), SortedSet::new());
        for id in &ended {
            let Some(lease) = self.leases.remove(id) else { continue };
            self.ends.remove(&(lease.until, *id));
            self.bytes -= PLACE;
            if let Some(state) = self.sessions.get_mut(&lease.session) {
                state.leases.remove(id);
            }
            keys.extend(lease.keys);
            locks.extend(lease.locks);
        }
        if !keys.is_empty() {
            self.revision += 1;
        }
        for key in keys {
            self.set(&key, None);
            self.tell(News::Deleted { key });
        }
        for name in locks {
            let Some(lock) = self.locks.get_mut(&name) else { continue };
            let before = lock.waiting.len();
            lock.waiting.retain(|lease| !ended.contains(lease));
            self.bytes -= PLACE * (before - lock.waiting.len()) as u64;
            if ended.contains(&lock.holder.lease) {
                self.pass_on(name);
            }
        }
    }

    pub(super) fn acquire(
        &mut self,
        session: SessionId,
        name: &str,
        lease: LeaseId,
        waits: bool,
    ) -> Outcome {
        self.need_lease(session, lease)?;
        self.need_name(name)?;
        if let Some(lock) = self.locks.get(name) {
            if lock.holder.lease == lease {
                return Ok(Answer::Acquired { token: lock.holder.token });
            }
            if lock.waiting.contains(&lease) {
                return Ok(Answer::Waits);
            }
            if !waits {
                return Err(Rejection::Taken);
            }
        }
        self.need_room()?;
        self.bytes += PLACE;
        if let Some(lease) = self.leases.get_mut(&lease) {
            lease.locks.insert(name.to_owned());
        }
        if let Some(lock) = self.locks.get_mut(name) {
            lock.waiting.push_back(lease);
            return Ok(Answer::Waits);
        }
        self.bytes += name.len() as u64;
        let token = self.hand_to(name, lease, VecDeque::new());
        Ok(Answer::Acquired { token })
    }

    pub(super) fn release(&mut self, name: &str, lease: LeaseId) -> Result<(), Rejection> {
        let is_there = self.leases.get_mut(&lease).is_some_and(|lease| lease.locks.remove(name));
        let Some(lock) = self.locks.get_mut(name).filter(|_| is_there) else {
            return Err(Rejection::NotHeld { lease });
        };
        if lock.holder.lease == lease {
            self.pass_on(name.to_owned());
        } else {
            lock.waiting.retain(|waiting| *waiting != lease);
            self.bytes -= PLACE;
        }
        Ok(())
    }

    /// Gives a lock, whose holder has left, to the next in line.
    fn pass_on(&mut self, name: String) {
        self.bytes -= PLACE;
        let Some(Lock { mut waiting, .. }) = self.locks.remove(&name) else { return };
        match waiting.pop_front() {
            Some(next) => {
                self.hand_to(&name, next, waiting);
            }
            None => {
                self.bytes -= name.len() as u64;
                self.revision += 1;
                self.tell(News::Free { lock: name });
            }
        }
    }

    fn hand_to(&mut self, name: &str, lease: LeaseId, waiting: VecDeque<LeaseId>) -> Token {
        self.last_token += 1;
        let holder = Holder { lease, token: Token(self.last_token) };
        self.locks.insert(name.to_owned(), Lock { holder, waiting });
        self.revision += 1;
        self.tell(News::Taken { lock: name.to_owned(), holder });
        holder.token
    }
}
