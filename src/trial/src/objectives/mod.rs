//! Defines every objective: name, unit, window, meaning, and [what a run observes](Observable) of it.
//! Objectives are computed from what really happened, not from what nodes believed.
//!
//! The window of every objective is from the end of the warm-up to the end of the run, unless its
//! definition says otherwise: incidents count by the beginning of their fault, requests by their
//! start.
//!
//! No stack can improve an objective by detecting less. Where it can by something else that helps
//! nobody, the row names that [`Loophole`]. **Times of incidents** count a censored time (never detected, never recovered)
//! as the length of the run ([`Incident::detection_or_worst`] and its like); an incident whose
//! fault begins in the last tenth of the run, or its last ten seconds, is excluded, for every
//! configuration. **Requests that wait at the end** of the run for unusually long (twice as long as
//! all but one in a thousand of the successful ones) count as failed. So do the **requests that
//! stalled clients of a closed load would have sent**. Nothing is read off the series, so that
//! nothing depends on how often it is sampled.

mod figures;
mod reader;

use hms_scenario::model::Scenario;
use hms_sim::world::{Recorder, Totals};

use crate::checkers::Findings;
use crate::incidents::{Incident, Outage};
pub use figures::Figure;
use reader::Reader;

/// What a value is counted in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// 0..=1.
    Ratio,
    /// Seconds.
    Seconds,
    /// A count.
    Count,
    /// Per second.
    PerSecond,
    /// Per node and hour.
    PerNodeHour,
    /// Per node and second.
    PerNodeSecond,
    /// Bytes per node and second.
    BytesPerNodeSecond,
    /// Per call.
    PerCall,
    /// Replicas times seconds.
    ReplicaSeconds,
}

impl Unit {
    /// The unit as written in tables and column metadata.
    pub fn symbol(self) -> &'static str {
        match self {
            Unit::Ratio => "ratio",
            Unit::Seconds => "s",
            Unit::Count => "count",
            Unit::PerSecond => "1/s",
            Unit::PerNodeHour => "1/(node h)",
            Unit::PerNodeSecond => "1/(node s)",
            Unit::BytesPerNodeSecond => "B/(node s)",
            Unit::PerCall => "1/call",
            Unit::ReplicaSeconds => "replica s",
        }
    }
}

/// What it means that a run does not give an objective.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Missing {
    /// Something failed to happen: the worst value, unless there was no occasion for it.
    Never,
    /// No caller was affected: the best value. Only in tables of schema 1, it may also be censored.
    NoOutage,
    /// No mistake was made: the best value, unless nothing was detected either.
    NoMistake,
    /// Nothing had to be repaired or rebuilt: the best value, unless a fault was left unrepaired.
    NothingToRepair,
    /// There was nothing bad to measure, whatever the stack does: the scenario has no SLOs, calls,
    /// writes or faults that can be judged, or the trial kept too little detail. The best value.
    NothingBad,
    /// No fault called for it. A run censors these figures itself, so nothing replaces them.
    NoOccasion,
}

/// What a run observes of an objective. That decides how runs are pooled and how two sides are
/// compared, in every command.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Observable {
    /// A share, a rate or an amount. Runs are pooled by their mean.
    Number,
    /// A share of cases, whose number another objective gives. Runs are pooled as all their cases.
    ShareOf(ObjectiveKind),
    /// A time that the end of the run may cut short. Runs are pooled by their mean, which is a lower
    /// bound if any of them is censored.
    Time(Censoring),
    /// Mistakes, and the time in which they could have happened. Runs are pooled and compared as a
    /// rate, all mistakes by all time, and only the result is inverted.
    TimeBetweenMistakes,
    /// Mistakes, and how long they lasted. Runs are pooled as all that time by all mistakes.
    TimePerMistake,
}

/// The share among a run's objectives that says whether a time of it is censored.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Censoring {
    /// This share of the faults was cut short, and any is enough.
    Any(ObjectiveKind),
    /// This share of the faults was timed to its end, and the figure needs so much. A quantile is
    /// only affected if it lies among the others.
    Below(ObjectiveKind, f64),
}

/// A way to improve an objective that helps nobody, and that no limit of a search closes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Loophole {
    /// What a stack would do.
    pub by: &'static str,
    /// The objective that gets worse by it.
    pub closed_by: ObjectiveKind,
}

