//! Makes agents the second choice of callers while failed links may keep them from serving.
//!
//! - **Unresponsive hosts.** If a call times out while two heartbeats are overdue, the host is
//!   reported and avoided until it is heard again or the failure detector suspects it.
//! - **Probation.** Links that have just failed often fail again. If callers returned at once, each
//!   new failure would cost the calls that are made until it is detected. So the agents of a host
//!   whose heartbeats were lost are avoided for `links.probation`. That host is told, since its own
//!   calls need both directions too.
//! - **Cut-off agents.** Callers outside a partition, such as ingress nodes, miss no heartbeat. So
//!   each host tells them which of its agents depend on hosts that it suspects or has on probation.
//!
//! This changes only where calls go: recoveries and moves take no notice of it.

use hms_machine::{AgentId, Cause, Duration, Instant, NodeId, ServiceId};

use super::cluster_view::ClusterView;
use super::host_load::HostLoad;
use super::message::Beat;
use super::peers::Standing;
use super::{Cx, Node, state};
use crate::Configuration;
use crate::collections::VecMap;

/// Heartbeats that must be lost for a probation: in a row, or of the last [`LOSS_WINDOW`] while
/// two thirds of the hosts have lost none.
const LOST_LEAST: usize = 3;
/// So many of them are enough while a third of the other hosts have lost none, as when a partition
/// comes and goes quickly.
const LOST_MANY: usize = 5;
const LOSS_WINDOW: u64 = 30;
/// For this long, a report of a busy host explains slow responses.
const BUSY_FOR: Duration = Duration::from_secs(1);

/// The state of the links that a call to an agent needs, from best to worst.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    serde::Serialize,
    serde::Deserialize,
)]
pub(crate) enum Reach {
    #[default]
    Steady,
    /// It may well work, but needs a host on probation, or a degraded one for its state quorum.
    Unsteady,
    /// Its host is unresponsive, or it reaches no replica of a service that most of its requests need.
    CutOff,
}

/// The recently lost heartbeats of a host.
#[derive(Clone, Copy, Debug, Default)]
struct Losses {
    /// Until when each of the latest ones counts, oldest first.
    counted_until: [Instant; LOST_MANY],
    told_until: Instant,
}

impl Losses {
    /// Whether at least `count` heartbeats were lost of the last [`LOSS_WINDOW`].
    fn are_at_least(&self, count: usize, now: Instant) -> bool {
        self.counted_until[LOST_MANY - count] > now
    }
}

/// The agents that callers avoid because of failed links.
#[derive(Clone, Debug, Default)]
pub(crate) struct FailedLinks {
    /// The hosts on probation, and until when.
    probations: VecMap<NodeId, Instant>,
    losses: VecMap<NodeId, Losses>,
    unresponsive: Vec<NodeId>,
    /// Until when a host without cut-off agents counts as busy.
    busy_until: Instant,
    /// By host, this one included; no list is empty.
    cut_off: VecMap<NodeId, Vec<(AgentId, Reach)>>,
}

impl FailedLinks {
    #[inline]
    pub(crate) fn avoids_any(&self) -> bool {
        self.probations.len() + self.cut_off.len() + self.unresponsive.len() > 0
    }

    /// Requests wait at a host. Behind failed links they do so without any overload.
    pub(super) fn note_busy(&mut self, host: NodeId, now: Instant) {
        if self.cut_off_at(host).iter().all(|(_, reach)| *reach < Reach::CutOff) {
            self.busy_until = now.saturating_add(BUSY_FOR);
        }
    }

    /// Whether slow responses may come from queues rather than from the network.
    pub(crate) fn is_any_host_busy(&self, now: Instant) -> bool {
        now < self.busy_until
    }

    /// The worst links that a call to an agent needs, to its host or from there on.
    #[inline]
    pub(crate) fn reach(&self, agent: AgentId, host: NodeId) -> Reach {
        if !self.avoids_any() {
            return Reach::Steady;
        }
        match self.cut_off_at(host).iter().find(|(reported, _)| *reported == agent) {
            _ if self.unresponsive.contains(&host) => Reach::CutOff,
            Some((_, reach)) => *reach,
            None if self.probations.contains_key(&host) => Reach::Unsteady,
            None => Reach::Steady,
        }
    }

    /// Whether lost heartbeats have just put a host on probation, which it is to be told.
    #[inline]
    pub(super) fn is_lossy(&self, host: NodeId, now: Instant) -> bool {
        self.probations.len() > 0
            && self.losses.get(&host).is_some_and(|losses| losses.told_until > now)
    }

