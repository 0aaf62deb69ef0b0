//! What one node believes of the cluster. Every component may read it; it knows none of them.

pub(crate) mod assignments;
pub(crate) mod capacity;
pub(crate) mod failed_links;
pub(crate) mod host_load;
pub(crate) mod peers;
pub(crate) mod routes;
