//! The evolutionary search over lists of changes: a (μ + λ) strategy whose offspring `race`.
//!
//! The population holds the leader, those that led before it, and an infeasible candidate that
//! would lead. All of them have run the same seeds.

mod race;

use std::collections::BTreeMap;

use hms_evolve::Rng;
use hms_machine::Seed;

use super::conditions::Condition;
use super::figures::{Figures, Scoring};
use super::problem::TuningProblem;
use super::rating::{Rated, Sample, rate};
use super::space::{Changes, Space, without_each};
use super::trials::{BASELINE, Trials};
use super::variation::{Operator, Variation, draw_weighted};
use crate::evaluation::Stopped;
use crate::stress::faults::Faults;

/// Seeds that a candidate must run to join the population.
pub(super) const SEARCH_SEEDS: usize = 10;
/// The most search seeds, and how many a generation adds in which no child wins. They expose a
/// leader that only suits the seeds so far.
pub(super) const SEARCH_SEEDS_MAX: usize = 30;
const SEEDS_ADDED: usize = 2;
/// Seeds of each other condition that a member of the population must run.
const OTHER_SEEDS: usize = 2;
/// New candidates of a generation.
const OFFSPRING: usize = 16;
/// Each parent is chosen this many times as often as the one before it. An infeasible one, which is
/// last, has a weight of its own.
const RANK_FACTOR: f64 = 0.15;
const INFEASIBLE_WEIGHT: f64 = 0.4;
/// Feasible candidates in the population.
const POPULATION: usize = 3;
/// The search has converged after this many trials without a new leader.
const PATIENCE: u64 = 300;
/// With less than this share of the baseline's loss, little is left to gain. The search then waits
/// half as long.
const NEARLY_PERFECT: f64 = 0.02;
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
    /// The baseline on the first search seeds, which are the same in all steps.
    pub baseline: Figures,
    /// The best feasible candidate on the same seeds.
    pub best: Figures,
}

/// A search in progress.
pub(super) struct Search<'a> {
    space: &'a Space,
    pub(super) scoring: Scoring,
    /// All search seeds. The population has run the first `active` of them.
    pub(super) seeds: &'a [Seed],
    active: usize,
    variation: Variation<'a>,
    rng: Rng,
    /// Candidates that the next generation tries before any others.
    queued: Vec<Changes>,
    /// Rated on the same seeds, the best first. The first is feasible, since the baseline is.
    pub(super) population: Vec<Rated>,
    /// The second parents of crossovers.
    improvements: Vec<Improvement>,
    pub(super) history: Vec<Tried>,
    positions: BTreeMap<Changes, usize>,
    pub(super) steps: Vec<Step>,
    /// The trials so far when a child last took the lead.
    last_progress: u64,
    /// The candidate whose failures direct the variation.
    blamed: Option<Changes>,
}

impl<'a> Search<'a> {
    /// A search whose population is the baseline.
    pub(super) fn new(
        problem: &'a TuningProblem,
        scoring: Scoring,
        seeds: &'a [Seed],
        trials: &mut Trials<'_>,
    ) -> Result<Self, Stopped> {
        trials.run(
            &[],
            &[(Condition::Scenario, &seeds[..SEARCH_SEEDS]), (Condition::NoFaults, &seeds[..1])],
        )?;
        let space = &problem.space;
        let calm = trials.readings(BASELINE, Condition::NoFaults).pop();
        let mut search = Search {
            space,
            scoring,
            seeds,
            active: SEARCH_SEEDS,
            variation: Variation::new(space, calm),
            rng: Rng::new(problem.seed.derive("evolve/variation", 0), 0),
            queued: with_parts(&problem.start),
            population: vec![Rated {
                changes: Changes::new(),
                gain: 0.0,
                score: 0.0,
                violation: 0.0,
                violated_in: None,
            }],
            improvements: Vec::new(),
            history: Vec::new(),
            positions: BTreeMap::new(),
            steps: Vec::new(),
            last_progress: 0,
            blamed: None,
        };
        search.remember(Changes::new(), [None, None], None);
        search.record_step(trials);
        Ok(search)
    }

    /// Whether the last generation has found no candidate that was not tried before.
    pub(super) fn is_exhausted(&self) -> bool {
        matches!(&self.steps[..], [.., before, last] if before.candidates == last.candidates)
    }

    /// `is_early`: less than half of the trials are used.
    pub(super) fn has_converged(&self, is_early: bool) -> bool {
        let last = self.steps.last().expect("the baseline is the first step");
        let is_nearly_perfect = self.scoring.loss(&last.best) < NEARLY_PERFECT;
        let patience = if is_nearly_perfect { PATIENCE / 2 } else { PATIENCE };
        // A few generations try only a few of many genes, so an early plateau says little.
        let may_end = is_nearly_perfect || (self.population[0].score > 0.0 && !is_early);
        self.is_exhausted() || (may_end && last.trials >= self.last_progress + patience)
    }