/// An objective, apart from any run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Definition {
    /// Which objective this is.
    pub kind: ObjectiveKind,
    /// Name in tables, campaigns and `--json`.
    pub name: &'static str,
    /// Unit of the value.
    pub unit: Unit,
    /// Whether more is better.
    pub maximise: bool,
    /// What it means that a run gives no value.
    pub missing: Missing,
    /// What a run observes of it.
    pub observed: Observable,
    /// How a search could improve it without helping anyone.
    pub loophole: Option<Loophole>,
    /// What exactly is measured.
    pub help: &'static str,
}

impl Definition {
    /// Whether it is a percentile or the mean of the time that requests take.
    pub fn is_latency(&self) -> bool {
        self.name.starts_with("latency_")
    }
}

/// An objective of a run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Objective {
    /// What is measured.
    pub definition: &'static Definition,
    /// `None` where the run gives nothing to measure (no requests, no incidents detected).
    pub value: Option<f64>,
}

/// Makes [`ObjectiveKind`] and [`DEFINITIONS`] from the same rows, so that their orders agree.
macro_rules! definitions {
    ($(
        $kind:ident = $name:literal, $unit:ident, $maximise:ident, $missing:ident,
        $(observes $observed:expr,)?
        $(loophole $by:literal => $closed_by:ident,)?
        $help:literal;
    )*) => {
        /// Names an objective in code. Files, flags and tables use its [name](Self::name).
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum ObjectiveKind {
            $(#[doc = $help] $kind,)*
        }

        /// Every objective, in the order in which runs store their values.
        pub const DEFINITIONS: &[Definition] = &[$(Definition {
            kind: ObjectiveKind::$kind,
            name: $name,
            unit: Unit::$unit,
            maximise: $maximise,
            missing: Missing::$missing,
            observed: [$($observed,)? Observable::Number][0],
            loophole: [$(Some(Loophole { by: $by, closed_by: ObjectiveKind::$closed_by }),)? None][0],
            help: $help,
        }),*];
    };
}

impl ObjectiveKind {
    /// The objective with exactly this name.
    pub fn named(name: &str) -> Option<ObjectiveKind> {
        DEFINITIONS
            .iter()
            .find(|definition| definition.name == name)
            .map(|definition| definition.kind)
    }

    /// Its place in [`DEFINITIONS`], and so among the values of a run.
    pub const fn index(self) -> usize {
        self as usize
    }

    /// Its unit, direction and meaning.
    pub const fn definition(self) -> &'static Definition {
        &DEFINITIONS[self.index()]
    }

    /// Its name in tables, campaigns and `--json`.
    pub const fn name(self) -> &'static str {
        self.definition().name
    }

    /// Its value among those of a run, which are in the order of [`DEFINITIONS`].
    pub fn value_in(self, values: &[Option<f64>]) -> Option<f64> {
        values.get(self.index()).copied().flatten()
    }
}

const MAXIMISE: bool = true;
const MINIMISE: bool = false;

/// A time that is censored unless so much of the faults was timed to its end.
const fn time_needing(share: f64, of: ObjectiveKind) -> Observable {
    Observable::Time(Censoring::Below(of, share))
}

/// A time that is censored if this share is above zero.
const fn time_cut_by(share: ObjectiveKind) -> Observable {
    Observable::Time(Censoring::Any(share))
}

