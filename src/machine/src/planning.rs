//! What passes between a leader and its planner, beside the [request](crate::change::PlanRequest):
//! what the nodes have seen, and what the planner has made of it.

use std::collections::{BTreeMap, BTreeSet};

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

/// The changes of a candidate, as positions in the planner's list of genes and in each gene's values.
/// They keep their meaning for as long as the configuration stays the same.
pub type Candidate = BTreeMap<usize, usize>;

/// The work of a plan that has run out of CPU time, from which the next one goes on. It saves that
/// plan a search, but none of the checks of a winner.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Handover {
    /// What the twin has lost with the present configuration.
    pub baseline: Losses,
    /// The loss of each candidate that was tried, as a share of the baseline's; `None` if it is unsafe.
    pub tried: BTreeMap<Candidate, Option<f64>>,
    /// The genes and values that a counter-case has rejected.
    pub harmful: BTreeSet<(usize, usize)>,
    /// The winner of the search, if only its checks are left.
    pub winner: Option<Candidate>,
}

/// What a planner gets with a request.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Briefing {
    /// What the nodes have seen.
    pub evidence: Evidence,
    /// The CPU time that the plan may take.
    pub budget: Duration,
    /// The work that the last plan has left, if the configuration is still the same.
    pub handover: Handover,
}

/// How far a planner got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// It had too little to go by.
    LacksEvidence,
    /// It has run out of CPU time, and the next plan needs this much to go on.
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
    /// Its work so far; empty unless it [lacks time](Progress::LacksTime).
    pub handover: Handover,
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
            handover: Handover::default(),
        }
    }
}
