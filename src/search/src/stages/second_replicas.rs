//! An import gets no replicas unasked, since they cost money and their gain would hide that of every
//! setting. But where they bring most of the gain, the result offers them beside the first answer's
//! settings, with a verdict of its own.

use hms_machine::format::counted;
use hms_study::outcomes::Judged;
use serde::{Deserialize, Serialize};

use super::answer::sentences::relative;
use super::verdict::{Hearing, Outcome};
use super::{Phase, Run};
use crate::genes::space::Changes;
use crate::plan::SearchError;
use crate::plan::seeds::Sample;
use crate::plan::tolerance::Evidence;
use crate::rating::rate_one;
use crate::rating::scoring::Scoring;

/// The least share of the baseline's loss that the replicas have to remove.
const GAIN_MIN: f64 = 0.1;

/// What a second replica for each single one costs and gains.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SecondReplicas {
    /// The services that get one more pod each.
    pub services: Vec<String>,
    /// The pods of all the model's own services today.
    pub pods_today: u32,
    /// The number of held-out seeds.
    pub seeds: usize,
    /// The baseline and this answer on them; the gain is confirmed.
    pub outcome: Outcome,
    /// What it makes worse there.
    pub warnings: Vec<String>,
}

impl SecondReplicas {
    /// Its gain, its warnings and its cost, in a sentence each.
    pub fn sentences(&self) -> Vec<String> {
        let Outcome { objective, baseline, optimized, improvement, .. } = &self.outcome;
        let gain = format!(
            "{}: {} with your settings, {} with this answer{}, confirmed in {} held-out cases.",
            objective.label(),
            objective.text(*baseline),
            objective.text(*optimized),
            relative(*improvement),
            self.seeds
        );
        let cost = format!(
            "It costs {}, on top of {}: a second replica of {}.",
            counted(self.services.len(), "more pod"),
            self.pods_today,
            self.services.join(", ")
        );
        let unchecked = "It is reviewed once you choose it, which may add warnings.".to_owned();
        [vec![gain], self.warnings.clone(), vec![cost, unchecked]].concat()
    }
}

impl Run<'_> {
    pub(super) fn offer_replicas(&mut self) -> Result<(), SearchError> {
        let Some(gene) = self.plan.space.second_replicas() else { return Ok(()) };
        let confirmation = self.confirmation.as_ref().expect("the verdict comes first");
        let is_confirmed = confirmation.finding.is_confirmed();
        let first_answer = if is_confirmed { self.winner().clone() } else { Changes::new() };
        if first_answer.contains_key(&gene) {
            return Ok(());
        }

        self.show(Phase::Explaining);
        self.optionally("a second answer with more replicas", |run| {
            run.find_replicas(&first_answer, gene)
        })
    }

    fn find_replicas(&mut self, first_answer: &Changes, gene: usize) -> Result<(), SearchError> {
        let mut scoring = self.search.scoring.clone();
        scoring.criteria.second_replicas = self.plan.space.share_of_second_replicas();

        let space = &self.plan.space;
        let mut changes = first_answer.clone();
        changes.retain(|other, _| !space.genes[gene].covers(&space.genes[*other]));
        let replicas = Changes::from([(gene, 0)]);
        changes.extend(&replicas);
        let changes = space.valid_part_beside(&changes, &replicas);

        if space.is_valid(&changes) && self.is_worthwhile(&scoring, first_answer, &changes)? {
            let offer = self.confirm_replicas(&scoring, &changes, gene)?;
            self.with_replicas = offer.map(|offer| (changes, offer));
        }
        Ok(())
    }

    /// Whether the replicas bring most of the gain on the validation seeds.
    fn is_worthwhile(
        &mut self,
        scoring: &Scoring,
        first_answer: &Changes,
        with_replicas: &Changes,
    ) -> Result<bool, SearchError> {
        let sample = self.plan.seeds.validation_sample();
        let without = rate_one(&mut self.trials, scoring, first_answer, sample)?.gain;
        let with = rate_one(&mut self.trials, scoring, with_replicas, sample)?.gain;
        Ok(with >= without + without.max(GAIN_MIN))
    }

    /// `None` unless the held-out seeds confirm the gain, and show no harm.
    fn confirm_replicas(
        &mut self,
        scoring: &Scoring,
        changes: &Changes,
        gene: usize,
    ) -> Result<Option<SecondReplicas>, SearchError> {
        let plan = self.plan;
        let count = self.cases_needed(changes, scoring);
        let (mut seeds, weights) = self.held_out(changes)?;
        seeds.truncate(count);
        let sample = Sample::new(&seeds, &seeds[..plan.seeds.held_out_others]);
        self.trials.at(plan.size.with_all_services(), |trials| {
            trials.run(std::slice::from_ref(changes), &sample.batches())
        })?;
        let hearing = Hearing {
            table: self.trials.table,
            criteria: &scoring.criteria,
            conditions: &plan.conditions[plan.last_phase()],
            sample,
            weights: &weights,
            size: plan.size.with_all_services(),
        };
        let stack = plan.space.apply(changes);
        let mut confirmation = hearing.compare(&stack)?;
        let findings = hearing.judge(&stack)?;
        let setbacks = Vec::from_iter(findings.iter().flat_map(Judged::setbacks));
        let objection = plan.method.tolerance.objection(&findings, Evidence::Verdict);
        confirmation.conclude(setbacks, objection);
        let services = &plan.space.scenario.services;
        let internal = plan.inputs().scenario().services.iter().filter(|service| !service.external);
        Ok(confirmation.finding.is_confirmed().then(|| SecondReplicas {
            services: plan.space.genes[gene]
                .services
                .iter()
                .map(|at| services[*at].name.clone())
                .collect(),
            pods_today: internal.map(|service| service.replicas).sum(),
            seeds: seeds.len(),
            warnings: confirmation.warnings(),
            outcome: confirmation.outcomes[0].clone(),
        }))
    }
}
