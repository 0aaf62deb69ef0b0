//! Orders services so that callers stand before their callees.

use hms_machine::sorted::{SortedMap, SortedSet};

/// The services that can be reached from `starts`, in reverse postorder of a depth-first search.
/// Only a call that closes a cycle leads backwards in it.
pub(crate) fn callers_first<T: Copy + Ord>(starts: &[T], calls: &SortedMap<T, Vec<T>>) -> Vec<T> {
    let mut order = Vec::new();
    let mut seen = SortedSet::new();
    for &start in starts {
        if !seen.insert(start) {
            continue;
        }
        // Each service on the path, and how many of its calls were followed.
        let mut path = vec![(start, 0)];
        while let Some((service, followed)) = path.pop() {
            let Some(&callee) = calls.get(&service).and_then(|list| list.get(followed)) else {
                order.push(service);
                continue;
            };
            path.push((service, followed + 1));
            if seen.insert(callee) {
                path.push((callee, 0));
            }
        }
    }
    order.reverse();
    order
}
