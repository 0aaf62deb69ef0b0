//! Records what an engineer would look at during an outage: which workers are taken and by what,
//! why health checks fail, and how often caches hit.
//!
//! Contract: nothing in the world reads these records. Workers are examined only while requests
//! fail, and at most once in [`Symptoms::INTERVAL`].

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::{AgentId, Cause, Duration, Instant, Machine, Record, ServiceId};
use hms_scenario::model::Health;
use slotmap::SecondaryMap;

use super::agents::Instance;
use super::calls::Caller;
use super::event::{InstanceId, JobKey};
use super::{Recorder, World};

/// The symptoms of a run. Each list is in order of time.
#[derive(Clone, Debug, Default)]
pub struct Symptoms {
    /// When replicas of a service had no free worker.
    pub saturation: BTreeMap<ServiceId, Vec<Saturation>>,
    /// Replicas that health checks took out although they worked.
    pub failed_checks: Vec<FailedCheck>,
    /// The lookups at each cache.
    pub lookups: BTreeMap<ServiceId, Vec<Lookups>>,
    next_look: Instant,
    /// Dependencies that did not respond when a process last asked whether they are there.
    missing: BTreeSet<(InstanceId, ServiceId)>,
}

impl Symptoms {
    /// The resolution of the records.
    pub const INTERVAL: Duration = Duration::from_secs(1);

    pub(super) fn note_ping(&mut self, from: InstanceId, to: ServiceId, has_response: bool) {
        if has_response {
            self.missing.remove(&(from, to));
        } else {
            self.missing.insert((from, to));
        }
    }
}

/// The replicas of a service that have no free worker.
#[derive(Clone, Copy, Debug, Default)]
pub struct Saturation {
    /// True time.
    pub at: Instant,
    /// Their workers.
    pub workers: u32,
    /// The dependency for which most workers wait.
    pub blocked: Option<Blocked>,
    /// Their requests, queued or in progress.
    pub requests: u32,
    /// Those that repeat an earlier one, by a retry at any tier.
    pub retries: u32,
    /// All replicas of the service that work.
    pub replicas: u32,
    /// Those that are idle because all long connections lead to others.
    pub unconnected: u32,
    /// Attempts at the service since the warm-up.
    pub attempts: u64,
    /// Requests that its present processes have completed, in time or not.
    pub completed: u64,
}

/// Workers that wait for a dependency.
#[derive(Clone, Copy, Debug)]
pub struct Blocked {
    /// The dependency.
    pub on: ServiceId,
    /// How many.
    pub workers: u32,
    /// The mean time for which they have waited so far.
    pub waited: Duration,
}

/// A replica that works is taken out by its health checks.
#[derive(Clone, Copy, Debug)]
pub struct FailedCheck {
    /// True time.
    pub at: Instant,
    /// The replica.
    pub replica: AgentId,
    /// Whether it is restarted; otherwise it only gets no calls.
    pub restarts: bool,
    /// Why the checks fail.
    pub failure: CheckFailure,
}

/// Why a replica that works fails its checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckFailure {
    /// They need a worker, and this many requests are ahead.
    Busy(usize),
    /// They ask this service.
    Dependency(ServiceId),
}

/// The lookups at a cache in one [`Symptoms::INTERVAL`].
#[derive(Clone, Copy, Debug)]
pub struct Lookups {
    /// When the first one ended.
    pub at: Instant,
    /// Whether no fault had begun by the last one.
    pub is_calm: bool,
    /// All of them, also those that failed.
    pub count: u64,
    /// Those that found an entry.
    pub hits: u64,
}

impl Recorder {
    pub(super) fn count_lookup(&mut self, cache: ServiceId, is_hit: bool, now: Instant) {
        let is_calm = self.is_calm();
        let rows = self.symptoms.lookups.entry(cache).or_default();
        match rows.last_mut() {
            Some(row) if now - row.at < Symptoms::INTERVAL => {
                row.is_calm = is_calm;
                row.count += 1;
                row.hits += u64::from(is_hit);
            }
            Some(_) | None => {
                rows.push(Lookups { at: now, is_calm, count: 1, hits: u64::from(is_hit) })
            }
        }
    }
}

/// When the oldest open call of each request began, and its callee.
type OldestCalls = SecondaryMap<JobKey, (Instant, ServiceId)>;

