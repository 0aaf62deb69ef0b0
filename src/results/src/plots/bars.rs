//! Horizontal bars that are stacked from the same few parts.

use super::axes::{Panel, Scale};
use super::canvas::{Align, Canvas};
use super::chart::color;
use super::style::Theme;
use super::{Format, Key, MARGIN, RIGHT, Tone, WIDTH, draw_heading, draw_legend};

/// In pixels.
const LANE_HEIGHT: f64 = 32.0;
const TOP: f64 = 120.0;
const NAMES_WIDTH: f64 = 240.0;
/// The colors of the parts, as places among those of curves: orange, blue, gray, pink and red.
const COLORS: [usize; 5] = [4, 0, 6, 3, 1];

/// Bars over one axis.
#[derive(Clone, Debug, PartialEq)]
pub struct Bars {
    /// What they show.
    pub title: String,
    /// Of what.
    pub subtitle: String,
    /// Name and unit of the axis.
    pub across: String,
    /// The names of up to five parts.
    pub parts: Vec<&'static str>,
    /// The name of each bar, and the lengths of its parts.
    pub bars: Vec<(String, Vec<f64>)>,
}

/// Draws bars; gives the bytes of the file.
pub fn draw_bars(chart: &Bars, format: Format, tone: Tone) -> Vec<u8> {
    let theme = Theme::of(tone);
    let bottom = TOP + LANE_HEIGHT * chart.bars.len() as f64;
    let mut canvas = Canvas::new(WIDTH, bottom as u32 + 60, theme.background);
    draw_heading(&mut canvas, &theme, &chart.title, &chart.subtitle);
    let longest = chart.bars.iter().map(|bar| bar.1.iter().sum()).fold(f64::EPSILON, f64::max);
    let panel = Panel {
        left: MARGIN + NAMES_WIDTH,
        right: RIGHT,
        top: TOP,
        bottom,
        across: Scale::Linear { low: 0.0, high: 1.05 * longest },
        up: Scale::Linear { low: 0.0, high: 1.0 },
    };
    panel.draw_across(&mut canvas, &theme, &panel.across.ticks(10), Some(&chart.across));
    for (lane, (name, lengths)) in chart.bars.iter().enumerate() {
        let middle = TOP + LANE_HEIGHT * (lane as f64 + 0.5);
        let name = theme.small().fit(name, NAMES_WIDTH - 20.0);
        canvas.text((panel.left - 12.0, middle), name, theme.small().align(Align::Right));
        let mut from = 0.0;
        for (length, place) in lengths.iter().zip(COLORS).filter(|(length, _)| **length > 0.0) {
            let (left, right) = (panel.x(from), panel.x(from + length));
            canvas.rectangle((left, middle - 10.0), (right, middle + 10.0), color(place));
            from += length;
        }
    }
    panel.draw_frame(&mut canvas, &theme);
    let keys = chart.parts.iter().zip(COLORS).map(|(name, at)| (Key::Patch, color(at), *name));
    draw_legend(&mut canvas, &theme, RIGHT, 94.0, &Vec::from_iter(keys));
    canvas.printed(format)
}
