//! What a node knows of the cluster when it places a call or rates the cluster's health.

use std::sync::Arc;

use hms_machine::Directory;

use super::assignments::Assignments;
use super::peers::Peers;
use crate::configuration::Configuration;

/// References to the configuration and to what this node believes of the other nodes and of the
/// places of agents.
#[derive(Clone, Copy)]
pub(crate) struct ClusterView<'a> {
    pub(crate) configuration: &'a Configuration,
    pub(crate) directory: &'a Arc<Directory>,
    pub(crate) peers: &'a Peers,
    pub(crate) assignments: &'a Assignments,
}

impl ClusterView<'_> {
    /// Whether `balancing.avoid_errors` applies: it has to know whose errors they are.
    pub(super) fn avoids_errors(self) -> bool {
        self.configuration.balancing.avoid_errors && self.configuration.origin.enabled
    }
}
