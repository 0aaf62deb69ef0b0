use std::collections::VecDeque;

use proptest::prelude::*;

use super::*;

const ALGORITHMS: [ConcurrencyAlgorithm; 4] = [
    ConcurrencyAlgorithm::Fixed,
    ConcurrencyAlgorithm::Aimd,
    ConcurrencyAlgorithm::Gradient2,
    ConcurrencyAlgorithm::Vegas,
];
const ADAPTIVE: [ConcurrencyAlgorithm; 3] = [ALGORITHMS[1], ALGORITHMS[2], ALGORITHMS[3]];

/// A window of ten calls that took `millis`.
pub(super) fn sample(millis: u64, in_progress: u32) -> Sample {
    Sample {
        latency: Some(ms(millis)),
        in_progress,
        calls: 10,
        dropped: false,
        successes_per_second: 100.0,
        late: 0.0,
        patience: Duration::ZERO,
    }
}

fn switched_on() -> ConcurrencyConfiguration {
    ConcurrencyConfiguration { enabled: true, ..ConcurrencyConfiguration::default() }
}

fn limiter(algorithm: ConcurrencyAlgorithm) -> Limiter {
    Limiter::new(ConcurrencyConfiguration { algorithm, ..switched_on() })
}

/// Callers wait this long.
const TIMEOUT: u64 = 1_000;

/// A callee in steps of a millisecond, and what became of the calls to it.
struct Callee {
    limiter: Limiter,
    now: u64,
    /// Calls by the time at which they end, how, and when they began.
    flying: Vec<(u64, CallOutcome, u64, Ticket)>,
    /// When those in the queue arrived.
    queue: VecDeque<u64>,
    turned_away: u32,
    succeeded: u32,
    late: u32,
}

impl Callee {
    fn new(limiter: Limiter) -> Self {
        Callee {
            limiter,
            now: 0,
            flying: Vec::new(),
            queue: VecDeque::new(),
            turned_away: 0,
            succeeded: 0,
            late: 0,
        }
    }

    /// Calls come, `every` milliseconds `at_once` of them, and end as `takes` says: after so long,
    /// or not in time.
    fn calls(
        &mut self,
        for_millis: u64,
        every: u64,
        at_once: u64,
        mut takes: impl FnMut(u64) -> u64,
    ) -> &mut Self {
        let mut ordinal = 0;
        for _ in 0..for_millis {
            self.step();
            if self.now.is_multiple_of(every) {
                for _ in 0..at_once {
                    ordinal += 1;
                    let Some(ticket) = self.limiter.acquire() else {
                        self.turned_away += 1;
                        continue;
                    };
                    let latency = takes(ordinal);
                    let ending =
                        if latency <= TIMEOUT { CallOutcome::Ok } else { CallOutcome::TimedOut };
                    self.flying.push((self.now + latency.min(TIMEOUT), ending, self.now, ticket));
                }
            }
        }
        self
    }

    /// Calls come every `every` milliseconds to a callee that works on one at a time, for `service`
    /// milliseconds, wanted or not.
    fn queues(&mut self, for_millis: u64, every: u64, service: u64) -> &mut Self {
        let mut free_at = self.now.max(self.queue.back().copied().unwrap_or(0));
        for _ in 0..for_millis {
            self.step();
            if self.now.is_multiple_of(every) {
                let Some(ticket) = self.limiter.acquire() else {
                    self.turned_away += 1;
                    continue;
                };
                free_at = free_at.max(self.now) + service;
                self.queue.push_back(free_at);
                let latency = free_at - self.now;
                let ending =
                    if latency <= TIMEOUT { CallOutcome::Ok } else { CallOutcome::TimedOut };
                self.flying.push((self.now + latency.min(TIMEOUT), ending, self.now, ticket));
            }
        }
        self
    }

    fn step(&mut self) {
        self.now += 1;
        let now = self.now;
        let ended: Vec<_> = self.flying.extract_if(.., |(ends, ..)| *ends <= now).collect();
        for (ends, ending, began, ticket) in ended {
            *(if ending == CallOutcome::Ok { &mut self.succeeded } else { &mut self.late }) += 1;
            self.limiter.release(ticket, ending, ms(ends - began), Instant::ZERO + ms(now));
        }
    }
}

#[test]
fn fast_and_slow_requests_bursts_silence_and_loss_are_not_refused() {
    for algorithm in ADAPTIVE {
        // One in twenty takes 160 times as long; bursts of 300 after silence; one in fifty is lost.
        let mut callee = Callee::new(limiter(algorithm));
        callee.calls(20_000, 5, 1, |call| if call % 20 == 7 { 800 } else { 5 });
        callee.calls(20_000, 4_000, 300, |call| 20 + call % 300);
        callee.calls(20_000, 2, 1, |call| if call % 50 == 7 { 5_000 } else { 5 + call % 400 });
        assert_eq!(callee.turned_away, 0, "{algorithm:?}");
    }
}

