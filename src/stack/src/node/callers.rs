//! Gives each call of a node its own configuration, and the state that it shares with calls of the
//! same settings.
//!
//! Calls share breakers, ejections, budgets and limits unless an override gives them other settings
//! for those, or `balancing.per_caller` separates their callers. Retry rules hold no state, so an
//! override of them separates nothing; nor does one that states the values that apply anyway.

use std::sync::Arc;

use hms_machine::{
    AgentId, Call, CallEnd, CallId, CallSource, Directory, Instant, NodeId, ServiceId,
};

use super::Cx;
use super::calls::{Calls, SWEEP_EVERY};
use super::cluster_view::ClusterView;
use super::deadlines::Earliest;
use crate::balancing::Pool;
use crate::breaker::{BreakerKey, BreakerReport};
use crate::collections::VecMap;
use crate::configuration::Configuration;
use crate::health::checks::{CallSamples, Reading};
use crate::overrides::Settings;

/// The state and the configuration of one call, and where its outcomes are reported.
type Selected<'a> = (&'a mut Calls, &'a Configuration, &'a mut CallSamples);

/// Who calls: a load and the pod of its gateway, or a service and its replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Caller {
    source: CallSource,
    replica: Option<AgentId>,
    gateway: u32,
}

/// The calls of a node, in groups that share their state.
#[derive(Clone, Debug)]
pub(crate) struct Callers {
    me: NodeId,
    booted: Instant,
    /// The configuration of the node.
    base: Arc<Configuration>,
    /// The first group has the node's configuration and serves all callers.
    groups: Vec<Group>,
    /// By caller and number of the call's settings; filled when such a call is first made.
    routes: VecMap<(Caller, usize), Route>,
    /// Whether the configuration has changed, so that a call in progress may be in another group
    /// than its route says.
    rerouted: bool,
    samples: CallSamples,
    /// Whether the failures from the start of the cluster are still to be forgotten.
    forgets_start: bool,
    /// When abandoned calls are removed next.
    sweep_at: Instant,
}

/// Calls that share their state.
#[derive(Clone, Debug)]
struct Group {
    /// `None`: any caller.
    caller: Option<Caller>,
    /// What distinguishes its configuration from that of the node.
    settings: Settings,
    configuration: Arc<Configuration>,
    calls: Calls,
}

/// The group of a kind of call, and its configuration. That differs from the group's in the retry
/// rules at most.
#[derive(Clone, Debug)]
struct Route {
    group: usize,
    configuration: Arc<Configuration>,
}

impl Callers {
    pub(crate) fn new(
        configuration: &Arc<Configuration>,
        directory: &Directory,
        me: NodeId,
        now: Instant,
    ) -> Self {
        let calls = Calls::new(directory, me, now);
        let shared = Group {
            caller: None,
            settings: Settings::new(),
            configuration: Arc::clone(configuration),
            calls,
        };
        Callers {
            me,
            booted: now,
            base: Arc::clone(configuration),
            groups: vec![shared],
            routes: VecMap::new(),
            rerouted: false,
            samples: CallSamples::default(),
            forgets_start: false,
            sweep_at: now.saturating_add(SWEEP_EVERY),
        }
    }

    /// Takes another configuration, and gives it to the limits and budgets that exist.
    pub(crate) fn reconfigure(&mut self, new: &Arc<Configuration>) {
        self.base = Arc::clone(new);
        self.routes.clear();
        self.rerouted = true;
        for group in &mut self.groups {
            let old = std::mem::replace(&mut group.configuration, derive(new, &group.settings));
            group.calls.reconfigure(&old, &group.configuration);
        }
    }

    /// Forgets the outcomes and latencies of calls to an agent. Ejections stay.
    pub(crate) fn forget_samples(&mut self, agent: AgentId, directory: &Directory) {
        self.samples.forget(agent);
        self.pools_of(agent, directory).for_each(|(pool, at)| pool.outliers.forget_samples(at));
    }

    /// See [`Calls::handle_blame`].
    pub(crate) fn handle_blame(&mut self, service: ServiceId, trace: u64, now: Instant) {
        for Group { calls, configuration, .. } in &mut self.groups {
            calls.handle_blame(service, trace, configuration, now);
        }
    }

    /// Routes an attempt of a call.
    pub(crate) fn begin(&mut self, call: Call, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        if self.forgets_start || self.sweep_at <= cx.now {
            self.tidy_up(view, cx);
        }
        let (calls, configuration, _) = self.select(call.id, call.service, view.directory, cx);
        calls.begin(call, ClusterView { configuration, ..view }, cx);
    }

    /// Removes abandoned calls and forgets the failures of the start, as far as that is due. All
    /// groups do so together, so that a call does not depend on which other callees share its group.
    #[cold]
    fn tidy_up(&mut self, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        if self.sweep_at <= cx.now {
            self.sweep_at = cx.now.saturating_add(SWEEP_EVERY);
            self.groups.iter_mut().for_each(|group| group.calls.remove_abandoned(cx.now));
        }

        if std::mem::take(&mut self.forgets_start) {
            for Group { calls, configuration, .. } in &mut self.groups {
                calls.forget_failures(ClusterView { configuration, ..view }, cx);
            }
        }
    }

    /// An attempt has ended.
    pub(crate) fn ended(&mut self, end: CallEnd, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        let (calls, configuration, samples) =
            self.select(end.call, end.service, view.directory, cx);
        calls.ended(end, samples, ClusterView { configuration, ..view }, cx);
    }

