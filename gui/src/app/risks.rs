//! Keeps the review up to date with the model while it is shown, and acts on its remedies.

use std::path::PathBuf;

use hms_inputs::Inputs;
use hms_lab::review::Options;
use hms_search::SearchPlan;

use super::App;
use crate::command::RemedyAction;
use crate::view::editing::Edit;
use crate::view::page::{Page, Tab};
use crate::view::risks::Risks;
use crate::worker::review;

impl App {
    /// Lets Simulate show a run the next time: two of its tabs show none.
    pub(super) fn return_to_run(&mut self) {
        if matches!(self.view.tab, Tab::Risks | Tab::Policy) {
            self.view.tab = Tab::Services;
        }
    }

    pub(super) fn act_on_remedies(&mut self, action: RemedyAction) {
        let Some(model) = self.view.drafts.ready().cloned() else { return };
        let risks = &mut self.view.risks;
        match action {
            RemedyAction::Toggle(position) => {
                if !risks.ticked.remove(&position) {
                    risks.ticked.insert(position);
                }
            }
            RemedyAction::Confirm => {
                let Some(review) = risks.review().cloned().filter(|_| risks.job.is_none()) else {
                    return;
                };
                let chosen = Vec::from_iter(risks.ticked.iter().copied());
                let files = self.view.patch_files.clone();
                risks.share = 0.0;
                risks.job =
                    Some(self.workers.start(move |desk| {
                        crate::worker::fix(desk, &model, &review, &chosen, files)
                    }));
            }
            RemedyAction::Back => risks.fixed = None,
            RemedyAction::SavePatch => {
                let exported = risks.fixed.as_ref().and_then(|fixed| fixed.exported.clone());
                self.save_patch(exported);
            }
            RemedyAction::Apply => {
                let confirmed =
                    risks.fixed.as_ref().and_then(|fixed| fixed.fix.recommendation.as_ref());
                if let Some(changes) = confirmed.map(|confirmed| confirmed.changes.clone()) {
                    self.change_model(Edit::Override(changes));
                    self.go(Page::Model);
                }
            }
            RemedyAction::Search => self.search_from_remedies(&model),
        }
    }

    fn search_from_remedies(&mut self, model: &Inputs) {
        let view = &mut self.view;
        if view.optimizing.is_some() {
            return view.show_error(super::steps::RUNNING);
        }
        let mut request = view.request.clone();
        let adds_replicas = view
            .risks
            .remedies()
            .flat_map(|remedy| &remedy.values)
            .any(|(key, _)| *key == hms_settings::Key::Replicas);
        request.genes = Vec::from_iter(adds_replicas.then(|| "all".to_owned()));
        let plan = match SearchPlan::new(model, &view.drafts.configuration(), &request) {
            Ok(plan) => plan,
            Err(error) => return view.show_error(error.to_string()),
        };
        let changes = Vec::from_iter(view.risks.remedies().map(|remedy| plan.changes_like(remedy)));
        let lost = changes.iter().filter(|changes| changes.is_empty()).count();
        view.start = changes.concat();
        view.start.sort_by_key(|change| change.text.clone());
        view.start.dedup_by_key(|change| change.text.clone());
        view.request = request;
        view.study = None;
        view.close_optimization();
        self.go(Page::Optimize);
        if lost > 0 {
            self.view.show_error(format!(
                "The search cannot change the settings of {lost} of the remedies, so it \
                 starts without those."
            ));
        }
    }

    /// Forgets the last review, and asks for one with these files.
    pub(super) fn reset_review(&mut self, with: Vec<PathBuf>) {
        if let Some(job) = self.view.risks.job {
            self.workers.stop(job);
        }
        self.view.risks = Risks { with, ..Risks::default() };
    }

    /// Starts a review if the shown one is not of the present model.
    pub(super) fn advance_review(&mut self) {
        let view = &self.view;
        let Some(model) = view.drafts.ready() else { return };
        let is_current = view.risks.model.as_deref() == Some(model.run_id());
        if view.page != Page::Simulate || view.tab != Tab::Risks || is_current {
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
