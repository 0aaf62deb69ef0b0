//! Guard against cascades: decides whether a recovery may be made now.
//!
//! Every recovery action that the ladder chooses needs the guard's permission. The guard refuses
//! - to take down a replica that still serves, if that left too few of its service (**blast
//!   radius**), or none that is healthy (**last one**);
//! - more recoveries than a node, or a service in a zone, has tokens for (**budget**: a token
//!   bucket each);
//! - anything destructive while most of the cluster looks down: then the observer is more likely
//!   the one that is cut off, and moving all agents to its side would do the greatest harm
//!   (**outlook**; Kubernetes' node controller stops evictions likewise when all zones look
//!   disrupted);
//! - anything destructive against a zone of which most nodes look down, and any isolation, unless a
//!   **quorum** of observers shares the belief.
//!
//! Contract: a policy that decides by the beliefs that it is given. A permitted recovery takes its
//! tokens and counts as under way until [`Guard::ended`], or until `recovery_timeout` has passed: a
//! lost end must not block others for ever. Refusals cost nothing.
//!
//! Every deciding node has a guard of its own, and none sees what another has permitted before its
//! effects show. What takes serving replicas down is therefore decided in one place
//! ([`super::leadership`]); two rival leaders can together exceed the share.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Duration, Instant, NodeId, ServiceId};

pub use crate::beliefs::peers::Count;
use crate::tunables::{Conflict, hours, mins, ms, parameters, secs};

parameters! {
    /// Parameters of the guard against cascades and of the gate for starts.
    pub struct GuardConfiguration("guard") {
        enabled: bool = switch(true),
            "Delays recoveries that could spread a failure, and starts few replicas at once; off: \
             every recovery is made at once.";
        share: f64 = real(0.0, 1.0, 0.34),
            "Largest share of a service's replicas that may be down when a recovery takes down \
             one more; one may always be. Higher: more recoveries at once, less capacity.";
        healthy_left: u32 = integer(1, 100, 1),
            "Number of healthy replicas that must remain when a recovery takes one down.";
        node_burst: u32 = integer(1, 1000, 20),
            "Number of recoveries that a node may make at once. Fewer: less load on a node with \
             faults, slower recovery of many replicas.";
        node_refill: Duration = duration(ms(10), hours(1), secs(2)),
            "Time after which a node may make one more recovery.";
        zone_burst: u32 = integer(1, 1000, 10),
            "Number of recoveries that a service may have at once in one zone.";
        zone_refill: Duration = duration(ms(10), hours(1), secs(3)),
            "Time after which a service may have one more recovery in a zone.";
        majority: f64 = real(0.0, 1.0, 0.5),
            "When more than this share of the nodes seem to be down, nothing is moved or \
             isolated; in a zone, only if a quorum agrees.";
        doubt_monitor: bool = switch(true),
            "A leader that suspects more than `majority` of the hosts moves no replica, even if \
             they respond to it: its own monitor is more likely at fault. Off: a leader whose \
             monitor is late or blind moves their replicas to itself.";
        quorum: f64 = real(0.0, 1.0, 0.5),
            "More than this share of the nodes that were asked must agree before a replica is \
             isolated.";
        recovery_timeout: Duration = duration(ms(100), hours(1), mins(2)),
            "A recovery without news counts as under way for this long.";
        starts_at_once: u32 = integer(1, 1000, 4),
            "Number of replicas that a node starts at the same time. Fewer: less load after a \
             zone has come back, later starts.";
        patience: Duration = duration(ms(10), hours(1), secs(10)),
            "A replica waits this long for the services it needs and is then started anyway.";
    }
}

impl GuardConfiguration {
    /// How many of so many replicas may be taken down at once.
    pub(super) fn down_max(&self, replicas: u32) -> u32 {
        ((f64::from(replicas) * self.share) as u32).max(1)
    }

