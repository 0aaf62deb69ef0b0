//! Request rates and latencies as monitoring systems export them.
//!
//! | form | made by |
//! |---|---|
//! | JSON with `resultType` and `result` | the HTTP API of Prometheus and of what speaks it: `/api/v1/query_range`, `/api/v1/query` |
//! | lines `name{label="value"} number time` | `/metrics` of an exporter, `promtool tsdb dump` |
//! | table with the column `Time` or `Value` | a panel of Grafana: Inspect, Data, Download CSV; each series a column, or each label |
//!
//! All become [`Series`]: named values over time. [`request_rates`] and [`round_trip_times`] make
//! of them what a scenario reads. Where a file can be read in two ways, they return an error with
//! the place, the cause and a fix.

mod columns;
mod counters;
mod grafana;
mod histograms;
mod latencies;
mod names;
mod places;
mod prometheus;
mod quantity;
mod query;
mod rates;
mod readings;
mod timeline;
mod timestamps;

use std::collections::BTreeMap;

use hms_metrics::exposition::line::SeriesName;

use crate::DatasetError;
use quantity::Measure;
use timestamps::Clock;

pub use latencies::round_trip_times;
pub use quantity::TimeUnit;
pub use rates::{RequestRates, request_rates};
pub use readings::{Reading, readings};
pub use timeline::format_time;

/// The content of a file.
#[derive(Clone, Debug, Default, PartialEq)]
struct Export {
    series: Vec<Series>,
    /// The first and the last time in the file, whether they have values or not; ms since 1970.
    span: Option<(i64, i64)>,
    clock: Clock,
}

/// Values of one thing over time.
#[derive(Clone, Debug, Default, PartialEq)]
struct Series {
    /// Name of the metric, or heading of the column; empty where a query removed it.
    name: String,
    /// What tells this series from others of the metric.
    labels: BTreeMap<String, String>,
    /// In the order of the source.
    samples: Vec<Sample>,
    /// Whether a `# TYPE` line calls the metric a counter.
    is_declared_counter: bool,
    /// Its first value that cannot be read. This is reported only if the series is used.
    error: Option<DatasetError>,
}

/// A value at a time.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Sample {
    /// Since 1970, ms; 0 where the source has no times.
    at: i64,
    value: f64,
    measure: Measure,
    /// Line of the file, from 1; `None` in JSON.
    line: Option<u64>,
}

impl Export {
    /// Extends the span to a time.
    fn include_time(&mut self, at: i64) {
        self.span = Some(self.span.map_or((at, at), |(start, end)| (start.min(at), end.max(at))));
    }
}

impl Series {
    /// Takes the labels out of `name{label="value"}`, which some sources use as a name.
    fn named(text: &str) -> Series {
        match SeriesName::parse_prefix(text) {
            Ok((SeriesName { metric, labels }, "")) => {
                Series { name: metric, labels, ..Series::default() }
            }
            _ => Series { name: text.to_owned(), ..Series::default() },
        }
    }

    /// The shortest text that says which series this is.
    fn title(&self) -> String {
        let mut values = self.labels.values();
        match (values.next(), values.next()) {
            (None, _) => self.name.clone(),
            (Some(only), None) => only.clone(),
            _ => {
                let labels: Vec<String> =
                    self.labels.iter().map(|(label, value)| format!("{label}={value}")).collect();
                labels.join(",")
            }
        }
    }

    /// Name and labels, as in a query.
    fn describe(&self) -> String {
        let labels: Vec<String> =
            self.labels.iter().map(|(label, value)| format!("{label}={value:?}")).collect();
        match (self.name.as_str(), labels.is_empty()) {
            ("", true) => "the series".to_owned(),
            (name, true) => name.to_owned(),
            (name, false) => format!("{name}{{{}}}", labels.join(",")),
        }
    }

    /// Whether it has neither a value nor a cell that should be one.
    fn is_empty(&self) -> bool {
        self.samples.is_empty() && self.error.is_none()
    }

    /// Fails if a value could not be read.
    fn check(&self) -> Result<(), DatasetError> {
        self.error.clone().map_or(Ok(()), Err)
    }

    /// An error that names the line of a sample, or else the series and the time.
    fn error_at(
        &self,
        sample: &Sample,
        expected: impl Into<String>,
        found: impl Into<String>,
        fix: impl Into<String>,
    ) -> DatasetError {
        let (expected, found, fix) = (expected.into(), found.into(), fix.into());
        match sample.line {
            Some(line) => {
                DatasetError::Field { line, column: self.describe(), expected, found, fix }
            }
            None if sample.at == 0 => {
                export_error(format!("{expected} in {}", self.describe()), found, fix)
            }
            None => export_error(
                format!(
                    "{expected} in {} at {}",
                    self.describe(),
                    timeline::format_time(sample.at)
                ),
                found,
                fix,
            ),
        }
    }
}

/// The content of an export; `None` if the text is none.
fn read(text: &str) -> Option<Result<Export, DatasetError>> {
    let export = prometheus::read(text).or_else(|| grafana::read(text))?;
    Some(export.and_then(|export| {
        if export.series.iter().all(Series::is_empty) { Err(no_values()) } else { Ok(export) }
    }))
}

fn no_values() -> DatasetError {
    export_error(
        "values",
        "no series with a value",
        "look at the query and its range of time, and export again; `rate` needs a range of \
         several scrapes, such as `[5m]`",
    )
}

fn export_error(
    expected: impl Into<String>,
    found: impl Into<String>,
    fix: impl Into<String>,
) -> DatasetError {
    DatasetError::Export { expected: expected.into(), found: found.into(), fix: fix.into() }
}

/// A list of names for a message, cut where it gets long.
fn some_of(names: impl ExactSizeIterator<Item = String>) -> String {
    const SHOWN: usize = 5;
    let more = if names.len() > SHOWN { " …" } else { "" };
    let shown: Vec<String> = names.take(SHOWN).map(|name| format!("`{name}`")).collect();
    format!("{}{more}", shown.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_texts_are_no_exports() {
        for text in [
            "",
            "3\n4\n",
            "from,to,rtt_ms\na,b,1\n",
            "time_s\n3\n",
            "Requests 2024\n3\n",
            "# a comment\n3\n",
        ] {
            assert_eq!(read(text), None, "{text}");
        }
    }

    #[test]
    fn an_export_without_values_is_an_error() {
        let text = r#"{"status":"success","data":{"resultType":"matrix","result":[]}}"#;
        let error = read(text).unwrap().unwrap_err().to_string();
        assert!(error.starts_with("expected values, found `no series"), "{error}");
    }
}
