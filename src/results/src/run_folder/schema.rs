//! The columns of every table of results: one list, from which Parquet metadata, checks and the
//! reference are made.

use std::fmt::Write as _;

use hms_machine::listed;
use hms_trial::DEFINITIONS;
use polars::prelude::{DataType, Field, Schema};

/// Version of the tables. It grows when the name, type, unit or meaning of a column changes, or
/// when a column is removed; a new column does not change it. Since version 2, a censored time is
/// the length of the run, and service is restored when the success rate of callers is back to
/// normal.
pub const SCHEMA_VERSION: u32 = 2;

listed! {
    /// A table of a results folder. The tables are written in this order.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Table {
        /// One row per run: what was run, and every objective.
        Runs = "runs",
        /// One row per run and load: its requests by outcome.
        Loads = "loads",
        /// Histograms of latencies.
        Latencies = "latencies",
        /// One row per fault that was scheduled and began.
        Incidents = "incidents",
        /// What happened in each interval of simulated time.
        Series = "series",
        /// The trace.
        Events = "events",
        /// Why requests and calls failed, and how time was spent, by service.
        Reasons = "reasons",
        /// The scenario's own objectives, and whether they were kept.
        Slos = "slos",
        /// One row per outage of clients, whatever its cause.
        Outages = "outages",
        /// The alerts that nodes have sent to their receivers.
        Alerts = "alerts",
        /// The changes of configuration, the plans of the optimizer, and a controller's actions.
        Changes = "changes",
        /// What a controller has seen of each service in each period.
        Control = "control",
        /// The figures of a script, and those of each of several loads.
        Figures = "figures",
    }
}

listed! {
    /// Type of a column's values. Its name is Arrow's.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum ColumnKind {
        /// UTF-8.
        Text = "string",
        /// Signed, 64 bits: times, counts. Differences may be taken without care.
        Integer = "int64",
        /// Unsigned, 64 bits: seeds.
        Unsigned = "uint64",
        /// Unsigned, 32 bits: index of a node, agent or fault.
        Id = "uint32",
        /// 64 bits.
        Float = "double",
        /// True or false.
        Flag = "bool",
    }
}

/// A column of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ColumnDefinition {
    /// Name. Instants and durations end in `_ns` or `_s`.
    pub name: &'static str,
    /// Type.
    pub kind: ColumnKind,
    /// Unit; empty where there is none.
    pub unit: &'static str,
    /// Whether there may be nulls.
    pub optional: bool,
    /// What it says.
    pub help: &'static str,
}

impl ColumnKind {
    /// The type in polars.
    pub fn dtype(self) -> DataType {
        match self {
            ColumnKind::Text => DataType::String,
            ColumnKind::Integer => DataType::Int64,
            ColumnKind::Unsigned => DataType::UInt64,
            ColumnKind::Id => DataType::UInt32,
            ColumnKind::Float => DataType::Float64,
            ColumnKind::Flag => DataType::Boolean,
        }
    }
}

macro_rules! columns {
    ($($name:literal $kind:ident $unit:literal $need:ident $help:literal;)*) => {
        &[$(ColumnDefinition {
            name: $name,
            kind: ColumnKind::$kind,
            unit: $unit,
            optional: columns!(@$need),
            help: $help,
        }),*]
    };
    (@always) => { false };
    (@maybe) => { true };
}

const RUNS: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "Digest of scenario, side files, stack and seed: the same for the same run.";
    "scenario" Text "" always "Name of the scenario.";
    "seed" Unsigned "" always "The random seed of the run.";
    "trace_hash" Text "" always "Hash over every dispatched event, 16 hexadecimal digits.";
    "events" Integer "count" always "Events dispatched.";
    "simulated_ns" Integer "ns" always "Simulated time from start to end.";
    "simulated_s" Float "s" always "The same in seconds.";
};

const LOADS: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "load" Text "" always "Name of the load.";
    "started" Integer "count" always "Requests made since the end of the warm-up.";
    "succeeded" Integer "count" always "Of those, requests that succeeded in time without a fallback response.";
    "degraded" Integer "count" always "Of those, requests that succeeded in time with a fallback \
        response (cached or default) or without an optional call.";
    "failed" Integer "count" always "Of those, requests that failed by an error, a refusal or the last timeout.";
    "open" Integer "count" always "Of those, requests that were still open at the end of the run.";
};

