//! The draft: texts of a scenario and of a stack while they are edited, and the mistakes in them.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use hms_inputs::input_files::{StackSource, built_in_stacks};
use hms_inputs::{Inputs, SideFile};
use hms_scenario::Problem;
use hms_search::Request;
use hms_sim::faults::ScheduledFault;
use hms_stack::Configuration;
use hms_study::presets::{DEFAULT, OFF};

use super::examples::EXAMPLES;
use super::form::Form;
use super::graph::Graph;
use super::graph::status::Status;
use super::undo::Undo;

/// The default scenario of a window. It is part of the program, so it is always available.
const QUICKSTART: &str = include_str!("../../../experiments/scenarios/quickstart.toml");

/// The name of settings that have no other.
const OWN: &str = "your settings";

/// Ends the name of settings that have unsaved edits.
pub const EDITED: &str = ", edited";

/// A text that is edited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Draft {
    /// The scenario.
    Scenario,
    /// The stack configuration.
    Stack,
    /// The script of the user's own policy.
    Script,
}

/// A text, its file, and its mistakes.
#[derive(Clone, Debug, Default)]
pub struct DraftText {
    /// The file from which it was read and to which it is saved.
    pub path: Option<PathBuf>,
    /// The edited text. It is kept even if it contains mistakes.
    pub text: String,
    /// The text as written in the file.
    pub saved: String,
    /// Everything that is wrong with it, with places.
    pub problems: Vec<Problem>,
}

impl DraftText {
    /// A text that stands in a file.
    pub fn opened(path: Option<PathBuf>, text: String) -> DraftText {
        DraftText { path, saved: text.clone(), text, problems: Vec::new() }
    }

    /// Whether there are unsaved edits.
    pub fn is_edited(&self) -> bool {
        self.text != self.saved
    }

    /// Name for headings.
    pub fn name(&self) -> String {
        let file = self
            .path
            .as_deref()
            .and_then(Path::file_name)
            .map(|name| name.to_string_lossy().into_owned());
        file.unwrap_or_else(|| "not in a file".to_owned())
    }
}

/// Correct inputs, prepared for display.
#[derive(Clone, Debug)]
pub struct Model {
    /// The inputs.
    pub inputs: Inputs,
    /// Their services and calls.
    pub graph: Graph,
    /// What the graph shows of them.
    pub status: Status,
    /// The faults that its seed draws.
    pub faults: Vec<ScheduledFault>,
}

impl Model {
    /// Lays out the graph, and draws the faults.
    pub fn of(inputs: Inputs) -> Model {
        let graph = Graph::of(inputs.scenario());
        let faults = inputs.trial().faults();
        Model { status: Status::of_model(&graph, inputs.scenario()), graph, faults, inputs }
    }
}

/// Everything that a run is made of.
#[derive(Clone, Debug)]
pub struct Drafts {
    /// The scenario.
    pub scenario: DraftText,
    /// The stack; empty: all defaults.
    pub stack: DraftText,
    /// The script of the tab Policy; without a path, there is none. Only its saved text runs, and it
    /// belongs to the model only if the stack names it.
    pub script: DraftText,
    /// The name of the stack, if that is not the name of its file.
    pub stack_name: Option<String>,
    /// The files that the scenario refers to, if it was taken from a result and has no folder.
    pub files: Vec<SideFile>,
    /// Earlier and later states of both texts.
    pub undo: Undo,
    /// The seed of the first run.
    pub seed: u64,
    /// Runs, with consecutive seeds.
    pub replicates: u32,
    /// Whether every message and attempt is kept.
    pub full: bool,
    /// The resolved inputs, if the texts were checked and are correct.
    pub inputs: Option<Inputs>,
    /// The last inputs that were correct, with their graph. They stay while a text has mistakes.
    pub model: Option<Arc<Model>>,
    /// The stack's parameters with their values, from the last correct text.
    pub form: Form,
    /// Counts edits, so that an answer about an older text can be recognised.
    pub revision: u64,
    /// The revision that was checked last.
    pub checked: Option<u64>,
}

