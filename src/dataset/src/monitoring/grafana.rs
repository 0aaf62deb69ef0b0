//! The table behind a panel of Grafana.
//!
//! "Series joined by time" has the column `Time` and one column for each series. Tables have a
//! column `Value` (or `Value #A`) and one for each label. Several tables may stand one below the
//! other.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::sort::SharedSort;

use super::columns::{self, Column};
use super::{Export, Sample, Series, quantity, timestamps};
use crate::DatasetError;
use crate::notation::Notation;
use crate::table::{
    DELIMITERS, HEADER_WITHIN, line_of, next, reader, reader_position, refuse_formula_errors,
    row_fix,
};

/// A header and the rows below it.
struct Table {
    headings: Vec<String>,
    rows: Vec<Row>,
}

struct Row {
    line: u64,
    /// One for each heading.
    cells: Vec<String>,
}

/// The content of the tables; `None` if no header of Grafana is among the first rows.
pub(super) fn read(text: &str) -> Option<Result<Export, DatasetError>> {
    let delimiter = DELIMITERS.into_iter().find(|delimiter| {
        let mut reader = reader(text, *delimiter);
        let mut record = csv::StringRecord::new();
        (0..HEADER_WITHIN).any(|_| next(&mut reader, &mut record) && is_header(&record))
    })?;
    Some(
        split_tables(text, delimiter)
            .and_then(|tables| to_export(&tables, &Notation::of(delimiter))),
    )
}

fn is_header(record: &csv::StringRecord) -> bool {
    let cells = || record.iter().map(str::trim).filter(|cell| !cell.is_empty());
    let has_keyword =
        cells().any(|cell| columns::time_column(cell).is_some() || columns::is_value_heading(cell));
    // `Date,2024-06-01` is a title.
    has_keyword && cells().count() >= 2 && !cells().any(timestamps::is_date)
}

fn split_tables(text: &str, delimiter: u8) -> Result<Vec<Table>, DatasetError> {
    refuse_formula_errors(text)?;
    let mut reader = reader(text, delimiter);
    let mut record = csv::StringRecord::new();
    let mut tables: Vec<Table> = Vec::new();
    while next(&mut reader, &mut record) {
        let mut cells: Vec<String> = record.iter().map(|cell| cell.trim().to_owned()).collect();
        while cells.last().is_some_and(String::is_empty) {
            cells.pop();
        }
        // A remark or a label may be the word `time`.
        let has_time = tables.last().is_some_and(|table| table.has_time_in(&cells));
        if !has_time && is_header(&record) {
            if tables.last().is_none_or(|table| table.headings != cells) {
                tables.push(Table { headings: cells, rows: Vec::new() });
            }
            continue;
        }
        // Titles stand above the header.
        let Some(table) = tables.last_mut() else { continue };
        let line = line_of(text, reader_position(&record));
        // An unquoted comma would leave a part of a number in a column without a name.
        if cells.len() > table.headings.len() {
            let (expected, found) = (table.headings.len(), cells.len());
            return Err(DatasetError::Columns {
                line,
                expected,
                found,
                fix: row_fix(delimiter, true),
            });
        }
        cells.resize(table.headings.len(), String::new());
        table.rows.push(Row { line, cells });
    }
    Ok(tables)
}

fn to_export(tables: &[Table], notation: &Notation) -> Result<Export, DatasetError> {
    // The times of all tables are read together, so that they get the same order of day and month.
    let mut time_cells: Vec<(u64, String)> = Vec::new();
    for table in tables.iter().filter(|table| table.has_times()) {
        for row in &table.rows {
            time_cells.push((row.line, table.time_text(row)?));
        }
    }
    let texts: Vec<&str> = time_cells.iter().map(|(_, text)| text.as_str()).collect();
    let (times, clock) = timestamps::parse_column(&texts).map_err(|error| {
        let (line, found) = &time_cells[error.index];
        field_error(*line, "Time", error.expected, found, error.fix)
    })?;
    let mut export = Export { clock, ..Export::default() };
    times.iter().for_each(|at| export.include_time(*at));
    let mut positions = BTreeMap::new();
    let mut remaining = times.as_slice();
    for table in tables {
        let (times, rest) =
            remaining.split_at(if table.has_times() { table.rows.len() } else { 0 });
        remaining = rest;
        table.add_series(times, notation, &mut export.series, &mut positions);
    }
    export.series = merge_spellings(export.series);
    Ok(export)
}

