//! The start page, the four steps, the result of a search, Experiments and Results. Each is a struct
//! with its own state, and a method that draws it from the view into the whole window.

pub mod bar;
mod enlarged;
mod experiments;
mod export;
mod model;
mod optimize;
mod results;
mod risks;
mod search;
mod settings;
mod simulate;
mod start;

use egui::{Align, Label, Layout, ProgressBar, Rect, RichText, Ui, UiBuilder, vec2};

use crate::command::Command;
use crate::theme::{Colors, GAP, MARGIN, Size, bold};
use crate::view::View;
use crate::view::campaign::Outline;
use crate::view::page::Page;
use crate::widgets::card::{self, region};

/// All pages, with their state.
#[derive(Default)]
pub struct Pages {
    start: start::StartPage,
    model: model::ModelPage,
    simulate: simulate::SimulatePage,
    optimize: optimize::OptimizePage,
    search: search::SearchPage,
    experiments: experiments::ExperimentsPage,
    results: results::ResultsPage,
    enlarged: enlarged::Enlarged,
}

impl Pages {
    /// Draws the page of the view.
    pub fn ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        let area = ui.max_rect().shrink2(vec2(MARGIN, GAP));
        let mut ui = region(ui, ui.max_rect(), view.page.title());
        ui.spacing_mut().button_padding.x = 10.0;
        match view.page {
            Page::Start => self.start.ui(&mut ui, commands),
            Page::Model => self.model.ui(&mut ui, area, view, commands),
            Page::Simulate => self.simulate.ui(&mut ui, area, view, commands),
            Page::Optimize => self.optimize.ui(&mut ui, area, view, commands),
            Page::Search => self.search.ui(&mut ui, area, view, commands),
            Page::Export => export::ui(&mut ui, area, view, commands),
            Page::Experiments => self.experiments.ui(&mut ui, area, view, commands),
            Page::Results => self.results.ui(&mut ui, area, view, commands),
        }
        self.enlarged.ui(ui.ctx(), view.enlarged.as_ref(), commands);
    }
}

/// Writes the sentence of a page at the top of its area, and returns the rest.
fn headline(ui: &mut Ui, area: Rect, sentence: &str) -> Rect {
    let mut top = region(ui, area.shrink2(vec2(0.0, 2.0)), "sentence");
    let height = top
        .add(Label::new(RichText::new(sentence).font(bold(Size::Sentence))).wrap())
        .rect
        .height();
    card::split_top(area, height + 4.0).1
}

/// Writes warnings at the top of an area, and returns the rest.
fn warn(ui: &mut Ui, area: Rect, warnings: &[&str]) -> Rect {
    if warnings.is_empty() {
        return area;
    }
    let text = RichText::new(warnings.join(" ")).color(Colors::of(ui).warn);
    let height = region(ui, area, warnings[0]).label(text).rect.height();
    card::split_top(area, height).1
}

/// The width of the column of settings in an area.
fn side_width(area: Rect) -> f32 {
    (0.24 * area.width()).clamp(330.0, 440.0)
}

/// A card for a page that has nothing to show yet; returns the `Ui` in its middle.
fn notice(ui: &mut Ui, area: Rect) -> Ui {
    let mut inside = card::card(ui, area, "notice");
    let middle =
        Rect::from_center_size(area.center(), vec2(area.width().min(640.0), 0.4 * area.height()));
    let mut middle =
        inside.new_child(UiBuilder::new().max_rect(middle).layout(Layout::top_down(Align::Center)));
    middle.spacing_mut().item_spacing.y = GAP;
    middle
}

/// What a campaign asks for.
fn outline_ui(ui: &mut Ui, outline: &Outline) {
    ui.heading(&outline.name);
    if !outline.description.is_empty() {
        ui.label(&outline.description);
    }
    for (heading, text) in &outline.parts {
        ui.label(card::small(heading));
        ui.add_space(-3.0);
        ui.label(text);
    }
}

/// A thin bar that shows how much of some work is done.
fn progress_bar(ui: &mut Ui, share: f32) {
    ui.visuals_mut().extreme_bg_color = Colors::of(ui).line;
    ui.add(ProgressBar::new(share).desired_height(6.0).fill(Colors::of(ui).accent));
}
