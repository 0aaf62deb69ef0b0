//! Attempts on the target of a fault, and the time from which too many of them fail.

use hms_machine::Record;
use hms_scenario::model::FaultClass;
use hms_sim::world::{BUCKET, HarmRow, REACH, TraceKind};

use super::{Evidence, Incident};

/// Share of attempts on affected agents that may fail without a sign of a fault.
const FAILING_MAX: f64 = 0.01;

/// The number of buckets over which that share is taken.
const WINDOW: u64 = REACH.as_nanos() / BUCKET.as_nanos();

/// The agents and services whose attempts count.
pub(super) struct Scope {
    /// Indexed by `AgentId`.
    agents: Vec<bool>,
    /// Indexed by `ServiceId`: all agents of the service are affected.
    services: Vec<bool>,
    /// Indexed by `AgentId`: whether attempts that the network lost count. Only a network fault can
    /// cause them, unless the agent was moved to where the network loses them.
    lost: Vec<bool>,
}

impl Scope {
    pub(super) fn new(incident: &Incident, evidence: &Evidence<'_>) -> Scope {
        let mut agents = vec![false; evidence.places.agents.len()];
        incident.affected.iter().for_each(|agent| agents[agent.index()] = true);
        let all = evidence
            .places
            .by_service
            .iter()
            .map(|replicas| replicas.iter().all(|agent| agents[agent.index()]));
        let class = evidence.schedule.get(incident.fault).kind.facts().class;
        let of_network = matches!(class, FaultClass::Network | FaultClass::Partition);
        let mut lost = vec![of_network; evidence.places.agents.len()];
        for row in evidence.trace.iter().filter(|row| row.at >= incident.start) {
            if let TraceKind::Stack { record: Record::Moved { agent, .. }, .. } = row.kind {
                lost[agent.index()] = true;
            }
        }
        Scope { services: all.collect(), agents, lost }
    }

    fn holds(&self, row: &HarmRow) -> bool {
        match row.agent {
            Some(agent) => self.agents[agent.index()],
            None => self.services[row.service.index()],
        }
    }

    /// If too many attempts fail in the window that begins with `bucket`: the first bucket of it in
    /// which one does.
    pub(super) fn next_failing(&self, harm: &[HarmRow], bucket: u64) -> Option<u64> {
        let from = harm.partition_point(|row| row.bucket < bucket);
        let rows = harm[from..]
            .iter()
            .take_while(|row| row.bucket < bucket + WINDOW)
            .filter(|row| self.holds(row));
        let mut succeeded = 0.0;
        let mut failed = 0.0;
        let mut first = None;
        for row in rows {
            let counts = row.agent.is_none_or(|agent| self.lost[agent.index()]);
            let bad = if counts { row.failed } else { row.failed - row.lost };
            succeeded += f64::from(row.succeeded);
            failed += f64::from(bad);
            if bad > 0 {
                first = first.or(Some(row.bucket));
            }
        }
        first.filter(|_| failed > FAILING_MAX * (succeeded + failed))
    }
}

const _: () = assert!(
    REACH.as_nanos().is_multiple_of(BUCKET.as_nanos()),
    "a window is made of whole buckets"
);
