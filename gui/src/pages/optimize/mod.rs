//! The third step, for every search: what to improve, the evolution while it runs, and its result.

mod charts;
mod evolution;
mod form;
mod recovery;
mod tables;

use egui::{Rect, ScrollArea, Sense, Ui, vec2};
use hms_machine::format::counted;
use hms_search::Request;
use hms_search::charts::Time;
use hms_settings::Group;

use super::{headline, notice, warn, warn_if_stale};
use crate::command::Command;
use crate::theme::GAP;
use crate::view::View;
use crate::view::examples::DETECTION;
use crate::view::optimization::Optimization;
use crate::view::page::Page;
use crate::widgets::card::{button, card, region, split_left, split_top, title};
use crate::widgets::graph::{Camera, Picture};

const FORM_WIDTH: f32 = 236.0;
/// The share of a row's width that its left card has.
const LEFT: f32 = 0.555;
/// In less width, cards stand below each other.
const ROW_WIDTH_MIN: f32 = 720.0;
/// In less height, the cards scroll.
const HEIGHT_MIN: f32 = 540.0;

/// State of the page.
#[derive(Default)]
pub(super) struct OptimizePage {
    camera: Camera,
    evolution: evolution::EvolutionView,
    /// The objective that the charts show, by position.
    objective: usize,
    /// The change whose curve is shown, by position.
    change: usize,
    /// The title of the table in front.
    tab: &'static str,
    /// Whether the phases of recovery are in front, and else which of its times.
    shows_phases: bool,
    time: Time,
}

impl OptimizePage {
    pub(super) fn ui(&mut self, ui: &mut Ui, area: Rect, view: &View, commands: &mut Vec<Command>) {
        let refusal = view.drafts.first_mistake().or(view.refusal.clone());
        let refusal = refusal.filter(|_| !view.shows_campaign() && view.optimizing.is_none());
        let mut area = headline(ui, area, &sentence(view, refusal.is_some()));
        if let Some(optimization) = &view.optimization {
            let warnings = optimization.outcome.iter().flat_map(|outcome| &outcome.warnings);
            let warnings: Vec<&str> = warnings.chain(&refusal).map(String::as_str).collect();
            area = warn_if_stale(ui, area, view);
            area = warn(ui, area, &warnings);
            if let Some(range) =
                optimization.outcome.as_ref().and_then(|outcome| outcome.range.as_ref())
            {
                let height = region(ui, area, "range").label(range).rect.height();
                area = split_top(area, height).1;
            }
        }
        let (side, main) = split_left(area, FORM_WIDTH);
        form::ui(&mut card(ui, side, "form"), view, commands);
        if let Some(optimization) = &view.optimization {
            self.objective = self.objective.min(optimization.objectives.len().saturating_sub(1));
            if optimization.family.is_some()
                && (view.shows_evolution || optimization.outcome.is_none())
            {
                return self.evolution.ui(ui, main, &mut self.objective, view, commands);
            }
            let mut cards = |ui: &mut Ui| {
                ui.spacing_mut().item_spacing.y = GAP;
                let height = main.height().floor().max(HEIGHT_MIN);
                self.cards_ui(ui, height, optimization, view, commands);
            };
            // Where the page need not scroll, the wheel zooms its charts.
            let mut page = region(ui, main, "cards");
            if main.height() < HEIGHT_MIN || main.width() < ROW_WIDTH_MIN {
                ScrollArea::vertical().auto_shrink(false).show(&mut page, cards);
            } else {
                cards(&mut page);
            }
        } else if let Some(why) = refusal {
            let mut middle = notice(ui, main);
            middle.label(why);
            next_steps_ui(&mut middle, view, commands);
        } else {
            self.model_ui(&mut card(ui, main, "model"), view);
        }
    }

