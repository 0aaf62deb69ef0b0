//! Compares a stack with the baseline on held-out seeds, in the scenario and in the other conditions.

use std::collections::BTreeMap;

use hms_evolve::Rng;
use hms_evolve::noise::objective::Aggregate;
use hms_evolve::proof::bootstrap::Interval;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::noticed::Noticed;
use hms_study::outcomes::difference::{Question, answer};
use hms_study::outcomes::{Cases, Judged, Setback, Size, Table, Weights};
use serde::{Deserialize, Serialize};

use super::answer::family::{Family, error_rates};
use crate::campaign::settings::HELD_OUT_SEEDS;
use crate::goals::figures::Figures;
use crate::goals::limits::Constraint;
use crate::goals::objective::Objective;
use crate::plan::SearchError;
use crate::plan::conditions::{Condition, Conditions};
use crate::plan::criteria::{Compliance, Criteria};
use crate::plan::seeds::Sample;

/// The most seeds that each other condition gets while its result is inconclusive.
const OTHER_SEEDS_MAX: usize = 18;
/// A gain below this share of the baseline's loss is not worth a change, however sure it is.
const GAIN_MIN: f64 = 0.02;

/// The conclusion of a verdict about the winner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Finding {
    /// It is significantly better than the baseline.
    Confirmed,
    /// It is significantly better, but exceeds a limit, or is worse in some cases or in another objective.
    ConfirmedWithWarnings,
    /// The difference is not significant.
    Inconclusive,
    /// It is significantly better, but by too little to matter.
    TooSmall,
    /// It is significantly worse in an objective, or does harm.
    Worse,
    /// It misses a constraint that the user has written, beyond chance.
    Infeasible,
    /// The search found no change that is worth its price.
    NothingFound,
}

impl Finding {
    /// Whether the changes are recommended. If not, the recommendation is to keep the baseline.
    pub fn is_confirmed(self) -> bool {
        matches!(self, Finding::Confirmed | Finding::ConfirmedWithWarnings)
    }
}

/// Baseline and winner in one condition.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Comparison {
    /// The condition.
    pub condition: Condition,
    /// The number of held-out seeds.
    pub seeds: usize,
    /// The baseline's mean figures.
    pub baseline: Figures,
    /// The winner's.
    pub optimized: Figures,
    /// The constraints that the winner violates.
    pub violated: Vec<Constraint>,
}

/// Baseline and winner in one objective.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Outcome {
    /// The objective.
    pub objective: Objective,
    /// The baseline's mean on the held-out seeds.
    pub baseline: f64,
    /// The winner's.
    pub optimized: f64,
    /// Whether each of the two is only a lower bound.
    #[serde(default)]
    pub censored: [bool; 2],
    /// The share by which the loss is lower than the baseline's, with the interval that belongs to
    /// the test. `None` if the baseline has no loss.
    pub improvement: Option<Interval>,
    /// The probability of such a difference if there were none (sign-flip test, two-sided), with
    /// Holm's correction for the number of objectives.
    pub p: f64,
    /// The conclusion for this objective alone.
    pub finding: Finding,
}

impl Outcome {
    /// The values of the baseline and the winner, with their unit and their marks.
    pub fn texts(&self) -> [String; 2] {
        let values = [self.baseline, self.optimized];
        [0, 1].map(|side| self.objective.marked(values[side], self.censored[side]))
    }
}

/// The winner against the baseline.
#[derive(Clone, Debug, Serialize)]
pub struct Confirmation {
    /// The conclusion.
    pub finding: Finding,
    /// Each objective.
    pub outcomes: Vec<Outcome>,
    /// The [`Outcome::improvement`] of the error rate, whatever the objectives are.
    pub error_rate_improvement: Option<Interval>,
    /// The scenario first, then the other conditions.
    pub comparisons: Vec<Comparison>,
    /// The constraints of a campaign that the winner misses, in words.
    pub missed: Vec<String>,
    /// How it stands to those that the user has written.
    #[serde(skip)]
    pub(crate) compliance: Compliance,
    /// Whether the baseline misses one of them beyond chance.
    #[serde(skip)]
    pub(crate) is_baseline_infeasible: bool,
    /// Whether the winner is the baseline itself.
    #[serde(skip)]
    pub(crate) is_baseline: bool,
    /// What the winner makes worse, outside the stress test.
    pub setbacks: Vec<Setback>,
    /// The setback for which it is not recommended, if any.
    pub objection: Option<Setback>,
    /// What depends on assumed values and faults, if the seeds draw any.
    pub family: Option<Family>,
    /// The faults that users noticed on neither side.
    #[serde(skip)]
    pub(crate) noticed: Noticed,
    /// The held-out seeds.
    #[serde(skip)]
    pub(crate) seeds: Vec<Seed>,
    /// The figures of the baseline and of the winner on each of them.
    #[serde(skip)]
    on_seeds: [Vec<Figures>; 2],
}

