//! How far the model follows the lines of a proxy's file that state none of its settings.

use hms_machine::sorted::{SortedMap, SortedSet};

use crate::source::Place;

/// What a review must know of such lines.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The lines that the model follows, such as those that select the requests of a setting.
    pub followed: SortedSet<Place>,
    /// The lines in which settings stand beside other directives, each without these settings and
    /// without secrets.
    pub without_settings: SortedMap<Place, String>,
    /// The lines that the model lacks, although they can save a request that would fail.
    /// Each has the service whose calls it concerns, if that is known.
    pub unread_remedies: SortedMap<Place, Option<String>>,
    /// The rules of which the model cannot tell which requests they take.
    pub undecided: Vec<UndecidedRule>,
    /// The backends whose operations need not all take one rule, so that an export decides for each.
    pub(crate) divided: SortedSet<String>,
}

/// A rule that may give some calls other values than the model does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UndecidedRule {
    /// Its line.
    pub place: Place,
    /// The called service, by its name in the model.
    pub service: String,
    /// The keys of these values.
    pub keys: Vec<&'static str>,
}
