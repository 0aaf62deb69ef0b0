//! The single steps from a candidate: one remedy is added, adjusted, widened, narrowed, softened or
//! removed.

use std::collections::BTreeSet;

use hms_evolve::algorithms::mixing::{Gift, Remedies};

use super::remedies::{SERVICES_TRIED, SystemRemedies, with};
use crate::genes::dial::Dial;
use crate::genes::space::{Changes, Gene};
use crate::rating::trials::BASELINE;

/// The forms in which a new setting is tried, and the most gifts of each remedy.
const FORMS: usize = 2;

impl SystemRemedies<'_> {
    /// A candidate without a remedy, without each change of it, with each a value nearer to the
    /// baseline's, and with the remedy as a wider policy.
    pub(super) fn simpler(&self, changes: &Changes, remedy: usize) -> Vec<Changes> {
        let part = self.part(changes, remedy);
        let mut steps = vec![self.space.valid_part(&self.without(changes, remedy))];
        steps.extend(part.keys().map(|gene| self.space.without(changes, *gene)));
        for (gene, value) in part {
            let milder = self.space.genes[gene].step_to_baseline(value);
            steps.extend(milder.map(|value| with(changes, Changes::from([(gene, value)]))));
        }
        steps.extend(self.widened(changes, remedy));
        steps.retain(|step| self.space.is_valid(step));
        steps
    }

    /// For each policy that has all changes of a remedy, the candidate with their values on all its
    /// calls. The cases of a search strike only some services, so a narrow change often seems as good.
    fn widened(&self, changes: &Changes, remedy: usize) -> Vec<Changes> {
        let part = self.part(changes, remedy);
        let mut steps = Vec::new();
        for policy in &self.space.policies {
            if part.is_empty() || !part.keys().all(|gene| policy.has(&self.space.genes[*gene])) {
                continue;
            }

            let mut wide = changes.clone();
            for dial in &self.dials[remedy] {
                if let [value] = self.values_of(dial, changes)[..] {
                    wide = dial.replaced(&wide, dial.under(policy, value));
                }
            }
            // A retry at more levels needs fewer attempts.
            steps.extend(self.complete(&wide, changes, 1));
        }
        steps
    }

    /// Whether a candidate differs from another only by values that are nearer to the baseline's.
    pub(super) fn is_milder(&self, step: &Changes, other: &Changes) -> bool {
        let is_no_bolder = |(gene, value): (&usize, &usize)| {
            let nearer = |value: &usize| self.space.genes[*gene].step_to_baseline(*value);
            std::iter::successors(other.get(gene).copied(), nearer).any(|mild| mild == *value)
        };
        step.len() == other.len() && step.iter().all(is_no_bolder)
    }

    /// All valid steps that change a remedy. `gifts` are those for this candidate.
    pub(super) fn steps(&self, changes: &Changes, remedy: usize, gifts: &[Gift]) -> Vec<Changes> {
        let mut mutants = Vec::new();
        for dial in &self.dials[remedy] {
            if dial.part(changes).is_empty() {
                mutants.extend(self.additions(dial, changes).into_iter().take(FORMS));
            } else {
                mutants.extend(self.adjustments(dial, changes));
                mutants.extend(self.at_one_more_service(dial, changes));
            }
        }

        let is_present = !self.part(changes, remedy).is_empty();
        let joint = self.joint_changes(changes, remedy).into_iter();
        mutants.extend(joint.take(if is_present { usize::MAX } else { FORMS }));
        mutants.extend(self.narrowed(changes, remedy, None));

        // A gift of several remedies counts for the first.
        let remedies_in = |gift: &Gift| self.differing(&gift.changes, BASELINE);
        let own = gifts.iter().filter(|gift| remedies_in(gift).first() == Some(&remedy));
        for gift in own.take(FORMS) {
            let given = remedies_in(gift).into_iter();
            let rest = given.fold(changes.clone(), |rest, given| self.without(&rest, given));
            mutants.push(with(&rest, gift.changes.clone()));
        }

        // A new setting is tried with the settings that often go with it, and without them.
        let mut steps = self.simpler(changes, remedy);
        for mutant in mutants {
            let adds = mutant.keys().any(|gene| !changes.contains_key(gene));
            let tries = 0..=u32::from(adds);
            steps.extend(tries.filter_map(|tries| self.complete(&mutant, changes, tries)));
        }

        let mut seen = BTreeSet::new();
        steps.retain(|step| seen.insert(step.clone()));
        steps
    }

    /// A candidate with each setting of a remedy changed at one service, where it is not yet.
    pub(super) fn added_at(
        &self,
        changes: &Changes,
        remedy: usize,
        service: usize,
    ) -> Vec<Changes> {
        let forms = |dial| self.at_service(dial, service).into_iter().take(FORMS);
        let parts = self.dials[remedy].iter().flat_map(forms);
        let new = parts.filter(|part| part.keys().any(|gene| self.lacks(changes, *gene)));
        new.filter_map(|part| self.complete(&with(changes, part), changes, 1)).collect()
    }

    /// A candidate without any of its changes at one service.
    pub(super) fn sparing(&self, changes: &Changes, service: usize) -> Changes {
        let dials = self.dials.iter().flatten().filter(|dial| dial.widest().scope.is_some());
        dials.fold(changes.clone(), |rest, dial| dial.restricted(&rest, &|other| other != service))
    }

    /// A candidate whose change of a setting reaches one more of the services that fail most: with
    /// a value that it has elsewhere, or with the first that mutation would try.
    fn at_one_more_service(&self, dial: &Dial<'_>, changes: &Changes) -> Vec<Changes> {
        let firsts = self.at_single_services(dial).into_iter().map(Vec::into_iter);
        let mut parts: Vec<Changes> = firsts.filter_map(|mut doses| doses.next()).collect();

        let value = self.values_of(dial, changes)[0];
        let services = self.failing_services(std::slice::from_ref(dial));
        for service in services.into_iter().take(SERVICES_TRIED) {
            let is_there = |gene: &Gene| gene.services.iter().eq([&service]);
            parts.push(dial.cover(|gene| gene.position_of(value).filter(|_| is_there(gene))));
        }

        parts.retain(|part| part.keys().any(|gene| self.lacks(changes, *gene)));
        parts.into_iter().map(|part| with(changes, part)).collect()
    }
}
