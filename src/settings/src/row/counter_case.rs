//! What punishes a setting that is too eager, or too patient.
//!
//! A search finds whatever is free in its model. So each row names the cases in which the ends of its
//! range have a cost, and a candidate that moves towards an end has to meet them.

use crate::parameters::number;
use crate::{Setting, Value};

/// A case that punishes one end of a setting's range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CounterCase {
    /// A process stalls and returns.
    Stall,
    /// A whole service does.
    ServiceStall,
    /// A replica is slow to start.
    SlowStart,
    /// Health checks are slow, and requests are not.
    SlowCheck,
    /// A host pauses and returns.
    HostPause,
    /// A host crashes.
    HostCrash,
    /// A replica crashes.
    Down,
    /// A replica hangs.
    Hang,
    /// One replica fails requests.
    Gray,
    /// One replica is slow.
    SlowReplica,
    /// All replicas are slow.
    SlowService,
    /// All replicas fail some requests.
    Errors,
    /// Some calls get stuck.
    Stuck,
    /// The load surges.
    Surge,
    /// A service gets a new version.
    Release,
    /// Hosts are drained.
    Drain,
    /// No fault: the cost is in replicas, attempts, latency, false alarms or CPU time.
    Calm,
}

/// What one end of a range costs.
#[derive(Clone, Copy, Debug)]
pub enum Cost {
    /// Something in each of these cases.
    In(&'static [CounterCase]),
    /// Nothing in any counter-case, for this reason.
    Nothing(&'static str),
}

/// The costs at both ends of a setting's range.
#[derive(Clone, Copy, Debug)]
pub struct Costs {
    /// Of the lowest value, of *off*, or of the first choice.
    pub low: Cost,
    /// Of the other end.
    pub high: Cost,
}

impl Setting {
    /// The costs of the end towards which a change goes; of both ends if the values have no order, or
    /// if the setting was not set.
    pub fn costs_towards(&self, from: Option<Value>, to: Value) -> Vec<Cost> {
        let Some(Costs { low, high }) = self.costs else { return Vec::new() };
        match (from.and_then(number), number(to)) {
            (Some(from), Some(to)) if to < from => vec![low],
            (Some(_), Some(_)) => vec![high],
            _ => vec![low, high],
        }
    }

    /// The cases that punish a change from one value to another.
    pub fn counter_cases(&self, from: Option<Value>, to: Value) -> Vec<CounterCase> {
        let mut cases = Vec::new();
        for end in self.costs_towards(from, to) {
            if let Cost::In(own) = end {
                cases.extend(own);
            }
        }
        cases
    }
}
