//! Values as TOML text.

use std::fmt::Write;

use hms_machine::Duration;

use crate::model::{BIN_WEIGHTS, Bins};

/// The standard normal quantile at the middle of each bin.
const BIN_SCORES: [f64; 8] = [-1.28, -0.52, 0.0, 0.52, 1.08, 1.64, 2.26, 2.88];

/// A lognormal distribution stands for bins if its mean distance to them is below this share of
/// their mean.
const LOGNORMAL_TOLERANCE: f64 = 0.08;

/// A TOML string.
pub(super) fn quoted(text: &str) -> String {
    let mut out = String::from('"');
    for letter in text.chars() {
        match letter {
            '"' | '\\' => out.extend(['\\', letter]),
            _ if letter.is_control() => drop(write!(out, "\\u{:04X}", u32::from(letter))),
            _ => out.push(letter),
        }
    }
    out + "\""
}

/// A TOML key.
pub(super) fn key(name: &str) -> String {
    let is_bare =
        name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter));
    if is_bare && !name.is_empty() { name.to_owned() } else { quoted(name) }
}

/// Text that cannot leave its comment or steer a terminal.
pub(super) fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// A number with three significant digits.
pub(super) fn number(value: f64) -> String {
    let rounded: f64 = format!("{value:.2e}").parse().unwrap_or(value);
    rounded.to_string()
}

/// A duration, exactly.
pub(super) fn duration(time: Duration) -> String {
    let nanos = time.as_nanos();
    let (digits, unit) = match nanos {
        0 | 1_000_000_000.. => (9, "s"),
        100_000.. => (6, "ms"),
        _ => (3, "us"),
    };
    let scale = 10_u64.pow(digits as u32);
    let text = format!("{}.{:0digits$}", nanos / scale, nanos % scale);
    format!("\"{}{unit}\"", text.trim_end_matches('0').trim_end_matches('.'))
}

/// A time in ns, with three significant digits.
pub(super) fn time(nanos: f64) -> String {
    duration(Duration::from_nanos_f64(number(nanos.max(0.0)).parse().unwrap_or(0.0)))
}

/// A time in ns, rounded up to three significant digits.
pub(super) fn rounded_up(nanos: u64) -> String {
    let step = 10_u64.pow(nanos.max(1).ilog10().saturating_sub(2));
    duration(Duration::from_nanos(nanos.div_ceil(step).saturating_mul(step)))
}

/// The shortest distribution that fits the bins; `None` if they are all but zero.
pub(super) fn distribution(bins: &Bins) -> Option<String> {
    let median = bins.middle();
    let longest = bins.slowest();
    if longest < 1_000.0 {
        return None;
    }
    if longest - bins.fastest() < 0.02 * longest {
        return Some(time(median));
    }
    let sigma = libm::log(bins.0[4] / bins.0[1]) / (BIN_SCORES[4] - BIN_SCORES[1]);
    let distance = |bin: usize| (median * libm::exp(sigma * BIN_SCORES[bin]) - bins.0[bin]).abs();
    let misfit: f64 = (0..8).map(|bin| distance(bin) * BIN_WEIGHTS[bin] / 100.0).sum();
    if sigma >= 0.01 && misfit <= LOGNORMAL_TOLERANCE * bins.mean() {
        return Some(format!(
            "{{ kind = \"lognormal\", median = {}, sigma = {sigma:.2} }}",
            time(median)
        ));
    }
    Some(empirical(bins.0.into_iter().zip(BIN_WEIGHTS)))
}

/// Sorted times in ns with their weights. Neighbours within a tenth of each other are merged.
pub(super) fn empirical(points: impl Iterator<Item = (f64, f64)>) -> String {
    let mut merged: Vec<(f64, f64)> = Vec::new();
    for (value, weight) in points {
        match merged.last_mut() {
            Some((mean, total)) if value <= 1.1 * *mean => {
                *mean += (value - *mean) * weight / (*total + weight);
                *total += weight;
            }
            _ => merged.push((value, weight)),
        }
    }
    let values: Vec<String> = merged.iter().map(|(value, _)| time(*value)).collect();
    let weights: Vec<String> = merged.iter().map(|(_, weight)| number(*weight)).collect();
    let values = values.join(", ");
    let weights = weights.join(", ");
    format!("{{ kind = \"empirical\", values = [{values}], weights = [{weights}] }}")
}

/// The bins of a lognormal distribution; the median in ns.
pub(super) fn lognormal(median: f64, sigma: f64) -> Bins {
    Bins(BIN_SCORES.map(|score| median * libm::exp(sigma * score)))
}

/// A TOML file while it is written.
#[derive(Debug, Default)]
pub(super) struct Toml(pub(super) String);

impl Toml {
    pub(super) fn comment(&mut self, text: &str) {
        self.0 += format!("# {}", one_line(text)).trim_end();
        self.0.push('\n');
    }

    /// Begins a table such as `[run]`, after an empty line and a comment, if there is one.
    pub(super) fn table(&mut self, header: &str, comment: &str) {
        self.0.push('\n');
        if !comment.is_empty() {
            self.comment(comment);
        }
        self.0 += header;
        self.0.push('\n');
    }

    pub(super) fn set(&mut self, key: &str, value: impl std::fmt::Display) {
        self.0 += &format!("{key} = {value}\n");
    }

    pub(super) fn set_with(&mut self, key: &str, value: impl std::fmt::Display, comment: &str) {
        self.0 += &format!("{key} = {value}  # {}\n", one_line(comment));
    }
}
