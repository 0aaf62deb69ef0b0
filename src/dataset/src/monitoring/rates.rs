//! Requests of each second, from a rate that was measured every few seconds or minutes.
//!
//! - A unit in the cells, in the heading or in a column `unit` is converted to requests per second.
//!   Other units, and a possible factor or period in a legend such as `web (k)`, are rejected.
//! - A series that begins later or ends earlier than the export has no requests in that time.
//! - `increase(…)`, or a query that multiplies or divides by a number, is read only if the result
//!   agrees with the stated unit, or is per second without one.
//! - Counters, two values for one time, and a query that divides by another series are rejected.

use std::collections::BTreeSet;

use super::quantity::Measure;
use super::timeline::{self, Timeline};
use super::{Sample, Series, counters, export_error, names, query, read, some_of};
use crate::DatasetError;
use crate::rates::CountSeries;

/// Requests per second, second by second.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestRates {
    /// Thousandths of a request per second in second 0, 1, 2 …
    pub thousandths: Vec<u32>,
}

/// The request rate of an export; `None` if the text is none. `series` chooses one of several by
/// its name, or by the value of a label.
///
/// Second 0 is the first time in the export. Each value holds until the next. Before the series
/// begins and after it ends, the rate is 0.
///
/// # Errors
/// [`DatasetError`] for an export that cannot be read, or has several series to choose from, gaps,
/// two values for one time, a counter, or another quantity than requests.
pub fn request_rates(
    text: &str,
    series: Option<&str>,
) -> Result<Option<RequestRates>, DatasetError> {
    let Some(export) = read(text).transpose()? else { return Ok(None) };
    let chosen = choose(&export.series, series)?;
    chosen.check()?;
    let factor = factor_of_plain_numbers(chosen)?;
    let mut samples = timeline::sort_samples(chosen, export.clock)?;
    counters::reject_counter(chosen, &samples)?;
    for sample in samples.iter_mut().filter(|sample| sample.measure == Measure::Unstated) {
        sample.value *= factor;
    }
    let timeline = Timeline::new(&export, chosen, &samples)?;
    Ok(Some(RequestRates { thousandths: by_second(&timeline)? }))
}

impl RequestRates {
    /// Whole requests in each second. What is left over counts for the next seconds, so that the
    /// total is that of the rates.
    pub fn counts(&self) -> CountSeries {
        let mut left = 0;
        let count = |thousandths: &u32| {
            left += u64::from(*thousandths);
            let whole = left / 1_000;
            left %= 1_000;
            whole as u32
        };
        CountSeries { counts: self.thousandths.iter().map(count).collect() }
    }
}

/// The series called `wanted`, or the only one. Letter case counts only where it tells two series
/// apart.
fn choose<'a>(found: &'a [Series], wanted: Option<&str>) -> Result<&'a Series, DatasetError> {
    let all: Vec<&Series> = found.iter().collect();
    let Some(wanted) = wanted else {
        let [only] = all[..] else {
            let fix =
                format!("choose one by `series`, or export their sum; they are {}", list(&all));
            return Err(export_error("one series", format!("{} series", all.len()), fix));
        };
        return Ok(only);
    };
    let selector = Series::named(wanted);
    let called = |is_same: fn(&str, &str) -> bool| -> Vec<&Series> {
        found.iter().filter(|series| is_called(series, wanted, &selector, is_same)).collect()
    };
    let mut fitting = called(|one, other| one == other);
    if fitting.is_empty() {
        fitting = called(|one, other| one.trim().to_lowercase() == other.trim().to_lowercase());
    }
    match fitting[..] {
        [only] => Ok(only),
        [] => Err(export_error(
            format!("one of the series {}", list(&all)),
            wanted,
            "correct the name of the series",
        )),
        _ => {
            let fix = format!(
                "name one fully, or export them with different legends: {}",
                list(&fitting)
            );
            Err(export_error("one series", format!("several called {wanted}"), fix))
        }
    }
}

