//! Draws a [`Chart`] of estimates: lines with their bands, dots with their bars, or a heat map. Names
//! stand beside their curves.

use egui::{Align2, Color32, Mesh, Pos2, Rect, Shape, Stroke, Ui, vec2};
use hms_results::plots::{Chart, ChartCurve, CurveRole, HeatMap};

use super::scatter::{Axis, Scatter};
use crate::theme;
use crate::theme::{Colors, Size, bold, regular};
use crate::widgets::legend;

/// A name stands this far above or below its point.
const NAME_OFFSETS: [f32; 8] = [-13.0, 13.0, -28.0, 28.0, -43.0, 43.0, -58.0, 58.0];

/// Draws into the rest of `ui`. `up_text` is the text of a value.
pub fn draw(ui: &Ui, chart: &Chart, up_text: &dyn Fn(f64) -> String) -> Scatter {
    let is_of_setting = chart.curves.iter().any(|curve| curve.role == CurveRole::Result);
    // Single precision drops the noise of a tick such as 3 times 0.1.
    let across_text = |x: f64| {
        chart.ticks.get(x as usize).map_or_else(
            || (x as f32).to_string(),
            |tick| if is_of_setting { short_tick(tick).to_owned() } else { tick.clone() },
        )
    };
    if let Some(map) = &chart.map {
        let rows = (Axis::tiles(map.rows.len()), &(|row: f64| map.rows[row as usize].clone()) as _);
        let scatter = Scatter::draw(ui, (Axis::tiles(chart.ticks.len()), &across_text), rows);
        draw_heat_map(ui, &scatter, map, up_text);
        draw_remarks(ui, &scatter, chart);
        return scatter;
    }
    let [across, up] = axes(chart);
    let scatter = Scatter::draw(ui, (across, &across_text), (up, up_text));
    let colors = Colors::of(ui);
    for (from, until) in &chart.bands {
        let stretch = scatter.position([*from, 0.0]).x..=scatter.position([*until, 0.0]).x;
        ui.painter().rect_filled(
            Rect::from_x_y_ranges(stretch, scatter.plot.y_range()),
            0.0,
            colors.band,
        );
    }
    let has_several = chart.curves.iter().filter(|curve| curve.role == CurveRole::Data).count() > 1;
    let color_of = |position: usize| match chart.curves[position].role {
        CurveRole::Data if position > 0 && has_several => theme::curve(position),
        CurveRole::Data => colors.accent,
        CurveRole::Baseline => colors.baseline(),
        CurveRole::Result => colors.good,
        CurveRole::Reference => colors.weak,
    };
    for (position, curve) in chart.curves.iter().enumerate() {
        draw_curve(ui, &scatter, curve, color_of(position));
    }
    let mut taken: Vec<Rect> =
        chart.curves.iter().flat_map(|curve| covered(&scatter, curve)).collect();
    for (position, curve) in chart.curves.iter().enumerate().rev() {
        if curve.role != CurveRole::Data || (has_several && !chart.curves[0].marked) {
            taken.extend(draw_name(
                ui,
                &scatter,
                curve,
                theme::text(ui.visuals(), color_of(position)),
                &taken,
            ));
        }
    }
    draw_remarks(ui, &scatter, chart);
    scatter
}

/// The places that a curve covers, and that no name may hide.
fn covered(scatter: &Scatter, curve: &ChartCurve) -> Vec<Rect> {
    let line = scatter.line(&curve.points);
    if curve.dots {
        return line.iter().map(|dot| Rect::from_center_size(*dot, vec2(10.0, 10.0))).collect();
    }

    // One box around a slope would also hold the free room beside it.
    let pieces = |ends: &[Pos2]| {
        let [from, until] = [ends[0], ends[1]];
        let count = ((until - from).abs().min_elem() / 4.0).ceil().max(1.0);
        let at = move |piece: u32| from.lerp(until, piece as f32 / count);
        (0..count as u32).map(move |piece| Rect::from_two_pos(at(piece), at(piece + 1)))
    };
    line.windows(2).filter(|ends| ends.iter().all(|end| end.is_finite())).flat_map(pieces).collect()
}

/// Writes beside a point that it rests on fewer runs, or is a lower bound.
fn draw_remarks(ui: &Ui, scatter: &Scatter, chart: &Chart) {
    let color = ui.visuals().text_color();
    let mut taken: Vec<Rect> = Vec::new();

    for (point, remark) in &chart.remarks {
        let at = scatter.position(*point) - egui::vec2(0.0, 7.0);
        let is_right = at.x > scatter.plot.center().x;
        let anchor = if is_right { Align2::RIGHT_BOTTOM } else { Align2::LEFT_BOTTOM };

        // A remark without room becomes a star, and the table has it.
        let text = ui.painter().layout_no_wrap(remark.clone(), regular(Size::Small), color);
        let place = anchor.anchor_size(at, text.size());
        if taken.iter().any(|other| other.intersects(place)) {
            ui.painter().text(at, Align2::CENTER_BOTTOM, "*", regular(Size::Small), color);
        } else {
            ui.painter().galley(place.min, text, color);
            taken.push(place);
        }
    }
}

/// A count without what it counts, which the title of the axis says.
fn short_tick(tick: &str) -> &str {
    match tick.split_once(' ') {
        Some((count, thing)) if count.parse::<u32>().is_ok() && thing.len() > 4 => count,
        _ => tick,
    }
}

