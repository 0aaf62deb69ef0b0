//! The result of a search, and its sentences. Terminal, report and JSON all take
//! their words and figures from here.

pub(crate) mod family;
pub(crate) mod price;
pub(crate) mod sentences;
pub(crate) mod study;

use std::collections::BTreeSet;
use std::path::PathBuf;

use hms_machine::format::{compact, counted};
use hms_settings::System;
use hms_study::outcomes::Setback;
use hms_study::units::{percent, time_text};
use hms_trial::ObjectiveKind;
use serde::{Deserialize, Serialize};
use serde_json::json;

use self::price::Price;
use self::sentences::KEEP;
use self::study::Study;
use super::attack::StressTest;
use super::evolve::SearchEnd;
use super::evolve::course::Leader;
use super::explain::curves::OnSearchSeeds;
use super::explain::held_back::HeldBack;
use super::front::Point;
use super::verdict::{Comparison, Confirmation, Outcome};
use crate::goals::figures::Figures;
use crate::goals::limits::Constraint;
use crate::goals::objective::Objective;
use crate::plan::change::{Change, StoredChange};
use crate::plan::conditions::Condition;
use crate::plan::request::Request;
use crate::plan::tolerance::Tolerance;
use crate::rating::fate::Failures;
use crate::rating::recovery::{Recovery, with_bounds};

/// Wasted work that exceeds the error rate by this much looks like a mistake, and gets a note.
const WASTE_SURPRISING: f64 = 0.25;

/// The result of a search.
#[derive(Clone, Debug)]
pub struct SearchResult {
    /// The name of the scenario.
    pub scenario: String,
    /// The name of the baseline.
    pub baseline: String,
    /// Whether the scenario has SLOs.
    pub has_slos: bool,
    /// Whether the error rate became the objective because the baseline meets them.
    pub has_passed_over_slos: bool,
    /// What a user must know about the baseline.
    pub baseline_note: Option<String>,
    /// Says so if the baseline's errors include those of the cluster's start.
    pub start_warning: Option<String>,
    /// What the search has assumed or left out.
    pub assumptions: Vec<String>,
    /// Says at which services the winner was checked for harm, if not at all that it changes.
    pub note_on_sample: Option<String>,
    /// What HMS has added to a published algorithm, or that it has added nothing.
    pub additions: Option<String>,
    /// Whether the scenario has a closed load.
    pub has_closed_load: bool,
    /// The folder of the results.
    pub folder: PathBuf,
    /// What the search was asked to do.
    pub request: Request,
    /// If nothing is recommended: what was out of reach, and how to include it.
    pub next_steps: Vec<String>,
    /// The Pareto front. With one objective, it is the winner. A second answer is a further point.
    pub front: Vec<Point>,
    /// The baseline's objectives on the seeds of the front; empty if it fails there.
    pub front_baseline: Vec<f64>,
    /// The positions of the lower bounds among them.
    pub front_baseline_bounds: Vec<usize>,
    /// The changes of the chosen point that the user has left out.
    pub left_out: Vec<StoredChange>,
    /// The changes that were chosen, and then dropped or softened.
    pub dropped: Vec<Dropped>,
    /// The best candidate that has broken a limit, if it would gain clearly more.
    pub held_back: Option<HeldBack>,
    /// For each service, a sentence on the reads that lack the retries which its other reads gain.
    pub reads_left_out: Vec<String>,
    /// The candidates with a trial that has ended in an error, if there are any.
    pub failures: Option<Failures>,
    /// What the winner was allowed to make worse.
    pub(crate) tolerance: Tolerance,
    /// What the charts compare with the generations.
    pub(crate) on_search_seeds: OnSearchSeeds,
    /// The faults of the held-out seeds.
    pub recovery: Recovery,
    /// The changes of the winner, the most valuable first.
    pub changes: Vec<Change>,
    /// The real systems to which these changes can be exported.
    pub systems: Vec<System>,
    /// The winner against the baseline on held-out seeds.
    pub confirmation: Confirmation,
    /// The same under other faults; `None` if that is switched off, or nothing is recommended.
    pub stress: Option<StressTest>,
    /// What the search has taken.
    pub effort: Effort,
    /// The trials that this process ran; the others were in the folder.
    pub trials_run: u64,
    /// The best candidate after each generation.
    pub(crate) leaders: Vec<Leader>,
    /// The comparison with further stacks, which a campaign and an analysis have.
    pub study: Option<Study>,
}