impl<M: Machine> World<M> {
    /// A client's request has not succeeded.
    #[cold]
    pub(super) fn note_saturation(&mut self, now: Instant) {
        if now < self.recorder.symptoms.next_look {
            return;
        }
        self.recorder.symptoms.next_look = now.saturating_add(Symptoms::INTERVAL);
        let saturated = self.instances.iter().filter(|process| self.is_saturated(process));
        let services: BTreeSet<_> = saturated.map(|process| process.place.service).collect();
        if services.is_empty() {
            return;
        }
        let mut oldest = OldestCalls::new();
        for call in self.calls.values() {
            if let Caller::Job(job) = call.caller
                && oldest.get(job).is_none_or(|(started, _)| call.started < *started)
            {
                oldest.insert(job, (call.started, call.service()));
            }
        }
        for service in services {
            let row = self.saturation(service, &oldest, now);
            self.recorder.symptoms.saturation.entry(service).or_default().push(row);
        }
    }

    fn saturation(&self, service: ServiceId, oldest: &OldestCalls, at: Instant) -> Saturation {
        let attempts =
            self.recorder.reasons.of(service).map_or(0, |tally| tally.calls + tally.retries);
        let mut row = Saturation { at, attempts, ..Saturation::default() };
        let mut waits: BTreeMap<ServiceId, (u32, Duration)> = BTreeMap::new();
        let servers = self.connections.servers().map(|id| self.place(id));
        let connected: BTreeSet<_> =
            servers.filter(|place| place.service == service).map(|place| place.agent).collect();
        let own = self.instances.iter().filter(|process| process.place.service == service);
        for process in own.filter(|process| self.is_working(process)) {
            row.replicas += 1;
            row.completed += process.tally.succeeded;
            if process.busy == 0
                && !connected.is_empty()
                && !connected.contains(&process.place.agent)
            {
                row.unconnected += 1;
            }
            if !self.is_saturated(process) {
                continue;
            }
            row.workers += process.busy;
            for &key in &process.accepted {
                let Some(job) = self.jobs.get(key) else { continue };
                row.requests += 1;
                // Only a retry further up makes the two ids differ.
                row.retries += u32::from(job.attempt > 0 || job.trace != job.content);
                if let Some(&(started, callee)) = oldest.get(key) {
                    let (workers, total) = waits.entry(callee).or_default();
                    *workers += 1;
                    *total = total.saturating_add(at - started);
                }
            }
        }
        let most = waits.into_iter().max_by_key(|(_, waiting)| *waiting);
        row.blocked = most.map(|(on, (workers, total))| Blocked {
            on,
            workers,
            waited: total / u64::from(workers),
        });
        row
    }

    /// Notes the true cause if a node takes a replica that works for one that hangs.
    pub(super) fn note_failed_check(&mut self, record: Record, at: Instant) {
        let (Record::AgentFailed { agent, cause: Cause::Hang }
        | Record::AgentDegraded { agent, cause: Cause::Hang }) = record
        else {
            return;
        };
        let mut ids = self.agents[agent.index()].instances.iter();
        let Some(&id) = ids.find(|id| self.is_working(&self.instances[id.index()])) else { return };
        let process = &self.instances[id.index()];
        let health = self.server_on(process.place.node, process.place.service).when_checked();
        let restarts = matches!(record, Record::AgentFailed { .. });
        let failure = if !restarts && let Some(service) = self.missing_dependency(id) {
            CheckFailure::Dependency(service)
        } else if health == Health::Workers && self.is_saturated(process) {
            CheckFailure::Busy(process.accepted.len())
        } else {
            return;
        };
        self.recorder.symptoms.failed_checks.push(FailedCheck {
            at,
            replica: agent,
            restarts,
            failure,
        });
    }

    /// The dependency that keeps the readiness check of a process waiting, or has failed it.
    fn missing_dependency(&self, id: InstanceId) -> Option<ServiceId> {
        let is_awaited = |service| {
            self.calls.values().any(|call| {
                matches!(call.caller, Caller::Startup { instance, .. } if instance == id)
                    && call.service() == service
            })
        };
        let needs = &self.scenario.services[self.place(id).service.index()].readiness_needs;
        needs
            .iter()
            .copied()
            .find(|need| self.recorder.symptoms.missing.contains(&(id, *need)) || is_awaited(*need))
    }

    fn is_working(&self, process: &Instance) -> bool {
        process.ready() && !process.hangs() && self.works(process.place.node)
    }

    fn is_saturated(&self, process: &Instance) -> bool {
        process.busy >= self.scenario.services[process.place.service.index()].workers
            && self.is_working(process)
    }
}
