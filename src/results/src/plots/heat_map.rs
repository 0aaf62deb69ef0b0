//! Draws a [`HeatMap`], with its values in the cells and a scale of colors.

use hms_machine::format::compact;

use super::axes::{
    NamedTicks, Panel, Scale, Tick, further_height, further_title_height, line_height,
};
use super::canvas::{Align, Canvas, Color, Writing};
use super::style::Theme;
use super::{Chart, HeatMap, MARGIN};

/// The height of the cells: a share of the width, and at least this.
const PANEL_SHARE: f64 = 0.44;
const PANEL_MIN: f64 = 360.0;
/// The height that a label or a number needs.
const ROW_MIN: f64 = 30.0;
/// From low to high values. They get darker, so that the order also shows without color.
const SHADES: [[f64; 3]; 3] = [[250.0, 246.0, 214.0], [86.0, 180.0, 200.0], [12.0, 44.0, 110.0]];

/// Draws from `top` down.
pub(super) fn draw(chart: &Chart, map: &HeatMap, theme: &Theme, top: f64) -> Canvas {
    let widest = map.rows.iter().map(|label| theme.small().width(label)).fold(40.0, f64::max);
    let left = MARGIN + 12.0 + widest;
    let width = theme.appearance.width();

    // The name of the values stands beside the title of the rows, or else above it.
    let [name, up] = [&map.name, &chart.up].map(|title| theme.appearance.wording(title));
    let is_beside = theme.label().width(&format!("{up}   {name}")) < theme.right() - left;
    let name_at = (theme.right(), top - 15.0 * theme.zoom);
    let lower = if is_beside { 0.0 } else { line_height(theme) };
    let top = top + lower + further_title_height(&chart.up, left, theme);

    let ends = |axis: usize| chart.window.map(|window| window[axis]);
    let panel = Panel {
        left,
        right: theme.right() - 150.0,
        top,
        bottom: top + (PANEL_SHARE * f64::from(width)).round().max(PANEL_MIN),
        across: Scale::of_positions(chart.ticks.len(), ends(0)),
        up: Scale::of_positions(map.rows.len(), ends(1)),
    };
    let NamedTicks { ticks: columns, key } =
        NamedTicks::new(&theme.appearance.ticks(chart), panel.right - panel.left, theme.small());
    let foot = further_height(&columns, theme) + further_title_height(&chart.across, left, theme);
    let key_top = panel.bottom + 90.0 + foot;
    let height = key_top + key.len() as f64 * line_height(theme);
    let mut canvas = Canvas::new(width, height as u32, theme.background);
    for (row, line) in key.iter().enumerate() {
        canvas.text((panel.left, key_top + row as f64 * line_height(theme)), line, theme.small());
    }

    let every = (ROW_MIN * map.rows.len() as f64 / (panel.bottom - top)).ceil().max(1.0);
    let rows = map.rows.iter().enumerate().step_by(every as usize);
    let rows = rows.map(|(row, label)| Tick { value: row as f64, label: Some(label.clone()) });
    panel.draw_up(&mut canvas, theme, &Vec::from_iter(rows), &chart.up);
    panel.draw_across(&mut canvas, theme, &columns, Some(&chart.across));

    let scale = map.scale();
    for (row, values) in map.values.iter().enumerate() {
        for (column, value) in values.iter().enumerate() {
            let [x, y] = [column as f64, row as f64];
            let from = panel.point(x - 0.5, y + 0.5);
            let to = panel.point(x + 0.5, y - 0.5);
            if from.0 == to.0 || from.1 == to.1 {
                continue;
            }
            let middle = (from.0.midpoint(to.0), from.1.midpoint(to.1));

            let (text, fill, color) = match scale.share(*value) {
                share if share.is_nan() => ("–".to_owned(), theme.background, theme.text),
                share if share > 0.65 => (compact(*value), shade(share), Color(255, 255, 255, 1.0)),
                share => (compact(*value), shade(share), Color(0, 0, 0, 1.0)),
            };
            canvas.rectangle(from, to, fill);
            let writing = Writing { color, ..theme.small().align(Align::Middle) };
            if to.1 - from.1 >= ROW_MIN && writing.width(&text) + 6.0 < to.0 - from.0 {
                canvas.text(middle, text, writing);
            }

            if let Some((_, remark)) = chart.remarks.iter().find(|(at, _)| *at == [x, y]) {
                let has_room =
                    to.1 - from.1 >= 2.5 * ROW_MIN && writing.width(remark) < to.0 - from.0;
                if has_room {
                    canvas.text((middle.0, middle.1 + line_height(theme)), remark, writing);
                } else {
                    canvas.text((to.0 - 8.0, from.1 + 12.0), "*", writing);
                }
            }
        }
    }
    let bar = Panel { left: panel.right + 28.0, right: panel.right + 54.0, up: scale, ..panel };
    draw_scale(&mut canvas, &bar, theme);
    let writing = theme.label().align(Align::Right);
    canvas.text(name_at, writing.fit(&name, theme.right() - MARGIN), writing);
    canvas
}

fn draw_scale(canvas: &mut Canvas, bar: &Panel, theme: &Theme) {
    const STEPS: u32 = 64;
    for step in 0..STEPS {
        let share = f64::from(step) / f64::from(STEPS);
        // Each reaches the top, so that no seam shows between two.
        canvas.rectangle(
            (bar.left, bar.top),
            (bar.right, bar.bottom - share * (bar.bottom - bar.top)),
            shade(share),
        );
    }
    for tick in bar.up.ticks(6) {
        let label = tick.label.unwrap_or_default();
        canvas.text((bar.right + 8.0, bar.y(tick.value)), label, theme.small());
    }
}

impl HeatMap {
    /// Red, green and blue of a cell with this value.
    pub fn color(&self, value: f64) -> [u8; 3] {
        let Color(red, green, blue, _) = shade(self.scale().share(value));
        [red, green, blue]
    }

    fn scale(&self) -> Scale {
        let [low, high] = self.range;
        Scale::Linear { low, high: if high > low { high } else { low + 1.0 } }
    }
}

/// The color at a share of the scale.
fn shade(share: f64) -> Color {
    let half = usize::from(share > 0.5);
    let within = 2.0 * share - half as f64;
    let [red, green, blue] = [0, 1, 2].map(|channel| {
        ((1.0 - within) * SHADES[half][channel] + within * SHADES[half + 1][channel]) as u8
    });
    Color(red, green, blue, 1.0)
}