/// All that a verdict needs besides the stack: where, on which seeds and by what it is judged.
pub(crate) struct Hearing<'a> {
    pub(crate) table: &'a Table<'a>,
    pub(crate) criteria: &'a Criteria,
    /// The scenarios, with the baseline.
    pub(crate) conditions: &'a Conditions,
    pub(crate) sample: Sample<'a>,
    pub(crate) weights: &'a Weights,
    pub(crate) size: Size,
}

impl Hearing<'_> {
    /// The figures of a stack on each seed of a condition; those of the baseline without a stack.
    fn figures(
        &self,
        stack: Option<&Configuration>,
        (condition, seeds): (Condition, &[Seed]),
    ) -> Result<Vec<Figures>, SearchError> {
        let mut rows = self.conditions[&condition].clone();
        if let Some(stack) = stack {
            rows.iter_mut().for_each(|row| *row = row.with_stack(stack.clone()));
        }
        let readings = self.table.rows(&rows, seeds, self.size)?;

        let of_seed = |seed: usize| {
            let in_all: Result<Vec<_>, String> =
                readings.iter().map(|row| row[seed].clone()).collect();
            let weight =
                self.weights.get(&seeds[seed]).filter(|_| condition == Condition::Scenario);
            Ok(Figures { weight: weight.copied(), ..self.criteria.figures(&in_all?)? })
        };
        (0..seeds.len()).map(of_seed).collect::<Result<_, String>>().map_err(|reason| {
            let who = if stack.is_some() { "the best candidate" } else { "the baseline" };
            SearchError::TrialFailed(format!(
                "{who} fails on a held-out seed {}: {reason}",
                condition.phrase()
            ))
        })
    }

    /// The mean figures of both sides in one condition, and the limits that the stack exceeds there.
    fn compare_in(
        &self,
        stack: &Configuration,
        condition: Condition,
        seeds: &[Seed],
    ) -> Result<Comparison, SearchError> {
        let criteria = self.criteria;
        let before = self.figures(None, (condition, seeds))?;
        let after = self.figures(Some(stack), (condition, seeds))?;
        let baseline = criteria.over(&before);
        let optimized = criteria.over(&after);

        let is_violated = |limit: &Constraint| {
            (condition.always_keeps(*limit) || !criteria.trades(*limit))
                && criteria.excess(*limit, &baseline, &optimized) > 0.0
        };
        let violated = Constraint::ALL.into_iter().filter(is_violated).collect();

        Ok(Comparison { condition, seeds: seeds.len(), baseline, optimized, violated })
    }

    /// Tests a stack's gain over the baseline, and checks its limits in each condition.
    pub(crate) fn compare(&self, stack: &Configuration) -> Result<Confirmation, SearchError> {
        let criteria = self.criteria;
        let mut comparisons = Vec::new();
        for (condition, seeds) in self.sample.batches() {
            let mut comparison = self.compare_in(stack, condition, seeds)?;
            // Among a few seeds, one run with a rare event is enough to exceed a limit.
            if !comparison.violated.is_empty() && self.size == Size::Whole {
                let more = seeds.len().max(HELD_OUT_SEEDS).min(self.sample.scenario.len());
                comparison = self.compare_in(stack, condition, &self.sample.scenario[..more])?;
            }
            comparisons.push(comparison);
        }

        let seeds = self.sample.scenario;
        let before = self.figures(None, (Condition::Scenario, seeds))?;
        let after = self.figures(Some(stack), (Condition::Scenario, seeds))?;
        let pairs = before.iter().zip(&after);
        let noticed = Noticed::of(pairs.map(|(old, new)| [&old.noticed[..], &new.noticed[..]]));
        let outcomes = test_objectives(criteria, &before, &after);
        let error_rate_improvement =
            match outcomes.iter().find(|outcome| outcome.objective == Objective::error_rate()) {
                Some(outcome) => outcome.improvement,
                None => improvement(Aggregate::Mean, &error_rates([&before, &after])),
            };

        let measurements = comparisons[0].optimized.beside(&comparisons[0].baseline);
        let missed = criteria
            .stated
            .iter()
            .flat_map(|goals| goals.missed(&goals.evaluate(&measurements), &measurements));

        let rng = &mut Rng::new(seeds[0].derive("evolve/verdict", 0), 0);
        let Comparison { baseline, optimized, .. } = &comparisons[0];
        let compliance = criteria.compliance(baseline, optimized);
        Ok(Confirmation {
            // Constraints come before objectives.
            finding: match compliance {
                Compliance::Missed => Finding::Infeasible,
                Compliance::Repaired => Finding::Confirmed,
                Compliance::Unchanged => overall_finding(&outcomes),
            },
            compliance,
            is_baseline_infeasible: criteria.compliance(baseline, baseline) == Compliance::Missed,
            is_baseline: false,
            error_rate_improvement,
            missed: missed.collect(),
            setbacks: Vec::new(),
            objection: None,
            family: criteria
                .family
                .as_ref()
                .map(|scenario| Family::of(scenario, seeds, [&before, &after], rng)),
            noticed,
            seeds: seeds.to_vec(),
            on_seeds: [before, after],
            outcomes,
            comparisons,
        })
    }

    /// Looks for the figures that a stack makes worse, in each scenario of each condition.
    pub(crate) fn judge(&self, stack: &Configuration) -> Result<Vec<Judged>, SearchError> {
        let mut findings = Vec::new();
        let held_out = self.sample.scenario;
        for (condition, first_seeds) in self.sample.batches() {
            let most_seeds = first_seeds.len().max(OTHER_SEEDS_MAX).min(held_out.len());
            let scenarios = &self.conditions[&condition];
            for baseline in scenarios {
                let place = if scenarios.len() > 1 {
                    format!(" in {}", baseline.scenario().name)
                } else {
                    String::new()
                };
                let cases = Cases {
                    baseline: baseline.clone(),
                    seeds: held_out[..most_seeds].to_vec(),
                    weights: match condition {
                        Condition::Scenario => self.weights.clone(),
                        _ => Weights::new(),
                    },
                    size: self.size,
                    occasion: condition.occasion(),
                    condition: format!("{}{place}", condition.phrase()),
                };

                let mut judged = cases.judge(self.table, stack, first_seeds.len())?;
                judged
                    .rises
                    .retain(|(rise, _)| !self.criteria.accepts(rise.figure, Some(condition)));
                findings.push(judged);
            }
        }
        Ok(findings)
    }
}

