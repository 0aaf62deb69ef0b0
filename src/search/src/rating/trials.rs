//! Runs candidates in the scenario, in the other conditions and under other faults, and remembers
//! their readings.
//!
//! **Contract.** [`Trials::count`] counts each candidate, variant and seed once, whether the trial ran
//! or came from the cache on disk. So an interrupted search repeats its decisions from the cache,
//! and ends with the same result.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hms_evolve::run::Evaluation;
use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_study::outcomes::{
    Allowance, Cases, Figure, Occasion, Paired, Reading, Size, Stopped, Table, Weights,
};
use hms_study::trials::Measured;

use super::hazard::Hazard;
use super::recovery;
use crate::genes::space::Changes;
use crate::goals::figures::Figures;
use crate::goals::limits::Constraint;
use crate::goals::objective::Objective;
use crate::plan::SearchPlan;
use crate::plan::conditions::Condition;
use crate::plan::criteria::Criteria;
use crate::rating::fate::{BrokenLimit, Fate};
use crate::stress::faults::{Faults, LEVELS};

/// The baseline as a candidate.
pub(crate) const BASELINE: &Changes = &Changes::new();

/// The variant of the scenario in which a trial runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Variant {
    Condition(Condition),
    /// These faults in place of the scenario's own.
    Faults(Faults),
}

impl Variant {
    fn occasion(&self) -> Occasion {
        match self {
            Variant::Condition(condition) => condition.occasion(),
            Variant::Faults(_) => Occasion::Fault,
        }
    }
}

impl From<Condition> for Variant {
    fn from(condition: Condition) -> Variant {
        Variant::Condition(condition)
    }
}

impl From<&Faults> for Variant {
    fn from(faults: &Faults) -> Variant {
        Variant::Faults(faults.clone())
    }
}

/// A candidate in a variant at a size.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    changes: Changes,
    variant: Variant,
    size: Size,
}

/// The results of the trials of one seed.
#[derive(Clone)]
struct Observed {
    /// One for each scenario. Only a campaign has several.
    readings: Vec<Reading>,
    /// All of them combined.
    figures: Figures,
}

type Known = BTreeMap<Key, BTreeMap<Seed, TrialResult>>;

/// One trial of a candidate.
pub(crate) struct Ran<'t> {
    /// See [`Reading::id`].
    pub(crate) id: &'t str,
    pub(crate) phase: usize,
    pub(crate) changes: &'t Changes,
    pub(crate) variant: &'t Variant,
    pub(crate) size: Size,
    pub(crate) seed: Seed,
    /// The position of its scenario.
    pub(crate) scenario: usize,
    /// Its reading, with the figures of its seed over all scenarios; or why a trial of that seed failed.
    pub(crate) outcome: Result<(&'t Reading, &'t Figures), &'t str>,
}

/// The results of a seed, or why one of its trials failed.
type TrialResult = Result<Observed, String>;

fn with_figures(criteria: &Criteria, readings: Result<Vec<Reading>, String>) -> TrialResult {
    let readings = readings?;
    let figures = criteria.figures(&readings)?;
    Ok(Observed { readings, figures })
}

/// A single trial in which a candidate does harm and the baseline does not.
pub(crate) struct HarmedTrial {
    size: Size,
    pub(crate) variant: Variant,
    pub(crate) seed: Seed,
}

/// A seed that a candidate has yet to run.
struct Pending<'a> {
    key: &'a Key,
    scenarios: &'a [Inputs],
    seed: Seed,
    /// See [`Trials::cost`].
    cost: f64,
}

/// The hazards that the gate has found, each with the excess of the candidates that have met it.
pub(crate) type Hazards = Vec<(Hazard, BTreeMap<Changes, f64>)>;

