//! Which values of a service's settings a scenario lets matter. Each other one would cost trials,
//! or look free only because no run shows its price.

use std::collections::BTreeSet;

use crate::settings::replaces_pods;
use hms_machine::protocol::Protocol;
use hms_machine::{Duration, ServiceId};
use hms_scenario::file::Health;
use hms_scenario::model::{EpisodeKind, FaultKind, Scenario, Service};
use hms_settings::Key;
use hms_settings::parameters::number;
use hms_stack::supervisor::deployment::{BudgetKind, UpdateStrategy};
use hms_stack::{Configuration, Value};

/// Memory has no price in any objective, so a limit rises at most by this factor.
const MEMORY_FACTOR_MAX: f64 = 4.0;
/// A readiness delay of so many seconds is a weak point. A shorter one ends about when most pods have
/// started.
pub const LONG_READINESS_DELAY: u32 = 10;
/// The default `failureThreshold` of Kubernetes.
const FAILURE_THRESHOLD: f64 = 3.0;

/// The settings whose effect depends on where a further pod finds a place.
const NEED_A_PLACE: [Key; 10] = [
    Key::Replicas,
    Key::AutoscalerMax,
    Key::DeploymentStrategy,
    Key::MaxSurgePercent,
    Key::MaxSurgePods,
    Key::MaxUnavailablePercent,
    Key::MaxUnavailablePods,
    Key::DeploymentEviction,
    Key::Budget,
    Key::BudgetPods,
];

/// A service under the baseline.
pub(super) struct Workload<'a> {
    scenario: &'a Scenario,
    id: ServiceId,
    service: &'a Service,
    /// With the overrides of the service.
    stack: Configuration,
    /// Whether it is a workload of a real system whose users do not depend on it.
    is_idle: bool,
}

impl<'a> Workload<'a> {
    pub(super) fn new(scenario: &'a Scenario, baseline: &Configuration, id: ServiceId) -> Self {
        let service = &scenario.services[id.index()];
        let stack = baseline.with_settings(&baseline.overrides.of_service(&service.name));
        let is_idle = !baseline.systems.is_empty()
            && !scenario.loads.is_empty()
            && !served(scenario).contains(&id);
        Workload { scenario, id, service, stack, is_idle }
    }

    /// Whether a search should try `value` in place of `baseline`.
    pub(super) fn can_matter(&self, name: &str, baseline: Option<Value>, value: Value) -> bool {
        let Configuration { deployment, probes, supervisor, endpoints, .. } = &self.stack;
        let old = baseline.and_then(number).unwrap_or(0.0);
        let new = number(value).unwrap_or(0.0);
        let is_stateful = self.is_stateful();
        let has_strategy = self.is_released() && !is_stateful;
        // A rolling update that keeps all replicas has nothing to gain from other limits.
        let loses_pods = has_strategy
            && deployment.strategy == UpdateStrategy::RollingUpdate
            && (deployment.max_unavailable_pods > 0
                || deployment.max_unavailable_percent * self.service.most_replicas() >= 100
                || deployment.max_surge_percent + deployment.max_surge_pods == 0);
        match Key::named(name) {
            _ if self.is_idle => false,
            Some(key) if deployment.unknown_placement && NEED_A_PLACE.contains(&key) => false,
            Some(Key::Budget) => {
                self.is_drained()
                    && deployment.budget == BudgetKind::None
                    && self.service.most_replicas() > 1
            }
            Some(Key::BudgetPods) => {
                self.is_drained()
                    && deployment.budget == BudgetKind::MaxUnavailable
                    && deployment.budget_percent == 0
                    && new < old
            }
            Some(Key::ReadinessFailureThreshold)
                if !probes.readiness_asks_server || probes.publish_not_ready =>
            {
                false
            }
            // Kubernetes rejects a sleep beyond the grace period.
            Some(Key::DeploymentPreStop) => {
                (self.is_released() || self.is_drained())
                    && new > old
                    && new <= supervisor.shutdown.as_secs_f64()
            }
            Some(Key::SupervisorShutdown) => {
                self.is_released() && new > old && self.may_cut_requests()
            }
            Some(Key::DeploymentStrategy) => has_strategy && value != Value::Choice("recreate"),
            Some(Key::MaxSurgePercent) => loses_pods && deployment.max_surge_pods == 0,
            Some(Key::MaxSurgePods) => loses_pods && old > 0.0,
            Some(Key::MaxUnavailablePercent) => {
                loses_pods && deployment.max_unavailable_pods == 0 && new < old
            }
            Some(Key::MaxUnavailablePods) => {
                loses_pods && new < old && (new > 0.0 || deployment.max_unavailable_percent == 0)
            }
            Some(Key::DeploymentEviction) => {
                !is_stateful
                    && self.loses_a_host_for(endpoints.node_grace + Duration::from_secs_f64(new))
            }
            Some(Key::StartupFailureThreshold) => {
                new > old
                    && probes
                        .time_to_start()
                        .is_some_and(|time| time < self.scenario.slow_startup(self.id))
            }
            // An owner who tolerates more missed probes than by default has seen healthy pods miss them.
            Some(Key::ReadinessFailureThreshold | Key::LivenessFailureThreshold)
                if self.scenario.is_family() && old > FAILURE_THRESHOLD && new < old =>
            {
                false
            }
            Some(Key::ReadinessInitialDelay) => {
                probes.readiness && new < old && old >= f64::from(LONG_READINESS_DELAY)
            }
            Some(Key::Readiness) => {
                !probes.readiness && !probes.publish_not_ready && self.has_endpoint()
            }
            Some(Key::ReadinessDependencies) => {
                probes.readiness && new < old && !self.service.readiness_needs.is_empty()
            }
            Some(Key::MemoryLimitMib) => {
                new > old && new <= MEMORY_FACTOR_MAX * old && self.may_fill(old)
            }
            _ if name.starts_with("autoscaler.") => self.service.autoscaler.is_some(),
            // The numbers of a probe matter only where it exists.
            _ if name.starts_with(Key::Liveness.name()) => {
                probes.liveness && probes.liveness_asks_server
            }
            _ if name.starts_with(Key::Readiness.name()) => probes.readiness,
            _ => true,
        }
    }

