//! What a breaker does, seen from outside.

mod properties;
mod table;

use hms_machine::{Draw, Duration, Instant, Purpose, Seed, Streams};

use super::*;

const FAST: Duration = Duration::from_millis(1);
const OK: Ended = Ended { outcome: BreakerOutcome::Success, took: FAST };
const FAILED: Ended = Ended { outcome: BreakerOutcome::Failure, took: FAST };

fn at(millis: u64) -> Instant {
    Instant::from_nanos(millis * 1_000_000)
}

fn slow(configuration: &BreakerConfiguration) -> Ended {
    Ended {
        outcome: BreakerOutcome::Success,
        took: configuration.slow_call + Duration::from_nanos(1),
    }
}

/// A breaker with its configuration and its random numbers.
#[derive(Clone, Debug)]
struct Bench {
    configuration: BreakerConfiguration,
    breaker: Breaker,
    draw: Draw,
}

impl Bench {
    fn new(configuration: BreakerConfiguration) -> Self {
        Bench::of_node(configuration, 0)
    }

    fn of_node(configuration: BreakerConfiguration, node: u64) -> Self {
        let draw = Streams::new(Seed(11)).draw(Purpose::named("test/breaker"), node, 0);
        Bench { configuration, breaker: Breaker::new(&configuration, at(0)), draw }
    }

    fn permit(&mut self, now: Instant) -> Permit {
        self.breaker.permit(&self.configuration, now, &mut self.draw)
    }

    fn ticket(&mut self, now: Instant) -> Option<Ticket> {
        match self.permit(now) {
            Permit::Granted(ticket) => Some(ticket),
            Permit::Rejected { .. } => None,
        }
    }

    fn outcome(&mut self, ticket: Ticket, ended: Ended, now: Instant) -> Option<Transition> {
        self.breaker.outcome(&self.configuration, ticket, ended, now, &mut self.draw)
    }

    /// A whole call that takes no simulated time: `None` if it was turned away.
    fn call(&mut self, ended: Ended, now: Instant) -> Option<Option<Transition>> {
        let ticket = self.ticket(now)?;
        Some(self.outcome(ticket, ended, now))
    }

    fn phase(&self, now: Instant) -> BreakerPhase {
        self.breaker.phase(&self.configuration, now)
    }

    fn report(&self, now: Instant) -> BreakerReport {
        self.breaker.report(&self.configuration, now)
    }

    /// Opens the breaker by an external report.
    fn tripped(mut self, now: Instant) -> Self {
        self.breaker
            .trip(&self.configuration, now, &mut self.draw)
            .expect("was closed or half-open");
        self
    }
}

/// Judges few calls and grows its open time, so that a test needs few calls.
fn quick() -> BreakerConfiguration {
    let (window_calls, minimum_calls, consecutive, open_factor) = (20, 10, 5, 2.0);
    BreakerConfiguration {
        window_calls,
        minimum_calls,
        consecutive,
        open_factor,
        ..BreakerConfiguration::default()
    }
}

/// The same without jitter and ramp, so that times can be told in advance.
fn exact() -> BreakerConfiguration {
    BreakerConfiguration { open_jitter: 0.0, ramp: Duration::ZERO, ..quick() }
}

fn until(bench: &Bench, now: Instant) -> Instant {
    bench.report(now).until.expect("not open")
}

#[test]
fn a_breaker_closes_although_responses_take_longer_than_the_probe_timeout() {
    let response = Duration::from_secs(30);
    let phase = |usual| {
        let stated = BreakerConfiguration { successes: 1, ..BreakerConfiguration::default() };
        let configuration = stated.for_response_time(usual);
        let draw = &mut Streams::new(Seed(1)).draw(Purpose::named("test/slow"), 0, 0);
        let mut breaker = Breaker::new(&configuration, Instant::ZERO);
        breaker.trip(&configuration, Instant::ZERO, draw);
        let sent = Instant::ZERO + stated.open * 2;
        let Permit::Granted(probe) = breaker.permit(&configuration, sent, draw) else {
            panic!("no probe")
        };
        let ended = Ended { outcome: BreakerOutcome::Success, took: response };
        breaker.outcome(&configuration, probe, ended, sent + response, draw);
        breaker.phase(&configuration, sent + response)
    };
    assert_eq!([FAST, response].map(phase), [BreakerPhase::HalfOpen, BreakerPhase::Closed]);
}

