//! Elects the primary of each service that has a lease, by a lock in the voters' store.
//!
//! Each running replica has a session that ends after the lease, and asks for the lock of its
//! service four times within that time. The holder is the primary for as long as it is sure of its
//! session. The others are reported as not ready, so that callers leave them out.

use std::collections::BTreeMap;
use std::sync::Arc;

use hms_machine::{AgentId, Component, Duration, Instant, NodeId, Purpose};
use hms_raft::store::{Action, Answer, Client, ClientId, Reply, Request, Token};

use super::message::StackMessage;
use super::{Cx, Node};

const CLIENT: Purpose = Purpose::named("stack/lease-client");
/// Requests for the lock within one lease.
const RENEWALS: u64 = 4;

/// The margin for clock drift is this part of a lease.
const MARGIN_PART: u64 = 100;

/// The replicas of a node that hold or want a lock.
#[derive(Clone, Debug)]
pub(super) struct Leases {
    contenders: BTreeMap<AgentId, Contender>,
    period: Duration,
    renew_at: Instant,
}

#[derive(Clone, Debug)]
struct Contender {
    client: Client,
    /// Of the lock, if the last reply has granted it.
    token: Option<Token>,
    /// The lease is given up this much before its end, since the leader's clock may be faster.
    margin: Duration,
}

impl Contender {
    fn sure_until(&self) -> Instant {
        Instant::from_nanos(
            self.client.sure_until().as_nanos().saturating_sub(self.margin.as_nanos()),
        )
    }

    fn token_at(&self, now: Instant) -> Option<Token> {
        self.token.filter(|_| now < self.sure_until())
    }

    /// The request that is due: for a session, one without a reply, or a new one for the lock.
    fn next_request(&mut self, lock: String, now: Instant) -> Option<Request> {
        let Some(lease) = self.client.lease() else { return Some(self.client.begin()) };
        let pending = self.client.unanswered().next();
        let acquire = Action::Acquire { lock, lease, waits: false };
        pending.or_else(|| Some(self.client.ask(now, acquire)?.1))
    }
}

impl Leases {
    /// `None` without any lease.
    pub(super) fn new(lengths: impl Iterator<Item = Duration>, now: Instant) -> Option<Box<Self>> {
        let period = lengths.min()? / RENEWALS;
        Some(Box::new(Leases { contenders: BTreeMap::new(), period, renew_at: now }))
    }

    pub(super) fn deadline(&self) -> Instant {
        let holders = self.contenders.values().filter(|one| one.token.is_some());
        holders.map(Contender::sure_until).fold(self.renew_at, Instant::min)
    }

    /// See [`hms_machine::Machine::fencing_token`].
    pub(super) fn token(&self, agent: AgentId, now: Instant) -> Option<u64> {
        Some(self.contenders.get(&agent)?.token_at(now)?.0)
    }
}

impl Node {
    /// Gives up leases that may have ended, and sends the requests that are due.
    pub(super) fn on_leases_timeout(&mut self, cx: &mut Cx<'_>) {
        let now = cx.now;
        let Some(leases) = self.leases.as_mut().filter(|all| all.deadline() <= now) else { return };
        cx.charge(Component::Supervisor);
        leases.contenders.values_mut().for_each(|one| one.token = one.token_at(now));
        if leases.renew_at <= now {
            leases.renew_at = now.saturating_add(leases.period);
            for request in self.lease_requests(cx) {
                self.send_lease_request(Arc::new(request), cx);
            }
        }
        self.publish_primaries(cx);
    }

    /// The next request of each running replica, and the last of those whose process has ended.
    fn lease_requests(&mut self, cx: &mut Cx<'_>) -> Vec<Request> {
        let Node { leases: Some(leases), recovery, directory, id, .. } = self else {
            return Vec::new();
        };
        // A process that is being stopped may still write, so its lease is only left to run out.
        let stopped = leases.contenders.extract_if(.., |agent, _| !recovery.has_process(*agent));
        let mut requests = Vec::new();
        for (agent, mut contender) in stopped.collect::<Vec<_>>() {
            recovery.set_standby(agent, true);
            requests.extend(contender.client.ask(cx.now, Action::Close).map(|asked| asked.1));
        }
        for agent in recovery.agents().filter(|agent| recovery.runs(*agent)) {
            let service = directory.agents[agent.index()].service;
            let Some(lease) = directory.leases().get(&service) else { continue };
            let contender = leases.contenders.entry(agent).or_insert_with(|| {
                // The id says where replies go.
                let id = ClientId(u64::from(id.0) << 32 | cx.draw(CLIENT).next_u64() >> 32);
                Contender {
                    client: Client::new(id, *lease),
                    token: None,
                    margin: *lease / MARGIN_PART,
                }
            });
            requests.extend(contender.next_request(service.index().to_string(), cx.now));
        }
        requests
    }

    fn send_lease_request(&mut self, request: Arc<Request>, cx: &mut Cx<'_>) {
        match self.term().and_then(|(_, leader)| leader) {
            Some(leader) if leader == self.id => self.handle_lease_request(request, cx),
            Some(leader) => cx.send(leader, StackMessage::LeaseRequest(request)),
            None => {}
        }
    }

    pub(super) fn handle_lease_request(&mut self, request: Arc<Request>, cx: &mut Cx<'_>) {
        self.vote(cx, |member, now| member.propose_to_store(now, request));
    }

    pub(super) fn send_lease_reply(&mut self, reply: Reply, cx: &mut Cx<'_>) {
        let node = NodeId((reply.client.0 >> 32) as u32);
        if node == self.id {
            self.handle_lease_reply(&reply, cx);
        } else {
            cx.send(node, StackMessage::LeaseReply(Box::new(reply)));
        }
    }

    pub(super) fn handle_lease_reply(&mut self, reply: &Reply, cx: &mut Cx<'_>) {
        cx.charge(Component::Supervisor);
        for contender in self.leases.iter_mut().flat_map(|all| all.contenders.values_mut()) {
            if let Some((_, outcome)) = contender.client.take(reply) {
                contender.token = match *outcome {
                    Ok(Answer::Acquired { token }) => Some(token),
                    Ok(_) | Err(_) => None,
                };
            }
        }
        self.publish_primaries(cx);
    }

    fn publish_primaries(&mut self, cx: &mut Cx<'_>) {
        for (agent, contender) in self.leases.iter().flat_map(|all| &all.contenders) {
            self.recovery.set_standby(*agent, contender.token_at(cx.now).is_none());
        }
        self.publish_status(cx);
    }
}
