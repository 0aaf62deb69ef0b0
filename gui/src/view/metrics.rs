//! The result of a query of a run's metrics, ready to be drawn.

use hms_inspect::metrics::{Listed, NamedSeries};

use super::RunId;
use super::pyramid::Pyramid;

/// Most series that are drawn. A saved table has all.
const DRAWN_MAX: usize = 12;

/// A query with its result.
pub struct QueryResult {
    /// The run that was asked.
    pub run: RunId,
    /// The query.
    pub query: String,
    /// The series, or what is wrong with the query.
    pub series: Result<Vec<NamedSeries>, String>,
    /// The first series with their names, summarized for drawing.
    pub drawn: Vec<(String, Pyramid)>,
    /// The metrics that queries can name.
    pub known: Vec<Listed>,
}

impl QueryResult {
    /// Prepares series for drawing.
    pub fn new(
        run: RunId,
        query: String,
        series: Result<Vec<NamedSeries>, String>,
        known: Vec<Listed>,
    ) -> QueryResult {
        let summarized = |named: &NamedSeries| {
            let (times, values): (Vec<f64>, Vec<f64>) = named.points().unzip();
            (named.name.clone(), Pyramid::new(times.into(), values))
        };
        let drawn = series.iter().flatten().take(DRAWN_MAX).map(summarized).collect();
        QueryResult { run, query, series, drawn, known }
    }
}