/// Joins series that differ only in letter case and have no time in common: they are one series in
/// an edited table.
fn merge_spellings(all: Vec<Series>) -> Vec<Series> {
    let mut merged: Vec<Series> = Vec::new();
    let mut positions: BTreeMap<String, usize> = BTreeMap::new();
    for series in all {
        let position = *positions.entry(series.describe().to_lowercase()).or_insert(merged.len());
        let is_same_series = |first: &Series| {
            let times: BTreeSet<i64> = first.samples.iter().map(|sample| sample.at).collect();
            first.describe() != series.describe()
                && series.samples.iter().all(|sample| !times.contains(&sample.at))
        };
        match merged.get_mut(position) {
            Some(first) if is_same_series(first) => {
                first.samples.extend(series.samples);
                first.samples.shared_sort_by_key(|sample| sample.line);
                first.error = first.error.take().or(series.error);
            }
            _ => merged.push(series),
        }
    }
    merged
}

/// What identifies a series across tables: its heading, how many columns before it have the same,
/// and its cells with name and labels.
type SeriesKey<'a> = (&'a str, usize, Vec<&'a str>);

impl Table {
    fn has_times(&self) -> bool {
        self.headings.iter().any(|heading| columns::time_column(heading).is_some())
    }

    /// Whether a row has a number where this table has its times.
    fn has_time_in(&self, cells: &[String]) -> bool {
        let is_number = |cell: &str| cell.starts_with(|first: char| first.is_ascii_digit());
        self.headings
            .iter()
            .zip(cells)
            .any(|(heading, cell)| is_number(cell) && columns::time_column(heading).is_some())
    }

    /// The time of a row. Date and time of day may have a column each.
    fn time_text(&self, row: &Row) -> Result<String, DatasetError> {
        let cells_of = |column: Column| {
            let cells = self
                .headings
                .iter()
                .zip(&row.cells)
                .filter(move |(heading, _)| columns::time_column(heading) == Some(column));
            cells.map(|(_, cell)| cell.as_str())
        };
        let time = cells_of(Column::Time).next().unwrap_or_default();
        // A table may have each time both as a date and as whole seconds since 1970.
        let is_same = |other: &str| {
            other == time
                || timestamps::parse_column(&[time, other])
                    .is_ok_and(|(both, _)| both[0].abs_diff(both[1]) <= 1_000)
                    && other.contains(':') != time.contains(':')
        };
        if let Some(other) = cells_of(Column::Time).find(|other| !is_same(other)) {
            let fix = "keep one column of times: export the \"Series joined by time\"";
            return Err(field_error(
                row.line,
                "Time",
                "one time in each row",
                &format!("{time} and {other}"),
                fix,
            ));
        }
        let hour = time.split_once(':').map(|(hour, _)| hour);
        let needs_date = time.is_empty() || hour.is_some_and(|hour| hour.len() <= 2);
        Ok(match cells_of(Column::Date).next() {
            Some(date) if needs_date => format!("{date} {time}").trim().to_owned(),
            _ => time.to_owned(),
        })
    }

    /// Adds the values to their series. `times` has one for each row, or none; `positions` are
    /// those in `found`.
    fn add_series<'a>(
        &'a self,
        times: &[i64],
        notation: &Notation,
        found: &mut Vec<Series>,
        positions: &mut BTreeMap<SeriesKey<'a>, usize>,
    ) {
        let cells: Vec<&[String]> = self.rows.iter().map(|row| row.cells.as_slice()).collect();
        let mut roles = columns::classify(&self.headings, &cells);
        columns::ignore_text_beside_series(&mut roles, &self.headings, &cells, times);
        let indices = |wanted: &[Column]| {
            (0..roles.len()).filter(|index| wanted.contains(&roles[*index])).collect::<Vec<usize>>()
        };
        let (key_columns, value_columns) =
            (indices(&[Column::SeriesName, Column::Label]), indices(&[Column::Values]));
        let unit_column = roles.iter().position(|role| *role == Column::Unit);
        let namesakes = |index: usize| {
            self.headings[..index].iter().filter(|other| **other == self.headings[index]).count()
        };
        let namesakes: Vec<usize> = (0..roles.len()).map(namesakes).collect();
        for (row_index, row) in self.rows.iter().enumerate() {
            let at = times.get(row_index).copied().unwrap_or(0);
            let key_cells: Vec<&str> =
                key_columns.iter().map(|index| row.cells[*index].as_str()).collect();
            for &index in &value_columns {
                let (heading, cell) = (self.headings[index].as_str(), row.cells[index].as_str());
                if quantity::is_missing(cell) {
                    continue;
                }
                let position = *positions
                    .entry((heading, namesakes[index], key_cells.clone()))
                    .or_insert_with(|| {
                        found.push(self.new_series(heading, &roles, row));
                        found.len() - 1
                    });
                let series = &mut found[position];
                let with_unit = unit_column.map(|unit| format!("{cell} {}", row.cells[unit]));
                let cell = with_unit.as_deref().unwrap_or(cell);
                match quantity::parse(cell, notation) {
                    Ok((value, measure)) => {
                        series.samples.push(Sample { at, value, measure, line: Some(row.line) })
                    }
                    Err(fix) => {
                        _ = series.error.get_or_insert_with(|| {
                            field_error(row.line, heading, "a number", cell, fix)
                        })
                    }
                }
            }
        }
    }

    /// The series of a column and a row, without values yet.
    fn new_series(&self, heading: &str, roles: &[Column], row: &Row) -> Series {
        let name_column = roles.iter().position(|role| *role == Column::SeriesName);
        // A heading such as `Value (ms)` or `Value #B` says more than the column of names does.
        let mut series = match (name_column, heading.split_once(' ')) {
            (Some(index), None) => Series::named(&row.cells[index]),
            _ => Series::named(heading),
        };
        for (index, role) in roles.iter().enumerate() {
            let cell = &row.cells[index];
            let is_name = Some(index) == name_column && !heading.contains(' ');
            if matches!(role, Column::Label | Column::SeriesName) && !is_name {
                series.labels.insert(self.headings[index].clone(), cell.clone());
            }
        }
        series
    }
}

