//! The second step: a run on the service graph, its figures, and its charts above the time bar.

mod fault;
mod figures;
mod hosts;
mod learning;
mod policy;
mod state;
mod timeline;
mod travel;
mod words;

use egui::{
    Align, ComboBox, DragValue, Label, Layout, Rect, RichText, ScrollArea, Ui, UiBuilder, vec2,
};

use self::state::StateCache;
use self::travel::injection_ui;
use super::risks::RisksView;
use super::settings::{ANOTHER_EPISODE, Settings, episode_sentence, inject_menu, start_of_fault};
use super::{headline, notice, side_width, warn};
use crate::command::Command;
use crate::theme::{Colors, GAP, Size, bold};
use crate::view::View;
use crate::view::graph::status::Status;
use crate::view::live::Live;
use crate::view::page::{Page, Tab};
use crate::view::player::SLOW_FOR;
use crate::view::run::RunView;
use crate::widgets::card::{
    BUTTON_HEIGHT, TILE_HEIGHT, button, card, columns, labeled, pill, region, small, split_left,
    split_top, tab, tick, tile, title,
};
use crate::widgets::graph::{Camera, Picture};
use crate::widgets::seed::seed_ui;
use crate::widgets::time_bar::{self, time_bar};
use crate::widgets::time_charts::{color_beside, time_charts};
use crate::widgets::topology::{self, topology_ui};

/// State of the page.
#[derive(Default)]
pub(super) struct SimulatePage {
    fault: fault::FaultView,
    figures: figures::FiguresView,
    camera: Camera,
    state: StateCache,
    settings: Settings,
    risks: RisksView,
    policy: policy::PolicyView,
    timeline: timeline::TimelineView,
    travel: travel::TravelView,
}

impl SimulatePage {
    pub(super) fn ui(&mut self, ui: &mut Ui, area: Rect, view: &View, commands: &mut Vec<Command>) {
        if view.tab == Tab::Risks {
            return self
                .risks
                .ui(ui, area, view, commands, |ui, commands| tabs_ui(ui, view, commands));
        }
        if view.tab == Tab::Policy {
            return self.policy.ui(ui, area, view, commands);
        }
        if view.tab == Tab::Scorecard {
            let area = headline(ui, area, "Does the model meet the targets for healing?");
            return self.figures.ui(&mut card(ui, area, "figures"), view, commands);
        }

        if let Some(live) =
            view.live.as_ref().filter(|_| view.tab == Tab::Hosts || view.run().is_none())
        {
            return in_progress_ui(ui, area, live, view, commands);
        }
        let Some(run) = view.run() else { return without_run_ui(ui, area, view, commands) };
        if view.tab == Tab::OneFault {
            return self.fault.ui(ui, area, run, view, commands);
        }
        let area = headline(ui, area, view.sentence().unwrap_or_default());
        let area = warn_of_run(ui, area, run);
        if view.tab.in_row() == Tab::Figures {
            return self.figures.ui(&mut card(ui, area, "figures"), view, commands);
        }
        if view.tab == Tab::Timeline {
            return self.timeline.ui(ui, area, run, view, commands);
        }
        if view.tab == Tab::Learning {
            let (curve, changes) = split_top(area, (0.6 * area.height()).round());
            let mut curve = card(ui, curve, "learning");
            curve.horizontal(|ui| tabs_ui(ui, view, commands));
            learning::curve_ui(&mut curve, run, view, commands);
            return learning::changes_ui(&mut card(ui, changes, "changes"), run, commands);
        }

        let [map, side, charts] = places(area);
        self.map_ui(&mut card(ui, map, "map"), run, view, commands);
        if view.tab == Tab::Hosts {
            let state = self.state.at(run, view);
            self.travel.ui(&mut card(ui, side, "side"), run, &state, view, commands);
        } else {
            let (first, side) = split_top(side, TILE_HEIGHT);
            let (second, side) = split_top(side, TILE_HEIGHT);
            for (rect, figure) in
                [first, second].into_iter().flat_map(columns::<2>).zip(&run.figures)
            {
                tile(ui, rect, figure);
            }
            self.side_ui(&mut card(ui, side, "side"), run, view, commands);
        }

        let mut charts = card(ui, charts, "charts");
        let (above, bar) = charts
            .max_rect()
            .split_top_bottom_at_y(charts.max_rect().bottom() - time_bar::HEIGHT + 4.0);
        time_charts(&mut charts, above, run, view, commands);
        time_bar(&mut charts, bar, run, view, commands);
        let legend = UiBuilder::new()
            .max_rect(above.with_max_y(above.top() + 20.0))
            .layout(Layout::right_to_left(Align::Center));
        legend_ui(&mut charts.new_child(legend), run, view, commands);
    }

