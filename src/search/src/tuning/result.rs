//! The result of a search of a scenario, and its sentences. Terminal, report and JSON all take
//! their words and figures from here.

use std::collections::BTreeSet;
use std::path::PathBuf;

use hms_evolve::proof::bootstrap::Interval;
use hms_inputs::parameters::number;
use hms_stack::Value;
use hms_trial::settings::Scope;
use serde_json::json;

use super::attack::StressTest;
use super::conditions::Condition;
use super::figures::{Constraint, Figures, Objective};
use super::search::{SearchEnd, Step};
use super::space::Gene;
use super::verdict::{Comparison, Confirmation, Finding, repeats_writes};
use crate::units::{percent, time_text};

/// The most services that the place of a change names. Its stack file has them all.
const CALLEES_NAMED: usize = 4;

/// One change to the baseline.
#[derive(Clone, Debug)]
pub struct Change {
    /// What is changed, and where.
    pub gene: Gene,
    /// The new value.
    pub value: Value,
    /// Its share of the gain, from 0 to 1: what is lost without it on the validation seeds, scaled
    /// so that all shares add up to 1.
    pub share: f64,
}

/// The result of a search of a scenario.
#[derive(Clone, Debug)]
pub struct TuningResult {
    /// The name of the scenario.
    pub scenario: String,
    /// The name of the baseline.
    pub baseline: String,
    /// Whether the scenario has SLOs.
    pub has_slos: bool,
    /// Whether the baseline misses any of them on the search seeds.
    pub misses_slos: bool,
    /// What a user must know about the baseline.
    pub baseline_note: Option<String>,
    /// What the search has assumed or left out.
    pub assumptions: Vec<String>,
    /// Whether the scenario has a closed load.
    pub has_closed_load: bool,
    /// The folder of the results.
    pub folder: PathBuf,
    /// What was minimized.
    pub objective: Objective,
    /// The changes of the winner, the most valuable first.
    pub changes: Vec<Change>,
    /// The real systems to which these changes can be exported.
    pub systems: Vec<&'static str>,
    /// The winner against the baseline on held-out seeds.
    pub confirmation: Confirmation,
    /// The same under other faults; `None` if that is switched off, or nothing is recommended.
    pub stress: Option<StressTest>,
    /// Why the search ended.
    pub end: SearchEnd,
    /// The baseline, then every generation.
    pub steps: Vec<Step>,
    /// Trials of search, choice and verdict.
    pub trials: u64,
    /// How many of them this process ran; the others were in the folder.
    pub trials_run: u64,
}

/// A line of a table: a label, the baseline's figure, and the winner's.
pub type Row = [String; 3];

impl Gene {
    /// Where the gene applies, such as `checkout → orders-db`.
    pub fn place(&self) -> String {
        let callees = self.only_callees();
        let place = match callees.len() {
            0 => self.place_of_scope(),
            1..=CALLEES_NAMED => format!("calls to {}", Vec::from_iter(callees).join(", ")),
            count => format!("calls to {count} services"),
        };
        if self.reads_only { format!("{place} (reads only)") } else { place }
    }

    fn place_of_scope(&self) -> String {
        match &self.scope {
            Scope::Service(service) => service.clone(),
            Scope::Calls { from: Some(from), to: Some(to), operation: Some(operation) } => {
                format!("{from} → {to} ({operation})")
            }
            Scope::Calls { from: Some(from), to: Some(to), operation: None } => {
                format!("{from} → {to}")
            }
            Scope::Calls { from: None, to: Some(to), operation: Some(operation) } => {
                format!("calls to {to} ({operation})")
            }
            Scope::Calls { from: None, to: Some(to), operation: None } => format!("calls to {to}"),
            Scope::Calls { from: Some(from), to: None, .. } => format!("calls of {from}"),
            Scope::Calls { from: None, to: None, .. } => "all calls".to_owned(),
        }
    }

