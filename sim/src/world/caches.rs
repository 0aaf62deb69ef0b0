//! Look-aside caches: a request asks the cache, asks the database after a miss or a failure, and
//! stores the response if it has received one.
//!
//! Each key belongs to one replica, and misses while that is down or hangs, whichever replica the
//! call reaches. Storing takes no time, and concurrent misses of a key are not merged.
//!
//! At r lookups a second, the hit rate is r × `ttl` / (r × `ttl` + `keys`). There is no eviction,
//! invalidation or rehashing. Calls that avoid a slow, failing or partitioned replica still find
//! its keys.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Instant, Machine, Purpose};

use super::World;
use super::calls::{CallState, Ending};
use super::event::JobKey;

/// The key of a lookup, by content id.
const KEY: Purpose = Purpose::named("cache/key");
/// The entry with which a run begins, by replica and key.
const WARM: Purpose = Purpose::named("cache/warm");

/// The entries of all cache replicas that were asked.
#[derive(Clone, Debug, Default)]
pub(super) struct Caches(SortedMap<AgentId, Shard>);

#[derive(Clone, Debug)]
struct Shard {
    /// When the process that holds the entries became ready.
    since: Instant,
    /// The first lookup, if that process has run from the beginning. Its entries age from then on.
    warm_at: Option<Instant>,
    /// When the entries that this run has stored expire, by key.
    expires: SortedMap<u32, Instant>,
}

/// How far a request has come in a cached read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CachedRead {
    /// None is in progress.
    Idle,
    /// It waits for the cache.
    Asking,
    /// The cache has failed, so the database's response is not stored.
    Bypassing,
    /// The database's response is to be stored here.
    Filling { replica: AgentId, key: u32 },
}

impl<M: Machine> World<M> {
    /// A call of a cached read has ended. Returns what that means for its request.
    #[inline(never)]
    pub(super) fn continue_read(
        &mut self,
        job: JobKey,
        call: &CallState,
        ending: Ending,
        now: Instant,
    ) -> Ending {
        let has_response = ending == Ending::Succeeded;
        match std::mem::replace(&mut self.jobs[job].read, CachedRead::Idle) {
            CachedRead::Asking => {
                let content = call.machine.spec().content;
                let owner = (call.machine.last_replica())
                    .and_then(|reached| self.responding_owner(reached, has_response, content));
                let next =
                    owner.map_or(CachedRead::Bypassing, |owner| self.look_up(owner, content, now));
                self.recorder.count_lookup(call.service(), next == CachedRead::Idle, now);
                self.jobs[job].read = next;
                return Ending::Succeeded;
            }
            CachedRead::Filling { replica, key } if has_response => {
                let cache = self.scenario.services[self.service_of(replica).index()].look_aside;
                if let (Some(cache), Some(shard)) = (cache, self.caches.0.get_mut(&replica)) {
                    shard.expires.insert(key, now.saturating_add(cache.ttl));
                }
            }
            CachedRead::Filling { .. } | CachedRead::Bypassing | CachedRead::Idle => {}
        }
        ending
    }

    /// The replica that has the key of a lookup, unless it gives no response.
    fn responding_owner(
        &self,
        reached: AgentId,
        has_response: bool,
        content: u64,
    ) -> Option<AgentId> {
        let service = self.service_of(reached).index();
        let agents = &self.directory.services[service].agents;
        let shards = &agents[..agents.len().min(self.scenario.services[service].replicas as usize)];
        // A replica that an autoscaler has added has entries of its own.
        if !shards.contains(&reached) {
            return has_response.then_some(reached);
        }
        let owner = shards[self.streams.draw(KEY, content, 1).below(shards.len() as u64) as usize];
        let runs = |agent: AgentId| {
            self.agents[agent.index()].instances.iter().any(|id| {
                let process = &self.instances[id.index()];
                process.ready() && !process.hangs() && self.works(self.node_of(*id))
            })
        };
        // A lost replica costs its keys, so the calls that fail at it must not count again.
        let responds = if owner == reached {
            has_response
        } else {
            runs(owner) && (has_response || !runs(reached))
        };
        responds.then_some(owner)
    }

    fn look_up(&mut self, replica: AgentId, content: u64, now: Instant) -> CachedRead {
        let service = &self.scenario.services[self.service_of(replica).index()];
        let cache = service.look_aside.expect("a lookup goes to a cache");
        let agent = &self.agents[replica.index()];
        let new_shard = || {
            // Spares are numbered after the replicas with which a run begins.
            let first_spare = self.scenario.services.iter().map(|service| service.replicas).sum();
            let is_warm = agent.starts == 1 && replica.0 < first_spare;
            Shard {
                since: agent.ready_at,
                warm_at: is_warm.then_some(now),
                expires: SortedMap::new(),
            }
        };
        let shard = self.caches.0.entry(replica).or_insert_with(new_shard);
        if shard.since != agent.ready_at {
            *shard = new_shard();
        }
        let keys = cache.keys.div_ceil(service.replicas);
        let key = self.streams.draw(KEY, content, 0).below(u64::from(keys)) as u32;
        let is_hit = match shard.expires.get(&key) {
            Some(expires) => now < *expires,
            // In the steady state, the time that an entry has left is uniform.
            None => shard.warm_at.is_some_and(|warm_at| {
                let left = 1.0 - (now - warm_at).as_secs_f64() / cache.ttl.as_secs_f64();
                let mut draw = self.streams.draw(WARM, u64::from(replica.0), u64::from(key));
                draw.uniform() < cache.warm_share * left
            }),
        };
        if is_hit { CachedRead::Idle } else { CachedRead::Filling { replica, key } }
    }
}
