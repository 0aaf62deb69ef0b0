//! Plays a run that has ended, from the selected instant on.

use hms_machine::Instant;

use super::App;
use crate::command::Command;

impl App {
    /// Moves the selected instant on while the player runs.
    pub(super) fn play(&mut self, context: &egui::Context) {
        if !self.view.player.plays {
            return;
        }
        let Some(run) = self.view.run() else {
            self.view.player.plays = false;
            return;
        };
        // A window that was hidden for a while does not jump.
        let passed = f64::from(context.input(|input| input.stable_dt)).min(0.25);
        let (next, over) = self.view.player.advanced(
            self.view.instant,
            passed,
            run.chronicle.end(),
            &run.story.bands,
        );
        // The truth of every instant is read from the trace; beliefs and messages follow when the
        // player stops.
        self.view.instant = next;
        if over {
            self.carry_out(Command::Play(false));
        }
        context.request_repaint();
    }

    /// Starts or stops the player. At the end of a run it begins again.
    pub(super) fn set_playing(&mut self, plays: bool) {
        let Some(end) = self.view.run().map(|run| run.chronicle.end()) else { return };
        self.view.player.plays = plays;
        // A run is first shown at its worst moment, which is no place to begin.
        let is_untouched = self.view.run().is_some_and(|run| run.story.focus == self.view.instant);
        let begins = plays && (self.view.instant >= end || is_untouched);
        let instant = if begins { Instant::ZERO } else { self.view.instant };
        self.carry_out(Command::Seek(instant));
    }
}
