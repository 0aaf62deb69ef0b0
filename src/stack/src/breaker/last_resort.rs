//! Lets calls out although all replicas are behind open breakers, so that breakers make an outage
//! hardly longer than it is.
//!
//! After a success all calls go out, until a later one gets no response. Otherwise the share
//! `breaker.admitted_least` does, and a probe every 50 ms.

use hms_machine::{CallOutcome, Draw, Duration, Instant};

use super::BreakerConfiguration;

const PROBE_EVERY: Duration = Duration::from_millis(50);

/// One caller's state for one service.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LastResort {
    probe_at: Instant,
    /// When the latest successful attempt was sent.
    success_sent: Instant,
    /// Until when it lets all calls out.
    responds_until: Instant,
}

impl LastResort {
    /// An attempt has ended. A success counts for the time `memory`.
    #[inline]
    pub(crate) fn observe(
        &mut self,
        outcome: CallOutcome,
        elapsed: Duration,
        memory: Duration,
        now: Instant,
    ) {
        let sent = Instant::from_nanos(now.as_nanos().saturating_sub(elapsed.as_nanos()));
        match outcome {
            CallOutcome::Ok => {
                self.success_sent = sent;
                self.responds_until = now.saturating_add(memory);
            }
            // While some calls succeed, a quick error is no worse than a breaker's refusal.
            CallOutcome::Error => {}
            CallOutcome::TimedOut | CallOutcome::Refused | CallOutcome::Reset => {
                // Attempts from an outage still time out after its end.
                if sent > self.success_sent {
                    self.responds_until = Instant::ZERO;
                }
            }
        }
    }

    /// Whether a call goes out. `may_probe`: the caller can afford one more call that may hang.
    pub(crate) fn admit(
        &mut self,
        configuration: &BreakerConfiguration,
        may_probe: bool,
        now: Instant,
        draw: &mut Draw,
    ) -> bool {
        let share = configuration.admitted_least;
        let is_due = may_probe && now >= self.probe_at;
        let is_admitted = configuration.enabled
            && share > 0.0
            && (now < self.responds_until || is_due || draw.uniform() < share);
        if is_admitted {
            self.probe_at = now.saturating_add(PROBE_EVERY);
        }
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::{Purpose, Seed, Streams};

    use super::*;
    use crate::tunables::{ms, secs};

    /// Of 100 calls, those that go out after a success and, 200 ms later, this failure.
    fn admitted_after(failure: CallOutcome, elapsed: Duration) -> usize {
        let mut resort = LastResort::default();
        let draw = &mut Streams::new(Seed(1)).draw(Purpose::named("test/resort"), 0, 0);
        resort.observe(CallOutcome::Ok, ms(1), secs(1), Instant::ZERO + secs(10));
        let now = Instant::ZERO + ms(10_200);
        resort.observe(failure, elapsed, secs(1), now);
        (0..100)
            .filter(|_| resort.admit(&BreakerConfiguration::default(), false, now, draw))
            .count()
    }

    #[test]
    fn a_success_lets_calls_past_open_breakers_until_a_later_call_gets_no_response() {
        assert_eq!(admitted_after(CallOutcome::Error, ms(100)), 100);
        assert_eq!(admitted_after(CallOutcome::TimedOut, secs(1)), 100);
        assert!((1..30).contains(&admitted_after(CallOutcome::TimedOut, ms(100))));
    }
}
