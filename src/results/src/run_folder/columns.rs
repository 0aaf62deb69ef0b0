//! Any Parquet table of hms as plain columns, for callers that show tables and do not use polars.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use polars::prelude::*;

use super::{ResultsError, Role};

/// A table, column by column.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Columns {
    /// Rows.
    pub rows: usize,
    /// Columns of numbers, counts and switches (1 and 0), in the order of the file; NaN where there
    /// is no value.
    pub numbers: Vec<(String, Vec<f64>)>,
    /// Columns of texts; empty where there is none.
    pub texts: Vec<(String, Vec<String>)>,
    /// What the file says about its columns, by name.
    pub notes: BTreeMap<String, Note>,
}

/// What a file says about a column.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Note {
    /// Its unit; empty where there is none.
    pub unit: String,
    /// Its meaning.
    pub help: String,
    /// What it is to a search. `None` in tables of searches that were written before their columns
    /// had roles.
    pub role: Option<Role>,
}

impl Columns {
    /// A column of numbers.
    pub fn number(&self, name: &str) -> Option<&[f64]> {
        self.numbers.iter().find(|(known, _)| known == name).map(|(_, values)| values.as_slice())
    }

    /// A column of texts.
    pub fn text(&self, name: &str) -> Option<&[String]> {
        self.texts.iter().find(|(known, _)| known == name).map(|(_, values)| values.as_slice())
    }

    /// Reads a Parquet file.
    ///
    /// # Errors
    /// [`ResultsError::Io`], [`ResultsError::Changed`] and [`ResultsError::Table`].
    pub fn read(path: &Path) -> Result<Columns, ResultsError> {
        super::check_table(path)?;
        let file = File::open(path).map_err(ResultsError::io("read", path))?;
        let mut reader = ParquetReader::new(file);
        let (schema, frame) = super::decode(|| Ok((reader.schema()?, reader.finish()?)))
            .map_err(ResultsError::table(path))?;
        let columns = Columns::of(&frame).map_err(ResultsError::table(path))?;
        let note = |field: &ArrowField| {
            let about = field.metadata.as_ref()?;
            let text = |key: &str| about.get(key).map(|text| text.to_string()).unwrap_or_default();
            Some((
                field.name.to_string(),
                Note {
                    unit: text("unit"),
                    help: text("description"),
                    role: Role::named(&text("role")),
                },
            ))
        };
        Ok(Columns { notes: schema.iter_values().filter_map(note).collect(), ..columns })
    }

    /// Takes the values of a table, without notes.
    ///
    /// # Errors
    /// If a column has neither texts nor numbers.
    pub fn of(frame: &DataFrame) -> PolarsResult<Columns> {
        let mut columns = Columns { rows: frame.height(), ..Columns::default() };
        for column in frame.columns() {
            let name = column.name().to_string();
            if let Ok(texts) = column.str() {
                columns.texts.push((
                    name,
                    texts.iter().map(|text| text.unwrap_or_default().to_owned()).collect(),
                ));
            } else {
                let numbers = column.cast(&DataType::Float64)?;
                columns.numbers.push((
                    name,
                    numbers.f64()?.iter().map(|number| number.unwrap_or(f64::NAN)).collect(),
                ));
            }
        }
        Ok(columns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture;
    use crate::{Build, write};

    #[test]
    fn a_written_table_is_read_in_columns() {
        let inputs = fixture::inputs(1);
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("run");
        write(&path, &inputs, &fixture::run(&inputs), &Build::default()).unwrap();
        let incidents = Columns::read(&path.join("incidents.parquet")).unwrap();
        assert_eq!(incidents.rows, 2);
        assert_eq!(incidents.text("kind").unwrap(), ["partition", "agent_crash"]);
        assert_eq!(incidents.number("start_ns").unwrap(), [6e9, 12e9]);
        assert!(
            incidents.number("possible").unwrap().iter().all(|flag| *flag == 1.0 || *flag == 0.0)
        );
    }

    #[test]
    fn the_notes_of_a_table_say_units_and_meaning() {
        let inputs = fixture::inputs(1);
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("run");
        write(&path, &inputs, &fixture::run(&inputs), &Build::default()).unwrap();
        let incidents = Columns::read(&path.join("incidents.parquet")).unwrap();
        let start = &incidents.notes["start_ns"];
        assert_eq!((start.unit.as_str(), start.role), ("ns", None));
        assert!(!start.help.is_empty());
    }

    #[test]
    fn what_is_no_table_is_refused_with_its_name() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("front.parquet");
        std::fs::write(&path, "not a table").unwrap();
        assert!(Columns::read(&path).unwrap_err().to_string().contains("front.parquet"));
    }
}
