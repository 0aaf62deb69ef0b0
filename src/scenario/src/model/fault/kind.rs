//! The kinds of fault, and all that is known of them before a run.
//!
//! `CONTRIBUTING.md` has the steps to add one.

use hms_machine::{Bytes, Distribution, Duration, Ratio, StackFault, format};

use super::{Aftermath, Condition, FaultClass, FaultFacts, FaultScope, PartitionShape, Strength};
use crate::model::push::{ChangeFault, Push};

/// What happens. A node fault affects hosts, an agent fault processes, a link fault messages.
#[derive(Clone, Debug, PartialEq)]
pub enum FaultKind {
    /// The host stops; volatile state and effects in flight are gone; it boots again after the
    /// duration.
    Crash {
        /// The disk's content is gone as well.
        disk_lost: bool,
    },
    /// The process of an agent ends at once.
    AgentCrash,
    /// The process of a replica is killed, and none gets through its start before the fault ends.
    /// Then it starts by itself.
    ReplicaDown,
    /// The agent dies again shortly after each start while the fault lasts: a crash loop.
    CrashLoop {
        /// From start to the next end, ns.
        after: Distribution,
    },
    /// Stop-the-world of the host: nothing runs, nothing is lost.
    Pause,
    /// The host gets no new pods, and Kubernetes evicts those that it has.
    Drain,
    /// The agent's process is stuck: it takes requests and responds to none, and its liveness probe
    /// fails.
    Hang,
    /// Cores run at this share of their speed, above 0.
    SlowCpu {
        /// Share of the speed that is left.
        speed: Ratio,
    },
    /// Disk operations take this many times as long, at least 1.
    SlowDisk {
        /// Multiplier.
        factor: f64,
    },
    /// Messages of the host take this much longer, both ways, ns.
    SlowNic {
        /// Additional delay.
        delay: Distribution,
    },
    /// Messages on the target's links are impaired.
    Link(LinkFault),
    /// Sets of links are cut.
    Partition(PartitionShape),
    /// The clock jumps; forward if `forward`.
    ClockStep {
        /// Size of the jump.
        by: Duration,
        /// Direction.
        forward: bool,
    },
    /// The clock runs fast (positive) or slow while the fault lasts.
    ClockDrift {
        /// Parts per million.
        ppm: f64,
    },
    /// The clock jumps forth and back while the fault lasts.
    ClockStrobe {
        /// Size of the jump.
        by: Duration,
        /// Between jumps.
        every: Duration,
    },
    /// The disk misbehaves.
    Disk(DiskFailure),
    /// Memory of the agent grows while the fault lasts (a leak; the out-of-memory kill follows by
    /// itself).
    MemoryLeak {
        /// Bytes per second.
        rate: Bytes,
    },
    /// File handles of the agent leak; at the limit it refuses every request.
    HandleLeak {
        /// Handles per second; an agent has 1024.
        rate: f64,
    },
    /// Requests of the load arrive at this multiple of their rate: a spike.
    Surge {
        /// Multiplier, 0 or more.
        factor: f64,
    },
    /// That many additional requests at once: a thundering herd.
    Herd {
        /// Requests.
        requests: u32,
    },
    /// Work and wait per request are this multiple, for a share of the replicas: a cache flush, or
    /// a deployment with a regression.
    Regression {
        /// Multiplier of work and wait, at least 1.
        factor: f64,
        /// Share of requests that fail.
        errors: Ratio,
        /// Share of the service's replicas that have the new version.
        replicas: Ratio,
    },
    /// A share of the load's requests kill the process that works on them.
    Poison {
        /// Share of requests.
        share: Ratio,
    },
    /// A push of configuration, or a fault of its store.
    Change(ChangeFault),
    /// A part of the stack on a host fails.
    Stack(StackFault),
    /// Gray failure: probes pass, a share of the work fails.
    Gray {
        /// Share of requests that return an error.
        errors: Ratio,
    },
    /// The service cannot be resolved or reached by a share of its callers, as in an outage of DNS
    /// or of a third party.
    Outage {
        /// Share of calls that fail at once.
        severity: Ratio,
    },
    /// Calls are held back in front of the replicas.
    Delay {
        /// Drawn for each call, ns.
        delay: Distribution,
        /// Share of calls that are delayed.
        share: Ratio,
        /// Index of the only operation that is affected.
        operation: Option<usize>,
    },
    /// Calls get an error in front of the replicas.
    Errors {
        /// Share of calls that fail.
        share: Ratio,
        /// Index of the only operation that is affected.
        operation: Option<usize>,
        /// Whether the status blames the server. Callers' stacks take any other for a success.
        retryable: bool,
    },
    /// Processes that start meanwhile take longer.
    SlowStart {
        /// Their least start-up time.
        startup: Duration,
    },
    /// Probes and health checks get their response late.
    SlowCheck {
        /// By how much.
        delay: Duration,
    },
}