    /// Counts `lost` heartbeats in a row of one of so many `hosts`, and returns whether they call
    /// for a probation. `period` is that of the heartbeats.
    #[cold]
    fn count_losses(
        &mut self,
        (host, hosts): (NodeId, usize),
        lost: u64,
        period: Duration,
        now: Instant,
    ) -> bool {
        let after = |periods| now.saturating_add(period.saturating_mul(periods));
        self.losses.retain(|_, losses| losses.are_at_least(1, now));
        let affected = self.losses.len() + usize::from(!self.losses.contains_key(&host));
        let losses = self.losses.get_or_default(host);
        for _ in 0..lost.min(LOST_MANY as u64) {
            losses.counted_until[0] = after(LOSS_WINDOW);
            losses.counted_until.rotate_left(1);
        }
        // On a network that is lossy everywhere, avoiding some hosts would only overload the others.
        let stands_out = (losses.are_at_least(LOST_LEAST, now) && 3 * affected <= hosts)
            || (losses.are_at_least(LOST_MANY, now) && 3 * affected <= 2 * (hosts - 1));
        let is_lossy = lost >= LOST_LEAST as u64 || stands_out;
        if is_lossy {
            losses.told_until = after(LOST_LEAST as u64);
        }
        is_lossy
    }

    pub(super) fn cut_off_at(&self, host: NodeId) -> &[(AgentId, Reach)] {
        self.cut_off.get(&host).map_or(&[], Vec::as_slice)
    }

    /// Returns the agents that were cut off there before.
    pub(super) fn set_cut_off(
        &mut self,
        host: NodeId,
        agents: Vec<(AgentId, Reach)>,
    ) -> Vec<(AgentId, Reach)> {
        let before = match agents.is_empty() {
            true => self.cut_off.remove(&host),
            false => self.cut_off.insert(host, agents),
        };
        before.unwrap_or_default()
    }
}

impl ClusterView<'_> {
    /// The standing of an agent on the host at which it is called, and its reach.
    #[inline]
    pub(super) fn standing_for_calls(self, agent: AgentId) -> (Standing, Reach) {
        let links = &self.peers.failed_links;
        match self.peers.old_host(agent) {
            Some(host) => {
                // Its replacement may fence it off at any time, so others are preferred.
                let service = self.directory.agents[agent.index()].service;
                let is_stateful = self.directory.services[service.index()].stateful;
                let standing = if is_stateful { Standing::Degraded } else { self.peers.well(host) };
                (standing, links.reach(agent, host))
            }
            None => {
                (self.peers.standing(agent), links.reach(agent, self.assignments.node_of(agent)))
            }
        }
    }

    /// The best reach among the agents of a service that take calls.
    fn reach_of_service(self, service: ServiceId) -> Reach {
        let agents = self.directory.services[service.index()].agents.iter();
        let up = agents
            .map(|agent| self.standing_for_calls(*agent))
            .filter(|(standing, _)| *standing != Standing::Out);
        up.map(|(_, reach)| reach).min().unwrap_or(Reach::CutOff)
    }

    /// How well a local agent reaches the hosts that acknowledge its writes, and its required callees.
    fn reach_of_local(self, agent: AgentId) -> Reach {
        let ClusterView { configuration, directory, peers, assignments } = self;
        let (service, probations) =
            (directory.agents[agent.index()].service, &peers.failed_links.probations);
        let is_up = |host| !peers.suspects(host);
        let is_steady =
            |host| is_up(host) && !peers.degraded(host) && !probations.contains_key(&host);
        // Where too few are up, `state.ready_needs_quorum` decides.
        let cannot_write = directory.services[service.index()].stateful
            && state::is_within_reach(agent, configuration, assignments, is_up)
            && !state::is_within_reach(agent, configuration, assignments, is_steady);
        let callees =
            directory.callees(service).iter().map(|callee| self.reach_of_service(*callee));
        callees.fold(if cannot_write { Reach::Unsteady } else { Reach::Steady }, Reach::max)
    }
}

impl Node {
    /// Takes a heartbeat, before which `lost` others were lost.
    #[inline]
    pub(super) fn note_links(&mut self, host: NodeId, beat: &Beat, lost: u64, now: Instant) {
        let period = self.configuration.health.heartbeat;
        let is_lossy = lost > 0
            && self.peers.failed_links.count_losses(
                (host, self.watch.hosts_heard()),
                lost,
                period,
                now,
            );
        if (is_lossy || beat.has_lossy_link) && self.avoids_failed_links() {
            let until = now.saturating_add(self.configuration.links.probation);
            self.peers.failed_links.probations.insert(host, until);
        }
        if !beat.cut_off.is_empty() || self.peers.failed_links.avoids_any() {
            self.end_probations(now);
            self.report_cut_off(host, beat.cut_off.clone());
        }
        // In a larger ring, a host that is not heard may be the busy one.
        if beat.load != HostLoad::Light
            || (self.peers.failed_links.avoids_any()
                && self.watch.hosts_heard() < self.directory.hosts())
        {
            self.peers.failed_links.note_busy(host, now);
        }
    }

