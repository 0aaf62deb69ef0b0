//! Grouped means of a table of results.
//!
//! Only the named columns are read, one row group or shard at a time, so memory depends on the
//! number of groups and not on the rows.
//!
//! Polars filters and groups each of these parts. Its `lazy` feature would also add up the parts,
//! but would double the time that polars takes to build.

mod filter;
mod groups;
mod values;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{Cursor, Write};
use std::path::Path;

use hms_results::export::{ExportError, Format, write_table};
use hms_results::{ResultsError, check_table, decode};
use hms_scenario::Problem;
use polars::io::mmap::MmapBytesReader;
use polars::prelude::*;
use thiserror::Error;

use crate::campaign::distributed::{PlanError, PlanFolder};
use filter::Condition;
pub use filter::Filter;
use groups::Groups;

/// Which rows count, how they are grouped, and what is averaged.
#[derive(Clone, Debug, Default)]
pub struct Query {
    /// Conditions that must all hold.
    pub filters: Vec<Filter>,
    /// Columns whose values make a group.
    pub by: Vec<String>,
    /// Columns of numbers or flags. Nulls are left out, and `count` says how many values remain.
    /// The objectives of runs are pooled as in a sweep.
    pub values: Vec<String>,
}

/// Why a query has no result.
#[derive(Debug, Error)]
pub enum QueryError {
    /// The table at this place cannot be read, or does not fit the query.
    #[error("cannot query {0}: {1}")]
    Table(String, PolarsError),
    /// The table is not as it was written.
    #[error(transparent)]
    Damaged(#[from] ResultsError),
    /// A shard cannot be read.
    #[error(transparent)]
    Plan(#[from] PlanError),
}

/// The columns of the groups and `rows`; with values also `column`, `count`, `mean`, `low`, `high`
/// (95 % interval), `min`, `max` and `censored_rows`. A group's column that has one of these names
/// becomes `by_NAME`.
#[derive(Clone, Debug)]
pub struct QueryResult(DataFrame);

impl Query {
    /// Runs it on a Parquet file.
    pub fn of_file(&self, path: &Path) -> Result<QueryResult, QueryError> {
        check_table(path)?;
        let mut groups = Groups::default();
        let table =
            self.read(|| Ok(File::open(path)?), &mut groups).and_then(|()| groups.table(self));
        table.map(QueryResult).map_err(|error| QueryError::Table(path.display().to_string(), error))
    }

    /// Runs it on the Parquet files of this name in stored batches of a plan.
    pub fn of_plan(
        &self,
        folder: &PlanFolder,
        batches: &[usize],
        file: &str,
    ) -> Result<QueryResult, QueryError> {
        let mut groups = Groups::default();
        for batch in batches {
            let bytes = folder.table(*batch, file)?;
            self.read(|| Ok(Cursor::new(bytes.clone())), &mut groups)
                .map_err(|error| QueryError::Table(folder.place(*batch), error))?;
        }
        groups
            .table(self)
            .map(QueryResult)
            .map_err(|error| QueryError::Table(folder.location(), error))
    }

    fn read<R: MmapBytesReader>(
        &self,
        open: impl Fn() -> PolarsResult<R>,
        groups: &mut Groups,
    ) -> PolarsResult<()> {
        let mut reader = ParquetReader::new(open()?);
        let schema = Schema::from_arrow_schema(&*decode(|| reader.schema())?);
        let conditions = self.filters.iter().map(|filter| filter.resolve(&schema));
        let conditions = conditions.collect::<PolarsResult<Vec<_>>>()?;
        let columns = self.columns(&schema, &conditions)?;
        let metadata = reader.get_metadata()?;
        let mut first = 0;
        let mut decoded = None;
        let mut add = |frame: Option<DataFrame>| {
            frame.map_or(Ok(()), |frame| groups.add(self, &conditions, &frame))
        };
        for rows in metadata.row_groups.iter().map(|group| group.num_rows()) {
            let mut part = ParquetReader::new(open()?)
                .with_columns(Some(columns.clone()))
                .with_slice(Some((first, rows)));
            part.set_metadata(metadata.clone());
            // One row group is counted while the next is decoded.
            let (added, next) = rayon::join(
                || add(decoded),
                || decode(|| part.read_parallel(ParallelStrategy::None).finish()),
            );
            added?;
            (first, decoded) = (first + rows, Some(next?));
        }
        add(decoded)
    }

    /// The columns to read; at least one, so that rows can be counted.
    fn columns(&self, schema: &Schema, conditions: &[Condition<'_>]) -> PolarsResult<Vec<String>> {
        let known: Vec<&str> = schema.iter_names().map(PlSmallStr::as_str).collect();
        let filtered = conditions.iter().flat_map(Condition::columns);
        let mut named: BTreeSet<&str> =
            self.by.iter().chain(&self.values).map(String::as_str).chain(filtered).collect();
        if let Some(name) = named.iter().find(|name| !known.contains(name)) {
            let nearest = Problem::new("", "").nearest(name, known.iter().copied()).nearest;
            let help = nearest.map_or_else(
                || format!("it has {}", known.join(", ")),
                |near| format!("did you mean `{near}`?"),
            );
            polars_bail!(ComputeError: "there is no column `{}`: {}", name, help);
        }
        named.extend(self.values.iter().flat_map(|name| values::companions(name, schema)));
        if named.is_empty() {
            named.extend(known.last());
        }
        Ok(named.into_iter().map(str::to_owned).collect())
    }
}

impl QueryResult {
    /// Writes it with all digits.
    pub fn write(self, format: Format, out: &mut dyn Write) -> Result<(), ExportError> {
        write_table(self.0, format, out)
    }

    /// The names of the columns and then the rows, for reading. Numbers have six digits, and a mean
    /// with censored rows is marked as a lower bound. `labels` has a name for each averaged column.
    pub fn lines(&self, labels: &[String]) -> Vec<Vec<String>> {
        let field = |value: AnyValue<'_>| match value {
            AnyValue::Null => "-".to_owned(),
            AnyValue::Float64(number) => {
                format!("{number:.5e}").parse().unwrap_or(number).to_string()
            }
            other => other.str_value().into_owned(),
        };
        let censored = self.0.columns().last().filter(|last| last.name() == values::CENSORED);
        let is_bound = |row| censored.and_then(|counts| counts.u64().ok()?.get(row)) > Some(0);
        let has_bounds = (0..self.0.height()).any(is_bound);
        let shown = self.0.width() - usize::from(censored.is_some() && !has_bounds);
        let columns = || self.0.columns()[..shown].iter();

        let cell = |column: &Column, row: usize| {
            let text = field(column.get(row).unwrap_or_default());
            match column.name().as_str() {
                "column" if !labels.is_empty() => labels[row % labels.len()].clone(),
                "mean" if is_bound(row) => format!("≥ {text}"),
                "high" if is_bound(row) => "-".to_owned(),
                _ => text,
            }
        };
        let rows =
            (0..self.0.height()).map(|row| columns().map(|column| cell(column, row)).collect());
        std::iter::once(columns().map(|column| column.name().to_string()).collect())
            .chain(rows)
            .collect()
    }
}
