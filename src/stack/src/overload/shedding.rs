//! Load shedding at a server: which calls are let into the queue, so that what is worked on is
//! still wanted when it is done.
//!
//! An overloaded server without shedding works on calls whose callers have given up, responds to no
//! call in time, and stays so after the load has fallen (a metastable failure; Bronson et al.,
//! HotOS'21). Three gates, each of which can be switched off:
//! - *deadline*: the wait is estimated as queue × mean service time / workers. A call that would
//!   not finish before its deadline is refused while its caller can still go elsewhere, and one
//!   whose deadline has passed in the queue is dropped unworked (Google SRE book, ch. 22
//!   "Addressing cascading failures"). Where workers outnumber cores, calls wait for the CPU and
//!   not in the queue, so their work time is estimated from the host's CPU load as well. At the
//!   start of an overload it is not known whether a slowdown will last, so calls are let in if the
//!   usual speed would serve them, and skipped later if too little time is left.
//! - *delay*: where even the shortest wait of an interval was above a target, the queue is a
//!   standing one and only adds latency; calls that would wait more than twice the target are then
//!   refused (CoDel, Nichols and Jacobson, ACM Queue 2012, in the form for servers of Maurer, "Fail
//!   at scale", ACM Queue 2015). CoDel's fixed target fits packets; here it is at least
//!   `target_services` mean service times, and the interval twice that, so that slow services are
//!   not always "overloaded". It acts only while calls come too late: as long as their callers wait
//!   for them, a long queue serves more of them than a short one. Nor does it act while fewer calls
//!   arrive than leave, since the queue then drains by itself.
//! - *priority*: an admission level that sinks while the mean wait of an interval is above the
//!   target, and rises slowly when not (DAGOR, Zhou et al., "Overload control for scaling WeChat
//!   microservices", SoCC'18, §4.2). A call's level is its priority (0 highest to 3) and, within
//!   it, the rank of its user, so that one user's calls share a fate along a chain of services. As
//!   in the paper the level is found from a histogram of the levels seen, sinks to admit a share
//!   less and rises to admit a share more. Priority 0 is never refused by this gate.

use hms_machine::{Duration, Instant};

use super::slowdown::Slowdown;
use crate::tunables::{Conflict, mins, ms, parameters};

parameters! {
    /// Parameters of load shedding.
    pub struct SheddingConfiguration("shedding") {
        enabled: bool = switch(true),
            "Refuses calls that a server cannot serve in time; off: an overloaded server works on \
             calls that nobody waits for.";
        by_deadline: bool = switch(true),
            "Refuses calls whose deadline would pass in the queue, and drops those whose deadline \
             has.";
        margin: f64 = real(0.5, 4.0, 1.25),
            "The estimated wait is multiplied by this before it is held against a deadline. More: \
             fewer calls that come too late, more needless refusals.";
        cpu_margin: f64 = real(0.0, 10.0, 2.0),
            "With `by_deadline`, while a crowded CPU slows calls and makes them late: refuses those \
             that do not have this many times their expected work time. 0 turns it off.";
        work_margin: f64 = real(0.0, 10.0, 2.0),
            "With `by_deadline`, while calls take longer than usual: a worker skips those with less \
             time left than the mean service time plus this many deviations (at most half of the mean), \
             if the newest one has more, and arrivals in a `burst` are judged by the usual time. \
             0 turns both off.";
        burst: f64 = real(0.0, 100.0, 1.0),
            "`margin` applies only after an overload has lasted this many timeouts, and `by_delay` \
             after three times as many. Fewer: shorter queues sooner, bursts are refused. With 0, \
             `by_delay` also applies to a queue that is draining.";
        by_delay: bool = switch(true),
            "Refuses calls that would wait long while a queue stands and calls in it come too \
             late for their callers.";
        target: Duration = duration(ms(1), mins(1), ms(20)),
            "A wait that is no sign of overload (DAGOR: 20 ms; CoDel: 5 ms). Shorter: shorter \
             queues, bursts are refused.";
        target_services: f64 = real(1.0, 100.0, 20.0),
            "The target is at least this many mean service times, divided by the workers. Fewer: \
             bursts are refused (one worker used to 80 % exceeds 20 in 1.5 % of the time, 10 in \
             11 %).";
        interval: Duration = duration(ms(10), mins(10), ms(100)),
            "How long the wait must have been above the target (CoDel: 100 ms); at least twice \
             the target in use.";
        by_priority: bool = switch(false),
            "Refuses calls of low priority while waits are long.";
        decrease: f64 = real(0.01, 0.5, 0.05),
            "Priority: share by which fewer calls are admitted after an interval of overload \
             (DAGOR: 5 %).";
        increase: f64 = real(0.001, 0.5, 0.25),
            "Priority: share by which more calls are admitted after an interval without (DAGOR: 1 \
             %, for intervals of a second and thousands of calls). Less: calls are kept out long \
             after an overload.";
    }
}

