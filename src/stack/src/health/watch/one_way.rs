//! Finds hosts whose heartbeats arrive, but which no message of this node reaches.
//!
//! In a one-way partition such a host looks healthy, yet every call to it times out. It misses this
//! node's heartbeats, and says so in its own. If that lasts, it is pinged, since its monitor may be
//! at fault. Without a response it counts as unreachable until it responds or hears this node again.
//!
//! This needs both hosts to monitor each other, as they all do up to `health.monitors` + 1 hosts.
//! Ingress nodes send no heartbeats, so they never learn of it.

use hms_machine::{Duration, Instant, NodeId};

use crate::collections::VecMap;

/// Heartbeat periods before the first ping. After a pause or a partition, a peer needs one to hear
/// this node again.
const PERIODS_BEFORE_PING: u64 = 2;
/// Fewest pings without a response that make a host unreachable.
const PINGS_LEAST: u32 = 3;

/// The hosts that report this node as silent.
#[derive(Clone, Debug, Default)]
pub(crate) struct OneWay(VecMap<NodeId, Report>);

#[derive(Clone, Copy, Debug)]
struct Report {
    /// No ping is sent before this, since heartbeats that have queued up arrive at once.
    ping_at: Instant,
    /// When the first ping was sent, and how many were.
    pings: Option<(Instant, u32)>,
    has_responded: bool,
    is_unreachable: bool,
}

/// What follows from a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Ping,
    /// Whether the host is reachable has changed.
    Reachable(bool),
}

impl OneWay {
    /// Takes a heartbeat of a host that misses this node's. `period` is that of the heartbeats, and
    /// `timeout` the silence that the failure detector allows the host.
    #[cold]
    pub(super) fn missed_by(
        &mut self,
        host: NodeId,
        period: Duration,
        timeout: Duration,
        now: Instant,
    ) -> Option<Step> {
        let ping_at = now.saturating_add(period.saturating_mul(PERIODS_BEFORE_PING));
        let new = Report { ping_at, pings: None, has_responded: false, is_unreachable: false };
        let report = self.0.get_or_insert_with(host, || new);
        if report.has_responded {
            return std::mem::replace(report, new).is_unreachable.then_some(Step::Reachable(true));
        }
        if now < report.ping_at {
            return None;
        }
        report.ping_at = now.saturating_add(period / 2);
        let (first, count) = report.pings.get_or_insert((now, 0));
        let has_timed_out = *count >= PINGS_LEAST && now.saturating_since(*first) >= timeout;
        if has_timed_out && !std::mem::replace(&mut report.is_unreachable, true) {
            return Some(Step::Reachable(false));
        }
        *count = count.saturating_add(1);
        Some(Step::Ping)
    }

    /// The host has responded to a ping. That counts at its next heartbeat, which says which of its
    /// agents are ready.
    pub(super) fn handle_pong(&mut self, host: NodeId) {
        if let Some(report) = self.0.get_mut(&host) {
            report.has_responded = true;
        }
    }

    /// The host has heard this node, or has fallen silent. Returns whether it was unreachable.
    #[inline]
    pub(super) fn forget(&mut self, host: NodeId) -> bool {
        self.0.remove(&host).is_some_and(|report| report.is_unreachable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOST: NodeId = NodeId(3);

    /// The steps for heartbeats that arrive at these times, with this timeout; all in milliseconds.
    fn steps(one_way: &mut OneWay, timeout: u64, arrivals: &[u64]) -> Vec<Step> {
        let [period, timeout] = [100, timeout].map(Duration::from_millis);
        let at = |millis: &u64| Instant::ZERO + Duration::from_millis(*millis);
        arrivals
            .iter()
            .filter_map(|millis| one_way.missed_by(HOST, period, timeout, at(millis)))
            .collect()
    }

    const REGULAR: [u64; 8] = [0, 100, 200, 300, 400, 500, 600, 700];

    #[test]
    fn a_host_is_unreachable_after_three_pings_and_the_timeout() {
        let verdict = |timeout| {
            let steps = steps(&mut OneWay::default(), timeout, &REGULAR);
            steps.iter().position(|step| *step == Step::Reachable(false))
        };
        assert_eq!([100, 450, 600].map(verdict), [Some(3), Some(5), None]);
    }

    #[test]
    fn an_unreachable_host_is_still_pinged_and_is_back_with_the_heartbeat_after_its_response() {
        let mut one_way = OneWay::default();
        assert_eq!(steps(&mut one_way, 100, &REGULAR)[4..], [Step::Ping; 2]);
        one_way.handle_pong(HOST);
        assert_eq!(steps(&mut one_way, 100, &[800, 900]), [Step::Reachable(true)]);
        assert!(!one_way.forget(HOST));
    }

    #[test]
    fn a_host_that_responds_stays_reachable() {
        let mut one_way = OneWay::default();
        for first in [0, 500, 1_000] {
            let arrivals = [0, 100, 200, 300, 400].map(|millis| first + millis);
            assert_eq!(steps(&mut one_way, 100, &arrivals), [Step::Ping; 3]);
            one_way.handle_pong(HOST);
        }
    }

    #[test]
    fn heartbeats_that_arrive_at_once_count_as_one() {
        assert_eq!(steps(&mut OneWay::default(), 0, &[900; 10]), []);
        assert_eq!(steps(&mut OneWay::default(), 0, &[0, 900, 900, 901, 901]), [Step::Ping]);
    }
}
