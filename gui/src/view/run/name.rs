//! Names of runs in lists: each says what distinguishes it from the others.

use hms_inputs::Inputs;
use hms_inputs::parameters::parameters;
use hms_lab::compare::paired::differing;
use hms_stack::{Configuration, Value};

use super::Origin;
use crate::view::draft::{EDITED, name_of_stack};

/// Up to this many changed parameters are named; beyond that, only their number is given.
const NAMED: usize = 2;

/// Scenario and seed; with the changes of a fork, or what the stack has otherwise than the default.
pub(super) fn label(inputs: &Inputs, origin: &Origin) -> String {
    let name = format!("{} seed {}", inputs.scenario().name, inputs.seed().0);
    match &origin.forked {
        Some((_, at)) => {
            let seconds = (at.as_secs_f64() * 1e3).round() / 1e3;
            let changes = origin.changes.as_deref().unwrap_or_default();
            format!("{name}, from {seconds} s {changes}").trim_end().to_owned()
        }
        None => match (stack(&Configuration::default(), inputs.stack()), &origin.configuration) {
            (None, _) => name,
            (Some(_), Some(named)) if !named.ends_with(EDITED) => format!("{name}, {named}"),
            (Some(changes), _) => format!("{name}, {changes}"),
        },
    }
}

/// The name of a run's settings: the one that it was given, or that of a built-in stack.
pub(super) fn configuration(inputs: &Inputs, origin: &Origin) -> String {
    origin.configuration.clone().unwrap_or_else(|| name_of_stack(inputs.stack()))
}

/// What the future of a fork has otherwise than that of its original.
pub fn changes(before: &Inputs, after: &Inputs) -> String {
    let old = &before.scenario().faults;
    let new = &after.scenario().faults;
    let gone = old
        .iter()
        .filter(|fault| !new.contains(fault))
        .map(|fault| format!("without “{}”", fault.name));
    let come = new
        .iter()
        .filter(|fault| !old.contains(fault))
        .map(|fault| format!("with “{}”", fault.name));
    let parts: Vec<String> = gone.chain(come).chain(stack(before.stack(), after.stack())).collect();
    if parts.is_empty() { "without a change".to_owned() } else { parts.join(", ") }
}

/// What one stack has otherwise than another; none if they are the same.
fn stack(before: &Configuration, after: &Configuration) -> Option<String> {
    let found = differing(before, after);
    let heals = |stack: &Configuration| {
        parameters(stack).iter().any(|(tunable, value)| {
            tunable.name.ends_with(".enabled") && *value == Value::Switch(true)
        })
    };
    match found.len() {
        0 => None,
        _ if heals(before) && !heals(after) => Some("without healing".to_owned()),
        count if count > NAMED => Some(format!("with {count} other parameters")),
        _ => {
            let named: Vec<String> = found
                .iter()
                .map(|difference| format!("{} = {}", difference.name, difference.second))
                .collect();
            Some(format!("with {}", named.join(", ")))
        }
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Instant;
    use hms_study::presets::switched_off;

    use super::*;
    use crate::view::RunId;
    use crate::view::fixture::chronicle;

    #[test]
    fn runs_are_named_by_what_distinguishes_them() {
        let inputs = chronicle("", 3).inputs;
        let name = inputs.scenario().name.clone();
        let named = |inputs: &Inputs| label(inputs, &Origin::default());
        assert_eq!(named(&inputs), format!("{name} seed 3"));
        let mut stack = Configuration::default();
        stack.health.heartbeat = hms_machine::Duration::from_millis(333);
        assert_eq!(
            named(&inputs.with_stack(stack)),
            format!("{name} seed 3, with health.heartbeat = 333ms")
        );
        assert_eq!(
            named(&inputs.with_stack(switched_off())),
            format!("{name} seed 3, without healing")
        );
    }

    #[test]
    fn two_futures_of_one_instant_have_two_names() {
        let inputs = chronicle("", 3).inputs;
        let at = Instant::from_nanos(1_500_000_000);
        let fork = |changes: String| {
            let origin = Origin {
                forked: Some((RunId(1), at)),
                changes: Some(changes),
                ..Origin::default()
            };
            label(&inputs, &origin)
        };
        let fault = &inputs.scenario().faults[0].name;
        assert_eq!(changes(&inputs, &inputs), "without a change");
        let healing = fork(changes(&inputs, &inputs.with_stack(switched_off())));
        assert!(healing.ends_with(", from 1.5 s without healing"), "{healing}");
        let text = inputs.scenario_text();
        let without = text.split_once("[[fault]]").map_or(text, |(before, _)| before);
        let other = Inputs::from_edited(
            without,
            "",
            std::path::Path::new(""),
            inputs.seed(),
            inputs.detail(),
        )
        .unwrap();
        let calm = fork(changes(&inputs, &other));
        assert!(calm.ends_with(&format!(", from 1.5 s without “{fault}”")), "{calm}");
    }
}
