//! An ordered map in one vector.

use std::ops::Index;

/// Faster and smaller than a B-tree where keys are looked up all the time and seldom added: an
/// insertion moves the entries behind it. Iterates in the order of its keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct VecMap<K, V>(Vec<(K, V)>);

impl<K, V> Default for VecMap<K, V> {
    fn default() -> Self {
        VecMap(Vec::new())
    }
}

impl<K: Ord + Copy, V> VecMap<K, V> {
    pub(crate) fn new() -> Self {
        VecMap::default()
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[inline(always)]
    fn search(&self, key: &K) -> Result<usize, usize> {
        let position = self.0.partition_point(|(known, _)| known < key);
        if self.0.get(position).is_some_and(|(known, _)| known == key) {
            Ok(position)
        } else {
            Err(position)
        }
    }

    pub(crate) fn contains_key(&self, key: &K) -> bool {
        self.search(key).is_ok()
    }

    #[inline]
    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.search(key).ok().map(|position| &self.0[position].1)
    }

    #[inline]
    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.search(key).ok().map(|position| &mut self.0[position].1)
    }

    #[inline]
    pub(crate) fn get_or_insert_with(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        let position = self.search(&key).unwrap_or_else(|position| {
            self.insert_at(position, key, make);
            position
        });
        &mut self.0[position].1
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
            Ok(position) => Some(std::mem::replace(&mut self.0[position].1, value)),
            Err(position) => {
                self.insert_at(position, key, || value);
                None
            }
        }
    }

    #[cold]
    fn insert_at(&mut self, position: usize, key: K, make: impl FnOnce() -> V) {
        // Most maps hold one entry or two, and a large cluster has many of them.
        if self.0.len() < 4 {
            self.0.reserve_exact(1);
        }
        self.0.insert(position, (key, make()));
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        self.search(key).ok().map(|position| self.0.remove(position).1)
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.0.retain_mut(|(key, value)| keep(key, value));
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &V)> + Clone {
        self.0.iter().map(|(key, value)| (key, value))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.0.iter_mut().map(|(key, value)| (&*key, value))
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.0.iter().map(|(key, _)| key)
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &V> + Clone {
        self.0.iter().map(|(_, value)| value)
    }

    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.0.iter_mut().map(|(_, value)| value)
    }
}

/// Positions of replicas are usually all there, so that a key is its own index.
impl<V> VecMap<usize, V> {
    #[inline]
    pub(crate) fn at(&mut self, position: usize) -> &mut V
    where
        V: Default,
    {
        if self.0.get(position).is_some_and(|(key, _)| *key == position) {
            &mut self.0[position].1
        } else {
            self.get_or_default(position)
        }
    }
}

impl<K: Ord + Copy, V> Index<&K> for VecMap<K, V> {
    type Output = V;

    #[inline]
    fn index(&self, key: &K) -> &V {
        self.get(key).expect("the key is in the map")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_behaves_like_a_b_tree(steps in prop::collection::vec((0u8..3, 0u8..20, 0u32..9), 0..80)) {
            let (mut map, mut tree) = (VecMap::new(), BTreeMap::new());
            for (step, key, value) in steps {
                match step {
                    0 => prop_assert_eq!(map.insert(key, value), tree.insert(key, value)),
                    1 => prop_assert_eq!(map.remove(&key), tree.remove(&key)),
                    _ => prop_assert_eq!(map.get_or_default(key), tree.entry(key).or_default()),
                }
                prop_assert!(map.iter().eq(tree.iter()));
            }
        }
    }
}