    /// Makes offspring, races them, and updates the population.
    pub(super) fn run_generation(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        self.update_blame(trials);
        let offspring = self.make_offspring();
        if self.race(trials, &offspring)? {
            self.last_progress = trials.count();
        } else {
            self.add_seeds(trials)?;
        }
        self.record_step(trials);
        Ok(())
    }

    /// Has the population run more seeds, unless the baseline fails on one of them.
    fn add_seeds(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let Some(seeds) = self.seeds.get(..self.active + SEEDS_ADDED) else { return Ok(()) };
        let batch = (Condition::Scenario, seeds);
        trials.run(&[], &[batch])?;
        if trials.mean(BASELINE, batch).is_err() {
            return Ok(());
        }
        self.active = seeds.len();
        self.rate_population(trials)
    }

    fn full_sample(&self) -> Sample<'a> {
        Sample::new(&self.seeds[..self.active], &self.seeds[..OTHER_SEEDS])
    }

    /// Adds faults under which the leader does this harm to the scoring.
    pub(super) fn add_weaknesses(
        &mut self,
        trials: &mut Trials<'_>,
        weaknesses: Vec<(Faults, f64)>,
    ) -> Result<(), Stopped> {
        let leader = self.population[0].clone();
        self.scoring.add_weaknesses(weaknesses, leader.gain);
        self.rate_population(trials)?;
        self.blamed = None;
        // Most often one change does the harm, and another value of it may not.
        if self.population[0].changes == leader.changes {
            self.queued = without_each(&leader.changes);
            self.queued.extend(self.variation.other_values(&leader.changes));
        }
        Ok(())
    }

    /// Ranks the population anew, after the seeds or the scoring have changed.
    fn rate_population(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let mut members: Vec<Changes> = self.population.drain(..).map(|one| one.changes).collect();
        // The baseline is always feasible.
        if !members.contains(BASELINE) {
            members.push(Changes::new());
        }
        let rated = rate(trials, &self.scoring, &members, self.full_sample())?;
        self.select_population(rated);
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

    /// Directs the variation to the failures of the best candidate.
    fn update_blame(&mut self, trials: &Trials<'_>) {
        let best = &self.population[0].changes;
        if self.blamed.as_ref() != Some(best) {
            let mut readings = trials.readings(best, Condition::Scenario);
            for (faults, _) in &self.scoring.weaknesses {
                readings.extend(trials.readings(best, faults));
            }
            self.variation.blame(&readings);
            self.blamed = Some(best.clone());
        }
    }

    /// Draws valid candidates that were not tried yet; fewer than [`OFFSPRING`] if few are left.
    fn make_offspring(&mut self) -> Vec<Changes> {
        let by_rank = std::iter::successors(Some(1.0), |weight| Some(weight * RANK_FACTOR));
        let by_rank: Vec<f64> = (self.population.iter().zip(by_rank))
            .map(|(one, weight)| if one.is_feasible() { weight } else { INFEASIBLE_WEIGHT })
            .collect();
        let by_gain: Vec<f64> =
            self.improvements.iter().map(|improvement| improvement.gain).collect();
        let mut offspring = Vec::new();
        for changes in std::mem::take(&mut self.queued) {
            if !self.positions.contains_key(&changes) && self.space.is_valid(&changes) {
                let parents = [Some(self.positions[&self.population[0].changes]), None];
                self.remember(changes.clone(), parents, Some(Operator::Reuse));
                offspring.push(changes);
            }
        }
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
            let is_repeat =
                || changes.len() >= parent.len() && self.space.are_equivalent(&changes, &parent);
            if self.positions.contains_key(&changes)
                || is_repeat()
                || !self.space.is_valid(&changes)
            {
                continue;
            }
            let parents = [Some(self.positions[&parent]), mate.map(|mate| mate.child)];
            self.remember(changes.clone(), parents, Some(operator));
            offspring.push(changes);
            if offspring.len() >= OFFSPRING {
                break;
            }
        }
        offspring
    }

    fn remember(
        &mut self,
        changes: Changes,
        parents: [Option<usize>; 2],
        operator: Option<Operator>,
    ) {
        self.positions.insert(changes.clone(), self.history.len());
        self.history.push(Tried { changes, generation: self.steps.len(), parents, operator });
    }

    fn record_step(&mut self, trials: &Trials<'_>) {
        let figures = |changes| {
            trials
                .mean(changes, (Condition::Scenario, &self.seeds[..SEARCH_SEEDS]))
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
    }
}

/// Some changes together, without each one, and each one alone.
fn with_parts(changes: &Changes) -> Vec<Changes> {
    let alone = changes.iter().map(|(gene, value)| Changes::from([(*gene, *value)]));
    [changes.clone()].into_iter().chain(without_each(changes)).chain(alone).collect()
}
