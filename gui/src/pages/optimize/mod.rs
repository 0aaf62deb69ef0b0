//! The third step: the cost of a search, its convergence while it runs, and its result.

mod charts;
mod tables;

use egui::{Align, Layout, Rect, Ui};

use super::{headline, notice, progress_bar, warn, warn_if_stale};
use crate::command::Command;
use crate::theme::GAP;
use crate::view::View;
use crate::view::optimization::{Cost, Progress};
use crate::view::page::Page;
use crate::widgets::card::{
    TILE_HEIGHT, button, card, columns, primary, small, split_left, split_top, tile, title,
};
use crate::widgets::graph::{Camera, Picture};

/// The share of the width that the left column has.
const LEFT: f32 = 0.6;

pub(super) fn ui(
    ui: &mut Ui,
    area: Rect,
    camera: &mut Camera,
    view: &View,
    commands: &mut Vec<Command>,
) {
    let optimization = view.optimization.as_deref();
    let mut area = match (&view.optimizing, optimization) {
        (Some(progress), _) => {
            let area = headline(ui, area, &progress.doing);
            let (top, rest) = split_top(area, 60.0);
            progress_ui(&mut card(ui, top, "progress"), progress, commands);
            rest
        }
        (None, Some(ended)) => {
            let stopped = || {
                "The optimization was stopped. Its trials are kept, so it can continue.".to_owned()
            };
            headline(ui, area, &ended.sentence().unwrap_or_else(stopped))
        }
        (None, None) => return cost_ui(ui, area, camera, view, commands),
    };
    let Some(optimization) = optimization else { return };
    area = warn_if_stale(ui, area, view);
    if let Some(result) = &optimization.result {
        let warnings: Vec<&str> = result.verdict.warnings.iter().map(String::as_str).collect();
        area = warn(ui, area, &warnings);
        let (tiles, rest) = split_top(area, TILE_HEIGHT);
        for (rect, figure) in
            columns::<4>(tiles).into_iter().zip(optimization.figures().iter().flatten())
        {
            tile(ui, rect, figure);
        }
        let height = tables::height(result).min(0.5 * rest.height());
        let (upper, lower) = split_top(rest, rest.height() - height - GAP);
        let (changes, conditions) = split_left(lower, LEFT * lower.width());
        tables::changes_ui(&mut card(ui, changes, "changes"), result, commands);
        tables::conditions_ui(&mut card(ui, conditions, "conditions"), result);
        area = upper;
    }
    let (convergence, front) = split_left(area, LEFT * area.width());
    charts::convergence_ui(&mut card(ui, convergence, "convergence"), optimization, view, commands);
    charts::front_ui(&mut card(ui, front, "front"), optimization, commands);
}

fn progress_ui(ui: &mut Ui, progress: &Progress, commands: &mut Vec<Command>) {
    ui.horizontal(|ui| {
        ui.weak(progress.text());
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            if ui.button("Stop").on_hover_text("The trials so far are kept.").clicked() {
                commands.push(Command::StopOptimizing);
            }
        });
    });
    progress_bar(ui, progress.done as f32 / progress.expected.max(progress.done + 1) as f32);
}

fn cost_ui(ui: &mut Ui, area: Rect, camera: &mut Camera, view: &View, commands: &mut Vec<Command>) {
    let mistake = view.drafts.first_mistake().map(Err);
    let cost =
        mistake.as_ref().or(view.estimate.as_ref().and_then(|estimate| estimate.cost.as_ref()));
    match cost {
        None => {
            let area = headline(ui, area, "Timing one trial…");
            notice(ui, area);
        }
        Some(Err(why)) => {
            let area = headline(ui, area, "This model cannot be optimized yet.");
            let mut middle = notice(ui, area);
            middle.label(why);
            if middle.add(button("Change the model")).clicked() {
                commands.push(Command::Go(Page::Model));
            }
        }
        Some(Ok(cost)) => {
            let area = headline(ui, area, &cost.sentence());
            let (text, picture) = split_left(area, 0.36 * area.width());
            plan_ui(&mut card(ui, text, "plan"), cost, view, commands);
            let mut picture = card(ui, picture, "model");
            title(&mut picture, "The model", "settings are tuned per call and per service");
            if let Some(model) = &view.drafts.model {
                let (area, graph, status) =
                    (picture.available_rect_before_wrap(), &model.graph, &model.status);
                camera.graph_ui(&mut picture, area, &Picture { graph, status, selection: None });
            }
        }
    }
}

fn plan_ui(ui: &mut Ui, cost: &Cost, view: &View, commands: &mut Vec<Command>) {
    title(ui, "Find the few changes that help your users most", "");
    let steps = [
        format!(
            "Start from {}, and try changes under the model's faults.",
            view.drafts.configuration()
        ),
        "Keep those that do no harm without faults, with stray errors and at higher load."
            .to_owned(),
        "Confirm the gain on seeds that the search never used.".to_owned(),
    ];
    for (place, step) in steps.iter().enumerate() {
        ui.label(format!("{}. {step}", place + 1));
    }
    ui.add_space(GAP);
    ui.spacing_mut().button_padding.x = 28.0;
    if ui.add(primary("Start optimization")).clicked() {
        commands.push(Command::Optimize);
    }
    ui.add_space(GAP);
    ui.label(small(format!("It may change: {}.", cost.kinds.join(", "))));
}