/// The trials of a search.
pub(crate) struct Trials<'a> {
    pub(crate) plan: &'a SearchPlan,
    pub(crate) table: &'a Table<'a>,
    /// The phase of a campaign whose scenarios are run.
    pub(crate) phase: usize,
    /// The size at which trials are run and looked up.
    pub(super) size: Size,
    /// The baseline's inputs in each variant, or why the scenario cannot have its faults.
    variants: BTreeMap<Variant, Result<Vec<Inputs>, String>>,
    known: Known,
    /// The results of earlier phases, with their numbers.
    earlier: Vec<(usize, Known)>,
    /// By phase and key, the ids of each seed's trials, in the order of the scenarios.
    ids: BTreeMap<(usize, Key), BTreeMap<Seed, Vec<String>>>,
    /// Those of the held-out seeds, once a verdict has drawn them.
    pub(crate) weights: Weights,
    hazards: Hazards,
    criteria: Criteria,
    count: u64,
}

impl<'a> Trials<'a> {
    pub(crate) fn new(plan: &'a SearchPlan, table: &'a Table<'a>) -> Self {
        Trials {
            plan,
            table,
            phase: 0,
            size: plan.size,
            variants: BTreeMap::new(),
            known: BTreeMap::new(),
            earlier: Vec::new(),
            ids: BTreeMap::new(),
            weights: Weights::new(),
            hazards: Vec::new(),
            criteria: plan.criteria.clone(),
            count: 0,
        }
    }

    /// Those in the scenarios of a phase.
    pub(crate) fn in_phase(
        plan: &'a SearchPlan,
        table: &'a Table<'a>,
        phase: usize,
    ) -> Result<Self, Stopped> {
        let mut trials = Trials::new(plan, table);
        trials.enter(phase).map(|()| trials)
    }

    /// New ones with the same objectives, in a phase and at the size of the verdict.
    pub(crate) fn for_verdict_in(&self, phase: usize) -> Result<Self, Stopped> {
        let mut trials = Trials::in_phase(self.plan, self.table, phase)?;
        trials.criteria.objectives.clone_from(&self.criteria.objectives);
        Ok(Trials { size: self.plan.size.with_all_services(), ..trials })
    }

    /// Goes on with the hazards of another part of the search. Returns its own.
    pub(crate) fn replace_hazards(&mut self, hazards: Hazards) -> Hazards {
        std::mem::replace(&mut self.hazards, hazards)
    }

    /// Switches to the scenarios of a phase, and puts the results of earlier phases aside.
    pub(crate) fn enter(&mut self, phase: usize) -> Result<(), Stopped> {
        self.earlier.push((self.phase, std::mem::take(&mut self.known)));
        self.phase = phase;
        self.variants.clear();
        self.criteria.units = self.units()?;
        Ok(())
    }

    /// Does some work at another size.
    pub(crate) fn at<T>(&mut self, size: Size, work: impl FnOnce(&mut Self) -> T) -> T {
        let before = std::mem::replace(&mut self.size, size);
        let result = work(self);
        self.size = before;
        result
    }

    /// Does some work that the search can do without; `None` if the budget has no room for it.
    pub(crate) fn if_there_is_room<T>(
        &mut self,
        work: impl FnOnce(&mut Self) -> Result<T, Stopped>,
    ) -> Result<Option<T>, Stopped> {
        let table = self.table;
        table.within(Allowance::default(), || work(self))
    }

    fn key(&self, changes: &Changes, variant: impl Into<Variant>) -> Key {
        Key { changes: changes.clone(), variant: variant.into(), size: self.size }
    }

    /// Counts the trials of stacks that are no candidates.
    pub(crate) fn count_others(&mut self, trials: usize) {
        self.count += trials as u64;
    }

    /// The mean of a figure for each of two inputs that are no candidates; `None` if a trial fails. The
    /// table of trials names them by their `condition`.
    pub(crate) fn compare_others(
        &mut self,
        condition: &str,
        sides: &[Inputs; 2],
        seeds: &[Seed],
        figure: fn(&Reading) -> f64,
    ) -> Result<Option<[f64; 2]>, Stopped> {
        let readings = self.table.rows_in(condition, sides, seeds, self.size)?.concat();
        self.count_others(readings.len());
        let Ok(readings) = readings.into_iter().collect::<Result<Vec<_>, _>>() else {
            return Ok(None);
        };
        let mean = |side: &[Reading]| side.iter().map(figure).sum::<f64>() / seeds.len() as f64;
        let (first, second) = readings.split_at(seeds.len());
        Ok(Some([mean(first), mean(second)]))
    }

