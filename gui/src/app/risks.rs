//! Keeps the review up to date with the model while it is shown.

use std::path::PathBuf;

use hms_lab::review::Options;

use super::App;
use crate::view::page::Page;
use crate::view::risks::Risks;
use crate::worker::review;

impl App {
    /// Forgets the last review, and asks for one with these files.
    pub(super) fn reset_review(&mut self, with: Vec<PathBuf>) {
        self.view.risks.job.into_iter().for_each(|job| self.workers.stop(job));
        self.view.risks = Risks { is_shown: true, with, ..Risks::default() };
    }

    /// Starts a review if the shown one is not of the present model.
    pub(super) fn advance_review(&mut self) {
        let view = &self.view;
        let Some(model) = view.drafts.ready() else { return };
        let is_current = view.risks.model.as_deref() == Some(model.run_id());
        if view.page != Page::Simulate || !view.risks.is_shown || is_current {
            return;
        }
        let model = model.clone();
        let file = view.drafts.scenario.path.clone();
        let options = Options {
            scenario: file.unwrap_or_else(|| model.scenario().name.clone().into()),
            stack: view
                .drafts
                .stack
                .path
                .clone()
                .or(view.drafts.built_in_stack().map(PathBuf::from)),
            with: view.risks.with.clone(),
            ..Options::default()
        };
        self.reset_review(options.with.clone());
        self.view.risks.model = Some(model.run_id().to_owned());
        self.view.risks.job = Some(self.workers.start(move |desk| review(desk, &model, &options)));
    }
}