#[test]
fn what_is_slow_without_a_queue_is_not_refused() {
    for algorithm in ADAPTIVE {
        // Everything becomes a hundred times slower, and is in time; then a third of the replicas
        // is dead.
        let mut callee = Callee::new(limiter(algorithm));
        callee.calls(20_000, 2, 1, |_| 8).calls(20_000, 2, 1, |_| 800).calls(20_000, 2, 1, |_| 8);
        callee.calls(20_000, 2, 1, |call| if call % 3 == 0 { 5_000 } else { 8 });
        assert_eq!(callee.turned_away, 0, "{algorithm:?}");
    }
}

#[test]
fn a_callee_at_twice_its_capacity_keeps_serving_with_a_limit_and_serves_nobody_without() {
    let succeeded = |limiter| {
        let mut callee = Callee::new(limiter);
        callee.queues(10_000, 20, 10).queues(60_000, 5, 10);
        (callee.succeeded, callee.late) = (0, 0);
        callee.queues(20_000, 5, 10);
        callee.succeeded
    };
    for algorithm in ADAPTIVE {
        // It can complete 2,000 in that time.
        let on = succeeded(limiter(algorithm));
        assert!(on > 1_600, "{algorithm:?}: {on}");
    }
    let off = Limiter::new(ConcurrencyConfiguration {
        enabled: false,
        ..ConcurrencyConfiguration::default()
    });
    assert_eq!(succeeded(off), 0);
}

#[test]
fn the_limit_is_let_go_when_the_callee_is_well_again() {
    for algorithm in ADAPTIVE {
        let mut callee = Callee::new(limiter(algorithm));
        callee.calls(10_000, 2, 1, |_| 8).calls(20_000, 2, 1, |_| 5_000);
        assert!(callee.turned_away > 5_000, "{algorithm:?}: {}", callee.turned_away);
        // One second for the calls that are still out; the queue is gone.
        callee.calls(2_000, 2, 1, |_| 100).turned_away = 0;
        callee.calls(10_000, 2, 1, |_| 100);
        assert_eq!(callee.turned_away, 0, "{algorithm:?}");
    }
}

#[test]
fn off_it_admits_all() {
    let mut off = Limiter::new(ConcurrencyConfiguration {
        enabled: false,
        ..ConcurrencyConfiguration::default()
    });
    assert_eq!((0..50_000).filter_map(|_| off.acquire()).count(), 50_000);
    let mut on = limiter(ConcurrencyAlgorithm::Fixed);
    assert_eq!((0..50_000).filter_map(|_| on.acquire()).count(), 100);
}

#[test]
fn limits_out_of_order_are_conflicts() {
    let configuration =
        ConcurrencyConfiguration { limit_min: 200, vegas_alpha: 7, ..switched_on() };
    let names: Vec<_> =
        configuration.conflicts().into_iter().map(|conflict| conflict.names).collect();
    assert_eq!(
        names,
        [
            ["concurrency.limit_min", "concurrency.initial"],
            ["concurrency.vegas_alpha", "concurrency.vegas_beta"]
        ]
    );
    assert_eq!(ConcurrencyConfiguration::default().conflicts(), []);
}

fn any_ending() -> impl Strategy<Value = CallOutcome> {
    use CallOutcome::{Error, Ok, Refused, Reset, TimedOut};
    prop::sample::select(vec![Ok, Ok, Ok, TimedOut, TimedOut, Refused, Error, Reset])
}

proptest! {
    #[test]
    fn the_limit_stays_in_its_bounds_is_never_exceeded_and_tickets_never_leak(
        which in 0usize..4, limit_min in 1u32..20, room in 0u32..50,
        steps in prop::collection::vec((any::<bool>(), 0usize..64, 0u64..1 << 32, any_ending()), 1..300),
    ) {
        let (algorithm, limit_max) = (ALGORITHMS[which], limit_min + room);
        let configuration = ConcurrencyConfiguration { algorithm, limit_min, limit_max, ..switched_on() };
        let mut limiter = Limiter::new(configuration);
        let (mut out, mut now) = (Vec::new(), Instant::ZERO);
        for (acquire, which, nanos, ending) in steps {
            if acquire {
                let ticket = limiter.acquire();
                prop_assert_eq!(ticket.is_none(), out.len() as u32 >= limiter.limit());
                out.extend(ticket);
            } else if !out.is_empty() {
                let ticket = out.swap_remove(which % out.len());
                now += Duration::from_nanos(nanos);
                limiter.release(ticket, ending, Duration::from_nanos(nanos), now);
                let limit = limiter.limit();
                limiter.release(ticket, CallOutcome::TimedOut, Duration::from_nanos(nanos), now);
                prop_assert_eq!(limiter.limit(), limit);
            }
            prop_assert!((limit_min..=limit_max).contains(&limiter.limit()));
            prop_assert_eq!(limiter.in_progress() as usize, out.len());
        }
    }
}
