//! Draws what a [`Chart`] has: lines with their bands, dots with their bars, or a heat map.

use egui::{Align2, Color32, Mesh, Pos2, Rect, Shape, Stroke, Ui, vec2};
use hms_results::plots::{BASELINE_COLOR, Chart, ChartCurve, CurveRole, HeatMap, Shares};

use super::scatter::{Axis, Scatter};
use crate::theme;
use crate::theme::{Colors, Size, bold, regular};

/// A name may stand so far along its line, and on these sides of it.
const NAME_SHARES: [f32; 6] = [0.85, 0.7, 0.5, 0.35, 0.2, 0.08];
const NAME_SIDES: [[f32; 2]; 7] =
    [[0.0, -1.0], [0.0, 1.0], [-1.0, 0.0], [-1.0, -1.0], [1.0, -1.0], [-1.0, 1.0], [1.0, 1.0]];
/// A longer remark is broken into lines.
const REMARK_WIDTH: f32 = 280.0;

/// The color at a place of the palette. The first two are those of a result and of your settings.
pub fn color_at(colors: &Colors, place: usize) -> Color32 {
    match place % theme::CURVES {
        0 => colors.accent,
        BASELINE_COLOR => colors.baseline(),
        place => theme::curve(place),
    }
}

/// The color of each curve.
pub fn colors_of(ui: &Ui, chart: &Chart) -> Vec<Color32> {
    let colors = Colors::of(ui);
    let color = |(curve, place): (&ChartCurve, usize)| match curve.role {
        CurveRole::Data | CurveRole::Baseline => color_at(colors, place),
        CurveRole::Result => colors.good,
        CurveRole::Reference => colors.weak,
    };
    chart.curves.iter().zip(chart.color_places()).map(color).collect()
}

/// The text of a value on the horizontal axis.
pub fn across_text(chart: &Chart, at: f64) -> String {
    let is_of_setting = chart.curves.iter().any(|curve| curve.role == CurveRole::Result);
    match chart.ticks.get(at.round() as usize) {
        Some(tick) if is_of_setting => short_tick(tick).to_owned(),
        Some(tick) => tick.clone(),
        None if chart.scale_end.is_some_and(|end| at > end) => String::new(),
        // Single precision drops the noise of a tick such as 3 times 0.1.
        None => (at as f32).to_string(),
    }
}

/// Draws into the rest of `ui`. `up_text` is the text of a value. Unless the chart `has_legend`, names
/// stand beside their curves.
pub fn draw(
    ui: &mut Ui,
    chart: &Chart,
    up_text: &dyn Fn(f64) -> String,
    has_legend: bool,
) -> Scatter {
    let across_text = |at: f64| across_text(chart, at);
    if let Some(map) = &chart.map {
        let rows = (Axis::tiles(map.rows.len()), &(|row: f64| map.rows[row as usize].clone()) as _);
        let scatter = Scatter::draw(ui, (Axis::tiles(chart.ticks.len()), &across_text), rows);
        scatter.clip(ui);
        draw_heat_map(ui, &scatter, map, up_text);
        draw_remarks(ui, &scatter, chart, Vec::new());
        return scatter;
    }

    let [across, up] = axes(chart);
    let scatter = Scatter::draw(ui, (across, &across_text), (up, up_text));
    scatter.clip(ui);
    for (from, until) in &chart.bands {
        let [from, until] = [*from, *until].map(|at| scatter.position([at, 0.0]).x);
        let band = Rect::from_x_y_ranges(from..=until.max(from + 1.0), scatter.plot.y_range());
        ui.painter().rect_filled(band, 0.0, Colors::of(ui).band);
    }

    draw_events(ui, &scatter, chart);

    let colors = colors_of(ui, chart);
    let places = chart.color_places();
    for ((curve, color), place) in chart.curves.iter().zip(&colors).zip(places) {
        // Curves beyond the number of colours are dashed, so that no two look the same.
        draw_curve(ui, &scatter, curve, *color, curve.role.is_dashed() || place >= theme::CURVES);
    }

    let mut taken = Vec::new();
    if !has_legend || !chart.remarks.is_empty() {
        taken.extend(chart.curves.iter().flat_map(|curve| covered(&scatter, curve)));
    }
    if !has_legend {
        let has_several =
            chart.curves.iter().filter(|curve| curve.role == CurveRole::Data).count() > 1;
        for (curve, color) in chart.curves.iter().zip(colors).rev() {
            // Dots in the color of a line have its name.
            let is_named = !(curve.dots && curve.color.is_some());
            if is_named && (curve.role != CurveRole::Data || has_several) {
                taken.extend(draw_name(
                    ui,
                    &scatter,
                    curve,
                    theme::text(ui.visuals(), color),
                    &taken,
                ));
            }
        }
    }
    draw_remarks(ui, &scatter, chart, taken);
    scatter
}