#[test]
fn a_run_of_failures_opens_however_few_calls_there_were() {
    let mut bench = Bench::new(exact());
    for call in 1..5 {
        assert_eq!(bench.call(FAILED, at(call)), Some(None));
    }
    let opened =
        Transition { from: BreakerPhase::Closed, to: BreakerPhase::Open, why: Why::Consecutive };
    assert_eq!(bench.call(FAILED, at(5)), Some(Some(opened)));
    assert_eq!(
        bench.permit(at(5)),
        Permit::Rejected { rejection: Rejection::Open, until: at(1_005) }
    );
}

#[test]
fn a_success_ends_a_run_of_failures() {
    let mut bench = Bench::new(BreakerConfiguration { failure_ratio: 0.0, ..exact() });
    for call in 0..100 {
        let ended = if call % 5 == 4 { OK } else { FAILED };
        assert_eq!(bench.call(ended, at(call)), Some(None));
    }
}

#[test]
fn the_failure_ratio_opens_at_the_minimum_of_calls_even_on_a_success() {
    let mut bench = Bench::new(BreakerConfiguration { consecutive: 0, ..exact() });
    for call in 0..9 {
        assert_eq!(bench.call(FAILED, at(call)), Some(None));
    }
    let transition = bench.call(OK, at(9)).unwrap().unwrap();
    assert_eq!((transition.to, transition.why), (BreakerPhase::Open, Why::FailureRatio));
}

#[test]
fn slow_successes_open_and_without_the_rule_they_do_not() {
    for (slow_ratio, expected) in [(0.8, BreakerPhase::Open), (0.0, BreakerPhase::Closed)] {
        let mut bench = Bench::new(BreakerConfiguration { slow_ratio, ..exact() });
        for call in 0..10 {
            let ended = slow(&bench.configuration);
            bench.call(ended, at(call));
        }
        assert_eq!(bench.phase(at(10)), expected, "{slow_ratio}");
    }
}

#[test]
fn slow_calls_are_failures_where_a_call_timeout_is_meant() {
    let mut bench =
        Bench::new(BreakerConfiguration { consecutive: 10, slow_fails: true, ..exact() });
    for call in 0..10 {
        let ended = slow(&bench.configuration);
        bench.call(ended, at(call));
    }
    assert_eq!((bench.phase(at(10)), bench.breaker.counters().failures), (BreakerPhase::Open, 10));
}

#[test]
fn old_failures_leave_a_window_of_time() {
    let window = BreakerConfiguration { window: WindowKind::Time, consecutive: 0, ..exact() };
    for (pause, expected) in [(10_000, BreakerPhase::Closed), (1_000, BreakerPhase::Open)] {
        let mut bench = Bench::new(window);
        (0..9).for_each(|call| assert_eq!(bench.call(FAILED, at(call)), Some(None)));
        bench.call(FAILED, at(9 + pause));
        assert_eq!(bench.phase(at(9 + pause)), expected, "after {pause} ms");
    }
}

#[test]
fn the_open_time_grows_to_its_limit_while_probes_fail() {
    let mut bench = Bench::new(exact()).tripped(at(0));
    let (mut now, mut times) = (at(0), Vec::new());
    for _ in 0..7 {
        let end = until(&bench, now);
        times.push((end - now).as_nanos() / 1_000_000_000);
        now = end;
        assert_eq!(bench.phase(now), BreakerPhase::HalfOpen);
        assert_eq!(
            bench.call(FAILED, now).flatten().map(|transition| transition.why),
            Some(Why::ProbeFailed)
        );
    }
    assert_eq!(times, [1, 2, 4, 8, 16, 30, 30]);
}

#[test]
fn another_opening_within_the_ramp_is_longer_and_one_after_it_is_not() {
    let configuration = BreakerConfiguration { open_jitter: 0.0, ..quick() };
    for (after, seconds) in [(1_000, 2), (2_000, 1)] {
        let mut bench = Bench::new(configuration).tripped(at(0));
        (0..3).for_each(|_| assert!(bench.call(OK, at(1_000)).is_some()));
        assert_eq!(bench.phase(at(1_000)), BreakerPhase::Closed);
        let now = at(1_000 + after);
        bench = bench.tripped(now);
        assert_eq!(
            until(&bench, now) - now,
            Duration::from_secs(seconds),
            "{after} ms after closing"
        );
    }
}

