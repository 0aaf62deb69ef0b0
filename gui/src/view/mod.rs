//! The input of a frame: immutable models that are built off the UI thread, and the selection that
//! all pages share.

pub mod advice;
pub mod campaign;
pub mod draft;
pub mod editing;
pub mod examples;
pub mod exchange;
pub mod experiment;
pub mod fault;
#[cfg(test)]
pub(crate) mod fixture;
pub mod form;
pub mod graph;
pub mod injection;
pub mod lanes;
pub mod live;
pub mod metrics;
pub mod optimization;
pub mod page;
pub mod player;
pub mod policy;
pub mod pyramid;
pub mod recent;
pub mod results;
pub mod risks;
pub mod run;
pub mod scenario_form;
pub mod search;
pub mod undo;

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;

use draft::Drafts;
use editing::Key;
use exchange::{Exported, Imported};
use graph::Selection;
use hms_inputs::Inputs;
use hms_lab::folders::FolderKind;
use hms_machine::{Instant, NodeId};
use hms_search::Request;
use hms_search::folder::StoredChange;
use hms_study::scorecard;
use live::Live;
use optimization::{Optimization, Plan, Progress};
use page::Page;
use player::Player;
use recent::Recent;
use run::{Moment, RunView};
use search::Search;

/// Names a run within this window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RunId(pub u64);

/// Everything that pages show.
#[derive(Default)]
pub struct View {
    /// What fills the window.
    pub page: Page,
    /// What the page Simulate shows.
    pub tab: page::Tab,
    /// The draft.
    pub drafts: Drafts,
    /// Whether the user has chosen a model. Until then the draft is the quickstart.
    pub has_model: bool,
    /// The part of the graph whose settings are shown.
    pub selection: Option<Selection>,
    /// The field that was edited last. Mistakes in the texts are shown there.
    pub edited_field: Option<EditedField>,
    /// The import that the draft comes from.
    pub imported: Option<Imported>,
    /// The job of an import in progress.
    pub importing: Option<u64>,
    /// What the search of the draft is asked for.
    pub request: Request,
    /// The changes that it tries first.
    pub start: Vec<StoredChange>,
    /// What that search would do.
    pub plan: Plan,
    /// Why it cannot run.
    pub refusal: Option<String>,
    /// A search in progress.
    pub optimizing: Option<Progress>,
    /// Whether it is paused.
    pub is_paused: bool,
    /// Its results so far, or those that were opened.
    pub optimization: Option<Arc<Optimization>>,
    /// Whether the page of a search that has ended shows its evolution, in place of its result.
    pub shows_evolution: bool,
    /// The page Results.
    pub results: results::Results,
    /// The chart in the larger view.
    pub enlarged: Option<hms_results::plots::Chart>,
    /// The review of the model.
    pub risks: risks::Risks,
    /// The runs of the user's script.
    pub policy: policy::Policy,
    /// The user's files that an export patches.
    pub patch_files: Vec<PathBuf>,
    /// The export that was asked for last.
    pub exported: Option<Exported>,
    /// The run that charts draw behind the shown one.
    pub overlay: Option<RunId>,
    /// A headline that replaces a run's own: the effect of an injected fault, or a comparison.
    pub finding: Option<(RunId, String)>,
    /// Runs that have ended or were opened, oldest first.
    pub runs: Vec<Arc<RunView>>,
    /// The run that pages show.
    pub shown: Option<RunId>,
    /// Runs in progress.
    pub live: Option<Live>,
    /// Simulated seconds per second of runs; none: as fast as possible.
    pub speed: Option<f64>,
    /// The player of runs that have ended.
    pub player: Player,
    /// Recent runs, newest first, those of earlier starts included.
    pub recent: Vec<Recent>,
    /// The runs and sweeps among the results, newest first, whoever has written them.
    pub folders: Vec<(PathBuf, FolderKind)>,
    /// The selected incident.
    pub incident: Option<usize>,
    /// The selected instant.
    pub instant: Instant,
    /// The selected node.
    pub node: Option<NodeId>,
    /// The simulation state at that instant, if it was restored.
    pub moment: Option<Moment>,
    /// Whether any instant of the shown run can be restored; during the preparation, its progress.
    pub restoring: Option<f32>,
    /// The last query of metrics that was answered.
    pub query_result: Option<Box<metrics::QueryResult>>,
    /// The job that answers one.
    pub querying: Option<u64>,
    /// The scorecard that was measured last.
    pub scorecard: Option<Scorecard>,
    /// The page Experiments.
    pub experiments: experiment::Experiments,
    /// The optimization campaign that was opened last.
    pub study: Option<Study>,
    /// What its file asks for.
    pub study_outline: campaign::Outline,
    /// The tables of `optimization`.
    pub search: Option<Arc<Search>>,
    /// Stack files near the scenario.
    pub stacks: Vec<PathBuf>,
    /// Scenarios near the draft's.
    pub scenarios: Vec<PathBuf>,
    /// Campaigns of searches near the draft.
    pub campaigns: Vec<PathBuf>,
    /// What would be lost if the app ended, while the user is asked about it.
    pub losses: Option<Vec<String>>,
    /// Messages, newest last.
    pub messages: VecDeque<Message>,
    /// The number of messages since the start, dropped ones included.
    pub message_count: u64,
    /// Jobs in progress, by name.
    pub jobs: Vec<(u64, String)>,
}

