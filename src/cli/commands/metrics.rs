//! `hms metrics`: queries and exports the metrics of a run's nodes.

use std::io::{self, IsTerminal, Write};
use std::path::PathBuf;

use comfy_table::Table;
use comfy_table::presets::NOTHING;
use hms_inputs::shell::quoted;
use hms_inspect::metrics::{
    MetricsError, NamedSeries, Query, QueryError, RunMetrics, Sampling, TextFormat, sheet,
};
use hms_machine::format::four_digits;
use hms_machine::{Duration, Instant};
use hms_results::export::{self, ExportError};
use hms_scenario::parse_time;
use hms_sim::kernel::RunError;
use serde_json::{Map, Value, json};

use super::export::{to_file, to_stdout};
use crate::failure::Failure;
use crate::progress::RunBar;
use crate::{folders, interrupt, output};

const EXAMPLES: &str = "\
Examples:
  hms metrics latest
  hms metrics latest 'sum by (service) (rate(hms_calls_total[10s]))'
  hms metrics latest 'sum(hms_requests_waiting)' --correlate 'sum(hms_agents_ready)'
  hms metrics latest --at 90s --format openmetrics
  hms metrics latest --format parquet --out metrics.parquet

The run is simulated again and its nodes are scraped. This changes no event, and works even if the stack has metrics off.
A run that this version does not reproduce is recomputed with the current model, with a note on stderr.

csv, jsonl and parquet have a row for each point: metric, its labels, seconds, value.
--json prints one object: step_seconds, end_seconds, recomputed, and
  with a query, series: [{ name, labels, points, trend, period_seconds, correlation }];
  without one, bytes and metrics: [{ name, kind, series, help }].";

/// Queries the metrics of a run with PromQL, or exports them.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A folder of results of a run; `latest`: the newest run.
    #[arg(value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    folder: PathBuf,
    /// A query in a subset of PromQL. Without one, the metrics are listed, or all are exported.
    query: Option<String>,
    /// Reads up to this time of the run; default: its end.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    at: Option<Duration>,
    /// Time between readings; default: 1s, or what gives 2,000 readings.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    step: Option<Duration>,
    /// A query for one series, with which each series of the result is correlated.
    #[arg(long, value_name = "QUERY", requires = "query", conflicts_with = "format")]
    correlate: Option<String>,
    /// Exports the points, or with openmetrics and prometheus the last value of every series.
    #[arg(long, value_name = "FORMAT")]
    format: Option<Format>,
    /// The file to export to; default: stdout.
    #[arg(long, value_name = "FILE", requires = "format", value_parser = folders::not_latest(), value_hint = clap::ValueHint::FilePath)]
    out: Option<PathBuf>,
    /// Prints one JSON object instead of the table.
    #[arg(long, conflicts_with_all = ["format", "out"])]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    Openmetrics,
    Prometheus,
    Csv,
    Jsonl,
    Parquet,
}

impl From<QueryError> for Failure {
    fn from(error: QueryError) -> Self {
        Failure::Invalid(error.to_string())
    }
}

impl From<MetricsError> for Failure {
    fn from(error: MetricsError) -> Self {
        match error {
            MetricsError::Results(error) => error.into(),
            MetricsError::Inputs(error) => error.into(),
            MetricsError::AfterEnd(_) => Failure::Invalid(format!("--at: {error}")),
            MetricsError::Step(_) => Failure::Invalid(format!("--step: {error}")),
            MetricsError::Series => Failure::Invalid(error.to_string()),
            MetricsError::Run(RunError::Interrupted { .. }) => {
                Failure::Interrupted("interrupted before the run was read".to_owned())
            }
            MetricsError::Run(_) | MetricsError::Live => Failure::Failed(error.to_string()),
        }
    }
}

/// Reads the run, and prints or exports the result.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    check(arguments)?;
    let folder = folders::find(&arguments.folder)?;
    interrupt::listen()?;
    let metrics = {
        let bar = RunBar::new("metrics", arguments.quiet);
        let sampling =
            Sampling { step: arguments.step, until: arguments.at.map(|at| Instant::ZERO + at) };
        RunMetrics::of_folder(&folder, sampling, &mut |progress| bar.watch(progress))?
    };
    interrupt::finish();
    let recomputed = metrics.recomputed_from().is_some();
    if let Some(maker) = metrics.recomputed_from() {
        output::message(&format!(
            "note: {maker} made this run. These figures are recomputed from its stored inputs \
             with the current model, and may differ from its tables."
        ));
    }
    let ask = |text: &Option<String>| {
        text.as_deref().map(|text| metrics.query(text, metrics.end())).transpose()
    };
    let result = ask(&arguments.query)?;
    let others = ask(&arguments.correlate)?;
    let other = match others.as_deref() {
        None => None,
        Some([one]) => Some(one),
        Some(all) => {
            return Err(Failure::Invalid(format!(
                "--correlate needs one series, not {}: select one, or use sum(…)",
                all.len()
            )));
        }
    };
    if result.as_ref().is_some_and(Vec::is_empty) && !arguments.quiet {
        output::message(&format!(
            "No series matches the query; `hms metrics {}` lists the metrics.",
            quoted(&folder)
        ));
    }
    let step = metrics.step().as_secs_f64();
    let end = (metrics.end() - Instant::ZERO).as_secs_f64();
    match (arguments.format, result) {
        (Some(format), result) => match &arguments.out {
            Some(path) => to_file(path, |file| write(&metrics, result, format, file)),
            None => to_stdout(|out| write(&metrics, result, format, out)),
        },
        (None, Some(result)) if arguments.json => {
            let series: Vec<Value> = result.iter().map(|series| report(series, other)).collect();
            output::print_json(
                &json!({ "step_seconds": step, "end_seconds": end, "recomputed": recomputed, "series": series }),
            )
        }
        (None, Some(result)) => output::print(&table(&result, other)),
        (None, None) if arguments.json => output::print_json(
            &json!({ "step_seconds": step, "end_seconds": end, "recomputed": recomputed, "bytes": metrics.bytes(), "metrics": metrics.list() }),
        ),
        (None, None) => output::print(&list(&metrics)),
    }
}

