//! The one chart of all pages. It gives values under the pointer, zooms, changes its scales, and can be
//! enlarged and saved.

use std::collections::BTreeSet;

use egui::{Align2, Color32, PointerButton, Pos2, Stroke, Ui, vec2};
use hms_machine::format::compact;
use hms_results::export::Sheet;
use hms_results::plots::{Chart, ChartCurve};
use hms_search::charts::HELD_OUT;

use super::card::{region, small};
use super::scatter::Scatter;
use super::{curves, legend, save};
use crate::command::Command;
use crate::theme::{Colors, Size, regular};

/// The pointer finds a dot this far away.
pub const REACH: f32 = 14.0;
/// The most curves whose values stand at the pointer.
const VALUES_MAX: usize = 12;
/// Longer names are cut off: the whole one stands under the pointer.
const NAME_MAX: usize = 44;

/// How a chart is shown.
#[derive(Clone, Copy)]
pub struct Shown<'a> {
    /// Its name for screen readers.
    pub name: &'a str,
    /// The text of a value.
    pub text: &'a dyn Fn(f64) -> String,
    /// What stands around its axes.
    pub frame: Frame,
    /// Whether the pointer shows values. A page may say more of a point instead.
    pub has_values: bool,
    /// All its measurements, if its curves are thinned.
    pub data: Option<&'a dyn Fn() -> Sheet>,
}

/// What stands around the axes of a chart.
#[derive(Clone, Copy, PartialEq)]
pub enum Frame {
    /// Nothing: names stand beside their curves.
    Names,
    /// Nothing, since the page has the legend.
    Bare,
    /// A legend, and the title of the horizontal axis.
    Legend,
}

impl<'a> Shown<'a> {
    /// With names beside its curves, and values at the pointer.
    pub fn new(name: &'a str, text: &'a dyn Fn(f64) -> String) -> Shown<'a> {
        Shown { name, text, frame: Frame::Names, has_values: true, data: None }
    }
}

/// Draws a chart into the rest of `ui`.
pub fn chart_ui(
    ui: &mut Ui,
    chart: &Chart,
    shown: Shown<'_>,
    commands: &mut Vec<Command>,
) -> Scatter {
    // Another chart in the same place begins without the zoom and the hidden curves of this one.
    let name = format!("{} {} {}", chart.title, chart.across, chart.up);
    let (mut axes, scatter, rest) = framed_ui(ui, chart, &name, shown);
    let chart = rest.as_ref().unwrap_or(chart);
    let to_save = || match shown.data {
        Some(data) => Chart { measurements: Some(data()), ..chart.clone() },
        None => chart.clone(),
    };
    save::examine(&mut axes, &scatter, shown.name, commands, to_save);
    scatter
}

/// The same in the larger view, where its texts may change. Returns the means to make the chart
/// that is on the screen.
pub fn large_ui<'a>(ui: &mut Ui, chart: &'a Chart) -> impl FnOnce() -> Chart + use<'a> {
    let shown = Shown { frame: Frame::Legend, ..Shown::new("Enlarged chart", &compact) };
    let (mut axes, scatter, rest) = framed_ui(ui, chart, shown.name, shown);
    save::examine_large(&mut axes, &scatter, shown.name);
    move || save::as_shown(rest.unwrap_or_else(|| chart.clone()), &scatter)
}

/// Draws legend and curves, and remembers what the user does to them under a `name`. Returns the
/// part of the screen with the axes, these, and the chart without its hidden curves if it has any.
fn framed_ui(
    ui: &mut Ui,
    chart: &Chart,
    name: &str,
    shown: Shown<'_>,
) -> (Ui, Scatter, Option<Chart>) {
    let mut rest = None;
    let mut area = ui.available_rect_before_wrap();
    if shown.frame == Frame::Legend {
        rest = legend_ui(ui, chart, name);
        area = ui.available_rect_before_wrap();
        let (font, color) = (regular(Size::Small), Colors::of(ui).weak);
        ui.painter().text(
            area.center_bottom() + vec2(0.0, 3.0),
            Align2::CENTER_BOTTOM,
            &chart.across,
            font,
            color,
        );
        area.max.y -= 14.0;
    }
    let chart = rest.as_ref().unwrap_or(chart);

    let mut axes = region(ui, area, name);
    let scatter = curves::draw(&mut axes, chart, shown.text, shown.frame != Frame::Names);
    if let Some(pointer) =
        scatter.response.hover_pos().filter(|_| shown.has_values && chart.map.is_none())
    {
        values_ui(&axes, chart, &scatter, pointer, shown.text);
    }
    (axes, scatter, rest)
}

/// A chart of some height among other things, with a line at the `cursor`. Returns the value on the
/// horizontal axis that was clicked.
///
/// `thinned` makes the chart for a number of columns, each of which has its least and greatest value.
pub fn series_ui(
    ui: &mut Ui,
    thinned: impl Fn(usize) -> Chart,
    (height, cursor): (f32, Option<f64>),
    commands: &mut Vec<Command>,
) -> Option<f64> {
    let chart = &thinned((ui.available_width() / 2.0).max(50.0) as usize);
    let data = || thinned(usize::MAX).sheet();

    let (_, area) = ui.allocate_space(vec2(ui.available_width(), height + 20.0));
    let ui = &mut region(ui, area, &chart.title);
    ui.spacing_mut().item_spacing.y = 2.0;
    ui.label(small(&chart.up));
    let scatter = chart_ui(
        ui,
        chart,
        Shown { frame: Frame::Legend, data: Some(&data), ..Shown::new(&chart.title, &compact) },
        commands,
    );

    let across = cursor.map(|at| scatter.position([at, 0.0]).x);
    if let Some(x) = across.filter(|x| scatter.plot.x_range().contains(*x)) {
        ui.painter().vline(x, scatter.plot.y_range(), Stroke::new(1.0, Colors::of(ui).text));
    }
    let click = scatter.response.interact_pointer_pos();
    click
        .filter(|_| scatter.response.clicked_by(PointerButton::Primary))
        .map(|place| scatter.across_at(place))
}

