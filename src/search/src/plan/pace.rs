//! How long the stages of a search take, and how they share a time limit. Only such a limit lets
//! the clock change a result.

use std::time::Duration;

use hms_inputs::cost::estimate;
use hms_study::outcomes::{Extent, Size, Table};

use super::SearchPlan;
use super::budget::{BySize, Share};
use super::conditions::Condition;

/// A search with fewer events takes about a minute at most, and is timed only under a time limit.
const EVENTS_MIN: f64 = 2e8;
/// About the share of a run that passes until it has settled.
const UNTIL_SETTLED: f64 = 0.6;
/// About the share of the trials that repeat no other, if the stack is that of a real system.
const SIMULATED: f64 = 0.7;
/// A timed start counts as much as so many trials that have run.
const WEIGHT_OF_START: f64 = 8.0;
/// A longer search says how to shorten it.
const LONG: Duration = Duration::from_secs(3_600);
/// A stage leaves so many times the expected time of the later ones, which may be slower.
const RESERVE: f64 = 1.3;
/// The later stages get at most this share of a time limit, unless they cannot do with less.
const LATER_SHARE_MAX: f64 = 0.75;

/// The seconds by which one more trial delays the search, at each of its sizes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pace(pub(crate) [f64; 3]);

/// How long a search will take.
#[derive(Clone, Debug)]
pub struct Estimate {
    /// In a sentence; if it is long, with the ways to shorten it.
    pub text: String,
    /// The time by itself.
    pub time: Duration,
    /// Whether it is over an hour.
    pub is_long: bool,
}

/// Whether a search takes long enough to say so at its start.
pub(crate) fn is_worth_announcing(plan: &SearchPlan) -> bool {
    let events = estimate(plan.inputs()).events * plan.expected_trials() as f64;
    plan.is_sliced() || events >= EVENTS_MIN
}

/// The sizes that [`BySize`] counts.
fn sizes_of(plan: &SearchPlan) -> [Size; 3] {
    [plan.size, plan.size.for_tests(), plan.size.with_all_services()]
}

impl Pace {
    /// Times the start of a trial at each size.
    pub(crate) fn measure(plan: &SearchPlan, workers: usize) -> Pace {
        let inputs = plan.inputs();
        let simulated = if inputs.stack().systems.is_empty() { 1.0 } else { SIMULATED };
        let time = |size: Size| size.seconds_of_run(inputs) / workers as f64;
        if !plan.is_sliced() {
            return Pace([simulated * time(Size::Whole); 3]);
        }

        let share = if hms_trial::is_stationary(inputs.scenario()) { UNTIL_SETTLED } else { 1.0 };
        // The slice of one case may be tiny, and the gate's cones are larger than most.
        let thinned = Size::Thinned(Extent::All);
        let [ranking, tests, whole] =
            [thinned, thinned.for_tests(), thinned.with_all_services()].map(time);

        // Next to no trial of a verdict repeats another, and those without a fault never settle.
        let with_faults = plan.seeds.held_out_min as f64;
        let without = ((Condition::ALL.len() - 1) * plan.seeds.held_out_others) as f64;
        let verdict = whole * (share * with_faults + without) / (with_faults + without);
        Pace([simulated * share * ranking, simulated * share * tests, verdict])
    }

    /// The same, corrected by the trials that have run since.
    pub(crate) fn updated(self, plan: &SearchPlan, table: &Table<'_>) -> Pace {
        let mut seconds = self.0;
        for (seconds, size) in seconds.iter_mut().zip(sizes_of(plan)) {
            let Some((observed, trials)) = table.pace(size) else { continue };
            let weight = if *seconds > 0.0 { WEIGHT_OF_START } else { 0.0 };
            *seconds = (weight * *seconds + trials as f64 * observed) / (weight + trials as f64);
        }
        Pace(seconds)
    }

