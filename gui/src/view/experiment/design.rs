//! The form of an experiment: what varies, and what is compared.

use hms_inputs::Inputs;
use hms_settings::parameters::COMMON;
use hms_stack::Value;

use super::sample::Sample;
use crate::view::form::Form;

/// More values make no readable chart.
const VALUES_MAX: usize = 200;

/// The detectors that can be compared: name, `health.mode` and `health.detector`.
pub const DETECTORS: [(&str, &str, &str); 4] = [
    ("phi accrual", "heartbeat", "phi_normal"),
    ("timeout", "heartbeat", "timeout"),
    ("SWIM", "swim", "phi_normal"),
    ("Chen", "heartbeat", "chen"),
];

/// The settings of a stack that acts at the first sign of a fault. They repair a lasting fault sooner,
/// and turn one that would have passed into a restart. Chosen by hand.
pub const HASTE: [(&str, &str); 3] =
    [("health.pause", "100ms"), ("placement.patience", "50ms"), ("supervisor.start_patience", "0")];

/// A value of the scenario or a setting, with the values to try.
#[derive(Clone, Debug, PartialEq)]
pub struct Varied {
    /// Its path in a campaign.
    pub path: String,
    /// A list such as `1, 2, 5`, or a range such as `0.2 s to 1.4 s, 7 values`.
    pub values: String,
}

/// What gets a line each.
#[derive(Clone, Debug, PartialEq)]
pub enum Compared {
    /// Only the model.
    Nothing,
    /// The model's settings, and the same with [`HASTE`].
    Haste,
    /// Some of the [`DETECTORS`].
    Detectors(Vec<String>),
    /// The model's settings, and these built-in stacks, stack files and scripts.
    Stacks(Vec<String>),
    /// The values of a second setting.
    Values(Varied),
}

/// What the form says.
#[derive(Clone, Debug, PartialEq)]
pub struct Design {
    /// The horizontal axis.
    pub varied: Option<Varied>,
    /// The lines.
    pub compared: Compared,
    /// Takes the place of both.
    pub sample: Option<Sample>,
    /// The seeds of each configuration.
    pub seeds: u32,
}

impl Compared {
    /// The first three detectors.
    pub fn detectors() -> Compared {
        Compared::Detectors(DETECTORS[..3].iter().map(|(name, ..)| (*name).to_owned()).collect())
    }
}

impl Design {
    /// A first experiment: the first of some `choices`, and haste if the model can heal itself.
    pub fn first(model: &Inputs, choices: &[Varied]) -> Design {
        let compared =
            if model.stack().health.enabled { Compared::Haste } else { Compared::Nothing };
        Design { varied: choices.first().cloned(), compared, sample: None, seeds: 10 }
    }

    /// The number of its runs.
    ///
    /// # Errors
    /// What is wrong with the form.
    pub fn runs(&self) -> Result<usize, String> {
        if let Some(sample) = &self.sample {
            return Ok(sample.configurations()? * self.seeds as usize);
        }

        let lines = match &self.compared {
            Compared::Nothing => 1,
            Compared::Haste => 2,
            Compared::Detectors(names) if names.is_empty() => {
                return Err("Tick a detector.".to_owned());
            }
            Compared::Detectors(names) => names.len(),
            Compared::Stacks(names) => names.len() + 1,
            Compared::Values(second)
                if self.varied.as_ref().is_some_and(|first| first.path == second.path) =>
            {
                return Err("Vary and Compare name the same value. Choose another.".to_owned());
            }
            Compared::Values(second) => second.list()?.len(),
        };
        let points =
            self.varied.as_ref().map(Varied::list).transpose()?.map_or(1, |values| values.len());
        Ok(lines * points * self.seeds as usize)
    }
}

impl Varied {
    /// What a model offers, each with values to begin with: its pauses and stalls, loads, other faults and
    /// services, and then the settings that have an effect, the common ones first.
    pub fn choices(model: &Inputs) -> Vec<Varied> {
        let scenario = model.stated_scenario();
        let stated = |path: String| {
            hms_scenario::value_of(model.scenario_text(), &path)
                .map(|text| text.trim_matches(['"', '\'']))
        };
        let varied = |list: &str, position: usize, key: &str, values: &str| {
            let name = stated(format!("{list}[{position}].name"))
                .filter(|name| !name.contains(['.', '[', ']', '\\']));
            let element = name.map_or_else(|| format!("[{position}]"), |name| format!(".{name}"));
            Varied { path: format!("scenario.{list}{element}.{key}"), values: values.to_owned() }
        };
        let mut choices = Vec::new();
        for position in 0..scenario.loads.len() {
            let rate = stated(format!("load[{position}].arrivals")).and_then(split_unit);
            let values = rate.map(|(rate, unit)| {
                format!("{}{unit} to {}{unit}, 4 values", rate / 2.0, rate * 2.0)
            });
            choices.push(varied(
                "load",
                position,
                "arrivals",
                values.as_deref().unwrap_or("10/s to 40/s, 4 values"),
            ));
        }
        for position in (0..scenario.faults.len())
            .filter(|position| stated(format!("fault[{position}].for")).is_some())
        {
            match stated(format!("fault[{position}].kind")) {
                Some("pause") => {
                    choices.insert(0, varied("fault", position, "for", "0.2 s to 2.2 s, 6 values"))
                }
                // The range covers the start-up time, at which waiting stops to pay.
                Some("hang") => {
                    choices.insert(0, varied("fault", position, "for", "0.2 s to 3.4 s, 9 values"))
                }
                _ => choices.push(varied("fault", position, "for", "1 s, 2 s, 5 s, 10 s")),
            }
        }
        for (position, service) in scenario.services.iter().enumerate() {
            choices.push(varied(
                "service",
                position,
                "replicas",
                &format!("{} to {}, 3 values", service.replicas, service.replicas + 2),
            ));
            choices.push(varied("service", position, "startup", "1 s, 2 s, 5 s, 10 s"));
        }
        choices.push(Varied {
            path: "scenario.network.loss".to_owned(),
            values: "0 to 0.04, 5 values".to_owned(),
        });
        let mut fields = Form::of(model.stack()).fields;
        fields.retain(|field| field.idle.is_none());
        fields.sort_by_key(|field| {
            (field.component() != "script", !COMMON.contains(&field.tunable.name))
        });
        choices.extend(fields.iter().map(Varied::of_setting));
        choices
    }

