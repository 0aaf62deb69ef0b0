//! The tables of a search that has ended: its verdict, the curves of its changes, and its faults.

use std::path::Path;

use hms_inputs::parameters::number;
use hms_results::ResultsError;
use hms_trial::ObjectiveKind;

use crate::goals::figures::Reader;
use crate::goals::objective::Objective;
use crate::plan::SearchPlan;
use crate::plan::conditions::Condition;
use crate::rating::estimate::{Estimated, ends_of_gain};
use crate::stages::answer::SearchResult;
use crate::stages::verdict::Outcome;
use crate::storage::tables::{CURVES, FAULTS, Frame, VERDICT};

pub(super) const INTERVAL_HELP: &str =
    "An end of the 95 % interval, which is that of the difference from the baseline.";
/// The values of the column `stack`, besides points and rules.
pub(super) const BASELINE: &str = "baseline";
pub(super) const OPTIMIZED: &str = "optimized";
/// Those of the column `sample`.
pub(super) const SEARCH: &str = "search";
pub(super) const VALIDATION: &str = "validation";
pub(super) const HELD_OUT: &str = "held_out";

/// The figures of the verdict besides its objectives, by their columns in other tables.
const FIGURES: [(&str, Reader); 14] = [
    (ObjectiveKind::ClientLoss.name(), |figures| Some(figures.error_rate)),
    (ObjectiveKind::Degraded.name(), |figures| Some(figures.fallback_rate)),
    (ObjectiveKind::AsyncLoss.name(), |figures| Some(figures.async_error_rate)),
    (ObjectiveKind::DuplicateWrites.name(), |figures| figures.duplicate_writes),
    (ObjectiveKind::LatencyP50.name(), |figures| Some(figures.latency_p50)),
    (ObjectiveKind::LatencyAllP99.name(), |figures| Some(figures.latency_p99)),
    (ObjectiveKind::AttemptsPerRequest.name(), |figures| Some(figures.attempts_per_request)),
    (ObjectiveKind::WastedWork.name(), |figures| Some(figures.wasted_work)),
    (ObjectiveKind::ReplicaSeconds.name(), |figures| Some(figures.replica_seconds)),
    (ObjectiveKind::RestoreMean.name(), |figures| figures.healing?.time_to_restore),
    (ObjectiveKind::DetectionMean.name(), |figures| figures.healing?.time_to_detect),
    (ObjectiveKind::FalseAlarms.name(), |figures| Some(figures.healing?.false_alarms)),
    (ObjectiveKind::Restarts.name(), |figures| Some(figures.healing?.recoveries)),
    (ObjectiveKind::OverheadCpu.name(), |figures| Some(figures.healing?.overhead)),
];

/// One figure of one stack.
struct Row {
    stack: String,
    sample: &'static str,
    seeds: usize,
    condition: Condition,
    figure: Objective,
    estimated: Estimated,
    p: Option<f64>,
}

impl Row {
    /// A figure in the scenario, without an interval.
    fn new(stack: &str, sample: &'static str, seeds: usize, figure: &Objective, value: f64) -> Row {
        Row {
            stack: stack.to_owned(),
            sample,
            seeds,
            condition: Condition::Scenario,
            figure: figure.clone(),
            estimated: Estimated { value, is_bound: false, interval: None },
            p: None,
        }
    }

    /// The same for a value that may be only a lower bound.
    fn marked(mut self, is_bound: bool) -> Row {
        self.estimated.is_bound = is_bound;
        self
    }

    fn of_outcome(stack: &str, seeds: usize, outcome: &Outcome) -> Row {
        // A value gives its loss as a loss gives its value.
        let objective = &outcome.objective;
        let baseline = objective.value(outcome.baseline);
        let interval = outcome.improvement.map(|gain| ends_of_gain(objective, baseline, gain));
        Row {
            estimated: Estimated {
                value: outcome.optimized,
                is_bound: outcome.censored[1],
                interval,
            },
            p: Some(outcome.p),
            ..Row::new(stack, HELD_OUT, seeds, &outcome.objective, outcome.optimized)
        }
    }
}

/// Writes `verdict.parquet`, `curves.parquet` and `faults.parquet`.
pub(super) fn write(
    folder: &Path,
    plan: &SearchPlan,
    result: &SearchResult,
) -> Result<(), ResultsError> {
    verdict(plan, result).write(folder, VERDICT, &[])?;
    curves(result).write(folder, CURVES, &[])?;
    faults(result).write(folder, FAULTS, &[])
}

