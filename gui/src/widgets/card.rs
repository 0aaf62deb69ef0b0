//! What pages are made of: cards, tiles, buttons and text, in the design system of the theme.

use std::sync::Arc;

use egui::text::{LayoutJob, TextWrapping};
use egui::{
    Align, Button, Color32, FontId, Galley, Label, Layout, Painter, Rect, Response, RichText,
    Stroke, StrokeKind, Ui, UiBuilder, vec2,
};

use crate::theme::{Colors, GAP, MARGIN, RADIUS, Size, bold, regular};
use crate::view::run::Figure;

/// The height of a [`tile`].
pub const TILE_HEIGHT: f32 = 88.0;
/// The height of a [`button`].
pub const BUTTON_HEIGHT: f32 = 32.0;

/// A part of this height at the top, and what is left below a gap.
pub fn split_top(rect: Rect, height: f32) -> (Rect, Rect) {
    let (top, rest) = rect.split_top_bottom_at_y(rect.top() + height);
    (top, rest.with_min_y((rest.top() + GAP).min(rest.bottom())))
}

/// A part of this width on the left, and what is left beyond a gap.
pub fn split_left(rect: Rect, width: f32) -> (Rect, Rect) {
    let (left, rest) = rect.split_left_right_at_x(rect.left() + width);
    (left, rest.with_min_x((rest.left() + GAP).min(rest.right())))
}

/// Columns of equal width, with gaps between them.
pub fn columns<const N: usize>(rect: Rect) -> [Rect; N] {
    let pitch = (rect.width() + GAP) / N as f32;
    std::array::from_fn(|column| {
        let corner = rect.min + vec2(pitch * column as f32, 0.0);
        Rect::from_min_size(corner, vec2((pitch - GAP).max(0.0), rect.height()))
    })
}

/// A `Ui` for a part of the window, from the top down. `id` tells it from the others.
pub fn region(ui: &mut Ui, rect: Rect, id: &str) -> Ui {
    let builder = UiBuilder::new().id_salt(id).max_rect(rect).layout(Layout::top_down(Align::Min));
    let mut child = ui.new_child(builder);
    child.shrink_clip_rect(rect.expand(4.0));
    child
}

/// Draws a card, and returns the `Ui` of its inside.
pub fn card(ui: &mut Ui, rect: Rect, id: &str) -> Ui {
    let colors = Colors::of(ui);
    ui.painter().rect(rect, RADIUS, colors.card, Stroke::new(1.0, colors.line), StrokeKind::Inside);
    let mut inside = region(ui, rect.shrink2(vec2(MARGIN, GAP)), id);
    inside.spacing_mut().item_spacing = vec2(8.0, 6.0);
    inside
}

/// The title of a card, and a note on its right.
pub fn title(ui: &mut Ui, title: &str, note: &str) {
    ui.horizontal(|ui| {
        ui.add(Label::new(RichText::new(title).font(bold(Size::Title))).truncate());
        self::note(ui, note);
    });
}

/// A note at the right end of a row.
pub fn note(ui: &mut Ui, note: &str) {
    if !note.is_empty() {
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            ui.add(Label::new(small(note)).truncate());
        });
    }
}

/// Writes the caption of a figure at the bottom of a card, and returns the `Ui` of the rest. Beyond
/// three lines, the pointer shows it.
pub fn caption(ui: &mut Ui, text: &str) -> Ui {
    let area = ui.available_rect_before_wrap();
    let color = Colors::of(ui).weak;
    let mut job = LayoutJob::simple(format!("{text}."), regular(Size::Small), color, area.width());
    job.wrap.max_rows = 3;
    let galley = ui.painter().layout_job(job);
    let (rest, foot) = area.split_top_bottom_at_y(area.bottom() - galley.size().y);
    region(ui, foot, "caption").label(galley);
    region(ui, rest.with_max_y(rest.bottom() - 6.0), "figure")
}

/// Says that there is nothing to show, and what to do about it.
pub fn absence(ui: &mut Ui, text: &str) {
    ui.add_space(GAP);
    ui.vertical_centered(|ui| ui.weak(text));
}

/// A checkbox that is filled while it is ticked.
pub fn tick(ui: &mut Ui, is_on: bool, text: &str) -> Response {
    tick_in(ui, is_on.then_some(Colors::PRIMARY), text)
}