impl SheddingConfiguration {
    /// Rules that concern more than one parameter.
    pub fn conflicts(&self) -> Vec<Conflict> {
        let message = || {
            format!(
                "shedding.interval ({}) must be at least shedding.target ({})",
                self.interval, self.target
            )
        };
        let names = ["shedding.interval", "shedding.target"];
        (self.interval < self.target)
            .then(|| Conflict { names, message: message() })
            .into_iter()
            .collect()
    }
}

/// A call that arrives at a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    /// 0 (highest) to 3; greater numbers count as 3.
    pub priority: u8,
    /// Any number that stays with the user or the trace; spread evenly, a hash.
    pub user: u64,
    /// When its caller stops waiting.
    pub deadline: Option<Instant>,
}

/// What the server looks like when a call arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Load {
    /// Calls that wait, without those being worked on.
    pub waiting: u32,
    /// Calls that can be worked on at a time; 0 counts as 1.
    pub workers: u32,
}

/// Whether a call may join the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    /// It may.
    Admit,
    /// It is refused.
    Shed(Shed),
}

/// Why a call is not worked on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shed {
    /// It would not finish before its deadline.
    Late,
    /// The queue stands, and it would wait too long.
    Delay,
    /// Its priority is too low for the present load.
    Priority,
}

/// Priorities.
const PRIORITIES: usize = 4;
/// Levels within a priority. DAGOR has 128 for users; fewer react as well where an interval sees
/// some hundred calls.
const RANKS: usize = 32;
const LEVELS: usize = PRIORITIES * RANKS;
/// Share of a new service time in the mean (a memory of about 20 calls).
const SMOOTHING: f64 = 0.05;
/// The calls of a burst keep coming back for this many timeouts. Shedding by delay would use up
/// their attempts although the queue serves them in time.
const ATTEMPTS: u64 = 3;

/// Above this many runnable tasks per core, a refusal leaves no core idle.
const CROWDED: f64 = 2.0;
/// Calls suffer from a crowded host if they take this many times as long as usual.
const SLOWED: f64 = 2.0;

/// The admission of one server.
#[derive(Clone, Debug)]
pub struct Shedder {
    configuration: SheddingConfiguration,
    /// Mean service time in nanoseconds; `None` before the first call has ended.
    service: Option<f64>,
    /// Mean CPU load during those calls, at least 1.
    cpu_load: f64,
    slowdown: Slowdown,
    /// When the present interval ends.
    interval_ends: Instant,
    waits: Waits,
    /// Whether the queue stood in the last interval.
    standing: bool,
    /// Whether fewer calls arrived than left in the last interval.
    is_draining: bool,
    /// Whether a call came too late in the present interval, and in the last one.
    late: [bool; 2],
    /// When calls began to come too late, and when the latest did.
    overload: Option<(Instant, Instant)>,
    /// Levels below this are admitted; at least those of priority 0.
    level: usize,
    /// Arrivals of the interval by level.
    seen: [u32; LEVELS],
}

