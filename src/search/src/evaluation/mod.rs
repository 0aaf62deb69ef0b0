//! Runs configurations and returns what was measured: cached, parallel, deterministic.
//!
//! [`Evaluator::measure`] gives a cell for each configuration and seed: every objective in the
//! order of [`DEFINITIONS`], combined over the scenarios. If a constraint compares with the
//! baseline, the baseline's values on the same seed follow. [`goals::Goals`] turns cells into
//! losses and violations.
//!
//! Results do not depend on the number of threads or on the content of the cache. A trial that
//! fails (a panic, too many events, or too many pending events) is an `Err` in its cell.

pub(crate) mod figures;
pub(crate) mod goals;
pub(crate) mod harm;
mod idle;
pub(crate) mod limits;
pub(crate) mod reading;
pub(crate) mod remote;
pub(crate) mod size;
mod violations;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use cpu_time::ThreadTime;
use hms_evolve::noise::objective::Aggregate;
use hms_inputs::Inputs;
use hms_inputs::cost::check_memory;
use hms_machine::Seed;
use hms_machine::statistics::mean;
use hms_stack::Configuration;
use hms_study::cache::Cache;
use hms_study::objectives::{assumed, loss};
use hms_study::runner::Runner;
use hms_study::trials::{self, Measured, Step};
use hms_trial::{DEFINITIONS, RandomStream, Trial, Unit};
use thiserror::Error;

use idle::{Closer, Cores};
use reading::Reading;
use remote::Workers;
use size::{Batches, Size};

/// A scenario of a campaign.
#[derive(Clone, Debug)]
pub struct NamedScenario {
    /// Name of its file, without the ending.
    pub name: String,
    /// What is run; its stack and seed are placeholders.
    pub inputs: Inputs,
}

/// How results on several scenarios become one.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Combination {
    /// Their mean.
    #[default]
    Mean,
    /// The worst of them, in the direction of the objective.
    Worst,
    /// The mean of the worst share (above 0, up to 1).
    Tail(f64),
}

/// The user wants to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("interrupted")]
pub struct Stopped;

/// Runs configurations on the scenarios of a campaign.
pub struct Evaluator<'a> {
    scenarios: Vec<NamedScenario>,
    combination: Combination,
    cache: &'a Cache,
    runner: Runner,
    /// Counts the cores that the trials of [`Evaluator::read`] use.
    cores: Arc<Cores>,
    /// Ids of the spare trials that the search has not read yet. They count as progress then.
    unread: Mutex<BTreeSet<String>>,
    /// What [`Evaluator::read`] has run on this machine.
    pub(crate) batches: Batches,
    baseline: Option<BaselineRuns>,
    /// By scenario and objective, the unit in which losses count; empty if they count as they are.
    pub(crate) least: Vec<Vec<Option<f64>>>,
    /// Called at every step; it returns false to stop.
    watch: &'a (dyn Fn(Step) -> bool + Sync),
    /// Where [`Evaluator::read`] runs its trials; `None`: on this machine.
    workers: Option<&'a dyn Workers>,
    /// Why the workers have stopped the trials.
    workers_error: Arc<OnceLock<String>>,
}

/// The results of a configuration by seed. If a result is being computed, other threads that need
/// it wait.
type Known = Arc<Mutex<Option<Vec<Option<f64>>>>>;

/// The configuration that others are compared with on the same seeds.
struct BaselineRuns {
    base: Prepared,
    found: Mutex<BTreeMap<Seed, Known>>,
}

/// A configuration that is ready to be run.
pub(crate) struct Prepared {
    /// By scenario.
    inputs: Vec<Inputs>,
}

impl<'a> Evaluator<'a> {
    /// An evaluator on these scenarios (at least one) with this many threads (0: one per core).
    ///
    /// # Errors
    /// If threads cannot be started.
    pub fn new(
        scenarios: Vec<NamedScenario>,
        combination: Combination,
        cache: &'a Cache,
        jobs: usize,
        watch: &'a (dyn Fn(Step) -> bool + Sync),
    ) -> Result<Self, String> {
        assert!(!scenarios.is_empty(), "there is a scenario");
        let runner = Runner::new(jobs).map_err(|error| error.to_string())?;
        Ok(Evaluator {
            scenarios,
            combination,
            cache,
            cores: Arc::new(Cores::new(runner.threads())),
            unread: Mutex::default(),
            batches: Batches::default(),
            runner,
            baseline: None,
            least: Vec::new(),
            watch,
            workers: None,
            workers_error: Arc::default(),
        })
    }