/// The names of measured curves, which can lie too close for names beside them.
pub fn legend_ui(ui: &mut Ui, chart: &Chart) {
    if chart.curves.len() > 1 && chart.curves[0].marked {
        ui.horizontal_wrapped(|ui| {
            for (position, curve) in chart.curves.iter().enumerate() {
                let color =
                    if position == 0 { Colors::of(ui).accent } else { theme::curve(position) };
                legend::entry(ui, &curve.name, legend::patch(color));
            }
        });
    }
}

fn axes(chart: &Chart) -> [Axis; 2] {
    let values = |axis: usize| {
        chart.curves.iter().flat_map(|curve| &curve.points).map(move |point| point[axis])
    };
    let least = values(0).fold(f64::INFINITY, f64::min);
    let most = values(0).fold(f64::NEG_INFINITY, f64::max);
    let across = match chart.ticks.len() {
        0 if chart.is_logarithmic => Axis::logarithmic(values(0)),
        0 if least < most && chart.curves[0].marked => {
            Axis::between(least - 0.02 * (most - least), most)
        }
        // With fewer, the ticks would not be whole numbers.
        0 => Axis::linear(most.max(4.0)),
        count => Axis::positions(count),
    };
    let highs = chart.curves.iter().flat_map(|curve| &curve.interval).map(|[_, high]| *high);
    let up = if chart.curves.iter().all(|curve| curve.role == CurveRole::Data) {
        Axis::linear(1.1 * values(1).chain(highs).fold(0.0, f64::max))
    } else {
        Axis::around(values(1), highs)
    };
    [across, up]
}

fn draw_heat_map(ui: &Ui, scatter: &Scatter, map: &HeatMap, text: &dyn Fn(f64) -> String) {
    let mut mesh = Mesh::default();
    let below_texts = ui.painter().add(Shape::Noop);
    for (row, values) in map.values.iter().enumerate() {
        for (column, value) in values.iter().enumerate().filter(|(_, value)| value.is_finite()) {
            let tile = Rect::from_points(
                &[-0.5, 0.5]
                    .map(|side| scatter.position([column as f64 + side, row as f64 + side])),
            );
            let [red, green, blue] = map.color(*value);
            mesh.add_colored_rect(tile, Color32::from_rgb(red, green, blue));
            if tile.width() > 48.0 && tile.height() > 15.0 {
                let ink = if green < 130 { Color32::WHITE } else { Color32::BLACK };
                ui.painter().text(
                    tile.center(),
                    Align2::CENTER_CENTER,
                    text(*value),
                    regular(Size::Small),
                    ink,
                );
            }
        }
    }
    ui.painter().set(below_texts, mesh);
}

fn draw_curve(ui: &Ui, scatter: &Scatter, curve: &ChartCurve, color: Color32) {
    let painter = ui.painter();
    let line = scatter.line(&curve.points);
    let mut band = Mesh::default();
    for ([x, _], ends) in curve.points.iter().zip(&curve.interval) {
        if ends.iter().all(|end| end.is_finite()) {
            let ends = ends.map(|end| scatter.position([*x, end]));
            if curve.dots {
                painter.line_segment(ends, Stroke::new(2.0, color));
            } else {
                ends.into_iter()
                    .for_each(|end| band.colored_vertex(end, color.gamma_multiply(0.14)));
            }
        }
    }
    (2..band.vertices.len() as u32).for_each(|last| band.add_triangle(last - 2, last - 1, last));
    painter.add(band);
    if curve.dots {
        for dot in line {
            painter.circle_filled(dot, 5.0, color);
        }
    } else if curve.role.is_dashed() {
        painter.extend(Shape::dashed_line(&line, Stroke::new(1.3, color), 6.0, 4.0));
    } else {
        let has_room = 8.0 * (line.len() as f32) < scatter.plot.width();
        if curve.marked && has_room {
            for dot in &line {
                painter.circle_filled(*dot, 3.8, color);
            }
        }
        painter.line(line, Stroke::new(2.2, color));
    }
}

/// Writes the name at the last dot or on the last stretch of a line, inside the plot and
/// where no other name or curve is. Returns its place.
fn draw_name(
    ui: &Ui,
    scatter: &Scatter,
    curve: &ChartCurve,
    color: Color32,
    taken: &[Rect],
) -> Option<Rect> {
    let anchor: Pos2 = match scatter.line(&curve.points)[..] {
        [.., from, until] if curve.role == CurveRole::Baseline && !curve.dots => {
            from.lerp(until, 0.3)
        }
        [.., from, until] if !curve.dots => from.lerp(until, 0.6),
        [.., last] => last,
        [] => return None,
    };
    let painter = ui.painter();
    let galley = painter.layout_no_wrap(curve.name.clone(), bold(Size::Small), color);
    let plot = scatter.plot.expand(8.0);
    let place_at = |offset: egui::Vec2| {
        let rect = Align2::CENTER_CENTER.anchor_size(anchor + offset, galley.size());
        let shift = (plot.left() - rect.left()).max(0.0) + (plot.right() - rect.right()).min(0.0);
        rect.translate(vec2(shift, 0.0))
    };
    let aside = galley.size().x / 2.0 + 4.0;
    let mut places = NAME_OFFSETS
        .into_iter()
        .flat_map(|up| [0.0, aside, -aside].map(|across| place_at(vec2(across, up))));
    let is_free = |rect: &Rect| {
        plot.y_range().contains(rect.top())
            && plot.y_range().contains(rect.bottom())
            && taken.iter().all(|other| !other.intersects(*rect))
    };
    let place = places.find(is_free).unwrap_or(place_at(vec2(0.0, NAME_OFFSETS[0])));
    painter.rect_filled(place, 3.0, Colors::of(ui).card.gamma_multiply(0.8));
    painter.galley(place.min, galley, color);
    Some(place)
}
