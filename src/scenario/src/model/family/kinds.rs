//! The kinds of episode, and their words.

use hms_machine::listed;

use super::grid::Part;

listed! {
    /// What happens in an episode.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum EpisodeKind {
        /// A replica is down.
        Down = "down",
        /// A replica hangs.
        Hang = "hang",
        /// A replica fails requests, and passes its probes.
        Gray = "gray",
        /// A replica is slow.
        SlowReplica = "slow_replica",
        /// All replicas of a service are slow.
        SlowService = "slow_service",
        /// Some calls to a service fail.
        Errors = "errors",
        /// Some calls to a service are delayed for as long as users wait.
        Stuck = "stuck",
        /// All loads rise.
        Surge = "surge",
        /// Two of the others overlap.
        Pair = "pair",
        /// A service is updated to a good version.
        Release = "release",
        /// A replica stalls, for less time than users wait.
        Stall = "stall",
        /// All replicas of a service do, also those of a database.
        ServiceStall = "service_stall",
        /// A replica crashes, and is slow to start.
        SlowStart = "slow_start",
        /// A service responds late to health checks.
        SlowCheck = "slow_check",
        /// A replica fails all requests at once, and so looks idle to a balancer.
        FailFast = "fail_fast",
        /// The hosts of one or two replicas are drained.
        Drain = "drain",
        /// All replicas of a service are down, or a dependency refuses all connections.
        Outage = "outage",
        /// All calls to a service or dependency fail at once.
        BrokenService = "broken_service",
        /// All replicas of a service or dependency hang.
        ServiceHang = "service_hang",
        /// One route fails at once at all replicas, as after a bad migration.
        BrokenRoute = "broken_route",
        /// 20 to 80 % of the calls to one route fail.
        FlakyRoute = "flaky_route",
        /// One route is late by 2 to 10 % of the time that users wait.
        SlowRoute = "slow_route",
        /// One route does not respond while users wait.
        StuckRoute = "stuck_route",
        /// A host or zone crashes, and boots again.
        HostDown = "host_down",
        /// A host or zone loses 2 to 20 % of its packets.
        LossyHost = "lossy_host",
        /// The cores of a host or zone run at 10 to 50 % of their speed.
        SlowHost = "slow_host",
        /// A host or zone pauses, and loses nothing.
        HostPause = "host_pause",
        /// A replica fails all requests at once, with a status that is not retried.
        Rejects = "rejects",
        /// All loads rise to just above the capacity of the case.
        Overload = "overload",
    }
}

impl EpisodeKind {
    /// The faults that pass by themselves, so that the right action is to wait.
    pub const PASSING: [EpisodeKind; 4] =
        [Self::Stall, Self::ServiceStall, Self::SlowStart, Self::SlowCheck];

    /// Whether an empty `[episodes]` has it. Further ones would change what the seeds of existing
    /// files draw.
    pub fn is_default(self) -> bool {
        self <= Self::Pair
    }

    /// Whether it is assumed to be too rare to count towards a gain. An import gives such a kind no
    /// rate, but a change is still judged under it.
    pub fn is_rare(self) -> bool {
        self >= Self::Outage
    }

    /// Whether it strikes one service, and not hosts or the whole system.
    pub fn has_service(self) -> bool {
        !self.is_of_loads() && self != Self::Pair && self.part() != Some(Part::Host)
    }

    /// Whether it raises all loads.
    pub fn is_of_loads(self) -> bool {
        matches!(self, Self::Surge | Self::Overload)
    }