/// The impairment of messages on a set of links.
#[derive(Clone, Debug, PartialEq)]
pub enum LinkFault {
    /// Additional one-way delay, ns.
    Latency {
        /// Drawn for each message.
        delay: Distribution,
    },
    /// Share lost.
    Loss {
        /// Probability.
        share: Ratio,
    },
    /// Share that arrives twice.
    Duplicate {
        /// Probability.
        share: Ratio,
    },
    /// Share held back.
    Reorder {
        /// Probability.
        share: Ratio,
        /// Additional delay, ns.
        hold: Distribution,
    },
    /// Share damaged.
    Corrupt {
        /// Probability.
        share: Ratio,
    },
    /// Nothing is lost, nothing passes until the fault ends.
    Clog,
    /// Bandwidth is limited to this many bytes per second.
    Throttle {
        /// Bytes per second.
        bandwidth: u64,
    },
}

/// How a disk fails.
#[derive(Clone, Debug, PartialEq)]
pub enum DiskFailure {
    /// Operations do not complete while the fault lasts.
    Stall,
    /// Writes fail for lack of space.
    Full,
    /// A share of operations fails.
    Errors {
        /// Probability.
        share: Ratio,
    },
    /// That many bits of stored data flip.
    BitFlips {
        /// Number of bits.
        bits: u32,
    },
    /// A share of writes lands in the wrong place: acknowledged, but the entry is damaged when
    /// read.
    Misdirected {
        /// Probability.
        share: Ratio,
    },
}

