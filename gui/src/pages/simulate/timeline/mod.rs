//! The tab Timeline: swim lanes with faults, states, beliefs and actions, and the incidents
//! with their chains of cause.

mod incidents;
mod rollouts;

use egui::{Align, Color32, Label, Layout, Rect, ScrollArea, TextEdit, Ui};
use hms_inspect::session::{Episode, Step};
use hms_machine::{Instant, NodeId};

use self::incidents::{chain_ui, incidents_ui, link_color};
use super::words::describe;
use crate::command::Command;
use crate::theme::{self, GAP};
use crate::view::lanes::{LOOKS, Lane, Look, Subject};
use crate::view::run::RunView;
use crate::view::{RunId, View};
use crate::widgets::card::{card, columns, region, small, split_top, tab};
use crate::widgets::lanes::{Shown, Window, lanes_ui};
use crate::widgets::legend::{entry, patch};
use crate::widgets::table::table_menu;
use crate::widgets::time_bar::{self, time_bar};

/// State of the view.
#[derive(Default)]
pub(super) struct TimelineView {
    /// The visible part of the selected run.
    seen: Option<(RunId, Window)>,
    /// The incident that was last brought into view.
    brought: Option<usize>,
    /// Only lanes whose name holds this are shown.
    filter: String,
    /// The last chain that was shown, with its run and incident.
    chain: Option<(RunId, usize, Vec<Step>)>,
    /// Whether the steps of rollouts are shown in place of the incidents.
    shows_rollouts: bool,
    rollouts: rollouts::RolloutsPart,
}

impl TimelineView {
    pub(super) fn ui(
        &mut self,
        ui: &mut Ui,
        area: Rect,
        run: &RunView,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        self.find_chain(run, view.incident);
        let lists_height = (0.33 * area.height()).round();
        let (upper, lower) = split_top(area, area.height() - lists_height - GAP);

        let mut upper = card(ui, upper, "timeline");
        let inside = upper.max_rect();
        let (lanes, bar) = inside.split_top_bottom_at_y(inside.bottom() - time_bar::HEIGHT + 4.0);
        self.lanes_ui(&mut region(&mut upper, lanes, "lanes"), run, view, commands);
        time_bar(&mut upper, bar, run, view, commands);

        if self.shows_rollouts {
            let mut list = card(ui, lower, "list");
            self.choice_ui(&mut list, run, commands);
            return self.rollouts.ui(&mut list, run, commands);
        }

        let [list, chain] = columns(lower);
        let mut list = card(ui, list, "list");
        self.choice_ui(&mut list, run, commands);
        incidents_ui(&mut list, run, view, commands);
        let episode = view.incident.and_then(|place| run.chronicle.episodes.get(place));
        chain_ui(&mut card(ui, chain, "chain"), run, episode, self.steps(), commands);
    }

