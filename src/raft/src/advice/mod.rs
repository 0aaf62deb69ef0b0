//! Which election timeout suits the disks and the network of a group.
//!
//! A short timeout replaces a crashed leader soon, and also one that is alive and was held up.
//! [`judge`] says how often and how long, for given [`Settings`]: crashes are simulated
//! ([`fail_over`](crate::failover::fail_over)), the election timer says how long a leader may be
//! silent before it is replaced, and [`Stalls`] say how often one is silent for longer.

mod histogram;
pub mod metrics;
mod patience;
mod stalls;
pub mod systems;

use hms_machine::sort::SharedSort;
use hms_machine::{Duration, Seed};

use crate::failover::{ElectionTimer, Failover, Site, fail_over_with};
use crate::settings::{Conflict, Settings};

pub use histogram::{Histogram, HistogramError};
pub use stalls::{Interval, Stalls};

/// Election timeouts that are tried, in milliseconds. Shorter ones would depend on pauses of the
/// process that no histogram shows (scheduler, collection of garbage); etcd takes none above 50 s.
const TIMEOUTS: [u64; 24] = [
    100, 150, 200, 250, 300, 400, 500, 600, 800, 1000, 1200, 1500, 2000, 2500, 3000, 4000, 5000,
    6000, 8000, 10_000, 15_000, 20_000, 30_000, 50_000,
];
/// Heartbeats in the shortest election timeout: what etcd and raft-rs have by default. Fewer would
/// add more than a tenth of the timeout to each silence.
const HEARTBEATS: u64 = 10;
/// Length of a month, seconds.
pub const MONTH: f64 = 30.0 * 86_400.0;

/// A group of voters, as far as it decides about elections.
#[derive(Clone, Debug, PartialEq)]
pub struct Group {
    /// Disks and links of the voters.
    pub site: Site,
    /// How often a leader is held up.
    pub stalls: Stalls,
}

/// What settings do to a group.
#[derive(Clone, Debug, PartialEq)]
pub struct Assessment {
    /// The settings.
    pub settings: Settings,
    /// How often a leader that is alive is replaced, times a month, with an interval of 95 %.
    pub false_elections: Interval,
    /// The same if each stall is followed by another one as long, without a heartbeat between them.
    pub false_elections_in_pairs: f64,
    /// Mean time from a crash of the leader until another one has committed an entry.
    pub outage: Duration,
    /// The same for the worst crash in a hundred.
    pub outage_p99: Duration,
}

/// A choice among assessments, by their places.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Choice {
    /// The shortest outage with no more false elections than asked for, by the best estimate.
    /// `None` if no settings reach that.
    pub best: Option<usize>,
    /// The same by the lower end of each interval: the choice that the data do not rule out.
    pub low: Option<usize>,
    /// The same by the upper end: the choice that the data show to be enough. `None` if they are
    /// too few.
    pub high: Option<usize>,
    /// The same if stalls come in pairs.
    pub in_pairs: Option<usize>,
}

/// The settings that are tried: `like`, with other times.
pub fn candidates(like: &Settings) -> Vec<Settings> {
    let of = |election| Settings {
        heartbeat: Duration::from_millis(election / HEARTBEATS),
        election_min: Duration::from_millis(election),
        election_max: Duration::from_millis(2 * election),
        ..like.clone()
    };
    TIMEOUTS.into_iter().map(of).collect()
}

/// Judges settings for etcd by `runs` simulated crashes of a leader. `None` if the group does not
/// always find another one: the timeouts are too short for its disks and links.
///
/// # Errors
/// If the settings do not go together.
pub fn judge(
    group: &Group,
    settings: &Settings,
    runs: u32,
) -> Result<Option<Assessment>, Conflict> {
    judge_with(group, settings, ElectionTimer::Etcd, runs)
}

