//! Editing a model on its graph: the fields of a service, a load, a call and a fault, and what
//! typing in them does to the texts of scenario and stack. Comments and order are kept.
//!
//! What a system *is* (replicas, workers, load, faults) stands in the scenario. How it *calls*
//! (timeouts, retries, breakers) becomes an `[[override]]` of the stack.

mod overrides;
mod structure;

use hms_inputs::Inputs;
use hms_machine::{Duration, Instant};
use hms_scenario::parse_time;
use hms_search::tuning::time_text;
use hms_stack::Value;
use hms_trial::settings::{self, Scope};
use toml_edit::{DocumentMut, Item};

use super::graph::Selection;
use super::scenario_form::{Place, ScenarioForm, Section, edit};
use super::undo::Texts;
pub use structure::Fault;

/// What an edit says if a text cannot be read.
const NOT_TOML: &str = "Fix the mistakes in the TOML first.";

/// The settings of a call: label, name in an override, and the switch that a value turns on.
const OF_CALLS: [(&str, &str, Option<&str>); 6] = [
    ("Timeout per attempt", "timeout", None),
    ("Attempts", "retry.attempts", None),
    ("Retry on errors", "retry.errors", None),
    ("Retry budget", "retry_budget.share", Some("retry_budget.enabled")),
    ("Circuit breaker", "breaker.enabled", None),
    ("Eject after errors in a row", "outlier.consecutive", Some("outlier.enabled")),
];

/// Where the value of a field stands.
#[derive(Clone, Debug, PartialEq)]
pub enum Key {
    /// A key of a table of the scenario.
    Scenario(Place, &'static str),
    /// A value within the table under such a key, by its dotted path: `median`, `think.mean`.
    Part(Place, &'static str, &'static str),
    /// A setting in an override of the stack, and the switch of its mechanism.
    Override(Scope, &'static str, Option<&'static str>),
    /// The name of a service.
    Name(String),
}

impl Key {
    /// Whether a mistake at this path of the scenario is one of this value.
    pub fn is_at(&self, path: &str) -> bool {
        let (place, key) = match self {
            Key::Scenario(place, key) => (place, (*key).to_owned()),
            Key::Part(place, key, part) => (place, format!("{key}.{part}")),
            Key::Override(..) | Key::Name(_) => return false,
        };
        let index =
            if place.section.is_list() { format!("[{}]", place.index) } else { String::new() };
        path == format!("{}{index}.{key}", place.section.key())
    }
}

/// A setting with its value.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// Where it stands.
    pub key: Key,
    /// Its name for people.
    pub label: &'static str,
    /// Its value with the unit; `on` or `off` for a switch.
    pub value: String,
    /// Whether it is a switch.
    pub is_switch: bool,
    /// What it means.
    pub help: String,
}

/// A change of the model.
#[derive(Clone, Debug, PartialEq)]
pub enum Edit {
    /// A text was typed into a field.
    Set(Key, String),
    /// Adds a service, which this one calls.
    AddService(Option<String>),
    /// Adds clients that call a service.
    AddLoad(String),
    /// Lets the first service call the second.
    AddCall(String, String),
    /// Removes a service with all that refers to it, a load, or the calls between two services.
    Remove(Selection),
    /// Removes the fault at this position.
    RemoveFault(usize),
    /// Adds a fault with this name to a service or load, from an instant on.
    Inject {
        /// What happens.
        fault: Fault,
        /// The service or load.
        target: String,
        /// When it begins.
        at: Instant,
    },
}

/// The texts after an edit, and the name of what it has added.
#[derive(Clone, Debug, PartialEq)]
pub struct Edited {
    /// The texts.
    pub texts: Texts,
    /// The name of the new service, load or fault.
    pub added: Option<String>,
}

