//! Replaces and edits the model: examples, imports, fields, undo.

use std::path::{Path, PathBuf};

use hms_inputs::Inputs;
use hms_inputs::input_files::FileKind;
use hms_inputs::text_files::read_text;
use hms_results::MANIFEST;

use super::App;
use super::trials::Purpose;
use crate::command::{Command, Draft, ExperimentAction};
use crate::view::EditedField;
use crate::view::draft::{DraftText, name_of_stack};
use crate::view::editing::{Edit, Key, merge};
use crate::view::exchange::{ImportRequest, Imported};
use crate::view::graph::Selection;
use crate::view::page::{Page, Tab};
use crate::view::undo::Texts;
use crate::worker::{holds_results, import};

impl App {
    /// Whether a command would replace edits that are in no file.
    pub(super) fn would_lose_edits(&self, command: &Command) -> bool {
        let replaces_both = match command {
            Command::Import(request) => self.edits_to_keep(request).is_none(),
            Command::SearchAgain => self.view.is_optimization_stale(),
            other => {
                matches!(other, Command::OpenExample(_) | Command::DrawSystem | Command::AdoptRun)
            }
        };
        replaces_both && self.view.drafts.is_edited()
    }

    /// The present texts, if a request imports their files again and they can be merged with it.
    fn edits_to_keep(&self, request: &ImportRequest) -> Option<Texts> {
        let is_again = request.paths.starts_with(&self.view.imported.as_ref()?.request.paths);
        let is_toml = |text: &str| text.parse::<toml_edit::DocumentMut>().is_ok();
        let texts = self.texts();
        (is_again && is_toml(&texts.scenario) && is_toml(&texts.stack)).then_some(texts)
    }

    /// Makes a scenario the model, with the stack that it names, and forgets what belonged to the
    /// last one.
    pub(super) fn open_scenario(&mut self, path: Option<&Path>, text: &str) {
        self.forget_model();
        let drafts = &mut self.view.drafts;
        drafts.scenario = DraftText::opened(path.map(Path::to_owned), text.to_owned());
        self.open_stack_of_scenario(path.unwrap_or(Path::new("")));
        self.open_script_of_stack();
        self.view.drafts.touch();
    }

    fn forget_model(&mut self) {
        let review = std::mem::take(&mut self.view.risks).job;
        for job in [self.planning.take(), self.exporting.take(), review].into_iter().flatten() {
            self.workers.stop(job);
        }
        // What the search still reports belongs to the last model, and stays in its folder.
        if let Some(progress) = self.view.optimizing.take() {
            self.workers.stop(progress.job);
            self.view
                .show_info("The optimization of the last model was stopped. Its trials are kept.");
        }
        self.forget_policy_runs();
        let view = &mut self.view;
        view.has_model = true;
        view.drafts.undo = Default::default();
        view.drafts.files.clear();
        view.drafts.inputs = None;
        view.drafts.model = None;
        view.selection = None;
        view.edited_field = None;
        view.imported = None;
        view.close_optimization();
        view.study = None;
        view.request = Default::default();
        view.plan = Default::default();
        view.refusal = None;
        self.planned = None;
        view.patch_files.clear();
        view.start.clear();
        view.experiments.forget_model();
    }

    /// Makes a built-in scenario the model.
    pub(super) fn begin_with(&mut self, text: &str, page: Page) {
        self.view.drafts.seed = 1;
        self.view.tab = Tab::Services;
        self.open_scenario(None, text);
        self.go(page);
    }

    /// Makes the inputs of a result the model, unless they are already.
    pub(super) fn adopt_inputs(&mut self, inputs: &Inputs, configuration: Option<String>) {
        if self
            .view
            .drafts
            .inputs
            .as_ref()
            .is_some_and(|drafted| drafted.run_id() == inputs.run_id())
        {
            self.view.has_model = true;
            return;
        }
        self.forget_model();
        let drafts = &mut self.view.drafts;
        drafts.scenario = DraftText::opened(None, inputs.scenario_text().to_owned());
        drafts.stack = DraftText::opened(None, inputs.stack_text().to_owned());
        drafts.stack_name = Some(configuration.unwrap_or_else(|| name_of_stack(inputs.stack())));
        drafts.files = inputs.files().to_vec();
        drafts.seed = inputs.seed().0;
        drafts.touch();
    }

