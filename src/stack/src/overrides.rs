//! Overrides: settings that hold for some calls or for one service, in place of those of the whole
//! stack.
//!
//! Where several overrides set one parameter of a call, the one that names most of `from`, `to` and
//! `operation` wins, and among equals the later one.

use std::fmt;
use std::sync::Arc;

use hms_machine::change::{scoped_name, split_scoped_name};
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{CallSource, ServiceId};

use crate::tunables::{Tunable, Value, Visitor, hours, secs, us};

/// What an override applies to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// The calls that match every name that is given; all calls if none is.
    Calls {
        /// The calling service or load.
        from: Option<String>,
        /// The service that is called.
        to: Option<String>,
        /// The operation of the service that is called.
        operation: Option<String>,
    },
    /// The replicas of one service.
    Service(String),
}

/// The names by which overrides know a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CallNames<'a> {
    /// The calling service or load.
    pub from: &'a str,
    /// The service that is called.
    pub to: &'a str,
    /// Its operation.
    pub operation: &'a str,
}

/// Values by the names of their parameters.
pub type Settings = SortedMap<&'static str, Value>;

/// One `[[override]]` table.
#[derive(Clone, Debug, PartialEq)]
pub struct Override {
    /// What it applies to.
    pub scope: Scope,
    /// What it sets; never empty.
    pub settings: Settings,
}

/// The overrides of a configuration, in order. A clone shares them.
#[derive(Clone, Debug, Default)]
pub struct Overrides {
    tables: Arc<[Override]>,
    /// What nodes read, since they know no names. `None` until the overrides are resolved for a
    /// scenario.
    resolved: Option<Arc<Resolved>>,
}

/// The resolved table follows from the tables and a scenario, so it does not count.
impl PartialEq for Overrides {
    fn eq(&self, other: &Self) -> bool {
        self.tables == other.tables
    }
}

impl From<Vec<Override>> for Overrides {
    fn from(tables: Vec<Override>) -> Self {
        Overrides { tables: tables.into(), resolved: None }
    }
}

/// The settings of every call and service of one scenario, by ids. All nodes of a run share it.
#[derive(Clone, Debug)]
pub struct Resolved {
    /// For each service, the number of operations of the services before it; then the number of
    /// all.
    first_operation: Vec<usize>,
    /// Indexes into `distinct`, by caller and then by operation. The row of a caller without
    /// overrides is empty.
    calls: Vec<Vec<usize>>,
    /// The different settings that calls have; the first is empty.
    distinct: Vec<Settings>,
    services: Vec<Settings>,
}

impl Resolved {
    /// A table without settings, for services with so many operations each, and for so many loads.
    pub fn new(operations: &[usize], loads: usize) -> Resolved {
        let mut first_operation = vec![0];
        for count in operations {
            first_operation.push(first_operation[first_operation.len() - 1] + count);
        }
        Resolved {
            first_operation,
            calls: vec![Vec::new(); operations.len() + loads],
            distinct: vec![Settings::new()],
            services: vec![Settings::new(); operations.len()],
        }
    }

    /// Adds parameters for the calls of one caller to one operation.
    pub fn add_to_call(
        &mut self,
        caller: CallSource,
        callee: ServiceId,
        operation: u32,
        mut settings: Settings,
    ) {
        if settings.is_empty() {
            return;
        }
        let (row, column) = self.cell(caller, callee, operation);
        self.calls[row].resize(self.first_operation[self.services.len()], 0);
        settings.extend(&self.distinct[self.calls[row][column]]);
        self.calls[row][column] =
            self.distinct.iter().position(|known| *known == settings).unwrap_or_else(|| {
                self.distinct.push(settings);
                self.distinct.len() - 1
            });
    }

    /// Sets the parameters of a service.
    pub fn set_service(&mut self, service: ServiceId, settings: Settings) {
        self.services[service.index()] = settings;
    }

    fn cell(&self, caller: CallSource, callee: ServiceId, operation: u32) -> (usize, usize) {
        let row = match caller {
            CallSource::Service(service) => service.index(),
            CallSource::Load(load) => self.services.len() + load as usize,
        };
        (row, self.first_operation[callee.index()] + operation as usize)
    }
}

/// Time after which an attempt without a response has failed.
pub const TIMEOUT: Tunable = Tunable::duration(
    "timeout",
    "An attempt without a response after this time has failed. Shorter: slow replicas hold \
     callers for less time, more good attempts are abandoned.",
    us(1),
    hours(24),
    secs(1),
);

