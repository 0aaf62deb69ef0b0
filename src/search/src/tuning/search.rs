//! The evolutionary search over lists of changes: a (μ + λ) strategy whose offspring race by
//! successive halving.
//!
//! Each generation's offspring run two seeds. The best third runs four, and the other conditions.
//! The best of those run all search seeds and may join the population. All candidates meet the same
//! seeds, and the first two rotate, so that no fault is always overlooked.

use std::collections::BTreeMap;

use hms_evolve::Rng;
use hms_machine::Seed;

use super::conditions::Condition;
use super::figures::{Figures, Scoring};
use super::rating::{Rated, Sample, rank, rate};
use super::space::{Changes, Space};
use super::trials::{BASELINE, Trials};
use super::variation::{Operator, Variation, draw_weighted};
use crate::evaluation::Stopped;

/// Seeds that a candidate must run to join the population.
pub(super) const SEARCH_SEEDS: usize = 10;
/// Seeds of each other condition that it must run.
const OTHER_SEEDS: usize = 2;
/// Candidates that enter the three rounds of a generation's race.
const OFFSPRING: usize = 18;
const SECOND_ROUND: usize = 6;
const LAST_ROUND: usize = 2;
/// Feasible candidates in the population.
const POPULATION: usize = 4;
/// The search has converged after this many generations in which the best score rose by less than
/// [`PROGRESS_MIN`].
const PATIENCE: usize = 6;
const PROGRESS_MIN: f64 = 0.005;
/// From this score on little is left to gain, since no score exceeds 1. The search then waits half
/// as long.
const NEARLY_PERFECT: f64 = 0.9;
/// Draws for one child before the neighbourhood of the population counts as exhausted.
const DRAWS_MAX: usize = 50;

/// Why a search has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SearchEnd {
    /// It has used its trials.
    Trials,
    /// It has stopped finding better candidates.
    Converged,
    /// Its time was up.
    Time,
}

/// A candidate that was tried.
#[derive(Clone, Debug)]
pub(super) struct Tried {
    pub(super) changes: Changes,
    pub(super) generation: usize,
    /// Positions of its parents in the history.
    pub(super) parents: [Option<usize>; 2],
    /// `None` for the baseline.
    pub(super) operator: Option<Operator>,
}

/// Changes that made a child better than its parent.
struct Improvement {
    changes: Changes,
    /// Position of the child in the history.
    child: usize,
    /// By how much its score was higher.
    gain: f64,
}

/// The state of the search after a generation.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    /// Trials so far.
    pub trials: u64,
    /// Candidates so far.
    pub candidates: usize,
    /// The baseline on all search seeds.
    pub baseline: Figures,
    /// The best feasible candidate on the same seeds.
    pub best: Figures,
}

/// A search in progress.
pub(super) struct Search<'a> {
    space: &'a Space,
    scoring: Scoring,
    seeds: &'a [Seed],
    variation: Variation<'a>,
    rng: Rng,
    /// Rated on all search seeds, the best first. The first is feasible, since the baseline is.
    pub(super) population: Vec<Rated>,
    /// The second parents of crossovers.
    improvements: Vec<Improvement>,
    pub(super) history: Vec<Tried>,
    positions: BTreeMap<Changes, usize>,
    pub(super) steps: Vec<Step>,
    /// The best score after each generation.
    scores: Vec<f64>,
    /// The candidate whose failures direct the variation.
    blamed: Option<Changes>,
}

impl<'a> Search<'a> {
    /// A search whose population is the baseline.
    pub(super) fn new(
        space: &'a Space,
        scoring: Scoring,
        seeds: &'a [Seed],
        rng: Rng,
        trials: &Trials<'_>,
    ) -> Self {
        let mut search = Search {
            space,
            scoring,
            seeds,
            variation: Variation::new(space),
            rng,
            population: vec![Rated {
                changes: Changes::new(),
                gain: 0.0,
                score: 0.0,
                violation: 0.0,
            }],
            improvements: Vec::new(),
            history: Vec::new(),
            positions: BTreeMap::new(),
            steps: Vec::new(),
            scores: Vec::new(),
            blamed: None,
        };
        search.remember(Tried {
            changes: Changes::new(),
            generation: 0,
            parents: [None, None],
            operator: None,
        });
        search.record_step(trials);
        search
    }

