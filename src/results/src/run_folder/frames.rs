//! Converts rows of a run to polars frames, column by column, according to the schema.

use hms_inputs::Inputs;
use hms_machine::sort::SharedSort;
use hms_machine::{
    AlertSubject, BreakerState, CallOutcome, Cause, Component, Duration, Exit, Instant, Level,
    Record, ServiceId, StateSource, Whole,
};
use hms_scenario::model::{Run, Slo};
use hms_trial::{
    AlertRow, CauseKind, DetectionKind, Incident, LoadRecord, Outage, OutageCause, Outcome,
    SeriesRow, TraceKind, TraceRow,
};
use polars::prelude::*;

use super::changes::{changes, control};
use super::reasons::NamedReason;
use super::schema::{ColumnDefinition, ColumnKind, Table};

/// Rows of the trace in one frame, which becomes one row group of the file.
pub(crate) const TRACE_ROWS: usize = 1 << 17;

/// Builds a frame column by column, in the order of the schema; a name or type that is not the
/// schema's next one is a bug and panics.
pub(super) struct FrameBuilder {
    table: Table,
    definitions: std::vec::IntoIter<ColumnDefinition>,
    columns: Vec<Column>,
    height: usize,
}

impl FrameBuilder {
    pub(super) fn new(table: Table, height: usize) -> Self {
        let definitions = table.columns();
        FrameBuilder {
            table,
            columns: Vec::with_capacity(definitions.len()),
            definitions: definitions.into_iter(),
            height,
        }
    }

    fn next(&mut self, name: &str, kind: ColumnKind, optional: bool) -> PlSmallStr {
        let next = self.definitions.next();
        let next = next.unwrap_or_else(|| panic!("{} has no column {name}", self.table.name()));
        assert_eq!(
            (next.name, next.kind, next.optional),
            (name, kind, optional),
            "column of {}",
            self.table.name()
        );
        name.into()
    }

    fn push(&mut self, column: impl IntoColumn) {
        self.columns.push(column.into_column());
    }

    /// One text in every row.
    pub(super) fn same_text(&mut self, name: &str, text: &str) {
        let name = self.next(name, ColumnKind::Text, false);
        self.columns.push(Column::new_scalar(
            name,
            Scalar::new(DataType::String, AnyValue::StringOwned(text.into())),
            self.height,
        ));
    }

    pub(super) fn texts<'a>(&mut self, name: &str, values: impl Iterator<Item = &'a str>) {
        let name = self.next(name, ColumnKind::Text, false);
        self.push(StringChunked::from_iter_values(name, values));
    }

    pub(super) fn texts_maybe<'a>(
        &mut self,
        name: &str,
        values: impl Iterator<Item = Option<&'a str>>,
    ) {
        let name = self.next(name, ColumnKind::Text, true);
        self.push(StringChunked::from_iter_options(name, values));
    }

    pub(super) fn integers(&mut self, name: &str, values: impl Iterator<Item = u64>) {
        let name = self.next(name, ColumnKind::Integer, false);
        self.push(Int64Chunked::from_iter_values(name, values.map(signed)));
    }

    fn integers_maybe(&mut self, name: &str, values: impl Iterator<Item = Option<u64>>) {
        let name = self.next(name, ColumnKind::Integer, true);
        self.push(Int64Chunked::from_iter_options(name, values.map(|value| value.map(signed))));
    }

    fn unsigned(&mut self, name: &str, values: impl Iterator<Item = u64>) {
        let name = self.next(name, ColumnKind::Unsigned, false);
        self.push(UInt64Chunked::from_iter_values(name, values));
    }

    pub(super) fn ids(&mut self, name: &str, values: impl Iterator<Item = u32>) {
        let name = self.next(name, ColumnKind::Id, false);
        self.push(UInt32Chunked::from_iter_values(name, values));
    }

    fn ids_maybe(&mut self, name: &str, values: impl Iterator<Item = Option<u32>>) {
        let name = self.next(name, ColumnKind::Id, true);
        self.push(UInt32Chunked::from_iter_options(name, values));
    }

    pub(super) fn floats(&mut self, name: &str, values: impl Iterator<Item = f64>) {
        let name = self.next(name, ColumnKind::Float, false);
        self.push(Float64Chunked::from_iter_values(name, values));
    }

    pub(super) fn floats_maybe(&mut self, name: &str, values: impl Iterator<Item = Option<f64>>) {
        let name = self.next(name, ColumnKind::Float, true);
        self.push(Float64Chunked::from_iter_options(name, values));
    }

    pub(super) fn flags(&mut self, name: &str, values: impl Iterator<Item = bool>) {
        let name = self.next(name, ColumnKind::Flag, false);
        self.push(BooleanChunked::from_iter_options(name, values.map(Some)));
    }

    fn flags_maybe(&mut self, name: &str, values: impl Iterator<Item = Option<bool>>) {
        let name = self.next(name, ColumnKind::Flag, true);
        self.push(BooleanChunked::from_iter_options(name, values));
    }

    pub(super) fn finish(mut self) -> DataFrame {
        if let Some(missing) = self.definitions.next() {
            panic!("column {} of {} was not built", missing.name, self.table.name());
        }
        DataFrame::new(self.height, self.columns)
            .expect("columns of one length with distinct names")
    }
}