const LATENCIES: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "load" Text "" always "Name of the load.";
    "requests" Text "" always "`answered`: requests that succeeded in time without a fallback \
        response. `ended`: all completed requests, failed ones with the time after which their \
        client gave up.";
    "latency_s" Float "s" always "Upper end of the bucket (relative error at most 0.1 %).";
    "count" Integer "count" always "Requests in the bucket. Empty buckets have no row.";
};

const INCIDENTS: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "fault" Id "" always "Index of the fault in the run's schedule.";
    "name" Text "" always "Name of the rule that made the fault.";
    "kind" Text "" always "Kind of fault, as in a scenario file.";
    "victims" Text "" always "The target of the fault, as text.";
    "start_ns" Integer "ns" always "Beginning of the fault.";
    "end_ns" Integer "ns" maybe "End of the fault; null if it lasts beyond the run. Equals \
        `start_ns` for a momentary fault. A hang has its scheduled end, even if a restart has \
        cured it sooner.";
    "detected_ns" Integer "ns" maybe "When a node first detected it, by any of the records under `notice`.";
    "detector" Id "" maybe "The node that detected it first.";
    "actions" Integer "count" always "Recovery actions begun on affected replicas while the \
        incident was open, including orders that were withdrawn.";
    "recovered_ns" Integer "ns" maybe "When recovery was complete.";
    "verified_ns" Integer "ns" maybe "When every replica that went down had served a request again.";
    "detection_s" Float "s" maybe "Time to detect: from the first effect of the fault to its detection.";
    "recovery_s" Float "s" maybe "Time to recover: from when recovery was possible (the end of a \
        lasting fault, the start of a momentary one or a hang) until it was complete.";
    "outage_s" Float "s" maybe "From the start of the fault until recovery was complete.";
    "notice" Text "" maybe "How it was detected: suspected, failed, degraded, node degraded, ejected or breaker.";
    "cause" Text "" maybe "The cause that the detection gave; ejections and breakers give none.";
    "restored_ns" Integer "ns" maybe "When the fault was mitigated: from then on, clients and \
        callers of affected services have the success rate that they had before the fault.";
    "reachable_ns" Integer "ns" maybe "The first time, from the detection on, at which the state \
        of every failed replica was reachable: on its own host, or on enough of its state \
        replicas.";
    "service_recovery_s" Float "s" maybe "Time to mitigate: from the detection until service was \
        restored; 0 without an outage. If state was unreachable at the detection, it counts from \
        when state was reachable again.";
    "possible" Flag "" always "Whether capacity remained: some host that worked had memory for \
        the largest replica that was down.";
    "recoveries" Integer "count" always "Recovery actions on affected replicas.";
    "rungs" Text "" maybe "Their rungs in order, without repetition, joined by ` > `; null without actions.";
    "first_attempt" Flag "" maybe "Whether the first action on each treated replica was verified \
        and a request has succeeded since; null without actions.";
    "suffered_ns" Integer "ns" maybe "Start of the outage: when the success rate of clients, or \
        of callers of an affected service, first fell below its level before the fault; null if \
        it never did.";
    "client_outage_s" Float "s" maybe "Length of the outage, counted from the start of the fault; \
        0 if no client was affected, the length of the run if it never ended (censored).";
    "detection_counted_s" Float "s" maybe "`detection_s` as the objectives count it: the length \
        of the run if the fault was never detected (censored); null if the fault does not count \
        (it had no effect, was over within a second, or began in the warm-up or in the last \
        moments of the run).";
    "recovery_counted_s" Float "s" maybe "`recovery_s` in the same way; null also if the fault lasts beyond the run.";
    "service_recovery_counted_s" Float "s" maybe "`service_recovery_s` in the same way; null also where no client was affected.";
    "restore_s" Float "s" maybe "Time to restore service: from the start of the fault until \
        clients were served as before; 0 if none noticed it. If censored, it runs to the end of \
        the run.";
    "restore_censored" Flag "" maybe "Whether the run ended before service was restored.";
    "restore_detecting_s" Float "s" maybe "The part of `restore_s` before the alarm that led to \
        the recovery.";
    "restore_deciding_s" Float "s" maybe "The part from then until an affected replica began to \
        start; all the rest if none did.";
    "restore_starting_s" Float "s" maybe "The part from then on.";
    "missed_requests" Integer "count" maybe "Requests of clients that failed, got a fallback \
        response or stalled because of the fault. Faults that overlap can share a request.";
    "judged" Flag "" maybe "Whether objectives count the fault: it began neither in the warm-up \
        nor in the last moments of the run.";
};

