//! A hash table for things in progress, by the ids that the driver gives them.

use std::hash::{BuildHasherDefault, Hasher};

/// Its order follows from insertions and removals alone, so it is the same on every platform.
pub(crate) type IdMap<K, V> = indexmap::IndexMap<K, V, BuildHasherDefault<IdHasher>>;

/// One folded multiplication per word. Nobody outside the program chooses the ids.
#[derive(Default)]
pub(crate) struct IdHasher(u64);

impl Hasher for IdHasher {
    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_u64(u64::from(*byte)));
    }

    fn write_u64(&mut self, word: u64) {
        let product = u128::from(self.0 ^ word) * 0x9E37_79B9_7F4A_7C15;
        self.0 = product as u64 ^ (product >> 64) as u64;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
