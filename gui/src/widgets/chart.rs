//! A chart on screen, drawn with zoom, names of its curves and cursor from the same model as
//! exported charts.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use egui::{Color32, Painter, Rect, Stroke, StrokeKind, Ui};
use egui_plot::{Line, LineStyle, Plot, PlotPoints, Points, Span, VLine};
use hms_results::plots::{Chart, ChartCurve};

use super::grid::{with_grid, with_range};
use super::legend;
use super::save::save_by_menu;
use crate::command::Command;
use crate::theme;

/// How a chart is shown.
pub struct Shown<'a> {
    /// Identifies the plot within its panel.
    pub id: &'a str,
    /// Height of the plot without the names above it, points.
    pub height: f32,
    /// A vertical line at the selected instant.
    pub cursor: Option<f64>,
    /// The vertical axis begins at zero.
    pub from_zero: bool,
}

/// Draws a chart; returns the position on the horizontal axis that was clicked.
pub fn chart_ui(
    ui: &mut Ui,
    chart: &Chart,
    shown: &Shown<'_>,
    commands: &mut Vec<Command>,
) -> Option<f64> {
    let colors: Vec<Color32> = chart.color_places().into_iter().map(theme::curve).collect();
    let name = |(place, curve): (usize, &ChartCurve)| Name {
        text: curve.name.clone(),
        color: colors[place],
        solid: matches!(style(place), LineStyle::Solid),
    };
    let names: Vec<Name> = chart.curves.iter().enumerate().map(name).collect();
    let hidden = if names.len() > 1 { names_ui(ui, shown.id, &names) } else { BTreeSet::new() };
    let mut plot = Plot::new(shown.id)
        .height(shown.height)
        .x_axis_label(chart.across.clone())
        .y_axis_label(chart.up.clone())
        .allow_scroll(false)
        .allow_boxed_zoom(true);
    if shown.from_zero {
        plot = plot.include_y(0.0);
    }
    // No curve has this colour.
    let cursor = shown.cursor;
    let present = ui.visuals().strong_text_color();
    let plot = with_range(plot, chart.curves.iter().filter(|curve| !hidden.contains(&curve.name)));
    let response = with_grid(plot).show(ui, |plot| {
        for (from, until) in &chart.bands {
            let range: RangeInclusive<f64> = *from..=until.max(*from);
            plot.span(
                Span::new("", range)
                    .fill(theme::FAULT.gamma_multiply(0.2))
                    .border_color(theme::FAULT.gamma_multiply(0.4))
                    .label_align(egui::Align2::LEFT_TOP),
            );
        }
        for (place, curve) in
            chart.curves.iter().enumerate().filter(|(_, curve)| !hidden.contains(&curve.name))
        {
            let points: PlotPoints<'_> = curve.points.clone().into();
            let name = curve.name.clone();
            let color = colors[place];
            if curve.dots {
                plot.points(Points::new(name, points).color(color).radius(3.0));
            } else {
                // Curves are already thinned out here, and steps must stay steps.
                plot.line(
                    Line::new(name, points)
                        .color(color)
                        .style(style(place))
                        .width(1.8)
                        .allow_band(false),
                );
            }
        }
        if let Some(at) = cursor {
            plot.vline(VLine::new("", at).color(present).width(1.2));
        }
    });
    save_by_menu(ui, &response.response, &chart.title, commands, || chart.clone());
    let place = response.response.interact_pointer_pos()?;
    let value = response.transform.value_from_position(place);
    response.response.clicked().then_some(value.x)
}

/// Curves beyond the number of colours are dashed, then dotted, so that no two look the same.
fn style(place: usize) -> LineStyle {
    match place / theme::CURVES {
        0 => LineStyle::Solid,
        1 => LineStyle::dashed_loose(),
        _ => LineStyle::dotted_dense(),
    }
}

/// The name of a curve, with its look.
pub struct Name {
    /// The name.
    pub text: String,
    /// The colour of the curve.
    pub color: Color32,
    /// Whether the curve is a solid line; others are dashed.
    pub solid: bool,
}

/// Longer names are cut off: the whole one stands under the pointer.
const NAME_MAX: usize = 44;

/// The names of the curves, above the plot, where they cover none of them. A click on one hides its
/// curve, or shows it again; returns the names of those that are hidden. `id` is that of the plot.
pub fn names_ui(ui: &mut Ui, id: &str, names: &[Name]) -> BTreeSet<String> {
    let memory = ui.scope_id().with(("hidden curves", id));
    let mut hidden: BTreeSet<String> = ui.data(|data| data.get_temp(memory)).unwrap_or_default();
    let mut clicked = None;
    ui.horizontal_wrapped(|ui| {
        for name in names {
            let mark = |painter: &Painter, patch: Rect| {
                if name.solid {
                    painter.rect_filled(patch, 2.0, name.color);
                } else {
                    painter.rect_stroke(
                        patch,
                        2.0,
                        Stroke::new(2.0, name.color),
                        StrokeKind::Inside,
                    );
                }
            };
            let entry =
                legend::switch(ui, &shortened(&name.text), !hidden.contains(&name.text), mark);
            if entry.on_hover_text(format!("{}\nClick to hide or show it.", name.text)).clicked() {
                clicked = Some(name.text.clone());
            }
        }
    });
    if let Some(name) = clicked {
        if !hidden.remove(&name) {
            hidden.insert(name);
        }
        ui.data_mut(|data| data.insert_temp(memory, hidden.clone()));
    }
    hidden
}

fn shortened(name: &str) -> String {
    if name.chars().count() <= NAME_MAX {
        return name.to_owned();
    }
    name.chars().take(NAME_MAX - 1).chain(['…']).collect()
}

/// Columns into which a curve is cut that is drawn from a pyramid of summaries: one in two points,
/// each with its least and greatest value.
pub fn columns_of(ui: &Ui) -> usize {
    (ui.available_width() / 2.0).max(50.0) as usize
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