    /// Whether an export knows what a new readiness probe can ask: what another probe asks, or the
    /// port for which the import has set `health`.
    fn has_endpoint(&self) -> bool {
        let probes = &self.stack.probes;
        (probes.liveness && probes.liveness_asks_server)
            || probes.startup
            || self.service.server.health == Some(Health::Connect)
    }

    fn is_stateful(&self) -> bool {
        self.stack.deployment.strategy == UpdateStrategy::StatefulSet
            || self.service.journal.is_some()
            || self.service.lease.is_some()
    }

    /// Whether another replica could serve its requests without further work. That of a database
    /// would not have the data.
    pub(super) fn is_replicable(&self) -> bool {
        !self.is_stateful() && self.service.server.protocol != Some(Protocol::Tcp)
    }

    fn is_released(&self) -> bool {
        let Scenario { faults, episodes, .. } = self.scenario;
        let mut pushes = faults.iter().filter_map(|fault| fault.kind.push());
        replaces_pods(self.scenario, &self.stack)
            && (pushes.any(|push| push.service.is_none_or(|only| only == self.id))
                || episodes.as_ref().is_some_and(|all| all.rate(EpisodeKind::Release) > 0.0))
    }

    fn is_drained(&self) -> bool {
        let Scenario { cluster, episodes, .. } = self.scenario;
        !cluster.changes.is_empty()
            || episodes.as_ref().is_some_and(|all| all.rate(EpisodeKind::Drain) > 0.0)
    }

    /// Whether a pod may be killed while users still wait for it.
    fn may_cut_requests(&self) -> bool {
        let (_, rest) = self.stack.deployment.termination(self.stack.supervisor.shutdown);
        self.scenario.loads.iter().any(|load| load.deadline > rest)
    }

    fn loses_a_host_for(&self, time: Duration) -> bool {
        time < self.scenario.run.duration
            && self.scenario.faults.iter().any(|fault| {
                matches!(fault.kind, FaultKind::Crash { .. } | FaultKind::Pause)
                    && fault
                        .duration
                        .as_ref()
                        .is_none_or(|length| Duration::from_nanos_f64(length.quantile(0.99)) > time)
            })
    }

    /// Whether the requests that a replica can hold exceed so many MiB. No limit cures a leak.
    fn may_fill(&self, mebibytes: f64) -> bool {
        let Service { memory, workers, queue, .. } = self.service;
        let requests = f64::from(*workers) + f64::from(*queue);
        memory.base.0 as f64 + requests * memory.per_request.0 as f64
            > mebibytes * f64::from(1 << 20)
    }
}

/// The services on which some request depends. No figure of users tests a change of any other.
pub fn served(scenario: &Scenario) -> BTreeSet<ServiceId> {
    let mut served = BTreeSet::new();
    let mut pending: Vec<ServiceId> = scenario.loads.iter().map(|load| load.service).collect();
    while let Some(id) = pending.pop() {
        if served.insert(id) {
            let service = &scenario.services[id.index()];
            pending.extend(service.calls().map(|call| call.service));
            pending.extend(service.needs.iter().chain(&service.readiness_needs));
        }
    }
    served
}