impl FaultKind {
    /// The table of kinds: one row for each.
    pub fn facts(&self) -> FaultFacts {
        use Aftermath::*;
        use Condition::*;
        use FaultClass::*;
        use FaultScope::{Agent, Host, Links, Load, Replicas, Service};
        use Strength::*;

        let row = FaultFacts::new;
        match self {
            Self::Crash { .. } => row("crash", Host, HostCrash, Whole)
                .failure()
                .curable()
                .condition(Halted)
                .verb("was down"),
            Self::AgentCrash => row("agent_crash", Agent, ProcessCrash, Whole)
                .instantaneous()
                .failure()
                .curable()
                .verb("crashed"),
            Self::ReplicaDown => row("replica_down", Agent, ProcessCrash, Whole)
                .failure()
                .condition(Halted)
                .verb("was down"),
            Self::CrashLoop { .. } => {
                row("crash_loop", Agent, CrashLoop, Whole).failure().condition(Degraded)
            }
            Self::Pause => row("pause", Host, Pause, Whole)
                .failure()
                .curable()
                .condition(Halted)
                .verb("was paused"),
            // A drain is planned, so there is nothing to detect.
            Self::Drain => row("drain", Host, Other, Whole).no_incident().verb("was drained"),
            Self::Hang => {
                row("hang", Agent, Hang, Whole).failure().curable().condition(Stuck).verb("hung")
            }
            Self::SlowCpu { .. } => {
                row("slow_cpu", Host, Slowdown, Factor).curable().condition(Slow).verb("was slow")
            }
            Self::SlowDisk { .. } => {
                row("slow_disk", Host, Slowdown, Factor).curable().condition(Slow)
            }
            Self::SlowNic { .. } => {
                row("slow_nic", Host, Network, Share).curable().condition(Slow).verb("was slow")
            }
            Self::Link(LinkFault::Latency { .. }) => {
                row("latency", Links, Network, Share).condition(Slow)
            }
            Self::Link(LinkFault::Loss { .. }) => {
                row("loss", Links, Network, Share).condition(Degraded)
            }
            Self::Link(LinkFault::Duplicate { .. }) => {
                row("duplicate", Links, Network, Share).condition(Degraded)
            }
            Self::Link(LinkFault::Reorder { .. }) => {
                row("reorder", Links, Network, Share).condition(Degraded)
            }
            Self::Link(LinkFault::Corrupt { .. }) => {
                row("corrupt", Links, Network, Share).condition(Degraded)
            }
            Self::Link(LinkFault::Clog) => {
                row("clog", Links, Network, Whole).failure().condition(CutOff)
            }
            Self::Link(LinkFault::Throttle { .. }) => {
                row("throttle", Links, Network, Share).condition(Slow)
            }
            Self::Partition(_) => row("partition", FaultScope::Partition, Partition, Whole)
                .failure()
                .curable()
                .condition(CutOff),
            Self::ClockStep { .. } => {
                row("clock_step", Host, Other, Share).instantaneous().aftermath(WrongClock)
            }
            Self::ClockDrift { .. } => {
                row("clock_drift", Host, Other, Share).aftermath(WrongClock).condition(Degraded)
            }
            Self::ClockStrobe { .. } => row("clock_strobe", Host, Other, Share).condition(Degraded),
            Self::Disk(DiskFailure::Stall) => {
                row("disk_stall", Host, Disk, Whole).failure().curable().condition(Degraded)
            }
            Self::Disk(DiskFailure::Full) => {
                row("disk_full", Host, Disk, Whole).failure().curable().condition(Degraded)
            }
            Self::Disk(DiskFailure::Errors { .. }) => {
                row("disk_errors", Host, Disk, Share).failure().curable().condition(Degraded)
            }
            Self::Disk(DiskFailure::BitFlips { .. }) => row("bit_flips", Host, Disk, Share)
                .instantaneous()
                .curable()
                .aftermath(CorruptState),
            Self::Disk(DiskFailure::Misdirected { .. }) => {
                row("misdirected", Host, Disk, Share).curable().condition(Degraded)
            }
            Self::MemoryLeak { .. } => {
                row("memory_leak", Agent, Leak, Share).curable().condition(Degraded)
            }
            Self::HandleLeak { .. } => {
                row("handle_leak", Agent, Leak, Share).curable().condition(Degraded)
            }
            Self::Surge { factor } => {
                let surge = row("surge", Load, Surge, Share);
                if *factor > 1.0 { surge.condition(Overloaded) } else { surge }
            }
            Self::Herd { .. } => row("herd", Load, Surge, Share).instantaneous().aftermath(Backlog),
            Self::Regression { factor, .. } => {
                let regression = row("regression", Replicas, Slowdown, Factor);
                if *factor > 1.0 {
                    regression.condition(Slow).verb("was slow")
                } else {
                    regression.condition(Degraded)
                }
            }
            Self::Poison { .. } => row("poison", Load, CrashLoop, Share).failure(),
            // The checker of changes judges these two.
            Self::Change(push @ ChangeFault::Push(_)) => {
                row(push.name(), Host, Other, Whole).instantaneous().no_incident()
            }
            Self::Change(cut @ ChangeFault::StoreCutOff) => {
                row(cut.name(), Host, Other, Whole).no_incident()
            }
            Self::Stack(fault) => row(fault.name(), Host, Other, Whole).condition(Degraded),
            Self::Gray { .. } => {
                row("gray", Agent, Errors, Share).condition(Degraded).verb("returned errors")
            }
            Self::Outage { .. } => {
                row("outage", Service, Errors, Share).condition(CutOff).verb("was unreachable")
            }
            Self::Delay { .. } => {
                row("delay", Replicas, Slowdown, Share).condition(Slow).verb("was slow")
            }
            Self::Errors { .. } => {
                row("errors", Replicas, Errors, Share).condition(Degraded).verb("returned errors")
            }
            // It only lengthens the incident that causes a start.
            Self::SlowStart { .. } => row("slow_start", Replicas, Other, Whole)
                .no_incident()
                .condition(Slow)
                .verb("was slow to start"),
            Self::SlowCheck { .. } => row("slow_check", Replicas, Other, Whole)
                .condition(Slow)
                .verb("responded late to health checks"),
        }
    }

