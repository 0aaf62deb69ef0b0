//! A verdict in words.

use hms_evolve::proof::bootstrap::Interval;
use hms_study::outcomes::{Figure, Setback, Severity};
use hms_study::units::{percent, signed_change};

use super::family::Family;
use crate::goals::limits::Constraint;
use crate::goals::objective::Objective;
use crate::plan::criteria::Compliance;
use crate::stages::verdict::{Comparison, Confirmation, Finding, Outcome};

const WRITES: &str = "Writes executed twice";
/// What to do if nothing is confirmed, and no other remedy is known.
pub(crate) const KEEP: &str = "Keep your settings.";

/// The same if those settings are infeasible.
const RELAX: &str = "Nothing is recommended, since your settings miss a constraint: try more genes, \
    ranges or seeds, or relax it.";

/// The least share of a gain that is named if it consists of fallback responses, and the share
/// from which that is all of it.
const FALLBACKS_NAMED: f64 = 0.05;
const FALLBACKS_ALL: f64 = 0.95;

impl Comparison {
    /// Says how much of the fall in errors is fallback responses, which count as successes.
    pub fn fallbacks_in_gain(&self) -> Option<String> {
        let Comparison { baseline, optimized, .. } = self;
        let fall = baseline.error_rate - optimized.error_rate;
        let share = (optimized.fallback_rate - baseline.fallback_rate) / fall;
        if fall <= 0.0 || share < FALLBACKS_NAMED {
            return None;
        }

        let part = if share < FALLBACKS_ALL {
            format!("{:.0} %", 100.0 * share)
        } else {
            "All".to_owned()
        };
        let [before, after] = [baseline.fallback_rate, optimized.fallback_rate].map(percent);
        Some(format!(
            "{part} of the fall in errors is fallback responses ({before} → {after} of the requests)."
        ))
    }
}

impl Confirmation {
    pub(super) fn in_scenario(&self) -> &Comparison {
        &self.comparisons[0]
    }

    pub(crate) fn warnings(&self) -> Vec<String> {
        let who = if self.is_baseline { "Your settings violate" } else { "The winner violates" };
        let missed = |text| format!("{who} a constraint on the held-out seeds: {text}.");
        let mut warnings = Vec::from_iter(self.setbacks.iter().map(Setback::warning));
        warnings.extend(self.missed.iter().map(missed));
        for comparison in &self.comparisons {
            for constraint in &comparison.violated {
                if self.is_told(comparison, *constraint) {
                    continue;
                }
                let [before, after] =
                    [&comparison.baseline, &comparison.optimized].map(|side| constraint.of(side));
                let change = constraint.change(before, after);
                let condition = comparison.condition.phrase();
                warnings.push(format!("The changes exceed a limit {condition}: {change}."));
            }
        }
        warnings.extend(self.family.as_ref().and_then(|family| family.harm_text(self.seeds.len())));
        let is_cost =
            |outcome: &&Outcome| outcome.finding == Finding::Worse && self.finding.is_confirmed();
        for outcome in self.outcomes.iter().filter(is_cost) {
            let [before, after] = outcome.texts();
            let name = outcome.objective.phrase();
            warnings.push(format!("The changes are a trade-off: {name} {before} → {after}."));
        }
        warnings
    }

    /// Whether another warning says the same as one about this limit.
    fn is_told(&self, comparison: &Comparison, limit: Constraint) -> bool {
        let has = |figure: Figure| {
            let phrase = comparison.condition.phrase();
            self.setbacks
                .iter()
                .any(|setback| setback.figure == figure && setback.condition == phrase)
        };
        match limit {
            Constraint::ErrorRate => has(Figure::Errors),
            // More errors are fewer full responses too.
            Constraint::FullResponses => {
                has(Figure::Fallbacks) || comparison.violated.contains(&Constraint::ErrorRate)
            }
            Constraint::AsyncCalls => has(Figure::AsyncLoss),
            Constraint::DuplicateWrites => has(Figure::DuplicateWrites),
            _ => false,
        }
    }

    pub(crate) fn headlines(&self) -> Vec<String> {
        let Comparison { baseline, optimized, .. } = self.in_scenario();
        let has_changes = !self.is_baseline;
        let mut headlines =
            Vec::from_iter(self.outcomes.iter().map(|outcome| self.headline_of(outcome)));
        if self.outcomes.iter().all(|outcome| outcome.objective != Objective::error_rate()) {
            let texts = [baseline.error_rate, optimized.error_rate].map(percent);
            headlines.push(self.headline("Error rate", texts, self.error_rate_improvement));
        }
        if let Some(text) = self.in_scenario().fallbacks_in_gain().filter(|_| has_changes) {
            headlines[0] += &format!(" {text}");
        }
        let duplicates = baseline.duplicate_writes.zip(optimized.duplicate_writes);
        if let Some((before, after)) = duplicates.filter(|_| has_changes) {
            headlines.push(self.headline(WRITES, [before, after].map(percent), None));
        }
        let family = self.family.as_ref().filter(|_| self.finding.is_confirmed());
        headlines.extend(family.and_then(Family::rest_text));
        headlines.extend(family.and_then(Family::range_text));
        headlines
    }