    /// The state and the configuration for the call that the present input is about.
    fn select(
        &mut self,
        id: CallId,
        callee: ServiceId,
        directory: &Directory,
        cx: &Cx<'_>,
    ) -> Selected<'_> {
        let is_uniform = self.groups.len() == 1
            && !self.base.balancing.per_caller
            && !self.base.overrides.is_resolved();
        if let Some(site) = cx.call_site()
            && (!is_uniform || site.gateway > 0)
        {
            return self.select_by_site(
                (id, callee),
                Caller { source: site.caller, replica: site.replica, gateway: site.gateway },
                site.operation,
                directory,
            );
        }
        (&mut self.groups[0].calls, &self.base, &mut self.samples)
    }

    #[inline(never)]
    fn select_by_site(
        &mut self,
        (id, callee): (CallId, ServiceId),
        caller: Caller,
        operation: u32,
        directory: &Directory,
    ) -> Selected<'_> {
        let key = (caller, self.base.overrides.number_of_call(caller.source, callee, operation));
        let Callers { me, booted, base, groups, routes, .. } = self;
        let route = routes.get_or_insert_with(key, || {
            find_route(key, base, groups, || Calls::new(directory, *me, *booted))
        });
        if self.rerouted
            && let Some(index) = self.groups.iter().position(|group| group.calls.is_open(id))
            && index != route.group
        {
            let group = &mut self.groups[index];
            return (&mut group.calls, &group.configuration, &mut self.samples);
        }
        (&mut self.groups[route.group].calls, &route.configuration, &mut self.samples)
    }

    /// When [`Callers::on_timeout`] is due next.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        let mut first = Earliest::default();
        self.groups.iter().for_each(|group| first.add(group.calls.deadline()));
        first.get()
    }

    /// Sends the hedged requests and health checks that are due.
    pub(crate) fn on_timeout(&mut self, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        for Group { calls, configuration, .. } in &mut self.groups {
            if calls.deadline().is_some_and(|due| due <= cx.now) {
                calls.on_timeout(ClusterView { configuration, ..view }, cx);
            }
        }
    }

    /// The response to the health check that was sent at `sent` has arrived. A group that has not
    /// sent it ignores it.
    pub(crate) fn checked(
        &mut self,
        agent: AgentId,
        sent: Instant,
        ok: bool,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        for Group { calls, configuration, .. } in &mut self.groups {
            calls.checked(agent, sent, ok, ClusterView { configuration, ..view }, cx);
        }
    }

    /// Replicas were added or removed.
    pub(crate) fn redeploy(&mut self, directory: &Directory, now: Instant) {
        self.groups.iter_mut().for_each(|group| group.calls.redeploy(directory, now));
    }

    /// A replica has a new pod, which is not ejected for the failures of the old one.
    pub(crate) fn replace(&mut self, agent: AgentId, directory: &Directory) {
        self.pools_of(agent, directory).for_each(|(pool, at)| pool.outliers.replace(at));
    }

    /// The pools that have a replica, and its position in them.
    fn pools_of(
        &mut self,
        replica: AgentId,
        directory: &Directory,
    ) -> impl Iterator<Item = (&mut Pool, usize)> {
        self.groups.iter_mut().filter_map(move |group| group.calls.pool_of(replica, directory))
    }

    /// The start of the cluster is over.
    pub(crate) fn cluster_started(&mut self) {
        self.forgets_start = true;
    }

    /// Whether every breaker is closed.
    pub(crate) fn all_closed(&self) -> bool {
        self.groups.iter().all(|group| group.calls.breakers.all_closed())
    }

    /// The state of every breaker. A key occurs once for each group that has such a breaker.
    pub(crate) fn breakers(
        &self,
        now: Instant,
    ) -> impl Iterator<Item = (BreakerKey, BreakerReport)> {
        self.groups
            .iter()
            .flat_map(move |group| group.calls.breakers.reports(&group.configuration.breaker, now))
    }

    /// Attempts that succeeded and that failed since the last call of this function, by agent.
    pub(crate) fn observed(&mut self) -> Vec<(AgentId, u32, u32)> {
        self.samples.outcomes()
    }

    /// Comparisons of agents with their peers, where there is new data since the last call of this
    /// function.
    pub(crate) fn compared(&mut self, now: Instant) -> Vec<(AgentId, Reading)> {
        self.samples.readings(now)
    }
}

/// Finds the group for a kind of call, or adds one.
fn find_route(
    (caller, number): (Caller, usize),
    base: &Arc<Configuration>,
    groups: &mut Vec<Group>,
    new_calls: impl FnOnce() -> Calls,
) -> Route {
    let mut settings = base.overrides.numbered_settings(number);
    let configuration = derive(base, &settings);
    let count = settings.len();
    settings.retain(|name, _| !name.starts_with("retry."));
    let of_group =
        if settings.len() == count { Arc::clone(&configuration) } else { derive(base, &settings) };
    let caller = (configuration.balancing.per_caller || caller.gateway > 0).then_some(caller);
    let known =
        groups.iter().position(|group| group.caller == caller && group.configuration == of_group);
    let group = known.unwrap_or_else(|| {
        groups.push(Group { caller, settings, configuration: of_group, calls: new_calls() });
        groups.len() - 1
    });
    Route { group, configuration }
}

/// The configuration with some settings. It is shared where there are none.
fn derive(base: &Arc<Configuration>, settings: &Settings) -> Arc<Configuration> {
    if settings.is_empty() { Arc::clone(base) } else { Arc::new(base.with_settings(settings)) }
}
