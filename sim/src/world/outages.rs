//! Which attempts an injected outage fails, and which calls it leaves no chance.

use hms_machine::{Instant, Machine, Purpose, Ratio, ServiceId};

use super::World;
use super::calls::Caller;
use super::request_log::Flow;
use crate::faults::FaultId;

/// Whether an outage hits a call, by trace id and ordinal of the attempt.
pub const OUTAGE: Purpose = Purpose::named("call/outage");

/// More retries than these count as unlimited, which bounds the draws for a call.
const RETRIES_EXAMINED: u32 = 16;

impl<M: Machine> World<M> {
    pub(super) fn is_hit_by_outage(&self, service: ServiceId, trace: u64, ordinal: u32) -> bool {
        self.outages[service.index()].iter().any(|outage| self.hits(*outage, trace, ordinal))
    }

    /// Whether outages that last beyond its deadline fail each attempt that a call may make.
    #[inline]
    pub(super) fn is_doomed_by_outage(
        &self,
        service: ServiceId,
        trace: u64,
        retries: Option<u32>,
        deadline: Instant,
    ) -> bool {
        let lasts = |(fault, _): &&(FaultId, Ratio)| {
            self.schedule.get(*fault).end.is_none_or(|end| end > deadline)
        };
        let outages = || self.outages[service.index()].iter().filter(lasts);
        match retries.filter(|retries| *retries <= RETRIES_EXAMINED) {
            Some(retries) => (0..=retries)
                .all(|ordinal| outages().any(|outage| self.hits(*outage, trace, ordinal))),
            None => outages().any(|(_, severity)| *severity == Ratio::ONE),
        }
    }

    /// Records a call that fails whatever the stack does.
    #[cold]
    pub(super) fn note_doomed(&mut self, caller: Caller, service: ServiceId, now: Instant) {
        let flow = match caller {
            Caller::Client { load, .. } => Flow::Load(load as usize),
            Caller::Job(_) | Caller::Async { .. } => Flow::Service(service),
            Caller::Startup { .. } => return,
        };
        self.recorder.request_log.doom(flow, now);
    }

    fn hits(&self, (fault, severity): (FaultId, Ratio), trace: u64, ordinal: u32) -> bool {
        let purpose = OUTAGE.part(self.schedule.get(fault).key);
        self.streams.draw(purpose, trace, u64::from(ordinal)).chance(severity)
    }
}
