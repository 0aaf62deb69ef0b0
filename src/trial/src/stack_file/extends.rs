//! A stack file together with the files that it extends.
//!
//! Every file is applied once, after its ancestors, and contributes only the keys that it states.
//! Overrides, systems and routes of alerts accumulate.

use std::ops::Range;

use hms_scenario::Problem;
use hms_scenario::model::Scenario;
use hms_stack::overrides::{Scope, Settings};
use hms_stack::{Configuration, Value};

use super::reader::{Found, Stated, StatedOverride, read_file};
use super::routes::{self, ROUTES_MAX};
use crate::settings::{Mistake, mistakes};

/// Longest chain of files that extend each other. A longer one is almost certainly a mistake.
const DEPTH_MAX: usize = 16;
const LIMITER_SWITCH: &str = "concurrency.enabled";

/// The text of a stack file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StackText {
    /// What messages call the file.
    pub name: String,
    /// The same for every path that leads to this file.
    pub identity: String,
    /// Its content.
    pub text: String,
}

/// Mistakes in one stack file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StackError {
    /// The file in which they are, which may be one that another file extends.
    pub file: StackText,
    /// The mistakes, with their places in that file.
    pub problems: Vec<Problem>,
}

/// Finds the file that `extends` or `script.file` of another file names, or says why there is none.
pub type FindParent<'a> = dyn Fn(&StackText, &str) -> Result<StackText, Box<Problem>> + 'a;

/// A configuration that remembers where each of its settings was stated.
#[derive(Clone, Debug)]
pub struct StackFiles {
    /// Ancestors first.
    files: Vec<(StackText, Stated)>,
    configuration: Configuration,
}

impl StackFiles {
    /// Reads a stack file and all that it extends.
    ///
    /// # Errors
    /// The mistakes of the first file that has any: in its own keys, in what it extends, or in
    /// values that conflict after merging.
    pub fn read(file: StackText, find_parent: &FindParent<'_>) -> Result<StackFiles, StackError> {
        let mut files = Vec::new();
        collect_ancestors_first(file, find_parent, &mut Vec::new(), &mut files)?;
        let with_script = files.iter().filter(|(_, stated)| stated.has_script);
        let (script, values) = super::script::read(with_script.map(|(file, _)| file), find_parent)?;
        let configuration = Configuration { script, ..merge(&files) }.with_settings(&values);
        let read = StackFiles { files, configuration };
        read.check_conflicts()?;
        Ok(read)
    }

    /// The configuration that the files state together.
    pub fn configuration(&self) -> &Configuration {
        &self.configuration
    }

    /// Checks the overrides against a scenario, as [`crate::settings::check`] does.
    ///
    /// # Errors
    /// The mistakes of the first file that has any.
    pub fn check(&self, scenario: &Scenario) -> Result<(), StackError> {
        self.report(
            mistakes(scenario, &self.configuration)
                .into_iter()
                .map(|mistake| self.locate_override(mistake))
                .collect(),
        )
    }

    fn check_conflicts(&self) -> Result<(), StackError> {
        let mut found = Vec::new();
        for conflict in self.configuration.conflicts() {
            // The last file that states one of the two values has caused the conflict.
            let place = self.files.iter().enumerate().rev().find_map(|(file, (_, stated))| {
                let (_, span) =
                    conflict.names.iter().find_map(|name| stated.parameters.get(name))?;
                Some((file, span.clone()))
            });
            found.push(self.locate(Problem::new(conflict.names[0], conflict.message), place));
        }

        // They are written into one file, which has to be read again.
        let count = self.configuration.alert_routes.len();
        if count > ROUTES_MAX {
            let message = format!("this file and those that it extends have {count} routes");
            let problem =
                Problem::new(routes::PATH, message).expected(format!("at most {ROUTES_MAX}"));
            found.push(self.locate(problem, None));
        }
        self.report(found)
    }

    fn locate_override(&self, mistake: Mistake) -> (usize, Problem) {
        let place = self.files.iter().enumerate().rev().find_map(|(file, (_, stated))| {
            let mut tables =
                stated.overrides.iter().rev().filter(|table| table.scope == mistake.scope);
            Some((file, tables.find_map(|table| table.span_of(mistake.key))?))
        });
        self.locate(mistake.problem, place)
    }

    /// A problem with the index of its file. One without a place belongs to the file that was asked
    /// for.
    fn locate(&self, problem: Problem, place: Option<(usize, Range<usize>)>) -> (usize, Problem) {
        match place {
            Some((file, span)) => (file, problem.located(&self.files[file].0.text, Some(span))),
            None => (self.files.len() - 1, problem),
        }
    }

