//! Adaptive limits on the calls in progress: how many a callee can work on is found out from how
//! long it takes.
//!
//! By Little's law a callee with latency R and throughput X has X·R calls in progress; more only
//! wait. The limiter learns from windows of ended calls (`sampling.rs`) and moves its limit: up
//! while latency stays low, down when it rises or calls are dropped. The algorithms are those of
//! Netflix's concurrency-limits library (2018), whose constants they keep unless stated.
//!
//! **An adaptive limit refuses no call that would succeed in time.** Latency alone does not tell a
//! queue from a mix of fast and slow requests, from a callee that waits for another, or from one
//! replica of three that is dead. So the limit holds only while there is a queue: calls are given
//! up, and those that succeed take at least half as long as a caller waits. Of a callee that
//! completes X calls a second, to callers that wait for T, X·T calls in progress can complete in
//! time; the limit does not sink below that. Above it, it sinks by half of the share that is given
//! up at least, whatever the algorithm says. The limit is lifted when a window passes in which it
//! refused no call, and when no call is in progress. While it holds and responses come soon again,
//! it grows by half a window.

mod aimd;
mod gradient2;
mod vegas;

use aimd::Aimd;
use gradient2::Gradient2;
use hms_machine::{CallOutcome, Duration, Instant};
use vegas::Vegas;

use super::sampling::{SOON, Sample, Sampling};
use super::tickets::{Ticket, Tickets};
use crate::tunables::{Conflict, choices, hours, ms, parameters, secs};

choices! {
    /// How the limit is found.
    pub enum ConcurrencyAlgorithm {
        /// It stays as it is.
        Fixed = "fixed",
        /// Up by one, down by a factor when a call is dropped or slow (Chiu and Jain 1989).
        Aimd = "aimd",
        /// By the ratio of long-term to present latency.
        Gradient2 = "gradient2",
        /// By an estimate of the callee's queue (Brakmo and Peterson 1995).
        Vegas = "vegas",
    }
}

parameters! {
    /// Parameters of adaptive concurrency limits.
    pub struct ConcurrencyConfiguration("concurrency") {
        enabled: bool = switch(false),
            "Limits the calls in progress by what the callee's latency shows. Stack files that \
             set another parameter of it, and not this one, switch it on.";
        algorithm: ConcurrencyAlgorithm = choice(ConcurrencyAlgorithm::NAMES, ConcurrencyAlgorithm::Gradient2.name()),
            "How the limit is found.";
        initial: u32 = integer(1, 10_000, 100),
            "The limit when calls begin to wait at the callee, or as many as are then in \
             progress; with `fixed` the limit. Lower: a queue is cut sooner.";
        limit_min: u32 = integer(1, 10_000, 20),
            "The limit is never lower (concurrency-limits: 20). Higher: a caller with few calls \
             is never held back; lower: a callee at which every call fails is spared more.";
        limit_max: u32 = integer(1, 100_000, 10_000),
            "The limit is never higher, and as many calls may be in progress while none has to \
             wait (concurrency-limits: 200).";
        aimd_backoff: f64 = real(0.5, 0.99, 0.9),
            "AIMD: the limit is multiplied by this after a window in which a call was dropped or \
             calls were slow (concurrency-limits: 0.9).";
        aimd_timeout: Duration = duration(ms(1), hours(1), secs(5)),
            "AIMD: calls that take longer are slow (concurrency-limits: 5 s).";
        gradient_tolerance: f64 = real(1.0, 10.0, 1.5),
            "Gradient2: latency may be this many times the long-term one before the limit sinks \
             (concurrency-limits: 1.5).";
        gradient_smoothing: f64 = real(0.01, 1.0, 0.2),
            "Gradient2: share of a new limit in the smoothed one (concurrency-limits: 0.2).";
        gradient_window: u32 = integer(10, 100_000, 600),
            "Gradient2: windows over which the long-term latency is averaged (concurrency-limits: \
             600). A window has at least 10 calls and lasts 100 ms to 1 s, longer where calls are \
             few.";
        gradient_queue: u32 = integer(1, 1_000, 4),
            "Gradient2: calls that may wait at the callee, by which the limit grows \
             (concurrency-limits: 4).";
        vegas_alpha: u32 = integer(1, 100, 3),
            "Vegas: the limit grows while fewer than this × log10(limit) calls seem to wait \
             (concurrency-limits: 3).";
        vegas_beta: u32 = integer(1, 100, 6),
            "Vegas: the limit sinks while more than this × log10(limit) calls seem to wait \
             (concurrency-limits: 6).";
        vegas_probe: u32 = integer(1, 1_000, 30),
            "Vegas: the least latency is measured anew after this × limit calls \
             (concurrency-limits: 30).";
    }
}

impl ConcurrencyConfiguration {
    /// Rules that concern more than one parameter.
    pub fn conflicts(&self) -> Vec<Conflict> {
        let rules = [
            (["concurrency.limit_min", "concurrency.initial"], self.limit_min, self.initial),
            (["concurrency.initial", "concurrency.limit_max"], self.initial, self.limit_max),
            (
                ["concurrency.vegas_alpha", "concurrency.vegas_beta"],
                self.vegas_alpha,
                self.vegas_beta,
            ),
        ];
        let broken = rules.into_iter().filter(|(_, low, high)| low > high);
        broken
            .map(|(names, low, high)| Conflict {
                message: format!("{} ({low}) must be at most {} ({high})", names[0], names[1]),
                names,
            })
            .collect()
    }

