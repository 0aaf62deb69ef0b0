//! The data of a chart of convergence: one row for each measurement, without the corners of its stairs.

use hms_results::export::Sheet;

/// A value of one stack on one set of seeds, in the unit of its chart.
#[derive(Clone, Debug)]
pub(super) struct Measurement {
    /// What was measured, such as `best candidate so far`.
    pub(super) series: String,
    /// The kind of its seeds, as in the table of the verdict.
    pub(super) sample: &'static str,
    /// Their number.
    pub(super) seeds: Option<f64>,
    /// The trials of the search until then; `None` for what was measured after the generations.
    pub(super) trials: Option<f64>,
    pub(super) value: f64,
    /// Its 95 % interval.
    pub(super) interval: Option<[f64; 2]>,
}

/// Adds the columns of some measurements to a sheet. `up` is the name and unit of their values.
pub(super) fn add_to(sheet: Sheet, up: &str, all: &[&Measurement]) -> Sheet {
    sheet
        .texts("series", all.iter().map(|row| Some(&row.series)))
        .texts("sample", all.iter().map(|row| Some(row.sample)))
        .numbers("seeds", all.iter().map(|row| row.seeds))
        .numbers("trials", all.iter().map(|row| row.trials))
        .numbers(up, all.iter().map(|row| Some(row.value)))
        .numbers("low", all.iter().map(|row| Some(row.interval?[0])))
        .numbers("high", all.iter().map(|row| Some(row.interval?[1])))
}