fn objectives(result: &SearchResult) -> impl Iterator<Item = &Objective> {
    result.confirmation.outcomes.iter().map(|outcome| &outcome.objective)
}

/// The rows of `verdict.parquet` that come from the held-out seeds.
fn held_out_rows(result: &SearchResult) -> Vec<Row> {
    let mut rows = Vec::new();
    let has_winner = !result.changes.is_empty();
    let seeds = result.confirmation.seeds.len();
    for outcome in &result.confirmation.outcomes {
        let baseline = Row::new(BASELINE, HELD_OUT, seeds, &outcome.objective, outcome.baseline);
        rows.push(baseline.marked(outcome.censored[0]));
        rows.extend(has_winner.then(|| Row::of_outcome(OPTIMIZED, seeds, outcome)));
    }

    for comparison in &result.confirmation.comparisons {
        let condition = comparison.condition;
        let sides = [(BASELINE, &comparison.baseline), (OPTIMIZED, &comparison.optimized)];
        for (column, read) in FIGURES {
            let figure = Objective::named(column).expect("the objective is defined");

            // The objectives in the scenario have their rows already, with their intervals.
            if condition == Condition::Scenario
                && objectives(result).any(|objective| objective.column() == column)
            {
                continue;
            }

            for (stack, figures) in sides.into_iter().take(1 + usize::from(has_winner)) {
                let row = |value| Row::new(stack, HELD_OUT, comparison.seeds, &figure, value);
                rows.extend(read(figures).map(|value| Row { condition, ..row(value) }));
            }
        }
    }

    // Of the other points, only the second answer with more replicas has a verdict of its own.
    for point in &result.front {
        let name = format!("point {}", point.point);
        let offer = point.second_replicas.iter();
        rows.extend(offer.map(|offer| Row::of_outcome(&name, offer.seeds, &offer.outcome)));
    }
    rows
}

fn search_rows(result: &SearchResult) -> Vec<Row> {
    let measured = &result.on_search_seeds;
    let mut stacks = vec![(BASELINE, &measured.baseline)];
    stacks.extend((!result.changes.is_empty()).then_some((OPTIMIZED, &measured.winner)));
    stacks.extend(measured.rule.iter().map(|(name, values)| (name.as_str(), values)));
    let mut rows = Vec::new();
    for (stack, values) in stacks {
        for (objective, estimated) in objectives(result).zip(values) {
            let mut row = Row::new(stack, SEARCH, measured.seeds, objective, estimated.value);
            row.estimated.interval = estimated.interval.filter(|_| stack != BASELINE);
            rows.push(row.marked(estimated.is_bound));
        }
    }
    rows
}

/// The points of the front, the chosen one as the winner.
fn validation_rows(plan: &SearchPlan, result: &SearchResult) -> Vec<Row> {
    let mut stacks =
        vec![(BASELINE.to_owned(), &result.front_baseline, &result.front_baseline_bounds)];
    for point in &result.front {
        let name =
            if point.chosen { OPTIMIZED.to_owned() } else { format!("point {}", point.point) };
        stacks.push((name, &point.values, &point.bounds));
    }
    let seeds = plan.seeds.validation.len();
    let mut rows = Vec::new();
    for (stack, values, bounds) in stacks {
        for (at, (objective, value)) in objectives(result).zip(values).enumerate() {
            let row = Row::new(&stack, VALIDATION, seeds, objective, *value);
            rows.push(row.marked(bounds.contains(&at)));
        }
    }
    rows
}

fn verdict(plan: &SearchPlan, result: &SearchResult) -> Frame {
    let mut rows = held_out_rows(result);
    rows.extend(validation_rows(plan, result));
    rows.extend(search_rows(result));
    let mut frame = Frame::new(rows.len());
    let help = "baseline, optimized (the winner, even if it is not recommended), a point of the \
        front, or a reference policy.";
    frame.texts("stack", help, |row| Some(rows[row].stack.clone()));
    let help = "Its seeds: held_out, validation or search. Compare only rows of one sample.";
    frame.texts("sample", help, |row| Some(rows[row].sample.to_owned()));
    frame.counts("seeds", "Their number.", |row| Some(rows[row].seeds as u64));
    let help = "scenario, no_faults, few_errors or higher_load.";
    frame.texts("condition", help, |row| Some(rows[row].condition.key().to_owned()));
    add_estimates(&mut frame, |row| (&rows[row].figure, rows[row].estimated));
    let help = "The probability of such a difference from the baseline if there were none.";
    frame.numbers("p", "", help, |row| rows[row].p);
    frame
}

