//! Goes from step to step, and starts the work that each needs.

use std::sync::Arc;

use hms_inputs::input_files::check_overrides;
use hms_lab::evolve::Start;
use hms_lab::export::System;
use hms_machine::Seed;
use hms_search::{FaultOrigin, Launch, Request};
use hms_stack::Configuration;

use super::App;
use super::files::Writing;
use super::trials::{MISTAKES, Purpose};
use crate::command::{Command, Kind};
use crate::view::Study;
use crate::view::campaign::Outline;
use crate::view::exchange::{ExportRequest, Exported};
use crate::view::optimization::{Optimization, Progress};
use crate::view::page::{Page, Tab};
use crate::view::search::{Pool, Search};
use crate::worker::{Task, export, optimize, plan};

pub(super) const RUNNING: &str = "An optimization is running: wait for it, or stop it.";

impl App {
    pub(super) fn go(&mut self, page: Page) {
        self.return_to_run();
        let view = &mut self.view;
        // A held-out fault is still there after a visit to pages that cannot change the model.
        let returns_to_fault = self.has_left_fault;
        let shows_fault = view.page == Page::Simulate
            && view.shown.is_some_and(|run| self.derived.contains(&run.0));
        self.has_left_fault = (shows_fault || self.has_left_fault)
            && matches!(page, Page::Export | Page::Experiments | Page::Results);

        view.page = page;
        view.has_model |= !matches!(page, Page::Start | Page::Results);
        view.messages.retain(|message| message.is_error);
        match page {
            Page::Start | Page::Results => self.list_results(),
            Page::Experiments => view.experiments.read_scripts(),
            Page::Model | Page::Optimize | Page::Search => {}
            Page::Simulate if returns_to_fault => {}
            Page::Simulate => self.simulate = Some(Purpose::Draft),
            Page::Export => {
                if view.exported.is_none() {
                    self.export(None);
                }
                // Without the result of a search, the patch of confirmed remedies takes its place.
                let view = &mut self.view;
                if view.optimization.is_none() {
                    view.exported =
                        view.risks.fixed.as_ref().and_then(|fixed| fixed.exported.clone());
                }
            }
        }
    }

    /// Starts what has waited for the check of the drafts.
    pub(super) fn advance_steps(&mut self) {
        self.advance_review();

        // A search that was refused has no result, and its form says why.
        let view = &mut self.view;
        if view.page == Page::Search && view.optimization.is_none() && view.optimizing.is_none() {
            view.page = Page::Optimize;
        }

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
        let asked = (inputs.run_id().to_owned(), view.request.clone());
        if view.page == Page::Experiments {
            view.experiments.suit(&inputs);
        }
        let shows_cost =
            view.page == Page::Experiments || (view.page == Page::Optimize && view.study.is_none());
        if shows_cost && self.planned.as_ref() != Some(&asked) {
            let previous = self.planned.replace(asked);
            if previous.is_none_or(|(run_id, _)| run_id != inputs.run_id()) {
                view.plan.trial_time = None;
            }
            view.refusal = None;
            let time = view.plan.trial_time;
            let baseline = view.drafts.configuration();
            let request = view.request.clone();
            let job =
                self.workers.start(move |desk| plan(desk, &inputs, &baseline, &request, time));
            if let Some(earlier) = self.planning.replace(job) {
                self.workers.stop(earlier);
            }
        }
    }

    /// Takes the form of Optimize, and says so if its algorithm does not suit the new objectives.
    pub(super) fn take_request(&mut self, request: Request) {
        let before = std::mem::replace(&mut self.view.request, request);
        let request = &self.view.request;
        let is_dropped = request.algorithm.is_none() && request.objectives != before.objectives;
        if let Some(algorithm) = before.algorithm.filter(|_| is_dropped) {
            self.view.show_info(format!(
                "`{algorithm}` does not take this number of objectives, so the search uses `guided`."
            ));
        }
    }

    /// Shows a campaign, with what its folder holds already.
    pub(super) fn open_campaign(&mut self, study: Study) {
        if self.view.optimizing.is_some() {
            return self.view.show_error(RUNNING);
        }
        self.view.close_optimization();
        if Search::is_in(&study.folder) {
            self.open(&study.folder);
        }
        self.view.study_outline = Outline::read(&study.campaign);
        self.view.study = Some(study);
        self.go(Page::Optimize);
    }

