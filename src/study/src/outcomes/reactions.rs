//! How long the mechanisms that a change touches take to act, and the lengths of fault that follow.
//!
//! A probe that needs three failures ten seconds apart never meets a fault of 20 s, however harmful
//! its restarts are. And an ejection of 30 s shows its price only after a fault that is soon over.

use std::collections::BTreeSet;

use hms_inputs::Inputs;
use hms_machine::Duration;
use hms_scenario::model::EpisodeKind;
use hms_scenario::model::grid::{Failure, Length, Part};
use hms_settings::Value;
use hms_stack::overrides::Scope;
use hms_trial::settings::effective;

use super::reach::Touch;

/// The lengths of a passing and of a lasting fault, as multiples of the time to act. They leave room
/// for the phase of a check that needs three failures.
const PASSING_FACTOR: f64 = 0.6;
const LASTING_FACTOR: f64 = 1.5;
/// The plausible lengths of a fault in seconds. Both are assumed.
const SECONDS_MIN: f64 = 0.5;
const SECONDS_MAX: f64 = 600.0;

/// Something that acts on a fault after a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Mechanism {
    Liveness,
    Readiness,
    SupervisorProbe,
    ActiveCheck,
    NodeGrace,
    Relocation,
    Observation,
    PassiveCheck,
    Outlier,
    Breaker,
    Retry,
    Timeout,
}

/// How the keys of each mechanism begin. The first match counts.
const KEYS: [(&str, Mechanism); 14] = [
    ("probes.liveness", Mechanism::Liveness),
    ("probes.readiness", Mechanism::Readiness),
    ("supervisor.probe_", Mechanism::SupervisorProbe),
    ("active_check.observe", Mechanism::Observation),
    ("active_check.error_limit", Mechanism::Observation),
    ("active_check.", Mechanism::ActiveCheck),
    ("endpoints.node_", Mechanism::NodeGrace),
    ("placement.patience", Mechanism::Relocation),
    ("health.pause", Mechanism::Relocation),
    ("passive_check.", Mechanism::PassiveCheck),
    ("outlier.", Mechanism::Outlier),
    ("breaker.", Mechanism::Breaker),
    ("retry.", Mechanism::Retry),
    ("timeout", Mechanism::Timeout),
];

impl Mechanism {
    /// Whether a kind of fault can set it off.
    fn notices(self, kind: EpisodeKind) -> bool {
        use Mechanism::*;
        let Some((part, failure)) = kind.part().zip(kind.failure()) else { return false };
        let is_late = matches!(failure, Failure::Slow | Failure::Silent);
        match self {
            Liveness | Readiness | SupervisorProbe | ActiveCheck => {
                part != Part::Route && (is_late || failure == Failure::Refuses)
            }
            NodeGrace | Relocation => part == Part::Host,
            Observation | PassiveCheck | Outlier | Breaker => !is_late,
            Retry => matches!(failure, Failure::Refuses | Failure::Fails),
            Timeout => is_late && part != Part::HealthEndpoint,
        }
    }

