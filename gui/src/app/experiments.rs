//! Starts, opens and saves experiments.

use std::path::Path;
use std::sync::Arc;

use hms_inputs::InputError;
use hms_search::Objective;
use hms_study::campaign::Snapshot;

use super::App;
use super::files::Writing;
use super::trials::{MISTAKES, Purpose};
use crate::command::ExperimentAction;
use crate::view::campaign::Outline;
use crate::view::experiment::{
    CampaignFiles, Compared, Work, median_replicate, name_of, rival_of, run_of,
};
use crate::view::page::{Page, Tab};
use crate::view::recent::{Recent, remember};
use crate::worker::{IfLong, News, estimate, experiment};

const RUNNING: &str = "An experiment is running: wait for it, or stop it.";
/// The folder, among the results, of the campaigns that the form has run.
const CAMPAIGNS: &str = "campaigns";

impl App {
    pub(super) fn act_on_experiment(&mut self, action: ExperimentAction) {
        let state = &mut self.view.experiments;
        match action {
            ExperimentAction::Design(design) => {
                let before = state.design.replace(design.clone());
                if before.is_none_or(|before| before.compared != design.compared) {
                    state.read_scripts();
                }
                state.campaign = None;
                state.waiting = None;
                state.is_editing = state.job.is_none();
            }
            ExperimentAction::Compare(files) => {
                let Some(mut design) = state.design.clone() else { return };
                let mut sources =
                    if let Compared::Stacks(known) = design.compared { known } else { Vec::new() };
                sources.extend(files.iter().map(|file| file.display().to_string()));
                design.compared = Compared::Stacks(sources);
                design.sample = None;
                self.act_on_experiment(ExperimentAction::Design(design));
            }
            ExperimentAction::Measure(objectives) => {
                state.measured = objectives;
                state.plot();
            }
            ExperimentAction::Run => {
                // The form stays until its campaign has proved valid.
                state.is_editing = true;
                let file = match state.opened.clone() {
                    Some(file) => Ok(file),
                    None => self.campaign_of_form().and_then(|files| {
                        files.write(&self.results_folder().join(CAMPAIGNS).join(&files.name))
                    }),
                };
                match file {
                    Ok(file) => self.start_experiment(Work::Campaign(file), IfLong::AskFirst),
                    Err(why) => self.view.show_error(why),
                }
            }
            ExperimentAction::Continue => {
                if let Some(sweep) = state.sweep().cloned() {
                    self.start_experiment(Work::Rest(sweep), IfLong::AskFirst);
                }
            }
            ExperimentAction::Agree(agrees) => {
                if let Some((work, _)) = state.waiting.take().filter(|_| agrees) {
                    self.start_experiment(work, IfLong::RunAnyway);
                }
            }
            ExperimentAction::Stop => {
                if let Some(job) = state.job {
                    self.workers.stop(job);
                }
            }
            ExperimentAction::ShowForm(is_editing) => state.is_editing = is_editing,
            ExperimentAction::New => state.forget_model(),
            ExperimentAction::Save => match self.campaign_of_form() {
                Ok(files) => self.ask_where_to_write(&files.name.clone(), Writing::Campaign(files)),
                Err(why) => self.view.show_error(why),
            },
            ExperimentAction::OpenStudy(name) => {
                let files = CampaignFiles::of_study(name);
                match files.write(&self.results_folder().join(CAMPAIGNS).join(name)) {
                    Ok(campaign) => self.open(&campaign),
                    Err(why) => self.view.show_error(why),
                }
            }
            ExperimentAction::OpenRun(configuration, objective) => {
                self.open_median_run(configuration, &objective);
            }
        }
    }