/// A field that the user has typed into.
#[derive(Clone, Debug, PartialEq)]
pub struct EditedField {
    /// Which one.
    pub key: Key,
    /// Whether the texts were correct before it was edited.
    pub was_correct: bool,
    /// What was typed and why it was not taken; `None` if it went into the texts.
    pub refused: Option<(String, String)>,
}

/// An optimization campaign, and the folder of its search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Study {
    /// Its file.
    pub campaign: PathBuf,
    /// The folder of the search.
    pub folder: PathBuf,
}

impl Study {
    /// The command for the same search, or for resuming it.
    pub fn command_line(&self) -> String {
        let resume = if self.folder.exists() { " --resume" } else { "" };
        format!(
            "hms evolve {} --out {}{resume}",
            draft::quoted(&self.campaign),
            draft::quoted(&self.folder)
        )
    }
}

/// Measured figures, with their targets.
#[derive(Clone, Debug, PartialEq)]
pub struct Scorecard {
    /// The command that measures the same, where there is one.
    pub command_line: Option<String>,
    /// The name of the scenario.
    pub scenario: String,
    /// Over how many seeds.
    pub seeds: u64,
    /// The rows.
    pub rows: Vec<scorecard::Row>,
}

/// A message for the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// Whether something went wrong.
    pub is_error: bool,
    /// What happened, and what to do.
    pub text: String,
    /// Whether the remedy is another folder for results.
    pub offers_folder: bool,
}

/// The number of messages that are kept; older ones are dropped.
const MESSAGES_MAX: usize = 50;

impl View {
    /// The run that pages show.
    pub fn run(&self) -> Option<&Arc<RunView>> {
        self.runs.iter().find(|run| Some(run.id) == self.shown)
    }

    /// The run that charts draw behind the shown one, if the two can be compared.
    pub fn overlaid(&self) -> Option<&Arc<RunView>> {
        let shown = self.run()?;
        self.runs.iter().find(|run| Some(run.id) == self.overlay && run.is_comparable_with(shown))
    }

    /// The newest run of exactly these inputs that is no fork.
    pub fn run_of(&self, inputs: &Inputs) -> Option<&Arc<RunView>> {
        let is_same = |run: &&Arc<RunView>| run.chronicle.inputs.run_id() == inputs.run_id();
        self.runs.iter().filter(|run| run.forked.is_none()).rfind(is_same)
    }

    /// Whether the shown run is of the drafted scenario, with whatever edits.
    pub fn shows_run_of_draft(&self) -> bool {
        self.run().zip(self.drafts.model.as_ref()).is_some_and(|(run, model)| {
            run.chronicle.inputs.scenario().name == model.inputs.scenario().name
        })
    }

    /// Whether a search runs, or the shown one is of the open campaign or else of the model.
    pub fn has_own_search(&self) -> bool {
        let is_own = |search: &Arc<Optimization>| match &self.study {
            Some(study) => study.folder == search.search.folder,
            None => !search.is_campaign && !self.is_optimization_stale(),
        };
        self.optimizing.is_some() || self.optimization.as_ref().is_some_and(is_own)
    }

