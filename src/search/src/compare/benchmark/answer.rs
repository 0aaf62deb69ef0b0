//! Judges the answer of a whole search: its gain on fresh seeds, and whether it does harm.

use hms_study::outcomes::{Setback, Severity, Table};
use serde::Serialize;

use super::testbed::JUDGE;
use super::{Candidate, Judgement, Testbed};
use crate::genes::difference::with_overrides;
use crate::plan::change::stored_changes;
use crate::plan::method::Stage;
use crate::plan::seeds::Sample;
use crate::plan::tolerance::Tolerance;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::trials::{Hazards, Trials};
use crate::rating::{rate, rate_one};
use crate::stages::choice::choose_among;
use crate::stages::evolve::race::Track;
use crate::stages::evolve::repair::Mending;
use crate::stages::{Run, Surroundings};

/// What follows the generations, or the trials of another method.
const LAST_STAGES: [Stage; 4] = [Stage::Polish, Stage::Choose, Stage::Guard, Stage::Confirm];

/// What a method recommends in the end; the baseline if it confirms nothing.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Answer {
    /// It on the fresh seeds. The loss is at least 1 if it does harm.
    #[serde(flatten)]
    pub judgement: Judgement,
    /// The first harm that the gate finds with seeds that no method has used, in words.
    pub harm: Option<String>,
    /// The trials until the verdict, with those of the gate.
    pub trials_used: u64,
    /// Its changes in words.
    pub advice: String,
}

impl Testbed {
    /// Runs a search up to its verdict, and judges what it recommends.
    pub(super) fn search(&self, table: &Table<'_>) -> Result<Answer, SearchError> {
        let plan = &self.plan;
        let mut run = Run::begin(Trials::new(plan, table), 0, Surroundings::quiet(&|_| Ok(())))?;
        run.perform(&[Stage::Evolve])?;
        run.perform(&LAST_STAGES)?;
        self.judge_answer(table, run.recommended(), table.trials_read())
    }

    /// Treats the best candidate of another method as `hms evolve` treats its own: it is polished,
    /// repaired until it passes the gate, and confirmed. Then judges what is recommended. The
    /// `table` has to be new, since its trials count.
    ///
    /// # Errors
    /// [`SearchError`], if it was stopped.
    pub fn answer(&self, table: &Table<'_>, best: &Candidate) -> Result<Answer, SearchError> {
        let mut run = self.adopt(table, best, |_| true)?;
        run.perform(&LAST_STAGES)?;

        // The method has run the search seeds with its best candidate and the baseline already.
        let shared = self.trials().min(2 * self.plan.seeds.members);
        let used = table.trials_read() + self.gate_trials + (self.trials() - shared) as u64;
        self.judge_answer(table, run.recommended(), used)
    }

    /// Shows a method's best candidate to the gate, as `hms evolve` shows its leader halfway. Returns
    /// it, or its repair if it is rejected. From then on, [`Testbed::measure`] knows the hazards that
    /// the gate has found. That takes none of the method's trials. The `table` has to be new.
    ///
    /// # Errors
    /// [`SearchError`], if it was stopped.
    pub fn gate(&mut self, table: &Table<'_>, best: &Candidate) -> Result<Candidate, SearchError> {
        let mut run = self.adopt(table, best, |score| score <= 0.0)?;
        run.guard_leader()?;

        let leader = run.search.leader().clone();
        (self.hazards, self.guard) = (run.trials.replace_hazards(Hazards::new()), run.guard);
        self.gate_trials += table.trials_read();
        Ok(leader)
    }

