//! Compares the winners of a search with its baseline, the default and the presets, on seeds that
//! nothing in the search has seen.
//!
//! The winner's comparison with the baseline is the verdict of the search. The others use its test
//! and seeds, and their p-values are corrected for the number of all comparisons (Holm 1979).

use hms_evolve::proof::bootstrap::Interval;
use hms_evolve::run::Evaluation;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::outcomes::Stopped;
use hms_study::outcomes::difference::{LEVEL, Question, answer};
use hms_study::presets::DEFAULT;
use hms_study::trials::Measured;

use crate::campaign::SearchCampaign;
use crate::goals::evaluator::Evaluator;
use crate::stages::verdict::Outcome;

/// Name among the contenders of a baseline that is not the default stack.
pub const BASE: &str = "base";

/// A configuration that is compared on held-out seeds.
#[derive(Clone, Debug)]
pub struct Contender {
    /// Its name: of a choice, of a preset, or the default.
    pub name: String,
    /// Its configuration.
    pub configuration: Configuration,
    /// Its results, seed by seed.
    pub measurements: Vec<Measured>,
    /// Losses and violations over all seeds.
    pub evaluation: Evaluation,
}

/// A choice compared with a baseline in one objective.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// Place among the contenders.
    pub chosen: usize,
    /// Place among the contenders.
    pub baseline: usize,
    /// Place among the targets.
    pub target: usize,
    /// By what share the loss is lower than the baseline's; `None` if the baseline has none, or one
    /// of the two failed.
    pub improvement: Option<Interval>,
    /// The p-value: probability of such a difference if there were none (two-sided).
    pub p: f64,
    /// The same after Holm's correction over all comparisons.
    pub p_corrected: f64,
    /// Seeds on which both gave a value.
    pub pairs: usize,
}

impl Comparison {
    /// What the corrected test says: `better`, `worse` or `inconclusive`.
    pub fn finding(&self) -> &'static str {
        match self.improvement.filter(|_| self.is_significant()) {
            Some(gain) if gain.estimate > 0.0 => "better",
            Some(_) => "worse",
            None => "inconclusive",
        }
    }

    pub(crate) fn is_significant(&self) -> bool {
        self.p_corrected <= LEVEL
    }
}

/// The final comparison.
#[derive(Clone, Debug)]
pub struct HeldOutVerdict {
    /// The seeds.
    pub seeds: Vec<Seed>,
    /// First the chosen, then the default, then the campaign's baseline if it is another
    /// configuration, then the presets.
    pub contenders: Vec<Contender>,
    /// How many of them were chosen.
    pub chosen: usize,
    /// Place of the first preset among the contenders.
    pub first_preset: usize,
    /// Every choice against every baseline in every objective.
    pub comparisons: Vec<Comparison>,
}

/// Runs the `named` choices and the other contenders. `outcomes` is the verdict on the first choice.
///
/// # Errors
/// [`Stopped`].
pub(crate) fn compare_held_out(
    campaign: &SearchCampaign,
    evaluator: &Evaluator<'_>,
    mut named: Vec<(String, Configuration)>,
    outcomes: &[Outcome],
    seeds: &[Seed],
) -> Result<HeldOutVerdict, Stopped> {
    let count = named.len();
    named.push((DEFAULT.to_owned(), Configuration::default()));
    if campaign.has_own_baseline() {
        named.push((BASE.to_owned(), campaign.genes.base().clone()));
    }
    let first_preset = named.len();
    named.extend(campaign.presets.iter().map(|preset| (preset.name.clone(), preset.stack.clone())));
    let configurations: Vec<Configuration> =
        named.iter().map(|(_, configuration)| configuration.clone()).collect();
    let measurements = evaluator.measure(&configurations, seeds)?;
    let contenders: Vec<Contender> = named
        .into_iter()
        .zip(measurements)
        .map(|((name, configuration), measurements)| {
            let evaluation = campaign.goals.evaluate(&measurements);
            Contender { name, configuration, measurements, evaluation }
        })
        .collect();
    let goals = &campaign.goals;
    let mut places = Vec::new();
    let mut questions = Vec::new();
    for chosen in 0..count {
        for baseline in count..contenders.len() {
            let [old, new] = [baseline, chosen].map(|place| &contenders[place]);
            let has_failed = old.evaluation.failure.is_some() || new.evaluation.failure.is_some();
            for (target, about) in goals.targets.iter().enumerate() {
                let pairs = goals.pairs(&old.measurements, &new.measurements, target);
                questions
                    .push(Question::gain(about.aggregate, if has_failed { &[] } else { &pairs }));
                places.push((chosen, baseline, target, pairs.len()));
            }
        }
    }
    let mut comparisons = Vec::new();
    for ((chosen, baseline, target, pairs), difference) in
        places.into_iter().zip(answer(&questions))
    {
        let is_verdict = (chosen, baseline) == (0, first_preset - 1);
        comparisons.push(Comparison {
            chosen,
            baseline,
            target,
            improvement: if is_verdict {
                outcomes[target].improvement
            } else {
                difference.interval
            },
            p: difference.p,
            p_corrected: if is_verdict { outcomes[target].p } else { difference.p_corrected },
            pairs,
        });
    }
    Ok(HeldOutVerdict {
        seeds: seeds.to_vec(),
        contenders,
        chosen: count,
        first_preset,
        comparisons,
    })
}

impl HeldOutVerdict {
    /// The winner against the contender at a place, in a target.
    pub(crate) fn against(&self, place: usize, target: usize) -> Option<&Comparison> {
        self.comparisons
            .iter()
            .find(|pair| (pair.chosen, pair.baseline, pair.target) == (0, place, target))
    }

    /// The campaign's baseline, against which everything is judged.
    pub fn baseline(&self) -> &Contender {
        &self.contenders[self.first_preset - 1]
    }

    /// The preset that meets every constraint and is best in an objective, the default aside;
    /// `None` without presets that do.
    pub fn best_preset(&self, target: usize) -> Option<usize> {
        let fits = |place: &usize| {
            let evaluation = &self.contenders[*place].evaluation;
            evaluation.failure.is_none()
                && evaluation.violation() <= 0.0
                && self.contenders[*place].name != DEFAULT
        };
        let loss = |place: usize| self.contenders[place].evaluation.objectives[target];
        (self.first_preset..self.contenders.len())
            .filter(fits)
            .min_by(|&a, &b| loss(a).total_cmp(&loss(b)).then(a.cmp(&b)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_baseline_is_no_preset() {
        let contender = |(name, loss): (&str, f64)| Contender {
            name: name.to_owned(),
            configuration: Configuration::default(),
            measurements: Vec::new(),
            evaluation: Evaluation { objectives: vec![loss], ..Evaluation::default() },
        };
        let contenders =
            |rows: &[(&str, f64)]| rows.iter().copied().map(contender).collect::<Vec<Contender>>();
        let rows = [("knee", 1.0), (DEFAULT, 4.0), ("base", 2.0), ("field", 3.0)];
        let verdict = HeldOutVerdict {
            seeds: Vec::new(),
            contenders: contenders(&rows),
            chosen: 1,
            first_preset: 3,
            comparisons: Vec::new(),
        };
        assert_eq!(verdict.best_preset(0), Some(3));
        assert_eq!(
            HeldOutVerdict { contenders: contenders(&rows[..3]), ..verdict }.best_preset(0),
            None
        );
    }
}
