//! The record of a search, from which its tables are made: every candidate, and every generation.

use std::collections::BTreeSet;

use hms_evolve::run::Evaluation;

use super::algorithm::Learned;
use super::offspring::Strategy;
use super::{Search, Tried};
use crate::genes::space::Changes;
use crate::goals::figures::Figures;
use crate::plan::conditions::Condition;
use crate::rating::estimate::Estimated;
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
    /// By a campaign's goals, on its search seeds: itself, the baseline, and the leader it met.
    pub(crate) own: Evaluation,
    pub(crate) baseline: Evaluation,
    pub(crate) leader: Evaluation,
}

/// The state of the search after a generation. Losses are those on [`Search::member_seeds`].
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) phase: usize,
    /// Trials so far, and those that racing has saved.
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
    /// The population, and the leaders under all weights.
    pub(crate) members: Vec<Member>,
    /// The highest loss of a leader, as a share of the baseline's.
    pub(super) loss: f64,
    pub(crate) learned: Learned,
}

#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) changes: Changes,
    pub(crate) evaluation: Evaluation,
}

impl Search<'_> {
    pub(super) fn record_step(&mut self, trials: &Trials<'_>) {
        let batch = (Condition::Scenario, self.member_seeds());
        let leaders = || self.trade_offs.iter().map(|trade_off| &trade_off.leader);
        let figures: Vec<_> = leaders().flat_map(|leader| trials.mean(leader, batch)).collect();
        let least =
            |at| figures.iter().map(|of_leader| of_leader.loss(at)).fold(f64::INFINITY, f64::min);
        let members: BTreeSet<&Changes> =
            self.population.iter().map(|member| &member.changes).chain(leaders()).collect();
        let member = |changes: &Changes| Member {
            changes: changes.clone(),
            evaluation: trials.evaluation(changes, batch.1),
        };
        let best = Vec::from_iter((0..self.scoring.weights.len()).map(least));
        let interval = |(at, least): (usize, &f64)| {
            let has_it = |leader: &&Changes| {
                trials.mean(leader, batch).is_ok_and(|figures| figures.loss(at) == *least)
            };
            Estimated::of(trials, leaders().find(has_it)?, batch.1, at)?.interval
        };
        let intervals = match self.steps.last() {
            Some(last) if last.best == best => last.intervals.clone(),
            _ => best.iter().enumerate().map(interval).collect(),
        };
        self.steps.push(Step {
            phase: trials.phase,
            trials: trials.count(),
            saved: self.saved,
            candidates: self.history.len(),
            best,
            intervals,
            baseline: self.scoring.unit.all_losses(),
            preset: self.preset.clone(),
            leader: self.trade_offs[0].leader.clone(),
            members: members.into_iter().map(member).collect(),
            loss: figures.iter().map(|of_leader| self.scoring.loss(of_leader)).fold(0.0, f64::max),
            learned: match &self.strategy {
                Strategy::Dense(dense) => dense.algorithm.learned(),
                Strategy::Guided(_) => Learned::default(),
            },
        });
    }

    /// The earlier phases and this one. The start of a later phase is part of its first generation.
    pub(crate) fn course(&self, trials: &Trials<'_>) -> Course {
        let mut course = self.earlier.clone();
        let before = course.candidates.len();
        let first = course.steps.len();
        for one in &self.history {
            let (seeds, figures) = trials.overall(&one.changes);
            let run = trials.seeds_run(&one.changes, self.seeds);
            let [own, baseline, leader] =
                [&one.changes, BASELINE, &self.history[one.leader].changes]
                    .map(|changes| trials.evaluation(changes, &run));
            let tried = Tried {
                generation: first.max(first.saturating_sub(1) + one.generation),
                parents: one.parents.map(|parent| Some(parent? + before as u64)),
                leader: one.leader + before,
                ..one.clone()
            };
            course.candidates.push(Entry {
                tried,
                phase: trials.phase,
                seeds,
                figures,
                own,
                baseline,
                leader,
            });
        }
        let step = |step: &Step| Step { candidates: before + step.candidates, ..step.clone() };
        course.steps.extend(self.steps[first.min(1)..].iter().map(step));
        course
    }
}
