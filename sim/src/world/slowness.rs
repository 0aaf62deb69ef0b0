//! What makes a replica slow without a fault: bursts, and its CPU limit.
//!
//! Bursts do not depend on load, and a restart does not end one. A CPU limit delays requests in
//! order of arrival, but the work uses its core at once. Start-up and liveness probes are not
//! throttled.

use hms_machine::{AgentId, Duration, Instant, Machine, Purpose};

use super::World;

/// Gap and length of a burst, by service, replica and number of the burst. Nothing that happens in
/// a run changes these keys.
const BURSTS: Purpose = Purpose::named("service/bursts");
/// The additional wait of a request in a burst, by trace id and attempt.
const BURST_WAIT: Purpose = Purpose::named("service/burst-wait");

/// The period of a CPU limit: the default of `cpu.max` in Linux control groups, which Kubernetes
/// keeps.
const QUOTA_PERIOD: Duration = Duration::from_millis(100);

/// The burst of a replica that is in progress or comes next.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BurstState {
    /// Bursts that were drawn so far.
    drawn: u64,
    start: Instant,
    end: Instant,
}

/// CPU time that a process has claimed from the present period on.
///
/// Requests claim their work in the order in which workers take them up. Work beyond the quota of a
/// period is done in the next ones. The host's processor does it at once, and the request is held
/// back until then.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CpuQuota {
    period: u64,
    /// In ns.
    claimed: u64,
}

impl CpuQuota {
    /// Claims CPU time under a limit of so many cores. Returns the earliest instant at which that
    /// work can be complete.
    pub(super) fn claim(&mut self, now: Instant, cpu: Duration, cores: f64) -> Instant {
        let length = QUOTA_PERIOD.as_nanos();
        let quota = QUOTA_PERIOD.mul_f64(cores).as_nanos();
        let period = now.as_nanos() / length;
        let carried_over =
            self.claimed.saturating_sub((period - self.period).saturating_mul(quota));
        *self = CpuQuota { period, claimed: carried_over.saturating_add(cpu.as_nanos()) };
        let periods_ahead = self.claimed.saturating_sub(1) / quota;
        if periods_ahead == 0 {
            return now;
        }
        let in_last_period = (self.claimed - periods_ahead * quota).min(cpu.as_nanos());
        Instant::from_nanos(
            period
                .saturating_add(periods_ahead)
                .saturating_mul(length)
                .saturating_add(in_last_period),
        )
    }
}

impl<M: Machine> World<M> {
    /// The additional wait of a request that a worker of this replica takes up now.
    pub(super) fn burst_wait(
        &mut self,
        agent: AgentId,
        trace: u64,
        attempt: u32,
        now: Instant,
    ) -> Duration {
        let service = self.service_of(agent);
        let Some(bursts) = &self.scenario.services[service.index()].bursts else {
            return Duration::ZERO;
        };
        // The number within the service, so that more replicas of another service change nothing
        // here.
        let replica = agent.0 - self.directory.services[service.index()].agents[0].0;
        let state = &mut self.agents[agent.index()].burst;
        while state.end <= now {
            let mut draw = self.streams.draw(
                BURSTS,
                u64::from(service.0) << 32 | u64::from(replica),
                state.drawn,
            );
            let start = state.end.saturating_add(bursts.every.sample_duration(&mut draw));
            let end = start.saturating_add(bursts.duration.sample_duration(&mut draw));
            *state = BurstState { drawn: state.drawn + 1, start, end };
        }
        if now < state.start {
            return Duration::ZERO;
        }
        bursts.wait.sample_duration(&mut self.streams.draw(BURST_WAIT, trace, u64::from(attempt)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_beyond_the_quota_of_a_period_is_complete_in_a_later_one() {
        let mut quota = CpuQuota::default();
        let ms = Duration::from_millis;
        let mut claim = |at, cpu| quota.claim(Instant::ZERO + ms(at), ms(cpu), 0.2) - Instant::ZERO;
        assert_eq!(claim(10, 20), ms(10), "20 ms fit into the first period");
        assert_eq!(claim(40, 5), ms(105));
        assert_eq!(
            claim(150, 40),
            ms(305),
            "15 ms in the second period, 20 in the third, 5 in the fourth"
        );
        assert_eq!(claim(1_000, 20), ms(1_000));
        assert_eq!(claim(1_001, 1), ms(1_101), "idle periods are not saved up");
    }
}
