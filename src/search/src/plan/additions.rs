//! Says what HMS has added to a published algorithm.

use hms_machine::format::counted;

use super::SearchPlan;
use super::method::Stage;
use crate::campaign::file::AlgorithmName;
use crate::campaign::operators::{Addition, Family};
use crate::campaign::settings::StoppingRule;
use crate::campaign::variant::Variant;

impl SearchPlan {
    /// The note of a result on how its algorithm has run; `None` for one of HMS's own.
    pub(crate) fn note_on_additions(&self) -> Option<String> {
        use AlgorithmName::*;
        let settings = &self.settings;
        let (algorithm, has_islands) = (settings.algorithm, settings.islands.is_some());
        if !algorithm.is_published(has_islands) {
            return None;
        }

        let name = match algorithm {
            Default if self.objectives().len() > 2 => NsgaThree.key(),
            Default => NsgaTwo.key(),
            _ => Variant::of(settings).algorithm(),
        };
        if settings.as_published {
            return Some(format!(
                "`{name}` ran as published, with each candidate on {}. No price or built-in limit \
                 applied, and the winner has not been checked for harm: an export does that first.",
                counted(self.seeds.members, "seed")
            ));
        }

        let is_genetic = algorithm.family(has_islands) == Family::Genetic;
        let adapts = is_genetic
            && !matches!(algorithm, SmsEmoa | SpeaTwo)
            && settings.operators.crossover_rate.is_none();
        let mut own = algorithm.additions(has_islands, self.objectives().len());
        own.retain(|addition| settings.allows(*addition));
        let around = [
            ("starts from presets", !self.presets().is_empty()),
            ("a race", settings.stopping_rule != StoppingRule::Never),
            ("adaptive rates", adapts),
            ("prices and built-in limits", true),
            ("polishing", self.stages.contains(&Stage::Polish)),
        ];
        let around = around.into_iter().filter_map(|(text, is_on)| is_on.then_some(text));
        let added = own.into_iter().map(Addition::phrase).chain(around);
        Some(format!(
            "HMS has added to `{name}`: {}, and the checks for harm. The key `as_published` turns \
             all that off.",
            Vec::from_iter(added).join(", ")
        ))
    }
}