#[test]
fn jitter_spreads_the_probes_of_a_fleet_and_without_it_they_come_in_step() {
    for (open_jitter, distinct) in [(0.2, 100), (0.0, 1)] {
        let configuration = BreakerConfiguration { open_jitter, ..quick() };
        let mut ends: Vec<_> = (0..100)
            .map(|node| until(&Bench::of_node(configuration, node).tripped(at(0)), at(0)))
            .collect();
        assert!(ends.iter().all(|end| (at(1_000)..at(1_200)).contains(end)));
        ends.sort_unstable();
        ends.dedup();
        assert_eq!(ends.len(), distinct, "jitter {open_jitter}");
    }
}

#[test]
fn a_late_reply_of_a_call_from_before_the_trip_decides_nothing() {
    for ended in [OK, FAILED] {
        let mut bench = Bench::new(exact());
        let early: Vec<_> = (0..5).map(|_| bench.ticket(at(0)).unwrap()).collect();
        bench = bench.tripped(at(1));
        let probe = bench.ticket(at(1_001)).unwrap();
        assert!(probe.is_probe());
        for ticket in early {
            assert_eq!(bench.outcome(ticket, ended, at(1_002)), None);
        }
        assert_eq!(
            (bench.phase(at(1_002)), bench.breaker.counters().late),
            (BreakerPhase::HalfOpen, 5)
        );
        assert_eq!(
            bench.outcome(probe, FAILED, at(1_003)).map(|transition| transition.to),
            Some(BreakerPhase::Open)
        );
        assert_eq!(bench.outcome(probe, OK, at(1_003)), None, "the probe of an earlier trial");
    }
}

#[test]
fn calls_of_an_earlier_closed_state_do_not_open_the_present_one() {
    let mut bench = Bench::new(exact());
    let early: Vec<_> = (0..5).map(|_| bench.ticket(at(0)).unwrap()).collect();
    bench = bench.tripped(at(1));
    (0..3).for_each(|_| assert!(bench.call(OK, at(1_001)).is_some()));
    assert_eq!(bench.phase(at(1_002)), BreakerPhase::Closed);
    for ticket in early {
        assert_eq!(bench.outcome(ticket, FAILED, at(1_002)), None);
    }
    assert_eq!((bench.phase(at(1_002)), bench.report(at(1_002)).calls), (BreakerPhase::Closed, 0));
}

#[test]
fn a_probe_of_an_earlier_trial_neither_decides_nor_frees_a_permit_in_a_later_one() {
    let mut bench = Bench::new(BreakerConfiguration { permits: 1, ..exact() }).tripped(at(0));
    let earlier = bench.ticket(at(1_000)).unwrap();
    bench = bench.tripped(at(1_001));
    assert!(bench.ticket(at(3_001)).is_some_and(Ticket::is_probe));
    bench.breaker.cancel(earlier);
    assert_eq!(bench.outcome(earlier, FAILED, at(3_002)), None);
    assert_eq!((bench.phase(at(3_002)), bench.ticket(at(3_002))), (BreakerPhase::HalfOpen, None));
}

#[test]
fn a_lost_probe_frees_its_permit_and_its_late_reply_decides_nothing() {
    let mut bench = Bench::new(BreakerConfiguration { permits: 1, ..exact() }).tripped(at(0));
    let lost = bench.ticket(at(1_000)).unwrap();
    let waiting = Permit::Rejected { rejection: Rejection::ProbesUnderWay, until: at(3_000) };
    assert_eq!(bench.permit(at(2_999)), waiting);
    assert_eq!(bench.outcome(lost, FAILED, at(3_000)), None);
    assert!(bench.ticket(at(3_000)).is_some_and(Ticket::is_probe));
    assert_eq!((bench.breaker.counters().lost, bench.breaker.counters().late), (1, 1));
}