const SERIES: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "time_ns" Integer "ns" always "End of the interval; it began at the row before, or at zero.";
    "time_s" Float "s" always "The same in seconds.";
    "started" Integer "count" always "Requests made in the interval, warm-up included.";
    "succeeded" Integer "count" always "Requests that succeeded in time without a fallback response.";
    "degraded" Integer "count" always "Requests that succeeded in time with a fallback response \
        (cached or default) or without an optional call.";
    "failed" Integer "count" always "Requests that failed.";
    "latency_p50_s" Float "s" maybe "Median latency of the requests that ended in the interval \
        (relative error at most 1 %); null if none did.";
    "latency_p99_s" Float "s" maybe "99th percentile of the same latencies.";
    "shed" Integer "count" always "Requests from clients and other services that the stack \
        rejected at replicas in the interval.";
    "nodes_up" Integer "count" always "Hosts that are up and not paused, at the end of the interval.";
    "agents_ready" Integer "count" always "Replicas that are ready, at the end of the interval.";
    "jobs" Integer "count" always "Requests queued or in progress at replicas, at the end of the interval.";
    "suspicions" Integer "count" always "Pairs (node, peer) in which the node suspects the peer, at the end of the interval.";
    "stack_messages" Integer "count" always "Messages of the stack sent in the interval.";
    "stack_bytes" Integer "B" always "Total size of these messages.";
    "service_messages" Integer "count" always "Messages of services and clients sent in the interval.";
    "service_bytes" Integer "B" always "Total size of these messages.";
    "stack_cpu_s" Float "s" always "CPU time of the stack over all hosts in the interval.";
    "service_cpu_s" Float "s" always "CPU time of services over all hosts in the interval.";
    "stack_cpu_health_s" Float "s" always "CPU time of the stack spent on detectors, membership, \
        checks, alerts in the interval, at the hosts' nominal speed, counted when the input is \
        handled.";
    "stack_cpu_supervisor_s" Float "s" always "CPU time of the stack spent on supervision, \
        recovery, state in the interval, at the hosts' nominal speed, counted when the input is \
        handled.";
    "stack_cpu_breaker_s" Float "s" always "CPU time of the stack spent on breakers, balancing, \
        retries in the interval, at the hosts' nominal speed, counted when the input is handled.";
    "stack_cpu_overload_s" Float "s" always "CPU time of the stack spent on admission, limits, \
        shedding in the interval, at the hosts' nominal speed, counted when the input is handled.";
    "stack_bytes_health" Integer "B" always "Bytes of the stack's messages about detectors, \
        membership, checks, alerts sent in the interval, without duplicate packets.";
    "stack_bytes_supervisor" Integer "B" always "Bytes of the stack's messages about supervision, \
        recovery, state sent in the interval, without duplicate packets.";
    "stack_bytes_breaker" Integer "B" always "Bytes of the stack's messages about breakers, \
        balancing, retries sent in the interval, without duplicate packets.";
    "stack_bytes_overload" Integer "B" always "Bytes of the stack's messages about admission, \
        limits, shedding sent in the interval, without duplicate packets.";
};