    /// The kind and its parameters in a few words, for a printed schedule.
    pub fn description(&self) -> String {
        match self {
            Self::Crash { disk_lost: false } => "crash".to_owned(),
            Self::Crash { disk_lost: true } => "crash, disk lost".to_owned(),
            Self::AgentCrash => "agent crash".to_owned(),
            Self::ReplicaDown => "replica down".to_owned(),
            Self::CrashLoop { .. } => "crash loop".to_owned(),
            Self::Pause => "pause".to_owned(),
            Self::Drain => "drain".to_owned(),
            Self::Hang => "hang".to_owned(),
            Self::SlowCpu { speed } => format!("cpu at {} of its speed", percent(speed.get())),
            Self::SlowDisk { factor } => format!("disk {factor:.2} times as slow"),
            Self::SlowNic { .. } => "slow network card".to_owned(),
            Self::Link(link) => describe_link(link),
            Self::Partition(_) => "partition".to_owned(),
            Self::ClockStep { by, forward } => {
                format!("clock {} {by}", if *forward { "forward" } else { "back" })
            }
            Self::ClockDrift { ppm } => format!("clock drifts {ppm:.1} ppm"),
            Self::ClockStrobe { by, every } => format!("clock strobes {by} every {every}"),
            Self::Stack(fault) => fault.name().replace('_', " "),
            Self::Disk(failure) => describe_disk(failure),
            Self::MemoryLeak { rate } => format!("memory leak {rate}/s"),
            Self::HandleLeak { rate } => format!("handle leak {rate:.1}/s"),
            Self::Surge { factor } => format!("surge, {factor:.2} times the rate"),
            Self::Herd { requests } => format!("herd of {requests} requests"),
            Self::Regression { factor, errors, replicas } => {
                format!(
                    "regression {factor:.2}, {} errors, {} of replicas",
                    percent(errors.get()),
                    percent(replicas.get())
                )
            }
            Self::Change(change) => match self.push().and_then(|push| push.flaw) {
                Some(flaw) => format!("push, {}", flaw.name()),
                None => change.name().to_owned(),
            },
            Self::Poison { share } => format!("poison {}", percent(share.get())),
            Self::SlowStart { startup } => format!("starts take {startup}"),
            Self::SlowCheck { delay } => format!("checks {delay} late"),
            Self::Delay { share, .. } => format!("delay for {} of calls", percent(share.get())),
            Self::Errors { share, retryable, .. } => {
                let what = if *retryable { "errors" } else { "status 4xx" };
                format!("{what} for {} of calls", percent(share.get()))
            }
            Self::Gray { errors } => format!("gray, {} errors", percent(errors.get())),
            Self::Outage { severity } => format!("outage for {}", percent(severity.get())),
        }
    }

    /// The kind at this share of its full effect. The *loss* is scaled: at severity 0.5, a factor
    /// of 5 becomes 3, and a speed of 0.2 becomes 0.6. Kinds that either happen or do not, such as
    /// a crash, are returned as they are.
    pub fn scaled(&self, severity: Ratio) -> FaultKind {
        let part = severity.get();
        let share =
            |full: Ratio| Ratio::new(full.get() * part).expect("a product of shares is a share");
        let excess = |full: f64| 1.0 + (full - 1.0) * part;
        match self {
            Self::Crash { .. }
            | Self::AgentCrash
            | Self::ReplicaDown
            | Self::Change(_)
            | Self::CrashLoop { .. }
            | Self::Pause
            | Self::Drain
            | Self::Stack(_)
            | Self::Hang
            | Self::SlowStart { .. }
            | Self::SlowCheck { .. }
            | Self::Partition(_) => self.clone(),
            Self::SlowCpu { speed } => {
                let lost = (1.0 - speed.get()) * part;
                Self::SlowCpu { speed: Ratio::new(1.0 - lost).expect("less is lost than there is") }
            }
            Self::SlowDisk { factor } => Self::SlowDisk { factor: excess(*factor) },
            Self::SlowNic { delay } => Self::SlowNic { delay: shorter(delay, severity) },
            Self::Link(link) => Self::Link(match link {
                LinkFault::Latency { delay } => {
                    LinkFault::Latency { delay: shorter(delay, severity) }
                }
                LinkFault::Loss { share: full } => LinkFault::Loss { share: share(*full) },
                LinkFault::Duplicate { share: full } => {
                    LinkFault::Duplicate { share: share(*full) }
                }
                LinkFault::Reorder { share: full, hold } => {
                    LinkFault::Reorder { share: share(*full), hold: hold.clone() }
                }
                LinkFault::Corrupt { share: full } => LinkFault::Corrupt { share: share(*full) },
                LinkFault::Clog => LinkFault::Clog,
                // Half the severity is twice the bandwidth; a severity of 0 is no limit.
                LinkFault::Throttle { bandwidth } => {
                    LinkFault::Throttle { bandwidth: (*bandwidth as f64 / part) as u64 }
                }
            }),
            Self::ClockStep { by, forward } => {
                Self::ClockStep { by: by.mul_f64(part), forward: *forward }
            }
            Self::ClockDrift { ppm } => Self::ClockDrift { ppm: ppm * part },
            Self::ClockStrobe { by, every } => {
                Self::ClockStrobe { by: by.mul_f64(part), every: *every }
            }
            Self::Disk(failure) => Self::Disk(match failure {
                DiskFailure::Stall => DiskFailure::Stall,
                DiskFailure::Full => DiskFailure::Full,
                DiskFailure::Errors { share: full } => DiskFailure::Errors { share: share(*full) },
                DiskFailure::BitFlips { bits } => {
                    DiskFailure::BitFlips { bits: libm::ceil(f64::from(*bits) * part) as u32 }
                }
                DiskFailure::Misdirected { share: full } => {
                    DiskFailure::Misdirected { share: share(*full) }
                }
            }),
            Self::MemoryLeak { rate } => {
                Self::MemoryLeak { rate: Bytes((rate.0 as f64 * part) as u64) }
            }
            Self::HandleLeak { rate } => Self::HandleLeak { rate: rate * part },
            Self::Surge { factor } => Self::Surge { factor: excess(*factor) },
            Self::Herd { requests } => {
                Self::Herd { requests: libm::ceil(f64::from(*requests) * part) as u32 }
            }
            Self::Regression { factor, errors, replicas } => Self::Regression {
                factor: excess(*factor),
                errors: share(*errors),
                replicas: *replicas,
            },
            Self::Poison { share: full } => Self::Poison { share: share(*full) },
            Self::Delay { delay, share, operation } => Self::Delay {
                delay: shorter(delay, severity),
                share: *share,
                operation: *operation,
            },
            Self::Errors { share: full, operation, retryable } => {
                Self::Errors { share: share(*full), operation: *operation, retryable: *retryable }
            }
            Self::Gray { errors } => Self::Gray { errors: share(*errors) },
            Self::Outage { severity: full } => Self::Outage { severity: share(*full) },
        }
    }

