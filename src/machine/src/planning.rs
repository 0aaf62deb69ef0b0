//! What passes between a leader and its planner, beside the [request](crate::change::PlanRequest):
//! what the nodes have seen, and what the planner has made of it.

use serde::{Deserialize, Serialize};

use crate::change::{Losses, Proposal};
use crate::{Duration, NodeId, ServiceId};

/// A fault as a node sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Trouble {
    /// The replica with this number has not responded to liveness probes.
    Stall(ServiceId, u32),
    /// Its process has ended by itself.
    ProcessCrash(ServiceId, u32),
    /// A host was silent, and has not booted since.
    HostPause(NodeId),
    /// A host was silent, and has booted since or is still away.
    HostLoss(NodeId),
}

/// One occurrence of a [`Trouble`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sighting {
    /// What was seen.
    pub trouble: Trouble,
    /// How long ago it began. Nodes have no common clock.
    pub age: Duration,
    /// For how long it was seen.
    pub length: Duration,
    /// Whether it would have lasted longer: a restart has ended it, or it still lasts.
    pub is_censored: bool,
}

/// What one node, or all of them, have seen lately.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Evidence {
    /// The faults, in no order.
    pub sightings: Vec<Sighting>,
    /// For each ingress node, the requests of its clients in each second since it took its present
    /// configuration. The latest second is the last.
    pub traffic: Vec<(NodeId, Vec<Losses>)>,
    /// How long the latest starts of replicas took.
    pub start_times: Vec<(ServiceId, Duration)>,
    /// For each replica, the median time for which its latest requests had a worker.
    pub work_times: Vec<(ServiceId, Duration)>,
    /// The present number of replicas of each service, by its index.
    pub replicas: Vec<u32>,
}

impl Evidence {
    /// Adds what another node has seen.
    pub fn merge(&mut self, other: Evidence) {
        self.sightings.extend(other.sightings);
        self.traffic.extend(other.traffic);
        self.start_times.extend(other.start_times);
        self.work_times.extend(other.work_times);
        if !other.replicas.is_empty() {
            self.replicas = other.replicas;
        }
    }

    /// The requests of all clients in each of the seconds that every ingress node has counted.
    pub fn total_traffic(&self) -> Vec<Losses> {
        let span = self.traffic.iter().map(|(_, seconds)| seconds.len()).min().unwrap_or(0);
        let total = |second: usize| {
            self.traffic.iter().map(|(_, seconds)| seconds[seconds.len() - span + second]).sum()
        };
        (0..span).map(total).collect()
    }
}

/// What a planner gets with a request.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Briefing {
    /// What the nodes have seen.
    pub evidence: Evidence,
    /// The CPU time that the plan may take.
    pub budget: Duration,
}

/// How far a planner got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// It had too little to go by.
    LacksEvidence,
    /// It needs a budget of this much CPU time.
    LacksTime(Duration),
    /// Its twin does not reproduce what clients have lost.
    Unexplained,
    /// It has searched.
    Searched,
}

/// The answer of a planner.
#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    /// What to change; nothing unless it has searched.
    pub proposal: Proposal,
    /// How far it got.
    pub progress: Progress,
    /// What clients have lost in the time that the twin replays.
    pub seen: Losses,
    /// What the plan rests on, or why there is none, in words.
    pub reason: String,
    /// The CPU time that it took.
    pub cpu: Duration,
}

impl From<Proposal> for Plan {
    /// The plan of a planner that tells nothing but its proposal.
    fn from(proposal: Proposal) -> Plan {
        Plan {
            seen: proposal.before,
            proposal,
            progress: Progress::Searched,
            reason: "requests fail".to_owned(),
            cpu: Duration::ZERO,
        }
    }
}
