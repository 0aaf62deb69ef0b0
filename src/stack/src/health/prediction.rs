//! Predicts when a resource will be used up, from the trend of its readings.
//!
//! The trend is a line through the last readings. Its slope is the median of the slopes of all
//! pairs (Theil 1950, Sen 1968), so that up to 29 % of outliers do not change it. First the rank
//! test of Mann (1945) and Kendall (1975), with Kendall's correction for ties, decides whether
//! there is a trend at all. The interval of the slope is Sen's (1968, §4). Contract: bounded
//! memory, `O(window²)` a question, no prediction for a flat, falling or too short series, and none
//! from values that are not finite.

use std::collections::VecDeque;

use hms_machine::statistics::median_of_sorted;
use hms_machine::{Duration, Instant};

use crate::tunables::{hours, mins, ms, parameters, secs};

parameters! {
    /// Parameters of the prediction of exhaustion.
    pub struct PredictionConfiguration("prediction") {
        enabled: bool = switch(true),
            "Predicts when memory, handles and disk space will be used up; off: only the present \
             use is compared with a limit.";
        window: u32 = integer(5, 64, 8),
            "Number of readings in which a trend is looked for. More: fewer false alarms, later \
             detection, CPU time that grows with the square.";
        confidence: f64 = real(1.0, 5.0, 2.0),
            "Number of standard errors by which a trend must differ from chance; 2 is about 1 \
             false trend in 44, in each direction. Higher: fewer false alarms, later detection.";
        horizon: Duration = duration(ms(1_000), hours(720), secs(60)),
            "A resource is reported if it will be used up within this time. Longer: finds slower \
             leaks, more false alarms by growth that does not last.";
        far: bool = switch(true),
            "Also looks for slow leaks, which are reported but not acted upon; off: a leak is \
             reported within `horizon` only.";
        far_every: u32 = integer(1, 1_000, 3),
            "Slow leaks are looked for in every n-th reading. Higher: finds slower leaks, later.";
        far_window: u32 = integer(5, 64, 12),
            "Number of these readings in which a slow trend is looked for.";
        far_confidence: f64 = real(1.0, 8.0, 4.0),
            "Number of standard errors by which a slow trend must differ from chance; 4 is about \
             1 false trend in 30,000. A window of 12 readings reaches at most 4.5.";
        far_horizon: Duration = duration(ms(1_000), hours(720), mins(15)),
            "A slow leak is reported if it will use the resource up within this time.";
    }
}

/// Looks for a trend in the last readings of one resource.
#[derive(Clone, Debug)]
pub struct Predictor {
    window: usize,
    confidence: f64,
    points: VecDeque<(Instant, f64)>,
    /// Mann and Kendall's S: pairs of readings that rise less pairs that fall.
    rank_sum: i64,
    /// The sum of [`variance_term`] over the groups of equal values.
    ties: i64,
}

/// A trend that is not chance.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Trend {
    /// Growth per second: the median of the slopes of all pairs.
    pub slope: f64,
    /// Lower end of the slope's interval.
    pub slope_low: f64,
    /// Upper end of the slope's interval.
    pub slope_high: f64,
    /// Where the line stands at the last reading.
    pub level: f64,
    /// The last reading's instant.
    pub at: Instant,
}

/// When a resource will be used up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Exhaustion {
    /// At the trend's slope.
    pub at: Instant,
    /// At the upper end of its interval.
    pub earliest: Instant,
    /// At the lower end; `None` if that is no growth.
    pub latest: Option<Instant>,
}

impl Predictor {
    /// A predictor without readings.
    pub fn new(configuration: &PredictionConfiguration) -> Self {
        let window = configuration.window.max(5) as usize;
        Predictor {
            window,
            confidence: configuration.confidence,
            points: VecDeque::with_capacity(window),
            rank_sum: 0,
            ties: 0,
        }
    }

    /// A predictor of slow trends without readings.
    pub fn far(configuration: &PredictionConfiguration) -> Self {
        let (window, confidence) = (configuration.far_window, configuration.far_confidence);
        Predictor::new(&PredictionConfiguration { window, confidence, ..*configuration })
    }

    /// Takes a reading. One that is not finite, or is older than the last one, is left out.
    pub fn observe(&mut self, value: f64, at: Instant) {
        if !value.is_finite() || self.points.back().is_some_and(|(last, _)| *last > at) {
            return;
        }
        let is_full = self.points.len() == self.window;
        // Most resources stay as they are, most of the time.
        let stays = is_full && self.is_flat() && self.points[0].1 == value;
        if is_full
            && let Some((_, oldest)) = self.points.pop_front()
            && !stays
        {
            let (rises, ties) = self.pairs_with(oldest);
            (self.rank_sum, self.ties) = (self.rank_sum + rises, self.ties - ties);
        }
        if !stays {
            let (rises, ties) = self.pairs_with(value);
            (self.rank_sum, self.ties) = (self.rank_sum + rises, self.ties + ties);
        }
        self.points.push_back((at, value));
    }

