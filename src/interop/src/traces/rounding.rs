//! Finds the times of a table that have lost their digits.
//!
//! A spreadsheet shows `1767261600390100` as `1.76726E+15`, and saves what it shows. The starts
//! are then all multiples of a power of ten, which no clock's are.

use super::Flaw;
use super::span::Span;

/// The steps that count as rounding, in ns. Many libraries record whole milliseconds.
const STEP_MIN: u64 = 10_000_000;
const STEP_MAX: u64 = 1_000_000_000_000_000_000;
/// Nanoseconds since 1970 change by less than this when they pass through a floating-point number.
const FLOAT_ERROR: u64 = 256;
/// Fewer spans or requests may have round starts by chance.
const EVIDENCE_MIN: u64 = 10;

/// Starts give a rate to within a tenth if they cover so many steps, of at most so many ns.
const RATE_STEPS_MIN: u64 = 10;
const RATE_STEP_MAX: u64 = 1_000_000_000;

/// Whether a start is a multiple of a step, but for the error of a floating-point number.
pub(crate) fn is_multiple(start: u64, step: u64) -> bool {
    (start % step + FLOAT_ERROR) % step <= 2 * FLOAT_ERROR
}

/// How round the starts of a table are.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rounding {
    /// The largest power of ten that divides all starts; ns.
    step: u64,
    first: u64,
    last: u64,
    spans: u64,
    roots: u64,
    without_duration: u64,
}

impl Default for Rounding {
    fn default() -> Rounding {
        Rounding {
            step: STEP_MAX,
            first: u64::MAX,
            last: 0,
            spans: 0,
            roots: 0,
            without_duration: 0,
        }
    }
}

impl Rounding {
    pub(super) fn add(&mut self, span: &Span) {
        while self.step >= STEP_MIN && !is_multiple(span.start, self.step) {
            self.step /= 10;
        }
        self.first = self.first.min(span.start);
        self.last = self.last.max(span.start);
        self.spans += 1;
        self.roots += u64::from(span.parent == 0);
        self.without_duration += u64::from(span.duration == 0);
    }

    /// The step to which the starts are rounded, if they are; as in `100 s`.
    pub(crate) fn step(&self) -> Option<String> {
        let is_rounded = self.step >= STEP_MIN && self.spans >= EVIDENCE_MIN;
        is_rounded.then(|| format!("{} s", self.step as f64 / 1e9))
    }

    /// Fails if the rounding has left no rate, or no durations.
    pub(super) fn check(&self) -> Result<(), Flaw> {
        let Some(step) = self.step() else { return Ok(()) };
        let steps = (self.last - self.first).saturating_add(2 * FLOAT_ERROR) / self.step;
        let share_starts = self.roots >= EVIDENCE_MIN && self.roots > 2 * (steps + 1);
        let lost = if share_starts && (steps < RATE_STEPS_MIN || self.step > RATE_STEP_MAX) {
            "the rate of requests"
        } else if 2 * self.without_duration > self.spans {
            "the durations"
        } else {
            return Ok(());
        };

        let starts = match steps {
            0 => "all starts are the same".to_owned(),
            _ => format!("all starts are multiples of {step}"),
        };
        let cause =
            format!("the times have lost their digits: {starts}, so {lost} cannot be measured");
        let fix = "export the table again, and do not save it with a spreadsheet, which rounds \
                   long numbers as in 1.76726E+15";
        Err(Flaw::new(cause, fix))
    }
}
