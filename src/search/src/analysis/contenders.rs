//! Compares the winners of a search with its baseline, the default and the presets, on seeds that
//! nothing in the search has seen.
//!
//! The winner's comparison with the baseline is the verdict of the search. The others use its test
//! and seeds, and their p-values are corrected for the number of all comparisons (Holm 1979).

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::Interval;
use hms_evolve::proof::holm;
use hms_evolve::proof::paired::power;
use hms_evolve::run::Evaluation;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::paired_comparison::LEVEL;
use hms_study::presets::DEFAULT;
use hms_study::trials::Measured;

use crate::campaign::SearchCampaign;
use crate::campaign::settings::PAIRS_MIN;
use crate::evaluation::goals::Goals;
use crate::evaluation::{Evaluator, Stopped};
use crate::search::verdict::{Outcome, paired_test};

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
    pub cells: Vec<Measured>,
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

/// What a comparison shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Finding {
    /// The choice is significantly better.
    Better,
    /// The difference is not significant.
    Inconclusive,
    /// The choice is significantly worse.
    Worse,
}

impl Finding {
    /// The word for it in reports.
    pub fn name(self) -> &'static str {
        match self {
            Finding::Better => "better",
            Finding::Inconclusive => "inconclusive",
            Finding::Worse => "worse",
        }
    }
}

impl Comparison {
    /// A difference is significant if the corrected p-value says so and the interval agrees.
    pub fn finding(&self) -> Finding {
        match self.improvement {
            Some(interval) if self.p_corrected <= LEVEL && interval.low > 0.0 => Finding::Better,
            Some(interval) if self.p_corrected <= LEVEL && interval.high < 0.0 => Finding::Worse,
            Some(_) | None => Finding::Inconclusive,
        }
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
    let cells = evaluator.measure(&configurations, seeds)?;
    let contenders: Vec<Contender> = named
        .into_iter()
        .zip(cells)
        .map(|((name, configuration), cells)| {
            let evaluation = campaign.goals.evaluate(&cells);
            Contender { name, configuration, cells, evaluation }
        })
        .collect();
    let mut rng = Rng::new(campaign.settings.master_seed.derive("evolve/verdict", 0), 0);
    let mut comparisons = Vec::new();
    for own in 0..count {
        for baseline in count..contenders.len() {
            for target in 0..campaign.goals.targets.len() {
                comparisons.push(compare(
                    &campaign.goals,
                    &contenders,
                    (own, baseline, target),
                    &mut rng,
                ));
            }
        }
    }
    let p_values: Vec<f64> = comparisons.iter().map(|comparison| comparison.p).collect();
    for (comparison, corrected) in comparisons.iter_mut().zip(holm(&p_values)) {
        comparison.p_corrected = corrected;
        if (comparison.chosen, comparison.baseline) == (0, first_preset - 1) {
            let Outcome { improvement, p, .. } = outcomes[comparison.target];
            *comparison =
                Comparison { improvement, p: comparison.p.min(p), p_corrected: p, ..*comparison };
        }
    }
    Ok(HeldOutVerdict {
        seeds: seeds.to_vec(),
        contenders,
        chosen: count,
        first_preset,
        comparisons,
    })
}

/// Probability that so many pairs with this mean and deviation of their differences prove an
/// improvement: the interval lies above 0, and there are enough pairs for the sign-flip test to be
/// significant at all ([`PAIRS_MIN`]).
pub(crate) fn chance_of_proof(mean: f64, deviation: f64, pairs: usize) -> f64 {
    if pairs < PAIRS_MIN { 0.0 } else { power(mean, deviation, pairs) }
}

/// Losses of two contenders on the seeds on which both have one.
pub(crate) fn pairs(
    goals: &Goals,
    first: &[Measured],
    second: &[Measured],
    target: usize,
) -> Vec<(f64, f64)> {
    let loss = |measured: &Measured| goals.losses(measured).ok().and_then(|losses| losses[target]);
    first.iter().zip(second).filter_map(|(a, b)| Some((loss(a)?, loss(b)?))).collect()
}

fn compare(
    goals: &Goals,
    contenders: &[Contender],
    (chosen, baseline, target): (usize, usize, usize),
    rng: &mut Rng,
) -> Comparison {
    let pairs = pairs(goals, &contenders[baseline].cells, &contenders[chosen].cells, target);
    let aggregate = goals.targets[target].aggregate;
    let failed =
        [chosen, baseline].iter().any(|&place| contenders[place].evaluation.failure.is_some());
    let (improvement, p) = if failed { (None, 1.0) } else { paired_test(aggregate, &pairs, rng) };
    Comparison { chosen, baseline, target, improvement, p, p_corrected: p, pairs: pairs.len() }
}

impl HeldOutVerdict {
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
    use hms_evolve::noise::objective::Aggregate;

    use super::*;
    use crate::search::verdict::improvement;

    /// Paired losses whose candidate is better by `share`, plus noise that the pair does not share.
    fn experiment(share: f64, rng: &mut Rng) -> Vec<(f64, f64)> {
        let pair = |_| {
            let scenario = 10.0 * rng.uniform() + 1.0;
            (
                scenario * (1.0 + 0.2 * rng.normal()),
                scenario * (1.0 - share) * (1.0 + 0.2 * rng.normal()),
            )
        };
        (0..40).map(pair).collect()
    }

    #[test]
    #[ignore = "long"]
    fn chance_is_not_called_an_improvement_and_an_improvement_is_measured_right() {
        let mut rng = Rng::new(Seed(1), 0);
        let (mut claims, mut proofs, mut sum) = (0, 0, 0.0);
        for _ in 0..200 {
            let null = improvement(Aggregate::Mean, &experiment(0.0, &mut rng), &mut rng).unwrap();
            claims += u32::from(null.low > 0.0);
            let real = improvement(Aggregate::Mean, &experiment(0.23, &mut rng), &mut rng).unwrap();
            proofs += u32::from(real.low > 0.0);
            sum += real.estimate;
        }
        // Without a true difference, 2.5 % of intervals lie above 0: 5 expected of 200, standard
        // error 2.2.
        assert!(claims <= 13, "{claims} of 200 null experiments were called an improvement");
        assert!(proofs >= 180, "{proofs} of 200 improvements were seen");
        assert!((sum / 200.0 - 0.23).abs() < 0.01, "{}", sum / 200.0);
    }

    #[test]
    fn five_pairs_prove_nothing_and_the_baseline_is_no_preset() {
        let mut rng = Rng::new(Seed(1), 0);
        let mut p =
            |count: usize| paired_test(Aggregate::Mean, &vec![(1.0, 0.0); count], &mut rng).1;
        assert!(p(PAIRS_MIN - 1) > 0.05 && p(PAIRS_MIN) <= 0.05);
        assert_eq!(
            (chance_of_proof(9.0, 1.0, PAIRS_MIN - 1), chance_of_proof(9.0, 1.0, PAIRS_MIN) > 0.9),
            (0.0, true)
        );
        let contender = |(name, loss): (&str, f64)| Contender {
            name: name.to_owned(),
            configuration: Configuration::default(),
            cells: Vec::new(),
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
