//! Answers queries, part by part, for all times at once.

use std::cmp::Ordering;

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant};

use super::classic;
use super::error::Wrong;
use super::load::{Summaries, Wanted, before, summaries_of};
use super::over::{LOOKBACK, View, ranked};
use super::select::{Selected, selected};
use super::tree::*;
use super::value::{Answer, Row, Spread, Value};
use crate::{Kind, Labels, Store};

/// Answers a part for these times, which are in order.
pub(super) fn evaluate(node: &Node, store: &Store, times: &[Instant]) -> Result<Answer, Wrong> {
    let rows = match &node.part {
        Part::Number(number) => return Ok(Answer::Number(*number)),
        Part::Last(selector) => {
            let reading = Reading { offset: selector.offset, range: Duration::ZERO, detail: true };
            read(&selected(store, selector), reading, times, |view, at| view.last(at))
        }
        Part::Over { function, selector, range } => {
            let selected = selected(store, selector);
            selected.iter().try_for_each(|series| check(node.at, *function, series))?;
            let detail = matches!(function, Over::Quantile(_) | Over::Rate | Over::Increase);
            let reading = Reading { offset: selector.offset, range: *range, detail };
            let mut rows = if *function == Over::Rate {
                let recorded = store.began()..=store.now();
                read(&selected, reading, times, |view, at| view.rate(at, *range, &recorded))
            } else {
                read(&selected, reading, times, |view, at| view.over(*function, at, *range))
            };
            if *function != Over::Last {
                rows.iter_mut().for_each(|row| row.name.clear());
            }
            rows
        }
        Part::Reduce { reduction, of } => reduce(*reduction, rows_of(of, store, times)?, of.at)?,
        Part::Gather { how, grouping, of } => {
            let rows = rows_of(of, store, times)?;
            if grouping.keeps_name()
                && of.selects_several_metrics()
                && rows.iter().any(|row| row.name.is_empty())
            {
                let message = "functions and arithmetic drop the names, so `by (__name__)` would \
                    merge them: query each metric";
                return Err(Wrong::new(of.at, message));
            }
            gather(*how, grouping, rows, of.at, times.len())?
        }
        Part::Compute { operator, left, right } => {
            let operands = (evaluate(left, store, times)?, evaluate(right, store, times)?);
            return compute(*operator, operands, node.at);
        }
    };
    Ok(Answer::Rows(rows))
}

fn rows_of(node: &Node, store: &Store, times: &[Instant]) -> Result<Vec<Row>, Wrong> {
    match evaluate(node, store, times)? {
        Answer::Rows(rows) => Ok(rows),
        Answer::Number(number) => {
            Err(Wrong::new(node.at, format!("expected series, found the number {number}")))
        }
    }
}

/// Refuses functions that mean nothing for a kind of metric.
fn check(at: usize, function: Over, series: &Selected) -> Result<(), Wrong> {
    let instead = match (series.kind(), function) {
        (Kind::Gauge, Over::Rate | Over::Increase) => "use delta, or store it as a counter",
        (
            Kind::Counter,
            Over::Last | Over::Rate | Over::Increase | Over::Greatest | Over::Least,
        ) => return Ok(()),
        (Kind::Counter, _) => "use rate or increase",
        (Kind::Histogram, Over::Delta) => "use increase",
        (Kind::Gauge | Kind::Histogram, _) => return Ok(()),
    };
    Err(Wrong::new(at, format!("`{}` is a {}: {instead}", series.name(), series.kind())))
}

/// What is read of each series for one time.
#[derive(Clone, Copy)]
struct Reading {
    offset: Duration,
    range: Duration,
    /// Whether quantiles are needed.
    detail: bool,
}

/// Computes a value for each series and time.
fn read(
    selected: &[Selected],
    reading: Reading,
    times: &[Instant],
    value: impl Fn(&View, Instant) -> Value,
) -> Vec<Row> {
    let Reading { offset, range, detail } = reading;
    let (Some(first), Some(last)) = (times.first(), times.last()) else { return Vec::new() };
    let shifted = |at: Instant| before(at, offset);
    let Some(until) = shifted(*last) else { return Vec::new() };
    // The value before the range is needed, too.
    let after = shifted(*first).and_then(|first| before(first, range.saturating_add(LOOKBACK)));
    let wanted = Wanted { after, until, range, detail };
    let summaries = selected
        .iter()
        .fold(Summaries::default(), |all, one| all.max(summaries_of(one.series, range)));
    let mut rows = Vec::new();
    // One series is in memory at a time.
    for one in selected {
        one.read(wanted, |key, samples| {
            let view =
                View { samples, kind: one.kind(), precision: one.series.precision, summaries };
            let values = times
                .iter()
                .map(|at| shifted(*at).map_or(Value::Nothing, |at| value(&view, at)))
                .collect();
            let row = Row { name: key.name().to_owned(), labels: key.labels().clone(), values };
            if row.has_values() {
                rows.push(row);
            }
        });
    }
    rows
}

