//! Reading of tables as people and programs save them, with errors that name the place.
//!
//! Commas, semicolons or tabs separate the columns, which are found by their names. Lines above the
//! header, empty rows, repeated headers and columns of other names do not count.

use std::borrow::Cow;

use crate::DatasetError;
use crate::decimal::{self, Unit};
use crate::notation::Notation;
use crate::spreadsheet;
use hms_machine::Ratio;

/// What may separate columns; of two that fit equally well, the first.
pub(crate) const DELIMITERS: [u8; 3] = *b",;\t";
/// The header is one of the first this many rows.
pub(crate) const HEADER_WITHIN: usize = 20;

/// The shape of a table: its columns, and the advice for a file that has others.
pub(crate) struct Shape {
    columns: &'static [&'static str],
    /// How many of the columns, from the left, must be there.
    required: usize,
    origin: Origin,
    fix: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// This program's own format. People write such files by hand: a misspelt column must not be
    /// ignored.
    Canonical,
    /// A publisher's format, whose other columns are many.
    Published,
}

/// Where the header stands, and how columns are separated.
struct Start {
    delimiter: u8,
    /// Rows above the header.
    above: usize,
}

/// Where the columns of a shape stand in a file.
struct Header {
    places: Vec<Option<usize>>,
    /// Columns up to the last that has a name: some publishers end each row with a comma.
    width: usize,
    record: csv::StringRecord,
}

/// One row and where it stood.
pub(crate) struct Row<'a> {
    pub(crate) line: u64,
    shape: &'a Shape,
    places: &'a [Option<usize>],
    fields: &'a csv::StringRecord,
    notation: &'a Notation,
}

impl Shape {
    /// A table that this program writes; the first `required` columns must be there.
    pub(crate) const fn canonical(columns: &'static [&'static str], required: usize) -> Self {
        Shape {
            columns,
            required,
            origin: Origin::Canonical,
            fix: "convert other formats with `hms dataset import`",
        }
    }

    /// A publisher's table; `fix` says where to get it.
    pub(crate) const fn published(columns: &'static [&'static str], fix: &'static str) -> Self {
        Shape { columns, required: columns.len(), origin: Origin::Published, fix }
    }

    /// The same, where only the first `required` columns must be there.
    pub(crate) const fn requiring(self, required: usize) -> Self {
        Shape { required, ..self }
    }

    /// The columns that must be there, or all that may, as a header.
    pub(crate) fn expected(&self) -> String {
        match self.origin {
            Origin::Canonical => self.columns.join(","),
            Origin::Published => self.columns[..self.required].join(","),
        }
    }

    /// How many columns of the shape a record names.
    fn named_by(&self, record: &csv::StringRecord) -> usize {
        self.columns.iter().filter(|column| record.iter().any(|name| same(name, column))).count()
    }

    /// Finds the record that names most columns.
    fn start(&self, text: &str) -> Start {
        let mut start = Start { delimiter: DELIMITERS[0], above: 0 };
        let mut most = 0;
        for delimiter in DELIMITERS {
            let mut reader = reader(text, delimiter);
            let mut record = csv::StringRecord::new();
            for above in 0..HEADER_WITHIN {
                if !next(&mut reader, &mut record) {
                    break;
                }
                let named = self.named_by(&record);
                if named > most {
                    most = named;
                    start = Start { delimiter, above };
                }
            }
        }
        start
    }
}

/// Whether a heading is the name of a column. Capital letters do not count, nor does what stands
/// between the words: `RTT (ms)` is `rtt_ms`.
fn same(name: &str, column: &str) -> bool {
    let words = |text: &str| -> Vec<String> {
        let words =
            text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
        words.map(str::to_lowercase).collect()
    };
    name.trim().eq_ignore_ascii_case(column) || words(name) == words(column)
}

pub(crate) fn reader(text: &str, delimiter: u8) -> csv::Reader<&[u8]> {
    let mut builder = csv::ReaderBuilder::new();
    builder
        .has_headers(false)
        .flexible(true)
        .comment(Some(b'#'))
        .delimiter(delimiter)
        .from_reader(text.as_bytes())
}

