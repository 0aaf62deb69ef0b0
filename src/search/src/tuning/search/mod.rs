//! The generations of a search: an algorithm of `hms_evolve` proposes lists of changes, which `race`.
//!
//! The population holds the leader, those that led before it, and an infeasible candidate that
//! would lead. All of them have run the same seeds.

mod dense;
mod offspring;
mod race;
mod trade_offs;

use std::collections::BTreeMap;

use hms_evolve::Rng;
use hms_evolve::algorithms::Guided;
use hms_evolve::algorithms::guided::survivors;
use hms_evolve::genome::ChangeLists;
use hms_machine::Seed;

use super::blame::Blame;
use super::conditions::Condition;
use super::problem::TuningProblem;
use super::rating::{Rated, Sample, rate};
use super::scoring::Scoring;
use super::space::{Changes, Space, without_each};
use super::trials::{BASELINE, Trials};
use super::variation::{CHANGES_MAX, Variation, other_values};
use crate::evaluation::Stopped;
use crate::stress::faults::Faults;
use dense::Dense;
use offspring::Strategy;
use trade_offs::TradeOff;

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
/// The search has converged after this many trials without a new leader.
const PATIENCE: u64 = 300;
/// With less than this share of the baseline's loss, little is left to gain. The search then waits
/// half as long.
const NEARLY_PERFECT: f64 = 0.02;

/// Why a search has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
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
    pub(super) parents: [Option<u64>; 2],
    pub(super) operator: String,
}

/// The state of the search after a generation.
#[derive(Clone, Debug)]
pub(super) struct Step {
    /// Trials so far.
    pub(super) trials: u64,
    /// Candidates so far.
    pub(super) candidates: usize,
    /// The best value of each objective among the leaders, on the first search seeds.
    pub(super) best: Vec<f64>,
    /// The highest loss of a leader there, as a share of the baseline's.
    loss: f64,
}

/// A search in progress.
pub(super) struct Search<'a> {
    space: &'a Space,
    pub(super) scoring: Scoring,
    /// All search seeds. The population has run the first `active` of them.
    pub(super) seeds: &'a [Seed],
    active: usize,
    strategy: Strategy<'a>,
    /// The candidates whose results the algorithm waits for, with their ids there.
    pending: Vec<(u64, Changes)>,
    /// The weighted sums of the objectives, and the position of that in `scoring`.
    trade_offs: Vec<TradeOff>,
    trade_off: usize,
    /// Candidates that the next generation tries before any others.
    queued: Vec<Changes>,
    /// Rated on the same seeds, the best first. The first is feasible, since the baseline is.
    pub(super) population: Vec<Rated>,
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
        let mut variation = Variation::new(space, calm);
        let readings = trials.readings(BASELINE, Condition::Scenario);
        variation.blame(&Blame::new(&space.scenario, &readings, &scoring));
        let rng = Rng::new(problem.seed.derive("evolve/variation", 0), 0);
        let objectives = scoring.weights.len();
        let strategy = if let Some(name) = problem.algorithm {
            Strategy::Dense(Box::new(Dense::new(problem, (name, objectives), variation, rng)))
        } else {
            let values = space.genes.iter().map(|gene| gene.values.len()).collect();
            let lists = ChangeLists::new(values, CHANGES_MAX).expect("the genes have values");
            Strategy::Guided(Box::new(Guided::new(lists, variation, OFFSPRING, rng)))
        };
        let mut search = Search {
            space,
            scoring,
            seeds,
            active: SEARCH_SEEDS,
            strategy,
            pending: Vec::new(),
            trade_offs: trade_offs::all(objectives),
            trade_off: 0,
            queued: with_parts(&problem.start),
            population: vec![Rated {
                changes: Changes::new(),
                gain: 0.0,
                score: 0.0,
                violation: 0.0,
                violated_in: None,
            }],
            history: Vec::new(),
            positions: BTreeMap::new(),
            steps: Vec::new(),
            last_progress: 0,
            blamed: None,
        };
        search.remember(Changes::new(), [None, None], "baseline");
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
        let is_nearly_perfect = last.loss < NEARLY_PERFECT;
        let patience = if is_nearly_perfect { PATIENCE / 2 } else { PATIENCE };
        let patience = patience * self.scoring.weights.len() as u64;
        // A few generations try only a few of many genes, so an early plateau says little.
        let may_end = is_nearly_perfect || (self.population[0].score > 0.0 && !is_early);
        self.is_exhausted() || (may_end && last.trials >= self.last_progress + patience)
    }

    /// Makes offspring, races them, and updates the population.
    pub(super) fn run_generation(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        self.update_blame(trials);
        let offspring = self.ask(trials);
        let has_new_leader = self.race(trials, &offspring)?;
        for (id, changes) in std::mem::take(&mut self.pending) {
            self.tell(trials, id, &changes);
        }
        self.end_turn(has_new_leader);
        if has_new_leader {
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
            self.queued.extend(other_values(self.space, &leader.changes));
        }
        Ok(())
    }

    /// Ranks the population anew, after the seeds or the scoring have changed.
    fn rate_population(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let mut members: Vec<Changes> = self.population.drain(..).map(|one| one.changes).collect();
        // The baseline is always feasible.
        for changes in self.trade_offs.iter().map(|one| &one.leader).chain([BASELINE]) {
            if !members.contains(changes) {
                members.push(changes.clone());
            }
        }
        let rated = rate(trials, &self.scoring, &members, self.full_sample())?;
        self.select_population(rated);
        self.strategy.go_on_from(&self.population);
        Ok(())
    }

    /// Keeps the best of the population and of the offspring that have survived the race.
    fn select_population(&mut self, mut members: Vec<Rated>) {
        members.append(&mut self.population);
        self.population = survivors(members, |one| (-one.score, one.violation, &one.changes));
        self.trade_offs[self.trade_off].leader.clone_from(&self.population[0].changes);
    }

    /// Directs the variation to the failures of the best candidate.
    fn update_blame(&mut self, trials: &Trials<'_>) {
        let best = &self.population[0].changes;
        if self.blamed.as_ref() != Some(best) {
            let mut readings = trials.readings(best, Condition::Scenario);
            for (faults, _) in &self.scoring.weaknesses {
                readings.extend(trials.readings(best, faults));
            }
            if let Some(guided) = self.strategy.guided() {
                guided.guide_mut().blame(&Blame::new(
                    &self.space.scenario,
                    &readings,
                    &self.scoring,
                ));
            }
            self.blamed = Some(best.clone());
        }
    }

    fn record_step(&mut self, trials: &Trials<'_>) {
        let batch = (Condition::Scenario, &self.seeds[..SEARCH_SEEDS]);
        let leaders: Vec<_> =
            self.trade_offs.iter().flat_map(|one| trials.mean(&one.leader, batch)).collect();
        let least = |at| leaders.iter().map(|one| one.loss(at)).fold(f64::INFINITY, f64::min);
        let objectives = self.scoring.criteria.objectives.iter().enumerate();
        self.steps.push(Step {
            trials: trials.count(),
            candidates: self.history.len(),
            best: objectives.map(|(at, objective)| objective.value(least(at))).collect(),
            loss: leaders.iter().map(|one| self.scoring.loss(one)).fold(0.0, f64::max),
        });
    }
}

/// Some changes together, without each one, and each one alone.
fn with_parts(changes: &Changes) -> Vec<Changes> {
    let alone = changes.iter().map(|(gene, value)| Changes::from([(*gene, *value)]));
    [changes.clone()].into_iter().chain(without_each(changes)).chain(alone).collect()
}
