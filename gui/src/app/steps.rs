//! Goes from step to step, and starts the work that each needs.

use std::path::PathBuf;
use std::sync::Arc;

use hms_lab::export::{System, system_named};
use hms_search::tuning::folder::with_overrides;

use super::App;
use super::files::Writing;
use super::trials::Purpose;
use crate::view::exchange::{ExportRequest, Exported};
use crate::view::optimization::{Estimate, Optimization, Progress};
use crate::view::page::Page;
use crate::view::recent::{Recent, remember};
use crate::worker::{estimate, export, optimize};

impl App {
    pub(super) fn go(&mut self, page: Page) {
        let view = &mut self.view;
        view.page = page;
        view.has_model |= page != Page::Start;
        view.messages.retain(|message| message.wrong);
        match page {
            Page::Start | Page::Model | Page::Optimize | Page::Inspect => {}
            Page::Simulate => self.simulate = Some(Purpose::Draft),
            Page::Export => {
                if view.exported.is_none() {
                    self.export(None);
                }
            }
        }
    }

    /// Starts what has waited for the check of the drafts.
    pub(super) fn advance_steps(&mut self) {
        let drafts = &self.view.drafts;
        if drafts.checked != Some(drafts.revision) {
            return;
        }
        if self.running.is_none()
            && let Some(purpose) = self.simulate.take()
        {
            self.show_run_of_draft(purpose);
        }
        let Some(inputs) = self.view.drafts.ready().cloned() else { return };
        let view = &mut self.view;
        let is_known = view.estimate.as_ref().is_some_and(|known| known.run_id == inputs.run_id());
        if view.page == Page::Optimize && view.optimization.is_none() && !is_known {
            view.estimate = Some(Estimate { run_id: inputs.run_id().to_owned(), cost: None });
            let baseline = view.drafts.configuration();
            let job = self.workers.start(move |desk| estimate(desk, &inputs, &baseline));
            self.estimating.replace(job).into_iter().for_each(|earlier| self.workers.stop(earlier));
        }
    }

    /// The parent of the folders and files that the app writes by itself.
    pub(super) fn results_folder(&self) -> PathBuf {
        self.options.results.clone().unwrap_or_else(|| hms_lab::default_folders::RESULTS.into())
    }

    pub(super) fn optimize(&mut self) {
        let drafts = &self.view.drafts;
        let Some(inputs) = drafts.ready().cloned().filter(|_| self.view.optimizing.is_none())
        else {
            return;
        };
        let (baseline, results) = (drafts.configuration(), self.results_folder());
        let job = self.workers.start(move |desk| optimize(desk, &inputs, &baseline, &results));
        let view = &mut self.view;
        view.optimizing =
            Some(Progress { job, doing: "Starting…".to_owned(), ..Progress::default() });
        (view.page, view.optimization, view.exported) = (Page::Optimize, None, None);
        self.search_jobs.push(job);
    }

    /// A job has read the folder of a search: one that runs here, or one that the user has opened.
    pub(super) fn optimized(&mut self, job: u64, optimization: Arc<Optimization>) {
        let running = self.view.optimizing.as_ref().map(|progress| progress.job);
        if self.search_jobs.contains(&job) {
            if running != Some(job) {
                return;
            }
        } else if running.is_some() {
            return self
                .view
                .say(true, "An optimization is running: stop it before you open another.");
        } else {
            if let Some(result) =
                optimization.result.as_ref().filter(|_| !self.view.drafts.is_edited())
            {
                self.adopt_inputs(&result.inputs, Some(result.findings.baseline.clone()));
            }
            (self.view.page, self.view.exported, self.view.has_model) =
                (Page::Optimize, None, true);
        }
        if let Some(recent) = Recent::of_optimization(&optimization) {
            remember(&mut self.view.recent, recent);
        }
        self.view.optimization = Some(optimization);
    }

    /// Runs the baseline of the search with some changes, after the baseline if that has not run.
    pub(super) fn run_candidate(&mut self, name: String, overrides: &str) {
        let Some(search) = self.view.optimization.clone() else { return };
        let Some(baseline) = &search.inputs else {
            return self.view.say(true, "Open the scenario of this search and continue it first.");
        };
        let Some(stack) = with_overrides(baseline.stack(), overrides) else {
            return self
                .view
                .say(true, "This version of hms does not accept the candidate's settings.");
        };
        let own = search.result.as_ref().map(|result| result.findings.baseline.clone());
        let own = own.unwrap_or_else(|| self.view.drafts.configuration());
        if self.run_beside((baseline.with_stack(stack), name), (baseline.clone(), own)) {
            self.view.page = Page::Simulate;
        }
    }

    /// Exports the confirmed changes; by default to the last system, or else to the baseline's.
    pub(super) fn export(&mut self, system: Option<System>) {
        let Some(search) = &self.view.optimization else { return };
        let Some(result) = search.confirmed() else { return };
        let last = self.view.exported.as_ref().map(|exported| exported.request.system);
        let own = result.findings.systems.iter().find_map(|name| system_named(name));
        let request = ExportRequest {
            folder: search.folder.clone(),
            system: system.or(last).or(own).unwrap_or(System::Istio),
            files: self.view.patch_files.clone(),
        };
        self.view.exported = Some(Exported { request: request.clone(), outcome: None });
        let job = self.workers.start(move |desk| export(desk, request));
        self.exporting.replace(job).into_iter().for_each(|earlier| self.workers.stop(earlier));
    }

    pub(super) fn save_patch(&mut self) {
        let Some(exported) = &self.view.exported else { return };
        if let Some(patch) = exported.patch() {
            self.ask_place(exported.file_name(), Writing::Bytes(patch.text.clone().into_bytes()));
        }
    }
}
