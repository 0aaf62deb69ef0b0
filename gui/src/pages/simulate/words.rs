//! Rows of the trace in words.

use hms_machine::{NodeId, Record, Whole};
use hms_trial::TraceKind;

use crate::theme;
use crate::view::run::RunView;

/// A row of the trace in words.
pub(super) fn describe(run: &RunView, row: usize) -> String {
    let Some(row) = run.chronicle.trace.get(row) else { return String::new() };
    let agent = |agent| run.chronicle.agent_name(agent);
    let node = |node| run.node_name(node);
    match row.kind {
        TraceKind::FaultBegan(fault) | TraceKind::FaultEnded(fault) => {
            let verb = if matches!(row.kind, TraceKind::FaultBegan(_)) { "begins" } else { "ends" };
            let name = run
                .chronicle
                .schedule
                .faults
                .get(fault.index())
                .map_or("a fault", |fault| fault.name.as_str());
            format!("{name} {verb}")
        }
        TraceKind::NodeDown(id) => format!("{} goes down", node(id)),
        TraceKind::NodeUp(id) => format!("{} is up", node(id)),
        TraceKind::NodePaused(id) => format!("{} is paused", node(id)),
        TraceKind::NodeResumed(id) => format!("{} resumes", node(id)),
        TraceKind::AgentDown { agent: id, node: at, .. } => {
            format!("{} ends on {}", agent(id), node(at))
        }
        TraceKind::AgentStarting { agent: id, node: at } => {
            format!("{} starts on {}", agent(id), node(at))
        }
        TraceKind::AgentReady { agent: id, node: at } => {
            format!("{} is ready on {}", agent(id), node(at))
        }
        TraceKind::AgentServed { agent: id, node: at } => {
            format!("{} serves requests on {}", agent(id), node(at))
        }
        TraceKind::StateRebuilt { agent: id, acknowledged, kept, .. } => {
            format!("{} has its state: {kept} of {acknowledged} entries", agent(id))
        }
        TraceKind::Stack { node: by, record, justified } => {
            describe_record(run, by, record, justified)
        }
        TraceKind::Sent { from, to, .. } => format!("{} sends to {}", node(from), node(to)),
        TraceKind::Received { from, to } => format!("{} hears {}", node(to), node(from)),
        TraceKind::Attempt { agent: id, outcome, .. } => {
            format!("a call of {} ends: {outcome:?}", id.map_or_else(|| "nobody".to_owned(), agent))
        }
    }
}

/// A node's report, in words.
fn describe_record(run: &RunView, by: NodeId, record: Record, justified: bool) -> String {
    let agent = |agent| run.chronicle.agent_name(agent);
    let node = |node| run.node_name(node);
    let me = node(by);
    match record {
        Record::Suspected(peer) => {
            format!("{me} suspects {}{}", node(peer), if justified { "" } else { " (wrongly)" })
        }
        Record::Trusted(peer) => format!("{me} trusts {} again", node(peer)),
        Record::AgentFailed { agent: id, cause } => {
            format!("{me} finds {} failed: {}", agent(id), cause.name())
        }
        Record::AgentDegraded { agent: id, cause } => {
            format!("{me} finds {} degraded: {}", agent(id), cause.name())
        }
        Record::AgentHealthy(id) => format!("{me} finds {} healthy", agent(id)),
        Record::NodeDegraded { node: of, cause } => {
            format!("{me} finds {} degraded: {}", node(of), cause.name())
        }
        Record::NodeHealthy(of) => format!("{me} finds {} healthy", node(of)),
        Record::RecoveryStarted { agent: id, rung, cause, attempt } => {
            format!(
                "{me}: {} of {} against {} (attempt {attempt})",
                rung.name(),
                agent(id),
                cause.name()
            )
        }
        Record::RecoveryVerified { agent: id, rung, .. } => {
            format!("{me}: {} of {} has helped", rung.name(), agent(id))
        }
        Record::RecoveryFailed { agent: id, rung } => {
            format!("{me}: {} of {} has not helped", rung.name(), agent(id))
        }
        Record::RecoveryWithdrawn(id) => format!("{me} withdraws the action on {}", agent(id)),
        Record::RecoveryHeld(id) => {
            format!("the guard of {me} holds back an action on {}", agent(id))
        }
        Record::Moved { agent: id, to } => format!("{me} orders {} to {}", agent(id), node(to)),
        Record::LeadershipTaken => format!("{me} leads"),
        Record::LeadershipLost => format!("{me} is no longer the leader"),
        Record::Breaker { service, agent: id, state } => {
            let of = id.map_or_else(
                || run.chronicle.inputs.scenario().services[service.index()].name.clone(),
                agent,
            );
            format!("breaker of {me} to {of}: {}", theme::breaker_name(state))
        }
        Record::Ejected(id) => format!("{me} ejects {}", agent(id)),
        Record::Readmitted(id) => format!("{me} readmits {}", agent(id)),
        Record::Quarantined { trace } => format!("{me} quarantines request {trace}"),
        Record::Whole { of, level } => {
            let of = match of {
                Whole::Service(service) => {
                    run.chronicle.inputs.scenario().services[service.index()].name.clone()
                }
                Whole::Zone(zone) => format!("zone {zone}"),
                Whole::Cluster => "the cluster".to_owned(),
            };
            format!("{me}, which leads, finds {of} {}", format!("{level:?}").to_lowercase())
        }
        Record::Change(record) => format!("{me} reports {record}"),
        Record::Alerted { severity, cause } => {
            format!("{me} alerts ({severity:?}): {}", cause.name())
        }
    }
}