    fn clamp(&self, limit: f64) -> f64 {
        limit.max(f64::from(self.limit_min)).min(f64::from(self.limit_max))
    }
}

/// By what a limit that holds is multiplied after each window in which responses came soon.
const GROWTH: f64 = 1.5;

#[derive(Clone, Debug)]
enum Algorithm {
    Fixed,
    Aimd(Aimd),
    Gradient2(Gradient2),
    Vegas(Vegas),
}

/// The limit on the calls from one caller to one callee, or in one server.
#[derive(Clone, Debug)]
pub struct Limiter {
    configuration: ConcurrencyConfiguration,
    algorithm: Algorithm,
    sampling: Sampling,
    /// At least 1, not whole: small steps add up.
    limit: f64,
    /// There is a queue at the callee, and the limit holds.
    holds: Option<Holds>,
    tickets: Tickets,
}

#[derive(Clone, Copy, Debug)]
struct Holds {
    /// How long callers wait for a response.
    patience: Duration,
    /// Calls turned away in this window.
    turned_away: u32,
}

impl Limiter {
    /// A limiter that has seen nothing.
    pub fn new(configuration: ConcurrencyConfiguration) -> Self {
        let algorithm = match configuration.algorithm {
            ConcurrencyAlgorithm::Fixed => Algorithm::Fixed,
            ConcurrencyAlgorithm::Aimd => Algorithm::Aimd(Aimd),
            ConcurrencyAlgorithm::Gradient2 => Algorithm::Gradient2(Gradient2::default()),
            ConcurrencyAlgorithm::Vegas => Algorithm::Vegas(Vegas::default()),
        };
        let limit = configuration.clamp(f64::from(configuration.initial));
        Limiter {
            configuration,
            algorithm,
            sampling: Sampling::default(),
            limit,
            holds: None,
            tickets: Tickets::default(),
        }
    }

    /// Begins anew with other parameters, and keeps the calls in progress.
    pub fn reconfigure(&mut self, configuration: ConcurrencyConfiguration) {
        *self =
            Limiter { tickets: std::mem::take(&mut self.tickets), ..Limiter::new(configuration) };
    }

    /// Admits one more call; `None`: the limit is reached.
    pub fn acquire(&mut self) -> Option<Ticket> {
        if self.tickets.held() == 0 {
            // No call of this caller waits there, so results of earlier calls are dropped.
            self.holds = None;
        }
        if self.configuration.enabled && self.tickets.held() >= self.limit() {
            self.holds.iter_mut().for_each(|holds| holds.turned_away += 1);
            return None;
        }
        Some(self.tickets.issue())
    }

    /// A call has ended after `latency`. A call that is told again changes nothing.
    pub fn release(
        &mut self,
        ticket: Ticket,
        ending: CallOutcome,
        latency: Duration,
        now: Instant,
    ) {
        let in_progress = self.tickets.held();
        if !self.tickets.redeem(ticket) || !self.configuration.enabled {
            return;
        }
        let Some(sample) = self.sampling.ended(ending, latency, in_progress, now) else { return };
        let (configuration, limit) = (self.configuration, self.limit);
        // The limit begins at the number of calls in progress when a queue is detected.
        let limit = if self.holds.is_none() && sample.shows_a_queue() {
            limit.max(f64::from(in_progress))
        } else {
            limit
        };
        let moved = match &mut self.algorithm {
            Algorithm::Fixed => return,
            Algorithm::Aimd(aimd) => aimd.moved(&configuration, limit, &sample),
            Algorithm::Gradient2(gradient) => gradient.moved(&configuration, limit, &sample),
            Algorithm::Vegas(vegas) => vegas.moved(&configuration, limit, &sample),
        };
        self.limit = configuration.clamp(self.justified(moved, limit, &sample));
    }

    /// The limit of the algorithm, but at least as high as needed to refuse no call that would
    /// succeed in time.
    fn justified(&mut self, moved: f64, limit: f64, sample: &Sample) -> f64 {
        if sample.shows_a_queue() {
            self.holds = Some(Holds { patience: sample.patience, turned_away: 0 });
            let in_time = sample.successes_per_second * sample.patience.as_secs_f64();
            // As in DCTCP (Alizadeh et al., SIGCOMM 2010): half of what is lost less, so all of it
            // quickly and a little of it gently.
            let cut = limit * (1.0 - sample.late / 2.0);
            return moved.min(cut).max(limit.min(in_time));
        }
        let turned_away = self.holds.as_mut().map(|holds| std::mem::take(&mut holds.turned_away));
        self.holds = self.holds.filter(|_| turned_away != Some(0));
        let soon = |holds: Holds| {
            sample.latency.is_some_and(|latency| latency.saturating_mul(SOON) < holds.patience)
        };
        let room = if self.holds.is_some_and(soon) { limit * GROWTH } else { limit };
        moved.max(room)
    }

    /// The call did not go out after all (another policy turned it away): nothing is learnt from
    /// it.
    pub fn cancel(&mut self, ticket: Ticket) {
        self.tickets.redeem(ticket);
    }

    /// Calls that may be in progress.
    pub fn limit(&self) -> u32 {
        let holds = self.holds.is_some() || matches!(self.algorithm, Algorithm::Fixed);
        if holds { self.limit as u32 } else { self.configuration.limit_max }
    }

    /// Calls in progress.
    pub fn in_progress(&self) -> u32 {
        self.tickets.held()
    }
}

#[cfg(test)]
mod tests;
