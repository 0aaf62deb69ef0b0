//! Shares and times as results show them.

use hms_machine::format::compact;

/// A share as the result of a search shows it: `22.2 %`, `0.0012 %`.
pub fn percent(share: f64) -> String {
    format!("{} %", compact(100.0 * share))
}

/// A time as the result of a search shows it: `250 ms`, `1.5 s`.
pub fn time_text(seconds: f64) -> String {
    if seconds > 0.0 && seconds < 1.0 {
        format!("{} ms", compact(1e3 * seconds))
    } else {
        format!("{} s", compact(seconds))
    }
}
