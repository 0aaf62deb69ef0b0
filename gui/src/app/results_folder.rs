//! The folder into which the app writes by itself: imports, scripts, searches and experiments.

use std::path::PathBuf;

use hms_inputs::Inputs;
use hms_results::{ResultsError, SCENARIO, STACK};

use super::App;
use super::trials::MISTAKES;
use crate::command::{Command, ExperimentAction, PolicyAction, ResultsAction};
use crate::view::draft::quoted;
use crate::worker::{keep, list_results};

/// Whether a command begins by writing into the folder.
pub(super) fn writes_results(command: &Command) -> bool {
    matches!(
        command,
        Command::Optimize
            | Command::Results(ResultsAction::Repeat(_) | ResultsAction::Compare(_))
            | Command::Policy(PolicyAction::Begin(_))
            | Command::Experiment(ExperimentAction::Run | ExperimentAction::OpenStudy(_))
    )
}

impl App {
    pub(super) fn results_folder(&self) -> PathBuf {
        self.options.results.clone().unwrap_or_else(|| hms_lab::default_folders::RESULTS.into())
    }

    /// Finds the folders that the app or the command has written.
    pub(super) fn list_results(&mut self) {
        let parent = self.results_folder();
        self.workers.start(move |desk| list_results(desk, &parent));
        self.list_searches();
    }

    /// Whether the folder takes new files. If not, the user is offered to choose another.
    pub(super) fn can_write_results(&mut self) -> bool {
        let folder = self.results_folder();
        let Err(ResultsError::Unwritable { source, .. }) =
            hms_results::check_writable(&folder.join("new"))
        else {
            return true;
        };

        let folder = std::path::absolute(&folder).unwrap_or(folder);
        self.view.offer_another_folder(format!(
            "Nothing can be written to {}: {source}.",
            folder.display()
        ));
        false
    }

    /// Writes the shown run among the results, and returns the command that replays it.
    pub(super) fn keep_for_command(&mut self) -> Option<String> {
        let run = self.run_to_keep()?;
        if run.forked.is_some() {
            self.view.show_error("No command makes a fork: keep it as results first, under File.");
            return None;
        }
        let folder = self.keep_among_results(run.chronicle.inputs.clone())?;
        Some(format!("hms replay {}", quoted(&folder)))
    }

    /// Writes a run of the model among the results, and returns the command that searches its files.
    pub(super) fn keep_for_search(&mut self) -> Option<String> {
        let Some(inputs) = self.view.drafts.inputs.clone() else {
            self.view.show_error(MISTAKES);
            return None;
        };

        let folder = self.keep_among_results(inputs)?;
        let [scenario, stack] = [SCENARIO, STACK].map(|file| quoted(&folder.join(file)));
        let flags = self.view.request.flags();
        Some(format!(
            "hms evolve {scenario} --stack {stack}{flags} --seed {}",
            self.view.drafts.seed
        ))
    }

    /// Begins to write a run, and returns its folder.
    fn keep_among_results(&mut self, inputs: Inputs) -> Option<PathBuf> {
        if !self.can_write_results() {
            return None;
        }

        // With a part of its id in the name, it can replace only itself.
        let name = format!("{}-{}-{:.8}", inputs.scenario().name, inputs.seed().0, inputs.run_id());
        let folder = self.results_folder().join(name);
        let folder = std::path::absolute(&folder).unwrap_or(folder);

        let place = folder.clone();
        self.workers.start(move |desk| {
            if let Some(folder) = keep(desk, &inputs, &place) {
                desk.show_info(format!("Copied. The command reads {}.", folder.display()));
            }
        });
        Some(folder)
    }

    pub(super) fn use_results_folder(&mut self, folder: PathBuf) {
        // A campaign gets its folder when it is opened.
        let before = self.results_folder();
        if let Some(study) = &mut self.view.study
            && let Ok(name) = study.folder.strip_prefix(before)
        {
            study.folder = folder.join(name);
        }

        self.view.messages.retain(|message| !message.offers_folder);
        self.options.results = Some(folder);
        if self.can_write_results() {
            self.view.show_info(format!("Results now go to {}.", self.results_folder().display()));
            self.list_results();
        }
    }
}
