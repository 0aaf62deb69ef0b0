//! Names for nodes that have little room. Different names always stay different.

use std::collections::{BTreeMap, BTreeSet};

const SEPARATORS: [char; 5] = ['-', '_', '.', '/', ' '];
/// Without a separator, a shorter common ending is a coincidence, and no word such as `service`.
const WORD_MIN: usize = 6;
/// Fewer letters say nothing.
const LETTERS_MIN: usize = 4;

/// Each name without the beginning and the ending that it shares with most others.
pub(super) fn stems<'a>(names: &[&'a str]) -> Vec<&'a str> {
    let starts = shared_lengths(names, |name| {
        name.rmatch_indices(SEPARATORS).map(|(at, _)| &name[..=at]).collect()
    });
    let ends = shared_lengths(names, |name| {
        let is_word = |end: &&str| {
            end.starts_with(SEPARATORS) || (end.len() >= WORD_MIN && !end.contains(SEPARATORS))
        };
        name.char_indices().map(|(at, _)| &name[at..]).filter(is_word).collect()
    });
    let stem = |(index, name): (usize, &&'a str)| -> &'a str {
        let stem = name.get(starts[index]..name.len() - ends[index]);
        stem.filter(|stem| !stem.is_empty()).unwrap_or(name)
    };
    let stems: Vec<&str> = names.iter().enumerate().map(stem).collect();
    let uses = counts(stems.iter().chain(names).copied());
    stems
        .iter()
        .zip(names)
        .map(|(stem, name)| if uses[stem] == 1 { *stem } else { *name })
        .collect()
}

/// For each name, the length of the first of its `parts` that most names have.
fn shared_lengths(names: &[&str], parts: fn(&str) -> Vec<&str>) -> Vec<usize> {
    let uses = counts(names.iter().flat_map(|name| parts(name)));
    let is_shared = |part: &&str| uses[*part] > (names.len() / 2).max(2);
    names.iter().map(|name| parts(name).into_iter().find(is_shared).map_or(0, str::len)).collect()
}

fn counts<'a>(texts: impl Iterator<Item = &'a str>) -> BTreeMap<&'a str, usize> {
    let mut counts = BTreeMap::new();
    texts.for_each(|text| *counts.entry(text).or_default() += 1);
    counts
}

/// Cuts names to this many letters. They lose their middle, unless that tells them apart.
pub fn shortened(names: &[&str], letters: usize) -> Vec<String> {
    let letters = letters.max(LETTERS_MIN);
    let mut labels: Vec<String> = names.iter().map(|name| without_middle(name, letters)).collect();
    let mut alike: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (index, label) in labels.iter().enumerate() {
        alike.entry(label.clone()).or_default().push(index);
    }
    let mut taken: BTreeSet<String> = alike.keys().cloned().collect();
    for group in alike.values().filter(|group| group.len() > 1) {
        let first = names[group[0]];
        let is_common =
            |at: &usize| group.iter().all(|index| names[*index].starts_with(&first[..*at]));
        let common = first.char_indices().map(|(at, _)| at).rfind(is_common).unwrap_or(0);
        // The word in which they begin to differ is easier to know by its beginning.
        let word = first[..common].rfind(SEPARATORS).map_or(0, |at| at + 1);
        let start = if common - word < letters / 2 { word } else { common };
        for &index in group {
            let rest = format!("{}{}", if start > 0 { "…" } else { "" }, &names[index][start..]);
            let mut label = without_end(&rest, letters);
            if !taken.insert(label.clone()) {
                let number = format!("#{index}");
                label = without_end(&rest, letters.saturating_sub(number.len())) + &number;
            }
            labels[index] = label;
        }
    }
    labels
}

fn without_middle(name: &str, letters: usize) -> String {
    let count = name.chars().count();
    if count <= letters {
        return name.to_owned();
    }
    let end = name.chars().skip(count - (letters - 1) / 2);
    name.chars().take(letters / 2).chain(['…']).chain(end).collect()
}

fn without_end(name: &str, letters: usize) -> String {
    if name.chars().count() <= letters {
        return name.to_owned();
    }
    name.chars().take(letters.saturating_sub(1)).chain(['…']).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_most_names_share_is_left_out_unless_two_would_become_one() {
        let names = ["ts-order-svc", "ts-offer-svc", "ts-user-svc", "ts-redis-svc", "redis"];
        assert_eq!(stems(&names), ["order", "offer", "user", "ts-redis-svc", "redis"]);
        let names = ["cartservice", "adservice", "emailservice", "service", "frontend"];
        assert_eq!(stems(&names), ["cart", "ad", "email", "service", "frontend"]);
    }

    #[test]
    fn names_that_differ_in_their_middle_keep_it() {
        let names = ["payments-refund-worker", "payments-report-worker", "recommendation", "ad"];
        assert_eq!(shortened(&names, 9), ["…refund-…", "…report-…", "reco…tion", "ad"]);
    }

    #[test]
    fn thirty_names_stay_distinct_in_any_room() {
        let name = |at| format!("büro-team{}-backend-shard{}-größe-service", at % 5, at / 5);
        let names: Vec<String> = (0..30).map(name).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        for names in [stems(&names), names] {
            for letters in LETTERS_MIN..45 {
                let labels: BTreeSet<String> = shortened(&names, letters).into_iter().collect();
                assert_eq!(labels.len(), 30, "{labels:?}");
                assert!(labels.iter().all(|label| label.chars().count() <= letters), "{labels:?}");
            }
        }
    }
}
