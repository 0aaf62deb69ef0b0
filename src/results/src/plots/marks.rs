//! The marks of a curve between the ends of two axes. Files and the app both draw these, so that
//! they show the same.

use super::ChartCurve;

/// Rounding may put the least or greatest value this far beyond the end of its axis.
const SLACK: f64 = 1e-9;

/// How far along both axes a place is, from 0 to 1.
pub type Shares = [f64; 2];

/// The visible parts of a curve.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Marks {
    /// Intervals around a line, from left to right: across, the lower end and the upper end.
    pub bands: Vec<Vec<[f64; 3]>>,
    /// Intervals of single points.
    pub bars: Vec<Vec<Shares>>,
    /// The pieces of its line.
    pub lines: Vec<Vec<Shares>>,
    /// Its measurements, and points that have no neighbour to make a line with.
    pub dots: Vec<Shares>,
}

impl ChartCurve {
    /// Its marks on some axes. `shares` places a point, also beyond their ends.
    pub fn marks(&self, shares: &dyn Fn([f64; 2]) -> Shares) -> Marks {
        let mut marks = Marks::default();

        for ([_, y], ends) in self.points.iter().zip(&self.interval_across) {
            if y.is_finite() && is_finite(ends) {
                marks.bars.extend(visible_lines(&ends.map(|end| shares([end, *y]))));
            }
        }

        // A gap in the line is one in the band.
        let intervals = self.points.iter().zip(&self.interval);
        let intervals: Vec<_> = intervals.map(|([x, _], [low, high])| [*x, *low, *high]).collect();
        for part in intervals.split(|interval| !is_finite(interval)) {
            let bars = part.iter().map(|[x, low, high]| [shares([*x, *low]), shares([*x, *high])]);
            if self.dots || part.len() == 1 || !self.interval_across.is_empty() {
                marks.bars.extend(bars.flat_map(|bar| visible_lines(&bar)));
            } else {
                let columns: Vec<_> = bars.map(|[[x, low], [_, high]]| [x, low, high]).collect();
                marks.bands.extend(visible_bands(&columns));
            }
        }

        for part in self.points.split(|point| !is_finite(point)) {
            let placed: Vec<Shares> = part.iter().map(|point| shares(*point)).collect();
            if !self.dots {
                marks.lines.extend(visible_lines(&placed));
            }
            if self.dots || self.marked || part.len() == 1 {
                marks.dots.extend(placed.into_iter().filter(|dot| is_visible(dot)));
            }
        }
        marks
    }
}

fn is_finite(values: &[f64]) -> bool {
    values.iter().all(|value| value.is_finite())
}

/// Whether some shares all lie between the ends of their axes.
pub(super) fn is_visible(shares: &[f64]) -> bool {
    shares.iter().all(|share| (-SLACK..=1.0 + SLACK).contains(share))
}

fn visible_lines(line: &[Shares]) -> Vec<Vec<Shares>> {
    let line = with_crossings(line);
    let pieces = line.split(|point| !is_visible(point));
    pieces.filter(|piece| piece.len() > 1).map(<[_]>::to_vec).collect()
}

fn visible_bands(columns: &[[f64; 3]]) -> Vec<Vec<[f64; 3]>> {
    let columns = with_crossings(columns);
    let is_beyond =
        |[x, low, high]: &[f64; 3]| !is_visible(&[*x]) || *low > 1.0 + SLACK || *high < -SLACK;
    let cut = |column: &[f64; 3]| column.map(|share| share.clamp(0.0, 1.0));
    let pieces = columns.split(is_beyond).filter(|piece| piece.len() > 1);
    pieces.map(|piece| piece.iter().map(cut).collect()).collect()
}

/// A line with a further point wherever one of its shares passes 0 or 1.
fn with_crossings<const N: usize>(line: &[[f64; N]]) -> Vec<[f64; N]> {
    let mut points = Vec::from_iter(line.first().copied());
    for &[from, to] in line.array_windows() {
        if !(is_visible(&from) && is_visible(&to)) {
            let way = |axis: usize, edge: f64| (edge - from[axis]) / (to[axis] - from[axis]);
            let ways = (0..N).flat_map(|axis| [way(axis, 0.0), way(axis, 1.0)]);
            let mut ways: Vec<f64> = ways.filter(|way| *way > 0.0 && *way < 1.0).collect();
            ways.sort_by(f64::total_cmp);

            let at = |way| std::array::from_fn(|axis| from[axis] + way * (to[axis] - from[axis]));
            points.extend(ways.into_iter().map(at));
        }
        points.push(to);
    }
    points
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_and_its_band_end_where_they_leave_the_axes() {
        let curve = ChartCurve {
            points: vec![[-1.0, 0.5], [0.5, 0.5], [0.75, 1.5], [1.0, 0.5]],
            interval: vec![[0.25, 0.75], [0.25, 0.75], [1.25, 1.75], [f64::NAN; 2]],
            ..ChartCurve::default()
        };
        let marks = curve.marks(&|point| point);

        let [first, second] =
            [vec![[0.0, 0.5], [0.5, 0.5], [0.625, 1.0]], vec![[0.875, 1.0], [1.0, 0.5]]];
        assert_eq!(marks.lines, [first, second]);
        let band = [[0.0, 0.25, 0.75], [0.5, 0.25, 0.75], [0.5625, 0.5, 1.0], [0.6875, 1.0, 1.0]];
        assert_eq!(marks.bands, [band]);
    }

    #[test]
    fn the_interval_of_a_dot_beyond_the_axes_does_not_stand_at_their_edge() {
        let curve = ChartCurve {
            points: vec![[0.5, 0.5], [2.0, 0.5]],
            interval: vec![[0.25, 1.25]; 2],
            dots: true,
            ..ChartCurve::default()
        };

        let (bars, dots) = (vec![vec![[0.5, 0.25], [0.5, 1.0]]], vec![[0.5, 0.5]]);
        assert_eq!(curve.marks(&|point| point), Marks { bars, dots, ..Marks::default() });
    }
}