    fn report(&self, found: Vec<(usize, Problem)>) -> Result<(), StackError> {
        let Some(first) = found.iter().map(|(file, _)| *file).min() else { return Ok(()) };
        let problems = found
            .into_iter()
            .filter(|(file, _)| *file == first)
            .map(|(_, problem)| problem)
            .collect();
        Err(StackError { file: self.files[first].0.clone(), problems })
    }
}

/// Appends the ancestors of a file that are not in `files` yet, and then the file. `chain` holds
/// the files that extend it.
fn collect_ancestors_first(
    file: StackText,
    find_parent: &FindParent<'_>,
    chain: &mut Vec<StackText>,
    files: &mut Vec<(StackText, Stated)>,
) -> Result<(), StackError> {
    let stated =
        read_file(&file.text).map_err(|problems| StackError { file: file.clone(), problems })?;
    chain.push(file.clone());
    for (name, span) in &stated.extends {
        let refuse = |problem: Problem| {
            let problem = Problem { path: "extends".to_owned(), ..problem }
                .located(&file.text, Some(span.clone()));
            StackError { file: file.clone(), problems: vec![problem] }
        };
        let parent = find_parent(&file, name).map_err(|problem| refuse(*problem))?;
        if let Some(first) = chain.iter().position(|other| other.identity == parent.identity) {
            let names: Vec<&str> =
                chain[first..].iter().chain([&parent]).map(|file| file.name.as_str()).collect();
            let message =
                format!("stack files extend each other in a cycle: {}", names.join(" → "));
            return Err(refuse(
                Problem::new("", message).help(format!("remove `{name}` from `extends`")),
            ));
        }
        if files.iter().any(|(known, _)| known.identity == parent.identity) {
            continue;
        }
        if chain.len() >= DEPTH_MAX {
            let message = format!("more than {DEPTH_MAX} stack files extend each other in a chain");
            return Err(refuse(
                Problem::new("", message).help("merge some of them, or list them in one `extends`"),
            ));
        }
        collect_ancestors_first(parent, find_parent, chain, files)?;
    }
    chain.pop();
    files.push((file, stated));
    Ok(())
}

fn merge(files: &[(StackText, Stated)]) -> Configuration {
    let all = || files.iter().map(|(_, stated)| stated);
    let parameters: Settings = all()
        .flat_map(|stated| &stated.parameters)
        .map(|(name, (value, _))| (*name, *value))
        .collect();
    let mut configuration = Configuration::default().with_settings(&parameters);
    // `concurrency` was on by default in earlier releases, whose files set only its parameters.
    let tunes_limiter = |found: &Found| {
        !parameters.contains_key(LIMITER_SWITCH)
            && !found.contains_key(LIMITER_SWITCH)
            && found.keys().any(|name| name.starts_with("concurrency."))
    };
    configuration.concurrency.enabled |= all().any(|stated| tunes_limiter(&stated.parameters));
    for (position, stated) in all().enumerate() {
        for table in &stated.overrides {
            let switches = |other: &StatedOverride| other.settings.contains_key(LIMITER_SWITCH);
            let is_stated = all()
                .flat_map(|stated| &stated.overrides)
                .any(|other| other.scope == table.scope && switches(other));
            if tunes_limiter(&table.settings) && !is_stated {
                configuration.overrides =
                    configuration.overrides.with(&table.scope, LIMITER_SWITCH, Value::Switch(true));
            }
            for (name, (value, _)) in &table.settings {
                // An inherited override of all calls would leave a later file's own value without
                // any effect.
                let is_replaced = table.scope == Scope::ALL_CALLS
                    && all().skip(position + 1).any(|later| later.parameters.contains_key(name));
                if !is_replaced {
                    configuration.overrides =
                        configuration.overrides.with(&table.scope, name, *value);
                }
            }
        }
    }
    let mut systems: Vec<String> = Vec::new();
    for system in all().flat_map(|stated| &stated.systems) {
        if !systems.contains(system) {
            systems.push(system.clone());
        }
    }
    configuration.systems = systems.into();

    // The first route that fits decides, so a file's own come before those that it inherits.
    let mut routes = Vec::new();
    for route in all().rev().flat_map(|stated| &stated.alert_routes) {
        if !routes.contains(route) {
            routes.push(route.clone());
        }
    }
    configuration.alert_routes = routes.into();
    configuration
}
