//! Carries out the user's commands.

use hms_inspect::session::Fork;
use hms_results::plots;

use super::App;
use super::files::{Writing, file_name, save_picture};
use super::results_folder::writes_results;
use crate::command::{Command, Draft};
use crate::view::examples::BLANK;
use crate::view::page::{Page, Tab};
use crate::worker::{Task, pick};

impl App {
    /// Carries out commands that need the window.
    pub(super) fn carry_out_in(&mut self, command: Command, context: &egui::Context) {
        match command {
            Command::Copy(text) => {
                context.copy_text(text);
                self.view.show_info("Copied.");
            }
            Command::KeepForCommand => {
                if let Some(line) = self.keep_for_command() {
                    context.copy_text(line);
                }
            }
            Command::KeepForSearch => {
                if let Some(line) = self.keep_for_search() {
                    context.copy_text(line);
                }
            }
            Command::Quit => self.quit(context),
            Command::Leave(may_quit) => {
                self.view.losses = None;
                self.may_quit = may_quit;
                if may_quit {
                    context.send_viewport_cmd(egui::ViewportCommand::Close);
                }
            }
            Command::Screenshot(path) => {
                let close = self.options.screenshot.is_some().then(|| context.clone());
                context.request_screenshot(move |image| save_picture(&image, &path, close));
            }
            command => self.carry_out(command),
        }
    }