    /// Puts the shown search aside.
    pub fn close_optimization(&mut self) {
        self.optimization = None;
        self.search = None;
        self.exported = None;
    }

    /// The command line that repeats a run, if its inputs are in files or built in.
    pub fn command_of(&self, run: &RunView) -> Option<String> {
        if let Some(folder) = &run.folder {
            return Some(format!("hms replay {}", draft::quoted(folder)));
        }

        let inputs = &run.chronicle.inputs;
        let drafted = self.drafts.ready()?;
        if run.forked.is_some() || inputs.scenario_text() != drafted.scenario_text() {
            return None;
        }
        if inputs.stack() == drafted.stack() {
            return self.drafts.run_line(inputs.seed().0, None);
        }

        // The command reads the script's file, which may have changed since the run.
        let script = &self.drafts.script;
        if let Some((runs, path)) = self.policy.runs.as_ref().zip(script.path.as_ref())
            && drafted.stack() == runs.inputs[0].stack()
            && inputs.stack() == runs.inputs[1].stack()
            && inputs
                .stack()
                .script
                .as_ref()
                .is_some_and(|ran| ran.source().lines().eq(script.saved.lines()))
            && !self.policy.is_outdated
        {
            let setting = format!("stack.{}={}", hms_stack::script::FILE, path.display());
            let line = self.drafts.run_line(inputs.seed().0, None)?;
            return Some(format!("{line} --set {}", draft::quoted(setting.as_ref())));
        }

        let search = self.optimization.as_ref().filter(|search| search.confirmed().is_some())?;
        let is_result = search.stacks().first()?.stack.as_ref() == Some(inputs.stack());
        self.drafts.run_line(inputs.seed().0, Some(&search.search.folder)).filter(|_| is_result)
    }

    /// Whether the shown search is of other texts than the present ones. The seed does not count.
    pub fn is_optimization_stale(&self) -> bool {
        let Some(search) = self.optimization.as_ref().filter(|search| !search.is_campaign) else {
            return false;
        };
        !search.inputs.as_ref().is_some_and(|searched| self.is_model(searched))
    }

    /// Whether some inputs have the texts of the model. The seed does not count.
    pub fn is_model(&self, inputs: &Inputs) -> bool {
        self.drafts.inputs.as_ref().is_some_and(|drafted| {
            inputs.scenario_text() == drafted.scenario_text()
                && inputs.stack_text() == drafted.stack_text()
        })
    }

    /// The shown run in one sentence.
    pub fn sentence(&self) -> Option<&str> {
        let run = self.run()?;
        let finding = self.finding.as_ref().filter(|(of, _)| *of == run.id);
        Some(finding.map_or(&run.story.sentence, |(_, sentence)| sentence))
    }

    /// Tells the user what went wrong. The message does not time out.
    pub fn show_error(&mut self, text: impl Into<String>) {
        self.add_message(Message { is_error: true, text: text.into(), offers_folder: false });
    }

    /// Tells the user what happened. The message disappears after a few seconds.
    pub fn show_info(&mut self, text: impl Into<String>) {
        self.add_message(Message { is_error: false, text: text.into(), offers_folder: false });
    }

    /// Tells the user why the folder for results cannot be used, and offers to choose another.
    pub fn offer_another_folder(&mut self, text: String) {
        self.add_message(Message { is_error: true, text, offers_folder: true });
    }

    fn add_message(&mut self, message: Message) {
        self.messages.push_back(message);
        self.message_count += 1;
        if self.messages.len() > MESSAGES_MAX {
            self.messages.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_of_a_search_goes_on_with_what_is_there() {
        let here = tempfile::tempdir().unwrap();
        let mut study = Study {
            campaign: PathBuf::from("my campaign.toml"),
            folder: PathBuf::from("no/such/folder"),
        };
        assert_eq!(study.command_line(), "hms evolve 'my campaign.toml' --out no/such/folder");
        study.folder = here.path().to_owned();
        assert!(study.command_line().ends_with(" --resume"));
    }
}
