//! Alerts as they leave a node.

use serde::{Deserialize, Serialize};

use crate::{AgentId, Cause, NodeId, ServiceId, Severity};

/// What a receiver is told.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alert {
    /// The name of the receiver.
    pub receiver: String,
    /// Whether the alert has ended; otherwise it fires.
    pub is_resolved: bool,
    /// How urgent it is.
    pub severity: Severity,
    /// What it is about.
    pub subject: AlertSubject,
    /// What seems to be wrong.
    pub cause: Cause,
}

/// What an alert is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AlertSubject {
    /// A replica of a service, as its host or a caller sees it.
    Replica(ServiceId, AgentId),
    /// A host.
    Host(NodeId),
    /// A whole service.
    Service(ServiceId),
}

impl Alert {
    /// `firing` or `resolved`.
    pub const fn state(&self) -> &'static str {
        if self.is_resolved { "resolved" } else { "firing" }
    }
}

impl AlertSubject {
    /// The name of its kind in files and tables.
    pub const fn kind(self) -> &'static str {
        match self {
            AlertSubject::Replica(..) => "replica",
            AlertSubject::Host(_) => "host",
            AlertSubject::Service(_) => "service",
        }
    }
}
