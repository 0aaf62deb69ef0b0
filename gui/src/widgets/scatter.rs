//! The frame of every chart: two axes with a quiet grid, as far as the user has zoomed in.

use egui::{Align2, Pos2, Rect, Response, Sense, Stroke, Ui, pos2, vec2};
use hms_results::plots::Shares;

use super::zoom::Zoom;
use crate::theme::{Colors, Size, regular};

/// With more names on an axis, some are left out. Fewer are broken into lines.
const WRAPPED_MAX: usize = 12;

/// The least of `factors` times a power of ten that is not below a positive value.
pub fn round_up(value: f64, factors: &[f64]) -> f64 {
    let power = 10_f64.powf(value.log10().floor());
    let mut steps = factors.iter().map(|factor| factor * power);
    steps.find(|step| *step >= value * 0.999_999).unwrap_or(10.0 * power)
}

/// The least of 1, 2 and 5 times a power of ten that is not below a value.
pub fn round_step(least: f64) -> f64 {
    round_up(least.max(1e-12), &[1.0, 2.0, 5.0])
}

/// The range of an axis, and its ticks.
#[derive(Clone, Debug, PartialEq)]
pub struct Axis {
    low: f64,
    high: f64,
    scale: Scale,
    ticks: Vec<f64>,
    /// The least value above 0, where the axis would begin if it were logarithmic.
    least: Option<f64>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Scale {
    Linear,
    Logarithmic,
    /// Whole numbers that stand for something, and keep their ticks.
    Positions,
}

impl Axis {
    /// From zero to a little above `highest`.
    pub fn linear(highest: f64) -> Axis {
        Axis::between(0.0, if highest > 0.0 { highest } else { 1.0 })
    }

    /// From `low` to a little above `high`, which must be greater.
    pub fn between(low: f64, high: f64) -> Axis {
        Axis { high: high + 0.02 * (high - low), ..Axis::exactly([low, high], false) }
    }

    /// From one end to the other.
    fn exactly([low, high]: [f64; 2], is_logarithmic: bool) -> Axis {
        let ticks = if is_logarithmic && high > 4.0 * low {
            let factors: &[f64] = if high / low > 60.0 { &[1.0] } else { &[1.0, 2.0, 5.0] };
            let powers = (low.log10().floor() as i32..=high.log10().ceil() as i32)
                .map(|power| 10_f64.powi(power));
            let ticks = powers.flat_map(|power| factors.iter().map(move |factor| factor * power));
            ticks.filter(|tick| (low..=high).contains(tick)).collect()
        } else {
            let step = round_step((high - low) / 6.0);
            ((low / step).ceil() as i64..=(high / step).floor() as i64)
                .map(|at| at as f64 * step)
                .collect()
        };
        let scale = if is_logarithmic { Scale::Logarithmic } else { Scale::Linear };
        Axis { low, high, scale, ticks, least: None }
    }

    /// So many positions from 0, each with a tick.
    pub fn positions(count: usize) -> Axis {
        let ticks = (0..count).map(|position| position as f64).collect();
        Axis { low: -0.4, high: count as f64 - 0.6, scale: Scale::Positions, ticks, least: None }
    }

    /// So many positions from 0, with room for a whole tile around each.
    pub fn tiles(count: usize) -> Axis {
        Axis { low: -0.5, high: count as f64 - 0.5, ..Axis::positions(count) }
    }

    /// The same for these values, of which the least decides where a logarithmic form begins.
    pub fn of(self, values: impl Iterator<Item = f64>) -> Axis {
        Axis { least: values.filter(|value| *value > 0.0).reduce(f64::min), ..self }
    }

    /// The scale that tells the `main` values apart, with room for the `others` that are near.
    pub fn around(main: impl Iterator<Item = f64>, others: impl Iterator<Item = f64>) -> Axis {
        let main: Vec<f64> = main.filter(|value| value.is_finite()).collect();
        let high = main.iter().copied().fold(0.0, f64::max);
        let low = main.iter().copied().filter(|value| *value > 0.0).fold(high, f64::min);
        if high > 20.0 * low {
            Axis::logarithmic(main.into_iter().chain([2.0 * high]))
        } else if low > 0.9 * high && low < 0.999_999 * high && !main.contains(&0.0) {
            Axis::between(2.0 * low - high, 2.0 * high - low)
        } else {
            let limit = if high > 0.0 { 1.7 * high } else { f64::MAX };
            Axis::linear(others.fold(1.15 * high, f64::max).min(limit))
        }
    }

