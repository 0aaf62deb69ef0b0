//! Rows of a trace and a small scenario for the tests of incidents and checkers.

use hms_machine::{AgentId, Cause, Duration, Exit, Instant, NodeId, Record, Rung, ServiceId};
use hms_scenario::model::Scenario;
use hms_sim::faults::{FaultId, Schedule};
use hms_sim::services::placement::Placement;
use hms_sim::world::{Ended, Flow, Harm, HarmRow, RequestLog, TraceKind, TraceRow};

use crate::incidents::{self, Incident, Outage};
use crate::recovery;
use crate::timeline::Timeline;

/// Four hosts, two agents of `front` on 0 and 1, which call the two of `back` on 2 and 3. Two
/// minutes.
pub(crate) const SCENARIO: &str = r#"
version = 1
[run]
duration = "120s"
[cluster]
nodes = 4
[cluster.host]
memory = "1GiB"
[[service]]
name = "front"
replicas = 2
nodes = [0, 1]
memory = { base = "100MiB" }
call = [{ service = "back" }]
[[service]]
name = "back"
replicas = 2
nodes = [2, 3]
memory = { base = "100MiB" }
[[load]]
name = "users"
service = "front"
arrivals = 50
"#;

pub(crate) fn scenario(faults: &str) -> Scenario {
    let text = format!("{SCENARIO}{faults}");
    let document = hms_scenario::parse(&text, &|_| Err("none".to_owned()));
    document
        .unwrap_or_else(|problems| panic!("{}", problems[0].render("fixture.toml", &text)))
        .scenario
}

pub(crate) fn secs(at: u64) -> Instant {
    Instant::ZERO + Duration::from_secs(at)
}

pub(crate) fn row(at: u64, kind: TraceKind) -> TraceRow {
    TraceRow { at: secs(at), seq: at, kind }
}

pub(crate) fn stack_row(at: u64, node: u32, record: Record) -> TraceRow {
    row(at, TraceKind::Stack { node: NodeId(node), record, justified: false })
}

pub(crate) fn suspected(at: u64, by: u32, peer: u32, justified: bool) -> TraceRow {
    row(
        at,
        TraceKind::Stack { node: NodeId(by), record: Record::Suspected(NodeId(peer)), justified },
    )
}

pub(crate) fn trusted(at: u64, by: u32, peer: u32) -> TraceRow {
    stack_row(at, by, Record::Trusted(NodeId(peer)))
}

pub(crate) fn started(at: u64, agent: u32, rung: Rung, attempt: u32) -> TraceRow {
    stack_row(
        at,
        agent,
        Record::RecoveryStarted { agent: AgentId(agent), rung, cause: Cause::Crash, attempt },
    )
}

pub(crate) fn verified(at: u64, agent: u32, rung: Rung, attempt: u32) -> TraceRow {
    stack_row(at, agent, Record::RecoveryVerified { agent: AgentId(agent), rung, attempt })
}

/// The agent's first response, on the node of its number.
pub(crate) fn served(at: u64, agent: u32) -> TraceRow {
    row(at, TraceKind::AgentServed { agent: AgentId(agent), node: NodeId(agent) })
}

pub(crate) fn ready(at: u64, agent: u32, node: u32) -> TraceRow {
    row(at, TraceKind::AgentReady { agent: AgentId(agent), node: NodeId(node) })
}

pub(crate) fn down(at: u64, agent: u32, node: u32, exit: Exit, fault: Option<u32>) -> TraceRow {
    row(
        at,
        TraceKind::AgentDown {
            agent: AgentId(agent),
            node: NodeId(node),
            exit,
            fault: fault.map(FaultId),
        },
    )
}

/// All hosts up and all agents ready at zero.
pub(crate) fn up() -> Vec<TraceRow> {
    let nodes = (0..4).map(|node| row(0, TraceKind::NodeUp(NodeId(node))));
    nodes.chain((0..4).map(|agent| ready(0, agent, agent))).collect()
}

/// Attempts on an agent in each tenth of the seconds `from..until`: so many succeeded, so many
/// failed.
pub(crate) fn attempts(
    harm: &mut Harm,
    from: u64,
    until: u64,
    agent: u32,
    succeeded: u32,
    failed: u32,
) {
    for tenth in from * 10..until * 10 {
        let at = Instant::ZERO + Duration::from_millis(tenth * 100);
        let service = ServiceId(agent / 2);
        (0..succeeded)
            .for_each(|_| harm.count(at, service, Some(AgentId(agent)), Ended::Succeeded));
        (0..failed).for_each(|_| harm.count(at, service, Some(AgentId(agent)), Ended::Failed));
    }
}

/// Requests made in each tenth of the seconds `from..until` and ended in it: so many succeeded, so
/// many failed.
pub(crate) fn asks(
    request_log: &mut RequestLog,
    asked: Flow,
    from: u64,
    until: u64,
    succeeded: u32,
    failed: u32,
) {
    for tenth in from * 10..until * 10 {
        let at = Instant::ZERO + Duration::from_millis(tenth * 100);
        for number in 0..succeeded + failed {
            request_log.begin(asked, at);
            request_log.end(asked, at, at, number < succeeded);
        }
    }
}

/// Everything that is read off a hand-made run.
pub(crate) struct Made {
    pub(crate) scenario: Scenario,
    pub(crate) places: Placement,
    pub(crate) trace: Vec<TraceRow>,
    pub(crate) harm: Vec<HarmRow>,
    pub(crate) timeline: Timeline,
    pub(crate) incidents: Vec<Incident>,
    pub(crate) outages: Vec<Outage>,
}

/// A run of the scenario with `faults` in which `trace` follows [`up`], without any requests.
pub(crate) fn made(faults: &str, trace: Vec<TraceRow>, harm: &Harm) -> Made {
    made_with(faults, trace, harm, &RequestLog::default())
}

/// The same with requests.
pub(crate) fn made_with(
    faults: &str,
    trace: Vec<TraceRow>,
    harm: &Harm,
    request_log: &RequestLog,
) -> Made {
    let scenario = scenario(faults);
    let places = Placement::new(&scenario);
    let schedule =
        Schedule::generate(&scenario, &places, &hms_machine::Streams::new(hms_machine::Seed(1)));
    let mut trace = [up(), trace].concat();
    trace.sort_by_key(|row| row.at);
    // What happens in one second happens in one event.
    trace.iter_mut().for_each(|row| row.seq = row.at.as_nanos() / 1_000_000_000);
    let kills = &harm.kills;
    let hindered = &harm.hindered;
    let harm = harm.rows();
    let timeline = Timeline::new(&places, &trace, secs(120));
    let recoveries = recovery::collect(&trace);
    let (incidents, outages) = incidents::join(&incidents::Evidence {
        scenario: &scenario,
        schedule: &schedule,
        places: &places,
        trace: &trace,
        harm: &harm,
        request_log,
        loads: &[],
        kills,
        hindered,
        timeline: &timeline,
        recoveries: &recoveries,
        changes: &[],
        scalings: &[],
        persistence: &hms_stack::Configuration::default().state,
    });
    Made { scenario, places, trace, harm, timeline, incidents, outages }
}