fn reduce(reduction: Reduction, mut rows: Vec<Row>, at: usize) -> Result<Vec<Row>, Wrong> {
    let has_numbers = rows.iter().flat_map(|row| &row.values).any(|value| value.number().is_some());
    if let Reduction::Quantile(q) = reduction
        && has_numbers
    {
        return classic::quantiles(q, rows, at);
    }
    for row in &mut rows {
        for value in &mut row.values {
            let Spread { histogram, count, sum } = match value {
                Value::Nothing => continue,
                Value::Spread(spread) => &**spread,
                Value::Number(_) => {
                    return Err(Wrong::new(
                        at,
                        "expected histograms, found numbers: use increase or sum",
                    ));
                }
            };
            let number = match reduction {
                Reduction::Quantile(q) => histogram.quantile(q),
                Reduction::Count => Some(*count),
                Reduction::Sum => Some(*sum),
                Reduction::Mean => (*count > 0.0).then(|| sum / count),
            };
            *value = number.map_or(Value::Nothing, Value::Number);
        }
        row.name.clear();
    }
    rows.retain(Row::has_values);
    Ok(rows)
}

fn gather(
    how: Gathering,
    grouping: &Grouping,
    rows: Vec<Row>,
    at: usize,
    times: usize,
) -> Result<Vec<Row>, Wrong> {
    if rows.iter().any(Row::has_histograms) && !matches!(how, Gathering::Sum | Gathering::Count) {
        return Err(Wrong::new(
            at,
            "expected numbers, found histograms: use sum, or histogram_quantile(0.99, …) first",
        ));
    }
    let mut groups: SortedMap<(String, Labels), Vec<Row>> = SortedMap::new();
    for row in rows {
        let labels = match grouping {
            Grouping::By(names) => row.labels.keep(|label| names.iter().any(|name| name == label)),
            Grouping::Without(names) => {
                row.labels.keep(|label| names.iter().all(|name| name != label))
            }
        };
        let name = if grouping.keeps_name() { row.name.clone() } else { String::new() };
        groups.entry((name, labels)).or_default().push(row);
    }
    let mut gathered = Vec::new();
    for ((name, labels), rows) in groups {
        match how {
            Gathering::Top(count) => {
                gathered.extend(ranking(rows, count, times, |one, other| other.total_cmp(&one)))
            }
            Gathering::Bottom(count) => {
                gathered.extend(ranking(rows, count, times, |one, other| one.total_cmp(&other)))
            }
            _ => {
                let values = (0..times).map(|time| join(how, &rows, time)).collect::<Option<_>>();
                let hint = "histograms and numbers cannot be added: select metrics of one kind";
                gathered.push(Row {
                    name,
                    labels,
                    values: values.ok_or_else(|| Wrong::new(at, hint))?,
                });
            }
        }
    }
    Ok(gathered)
}

/// One value from those of all rows at a time; `None` for the sum of histograms and numbers.
fn join(how: Gathering, rows: &[Row], time: usize) -> Option<Value> {
    let spreads: Vec<&Spread> = rows
        .iter()
        .filter_map(|row| match &row.values[time] {
            Value::Spread(spread) => Some(&**spread),
            Value::Nothing | Value::Number(_) => None,
        })
        .collect();
    let mut numbers: Vec<f64> = rows.iter().filter_map(|row| row.values[time].number()).collect();
    if let Some((first, others)) = spreads.split_first() {
        if how == Gathering::Count {
            return Some(Value::Number((spreads.len() + numbers.len()) as f64));
        }
        let mut all = Spread::clone(first);
        others.iter().for_each(|next| all.add(next));
        return numbers.is_empty().then(|| Value::Spread(Box::new(all)));
    }
    if numbers.is_empty() {
        return Some(Value::Nothing);
    }
    let sum = || numbers.iter().sum::<f64>();
    Some(Value::Number(match how {
        Gathering::Mean => sum() / numbers.len() as f64,
        Gathering::Least => numbers.iter().copied().fold(f64::NAN, f64::min),
        Gathering::Greatest => numbers.iter().copied().fold(f64::NAN, f64::max),
        Gathering::Count => numbers.len() as f64,
        Gathering::Quantile(q) => ranked(&mut numbers, q),
        Gathering::Sum | Gathering::Top(_) | Gathering::Bottom(_) => sum(),
    }))
}

