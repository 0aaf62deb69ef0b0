//! The family tree: a dot for each candidate, and curves along the ancestry of the selected one.

use egui::{
    Align, Align2, CursorIcon, Layout, Mesh, Pos2, Rect, Shape, Stroke, Ui, Vec2, pos2, vec2,
};
use hms_machine::format::counted;
use hms_search::charts::Evolution;

use crate::command::Command;
use crate::pages::search::charts::objective_ui;
use crate::theme::{Colors, Size, bold, regular};
use crate::view::optimization::{Optimization, axis};
use crate::widgets::card::{note, region};
use crate::widgets::save::examine;
use crate::widgets::scatter::{Axis, Scatter};
use crate::widgets::{keys, legend};

/// The height of the strip above the axis, for candidates that did not run the shared seeds.
const STRIP: f32 = 34.0;
/// The pointer finds a dot this far away.
const REACH: f32 = 14.0;
/// A longer reason is broken into lines.
const REASON_WIDTH: f32 = 180.0;
/// With more candidates, the dropped ones are small squares, which are quicker to draw.
const DOTS_MAX: usize = 1_000;
/// With more links between ancestors, only those of the lineage are curves. The others would cover
/// it, and take most of a frame.
const CURVES_MAX: usize = 200;

/// Draws the card. Returns the candidate that the user has chosen.
pub(super) fn ui(
    ui: &mut Ui,
    search: &Optimization,
    objective: &mut usize,
    selected: usize,
    commands: &mut Vec<Command>,
) -> Option<usize> {
    let family = search.family.as_ref()?;
    let evolution = &family.evolution;
    heading_ui(ui, search, evolution, objective, commands);

    let objective = *objective;
    let area = ui.available_rect_before_wrap();
    let (_, text) = axis(&search.search, &search.objectives[objective].column);
    let chart = Chart::draw(ui, area, evolution, objective, &text);
    chart.draw_baseline(ui, &format!("{}, search seeds", search.baseline()));
    chart.draw_candidates(ui);
    chart.draw_ancestry(ui, selected);

    let response = &chart.scatter.response;
    let to_save = || evolution.chart(&family.objectives[objective], objective, selected);
    let factor = search.objectives[objective].factor;
    examine(ui, (&chart.scatter, factor), "Evolution chart", commands, to_save);
    let [step, _] = keys::arrows(ui, response);
    if step != 0 {
        let last = evolution.candidates.len() - 1;
        return Some(selected.saturating_add_signed(step as isize).min(last));
    }

    let pointer = response.hover_pos()?;
    let distance = |at: &usize| chart.position(*at).distance(pointer);
    let all = 0..evolution.candidates.len();
    let hovered = all.min_by(|one, other| distance(one).total_cmp(&distance(other)))?;
    if distance(&hovered) > REACH {
        return None;
    }

    ui.painter().circle_stroke(chart.position(hovered), 8.0, Stroke::new(1.5, Colors::of(ui).text));
    let response = response.clone().on_hover_cursor(CursorIcon::PointingHand);
    let response = response.on_hover_ui_at_pointer(|ui| {
        let candidate = &evolution.candidates[hovered];
        ui.strong(format!("Candidate {} {}", candidate.row, candidate.reason));
        for change in evolution.step(hovered) {
            ui.label(change);
        }
    });
    response.clicked_by(egui::PointerButton::Primary).then_some(hovered)
}

fn heading_ui(
    ui: &mut Ui,
    search: &Optimization,
    evolution: &Evolution,
    objective: &mut usize,
    commands: &mut Vec<Command>,
) {
    ui.horizontal(|ui| {
        ui.heading("Evolution");
        objective_ui(ui, search, objective);
        if search.outcome.is_some() && ui.link("Show the result").clicked() {
            commands.push(Command::ShowEvolution(false));
        }
        note(
            ui,
            &format!("by generation, on the same {}", counted(evolution.seeds, "search seed")),
        );
    });

    let colors = Colors::of(ui);
    let size = vec2(ui.available_width(), 14.0);
    ui.allocate_ui_with_layout(size, Layout::right_to_left(Align::Center), |ui| {
        legend::entry(ui, "unsafe", |painter, place| {
            cross(painter, place.center(), 4.0, colors.warn)
        });
        for (name, color) in [("dropped", colors.quiet), ("kept as a parent", colors.accent)] {
            legend::entry(ui, name, |painter, place| {
                painter.circle_filled(place.center(), 4.0, color);
            });
        }
    });
}

