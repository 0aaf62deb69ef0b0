//! Orders things by a score.

use hms_machine::sort::SharedSort;

/// The items by descending score; equal ones keep their order.
pub fn ranked<T>(items: impl IntoIterator<Item = T>, score: impl Fn(&T) -> f64) -> Vec<T> {
    let mut scored = Vec::from_iter(items.into_iter().map(|item| (score(&item), item)));
    scored.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));
    scored.into_iter().map(|(_, item)| item).collect()
}
