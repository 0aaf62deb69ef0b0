//! Reads what one stack file states, and checks each key against the declared parameters.

use std::ops::Range;

use hms_machine::sorted::SortedMap;
use hms_scenario::{Problem, parse_time};
use hms_stack::health::alerts::AlertRoute;
use hms_stack::overrides::{SCENARIO_SETTINGS, Scope};
use hms_stack::{Tunable, Value};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::{SYSTEMS, VERSION, routes, script, split};
use crate::settings::{TUNABLES, out_of_scope, tunable};

/// The keys at the top of a file that are not components.
const TOP_KEYS: [&str; 5] = ["version", "extends", "system", "override", script::TABLE];

/// The keys of an override that state its scope.
const SCOPE_KEYS: [&str; 4] = ["from", "to", "operation", "service"];

/// Values by the names of their parameters, each with its place in the text.
pub(super) type Found = SortedMap<&'static str, (Value, Range<usize>)>;

/// What one file states itself.
#[derive(Clone, Debug, Default)]
pub(super) struct Stated {
    pub(super) extends: Vec<(String, Range<usize>)>,
    pub(super) systems: Vec<String>,
    pub(super) parameters: Found,
    pub(super) overrides: Vec<StatedOverride>,
    pub(super) alert_routes: Vec<AlertRoute>,
    /// Whether it has that table, whose keys are known only with the script.
    pub(super) has_script: bool,
}

/// An `[[override]]` table with the places of its values.
#[derive(Clone, Debug)]
pub(super) struct StatedOverride {
    pub(super) scope: Scope,
    scope_spans: SortedMap<&'static str, Range<usize>>,
    pub(super) settings: Found,
}

impl StatedOverride {
    /// The place of the value of a key of the scope, or of a setting.
    pub(super) fn span_of(&self, key: &str) -> Option<Range<usize>> {
        self.scope_spans.get(key).or_else(|| self.settings.get(key).map(|(_, span)| span)).cloned()
    }
}

/// Reads one file, without those that it extends.
pub(super) fn read_file(text: &str) -> Result<Stated, Vec<Problem>> {
    let root = DeTable::parse(text).map_err(|error| {
        vec![
            Problem::new("", format!("not valid TOML: {}", error.message().trim_end()))
                .located(text, error.span())
                .with_foreign_signs(text),
        ]
    })?;
    let mut reader = Reader { text, problems: Vec::new() };
    let stated = reader.read_root(root.get_ref());
    if reader.problems.is_empty() { Ok(stated) } else { Err(reader.problems) }
}

struct Reader<'a> {
    text: &'a str,
    problems: Vec<Problem>,
}