    /// Adds to every cell of [`Evaluator::measure`], after its own values, those of this
    /// configuration on the same seed; nothing if this configuration fails there.
    pub fn with_baseline(mut self, base: &Configuration) -> Self {
        self.baseline = Some(BaselineRuns { base: self.prepare(base), found: Mutex::default() });
        self
    }

    /// The same, with workers for the trials of [`Evaluator::read`].
    pub(crate) fn with_workers(self, workers: Option<&'a dyn Workers>) -> Self {
        Evaluator { workers, ..self }
    }

    /// Why the workers could not run a trial, if that is the cause of a [`Stopped`].
    pub(crate) fn workers_error(&self) -> Option<&str> {
        self.workers_error.get().map(String::as_str)
    }

    /// An evaluator on other scenarios, with the same threads and cache.
    pub(crate) fn on(&self, scenarios: Vec<NamedScenario>) -> Evaluator<'a> {
        Evaluator {
            scenarios,
            combination: self.combination,
            cache: self.cache,
            runner: self.runner.clone(),
            cores: Arc::clone(&self.cores),
            unread: Mutex::default(),
            batches: Batches::default(),
            baseline: None,
            least: Vec::new(),
            watch: self.watch,
            workers: self.workers,
            workers_error: Arc::clone(&self.workers_error),
        }
    }

    /// Losses in these objectives count, on each scenario, as multiples of the least average loss
    /// of these configurations over these seeds.
    ///
    /// # Errors
    /// [`Stopped`].
    pub(crate) fn relative_to(
        mut self,
        configurations: &[Configuration],
        seeds: &[Seed],
        objectives: &[usize],
    ) -> Result<Self, Stopped> {
        let mut least = Vec::with_capacity(self.scenarios.len());
        for (index, scenario) in self.scenarios.iter().enumerate() {
            let cells = self.measure_in(index, configurations, seeds)?;
            let horizon = scenario.inputs.scenario().run.duration.as_secs_f64();
            let of = |(objective, definition): (usize, &hms_trial::Definition)| {
                let lost = |cell: &Measured| {
                    let values = cell.as_ref().ok()?;
                    Some(loss(
                        definition,
                        values[objective].or_else(|| assumed(definition, values, horizon))?,
                    ))
                };
                let means = cells.iter().filter_map(|cells| mean(cells.iter().map(lost)));
                let noticeable = noticeable(definition.unit);
                objectives.contains(&objective).then(|| {
                    means.reduce(f64::min).map_or(noticeable, |least| least.max(noticeable))
                })
            };
            least.push(DEFINITIONS.iter().enumerate().map(of).collect());
        }
        self.least = least;
        Ok(self)
    }

    /// The scenarios.
    pub fn scenarios(&self) -> &[NamedScenario] {
        &self.scenarios
    }

    /// How many threads it has.
    pub fn threads(&self) -> usize {
        self.runner.threads()
    }

    /// What has been measured so far.
    pub fn cache(&self) -> &Cache {
        self.cache
    }

    /// Every configuration under every seed; the outer list is that of the configurations. Values
    /// are combined over the scenarios, one after the other in the order of [`DEFINITIONS`]. If a
    /// scenario does not give a value, the meaning of its absence there ([`goals::missing`]) takes
    /// its place: never to detect a fault is no better than to detect it late. Only values for
    /// which there was no occasion are left out.
    ///
    /// # Errors
    /// [`Stopped`].
    pub fn measure(
        &self,
        configurations: &[Configuration],
        seeds: &[Seed],
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        self.all(configurations, seeds, |prepared, seed| self.cell(prepared, seed))
    }

    /// The same on one scenario, by its place.
    ///
    /// # Errors
    /// [`Stopped`].
    pub fn measure_in(
        &self,
        scenario: usize,
        configurations: &[Configuration],
        seeds: &[Seed],
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        self.all(configurations, seeds, |prepared, seed| self.run(&prepared.inputs[scenario], seed))
    }

    /// One configuration in runs in which one random stream is replaced: its results under each of
    /// these seeds, on all scenarios. These trials neither use the cache nor count in it, because
    /// its keys do not include the replaced stream. The baseline for the comparison
    /// ([`Evaluator::with_baseline`]) runs with all streams unchanged.
    ///
    /// # Errors
    /// [`Stopped`].
    pub fn measure_redrawn(
        &self,
        configuration: &Configuration,
        cells: &[(RandomStream, Seed)],
    ) -> Result<Vec<Measured>, Stopped> {
        let prepared = self.prepare(configuration);
        let cell = |(stream, seed): &(RandomStream, Seed)| {
            let run = |inputs: &Inputs| {
                let trial = Trial { redrawn: Some(*stream), ..inputs.with_seed(*seed).trial() };
                trials::run_trial(&trial, self.watch).ok_or(Stopped)
            };
            let measured = self.combined(&prepared, run)?;
            self.with_base(measured, *seed)
        };
        self.runner.try_map(cells, cell)
    }

    fn all(
        &self,
        configurations: &[Configuration],
        seeds: &[Seed],
        cell: impl Fn(&Prepared, Seed) -> Result<Measured, Stopped> + Sync,
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        let prepared: Vec<Prepared> =
            configurations.iter().map(|configuration| self.prepare(configuration)).collect();
        let pairs: Vec<(&Prepared, Seed)> = prepared
            .iter()
            .flat_map(|prepared| seeds.iter().map(move |seed| (prepared, *seed)))
            .collect();
        let cells = self.runner.try_map(&pairs, |&(prepared, seed)| cell(prepared, seed))?;
        let mut cells = cells.into_iter();
        Ok(configurations.iter().map(|_| cells.by_ref().take(seeds.len()).collect()).collect())
    }

    /// Runs a function for each item on the threads, and returns the results in the order of the
    /// items.
    pub(crate) fn each<T: Sync, R: Send>(
        &self,
        items: &[T],
        run: impl Fn(&T) -> Result<R, Stopped> + Sync,
    ) -> Result<Vec<R>, Stopped> {
        self.runner.try_map(items, run)
    }

    pub(crate) fn prepare(&self, configuration: &Configuration) -> Prepared {
        Prepared {
            inputs: self
                .scenarios
                .iter()
                .map(|scenario| scenario.inputs.with_stack(configuration.clone()))
                .collect(),
        }
    }

    /// One configuration under one seed, on all scenarios.
    pub(crate) fn cell(&self, prepared: &Prepared, seed: Seed) -> Result<Measured, Stopped> {
        let measured = self.combined(prepared, |inputs| self.run(inputs, seed))?;
        self.with_base(measured, seed)
    }

    fn with_base(&self, mut measured: Measured, seed: Seed) -> Result<Measured, Stopped> {
        if let (Some(baseline), Ok(values)) = (&self.baseline, &mut measured) {
            values.extend(self.base(baseline, seed)?);
        }
        Ok(measured)
    }

    fn combined(
        &self,
        prepared: &Prepared,
        run: impl Fn(&Inputs) -> Result<Measured, Stopped>,
    ) -> Result<Measured, Stopped> {
        let found: Result<Vec<Measured>, Stopped> = prepared.inputs.iter().map(run).collect();
        let horizons: Vec<f64> = prepared
            .inputs
            .iter()
            .map(|inputs| inputs.scenario().run.duration.as_secs_f64())
            .collect();
        Ok(combine(found?, &horizons, self.combination, &self.least))
    }

    /// The baseline's result on a seed, computed once.
    fn base(&self, baseline: &BaselineRuns, seed: Seed) -> Result<Vec<Option<f64>>, Stopped> {
        let known = Arc::clone(
            baseline.found.lock().unwrap_or_else(PoisonError::into_inner).entry(seed).or_default(),
        );
        let mut known = known.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(values) = &*known {
            return Ok(values.clone());
        }
        let values = self
            .combined(&baseline.base, |inputs| self.run(inputs, seed))?
            .unwrap_or_else(|_| vec![None; DEFINITIONS.len()]);
        Ok(known.insert(values).clone())
    }

    /// The reading of each trial, or why the trial failed; from the cache if it is there.
    pub(crate) fn read(
        &self,
        runs: &[Inputs],
        size: Size,
    ) -> Result<Vec<Result<Reading, String>>, Stopped> {
        let timed = |inputs: &Inputs| {
            let began = ThreadTime::now();
            Ok((self.read_one(inputs, size)?, began.elapsed().as_secs_f64()))
        };
        let (readings, seconds) = self.each(runs, timed)?.into_iter().unzip();
        self.batches.add(size, seconds);
        Ok(readings)
    }

    fn read_one(&self, inputs: &Inputs, size: Size) -> Result<Result<Reading, String>, Stopped> {
        let measure = || match self.workers {
            Some(workers) => self.measure_on(workers, inputs, size),
            None => {
                // Only after the lookup: a spare trial that this thread waits for needs the core.
                let _core = self.cores.take();
                Reading::measure(inputs, size, self.watch)
            }
        };
        let id = Reading::id(inputs, size);
        let measured = self.cache.get(&id, measure).ok_or(Stopped)?;
        if self.unread.lock().unwrap_or_else(PoisonError::into_inner).remove(&id) {
            (self.watch)(Step::Ended);
        }
        Ok(measured.map(|values| Reading::new(values, inputs.scenario())))
    }

    /// Calls `search`. Meanwhile, cores that its calls of [`Evaluator::read`] leave idle run the
    /// trials that it reads `later`, in their order. Workers run none of them early.
    pub(crate) fn fill_idle_cores<T>(
        &self,
        later: &[(Inputs, Size)],
        search: impl FnOnce() -> T,
    ) -> T {
        // The search itself always has work for one core, and a paused trial keeps its memory.
        let fits = |spare: &usize| {
            let jobs = self.threads() + spare;
            self.workers.is_none()
                && later.first().is_some_and(|(one, _)| check_memory(one, jobs).is_ok())
        };
        let spare = (1..self.threads()).rfind(fits).unwrap_or(0);
        let later = Mutex::new(later.iter());
        let next = || later.lock().unwrap_or_else(PoisonError::into_inner).next();
        let work = || {
            while let Some(&(ref inputs, size)) = next() {
                let id = Reading::id(inputs, size);
                let measure = || {
                    let core = self.cores.wait_for_idle()?;
                    let watch = |_| (self.watch)(Step::Advanced(0)) && core.give_way();
                    let measured = Reading::measure(inputs, size, &watch)?;
                    self.unread.lock().unwrap_or_else(PoisonError::into_inner).insert(id.clone());
                    Some(measured)
                };
                if self.cache.get(&id, measure).is_none() {
                    return;
                }
            }
        };
        std::thread::scope(|scope| {
            let _closer = Closer(&self.cores);
            for _ in 0..spare {
                // A thread that cannot be started is not missed.
                let _ = std::thread::Builder::new().spawn_scoped(scope, work);
            }
            search()
        })
    }

    fn measure_on(&self, workers: &dyn Workers, inputs: &Inputs, size: Size) -> Option<Measured> {
        let go_on = || self.workers_error.get().is_none() && (self.watch)(Step::Advanced(0));
        match remote::measure(workers, inputs, size, &go_on) {
            Ok(measured) => measured.inspect(|_| _ = (self.watch)(Step::Ended)),
            Err(error) => {
                self.workers_error.get_or_init(|| error);
                None
            }
        }
    }

    /// One trial, from the cache if it is there.
    pub(crate) fn run(&self, inputs: &Inputs, seed: Seed) -> Result<Measured, Stopped> {
        Ok(self
            .read_one(&inputs.with_seed(seed), Size::Whole)?
            .map(|reading| reading.objectives().to_vec()))
    }
}

