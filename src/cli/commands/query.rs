//! `hms query`: grouped means of a table of results.

use std::path::PathBuf;

use comfy_table::Table;
use comfy_table::presets::NOTHING;
use hms_lab::folders::FolderKind;
use hms_results::export::Format;
use hms_study::objectives::column_of;
use hms_study::query::{Filter, Query, QueryError, QueryResult};

use super::export::to_stdout;
use crate::failure::Failure;
use crate::{folders, output, plans};

const EXAMPLES: &str = "\
Examples:
  hms query grid --by stack.health.timeout --mean availability,detection_p99
  hms query grid --where 'availability<0.99' --by configuration
  hms query latest --table incidents --by kind --mean restore_s --format csv

There is a row for each group and averaged column: rows of the group, count of values that are not null, their mean, its 95 % interval (low, \
high), min and max. Objectives are pooled as in a sweep. If censored_rows is above 0, the mean is a lower bound (≥). A plan can be queried while it runs.";

/// Filters, groups and averages a table of results.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A plan, a folder of results, or a Parquet file; `latest`: the newest run.
    #[arg(value_name = "RESULTS", value_hint = clap::ValueHint::AnyPath)]
    results: PathBuf,
    /// The table of a plan or folder.
    #[arg(long, default_value = "runs", value_parser = FolderKind::all_tables())]
    table: String,
    /// Counts only rows with COLUMN=VALUE; also != < <= > >=, `COLUMN is null`, or a condition as in
    /// a campaign's `where`. Can be repeated.
    #[arg(long = "where", value_name = "CONDITION")]
    filters: Vec<Filter>,
    /// Columns whose values make a group.
    #[arg(long, value_name = "COLUMNS", value_delimiter = ',')]
    by: Vec<String>,
    /// Columns to average; without any, rows are counted.
    #[arg(long, value_name = "COLUMNS", value_delimiter = ',')]
    mean: Vec<String>,
    /// Prints all digits in this format, instead of a table for reading.
    #[arg(long, value_parser = [Format::Csv.name(), Format::JsonLines.name()])]
    format: Option<String>,
}

impl From<QueryError> for Failure {
    fn from(error: QueryError) -> Self {
        match error {
            QueryError::Plan(error) => error.into(),
            QueryError::Damaged(error) => error.into(),
            QueryError::Table(..) => Failure::Invalid(error.to_string()),
        }
    }
}

/// Prints the result.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let result = execute(arguments)?;
    if let Some(format) = arguments.format.as_deref().and_then(Format::named) {
        return to_stdout(|out| result.write(format, out));
    }
    let mut table = Table::new();
    table.load_style(NOTHING).add_rows(result.lines(&arguments.mean));
    output::print(&format!("{}\n", table.trim_fmt()))
}

fn execute(arguments: &Arguments) -> Result<QueryResult, Failure> {
    let Arguments { results, table, .. } = arguments;
    let query = Query {
        filters: arguments.filters.clone(),
        by: arguments.by.clone(),
        values: arguments.mean.iter().map(|name| column_of(name).to_owned()).collect(),
    };
    if !plans::is_plan(results) {
        let place = folders::find(results)?;
        let file =
            if place.is_dir() { FolderKind::of(&place).table(&place, table)? } else { place };
        return Ok(query.of_file(&file)?);
    }
    if !["runs", "incidents"].contains(&table.as_str()) {
        return Err(Failure::Invalid(format!(
            "a plan has no table `{table}`: it has runs and incidents"
        )));
    }
    let folder = plans::open(results)?;
    let status = folder.status()?;
    status.check_conflicts()?;
    if !status.missing.is_empty() {
        output::message(&format!(
            "note: {} of {} trials are stored so far",
            status.trials,
            folder.plan().campaign().run_count()
        ));
    }
    Ok(query.of_plan(&folder, &status.stored, &format!("{table}.parquet"))?)
}