    /// The kind with this factor of time in place of its own.
    ///
    /// # Panics
    /// Unless its strength is a [`Strength::Factor`].
    pub fn slowed(&self, factor: f64) -> FaultKind {
        match self {
            Self::SlowDisk { .. } => Self::SlowDisk { factor },
            Self::SlowCpu { .. } => {
                Self::SlowCpu { speed: Ratio::new(1.0 / factor).expect("factors are 1 or more") }
            }
            Self::Regression { errors, replicas, .. } => {
                Self::Regression { factor, errors: *errors, replicas: *replicas }
            }
            _ => panic!("{self:?} has no factor of time"),
        }
    }

    /// The push that it is, if it is one.
    pub fn push(&self) -> Option<&Push> {
        if let Self::Change(ChangeFault::Push(push)) = self { Some(push) } else { None }
    }

    /// Whether it acts in an instant, so that its duration means nothing.
    pub fn is_instantaneous(&self) -> bool {
        self.facts().is_instantaneous
    }

    /// The measure of its strength.
    pub fn strength(&self) -> Strength {
        self.facts().strength
    }
}

fn describe_link(link: &LinkFault) -> String {
    match link {
        LinkFault::Latency { .. } => "latency".to_owned(),
        LinkFault::Loss { share } => format!("loss {}", percent(share.get())),
        LinkFault::Duplicate { share } => format!("duplication {}", percent(share.get())),
        LinkFault::Reorder { share, .. } => format!("reordering {}", percent(share.get())),
        LinkFault::Corrupt { share } => format!("corruption {}", percent(share.get())),
        LinkFault::Clog => "clogged links".to_owned(),
        LinkFault::Throttle { bandwidth } => format!("throttled to {bandwidth} B/s"),
    }
}

fn describe_disk(failure: &DiskFailure) -> String {
    match failure {
        DiskFailure::Stall => "disk stalls".to_owned(),
        DiskFailure::Full => "disk full".to_owned(),
        DiskFailure::Errors { share } => format!("disk errors {}", percent(share.get())),
        DiskFailure::BitFlips { bits } => format!("{bits} bit flips"),
        DiskFailure::Misdirected { share } => {
            format!("misdirected writes {}", percent(share.get()))
        }
    }
}

fn percent(share: f64) -> String {
    format::percent(share, 1)
}

fn shorter(delay: &Distribution, severity: Ratio) -> Distribution {
    if severity.is_zero() {
        return Distribution::ZERO;
    }
    delay.scaled(severity.get()).expect("times are finite, and no longer than they were")
}
