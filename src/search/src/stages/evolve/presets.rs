//! A search starts from what its best presets do differently.

use std::collections::BTreeMap;

use hms_inputs::parameters::value_of;
use hms_machine::sort::SharedSort;
use hms_stack::Configuration;
use hms_study::outcomes::Stopped;

use super::Search;
use crate::genes::space::{Changes, Space};
use crate::rating::trials::Trials;

/// The presets that run more than the first seeds, and give candidates.
const PRESETS_KEPT: usize = 3;
/// The most changes of a preset that are tried together. More would hide the few that help.
const CHANGES_MAX: usize = 6;

impl Search<'_> {
    /// Ranks the presets by constraints and first objective. The best fill half of a generation.
    pub(super) fn start_from_presets(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let (plan, goals) = (self.plan, trials.criteria().goals());
        let mut field = Vec::from_iter(plan.presets());
        if field.is_empty() {
            return Ok(());
        }
        let mut known = 0;
        for count in [plan.settings.first_seeds() as usize, self.active] {
            let stacks = Vec::from_iter(field.iter().map(|preset| preset.stack.clone()));
            let by_preset = trials.measure(&stacks, &self.seeds[..count])?;
            trials.count_others(field.len() * (count - known) * plan.scenarios().len());
            known = count;
            let evaluations = by_preset.iter().map(|measurements| goals.evaluate(measurements));
            let mut ranked = Vec::from_iter(evaluations.zip(field));
            ranked.retain(|(evaluation, _)| evaluation.failure.is_none());
            ranked.shared_sort_by(|(first, _), (second, _)| {
                let by_violation =
                    first.violation().max(0.0).total_cmp(&second.violation().max(0.0));
                by_violation.then(first.objectives[0].total_cmp(&second.objectives[0]))
            });
            self.preset =
                ranked.first().map(|(best, preset)| (preset.name.clone(), best.objectives.clone()));
            field = ranked.into_iter().take(PRESETS_KEPT).map(|(_, preset)| preset).collect();
        }
        let space = self.space;
        let starts = field.iter().flat_map(|preset| parts_of(space, &preset.stack));
        self.queue(starts.filter(|start| space.is_valid(start)).take(plan.settings.population / 2));
        Ok(())
    }
}

/// The genes in which a preset differs: together if they are few, or else
/// the main ones of each component.
fn parts_of(space: &Space, preset: &Configuration) -> Vec<Changes> {
    let mut changes = Vec::new();
    for (at, gene) in space.genes.iter().enumerate().filter(|(_, gene)| gene.scope.is_none()) {
        let value =
            value_of(preset, gene.setting.name).filter(|value| Some(*value) != gene.baseline);
        changes.extend(value.map(|value| (at, gene.nearest_to(value))));
    }
    changes.shared_sort_by(|(first, _), (second, _)| {
        space.genes[*second].weight.total_cmp(&space.genes[*first].weight)
    });
    let mut parts: BTreeMap<_, Changes> = BTreeMap::new();
    for &(gene, value) in &changes {
        let component =
            (changes.len() > CHANGES_MAX).then(|| space.genes[gene].setting.component());
        let part = parts.entry(component).or_default();
        if part.len() < CHANGES_MAX {
            part.insert(gene, value);
        }
    }
    parts.into_values().collect()
}
