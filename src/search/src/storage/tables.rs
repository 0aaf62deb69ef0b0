//! The names of the tables of a search, and how they are made and written.

use std::path::Path;

use hms_inputs::files::Replacement;
use hms_inputs::parameters::number;
use hms_results::{About, ResultsError, Role, write_frame};
use hms_stack::Value;
use polars::prelude::*;

/// Every candidate that was measured.
pub const HISTORY: &str = "history.parquet";
/// The population after each generation.
pub const GENERATIONS: &str = "generations.parquet";
/// The finalists.
pub const FRONT: &str = "front.parquet";
/// The figures of the baseline, the winner and what they are compared with.
pub const VERDICT: &str = "verdict.parquet";
/// The objectives over the range of each recommended change.
pub const CURVES: &str = "curves.parquet";
/// The faults of the held-out seeds, before and after.
pub const FAULTS: &str = "faults.parquet";
/// Every trial of a search.
pub const TRIALS: &str = "trials.parquet";
/// Every candidate that has led one of the searches of a comparison of algorithms.
pub const LEADERS: &str = "leaders.parquet";
/// The same for IOHanalyzer.
pub(crate) const FOR_IOHANALYZER: &str = "iohanalyzer.csv";

/// A table in the making. Each column is a function of the position of a row.
pub(crate) struct Frame {
    rows: usize,
    columns: Vec<(Column, About)>,
    /// The role in the search of the columns that are added from now on.
    pub(crate) role: Option<Role>,
}

impl Frame {
    pub(crate) fn new(rows: usize) -> Frame {
        Frame { rows, columns: Vec::new(), role: None }
    }

    /// Of two columns with one name, the first counts.
    fn add(&mut self, name: &str, unit: &str, help: &str, values: impl IntoColumn) {
        if self.columns.iter().all(|(_, about)| about.name != name) {
            let [name, unit, help] = [name, unit, help].map(str::to_owned);
            let column = values.into_column().with_name(name.as_str().into());
            self.columns.push((column, About { name, unit, help, role: self.role }));
        }
    }

    pub(crate) fn numbers(
        &mut self,
        name: &str,
        unit: &str,
        help: &str,
        of: impl Fn(usize) -> Option<f64>,
    ) {
        self.add(name, unit, help, Float64Chunked::from_iter((0..self.rows).map(of)));
    }

    pub(crate) fn counts(&mut self, name: &str, help: &str, of: impl Fn(usize) -> Option<u64>) {
        self.add(name, "count", help, UInt64Chunked::from_iter((0..self.rows).map(of)));
    }

    pub(crate) fn texts(&mut self, name: &str, help: &str, of: impl Fn(usize) -> Option<String>) {
        self.add(name, "", help, StringChunked::from_iter((0..self.rows).map(of)));
    }

    pub(crate) fn switches(&mut self, name: &str, help: &str, of: impl Fn(usize) -> bool) {
        self.add(name, "", help, BooleanChunked::from_iter((0..self.rows).map(of).map(Some)));
    }

    /// The values of a parameter, which are of the same kind as `example`.
    pub(crate) fn parameter(
        &mut self,
        name: &str,
        help: &str,
        example: Value,
        of: impl Fn(usize) -> Option<Value>,
    ) {
        self.role = Some(Role::Parameter);
        let choice =
            |value| if let Value::Choice(name) = value { Some(name.to_owned()) } else { None };
        match example {
            Value::Choice(_) => self.texts(name, help, |row| choice(of(row)?)),
            Value::Duration(_) => self.numbers(name, "s", help, |row| number(of(row)?)),
            _ => self.numbers(name, "", help, |row| number(of(row)?)),
        }
        self.role = None;
    }

    /// Writes it, completely or not at all.
    pub(crate) fn write(
        self,
        folder: &Path,
        file: &str,
        sorted_by: &[&str],
    ) -> Result<(), ResultsError> {
        self.write_below(None, folder, file, sorted_by)
    }

    /// The same below some `earlier` rows with the same columns.
    pub(crate) fn write_below(
        self,
        earlier: Option<DataFrame>,
        folder: &Path,
        file: &str,
        sorted_by: &[&str],
    ) -> Result<(), ResultsError> {
        let (columns, about): (Vec<Column>, Vec<About>) = self.columns.into_iter().unzip();
        let mut frame =
            DataFrame::new(self.rows, columns).expect("columns of one length with distinct names");
        let place = folder.join(file);
        if let Some(earlier) = earlier.filter(|earlier| earlier.schema() == frame.schema()) {
            frame = earlier.vstack(&frame).map_err(ResultsError::table(&place))?;
            frame.rechunk_mut();
        }
        let replacement = Replacement::begin(&place)?;
        let name = file.trim_suffix(".parquet");
        write_frame(replacement.file(), name, &mut frame, &about, sorted_by)
            .map_err(ResultsError::table(&place))?;
        Ok(replacement.finish()?)
    }
}
