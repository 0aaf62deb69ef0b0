//! Genes and their values in words.

use hms_settings::Key;
use hms_stack::Value;

use super::space::{CALLEES_NAMED, Gene};
use crate::settings::Scope;
use crate::units::time_text;

impl Gene {
    /// Where the gene applies, such as `checkout → orders-db`.
    pub fn place(&self) -> String {
        let callees = self.only_callees();
        let place = match (callees.len(), self.policy) {
            (0, _) => self.place_of_scope(),
            (1..=CALLEES_NAMED, _) => format!("calls to {}", Vec::from_iter(callees).join(", ")),
            (_, Some(policy)) => policy.to_owned(),
            (count, None) => format!("calls to {count} services"),
        };
        if self.reads_only { format!("{place} (reads only)") } else { place }
    }

    /// Its name in tables: the key of its setting, after its place if it has one.
    pub fn name(&self) -> String {
        self.scope.as_ref().map_or_else(String::new, |_| self.place() + ": ") + self.setting.name
    }

    fn place_of_scope(&self) -> String {
        let Some(scope) = &self.scope else { return self.setting.title().to_owned() };
        match scope {
            Scope::Service(service) => match self.group().len() {
                0 => service.clone(),
                1..=CALLEES_NAMED => self.group().join(", "),
                count => format!("{count} services"),
            },
            Scope::Calls { from: Some(from), to: Some(to), operation: Some(operation) } => {
                format!("{from} → {to} ({operation})")
            }
            Scope::Calls { from: Some(from), to: Some(to), operation: None } => {
                format!("{from} → {to}")
            }
            Scope::Calls { from: None, to: Some(to), operation: Some(operation) } => {
                format!("calls to {to} ({operation})")
            }
            Scope::Calls { from: None, to: Some(to), operation: None } => format!("calls to {to}"),
            Scope::Calls { from: Some(from), to: None, .. } => format!("calls of {from}"),
            Scope::Calls { from: None, to: None, .. } => "all calls".to_owned(),
        }
    }

    /// Its value in the baseline for people to read, or their range.
    pub fn today(&self) -> String {
        let highest = self.text(self.baseline);
        match self.lowest_baseline {
            Some(lowest) => format!("between {} and {highest}", self.text(Some(lowest))),
            None => highest,
        }
    }

    /// A value of the gene for people to read; `None` is a setting that is not set, or whose
    /// mechanism is off.
    pub fn text(&self, value: Option<Value>) -> String {
        match value {
            None => if self.setting.switches_on.is_empty() { "not set" } else { "off" }.to_owned(),
            // A search only adds a budget where there is none, and always this one.
            Some(Value::Choice("max_unavailable")) if self.setting.name == Key::Budget.name() => {
                "at most 1 pod unavailable".to_owned()
            }
            Some(value) if self.scope.is_none() => {
                hms_settings::value_text(self.setting.name, value)
            }
            Some(value) => scoped_text(value),
        }
    }
}

/// The value of a call's or a service's setting, for people to read.
pub fn scoped_text(value: Value) -> String {
    match value {
        Value::Duration(time) => time_text(time.as_secs_f64()),
        Value::Integer(count) => count.to_string(),
        Value::Real(share) => format!("{:.0} %", 100.0 * share),
        Value::Switch(on) => if on { "on" } else { "off" }.to_owned(),
        Value::Choice(name) => name.replace('_', " "),
    }
}