    /// Its heading in a table: two words.
    pub const fn title(self) -> &'static str {
        match self {
            Self::Down => "replica down",
            Self::Hang => "replica hangs",
            Self::Gray => "replica fails",
            Self::SlowReplica => "replica slow",
            Self::SlowService => "all slow",
            Self::Errors => "calls fail",
            Self::Stuck => "calls stuck",
            Self::Surge => "load surge",
            Self::Pair => "two faults",
            Self::Release => "new version",
            Self::Stall => "replica stalls",
            Self::ServiceStall => "all stall",
            Self::SlowStart => "slow start",
            Self::SlowCheck => "slow checks",
            Self::FailFast => "fails fast",
            Self::Drain => "node drain",
            Self::Outage => "all down",
            Self::BrokenService => "all fail",
            Self::ServiceHang => "all hang",
            Self::BrokenRoute => "route broken",
            Self::FlakyRoute => "route flaky",
            Self::SlowRoute => "route slow",
            Self::StuckRoute => "route stuck",
            Self::HostDown => "host down",
            Self::LossyHost => "host lossy",
            Self::SlowHost => "host slow",
            Self::HostPause => "host pauses",
            Self::Rejects => "replica rejects",
            Self::Overload => "over capacity",
        }
    }

    /// What happens, as a clause.
    pub const fn clause(self) -> &'static str {
        match self {
            Self::Down => "a replica is down",
            Self::Hang => "a replica hangs",
            Self::Gray => "a replica returns errors",
            Self::SlowReplica => "a replica is slow",
            Self::SlowService => "a service is slow",
            Self::Errors => "some calls fail",
            Self::Stuck => "some calls get stuck",
            Self::Surge => "the load surges",
            Self::Pair => "two faults overlap",
            Self::Release => "a service is updated",
            Self::Stall => "a replica stalls",
            Self::ServiceStall => "a service stalls",
            Self::SlowStart => "a start is slow",
            Self::SlowCheck => "health checks are slow",
            Self::FailFast => "a replica fails at once",
            Self::Drain => "nodes are drained",
            Self::Outage => "a service is down",
            Self::BrokenService => "all calls fail",
            Self::ServiceHang => "a service hangs",
            Self::BrokenRoute => "a route is broken",
            Self::FlakyRoute => "a route fails by chance",
            Self::SlowRoute => "a route is slow",
            Self::StuckRoute => "a route does not respond",
            Self::HostDown => "a host or zone is down",
            Self::LossyHost => "a host or zone loses packets",
            Self::SlowHost => "a host or zone is slow",
            Self::HostPause => "a host or zone pauses",
            Self::Rejects => "a replica returns a status that is not retried",
            Self::Overload => "the load is just above the capacity",
        }
    }

    /// The same with `_` for the name of the service.
    pub const fn clause_at_service(self) -> &'static str {
        match self {
            Self::Down => "a replica of _ is down",
            Self::Hang => "a replica of _ hangs",
            Self::Gray => "a replica of _ returns errors",
            Self::SlowReplica => "a replica of _ is slow",
            Self::SlowService => "_ is slow",
            Self::Errors => "some calls to _ fail",
            Self::Stuck => "some calls to _ get stuck",
            Self::Surge => "the load surges",
            Self::Pair => "two faults overlap",
            Self::Release => "_ gets a new version",
            Self::Stall => "a replica of _ stalls briefly",
            Self::ServiceStall => "_ stalls briefly",
            Self::SlowStart => "a replica of _ is slow to start",
            Self::SlowCheck => "the health checks of _ are slow",
            Self::FailFast => "a replica of _ fails at once",
            Self::Drain => "nodes of _ are drained",
            Self::Outage => "_ is down",
            Self::BrokenService => "all calls to _ fail",
            Self::ServiceHang => "all replicas of _ hang",
            Self::BrokenRoute => "one route of _ is broken",
            Self::FlakyRoute => "one route of _ fails by chance",
            Self::SlowRoute => "one route of _ is slow",
            Self::StuckRoute => "one route of _ does not respond",
            Self::HostDown => "a host or zone is down",
            Self::LossyHost => "a host or zone loses packets",
            Self::SlowHost => "a host or zone is slow",
            Self::HostPause => "a host or zone pauses",
            Self::Rejects => "a replica of _ returns a status that is not retried",
            Self::Overload => "the load is just above the capacity",
        }
    }
}
