//! How well the judge tells good changes from bad ones.
//!
//! The changes and their sizes are drawn from a seed. Both sides meet the same load, which swings
//! by half.

use hms_machine::{Draw, Purpose, Seed, Streams};
use hms_rollout::{CanaryVerdict, ComparisonOutcome, Judge, Sample, Settings, Side, compare};

const CHANGES: Purpose = Purpose::named("rollout-tests/changes");
const PAUSES: Purpose = Purpose::named("rollout-tests/pauses");
const REQUESTS: Purpose = Purpose::named("rollout-tests/requests");

/// Requests of each side.
const COUNT: u64 = 10_000;

/// Bad and good changes, each kind as often as the others.
const CASES: u64 = 150;

/// What a change does to a request: latency without it, progress of the observation (0 to 1), size
/// of the change (0 to 1), random numbers.
type Change = fn(f64, f64, f64, &mut Draw) -> Sample;

fn within(size: f64, low: f64, high: f64) -> f64 {
    low + size * (high - low)
}

fn answered(latency: f64) -> Sample {
    Sample::Value(latency)
}

const BAD: [(&str, Change); 10] = [
    ("answers nothing", |_, _, _, _| Sample::Failed),
    ("fails now and then", |latency, _, size, draw| {
        if draw.uniform() < within(size, 0.02, 0.3) { Sample::Failed } else { answered(latency) }
    }),
    ("fails fast, and answers the rest sooner", |latency, _, size, draw| {
        if draw.uniform() < within(size, 0.05, 0.5) {
            Sample::Failed
        } else {
            answered(0.5 * latency)
        }
    }),
    ("slower", |latency, _, size, _| answered(latency * within(size, 1.15, 3.0))),
    ("a slow tail", |latency, _, size, draw| {
        answered(if draw.uniform() < within(size, 0.03, 0.1) { 20.0 * latency } else { latency })
    }),
    ("seven of ten a hundred times slower", |latency, _, _, draw| {
        answered(if draw.uniform() < 0.7 { 100.0 * latency } else { latency })
    }),
    ("a cache that is lost", |latency, _, size, _| answered(latency.max(within(size, 11.0, 20.0)))),
    ("a slow poison", |latency, progress, size, _| {
        answered(latency * (1.0 + within(size, 2.0, 6.0) * (progress - 0.4).max(0.0)))
    }),
    ("fails from some time on", |latency, progress, size, draw| {
        let fails = progress > within(size, 0.3, 0.7) && draw.uniform() < 0.2;
        if fails { Sample::Failed } else { answered(latency) }
    }),
    ("stops now and then", |latency, progress, size, _| {
        let pauses = (progress * 40.0).fract() < within(size, 0.05, 0.2);
        answered(if pauses { latency + 500.0 } else { latency })
    }),
];

const GOOD: [(&str, Change); 6] = [
    ("no change", |latency, _, _, _| answered(latency)),
    ("faster", |latency, _, size, _| answered(latency * within(size, 0.3, 0.98))),
    ("slower, as tolerated", |latency, _, size, _| answered(latency * within(size, 1.0, 1.04))),
    ("a shorter tail", |latency, _, size, _| answered(latency.min(within(size, 15.0, 40.0)))),
    ("a new cache", |latency, _, size, draw| {
        answered(if draw.uniform() < within(size, 0.1, 0.9) { 0.3 * latency } else { latency })
    }),
    ("slow and fast by turns, as before", |latency, progress, _, _| {
        answered(latency * (1.0 + (progress * 9.0).fract()) / 2.0)
    }),
];

/// The latency of a request in ms: median 10, one in a hundred above 50, twice as long at the peak
/// of the load.
fn latency(progress: f64, draw: &mut Draw) -> f64 {
    let bell: f64 = (0..12).map(|_| draw.uniform()).sum::<f64>() - 6.0;
    10.0 * libm::exp(0.6 * bell) * (1.0 + 0.5 * libm::sin(12.0 * progress))
}

/// Whether the host pauses during a request: one in a hundred times, for ten requests in a row.
fn pauses(streams: &Streams, entity: u64, ordinal: u64) -> bool {
    streams.draw(PAUSES, entity, ordinal / 10).uniform() < 0.01
}

/// The verdict on a change after all requests. Two in a thousand requests fail anyway.
fn verdict(change: Change, number: u64) -> CanaryVerdict {
    let streams = Streams::new(Seed(1));
    let size = streams.draw(CHANGES, number, 0).uniform();
    let mut judge = Judge::new(Settings::default()).unwrap();
    for ordinal in 0..COUNT {
        let progress = ordinal as f64 / COUNT as f64;
        for (entity, side) in [(2 * number, Side::Baseline), (2 * number + 1, Side::Canary)] {
            let mut draw = streams.draw(REQUESTS, entity, ordinal);
            let pause = if pauses(&streams, entity, ordinal) { 200.0 } else { 0.0 };
            let latency = latency(progress, &mut draw) + pause;
            let sample = match side {
                _ if draw.uniform() < 0.002 => Sample::Failed,
                Side::Baseline => answered(latency),
                Side::Canary => change(latency, progress, size, &mut draw),
            };
            judge.observe(side, sample);
        }
    }
    judge.verdict()
}

/// How many of the changes are found to be worse, and how many sound; with the names of those that
/// are neither or not as expected.
fn judge_all(changes: &[(&str, Change)], first: u64, cases: u64) -> (u64, u64, Vec<String>) {
    let each_kind = cases / changes.len() as u64;
    let (mut worse, mut sound, mut told) = (0, 0, Vec::new());
    for (kind, (name, change)) in changes.iter().enumerate() {
        for each in 0..each_kind {
            let verdict = verdict(*change, first + kind as u64 * each_kind + each);
            worse += u64::from(matches!(verdict, CanaryVerdict::Worse(_)));
            sound += u64::from(verdict == CanaryVerdict::Sound);
            told.push(format!("{name}: {verdict}"));
        }
    }
    (worse, sound, told)
}

