//! Elects the primary of each service that has a lease, by a lock in the voters' store.
//!
//! Each running replica has a session that ends after the lease, and asks for the lock of its
//! service four times within that time. The holder is the primary for as long as it is sure of its
//! session. The others are reported as not ready, so that callers leave them out.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Context, Directory, Duration, Instant, NodeId, Purpose};
use hms_raft::store::{Action, Answer, Client, ClientId, Reply, Request, Token};

const CLIENT: Purpose = Purpose::named("stack/lease-client");
/// Requests for the lock within one lease.
const RENEWALS: u64 = 4;

/// The margin for clock drift is this part of a lease.
const MARGIN_PART: u64 = 100;

/// The replicas of a node that hold or want a lock.
#[derive(Clone, Debug)]
pub(crate) struct Leases {
    contenders: SortedMap<AgentId, Contender>,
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
    pub(crate) fn new(lengths: impl Iterator<Item = Duration>, now: Instant) -> Option<Box<Self>> {
        let period = lengths.min()? / RENEWALS;
        Some(Box::new(Leases { contenders: SortedMap::new(), period, renew_at: now }))
    }

    pub(crate) fn deadline(&self) -> Instant {
        let holders = self.contenders.values().filter(|one| one.token.is_some());
        holders.map(Contender::sure_until).fold(self.renew_at, Instant::min)
    }

    /// See [`hms_machine::Machine::fencing_token`].
    pub(crate) fn token(&self, agent: AgentId, now: Instant) -> Option<u64> {
        Some(self.contenders.get(&agent)?.token_at(now)?.0)
    }

    /// Gives up the leases that may have ended. True if it is time to ask for the locks again.
    pub(crate) fn on_timeout(&mut self, now: Instant) -> bool {
        self.contenders.values_mut().for_each(|one| one.token = one.token_at(now));
        let renews = self.renew_at <= now;
        if renews {
            self.renew_at = now.saturating_add(self.period);
        }
        renews
    }

    /// The replicas with a session, in order.
    pub(crate) fn contenders(&self) -> impl Iterator<Item = AgentId> {
        self.contenders.keys().copied()
    }

    /// The last request of a replica whose process has ended. One that is being stopped may still
    /// write, so its lease must be left to run out.
    pub(crate) fn close(&mut self, agent: AgentId, now: Instant) -> Option<Request> {
        Some(self.contenders.remove(&agent)?.client.ask(now, Action::Close)?.1)
    }

    /// The next request of a replica that runs on this `node`, if its service has a lease.
    pub(crate) fn renew<M>(
        &mut self,
        agent: AgentId,
        node: NodeId,
        directory: &Directory,
        cx: &mut Context<'_, M>,
    ) -> Option<Request> {
        let service = directory.agents[agent.index()].service;
        let lease = *directory.leases().get(&service)?;
        let contender = self.contenders.entry(agent).or_insert_with(|| {
            let id = ClientId(u64::from(node.0) << 32 | cx.draw(CLIENT).next_u64() >> 32);
            Contender { client: Client::new(id, lease), token: None, margin: lease / MARGIN_PART }
        });
        contender.next_request(service.index().to_string(), cx.now)
    }

    pub(crate) fn handle_reply(&mut self, reply: &Reply) {
        for contender in self.contenders.values_mut() {
            if let Some((_, outcome)) = contender.client.take(reply) {
                contender.token = match *outcome {
                    Ok(Answer::Acquired { token }) => Some(token),
                    Ok(_) | Err(_) => None,
                };
            }
        }
    }
}

/// The node to which a reply goes: the id of a session begins with it.
pub(crate) fn addressee(reply: &Reply) -> NodeId {
    NodeId((reply.client.0 >> 32) as u32)
}
