//! Groups the kinds of faults by what they do to requests.

use hms_machine::{Reason, listed};

listed! {
    /// Kinds of faults that act alike. Cached results store a class as its position in this list.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
    pub enum FaultClass {
        /// Hosts stop and boot again.
        HostCrash,
        /// A process ends once.
        ProcessCrash,
        /// Processes end again and again, also by poison requests.
        CrashLoop,
        /// A process stops responding.
        Hang,
        /// Hosts stand still.
        Pause,
        /// Hosts are cut off.
        Partition,
        /// Links lose, delay or damage messages.
        Network,
        /// Work or calls take longer.
        Slowdown,
        /// Clients send more requests.
        Surge,
        /// A service returns errors or is out of reach.
        Errors,
        /// Disks stall, fill up or fail.
        Disk,
        /// Memory or handles run out.
        Leak,
        /// Faults of clocks and of the stack itself.
        #[default]
        Other,
    }
}

impl FaultClass {
    /// Its name in plots and tables, such as "Host crashes".
    pub fn label(self) -> &'static str {
        match self {
            Self::HostCrash => "Host crashes",
            Self::ProcessCrash => "Process crashes",
            Self::CrashLoop => "Crash loops",
            Self::Hang => "Process hangs",
            Self::Pause => "Pauses",
            Self::Partition => "Partitions",
            Self::Network => "Network faults",
            Self::Slowdown => "Slowdowns",
            Self::Surge => "Load surges",
            Self::Errors => "Service errors",
            Self::Disk => "Disk faults",
            Self::Leak => "Leaks",
            Self::Other => "Other faults",
        }
    }

    /// Whether it stops replicas once, and does not affect their replacements.
    pub fn stops_replicas(self) -> bool {
        matches!(self, Self::HostCrash | Self::ProcessCrash | Self::Hang | Self::Pause)
    }

    /// Whether such a fault by itself makes requests fail for this reason.
    pub fn causes(self, reason: Reason) -> bool {
        use Reason::*;
        match reason {
            NotReady | Reset | Down | NoReplica => self.stops_replicas() || self == Self::CrashLoop,
            Hang => self == Self::Hang,
            Quarantine => self == Self::CrashLoop,
            Handles => self == Self::Leak,
            Network => matches!(self, Self::Partition | Self::Network),
            Error | Outage => matches!(self, Self::Errors | Self::Disk),
            Late | QueueFull | Bulkhead | ShedDeadline | ShedDelay | ShedPriority => {
                matches!(self, Self::Slowdown | Self::Surge)
            }
            // Callers react like this to failures of any kind.
            Dependency | Deadline | Breaker | Throttle | RateLimit | CallerBulkhead
            | Concurrency | Unstated | RetryBudget | RetryRules | Dimmed => false,
        }
    }
}
