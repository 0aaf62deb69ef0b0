//! The record of a search, from which its tables are made: every candidate, and every generation.

use std::collections::{BTreeMap, BTreeSet};

use hms_evolve::genome::ChangeLists;
use hms_evolve::indicators::diversity;
use hms_evolve::run::Evaluation;

use super::algorithm::Learned;
use super::offspring::Strategy;
use super::{Search, Tried};
use crate::genes::space::Changes;
use crate::goals::figures::Figures;
use crate::plan::conditions::Condition;
use crate::rating::estimate::Estimated;
use crate::rating::fate::Fate;
use crate::rating::trials::{BASELINE, Trials};

/// A search so far, over all phases.
#[derive(Clone, Debug, Default)]
pub(crate) struct Course {
    pub(crate) candidates: Vec<Entry>,
    pub(crate) steps: Vec<Step>,
}

/// A candidate with its results.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) tried: Tried,
    pub(crate) phase: usize,
    /// The number of its seeds, and its figures on those that gave any.
    pub(crate) seeds: u64,
    pub(crate) figures: Option<Figures>,
    /// Its figures on [`Search::member_seeds`], if it has run them all.
    pub(crate) shared: Option<Figures>,
    /// Its fate, also in words.
    pub(crate) fate: (Fate, String),
    /// The last generation after which it was in the population.
    pub(crate) kept_until: Option<usize>,
    /// By the goals, on its search seeds: itself, the baseline, and the leader it met.
    pub(crate) own: Evaluation,
    pub(crate) baseline: Evaluation,
    pub(crate) leader: Evaluation,
}

/// The state of the search after a generation. Losses are those on [`Search::member_seeds`].
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) phase: usize,
    /// Trials of the generations so far, and those that racing has saved.
    pub(crate) trials: u64,
    pub(crate) saved: u64,
    /// Candidates so far.
    pub(crate) candidates: usize,
    /// The least loss in each objective among the leaders.
    pub(crate) best: Vec<f64>,
    /// The ends of their intervals, as values.
    pub(crate) intervals: Vec<Option<[f64; 2]>>,
    pub(crate) baseline: Vec<f64>,
    /// The best preset of a campaign.
    pub(crate) preset: Option<(String, Vec<f64>)>,
    /// The leader under equal weights.
    pub(crate) leader: Changes,
    /// The leaders under all weights.
    pub(crate) leaders: Vec<Changes>,
    /// The gain of the best member on all search seeds so far.
    pub(crate) gain: f64,
    /// The population, these leaders, and the front of an algorithm for vectors.
    pub(crate) members: Vec<Member>,
    /// The highest loss of a leader, as a share of the baseline's.
    pub(super) loss: f64,
    /// The mean distance of two members of the algorithm's population.
    pub(crate) diversity: f64,
    pub(crate) learned: Learned,
}

/// The best candidate after a generation.
#[derive(Clone, Debug)]
pub(crate) struct Leader {
    /// The trials until then, with those of the baseline and of the other conditions.
    pub(crate) trials: u64,
    pub(crate) changes: Changes,
    /// Its loss on the search seeds so far.
    pub(crate) loss: f64,
}

impl Course {
    pub(crate) fn leaders(&self) -> Vec<Leader> {
        let leader = |step: &Step| Leader {
            trials: step.trials,
            changes: step.leader.clone(),
            loss: 1.0 - step.gain,
        };
        self.steps.iter().map(leader).collect()
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) changes: Changes,
    pub(crate) evaluation: Evaluation,
}

