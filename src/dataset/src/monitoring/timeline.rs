//! Places the values of one series on the time axis of its export.
//!
//! All series of an export share one axis, so that several loads from one file keep their relation
//! in time.

use hms_machine::sort::SharedSort;

use super::timestamps::{Clock, DAY, HOUR};
use super::{Export, Sample, Series, export_error};
use crate::DatasetError;
use crate::civil::CivilTime;

/// How many steps may lie between two values. More of them missing is a gap, in which the rate is
/// not known.
const GAP_STEPS: i64 = 5;
/// Longest export, ms.
const LONGEST: i64 = 100 * DAY;
const USE_UTC: &str = "if the clocks were changed, export in UTC or with \"Formatted data\" off";

/// A value that holds until the next.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Level {
    /// Milliseconds since the start of the export.
    pub(super) from: i64,
    pub(super) value: f64,
}

/// A series over the whole time of its export.
pub(super) struct Timeline {
    /// The first begins at 0.
    pub(super) levels: Vec<Level>,
    /// Milliseconds.
    pub(super) length: i64,
}

/// The samples in the order of time, each time once. A sample that only repeats another is dropped.
pub(super) fn sort_samples(series: &Series, clock: Clock) -> Result<Vec<Sample>, DatasetError> {
    let mut sorted = series.samples.clone();
    sorted.shared_sort_by_key(|sample| sample.at);
    let repeated = |sample: &Sample| {
        let fix = match clock {
            Clock::Local => format!(
                "{USE_UTC}; otherwise keep one row for each time, and write times with seconds"
            ),
            Clock::Absolute => {
                "keep one value for each time, or export the sum of the series".to_owned()
            }
        };
        series.error_at(sample, "each time once", format!("{} again", format_time(sample.at)), fix)
    };
    if let Some(pair) =
        sorted.windows(2).find(|pair| pair[0].at == pair[1].at && pair[0].value != pair[1].value)
    {
        return Err(repeated(&pair[1]));
    }
    let first_repeat = sorted.windows(2).find(|pair| pair[0].at == pair[1].at).map(|pair| pair[1]);
    sorted.dedup_by_key(|sample| sample.at);
    if clock == Clock::Absolute {
        return Ok(sorted);
    }
    // Where local clocks go back, rows repeat an hour or fall between earlier rows, even if their
    // values are equal.
    let step = shortest_step(&sorted);
    let is_descending = series.samples.is_sorted_by(|earlier, later| earlier.at >= later.at);
    let backwards =
        series.samples.windows(2).find(|pair| !is_descending && pair[1].at < pair[0].at);
    let is_even = sorted.windows(2).all(|pair| Some(pair[1].at - pair[0].at) == step);
    match (first_repeat, backwards) {
        (Some(sample), _) if backwards.is_some() || step == Some(HOUR) => Err(repeated(&sample)),
        (None, Some(pair)) if !is_even => {
            let found = format!("{} after {}", format_time(pair[1].at), format_time(pair[0].at));
            Err(series.error_at(
                &pair[1],
                "times that go forward",
                found,
                format!("{USE_UTC}; otherwise sort the rows by time"),
            ))
        }
        _ => Ok(sorted),
    }
}

impl Timeline {
    /// The timeline of `samples`, which are those of `series` in the order of time. The last value
    /// holds for one step. Before the first value and after the last, the value is 0: Prometheus
    /// has no series for requests that never happened.
    pub(super) fn new(
        export: &Export,
        series: &Series,
        samples: &[Sample],
    ) -> Result<Timeline, DatasetError> {
        let Some(step) = shortest_step(samples) else {
            return Err(export_error(
                "values over time",
                "a single one",
                "export a range of time, by `query_range`",
            ));
        };
        reject_gaps(series, samples, step, export.clock)?;
        let (first, last) = (samples[0].at, samples[samples.len() - 1].at);
        let (start, end) =
            export.span.map_or((first, last), |(start, end)| (start.min(first), end.max(last)));
        let mut levels: Vec<Level> = samples
            .iter()
            .map(|sample| Level { from: sample.at - start, value: sample.value })
            .collect();
        // Series that are scraped at different instants differ by less than a step.
        if first - start < step {
            levels[0].from = 0;
        } else {
            levels.insert(0, Level { from: 0, value: 0.0 });
        }
        let mut length = last - start + step;
        if end - last >= step {
            levels.push(Level { from: length, value: 0.0 });
            length = end - start + step;
        }
        if length > LONGEST {
            return Err(export_error(
                "at most 100 days",
                format!("{} days", length / DAY),
                "export a shorter range of time",
            ));
        }
        Ok(Timeline { levels, length })
    }
}

fn shortest_step(samples: &[Sample]) -> Option<i64> {
    samples.windows(2).map(|pair| pair[1].at - pair[0].at).min()
}

fn reject_gaps(
    series: &Series,
    samples: &[Sample],
    step: i64,
    clock: Clock,
) -> Result<(), DatasetError> {
    for pair in samples.windows(2) {
        let distance = pair[1].at - pair[0].at;
        let fix = if clock == Clock::Local
            && distance == step + HOUR
            && is_night_of_clock_change(pair[0].at)
        {
            format!("{USE_UTC}; otherwise add the missing rows")
        } else if distance > step * GAP_STEPS {
            "export a range of time without gaps, or fill them in the query by `or vector(0)`"
                .to_owned()
        } else {
            continue;
        };
        let found = format!("none for {} s after {}", distance / 1_000, format_time(pair[0].at));
        return Err(series.error_at(
            &pair[1],
            format!("a value every {} s", step as f64 / 1e3),
            found,
            fix,
        ));
    }
    Ok(())
}

/// Whether a local time is early on a Sunday, when most countries with daylight saving time change
/// their clocks.
fn is_night_of_clock_change(at: i64) -> bool {
    // 4 January 1970 was a Sunday.
    (at - 3 * DAY).rem_euclid(7 * DAY) < 3 * HOUR
}

/// A time for a message.
pub fn format_time(at: i64) -> String {
    CivilTime::from_millis(at).map_or_else(|| format!("{at} ms"), |time| time.to_string())
}
