//! The last values of a series, kept sorted so that their median needs no sorting.

use hms_machine::statistics::median_of_sorted;

/// At most `N` finite values.
#[derive(Clone, Debug)]
pub(crate) struct SortedWindow<const N: usize> {
    /// Value number k of the series is at k % N.
    ring: [f64; N],
    sorted: [f64; N],
    pushed: usize,
}

impl<const N: usize> SortedWindow<N> {
    pub(crate) fn new() -> Self {
        SortedWindow { ring: [0.0; N], sorted: [0.0; N], pushed: 0 }
    }

    pub(crate) fn len(&self) -> usize {
        self.pushed.min(N)
    }

    /// Adds a value; the oldest leaves a full window.
    pub(crate) fn push(&mut self, value: f64) {
        let oldest = std::mem::replace(&mut self.ring[self.pushed % N], value);
        let below = |limit: f64| self.sorted[..self.len()].partition_point(|known| *known < limit);
        let free = if self.pushed < N { self.pushed } else { below(oldest) };
        let place = below(value);
        if place > free {
            self.sorted.copy_within(free + 1..place, free);
            self.sorted[place - 1] = value;
        } else {
            self.sorted.copy_within(place..free, place + 1);
            self.sorted[place] = value;
        }
        self.pushed += 1;
    }

    /// The median of a window that is not empty.
    pub(crate) fn median(&self) -> f64 {
        median_of_sorted(&self.sorted[..self.len()])
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_median_is_that_of_the_last_values(values in prop::collection::vec(0u8..12, 1..60)) {
            let values: Vec<f64> = values.into_iter().map(f64::from).collect();
            let mut window = SortedWindow::<6>::new();
            for (index, value) in values.iter().enumerate() {
                window.push(*value);
                let mut last = values[index.saturating_sub(5)..=index].to_vec();
                last.sort_by(f64::total_cmp);
                prop_assert_eq!(window.median(), median_of_sorted(&last));
            }
        }
    }
}