#[test]
fn a_probe_that_is_given_up_by_its_caller_frees_its_permit_at_once() {
    let mut bench = Bench::new(BreakerConfiguration { permits: 1, ..exact() }).tripped(at(0));
    let given_up = bench.ticket(at(1_000)).unwrap();
    assert_eq!(bench.ticket(at(1_000)), None);
    bench.breaker.cancel(given_up);
    assert!(bench.ticket(at(1_000)).is_some_and(Ticket::is_probe));
    assert_eq!(bench.outcome(given_up, FAILED, at(1_000)), None, "it has no say any more");
}

#[test]
fn no_more_probes_go_out_than_can_matter() {
    // As gobreaker: three permits and three successes needed are three requests in all, even after
    // the first has succeeded.
    let mut bench = Bench::new(exact()).tripped(at(0));
    let probes = [(); 3].map(|()| bench.ticket(at(1_000)).unwrap());
    assert_eq!(bench.outcome(probes[0], OK, at(1_001)), None);
    assert_eq!(bench.ticket(at(1_001)), None);
}

#[test]
fn slow_probes_do_not_close_what_slowness_opened() {
    for (slow_ratio, expected) in [(0.8, BreakerPhase::Open), (0.0, BreakerPhase::Closed)] {
        let mut bench =
            Bench::new(BreakerConfiguration { slow_ratio, successes: 1, ..exact() }).tripped(at(0));
        let ended = slow(&bench.configuration);
        bench.call(ended, at(1_000));
        assert_eq!(bench.phase(at(1_001)), expected);
    }
}

/// Half-open after a minute, and judges ten probes by the ratio that opens it.
fn by_ratio() -> BreakerConfiguration {
    BreakerConfiguration {
        failure_ratio: 0.5,
        consecutive: 0,
        open: Duration::from_secs(60),
        open_max: Duration::from_secs(3_600),
        minimum_calls: 100,
        window_calls: 100,
        permits: 10,
        successes: 10,
        verdict: TrialVerdict::Ratio,
        ..exact()
    }
}

#[test]
fn a_trial_judged_by_ratio_outlives_a_failed_probe() {
    for (failing, expected) in [(4, BreakerPhase::Closed), (5, BreakerPhase::Open)] {
        let mut bench = Bench::new(by_ratio()).tripped(at(0));
        for probe in 0..10 {
            assert_eq!(bench.phase(at(60_000)), BreakerPhase::HalfOpen);
            bench.call(if probe < failing { FAILED } else { OK }, at(60_000));
        }
        assert_eq!(bench.phase(at(60_000)), expected, "{failing} of 10 failed");
    }
}

#[test]
fn a_trial_judged_by_ratio_asks_for_no_more_calls_than_a_closed_breaker() {
    for (minimum_calls, closes_after) in [(1, 1), (4, 4), (100, 10)] {
        let mut bench =
            Bench::new(BreakerConfiguration { minimum_calls, ..by_ratio() }).tripped(at(0));
        let calls = (1..=10).find(|_| bench.call(OK, at(60_000)).flatten().is_some());
        assert_eq!((calls, bench.phase(at(60_000))), (Some(closes_after), BreakerPhase::Closed));
    }
}

#[test]
fn with_one_permit_no_second_probe_goes_out_while_one_is_under_way_however_long_it_takes() {
    let (open, probe_timeout) = (Duration::from_secs(5), Duration::from_secs(24 * 3_600));
    let mut bench = Bench::new(BreakerConfiguration {
        open,
        probe_timeout,
        permits: 1,
        successes: 1,
        ..exact()
    })
    .tripped(at(0));
    let probe = bench.ticket(at(5_000)).unwrap();
    assert_eq!(bench.ticket(at(60_000)), None);
    assert_eq!(
        bench.outcome(probe, OK, at(60_000)).map(|transition| transition.to),
        Some(BreakerPhase::Closed)
    );
}

#[test]
fn a_ramp_admits_a_growing_share_and_without_it_all_are_admitted_at_once() {
    for (ramp, expected) in [
        (2_000, [(0, 60..140), (1_000, 500..600), (1_999, 980..1_001), (2_000, 1_000..1_001)]),
        (0, [(0, 1_000..1_001), (1, 1_000..1_001), (2, 1_000..1_001), (3, 1_000..1_001)]),
    ] {
        let configuration =
            BreakerConfiguration { ramp: Duration::from_millis(ramp), successes: 1, ..exact() };
        let mut bench = Bench::new(configuration).tripped(at(0));
        assert!(bench.call(OK, at(1_000)).is_some());
        for (after, admitted) in expected {
            let count = (0..1_000).filter(|_| bench.call(OK, at(1_000 + after)).is_some()).count();
            assert!(admitted.contains(&count), "{count} of 1000 admitted {after} ms after closing");
        }
    }
}

