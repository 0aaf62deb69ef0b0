//! Tells counters, which add up all requests so far, from rates.
//!
//! The name decides where it can. A query such as `sum(requests_total)` removes the name, and then
//! only the values show a counter.

use super::quantity::Measure;
use super::{Sample, Series, export_error, names, query};
use crate::DatasetError;

/// Endings of the names of counters.
const ENDINGS: [&str; 4] = ["_total", "_count", "_bucket", "_sum"];
/// Functions that give a value per second.
const RATES: [&str; 8] = [
    "rate",
    "irate",
    "deriv",
    "derivative",
    "non_negative_derivative",
    "persecond",
    "per_second",
    "as_rate",
];
/// Functions that give the growth within a range of time.
const INCREASES: [&str; 3] = ["increase", "delta", "idelta"];
/// Fewest rises that suggest a counter.
const FEW_RISES: usize = 2;
/// So many rises suggest a counter also among small values, or between times without requests.
const MANY_RISES: usize = 10;
/// A counter of requests soon exceeds this. A short series below it is more likely a ramp that was
/// written by hand.
const LARGE: f64 = 1_000.0;

/// Whether the name has one of the functions, also as in the recording rule `job:requests:rate5m`.
fn has_function(name: &str, functions: &[&str]) -> bool {
    !query::ranges_of(name, functions).is_empty()
}

/// The counter whose plain values a series has, by its name or its declared type.
pub(super) fn named_counter(series: &Series) -> Option<String> {
    if series.is_declared_counter {
        return Some(series.name.clone());
    }
    let has_ending = |metric: &str| ENDINGS.iter().any(|ending| metric.ends_with(ending));
    // `rate_limited_total` is a counter, `rate(limited_total[1m])` is not.
    let (counters, others): (Vec<String>, Vec<String>) =
        names::identifiers(&series.name).into_iter().partition(|name| has_ending(name));
    let is_derived = has_function(&series.name, &RATES) || has_function(&series.name, &INCREASES);
    let is_rule_over_counter =
        |name: &String| name.contains(':') && name.split(':').any(has_ending);
    if is_derived {
        None
    } else {
        counters.into_iter().next().or_else(|| others.into_iter().find(is_rule_over_counter))
    }
}

/// Checks that a series is not a counter or its increase. `samples` are its values in the order of
/// time.
pub(super) fn reject_counter(series: &Series, samples: &[Sample]) -> Result<(), DatasetError> {
    const EXPECTED: &str = "requests per second";
    let name = &series.name;
    if let Some(counter) = named_counter(series) {
        let fix = format!("export its rate: `sum(rate({counter}[5m]))`");
        return Err(export_error(EXPECTED, format!("the counter {counter}"), fix));
    }
    let named_unit = names::rate_unit(name);
    let cell_unit =
        samples.iter().map(|sample| sample.measure).find(|measure| *measure != Measure::Unstated);
    let increases = query::ranges_of(name, &INCREASES);
    let is_derived = has_function(name, &RATES) || !increases.is_empty();
    let is_query = is_derived || query::is_query(name);
    // The values are the requests of so many seconds.
    let range = increases
        .first()
        .map_or(Some(1.0), |first| first.filter(|_| increases.iter().all(|other| other == first)));
    let seconds =
        range.zip(query::multiplier(name, is_query)).map(|(range, multiplier)| range * multiplier);
    // `increase(…[1m])` is right in a panel of requests per minute.
    let stated_seconds = match (cell_unit, named_unit) {
        (Some(Measure::Rate { period }), _) if is_derived => period,
        (_, Some(unit)) if is_derived => 1.0 / unit.factor,
        _ => 1.0,
    };
    if !seconds.is_some_and(|seconds| (seconds / stated_seconds - 1.0).abs() < 1e-9) {
        let cause = match seconds {
            Some(_) => {
                "this query gives scaled values, or requests per another time than the unit of \
                 the values (req/s if there is none)"
            }
            None => "this query may give a share, or requests per another time",
        };
        let fix = format!(
            "{cause}: export `rate(…)` as it is, in req/s, or replace the query by a legend with \
             the unit of the values, such as `web (req/min)` or `web (kreq/s)`"
        );
        return Err(export_error(EXPECTED, name, fix));
    }
    let has_unit = cell_unit.is_some() || named_unit.is_some();
    if !has_unit && !is_derived && grows_like_counter(samples, is_query) {
        let (first, last) = (samples[0].value, samples[samples.len() - 1].value);
        let found = format!("{} grows like a counter, from {first} to {last}", series.describe());
        let fix = "export its rate, as in `sum(rate(requests_total[5m]))`; if it is a rate, add \
            `(req/s)` or `_per_second` to its name (in JSON, to `__name__`)";
        return Err(export_error(EXPECTED, found, fix));
    }
    Ok(())
}

/// Whether the values keep rising, apart from rare resets. Measured rates go up and down.
pub(super) fn grows_like_counter(samples: &[Sample], is_query: bool) -> bool {
    let mut values: Vec<f64> = samples.iter().map(|sample| sample.value).collect();
    // Values repeat where the step of the export is shorter than the scrape interval.
    values.dedup();
    let rises = values.windows(2).filter(|pair| pair[1] > pair[0]).count();
    let falls = values.windows(2).filter(|pair| pair[1] < pair[0]).count();
    // When one of up to ten instances restarts, their sum falls by a tenth or more, and then rises
    // again.
    let resets =
        values.windows(3).filter(|three| three[1] <= 0.9 * three[0] && three[2] > three[1]).count();
    let ends_with_reset = matches!(values[..], [.., before, last] if last <= 0.5 * before);
    let resets = resets + usize::from(ends_with_reset);
    let is_large = values.iter().any(|value| *value >= LARGE);
    let enough_rises = match (is_large, is_query) {
        (true, true) => 1,
        (true, false) | (false, true) => FEW_RISES,
        (false, false) => MANY_RISES,
    };
    falls == resets && rises >= 4 * resets && rises >= enough_rises
}