    /// The headline of one objective.
    fn headline_of(&self, outcome: &Outcome) -> String {
        let objective = &outcome.objective;
        let mut fall = outcome.improvement;
        // A number that is maximized, such as the goodput, rises when it improves.
        if objective.value(1.0) < 0.0 {
            fall = fall.map(|gain| Interval {
                estimate: -gain.estimate,
                low: -gain.high,
                high: -gain.low,
            });
        }
        let text = self.headline(objective.label(), outcome.texts(), fall);
        if objective.is_rate() {
            return text.replacen(" (", " (mistakes ", 1);
        }
        // The change of a share that is maximized is that of its distance from 100 %.
        if objective.value(0.0) > 0.0 { text.replacen(" (", " (loss ", 1) } else { text }
    }

    /// A figure before and after the changes, with the share by which it falls.
    fn headline(&self, name: &str, [before, after]: [String; 2], fall: Option<Interval>) -> String {
        let assumed = match &self.family {
            Some(family) if name != WRITES && !family.by_fault.is_empty() => {
                " in assumed incidents"
            }
            Some(_) if name != WRITES => " under assumed values",
            Some(_) | None => "",
        };
        let today = format!("{name}{assumed}: {before} with your settings");
        if self.is_baseline {
            return format!("{today}.");
        }
        format!("{today}, {after} optimized{}.", relative(fall))
    }

    /// What the held-out seeds say, and what to do. The search has `tried` candidates, and
    /// `otherwise` is the advice if the gain is not confirmed.
    pub(crate) fn conclusion(&self, tried: usize, otherwise: &str) -> String {
        let count = self.in_scenario().seeds;
        let seeds = format!("{count} held-out seeds");
        let confirmed = match self.family {
            Some(_) => format!("in {count} newly drawn cases, which the search never used"),
            None => format!("on {seeds}, which the search never used"),
        };
        let reason = match self.finding {
            Finding::Confirmed | Finding::ConfirmedWithWarnings
                if self.compliance == Compliance::Repaired =>
            {
                let effect = if self.missed.is_empty() { "mend that" } else { "come nearer to it" };
                return format!(
                    "Your settings miss a constraint, and the changes {effect}. This is confirmed \
                     {confirmed}."
                );
            }
            Finding::Infeasible if self.is_baseline => {
                format!("Infeasible: none of {tried} candidates comes nearer to the constraints")
            }
            Finding::Infeasible => {
                format!("Infeasible: the best of {tried} candidates misses a constraint on {seeds}")
            }
            Finding::Confirmed => return format!("The gain is confirmed {confirmed}."),
            Finding::ConfirmedWithWarnings => {
                return format!(
                    "The gain is confirmed {confirmed}. Apply it only if you accept the cost above."
                );
            }
            Finding::Worse if let Some(objection) = &self.objection => {
                let reason = match (objection.figure, objection.severity) {
                    _ if !objection.is_significant => {
                        "may do harm, and the cases were too few to tell"
                    }
                    (Figure::Collapse, _) => "create a collapse from which your settings recover",
                    (Figure::DuplicateWrites, _) => "execute more writes twice",
                    (_, Severity::Harm) => "do harm",
                    (_, Severity::Worse) => "would not pass `hms review`",
                };
                format!("Worse: the changes {reason}")
            }
            Finding::Worse => format!("Worse: the changes are significantly worse on {seeds}"),
            Finding::Inconclusive => {
                format!("Inconclusive: the difference is not significant on {seeds}")
            }
            Finding::TooSmall => format!("The gain on {seeds} is too small to matter"),
            Finding::NothingFound => {
                format!("None of {tried} candidates gained enough without doing harm elsewhere")
            }
        };
        format!("{reason}. {}", if self.is_baseline_infeasible { RELAX } else { otherwise })
    }
}

/// An improvement as the change of the figure, with its interval: ` (−66 %, 95 % CI −61 to −78)`.
pub(crate) fn relative(improvement: Option<Interval>) -> String {
    let Some(Interval { estimate, low, high }) = improvement else { return String::new() };
    // The interval runs from the smaller effect to the larger one, or from a fall to a rise.
    let (first, second) = if low > 0.0 { (low, high) } else { (high, low) };
    format!(
        " ({} %, 95 % CI {} to {})",
        signed_change(estimate),
        signed_change(first),
        signed_change(second)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_improvement_reads_as_a_fall_and_a_rest_of_errors_is_not_rounded_away() {
        let text = |estimate, low, high| relative(Some(Interval { estimate, low, high }));
        assert_eq!(text(0.66, 0.61, 0.78), " (−66 %, 95 % CI −61 to −78)");
        assert_eq!(text(-0.2, -0.3, -0.1), " (+20 %, 95 % CI +10 to +30)");
        assert_eq!(text(-0.02, -0.09, 0.04), " (+2 %, 95 % CI −4 to +9)");
        assert_eq!(text(0.9996, 0.9951, 1.0), " (−99.9 %, 95 % CI −99.5 to −100)");
    }
}