/// Rejects invalid queries and flags before the run is simulated.
fn check(arguments: &Arguments) -> Result<(), Failure> {
    for text in arguments.query.iter().chain(&arguments.correlate) {
        Query::parse(text)?;
    }
    let problem = match arguments.format {
        Some(Format::Openmetrics | Format::Prometheus) if arguments.query.is_some() => {
            "this format has every series: leave the query out, or choose csv, jsonl or parquet"
        }
        Some(Format::Parquet) if arguments.out.is_none() && io::stdout().is_terminal() => {
            "Parquet cannot be written to a terminal: name a file with --out"
        }
        None if arguments.out.is_some() => "--out needs --format",
        _ => return Ok(()),
    };
    Err(Failure::Invalid(problem.to_owned()))
}

fn write(
    metrics: &RunMetrics,
    result: Option<Vec<NamedSeries>>,
    format: Format,
    out: &mut dyn Write,
) -> Result<(), ExportError> {
    let points = || sheet(&result.unwrap_or_else(|| metrics.all()));
    match format {
        Format::Openmetrics => out.write_all(metrics.page(TextFormat::OpenMetrics).as_bytes())?,
        Format::Prometheus => out.write_all(metrics.page(TextFormat::Prometheus).as_bytes())?,
        Format::Csv => points().write(export::Format::Csv, out)?,
        Format::Jsonl => points().write(export::Format::JsonLines, out)?,
        Format::Parquet => points().write(export::Format::Parquet, out)?,
    }
    Ok(out.flush()?)
}

fn report(series: &NamedSeries, other: Option<&NamedSeries>) -> Value {
    let curve = &series.curve;
    json!({
        "name": series.name,
        "labels": curve.labels.iter().map(|(label, value)| (label.to_owned(), value.into())).collect::<Map<String, Value>>(),
        "points": series.points().collect::<Vec<_>>(),
        "trend": curve.trend(),
        "period_seconds": curve.period().map(Duration::as_secs_f64),
        "correlation": other.and_then(|other| curve.correlation(&other.curve)),
    })
}

fn table(result: &[NamedSeries], other: Option<&NamedSeries>) -> String {
    let mut table = Table::new();
    let header = ["series", "last", "min", "mean", "max", "trend per s", "period"];
    table
        .load_style(NOTHING)
        .set_header(header.into_iter().chain(other.map(|_| "correlation")).collect::<Vec<_>>());
    for series in result {
        let curve = &series.curve;
        let values = || series.points().map(|(_, value)| value);
        let mean =
            values().reduce(|sum, value| sum + value).map(|sum| sum / values().count() as f64);
        let figures = [
            values().last(),
            values().reduce(f64::min),
            mean,
            values().reduce(f64::max),
            curve.trend(),
        ];
        let mut fields = vec![Some(series.name.clone())];
        fields.extend(figures.map(|value| value.map(four_digits)));
        fields.push(curve.period().map(|period| period.to_string()));
        fields.extend(other.map(|other| curve.correlation(&other.curve).map(four_digits)));
        table.add_row(
            fields
                .into_iter()
                .map(|field| field.unwrap_or_else(|| "–".to_owned()))
                .collect::<Vec<_>>(),
        );
    }
    format!("{}\n", table.trim_fmt())
}

fn list(metrics: &RunMetrics) -> String {
    let mut table = Table::new();
    let mut series = 0;
    table.load_style(NOTHING).set_header(["metric", "kind", "series", "meaning"]);
    for metric in metrics.list() {
        series += metric.series;
        table.add_row([metric.name, &metric.kind, &metric.series.to_string(), metric.help]);
    }
    let step = metrics.step();
    let length = metrics.end() - Instant::ZERO;
    let bytes = metrics.bytes();
    format!(
        "{}\n\n {series} series, read every {step} for {length}, in {bytes} bytes\n",
        table.trim_fmt()
    )
}
