//! The gate of a plan: a winner meets the counter-cases of its changes, as one of `hms evolve` does.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hms_evolve::genome::ChangeList;

use super::Planner;
use super::twin::Twin;
use crate::genes::space::Gene;
use crate::judgement::{Figure, Impact, Occasion, Paired, Rise};
use crate::stress::counter_cases::counter_cases;
use crate::stress::faults::{Fault, FaultGrid};

/// The stress test of one plan.
pub(super) struct Gate {
    calm: Twin,
    grid: FaultGrid,
    twins: BTreeMap<Fault, Twin>,
    /// What users have met with each candidate under each fault.
    known: BTreeMap<(Option<ChangeList>, Fault), Arc<Impact>>,
    /// The first rejection, in words.
    pub(super) remark: String,
}

impl Gate {
    pub(super) fn new(twin: &Twin) -> Gate {
        let (calm, grid) = twin.for_stress_test();
        Gate { calm, grid, twins: BTreeMap::new(), known: BTreeMap::new(), remark: String::new() }
    }

    /// Gives a winner milder changes in place of those that do harm; `None` if the budget runs out
    /// before it is `safe`.
    pub(super) fn soften(
        &mut self,
        planner: &mut Planner<'_>,
        safe: &mut ChangeList,
    ) -> Option<()> {
        let winner = &safe.clone();
        let (mut suspects, mut turned) = (BTreeSet::new(), BTreeSet::new());
        while let Some((position, fault)) = self.first_harm(planner, safe, &suspects)? {
            suspects.insert(fault);
            planner.handover.harmful.insert((position, safe[&position]));
            let space = &planner.genes.space;
            let (gene, value) = (&space.genes[position], safe[&position]);
            if self.remark.is_empty() {
                let (name, value) = (gene.setting.name, gene.text(Some(gene.values[value])));
                self.remark =
                    format!("; {name} = {value} would do harm if {}", self.grid.clause(&[fault]));
            }

            let mut without = safe.clone();
            without.remove(&position);
            let with = |value| {
                let mut with = without.clone();
                with.insert(position, value);
                space.valid_part(&with)
            };

            // What is harmful on one side of today's value may help as much on the other.
            let milder = gene.step_to_baseline(value).map(with);
            let may_turn =
                milder.is_none() && turned.insert(position) && planner.can_afford_turn(winner);
            let opposite = opposite(gene, value).filter(|_| may_turn).map(with);
            *safe = milder.unwrap_or_else(|| space.valid_part(&without));
            if let Some(opposite) = opposite
                && planner.saves(&opposite, safe)?
            {
                *safe = opposite;
            }
        }
        Some(())
    }

    /// A counter-case that rejects a candidate, with the gene that is to blame. The `suspects` are
    /// tried first.
    fn first_harm(
        &mut self,
        planner: &mut Planner<'_>,
        changes: &ChangeList,
        suspects: &BTreeSet<Fault>,
    ) -> Option<Option<(usize, Fault)>> {
        let mut punished: BTreeMap<Fault, Vec<usize>> = BTreeMap::new();
        for (&gene, &value) in changes {
            for fault in counter_cases(&self.grid, &planner.genes.space, &[(gene, value)].into()) {
                punished.entry(fault).or_default().push(gene);
            }
        }

        let (first, rest): (Vec<_>, Vec<_>) =
            punished.into_iter().partition(|(fault, _)| suspects.contains(fault));
        for (fault, genes) in first.into_iter().chain(rest) {
            if !self.rejects(planner, changes, fault)? {
                continue;
            }

            // It is the first change that does harm alone, or else the last.
            let (last, others) = genes.split_last().expect("a change has named the fault");
            for &gene in others {
                if self.rejects(planner, &[(gene, changes[&gene])].into(), fault)? {
                    return Some(Some((gene, fault)));
                }
            }
            return Some(Some((*last, fault)));
        }
        Some(None)
    }

    fn rejects(
        &mut self,
        planner: &mut Planner<'_>,
        changes: &ChangeList,
        fault: Fault,
    ) -> Option<bool> {
        // Most faults cost so little that the present configuration need not run.
        let after = self.impact(planner, Some(changes), fault)?;
        if !does_harm(&Arc::default(), &after) {
            return Some(false);
        }
        let before = self.impact(planner, Some(&ChangeList::new()), fault)?;
        if does_harm(&before, &after) {
            return Some(true);
        }

        // Steps that are each a little worse must not add up to harm.
        let is_worse = rises(&before, &after).any(|rise| rise.severity().is_some());
        Some(is_worse && does_harm(&self.impact(planner, None, fault)?, &after))
    }

    /// What users meet with a candidate, or without one with the installed configuration.
    fn impact(
        &mut self,
        planner: &mut Planner<'_>,
        changes: Option<&ChangeList>,
        fault: Fault,
    ) -> Option<Arc<Impact>> {
        let key = (changes.cloned(), fault);
        if !self.known.contains_key(&key) {
            let twin =
                self.twins.entry(fault).or_insert_with(|| self.calm.under(&self.grid, fault));
            let candidate = changes.map(|changes| planner.configuration(changes));
            let replay =
                planner.run_on(Some(twin), candidate.as_deref().unwrap_or(planner.installed), 0)?;
            self.known.insert(key.clone(), twin.with_calm_rest(replay));
        }
        self.known.get(&key).cloned()
    }
}

/// The position of the value that is next to today's, on the other side than the one at `position`.
fn opposite(gene: &Gene, position: usize) -> Option<usize> {
    let below = gene.values_below_baseline();
    if position < below {
        (below < gene.values.len()).then_some(below)
    } else {
        below.checked_sub(1)
    }
}

/// Whether a stress test rejects the second run.
fn does_harm(before: &Arc<Impact>, after: &Arc<Impact>) -> bool {
    rises(before, after).any(|rise| rise.size_under_stress() >= 1.0)
}

/// The change of each figure at each entry.
fn rises(before: &Arc<Impact>, after: &Arc<Impact>) -> impl Iterator<Item = Rise> {
    let paired = Paired::new(Occasion::Fault, [Arc::clone(before)], [Arc::clone(after)]);
    let places =
        (0..after.entries.len()).flat_map(|entry| Figure::ALL.map(|figure| (figure, entry)));
    places.map(move |(figure, entry)| paired.rise(figure, entry))
}
