//! One frame: receive the workers' reports, draw, carry out commands.

use egui::{CentralPanel, Frame, Margin, Panel, Ui};

use super::{AUTO_SAVE, App};
use crate::command::{Command, Kind};
use crate::pages::bar;
use crate::theme::Colors;
use crate::view::Message;
use crate::{palette, theme};

/// Frames after the last job until a screenshot is taken: layout and fonts are stable by then.
const SETTLING_FRAMES: u32 = 12;
/// How long a message that is not an error stays on screen.
const MESSAGE_SECONDS: f64 = 6.0;

impl App {
    /// Draws a frame.
    pub fn frame(&mut self, ui: &mut Ui) {
        let context = ui.ctx().clone();
        self.workers.wake(&context);
        if !theme::apply(&context, self.dark) {
            return;
        }
        self.apply_reports();
        self.play(&context);
        self.intercept_close(&context);
        self.advance_policy();
        self.advance_steps();
        self.check_drafts();
        let mut commands = palette::pressed(ui, &self.view);
        let dropped: Vec<_> = context.input(|input| {
            input.raw.dropped_files.iter().map(|file| file.path().to_owned()).collect()
        });
        if !dropped.is_empty() {
            commands.push(Command::Drop(dropped));
        }
        let colors = Colors::of(ui);
        let bar_frame =
            Frame::new().fill(colors.card).inner_margin(Margin::symmetric(theme::MARGIN as i8, 0));
        Panel::top("bar")
            .frame(bar_frame)
            .exact_size(bar::HEIGHT)
            .show(ui, |ui| bar::bar_ui(ui, &self.view, &mut commands));

        let page = CentralPanel::default().frame(Frame::new().fill(colors.ground));
        page.show(ui, |ui| self.pages.ui(ui, &self.view, &mut commands));
        self.messages_ui(&context, &mut commands);
        self.replace_dialog_ui(&context, &mut commands);
        self.conflict_dialog_ui(&context, &mut commands);
        self.palette.ui(ui, &self.view, &mut commands);
        self.quit_dialog_ui(&context, &mut commands);
        let now = context.input(|input| input.time);
        // The next frame draws the effects of the commands, and starts the work that they ask for.
        if !commands.is_empty() {
            context.request_repaint();
            self.saves_at = Some(now + AUTO_SAVE.as_secs_f64() + 1.0);
        }
        // The state is stored only after a frame, so an idle window needs one more.
        self.saves_at.take_if(|at| *at <= now);
        if let Some(at) = self.saves_at {
            context.request_repaint_after(std::time::Duration::from_secs_f64(at - now + 0.5));
        }
        for command in commands {
            self.carry_out_in(command, &context);
        }
        if let Some(path) = self.screenshot.take() {
            self.carry_out_in(Command::Screenshot(path), &context);
        }
        self.act_on_options(&context);
    }

    /// The last messages, over the page so that nothing moves. An error stays until the user
    /// dismisses it or goes to another page.
    fn messages_ui(&mut self, context: &egui::Context, commands: &mut Vec<Command>) {
        let now = context.input(|input| input.time);
        if self.messages_seen != self.view.message_count {
            self.messages_seen = self.view.message_count;
            self.message_since = now;
        }
        let left = self.message_since + MESSAGE_SECONDS - now;
        let all = &self.view.messages;
        let newest_first = all.iter().enumerate().rev();
        let shown = Vec::from_iter(
            newest_first
                .filter(|(place, message)| {
                    message.is_error || (left > 0.0 && place + 1 == all.len())
                })
                .take(3),
        );
        if shown.is_empty() {
            return;
        }
        if left > 0.0 {
            context.request_repaint_after(std::time::Duration::from_secs_f64(left + 0.5));
        }
        let area = egui::Area::new(egui::Id::unique("messages").with(self.view.message_count))
            .order(egui::Order::Foreground);
        // A click on the larger view of a chart would raise it over the messages.
        if self.view.enlarged.is_some() {
            context.move_to_top(area.layer());
        }

        let has_error = shown.iter().any(|(_, message)| message.is_error);
        area.anchor(egui::Align2::CENTER_BOTTOM, [0.0, -56.0]).interactable(has_error).show(
            context,
            |ui| {
                ui.set_max_width(640.0);
                for (place, message) in shown {
                    message_ui(ui, place, message, commands);
                }
            },
        );
    }

    /// Carries out the options of the command line, as soon as that is possible.
    fn act_on_options(&mut self, context: &egui::Context) {
        if self.options.run && self.view.drafts.is_ready() {
            self.options.run = false;
            context.request_repaint();
            self.carry_out(Command::Run);
        }
        if self.view.drafts.is_ready()
            && let Some(seeds) = self.options.measure.take()
        {
            self.carry_out(Command::Measure(seeds));
        }
        let Some(path) = self.options.screenshot.clone() else { return };
        context.request_repaint();
        let is_paused = self.pause_at_watched_instant();
        if self.options.run
            || self.options.measure.is_some()
            || (self.is_busy() && !is_paused)
            || self.view.drafts.checked.is_none()
        {
            self.quiet_frames = 0;
            return;
        }
        self.quiet_frames += 1;
        if self.quiet_frames == 1
            && let Some(incident) = self.options.incident
        {
            self.carry_out(Command::SelectIncident(Some(incident)));
        }
        if self.quiet_frames == SETTLING_FRAMES {
            self.carry_out_in(Command::Screenshot(path), context);
        }
    }

    /// Pauses a run at the instant of a screenshot; returns whether it is paused there.
    fn pause_at_watched_instant(&mut self) -> bool {
        let Some(at) = self.options.watch else { return false };
        let Some(live) = &self.view.live else { return false };
        if live.paused {
            return true;
        }
        if live.now.as_secs_f64() >= at {
            self.carry_out(Command::Pause(true));
        }
        false
    }
}

fn message_ui(ui: &mut Ui, place: usize, message: &Message, commands: &mut Vec<Command>) {
    let color = if message.is_error { Colors::of(ui).bad } else { Colors::of(ui).accent };
    let frame = Frame::popup(ui.style()).inner_margin(10).stroke(egui::Stroke::new(1.5, color));
    frame.show(ui, |ui| {
        egui::ScrollArea::vertical()
            .id_salt(place)
            .max_height(150.0)
            .show(ui, |ui| ui.label(&message.text));
        if message.offers_folder && ui.button("Choose another folder…").clicked() {
            commands.push(Command::Pick(Kind::ResultsParent));
        }
        if message.is_error && ui.small_button("Dismiss").clicked() {
            commands.push(Command::Dismiss(place));
        }
    });
}
