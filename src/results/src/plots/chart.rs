//! A chart as data. Files, Python and the app all draw from it.

use hms_machine::listed;

use super::canvas::Color;
use crate::export::Sheet;

/// Curves over one pair of axes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Chart {
    /// What it shows.
    pub title: String,
    /// Of what.
    pub subtitle: String,
    /// Name and unit of the horizontal axis.
    pub across: String,
    /// Name and unit of the vertical axis.
    pub up: String,
    /// The curves, in the order of their colours.
    pub curves: Vec<ChartCurve>,
    /// Shaded stretches of the horizontal axis.
    pub bands: Vec<(f64, f64)>,
    /// Places on the horizontal axis at which something happened, from left to right. Each gets a
    /// thin line, and its text if there is room.
    pub events: Vec<(f64, String)>,
    /// Where the horizontal axis stops counting, if some points stand beyond that only to have room.
    pub scale_end: Option<f64>,
    /// The labels of the horizontal positions 0, 1 and so on, if these stand for something else.
    pub ticks: Vec<String>,
    /// Whether equal distances on the horizontal axis are equal ratios.
    pub is_logarithmic: bool,
    /// The same for the vertical axis.
    pub is_logarithmic_up: bool,
    /// What a reader has to know about single points or cells, with their positions.
    pub remarks: Vec<([f64; 2], String)>,
    /// Colored cells in place of curves, with a column for each of the `ticks`.
    pub map: Option<HeatMap>,
    /// The ends of both axes, if only a part is shown.
    pub window: Option<[[f64; 2]; 2]>,
    /// What was measured, if the points differ from that: stairs have corners, and a dot may stand
    /// beside the axis of trials.
    pub measurements: Option<Sheet>,
}

/// A value for each pair of two settings.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct HeatMap {
    /// Name and unit of the values.
    pub name: String,
    /// The labels of the rows, from the bottom up.
    pub rows: Vec<String>,
    /// By row and column; NaN where nothing was measured.
    pub values: Vec<Vec<f64>>,
    /// The values at the ends of the scale of colors.
    pub range: [f64; 2],
}

/// A curve of a chart.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ChartCurve {
    /// Its name in the legend.
    pub name: String,
    /// Its points, from left to right; a NaN interrupts it.
    pub points: Vec<[f64; 2]>,
    /// Single dots in place of a line.
    pub dots: bool,
    /// Whether each point is a measurement, and gets a marker of the curve's own shape.
    pub marked: bool,
    /// For each point, the ends of its interval: a band around a line, or a bar through a dot. Empty
    /// if there are none.
    pub interval: Vec<[f64; 2]>,
    /// The same for the horizontal position, if that is measured too. Both are then bars.
    pub interval_across: Vec<[f64; 2]>,
    /// What it stands for.
    pub role: CurveRole,
    /// The place of its color in [`CURVE_COLORS`], if it stands for the same as a curve elsewhere.
    pub color: Option<usize>,
}

listed! {
    /// What a curve stands for, which decides its color and whether its line is dashed.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub enum CurveRole {
        /// Anything; each such curve has a color of its own.
        #[default]
        Data = "data",
        /// The settings of today.
        Baseline = "baseline",
        /// What is chosen or recommended.
        Result = "result",
        /// Something else to compare with.
        Reference = "reference",
    }
}

impl CurveRole {
    /// Whether a line of it is dashed.
    pub fn is_dashed(self) -> bool {
        matches!(self, CurveRole::Baseline | CurveRole::Reference)
    }
}

/// Colours of curves: those of Okabe and Ito (2008).
pub const CURVE_COLORS: [[u8; 3]; 7] = [
    [0, 114, 178],
    [213, 94, 0],
    [0, 158, 115],
    [204, 121, 167],
    [230, 159, 0],
    [86, 180, 233],
    [128, 128, 128],
];

/// What charts call the baseline.
pub const YOURS: &str = "your settings";
/// The place of its color.
pub const BASELINE_COLOR: usize = 1;

pub(super) fn color(place: usize) -> Color {
    let [red, green, blue] = CURVE_COLORS[place % CURVE_COLORS.len()];
    Color(red, green, blue, 1.0)
}