fn draw_events(ui: &Ui, scatter: &Scatter, chart: &Chart) {
    let painter = ui.painter();
    let colors = Colors::of(ui);
    let mut free_from = scatter.plot.left();
    for (at, text) in &chart.events {
        let [share, _] = scatter.shares([*at, 0.0]);
        if !(0.0..=1.0).contains(&share) {
            continue;
        }

        let top = scatter.place([share, 1.0]);
        painter.vline(top.x, scatter.plot.y_range(), Stroke::new(1.0, colors.quiet));
        if top.x >= free_from {
            let corner = top + vec2(3.0, 0.0);
            let font = regular(Size::Small);
            free_from = painter.text(corner, Align2::LEFT_TOP, text, font, colors.weak).right();
        }
    }
}

/// The places that a curve covers, and that no name may hide.
fn covered(scatter: &Scatter, curve: &ChartCurve) -> Vec<Rect> {
    let place = |point: &[f64; 2]| scatter.position(*point);
    let line: Vec<Pos2> = curve.points.iter().map(place).collect();
    if curve.dots {
        return line.iter().map(|dot| Rect::from_center_size(*dot, vec2(10.0, 10.0))).collect();
    }

    // One box around a slope would also hold the free room beside it.
    let pieces = |ends: &[Pos2]| {
        let [from, until] = [ends[0], ends[1]];
        let count = ((until - from).abs().min_elem() / 4.0).ceil().clamp(1.0, 200.0);
        let at = move |piece: u32| from.lerp(until, piece as f32 / count);
        (0..count as u32).map(move |piece| Rect::from_two_pos(at(piece), at(piece + 1)))
    };
    line.windows(2).filter(|ends| ends.iter().all(|end| end.is_finite())).flat_map(pieces).collect()
}

