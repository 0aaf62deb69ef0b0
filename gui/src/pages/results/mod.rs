//! The page Results: every search, sweep and run in one list, and the ticked searches in the same
//! charts.

mod list;
mod repeat;

use std::path::PathBuf;

use egui::accesskit::Role;
use egui::{CursorIcon, Rect, Sense, Stroke, Ui, Vec2, WidgetInfo};
use hms_machine::format::compact;
use hms_search::charts::Together;
use hms_search::compare::variants::folder_of;

use super::{headline, notice, warn};
use crate::command::{Command, ResultsAction};
use crate::theme::{Colors, GAP};
use crate::view::View;
use crate::view::results::Comparison;
use crate::widgets::card::{caption, card, small, split_left, split_top, title};
use crate::widgets::chart::{Frame, Shown, chart_ui};
use crate::widgets::faults::faults_ui;
use crate::widgets::scatter::Scatter;

const SIDE_WIDTH: f32 = 350.0;
/// The share of the width that the convergence has beside another chart.
const LEFT: f32 = 0.56;

/// State of the page.
#[derive(Default)]
pub(super) struct ResultsPage {
    /// What is typed into the list's field.
    filter: String,
    repeat: repeat::Form,
}

impl ResultsPage {
    pub(super) fn ui(&mut self, ui: &mut Ui, area: Rect, view: &View, commands: &mut Vec<Command>) {
        let results = &view.results;
        let area = headline(ui, area, &results.sentence());
        let (side, main) = split_left(area, SIDE_WIDTH);

        let (list, form) = split_top(side, side.height() - repeat::height(results) - GAP);
        let has_form = form.height() > 0.0;
        list::ui(
            &mut card(ui, if has_form { list } else { side }, "list"),
            &mut self.filter,
            view,
            commands,
        );
        if has_form {
            self.repeat.ui(&mut card(ui, form, "repeat"), results, commands);
        }

        if let Some(comparison) = &results.comparison {
            return comparison_ui(ui, main, comparison, commands);
        }
        let main = warn(ui, main, &Vec::from_iter(results.left_out.iter().map(String::as_str)));
        match &results.together {
            Some((_, together)) => together_ui(ui, main, together, commands),
            None => {
                let text = "Ticked searches share these charts, also while they run. Those that differ \
                            only in their seed are one row, and are drawn as a median with its range.";
                notice(ui, main).weak(text);
            }
        }
    }
}

fn together_ui(ui: &mut Ui, area: Rect, together: &Together, commands: &mut Vec<Command>) {
    let share = if together.faults.is_empty() { 1.0 } else { LEFT };
    let (left, right) = split_left(area, (share * area.width()).round());

    let chart = &together.convergence;
    let inside = &mut card(ui, left, "convergence");
    title(inside, "Convergence", &chart.up);
    let percent = |value: f64| format!("{} %", compact(value));
    let shown = Shown { frame: Frame::Legend, ..Shown::new("Convergence chart", &percent) };
    let scatter = chart_ui(&mut caption(inside, &chart.subtitle), chart, shown, commands);
    winners_ui(inside, &scatter, &together.winners, commands);

    if let Some((best, _)) = together.ranking.first().filter(|_| share < 1.0) {
        let inside = &mut card(ui, right, "recovery");
        title(inside, "Time to restore service", &format!("mean of {best}"));
        faults_ui(inside, &together.faults, commands, |_, _, _| {});
    }
}

/// The figures of the report.
fn comparison_ui(ui: &mut Ui, area: Rect, comparison: &Comparison, commands: &mut Vec<Command>) {
    let places: [Rect; 2] = split_left(area, (LEFT * area.width()).round()).into();
    for (chart, place) in comparison.charts.iter().zip(places) {
        let ui = &mut card(ui, place, &chart.title);
        title(ui, &chart.title, "");
        ui.label(small(&chart.up));
        let (name, is_of_winners) = (format!("{} chart", chart.title), !chart.ticks.is_empty());
        let frame = if is_of_winners { Frame::Bare } else { Frame::Legend };
        let scatter = chart_ui(
            &mut caption(ui, &chart.subtitle),
            chart,
            Shown { frame, has_values: !is_of_winners, ..Shown::new(&name, &compact) },
            commands,
        );

        let mut winners = Vec::new();
        for curve in chart.curves.iter().filter(|_| is_of_winners) {
            winners.extend((1..).zip(&curve.points).map(|(number, point)| {
                let text = format!("{}, search {number}: {}", curve.name, compact(point[1]));
                (*point, folder_of(&comparison.folder, &curve.name, number), text)
            }));
        }
        winners_ui(ui, &scatter, &winners, commands);
    }
}

/// Makes each dot a button that opens the evolution of its search.
fn winners_ui(
    ui: &Ui,
    scatter: &Scatter,
    winners: &[([f64; 2], PathBuf, String)],
    commands: &mut Vec<Command>,
) {
    for (point, folder, text) in winners {
        let center = scatter.position(*point);
        if !scatter.plot.expand(1.0).contains(center) {
            continue;
        }
        let dot = ui.interact(
            Rect::from_center_size(center, Vec2::splat(11.0)),
            ui.make_persistent_id(folder),
            Sense::click(),
        );
        dot.widget_info(|| WidgetInfo::labeled(Role::Button, true, format!("Winner of {text}")));
        if dot.hovered() || dot.has_focus() {
            ui.painter().circle_stroke(center, 8.0, Stroke::new(1.5, Colors::of(ui).text));
        }
        let help = format!("{text}\nClick to open its evolution.");
        if dot.on_hover_cursor(CursorIcon::PointingHand).on_hover_text(help).clicked() {
            commands.push(Command::Results(ResultsAction::Open {
                folder: folder.clone(),
                evolution: true,
            }));
        }
    }
}