impl Edit {
    /// Applies it.
    ///
    /// # Errors
    /// What is wrong with the typed value, and what would be right.
    pub fn apply(&self, texts: &Texts) -> Result<Edited, String> {
        let mut scenario: DocumentMut = texts.scenario.parse().map_err(|_| NOT_TOML)?;
        let mut stack: DocumentMut = texts.stack.parse().map_err(|_| NOT_TOML)?;
        let mut added = None;
        let with_scenario = |scenario: Option<String>| {
            let texts = Texts { scenario: scenario.ok_or(NOT_TOML)?, stack: texts.stack.clone() };
            Ok(Edited { texts, added: None })
        };
        match self {
            Edit::Set(Key::Scenario(place, key), typed) => {
                return with_scenario(edit::set(&texts.scenario, *place, key, typed));
            }
            Edit::RemoveFault(index) => {
                return with_scenario(edit::remove(
                    &texts.scenario,
                    Place::of(Section::Fault, *index),
                ));
            }
            Edit::Set(Key::Part(place, key, part), typed) => {
                let table = edit::table(&mut scenario, *place).and_then(|table| table.get_mut(key));
                let item = table.and_then(|table| part.split('.').try_fold(table, Item::get_mut));
                let typed = typed.trim();
                let value = typed.parse::<i64>().map_or_else(|_| typed.into(), Into::into);
                structure::replace(item.and_then(Item::as_value_mut).ok_or(NOT_TOML)?, value);
            }
            Edit::Set(Key::Override(scope, name, switch), typed) => {
                overrides::set(&mut stack, scope, (name, *switch), typed)?;
            }
            Edit::Set(Key::Name(old), new) => {
                structure::rename(&mut scenario, &mut stack, old, new.trim())?
            }
            Edit::AddService(caller) => {
                let name = structure::add_service(&mut scenario);
                if let Some(caller) = caller {
                    structure::add_call(&mut scenario, caller, &name);
                }
                added = Some(name);
            }
            Edit::AddLoad(service) => added = Some(structure::add_load(&mut scenario, service)),
            Edit::AddCall(from, to) => structure::add_call(&mut scenario, from, to),
            Edit::Remove(selection) => structure::remove(&mut scenario, &mut stack, selection),
            Edit::Inject { fault, target, at } => {
                added = Some(structure::inject(&mut scenario, *fault, target, *at));
            }
        }
        Ok(Edited {
            texts: Texts { scenario: scenario.to_string(), stack: stack.to_string() },
            added,
        })
    }
}

/// Reads the fields of a model. Values of the scenario come from its text, so a wrong one shows.
pub struct Fields<'a> {
    inputs: &'a Inputs,
    document: DocumentMut,
    form: ScenarioForm,
}

