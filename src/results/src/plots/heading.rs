//! What stands above the axes of a [`Chart`]: its title and its subtitle, each in as many lines as
//! it needs.

use super::canvas::{Canvas, Writing};
use super::style::Theme;
use super::{Chart, MARGIN};

/// The distance of two lines.
const PITCH: f64 = 28.0;

/// The title and the subtitle of a chart.
pub(super) struct Heading {
    lines: Vec<(String, Writing)>,
    /// Where the axes begin, with room for one line of the vertical axis' title.
    pub(super) axes_top: f64,
}

impl Heading {
    pub(super) fn of(chart: &Chart, theme: &Theme) -> Heading {
        let [title, subtitle] = theme.appearance.heading(&chart.title, &chart.subtitle);
        let mut lines = Vec::new();
        for (text, writing) in [(title, theme.title()), (subtitle, theme.label())] {
            if !text.is_empty() {
                let wrapped = writing.wrap(&text, theme.right() - MARGIN);
                lines.extend(wrapped.into_iter().map(|line| (line, writing)));
            }
        }

        let axes_top = if lines.is_empty() { 50.0 } else { 76.0 + PITCH * lines.len() as f64 };
        Heading { lines, axes_top }
    }

    pub(super) fn draw(self, canvas: &mut Canvas) {
        for (row, (line, writing)) in self.lines.into_iter().enumerate() {
            canvas.text((MARGIN, 30.0 + PITCH * row as f64), line, writing);
        }
    }
}
