//! Changes and checks the drafts of scenario and stack.

use std::sync::Arc;

use hms_inputs::{EDITED_SCENARIO, EDITED_STACK, InputError, Texts};
use hms_scenario::Problem;
use hms_stack::{Configuration, Value};

use super::{App, Checking};
use crate::command::Draft;
use crate::view::draft::{DraftText, Model};
use crate::view::form::{self, Form};
use crate::view::page::Page;
use crate::worker::check;

impl App {
    pub(super) fn set_parameter(&mut self, name: &str, value: Value) {
        let drafts = &mut self.view.drafts;
        let Some(field) = drafts.form.fields.iter_mut().find(|field| field.tunable.name == name)
        else {
            return;
        };
        match form::set(&drafts.stack.text, &field.tunable, value) {
            Some(text) => {
                // Shown at once; the check of the text gives the same result.
                field.value = value;
                self.edit(Draft::Stack, text);
            }
            None => self.view.show_error(
                "The text of the stack is not valid TOML: fix it first, then use the form.",
            ),
        }
    }

    /// Drafts a whole configuration, so that nothing of the present draft is mixed into it.
    pub(super) fn adopt_stack(&mut self, stack: &Configuration) {
        let draft = &self.view.drafts.stack;
        if draft.is_edited() && self.adopted.as_ref() != Some(&draft.text) {
            self.view.show_error(
                "The edits of the stack are not in any file: save or discard them \
                    before another stack is drafted.",
            );
        } else {
            let text = form::text_of(stack);
            self.adopted = Some(text.clone());
            self.view.drafts.stack = DraftText { text, ..DraftText::default() };
            self.view.drafts.stack_name = Some("candidate".to_owned());
            self.stack_replaced();
            self.view.show_info(
                "The drafted stack is this configuration and nothing else: run it, or save it.",
            );
            self.view.page = Page::Model;
        }
    }

    pub(super) fn apply_check(&mut self, result: Result<Model, InputError>) {
        // A run that was requested before the check is not started later, when the user does not
        // expect it any more.
        if result.is_err() {
            self.options.run = false;
            self.options.measure = None;
        }
        let drafts = &mut self.view.drafts;
        drafts.scenario.problems.clear();
        drafts.stack.problems.clear();
        match result {
            Ok(model) => {
                if model.inputs.stack().script.is_none() {
                    self.view.request.genes.retain(|component| component != "script");
                }
                drafts.form = Form::of(model.inputs.stack());
                drafts.inputs = Some(model.inputs.clone());
                // After an undo, what was selected may be gone.
                self.view.selection.take_if(|selection| !model.graph.has(selection));
                drafts.model = Some(Arc::new(model));
            }
            Err(InputError::Wrong { file, text, problems })
                if file != EDITED_STACK && file != EDITED_SCENARIO =>
            {
                // The mistake is in a file that the stack extends, so it has no place in the
                // editor.
                drafts.inputs = None;
                let describe =
                    |problem: &Problem| Problem::new("extends", problem.render(&file, &text));
                drafts.stack.problems = problems.iter().map(describe).collect();

                // Without a correct model no policy runs, which would mark the line otherwise.
                if drafts.model.is_none() && text == drafts.script.text {
                    drafts.script.problems = problems;
                }
            }
            Err(InputError::Wrong { file, problems, .. }) => {
                drafts.inputs = None;
                let text =
                    if file == EDITED_STACK { &mut drafts.stack } else { &mut drafts.scenario };
                text.problems = problems;
            }
            Err(error @ InputError::Read { .. }) => {
                drafts.inputs = None;
                self.view.show_error(error.to_string());
            }
        }
    }

    /// Has the drafts checked if they have changed; one check at a time.
    pub(super) fn check_drafts(&mut self) {
        let drafts = &self.view.drafts;
        if self.checking.is_some() || drafts.checked == Some(drafts.revision) {
            return;
        }
        let revision = drafts.revision;
        let seed = drafts.seed;
        let full = drafts.full;
        let texts = Texts {
            scenario: drafts.scenario.text.clone(),
            files: drafts.files.clone(),
            stack: drafts.stack.text.clone(),
        };
        let folders = [drafts.folder(), drafts.stack_folder()];
        let job =
            self.workers.start(move |desk| check(desk, revision, texts, &folders, seed, full));
        self.checking = Some(Checking { revision, job });
    }
}