    /// About how many seconds it takes to act at a service that gets `rate` requests a second.
    /// `None` if it is off.
    fn seconds(self, inputs: &Inputs, service: &str, calls: &Scope, rate: f64) -> Option<f64> {
        let replicas = Scope::Service(service.to_owned());
        let stack = inputs.stack();
        let value = |key: &str| {
            let scope = if replicas.admits(key) { &replicas } else { calls };
            effective(inputs.scenario(), stack, scope, key)
        };
        let on = |key: &str| (value(key) == Some(Value::Switch(true))).then_some(());
        let number = |key: &str| match value(key)? {
            Value::Integer(count) => Some(f64::from(count)),
            Value::Duration(time) => Some(time.as_secs_f64()),
            _ => None,
        };
        let probe = |probe: &str| {
            on("probes.enabled").and(on(probe))?;
            let period = number(&format!("{probe}_period_seconds"))?;
            let timeout = number(&format!("{probe}_timeout_seconds"))?;
            Some(period.max(timeout) * number(&format!("{probe}_failure_threshold"))?)
        };
        let failures_at_a_replica = |switch: &str, count: &str| {
            on(switch)?;
            Some(number(count)? * number("replicas")? / rate)
        };

        match self {
            Mechanism::Liveness => probe("probes.liveness"),
            Mechanism::Readiness => probe("probes.readiness"),
            Mechanism::SupervisorProbe => {
                Some(number("supervisor.probe_every")? * number("supervisor.probe_failures")?)
            }
            Mechanism::ActiveCheck => {
                on("active_check.enabled")?;
                // The next check is timed from the end of the last, which may take as long again.
                Some(2.0 * number("active_check.interval")? * number("active_check.fall")?)
            }
            Mechanism::NodeGrace => Some(stack.endpoints.node_grace.as_secs_f64()),
            Mechanism::Relocation => {
                Some((stack.health.pause + stack.placement.patience).as_secs_f64())
            }
            Mechanism::Observation => {
                failures_at_a_replica("active_check.observe", "active_check.error_limit")
            }
            Mechanism::PassiveCheck => {
                failures_at_a_replica("passive_check.enabled", "passive_check.max_fails")
            }
            Mechanism::Outlier => failures_at_a_replica("outlier.enabled", "outlier.consecutive"),
            Mechanism::Breaker => failures_at_a_replica("breaker.enabled", "breaker.minimum_calls"),
            Mechanism::Retry => Some((number("retry.attempts")? - 1.0) * number("retry.pause")?),
            Mechanism::Timeout => {
                // A timeout never acts if users give up first.
                let patience = inputs.scenario().loads.iter().map(|load| load.deadline).max()?;
                number("timeout").filter(|timeout| *timeout < patience.as_secs_f64())
            }
        }
    }
}

/// A mechanism at a service, and the seconds after which it has acted on both sides.
#[derive(Debug)]
struct Reaction {
    mechanism: Mechanism,
    service: String,
    seconds: f64,
}

/// The mechanisms under test, with their times.
#[derive(Debug)]
pub struct Reactions(Vec<Reaction>);

impl Reactions {
    /// Reads the settings of both sides of a change.
    pub fn new(sides: [&Inputs; 2], touches: &[Touch]) -> Reactions {
        let scenario = sides[0].scenario();
        let mut reactions = Vec::new();
        for (service, rates) in scenario.services.iter().zip(scenario.request_rates()) {
            let name = &service.name;
            let mut touched = BTreeSet::new();
            for touch in touches.iter().filter(|touch| touch.concerns(name)) {
                let known = KEYS.iter().find(|(start, _)| touch.key.starts_with(start));
                touched.extend(known.map(|(_, mechanism)| (*mechanism, touch.calls_to(name))));
            }

            let rate = rates.iter().sum();
            for (mechanism, calls) in touched {
                let times = sides.map(|side| mechanism.seconds(side, name, &calls, rate));
                let plausible = times.into_iter().flatten().filter(|time| *time < SECONDS_MAX);
                if let Some(seconds) = plausible.reduce(f64::max) {
                    reactions.push(Reaction { mechanism, service: name.clone(), seconds });
                }
            }
        }
        Reactions(reactions)
    }

    /// A fault of this kind that passes before the quickest mechanism acts, or outlasts the slowest.
    /// Where the sides differ, the slower counts: the other may then act on the passing fault, and
    /// show the price of its haste.
    ///
    /// A service without a changed mechanism is tried against those of all others. `None` if none
    /// notices the kind, or if the kind has no such cell.
    pub fn length(
        &self,
        kind: EpisodeKind,
        service: Option<&str>,
        length: Length,
    ) -> Option<Duration> {
        kind.cells().iter().find(|cell| cell.length == length)?;
        let is_own = |reaction: &Reaction| Some(reaction.service.as_str()) == service;
        let has_own = self.0.iter().any(is_own);
        let times = (self.0.iter())
            .filter(|reaction| reaction.mechanism.notices(kind) && (is_own(reaction) || !has_own))
            .map(|reaction| reaction.seconds);

        let seconds = match length {
            Length::Passing => PASSING_FACTOR * times.reduce(f64::min)?,
            Length::Lasting => LASTING_FACTOR * times.reduce(f64::max)?,
        };
        let tenths = (10.0 * seconds.clamp(SECONDS_MIN, SECONDS_MAX)).round();
        Some(Duration::from_millis(100 * tenths as u64))
    }
}
