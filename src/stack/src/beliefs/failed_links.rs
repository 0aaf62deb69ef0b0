//! Makes agents the second choice of callers while failed links may keep them from serving.
//!
//! - **Unresponsive hosts.** If a call times out while two heartbeats are overdue, the host is
//!   reported and avoided until it is heard again or the failure detector suspects it.
//! - **Probation.** Links that have just failed often fail again. If callers returned at once, each
//!   new failure would cost the calls that are made until it is detected. So the agents of a host
//!   whose heartbeats were lost are avoided for `links.probation`. That host is told, since its own
//!   calls need both directions too.
//! - **Cut-off agents.** Callers outside a partition, such as ingress nodes, miss no heartbeat. So
//!   each host tells them which of its agents depend on hosts that it suspects or has on probation.
//!
//! This changes only where calls go: recoveries and moves take no notice of it.

use hms_machine::{AgentId, Duration, Instant, NodeId};

use crate::collections::VecMap;

/// Heartbeats that must be lost for a probation: in a row, or of the last [`LOSS_WINDOW`] while
/// half of the hosts have lost none.
const LOST_LEAST: usize = 3;
const LOSS_WINDOW: u64 = 30;

/// The state of the links that a call to an agent needs, from best to worst.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    serde::Serialize,
    serde::Deserialize,
)]
pub(crate) enum Reach {
    #[default]
    Steady,
    /// It may well work, but needs a host on probation, or a degraded one for its state quorum.
    Unsteady,
    /// Its host is unresponsive, or it reaches no replica of a service that most of its requests need.
    CutOff,
}

/// The recently lost heartbeats of a host.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Losses {
    /// Until when each of the latest ones counts, oldest first.
    counted_until: [Instant; LOST_LEAST],
    told_until: Instant,
}

impl Losses {
    /// Whether at least `count` heartbeats were lost of the last [`LOSS_WINDOW`].
    pub(crate) fn are_at_least(&self, count: usize, now: Instant) -> bool {
        self.counted_until[LOST_LEAST - count] > now
    }
}

/// The agents that callers avoid because of failed links.
#[derive(Clone, Debug, Default)]
pub(crate) struct FailedLinks {
    /// The hosts on probation, and until when.
    pub(crate) probations: VecMap<NodeId, Instant>,
    pub(crate) losses: VecMap<NodeId, Losses>,
    pub(crate) unresponsive: Vec<NodeId>,
    /// By host, this one included; no list is empty.
    cut_off: VecMap<NodeId, Vec<(AgentId, Reach)>>,
}

impl FailedLinks {
    #[inline]
    pub(crate) fn avoids_any(&self) -> bool {
        self.probations.len() + self.cut_off.len() + self.unresponsive.len() > 0
    }

    /// The worst links that a call to an agent needs, to its host or from there on.
    #[inline]
    pub(crate) fn reach(&self, agent: AgentId, host: NodeId) -> Reach {
        if !self.avoids_any() {
            return Reach::Steady;
        }
        match self.cut_off_at(host).iter().find(|(reported, _)| *reported == agent) {
            _ if self.unresponsive.contains(&host) => Reach::CutOff,
            Some((_, reach)) => *reach,
            None if self.probations.contains_key(&host) => Reach::Unsteady,
            None => Reach::Steady,
        }
    }

    pub(crate) fn is_on_probation(&self, host: NodeId) -> bool {
        self.probations.contains_key(&host)
    }

    /// Whether lost heartbeats have just put a host on probation, which it is to be told.
    #[inline]
    pub(crate) fn is_lossy(&self, host: NodeId, now: Instant) -> bool {
        self.probations.len() > 0
            && self.losses.get(&host).is_some_and(|losses| losses.told_until > now)
    }

    /// Counts `lost` heartbeats in a row of one of so many `hosts`, and returns whether they call
    /// for a probation. `period` is that of the heartbeats.
    #[cold]
    pub(crate) fn count_losses(
        &mut self,
        (host, hosts): (NodeId, usize),
        lost: u64,
        period: Duration,
        now: Instant,
    ) -> bool {
        let after = |periods| now.saturating_add(period.saturating_mul(periods));
        self.losses.retain(|_, losses| losses.are_at_least(1, now));
        let affected = self.losses.len() + usize::from(!self.losses.contains_key(&host));
        let losses = self.losses.get_or_default(host);
        for _ in 0..lost.min(LOST_LEAST as u64) {
            losses.counted_until[0] = after(LOSS_WINDOW);
            losses.counted_until.rotate_left(1);
        }
        // On a network that is lossy everywhere, avoiding some hosts would only overload the others.
        let stands_out = losses.are_at_least(LOST_LEAST, now) && 2 * affected <= hosts;
        let is_lossy = lost >= LOST_LEAST as u64 || stands_out;
        if is_lossy {
            losses.told_until = after(LOST_LEAST as u64);
        }
        is_lossy
    }

    pub(crate) fn cut_off_at(&self, host: NodeId) -> &[(AgentId, Reach)] {
        self.cut_off.get(&host).map_or(&[], Vec::as_slice)
    }

    /// Returns the agents that were cut off there before.
    pub(crate) fn set_cut_off(
        &mut self,
        host: NodeId,
        agents: Vec<(AgentId, Reach)>,
    ) -> Vec<(AgentId, Reach)> {
        let before = match agents.is_empty() {
            true => self.cut_off.remove(&host),
            false => self.cut_off.insert(host, agents),
        };
        before.unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scattered_losses_lead_to_a_probation_only_while_half_of_the_hosts_have_none() {
        let is_lossy = |others: u32, losses: &[u64]| {
            let mut links = FailedLinks::default();
            let mut lose = |host, lost| {
                links.count_losses((NodeId(host), 6), lost, Duration::from_secs(1), Instant::ZERO)
            };
            assert!(!(1..=others).any(|host| lose(host, 1)));
            losses.iter().any(|lost| lose(0, *lost))
        };
        assert!(is_lossy(2, &[1, 1, 1]) && !is_lossy(2, &[1, 1]));
        assert!(is_lossy(3, &[3]) && !is_lossy(3, &[1, 1, 1]));
    }
}