impl<'a> Fields<'a> {
    /// `text` is that of the scenario, and `inputs` are the last correct ones. `None` if the text
    /// is not TOML.
    pub fn new(text: &str, inputs: &'a Inputs) -> Option<Fields<'a>> {
        Some(Fields { inputs, document: text.parse().ok()?, form: ScenarioForm::of(text)? })
    }

    /// The fields of a part of the graph; none if the model does not have it.
    pub fn of(&mut self, selection: &Selection) -> Vec<Field> {
        let fields = match selection {
            Selection::Service(name) => self.of_service(name),
            Selection::Load(name) => self.of_load(name),
            Selection::Call { from, to } => {
                let scope = Scope::Calls {
                    from: Some(from.clone()),
                    to: Some(to.clone()),
                    operation: None,
                };
                let field = |(label, name, switch)| self.of_override(&scope, label, (name, switch));
                Some(OF_CALLS.map(field).into())
            }
        };
        fields.into_iter().flatten().flatten().collect()
    }

    /// The name of each fault, with its beginning and duration as far as they are plain times.
    pub fn of_faults(&mut self) -> Vec<(String, Vec<Field>)> {
        let faults = self.form.of_section(Section::Fault);
        let faults: Vec<_> = faults.map(|entry| (entry.title.clone(), entry.place)).collect();
        let fault = |(title, place)| {
            let fields = [("Begins at", "at"), ("Lasts", "for")];
            (
                title,
                fields
                    .into_iter()
                    .filter_map(|(label, key)| self.stated(place, label, key, None))
                    .collect(),
            )
        };
        faults.into_iter().map(fault).collect()
    }

    /// The length of the run.
    pub fn of_run(&mut self) -> Option<Field> {
        let length = time_text(self.inputs.scenario().run.duration.as_secs_f64());
        self.stated(Place::of(Section::Run, 0), "Length of the run", "duration", Some(length))
    }

    fn place_of(&self, section: Section, name: &str) -> Option<Place> {
        self.form.of_section(section).find(|entry| entry.title == name).map(|entry| entry.place)
    }

    fn of_service(&mut self, name: &str) -> Option<Vec<Option<Field>>> {
        let place = self.place_of(Section::Service, name)?;
        let service = self.inputs.scenario().services.iter().find(|one| one.name == name)?;
        let own_name = Field {
            key: Key::Name(name.to_owned()),
            label: "Name",
            value: name.to_owned(),
            is_switch: false,
            help: "Calls, loads, faults and settings follow a new name.".to_owned(),
        };
        let replicas = if self.inputs.stack().overrides.of_service(name).contains_key("replicas") {
            self.of_override(&Scope::Service(name.to_owned()), "Replicas", ("replicas", None))
        } else {
            self.stated(place, "Replicas", "replicas", Some(service.replicas.to_string()))
        };
        let mut fields = vec![
            Some(own_name),
            replicas,
            self.stated(place, "Workers per replica", "workers", Some(service.workers.to_string())),
            self.stated(place, "Queue per replica", "queue", Some(service.queue.to_string())),
        ];
        // Named operations have times of their own.
        if !service.names_operations() {
            let mean = |nanos: f64| Some(time_text(nanos / 1e9));
            let operation = &service.operations[0];
            let wait = operation.wait.as_ref().map_or(0.0, |wait| wait.mean());
            fields.push(self.stated(
                place,
                "CPU time per request",
                "work",
                mean(operation.work.mean()),
            ));
            fields.push(self.stated(place, "Waiting time per request", "wait", mean(wait)));
        }
        Some(fields)
    }

    fn of_load(&mut self, name: &str) -> Option<Vec<Option<Field>>> {
        let place = self.place_of(Section::Load, name)?;
        let load = self.inputs.stated_scenario().loads.iter().find(|one| one.name == name)?;
        let deadline = time_text(load.deadline.as_secs_f64());
        Some(vec![
            self.stated(place, "Requests", "arrivals", None),
            self.of_arrivals(place, "Requests", "rate", "Requests per second."),
            self.of_arrivals(
                place,
                "Users",
                "clients",
                "Each waits for a response before the next request.",
            ),
            self.of_arrivals(
                place,
                "Think time",
                "think",
                "From a response to the user's next request.",
            ),
            self.of_arrivals(
                place,
                "Think time",
                "think.mean",
                "The mean, from a response to the next request.",
            ),
            self.stated(place, "Users wait for", "deadline", Some(deadline)),
        ])
    }

    /// A value in the table of a load's arrivals, if that has it.
    fn of_arrivals(
        &mut self,
        place: Place,
        label: &'static str,
        part: &'static str,
        help: &str,
    ) -> Option<Field> {
        let arrivals = edit::table(&mut self.document, place)?.get("arrivals")?;
        let value = plain(part.split('.').try_fold(arrivals, Item::get)?)?;
        Some(Field {
            key: Key::Part(place, "arrivals", part),
            label,
            value,
            is_switch: false,
            help: help.to_owned(),
        })
    }

    /// A key of the scenario, with its `default` if it is not stated. `None` if its value is too
    /// complex for a field.
    fn stated(
        &mut self,
        place: Place,
        label: &'static str,
        key: &'static str,
        default: Option<String>,
    ) -> Option<Field> {
        let item = edit::table(&mut self.document, place).and_then(|table| table.get(key));
        let (field_key, value) = match item {
            None => (Key::Scenario(place, key), default?),
            Some(item) if item.is_table_like() => {
                (Key::Part(place, key, "median"), plain(item.get("median")?)?)
            }
            Some(item) => (Key::Scenario(place, key), plain(item)?),
        };
        let entry = self.form.entries.iter().find(|entry| entry.place == place)?;
        let stated = entry.fields.iter().find(|field| field.key == key).map(|field| &field.help);
        let missing = entry.missing.iter().find(|(known, _)| known == key).map(|(_, help)| help);
        let mut help = stated.or(missing).cloned().unwrap_or_default();
        if let Key::Part(..) = field_key {
            help = format!("The median of its distribution. {help}");
        }
        Some(Field { key: field_key, label, value, is_switch: false, help })
    }

    fn of_override(
        &self,
        scope: &Scope,
        label: &'static str,
        (name, switch): (&'static str, Option<&'static str>),
    ) -> Option<Field> {
        let effective = |name| {
            settings::effective(self.inputs.stated_scenario(), self.inputs.stack(), scope, name)
        };
        let value = effective(name)?;
        let is_off = switch.is_some_and(|switch| effective(switch) == Some(Value::Switch(false)));
        let mut help = settings::tunable(name)?.help.to_owned();
        if switch.is_some() {
            help += " Type `off` to switch it off.";
        }
        Some(Field {
            key: Key::Override(scope.clone(), name, switch),
            label,
            value: if is_off { "off".to_owned() } else { overrides::text(value) },
            is_switch: matches!(value, Value::Switch(_)),
            help,
        })
    }
}

/// A number or a text as a field shows it; a time gets a space before its unit.
fn plain(item: &Item) -> Option<String> {
    let Some(text) = item.as_str() else {
        let number = item.as_value().filter(|value| value.is_integer() || value.is_float())?;
        return Some(number.clone().decorated("", "").to_string());
    };
    let unit = text.find(char::is_alphabetic).filter(|_| parse_time(text).is_ok());
    Some(
        unit.map_or_else(
            || text.to_owned(),
            |at| format!("{} {}", text[..at].trim_end(), &text[at..]),
        ),
    )
}

/// A time for a file, in whole milliseconds.
fn time_literal(time: Duration) -> String {
    match time.as_nanos() / 1_000_000 {
        millis if millis.is_multiple_of(1_000) => format!("{}s", millis / 1_000),
        millis => format!("{millis}ms"),
    }
}

#[cfg(test)]
mod tests;
