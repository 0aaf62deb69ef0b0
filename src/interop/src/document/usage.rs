//! Which values of a document its readers have asked for.

use hms_machine::sorted::SortedMap;

/// How much of a value is accounted for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mark {
    #[default]
    Unused,
    /// Its key was asked for. The keys below it have marks of their own.
    Key,
    All,
}

/// By the index of a value.
#[derive(Clone, Debug, Default)]
pub(super) struct Usage {
    marks: Vec<Mark>,
    /// The key that a reader has missed, for a value whose own is nearly that.
    pub(super) meant: SortedMap<usize, String>,
}

impl Usage {
    pub(super) fn get(&self, index: usize) -> Mark {
        self.marks.get(index).copied().unwrap_or_default()
    }

    pub(super) fn raise(&mut self, index: usize, mark: Mark) {
        self.marks.resize(self.marks.len().max(index + 1), Mark::Unused);
        self.marks[index] = self.marks[index].max(mark);
    }
}

/// Whether a word differs from a known one only in case, or by one slip of the hand.
pub fn is_misspelling(word: &str, known: &str) -> bool {
    let starts = word.bytes().zip(known.bytes()).take(1);
    let ends = word.bytes().last().zip(known.bytes().last());
    // One slip leaves one end as it is, which rules out most words cheaply.
    word != known
        && known.len() > 3
        && known.starts_with(char::is_alphabetic)
        && word.len().abs_diff(known.len()) <= 1
        && starts.chain(ends).any(|(letter, other)| letter.eq_ignore_ascii_case(&other))
        && strsim::osa_distance(&word.to_ascii_lowercase(), &known.to_ascii_lowercase()) <= 1
}