/// [`judge`] with the election timer of any implementation. All stalls of the group count: leave
/// those of the disks out unless [`ElectionTimer::heartbeats_wait_for_disk`].
///
/// # Errors
/// If the settings do not go together.
pub fn judge_with(
    group: &Group,
    settings: &Settings,
    timer: ElectionTimer,
    runs: u32,
) -> Result<Option<Assessment>, Conflict> {
    let mut crashes: Vec<Failover> = Vec::new();
    for seed in 0..runs.max(1) {
        match fail_over_with(&group.site, settings, timer, Seed(u64::from(seed)))? {
            Some(crash) => crashes.push(crash),
            None => return Ok(None),
        }
    }
    let voters = group.site.disks.len();
    // With pre-vote, a majority has to miss the leader, and the candidate is one of it. Without,
    // one follower is enough.
    let followers = if settings.pre_vote { voters / 2 + 1 } else { 1 };
    let mut draws = patience::draws(&group.site, settings, timer, &crashes);
    let false_elections = group.stalls.false_elections(&draws, followers);
    // A pair lasts twice as long, and there are half as many.
    draws.iter_mut().flat_map(|draw| &mut draw.item).for_each(|seconds| *seconds /= 2.0);
    let false_elections_in_pairs = group.stalls.false_elections(&draws, followers).value / 2.0;
    crashes.shared_sort_by_key(|crash| crash.outage);
    let total: f64 = crashes.iter().map(|crash| crash.outage.as_secs_f64()).sum();
    Ok(Some(Assessment {
        settings: settings.clone(),
        false_elections,
        false_elections_in_pairs,
        outage: Duration::from_secs_f64(total / crashes.len() as f64),
        outage_p99: crashes[(crashes.len() - 1) * 99 / 100].outage,
    }))
}

/// Chooses the settings with the shortest outage among those with at most `most` false elections a
/// month.
pub fn choose(assessments: &[Assessment], most: f64) -> Choice {
    choose_at_least(assessments, most, Duration::ZERO)
}

/// [`choose`] among the settings whose election timeout is at least `shortest`, which is usually
/// [`shortest_timeout`].
pub fn choose_at_least(assessments: &[Assessment], most: f64, shortest: Duration) -> Choice {
    let fastest = |count: &dyn Fn(&Assessment) -> f64| {
        let is_allowed = |assessment: &Assessment| {
            assessment.settings.election_min >= shortest && count(assessment) <= most
        };
        let allowed =
            assessments.iter().enumerate().filter(|(_, assessment)| is_allowed(assessment));
        allowed.min_by_key(|(_, assessment)| assessment.outage).map(|(place, _)| place)
    };
    Choice {
        best: fastest(&|assessment| assessment.false_elections.value),
        low: fastest(&|assessment| assessment.false_elections.low),
        high: fastest(&|assessment| assessment.false_elections.high),
        in_pairs: fastest(&|assessment| assessment.false_elections_in_pairs),
    }
}

/// The shortest election timeout that etcd's tuning guide allows for the round trip of the slowest
/// link: ten times as long.
pub fn shortest_timeout(round_trip: Duration) -> Duration {
    round_trip.saturating_mul(10)
}

/// How long the members have to be watched, all together, until not a single stall shows that there
/// are at most `most` false elections a month.
pub fn enough(most: f64) -> Duration {
    Duration::from_secs_f64(stalls::upper(0.0) * MONTH / most)
}

#[cfg(test)]
mod tests {
    use hms_machine::Distribution;

    use super::*;

    const RUNS: u32 = 200;

    fn site(voters: usize) -> Site {
        let millis = |low: f64, high: f64| Distribution::uniform(low * 1e6, high * 1e6).unwrap();
        Site {
            disks: vec![millis(1.0, 4.0); voters],
            links: vec![vec![millis(0.2, 0.6); voters]; voters],
        }
    }

    /// Members that were watched for ten days each. So many writes took 0.26 s, 0.5 s and 1 s, or
    /// up to twice as long.
    fn group(stalls: [f64; 3]) -> Group {
        let mut count = 1e6;
        let limits = (0..14).map(|power| 0.001 * f64::from(1 << power));
        let mut counts: Vec<(f64, f64)> = Vec::new();
        for (power, limit) in limits.enumerate() {
            count += power
                .checked_sub(9)
                .and_then(|place| stalls.get(place))
                .copied()
                .unwrap_or_default();
            counts.push((limit, count));
        }
        counts.push((f64::INFINITY, count));
        let writes = vec![Histogram::new(counts).unwrap()];
        Group {
            site: site(3),
            stalls: Stalls { watched: 30.0 * 86_400.0, writes, ..Stalls::default() },
        }
    }

