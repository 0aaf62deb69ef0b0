//! The side of the tab Hosts: steps through the events of a run, what a host believed and measured
//! at that instant, and forks from there.

mod beliefs;
mod fork;
mod host;
mod readings;

use egui::{Align, DragValue, Label, Layout, ScrollArea, Ui};
use hms_machine::Instant;

pub(super) use self::host::injection_ui;
use super::state::State;
use super::words::describe;
use crate::command::Command;
use crate::figures::clock;
use crate::view::View;
use crate::view::run::{Led, RunView};
use crate::widgets::card::{labeled, small, tab};
use crate::widgets::topology::messages_legend;

/// So many rows of the trace are listed.
const EVENTS_SHOWN: usize = 30;

/// What the lower part of the side shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Part {
    #[default]
    Beliefs,
    Readings,
    Events,
    Fork,
}

const PARTS: [(Part, &str); 4] = [
    (Part::Beliefs, "Beliefs"),
    (Part::Readings, "Readings"),
    (Part::Events, "Events"),
    (Part::Fork, "Fork"),
];

/// State of the side.
#[derive(Default)]
pub(super) struct TravelView {
    part: Part,
    readings: readings::ReadingsPart,
    fork: fork::ForkForm,
}

impl TravelView {
    pub(super) fn ui(
        &mut self,
        ui: &mut Ui,
        run: &RunView,
        state: &State,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        if let Some(live) = &view.live {
            return super::hosts::progress_ui(ui, live, view, commands);
        }

        ui.horizontal(|ui| {
            ui.heading("Time travel");
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                super::run_menu_ui(ui, view, commands)
            });
        });
        instant_ui(ui, run, view, commands);
        steps_ui(ui, run, view, commands);
        ui.separator();
        injection_ui(ui, &run.chronicle.topology, view.node, commands);
        ui.separator();

        ui.horizontal(|ui| {
            ui.spacing_mut().item_spacing.x = 2.0;
            for (part, title) in PARTS {
                if tab(ui, title, self.part == part).clicked() {
                    self.part = part;
                }
            }
        });
        match self.part {
            Part::Beliefs => scrolled(ui, |ui| beliefs::node_ui(ui, run, view, state, commands)),
            Part::Readings => self.readings.ui(ui, run, view, commands),
            Part::Events => scrolled(ui, |ui| events_ui(ui, run, state.truth.rows)),
            Part::Fork => scrolled(ui, |ui| self.fork.ui(ui, run, view, commands)),
        }
    }
}

fn scrolled(ui: &mut Ui, contents: impl FnOnce(&mut Ui)) {
    ScrollArea::vertical().auto_shrink(false).show(ui, contents);
}

fn instant_ui(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    let mut at = view.instant.as_secs_f64();
    let field = DragValue::new(&mut at).range(0.0..=run.length()).speed(0.01);
    let response = labeled(ui, "Instant", |ui| ui.add(field.suffix(" s").fixed_decimals(3)));

    // The field rounds the value that it shows; this change is not a command of the user.
    if response.changed() && (at - view.instant.as_secs_f64()).abs() >= 0.000_5 {
        commands.push(Command::Seek(Instant::from_nanos((at.max(0.0) * 1e9) as u64)));
    }
}

/// The buttons that step through events, or what they lack.
fn steps_ui(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    if view.instant < run.snapshots_begin() {
        let begin = clock(run.snapshots_begin());
        ui.label(small(format!(
            "This is before the fork at {begin}. Its original has the beliefs and events."
        )));
        return;
    }
    let Some(moment) = view.moment.as_ref().filter(|moment| moment.run == run.id) else {
        ui.horizontal(|ui| restore_ui(ui, view, commands));
        return;
    };

    ui.horizontal(|ui| {
        ui.spacing_mut().button_padding.x = 4.0;
        ui.spacing_mut().item_spacing.x = 4.0;
        for (name, by) in [("−100", -100), ("Previous event", -1), ("Next event", 1), ("+100", 100)]
        {
            if ui.button(name).clicked() {
                commands.push(Command::Step(by));
            }
        }
    });
    let event = match &moment.led {
        Led::Stepped(Some(event)) => format!(": {event}"),
        Led::Stepped(None) | Led::Asked => String::new(),
    };
    let text = format!("event {} of {}{event}", moment.events, run.chronicle.events);
    ui.add(Label::new(small(text)).truncate());
}

/// The button that makes the snapshots of a run, or its progress.
pub(super) fn restore_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    if let Some(share) = view.restoring {
        ui.label(small(format!("Replaying: {:.0} %", 100.0 * share)));
        return;
    }

    let help = "Runs the run again with snapshots. The trace hash must be the same.";
    if ui.button("Restore").on_hover_text(help).clicked() {
        commands.push(Command::Restore);
    }
    ui.label(small("for steps, beliefs, forks and metrics"));
}

/// The last of the first `count` rows of the trace, newest first.
fn events_ui(ui: &mut Ui, run: &RunView, count: usize) {
    messages_legend(ui);
    for row in (count.saturating_sub(EVENTS_SHOWN)..count).rev() {
        let at = run.chronicle.trace[row].at.as_secs_f64();
        ui.small(format!("{at:.6} s  {}", describe(run, row)));
    }
}
