//! The scenarios, stack configurations, campaigns and data parameters that are compiled into the
//! program. They are found by name, and unpacked to a temporary folder on first use.

use std::borrow::Cow;
use std::fs;
use std::io;
use std::path::{Path, PathBuf, is_separator};
use std::sync::{Mutex, PoisonError};

use hms_inputs::built_in::{self, FILES};
use hms_inputs::input_files::FileKind;
use hms_inputs::shell::quoted;
use hms_inputs::text_files::read_text;
use hms_lab::compare::paired;
use hms_machine::listed;
use hms_scenario::Problem;
use tempfile::TempDir;

use crate::failure::Failure;

listed! {
    /// What a built-in file is for. They are listed in this order.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Kind {
        /// A scenario.
        Scenario,
        /// A configuration of the stack.
        Stack,
        /// A campaign of `hms sweep`.
        Sweep,
        /// A campaign of `hms evolve`.
        Search,
        /// Parameters for synthetic data.
        Parameters,
    }
}

impl Kind {
    /// The name of this kind in messages.
    pub(crate) fn noun(self) -> &'static str {
        match self {
            Kind::Scenario => "scenario",
            Kind::Stack => "stack configuration",
            Kind::Sweep => "sweep campaign",
            Kind::Search => "optimization campaign",
            Kind::Parameters => "file of data parameters",
        }
    }

    /// The heading over a list of them.
    pub(crate) fn heading(self) -> &'static str {
        match self {
            Kind::Scenario => "Scenarios",
            Kind::Stack => "Stack configurations",
            Kind::Sweep => "Sweep campaigns",
            Kind::Search => "Optimization campaigns",
            Kind::Parameters => "Data parameters",
        }
    }

    /// The command that takes one of this name.
    pub(crate) fn usage(self, name: &str) -> String {
        match self {
            Kind::Scenario => format!("hms run {name}"),
            Kind::Stack => format!("hms run quickstart --stack {name}"),
            Kind::Sweep => format!("hms sweep {name}"),
            Kind::Search => format!("hms evolve {name}"),
            Kind::Parameters => {
                format!("hms dataset synth {name} --nodes 49 --days 365 --out {name}.csv")
            }
        }
    }
}

/// A built-in file that has a name.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BuiltIn {
    /// Its path from the root of the repository.
    pub(crate) path: &'static str,
    /// Its text.
    pub(crate) text: &'static str,
}

impl BuiltIn {
    /// Its name: that of the file without the extension.
    pub(crate) fn name(self) -> &'static str {
        let file = self.path.rsplit('/').next().unwrap_or(self.path);
        file.trim_suffix(".toml")
    }

    /// What it is for; `None` for data that scenarios refer to.
    fn kind(self) -> Option<Kind> {
        // The folder below `experiments` or `datasets` says it.
        match self.path.split('/').nth(1)? {
            _ if !self.path.ends_with(".toml") => None,
            "scenarios" => Some(Kind::Scenario),
            "stacks" => Some(Kind::Stack),
            // Only a search has genes.
            "campaigns" if self.text.lines().any(|line| line.starts_with("genes")) => {
                Some(Kind::Search)
            }
            "campaigns" => Some(Kind::Sweep),
            "parameters" => Some(Kind::Parameters),
            _ => None,
        }
    }

    /// Its description, or the first sentence of its comment.
    pub(crate) fn summary(self) -> String {
        let described =
            self.text.lines().find_map(|line| line.strip_circumfix("description = \"", '"'));
        if let Some(description) = described {
            return description.to_owned();
        }
        let comment: Vec<&str> =
            self.text.lines().map_while(|line| line.strip_prefix("# ")).collect();
        let comment = comment.join(" ");
        comment
            .split_once(". ")
            .map_or(comment.as_str(), |(sentence, _)| sentence)
            .trim_end_matches('.')
            .to_owned()
    }
}

