//! The view Risks of the second step: the matrix of services and faults, one of its cases, and the
//! findings.

use std::path::Path;

use egui::{
    Align, Align2, Button, Label, Layout, Rect, RichText, ScrollArea, Sense, Shape, Stroke, Ui,
    pos2, vec2,
};
use hms_lab::review::{Cell, Fault, Finding, Kind, Place, Review};
use hms_search::{percent, time_text};

use super::{headline, notice, progress_bar, side_width};
use crate::command::{self, Command};
use crate::theme::{Colors, GAP, MARGIN, Size, bold, regular};
use crate::view::View;
use crate::widgets::card::{
    BUTTON_HEIGHT, button, card, note, region, small, split_left, split_top, title,
};

/// Between two cells.
const SPACE: f32 = 4.0;
/// Of the row of headings.
const HEADING_HEIGHT: f32 = 32.0;
/// From this error rate on, a cell has its full color.
const FULL_RATE: f64 = 0.3;

/// State of the view.
#[derive(Default)]
pub(super) struct RisksView {
    /// The cell whose case is drawn; by default that of the first finding.
    selected: Option<usize>,
}

impl RisksView {
    /// `tabs` draws the tabs that lead to the other views.
    pub(super) fn ui(
        &mut self,
        ui: &mut Ui,
        area: Rect,
        view: &View,
        commands: &mut Vec<Command>,
        tabs: impl FnOnce(&mut Ui, &mut Vec<Command>),
    ) {
        let risks = &view.risks;
        let (sentence, review) = match &risks.outcome {
            Some(Ok(review)) => (review.headline.as_str(), Some(review)),
            Some(Err(_)) => ("Nothing could be reviewed.", None),
            None if risks.job.is_some() => ("Trying each fault at each service…", None),
            None => ("The model has not been reviewed.", None),
        };
        let area = headline(ui, area, sentence);
        let (left, side) = split_left(area, area.width() - side_width(area) - GAP);
        self.side_ui(&mut card(ui, side, "findings"), review, view, commands);
        let Some(review) = review.filter(|review| !review.cells.is_empty()) else {
            self.selected = None;
            without_matrix_ui(&mut notice(ui, left), view, commands);
            region(ui, left.shrink2(vec2(MARGIN, GAP)), "tabs").horizontal(|ui| tabs(ui, commands));
            return;
        };
        let (upper, lower) = split_top(left, 0.72 * left.height());
        let first = review.findings.first().map_or(0, |finding| finding.cell);
        let selected = self.selected.filter(|cell| *cell < review.cells.len()).unwrap_or(first);
        let mut map = card(ui, upper, "matrix");
        map.horizontal(|ui| {
            tabs(ui, commands);
            let change =
                if review.changes.is_empty() { "" } else { ", before → after; * longer run" };
            note(ui, &format!("users' errors over a run with each fault{change}"));
        });
        self.selected = matrix_ui(&mut map, review, selected).or(self.selected);
        case_ui(&mut card(ui, lower, "case"), &review.cells[selected]);
    }

    fn side_ui(
        &mut self,
        ui: &mut Ui,
        review: Option<&Review>,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        let inside = ui.max_rect();
        let (upper, lower) = split_top(inside, inside.height() - BUTTON_HEIGHT - GAP);
        region(ui, lower, "buttons").horizontal(|ui| {
            let help = "Choose the folder with all your settings, or drop the files here.";
            if ui.add(button("Review a change…")).on_hover_text(help).clicked() {
                commands.push(Command::Pick(command::Kind::Review));
            }
            if !view.risks.with.is_empty() && ui.add(button("Today's risks")).clicked() {
                commands.push(Command::Review(Vec::new()));
            }
        });
        let mut upper = region(ui, upper, "list");
        title(&mut upper, "Findings", "");
        let Some(review) = review else { return };
        ScrollArea::vertical().auto_shrink(false).show(&mut upper, |ui| {
            if review.findings.is_empty() {
                ui.weak("None.");
            }
            for finding in &review.findings {
                ui.add_space(GAP / 2.0);
                if finding_ui(ui, finding, !view.drafts.is_edited()) {
                    self.selected = Some(finding.cell);
                }
            }
            for (heading, remarks) in review.lists() {
                ui.add_space(GAP / 2.0);
                ui.separator();
                title(ui, heading, "");
                for remark in remarks {
                    ui.label(remark.text);
                    place_ui(ui, remark.place.as_ref());
                }
            }
        });
    }
}

