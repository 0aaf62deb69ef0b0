//! What a node's beliefs mean for calls: where a replica is called, and how good a choice it is.

use hms_machine::sorted::SortedSet;
use hms_machine::{AgentId, Directory, Duration, Instant, NodeId, ServiceId};

use super::assignments::Assignments;
use super::failed_links::Reach;
use super::peers::{Peers, Standing};

/// How good a choice a replica is, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tier {
    Healthy,
    /// See [`Reach::Unsteady`]. That is better than a degraded host, which may be its cause.
    Unsteady,
    /// See [`Standing::Degraded`].
    Degraded,
    /// See [`Reach::CutOff`].
    CutOff,
    /// See [`Standing::Out`].
    Out,
}

/// References to the beliefs that calls depend on.
#[derive(Clone, Copy)]
pub(crate) struct Routes<'a> {
    pub(crate) directory: &'a Directory,
    pub(crate) peers: &'a Peers,
    pub(crate) assignments: &'a Assignments,
}

impl Routes<'_> {
    /// The host at which a replica is called: after a move, its old one while it is ready there.
    #[inline]
    pub(crate) fn host(self, replica: AgentId) -> NodeId {
        self.peers.old_host(replica).unwrap_or_else(|| self.assignments.node_of(replica))
    }

    /// The host at which a replica hangs, and would respond if that is only a stall. A stateful one
    /// that is moving may be fenced off by then.
    #[inline]
    pub(crate) fn stalls_at(self, replica: AgentId) -> Option<NodeId> {
        let host = self.peers.hung_host(replica)?;
        (!self.is_stateful(replica) || host == self.assignments.node_of(replica)).then_some(host)
    }

    pub(crate) fn is_stateful(self, replica: AgentId) -> bool {
        self.directory.services[self.directory.agents[replica.index()].service.index()].stateful
    }

    /// The tier of a replica on the host at which it is called.
    #[inline]
    pub(crate) fn tier(self, replica: AgentId) -> Tier {
        let standing = match self.peers.old_host(replica) {
            // Its replacement may fence it off at any time.
            Some(_) if self.is_stateful(replica) => Standing::Degraded,
            Some(host) => self.peers.well(host),
            None => self.peers.standing(replica),
        };
        match (standing, self.reach(replica)) {
            (Standing::Out, _) => Tier::Out,
            (_, Reach::CutOff) => Tier::CutOff,
            (Standing::Degraded, _) => Tier::Degraded,
            (Standing::Ready, Reach::Unsteady) => Tier::Unsteady,
            (Standing::Ready, Reach::Steady) => Tier::Healthy,
        }
    }

    #[inline]
    fn reach(self, replica: AgentId) -> Reach {
        self.peers.failed_links.reach(replica, self.host(replica))
    }

    /// Whether all replicas of a service are known to be healthy without a look at each.
    #[inline]
    pub(crate) fn all_healthy(self, service: ServiceId) -> bool {
        let replicas = self.directory.services[service.index()].agents.len();
        self.peers.count(service, Standing::Ready) as usize == replicas
            && !self.peers.failed_links.avoids_any()
    }

    /// How well a replica on this node reaches its required callees, and the hosts that acknowledge
    /// its writes. `has_quorum` says whether the hosts that pass a test are enough for a write.
    pub(crate) fn reach_of_local(
        self,
        replica: AgentId,
        has_quorum: impl Fn(&dyn Fn(NodeId) -> bool) -> bool,
    ) -> Reach {
        let Routes { directory, peers, .. } = self;
        let is_up = |host| !peers.suspects(host);
        let is_steady = |host| {
            is_up(host) && !peers.degraded(host) && !peers.failed_links.is_on_probation(host)
        };
        // Where too few are up, `state.ready_needs_quorum` decides.
        let may_not_write =
            self.is_stateful(replica) && has_quorum(&is_up) && !has_quorum(&is_steady);
        let best_of = |callee: &ServiceId| {
            let replicas = directory.services[callee.index()].agents.iter();
            let up = replicas.filter(|replica| self.tier(**replica) != Tier::Out);
            up.map(|replica| self.reach(*replica)).min().unwrap_or(Reach::CutOff)
        };
        let callees = directory.callees(directory.agents[replica.index()].service).iter();
        callees
            .map(best_of)
            .fold(if may_not_write { Reach::Unsteady } else { Reach::Steady }, Reach::max)
    }

    /// Whether a service that this one needs, directly or through others, was reported `within`
    /// this time to shed requests.
    pub(crate) fn sheds_behind(self, service: ServiceId, within: Duration, now: Instant) -> bool {
        let mut shedding = self.peers.loads.shedding(within, now).peekable();
        if shedding.peek().is_none() {
            return false;
        }
        let mut needed = SortedSet::new();
        let mut callers = vec![service];
        while let Some(caller) = callers.pop() {
            callers.extend(
                self.directory.callees(caller).iter().filter(|callee| needed.insert(**callee)),
            );
        }
        shedding.any(|service| needed.contains(&service))
    }
}