/// Lower limit for the unit in which losses count as multiples. With a smaller unit, negligible
/// losses would look large.
pub(crate) fn noticeable(unit: Unit) -> f64 {
    match unit {
        // One request in a thousand.
        Unit::Ratio => 1e-3,
        Unit::Seconds => 0.1,
        Unit::Count
        | Unit::PerSecond
        | Unit::PerNodeHour
        | Unit::PerNodeSecond
        | Unit::BytesPerNodeSecond
        | Unit::PerCall
        | Unit::ReplicaSeconds => 1.0,
    }
}

/// Combines the results of several scenarios, which last this many seconds, into one; the first
/// failure is the failure of the whole. Losses count as multiples of `least`, by scenario and
/// objective, if it is given there.
pub(crate) fn combine(
    found: Vec<Measured>,
    horizons: &[f64],
    combination: Combination,
    least: &[Vec<Option<f64>>],
) -> Measured {
    let mut rows = Vec::with_capacity(found.len());
    for measured in found {
        rows.push(measured?);
    }
    if let [only] = rows.as_slice() {
        return Ok(only.clone());
    }
    let value = |(place, definition): (usize, &hms_trial::Definition)| {
        let sign = if definition.maximise { -1.0 } else { 1.0 };
        let of = |(scenario, (row, horizon)): (usize, (&Vec<Option<f64>>, &f64))| {
            let value = row[place].or_else(|| assumed(definition, row, *horizon))?;
            Some(match least.get(scenario).and_then(|least| least[place]) {
                // A loss is its own inverse.
                Some(least) => loss(definition, loss(definition, value) / least),
                None => value,
            })
        };
        let values: Vec<f64> = rows
            .iter()
            .zip(horizons)
            .enumerate()
            .filter_map(of)
            .map(|value| sign * value)
            .collect();
        let aggregate = match combination {
            Combination::Mean => Aggregate::Mean,
            Combination::Worst => Aggregate::Worst,
            Combination::Tail(share) => Aggregate::TailMean(share),
        };
        (!values.is_empty()).then(|| sign * aggregate.of(&values))
    };
    Ok(DEFINITIONS.iter().enumerate().map(value).collect())
}

