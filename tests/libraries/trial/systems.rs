//! Breakers and restarts with the stack files of other systems: they do what those systems do.

use super::committed;
use std::collections::BTreeMap;

use hms_machine::{Draw, Duration, Instant, Purpose, Seed, Streams};
use hms_stack::breaker::{Breaker, BreakerConfiguration, BreakerOutcome, Ended, Permit, Ticket};
use hms_stack::supervisor::backoff::Backoff;

use committed::committed;

const OK: Ended = Ended { outcome: BreakerOutcome::Success, took: Duration::from_millis(1) };
const FAILED: Ended = Ended { outcome: BreakerOutcome::Failure, took: Duration::from_millis(1) };

/// What is done to a breaker, or expected of it.
enum Step {
    /// This many calls that end like this, one after the other.
    Calls(u32, Ended),
    Permit(bool),
    State(&'static str),
    Begin(u32),
    End(u32, Ended),
}
use Step::{Begin, Calls, End, State};

struct Bench {
    configuration: BreakerConfiguration,
    breaker: Breaker,
    draw: Draw,
    now: Instant,
}

impl Bench {
    fn begin(&mut self) -> Option<Ticket> {
        match self.breaker.permit(&self.configuration, self.now, &mut self.draw) {
            Permit::Granted(ticket) => Some(ticket),
            Permit::Rejected { .. } => None,
        }
    }

    fn end(&mut self, ticket: Ticket, ended: Ended) {
        self.breaker.outcome(&self.configuration, ticket, ended, self.now, &mut self.draw);
    }
}

/// Takes the steps, each at its millisecond, with the breaker of a stack file.
fn run(name: &str, steps: &[(u64, Step)]) {
    let configuration = committed(name).breaker;
    let draw = Streams::new(Seed(11)).draw(Purpose::named("test/breaker"), 0, 0);
    let mut bench = Bench {
        configuration,
        breaker: Breaker::new(&configuration, Instant::ZERO),
        draw,
        now: Instant::ZERO,
    };
    let mut under_way = BTreeMap::new();
    for (position, (millis, step)) in steps.iter().enumerate() {
        bench.now = Instant::from_nanos(millis * 1_000_000);
        match step {
            Calls(times, ended) => {
                for _ in 0..*times {
                    if let Some(ticket) = bench.begin() {
                        bench.end(ticket, *ended);
                    }
                }
            }
            Step::Permit(expected) => {
                let ticket = bench.begin();
                assert_eq!(ticket.is_some(), *expected, "{name}, step {position}");
                ticket.into_iter().for_each(|ticket| bench.breaker.cancel(ticket));
            }
            State(expected) => {
                let phase = bench.breaker.phase(&bench.configuration, bench.now);
                assert_eq!(phase.name(), *expected, "{name}, step {position}");
            }
            Begin(id) => {
                let ticket = bench
                    .begin()
                    .unwrap_or_else(|| panic!("{name}, step {position} was turned away"));
                under_way.insert(*id, ticket);
            }
            End(id, ended) => bench.end(under_way.remove(id).expect("it was begun"), *ended),
        }
    }
}

#[test]
fn gobreaker_opens_at_the_sixth_failure_in_a_row_for_a_minute() {
    run(
        "gobreaker",
        &[
            (0, Calls(5, FAILED)),
            (0, State("closed")),
            (0, Calls(1, OK)),
            (0, Calls(5, FAILED)),
            (0, State("closed")),
            (0, Calls(1, FAILED)),
            (0, State("open")),
            (59_999, Step::Permit(false)),
            (60_001, State("half_open")),
            (60_001, Step::Permit(true)),
            (60_001, Calls(1, OK)),
            (60_001, State("closed")),
        ],
    );
}

#[test]
fn resilience4j_judges_a_hundred_calls() {
    let slow = Ended { outcome: BreakerOutcome::Success, took: Duration::from_millis(60_001) };
    run(
        "resilience4j",
        &[
            (0, Calls(50, OK)),
            (0, Calls(49, FAILED)),
            (0, State("closed")),
            (0, Calls(1, FAILED)),
            (0, State("open")),
        ],
    );
    run(
        "resilience4j",
        &[(0, Calls(99, slow)), (0, State("closed")), (0, Calls(1, slow)), (0, State("open"))],
    );
}

#[test]
fn polly_needs_a_hundred_calls_in_thirty_seconds() {
    run(
        "polly",
        &[
            (0, Calls(89, OK)),
            (0, Calls(10, FAILED)),
            (0, State("closed")),
            (0, Calls(1, OK)),
            (0, State("open")),
        ],
    );
    run("polly", &[(0, Calls(99, FAILED)), (30_000, Calls(1, FAILED)), (30_000, State("closed"))]);
}

#[test]
fn hystrix_judges_ten_seconds_and_pekko_counts_slow_calls() {
    let late =
        |millis| Ended { outcome: BreakerOutcome::Success, took: Duration::from_millis(millis) };
    run(
        "hystrix",
        &[
            (0, Calls(10, OK)),
            (0, Calls(9, FAILED)),
            (0, Calls(1, late(1_001))),
            (0, State("open")),
            (5_000, State("half_open")),
        ],
    );
    run(
        "pekko-breaker",
        &[(0, Calls(9, FAILED)), (0, Calls(1, late(10_000))), (0, State("closed"))],
    );
    run(
        "pekko-breaker",
        &[
            (0, Calls(9, FAILED)),
            (0, Calls(1, late(10_001))),
            (0, State("open")),
            (14_999, State("open")),
        ],
    );
}

#[test]
fn calls_that_overlap_a_transition_do_not_move_the_probe() {
    run(
        "failsafe-go",
        &[
            (0, Begin(1)),
            (0, Begin(2)),
            (0, Begin(3)),
            (10, End(1, FAILED)),
            (10, State("open")),
            (60_010, Begin(4)),
            (60_010, Step::Permit(false)),
            (60_011, End(2, FAILED)),
            (60_011, End(3, OK)),
            (60_011, State("half_open")),
            (60_012, End(4, OK)),
            (60_012, State("closed")),
        ],
    );
}

/// Backoffs before the first restarts in a row, ms. `uniform` stands for the random number of each.
fn pauses(name: &str, uniform: f64, count: usize) -> Vec<u64> {
    let (rule, mut backoff) = (committed(name).supervisor.backoff_rule(), Backoff::default());
    (0..count).map(|_| backoff.next(&rule, uniform).as_nanos() / 1_000_000).collect()
}

#[test]
fn backoffs_between_restarts_are_those_of_the_systems() {
    assert_eq!(
        pauses("k8s-crashloop", 0.0, 8),
        [0, 10_000, 20_000, 40_000, 80_000, 160_000, 300_000, 300_000]
    );
    assert_eq!(pauses("systemd", 0.9, 3), [100, 100, 100]);
    assert_eq!(pauses("pekko-backoff", 0.5, 5), [3_300, 6_600, 13_200, 26_400, 33_000]);
}
