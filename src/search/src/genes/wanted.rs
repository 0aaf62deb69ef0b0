//! The genes of a campaign: the parameters that it names, for the whole stack. Timeouts, replicas
//! and the settings of a real system are genes per call or service, as the export writes them.

use std::collections::BTreeSet;

use hms_inputs::effects::dependencies::{dependence, idle};
use hms_inputs::parameters::{number, parameters, value_of, with_values};
use hms_machine::sort::SharedSort;
use hms_scenario::Problem;
use hms_settings::{Level, Setting};
use hms_stack::{Configuration, Value};
use hms_study::presets::Preset;

use super::space::{Changes, Gene, Space};
use super::{Genes, Range, values_within};
use crate::goals::combination::NamedScenario;

/// The weight of a parameter that is a gene only as part of its component, and is not among the
/// main settings. There are several times as many of these, and few of them matter.
const MINOR_WEIGHT: f64 = 0.15;

/// What a campaign says about its genes.
pub(crate) struct Wanted<'a> {
    /// The entries of `genes`.
    pub(crate) written: &'a [String],
    /// The settings that they stand for.
    pub(crate) names: &'a [&'static str],
    /// The parameters of the stack among them that can act.
    pub(crate) genes: &'a Genes,
    pub(crate) reach: Option<f64>,
    /// Whether a number takes values all over its range, in place of a few round ones.
    pub(crate) is_fine: bool,
    pub(crate) ranges: &'a [Range],
    pub(crate) presets: &'a [Preset],
    pub(crate) allows_duplicates: bool,
}

impl Wanted<'_> {
    /// The genes on the calls of the first of the `last` phase's scenarios that `all` can have.
    pub(crate) fn space<'s>(
        &self,
        last: &[NamedScenario],
        all: impl Iterator<Item = &'s NamedScenario>,
    ) -> Result<Space, Problem> {
        let base = self.genes.base();
        let main = hms_settings::settings_of(base);
        let is_parameter = |name: &str| value_of(base, name).is_some();
        let scoped = |name: &&str| {
            let native = main
                .iter()
                .copied()
                .find(|setting| setting.name == *name && setting.native.is_some());
            if is_parameter(name) {
                // Several scenarios need not have a service in common.
                native.filter(|_| last.len() == 1)
            } else {
                native.or(hms_settings::setting(name)
                    .filter(|setting| base.systems.is_empty() && setting.level != Level::Stack))
            }
        };
        let settings: Vec<&Setting> = self.names.iter().filter_map(scoped).collect();
        let inputs = last[0].inputs.with_stack(base.clone());
        let mut space =
            Space::new(inputs.stated_scenario(), inputs.stack(), &settings, self.allows_duplicates);
        space.others = all.map(|scenario| scenario.inputs.stated_scenario().clone()).collect();
        let fits = |at: &usize| {
            (0..space.genes[*at].values.len())
                .any(|value| space.is_valid(&Changes::from([(*at, value)])))
        };
        let mut genes =
            Vec::from_iter((0..space.genes.len()).filter(fits).map(|at| space.genes[at].clone()));
        let scoped: BTreeSet<&str> = genes.iter().map(|gene| gene.setting.name).collect();
        if let Some(name) =
            self.names.iter().find(|name| !is_parameter(name) && !scoped.contains(*name))
        {
            let problem = Problem::new(
                "genes",
                format!("`{name}` cannot change with this baseline in all scenarios"),
            );
            return Err(problem.help("remove it; `hms evolve SCENARIO --dry-run` lists what can"));
        }
        for tunable in self.genes.tunables().filter(|tunable| !scoped.contains(tunable.name)) {
            let name = tunable.name;
            let mut gene = space.stack_gene(
                hms_settings::setting_in(base, name).expect("every parameter has a row"),
            );
            let is_main = name.ends_with(".enabled")
                || main.iter().any(|setting| setting.name == name)
                || self.written.iter().any(|written| written == name);
            gene.weight = if is_main { 1.0 } else { MINOR_WEIGHT };
            gene.needs = self.needs(base.clone(), name);
            gene.values.extend(tunable.choices.iter().copied().map(Value::Choice));
            gene.values
                .extend(self.presets.iter().filter_map(|preset| value_of(&preset.stack, name)));
            if let Some(Value::Switch(on)) = gene.baseline {
                gene.values.push(Value::Switch(!on));
            }
            genes.push(gene);
        }
        space.genes = genes.into_iter().filter_map(|gene| self.narrow(gene)).collect();
        Ok(space)
    }

    fn range(&self, name: &str) -> Option<&Range> {
        self.ranges.iter().find(|range| range.name == name)
    }

    /// The gene with the values that range and reach allow; `None` if there are none.
    fn narrow(&self, mut gene: Gene) -> Option<Gene> {
        let mut values = gene.values.clone();
        values.retain(|value| Some(*value) != gene.baseline);
        let range = self.range(gene.setting.name);
        // A real system has only some of our choices, and its default is often far from a good value.
        if gene.scope.is_none() || range.is_some() {
            let within = (self.reach, range);
            values =
                values_within(&gene.setting.tunable(), gene.baseline, values, within, self.is_fine);
        } else if let (Some(reach), Some(now)) =
            (self.reach, gene.baseline.and_then(number).filter(|now| *now > 0.0))
        {
            values.retain(|value| {
                matches!(value, Value::Switch(_))
                    || number(*value)
                        .is_some_and(|amount| (now / reach..=now * reach).contains(&amount))
            });
        }
        // A stored change is found again by its text.
        let mut texts = BTreeSet::from([gene.text(gene.baseline)]);
        values.retain(|value| texts.insert(gene.text(Some(*value))));
        values.shared_sort_by(|first, second| {
            number(*first).unwrap_or(0.0).total_cmp(&number(*second).unwrap_or(0.0))
        });
        gene.values = values;
        (!gene.values.is_empty()).then_some(gene)
    }

    /// The switches and choices that must change for a parameter to act.
    fn needs(&self, mut stack: Configuration, name: &'static str) -> Vec<(&'static str, Value)> {
        let mut needs = Vec::new();
        while let Some((on, present)) = idle(&parameters(&stack), name) {
            let allowed = self.range(on).and_then(|range| range.choices.as_ref());
            let chain = std::iter::successors(dependence(name), |link| dependence(link.on));
            let mut choices = chain.filter(|link| link.on == on).flat_map(|link| link.values);
            let value = match (
                present,
                choices.find(|choice| allowed.is_none_or(|all| all.contains(choice))),
            ) {
                (Value::Switch(_), _) => Value::Switch(true),
                (_, Some(choice)) => Value::Choice(choice),
                (_, None) => break,
            };
            needs.push((on, value));
            stack = with_values(&stack, &[(on, value)]);
        }
        needs
    }
}
