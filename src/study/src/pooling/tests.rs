use hms_evolve::Rng;
use hms_machine::Seed;
use hms_trial::DEFINITIONS;

use super::*;
use crate::outcomes::difference::Question;

fn run(values: &[(ObjectiveKind, f64)]) -> Vec<Option<f64>> {
    let mut row = vec![None; DEFINITIONS.len()];
    values.iter().for_each(|(kind, value)| row[kind.index()] = Some(*value));
    row
}

/// A run with so many mistakes in so many monitored seconds.
fn with_mistakes(mistakes: u32, seconds: f64) -> Vec<Option<f64>> {
    let mut row = run(&[(ObjectiveKind::MonitoredTime, seconds)]);
    row[ObjectiveKind::MistakeRecurrence.index()] =
        (mistakes > 0).then(|| seconds / f64::from(mistakes));
    row
}

fn exponential(rng: &mut Rng, mean: f64) -> f64 {
    -mean * libm::log(1.0 - rng.uniform())
}

/// A run in which mistakes are a Poisson process.
fn with_mistakes_every(rng: &mut Rng, between: f64) -> Vec<Option<f64>> {
    let seconds = 150.0 + 100.0 * rng.uniform();
    let (mut mistakes, mut at) = (0, exponential(rng, between));
    while at < seconds {
        mistakes += 1;
        at += exponential(rng, between);
    }
    with_mistakes(mistakes, seconds)
}

/// The share of 1,000 studies of twelve runs whose result holds the truth. A censored result claims
/// only a lower bound.
fn coverage(kind: ObjectiveKind, truth: f64, draw: impl Fn(&mut Rng) -> Vec<Option<f64>>) -> f64 {
    let rng = &mut Rng::new(Seed(1), 0);
    let holds = |_: &usize| {
        let runs: Vec<_> = (0..12).map(|_| draw(rng)).collect();
        let found = Pool::of(kind, runs.iter().map(Vec::as_slice)).estimate().unwrap();
        let (low, high) = found.interval().unwrap_or((found.mean, found.mean));
        low <= truth && (truth <= high || found.censored > 0)
    };
    (0..1_000).filter(holds).count() as f64 / 1_000.0
}

#[test]
fn intervals_hold_the_known_truth_in_nine_of_ten_studies() {
    use ObjectiveKind as Kind;

    let mean = coverage(Kind::LatencyAllMean, 0.1, |rng| {
        run(&[(Kind::LatencyAllMean, (0..5).map(|_| exponential(rng, 0.02)).sum())])
    });
    let share = coverage(Kind::ClientLoss, 0.02, |rng| {
        let failed = (0..200).filter(|_| rng.chance(0.02)).count();
        run(&[(Kind::ClientLoss, failed as f64 / 200.0)])
    });
    // Three faults in each run, which ends so many seconds after each.
    let censored = [3.0, 10.0, 1e9].map(|left: f64| {
        coverage(Kind::RestoreMean, 2.0, |rng| {
            let times = [(); 3].map(|()| exponential(rng, 2.0));
            let cut = times.iter().filter(|time| **time > left).count() as f64 / 3.0;
            let mean = times.iter().map(|time| time.min(left)).sum::<f64>() / 3.0;
            run(&[(Kind::RestoreMean, mean), (Kind::RestoreCensored, cut)])
        })
    });
    // From a hundred mistakes in a study to hardly any.
    let between = [24.0, 240.0, 800.0, 1_111.0, 2_400.0, 24_000.0].map(|between| {
        coverage(Kind::MistakeRecurrence, between, |rng| with_mistakes_every(rng, between))
    });

    let all = [&[mean, share][..], &censored, &between].concat();
    assert!(all.iter().all(|share| *share >= 0.9), "{all:?}");
}

#[test]
fn the_interval_of_a_difference_of_times_between_mistakes_holds_the_truth() {
    let kind = ObjectiveKind::MistakeRecurrence;
    let rng = &mut Rng::new(Seed(1), 0);
    for (first, second) in [(111.0, 1_111.0), (100.0, 100.0), (300.0, 100.0), (50.0, 9_000.0)] {
        let holds = |_: &usize| {
            let mut observe = |between| Observation::of(kind, &with_mistakes_every(rng, between));
            let pairs: Vec<Pair> = (0..12).map(|_| [first, second].map(&mut observe)).collect();
            let rise = Question::rise(&paired_values(&pairs)).alone().interval.unwrap();
            let found = Contrast::of(kind.definition().observed, &pairs).in_unit(rise);
            (found.low..=found.high).contains(&(second - first))
        };
        let held = (0..100).filter(holds).count();
        assert!(held >= 90, "{first} and {second}: {held}");
    }
}