impl Confirmation {
    /// The weights of the held-out seeds in their order; empty if all count alike.
    pub(crate) fn weights(&self) -> Vec<f64> {
        self.on_seeds[0].iter().filter_map(|figures| figures.weight).collect()
    }

    /// The share by which each of the [`Figures::GAINS_AND_COSTS`] is lower, by its column. Each interval
    /// stands alone, without a correction for the others.
    pub(crate) fn improvements(&self) -> BTreeMap<&'static str, Interval> {
        let [before, after] = &self.on_seeds;
        let mut improvements = BTreeMap::new();
        for (kind, read) in Figures::GAINS_AND_COSTS {
            // With a seed that only one side has measured, the pairs would have other means than the table.
            let weighted = |seed: &Figures| Some(seed.weight() * read(seed)?);
            let values = before.iter().zip(after).map(|(old, new)| (weighted(old), weighted(new)));
            let measured = values.filter(|pair| *pair != (None, None));
            let pairs: Option<Vec<(f64, f64)>> = measured.map(|(old, new)| old.zip(new)).collect();

            let interval = pairs.and_then(|pairs| improvement(Aggregate::Mean, &pairs));
            improvements.extend(interval.map(|interval| (kind.name(), interval)));
        }
        improvements
    }

    /// Completes the finding with what the stack makes worse. An `objection` is a setback that is not
    /// tolerated.
    pub(crate) fn conclude(&mut self, mut setbacks: Vec<Setback>, objection: Option<Setback>) {
        // The objection is listed first, and only once.
        setbacks.retain(|setback| Some(setback) != objection.as_ref());
        self.setbacks = objection.iter().cloned().chain(setbacks).collect();
        self.setbacks.dedup();
        self.objection = objection;

        if self.objection.is_some() {
            self.finding = Finding::Worse;
        } else if self.finding == Finding::Confirmed && !self.warnings().is_empty() {
            self.finding = Finding::ConfirmedWithWarnings;
        }
    }
}

