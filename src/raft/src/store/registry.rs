//! Which nodes there are, and which services run on them: keys with an agreed form, which end with
//! the lease of their owner.

use std::sync::Arc;

use hms_machine::NodeId;
use hms_machine::sort::SharedSort;

use super::Store;
use super::request::{Edit, Item, LeaseId};

/// All that the registry holds begins with this; [`Watch`](super::Watch) it to hear of every
/// change.
pub const PREFIX: &str = "registry/";

const NODES: &str = "registry/node/";
const SERVICES: &str = "registry/service/";

/// Announces a node. `about` is what others should know of it, such as its address.
pub fn join(node: NodeId, about: Arc<[u8]>, lease: LeaseId) -> Edit {
    Edit::Put { key: format!("{NODES}{}", node.0), value: about, lease: Some(lease) }
}

/// Takes a node off the list.
pub fn leave(node: NodeId) -> Edit {
    Edit::Delete { key: format!("{NODES}{}", node.0) }
}

/// Announces that a service runs on a node.
pub fn offer(service: &str, node: NodeId, about: Arc<[u8]>, lease: LeaseId) -> Edit {
    Edit::Put { key: format!("{SERVICES}{service}/{}", node.0), value: about, lease: Some(lease) }
}

/// Takes a service of a node off the list.
pub fn withdraw(service: &str, node: NodeId) -> Edit {
    Edit::Delete { key: format!("{SERVICES}{service}/{}", node.0) }
}

/// The nodes that are there.
pub fn nodes(store: &Store) -> Vec<(NodeId, &Item)> {
    listed(store, NODES)
}

/// The nodes on which a service runs.
pub fn instances<'a>(store: &'a Store, service: &str) -> Vec<(NodeId, &'a Item)> {
    listed(store, &format!("{SERVICES}{service}/"))
}

/// Keys that are a prefix and a number, in the order of the numbers.
fn listed<'a>(store: &'a Store, prefix: &str) -> Vec<(NodeId, &'a Item)> {
    let mut listed: Vec<(NodeId, &Item)> = store
        .range(prefix)
        .filter_map(|(key, item)| Some((NodeId(key[prefix.len()..].parse().ok()?), item)))
        .collect();
    listed.shared_sort_by_key(|(node, _)| *node);
    listed
}