/// The built-in files of a kind.
pub(crate) fn all(kind: Kind) -> impl Iterator<Item = BuiltIn> {
    FILES
        .iter()
        .map(|&(path, text)| BuiltIn { path, text })
        .filter(move |file| file.kind() == Some(kind))
}

/// The built-in file of this name.
pub(crate) fn by_name(kind: Kind, name: &str) -> Option<BuiltIn> {
    all(kind).find(|file| file.name() == name)
}

/// The built-in file at this path from the root of the repository.
pub(crate) fn by_path(path: &str) -> Option<BuiltIn> {
    FILES.iter().find(|(known, _)| *known == path).map(|&(path, text)| BuiltIn { path, text })
}

/// The file that an argument names. An existing file, or anything that looks like a path, is used
/// as it is. Any other name selects a built-in file, which is unpacked.
///
/// # Errors
/// [`Failure::Invalid`] with the known names, if it is neither.
pub fn find(kind: Kind, named: &Path) -> Result<PathBuf, Failure> {
    let name = named.to_string_lossy();
    let is_path =
        name.contains(is_separator) || named.extension().is_some_and(|ending| ending == "toml");
    if is_path || named.is_file() {
        return Ok(named.to_owned());
    }
    unpacked_by_name(kind, &name)
}

/// The built-in file of this name, unpacked.
///
/// # Errors
/// As [`find`].
pub(crate) fn unpacked_by_name(kind: Kind, name: &str) -> Result<PathBuf, Failure> {
    match by_name(kind, name) {
        Some(found) => Ok(unpacked()?.join(found.path)),
        None => Err(unknown(kind, name)),
    }
}

/// Like [`find`], but the argument may also be a folder.
///
/// # Errors
/// As [`find`].
pub(crate) fn find_or_folder(kind: Kind, named: &Path) -> Result<PathBuf, Failure> {
    if named.is_dir() { Ok(named.to_owned()) } else { find(kind, named) }
}

/// The stack file that an argument names: a file, a built-in name, or the folder of a search (its
/// best configuration).
///
/// # Errors
/// As [`find`], and if the search has chosen nothing yet.
pub fn stack(named: &Path) -> Result<PathBuf, Failure> {
    if !named.is_dir() {
        return find(Kind::Stack, named);
    }
    Ok(paired::stack_file(named)?)
}

/// The scenario file that the argument of a search names; `None` if it names a campaign. If a
/// built-in campaign and a built-in scenario share the name, `prefer_scenario` decides.
///
/// # Errors
/// As [`find`], and if it is a stack file.
pub fn scenario_to_optimize(
    named: &Path,
    prefer_scenario: bool,
) -> Result<Option<PathBuf>, Failure> {
    let name = named.to_string_lossy();
    let is_built_in = |kind: Kind| by_name(kind, &name).is_some();
    let scenario_wins = prefer_scenario && is_built_in(Kind::Scenario);
    let is_campaign = is_built_in(Kind::Sweep) || (is_built_in(Kind::Search) && !scenario_wins);
    if is_campaign && !named.is_file() {
        return Ok(None);
    }
    let file = find(Kind::Scenario, named)?;
    match read_text(&file).map(|text| FileKind::of(&text)) {
        Ok(FileKind::Scenario) => Ok(Some(file)),
        Ok(FileKind::Stack) => Err(Failure::Invalid(format!(
            "{name} is a stack configuration. Name the scenario first: hms evolve SCENARIO --from \
             {}",
            quoted(named)
        ))),
        // The reader of campaigns reports a file that cannot be read.
        Ok(FileKind::Campaign | FileKind::Evolution) | Err(_) => Ok(None),
    }
}

/// The built-in metrics that an argument names, unpacked; `None` if it is something else.
///
/// # Errors
/// [`Failure::Failed`] if they cannot be unpacked.
pub(crate) fn metrics(named: &Path) -> Result<Option<PathBuf>, Failure> {
    let path = format!("experiments/metrics/{}.txt", named.display());
    let found = by_path(&path).filter(|_| !named.exists());
    found.map(|found| Ok(unpacked()?.join(found.path))).transpose()
}

