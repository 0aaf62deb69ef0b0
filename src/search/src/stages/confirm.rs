//! The verdict on the winner. If the held-out seeds show harm, or an exceeded limit without the
//! scenario's faults, the winner is replaced, and its successor gets new ones.
//!
//! The winner was selected for its results on the search and validation seeds, so these overstate
//! its gain (the winner's curse). The held-out seeds had no part in that choice.

use hms_machine::Seed;
use hms_study::outcomes::difference::pairs_for_power;
use hms_study::outcomes::{Stopped, Weights};

use super::verdict::{Comparison, Confirmation, Finding, Hearing};
use super::{Phase, Run};
use crate::genes::space::Changes;
use crate::plan::SearchError;
use crate::plan::budget::Share;
use crate::plan::conditions::Condition;
use crate::plan::method::Check;
use crate::plan::seeds::{CASES_MIN, Sample};
use crate::plan::tolerance::{Evidence, Tolerance};
use crate::rating::hazard::Hazard;
use crate::rating::rate_one;
use crate::rating::scoring::Scoring;
use crate::rating::trials::BASELINE;

/// The most verdicts of a search.
const VERDICTS_MAX: usize = 3;

impl Run<'_> {
    /// Judges the winner on held-out seeds, and replaces it while the verdict objects and further
    /// verdicts are allowed.
    pub(super) fn confirm(&mut self) -> Result<(), SearchError> {
        loop {
            self.share = Share::Verdict;
            self.show(Phase::Confirming);
            let mut confirmation = self.reach_verdict()?;

            // Only harm or an exceeded limit leads to another verdict. Trying again after an
            // inconclusive one would confirm gains that are only chance.
            let has_verdicts_left = self.effort.earlier_verdicts + 1 < VERDICTS_MAX
                && self.plan.has_gate()
                && self.has_room_for_gate(Share::Gate, 1);
            if has_verdicts_left
                && (self.guard.wants_another() || self.object_to_limits(&confirmation)?)
            {
                self.guard_another()?;
                if !self.winner().is_empty() {
                    self.effort.earlier_verdicts += 1;
                }
                continue;
            }

            let objection = self.guard.objections.first().cloned();
            confirmation.conclude(self.guard.setbacks.clone(), objection);
            confirmation.is_baseline = self.winner().is_empty();
            if confirmation.is_baseline && confirmation.finding != Finding::Infeasible {
                confirmation.finding = Finding::NothingFound;
            }
            self.confirmation = Some(confirmation);
            return Ok(());
        }
    }

    /// Makes a hazard of the first other condition in which the winner exceeds a limit, as it would
    /// have been rejected for that in a race. Returns whether there is one.
    fn object_to_limits(&mut self, confirmation: &Confirmation) -> Result<bool, Stopped> {
        // A pick is judged as it is, and the few seeds of a large system prove too little.
        if self.guard.tolerance == Tolerance::Picked || self.plan.is_sliced() {
            return Ok(false);
        }

        // The held-out seeds are fresh, so what they show needs no further confirmation.
        let winner = self.winner().clone();
        for Comparison { condition, seeds, .. } in &confirmation.comparisons[1..] {
            let batch = (*condition, &confirmation.seeds[..*seeds]);
            if self.plan.method.ranked_in.contains(condition)
                && self.trials.unconfirmed_violation(&winner, batch)? > 0.0
            {
                let worst = self.trials.seeds_beyond_limits(&winner, batch);
                self.trials.add_hazard(Hazard::Limits(*condition, worst), &winner);
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Runs the winner and the baseline on held-out seeds, and tests the gain. Every setback is
    /// noted, and those beyond the tolerance become objections to the winner.
    fn reach_verdict(&mut self) -> Result<Confirmation, SearchError> {
        let plan = self.plan;

        // The result needs the share of each change, and the rest of the budget may go to the verdict.
        self.shares_of_gain()?;
        let count = self.cases_needed(&self.winner().clone(), &self.scoring_of_gains());
        self.show_verdict(count);

        let (all, weights) = self.held_out(&self.winner().clone())?;
        self.trials.weights = weights;
        let count = if self.is_futile(&all[..count])? { plan.seeds.held_out_min } else { count };
        let (seeds, further) = all[..count.max(plan.seeds.held_out_watched)].split_at(count);
        let sample = Sample::new(seeds, &seeds[..plan.seeds.held_out_others]);
        self.run_held_out(sample, further)?;

        let hearing = Hearing {
            table: self.trials.table,
            criteria: self.trials.criteria(),
            conditions: &plan.conditions[plan.last_phase()],
            sample,
            weights: &self.trials.weights,
            size: plan.size.with_all_services(),
        };
        let stack = plan.space.apply(self.winner());
        let confirmation = hearing.compare(&stack)?;

        for judged in hearing.judge(&stack)? {
            self.guard.setbacks.extend(judged.setbacks());
            self.object(&judged, Evidence::Verdict, None)?;
        }

        // The held-out trials are new cases, any of which may show harm.
        if plan.has_gate() && plan.method.checks.contains(&Check::SingleCases) {
            self.check(Check::SingleCases)?;
        }
        Ok(confirmation)
    }

    /// The held-out seeds for a candidate. Their weights follow from cases that every member has run,
    /// so a later pick of the same candidate gets the same verdict.
    pub(super) fn held_out(&mut self, changes: &Changes) -> Result<(Vec<Seed>, Weights), Stopped> {
        let seeds = &self.plan.seeds;
        let mut earlier = Vec::new();
        if self.plan.inputs().stated_scenario().episodes.is_some() {
            let known = [&seeds.validation, seeds.of_members()].concat();
            let batch = (Condition::Scenario, &known[..]);
            self.trials.run(std::slice::from_ref(changes), &[batch])?;

            let [before, after] = [BASELINE, changes]
                .map(|side| self.trials.figures(side, batch).unwrap_or_default());
            let loss = |figures| self.search.scoring.loss(figures);
            let losses = before.iter().zip(&after).map(|(old, new)| [loss(old), loss(new)]);
            earlier.extend(known.iter().copied().zip(losses));
        }
        Ok(seeds.held_out(changes, self.effort.earlier_verdicts, &earlier))
    }

    /// The sample size of a verdict, by a power analysis of the gains on the validation seeds. A
    /// time limit may lower it.
    pub(super) fn cases_needed(&mut self, changes: &Changes, scoring: &Scoring) -> usize {
        let seeds = &self.plan.seeds;
        let batch = (Condition::Scenario, &seeds.validation[..]);
        let [before, after] =
            [BASELINE, changes].map(|row| self.trials.figures(row, batch).unwrap_or_default());
        let gains: Vec<f64> =
            before.iter().zip(&after).map(|(old, new)| scoring.gain(old, new)).collect();

        let step = seeds.held_out_min.div_ceil(2);
        let counts: Vec<usize> = (seeds.held_out_min..=seeds.held_out_max).step_by(step).collect();
        let needed = pairs_for_power(&gains, &counts);

        let Some(time_left) = self.time_left() else { return needed };

        // Each case takes two trials, and about one more for the rest of the verdict.
        let fewest = if self.plan.is_sliced() { CASES_MIN } else { seeds.held_out_min };
        let in_time = (self.pace().verdict_trials_in(time_left) / 3).max(fewest);
        if in_time < needed {
            self.is_hurried.set(true);
        }
        needed.min(in_time)
    }

    /// Whether a long verdict at full size ends after its fewest cases, because the winner has not
    /// gained anything in them. Such a stop confirms nothing, so the test keeps its level.
    fn is_futile(&mut self, seeds: &[Seed]) -> Result<bool, Stopped> {
        let plan = self.plan;
        if !plan.is_sliced() || seeds.len() <= plan.seeds.held_out_min {
            return Ok(false);
        }

        let winner = self.winner().clone();
        let scoring = self.scoring_of_gains();
        let first = Sample::new(&seeds[..plan.seeds.held_out_min], &[]);
        let rated = self.trials.at(plan.size.with_all_services(), |trials| {
            rate_one(trials, &scoring, &winner, first)
        })?;
        Ok(rated.gain < 0.0)
    }

    /// Runs the trials of the verdict in one batch, since each batch takes as long as its longest
    /// trial. The `further` seeds only look for harm.
    fn run_held_out(&mut self, sample: Sample<'_>, further: &[Seed]) -> Result<(), Stopped> {
        let winner = &[self.winner().clone()];

        // The verdict may have few cases at the higher load. So more of them run thinned,
        // to find collapses.
        let more = &sample.scenario[..self.plan.seeds.held_out_higher_load];
        self.trials
            .run(winner, &[(Condition::HigherLoad, more), (Condition::Scenario, further)])?;

        self.trials
            .at(self.plan.size.with_all_services(), |trials| trials.run(winner, &sample.batches()))
    }
}
