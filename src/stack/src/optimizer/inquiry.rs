//! Collects the diaries of the nodes for one plan. A leader keeps none of its own between plans, so
//! a new leader knows as much as the old one did.

use hms_machine::planning::Evidence;
use hms_machine::sorted::SortedSet;
use hms_machine::{Duration, Instant, NodeId};

use super::Occasion;

/// The time for which nodes that have not responded are asked again.
const WAIT: Duration = Duration::from_secs(1);

/// A collection that is under way.
#[derive(Clone, Debug)]
pub(crate) struct Inquiry {
    pub(crate) occasion: Occasion,
    pub(crate) evidence: Evidence,
    missing: SortedSet<NodeId>,
    until: Instant,
}

impl Inquiry {
    /// Begins to ask so many `nodes`.
    pub(crate) fn new(occasion: Occasion, nodes: usize, now: Instant) -> Self {
        Inquiry {
            occasion,
            evidence: Evidence::default(),
            missing: (0..nodes).map(NodeId::from_index).collect(),
            until: now.saturating_add(WAIT),
        }
    }

    /// The nodes that have yet to respond.
    pub(crate) fn missing(&self) -> impl Iterator<Item = NodeId> {
        self.missing.iter().copied()
    }

    pub(crate) fn add(&mut self, from: NodeId, evidence: Evidence) {
        if self.missing.remove(&from) {
            self.evidence.merge(evidence);
        }
    }

    pub(crate) fn is_over(&self, now: Instant) -> bool {
        self.missing.is_empty() || self.until <= now
    }
}