    /// The trials so far in which a candidate does harm in a figure, those of the largest size first.
    pub(crate) fn harmed(&self, changes: &Changes, figure: Figure) -> Vec<HarmedTrial> {
        let mut found = Vec::new();
        for (key, results) in self.known.iter().filter(|(key, _)| key.changes == *changes) {
            let baseline = &self.known[&Key { changes: BASELINE.clone(), ..key.clone() }];
            for (&seed, result) in results {
                if let Some(Ok(before)) = baseline.get(&seed)
                    && let Ok(after) = result
                    && after.readings[0].impact.harm_unlike(&before.readings[0].impact)
                        == Some(figure)
                {
                    found.push(HarmedTrial { size: key.size, variant: key.variant.clone(), seed });
                }
            }
        }
        found.shared_sort_by_key(|trial| trial.size);
        found
    }

    /// The trials of the present size in which a candidate collapses and the baseline does not.
    pub(crate) fn collapses(&self, changes: &Changes) -> Vec<(Variant, Seed)> {
        let all = self.harmed(changes, Figure::Collapse).into_iter();
        all.filter(|trial| trial.size == self.size)
            .map(|trial| (trial.variant, trial.seed))
            .collect()
    }

    /// A candidate against the baseline in the first scenario of a variant, on seeds that both have run.
    pub(crate) fn paired(
        &self,
        changes: &Changes,
        (variant, seeds): (impl Into<Variant>, &[Seed]),
    ) -> Paired {
        let variant = variant.into();
        let baseline = &self.known[&self.key(BASELINE, variant.clone())];
        let candidate = &self.known[&self.key(changes, variant.clone())];
        let impact = |result: &TrialResult| {
            result.as_ref().ok().map(|observed| Arc::clone(&observed.readings[0].impact))
        };
        let pairs = seeds.iter().map(|seed| (impact(&baseline[seed]), impact(&candidate[seed])));
        Paired::of_trials(variant.occasion(), pairs)
    }

    /// Some seeds of a variant, in its first scenario; `None` if that is not valid.
    pub(crate) fn cases(
        &mut self,
        variant: &Variant,
        seeds: Vec<Seed>,
        size: Size,
    ) -> Option<Cases> {
        self.prepare_variants([variant].into_iter());
        let baseline = self.variants[variant].as_ref().ok()?[0].clone();
        let episode = seeds.first().and_then(|seed| baseline.scenario().episode(*seed));
        let condition = match (variant, episode) {
            (Variant::Faults(faults), _) => format!("when {}", self.plan.faults.clause(faults)),
            (Variant::Condition(_), Some(episode)) => format!("when {}", episode.text),
            (Variant::Condition(condition), None) => condition.phrase().to_owned(),
        };
        let occasion = variant.occasion();
        Some(Cases { baseline, seeds, weights: Weights::new(), size, occasion, condition })
    }

    /// Adds the cases in which the gate has `rejected` a candidate.
    pub(crate) fn add_hazard(&mut self, hazard: Hazard, rejected: &Changes) {
        let is_same = |(known, _): &(Hazard, _)| match (known, &hazard) {
            (Hazard::AnyLength(known), Hazard::AnyLength(new)) => known == new,
            _ => false,
        };

        if !self.hazards.iter().any(is_same) {
            // The rejected candidate is known to fail here, so it need not run these cases again.
            self.hazards.push((hazard, BTreeMap::from([(rejected.clone(), 1.0)])));
        }
    }

    /// The number of hazards.
    pub(crate) fn hazards(&self) -> usize {
        self.hazards.len()
    }

    pub(crate) fn hazard(&self, position: usize) -> &Hazard {
        &self.hazards[position].0
    }

