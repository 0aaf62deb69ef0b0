//! The tables of a finished campaign: runs, incidents, and the results of each configuration.

use hms_inputs::parameters::parameters;
use hms_results::{About, Table};
use hms_trial::{DEFINITIONS, Figure};
use polars::prelude::*;

use super::file::STACK;
use super::rows::{self, End};
use super::summary::Summary;
use super::{Campaign, Design, Run};
use crate::expression::Value;
use crate::sensitivity::{Importance, Share};
use hms_evolve::proof::Estimate;

/// File of the table with one row per run.
pub const RUNS: &str = "runs.parquet";
/// File of the incidents of all runs, as in the results of a single run.
pub const INCIDENTS: &str = "incidents.parquet";
/// File of the table with one row per configuration and objective.
pub const CONFIGURATIONS: &str = "configurations.parquet";
/// File of the table of a sampled sweep, with one row per objective and setting.
pub const EFFECTS: &str = "effects.parquet";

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
    let places = Vec::from_iter(places);
    let ids = Vec::from_iter(places.iter().map(|place| campaign.run(*place).id().to_owned()));
    let mut columns = vec![(
        StringChunked::from_iter_values(rows::RUN_ID.into(), ids.iter().map(String::as_str))
            .into_column(),
        about(
            rows::RUN_ID,
            "",
            "Digest of scenario, side files, stack and seed: the same for the same run.",
        ),
    )];
    columns.extend(design(campaign, &places));
    let mut abouts = vec![
        about(rows::REASON, "", "Why the run failed; null if it did not."),
        about(
            rows::TRACE_HASH,
            "",
            "Hash over every dispatched event, 16 hexadecimal digits; null if the run failed.",
        ),
        about(rows::EVENTS, "count", "Events dispatched; null if the run failed."),
    ];
    let figures = campaign.figures();
    abouts.extend(
        figures.iter().map(|figure| about(&figure.name, figure.unit.symbol(), figure.help)),
    );
    let further = figures[DEFINITIONS.len()..].iter().map(|figure| figure.name.as_str());
    columns.extend(rows::ends(ends.iter().copied(), further).into_iter().zip(abouts));
    Described::new(ids.len(), columns)
}

/// The places of a campaign's runs by a digest of their ids, which takes less memory than the ids.
pub(super) struct RunPlaces(Vec<([u8; 16], u32)>);

impl RunPlaces {
    pub(super) fn of(campaign: &Campaign) -> RunPlaces {
        let place = |run: Run| (RunPlaces::key(run.id()), run.index as u32);
        let mut places = Vec::from_iter(campaign.runs().map(place));
        places.sort_unstable();
        RunPlaces(places)
    }

    fn key(id: &str) -> [u8; 16] {
        *blake3::hash(id.as_bytes()).as_bytes().first_chunk().expect("a digest has 32 bytes")
    }

    /// Equal configurations have runs with the same ids.
    fn of_run(&self, id: &str) -> impl Iterator<Item = usize> {
        let key = RunPlaces::key(id);
        let from = &self.0[self.0.partition_point(|(known, _)| *known < key)..];
        from.iter().take_while(move |(known, _)| *known == key).map(|(_, place)| *place as usize)
    }
}

/// Incidents with the configuration of their run; once for each configuration that has this run.
pub(super) fn incidents(
    campaign: &Campaign,
    runs: &RunPlaces,
    own: &DataFrame,
) -> PolarsResult<Described> {
    let (mut rows, mut places) = (Vec::new(), Vec::new());
    for (row, id) in own.column(rows::RUN_ID)?.str()?.iter().enumerate() {
        for place in runs.of_run(id.unwrap_or_default()) {
            rows.push(row as IdxSize);
            places.push(place);
        }
    }

    let repeated = own.take(&IdxCa::from_vec("row".into(), rows))?;
    let abouts =
        Table::Incidents.columns().into_iter().map(|one| about(one.name, one.unit, one.help));
    let mut columns = Vec::from_iter(repeated.columns().iter().map(Column::rechunk).zip(abouts));
    columns.extend(design(campaign, &places));
    Ok(Described::new(places.len(), columns))
}

/// The same without the columns that [`incidents`] adds.
pub(super) fn own_incidents(stored: &DataFrame) -> PolarsResult<DataFrame> {
    stored.select(Table::Incidents.columns().iter().map(|column| column.name))
}

/// Settings, replicate and seed, for rows that belong to the runs at these places.
fn design(campaign: &Campaign, places: &[usize]) -> Vec<(Column, About)> {
    let count = campaign.replicates as usize;
    let configurations = Vec::from_iter(places.iter().map(|place| place / count));
    let replicates = Vec::from_iter(places.iter().map(|place| (place % count) as u32));
    let seed = |(configuration, replicate): (&usize, &u32)| {
        let scenario = &campaign.configurations[*configuration].scenario;
        super::expansion::seed(campaign.seed, scenario, *replicate).0
    };
    let seeds = Vec::from_iter(configurations.iter().zip(&replicates).map(seed));
    let texts = Vec::from_iter(seeds.iter().map(u64::to_string));

    let mut columns = settings(campaign, &configurations);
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
    columns.push((
        StringChunked::from_iter_values("seed_text".into(), texts.iter().map(String::as_str))
            .into_column(),
        about("seed_text", "", "The same as text, for readers that round large numbers."),
    ));
    columns
}

