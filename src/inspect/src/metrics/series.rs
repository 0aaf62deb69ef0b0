//! The result of a query: series with names, and their points as a table.

use std::collections::BTreeSet;

use hms_machine::Instant;
use hms_metrics::query::Curve;
use hms_results::export::Sheet;

/// One series of a result.
#[derive(Clone, Debug, PartialEq)]
pub struct NamedSeries {
    /// For a legend: metric and labels, or the query where it has neither.
    pub name: String,
    /// Its labels and points, with trend, period and correlation.
    pub curve: Curve,
}

impl NamedSeries {
    pub(super) fn new(curve: Curve, query: &str) -> NamedSeries {
        let name = format!("{}{}", curve.name, curve.labels);
        NamedSeries { name: if name.is_empty() { query.to_owned() } else { name }, curve }
    }

    /// Seconds since the start of the run, and values. Those that are not finite, such as 0 / 0,
    /// are left out.
    pub fn points(&self) -> impl Iterator<Item = (f64, f64)> + '_ {
        let finite = self.curve.points.iter().filter(|(_, value)| value.is_finite());
        finite.map(|(at, value)| ((*at - Instant::ZERO).as_secs_f64(), *value))
    }
}

/// A row for each point: `metric` (empty for what was computed), a column for each label,
/// `seconds`, `value`.
pub fn sheet(series: &[NamedSeries]) -> Sheet {
    let rows = || {
        series.iter().flat_map(|series| series.points().map(move |point| (&series.curve, point)))
    };
    let text = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    let labels: BTreeSet<&str> = series
        .iter()
        .flat_map(|series| series.curve.labels.iter().map(|(label, _)| label))
        .collect();
    let mut sheet =
        Sheet::new("metrics").texts("metric", rows().map(|(curve, _)| text(&curve.name)));
    for label in labels {
        sheet = sheet.texts(label, rows().map(|(curve, _)| text(curve.labels.get(label))));
    }
    sheet
        .numbers("seconds", rows().map(|(_, point)| Some(point.0)))
        .numbers("value", rows().map(|(_, point)| Some(point.1)))
}
