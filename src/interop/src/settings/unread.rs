//! Reports what the files state and no reader has used.
//!
//! **Contract.** Every such key is named, once however often it stands. Likely typing mistakes come
//! first, then what could change a result, and all the rest in one line. No value is quoted.

use hms_machine::sorted::SortedMap;

use crate::document::{Node, is_misspelling};
use crate::note::{Note, NoteKind};
use crate::source::Place;

/// Parts of the keys that could change a result, without case and punctuation.
const SIGNIFICANT: &str = "affinity attempt backoff balanc breaker bulkhead canary circuit \
    concurren connectionpool consecutive dapr deadline eject exception failover failure hash \
    hedg limitconn limitrp linkerd maxconn maxpending maxrequest maxstream mirror outlier overload \
    predicate queue ratelimit replicas retri retry slowstart snippet sticky threshold throttl \
    timeout topology trafficdistribution trafficpolicy upstream warmup weight";
/// Parts of keys that only sound so: they concern idle connections, clients, logs or rollouts.
const HARMLESS: &str = "accesslog client hashbucket hashmax idle keepalive lingering nodeaffinity \
    progressdeadline ssl stats strategy timeouthttprequest tracing";
/// A longer file has data, and no settings.
const LINES_SEARCHED: usize = 5_000;
/// The most characters of a key that a note shows.
const KEY_LENGTH_MAX: usize = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    Misspelled,
    Significant,
    Other,
}

/// What was not used, each with its first place and the number of its places.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Unread(SortedMap<(Weight, String), (Place, usize)>);

fn has_part(key: &str, parts: &str) -> bool {
    let plain = key.to_ascii_lowercase().replace(|sign: char| !sign.is_ascii_alphanumeric(), "");
    parts.split(' ').any(|part| plain.contains(part))
}

fn is_significant(key: &str) -> bool {
    has_part(key, SIGNIFICANT) && !has_part(key, HARMLESS)
}

/// Whether a key, in any format, sounds like a timeout or a retry of calls.
pub(super) fn is_of_calls(key: &str) -> bool {
    has_part(key, "attempts circuitbreaker deadline retries retry timeout")
}

/// Whether a text in an unknown format seems to state timeouts, retries, replicas or calls.
pub fn has_relevant_keys(text: &str) -> bool {
    text.lines().take(LINES_SEARCHED).any(|line| {
        let line = line.trim_start_matches([' ', '\t', '-']);
        let (key, value) = line.split_once([':', '=', ' ']).unwrap_or_default();
        let authority = value.split_once("://").and_then(|(_, rest)| rest.split(['/', '"']).next());
        let is_internal = |host: &str| {
            host.contains(".svc")
                || !(host.is_empty() || host.contains('.') || host.contains("localhost"))
        };
        !key.starts_with('#')
            && (is_of_calls(key)
                || has_part(key, "dependson replica reverseproxy upstream")
                || authority.is_some_and(is_internal))
    })
}

fn has_significant_key(node: Node<'_>) -> bool {
    let counts = |(key, value)| {
        is_significant(key) || (!has_part(key, HARMLESS) && has_significant_key(value))
    };
    node.entries().any(counts) || node.items().any(has_significant_key)
}

/// Whether it is a default that charts and dumps write out, and that the model has.
fn is_default(key: &str, value: Node<'_>) -> bool {
    matches!((key, value.as_str()), (_, Some("None" | "Cluster")) | ("successThreshold", Some("1")))
}

fn quoted(key: &str) -> String {
    format!("`{}`", String::from_iter(key.escape_debug().take(KEY_LENGTH_MAX)))
}

fn with_count(text: &str, count: usize) -> String {
    if count > 1 { format!("{text} ({count} places)") } else { text.to_owned() }
}

/// Keeps the first of the notes that ignore the same thing in several places.
fn merge_repeated(notes: &mut Vec<Note>) {
    let mut counts: SortedMap<String, usize> = SortedMap::new();
    notes.retain(|note| {
        note.kind != NoteKind::Ignored
            || *counts.entry(note.text.clone()).and_modify(|count| *count += 1).or_insert(1) == 1
    });
    for note in notes.iter_mut().filter(|note| note.kind == NoteKind::Ignored) {
        note.text = with_count(&note.text, counts[&note.text]);
    }
}

impl Unread {
    fn add(&mut self, weight: Weight, text: String, place: Place) {
        self.0.entry((weight, text)).or_insert((place, 0)).1 += 1;
    }

    /// Adds something that could change a result. Equal texts become one note.
    pub(super) fn add_significant(&mut self, text: impl Into<String>, place: Place) {
        self.add(Weight::Significant, text.into(), place);
    }

    /// Adds a word if it is nearly one of the `known` ones, and returns whether it is.
    pub(super) fn add_misspelled(&mut self, word: &str, known: &[&str], place: Place) -> bool {
        let Some(meant) = known.iter().find(|keyword| is_misspelling(word, keyword)) else {
            return false;
        };
        let text = format!("{} is not read; did you mean `{meant}`?", quoted(word));
        self.add(Weight::Misspelled, text, place);
        true
    }

    /// Adds a directive or a property of a system whose reader uses the `known` ones.
    pub(super) fn add_key(&mut self, system: &str, key: &str, known: &[&str], place: Place) {
        if self.add_misspelled(key, known, place.clone()) {
            return;
        }
        if is_significant(key) {
            self.add_significant(format!("{system}: {} is not modelled", quoted(key)), place);
        } else {
            self.add(Weight::Other, quoted(key), place);
        }
    }

    /// Adds the keys below a value that no reader has asked for. `owner` is its kind or its system.
    pub(super) fn add_rest(&mut self, owner: &str, node: Node<'_>) {
        for (parent, key, value) in node.unused() {
            let place = value.place();
            let path = match parent {
                "" | "spec" | "annotations" | "data" => quoted(key),
                _ => quoted(&format!("{parent}.{key}")),
            };
            if let Some(meant) = value.meant_key() {
                self.add_misspelled(key, &[&meant], place);
            } else if !has_part(key, HARMLESS)
                && !has_part(parent, HARMLESS)
                && !is_default(key, value)
                && (is_significant(key) || is_significant(parent) || has_significant_key(value))
            {
                self.add_significant(format!("{owner}: {path} is not modelled"), place);
            } else {
                self.add(Weight::Other, path, place);
            }
        }
    }

    /// Adds what was left of a file inside another, with the places that `outer` gives.
    pub(super) fn add_inner(&mut self, inner: Unread, outer: impl Fn(&Place) -> Place) {
        for (key, (place, count)) in inner.0 {
            self.0.entry(key).or_insert((outer(&place), 0)).1 += count;
        }
    }

    /// Puts what could change a result before the readers' own notes, and the rest after them.
    pub(super) fn report(self, notes: &mut Vec<Note>) {
        merge_repeated(notes);
        let (rest, first): (Vec<_>, Vec<_>) =
            self.0.into_iter().partition(|((weight, _), _)| *weight == Weight::Other);
        let first = first.into_iter().map(|((weight, text), (place, count))| {
            Note::new(
                if weight == Weight::Misspelled { NoteKind::Unknown } else { NoteKind::Ignored },
                with_count(&text, count),
                Some(place),
            )
        });
        notes.splice(..0, first);
        let place = rest.first().map(|(_, (place, _))| place.clone());
        let keys = rest.iter().map(|((_, key), _)| key);
        let listing = Note::listing(NoteKind::Ignored, "other keys", keys);
        notes.extend(listing.map(|note| Note { place, ..note }));
    }
}