    /// A value of the gene for people to read; `None` is a setting that is not set, or whose
    /// mechanism is off.
    pub fn text(&self, value: Option<Value>) -> String {
        match value {
            None => if self.setting.switches_on.is_empty() { "not set" } else { "off" }.to_owned(),
            Some(Value::Duration(time)) => time_text(time.as_secs_f64()),
            Some(Value::Integer(count)) => count.to_string(),
            Some(Value::Real(share)) => format!("{:.0} %", 100.0 * share),
            Some(Value::Switch(on)) => if on { "on" } else { "off" }.to_owned(),
            Some(Value::Choice(name)) => name.replace('_', " "),
        }
    }
}

impl Change {
    /// The change in words: `checkout → orders-db: timeout 1 s → 250 ms`.
    pub fn sentence(&self) -> String {
        let (before, after) =
            (self.gene.text(self.gene.baseline), self.gene.text(Some(self.value)));
        let sentence =
            format!("{}: {} {before} → {after}", self.gene.place(), self.gene.setting.label);
        match (self.gene.baseline, self.gene.setting.switches_on.first()) {
            (None, Some(&"outlier.enabled")) => format!("{sentence} (turns outlier detection on)"),
            (None, Some(&"active_check.enabled")) => format!("{sentence} (turns health checks on)"),
            _ => sentence,
        }
    }

    /// What to write in the configuration of the user's own system, if the baseline stands for one.
    pub fn native(&self) -> Option<String> {
        let line = self.gene.setting.native_line(self.value)?;
        Some(if self.gene.reads_only {
            format!("{line}, for requests that only read")
        } else {
            line
        })
    }

    /// Its share of the gain as text. A change without one keeps the winner within a constraint.
    pub fn share_text(&self) -> String {
        share_text(self.share)
    }

    fn to_json(&self) -> serde_json::Value {
        let plain = |value: Value| match value {
            Value::Switch(on) => json!(on),
            Value::Choice(name) => json!(name),
            Value::Integer(count) => json!(count),
            Value::Duration(_) | Value::Real(_) => json!(number(value)),
        };
        let scope = match &self.gene.scope {
            Scope::Service(service) => json!({ "service": service }),
            Scope::Calls { from, to, operation } => {
                json!({ "from": from, "to": to, "operation": operation })
            }
        };
        json!({
            "scope": scope, "setting": self.gene.setting.name, "baseline": self.gene.baseline.map(plain), "value": plain(self.value),
            "share": self.share, "text": self.sentence(), "native": self.native(),
            "place": self.gene.place(), "label": self.gene.setting.label, "reads_only": self.gene.reads_only,
            "before": self.gene.text(self.gene.baseline), "after": self.gene.text(Some(self.value)),
        })
    }
}

impl Confirmation {
    fn in_scenario(&self) -> &Comparison {
        &self.comparisons[0]
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for comparison in &self.comparisons {
            for constraint in &comparison.violated {
                // More errors are fewer full responses too, and one warning is enough.
                if *constraint == Constraint::FullResponses
                    && comparison.violated.contains(&Constraint::ErrorRate)
                {
                    continue;
                }
                let (name, text) = describe(*constraint);
                let [before, after] = [&comparison.baseline, &comparison.optimized]
                    .map(|figures| text(constraint.of(figures)));
                let condition = comparison.condition.phrase();
                warnings.push(format!(
                    "The changes do harm {condition}: {name} {before} with your \
                    settings, {after} optimized."
                ));
            }
        }
        warnings
    }

    pub(super) fn headlines(&self, objective: Objective) -> Vec<String> {
        let Comparison { baseline, optimized, .. } = self.in_scenario();
        if self.finding == Finding::NothingFound {
            return vec![format!(
                "Error rate: {} with your settings.",
                percent(baseline.error_rate)
            )];
        }
        let sentence = |name: &str, before: f64, after: f64, improvement| {
            format!(
                "{name}: {} with your settings, {} optimized{}.",
                percent(before),
                percent(after),
                relative(improvement)
            )
        };
        let errors = sentence(
            "Error rate",
            baseline.error_rate,
            optimized.error_rate,
            self.error_rate_improvement,
        );
        let mut headlines = match objective {
            Objective::ErrorRate => vec![errors],
            Objective::SloExcess => {
                vec![
                    sentence(
                        "Mean excess over the SLO limits",
                        baseline.slo_excess,
                        optimized.slo_excess,
                        self.improvement,
                    ),
                    errors,
                ]
            }
        };
        if let Some((before, after)) = baseline.duplicate_writes.zip(optimized.duplicate_writes) {
            headlines.push(sentence("Writes executed twice", before, after, None));
        }
        headlines
    }

