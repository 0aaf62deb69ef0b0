//! What the stack is configured with. [`Configuration::walk`] meets every parameter; each is
//! declared once, by its component.

use std::fmt;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

use hms_machine::change::Document;

use hms_machine::ServiceId;

use crate::balancing::{
    ActiveCheckConfiguration, BalancingConfiguration, ConnectionConfiguration,
    EndpointConfiguration, OutlierConfiguration, PassiveCheckConfiguration,
};
use crate::breaker::{BreakerConfiguration, FallbackConfiguration, OriginConfiguration};
use crate::coordination::CoordinationConfiguration;
use crate::health::alerts::{AlertConfiguration, AlertRoute};
use crate::health::anomaly::AnomalyConfiguration;
use crate::health::checks::{CheckConfiguration, Standard};
use crate::health::detector::contract::ContractConfiguration;
use crate::health::links::LinkConfiguration;
use crate::health::monitor::Monitoring;
use crate::health::swim::SwimConfiguration;
use crate::health::{
    AggregationConfiguration, HealthConfiguration, HealthMode, PredictionConfiguration,
};
use crate::metrics::{HistoryConfiguration, MetricsConfiguration};
use crate::optimizer::OptimizerConfiguration;
use crate::overload::{
    BudgetConfiguration, BulkheadConfiguration, ConcurrencyConfiguration, HedgeConfiguration,
    RateConfiguration, RetryConfiguration, SheddingConfiguration, ThrottleConfiguration,
};
use crate::overrides::{Assign, Overrides, Resolved, Scope, Settings};
use crate::rollout_parameters::RolloutConfiguration;
use crate::script::{self, Decision, Script};
use crate::supervisor::deployment::DeploymentConfiguration;
use crate::supervisor::guard::GuardConfiguration;
use crate::supervisor::ladder::LadderConfiguration;
use crate::supervisor::placement::PlacementConfiguration;
use crate::supervisor::probes::ProbeConfiguration;
use crate::supervisor::quarantine::QuarantineConfiguration;
use crate::supervisor::state::StateConfiguration;
use crate::supervisor::{Supervision, SupervisorConfiguration};
use crate::tunables::{Conflict, Value, Visitor};

/// Knows the calls and services of a deployment by their names.
pub trait Resolver: fmt::Debug + Send + Sync + RefUnwindSafe {
    /// The table that nodes read under a configuration; `None` if they need none.
    fn resolve(&self, stack: &Configuration) -> Option<Resolved>;

    /// Why a configuration cannot be pushed, if it cannot. `pushed` has all that is not installed, and
    /// `new` the part of it that changes now.
    fn objection(&self, stack: &Configuration, pushed: &Document, new: &Document)
    -> Option<String>;

    /// The value that applies in a scope, whether an override, the stack or the deployment sets it.
    fn effective(&self, stack: &Configuration, scope: &Scope, name: &str) -> Option<Value>;
}

/// The resolver of a deployment; `None` if its configuration is fixed.
#[derive(Clone, Debug, Default)]
pub struct Resolving(pub Option<Arc<dyn Resolver>>);

