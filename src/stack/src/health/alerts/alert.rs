//! An alert: its subject, the assumed cause, its severity, and its labels.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Cause, Directory, Instant, NodeId, ServiceId, Severity};

use crate::health::checks::{Subject, SubjectKind};

/// Where something is; also a choice among places: only fields with a value count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Labels {
    /// Index of the zone.
    pub zone: Option<u32>,
    /// The node.
    pub node: Option<NodeId>,
    /// The service.
    pub service: Option<ServiceId>,
    /// The agent.
    pub agent: Option<AgentId>,
}

/// One of the [`Labels`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Label {
    /// The zone.
    Zone,
    /// The node.
    Node,
    /// The service.
    Service,
    /// The agent.
    Agent,
}

impl Labels {
    /// Where a subject is, by the directory. An agent that was moved: take its labels and set the
    /// node and zone.
    pub fn of(subject: Subject, directory: &Directory) -> Self {
        let zone = |node: NodeId| Some(directory.nodes[node.index()].zone);
        match subject {
            Subject::Agent(agent) | Subject::Peer(agent) => {
                let place = directory.agents[agent.index()];
                Labels {
                    zone: zone(place.node),
                    node: Some(place.node),
                    service: Some(place.service),
                    agent: Some(agent),
                }
            }
            Subject::Node(node) => {
                Labels { zone: zone(node), node: Some(node), ..Labels::default() }
            }
            Subject::Service(service) => Labels { service: Some(service), ..Labels::default() },
            Subject::Zone(zone) => Labels { zone: Some(zone), ..Labels::default() },
            Subject::Cluster => Labels::default(),
        }
    }

    /// Only these labels.
    pub fn only(self, labels: &[Label]) -> Self {
        let mut kept = Labels::default();
        for label in labels {
            match label {
                Label::Zone => kept.zone = self.zone,
                Label::Node => kept.node = self.node,
                Label::Service => kept.service = self.service,
                Label::Agent => kept.agent = self.agent,
            }
        }
        kept
    }
}

/// What makes two alerts the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fingerprint {
    /// The subject.
    pub subject: Subject,
    /// What seems to be wrong.
    pub cause: Cause,
}

/// The source of a signal: a check on a node. Several sources may report the same alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source {
    /// The node that runs the check.
    pub node: NodeId,
    /// The check's name.
    pub check: &'static str,
}

/// A source reports that something is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Signal {
    /// Subject and cause.
    pub fingerprint: Fingerprint,
    /// How urgent.
    pub severity: Severity,
    /// Where.
    pub labels: Labels,
    /// The source.
    pub source: Source,
}

/// An alert as a receiver gets it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Alert {
    /// Subject and cause.
    pub fingerprint: Fingerprint,
    /// How urgent: the worst that a source reports.
    pub severity: Severity,
    /// Where.
    pub labels: Labels,
    /// Since when.
    pub since: Instant,
}

/// An alert with its sources.
#[derive(Clone, Debug)]
pub(super) struct Firing {
    pub(super) alert: Alert,
    pub(super) sources: SortedMap<Source, Severity>,
}

/// Which alerts something concerns: those that fit every field that has a value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Matcher {
    /// This urgent or more.
    pub severity_min: Option<Severity>,
    /// About this kind of subject.
    pub kind: Option<SubjectKind>,
}

impl Matcher {
    /// Whether an alert fits.
    pub fn matches(&self, alert: &Alert) -> bool {
        self.severity_min.is_none_or(|least| alert.severity >= least)
            && self.kind.is_none_or(|kind| alert.fingerprint.subject.kind() == kind)
    }
}
