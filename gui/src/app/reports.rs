//! Applies the workers' reports to the view.

use std::sync::Arc;

use super::App;
use super::trials::Purpose;
use crate::command::Command;
use crate::view::page::Page;
use crate::view::run::{Led, Moment, RunView};
use crate::worker::{Report, Travel, open};

impl App {
    /// Applies all reports.
    pub(super) fn apply_reports(&mut self) {
        for report in self.workers.reports() {
            self.apply_report(report);
        }
    }

    /// Keeps the reports of the workers from the frames, or hands them over again.
    #[cfg(test)]
    pub(crate) fn hold_reports(&mut self, holds: bool) {
        self.workers.reports_max = if holds { 0 } else { usize::MAX };
    }

    /// Applies the first report that is held. Returns false if there is none.
    #[cfg(test)]
    pub(crate) fn apply_held_report(&mut self) -> bool {
        self.workers.reports_max = 1;
        let report = self.workers.reports().pop();
        self.workers.reports_max = 0;
        report.map(|report| self.apply_report(report)).is_some()
    }

    fn apply_report(&mut self, report: Report) {
        let view = &mut self.view;
        match report {
            Report::Checked { revision, result } => {
                self.checking = None;
                if revision == view.drafts.revision {
                    view.drafts.checked = Some(revision);
                    self.apply_check(*result);
                }
            }
            Report::Live(live) => {
                if self.running == Some(live.job) {
                    view.live = Some(*live);
                }
            }
            Report::Ran { run, travel } => self.add_run(run, travel),
            Report::Restoring(run, share) => {
                if self.restoring.is_some_and(|(known, _)| known == run) {
                    view.restoring = Some(share);
                }
            }
            Report::Recomputed(run) => self.show_recomputed(run),
            Report::Restored(run, travel) => {
                self.travels.insert(run, travel);
                view.restoring = None;
                let instant = view.instant;
                self.carry_out(Command::Seek(instant));
                if self.running.is_none() {
                    self.start_pending_fork();
                }
            }
            Report::Moment(moment) => self.show_moment(*moment),
            Report::Experiment(job, news) => self.apply_experiment_news(job, news),
            Report::Results(job, found) => self.apply_found(job, found),
            Report::Policy(job, outcome) if view.policy.job == Some(job) => {
                self.show_policy(outcome)
            }
            Report::Policy(..) => {}
            Report::ScriptChanged => self.follow_script_file(),
            Report::Folders(folders) => view.folders = folders,
            Report::Fixed(job, fixed) => {
                if view.risks.job == Some(job) {
                    view.risks.fixed = Some(*fixed);
                }
            }
            Report::Near { job, stacks, scenarios, campaigns } => {
                if job == self.listing {
                    view.stacks = stacks;
                    view.scenarios = scenarios;
                    view.campaigns = campaigns;
                }
            }
            Report::Queried(result) => view.query_result = Some(result),
            Report::Measured(scorecard) => view.scorecard = Some(scorecard),
            Report::Imported(imported) => self.apply_import(*imported),
            Report::Planned(job, plan) => {
                if self.planning == Some(job) {
                    view.plan = plan;
                }
            }
            Report::Refused(job, why) => {
                let searching = view.optimizing.as_ref().map(|progress| progress.job);
                if self.planning == Some(job) || searching == Some(job) {
                    view.refusal = Some(why);
                }
            }
            Report::Optimizing(progress) => {
                if let Some(known) =
                    view.optimizing.as_mut().filter(|known| known.job == progress.job)
                {
                    *known = progress;
                }
            }
            Report::Optimized(job, optimization) => self.show_optimization(job, optimization),
            Report::Reviewing(job, share) if view.risks.job == Some(job) => {
                view.risks.share = share
            }
            Report::Reviewed(job, outcome) if view.risks.job == Some(job) => {
                view.risks.outcome = Some(*outcome)
            }
            Report::Reviewing(..) | Report::Reviewed(..) => {}
            Report::Exported(request, outcome) => {
                if let Some(exported) =
                    view.exported.as_mut().filter(|known| known.request == request)
                {
                    exported.outcome = Some(*outcome);
                }
            }
            Report::Picked(command) => self.carry_out(command),
            Report::Place(job, path) => {
                if let Some(writing) = self.writings.remove(&job) {
                    self.write(writing, path);
                }
            }
            Report::Kept(id, folder) => {
                view.show_info(format!("Kept in {}.", folder.display()));
                if view.runs.iter().any(|run| run.id == id) {
                    // Once the folder has been read, what it holds takes the place of this run.
                    self.workers.start(move |desk| open(desk, id, &folder));
                }
            }
            Report::Error(text) => view.show_error(text),
            Report::Info(text) => view.show_info(text),
            Report::Done(job) => self.end_job(job),
        }
    }