/// Waits of the calls that were started in an interval.
#[derive(Clone, Copy, Debug, Default)]
struct Waits {
    count: u32,
    shortest: Duration,
    sum: Duration,
}

impl Shedder {
    /// A shedder that has seen nothing and admits all.
    pub fn new(configuration: SheddingConfiguration) -> Self {
        Shedder {
            configuration,
            service: None,
            cpu_load: 1.0,
            slowdown: Slowdown::default(),
            interval_ends: Instant::ZERO,
            waits: Waits::default(),
            standing: false,
            is_draining: false,
            late: [false; 2],
            overload: None,
            level: LEVELS,
            seen: [0; LEVELS],
        }
    }

    /// Takes other parameters, and keeps what was measured.
    pub fn reconfigure(&mut self, configuration: SheddingConfiguration) {
        self.configuration = configuration;
    }

    /// Whether a call that arrives now may join the queue.
    pub fn admit(&mut self, arrival: Arrival, load: Load, now: Instant) -> Admission {
        if !self.configuration.enabled {
            return Admission::Admit;
        }
        if now >= self.interval_ends {
            self.turn(load.workers, now);
        }
        let level = level_of(arrival);
        self.seen[level] += 1;
        // Nothing is refused while nothing waits: there is no overload to protect from.
        if load.waiting == 0 {
            return Admission::Admit;
        }
        let wait = self.expected_wait(load);
        let patience = arrival.deadline.map(|deadline| deadline.saturating_since(now));
        let timeout = patience.unwrap_or_default();
        let lasted = self.overload_lasted(timeout, now).unwrap_or_default();
        let burst = timeout.mul_f64(self.configuration.burst);
        let margin = self.configuration.margin;
        let margin = if lasted >= burst {
            margin
        } else {
            margin.min(1.0) * self.slowdown().map_or(1.0, Slowdown::usual_share)
        };
        let late = self.configuration.by_deadline
            && patience.is_some_and(|patience| {
                patience < wait.saturating_add(self.service_time()).mul_f64(margin)
            });
        let target = self.target(load.workers);
        let given_up = self.late.contains(&true);
        if late {
            self.came_too_late();
            Admission::Shed(Shed::Late)
        } else if self.configuration.by_delay
            && self.standing
            && given_up
            && lasted >= burst.saturating_mul(ATTEMPTS)
            && !(self.is_draining && self.configuration.burst > 0.0)
            && wait > target.saturating_mul(2)
        {
            Admission::Shed(Shed::Delay)
        } else if self.configuration.by_priority && level >= self.level {
            Admission::Shed(Shed::Priority)
        } else {
            Admission::Admit
        }
    }

    /// Whether an admitted call is refused after all, because sharing the cores would make it late
    /// like others before it. `cpu_load` is in runnable tasks per core.
    pub(crate) fn is_crowded_out(
        &mut self,
        patience: Duration,
        load: Load,
        cpu_load: f64,
        now: Instant,
    ) -> bool {
        if cpu_load <= CROWDED || !self.is_slowed() {
            return false;
        }
        let Some(lasted) = self.overload_lasted(patience, now) else { return false };
        let mut work = self.service.unwrap_or(0.0) * cpu_load / self.cpu_load;
        if lasted < patience.mul_f64(self.configuration.burst)
            && let Some(slowdown) = self.slowdown()
        {
            // A call that joins the queue can still be skipped.
            if load.waiting > 0 {
                return false;
            }
            work = work.min(slowdown.usual() * cpu_load);
        }
        let work = Duration::from_nanos_f64(work * self.configuration.cpu_margin);
        let is_late = patience < work.saturating_add(self.expected_wait(load));
        if is_late {
            self.came_too_late();
        }
        is_late
    }

