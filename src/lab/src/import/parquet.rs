//! Reads a table of spans from Parquet, one row group at a time.
//!
//! It uses polars' decoder and not its data frames, which are built without timestamps,
//! dictionaries and small integers.

use std::fmt::{self, Write};
use std::fs::File;
use std::io::{Cursor, Read, Seek, SeekFrom};

use hms_interop::error::BadInput;
use hms_interop::traces::{self, SPANS_MAX, SpanTable, Spans};
use hms_results::decode;
use polars::prelude::{PolarsError, PolarsResult};
use polars_arrow::array::{
    Array, BinaryViewArray, FixedSizeBinaryArray, Int64Array, Utf8ViewArray, get_display,
};
use polars_arrow::datatypes::{ArrowDataType, Field, TimeUnit};
use polars_parquet::read::schema::parquet_to_arrow_schema;
use polars_parquet::read::{
    BasicDecompressor, PageReader, RowGroupMetadata, column_iter_to_arrays, infer_schema,
    read_metadata,
};

use super::files::bad;

/// Most bytes of one page.
const PAGE_BYTES_MAX: usize = 1 << 30;

/// Adds the spans of a file, and returns their number: 0 if it is a table of something else.
pub(super) fn read(name: &str, mut file: &File, spans: &mut Spans) -> Result<usize, BadInput> {
    let damaged =
        |_: PolarsError| bad(name, "the Parquet file is damaged", "copy or export it again");
    let metadata = decode(|| read_metadata(&mut file)).map_err(damaged)?;
    let stated = decode(|| infer_schema(&metadata)).map_err(damaged)?;
    let stored =
        decode(|| Ok(parquet_to_arrow_schema(metadata.schema().fields()))).map_err(damaged)?;
    let fields: Vec<&Field> = stored.iter_values().collect();
    let names: Vec<&str> =
        fields.iter().map(|field| column_name(stated.get(&field.name).unwrap_or(field))).collect();
    if traces::recognize(name, names.join(",").as_bytes()).is_none() {
        return Ok(0);
    }
    let table = SpanTable::new(name, &names)?;
    let mut values = vec![String::new(); names.len()];
    let mut rows = 0;
    for group in &metadata.row_groups {
        if group.num_rows() > SPANS_MAX - rows {
            let cause = format!("there are more than {SPANS_MAX} spans");
            return Err(bad(name, &cause, "import a shorter period: a few minutes are enough"));
        }
        let mut columns = Vec::new();
        for position in table.columns() {
            let column = decode(|| read_column(file, group, fields[position])).map_err(damaged)?;
            columns.push((position, column));
        }
        for row in 0..group.num_rows() {
            for (position, column) in &columns {
                values[*position].clear();
                values[*position].push_str(column.value(row));
            }
            rows += 1;
            table.push(rows, &|position| &values[position], spans)?;
        }
    }
    Ok(rows)
}

/// The name of a column, with the unit that its type gives to a duration.
fn column_name(field: &Field) -> &str {
    match field.dtype() {
        ArrowDataType::Duration(unit) if field.name.to_lowercase().starts_with("duration") => {
            match unit {
                TimeUnit::Second => "duration_s",
                TimeUnit::Millisecond => "duration_ms",
                TimeUnit::Microsecond => "duration_us",
                TimeUnit::Nanosecond => "duration_ns",
            }
        }
        _ => &field.name,
    }
}

/// The values of a column as one text.
struct Column {
    text: String,
    /// Where each value begins, and where the last one ends.
    bounds: Vec<usize>,
}

impl Column {
    fn value(&self, row: usize) -> &str {
        &self.text[self.bounds[row]..self.bounds[row + 1]]
    }
}

fn read_column(mut file: &File, group: &RowGroupMetadata, field: &Field) -> PolarsResult<Column> {
    let mut pages = Vec::new();
    let mut types = Vec::new();
    for chunk in group.columns_under_root_iter(&field.name).into_iter().flatten() {
        let range = chunk.byte_range();
        let mut bytes = Vec::new();
        file.seek(SeekFrom::Start(range.start))?;
        file.take(range.end - range.start).read_to_end(&mut bytes)?;
        let reader = PageReader::new(Cursor::new(bytes.into()), chunk, Vec::new(), PAGE_BYTES_MAX);
        pages.push(BasicDecompressor::new(reader, Vec::new()));
        types.push(&chunk.descriptor().descriptor.primitive_type);
    }
    let mut column = Column { text: String::new(), bounds: vec![0] };
    for array in column_iter_to_arrays(pages, types, field.clone(), None)?.0 {
        let write_value = value_writer(array.as_ref());
        for row in 0..array.len() {
            if array.is_valid(row) {
                write_value(&mut column.text, row).expect("a string takes any text");
            }
            column.bounds.push(column.text.len());
        }
    }
    if column.bounds.len() != group.num_rows() + 1 {
        return Err(PolarsError::ShapeMismatch("a column lacks rows".into()));
    }
    Ok(column)
}

type ValueWriter<'a> = Box<dyn Fn(&mut String, usize) -> fmt::Result + 'a>;

fn value_writer(array: &dyn Array) -> ValueWriter<'_> {
    let any = array.as_any();
    // Timestamps too: their size tells their unit.
    if let Some(numbers) = any.downcast_ref::<Int64Array>() {
        Box::new(|out, row| write!(out, "{}", numbers.value(row)))
    } else if let Some(texts) = any.downcast_ref::<Utf8ViewArray>() {
        Box::new(|out, row| out.write_str(texts.value(row)))
    } else if let Some(bytes) = any.downcast_ref::<BinaryViewArray>() {
        Box::new(|out, row| write_bytes(out, bytes.value(row)))
    } else if let Some(bytes) = any.downcast_ref::<FixedSizeBinaryArray>() {
        Box::new(|out, row| write_bytes(out, bytes.value(row)))
    } else {
        get_display(array, "")
    }
}

/// Some programs store texts as bytes, and others store ids so.
fn write_bytes(out: &mut String, bytes: &[u8]) -> fmt::Result {
    match str::from_utf8(bytes) {
        Ok(text) if !text.contains(char::is_control) => out.write_str(text),
        Ok(_) | Err(_) => bytes.iter().try_for_each(|byte| write!(out, "{byte:02x}")),
    }
}