/// Whether `wanted` is the name of a series, with or without its unit, the value of a label, or a
/// selector such as `up{zone="a"}`.
fn is_called(
    series: &Series,
    wanted: &str,
    selector: &Series,
    is_same: fn(&str, &str) -> bool,
) -> bool {
    let without_unit =
        names::split_brackets(&series.name).filter(|_| names::rate_unit(&series.name).is_some());
    let has_label = |(label, value): (&String, &String)| {
        series.labels.get(label).is_some_and(|own| is_same(own, value))
    };
    let fits_selector = !selector.labels.is_empty()
        && (selector.name.is_empty() || is_same(&selector.name, &series.name))
        && selector.labels.iter().all(has_label);
    fits_selector
        || is_same(&series.name, wanted)
        || is_same(&series.title(), wanted)
        || without_unit.is_some_and(|(name, _)| is_same(name, wanted))
        || series.labels.values().any(|value| is_same(value, wanted))
}

/// The shortest names that tell the series apart.
fn list(series: &[&Series]) -> String {
    let titles: BTreeSet<String> = series.iter().map(|series| series.title()).collect();
    let are_distinct = titles.len() == series.len();
    some_of(
        series.iter().map(|series| if are_distinct { series.title() } else { series.describe() }),
    )
}

/// What turns a value without a unit into requests per second. Fails if the series is not a rate of
/// requests.
pub(super) fn factor_of_plain_numbers(series: &Series) -> Result<f64, DatasetError> {
    const EXPECTED: &str = "requests per second, 0 or more";
    const FIX: &str = "export the rate of requests";
    if let Some(sample) = series
        .samples
        .iter()
        .find(|sample| sample.measure == Measure::Seconds || sample.value < 0.0)
    {
        let found = if sample.value < 0.0 { sample.value.to_string() } else { "a time".to_owned() };
        return Err(series.error_at(sample, EXPECTED, found, FIX));
    }
    let unit = names::rate_unit(&series.name);
    if unit.is_some_and(|unit| unit.measure == Measure::Other)
        || names::is_other_quantity(&series.name)
    {
        return Err(export_error(
            EXPECTED,
            &series.name,
            format!("by its name, this is data, a time or a share: {FIX}"),
        ));
    }
    let unclear = |part: String, meaning: &str, example: &str| {
        let fix = format!(
            "`{part}` may be {meaning}: replace it by the whole unit, such as `{example}`, or by \
             `(req/s)` if the values are per second"
        );
        Err(export_error("a name with a clear unit", &series.name, fix))
    };
    if let Some(part) = names::unclear_factor(&series.name, query::is_query(&series.name)) {
        return unclear(part, "a factor", "(kreq/s)");
    }
    if let Some(unit) = unit {
        return Ok(unit.factor);
    }
    let has_plain_numbers = series
        .samples
        .iter()
        .any(|sample| sample.measure == Measure::Unstated && sample.value != 0.0);
    if let Some(part) = names::unclear_period(&series.name).filter(|_| has_plain_numbers) {
        return unclear(part, "a period", "(req/min)");
    }
    let has_other_period =
        |sample: &Sample| matches!(sample.measure, Measure::Rate { period } if period != 1.0);
    match series
        .samples
        .iter()
        .find(|sample| sample.measure == Measure::Unstated && sample.value != 0.0)
    {
        Some(plain) if series.samples.iter().any(has_other_period) => Err(series.error_at(
            plain,
            "a unit, as in the other rows",
            plain.value.to_string(),
            "add the unit",
        )),
        _ => Ok(1.0),
    }
}