    /// An attempt at an agent has timed out.
    #[cold]
    pub(super) fn check_unresponsive(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let host = self.peers.old_host(agent).unwrap_or_else(|| self.assignments.node_of(agent));
        // On a lossy link, both signs come by chance.
        let losses = self.peers.failed_links.losses.get(&host);
        if self.avoids_failed_links()
            && losses.is_none_or(|losses| !losses.are_at_least(1, cx.now))
            && !self.peers.suspects(host)
            && !self.peers.is_absent(host)
            && !self.peers.failed_links.unresponsive.contains(&host)
            && self.watch.is_overdue(host, self.configuration.health.heartbeat, cx.now)
        {
            self.peers.failed_links.unresponsive.push(host);
            self.report_unresponsive(host, true, cx);
        }
    }

    /// A host was heard, or is suspected.
    #[inline]
    pub(super) fn end_unresponsive(&mut self, host: NodeId, cx: &mut Cx<'_>) {
        if self.peers.failed_links.unresponsive.contains(&host) {
            self.peers.failed_links.unresponsive.retain(|other| *other != host);
            self.report_unresponsive(host, false, cx);
        }
    }

    #[cold]
    fn report_unresponsive(&mut self, host: NodeId, is_unresponsive: bool, cx: &mut Cx<'_>) {
        self.health_checks.fault_changed(
            host,
            Cause::NodeDown,
            is_unresponsive,
            &self.directory,
            cx,
        );
        self.update_deadlines();
    }

    /// Finds the local agents that are cut off, for the next heartbeat.
    pub(super) fn find_cut_off(&mut self, now: Instant) {
        // In a larger ring, callers would prefer hosts that are just as cut off but do not know it.
        if !self.watch.monitors_all() {
            return;
        }
        self.end_probations(now);
        // While all links of this host work, no other host reaches more replicas than it does.
        let has_failed_links = self.avoids_failed_links()
            && (self.peers.failed_links.probations.len() > 0 || self.peers.suspected().of_them > 0);
        if !has_failed_links && !self.peers.failed_links.avoids_any() {
            return;
        }
        let before = self.peers.failed_links.set_cut_off(self.id, Vec::new());
        if has_failed_links {
            self.mark_cut_off();
        }
        self.return_to(&Vec::from_iter(before.into_iter().map(|(agent, _)| agent)), self.id);
    }

    /// Rates the local agents until nothing changes, because they may call each other.
    #[cold]
    fn mark_cut_off(&mut self) {
        loop {
            let Node { recovery, configuration, directory, peers, assignments, .. } = &*self;
            let view = ClusterView { configuration, directory, peers, assignments };
            let rated = recovery.ready().map(|agent| (agent, view.reach_of_local(agent)));
            let agents: Vec<_> = rated.filter(|(_, reach)| *reach != Reach::Steady).collect();
            if agents == peers.failed_links.cut_off_at(self.id) {
                return;
            }
            self.peers.failed_links.set_cut_off(self.id, agents);
        }
    }

    fn avoids_failed_links(&self) -> bool {
        let Configuration { links, balancing, .. } = &*self.configuration;
        links.enabled && links.probation > Duration::ZERO && balancing.discovery
    }

    #[cold]
    fn report_cut_off(&mut self, host: NodeId, agents: Vec<(AgentId, Reach)>) {
        let before = self.peers.failed_links.set_cut_off(host, agents);
        self.return_to(&Vec::from_iter(before.into_iter().map(|(agent, _)| agent)), host);
    }

    fn end_probations(&mut self, now: Instant) {
        let mut ended = Vec::new();
        self.peers.failed_links.probations.retain(|host, until| {
            ended.extend((*until <= now).then_some(*host));
            *until > now
        });
        for host in ended {
            let agents = self.assignments.agents_of(host).into_owned();
            self.return_to(&agents, host);
        }
    }

    /// Forgets the calls to those of these agents that are no longer avoided. Their last calls are
    /// from the time of the failure, and would get them ejected now.
    fn return_to(&mut self, agents: &[AgentId], host: NodeId) {
        for agent in agents
            .iter()
            .filter(|agent| self.peers.failed_links.reach(**agent, host) == Reach::Steady)
        {
            self.calls.forget_samples(*agent, &self.directory);
        }
    }
}
