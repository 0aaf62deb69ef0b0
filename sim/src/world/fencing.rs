//! Primaries and their fencing tokens (Kleppmann, "Designing Data-Intensive Applications", 2017,
//! ch. 8).
//!
//! A replica of a service with a lease takes a request only while its node is sure of that lease.
//! The request's calls carry the token of that moment, however late they are made. The replicas of
//! a callee share the newest token of each caller, as those of a replicated store do.
//!
//! Every call of a primary counts as a write, and sharing the token costs nothing.

use std::num::NonZeroU32;

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Instant, Machine, NodeId, ServiceId};

use super::World;
use super::event::JobKey;

/// A fencing token. No two primaries have the same, even of different services.
pub(crate) type Token = NonZeroU32;

/// What callees know of tokens.
#[derive(Clone, Debug, Default)]
pub(super) struct Fences {
    /// The service whose primary has each token.
    owners: SortedMap<Token, ServiceId>,
    /// The newest token by callee and caller.
    newest: SortedMap<(ServiceId, ServiceId), Token>,
}

/// A replica that is not the primary of its service.
pub(super) struct Standby;

impl<M: Machine> World<M> {
    /// The token under which a replica takes a request now; `None` if its service has no lease.
    #[inline]
    pub(super) fn own_token(
        &mut self,
        agent: AgentId,
        node: NodeId,
        now: Instant,
    ) -> Result<Option<Token>, Standby> {
        let service = self.service_of(agent);
        if self.scenario.services[service.index()].lease.is_none() {
            return Ok(None);
        }
        let now = self.nodes[node.index()].clock.monotonic(now);
        let token = self.machine(node).and_then(|machine| machine.fencing_token(agent, now));
        let token = token.and_then(|token| Token::new(token.try_into().ok()?)).ok_or(Standby)?;
        self.fences.owners.insert(token, service);
        Ok(Some(token))
    }

    /// Whether a request is rejected because its caller is a former primary. Without fencing it is
    /// carried out, and is counted as a stale write.
    #[inline]
    pub(super) fn is_fenced_off(&mut self, key: JobKey) -> bool {
        let Some(token) = self.jobs[key].caller_token else { return false };
        let callee = self.place(self.jobs[key].instance).service;
        let caller = self.fences.owners[&token];
        let newest = self.fences.newest.entry((callee, caller)).or_insert(token);
        if token >= *newest {
            *newest = token;
            return false;
        }
        let is_checked = self.scenario.services[callee.index()].fencing;
        self.recorder.stale_writes += u64::from(!is_checked);
        is_checked
    }
}
