//! The metastable failure of `experiments/scenarios/papers/metastable-off.toml` in small: one
//! server, one queue, one caller, and a spike after which the server does not recover by itself.
//!
//! Poisson load of 8/s, service times of Exp(10/s), a queue of 100, timeouts of 4 s an attempt and
//! 3 immediate retries. From t = 120 s to 125 s the load is 30/s. A server that does not shed works
//! on every attempt in the queue, wanted or not. What the policies do is wired here as it would be
//! in a node: at the caller throttle, bulkhead and concurrency limit, at the server shedding, after
//! a failure retry and budget.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use hms_machine::{CallOutcome, Duration, Instant, Purpose, Seed, Stream, Streams};

use super::{
    Admission, Arrival, Attempt, Attempts, BudgetConfiguration, Bulkhead, BulkheadConfiguration,
    ConcurrencyConfiguration, Failed, Limiter, Load, Prospect, RetryAdvice, RetryBudget,
    RetryConfiguration, Shedder, SheddingConfiguration, Throttle, ThrottleConfiguration, Ticket,
};
use crate::tunables::secs;

const TIMEOUT: Duration = secs(4);
const SPIKE: (u64, u64) = (120, 125);
const END: u64 = 400;

/// All policies that the caller and the server have.
#[derive(Clone, Copy)]
struct Policies {
    retry: RetryConfiguration,
    budget: BudgetConfiguration,
    throttle: ThrottleConfiguration,
    bulkhead: BulkheadConfiguration,
    concurrency: ConcurrencyConfiguration,
    shedding: SheddingConfiguration,
    /// Calls that may wait.
    queue: usize,
}

impl Policies {
    fn defaults() -> Self {
        Policies {
            // A node makes no more attempts than its caller would.
            retry: RetryConfiguration { attempts: 4, ..RetryConfiguration::default() },
            budget: BudgetConfiguration::default(),
            throttle: ThrottleConfiguration::default(),
            bulkhead: BulkheadConfiguration::default(),
            concurrency: ConcurrencyConfiguration::default(),
            shedding: SheddingConfiguration::default(),
            queue: 100,
        }
    }

    /// The clients of that failure, and nothing that would restrain them.
    fn off() -> Self {
        let mut off = Policies::defaults();
        let at_once = Duration::from_micros(1);
        off.retry =
            RetryConfiguration { attempts: 4, pause: at_once, pause_max: at_once, ..off.retry };
        off.budget.enabled = false;
        off.throttle.enabled = false;
        off.bulkhead.enabled = false;
        off.concurrency.enabled = false;
        off.shedding.enabled = false;
        off
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Arrives,
    /// The backoff before a retry is over.
    Retries {
        call: usize,
    },
    TimesOut {
        call: usize,
        attempt: u32,
    },
    Served {
        call: usize,
        attempt: u32,
    },
}

struct CallState {
    arrived: Instant,
    attempts: Attempts,
    succeeded: bool,
    /// Of the attempt in flight.
    flight: Option<Flight>,
}

#[derive(Clone, Copy)]
struct Flight {
    sent: Instant,
    budget: Attempt,
    bulkhead: Ticket,
    limiter: Ticket,
}

struct Model {
    policies: Policies,
    streams: Streams,
    arrivals: Stream,
    services: Stream,
    choices: Stream,
    now: Instant,
    events: BinaryHeap<Reverse<(Instant, Event)>>,
    calls: Vec<CallState>,
    queue: VecDeque<(usize, u32, Instant)>,
    /// Since when the one worker works.
    working: Option<Instant>,
    budget: RetryBudget,
    throttle: Throttle,
    bulkhead: Bulkhead,
    limiter: Limiter,
    shedder: Shedder,
}

impl Model {
    fn new(policies: Policies, seed: u64) -> Self {
        Model {
            streams: Streams::new(Seed(seed)),
            arrivals: Stream::new(Purpose::named("test/metastable-arrivals"), 0),
            services: Stream::new(Purpose::named("test/metastable-services"), 0),
            choices: Stream::new(Purpose::named("test/metastable-choices"), 0),
            now: Instant::ZERO,
            events: BinaryHeap::from([Reverse((Instant::ZERO, Event::Arrives))]),
            calls: Vec::new(),
            queue: VecDeque::new(),
            working: None,
            budget: RetryBudget::new(policies.budget),
            throttle: Throttle::new(policies.throttle),
            bulkhead: Bulkhead::at_caller(&policies.bulkhead),
            limiter: Limiter::new(policies.concurrency),
            shedder: Shedder::new(policies.shedding),
            policies,
        }
    }