impl Search<'_> {
    /// Appends the state after a generation, which becomes a row of `generations.parquet`.
    pub(super) fn record_step(&mut self, trials: &Trials<'_>) {
        // Seeds that were added later are left out, so that all steps are comparable.
        let batch = (Condition::Scenario, self.member_seeds());
        let figures: Vec<Figures> =
            self.leaders().flat_map(|leader| trials.mean(leader, batch)).collect();
        let mut best = Vec::new();
        for objective in 0..self.scoring.weights.len() {
            let losses = figures.iter().map(|of_leader| of_leader.loss(objective));
            best.push(losses.fold(f64::INFINITY, f64::min));
        }

        // An interval takes thousands of sign flips, so it is reused while the best losses stay.
        let intervals = match self.steps.last() {
            Some(last) if last.best == best => last.intervals.clone(),
            _ => best
                .iter()
                .enumerate()
                .map(|(objective, loss)| self.interval_of_leader(trials, objective, *loss))
                .collect(),
        };

        let members = self.members(trials);
        let population = match &self.strategy {
            Strategy::Dense(dense) => dense.members(),
            Strategy::Genetic(_) => members.iter().map(|member| member.changes.clone()).collect(),
        };
        let values = self.space.genes.iter().map(|gene| gene.values.len()).collect();
        let lists =
            ChangeLists::new(values, self.space.genes.len()).expect("the genes have values");

        self.steps.push(Step {
            diversity: diversity(&lists, &population),
            phase: trials.phase,
            trials: self.trials_used(trials),
            saved: self.saved,
            candidates: self.history.len(),
            best,
            intervals,
            baseline: trials.mean(BASELINE, batch).unwrap_or_default().all_losses(),
            preset: self.preset.clone(),
            leader: self.trade_offs[0].leader.clone(),
            leaders: self.leaders().cloned().collect(),
            gain: self.population[0].gain,
            members,
            loss: figures.iter().map(|of_leader| self.scoring.loss(of_leader)).fold(0.0, f64::max),
            learned: match &self.strategy {
                Strategy::Dense(dense) => dense.algorithm.learned(),
                Strategy::Genetic(_) => Learned::default(),
            },
        });
    }

    /// The leader under each weighted sum of the objectives.
    fn leaders(&self) -> impl Iterator<Item = &Changes> {
        self.trade_offs.iter().map(|trade_off| &trade_off.leader)
    }

    /// See [`Step::members`]. Each comes once.
    fn members(&self, trials: &Trials<'_>) -> Vec<Member> {
        let mut of_algorithm = match &self.strategy {
            Strategy::Dense(dense) if self.is_as_published() => dense.members(),
            _ => self.unbeaten.iter().map(|(changes, _)| changes.clone()).collect(),
        };
        let seeds = self.member_seeds();
        of_algorithm.retain(|changes| trials.seeds_run(changes, seeds).len() == seeds.len());

        let population = self.population.iter().map(|member| &member.changes);
        BTreeSet::from_iter(population.chain(self.leaders()).chain(&of_algorithm))
            .into_iter()
            .map(|changes| Member {
                changes: changes.clone(),
                evaluation: trials.evaluation(changes, self.member_seeds()),
            })
            .collect()
    }

    /// The interval of an objective for the first leader that has this `loss` in it.
    fn interval_of_leader(
        &self,
        trials: &Trials<'_>,
        objective: usize,
        loss: f64,
    ) -> Option<[f64; 2]> {
        let seeds = self.member_seeds();
        let leader = self.leaders().find(|leader| {
            let figures = trials.mean(leader, (Condition::Scenario, seeds));
            figures.is_ok_and(|figures| figures.loss(objective) == loss)
        })?;
        Estimated::of(trials, leader, seeds, objective)?.interval
    }

    /// The record of the earlier phases and this one, with each candidate's figures and fate. The
    /// start of a later phase is part of its first generation.
    pub(crate) fn course(&self, trials: &Trials<'_>) -> Course {
        let mut course = self.earlier.clone();
        let earlier_candidates = course.candidates.len();
        let earlier_steps = course.steps.len();

        // Many candidates have run the same seeds, and share their baseline and leader.
        let mut evaluations = BTreeMap::new();
        let mut last_steps = BTreeMap::new();
        for (at, step) in self.steps.iter().enumerate() {
            last_steps.extend(step.members.iter().map(|member| (&member.changes, at)));
        }
        for tried in &self.history {
            let (seeds, figures) = trials.overall(&tried.changes);
            let seeds_run = trials.seeds_run(&tried.changes, self.seeds);
            let [own, baseline, leader] =
                [&tried.changes, BASELINE, &self.history[tried.leader].changes].map(|changes| {
                    let known = evaluations.entry((changes, seeds_run.clone()));
                    known.or_insert_with(|| trials.evaluation(changes, &seeds_run)).clone()
                });

            let shared_seeds = self.member_seeds();
            let shared = (trials.seeds_run(&tried.changes, shared_seeds) == shared_seeds)
                .then(|| trials.mean(&tried.changes, (Condition::Scenario, shared_seeds)).ok())
                .flatten();
            let last_step = last_steps.get(&tried.changes).copied();
            let fate = self.fate(trials, &tried.changes, seeds, last_step);

            // Generations and positions count from the start of the first phase.
            let generation_of =
                |step: usize| earlier_steps.max(earlier_steps.saturating_sub(1) + step);
            let kept_until = last_step.map(generation_of);
            let tried = Tried {
                generation: generation_of(tried.generation),
                parents: tried.parents.map(|parent| Some(parent? + earlier_candidates as u64)),
                leader: tried.leader + earlier_candidates,
                ..tried.clone()
            };

            course.candidates.push(Entry {
                tried,
                phase: trials.phase,
                seeds,
                figures,
                shared,
                fate,
                kept_until,
                own,
                baseline,
                leader,
            });
        }

        let renumbered =
            |step: &Step| Step { candidates: earlier_candidates + step.candidates, ..step.clone() };
        course.steps.extend(self.steps[earlier_steps.min(1)..].iter().map(renumbered));
        course
    }
}
