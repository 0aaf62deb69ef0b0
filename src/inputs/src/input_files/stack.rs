//! Finds stack files by path or built-in name, and reads them with all that they extend.

use std::fs;
use std::path::{Path, PathBuf, is_separator};

use hms_scenario::Problem;
use hms_scenario::model::Scenario;
use hms_stack::Configuration;
use hms_trial::{SCRIPT_ENDING, StackError, StackFiles, StackText, settings};

use super::{InputError, read, read_any};
use crate::built_in::FILES;

/// Where the built-in stacks stand among the built-in files.
const BUILT_IN_FOLDER: &str = "experiments/stacks/";

/// The identity of a built-in stack begins with this, and that of a file is its absolute path.
const BUILT_IN: &str = "built-in:";

/// Where a stack comes from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StackSource {
    /// A file.
    File(PathBuf),
    /// A built-in stack of this name.
    BuiltIn(&'static str),
}

impl StackSource {
    /// The stack that `name` stands for in a file of `folder`: a path relative to that folder, or a
    /// built-in name.
    ///
    /// # Errors
    /// A problem without a place, if it is neither.
    pub fn named(folder: &Path, name: &str) -> Result<StackSource, Box<Problem>> {
        let path = folder.join(name);
        if is_path(name) {
            return Ok(StackSource::File(path));
        }
        // A built-in name comes first, because `nginx` or `envoy` may well be a program in that
        // folder.
        match built_in_stacks().find(|(known, _)| *known == name) {
            Some((name, _)) => Ok(StackSource::BuiltIn(name)),
            None if path.is_file() => Ok(StackSource::File(path)),
            None => {
                let names: Vec<&str> = built_in_stacks().map(|(name, _)| name).collect();
                let problem = Problem::new(
                    "stack",
                    format!("`{name}` is neither a file nor a built-in stack"),
                )
                .expected(format!("a path relative to this file, or one of {}", names.join(", ")));
                Err(Box::new(problem.nearest(name, names)))
            }
        }
    }

    /// The stack that the key `stack` names at the top of the scenario or campaign `file` with this
    /// `text`.
    ///
    /// # Errors
    /// [`InputError::Wrong`] at that key.
    pub fn named_in(file: &Path, text: &str, name: &str) -> Result<StackSource, InputError> {
        StackSource::named(file.parent().unwrap_or(Path::new("")), name).map_err(|problem| {
            let span = toml::de::DeTable::parse(text)
                .ok()
                .and_then(|root| root.get_ref().get("stack").map(toml::Spanned::span));
            InputError::wrong(&file.display().to_string(), text)(vec![problem.located(text, span)])
        })
    }

    /// What stands for it on a command line: the path, or the built-in name.
    pub fn argument(&self) -> &Path {
        match self {
            StackSource::File(path) => path,
            StackSource::BuiltIn(name) => Path::new(name),
        }
    }

    /// Its own text, without what it extends.
    ///
    /// # Errors
    /// [`InputError::Read`].
    pub fn text(&self) -> Result<StackText, InputError> {
        match self {
            StackSource::File(path) => Ok(stack_text_at(path, read(path)?)),
            StackSource::BuiltIn(name) => {
                let missing = || InputError::Read {
                    path: name.into(),
                    source: std::io::ErrorKind::NotFound.into(),
                };
                let mut files = FILES.iter();
                let (path, text) = files
                    .find(|(path, _)| built_in_name(path) == Some(name))
                    .ok_or_else(missing)?;
                Ok(StackText {
                    name: (*path).to_owned(),
                    identity: format!("{BUILT_IN}{name}"),
                    text: (*text).to_owned(),
                })
            }
        }
    }

    /// Reads it with all that it extends.
    pub fn read(&self) -> Result<StackFiles, InputError> {
        read_stack_text(self.text()?)
    }
}

impl From<StackError> for InputError {
    fn from(StackError { file, problems }: StackError) -> InputError {
        InputError::Wrong { file: file.name, text: file.text, problems }
    }
}

/// The stack configuration of a file.
pub fn read_stack(path: &Path) -> Result<Configuration, InputError> {
    Ok(StackSource::File(path.to_owned()).read()?.configuration().clone())
}

/// The stack configuration that a text says, as the content of `file`.
///
/// # Errors
/// [`InputError::Wrong`].
pub fn parse_stack(file: &str, text: &str) -> Result<Configuration, InputError> {
    Ok(read_stack_text(stack_text_at(Path::new(file), text.to_owned()))?.configuration().clone())
}

