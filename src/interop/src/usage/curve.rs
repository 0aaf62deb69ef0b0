//! One quantity of a pod or a service over time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use hms_machine::statistics::average;

use crate::model::quantile;

/// The ms before its time over which a value is taken to be a mean, as of `rate(…[5m])`.
const RANGE: i64 = 300_000;
/// A value stands for a period that ended up to so many ms away, or up to one step.
const NEAR: i64 = 60_000;

/// Two measurements agree within this factor: metrics count probes too, and over another window.
pub(super) const AGREEMENT: f64 = 1.25;

/// Values by their time in ms since 1970.
pub(super) type Points = BTreeMap<i64, f64>;

#[derive(Clone, Debug)]
pub(super) struct Curve {
    /// At least one.
    pub(super) points: Points,
    /// The usual ms between two.
    step: i64,
    /// The most pods that it adds up at a time; 0 if it is no sum of pods.
    pub(super) pods: usize,
    /// The first file that has it.
    pub(super) file: String,
}

impl Curve {
    pub(super) fn new(points: Points, file: &str) -> Curve {
        let pairs = points.keys().zip(points.keys().skip(1));
        let mut steps = Vec::from_iter(pairs.map(|(time, next)| (next - time) as f64));
        Curve { step: quantile(&mut steps, 0.5) as i64, points, pods: 0, file: file.to_owned() }
    }

    /// The sum of one or more pods, which come and go, and may be measured at different instants.
    pub(super) fn sum(parts: &[Curve]) -> Curve {
        let step = parts.iter().map(|part| part.step).max().unwrap_or_default();
        let mut points = Points::new();
        let mut pods = 0;
        for &at in BTreeSet::from_iter(parts.iter().flat_map(|part| part.points.keys())) {
            if points.last_key_value().is_none_or(|(last, _)| at - last > step / 2) {
                let values = Vec::from_iter(parts.iter().filter_map(|part| part.at(at)));
                pods = pods.max(values.len());
                points.insert(at, values.iter().sum());
            }
        }
        Curve { pods, ..Curve::new(points, &parts[0].file) }
    }

    pub(super) fn mean(&self) -> f64 {
        average(self.points.values())
    }

    /// By how much the means of two curves differ at the times that both have; 0 without any.
    pub(super) fn distance(&self, other: &Curve) -> f64 {
        let differences = self.points.iter().filter_map(|(at, value)| Some(value - other.at(*at)?));
        differences.clone().sum::<f64>().abs() / differences.count().max(1) as f64
    }

    /// The first and the last time.
    pub(super) fn span(&self) -> RangeInclusive<i64> {
        let mut times = self.points.keys().copied();
        let first = times.next().unwrap_or_default();
        first..=times.next_back().unwrap_or(first)
    }

    /// The value of the step that has this time.
    pub(super) fn at(&self, at: i64) -> Option<f64> {
        // More than half a step, since scrapes are not punctual.
        self.nearest(at, self.step * 3 / 5)
    }

    fn nearest(&self, at: i64, within: i64) -> Option<f64> {
        let near = self.points.range(at - within..=at + within);
        near.min_by_key(|(time, _)| time.abs_diff(at)).map(|(_, value)| *value)
    }

    /// The mean over these periods; `None` if it covers none of them.
    pub(super) fn during(&self, periods: &[RangeInclusive<i64>]) -> Option<f64> {
        let mut values = Vec::new();
        for period in periods {
            let end = *period.end();
            // Earlier values include the time before the period, when a load test had not begun.
            let inside = self.points.range(end.min(period.start() + RANGE)..=end);
            let before = values.len();
            values.extend(inside.map(|(_, value)| *value));
            if values.len() == before {
                values.extend(self.nearest(end, self.step.max(NEAR)));
            }
        }
        (!values.is_empty()).then(|| average(values.iter()))
    }
}
