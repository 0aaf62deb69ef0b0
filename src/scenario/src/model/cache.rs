//! Look-aside caches.

use hms_machine::Duration;

/// The entries of a cache.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LookAside {
    /// Equally popular keys of all replicas together; at least 1.
    pub keys: u32,
    /// Lifetime of an entry; above zero.
    pub ttl: Duration,
    /// Share of the keys that have an entry when the run begins: the hit rate at the mean load.
    pub warm_share: f64,
}

impl LookAside {
    /// The steady hit rate at `rate` lookups a second, if fills are quick. Each miss of a key is
    /// followed by the hits of one lifetime.
    pub(crate) fn hit_rate(&self, rate: f64) -> f64 {
        let hits_per_miss = rate * self.ttl.as_secs_f64() / f64::from(self.keys);
        hits_per_miss / (1.0 + hits_per_miss)
    }
}

/// The part of a call in a cached read. The two calls are neighbours, have no stage, and are made
/// at most once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CacheStep {
    /// It asks the cache. Its failure is only a miss.
    Lookup,
    /// It follows a miss. Its `chance` is not drawn, but an estimate for a warm cache.
    Fill,
}
