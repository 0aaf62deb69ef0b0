use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Included};

use proptest::prelude::*;

use super::*;

/// Steps on keys that fill several chunks: a kind of step, and two keys.
fn steps() -> impl Strategy<Value = Vec<(u8, u16, u16)>> {
    prop::collection::vec((0u8..40, 0u16..400, 0u16..400), 0..700)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn a_map_does_what_the_standard_one_does(ascending in 0u16..200, steps in steps()) {
        let mut ours: SortedMap<_, _> = (0..ascending).map(|key| (key, 0)).collect();
        let mut theirs: BTreeMap<_, _> = (0..ascending).map(|key| (key, 0)).collect();

        for (kind, key, other) in steps {
            let (low, high) = (key.min(other), key.max(other) + 1);
            match kind {
                0 => {
                    ours.retain(|key, _| !(low..high).contains(key));
                    theirs.retain(|key, _| !(low..high).contains(key));
                }
                1 => {
                    prop_assert!(ours.range(low..high).eq(theirs.range(low..high)));
                    let bounds = (Excluded(low), Included(high));
                    prop_assert!(ours.range(bounds).rev().eq(theirs.range(bounds).rev()));
                }
                2 => prop_assert_eq!(
                    ours.remove_if(|key, _| key % 7 == low % 7),
                    theirs.extract_if(.., |key, _| key % 7 == low % 7).collect::<Vec<_>>()
                ),
                3..6 => prop_assert_eq!(ours.pop_first(), theirs.pop_first()),
                6..12 => prop_assert_eq!(ours.remove(&key), theirs.remove(&key)),
                12..24 => prop_assert_eq!(
                    ours.entry(key).and_modify(|value| *value += 1).or_insert(other),
                    theirs.entry(key).and_modify(|value| *value += 1).or_insert(other)
                ),
                _ => prop_assert_eq!(ours.insert(key, other), theirs.insert(key, other)),
            }
            prop_assert_eq!(
                (ours.len(), ours.get(&other), ours.last_key_value()),
                (theirs.len(), theirs.get(&other), theirs.last_key_value())
            );
        }

        prop_assert_eq!(format!("{ours:?}"), format!("{theirs:?}"));
        prop_assert_eq!(ours, theirs.into_iter().collect());
    }

    #[test]
    fn sets_relate_as_the_standard_ones_do(
        first in prop::collection::btree_set(0u8..6, 0..5),
        second in prop::collection::btree_set(0u8..6, 0..5),
    ) {
        let ours = |set: &BTreeSet<u8>| set.iter().copied().collect::<SortedSet<_>>();
        let (one, other) = (ours(&first), ours(&second));
        prop_assert!(one.difference(&other).eq(first.difference(&second)));
        prop_assert!(one.intersection(&other).eq(first.intersection(&second)));
        prop_assert_eq!(
            (one.is_subset(&other), one.is_disjoint(&other), one.cmp(&other)),
            (first.is_subset(&second), first.is_disjoint(&second), first.cmp(&second))
        );
    }
}

#[test]
fn descending_keys_behind_a_full_chunk_share_their_chunks() {
    let map: SortedMap<u32, ()> = (0..64).chain((64..6_400).rev()).map(|key| (key, ())).collect();
    assert!(map.keys().copied().eq(0..6_400));
    assert!(map.chunks.len() <= 200, "{} chunks", map.chunks.len());
}
