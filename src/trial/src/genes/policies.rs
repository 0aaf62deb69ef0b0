//! The sets of services whose calls get one value together, as an engineer sets a policy.
//!
//! The users' calls are in none of them. With the same timeout as the calls below, a user's call ends
//! before any retry there can help.

use std::collections::BTreeSet;

use hms_scenario::model::Scenario;

use super::space::CALLEES_NAMED;

/// One retry at each of so many levels stays within the attempts that a chain of calls may have.
const RETRIED_LEVELS: usize = 3;

/// The calls to some services, which one gene can change.
#[derive(Clone, Debug)]
pub struct Policy {
    /// These calls in words.
    pub place: &'static str,
    /// The positions of the services.
    pub callees: BTreeSet<usize>,
}

/// The policies of a scenario with episodes, the widest first. Few services need none, since a change
/// can name each of them.
pub(super) fn of(scenario: &Scenario) -> Vec<Policy> {
    if scenario.episodes.is_none() {
        return Vec::new();
    }
    let [above, below] = levels(scenario);
    let has_users = |at: &usize| scenario.loads.iter().any(|load| load.service.index() == *at);
    let policy = |place, is_member: &dyn Fn(usize) -> bool| {
        let inner = (0..above.len()).filter(|at| above[*at] > 0 && !has_users(at));
        Policy { place, callees: inner.filter(|at| is_member(*at)).collect() }
    };

    let mut policies = vec![
        policy("calls between services", &|_| true),
        policy("calls of the first three levels", &|at| above[at] <= RETRIED_LEVELS),
        policy("calls of the last three levels", &|at| below[at] < RETRIED_LEVELS),
        policy("calls of the last level", &|at| below[at] == 0),
    ];
    let mut seen = BTreeSet::new();
    policies.retain(|policy| {
        policy.callees.len() > CALLEES_NAMED && seen.insert(policy.callees.clone())
    });
    policies
}

/// For each service, the calls in the longest chain that leads to it, and in the longest from it.
fn levels(scenario: &Scenario) -> [Vec<usize>; 2] {
    let mut above = vec![0; scenario.services.len()];
    let mut below = above.clone();

    // The graph has no cycle, so the chains stop growing.
    let mut has_grown = true;
    while std::mem::take(&mut has_grown) {
        for (caller, service) in scenario.services.iter().enumerate() {
            for callee in service.calls().map(|call| call.service.index()) {
                has_grown |= above[callee] <= above[caller] || below[caller] <= below[callee];
                above[callee] = above[callee].max(above[caller] + 1);
                below[caller] = below[caller].max(below[callee] + 1);
            }
        }
    }
    [above, below]
}