    /// Shows the median run of a configuration, beside its rival's run of the same seed.
    fn open_median_run(&mut self, configuration: usize, objective: &Objective) {
        let Some(sweep) = self.view.experiments.sweep().cloned() else { return };
        let replicate = median_replicate(&sweep, configuration, objective);
        let run = |side: usize| (run_of(&sweep, side, replicate), name_of(&sweep, side));

        if let Some(rival) = rival_of(&sweep, objective, configuration) {
            let purpose = |shown, behind| Purpose::Beside { shown, behind };
            return self.run_derived_pair(run(configuration), run(rival), purpose, Tab::Services);
        }

        let (inputs, name) = run(configuration);
        let request = self.request(inputs, 1, Some(name));
        self.derived.insert(request.first.0);
        if self.start_runs(vec![request], None).is_some() {
            self.view.shown = None;
            self.show_tab(Tab::Services);
        }
    }

    fn campaign_of_form(&self) -> Result<CampaignFiles, String> {
        let state = &self.view.experiments;
        let (design, model) =
            state.design.as_ref().zip(self.view.drafts.ready()).ok_or(MISTAKES)?;
        CampaignFiles::of(design, &state.measured, model)
    }

    fn start_experiment(&mut self, work: Work, if_long: IfLong) {
        let parent = self.results_folder();
        let state = &mut self.view.experiments;
        if state.job.is_some() {
            return self.view.show_error(RUNNING);
        }

        state.progress = [0, 0];
        state.seconds_left = None;
        state.waiting = None;
        state.job = Some(self.workers.start(move |desk| experiment(desk, &work, &parent, if_long)));
        self.view.messages.clear();
    }

    /// Shows a campaign or a folder in place of the form. The model stays as it is.
    pub(super) fn open_experiment(&mut self, path: &Path) {
        let state = &mut self.view.experiments;
        if state.job.is_some() {
            return self.view.show_error(RUNNING);
        }
        state.forget_model();
        state.opened = Some(path.to_owned());
        state.outline = Outline::read(path);
        state.campaign = path.is_file().then(|| path.to_owned());
        if let Some(file) = state.campaign.clone() {
            self.workers.start(move |desk| estimate(desk, &file));
        }
        self.go(Page::Experiments);
    }

    pub(super) fn apply_experiment_news(&mut self, job: u64, news: News) {
        let state = &mut self.view.experiments;
        match news {
            News::Long(work, seconds) => state.waiting = Some((work, seconds)),
            News::Cost(file, runs, seconds) if state.opened.as_ref() == Some(&file) => {
                state.cost = Some((runs, seconds));
            }
            News::Cost(..) => {}
            News::Began(file) => {
                state.campaign = Some(file);
                state.is_editing = false;
                state.shown = None;
                state.plot();
            }
            News::Invalid(InputError::Wrong { problems, .. })
                if state.opened.is_none() && !problems.is_empty() =>
            {
                let is_sample = state.design.as_ref().is_some_and(|design| design.sample.is_some());
                self.view.show_error(format!(
                    "Check {}: {}.",
                    if is_sample { "the ranges" } else { "Vary and Compare" },
                    crate::view::draft::describe(&problems[0])
                ));
            }
            News::Invalid(error) => self.view.show_error(error.to_string()),
            News::Progress(progress, seconds_left) => {
                state.progress = progress;
                state.seconds_left = seconds_left;
            }
            News::Read(_) if state.job.is_some_and(|running| running != job) => {
                self.view.show_error(RUNNING)
            }
            News::Read(results) => self.show_results(results),
        }
    }

    fn show_results(&mut self, sweep: Arc<Snapshot>) {
        if self.view.experiments.job.is_none() {
            self.open_experiment(&sweep.folder);
        }
        let title = sweep.folder.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if let Some(recent) = Recent::of_path(&sweep.folder, title, "experiment".to_owned()) {
            remember(&mut self.view.recent, recent);
        }
        let state = &mut self.view.experiments;
        if state.opened.is_some() && state.shown.is_none() {
            if state.outline.parts.is_empty() {
                state.outline.add_layout(&sweep.layout);
            }
            state.measured = hms_lab::campaign_charts::sweep_objectives(&sweep.layout);
        }
        state.shown = Some(sweep);
        state.plot();
    }
}