/// Changes that a winner has lost, since they made something worse.
#[derive(Clone, Debug, Serialize)]
pub struct Dropped {
    /// Each in words.
    pub changes: Vec<String>,
    /// What that was.
    pub setback: Setback,
}

/// What a search has taken.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Effort {
    /// Why it ended.
    pub ended: SearchEnd,
    /// Its generations.
    pub generations: usize,
    /// The candidates that it has tried; 0 in folders of earlier releases.
    #[serde(default)]
    pub candidates: usize,
    /// Trials of search, choice and verdict.
    pub trials: u64,
    /// The verdicts before the last one, whose held-out seeds are used up.
    #[serde(default)]
    pub earlier_verdicts: usize,
}

/// A line of a table: a label, the baseline's figure, and the winner's.
pub type Row = [String; 3];

impl SearchResult {
    /// Whether the changes are recommended. If not, the recommendation is to keep the baseline.
    pub fn is_confirmed(&self) -> bool {
        self.confirmation.finding.is_confirmed()
    }

    /// One sentence for each setback of the winner, and for each limit that it exceeds. They come
    /// before the headline.
    pub fn warnings(&self) -> Vec<String> {
        self.start_warning.iter().cloned().chain(self.confirmation.warnings()).collect()
    }

    /// [`SearchResult::warnings`], and the worst finding of the stress test.
    pub(crate) fn all_warnings(&self) -> Vec<String> {
        let mut warnings = self.warnings();
        warnings.extend(self.stress_warning().filter(|worst| !warnings.contains(worst)));
        warnings
    }

    pub(crate) fn stress_warning(&self) -> Option<String> {
        Some(self.stress.as_ref()?.worst()?.setback.as_ref()?.warning())
    }

    /// The main figures in a sentence each: the objectives, and the error rate.
    pub fn headlines(&self) -> Vec<String> {
        self.confirmation.headlines()
    }

    /// What the held-out seeds say, and what to do.
    pub fn conclusion(&self) -> String {
        let family = self.confirmation.family.as_ref();
        let has_weak_points = family.is_some_and(|family| !family.weak_points.is_empty());
        let second = self.second_answers().next();
        let has_replicas = second.is_some_and(|point| point.second_replicas.is_some());
        let otherwise = match second {
            Some(_) if has_replicas => "Take the second answer instead: more replicas do help.",
            Some(_) => "Take the second answer only if you accept its risk.",
            None if self.held_back.is_some() => {
                "A better candidate exceeds a limit: keep your settings, or lift the limit."
            }
            None if has_weak_points => "Fix the weak points instead.",
            None => KEEP,
        };
        let mut text = self.confirmation.conclusion(self.effort.candidates, otherwise);
        if has_replicas && self.is_confirmed() {
            text += " More replicas gain more: see the second answer.";
        }
        if self.has_passed_over_slos {
            text += " Your settings meet the SLOs, so the objective was the error rate.";
        }
        if self.effort.ended == SearchEnd::Time {
            text += " The search had to save time, and may gain more without its limit.";
        }
        text
    }

    /// The points that are only offered: the one with more replicas first, then the bolder one.
    pub fn second_answers(&self) -> impl Iterator<Item = &Point> {
        let with_replicas = self.front.iter().filter(|point| point.second_replicas.is_some());
        with_replicas.chain(self.front.iter().filter(|point| point.setback.is_some()))
    }

