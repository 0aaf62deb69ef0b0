//! The tables of a finished campaign: runs, incidents, and the results of each configuration.

use hms_inputs::parameters::parameters;
use hms_results::About;
use hms_trial::{DEFINITIONS, Definition};
use polars::prelude::*;

use super::file::STACK;
use super::rows::{self, End};
use super::summary::Summary;
use super::{Campaign, Run};
use crate::expression::Value;
use crate::statistics::Estimate;

/// File of the table with one row per run.
pub const RUNS: &str = "runs.parquet";
/// File of the incidents of all runs, as in the results of a single run.
pub const INCIDENTS: &str = "incidents.parquet";
/// File of the table with one row per configuration and objective.
pub const CONFIGURATIONS: &str = "configurations.parquet";

/// A table with what its columns mean.
pub(super) struct Described {
    pub(super) frame: DataFrame,
    pub(super) about: Vec<About>,
}

impl Described {
    fn new(height: usize, columns: Vec<(Column, About)>) -> Self {
        let (columns, about) = columns.into_iter().unzip();
        Described {
            frame: DataFrame::new(height, columns)
                .expect("columns of one length with distinct names"),
            about,
        }
    }
}

fn about(name: &str, unit: &str, help: &str) -> About {
    About { name: name.to_owned(), unit: unit.to_owned(), help: help.to_owned(), role: None }
}

/// One row for each of the runs at `places`, which have these ends.
pub(super) fn runs(
    campaign: &Campaign,
    places: impl Iterator<Item = usize>,
    ends: &[&End],
) -> Described {
    let of =
        |run: Run| (run.id().to_owned(), run.configuration, run.replicate, run.inputs.seed().0);
    let (ids, of_runs, replicates, seeds): (Vec<_>, Vec<_>, Vec<_>, Vec<_>) =
        places.map(|place| of(campaign.run(place))).collect();
    let mut columns = vec![(
        StringChunked::from_iter_values(rows::RUN_ID.into(), ids.iter().map(String::as_str))
            .into_column(),
        about(
            rows::RUN_ID,
            "",
            "Digest of scenario, side files, stack and seed: the same for the same run.",
        ),
    )];
    columns.extend(settings(campaign, &of_runs));
    columns.push((
        UInt32Chunked::from_vec("replicate".into(), replicates).into_column(),
        about(
            "replicate",
            "",
            "Which of the configuration's runs, from 0. Equal replicates of \
            one scenario have equal seeds.",
        ),
    ));
    columns.push((
        UInt64Chunked::from_vec("seed".into(), seeds).into_column(),
        about("seed", "", "The random seed of the run."),
    ));
    let mut abouts = vec![
        about(rows::REASON, "", "Why the run failed; null if it did not."),
        about(
            rows::TRACE_HASH,
            "",
            "Hash over every dispatched event, 16 hexadecimal digits; null if the run failed.",
        ),
        about(rows::EVENTS, "count", "Events dispatched; null if the run failed."),
    ];
    abouts.extend(
        DEFINITIONS
            .iter()
            .map(|objective| about(objective.name, objective.unit.symbol(), objective.help)),
    );
    columns.extend(rows::ends(ends.iter().copied()).into_iter().zip(abouts));
    Described::new(ids.len(), columns)
}

/// The results of one configuration in one objective.
struct SummaryRow {
    /// The configuration's place in the campaign.
    place: usize,
    objective: &'static Definition,
    mean: Option<Estimate>,
    baseline: Option<usize>,
    difference: Option<Estimate>,
}

/// One row per configuration and objective.
pub(super) fn configurations(campaign: &Campaign, summary: &Summary) -> Described {
    let mut rows = Vec::new();
    for (place, results) in summary.configurations.iter().enumerate() {
        rows.extend(DEFINITIONS.iter().map(|objective| SummaryRow {
            place,
            objective,
            mean: results.means[objective.kind.index()],
            baseline: results.baseline,
            difference: results.differences[objective.kind.index()],
        }));
    }
    let places: Vec<usize> = rows.iter().map(|row| row.place).collect();
    let mut columns = settings(campaign, &places);
    let text = |name: &str, help: &str, value: fn(&SummaryRow) -> &'static str| {
        (
            StringChunked::from_iter_values(name.into(), rows.iter().map(value)).into_column(),
            about(name, "", help),
        )
    };
    columns.push(text("objective", "What is measured.", |row| row.objective.name));
    columns
        .push(text("unit", "Unit of the values of this row.", |row| row.objective.unit.symbol()));
    let number = |name: &str, help: &str, value: fn(&SummaryRow) -> Option<f64>| {
        (
            Float64Chunked::from_iter_options(name.into(), rows.iter().map(value)).into_column(),
            about(name, "", help),
        )
    };
    let counted = rows.iter().map(|row| row.mean.map_or(0, |mean| mean.count as i64));
    columns.push((
        Int64Chunked::from_iter_values("count".into(), counted).into_column(),
        about("count", "count", "Runs that give a value."),
    ));
    columns.push(number("mean", "Mean over those runs.", |row| Some(row.mean?.mean)));
    columns.push(number(
        "low",
        "Lower end of the 95 % interval of the mean (Student's t).",
        |row| Some(row.mean?.interval()?.0),
    ));
    columns.push(number("high", "Upper end of it.", |row| Some(row.mean?.interval()?.1)));
    let baseline = rows.iter().map(|row| row.baseline.map(|baseline| baseline as u32));
    columns.push((
        UInt32Chunked::from_iter_options("baseline".into(), baseline).into_column(),
        about(
            "baseline",
            "",
            "The first configuration with the same scenario; null for that one itself.",
        ),
    ));
    columns.push(number(
        "difference",
        "Mean of the differences to the baseline, replicate by replicate.",
        |row| Some(row.difference?.mean),
    ));
    columns.push(number("difference_low", "Lower end of the 95 % interval of that mean.", |row| {
        Some(row.difference?.interval()?.0)
    }));
    columns.push(number("difference_high", "Upper end of it.", |row| {
        Some(row.difference?.interval()?.1)
    }));
    Described::new(rows.len(), columns)
}

