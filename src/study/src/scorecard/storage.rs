//! Figures that need months and no cluster: a node's history and store, as the stack configures
//! them, are filled with made-up values.
//!
//! One value an hour is enough for this, because that is the resolution in which both keep old
//! data.

use std::borrow::Cow;

use cpu_time::ThreadTime;
use hms_machine::{Duration, Instant, Purpose, Seed, Streams};
use hms_metrics::{Collector, Query, Registry, Store};
use hms_stack::Configuration;
use hms_stack::metrics::{HistoryConfiguration, MetricsConfiguration, Series};

use super::figures::Names;
use super::{Row, SetBy, pass};
use crate::pooling::interval_of_cases;
use crate::verdict::{Target, judge};

const VALUES: Purpose = Purpose::named("scorecard/stored-values");
/// Counters, gauges and histograms of the store: together about as many series as a node has.
const EACH: usize = 10;
/// Days for which the store is filled.
const DAYS: u64 = 90;
/// Each is asked at [`ROUNDS`] times: it takes 381 quick results to show 99 %.
const QUERIES: [&str; 5] = [
    "sum(increase(calls_total[90d]))",
    "topk(3, rate(calls_total[1d] offset 30d))",
    "avg(avg_over_time(load[7d]))",
    "quantile_over_time(0.99, load{series=\"0\"}[90d])",
    "histogram_quantile(0.99, sum(rate(latency_seconds[1d])))",
];
const ROUNDS: u64 = 80;

fn hour(number: u64) -> Instant {
    Instant::ZERO + Duration::from_secs(3_600 * number)
}

/// The rows for a configuration. Those of metrics do not depend on their switch.
pub(super) fn rows(stack: &Configuration) -> Vec<Row> {
    let filled = Filled::new(&stack.metrics);
    let quick = filled.quick_share();
    let asked = (ROUNDS * QUERIES.len() as u64) as f64;
    let row = |id, names: Names, target: Target, unit, value: f64, interval: Option<(f64, f64)>| {
        let (low, high) = interval.unwrap_or((value, value));
        let verdict = judge(value, Some((low, high)), target, 1).verdict;
        Row {
            id,
            set_by: SetBy::Design,
            criterion: Cow::Borrowed(names.criterion),
            label: Cow::Borrowed(names.label),
            target: target.text(unit),
            value: Some(value),
            low: Some(low),
            high: Some(high),
            pass: pass(verdict),
            verdict: Some(verdict),
            seeds_needed: None,
            blocked: None,
            lower_bound: None,
            left_out: None,
            is_replaced: false,
            objective: None,
            missed_seeds: Vec::new(),
        }
    };
    let history = history_days(&stack.history);
    let error = Target::AtMost(MetricsConfiguration::default().error);
    let interval = Some(interval_of_cases(quick, asked));
    vec![
        row(
            "HM-S4",
            Names {
                criterion: "made-up data: of 30 days of readings, still in the history",
                label: "synthetic data: days of health history retained, of 30",
            },
            Target::AtLeast(30.0),
            " d",
            history,
            None,
        ),
        row(
            "PM-S2",
            Names {
                criterion: "made-up data: queries of 30 series over 90 days within 100 ms",
                label: "synthetic data: queries of 30 series over 90 days within 100 ms",
            },
            Target::AtLeast(0.99),
            "",
            quick,
            interval,
        ),
        row(
            "PM-S3",
            Names {
                criterion: "made-up data: of 90 days of metrics, still in the store",
                label: "synthetic data: days of metrics retained, of 90",
            },
            Target::AtLeast(90.0),
            " d",
            filled.days(),
            None,
        ),
        row(
            "PM-S4",
            Names {
                criterion: "made-up data: relative error of counts, means and quantiles, largest",
                label: "synthetic data: relative error of counts, means and quantiles, maximum",
            },
            error,
            "",
            filled.error(),
            None,
        ),
    ]
}

fn history_days(configuration: &HistoryConfiguration) -> f64 {
    let mut series = Series::new(configuration.retention());
    if configuration.enabled {
        (0..30 * 24).for_each(|number| series.record(1.0, hour(number)));
    }
    series.summary(Instant::ZERO, Instant::MAX).map_or(0.0, |all| f64::from(all.count) / 24.0)
}