/// The folder of the built-in presets.
///
/// # Errors
/// [`Failure::Failed`] if it cannot be unpacked.
pub(crate) fn presets() -> Result<PathBuf, Failure> {
    Ok(unpacked()?.join("experiments/stacks"))
}

/// A file as a word of a command line: the name of a built-in one, or the path of another.
pub(crate) fn argument(path: &Path) -> String {
    let root = root();
    let inside =
        root.as_deref().and_then(|root| path.strip_prefix(root).ok()).and_then(Path::to_str);
    if let Some(found) = inside.and_then(|inside| by_path(&normal(inside))) {
        return quoted(found.name());
    }
    // Through a link, `..` may lead somewhere else.
    let short = path.to_str().map(normal).filter(|short| Path::new(short).is_file());
    short.map_or_else(|| quoted(path), quoted)
}

/// The error for a name that is not built in. It suggests the nearest name and lists all others.
pub(crate) fn unknown(kind: Kind, name: &str) -> Failure {
    let names: Vec<&str> = all(kind).map(BuiltIn::name).collect();
    let noun = kind.noun();
    let nearest = Problem::new("", "").nearest(name, names.iter().copied()).nearest;
    let meant = nearest.map_or_else(String::new, |nearest| format!(": did you mean `{nearest}`?"));
    // From the end, so that the other kind of campaign comes before a scenario of the same name.
    let other = Kind::ALL.into_iter().rev().find(|other| by_name(*other, name).is_some());
    let other = other.map_or_else(String::new, |other| {
        format!("\nThe {} of that name: {}", other.noun(), other.usage(name))
    });
    Failure::Invalid(format!(
        "`{name}` is neither a file nor a built-in {noun}{meant}{other}\nBuilt in: {}\n`hms init \
         --list` describes each of them.",
        names.join(", ")
    ))
}

/// Where the built-in files are unpacked, once one is used.
static UNPACKED: Mutex<Option<(TempDir, PathBuf)>> = Mutex::new(None);

/// Removes the unpacked files when it is dropped, at the end of the program.
pub struct Cleanup;

impl Drop for Cleanup {
    fn drop(&mut self) {
        drop(UNPACKED.lock().unwrap_or_else(PoisonError::into_inner).take());
    }
}

/// The folder with the unpacked files, if there is one.
fn root() -> Option<PathBuf> {
    UNPACKED.lock().unwrap_or_else(PoisonError::into_inner).as_ref().map(|(_, root)| root.clone())
}

/// A folder with the built-in files in the repository's layout, so that their relative paths
/// resolve.
fn unpacked() -> Result<PathBuf, Failure> {
    let mut kept = UNPACKED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, root)) = kept.as_ref() {
        return Ok(root.clone());
    }
    let unpacked = unpack().map_err(|error| {
        let folder = std::env::temp_dir();
        Failure::Failed(format!(
            "cannot unpack the built-in files into {}: {error}. Name another folder for temporary \
             files in TMPDIR",
            folder.display()
        ))
    })?;
    Ok(kept.insert(unpacked).1.clone())
}

fn unpack() -> io::Result<(TempDir, PathBuf)> {
    let folder = tempfile::Builder::new().prefix("hms-").tempdir()?;
    let root = folder.path().canonicalize()?;
    let place = |path: &str| -> io::Result<PathBuf> {
        let place = root.join(path);
        fs::create_dir_all(place.parent().unwrap_or(&root))?;
        Ok(place)
    };
    built_in::unpack(&root)?;
    // Data that the user has imported are in the working folder, which takes the place of the
    // repository's.
    for (path, text) in FILES {
        for own in references(text)
            .map(|name| target(path, name))
            .filter(|referenced| by_path(referenced).is_none())
        {
            if Path::new(&own).is_file() {
                fs::copy(&own, place(&own)?)?;
            }
        }
    }
    Ok((folder, root))
}

