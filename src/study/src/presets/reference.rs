//! Every parameter of the stack and the presets that set it differently, as a page.

use std::fmt::Write as _;

use hms_inputs::parameters::{COMMON, parameters};
use hms_stack::{Configuration, Tunable, Value};

use super::Preset;

/// The reference in Markdown: the common parameters, and then one table for each component.
pub fn reference(presets: &[Preset]) -> String {
    let defaults = parameters(&Configuration::default());
    let others: Vec<(&str, Vec<Value>)> = presets
        .iter()
        .map(|preset| {
            (
                preset.name.as_str(),
                parameters(&preset.stack).into_iter().map(|(_, value)| value).collect(),
            )
        })
        .collect();
    let mut text = String::from(
        "\n## Common parameters\n\n| parameter | default | what it does |\n|---|---|---|\n",
    );
    for (tunable, default) in defaults.iter().filter(|(tunable, _)| COMMON.contains(&tunable.name))
    {
        let help = tunable.help.replace('|', "\\|");
        let _ = writeln!(text, "| `{}` | {default} | {help} |", tunable.name);
    }
    let mut component = "";
    for (place, (tunable, default)) in defaults.iter().enumerate() {
        let (part, parameter) =
            tunable.name.rsplit_once('.').expect("a tunable is named component.parameter");
        if part != component {
            component = part;
            let _ = write!(
                text,
                "\n## `{part}`\n\n| parameter | range | default | presets that differ | what it \
                 does |\n|---|---|---|---|---|\n"
            );
        }
        let differ: Vec<String> = others
            .iter()
            .filter(|(_, values)| values[place] != *default)
            .map(|(name, values)| format!("{name} {}", values[place]))
            .collect();
        let help = tunable.help.replace('|', "\\|");
        let _ = writeln!(
            text,
            "| `{parameter}` | {} | {default} | {} | {help} |",
            range(tunable),
            differ.join(", ")
        );
    }
    text
}

fn range(tunable: &Tunable) -> String {
    match tunable.default {
        Value::Switch(_) => "true, false".to_owned(),
        Value::Choice(_) => tunable.choices.join(", "),
        Value::Duration(_) | Value::Integer(_) | Value::Real(_) => {
            format!("{} to {}", tunable.low, tunable.high)
        }
    }
}