    /// A call that has [finished](Shedder::finished) took `service` at this CPU load. `had_worker`:
    /// it did not wait for one. `was_late`: its caller had given up.
    pub(crate) fn ran_at(
        &mut self,
        cpu_load: f64,
        service: Duration,
        had_worker: bool,
        was_late: bool,
    ) {
        self.slowdown.observe(service, had_worker && cpu_load <= CROWDED);
        self.cpu_load += SMOOTHING * (cpu_load.max(1.0) - self.cpu_load);
        if cpu_load > CROWDED && was_late && self.is_slowed() {
            self.came_too_late();
        }
    }

    /// Whether calls take longer than usual.
    pub(crate) fn has_slowdown(&self) -> bool {
        self.slowdown.is_under_way()
    }

    /// The slowdown, while `work_margin` applies.
    fn slowdown(&self) -> Option<&Slowdown> {
        (self.configuration.work_margin > 0.0 && self.has_slowdown()).then_some(&self.slowdown)
    }

    /// A waiting call with less time than this until its deadline gives way to newer ones.
    pub(crate) fn least_time_left(&self) -> Duration {
        self.slowdown()
            .map_or(Duration::ZERO, |slowdown| slowdown.time_needed(self.configuration.work_margin))
    }

    /// Whether `cpu_margin` applies. It does not to calls that mostly wait for something else than
    /// the CPU: a crowded host hardly slows them, and refusing them frees nothing.
    fn is_slowed(&self) -> bool {
        let usual = self.slowdown.usual();
        self.drops_late()
            && self.configuration.cpu_margin > 0.0
            && usual > 0.0
            && self.service.is_some_and(|service| service > SLOWED * usual)
    }

    /// Whether a call whose deadline passes in the queue is to be dropped when a worker would take
    /// it up.
    pub fn drops_late(&self) -> bool {
        self.configuration.enabled && self.configuration.by_deadline
    }

    /// A call leaves the queue after it `waited`. False: its deadline has passed, do not work on
    /// it.
    pub fn started(&mut self, waited: Duration, deadline: Option<Instant>, now: Instant) -> bool {
        let Waits { count, shortest, sum } = self.waits;
        let shortest = if count == 0 { waited } else { shortest.min(waited) };
        self.waits = Waits { count: count + 1, shortest, sum: sum.saturating_add(waited) };
        let dead = deadline.is_some_and(|deadline| deadline <= now);
        if dead {
            self.came_too_late();
        }
        !(self.drops_late() && dead)
    }

    /// The caller of a call has given up before it got a response.
    pub fn came_too_late(&mut self) {
        self.late[0] = true;
    }

    /// A call was worked on for this long, without its wait.
    pub fn finished(&mut self, service: Duration) {
        let nanos = service.as_nanos() as f64;
        self.service = Some(self.service.map_or(nanos, |mean| mean + SMOOTHING * (nanos - mean)));
    }

    /// Time that a call arriving at this load is expected to wait: zero before a service time is
    /// known.
    pub fn expected_wait(&self, load: Load) -> Duration {
        let per_call = self.service.unwrap_or(0.0) / f64::from(load.workers.max(1));
        Duration::from_nanos_f64(per_call * f64::from(load.waiting))
    }

    /// The mean service time; zero before the first call has ended.
    pub(crate) fn service_time(&self) -> Duration {
        Duration::from_nanos_f64(self.service.unwrap_or(0.0))
    }

    /// For how long calls have been coming too late. An overload is over when none has for twice
    /// the `patience` of callers: a queue that was cut needs time to grow again.
    fn overload_lasted(&mut self, patience: Duration, now: Instant) -> Option<Duration> {
        let quiet = patience.max(self.configuration.interval).saturating_mul(2);
        self.overload.take_if(|(_, latest)| now.saturating_since(*latest) > quiet);
        if self.late.contains(&true) {
            self.overload = Some((self.overload.map_or(now, |(first, _)| first), now));
        }
        self.overload.map(|(first, _)| now.saturating_since(first))
    }

