//! The greatest numbers that a scenario may ask for: a greater one is a mistake, or needs more
//! memory than a computer has.

/// Most nodes of a cluster: ten times the largest that is measured.
pub(crate) const NODES_MAX: u32 = 100_000;
/// Most replicas of a service, and most regions, zones or racks.
pub(crate) const REPLICAS_MAX: u32 = 100_000;
/// Most agents of all services together: each takes about a kilobyte.
pub(crate) const AGENTS_MAX: u64 = 1_000_000;
/// Most clients of a closed load, and most requests of a herd: each waits for something, and
/// `run.pending_max` allows twice as many.
pub(crate) const REQUESTS_MAX: u32 = 10_000_000;
/// Most cores of a host.
pub(crate) const CORES_MAX: u32 = 65_536;
/// Most calls to a service by one request, which may make them all at once, and most retries of a
/// call.
pub(crate) const CALLS_MAX: u32 = 10_000;
/// Keys of a cache. Only those that a run stores take memory.
pub(crate) const CACHE_KEYS_MAX: u32 = 1_000_000_000;
/// Most bits that flip at once.
pub(crate) const BITS_MAX: u32 = 100_000;
/// Most signals per second of an alert storm on one host. They are not events, so `run.events_max`
/// does not bound them.
pub(crate) const SIGNALS_MAX: f64 = 10_000.0;
/// Most occurrences that one rule may be expected to yield; more is a slip of a unit.
pub(crate) const OCCURRENCES_MAX: f64 = 1_000_000.0;
/// Lowest CPU limit of a replica, in cores: the `1m` of Kubernetes.
pub(crate) const CPU_LIMIT_MIN: f64 = 0.001;
/// Least important requests; four classes, as in Google's overload control ("criticality", Site
/// Reliability Engineering, ch. 21).
pub(crate) const PRIORITY_MAX: u8 = 3;
/// Most joins and leaves of single hosts in a run.
pub(crate) const HOST_CHANGES_MAX: usize = 10_000;
/// Most bytes of a request, a response or an entry of a journal, 64 GiB. All bytes of a run are
/// added up in 64 bits.
pub(crate) const MESSAGE_BYTES_MAX: u64 = 1 << 36;
/// Pods of the gateway of a load.
pub(crate) const GATEWAYS_MAX: u32 = 1_000;