/// Time for all attempts of a call together.
pub const DEADLINE: Tunable = Tunable::duration(
    "deadline",
    "Time for all attempts of a call together. It never lengthens the deadline of a load.",
    us(1),
    hours(24),
    secs(10),
);

/// Time after which an attempt that has not reached its replica has failed.
pub const CONNECT_TIMEOUT: Tunable = Tunable::duration(
    "connect_timeout",
    "An attempt that has no connection after this time has failed. Shorter: unreachable replicas \
     are given up sooner.",
    us(1),
    hours(24),
    secs(1),
);

/// Number of replicas of a service.
pub const REPLICAS: Tunable = Tunable::integer(
    "replicas",
    "Number of replicas of a service. More: more capacity and more left after a failure, at a \
     higher cost.",
    1,
    10_000,
    1,
);

/// Most replicas of an autoscaler.
pub const AUTOSCALER_MAX: Tunable = Tunable::integer(
    "autoscaler.max",
    "Most replicas of a service with an autoscaler.",
    1,
    10_000,
    10,
);

/// The CPU use that an autoscaler aims for.
pub const CPU_TARGET: Tunable = Tunable::real(
    "autoscaler.cpu_target",
    "CPU use to aim for, as a multiple of the request. Lower: more replicas.",
    0.01,
    10.0,
    0.8,
);

/// Stabilization window for adding replicas.
pub const UP_WINDOW: Tunable = Tunable::duration(
    "autoscaler.up_window",
    "Replicas are added only if they were needed for this long.",
    secs(0),
    hours(1),
    secs(0),
);

/// Stabilization window for removing replicas.
pub const DOWN_WINDOW: Tunable = Tunable::duration(
    "autoscaler.down_window",
    "Replicas are removed only if they were not needed for this long.",
    secs(0),
    hours(1),
    secs(300),
);

/// The memory limit of a replica.
pub const MEMORY_LIMIT: Tunable = Tunable::integer(
    "memory.limit_mib",
    "A replica that uses more MiB of memory is killed.",
    1,
    1 << 24,
    512,
);

/// The settings that belong to the scenario and that an override can replace. They have no value
/// for a whole stack.
pub const SCENARIO_SETTINGS: [Tunable; 9] = [
    TIMEOUT,
    DEADLINE,
    CONNECT_TIMEOUT,
    REPLICAS,
    AUTOSCALER_MAX,
    CPU_TARGET,
    UP_WINDOW,
    DOWN_WINDOW,
    MEMORY_LIMIT,
];

/// Components and parameters that a caller applies to each call.
const OF_CALLS: &[&str] = &[
    "timeout",
    "deadline",
    "connect_timeout",
    "retry",
    "retry_budget",
    "hedge",
    "breaker",
    "origin",
    "fallback",
    "balancing",
    "outlier",
    "throttle",
    "rate_limit",
    "bulkhead.enabled",
    "bulkhead.caller",
    "concurrency",
    "connections",
    "active_check",
    "passive_check",
];

/// Components and parameters that a node applies to each of its replicas.
const OF_SERVICES: &[&str] = &[
    "replicas",
    "autoscaler",
    "memory",
    "deployment",
    "probes",
    "supervisor.shutdown",
    "supervisor.probe_every",
    "supervisor.probe_failures",
    "supervisor.start_timeout",
    "supervisor.backoff",
    "supervisor.backoff_factor",
    "supervisor.backoff_max",
    "supervisor.jitter",
    "supervisor.clean_run",
    "shedding",
    "bulkhead.enabled",
    "bulkhead.agent",
];

impl Scope {
    /// Every call of a scenario.
    pub const ALL_CALLS: Scope = Scope::Calls { from: None, to: None, operation: None };