fn add_estimates<'a>(frame: &mut Frame, of: impl Fn(usize) -> (&'a Objective, Estimated)) {
    frame.texts("figure", "What is measured, as `hms schema results` names it.", |row| {
        Some(of(row).0.column().to_owned())
    });
    frame.texts("unit", "The unit of its value.", |row| Some(of(row).0.symbol().to_owned()));
    frame.numbers("value", "", "Its value over the seeds.", |row| Some(of(row).1.value));
    frame.numbers("low", "", INTERVAL_HELP, |row| Some(of(row).1.interval?[0]));
    frame.numbers("high", "", INTERVAL_HELP, |row| Some(of(row).1.interval?[1]));
    frame.switches("censored", "The value is only a lower bound.", |row| of(row).1.is_bound);
}

fn curves(result: &SearchResult) -> Frame {
    let mut rows = Vec::new();
    for (change, curve) in result.changes.iter().zip(&result.on_search_seeds.curves) {
        for (at, objective) in objectives(result).enumerate() {
            for point in curve {
                rows.extend(
                    point
                        .objectives
                        .get(at)
                        .map(|estimated| (change, point, objective, *estimated)),
                );
            }
        }
    }
    let gene = |row: usize| &rows[row].0.gene;
    let value = |row: usize| rows[row].1.value;
    let mut frame = Frame::new(rows.len());
    let help = "The recommended change that varies. The winner's other changes are made.";
    frame.texts("change", help, |row| Some(rows[row].0.sentence()));
    frame
        .texts("setting", "The key of its setting.", |row| Some(gene(row).setting.name.to_owned()));
    frame.texts("label", "The name of that setting.", |row| {
        Some(gene(row).setting.label.to_owned())
    });
    let help = "The setting's value in this row; times in seconds. Null if it is no number.";
    frame.numbers("setting_value", "", help, |row| number(value(row).or(gene(row).baseline)?));
    frame.texts("setting_text", "The same in words.", |row| {
        Some(value(row).map_or_else(|| gene(row).today(), |changed| gene(row).text(Some(changed))))
    });
    frame.switches("is_baseline", "It is the baseline's value.", |row| value(row).is_none());
    let is_recommended = |row: usize| value(row) == Some(rows[row].0.value);
    frame.switches("is_recommended", "It is the recommended value.", is_recommended);
    let help = "It keeps the limits under the scenario's faults.";
    frame.switches("feasible", help, |row| rows[row].1.is_feasible);
    let seeds = result.on_search_seeds.curve_seeds as u64;
    frame.counts("seeds", "The search seeds, which are the first ones of the generations.", |_| {
        Some(seeds)
    });
    add_estimates(&mut frame, |row| (rows[row].2, rows[row].3));
    frame
}

fn faults(result: &SearchResult) -> Frame {
    let mut rows = Vec::new();
    let sides = [(BASELINE, &result.recovery.baseline), (OPTIMIZED, &result.recovery.optimized)];
    for (stack, faults) in sides.into_iter().take(1 + usize::from(!result.changes.is_empty())) {
        rows.extend(faults.0.iter().zip(0..).map(|(times, number)| (stack, number, times)));
    }
    let times = |row: usize| rows[row].2;
    let mut frame = Frame::new(rows.len());
    frame.texts("stack", "baseline or optimized.", |row| Some(rows[row].0.to_owned()));
    let help = "Number of the fault among those of the held-out seeds, the same for both stacks.";
    frame.counts("fault", help, |row| Some(rows[row].1));
    frame.texts("kind", "Its kind.", |row| Some(times(row).kind.clone()));
    let help = "From its start until it was detected; null if there was nothing to detect.";
    frame.numbers("time_to_detect", "s", help, |row| times(row).time_to_detect);
    frame.switches("undetected", "It never was, so that time is censored.", |row| {
        times(row).is_undetected
    });
    let help = "From its start until users were served as before.";
    frame.numbers("time_to_restore", "s", help, |row| Some(times(row).time_to_restore));
    frame.switches("censored", "The run ended before that.", |row| times(row).is_censored);
    for (phase, name) in ["detecting", "deciding", "starting"].into_iter().enumerate() {
        let help = "A part of the time to restore service.";
        frame.numbers(name, "s", help, |row| Some(times(row).phases[phase]));
    }
    frame.texts("name", "Name of the rule that made the fault.", |row| times(row).name.clone());
    let help = "The seed of its run; null beyond the first scenario of a campaign.";
    frame.texts("seed_text", help, |row| Some(times(row).origin?.seed.to_string()));
    frame
}
