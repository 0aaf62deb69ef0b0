//! The family tree: a dot for each candidate, and curves along the ancestry of the selected one.

use std::sync::Arc;

use egui::{Align2, CursorIcon, Mesh, Pos2, Rect, Sense, Stroke, Ui, Vec2, pos2};
use hms_machine::format::counted;
use hms_results::plots::Chart;
use hms_search::charts::Evolution;

use crate::command::Command;
use crate::pages::search::charts::objective_ui;
use crate::theme::{Colors, Size, regular};
use crate::view::optimization::{Optimization, axis};
use crate::view::search::Search;
use crate::widgets::card::{note, region};
use crate::widgets::chart::{Frame, REACH, Shown, chart_ui};
use crate::widgets::keys;
use crate::widgets::scatter::Scatter;

/// The height of the strip below the chart, for candidates that did not run the shared seeds.
const STRIP: f32 = 28.0;

/// State of the card.
#[derive(Default)]
pub(super) struct Tree {
    /// The last chart, with its tables, its objective and its selected candidate. That of a large
    /// search takes longer to make than a frame has.
    drawn: Option<(Chart, Arc<Search>, [usize; 2])>,
}

impl Tree {
    /// Draws the card. Returns the candidate that the user has chosen.
    pub(super) fn ui(
        &mut self,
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
        self.drawn.take_if(|(_, tables, choice)| {
            !Arc::ptr_eq(tables, &search.search) || *choice != [objective, selected]
        });
        let (chart, ..) = self.drawn.get_or_insert_with(|| {
            let chart = evolution.chart(&family.objectives[objective], objective, selected);
            (chart, Arc::clone(&search.search), [objective, selected])
        });

        let charts = &search.objectives[objective];
        let (_, text) = axis(&search.search, &charts.column);
        let text = |value: f64| text(value / charts.factor);
        let shown = Shown {
            frame: Frame::Legend,
            has_values: false,
            ..Shown::new("Evolution chart", &text)
        };
        let area = ui.available_rect_before_wrap();
        let (above, below) = area.split_top_bottom_at_y(area.bottom() - STRIP);
        let above = above.with_max_y(above.bottom() - 4.0);
        let scatter = chart_ui(&mut region(ui, above, "axes"), chart, shown, commands);

        let strip = Rect::from_x_y_ranges(scatter.plot.x_range(), below.y_range());
        let places = Places { evolution, objective, factor: charts.factor, scatter, strip };
        places.draw_strip(ui, area.left(), selected);
        places.choose(ui, selected)
    }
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
        note(ui, &format!("on the same {}", counted(evolution.seeds, "search seed")));
    });
}

/// Where the candidates stand on the screen.
struct Places<'a> {
    evolution: &'a Evolution,
    objective: usize,
    /// From the values of the objective to those of the chart.
    factor: f64,
    scatter: Scatter,
    strip: Rect,
}

impl Places<'_> {
    fn of(&self, candidate: usize) -> Pos2 {
        if let Some([across, value]) = self.evolution.point(candidate, self.objective) {
            return self.scatter.position([across, self.factor * value]);
        }
        // Neighbours take turns in four rows, so that they do not cover each other.
        let x = self.scatter.position([self.evolution.candidates[candidate].across, 0.0]).x;
        pos2(x, self.strip.top() + 5.0 + 6.0 * (candidate % 4) as f32)
    }

    fn draw_strip(&self, ui: &Ui, left: f32, selected: usize) {
        let colors = Colors::of(ui);
        let corner = pos2(left, self.strip.center().y);
        let font = regular(Size::Small);
        ui.painter().text(corner, Align2::LEFT_CENTER, "few\nseeds", font, colors.weak);

        let painter = ui.painter_at(self.strip);
        painter.rect_filled(self.strip, 4.0, colors.ground);
        let mut squares = Mesh::default();
        let all = self.evolution.candidates.iter().enumerate();
        for (at, candidate) in all.filter(|(_, candidate)| candidate.values.is_empty()) {
            let color = if candidate.is_unsafe() { colors.warn } else { colors.quiet };
            squares.add_colored_rect(Rect::from_center_size(self.of(at), Vec2::splat(3.5)), color);
        }
        painter.add(squares);
        if self.evolution.candidates[selected].values.is_empty() {
            painter.circle_filled(self.of(selected), 5.0, colors.good);
        }
    }

    /// The candidate that a click or an arrow key has chosen.
    fn choose(&self, ui: &Ui, selected: usize) -> Option<usize> {
        let count = self.evolution.candidates.len();
        let [step, _] = keys::arrows(ui, &self.scatter.response);
        if step != 0 {
            return Some(selected.saturating_add_signed(step as isize).min(count - 1));
        }

        let of_strip = ui.interact(self.strip, ui.make_persistent_id("strip"), Sense::CLICK);
        let response = if of_strip.hovered() { of_strip } else { self.scatter.response.clone() };
        let pointer = response.hover_pos()?;
        let distances = (0..count).map(|at| (at, self.of(at).distance(pointer)));
        let (hovered, distance) = distances.min_by(|first, second| first.1.total_cmp(&second.1))?;
        if distance > REACH {
            return None;
        }

        ui.painter().circle_stroke(self.of(hovered), 8.0, Stroke::new(1.5, Colors::of(ui).text));
        let response = response.on_hover_cursor(CursorIcon::PointingHand);
        let response = response.on_hover_ui_at_pointer(|ui| {
            let candidate = &self.evolution.candidates[hovered];
            ui.strong(format!("Candidate {} {}", candidate.row, candidate.reason));
            for change in self.evolution.step(hovered) {
                ui.label(change);
            }
        });
        response.clicked_by(egui::PointerButton::Primary).then_some(hovered)
    }
}
