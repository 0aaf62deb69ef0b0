//! The parts of a stack, as far as their costs are counted apart.

use crate::listed;

listed! {
    /// A part of the stack whose costs are counted on their own.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Component {
        /// Detectors, membership, checks, alerts.
        Health = "health",
        /// Supervision, recovery, state.
        Supervisor = "supervisor",
        /// Breakers, balancing and retries: what a call costs its caller.
        Breaker = "breaker",
        /// Admission, limits and shedding: what a request costs its server.
        Overload = "overload",
    }
}

impl Component {
    /// Its position in [`Component::ALL`].
    pub const fn index(self) -> usize {
        self as usize
    }
}
