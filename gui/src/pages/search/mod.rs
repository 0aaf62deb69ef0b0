//! The page of a search. It belongs to a folder, and not to the model: the verdict with its price,
//! convergence and recovery, the changes, and then all other figures.

mod charts;
mod evolution;
mod recovery;
mod tables;
mod verdict;

use egui::{Frame, Margin, Rect, ScrollArea, Sense, Stroke, Ui, UiBuilder, vec2};
use hms_search::charts::Time;

use crate::command::Command;
use crate::theme::{Colors, GAP, MARGIN, RADIUS};
use crate::view::View;
use crate::view::optimization::{Optimization, Outcome};
use crate::widgets::card::{card, region, small, split_left};

/// The height of a card with a chart, which leaves its plot 250 pixels beside a legend of two lines
/// and a caption of three. The first charts take more if the window has it.
const CHART_HEIGHT_MIN: f32 = 460.0;
const CHART_HEIGHT_MAX: f32 = 640.0;
/// The height of the card beside the changes, and how much of it the first screen shows.
const CURVE_HEIGHT: f32 = 360.0;
const NEXT_IN_VIEW: f32 = 72.0;
/// The share of the width that the tables have.
const TABLES_SHARE: f32 = 0.62;
/// In less width, cards stand below each other.
const ROW_WIDTH_MIN: f32 = 860.0;

/// State of the page.
#[derive(Default)]
pub(super) struct SearchPage {
    evolution: evolution::EvolutionView,
    /// The objective that the charts show, by position.
    objective: usize,
    /// The change whose curve is shown, by position.
    change: usize,
    /// The time whose distribution is shown.
    time: Time,
}

impl SearchPage {
    pub(super) fn ui(&mut self, ui: &mut Ui, area: Rect, view: &View, commands: &mut Vec<Command>) {
        let page = &mut region(ui, area, "search");
        page.spacing_mut().item_spacing.y = GAP;
        let Some(search) = &view.optimization else { return verdict::ui(page, view, commands) };
        self.objective = self.objective.min(search.objectives.len().saturating_sub(1));

        let is_unfinished = search.outcome.is_none() && search.damage.is_empty();
        if search.family.is_some() && (view.shows_evolution || is_unfinished) {
            verdict::ui(page, view, commands);
            let rest = page.available_rect_before_wrap();
            return self.evolution.ui(page, rest, &mut self.objective, search, commands);
        }

        let list = ScrollArea::vertical().id_salt(&search.search.folder).auto_shrink(false);
        list.show(page, |ui| {
            verdict::ui(ui, view, commands);
            // The top of the next card stays in view, which shows that the page goes on.
            let rest = area.height() - ui.min_rect().height() - 2.0 * GAP - NEXT_IN_VIEW;
            let height = rest.clamp(CHART_HEIGHT_MIN, CHART_HEIGHT_MAX).floor();
            self.charts_ui(ui, height, search, commands);
            self.changes_ui(ui, search, view, commands);
            recovery::phases_ui(ui, search, commands);
            let outcome = search.outcome.as_ref();
            beside(
                ui,
                |ui, _| outcome.into_iter().for_each(|outcome| tables::figures_ui(ui, outcome)),
                |ui, commands| remarks_ui(ui, search, outcome, view, commands),
                commands,
            );
            follow_focus(ui);
        });
    }

    /// Convergence, and beside it the recovery.
    fn charts_ui(
        &mut self,
        ui: &mut Ui,
        height: f32,
        search: &Optimization,
        commands: &mut Vec<Command>,
    ) {
        let [has_convergence, has_recovery] =
            [!search.objectives.is_empty(), recovery::has_any(search)];
        if !has_convergence && !has_recovery {
            return;
        }
        let first = row(ui, height);
        let (left, right) = if !(has_convergence && has_recovery) {
            (first, first)
        } else if first.width() < ROW_WIDTH_MIN {
            (first, row(ui, height))
        } else {
            split_left(first, ((first.width() - GAP) / 2.0).round())
        };
        if has_convergence {
            let ui = &mut card(ui, left, "convergence");
            charts::convergence_ui(ui, search, &mut self.objective, commands);
        }
        if has_recovery {
            recovery::ui(&mut card(ui, right, "recovery"), &mut self.time, search, commands);
        }
    }

