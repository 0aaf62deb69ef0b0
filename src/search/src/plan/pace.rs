//! How long a search will take, from the first moments of a trial at each size. Only a time limit
//! lets that change a result.

use std::time::Duration;

use hms_inputs::cost::estimate;
use hms_study::outcomes::Size;

use super::SearchPlan;

/// A search with fewer events takes about a minute at most, and is not timed.
const EVENTS_MIN: f64 = 2e8;
/// About the share of a run that passes until it has settled.
const UNTIL_SETTLED: f64 = 0.6;
/// A longer search says how to shorten it.
const LONG: Duration = Duration::from_secs(3_600);

/// The seconds by which one more trial delays the search: in the generations, in the race of the
/// survivors, and in the verdict.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    search: f64,
    survivors: f64,
    verdict: f64,
}

/// How long a search will take.
#[derive(Clone, Debug)]
pub struct Estimate {
    /// In a sentence; if it is long, with the ways to shorten it.
    pub text: String,
    /// Whether it is over an hour.
    pub is_long: bool,
    /// Whether the time limit leaves too little for the verdict.
    pub is_too_short: bool,
}

impl Pace {
    /// The pace of a search whose trials all have the same size.
    fn even(seconds: f64) -> Pace {
        Pace { search: seconds, survivors: seconds, verdict: seconds }
    }

    /// Times the start of a trial at each size; `None` for a short search.
    pub(crate) fn measure(plan: &SearchPlan, workers: usize) -> Option<Pace> {
        let sizes = plan.sizes;
        let events = estimate(plan.inputs()).events * plan.expected_trials() as f64;
        let time = |size: Size| size.seconds_of_run(plan.inputs()) / workers as f64;
        if sizes.are_scaled() {
            let share = if hms_trial::is_stationary(plan.inputs().scenario()) {
                UNTIL_SETTLED
            } else {
                1.0
            };
            Some(Pace {
                search: share * time(sizes.search),
                survivors: share * time(sizes.survivors),
                verdict: share * time(sizes.verdict),
            })
        } else {
            (events >= EVENTS_MIN).then(|| Pace::even(time(Size::Whole)))
        }
    }

    /// Keeps the pace only if later trials are larger than the first ones. Otherwise the trials so
    /// far tell how much time is left.
    pub(crate) fn if_uneven(self, plan: &SearchPlan) -> Option<Pace> {
        plan.sizes.are_scaled().then_some(self)
    }

    /// The time of the last so many trials of the search, which end with the larger sizes.
    pub(crate) fn time_of(self, plan: &SearchPlan, trials: u64) -> Duration {
        let survivors = plan.survivor_trials();
        let verdict = plan.full_size_trials();
        let search = trials.saturating_sub(survivors + verdict);
        let survivors = survivors.min(trials.saturating_sub(verdict));
        let seconds = search as f64 * self.search
            + survivors as f64 * self.survivors
            + verdict as f64 * self.verdict;
        Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX)
    }

    /// The trials of a verdict that fit into this time.
    pub(crate) fn verdict_trials_in(self, time: Duration) -> usize {
        (time.as_secs_f64() / self.verdict) as usize
    }

    pub(crate) fn estimate(
        self,
        plan: &SearchPlan,
        workers: usize,
        limit: Option<Duration>,
    ) -> Estimate {
        let whole = self.time_of(plan, plan.expected_trials());
        // A campaign stops at its limit. Any other search still chooses and confirms.
        let rest = plan.choice_trials() + plan.verdict_trials();
        let least = match (&plan.campaign, plan.sizes.are_scaled()) {
            (Some(_), _) => Duration::ZERO,
            (None, true) => self.time_of(plan, rest) / 2,
            (None, false) => self.time_of(plan, rest),
        };
        let time = limit.map_or(whole, |limit| whole.min(limit.max(least)));
        let cores = hms_machine::format::counted(workers, "core");
        let mut text = format!("This search takes about {} on {cores}.", rough_time(time));
        let is_too_short = limit.is_some_and(|limit| limit < least);
        if is_too_short {
            // The generations should get as much time as the rest.
            text += &format!(
                " The time limit is too short for its choice and verdict, so it tries few \
                 candidates and ends late. Give it at least {}.",
                rough_time(whole.min(least.saturating_mul(2)))
            );
        }
        let is_long = time > LONG;
        if is_long {
            text += &format!(
                " To end sooner, {}, or use more cores (--jobs, --engine ray).",
                ways_to_shorten(plan, limit).join(", ")
            );
        }
        Estimate { text, is_long, is_too_short }
    }
}

/// A time in whole minutes, hours or days.
pub fn rough_time(time: Duration) -> String {
    let minutes = time.as_secs_f64() / 60.0;
    let (count, unit) = match minutes {
        ..120.0 => (minutes, "minute"),
        120.0..2_880.0 => (minutes / 60.0, "hour"),
        _ => (minutes / 1_440.0, "day"),
    };
    hms_machine::format::counted(count.round().max(1.0) as usize, unit)
}

/// What the user can still do to shorten this search.
fn ways_to_shorten(plan: &SearchPlan, limit: Option<Duration>) -> Vec<&'static str> {
    let mut ways = Vec::new();
    if plan.request.full_size {
        ways.push("leave out --full-size");
    }
    if limit.is_none() {
        ways.push("set --minutes");
    }
    if plan.campaign.is_none() {
        ways.push("lower --trials");
    }
    if !plan.request.no_stress {
        ways.push("use --no-stress");
    }
    ways.push("shorten `run.duration`");
    ways
}
#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture;
    use crate::plan::request::Request;

    #[test]
    fn a_search_of_over_an_hour_says_how_to_shorten_it_unless_a_limit_does() {
        let request = Request { full_size: true, trials: Some(10_000), ..Request::default() };
        let plan = SearchPlan::new(&fixture::inputs(1), "default", &request).unwrap();
        let long = Pace::even(1.0).estimate(&plan, 2, None);
        assert!(long.is_long && long.text.contains("about 3 hours on 2 cores"), "{}", long.text);
        assert!(long.text.contains("leave out --full-size, set --minutes"), "{}", long.text);
        let limit = Some(Duration::from_secs(1_800));
        assert_eq!(
            Pace::even(1.0).estimate(&plan, 1, limit).text,
            "This search takes about 30 minutes on 1 core."
        );
        assert!(
            Pace::even(60.0).estimate(&plan, 1, limit).is_long,
            "no limit shortens this verdict"
        );
    }
}
