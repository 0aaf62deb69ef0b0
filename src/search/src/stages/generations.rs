//! Runs generations until the search ends, which it does in the last phase.

use std::time::Instant;

use hms_study::outcomes::Allowance;
use hms_trial::ObjectiveKind;

use super::evolve::race::{CASES_GROWTH, NO_GROWTH};
use super::evolve::{Search, SearchEnd};
use super::{Phase, Run, SearchProgress};
use crate::genes::space::Changes;
use crate::plan::SearchError;
use crate::plan::budget::Share;
use crate::plan::change::stored_changes;
use crate::plan::conditions::Condition;
use crate::rating::objective::{baseline_figures, settle_objective};
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};

/// Up to so many candidates and generations, each generation is recorded.
const RECORDED_ALWAYS: usize = 1_000;

/// Starts the search of a phase. The baseline's first trials give the unit of all scores, and the
/// objective if none is named.
pub(super) fn begin<'a>(trials: &mut Trials<'a>, phase: usize) -> Result<Search<'a>, SearchError> {
    let plan = trials.plan;
    let seeds = plan.seeds.of_members();
    trials.enter(phase)?;
    trials.run(&[], &[(Condition::Scenario, seeds)])?;
    plan.check_baseline(&trials.measurements(BASELINE, seeds))?;
    settle_objective(trials)?;

    let scoring = Scoring::new(trials.criteria().clone(), baseline_figures(trials, seeds)?);
    Ok(Search::new(plan, scoring, trials)?)
}

impl Run<'_> {
    /// Seeds the population with the rules by hand, and runs generations until a termination
    /// criterion holds.
    pub(super) fn evolve(&mut self) -> Result<(), SearchError> {
        self.record()?;
        let table = self.trials.table;
        let rules = self.search.rules(&self.trials);
        if self.plan.method.screens_leaders && !rules.is_empty() {
            // All else can wait until a start has passed the gate, so that may use the gate's share.
            let allowance = self.allowance_before_gate(Share::Gate, 1);
            table.within(allowance, || self.try_rules(&rules))?;
            self.within(Share::Gate, Self::secure_leader)?;
        } else if !rules.is_empty() {
            table.within(self.allowance_of_generations(), || self.try_rules(&rules))?;
        }

        // A campaign whose budget is spent still runs one generation in its last phase.
        let mut is_spent = false;
        let mut is_gate_due = self.plan.method.gates_early;
        self.effort.ended = loop {
            let phase = self.plan.phase_of(self.search.generation() as u64 + 1, is_spent);
            if phase != self.trials.phase {
                self.catch_up()?;
                self.search = begin(&mut self.trials, phase)?;
                self.search.follow(self.course.clone());
            }

            let allowance = self.allowance_of_generations();
            let end = match table.within(allowance, || self.advance(&mut is_gate_due))? {
                Some(end) => end,
                None => Some(self.end_early(allowance)?),
            };
            match end {
                Some(end) if phase == self.plan.last_phase() => break end,
                end => is_spent |= matches!(end, Some(SearchEnd::Trials | SearchEnd::Time)),
            }
        };

        self.catch_up()?;
        self.refuse_if_all_have_failed()?;
        Ok(self.search.use_equal_weights(&mut self.trials)?)
    }

    fn try_rules(&mut self, rules: &[Changes]) -> Result<(), SearchError> {
        let texts =
            |rule| stored_changes(self.plan, rule).into_iter().map(|change| change.text).collect();
        (self.surroundings.show)(self.progress(Phase::Starting(rules.iter().map(texts).collect())));

        // Most of a large system's gain is in its start, and its slices are cheap beside its gate.
        let growth = if self.plan.is_sliced() { CASES_GROWTH } else { NO_GROWTH };
        self.search.adopt(&mut self.trials, rules, growth)?;
        self.record()
    }

    /// Runs a generation, and then the gate if it is due. Returns why the search ends, if it does.
    fn advance(&mut self, is_gate_due: &mut bool) -> Result<Option<SearchEnd>, SearchError> {
        self.search.next_trade_off(&mut self.trials)?;
        self.run_generation()?;
        self.screen_leader()?;

        // The hazards that the gate finds early steer the remaining generations. If it rejects
        // the leader, the search goes on even though it had converged.
        let end = self.search.end(&mut self.trials)?;
        let has_converged = end == Some(SearchEnd::Converged);
        if *is_gate_due && (has_converged || (end.is_none() && self.is_ripe_for_gate())) {
            *is_gate_due = false;
            if self.has_room_for_gate(Share::Generations, 1) {
                self.search.simplify_leader(&mut self.trials)?;
                if self.guard_leader()? {
                    return Ok(None);
                }
            }
        }
        Ok(end)
    }

    /// Keeps what a generation has found until its share was spent.
    fn end_early(&mut self, allowance: Allowance) -> Result<SearchEnd, SearchError> {
        self.search.close_generation(&self.trials);
        self.record()?;
        let is_late = allowance.until.is_some_and(|until| Instant::now() >= until);
        Ok(if is_late { SearchEnd::Time } else { SearchEnd::Trials })
    }

    /// Whether the leader should meet the gate now: halfway, or from a quarter on if it has stalled.
    /// Further generations would then only refine what the gate may reject.
    fn is_ripe_for_gate(&self) -> bool {
        let divisor = if self.search.has_stalled() { 4 } else { 2 };
        divisor * self.search.trials_used(&self.trials) >= self.plan.search_trials
    }

    /// Runs one generation, with its progress report before it and its record after it.
    fn run_generation(&mut self) -> Result<(), SearchError> {
        self.show_generation();
        self.search.run_generation(&mut self.trials)?;

        // A record has every candidate, so one after each generation would take quadratic time.
        let (known, all) = (self.effort.candidates, self.search.history.len());
        let is_long = all > RECORDED_ALWAYS || self.search.generation() > RECORDED_ALWAYS;
        if is_long && all < known + known / 2 {
            // The leader is stored in any case.
            return (self.surroundings.record)(self);
        }
        self.record()
    }

    /// Records the generations that a long search has not recorded yet.
    pub(crate) fn catch_up(&mut self) -> Result<(), SearchError> {
        if self.effort.generations < self.search.generation() { self.record() } else { Ok(()) }
    }

    /// Updates the record of the search, and hands it over to be stored.
    pub(super) fn record(&mut self) -> Result<(), SearchError> {
        self.course = self.search.course(&self.trials);
        self.effort.generations = self.search.generation();
        self.effort.candidates = self.course.candidates.len() - 1;
        (self.surroundings.record)(self)
    }

    /// Reports the progress: the leader's changes, and the first objective beside the baseline's.
    fn show_generation(&self) {
        let last = self.search.steps.last().expect("the baseline is the first step");
        let Scoring { criteria, unit, .. } = &self.search.scoring;
        let objective = &criteria.objectives[0];
        let [before, after] =
            [unit.loss(0), last.best[0]].map(|loss| objective.text(objective.value(loss)));
        let text = format!("{} {before} → {after}", objective.phrase());

        let generation = self.search.generation() + 1;
        let counts_errors = criteria
            .objectives
            .iter()
            .any(|objective| objective.kind() == Some(ObjectiveKind::ClientLoss));
        let nothing_fails = generation == 1
            && counts_errors
            && unit.error_rate == 0.0
            && self.plan.last_phase() == 0;

        let changes =
            stored_changes(self.plan, &last.leader).into_iter().map(|change| change.text).collect();
        let progress = self.progress(Phase::Searching { generation, text, changes });
        (self.surroundings.show)(SearchProgress { nothing_fails, ..progress });
    }
}