#[cfg(test)]
mod tests {
    use hms_study::objectives::place;

    use super::*;
    use crate::evaluation::goals::{Goals, Target};

    /// A run with incidents that were detected after this many seconds, or never.
    fn run(incidents: f64, detection: Option<f64>) -> Measured {
        let mut row = vec![None; DEFINITIONS.len()];
        row[place("incidents").unwrap()] = Some(incidents);
        row[place("detection_p99").unwrap()] = detection;
        Ok(row)
    }

    #[test]
    fn never_to_detect_in_one_of_two_scenarios_is_worse_than_to_detect_late() {
        let detection = place("detection_p99").unwrap();
        let goals = Goals {
            targets: vec![Target::single(detection)],
            constraints: Vec::new(),
            horizon: 100.0,
        };
        let loss = |second: Measured, combination| {
            let whole =
                combine(vec![run(3.0, Some(1.0)), second], &[100.0, 30.0], combination, &[]);
            goals.losses(&whole).unwrap()[0].unwrap()
        };
        for (combination, never, late) in [
            (Combination::Mean, 15.5, 10.5),
            (Combination::Worst, 30.0, 20.0),
            (Combination::Tail(0.5), 30.0, 20.0),
        ] {
            assert_eq!(loss(run(2.0, None), combination), never, "{combination:?}");
            assert_eq!(loss(run(2.0, Some(20.0)), combination), late, "{combination:?}");
        }
        assert_eq!(
            loss(run(0.0, None), Combination::Mean),
            1.0,
            "nothing called for detection in the second"
        );
    }

    #[test]
    fn the_worst_of_scenarios_is_found_by_what_others_lose_there() {
        let detection = place("detection_p99").unwrap();
        let least = [10.0, 0.5].map(|least| {
            let mut row = vec![None; DEFINITIONS.len()];
            row[detection] = Some(least);
            row
        });
        let found = [run(3.0, Some(20.0)), run(1.0, Some(2.0))];
        let of = |combination, least: &[Vec<Option<f64>>]| {
            combine(found.to_vec(), &[100.0, 100.0], combination, least).unwrap()[detection]
                .unwrap()
        };
        assert_eq!((of(Combination::Worst, &[]), of(Combination::Worst, &least)), (20.0, 4.0));
        assert_eq!(of(Combination::Mean, &least), 3.0);
    }
}
