//! Defines every objective: name, unit, window and meaning. Objectives are computed from what
//! really happened, not from what nodes believed.
//!
//! The window of every objective is from the end of the warm-up to the end of the run, unless its
//! definition says otherwise: incidents count by the beginning of their fault, requests by their
//! start.
//!
//! Each objective is defined so that a stack cannot improve it by serving clients worse, or by
//! detecting less. **Times of incidents** count a censored time (never detected, never recovered)
//! as the length of the run ([`Incident::detection_or_worst`] and its like); an incident whose
//! fault begins in the last tenth of the run, or its last ten seconds, is excluded, for every
//! configuration. **Requests that wait at the end** of the run for unusually long (twice as long as
//! all but one in a thousand of the successful ones) count as failed. So are the **requests that
//! stalled clients of a closed load would have sent**. Nothing is read off the series, so that
//! nothing depends on how often it is sampled.

mod reader;

use hms_scenario::model::Scenario;
use hms_sim::world::{Recorder, Totals};

use crate::checkers::Findings;
use crate::incidents::{Incident, Outage};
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

/// An objective, apart from any run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Definition {
    /// Name in tables, campaigns and `--json`.
    pub name: &'static str,
    /// Unit of the value.
    pub unit: Unit,
    /// Whether more is better.
    pub maximise: bool,
    /// What exactly is measured.
    pub help: &'static str,
}

/// An objective of a run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Objective {
    /// What is measured.
    pub definition: &'static Definition,
    /// `None` where the run gives nothing to measure (no requests, no incidents detected).
    pub value: Option<f64>,
}

macro_rules! definitions {
    ($($name:literal, $unit:ident, $maximise:literal, $help:literal;)*) => {
        /// Every objective.
        pub const DEFINITIONS: &[Definition] =
            &[$(Definition { name: $name, unit: Unit::$unit, maximise: $maximise, help: $help }),*];
    };
}

