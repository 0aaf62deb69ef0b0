//! Charts of a sweep and of a search, from the tables in its folder.

mod choice;
mod means;
mod sample;
mod sweep;
pub mod titles;

use std::path::Path;

use hms_results::ResultsError;
use hms_results::plots::Chart;
use hms_search::NoRecommendation;
use hms_search::charts::Charts;
use hms_search::compare::variants;

pub use self::choice::{Axes, ChartError};
pub use self::sweep::{SweepChart, sweep_charts, sweep_charts_with, sweep_objectives};

/// A chart and the name of its file.
pub type NamedChart = (String, Chart);

/// The charts of a search, as far as it has come.
///
/// # Errors
/// If a table cannot be read.
pub fn search_charts(folder: &Path, title: &str) -> Result<Vec<NamedChart>, SearchChartsError> {
    if variants::is_in(folder) {
        return Ok(variants::charts(folder)?);
    }
    let mut named = Charts::read(folder)?.unwrap_or_default().named();
    named.iter_mut().for_each(|(_, chart)| chart.title = format!("{title}: {}", chart.title));
    Ok(named)
}

/// Why a search has no charts.
#[derive(Debug, thiserror::Error)]
pub enum SearchChartsError {
    /// The table of a comparison cannot be read.
    #[error(transparent)]
    Table(#[from] ResultsError),
    /// Any other file.
    #[error(transparent)]
    Stored(#[from] NoRecommendation),
}
