//! Configurations as documents: the schema that follows from the declared parameters, and the way
//! from one to the other.
//!
//! A document holds what differs from the configuration that the nodes were installed with. It has
//! the settings of overrides under [names with a scope](Scope::name_of).

use std::sync::LazyLock;

use hms_machine::change::{Document, RELEASE, Setting};
use hms_rollout::{Parameter, Range, Rule, Schema, SchemaError};

use crate::configuration::Configuration;
use crate::overrides::{SCENARIO_SETTINGS, Scope};
use crate::tunables::{Tunable, Value, Visitor};

/// Parameters that can stop detection, elections, recovery or calls if they do not fit another one.
/// Each needs a rule besides its range.
pub const CRITICAL: [&str; 18] = [
    "health.heartbeat",
    "health.timeout",
    "coordination.heartbeat",
    "coordination.election_min",
    "coordination.election_max",
    "coordination.lease",
    "supervisor.backoff",
    "supervisor.backoff_max",
    "guard.patience",
    "guard.recovery_timeout",
    "breaker.open",
    "breaker.open_max",
    "retry.pause",
    "retry.pause_max",
    "concurrency.limit_min",
    "concurrency.limit_max",
    "shedding.target",
    "shedding.interval",
];

struct Each<'a>(&'a mut dyn FnMut(&Tunable, &mut Value));

impl Visitor for Each<'_> {
    fn visit(&mut self, tunable: &Tunable, value: &mut Value) {
        (self.0)(tunable, value);
    }
}

/// Every parameter with its value.
pub fn parameters(configuration: &Configuration) -> Vec<(Tunable, Value)> {
    let mut all = Vec::new();
    configuration.clone().walk(&mut Each(&mut |tunable, value| all.push((*tunable, *value))));
    all
}

/// The value of one parameter.
pub fn parameter(configuration: &Configuration, name: &str) -> Option<Value> {
    let mut found = None;
    configuration.clone().walk(&mut Each(&mut |tunable, value| {
        if tunable.name == name {
            found = Some(*value);
        }
    }));
    found
}

/// A value as documents hold it.
pub fn setting(value: Value) -> Setting {
    match value {
        Value::Duration(duration) => Setting::Duration(duration),
        Value::Integer(count) => Setting::Integer(count.into()),
        Value::Real(number) => Setting::Real(number),
        Value::Switch(on) => Setting::Switch(on),
        Value::Choice(name) => Setting::Text(name.to_owned()),
    }
}

fn value(tunable: &Tunable, setting: &Setting) -> Option<Value> {
    let value = match setting {
        Setting::Duration(duration) => Value::Duration(*duration),
        Setting::Integer(count) => Value::Integer(u32::try_from(*count).ok()?),
        Setting::Real(number) => Value::Real(*number),
        Setting::Switch(on) => Value::Switch(*on),
        Setting::Text(name) => Value::Choice(tunable.choices.iter().find(|known| *known == name)?),
    };
    tunable.admits(value).then_some(value)
}

/// The scope and the declaration of a name that belongs to an override.
fn scoped(name: &str) -> Option<(Scope, Tunable)> {
    static TUNABLES: LazyLock<Vec<Tunable>> = LazyLock::new(|| {
        let of_stack = parameters(&Configuration::default()).into_iter();
        of_stack.map(|(tunable, _)| tunable).chain(SCENARIO_SETTINGS).collect()
    });
    let (scope, setting) = Scope::split_name(name)?;
    Some((scope, *TUNABLES.iter().find(|tunable| tunable.name == setting)?))
}

/// The valid settings of a document that belong to overrides.
pub fn overrides(document: &Document) -> impl Iterator<Item = (Scope, Tunable, Value)> {
    document.iter().filter_map(|(name, setting)| {
        let (scope, tunable) = scoped(name)?;
        Some((scope, tunable, value(&tunable, setting)?))
    })
}

/// The configuration with the values of a document. Those that a parameter does not admit are left
/// out. Its overrides come after the installed ones.
pub fn apply(installed: &Configuration, document: &Document) -> Configuration {
    let mut configuration = installed.clone();
    if document.keys().all(|name| name == RELEASE) {
        return configuration;
    }

    configuration.walk(&mut Each(&mut |tunable, present| {
        *present = document
            .get(tunable.name)
            .and_then(|setting| value(tunable, setting))
            .unwrap_or(*present);
    }));
    for (scope, tunable, value) in overrides(document) {
        configuration.overrides = configuration.overrides.with(&scope, tunable.name, value);
    }

    if configuration == *installed {
        return installed.clone();
    }

    // The table that nodes read depends on the parameters too.
    if let Some(resolver) = &installed.resolver.0 {
        let resolved = resolver.resolve(&configuration);
        configuration.overrides = configuration.overrides.resolved(resolved);
    }
    configuration
}

