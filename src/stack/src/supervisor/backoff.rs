//! Backoffs between restarts: exponential, with a cap, jitter, and a reset after a clean run.
//!
//! Each restart in a row waits `factor` times as long as the one before, up to the cap. An agent
//! that then runs cleanly for long enough begins again with the shortest backoff. The form is that
//! of Kubernetes' CrashLoopBackOff (10 s × 2, cap 300 s, reset after 10 min) and of Pekko's
//! `BackoffSupervisor` (`min(max, min × 2^n) × (1 + random × randomFactor)`).
//!
//! Contract: the k-th backoff in a row, from 0, lies in `p ..= p × (1 + jitter)` with
//! `p = min(first × factor^k, max)`. The jitter comes after the cap, as in Pekko, so that many
//! agents which have all reached the cap do not start in step. No draw is made here; the caller
//! hands one in.

use hms_machine::Duration;

/// How backoffs grow.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct BackoffRule {
    /// The shortest backoff. Zero: no backoff ever, as in OTP.
    pub first: Duration,
    /// Whether one restart without a backoff comes before the shortest backoff, as in Kubernetes.
    pub first_at_once: bool,
    /// Growth from backoff to backoff, at least 1.
    pub factor: f64,
    /// The longest backoff before jitter.
    pub max: Duration,
    /// Longest stretch of a backoff by chance, as a share of it, at least 0.
    pub jitter: f64,
    /// An agent that ran this long begins again with the shortest backoff.
    pub clean_run: Duration,
}

/// Restarts in a row of one agent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Backoff {
    attempts: u32,
}

impl BackoffRule {
    /// No backoff between restarts, as in OTP.
    pub const NONE: BackoffRule = BackoffRule {
        first: Duration::ZERO,
        first_at_once: false,
        factor: 1.0,
        max: Duration::ZERO,
        jitter: 0.0,
        clean_run: Duration::ZERO,
    };

    /// The backoff after `attempts` restarts in a row, without jitter.
    pub fn delay(&self, attempts: u32) -> Duration {
        let Some(attempts) = attempts.checked_sub(u32::from(self.first_at_once)) else {
            return Duration::ZERO;
        };
        let mut delay = self.first;
        // A factor of 1 never reaches the cap, and a backoff of zero never grows: neither needs the
        // loop.
        let grows = self.factor > 1.0 && !delay.is_zero();
        for _ in 0..if grows { attempts } else { 0 } {
            if delay >= self.max {
                break;
            }
            // A backoff of a few nanoseconds must not be rounded back to itself.
            delay = delay.mul_f64(self.factor).max(delay + Duration::from_nanos(1));
        }
        delay.min(self.max)
    }
}

impl Backoff {
    /// The agent has ended after running for `span`.
    pub fn ran(&mut self, rule: &BackoffRule, span: Duration) {
        if span >= rule.clean_run {
            self.attempts = 0;
        }
    }

    /// The backoff before the next restart, which is counted. `uniform` is drawn from [0, 1).
    pub fn next(&mut self, rule: &BackoffRule, uniform: f64) -> Duration {
        let delay = rule.delay(self.attempts);
        self.attempts = self.attempts.saturating_add(1);
        delay.saturating_add(delay.mul_f64(rule.jitter * uniform))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn delays(rule: &BackoffRule, uniform: f64, count: usize) -> Vec<u64> {
        let mut backoff = Backoff::default();
        (0..count).map(|_| backoff.next(rule, uniform).as_nanos() / 1_000_000).collect()
    }

    const RULE: BackoffRule = BackoffRule {
        first: Duration::from_secs(10),
        first_at_once: false,
        factor: 2.0,
        max: Duration::from_secs(300),
        jitter: 0.2,
        clean_run: Duration::from_secs(600),
    };

    #[test]
    fn a_clean_run_begins_again_and_a_shorter_one_does_not() {
        let mut backoff = Backoff::default();
        for _ in 0..4 {
            backoff.next(&RULE, 0.0);
        }
        backoff.ran(&RULE, Duration::from_secs(599));
        assert_eq!(backoff.attempts, 4);
        backoff.ran(&RULE, Duration::from_secs(600));
        assert_eq!(backoff.next(&RULE, 0.0), Duration::from_secs(10));
    }

    #[test]
    fn there_is_no_delay_without_backoff() {
        assert_eq!(delays(&BackoffRule::NONE, 0.99, 4), [0, 0, 0, 0]);
    }

    #[test]
    fn with_jitter_two_agents_do_not_start_in_step_and_without_it_they_do() {
        assert_ne!(delays(&RULE, 0.1, 8), delays(&RULE, 0.7, 8));
        let plain = BackoffRule { jitter: 0.0, ..RULE };
        assert_eq!(delays(&plain, 0.1, 8), delays(&plain, 0.7, 8));
    }

    proptest! {
        #[test]
        fn a_backoff_never_shrinks_and_stays_within_its_bounds(
            first in 0u64..10_000_000_000, factor in 1.0f64..10.0, stretch in 1u64..1000, jitter in 0.0f64..=1.0, uniform in 0.0f64..1.0,
        ) {
            let first = Duration::from_nanos(first);
            let rule = BackoffRule { first, first_at_once: false, factor, max: first * stretch, jitter, clean_run: Duration::MAX };
            let mut backoff = Backoff::default();
            let mut before = Duration::ZERO;
            for attempt in 0..50 {
                let (plain, delay) = (rule.delay(attempt), backoff.next(&rule, uniform));
                prop_assert!(plain >= first && plain <= rule.max && plain >= before);
                prop_assert!(delay >= plain && delay <= plain.saturating_add(plain.mul_f64(jitter)));
                before = plain;
            }
        }
    }
}
