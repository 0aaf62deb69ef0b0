//! Election timeouts: how long a group is without a leader after a crash, against how often a
//! leader is replaced that is alive.

use super::axes::{Panel, Scale, log_ticks, seconds_label};
use super::canvas::{Align, Canvas};
use super::style::{FAILED, HEALED, SUCCEEDED, Theme};
use super::{Format, Key, MARGIN, RIGHT, Tone, WIDTH, draw_heading, draw_legend, draw_triangle};

/// Fewer false elections a month than this are drawn as this many: one in a hundred months.
const LEAST: f64 = 0.01;
/// Labels closer to each other than this many pixels are left out.
const NEAR: f64 = 34.0;
/// Room for the name of other settings, pixels.
const LABEL_WIDTH: f64 = 80.0;

/// One setting.
#[derive(Clone, Debug, PartialEq)]
pub struct ElectionPoint {
    /// What to write beside it.
    pub label: String,
    /// Seconds without a leader after a crash.
    pub outage: f64,
    /// False elections a month: least, estimated, most.
    pub false_elections: [f64; 3],
}

/// Settings to draw.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ElectionCurve {
    /// Of which group.
    pub subtitle: String,
    /// Timeouts from short to long.
    pub points: Vec<ElectionPoint>,
    /// Place of the recommended one.
    pub best: Option<usize>,
    /// Settings to compare with.
    pub others: Vec<ElectionPoint>,
}

/// Draws the curve; gives the bytes of the file.
pub fn draw_elections(curve: &ElectionCurve, format: Format, tone: Tone) -> Vec<u8> {
    let theme = Theme::of(tone);
    let mut canvas = Canvas::new(WIDTH, 640, theme.background);
    draw_heading(
        &mut canvas,
        &theme,
        "Election timeouts: failover time and false elections",
        &curve.subtitle,
    );
    let all = || curve.points.iter().chain(&curve.others);
    let range = |values: &mut dyn Iterator<Item = f64>| {
        values.fold((f64::INFINITY, f64::NEG_INFINITY), |(low, high), value| {
            (low.min(value), high.max(value))
        })
    };
    let (left, right) = range(&mut all().map(|point| point.outage.max(1e-6)));
    let (bottom, top) =
        range(&mut all().flat_map(|point| point.false_elections).map(|count| count.max(LEAST)));
    let (left, right, bottom, top) =
        if left > right { (0.1, 10.0, LEAST, 1.0) } else { (left, right, bottom, top) };
    let (left, right) = (left / 1.2, right * 1.2);
    let (low, high) = (bottom / 1.3, top.max(bottom * 10.0) * 1.3);
    let panel = Panel {
        left: MARGIN + 76.0,
        right: RIGHT,
        top: 138.0,
        bottom: 580.0,
        across: Scale::Log { low: left, high: right },
        up: Scale::Log { low, high },
    };
    panel.draw_across(
        &mut canvas,
        &theme,
        &log_ticks(left, right, &seconds_label),
        Some("mean time without a leader after a crash"),
    );
    panel.draw_up(
        &mut canvas,
        &theme,
        &log_ticks(low, high, &power),
        "false elections a month, with 95 % CI",
    );
    let place = |point: &ElectionPoint, count: f64| panel.point(point.outage, count.max(LEAST));
    for point in all() {
        canvas.line(
            vec![place(point, point.false_elections[0]), place(point, point.false_elections[2])],
            1.5,
            theme.axis,
        );
    }
    canvas.line(
        curve.points.iter().map(|point| place(point, point.false_elections[1])).collect(),
        2.2,
        SUCCEEDED,
    );
    let mut last = f64::NEG_INFINITY;
    for (index, point) in curve.points.iter().enumerate() {
        let (x, y) = place(point, point.false_elections[1]);
        let is_best = curve.best == Some(index);
        canvas.dot(
            (x, y),
            if is_best { 8.0 } else { 4.0 },
            if is_best { HEALED } else { SUCCEEDED },
        );
        if is_best || x - last >= NEAR {
            let writing = if is_best { theme.label() } else { theme.small() };
            canvas.text((x + 8.0, y - 14.0), point.label.as_str(), writing);
            last = x;
        }
    }
    for point in &curve.others {
        let (x, y) = place(point, point.false_elections[1]);
        draw_triangle(&mut canvas, (x, y), 7.0, FAILED);
        // The label is below and to the left, unless an axis is there.
        let label_y = if y + 24.0 > panel.bottom { y - 30.0 } else { y + 14.0 };
        if x - LABEL_WIDTH < panel.left {
            canvas.text((x + 10.0, label_y), point.label.as_str(), theme.small());
        } else {
            canvas.text(
                (x - 10.0, label_y),
                point.label.as_str(),
                theme.small().align(Align::Right),
            );
        }
    }
    if curve.points.is_empty() {
        panel.draw_absence(&mut canvas, &theme, "no timeout gives a stable leader");
    }
    panel.draw_frame(&mut canvas, &theme);
    let mut legend = vec![(Key::Line, SUCCEEDED, "election timeouts")];
    legend.extend(curve.best.map(|_| (Key::Dot, HEALED, "recommended")));
    legend.extend((!curve.others.is_empty()).then_some((Key::Triangle, FAILED, "other settings")));
    draw_legend(&mut canvas, &theme, RIGHT, 94.0, &legend);
    canvas.printed(format)
}

/// A power of ten without trailing zeros.
fn power(power: i32) -> String {
    let decimals = usize::try_from(-power).unwrap_or(0);
    format!("{:.decimals$}", 10f64.powi(power))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn point(label: &str, outage: f64, count: f64) -> ElectionPoint {
        ElectionPoint {
            label: label.to_owned(),
            outage,
            false_elections: [0.0, count, 3.0 * count],
        }
    }

    #[test]
    fn the_curve_names_its_axes_its_recommendation_and_what_it_is_compared_with() {
        let curve = ElectionCurve {
            subtitle: "3 voters".to_owned(),
            points: vec![point("500 ms", 0.7, 40.0), point("1 s", 1.4, 0.5)],
            best: Some(1),
            others: vec![point("raft-thesis", 0.2, 900.0)],
        };
        let text = String::from_utf8(draw_elections(&curve, Format::Svg, Tone::Light)).unwrap();
        for expected in
            ["3 voters", "false elections a month", "500 ms", "1 s", "recommended", "raft-thesis"]
        {
            assert!(text.contains(expected), "{expected}");
        }
    }

    #[test]
    fn a_curve_without_points_is_drawn_all_the_same() {
        let text =
            String::from_utf8(draw_elections(&ElectionCurve::default(), Format::Svg, Tone::Dark))
                .unwrap();
        assert!(text.contains("no timeout gives a stable leader"));
    }
}
