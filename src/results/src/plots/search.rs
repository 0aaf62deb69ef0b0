//! The chart of which change of a search caused which part of the gain.

use super::axes::{Panel, Scale};
use super::canvas::{Align, Canvas};
use super::style::{HEALED, NOTICED, SUCCEEDED, Theme};
use super::{MARGIN, RIGHT, Tone, WIDTH, draw_heading};

/// A step of a waterfall: its name, and the share by which it lowers what is left, with its
/// interval.
#[derive(Clone, Debug, PartialEq)]
pub struct Fall {
    /// Its name.
    pub label: String,
    /// The share, and the ends of its 95 % interval.
    pub share: (f64, f64, f64),
}

/// A waterfall as SVG: from the whole of `start` down to what is left, one bar for each step.
pub fn waterfall(title: &str, subtitle: &str, start: &str, steps: &[Fall]) -> Vec<u8> {
    const ROW: f64 = 34.0;
    let theme = Theme::of(Tone::Light);
    let widest = steps.iter().map(|step| theme.small().width(&step.label)).fold(140.0, f64::max);
    let left = (MARGIN + widest + 16.0).min(520.0);
    let rows = steps.len() as f64 + 2.0;
    let (top, bottom) = (110.0, 110.0 + ROW * rows);
    let mut canvas = Canvas::new(WIDTH, (bottom + 70.0) as u32, theme.background);
    draw_heading(&mut canvas, &theme, title, subtitle);
    let ends = steps.iter().scan(1.0, |level, step| {
        *level -= step.share.0;
        Some(*level)
    });
    let levels: Vec<f64> = std::iter::once(1.0).chain(ends).collect();
    let high = levels.iter().copied().fold(1.0, f64::max);
    let across = Scale::Linear { low: 0.0, high: 100.0 * high };
    let panel = Panel {
        left,
        right: RIGHT - 150.0,
        top,
        bottom,
        across,
        up: Scale::Linear { low: 0.0, high: 1.0 },
    };
    panel.draw_across(
        &mut canvas,
        &theme,
        &across.ticks(10),
        Some("remaining loss, % of the baseline's"),
    );
    let mut bar = |row: usize, label: &str, from: f64, to: f64, color, note: String| {
        let y = top + ROW * (row as f64 + 0.5);
        let (a, b) = (panel.x(100.0 * from.min(to)), panel.x(100.0 * from.max(to)));
        canvas.rectangle((a, y - 11.0), (b.max(a + 1.5), y + 11.0), color);
        let label = theme.small().fit(label, left - MARGIN - 12.0);
        canvas.text((left - 10.0, y), label, theme.small().align(Align::Right));
        canvas.text((RIGHT - 142.0, y), note, theme.small());
    };
    bar(0, start, 0.0, 1.0, theme.axis, "100 %".to_owned());
    for (place, step) in steps.iter().enumerate() {
        let color = if step.share.0 >= 0.0 { HEALED } else { NOTICED };
        let note = format!(
            "{} [{}, {}]",
            percent(-step.share.0),
            percent(-step.share.2),
            percent(-step.share.1)
        );
        bar(place + 1, &step.label, levels[place], levels[place + 1], color, note);
    }
    let last = levels[levels.len() - 1];
    bar(steps.len() + 1, "winner", 0.0, last, SUCCEEDED, format!("{:.1} %", 100.0 * last));
    panel.draw_frame(&mut canvas, &theme);
    canvas.svg()
}

/// A signed share in per cent with a true minus.
fn percent(share: f64) -> String {
    let text = format!("{:+.1}", 100.0 * share);
    text.replace('-', "−")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(bytes: Vec<u8>) -> String {
        String::from_utf8(bytes).unwrap()
    }

    #[test]
    fn a_waterfall_ends_at_what_is_left() {
        let fall = |label: &str, share| Fall {
            label: label.to_owned(),
            share: (share, share - 0.1, share + 0.1),
        };
        let drawn = text(waterfall(
            "gain",
            "",
            "default",
            &[fall("health.heartbeat", 0.5), fall("retry.attempts", -0.1)],
        ));
        assert!(
            drawn.contains("60.0 %")
                && drawn.contains("−50.0 [−60.0, −40.0]")
                && drawn.contains("+10.0")
        );
    }
}
