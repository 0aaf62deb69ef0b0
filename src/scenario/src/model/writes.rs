//! Which operations must not be executed twice.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::ServiceId;

use super::Scenario;

impl Scenario {
    /// Whether a service has a journal or a lease, so that two processes of one replica can do harm.
    pub fn has_state(&self) -> bool {
        self.services.iter().any(|service| service.journal.is_some() || service.lease.is_some())
    }

    /// Whether any request or call is not idempotent.
    pub fn has_writes(&self) -> bool {
        self.loads.iter().any(|load| !load.policy.idempotent) || !self.writes().is_empty()
    }

    /// The operations, by service and position, that are not idempotent or make a call that is not,
    /// themselves or through other services.
    pub fn writes(&self) -> BTreeSet<(ServiceId, usize)> {
        let mut callers: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let mut open = Vec::new();
        for (position, service) in self.services.iter().enumerate() {
            for (index, operation) in service.operations.iter().enumerate() {
                let own = (ServiceId::from_index(position), index);
                for call in &operation.calls {
                    callers.entry((call.service, call.operation)).or_default().push(own);
                }
                let calls_a_write = operation.calls.iter().any(|call| !call.policy.idempotent);
                if calls_a_write || !operation.idempotent {
                    open.push(own);
                }
            }
        }
        let mut found = BTreeSet::new();
        while let Some(operation) = open.pop() {
            if found.insert(operation) {
                open.extend(callers.get(&operation).into_iter().flatten());
            }
        }
        found
    }
}