/// Reads the next record that is not empty; false at the end.
pub(crate) fn next(reader: &mut csv::Reader<&[u8]>, record: &mut csv::StringRecord) -> bool {
    while reader.read_record(record).expect("text in memory is UTF-8 and rows may differ in length")
    {
        if record.iter().any(|field| !field.trim().is_empty()) {
            return true;
        }
    }
    false
}

/// Calls `visit` for every row below the header; lines that start with `#` are comments, unless it
/// is the error of a formula.
pub(crate) fn read(
    text: &str,
    shape: &Shape,
    mut visit: impl FnMut(&Row<'_>) -> Result<(), DatasetError>,
) -> Result<(), DatasetError> {
    refuse_formula_errors(text)?;
    let Start { delimiter, above } = shape.start(text);
    let notation = Notation::of(delimiter);
    let mut reader = reader(text, delimiter);
    let mut record = csv::StringRecord::new();
    let mut header: Option<Header> = None;
    let mut passed = 0;
    while next(&mut reader, &mut record) {
        let line = line_of(text, reader_position(&record));
        let Some(Header { places, width, record: names }) = &header else {
            if passed == above {
                header = Some(Header::find(line, &record, shape)?);
            } else if is_data(&record, shape) {
                let fix = "move the header above the first row of data".to_owned();
                let found = record.iter().collect::<Vec<_>>().join(",");
                return Err(DatasetError::Header { line, expected: shape.expected(), found, fix });
            }
            passed += 1;
            continue;
        };
        if record == *names {
            continue;
        }
        // In a row of our own formats, one field too many is a decimal comma rather than a comma at
        // the end.
        let most = if shape.origin == Origin::Canonical { names.len() } else { usize::MAX };
        if record.len() < *width
            || record.len() > most
            || record.iter().skip(*width).any(|field| !field.is_empty())
        {
            let found = record.len();
            return Err(DatasetError::Columns {
                line,
                expected: *width,
                found,
                fix: row_fix(delimiter, found > *width),
            });
        }
        visit(&Row { line, shape, places, fields: &record, notation: &notation })?;
    }
    match header {
        Some(_) => Ok(()),
        None => Err(DatasetError::Empty {
            expected: format!("the header `{}` and rows", shape.expected()),
        }),
    }
}

pub(crate) fn reader_position(record: &csv::StringRecord) -> &csv::Position {
    record.position().expect("a record that was read has a position")
}

/// What to do about a row with too few or too many fields.
pub(crate) fn row_fix(delimiter: u8, too_many: bool) -> String {
    match delimiter {
        b';' => "check the row for a missing or unquoted semicolon",
        b'\t' => "check the row for a missing or unquoted tab",
        _ if too_many => {
            "check the row for an unquoted comma; numbers with a decimal comma need \
            semicolons between the columns"
        }
        _ => "check the row for a missing or unquoted comma",
    }
    .to_owned()
}

/// Whether a row above the header is one of data, not a title: it is as wide as a row, and has a
/// number.
fn is_data(record: &csv::StringRecord, shape: &Shape) -> bool {
    let filled = record.iter().map(str::trim).filter(|field| !field.is_empty());
    filled.clone().count() >= shape.required
        && filled.clone().any(|field| field.replace(',', ".").parse::<f64>().is_ok())
}

/// A row that begins with the error of a formula would be taken for a comment.
pub(crate) fn refuse_formula_errors(text: &str) -> Result<(), DatasetError> {
    // Within quotation marks, a line is part of a text.
    let mut quoted = false;
    let mut is_outside = |line: &str| {
        let outside = !quoted;
        if !(outside && line.starts_with('#')) {
            quoted ^= line.matches('"').count() % 2 == 1;
        }
        outside
    };
    let mut lines =
        text.lines().enumerate().filter(|(_, line)| is_outside(line) && line.starts_with('#'));
    match lines.find_map(|(index, line)| Some((index, spreadsheet::formula_error(line)?))) {
        None => Ok(()),
        Some((index, found)) => Err(DatasetError::Field {
            line: index as u64 + 1,
            column: "1".to_owned(),
            expected: "a value, not the error of a spreadsheet".to_owned(),
            found: found.to_owned(),
            fix: "correct the cell, or remove the row, and save the table again".to_owned(),
        }),
    }
}

/// The line of a record from 1: the reader's position may be before empty lines, comments and half
/// a line end that it skips.
pub(crate) fn line_of(text: &str, position: &csv::Position) -> u64 {
    let mut line = position.line();
    let mut rest = &text.as_bytes()[position.byte() as usize..];
    while let Some(first) = rest.first() {
        match first {
            b'\r' => rest = &rest[1..],
            b'\n' => {
                line += 1;
                rest = &rest[1..];
            }
            b'#' => {
                rest = &rest[rest.iter().position(|byte| *byte == b'\n').unwrap_or(rest.len())..]
            }
            _ => break,
        }
    }
    line
}

impl Header {
    fn find(line: u64, record: &csv::StringRecord, shape: &Shape) -> Result<Header, DatasetError> {
        let names: Vec<&str> = record.iter().map(str::trim).collect();
        let width = names.iter().rposition(|name| !name.is_empty()).map_or(0, |last| last + 1);
        let wrong = |fix: String| DatasetError::Header {
            line,
            expected: shape.expected(),
            found: names[..width].join(","),
            fix,
        };
        let places: Vec<Option<usize>> = shape
            .columns
            .iter()
            .map(|column| names.iter().position(|name| same(name, column)))
            .collect();
        if let Some(missing) = places[..shape.required].iter().position(Option::is_none) {
            return Err(wrong(format!(
                "the column `{}` is missing: {}",
                shape.columns[missing], shape.fix
            )));
        }
        if let Some(twice) = shape
            .columns
            .iter()
            .find(|column| names.iter().filter(|name| same(name, column)).count() > 1)
        {
            return Err(wrong(format!(
                "the column `{twice}` appears twice: remove or rename one of the two"
            )));
        }
        let absent = || {
            shape
                .columns
                .iter()
                .zip(&places)
                .filter(|(_, place)| place.is_none())
                .map(|(column, _)| *column)
        };
        let misspelt = names
            .iter()
            .find_map(|name| Some((name, absent().find(|column| resembles(name, column))?)));
        if let Some((name, column)) = misspelt.filter(|_| shape.origin == Origin::Canonical) {
            return Err(wrong(format!("is `{name}` meant to be `{column}`? Rename or remove it")));
        }
        Ok(Header { places, width, record: record.clone() })
    }
}

/// Whether a heading may be a misspelt name of a column, or state another unit: they begin with the
/// same three letters, differ in one, or have the same in another order.
fn resembles(name: &str, column: &str) -> bool {
    let (name, column) = (name.to_ascii_lowercase(), column.to_ascii_lowercase());
    let begin = |text: &str| text.chars().take(3).collect::<String>();
    let differ = name.chars().zip(column.chars()).filter(|(left, right)| left != right).count();
    let sorted = |text: &str| {
        let mut letters: Vec<char> = text.chars().collect();
        letters.sort_unstable();
        letters
    };
    let (left, right) = (sorted(&name), sorted(&column));
    begin(&name) == begin(&column) || left == right || (left.len() == right.len() && differ == 1)
}

impl Row<'_> {
    /// The text of column `index` of the shape; empty for an optional column that the file does not
    /// have.
    pub(crate) fn text(&self, index: usize) -> &str {
        spreadsheet::from_cell(
            self.places[index].and_then(|place| self.fields.get(place)).unwrap_or("").trim(),
        )
    }

    /// The same for a number, with a decimal point.
    fn plain(&self, index: usize) -> Result<Cow<'_, str>, DatasetError> {
        self.notation
            .plain(self.text(index))
            .map_err(|fix| self.error(index, "a number that can be read in one way only", fix))
    }

    pub(crate) fn error(&self, index: usize, expected: &str, fix: &str) -> DatasetError {
        DatasetError::Field {
            line: self.line,
            column: self.shape.columns[index].to_owned(),
            expected: expected.to_owned(),
            found: self.text(index).to_owned(),
            fix: fix.to_owned(),
        }
    }

    pub(crate) fn whole<T: std::str::FromStr>(&self, index: usize) -> Result<T, DatasetError> {
        let whole = decimal::whole(&self.plain(index)?).and_then(|digits| digits.parse().ok());
        whole.ok_or_else(|| self.error(index, "a whole number, 0 or more", "write digits only"))
    }

    pub(crate) fn number(&self, index: usize) -> Result<f64, DatasetError> {
        let number: f64 = self
            .plain(index)?
            .parse()
            .map_err(|_| self.error(index, "a number", "write it as 12.5"))?;
        if number.is_finite() {
            Ok(number)
        } else {
            Err(self.error(index, "a finite number", "write it as 12.5"))
        }
    }

    pub(crate) fn ratio(&self, index: usize) -> Result<Ratio, DatasetError> {
        Ratio::new(self.number(index)?)
            .map_err(|_| self.error(index, "a share between 0 and 1", "1 is all of it"))
    }

    /// Nanoseconds from a decimal number of `unit`s.
    pub(crate) fn nanos(&self, index: usize, unit: Unit) -> Result<u64, DatasetError> {
        decimal::parse(&self.plain(index)?, unit).ok_or_else(|| {
            self.error(
                index,
                &format!("a number of {}, 0 or more", unit.name()),
                "write it as 12.5, without sign or unit",
            )
        })
    }

    /// Like [`Row::nanos`], where an empty field is `None`.
    pub(crate) fn optional_nanos(
        &self,
        index: usize,
        unit: Unit,
    ) -> Result<Option<u64>, DatasetError> {
        if self.text(index).is_empty() { Ok(None) } else { self.nanos(index, unit).map(Some) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str, shape: &Shape) -> Result<Vec<(u64, String)>, String> {
        let mut lines = Vec::new();
        let read = read(text, shape, |row| {
            lines.push((row.line, format!("{}|{}", row.text(0), row.text(1))));
            Ok(())
        });
        read.map(|()| lines).map_err(|error| error.to_string())
    }

    const NAMED: Shape = Shape::published(&["a", "b"], "take the file x");

    #[test]
    fn lines_are_counted_through_comments_empty_lines_quotes_and_both_line_ends() {
        let text = "# one\r\n\r\na,b\r\n1,2\n\n# six\n3,\"4\n5\"\r\n6,7\r\n";
        let numbers: Vec<u64> =
            lines(text, &NAMED).unwrap().into_iter().map(|(line, _)| line).collect();
        assert_eq!(numbers, [4, 7, 9]);
    }

    #[test]
    fn published_columns_are_found_by_name_among_others_and_below_repeated_headers() {
        let text = "x,b,\"a\",y\n0,2,1,\nx,b,a,y\n0,4,3,9\n";
        assert_eq!(lines(text, &NAMED), Ok(vec![(2, "1|2".to_owned()), (4, "3|4".to_owned())]));
        let error = lines("x,a\n", &NAMED).unwrap_err();
        assert_eq!(
            error,
            "line 1: expected the header `a,b`, found `x,a`; the column `b` is missing: take the \
             file x"
        );
        assert!(lines("a,b,a\n", &NAMED).unwrap_err().contains("`a` appears twice"));
    }

    #[test]
    fn a_comma_at_the_end_of_rows_or_of_the_header_is_no_column() {
        for text in ["a,b,\n1,2,\n", "a,b\n1,2,\n", "a,b,\n1,2\n"] {
            assert_eq!(lines(text, &NAMED), Ok(vec![(2, "1|2".to_owned())]), "{text}");
        }
        assert!(
            lines("a,b\n1,2,3\n", &NAMED)
                .unwrap_err()
                .starts_with("line 2: expected 2 columns, found 3")
        );
    }

    const OWN: Shape = Shape::canonical(&["a", "wait_s"], 1);

    #[test]
    fn canonical_columns_are_found_by_name_and_a_misspelt_one_is_refused() {
        assert_eq!(lines("a\n1\n", &OWN), Ok(vec![(2, "1|".to_owned())]));
        for header in [",note,Wait_s, a", ",note,Wait (s),A"] {
            assert_eq!(
                lines(&format!("{header}\n0,x,2,1\n"), &OWN),
                Ok(vec![(2, "1|2".to_owned())]),
                "{header}"
            );
        }
        for misspelt in ["a,wait_ms\n", "a,weit_s\n", "a,awit_s\n"] {
            let error = lines(misspelt, &OWN).unwrap_err();
            assert!(error.contains("meant to be `wait_s`"), "{error}");
        }
    }

    #[test]
    fn tables_saved_by_spreadsheets_are_read_like_the_clean_one() {
        let clean = Ok(vec!["1|2".to_owned(), "3|4".to_owned()]);
        for text in [
            "a,b\n1,2\n3,4\n",
            "a;b\r\n1;2\r\n3;4\r\n",
            "b\ta\n2\t1\n4\t3\n",
            "sep=;\na;b\n1;2\n3;4\n",
            "Failures in May, all nodes\n,\na,b\n1,2\n,\n  \n3,4\n,\n",
        ] {
            let found = lines(text, &NAMED)
                .map(|rows| rows.into_iter().map(|(_, row)| row).collect::<Vec<_>>());
            assert_eq!(found, clean, "{text}");
        }
    }

    #[test]
    fn rows_that_would_be_lost_are_refused() {
        let error = lines("a,b\n1,2\n#DIV/0!,4\n", &NAMED).unwrap_err();
        assert!(
            error.starts_with("line 3, column `1`: expected a value")
                && error.contains("`#DIV/0!`"),
            "{error}"
        );
        assert_eq!(
            lines("a,b\n1,\"2\n#N/A,\"\n", &NAMED),
            Ok(vec![(2, "1|2\n#N/A,".to_owned())]),
            "this is part of a text"
        );
        let error = lines("1,2\na,b\n3,4\n", &NAMED).unwrap_err();
        assert!(
            error.starts_with("line 1:")
                && error.ends_with("move the header above the first row of data"),
            "{error}"
        );
    }

    #[test]
    fn a_decimal_comma_between_commas_does_not_become_a_column() {
        let error = lines("a,wait_s\n1,5,\n", &OWN).unwrap_err();
        assert!(
            error.starts_with("line 2: expected 2 columns, found 3")
                && error.contains("decimal comma"),
            "{error}"
        );
    }

    #[test]
    fn numbers_may_have_exponents_decimal_commas_and_empty_decimals() {
        let read_numbers = |text: &str| {
            let mut found = Vec::new();
            let read = read(text, &NAMED, |row| {
                found.push((row.whole::<u32>(0)?, row.nanos(1, Unit::Seconds)?));
                Ok(())
            });
            read.map(|()| found).map_err(|error| error.to_string())
        };
        let clean = read_numbers("a,b\n120000,1.5\n3,2000\n");
        assert_eq!(clean, Ok(vec![(120_000, 1_500_000_000), (3, 2_000_000_000_000)]));
        assert_eq!(read_numbers("a;b\n1,2E+05;1,5\n3,0;2E3\n"), clean);
        let error = read_numbers("a\tb\n1\t1,234\n").unwrap_err();
        assert!(
            error.starts_with(
                "line 2, column `b`: expected a number that can be read in one way \
                only, found `1,234`"
            ),
            "{error}"
        );
        assert!(read_numbers("a,b\n1.5,2\n").unwrap_err().contains("a whole number"));
    }
}
