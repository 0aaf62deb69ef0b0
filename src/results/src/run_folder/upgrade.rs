//! All that is known of the runs of earlier releases: their tables lack the later columns. A later
//! table is missing from their manifest, as [`Results::has`](super::Results::has) tells.

use polars::prelude::*;

use super::schema::Table;

/// A table that was written before some of its columns existed has no values there.
///
/// # Errors
/// If the frame has other columns in place of those of the table.
pub fn with_later_columns(mut frame: DataFrame, table: Table) -> PolarsResult<DataFrame> {
    let columns = table.columns();
    let unknown: Vec<_> = columns
        .iter()
        .filter(|column| column.optional && frame.column(column.name).is_err())
        .collect();
    if unknown.is_empty() {
        return Ok(frame);
    }
    for column in unknown {
        frame.with_column(Column::full_null(
            column.name.into(),
            frame.height(),
            &column.kind.dtype(),
        ))?;
    }
    // Unknown columns, and missing ones that must have values, are reported by the comparison of
    // schemas.
    match frame.width() == columns.len() {
        true => frame.select(columns.iter().map(|column| column.name)),
        false => Ok(frame),
    }
}