    /// The components and parameters that can be set in a scope of this kind.
    pub fn settable(&self) -> &'static [&'static str] {
        match self {
            Scope::Calls { .. } => OF_CALLS,
            Scope::Service(_) => OF_SERVICES,
        }
    }

    /// Whether the parameter of this name can be set in a scope of this kind.
    pub fn admits(&self, name: &str) -> bool {
        let component = name.split_once('.').map_or(name, |(component, _)| component);
        self.settable().iter().any(|known| *known == name || *known == component)
    }

    /// Whether the scope includes a call.
    pub fn includes(&self, call: CallNames<'_>) -> bool {
        let Scope::Calls { from, to, operation } = self else { return false };
        let matches = |wanted: &Option<String>, name: &str| {
            wanted.as_deref().is_none_or(|wanted| wanted == name)
        };
        matches(from, call.from) && matches(to, call.to) && matches(operation, call.operation)
    }

    /// The name under which documents hold a setting of this scope.
    pub fn name_of(&self, setting: &str) -> String {
        scoped_name(setting, &self.keys())
    }

    /// The scope and the setting of such a name; `None` for any other name.
    pub fn split_name(name: &str) -> Option<(Scope, &str)> {
        let (setting, keys) = split_scoped_name(name)?;
        let value = |wanted| keys.iter().find(|(key, _)| *key == wanted).map(|key| key.1.clone());
        let scope = value("service").map_or_else(
            || Scope::Calls { from: value("from"), to: value("to"), operation: value("operation") },
            Scope::Service,
        );

        // Each setting has only one name, so that a later value replaces an earlier one.
        (scope.name_of(setting) == name).then_some((scope, setting))
    }

    /// The keys of the scope in a file, with their values.
    pub fn keys(&self) -> Vec<(&'static str, &str)> {
        match self {
            Scope::Calls { from, to, operation } => {
                [("from", from), ("to", to), ("operation", operation)]
                    .into_iter()
                    .filter_map(|(key, name)| Some((key, name.as_deref()?)))
                    .collect()
            }
            Scope::Service(name) => vec![("service", name)],
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Scope::Service(name) => f.write_str(name),
            Scope::Calls { from: None, to: None, operation: None } => f.write_str("all calls"),
            Scope::Calls { from, to, operation } => {
                write!(
                    f,
                    "{} → {}",
                    from.as_deref().unwrap_or("any"),
                    to.as_deref().unwrap_or("any")
                )?;
                operation.as_ref().map_or(Ok(()), |operation| write!(f, " ({operation})"))
            }
        }
    }
}

impl Overrides {
    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.tables.is_empty()
    }

    /// The tables, in order.
    pub fn tables(&self) -> &[Override] {
        &self.tables
    }

    /// Every setting with its scope, in order.
    pub fn settings(&self) -> impl Iterator<Item = (&Scope, &'static str, Value)> {
        self.tables.iter().flat_map(|table| {
            table.settings.iter().map(move |(name, value)| (&table.scope, *name, *value))
        })
    }

    /// These overrides and one more setting after them. It replaces an earlier value of the
    /// parameter in the same scope.
    #[must_use]
    pub fn with(&self, scope: &Scope, name: &'static str, value: Value) -> Overrides {
        self.with_all(std::iter::once((scope, name, value)))
    }

    /// The same for several settings, none of which repeats the scope and the name of another.
    #[must_use]
    pub fn with_all<'a>(
        &'a self,
        settings: impl Iterator<Item = (&'a Scope, &'static str, Value)>,
    ) -> Overrides {
        let added: Vec<_> = settings.collect();
        let replaced: SortedSet<_> = added.iter().map(|(scope, name, _)| (*scope, *name)).collect();
        let kept = self.settings().filter(|(scope, name, _)| !replaced.contains(&(*scope, *name)));

        let mut tables: Vec<Override> = Vec::new();
        for (scope, name, value) in kept.chain(added) {
            // Only neighbours are joined, because the order decides between equally specific
            // scopes.
            match tables.last_mut() {
                Some(last) if last.scope == *scope => _ = last.settings.insert(name, value),
                Some(_) | None => tables.push(Override {
                    scope: scope.clone(),
                    settings: Settings::from([(name, value)]),
                }),
            }
        }
        tables.into()
    }

    /// The same with the table that nodes read, if they need one.
    #[must_use]
    pub fn resolved(&self, resolved: impl Into<Option<Resolved>>) -> Overrides {
        Overrides { resolved: resolved.into().map(Arc::new), ..self.clone() }
    }

    /// Whether nodes have a table to read. A real system needs one without any override too.
    pub(crate) fn is_resolved(&self) -> bool {
        self.resolved.is_some()
    }

    /// A number for the settings of a call. Calls with equal settings have the same one.
    pub fn number_of_call(&self, caller: CallSource, callee: ServiceId, operation: u32) -> usize {
        let Some(resolved) = &self.resolved else { return 0 };
        let (row, column) = resolved.cell(caller, callee, operation);
        resolved.calls[row].get(column).copied().unwrap_or(0)
    }

    /// The settings that [`Overrides::number_of_call`] has given this number.
    pub fn numbered_settings(&self, number: usize) -> Settings {
        self.resolved
            .as_ref()
            .map_or_else(Settings::new, |resolved| resolved.distinct[number].clone())
    }

    /// The parameters of one component for a service. `walk` is that of the component.
    pub(crate) fn for_service<'a, T>(
        &'a self,
        service: ServiceId,
        mut component: T,
        walk: fn(&mut T, &mut Assign<'a>),
    ) -> T {
        let settings = self.resolved.as_ref().map(|resolved| &resolved.services[service.index()]);
        if let Some(settings) = settings.filter(|settings| !settings.is_empty()) {
            walk(&mut component, &mut Assign::new(settings));
        }
        component
    }

    /// The tables that apply to a call, the winning one last.
    pub fn tables_of_call(&self, call: CallNames<'_>) -> Vec<&Override> {
        let mut tables: Vec<&Override> =
            self.tables.iter().filter(|table| table.scope.includes(call)).collect();
        // The sort is stable, so the later of two equally specific tables stays the later.
        tables.shared_sort_by_key(|table| table.scope.keys().len());
        tables
    }

    /// The tables that apply to a service, the winning one last.
    pub fn tables_of_service(&self, service: &str) -> Vec<&Override> {
        self.tables
            .iter()
            .filter(|table| matches!(&table.scope, Scope::Service(name) if name == service))
            .collect()
    }

    /// What is set for a call.
    pub fn of_call(&self, call: CallNames<'_>) -> Settings {
        merge_tables(&self.tables_of_call(call))
    }

    /// What is set for a service.
    pub fn of_service(&self, service: &str) -> Settings {
        merge_tables(&self.tables_of_service(service))
    }
}

