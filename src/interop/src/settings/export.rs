//! What an export is asked to write, and what it returns.

use hms_machine::Duration;
use hms_machine::protocol::Wire;

use super::{Scope, Setting, Value};
use crate::patch::FileChange;
use crate::source::Source;

/// A service of the scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Service {
    /// Its name.
    pub name: String,
    /// Its replicas in the baseline.
    pub replicas: u32,
}

/// A call of the scenario, or the requests of a load.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Call {
    /// The calling service or load.
    pub from: String,
    /// Whether the caller is a load: a client outside the system.
    pub is_load: bool,
    /// The called service.
    pub to: String,
    /// The called operation.
    pub operation: Option<String>,
    /// The timeout of an attempt as the scenario states it; a setting of `timeout` replaces it.
    pub timeout: Option<Duration>,
    /// What a proxy can see of it, as far as the scenario says.
    pub wire: Wire,
    /// Whether sending it twice executes a write twice, at the callee or further down.
    pub is_write: bool,
}

impl Call {
    /// The scope of this call alone.
    pub fn scope(&self) -> Scope {
        Scope::Calls {
            from: Some(self.from.clone()),
            to: Some(self.to.clone()),
            operation: self.operation.clone(),
        }
    }
}

/// The changes to write, and the system that they change. All names are those of the scenario.
#[derive(Clone, Copy, Debug, Default)]
pub struct Request<'a> {
    /// The recommended overrides, with the switches that they turn on. They come after the
    /// baseline's.
    pub changes: &'a [Setting],
    /// The parameters of the baseline under [`Scope::Stack`], then its overrides.
    pub baseline: &'a [Setting],
    /// The services of the scenario.
    pub services: &'a [Service],
    /// The calls of the scenario.
    pub calls: &'a [Call],
    /// The user's files, of any system. Without any, the export is a fragment: only new files.
    pub files: &'a [Source],
}

impl<'a> Request<'a> {
    /// The baseline's value of a parameter in a scope.
    pub fn before(&self, scope: &Scope, key: &str) -> Option<&'a Value> {
        value_in(self.baseline, scope, key)
    }

    /// The value of a parameter in a scope once the changes are made.
    pub fn after(&self, scope: &Scope, key: &str) -> Option<&'a Value> {
        value_in(self.baseline.iter().chain(self.changes), scope, key)
    }
}

/// The value that settings give a parameter in all of a scope. As in a stack file, the setting with
/// more selectors wins, then the later one.
pub fn value_in<'a>(
    settings: impl IntoIterator<Item = &'a Setting>,
    scope: &Scope,
    key: &str,
) -> Option<&'a Value> {
    settings
        .into_iter()
        .filter(|setting| setting.key == key && setting.scope.covers(scope))
        .max_by_key(|setting| setting.scope.precedence())
        .map(|setting| &setting.value)
}

/// A change that the target cannot express.
#[derive(Clone, Debug, PartialEq)]
pub struct Unsupported {
    /// The change, or the part of it that is left out.
    pub setting: Setting,
    /// Why, and what the user can do instead.
    pub reason: String,
}

/// Changes in the terms of a system. Each change of the request shows in `applied`, in
/// `unsupported`, or for a part of its scope in each.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Export {
    /// The files that change, and new ones.
    pub files: Vec<FileChange>,
    /// The overrides that the written files add to the baseline: the changes after rounding, and
    /// their side effects. A verdict is measured on these.
    pub applied: Vec<Setting>,
    /// What was not written.
    pub unsupported: Vec<Unsupported>,
    /// What a user must know before applying the files.
    pub remarks: Vec<String>,
}

impl Export {
    /// Records that a change is not written.
    pub fn reject(&mut self, setting: &Setting, reason: impl Into<String>) {
        let unsupported = Unsupported { setting: setting.clone(), reason: reason.into() };
        if !self.unsupported.contains(&unsupported) {
            self.unsupported.push(unsupported);
        }
    }

    /// Adds a remark, once.
    pub fn remark(&mut self, text: impl Into<String>) {
        let text = text.into();
        if !self.remarks.contains(&text) {
            self.remarks.push(text);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_selectors_win_and_then_the_later_setting() {
        let attempts = |scope, count| Setting {
            scope,
            key: "retry.attempts".to_owned(),
            value: Value::Integer(count),
            place: None,
        };
        let baseline = [attempts(Scope::Stack, 1), attempts(Scope::calls_to("cart"), 2)];
        let changes = [attempts(Scope::ALL_CALLS, 3), attempts(Scope::ALL_CALLS, 4)];
        let request = Request { changes: &changes, baseline: &baseline, ..Request::default() };
        let to = |to: &str| Call { to: to.to_owned(), ..Call::default() }.scope();
        assert_eq!(request.before(&to("ads"), "retry.attempts"), Some(&Value::Integer(1)));
        assert_eq!(request.after(&to("ads"), "retry.attempts"), Some(&Value::Integer(4)));
        assert_eq!(request.after(&to("cart"), "retry.attempts"), Some(&Value::Integer(2)));
        assert_eq!(request.after(&to("cart"), "timeout"), None);
    }
}
