//! Runs trials in parallel, here or on workers, and none of them twice.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use cpu_time::ThreadTime;
use hms_inputs::Inputs;
use hms_inputs::cost::check_memory;
use hms_machine::Seed;
use thiserror::Error;

use super::idle::{Closer, Cores};
use super::reading::Reading;
use super::remote::{self, Workers};
use super::size::Size;
use crate::cache::Cache;
use crate::runner::{Runner, ThreadError};
use crate::trials::{Measured, Step};

/// The user wants to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("interrupted")]
pub struct Stopped;

/// The outcomes of all trials so far, and the means to run more.
pub struct Table<'a> {
    cache: &'a Cache,
    runner: Runner,
    /// Called at every step; it returns false to stop.
    watch: &'a (dyn Fn(Step) -> bool + Sync),
    /// Where trials run; `None`: on this machine.
    workers: Option<&'a dyn Workers>,
    /// Why the workers have stopped the trials.
    workers_error: OnceLock<String>,
    cores: Cores,
    /// Ids of the spare trials that nobody has read yet. They count as progress then.
    unread: Mutex<BTreeSet<String>>,
    /// Ids of all trials that were read.
    read: Mutex<BTreeSet<String>>,
    /// The CPU seconds of the trials that could run at the same time, batch by batch.
    batches: Mutex<Vec<(Size, Vec<f64>)>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<'a> Table<'a> {
    /// A table with `jobs` threads (0: one per core). `watch` is called at every step of a trial,
    /// from any thread, and returns false to stop.
    ///
    /// # Errors
    /// [`ThreadError`].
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
            unread: Mutex::default(),
            read: Mutex::default(),
            batches: Mutex::default(),
        })
    }

    /// The same with other machines for its trials. Each thread then waits for one of them.
    #[must_use]
    pub fn with_workers(self, workers: Option<&'a dyn Workers>) -> Self {
        Table { workers, ..self }
    }

    /// Why the workers could not run a trial, if that is the cause of a [`Stopped`].
    pub fn workers_error(&self) -> Option<&str> {
        self.workers_error.get().map(String::as_str)
    }

    /// The trials that were read so far, whether they ran or the cache had them. None counts twice.
    pub fn trials_read(&self) -> u64 {
        lock(&self.read).len() as u64
    }

    /// Its threads.
    pub fn runner(&self) -> &Runner {
        &self.runner
    }

    /// The reading of each trial, or why the trial failed: a panic, or too many events.
    ///
    /// # Errors
    /// [`Stopped`].
    pub fn read(
        &self,
        runs: &[Inputs],
        size: Size,
    ) -> Result<Vec<Result<Reading, String>>, Stopped> {
        let sized: Vec<_> = runs.iter().map(|inputs| (inputs, size)).collect();
        self.read_mixed(&sized)
    }

    /// Like [`Table::read`], for trials of several sizes.
    pub(super) fn read_mixed(
        &self,
        runs: &[(&Inputs, Size)],
    ) -> Result<Vec<Result<Reading, String>>, Stopped> {
        let timed = |&(inputs, size): &(&Inputs, Size)| {
            let began = ThreadTime::now();
            Ok((self.read_one(inputs, size)?, began.elapsed().as_secs_f64()))
        };

        let (readings, seconds) = self.runner.try_map(runs, timed)?.into_iter().unzip();
        lock(&self.batches).extend(runs.first().map(|(_, size)| (*size, seconds)));
        Ok(readings)
    }

    /// The readings of several rows on the same seeds; the outer list is that of the rows.
    ///
    /// # Errors
    /// [`Stopped`].
    pub fn rows(
        &self,
        rows: &[Inputs],
        seeds: &[Seed],
        size: Size,
    ) -> Result<Vec<Vec<Result<Reading, String>>>, Stopped> {
        let runs = rows.iter().flat_map(|row| seeds.iter().map(|seed| row.with_seed(*seed)));
        let mut readings = self.read(&runs.collect::<Vec<_>>(), size)?.into_iter();
        Ok(rows.iter().map(|_| readings.by_ref().take(seeds.len()).collect()).collect())
    }

    /// The same at full size, with only the objectives.
    ///
    /// # Errors
    /// [`Stopped`].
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

    /// The reading of one trial: from the cache, or else simulated here or on a worker.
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

        // A trial that ran early on an idle core counts as progress only now that it is needed.
        if lock(&self.unread).remove(&id) {
            (self.watch)(Step::Ended);
        }
        lock(&self.read).insert(id);
        Ok(measured.map(|values| Reading::new(values, inputs.scenario())))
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
        self.cache.get(&id, || {
            let core = self.cores.wait_for_idle()?;
            let watch = |_| (self.watch)(Step::Advanced(0)) && core.give_way();
            let measured = Reading::measure(inputs, size, &watch)?;
            lock(&self.unread).insert(id.clone());
            Some(measured)
        })
    }

    /// The CPU time of each trial that was read, with its batch, as CSV.
    pub fn times_as_csv(&self) -> String {
        let mut text = "batch,divisor,cpu_seconds\n".to_owned();
        for (batch, (size, times)) in lock(&self.batches).iter().enumerate() {
            text.extend(times.iter().map(|time| format!("{batch},{},{time:.4}\n", size.divisor())));
        }
        text
    }
}
