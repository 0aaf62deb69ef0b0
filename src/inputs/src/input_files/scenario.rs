//! Finds the scenario that a campaign names, by path or built-in name, and the files that it names.

use std::path::{Path, PathBuf};

use hms_scenario::Problem;

use super::stack::is_path;
use super::{InputError, StackSource, read};
use crate::built_in::FILES;
use crate::side_file;

/// Where the built-in scenarios stand among the built-in files.
const BUILT_IN_FOLDER: &str = "experiments/scenarios/";

/// Where a scenario comes from.
#[derive(Clone, Debug)]
pub struct ScenarioSource {
    /// What stands for it on a command line: the path, or the built-in name.
    pub argument: PathBuf,
    /// The text of a built-in one.
    built_in: Option<&'static str>,
}

impl ScenarioSource {
    /// A file.
    pub fn file(path: &Path) -> ScenarioSource {
        ScenarioSource { argument: path.to_owned(), built_in: None }
    }

    /// The scenario that `name` stands for in the campaign `file` with this `text`: a path relative to
    /// that file, or else a built-in name.
    ///
    /// # Errors
    /// [`InputError::Wrong`] at that name, if it is neither.
    pub fn named_in(file: &Path, text: &str, name: &str) -> Result<ScenarioSource, InputError> {
        let path = file.parent().unwrap_or(Path::new("")).join(name);
        if is_path(name) || path.is_file() {
            return Ok(ScenarioSource::file(&path));
        }
        if let Some((_, text)) = built_in_scenarios().find(|(known, _)| *known == name) {
            return Ok(ScenarioSource { argument: name.into(), built_in: Some(text) });
        }

        let names = Vec::from_iter(built_in_scenarios().map(|(name, _)| name));
        let place =
            ['"', '\''].iter().find_map(|quote| text.find(&format!("{quote}{name}{quote}")));
        let problem =
            Problem::new("scenario", format!("`{name}` is neither a file nor a built-in scenario"))
                .expected(format!("a path relative to this file, or one of {}", names.join(", ")))
                .nearest(name, names)
                .located(text, place.map(|start| start..start + name.len() + 2));
        Err(InputError::wrong(&file.display().to_string(), text)(vec![problem]))
    }

    /// Its text.
    ///
    /// # Errors
    /// [`InputError::Read`].
    pub fn text(&self) -> Result<String, InputError> {
        self.built_in.map_or_else(|| read(&self.argument), |text| Ok(text.to_owned()))
    }

    /// The folder that its paths are relative to.
    pub fn folder(&self) -> &Path {
        self.argument.parent().unwrap_or(Path::new(""))
    }

    /// The text of a file that it names.
    ///
    /// # Errors
    /// Why that cannot be read.
    pub fn side_file(&self, name: &str) -> Result<String, String> {
        let from_root = name.strip_prefix("../../").filter(|_| self.built_in.is_some());
        let Some(path) = from_root else { return side_file(self.folder(), name) };
        match FILES.iter().find(|(known, _)| *known == path) {
            Some((_, text)) => Ok((*text).to_owned()),
            // Data that the user has imported are in the working folder.
            None => side_file(Path::new(""), path),
        }
    }

    /// The stack that its `text` names.
    ///
    /// # Errors
    /// As [`StackSource::named_in`].
    pub fn stack(&self, text: &str, name: &str) -> Result<StackSource, InputError> {
        let neighbour = name.strip_circumfix("../stacks/", ".toml");
        let neighbour = neighbour.and_then(|path| path.rsplit('/').next());
        let name = neighbour.filter(|_| self.built_in.is_some()).unwrap_or(name);
        StackSource::named_in(&self.argument, text, name)
    }
}

/// The name and the text of every built-in scenario.
fn built_in_scenarios() -> impl Iterator<Item = (&'static str, &'static str)> {
    FILES.iter().filter_map(|(path, text)| {
        Some((path.strip_circumfix(BUILT_IN_FOLDER, ".toml")?.rsplit('/').next()?, *text))
    })
}