    /// What a value adds to the rank sum and to the ties if it follows the readings.
    fn pairs_with(&self, value: f64) -> (i64, i64) {
        let (mut below, mut above) = (0, 0);
        self.points.iter().for_each(|(_, known)| {
            below += i64::from(*known < value);
            above += i64::from(*known > value);
        });
        let equal = self.points.len() as i64 - below - above;
        (below - above, variance_term(equal + 1) - variance_term(equal))
    }

    fn is_flat(&self) -> bool {
        self.ties == variance_term(self.points.len() as i64)
    }

    /// The trend of the last readings, rising or falling, if there is one.
    pub fn trend(&self) -> Option<Trend> {
        let (last, _) = *self.points.back()?;
        if self.points.len() < 5 || self.is_flat() {
            return None;
        }
        // Of S where there is no trend, corrected for ties (Kendall 1975, eq. 4.9 squared).
        let deviation =
            ((variance_term(self.points.len() as i64) - self.ties) as f64 / 18.0).sqrt();
        if (self.rank_sum.abs() - 1) as f64 / deviation < self.confidence {
            return None;
        }
        self.fit(last, deviation)
    }

    /// The line through the readings; `deviation` is that of the rank sum.
    #[cold]
    fn fit(&self, last: Instant, deviation: f64) -> Option<Trend> {
        // Seconds before the last reading: small numbers, whatever the time of the run.
        let points: Vec<(f64, f64)> = self
            .points
            .iter()
            .map(|(at, value)| (-last.saturating_since(*at).as_secs_f64(), *value))
            .collect();
        let mut slopes: Vec<f64> = pairs(&points)
            .filter(|((x, _), (y, _))| y > x)
            .map(|((x, a), (y, b))| (b - a) / (y - x))
            .collect();
        slopes.sort_unstable_by(f64::total_cmp);
        let count = slopes.len();
        if count == 0 {
            return None;
        }
        // Sen's interval: the pairs' slopes by rank, as far from the middle as the rank statistic
        // may be by chance.
        let reach = self.confidence * deviation;
        let low = ((count as f64 - reach) / 2.0).max(0.0) as usize;
        let high = (((count as f64 + reach) / 2.0) as usize).min(count - 1);
        let slope = median_of_sorted(&slopes);
        let mut levels: Vec<f64> = points.iter().map(|(x, value)| value - slope * x).collect();
        levels.sort_unstable_by(f64::total_cmp);
        let level = median_of_sorted(&levels);
        Some(Trend {
            slope,
            slope_low: slopes[low.min(count - 1)],
            slope_high: slopes[high],
            level,
            at: last,
        })
    }

    /// When the resource reaches `limit` if it goes on growing as it does; `None` if it does not
    /// grow.
    pub fn exhaustion(&self, limit: f64) -> Option<Exhaustion> {
        let trend = self.trend().filter(|trend| trend.slope > 0.0)?;
        let left = (limit - trend.level).max(0.0);
        let reached = |slope: f64| trend.at.saturating_add(Duration::from_secs_f64(left / slope));
        Some(Exhaustion {
            at: reached(trend.slope),
            earliest: reached(trend.slope_high.max(trend.slope)),
            latest: (trend.slope_low > 0.0).then(|| reached(trend.slope_low)),
        })
    }
}

fn pairs(points: &[(f64, f64)]) -> impl Iterator<Item = ((f64, f64), (f64, f64))> + '_ {
    points
        .iter()
        .enumerate()
        .flat_map(|(index, first)| points[index + 1..].iter().map(|second| (*first, *second)))
}

/// 18 times the variance of the rank sum of so many distinct values.
fn variance_term(count: i64) -> i64 {
    count * (count - 1) * (2 * count + 5)
}

#[cfg(test)]
mod tests {
    use hms_machine::{Purpose, Seed, Streams};
    use proptest::prelude::*;

    use super::*;

    const STEP: u64 = 200_000_000;

    fn at(step: u64) -> Instant {
        Instant::from_nanos(1_000_000_000_000 + step * STEP)
    }

    fn predictor(window: u32) -> Predictor {
        Predictor::new(&PredictionConfiguration { window, ..PredictionConfiguration::default() })
    }

    fn fed(window: u32, values: impl IntoIterator<Item = f64>) -> Predictor {
        let mut predictor = predictor(window);
        for (step, value) in values.into_iter().enumerate() {
            predictor.observe(value, at(step as u64));
        }
        predictor
    }