fn without_matrix_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let risks = &view.risks;
    match &risks.outcome {
        Some(Ok(_)) => _ = ui.weak("There was nothing to simulate."),
        Some(Err(why)) => _ = ui.label(why),
        None if risks.job.is_some() => {
            progress_bar(ui, risks.share);
            if ui.add(button("Cancel")).clicked() {
                commands.push(Command::CancelReview);
            }
            return;
        }
        None => _ = ui.label(view.drafts.first_mistake().unwrap_or_default()),
    }
    if ui.add(button("Review again")).clicked() {
        commands.push(Command::Review(risks.with.clone()));
    }
}

/// Returns whether it was clicked. Its command replays it only if the model `is_saved`.
fn finding_ui(ui: &mut Ui, finding: &Finding, is_saved: bool) -> bool {
    let colors = Colors::of(ui);
    let color = match finding.kind {
        Kind::New => colors.bad,
        Kind::Better => colors.good,
        Kind::Risk => colors.warn,
    };
    let text_ui = |ui: &mut Ui| {
        ui.spacing_mut().item_spacing.y = 3.0;
        let title = RichText::new(finding.title()).font(bold(Size::Body));
        let title = ui.add(Label::new(title).sense(Sense::click()));
        for text in [&finding.cost].into_iter().chain(&finding.why).chain(&finding.setting) {
            ui.label(small(text));
        }
        ui.horizontal_wrapped(|ui| {
            place_ui(ui, finding.place.as_ref());
            let copy = ui.add_enabled(is_saved, Button::new(small("Copy replay")).small());
            if copy
                .on_hover_text(&finding.replay)
                .on_disabled_hover_text("Save the model first.")
                .clicked()
            {
                ui.ctx().copy_text(finding.replay.clone());
            }
        });
        title.clicked()
    };
    let row = ui.horizontal_top(|ui| {
        let (_, dot) = ui.allocate_space(vec2(10.0, 16.0));
        ui.painter().circle_filled(dot.center(), 5.0, color);
        ui.vertical(text_ui).inner
    });
    row.inner
}

fn place_ui(ui: &mut Ui, place: Option<&Place>) {
    let Some(whole) = place.map(Place::to_string) else { return };
    let name = Path::new(&whole).file_name().unwrap_or_default().to_string_lossy();
    ui.label(small(name).color(Colors::of(ui).accent)).on_hover_text(&whole);
}

/// Returns the cell that was clicked.
fn matrix_ui(ui: &mut Ui, review: &Review, selected: usize) -> Option<usize> {
    let columns = review.columns();
    let cells = Vec::from_iter(review.cells.iter().enumerate());
    let mut rows = Vec::from_iter(cells.chunk_by(|one, next| one.1.service == next.1.service));
    let whole = rows.remove(0);
    let width = ui.available_width();
    let names = (0.2 * width).min(190.0);
    let pitch = (width - names + SPACE) / columns.len().max(whole.len()) as f32;
    let free = ui.available_height() - 2.0 * (HEADING_HEIGHT + SPACE);
    let height = (free / (rows.len() + 1) as f32 - SPACE).floor().clamp(32.0, 60.0);
    let slot = |row: Rect, column: usize| {
        Rect::from_min_size(
            row.min + vec2(names + pitch * column as f32, 0.0),
            vec2(pitch - SPACE, row.height()),
        )
    };
    let headings_ui = |ui: &mut Ui, faults: &[Fault]| {
        let (_, row) = ui.allocate_space(vec2(width, HEADING_HEIGHT));
        for (column, fault) in faults.iter().enumerate() {
            let mut at = slot(row, column).center_bottom();
            // A column is as wide as one word.
            for word in fault.title().rsplit(' ') {
                let color = Colors::of(ui).weak;
                at.y = ui
                    .painter()
                    .text(at, Align2::CENTER_BOTTOM, word, bold(Size::Small), color)
                    .top();
            }
        }
    };
    let mut clicked = None;
    let mut row_ui = |ui: &mut Ui, cells: &[(usize, &Cell)], faults: &[Fault]| {
        let (_, row) = ui.allocate_space(vec2(width, height));
        let name = cells[0].1.service.as_deref().unwrap_or("whole system");
        region(ui, row.with_max_x(row.left() + names - SPACE), name)
            .with_layout(Layout::left_to_right(Align::Center), |ui| {
                ui.add(Label::new(RichText::new(name).font(bold(Size::Body))).truncate())
            });
        for (column, fault) in faults.iter().enumerate() {
            if let Some((index, cell)) = cells.iter().find(|(_, cell)| cell.fault == *fault)
                && cell_ui(ui, slot(row, column), cell, *index == selected)
            {
                clicked = Some(*index);
            }
        }
    };
    ui.spacing_mut().item_spacing.y = SPACE;
    ui.spacing_mut().button_padding.x = 0.0;
    let of_whole = Vec::from_iter(whole.iter().map(|(_, cell)| cell.fault));
    headings_ui(ui, &of_whole);
    row_ui(ui, whole, &of_whole);
    headings_ui(ui, &columns);
    ScrollArea::vertical().auto_shrink(false).show_rows(ui, height, rows.len(), |ui, visible| {
        rows[visible].iter().for_each(|cells| row_ui(ui, cells, &columns));
    });
    clicked
}

