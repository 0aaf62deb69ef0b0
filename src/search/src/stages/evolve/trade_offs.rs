//! With several objectives, each generation races for one weighted sum of them (decomposition, as
//! in ParEGO: Knowles 2006). Each sum keeps its leader, and those that gain get more generations.

use hms_study::outcomes::Stopped;

use super::Search;
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::rating::rate;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};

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
    pub(crate) fn turn(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let can_gain = |at: &usize| {
            let weights = &self.trade_offs[*at].weights;
            let main = weights.iter().position(|weight| *weight > 0.5);
            main.is_none_or(|main| self.scoring.unit.loss(main) != 0.0)
        };
        let sums = (0..self.trade_offs.len()).filter(can_gain);
        self.turn_to(trials, sums.min_by_key(|at| self.trade_offs[*at].due).unwrap_or(0))
    }

    /// Turns to equal weights, under which the winner is chosen.
    pub(crate) fn balance(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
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
        let all = self.full_sample().scenario;
        let leader = &self.population[0].changes;
        let lead = |changes: &Changes| {
            let seeds = trials.seeds_run(changes, all);
            let seeds = (1..all.len()).contains(&seeds.len()).then_some(&seeds[..])?;
            let mean = |side| trials.mean(side, (Condition::Scenario, seeds)).ok();
            let baseline = mean(BASELINE)?;
            let own = mean(changes)?;
            let other = mean(leader)?;
            let [now, before] = [&self.scoring, earlier].map(|scoring| {
                scoring.score(&baseline, &own, self.space.size(changes))
                    - scoring.score(&baseline, &other, self.space.size(leader))
            });
            let is_feasible = self.scoring.criteria.violation(&baseline, &own) == 0.0;
            (is_feasible && now > LEAD_MIN && before <= 0.0).then_some(now)
        };
        let leads =
            self.history.iter().filter_map(|tried| Some((lead(&tried.changes)?, &tried.changes)));
        leads
            .max_by(|first, second| first.0.total_cmp(&second.0))
            .map(|(_, changes)| changes.clone())
    }

    /// Notes how the generation went for the present sum.
    pub(super) fn end_turn(&mut self, has_new_leader: bool) {
        let count = self.trade_offs.len();
        let own = &mut self.trade_offs[self.trade_off];
        own.misses = if has_new_leader { 0 } else { own.misses + 1 };
        own.due = self.steps.len() + own.misses * count;
    }
}