/// Configuration, scenario, variant and every setting, for rows that belong to these configurations.
fn settings(campaign: &Campaign, places: &[usize]) -> Vec<(Column, About)> {
    let of = |place: &usize| &campaign.configurations[*place];
    let mut columns = vec![
        (
            UInt32Chunked::from_iter_values(
                "configuration".into(),
                places.iter().map(|place| *place as u32),
            )
            .into_column(),
            about("configuration", "", "Its place in the campaign, from 0."),
        ),
        (
            StringChunked::from_iter_values(
                "scenario".into(),
                places.iter().map(|place| of(place).scenario.as_str()),
            )
            .into_column(),
            about("scenario", "", "Name of the scenario's file."),
        ),
        (
            StringChunked::from_iter_options(
                "case".into(),
                places.iter().map(|place| of(place).case.as_deref()),
            )
            .into_column(),
            about("case", "", "The case; null if the campaign has none."),
        ),
    ];
    for path in campaign.setting_paths() {
        let values: Vec<Option<&toml::Value>> = campaign
            .configurations
            .iter()
            .map(|configuration| configuration.setting(path).map(|setting| &setting.value))
            .collect();
        let (column, unit) = typed(path, &values, places);
        columns.push((column, about(path, unit, &help(path))));
    }
    columns
}

/// The values of one setting: times in seconds, sizes in bytes and so on if all are of one
/// dimension, else as written in the file.
fn typed(path: &str, values: &[Option<&toml::Value>], places: &[usize]) -> (Column, &'static str) {
    let name = || PlSmallStr::from_str(path);
    let read: Option<Vec<Option<Value>>> = values
        .iter()
        .map(|value| value.map(Value::from_toml).map_or(Some(None), |read| read.map(Some)))
        .collect();
    if let Some(read) = read {
        let truths: Option<Vec<Option<bool>>> = read
            .iter()
            .map(|value| value.as_ref().map_or(Some(None), |value| value.truth().map(Some)))
            .collect();
        if let Some(truths) = truths {
            return (
                BooleanChunked::from_iter_options(
                    name(),
                    places.iter().map(|place| truths[*place]),
                )
                .into_column(),
                "",
            );
        }
        let numbers: Option<Vec<Option<(f64, &'static str)>>> = read
            .iter()
            .map(|value| value.as_ref().map_or(Some(None), |value| value.in_unit().map(Some)))
            .collect();
        let unit = |numbers: &[Option<(f64, &'static str)>]| {
            let mut units = numbers.iter().flatten().map(|(_, unit)| *unit);
            let first = units.next()?;
            units.all(|unit| unit == first).then_some(first)
        };
        if let Some((numbers, unit)) =
            numbers.and_then(|numbers| unit(&numbers).map(|unit| (numbers, unit)))
        {
            let column = places.iter().map(|place| numbers[*place].map(|(number, _)| number));
            return (Float64Chunked::from_iter_options(name(), column).into_column(), unit);
        }
    }
    let texts: Vec<Option<String>> = values
        .iter()
        .map(|value| {
            value.map(|value| match value {
                toml::Value::String(text) => text.clone(),
                other => other.to_string(),
            })
        })
        .collect();
    let column = places.iter().map(|place| texts[*place].as_deref());
    (StringChunked::from_iter_options(name(), column).into_column(), "")
}

/// What a setting is.
fn help(path: &str) -> String {
    let name = path.strip_prefix(STACK).unwrap_or_default();
    if name.starts_with(hms_stack::script::PREFIX) {
        return "Setting of the script; null where the configuration does not set it.".to_owned();
    }
    let found = parameters(&hms_stack::Configuration::default())
        .into_iter()
        .find(|(tunable, _)| tunable.name == name);
    found.map_or_else(
        || "Setting of the scenario; null where the configuration does not set it.".to_owned(),
        |(tunable, _)| tunable.help.to_owned(),
    )
}