    /// Opens the files of HMS among some paths. The others are imported, or else patched or
    /// reviewed if the export or the risks are shown.
    pub(super) fn drop_files(&mut self, paths: Vec<PathBuf>) {
        if self.view.page == Page::Experiments
            && self.view.experiments.opened.is_none()
            && paths.iter().all(|path| can_be_compared(path))
        {
            return self.act_on_experiment(ExperimentAction::Compare(paths));
        }
        let (mut hms_files, mut others): (Vec<_>, Vec<_>) =
            paths.into_iter().partition(|path| is_hms_file(path));
        // A scenario brings its own stack, so one that comes with it is opened afterwards.
        hms_files.sort_by_cached_key(|path| is_stack(path));
        for path in hms_files {
            self.carry_out(Command::Open(path));
        }
        if others.is_empty() {
            return;
        }
        if self.view.page == Page::Export {
            return self.carry_out(Command::PatchFiles(others));
        }
        if self.view.page == Page::Simulate && self.view.tab == Tab::Risks {
            return self.reset_review(others);
        }
        // Files that are dropped on an imported model are added to its import.
        let earlier = self.import_request.clone().filter(|_| self.view.page == Page::Model);
        let earlier =
            earlier.filter(|_| self.view.importing.is_some() || self.view.imported.is_some());
        let mut request = earlier.unwrap_or_else(|| ImportRequest::new(Vec::new()));
        others.retain(|path| !request.paths.contains(path));
        request.paths.extend(others);
        self.carry_out(Command::Import(request));
    }

    pub(super) fn import(&mut self, request: ImportRequest) {
        if !self.can_write_results() {
            return;
        }
        if let Some(job) = self.view.importing {
            self.workers.stop(job);
        }
        self.import_request = Some(request.clone());
        let folder = self.results_folder();
        self.view.importing = Some(self.workers.start(move |desk| import(desk, request, &folder)));
        self.view.messages.clear();
        self.view.page = Page::Model;
    }

    /// An import has ended, well or not.
    pub(super) fn end_import(&mut self) {
        self.view.importing = None;
        self.import_request = self.view.imported.as_ref().map(|imported| imported.request.clone());
        if !self.view.has_model {
            self.view.page = Page::Start;
        }
    }

    pub(super) fn apply_import(&mut self, imported: Imported) {
        if self.import_request.as_ref() != Some(&imported.request) {
            return;
        }
        let edited = self.edits_to_keep(&imported.request);
        if edited.is_some() {
            // No file is opened over unsaved edits.
            self.discard_all();
        }
        self.open(&imported.scenario);
        let view = &mut self.view;
        if view.drafts.scenario.path.as_ref() != Some(&imported.scenario) {
            if let Some(texts) = edited {
                self.set_texts(texts);
            }
            return;
        }
        let absolute = |path: &PathBuf| std::path::absolute(path).unwrap_or_else(|_| path.clone());
        view.patch_files = imported.settings_files.iter().map(absolute).collect();
        view.imported = Some(imported);
        let new = self.texts();
        let old = std::mem::replace(&mut self.imported_texts, new.clone());
        let merged = edited.and_then(|edited| merge(&old, &edited, &new));
        if let Some(merged) = merged.filter(|merged| merged.texts != new) {
            self.view.drafts.undo.record(new, None);
            self.set_texts(merged.texts);
            let conflicts = match merged.conflicts.as_slice() {
                [] => String::new(),
                all => format!(", also where the import has new values: {}", all.join(", ")),
            };
            self.view.show_info(format!("Your edits are kept{conflicts}. Undo takes them out."));
        }
    }

    fn texts(&self) -> Texts {
        let drafts = &self.view.drafts;
        Texts { scenario: drafts.scenario.text.clone(), stack: drafts.stack.text.clone() }
    }

    fn set_texts(&mut self, texts: Texts) {
        let drafts = &mut self.view.drafts;
        drafts.scenario.text = texts.scenario;
        drafts.stack.text = texts.stack;
        drafts.touch();
        self.view.has_model = true;
        self.view.edited_field = None;
    }

    /// Replaces one text, as a step that can be undone.
    pub(super) fn edit(&mut self, draft: Draft, text: String) {
        self.set_text(draft, text, None);
    }

    /// Replaces one text after a keystroke. Consecutive keystrokes in it are undone together.
    pub(super) fn edit_by_typing(&mut self, draft: Draft, text: String) {
        self.set_text(draft, text, Some(draft));
    }

