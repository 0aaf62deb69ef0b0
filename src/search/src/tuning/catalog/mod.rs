//! The settings that a search may change: for each real system those that it has, with their legal
//! values and the system's own names.
//!
//! Values are round numbers, since a person types them into a configuration. A stack file names its
//! systems with the key `system`.

mod envoy;
mod kubernetes;
mod libraries;
mod load_balancers;
mod routes;

use hms_inputs::parameters::value_of;
use hms_machine::Duration;
use hms_stack::{Configuration, Value};

/// Timeouts and deadlines in milliseconds, each about 1.5 times the one before.
const TIMEOUTS: &[u64] = &[
    10, 25, 50, 75, 100, 150, 250, 400, 500, 750, 1_000, 1_500, 2_000, 3_000, 5_000, 10_000,
    20_000, 30_000, 60_000,
];
const ATTEMPTS: Values = Values::Counts(&[1, 2, 3, 4, 5]);
const CONNECTIONS: Values = Values::Counts(&[2, 4, 8, 16, 32, 64, 128, 256, 512]);
const ON: Value = Value::Switch(true);

/// The narrowest scope in which a system can set something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Level {
    /// The calls of one caller to one service.
    Call,
    /// All calls to one operation.
    Operation,
    /// All calls to one service.
    Callee,
    /// The replicas of one service.
    Service,
}

/// The values that a setting may take.
#[derive(Clone, Copy, Debug)]
pub(super) enum Values {
    /// On or off.
    Switch,
    /// Only off: a mechanism is switched on by giving one of its settings a value.
    Off,
    Counts(&'static [u32]),
    /// From 0 to 1.
    Shares(&'static [f64]),
    Choices(&'static [&'static str]),
    Millis(&'static [u64]),
    /// Those of [`TIMEOUTS`] that clients wait for.
    Timeouts,
    /// Up to twice the baseline's replicas.
    MoreReplicas,
}

impl Values {
    /// All of them, as far as they do not depend on the scenario.
    pub(super) fn listed(self) -> Vec<Value> {
        let millis = |times: &[u64]| {
            times.iter().map(|time| Value::Duration(Duration::from_millis(*time))).collect()
        };
        match self {
            Values::Switch => vec![Value::Switch(false), ON],
            Values::Off => vec![Value::Switch(false)],
            Values::Counts(counts) => counts.iter().copied().map(Value::Integer).collect(),
            Values::Shares(shares) => shares.iter().copied().map(Value::Real).collect(),
            Values::Choices(names) => names.iter().copied().map(Value::Choice).collect(),
            Values::Millis(times) => millis(times),
            Values::Timeouts => millis(TIMEOUTS),
            Values::MoreReplicas => Vec::new(),
        }
    }
}

/// A setting of a real system.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    /// Its key in an `[[override]]`.
    pub name: &'static str,
    /// Its name in a sentence.
    pub label: &'static str,
    pub(super) level: Level,
    pub(super) values: Values,
    /// The line that gives it a value in the system's own configuration.
    pub(super) native: Option<fn(Value) -> String>,
    /// What else a user must know to apply that line.
    pub(super) note: Option<&'static str>,
    /// Switches that the system turns on when this setting is given.
    pub(super) switches_on: &'static [&'static str],
    /// Switches that are turned off when this setting turns its mechanism on.
    pub(super) starts_without: &'static [&'static str],
    /// Parameters of the stack that the system sets to the same value.
    pub(super) also_sets: &'static [&'static str],
    /// Other settings that it often needs in order to help. A search tries it with them and
    /// without.
    pub(super) goes_with: &'static [(&'static str, Value)],
    /// How often it is tried, relative to others.
    pub(super) weight: f64,
}

impl Setting {
    const fn new(name: &'static str, label: &'static str, level: Level, values: Values) -> Setting {
        Setting {
            name,
            label,
            level,
            values,
            native: None,
            note: None,
            switches_on: &[],
            starts_without: &[],
            also_sets: &[],
            goes_with: &[],
            weight: 1.0,
        }
    }

    const fn native(self, native: fn(Value) -> String) -> Setting {
        Setting { native: Some(native), ..self }
    }

    const fn note(self, note: &'static str) -> Setting {
        Setting { note: Some(note), ..self }
    }

    const fn switches_on(self, switches_on: &'static [&'static str]) -> Setting {
        Setting { switches_on, ..self }
    }

    const fn also_sets(self, also_sets: &'static [&'static str]) -> Setting {
        Setting { also_sets, ..self }
    }

    const fn goes_with(self, goes_with: &'static [(&'static str, Value)]) -> Setting {
        Setting { goes_with, ..self }
    }

    const fn weight(self, weight: f64) -> Setting {
        Setting { weight, ..self }
    }

    /// Whether it decides when and how often a call is sent again.
    pub(super) fn decides_retries(&self) -> bool {
        matches!(self.name, "timeout" | "retry.attempts") || self.is_retry_condition()
    }

    pub(super) fn is_retry_condition(&self) -> bool {
        matches!(self.name, "retry.errors" | "retry.timeouts" | "retry.resets")
    }

    /// Whether a system can give it to some operations of a service only.
    pub(super) fn is_per_route_in(&self, system: &str) -> bool {
        match system {
            // By `http-request disable-l7-retry`.
            "haproxy" => self.is_retry_condition(),
            "nginx" | "resilience4j" => false,
            _ => self.decides_retries(),
        }
    }

    /// The keys and values of an override that gives the setting this value.
    pub(super) fn assignments(&self, value: Value) -> impl Iterator<Item = (&'static str, Value)> {
        let switches = self.switches_on.iter().map(|name| (*name, ON));
        switches.chain(
            [self.name]
                .into_iter()
                .chain(self.also_sets.iter().copied())
                .map(move |name| (name, value)),
        )
    }
}