impl Reader<'_> {
    fn report(&mut self, problem: Problem, span: Range<usize>) {
        self.problems.push(problem.located(self.text, Some(span)));
    }

    fn settings(&self) -> impl Iterator<Item = Tunable> {
        TUNABLES.iter().copied().chain(SCENARIO_SETTINGS)
    }

    fn components(&self) -> Vec<&'static str> {
        TUNABLES.iter().map(|tunable| split(tunable.name).0).collect()
    }

    fn read_root(&mut self, root: &DeTable<'_>) -> Stated {
        let components = self.components();
        let mut stated = Stated::default();
        for (key, value) in root {
            let name = key.get_ref().as_ref();
            match name {
                "version" => self.check_version(value),
                "extends" => stated.extends = self.read_names(name, value),
                "system" => stated.systems = self.read_systems(value),
                "override" => stated.overrides = self.read_overrides(value),
                script::TABLE => stated.has_script = true,
                "alerts" => self.read_alerts(value, &mut stated),
                _ if components.contains(&name) => {
                    self.read_component(name, value, &mut stated.parameters)
                }
                _ if is_of_scenario(name) => {
                    let problem =
                        Problem::new(name, format!("`{name}` is not a stack-wide parameter"));
                    self.report(problem.help("write it into an [[override]] table"), key.span());
                }
                _ => {
                    let valid = components.iter().copied().chain(TOP_KEYS);
                    self.report(
                        Problem::new(name, format!("unknown component `{name}`"))
                            .nearest(name, valid),
                        key.span(),
                    );
                }
            }
        }
        stated
    }

    fn check_version(&mut self, value: &Spanned<DeValue<'_>>) {
        let message = match value.get_ref() {
            DeValue::Integer(version) if version.as_str().parse() == Ok(VERSION) => return,
            DeValue::Integer(version) => format!("version {version} of the format is not known"),
            _ => "the version must be a whole number".to_owned(),
        };
        self.report(Problem::new("version", message).expected(format!("{VERSION}")), value.span());
    }

    /// A name or a list of names.
    fn read_names(
        &mut self,
        key: &str,
        value: &Spanned<DeValue<'_>>,
    ) -> Vec<(String, Range<usize>)> {
        let items: Vec<&Spanned<DeValue<'_>>> = match value.get_ref() {
            DeValue::Array(items) => items.iter().collect(),
            _ => vec![value],
        };
        let mut names = Vec::new();
        for item in items {
            match item.get_ref() {
                DeValue::String(name) if !name.is_empty() => {
                    names.push((name.to_string(), item.span()))
                }
                _ => {
                    let problem =
                        Problem::new(key, format!("`{key}` must be a name or a list of names"));
                    let expected =
                        format!("{key} = \"istio\", or {key} = [\"kubernetes\", \"istio\"]");
                    self.report(problem.expected(expected), item.span());
                }
            }
        }
        names
    }

    fn read_systems(&mut self, value: &Spanned<DeValue<'_>>) -> Vec<String> {
        let mut systems = Vec::new();
        for (name, span) in self.read_names("system", value) {
            if !SYSTEMS.contains(&name.as_str()) {
                let problem = Problem::new(
                    "system",
                    format!("the settings of `{name}` are not known"),
                )
                .expected(format!("one of {}", SYSTEMS.join(", ")))
                .help(
                    "without `system`, a search changes the main settings of the components \
                        that are on",
                );
                self.report(problem.nearest(&name, SYSTEMS), span);
            }
            systems.push(name);
        }
        systems
    }

    fn read_component(&mut self, component: &str, value: &Spanned<DeValue<'_>>, found: &mut Found) {
        let DeValue::Table(table) = value.get_ref() else {
            let problem = Problem::new(component, format!("`{component}` must be a table"))
                .expected(format!("[{component}]"));
            return self.report(problem, value.span());
        };
        for (key, value) in table {
            let name = key.get_ref().as_ref();
            let path = format!("{component}.{name}");
            if let Some(tunable) = tunable(&path) {
                self.read_parameter(&tunable, value, found);
                continue;
            }
            let parameters = self.settings().filter_map(|tunable| tunable.name.split_once('.'));
            let valid: Vec<&str> = parameters
                .filter(|(of, _)| *of == component)
                .map(|(_, parameter)| parameter)
                .collect();
            let problem = Problem::new(&path, format!("`{component}` has no parameter `{name}`"));
            let problem = if TOP_KEYS.contains(&name) {
                problem.help(format!("move `{name}` above the first table of the file"))
            } else {
                problem.expected(format!("one of {}", valid.join(", "))).nearest(name, valid)
            };
            self.report(problem, key.span());
        }
    }

    /// Besides its parameters, the table `alerts` holds the routes.
    fn read_alerts(&mut self, value: &Spanned<DeValue<'_>>, stated: &mut Stated) {
        let mut parameters = value.clone();
        if let DeValue::Table(table) = parameters.get_mut()
            && let Some(tables) = table.remove("route")
        {
            stated.alert_routes = routes::read(self.text, &tables, &mut self.problems);
        }
        self.read_component("alerts", &parameters, &mut stated.parameters);
    }

    fn read_overrides(&mut self, value: &Spanned<DeValue<'_>>) -> Vec<StatedOverride> {
        let no_tables = || {
            Problem::new("override", "`override` must be a list of tables").expected("[[override]]")
        };
        let DeValue::Array(items) = value.get_ref() else {
            self.report(no_tables(), value.span());
            return Vec::new();
        };
        let mut overrides = Vec::new();
        for (index, item) in items.iter().enumerate() {
            let DeValue::Table(table) = item.get_ref() else {
                self.report(no_tables(), item.span());
                continue;
            };
            let known = self.problems.len();
            let read = self.read_override(table);
            if read.settings.is_empty() && self.problems.len() == known {
                let problem = Problem::new("", "this override sets nothing");
                self.report(
                    problem
                        .help("add a setting, such as `timeout = \"250ms\"`, or remove the table"),
                    item.span(),
                );
            }
            for problem in &mut self.problems[known..] {
                problem.path =
                    format!("override[{index}].{}", problem.path).trim_end_matches('.').to_owned();
            }
            overrides.push(read);
        }
        overrides
    }

    fn read_override(&mut self, table: &DeTable<'_>) -> StatedOverride {
        let components = self.components();
        let mut names = SortedMap::new();
        let mut settings = Found::new();
        for (key, value) in table {
            let name = key.get_ref().as_ref();
            // A dotted name in quotes is one key.
            let tunable = self.settings().find(|tunable| tunable.name == name);
            if let Some(key) = SCOPE_KEYS.into_iter().find(|key| *key == name) {
                match value.get_ref() {
                    DeValue::String(text) => {
                        _ = names.insert(key, (text.to_string(), value.span()))
                    }
                    _ => self.report(
                        Problem::new(key, format!("`{key}` must be one name in quotes")),
                        value.span(),
                    ),
                }
            } else if let Some(tunable) = tunable {
                self.read_parameter(&tunable, value, &mut settings);
            } else if components.contains(&name) || is_of_scenario(name) {
                self.read_component(name, value, &mut settings);
            } else {
                self.report(unknown_in_override(name, &components), key.span());
            }
        }
        let scope = self.read_scope(&names);
        for (name, (_, span)) in &settings {
            if let Some(problem) = out_of_scope(&scope, name) {
                self.report(problem, span.clone());
            }
        }
        StatedOverride {
            scope,
            scope_spans: names.into_iter().map(|(key, (_, span))| (key, span)).collect(),
            settings,
        }
    }

    fn read_scope(&mut self, names: &SortedMap<&'static str, (String, Range<usize>)>) -> Scope {
        let name = |key: &str| names.get(key).map(|(name, _)| name.clone());
        let Some(service) = name("service") else {
            return Scope::Calls {
                from: name("from"),
                to: name("to"),
                operation: name("operation"),
            };
        };
        if let Some((key, (_, span))) = names.iter().find(|(key, _)| **key != "service") {
            let problem =
                Problem::new(*key, format!("an override cannot have both `service` and `{key}`"));
            let help = "`service` selects replicas; `from`, `to` and `operation` select calls: \
                write two tables";
            self.report(problem.help(help), span.clone());
        }
        Scope::Service(service)
    }

    fn read_parameter(
        &mut self,
        tunable: &Tunable,
        value: &Spanned<DeValue<'_>>,
        found: &mut Found,
    ) {
        match checked_value(tunable, value.get_ref()) {
            Ok(read) => _ = found.insert(tunable.name, (read, value.span())),
            Err(problem) => self.report(*problem, value.span()),
        }
    }
}

