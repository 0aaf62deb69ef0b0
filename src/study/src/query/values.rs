//! What the rows of a table count as in the mean of a column. The objectives of runs are
//! [pooled](crate::pooling) as everywhere else.

use hms_trial::{DEFINITIONS, ObjectiveKind, Observable};
use polars::prelude::*;

use crate::pooling::{Observation, Pool};
use hms_evolve::proof::Estimate;

/// The column of a result that counts the censored rows.
pub(super) const CENSORED: &str = "censored_rows";
/// The columns by which a table of runs is known.
const OF_RUNS: [&str; 2] = ["events", ObjectiveKind::Incidents.name()];
/// A time in the table of incidents, and the flag that says whether it is censored.
const RESTORE: [&str; 2] = ["restore_s", "restore_censored"];

/// The objective that a column holds, if each row of its table is a run. The tables of searches have
/// such names too, for values that are pooled already.
fn objective(name: &str, schema: &Schema) -> Option<ObjectiveKind> {
    let is_of_runs = OF_RUNS.iter().all(|column| schema.contains(column));
    ObjectiveKind::named(name).filter(|_| is_of_runs)
}

/// The other columns of a table that the mean of one needs.
pub(super) fn companions(name: &str, schema: &Schema) -> Vec<&'static str> {
    let mut names = match objective(name, schema) {
        Some(kind) => {
            Observation::inputs(kind).into_iter().map(ObjectiveKind::name).chain(OF_RUNS).collect()
        }
        None if name == RESTORE[0] => vec![RESTORE[1]],
        None => Vec::new(),
    };
    names.retain(|name| schema.contains(name));
    names
}

/// Calls `visit` with the number of each row, its own value in a column, and what it counts as.
pub(super) fn for_each(
    name: &str,
    frame: &DataFrame,
    mut visit: impl FnMut(usize, Option<f64>, Option<Observation>),
) -> PolarsResult<()> {
    let own = numbers(frame, name)?;
    let Some(kind) = objective(name, frame.schema()) else {
        let has_flags = name == RESTORE[0] && frame.schema().contains(RESTORE[1]);
        let flags = if has_flags { numbers(frame, RESTORE[1])? } else { Vec::new() };
        for (row, value) in own.into_iter().enumerate() {
            let is_censored = flags.get(row) == Some(&Some(1.0));
            let observe = |value| Observation { is_censored, ..Observation::plain(value) };
            visit(row, value, value.map(observe));
        }
        return Ok(());
    };

    let mut inputs = Vec::new();
    for input in Observation::inputs(kind) {
        if frame.schema().contains(input.name()) {
            inputs.push((input.index(), numbers(frame, input.name())?));
        }
    }
    let mut run = vec![None; DEFINITIONS.len()];
    for (row, value) in own.into_iter().enumerate() {
        inputs.iter().for_each(|(place, values)| run[*place] = values[row]);
        visit(row, value, Observation::of(kind, &run));
    }
    Ok(())
}

/// The values of a column; `None` for null and NaN.
fn numbers(frame: &DataFrame, name: &str) -> PolarsResult<Vec<Option<f64>>> {
    let column = frame.column(name)?;
    polars_ensure!(!column.dtype().is_string(), ComputeError: "`{}` holds text, which has no mean: group by it", name);
    let number = |field: Option<f64>| field.filter(|value| !value.is_nan());
    Ok(column.cast(&DataType::Float64)?.f64()?.iter().map(number).collect())
}

/// The running figures of one column in one group.
#[derive(Clone, Copy)]
pub(super) struct Tally {
    pool: Pool,
    /// The least and the greatest of the rows' own values.
    range: Option<(f64, f64)>,
}

impl Tally {
    pub(super) fn new(name: &str, schema: &Schema) -> Tally {
        let kind = objective(name, schema);
        let observed = kind.map_or(Observable::Number, |kind| kind.definition().observed);
        Tally { pool: Pool::new(observed), range: None }
    }

    pub(super) fn add(&mut self, value: Option<f64>, observation: Option<Observation>) {
        self.pool.add(observation);
        if let Some(value) = value {
            let (least, most) = self.range.unwrap_or((value, value));
            self.range = Some((least.min(value), most.max(value)));
        }
    }

    /// The columns of a result, with a row for each tally.
    pub(super) fn columns(tallies: &[Tally]) -> [Column; 7] {
        let estimates: Vec<_> = tallies.iter().map(|tally| tally.pool.estimate()).collect();
        let count = |name: &str, of: fn(Estimate) -> usize| {
            let counts = estimates.iter().map(|found| found.map_or(0, of) as u64);
            UInt64Chunked::from_iter_values(name.into(), counts).into_column()
        };
        let figure = |name: &str, of: &dyn Fn(usize) -> Option<f64>| {
            Float64Chunked::from_iter_options(name.into(), (0..tallies.len()).map(of)).into_column()
        };
        [
            count("count", |found| found.count),
            figure("mean", &|row| Some(estimates[row]?.mean)),
            figure("low", &|row| Some(estimates[row]?.interval()?.0)),
            figure("high", &|row| Some(estimates[row]?.interval()?.1)),
            figure("min", &|row| Some(tallies[row].range?.0)),
            figure("max", &|row| Some(tallies[row].range?.1)),
            count(CENSORED, |found| found.censored),
        ]
    }
}
