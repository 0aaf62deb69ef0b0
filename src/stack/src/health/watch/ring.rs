//! Host k is monitored by the next `health.monitors` hosts of a ring, and by every ingress node.

use hms_machine::{Directory, NodeId};

/// Which nodes monitor each other with heartbeats.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ring {
    id: u32,
    nodes: u32,
    ingress_nodes: u32,
    monitors: u32,
}

impl Ring {
    pub(super) fn new(id: NodeId, directory: &Directory, monitors: u32) -> Self {
        let nodes = directory.hosts() as u32;
        Ring {
            id: id.0,
            nodes,
            ingress_nodes: directory.nodes.len() as u32 - nodes,
            monitors: monitors.min(nodes.saturating_sub(1)),
        }
    }

    pub(super) fn id(self) -> NodeId {
        NodeId(self.id)
    }

    /// Whether all hosts monitor each other.
    pub(super) fn is_complete(self) -> bool {
        self.monitors + 1 == self.nodes
    }

    pub(super) fn is_ingress(self) -> bool {
        self.id >= self.nodes
    }

    /// Number of nodes that this node monitors.
    pub(super) fn watched(self) -> u32 {
        if self.is_ingress() { self.nodes } else { self.monitors }
    }

    /// The node at a position of the detector's list.
    pub(super) fn peer(self, position: usize) -> NodeId {
        let position = position as u32;
        if self.is_ingress() {
            NodeId(position)
        } else {
            NodeId((self.id + self.nodes - 1 - position) % self.nodes)
        }
    }

    /// The position of a node in the detector's list, if it is monitored.
    pub(super) fn position(self, peer: NodeId) -> Option<usize> {
        if peer.0 >= self.nodes || peer.0 == self.id {
            return None;
        }
        let position = if self.is_ingress() { peer.index() } else { self.distance(peer) };
        (position < self.watched() as usize).then_some(position)
    }

    /// The number of hosts between a host and this one.
    pub(super) fn distance(self, peer: NodeId) -> usize {
        self.wrap(self.id + self.nodes - 1 - peer.0) as usize
    }

    /// A number modulo that of the hosts. Nearly all are below twice that, and need no division.
    #[inline]
    fn wrap(self, number: u32) -> u32 {
        let once = if number < self.nodes { number } else { number - self.nodes };
        if once < self.nodes { once } else { once % self.nodes }
    }

    /// The positions of the other hosts, which send no heartbeats to this node.
    pub(super) fn beyond(self) -> impl Iterator<Item = usize> {
        self.watched() as usize..self.nodes as usize - 1
    }

    /// A few hosts all over the ring: those 1, 2, 4, … steps ahead.
    pub(super) fn spread(self) -> impl Iterator<Item = NodeId> {
        let steps =
            (0..u32::BITS).map(|power| 1 << power).take_while(move |step| *step < self.nodes);
        steps.map(move |step| NodeId((self.id + step) % self.nodes))
    }

    /// The nodes and ingress nodes that monitor this node.
    pub(super) fn monitors(self) -> impl Iterator<Item = NodeId> {
        let followers = (1..=self.monitors).map(move |step| NodeId(self.wrap(self.id + step)));
        followers.chain((self.nodes..self.nodes + self.ingress_nodes).map(NodeId))
    }
}
