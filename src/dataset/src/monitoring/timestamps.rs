//! Reads a column of times, as dashboards, programs and spreadsheets write them.
//!
//! The column is read as a whole, because one cell often does not show whether the day or the month
//! comes first.
//!
//! HMS reads Unix times (s, ms, µs, ns), ISO 8601, and forms such as `01.06.2024 12:00`, `6/1/2024
//! 12:00:00 PM` and `Jun 1, 2024 12:00`. It rejects a column in which the order of day and month is
//! ambiguous, and rates in local time across a daylight-saving change.

use crate::civil::CivilTime;

const MINUTE: i64 = 60_000;
/// An hour in milliseconds.
pub(super) const HOUR: i64 = 60 * MINUTE;
/// A day in milliseconds.
pub(super) const DAY: i64 = 24 * HOUR;

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] =
    ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
/// Hours ahead of UTC. Only differences between times matter, so a name with a second meaning
/// elsewhere does no harm.
const ZONES: [(&[&str], i64); 9] = [
    (&["z", "utc", "gmt", "wet"], 0),
    (&["cet", "bst", "west"], 1),
    (&["cest", "eet"], 2),
    (&["eest"], 3),
    (&["edt"], -4),
    (&["est", "cdt"], -5),
    (&["cst", "mdt"], -6),
    (&["mst", "pdt"], -7),
    (&["pst"], -8),
];
const EXPORT_RAW: &str = "write times as 2024-06-01T12:00:00Z, or switch \"Formatted data\" off \
    and download the table again";

/// What the times of an export refer to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Clock {
    /// UTC, or a stated offset from it.
    #[default]
    Absolute,
    /// A local clock, which may jump when daylight saving time begins or ends.
    Local,
}

/// Why a column of times cannot be read.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct TimeError {
    /// Position of the cell in the column.
    pub(super) index: usize,
    pub(super) expected: &'static str,
    pub(super) fix: &'static str,
}

/// The order of the three numbers of a date.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DateOrder {
    DayMonthYear,
    MonthDayYear,
    YearMonthDay,
}

/// The time zone of a cell.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Zone {
    Unstated,
    /// Milliseconds ahead of UTC.
    Offset(i64),
    /// An abbreviation that is not in [`ZONES`].
    Named(String),
}

/// Milliseconds since 1970 of a number of seconds, milliseconds, microseconds or nanoseconds. The
/// size shows the unit: 10^11 is 3 March 1973 in milliseconds, and the year 5138 in seconds.
pub(super) fn epoch_millis(number: f64) -> Option<i64> {
    let units = [(1e11, 1e3), (1e14, 1.0), (1e17, 1e-3), (1e20, 1e-6)];
    units
        .iter()
        .find(|(limit, _)| number.abs() < *limit)
        .map(|(_, factor)| (number * factor).round() as i64)
}

/// Whether a text is a date in some order of day and month.
pub(super) fn is_date(text: &str) -> bool {
    [DateOrder::DayMonthYear, DateOrder::MonthDayYear]
        .into_iter()
        .any(|order| parse_date_time(text, order).is_some())
}

/// Milliseconds since 1970 of each cell.
pub(super) fn parse_column(cells: &[&str]) -> Result<(Vec<i64>, Clock), TimeError> {
    reject_day_numbers(cells)?;
    let mut readings = Vec::new();
    let mut furthest = 0;
    for order in [DateOrder::DayMonthYear, DateOrder::MonthDayYear, DateOrder::YearMonthDay] {
        let times: Vec<(i64, Zone)> =
            cells.iter().map_while(|cell| parse_cell(cell, order)).collect();
        furthest = furthest.max(times.len());
        if times.len() == cells.len() {
            readings.push(to_one_clock(&times)?);
        }
    }
    // Within one day the order makes no difference. Across midnight, the wrong order makes a jump
    // of a month or a year.
    let steps =
        |times: &[i64]| times.windows(2).map(|pair| pair[1] - pair[0]).collect::<Vec<i64>>();
    let is_continuous = |times: &[i64]| {
        let mut sorted = times.to_vec();
        sorted.sort_unstable();
        steps(&sorted).iter().all(|step| *step < DAY)
    };
    if readings.iter().any(|(times, _)| is_continuous(times)) {
        readings.retain(|(times, _)| is_continuous(times));
    }
    let Some((times, clock)) = readings.pop() else {
        let has_digits = cells[furthest].contains(|letter: char| letter.is_ascii_digit());
        let fix = if has_digits {
            EXPORT_RAW
        } else {
            "remove rows without a time, or download the table again with \"Formatted data\" off"
        };
        return Err(TimeError {
            index: furthest,
            expected: "a date and time, or milliseconds since 1970",
            fix,
        });
    };
    let chosen = steps(&times);
    match readings.iter().find_map(|(other, _)| {
        steps(other).iter().zip(&chosen).position(|(one, other)| one != other)
    }) {
        Some(before) => {
            let expected = "a date that shows whether the day or the month comes first";
            Err(TimeError { index: before + 1, expected, fix: EXPORT_RAW })
        }
        None => Ok((times, clock)),
    }
}

