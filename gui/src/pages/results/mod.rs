//! The page Results: every search in a list, and the ticked ones in the same charts.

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
use crate::widgets::card::{card, note, small, split_left, split_top, title};
use crate::widgets::chart::{Frame, Shown, chart_ui};
use crate::widgets::faults::{self, faults_ui};
use crate::widgets::scatter::Scatter;

const SIDE_WIDTH: f32 = 350.0;
/// The share of the height that the upper chart has.
const UPPER: f32 = 0.6;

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
    let share = if together.faults.is_empty() { 1.0 } else { UPPER };
    let (upper, lower) = split_top(area, (share * area.height()).round());

    let top = &mut card(ui, upper, "convergence");
    title(top, "Convergence", "by trials: median and range; shaded: the winners on held-out seeds");
    top.label(small(&together.convergence.up));
    let percent = |value: f64| format!("{} %", compact(value));
    let scatter =
        chart_ui(top, &together.convergence, Shown::new("Convergence chart", &percent), commands);
    winners_ui(top, &scatter, &together.winners, commands);

    if let Some((best, _)) = together.ranking.first().filter(|_| share < 1.0) {
        let bottom = &mut card(ui, lower, "recovery");
        bottom.horizontal(|ui| {
            ui.heading("Time to restore service");
            faults::legend_ui(ui, &together.faults);
            note(ui, &format!("by seconds; means of {best}"));
        });
        faults_ui(bottom, &together.faults, false, commands);
    }
}

/// The figures of the report.
fn comparison_ui(ui: &mut Ui, area: Rect, comparison: &Comparison, commands: &mut Vec<Command>) {
    let places: [Rect; 2] = split_top(area, (0.55 * area.height()).round()).into();
    for (chart, place) in comparison.charts.iter().zip(places) {
        let ui = &mut card(ui, place, &chart.title);
        title(ui, &chart.title, &chart.subtitle);
        ui.label(small(&chart.up));
        let (name, is_of_winners) = (format!("{} chart", chart.title), !chart.ticks.is_empty());
        let frame = if is_of_winners { Frame::Bare } else { Frame::Names };
        let scatter = chart_ui(
            ui,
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