    /// Starts the search of the form.
    pub(super) fn optimize(&mut self) {
        let view = &self.view;
        let task = match (&view.study, &view.drafts.inputs) {
            // Starting again repeats no trial whose result is in the folder.
            (Some(study), _) if view.has_own_search() || Search::is_begun_in(&study.folder) => {
                Task::Campaign(study.clone(), Start::Fresh)
            }
            (Some(study), _) => Task::Campaign(study.clone(), Start::Auto),
            (None, Some(inputs)) => Task::Model(
                Launch {
                    campaign: None,
                    // The check of a seed that was just typed may still be under way.
                    inputs: inputs.with_seed(hms_machine::Seed(view.drafts.seed)),
                    baseline: view.drafts.configuration(),
                    request: view.request.clone(),
                    start: view.start.clone(),
                },
                self.results_folder(),
            ),
            (None, None) => return self.view.show_error(MISTAKES),
        };
        self.start_task(task);
    }

    pub(super) fn continue_search(&mut self) {
        let Some(stopped) = &self.view.optimization else { return };
        let task = match (&self.view.study, &stopped.launch) {
            (Some(study), _) => Task::Campaign(study.clone(), Start::Resume),
            (None, Some(launch)) => Task::Continue(launch.clone(), stopped.search.folder.clone()),
            (None, None) => return,
        };
        self.start_task(task);
    }

    /// Opens the form of the shown search. That of a campaign needs its file.
    pub(super) fn search_again(&mut self) {
        let Some(search) = self.view.optimization.clone() else { return };
        match &search.launch {
            _ if self.view.study.is_some() => {}
            Some(launch) if !search.is_campaign => self.adopt_launch(launch),
            _ if search.is_campaign => return self.carry_out(Command::Pick(Kind::Campaign)),
            _ => return self.carry_out(Command::Pick(Kind::Scenario)),
        }
        self.go(Page::Optimize);
    }

    /// Makes the inputs of a search the model, and fills the form with its request.
    fn adopt_launch(&mut self, launch: &Launch) {
        if !self.view.is_model(&launch.inputs) {
            self.adopt_inputs(&launch.inputs, Some(launch.baseline.clone()));
        } else if self.view.drafts.seed != launch.inputs.seed().0 {
            self.carry_out(Command::Seed(launch.inputs.seed().0));
        }
        self.view.request = launch.request.clone();
        self.view.start = launch.start.clone();
    }

    pub(super) fn start_task(&mut self, task: Task) {
        let view = &mut self.view;
        if view.optimizing.is_some() {
            return view.show_error(RUNNING);
        }
        if !matches!(
            task,
            Task::Confirm(..) | Task::Continue(..) | Task::Campaign(_, Start::Resume)
        ) {
            view.close_optimization();
        }
        let job = self.workers.start(move |desk| optimize(desk, task));
        view.optimizing =
            Some(Progress { job, doing: "Starting…".into(), ..Progress::default() });
        view.is_paused = false;
        view.shows_evolution = false;
        view.page = Page::Search;
        self.search_jobs.push(job);
    }

    /// A job has read the folder of a search: one that runs here, or one that the user has opened.
    pub(super) fn show_optimization(&mut self, job: u64, optimization: Arc<Optimization>) {
        let running = self.view.optimizing.as_ref().map(|progress| progress.job);
        let folder = &optimization.search.folder;
        if self.search_jobs.contains(&job) {
            if running != Some(job) {
                return;
            }
        } else if running.is_some() {
            return self.view.show_error(RUNNING);
        } else {
            let is_known = self.view.search.as_ref().is_some_and(|shown| shown.folder == *folder);
            self.go(Page::Search);
            self.view.study.take_if(|study| study.folder != *folder);
            self.view.shows_evolution &= is_known;
            self.view.shows_evolution |= std::mem::take(&mut self.opens_evolution);
            if let Some(launch) = &optimization.launch
                && !optimization.is_campaign
                && !self.view.drafts.is_edited()
            {
                self.adopt_launch(launch);
            }
        }
        self.remember_search(folder);
        self.follow_search(folder);
        self.view.exported = None;
        self.view.search = Some(Arc::clone(&optimization.search));
        self.view.optimization = Some(optimization);
    }

