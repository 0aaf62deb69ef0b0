//! The remedies that have helped under some fault, also those of candidates that have lost.
//!
//! For example, retries lose alone where ejection spreads an outage, and win beside "no ejection".

use std::collections::{BTreeMap, BTreeSet};

use hms_evolve::algorithms::mixing::{Gift, Remedies};
use hms_machine::sort::SharedSort;

use super::remedies::SystemRemedies;
use crate::genes::space::Changes;
use crate::rating::scoring::REMEDY_PRICE;

/// For each set of genes, the values that have helped most, and by how much.
#[derive(Default)]
pub(super) struct Donors(BTreeMap<BTreeSet<usize>, (f64, Gift)>);

impl Donors {
    /// Keeps the remedies in which a child differs from its rival, as they are and at their widest
    /// scope. `help` is what the child would gain if it lost in no case, and has to pay for a remedy.
    pub(super) fn note(
        &mut self,
        remedies: &SystemRemedies<'_>,
        [child, rival]: [&Changes; 2],
        help: f64,
    ) {
        let differing = remedies.differing(child, rival).into_iter();
        let own: Changes = differing.flat_map(|remedy| remedies.part(child, remedy)).collect();
        if own.is_empty() || help < REMEDY_PRICE {
            return;
        }

        for changes in [remedies.widest(&own), own] {
            let genes = changes.keys().copied().collect();
            if self.0.get(&genes).is_none_or(|(known, _)| help > *known) {
                self.0.insert(genes, (help, Gift { donor: child.clone(), changes }));
            }
        }
    }

    /// The gifts that change a setting where a leader leaves it alone, the most helpful first. Other
    /// values of its own changes are left to mutation.
    pub(super) fn for_leader(&self, remedies: &SystemRemedies<'_>, leader: &Changes) -> Vec<Gift> {
        let mut gifts: Vec<&(f64, Gift)> = self.0.values().collect();
        gifts.retain(|(_, gift)| gift.changes.keys().any(|gene| remedies.lacks(leader, *gene)));
        gifts.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));
        gifts.into_iter().map(|(_, gift)| gift.clone()).collect()
    }
}
