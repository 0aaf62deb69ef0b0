//! About how many trials each part of a search takes.
//!
//! These estimates serve the progress display and the time limit.

use super::SearchPlan;
use super::conditions::Condition;
use super::method::{Check, Stage};
use super::stated::too_few_held_out;
use crate::campaign::settings::FAULT_SEEDS;

/// The most candidates that run the validation seeds for a place on the front.
pub(crate) const POINTS_MAX: usize = 8;
/// The assumed values that are tried at both ends of their range.
pub(crate) const SUSPECTED_VALUES: usize = 3;
/// The best candidates of the search that compete.
pub(crate) const FINALISTS: usize = 3;
/// The most faults that a result lists.
pub(crate) const STRESS_FINDINGS_MAX: usize = 3;
/// The most severe faults of a search, which run more seeds.
pub(crate) const SUSPECTS: usize = 4;
/// About the faults that an attack aims at what it has found.
const AIMED_FAULTS: usize = 20;
/// About how often the validation seeds are run by the survivors of a scaled model.
const SURVIVOR_ROUNDS: usize = 12;
/// Candidates that are rated while the winner's changes are removed one by one: about two rounds of
/// four changes.
const REDUCED_CANDIDATES: usize = 8;
/// About the new candidates on the curves of a winner's changes.
const CURVE_POINTS: usize = 8;
/// The trials of a review, and those for each service.
const REVIEW_TRIALS: usize = 150;
const REVIEW_TRIALS_PER_SERVICE: usize = 35;

impl SearchPlan {
    /// About how many trials there are in all, if the gate rejects no candidate.
    pub fn expected_trials(&self) -> u64 {
        let early_gate = if self.method.gates_early { self.gate_trials() } else { 0 };
        self.search_trials + early_gate + self.choice_trials() + self.verdict_trials()
    }

    /// The trials that one candidate takes at the gate.
    pub(crate) fn gate_trials(&self) -> u64 {
        let seeds = &self.seeds;
        let services = self.inputs().scenario().services.len();
        let of_check = |check: &Check| match check {
            Check::SingleCases => 4 * SUSPECTED_VALUES * seeds.sensitivity,
            Check::Review => REVIEW_TRIALS + REVIEW_TRIALS_PER_SERVICE * services,
            Check::Stress => {
                let attack = self.method.attack_faults + AIMED_FAULTS + SUSPECTS * FAULT_SEEDS;
                2 * (attack + STRESS_FINDINGS_MAX * seeds.stress)
            }
        };
        self.method.checks.iter().map(of_check).sum::<usize>() as u64
    }

    /// The trials of one stack on `in_scenario` seeds of the scenarios, and `in_others` seeds of
    /// each other condition.
    fn in_all_conditions(&self, in_scenario: usize, in_others: usize) -> usize {
        let scenarios = self.scenarios().len();
        let variants = self.conditions[0].values().map(Vec::len).sum::<usize>() - scenarios;
        scenarios * in_scenario + variants * in_others
    }

    /// The trials that choose the winner.
    pub(crate) fn choice_trials(&self) -> u64 {
        let validation = self.seeds.validation.len();
        let points = if self.stages.contains(&Stage::Front) { POINTS_MAX } else { 0 };
        let finalists = (FINALISTS + 1 + points)
            * self.in_all_conditions(validation, self.seeds.validation_others);
        let reduced = REDUCED_CANDIDATES * validation * self.scenarios().len();
        (finalists + reduced) as u64 + self.survivor_trials()
    }

    /// The trials of the checks, the verdict and its explanation, if the winner needs no repair.
    pub(crate) fn verdict_trials(&self) -> u64 {
        let seeds = &self.seeds;
        let mut trials = 2 * self.in_all_conditions(seeds.held_out_min, seeds.held_out_others);
        if let Some(campaign) = self.campaign() {
            let contenders = campaign.presets.len() + self.objectives().len() - 1;
            trials += contenders * self.scenarios().len() * seeds.held_out_min;
        }
        trials as u64 + self.gate_trials() + self.curve_trials()
    }

    /// The trials for the charts: the curves of the winner's changes, and the rule by hand.
    pub(crate) fn curve_trials(&self) -> u64 {
        (CURVE_POINTS * self.seeds.of_curves().len() * self.scenarios().len()) as u64
    }

    /// Says so if the budget of the generations is too small to find anything that a verdict could
    /// confirm, and which would do.
    pub fn budget_warning(&self) -> Option<String> {
        if let Some(campaign) = self.campaign() {
            return too_few_held_out(campaign);
        }
        let members = self.seeds.members as u64;
        let population = self.settings.population as u64;
        // The baseline, and then for two generations each child's first rounds and one challenger.
        let needed = (members + 2 * (2 * population + members)).next_multiple_of(50);
        let given = self.request.trials.filter(|trials| *trials < needed)?;
        Some(format!(
            "--trials: a budget of {given} trials is too small to rely on the verdict: your settings take \
             {members} of them, and each candidate as many before it can lead. Give it at least \
             {needed}."
        ))
    }

    /// The trials of the choice that run at the larger size of the survivors.
    pub(crate) fn survivor_trials(&self) -> u64 {
        let trials = SURVIVOR_ROUNDS * self.seeds.validation.len();
        if self.sizes.are_scaled() { trials as u64 } else { 0 }
    }

    /// The trials that run at full size after a search on a scaled model.
    pub(super) fn full_size_trials(&self) -> u64 {
        let in_scenario = self.seeds.held_out_min;
        let in_others = (Condition::ALL.len() - 1) * self.seeds.held_out_others;
        // A third more give the evidence for each change.
        if self.sizes.are_scaled() {
            (2 * (in_scenario + in_others) + in_scenario / 3) as u64
        } else {
            0
        }
    }
}