    /// The parameters that all scripts among some compared files have. One that cannot be read is skipped,
    /// and running the experiment says why.
    pub fn of_scripts(sources: &[String]) -> Vec<Varied> {
        let scripts = sources.iter().filter(|source| source.ends_with(hms_trial::SCRIPT_ENDING));
        let stacks = scripts.filter_map(|path| {
            let stack = format!("script.file = {}", toml_edit::Value::from(path));
            hms_inputs::input_files::parse_stack("settings.toml", &stack).ok()
        });

        let choices_of = |stack| -> Vec<Varied> {
            let fields = Form::of(&stack).fields;
            fields
                .iter()
                .filter(|field| field.component() == "script")
                .map(Varied::of_setting)
                .collect()
        };

        // An axis sets its parameter in every script.
        let shared = stacks.map(choices_of).reduce(|mut shared, others| {
            shared.retain(|choice| others.iter().any(|other| other.path == choice.path));
            shared
        });
        shared.unwrap_or_default()
    }

    fn of_setting(field: &crate::view::form::Field) -> Varied {
        Varied { path: format!("stack.{}", field.tunable.name), values: around(field) }
    }

    /// Its values as a campaign has them.
    ///
    /// # Errors
    /// How to write them.
    pub fn list(&self) -> Result<toml_edit::Array, String> {
        let texts = match self.values.split_once(" to ") {
            Some((low, rest)) => range(low, rest).unwrap_or_default(),
            None => self
                .values
                .split(',')
                .map(|text| text.replace(' ', ""))
                .filter(|text| !text.is_empty())
                .collect(),
        };
        if !(1..=VALUES_MAX).contains(&texts.len()) {
            return Err(format!(
                "Write up to {VALUES_MAX} values as “1, 2, 5”, or with one unit as “0.2 s to 1 s, 5 values”."
            ));
        }
        Ok(texts
            .iter()
            .map(|text| text.parse::<toml_edit::Value>().unwrap_or_else(|_| text.into()))
            .collect())
    }
}

/// All choices of a setting, or from a quarter of its value to four times that.
fn around(field: &crate::view::form::Field) -> String {
    let scaled = [0.25, 0.5, 1.0, 2.0, 4.0].map(|factor| match field.value {
        Value::Duration(time) => Value::Duration(time.mul_f64(factor)),
        Value::Integer(count) => Value::Integer((f64::from(count.max(1)) * factor).round() as u32),
        Value::Real(number) => Value::Real(number * factor),
        Value::Switch(_) | Value::Choice(_) => Value::Switch(factor > 1.0),
    });
    let mut texts = Vec::from_iter(
        scaled
            .into_iter()
            .filter(|value| field.tunable.admits(*value))
            .map(|value| value.to_string()),
    );
    texts.dedup();
    if field.tunable.choices.is_empty() {
        texts.join(", ")
    } else {
        field.tunable.choices.join(", ")
    }
}

pub(super) fn split_unit(text: &str) -> Option<(f64, &str)> {
    let text = text.trim();
    let (number, unit) = text.split_at(
        text.find(|letter: char| !letter.is_ascii_digit() && letter != '.').unwrap_or(text.len()),
    );
    Some((number.parse().ok()?, unit.trim()))
}

/// Evenly spaced values from `low` on; `rest` has the other end and their number.
fn range(low: &str, rest: &str) -> Option<Vec<String>> {
    let (high, count) = rest.split_once(',').unwrap_or((rest, "5"));
    let count: usize = count.trim().trim_end_matches("values").trim().parse().ok()?;
    let (low, unit) = split_unit(low)?;
    let (high, _) = split_unit(high).filter(|(high, other)| *other == unit && *high > low)?;
    let value = |step: usize| {
        hms_machine::format::rounded(low + (high - low) * step as f64 / (count - 1) as f64, 6)
    };
    (2..=VALUES_MAX)
        .contains(&count)
        .then(|| (0..count).map(|step| format!("{}{unit}", value(step))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_a_list_or_a_range_with_one_unit() {
        let list = |values: &str| {
            Varied { path: String::new(), values: values.to_owned() }
                .list()
                .map(|list| list.to_string())
        };
        assert_eq!(list("0.2 s to 0.4 s, 3 values").unwrap(), r#"["0.2s", "0.3s", "0.4s"]"#);
        assert_eq!(list("1 to 5").unwrap(), "[1, 2, 3, 4, 5]");
        assert_eq!(list("true, swim, 5 ms,").unwrap(), r#"[true, "swim", "5ms"]"#);
        for wrong in
            ["", "200 ms to 300 s", "5 to 1", "1 to 2, 1 values", "1 to 2, 99999999999 values"]
        {
            assert!(list(wrong).is_err(), "{wrong}");
        }
    }
}