    pub(crate) fn time_of(self, trials: BySize) -> Duration {
        let seconds = trials.iter().zip(self.0).map(|(count, each)| *count as f64 * each).sum();
        Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX)
    }

    /// The expected time of the shares after one, or else of all.
    pub(crate) fn time_after(self, plan: &SearchPlan, share: Option<Share>) -> Duration {
        self.sum_after(share, |later| plan.expected_by_size(later))
    }

    /// The least time in which those shares do their jobs.
    pub(crate) fn least_after(self, plan: &SearchPlan, share: Option<Share>) -> Duration {
        self.sum_after(share, |later| plan.least_by_size(later))
    }

    fn sum_after(self, share: Option<Share>, trials: impl Fn(Share) -> BySize) -> Duration {
        let later = Share::ALL.into_iter().filter(|later| Some(*later) > share);
        later
            .map(|later| self.time_of(trials(later)))
            .fold(Duration::ZERO, Duration::saturating_add)
    }

    /// The part of a time limit that a share has to leave to the later ones.
    pub(crate) fn reserve_after(
        self,
        plan: &SearchPlan,
        share: Share,
        limit: Duration,
    ) -> Duration {
        // A campaign may run in parts that are each too short for a verdict.
        let is_reserved = plan.method.needs_time_for_verdict;
        let least =
            if is_reserved { self.least_after(plan, Some(share)).as_secs_f64() } else { 0.0 };

        // Repairs come before a longer verdict, since nothing is recommended unless one passes.
        let wanted = match share {
            Share::Generations | Share::Choice => {
                let repair = self.time_of(plan.least_by_size(Share::Gate));
                let later = self.time_after(plan, Some(share)).saturating_add(repair);
                let all = self.time_after(plan, Some(Share::Generations)).saturating_add(repair);
                let most = LATER_SHARE_MAX * limit.as_secs_f64();
                later.as_secs_f64() * RESERVE.min(most / all.as_secs_f64())
            }
            Share::Gate | Share::Verdict | Share::Explanation => 0.0,
        };
        Duration::try_from_secs_f64(wanted.max(RESERVE * least)).unwrap_or(Duration::MAX)
    }

    /// The time limit that a search needs at least.
    pub(crate) fn least_limit(self, plan: &SearchPlan) -> Duration {
        self.least_after(plan, None).mul_f64(RESERVE)
    }

    /// The trials of a verdict that fit into this time.
    pub(crate) fn verdict_trials_in(self, time: Duration) -> usize {
        (time.as_secs_f64() / self.0[2]) as usize
    }

    pub(crate) fn estimate(
        self,
        plan: &SearchPlan,
        workers: usize,
        limit: Option<Duration>,
    ) -> Estimate {
        let time = self.time_after(plan, None).min(limit.unwrap_or(Duration::MAX));
        let cores = hms_machine::format::counted(workers, "core");
        let mut text = format!("This search takes about {} on {cores}.", rough_time(time));
        if plan.is_sliced() && limit.is_none() {
            text += " A small gain takes longer to confirm; --minutes sets a limit.";
        }

        let is_long = time > LONG;
        if is_long {
            text += &format!(
                " To end sooner, {}, or use more cores (--jobs, --engine ray).",
                ways_to_shorten(plan, limit).join(", ")
            );
        }
        Estimate { text, time, is_long }
    }
}

/// A time in tens of seconds, or in whole minutes, hours or days.
pub fn rough_time(time: Duration) -> String {
    let minutes = time.as_secs_f64() / 60.0;
    let (count, unit) = match minutes {
        ..1.5 => (10.0 * (6.0 * minutes).round().max(1.0), "second"),
        1.5..120.0 => (minutes, "minute"),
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
        let long = Pace([1.0; 3]).estimate(&plan, 2, None);
        assert!(long.is_long && long.text.contains("about 7 hours on 2 cores"), "{}", long.text);
        assert!(long.text.contains("leave out --full-size, set --minutes"), "{}", long.text);
        let limit = Some(Duration::from_secs(1_800));
        assert_eq!(
            Pace([1.0; 3]).estimate(&plan, 1, limit).text,
            "This search takes about 30 minutes on 1 core."
        );
        assert!(Some(Pace([60.0; 3]).least_limit(&plan)) > limit, "no limit shortens this verdict");
    }
}
