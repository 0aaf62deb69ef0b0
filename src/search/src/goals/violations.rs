//! Which constraints a configuration misses, in words: by how much, and how firmly.

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::{Bootstrap, Interval};
use hms_evolve::run::Evaluation;
use hms_machine::Seed;
use hms_machine::format::four_digits_or_exponent;
use hms_machine::statistics::average;
use hms_study::trials::Measured;
use hms_trial::Observable;

use super::Goals;

impl Goals {
    /// Which constraints are violated, and by how much: as a share of the limit, or in the unit of
    /// the objective if the limit is 0 or relative to the baseline. Means have their 95 % BCa
    /// interval over the seeds of `measurements`; if it reaches below 0, the constraint may hold on other
    /// seeds. Empty if all constraints hold; if a trial failed, the text says so.
    pub fn missed(&self, evaluation: &Evaluation, measurements: &[Measured]) -> Vec<String> {
        if let Some(reason) = &evaluation.failure {
            return vec![format!("failed: {reason}")];
        }
        // NaN counts as a violation.
        let missed = evaluation
            .violations
            .iter()
            .enumerate()
            .filter(|(_, violation)| **violation > 0.0 || violation.is_nan());
        missed.map(|(place, violation)| self.miss(place, *violation, measurements)).collect()
    }

    fn miss(&self, place: usize, violation: f64, measurements: &[Measured]) -> String {
        let constraint = &self.constraints[place];
        let (scale, unit) = if constraint.base || constraint.limit == 0.0 {
            let is_rate = constraint.objective.observed() == Observable::TimeBetweenMistakes;
            let unit = if is_rate { "mistakes/s" } else { constraint.objective.unit.symbol() };
            (constraint.scale(), unit)
        } else {
            (100.0, "%")
        };
        let ends = self.interval(place, measurements).map_or_else(String::new, |found| {
            format!(
                "[{}, {}] ",
                four_digits_or_exponent(scale * found.low),
                four_digits_or_exponent(scale * found.high)
            )
        });
        format!(
            "`{}` missed by {} {ends}{unit}",
            constraint.text,
            four_digits_or_exponent(scale * violation)
        )
    }

    /// The interval of an average violation over measurements; `None` for probabilities, and for fewer
    /// than two measurements.
    fn interval(&self, place: usize, measurements: &[Measured]) -> Option<Interval> {
        let margins: Vec<f64> = measurements
            .iter()
            .filter_map(|measurement| self.margins(measurement).ok()?[place])
            .collect();
        if self.constraints[place].probability.is_some() || margins.len() < 2 {
            return None;
        }
        let statistic = |rows: &[usize]| average(rows.iter().map(|&row| margins[row]));
        let mut rng = Rng::new(Seed(0).derive("evolve/missed", place as u64), 0);
        Bootstrap { confidence: 0.95, resamples: 2000 }.interval(margins.len(), statistic, &mut rng)
    }
}
