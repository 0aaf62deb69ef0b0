//! Asks before something is lost: at the end of the app, and when edits would be replaced.

use egui::{Context, Modal, ViewportCommand};

use super::App;
use crate::command::Command;

impl App {
    /// What would be lost if the app ended now. Drafts and recent runs are kept, and a search can
    /// be resumed from its folder.
    fn losses(&self) -> Vec<String> {
        let mut losses = Vec::new();
        if let Some(live) = &self.view.live {
            losses.push(format!("the run in progress: {}, seed {}", live.scenario, live.seed));
        }
        if self.view.optimizing.is_some() || self.view.results.running.is_some() {
            losses.push(
                "the present generation of the search in progress; it can be resumed after the \
                 last complete one"
                    .to_owned(),
            );
        }
        let lost = self.view.runs.iter().filter(|run| {
            let again = crate::view::recent::Recent::of(run);
            run.folder.is_none()
                && !self.derived.contains(&run.id.0)
                && again.is_none_or(|again| !self.view.recent.contains(&again))
        });
        losses.extend(lost.map(|run| {
            format!(
                "{}: it is in no folder, and cannot be run again from the list of recent runs",
                run.label
            )
        }));
        losses
    }

    /// Ends the app, or asks whether to.
    pub(super) fn quit(&mut self, context: &Context) {
        let losses = if self.may_quit || self.options.screenshot.is_some() {
            Vec::new()
        } else {
            self.losses()
        };
        if losses.is_empty() {
            self.may_quit = true;
            context.send_viewport_cmd(ViewportCommand::Close);
        } else {
            self.view.losses = Some(losses);
        }
    }

    /// Asks when the window is closed by other means than a command.
    pub(super) fn intercept_close(&mut self, context: &Context) {
        if self.may_quit || !context.input(|input| input.viewport().close_requested()) {
            return;
        }
        self.quit(context);
        if self.view.losses.is_some() {
            context.send_viewport_cmd(ViewportCommand::CancelClose);
        }
    }

    /// The question whether to discard edits, while a command waits for its answer.
    pub(super) fn replace_dialog_ui(&self, context: &Context, commands: &mut Vec<Command>) {
        let Some(waiting) = &self.replacing else { return };
        let modal = Modal::new(egui::Id::unique("replace")).show(context, |ui| {
            ui.heading("Discard your edits?");
            ui.label(
                "The present model has edits that are in no file. You can save them under File.",
            );
            ui.add_space(6.0);
            ui.horizontal(|ui| {
                if ui.button("Keep editing").clicked() {
                    commands.push(Command::KeepEdits);
                }
                if ui.button("Discard and continue").clicked() {
                    commands.push(Command::DiscardAll(Some(Box::new(waiting.clone()))));
                }
            });
        });
        if modal.should_close() {
            commands.push(Command::KeepEdits);
        }
    }

    /// The question which version of a file stays, after another program has changed it.
    pub(super) fn conflict_dialog_ui(&self, context: &Context, commands: &mut Vec<Command>) {
        let Some(draft) = self.conflict else { return };
        let answers = [
            ("Keep editing", Command::KeepEdits),
            ("Load the file, and lose my edits", Command::Reload(draft)),
            ("Overwrite the file", Command::Overwrite(draft)),
        ];

        let modal = Modal::new(egui::Id::unique("conflict")).show(context, |ui| {
            ui.heading(format!("{} has changed on disk", self.view.drafts.text(draft).name()));
            ui.label("Another program has written it since it was opened here.");
            ui.add_space(6.0);
            ui.horizontal(|ui| {
                for (name, command) in answers {
                    if ui.button(name).clicked() {
                        commands.push(command);
                    }
                }
            });
        });
        if modal.should_close() {
            commands.push(Command::KeepEdits);
        }
    }

    /// The question whether to quit, while it is open.
    pub(super) fn quit_dialog_ui(&self, context: &Context, commands: &mut Vec<Command>) {
        let Some(losses) = &self.view.losses else { return };
        let modal = Modal::new(egui::Id::unique("farewell")).show(context, |ui| {
            ui.set_max_width(520.0);
            ui.heading("Quit and lose this?");
            for loss in losses.iter().take(8) {
                ui.label(format!("• {loss}"));
            }
            if losses.len() > 8 {
                ui.label(format!("• and {} more", losses.len() - 8));
            }
            ui.add_space(6.0);
            ui.horizontal(|ui| {
                if ui.button("Stay").clicked() {
                    commands.push(Command::Leave(false));
                }
                if ui.button("Quit and lose it").clicked() {
                    commands.push(Command::Leave(true));
                }
            });
        });
        if modal.should_close() {
            commands.push(Command::Leave(false));
        }
    }
}
