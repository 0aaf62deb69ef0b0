//! Mean and variance of values that are seen once (Welford, Technometrics 4, 1962).

use super::{Estimate, errors};

/// Running figures of a sample.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Moments {
    count: usize,
    mean: f64,
    squares: f64,
    range: Option<(f64, f64)>,
}

impl Moments {
    /// The figures of these values.
    pub fn of(values: &[f64]) -> Moments {
        let mut moments = Moments::default();
        values.iter().for_each(|value| moments.add(*value));
        moments
    }

    /// Counts a value.
    #[inline]
    pub fn add(&mut self, value: f64) {
        self.count += 1;
        let apart = value - self.mean;
        self.mean += apart / self.count as f64;
        self.squares += apart * (value - self.mean);
        self.range = Some(
            self.range.map_or((value, value), |(least, most)| (least.min(value), most.max(value))),
        );
    }

    /// How many values.
    pub fn count(&self) -> usize {
        self.count
    }

    /// The least and the greatest value.
    pub fn range(&self) -> Option<(f64, f64)> {
        self.range
    }

    /// The sum of the squared distances from the mean.
    pub fn squares(&self) -> f64 {
        self.squares
    }

    /// The standard deviation of the sample; `None` with fewer than two values.
    pub fn deviation(&self) -> Option<f64> {
        (self.count > 1).then(|| (self.squares / (self.count - 1) as f64).sqrt())
    }

    /// The mean in standard deviations: of paired differences, Cohen's d_z. `None` if the values do
    /// not vary.
    pub fn effect_size(&self) -> Option<f64> {
        self.deviation().filter(|deviation| *deviation > 0.0).map(|deviation| self.mean / deviation)
    }

    /// The mean with its t interval; `None` without values.
    pub fn estimate(&self, confidence: f64) -> Option<Estimate> {
        let half_width = self.deviation().map(|deviation| {
            errors(confidence, self.count - 1) * deviation / (self.count as f64).sqrt()
        });
        (self.count > 0).then_some(Estimate {
            mean: self.mean,
            half_width,
            count: self.count,
            ..Estimate::default()
        })
    }
}
