//! Runs trials that a search needs later on cores that would be idle now.
//!
//! A search waits for the last trial of a batch before it decides, and meanwhile the other cores
//! have nothing to do. A *spare* trial runs only then, and pauses as soon as the search has work
//! for its core. Its result goes into the cache, so it changes no decision.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// Counts the cores that are in use.
#[derive(Debug)]
pub(super) struct Cores {
    all: usize,
    state: Mutex<State>,
    freed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    in_use: usize,
    /// No spare trial is wanted any more.
    is_closed: bool,
}

/// A core that is in use until this is dropped.
pub(super) struct Core<'a>(&'a Cores);

/// Ends the spare trials when it is dropped.
pub(super) struct Closer<'a>(pub(super) &'a Cores);

impl Cores {
    pub(super) fn new(all: usize) -> Self {
        Cores { all, state: Mutex::default(), freed: Condvar::new() }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A core for a trial that the search waits for. A spare trial gives it up at its next step.
    pub(super) fn take(&self) -> Core<'_> {
        self.lock().in_use += 1;
        Core(self)
    }

    /// Waits for an idle core; `None` if no spare trial is wanted any more.
    pub(super) fn wait_for_idle(&self) -> Option<Core<'_>> {
        let mut state = self.wait(self.lock());
        (!state.is_closed).then(|| {
            state.in_use += 1;
            Core(self)
        })
    }

    fn wait<'a>(&self, state: MutexGuard<'a, State>) -> MutexGuard<'a, State> {
        let has_to_wait = |state: &mut State| state.in_use >= self.all && !state.is_closed;
        self.freed.wait_while(state, has_to_wait).unwrap_or_else(PoisonError::into_inner)
    }
}

impl Core<'_> {
    /// Pauses while other trials need all cores. False if no spare trial is wanted any more.
    pub(super) fn give_way(&self) -> bool {
        let mut state = self.0.lock();
        state.in_use -= 1;
        state = self.0.wait(state);
        state.in_use += 1;
        !state.is_closed
    }
}

impl Drop for Core<'_> {
    fn drop(&mut self) {
        self.0.lock().in_use -= 1;
        self.0.freed.notify_one();
    }
}

impl Drop for Closer<'_> {
    fn drop(&mut self) {
        self.0.lock().is_closed = true;
        self.0.freed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::thread;

    use super::*;

    /// Returns once a spare trial has given its core up.
    fn wait_until_in_use(cores: &Cores, count: usize) {
        while cores.lock().in_use != count {
            thread::yield_now();
        }
    }

    #[test]
    fn a_spare_trial_pauses_while_all_cores_are_needed_and_ends_when_it_is_not_wanted() {
        let cores = Cores::new(2);
        let (sender, steps) = mpsc::channel();
        let spare = cores.wait_for_idle().unwrap();
        let _first = cores.take();
        assert!(spare.give_way(), "there is a core for each");
        let second = cores.take();
        thread::scope(|scope| {
            let closer = Closer(&cores);
            scope.spawn(move || sender.send(spare.give_way()));
            wait_until_in_use(&cores, 2);
            assert!(steps.try_recv().is_err(), "it has gone on without a core");
            drop(second);
            assert_eq!(steps.recv(), Ok(true));

            let _both = (cores.take(), cores.take());
            let waiting = scope.spawn(|| cores.wait_for_idle().is_some());
            drop(closer);
            assert!(!waiting.join().unwrap());
        });
    }
}