const EVENTS: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "time_ns" Integer "ns" always "True time.";
    "seq" Integer "" always "Seq of the dispatched event during which the row was written; rows \
        of one event stand in the order in which they were written.";
    "kind" Text "" always "What happened. Ground truth: fault_began, fault_ended, node_down, \
        node_up, node_paused, node_resumed, agent_down, agent_starting, agent_ready, \
        agent_served, state_rebuilt; with full detail sent, received, attempt. Reported by a \
        node: suspected, trusted, agent_failed, agent_degraded, agent_healthy, node_degraded, \
        node_healthy, recovery_started, recovery_verified, recovery_failed, recovery_withdrawn, \
        recovery_held, moved, leadership_taken, leadership_lost, breaker, ejected, readmitted, \
        quarantined, service_level, zone_level, cluster_level, alerted, change.";
    "node" Id "" maybe "The host it happened to, the node that reports it, or the sender.";
    "agent" Id "" maybe "The replica.";
    "peer" Id "" maybe "The node that is suspected, trusted, degraded or healthy again, the \
        receiver, the host that a replica is moved to, or the one that keeps a state replica.";
    "fault" Id "" maybe "The fault that begins or ends, or that ended the replica's process.";
    "exit" Text "" maybe "agent_down: abnormal, out_of_memory, stopped or corrupt_state.";
    "justified" Flag "" maybe "suspected, trusted: whether the peer really was down, paused or \
        cut off from the node at that moment.";
    "attempt" Integer "count" maybe "recovery_started, recovery_verified: number of the attempt \
        for this failure, from 1; zone_level: number of the zone; change: the version.";
    "acknowledged" Integer "count" maybe "state_rebuilt: entries that any instance of the replica \
        had acknowledged, without those that an earlier rebuild has lost and this one does not \
        bring back.";
    "kept" Integer "count" maybe "state_rebuilt: of those, entries that the new state has.";
    "bytes" Integer "B" maybe "sent: size of the message.";
    "taken" Flag "" maybe "sent: whether the network took it.";
    "elapsed_ns" Integer "ns" maybe "attempt: from dispatch to end.";
    "outcome" Text "" maybe "attempt: ok, error, refused, timed_out or reset.";
    "cause" Text "" maybe "What the stack has seen: agent_failed, agent_degraded, node_degraded, \
        recovery_started, alerted; change: why it was refused or rolled back.";
    "rung" Text "" maybe "recovery_started, recovery_verified, recovery_failed: rung of the recovery ladder.";
    "state" Text "" maybe "breaker: closed, open or half_open; service_level, zone_level, \
        cluster_level: healthy, unknown, degraded or failed; alerted: info, warning or critical; \
        change: the step.";
    "service" Id "" maybe "breaker: the service that is called; service_level: the service.";
    "trace" Integer "" maybe "quarantined: trace id of the request; change: its number, which for \
        a push is that of its fault.";
    "source" Text "" maybe "state_rebuilt: local, truncated, previous or replica (a state replica \
        fetched from `peer`).";
};

const REASONS: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "subject" Text "" always "What is counted. lost: failed client requests, by the service at \
        which they failed, anywhere in the call graph. substituted: client requests that got a \
        fallback response in place of this service's response. attempt: attempts of calls to the \
        service, by outcome; a failed attempt counts even if another one succeeded. action: what \
        callers did about the service. time: how long requests at its replicas, and calls to it, \
        were in each stage.";
    "service" Text "" always "Name of the service.";
    "reason" Text "" always "The reason, the action or the stage. Stages at replicas: queue, \
        work, calls to others, journal. Stages at callers: network, waiting in vain (for attempts \
        that got no response), pauses before retries (backoff).";
    "load" Text "" maybe "lost, substituted: name of the load.";
    "not_retried" Text "" maybe "lost, substituted: the rule of the stack that ended the call, \
        though its caller had retries left.";
    "component" Text "" maybe "The component of the stack that decided it: health, supervisor, \
        breaker or overload; null if the stack did not.";
    "parameter" Text "" maybe "The parameter of the stack to look at first.";
    "count" Integer "count" always "How many. time: over how many requests or attempts.";
    "time_s" Float "s" maybe "time: the total.";
};

const SLOS: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "slo" Text "" always "Name of the SLO.";
    "limit" Float "" always "The limit: a share, or a time in seconds.";
    "least" Flag "" always "Whether the limit is a minimum; otherwise it is a maximum.";
    "value" Float "" maybe "The value in this run, in the unit of the limit; null if there was nothing to measure.";
    "kept" Flag "" maybe "Whether the SLO is met.";
};

const OUTAGES: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "start_ns" Integer "ns" always "When the first affected request was made; the end of the warm-up at the earliest.";
    "end_ns" Integer "ns" maybe "From when on requests succeeded again; null if the run ended first.";
    "length_s" Float "s" always "From the start to the end, or to the end of the run.";
    "requests" Integer "count" always "Requests that the affected loads made during the outage.";
    "failed" Integer "count" always "Of those, the ones that failed, got a fallback response or stalled.";
    "cause" Text "" always "Kind of the first cause: fault, change (of configuration), \
        membership, startup or unexplained.";
    "fault" Id "" maybe "The first fault among the causes, as in the table of incidents.";
    "causes" Text "" always "Names of all likely causes in order of time, separated by commas.";
};

