//! Where presets come from: files of stack configurations, alone or in a folder.

use std::fs;
use std::path::{Path, PathBuf};

use hms_inputs::input_files::{InputError, check_overrides, read_stack};
use hms_scenario::model::Scenario;
use hms_stack::Configuration;
use thiserror::Error;

use super::{DEFAULT, OFF, Preset};

/// Where presets lie in a repository.
const FOLDER: &str = "experiments/stacks";

/// Why there are no presets to run.
#[derive(Debug, Error)]
pub enum PresetError {
    /// A file or folder cannot be read, or a stack configuration is wrong.
    #[error(transparent)]
    Input(#[from] InputError),
    /// A folder without presets.
    #[error("{} holds no stack files (*.toml): name another folder with --stacks DIR, or files with --stack FILE", path.display())]
    Empty {
        /// The folder.
        path: PathBuf,
    },
    /// No folder above the scenario has presets.
    #[error("no folder above {} holds {FOLDER}: name one with --stacks DIR, or files with --stack FILE", path.display())]
    NoFolder {
        /// The scenario.
        path: PathBuf,
    },
    /// Two files have one name, or one of ours.
    #[error("two presets are called `{name}`: rename {}", path.display())]
    Twice {
        /// The name.
        name: String,
        /// The later file.
        path: PathBuf,
    },
}

/// The folder of presets of the repository in which a file lies.
///
/// # Errors
/// [`PresetError::NoFolder`], or [`PresetError::Input`] if the file is not there.
pub fn find_folder(scenario: &Path) -> Result<PathBuf, PresetError> {
    let whole = fs::canonicalize(scenario)
        .map_err(|source| InputError::Read { path: scenario.to_owned(), source })?;
    let found = whole.ancestors().map(|above| above.join(FOLDER)).find(|folder| folder.is_dir());
    found.ok_or_else(|| PresetError::NoFolder { path: scenario.to_owned() })
}

/// Every preset of a folder, by name. A file that is equal to our default is left out.
pub fn load_folder(folder: &Path) -> Result<Vec<Preset>, PresetError> {
    let read = |source| InputError::Read { path: folder.to_owned(), source };
    let entries =
        fs::read_dir(folder).map_err(read)?.collect::<Result<Vec<_>, _>>().map_err(read)?;
    let mut paths: Vec<PathBuf> = entries.into_iter().map(|entry| entry.path()).collect();
    paths.retain(|path| path.extension().is_some_and(|ending| ending == "toml"));
    paths.sort();
    if paths.is_empty() {
        return Err(PresetError::Empty { path: folder.to_owned() });
    }
    let mut presets = paths.iter().map(|path| load_file(path)).collect::<Result<Vec<_>, _>>()?;
    // The default and the stack switched off are in every comparison already, and `full` is no
    // other system.
    presets.retain(|preset| {
        let is_full = preset.name == "full" && preset.stack.optimizer.enabled;
        preset.stack != Configuration::default()
            && preset.stack != super::switched_off()
            && !is_full
    });
    // The folder of an older release has these two under our names, with the values of that
    // release.
    for preset in presets.iter_mut().filter(|preset| [DEFAULT, OFF].contains(&preset.name.as_str()))
    {
        preset.name += ".toml";
    }
    unique(presets)
}

/// The presets of these files, in their order.
pub fn load_files(paths: &[PathBuf]) -> Result<Vec<Preset>, PresetError> {
    unique(paths.iter().map(|path| load_file(path)).collect::<Result<_, _>>()?)
}

/// The same presets, if no two have one name and none has one of ours.
///
/// # Errors
/// [`PresetError::Twice`].
pub fn unique(presets: Vec<Preset>) -> Result<Vec<Preset>, PresetError> {
    for (place, preset) in presets.iter().enumerate() {
        let taken = presets[..place].iter().any(|other| other.name == preset.name);
        if taken || [DEFAULT, OFF].contains(&preset.name.as_str()) {
            return Err(PresetError::Twice {
                name: preset.name.clone(),
                path: preset.path.clone().unwrap_or_default(),
            });
        }
    }
    Ok(presets)
}

/// Checks the overrides of presets against a scenario.
///
/// # Errors
/// [`InputError::Wrong`] for the first preset with a mistake.
pub fn check(presets: &[Preset], scenario: &Scenario) -> Result<(), InputError> {
    presets
        .iter()
        .try_for_each(|preset| check_overrides(scenario, &preset.stack, preset.path.as_deref()))
}

fn load_file(path: &Path) -> Result<Preset, PresetError> {
    let name =
        path.file_stem().map_or_else(String::new, |name| name.to_string_lossy().into_owned());
    Ok(Preset { name, path: Some(path.to_owned()), stack: read_stack(path)? })
}