/// Spreadsheets count days since 1900. Read as seconds, a day of data would shrink to a second.
fn reject_day_numbers(cells: &[&str]) -> Result<(), TimeError> {
    const YEARS_2000_TO_2100: std::ops::Range<f64> = 36_526.0..73_051.0;
    let days: Vec<f64> = cells
        .iter()
        .map_while(|cell| parse_number(cell).filter(|day| YEARS_2000_TO_2100.contains(day)))
        .collect();
    if days.len() == cells.len() && days.iter().any(|day| day.fract() != 0.0) {
        let fix = "format the column as date and time with seconds, and save the table again";
        return Err(TimeError {
            index: 0,
            expected: "a date and time, not the day number of a spreadsheet",
            fix,
        });
    }
    Ok(())
}

fn to_one_clock(times: &[(i64, Zone)]) -> Result<(Vec<i64>, Clock), TimeError> {
    let is_comparable = |one: &Zone, other: &Zone| {
        one == other || matches!((one, other), (Zone::Offset(_), Zone::Offset(_)))
    };
    let is_utc = times.iter().all(|(_, zone)| matches!(zone, Zone::Unstated | Zone::Offset(0)));
    if let Some(before) =
        times.windows(2).position(|pair| !is_utc && !is_comparable(&pair[0].1, &pair[1].1))
    {
        let fix = "give every time an offset such as +02:00, or export in UTC";
        return Err(TimeError {
            index: before + 1,
            expected: "the time zone of the row before, or offsets in both rows",
            fix,
        });
    }
    let clock = if times.iter().any(|(_, zone)| *zone == Zone::Unstated) {
        Clock::Local
    } else {
        Clock::Absolute
    };
    let to_utc = |(millis, zone): &(i64, Zone)| match zone {
        Zone::Offset(offset) => millis - offset,
        Zone::Unstated | Zone::Named(_) => *millis,
    };
    Ok((times.iter().map(to_utc).collect(), clock))
}

fn parse_number(cell: &str) -> Option<f64> {
    cell.trim().replacen(',', ".", 1).parse().ok()
}

fn parse_cell(cell: &str, order: DateOrder) -> Option<(i64, Zone)> {
    if let Some(time) = expand_compact(cell.trim()).and_then(|text| parse_date_time(&text, order)) {
        return Some(time);
    }
    match parse_number(cell) {
        Some(number) => Some((epoch_millis(number)?, Zone::Offset(0))),
        None => parse_date_time(cell, order),
    }
}

/// `20240601T120000Z` or `20240601120000`, with separators.
fn expand_compact(cell: &str) -> Option<String> {
    let (date, rest) = cell.split_at_checked(8)?;
    let (time, rest) = rest.trim_start_matches(['T', ' ']).split_at_checked(6)?;
    let is_compact = date.bytes().chain(time.bytes()).all(|byte| byte.is_ascii_digit())
        && !rest.starts_with(|letter: char| letter.is_ascii_digit());
    is_compact.then(|| {
        format!(
            "{}-{}-{} {}:{}:{}{rest}",
            &date[..4],
            &date[4..6],
            &date[6..],
            &time[..2],
            &time[2..4],
            &time[4..]
        )
    })
}

