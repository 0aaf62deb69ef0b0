//! Answers queries, part by part, for all times at once.

use std::collections::BTreeMap;

use hms_machine::{Duration, Instant};

use super::classic;
use super::error::Wrong;
use super::load::{Summaries, Wanted, before, load, summaries_of};
use super::over::{LOOKBACK, View, ranked};
use super::tree::*;
use super::value::{Answer, Row, Spread, Value};
use crate::store::series::Series;
use crate::{Kind, Labels, Store};

/// Answers a part for these times, which are in order.
pub(super) fn evaluate(node: &Node, store: &Store, times: &[Instant]) -> Result<Answer, Wrong> {
    let rows = match &node.part {
        Part::Number(number) => return Ok(Answer::Number(*number)),
        Part::Last(selector) => select(store, selector, Duration::ZERO, true, times, |view, at| view.last(at))?,
        Part::Over { function, selector, range } => {
            let check = |series: &Series| check(node.at, *function, series);
            store_series(store, selector).try_for_each(check)?;
            let needs_buckets = matches!(function, Over::Quantile(_) | Over::Rate | Over::Increase);
            let mut rows = select(store, selector, *range, needs_buckets, times, |view, at| view.over(*function, at, *range))?;
            if *function != Over::Last {
                rows.iter_mut().for_each(|row| row.name.clear());
            }
            rows
        }
        Part::Reduce { reduction, of } => reduce(*reduction, rows_of(of, store, times)?, of.at)?,
        Part::Gather { how, grouping, of } => gather(*how, grouping, rows_of(of, store, times)?, of.at, times.len())?,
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
        Answer::Number(number) => Err(Wrong::new(node.at, format!("expected series, found the number {number}"))),
    }
}

fn store_series<'a>(store: &'a Store, selector: &'a Selector) -> impl Iterator<Item = &'a Series> {
    store.named(selector.name.as_deref()).filter(|series| selector.selects(&series.key))
}

/// Refuses functions that mean nothing for a kind of metric.
fn check(at: usize, function: Over, series: &Series) -> Result<(), Wrong> {
    let instead = match (series.kind(), function) {
        (Kind::Gauge, Over::Rate | Over::Increase) => "use delta, or store it as a counter",
        (Kind::Counter, Over::Last | Over::Rate | Over::Increase | Over::Greatest | Over::Least) => return Ok(()),
        (Kind::Counter, _) => "use rate or increase",
        (Kind::Histogram, Over::Delta) => "use increase",
        (Kind::Gauge | Kind::Histogram, _) => return Ok(()),
    };
    Err(Wrong::new(at, format!("`{}` is a {}: {instead}", series.key.name(), series.kind())))
}

/// Computes a value for each series and time.
fn select(
    store: &Store,
    selector: &Selector,
    range: Duration,
    detail: bool,
    times: &[Instant],
    value: impl Fn(&View, Instant) -> Value,
) -> Result<Vec<Row>, Wrong> {
    let (Some(first), Some(last)) = (times.first(), times.last()) else { return Ok(Vec::new()) };
    let shifted = |at: Instant| before(at, selector.offset);
    let Some(until) = shifted(*last) else { return Ok(Vec::new()) };
    // The value before the range is needed, too.
    let after = shifted(*first).and_then(|first| before(first, range.saturating_add(LOOKBACK)));
    let wanted = Wanted { after, until, range, detail };
    let summaries = store_series(store, selector).fold(Summaries::default(), |all, series| all.max(summaries_of(series, range)));
    // One series is in memory at a time.
    let rows = store_series(store, selector).map(|series| {
        let view = View { samples: &load(series, wanted), kind: series.kind(), precision: series.precision, summaries };
        let values = times.iter().map(|at| shifted(*at).map_or(Value::Nothing, |at| value(&view, at))).collect();
        Row { name: series.key.name().to_owned(), labels: series.key.labels().clone(), values }
    });
    Ok(rows.filter(|row| row.values.iter().any(|value| *value != Value::Nothing)).collect())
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
            let Spread { histogram, seconds } = match value {
                Value::Nothing => continue,
                Value::Spread(spread) => &**spread,
                Value::Number(_) => {
                    return Err(Wrong::new(at, "expected histograms, found numbers: use increase or sum"));
                }
            };
            let number = match reduction {
                Reduction::Quantile(q) => histogram.quantile(q),
                Reduction::Count => Some(histogram.count() as f64 / seconds),
                Reduction::Sum => Some(histogram.sum() / seconds),
                Reduction::Mean => histogram.mean(),
            };
            *value = number.map_or(Value::Nothing, Value::Number);
        }
        row.name.clear();
    }
    Ok(rows)
}