    /// How and where a candidate has failed in the first hazard that has stopped it.
    pub(crate) fn failed_hazard(&self, changes: &Changes) -> Option<(Fate, String)> {
        let has_failed = |known: &BTreeMap<Changes, f64>| known.get(changes) > Some(&0.0);
        let (hazard, _) = self.hazards.iter().find(|(_, known)| has_failed(known))?;
        Some(match hazard {
            Hazard::Setback(cases) => (Fate::Harmful, cases.condition().to_owned()),
            Hazard::AnyLength(stall) => {
                let longest = self.plan.faults.clause(&stall.faults(LEVELS));
                (Fate::Harmful, format!("when {longest} or less"))
            }
            Hazard::Limits(condition, _) => (Fate::OverLimit, condition.phrase().to_owned()),
        })
    }

    /// Whether a candidate has collapsed, or has failed in a hazard for more than a limit.
    pub(crate) fn does_harm(&self, changes: &Changes) -> bool {
        self.failed_hazard(changes).is_some_and(|(fate, _)| fate == Fate::Harmful)
            || !self.collapses(changes).is_empty()
    }

    /// The first limit that a candidate exceeds on all seeds of a condition that it has run.
    pub(crate) fn broken_limit(&self, changes: &Changes) -> Option<BrokenLimit> {
        self.plan.method.ranked_in.iter().find_map(|&condition| {
            let of_baseline = self.known.get(&self.key(BASELINE, condition))?;
            let own = self.known.get(&self.key(changes, condition))?.keys().copied();
            let seeds: Vec<Seed> = own.filter(|seed| of_baseline.contains_key(seed)).collect();
            let [before, after] =
                [BASELINE, changes].map(|side| self.mean(side, (condition, &seeds)));
            let (before, after) = before.ok().zip(after.ok()).filter(|_| !seeds.is_empty())?;
            if self.known_violation(changes, (condition, &seeds)) == 0.0 {
                return None;
            }

            let judged = self.criteria.beyond_chance(&before, &after);
            let is_exceeded =
                |limit: &Constraint| self.criteria.excess(*limit, &before, &judged) > 0.0;
            let limit = self.criteria.binding().find(is_exceeded)?;
            Some(BrokenLimit {
                limit,
                condition,
                baseline: limit.of(&before),
                changed: limit.of(&after),
            })
        })
    }

    /// Why a trial of a candidate has failed in a case of a condition in which the baseline's has not.
    pub(crate) fn error_of(&self, changes: &Changes) -> Option<&str> {
        Condition::ALL.into_iter().find_map(|condition| {
            let own = self.known.get(&self.key(changes, condition))?;
            own.iter().find_map(|(seed, result)| {
                let error = result.as_ref().err()?;
                let of_baseline = self.known.get(&self.key(BASELINE, condition))?.get(seed);
                of_baseline.is_none_or(Result::is_ok).then_some(error.as_str())
            })
        })
    }

    /// By how much a candidate fails in the hazard at a position; 0 if it passes.
    pub(crate) fn excess_in_hazard(
        &mut self,
        changes: &Changes,
        position: usize,
    ) -> Result<f64, Stopped> {
        let (hazard, known) = &self.hazards[position];
        if changes.is_empty() || known.contains_key(changes) {
            return Ok(known.get(changes).copied().unwrap_or(0.0));
        }

        let excess = match hazard {
            Hazard::Setback(cases) => {
                let (excess, trials) = cases.excess(self.table, &self.plan.space.apply(changes))?;
                self.count += trials as u64;
                excess
            }
            Hazard::AnyLength(stall) => stall.clone().excess(self, changes)?,
            Hazard::Limits(condition, seeds) => {
                self.unconfirmed_violation(changes, (*condition, &seeds.clone()))?
            }
        };

        self.hazards[position].1.insert(changes.clone(), excess);
        Ok(excess)
    }

