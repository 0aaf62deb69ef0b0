//! Draws the curves of a [`Chart`], with axes and legend.

use super::appearance::PIXELS_PER_MM;
use super::axes::{
    NamedTicks, Panel, Scale, further_height, further_title_height, line_height, numbered_log_ticks,
};
use super::canvas::{Align, Canvas, Color, Point};
use super::chart::color;
use super::marks::is_visible;
use super::style::Theme;
use super::{CURVE_COLORS, Chart, ChartCurve, CurveRole, MARGIN, Marks};

/// The height of the axes, unless one is chosen: a share of the width, and at least this.
const PANEL_SHARE: f64 = 478.0 / 1_200.0;
const PANEL_USUAL: f64 = 320.0;
/// The legend lies this far below the axes, in as many rows as it needs.
const LEGEND_GAP: f64 = 112.0;
const LEGEND_ROW: f64 = 36.0;
/// The least distance of the numbers on the horizontal axis.
const TICK_PITCH: f64 = 90.0;
/// The width of a curve's sample in the legend.
const SAMPLE: f64 = 44.0;
/// The least height of the axes.
const PANEL_MIN: f64 = 200.0;
const LINE: f64 = 3.0;
const MARKER: f64 = 7.0;

/// Outlines of markers, so that curves can be told apart without color. The first is a circle.
const SHAPES: [&[Point]; 7] = [
    &[],
    &[(-0.9, -0.9), (0.9, -0.9), (0.9, 0.9), (-0.9, 0.9)],
    &[(0.0, -1.3), (1.2, 0.9), (-1.2, 0.9)],
    &[(0.0, -1.3), (1.3, 0.0), (0.0, 1.3), (-1.3, 0.0)],
    &[(0.0, 1.3), (1.2, -0.9), (-1.2, -0.9)],
    &[(1.3, 0.0), (-0.9, 1.2), (-0.9, -1.2)],
    &[(-1.3, 0.0), (0.9, 1.2), (0.9, -1.2)],
];

/// Draws from `top` down. Unless a height is chosen, the picture is as high as its legend needs.
pub(super) fn draw(chart: &Chart, theme: &Theme, top: f64) -> Canvas {
    let (across, (low, high)) = chart.bounds();
    let (up, up_ticks) = if chart.is_logarithmic_up && low > 0.0 {
        (Scale::Log { low, high }, numbered_log_ticks(low, high))
    } else {
        (Scale::Linear { low, high }, Scale::Linear { low, high }.ticks(6))
    };
    let labels = up_ticks.iter().flat_map(|tick| &tick.label);
    let left = MARGIN + 12.0 + labels.map(|label| theme.small().width(label)).fold(40.0, f64::max);
    let right = theme.right() - 24.0;
    let (across, NamedTicks { ticks, key }) = horizontal_axis(chart, across, right - left, theme);

    let top = top + further_title_height(&chart.up, left, theme);
    let foot = further_height(&ticks, theme) + further_title_height(&chart.across, left, theme);
    let lay_out = |bottom: f64| {
        let key_top = bottom + LEGEND_GAP + foot;
        let legend_top = key_top + key.len() as f64 * line_height(theme);
        let legend = legend_places(chart, (left, legend_top), theme);
        let height = legend.last().map_or(legend_top, |entry| entry.bottom(theme));
        (key_top, legend, height)
    };
    let width = theme.appearance.width();
    let panel_height = match theme.appearance.height_mm {
        Some(height) => (f64::from(PIXELS_PER_MM * height) - lay_out(top).2.floor()).max(PANEL_MIN),
        None => (PANEL_SHARE * f64::from(width)).round().max(PANEL_USUAL),
    };
    let panel = Panel { left, right, top, bottom: top + panel_height, across, up };
    let (key_top, legend, height) = lay_out(panel.bottom);

    let mut canvas = Canvas::new(width, height as u32, theme.background);
    for (row, line) in key.iter().enumerate() {
        canvas.text((left, key_top + row as f64 * line_height(theme)), line, theme.small());
    }

    panel.draw_across(&mut canvas, theme, &ticks, Some(&chart.across));
    panel.draw_up(&mut canvas, theme, &up_ticks, &chart.up);
    for (from, until) in &chart.bands {
        if across.way(*from) <= 1.0 && across.way(*until) >= 0.0 {
            let [from, until] = [*from, *until].map(|end| panel.x(end));
            canvas.rectangle((from, top), (until.max(from + 1.0), panel.bottom), theme.shade);
        }
    }

    let mut free_from = left;
    for (at, text) in chart.events.iter().filter(|(at, _)| is_visible(&[across.way(*at)])) {
        let x = panel.x(*at);
        canvas.line(vec![(x, top), (x, panel.bottom)], 1.0, theme.faint);
        let end = x + 6.0 + theme.small().width(text);
        if x >= free_from && end < theme.right() {
            canvas.text((x + 6.0, top + 16.0), text, theme.small());
            free_from = end;
        }
    }

    let styled = || chart.curves.iter().zip(chart.color_places());
    let marks: Vec<Marks> =
        chart.curves.iter().map(|curve| curve.marks(&|point| panel.shares(point))).collect();
    for ((curve, style), marks) in styled().zip(&marks) {
        draw_intervals(&mut canvas, &panel, curve, marks, color(style));
    }
    panel.draw_frame(&mut canvas, theme);
    for ((curve, style), marks) in styled().zip(&marks) {
        for line in &marks.lines {
            let points: Vec<Point> = line.iter().map(|shares| panel.place(*shares)).collect();
            draw_line(&mut canvas, curve, style, &points);
        }
        for dot in &marks.dots {
            draw_marker(&mut canvas, curve, style, panel.place(*dot));
        }
    }

    for ((curve, style), Entry { at: (x, y), lines }) in styled().zip(legend) {
        if !curve.dots {
            draw_line(&mut canvas, curve, style, &[(x, y), (x + SAMPLE, y)]);
        }
        if curve.dots || curve.marked {
            draw_marker(&mut canvas, curve, style, (x + SAMPLE / 2.0, y));
        }
        for (row, line) in lines.iter().enumerate() {
            canvas.text(
                (x + SAMPLE + 10.0, y + row as f64 * line_height(theme)),
                line,
                theme.small(),
            );
        }
    }

    // The top left and bottom right corners of the remarks so far.
    let mut taken: Vec<[Point; 2]> = Vec::new();
    for ([x, y], remark) in chart.remarks.iter().filter(|(at, _)| is_visible(&panel.shares(*at))) {
        let (x, y) = panel.point(*x, *y);
        let (aside, align, room) = if x > (left + right) / 2.0 {
            (-12.0, Align::Right, x - left)
        } else {
            (12.0, Align::Left, right - x)
        };
        let lines = theme.small().wrap(remark, room - 12.0);
        let width = lines.iter().map(|line| theme.small().width(line)).fold(0.0, f64::max);
        let from = if aside < 0.0 { x + aside - width } else { x + aside };
        let height = lines.len() as f64 * line_height(theme);

        // A remark that would cover another goes below it, since curves fall from the top.
        let mut base = (y - 16.0).max(top + height - line_height(theme) - 16.0);
        while let Some([_, end]) = taken.iter().find(|[start, end]| {
            from < end.0 && start.0 < from + width && base - height < end.1 && start.1 < base
        }) {
            base = end.1 + height + 1.0;
        }
        taken.push([(from, base - height), (from + width, base)]);
        for (row, line) in lines.iter().rev().enumerate() {
            let y = base - row as f64 * line_height(theme);
            canvas.text((x + aside, y), line, theme.small().align(align));
        }
    }
    if chart.curves.is_empty() {
        panel.draw_absence(&mut canvas, theme, "nothing to show");
    }
    canvas
}