/// Tests the paired differences in each objective, by a sign-flip test with Holm's correction.
fn test_objectives(criteria: &Criteria, before: &[Figures], after: &[Figures]) -> Vec<Outcome> {
    let question = |(at, objective): (usize, &Objective)| {
        Question::gain(objective.0.aggregate, &criteria.pairs(at, before, after))
    };
    let questions: Vec<Question> = criteria.objectives.iter().enumerate().map(question).collect();

    let baseline = criteria.over(before);
    let optimized = criteria.over(after);
    let mut outcomes = Vec::new();
    for (at, (objective, difference)) in
        criteria.objectives.iter().zip(answer(&questions)).enumerate()
    {
        let before = baseline.loss(at);
        let after = optimized.loss(at);
        let finding = if !difference.is_significant() {
            Finding::Inconclusive
        } else if after >= before {
            Finding::Worse
        } else if before - after < GAIN_MIN * before.abs().max(objective.least_unit()) {
            Finding::TooSmall
        } else {
            Finding::Confirmed
        };

        let [old, new] = [&baseline, &optimized].map(|side| criteria.reported(side, at));
        outcomes.push(Outcome {
            objective: objective.clone(),
            baseline: old.0,
            optimized: new.0,
            censored: [old.1, new.1],
            improvement: difference.interval,
            p: difference.p_corrected,
            finding,
        });
    }
    outcomes
}

/// By what share the second losses of these pairs are lower than the first, with the interval of the
/// test; `None` if the first are all zero.
fn improvement(aggregate: Aggregate, pairs: &[(f64, f64)]) -> Option<Interval> {
    Question::gain(aggregate, pairs).alone().interval
}

/// A confirmed gain in any objective confirms the winner. A loss in another becomes a warning.
fn overall_finding(outcomes: &[Outcome]) -> Finding {
    [Finding::Confirmed, Finding::Worse, Finding::TooSmall]
        .into_iter()
        .find(|finding| outcomes.iter().any(|outcome| outcome.finding == *finding))
        .unwrap_or(Finding::Inconclusive)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(factor: impl Fn(usize) -> f64) -> Finding {
        let with = |error_rate| Figures {
            error_rate,
            losses: vec![Some(hms_study::pooling::Observation::plain(error_rate))],
            ..Figures::default()
        };
        let before: Vec<Figures> =
            (0..40).map(|seed| with(0.1 + 0.001 * f64::from(seed))).collect();
        let after: Vec<Figures> = before
            .iter()
            .enumerate()
            .map(|(seed, figures)| with(figures.error_rate * factor(seed)))
            .collect();

        let mut criteria = Criteria::default();
        criteria.objectives.push(Objective::error_rate());
        test_objectives(&criteria, &before, &after)[0].finding
    }

    #[test]
    fn a_steady_gain_is_confirmed_a_steady_loss_is_worse_and_noise_is_inconclusive() {
        assert_eq!(finding(|_| 0.9), Finding::Confirmed);
        assert_eq!(finding(|_| 4.509 / 4.512), Finding::TooSmall);
        assert_eq!(finding(|_| 1.1), Finding::Worse);
        assert_eq!(finding(|seed| if seed % 2 == 0 { 0.5 } else { 1.45 }), Finding::Inconclusive);
        assert_eq!(finding(|_| 1.0), Finding::Inconclusive);
    }
}
