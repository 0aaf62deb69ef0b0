//! The names of the tables of a search, and how their columns are made and written.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::Path;

use hms_results::{About, ResultsError, Role, write_frame};
use polars::prelude::*;

/// Every candidate that was measured.
pub const HISTORY: &str = "history.parquet";
/// The population after each generation.
pub const GENERATIONS: &str = "generations.parquet";
/// The finalists.
pub const FRONT: &str = "front.parquet";

pub(crate) type Columns = Vec<(Column, About)>;

fn about(name: &str, unit: &str, help: &str) -> About {
    About { name: name.to_owned(), unit: unit.to_owned(), help: help.to_owned(), role: None }
}

pub(crate) fn numbers(
    name: &str,
    unit: &str,
    help: &str,
    values: impl IntoIterator<Item = Option<f64>>,
) -> (Column, About) {
    (
        Float64Chunked::from_iter_options(name.into(), values.into_iter()).into_column(),
        about(name, unit, help),
    )
}

pub(crate) fn counts(
    name: &str,
    help: &str,
    values: impl IntoIterator<Item = Option<u64>>,
) -> (Column, About) {
    (
        UInt64Chunked::from_iter_options(name.into(), values.into_iter()).into_column(),
        about(name, "count", help),
    )
}

pub(crate) fn texts<'a>(
    name: &str,
    help: &str,
    values: impl IntoIterator<Item = Option<&'a str>>,
) -> (Column, About) {
    (
        StringChunked::from_iter_options(name.into(), values.into_iter()).into_column(),
        about(name, "", help),
    )
}

pub(crate) fn switches(
    name: &str,
    help: &str,
    values: impl IntoIterator<Item = bool>,
) -> (Column, About) {
    let values = values.into_iter().map(Some);
    (BooleanChunked::from_iter_options(name.into(), values).into_column(), about(name, "", help))
}

/// The column with its role in the search.
pub(crate) fn as_role(role: Role, (column, about): (Column, About)) -> (Column, About) {
    (column, About { role: Some(role), ..about })
}

/// Writes a table, completely or not at all. Of two columns with one name, the first counts.
pub(crate) fn write(
    folder: &Path,
    file: &str,
    rows: usize,
    mut columns: Columns,
    sorted_by: &[&str],
) -> Result<(), ResultsError> {
    let mut names = BTreeSet::new();
    columns.retain(|(column, _)| names.insert(column.name().clone()));
    let (columns, about): (Vec<Column>, Vec<About>) = columns.into_iter().unzip();
    let mut frame =
        DataFrame::new(rows, columns).expect("columns of one length with distinct names");
    let (partial, place) = (folder.join(format!(".{file}.partial")), folder.join(file));
    let sink = File::create(&partial).map_err(ResultsError::io("write", &partial))?;
    let name = file.strip_suffix(".parquet").unwrap_or(file);
    write_frame(&sink, name, &mut frame, &about, sorted_by).map_err(ResultsError::table(&place))?;
    sink.sync_all().map_err(ResultsError::io("write", &partial))?;
    std::fs::rename(&partial, &place).map_err(ResultsError::io("put in place", &place))
}
