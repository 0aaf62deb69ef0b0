//! Judges a register while it is used, in logarithmic time per operation, if every value is written
//! once.
//!
//! A value comes before another if one of its operations returned before one of the other's was
//! called. The history is linearizable as long as no two values each come before the other (Gibbons
//! and Korach, "Testing shared memories", 1997).

use std::ops::Range;

use hms_machine::sorted::SortedMap;

/// When an operation was called: the number of values of which an operation had returned by then.
#[derive(Clone, Copy, Debug)]
pub struct Called(usize);

/// Is told of calls and returns in the order in which they happen, and names the read with which a
/// history stops being linearizable. It keeps every value.
#[derive(Clone, Debug)]
pub struct Monitor<V> {
    values: SortedMap<V, Value>,
    /// The last call of each value, in the order of their first returns. The empty register is the
    /// first.
    last_calls: Maxima,
}

#[derive(Clone, Copy, Debug)]
enum Value {
    /// Its write was called, and nothing has returned.
    Pending(Called),
    /// Its place in the order of first returns.
    Placed(usize),
}

impl<V> Default for Monitor<V> {
    fn default() -> Self {
        Monitor { values: SortedMap::new(), last_calls: Maxima(vec![vec![0]]) }
    }
}

impl<V: Ord> Monitor<V> {
    /// A write is called. If its outcome stays unknown, nothing more has to be told.
    ///
    /// # Panics
    /// If the value was written before.
    pub fn begin_write(&mut self, value: V) {
        let called = self.begin_read();
        assert!(
            self.values.insert(value, Value::Pending(called)).is_none(),
            "a monitor needs distinct values"
        );
    }

    /// The write of this value has returned.
    pub fn end_write(&mut self, value: &V) {
        self.place(value);
    }

    /// A read is called.
    pub fn begin_read(&self) -> Called {
        Called(self.last_calls.len())
    }

    /// A read has returned a value, or that there is none. False if that cannot be; the read is
    /// then left out of the history.
    #[must_use]
    pub fn end_read(&mut self, Called(called): Called, value: Option<&V>) -> bool {
        let Some(place) = value.map_or(Some(0), |value| self.place(value)) else { return false };
        let earlier = [0..place.min(called), place + 1..called];
        let fits = earlier.into_iter().all(|others| self.last_calls.greatest(others) <= place);
        if fits {
            self.last_calls.raise(place, called);
        }
        fits
    }

    /// The place of a value of which an operation returns; `None` if nobody has begun to write it.
    fn place(&mut self, value: &V) -> Option<usize> {
        let known = self.values.get_mut(value)?;
        Some(match *known {
            Value::Placed(place) => place,
            Value::Pending(Called(called)) => {
                let place = self.last_calls.len();
                self.last_calls.raise(place, called);
                *known = Value::Placed(place);
                place
            }
        })
    }
}

/// A segment tree that grows: the numbers, the greater of each two, of each four, and so on.
#[derive(Clone, Debug)]
struct Maxima(Vec<Vec<usize>>);

impl Maxima {
    fn len(&self) -> usize {
        self.0[0].len()
    }

    /// Raises the number at a place, which may be the one after the last.
    fn raise(&mut self, place: usize, number: usize) {
        let top = self.0.len() - 1;
        if place >> top > 0 {
            self.0.push(self.0[top].clone());
        }
        for (height, level) in self.0.iter_mut().enumerate() {
            match level.get_mut(place >> height) {
                Some(known) => *known = number.max(*known),
                None => level.push(number),
            }
        }
    }

    /// The greatest number at these places; 0 of none.
    fn greatest(&self, Range { mut start, mut end }: Range<usize>) -> usize {
        let mut greatest = 0;
        for level in &self.0 {
            if start >= end {
                break;
            }
            greatest = greatest.max(level[start]).max(level[end - 1]);
            (start, end) = (start.div_ceil(2), end / 2);
        }
        greatest
    }
}
