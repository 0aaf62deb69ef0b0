//! JSON lines: an object for each row, with the columns in their order. A seed is followed by its
//! [text](hms_inputs::seeds).

use std::io::{self, BufWriter, Write};

use hms_inputs::seeds::{SEED, SEED_TEXT};
use polars::prelude::{AnyValue, DataFrame, IntoColumn, NewChunkedArray, StringChunked};

use super::{ExportError, batches};
use crate::{Results, Table};

pub(super) fn write(
    results: &Results,
    table: Table,
    out: &mut dyn Write,
) -> Result<(), ExportError> {
    batches(results, table, |frame| write_frame(frame, out))
}

/// Writes a frame. Numbers that are not finite become `null`, as JSON has none.
pub(super) fn write_frame(mut frame: DataFrame, out: &mut dyn Write) -> Result<(), ExportError> {
    if let Some(index) = frame.get_column_index(SEED)
        && frame.get_column_index(SEED_TEXT).is_none()
        && let Ok(seeds) = frame.columns()[index].u64()
    {
        let texts = seeds.iter().map(|seed| seed.map(|seed| seed.to_string()));
        let texts = StringChunked::from_iter_options(SEED_TEXT.into(), texts).into_column();
        frame.insert_column(index + 1, texts)?;
    }
    frame.rechunk_mut();
    let keys: Vec<String> = frame
        .columns()
        .iter()
        .map(|column| format!("{}:", serde_json::Value::from(column.name().as_str())))
        .collect();
    let mut out = BufWriter::new(out);
    for row in 0..frame.height() {
        for (index, (key, column)) in keys.iter().zip(frame.columns()).enumerate() {
            out.write_all(if index == 0 { b"{" } else { b"," })?;
            out.write_all(key.as_bytes())?;
            write_value(&column.get(row)?, &mut out).map_err(io::Error::from)?;
        }
        out.write_all(b"}\n")?;
    }
    Ok(out.flush()?)
}

fn write_value(value: &AnyValue<'_>, out: impl Write) -> serde_json::Result<()> {
    match value {
        AnyValue::Null => serde_json::to_writer(out, &()),
        AnyValue::Boolean(value) => serde_json::to_writer(out, value),
        AnyValue::Float32(value) => serde_json::to_writer(out, value),
        AnyValue::Float64(value) => serde_json::to_writer(out, value),
        value if value.is_integer() => serde_json::to_writer(out, &value.extract::<i128>()),
        value => serde_json::to_writer(out, &value.str_value()),
    }
}