    /// A job has ended, successfully or not: nothing waits for it any more.
    fn end_job(&mut self, job: u64) {
        if self.view.importing == Some(job) {
            self.end_import();
        }
        if self.view.results.running.take_if(|running| running.job == job).is_some() {
            self.list_searches();
        }
        let view = &mut self.view;
        view.optimizing.take_if(|progress| progress.job == job);
        self.search_jobs.retain(|known| *known != job);
        view.risks.job.take_if(|known| *known == job);
        view.experiments.job.take_if(|known| *known == job);
        view.policy.job.take_if(|known| *known == job);
        view.querying.take_if(|known| *known == job);
        view.jobs.retain(|(known, _)| *known != job);
        self.writings.remove(&job);
        if self.running == Some(job) {
            self.running = None;
            view.live = None;

            self.start_pending_fork();
        }
        let view = &mut self.view;
        if self.restoring.is_some_and(|(_, known)| known == job) {
            self.restoring = None;
            view.restoring = None;
            // What waited for these instants has started by now, or never will.
            self.pending_fork.take_if(|pending_fork| !pending_fork.waits_for_a_run());
        }
        if let Some(checking) = self.checking.filter(|checking| checking.job == job) {
            // The check failed without an answer. The same text would fail again; another may not.
            self.checking = None;
            view.drafts.checked = Some(checking.revision);
            view.drafts.inputs = None;
        }
    }

    fn show_moment(&mut self, moment: Moment) {
        let view = &mut self.view;
        let Some(run) = view.run().filter(|run| run.id == moment.run) else { return };
        match moment.led {
            Led::Stepped(_) => view.instant = moment.now,
            // The user has moved on to an instant that cannot be restored.
            Led::Asked if view.instant < run.snapshots_begin() => return,
            Led::Asked => {}
        }
        view.moment = Some(moment);
    }