/// A value of a parameter's kind and range.
pub(super) fn checked_value(tunable: &Tunable, value: &DeValue<'_>) -> Result<Value, Box<Problem>> {
    let message = match read_value(tunable, value) {
        Ok(read) if tunable.admits(read) => return Ok(read),
        Ok(read) => format!("{} = {read} is out of range", tunable.name),
        Err(message) => message,
    };
    let expected = match tunable.default {
        Value::Switch(_) => "true or false".to_owned(),
        Value::Choice(_) => format!("one of {}", tunable.choices.join(", ")),
        Value::Duration(_) => format!(
            "a time from {} to {}, such as \"{}\"",
            tunable.low, tunable.high, tunable.default
        ),
        Value::Integer(_) | Value::Real(_) => {
            format!("a number from {} to {}", tunable.low, tunable.high)
        }
    };
    Err(Box::new(Problem::new(tunable.name, message).expected(expected).help(tunable.help)))
}

/// Whether a key is one of [`SCENARIO_SETTINGS`], or a table of them.
fn is_of_scenario(key: &str) -> bool {
    SCENARIO_SETTINGS.iter().any(|tunable| tunable.name.split('.').next() == Some(key))
}

fn unknown_in_override(name: &str, components: &[&'static str]) -> Problem {
    let problem = Problem::new(name, format!("an override has no key `{name}`"));
    match name {
        "retries" => problem.help("write `retry.attempts`, which counts the first attempt too"),
        "backoff" => {
            problem.help("write `retry.pause` for calls, or `supervisor.backoff` for restarts")
        }
        _ if TOP_KEYS.contains(&name) => {
            problem.help(format!("move `{name}` above the first table of the file"))
        }
        _ => {
            let own = SCOPE_KEYS.into_iter().chain(SCENARIO_SETTINGS.map(|tunable| tunable.name));
            let expected = format!(
                "{}, or a parameter such as retry.attempts",
                own.clone().collect::<Vec<_>>().join(", ")
            );
            problem.expected(expected).nearest(name, own.chain(components.iter().copied()))
        }
    }
}

fn read_value(tunable: &Tunable, value: &DeValue<'_>) -> Result<Value, String> {
    match (tunable.default, value) {
        (Value::Duration(_), DeValue::String(text)) => parse_time(text).map(Value::Duration),
        (Value::Integer(_), DeValue::Integer(number)) => number
            .as_str()
            .parse()
            .map(Value::Integer)
            .map_err(|_| format!("`{number}` is not a count")),
        (Value::Real(_), DeValue::Integer(number)) => number
            .as_str()
            .parse()
            .map(Value::Real)
            .map_err(|_| format!("`{number}` is not a number")),
        (Value::Real(_), DeValue::Float(number)) => number
            .as_str()
            .parse()
            .map(Value::Real)
            .map_err(|_| format!("`{number}` is not a number")),
        (Value::Switch(_), DeValue::Boolean(on)) => Ok(Value::Switch(*on)),
        (Value::Choice(_), DeValue::String(text)) => {
            let known = tunable.choices.iter().find(|name| **name == text.as_ref());
            known
                .map(|name| Value::Choice(name))
                .ok_or_else(|| format!("{} = \"{text}\" is not known", tunable.name))
        }
        (
            Value::Duration(_)
            | Value::Integer(_)
            | Value::Real(_)
            | Value::Switch(_)
            | Value::Choice(_),
            _,
        ) => Err(format!("the value of {} has the wrong type", tunable.name)),
    }
}
