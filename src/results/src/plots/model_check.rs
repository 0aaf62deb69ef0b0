//! Measured beside simulated latencies and rates, one lane for each service.

use super::axes::{Panel, Scale, log_ticks, seconds_label};
use super::canvas::{Align, Canvas, Color};
use super::style::{FAILED, NOTICED, SUCCEEDED, Theme};
use super::{Format, Key, MARGIN, RIGHT, Tone, WIDTH, draw_heading, draw_legend, draw_triangle};

/// Further rows are left out.
const ROWS_MAX: usize = 100;

/// In pixels.
const LANE_HEIGHT: f64 = 40.0;
const TOP: f64 = 120.0;
const NAMES_WIDTH: f64 = 220.0;
const RATES_WIDTH: f64 = 240.0;

/// The requests of a service, in traces or in a simulation.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ModelSide {
    /// Requests per second.
    pub rate: Option<f64>,
    /// p50, p95 and p99, in seconds.
    pub latencies: [Option<f64>; 3],
}

/// A lane of the chart.
#[derive(Clone, Debug, PartialEq)]
pub struct ModelRow {
    /// Its label.
    pub name: String,
    /// In the traces.
    pub measured: ModelSide,
    /// In the simulation.
    pub simulated: ModelSide,
    /// Whether its label is marked.
    pub differs: bool,
}

/// Draws the rows from top to bottom; gives the bytes of the file.
pub fn draw_model_check(
    title: &str,
    subtitle: &str,
    rows: &[ModelRow],
    format: Format,
    tone: Tone,
) -> Vec<u8> {
    let theme = Theme::of(tone);
    let (shown, left_out) = rows.split_at(rows.len().min(ROWS_MAX));
    let bottom = TOP + LANE_HEIGHT * shown.len() as f64;
    let mut canvas = Canvas::new(WIDTH, bottom as u32 + 60, theme.background);
    draw_heading(&mut canvas, &theme, title, subtitle);
    let sides = || shown.iter().flat_map(|row| [row.measured, row.simulated]);
    let panel = |left, right, (low, high)| {
        let (across, up) = (Scale::Log { low, high }, Scale::Linear { low: 0.0, high: 1.0 });
        Panel { left, right, top: TOP, bottom, across, up }
    };
    let times = decades(sides().flat_map(|side| side.latencies));
    let counts = decades(sides().map(|side| side.rate));
    let latencies = panel(MARGIN + NAMES_WIDTH, RIGHT - RATES_WIDTH - 60.0, times);
    let rates = panel(RIGHT - RATES_WIDTH, RIGHT, counts);
    let top_of = |lane: usize| TOP + LANE_HEIGHT * lane as f64;
    for lane in (0..shown.len()).step_by(2) {
        canvas.rectangle((MARGIN, top_of(lane)), (RIGHT, top_of(lane + 1)), theme.lane);
    }
    let ticks = log_ticks(times.0, times.1, &seconds_label);
    latencies.draw_across(&mut canvas, &theme, &ticks, Some("latency, as the caller sees it"));
    rates.draw_across(&mut canvas, &theme, &rates.across.ticks(5), Some("requests (1/s)"));
    for (lane, row) in shown.iter().enumerate() {
        let middle = top_of(lane) + LANE_HEIGHT / 2.0;
        let mut writing = if lane == 0 { theme.label().bold() } else { theme.label() };
        if row.differs {
            writing.color = FAILED;
        }
        let name = writing.fit(&row.name, NAMES_WIDTH - 20.0);
        canvas.text((latencies.left - 12.0, middle), name, writing.align(Align::Right));
        for (side, y, color) in
            [(row.measured, middle - 7.0, NOTICED), (row.simulated, middle + 7.0, SUCCEEDED)]
        {
            draw_latencies(&mut canvas, &latencies, side.latencies, y, color);
            if let Some(rate) = side.rate {
                canvas.rectangle((rates.left, y - 5.0), (rates.x(rate), y + 5.0), color);
            }
        }
    }
    latencies.draw_frame(&mut canvas, &theme);
    rates.draw_frame(&mut canvas, &theme);
    if !left_out.is_empty() {
        canvas.text((MARGIN, bottom + 14.0), format!("and {} more", left_out.len()), theme.small());
    }
    let legend = [
        (Key::Patch, NOTICED, "measured"),
        (Key::Patch, SUCCEEDED, "simulated"),
        (Key::Dot, theme.axis, "p50"),
        (Key::Triangle, theme.axis, "p95"),
        (Key::Stroke, theme.axis, "p99"),
    ];
    draw_legend(&mut canvas, &theme, RIGHT, 94.0, &legend);
    canvas.printed(format)
}

fn draw_latencies(
    canvas: &mut Canvas,
    panel: &Panel,
    times: [Option<f64>; 3],
    y: f64,
    color: Color,
) {
    let [Some(p50), Some(p95), Some(p99)] = times.map(|time| Some(panel.x(time?))) else { return };
    canvas.line(vec![(p50, y), (p99, y)], 2.0, color);
    canvas.dot((p50, y), 5.0, color);
    draw_triangle(canvas, (p95, y), 5.5, color);
    canvas.line(vec![(p99, y - 6.0), (p99, y + 6.0)], 2.0, color);
}

/// The powers of ten around the positive values.
fn decades(values: impl Iterator<Item = Option<f64>>) -> (f64, f64) {
    let powers: Vec<i32> =
        values.flatten().filter(|value| *value > 0.0).map(|x| x.log10().floor() as i32).collect();
    let (low, high) = (powers.iter().min().unwrap_or(&0), powers.iter().max().unwrap_or(&0));
    (10f64.powi(*low), 10f64.powi(high + 1))
}
