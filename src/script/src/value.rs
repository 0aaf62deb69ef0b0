//! Reads the values of a script.

use hms_machine::Duration;
use rhai::{Dynamic, EvalAltResult};

/// The longest time that a function may return, in seconds: that of `health.timeout`.
pub(crate) const SECONDS_MAX: f64 = 86_400.0;

pub(crate) type Fallible<T> = Result<T, Box<EvalAltResult>>;

/// A whole or a real number.
pub(crate) fn number(value: &Dynamic) -> Fallible<f64> {
    let number = value.as_float().or_else(|_| value.as_int().map(|whole| whole as f64));
    number.map_err(|kind| format!("a number is needed here, not a value of type {kind}").into())
}

/// A number of seconds as a time. It is rounded up, as by the built-in detectors.
pub(crate) fn time(value: &Dynamic) -> Option<Duration> {
    let seconds = number(value).ok().filter(|seconds| (0.0..=SECONDS_MAX).contains(seconds))?;
    Some(Duration::from_nanos((1e9 * seconds).ceil() as u64))
}