    /// `is_early`: less than half of the trials are used.
    pub(super) fn has_converged(&self, is_early: bool) -> bool {
        let best = self.population[0].score;
        let patience = if best >= NEARLY_PERFECT { PATIENCE / 2 } else { PATIENCE };
        let Some(earlier) = self.scores.len().checked_sub(patience + 1) else { return false };
        // A search that has found nothing yet continues, as long as there is something left to try.
        let exhausted = self.steps[earlier].candidates == self.history.len();
        // Six generations try only a few of many genes, so an early plateau says little.
        let may_end = best >= NEARLY_PERFECT || (best > 0.0 && !is_early);
        exhausted || (may_end && best - self.scores[earlier] < PROGRESS_MIN)
    }

    /// Makes offspring, races them, and updates the population.
    pub(super) fn run_generation(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let mut rotated = self.seeds.to_vec();
        rotated.rotate_left(2 * self.steps.len() % self.seeds.len());
        self.update_blame(trials, &rotated[..2])?;
        let offspring = self.make_offspring();

        let first = Sample { scenario: &rotated[..2], others: &[] };
        let ranked = rank(trials, &self.scoring, &offspring, first)?;
        let entrants = self.promote(trials, &ranked, first, SECOND_ROUND)?;
        self.note_improvements(trials, &ranked, first)?;

        let second = Sample { scenario: &rotated[..4], others: &self.seeds[..1] };
        let ranked = rank(trials, &self.scoring, &entrants, second)?;
        let entrants = self.promote(trials, &ranked, second, LAST_ROUND)?;

        let all = Sample { scenario: self.seeds, others: &self.seeds[..OTHER_SEEDS] };
        let survivors = rate(trials, &self.scoring, &entrants, all)?;
        self.select_population(survivors);
        self.record_step(trials);
        Ok(())
    }

    /// Keeps the best of the population and of the offspring that have survived the race.
    fn select_population(&mut self, survivors: Vec<Rated>) {
        let mut population = survivors;
        population.append(&mut self.population);
        population.sort_by(Rated::order);
        // The best infeasible candidate stays as a parent: one more change may repair it.
        let best_score = population[0].score;
        let repairable =
            population.iter().find(|one| !one.is_feasible() && one.score > best_score).cloned();
        self.population = population
            .into_iter()
            .filter(Rated::is_feasible)
            .take(POPULATION)
            .chain(repairable)
            .collect();
    }

    /// Directs the variation to the services at which the best candidate fails requests.
    fn update_blame(&mut self, trials: &mut Trials<'_>, seeds: &[Seed]) -> Result<(), Stopped> {
        let best = self.population[0].changes.clone();
        if self.blamed.as_ref() != Some(&best) {
            self.variation.blame(&trials.failures_by_service(&best, seeds)?);
            self.blamed = Some(best);
        }
        Ok(())
    }

