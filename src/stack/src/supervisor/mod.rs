//! Supervision of agents: a failed agent is restarted, restored from its state, moved, or isolated.
//!
//! `recovery` joins the policies for the replicas of one node, and `cluster` those of the leader.
//!
//! | module | decides |
//! |---|---|
//! | [`tree`] | which children of a supervisor start and stop when one of them ends, and when the supervisor itself gives up (OTP) |
//! | `groups` | which replicas share a tree |
//! | `lifecycle` | in which state one replica is, and when it is probed and stopped |
//! | `cost` | for how long waiting is cheaper than a recovery |
//! | `triage`, `usage` | when a fault of a running replica is worth a recovery |
//! | `hand_over` | for how long a moved replica keeps its old process, and whether it may stay |
//! | [`probes`] | when a replica is probed as in Kubernetes, and whether it is ready or has to be killed |
//! | [`deployment`] | when a pod that Kubernetes has deleted is stopped and killed |
//! | [`backoff`] | how long to wait before a restart |
//! | [`ladder`] | which recovery to try for a cause, and which after it |
//! | [`guard`], [`starts`] | whether a recovery may go on now, and which starts may |
//! | [`quarantine`], `crashes` | which requests are not admitted again, because they crash agents |
//! | [`placement`] | where an agent goes, and which nodes hold a copy of its state |
//! | [`state`] | when to checkpoint and ship state, and from what to restore it |
//! | [`leadership`] | which node decides for the cluster |

pub mod backoff;
pub(crate) mod cluster;
pub(crate) mod cost;
pub(crate) mod crashes;
pub mod deployment;
mod groups;
pub mod guard;
pub(crate) mod hand_over;
pub mod ladder;
pub mod leadership;
mod lifecycle;
pub mod placement;
pub mod probes;
pub mod quarantine;
pub(crate) mod recovery;
pub mod starts;
pub mod state;
pub mod tree;
mod triage;
mod usage;

use hms_machine::{Duration, ServiceId};

use self::backoff::BackoffRule;
use self::guard::GuardConfiguration;
use self::ladder::LadderConfiguration;
use self::placement::PlacementConfiguration;
use self::probes::ProbeConfiguration;
use self::state::StateConfiguration;
use self::tree::{Restart, Strategy};
use crate::overrides::Overrides;
use crate::tunables::{Conflict, hours, mins, ms, parameters, secs};

parameters! {
    /// Parameters of the restarting supervisor.
    pub struct SupervisorConfiguration("supervisor") {
        enabled: bool = switch(true),
            "Restarts replicas whose process has ended or does not respond; off: replicas are \
             started only when their node boots.";
        strategy: Strategy = choice(Strategy::NAMES, Strategy::OneForOne.name()),
            "Which siblings are restarted together with a failed replica: none, all, or those \
             that were started after it.";
        intensity: u32 = integer(0, 1_000_000, 5),
            "Number of restarts within `period` after which a supervisor gives up and another \
             recovery action is chosen. Fewer: stronger actions sooner.";
        period: Duration = duration(ms(1), hours(1), secs(30)),
            "Time over which restarts are counted for `intensity`. Longer: finds slower crash \
             loops too.";
        restart: Restart = choice(Restart::NAMES, Restart::Permanent.name()),
            "After which ends a replica is restarted: all, only abnormal ones, or none.";
        shutdown: Duration = duration(ms(1), hours(1), secs(5)),
            "A replica that was told to stop is killed after this time.";
        drain: bool = switch(true),
            "A replica that hangs or has errors is stopped only when callers have left it, and \
             its requests get half of their remaining time; off: it is killed at once.";
        replace_hung: bool = switch(true),
            "A replica that hangs is kept for `start_patience` times its start-up time. If that is \
             over a second longer than `placement.patience`, a replacement starts on a spare host \
             meanwhile. Off: it is restarted at once, so a short hang costs a whole start.";
        backoff: Duration = duration(ms(1), mins(1), ms(100)),
            "Backoff before the first restart of a replica. Longer: slower recovery, less load on \
             the services that the replica needs.";
        first_restart_at_once: bool = switch(false),
            "The first restart after a clean run has no backoff, and `backoff` applies from the \
             second on (Kubernetes).";
        backoff_factor: f64 = real(1.0, 10.0, 2.0),
            "Factor by which the backoff grows with each restart.";
        backoff_max: Duration = duration(ms(1), hours(1), secs(10)),
            "Longest backoff before a restart, without jitter.";
        jitter: f64 = real(0.0, 1.0, 0.2),
            "Each backoff is lengthened at random by up to this share, so that replicas that \
             failed together do not start together.";
        clean_run: Duration = duration(ms(100), hours(1), secs(30)),
            "After a replica has run for this long, its next restart has the shortest backoff \
             again.";
        verify: bool = switch(true),
            "Checks replicas itself: it limits the time of a start, verifies each recovery by \
             work, and sends liveness probes (`probe_every`); off: it only acts on processes \
             that have ended, and on what `checks` or `probes` find.";
        start_timeout: Option<Duration> = duration(ms(0), hours(24), ms(0)),
            "A replica that is not ready this long after its start is stopped and started again. \
             0: unset; the limit follows the measured start-up time and `start_patience`, and is \
             at least a minute.";
        verify_timeout: Duration = duration(ms(10), hours(1), secs(3)),
            "A recovery has failed if the replica's work still fails this long after it is ready. \
             Work that usually takes longer is waited for.";
        start_patience: f64 = real(0.0, 10.0, 0.5),
            "A fault that may pass is waited out for this share of what a recovery costs: the \
             measured start-up time and the work in progress. 0: a short fault costs a long start.";
        disk_patience: Duration = duration(ms(0), hours(1), secs(3)),
            "Least time for which a disk has to be slow or failing before its replicas are moved. \
             Longer: fewer needless moves, later recoveries.";
        verify_successes: u32 = integer(1, 1000, 3),
            "Number of successful requests that prove a recovery; one successful work probe \
             proves it as well. More: fewer recoveries that are taken for successful by mistake.";
        probe_every: Duration = duration(ms(10), hours(1), ms(250)),
            "Time between two liveness probes of a replica. Shorter: replicas that hang are found \
             sooner, more CPU time.";
        probe_failures: u32 = integer(1, 20, 3),
            "Number of unanswered probes in a row after which a replica counts as hung. Fewer: \
             faster detection, more needless restarts.";
        leak_share: f64 = real(0.0, 1.0, 0.8),
            "A replica that leaks memory or handles is restarted once it uses this share of them, \
             or up to a quarter less, so that replicas take turns, unless the leak has stopped. \
             Memory counts from its base. Lower: more reserve, more restarts.";
        leader_stable: Duration = duration(ms(1), mins(10), ms(500)),
            "Time for which a node must have been the lowest working one before it acts as the \
             leader. Shorter: faster moves, more often two leaders.";
        leader_votes: bool = switch(true),
            "A leader decides only while more than half of the hosts follow it, or the half with \
             the first host; off: both sides of a partition decide.";
    }
}

