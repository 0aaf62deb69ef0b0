//! Iterators over a range of a [`SortedMap`](super::SortedMap).

use super::Position;

/// The entries from `front` up to `back`.
#[derive(Debug)]
pub(super) struct Span<'a, K, V> {
    pub(super) chunks: &'a [Vec<(K, V)>],
    pub(super) front: Position,
    pub(super) back: Position,
}

impl<'a, K, V> Span<'a, K, V> {
    fn next(&mut self) -> Option<&'a (K, V)> {
        while self.front < self.back {
            if let Some(entry) = self.chunks[self.front.0].get(self.front.1) {
                self.front.1 += 1;
                return Some(entry);
            }
            self.front = (self.front.0 + 1, 0);
        }
        None
    }

    fn next_back(&mut self) -> Option<&'a (K, V)> {
        while self.front < self.back {
            if self.back.1 > 0 {
                self.back.1 -= 1;
                return Some(&self.chunks[self.back.0][self.back.1]);
            }
            self.back = (self.back.0 - 1, self.chunks[self.back.0 - 1].len());
        }
        None
    }
}

/// Declares an iterator that yields a part of each entry.
macro_rules! iterator {
    ($(#[$doc:meta])* $name:ident: |$entry:ident| -> $item:ty { $part:expr }) => {
        $(#[$doc])*
        #[derive(Debug)]
        pub struct $name<'a, K, V>(pub(super) Span<'a, K, V>);

        impl<K, V> Clone for $name<'_, K, V> {
            fn clone(&self) -> Self {
                $name(Span { ..self.0 })
            }
        }

        impl<'a, K, V> Iterator for $name<'a, K, V> {
            type Item = $item;

            fn next(&mut self) -> Option<$item> {
                let $entry = self.0.next()?;
                Some($part)
            }
        }

        impl<'a, K, V> DoubleEndedIterator for $name<'a, K, V> {
            fn next_back(&mut self) -> Option<$item> {
                let $entry = self.0.next_back()?;
                Some($part)
            }
        }
    };
}

iterator! {
    /// Keys with their values, in the order of the keys.
    Iter: |entry| -> (&'a K, &'a V) { (&entry.0, &entry.1) }
}

iterator! {
    /// Keys in ascending order.
    Keys: |entry| -> &'a K { &entry.0 }
}

iterator! {
    /// Values in the order of their keys.
    Values: |entry| -> &'a V { &entry.1 }
}