    #[test]
    fn a_straight_line_is_followed_to_its_end() {
        let predictor = fed(8, (0..8).map(|step| 0.2 + 0.01 * f64::from(step)));
        let exhaustion = predictor.exhaustion(1.0).unwrap();
        // 0.73 are left at 0.05 a second: 14.6 s after the last reading.
        let left = exhaustion.at.saturating_since(at(7)).as_secs_f64();
        assert!((left - 14.6).abs() < 1e-6, "{left}");
        assert!(
            exhaustion.earliest <= exhaustion.at && exhaustion.latest.unwrap() >= exhaustion.at
        );
    }

    #[test]
    fn flat_falling_short_and_strange_series_have_no_exhaustion() {
        let series: [&[f64]; 5] = [
            &[0.5; 8],
            &[0.9, 0.8, 0.7, 0.6, 0.5, 0.4, 0.3, 0.2],
            &[0.1, 0.2, 0.3, 0.4],
            &[0.5, 0.5, 0.5, 0.9, 0.5, 0.5, 0.5, 0.5],
            &[f64::NAN, f64::INFINITY, f64::NEG_INFINITY, f64::NAN, f64::NAN, f64::NAN],
        ];
        for values in series {
            assert_eq!(fed(8, values.iter().copied()).exhaustion(1.0), None, "{values:?}");
        }
    }

    #[test]
    fn what_is_used_up_already_is_used_up_now() {
        let predictor = fed(8, (0..8).map(|step| 1.0 + 0.1 * f64::from(step)));
        assert_eq!(predictor.exhaustion(1.0).unwrap().at, at(7));
    }

    #[test]
    fn two_wild_points_of_eight_do_not_move_the_slope_much() {
        let values = [0.10, 0.11, 0.9, 0.13, 0.14, 0.15, 0.0, 0.17, 0.18, 0.19, 0.20, 0.21];
        let trend = fed(12, values).trend().unwrap();
        assert!((trend.slope - 0.05).abs() < 0.01, "{trend:?}");
    }

    #[test]
    fn a_leak_that_begins_in_a_flat_window_is_found_at_its_fourth_reading() {
        let values =
            (0..20).map(|step| if step < 10 { 0.4 } else { 0.4 + 0.01 * f64::from(step - 9) });
        let mut predictor = predictor(8);
        let found = values.enumerate().find_map(|(step, value)| {
            predictor.observe(value, at(step as u64));
            predictor.exhaustion(1.0).map(|_| step)
        });
        assert_eq!(found, Some(12), "readings 10, 11 and 12 have grown");
    }

    #[test]
    fn a_flat_noisy_series_is_rarely_taken_for_a_trend() {
        let streams = Streams::new(Seed(11));
        let mut predictor = predictor(8);
        let trends = (0..20_000).filter(|step| {
            let mut draw = streams.draw(Purpose::named("test/prediction"), 0, *step);
            predictor.observe(0.5 + 0.01 * draw.uniform(), at(*step));
            predictor.trend().is_some()
        });
        // 1 in 44 in both directions would be 910; the normal approximation is on the careful side
        // for eight points.
        let trends = trends.count();
        assert!((400..=910).contains(&trends), "{trends}");
    }

    proptest! {
        #[test]
        fn a_noisy_ramp_is_predicted_within_a_fifth_of_the_time_that_is_left(
            start in 0.0f64..0.4, per_step in 0.002f64..0.01, seed in 0u64..1_000,
        ) {
            let streams = Streams::new(Seed(seed));
            // Noise of up to half a step's growth to either side.
            let predictor = fed(16, (0..16).map(|step| {
                let noise = streams.draw(Purpose::named("test/prediction"), 1, step).uniform() - 0.5;
                start + per_step * (step as f64 + noise)
            }));
            let truth = (1.0 - start) / per_step - 15.0;
            let left = predictor.exhaustion(1.0).unwrap().at.saturating_since(at(15)).as_secs_f64() / 0.2;
            prop_assert!((left - truth).abs() <= 0.2 * truth, "{left} steps, in truth {truth}");
        }

        #[test]
        fn the_prediction_does_not_depend_on_unit_or_time_of_start(start in 0u64..1_000_000, scale in 0.1f64..1e9) {
            let mut shifted = predictor(8);
            for step in 0..8 {
                shifted.observe(scale * step as f64, at(start + step));
            }
            let left = shifted.exhaustion(scale * 27.0).unwrap().at.saturating_since(at(start + 7)).as_secs_f64();
            prop_assert!((left - 4.0).abs() < 1e-6, "{left}");
        }
    }
}