/// Times beyond 292 years and counts beyond 2^63 count as that.
fn signed(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

fn seconds(duration: Duration) -> f64 {
    duration.as_secs_f64()
}

/// The frame of one table of one run; the trace whole, whatever its length.
pub fn frame(table: Table, inputs: &Inputs, outcome: &Outcome) -> DataFrame {
    let run_id = inputs.run_id();
    match table {
        Table::Runs => runs(run_id, inputs, outcome),
        Table::Loads => loads(run_id, inputs, &outcome.recorder.loads),
        Table::Latencies => latencies(run_id, inputs, &outcome.recorder.loads),
        Table::Incidents => incidents(run_id, outcome, &inputs.scenario().run),
        Table::Series => series(run_id, &outcome.recorder.series),
        Table::Events => events(run_id, &outcome.recorder.trace),
        Table::Reasons => reasons(run_id, &super::reasons::reasons_of(inputs.scenario(), outcome)),
        Table::Slos => slos(run_id, &inputs.scenario().slos, &outcome.slos),
        Table::Outages => outages(run_id, &outcome.outages),
        Table::Alerts => alerts(run_id, inputs, &outcome.recorder.alerts),
        Table::Changes => changes(run_id, inputs, outcome),
        Table::Control => control(run_id, inputs, outcome),
        Table::Figures => figures(run_id, inputs, outcome),
    }
}

fn runs(run_id: &str, inputs: &Inputs, outcome: &Outcome) -> DataFrame {
    let mut frame = FrameBuilder::new(Table::Runs, 1);
    let duration = inputs.scenario().run.duration;
    frame.same_text("run_id", run_id);
    frame.same_text("scenario", &inputs.scenario().name);
    frame.unsigned("seed", [outcome.seed.0].into_iter());
    frame.same_text("trace_hash", &outcome.hash.to_string());
    frame.integers("events", [outcome.events].into_iter());
    frame.integers("simulated_ns", [duration.as_nanos()].into_iter());
    frame.floats("simulated_s", [seconds(duration)].into_iter());
    for objective in &outcome.objectives {
        frame.floats_maybe(objective.definition.name, [objective.value].into_iter());
    }
    frame.finish()
}

fn loads(run_id: &str, inputs: &Inputs, records: &[LoadRecord]) -> DataFrame {
    let mut frame = FrameBuilder::new(Table::Loads, records.len());
    let requests = || records.iter().map(|record| record.requests);
    frame.same_text("run_id", run_id);
    frame.texts("load", inputs.scenario().loads.iter().map(|load| load.name.as_str()));
    frame.integers("started", requests().map(|requests| requests.started));
    frame.integers("succeeded", requests().map(|requests| requests.succeeded));
    frame.integers("degraded", requests().map(|requests| requests.degraded));
    frame.integers("failed", requests().map(|requests| requests.failed));
    frame.integers("open", requests().map(|requests| requests.open()));
    frame.finish()
}

fn latencies(run_id: &str, inputs: &Inputs, records: &[LoadRecord]) -> DataFrame {
    let mut loads: Vec<_> =
        inputs.scenario().loads.iter().map(|load| load.name.as_str()).zip(records).collect();
    loads.shared_sort_by_key(|(name, _)| *name);
    let mut rows: Vec<(&str, &str, f64, u64)> = Vec::new();
    for (name, record) in loads {
        for (requests, histogram) in [("answered", &record.succeeded), ("ended", &record.ended)] {
            let buckets = histogram.iter_recorded();
            rows.extend(buckets.map(|bucket| {
                (
                    name,
                    requests,
                    bucket.value_iterated_to() as f64 / 1e9,
                    bucket.count_since_last_iteration(),
                )
            }));
        }
    }
    let mut frame = FrameBuilder::new(Table::Latencies, rows.len());
    frame.same_text("run_id", run_id);
    frame.texts("load", rows.iter().map(|row| row.0));
    frame.texts("requests", rows.iter().map(|row| row.1));
    frame.floats("latency_s", rows.iter().map(|row| row.2));
    frame.integers("count", rows.iter().map(|row| row.3));
    frame.finish()
}

/// The incidents table: one row for each fault, with its detection, recovery and effect on clients.
fn incidents(run_id: &str, outcome: &Outcome, run: &Run) -> DataFrame {
    let run_length = run.duration;
    let rows = || outcome.incidents.iter();
    let nanos = |instant: Option<Instant>| instant.map(Instant::as_nanos);

    let mut frame = FrameBuilder::new(Table::Incidents, outcome.incidents.len());
    frame.same_text("run_id", run_id);
    frame.ids("fault", rows().map(|incident| incident.fault.0));
    frame.texts("name", rows().map(|incident| incident.name.as_str()));
    frame.texts("kind", rows().map(|incident| incident.kind));
    frame.texts("victims", rows().map(|incident| incident.victims.as_str()));
    frame.integers("start_ns", rows().map(|incident| incident.start.as_nanos()));
    frame.integers_maybe("end_ns", rows().map(|incident| nanos(incident.end)));

    frame.integers_maybe("detected_ns", rows().map(|incident| nanos(incident.detected)));
    frame.ids_maybe("detector", rows().map(|incident| incident.detector.map(|node| node.0)));
    frame.integers("actions", rows().map(|incident| u64::from(incident.actions)));
    frame.integers_maybe("recovered_ns", rows().map(|incident| nanos(incident.recovered)));
    frame.integers_maybe("verified_ns", rows().map(|incident| nanos(incident.verified)));
    frame
        .floats_maybe("detection_s", rows().map(|incident| incident.detection_time().map(seconds)));
    frame.floats_maybe("recovery_s", rows().map(|incident| incident.recovery_time().map(seconds)));
    frame.floats_maybe("outage_s", rows().map(|incident| incident.outage().map(seconds)));
    frame.texts_maybe(
        "notice",
        rows().map(|incident| incident.detected_as.map(DetectionKind::name)),
    );
    frame.texts_maybe("cause", rows().map(|incident| incident.cause.map(Cause::name)));

    frame.integers_maybe("restored_ns", rows().map(|incident| nanos(incident.restored)));
    frame.integers_maybe("reachable_ns", rows().map(|incident| nanos(incident.reachable)));
    frame.floats_maybe(
        "service_recovery_s",
        rows().map(|incident| incident.service_recovery().map(seconds)),
    );
    frame.flags("possible", rows().map(|incident| incident.possible));
    frame.integers("recoveries", rows().map(|incident| incident.recoveries.len() as u64));
    let rungs: Vec<Option<String>> = rows().map(Incident::rungs).collect();
    frame.texts_maybe("rungs", rungs.iter().map(Option::as_deref));
    frame.flags_maybe("first_attempt", rows().map(Incident::first_attempt));
    frame.integers_maybe("suffered_ns", rows().map(|incident| nanos(incident.suffered)));
    frame.floats_maybe(
        "client_outage_s",
        rows().map(|incident| Some(seconds(incident.client_outage(run_length)))),
    );

    // These columns count a censored time as the length of the run. Leaving it out would make a
    // stack look better for detecting less.
    let counted = |read: fn(&Incident, Duration) -> Option<Duration>| {
        let is_judged = |incident: &&Incident| incident.is_judged(run);
        rows().map(move |incident| {
            Some(incident)
                .filter(is_judged)
                .and_then(|incident| read(incident, run_length))
                .map(seconds)
        })
    };
    frame.floats_maybe("detection_counted_s", counted(Incident::detection_or_worst));
    frame.floats_maybe("recovery_counted_s", counted(Incident::recovery_or_worst));
    frame.floats_maybe("service_recovery_counted_s", counted(Incident::service_recovery_or_worst));

    let restorations = || rows().map(|incident| incident.restoration);
    frame.floats_maybe(
        "restore_s",
        restorations().map(|restoration| Some(seconds(restoration.time))),
    );
    frame.flags_maybe(
        "restore_censored",
        restorations().map(|restoration| Some(restoration.is_censored)),
    );
    frame.floats_maybe(
        "restore_detecting_s",
        restorations().map(|restoration| Some(seconds(restoration.detecting))),
    );
    frame.floats_maybe(
        "restore_deciding_s",
        restorations().map(|restoration| Some(seconds(restoration.deciding))),
    );
    frame.floats_maybe(
        "restore_starting_s",
        restorations().map(|restoration| Some(seconds(restoration.starting))),
    );
    frame.integers_maybe(
        "missed_requests",
        restorations().map(|restoration| Some(restoration.missed)),
    );
    frame.flags_maybe("judged", rows().map(|incident| Some(incident.is_judged(run))));
    frame.finish()
}

fn series(run_id: &str, rows: &[SeriesRow]) -> DataFrame {
    let mut frame = FrameBuilder::new(Table::Series, rows.len());
    // The simulator writes zero where no request ended.
    let latency =
        |row: &SeriesRow, latency: Duration| (row.requests.ended() > 0).then(|| seconds(latency));
    frame.same_text("run_id", run_id);
    frame.integers("time_ns", rows.iter().map(|row| row.at.as_nanos()));
    frame.floats("time_s", rows.iter().map(|row| row.at.as_secs_f64()));
    frame.integers("started", rows.iter().map(|row| row.requests.started));
    frame.integers("succeeded", rows.iter().map(|row| row.requests.succeeded));
    frame.integers("degraded", rows.iter().map(|row| row.requests.degraded));
    frame.integers("failed", rows.iter().map(|row| row.requests.failed));
    frame.floats_maybe("latency_p50_s", rows.iter().map(|row| latency(row, row.latency_p50)));
    frame.floats_maybe("latency_p99_s", rows.iter().map(|row| latency(row, row.latency_p99)));
    frame.integers("shed", rows.iter().map(|row| row.shed));
    frame.integers("nodes_up", rows.iter().map(|row| u64::from(row.nodes_up)));
    frame.integers("agents_ready", rows.iter().map(|row| u64::from(row.agents_ready)));
    frame.integers("jobs", rows.iter().map(|row| u64::from(row.jobs)));
    frame.integers("suspicions", rows.iter().map(|row| u64::from(row.suspicions)));
    frame.integers("stack_messages", rows.iter().map(|row| row.stack_messages));
    frame.integers("stack_bytes", rows.iter().map(|row| row.stack_bytes));
    frame.integers("service_messages", rows.iter().map(|row| row.service_messages));
    frame.integers("service_bytes", rows.iter().map(|row| row.service_bytes));
    frame.floats("stack_cpu_s", rows.iter().map(|row| seconds(row.stack_cpu)));
    frame.floats("service_cpu_s", rows.iter().map(|row| seconds(row.service_cpu)));
    for component in Component::ALL {
        let name = format!("stack_cpu_{}_s", component.name());
        frame.floats(&name, rows.iter().map(|row| seconds(row.stack_cpu_by[component.index()])));
    }
    for component in Component::ALL {
        let name = format!("stack_bytes_{}", component.name());
        frame.integers(&name, rows.iter().map(|row| row.stack_bytes_by[component.index()]));
    }
    frame.finish()
}

fn reasons(run_id: &str, rows: &[NamedReason]) -> DataFrame {
    let mut frame = FrameBuilder::new(Table::Reasons, rows.len());
    frame.same_text("run_id", run_id);
    frame.texts("subject", rows.iter().map(|row| row.subject.name()));
    frame.texts("service", rows.iter().map(|row| row.service.as_str()));
    frame.texts("reason", rows.iter().map(|row| row.reason.as_str()));
    frame.texts_maybe("load", rows.iter().map(|row| row.load.as_deref()));
    frame.texts_maybe("not_retried", rows.iter().map(|row| row.not_retried.as_deref()));
    frame.texts_maybe("component", rows.iter().map(|row| row.component.as_deref()));
    frame.texts_maybe("parameter", rows.iter().map(|row| row.parameter.as_deref()));
    frame.integers("count", rows.iter().map(|row| row.count));
    frame.floats_maybe("time_s", rows.iter().map(|row| row.seconds));
    frame.finish()
}

fn slos(run_id: &str, slos: &[Slo], values: &[Option<f64>]) -> DataFrame {
    let mut frame = FrameBuilder::new(Table::Slos, slos.len());
    frame.same_text("run_id", run_id);
    frame.texts("slo", slos.iter().map(|slo| slo.name.as_str()));
    frame.floats("limit", slos.iter().map(|slo| slo.goal.limit()));
    frame.flags("least", slos.iter().map(|slo| slo.goal.is_least()));
    frame.floats_maybe("value", values.iter().copied());
    frame.flags_maybe(
        "kept",
        slos.iter().zip(values).map(|(slo, value)| value.map(|value| slo.goal.kept(value))),
    );
    frame.finish()
}

fn outages(run_id: &str, outages: &[Outage]) -> DataFrame {
    let fault = |cause: &OutageCause| {
        if let CauseKind::Fault(fault) = cause.kind { Some(fault.0) } else { None }
    };
    let names: Vec<String> = outages.iter().map(Outage::cause_names).collect();
    let mut frame = FrameBuilder::new(Table::Outages, outages.len());
    frame.same_text("run_id", run_id);
    frame.integers("start_ns", outages.iter().map(|outage| outage.start.as_nanos()));
    frame.integers_maybe("end_ns", outages.iter().map(|outage| outage.end.map(Instant::as_nanos)));
    frame.floats("length_s", outages.iter().map(|outage| seconds(outage.length)));
    frame.integers("requests", outages.iter().map(|outage| outage.requests));
    frame.integers("failed", outages.iter().map(|outage| outage.failed));
    frame.texts("cause", outages.iter().map(|outage| outage.causes[0].kind.name()));
    frame.ids_maybe("fault", outages.iter().map(|outage| outage.causes.iter().find_map(fault)));
    frame.texts("causes", names.iter().map(String::as_str));
    frame.finish()
}

fn alerts(run_id: &str, inputs: &Inputs, rows: &[AlertRow]) -> DataFrame {
    let name = |service: ServiceId| Some(inputs.scenario().services[service.index()].name.as_str());
    let places = || {
        rows.iter().map(|row| match row.alert.subject {
            AlertSubject::Replica(service, agent) => (name(service), Some(agent.0), None),
            AlertSubject::Host(host) => (None, None, Some(host.0)),
            AlertSubject::Service(service) => (name(service), None, None),
        })
    };

    let mut frame = FrameBuilder::new(Table::Alerts, rows.len());
    frame.same_text("run_id", run_id);
    frame.integers("time_ns", rows.iter().map(|row| row.at.as_nanos()));
    frame.floats("time_s", rows.iter().map(|row| row.at.as_secs_f64()));
    frame.ids("node", rows.iter().map(|row| row.node.0));
    frame.texts("receiver", rows.iter().map(|row| row.alert.receiver.as_str()));
    frame.texts("state", rows.iter().map(|row| row.alert.state()));
    frame.texts("severity", rows.iter().map(|row| row.alert.severity.name()));
    frame.texts("subject", rows.iter().map(|row| row.alert.subject.kind()));
    frame.texts_maybe("service", places().map(|(service, _, _)| service));
    frame.ids_maybe("agent", places().map(|(_, agent, _)| agent));
    frame.ids_maybe("host", places().map(|(_, _, host)| host));
    frame.texts("cause", rows.iter().map(|row| row.alert.cause.name()));
    frame.finish()
}

fn figures(run_id: &str, inputs: &Inputs, outcome: &Outcome) -> DataFrame {
    let figures = outcome.further_figures(inputs.scenario());
    let mut frame = FrameBuilder::new(Table::Figures, figures.len());
    frame.same_text("run_id", run_id);
    frame.texts("figure", figures.keys().map(String::as_str));
    frame.floats("value", figures.values().copied());
    frame.finish()
}

/// What a row of the trace says, laid out in columns.
#[derive(Clone, Copy, Default)]
struct EventFields {
    kind: &'static str,
    node: Option<u32>,
    agent: Option<u32>,
    peer: Option<u32>,
    fault: Option<u32>,
    exit: Option<&'static str>,
    justified: Option<bool>,
    attempt: Option<u64>,
    acknowledged: Option<u64>,
    kept: Option<u64>,
    bytes: Option<u64>,
    taken: Option<bool>,
    elapsed: Option<u64>,
    outcome: Option<&'static str>,
    cause: Option<&'static str>,
    rung: Option<&'static str>,
    state: Option<&'static str>,
    service: Option<u32>,
    trace: Option<u64>,
    source: Option<&'static str>,
}

/// The frame of some rows of the trace.
pub fn events(run_id: &str, rows: &[TraceRow]) -> DataFrame {
    let fields: Vec<EventFields> = rows.iter().map(|row| event_fields(row.kind)).collect();
    let mut frame = FrameBuilder::new(Table::Events, rows.len());
    frame.same_text("run_id", run_id);
    frame.integers("time_ns", rows.iter().map(|row| row.at.as_nanos()));
    frame.integers("seq", rows.iter().map(|row| row.seq));
    frame.texts("kind", fields.iter().map(|fields| fields.kind));
    frame.ids_maybe("node", fields.iter().map(|fields| fields.node));
    frame.ids_maybe("agent", fields.iter().map(|fields| fields.agent));
    frame.ids_maybe("peer", fields.iter().map(|fields| fields.peer));
    frame.ids_maybe("fault", fields.iter().map(|fields| fields.fault));
    frame.texts_maybe("exit", fields.iter().map(|fields| fields.exit));
    frame.flags_maybe("justified", fields.iter().map(|fields| fields.justified));
    frame.integers_maybe("attempt", fields.iter().map(|fields| fields.attempt));
    frame.integers_maybe("acknowledged", fields.iter().map(|fields| fields.acknowledged));
    frame.integers_maybe("kept", fields.iter().map(|fields| fields.kept));
    frame.integers_maybe("bytes", fields.iter().map(|fields| fields.bytes));
    frame.flags_maybe("taken", fields.iter().map(|fields| fields.taken));
    frame.integers_maybe("elapsed_ns", fields.iter().map(|fields| fields.elapsed));
    frame.texts_maybe("outcome", fields.iter().map(|fields| fields.outcome));
    frame.texts_maybe("cause", fields.iter().map(|fields| fields.cause));
    frame.texts_maybe("rung", fields.iter().map(|fields| fields.rung));
    frame.texts_maybe("state", fields.iter().map(|fields| fields.state));
    frame.ids_maybe("service", fields.iter().map(|fields| fields.service));
    frame.integers_maybe("trace", fields.iter().map(|fields| fields.trace));
    frame.texts_maybe("source", fields.iter().map(|fields| fields.source));
    frame.finish()
}

fn event_fields(kind: TraceKind) -> EventFields {
    let on_node = |kind, node: hms_machine::NodeId| EventFields {
        kind,
        node: Some(node.0),
        ..EventFields::default()
    };
    let of_agent = |kind, agent: hms_machine::AgentId, node: hms_machine::NodeId| EventFields {
        kind,
        node: Some(node.0),
        agent: Some(agent.0),
        ..EventFields::default()
    };
    match kind {
        TraceKind::FaultBegan(fault) => {
            EventFields { kind: "fault_began", fault: Some(fault.0), ..EventFields::default() }
        }
        TraceKind::FaultEnded(fault) => {
            EventFields { kind: "fault_ended", fault: Some(fault.0), ..EventFields::default() }
        }
        TraceKind::NodeDown(node) => on_node("node_down", node),
        TraceKind::NodeUp(node) => on_node("node_up", node),
        TraceKind::NodePaused(node) => on_node("node_paused", node),
        TraceKind::NodeResumed(node) => on_node("node_resumed", node),
        TraceKind::AgentDown { agent, node, exit, fault } => EventFields {
            fault: fault.map(|fault| fault.0),
            exit: Some(exit_name(exit)),
            ..of_agent("agent_down", agent, node)
        },
        TraceKind::AgentStarting { agent, node } => of_agent("agent_starting", agent, node),
        TraceKind::AgentReady { agent, node } => of_agent("agent_ready", agent, node),
        TraceKind::AgentServed { agent, node } => of_agent("agent_served", agent, node),
        TraceKind::StateRebuilt { agent, node, acknowledged, kept, source } => EventFields {
            acknowledged: Some(acknowledged),
            kept: Some(kept),
            peer: state_replica(source),
            source: Some(source_name(source)),
            ..of_agent("state_rebuilt", agent, node)
        },
        TraceKind::Stack { node, record, justified } => {
            EventFields { node: Some(node.0), ..say_record(record, justified) }
        }
        TraceKind::Sent { from, to, bytes, taken } => EventFields {
            peer: Some(to.0),
            bytes: Some(bytes.0),
            taken: Some(taken),
            ..on_node("sent", from)
        },
        TraceKind::Received { from, to } => {
            EventFields { peer: Some(to.0), ..on_node("received", from) }
        }
        TraceKind::Attempt { agent, elapsed, outcome } => EventFields {
            kind: "attempt",
            agent: agent.map(|agent| agent.0),
            elapsed: Some(elapsed.as_nanos()),
            outcome: Some(outcome_name(outcome)),
            ..EventFields::default()
        },
    }
}

fn say_record(record: Record, justified: bool) -> EventFields {
    let of_peer = |kind, peer: hms_machine::NodeId| EventFields {
        kind,
        peer: Some(peer.0),
        justified: Some(justified),
        ..EventFields::default()
    };
    let of_agent = |kind, agent: hms_machine::AgentId| EventFields {
        kind,
        agent: Some(agent.0),
        ..EventFields::default()
    };
    match record {
        Record::Suspected(peer) => of_peer("suspected", peer),
        Record::Trusted(peer) => of_peer("trusted", peer),
        Record::AgentFailed { agent, cause } => {
            EventFields { cause: Some(cause.name()), ..of_agent("agent_failed", agent) }
        }
        Record::AgentDegraded { agent, cause } => {
            EventFields { cause: Some(cause.name()), ..of_agent("agent_degraded", agent) }
        }
        Record::AgentHealthy(agent) => of_agent("agent_healthy", agent),
        Record::NodeDegraded { node, cause } => EventFields {
            kind: "node_degraded",
            peer: Some(node.0),
            cause: Some(cause.name()),
            ..EventFields::default()
        },
        Record::NodeHealthy(node) => {
            EventFields { kind: "node_healthy", peer: Some(node.0), ..EventFields::default() }
        }
        Record::RecoveryStarted { agent, rung, cause, attempt } => EventFields {
            attempt: Some(u64::from(attempt)),
            cause: Some(cause.name()),
            rung: Some(rung.name()),
            ..of_agent("recovery_started", agent)
        },
        Record::RecoveryVerified { agent, rung, attempt } => EventFields {
            attempt: Some(u64::from(attempt)),
            rung: Some(rung.name()),
            ..of_agent("recovery_verified", agent)
        },
        Record::RecoveryFailed { agent, rung } => {
            EventFields { rung: Some(rung.name()), ..of_agent("recovery_failed", agent) }
        }
        Record::RecoveryWithdrawn(agent) => of_agent("recovery_withdrawn", agent),
        Record::RecoveryHeld(agent) => of_agent("recovery_held", agent),
        Record::Moved { agent, to } => EventFields { peer: Some(to.0), ..of_agent("moved", agent) },
        Record::LeadershipTaken => {
            EventFields { kind: "leadership_taken", ..EventFields::default() }
        }
        Record::LeadershipLost => EventFields { kind: "leadership_lost", ..EventFields::default() },
        Record::Breaker { service, agent, state } => EventFields {
            kind: "breaker",
            service: Some(service.0),
            agent: agent.map(|agent| agent.0),
            state: Some(breaker_name(state)),
            ..EventFields::default()
        },
        Record::Ejected(agent) => of_agent("ejected", agent),
        Record::Readmitted(agent) => of_agent("readmitted", agent),
        Record::Quarantined { trace } => {
            EventFields { kind: "quarantined", trace: Some(trace), ..EventFields::default() }
        }
        Record::Whole { of, level } => {
            let level = Some(level_name(level));
            match of {
                Whole::Service(service) => EventFields {
                    kind: "service_level",
                    service: Some(service.0),
                    state: level,
                    ..EventFields::default()
                },
                // There is no column for zones: their number is stored in the column for attempts.
                Whole::Zone(zone) => EventFields {
                    kind: "zone_level",
                    attempt: Some(u64::from(zone)),
                    state: level,
                    ..EventFields::default()
                },
                Whole::Cluster => {
                    EventFields { kind: "cluster_level", state: level, ..EventFields::default() }
                }
            }
        }
        Record::Change(record) => EventFields {
            kind: "change",
            state: Some(record.step.name()),
            cause: record.objection.map(|objection| objection.name()),
            attempt: Some(record.version.into()),
            trace: Some(record.change.0.into()),
            ..EventFields::default()
        },
        Record::Alerted { severity, cause } => EventFields {
            kind: "alerted",
            state: Some(severity.name()),
            cause: Some(cause.name()),
            ..EventFields::default()
        },
    }
}

fn breaker_name(state: BreakerState) -> &'static str {
    match state {
        BreakerState::Closed => "closed",
        BreakerState::Open => "open",
        BreakerState::HalfOpen => "half_open",
    }
}

