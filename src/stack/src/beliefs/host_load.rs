//! How loaded hosts are. Each host judges itself by the requests that arrive there, and reports
//! that in its heartbeats. Recoveries use it so as not to make an overload worse.

use hms_machine::{AgentId, Directory, Duration, Instant, NodeId, ServiceId};

use crate::collections::VecMap;

/// Of the last 16 requests to an agent, so many found no free worker on a backlogged host, and no
/// free core on a saturated one.
const BACKLOGGED_LEAST: u32 = 12;
const SATURATED_LEAST: u32 = 8;
/// Light load counts only after this time, because a loaded host also has quiet moments.
const REPORT_HOLDS: Duration = Duration::from_secs(5);

/// The load of a host: the last of these that holds for any of its agents.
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
pub(crate) enum HostLoad {
    #[default]
    Light,
    /// Many requests wait for a core.
    Saturated,
    /// Most requests to an agent wait for a worker, and not because the CPU slows them.
    Backlogged,
}

/// The last 16 requests to an agent, the latest in the lowest bit.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LoadMeter {
    without_worker: u16,
    without_core: u16,
    /// Until when the latest one that had to wait counts.
    busy_until: Instant,
    /// Heartbeats report until then that the agent sheds requests.
    pub(crate) sheds_until: Instant,
}

impl LoadMeter {
    /// A request has arrived. If it has to wait, the host is busy `until` then.
    #[inline]
    pub(crate) fn observe(&mut self, has_free_worker: bool, cpu_load: f64, until: Instant) {
        self.without_worker = self.without_worker << 1 | u16::from(!has_free_worker);
        self.without_core = self.without_core << 1 | u16::from(cpu_load >= 1.0);
        if (self.without_worker | self.without_core) & 1 != 0 {
            self.busy_until = until;
        }
    }

    /// `has_slowdown`: the agent's requests take longer than usual.
    pub(crate) fn load(&self, has_slowdown: bool, now: Instant) -> HostLoad {
        if now >= self.busy_until {
            return HostLoad::Light;
        }
        let lacks_cores = self.without_core.count_ones() >= SATURATED_LEAST;
        let lacks_workers = self.without_worker.count_ones() >= BACKLOGGED_LEAST;
        if lacks_workers && !(lacks_cores && has_slowdown) {
            HostLoad::Backlogged
        } else if lacks_cores {
            HostLoad::Saturated
        } else {
            HostLoad::Light
        }
    }
}

/// What hosts have reported of their load.
#[derive(Clone, Debug, Default)]
pub(crate) struct HostLoads {
    /// The latest report of each host that was not lightly loaded, and when it came.
    loads: VecMap<NodeId, (HostLoad, Instant)>,
    /// When each service was last reported to shed requests.
    shed_at: VecMap<ServiceId, Instant>,
}

impl HostLoads {
    #[inline]
    pub(crate) fn record(&mut self, host: NodeId, load: HostLoad, now: Instant) {
        if load > HostLoad::Light {
            self.loads.insert(host, (load, now));
        }
    }

    #[inline]
    pub(crate) fn record_shedding(
        &mut self,
        agents: &[AgentId],
        directory: &Directory,
        now: Instant,
    ) {
        for place in agents.iter().filter_map(|agent| directory.agents.get(agent.index())) {
            self.shed_at.insert(place.service, now);
        }
    }

    /// The services that were reported `within` this time to shed requests.
    pub(crate) fn shedding(
        &self,
        within: Duration,
        now: Instant,
    ) -> impl Iterator<Item = ServiceId> {
        self.shed_at
            .iter()
            .filter(move |(_, at)| now.saturating_since(**at) < within)
            .map(|(service, _)| *service)
    }

    /// A host that sends no heartbeats to this one counts as lightly loaded.
    pub(crate) fn of(&self, host: NodeId, now: Instant) -> HostLoad {
        let report =
            self.loads.get(&host).filter(|(_, at)| now.saturating_since(*at) < REPORT_HOLDS);
        report.map_or(HostLoad::Light, |(load, _)| *load)
    }
}