/// The timeout of an attempt. A shorter one helps most where the attempt is then repeated
/// elsewhere.
const TIMEOUT: Setting = Setting::new("timeout", "timeout", Level::Call, Values::Timeouts)
    .goes_with(&[("retry.timeouts", ON)])
    .weight(4.0);
/// Only a manifest can state them: a proxy would need the addresses of new servers.
const REPLICAS: Setting =
    Setting::new("replicas", "replicas", Level::Service, Values::MoreReplicas);

/// The systems that have settings of their own, by the value of `system`.
const SYSTEMS: [(&str, &[Setting]); 8] = [
    ("kubernetes", kubernetes::SETTINGS),
    ("istio", envoy::ISTIO),
    ("gateway-api", routes::GATEWAY_API),
    ("envoy", envoy::ENVOY),
    ("haproxy", load_balancers::HAPROXY),
    ("nginx", load_balancers::NGINX),
    ("resilience4j", libraries::RESILIENCE4J),
    ("grpc", routes::GRPC),
];

/// The settings of the baseline's systems. A baseline that names none gets the main settings of its
/// components that are on.
pub(super) fn settings_of(baseline: &Configuration) -> Vec<&'static Setting> {
    let mut settings: Vec<&'static Setting> = Vec::new();
    // Where two systems have a setting, it is that of the one that was named last.
    for system in baseline.systems.iter().rev() {
        for setting in
            SYSTEMS.iter().filter(|(name, _)| name == system).flat_map(|(_, settings)| *settings)
        {
            if settings.iter().all(|known| known.name != setting.name) {
                settings.push(setting);
            }
        }
    }
    if settings.is_empty() {
        let is_on = |switch: &str| value_of(baseline, switch) == Some(ON);
        settings.extend(
            libraries::BY_COMPONENT
                .iter()
                .filter(|(switch, _)| is_on(switch))
                .flat_map(|(_, settings)| *settings),
        );
    }
    settings
}

/// The system of the baseline whose files have a setting. Only manifests have those of a service.
pub(super) fn system_of(baseline: &Configuration, setting: &Setting) -> Option<&'static str> {
    let named = baseline.systems.iter().rev();
    let mut systems = named.filter_map(|system| SYSTEMS.iter().find(|(name, _)| name == system));
    let (name, _) = systems.find(|(name, settings)| {
        (setting.level != Level::Service || *name == "kubernetes")
            && settings.iter().any(|known| known.name == setting.name)
    })?;
    Some(name)
}

/// The retries that make this many attempts.
fn retries(attempts: Value) -> u32 {
    if let Value::Integer(attempts) = attempts { attempts.saturating_sub(1) } else { 0 }
}

/// A share as a whole percentage.
fn percentage(share: Value) -> String {
    format!("{:.0}", 100.0 * hms_inputs::parameters::number(share).unwrap_or(0.0))
}

/// A time in milliseconds or seconds. Every system here reads these two units, and none reads
/// `min`.
fn time(value: Value) -> String {
    let millis = (1e3 * hms_inputs::parameters::number(value).unwrap_or(0.0)).round() as u64;
    if millis.is_multiple_of(1_000) {
        format!("{}s", millis / 1_000)
    } else {
        format!("{millis}ms")
    }
}

fn add_or_remove(value: Value) -> &'static str {
    if value == ON { "add" } else { "remove" }
}

#[cfg(test)]
mod tests {
    use hms_trial::settings::{Scope, tunable};

    use super::*;

    #[test]
    fn every_setting_exists_can_be_set_at_its_level_and_has_only_legal_values() {
        assert_eq!(SYSTEMS.map(|(name, _)| name), hms_trial::SYSTEMS);
        for (system, settings) in SYSTEMS.iter().chain(libraries::BY_COMPONENT) {
            for setting in *settings {
                let scope = if setting.level == Level::Service {
                    Scope::Service(String::new())
                } else {
                    Scope::ALL_CALLS
                };
                for (name, _) in setting.assignments(ON).chain(setting.goes_with.iter().copied()) {
                    assert!(scope.admits(name), "{system}: {name}");
                }
                let tunable =
                    tunable(setting.name).unwrap_or_else(|| panic!("{system}: {}", setting.name));
                for value in setting.values.listed() {
                    assert!(tunable.admits(value), "{system}: {} = {value}", setting.name);
                }
            }
        }
    }
}
