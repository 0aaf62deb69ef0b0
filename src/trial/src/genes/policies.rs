//! The sets of services whose calls get one value together, as an engineer sets a policy.
//!
//! The users' calls are in none of them. With the same timeout as the calls below, a user's call ends
//! before any retry there can help.

use std::collections::BTreeSet;

use hms_machine::sort::SharedSort;
use hms_scenario::model::Scenario;

use super::space::{CALLEES_NAMED, Gene, Space};
use crate::ranked;

/// One retry at each of so many levels stays within the attempts that a chain of calls may have.
const RETRIED_LEVELS: usize = 3;
/// With more services than this, the cases of a search strike only some of them.
const SERVICES_ALL_STRUCK: usize = 12;
/// The services that may then get an exception from a policy, besides the entries.
const EXCEPTIONS_MAX: usize = 4;

/// The calls to some services, which one gene can change.
#[derive(Clone, Debug)]
pub struct Policy {
    /// These calls in words.
    pub place: &'static str,
    /// The positions of the services.
    pub callees: BTreeSet<usize>,
}

impl Policy {
    /// Whether all that a gene changes are calls of this policy.
    pub fn has(&self, gene: &Gene) -> bool {
        !gene.calls.is_empty() && gene.services.is_subset(&self.callees)
    }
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

impl Space {
    /// The share of the widest policy's services that a gene of calls between services leaves out; 0 for
    /// any other gene.
    pub(super) fn share_left_out(&self, gene: &Gene) -> f64 {
        let widest = self.policies.first().filter(|policy| policy.has(gene));
        widest.map_or(0.0, |policy| 1.0 - gene.services.len() as f64 / policy.callees.len() as f64)
    }

    /// Among many services, leaves the genes of quiet ones out of the search where a gene of several
    /// services covers them. A change at one of them would seem as good as a policy just because a case
    /// happens to strike it, and would miss all the others.
    pub fn prefer_policies(&mut self) {
        let services = self.scenario.services.len();
        if self.policies.is_empty() || services <= SERVICES_ALL_STRUCK {
            return;
        }
        let rates = self.scenario.request_rates();
        let inner = self.policies[0].callees.iter().copied();
        let by_rate = ranked(inner, |service| rates[*service].iter().sum());
        let quiet: BTreeSet<usize> = by_rate.into_iter().skip(EXCEPTIONS_MAX).collect();

        let is_shared = |gene: &&Gene| gene.services.len() > 1 && gene.weight > 0.0;
        let shared: Vec<Gene> = self.genes.iter().filter(is_shared).cloned().collect();
        for gene in self.genes.iter_mut().filter(|gene| gene.services.len() == 1) {
            if gene.services.is_subset(&quiet) && shared.iter().any(|wide| wide.covers(gene)) {
                gene.weight = 0.0;
            }
        }
        self.genes.shared_sort_by_key(|gene| gene.weight == 0.0);
    }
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