impl Default for Drafts {
    fn default() -> Self {
        Drafts {
            scenario: DraftText::opened(None, QUICKSTART.to_owned()),
            stack: DraftText::default(),
            script: DraftText::default(),
            stack_name: None,
            files: Vec::new(),
            undo: Undo::default(),
            model: None,
            seed: 1,
            replicates: 1,
            full: false,
            inputs: None,
            form: Form::default(),
            revision: 0,
            checked: None,
        }
    }
}

impl Drafts {
    /// One of the texts.
    pub fn text(&self, draft: Draft) -> &DraftText {
        match draft {
            Draft::Scenario => &self.scenario,
            Draft::Stack => &self.stack,
            Draft::Script => &self.script,
        }
    }

    /// One of the texts, to be changed.
    pub fn text_mut(&mut self, draft: Draft) -> &mut DraftText {
        match draft {
            Draft::Scenario => &mut self.scenario,
            Draft::Stack => &mut self.stack,
            Draft::Script => &mut self.script,
        }
    }

    /// Whether scenario or stack has edits that are in no file.
    pub fn is_edited(&self) -> bool {
        self.scenario.is_edited() || self.stack.is_edited()
    }

    /// The name of the settings: that of their file or of the built-in stack.
    pub fn configuration(&self) -> String {
        let file = self.stack.path.as_deref().and_then(Path::file_stem);
        let file = file.map(|stem| stem.to_string_lossy().into_owned());
        // `hms import` names the settings after their scenario.
        let file = file.map(|stem| if stem.ends_with(".stack") { OWN.to_owned() } else { stem });
        let name = self.stack_name.clone().or(file).unwrap_or_else(|| DEFAULT.to_owned());
        if self.stack.is_edited() { name + EDITED } else { name }
    }

    /// Makes a built-in stack the draft.
    pub fn use_built_in_stack(&mut self, name: &str) {
        let text = if name == DEFAULT {
            String::new()
        } else {
            format!("version = 1\nextends = {}\n", toml_edit::Value::from(name))
        };
        self.stack = DraftText::opened(None, text);
        self.stack_name = Some(name.to_owned());
    }

    /// The built-in stack that the settings began as, if they did.
    pub fn built_in_stack(&self) -> Option<&'static str> {
        let name = self.stack_name.as_deref().filter(|_| self.stack.path.is_none())?;
        built_in_stacks().map(|(known, _)| known).find(|known| *known == name)
    }

    /// The first mistake in the texts, with what would be right.
    pub fn first_mistake(&self) -> Option<String> {
        self.scenario.problems.iter().chain(&self.stack.problems).next().map(describe)
    }

    /// The present inputs, if the texts are correct.
    pub fn ready(&self) -> Option<&Inputs> {
        self.inputs.as_ref().filter(|_| self.is_ready())
    }

    /// Notes that a text, the seed or the detail has changed.
    pub fn touch(&mut self) {
        self.revision += 1;
    }

    /// The folder in which files are looked for that the scenario refers to.
    pub fn folder(&self) -> PathBuf {
        self.scenario.path.as_deref().and_then(Path::parent).unwrap_or(Path::new("")).to_owned()
    }

    /// The folder to which paths in the stack are relative.
    pub fn stack_folder(&self) -> PathBuf {
        self.stack
            .path
            .as_deref()
            .and_then(Path::parent)
            .map_or_else(|| self.folder(), Path::to_owned)
    }

    /// Whether the present texts are correct and can be run.
    pub fn is_ready(&self) -> bool {
        self.inputs.is_some() && self.checked == Some(self.revision)
    }

    /// The command for a run, if both texts are saved in files or built in. `stack` is a file or a
    /// folder that takes the place of the drafted settings.
    pub fn run_line(&self, seed: u64, stack: Option<&Path>) -> Option<String> {
        let scenario = self.scenario_argument()?;
        let line = match stack {
            Some(stack) => format!("hms run {} --stack {}", quoted(scenario), quoted(stack)),
            None => self.with_files("run", scenario)?,
        };
        let trace = if self.full { " --trace full" } else { "" };
        Some(format!("{line} --seed {seed}{trace}"))
    }

    /// The command that measures the scorecard over this many seeds: it begins with seed 1.
    pub fn scorecard_line(&self, seeds: u64) -> Option<String> {
        let line = self
            .with_files("scorecard", self.scenario.path.as_deref()?)
            .filter(|_| self.seed == 1)?;
        Some(format!("{line} --seeds {seeds}"))
    }

    /// The command for the same search, if both texts are saved in files or built in.
    pub fn evolve_line(&self, request: &Request) -> Option<String> {
        let line = self.with_files("evolve", self.scenario_argument()?)?;
        Some(format!("{line}{} --seed {}", request.flags(), self.seed))
    }

    /// The file or the built-in name of the scenario, unless it has edits.
    fn scenario_argument(&self) -> Option<&Path> {
        let example = EXAMPLES.iter().find(|example| example.text() == self.scenario.text);
        let built_in = example.map(|example| Path::new(example.name));
        self.scenario.path.as_deref().or(built_in).filter(|_| !self.scenario.is_edited())
    }

    /// The beginning of a command with both texts, if they are saved in files or built in.
    fn with_files(&self, command: &str, scenario: &Path) -> Option<String> {
        // Settings that were taken from a result are in no file.
        let has_stack = self.stack.path.is_some()
            || self.built_in_stack().is_some()
            || self.stack.text.is_empty();
        if self.is_edited() || !has_stack {
            return None;
        }
        let line = format!("hms {command} {}", quoted(scenario));
        let named = self.inputs.as_ref().and_then(Inputs::stack_of_scenario);
        let built_in =
            self.built_in_stack().filter(|name| *name != named.as_deref().unwrap_or(DEFAULT));
        Some(match self.stack.path.as_deref().or(built_in.map(Path::new)) {
            Some(stack) => format!("{line} --stack {}", quoted(stack)),
            None => line,
        })
    }
}

