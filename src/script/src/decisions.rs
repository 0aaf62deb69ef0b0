//! The decisions, and what a script sees for those of detector, supervisor and balancer.

use hms_machine::{AgentId, Cause, Duration, Instant, NodeId, Rung, listed};

listed! {
    /// What a script can decide in place of the stack.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Decision {
        /// When to suspect a host.
        Suspect,
        /// How to recover a replica.
        Recover,
        /// Which replica gets a call.
        Route,
        /// Whether a replica takes a request.
        Admit,
        /// Whether a replica serves a request that has waited.
        Dequeue,
        /// What a replica attaches to a response.
        Respond,
        /// Whether a caller sends an attempt.
        Permit,
        /// What a caller learns from the end of an attempt.
        Observe,
        /// Whether and when a caller tries again.
        Retry,
        /// What a controller outside the cluster changes at the end of a period.
        Control,
    }
}

impl Decision {
    /// Whether a script of an earlier release may have a helper of this name, which must stay one.
    pub(crate) fn may_name_helper(self) -> bool {
        !matches!(self, Decision::Suspect | Decision::Recover | Decision::Route)
    }

    /// The name of its function.
    pub fn function(self) -> &'static str {
        match self {
            Decision::Suspect => "suspect_after",
            Decision::Recover => "recover",
            Decision::Route => "route",
            Decision::Admit => "admit",
            Decision::Dequeue => "dequeue",
            Decision::Respond => "respond",
            Decision::Permit => "permit",
            Decision::Observe => "observe",
            Decision::Retry => "retry",
            Decision::Control => "control",
        }
    }
}

/// A heartbeat that has arrived.
#[derive(Clone, Copy, Debug)]
pub struct Heartbeat {
    /// The receiver's clock.
    pub now: Instant,
    /// The sender.
    pub host: NodeId,
    /// Its number, which counts the sender's periods.
    pub sequence: u64,
    /// `health.heartbeat`.
    pub period: Duration,
    /// The time since the one before.
    pub interval: Duration,
    /// Whether the sender has booted since then.
    pub rebooted: bool,
    /// Whether its deadline had passed, or was extended after a pause of the receiver.
    pub late: bool,
}

/// A local replica that needs a recovery.
#[derive(Clone, Copy, Debug)]
pub struct Failure<'a> {
    /// The node's clock.
    pub now: Instant,
    /// The replica.
    pub replica: AgentId,
    /// What the node has noticed.
    pub cause: Cause,
    /// The action that has just failed to help.
    pub previous: Option<Rung>,
    /// Whether the last action that the script chose for it was put off, mostly by the guard.
    pub postponed: bool,
    /// The actions that are possible.
    pub actions: &'a [Rung],
    /// The choice of the built-in ladder.
    pub suggested: Rung,
}

/// What a script wants for a replica that has failed.
#[derive(Clone, Copy, Debug)]
pub struct Recovery {
    /// The action.
    pub rung: Rung,
    /// With [`Rung::Retry`]: when to look again, if the script has said so.
    pub wait: Option<Duration>,
}

/// An attempt that needs a replica.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    /// The caller's clock.
    pub now: Instant,
    /// Whether an earlier attempt has failed.
    pub retry: bool,
    /// Those that may get it; at least one.
    pub replicas: &'a [Replica],
}

/// A replica as a caller sees it.
#[derive(Clone, Copy, Debug)]
pub struct Replica {
    /// Its id.
    pub id: AgentId,
    /// The caller's attempts that are under way there.
    pub in_flight: u32,
    /// Its recent peak latency; zero if it is not known.
    pub latency: Duration,
    /// Whether it is in the caller's zone.
    pub same_zone: bool,
}