    /// A search that is led by a candidate or its repair, and knows what the gate has found so far.
    /// Needless changes may cost more than the others gain, and would keep it from the lead. So it
    /// `is_simplified` first, depending on its score.
    fn adopt<'a>(
        &'a self,
        table: &'a Table<'a>,
        candidate: &Candidate,
        is_simplified: impl FnOnce(f64) -> bool,
    ) -> Result<Run<'a>, SearchError> {
        let trials = Trials::new(&self.plan, table);
        let mut run = Run::begin(trials, 0, Surroundings::quiet(&|_| Ok(())))?;
        let Run { search, trials, .. } = &mut run;

        let sample = Sample::new(search.member_seeds(), &[]);
        let mut rated = rate_one(trials, &search.scoring, candidate, sample)?;
        if is_simplified(rated.score) {
            let track = Track { seeds: &search.choice_seeds(), scoring: search.scoring.clone() };
            rated = choose_among(trials, search, &track, &[rated.changes])?.remove(0);
        }

        // The choice would drop a candidate that fails in a hazard, where this has it repaired.
        trials.replace_hazards(self.hazards.clone());
        search.adopt_whole(trials, &rated.changes, Mending::AnyStep)?;
        run.guard = self.guard.clone();
        Ok(run)
    }

    fn judge_answer(
        &self,
        table: &Table<'_>,
        changes: &Candidate,
        trials_used: u64,
    ) -> Result<Answer, SearchError> {
        // The user gets a file, so that has to be what is judged.
        let space = &self.plan.space;
        let file = with_overrides(self.plan.inputs().stack(), &space.difference(changes).text());
        assert!(
            file == Some(space.apply(changes)),
            "the stack file has other values than the answer"
        );

        let harm = self.find_harm(table, changes)?;
        let (mut judgement, gain) = self.on_fresh_seeds(table, changes)?;
        judgement.loss = 1.0 - if harm.is_some() { gain.min(0.0) } else { gain };

        let texts: Vec<String> =
            stored_changes(&self.plan, changes).into_iter().map(|change| change.text).collect();
        Ok(Answer { judgement, harm, trials_used, advice: texts.join("; ") })
    }

    /// Checks an answer as `hms evolve --point` does, with the seeds of the judge.
    fn find_harm(
        &self,
        table: &Table<'_>,
        changes: &Candidate,
    ) -> Result<Option<String>, SearchError> {
        if changes.is_empty() {
            return Ok(None);
        }
        let mut request = self.plan.request.clone();
        request.trials = None;
        let inputs = self.plan.inputs().with_seed(JUDGE);
        let mut plan = SearchPlan::new(&inputs, &self.plan.baseline, &request)?;
        plan.seeds.gate = JUDGE;
        let plan = &plan;

        let mut run = Run::begin(Trials::new(plan, table), 0, Surroundings::quiet(&|_| Ok(())))?;
        let sample = plan.seeds.validation_sample();
        run.finalists =
            rate(&mut run.trials, &run.search.scoring, std::slice::from_ref(changes), sample)?;
        run.guard.tolerance = Tolerance::Picked;
        run.perform(&[Stage::Guard, Stage::Confirm])?;

        let under_stress = run.guard.stress.iter().flat_map(|stress| &stress.cases);
        let under_stress = under_stress.filter_map(|finding| finding.setback.as_ref());
        let mut setbacks =
            run.guard.setbacks.iter().chain(under_stress).chain(&run.guard.objections);
        let is_harm =
            |setback: &&Setback| setback.severity == Severity::Harm && setback.is_significant;
        Ok(setbacks.find(is_harm).map(Setback::text))
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::{Duration, Seed};
    use hms_stack::Value;
    use hms_study::cache::Cache;

    use super::*;
    use crate::compare::benchmark::{FIRST_SEED, PROBLEMS, Problem};
    use crate::genes::space::Gene;
    use crate::plan::request::Request;

    /// Searches with and without reuse, and returns how many trials were reused.
    fn compare_with_simulation(problem: &Problem) -> u64 {
        let testbed = Testbed::new(problem, Seed(FIRST_SEED), &Request::default()).unwrap();
        let caches = [Cache::new(), Cache::new()];
        let reusing = Table::new(&caches[0], 0, &|_| true).unwrap();
        let simulating = Table::new(&caches[1], 0, &|_| true).unwrap().without_reuse();

        let [first, second] = [&reusing, &simulating].map(|table| testbed.search(table).unwrap());
        assert_eq!(first, second, "{}", problem.name);
        assert_eq!(reusing.trials_read(), simulating.trials_read(), "{}", problem.name);
        assert_eq!(simulating.trials_reused(), 0);
        reusing.trials_reused()
    }

    #[test]
    #[ignore = "takes a minute"]
    fn needless_replicas_beside_a_cure_are_removed_although_they_cost_more_than_it_gains() {
        let problem = Problem::named("overload-v2").unwrap();
        let testbed = Testbed::new(problem, Seed(FIRST_SEED), &Request::default()).unwrap();
        let change = |name: &str, place: &str, value: Value| {
            let is_it = |gene: &Gene| gene.setting.name == name && gene.place() == place;
            let at = testbed.genes().iter().position(is_it).unwrap();
            (at, testbed.genes()[at].position_of(value).unwrap())
        };
        let cure = change("timeout", "api → database", Value::Duration(Duration::from_secs(2)));
        let replicas =
            ["api", "cache", "database"].map(|at| change("replicas", at, Value::Integer(3)));
        let candidate = Candidate::from_iter(replicas.into_iter().chain([cure]));

        let cache = Cache::new();
        let answer =
            testbed.answer(&Table::new(&cache, 0, &|_| true).unwrap(), &candidate).unwrap();
        assert!(answer.judgement.loss < 0.1 && !answer.advice.contains("replicas"), "{answer:?}");
    }

    #[test]
    #[ignore = "long"]
    fn every_problem_has_the_same_answer_and_figures_with_and_without_reuse() {
        let reused: Vec<u64> = PROBLEMS.iter().map(compare_with_simulation).collect();
        assert!(
            reused.iter().filter(|count| **count > 0).count() > PROBLEMS.len() / 2,
            "{reused:?}"
        );
    }
}
