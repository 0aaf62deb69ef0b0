//! A scenario as a form: its services with their operations and calls, its loads and its faults,
//! each with the keys that the format knows.
//!
//! Keys, help, choices and defaults come from the JSON Schema of the format, so the form knows
//! every key that files may have. Single values are written back into the text, whose comments and
//! order are kept ([`edit`]).

pub mod edit;

use std::sync::LazyLock;

use hms_scenario::schema;
use serde_json::Value;
use toml_edit::{DocumentMut, Item, TableLike};

/// The schema of scenario files.
static SCHEMA: LazyLock<Value> = LazyLock::new(schema);

/// What stands for a key that the schema does not know.
static NOTHING: Value = Value::Null;

/// A part of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Section {
    /// Length and warm-up.
    Run,
    /// Zones and hosts.
    Cluster,
    /// A list of services.
    Service,
    /// A list of sources of requests.
    Load,
    /// A list of faults.
    Fault,
    /// Latency and loss.
    Network,
    /// The rates of the kinds of episode.
    Episodes,
    /// A list of SLOs.
    Slo,
}

impl Section {
    /// The sections that the form shows, in its order.
    pub const OF_FORM: [Section; 5] =
        [Section::Service, Section::Load, Section::Fault, Section::Run, Section::Cluster];

    /// Its key in a scenario, which is also the name of its definition in the schema.
    pub fn key(self) -> &'static str {
        match self {
            Section::Run => "run",
            Section::Cluster => "cluster",
            Section::Service => "service",
            Section::Load => "load",
            Section::Fault => "fault",
            Section::Network => "network",
            Section::Episodes => "episodes",
            Section::Slo => "slo",
        }
    }

    /// Its heading.
    pub fn title(self) -> &'static str {
        match self {
            Section::Run => "Run",
            Section::Cluster => "Cluster",
            Section::Service => "Services",
            Section::Load => "Loads",
            Section::Fault => "Faults",
            Section::Network => "Network",
            Section::Episodes => "Episodes",
            Section::Slo => "SLOs",
        }
    }

    /// Whether it is a list to which can be added.
    pub fn is_list(self) -> bool {
        matches!(self, Section::Service | Section::Load | Section::Fault | Section::Slo)
    }
}

/// Names a table of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// Its section.
    pub section: Section,
    /// Its position in the list; 0 where there is none.
    pub index: usize,
    /// The position of an operation among those of a service.
    pub operation: Option<usize>,
    /// The position of a call among those of a service or operation.
    pub call: Option<usize>,
}

impl Place {
    /// A table of a section.
    pub const fn of(section: Section, index: usize) -> Place {
        Place { section, index, operation: None, call: None }
    }

    /// Its path as a mistake has it: `service[0].call[1]`.
    pub fn path(self) -> String {
        let mut path = self.section.key().to_owned();
        path.extend(self.section.is_list().then(|| format!("[{}]", self.index)));
        path.extend(self.operation.map(|index| format!(".operation[{index}]")));
        path.extend(self.call.map(|index| format!(".call[{index}]")));
        path
    }

    /// Whether the table is a service or an operation.
    fn may_have_calls(self) -> bool {
        self.section == Section::Service && self.call.is_none()
    }
}

/// A table with its keys.
#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    /// Which table.
    pub place: Place,
    /// Its name for reading.
    pub title: String,
    /// Keys that are set, in the order of the text.
    pub fields: Vec<Field>,
    /// Further keys that the format knows, and their help.
    pub missing: Vec<(String, String)>,
    /// The operations of a service.
    pub operations: Vec<Entry>,
    /// The calls of a service or operation.
    pub calls: Vec<Entry>,
}

impl Entry {
    /// Whether a call can be added. A service with operations makes no calls of its own.
    pub fn takes_calls(&self) -> bool {
        self.place.may_have_calls() && self.operations.is_empty()
    }
}

/// A key with its value.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// The key.
    pub key: String,
    /// Its value: a text without quotes, anything else as written in the file. None for a table of
    /// its own, which only the text shows.
    pub text: Option<String>,
    /// What it means, with its default.
    pub help: String,
    /// The values that it may have; empty if there are others.
    pub choices: Vec<String>,
    /// Whether it can be taken away.
    pub optional: bool,
}

/// Everything that the form shows.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ScenarioForm {
    /// The tables of all sections.
    pub entries: Vec<Entry>,
}

impl ScenarioForm {
    /// Reads a scenario. None if the text is not TOML: the user has to correct that in the text.
    pub fn of(text: &str) -> Option<ScenarioForm> {
        let mut document: DocumentMut = text.parse().ok()?;
        let services: Vec<String> = names(&document, "service");
        let mut entries = Vec::new();
        for section in Section::OF_FORM {
            let count = if section.is_list() {
                document.get(section.key()).map_or(0, edit::length)
            } else {
                1
            };
            for index in 0..count {
                let place = Place { section, index, operation: None, call: None };
                entries.extend(read(&mut document, place, &services));
            }
        }
        Some(ScenarioForm { entries })
    }