    fn map_ui(&mut self, ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
        ui.horizontal(|ui| {
            tabs_ui(ui, view, commands);
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| match view.restoring {
                _ if view.tab == Tab::Hosts => _ = ui.label(small("Click a host to choose it.")),
                _ if run.flow.get().is_some() => {
                    _ = ui.label(small("width: traffic    color: errors"))
                }
                Some(share) => _ = ui.label(small(format!("Replaying: {:.0} %", 100.0 * share))),
                None => {
                    if ui.button("Replay to see the traffic").clicked() {
                        commands.push(Command::Restore);
                    }
                }
            });
        });
        let state = self.state.at(run, view);
        if view.tab == Tab::Hosts {
            hosts::counts_ui(ui, &state.truth, &state.affected, run.chronicle.places.agents.len());
        }
        let area = ui.available_rect_before_wrap();
        let (picture, caption) = area.split_top_bottom_at_y(area.bottom() - 22.0);
        if view.tab == Tab::Hosts {
            let hosts = topology::Picture::of_run(run, view, &state.truth, &state.affected);
            if let Some(node) = topology_ui(ui, picture.size(), &hosts) {
                commands.push(Command::SelectNode(Some(node)));
            }
        } else {
            let status = Status::of_run(run, view.instant, &state.truth, &state.affected);
            let graph =
                Picture { graph: &run.graph, status: &status, selection: view.selection.as_ref() };
            commands.extend(self.camera.graph_ui(ui, picture, &graph).map(Command::Select));
        }
        if let Some(band) = run.story.band_at(view.instant.as_secs_f64(), SLOW_FOR) {
            let colors = Colors::of(ui);
            pill(
                ui.painter(),
                colors,
                caption.center() + vec2(0.0, 3.0),
                &band.caption,
                colors.warn,
            );
        }
    }

    fn side_ui(&mut self, ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
        if let Some(live) = &view.live {
            return hosts::progress_ui(ui, live, view, commands);
        }
        let Some(model) = view.drafts.model.as_ref().filter(|_| view.shows_run_of_draft()) else {
            title(ui, "Another scenario", "");
            if let Some(why) = &run.chronicle.why {
                ui.label(format!("Why: {why}"));
            }
            ui.weak("This run is not of the model. Use it as the model to edit or optimize it.");
            return;
        };
        // A value that is being typed becomes a change with the click that runs it.
        let is_typing = self.settings.is_typing();
        let inside = ui.max_rect();
        let (upper, lower) = inside.split_top_bottom_at_y(inside.bottom() - BUTTON_HEIGHT);
        let mut upper = region(ui, upper.with_max_y(upper.bottom() - 6.0), "fields");
        title(
            &mut upper,
            &view
                .selection
                .as_ref()
                .map_or_else(|| "This run".to_owned(), |selection| selection.title()),
            "",
        );
        ScrollArea::vertical().auto_shrink(false).show(&mut upper, |ui| match &view.selection {
            Some(_) => self.settings.fields_ui(ui, view, commands),
            None => run_ui(ui, run, view, commands),
        });
        region(ui, lower, "buttons").horizontal(|ui| {
            if let Some(selection) = &view.selection {
                inject_menu(ui, selection, start_of_fault(model, view.instant), commands);
            } else if model.inputs.scenario().episodes.is_some()
                && ui.add(button(ANOTHER_EPISODE)).clicked()
            {
                commands.push(Command::NextEpisode);
            }
            let is_shown = model.inputs.run_id() == run.chronicle.inputs.run_id();
            let has_run = view.run_of(&model.inputs).is_some();
            let name =
                if has_run && !is_shown { "Back to your settings" } else { "Run with changes" };
            let is_possible = view.drafts.inputs.is_some() && (!is_shown || is_typing);
            if ui.add_enabled(is_possible, button(name)).clicked() {
                commands.push(Command::Go(Page::Simulate));
            }
        });
    }
}

