//! Tables of a results folder in other formats, one file per format; and small tables that a caller
//! has put together.

pub(crate) mod csv;
mod file;
mod json_lines;
mod parquet;
mod sheet;

use std::io::{self, Write};

use hms_machine::listed;
use polars::prelude::{DataFrame, PolarsError};
use thiserror::Error;

use crate::{Results, ResultsError, Table};

pub use file::export_file;
pub use sheet::write_table;
pub use sheet::{Sheet, SheetColumn, Values};

/// Rows read and written at a time, which bounds memory.
const BATCH_ROWS: u64 = 1 << 18;

listed! {
    /// A format to write a table in.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Format {
        /// Comma-separated values with a header (RFC 4180). A null is an empty field, and text such
        /// as `=1+2` has an apostrophe before it.
        Csv = "csv",
        /// One JSON object per line. A null is `null`.
        JsonLines = "jsonl",
        /// Parquet, as written in the folder.
        Parquet = "parquet",
    }
}

/// Why a table cannot be exported.
#[derive(Debug, Error)]
pub enum ExportError {
    /// The table cannot be read.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// The output cannot be written.
    #[error("cannot write the exported table: {0}")]
    Write(#[from] io::Error),
    /// A row cannot be put in the format.
    #[error("cannot convert the table to this format: {0}")]
    Format(#[from] PolarsError),
}

/// Writes a table of `results` to `out`; gives the number of rows.
pub fn export(
    results: &Results,
    table: Table,
    format: Format,
    out: &mut dyn Write,
) -> Result<u64, ExportError> {
    match format {
        Format::Csv => csv::write(results, table, out),
        Format::JsonLines => json_lines::write(results, table, out),
        Format::Parquet => parquet::write(results, table, out),
    }?;
    out.flush()?;
    Ok(results.row_count(table))
}

/// Reads a table batch by batch, at least one, which may be empty.
fn batches(
    results: &Results,
    table: Table,
    mut write: impl FnMut(DataFrame) -> Result<(), ExportError>,
) -> Result<(), ExportError> {
    let mut first = 0;
    loop {
        write(results.rows(table, first as usize, BATCH_ROWS as usize)?)?;
        first += BATCH_ROWS;
        if first >= results.row_count(table) {
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests;