    fn add_run(&mut self, run: Arc<RunView>, travel: Option<Travel>) {
        let id = run.id;
        if let Some(travel) = travel {
            self.travels.insert(id, travel);
        }
        self.view.runs.retain(|known| known.id != id);
        self.remember(&run);
        self.view.runs.push(Arc::clone(&run));
        self.view.runs.sort_by_key(|run| run.id);
        // The first of two runs that are shown together waits for the second.
        let awaits_second = match self.awaited {
            Some((last, Purpose::Beside { .. } | Purpose::Fault { .. })) => last != id,
            _ => false,
        };
        if awaits_second && self.running.is_some() {
            return;
        }
        let is_opened = run.wall.is_none();
        if is_opened && matches!(self.view.page, Page::Start | Page::Results) {
            if !self.view.drafts.is_edited() {
                self.adopt_inputs(&run.chronicle.inputs, Some(run.configuration.clone()));
            }
            self.view.has_model = true;
        }
        if is_opened {
            self.return_to_run();
            self.view.page = Page::Simulate;
        }
        let awaited = self.awaited.take_if(|(awaited, _)| *awaited == id);
        // A fork is shown at the instant from which the user has made it.
        let chosen = run.forked.filter(|_| awaited.is_none()).map(|(_, instant)| instant);
        self.present(id, awaited.map_or(Purpose::Draft, |(_, purpose)| purpose));
        if let Some(instant) = chosen {
            self.seek(instant);
        }
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Instant;

    use super::*;
    use crate::app::files::Writing;
    use crate::app::{Checking, Options};
    use crate::command::Draft;
    use crate::view::RunId;
    use crate::view::fixture::chronicle;
    use crate::view::run::Origin;

    #[test]
    fn a_run_that_was_kept_stays_if_its_folder_cannot_be_read() {
        let mut app = App::new(Options::default());
        app.view.runs.push(Arc::new(RunView::new(RunId(1), Origin::default(), chronicle("", 1))));
        app.apply_report(Report::Kept(RunId(1), "no/such/folder".into()));
        while app.is_busy() {
            app.apply_reports();
            std::thread::yield_now();
        }
        assert!(
            app.view
                .messages
                .iter()
                .any(|message| message.is_error && message.text.contains("no/such/folder"))
        );
        assert_eq!(app.view.runs.len(), 1);
    }

    #[test]
    fn a_check_that_fails_is_over_and_another_text_is_checked() {
        let mut app = App::new(Options::default());
        let revision = app.view.drafts.revision;
        app.checking = Some(Checking { revision, job: 99 });
        app.apply_report(Report::Done(98));
        assert!(app.checking.is_some());
        app.apply_report(Report::Done(99));
        app.check_drafts();
        assert!(app.checking.is_none(), "the text that failed is not tried for ever");
        assert!(!app.view.drafts.is_ready());
        app.carry_out(Command::Edit(Draft::Stack, "# other".to_owned()));
        app.check_drafts();
        assert!(app.checking.is_some());
    }

    #[test]
    fn a_worker_that_panics_is_reported_and_no_edit_is_lost() {
        let mut app = App::new(Options::default());
        app.carry_out(Command::Edit(Draft::Stack, "# mine".to_owned()));
        app.running = Some(app.workers.start(|_| panic!("the shelf fell down")));
        while app.running.is_some() {
            app.apply_reports();
            std::thread::yield_now();
        }
        assert!(
            app.view
                .messages
                .iter()
                .any(|message| message.is_error && message.text.contains("the shelf fell down"))
        );
        assert_eq!(app.view.drafts.stack.text, "# mine");
        app.carry_out(Command::Edit(Draft::Stack, String::new()));
        while !app.view.drafts.is_ready() {
            app.check_drafts();
            app.apply_reports();
        }
        app.carry_out(Command::Run);
        app.advance_steps();
        assert!(app.running.is_some(), "the next run goes ahead");
    }

    #[test]
    fn a_dialog_that_is_cancelled_leaves_nothing_to_be_written() {
        let mut app = App::new(Options::default());
        app.writings.insert(5, Writing::Bytes(vec![1]));
        app.writings.insert(6, Writing::Bytes(vec![2]));
        app.apply_report(Report::Done(5));
        assert_eq!(app.writings.keys().collect::<Vec<_>>(), [&6]);
    }

    #[test]
    fn a_run_whose_snapshots_are_gone_can_be_restored_and_blocks_no_other() {
        let asks = [
            Command::Fork { scenario: None, stack: None },
            Command::Step(1),
            Command::Seek(Instant::ZERO),
        ];
        for ask in asks {
            let mut app = App::new(Options::default());
            // The job reads the presets at first.
            while app.is_busy() {
                app.apply_reports();
            }
            app.view.shown = Some(RunId(1));
            app.travels.insert(RunId(1), Travel::gone());
            let name = format!("{ask:?}");
            app.carry_out(ask);
            app.apply_reports();
            assert!(app.travels.is_empty(), "{name}");
            assert_eq!((app.running, app.is_busy()), (None, false), "{name}");
        }
    }
}