/// Warns as the command does of a lost quorum and of idle settings, and returns the rest of the area.
fn warn_of_run(ui: &mut Ui, area: Rect, run: &RunView) -> Rect {
    let idle = run.warnings.iter().take(WARNINGS_SHOWN).map(|text| format!("Warning: {text}."));
    let warnings: Vec<String> = run.lost_quorum.iter().cloned().chain(idle).collect();
    warn(ui, area, &warnings.iter().map(String::as_str).collect::<Vec<_>>())
}

/// More warnings than these would leave no room for the run.
const WARNINGS_SHOWN: usize = 3;

/// Where the map, the side and the charts stand.
fn places(area: Rect) -> [Rect; 3] {
    let charts_height = (0.335 * area.height()).clamp(200.0, 460.0);
    let (main, side) = split_left(area, area.width() - side_width(area) - GAP);
    let (map, charts) = split_top(main, main.height() - charts_height - GAP);
    [map, side, charts]
}

fn tabs_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    for shown in Tab::ROW {
        if tab(ui, shown.title(), view.tab.in_row() == shown).clicked() {
            commands.push(Command::ShowTab(shown));
        }
    }
}

/// The choice among the runs of this window, if there are several.
fn run_menu_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let Some(shown) = view.run().filter(|_| view.runs.len() > 1) else { return };

    ui.menu_button("Other runs", |ui| {
        ScrollArea::vertical().max_height(400.0).show(ui, |ui| {
            for run in view.runs.iter().rev() {
                let name = format!("run {}: {}", run.id.0, run.label);
                if ui.selectable_label(run.id == shown.id, name).clicked() {
                    commands.push(Command::Show(run.id));
                }
            }
        });
        ui.separator();
        if ui.button("Close this run").clicked() {
            commands.push(Command::Close(shown.id));
        }
    });
}

/// The button that runs the faults of a run without any self-healing.
fn without_healing_ui(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    let is_possible = !run.chronicle.episodes.is_empty() && view.live.is_none();
    let help = "Runs the same scenario and seed with the stack `off`, and compares the two.";
    let button = egui::Button::new("Same faults without healing");
    if ui.add_enabled(is_possible, button).on_hover_text(help).clicked() {
        commands.push(Command::WithoutHealing);
    }
}

fn in_progress_ui(ui: &mut Ui, area: Rect, live: &Live, view: &View, commands: &mut Vec<Command>) {
    let [map, side, charts] = places(headline(ui, area, &format!("Simulating {}…", live.scenario)));
    let mut map = card(ui, map, "map");
    map.horizontal(|ui| tabs_ui(ui, view, commands));
    hosts::live_ui(&mut map, &mut card(ui, charts, "charts"), live, view, commands);
    let side = &mut card(ui, side, "side");
    hosts::progress_ui(side, live, view, commands);
    injection_ui(side, &live.topology, view.node, commands);
    topology::messages_legend(side);
}

fn more_runs_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let mut runs = view.drafts.replicates;
    if labeled(ui, "Runs", |ui| ui.add(DragValue::new(&mut runs).range(1..=10_000)))
        .on_hover_text("With consecutive seeds.")
        .changed()
    {
        commands.push(Command::Replicates(runs));
    }
    hosts::speed_ui(ui, view, commands);
    if tick(ui, view.drafts.full, "Full trace")
        .on_hover_text("Keeps every message and attempt, which needs more memory.")
        .clicked()
    {
        commands.push(Command::Full(!view.drafts.full));
    }
    if ui.button("Run").on_hover_text("Ctrl+Enter").clicked() {
        commands.push(Command::Run);
    }
}

