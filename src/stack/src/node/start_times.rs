//! How long the services take to start, which is what a restart or a move costs.
//!
//! A node measures it when the cluster starts: the time until the first replica of a service is
//! ready. A node that boots into a running cluster sees no start, and is told the times by the
//! nodes that it asks for the moves.

use hms_machine::{Directory, Duration, Instant, ServiceId};

use crate::beliefs::peers::{Peers, Standing};
use crate::supervisor::SupervisorConfiguration;

/// Within this time after its boot, a node has heard which replicas are ready.
const HEARD_WITHIN: Duration = Duration::from_secs(1);
/// A start may take this many times `supervisor.start_patience`: by default, three usual starts.
const START_PATIENCES: f64 = 6.0;

/// The start-up times that a node has measured.
#[derive(Clone, Debug)]
pub(crate) struct StartTimes {
    booted: Instant,
    /// By service.
    times: Vec<Duration>,
    /// The services that may still be starting, in order.
    pending: Vec<ServiceId>,
}

impl StartTimes {
    pub(super) fn new(directory: &Directory, now: Instant) -> Self {
        if let Some(times) = directory.start_times() {
            return StartTimes { booted: now, times: times.to_vec(), pending: Vec::new() };
        }
        let count = directory.services.len();
        let pending = (0..count).map(ServiceId::from_index).collect();
        StartTimes { booted: now, times: vec![Duration::ZERO; count], pending }
    }

    /// Looks at the services that may still be starting. One that takes longer than `longest` is
    /// down, and says no more about its start.
    pub(super) fn observe(&mut self, peers: &Peers, longest: Duration, now: Instant) {
        let elapsed = now.saturating_since(self.booted);
        self.pending.retain(|service| {
            let count = |standing| peers.count(*service, standing);
            let is_starting = count(Standing::Ready) + count(Standing::Degraded) == 0;
            if is_starting {
                self.times[service.index()] = elapsed;
            }
            (is_starting && elapsed < longest) || elapsed < HEARD_WITHIN
        });
    }

    /// The times that are final and above zero.
    pub(super) fn measured(&self) -> Vec<(ServiceId, Duration)> {
        let all = (0..).map(ServiceId::from_index).zip(self.times.iter().copied());
        all.filter(|(service, time)| {
            !time.is_zero() && self.pending.binary_search(service).is_err()
        })
        .collect()
    }

    /// Takes the times that another node has measured.
    pub(super) fn adopt(&mut self, measured: &[(ServiceId, Duration)]) {
        for (service, time) in measured {
            if let Ok(position) = self.pending.binary_search(service) {
                self.pending.remove(position);
                self.times[service.index()] = *time;
            }
        }
    }

    pub(crate) fn of(&self, service: ServiceId) -> Duration {
        self.times[service.index()]
    }

    /// When a start is given up. One that takes most of `start_timeout` anyway gets more time: a
    /// short delay would otherwise cost a second start.
    pub(crate) fn timeout(
        &self,
        service: ServiceId,
        supervisor: &SupervisorConfiguration,
    ) -> Duration {
        let has_ever_started = self.of(service) < supervisor.start_timeout;
        let share =
            if has_ever_started { supervisor.start_patience * START_PATIENCES } else { 0.0 };
        supervisor.start_timeout.max(self.patience(service, share))
    }

    /// For how long a fault is waited out before a replica is started anew: this share of what the
    /// start costs. The length of a fault is not known, and this bounds the cost of either mistake
    /// (the ski-rental rule).
    pub(crate) fn patience(&self, service: ServiceId, share: f64) -> Duration {
        self.of(service).mul_f64(share)
    }
}
