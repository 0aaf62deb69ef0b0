//! Replaces the series of a histogram or summary by one series with its mean.
//!
//! The mean is `_sum` / `_count`. With only buckets it is the mean of their middles, which is
//! rejected if it may be wrong by more than a third.

use std::collections::BTreeMap;

use hms_machine::sort::SharedSort;

use super::quantity::Measure;
use super::{Sample, Series, export_error};
use crate::DatasetError;

/// Largest error of a mean that is estimated from buckets, as a share of it. Buckets whose limits
/// double stay below it.
const ESTIMATE_ERROR_MAX: f64 = 0.34;

/// The series of one histogram or summary.
#[derive(Default)]
struct Parts {
    sum: Option<Series>,
    count: Option<Series>,
    /// With their upper limits.
    buckets: Vec<(f64, Series)>,
    /// Quantiles, and series that belong to no histogram.
    others: Vec<Series>,
}

/// The series, with each histogram or summary as a single value under the name of its family. Those
/// without observations are dropped.
pub(super) fn to_means(series: Vec<Series>) -> Vec<Series> {
    let mut families: Vec<(Series, Parts)> = Vec::new();
    let mut positions: BTreeMap<(String, BTreeMap<String, String>), usize> = BTreeMap::new();
    for series in series {
        let mut labels = series.labels.clone();
        let limit = labels.remove("le").and_then(|limit| limit.parse::<f64>().ok());
        labels.remove("quantile");
        let ending = ["_bucket", "_sum", "_count"]
            .into_iter()
            .find(|ending| series.name.ends_with(ending))
            .unwrap_or_default();
        let name = series.name[..series.name.len() - ending.len()].to_owned();
        let position = *positions.entry((name.clone(), labels.clone())).or_insert(families.len());
        if position == families.len() {
            families.push((Series { name, labels, ..Series::default() }, Parts::default()));
        }
        let parts = &mut families[position].1;
        match (limit, ending) {
            (Some(limit), _) => parts.buckets.push((limit, series)),
            (None, "_sum") if parts.sum.is_none() => parts.sum = Some(series),
            (None, "_count") if parts.count.is_none() => parts.count = Some(series),
            (None, _) => parts.others.push(series),
        }
    }
    families.into_iter().flat_map(|(family, parts)| parts.into_series(family)).collect()
}

impl Parts {
    fn into_series(mut self, mut family: Series) -> Vec<Series> {
        let mean = match (&self.sum, &self.count) {
            (Some(sum), Some(count)) => exact_mean(sum, count),
            _ if !self.buckets.is_empty() => {
                self.buckets.shared_sort_by(|one, other| one.0.total_cmp(&other.0));
                estimated_mean(&family, &self.buckets)
            }
            _ => return self.others.into_iter().chain(self.sum).chain(self.count).collect(),
        };
        let first_sum = self.sum.as_ref().and_then(|sum| sum.samples.first());
        let measure = first_sum.map_or(Measure::Unstated, |sample| sample.measure);
        match mean {
            Ok(Some(value)) => family.samples.push(Sample { at: 0, value, measure, line: None }),
            Ok(None) => {}
            Err(error) => family.error = Some(error),
        }
        vec![family]
    }
}

fn exact_mean(sum: &Series, count: &Series) -> Result<Option<f64>, DatasetError> {
    let (sum_values, count_values) = (values_in_order(sum)?, values_in_order(count)?);
    if sum_values.len() != count_values.len() {
        let found = format!(
            "{} values of {} and {} counts",
            sum_values.len(),
            sum.describe(),
            count_values.len()
        );
        return Err(export_error(
            "a count for each sum",
            found,
            "export both for the same range of time",
        ));
    }
    let adding = Adding::of(count, &count_values);
    let observations = adding.total(&count_values);
    Ok((observations > 0.0).then(|| adding.total(&sum_values) / observations))
}

/// The mean if each observation lies in the middle of its bucket. `buckets` are in the order of
/// their limits.
fn estimated_mean(family: &Series, buckets: &[(f64, Series)]) -> Result<Option<f64>, DatasetError> {
    let unusable = |found: &str| {
        let fix = "export the histogram with its `_sum` and `_count`, or export `rate(…_sum[5m]) \
            / rate(…_count[5m])`";
        export_error(
            "a histogram that shows its mean",
            format!("{found} in {}", family.describe()),
            fix,
        )
    };
    let Some((_, all)) = buckets.last().filter(|(limit, _)| *limit == f64::INFINITY) else {
        return Err(unusable("no bucket le=\"+Inf\""));
    };
    let adding = Adding::of(all, &values_in_order(all)?);
    let (mut lower, mut below) = (0.0, 0.0);
    let (mut sum, mut uncertainty) = (0.0, 0.0);
    for (upper, bucket) in buckets {
        let up_to = adding.total(&values_in_order(bucket)?);
        let within = up_to - below;
        // Rates of equal counts differ by rounding.
        if within.abs() > 1e-9 * up_to {
            if within < 0.0 {
                return Err(unusable("counts that fall from one bucket to the next"));
            }
            sum += within * (lower + upper) / 2.0;
            uncertainty += within * (upper - lower) / 2.0;
        }
        (lower, below) = (*upper, up_to);
    }
    if !sum.is_finite() || uncertainty > ESTIMATE_ERROR_MAX * sum {
        return Err(unusable("buckets that are too wide"));
    }
    Ok((below > 0.0).then(|| sum / below))
}

fn values_in_order(series: &Series) -> Result<Vec<f64>, DatasetError> {
    series.check()?;
    let mut samples = series.samples.clone();
    samples.shared_sort_by_key(|sample| sample.at);
    Ok(samples.iter().map(|sample| sample.value).collect())
}

/// How the values of a part give its total. All parts of a histogram are added in the same way.
#[derive(Clone, Copy)]
enum Adding {
    /// The growth of a counter over the exported time.
    Increase,
    /// The sum of the values: for rates, for a single value, and for counters that stood still.
    Sum,
}

impl Adding {
    /// From the part that counts all observations. A query that computes rates removes the name of
    /// the metric.
    fn of(count: &Series, values: &[f64]) -> Adding {
        let is_counter = count.name.rsplit_once('_').is_some_and(|(family, _)| !family.is_empty());
        if is_counter && Adding::Increase.total(values) > 0.0 {
            Adding::Increase
        } else {
            Adding::Sum
        }
    }

    fn total(self, values: &[f64]) -> f64 {
        match self {
            // After a reset, a counter has counted from 0.
            Adding::Increase => values
                .windows(2)
                .map(|pair| if pair[1] < pair[0] { pair[1] } else { pair[1] - pair[0] })
                .sum(),
            Adding::Sum => values.iter().sum(),
        }
    }
}
