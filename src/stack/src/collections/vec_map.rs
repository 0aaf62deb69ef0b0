//! An ordered map in one vector.

use std::hash::{Hash, Hasher};
use std::ops::Index;

/// Number of shortcuts to entries.
const SHORTCUTS: usize = 32;

/// Faster and smaller than a B-tree where keys are looked up all the time and seldom added: an
/// insertion moves the entries behind it. Iterates in the order of its keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct VecMap<K, V> {
    entries: Vec<(K, V)>,
    /// By [`shortcut_of`] a key, the position of some entry with that shortcut. In a small map
    /// that is nearly always the wanted one, which saves the binary search.
    shortcuts: [u8; SHORTCUTS],
}

impl<K, V> Default for VecMap<K, V> {
    fn default() -> Self {
        VecMap { entries: Vec::new(), shortcuts: [0; SHORTCUTS] }
    }
}

/// Keys that end in consecutive ids get different shortcuts.
#[inline(always)]
fn shortcut_of(key: &impl Hash) -> usize {
    let mut sum = WeightedSum(0);
    key.hash(&mut sum);
    sum.0 as usize % SHORTCUTS
}

/// Adds up the numbers of a key. It decides only how soon an entry is found.
struct WeightedSum(u64);

impl Hasher for WeightedSum {
    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_u64(u64::from(*byte)));
    }

    fn write_u32(&mut self, number: u32) {
        self.write_u64(u64::from(number));
    }

    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }

    fn write_u64(&mut self, number: u64) {
        self.0 = self.0.wrapping_mul(5).wrapping_add(number);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

impl<K: Ord + Copy + Hash, V> VecMap<K, V> {
    pub(crate) fn new() -> Self {
        VecMap::default()
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    #[inline(always)]
    fn search(&self, key: &K) -> Result<usize, usize> {
        let position = usize::from(self.shortcuts[shortcut_of(key)]);
        match self.entries.get(position) {
            Some((known, _)) if known == key => Ok(position),
            Some(_) => self.binary_search(*key),
            None => Err(0),
        }
    }

    #[inline(never)]
    fn binary_search(&self, key: K) -> Result<usize, usize> {
        self.entries.binary_search_by(|(known, _)| known.cmp(&key))
    }

    /// To be called when entries have moved. No shortcut is beyond the entries, unless there are
    /// none.
    fn renew_shortcuts(&mut self) {
        self.shortcuts = [0; SHORTCUTS];
        for (position, (key, _)) in self.entries.iter().enumerate().take(SHORTCUTS) {
            self.shortcuts[shortcut_of(key)] = position as u8;
        }
    }

    pub(crate) fn contains_key(&self, key: &K) -> bool {
        self.search(key).is_ok()
    }

    #[inline]
    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.search(key).ok().map(|position| &self.entries[position].1)
    }

    #[inline]
    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.search(key).ok().map(|position| &mut self.entries[position].1)
    }

    #[inline]
    pub(crate) fn get_or_insert_with(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        let position = self.search(&key).unwrap_or_else(|position| {
            self.insert_at(position, key, make);
            position
        });
        &mut self.entries[position].1
    }

    #[inline]
    pub(crate) fn get_or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        self.get_or_insert_with(key, V::default)
    }

    /// Returns the value that the key had.
    #[inline]
    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.search(&key) {
            Ok(position) => Some(std::mem::replace(&mut self.entries[position].1, value)),
            Err(position) => {
                self.insert_at(position, key, || value);
                None
            }
        }
    }

    #[cold]
    fn insert_at(&mut self, position: usize, key: K, make: impl FnOnce() -> V) {
        // Most maps hold one entry or two, and a large cluster has many of them.
        if self.entries.len() < 4 {
            self.entries.reserve_exact(1);
        }
        self.entries.insert(position, (key, make()));
        self.renew_shortcuts();
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        let (_, value) = self.entries.remove(self.search(key).ok()?);
        self.renew_shortcuts();
        Some(value)
    }

    pub(crate) fn clear(&mut self) {
        self.entries.clear();
        self.renew_shortcuts();
    }

    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        let before = self.len();
        self.entries.retain_mut(|(key, value)| keep(key, value));
        if self.len() < before {
            self.renew_shortcuts();
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &V)> + Clone {
        self.entries.iter().map(|(key, value)| (key, value))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.entries.iter_mut().map(|(key, value)| (&*key, value))
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.entries.iter().map(|(key, _)| key)
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &V> + Clone {
        self.entries.iter().map(|(_, value)| value)
    }

    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.entries.iter_mut().map(|(_, value)| value)
    }
}

impl<K: Ord + Copy + Hash, V> Index<&K> for VecMap<K, V> {
    type Output = V;

    #[inline]
    fn index(&self, key: &K) -> &V {
        self.get(key).expect("the key is in the map")
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::sorted::SortedMap;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_behaves_like_a_b_tree(
            steps in prop::collection::vec((0u8..6, 0u8..70, 0u32..9), 0..200),
        ) {
            let (mut map, mut tree) = (VecMap::new(), SortedMap::new());
            for (step, key, value) in steps {
                match step {
                    0 => prop_assert_eq!(map.insert(key, value), tree.insert(key, value)),
                    1 => prop_assert_eq!(map.remove(&key), tree.remove(&key)),
                    2 if value == 0 => {
                        map.retain(|known, _| known % 7 != key % 7);
                        tree.retain(|known, _| known % 7 != key % 7);
                    }
                    _ => prop_assert_eq!(map.get_or_default(key), tree.entry(key).or_default()),
                }
                prop_assert!(map.iter().eq(tree.iter()));
            }
        }
    }
}
