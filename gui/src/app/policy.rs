//! The user's own policy: opens its script, runs each saved version, and hands it to a search.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use hms_inputs::text_files::read_text;
use hms_machine::Seed;
use hms_scenario::Problem;

use super::App;
use super::steps::RUNNING;
use super::trials::{MISTAKES, Purpose};
use crate::command::{Draft, PolicyAction};
use crate::view::draft::DraftText;
use crate::view::page::{Page, Tab};
use crate::view::policy::{BUILT_IN, Policy, PolicyRuns, Template, script_named_in, with_script};
use crate::worker::{FileWatch, PolicyRequest, ScriptMistake, compare_policy};

/// The folder, among the results, into which templates are copied.
const POLICIES: &str = "policies";

impl App {
    pub(super) fn act_on_policy(&mut self, action: PolicyAction) {
        match action {
            PolicyAction::Begin(template) => self.begin_policy(template),
            PolicyAction::Close if self.view.drafts.script.is_edited() => self.refuse_to_replace(),
            PolicyAction::Close => self.set_script(DraftText::default()),
            PolicyAction::OpenSeed(seed) => self.open_policy_seed(seed),
            PolicyAction::Evolve => self.evolve_policy(),
        }
    }

    /// Copies a template to a file, which other editors can open too. An earlier copy that the user
    /// has changed stays as it is.
    fn begin_policy(&mut self, template: Template) {
        let folder = self.results_folder().join(POLICIES);
        let is_free = |path: &PathBuf| {
            !path.exists() || read_text(path).is_ok_and(|text| text == template.text())
        };
        let path = hms_lab::default_folders::numbered_in(&folder, template.name)
            .map(|stem| stem.with_extension("rhai"))
            .find(is_free)
            .expect("there are more numbers than files");

        match hms_inputs::files::replace(&path, template.text().as_bytes()) {
            Ok(()) => self.open_script(&path),
            Err(error) => self.view.show_error(error.to_string()),
        }
    }

    /// Shows a script in the editor, beside its runs.
    pub(super) fn open_script(&mut self, path: &Path) {
        if self.view.drafts.script.is_edited() {
            return self.refuse_to_replace();
        }

        match read_script(path) {
            Ok(script) => self.set_script(script),
            Err(why) => return self.view.show_error(why),
        }
        self.view.has_model = true;
        self.show_tab(Tab::Policy);
    }

    /// Puts the script that the settings name into the editor, unless that has edits.
    pub(super) fn open_script_of_stack(&mut self) {
        let drafts = &self.view.drafts;
        let named = script_named_in(&drafts.stack.text).filter(|_| !drafts.script.is_edited());

        // The check of the settings reports a script that cannot be read.
        if let Some(name) = named.filter(|name| name.ends_with(hms_trial::SCRIPT_ENDING))
            && let Ok(script) = read_script(&drafts.stack_folder().join(name))
        {
            self.set_script(script);
        }
    }

    fn refuse_to_replace(&mut self) {
        let name = self.view.drafts.script.name();
        self.view.show_error(format!("{name} has edits: save or discard them first."));
    }

    fn set_script(&mut self, script: DraftText) {
        self.forget_policy_runs();
        self.view.drafts.script = script;
        self.view.policy.is_outdated = false;
    }

    /// The runs are of another script or model from now on.
    pub(super) fn forget_policy_runs(&mut self) {
        let policy = &mut self.view.policy;
        if let Some(job) = policy.job {
            self.workers.stop(job);
        }
        *policy = Policy { is_outdated: policy.is_outdated, ..Policy::default() };
        self.policy_request = None;
    }

    /// The script's file may have changed. Its new text is taken, unless that would lose edits.
    pub(super) fn follow_script_file(&mut self) {
        let script = &self.view.drafts.script;
        let Some(path) = &script.path else { return };
        let Ok(on_disk) = read_text(path) else {
            // Some editors remove the file for a moment while they save.
            self.view.policy.is_outdated = path.exists();
            return;
        };

        let has_changed = on_disk != script.saved;
        let loses_edits = script.is_edited() && on_disk != script.text;
        self.view.policy.is_outdated = has_changed && loses_edits;
        if has_changed && !loses_edits {
            self.take_from_disk(Draft::Script, on_disk);
        }
    }

    /// The script's file has a new version, which the settings may name.
    pub(super) fn script_saved(&mut self) {
        self.view.policy.is_outdated = false;
        self.policy_request = None;
        self.view.drafts.touch();
    }