    /// Around all positive values. Zero is drawn at its lower end.
    pub fn logarithmic(values: impl Iterator<Item = f64>) -> Axis {
        let positive = values.filter(|value| *value > 0.0 && value.is_finite());
        let range = positive.fold(None, |range: Option<(f64, f64)>, value| {
            Some(range.map_or((value, value), |(low, high)| (low.min(value), high.max(value))))
        });
        let (low, high) = range.map_or((0.01, 1.0), |(low, high)| (low / 1.6, high * 1.3));
        Axis::exactly([low, high], true)
    }

    /// Whether equal distances are equal ratios; `None` if it has only positions.
    pub fn is_logarithmic(&self) -> Option<bool> {
        (self.scale != Scale::Positions).then_some(self.scale == Scale::Logarithmic)
    }

    /// Its ends.
    pub fn ends(&self) -> [f64; 2] {
        [self.low, self.high]
    }

    /// The same with the other scale, or between other ends.
    fn zoomed(mut self, is_flipped: bool, ends: Option<[f64; 2]>) -> Axis {
        match (self.scale, is_flipped) {
            (Scale::Logarithmic, true) => self = Axis::linear(self.high),
            (Scale::Linear, true) if self.high > 0.0 => {
                let usual = if self.low > 0.0 { self.low } else { self.high / 100.0 };
                let least = self.least.map_or(usual, |least| least / 1.3);
                self = Axis::exactly([least.min(self.high / 1.1), self.high], true);
            }
            _ => {}
        }

        let Some([low, high]) = ends else { return self };
        if self.scale == Scale::Positions {
            self.ticks.retain(|tick| (low..=high).contains(tick));
            return Axis { low, high, ..self };
        }
        Axis::exactly([low, high], self.scale == Scale::Logarithmic && low > 0.0)
    }

    /// How far along a value is: below 0 or above 1 beyond the ends.
    fn share(&self, value: f64) -> f64 {
        match self.scale {
            Scale::Logarithmic if value <= 0.0 => 0.0,
            Scale::Logarithmic => (value / self.low).ln() / (self.high / self.low).ln(),
            Scale::Linear | Scale::Positions => (value - self.low) / (self.high - self.low),
        }
    }

    /// The value that is so far along.
    pub fn at(&self, share: f64) -> f64 {
        match self.scale {
            Scale::Logarithmic => self.low * (self.high / self.low).powf(share),
            Scale::Linear | Scale::Positions => self.low + share * (self.high - self.low),
        }
    }
}

/// Two axes in a part of the screen.
pub struct Scatter {
    /// Where values are drawn.
    pub plot: Rect,
    /// Of the whole chart.
    pub response: Response,
    /// Across and up, as they are shown.
    pub axes: [Axis; 2],
    /// What the user has done to them.
    pub zoom: Zoom,
}

impl Scatter {
    /// Draws grid and ticks into the rest of `ui`; each axis comes with the text of its values.
    pub fn draw(
        ui: &Ui,
        (across, across_text): (Axis, &dyn Fn(f64) -> String),
        (up, up_text): (Axis, &dyn Fn(f64) -> String),
    ) -> Scatter {
        let id = ui.make_persistent_id("chart");
        let zoom = Zoom::of(ui, id);
        let ends = |axis: usize| zoom.window.map(|window| window[axis]);
        let (across, up) =
            (across.zoomed(zoom.is_flipped[0], ends(0)), up.zoomed(zoom.is_flipped[1], ends(1)));

        let (painter, color, font) = (ui.painter(), Colors::of(ui).weak, regular(Size::Small));
        let area = ui.available_rect_before_wrap();
        let width = |text| painter.layout_no_wrap(text, font.clone(), color).size().x;
        let left = up.ticks.iter().map(|tick| width(up_text(*tick))).fold(20.0, f32::max) + 10.0;

        let room = (area.width() - left - 12.0).max(1.0);
        let needed: f32 = across.ticks.iter().map(|at| width(across_text(*at)) + 20.0).sum();
        let wraps = across.scale == Scale::Positions
            && across.ticks.len() <= WRAPPED_MAX
            && room > 60.0 * across.ticks.len() as f32;
        let (every, wrap) = if wraps {
            (1, room / across.ticks.len() as f32 - 8.0)
        } else {
            ((needed / room) as usize + 1, f32::INFINITY)
        };
        let label =
            |tick: &f64| (*tick, painter.layout(across_text(*tick), font.clone(), color, wrap));
        let labels = Vec::from_iter(across.ticks.iter().step_by(every).map(label));
        let foot = labels.iter().map(|(_, label)| label.size().y).fold(14.0, f32::max) + 8.0;

        let plot = Rect::from_min_max(area.min + vec2(left, 8.0), area.max - vec2(12.0, foot));
        let response = ui.interact(area, id, Sense::click_and_drag());
        let scatter = Scatter { plot, response, axes: [across, up], zoom };

        let ticks = &scatter.axes[1].ticks;
        for tick in
            ticks.iter().step_by((14.0 * ticks.len() as f32 / plot.height().max(1.0)) as usize + 1)
        {
            let y = scatter.position([0.0, *tick]).y;
            painter.hline(plot.x_range(), y, Stroke::new(1.0, Colors::of(ui).line));
            let end = pos2(plot.left() - 8.0, y);
            painter.text(end, Align2::RIGHT_CENTER, up_text(*tick), font.clone(), color);
        }
        for (tick, label) in labels {
            let left = scatter.position([tick, 0.0]).x - label.size().x / 2.0;
            painter.galley(pos2(left, plot.bottom() + 8.0), label, color);
        }
        scatter
    }

