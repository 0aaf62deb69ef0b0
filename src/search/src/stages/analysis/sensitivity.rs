//! The [effect of each gene](hms_study::sensitivity::given), from the history of the search.

use hms_inputs::effects::dependencies::idle;
use hms_inputs::parameters::parameters;
pub use hms_study::sensitivity::given::Sensitivity;
use hms_study::sensitivity::given::read;

use super::Analyst;
use crate::genes::space::Gene;
use crate::stages::evolve::course::Entry;

impl Analyst<'_> {
    /// From all candidates that have not failed. They have run different seeds, so only their
    /// differences to the baseline compare.
    pub(crate) fn sensitivity(&self, candidates: &[Entry]) -> Vec<Sensitivity> {
        let plan = self.trials.plan;
        let measured = || {
            candidates.iter().filter(|entry| {
                !entry.own.objectives.is_empty() && !entry.baseline.objectives.is_empty()
            })
        };
        let values = |entry: &Entry| {
            let changes = &entry.tried.changes;
            let stack = parameters(&plan.space.apply(changes));
            let rank = |(at, gene): (usize, &Gene)| {
                // The baseline's value lies between two of the gene's.
                let of_baseline = gene.values_below_baseline() as f64 - 0.5;
                let acts = gene.scope.is_some() || idle(&stack, gene.setting.name).is_none();
                acts.then(|| changes.get(&at).map_or(of_baseline, |value| *value as f64))
            };
            plan.genes().iter().enumerate().map(rank).collect()
        };
        let genomes = Vec::from_iter(measured().map(values));
        let of_target = |at: usize| {
            let losses =
                measured().map(|entry| entry.own.objectives[at] - entry.baseline.objectives[at]);
            read(&genomes, &Vec::from_iter(losses), plan.seed)
        };
        (0..self.study.goals.targets.len()).map(of_target).collect()
    }
}
