//! What has to happen in a run for a setting to act.

/// The event without which a setting cannot act. A run that lacks it is the same with any other
/// value, so it is not simulated again. A setting without a trigger always is.
///
/// A trigger is a promise about every reader of the setting, also the indirect ones: a timeout
/// travels on as a deadline. The tests of `hms_study::outcomes::reuse` try each promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// An attempt or a call takes as long as either value, or a call further down reads its deadline.
    TimeLimit,
    /// A host cannot be reached.
    Unreachable,
    /// An attempt gets an error response, or finds a full queue.
    ErrorResponse,
    /// An attempt times out.
    TimedOut,
    /// A process dies over an attempt.
    Reset,
    /// An attempt fails in any way.
    AnyFailure,
    /// A threshold of failed attempts: an attempt fails, or for a higher value a replica is ejected.
    FailedAttempts,
    /// A threshold of failed health checks, for which only a higher value has a rule: a replica is
    /// ejected.
    FailedChecks,
    /// As many calls to a replica fail in a row as either value allows.
    FailedCalls,
    /// A replica is ejected.
    Ejection,
    /// It acts only by changing other settings, whose own triggers then count.
    ByOthers,
    /// A call is retried.
    Retry,
    /// A call uses all attempts that either value allows.
    LastAttempt,
    /// As many calls are in progress as either value allows.
    Peak,
    /// An attempt finds no free connection.
    Queueing,
    /// A probe fails, or a process starts.
    ProbeFailure,
    /// A process or a host fails or seems to, or a start takes a minute.
    Incident,
    /// The same, or the leader has another reason to think of a move.
    Move,
    /// A pod is deleted, or a probe has it killed.
    Termination,
    /// Pods are replaced.
    Release,
    /// A node is drained.
    Drain,
}