#[test]
fn a_clock_that_steps_back_does_not_hold_a_breaker_open() {
    let mut bench = Bench::new(exact()).tripped(at(300_000));
    assert_eq!(bench.ticket(at(10_000)), None);
    assert_eq!(bench.phase(at(10_999)), BreakerPhase::Open);
    let probes = [(); 3].map(|()| bench.ticket(at(11_000)).unwrap());
    assert!(probes.iter().all(|probe| probe.is_probe()));
    // And again while the probes are under way: none reports an outcome.
    assert_eq!(bench.ticket(at(5_000)), None);
    assert!(bench.ticket(at(7_000)).is_some());
}

#[test]
fn a_configuration_that_changes_while_half_open_leaves_no_trial_that_cannot_end() {
    let mut bench = Bench::new(BreakerConfiguration { successes: 10, ..exact() }).tripped(at(0));
    (0..5).for_each(|_| assert_eq!(bench.call(OK, at(1_000)), Some(None)));
    bench.configuration.successes = 2;
    assert_eq!(
        bench.call(OK, at(1_000)).flatten().map(|transition| transition.to),
        Some(BreakerPhase::Closed)
    );
}

#[test]
fn a_breaker_switched_off_lets_all_out_and_switched_on_again_goes_on() {
    let mut bench = Bench::new(exact()).tripped(at(0));
    bench.configuration.enabled = false;
    assert_eq!(bench.phase(at(1)), BreakerPhase::Disabled);
    assert_eq!(bench.call(FAILED, at(1)), Some(None));
    bench.configuration.enabled = true;
    assert_eq!((bench.phase(at(2)), bench.breaker.counters().failures), (BreakerPhase::Open, 0));
}

#[test]
fn a_report_tells_the_window_the_probes_and_the_time() {
    let mut bench = Bench::new(exact());
    let calls = [OK, FAILED, OK, slow(&bench.configuration)];
    calls.iter().for_each(|ended| assert_eq!(bench.call(*ended, at(3)), Some(None)));
    let report = bench.report(at(4));
    let shares =
        [report.failure_ratio, report.slow_ratio].map(|share| share.map(hms_machine::Ratio::get));
    assert_eq!(
        (report.phase, report.since, report.calls, shares),
        (BreakerPhase::Closed, at(0), 4, [Some(0.25); 2])
    );
    let mut bench = bench.tripped(at(5));
    let report = bench.report(at(6));
    assert_eq!((report.until, report.calls, report.failure_ratio), (Some(at(1_005)), 0, None));
    bench.call(OK, at(1_005));
    let report = bench.report(at(1_006));
    assert_eq!(
        (report.phase, report.since, report.until, report.calls),
        (BreakerPhase::HalfOpen, at(1_005), None, 1)
    );
    assert_eq!(
        (report.counters.permitted, report.counters.opens, report.counters.transitions),
        (5, 1, 2)
    );
}

#[test]
fn parameters_that_do_not_go_together_are_reported() {
    let names = |configuration: BreakerConfiguration| -> Vec<_> {
        configuration.conflicts().into_iter().map(|conflict| conflict.names).collect()
    };
    let default = BreakerConfiguration::default;
    assert!(names(default()).is_empty());
    let never =
        BreakerConfiguration { failure_ratio: 0.0, consecutive: 0, slow_ratio: 0.0, ..default() };
    assert_eq!(names(never), [["breaker.failure_ratio", "breaker.consecutive"]]);
    assert!(names(BreakerConfiguration { enabled: false, ..never }).is_empty());
    let short = BreakerConfiguration { open_max: Duration::from_millis(999), ..default() };
    assert_eq!(names(short), [["breaker.open_max", "breaker.open"]]);
    let unjudged = BreakerConfiguration {
        failure_ratio: 0.0,
        consecutive: 5,
        verdict: TrialVerdict::Ratio,
        ..default()
    };
    assert_eq!(names(unjudged), [["breaker.verdict", "breaker.failure_ratio"]]);
}
