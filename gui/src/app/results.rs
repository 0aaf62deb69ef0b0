//! Lists, ticks, opens and repeats searches.

use std::path::Path;

use hms_search::listing;

use super::App;
use crate::command::ResultsAction;
use crate::view::campaign::Outline;
use crate::view::page::Page;
use crate::view::recent::{Recent, Source, remember};
use crate::view::results::{Running, key_of};
use crate::worker::{Batch, Found, list_searches, read_searches, run_batch};

impl App {
    /// Finds the searches among the results, and those that were opened from elsewhere.
    pub(super) fn list_searches(&mut self) {
        let parent = self.results_folder();
        let elsewhere = self.view.recent.iter().filter_map(|recent| match &recent.source {
            Source::Folder(folder) => Some(folder.clone()),
            Source::Inputs { .. } => None,
        });
        let elsewhere = Vec::from_iter(elsewhere);
        self.workers.start(move |desk| list_searches(desk, &parent, &elsewhere));
    }

    /// Lets the list have a search from now on, wherever the app starts. One entry stands for all
    /// searches among the results, which would otherwise push the recent runs out.
    pub(super) fn remember_search(&mut self, folder: &Path) {
        let [folder, parent] = [folder, &self.results_folder()]
            .map(|path| std::path::absolute(path).unwrap_or_default());
        let place = if folder.starts_with(&parent) { parent } else { folder };
        if let Some(recent) = Recent::of_path(&place, String::new(), String::new()) {
            remember(&mut self.view.recent, recent);
        }
    }

    /// Lets the page follow a search that runs on its own page.
    pub(super) fn follow_search(&mut self, folder: &Path) {
        if let Ok(folder) = std::path::absolute(folder)
            && self.view.page == Page::Results
        {
            self.workers.start(move |desk| read_searches(desk, listing::within(&folder)));
        }
    }

    pub(super) fn open_comparison(&mut self, campaign: &Path) {
        self.view.results.campaign = Some((campaign.to_owned(), Outline::read(campaign)));
        self.go(Page::Results);
    }

    pub(super) fn act_on_results(&mut self, action: ResultsAction) {
        let results = &mut self.view.results;
        match action {
            ResultsAction::Tick(key, is_on) => {
                results.tick(&key, is_on);
                results.comparison = None;
                results.campaign.take_if(|_| results.running.is_none());
                self.arrange_results();
            }
            ResultsAction::Open { folder, evolution } => {
                self.opens_evolution = evolution;
                self.open(&folder);
            }
            ResultsAction::Repeat(repeat) => self.start_batch(Batch::Repeat(repeat)),
            ResultsAction::Continue(folders) => self.start_batch(Batch::Continue(folders)),
            ResultsAction::Compare(campaign) => {
                results.ticked.clear();
                self.start_batch(Batch::Compare(campaign));
            }
            ResultsAction::Stop => {
                results.running.iter().for_each(|running| self.workers.stop(running.job))
            }
        }
    }

    fn start_batch(&mut self, batch: Batch) {
        if self.view.results.running.is_some() {
            return self
                .view
                .show_error("Other searches are running: wait for them, or stop them.");
        }
        let parent = self.results_folder();
        let job = self.workers.start(move |desk| run_batch(desk, batch, &parent));
        self.view.results.running = Some(Running { job, ..Running::default() });
        self.view.results.comparison = None;
    }

    pub(super) fn apply_found(&mut self, job: u64, found: Found) {
        let results = &mut self.view.results;
        let running = results.running.as_mut().filter(|running| running.job == job);
        match found {
            Found::List(all) => {
                results.take_list(all);
                self.arrange_results();
            }
            Found::Searches(all) => {
                let mut keys = Vec::from_iter(all.iter().map(|(search, _)| key_of(search)));
                let mut ticked = running.map(|running| &mut running.ticked);
                keys.retain(|key| ticked.as_mut().is_some_and(|ticked| ticked.insert(key.clone())));
                keys.iter().for_each(|key| results.tick(key, true));

                for (search, searched) in all {
                    results.searched.insert(search.folder.clone(), searched);
                    results.listed.insert(search.folder.clone(), search);
                }
                self.arrange_results();
            }
            Found::Comparison(comparison) => {
                let (is_opened, folder) = (running.is_none(), comparison.folder.clone());
                (results.comparison, results.campaign) = (Some(comparison), None);
                self.remember_search(&folder);
                if is_opened {
                    self.go(Page::Results);
                }
            }
            Found::Progress(progress) => {
                running.into_iter().for_each(|running| running.progress = progress)
            }
            Found::Cost(cost) => {
                running.into_iter().for_each(|running| running.cost.clone_from(&cost))
            }
        }
    }

    /// Renews rows and charts, and reads the ticked searches that these lack.
    fn arrange_results(&mut self) {
        self.view.results.arrange();
        let unread = self.view.results.unread();
        if !unread.is_empty() {
            self.workers.start(move |desk| read_searches(desk, unread));
        }
    }
}
