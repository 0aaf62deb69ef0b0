//! Runs trials in parallel, here or on workers, and none of them twice.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Instant;

use cpu_time::ThreadTime;
use hms_inputs::Inputs;
use hms_inputs::cost::check_memory;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use thiserror::Error;

use super::idle::{Closer, Cores};
use super::reading::{Reading, Simulated};
use super::remote::{self, Workers};
use super::reuse::Sources;
use super::size::Size;
use crate::cache::Cache;
use crate::runner::{Runner, ThreadError};
use crate::trials::{Measured, Step};

/// Called at every step of a trial, from any thread; it returns false to stop.
type Watch<'a> = &'a (dyn Fn(Step) -> bool + Sync);

/// The user wants to stop, or the [`Allowance`] is spent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("interrupted")]
pub struct Stopped;

/// How far a table may go. Trials that were read before are always allowed.
#[derive(Clone, Copy, Debug, Default)]
pub struct Allowance {
    /// The most that [`Table::trials_read`] may reach.
    pub trials: Option<u64>,
    /// No trial is simulated after this.
    pub until: Option<Instant>,
}

/// A trial of a comparison or a grid, whose callers keep only their conclusions.
#[derive(Clone, Debug)]
pub struct Logged {
    /// See [`Reading::id`].
    pub id: String,
    /// Its scenario, stack and seed.
    pub inputs: Inputs,
    /// How much of it has run.
    pub size: Size,
    /// Such as `when cart is slow`; empty if its caller has not said.
    pub condition: String,
    /// [`Table::trials_read`] before its batch.
    pub read_before: u64,
}