    /// What a user must know to apply the changes and to read the figures.
    pub fn notes(&self) -> Vec<String> {
        let of_settings: BTreeSet<&str> =
            self.changes.iter().filter_map(|change| change.gene.setting.note).collect();
        let mut notes: Vec<String> = of_settings.into_iter().map(str::to_owned).collect();
        notes.extend(self.assumptions.iter().chain(&self.note_on_sample).cloned());
        notes.extend(self.additions.clone());
        notes.extend(self.baseline_note.clone());
        let restores = |outcome: &Outcome| outcome.objective.column().starts_with("restore");
        let shows_time = self.confirmation.in_scenario().baseline.healing.is_some()
            || self.confirmation.outcomes.iter().any(restores);
        notes.extend(self.recovery.unrestored_text().filter(|_| shows_time));
        let sides = self.confirmation.in_scenario();
        let times = [&sides.baseline, &sides.optimized].map(|side| side.healing?.time_to_restore);
        if let [Some(before), Some(after)] = times {
            notes.extend(self.confirmation.noticed.sentence([before, after]));
        }
        let Figures { wasted_work, error_rate, .. } = self.confirmation.in_scenario().baseline;
        if !self.changes.is_empty() && wasted_work > error_rate + WASTE_SURPRISING {
            notes.push(
                "Abandoned requests can take most of the workers' busy time although few requests \
                 fail: one that hangs holds its worker far longer than one that succeeds."
                    .to_owned(),
            );
        }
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
        let cost = |cost: Constraint| row(cost.phrase(), &|figures| cost.text(cost.of(figures)));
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
            cost(Constraint::Attempts),
            row("busy time held by abandoned requests", &|figures| percent(figures.wasted_work)),
            cost(Constraint::Replicas),
        ]);
        let Some((before, after)) = baseline.healing.zip(optimized.healing) else { return rows };
        for (label, kind, times) in [
            (
                "mean time to restore service",
                ObjectiveKind::RestoreMean,
                before.time_to_restore.zip(after.time_to_restore),
            ),
            (
                "mean time to detect",
                ObjectiveKind::DetectionMean,
                before.time_to_detect.zip(after.time_to_detect),
            ),
            (
                "mean time to suspect a crashed host",
                ObjectiveKind::SuspicionMean,
                before.time_to_suspect.zip(after.time_to_suspect),
            ),
        ] {
            if let Some((before, after)) = times {
                let texts = [before, after].map(time_text);
                let [before, after] = with_bounds(texts, self.recovery.bounds_of(kind));
                rows.push([label.to_owned(), before, after]);
            }
        }
        rows.extend([Constraint::FalseAlarms, Constraint::Recoveries].map(cost));
        if let Some((before, after)) = before.needless_recoveries.zip(after.needless_recoveries) {
            rows.push(["needless recoveries per run".to_owned(), compact(before), compact(after)]);
        }
        if before.started_twice + after.started_twice > 0.0 {
            rows.push(cost(Constraint::StartedTwice));
        }
        rows.push(cost(Constraint::Overhead));
        rows
    }

    /// The front as a table with a header, the baseline and a row for each point; empty with one
    /// objective.
    pub fn front_table(&self) -> Vec<Vec<String>> {
        let objectives = || self.confirmation.outcomes.iter().map(|outcome| &outcome.objective);
        if objectives().len() == 1 || self.front.is_empty() || self.front_baseline.is_empty() {
            return Vec::new();
        }
        let row = |name: String, values: &[f64], bounds: &[usize], changes: usize| {
            let values = (objectives().zip(values).enumerate())
                .map(|(at, (objective, value))| objective.marked(*value, bounds.contains(&at)));
            [name].into_iter().chain(values).chain([changes.to_string()]).collect()
        };
        let names = objectives().map(Objective::phrase).collect();
        let header = [vec!["point".to_owned()], names, vec!["changes".to_owned()]].concat();
        let mut rows = vec![
            header,
            row("your settings".to_owned(), &self.front_baseline, &self.front_baseline_bounds, 0),
        ];
        for Point { point, values, bounds, chosen, changes, .. } in &self.front {
            let name = format!("{point}{}", if *chosen { " (chosen)" } else { "" });
            rows.push(row(name, values, bounds, changes.len()));
        }
        rows
    }

    /// The error rate under each kind of episode, and in the other conditions.
    pub fn other_conditions(&self) -> Vec<Row> {
        let others = self
            .confirmation
            .comparisons
            .iter()
            .filter(|comparison| comparison.condition != Condition::Scenario);
        let row = |comparison: &Comparison| {
            [
                format!("error rate {}", comparison.condition.phrase()),
                percent(comparison.baseline.error_rate),
                percent(comparison.optimized.error_rate),
            ]
        };
        let by_fault = self.confirmation.family.iter().flat_map(|family| &family.by_fault);
        let by_fault = by_fault.map(|kind| {
            [
                format!("error rate when {} ({})", kind.fault, counted(kind.cases, "case")),
                percent(kind.baseline),
                percent(kind.optimized),
            ]
        });
        by_fault.chain(others.map(row)).collect()
    }

    /// The price of the changes in sentences. What a warning says is left out.
    pub fn prices(&self) -> Vec<String> {
        let Confirmation { comparisons, family, .. } = &self.confirmation;
        Price {
            comparisons,
            family: family.as_ref(),
            stress: self.stress.as_ref(),
            recovery: Some(&self.recovery),
            warnings: &self.warnings(),
        }
        .sentences()
    }

    /// What to know and to do besides the changes: headings, each with its sentences.
    pub fn further_advice(&self) -> Vec<(String, Vec<String>)> {
        let mut sections = [self.offers(), self.obstacles()].concat();
        let dropped = |dropped: &Dropped| {
            format!("{}. Worse {}.", dropped.changes.join("; "), dropped.setback.text())
        };
        // Without a winner, the bolder answer says the same.
        if self.front.iter().all(|point| point.setback.is_none()) || !self.changes.is_empty() {
            sections.push((
                "Changes that were dropped or reduced".to_owned(),
                self.dropped.iter().map(dropped).collect(),
            ));
        }
        if let Some(family) = &self.confirmation.family {
            let to_measure = family.to_measure.iter().map(|value| value.text.clone()).collect();
            sections.push(("Assumed values on which the gain depends most".to_owned(), to_measure));
            let weak_points = family.weak_points.iter().map(|point| point.text.clone()).collect();
            sections.push((
                "Weak points (the gain above does not include their fixes)".to_owned(),
                weak_points,
            ));
        }
        sections.retain(|(_, sentences)| !sentences.is_empty());
        sections
    }

    /// The [`SearchResult::second_answers`]: headings, each with its sentences.
    pub fn offers(&self) -> Vec<(String, Vec<String>)> {
        self.second_answers().filter_map(|point| self.second_answer(point)).collect()
    }

    /// What has held the search back: headings, each with its sentences.
    pub fn obstacles(&self) -> Vec<(String, Vec<String>)> {
        let failures = self.failures.iter().map(Failures::section);
        let reads = Some(self.reads_left_out.clone()).filter(|sentences| !sentences.is_empty());
        let reads = reads.map(|sentences| ("Reads that are left out".to_owned(), sentences));
        self.held_back.iter().map(HeldBack::section).chain(failures).chain(reads).collect()
    }

    /// A point that is only offered, as a heading and its sentences.
    fn second_answer(&self, point: &Point) -> Option<(String, Vec<String>)> {
        let changes = Vec::from_iter(point.changes.iter().map(|change| change.text.as_str()));
        let changes = format!("Its changes: {}.", changes.join("; "));
        if let Some(replicas) = &point.second_replicas {
            let heading = format!("A second answer, with more replicas (point {})", point.point);
            return Some((heading, [replicas.sentences(), vec![changes]].concat()));
        }
        let setback = point.setback.as_ref()?;
        let objective = &self.confirmation.outcomes[0].objective;
        let chosen = self.front.iter().find(|point| point.chosen);
        let careful = chosen.map_or(&self.front_baseline, |chosen| &chosen.values).first()?;
        let gain = format!(
            "It gains more: {} {} instead of {}, on validation seeds.",
            objective.phrase(),
            objective.text(point.values[0]),
            objective.text(*careful)
        );
        let sentences = vec![gain, format!("But it is worse {}.", setback.text()), changes];
        Some((
            format!(
                "A second answer, which is riskier and not recommended (point {})",
                point.point
            ),
            sentences,
        ))
    }

    /// The result as data. It holds nothing that differs between two runs of the same search.
    pub fn to_json(&self) -> serde_json::Value {
        let confirmation = &self.confirmation;
        json!({
            "scenario": self.scenario,
            "baseline": self.baseline,
            "objective": confirmation.outcomes[0].objective,
            "objectives": confirmation.outcomes,
            "request": self.request,
            "front": self.front,
            "front_baseline": self.front_baseline,
            "left_out": self.left_out,
            "next_steps": self.next_steps,
            "misses_slos": confirmation.in_scenario().optimized.slo_excess > 0.0,
            "verdict": confirmation.finding,
            "warnings": self.warnings(),
            "family": confirmation.family,
            "improvement": confirmation.outcomes[0].improvement,
            "error_rate_improvement": confirmation.error_rate_improvement,
            "improvements": confirmation.improvements(),
            "p": confirmation.outcomes[0].p,
            "changes": self.changes.iter().map(Change::stored).collect::<Vec<_>>(),
            "notes": self.notes(),
            "systems": Vec::from_iter(self.systems.iter().map(|system| system.name())),
            "setbacks": confirmation.setbacks,
            "dropped": self.dropped,
            "held_back": self.held_back,
            "failures": self.failures,
            "earlier_verdicts": self.effort.earlier_verdicts,
            "conditions": confirmation.comparisons,
            "stress": self.stress,
            "ended": self.effort.ended,
            "generations": self.effort.generations,
            "candidates": self.effort.candidates,
            "trials": self.effort.trials,
        })
    }
}
