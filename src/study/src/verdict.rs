//! Decides whether a figure meets its target, as far as its interval allows.
//!
//! A figure that was measured over some seeds is not the true one. The target is *met* if its whole
//! interval is within the limit, *missed* if none of it is, and *inconclusive* otherwise. Then
//! [`Judged::seeds_needed`] says how many seeds would decide it, if the figure stays the same: the
//! width of an interval shrinks with the square root of their number.

use hms_machine::listed;
use serde::Serialize;

use hms_evolve::proof::Estimate;

/// If more seeds than this would be needed, no number is given.
const SEEDS_MAX: f64 = 100_000.0;

/// The limit of a figure.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Target {
    /// Less than this.
    Below(f64),
    /// This or less.
    AtMost(f64),
    /// This or more.
    AtLeast(f64),
    /// More than this.
    Above(f64),
}

impl Target {
    /// Whether a value meets the target.
    pub fn is_met_by(self, value: f64) -> bool {
        match self {
            Target::Below(limit) => value < limit,
            Target::AtMost(limit) => value <= limit,
            Target::AtLeast(limit) => value >= limit,
            Target::Above(limit) => value > limit,
        }
    }

    /// The number of the limit.
    pub fn limit(self) -> f64 {
        let (Target::Below(limit)
        | Target::AtMost(limit)
        | Target::AtLeast(limit)
        | Target::Above(limit)) = self;
        limit
    }

    /// As it is written, with the unit of the figure.
    pub fn text(self, unit: &str) -> String {
        let sign = match self {
            Target::Below(_) => "<",
            Target::AtMost(_) => "<=",
            Target::AtLeast(_) => ">=",
            Target::Above(_) => ">",
        };
        format!("{sign} {}{unit}", self.limit())
    }
}

listed! {
    /// Whether a figure meets its target. Its name is the value in `--json`, which keeps the words
    /// of the first release.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
    pub enum TargetStatus {
        /// Met: the whole interval is within the limit.
        #[serde(rename = "reached")]
        Met = "reached",
        /// Missed: the whole interval is beyond the limit.
        #[serde(rename = "missed")]
        Missed = "missed",
        /// Inconclusive: the interval contains the limit.
        #[serde(rename = "not shown")]
        Inconclusive = "not shown",
    }
}

impl TargetStatus {
    /// The word in tables and in the app.
    pub fn label(self) -> &'static str {
        match self {
            TargetStatus::Met => "met",
            TargetStatus::Missed => "missed",
            TargetStatus::Inconclusive => "inconclusive",
        }
    }
}

/// A verdict, and the number of seeds that would decide it if it is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Judged {
    /// What can be said.
    pub verdict: TargetStatus,
    /// How many seeds would decide it, if it is not decided; `None` if the number is impractically
    /// large or unknown.
    pub seeds_needed: Option<u64>,
}

/// Compares a figure that was measured over this many seeds with its target. Without an interval
/// nothing is decided.
pub fn judge(value: f64, interval: Option<(f64, f64)>, target: Target, seeds: usize) -> Judged {
    let said = |verdict| Judged { verdict, seeds_needed: None };
    let Some((low, high)) = interval else { return said(TargetStatus::Inconclusive) };
    match (target.is_met_by(low), target.is_met_by(high)) {
        (true, true) => said(TargetStatus::Met),
        (false, false) => said(TargetStatus::Missed),
        (_, _) => {
            // The end of the interval on the other side of the limit has to move to the limit.
            let end = if target.is_met_by(low) == target.is_met_by(value) { high } else { low };
            let seeds = seeds as f64 * ((end - value) / (target.limit() - value)).powi(2);
            Judged {
                verdict: TargetStatus::Inconclusive,
                seeds_needed: (seeds <= SEEDS_MAX).then(|| seeds.floor() as u64 + 1),
            }
        }
    }
}

/// The same for a mean over seeds.
pub fn judge_mean(found: Estimate, target: Target) -> Judged {
    judge(found.mean, found.interval(), target, found.count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_whose_interval_holds_the_limit_is_not_shown() {
        let found = judge(4.64, Some((3.99, 6.29)), Target::Below(5.0), 10);
        // The upper end is 1.65 s away and has to be 0.36 s away: 10 x (1.65 / 0.36)^2 = 210.07.
        assert_eq!(found, Judged { verdict: TargetStatus::Inconclusive, seeds_needed: Some(211) });
        let found = judge(5.36, Some((3.71, 6.01)), Target::Below(5.0), 10);
        assert_eq!(
            found,
            Judged { verdict: TargetStatus::Inconclusive, seeds_needed: Some(211) },
            "the same from the other side"
        );
    }

    #[test]
    fn a_whole_interval_on_one_side_is_a_verdict() {
        let verdict =
            |low, high, target| judge(0.5 * (low + high), Some((low, high)), target, 5).verdict;
        assert_eq!(verdict(3.0, 4.9, Target::Below(5.0)), TargetStatus::Met);
        assert_eq!(verdict(3.0, 5.0, Target::Below(5.0)), TargetStatus::Inconclusive);
        assert_eq!(verdict(3.0, 5.0, Target::AtMost(5.0)), TargetStatus::Met);
        assert_eq!(verdict(5.1, 9.0, Target::AtMost(5.0)), TargetStatus::Missed);
        assert_eq!(verdict(0.95, 1.0, Target::AtLeast(0.95)), TargetStatus::Met);
        assert_eq!(verdict(0.95, 1.0, Target::Above(0.95)), TargetStatus::Inconclusive);
        assert_eq!(verdict(0.0, 0.0, Target::AtMost(0.0)), TargetStatus::Met);
    }

    #[test]
    fn nothing_is_shown_without_an_interval_and_no_seeds_settle_what_lies_on_the_limit() {
        let unknown = Judged { verdict: TargetStatus::Inconclusive, seeds_needed: None };
        assert_eq!(judge(0.0, None, Target::Below(5.0), 1), unknown);
        assert_eq!(judge(5.0, Some((4.0, 6.0)), Target::Below(5.0), 10), unknown);
    }

    #[test]
    fn targets_are_reached_on_the_right_side() {
        let judged =
            [Target::Below(1.0), Target::AtMost(1.0), Target::AtLeast(1.0), Target::Above(1.0)];
        assert_eq!(judged.map(|target| target.is_met_by(1.0)), [false, true, true, false]);
        assert_eq!(judged.map(|target| target.is_met_by(0.5)), [true, true, false, false]);
        assert_eq!(Target::Below(0.03).text(" s"), "< 0.03 s");
    }
}
