//! Services: where their replicas stand.

pub(crate) mod autoscaler;
pub(crate) mod node_lifecycle;
pub mod placement;
pub(crate) mod rolling_update;
pub(crate) mod scheduler;
