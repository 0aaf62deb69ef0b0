//! Which operations must not be executed twice.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::ServiceId;

use super::{Call, Scenario};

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
    /// themselves or through other services. One that is stated to be idempotent is none.
    pub fn writes(&self) -> BTreeSet<(ServiceId, usize)> {
        let mut callers: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let mut open = Vec::new();
        for (position, service) in self.services.iter().enumerate() {
            for (index, operation) in service.operations.iter().enumerate() {
                if operation.is_stated_idempotent {
                    continue;
                }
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

    /// The operations that call a write, and are reads only because the scenario states it.
    pub fn overruled_writes(&self) -> Vec<(ServiceId, usize)> {
        let writes = self.writes();
        let is_write = |call: &Call| {
            !call.policy.idempotent || writes.contains(&(call.service, call.operation))
        };
        let mut found = Vec::new();
        for (position, service) in self.services.iter().enumerate() {
            for (index, operation) in service.operations.iter().enumerate() {
                if operation.is_stated_idempotent && operation.calls.iter().any(is_write) {
                    found.push((ServiceId::from_index(position), index));
                }
            }
        }
        found
    }
}