/// A date, a time of day with seconds, or both.
fn parse_date_time(cell: &str, order: DateOrder) -> Option<(i64, Zone)> {
    let cell = cell.trim().to_lowercase();
    let Some(colon) = cell.find(':') else {
        return Some((parse_date(&cell, order)?, Zone::Unstated));
    };
    let date = cell[..colon].trim_end_matches(|letter: char| letter.is_ascii_digit());
    let rest = &cell[date.len()..];
    let (time, rest) = rest.split_at(
        rest.find(|letter: char| !letter.is_ascii_digit() && !":.,".contains(letter))
            .unwrap_or(rest.len()),
    );
    let rest = rest.replace("a.m.", "am").replace("p.m.", "pm");
    let rest = rest.trim();
    let (half, rest) = match rest.split_at_checked(2) {
        Some((half @ ("am" | "pm"), after)) if !after.starts_with(char::is_alphabetic) => {
            (Some(half), after)
        }
        _ => (None, rest),
    };
    // `date` of Unix writes the year last.
    let (zone, year) = match rest.rsplit_once(' ').unwrap_or(("", rest)) {
        (zone, year) if year.len() == 4 && year.bytes().all(|byte| byte.is_ascii_digit()) => {
            (zone, year)
        }
        _ => (rest, ""),
    };
    // Without a date, `12:30` may also be minutes and seconds.
    let is_time_alone = date.is_empty() && time.matches(':').count() == 2;
    let midnight = if is_time_alone { 0 } else { parse_date(&format!("{date} {year}"), order)? };
    Some((midnight + parse_time_of_day(time, half)?, parse_zone(zone)?))
}

/// Milliseconds since midnight; `half` is `am` or `pm`.
fn parse_time_of_day(time: &str, half: Option<&str>) -> Option<i64> {
    let mut parts = time.splitn(3, ':');
    let hour: i64 = parts.next()?.parse().ok()?;
    let minute: i64 = parts.next()?.parse().ok()?;
    let seconds = parts.next().map_or(Some(0.0), parse_number)?;
    let hour = match half {
        None => hour,
        Some(_) if !(1..=12).contains(&hour) => return None,
        Some("am") => hour % 12,
        Some(_) => hour % 12 + 12,
    };
    (hour < 24 && minute < 60 && seconds < 61.0)
        .then(|| hour * HOUR + minute * MINUTE + (seconds * 1e3).round() as i64)
}

/// Milliseconds since 1970 at the start of a day. `order` counts only where the text leaves the
/// order open.
fn parse_date(text: &str, order: DateOrder) -> Option<i64> {
    let is_short_for = |word: &str, name: &str| word.len() >= 3 && name.starts_with(word);
    let mut named_month = None;
    for word in text.split(|letter: char| !letter.is_alphabetic()).filter(|word| !word.is_empty()) {
        let is_filler = ["t", "at", "st", "nd", "rd", "th"].contains(&word)
            || WEEKDAYS.iter().any(|day| is_short_for(word, day));
        if !is_filler {
            named_month =
                Some(MONTHS.iter().position(|month| is_short_for(word, month))? as i64 + 1);
        }
    }
    let digits: Vec<&str> = text
        .split(|letter: char| !letter.is_ascii_digit())
        .filter(|digits| !digits.is_empty())
        .collect();
    let number = |digits: &str| digits.parse::<i64>().ok();
    let (year, month, day) = match (named_month, digits.as_slice()) {
        (Some(month), &[year, day]) if year.len() == 4 => (year, month, day),
        (Some(month), &[day, year]) => (year, month, day),
        (None, &[year, month, day]) if year.len() == 4 => (year, number(month)?, day),
        // Dots are written only where the day comes first.
        (None, &[day, month, year]) if text.contains('.') => (year, number(month)?, day),
        (None, &[first, second, third]) => match order {
            DateOrder::DayMonthYear => (third, number(second)?, first),
            DateOrder::MonthDayYear => (third, number(first)?, second),
            DateOrder::YearMonthDay => (first, number(second)?, third),
        },
        _ => return None,
    };
    let year = if year.len() == 2 { 2_000 + number(year)? } else { number(year)? };
    CivilTime::start_of_day([year, month, number(day)?]).map(CivilTime::millis)
}