    /// The tables of a section.
    pub fn of_section(&self, section: Section) -> impl Iterator<Item = &Entry> {
        self.entries.iter().filter(move |entry| entry.place.section == section)
    }
}

/// The names in a list of tables.
pub(super) fn names(document: &DocumentMut, list: &str) -> Vec<String> {
    let name = |table: &dyn TableLike| table.get("name").and_then(Item::as_str).map(str::to_owned);
    match document.get(list) {
        Some(Item::ArrayOfTables(tables)) => {
            tables.iter().filter_map(|table| name(table)).collect()
        }
        Some(Item::Value(toml_edit::Value::Array(array))) => {
            array.iter().filter_map(|value| name(value.as_inline_table()?)).collect()
        }
        _ => Vec::new(),
    }
}

fn read(document: &mut DocumentMut, place: Place, services: &[String]) -> Option<Entry> {
    let [operations, calls] = ["operation", "call"].map(|key| {
        let list = edit::table(document, place).and_then(|table| table.get(key));
        if is_shown_apart(place, key) { list.map_or(0, edit::length) } else { 0 }
    });
    let operations = (0..operations)
        .filter_map(|operation| {
            read(document, Place { operation: Some(operation), ..place }, services)
        })
        .collect();
    let calls = (0..calls)
        .filter_map(|call| read(document, Place { call: Some(call), ..place }, services))
        .collect();
    let Some(table) = edit::table(document, place) else {
        // `[run]` may be left out: every key has its default then.
        let missing = missing(place, definition(place, None), &[]);
        let title = place.section.title().to_owned();
        return (!place.section.is_list()).then_some(Entry {
            place,
            title,
            fields: Vec::new(),
            missing,
            operations,
            calls,
        });
    };
    let text = |key: &str| table.get(key).and_then(Item::as_str).map(str::to_owned);
    let kind = text("kind");
    let definition = definition(place, kind.as_deref());
    let title = match (place.section, place.call) {
        (_, Some(_)) => {
            let operation = text("operation").map(|name| format!(" ({name})"));
            format!(
                "calls {}{}",
                text("service").unwrap_or_default(),
                operation.unwrap_or_default()
            )
        }
        (_, None) if place.operation.is_some() => {
            format!("operation {}", text("name").unwrap_or_default())
        }
        (Section::Run | Section::Cluster | Section::Network | Section::Episodes, None) => {
            place.section.title().to_owned()
        }
        (Section::Service | Section::Load | Section::Fault | Section::Slo, None) => text("name")
            .or(kind)
            .unwrap_or_else(|| format!("{} {}", place.section.key(), place.index)),
    };
    let required: Vec<&str> =
        definition["required"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    let field = |(key, item): (&str, &Item)| {
        let schema = &definition["properties"][key];
        let mut choices = choices(schema);
        if key == "service" {
            choices = services.to_vec();
        } else if key == "kind" {
            choices = kinds();
        }
        Field {
            key: key.to_owned(),
            text: item.as_value().map(plain),
            help: help(schema),
            choices,
            optional: !required.contains(&key) && key != "kind",
        }
    };
    let fields: Vec<Field> =
        table.iter().filter(|(key, _)| !is_shown_apart(place, key)).map(field).collect();
    let known: Vec<&str> = fields.iter().map(|field| field.key.as_str()).collect();
    let missing = missing(place, definition, &known);
    Some(Entry { place, title, fields, missing, operations, calls })
}

/// Whether a key has entries of its own in the form.
fn is_shown_apart(place: Place, key: &str) -> bool {
    place.may_have_calls() && (key == "call" || (key == "operation" && place.operation.is_none()))
}

fn missing(place: Place, definition: &'static Value, known: &[&str]) -> Vec<(String, String)> {
    let keys = definition["properties"].as_object().into_iter().flatten();
    let open = keys.filter(|(key, _)| {
        !known.contains(&key.as_str()) && *key != "kind" && !is_shown_apart(place, key)
    });
    open.map(|(key, schema)| (key.clone(), help(schema))).collect()
}

/// The definition of a table in the schema; `kind` is that of a fault.
pub(super) fn definition(place: Place, kind: Option<&str>) -> &'static Value {
    let definitions = &SCHEMA["definitions"];
    match (place.section, place.call) {
        (_, Some(_)) => &definitions["call"],
        (_, None) if place.operation.is_some() => &definitions["operation"],
        (Section::Fault, None) => {
            let mut kinds = definitions["fault"]["oneOf"].as_array().into_iter().flatten();
            kinds
                .find(|schema| schema["properties"]["kind"]["const"].as_str() == kind)
                .unwrap_or(&NOTHING)
        }
        (section, None) => &definitions[section.key()],
    }
}

/// Every kind of fault.
fn kinds() -> Vec<String> {
    let kinds = SCHEMA["definitions"]["fault"]["oneOf"].as_array().into_iter().flatten();
    kinds
        .filter_map(|schema| schema["properties"]["kind"]["const"].as_str())
        .map(str::to_owned)
        .collect()
}

