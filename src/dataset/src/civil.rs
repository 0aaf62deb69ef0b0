//! Dates of files, as seconds since 1970 without a time zone.

use chrono::{DateTime, Datelike, NaiveDate, NaiveDateTime, NaiveTime, SubsecRound, Utc};

/// Nanoseconds since 1970-01-01 00:00:00 of some calendar clock whose zone the source does not
/// state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CivilTime(i64);

const NANOS: i64 = 1_000_000_000;
const DAY_NANOS: i64 = 86_400 * NANOS;

impl CivilTime {
    /// Reads `M/D/YYYY H:MM`.
    pub(crate) fn parse_month_first(text: &str) -> Option<Self> {
        Self::new(NaiveDateTime::parse_from_str(text, "%m/%d/%Y %H:%M").ok()?)
    }

    /// Reads `YYYY-MM-DD HH:MM:SS`, with or without a fraction of a second.
    pub(crate) fn parse_year_first(text: &str) -> Option<Self> {
        Self::new(NaiveDateTime::parse_from_str(text, "%Y-%m-%d %H:%M:%S%.f").ok()?)
    }

    /// Midnight at the start of a day; `None` if the day does not exist.
    pub(crate) fn start_of_day([year, month, day]: [i64; 3]) -> Option<Self> {
        let date = NaiveDate::from_ymd_opt(
            year.try_into().ok()?,
            month.try_into().ok()?,
            day.try_into().ok()?,
        )?;
        Self::new(date.and_time(NaiveTime::MIN))
    }

    /// The time so many milliseconds after 1970; `None` if it is too far away.
    pub(crate) fn from_millis(millis: i64) -> Option<Self> {
        millis.checked_mul(NANOS / 1_000).map(CivilTime)
    }

    /// A leap second becomes the first second of the next minute.
    fn new(time: NaiveDateTime) -> Option<Self> {
        let nanos = time.and_utc().timestamp_nanos_opt()?;
        (1900..2200).contains(&time.year()).then_some(CivilTime(nanos))
    }

    /// Nanoseconds since `earlier`; `None` where `earlier` is later.
    pub(crate) fn nanos_since(self, earlier: CivilTime) -> Option<u64> {
        u64::try_from(self.0 - earlier.0).ok()
    }

    /// Whole milliseconds since 1970.
    pub(crate) fn millis(self) -> i64 {
        self.0.div_euclid(NANOS / 1_000)
    }

    /// The first instant of this time's year.
    pub(crate) fn start_of_year(self) -> CivilTime {
        let days_before = i64::from(self.date_time().ordinal0());
        CivilTime((self.0.div_euclid(DAY_NANOS) - days_before) * DAY_NANOS)
    }

    fn date_time(self) -> DateTime<Utc> {
        DateTime::from_timestamp_nanos(self.0)
    }
}

/// `YYYY-MM-DD HH:MM:SS`, and the fraction of a second where there is one.
impl std::fmt::Display for CivilTime {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.date_time().trunc_subsecs(0).naive_utc())?;
        match self.0.rem_euclid(NANOS) {
            0 => Ok(()),
            nanos => write!(f, ".{}", format!("{nanos:09}").trim_end_matches('0')),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_notations_name_the_same_instant() {
        let month_first = CivilTime::parse_month_first("5/19/1995 21:55").unwrap();
        let year_first = CivilTime::parse_year_first("1995-05-19 21:55:00").unwrap();
        assert_eq!(month_first, year_first);
        assert_eq!(month_first.to_string(), "1995-05-19 21:55:00");
    }

    #[test]
    fn fractions_and_leap_days_count() {
        let before = CivilTime::parse_year_first("2024-02-28 23:59:59.5").unwrap();
        let after = CivilTime::parse_year_first("2024-03-01 00:00:00").unwrap();
        assert_eq!(after.nanos_since(before), Some(86_400_500_000_000));
        assert_eq!(before.to_string(), "2024-02-28 23:59:59.5");
        assert_eq!(after.start_of_year().to_string(), "2024-01-01 00:00:00");
    }

    #[test]
    fn dates_that_do_not_exist_are_refused() {
        for text in [
            "2023-02-29 00:00:00",
            "2023-13-01 00:00:00",
            "2023-01-01",
            "2023-01-01 24:00:00",
            "2023-01-01 00:00:00.x",
        ] {
            assert_eq!(CivilTime::parse_year_first(text), None, "{text}");
        }
        assert_eq!(CivilTime::parse_month_first("6/31/2005 10:54"), None);
    }
}
