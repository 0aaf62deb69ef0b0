//! The view Risks of the second step: the matrix of services and faults, one of its cases, and the
//! findings.

mod remedies;

use std::path::Path;

use egui::{
    Align, Align2, Button, Label, Layout, Rect, RichText, ScrollArea, Sense, Shape, Stroke, Ui,
    vec2,
};
use hms_lab::review::{Cell, Fault, Finding, Kind, Place, Review};
use hms_results::plots::{Chart, ChartCurve};
use hms_search::percent;

use super::{headline, notice, progress_bar, side_width};
use crate::command::{self, Command, RemedyAction};
use crate::theme;
use crate::theme::{Colors, GAP, MARGIN, Size, bold, regular};
use crate::view::View;
use crate::widgets::card::{
    BUTTON_HEIGHT, button, card, note, region, small, split_left, split_top, tick, title,
};
use crate::widgets::chart::{Shown, chart_ui};

/// Between two cells.
const SPACE: f32 = 4.0;
/// Of the row of headings.
const HEADING_HEIGHT: f32 = 32.0;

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
            _ if let Some(fixed) = &risks.fixed => {
                (fixed.fix.headline.as_str(), Some(&fixed.fix.review))
            }
            Some(Ok(_)) if risks.job.is_some() => {
                ("Trying the remedies together on fresh cases…", None)
            }
            Some(Ok(review)) => (review.headline.as_str(), Some(review)),
            Some(Err(_)) => ("Nothing could be reviewed.", None),
            None if risks.job.is_some() => ("Trying each fault at each service…", None),
            None => ("The model has not been reviewed.", None),
        };
        let area = headline(ui, area, sentence);
        let (left, side) = split_left(area, area.width() - side_width(area) - GAP);
        match &risks.fixed {
            Some(fixed) => remedies::fixed_ui(&mut card(ui, side, "fixed"), fixed, commands),
            None => self.side_ui(&mut card(ui, side, "findings"), review, view, commands),
        }
        let Some(review) = review.filter(|review| !review.cells.is_empty()) else {
            self.selected = None;
            without_matrix_ui(&mut notice(ui, left), view, commands);
            region(ui, left.shrink2(vec2(MARGIN, GAP)), "tabs").horizontal(|ui| tabs(ui, commands));
            return;
        };
        let (upper, lower) = split_top(left, 0.66 * left.height());
        let first = review.findings.first().map_or(0, |finding| finding.cell);
        let selected = self.selected.filter(|cell| *cell < review.cells.len()).unwrap_or(first);
        let mut map = card(ui, upper, "matrix");
        map.horizontal(|ui| {
            tabs(ui, commands);
            let change =
                if review.changes.is_empty() { "" } else { ", before → after; * longer run" };
            note(ui, &format!("users' errors{change}"));
        });
        self.selected = matrix_ui(&mut map, review, selected).or(self.selected);
        match risks.fixed.as_ref().and_then(|fixed| fixed.exported.as_ref()?.patch()) {
            Some(patch) => super::export::text_ui(&mut card(ui, lower, "patch"), patch),
            None => case_ui(&mut card(ui, lower, "case"), &review.cells[selected], commands),
        }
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
            if review.is_some() && !view.risks.ticked.is_empty() {
                return remedies::buttons_ui(ui, commands);
            }
            let help = "Choose the folder with all your settings, or drop the files here.";
            if ui.add(button("Review a change…")).on_hover_text(help).clicked() {
                commands.push(Command::Pick(command::Kind::Review));
            }
            if !view.risks.with.is_empty() && ui.add(button("Today's risks")).clicked() {
                commands.push(Command::Review(Vec::new()));
            }
        });
        let mut upper = region(ui, upper, "list");
        let has_remedy = review
            .is_some_and(|review| review.findings.iter().any(|finding| finding.remedy.is_some()));
        title(&mut upper, "Findings", if has_remedy { "tick remedies to fix them" } else { "" });
        let Some(review) = review else { return };
        ScrollArea::vertical().auto_shrink(false).show(&mut upper, |ui| {
            if review.findings.is_empty() {
                ui.weak("None.");
            }
            for (position, finding) in review.findings.iter().enumerate() {
                ui.add_space(GAP / 2.0);
                if finding_ui(ui, finding, !view.drafts.is_edited()) {
                    self.selected = Some(finding.cell);
                }
                if let Some(remedy) = finding.setting.as_ref().filter(|_| finding.remedy.is_some())
                    && tick(ui, view.risks.ticked.contains(&position), remedy).clicked()
                {
                    commands.push(Command::Remedies(RemedyAction::Toggle(position)));
                }
            }
            for (heading, remarks) in review.whole_lists() {
                ui.add_space(GAP / 2.0);
                ui.separator();
                title(ui, heading, "");
                for remark in remarks {
                    ui.label(&remark.text);
                    place_ui(ui, remark.place.as_ref());
                }
            }
        });
    }
}