impl Chart {
    /// For each curve, the place of its color in [`CURVE_COLORS`], which repeat. Series of metrics
    /// with the label `outcome` get cool colors for `ok` and warm ones for failures.
    pub fn color_places(&self) -> Vec<usize> {
        let (mut cool, mut warm) =
            ([2, 0, 5].into_iter().cycle(), [1, 4, 3, 6].into_iter().cycle());
        // A sweep may have the user's settings as one of its variants.
        let yours = self
            .curves
            .iter()
            .position(|curve| curve.name == YOURS && curve.role == CurveRole::Data);
        let place = |(place, curve): (usize, &ChartCurve)| {
            let place = match yours {
                Some(yours) if place == yours => BASELINE_COLOR,
                Some(yours) if place == BASELINE_COLOR => yours,
                _ => place,
            };
            let own = match curve.name.split_once("outcome=\"") {
                Some((_, outcome)) if outcome.starts_with("ok\"") => cool.next(),
                Some(_) => warm.next(),
                None => None,
            };
            curve.color.unwrap_or(match curve.role {
                CurveRole::Data => own.unwrap_or(place),
                CurveRole::Baseline => BASELINE_COLOR,
                CurveRole::Result => 2,
                CurveRole::Reference => 6,
            })
        };
        self.curves.iter().enumerate().map(place).collect()
    }