/// The same in a color; without one, it is not ticked.
pub fn tick_in(ui: &mut Ui, color: Option<Color32>, text: &str) -> Response {
    let colors = Colors::of(ui);
    let style = Arc::clone(ui.style());
    ui.spacing_mut().icon_spacing = 8.0;
    let visuals = ui.visuals_mut();
    visuals.override_text_color = Some(colors.text);
    let widgets = &mut visuals.widgets;
    widgets.inactive.bg_stroke.color = color.unwrap_or(colors.quiet);
    for state in [&mut widgets.inactive, &mut widgets.hovered, &mut widgets.active] {
        state.bg_fill = color.unwrap_or(colors.card);
        state.fg_stroke = Stroke::new(1.7, Color32::WHITE);
        state.corner_radius = 4.into();
    }
    let response = ui.checkbox(&mut color.is_some(), text);
    ui.set_style(style);
    response
}

/// Less important text.
pub fn small(text: impl Into<String>) -> RichText {
    RichText::new(text).font(regular(Size::Small)).weak()
}

/// A figure on a card of its own.
pub fn tile(ui: &mut Ui, rect: Rect, figure: &Figure) {
    let colors = Colors::of(ui);
    let color = match figure.is_good {
        Some(true) => colors.good,
        Some(false) => colors.bad,
        None => colors.text,
    };
    let mut inside = card(ui, rect, &figure.name);
    inside.spacing_mut().item_spacing.y = 3.0;
    inside.add(Label::new(small(&figure.name)).truncate()).on_hover_text(&figure.help);
    inside.add(
        Label::new(RichText::new(&figure.value).font(bold(Size::Figure)).color(color)).truncate(),
    );
    inside.add(Label::new(small(&figure.note)).truncate());
}

/// An ordinary button of a page.
pub fn button(text: &str) -> Button<'static> {
    Button::new(RichText::new(text).font(bold(Size::Body))).min_size(vec2(0.0, BUTTON_HEIGHT))
}

/// The one button of a page that leads on.
pub fn primary(text: &str) -> Button<'static> {
    Button::new(RichText::new(text).font(bold(Size::Body)).color(Color32::WHITE))
        .fill(Colors::PRIMARY)
        .stroke(Stroke::NONE)
        .min_size(vec2(0.0, BUTTON_HEIGHT))
}

/// One of several views of a card.
pub fn tab(ui: &mut Ui, text: &str, is_selected: bool) -> Response {
    let colors = Colors::of(ui);
    let color = if is_selected { colors.accent } else { colors.weak };
    let text = RichText::new(text).font(bold(Size::Body)).color(color);
    ui.add(Button::selectable(is_selected, text).fill(Color32::TRANSPARENT).stroke(Stroke::NONE))
}

/// Text on one line, ending in `…` if it is wider than `width`.
pub fn fitted(
    painter: &Painter,
    text: &str,
    font: FontId,
    color: Color32,
    width: f32,
) -> Arc<Galley> {
    let mut job = LayoutJob::simple_singleline(text.to_owned(), font, color);
    // Whole points, so that the layouts of a size that changes smoothly are reused.
    job.wrap = TextWrapping::truncate_at_width(width.max(1.0).floor());
    painter.layout_job(job)
}

/// A short text in a color, on a rounded patch around `center`.
pub fn pill(painter: &Painter, colors: &Colors, center: egui::Pos2, text: &str, color: Color32) {
    let galley = painter.layout_no_wrap(text.to_owned(), bold(Size::Small), color);
    let rect = Rect::from_center_size(center, galley.size() + vec2(14.0, 6.0));
    painter.rect_filled(rect, rect.height() / 2.0, colors.tint(color));
    painter.galley(center - galley.size() / 2.0, galley, color);
}

/// A row with a name on the left, and its control on the right.
pub fn labeled(ui: &mut Ui, name: &str, control: impl FnOnce(&mut Ui) -> Response) -> Response {
    ui.spacing_mut().interact_size = vec2(40.0, 22.0);
    let row = ui.horizontal(|ui| {
        let label = ui.weak(name);
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| control(ui).labelled_by(label.id))
            .inner
    });
    row.inner
}