/// The values of `new` that `old` does not have.
pub fn difference(old: &Configuration, new: &Configuration) -> Document {
    if old == new {
        return Document::new();
    }

    let pairs = parameters(old).into_iter().zip(parameters(new));
    let of_stack = pairs
        .filter(|(old, new)| old.1 != new.1)
        .map(|(_, (tunable, value))| (tunable.name.to_owned(), setting(value)));

    let added =
        new.overrides.settings().filter(|one| old.overrides.settings().all(|own| own != *one));
    of_stack
        .chain(added.map(|(scope, name, value)| (scope.name_of(name), setting(value))))
        .collect()
}

fn range(tunable: &Tunable) -> Range {
    match (tunable.low, tunable.high) {
        (Value::Duration(low), Value::Duration(high)) => Range::Duration(low, high),
        (Value::Integer(low), Value::Integer(high)) => Range::Integer(low.into(), high.into()),
        (Value::Real(low), Value::Real(high)) => Range::Real(low, high),
        (Value::Switch(_), _) => Range::Switch,
        _ => Range::Choice(tunable.choices.iter().map(|name| (*name).to_owned()).collect()),
    }
}

/// The schema of documents, with the installed configuration as its defaults.
///
/// # Errors
/// If that configuration is not valid.
pub fn schema(installed: &Configuration) -> Result<Schema, SchemaError> {
    let declared = parameters(installed).into_iter().map(|(tunable, value)| Parameter {
        name: tunable.name.to_owned(),
        range: range(&tunable),
        default: setting(value),
        critical: CRITICAL.contains(&tunable.name),
    });
    let release = Parameter {
        name: RELEASE.to_owned(),
        range: Range::Integer(0, u32::MAX.into()),
        default: Setting::Integer(0),
        critical: false,
    };
    let check = |values: &Document| {
        apply(&Configuration::default(), values)
            .conflicts()
            .into_iter()
            .next()
            .map_or(Ok(()), |conflict| Err(conflict.message))
    };
    let rules = vec![Rule { names: CRITICAL.map(str::to_owned).into(), check }];
    let schema = Schema::new(declared.chain([release]), rules)?;
    Ok(schema.with_optional(|name| Some(range(&scoped(name)?.1))))
}

/// Whether [`schema`] is sure to succeed. This takes a small part of its time.
pub(crate) fn has_schema(installed: &Configuration) -> bool {
    let mut are_admitted = true;
    installed.clone().walk(&mut Each(&mut |tunable, value| {
        are_admitted &= range(tunable).admits(&setting(*value));
    }));
    are_admitted && installed.script.is_none() && installed.conflicts().is_empty()
}

/// Whether a rule about this parameter refuses an end of its range while all others have their
/// defaults.
pub fn is_guarded(name: &str) -> bool {
    let default = Configuration::default();
    let named = parameters(&default).into_iter().filter(|(tunable, _)| tunable.name == name);
    named.flat_map(|(tunable, _)| [tunable.low, tunable.high]).any(|end| {
        let extreme = apply(&default, &Document::from([(name.to_owned(), setting(end))]));
        extreme.conflicts().iter().any(|conflict| conflict.names.contains(&name))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_critical_parameter_has_a_rule_that_refuses_a_value_of_its_range() {
        assert_eq!(
            CRITICAL.into_iter().filter(|name| !is_guarded(name)).collect::<Vec<_>>(),
            [""; 0]
        );
        assert!(!is_guarded("hedge.share"));
    }

    #[test]
    fn a_document_is_checked_by_the_ranges_and_rules_of_the_declaration() {
        let default = Configuration::default();
        let schema = schema(&default).unwrap();
        let one = |name: &str, value| Document::from([(name.to_owned(), value)]);
        let mistake = |document| schema.check(&document)[0].to_string();
        assert!(mistake(one("breaker.failure_ratio", Setting::Real(2.0))).contains("from 0 to 1"));
        assert!(
            mistake(one("breaker.open", Setting::Duration(crate::tunables::mins(10))))
                .contains("breaker.open_max")
        );
        let good = one("breaker.failure_ratio", Setting::Real(0.25));
        assert_eq!(schema.check(&good), []);
        assert_eq!(difference(&default, &apply(&default, &good)), good);
    }
}