definitions! {
    "client_loss", Ratio, false, "Error rate: client requests that failed or missed their \
        deadline / all requests, over all loads. A request that is still open at the end of the \
        run counts if it has waited unusually long, and so do the requests that stalled clients \
        of a closed load would have sent.";
    "client_outage", Seconds, false, "Mean client outage over all faults, detected or not: the \
        time after the start of a fault in which the success rate of clients, or of callers of an \
        affected service, was below its earlier level. It is 0 without an outage, and the length \
        of the run if the outage never ended (censored). Outages with other causes (a push, a \
        host that leaves, a fault in the warm-up, overload) add to the sum; without faults, this \
        is their sum.";
    "client_outage_p50", Seconds, false, "Median outage of clients over faults with an outage, or \
        over these and the outages with other causes if that is more; 0 if there was none.";
    "client_outage_p95", Seconds, false, "95th percentile of the outage of clients, counted in the same way.";
    "suffered", Ratio, false, "Faults that caused an outage for clients or for callers of an affected service / faults.";
    "false_alarms", PerNodeHour, false, "Alarms per node and hour that no fault, no after-effect \
        of a fault and no real refusal of requests explains. All kinds count: suspicion, failure, \
        degradation of a replica or node, ejection, breaker.";
    "availability", Ratio, true, "Success rate: requests that succeeded in time, including \
        fallback responses / requests ended, over all loads. A request that is still open at the \
        end of the run and has waited unusually long counts as failed, and so do the requests \
        that stalled clients of a closed load would have sent.";
    "degraded", Ratio, false, "Requests that succeeded in time with a fallback response (cached \
        or default) or without an optional call / requests ended.";
    "node_availability", Ratio, true, "Node-time in which a host was up and not paused / node-time, warm-up included.";
    "goodput", PerSecond, true, "Requests per second that succeeded in time without a fallback response.";
    "latency_p50", Seconds, false, "Median latency of requests that succeeded without a fallback \
        response (relative error 0.1 %).";
    "latency_p99", Seconds, false, "99th percentile of the latency of requests that succeeded \
        without a fallback response (relative error 0.1 %).";
    "latency_all_p99", Seconds, false, "99th percentile over all requests. A failed request \
        counts with the deadline of its client, however soon it was refused, and so does one that \
        a stalled client of a closed load would have sent. One that is still open at the end of \
        the run and has waited unusually long counts with the time it has waited.";
    "latency_all_p999", Seconds, false, "99.9th percentile over all requests, counted in the same way.";
    "incidents", Count, false, "Faults that began.";
    "detected", Ratio, true, "Faults detected by some node / faults that had an effect.";
    "detection_p50", Seconds, false, "Median time to detect (see MTTD): from the first effect of \
        a fault to its first detection. A fault that was never detected is censored at the length \
        of the run.";
    "detection_p99", Seconds, false, "99th percentile of the time to detect: from the first \
        effect of a fault to its first detection. A fault that was never detected is censored at \
        the length of the run.";
    "recovered", Ratio, true, "Faults from which the cluster had fully recovered by the end of the run / faults.";
    "recovery_p50", Seconds, false, "Median time to recover (see MTTR): from when recovery was \
        possible (the end of a lasting fault, the start of a momentary one) until full recovery. \
        A fault that was never detected or never recovered from is censored at the length of the \
        run.";
    "recovery_p95", Seconds, false, "95th percentile of the time to recover, counted in the same way.";
    "false_positives", PerNodeHour, false, "Wrong alarms of all kinds per node and hour: \
        suspicions of hosts that were up, running and reachable from the node that suspected \
        them, whatever else may explain them, and false alarms of the other kinds.";
    "false_positive_share", Ratio, false, "Suspicions of hosts that were up, running and \
        reachable from the node that suspected them / suspicions. It judges the failure detectors \
        only; other kinds of alarm count in false_positives.";
    "state_kept", Ratio, true, "Acknowledged journal entries still there when state was rebuilt / \
        entries acknowledged before, whole run.";
    "restarts", Count, false, "Recovery actions begun on replicas, including orders that were withdrawn.";
    "overhead_cpu", Ratio, false, "CPU time of the stack / CPU time of the hosts (cores x time), whole run.";
    "overhead_bytes", Ratio, false, "Bytes of the stack's messages / bytes of all messages, whole run.";
    "stack_messages", PerNodeSecond, false, "Messages sent by the stack per node and second, whole run.";
    "stack_traffic", BytesPerNodeSecond, false, "Bytes sent by the stack per node and second, whole run.";
    "service_recovery_p50", Seconds, false, "Median time to mitigate, over faults with an outage: \
        from the first detection (or from when state was reachable again) until the success rate \
        of clients and of callers of affected services was back at its earlier level. A fault \
        that was never detected or never mitigated is censored at the length of the run.";
    "service_recovery_p95", Seconds, false, "95th percentile of the time to mitigate, counted in the same way.";
    "restored", Ratio, true, "Faults that were mitigated or caused no outage / (faults + outages \
        with other causes that never ended).";
    "first_attempt", Ratio, true, "Replica failures repaired by the first recovery action, as \
        verified by the stack and by a successful request / replica failures for which there was \
        a recovery action, whole run.";
    "recoveries", Count, false, "Recovery actions begun, whole run.";
    "moved", Count, false, "Replicas ordered to move to another node, whole run.";
    "quarantined", Count, false, "Requests quarantined as poisonous, whole run.";
    "mistake_duration", Seconds, false, "Mean time from an unjustified suspicion until it was corrected (T_M of Chen et al. 2002).";
    "mistake_recurrence", Seconds, true, "Mean time between unjustified suspicions of a pair of \
        nodes: time in which both work / such suspicions (T_MR).";
    "query_accuracy", Ratio, true, "Share of the time in which two nodes work and neither wrongly \
        suspects the other, over all pairs (P_A).";
    "cascades", Count, false, "Failures caused by a recovery action, or by overload that spread \
        along a call or dependency, whole run.";
    "double_leadership", Seconds, false, "Time in which two or more nodes were leader, whole run.";
    "started_twice", Count, false, "Times that a replica had two ready processes, whole run.";
    "state_lost", Count, false, "Acknowledged journal entries that were gone when state was rebuilt, whole run.";
    "state_whole", Ratio, true, "Starts after which all acknowledged entries were still there / \
        starts of replicas that had acknowledged some, whole run.";
    "breaker_opens", Count, false, "Times that a breaker opened from closed, whole run.";
    "breaker_reaction", Seconds, false, "Longest time from the outcome that exceeded a breaker's \
        threshold to its opening, whole run; measured with full detail only.";
    "goodput_kept", Ratio, true, "Successful requests per second while an incident is open / the same while none is open.";
    "overhead_cpu_health", Ratio, false, "CPU time of health monitoring / CPU time of the hosts, whole run.";
    "overhead_cpu_supervisor", Ratio, false, "CPU time of the supervisor / CPU time of the hosts, whole run.";
    "overhead_cpu_breaker", Ratio, false, "CPU time of breakers, balancing and retries / CPU time of the hosts, whole run.";
    "overhead_cpu_overload", Ratio, false, "CPU time of admission, limits and shedding / CPU time of the hosts, whole run.";
    "latency_p90", Seconds, false, "90th percentile of the latency of requests that succeeded \
        without a fallback response (relative error 0.1 %).";
    "latency_p95", Seconds, false, "95th percentile of the latency of requests that succeeded without a fallback response.";
    "latency_all_p90", Seconds, false, "90th percentile over all requests, counted as in latency_all_p99.";
    "latency_all_p95", Seconds, false, "95th percentile over all requests, counted in the same way.";
    "slos_kept", Ratio, true, "SLOs of the scenario (`[[slo]]`) that were met / those that could be measured.";
    "slo_excess", Ratio, false, "Mean amount by which the SLOs were missed: 0 if all were met, 1 \
        if each had twice its permitted errors or time; 10 at most.";
    "attempts_per_request", PerCall, false, "Attempts / calls, over the calls of clients and of \
        all services. Retries and hedged requests count as attempts, and a call that was never \
        sent counts as one, so 1 means no retry and no hedged request.";
    "wasted_work", Ratio, false, "Worker time of requests whose caller had stopped waiting when \
        they ended (timeout, deadline, a faster hedged request) / worker time of all requests \
        that ended, over all services. The time for which a request holds a worker while it hangs \
        or waits for a call counts, and idle time does not.";
    "replica_seconds", ReplicaSeconds, false, "Replicas of all services x measured time, whether \
        they were up or not: what the capacity costs.";
    "async_loss", Ratio, false, "Asynchronous calls that have not succeeded by the end of the \
        run, or only with a fallback response / asynchronous calls. No client notices them.";
    "longest_outage", Seconds, false, "Longest outage of clients, whatever its cause, up to the \
        end of the run; 0 if there was none.";
    "stale_writes", Count, false, "Calls of a former primary that a service has carried out after \
        one of a later primary (split brain), whole run; null unless a service has a `lease`.";
    "duplicate_writes", Ratio, false, "Requests of clients for which a write (`idempotent = \
        false`) was executed more than once / requests; null without writes, and in live runs.";
    "restore_mean", Seconds, false, "Mean time to restore service, over all faults: from the start \
        of a fault until the requests of clients no longer fail, get a fallback response or stall \
        because of it. It is 0 for a fault that no client noticed. If service is never restored \
        (censored), it runs to the end of the run.";
    "restore_p95", Seconds, false, "95th percentile of the time to restore service, counted in the same way.";
    "restore_censored", Ratio, false, "Faults after which service was not restored before the run \
        ended / faults. Above 0, the times to restore service are lower bounds.";
    "sent_loss", Ratio, false, "Error rate of the requests that were sent: client_loss without \
        those that stalled clients of a closed load would have sent. Keeping clients waiting \
        lowers it, so optimize client_loss.";
    "detection_mean", Seconds, false, "Mean time to detect (MTTD). A fault that was never detected \
        (censored) counts with the time from its first effect to the end of the run.";
    "latency_all_p50", Seconds, false, "Median latency over all requests, counted as in latency_all_p99.";
    "suspicion_mean", Seconds, false, "Mean time to suspect (T_D of Chen et al. 2002): from the \
        crash of a host until the first failure detector suspects it. A host that was never \
        suspected counts for as long as it was down. Null if no host crashed.";
    "needless_recoveries", Count, false, "Restarts and moves of replicas that had no fault, or \
        whose stall, slow start or other fault would have passed before the replacement was \
        ready. Moves that were cancelled count too.";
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
        .map(|definition| Objective { definition, value: reader.value(definition.name) })
        .collect()
}
