//! Files that users write: reads them, says what kind of file each is, and what is wrong with it.

mod scenario;
mod stack;

use std::io;
use std::path::{Path, PathBuf};

use hms_machine::listed;
use hms_scenario::{Problem, render_all};
use hms_stack::Configuration;
use thiserror::Error;

use crate::files::FileError;
use crate::parameters::parameters;
use crate::text_files::read_text;

pub use scenario::ScenarioSource;
pub use stack::{
    StackSource, built_in_stacks, check_overrides, parse_stack, read_stack, read_stack_text,
    set_from, stack_text_at,
};

/// Why a file cannot be used.
#[derive(Debug, Error)]
pub enum InputError {
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// What the operating system says.
        source: io::Error,
    },
    /// Its text, or an override of it, is wrong.
    #[error("{}", render_all(problems, file, text).trim_end())]
    Wrong {
        /// Name of the file.
        file: String,
        /// Its text, as far as overrides were applied.
        text: String,
        /// What is wrong, and how to correct it.
        problems: Vec<Problem>,
    },
}

impl InputError {
    /// The error for problems in the text of a file.
    pub fn wrong(file: &str, text: &str) -> impl FnOnce(Vec<Problem>) -> InputError + use<> {
        let (file, text) = (file.to_owned(), text.to_owned());
        move |problems| InputError::Wrong { file, text, problems }
    }
}

/// The text of a TOML file, see [`read_text`].
///
/// # Errors
/// [`InputError::Read`].
pub fn read(path: &Path) -> Result<String, InputError> {
    if path.to_string_lossy().ends_with(hms_trial::SCRIPT_ENDING) {
        let fix = format!("it is a script: name a stack file that has script.file = {path:?}");
        return Err(InputError::Read { path: path.to_owned(), source: io::Error::other(fix) });
    }
    read_any(path)
}

fn read_any(path: &Path) -> Result<String, InputError> {
    read_text(path).map_err(|FileError { path, source, .. }| InputError::Read { path, source })
}

listed! {
    /// Recognises the kind of a file by its content.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum FileKind {
        /// A scenario; also what cannot be recognised.
        Scenario = "scenario",
        /// A stack configuration.
        Stack = "stack configuration",
        /// A campaign of `hms sweep`.
        Campaign = "campaign",
        /// An optimization campaign.
        Evolution = "optimization campaign",
    }
}

impl FileKind {
    /// The kind of a file with this text. Its tables decide: some occur in one kind only. A broken
    /// file must be recognised as well, so the text is read line by line.
    pub fn of(text: &str) -> FileKind {
        let heads = text.lines().filter_map(|line| line.trim_start().strip_prefix('['));
        let heads = heads
            .map(|rest| rest.trim_start_matches('[').split([']', '.', ' ']).next().unwrap_or(""));
        // `health.timeout = "1s"` belongs to a table, too, before the first one begins.
        let dotted = text.lines().take_while(|line| !line.trim_start().starts_with('['));
        let dotted = dotted
            .filter_map(|line| line.split_once('=')?.0.split_once('.'))
            .map(|(head, _)| head.trim());
        let heads: Vec<&str> = heads.chain(dotted).collect();
        let any = |names: &[&str]| heads.iter().any(|head| names.contains(head));
        let keys = text.lines().filter_map(|line| line.split_once('=')).map(|(key, _)| key.trim());
        let campaign =
            keys.clone().any(|key| ["scenario", "scenarios", "replicates"].contains(&key));
        let scenario = any(&[
            "cluster", "network", "service", "load", "fault", "run", "swarm", "episodes", "slo",
        ]);
        match scenario {
            true => FileKind::Scenario,
            false if any(&["search", "islands"]) || keys.clone().any(|key| key == "genes") => {
                FileKind::Evolution
            }
            false if campaign || any(&["axes", "case", "set"]) => FileKind::Campaign,
            false
                if any(&["override", "script"])
                    || keys.clone().any(|key| ["extends", "system", "script"].contains(&key)) =>
            {
                FileKind::Stack
            }
            false if components().iter().any(|component| heads.contains(component)) => {
                FileKind::Stack
            }
            false => FileKind::Scenario,
        }
    }
}

/// The tables of a stack file: one for each component.
fn components() -> Vec<&'static str> {
    let names = parameters(&Configuration::default()).into_iter().map(|(tunable, _)| tunable.name);
    names.map(|name| name.split_once('.').map_or(name, |(component, _)| component)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kind_of_a_file_is_recognised_by_its_tables() {
        assert_eq!(FileKind::of("version = 1\n[health]\ntimeout = \"1s\""), FileKind::Stack);
        assert_eq!(FileKind::of("# one component\n[breaker]\nconsecutive = 1"), FileKind::Stack);
        assert_eq!(FileKind::of("# one value\nhealth.timeout = \"1s\""), FileKind::Stack);
        assert_eq!(
            FileKind::of("[cluster]\nnodes = 3\n[[fault]]\nkind = \"crash\""),
            FileKind::Scenario
        );
        assert_eq!(FileKind::of("[cluster.host]\ncores = 3"), FileKind::Scenario);
        assert_eq!(
            FileKind::of("scenario = \"a.toml\"\n[axes]\n\"stack.health.timeout\" = [\"1s\"]"),
            FileKind::Campaign
        );
        assert_eq!(
            FileKind::of("scenarios = [\"a.toml\"]\ngenes = [\"health\"]"),
            FileKind::Evolution
        );
        assert_eq!(
            FileKind::of("genes = [\n\"health\"]\n[seeds]\nmost = 4\n[search]"),
            FileKind::Evolution
        );
        assert_eq!(FileKind::of("extends = \"istio\""), FileKind::Stack);
        assert_eq!(FileKind::of("[[override]]\nservice = \"db\"\nreplicas = 3"), FileKind::Stack);
        assert_eq!(FileKind::of(""), FileKind::Scenario);
    }
}