    /// Parameters that do not go together.
    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        if self.patience >= self.recovery_timeout {
            conflicts.push(Conflict {
                names: ["guard.patience", "guard.recovery_timeout"],
                message: format!(
                    "guard.patience ({}) must be shorter than guard.recovery_timeout ({}), or a \
                     start that waits counts as lost",
                    self.patience, self.recovery_timeout
                ),
            });
        }
        conflicts
    }
}

/// A recovery for which permission is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Request {
    /// The agent to recover.
    pub agent: AgentId,
    /// Of which service it is a replica.
    pub service: ServiceId,
    /// Its node.
    pub node: NodeId,
    /// The zone of that node.
    pub zone: u32,
    /// Whether a mistaken belief would do damage: see [`super::ladder::destructive`].
    pub destructive: bool,
    /// Whether the agent is to be isolated.
    pub isolating: bool,
}

/// The replicas of the agent's service, as the asking node believes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replicas<'a> {
    /// Number of replicas.
    pub total: u32,
    /// Those that are healthy, the agent included if it is one of them. Agents under recovery do
    /// not count, listed or not.
    pub healthy: &'a [AgentId],
    /// Whether the agent itself still serves, healthy or degraded: then its recovery takes it down
    /// on purpose.
    pub agent_serves: bool,
}

/// The state of the cluster, as the asking node believes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outlook {
    /// Nodes believed down in the cluster.
    pub cluster: Count,
    /// Nodes believed down in the zone of the agent.
    pub zone: Count,
    /// Observers that share the belief on which the recovery stands, of those asked, this one
    /// included.
    pub believers: Count,
}

/// The guard's decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Permission {
    /// The recovery may be made; it counts as under way.
    Granted,
    /// It may not.
    Refused(Refusal),
}

/// Why a recovery may not be made now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Refusal {
    /// A recovery of this agent is under way.
    UnderWay,
    /// Most of the cluster looks down.
    CutOff,
    /// Not enough observers agree.
    NoQuorum,
    /// It would take down the last healthy replicas.
    LastHealthy,
    /// Too many replicas of the service are down already.
    BlastRadius,
    /// The node has no tokens left until then.
    NodeBudget(Instant),
    /// The service has no tokens left in this zone until then.
    ZoneBudget(Instant),
}

impl Count {
    /// Whether more than this share of all is meant. Of none, nothing is.
    pub(super) fn exceeds(self, share: f64) -> bool {
        f64::from(self.of_them) > share * f64::from(self.all)
    }
}

/// A token bucket.
#[derive(Clone, Copy, Debug)]
struct Bucket {
    tokens: u32,
    /// When the refill of the next token began.
    since: Instant,
}

impl Bucket {
    fn full(burst: u32, now: Instant) -> Self {
        Bucket { tokens: burst, since: now }
    }

    fn refill(&mut self, burst: u32, refill: Duration, now: Instant) {
        let earned = now.saturating_since(self.since).as_nanos() / refill.as_nanos().max(1);
        if u64::from(self.tokens) + earned >= u64::from(burst) {
            *self = Bucket::full(burst, now);
        } else {
            self.tokens += earned as u32;
            self.since = self.since.saturating_add(refill.saturating_mul(earned));
        }
    }
}

/// The recoveries that are under way, and the budgets.
#[derive(Clone, Debug, Default)]
pub struct Guard {
    /// Until when each permitted recovery counts.
    under_way: SortedMap<AgentId, Instant>,
    nodes: SortedMap<NodeId, Bucket>,
    zones: SortedMap<(ServiceId, u32), Bucket>,
}