    /// Of the `count` shortest timeouts that work.
    fn assessments(group: &Group, count: usize) -> Vec<Assessment> {
        let judged = candidates(&Settings { disk_patience: Duration::MAX, ..Settings::default() });
        judged
            .iter()
            .take(16)
            .filter_map(|settings| judge(group, settings, RUNS).unwrap())
            .take(count)
            .collect()
    }

    #[test]
    fn the_choice_is_the_shortest_time_out_that_outlasts_the_stalls() {
        let assessments = assessments(&group([60.0, 8.0, 1.0]), 16);
        let choice = choose(&assessments, 0.5);
        let election =
            |place: Option<usize>| assessments[place.unwrap()].settings.election_min.as_secs_f64();
        assert!(election(choice.best) >= 1.0 && election(choice.best) <= 1.5, "{choice:?}");
        assert!(
            election(choice.low) < election(choice.best),
            "the longest stall may have been chance: {choice:?}"
        );
        assert_eq!(
            choice.high, None,
            "a month does not show that there is at most one in two months"
        );
        assert!(election(choice.in_pairs) > election(choice.best), "{choice:?}");
        assert!(
            assessments[0].false_elections.value > 60.0
                && assessments[0].outage < Duration::from_millis(250)
        );
    }

    #[test]
    fn long_observation_without_stalls_shows_what_a_short_one_cannot() {
        let mut calm = group([0.0; 3]);
        assert_eq!(choose(&assessments(&calm, 3), 1.0).high, None);
        calm.stalls.watched = enough(1.0).as_secs_f64() * 1.01;
        assert_eq!(
            choose(&assessments(&calm, 3), 1.0),
            Choice { best: Some(0), low: Some(0), high: Some(0), in_pairs: Some(0) }
        );
    }

    /// Three members that were watched for six minutes, in which 32 writes of each took this long.
    fn repeated_stalls(seconds: f64) -> Group {
        let limits = (0..14).map(|power| 0.001 * f64::from(1 << power)).chain([f64::INFINITY]);
        let counts = limits.map(|limit| (limit, if limit < seconds { 1000.0 } else { 1032.0 }));
        let writes = Histogram::new(counts.collect()).unwrap().with_sum(Some(0.5 + 32.0 * seconds));
        Group {
            site: site(3),
            stalls: Stalls { watched: 3.0 * 360.0, writes: vec![writes; 3], ..Stalls::default() },
        }
    }

    #[test]
    fn repeated_stalls_depose_leaders_only_until_the_followers_draw_timeouts_that_outlast_them() {
        let count = |seconds, timer| {
            let assessment =
                judge_with(&repeated_stalls(seconds), &Settings::default(), timer, RUNS)
                    .unwrap()
                    .unwrap();
            assessment.false_elections.value * 360.0 / MONTH
        };
        // Four of etcd's ten timeouts outlast 1.5 s, so a draw of two does with 16 %, after (1 -
        // 0.16) / 0.16 = 5.25 others.
        let etcd = count(1.5, ElectionTimer::Etcd);
        assert!((4.0..5.25).contains(&etcd), "{etcd}");
        let redrawn = count(1.5, ElectionTimer::Paper);
        assert!((22.0..28.0).contains(&redrawn), "{redrawn}");
        let too_long = count(3.0, ElectionTimer::Etcd);
        assert!((too_long - 32.0).abs() < 1e-6, "no timeout outlasts 3 s: {too_long}");
    }

    #[test]
    fn slow_links_cost_more_elections_without_pre_vote() {
        // A round trip is usually 1 ms, and 20 took a second or two.
        let round_trips = Histogram::new(vec![
            (0.002, 9_980.0),
            (1.0, 9_980.0),
            (2.0, 10_000.0),
            (f64::INFINITY, 10_000.0),
        ]);
        let stalls = Stalls {
            watched: 86_400.0,
            round_trips: vec![round_trips.unwrap()],
            ..Stalls::default()
        };
        let group = Group { site: site(3), stalls };
        let settings = candidates(&Settings::default()).remove(0);
        let count = |pre_vote| {
            let settings = Settings { pre_vote, ..settings.clone() };
            judge(&group, &settings, RUNS).unwrap().unwrap().false_elections.value
        };
        assert!(
            (count(false) / count(true) - 2.0).abs() < 0.2,
            "{} and {}",
            count(false),
            count(true)
        );
    }
}
