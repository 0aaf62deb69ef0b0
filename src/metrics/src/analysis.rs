//! Trend, correlation and seasonality of curves. Values that are not finite are left out.

use hms_machine::statistics::average;
use hms_machine::{Duration, Instant};

use crate::query::Curve;

/// Autocorrelation from which a curve counts as repeating. That of noise has a standard deviation
/// of 1/√n.
const REPEATS: f64 = 0.5;
/// Fewest points in which a period is looked for: [`REPEATS`] is then more than three of these
/// deviations.
const POINTS_MIN: usize = 40;

impl Curve {
    fn finite(&self) -> Vec<(Instant, f64)> {
        self.points.iter().copied().filter(|(_, value)| value.is_finite()).collect()
    }

    /// Change per second of the least-squares line; `None` with fewer than two points.
    pub fn trend(&self) -> Option<f64> {
        let pairs: Vec<_> =
            self.finite().into_iter().map(|(at, value)| (seconds(at), value)).collect();
        let [times, both, _] = products(&pairs);
        (times > 0.0).then(|| both / times)
    }

    /// Pearson's correlation at the times that both curves have, from −1 to 1; `None` with fewer
    /// than three, or if one is constant.
    pub fn correlation(&self, other: &Curve) -> Option<f64> {
        let others = other.finite();
        let pair = |(at, value)| {
            Some((value, others[others.binary_search_by_key(&at, |(at, _)| *at).ok()?].1))
        };
        let pairs: Vec<_> = self.finite().into_iter().filter_map(pair).collect();
        let [one, both, other] = products(&pairs);
        (pairs.len() >= 3 && one > 0.0 && other > 0.0)
            .then(|| (both / (one * other).sqrt()).clamp(-1.0, 1.0))
    }

    /// The time after which the curve repeats: without its trend, the lag with the highest
    /// autocorrelation after that has been negative. `None` unless it has 40 evenly spaced points
    /// and repeats at least three times.
    pub fn period(&self) -> Option<Duration> {
        let points = Some(self.finite()).filter(|points| points.len() >= POINTS_MIN)?;
        let step = points[1].0 - points[0].0;
        if points.windows(2).any(|pair| pair[1].0 - pair[0].0 != step) {
            return None;
        }
        let trend = self.trend()?;
        let mut rest: Vec<f64> =
            points.iter().map(|(at, value)| value - trend * seconds(*at)).collect();
        let mean = average(rest.iter());
        rest.iter_mut().for_each(|value| *value -= mean);
        let covariance =
            |lag: usize| rest.iter().zip(&rest[lag..]).map(|(one, other)| one * other).sum::<f64>();
        // What is left of a straight line is rounding, which may well repeat.
        if covariance(0) <= 1e-18 * points.iter().map(|(_, value)| value * value).sum::<f64>() {
            return None;
        }
        let lags = (1..=rest.len() / 3)
            .map(|lag| (lag, covariance(lag)))
            .skip_while(|(_, found)| *found >= 0.0);
        let (lag, best) = lags.max_by(|one, other| one.1.total_cmp(&other.1))?;
        (best >= REPEATS * covariance(0)).then(|| step * lag as u64)
    }
}

fn seconds(at: Instant) -> f64 {
    (at - Instant::ZERO).as_secs_f64()
}

/// Sums of x², xy and y² around the means. Values are taken relative to the first pair, so that a
/// constant gives exactly zero.
fn products(pairs: &[(f64, f64)]) -> [f64; 3] {
    let Some(first) = pairs.first() else { return [0.0; 3] };
    let shifted = || pairs.iter().map(|(x, y)| (x - first.0, y - first.1));
    let count = pairs.len() as f64;
    let mean = shifted().fold((0.0, 0.0), |sum, (x, y)| (sum.0 + x / count, sum.1 + y / count));
    shifted()
        .map(|(x, y)| (x - mean.0, y - mean.1))
        .fold([0.0; 3], |[xx, xy, yy], (x, y)| [xx + x * x, xy + x * y, yy + y * y])
}

#[cfg(test)]
mod tests {
    use hms_machine::{Purpose, Seed, Streams};

    use super::*;

    fn curve(value: impl Fn(f64) -> f64) -> Curve {
        let points = (0..300)
            .map(|step| (Instant::ZERO + Duration::from_secs(2 * step), value(2.0 * step as f64)))
            .collect();
        Curve { name: String::new(), labels: crate::Labels::default(), points }
    }

    fn noise(second: f64) -> f64 {
        Streams::new(Seed(1)).draw(Purpose::named("test/analysis"), 0, second as u64).uniform()
    }

    #[test]
    fn trend_and_period_are_found_under_noise_and_neither_noise_nor_a_line_has_a_period() {
        let rising =
            curve(|second| 0.5 * second + (second % 60.0 - 30.0).abs() + 5.0 * noise(second));
        assert!((rising.trend().unwrap() - 0.5).abs() < 0.005);
        assert_eq!(rising.period(), Some(Duration::from_secs(60)));
        assert_eq!(
            [curve(noise).period(), curve(|second| 0.1 * second).period(), curve(|_| 0.1).period()],
            [None; 3]
        );
    }

    #[test]
    fn correlation_uses_common_times_and_a_constant_has_none() {
        let mut opposite = curve(|second| 3.0 - 2.0 * noise(second));
        opposite.points.drain(..7);
        opposite.points[5].1 = f64::NAN;
        assert!((curve(noise).correlation(&opposite).unwrap() + 1.0).abs() < 1e-12);
        assert!(
            curve(noise).correlation(&curve(|second| noise(second + 1.0))).unwrap().abs() < 0.2
        );
        assert_eq!(curve(noise).correlation(&curve(|_| 0.1)), None);
    }
}
