//! Changes as a stack file states them: parameters of the whole stack, and overrides.

use hms_inputs::parameters::with_values;
use hms_stack::{Configuration, Value};
use hms_trial::settings::{Scope, render_overrides, with_setting};
use hms_trial::{StackFiles, StackText, literal, render_stack};

/// A value for a setting in a scope, or without one for the whole stack.
pub(crate) type Assignment = (Option<Scope>, &'static str, Value);

/// The baseline with these values.
pub(crate) fn apply(
    baseline: &Configuration,
    assignments: impl IntoIterator<Item = Assignment>,
) -> Configuration {
    assignments.into_iter().fold(baseline.clone(), |stack, (scope, name, value)| match scope {
        Some(scope) => with_setting(&stack, &scope, name, value),
        None => with_values(&stack, &[(name, value)]),
    })
}

/// The text that follows `extends` in a stack file.
pub(crate) fn render(assignments: &[Assignment]) -> String {
    let mut parameters = Vec::new();
    let mut overrides = Vec::new();
    for (scope, name, value) in assignments {
        match scope {
            Some(scope) => overrides.push((scope.clone(), *name, *value)),
            None => {
                parameters.retain(|(known, _)| known != name);
                parameters.push((*name, literal(*value)));
            }
        }
    }
    let gap = if parameters.is_empty() || overrides.is_empty() { "" } else { "\n" };
    let lines: String =
        parameters.iter().map(|(name, value)| format!("{name} = {value}\n")).collect();
    lines + gap + &render_overrides(&overrides)
}

/// The baseline with the changes of a candidate, as its folder has them; `None` if they are not
/// valid.
pub fn with_overrides(baseline: &Configuration, changes: &str) -> Option<Configuration> {
    let file = |name: &str, text| StackText { name: name.into(), identity: name.into(), text };
    let changes = file("changes", format!("extends = \"baseline\"\n{changes}"));
    let files = StackFiles::read(changes, &|_, name| Ok(file(name, render_stack(baseline))));
    Some(files.ok()?.configuration().clone())
}
