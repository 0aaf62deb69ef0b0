//! The unread lines that could reverse a verdict.
//!
//! Any changed line that the model lacks keeps a review from passing. Only a line that decides how
//! failures are handled also keeps it from failing: a new image excuses no harm.

use hms_interop::source::Place;

use super::differences::Difference;
use super::edits::Edit;
use super::proposal::Group;
use super::result::{Finding, Remark};
use crate::import::lock::Lock;

/// Parts of the paths in an EnvoyFilter, each with the topic of the edits that it can overrule.
const FILTERS: [(&str, &str); 3] =
    [("retry_policy", "route"), ("route.timeout", "route"), ("outlier_detection", "outlier")];

/// An unread line that could reverse a verdict.
#[derive(Debug)]
pub(super) struct Doubt {
    pub(super) remark: Remark,
    /// The ids of the changes whose harm it could prevent.
    changes: Vec<String>,
}

impl Doubt {
    /// A doubt about the groups whose changing edits all pass a test.
    fn new(text: &str, place: &Place, groups: &[Group], concerns: impl Fn(&Edit) -> bool) -> Doubt {
        let concerned = groups.iter().filter(|group| {
            group.edits.iter().any(&concerns)
                && group.edits.iter().filter(|edit| edit.changes_value()).all(&concerns)
        });
        Doubt {
            remark: Remark { text: text.to_owned(), place: Some(place.clone()) },
            changes: concerned.map(|group| group.change.id.clone()).collect(),
        }
    }

    pub(super) fn could_reverse(&self, finding: &Finding) -> bool {
        finding.accept.as_ref().is_some_and(|id| self.changes.contains(id))
    }
}

/// The doubts that the new files raise about these changes.
pub(super) fn doubts(new: &Lock, differences: &[Difference<'_>], groups: &[Group]) -> Vec<Doubt> {
    let mut doubts = Vec::new();
    let text = "The model lacks this line, which could reverse the verdict.";
    for added in differences.iter().filter(|difference| difference.is_in(new)) {
        if added.object.name.starts_with("EnvoyFilter ")
            && let Some((_, topic)) =
                FILTERS.iter().find(|(part, _)| added.field.path.contains(part))
        {
            doubts.push(Doubt::new(text, &added.place, groups, |edit| edit.topic() == *topic));
        } else if let Some(service) = new.coverage.unread_remedies.get(&added.place)
            && !added.is_followed_line()
        {
            let concerns = |edit: &Edit| service.is_none() || edit.service() == service.as_deref();
            doubts.push(Doubt::new(text, &added.place, groups, concerns));
        }
    }
    doubts.retain(|doubt| !doubt.changes.is_empty());
    doubts.dedup_by(|doubt, earlier| doubt.changes == earlier.changes);

    // These prevent a pass even if they are old, since they decide which calls get a new value. But
    // most files have such a rule, so only a new one puts harm in doubt.
    let text = "HMS cannot tell which requests this rule takes, which could reverse the verdict.";
    for rule in &new.coverage.undecided {
        let concerns = |edit: &Edit| {
            edit.service() == Some(&rule.service) && rule.keys.contains(&edit.key.as_str())
        };
        if groups.iter().flat_map(|group| &group.edits).any(concerns) {
            let is_new =
                differences.iter().any(|added| added.is_in(new) && added.place == rule.place);
            doubts.push(Doubt::new(text, &rule.place, groups, |edit| is_new && concerns(edit)));
        }
    }
    doubts
}
