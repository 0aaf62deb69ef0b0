//! Recent runs: what they were made of, so that they can be had again after a restart.
//!
//! The same scenario, stack and seed give the same run, so the inputs are all that has to be kept.

use std::path::{Path, PathBuf};

use hms_inputs::{InputError, Inputs, SideFile, Texts, detail_from_name, detail_name};
use hms_machine::Seed;
use serde::{Deserialize, Serialize};

use super::run::RunView;

/// A run that can be had again.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Recent {
    /// Its name in lists. A folder of searches has none, since Results lists these.
    pub title: String,
    /// What it showed, in a few words.
    pub figures: String,
    /// Where it comes from.
    pub source: Source,
    /// The name of the settings of a run.
    #[serde(default)]
    pub configuration: Option<String>,
}

/// Where a run comes from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Source {
    /// A results folder. The page Results lists those of searches.
    Folder(PathBuf),
    /// Its inputs.
    Inputs {
        /// The scenario.
        scenario: String,
        /// The stack configuration.
        stack: String,
        /// Names and contents of the files that the scenario refers to.
        files: Vec<(String, String)>,
        /// The seed.
        seed: u64,
        /// How much is recorded.
        detail: String,
    },
}

/// The number of runs that are listed.
pub const RECENT_MAX: usize = 12;

/// Runs with longer inputs, in bytes, are not kept: replayed data sets can be large, and the list
/// is stored every few seconds.
const BYTES_MAX: usize = 200_000;

impl Recent {
    /// How to have a run again. None for a fork, which needs its original as well, and for very
    /// long inputs.
    pub fn of(run: &RunView) -> Option<Recent> {
        if run.forked.is_some() {
            return None;
        }
        let inputs = &run.chronicle.inputs;
        let source = match &run.folder {
            Some(folder) => Source::Folder(folder.clone()),
            None => Source::Inputs {
                scenario: inputs.scenario_text().to_owned(),
                stack: inputs.stack_text().to_owned(),
                files: inputs
                    .files()
                    .iter()
                    .map(|file| (file.name.clone(), file.content.clone()))
                    .collect(),
                seed: inputs.seed().0,
                detail: detail_name(inputs.detail()).to_owned(),
            },
        };
        let errors = &run.figures[0].value;
        let recent = Recent {
            title: run.label.clone(),
            figures: format!("error rate {errors}"),
            source,
            configuration: Some(run.configuration.clone()),
        };
        (recent.bytes() <= BYTES_MAX).then_some(recent)
    }

    /// How to open a folder or file again, wherever the app starts next time.
    pub fn of_path(path: &Path, title: String, figures: String) -> Option<Recent> {
        let source = Source::Folder(std::path::absolute(path).ok()?);
        Some(Recent { title, figures, source, configuration: None })
    }

    /// Whether it is a sweep.
    pub fn is_sweep(&self) -> bool {
        self.figures == "experiment"
    }

    fn bytes(&self) -> usize {
        match &self.source {
            Source::Folder(_) => 0,
            Source::Inputs { scenario, stack, files, .. } => {
                scenario.len()
                    + stack.len()
                    + files.iter().map(|(_, content)| content.len()).sum::<usize>()
            }
        }
    }
}

impl Source {
    /// The inputs of a run that is in no folder.
    ///
    /// # Errors
    /// [`InputError`], if this version does not accept them any more.
    pub fn inputs(&self) -> Option<Result<Inputs, InputError>> {
        let Source::Inputs { scenario, stack, files, seed, detail } = self else { return None };
        let files = files
            .iter()
            .map(|(name, content)| SideFile { name: name.clone(), content: content.clone() });
        let texts =
            Texts { scenario: scenario.clone(), files: files.collect(), stack: stack.clone() };
        Some(Inputs::from_texts(texts, Seed(*seed), detail_from_name(detail).unwrap_or_default()))
    }
}

/// Puts a run at the head of the list. One that is there already moves up.
pub fn remember(list: &mut Vec<Recent>, recent: Recent) {
    list.retain(|known| known.source != recent.source);
    list.insert(0, recent);
    if list.len() > RECENT_MAX {
        // A single run is sooner made again than a search is found.
        let oldest_run =
            list.iter().rposition(|known| matches!(known.source, Source::Inputs { .. }));
        list.remove(oldest_run.filter(|position| *position > 0).unwrap_or(RECENT_MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::RunId;
    use crate::view::fixture::chronicle;
    use crate::view::run::Origin;

    #[test]
    fn a_run_of_the_list_comes_out_as_it_was() {
        let run = RunView::new(
            RunId(1),
            Origin::default(),
            chronicle("version = 1\n[health]\nheartbeat = \"333ms\"\n", 7),
        );
        let recent = Recent::of(&run).unwrap();
        let inputs = recent.source.inputs().unwrap().unwrap();
        assert_eq!(inputs.trial().run().unwrap().hash.to_string(), run.chronicle.hash);
    }

    #[test]
    fn the_list_is_short_and_has_each_run_once() {
        let recent = |name: usize| Recent {
            configuration: None,
            title: name.to_string(),
            figures: String::new(),
            source: Source::Folder(PathBuf::from(name.to_string())),
        };
        let mut list = Vec::new();
        (0..20).chain([15]).for_each(|name| remember(&mut list, recent(name)));
        assert_eq!(
            (list.len(), list[0].title.as_str(), list[1].title.as_str()),
            (RECENT_MAX, "15", "19")
        );
    }
}
