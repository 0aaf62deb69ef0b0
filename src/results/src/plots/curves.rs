//! Draws the curves of a [`Chart`], with axes and legend.

use super::axes::{NamedTicks, Panel, Scale, further_height, line_height, numbered_log_ticks};
use super::canvas::{Align, Canvas, Color, Point};
use super::chart::color;
use super::style::Theme;
use super::{Chart, ChartCurve, CurveRole, MARGIN, RIGHT, WIDTH};

const TOP: f64 = 132.0;
const BOTTOM: f64 = 610.0;
/// The legend lies below the axes, in as many rows as it needs.
const LEGEND_TOP: f64 = 722.0;
const LEGEND_ROW: f64 = 36.0;
/// The width of a curve's sample in the legend.
const SAMPLE: f64 = 44.0;
/// The least height of the axes.
const PANEL_MIN: f64 = 100.0;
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

/// Without a `height`, the picture is as high as its legend needs.
pub(super) fn draw(chart: &Chart, theme: &Theme, height: Option<f64>) -> Canvas {
    let (across, (low, high)) = chart.bounds();
    let (up, up_ticks) = if chart.is_logarithmic_up && low > 0.0 {
        (Scale::Log { low, high }, numbered_log_ticks(low, high))
    } else {
        (Scale::Linear { low, high }, Scale::Linear { low, high }.ticks(6))
    };
    let labels = up_ticks.iter().flat_map(|tick| &tick.label);
    let left = MARGIN + 12.0 + labels.map(|label| theme.small().width(label)).fold(40.0, f64::max);
    let right = RIGHT - 24.0;
    let (across, NamedTicks { ticks, key }) = horizontal_axis(chart, across, right - left, theme);

    let lay_out = |lower: f64| {
        let key_top = LEGEND_TOP + lower + further_height(&ticks, theme);
        let legend_top = key_top + key.len() as f64 * line_height(theme);
        let legend = legend_places(chart, (left, legend_top), theme);
        let height = legend.last().map_or(legend_top, |entry| entry.bottom(theme));
        (key_top, legend, height)
    };
    let lower = height.map_or(0.0, |height| {
        (height.round() - lay_out(0.0).2.floor()).max(TOP + PANEL_MIN - BOTTOM)
    });
    let (key_top, legend, height) = lay_out(lower);
    let panel = Panel { left, right, top: TOP, bottom: BOTTOM + lower, across, up };

    let mut canvas = Canvas::new(WIDTH, height as u32, theme.background);
    for (row, line) in key.iter().enumerate() {
        canvas.text((left, key_top + row as f64 * line_height(theme)), line, theme.small());
    }

    panel.draw_across(&mut canvas, theme, &ticks, Some(&chart.across));
    panel.draw_up(&mut canvas, theme, &up_ticks, &chart.up);
    for (from, until) in &chart.bands {
        let from = panel.x(*from);
        canvas.rectangle((from, TOP), (panel.x(*until).max(from + 1.0), panel.bottom), theme.shade);
    }
    for (curve, style) in chart.curves.iter().zip(chart.color_places()) {
        draw_intervals(&mut canvas, &panel, curve, color(style));
    }
    panel.draw_frame(&mut canvas, theme);
    let is_shown = |[x, y]: &&[f64; 2]| {
        chart.window.is_none()
            || [across.way(*x), up.way(*y)].iter().all(|way| (0.0..=1.0).contains(way))
    };
    let styled = || chart.curves.iter().zip(chart.color_places());
    for (curve, style) in styled() {
        for part in curve.points.split(|point| !point.iter().all(|value| value.is_finite())) {
            if chart.window.is_some() {
                let pieces = part.windows(2).filter_map(|ends| within(&panel, ends[0], ends[1]));
                pieces.for_each(|piece| draw_line(&mut canvas, curve, style, &piece));
            } else {
                let points = Vec::from_iter(part.iter().map(|[x, y]| panel.point(*x, *y)));
                draw_line(&mut canvas, curve, style, &points);
            }
            for [x, y] in part.iter().filter(is_shown) {
                draw_marker(&mut canvas, curve, style, panel.point(*x, *y));
            }
        }
    }
    for ((curve, style), Entry { at: (x, y), lines }) in styled().zip(legend) {
        draw_line(&mut canvas, curve, style, &[(x, y), (x + SAMPLE, y)]);
        draw_marker(&mut canvas, curve, style, (x + SAMPLE / 2.0, y));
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
    for ([x, y], remark) in chart.remarks.iter().filter(|(at, _)| is_shown(&at)) {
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
        let mut base = y - 16.0;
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

/// The part of a straight line that lies within the axes (Liang and Barsky 1984).
fn within(panel: &Panel, from: [f64; 2], to: [f64; 2]) -> Option<[Point; 2]> {
    let [from, to] = [from, to].map(|[x, y]| [panel.across.way(x), panel.up.way(y)]);
    let (mut first, mut last) = (0.0_f64, 1.0_f64);
    for (from, to) in from.into_iter().zip(to) {
        if from == to {
            (0.0..=1.0).contains(&from).then_some(())?;
        } else {
            let [low, high] = [0.0, 1.0].map(|edge| (edge - from) / (to - from));
            (first, last) = (first.max(low.min(high)), last.min(low.max(high)));
        }
    }

    let at = |share: f64| {
        let [x, y] = [0, 1].map(|axis| from[axis] + share * (to[axis] - from[axis]));
        (panel.left + x * (panel.right - panel.left), panel.bottom - y * (panel.bottom - panel.top))
    };
    (first < last).then(|| [at(first), at(last)])
}

fn horizontal_axis(
    chart: &Chart,
    (low, high): (f64, f64),
    width: f64,
    theme: &Theme,
) -> (Scale, NamedTicks) {
    if !chart.ticks.is_empty() {
        let scale = Scale::Linear { low: -0.5, high: chart.ticks.len() as f64 - 0.5 };
        return (scale, NamedTicks::new(&chart.ticks, width, theme.small()));
    }

    let (scale, ticks) = if chart.is_logarithmic && low > 0.0 {
        (Scale::Log { low, high }, numbered_log_ticks(low, high))
    } else {
        (Scale::Linear { low, high }, Scale::Linear { low, high }.ticks(10))
    };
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
        let width = SAMPLE + 10.0 + theme.small().width(&curve.name);
        if let Some(last) = entries.last().filter(|_| x + width > RIGHT) {
            (x, y) = (left, last.bottom(theme));
        }
        let lines = theme.small().wrap(&curve.name, RIGHT - left - SAMPLE - 10.0);
        entries.push(Entry { at: (x, y), lines });
        x += width + 36.0;
    }
    entries
}

/// Bars through dots, or a band around a line. A gap in the line is one in the band.
fn draw_intervals(canvas: &mut Canvas, panel: &Panel, curve: &ChartCurve, color: Color) {
    for ([_, y], ends) in curve.points.iter().zip(&curve.interval_across) {
        if y.is_finite() && ends.iter().all(|end| end.is_finite()) {
            canvas.line(ends.map(|end| panel.point(end, *y)).to_vec(), LINE, color.thin(0.4));
        }
    }

    let all = Vec::from_iter(curve.points.iter().zip(&curve.interval));
    for part in
        all.split(|([x, _], ends)| !(x.is_finite() && ends.iter().all(|end| end.is_finite())))
    {
        let bars = part.iter().map(|([x, _], ends)| ends.map(|end| panel.point(*x, end)));
        if !curve.interval_across.is_empty() {
            bars.for_each(|bar| canvas.line(bar.to_vec(), LINE, color.thin(0.4)));
        } else if curve.dots || part.len() == 1 {
            bars.for_each(|bar| canvas.line(bar.to_vec(), LINE, color));
        } else {
            let outline = bars.clone().map(|[low, _]| low).chain(bars.rev().map(|[_, high]| high));
            canvas.area(outline.collect(), color.thin(0.15));
        }
    }
}

fn draw_line(canvas: &mut Canvas, curve: &ChartCurve, style: usize, points: &[Point]) {
    if curve.dots {
        return;
    }
    if curve.role.is_dashed() {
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
    } else if curve.marked || curve.dots {
        let is_one_of_many = !curve.marked && curve.role == CurveRole::Data;
        canvas.dot((x, y), if is_one_of_many { 5.0 } else { MARKER }, color(style));
    }
}