    fn cards_ui(
        &mut self,
        ui: &mut Ui,
        height: f32,
        search: &Optimization,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        self.change = self.change.min(
            search
                .result
                .as_ref()
                .map_or(0, |result| result.findings.changes.len().saturating_sub(1)),
        );
        let last = (0.25 * height).max(tables::height(search, self.change).min(0.3 * height));
        let first = if search.outcome.is_some() { 0.49 * (height - last) } else { 0.55 * height };
        let convergence = if let Some(plane) = search.planes.get(self.objective) {
            let (left, right) = pair(ui, first);
            charts::front_ui(&mut card(ui, right, "front"), search, plane, commands);
            left
        } else if let Some(shown) =
            search.objectives.first().filter(|charts| !charts.curves.is_empty())
        {
            let (left, right) = pair(ui, first);
            charts::curve_ui(&mut card(ui, right, "curve"), search, shown, self.change, commands);
            left
        } else {
            row(ui, first)
        };
        let mut convergence = card(ui, convergence, "convergence");
        charts::convergence_ui(&mut convergence, search, &mut self.objective, commands);
        let Some(outcome) = &search.outcome else {
            let rest = row(ui, height - first - GAP);
            return self.model_ui(&mut card(ui, rest, "model"), view);
        };
        if search.result.as_ref().is_some_and(|result| result.findings.changes.is_empty()) {
            // Without a change there is no before and after.
            let rest = row(ui, height - first - GAP);
            return tables::ui(
                &mut card(ui, rest, "changes"),
                &mut self.tab,
                &mut self.change,
                &[],
                view,
                commands,
            );
        }
        let mut tables = outcome.tables.as_slice();
        // A table in front also gets the room of the recovery, so that its rows are seen together.
        let has_recovery = recovery::has_any(search);
        let covers_recovery = has_recovery && tables.iter().any(|table| table.title == self.tab);
        let last = if covers_recovery { height - first - GAP } else { last };
        let middle = height - first - last - 2.0 * GAP;
        if has_recovery && !covers_recovery {
            let place = row(ui, middle);
            let mut shown = (!self.shows_phases).then_some(self.time);
            recovery::ui(&mut card(ui, place, "recovery"), &mut shown, search, commands);
            (self.shows_phases, self.time) = (shown.is_none(), shown.unwrap_or_default());
        } else if !has_recovery && let Some(table) = tables.split_off_first() {
            let free = row(ui, middle);
            let mut card = card(ui, free, "figures");
            let seeds = search.search.summary.as_ref().map_or(0, |summary| summary.seeds);
            title(
                &mut card,
                table.title,
                &format!("on {seeds} held-out seeds, with 95 % intervals"),
            );
            ScrollArea::vertical().show(&mut card, |ui| tables::table_ui(ui, table, outcome));
        }
        let rest = row(ui, last);
        tables::ui(
            &mut card(ui, rest, "changes"),
            &mut self.tab,
            &mut self.change,
            tables,
            view,
            commands,
        );
    }

    fn model_ui(&mut self, ui: &mut Ui, view: &View) {
        title(ui, "Find the few changes that help your users most", "");
        ui.weak(
            "A genetic search tries changes under the faults, keeps those that do no harm in other \
             conditions, and confirms the gain on seeds that it never used.",
        );
        if let Some(model) = view.drafts.model.as_ref().filter(|_| !view.shows_campaign()) {
            let picture = Picture { graph: &model.graph, status: &model.status, selection: None };
            self.camera.graph_ui(ui, ui.available_rect_before_wrap(), &picture);
        }
    }
}

fn sentence(view: &View, is_refused: bool) -> String {
    if let Some(progress) = &view.optimizing {
        return progress.doing.clone();
    }
    match view.optimization.as_ref().map(|search| &search.outcome) {
        Some(Some(outcome)) => outcome.sentence.clone(),
        Some(None) => "This search has not ended. Its trials are kept, so it can continue.".into(),
        None if view.study.is_some() => "The campaign is ready to start.".into(),
        None if is_refused => "There is nothing to improve yet.".into(),
        None if view.plan.genes.is_empty() => "Reading the model…".into(),
        None => {
            let settings = counted(view.plan.genes.len(), "setting");
            format!(
                "The search starts from {} and may change {settings}.",
                view.drafts.configuration()
            )
        }
    }
}

/// What a user can do if a search has no gain.
fn next_steps_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    if ui.add(button("Change the model")).clicked() {
        commands.push(Command::Go(Page::Model));
    }
    let has_faults = view.drafts.ready().is_some_and(|inputs| {
        !inputs.scenario().faults.is_empty() || inputs.scenario().episodes.is_some()
    });
    let has_detector = view.plan.components.iter().any(|(group, _)| *group == Group::Detection);
    if has_faults
        && has_detector
        && view.request.objectives != DETECTION
        && ui.add(button("Detect faults sooner")).clicked()
    {
        let objectives = DETECTION.map(str::to_owned).to_vec();
        let request = Request { objectives, trials: view.request.trials, ..Request::default() };
        commands.extend([Command::Ask(request), Command::Optimize]);
    }
}

/// Room for a card of the whole width.
fn row(ui: &mut Ui, height: f32) -> Rect {
    ui.allocate_exact_size(vec2(ui.available_width(), height.floor()), Sense::hover()).0
}

/// Room for two cards.
fn pair(ui: &mut Ui, height: f32) -> (Rect, Rect) {
    let first = row(ui, height);
    if first.width() < ROW_WIDTH_MIN {
        return (first, row(ui, height));
    }
    split_left(first, (LEFT * first.width()).round())
}
