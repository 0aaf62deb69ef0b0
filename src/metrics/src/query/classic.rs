//! Quantiles of histograms that were collected as counts of buckets, with a label `le`, as most
//! exporters have them.

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;

use super::error::Wrong;
use super::value::{Row, Value};
use crate::Labels;

/// One row for each histogram, from the rows of its buckets.
pub(super) fn quantiles(q: f64, rows: Vec<Row>, at: usize) -> Result<Vec<Row>, Wrong> {
    let mut histograms: SortedMap<Labels, Vec<(f64, Vec<Value>)>> = SortedMap::new();
    for row in rows {
        let Ok(limit) = row.labels.get("le").parse::<f64>() else {
            let message = "expected histograms, found numbers: use quantile or \
                quantile_over_time, or keep the label `le` of buckets";
            return Err(Wrong::new(at, message));
        };
        histograms
            .entry(row.labels.keep(|label| label != "le"))
            .or_default()
            .push((limit, row.values));
    }
    let quantile = |(labels, mut buckets): (Labels, Vec<(f64, Vec<Value>)>)| {
        buckets.shared_sort_by(|one, other| one.0.total_cmp(&other.0));
        let times = buckets.first().map_or(0, |(_, values)| values.len());
        let at_time = |time: usize| {
            let counts = cumulative(
                buckets.iter().filter_map(|(limit, values)| Some((*limit, values[time].number()?))),
            );
            if counts.is_empty() {
                Value::Nothing
            } else {
                Value::Number(quantile(q, &counts).unwrap_or(f64::NAN))
            }
        };
        Row { name: String::new(), labels, values: (0..times).map(at_time).collect() }
    };
    Ok(histograms.into_iter().map(quantile).collect())
}

/// Buckets in the order of their limits, repaired as in Prometheus: those with one limit are added,
/// and no count is below an earlier one.
fn cumulative(buckets: impl Iterator<Item = (f64, f64)>) -> Vec<(f64, f64)> {
    let mut counts: Vec<(f64, f64)> = Vec::new();
    for (limit, count) in buckets {
        match counts.last_mut() {
            Some(last) if last.0 == limit => last.1 += count,
            _ => counts.push((limit, count)),
        }
    }
    for place in 1..counts.len() {
        if counts[place].1 < counts[place - 1].1 {
            counts[place].1 = counts[place - 1].1;
        }
    }
    counts
}

/// The quantile if values lie evenly within their buckets, from limits in order and the counts up
/// to them. As in Prometheus, it is the greatest finite limit if the value is above it, and the
/// first bucket begins at zero unless its limit is negative.
fn quantile(q: f64, counts: &[(f64, f64)]) -> Option<f64> {
    let (_, all) = counts
        .last()
        .filter(|(limit, all)| limit.is_infinite() && *all > 0.0 && counts.len() > 1)?;
    let rank = q * all;
    let place = counts.iter().position(|(_, count)| *count >= rank)?;
    let (limit, count) = counts[place];
    let (begin, below) = if place == 0 { (limit.min(0.0), 0.0) } else { counts[place - 1] };
    Some(if limit.is_finite() && limit > begin {
        begin + (limit - begin) * (rank - below) / (count - below)
    } else {
        begin
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_lie_evenly_in_their_buckets_and_never_above_the_last_limit() {
        let counts = [(0.1, 50.0), (0.2, 90.0), (f64::INFINITY, 100.0)];
        let of = |q| quantile(q, &counts).unwrap();
        assert_eq!((of(0.25), of(0.99)), (0.05, 0.2));
        assert!((of(0.7) - 0.15).abs() < 1e-12);
        assert_eq!(quantile(0.5, &counts[..2]), None);
        assert_eq!(quantile(0.5, &[(1.0, 0.0), (f64::INFINITY, 0.0)]), None);
    }

    #[test]
    fn equal_limits_are_added_and_counts_never_fall() {
        assert_eq!(
            cumulative([(1.0, 2.0), (1.0, 3.0), (2.0, 4.0), (3.0, 9.0)].into_iter()),
            [(1.0, 5.0), (2.0, 5.0), (3.0, 9.0)]
        );
    }
}
