//! Pushed settings that concern the services themselves: the timeouts and retries of their calls,
//! how they treat abandoned requests and probes, their replicas, and their eviction.
//!
//! A call follows the version of its caller's node, and a server that of its host. The control plane
//! follows that of the first ingress, so replicas are added when a change is promoted, and removed
//! when it is rolled back.

use std::sync::Arc;

use hms_machine::change::Document;
use hms_machine::{Machine, NodeId, ServiceId};
use hms_scenario::model::{Scenario, Server};

use super::{Kernel, World};

/// Gives the scenario under the settings of a document, from the installed configuration; `None` if
/// the document has none.
pub type Overrider<C> = fn(&Scenario, &C, &Document) -> Option<Arc<Scenario>>;

/// What the versions of the nodes make of the scenario.
#[derive(Clone, Debug, Default)]
pub(super) struct Overridden {
    /// By node. It is empty until a setting is pushed.
    scenarios: Vec<Option<Arc<Scenario>>>,
    /// The documents from which they were made.
    documents: Vec<Document>,
    /// The latest version that the replicas follow, and its numbers; empty for the installed ones.
    version: u64,
    replicas: Vec<u32>,
    /// The numbers that it has changed, and that services have yet to take. Others keep theirs,
    /// which may be a controller's.
    due: Vec<(ServiceId, u32)>,
}

impl Overridden {
    /// The scenario by which a node makes its calls, if that is not the installed one.
    #[inline]
    pub(super) fn at(&self, node: NodeId) -> Option<&Scenario> {
        self.scenarios.get(node.index())?.as_deref()
    }
}

impl<M: Machine> World<M> {
    /// Sets what reads pushed overrides. Without it they reach only the stack.
    pub fn override_with(&mut self, overrider: Overrider<M::Configuration>) {
        self.overrider = Some(overrider);
    }

    /// How a service runs on a host.
    #[inline]
    pub(super) fn server_on(&self, host: NodeId, service: ServiceId) -> &Server {
        &self.overridden.at(host).unwrap_or(&self.scenario).services[service.index()].server
    }

    /// The scenario as the control plane has it.
    pub(super) fn scenario_of_control_plane(&self) -> &Scenario {
        let ingress = NodeId::from_index(self.hosts().min(self.nodes.len().saturating_sub(1)));
        self.overridden.at(ingress).unwrap_or(&self.scenario)
    }

    /// A node has taken a version. Returns whether [`World::follow_replicas`] has work to do.
    pub(super) fn take_overrides(
        &mut self,
        node: NodeId,
        version: u64,
        document: &Document,
    ) -> bool {
        let Some(overrider) = self.overrider else { return false };
        let scenario = overrider(&self.scenario, &self.configuration, document);
        let (nodes, ingress) = (self.nodes.len(), self.hosts());
        let overridden = &mut self.overridden;
        if scenario.is_none() && overridden.scenarios.is_empty() {
            return false;
        }
        overridden.scenarios.resize(nodes, None);
        overridden.scenarios[node.index()] = scenario;
        overridden.documents.resize(nodes, Document::new());
        overridden.documents[node.index()].clone_from(document);

        // An ingress that boots has the installed version for a moment.
        if node.index() != ingress.min(nodes - 1) || version <= overridden.version {
            return false;
        }
        let replicas = |scenario: &Scenario| -> Vec<u32> {
            scenario.services.iter().map(|service| service.fewest_replicas()).collect()
        };
        let wanted = replicas(overridden.at(node).unwrap_or(&self.scenario));
        let mut before = std::mem::replace(&mut overridden.replicas, wanted);
        if before.is_empty() {
            before = replicas(&self.scenario);
        }
        overridden.version = version;
        for (service, (before, wanted)) in before.iter().zip(&overridden.replicas).enumerate() {
            if before != wanted {
                overridden.due.push((ServiceId::from_index(service), *wanted));
            }
        }
        !overridden.due.is_empty()
    }

    /// Applies the nodes' versions to a scenario or a configuration that has changed.
    pub(super) fn renew_overrides(&mut self) {
        let Some(overrider) = self.overrider else { return };
        let of_node = |document| overrider(&self.scenario, &self.configuration, document);
        self.overridden.scenarios = self.overridden.documents.iter().map(of_node).collect();
    }

    /// Adds and removes the replicas that the latest version calls for.
    pub(super) fn follow_replicas(&mut self, kernel: &mut Kernel) {
        for (service, replicas) in std::mem::take(&mut self.overridden.due) {
            self.set_replicas(service, replicas, kernel);
        }
    }
}