/// The mean rate of each second; a part of a second at the end is left out, unless it is all.
fn by_second(timeline: &Timeline) -> Result<Vec<u32>, DatasetError> {
    let Timeline { levels, length } = timeline;
    let mut index = 0;
    let rate = |second: i64| {
        let end = (second + 1) * 1_000;
        let mut at = end - 1_000;
        let mut thousandths = 0.0;
        while at < end {
            let next = levels.get(index + 1).map(|next| next.from);
            let until = next.map_or(end, |next| next.min(end));
            // Over a thousandth of a second, a rate brings a thousandth of its requests.
            thousandths += levels[index].value * (until - at) as f64;
            at = until;
            index += usize::from(next == Some(at));
        }
        if thousandths.round() <= f64::from(u32::MAX) {
            return Ok(thousandths.round() as u32);
        }
        let found = format!("{} per second", thousandths / 1e3);
        Err(export_error(
            "at most 4 million requests per second",
            found,
            "export the load of a part of the system",
        ))
    };
    (0..(length / 1_000).max(1)).map(rate).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rates(text: &str, series: Option<&str>) -> Result<Vec<u32>, String> {
        request_rates(text, series)
            .map(|rates| rates.unwrap().thousandths)
            .map_err(|error| error.to_string())
    }

    fn table(rows: &[(u64, &str)]) -> String {
        let rows: String = rows
            .iter()
            .map(|(second, value)| format!("{},{value}\n", 1_704_067_200 + second))
            .collect();
        format!("Time,web\n{rows}")
    }

    #[test]
    fn a_rate_holds_until_the_next_value() {
        assert_eq!(
            rates(&table(&[(0, "10"), (2, "0.5"), (4, "3 req/s")]), None).unwrap(),
            [10_000, 10_000, 500, 500, 3_000, 3_000]
        );
        let json = r#"{"data":{"result":[{"metric":{},"values":[[10,"2"],[10.5,"4"],[11,"1"]]}]}}"#;
        assert_eq!(rates(json, None).unwrap(), [3_000], "steps below a second are averaged");
    }

    #[test]
    fn fractions_of_requests_add_up_to_whole_ones() {
        let counts = RequestRates { thousandths: vec![400; 10] }.counts();
        assert_eq!((counts.total(), counts.peak()), (4, 1));
        let halves = request_rates(&table(&[(0, "0.5"), (2, "0.5")]), None).unwrap().unwrap();
        assert_eq!(halves.counts().counts, [0, 1, 0, 1]);
    }

    #[test]
    fn one_of_several_series_is_chosen_by_name_or_label() {
        let text = "Time,web,{service=\"cart\"}\n1704067200,1,2\n1704067201,1,2\n";
        assert_eq!(rates(text, Some("web")).unwrap(), [1_000, 1_000]);
        assert_eq!(rates(text, Some("cart")).unwrap(), [2_000, 2_000]);
        assert_eq!(
            rates(text, None).unwrap_err(),
            "expected one series, found `2 series`; choose one by `series`, or export their sum; \
             they are `web`, `cart`"
        );
        assert!(
            rates(text, Some("shop"))
                .unwrap_err()
                .starts_with("expected one of the series `web`, `cart`, found `shop`")
        );
    }

    #[test]
    fn what_is_no_rate_over_time_is_refused() {
        let gap = rates(&table(&[(0, "1"), (15, "1"), (300, "1")]), None).unwrap_err();
        assert!(
            gap.starts_with(
                "line 4, column `web`: expected a value every 15 s, found `none for 285 s after \
                 2024-01-01 00:00:15`"
            ),
            "{gap}"
        );
        assert!(rates(&table(&[(0, "1")]), None).unwrap_err().contains("query_range"));
        assert!(
            rates(&table(&[(0, "1"), (1, "12 ms")]), None).unwrap_err().contains("found `a time`")
        );
        assert!(rates(&table(&[(0, "1"), (1, "-2")]), None).unwrap_err().contains("found `-2`"));
        assert!(
            rates(&table(&[(0, "1"), (90_000_000, "1")]), None)
                .unwrap_err()
                .contains("at most 100 days")
        );
        let counter =
            r#"[{"metric":{"__name__":"http_requests_total"},"values":[[1,"2"],[2,"4"]]}]"#;
        assert!(rates(counter, None).unwrap_err().contains("`sum(rate(http_requests_total[5m]))`"));
    }
}
