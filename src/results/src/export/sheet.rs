//! A small table that a caller has put together, written to a file: the content of a window, with
//! its numbers unrounded.

use std::io::Write;

use polars::prelude::*;

use super::csv::write_frame;
use super::{ExportError, Format};

/// A table with a name. All columns have the same length.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sheet {
    /// Its name; the file's name is made of it.
    pub name: String,
    /// Columns from left to right, under distinct names.
    pub columns: Vec<SheetColumn>,
}

/// A column of a sheet.
#[derive(Clone, Debug, PartialEq)]
pub struct SheetColumn {
    /// Its heading; with its unit, where it has one.
    pub name: String,
    /// Its values.
    pub values: Values,
}

/// Values of one kind. `None` is an empty field in CSV and a null elsewhere.
#[derive(Clone, Debug, PartialEq)]
pub enum Values {
    /// Numbers.
    Numbers(Vec<Option<f64>>),
    /// Texts.
    Texts(Vec<Option<String>>),
}

impl Sheet {
    /// An empty sheet.
    pub fn new(name: impl Into<String>) -> Sheet {
        Sheet { name: name.into(), columns: Vec::new() }
    }

    /// Adds a column of numbers; values that are not numbers are left empty.
    #[must_use]
    pub fn numbers(
        mut self,
        name: impl Into<String>,
        values: impl IntoIterator<Item = Option<f64>>,
    ) -> Sheet {
        let values = Values::Numbers(
            values.into_iter().map(|value| value.filter(|value| value.is_finite())).collect(),
        );
        self.columns.push(SheetColumn { name: name.into(), values });
        self
    }

    /// With a column of texts more.
    #[must_use]
    pub fn texts<T: Into<String>>(
        mut self,
        name: impl Into<String>,
        values: impl IntoIterator<Item = Option<T>>,
    ) -> Sheet {
        let values = Values::Texts(values.into_iter().map(|value| value.map(Into::into)).collect());
        self.columns.push(SheetColumn { name: name.into(), values });
        self
    }

    /// Rows.
    pub fn rows(&self) -> usize {
        self.columns.first().map_or(0, |column| match &column.values {
            Values::Numbers(values) => values.len(),
            Values::Texts(values) => values.len(),
        })
    }

    /// Writes it.
    ///
    /// # Errors
    /// [`ExportError::Format`] if columns differ in length or share a name, or the output cannot be
    /// written.
    pub fn write(&self, format: Format, out: &mut dyn Write) -> Result<(), ExportError> {
        let column = |column: &SheetColumn| match &column.values {
            Values::Numbers(values) => Float64Chunked::from_iter_options(
                column.name.as_str().into(),
                values.iter().copied(),
            )
            .into_column(),
            Values::Texts(values) => StringChunked::from_iter_options(
                column.name.as_str().into(),
                values.iter().map(Option::as_deref),
            )
            .into_column(),
        };
        write_table(
            DataFrame::new(self.rows(), self.columns.iter().map(column).collect())?,
            format,
            out,
        )
    }
}

/// Writes a whole frame.
pub fn write_table(
    mut frame: DataFrame,
    format: Format,
    out: &mut dyn Write,
) -> Result<(), ExportError> {
    match format {
        Format::Csv => write_frame(frame, true, out)?,
        Format::JsonLines => super::json_lines::write_frame(frame, out)?,
        Format::Parquet => {
            ParquetWriter::new(&mut *out).set_parallel(false).finish(&mut frame)?;
        }
    }
    out.flush()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Columns;

    fn sheet() -> Sheet {
        Sheet::new("mine")
            .texts("kind", [Some("crash"), None])
            .numbers("notice (s)", [Some(1.5), Some(f64::NAN)])
    }

    #[test]
    fn a_sheet_is_written_with_empty_fields_for_what_is_not_there() {
        let mut csv = Vec::new();
        sheet().write(Format::Csv, &mut csv).unwrap();
        assert_eq!(String::from_utf8(csv).unwrap(), "kind,notice (s)\ncrash,1.5\n,\n");
        let mut lines = Vec::new();
        sheet().write(Format::JsonLines, &mut lines).unwrap();
        assert_eq!(String::from_utf8(lines).unwrap().lines().count(), 2);
    }

    #[test]
    fn texts_that_a_spreadsheet_would_run_stay_text_and_numbers_stay_numbers() {
        let names = ["=1+2", "=HYPERLINK(\"x\")", "+a", "-a", "@a", "\ta"];
        let sheet = Sheet::new("mine")
            .texts("=load", names.map(Some))
            .numbers("change", names.map(|_| Some(-1.5)));
        let mut csv = Vec::new();
        sheet.write(Format::Csv, &mut csv).unwrap();
        let csv = String::from_utf8(csv).unwrap();
        assert_eq!(
            csv,
            "'=load,change\n'=1+2,-1.5\n\"'=HYPERLINK(\"\"x\"\")\",-1.5\n'+a,-1.5\n'-a,-1.5\n\
             '@a,-1.5\n'\ta,-1.5\n"
        );
        let mut lines = Vec::new();
        sheet.write(Format::JsonLines, &mut lines).unwrap();
        assert!(
            String::from_utf8(lines).unwrap().starts_with("{\"=load\":\"=1+2\""),
            "other formats keep the text"
        );
    }

    #[test]
    fn a_sheet_in_parquet_is_read_back() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("mine.parquet");
        sheet().write(Format::Parquet, &mut std::fs::File::create(&path).unwrap()).unwrap();
        let read = Columns::read(&path).unwrap();
        assert_eq!((read.rows, read.text("kind").unwrap()[0].as_str()), (2, "crash"));
        assert!(read.number("notice (s)").unwrap()[1].is_nan());
    }

    #[test]
    fn columns_of_different_lengths_are_refused() {
        let wrong = sheet().numbers("more", [Some(1.0)]);
        assert!(wrong.write(Format::Csv, &mut Vec::new()).is_err());
    }
}
