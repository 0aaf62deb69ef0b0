//! The genes and trials of a search for other optimizers, so that a benchmark can compare them with
//! ours (`experiments/tuning`).

use std::cell::RefCell;
use std::collections::BTreeMap;

use hms_evolve::noise::seeds::SeedPlan;
use hms_machine::Seed;
use hms_study::cache::Cache;
use hms_study::outcomes::Table;

use crate::goals::figures::Figures;
use crate::goals::objective::Objective;
use crate::plan::SearchPlan;
use crate::plan::conditions::Condition;
use crate::plan::method::Stage;
use crate::plan::seeds::Sample;
use crate::rating::rate;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};
use crate::stages::{Run, Surroundings, front};

/// Fresh seeds of the scenario, and of each other condition, on which a result is judged.
const JUDGING_SEEDS: (u64, usize) = (24, 2);
const NEVER_STOPPED: &str = "nothing stops the trials";

/// For each changed gene, by its position in [`SearchPlan::genes`], the position of its value.
pub type Genome = BTreeMap<usize, usize>;

/// Runs the trials of one problem on one thread.
pub struct Testbed<'a> {
    plan: &'a SearchPlan,
    trials: Trials<'a>,
    scoring: Scoring,
}

fn new_trials<'a>(plan: &'a SearchPlan, table: &'a Table<'a>) -> Trials<'a> {
    let mut trials = Trials::new(plan, table);
    if plan.objectives().is_empty() {
        trials.set_objectives(vec![Objective::error_rate()]);
    }
    trials
}

impl Testbed<'_> {
    /// Calls `work` with a testbed. The objective is the error rate unless the problem names any.
    ///
    /// # Errors
    /// If the baseline fails, or no thread can be started.
    pub fn with<T>(plan: &SearchPlan, work: impl FnOnce(Testbed<'_>) -> T) -> Result<T, String> {
        let cache = Cache::new();
        let table = Table::new(&cache, 1, &|_| true).map_err(|error| error.to_string())?;
        let mut trials = new_trials(plan, &table);
        let seeds = plan.seeds.of_members();
        let batch = (Condition::Scenario, seeds);
        trials.run(&[], &[batch]).expect(NEVER_STOPPED);
        let scoring = Scoring::new(trials.criteria().clone(), trials.mean(BASELINE, batch)?);
        Ok(work(Testbed { plan, trials, scoring }))
    }

    /// What another optimizer minimizes, on the search seed with this number: 1 less our score in
    /// each objective, without a price for changes. `None` if the candidate is not valid or its
    /// trial fails.
    pub fn losses(&mut self, genome: &Genome, seed: u64) -> Option<Vec<f64>> {
        if !self.plan.space.is_valid(genome) {
            return None;
        }
        let seeds = [SeedPlan::new(self.plan.seed).search.get(seed)];
        let batch = (Condition::Scenario, &seeds[..]);
        self.trials.run(std::slice::from_ref(genome), &[batch]).expect(NEVER_STOPPED);
        let figures = self.trials.mean(genome, batch).ok()?;
        let loss = |at| 1.0 - self.scoring.only(at).score(&self.scoring.unit, &figures, 0.0);
        Some((0..self.scoring.weights.len()).map(loss).collect())
    }

    /// Our search, as the best candidate or the front after each generation, with the trials so far.
    /// These include the trials of the baseline and of the other conditions.
    pub fn search(&mut self) -> Vec<(u64, Vec<Genome>)> {
        let best = RefCell::new(Vec::new());
        let record = |run: &Run<'_>| {
            let genomes = match run.plan.objectives() {
                _ if run.search.generation() == 0 => vec![Genome::new()],
                [] | [_] => vec![run.search.population[0].changes.clone()],
                _ => front::of_search(&run.trials, &run.search),
            };
            let trials = if run.search.generation() == 0 { 0 } else { run.trials.count() };
            best.borrow_mut().push((trials, genomes));
            Ok(())
        };
        let run =
            Run::begin(new_trials(self.plan, self.trials.table), 0, Surroundings::quiet(&record));
        run.and_then(|mut run| run.perform(&[Stage::Evolve])).expect(NEVER_STOPPED);
        best.into_inner()
    }

    /// The mean figures and losses of a candidate on seeds that no optimizer has seen, and whether
    /// it keeps the constraints there.
    ///
    /// # Errors
    /// Why a trial has failed.
    pub fn judge(&mut self, genome: &Genome) -> Result<(Figures, Vec<f64>, bool), String> {
        let seed = |index| self.plan.seed.derive("evolve/benchmark", index);
        let seeds: Vec<Seed> = (0..JUDGING_SEEDS.0).map(seed).collect();
        let sample = Sample::new(&seeds, &seeds[..JUDGING_SEEDS.1]);
        let rated = rate(&mut self.trials, &self.scoring, std::slice::from_ref(genome), sample);
        let is_feasible = rated.expect(NEVER_STOPPED)[0].is_feasible();
        let figures = self.trials.mean(genome, (Condition::Scenario, &seeds))?;
        let losses = figures.all_losses();
        Ok((figures, losses, is_feasible))
    }
}
