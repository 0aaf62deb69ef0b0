//! The search of Wing and Gong ("Testing and verifying concurrent objects", 1993) with Lowe's
//! memory of what was tried ("Testing for linearizability", 2017).

use std::collections::BTreeSet;

use hms_machine::sort::SharedSort;

use super::{Model, Operation};

/// Calls and returns in the order of their times, as a list from which operations are taken out and
/// put back.
struct Events {
    /// The operation, and the place of its return if this is a call that returned.
    events: Vec<(usize, Kind)>,
    next: Vec<usize>,
    previous: Vec<usize>,
}

#[derive(Clone, Copy)]
enum Kind {
    Call { returned: Option<usize> },
    Return,
}

/// Before the first event.
const HEAD: usize = 0;

impl Events {
    fn new<M>(history: &[Operation<M>]) -> Events {
        let mut times: Vec<(u64, usize, bool)> = Vec::with_capacity(history.len() * 2);
        for (operation, Operation { called, returned, .. }) in history.iter().enumerate() {
            times.push((*called, operation, true));
            times.extend(returned.map(|returned| (returned, operation, false)));
        }
        times.shared_sort();
        let mut places = vec![None; history.len()];
        for (place, (_, operation, is_call)) in times.iter().enumerate() {
            if !is_call {
                places[*operation] = Some(place + 1);
            }
        }
        let kind = |operation: usize, is_call| {
            if is_call { Kind::Call { returned: places[operation] } } else { Kind::Return }
        };
        let mut events = vec![(usize::MAX, Kind::Return)];
        events.extend(
            times.into_iter().map(|(_, operation, is_call)| (operation, kind(operation, is_call))),
        );
        let count = events.len();
        Events {
            events,
            next: (1..=count).collect(),
            previous: (0..count + 1).map(|place| place.saturating_sub(1)).collect(),
        }
    }

    fn take(&mut self, place: usize) {
        let (before, after) = (self.previous[place], self.next[place]);
        self.next[before] = after;
        self.previous[after] = before;
    }

    fn put_back(&mut self, place: usize) {
        let (before, after) = (self.previous[place], self.next[place]);
        self.next[before] = place;
        self.previous[after] = place;
    }
}

/// Which operations took effect, as the place of the first word that is not full, and the words
/// from there to the last one with any. That is short in long histories, too, if few operations run
/// at once.
fn window(done: &[u64]) -> (usize, Vec<u64>) {
    let first = done.iter().take_while(|word| **word == u64::MAX).count();
    let end = done.iter().rposition(|word| *word != 0).map_or(first, |last| first.max(last + 1));
    (first, done[first..end].to_vec())
}

/// Whether the history is linearizable.
pub fn is_linearizable<M: Model>(history: &[Operation<M>]) -> bool {
    decide(history, usize::MAX).expect("no history has so many states")
}

/// Whether the history is linearizable; `None` if that is not decided after trying `states_max`
/// states. Each takes memory.
pub fn decide<M: Model>(history: &[Operation<M>], states_max: usize) -> Option<bool> {
    let mut list = Events::new(history);
    let mut left = history.iter().filter(|operation| operation.returned.is_some()).count();
    let mut state = M::State::default();
    let mut done = vec![0u64; history.len().div_ceil(64)];
    let mut tried = BTreeSet::new();
    let mut steps: Vec<(usize, M::State)> = Vec::new();
    let mut place = list.next[HEAD];
    while left > 0 {
        let (operation, kind) =
            list.events.get(place).copied().unwrap_or((usize::MAX, Kind::Return));
        if let Kind::Call { returned } = kind {
            if let Some(next) = history[operation].action.apply(&state) {
                done[operation / 64] ^= 1 << (operation % 64);
                if tried.insert((window(&done), next.clone())) {
                    if tried.len() > states_max {
                        return None;
                    }
                    steps.push((place, std::mem::replace(&mut state, next)));
                    list.take(place);
                    if let Some(returned) = returned {
                        list.take(returned);
                        left -= 1;
                    }
                    place = list.next[HEAD];
                    continue;
                }
                done[operation / 64] ^= 1 << (operation % 64);
            }
            place = list.next[place];
            continue;
        }
        // This operation returned, so it must have been before all that is left, and was not. An
        // earlier choice was wrong.
        let Some((call, before)) = steps.pop() else { return Some(false) };
        let (operation, kind) = list.events[call];
        state = before;
        done[operation / 64] ^= 1 << (operation % 64);
        if let Kind::Call { returned: Some(returned) } = kind {
            list.put_back(returned);
            left += 1;
        }
        list.put_back(call);
        place = list.next[call];
    }
    Some(true)
}
