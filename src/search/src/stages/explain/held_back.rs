//! What has held a search back: a limit that a better candidate has broken, and trials that failed.

use hms_trial::settings::may_repeat_more;
use serde::{Deserialize, Serialize};

use crate::genes::space::Changes;
use crate::goals::limits::Constraint;
use crate::goals::objective::Objective;
use crate::plan::SearchError;
use crate::plan::change::stored_changes;
use crate::plan::conditions::Condition;
use crate::rating::fate::{BrokenLimit, Failures};
use crate::rating::trials::BASELINE;
use crate::stages::Run;

/// A candidate is named if it scores so much higher than the recommendation. Less may be chance.
const LEAD_MIN: f64 = 0.05;

/// The best candidate that has broken a limit.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct HeldBack {
    /// Its changes in words.
    pub changes: Vec<String>,
    /// The share of the baseline's loss that it removes on the search seeds, as a mean of all
    /// objectives.
    pub gain: f64,
    /// Each objective there in words, such as `error rate 31 % → 0.3 %`.
    pub figures: Vec<String>,
    /// The limit.
    #[serde(flatten)]
    pub broken: BrokenLimit,
    /// How to search without that limit, in a sentence.
    pub lift: String,
}

impl HeldBack {
    /// A heading with its sentences.
    pub fn section(&self) -> (String, Vec<String>) {
        let sentences = vec![
            format!(
                "One candidate does better on the search seeds, but has not been checked for \
                 harm: {}.",
                self.figures.join("; ")
            ),
            format!("It exceeds a limit {}.", self.broken.text()),
            format!("Its changes: {}.", self.changes.join("; ")),
            self.lift.clone(),
        ];
        ("Held back by a limit".to_owned(), sentences)
    }
}

impl Run<'_> {
    fn candidates(&self) -> impl Iterator<Item = &Changes> {
        let all = self.search.history.iter().map(|tried| &tried.changes);
        all.filter(|changes| !changes.is_empty())
    }

    /// `None` if no candidate has failed.
    pub(in crate::stages) fn failures(&self) -> Option<Failures> {
        let errors: Vec<&str> =
            self.candidates().filter_map(|changes| self.trials.error_of(changes)).collect();
        errors
            .first()
            .map(|first| Failures { candidates: errors.len(), first_error: (*first).to_owned() })
    }

    /// Ends a search that has learned nothing, since a trial of each of its candidates has failed.
    pub(in crate::stages) fn refuse_if_all_have_failed(&self) -> Result<(), SearchError> {
        match self.failures().filter(|failed| failed.candidates == self.candidates().count()) {
            Some(Failures { candidates, first_error }) => {
                Err(SearchError::CandidatesFailed { candidates, first_error })
            }
            None => Ok(()),
        }
    }

    /// The best candidate that has broken a limit, if it scores clearly higher than what is
    /// `recommended`.
    pub(super) fn held_back(
        &mut self,
        recommended: &Changes,
    ) -> Result<Option<HeldBack>, SearchError> {
        let batch = (Condition::Scenario, self.search.member_seeds());
        self.trials.run(std::slice::from_ref(recommended), &[batch])?;
        Ok(self.best_beyond_limits(recommended))
    }

    fn best_beyond_limits(&self, recommended: &Changes) -> Option<HeldBack> {
        let Run { plan, trials, search, .. } = self;
        let seeds = search.member_seeds();
        let baseline = trials.mean(BASELINE, (Condition::Scenario, seeds)).ok()?;
        let measured = |changes: &Changes| {
            let has_run = trials.seeds_run(changes, seeds).len() == seeds.len();
            let own = has_run.then(|| trials.mean(changes, (Condition::Scenario, seeds)))?.ok()?;
            Some((search.scoring.score(&baseline, &own, plan.space.size(changes)), own))
        };

        let mut to_beat = measured(recommended)?.0 + LEAD_MIN;
        let mut best = None;
        for changes in self.candidates() {
            // Lifting a limit would not help one that is known to do harm.
            if let Some((score, own)) = measured(changes).filter(|(score, _)| *score > to_beat)
                && !trials.does_harm(changes)
                && let Some(broken) = trials.broken_limit(changes)
                && !broken.condition.always_keeps(broken.limit)
            {
                to_beat = score;
                best = Some((changes, own, broken));
            }
        }

        let (changes, own, broken) = best?;
        let figure = |(at, objective): (usize, &Objective)| {
            let [before, after] =
                [&baseline, &own].map(|side| objective.reported(side.losses[at]).0);
            format!("{} {} → {}", objective.phrase(), objective.text(before), objective.text(after))
        };
        Some(HeldBack {
            changes: stored_changes(plan, changes).into_iter().map(|change| change.text).collect(),
            gain: search.scoring.gain(&baseline, &own),
            figures: trials.criteria().objectives.iter().enumerate().map(figure).collect(),
            lift: self.way_to_lift(broken.limit, changes),
            broken,
        })
    }

    fn way_to_lift(&self, limit: Constraint, changes: &Changes) -> String {
        let name = limit.objectives()[0].name();
        if self.plan.method.has_stated_limits {
            format!("To lift the limit, add \"{name}\" to `unconstrained`.")
        } else if limit == Constraint::DuplicateWrites {
            let inputs = self.plan.inputs();
            let stack = self.plan.space.apply(changes);
            if may_repeat_more(inputs.stated_scenario(), inputs.stack(), &stack) {
                "To lift the limit, use --allow-duplicate-writes.".to_owned()
            } else {
                "It adds no retry of a write, but your existing retries repeat more writes."
                    .to_owned()
            }
        } else if limit.is_tradable() {
            let present = self.trials.criteria().objectives.iter().map(|present| present.key());
            let flags: Vec<String> =
                present.chain([name]).map(|name| format!("--objective {name}")).collect();
            format!("To lift the limit, make it an objective: {}.", flags.join(" "))
        } else {
            format!("Only a campaign can lift this limit, with unconstrained = [\"{name}\"].")
        }
    }
}