/// A store, and the value that its series got in each hour.
struct Filled {
    store: Store,
    values: Vec<f64>,
}

impl Filled {
    fn new(configuration: &MetricsConfiguration) -> Filled {
        let mut store =
            Store::new(configuration.store()).expect("the settings of a node are valid");
        let mut registry = Registry::new(EACH, configuration.precision());
        let mut collector = Collector::new(3 * EACH);
        let mut register = |labels: &[(&str, &str)]| -> Result<_, hms_metrics::RegistryError> {
            Ok((
                registry.counter("calls_total", labels)?,
                registry.gauge("load", labels)?,
                registry.histogram("latency_seconds", labels)?,
            ))
        };
        let ids: Vec<_> = (0..EACH)
            .map(|series| {
                register(&[("series", &series.to_string())]).expect("the names are valid")
            })
            .collect();
        // From 10 to 10,000, with a long tail.
        let value =
            |number| 10.0 / (1.001 - Streams::new(Seed(1)).draw(VALUES, 0, number).uniform());
        let values: Vec<f64> = (0..DAYS * 24).map(value).collect();
        for (number, value) in (1..).zip(&values) {
            for (counter, gauge, histogram) in &ids {
                registry.add(*counter, *value as u64);
                registry.set(*gauge, *value);
                registry.record(*histogram, *value);
            }
            collector.collect(&mut registry, &mut store, hour(number));
        }
        Filled { store, values }
    }

    /// The first number of a result; zero if there is none.
    fn ask(&self, text: &str, hours_ago: u64) -> f64 {
        let result =
            Query::parse(text).and_then(|query| query.at(&self.store, hour(DAYS * 24 - hours_ago)));
        result.expect("the query fits the store").first().map_or(0.0, |sample| sample.value)
    }

    fn days(&self) -> f64 {
        self.ask("min(count_over_time(load[90d]))", 0) / 24.0
    }

    /// By the processor time of the thread, so that a busy machine does not change it.
    fn quick_share(&self) -> f64 {
        let is_quick = |text: &str, round| {
            let began = ThreadTime::now();
            std::hint::black_box(self.ask(text, round));
            began.elapsed().as_millis() < 100
        };
        let results: Vec<bool> =
            (0..ROUNDS).flat_map(|round| QUERIES.map(|text| is_quick(text, round))).collect();
        results.iter().filter(|quick| **quick).count() as f64 / results.len() as f64
    }

    /// Against the values themselves, over the later half of the time for which they are kept.
    fn error(&self) -> f64 {
        let hours = ((self.store.settings().hours.as_secs_f64() / 3_600.0) as usize)
            .min(self.values.len())
            / 2;
        let mut values = self.values[self.values.len() - hours..].to_vec();
        values.sort_by(f64::total_cmp);
        let mut exact = vec![(
            format!("increase(calls_total[{hours}h])"),
            values.iter().map(|value| value.floor()).sum::<f64>(),
        )];
        for name in ["load", "latency_seconds"] {
            exact.push((
                format!("avg_over_time({name}[{hours}h])"),
                values.iter().sum::<f64>() / hours as f64,
            ));
            for percent in [10, 50, 90, 99] {
                exact.push((
                    format!("quantile_over_time(0.{percent}, {name}[{hours}h])"),
                    values[(hours * percent).div_ceil(100) - 1],
                ));
            }
        }
        exact
            .iter()
            .map(|(text, exact)| (self.ask(text, 0) / exact - 1.0).abs())
            .fold(0.0, f64::max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_keeps_its_data_and_a_week_of_retention_misses_the_targets_for_that_alone() {
        let passes =
            |stack: &Configuration| rows(stack).iter().map(|row| row.pass).collect::<Vec<_>>();
        let mut stack = Configuration::default();
        assert_eq!(passes(&stack), [Some(true); 4]);
        (stack.history.hours, stack.metrics.retention) = (7 * 24, hour(7 * 24) - Instant::ZERO);
        assert_eq!(passes(&stack), [false, true, false, true].map(Some));
    }
}