    fn exponential(streams: &Streams, stream: &mut Stream, rate: f64) -> Duration {
        Duration::from_secs_f64(-libm::log(stream.draw(streams).open_uniform()) / rate)
    }

    fn at(&mut self, after: Duration, event: Event) {
        self.events.push(Reverse((self.now + after, event)));
    }

    fn run(mut self) -> Vec<CallState> {
        while let Some(Reverse((now, event))) = self.events.pop() {
            self.now = now;
            match event {
                Event::Arrives => self.arrive(),
                Event::Retries { call } => self.retry(call),
                Event::TimesOut { call, attempt } => {
                    if self.calls[call].attempts.ended == attempt {
                        self.end(call, CallOutcome::TimedOut);
                    }
                }
                Event::Served { call, attempt } => self.served(call, attempt),
            }
        }
        assert_eq!(
            (self.budget.in_flight(), self.bulkhead.in_progress(), self.limiter.in_progress()),
            (0, 0, 0)
        );
        self.calls
    }

    fn arrive(&mut self) {
        let second = self.now.as_nanos() / 1_000_000_000;
        if second >= END {
            return;
        }
        let rate = if (SPIKE.0..SPIKE.1).contains(&second) { 30.0 } else { 8.0 };
        let gap = Self::exponential(&self.streams, &mut self.arrivals, rate);
        self.at(gap, Event::Arrives);
        self.calls.push(CallState {
            arrived: self.now,
            attempts: Attempts::default(),
            succeeded: false,
            flight: None,
        });
        let budget = self.budget.sent(self.now);
        self.send(self.calls.len() - 1, budget);
    }

    fn retry(&mut self, call: usize) {
        // What the last attempt ended with is not kept; the window of the default budget asks
        // nothing of it.
        if let Some(budget) = self.budget.retry(CallOutcome::Error, self.now) {
            self.send(call, budget);
        }
    }

    /// Sends an attempt. One that the caller's own policies turn away is not tried again.
    fn send(&mut self, call: usize, budget: Attempt) {
        let mut draw = self.choices.draw(&self.streams);
        if !self.throttle.admit(self.now, &mut draw) {
            return self.budget.ended(budget, CallOutcome::Refused);
        }
        let Some(bulkhead) = self.bulkhead.acquire() else {
            return self.budget.ended(budget, CallOutcome::Refused);
        };
        let Some(limiter) = self.limiter.acquire() else {
            self.bulkhead.release(bulkhead);
            return self.budget.ended(budget, CallOutcome::Refused);
        };
        self.calls[call].flight = Some(Flight { sent: self.now, budget, bulkhead, limiter });
        let attempt = self.calls[call].attempts.ended;
        let load = Load { waiting: self.queue.len() as u32, workers: 1 };
        let arrival =
            Arrival { priority: 1, user: call as u64, deadline: Some(self.now + TIMEOUT) };
        let admitted = self.shedder.admit(arrival, load, self.now) == Admission::Admit;
        if !admitted || self.queue.len() >= self.policies.queue {
            return self.end(call, CallOutcome::Refused);
        }
        self.at(TIMEOUT, Event::TimesOut { call, attempt });
        self.queue.push_back((call, attempt, self.now));
        self.work();
    }

    fn work(&mut self) {
        while self.working.is_none() {
            let Some((call, attempt, since)) = self.queue.pop_front() else { return };
            if self.shedder.started(self.now - since, Some(since + TIMEOUT), self.now) {
                self.working = Some(self.now);
                let service = Self::exponential(&self.streams, &mut self.services, 10.0);
                self.at(service, Event::Served { call, attempt });
            }
        }
    }

    fn served(&mut self, call: usize, attempt: u32) {
        let since = self.working.take().expect("something was worked on");
        self.shedder.finished(self.now - since);
        let state = &self.calls[call];
        if state.attempts.ended == attempt && state.flight.is_some() {
            self.end(call, CallOutcome::Ok);
        }
        self.work();
    }