/// The definition that a schema refers to, or itself.
pub(super) fn resolved(schema: &'static Value) -> &'static Value {
    let only = schema["allOf"].get(0).unwrap_or(schema);
    let path = only["$ref"].as_str().and_then(|path| path.strip_prefix('#'));
    path.and_then(|path| SCHEMA.pointer(&path.replace("%20", " "))).unwrap_or(only)
}

/// The values that a key may have, if they are few.
pub(super) fn choices(schema: &'static Value) -> Vec<String> {
    let is_assumable = schema["anyOf"][1]["x-assumed"].is_string();
    let schema = resolved(if is_assumable { &schema["anyOf"][0] } else { schema });
    if schema["type"] == "boolean" {
        return vec!["true".to_owned(), "false".to_owned()];
    }
    let word = |value: &Value| value.as_str().map(str::to_owned);
    let listed: Vec<String> =
        schema["enum"].as_array().into_iter().flatten().filter_map(word).collect();
    let forms: Vec<&Value> = schema["oneOf"].as_array().into_iter().flatten().collect();
    let constants: Vec<String> = forms.iter().filter_map(|form| word(&form["const"])).collect();
    if constants.len() == forms.len() && !constants.is_empty() { constants } else { listed }
}

/// The meaning of a key, and its default.
pub(super) fn help(schema: &'static Value) -> String {
    let description = schema["description"]
        .as_str()
        .or_else(|| resolved(schema)["description"].as_str())
        .unwrap_or_default();
    let description = description.replace('\n', " ");
    match edit::toml_of(&schema["default"]) {
        Some(default) => format!("{description} Default: {}.", plain(&default)),
        None => description,
    }
}

/// A value for reading: a text without its quotes.
fn plain(value: &toml_edit::Value) -> String {
    value.as_str().map_or_else(|| value.clone().decorated("", "").to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUICKSTART: &str = include_str!("../../../../experiments/scenarios/quickstart.toml");

    #[test]
    fn the_quickstart_has_its_services_calls_loads_and_faults() {
        let form = ScenarioForm::of(QUICKSTART).unwrap();
        let titles =
            |section| form.of_section(section).map(|entry| entry.title.clone()).collect::<Vec<_>>();
        assert_eq!(titles(Section::Service), ["api", "store"]);
        assert_eq!(titles(Section::Load), ["customers"]);
        assert_eq!(form.of_section(Section::Fault).count(), 6);
        let api = form.of_section(Section::Service).next().unwrap();
        assert_eq!(
            api.calls.iter().map(|call| call.title.as_str()).collect::<Vec<_>>(),
            ["calls store"]
        );
        let field = |key: &str| api.fields.iter().find(|field| field.key == key).unwrap();
        assert_eq!(
            (field("replicas").text.as_deref(), field("name").text.as_deref()),
            (Some("6"), Some("api"))
        );
        assert!(field("queue").help.contains("wait for a worker"));
        assert!(api.missing.iter().any(|(key, _)| key == "fan_out"));
    }

    #[test]
    fn operations_have_entries_whose_keys_and_calls_can_be_edited() {
        let text = "[[service]]\nname = 'a'\n[[service.operation]]\nname = 'get'\n[[service]]\n\
            name = 'b'\n";
        let service = |text: &str| ScenarioForm::of(text).unwrap().entries.remove(0);
        let operation = service(text).operations.remove(0);
        assert!(
            operation.title == "operation get"
                && operation.takes_calls()
                && !service(text).takes_calls()
        );
        assert!(operation.missing.iter().any(|(key, _)| key == "wait"));
        let text = edit::set(
            &edit::add_call(text, operation.place).unwrap(),
            operation.place,
            "wait",
            "5ms",
        )
        .unwrap();
        assert!(
            text.contains("name = 'get'\ncall = [{ service = \"b\" }]\nwait = \"5ms\""),
            "{text}"
        );
        let call = service(&text).operations[0].calls[0].place;
        assert!(service(&edit::remove(&text, call).unwrap()).operations[0].calls.is_empty());
        assert!(service(&edit::remove(&text, operation.place).unwrap()).takes_calls());
    }

    #[test]
    fn every_kind_of_fault_has_its_own_keys() {
        assert!(kinds().len() > 20);
        for kind in kinds() {
            let place = Place { section: Section::Fault, index: 0, operation: None, call: None };
            assert!(definition(place, Some(&kind))["properties"]["target"].is_object(), "{kind}");
        }
    }

    #[test]
    fn a_key_with_few_values_offers_them() {
        let form =
            ScenarioForm::of("version = 1\n[[fault]]\nkind = \"partition\"\nshape = \"isolate\"\n")
                .unwrap();
        let fault = form.of_section(Section::Fault).next().unwrap();
        let shape = fault.fields.iter().find(|field| field.key == "shape").unwrap();
        assert!(shape.choices.contains(&"isolate".to_owned()), "{:?}", shape.choices);
    }

    #[test]
    fn a_text_that_is_no_toml_has_no_form() {
        assert_eq!(ScenarioForm::of("[[fault"), None);
    }
}