fn without_matrix_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let risks = &view.risks;
    match &risks.outcome {
        _ if risks.job.is_some() => {
            progress_bar(ui, risks.share);
            if ui.add(button("Cancel")).clicked() {
                commands.push(Command::CancelReview);
            }
            return;
        }
        Some(Ok(_)) => _ = ui.weak("There was nothing to simulate."),
        Some(Err(why)) => _ = ui.label(why),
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
        for text in [&finding.cost]
            .into_iter()
            .chain(&finding.why)
            .chain(finding.setting.as_ref().filter(|_| finding.remedy.is_none()))
        {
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
    let cells = review.matrix();
    let mut rows =
        Vec::from_iter(cells.chunk_by(|(_, cell), (_, next)| cell.service == next.service));
    let whole = rows.remove(0);
    let width = ui.available_width();
    let names_width = (0.2 * width).min(190.0);
    let pitch = (width - names_width + SPACE) / columns.len().max(whole.len()) as f32;
    let free = ui.available_height() - 2.0 * (HEADING_HEIGHT + SPACE);
    let height = (free / (rows.len() + 1) as f32 - SPACE).floor().clamp(32.0, 60.0);
    let matrix = Matrix { width, names_width, pitch, row_height: height, selected };
    ui.spacing_mut().item_spacing.y = SPACE;
    ui.spacing_mut().button_padding.x = 0.0;
    let of_whole = Vec::from_iter(whole.iter().map(|(_, cell)| cell.fault));
    matrix.headings_ui(ui, &of_whole);
    let mut clicked = matrix.row_ui(ui, whole, &of_whole);
    matrix.headings_ui(ui, &columns);
    ScrollArea::vertical().auto_shrink(false).show_rows(ui, height, rows.len(), |ui, visible| {
        for cells in &rows[visible] {
            clicked = matrix.row_ui(ui, cells, &columns).or(clicked);
        }
    });
    clicked
}

/// The sizes and the selection that all rows of the matrix share.
struct Matrix {
    width: f32,
    /// The width of the first column, which names the services.
    names_width: f32,
    /// The distance from one column to the next.
    pitch: f32,
    row_height: f32,
    /// The selected cell, by its position in the review.
    selected: usize,
}

impl Matrix {
    fn slot(&self, row: Rect, column: usize) -> Rect {
        Rect::from_min_size(
            row.min + vec2(self.names_width + self.pitch * column as f32, 0.0),
            vec2(self.pitch - SPACE, row.height()),
        )
    }

    fn headings_ui(&self, ui: &mut Ui, faults: &[Fault]) {
        let (_, row) = ui.allocate_space(vec2(self.width, HEADING_HEIGHT));
        for (column, fault) in faults.iter().enumerate() {
            let mut at = self.slot(row, column).center_bottom();
            // A column has room for one word, so the words are stacked from the bottom up.
            for word in fault.title().rsplit(' ') {
                let color = Colors::of(ui).weak;
                let drawn =
                    ui.painter().text(at, Align2::CENTER_BOTTOM, word, bold(Size::Small), color);
                at.y = drawn.top();
            }
        }
    }

    /// Draws the cells of one service. Returns the position in the review of a clicked one.
    fn row_ui(&self, ui: &mut Ui, cells: &[(usize, &Cell)], faults: &[Fault]) -> Option<usize> {
        let (_, row) = ui.allocate_space(vec2(self.width, self.row_height));
        let (_, first) = cells[0];
        let name = first.service.as_deref().unwrap_or("whole system");
        region(ui, row.with_max_x(row.left() + self.names_width - SPACE), name)
            .with_layout(Layout::left_to_right(Align::Center), |ui| {
                ui.add(Label::new(RichText::new(name).font(bold(Size::Body))).truncate())
            });
        let mut clicked = None;
        for (column, fault) in faults.iter().enumerate() {
            if let Some((index, cell)) = cells.iter().find(|(_, cell)| cell.fault == *fault)
                && cell_ui(ui, self.slot(row, column), cell, *index == self.selected)
            {
                clicked = Some(*index);
            }
        }
        clicked
    }
}

/// Returns whether it was clicked.
fn cell_ui(ui: &mut Ui, rect: Rect, cell: &Cell, is_selected: bool) -> bool {
    let colors = Colors::of(ui);
    let strength = |rate: f64| rate.abs().min(1.0).sqrt() as f32;
    let (color, share) = match cell.after.map(|after| after - cell.before) {
        Some(rise) if cell.is_harmed => (colors.bad, 0.3 + 0.2 * strength(rise)),
        Some(rise) if cell.differs => {
            (if rise > 0.0 { colors.bad } else { colors.good }, 0.08 + 0.2 * strength(rise))
        }
        Some(_) => (colors.weak, 0.2 * strength(cell.before)),
        // From a pale orange to a strong red, so that high rates differ too.
        None => (
            theme::BELIEF.lerp_to_gamma(theme::FAULT, cell.before as f32),
            0.62 * strength(cell.before),
        ),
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
fn case_ui(ui: &mut Ui, cell: &Cell, commands: &mut Vec<Command>) {
    let example = &cell.example;
    let curves =
        example.curves.iter().zip(["your settings", "proposed"]).map(|(points, name)| ChartCurve {
            name: name.to_owned(),
            points: points.iter().map(|[time, rate]| [*time, 100.0 * rate]).collect(),
            ..ChartCurve::default()
        });
    let chart = Chart {
        title: "Error rate of a case".to_owned(),
        subtitle: format!("{}, seed {}", example.text, example.seed.0),
        across: "simulated time (s)".to_owned(),
        up: "error rate (%)".to_owned(),
        curves: curves.rev().collect(),
        bands: Vec::from_iter(example.fault.map(Into::into)),
        ..Chart::default()
    };
    title(ui, &example.text, &format!("error rate by seconds, seed {}", example.seed.0));
    chart_ui(ui, &chart, Shown::new(&chart.title, &|rate| percent(rate / 100.0)), commands);
}
