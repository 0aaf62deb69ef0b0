//! The sampling that a span states.

/// The hexadecimal digits of a threshold, and the values that they can have.
const DIGITS: usize = 14;
const VALUES: u64 = 1 << (4 * DIGITS);
/// The least share that an import accepts.
const SHARE_MIN: f64 = 1e-9;

/// How many of all [`VALUES`] a sampler keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Sampling(u64);

impl Sampling {
    /// From `ot=th:c`, in which OpenTelemetry writes the rejected share as a hexadecimal fraction.
    pub(super) fn of_trace_state(state: &str) -> Option<Sampling> {
        let fields = state.split(',').find_map(|member| member.trim().strip_prefix("ot="))?;
        let digits = fields.split(';').find_map(|field| field.strip_prefix("th:"))?;
        let missing = DIGITS.checked_sub(digits.len())?;
        let rejected = u64::from_str_radix(digits, 16).ok()? << (4 * missing);
        Sampling::of_share(Sampling(VALUES - rejected).share())
    }

    pub(super) fn of_share(share: f64) -> Option<Sampling> {
        (SHARE_MIN..=1.0).contains(&share).then_some(Sampling((share * VALUES as f64) as u64))
    }

    /// The share of such requests that are traced.
    pub(crate) fn share(self) -> f64 {
        self.0 as f64 / VALUES as f64
    }
}