impl Guard {
    /// Decides whether a recovery may begin, and charges its budgets if so. `replicas` and
    /// `outlook` are what the asking node believes.
    pub fn ask(
        &mut self,
        configuration: &GuardConfiguration,
        request: Request,
        replicas: Replicas<'_>,
        outlook: Outlook,
        now: Instant,
    ) -> Permission {
        if !configuration.enabled {
            return Permission::Granted;
        }

        self.under_way.retain(|_, until| now < *until);
        let refusal = self
            .check_beliefs(configuration, request, outlook)
            .or_else(|| self.check_blast_radius(configuration, request, replicas))
            .or_else(|| self.check_budgets(configuration, request, now));
        if let Some(refusal) = refusal {
            return Permission::Refused(refusal);
        }

        // `check_budgets` has found a token in both buckets.
        let node_bucket = self.nodes.get_mut(&request.node);
        let zone_bucket = self.zones.get_mut(&(request.service, request.zone));
        for bucket in node_bucket.into_iter().chain(zone_bucket) {
            bucket.tokens -= 1;
        }
        self.under_way.insert(request.agent, now.saturating_add(configuration.recovery_timeout));
        Permission::Granted
    }

    /// Returns the tokens of one recovery.
    pub(crate) fn refund(&mut self, node: NodeId, service: ServiceId, zone: u32) {
        let buckets = [self.nodes.get_mut(&node), self.zones.get_mut(&(service, zone))];
        // The next refill applies the limit.
        buckets.into_iter().flatten().for_each(|bucket| bucket.tokens += 1);
    }

    /// The recovery of the agent has ended, well or not.
    pub fn ended(&mut self, agent: AgentId) {
        self.under_way.remove(&agent);
    }

    /// Refuses a recovery that is under way already, or that may rest on a false suspicion.
    fn check_beliefs(
        &self,
        configuration: &GuardConfiguration,
        request: Request,
        outlook: Outlook,
    ) -> Option<Refusal> {
        if self.under_way.contains_key(&request.agent) {
            return Some(Refusal::UnderWay);
        }

        // If most of the cluster seems down, this node is more likely the one that is cut off.
        if request.destructive && outlook.cluster.exceeds(configuration.majority) {
            return Some(Refusal::CutOff);
        }

        let needs_quorum = request.isolating
            || (request.destructive && outlook.zone.exceeds(configuration.majority));
        (needs_quorum && !outlook.believers.exceeds(configuration.quorum))
            .then_some(Refusal::NoQuorum)
    }

    /// Refuses to take down too many serving replicas. The limit does not apply to a replica that
    /// has failed by itself, because its recovery takes no capacity away.
    fn check_blast_radius(
        &self,
        configuration: &GuardConfiguration,
        request: Request,
        replicas: Replicas<'_>,
    ) -> Option<Refusal> {
        if !replicas.agent_serves {
            return None;
        }

        // What the guard has permitted counts as down even if the asking node has not detected it
        // yet.
        let stays =
            |agent: &&AgentId| **agent != request.agent && !self.under_way.contains_key(*agent);
        let others = replicas.healthy.iter().filter(stays).count() as u32;
        if others < configuration.healthy_left {
            return Some(Refusal::LastHealthy);
        }

        let down = replicas.total.saturating_sub(others);
        (down > configuration.down_max(replicas.total)).then_some(Refusal::BlastRadius)
    }

    /// Refuses a recovery if the token bucket of its node, or of its service and zone, is empty.
    fn check_budgets(
        &mut self,
        configuration: &GuardConfiguration,
        request: Request,
        now: Instant,
    ) -> Option<Refusal> {
        let burst = configuration.node_burst;
        let refill = configuration.node_refill;
        let bucket = self.nodes.entry(request.node).or_insert_with(|| Bucket::full(burst, now));
        bucket.refill(burst, refill, now);
        if bucket.tokens == 0 {
            return Some(Refusal::NodeBudget(bucket.since.saturating_add(refill)));
        }

        let burst = configuration.zone_burst;
        let refill = configuration.zone_refill;
        let bucket = self
            .zones
            .entry((request.service, request.zone))
            .or_insert_with(|| Bucket::full(burst, now));
        bucket.refill(burst, refill, now);
        (bucket.tokens == 0).then(|| Refusal::ZoneBudget(bucket.since.saturating_add(refill)))
    }
}

#[cfg(test)]
mod tests;