    pub(super) fn run_candidate(&mut self, pool: Pool, row: usize) {
        let Some(search) = &self.view.search else { return };
        let kind = match pool {
            Pool::Finalists => "finalist",
            Pool::All => "candidate",
        };
        match search.stack(pool, row) {
            Ok(stack) => self.run_beside_baseline(stack, format!("{kind} {row}")),
            Err(why) => self.view.show_error(why),
        }
    }

    pub(super) fn run_winner(&mut self, place: usize) {
        let Some(search) = &self.view.optimization else { return };
        let Some(winner) = search.stacks().get(place) else { return };
        let name = if search.result.is_some() { "optimized" } else { &winner.name };
        match winner.stack.clone() {
            Some(stack) => self.run_beside_baseline(stack, name.to_owned()),
            None => self.view.show_error("This version of hms does not accept its stack."),
        }
    }

    /// Runs the scenario of the search, or the drafted one if its folder does not have that.
    fn run_beside_baseline(&mut self, stack: Configuration, name: String) {
        let Some(optimization) = self.view.optimization.clone() else { return };
        let Some(inputs) = optimization.inputs.as_ref().or(self.view.drafts.ready()).cloned()
        else {
            return self.view.show_error(MISTAKES);
        };
        if let Err(error) = check_overrides(inputs.stated_scenario(), &stack, None) {
            return self.view.show_error(error.to_string());
        }
        if optimization.inputs.is_none() {
            self.view
                .show_info("The folder of the search has no scenario, so this runs the model's.");
        }
        let baseline = match (&optimization.result, &optimization.search.base) {
            (Some(result), _) => (inputs.clone(), result.findings.baseline.clone()),
            (None, Some(base)) => {
                (inputs.with_stack(base.clone()), optimization.baseline().to_owned())
            }
            (None, None) => (inputs.clone(), self.view.drafts.configuration()),
        };
        if self.run_beside((inputs.with_stack(stack), name), baseline) {
            self.show_tab(Tab::Services);
        }
    }

    /// Runs the seed of a fault with the baseline and with the result.
    pub(super) fn open_fault(&mut self, origin: Option<FaultOrigin>) {
        let Some(search) = self.view.optimization.clone() else { return };
        let winner = search.stacks().first().and_then(|winner| winner.stack.clone());
        let Some((inputs, winner)) = search.inputs.as_ref().zip(winner) else { return };
        let before = inputs.with_seed(origin.map_or(inputs.seed(), |origin| Seed(origin.seed)));
        let after = (before.with_stack(winner), "optimized".to_owned());
        let position = origin.map(|origin| origin.position);
        let purpose = |shown, behind| Purpose::Fault { shown, behind, position };
        let before = (before, search.baseline().to_owned());
        self.run_derived_pair(after, before, purpose, Tab::OneFault);
    }

    pub(super) fn save_winner(&mut self, place: usize) {
        if let Some(winner) =
            self.view.optimization.as_ref().and_then(|search| search.stacks().get(place))
        {
            let bytes = Writing::Bytes(winner.text.clone().into_bytes());
            self.ask_where_to_write(&format!("{}.toml", winner.name), bytes);
        }
    }

    /// Exports the confirmed changes; by default to the last system, or else to the baseline's. For
    /// HMS's own stack there is nothing to translate: the page shows the stack file.
    pub(super) fn export(&mut self, system: Option<System>) {
        let Some(optimization) = &self.view.optimization else { return };
        let Some(result) = optimization.confirmed() else { return };
        let last = self.view.exported.as_ref().map(|exported| exported.request.system);
        let of_baseline = result.findings.systems.iter().find_map(|name| System::named(name));
        let Some(system) = system.or(last).or(of_baseline) else { return };
        let folder = optimization.search.folder.clone();
        let request = ExportRequest { folder, system, files: self.view.patch_files.clone() };
        self.view.exported = Some(Exported { request: request.clone(), outcome: None });
        let job = self.workers.start(move |desk| export(desk, request));
        if let Some(earlier) = self.exporting.replace(job) {
            self.workers.stop(earlier);
        }
    }

    pub(super) fn save_patch(&mut self, exported: Option<Exported>) {
        let Some(exported) = exported else { return };
        if let Some(patch) = exported.patch() {
            self.ask_where_to_write(
                exported.file_name(),
                Writing::Bytes(patch.text.clone().into_bytes()),
            );
        }
    }
}
