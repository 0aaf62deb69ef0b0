//! `hms schema`: the formats of files and tables, generated from the types that read and write
//! them.

use clap::ValueEnum;
use hms_inputs::parameters::{COMMON, parameters};
use hms_machine::Severity;
use hms_stack::health::alerts::AlertRoute;
use hms_stack::overrides::{SCENARIO_SETTINGS, Scope};
use hms_stack::{Configuration, Scale, Tunable, Value as Setting};
use hms_study::campaign;
use hms_trial::render_stack;
use serde_json::{Map, Value, json};

use crate::failure::Failure;
use crate::output;

const EXAMPLES: &str = "\
Examples:
  hms schema > scenario.schema.json            JSON Schema (draft-07) of scenarios, for editors
  hms schema scenario --markdown               the same as a reference to read
  hms schema campaign > campaign.schema.json   the same for sweep campaigns
  hms schema evolution --markdown              the format of optimization campaigns
  hms schema stack --toml > stack.toml         every parameter of the stack with range, default and effect
  hms schema results --markdown                columns of the tables of results";

/// Prints the schema of a kind of file.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Which schema.
    #[arg(value_enum, default_value_t = Subject::Scenario)]
    subject: Subject,
    /// As a reference in Markdown.
    #[arg(long, conflicts_with = "toml")]
    markdown: bool,
    /// The default stack configuration as a file to edit.
    #[arg(long)]
    toml: bool,
}

/// The kinds of file that have a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Subject {
    /// Scenario files.
    Scenario,
    /// Stack configurations.
    Stack,
    /// Campaign files.
    Campaign,
    /// Optimization campaigns.
    Evolution,
    /// Tables of results.
    Results,
}

/// Prints the schema.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match (arguments.subject, arguments.markdown, arguments.toml) {
        (Subject::Scenario, false, false) => output::print_json(&hms_scenario::schema()),
        (Subject::Scenario, true, _) => output::print(&hms_scenario::reference()),
        (Subject::Stack, false, false) => output::print_json(&stack_schema()),
        (Subject::Stack, _, true) => output::print(&render_stack(&Configuration::default())),
        (Subject::Stack, true, false) => output::print(&stack_reference()),
        (Subject::Campaign, false, false) => output::print_json(&campaign::schema()),
        (Subject::Campaign, true, _) => output::print(&campaign::reference()),
        (Subject::Evolution, false, false) => output::print_json(&hms_search::schema()),
        (Subject::Evolution, true, _) => output::print(&hms_search::reference()),
        (Subject::Results, _, false) => output::print(&hms_results::reference()),
        (
            Subject::Scenario | Subject::Campaign | Subject::Evolution | Subject::Results,
            _,
            true,
        ) => Err(Failure::Invalid(
            "--toml is for the stack: hms schema stack --toml. `hms init` writes a scenario to \
             start from"
                .to_owned(),
        )),
    }
}

/// Every parameter, in the order of the walk.
fn tunables() -> Vec<Tunable> {
    parameters(&Configuration::default()).into_iter().map(|(tunable, _)| tunable).collect()
}

/// JSON Schema of stack configurations.
fn stack_schema() -> Value {
    let mut keys = properties(tunables());
    keys["alerts"]["properties"]["route"] = json!({ "type": "array", "items": route_schema() });
    keys.insert("version".to_owned(), json!({ "type": "integer", "const": 1 }));
    let names = |help: &str| json!({ "type": ["string", "array"], "items": { "type": "string" }, "description": help });
    keys.insert(
        "extends".to_owned(),
        names("Stacks that this one starts from: built-in names, or paths relative to this file."),
    );
    keys.insert(
        "system".to_owned(),
        names("The real system whose settings these stand for. It has no effect on a run."),
    );
    let script = json!({
        "type": "object",
        "description": "Your own policies. Further keys are the parameters that the script declares.",
        "properties": { "file": { "type": "string", "description": "A Rhai script, relative to this file." } },
    });
    keys.insert("script".to_owned(), script);
    keys.insert("override".to_owned(), json!({ "type": "array", "items": override_schema() }));
    json!({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "stack configuration",
        "type": "object",
        "additionalProperties": false,
        "properties": keys,
    })
}