    /// Carries out commands that need no window.
    pub(super) fn carry_out(&mut self, command: Command) {
        if self.would_lose_edits(&command) {
            self.replacing = Some(command);
            return;
        }
        if writes_results(&command) && !self.can_write_results() {
            return;
        }

        match command {
            Command::Go(page) => {
                self.view.messages.clear();
                let has_result = page == Page::Optimize && self.view.has_own_search();
                self.go(if has_result { Page::Search } else { page });
            }
            Command::OpenExample(example) => {
                self.begin_with(example.text(), Page::Simulate);
                self.view.request = example.request();
                self.view.tab = example.tab;
            }
            Command::DrawSystem => self.begin_with(BLANK, Page::Model),
            Command::Import(request) => self.import(request),
            Command::CancelImport => {
                if let Some(job) = self.view.importing {
                    self.workers.stop(job);
                }
            }
            Command::AdoptRun => {
                if let Some(run) = self.view.run().cloned() {
                    self.adopt_inputs(&run.chronicle.inputs, Some(run.configuration.clone()));
                }
            }
            Command::Drop(paths) => self.drop_files(paths),
            Command::Select(selection) => self.view.selection = selection,
            Command::Change(edit) => self.change_model(edit),
            Command::Undo => self.undo(),
            Command::Redo => self.redo(),
            Command::UseStack(name) => self.use_stack(name),
            Command::DiscardAll(then) => {
                self.replacing = None;
                self.discard_all();
                if let Some(command) = then {
                    self.carry_out(*command);
                }
            }
            Command::KeepEdits => {
                self.replacing = None;
                self.conflict = None;
            }
            Command::Overlay(run) => {
                self.view.overlay = run;
                self.view.finding = None;
            }
            Command::NewOptimization => {
                self.view.study = None;
                self.view.start.clear();
                self.view.close_optimization();
            }
            Command::Ask(request) => self.take_request(request),
            Command::ShowEvolution(is_shown) => self.view.shows_evolution = is_shown,
            Command::Optimize => self.optimize(),
            Command::ContinueSearch => self.continue_search(),
            Command::SearchAgain => self.search_again(),
            Command::Confirm(pick) => {
                if let Some(search) = &self.view.search {
                    self.start_task(Task::Confirm(search.folder.clone(), pick));
                }
            }
            Command::PauseOptimizing(wait) => {
                self.view.is_paused = wait;
                if let Some(search) = &self.view.optimizing {
                    self.workers.pause(search.job, wait);
                }
            }
            Command::StopOptimizing => {
                if let Some(progress) = &self.view.optimizing {
                    self.workers.stop(progress.job);
                }
            }
            Command::RunCandidate { pool, row } => self.run_candidate(pool, row),
            Command::RunWinner(place) => self.run_winner(place),
            Command::SaveWinner(place) => self.save_winner(place),
            Command::ExportTo(None) => self.view.exported = None,
            Command::ExportTo(system) => self.export(system),
            Command::PatchFiles(files) => {
                self.view.patch_files = files;
                self.export(None);
            }
            Command::ShowTab(tab) => {
                self.view.has_model = true;
                // A script can be opened before the model has run.
                if self.view.tab == Tab::Policy && self.view.run().is_none() {
                    self.go(Page::Simulate);
                }
                self.show_tab(tab);
            }
            Command::OpenFault(origin) => self.open_fault(origin),
            Command::Results(action) => self.act_on_results(action),
            Command::Enlarge(chart) => {
                self.view.enlarged = chart.map(|chart| plots::Chart { window: None, ..*chart });
            }
            Command::Remedies(action) => self.act_on_remedies(action),
            Command::Experiment(action) => self.act_on_experiment(action),
            Command::Review(files) => self.reset_review(files),
            Command::CancelReview => {
                if let Some(job) = self.view.risks.job {
                    self.workers.stop(job);
                }
            }
            Command::SavePatch => self.save_patch(self.view.exported.clone()),
            Command::Pick(kind) => pick(&mut self.workers, kind),
            Command::UseResultsFolder(folder) => self.use_results_folder(folder),
            Command::Open(path) => self.open(&path),
            Command::Save(draft) => self.save_draft(draft),
            Command::Overwrite(draft) => self.write_draft(draft),
            Command::Reload(draft) => self.reload(draft),
            Command::Policy(action) => self.act_on_policy(action),
            Command::Edit(draft, text) => self.edit_by_typing(draft, text),
            Command::Discard(Draft::Script) => {
                self.edit(Draft::Script, self.view.drafts.script.saved.clone());
                self.follow_script_file();
            }
            Command::Discard(draft) => self.edit(draft, self.view.drafts.text(draft).saved.clone()),
            Command::Set(name, value) => self.set_parameter(name, value),
            Command::Adopt(stack) => self.adopt_stack(&stack),
            Command::Seed(seed) => {
                self.view.drafts.seed = seed;
                self.view.drafts.touch();
            }
            Command::NextEpisode => self.run_next_episode(),
            Command::Replicates(runs) => self.view.drafts.replicates = runs.max(1),
            Command::Full(full) => {
                self.view.drafts.full = full;
                self.view.drafts.touch();
            }
            Command::Run => self.run(),
            Command::RunWhenChecked => self.options.run = true,
            Command::Pause(wait) => {
                if let Some(job) = self.running {
                    self.workers.pause(job, wait);
                }
            }
            Command::Cancel => {
                if let Some(job) = self.running {
                    self.workers.stop(job);
                }
            }
            Command::Speed(speed) => {
                self.view.speed = speed;

                if let Some(job) = self.running {
                    self.workers.set_speed(job, speed);
                }
            }
            Command::Play(plays) => self.set_playing(plays),
            Command::PlaySpeed(speed) => self.view.player.speed = speed,
            Command::Inject(node, injection) => self.inject(node, injection),
            Command::WithoutHealing => self.run_without_healing(),
            Command::RunAgain(place) => self.run_again(place),
            Command::Show(id) => self.show(id),
            Command::Close(id) => self.close(id),
            Command::SelectIncident(incident) => self.select_incident(incident),
            Command::Seek(instant) => self.seek(instant),
            Command::Step(by) => self.step(by),
            Command::SelectNode(node) => {
                self.view.node = node;
                let instant = self.view.instant;
                self.seek(instant);
            }
            Command::Restore => self.restore(),
            Command::Fork { scenario, stack } => {
                self.fork(Fork { scenario, stack: stack.map(|stack| *stack) })
            }
            Command::Query(query) => self.query(query),
            Command::StopQuery => {
                if let Some(job) = self.view.querying {
                    self.workers.stop(job);
                }
            }
            Command::Measure(seeds) => self.measure(seeds),
            Command::Keep => self.keep_run(),
            Command::ExportPicture(kind, format) => self.export_picture(kind, format),
            Command::ExportChart(chart, format, size) => {
                let title = if chart.title.is_empty() { "chart" } else { &chart.title };
                let name = format!("{}.{}", file_name(title), format.name());
                let [width_mm, height_mm] = size.map_or([None; 2], |size| size.map(Some));
                let sized = plots::Appearance { width_mm, height_mm, ..Default::default() };
                let draw = move || plots::draw_chart(&chart, format, sized);
                self.ask_where_to_write(&name, Writing::Picture(Box::new(draw)));
            }
            Command::ExportBars(bars, format) => {
                let name = format!("{}.{}", file_name(&bars.title), format.name());
                let draw = move || plots::draw_bars(&bars, format, plots::Tone::Light);
                self.ask_where_to_write(&name, Writing::Picture(Box::new(draw)));
            }
            Command::ExportFile(name, file, format) => self.ask_where_to_write(
                &format!("{}.{}", file_name(name), format.name()),
                Writing::File(file, format),
            ),
            Command::ExportTable(table, format) => self.export_table(table, format),
            Command::ExportSheet(sheet, format) => {
                self.ask_where_to_write(
                    &format!("{}.{}", file_name(&sheet.name), format.name()),
                    Writing::Sheet(sheet, format),
                );
            }
            Command::PickScreenshot => self.ask_where_to_write("hms.png", Writing::Window),
            Command::ToggleTheme => self.dark = !self.dark,
            Command::TogglePalette => self.palette.toggle(),
            Command::ShowError(text) => self.view.show_error(text),
            Command::Dismiss(place) => {
                self.view.messages.remove(place);
            }
            // These need the window: see `carry_out_in`.
            Command::Copy(_)
            | Command::KeepForCommand
            | Command::KeepForSearch
            | Command::Quit
            | Command::Leave(_)
            | Command::Screenshot(_) => {}
        }
    }

    pub(super) fn show_tab(&mut self, tab: Tab) {
        self.view.page = Page::Simulate;
        self.view.tab = tab;
    }
}