fn horizontal_axis(
    chart: &Chart,
    (low, high): (f64, f64),
    width: f64,
    theme: &Theme,
) -> (Scale, NamedTicks) {
    if !chart.ticks.is_empty() {
        let scale = Scale::of_positions(chart.ticks.len(), chart.window.map(|[ends, _]| ends));
        return (scale, NamedTicks::new(&theme.appearance.ticks(chart), width, theme.small()));
    }

    let (scale, mut ticks) = if chart.is_logarithmic && low > 0.0 {
        (Scale::Log { low, high }, numbered_log_ticks(low, high))
    } else {
        let scale = Scale::Linear { low, high };
        (scale, scale.ticks(((width / TICK_PITCH) as usize).clamp(2, 10)))
    };
    ticks.retain(|tick| chart.scale_end.is_none_or(|end| tick.value <= end));
    (scale, NamedTicks { ticks, key: Vec::new() })
}

/// A curve in the legend.
struct Entry {
    /// Where its sample begins.
    at: Point,
    lines: Vec<String>,
}

impl Entry {
    fn bottom(&self, theme: &Theme) -> f64 {
        self.at.1 + LEGEND_ROW + (self.lines.len() - 1) as f64 * line_height(theme)
    }
}

fn legend_places(chart: &Chart, (left, top): Point, theme: &Theme) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    let (mut x, mut y) = (left, top);
    for curve in &chart.curves {
        let name = theme.appearance.wording(&curve.name);
        let width = SAMPLE + 10.0 + theme.small().width(&name);
        if let Some(last) = entries.last().filter(|_| x + width > theme.right()) {
            (x, y) = (left, last.bottom(theme));
        }
        let lines = theme.small().wrap(&name, theme.right() - left - SAMPLE - 10.0);
        entries.push(Entry { at: (x, y), lines });
        x += width + 36.0;
    }
    entries
}

/// Bars through dots, or a band around a line.
fn draw_intervals(
    canvas: &mut Canvas,
    panel: &Panel,
    curve: &ChartCurve,
    marks: &Marks,
    color: Color,
) {
    let of_bars = if curve.interval_across.is_empty() { color } else { color.thin(0.4) };
    for bar in &marks.bars {
        canvas.line(bar.iter().map(|end| panel.place(*end)).collect(), LINE, of_bars);
    }
    for band in &marks.bands {
        let lower = band.iter().map(|[x, low, _]| panel.place([*x, *low]));
        let upper = band.iter().rev().map(|[x, _, high]| panel.place([*x, *high]));
        canvas.area(lower.chain(upper).collect(), color.thin(0.15));
    }
}

fn draw_line(canvas: &mut Canvas, curve: &ChartCurve, style: usize, points: &[Point]) {
    // Curves beyond the number of colours are dashed, so that no two look the same.
    if curve.role.is_dashed() || style >= CURVE_COLORS.len() {
        points.windows(2).for_each(|pair| canvas.dashes(pair[0], pair[1], 9.0, LINE, color(style)));
    } else {
        canvas.line(points.to_vec(), LINE, color(style));
    }
}

fn draw_marker(canvas: &mut Canvas, curve: &ChartCurve, style: usize, (x, y): Point) {
    let outline = SHAPES[style % SHAPES.len()];
    if curve.marked && !outline.is_empty() {
        let corners = outline.iter().map(|(right, down)| (x + MARKER * right, y + MARKER * down));
        canvas.area(corners.collect(), color(style));
    } else {
        let is_one_of_many = !curve.marked && curve.role == CurveRole::Data;
        canvas.dot((x, y), if is_one_of_many { 5.0 } else { MARKER }, color(style));
    }
}