    fn set_text(&mut self, draft: Draft, text: String, typed_into: Option<Draft>) {
        let mut texts = self.texts();
        match draft {
            Draft::Scenario => texts.scenario = text,
            Draft::Stack => texts.stack = text,
            // A script is no part of the model's history: its editor has an undo of its own.
            Draft::Script => {
                let script = &mut self.view.drafts.script;
                script.problems.iter_mut().for_each(|problem| problem.span = None);
                script.text = text;
                return;
            }
        }

        let before = self.texts();
        self.view.drafts.undo.record(before, typed_into);
        self.set_texts(texts);
    }

    pub(super) fn discard_all(&mut self) {
        let drafts = &self.view.drafts;
        let saved =
            Texts { scenario: drafts.scenario.saved.clone(), stack: drafts.stack.saved.clone() };
        let before = self.texts();
        self.view.drafts.undo.record(before, None);
        self.set_texts(saved);
    }

    pub(super) fn undo(&mut self) {
        let present = self.texts();
        if let Some(texts) = self.view.drafts.undo.undo(present) {
            self.set_texts(texts);
        }
    }

    pub(super) fn redo(&mut self) {
        let present = self.texts();
        if let Some(texts) = self.view.drafts.undo.redo(present) {
            self.set_texts(texts);
        }
    }

    pub(super) fn use_stack(&mut self, name: Option<&str>) {
        let drafts = &mut self.view.drafts;
        if drafts.stack.is_edited() {
            return self
                .view
                .show_error("Your settings have edits: save or discard them first (File).");
        }
        match (name, drafts.scenario.path.clone()) {
            (Some(name), _) => drafts.use_built_in_stack(name),
            (None, path) => self.open_stack_of_scenario(&path.unwrap_or_default()),
        }
        self.stack_replaced();
    }

    /// Keeps Undo from bringing back the previous stack's text under the new one's name and file.
    pub(super) fn stack_replaced(&mut self) {
        let present = self.texts();
        self.view.drafts.undo.replace_stack(&present);
        self.open_script_of_stack();
        self.view.drafts.touch();
    }

    pub(super) fn change_model(&mut self, edit: Edit) {
        let before = self.texts();
        // If this field broke a correct model, it is still to blame when the user tries again.
        let is_retried = match (&edit, &self.view.edited_field) {
            (Edit::Set(key, _), Some(last)) => last.key == *key && last.was_correct,
            _ => false,
        };
        let was_correct = self.view.drafts.inputs.is_some() || is_retried;
        let unchanged =
            self.view.drafts.ready().and_then(|inputs| self.view.run_of(inputs)).map(|run| run.id);
        let edited = match (edit.apply(&before), &edit) {
            (Ok(edited), _) => edited,
            (Err(why), Edit::Set(key, typed)) => {
                let refused = Some((typed.clone(), why));
                self.view.edited_field =
                    Some(EditedField { key: key.clone(), was_correct, refused });
                return;
            }
            (Err(why), _) => return self.view.show_error(why),
        };
        if edited.texts != before {
            self.view.drafts.undo.record(before, None);
        }
        self.set_texts(edited.texts);
        let view = &mut self.view;
        match edit {
            Edit::Set(Key::Name(_), name) => {
                view.selection = Some(Selection::Service(name.trim().to_owned()))
            }
            Edit::Set(key, _) => {
                view.edited_field = Some(EditedField { key, was_correct, refused: None })
            }
            Edit::AddService(_) => view.selection = edited.added.map(Selection::Service),
            Edit::AddLoad(_) => view.selection = edited.added.map(Selection::Load),
            Edit::AddCall(from, to) => view.selection = Some(Selection::Call { from, to }),
            Edit::Remove(_) => view.selection = None,
            Edit::Inject { .. } if view.page == Page::Simulate => {
                self.simulate =
                    edited.added.map(|fault| Purpose::Injected { fault, before: unchanged });
            }
            Edit::Inject { .. } => view.selection = None,
            Edit::RemoveFault(_) | Edit::Retime(..) | Edit::Override(_) => {}
        }
    }
}

fn is_stack(path: &Path) -> bool {
    read_text(path).is_ok_and(|text| FileKind::of(&text) == FileKind::Stack)
}

/// Whether an experiment can compare this file with others: it is a script or a stack.
fn can_be_compared(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ending == "rhai" || (ending == "toml" && is_stack(path)))
}

/// Whether a path is opened as an input or result of HMS, and not imported.
fn is_hms_file(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ending == "toml" || ending == "rhai")
        || path.ends_with(MANIFEST)
        || holds_results(path)
}
