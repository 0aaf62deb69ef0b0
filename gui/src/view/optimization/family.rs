//! The candidates of a search, prepared for the view Evolution.

use std::collections::BTreeMap;

use hms_search::Objective;
use hms_search::charts::{Evolution, Fate, Spread};

/// A family tree, with what would take too long to find in every frame.
#[derive(Clone, Debug)]
pub struct Family {
    /// The candidates.
    pub evolution: Evolution,
    /// What their values are.
    pub objectives: Vec<Objective>,
    /// The changes that members have had.
    pub spread: Vec<Spread>,
    /// Why candidates are not in the population, each reason with their positions. Harm comes first.
    pub dropped: Vec<(String, Vec<usize>)>,
}

impl Family {
    /// Prepares a tree.
    pub fn of(evolution: Evolution, objectives: Vec<Objective>) -> Family {
        let mut dropped: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (at, candidate) in evolution.candidates.iter().enumerate().skip(1) {
            let reason = match candidate.fate {
                Fate::Leads | Fate::Kept => continue,
                Fate::Harmful | Fate::OverLimit => &candidate.reason,
                Fate::Replaced | Fate::Stopped | Fate::TooLittle | Fate::Failed => {
                    candidate.fate.phrase()
                }
            };
            dropped.entry((!candidate.is_unsafe(), candidate.fate, reason)).or_default().push(at);
        }

        let dropped = dropped.into_iter().map(|((.., reason), all)| (reason.to_owned(), all));
        Family { dropped: dropped.collect(), spread: evolution.spread(), evolution, objectives }
    }
}