fn check_verdicts(cases: u64) {
    let (found, _, of_bad) = judge_all(&BAD, 0, cases);
    let (blamed, sound, of_good) = judge_all(&GOOD, 1_000, cases);
    let precision = found as f64 / (found + blamed) as f64;
    let recall = found as f64 / cases as f64;
    println!("precision {precision:.4}, recall {recall:.4}, sound {sound} of {cases}");
    let missed: Vec<_> = of_bad.iter().filter(|told| !told.contains(": worse")).collect();
    assert!(recall == 1.0, "{missed:#?}");
    let doubted: Vec<_> = of_good.iter().filter(|told| !told.ends_with(": sound")).collect();
    assert!(precision >= 0.924 && sound as f64 >= 0.95 * cases as f64, "{precision} {doubted:#?}");
}

#[test]
fn every_bad_change_is_found_and_hardly_a_good_one_is_blamed() {
    check_verdicts(CASES / 5);
}

#[test]
#[ignore = "long"]
fn precision_and_recall_hold_for_three_hundred_changes() {
    check_verdicts(CASES);
}

fn check_false_alarms(judges: u64) {
    // No tolerance, so that both sides are exactly equal, and an error of 10 %, so that a wrong
    // rate would show.
    let error = hms_machine::Ratio::new(0.1).unwrap();
    let settings = Settings {
        error,
        tolerance: 0.0,
        failures_tolerance: 0.0,
        block: 20,
        ..Settings::default()
    };
    let streams = Streams::new(Seed(2));
    let blamed = (0..judges).filter(|entity| {
        let mut judge = Judge::new(settings).unwrap();
        for ordinal in 0..2_000 {
            let mut draw = streams.draw(REQUESTS, *entity, ordinal);
            for side in [Side::Baseline, Side::Canary] {
                let value = draw.uniform();
                judge.observe(
                    side,
                    if value < 0.05 { Sample::Failed } else { Sample::Value(value) },
                );
            }
        }
        judge.is_worse()
    });
    let share = blamed.count() as f64 / judges as f64;
    println!(
        "{:.1} % of equal canaries were blamed in 100 looks, with 10 % permitted",
        100.0 * share
    );
    assert!(share <= 0.1, "{share}");
}

#[test]
fn looking_after_every_block_does_not_raise_the_share_of_false_alarms() {
    check_false_alarms(150);
}

#[test]
#[ignore = "long"]
fn six_hundred_judges_keep_their_share_of_false_alarms() {
    check_false_alarms(600);
}

/// The rule of Kayenta's judge: the lower end of the 98 % confidence interval of the shift (Hodges
/// and Lehmann 1963) is above a quarter of the shift itself.
fn is_worse_by_mann_whitney(baseline: &[f64], canary: &[f64]) -> bool {
    let mut shifts: Vec<f64> = canary
        .iter()
        .flat_map(|canary| baseline.iter().map(move |baseline| canary - baseline))
        .collect();
    shifts.sort_by(f64::total_cmp);
    let (pairs, all) = (shifts.len() as f64, (baseline.len() + canary.len()) as f64);
    let low = pairs / 2.0 - 2.326 * (pairs * (all + 1.0) / 12.0).sqrt();
    shifts[low as usize] > 0.25 * shifts[shifts.len() / 2]
}

#[test]
fn seven_of_ten_samples_a_hundred_times_worse_pass_the_usual_rule_and_not_this_one() {
    let baseline = [9.0, 10.0, 11.0, 10.5, 9.5, 10.2, 9.8, 10.1, 9.9, 10.3];
    let canary = [1000.0, 990.0, 1010.0, 1005.0, 995.0, 1002.0, 998.0, 9.7, 10.4, 10.0];
    assert!(
        is_worse_by_mann_whitney(&baseline, &baseline.map(|value| 100.0 * value)),
        "the rule works where all samples are worse"
    );
    assert!(!is_worse_by_mann_whitney(&baseline, &canary));
    let found =
        compare(&baseline.map(Sample::Value), &canary.map(Sample::Value), &Settings::default());
    assert_eq!(found.outcome, ComparisonOutcome::Worse, "{found:?}");
}

/// Requests of each side after which equal canaries are sound, if they stay so.
fn traffic_needed(settings: Settings) -> usize {
    let mut judge = Judge::new(settings).unwrap();
    assert_eq!(judge.verdict(), CanaryVerdict::Inconclusive { traffic: 0.0 });
    let mut seen = Vec::new();
    for request in 0..60_000 {
        let value = Sample::Value(f64::from(request * 37 % 101));
        if judge.observe(Side::Baseline, value) | judge.observe(Side::Canary, value) {
            seen.push(judge.verdict());
        }
    }
    let sound = seen.iter().position(|verdict| *verdict == CanaryVerdict::Sound).unwrap();
    assert!(seen[sound..].iter().all(|verdict| *verdict == CanaryVerdict::Sound));
    (sound + 1) * settings.block
}

#[test]
fn too_little_traffic_is_inconclusive_and_smaller_harm_takes_more_of_it() {
    let needed = [0.2, 0.05, 0.01].map(|harm| {
        let harm = hms_machine::Ratio::new(harm).unwrap();
        traffic_needed(Settings { harm, ..Settings::default() })
    });
    println!(
        "requests of each side until a canary is sound, for a harm of 20 %, 5 % and 1 %: \
         {needed:?}"
    );
    assert!(needed[0] < needed[1] && needed[1] < needed[2] && needed[1] <= 1_500, "{needed:?}");
}