const ALERTS: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "time_ns" Integer "ns" always "When the alert was sent.";
    "time_s" Float "s" always "The same in seconds.";
    "node" Id "" always "The node that sent it.";
    "receiver" Text "" always "The receiver of its route (`[[alerts.route]]`), or else `operator`.";
    "state" Text "" always "firing or resolved.";
    "severity" Text "" always "info, warning or critical.";
    "subject" Text "" always "What it is about: replica, host or service.";
    "service" Text "" maybe "Name of that service, or of the replica's.";
    "agent" Id "" maybe "That replica, as in the table of events.";
    "host" Id "" maybe "That host.";
    "cause" Text "" always "What seems to be wrong.";
};

const CHANGES: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "time_ns" Integer "ns" always "When it was pushed, planned or set.";
    "time_s" Float "s" always "The same in seconds.";
    "change" Id "" always "Its number in the table of events. A controller's actions, which are not \
        there, are numbered from 0.";
    "name" Text "" always "The name of the push, `optimizer` or `controller`.";
    "state" Text "" maybe "Its last step, such as kept, refused, finished or rolled back; `set` \
        for a controller's action.";
    "reason" Text "" always "What it changes and why, or why a plan changes nothing; then why it \
        was refused or rolled back.";
    "applied_s" Float "s" maybe "Of a change that stayed: when all nodes had it.";
    "error_rate_before" Float "" maybe "Of such a change: the share of failed requests since the \
        one before it, or since the warm-up.";
    "error_rate_after" Float "" maybe "The same until the next one, or until the end.";
};

const CONTROL: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "time_ns" Integer "ns" always "End of the period.";
    "time_s" Float "s" always "The same in seconds.";
    "service" Text "" always "Name of the service.";
    "entry" Flag "" always "Whether clients send their requests to it.";
    "rate" Float "1/s" always "Calls to it that began in the period, without retries.";
    "latency_s" Float "s" always "Mean time of those that ended, as their callers saw it; 0 if none did.";
    "latency_p99_s" Float "s" always "Their 99th percentile (at most 1 % too high).";
    "errors" Float "" always "The share of them that failed.";
    "utilization" Float "" always "Mean cores used by the replicas that were ready for the whole period.";
    "replicas" Integer "count" always "Replicas that were wanted in the period.";
    "ready" Integer "count" always "Those that took requests at its end.";
    "starting" Integer "count" always "Those that were starting then.";
    "dimmer" Float "" maybe "Factor on the chance of optional calls to it in the period; null \
        without such calls.";
};

const FIGURES: &[ColumnDefinition] = columns! {
    "run_id" Text "" always "The run.";
    "figure" Text "" always "Its name, such as `script.utility` or `load.users.client_loss`.";
    "value" Float "" always "Its value. A figure without one has no row.";
};

impl Table {
    /// Its file in a results folder.
    pub fn file(self) -> String {
        format!("{}.parquet", self.name())
    }

