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

/// How fast a search is.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pace {
    /// The seconds by which one more trial delays it, at each of its sizes.
    seconds: [f64; 3],
    /// The longest that the checks of one candidate have taken so far. Their trials do not tell
    /// that: a review of slow probes has long runs, and each suspicion adds cases.
    gate_round: Duration,
}

/// How long a search will take.
#[derive(Clone, Debug)]
pub struct Estimate {
    /// In a sentence.
    pub text: String,
    /// The flags that shorten it, in a sentence.
    pub advice: Option<String>,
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
    /// With so many seconds for a trial of each size.
    pub(crate) fn new(seconds: [f64; 3]) -> Pace {
        Pace { seconds, gate_round: Duration::ZERO }
    }

    /// Times the start of a trial at each size.
    pub(crate) fn measure(plan: &SearchPlan, workers: usize) -> Pace {
        let inputs = plan.inputs();
        let simulated = if inputs.stack().systems.is_empty() { 1.0 } else { SIMULATED };
        let time = |size: Size| size.seconds_of_run(inputs) / workers as f64;
        if !plan.is_sliced() {
            return Pace::new([simulated * time(Size::Whole); 3]);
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
        Pace::new([simulated * share * ranking, simulated * share * tests, verdict])
    }

    /// The same, corrected by the trials that have run since, and by the longest round at the gate.
    pub(crate) fn updated(
        self,
        plan: &SearchPlan,
        table: &Table<'_>,
        gate_round: Duration,
    ) -> Pace {
        let mut seconds = self.seconds;
        for (seconds, size) in seconds.iter_mut().zip(sizes_of(plan)) {
            let Some((observed, trials)) = table.pace(size) else { continue };
            let weight = if *seconds > 0.0 { WEIGHT_OF_START } else { 0.0 };
            *seconds = (weight * *seconds + trials as f64 * observed) / (weight + trials as f64);
        }
        Pace { seconds, gate_round }
    }

    /// The time of so many trials of a share.
    pub(crate) fn time_in(self, share: Share, trials: BySize) -> Duration {
        let seconds = trials.iter().zip(self.seconds).map(|(count, each)| *count as f64 * each);
        let time = Duration::try_from_secs_f64(seconds.sum()).unwrap_or(Duration::MAX);
        if share == Share::Gate { time.max(self.gate_round) } else { time }
    }

    /// The time that one candidate takes at the gate.
    pub(crate) fn time_at_gate(self, plan: &SearchPlan) -> Duration {
        self.time_in(Share::Gate, plan.least_by_size(Share::Gate))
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
            .map(|later| self.time_in(later, trials(later)))
            .fold(Duration::ZERO, Duration::saturating_add)
    }

    /// The part of a time limit that a share has to leave to the later ones, with so many `repairs`.
    pub(crate) fn reserve_after(
        self,
        plan: &SearchPlan,
        share: Share,
        limit: Duration,
        repairs: u32,
    ) -> Duration {
        // A campaign may run in parts that are each too short for a verdict.
        let is_reserved = plan.method.needs_time_for_verdict;
        let least =
            if is_reserved { self.least_after(plan, Some(share)).as_secs_f64() } else { 0.0 };

        // Repairs come before a longer verdict, since nothing is recommended unless one passes.
        let wanted = match share {
            Share::Generations | Share::Choice => {
                let repair = self.time_at_gate(plan).saturating_mul(repairs);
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
        (time.as_secs_f64() / self.seconds[2]) as usize
    }

    pub(crate) fn estimate(
        self,
        plan: &SearchPlan,
        workers: usize,
        limit: Option<Duration>,
    ) -> Estimate {
        let usual = self.time_after(plan, None);
        let growth =
            plan.trials_max().map_or(1.0, |most| most as f64 / plan.expected_trials() as f64);
        let longest = Duration::try_from_secs_f64(growth * usual.as_secs_f64());
        let [time, longest] = [usual, longest.unwrap_or(Duration::MAX)]
            .map(|time| time.min(limit.unwrap_or(Duration::MAX)));

        let cores = hms_machine::format::counted(workers, "core");
        let mut text = format!("This search takes about {} on {cores}", rough_time(time));
        let can_grow = rough_time(longest) != rough_time(time);
        if can_grow {
            text += &format!(
                ", or about {} if many candidates need a repair and the gain is small",
                rough_time(longest)
            );
        }

        let is_long = time > LONG;
        let advice = if is_long {
            let ways = ways_to_shorten(plan, limit).join(", ");
            Some(format!("To end sooner, {ways}, or use more cores (--jobs, --engine ray)."))
        } else {
            (can_grow && limit.is_none()).then(|| "--minutes sets a limit.".to_owned())
        };
        Estimate { text: text + ".", advice, time, is_long }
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
        let long = Pace::new([1.0; 3]).estimate(&plan, 2, None);
        assert!(long.is_long && long.text.contains("about 7 hours on 2 cores"), "{}", long.text);
        assert!(long.advice.unwrap().contains("leave out --full-size, set --minutes"));
        let limit = Some(Duration::from_secs(1_800));
        assert_eq!(
            Pace::new([1.0; 3]).estimate(&plan, 1, limit).text,
            "This search takes about 30 minutes on 1 core."
        );
        assert!(
            Some(Pace::new([60.0; 3]).least_limit(&plan)) > limit,
            "no limit shortens this verdict"
        );
    }

    #[test]
    fn a_slow_round_at_the_gate_lengthens_the_time_that_the_generations_leave() {
        let plan = SearchPlan::new(&fixture::inputs(1), "default", &Request::default()).unwrap();
        let [minute, limit] = [1, 10].map(Duration::from_mins);
        let planned = Pace::new([0.001; 3]);
        assert!(planned.reserve_after(&plan, Share::Generations, limit, 1) < minute);

        let slow = Pace { gate_round: minute, ..planned };
        assert!(slow.reserve_after(&plan, Share::Generations, limit, 1) > 2 * minute);
    }
}
