//! A stable sort that is compiled only once.
//!
//! The standard sorts generate about 6 kB of machine code for each closure that they are given,
//! which slows the build. [`SharedSort`] gives the same order through dynamic calls. Use the
//! standard sorts only where a profile shows the difference, as in the event queue.

use std::cmp::Ordering;

/// Longest slice that is sorted by insertion, without an allocation. The standard library has the
/// same limit.
const SHORT: usize = 20;

/// Stable sorts of a slice that share their machine code.
pub trait SharedSort<T> {
    /// Sorts like [`slice::sort_by`].
    fn shared_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts like [`slice::sort_by_key`].
    fn shared_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.shared_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    /// Sorts like [`slice::sort`].
    fn shared_sort(&mut self)
    where
        T: Ord,
    {
        self.shared_sort_by(T::cmp);
    }
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering) {
        sort(self.len(), &mut Compared { items: self, compare });
    }
}

/// Items of any type, known by their positions.
trait Sortable {
    fn compare(&mut self, one: usize, other: usize) -> Ordering;
    fn swap(&mut self, one: usize, other: usize);
}

struct Compared<'a, T, F> {
    items: &'a mut [T],
    compare: F,
}

impl<T, F: FnMut(&T, &T) -> Ordering> Sortable for Compared<'_, T, F> {
    fn compare(&mut self, one: usize, other: usize) -> Ordering {
        (self.compare)(&self.items[one], &self.items[other])
    }

    fn swap(&mut self, one: usize, other: usize) {
        self.items.swap(one, other);
    }
}

fn sort(length: usize, items: &mut dyn Sortable) {
    if length <= SHORT {
        for mut at in 1..length {
            while at > 0 && items.compare(at, at - 1).is_lt() {
                items.swap(at, at - 1);
                at -= 1;
            }
        }
        return;
    }

    let mut sources: Vec<usize> = (0..length).collect();
    sources.sort_by(|one, other| items.compare(*one, *other));

    // Follow each cycle of the permutation. A position that has its item becomes its own source.
    for start in 0..length {
        let mut at = start;
        loop {
            let source = std::mem::replace(&mut sources[at], at);
            if source == start {
                break;
            }
            items.swap(at, source);
            at = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::{SHORT, SharedSort};

    proptest! {
        #[test]
        fn the_order_is_that_of_the_standard_stable_sort(keys in vec(0..10_u8, 0..4 * SHORT)) {
            let mut ours: Vec<(usize, u8)> = keys.into_iter().enumerate().collect();
            let mut standard = ours.clone();
            ours.shared_sort_by_key(|(_, key)| *key);
            standard.sort_by_key(|(_, key)| *key);
            prop_assert_eq!(ours, standard);
        }
    }
}