    /// Watches the script's file, and runs what the tab Policy does not show yet.
    pub(super) fn advance_policy(&mut self) {
        let drafts = &self.view.drafts;
        let path = drafts.script.path.as_deref();
        if self.script_watch.as_ref().map(|watch| watch.path.as_path()) != path {
            self.script_watch = path.map(|path| FileWatch::start(self.workers.desk(0), path));
        }
        if drafts.checked != Some(drafts.revision) {
            return;
        }

        if std::mem::take(&mut self.evolves_policy) {
            return self.optimize();
        }

        let is_shown = self.view.page == Page::Simulate && self.view.tab == Tab::Policy;
        let Some((path, model)) = path.zip(drafts.model.as_ref()).filter(|_| is_shown) else {
            return;
        };
        let model = model.inputs.with_seed(Seed(drafts.seed));
        // While the settings have a mistake, the model is the last correct one.
        let wanted = Some([model.run_id(), &drafts.stack.text].map(str::to_owned));
        if self.policy_request == wanted {
            return;
        }
        self.policy_request = wanted;
        self.view.policy.is_current = false;

        let folder = drafts.stack_folder();
        let Some(stack) = with_script(&drafts.stack.text, &folder, path) else {
            self.view.policy.mistake = Some(MISTAKES.to_owned());
            return;
        };
        let request =
            PolicyRequest { model, stack, folder, earlier: self.view.policy.runs.clone() };
        let job = self.workers.start(move |desk| compare_policy(desk, &request));

        if let Some(earlier) = self.view.policy.job.replace(job) {
            self.workers.stop(earlier);
        }
        self.view.policy.mistake = None;
        self.view.drafts.script.problems.clear();
    }

    pub(super) fn show_policy(&mut self, outcome: Result<Arc<PolicyRuns>, ScriptMistake>) {
        let Policy { runs, mistake, is_current, .. } = &mut self.view.policy;
        let script = &mut self.view.drafts.script;

        *is_current = outcome.is_ok();
        match outcome {
            Ok(so_far) => *runs = Some(so_far),
            Err(ScriptMistake { line: None, message }) => {
                *mistake = Some(format!("The script cannot run: {message}."));
            }
            Err(ScriptMistake { line: Some(line), message }) => {
                script.problems = vec![problem_in_line(&script.text, line, message)];
            }
        }
    }

    /// Shows both runs of a seed in the lanes of One fault.
    fn open_policy_seed(&mut self, seed: Seed) {
        let Some(runs) = self.view.policy.runs.clone() else { return };
        let [built_in, own] = runs.inputs.each_ref().map(|inputs| inputs.with_seed(seed));

        self.run_derived_pair(
            (own, runs.name().to_owned()),
            (built_in, BUILT_IN.to_owned()),
            |shown, behind| Purpose::Fault { shown, behind, position: None },
            Tab::OneFault,
        );
    }

    /// Makes the script a part of the settings, and searches its parameters once those are checked.
    fn evolve_policy(&mut self) {
        if self.view.optimizing.is_some() {
            return self.view.show_error(RUNNING);
        }

        let drafts = &self.view.drafts;
        let path = drafts.script.path.as_deref();
        let named =
            path.and_then(|path| with_script(&drafts.stack.text, &drafts.stack_folder(), path));
        let Some(stack) = named else { return self.view.show_error(MISTAKES) };

        if stack != drafts.stack.text {
            self.edit(Draft::Stack, stack);
            self.view.show_info("Your settings now use the script. Undo takes it out.");
        }

        self.view.study = None;
        self.view.start.clear();
        self.view.close_optimization();
        self.view.request.genes = vec!["script".to_owned()];
        self.evolves_policy = true;
    }
}

/// Its path is absolute, because the settings that come to name it may lie anywhere.
fn read_script(path: &Path) -> Result<DraftText, String> {
    let text = read_text(path).map_err(|error| error.to_string())?;
    let path = std::path::absolute(path).map_err(|error| error.to_string())?;
    Ok(DraftText::opened(Some(path), text))
}

/// A problem that marks a whole line, without its indentation.
fn problem_in_line(text: &str, number: usize, message: String) -> Problem {
    let mut lines = text.split_inclusive('\n');
    let before: usize = lines.by_ref().take(number.saturating_sub(1)).map(str::len).sum();
    let line = lines.next().unwrap_or_default().trim_end();

    let end = before + line.len();
    Problem::new("", message).located(text, Some(end - line.trim_start().len()..end))
}
