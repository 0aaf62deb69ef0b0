//! Charts of a run: what failed and recovered when, what clients saw meanwhile, and how long they
//! waited.
//!
//! Each chart is drawn from the tables of a results folder alone, as SVG or PNG, in light or dark
//! tones, with a font of its own: the same tables give the same bytes on every machine. The colours
//! can be told apart with every kind of colour vision.

mod axes;
mod bars;
mod canvas;
mod chart;
mod controller;
mod curves;
mod elections;
mod fonts;
mod goodput;
mod heat_map;
mod latency;
mod learning;
mod model_check;
mod run;
pub mod search;
mod sheets;
mod style;
mod timeline;

#[cfg(test)]
mod tests;

use hms_machine::listed;

pub use bars::{Bars, draw_bars};
pub use canvas::encode as encode_png;
pub use chart::{BASELINE_COLOR, CURVE_COLORS, Chart, ChartCurve, CurveRole, HeatMap, YOURS};
pub use elections::{ElectionCurve, ElectionPoint, draw_elections};
pub use fonts::unreadable_in_png;
pub use learning::LearningCurve;
pub use model_check::{ModelRow, ModelSide, draw_model_check};
pub use run::{Change, ControlledService, Curve, Fault, Interval, Period, Run};

listed! {
    /// A chart.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Kind {
        /// One lane per incident, or per kind of fault if there are many: fault, first detection,
        /// recovery; goodput below.
        Timeline = "timeline",
        /// Successful and failed requests, availability, and latency over time, with faults shaded.
        Goodput = "goodput",
        /// How many requests succeeded, and how many ended, within a time; and the tail of it.
        Latency = "latency",
        /// The error rate over time, with each change of the configuration and its reason.
        Learning = "learning",
        /// Load, replicas, dimmer and latency, as a controller saw them.
        Control = "control",
    }
}

listed! {
    /// A format of pictures.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Format {
        /// Scalable; text stays text.
        Svg = "svg",
        /// 1,200 pixels wide.
        Png = "png",
    }
}

/// Light or dark.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tone {
    /// Dark on white.
    #[default]
    Light,
    /// Light on nearly black.
    Dark,
}

impl Kind {
    /// Whether it has anything to show of a run that the others do not.
    pub fn suits(self, run: &Run) -> bool {
        match self {
            Kind::Timeline | Kind::Goodput | Kind::Latency => true,
            Kind::Learning => run.changes.iter().any(Change::was_tried),
            Kind::Control => !run.controlled.is_empty(),
        }
    }
}

/// Draws a chart of `run`; returns the bytes of the file.
pub fn draw(kind: Kind, format: Format, tone: Tone, run: &Run) -> Vec<u8> {
    let theme = style::Theme::of(tone);
    let canvas = match kind {
        Kind::Timeline => timeline::draw(run, &theme),
        Kind::Goodput => goodput::draw(run, &theme),
        Kind::Latency => latency::draw(run, &theme),
        Kind::Learning => learning::draw(run, &theme),
        Kind::Control => controller::draw(run, &theme),
    };
    print(&canvas, format)
}

/// Draws a chart; returns the bytes of the file.
pub fn draw_chart(chart: &Chart, format: Format, tone: Tone) -> Vec<u8> {
    print(&canvas_of(chart, tone, None), format)
}

/// The same with a width and height in pixels. Texts grow with the width. A heat map keeps its
/// proportions, and so does a chart that would have no room for its curves.
pub fn draw_chart_sized(chart: &Chart, format: Format, tone: Tone, size: [u32; 2]) -> Vec<u8> {
    let factor = f64::from(size[0]) / f64::from(WIDTH);
    print(&canvas_of(chart, tone, Some(f64::from(size[1]) / factor)).scaled(factor), format)
}

fn canvas_of(chart: &Chart, tone: Tone, height: Option<f64>) -> canvas::Canvas {
    let theme = style::Theme::of(tone);
    let mut canvas = match &chart.map {
        Some(map) => heat_map::draw(chart, map, &theme.for_print()),
        None => curves::draw(chart, &theme.for_print(), height),
    };
    draw_heading(&mut canvas, &theme, &chart.title, &chart.subtitle);
    canvas
}

fn print(canvas: &canvas::Canvas, format: Format) -> Vec<u8> {
    match format {
        Format::Svg => canvas.svg(),
        Format::Png => canvas.png(),
    }
}

/// Width of every picture, pixels.
const WIDTH: u32 = 1_200;
/// Space at the right.
const RIGHT: f64 = WIDTH as f64 - 28.0;
/// Space at the left of everything.
const MARGIN: f64 = 24.0;

/// Title and subtitle.
fn draw_heading(canvas: &mut canvas::Canvas, theme: &style::Theme, title: &str, subtitle: &str) {
    let room = RIGHT - MARGIN;
    canvas.text((MARGIN, 30.0), theme.title().fit(title, room), theme.title());
    canvas.text((MARGIN, 58.0), theme.label().fit(subtitle, room), theme.label());
}

/// What a patch in a legend looks like.
#[derive(Clone, Copy)]
enum Key {
    Patch,
    Line,
    Dashes,
    Dot,
    Triangle,
    Stroke,
}

/// Entries beside each other, the last one ending at `right`.
fn draw_legend(
    canvas: &mut canvas::Canvas,
    theme: &style::Theme,
    right: f64,
    y: f64,
    entries: &[(Key, canvas::Color, &str)],
) {
    const MARK: f64 = 22.0;
    let writing = theme.small();
    let widths: Vec<f64> =
        entries.iter().map(|(_, _, label)| MARK + 6.0 + writing.width(label) + 18.0).collect();
    let mut x = right + 18.0 - widths.iter().sum::<f64>();
    for ((key, color, label), width) in entries.iter().zip(widths) {
        let middle = x + MARK / 2.0;
        match key {
            Key::Patch => canvas.rectangle((x, y - 6.0), (x + MARK, y + 6.0), *color),
            Key::Line => canvas.line(vec![(x, y), (x + MARK, y)], 2.5, *color),
            Key::Dashes => canvas.dashes((x, y), (x + MARK, y), 5.0, 2.0, *color),
            Key::Dot => canvas.dot((middle, y), 5.5, *color),
            Key::Triangle => draw_triangle(canvas, (middle, y), 6.5, *color),
            Key::Stroke => canvas.line(vec![(middle, y - 8.0), (middle, y + 8.0)], 2.0, *color),
        }
        canvas.text((x + MARK + 6.0, y), *label, writing);
        x += width;
    }
}

/// A triangle that points down, `radius` high above and below its place.
fn draw_triangle(
    canvas: &mut canvas::Canvas,
    (x, y): canvas::Point,
    radius: f64,
    color: canvas::Color,
) {
    canvas.area(vec![(x - radius, y - radius), (x + radius, y - radius), (x, y + radius)], color);
}
