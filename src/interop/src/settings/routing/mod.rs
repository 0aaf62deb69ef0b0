//! What Istio, the Gateway API and Envoy share: rules that route calls and carry their settings.
//!
//! An export edits the documents, reads them again as an import would, and compares. So what it
//! reports as applied is what the files say, side effects included.
//!
//! An operation gets the route that its method and path match, and other calls the most general
//! one. A gateway's routes apply to loads, and to traced services with `ingress` in their name.
//! Only the statuses 500, 503, `INTERNAL` and `UNAVAILABLE` are modelled. Ambient mode and
//! mesh-wide defaults are only named. A gateway has the pods that it starts with. Ignored: weights,
//! subsets that only a header selects, injected faults, mirrors, and DestinationRules with a
//! `workloadSelector`.

mod conditions;
mod fields;
mod known;
mod operations;
mod plan;
pub(super) mod retry_on;
mod rules;
#[cfg(test)]
pub(super) mod testing;
#[cfg(test)]
mod tests;

use hms_machine::Duration;
use hms_machine::sorted::SortedMap;

pub(super) use self::conditions::{Condition, Fit, Methods, Paths};
pub(super) use self::fields::{Dialect, Fields, Section, has_unmodelled_choice, lookup, select};
pub(super) use self::known::{Known, operations_of};
pub(super) use self::operations::{Branch, Narrowed, branches};
pub(super) use self::plan::{Extent, Hop, Plan};
pub(super) use self::rules::{Rule, Rules};
use super::range::within_range;
use super::{Scope, Setting, Value};
use crate::document::Node;
use crate::note::{Note, NoteKind};
use crate::source::Place;

/// The longest timeout of a stack file, which stands for none.
const NO_TIMEOUT: Duration = Duration::from_secs(86_400);

/// The parameter that says how a replica is chosen.
pub(super) const BALANCING: &str = "balancing.choice";
/// Why an export does not replace a policy that the model lacks.
pub(super) const KEEPS_BALANCING: &str = "the files choose replicas in a way that is not \
    simulated, such as a hash for session affinity, which this would remove";

/// Why an export adds no route for the users of a service.
pub(super) const NO_GATEWAY_ROUTE: &str = super::MissingFile::GatewayRoute.text();

/// What an export says when it edits a route of the mesh for users.
pub(super) const USERS_IN_MESH: &str = super::MissingFile::AnyGateway.text();

/// Whether an export writes a parameter into a route.
pub(super) fn is_of_routes(key: &str) -> bool {
    matches!(key, "timeout" | "deadline" | "retry.attempts" | "retry.pause")
        || retry_on::KEYS.contains(&key)
}

/// Parameters of a stack with their values, and the lines that state them.
#[derive(Clone, Debug, Default)]
pub(super) struct Policy {
    values: SortedMap<String, (Value, Option<Place>)>,
}

impl Policy {
    pub(super) fn of<'a>(values: impl IntoIterator<Item = (&'a str, Value)>) -> Policy {
        let values = values.into_iter().map(|(key, value)| (key.to_owned(), (value, None)));
        Policy { values: values.collect() }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.values.iter().map(|(key, (value, _))| (&**key, value))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    pub(super) fn get(&self, key: &str) -> Option<&Value> {
        self.values.get(key).map(|(value, _)| value)
    }

    pub(super) fn is_on(&self, key: &str) -> bool {
        self.get(key) == Some(&Value::Switch(true))
    }

    pub(super) fn time(&self, key: &str) -> Option<Duration> {
        if let Some(Value::Duration(time)) = self.get(key) { Some(*time) } else { None }
    }

    /// The attempts of a call after the first.
    pub(super) fn retries(&self) -> u32 {
        match self.get("retry.attempts") {
            Some(Value::Integer(attempts)) => attempts.saturating_sub(1),
            _ => 0,
        }
    }

    pub(super) fn set(&mut self, key: &str, value: Value) {
        self.values.insert(key.to_owned(), (value, None));
    }

    pub(super) fn unset(&mut self, key: &str) {
        self.values.remove(key);
    }

    /// Sets a value that a file states, within the range that a stack file allows.
    pub(super) fn state(&mut self, key: &str, value: Value, at: Node<'_>, notes: &mut Vec<Note>) {
        let allowed = within_range(key, &value);
        if allowed != value {
            let text =
                format!("`{key}` is outside the range of a stack; the nearest value is used");
            notes.push(note(NoteKind::Assumed, text, at));
        }
        self.values.insert(key.to_owned(), (allowed, Some(at.place())));
    }

    /// Gives `key` the value of `other` times a factor, if that has one.
    pub(super) fn derive_time(&mut self, key: &str, other: &str, factor: u64) {
        if let Some((Value::Duration(time), place)) = self.values.get(other).cloned() {
            let value = within_range(key, &Value::Duration(time.saturating_mul(factor)));
            self.values.insert(key.to_owned(), (value, place));
        }
    }

    /// This policy with the values of another on top.
    pub(super) fn with(&self, other: &Policy) -> Policy {
        let mut merged = self.clone();
        merged.values.extend(other.values.clone());
        merged
    }

    pub(super) fn only(&self, keep: impl Fn(&str) -> bool) -> Policy {
        let mut kept = self.clone();
        kept.values.retain(|key, _| keep(key));
        kept
    }

    /// Whether another policy has all of these values too.
    pub(super) fn holds_in(&self, other: &Policy) -> bool {
        self.iter().all(|(key, value)| other.get(key) == Some(value))
    }

    pub(super) fn same_values(&self, other: &Policy) -> bool {
        self.iter().eq(other.iter())
    }

    /// The settings that give a scope this policy where it would otherwise have `inherited`.
    pub(super) fn settings(&self, scope: &Scope, inherited: &Policy) -> Vec<Setting> {
        let mut own = self.clone();
        if self.get("deadline").is_none() && inherited.get("deadline").is_some() {
            own.set("deadline", Value::Duration(NO_TIMEOUT));
        }
        own.values
            .into_iter()
            .filter(|(key, (value, place))| place.is_some() || inherited.get(key) != Some(value))
            .map(|(key, (value, place))| Setting { scope: scope.clone(), key, value, place })
            .collect()
    }
}

/// A note about a value of a file.
pub(super) fn note(kind: NoteKind, text: impl Into<String>, at: Node<'_>) -> Note {
    Note::new(kind, text.into(), Some(at.place()))
}

/// The note that a value is left out, which accounts for all keys below it.
pub(super) fn ignore(text: impl Into<String>, at: Node<'_>) -> Note {
    at.mark_all();
    note(NoteKind::Ignored, text, at)
}

/// A number with its noun: `1 service`, `2 services`.
pub(super) fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

pub(super) fn choice(name: &str) -> Value {
    Value::Choice(name.to_owned())
}

pub(super) fn millis(millis: u64) -> Value {
    Value::Duration(Duration::from_millis(millis))
}

/// The values that switch off HMS's own rules for retries, which no proxy has.
pub(super) fn plain_retries() -> Policy {
    let at_once = Value::Duration(Duration::from_micros(1));
    Policy::of([
        ("retry.enabled", Value::Switch(true)),
        ("retry.denials", Value::Switch(false)),
        ("retry.pause_alone", at_once.clone()),
        ("retry.attempt_least", at_once),
        ("retry.poison_resets", Value::Integer(10)),
    ])
}
