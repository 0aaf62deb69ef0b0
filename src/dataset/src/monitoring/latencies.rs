//! Round-trip times between places, from series with a label for each end.
//!
//! Of several metrics, the one that is named like a mean round-trip time is used:
//! `ping_rtt_mean_seconds` rather than `ping_rtt_worst_seconds` or `ping_loss_ratio`. Several
//! values over time give their mean, and how the time varies. The unit comes from the cells, else
//! from the name (`ping_rtt_seconds`, `eu → us (ms)`), else from `unit = "s"`, `"ms"` or `"us"`.
//! The name of a region is never a unit.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::Duration;

use super::names::{self, NamedTimeUnit};
use super::places::{FROM, Route, TO};
use super::quantity::Measure;
use super::{
    Sample, Series, TimeUnit, counters, export_error, histograms, no_values, prometheus, read,
    some_of,
};
use crate::DatasetError;
use crate::rtt::{Names, Rtt, RttMatrix};

/// Words in the names of metrics that probes export beside the round-trip time.
const OTHER_METRICS: [&str; 16] = [
    "loss",
    "lost",
    "ratio",
    "percent",
    "bytes",
    "packets",
    "errors",
    "success",
    "up",
    "info",
    "created",
    "timestamp",
    "timeout",
    "jitter",
    "deviation",
    "stddev",
];
/// Words in the names of round-trip times.
const ROUND_TRIPS: [&str; 4] = ["rtt", "latency", "roundtrip", "trip"];

/// A series, and the places between which it measures.
type Measured<'a> = (&'a Series, Route<'a>);

/// The matrix of the canonical CSV, or else of an export. Several values of a pair give their mean,
/// minimum, maximum and deviation; a histogram or summary gives its mean. `unit` is that of
/// exported values whose unit neither their cells nor their names state.
///
/// # Errors
/// As of [`RttMatrix::from_csv`]; and [`DatasetError`] for an export that cannot be read, a series
/// without two places or without a unit, and a pair that stands twice.
pub fn round_trip_times(text: &str, unit: Option<TimeUnit>) -> Result<RttMatrix, DatasetError> {
    let not_canonical = match RttMatrix::from_csv(text) {
        Ok(matrix) => return Ok(matrix),
        Err(error) => error,
    };
    let series = histograms::to_means(read(text).ok_or(not_canonical)??.series);
    let mut measured: Vec<Measured<'_>> =
        series.iter().filter_map(|series| Some((series, Route::of(series)?))).collect();
    let places: BTreeSet<String> = measured
        .iter()
        .flat_map(|(_, route)| [route.from, route.to])
        .map(str::to_lowercase)
        .collect();
    let places: Vec<String> = places.into_iter().collect();
    keep_round_trips(&mut measured, &places);
    // The page of an exporter also describes the exporter itself.
    let is_page = prometheus::is_exposition(text);
    let metrics: BTreeSet<&String> = measured.iter().map(|(series, _)| &series.name).collect();
    let is_needed = |series: &Series| {
        !series.is_empty() && (!is_page || metrics.is_empty() || metrics.contains(&series.name))
    };
    if let Some(series) =
        series.iter().find(|series| is_needed(series) && Route::of(series).is_none())
    {
        let labels =
            format!("labels for both ends: one of {} and one of {}", words(&FROM), words(&TO));
        let fix = "add them to the query by `label_replace`, or name the series `eu → us`";
        return Err(export_error(labels, series.describe(), fix));
    }
    measured.retain(|(series, _)| !series.is_empty());
    if measured.is_empty() {
        return Err(no_values());
    }
    to_matrix(&measured, unit, &places)
}

