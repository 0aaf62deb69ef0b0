//! The learning curve of a run: its error rate over time, and each change with its reason.

use egui::{Align2, Label, Rect, RichText, ScrollArea, Shape, Stroke, Ui, pos2};
use hms_machine::format::{compact, counted, duration};
use hms_machine::{Duration, Instant};
use hms_results::plots::{Change, Kind};

use crate::command::Command;
use crate::figures::clock;
use crate::theme::{Colors, Size, bold};
use crate::view::View;
use crate::view::examples::LEARNING;
use crate::view::run::RunView;
use crate::view::run::reasons::in_words;
use crate::widgets::card::{note, small, title};
use crate::widgets::legend;
use crate::widgets::save::save_menu;
use crate::widgets::scatter::{Axis, Scatter};
use crate::widgets::time_charts::color_beside;

/// The curve of a run, and behind it that of its control, or else of the run with which it is
/// compared.
pub(super) fn curve_ui(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    let colors = Colors::of(ui);
    let mut curves = Vec::new();
    let mut color = colors.accent;
    if !run.learning.control.is_empty() {
        curves.push(("without the optimizer".to_owned(), colors.baseline(), &run.learning.control));
    } else if let Some(other) = view.overlaid() {
        let behind = color_beside(colors, other, Some(run));
        curves.push((other.name_beside(run), behind, &other.learning.rates));
        color = color_beside(colors, run, Some(other));
    }
    curves.push((run.configuration.clone(), color, &run.learning.rates));

    ui.horizontal(|ui| {
        ui.heading("Learning curve");
        for (name, color, _) in curves.iter().rev() {
            legend::entry(ui, name, legend::patch(*color));
        }
        legend::entry(ui, "a change is planned and rolled out", legend::patch(colors.band));
        let width = duration(run.learning.width);
        note(ui, &format!("error rate, smoothed over ± {width}, but not across a change"));
    });

    let rates = curves.iter().flat_map(|(.., curve)| curve.iter().map(|(_, rate)| *rate));
    let up = Axis::linear(1.15 * rates.fold(0.0, f64::max));
    let percent = |rate: f64| format!("{} %", compact(rate));
    let scatter =
        Scatter::draw(ui, (Axis::linear(run.length()), &hms_search::time_text), (up, &percent));
    scatter.clip(ui);

    // A change acts on its first hosts long before it has reached all.
    for (_, change) in tried(run) {
        let [from, until] = [change.at, change.applied.unwrap_or(change.at)]
            .map(|at| scatter.position([at, 0.0]).x);
        ui.painter().rect_filled(
            Rect::from_x_y_ranges(from..=until, scatter.plot.y_range()),
            0.0,
            colors.band,
        );
    }

    for (_, color, curve) in curves {
        let line = curve.iter().map(|(at, rate)| scatter.position([*at, *rate]));
        ui.painter().line(line.collect(), Stroke::new(2.2, color));
    }

    for (number, change) in tried(run) {
        let x = scatter.position([change.applied.unwrap_or(change.at), 0.0]).x;
        let ends = [pos2(x, scatter.plot.top() + 10.0), pos2(x, scatter.plot.bottom())];
        let color = if change.applied.is_some() { colors.good } else { colors.weak };
        match change.applied {
            Some(_) => _ = ui.painter().line_segment(ends, Stroke::new(1.5, color)),
            None => {
                ui.painter().extend(Shape::dashed_line(&ends, Stroke::new(1.0, color), 4.0, 4.0))
            }
        }
        ui.painter().text(ends[0], Align2::CENTER_BOTTOM, number, bold(Size::Small), color);
    }

    let name = || egui::WidgetInfo::labeled(egui::accesskit::Role::Image, true, "Learning chart");
    scatter.response.widget_info(name);
    scatter.examine(ui, false);
    let format = save_menu(ui, &scatter.response, "the learning curve ");
    commands.extend(format.map(|format| Command::ExportPicture(Kind::Learning, format)));
}

/// The changes by their numbers in the chart.
pub(super) fn changes_ui(ui: &mut Ui, run: &RunView, commands: &mut Vec<Command>) {
    let all = &run.chronicle.picture.changes;
    let idle = all.len() - tried(run).count();
    title(ui, "What changed, and why", &format!("{} changed nothing", counted(idle, "plan")));
    if idle == all.len() {
        ui.weak(match all.last() {
            Some(last) => format!("Nothing changed. The last plan: {}", in_words(&last.reason)),
            None if run.chronicle.inputs.stack().optimizer.enabled => {
                "The optimizer made no plan. It needs faults that recur, and a long run.".to_owned()
            }
            None => "These settings have no optimizer. In Model, choose `full`.".to_owned(),
        });
        if ui.link(format!("See the example “{}”", LEARNING.title)).clicked() {
            commands.push(Command::OpenExample(LEARNING));
        }
    }

    ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
        for (number, change) in tried(run) {
            let at = Duration::from_secs_f64(change.applied.unwrap_or(change.at));
            ui.horizontal_top(|ui| {
                let number = RichText::new(number.to_string()).font(bold(Size::Body));
                ui.add_sized([22.0, 16.0], Label::new(number));
                let state = change.state.replace('_', " ");
                let when = small(format!("{}  {state}", clock(Instant::ZERO + at)));
                ui.add_sized([140.0, 16.0], Label::new(when));
                ui.add(Label::new(in_words(&change.reason)).wrap());
            });
        }
    });
}

/// The changes that were rolled out or tried, each with its number.
fn tried(run: &RunView) -> impl Iterator<Item = (usize, &Change)> {
    (1..).zip(run.chronicle.picture.changes.iter().filter(|change| change.was_tried()))
}
