//! Plays runs: the first one at a speed at which it can be watched, and those that have ended from
//! the selected instant on.

use hms_machine::{Duration, Instant};

use super::App;
use crate::command::Command;
use crate::view::player::first_speed;

/// Whether somebody still has to see how fast a run goes.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) enum First {
    /// No run was started and no speed was chosen yet.
    #[default]
    Ahead,
    /// The first run goes at this speed.
    Shown(Option<f64>),
    /// The speed is the user's affair.
    Over,
}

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

    /// Chooses the speed of a run that is about to start, if it is the first and nobody has chosen
    /// one.
    pub(super) fn introduce(&mut self, length: Duration, replicates: u32) {
        // Pictures, and windows that were opened for another panel, are to be ready soon.
        let watched =
            self.options.screenshot.is_none() && self.options.panel.is_none() && replicates == 1;
        if self.first_speed == First::Ahead {
            self.first_speed = First::Over;
            if watched && let Some(speed) = first_speed(length) {
                self.first_speed = First::Shown(Some(speed));
                self.view.speed = Some(speed);
            }
        }
    }

    /// The first run has ended: the next ones are as fast as possible, unless the user has chosen a
    /// speed meanwhile.
    pub(super) fn introduced(&mut self) {
        if let First::Shown(speed) = self.first_speed {
            self.first_speed = First::Over;
            if self.view.speed == speed {
                self.view.speed = None;
            }
        }
    }
}
