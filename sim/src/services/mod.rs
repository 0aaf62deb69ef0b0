//! Services: where their replicas stand.

pub(crate) mod autoscaler;
pub mod placement;
pub(crate) mod rolling_update;