/// The settings of all tables; later ones win.
pub fn merge_tables(tables: &[&Override]) -> Settings {
    tables.iter().flat_map(|table| table.settings.clone()).collect()
}

/// Gives the parameters that it visits the values of some settings.
pub(crate) struct Assign<'a> {
    settings: &'a Settings,
    /// The [`bit_of`] each of their names. Few of the hundreds of parameters are set, and this
    /// spares most others the comparison of names.
    bits: u64,
}

/// A quick hash of a name, as one bit.
fn bit_of(name: &str) -> u64 {
    let first = name.bytes().next().unwrap_or(0);
    1 << ((name.len() + 23 * usize::from(first)) % 64)
}

impl<'a> Assign<'a> {
    pub(crate) fn new(settings: &'a Settings) -> Self {
        Assign { settings, bits: settings.keys().fold(0, |bits, name| bits | bit_of(name)) }
    }
}

impl Visitor for Assign<'_> {
    fn skips(&self, component: &str) -> bool {
        let initial = component.bytes().next();
        !self.settings.keys().any(|name| name.bytes().next() == initial)
    }

    fn visit(&mut self, tunable: &Tunable, value: &mut Value) {
        if self.bits & bit_of(tunable.name) != 0
            && let Some(set) = self.settings.get(tunable.name)
        {
            *value = *set;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::Configuration;
    use crate::document::parameters;

    const CALL: CallNames<'_> = CallNames { from: "web", to: "db", operation: "read" };

    fn calls(from: Option<&str>, to: Option<&str>) -> Scope {
        Scope::Calls { from: from.map(str::to_owned), to: to.map(str::to_owned), operation: None }
    }

    fn attempts(scopes: &[(Scope, u32)]) -> Option<Value> {
        let add = |all: Overrides, (scope, count): &(Scope, u32)| {
            all.with(scope, "retry.attempts", Value::Integer(*count))
        };
        scopes.iter().fold(Overrides::default(), add).of_call(CALL).get("retry.attempts").copied()
    }

    #[test]
    fn the_more_specific_override_wins_and_among_equals_the_later() {
        let (both, from, to) =
            (calls(Some("web"), Some("db")), calls(Some("web"), None), calls(None, Some("db")));
        assert_eq!(
            attempts(&[(both, 1), (to.clone(), 2), (Scope::ALL_CALLS, 3)]),
            Some(Value::Integer(1))
        );
        assert_eq!(attempts(&[(from.clone(), 1), (to.clone(), 2)]), Some(Value::Integer(2)));
        assert_eq!(attempts(&[(from.clone(), 1), (to, 2), (from, 3)]), Some(Value::Integer(3)));
        assert_eq!(attempts(&[(calls(Some("db"), None), 1)]), None);
    }

    #[test]
    fn every_settable_name_is_a_parameter_or_a_component() {
        let stack = parameters(&Configuration::default()).into_iter().map(|(tunable, _)| tunable);
        let names: Vec<&str> = stack.chain(SCENARIO_SETTINGS).map(|tunable| tunable.name).collect();
        for settable in OF_CALLS.iter().chain(OF_SERVICES) {
            assert!(
                names
                    .iter()
                    .any(|name| name == settable || name.starts_with(&format!("{settable}."))),
                "{settable}"
            );
        }
    }
}