fn field_error(line: u64, column: &str, expected: &str, found: &str, fix: &str) -> DatasetError {
    DatasetError::Field {
        line,
        column: column.to_owned(),
        expected: expected.to_owned(),
        found: found.to_owned(),
        fix: fix.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Vec<(String, Vec<(i64, f64)>)> {
        let samples = |series: &Series| {
            series.samples.iter().map(|sample| (sample.at / 1_000, sample.value)).collect()
        };
        read(text)
            .unwrap()
            .unwrap()
            .series
            .iter()
            .map(|series| (series.title(), samples(series)))
            .collect()
    }

    #[test]
    fn series_joined_by_time_are_read_with_and_without_formats() {
        let expected = vec![
            ("web".to_owned(), vec![(1_704_067_200, 12.0), (1_704_067_215, 1_500.0)]),
            ("cart".to_owned(), vec![(1_704_067_215, 3.0)]),
        ];
        for text in [
            "\"Time\",\"web\",\"cart\"\n1704067200000,12,\n1704067215000,1500,3\n",
            "sep=,\r\n\"Time\",\"web\",\"cart\"\r\n2024-01-01 00:00:00,12 req/s,\r\n2024-01-01 \
             00:00:15,1.5K req/s,3 req/s\r\n",
            "Time;{zone=\"web\"};{zone=\"cart\"}\n2024-01-01T00:00:00.000Z;12;null\n\
             2024-01-01T00:00:15.000Z;1500;3\n",
        ] {
            assert_eq!(found(text), expected, "{text}");
        }
    }

    #[test]
    fn rows_with_labels_and_tables_below_each_other_are_read() {
        let by_label = "Time,service,Value #A\n1704067200000,web,12\n1704067200000,cart,3\n\
            1704067215000,web,13\n";
        let expected = vec![
            ("web".to_owned(), vec![(1_704_067_200, 12.0), (1_704_067_215, 13.0)]),
            ("cart".to_owned(), vec![(1_704_067_200, 3.0)]),
        ];
        assert_eq!(found(by_label), expected);
        let tables = "Time,web\n1704067200000,12\n1704067215000,13\n\nTime,cart\n1704067200000,3\n";
        assert_eq!(found(tables), expected);
    }

    #[test]
    fn a_cell_that_cannot_be_read_is_named() {
        let error =
            read("Time,web\n1704067200000,12\n1704067215000,few\n").unwrap().unwrap().series[0]
                .check()
                .unwrap_err()
                .to_string();
        assert!(
            error.starts_with("line 3, column `web`: expected a number, found `few`"),
            "{error}"
        );
        let error = read("Time,web\n1704067200000,12\n1704067215000,1,234\n")
            .unwrap()
            .unwrap_err()
            .to_string();
        assert!(error.contains("line 3") && error.contains("unquoted comma"), "{error}");
        let error = read("Time,web\nyesterday,12\n").unwrap().unwrap_err().to_string();
        assert!(error.contains("column `Time`") && error.contains("Formatted data"), "{error}");
    }
}