/// A mistake on one line, with what would be right.
pub fn describe(problem: &Problem) -> String {
    let expected = problem.expected.as_ref().map(|text| format!("expected {text}"));
    let parts = [Some(problem.message.clone()), expected, problem.help.clone()];
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

/// The names of the built-in stacks that stand for a whole system, `default` and `off` first.
pub fn stack_names() -> Vec<&'static str> {
    let mut names: Vec<&str> = built_in_stacks().map(|(name, _)| name).collect();
    names.sort_by_key(|name| (![DEFAULT, OFF].contains(name), *name));
    names
}

/// The name of the built-in stack that equals a configuration; otherwise `stored settings`.
pub fn name_of_stack(stack: &Configuration) -> String {
    let is_same = |name: &&'static str| {
        StackSource::BuiltIn(name).read().is_ok_and(|known| known.configuration() == stack)
    };
    stack_names().into_iter().find(is_same).unwrap_or("stored settings").to_owned()
}

/// A path, quoted for a shell.
pub fn quoted(path: &Path) -> String {
    let text = path.display().to_string();
    let plain = |letter: char| letter.is_ascii_alphanumeric() || "/._-+:=@".contains(letter);
    if text.chars().all(plain) { text } else { format!("'{}'", text.replace('\'', "'\\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_draft_is_a_scenario_that_can_be_run() {
        let drafts = Drafts::default();
        let inputs = Inputs::from_edited(
            &drafts.scenario.text,
            &drafts.stack.text,
            Path::new(""),
            hms_machine::Seed(1),
            Default::default(),
        );
        assert_eq!(inputs.unwrap().scenario().name, "quickstart");
    }

    #[test]
    fn a_command_line_is_offered_for_what_stands_in_files() {
        let mut drafts = Drafts { seed: 7, ..Drafts::default() };
        assert_eq!(
            drafts.run_line(drafts.seed, None).as_deref(),
            Some("hms run quickstart --seed 7")
        );
        drafts.scenario.path = Some(PathBuf::from("my files/a.toml"));
        assert_eq!(
            drafts.run_line(drafts.seed, None).as_deref(),
            Some("hms run 'my files/a.toml' --seed 7")
        );
        assert_eq!(drafts.scorecard_line(5), None, "it would begin with another seed");
        drafts.seed = 1;
        assert_eq!(
            drafts.scorecard_line(5).as_deref(),
            Some("hms scorecard 'my files/a.toml' --seeds 5")
        );
        drafts.use_built_in_stack("off");
        assert!(drafts.run_line(drafts.seed, None).unwrap().ends_with(" --stack off --seed 1"));
        drafts.scenario.text.push('#');
        assert_eq!(drafts.run_line(drafts.seed, None), None);
    }
}