    /// Draws valid candidates that were not tried yet; fewer than [`OFFSPRING`] if few are left.
    fn make_offspring(&mut self) -> Vec<Changes> {
        // Selection by rank: each parent is chosen half as often as the one before it.
        let by_rank: Vec<f64> =
            (0..self.population.len()).map(|rank| 1.0 / f64::from(1 << rank.min(3))).collect();
        let by_gain: Vec<f64> =
            self.improvements.iter().map(|improvement| improvement.gain).collect();
        let mut offspring = Vec::new();
        for _ in 0..OFFSPRING * DRAWS_MAX {
            let parent = self.population[draw_weighted(&by_rank, &mut self.rng)].changes.clone();
            // The baseline has no change that another operator could work on.
            let operator =
                if parent.is_empty() { Operator::Add } else { Operator::draw(&mut self.rng) };
            let mate = if operator == Operator::Crossover && !by_gain.is_empty() {
                Some(&self.improvements[draw_weighted(&by_gain, &mut self.rng)])
            } else {
                None
            };
            let mate_changes = mate.map_or(BASELINE, |mate| &mate.changes);
            let changes = self.variation.apply(operator, &parent, mate_changes, &mut self.rng);
            if self.positions.contains_key(&changes) || !self.space.is_valid(&changes) {
                continue;
            }
            let parents = [Some(self.positions[&parent]), mate.map(|mate| mate.child)];
            self.remember(Tried {
                changes: changes.clone(),
                generation: self.steps.len(),
                parents,
                operator: Some(operator),
            });
            offspring.push(changes);
            if offspring.len() == OFFSPRING {
                break;
            }
        }
        offspring
    }

    /// The best `places` of the ranked offspring among those that beat their parent on the same
    /// sample.
    fn promote(
        &self,
        trials: &mut Trials<'_>,
        ranked: &[Rated],
        sample: Sample<'_>,
        places: usize,
    ) -> Result<Vec<Changes>, Stopped> {
        let parents = self.rate_parents(trials, ranked, sample)?;
        let mut promoted = Vec::new();
        for (child, parent) in ranked.iter().zip(&parents) {
            let scores_higher = child.score > parent.score;
            let repairs_parent = child.is_feasible() && !parent.is_feasible() && child.score > 0.0;
            if scores_higher || repairs_parent {
                promoted.push(child.changes.clone());
            }
        }
        promoted.truncate(places);
        Ok(promoted)
    }

    /// Notes which new changes helped, and which did not.
    fn note_improvements(
        &mut self,
        trials: &mut Trials<'_>,
        ranked: &[Rated],
        sample: Sample<'_>,
    ) -> Result<(), Stopped> {
        let parents = self.rate_parents(trials, ranked, sample)?;
        for (child, parent) in ranked.iter().zip(parents) {
            let mut new_changes = child.changes.clone();
            new_changes.retain(|gene, value| parent.changes.get(gene) != Some(value));
            if child.score <= parent.score {
                for gene in new_changes.keys() {
                    self.variation.missed(*gene);
                }
            } else if !new_changes.is_empty() {
                self.improvements.push(Improvement {
                    changes: new_changes,
                    child: self.positions[&child.changes],
                    gain: child.score - parent.score,
                });
            }
        }
        Ok(())
    }

    /// The first parent of each child, rated on the same sample as the child.
    fn rate_parents(
        &self,
        trials: &mut Trials<'_>,
        children: &[Rated],
        sample: Sample<'_>,
    ) -> Result<Vec<Rated>, Stopped> {
        let parent_of = |child: &Rated| {
            let parent = self.history[self.positions[&child.changes]].parents[0]
                .expect("offspring have a parent");
            self.history[parent].changes.clone()
        };
        let parents: Vec<Changes> = children.iter().map(parent_of).collect();
        rate(trials, &self.scoring, &parents, sample)
    }

    fn remember(&mut self, tried: Tried) {
        self.positions.insert(tried.changes.clone(), self.history.len());
        self.history.push(tried);
    }

    fn record_step(&mut self, trials: &Trials<'_>) {
        let figures = |changes| {
            trials
                .mean(changes, (Condition::Scenario, self.seeds))
                .expect("it has run all search seeds")
        };
        let baseline = figures(BASELINE);
        let best = figures(&self.population[0].changes);
        self.steps.push(Step {
            trials: trials.count(),
            candidates: self.history.len(),
            baseline,
            best,
        });
        self.scores.push(self.population[0].score);
    }
}