/// Keeps the first values of each time, and the rows that have any, those first that are first at
/// the end.
fn ranking(
    mut rows: Vec<Row>,
    count: usize,
    times: usize,
    by: impl Fn(f64, f64) -> Ordering,
) -> Vec<Row> {
    // As in Prometheus, NaN comes after every number in both directions.
    let order = |one: f64, other: f64| match (one.is_nan(), other.is_nan()) {
        (false, false) => by(one, other),
        (one, other) => one.cmp(&other),
    };
    for time in 0..times {
        let mut places: Vec<(usize, f64)> = rows
            .iter()
            .enumerate()
            .filter_map(|(place, row)| Some((place, row.values[time].number()?)))
            .collect();
        // Of equal values, the first in the order of labels stay.
        places.shared_sort_by(|one, other| order(one.1, other.1).then(one.0.cmp(&other.0)));
        places.iter().skip(count).for_each(|(place, _)| rows[*place].values[time] = Value::Nothing);
    }
    let last = |row: &Row| row.values.iter().rev().find_map(Value::number);
    rows.retain(|row| last(row).is_some());
    rows.shared_sort_by(|one, other| match (last(one), last(other)) {
        (Some(one), Some(other)) => order(one, other),
        _ => Ordering::Equal,
    });
    rows
}

fn compute(operator: Operator, operands: (Answer, Answer), at: usize) -> Result<Answer, Wrong> {
    let mut rows = match operands {
        (Answer::Number(left), Answer::Number(right)) => {
            let number =
                apply(operator, left, right).filter(|_| !matches!(operator, Operator::Keep(_)));
            return number
                .map(Answer::Number)
                .ok_or_else(|| Wrong::new(at, "a comparison needs series on one side"));
        }
        (Answer::Rows(left), Answer::Number(right)) => {
            each(left, at, |_, value| apply(operator, value, right))?
        }
        // The series is what is kept, on whichever side it is.
        (Answer::Number(left), Answer::Rows(right)) => each(right, at, |_, value| {
            let result = apply(operator, left, value)?;
            Some(if matches!(operator, Operator::Keep(_)) { value } else { result })
        })?,
        (Answer::Rows(left), Answer::Rows(right)) => {
            let mut others: SortedMap<Labels, Vec<Value>> = SortedMap::new();
            for row in each(right, at, |_, value| Some(value))? {
                if others.contains_key(&row.labels) {
                    let labels = row.labels;
                    return Err(Wrong::new(
                        at,
                        format!(
                            "several series on the right have the labels {labels}: sum them first"
                        ),
                    ));
                }
                others.insert(row.labels, row.values);
            }
            let partners = left
                .into_iter()
                .filter_map(|row| others.get(&row.labels).map(|values| (row, values)));
            let mut rows = Vec::new();
            for (row, values) in partners {
                rows.extend(each(vec![row], at, |time, value| {
                    apply(operator, value, values[time].number()?)
                })?);
            }
            rows
        }
    };
    if !matches!(operator, Operator::Keep(_)) {
        rows.iter_mut().for_each(|row| row.name.clear());
    }
    Ok(Answer::Rows(rows))
}

/// Replaces each number of each row, and drops rows without any.
fn each(
    mut rows: Vec<Row>,
    at: usize,
    result: impl Fn(usize, f64) -> Option<f64>,
) -> Result<Vec<Row>, Wrong> {
    for row in &mut rows {
        for (time, value) in row.values.iter_mut().enumerate() {
            match value {
                Value::Number(number) => {
                    *value = result(time, *number).map_or(Value::Nothing, Value::Number)
                }
                Value::Nothing => {}
                Value::Spread(_) => {
                    return Err(Wrong::new(
                        at,
                        "expected numbers, found histograms: use histogram_quantile(0.99, …) first",
                    ));
                }
            }
        }
    }
    rows.retain(Row::has_values);
    Ok(rows)
}

/// The result; `None` if a comparison does not hold.
fn apply(operator: Operator, left: f64, right: f64) -> Option<f64> {
    let holds = match operator {
        Operator::Add => return Some(left + right),
        Operator::Subtract => return Some(left - right),
        Operator::Multiply => return Some(left * right),
        Operator::Divide => return Some(left / right),
        Operator::Keep(Comparison::Greater) => left > right,
        Operator::Keep(Comparison::Less) => left < right,
        Operator::Keep(Comparison::AtLeast) => left >= right,
        Operator::Keep(Comparison::AtMost) => left <= right,
        Operator::Keep(Comparison::Equal) => left == right,
        Operator::Keep(Comparison::Unequal) => left != right,
    };
    holds.then_some(left)
}