    /// What its rows are.
    pub fn help(self) -> &'static str {
        match self {
            Table::Runs => {
                "One row per run: what was run, and every objective (null where the run gives \
                 nothing to measure). The window of an objective is from the end of the warm-up \
                 to the end of the run, unless it says otherwise."
            }
            Table::Loads => {
                "One row per run and load: its requests by outcome, over the window of the \
                 objectives."
            }
            Table::Latencies => {
                "Histograms of the latencies of requests, over the window of the objectives."
            }
            Table::Incidents => {
                "One row per fault that began, joined by ground truth with its detection, the \
                 actions against it and its recovery."
            }
            Table::Series => "One row per interval of simulated time.",
            Table::Events => {
                "The trace: changes of state, beliefs and actions; with full detail every message \
                 and every attempt of a call as well."
            }
            Table::Slos => "One row per SLO of the scenario (`[[slo]]`).",
            Table::Outages => {
                "One row per outage: a period after the warm-up in which more client requests \
                 failed than usual, whatever the cause."
            }
            Table::Changes => {
                "One row per push, per plan of the optimizer, and per action of a controller that \
                 has changed something. With the series it makes the learning curve."
            }
            Table::Control => "One row per period of a controller and service: what it has seen.",
            Table::Figures => {
                "One row per figure that only some runs have: those of a script, and those of \
                 each of several loads."
            }
            Table::Alerts => {
                "One row each time that a node tells a receiver of an alert or of its end. Several \
                 nodes may report one fault."
            }
            Table::Reasons => {
                "Why requests and calls failed, at which service and by which part of the stack, \
                 and how time was spent. Only what began after the warm-up and has ended counts."
            }
        }
    }

    /// The columns by which rows are sorted within a run; runs follow each other by `run_id`.
    pub fn sorted_by(self) -> &'static [&'static str] {
        match self {
            Table::Runs => &["run_id"],
            Table::Loads => &["run_id"],
            Table::Latencies => &["run_id", "load", "requests", "latency_s"],
            Table::Incidents => &["run_id", "fault"],
            Table::Series => &["run_id", "time_ns"],
            Table::Events => &["run_id", "time_ns", "seq"],
            Table::Reasons => &["run_id", "subject", "service", "reason"],
            Table::Slos => &["run_id"],
            Table::Outages => &["run_id", "start_ns"],
            Table::Alerts | Table::Changes | Table::Control => &["run_id", "time_ns"],
            Table::Figures => &["run_id", "figure"],
        }
    }

    /// Its columns, in order.
    pub fn columns(self) -> Vec<ColumnDefinition> {
        match self {
            Table::Runs => {
                let objectives = DEFINITIONS.iter().map(|objective| ColumnDefinition {
                    name: objective.name,
                    kind: ColumnKind::Float,
                    unit: objective.unit.symbol(),
                    optional: true,
                    help: objective.help,
                });
                RUNS.iter().copied().chain(objectives).collect()
            }
            Table::Loads => LOADS.to_vec(),
            Table::Latencies => LATENCIES.to_vec(),
            Table::Incidents => INCIDENTS.to_vec(),
            Table::Series => SERIES.to_vec(),
            Table::Events => EVENTS.to_vec(),
            Table::Reasons => REASONS.to_vec(),
            Table::Slos => SLOS.to_vec(),
            Table::Outages => OUTAGES.to_vec(),
            Table::Alerts => ALERTS.to_vec(),
            Table::Changes => CHANGES.to_vec(),
            Table::Control => CONTROL.to_vec(),
            Table::Figures => FIGURES.to_vec(),
        }
    }

    /// Its schema in polars.
    pub fn schema(self) -> Schema {
        self.columns()
            .into_iter()
            .map(|column| Field::new(column.name.into(), column.kind.dtype()))
            .collect()
    }
}

/// The reference of all tables, in Markdown.
pub fn reference() -> String {
    let mut text = format!(
        "Schema version {SCHEMA_VERSION}. Instants are true simulated time since the start of the \
         run. Units stand in the metadata of each column (`unit`) and of each file \
         (`hms.units`).\n"
    );
    for table in Table::ALL {
        let sorted =
            table.sorted_by().iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
        let _ = write!(text, "\n### {}\n\n{} Sorted by {sorted}.\n\n", table.name(), table.help());
        text.push_str("| column | type | unit | meaning |\n|---|---|---|---|\n");
        for column in table.columns() {
            let null = if column.optional { ", null" } else { "" };
            let _ = writeln!(
                text,
                "| `{}` | {}{null} | {} | {} |",
                column.name,
                column.kind.name(),
                column.unit,
                column.help
            );
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_schema_is_the_documented_one() {
        insta::assert_snapshot!(reference());
    }

    #[test]
    fn names_within_a_table_are_distinct() {
        for table in Table::ALL {
            let mut names: Vec<_> = table.columns().iter().map(|column| column.name).collect();
            let count = names.len();
            names.sort_unstable();
            names.dedup();
            assert_eq!(names.len(), count, "{}", table.name());
        }
    }

    #[test]
    fn a_name_that_ends_in_a_unit_of_time_states_that_unit() {
        for column in Table::ALL.into_iter().flat_map(Table::columns) {
            for unit in ["ns", "s"] {
                if column.name.ends_with(&format!("_{unit}")) {
                    assert_eq!(column.unit, unit, "{}", column.name);
                }
            }
        }
    }

    #[test]
    fn tables_are_sorted_by_columns_that_they_have() {
        for table in Table::ALL {
            for name in table.sorted_by() {
                assert!(
                    table.columns().iter().any(|column| column.name == *name),
                    "{} {name}",
                    table.name()
                );
            }
        }
    }
}