    /// Sets the objectives, which may depend on the first trials of the baseline.
    pub(crate) fn set_objectives(&mut self, objectives: Vec<Objective>) {
        self.criteria.objectives = objectives;
        for result in self.known.values_mut().flat_map(BTreeMap::values_mut) {
            let readings = result.clone().map(|observed| observed.readings);
            *result = with_figures(&self.criteria, readings);
        }
    }

    pub(crate) fn criteria(&self) -> &Criteria {
        &self.criteria
    }

    /// Whether a candidate and the baseline have run all seeds of a batch.
    pub(super) fn has_run(&self, changes: &Changes, batch: (Condition, &[Seed])) -> bool {
        let (condition, seeds) = batch;
        [BASELINE, changes].into_iter().all(|side| {
            let known = self.known.get(&self.key(side, condition));
            known.is_some_and(|known| seeds.iter().all(|seed| known.contains_key(seed)))
        })
    }

    /// Those of the seeds on which a candidate has run the scenario.
    pub(crate) fn seeds_run(&self, changes: &Changes, seeds: &[Seed]) -> Vec<Seed> {
        let known = self.known.get(&self.key(changes, Condition::Scenario));
        let has_run = |seed: &Seed| known.is_some_and(|known| known.contains_key(seed));
        seeds.iter().copied().filter(has_run).collect()
    }

    /// The times of a candidate's faults on seeds of the scenario that it has run.
    pub(crate) fn faults(&self, changes: &Changes, seeds: &[Seed]) -> recovery::Faults {
        let known = &self.known[&self.key(changes, Condition::Scenario)];
        let scenarios =
            self.variants.get(&Condition::Scenario.into()).and_then(|all| all.as_ref().ok());
        let mut faults = recovery::Faults(Vec::new());
        for seed in seeds {
            let Ok(observed) = &known[seed] else { continue };
            for (scenario, reading) in observed.readings.iter().enumerate() {
                let inputs = scenarios.and_then(|all| all.get(scenario));
                let names = inputs.map(|inputs| inputs.with_seed(*seed).trial().judged_faults());
                faults.add(
                    (scenario == 0).then_some(*seed),
                    &names.unwrap_or_default(),
                    reading.restorations(),
                );
            }
        }
        faults
    }