    /// What the held-out seeds say, and what to do. The search has `tried` candidates.
    pub(super) fn conclusion(&self, tried: usize) -> String {
        let seeds = self.in_scenario().seeds;
        match self.finding {
            Finding::Confirmed => format!(
                "The gain is confirmed on {seeds} held-out seeds, which the search never used."
            ),
            Finding::ConfirmedWithWarnings => {
                format!(
                    "The gain is confirmed on {seeds} held-out seeds, but it has the cost above. \
                     Apply it only if you accept that."
                )
            }
            Finding::Inconclusive => {
                format!(
                    "Inconclusive: the difference is not significant on {seeds} held-out seeds. \
                     Keep your settings."
                )
            }
            Finding::Worse if repeats_writes(&self.comparisons) => {
                "Worse: the changes execute more writes twice. Keep your settings.".to_owned()
            }
            Finding::Worse => {
                format!(
                    "Worse: the changes are significantly worse on {seeds} held-out seeds. Keep \
                     your settings."
                )
            }
            Finding::NothingFound => {
                format!(
                    "None of {tried} candidates gained enough without doing harm elsewhere. Keep \
                     your settings."
                )
            }
        }
    }
}

impl TuningResult {
    /// Whether the changes are recommended. If not, the recommendation is to keep the baseline.
    pub fn is_confirmed(&self) -> bool {
        self.confirmation.finding.is_confirmed()
    }

    /// One sentence for each figure and condition in which the winner is worse than its constraint
    /// allows. They come before the headline.
    pub fn warnings(&self) -> Vec<String> {
        self.confirmation.warnings()
    }

    /// [`TuningResult::warnings`], and the worst case of the stress test: for those who apply the
    /// changes without reading the report.
    pub(super) fn all_warnings(&self) -> Vec<String> {
        let worst = self.stress.as_ref().and_then(StressTest::worst);
        let worst = worst.map(|case| case.sentence().replacen("Worse:", "The changes do harm:", 1));
        self.warnings().into_iter().chain(worst).collect()
    }

    /// The main figures in a sentence each: the SLOs if they were the objective, and the error
    /// rate.
    pub fn headlines(&self) -> Vec<String> {
        self.confirmation.headlines(self.objective)
    }

    /// What the held-out seeds say, and what to do.
    pub fn conclusion(&self) -> String {
        let tried = self.steps.last().map_or(0, |step| step.candidates - 1);
        let mut text = self.confirmation.conclusion(tried);
        if self.has_slos && !self.misses_slos {
            text += " Your settings meet the SLOs, so the objective was the error rate.";
        }
        if self.end == SearchEnd::Time {
            text += " The time limit ended the search early.";
        }
        text
    }

    /// What a user must know to apply the changes and to read the figures.
    pub fn notes(&self) -> Vec<String> {
        let of_settings: BTreeSet<&str> =
            self.changes.iter().filter_map(|change| change.gene.setting.note).collect();
        let mut notes: Vec<String> = of_settings.into_iter().map(str::to_owned).collect();
        notes.extend(self.assumptions.iter().cloned());
        notes.extend(self.baseline_note.clone());
        if self.has_closed_load {
            notes.push(
                "The load is closed: requests that waiting users could not send count as failed."
                    .to_owned(),
            );
        }
        notes
    }

