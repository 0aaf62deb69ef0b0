//! The frame of a chart of candidates: two axes with a quiet grid, and dots that can be clicked.

use egui::{Align2, Painter, Pos2, Rect, Stroke, pos2, vec2};

use crate::theme::{Colors, Size, regular};

/// The least of `factors` times a power of ten that is not below a positive value.
pub fn round_up(value: f64, factors: &[f64]) -> f64 {
    let power = 10_f64.powf(value.log10().floor());
    let mut steps = factors.iter().map(|factor| factor * power);
    steps.find(|step| *step >= value * 0.999_999).unwrap_or(10.0 * power)
}

/// The range of an axis, and its ticks.
#[derive(Clone, Debug, PartialEq)]
pub struct Axis {
    low: f64,
    high: f64,
    is_logarithmic: bool,
    ticks: Vec<f64>,
}

impl Axis {
    /// From zero to a little above `highest`.
    pub fn linear(highest: f64) -> Axis {
        let highest = if highest > 0.0 { highest } else { 1.0 };
        let step = round_up(highest / 6.0, &[1.0, 2.0, 5.0]);
        let ticks = (0..=(highest / step) as u32).map(|tick| f64::from(tick) * step).collect();
        Axis { low: 0.0, high: highest * 1.04, is_logarithmic: false, ticks }
    }

    /// Around all positive values. Zero is drawn at its lower end.
    pub fn logarithmic(values: impl Iterator<Item = f64>) -> Axis {
        let positive = values.filter(|value| *value > 0.0 && value.is_finite());
        let range = positive.fold(None, |range: Option<(f64, f64)>, value| {
            Some(range.map_or((value, value), |(low, high)| (low.min(value), high.max(value))))
        });
        let (low, high) = range.map_or((0.01, 1.0), |(low, high)| (low / 1.6, high * 1.3));
        let factors: &[f64] = if high / low > 60.0 { &[1.0] } else { &[1.0, 2.0, 5.0] };
        let powers = (low.log10().floor() as i32..=high.log10().ceil() as i32)
            .map(|power| 10_f64.powi(power));
        let ticks = powers.flat_map(|power| factors.iter().map(move |factor| factor * power));
        let ticks = ticks.filter(|tick| (low..=high).contains(tick)).collect();
        Axis { low, high, is_logarithmic: true, ticks }
    }

    fn share(&self, value: f64) -> f32 {
        let value = value.clamp(self.low, self.high);
        let scaled = |value: f64| if self.is_logarithmic { value.ln() } else { value };
        ((scaled(value) - scaled(self.low)) / (scaled(self.high) - scaled(self.low))) as f32
    }
}

/// Two axes in a part of the screen.
pub struct Scatter {
    /// Where values are drawn.
    pub plot: Rect,
    across: Axis,
    up: Axis,
}

impl Scatter {
    /// Draws grid and ticks into `area`; each axis comes with the text of its values.
    pub fn draw(
        painter: &Painter,
        colors: &Colors,
        area: Rect,
        (across, across_text): (Axis, fn(f64) -> String),
        (up, up_text): (Axis, fn(f64) -> String),
    ) -> Scatter {
        let plot = Rect::from_min_max(area.min + vec2(54.0, 6.0), area.max - vec2(8.0, 20.0));
        let scatter = Scatter { plot, across, up };
        let font = regular(Size::Small);
        for tick in &scatter.up.ticks {
            let y = scatter.position([0.0, *tick]).y;
            painter.hline(plot.x_range(), y, Stroke::new(1.0, colors.line));
            painter.text(
                pos2(plot.left() - 8.0, y),
                Align2::RIGHT_CENTER,
                up_text(*tick),
                font.clone(),
                colors.weak,
            );
        }
        for tick in &scatter.across.ticks {
            let at = pos2(scatter.position([*tick, 0.0]).x, area.bottom());
            painter.text(at, Align2::CENTER_BOTTOM, across_text(*tick), font.clone(), colors.weak);
        }
        scatter
    }

    /// Where a point is drawn.
    pub fn position(&self, [across, up]: [f64; 2]) -> Pos2 {
        self.plot.left_bottom()
            + self.plot.size() * vec2(self.across.share(across), -self.up.share(up))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_are_round_and_zero_stays_on_a_logarithmic_axis() {
        assert_eq!(
            [0.3, 1.0, 41.0, 700.0].map(|value| round_up(value, &[1.0, 2.0, 5.0])),
            [0.5, 1.0, 50.0, 1_000.0]
        );
        assert_eq!(Axis::linear(900.0).ticks, [0.0, 200.0, 400.0, 600.0, 800.0]);
        let axis = Axis::logarithmic([0.0, 0.5, 300.0].into_iter());
        assert_eq!(axis.ticks, [1.0, 10.0, 100.0]);
        assert!(axis.share(0.0) == 0.0 && axis.share(0.5) > 0.0 && axis.share(300.0) < 1.0);
    }
}