    /// The choice between the incidents and the steps of rollouts.
    fn choice_ui(&mut self, ui: &mut Ui, run: &RunView, commands: &mut Vec<Command>) {
        let incidents = format!("Incidents ({})", run.chronicle.episodes.len() + run.pushes.len());
        let changes = if run.chronicle.picture.actions.is_empty() { "Rollouts" } else { "Changes" };
        ui.horizontal(|ui| {
            for (title, shows_rollouts) in [(incidents.as_str(), false), (changes, true)] {
                if tab(ui, title, self.shows_rollouts == shows_rollouts).clicked() {
                    self.shows_rollouts = shows_rollouts;
                }
            }
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                let format = table_menu(ui, "Save incidents");
                commands.extend(
                    format
                        .map(|format| Command::ExportTable(hms_results::Table::Incidents, format)),
                );
            });
        });
    }

    /// The chain of the selected incident.
    fn steps(&self) -> &[Step] {
        self.chain.as_ref().map_or(&[], |(.., steps)| steps)
    }

    fn lanes_ui(&mut self, ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
        let whole = Window { from: 0.0, until: run.length() };
        let window = match self.seen {
            Some((id, window)) if id == run.id => window,
            Some(_) | None => whole,
        };
        let mut window = self.bring(run, view.incident, window);

        ui.horizontal(|ui| {
            super::tabs_ui(ui, view, commands);
            ui.add_space(GAP);
            if ui.button("Whole run").clicked() {
                window = whole;
            }
            for (name, factor) in [("Zoom in", 0.5), ("Zoom out", 2.0)] {
                if ui.button(name).clicked() {
                    window =
                        window.zoomed(factor, (window.from + window.until) / 2.0, run.length());
                }
            }
            let label = ui.label("Lanes");
            ui.add(TextEdit::singleline(&mut self.filter).desired_width(90.0).hint_text("all"))
                .labelled_by(label.id);
            super::run_menu_ui(ui, view, commands);
        });
        ui.horizontal_wrapped(legend);

        let filter = self.filter.to_lowercase();
        let fits = |lane: &&Lane| filter.is_empty() || lane.name.to_lowercase().contains(&filter);
        let lanes: Vec<&Lane> = run.lanes.iter().filter(fits).collect();
        let episode = view.incident.and_then(|place| run.chronicle.episodes.get(place));
        let marks: Vec<(u32, f64, Color32)> = self
            .steps()
            .iter()
            .map(|step| (step.row as u32, step.at.as_secs_f64(), link_color(step.link)))
            .collect();
        let focus = episode.map(|episode| {
            (
                episode.start.as_secs_f64(),
                end_of(episode).map_or(run.length(), |end| end.as_secs_f64()),
            )
        });
        let shown = Shown {
            lanes: &lanes,
            length: run.length(),
            cursor: view.instant.as_secs_f64(),
            chain: &marks,
            focus,
        };

        // One line below the lanes says what the pointer is on.
        let height = ui.available_height() - 22.0;
        let done = ScrollArea::vertical()
            .id_salt("lanes")
            .max_height(height)
            .auto_shrink(false)
            .show(ui, |ui| lanes_ui(ui, window, &shown, commands))
            .inner;

        if let Some((lane, at)) = done.clicked {
            commands.push(Command::Seek(Instant::from_nanos((at.max(0.0) * 1e9) as u64)));
            match lanes[lane].subject {
                Subject::Node(node) => commands.push(Command::SelectNode(Some(NodeId(node)))),
                Subject::Agent(agent) => {
                    let home =
                        run.chronicle.places.agents.get(agent as usize).map(|place| place.node);
                    commands.push(Command::SelectNode(home));
                }
                Subject::Fault | Subject::Service(_) | Subject::Whole => {}
            }
        }
        if let Some(at) = done.sought {
            commands.push(Command::Seek(Instant::from_nanos((at * 1e9) as u64)));
        }

        let hint = if let Some((lane, at)) = done.hovered {
            let reach = (window.until - window.from) / 200.0;
            let near = lanes[lane].nearest(at, reach).map_or_else(String::new, |(look, row)| {
                let state = if describes(look) {
                    format!("{}: ", theme::look_name(look))
                } else {
                    String::new()
                };
                format!("{state}{}", describe(run, row as usize))
            });
            format!("{}   {:.6} s   {near}", lanes[lane].name, at)
        } else {
            "Drag to pan, Ctrl and wheel to zoom, click to look at an instant, \
             double-click for the whole run. By keyboard: arrows, + and -."
                .to_owned()
        };
        ui.add(Label::new(small(hint)).truncate());
        self.seen = Some((run.id, done.window.unwrap_or(window)));
    }

    /// Finds the chain of the selected incident, once.
    fn find_chain(&mut self, run: &RunView, incident: Option<usize>) {
        let wanted = incident.map(|place| (run.id, place));
        if self.chain.as_ref().map(|(id, place, _)| (*id, *place)) != wanted {
            self.chain = incident.and_then(|place| {
                let episode = run.chronicle.episodes.get(place)?;
                Some((run.id, place, run.chains.chain(&run.chronicle, episode)))
            });
        }
    }

    /// The time range that shows a newly selected incident as a whole.
    fn bring(&mut self, run: &RunView, incident: Option<usize>, window: Window) -> Window {
        if incident == self.brought {
            return window;
        }
        self.brought = incident;
        let Some(episode) = incident.and_then(|place| run.chronicle.episodes.get(place)) else {
            return window;
        };
        let from = episode.start.as_secs_f64();
        let until = end_of(episode).map_or(run.length(), |end| end.as_secs_f64());
        let air = ((until - from) * 0.25).max(0.5);
        Window { from: from - air, until: until + air }.moved(0.0, run.length())
    }
}

/// When the last event of an incident happened; none if it did not end.
fn end_of(episode: &Episode) -> Option<Instant> {
    Some(episode.recovered?.max(episode.restored?).max(episode.verified?))
}

/// Whether the name of a look says more than the row of the trace with which it began.
fn describes(look: Look) -> bool {
    matches!(look, Look::Stuck | Look::Slow | Look::Overloaded | Look::Degraded)
}

fn legend(ui: &mut Ui) {
    for look in LOOKS {
        if matches!(look, Look::Lead) {
            continue;
        }
        let color = if look == Look::Proof { theme::look(look) } else { theme::span(look) };
        entry(ui, theme::look_name(look), patch(color));
    }
}