/// One row per objective and setting of a sample, with nulls if its effects cannot be measured.
pub(super) fn effects(campaign: &Campaign, design: &Design, summary: &Summary) -> Described {
    let mut rows = Vec::new();
    for Figure { name, .. } in &campaign.objectives {
        let figure = |at| summary.mean(at, name);
        let (found, missing) = (design.importance(figure), design.missing(figure));
        for path in &design.paths {
            let importance = found.iter().find(|(known, _)| known == path).map(|found| found.1);
            rows.push((name.as_str(), path.as_str(), importance, design.counts().1 + missing));
        }
    }

    let mut columns = Vec::new();
    let mut add = |name: &str, unit: &str, help: &str, values: Column| {
        columns.push((values.with_name(name.into()), about(name, unit, help)));
    };
    let objectives = StringChunked::from_iter(rows.iter().map(|row| Some(row.0)));
    add("objective", "", "What is measured.", objectives.into_column());
    let settings = StringChunked::from_iter(rows.iter().map(|row| Some(row.1)));
    add("setting", "", "The path of the axis.", settings.into_column());

    let numbers = |of: &dyn Fn(Importance) -> Option<f64>| {
        Float64Chunked::from_iter(rows.iter().map(|row| of(row.2?))).into_column()
    };
    let first_order: fn(Importance) -> Share = |found| found.first_order;
    for (name, help, share) in [
        ("first_order", "The share of the variance that the setting explains alone.", first_order),
        ("total", "The same with all its interactions.", |found| found.total),
    ] {
        add(name, "ratio", help, numbers(&|found| Some(share(found).estimate)));
        let help = "An end of its 95 % interval.";
        add(&format!("{name}_low"), "ratio", help, numbers(&|found| Some(share(found).low)));
        add(&format!("{name}_high"), "ratio", help, numbers(&|found| Some(share(found).high)));
    }
    let help = "The rank correlation of its values with the objective; null for texts.";
    add("direction", "", help, numbers(&|found| found.direction));
    let missing = UInt64Chunked::from_iter(rows.iter().map(|row| Some(row.3 as u64)));
    let help = "Points that are invalid, or have no value. Their blocks are left out.";
    add("points_left_out", "count", help, missing.into_column());
    Described::new(rows.len(), columns)
}

/// The results of one configuration in one objective.
struct SummaryRow<'a> {
    /// The configuration's place in the campaign.
    place: usize,
    objective: &'a Figure,
    /// The configuration's runs that failed.
    failed: usize,
    mean: Option<Estimate>,
    baseline: Option<usize>,
    difference: Option<Estimate>,
}

/// One row per configuration and objective.
pub(super) fn configurations(campaign: &Campaign, summary: &Summary) -> Described {
    let mut rows = Vec::new();
    for (place, results) in summary.configurations.iter().enumerate() {
        rows.extend(summary.figures.iter().enumerate().map(|(position, objective)| SummaryRow {
            failed: results.failed,
            place,
            objective,
            mean: results.means[position],
            baseline: results.baseline,
            difference: results.differences[position],
        }));
    }
    let places: Vec<usize> = rows.iter().map(|row| row.place).collect();
    let mut columns = settings(campaign, &places);
    let text = |name: &str, help: &str, value: for<'a> fn(&'a SummaryRow<'_>) -> &'a str| {
        (
            StringChunked::from_iter_values(name.into(), rows.iter().map(value)).into_column(),
            about(name, "", help),
        )
    };
    columns.push(text("objective", "What is measured.", |row| &row.objective.name));
    columns
        .push(text("unit", "Unit of the values of this row.", |row| row.objective.unit.symbol()));
    let number = |name: &str, help: &str, value: fn(&SummaryRow<'_>) -> Option<f64>| {
        (
            Float64Chunked::from_iter_options(name.into(), rows.iter().map(value)).into_column(),
            about(name, "", help),
        )
    };
    let count = |name: &str, help: &str, value: fn(&SummaryRow<'_>) -> Option<usize>| {
        let counts = rows.iter().map(|row| value(row).unwrap_or(0) as i64);
        (
            Int64Chunked::from_iter_values(name.into(), counts).into_column(),
            about(name, "count", help),
        )
    };
    columns.push(count("count", "Runs that give a value.", |row| Some(row.mean?.count)));
    columns.push(number("mean", "The values of those runs, as `pooling` says.", |row| {
        Some(row.mean?.mean)
    }));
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
            "The first rival with the same scenario, at the same point of the axes; null for that \
 one itself.",
        ),
    ));
    columns.push(number(
        "difference",
        "Mean of the differences to the baseline, replicate by replicate. If only one side has made \
         no mistake, that of `mistake_recurrence` is the finite end of its interval.",
        |row| Some(row.difference?.mean),
    ));
    columns.push(number("difference_low", "Lower end of the 95 % interval of that mean.", |row| {
        Some(row.difference?.interval()?.0)
    }));
    columns.push(number("difference_high", "Upper end of it.", |row| {
        Some(row.difference?.interval()?.1)
    }));
    columns.push(count("failed", "Runs that failed, and are missing from `count`.", |row| {
        Some(row.failed)
    }));
    columns.push(count(
        "censored",
        "Runs in `count` that ended before what they were to time. With any, `mean` is a lower bound.",
        |row| Some(row.mean?.censored),
    ));
    columns.push(text(
        "pooling",
        "`mean`: each run counts alike; `totals`: a sum / a sum, such as all time / all mistakes.",
        |row| row.mean.unwrap_or_default().pooling.name(),
    ));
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