/// Returns whether it was clicked.
fn cell_ui(ui: &mut Ui, rect: Rect, cell: &Cell, is_selected: bool) -> bool {
    let colors = Colors::of(ui);
    let strength = |rate: f64| (rate.abs() / FULL_RATE).min(1.0).sqrt() as f32;
    let (color, share) = match cell.after.map(|after| after - cell.before) {
        Some(rise) if cell.is_harmed => (colors.bad, 0.3 + 0.2 * strength(rise)),
        Some(rise) if cell.differs => {
            (if rise > 0.0 { colors.bad } else { colors.good }, 0.08 + 0.2 * strength(rise))
        }
        Some(_) => (colors.weak, 0.2 * strength(cell.before)),
        None => (colors.warn, 0.45 * strength(cell.before)),
    };
    let size = if rect.width() < 105.0 { Size::Small } else { Size::Body };
    let font = if cell.differs || cell.is_harmed { bold(size) } else { regular(size) };
    let text = format!("{} %{}", cell.text(), if cell.is_long { "*" } else { "" });
    let text = if matches!(size, Size::Small) { text.replace("→ ", "→\n") } else { text };
    let patch = Button::new(RichText::new(text).font(font).color(colors.text))
        .wrap_mode(egui::TextWrapMode::Extend)
        .fill(colors.ground.lerp_to_gamma(color, share))
        .stroke(if is_selected { Stroke::new(1.5, colors.text) } else { Stroke::NONE });
    let cases = hms_machine::format::counted(cell.cases, "case");
    let help =
        format!("{} % {}: {cases}", cell.text(), cell.fault.condition(cell.service.as_deref()));
    let response = ui.place(rect, patch).on_hover_text(help);
    // Confirmed harm does not depend on color alone.
    if cell.is_harmed {
        let corners = [vec2(-8.0, 3.0), vec2(-4.0, 10.0), vec2(-12.0, 10.0)];
        let corners = corners.map(|corner| rect.right_top() + corner).to_vec();
        ui.painter().add(Shape::convex_polygon(corners, colors.text, Stroke::NONE));
    }
    response.clicked()
}

/// The error rate over the time of a cell's most telling case.
fn case_ui(ui: &mut Ui, cell: &Cell) {
    let colors = Colors::of(ui);
    let example = &cell.example;
    let is_better = !cell.is_harmed && cell.after.is_some_and(|after| after <= cell.before);
    let today = if cell.after.is_some() { colors.weak } else { colors.accent };
    let looks =
        [("your settings", today), ("proposed", if is_better { colors.good } else { colors.bad })];
    title(ui, &example.text, &format!("error rate, seed {}", example.seed.0));
    let area = ui.available_rect_before_wrap();
    let plot = Rect::from_min_max(area.min + vec2(44.0, 8.0), area.max - vec2(96.0, 20.0));
    let most =
        |axis: usize| example.curves.iter().flatten().map(|point| point[axis]).fold(1e-9, f64::max);
    let end = most(0);
    let top = [0.02, 0.1, 0.2, 0.5].into_iter().find(|top| most(1) <= *top).unwrap_or(1.0);
    let at = |[time, rate]: [f64; 2]| {
        plot.lerp_inside(vec2((time / end).min(1.0) as f32, 1.0 - (rate / top) as f32))
    };
    let painter = ui.painter();
    if let Some([from, until]) = example.fault {
        painter.rect_filled(
            Rect::from_two_pos(at([from, 0.0]), at([until, top])),
            0.0,
            colors.band,
        );
    }
    for share in [0.0, 0.5, 1.0] {
        let left = at([0.0, share * top]);
        painter.hline(plot.x_range(), left.y, Stroke::new(1.0, colors.line));
        painter.text(
            left - vec2(6.0, 0.0),
            Align2::RIGHT_CENTER,
            percent(share * top),
            regular(Size::Small),
            colors.weak,
        );
        let below = at([share * end, 0.0]) + vec2(0.0, 6.0);
        painter.text(
            below,
            Align2::CENTER_TOP,
            time_text(share * end),
            regular(Size::Small),
            colors.weak,
        );
    }
    for (index, (curve, (name, color))) in example.curves.iter().zip(looks).enumerate() {
        painter.add(Shape::line(curve.iter().copied().map(at).collect(), Stroke::new(1.8, color)));
        let beside = pos2(plot.right() + GAP, plot.bottom() - 18.0 * index as f32);
        painter.text(beside, Align2::LEFT_BOTTOM, name, bold(Size::Small), color);
    }
}
