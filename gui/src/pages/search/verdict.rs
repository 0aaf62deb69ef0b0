//! The top of the page: the verdict with its price, or the progress of a search that runs.

use egui::{Align, Layout, Rect, RichText, Ui, UiBuilder, vec2};

use crate::command::Command;
use crate::pages::optimize::next_steps_ui;
use crate::pages::progress_bar;
use crate::theme::{Colors, Size, bold};
use crate::view::View;
use crate::view::optimization::{Optimization, Progress};
use crate::widgets::card::{BUTTON_HEIGHT, button, primary, small};

/// The room for the buttons beside the sentences.
const BUTTONS_WIDTH: f32 = 190.0;
const AGAIN: &str = "Search again…";

pub(super) fn ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let top = Rect::from_min_size(ui.cursor().min, vec2(ui.available_width(), BUTTON_HEIGHT));
    let (words, corner) = top.split_left_right_at_x(top.right() - BUTTONS_WIDTH);
    let layout = Layout::right_to_left(Align::Center);
    buttons_ui(&mut ui.new_child(UiBuilder::new().max_rect(corner).layout(layout)), view, commands);

    ui.scope_builder(UiBuilder::new().max_rect(words), |ui| {
        ui.set_min_height(BUTTON_HEIGHT);
        ui.spacing_mut().item_spacing.y = 4.0;
        let search = view.optimization.as_deref();
        ui.label(
            RichText::new(sentence(view.optimizing.as_ref(), search)).font(bold(Size::Sentence)),
        );
        if let Some(progress) = &view.optimizing {
            progress_bar(ui, progress.share);
            ui.label(small(progress.text()));
        } else if let Some(search) = search {
            details_ui(ui, search, view, commands);
        }
    });
}

fn sentence<'a>(progress: Option<&'a Progress>, search: Option<&'a Optimization>) -> &'a str {
    match (progress, search) {
        (Some(progress), _) => &progress.doing,
        (None, Some(Optimization { outcome: Some(outcome), .. })) => &outcome.sentence,
        (None, Some(search)) if !search.damage.is_empty() => {
            "This folder is damaged. The page shows what can be read."
        }
        (None, _) => "This search has not ended. Its trials are kept, so it can continue.",
    }
}

fn details_ui(ui: &mut Ui, search: &Optimization, view: &View, commands: &mut Vec<Command>) {
    let colors = Colors::of(ui);
    for sentence in &search.damage {
        ui.colored_label(colors.bad, sentence);
    }
    let Some(outcome) = &search.outcome else {
        let refusal = view.refusal.as_deref().filter(|_| view.has_own_search());
        ui.colored_label(colors.warn, refusal.unwrap_or_default());
        return;
    };

    if !outcome.details.is_empty() {
        ui.label(outcome.details.join(" "));
    }
    if !outcome.warnings.is_empty() {
        ui.colored_label(colors.warn, outcome.warnings.join(" "));
    }
    if let Some(price) = &outcome.price {
        ui.colored_label(colors.warn, price);
    }

    let has_no_gain = search.confirmed().is_none()
        && search.result.as_ref().is_some_and(|result| result.findings.left_out.is_empty());
    if has_no_gain {
        for step in &search.next_steps {
            ui.label(format!("• {step}"));
        }
        if view.has_own_search() && view.study.is_none() {
            ui.horizontal(|ui| next_steps_ui(ui, view, commands));
        }
    }
}

fn buttons_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    if view.optimizing.is_some() {
        if ui.add(button("Stop")).on_hover_text("The trials so far are kept.").clicked() {
            commands.push(Command::StopOptimizing);
        }
        if ui.add(button(if view.is_paused { "Continue" } else { "Pause" })).clicked() {
            commands.push(Command::PauseOptimizing(!view.is_paused));
        }
        return;
    }

    let Some(search) = &view.optimization else { return };
    let help = "Opens the form with the model and the choices of this search.";
    let can_continue = search.outcome.is_none()
        && search.damage.is_empty()
        && (search.launch.is_some() || view.study.is_some());
    ui.with_layout(Layout::top_down(Align::Max), |ui| {
        ui.spacing_mut().item_spacing.y = 0.0;
        if can_continue && ui.add(primary("Continue optimization")).clicked() {
            commands.push(Command::ContinueSearch);
        }
        let again = if can_continue { ui.link(small(AGAIN)) } else { ui.add(button(AGAIN)) };
        if again.on_hover_text(help).clicked() {
            commands.push(Command::SearchAgain);
        }
    });
}