/// Writes beside a point what a reader has to know of it, if possible where nothing is `drawn`.
fn draw_remarks(ui: &Ui, scatter: &Scatter, chart: &Chart, drawn: Vec<Rect>) {
    let color = ui.visuals().text_color();
    let mut taken: Vec<Rect> = Vec::new();

    for (point, remark) in &chart.remarks {
        let at = scatter.position(*point);
        let width = REMARK_WIDTH.min(scatter.plot.width() / 2.0);
        let text = ui.painter().layout(remark.clone(), regular(Size::Small), color, width);
        let corners =
            [Align2::LEFT_BOTTOM, Align2::RIGHT_BOTTOM, Align2::LEFT_TOP, Align2::RIGHT_TOP];
        let places =
            corners.map(|corner| corner.anchor_size(at - 6.0 * corner.to_sign(), text.size()));

        // A remark without room becomes a star, and the pointer finds its text.
        let is_clear = |place: &Rect, of: &[Rect]| of.iter().all(|other| !other.intersects(*place));
        let mut free = places.iter().filter(|place| {
            scatter.plot.expand(10.0).contains_rect(**place) && is_clear(place, &taken)
        });
        match free.clone().find(|place| is_clear(place, &drawn)).or(free.next()).copied() {
            Some(place) => {
                ui.painter().rect_filled(place, 3.0, Colors::of(ui).card.gamma_multiply(0.8));
                ui.painter().galley(place.min, text, color);
                taken.push(place);
            }
            None => {
                _ = ui.painter().text(
                    at - vec2(0.0, 5.0),
                    Align2::CENTER_BOTTOM,
                    "*",
                    regular(Size::Small),
                    color,
                )
            }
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

fn axes(chart: &Chart) -> [Axis; 2] {
    let values = |axis: usize| {
        let points = chart.curves.iter().flat_map(|curve| &curve.points);
        points
            .filter(|point| point.iter().all(|value| value.is_finite()))
            .map(move |point| point[axis])
    };
    let [least, most] = [f64::min, f64::max].map(|end| values(0).reduce(end).unwrap_or(0.0));
    let across = match chart.ticks.len() {
        0 if chart.is_logarithmic => Axis::logarithmic(values(0)),
        0 if least < most
            && (chart.curves[0].marked
                || chart.curves[0].dots
                || least > most / 2.0
                || least < 0.0) =>
        {
            Axis::between(least - 0.02 * (most - least), most)
        }
        0 => Axis::linear(most),
        count => Axis::positions(count),
    };

    let highs = chart.curves.iter().flat_map(|curve| &curve.interval).map(|[_, high]| *high);
    let [lowest, highest] = [f64::min, f64::max].map(|end| values(1).fold(0.0, end));
    let up = if chart.is_logarithmic_up {
        Axis::logarithmic(values(1))
    } else if lowest < 0.0 {
        Axis::between(1.1 * lowest, 1.1 * highest)
    } else if chart.curves.iter().all(|curve| curve.role == CurveRole::Data) {
        Axis::linear(1.05 * highs.fold(highest, f64::max))
    } else {
        Axis::around(values(1), highs)
    };
    [across.of(values(0)), up.of(values(1))]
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

fn draw_curve(ui: &Ui, scatter: &Scatter, curve: &ChartCurve, color: Color32, is_dashed: bool) {
    let painter = ui.painter();
    let marks = curve.marks(&|point| scatter.shares(point));
    let placed =
        |line: &[Shares]| -> Vec<Pos2> { line.iter().map(|at| scatter.place(*at)).collect() };

    for band in &marks.bands {
        let mut mesh = Mesh::default();
        for corner in band.iter().flat_map(|[x, low, high]| [[*x, *low], [*x, *high]]) {
            mesh.colored_vertex(scatter.place(corner), color.gamma_multiply(0.14));
        }
        (2..mesh.vertices.len() as u32)
            .for_each(|last| mesh.add_triangle(last - 2, last - 1, last));
        painter.add(mesh);
    }
    for bar in &marks.bars {
        painter.line(placed(bar), Stroke::new(1.6, color));
    }

    for line in &marks.lines {
        let mut line = placed(line);
        // Steps that are smaller than the line is wide would only fray it.
        if line.len() as f32 > scatter.plot.width() {
            line.dedup_by(|point, previous| point.distance(*previous) < 1.5);
        }
        line.dedup();
        if is_dashed {
            painter.extend(Shape::dashed_line(&line, Stroke::new(1.3, color), 6.0, 4.0));
        } else {
            painter.line(line, Stroke::new(2.0, color));
        }
    }

    let has_room = 8.0 * (marks.dots.len() as f32) < scatter.plot.width();
    let radius = match (curve.dots, has_room) {
        (true, true) => 5.0,
        (true, false) | (false, true) => 3.5,
        (false, false) => 2.0,
    };
    painter.extend(
        marks.dots.iter().map(|dot| Shape::circle_filled(scatter.place(*dot), radius, color)),
    );
}

/// Writes the name beside the last dot or along a line, where no other name or curve is. Returns its place.
fn draw_name(
    ui: &Ui,
    scatter: &Scatter,
    curve: &ChartCurve,
    color: Color32,
    taken: &[Rect],
) -> Option<Rect> {
    let line = scatter.line(&curve.points);
    let (first, last) = (*line.first()?, *line.last()?);
    let on_line = |share: f32| {
        let x = first.x + share * (last.x - first.x);
        let ends = line.windows(2).find(|ends| ends[0].x <= x && x < ends[1].x)?;
        Some(ends[0].lerp(ends[1], (x - ends[0].x) / (ends[1].x - ends[0].x)))
    };
    let mut anchors =
        Vec::from_iter(NAME_SHARES.into_iter().filter(|_| !curve.dots).filter_map(on_line));
    anchors.push(last);

    let painter = ui.painter();
    let name = if curve.dots { curve.name.replacen(": ", ":\n", 1) } else { curve.name.clone() };
    let galley = painter.layout_no_wrap(name, bold(Size::Small), color);
    let plot = scatter.plot.expand(8.0);
    let place_at = |anchor: Pos2, [across, up]: [f32; 2]| {
        let gap = if curve.dots { 7.0 } else { 2.0 };
        let center = anchor + vec2(across, up) * (galley.size() / 2.0 + vec2(gap, gap));
        let rect = Rect::from_center_size(center, galley.size());
        let shift = (plot.left() - rect.left()).max(0.0) + (plot.right() - rect.right()).min(0.0);
        rect.translate(vec2(shift, 0.0))
    };

    // A name that stood further away would seem to belong to another curve.
    let places = anchors.iter().flat_map(|anchor| NAME_SIDES.map(|side| place_at(*anchor, side)));
    let inside = places.filter(|rect| plot.contains_rect(*rect));
    let covers = |rect: &Rect| taken.iter().filter(|other| other.intersects(*rect)).count();
    let place = inside.min_by_key(covers)?;
    painter.rect_filled(place, 3.0, Colors::of(ui).card.gamma_multiply(0.8));
    painter.galley(place.min, galley, color);
    Some(place)
}