    /// What the changes gain and cost in the scenario.
    pub fn figures(&self) -> Vec<Row> {
        let Comparison { baseline, optimized, .. } = self.confirmation.in_scenario();
        let row = |label: &str, text: &dyn Fn(&Figures) -> String| {
            [label.to_owned(), text(baseline), text(optimized)]
        };
        let mut rows = vec![row("error rate", &|figures| percent(figures.error_rate))];
        if baseline.duplicate_writes.is_some() {
            rows.push(row("writes executed twice, share of requests", &|figures| {
                percent(Constraint::DuplicateWrites.of(figures))
            }));
        }
        if self.has_slos {
            rows.push(row("SLOs met, share of all runs and SLOs", &|figures| {
                percent(figures.slos_met)
            }));
        }
        if baseline.fallback_rate > 0.0 || optimized.fallback_rate > 0.0 {
            rows.push(row("fallback responses", &|figures| percent(figures.fallback_rate)));
        }
        if baseline.async_error_rate > 0.0 || optimized.async_error_rate > 0.0 {
            rows.push(row("failed asynchronous calls", &|figures| {
                percent(figures.async_error_rate)
            }));
        }
        rows.extend([
            row("p50 latency", &|figures| time_text(figures.latency_p50)),
            row("p99 latency, failures at their deadline", &|figures| {
                time_text(figures.latency_p99)
            }),
            row("attempts per request", &|figures| two_decimals(figures.attempts_per_request)),
            row("wasted work, share of worker time", &|figures| percent(figures.wasted_work)),
            row("replica-seconds", &|figures| whole(figures.replica_seconds)),
        ]);
        rows
    }

    /// The error rate in the other conditions.
    pub fn other_conditions(&self) -> Vec<Row> {
        let others =
            self.confirmation.comparisons.iter().filter(|one| one.condition != Condition::Scenario);
        let row = |one: &Comparison| {
            [
                format!("error rate {}", one.condition.phrase()),
                percent(one.baseline.error_rate),
                percent(one.optimized.error_rate),
            ]
        };
        others.map(row).collect()
    }

    /// The result as data. It holds nothing that differs between two runs of the same search.
    pub fn to_json(&self) -> serde_json::Value {
        let confirmation = &self.confirmation;
        json!({
            "scenario": self.scenario,
            "baseline": self.baseline,
            "objective": self.objective,
            "verdict": confirmation.finding,
            "warnings": self.warnings(),
            "improvement": confirmation.improvement,
            "error_rate_improvement": confirmation.error_rate_improvement,
            "p": confirmation.p,
            "changes": self.changes.iter().map(Change::to_json).collect::<Vec<_>>(),
            "notes": self.notes(),
            "systems": self.systems,
            "conditions": confirmation.comparisons,
            "stress": self.stress,
            "ended": self.end,
            "generations": self.steps.len() - 1,
            "trials": self.trials,
        })
    }
}

fn describe(constraint: Constraint) -> (&'static str, fn(f64) -> String) {
    match constraint {
        Constraint::ErrorRate => ("error rate", percent),
        Constraint::FullResponses => ("errors and fallback responses", percent),
        Constraint::AsyncCalls => ("failed asynchronous calls", percent),
        Constraint::MissedSlos => ("missed SLOs", percent),
        Constraint::MedianLatency => ("p50 latency", time_text),
        Constraint::TailLatency => ("p99 latency", time_text),
        Constraint::Attempts => ("attempts per request", two_decimals),
        Constraint::Replicas => ("replica-seconds", whole),
        Constraint::DuplicateWrites => ("writes executed twice", percent),
    }
}

pub(super) fn share_text(share: f64) -> String {
    match share {
        ..0.001 => "safeguard".to_owned(),
        0.001..0.005 => "< 1 %".to_owned(),
        _ => format!("{:.0} %", 100.0 * share),
    }
}

fn two_decimals(value: f64) -> String {
    format!("{value:.2}")
}

fn whole(value: f64) -> String {
    format!("{value:.0}")
}

/// An improvement as the change of the figure, with its interval: ` (−66 %, 95 % CI −61 to −78)`.
pub(super) fn relative(improvement: Option<Interval>) -> String {
    let Some(Interval { estimate, low, high }) = improvement else { return String::new() };
    let signed = |improvement: f64| {
        // Rounding must neither promise that all errors are gone nor hide a small change.
        let is_near_an_end = (0.99..1.0).contains(&improvement) || improvement.abs() < 0.01;
        let text = if is_near_an_end {
            format!("{:+.1}", -(1e3 * improvement).trunc() / 10.0)
        } else {
            format!("{:+.0}", -1e2 * improvement)
        };
        text.replace('-', "−")
    };
    // The interval runs from the smaller effect to the larger one, or from a fall to a rise.
    let (first, second) = if low > 0.0 { (low, high) } else { (high, low) };
    format!(" ({} %, 95 % CI {} to {})", signed(estimate), signed(first), signed(second))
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