    /// The changes, and beside them the front or the curve of the selected one.
    fn changes_ui(
        &mut self,
        ui: &mut Ui,
        search: &Optimization,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        let count = search.result.as_ref().map_or(0, |result| result.findings.changes.len());
        self.change = self.change.min(count.saturating_sub(1));
        let plane = search.planes.get(self.objective);
        let curves = search.objectives.first().filter(|charts| !charts.curves.is_empty());
        let has_chart = plane.is_some() || curves.is_some();
        let selected = self.change;

        let height = if has_chart { CURVE_HEIGHT - 2.0 * GAP - 2.0 } else { 0.0 };
        let mut list = |ui: &mut Ui, commands: &mut Vec<Command>| {
            if count > 0 || has_chart || !search.stacks().is_empty() {
                section(ui, "changes", |ui| {
                    ui.set_min_height(height);
                    tables::changes_ui(ui, search, &mut self.change, view, commands);
                });
            }
        };
        if !has_chart {
            return list(ui, commands);
        }
        let chart = |ui: &mut Ui, commands: &mut Vec<Command>| {
            let place = row(ui, CURVE_HEIGHT);
            let ui = &mut card(ui, place, "front or curve");
            if let Some(plane) = plane {
                charts::front_ui(ui, search, plane, commands);
            } else if let Some(curves) = curves {
                charts::curve_ui(ui, search, curves, selected, commands);
            }
        };
        beside(ui, list, chart, commands);
    }
}

/// The stress test and other advice, the report's notes, and the command.
fn remarks_ui(
    ui: &mut Ui,
    search: &Optimization,
    outcome: Option<&Outcome>,
    view: &View,
    commands: &mut Vec<Command>,
) {
    for advice in outcome.iter().flat_map(|outcome| &outcome.advice) {
        section(ui, advice.title, |ui| tables::advice_ui(ui, advice, view, commands));
    }
    if let Some(result) = &search.result {
        tables::notes_ui(ui, result);
    }

    let Some((line, launch)) = search.command_line().zip(search.launch.as_ref()) else { return };
    section(ui, "command", |ui| {
        ui.heading("The command");
        if !search.is_campaign {
            let (inputs, request) = (&launch.inputs, &launch.request);
            let (name, seed) = (&inputs.scenario().name, inputs.seed().0);
            ui.label(format!("{name} --from {}{} --seed {seed}", launch.baseline, request.flags()));
            for constraint in &request.constraints {
                ui.label(format!("Constraint: {constraint}"));
            }
        }
        ui.label(small("This runs the search from the inputs in its folder, without your picks:"));
        ui.monospace(&line);
        if ui.link("Copy the command").clicked() {
            commands.push(Command::Copy(line));
        }
    });
}

/// Room for a card of the whole width.
fn row(ui: &mut Ui, height: f32) -> Rect {
    ui.allocate_exact_size(vec2(ui.available_width(), height), Sense::hover()).0
}

/// A card that is as high as its content.
fn section(ui: &mut Ui, id: &str, content: impl FnOnce(&mut Ui)) {
    let colors = Colors::of(ui);
    let frame = Frame::new()
        .fill(colors.card)
        .stroke(Stroke::new(1.0, colors.line))
        .corner_radius(RADIUS)
        .inner_margin(Margin::symmetric(MARGIN as i8, GAP as i8));
    ui.push_id(id, |ui| {
        frame.show(ui, |ui| {
            ui.set_width(ui.available_width());
            ui.spacing_mut().item_spacing = vec2(8.0, 6.0);
            content(ui);
        })
    });
}

/// Two columns, the wider one for tables. In a narrow window they stand below each other.
fn beside(
    ui: &mut Ui,
    left: impl FnOnce(&mut Ui, &mut Vec<Command>),
    right: impl FnOnce(&mut Ui, &mut Vec<Command>),
    commands: &mut Vec<Command>,
) {
    let width = ui.available_width();
    if width < ROW_WIDTH_MIN {
        left(ui, commands);
        return right(ui, commands);
    }
    let whole = Rect::from_min_size(ui.cursor().min, vec2(width, CHART_HEIGHT_MIN));
    let places: [Rect; 2] = split_left(whole, (TABLES_SHARE * width).round()).into();
    let [mut first, mut second] =
        places.map(|place| ui.new_child(UiBuilder::new().max_rect(place)));
    left(&mut first, commands);
    right(&mut second, commands);
    ui.advance_cursor_after_rect(first.min_rect().union(second.min_rect()));
}

/// Scrolls to the control that the keyboard has just reached.
fn follow_focus(ui: &Ui) {
    let focused = ui.memory(|memory| memory.focused()).and_then(|id| ui.ctx().read_response(id));
    if let Some(control) = focused.filter(|control| control.gained_focus())
        && ui.min_rect().contains_rect(control.rect)
    {
        ui.scroll_to_rect(control.rect, None);
    }
}
