//! Queries in a small language close to that of Prometheus (PromQL).
//!
//! `docs/metrics.md` lists the functions. These are the differences from Prometheus:
//!
//! | what | here | Prometheus |
//! |---|---|---|
//! | `increase`, `delta` | the change from the last point before the range to the last one in it; includes a histogram's first collection | extrapolates |
//! | `rate` | that increase over the time between these points; time in which a series was absent counts, so rates can be summed | extrapolates, and divides by the range |
//! | `rate` over a range that begins before the store's first point | only the time since that point counts | the whole range counts |
//! | a range with one point | has a rate if there is a point in the 5 minutes before | has none |
//! | the start of a range | excluded, as in Prometheus 3 | included in Prometheus 2 |
//! | ranges of an hour or more | read from summaries, with rounded ends; `delta` and `last_over_time` use means, and non-finite values are skipped | reads every point |
//! | ranges in downsampled data | last at least a minute or an hour | |
//! | quantiles, except of `NAME_bucket` | a value that occurred; none if empty | interpolates; NaN |
//! | a histogram without a range | its last non-empty collection | everything since the start |
//! | `NAME_bucket`, `NAME_sum`, `NAME_count` | count from the oldest stored data; a nameless selector that matches the histogram skips them | ordinary series |
//! | series that differ only by a dropped name | can be aggregated or be a left operand; an error only in the result | an error |
//! | `{zone=""}` alone; `010` | every series without a zone; ten | an error; eight |
//! | NaN and infinite results | `hms metrics` omits them; the library keeps them | shows them |
//!
//! HMS rejects a function that does not fit the metric's kind (`rate` of a gauge), `by (__name__)`
//! after names were dropped, a quantile outside 0 to 1, and a `k` that is not a positive integer.
//!
//! Sums, means and extremes from summaries are within 0.00001 %. The ends of a range are rounded to
//! a minute from one hour on, and to an hour from 60 hours on. Quantiles of imported histograms are
//! estimates between bucket limits.

mod classic;
mod error;
mod evaluate;
mod load;
mod over;
mod parse;
mod pattern;
mod select;
#[cfg(test)]
mod tests;
mod token;
mod tree;
mod value;

use hms_machine::sorted::SortedSet;
use hms_machine::{Duration, Instant};

use crate::{Labels, Store};
use error::Wrong;
use value::{Answer, Row};

pub use error::QueryError;

/// So many times at most in one answer.
const TIMES_MAX: u64 = 11_000;

/// A question to a [`Store`].
#[derive(Clone, Debug, PartialEq)]
pub struct Query {
    text: String,
    root: tree::Node,
}

/// A series in a result, at one time.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    /// Name of the metric; empty for what was computed.
    pub name: String,
    /// Labels of the series or group.
    pub labels: Labels,
    /// The value.
    pub value: f64,
}

/// A series in a result over time.
#[derive(Clone, Debug, PartialEq)]
pub struct Curve {
    /// Name of the metric; empty for what was computed.
    pub name: String,
    /// Labels of the series or group.
    pub labels: Labels,
    /// Times and values. Times without a value are left out.
    pub points: Vec<(Instant, f64)>,
}

/// Times from `from` to `to`, both included, with `step` in between.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Steps {
    /// The first time.
    pub from: Instant,
    /// No time is later.
    pub to: Instant,
    /// The time in between; not zero.
    pub step: Duration,
}

impl Query {
    /// Reads a query.
    pub fn parse(text: &str) -> Result<Self, QueryError> {
        let root = parse::parse(text).map_err(|wrong| wrong.within(text))?;
        Ok(Query { text: text.to_owned(), root })
    }

    /// The result at a time. A number without series is one sample without labels.
    ///
    /// # Errors
    /// [`QueryError`] if the query does not fit what the store has.
    pub fn at(&self, store: &Store, at: Instant) -> Result<Vec<Sample>, QueryError> {
        let rows = self.rows(store, &[at])?;
        let sample = |row: Row| {
            Some(Sample { value: row.values[0].number()?, name: row.name, labels: row.labels })
        };
        Ok(rows.into_iter().filter_map(sample).collect())
    }

    /// The results at several times.
    ///
    /// # Errors
    /// [`QueryError`] if the query does not fit what the store has, or if there are more than
    /// 11,000 times.
    pub fn over(&self, store: &Store, steps: Steps) -> Result<Vec<Curve>, QueryError> {
        let Steps { from, to, step } = steps;
        let count = to.saturating_since(from).as_nanos().checked_div(step.as_nanos());
        let Some(count) = count.filter(|count| *count < TIMES_MAX && to >= from) else {
            let message = format!(
                "from {from} to {to} in steps of {step} are not 1 to {TIMES_MAX} times: choose \
                 another step"
            );
            return Err(Wrong::new(0, message).within(&self.text));
        };
        let times: Vec<Instant> = (0..=count).map(|place| from + step * place).collect();
        let curve = |row: Row| {
            let points = times
                .iter()
                .zip(&row.values)
                .filter_map(|(at, value)| Some((*at, value.number()?)))
                .collect();
            Curve { name: row.name, labels: row.labels, points }
        };
        Ok(self.rows(store, &times)?.into_iter().map(curve).collect())
    }

    fn rows(&self, store: &Store, times: &[Instant]) -> Result<Vec<Row>, QueryError> {
        let answer = evaluate::evaluate(&self.root, store, times)
            .map_err(|wrong| wrong.within(&self.text))?;
        let rows = match answer {
            Answer::Number(number) => {
                vec![Row {
                    name: String::new(),
                    labels: Labels::default(),
                    values: vec![value::Value::Number(number); times.len()],
                }]
            }
            Answer::Rows(rows) => rows.into_iter().filter(Row::has_values).collect(),
        };
        if rows.iter().any(Row::has_histograms) {
            let message = "the answer is a histogram: ask for histogram_quantile(0.99, …), \
                histogram_avg(…) or histogram_count(…)";
            return Err(Wrong::new(self.root.at, message).within(&self.text));
        }
        let mut seen = SortedSet::new();
        if let Some(Row { name, labels, .. }) =
            rows.iter().find(|row| !seen.insert((&row.name, &row.labels)))
        {
            let series = if name.is_empty() && labels.is_empty() {
                "{}".to_owned()
            } else {
                format!("{name}{labels}")
            };
            let message = format!(
                "several series of the answer are called {series}: select one metric, or sum them"
            );
            return Err(Wrong::new(self.root.at, message).within(&self.text));
        }
        Ok(rows)
    }
}

impl std::fmt::Display for Query {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.text)
    }
}