fn cross(painter: &egui::Painter, center: Pos2, radius: f32, color: egui::Color32) {
    for diagonal in [vec2(0.85, 0.85), vec2(0.85, -0.85)] {
        let ends = [center - radius * diagonal, center + radius * diagonal];
        painter.line_segment(ends, Stroke::new(2.0, color));
    }
}

/// The axes of a tree on the screen.
struct Chart<'a> {
    evolution: &'a Evolution,
    objective: usize,
    scatter: Scatter,
    strip: Rect,
}

impl<'a> Chart<'a> {
    fn draw(
        ui: &mut Ui,
        area: Rect,
        evolution: &'a Evolution,
        objective: usize,
        text: &dyn Fn(f64) -> String,
    ) -> Chart<'a> {
        let values = evolution.candidates.iter().filter_map(|one| one.values.get(objective));
        let low = values.clone().copied().fold(f64::INFINITY, f64::min);
        let high = values.copied().fold(f64::NEG_INFINITY, f64::max);
        let margin = if high > low { 0.1 * (high - low) } else { 0.1 * high.abs().max(0.01) };
        let bottom = if low >= 0.0 { (low - margin).max(0.0) } else { low - margin };
        let up = if high >= low { Axis::between(bottom, high + margin) } else { Axis::linear(1.0) };

        let first = evolution.candidates[0].generation;
        let across = Axis::generations(first, evolution.generations.max(first + 1));
        let name = |at: f64| if at == 0.0 { "start".to_owned() } else { at.to_string() };
        let below = region(ui, area.with_min_y(area.top() + STRIP), "axes");
        let mut scatter = Scatter::draw(&below, (across, &name), (up, text));
        scatter.response = ui.interact(area, scatter.response.id, egui::Sense::click_and_drag());