/// The texts in quotes that may name another file.
pub(crate) fn references(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    let quoted = lines.flat_map(|line| line.split('"').skip(1).step_by(2));
    quoted.filter(|name| {
        !name.contains(' ')
            && [".toml", ".csv", ".txt", ".rhai"].iter().any(|ending| name.ends_with(ending))
    })
}

/// The path from the root of the repository of a file that the one at `path` refers to.
pub(crate) fn target(path: &str, name: &str) -> String {
    let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
    normal(&format!("{folder}/{name}"))
}

/// A path without `.` and `..`, as far as it does not lead out of its root.
fn normal(path: &str) -> String {
    let mut parts: Vec<&str> = Vec::new();
    for part in path.split('/') {
        match part {
            "." => {}
            ".." if parts.last().is_some_and(|last| *last != "..") => _ = parts.pop(),
            part => parts.push(part),
        }
    }
    parts.join("/")
}

/// A text for the user: unpacked files are shown by their paths in the repository.
pub fn readable(text: &str) -> Cow<'_, str> {
    match root() {
        Some(root) => relative_to(&root, text),
        None => Cow::Borrowed(text),
    }
}

fn relative_to<'a>(root: &Path, text: &'a str) -> Cow<'a, str> {
    let root = format!("{}/", root.display());
    if !text.contains(&root) {
        return Cow::Borrowed(text);
    }
    let mut parts = text.split(&root);
    let mut shown = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part
            .find(|letter: char| !letter.is_ascii_alphanumeric() && !"/._-".contains(letter))
            .unwrap_or(part.len());
        shown += &normal(&part[..end]);
        shown += &part[end..];
    }
    Cow::Owned(shown)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_built_in_file_has_a_name_of_its_own_and_says_what_it_is() {
        for kind in Kind::ALL {
            let mut names: Vec<&str> = all(kind).map(BuiltIn::name).collect();
            let count = names.len();
            names.sort_unstable();
            names.dedup();
            assert!(count > 0 && names.len() == count, "{kind:?}: {names:?}");
            for file in all(kind) {
                assert!(file.summary().len() > 20, "{}: `{}`", file.path, file.summary());
            }
        }
    }

    #[test]
    fn files_that_built_in_ones_refer_to_are_built_in_too_or_imported_by_the_user() {
        for (path, text) in FILES {
            for found in references(text).map(|name| target(path, name)) {
                assert!(
                    by_path(&found).is_some() || found.starts_with("results/"),
                    "{path} refers to {found}"
                );
            }
        }
        assert!(by_path("datasets/synthetic/rtt-5-regions.csv").is_some());
    }

    #[test]
    fn an_unpacked_file_is_shown_by_its_path_in_the_repository() {
        let text = "cannot read /tmp/hms-x/experiments/scenarios/../../results/a.csv: gone \
            (/tmp/hms-x/experiments/stacks/off.toml:2)";
        let shown = relative_to(Path::new("/tmp/hms-x"), text);
        assert_eq!(shown, "cannot read results/a.csv: gone (experiments/stacks/off.toml:2)");
        assert_eq!(relative_to(Path::new("/tmp/hms-y"), text), text);
    }

    #[test]
    fn a_name_that_does_not_exist_is_refused_with_the_nearest_and_all_others() {
        let message = find(Kind::Scenario, Path::new("quikstart")).unwrap_err().to_string();
        for part in ["did you mean `quickstart`?", "lan-3-zones", "hms init --list"] {
            assert!(message.contains(part), "no `{part}` in:\n{message}");
        }
        let message = find(Kind::Sweep, Path::new("quickstart")).unwrap_err().to_string();
        assert!(
            message.contains("The optimization campaign of that name: hms evolve quickstart"),
            "{message}"
        );
    }

    #[test]
    fn what_looks_like_a_path_is_never_a_built_in_name() {
        for path in ["quickstart.toml", "./quickstart", "stacks/envoy"] {
            assert_eq!(find(Kind::Scenario, Path::new(path)).unwrap(), Path::new(path));
        }
    }
}