/// `Z`, `+02:00`, `-0500`, `GMT+2` or `CEST`. A name after an offset is ignored.
fn parse_zone(text: &str) -> Option<Zone> {
    let text = text.trim();
    let text = ["utc", "gmt"]
        .iter()
        .find_map(|name| text.strip_prefix(name))
        .filter(|rest| !rest.is_empty())
        .unwrap_or(text)
        .trim();
    let Some(offset) = text.strip_prefix(['+', '-']) else {
        return match ZONES.iter().find(|(names, _)| names.contains(&text)) {
            Some((_, hours)) => Some(Zone::Offset(hours * HOUR)),
            None if text.is_empty() => Some(Zone::Unstated),
            None if (3..=5).contains(&text.len()) && text.chars().all(char::is_alphabetic) => {
                Some(Zone::Named(text.to_owned()))
            }
            None => None,
        };
    };
    let offset = offset.split([' ', '[', '(']).next()?;
    let (hours, minutes) = match offset.split_once(':') {
        Some(parts) => parts,
        None if offset.len() == 4 => offset.split_at_checked(2)?,
        None => (offset, "0"),
    };
    let (hours, minutes) =
        (i64::from(hours.parse::<u8>().ok()?), i64::from(minutes.parse::<u8>().ok()?));
    let sign = if text.starts_with('-') { -1 } else { 1 };
    (hours <= 14 && minutes < 60).then(|| Zone::Offset(sign * (hours * HOUR + minutes * MINUTE)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn steps(cells: &[&str]) -> Result<Vec<i64>, TimeError> {
        let (times, _) = parse_column(cells)?;
        Ok(times.windows(2).map(|pair| (pair[1] - pair[0]) / 1_000).collect())
    }

    #[test]
    fn every_notation_of_an_instant_gives_the_same_time() {
        for cell in [
            "1718280000",
            "1718280000000",
            "1718280000000000",
            "1718280000000000000",
            "2024-06-13 12:00",
            "2024/06/13 12:00:00.000",
            "2024-06-13T14:00:00+02:00",
            "2024-06-13T06:30:00,0-0530",
            "2024-06-13 14:00:00 +0200 CEST",
            "2024-06-13 05:00:00 PDT",
            "20240613T120000Z",
            "20240613120000",
            "13.06.24 12:00",
            "13/06/2024 12:00:00",
            "6/13/2024, 12:00:00\u{202f}PM",
            "13-Jun-2024 12:00",
            "June 13th, 2024 at 12:00 p.m.",
            "Jun 13, 2024 @ 12:00:00.000",
            "Thu Jun 13 12:00:00 UTC 2024",
            "Thu Jun 13 2024 14:00:00 GMT+0200 (Central European Summer Time)",
        ] {
            assert_eq!(
                parse_column(&[cell]).map(|(times, _)| times),
                Ok(vec![1_718_280_000_000]),
                "{cell}"
            );
        }
    }

    #[test]
    fn the_column_shows_the_order_of_day_and_month() {
        assert_eq!(steps(&["01/06/2024 12:00 AM", "01/06/2024 1:00 AM"]), Ok(vec![3_600]));
        assert_eq!(steps(&["01/06/2024 23:59", "02/06/2024 00:00"]), Ok(vec![60]));
        assert_eq!(steps(&["6/1/24 23:59", "6/2/24 0:00"]), Ok(vec![60]));
        assert_eq!(steps(&["12/06/2024", "13/06/2024"]), Ok(vec![86_400]));
    }

    #[test]
    fn days_that_may_be_months_are_rejected() {
        let error = steps(&["01/06/2024", "02/06/2024", "03/06/2024"]).unwrap_err();
        assert!(error.index == 1 && error.expected.contains("the day or the month"), "{error:?}");
    }

    #[test]
    fn a_change_of_the_offset_is_no_jump() {
        assert_eq!(
            steps(&["2024-10-27T02:30:00+02:00", "2024-10-27T02:00:00+01:00"]),
            Ok(vec![1_800])
        );
        assert_eq!(steps(&["2024-10-27 02:30 CEST", "2024-10-27 02:00 CET"]), Ok(vec![1_800]));
        assert_eq!(
            steps(&["2024-04-07 02:30 AEDT", "2024-04-07 02:00 AEST"]).unwrap_err().index,
            1
        );
        assert_eq!(steps(&["2024-06-01 02:30+02:00", "2024-06-01 03:00"]).unwrap_err().index, 1);
    }

    #[test]
    fn other_text_is_rejected_at_its_cell() {
        for cell in [
            "",
            "yesterday",
            "NaN",
            "2024-02-30 00:00",
            "2024-06-01 24:00",
            "12:30",
            "06/01 12:00",
            "2024-06-01 13:00 PM",
        ] {
            assert_eq!(steps(&["2024-06-01 00:00", cell]).unwrap_err().index, 1, "{cell}");
        }
        assert!(steps(&["45444", "45444.00017"]).unwrap_err().expected.contains("spreadsheet"));
    }
}
