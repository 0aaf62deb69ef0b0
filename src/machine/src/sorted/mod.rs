//! An ordered map and set that are quick to compile.
//!
//! The standard B-trees generate about 10 kB of machine code for each type of entry, which was a
//! third of the time to optimize the stack. These keep their entries in short sorted vectors. They
//! have the order, the method names and the serialized form of `BTreeMap` and `BTreeSet`, which
//! remain in the interfaces of the libraries that we offer.
//!
//! A split moves the list of chunks, which is slow beyond a million keys in random order. Where the
//! keys grow with a run or an input file, use a B-tree.

mod iterators;
mod map;
mod set;
#[cfg(test)]
mod tests;

pub use iterators::{Iter, Keys, Values};
pub use map::{Entry, SortedMap};
pub use set::SortedSet;

/// The place of an entry: its chunk, and its index there.
type Position = (usize, usize);
