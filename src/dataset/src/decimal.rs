//! Exact decimal text for times and numbers: what is written is read back bit for bit.

use std::borrow::Cow;

use hms_machine::listed;

listed! {
    /// Units in which files give times.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum Unit {
        Seconds = "seconds",
        Millis = "milliseconds",
    }
}

impl Unit {
    /// Decimal places down to a nanosecond.
    const fn places(self) -> usize {
        match self {
            Unit::Seconds => 9,
            Unit::Millis => 6,
        }
    }
}

/// `1.2E+05` as `120000`: spreadsheets save large numbers so. Text without an exponent stays as it
/// is. `None` for a wrong exponent, or one beyond every quantity here.
fn expanded(text: &str) -> Option<Cow<'_, str>> {
    const LARGEST: i32 = 40;
    let Some((number, exponent)) = text.split_once(['e', 'E']) else {
        return Some(Cow::Borrowed(text));
    };
    let exponent: i32 =
        exponent.parse().ok().filter(|exponent: &i32| (-LARGEST..=LARGEST).contains(exponent))?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits = format!("{whole}{fraction}");
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let point = i32::try_from(whole.len()).ok()? + exponent;
    Some(Cow::Owned(match usize::try_from(point) {
        Ok(point) if point >= digits.len() => format!("{digits:0<point$}"),
        Ok(point) => format!("{}.{}", &digits[..point], &digits[point..]),
        Err(_) => format!("0.{}{digits}", "0".repeat(point.unsigned_abs() as usize)),
    }))
}

/// The digits of a whole number, which may be written as `3.0` or `1.2E+05`; other text as it is,
/// except for a true fraction.
pub(crate) fn whole(text: &str) -> Option<Cow<'_, str>> {
    let text = expanded(text)?;
    let Some((whole, fraction)) = text.split_once('.') else { return Some(text) };
    fraction.bytes().all(|digit| digit == b'0').then(|| Cow::Owned(whole.to_owned()))
}

/// Nanoseconds of a decimal such as `12.5` or `1.25E+01`; further places are rounded half up.
/// `None` for anything else.
pub(crate) fn parse(text: &str, unit: Unit) -> Option<u64> {
    let text = expanded(text)?;
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if (whole.is_empty() && fraction.is_empty()) || !digits(whole) || !digits(fraction) {
        return None;
    }
    let places = unit.places();
    let mut nanos = 0u64;
    for place in 0..whole.len() + places {
        let digit = if place < whole.len() {
            whole.as_bytes()[place]
        } else {
            fraction.as_bytes().get(place - whole.len()).copied().unwrap_or(b'0')
        };
        nanos = nanos.checked_mul(10)?.checked_add(u64::from(digit - b'0'))?;
    }
    let rounds_up = fraction.as_bytes().get(places).is_some_and(|digit| *digit >= b'5');
    nanos.checked_add(u64::from(rounds_up))
}

/// A number of `unit`s with three decimal places, or as many more as it needs.
pub(crate) fn write(nanos: u64, unit: Unit) -> String {
    let places = unit.places();
    let scale = 10u64.pow(places as u32);
    at_least_three_places(&format!("{}.{:0places$}", nanos / scale, nanos % scale))
}

/// The shortest text that reads back as `value`, with at least three decimal places.
pub(crate) fn write_number(value: f64) -> String {
    at_least_three_places(&value.to_string())
}

fn at_least_three_places(text: &str) -> String {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    format!("{whole}.{:0<3}", fraction.trim_end_matches('0'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_are_read_exactly_and_written_with_three_places_or_more() {
        for (text, nanos, written) in [
            ("0", 0, "0.000"),
            ("123960.000", 123_960_000_000_000, "123960.000"),
            (".5", 500_000_000, "0.500"),
            ("1.000000001", 1_000_000_001, "1.000000001"),
            ("0.0000000015", 2, "0.000000002"),
        ] {
            assert_eq!(parse(text, Unit::Seconds), Some(nanos), "{text}");
            assert_eq!(write(nanos, Unit::Seconds), written);
        }
        assert_eq!(parse("142.524", Unit::Millis), Some(142_524_000));
        assert_eq!(write(79_000, Unit::Millis), "0.079");
    }

    #[test]
    fn exponents_move_the_point() {
        for (text, nanos) in [
            ("1.5E+03", 1_500_000_000_000),
            ("1E3", 1_000_000_000_000),
            ("12.34e1", 123_400_000_000),
            ("15e-10", 2),
            ("1.5e-1", 150_000_000),
        ] {
            assert_eq!(parse(text, Unit::Seconds), Some(nanos), "{text}");
        }
        let whole = |text| whole(text).map(Cow::into_owned);
        assert_eq!(
            [whole("3"), whole("3.0"), whole("1.2E+05")],
            [Some("3".to_owned()), Some("3".to_owned()), Some("120000".to_owned())]
        );
        assert_eq!([whole("3.5"), whole("1.25E+01")], [None, None]);
    }

    #[test]
    fn signs_units_and_overflow_are_refused() {
        for text in
            ["", ".", "-1", "+1", "e3", "1e", "1e99", "-1e3", "1s", "1,5", "99999999999999999999"]
        {
            assert_eq!(parse(text, Unit::Seconds), None, "{text}");
        }
    }

    #[test]
    fn numbers_are_written_as_short_as_they_read_back() {
        assert_eq!(write_number(1.0), "1.000");
        assert_eq!(write_number(0.124_223_602_484_472_08), "0.12422360248447208");
    }
}
