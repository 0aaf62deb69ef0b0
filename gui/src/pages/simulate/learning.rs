//! The learning curve of a run: its error rate over time, and each change with its reason.

use egui::{Label, RichText, ScrollArea, Ui};
use hms_machine::format::{compact, counted, duration};
use hms_machine::{Duration, Instant};
use hms_results::plots::{BASELINE_COLOR, Change, Chart, ChartCurve};

use crate::command::Command;
use crate::figures::clock;
use crate::theme::{Colors, Size, bold};
use crate::view::View;
use crate::view::examples::LEARNING;
use crate::view::run::RunView;
use crate::view::run::reasons::in_words;
use crate::widgets::card::{note, small, title};
use crate::widgets::chart::{Frame, Shown, chart_ui};
use crate::widgets::legend;
use crate::widgets::time_charts::is_baseline;

/// The curve of a run, and that of its control, or else of the run with which it is compared.
fn chart(run: &RunView, other: Option<&RunView>) -> Chart {
    let curve = |name: String, rates: &[(f64, f64)], is_baseline: bool| ChartCurve {
        name,
        points: rates.iter().map(|(at, rate)| [*at, *rate]).collect(),
        color: Some(if is_baseline { BASELINE_COLOR } else { 0 }),
        ..ChartCurve::default()
    };
    let learning = &run.learning;
    let other = other.filter(|_| learning.control.is_empty());

    // The run comes last, so that it lies on top.
    let mut curves = Vec::new();
    if !learning.control.is_empty() {
        curves.push(curve("without the optimizer".to_owned(), &learning.control, true));
    }
    curves.extend(other.map(|other| {
        curve(other.name_beside(run), &other.learning.rates, is_baseline(other, Some(run)))
    }));
    curves.push(curve(run.configuration.clone(), &learning.rates, is_baseline(run, other)));

    // A change acts on its first hosts long before it has reached all.
    let bands = tried(run).map(|(_, change)| (change.at, change.applied.unwrap_or(change.at)));
    let event = |(number, change): (usize, &Change)| match change.applied {
        Some(at) => (at, number.to_string()),
        None => (change.at, format!("({number})")),
    };
    Chart {
        title: "Learning curve".to_owned(),
        subtitle: run.label.clone(),
        across: "simulated time (s)".to_owned(),
        up: "error rate (%)".to_owned(),
        curves,
        bands: bands.collect(),
        events: tried(run).map(event).collect(),
        ..Chart::default()
    }
}

/// Draws the curves, with a numbered line for each change. The number of one that never reached all
/// hosts stands in parentheses.
pub(super) fn curve_ui(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    let colors = Colors::of(ui);
    ui.horizontal(|ui| {
        ui.heading("Learning curve");
        legend::entry(ui, "a change is planned and rolled out", legend::patch(colors.band));
        let width = duration(run.learning.width);
        note(ui, &format!("error rate, smoothed over ± {width}, but not across a change"));
    });

    let chart = chart(run, view.overlaid().map(|other| &**other));
    let percent = |rate: f64| format!("{} %", compact(rate));
    let shown = Shown { frame: Frame::Legend, ..Shown::new("Learning chart", &percent) };
    chart_ui(ui, &chart, shown, commands);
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

    if let Some(at) = run.learning.parts_early {
        ui.weak(format!(
            "The curves part at {} without a change: the optimizer waits out some hangs, to \
             measure them.",
            hms_search::time_text(at)
        ));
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