pub(super) fn level_name(level: Level) -> &'static str {
    match level {
        Level::Healthy => "healthy",
        Level::Unknown => "unknown",
        Level::Degraded => "degraded",
        Level::Failed => "failed",
    }
}

/// The node from which a state was fetched.
fn state_replica(source: StateSource) -> Option<u32> {
    match source {
        StateSource::Replica(replicas) => replicas.first().map(|node| node.0),
        StateSource::Local | StateSource::Truncated | StateSource::Previous => None,
    }
}

fn source_name(source: StateSource) -> &'static str {
    match source {
        StateSource::Local => "local",
        StateSource::Truncated => "truncated",
        StateSource::Previous => "previous",
        StateSource::Replica(_) => "replica",
    }
}

fn exit_name(exit: Exit) -> &'static str {
    match exit {
        Exit::Abnormal => "abnormal",
        Exit::OutOfMemory => "out_of_memory",
        Exit::Stopped => "stopped",
        Exit::CorruptState => "corrupt_state",
    }
}

fn outcome_name(outcome: CallOutcome) -> &'static str {
    match outcome {
        CallOutcome::Ok => "ok",
        CallOutcome::Error => "error",
        CallOutcome::Refused => "refused",
        CallOutcome::TimedOut => "timed_out",
        CallOutcome::Reset => "reset",
    }
}