// Each row has the fields of a `Definition`, in their order. Add a new objective at the end; the
// compiler then asks for its arm in `Reader::value`.
definitions! {
    ClientLoss = "client_loss", Ratio, MINIMISE, Never,
        "Error rate: client requests that failed or missed their deadline / all requests, over all \
        loads. A request that is still open at the end of the run counts if it has waited \
        unusually long, and so do the requests that stalled clients of a closed load would have \
        sent.";
    ClientOutage = "client_outage", Seconds, MINIMISE, Never,
        observes time_needing(1.0, ObjectiveKind::Restored),
        "Mean client outage over all faults, detected or not: the time after the start of a fault \
        in which the success rate of clients, or of callers of an affected service, was below its \
        earlier level. It is 0 without an outage, and the length of the run if the outage never \
        ended (censored). Outages with other causes (a push, a host that leaves, a fault in the \
        warm-up, overload) add to the sum; without faults, this is their sum.";
    ClientOutageP50 = "client_outage_p50", Seconds, MINIMISE, Never,
        observes time_needing(0.51, ObjectiveKind::Restored),
        loophole "adding short outages" => ClientOutage,
        "Median outage of clients over faults with an outage, or over these and the outages with \
        other causes if that is more; 0 if there was none.";
    ClientOutageP95 = "client_outage_p95", Seconds, MINIMISE, Never,
        observes time_needing(1.0, ObjectiveKind::Restored),
        loophole "adding short outages" => ClientOutage,
        "95th percentile of the outage of clients, counted in the same way.";
    Suffered = "suffered", Ratio, MINIMISE, Never,
        "Faults that caused an outage for clients or for callers of an affected service / faults.";
    FalseAlarms = "false_alarms", PerNodeHour, MINIMISE, Never,
        "Alarms per node and hour that no fault, no after-effect of a fault and no real refusal of \
        requests explains. All kinds count: suspicion, failure, degradation of a replica or node, \
        ejection, breaker. One that still stands when the warm-up ends counts too.";
    Availability = "availability", Ratio, MAXIMISE, Never,
        "Success rate: requests that succeeded in time, including fallback responses / requests \
        ended, over all loads. A request that is still open at the end of the run and has waited \
        unusually long counts as failed, and so do the requests that stalled clients of a closed \
        load would have sent.";
    Degraded = "degraded", Ratio, MINIMISE, Never,
        "Requests that succeeded in time with a fallback response (cached or default) or without \
        an optional call / requests ended.";
    NodeAvailability = "node_availability", Ratio, MAXIMISE, Never,
        "Node-time in which a host was up and not paused / node-time, warm-up included.";
    Goodput = "goodput", PerSecond, MAXIMISE, Never,
        "Requests per second that succeeded in time without a fallback response.";
    LatencyP50 = "latency_p50", Seconds, MINIMISE, Never,
        "Median latency of requests that succeeded without a fallback response (relative error 0.1 \
        %).";
    LatencyP99 = "latency_p99", Seconds, MINIMISE, Never,
        "99th percentile of the latency of requests that succeeded without a fallback response \
        (relative error 0.1 %).";
    LatencyAllP99 = "latency_all_p99", Seconds, MINIMISE, Never,
        "99th percentile over all requests. A failed request counts with the deadline of its \
        client, however soon it was refused, and so does one that a stalled client of a closed \
        load would have sent. One that is still open at the end of the run and has waited \
        unusually long counts with the time it has waited.";
    LatencyAllP999 = "latency_all_p999", Seconds, MINIMISE, Never,
        "99.9th percentile over all requests, counted in the same way.";
    Incidents = "incidents", Count, MINIMISE, Never,
        "Faults that began.";
    Detected = "detected", Ratio, MAXIMISE, NoOccasion,
        "Faults detected by some node / faults that had an effect.";
    DetectionP50 = "detection_p50", Seconds, MINIMISE, NoOccasion,
        observes time_needing(0.51, ObjectiveKind::Detected),
        "Median time to detect (see MTTD): from the first effect of a fault to its first \
        detection. A fault that was never detected is censored at the length of the run.";
    DetectionP99 = "detection_p99", Seconds, MINIMISE, NoOccasion,
        observes time_needing(1.0, ObjectiveKind::Detected),
        "99th percentile of the time to detect: from the first effect of a fault to its first \
        detection. A fault that was never detected is censored at the length of the run.";
    Recovered = "recovered", Ratio, MAXIMISE, Never,
        "Faults from which the cluster had fully recovered by the end of the run / faults.";
    RecoveryP50 = "recovery_p50", Seconds, MINIMISE, NoOccasion,
        observes time_needing(0.51, ObjectiveKind::Recovered),
        "Median time to recover (see MTTR): from when recovery was possible (the end of a lasting \
        fault, the start of a momentary one) until full recovery. A fault that was never detected \
        or never recovered from is censored at the length of the run.";
    RecoveryP95 = "recovery_p95", Seconds, MINIMISE, NoOccasion,
        observes time_needing(0.96, ObjectiveKind::Recovered),
        "95th percentile of the time to recover, counted in the same way.";
    FalsePositives = "false_positives", PerNodeHour, MINIMISE, Never,
        "Wrong alarms of all kinds per node and hour: suspicions of hosts that were up, running \
        and reachable from the node that suspected them, whatever else may explain them, and \
        false alarms of the other kinds.";
    FalsePositiveShare = "false_positive_share", Ratio, MINIMISE, NoMistake,
        observes Observable::ShareOf(ObjectiveKind::Suspicions),
        loophole "suspecting a dead host again and again" => FalsePositives,
        "Suspicions of hosts that were up, running and reachable from the node that suspected them \
        / suspicions. It judges the failure detectors only; other kinds of alarm count in \
        false_positives.";
    StateKept = "state_kept", Ratio, MAXIMISE, NothingToRepair,
        observes Observable::ShareOf(ObjectiveKind::EntriesAtStake),
        loophole "restarting healthy replicas" => NeedlessRecoveries,
        "Acknowledged journal entries still there when state was rebuilt / entries acknowledged \
        before, whole run.";
    Restarts = "restarts", Count, MINIMISE, Never,
        "Recovery actions begun on replicas, including orders that were withdrawn.";
    OverheadCpu = "overhead_cpu", Ratio, MINIMISE, Never,
        "CPU time of the stack, with that of its plans / CPU time of the hosts (cores x time), whole run.";
    OverheadBytes = "overhead_bytes", Ratio, MINIMISE, Never,
        loophole "sending more attempts" => AttemptsPerRequest,
        "Bytes of the stack's messages / bytes of all messages, whole run.";
    StackMessages = "stack_messages", PerNodeSecond, MINIMISE, Never,
        "Messages sent by the stack per node and second, whole run.";
    StackTraffic = "stack_traffic", BytesPerNodeSecond, MINIMISE, Never,
        "Bytes sent by the stack per node and second, whole run.";
    ServiceRecoveryP50 = "service_recovery_p50", Seconds, MINIMISE, NoOutage,
        observes time_needing(0.51, ObjectiveKind::Restored),
        loophole "detecting later" => RestoreMean,
        "Median time to mitigate, over faults with an outage: from the first detection (or from \
        when state was reachable again) until the success rate of clients and of callers of \
        affected services was back at its earlier level. A fault that was never detected or never \
        mitigated is censored at the length of the run.";
    ServiceRecoveryP95 = "service_recovery_p95", Seconds, MINIMISE, NoOutage,
        observes time_needing(1.0, ObjectiveKind::Restored),
        loophole "detecting later" => RestoreMean,
        "95th percentile of the time to mitigate, counted in the same way.";
    Restored = "restored", Ratio, MAXIMISE, Never,
        "Faults that were mitigated or caused no outage / (faults + outages with other causes that \
        never ended).";
    FirstAttempt = "first_attempt", Ratio, MAXIMISE, NothingToRepair,
        observes Observable::ShareOf(ObjectiveKind::FailuresTreated),
        loophole "restarting healthy replicas" => NeedlessRecoveries,
        "Replica failures repaired by the first recovery action, as verified by the stack and by a \
        successful request / replica failures for which there was a recovery action, whole run.";
    Recoveries = "recoveries", Count, MINIMISE, Never,
        "Recovery actions begun, whole run.";
    Moved = "moved", Count, MINIMISE, Never,
        "Replicas ordered to move to another node, whole run.";
    Quarantined = "quarantined", Count, MINIMISE, Never,
        "Requests quarantined as poisonous, whole run.";
    MistakeDuration = "mistake_duration", Seconds, MINIMISE, NoMistake,
        observes Observable::TimePerMistake,
        loophole "making more mistakes, as long as they are short" => QueryAccuracy,
        "Mean time from an unjustified suspicion until it was corrected (T_M of Chen et al. 2002).";
    MistakeRecurrence = "mistake_recurrence", Seconds, MAXIMISE, NoMistake,
        observes Observable::TimeBetweenMistakes,
        "Mean time between a monitor's unjustified suspicions of one host: time in which both \
        work / such suspicions (T_MR).";
    QueryAccuracy = "query_accuracy", Ratio, MAXIMISE, NoMistake,
        "Share of the time in which a monitor is right about a working host that it monitors, \
        over all such pairs (P_A).";
    Cascades = "cascades", Count, MINIMISE, Never,
        "Failures caused by a recovery action, or by overload that spread along a call or \
        dependency, whole run.";
    DoubleLeadership = "double_leadership", Seconds, MINIMISE, Never,
        "Time in which two or more nodes were leader, whole run.";
    StartedTwice = "started_twice", Count, MINIMISE, Never,
        "Times that a replica had two ready processes, whole run.";
    StateLost = "state_lost", Count, MINIMISE, Never,
        "Acknowledged journal entries that were gone when state was rebuilt, whole run.";
    StateWhole = "state_whole", Ratio, MAXIMISE, NothingToRepair,
        observes Observable::ShareOf(ObjectiveKind::Rebuilds),
        loophole "restarting healthy replicas" => NeedlessRecoveries,
        "Starts after which all acknowledged entries were still there / starts of replicas that \
        had acknowledged some, whole run.";
    BreakerOpens = "breaker_opens", Count, MINIMISE, Never,
        "Times that a breaker opened from closed, whole run.";
    BreakerReaction = "breaker_reaction", Seconds, MINIMISE, NothingBad,
        loophole "never opening a breaker" => ClientLoss,
        "Longest time from the outcome that exceeded a breaker's threshold to its opening, whole \
        run; measured with full detail only.";
    GoodputKept = "goodput_kept", Ratio, MAXIMISE, Never,
        loophole "serving fewer requests between the faults" => Goodput,
        "Successful requests per second while an incident is open / the same while none is open.";
    OverheadCpuHealth = "overhead_cpu_health", Ratio, MINIMISE, Never,
        "CPU time of health monitoring / CPU time of the hosts, whole run.";
    OverheadCpuSupervisor = "overhead_cpu_supervisor", Ratio, MINIMISE, Never,
        "CPU time of the supervisor / CPU time of the hosts, whole run.";
    OverheadCpuBreaker = "overhead_cpu_breaker", Ratio, MINIMISE, Never,
        "CPU time of breakers, balancing and retries / CPU time of the hosts, whole run.";
    OverheadCpuOverload = "overhead_cpu_overload", Ratio, MINIMISE, Never,
        "CPU time of admission, limits and shedding / CPU time of the hosts, whole run.";
    LatencyP90 = "latency_p90", Seconds, MINIMISE, Never,
        "90th percentile of the latency of requests that succeeded without a fallback response \
        (relative error 0.1 %).";
    LatencyP95 = "latency_p95", Seconds, MINIMISE, Never,
        "95th percentile of the latency of requests that succeeded without a fallback response.";
    LatencyAllP90 = "latency_all_p90", Seconds, MINIMISE, Never,
        "90th percentile over all requests, counted as in latency_all_p99.";
    LatencyAllP95 = "latency_all_p95", Seconds, MINIMISE, Never,
        "95th percentile over all requests, counted in the same way.";
    SlosKept = "slos_kept", Ratio, MAXIMISE, NothingBad,
        "SLOs of the scenario (`[[slo]]`) that were met / those that could be measured.";
    SloExcess = "slo_excess", Ratio, MINIMISE, NothingBad,
        "Mean amount by which the SLOs were missed: 0 if all were met, 1 if each had twice its \
        permitted errors or time; 10 at most.";
    AttemptsPerRequest = "attempts_per_request", PerCall, MINIMISE, NothingBad,
        "Attempts / calls, over the calls of clients and of all services. Retries and hedged \
        requests count as attempts, and a call that was never sent counts as one, so 1 means no \
        retry and no hedged request.";
    WastedWork = "wasted_work", Ratio, MINIMISE, NothingBad,
        loophole "keeping callers waiting for longer" => LatencyAllP99,
        "Worker time of requests whose caller had stopped waiting when they ended (timeout, \
        deadline, a faster hedged request) / worker time of all requests that ended, over all \
        services. The time for which a request holds a worker while it hangs or waits for a call \
        counts, and idle time does not.";
    ReplicaSeconds = "replica_seconds", ReplicaSeconds, MINIMISE, Never,
        "Replicas of all services x measured time, whether they were up or not: what the capacity \
        costs.";
    AsyncLoss = "async_loss", Ratio, MINIMISE, NothingBad,
        "Asynchronous calls that have not succeeded by the end of the run, or only with a fallback \
        response / asynchronous calls. No client notices them.";
    LongestOutage = "longest_outage", Seconds, MINIMISE, Never,
        "Longest outage of clients, whatever its cause, up to the end of the run; 0 if there was \
        none.";
    StaleWrites = "stale_writes", Count, MINIMISE, Never,
        "Calls of a former primary that a service has carried out after one of a later primary \
        (split brain), whole run; null unless a service has a `lease`.";
    DuplicateWrites = "duplicate_writes", Ratio, MINIMISE, NothingBad,
        "Requests of clients for which a write (`idempotent = false`) was executed more than once \
        / requests; null without writes, and in live runs.";
    RestoreMean = "restore_mean", Seconds, MINIMISE, NothingBad,
        observes time_cut_by(ObjectiveKind::RestoreCensored),
        "Mean time to restore service, over all faults: from the start of a fault until the \
        requests of clients no longer fail, get a fallback response or stall because of it. It is \
        0 for a fault that no client noticed. If service is never restored (censored), it runs to \
        the end of the run.";
    RestoreP95 = "restore_p95", Seconds, MINIMISE, NothingBad,
        observes time_cut_by(ObjectiveKind::RestoreCensored),
        "95th percentile of the time to restore service, counted in the same way.";
    RestoreCensored = "restore_censored", Ratio, MINIMISE, NothingBad,
        "Faults after which service was not restored before the run ended / faults. Above 0, the \
        times to restore service are lower bounds.";
    SentLoss = "sent_loss", Ratio, MINIMISE, Never,
        "Error rate of the requests that were sent: client_loss without those that stalled clients \
        of a closed load would have sent. Keeping clients waiting lowers it, so optimize \
        client_loss.";
    DetectionMean = "detection_mean", Seconds, MINIMISE, NoOccasion,
        observes time_needing(1.0, ObjectiveKind::Detected),
        "Mean time to detect (MTTD). A fault that was never detected (censored) counts with the \
        time from its first effect to the end of the run.";
    LatencyAllP50 = "latency_all_p50", Seconds, MINIMISE, Never,
        "Median latency over all requests, counted as in latency_all_p99.";
    SuspicionMean = "suspicion_mean", Seconds, MINIMISE, NoOccasion,
        observes time_cut_by(ObjectiveKind::SuspicionCensored),
        "Mean time to suspect (T_D of Chen et al. 2002): from the crash of a host until the first \
        failure detector suspects it. A host that was never suspected counts for as long as it \
        was down. Null if no host crashed.";
    NeedlessRecoveries = "needless_recoveries", Count, MINIMISE, Never,
        "Restarts and moves of replicas that had no fault, or whose stall, slow start or other \
        fault would have passed before the replacement was ready. Moves that were cancelled count \
        too.";
    LatencyMean = "latency_mean", Seconds, MINIMISE, Never,
        "Mean latency of requests that succeeded without a fallback response.";
    LatencyAllMean = "latency_all_mean", Seconds, MINIMISE, Never,
        "Mean latency over all requests, counted as in latency_all_p99.";
    SuspicionCensored = "suspicion_censored", Ratio, MINIMISE, NoOccasion,
        "Crashes of hosts that no failure detector suspected / crashes. Above 0, suspicion_mean is \
        a lower bound.";
    MonitoredTime = "monitored_time", Seconds, MAXIMISE, NoOccasion,
        loophole "monitoring more pairs of hosts" => StackMessages,
        "Time in which a host and its monitor both work, over all such pairs. Several runs pool \
        their mistake_recurrence by it.";
    RunLength = "run_length", Seconds, MINIMISE, NoOccasion,
        "Length of the run, warm-up included. A latency counts as this if no request succeeded.";
    PushesRefused = "pushes_refused", Count, MINIMISE, NoOccasion,
        "Pushes that were refused before any node had them, whole run; null without a push.";
    PushesRolledBack = "pushes_rolled_back", Count, MINIMISE, NoOccasion,
        "Pushes whose rollback has begun, whole run; null without a push.";
    Suspicions = "suspicions", Count, MINIMISE, NoOccasion,
        loophole "detecting less" => Detected,
        "Suspicions of hosts, right or wrong: the cases of false_positive_share.";
    FailuresTreated = "failures_treated", Count, MINIMISE, NoOccasion,
        loophole "repairing less" => Recovered,
        "Replica failures for which there was a recovery action, whole run: the cases of \
        first_attempt.";
    Rebuilds = "rebuilds", Count, MINIMISE, NoOccasion,
        loophole "repairing less" => Recovered,
        "Starts of replicas that had acknowledged journal entries, whole run: the cases of \
        state_whole.";
    EntriesAtStake = "entries_at_stake", Count, MINIMISE, NoOccasion,
        loophole "repairing less" => Recovered,
        "Journal entries that were acknowledged before such starts: the cases of state_kept.";
}

/// Reads all objectives off a run.
pub(crate) fn read(
    scenario: &Scenario,
    recorder: &Recorder,
    spent: &Totals,
    incidents: &[Incident],
    outages: &[Outage],
    findings: &Findings,
    slos: &[Option<f64>],
) -> Vec<Objective> {
    let reader = Reader::new(scenario, recorder, spent, incidents, outages, findings, slos);
    DEFINITIONS
        .iter()
        .map(|definition| Objective { definition, value: reader.value(definition.kind) })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_and_the_variant_of_an_objective_lead_to_the_same_row() {
        for definition in DEFINITIONS {
            let named = ObjectiveKind::named(definition.name);
            assert_eq!(named.map(ObjectiveKind::definition), Some(definition));
        }
        assert_eq!(ObjectiveKind::named("unknown"), None);
    }
}