/// JSON Schema of an `[[alerts.route]]` table.
fn route_schema() -> Value {
    let severities = Severity::ALL.map(Severity::name);
    json!({
        "type": "object",
        "additionalProperties": false,
        "required": ["receiver"],
        "properties": {
            "receiver": { "type": "string", "description": "Who gets the alerts." },
            "severity": { "enum": severities, "description": "Selects this severity and worse ones." },
            "subject": { "enum": AlertRoute::SUBJECTS, "description": "Selects this kind of subject." },
        },
    })
}

/// JSON Schema of an `[[override]]` table.
fn override_schema() -> Value {
    let is_settable = |tunable: &Tunable| {
        Scope::ALL_CALLS.admits(tunable.name) || Scope::Service(String::new()).admits(tunable.name)
    };
    let mut keys =
        properties(tunables().into_iter().chain(SCENARIO_SETTINGS).filter(is_settable).collect());
    for (key, help) in [
        ("from", "Selects the calls of this service or load."),
        ("to", "Selects the calls to this service."),
        ("operation", "Selects the calls to this operation."),
        ("service", "Selects the replicas of this service."),
    ] {
        keys.insert(key.to_owned(), json!({ "type": "string", "description": help }));
    }
    json!({ "type": "object", "additionalProperties": false, "properties": keys })
}

/// The schemas of some settings, in a table for each component. Times are text with a unit, so
/// their range is given in words.
fn properties(tunables: Vec<Tunable>) -> Map<String, Value> {
    let mut components: Map<String, Value> = Map::new();
    for tunable in tunables {
        let range = format!("{} to {}", tunable.low, tunable.high);
        let mut property = match tunable.default {
            Setting::Switch(on) => json!({ "type": "boolean", "default": on }),
            Setting::Choice(name) => {
                json!({ "type": "string", "enum": tunable.choices, "default": name })
            }
            Setting::Integer(count) => json!({ "type": "integer", "default": count }),
            Setting::Real(number) => json!({ "type": "number", "default": number }),
            Setting::Duration(time) => {
                json!({ "type": "string", "x-quantity": "duration", "x-range": range, "default": time.to_string() })
            }
        };
        property["description"] = tunable.help.into();
        match (tunable.low, tunable.high) {
            (Setting::Integer(low), Setting::Integer(high)) => {
                (property["minimum"], property["maximum"]) = (low.into(), high.into())
            }
            (Setting::Real(low), Setting::Real(high)) => {
                (property["minimum"], property["maximum"]) = (low.into(), high.into())
            }
            _ => {}
        }
        if tunable.scale == Scale::Logarithmic {
            property["x-scale"] = "logarithmic".into();
        }
        let Some((component, parameter)) = tunable.name.rsplit_once('.') else {
            // A setting of the scenario has no default in a stack.
            if let Some(property) = property.as_object_mut() {
                property.remove("default");
            }
            components.insert(tunable.name.to_owned(), property);
            continue;
        };
        let table = components.entry(component).or_insert_with(
            || json!({ "type": "object", "additionalProperties": false, "properties": {} }),
        );
        table["properties"][parameter] = property;
    }
    components
}

fn stack_reference() -> String {
    let (common, others) =
        tunables().into_iter().partition(|tunable| COMMON.contains(&tunable.name));
    let table = |tunables: Vec<Tunable>| {
        let rows = tunables.iter().map(row).collect::<String>();
        format!("| parameter | default | range | what it does |\n|---|---|---|---|\n{rows}")
    };
    format!("## Common parameters\n\n{}\n## Other parameters\n\n{}", table(common), table(others))
}

fn row(tunable: &Tunable) -> String {
    format!(
        "| `{}` | {} | {} to {} | {} |\n",
        tunable.name, tunable.default, tunable.low, tunable.high, tunable.help
    )
}