/// Of several metrics between places, keeps those whose names are most like that of a mean
/// round-trip time.
fn keep_round_trips(measured: &mut Vec<Measured<'_>>, places: &[String]) {
    let has_word = |series: &Series, words: &[&str]| {
        names::words(&series.name).iter().any(|word| words.contains(&word.as_str()))
    };
    let rank = |series: &Series| {
        let is_other =
            counters::named_counter(series).is_some() || has_word(series, &OTHER_METRICS);
        let has_unit = names::time_unit(&series.name, places).is_some();
        let is_extreme = has_word(series, &["min", "max", "best", "worst"]);
        [
            !is_other,
            has_word(series, &ROUND_TRIPS),
            has_unit,
            !is_extreme,
            has_word(series, &["mean", "avg", "average"]),
        ]
    };
    let best =
        measured.iter().filter(|(_, route)| !route.is_legend).map(|(series, _)| rank(series)).max();
    measured.retain(|(series, route)| route.is_legend || Some(rank(series)) == best);
}

fn to_matrix(
    measured: &[Measured<'_>],
    unit: Option<TimeUnit>,
    places: &[String],
) -> Result<RttMatrix, DatasetError> {
    let mut names = Names::default();
    // `EU` and `eu` are one place, which keeps its first spelling.
    let mut spellings = BTreeMap::new();
    let mut index_of =
        |place: &str| *spellings.entry(place.to_lowercase()).or_insert_with(|| names.index(place));
    let mut cells = Vec::with_capacity(measured.len());
    for (series, route) in measured {
        let times = times_in_seconds(series, names::time_unit(&route.metric, places), unit)?;
        cells.push((series, index_of(route.from), index_of(route.to), summarize(&times)));
    }
    let mut matrix = RttMatrix::for_rows(names.in_order, cells.len(), 1)?;
    for (series, from, to, rtt) in cells {
        if matrix.get(from, to).is_some() {
            let pair = format!("{},{} again", matrix.names()[from], matrix.names()[to]);
            let fix = format!(
                "remove `{}`, or export one metric without labels but those of the two ends",
                series.describe()
            );
            return Err(export_error("every pair once", pair, fix));
        }
        matrix.set(from, to, Some(rtt));
    }
    Ok(matrix)
}

fn words(words: &[&str]) -> String {
    some_of(words.iter().map(|word| (*word).to_owned()))
}

/// The values of a series; `named` is the unit in its name, and `given` that of the scenario.
fn times_in_seconds(
    series: &Series,
    named: Option<NamedTimeUnit>,
    given: Option<TimeUnit>,
) -> Result<Vec<f64>, DatasetError> {
    series.check()?;
    if let Some(counter) = counters::named_counter(series) {
        let fix = "export a histogram with its `_sum` and `_count`, or `rate(…_sum[5m]) / \
            rate(…_count[5m])`";
        return Err(export_error("round-trip times", format!("the counter {counter}"), fix));
    }
    let unit_of = |sample: &Sample| match (named, given.map(TimeUnit::seconds)) {
        (Some(named), Some(given)) if !named.is_certain && named.seconds != given => {
            let fix = "its name suggests another unit than `unit` states: rename the series, or \
                correct `unit`";
            Err(series.error_at(sample, "times with one unit", sample.value.to_string(), fix))
        }
        (Some(named), _) => Ok(named.seconds),
        (None, Some(given)) => Ok(given),
        (None, None) => {
            let fix = "state it beside the file, such as `unit = \"s\"`: Prometheus' own metrics \
                are in seconds";
            Err(series.error_at(sample, "times with a unit", sample.value.to_string(), fix))
        }
    };
    let to_seconds = |sample: &Sample| match sample.measure {
        _ if sample.value < 0.0 => Err(series.error_at(
            sample,
            "a time of 0 or more",
            sample.value.to_string(),
            "correct the query",
        )),
        Measure::Seconds => Ok(sample.value),
        Measure::Unstated => Ok(sample.value * unit_of(sample)?),
        Measure::Rate { .. } | Measure::Other => Err(series.error_at(
            sample,
            "round-trip times",
            "a rate",
            "export the latency between the places",
        )),
    };
    series.samples.iter().map(to_seconds).collect()
}

/// The time of a pair, and how it varied if there are several values.
fn summarize(times: &[f64]) -> Rtt {
    let duration = |seconds: f64| Duration::from_nanos((seconds * 1e9).round() as u64);
    let count = times.len() as f64;
    let mean = times.iter().sum::<f64>() / count;
    if times.len() < 2 {
        return Rtt::of(duration(mean));
    }
    let variance = times.iter().map(|time| (time - mean) * (time - mean)).sum::<f64>() / count;
    let (min, max) = times
        .iter()
        .fold((f64::INFINITY, 0.0f64), |(min, max), time| (min.min(*time), max.max(*time)));
    Rtt {
        mean: duration(mean),
        min: Some(duration(min)),
        max: Some(duration(max)),
        deviation: Some(duration(libm::sqrt(variance))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn csv(text: &str, unit: Option<TimeUnit>) -> Result<String, String> {
        round_trip_times(text, unit)
            .map(|matrix| matrix.to_csv())
            .map_err(|error| error.to_string())
    }

    const HEADER: &str = "from,to,rtt_ms,min_ms,max_ms,mdev_ms\n";

    #[test]
    fn each_form_of_export_gives_the_same_matrix() {
        let expected = format!("{HEADER}eu,us,80.000,,,\nus,eu,90.500,,,\n");
        for text in [
            "Time,source,target,Value\n1704067200000,eu,us,80 ms\n1704067200000,us,eu,90.5 ms\n",
            "from,to,Value\neu,us,0.08 s\nus,eu,90.5 ms\n",
            "Time,eu → us,us → eu\n1704067200000,80 ms,90.5 ms\n",
            "# TYPE ping_rtt_seconds gauge\nping_rtt_seconds{from=\"eu\",to=\"us\"} 0.08\n\
             ping_rtt_seconds{from=\"us\",to=\"eu\"} 0.0905\n",
            r#"[{"metric":{"__name__":"rtt_ms","src":"eu","dst":"us"},"value":[1,"80"]},
                {"metric":{"__name__":"rtt_ms","src":"us","dst":"eu"},"value":[1,"90.5"]}]"#,
        ] {
            assert_eq!(csv(text, None), Ok(expected.clone()), "{text}");
        }
    }

    #[test]
    fn the_metrics_of_the_exporter_itself_are_left_out_of_its_page() {
        let page = "# TYPE go_goroutines gauge\ngo_goroutines 12\n# TYPE rtt_ms gauge\n\
            rtt_ms{from=\"eu\",to=\"us\"} 80\n";
        assert_eq!(csv(page, None), Ok(format!("{HEADER}eu,us,80.000,,,\n")));
        let one_without = format!("{page}rtt_ms{{from=\"us\"}} 80\n");
        assert!(
            csv(&one_without, None).unwrap_err().contains("labels for both ends"),
            "a series of the same metric is not left out"
        );
    }

    #[test]
    fn values_over_time_give_mean_extremes_and_deviation() {
        let text = "Time,eu → us\n1,80 ms\n2,100 ms\n";
        assert_eq!(csv(text, None), Ok(format!("{HEADER}eu,us,90.000,80.000,100.000,10.000\n")));
    }

    #[test]
    fn a_unit_that_nothing_states_is_asked_for() {
        let text = "from,to,Value\neu,us,0.08\n";
        assert!(csv(text, None).unwrap_err().contains("`unit = \"s\"`"));
        assert_eq!(csv(text, Some(TimeUnit::Seconds)), Ok(format!("{HEADER}eu,us,80.000,,,\n")));
    }

    #[test]
    fn series_without_places_rates_and_pairs_that_stand_twice_are_refused() {
        assert!(csv("Time,web\n1,80 ms\n", None).unwrap_err().contains("labels for both ends"));
        assert!(csv("from,to,Value\na,b,3 req/s\n", None).unwrap_err().contains("found `a rate`"));
        let twice = "from,to,host,Value\na,b,x,3 ms\na,b,y,3 ms\n";
        assert!(csv(twice, None).unwrap_err().contains("found `a,b again`"));
    }
}
