//! Shares and times as results show them.

pub use hms_trial::units::{percent, time_text};

/// An improvement as the change of its figure in percent, without the unit: `−66`.
pub fn signed_change(improvement: f64) -> String {
    if improvement == 0.0 {
        return "0".to_owned();
    }
    // Rounding must neither promise that all errors are gone nor hide a small change.
    let is_near_an_end = (0.99..1.0).contains(&improvement) || improvement.abs() < 0.01;
    let text = if is_near_an_end {
        format!("{:+.1}", -(1e3 * improvement).trunc() / 10.0)
    } else {
        format!("{:+.0}", -1e2 * improvement)
    };
    text.replace('-', "−")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_keep_their_significant_digits_however_small_they_are() {
        assert_eq!(
            [0.222, 0.075, 0.0004, 0.000_012, 0.0, 1.0].map(percent),
            ["22.2 %", "7.5 %", "0.04 %", "0.0012 %", "0 %", "100 %"]
        );
        assert_eq!(
            [0.25, 1.0, 1.5, 0.0123, 120.0].map(time_text),
            ["250 ms", "1 s", "1.5 s", "12.3 ms", "120 s"]
        );
    }
}