/// The values of the nearest dot, or else those of all lines above and below the pointer.
fn values_ui(
    ui: &Ui,
    chart: &Chart,
    scatter: &Scatter,
    pointer: Pos2,
    text: &dyn Fn(f64) -> String,
) {
    let all = || chart.curves.iter().zip(curves::colors_of(ui, chart));
    let measured = all().filter(|(curve, _)| curve.dots || curve.marked);
    let dots = measured.flat_map(|(curve, color)| {
        (0..).zip(&curve.points).map(move |(at, point)| (*point, (curve, color, at)))
    });
    let is_near = |point: [f64; 2]| scatter.position(point).distance(pointer) <= REACH;

    let mut across = scatter.across_at(pointer);
    let found: Vec<(&ChartCurve, Color32, usize)> =
        match scatter.nearest(pointer, dots).filter(|(point, _)| is_near(*point)) {
            Some((point, dot)) => {
                across = point[0];
                vec![dot]
            }
            None => {
                let lines = all().filter(|(curve, _)| !curve.dots && !curve.marked);
                lines
                    .filter_map(|(curve, color)| Some((curve, color, point_at(curve, across)?)))
                    .take(VALUES_MAX)
                    .collect()
            }
        };
    if found.is_empty() || !scatter.plot.expand(REACH).contains(pointer) {
        return;
    }

    let colors = Colors::of(ui);
    ui.painter().vline(
        scatter.position([across, 0.0]).x,
        scatter.plot.y_range(),
        Stroke::new(1.0, colors.quiet),
    );
    for (curve, color, at) in &found {
        ui.painter().circle(
            scatter.position([across, curve.points[*at][1]]),
            4.5,
            *color,
            Stroke::new(1.0, colors.card),
        );
    }
    scatter.response.clone().on_hover_ui_at_pointer(|ui| {
        let at = if chart.ticks.is_empty() {
            compact(across)
        } else {
            curves::across_text(chart, across)
        };
        if chart.scale_end.is_none_or(|end| across <= end) {
            ui.label(small(format!("{}: {at}", chart.across)));
        }
        for (curve, color, at) in found {
            let interval = curve.interval.get(at).filter(|[low, high]| low < high);
            let interval = interval.map_or_else(String::new, |[low, high]| {
                format!(" ({} to {})", text(*low), text(*high))
            });
            let line =
                format!("{}: {}{interval}", shortened(&curve.name), text(curve.points[at][1]));
            legend::entry(ui, &line, legend::patch(color));
        }
        for (_, remark) in chart.remarks.iter().filter(|(point, _)| is_near(*point)) {
            ui.label(remark);
        }
    });
}

/// The position of the point of a line that is nearest to a value across; `None` beyond its ends.
fn point_at(curve: &ChartCurve, across: f64) -> Option<usize> {
    let before =
        curve.points.windows(2).position(|ends| (ends[0][0]..=ends[1][0]).contains(&across))?;
    let is_later = across > curve.points[before][0].midpoint(curve.points[before + 1][0]);
    Some(before + usize::from(is_later)).filter(|at| curve.points[*at][1].is_finite())
}

/// The names of the curves. A click on one hides its curve; returns the chart without those.
fn legend_ui(ui: &mut Ui, chart: &Chart, name: &str) -> Option<Chart> {
    let memory = ui.scope_id().with(("hidden curves", name));
    let mut hidden: BTreeSet<String> = ui.data(|data| data.get_temp(memory)).unwrap_or_default();
    // The name of a distribution has its counts.
    if chart.curves.len() > 1 || chart.measurements.is_some() {
        let named = chart
            .curves
            .iter()
            .zip(curves::colors_of(ui, chart))
            .filter(|(curve, _)| !curve.name.ends_with(HELD_OUT));
        ui.horizontal_wrapped(|ui| {
            for (ChartCurve { name, .. }, color) in named {
                let entry = legend::switch(
                    ui,
                    &shortened(name),
                    !hidden.contains(name),
                    legend::patch(color),
                );
                if entry.on_hover_text(format!("{name}\nClick to hide or show it.")).clicked() {
                    if !hidden.remove(name) {
                        hidden.insert(name.clone());
                    }
                    ui.data_mut(|data| data.insert_temp(memory, hidden.clone()));
                }
            }
        });
    }

    (!hidden.is_empty()).then(|| {
        let all = chart.curves.iter().zip(chart.color_places());
        let rest = all.filter(|(curve, _)| !hidden.contains(curve.name.trim_end_matches(HELD_OUT)));
        Chart {
            curves: rest
                .map(|(curve, place)| ChartCurve { color: Some(place), ..curve.clone() })
                .collect(),
            ..chart.clone()
        }
    })
}

fn shortened(name: &str) -> String {
    if name.chars().count() <= NAME_MAX {
        return name.to_owned();
    }
    name.chars().take(NAME_MAX - 1).chain(['…']).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_name_is_cut_off_between_letters() {
        assert_eq!(shortened("größe"), "größe");
        let long = shortened(&"ö".repeat(100));
        assert_eq!(long.chars().count(), NAME_MAX);
        assert!(long.ends_with('…'));
    }
}