    /// Every trial of a candidate so far.
    pub(crate) fn all(&self) -> Vec<Ran<'_>> {
        let earlier = self.earlier.iter().map(|(phase, known)| (*phase, known));
        let mut all = Vec::new();
        for (phase, known) in earlier.chain([(self.phase, &self.known)]) {
            for (key, by_seed) in known {
                let Key { changes, variant, size } = key;
                for (&seed, ids) in self.ids.get(&(phase, key.clone())).into_iter().flatten() {
                    // A phase that was entered twice has its seeds in two parts.
                    let Some(result) = by_seed.get(&seed) else { continue };
                    for (scenario, id) in ids.iter().enumerate() {
                        let outcome = match result {
                            Ok(Observed { readings, figures }) => {
                                Ok((&readings[scenario], figures))
                            }
                            Err(why) => Err(why.as_str()),
                        };
                        all.push(Ran {
                            id,
                            phase,
                            changes,
                            variant,
                            size: *size,
                            seed,
                            scenario,
                            outcome,
                        });
                    }
                }
            }
        }
        all
    }

    /// Trials so far.
    pub(crate) fn count(&self) -> u64 {
        self.count
    }

    /// Runs the candidates on some batches of seeds. The baseline runs them too, so that every
    /// trial has its pair.
    pub(crate) fn run<C: Clone + Into<Variant>>(
        &mut self,
        candidates: &[Changes],
        batches: &[(C, &[Seed])],
    ) -> Result<(), Stopped> {
        let runs = candidates.iter().chain([BASELINE]).flat_map(|changes| {
            batches.iter().map(move |(variant, seeds)| (changes, variant.clone().into(), *seeds))
        });
        self.run_each(runs)
    }

    /// Runs each candidate on seeds of its own. Trials whose results are known are skipped.
    pub(crate) fn run_each<'r>(
        &mut self,
        runs: impl Iterator<Item = (&'r Changes, Variant, &'r [Seed])>,
    ) -> Result<(), Stopped> {
        let mut missing: BTreeMap<Key, BTreeSet<Seed>> = BTreeMap::new();
        for (changes, variant, seeds) in runs {
            let key = self.key(changes, variant);
            let known = self.known.entry(key.clone()).or_default();
            for seed in seeds.iter().filter(|seed| !known.contains_key(seed)) {
                missing.entry(key.clone()).or_default().insert(*seed);
            }
        }

        let keys: Vec<&Key> = missing.keys().collect();
        self.prepare_variants(keys.iter().map(|key| &key.variant));
        let inputs = self.inputs_of(&keys);

        let mut pending = Vec::new();
        for ((key, seeds), inputs) in missing.iter().zip(&inputs) {
            for &seed in seeds {
                match inputs {
                    Ok(scenarios) => {
                        pending.push(Pending { key, scenarios, seed, cost: self.cost(key, seed) });
                    }
                    Err(why) => self.store(key, seed, Err(why.clone())),
                }
            }
        }
        self.run_pending(pending)
    }

    /// For each key, the scenarios of its variant with the stack of its candidate.
    fn inputs_of(&self, keys: &[&Key]) -> Vec<Result<Vec<Inputs>, String>> {
        let variants = &self.variants;
        let space = &self.plan.space;
        self.table.runner().map(keys, |key| {
            let scenarios = variants[&key.variant].as_ref().map_err(Clone::clone)?;
            Ok(scenarios
                .iter()
                .map(|inputs| inputs.with_stack(space.apply(&key.changes)))
                .collect())
        })
    }

    /// Runs trials in one batch, and stores their results.
    fn run_pending(&mut self, mut pending: Vec<Pending<'_>>) -> Result<(), Stopped> {
        // The longest come first: the other threads would wait for a long trial that begins last.
        pending.shared_sort_by(|first, second| second.cost.total_cmp(&first.cost));
        let mut seeded = Vec::new();
        for run in &pending {
            seeded.extend(run.scenarios.iter().map(|inputs| inputs.with_seed(run.seed)));
        }

        let mut readings = self.table.read(&seeded, self.size)?;
        self.count += readings.len() as u64;
        let mut ids = seeded
            .iter()
            .map(|inputs| Reading::id(inputs, self.size))
            .collect::<Vec<_>>()
            .into_iter();
        for run in pending {
            let own = ids.by_ref().take(run.scenarios.len()).collect();
            self.ids.entry((self.phase, run.key.clone())).or_default().insert(run.seed, own);
            self.store(run.key, run.seed, readings.drain(..run.scenarios.len()).collect());
        }
        Ok(())
    }

    fn store(&mut self, key: &Key, seed: Seed, readings: Result<Vec<Reading>, String>) {
        self.known
            .entry(key.clone())
            .or_default()
            .insert(seed, with_figures(&self.criteria, readings));
    }

    /// Makes the baseline's inputs for those of the variants that are new.
    fn prepare_variants<'c>(&mut self, variants: impl Iterator<Item = &'c Variant>) {
        let new: BTreeSet<&Variant> =
            variants.filter(|variant| !self.variants.contains_key(variant)).collect();
        let new: Vec<&Variant> = new.into_iter().collect();

        let inputs = self.table.runner().map(&new, |variant| match variant {
            Variant::Condition(condition) => {
                Ok(self.plan.conditions[self.phase][condition].clone())
            }
            Variant::Faults(faults) => match self.plan.faults.inputs(faults, 1.0) {
                Ok(inputs) => Ok(vec![inputs]),
                Err(why) => Err(why.to_string()),
            },
        });
        self.variants.extend(new.into_iter().cloned().zip(inputs));
    }

    /// A guess at how long a trial takes, for comparisons only. Failures cause retries, so it grows
    /// with the candidate's error rate so far and with the baseline's on this seed. What is not
    /// known counts as the worst.
    fn cost(&self, key: &Key, seed: Seed) -> f64 {
        let readings = self.readings(&key.changes, Condition::Scenario);
        let of_candidate = readings.iter().map(|reading| reading.error_rate()).reduce(f64::max);
        let baseline = self.observed(BASELINE, key.variant.clone(), seed);
        let of_baseline = baseline.map(|observed| observed.figures.error_rate);
        (of_candidate.unwrap_or(1.0) + 0.01) * (of_baseline.unwrap_or(1.0) + 0.01)
    }

    /// `None` if the candidate has not run this seed, or has failed on it.
    fn observed(
        &self,
        changes: &Changes,
        variant: impl Into<Variant>,
        seed: Seed,
    ) -> Option<&Observed> {
        let by_seed = self.known.get(&self.key(changes, variant))?;
        by_seed.get(&seed)?.as_ref().ok()
    }

    /// The figures of a candidate on seeds of a variant that it has run, or why one of the trials
    /// failed.
    pub(crate) fn figures(
        &self,
        changes: &Changes,
        (variant, seeds): (impl Into<Variant>, &[Seed]),
    ) -> Result<Vec<Figures>, String> {
        let key = self.key(changes, variant);
        let known = &self.known[&key];
        let has_episodes = key.variant == Condition::Scenario.into();
        let figures = |seed: &Seed| {
            let observed = known[seed].as_ref().map_err(Clone::clone)?;
            let weight = self.weights.get(seed).copied().filter(|_| has_episodes);
            Ok(Figures { weight, ..observed.figures.clone() })
        };
        seeds.iter().map(figures).collect()
    }

    /// The mean of [`Trials::figures`].
    pub(crate) fn mean(
        &self,
        changes: &Changes,
        batch: (impl Into<Variant>, &[Seed]),
    ) -> Result<Figures, String> {
        self.figures(changes, batch).map(|figures| self.criteria.over(&figures))
    }

    /// A candidate judged by the goals. It is empty if nothing will read it, or if the candidate has
    /// not run all of these seeds.
    pub(crate) fn evaluation(&self, changes: &Changes, seeds: &[Seed]) -> Evaluation {
        if !self.plan.is_studied() || self.seeds_run(changes, seeds).len() < seeds.len() {
            return Evaluation::default();
        }
        self.criteria.goals().evaluate(&self.measurements(changes, seeds))
    }

    /// See [`Figures::beside`]. A trial that has failed gives the only measurement.
    pub(crate) fn measurements(&self, changes: &Changes, seeds: &[Seed]) -> Vec<Measured> {
        match [changes, BASELINE].map(|side| self.mean(side, (Condition::Scenario, seeds))) {
            [Ok(candidate), Ok(baseline)] => candidate.beside(&baseline),
            [Err(why), _] | [_, Err(why)] => vec![Err(why)],
        }
    }

    /// A candidate's reading on a seed of the first scenario.
    pub(crate) fn reading(&self, changes: &Changes, seed: Seed) -> Option<&Reading> {
        self.observed(changes, Condition::Scenario, seed)?.readings.first()
    }

    /// A candidate's readings in the first scenario of a variant, on all seeds that gave one.
    pub(crate) fn readings(&self, changes: &Changes, variant: impl Into<Variant>) -> Vec<&Reading> {
        let known = self.known.get(&self.key(changes, variant));
        known
            .into_iter()
            .flat_map(|by_seed| by_seed.values().flatten())
            .map(|observed| &observed.readings[0])
            .collect()
    }

    /// The number of seeds on which a candidate has run the scenario, and its mean figures on those
    /// that did not fail.
    pub(crate) fn overall(&self, changes: &Changes) -> (u64, Option<Figures>) {
        let Some(known) = self.known.get(&self.key(changes, Condition::Scenario)) else {
            return (0, None);
        };
        let figures: Vec<_> =
            known.values().flatten().map(|observed| observed.figures.clone()).collect();
        (known.len() as u64, (!figures.is_empty()).then(|| self.criteria.over(&figures)))
    }
}
