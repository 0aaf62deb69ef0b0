//! A caller's limits towards one service. An attempt needs the throttle, the rate limit, the
//! bulkhead and the concurrency limit to admit it, in this order.

use hms_machine::{CallOutcome, Draw, Duration, Instant, Reason};

use super::{Bulkhead, Limiter, RateLimit, Throttle, Ticket};

/// The four limits.
#[derive(Clone, Debug)]
pub(crate) struct Limits {
    pub(crate) throttle: Throttle,
    pub(crate) rate: RateLimit,
    pub(crate) bulkhead: Bulkhead,
    pub(crate) limiter: Limiter,
}

/// The places that an admitted attempt holds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Places {
    bulkhead: Ticket,
    limiter: Ticket,
}

impl Limits {
    /// Admits one more attempt, or says why not.
    ///
    /// `hopeless`: no replica is believed to respond. The outcome then says nothing about how much
    /// the service accepts, so the throttle is not asked: it would go on refusing calls when the
    /// service is back.
    #[inline]
    pub(crate) fn acquire(
        &mut self,
        hopeless: bool,
        now: Instant,
        draw: &mut Draw,
    ) -> Result<Places, Reason> {
        if !hopeless && !self.throttle.admit(now, draw) {
            return Err(Reason::Throttle);
        }
        self.rate.admit(now).map_err(|_| Reason::RateLimit)?;
        let bulkhead = self.bulkhead.acquire().ok_or(Reason::CallerBulkhead)?;
        let Some(limiter) = self.limiter.acquire() else {
            self.bulkhead.release(bulkhead);
            return Err(Reason::Concurrency);
        };
        Ok(Places { bulkhead, limiter })
    }

    /// Releases the places of an attempt without an outcome.
    pub(crate) fn withdraw(&mut self, places: Places) {
        self.bulkhead.release(places.bulkhead);
        self.limiter.cancel(places.limiter);
    }

    /// An attempt has ended.
    #[inline]
    pub(crate) fn release(
        &mut self,
        places: Places,
        outcome: CallOutcome,
        elapsed: Duration,
        now: Instant,
    ) {
        self.bulkhead.release(places.bulkhead);
        self.limiter.release(places.limiter, outcome, elapsed, now);
        if matches!(outcome, CallOutcome::Ok | CallOutcome::Error) {
            self.throttle.accepted(now);
        }
    }
}