impl SupervisorConfiguration {
    /// How backoffs between restarts grow.
    pub fn backoff_rule(&self) -> BackoffRule {
        BackoffRule {
            first: self.backoff,
            first_at_once: self.first_restart_at_once,
            factor: self.backoff_factor,
            max: self.backoff_max,
            jitter: self.jitter,
            clean_run: self.clean_run,
        }
    }

    /// How long a process may leave a liveness probe unanswered before it counts as hung.
    pub fn liveness_timeout(&self) -> Duration {
        self.probe_every.saturating_mul(self.probe_failures.into())
    }

    /// Parameters that do not go together.
    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        if self.backoff_max < self.backoff {
            conflicts.push(Conflict {
                names: ["supervisor.backoff_max", "supervisor.backoff"],
                message: format!(
                    "supervisor.backoff_max ({}) must be at least supervisor.backoff ({})",
                    self.backoff_max, self.backoff
                ),
            });
        }
        conflicts
    }
}

/// The parameters that recoveries and moves depend on.
#[derive(Clone, Copy)]
pub(crate) struct Supervision<'a> {
    pub(crate) supervisor: &'a SupervisorConfiguration,
    pub(crate) probes: &'a ProbeConfiguration,
    pub(crate) deployment: &'a deployment::DeploymentConfiguration,
    pub(crate) ladder: &'a LadderConfiguration,
    pub(crate) guard: &'a GuardConfiguration,
    pub(crate) placement: &'a PlacementConfiguration,
    pub(crate) state: &'a StateConfiguration,
    pub(crate) overrides: &'a Overrides,
    /// The script that chooses recoveries.
    pub(crate) script: Option<&'a hms_script::Script>,
    /// `health.heartbeat`.
    pub(crate) heartbeat: Duration,
    /// `checks.latency_ratio`.
    pub(crate) latency_ratio: f64,
    /// `checks.exhaustion_share`.
    pub(crate) exhaustion_share: f64,
    /// Whether some hangs are waited out for longer, so that the optimizer learns their length.
    pub(crate) explores: bool,
}

impl Supervision<'_> {
    /// Supervision for the replicas of one service.
    pub(crate) fn supervisor_of(&self, service: ServiceId) -> SupervisorConfiguration {
        self.overrides.for_service(service, *self.supervisor, SupervisorConfiguration::walk)
    }

    /// Probes for the replicas of one service.
    pub(crate) fn probes_of(&self, service: ServiceId) -> ProbeConfiguration {
        self.overrides.for_service(service, *self.probes, ProbeConfiguration::walk)
    }

    /// How the pods of one service end.
    pub(crate) fn deployment_of(&self, service: ServiceId) -> deployment::DeploymentConfiguration {
        self.overrides.for_service(
            service,
            *self.deployment,
            deployment::DeploymentConfiguration::walk,
        )
    }

    /// Whether a leader moves replicas.
    fn moves(&self) -> bool {
        self.placement.enabled && self.supervisor.enabled
    }

    /// Whether a process may run on while its replacement starts. Only state replicas can fence a
    /// stateful one off.
    pub(crate) fn hands_over(&self, is_stateful: bool) -> bool {
        self.placement.hand_over && (!is_stateful || self.state.replicates())
    }

    /// The time in which callers learn from a heartbeat that a replica is ready, or is not.
    pub(crate) fn notice(&self) -> Duration {
        self.heartbeat.mul_f64(1.5)
    }
}