    /// The target in use.
    fn target(&self, workers: u32) -> Duration {
        let services = self.configuration.target_services * self.service.unwrap_or(0.0)
            / f64::from(workers.max(1));
        self.configuration.target.max(Duration::from_nanos_f64(services))
    }

    /// Closes the interval.
    #[inline(never)]
    fn turn(&mut self, workers: u32, now: Instant) {
        let target = self.target(workers);
        let waits = std::mem::take(&mut self.waits);
        self.standing = waits.count > 0 && waits.shortest > target;
        self.is_draining = self.seen.iter().sum::<u32>() < waits.count;
        let overloaded = waits.count > 0 && waits.sum / u64::from(waits.count) > target;
        self.move_level(overloaded);
        self.late = [false, self.late[0]];
        self.interval_ends =
            now.saturating_add(self.configuration.interval.max(target.saturating_mul(2)));
    }

    /// Sinks or raises the level so that of the calls seen a share fewer or more would have been
    /// admitted.
    fn move_level(&mut self, overloaded: bool) {
        let seen = std::mem::replace(&mut self.seen, [0; LEVELS]);
        let admitted: u32 = seen[..self.level].iter().sum();
        if overloaded {
            let fewer = f64::from(admitted) * self.configuration.decrease;
            let mut refused = 0.0;
            while self.level > RANKS && refused < fewer {
                self.level -= 1;
                refused += f64::from(seen[self.level]);
            }
        } else {
            // At least one level that is in use, because a limit below all used levels would stay
            // for ever.
            let more = f64::from(admitted) * self.configuration.increase;
            let mut welcomed = 0.0;
            while self.level < LEVELS && welcomed <= more {
                welcomed += f64::from(seen[self.level]);
                self.level += 1;
            }
        }
    }
}