    /// Least and greatest value across and up, with some air.
    pub(super) fn bounds(&self) -> ((f64, f64), (f64, f64)) {
        if let Some([across, up]) = self.window {
            return (across.into(), up.into());
        }
        let mut all = Vec::new();
        for curve in &self.curves {
            all.extend(&curve.points);
            for ([x, _], ends) in curve.points.iter().zip(&curve.interval) {
                all.extend(ends.map(|end| [*x, end]));
            }
            for ([_, y], ends) in curve.points.iter().zip(&curve.interval_across) {
                all.extend(ends.map(|end| [end, *y]));
            }
        }
        // An interval may reach zero, which no logarithmic axis has.
        all.retain(|[x, y]| {
            (*x > 0.0 || !self.is_logarithmic) && (*y > 0.0 || !self.is_logarithmic_up)
        });

        let points = || all.iter().filter(|point| point.iter().all(|value| value.is_finite()));
        let range = |axis: usize| {
            let (low, high) = points()
                .fold((f64::INFINITY, f64::NEG_INFINITY), |(low, high), point| {
                    (low.min(point[axis]), high.max(point[axis]))
                });
            match (low, high) {
                (low, high) if low > high => (0.0, 1.0),
                (low, high)
                    if low == high && [self.is_logarithmic, self.is_logarithmic_up][axis] =>
                {
                    (low / 2.0, 2.0 * high)
                }
                (low, high) if low == high => (low - 0.5, high + 0.5),
                bounds => bounds,
            }
        };
        let (low, high) = range(1);
        let air = (high - low) * 0.05;
        // What is counted or a share begins at zero where it comes near it.
        let bottom = if low >= 0.0 && low <= 0.3 * high { 0.0 } else { low - air };
        let (left, right) = range(0);
        // A dot or a label at an end needs room.
        let has_marks = self.curves.iter().any(|curve| curve.dots && curve.role != CurveRole::Data);
        let side = if has_marks { 0.03 * (right - left) } else { 0.0 };
        let left = if left == 0.0 && self.ticks.is_empty() { 0.0 } else { left - side };
        let up =
            if self.is_logarithmic_up { (low / 1.2, 1.2 * high) } else { (bottom, high + air) };
        ((left, right + side), up)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plots::{Appearance, COLUMN_MM, Format, Tone, draw_chart};

    fn chart() -> Chart {
        let curve = |name: &str, dots| ChartCurve {
            name: name.to_owned(),
            points: vec![[0.0, 1.0], [1.0, 3.0], [2.0, f64::NAN], [3.0, 2.0], [4.0, 2.5]],
            dots,
            ..ChartCurve::default()
        };
        Chart {
            title: "Answers".to_owned(),
            across: "time (s)".to_owned(),
            up: "requests (1/s)".to_owned(),
            curves: vec![curve("one", false), curve("other", true)],
            bands: vec![(1.0, 1.5)],
            ..Chart::default()
        }
    }

    #[test]
    fn a_chart_says_its_title_units_and_curves() {
        let text = String::from_utf8(draw_chart(&chart(), Format::Svg, Tone::Light)).unwrap();
        for expected in ["Answers", "time (s)", "requests (1/s)", "one", "other"] {
            assert!(text.contains(expected), "{expected}");
        }
    }

    #[test]
    fn a_chart_as_png_is_the_same_each_time() {
        let drawn = draw_chart(&chart(), Format::Png, Tone::Dark);
        assert_eq!(&drawn[1..4], b"PNG");
        assert_eq!(drawn, draw_chart(&chart(), Format::Png, Tone::Dark));
    }

    #[test]
    fn a_chart_has_the_size_that_is_asked_for() {
        for size in [[75, 60], [200, 70], [100, 100]] {
            let [width_mm, height_mm] = size.map(Some);
            let sized = Appearance { width_mm, height_mm, ..Appearance::default() };
            let png = draw_chart(&chart(), Format::Png, sized);
            let side = |at: usize| u32::from_be_bytes(png[at..at + 4].try_into().unwrap());
            assert_eq!([side(16), side(20)], size.map(|side| 16 * side));
        }
    }

    fn in_a_column() -> Appearance {
        Appearance { width_mm: Some(COLUMN_MM), ..Appearance::default() }
    }

    #[test]
    fn a_pdf_for_a_column_is_85_mm_wide_with_texts_of_7_points_or_more() {
        let pdf = draw_chart(&chart(), Format::Pdf, in_a_column());
        let text = String::from_utf8_lossy(&pdf);
        let number = |word: &str| word.parse::<f64>().unwrap();

        let (_, page) = text.split_once("/MediaBox [0 0 ").unwrap();
        let points = number(page.split(' ').next().unwrap());
        assert!((points * 25.4 / 72.0 - 85.0).abs() < 0.01, "{points}");

        let ending = |operator| text.lines().filter(move |line| line.ends_with(operator));
        let scale = number(ending(" cm").next().unwrap().split(' ').next().unwrap());
        let sizes = ending(" Tf").map(|line| scale * number(line.split(' ').nth(1).unwrap()));
        let least = sizes.reduce(f64::min).unwrap();
        assert!((7.0..8.0).contains(&least), "{least}");
        assert_eq!(text.matches("/FontFile2").count(), 2);
    }

    #[test]
    fn long_titles_are_wrapped_in_a_column_and_none_is_cut() {
        let long = |word: &str| [word; 12].join(" ");
        let [title, subtitle, across, up] = ["title", "subtitle", "across", "upwards"].map(long);
        let chart = Chart { title, subtitle, across, up, ..chart() };
        let svg = String::from_utf8(draw_chart(&chart, Format::Svg, in_a_column())).unwrap();

        for word in ["title", "subtitle", "across", "upwards"] {
            let counts = svg.lines().map(|line| line.split(' ').filter(|of| *of == word).count());
            assert_eq!(counts.clone().sum::<usize>(), 12, "{word}");
            assert!(counts.max() < Some(12), "{word}");
        }
    }

    #[test]
    fn a_chart_takes_another_title_and_other_names() {
        let draw = |title: &str| {
            let renamed = vec![("other".to_owned(), "Kubernetes".to_owned())];
            let chosen = Appearance { title: Some(title.to_owned()), renamed, ..in_a_column() };
            let ticks = ["other", "b", "c", "d", "e"].map(str::to_owned).to_vec();
            let chart = Chart { subtitle: "ten seeds".to_owned(), ticks, ..chart() };
            String::from_utf8(draw_chart(&chart, Format::Svg, chosen)).unwrap()
        };

        let has = |svg: String| {
            ["Answers", "Mine", "ten seeds", "other", "Kubernetes"].map(|text| svg.contains(text))
        };
        assert_eq!(has(draw("Mine")), [false, true, true, false, true]);
        assert_eq!(has(draw("")), [false, false, false, false, true]);
    }

    #[test]
    fn a_window_leaves_out_what_lies_beyond_it() {
        let dots = |window| {
            let svg = draw_chart(&Chart { window, ..chart() }, Format::Svg, Tone::Light);
            String::from_utf8(svg).unwrap().matches("<circle").count()
        };
        // One dot is in the legend.
        assert_eq!([dots(None), dots(Some([[2.5, 5.0], [0.0, 2.2]]))], [5, 2]);
    }

    #[test]
    fn a_chart_without_curves_or_with_one_value_is_drawn_all_the_same() {
        let text =
            String::from_utf8(draw_chart(&Chart::default(), Format::Svg, Tone::Light)).unwrap();
        assert!(text.contains("nothing to show"));
        let flat = ChartCurve {
            name: "flat".to_owned(),
            points: vec![[1.0, 5.0], [1.0, 5.0]],
            dots: false,
            ..ChartCurve::default()
        };
        assert_eq!(
            Chart { curves: vec![flat], ..Chart::default() }.bounds(),
            ((0.5, 1.5), (4.45, 5.55))
        );
    }
}