/// The name and the text of every built-in stack.
pub fn built_in_stacks() -> impl Iterator<Item = (&'static str, &'static str)> {
    FILES.iter().filter_map(|(path, text)| Some((built_in_name(path)?, *text)))
}

/// The name of a built-in file, if it is a stack. Its subfolder is no part of it.
fn built_in_name(path: &str) -> Option<&str> {
    path.strip_circumfix(BUILT_IN_FOLDER, ".toml")?.rsplit('/').next()
}

/// A text as the content of the file at `path`, which need not exist. Paths in it are relative to
/// the folder of that file.
pub fn stack_text_at(path: &Path, text: String) -> StackText {
    let identity = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    StackText { name: path.display().to_string(), identity: identity.display().to_string(), text }
}

/// Reads a stack's text with all that it extends.
///
/// # Errors
/// [`InputError::Wrong`], for the file in which the mistake is.
pub fn read_stack_text(text: StackText) -> Result<StackFiles, InputError> {
    Ok(StackFiles::read(text, &find_parent)?)
}

/// Checks the overrides of a stack against a scenario. `path` is the file from which it was read,
/// for the place of a mistake.
///
/// # Errors
/// [`InputError::Wrong`].
pub fn check_overrides(
    scenario: &Scenario,
    stack: &Configuration,
    path: Option<&Path>,
) -> Result<(), InputError> {
    let Err(problems) = settings::check(scenario, stack) else { return Ok(()) };
    if let Some(files) = path.and_then(|path| StackSource::File(path.to_owned()).read().ok()) {
        files.check(scenario)?;
    }
    let file = path.map_or_else(|| "stack".to_owned(), |path| path.display().to_string());
    Err(InputError::Wrong { file, text: String::new(), problems })
}

/// Prepares keys and values that are set from outside a stack file. A script among them is relative to
/// `folder`, and succeeds that of the file as it would under `extends`.
pub fn set_from(folder: &Path, mut overrides: Vec<(String, String)>) -> Vec<(String, String)> {
    if let Some((_, value)) = overrides.iter_mut().rfind(|(key, _)| key == hms_stack::script::FILE)
    {
        let parsed = value.parse::<toml::Value>().ok();
        let path = folder.join(parsed.as_ref().and_then(toml::Value::as_str).unwrap_or(value));
        let path = std::path::absolute(&path).unwrap_or(path);
        *value = toml::Value::from(path.display().to_string()).to_string();

        for (key, _) in &mut overrides {
            if let Some(name) = key.strip_prefix(hms_stack::script::PREFIX) {
                *key =
                    format!("{}{}.{name}", hms_stack::script::PREFIX, hms_trial::SCRIPT_SUCCESSOR);
            }
        }
    }
    overrides
}

pub(super) fn is_path(name: &str) -> bool {
    name.contains(is_separator)
        || name.ends_with(SCRIPT_ENDING)
        || Path::new(name).extension().is_some_and(|ending| ending == "toml")
}

fn find_parent(child: &StackText, name: &str) -> Result<StackText, Box<Problem>> {
    let source = if child.identity.starts_with(BUILT_IN) {
        // The script and the neighbours of a built-in stack are built in, too.
        let script = format!("experiments/{}", name.trim_start_matches("../"));
        if let Some((path, text)) = FILES.iter().find(|(path, _)| *path == script) {
            return Ok(stack_text_at(Path::new(path), (*text).to_owned()));
        }
        StackSource::named(Path::new(BUILT_IN_FOLDER), name.trim_suffix(".toml"))?
    } else {
        StackSource::named(Path::new(&child.identity).parent().unwrap_or(Path::new("")), name)?
    };
    let text = match &source {
        StackSource::File(path) => read_any(path).map(|text| stack_text_at(path, text)),
        StackSource::BuiltIn(_) => source.text(),
    };
    let mut parent = text.map_err(|error| {
        let help = "a path is relative to the file that names it; a built-in stack is named \
            without `.toml`";
        Box::new(Problem::new("extends", error.to_string()).help(help))
    })?;
    if matches!(source, StackSource::File(_)) {
        // Messages show the path as the user would type it, not the absolute one.
        parent.name = Path::new(&child.name).with_file_name(name).display().to_string();
    }
    Ok(parent)
}