#[test]
fn no_mistake_gives_a_third_of_the_time_as_a_bound_and_ranks_before_one_mistake() {
    let kind = ObjectiveKind::MistakeRecurrence;
    let pool = |mistakes| {
        let runs = [with_mistakes(mistakes, 300.0), with_mistakes(0, 600.0)];
        Pool::of(kind, runs.iter().map(Vec::as_slice))
    };
    let [none, one] = [0, 1].map(|mistakes| pool(mistakes).estimate().unwrap());
    assert_eq!((none.mean, none.censored, none.interval()), (300.0, 2, None));
    assert!((one.mean - 900.0).abs() < 1e-9 && one.censored == 0);
    assert!(pool(0).loss(&kind.into()) < pool(1).loss(&kind.into()));
}

#[test]
fn the_values_of_pairs_have_the_means_of_their_pools_whatever_the_weights() {
    let one = |value, weight| Some(Observation { value, weight, is_censored: false });
    let pairs = [[one(1.0, 3.0), one(4.0, 1.0)], [None, one(2.0, 5.0)], [one(7.0, 1.0), None]];
    let values = paired_values(&pairs);
    let (first, second): (Vec<f64>, Vec<f64>) = values.into_iter().unzip();
    assert!((first.iter().sum::<f64>() / 3.0 - 10.0 / 4.0).abs() < 1e-12);
    assert!((second.iter().sum::<f64>() / 3.0 - 14.0 / 6.0).abs() < 1e-12);
}

#[test]
fn a_stack_that_detects_or_heals_less_never_looks_better_for_it() {
    use ObjectiveKind as Kind;

    let with_faults = |detected, recovered, suffered| {
        run(&[
            (Kind::RunLength, 60.0),
            (Kind::Availability, 0.5),
            (Kind::Detected, detected),
            (Kind::Recovered, recovered),
            (Kind::Suffered, suffered),
        ])
    };
    let calm = run(&[(Kind::RunLength, 60.0), (Kind::Availability, 1.0)]);
    let blind = with_faults(0.0, 0.5, 1.0);
    let well = with_faults(1.0, 1.0, 0.0);

    let table = [
        // A run that has overlooked a fault gives this itself.
        (Kind::DetectionP99, [None; 3]),
        (Kind::ServiceRecoveryP95, [Some(0.0), Some(60.0), Some(0.0)]),
        (Kind::GoodputKept, [None, Some(0.0), Some(0.0)]),
        (Kind::FalsePositiveShare, [Some(0.0), Some(1.0), Some(0.0)]),
        (Kind::MistakeDuration, [Some(0.0), Some(60.0), Some(0.0)]),
        // Without a detector, there is no time in which it could err.
        (Kind::MistakeRecurrence, [None; 3]),
        (Kind::QueryAccuracy, [Some(1.0), Some(0.0), Some(1.0)]),
        (Kind::FirstAttempt, [Some(1.0), Some(0.0), Some(1.0)]),
        (Kind::StateKept, [Some(1.0), Some(0.0), Some(1.0)]),
        // If no request succeeded, there is no latency, even without faults.
        (Kind::LatencyP99, [Some(60.0); 3]),
    ];
    for (kind, expected) in table {
        let value = |row: &Vec<_>| Observation::of(kind, row).map(|one| one.value);
        assert_eq!([&calm, &blind, &well].map(value), expected, "{kind:?}");
    }
}

#[test]
fn a_run_without_requests_has_no_error_rate_although_it_has_faults() {
    let hosts = run(&[(ObjectiveKind::Incidents, 1.0), (ObjectiveKind::Recovered, 1.0)]);
    assert_eq!(Observation::of(ObjectiveKind::ClientLoss, &hosts), None);
}

#[test]
fn an_observation_reads_only_the_objectives_that_it_names() {
    let rng = &mut Rng::new(Seed(1), 0);
    for _ in 0..200 {
        let value = |_| [None, Some(0.0), Some(0.5), Some(1.0)][rng.below(4)];
        let whole: Vec<_> = DEFINITIONS.iter().map(value).collect();
        for kind in DEFINITIONS.iter().map(|definition| definition.kind) {
            let known = |input: ObjectiveKind| Some((input, input.value_in(&whole)?));
            let named: Vec<_> = Observation::inputs(kind).into_iter().filter_map(known).collect();
            assert_eq!(Observation::of(kind, &run(&named)), Observation::of(kind, &whole));
        }
    }
}
