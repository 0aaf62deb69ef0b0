//! With several objectives, each generation races for one weighted sum of them (decomposition, as
//! in ParEGO: Knowles 2006). Each sum keeps its leader, and those that gain get more generations.

use hms_study::outcomes::Stopped;

use super::Search;
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{rank, rate};

/// The weights that one objective gets in turn. The others share the rest.
const EMPHASES: [f64; 2] = [0.99, 0.8];
/// The lead, as a share of the baseline's loss, for which a dismissed candidate runs all seeds.
const LEAD_MIN: f64 = 0.1;

/// One weighted sum of the objectives.
pub(super) struct TradeOff {
    weights: Vec<f64>,
    pub(super) leader: Changes,
    /// The generation from which it is due again.
    due: usize,
    /// Its generations in a row without a new leader.
    misses: usize,
}

/// The sums for so many objectives. The first has equal weights.
pub(super) fn all(objectives: usize) -> Vec<TradeOff> {
    let mut weights = vec![vec![1.0 / objectives as f64; objectives]];
    for emphasis in EMPHASES.into_iter().filter(|_| objectives > 1) {
        for objective in 0..objectives {
            let mut row = vec![(1.0 - emphasis) / (objectives - 1) as f64; objectives];
            row[objective] = emphasis;
            weights.push(row);
        }
    }
    let new = |weights| TradeOff { weights, leader: Changes::new(), due: 0, misses: 0 };
    weights.into_iter().map(new).collect()
}

impl Search<'_> {
    /// Turns to the sum that is due, but not to one for an objective that has no loss.
    pub(crate) fn next_trade_off(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        if self.is_as_published() {
            return Ok(());
        }
        let can_gain = |at: &usize| {
            let weights = &self.trade_offs[*at].weights;
            let main = weights.iter().position(|weight| *weight > 0.5);
            main.is_none_or(|main| self.scoring.unit.loss(main) != 0.0)
        };
        let sums = (0..self.trade_offs.len()).filter(can_gain);
        self.turn_to(trials, sums.min_by_key(|at| self.trade_offs[*at].due).unwrap_or(0))
    }

    /// Turns to equal weights, under which the winner is chosen.
    pub(crate) fn use_equal_weights(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        self.turn_to(trials, 0)
    }

    fn turn_to(&mut self, trials: &mut Trials<'_>, at: usize) -> Result<(), Stopped> {
        if at == self.trade_off {
            return Ok(());
        }
        let earlier = self.scoring.clone();
        self.trade_off = at;
        self.scoring.weights.clone_from(&self.trade_offs[at].weights);
        self.blamed = None;
        self.rate_population(trials)?;
        let Some(changes) = self.overlooked(trials, &earlier) else { return Ok(()) };
        let rated = rate(trials, &self.scoring, &[changes], self.full_sample())?;
        self.select_population(rated);
        self.share_population();
        Ok(())
    }

    /// The candidate that is furthest ahead of the leader on the few seeds that it has run, but
    /// behind under the `earlier` weights. No algorithm would propose it again.
    fn overlooked(&self, trials: &Trials<'_>, earlier: &Scoring) -> Option<Changes> {
        let leads = self.history.iter().filter_map(|tried| {
            let lead = self.overlooked_lead(trials, earlier, &tried.changes)?;
            Some((lead, &tried.changes))
        });
        leads
            .max_by(|(first, _), (second, _)| first.total_cmp(second))
            .map(|(_, changes)| changes.clone())
    }

    /// A candidate's lead over the leader, if it was dropped early, is feasible, and leads only
    /// under the present weights.
    fn overlooked_lead(
        &self,
        trials: &Trials<'_>,
        earlier: &Scoring,
        changes: &Changes,
    ) -> Option<f64> {
        let seeds = trials.seeds_run(changes, self.active_seeds());
        if seeds.is_empty() || seeds.len() == self.active {
            return None;
        }
        let batch = (Condition::Scenario, &seeds[..]);
        let baseline = trials.mean(BASELINE, batch).ok()?;
        let candidate = trials.mean(changes, batch).ok()?;
        let leader = trials.mean(self.leader(), batch).ok()?;
        let [now, before] = [&self.scoring, earlier].map(|scoring| {
            scoring.score(&baseline, &candidate, self.space.size(changes))
                - scoring.score(&baseline, &leader, self.space.size(self.leader()))
        });
        let is_feasible = trials.known_violation(changes, batch) == 0.0;
        (is_feasible && now > LEAD_MIN && before <= 0.0).then_some(now)
    }

    /// Lets candidates that have run a sample take the lead under all but the present weights.
    pub(super) fn update_other_leaders(
        &mut self,
        trials: &mut Trials<'_>,
        candidates: &[Changes],
        sample: Sample<'_>,
    ) -> Result<(), Stopped> {
        let others = self.trade_offs.iter_mut().enumerate().filter(|(at, _)| *at != self.trade_off);
        for (_, TradeOff { weights, leader, .. }) in others {
            let scoring = Scoring { weights: weights.clone(), ..self.scoring.clone() };
            let field = [std::slice::from_ref(leader), candidates].concat();
            *leader = rank(trials, &scoring, &field, sample)?.swap_remove(0).changes;
        }
        Ok(())
    }

    /// Notes how the generation went for the present sum.
    pub(super) fn end_turn(&mut self, has_new_leader: bool) {
        let count = self.trade_offs.len();
        let trade_off = &mut self.trade_offs[self.trade_off];
        trade_off.misses = if has_new_leader { 0 } else { trade_off.misses + 1 };
        trade_off.due = self.steps.len() + trade_off.misses * count;
    }
}
