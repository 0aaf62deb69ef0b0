//! Charts of a run: what failed and recovered when, what clients saw meanwhile, and how long they
//! waited.
//!
//! Each chart is drawn from the tables of a results folder alone, as SVG, PNG or PDF, in light or
//! dark tones, with a font of its own: the same tables give the same bytes on every machine. The
//! colours can be told apart with every kind of colour vision.

mod appearance;
mod axes;
mod bars;
mod canvas;
mod chart;
mod controller;
mod curves;
mod elections;
mod fonts;
mod goodput;
mod heading;
mod heat_map;
mod latency;
mod learning;
mod marks;
mod model_check;
mod pdf;
mod run;
pub mod search;
mod sheets;
mod style;
mod timeline;

#[cfg(test)]
mod tests;

use hms_machine::listed;

pub use appearance::{Appearance, COLUMN_MM, SIDES_MM};
pub use bars::{Bars, draw_bars};
pub use canvas::encode as encode_png;
pub use chart::{BASELINE_COLOR, CURVE_COLORS, Chart, ChartCurve, CurveRole, HeatMap, YOURS};
pub use elections::{ElectionCurve, ElectionPoint, draw_elections};
pub use fonts::unreadable_letters;
pub use learning::LearningCurve;
pub use marks::{Marks, Shares};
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
        /// 1,200 pixels wide, or with a chosen width 16 pixels per millimetre.
        Png = "png",
        /// Scalable, with its fonts; 150 mm wide unless a width is chosen.
        Pdf = "pdf",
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
pub fn draw(kind: Kind, format: Format, appearance: impl Into<Appearance>, run: &Run) -> Vec<u8> {
    let theme = style::Theme::of(appearance);
    let canvas = match kind {
        Kind::Timeline => timeline::draw(run, &theme),
        Kind::Goodput => goodput::draw(run, &theme),
        Kind::Latency => latency::draw(run, &theme),
        Kind::Learning => learning::draw(run, &theme),
        Kind::Control => controller::draw(run, &theme),
    };
    let has_heading = theme.appearance.title.as_deref() != Some("");
    if has_heading { canvas } else { canvas.without_top(HEADING_HEIGHT) }.printed(format)
}

/// Draws a chart; returns the bytes of the file.
pub fn draw_chart(chart: &Chart, format: Format, appearance: impl Into<Appearance>) -> Vec<u8> {
    let theme = style::Theme::of(appearance).for_print();
    let heading = heading::Heading::of(chart, &theme);
    let mut canvas = match &chart.map {
        Some(map) => heat_map::draw(chart, map, &theme, heading.axes_top),
        None => curves::draw(chart, &theme, heading.axes_top),
    };
    heading.draw(&mut canvas);

    // Publishers ask for more than 300 pixels per inch.
    let is_for_paper = format == Format::Png && theme.appearance.width_mm.is_some();
    if is_for_paper { canvas.scaled(2.0) } else { canvas }.printed(format)
}

/// Width of a picture in pixels, unless one is chosen.
const WIDTH: u32 = 1_200;
/// Space at the right.
const RIGHT: f64 = WIDTH as f64 - 28.0;
/// Space at the left of everything.
const MARGIN: f64 = 24.0;

/// What title and subtitle take of a run's picture.
const HEADING_HEIGHT: u32 = 60;

/// Title and subtitle, in one line each.
fn draw_heading(canvas: &mut canvas::Canvas, theme: &style::Theme, title: &str, subtitle: &str) {
    let room = RIGHT - MARGIN;
    let [title, subtitle] = &theme.appearance.heading(title, subtitle);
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
    let labels: Vec<String> =
        entries.iter().map(|(.., label)| theme.appearance.wording(label)).collect();
    let widths: Vec<f64> =
        labels.iter().map(|label| MARK + 6.0 + writing.width(label) + 18.0).collect();
    let mut x = right + 18.0 - widths.iter().sum::<f64>();
    for (((key, color, _), label), width) in entries.iter().zip(labels).zip(widths) {
        let middle = x + MARK / 2.0;
        match key {
            Key::Patch => canvas.rectangle((x, y - 6.0), (x + MARK, y + 6.0), *color),
            Key::Line => canvas.line(vec![(x, y), (x + MARK, y)], 2.5, *color),
            Key::Dashes => canvas.dashes((x, y), (x + MARK, y), 5.0, 2.0, *color),
            Key::Dot => canvas.dot((middle, y), 5.5, *color),
            Key::Triangle => draw_triangle(canvas, (middle, y), 6.5, *color),
            Key::Stroke => canvas.line(vec![(middle, y - 8.0), (middle, y + 8.0)], 2.0, *color),
        }
        canvas.text((x + MARK + 6.0, y), label, writing);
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