    fn end(&mut self, call: usize, ending: CallOutcome) {
        let state = &mut self.calls[call];
        let flight = state.flight.take().expect("an attempt in flight has ended");
        state.attempts.record(ending);
        state.succeeded = ending == CallOutcome::Ok;
        let failed = Failed { attempts: state.attempts, ending, prospect: Prospect::Soon };
        self.budget.observe(ending, self.now - flight.sent, self.now);
        self.budget.ended(flight.budget, ending);
        self.bulkhead.release(flight.bulkhead);
        self.limiter.release(flight.limiter, ending, self.now - flight.sent, self.now);
        if ending != CallOutcome::Refused && ending != CallOutcome::TimedOut {
            self.throttle.accepted(self.now);
        }
        let mut draw = self.choices.draw(&self.streams);
        if let RetryAdvice::Retry { after } =
            self.policies.retry.decide(failed, None, self.now, &mut draw)
        {
            self.at(after, Event::Retries { call });
        }
    }
}

/// Share of the calls that arrived from second `from` to second `to` that succeeded.
fn goodput(calls: &[CallState], from: u64, to: u64) -> f64 {
    let arrived =
        calls.iter().filter(|call| (from..to).contains(&(call.arrived.as_nanos() / 1_000_000_000)));
    let (all, succeeded) = arrived
        .fold((0, 0), |(all, succeeded), call| (all + 1, succeeded + u32::from(call.succeeded)));
    f64::from(succeeded) / f64::from(all)
}

fn run(policies: Policies, seed: u64) -> Vec<CallState> {
    Model::new(policies, seed).run()
}

const SEEDS: std::ops::Range<u64> = 0..30;

/// Calls of the ten seconds that begin ten seconds after the spike, and of the last minute but ten
/// seconds.
///
/// Ten seconds at 80 % of a server's capacity are no safe 95 % even in quiet times: two seeds in a
/// hundred fall below between 200 s and 210 s.
const AFTER: (u64, u64) = (135, 145);
const LATE: (u64, u64) = (330, 390);

/// Least and greatest goodput of a window over all seeds.
fn extremes(policies: Policies, window: (u64, u64)) -> (f64, f64) {
    let shares = SEEDS.map(|seed| goodput(&run(policies, seed), window.0, window.1));
    shares.fold((1.0, 0.0), |(least, greatest), share| (share.min(least), share.max(greatest)))
}

#[test]
fn the_default_policies_bring_goodput_back_within_ten_seconds_and_without_them_it_never_returns() {
    let mut below = Vec::new();
    for seed in 0..100 {
        let on = run(Policies::defaults(), seed);
        assert!(goodput(&on, 20, 120) > 0.95, "seed {seed} before: {}", goodput(&on, 20, 120));
        below.extend(Some(goodput(&on, AFTER.0, AFTER.1)).filter(|share| *share <= 0.95));
        assert!(
            goodput(&on, AFTER.1, END) > 0.95,
            "seed {seed} later: {}",
            goodput(&on, AFTER.1, END)
        );
    }
    assert!(below.len() <= 3 && below.iter().all(|share| *share > 0.9), "after: {below:?}");
    let mut untouched = 0;
    for seed in SEEDS {
        let off = run(Policies::off(), seed);
        // Without policies the queue may collapse by chance alone, before the spike; in one of
        // these seeds it does.
        untouched += u32::from(goodput(&off, 20, 120) > 0.95);
        assert!(
            goodput(&off, AFTER.0, END) < 0.05,
            "seed {seed} after, off: {}",
            goodput(&off, AFTER.0, END)
        );
    }
    assert_eq!(untouched, 29);
}

#[test]
fn shedding_alone_keeps_the_queue_alive() {
    let (least, _) =
        extremes(Policies { shedding: SheddingConfiguration::default(), ..Policies::off() }, AFTER);
    // Refused calls retry at once, which is wasted work, so some more fail than with backoff
    // between attempts.
    assert!(least > 0.8, "{least}");
    let (least, _) =
        extremes(Policies { shedding: SheddingConfiguration::default(), ..Policies::off() }, LATE);
    assert!(least > 0.95, "{least}");
}

#[test]
fn a_retry_budget_alone_lets_the_dead_queue_drain_in_the_end() {
    let budget = Policies { budget: BudgetConfiguration::default(), ..Policies::off() };
    assert!(extremes(budget, AFTER).0 < 0.5);
    assert!(extremes(budget, LATE).0 > 0.95);
}

#[test]
fn a_concurrency_limit_alone_keeps_the_queue_short() {
    let mut limited = Policies::off();
    limited.concurrency.enabled = true;
    assert!(extremes(limited, LATE).0 > 0.95, "{}", extremes(limited, LATE).0);
}

#[test]
fn the_model_recovers_without_retries_as_published() {
    let mut patient = Policies::off();
    patient.retry.enabled = false;
    assert!(extremes(patient, LATE).0 > 0.95);
}

#[test]
fn the_model_recovers_with_a_bound_below_service_rate_times_timeout_as_published() {
    let mut bounded = Policies::off();
    // 34 wait and one is worked on: 35.
    bounded.queue = 34;
    assert!(extremes(bounded, LATE).0 > 0.95);
}