fn gather(how: Gathering, grouping: &Grouping, rows: Vec<Row>, at: usize, times: usize) -> Result<Vec<Row>, Wrong> {
    let mut groups: BTreeMap<Labels, Vec<Row>> = BTreeMap::new();
    for row in rows {
        let labels = match grouping {
            Grouping::By(names) => row.labels.keep(|label| names.iter().any(|name| name == label)),
            Grouping::Without(names) => row.labels.keep(|label| names.iter().all(|name| name != label)),
        };
        groups.entry(labels).or_default().push(row);
    }
    let mut gathered = Vec::new();
    for (labels, rows) in groups {
        match how {
            Gathering::Top(count) => gathered.extend(ranking(rows, count, times, |one, other| other.total_cmp(&one))),
            Gathering::Bottom(count) => gathered.extend(ranking(rows, count, times, |one, other| one.total_cmp(&other))),
            _ => {
                let values = (0..times).map(|time| join(how, &rows, time)).collect::<Option<_>>();
                let hint = "expected numbers, found histograms: use sum, or histogram_quantile(0.99, …) first";
                gathered.push(Row { name: String::new(), labels, values: values.ok_or_else(|| Wrong::new(at, hint))? });
            }
        }
    }
    Ok(gathered)
}

/// One value from those of all rows at a time; `None` if histograms cannot be joined in this way.
fn join(how: Gathering, rows: &[Row], time: usize) -> Option<Value> {
    let mut spreads = rows.iter().filter_map(|row| match &row.values[time] {
        Value::Spread(spread) => Some(&**spread),
        Value::Nothing | Value::Number(_) => None,
    });
    if let Some(first) = spreads.next() {
        let mut all = first.clone();
        spreads.for_each(|next| all.histogram.merge(&next.histogram));
        return (how == Gathering::Sum).then(|| Value::Spread(Box::new(all)));
    }
    let mut numbers: Vec<f64> = rows.iter().filter_map(|row| row.values[time].number()).collect();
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

/// Keeps the first values of each time, and the rows that have any, those first that are first at the end.
fn ranking(mut rows: Vec<Row>, count: usize, times: usize, order: impl Fn(f64, f64) -> std::cmp::Ordering) -> Vec<Row> {
    for time in 0..times {
        let mut places: Vec<(usize, f64)> =
            rows.iter().enumerate().filter_map(|(place, row)| Some((place, row.values[time].number()?))).collect();
        // Of equal values, the first in the order of labels stay.
        places.sort_by(|one, other| order(one.1, other.1).then(one.0.cmp(&other.0)));
        places.iter().skip(count).for_each(|(place, _)| rows[*place].values[time] = Value::Nothing);
    }
    let last = |row: &Row| row.values.iter().rev().find_map(Value::number);
    rows.retain(|row| last(row).is_some());
    rows.sort_by(|one, other| match (last(one), last(other)) {
        (Some(one), Some(other)) => order(one, other),
        _ => std::cmp::Ordering::Equal,
    });
    rows
}

fn compute(operator: Operator, operands: (Answer, Answer), at: usize) -> Result<Answer, Wrong> {
    let mut rows = match operands {
        (Answer::Number(left), Answer::Number(right)) => {
            let number = apply(operator, left, right).filter(|_| !matches!(operator, Operator::Keep(_)));
            return number.map(Answer::Number).ok_or_else(|| Wrong::new(at, "a comparison needs series on one side"));
        }
        (Answer::Rows(left), Answer::Number(right)) => each(left, at, |_, value| apply(operator, value, right))?,
        // The series is what is kept, on whichever side it is.
        (Answer::Number(left), Answer::Rows(right)) => each(right, at, |_, value| {
            let result = apply(operator, left, value)?;
            Some(if matches!(operator, Operator::Keep(_)) { value } else { result })
        })?,
        (Answer::Rows(left), Answer::Rows(right)) => {
            let mut others: BTreeMap<Labels, Vec<Value>> = BTreeMap::new();
            for row in each(right, at, |_, value| Some(value))? {
                if others.contains_key(&row.labels) {
                    let labels = row.labels;
                    return Err(Wrong::new(at, format!("several series on the right have the labels {labels}: sum them first")));
                }
                others.insert(row.labels, row.values);
            }
            let partners = left.into_iter().filter_map(|row| others.get(&row.labels).map(|values| (row, values)));
            let mut rows = Vec::new();
            for (row, values) in partners {
                rows.extend(each(vec![row], at, |time, value| apply(operator, value, values[time].number()?))?);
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
fn each(mut rows: Vec<Row>, at: usize, result: impl Fn(usize, f64) -> Option<f64>) -> Result<Vec<Row>, Wrong> {
    for row in &mut rows {
        for (time, value) in row.values.iter_mut().enumerate() {
            match value {
                Value::Number(number) => *value = result(time, *number).map_or(Value::Nothing, Value::Number),
                Value::Nothing => {}
                Value::Spread(_) => {
                    return Err(Wrong::new(at, "expected numbers, found histograms: use histogram_quantile(0.99, …) first"));
                }
            }
        }
    }
    rows.retain(|row| row.values.iter().any(|value| *value != Value::Nothing));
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
