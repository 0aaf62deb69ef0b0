//! One problem with the seeds of one repetition, as a function for any optimizer.

use std::collections::BTreeSet;

use hms_machine::Seed;
use hms_study::outcomes::{Stopped, Table};

use super::Problem;
use crate::compare::{Harness, Judgement, scoring_on};
use crate::genes::space::{Changes, Gene};
use crate::goals::objective::Objective;
use crate::plan::conditions::Condition;
use crate::plan::request::Request;
use crate::plan::seeds::Sample;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::rate_one;
use crate::rating::trials::{BASELINE, Hazards, Trials};
use crate::stages::guard::Guard;

/// The seed from which the fresh seeds of all problems, methods and repetitions come.
pub(super) const JUDGE: Seed = Seed(20_270_101);
/// The fresh seeds of the scenario without and with episodes.
const FRESH_SEEDS: usize = 40;
const FRESH_EPISODES: usize = 150;

/// For each changed gene, by its position in [`Testbed::genes`], the position of its value.
pub type Candidate = Changes;

/// A candidate on some search seeds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Measurement {
    /// 1 for the baseline, and 0 if nothing of the objective is left. On few seeds it can be negative.
    pub loss: f64,
    /// The prices of its changes and of what it uses, in the unit of the loss.
    pub price: f64,
    /// By how much it breaks the limits, or fails in a hazard of the gate; 0 if it does neither.
    pub violation: f64,
}

/// A problem with the seeds of one repetition.
pub struct Testbed {
    pub(super) plan: SearchPlan,
    /// The trials that [`Testbed::measure`] has taken.
    used: BTreeSet<(Candidate, Condition, Seed)>,
    /// What [`Testbed::gate`] has found, and the trials that this and the hazards have taken.
    pub(super) hazards: Hazards,
    pub(super) guard: Guard,
    pub(super) gate_trials: u64,
}

impl Testbed {
    /// A problem with the search seeds that follow from `seed`.
    ///
    /// # Errors
    /// If the request names an algorithm that there is not.
    pub fn new(problem: &Problem, seed: Seed, request: &Request) -> Result<Testbed, SearchError> {
        let inputs = problem.inputs(seed)?;
        let genes = problem.genes.iter().map(|name| (*name).to_owned()).collect();
        let mut request = Request { genes, full_size: true, ..request.clone() };
        if inputs.objectives_of_scenario().is_empty() {
            request.objectives = vec![Objective::error_rate().into()];
        }
        let plan = SearchPlan::new(&inputs, problem.name, &request)?;
        let guard = Guard::new(plan.method.tolerance);
        Ok(Testbed { plan, used: BTreeSet::new(), hazards: Hazards::new(), guard, gate_trials: 0 })
    }

    /// What a candidate may change.
    pub fn genes(&self) -> &[Gene] {
        self.plan.genes()
    }

    /// The trials that a method may take before its answer meets the gate.
    pub fn budget(&self) -> u64 {
        self.plan.search_trials
    }

    /// The number of the search seeds.
    pub fn cases(&self) -> usize {
        self.plan.seeds.search_max
    }

    /// How many of them a member of our own population runs at least.
    pub fn usual_cases(&self) -> usize {
        self.plan.seeds.members
    }

    /// The trials that the measurements have taken, the baseline's included. None counts twice.
    pub fn trials(&self) -> usize {
        self.used.len()
    }

    /// Whether a candidate names known genes and values, and could be applied.
    pub fn is_valid(&self, candidate: &Candidate) -> bool {
        let is_known = |(gene, value): (&usize, &usize)| {
            self.genes().get(*gene).is_some_and(|gene| *value < gene.values.len())
        };
        candidate.iter().all(is_known) && self.plan.space.is_valid(candidate)
    }

    /// Runs a valid candidate and the baseline in some of the [`Testbed::cases`]. With
    /// `other_conditions`, it also has to keep the limits without the scenario's faults, and to pass the
    /// hazards that the gate has found. The trials of the hazards come on top of the budget.
    pub fn measure(
        &mut self,
        table: &Table<'_>,
        candidate: &Candidate,
        cases: &[usize],
        other_conditions: bool,
    ) -> Result<Measurement, Stopped> {
        let plan = &self.plan;
        let seeds = Vec::from_iter(cases.iter().map(|case| plan.seeds.search[*case]));
        let others = if other_conditions { plan.seeds.of_other_conditions() } else { &[] };
        let sample = Sample::new(&seeds, others);
        let mut trials = Trials::new(plan, table);
        let scoring = scoring_on(&mut trials, plan.seeds.of_members())?;
        rate_one(&mut trials, &scoring, candidate, sample)?;

        let read_before = table.trials_read();
        trials.replace_hazards(self.hazards.clone());
        let rated = rate_one(&mut trials, &scoring, candidate, sample)?;
        self.hazards = trials.replace_hazards(Hazards::new());
        self.gate_trials += table.trials_read() - read_before;

        for (condition, seeds) in sample.batches() {
            for seed in seeds.iter().filter(|_| plan.method.ranked_in.contains(&condition)) {
                self.used.extend([candidate, BASELINE].map(|row| (row.clone(), condition, *seed)));
            }
        }
        let price = if rated.gain.is_finite() { rated.gain - rated.score } else { 0.0 };
        Ok(Measurement { loss: 1.0 - rated.gain, price, violation: rated.violation })
    }

    /// Runs a valid candidate on the fresh seeds. That takes none of its trials.
    pub fn judge(&self, table: &Table<'_>, candidate: &Candidate) -> Result<Judgement, Stopped> {
        Ok(self.on_fresh_seeds(table, candidate)?.0)
    }

    /// The judgement of a candidate, and its gain whether or not it keeps the limits.
    pub(super) fn on_fresh_seeds(
        &self,
        table: &Table<'_>,
        candidate: &Candidate,
    ) -> Result<(Judgement, f64), Stopped> {
        let plan = &self.plan;
        let has_episodes = plan.inputs().scenario().episodes.is_some();
        let seeds =
            plan.seeds.fresh(JUDGE, if has_episodes { FRESH_EPISODES } else { FRESH_SEEDS });
        Harness::new(plan, table, &seeds)?.judge(candidate)
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Duration;
    use hms_stack::Value;

    use super::*;

    #[test]
    fn a_change_that_needs_another_is_left_out_with_it() {
        let problem = Problem::named("raft-v2").unwrap();
        let testbed = Testbed::new(problem, Seed(1), &Request::default()).unwrap();
        let change = |name: &str, millis: u64| {
            let at = testbed.genes().iter().position(|gene| gene.setting.name == name).unwrap();
            (at, testbed.genes()[at].nearest_to(Value::Duration(Duration::from_millis(millis))))
        };
        let shortest = change("coordination.election_min", 300);
        let longest = change("coordination.election_max", 400);
        let both = Changes::from([shortest, longest]);
        assert!(testbed.is_valid(&both) && !testbed.is_valid(&Changes::from([longest])));

        let space = &testbed.plan.space;
        assert_eq!(space.without(&both, longest.0), Changes::from([shortest]));
        assert_eq!(space.without(&both, shortest.0), Changes::new());
    }
}