/// The outcomes of all trials so far, and the means to run more.
pub struct Table<'a> {
    cache: &'a Cache,
    runner: Runner,
    watch: Watch<'a>,
    /// Where trials run; `None`: on this machine.
    workers: Option<&'a dyn Workers>,
    /// Why the workers have stopped the trials.
    workers_error: OnceLock<String>,
    cores: Cores,
    /// `None`: every trial is simulated.
    sources: Option<Sources>,
    reused: AtomicU64,
    allowance: Mutex<Allowance>,
    /// Whether the allowance has stopped a trial.
    is_spent: AtomicBool,
    /// Whether the clock has ever done so.
    was_late: AtomicBool,
    /// Ids of the spare trials that nobody has read yet. They count as progress then.
    unread: Mutex<BTreeSet<String>>,
    /// Ids of all trials that were read.
    read: Mutex<BTreeSet<String>>,
    /// By id, the trials that were first asked for elsewhere than in [`Table::read`].
    log: Mutex<BTreeMap<String, Logged>>,
    /// For each [class](Size::class) of sizes, the wall-clock seconds of its batches and their new trials.
    times: Mutex<BTreeMap<&'static str, (f64, u64)>>,
    /// The CPU seconds of the trials that could run at the same time, batch by batch.
    batches: Mutex<Vec<(Size, Vec<f64>)>>,
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<'a> Table<'a> {
    /// A table with `jobs` threads (0: one per core). `watch` is called at every step of a trial,
    /// from any thread, and returns false to stop.
    pub fn new(
        cache: &'a Cache,
        jobs: usize,
        watch: &'a (dyn Fn(Step) -> bool + Sync),
    ) -> Result<Self, ThreadError> {
        let runner = Runner::new(jobs)?;
        Ok(Table {
            cache,
            cores: Cores::new(runner.threads()),
            runner,
            watch,
            workers: None,
            workers_error: OnceLock::new(),
            sources: Some(Sources::default()),
            reused: AtomicU64::new(0),
            allowance: Mutex::default(),
            is_spent: AtomicBool::new(false),
            was_late: AtomicBool::new(false),
            unread: Mutex::default(),
            read: Mutex::default(),
            log: Mutex::default(),
            times: Mutex::default(),
            batches: Mutex::default(),
        })
    }

    /// The same with other machines for its trials. Each thread then waits for one of them.
    #[must_use]
    pub fn with_workers(self, workers: Option<&'a dyn Workers>) -> Self {
        Table { workers, ..self }
    }

    /// The same without reuse, for tests which show that no result depends on it.
    #[must_use]
    pub fn without_reuse(self) -> Self {
        Table { sources: None, ..self }
    }

    /// Why the workers could not run a trial, if that is the cause of a [`Stopped`].
    pub fn workers_error(&self) -> Option<&str> {
        self.workers_error.get().map(String::as_str)
    }

    /// The trials that were read so far, whether they ran or the cache had them. None counts twice.
    pub fn trials_read(&self) -> u64 {
        lock(&self.read).len() as u64
    }

    /// Those of them that have got the reading of another trial. That number depends on threads.
    pub fn trials_reused(&self) -> u64 {
        self.reused.load(Ordering::Relaxed)
    }

    /// Does some work within an allowance, and within any that holds already. `None` if it has
    /// failed because that was spent.
    ///
    /// # Errors
    /// Any other error of the work.
    pub fn within<T, E>(
        &self,
        allowance: Allowance,
        work: impl FnOnce() -> Result<T, E>,
    ) -> Result<Option<T>, E> {
        let outer = *lock(&self.allowance);
        *lock(&self.allowance) = Allowance {
            trials: outer.trials.into_iter().chain(allowance.trials).min(),
            until: outer.until.into_iter().chain(allowance.until).min(),
        };
        let result = work();
        *lock(&self.allowance) = outer;

        let is_spent = self.is_spent.swap(false, Ordering::Relaxed);
        match result {
            Err(_) if is_spent => Ok(None),
            result => result.map(Some),
        }
    }

    /// Whether the end of an allowance's time has stopped any trial.
    pub fn was_late(&self) -> bool {
        self.was_late.load(Ordering::Relaxed)
    }

    /// The wall-clock seconds by which a new trial of about this size has delayed its batch so far,
    /// on average, and the number of those trials.
    pub fn pace(&self, size: Size) -> Option<(f64, u64)> {
        let (seconds, trials) = *lock(&self.times).get(size.class())?;
        (trials > 0).then(|| (seconds / trials as f64, trials))
    }

    /// Its threads.
    pub fn runner(&self) -> &Runner {
        &self.runner
    }

    /// The reading of each trial, or why the trial failed: a panic, or too many events. These trials
    /// are not [logged](Table::logged): that would keep the inputs of every candidate of a search.
    pub fn read(
        &self,
        runs: &[Inputs],
        size: Size,
    ) -> Result<Vec<Result<Reading, String>>, Stopped> {
        let sized: Vec<_> = runs.iter().map(|inputs| (inputs, size)).collect();
        self.read_mixed(&sized)
    }

    /// Like [`Table::read`], but logs the trials, each with its size and its condition in words.
    pub(super) fn read_and_log(
        &self,
        runs: &[(&Inputs, Size, &str)],
    ) -> Result<Vec<Result<Reading, String>>, Stopped> {
        let read_before = self.trials_read();
        for &(inputs, size, condition) in runs {
            let id = Reading::id(inputs, size);
            if !lock(&self.read).contains(&id) {
                let condition = condition.to_owned();
                let trial = Logged { id, inputs: inputs.clone(), size, condition, read_before };
                lock(&self.log).insert(trial.id.clone(), trial);
            }
        }

        let sized: Vec<_> = runs.iter().map(|&(inputs, size, _)| (inputs, size)).collect();
        self.read_mixed(&sized)
    }

    /// The trials that were read first as [rows](Table::rows), as cases or in a grid, with their readings.
    /// They are in the order of their batches, which does not depend on threads.
    pub fn logged(&self) -> Vec<(Logged, Result<Reading, String>)> {
        let (read, log) = (lock(&self.read), lock(&self.log));
        let mut trials: Vec<&Logged> =
            log.values().filter(|trial| read.contains(&trial.id)).collect();
        trials.shared_sort_by_key(|trial| trial.read_before);

        let with_reading = |trial: &Logged| {
            let measured = self.cache.peek(&trial.id)?;
            Some((trial.clone(), measured.map(|values| Reading::new(values, &trial.inputs))))
        };
        trials.into_iter().filter_map(with_reading).collect()
    }

    /// [`Table::read`] for trials of several sizes.
    fn read_mixed(
        &self,
        runs: &[(&Inputs, Size)],
    ) -> Result<Vec<Result<Reading, String>>, Stopped> {
        let with_id = |&(inputs, size)| (inputs, size, Reading::id(inputs, size));
        let runs: Vec<_> = runs.iter().map(with_id).collect();
        let Allowance { trials, until } = *lock(&self.allowance);

        // A batch runs wholly or not at all, so that threads do not decide where a search stops.
        if trials.is_some_and(|most| self.count_with(runs.iter().map(|(.., id)| id)) > most) {
            self.is_spent.store(true, Ordering::Relaxed);
            return Err(Stopped);
        }

        let watch = |step| {
            let is_late = until.is_some_and(|until| Instant::now() >= until);
            let is_wanted = (self.watch)(step);
            if is_wanted && is_late {
                self.was_late.store(true, Ordering::Relaxed);
                self.is_spent.store(true, Ordering::Relaxed);
            }
            is_wanted && !is_late
        };
        let timed = |(inputs, size, id): &(&Inputs, Size, String)| {
            let began = ThreadTime::now();
            Ok((self.read_one(inputs, *size, id, &watch)?, began.elapsed().as_secs_f64()))
        };
        let began = Instant::now();
        let (computed_before, _) = self.cache.computed_and_known();
        let (readings, seconds) = self.runner.try_map(&runs, timed)?.into_iter().unzip();

        if let Some((_, size, _)) = runs.last() {
            let (computed, _) = self.cache.computed_and_known();
            let mut times = lock(&self.times);
            let (total, trials) = times.entry(size.class()).or_default();
            *total += began.elapsed().as_secs_f64();
            *trials += computed - computed_before;
            lock(&self.batches).push((*size, seconds));
        }
        Ok(readings)
    }

    /// What [`Table::trials_read`] would be after these trials.
    fn count_with<'i>(&self, ids: impl Iterator<Item = &'i String>) -> u64 {
        let read = lock(&self.read);
        let new: BTreeSet<&String> = ids.filter(|id| !read.contains(*id)).collect();
        (read.len() + new.len()) as u64
    }

    /// The readings of several rows on the same seeds; the outer list is that of the rows.
    pub fn rows(
        &self,
        rows: &[Inputs],
        seeds: &[Seed],
        size: Size,
    ) -> Result<Vec<Vec<Result<Reading, String>>>, Stopped> {
        self.rows_in("", rows, seeds, size)
    }

    /// The same in a `condition`, which the [log](Table::logged) names.
    pub fn rows_in(
        &self,
        condition: &str,
        rows: &[Inputs],
        seeds: &[Seed],
        size: Size,
    ) -> Result<Vec<Vec<Result<Reading, String>>>, Stopped> {
        let seeded = rows.iter().flat_map(|row| seeds.iter().map(|seed| row.with_seed(*seed)));
        let seeded: Vec<Inputs> = seeded.collect();
        let runs: Vec<_> = seeded.iter().map(|inputs| (inputs, size, condition)).collect();
        let mut readings = self.read_and_log(&runs)?.into_iter();
        Ok(rows.iter().map(|_| readings.by_ref().take(seeds.len()).collect()).collect())
    }

    /// The same at full size, with only the objectives.
    pub fn objectives(
        &self,
        rows: &[Inputs],
        seeds: &[Seed],
    ) -> Result<Vec<Vec<Measured>>, Stopped> {
        let of_row = |row: Vec<Result<Reading, String>>| {
            row.into_iter().map(|reading| Ok(reading?.objectives)).collect()
        };
        Ok(self.rows(rows, seeds, Size::Whole)?.into_iter().map(of_row).collect())
    }

    /// The reading of one trial: from the cache, from a trial that it would repeat, or else
    /// simulated here or on a worker.
    fn read_one(
        &self,
        inputs: &Inputs,
        size: Size,
        id: &str,
        watch: Watch<'_>,
    ) -> Result<Result<Reading, String>, Stopped> {
        let simulate = || match self.workers {
            Some(workers) => self.measure_on(workers, inputs, size, watch),
            None => {
                // Only after the lookup: a spare trial that this thread waits for needs the core.
                let _core = self.cores.take();
                Reading::measure(inputs, size, watch)
            }
        };
        let measured = self.find_or_simulate(inputs, size, id, watch, simulate).ok_or(Stopped)?;

        // A trial that ran early on an idle core counts as progress only now that it is needed.
        if lock(&self.unread).remove(id) {
            watch(Step::Ended);
        }
        lock(&self.read).insert(id.to_owned());
        Ok(measured.map(|values| Reading::new(values, inputs)))
    }

    fn find_or_simulate(
        &self,
        inputs: &Inputs,
        size: Size,
        id: &str,
        watch: Watch<'_>,
        simulate: impl FnOnce() -> Option<Simulated>,
    ) -> Option<Measured> {
        let mut footprint = None;
        let measured = self.cache.get(id, || {
            if let Some(source) = self.sources.as_ref().and_then(|all| all.find(inputs, size)) {
                self.reused.fetch_add(1, Ordering::Relaxed);
                return self.cache.peek(&source).filter(|_| watch(Step::Ended));
            }

            let simulated = simulate()?;
            footprint = simulated.footprint;
            Some(simulated.measured)
        })?;

        // Only now can others find its reading.
        if let Some((sources, footprint)) = self.sources.as_ref().zip(footprint) {
            sources.add(inputs, size, id.to_owned(), footprint);
        }
        Some(measured)
    }

    fn measure_on(
        &self,
        workers: &dyn Workers,
        inputs: &Inputs,
        size: Size,
        watch: Watch<'_>,
    ) -> Option<Simulated> {
        let go_on = || self.workers_error.get().is_none() && watch(Step::Advanced(0));
        match remote::measure(workers, inputs, size, &go_on) {
            Ok(simulated) => simulated.inspect(|_| _ = watch(Step::Ended)),
            Err(error) => {
                self.workers_error.get_or_init(|| error);
                None
            }
        }
    }

    /// Calls `work`. Meanwhile, cores that it leaves idle run the trials that it reads `later`, in
    /// their order. Workers run none of them early.
    pub fn fill_idle_cores<T>(&self, later: &[(Inputs, Size)], work: impl FnOnce() -> T) -> T {
        // The work itself always has a trial for one core, and a paused trial keeps its memory.
        let threads = self.runner.threads();
        let fits = |spare: &usize| {
            let first = later.first().filter(|_| self.workers.is_none());
            first.is_some_and(|(inputs, _)| check_memory(inputs, threads + spare).is_ok())
        };
        let spare = (1..threads).rfind(fits).unwrap_or(0);
        let later = Mutex::new(later.iter());
        let run_early = || {
            loop {
                let Some((inputs, size)) = lock(&later).next() else { return };
                if self.run_when_idle(inputs, *size).is_none() {
                    return;
                }
            }
        };
        std::thread::scope(|scope| {
            let _closer = Closer(&self.cores);
            for _ in 0..spare {
                // A thread that cannot be started is not missed.
                let _ = std::thread::Builder::new().spawn_scoped(scope, run_early);
            }
            work()
        })
    }

    fn run_when_idle(&self, inputs: &Inputs, size: Size) -> Option<Measured> {
        let id = Reading::id(inputs, size);
        self.find_or_simulate(inputs, size, &id, self.watch, || {
            let core = self.cores.wait_for_idle()?;
            let watch = |_| (self.watch)(Step::Advanced(0)) && core.give_way();
            let simulated = Reading::measure(inputs, size, &watch)?;
            lock(&self.unread).insert(id.clone());
            Some(simulated)
        })
    }

    /// The CPU time of each trial that was read, with its batch, as CSV.
    pub fn times_as_csv(&self) -> String {
        let mut text = "batch,size,cpu_seconds\n".to_owned();
        for (batch, (size, times)) in lock(&self.batches).iter().enumerate() {
            text.extend(times.iter().map(|time| format!("{batch},{},{time:.4}\n", size.class())));
        }
        text
    }
}