fn run_ui(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    if let Some(why) = &run.chronicle.why {
        ui.label(format!("Why: {why}"));
    }
    match episode_sentence(&run.chronicle.inputs) {
        Some(episode) => ui.label(episode),
        None => ui.label(small(
            "Click a service or a call to change its settings, or to inject a fault.",
        )),
    };
    seed_ui(ui, view.drafts.seed, commands);
    let seed = run.chronicle.inputs.seed().0;
    if seed != view.drafts.seed {
        ui.label(small(format!("The run that is shown has seed {seed}.")));
    }
    copy_command_ui(ui, run, view, commands);
    if run.has_closed_load() {
        ui.label(small(
            "The error rate also counts the requests that waiting users could not \
             send. The charts do not.",
        ));
    }
    if let Some(reason) =
        run.losses.iter().flatten().find(|row| row.subject == hms_trial::Subject::Failed)
    {
        ui.label(format!(
            "Most failures: {} at {}.",
            reason.reason.replace("time-out", "timeout"),
            reason.service
        ));
    }
    ui.horizontal(|ui| {
        without_healing_ui(ui, run, view, commands);
        run_menu_ui(ui, view, commands);
    });
    if !run.assumptions.is_empty() {
        ui.collapsing("Assumed in this run", |ui| {
            for assumed in &run.assumptions {
                ui.horizontal(|ui| {
                    ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                        ui.small(assumed.value.trim_matches('"'));
                        let name =
                            Label::new(small(assumed.label.trim_start_matches("the "))).truncate();
                        ui.with_layout(Layout::left_to_right(Align::Center), |ui| ui.add(name));
                    });
                });
            }
        });
    }
    ui.collapsing("More runs", |ui| more_runs_ui(ui, view, commands));
}

/// The link that copies the command line of a run.
fn copy_command_ui(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    if ui.link("Copy the command").clicked() {
        commands.push(view.command_of(run).map_or(Command::KeepForCommand, Command::Copy));
    }
}

/// The names of the two curves, from the right; the second can be chosen.
fn legend_ui(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    let colors = Colors::of(ui);
    let overlaid = view.overlaid();
    let mut others =
        view.runs.iter().rev().filter(|other| other.is_comparable_with(run)).peekable();
    if others.peek().is_some() {
        let name = overlaid.map_or_else(|| "nothing".to_owned(), |other| other.name_beside(run));
        let color = overlaid.map_or(colors.weak, |other| color_beside(colors, other, Some(run)));
        let name = RichText::new(name).font(bold(Size::Small)).color(color);
        let combo = ComboBox::new("overlay", "").selected_text(name).show_ui(ui, |ui| {
            if ui.selectable_label(overlaid.is_none(), "nothing").clicked() {
                commands.push(Command::Overlay(None));
            }
            for other in others.take(20) {
                let name = format!("run {}: {}", other.id.0, other.label);
                if ui.selectable_label(view.overlay == Some(other.id), name).clicked() {
                    commands.push(Command::Overlay(Some(other.id)));
                }
            }
        });
        combo.response.labelled_by(ui.label(small("compared with")).id);
    }
    let name = overlaid.map_or_else(
        || super::bar::settings_label(&run.configuration),
        |other| run.name_beside(other),
    );
    let color = color_beside(colors, run, overlaid.map(AsRef::as_ref));
    ui.label(RichText::new(name).font(bold(Size::Small)).color(color));
}

fn without_run_ui(ui: &mut Ui, area: Rect, view: &View, commands: &mut Vec<Command>) {
    let mistake = view.drafts.first_mistake();
    let (sentence, name, page) = match mistake {
        Some(_) => ("The model has a mistake.", "Correct it", Page::Model),
        None => ("The model has not run yet.", "Run it", Page::Simulate),
    };
    let area = headline(ui, area, sentence);
    let mut middle = notice(ui, area);
    middle.label(mistake.unwrap_or_default());
    if middle.add(button(name)).clicked() {
        commands.push(Command::Go(page));
    }
}
