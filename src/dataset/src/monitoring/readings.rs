//! Every series of an export with its own times, for callers that join them with other data.

use std::collections::BTreeMap;

use super::quantity::Measure;
use super::timestamps::Clock;
use super::{Sample, Series, counters, export_error, names, query, rates, read, timeline};
use crate::DatasetError;

/// One series. Its values are checked only when they are asked for.
#[derive(Clone, Debug, PartialEq)]
pub struct Reading {
    series: Series,
    clock: Clock,
}

/// The series of an export; `None` if the text is none.
///
/// # Errors
/// [`DatasetError`] for an export that cannot be read or has no values.
pub fn readings(text: &str) -> Result<Option<Vec<Reading>>, DatasetError> {
    let Some(export) = read(text).transpose()? else { return Ok(None) };
    let filled = export.series.into_iter().filter(|series| !series.is_empty());
    Ok(Some(filled.map(|series| Reading { series, clock: export.clock }).collect()))
}

impl Reading {
    /// The name of its metric, or its heading; empty where a query removed it.
    pub fn name(&self) -> &str {
        &self.series.name
    }

    /// Its labels.
    pub fn labels(&self) -> &BTreeMap<String, String> {
        &self.series.labels
    }

    /// Whether its times state no zone. They are read as UTC.
    pub fn has_local_times(&self) -> bool {
        self.clock == Clock::Local
    }

    /// Whether its name or its cells have a unit such as `req/s`.
    pub fn has_rate_unit(&self) -> bool {
        let named = names::rate_unit(self.name()).map(|unit| unit.measure);
        let cells = self.series.samples.iter().map(|sample| sample.measure);
        cells.chain(named).any(|measure| matches!(measure, Measure::Rate { .. }))
    }

    /// Whether its values rise as those of a counter do. So may a rate, for a while.
    pub fn keeps_rising(&self) -> bool {
        self.samples().is_ok_and(|samples| counters::grows_like_counter(&samples, true))
    }

    /// Requests per second at each time in ms since 1970, in order. The `title` of its panel gives
    /// the unit if the series has none.
    ///
    /// # Errors
    /// [`DatasetError`] for a value that cannot be read, and if the name or the unit is that of a
    /// counter or of another quantity.
    pub fn request_rates(&self, title: &str) -> Result<Vec<(i64, f64)>, DatasetError> {
        let samples = self.samples()?;
        // One sample shows the unit, and leaves it to the caller to judge a rise.
        counters::reject_counter(&self.series, &samples[..1])?;
        let mut factor = rates::factor_of_plain_numbers(&self.series)?;
        if !self.has_rate_unit() && !query::is_query(self.name()) {
            factor *= factor_of_title(title)?;
        }
        let point = |sample: &Sample| {
            let is_plain = sample.measure == Measure::Unstated;
            (sample.at, if is_plain { factor * sample.value } else { sample.value })
        };
        Ok(samples.iter().map(point).collect())
    }

    /// Its plain numbers at each time in ms since 1970, in order. `expected` says what they are,
    /// and `fix` how to get them.
    ///
    /// # Errors
    /// [`DatasetError`] for a value that is negative or has a unit, and if the name is that of a
    /// counter or of a query that scales its values.
    pub fn numbers(&self, expected: &str, fix: &str) -> Result<Vec<(i64, f64)>, DatasetError> {
        let name = self.name();
        if let Some(counter) = counters::named_counter(&self.series) {
            return Err(export_error(expected, format!("the counter {counter}"), fix));
        }
        let is_query = query::is_query(name) || name.contains("rate(");
        if query::multiplier(name, is_query) != Some(1.0) || name.contains("increase(") {
            return Err(export_error(expected, name, fix));
        }
        let samples = self.samples()?;
        let is_wrong = |it: &&Sample| it.measure != Measure::Unstated || it.value < 0.0;
        if let Some(wrong) = samples.iter().find(is_wrong) {
            let found = if wrong.value < 0.0 { "a negative number" } else { "another unit" };
            return Err(self.series.error_at(wrong, expected, found, fix));
        }
        Ok(samples.iter().map(|sample| (sample.at, sample.value)).collect())
    }

    /// At least one.
    fn samples(&self) -> Result<Vec<Sample>, DatasetError> {
        self.series.check()?;
        timeline::sort_samples(&self.series, self.clock)
    }
}

/// What turns a value in the unit of a title into one per second.
fn factor_of_title(title: &str) -> Result<f64, DatasetError> {
    let unit = names::rate_unit(title).filter(|unit| matches!(unit.measure, Measure::Rate { .. }));
    match (unit, names::unclear_period(title)) {
        (Some(unit), _) => Ok(unit.factor),
        (None, None) => Ok(1.0),
        (None, Some(part)) => {
            let fix = format!("`{part}` may be a period: write `per second` or `per minute`");
            Err(export_error("a file name with a clear unit", title, fix))
        }
    }
}