fn level_of(arrival: Arrival) -> usize {
    let priority = usize::from(arrival.priority).min(PRIORITIES - 1);
    priority * RANKS + (arrival.user % RANKS as u64) as usize
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use proptest::prelude::*;

    use super::*;
    use crate::tunables::secs;

    const IDLE: Load = Load { waiting: 0, workers: 1 };

    fn at(millis: u64) -> Instant {
        Instant::from_nanos(millis * 1_000_000)
    }

    fn call(priority: u8, deadline: u64) -> Arrival {
        Arrival { priority, user: 0, deadline: Some(at(deadline)) }
    }

    fn waiting(waiting: u32) -> Load {
        Load { waiting, workers: 1 }
    }

    /// A server whose calls take 10 ms; with a target of 10 of them, 100 ms, and so an interval of
    /// 200 ms.
    fn server(configuration: SheddingConfiguration) -> Shedder {
        let mut shedder =
            Shedder::new(SheddingConfiguration { target_services: 10.0, ..configuration });
        shedder.finished(ms(10));
        shedder
    }

    /// Lets an interval pass in which every call waited for `wait` milliseconds.
    fn interval(shedder: &mut Shedder, from: u64, wait: u64) {
        shedder.admit(call(3, u64::MAX / 2_000_000), IDLE, at(from));
        (0..20).for_each(|step| {
            shedder.started(ms(wait), None, at(from + step));
        });
        shedder.turn(1, at(from + 200));
    }

    #[test]
    fn a_call_that_would_complete_too_late_is_refused_and_admitted_with_the_gate_off() {
        // In a burst there is no margin: (30 + 1) × 10 ms.
        let mut early = server(SheddingConfiguration::default());
        assert_eq!(early.admit(call(0, 310), waiting(30), at(0)), Admission::Admit);
        assert_eq!(early.admit(call(0, 309), waiting(30), at(0)), Admission::Shed(Shed::Late));
        let mut on = server(SheddingConfiguration { burst: 0.0, ..Default::default() });
        // (30 + 1) × 10 ms × 1.25 = 387.5 ms.
        assert_eq!(on.admit(call(0, 387), waiting(30), at(0)), Admission::Shed(Shed::Late));
        assert_eq!(on.admit(call(0, 388), waiting(30), at(0)), Admission::Admit);
        assert_eq!(
            on.admit(call(0, 388), Load { waiting: 60, workers: 2 }, at(0)),
            Admission::Admit
        );
        assert!(!on.started(ms(400), Some(at(400)), at(400)));
        assert!(on.started(ms(400), Some(at(401)), at(400)));
        let mut off = server(SheddingConfiguration {
            by_deadline: false,
            ..SheddingConfiguration::default()
        });
        assert_eq!(off.admit(call(0, 1), waiting(30), at(0)), Admission::Admit);
        assert!(off.started(ms(400), Some(at(1)), at(400)));
    }

    #[test]
    fn a_standing_queue_is_cut_to_twice_the_target_while_calls_come_too_late_and_a_burst_is_not() {
        let configuration =
            SheddingConfiguration { by_priority: false, burst: 0.0, ..Default::default() };
        let mut shedder = server(configuration);
        interval(&mut shedder, 0, 90);
        assert_eq!(shedder.admit(call(0, 100_000), waiting(50), at(200)), Admission::Admit);
        interval(&mut shedder, 400, 110);
        assert_eq!(
            shedder.admit(call(0, 100_000), waiting(21), at(601)),
            Admission::Admit,
            "nobody has given up"
        );
        shedder.came_too_late();
        assert_eq!(
            shedder.admit(call(0, 100_000), waiting(21), at(601)),
            Admission::Shed(Shed::Delay)
        );
        assert_eq!(shedder.admit(call(0, 100_000), waiting(20), at(601)), Admission::Admit);
        // One call that did not wait: the queue has drained.
        shedder.started(ms(0), None, at(700));
        assert_eq!(shedder.admit(call(0, 100_000), waiting(50), at(900)), Admission::Admit);
    }

    #[test]
    fn a_standing_queue_is_cut_only_after_three_timeouts_and_not_while_it_drains() {
        let verdict = |arrivals: u32, lasted: u64| {
            let mut shedder = server(SheddingConfiguration::default());
            for from in (0..lasted).step_by(200) {
                for _ in 1..arrivals {
                    shedder.admit(call(0, from + 1_000), waiting(21), at(from));
                }
                shedder.came_too_late();
                interval(&mut shedder, from, 110);
            }
            shedder.admit(call(0, lasted + 1_000), waiting(21), at(lasted))
        };
        assert_eq!(verdict(21, 4_000), Admission::Shed(Shed::Delay));
        assert_eq!(verdict(19, 4_000), Admission::Admit);
        assert_eq!(verdict(21, 2_000), Admission::Admit);
    }

    #[test]
    fn long_waits_shut_out_low_priorities_first_and_never_the_highest() {
        let mut shedder = server(SheddingConfiguration {
            by_delay: false,
            by_priority: true,
            ..SheddingConfiguration::default()
        });
        let mut shut_out_at = [None; PRIORITIES];
        for round in 0..200u64 {
            let now = round * 200;
            shedder.turn(1, at(now));
            for user in 0..RANKS as u64 {
                for priority in 0..PRIORITIES as u8 {
                    let arrival = Arrival { priority, user, deadline: None };
                    if user == 0
                        && shedder.admit(arrival, waiting(1), at(now))
                            == Admission::Shed(Shed::Priority)
                    {
                        shut_out_at[usize::from(priority)].get_or_insert(round);
                    }
                    shedder.admit(arrival, waiting(1), at(now));
                }
            }
            shedder.started(ms(500), None, at(now));
        }
        assert!(
            shut_out_at[3] < shut_out_at[2] && shut_out_at[2] < shut_out_at[1],
            "{shut_out_at:?}"
        );
        assert!(shut_out_at[3].is_some());
        assert_eq!(shut_out_at[0], None);
        // Waits are short again: all priorities come back.
        for round in 200..1_000u64 {
            shedder.turn(1, at(round * 200));
            shedder.started(ms(1), None, at(round * 200));
        }
        assert_eq!(shedder.admit(call(3, 10_000_000), waiting(1), at(200_000)), Admission::Admit);
    }

    #[test]
    fn off_it_admits_all() {
        let mut off =
            server(SheddingConfiguration { enabled: false, ..SheddingConfiguration::default() });
        interval(&mut off, 0, 10_000);
        assert_eq!(off.admit(call(3, 0), waiting(10_000), at(1_000)), Admission::Admit);
        assert!(off.started(ms(9), Some(at(0)), at(1_000)));
    }

    #[test]
    fn an_interval_shorter_than_the_target_is_a_conflict() {
        let configuration =
            SheddingConfiguration { target: secs(1), ..SheddingConfiguration::default() };
        assert_eq!(configuration.conflicts()[0].names, ["shedding.interval", "shedding.target"]);
        assert_eq!(SheddingConfiguration::default().conflicts(), []);
    }

    #[test]
    fn the_complete_table_of_states_and_arrivals() {
        let mut unknown = Shedder::new(SheddingConfiguration::default());
        unknown.turn(1, at(600));
        let calm = server(SheddingConfiguration::default());
        let mut standing = server(SheddingConfiguration {
            by_priority: false,
            ..SheddingConfiguration::default()
        });
        interval(&mut standing, 400, 110);
        standing.came_too_late();
        let mut low = server(SheddingConfiguration {
            by_delay: false,
            by_priority: true,
            ..SheddingConfiguration::default()
        });
        low.level = RANKS * 2;
        low.interval_ends = at(10_000);
        let mut table = String::new();
        let states = [
            ("no service time known", unknown),
            ("calm", calm),
            ("standing queue", standing),
            ("low level", low),
        ];
        for (state, shedder) in states {
            for queue in [0, 15, 30] {
                for priority in [0, 3] {
                    for left in [5, 250, 10_000] {
                        let verdict = shedder.clone().admit(
                            call(priority, 600 + left),
                            waiting(queue),
                            at(600),
                        );
                        writeln!(
                            table,
                            "{state}, {queue} waiting, priority {priority}, {left} ms \
                            left: {verdict:?}"
                        )
                        .expect("a string");
                    }
                }
            }
        }
        insta::assert_snapshot!(table);
    }

    proptest! {
        #[test]
        fn a_longer_queue_or_a_nearer_deadline_never_helps(
            steps in prop::collection::vec((0u64..500, 0u64..100, 0u8..4, 0u64..64), 0..200),
            short in 0u32..50, more in 0u32..50, near in 0u64..2_000, further in 0u64..2_000, priority in 0u8..4,
        ) {
            let mut shedder = server(SheddingConfiguration { by_priority: true, ..SheddingConfiguration::default() });
            let mut now = 0;
            for (wait, gap, priority, user) in steps {
                now += gap;
                shedder.admit(Arrival { priority, user, deadline: None }, waiting(1), at(now));
                shedder.started(ms(wait), None, at(now));
            }
            let admits = |queue, left, priority| {
                shedder.clone().admit(call(priority, now + left), waiting(queue), at(now)) == Admission::Admit
            };
            prop_assert!(!admits(short + more, near, priority) || admits(short, near, priority));
            prop_assert!(!admits(short, near, priority) || admits(short, near + further, priority));
            prop_assert!(!admits(short, near, priority) || admits(short, near, priority.saturating_sub(1)));
            prop_assert!((RANKS..=LEVELS).contains(&shedder.level));
            prop_assert!(admits(0, 0, priority));
        }
    }
}