    /// Keeps what `ui` draws from now on within the axes, if the user has zoomed in.
    pub fn clip(&self, ui: &mut Ui) {
        if self.zoom.window.is_some() {
            ui.shrink_clip_rect(self.plot.expand(2.0));
        }
    }

    /// How far along both axes a place is.
    pub fn shares_at(&self, place: Pos2) -> [f64; 2] {
        let way = (place - self.plot.left_bottom()) / self.plot.size();
        [way.x, -way.y].map(f64::from)
    }

    /// The value on the horizontal axis at a place.
    pub fn across_at(&self, place: Pos2) -> f64 {
        self.axes[0].at(self.shares_at(place)[0])
    }

    /// Where the points of a line are drawn.
    pub fn line(&self, points: &[[f64; 2]]) -> Vec<Pos2> {
        points.iter().filter(|[_, up]| up.is_finite()).map(|point| self.position(*point)).collect()
    }

    /// Of some points, each with what it stands for, the one that is drawn nearest to a place.
    pub fn nearest<T>(
        &self,
        place: Pos2,
        points: impl Iterator<Item = ([f64; 2], T)>,
    ) -> Option<([f64; 2], T)> {
        let drawn = points.filter(|([_, up], _)| up.is_finite());
        drawn.min_by_key(|(point, _)| self.position(*point).distance_sq(place) as u64)
    }

    /// Where a point is drawn. One beyond an axis stands at its end, unless the user has zoomed in.
    pub fn position(&self, point: [f64; 2]) -> Pos2 {
        let beyond = if self.zoom.window.is_some() { 1e3 } else { 0.0 };
        self.place(self.shares(point).map(|share| share.clamp(-beyond, 1.0 + beyond)))
    }

    /// How far along both axes a point is, also beyond their ends.
    pub fn shares(&self, point: [f64; 2]) -> Shares {
        [0, 1].map(|axis| self.axes[axis].share(point[axis]))
    }

    /// The place that is so far along both axes.
    pub fn place(&self, [across, up]: Shares) -> Pos2 {
        self.plot.left_bottom() + self.plot.size() * vec2(across as f32, -up as f32)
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

    #[test]
    fn an_axis_takes_the_other_scale_and_other_ends() {
        let axis = Axis::linear(8_000.0).of([0.0, 4.0, 8_000.0].into_iter());
        assert_eq!(axis.clone().zoomed(true, None).ticks, [10.0, 100.0, 1_000.0]);

        let part = axis.zoomed(false, Some([100.0, 130.0]));
        assert_eq!((part.ticks[1], part.at(0.5), part.share(160.0)), (105.0, 115.0, 2.0));
        assert_eq!(Axis::positions(5).zoomed(true, Some([0.5, 2.5])).ticks, [1.0, 2.0]);
    }
}