/// It follows from the scenario, so it does not count.
impl PartialEq for Resolving {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

/// The parts of a configuration, each under the name that its parameters begin with.
macro_rules! components {
    ($($(#[doc = $doc:literal])* $field:ident: $type:ty,)*) => {
        /// The configuration of every node's stack.
        #[derive(Clone, Debug, Default, PartialEq)]
        pub struct Configuration {
            $($(#[doc = $doc])* pub $field: $type,)*
            /// Settings for single calls and services, which replace those above.
            pub overrides: Overrides,
            /// Resolves the overrides that are pushed later.
            pub resolver: Resolving,
            /// The real systems whose settings these stand for, such as `istio`. A run follows
            /// those of their rules that no parameter states.
            pub systems: Arc<[String]>,
            /// Who gets which alerts; the first route that fits takes an alert.
            pub alert_routes: Arc<[AlertRoute]>,
            /// The user's own policies, with the values of their parameters.
            pub script: Option<Script>,
        }

        impl Configuration {
            /// Shows every parameter to `visitor`, in a fixed order. Those of a script come last.
            pub fn walk(&mut self, visitor: &mut impl Visitor) {
                $(self.$field.walk(visitor);)*
                if let Some(script) = &mut self.script {
                    script::walk(script, visitor);
                }
            }
        }
    };
}

components! {
    /// Heartbeats and the failure detector.
    health: HealthConfiguration,
    /// What is asked of the failure detector, in place of its parameters.
    contract: ContractConfiguration,
    /// Membership by random probes and gossip.
    swim: SwimConfiguration,
    /// What heartbeats say about the network and the clocks.
    links: LinkConfiguration,
    /// Health checks of agents, hosts and peers.
    checks: CheckConfiguration,
    /// Trends towards exhaustion.
    prediction: PredictionConfiguration,
    /// What does not fit the past of a series.
    anomaly: AnomalyConfiguration,
    /// What readings were.
    history: HistoryConfiguration,
    /// Counters, gauges and histograms over time.
    metrics: MetricsConfiguration,
    /// Health of services, zones and the cluster.
    aggregation: AggregationConfiguration,
    /// Alerts to people.
    alerts: AlertConfiguration,
    /// Supervision of the node's own agents.
    supervisor: SupervisorConfiguration,
    /// Which recovery is tried, and which after it.
    ladder: LadderConfiguration,
    /// What keeps recoveries from doing harm.
    guard: GuardConfiguration,
    /// Where agents go that must leave their node.
    placement: PlacementConfiguration,
    /// Voters that agree on the leader, on moves of agents and on replicas to avoid.
    coordination: CoordinationConfiguration,
    /// Checkpoints and copies of state.
    state: StateConfiguration,
    /// Requests that crash the agents that work on them.
    quarantine: QuarantineConfiguration,
    /// Attribution of errors to the callee or to a service behind it.
    origin: OriginConfiguration,
    /// Circuit breakers.
    breaker: BreakerConfiguration,
    /// What is tried when a call fails or is turned away.
    fallback: FallbackConfiguration,
    /// Retries of failed calls.
    retry: RetryConfiguration,
    /// How much of the traffic may be retries.
    retry_budget: BudgetConfiguration,
    /// Hedged requests.
    hedge: HedgeConfiguration,
    /// Which replica gets a call.
    balancing: BalancingConfiguration,
    /// Replicas that do worse than their peers.
    outlier: OutlierConfiguration,
    /// Calls held back while most are refused.
    throttle: ThrottleConfiguration,
    /// Rate of calls.
    rate_limit: RateConfiguration,
    /// Calls in progress: a fixed limit.
    bulkhead: BulkheadConfiguration,
    /// Calls in progress: a limit that adapts.
    concurrency: ConcurrencyConfiguration,
    /// Requests that a server turns away.
    shedding: SheddingConfiguration,
    /// Changes of configuration at run time.
    rollout: RolloutConfiguration,
    /// Continuous optimization.
    optimizer: OptimizerConfiguration,
    /// Liveness and readiness probes, as in Kubernetes.
    probes: ProbeConfiguration,
    /// Lists of ready replicas for callers, as in Kubernetes.
    endpoints: EndpointConfiguration,
    /// Health checks that callers send to replicas, as in HAProxy.
    active_check: ActiveCheckConfiguration,
    /// Replicas that are left out after failed attempts, as in nginx.
    passive_check: PassiveCheckConfiguration,
    /// Connection limits with a queue in the caller.
    connections: ConnectionConfiguration,
    /// Rolling updates and evictions, as in Kubernetes.
    deployment: DeploymentConfiguration,
}

impl Configuration {
    /// What is probably not meant about its script, although that runs.
    pub fn script_warnings(&self) -> Vec<String> {
        let Some(script) = &self.script else { return Vec::new() };
        let mut warnings = script.warnings();
        if script.takes(Decision::Suspect) && !self.health.enabled {
            let cause =
                "is never called, since this stack sends no heartbeats: set health.enabled = true";
            warnings.push(script.mistake_of(Decision::Suspect, cause).to_string());
        }
        warnings
    }

    /// The same without the components in whose place its script decides.
    pub(crate) fn without_replaced(self: &Arc<Self>) -> Arc<Configuration> {
        let mut rest = Arc::clone(self);
        if self.script_for(Decision::Admit).or(self.script_for(Decision::Dequeue)).is_some() {
            Arc::make_mut(&mut rest).shedding.enabled = false;
        }
        if self.script_for(Decision::Permit).is_some() {
            Arc::make_mut(&mut rest).breaker.enabled = false;
        }
        if self.script_for(Decision::Retry).is_some() {
            Arc::make_mut(&mut rest).retry.denials = false;
        }
        rest
    }

    /// The parameters of a node's health checks.
    pub(crate) fn monitoring(&self) -> Monitoring {
        Monitoring {
            standard: Standard { checks: self.checks, prediction: self.prediction },
            anomaly: self.anomaly,
            history: self.history,
            aggregation: self.aggregation,
            alerts: self.alerts,
            sends_liveness_probes: !(self.supervisor.enabled && self.supervisor.verify),
            measures_journals: self.state.enabled,
        }
    }

    /// The same with other values of some parameters. Names that are no parameters of the stack are
    /// passed over.
    ///
    /// # Panics
    /// If a value is not of its parameter's kind.
    #[must_use]
    pub fn with_settings(&self, settings: &Settings) -> Self {
        let mut changed = self.clone();
        if !settings.is_empty() {
            changed.walk(&mut Assign::new(settings));
        }
        changed
    }

    /// The rules of retries among [`Configuration::with_settings`], which take far less time alone.
    pub fn retry_with(&self, settings: &Settings) -> RetryConfiguration {
        let mut retry = self.retry;
        retry.walk(&mut Assign::new(settings));
        retry
    }

    /// The script, if it takes this decision.
    #[inline]
    pub fn script_for(&self, decision: Decision) -> Option<&Script> {
        self.script.as_ref().filter(|script| script.takes(decision))
    }

    fn conflict_with_script(&self) -> Option<Conflict> {
        let script = self.script.as_ref()?;
        let (name, cause) = if script.takes(Decision::Suspect)
            && self.health.mode == HealthMode::Swim
        {
            (
                "health.mode",
                "judges heartbeats, and SWIM sends none: set health.mode = \"heartbeat\"",
            )
        } else if script.takes(Decision::Recover) && !self.ladder.enabled {
            ("ladder.enabled", "needs the ladder's record of recoveries: set ladder.enabled = true")
        } else {
            return None;
        };
        let message = format!("{} {cause}, or use a stack without the script", script.name());
        Some(Conflict { names: [name, script::FILE], message })
    }

    /// What recoveries and moves depend on.
    pub(crate) fn supervision(&self) -> Supervision<'_> {
        Supervision {
            supervisor: &self.supervisor,
            probes: &self.probes,
            deployment: &self.deployment,
            ladder: &self.ladder,
            guard: &self.guard,
            placement: &self.placement,
            state: &self.state,
            overrides: &self.overrides,
            script: self.script_for(Decision::Recover),
            heartbeat: self.health.heartbeat,
            latency_ratio: self.checks.latency_ratio,
            exhaustion_share: self.checks.exhaustion_share,
            explores: self.optimizer.enabled
                && self.optimizer.apply
                && self.optimizer.may_change("supervisor.start_patience"),
        }
    }

    /// Load shedding for the replicas of one service.
    pub(crate) fn shedding_of(&self, service: ServiceId) -> SheddingConfiguration {
        self.overrides.for_service(service, self.shedding, SheddingConfiguration::walk)
    }

    /// The bulkhead for the replicas of one service.
    pub(crate) fn bulkhead_of(&self, service: ServiceId) -> BulkheadConfiguration {
        self.overrides.for_service(service, self.bulkhead, BulkheadConfiguration::walk)
    }

    /// The same with those components on that others need.
    #[must_use]
    pub fn with_prerequisites(mut self) -> Self {
        self.metrics.enabled |= self.optimizer.enabled;
        self.metrics.passive &= !self.optimizer.enabled;
        self.rollout.enabled |= self.optimizer.enabled;
        self.coordination.enabled |= self.rollout.enabled;
        self.placement.move_back |= self.rollout.enabled;
        self
    }

    /// Rules that concern more than one parameter; each violation names the parameters, what was
    /// expected, and the fix.
    pub fn conflicts(&self) -> Vec<Conflict> {
        let mut conflicts = self.health.conflicts();
        conflicts.extend(self.contract.conflicts());
        conflicts.extend(self.swim.conflicts());
        conflicts.extend(self.links.conflicts());
        conflicts.extend(self.checks.conflicts());
        conflicts.extend(self.anomaly.conflicts());
        conflicts.extend(self.alerts.conflicts());
        conflicts.extend(self.supervisor.conflicts());
        conflicts.extend(self.ladder.conflicts());
        conflicts.extend(self.guard.conflicts());
        conflicts.extend(self.coordination.conflicts());
        conflicts.extend(self.state.conflicts());
        conflicts.extend(self.breaker.conflicts());
        conflicts.extend(self.fallback.conflicts());
        conflicts.extend(self.retry.conflicts());
        conflicts.extend(self.retry_budget.conflicts());
        conflicts.extend(self.outlier.conflicts());
        conflicts.extend(self.concurrency.conflicts());
        conflicts.extend(self.shedding.conflicts());
        conflicts.extend(self.endpoints.conflicts());
        conflicts.extend(self.deployment.conflicts());
        conflicts.extend(self.conflict_with_script());
        conflicts
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Duration;

    use super::*;
    use crate::tunables::{Tunable, Value};

    struct Collect(Vec<(Tunable, Value)>);
    impl Visitor for Collect {
        fn visit(&mut self, tunable: &Tunable, value: &mut Value) {
            self.0.push((*tunable, *value));
        }
    }

    fn collected() -> Vec<(Tunable, Value)> {
        let mut collect = Collect(Vec::new());
        Configuration::default().walk(&mut collect);
        collect.0
    }

    #[test]
    fn every_default_lies_in_its_range_and_is_what_the_walk_says() {
        for (tunable, value) in collected() {
            assert!(tunable.admits(value), "{}", tunable.name);
            assert_eq!(value, tunable.default, "{}", tunable.name);
        }
    }

    #[test]
    fn names_are_unique() {
        let mut names: Vec<_> = collected().iter().map(|(tunable, _)| tunable.name).collect();
        let all = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), all);
    }

    #[test]
    fn every_component_can_be_switched_off() {
        let names: Vec<_> = collected().iter().map(|(tunable, _)| tunable.name).collect();
        let mut components: Vec<_> = names
            .iter()
            .filter_map(|name| name.split_once('.'))
            .map(|(component, _)| component)
            .collect();
        components.dedup();
        // Parts of other components: they act only where those do.
        let parts = ["swim", "prediction", "balancing", "deployment"];
        for component in components.iter().filter(|component| !parts.contains(component)) {
            assert!(names.contains(&format!("{component}.enabled").as_str()), "{component}");
        }
    }

    #[test]
    fn the_default_has_no_conflicts_and_a_timeout_below_the_heartbeat_is_one() {
        let mut configuration = Configuration::default();
        assert_eq!(configuration.conflicts(), []);
        configuration.health.timeout = configuration.health.heartbeat;
        assert_eq!(configuration.conflicts()[0].names, ["health.timeout", "health.heartbeat"]);
    }

    #[test]
    fn each_pair_of_parameters_that_do_not_go_together_is_reported() {
        type Spoil = fn(&mut Configuration);
        let cases: [(Spoil, [&str; 2]); 5] = [
            (
                |all| all.supervisor.backoff_max = Duration::from_millis(99),
                ["supervisor.backoff_max", "supervisor.backoff"],
            ),
            (
                |all| all.ladder.isolation = Duration::from_secs(9),
                ["ladder.isolation", "ladder.isolation_first"],
            ),
            (|all| all.ladder.memory = 4, ["ladder.memory", "ladder.skip_tries"]),
            (
                |all| all.guard.patience = all.guard.recovery_timeout,
                ["guard.patience", "guard.recovery_timeout"],
            ),
            (
                |all| all.state.ship_every = Duration::from_secs(31),
                ["state.ship_every", "state.checkpoint_every"],
            ),
        ];
        for (spoil, names) in cases {
            let mut configuration = Configuration::default();
            spoil(&mut configuration);
            let told: Vec<_> =
                configuration.conflicts().into_iter().map(|conflict| conflict.names).collect();
            assert_eq!(told, [names]);
        }
    }
}