        let colors = Colors::of(ui);
        let strip = Rect::from_x_y_ranges(scatter.plot.x_range(), area.top()..=area.top() + STRIP);
        ui.painter().rect_filled(strip, 4.0, colors.ground);
        let corner = pos2(area.left(), strip.center().y);
        let font = regular(Size::Small);
        ui.painter().text(corner, Align2::LEFT_CENTER, "few\nseeds", font, colors.weak);
        if scatter.zoom.window.is_some() {
            ui.shrink_clip_rect(scatter.plot.union(strip));
        }
        Chart { evolution, objective, scatter, strip }
    }

    fn position(&self, candidate: usize) -> Pos2 {
        if let Some(point) = self.evolution.point(candidate, self.objective) {
            return self.scatter.position(point);
        }
        // Neighbours take turns in four rows, so that they do not cover each other.
        let x = self.scatter.position([self.evolution.candidates[candidate].across, 0.0]).x;
        pos2(x, self.strip.top() + 6.5 + 7.0 * (candidate % 4) as f32)
    }

    fn draw_baseline(&self, ui: &Ui, name: &str) {
        let color = Colors::of(ui).bad;
        let start = self.position(0);
        let end = pos2(self.scatter.plot.right(), start.y);
        ui.painter().extend(Shape::dashed_line(&[start, end], Stroke::new(1.3, color), 6.0, 4.0));
        let corner = end - vec2(0.0, 3.0);
        ui.painter().text(corner, Align2::RIGHT_BOTTOM, name, bold(Size::Small), color);
    }

    fn draw_candidates(&self, ui: &Ui) {
        let (painter, colors) = (ui.painter(), Colors::of(ui));
        let all = &self.evolution.candidates;
        let mut squares = Mesh::default();
        let behind = painter.add(Shape::Noop);

        for (at, candidate) in all.iter().enumerate().skip(1) {
            let center = self.position(at);
            let radius = if candidate.values.is_empty() { 2.6 } else { 4.5 };
            if candidate.is_unsafe() {
                cross(painter, center, radius, colors.warn);
            } else if candidate.is_parent() {
                painter.circle_filled(center, radius, colors.accent.gamma_multiply(0.55));
            } else if all.len() > DOTS_MAX {
                let square = Rect::from_center_size(center, Vec2::splat(2.5));
                squares.add_colored_rect(square, colors.quiet);
            } else {
                painter.circle_filled(center, radius, colors.quiet.gamma_multiply(0.8));
            }
        }
        painter.set(behind, squares);
    }

    fn draw_ancestry(&self, ui: &Ui, selected: usize) {
        let (painter, colors) = (ui.painter(), Colors::of(ui));
        let mut links = self.evolution.ancestry(selected, self.objective);
        if links.len() > CURVES_MAX {
            let faint = Stroke::new(1.0, colors.accent.gamma_multiply(0.2));
            painter.extend(links.iter().map(|link| Shape::line_segment(self.ends(link), faint)));

            let lineage = self.evolution.lineage(selected);
            let steps = Vec::from_iter(
                lineage.windows(2).map(|pair| [pair[0], pair[1]].map(|at| self.position(at))),
            );
            links.retain(|link| {
                let [from, to] = self.ends(link);
                steps.iter().any(|step| step[0] == from && step[1].distance_sq(to) < 0.01)
            });
        }

        for link in &links {
            painter.line(self.scatter.line(link), Stroke::new(1.8, colors.accent));
        }
        let dot = |center, color| painter.circle(center, 6.0, color, Stroke::new(1.5, colors.card));
        for link in &links {
            dot(self.scatter.position(link[0]), colors.accent);
        }

        // A line that rises is mostly the repair of such an ancestor.
        let mut unsafe_ones = self.evolution.lineage(selected);
        unsafe_ones.retain(|at| self.evolution.candidates[*at].is_unsafe());
        for ancestor in &unsafe_ones {
            dot(self.position(*ancestor), colors.warn);
        }
        if let Some(last) = unsafe_ones.last() {
            self.draw_reason(ui, *last, &links);
        }
        dot(self.position(0), colors.bad);

        let candidate = &self.evolution.candidates[selected];
        let color = match candidate {
            _ if candidate.is_unsafe() => colors.warn,
            _ if selected == self.evolution.leader => colors.good,
            _ => colors.text,
        };
        painter.circle_filled(self.position(selected), 11.0, color.gamma_multiply(0.2));
        dot(self.position(selected), color);
    }

    /// Where a link begins and ends on the screen.
    fn ends(&self, link: &[[f64; 2]]) -> [Pos2; 2] {
        [link[0], link[link.len() - 1]].map(|point| self.scatter.position(point))
    }

    /// Writes why a candidate is unsafe at that corner of it where the text hides the least of the `links`.
    fn draw_reason(&self, ui: &Ui, candidate: usize, links: &[Vec<[f64; 2]>]) {
        let color = Colors::of(ui).warn;
        let reason = self.evolution.candidates[candidate].reason.clone();
        let text = ui.painter().layout(reason, bold(Size::Small), color, REASON_WIDTH);

        let at = self.position(candidate);
        let places =
            [Align2::RIGHT_TOP, Align2::LEFT_BOTTOM, Align2::LEFT_TOP, Align2::RIGHT_BOTTOM]
                .map(|corner| corner.anchor_size(at - 7.0 * corner.to_sign(), text.size()));
        let drawn: Vec<Pos2> = links.iter().flat_map(|link| self.scatter.line(link)).collect();
        let drawback = |place: &Rect| {
            let hidden = drawn.iter().filter(|point| place.contains(**point)).count();
            (!self.scatter.plot.expand(8.0).contains_rect(*place), hidden)
        };
        let place = places.into_iter().min_by_key(drawback).expect("there are four places");

        ui.painter().rect_filled(place, 3.0, Colors::of(ui).card.gamma_multiply(0.9));
        ui.painter().galley(place.min, text, color);
    }
}
