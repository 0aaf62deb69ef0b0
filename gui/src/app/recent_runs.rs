//! Recent runs: remembered when they end, and opened or repeated on request.

use std::sync::Arc;

use super::App;
use crate::command::Command;
use crate::view::page::Page;
use crate::view::recent::{Recent, Source, remember};
use crate::view::run::RunView;

impl App {
    /// Puts a run into the list of recent ones.
    pub(super) fn remember(&mut self, run: &Arc<RunView>) {
        if let Some(recent) = Recent::of(run).filter(|_| !self.derived.contains(&run.id.0)) {
            remember(&mut self.view.recent, recent);
        }
    }

    /// Opens the folder of a recent run, or runs it again from its inputs.
    pub(super) fn run_again(&mut self, place: usize) {
        let Some(recent) = self.view.recent.get(place).cloned() else { return };
        if let Source::Folder(folder) = recent.source {
            return self.carry_out(Command::Open(folder));
        }
        match recent.source.inputs() {
            Some(Ok(inputs)) => {
                if !self.view.drafts.is_edited() {
                    self.adopt_inputs(&inputs, recent.configuration);
                    return self.go(Page::Simulate);
                }
                let request = self.request(inputs, 1, recent.configuration);
                if self.start_runs(vec![request], self.view.speed).is_some() {
                    self.view.page = Page::Simulate;
                    self.view.shown = None;
                }
            }
            Some(Err(error)) => {
                self.view.show_error(format!(
                    "This version of hms no longer accepts the inputs of {}: {error}",
                    recent.title
                ));
            }
            None => {}
        }
    }
}
