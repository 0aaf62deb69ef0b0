//! The best candidate so far over the trials, and at its end the held-out result.

use hms_machine::sort::SharedSort;
use hms_results::Columns;
use hms_results::plots::{Chart, ChartCurve, CurveRole};

use super::rows::Rows;
use super::{YOURS, axis_name, dots};
use crate::goals::objective::Objective;
use crate::plan::conditions::Condition;
use crate::result::verdict_tables::{BASELINE, HELD_OUT, OPTIMIZED, SEARCH};

/// Where the winner's step ends and where the held-out result stands, as multiples of the trials of the
/// generations. The trials of choice and verdict would squeeze these into a corner.
const WINNER_UNTIL: f64 = 1.07;
const HELD_OUT_AT: f64 = 1.14;

pub(super) fn chart(objective: &Objective, generations: &Columns, verdict: &Rows<'_>) -> Chart {
    let column = objective.column();
    let generations = Rows::all(generations);
    let verdict = verdict.with("figure", column).with("condition", Condition::Scenario.key());
    let on_search_seeds = verdict.with("sample", SEARCH);
    let held_out = verdict.with("sample", HELD_OUT);
    let mut trials = generations.numbers("trials");
    let last = trials.last().copied().unwrap_or(0.0);
    let end = if held_out.seeds().is_some() { WINNER_UNTIL * last } else { last };
    let of_generations = |side: &str| generations.scaled(&format!("{side}_{column}"), objective);

    // The baseline is known from the start.
    trials.iter_mut().take(1).for_each(|first| *first = 0.0);
    // Its figure differs from the held-out one, so its name says which seeds it has run.
    let name = format!("{YOURS}, search seeds");
    let baseline = stairs(&name, CurveRole::Baseline, &trials, &of_generations("base"), end);
    let mut references =
        vec![stairs("best preset", CurveRole::Reference, &trials, &of_generations("preset"), end)];
    for (name, value) in
        on_search_seeds.texts("stack").into_iter().zip(on_search_seeds.values(objective))
    {
        if name != BASELINE && name != OPTIMIZED {
            references.push(stairs(name, CurveRole::Reference, &[0.0], &[value], end));
        }
    }

    let mut values = of_generations("best");
    if values.is_empty() {
        values = generations.scaled("best", objective);
    }
    let mut intervals = generations.intervals(&format!("_{column}"), objective);
    // Earlier releases kept no intervals.
    intervals.resize(values.len(), [f64::NAN; 2]);
    // The choice and the checks may have changed the last leader, or left the baseline.
    let winner = on_search_seeds.with("stack", OPTIMIZED);
    let has_winner = winner.seeds().is_some();
    let winner = if has_winner { winner } else { on_search_seeds.with("stack", BASELINE) };
    if let Some(value) = winner.values(objective).pop() {
        trials.push(last.midpoint(end));
        values.push(value);
        intervals.extend(winner.intervals("", objective));
    }
    let mut best = stairs("best candidate so far", CurveRole::Data, &trials, &values, end);
    best.interval = intervals.into_iter().flat_map(|ends| [ends; 2]).collect();

    let mut curves = vec![best, baseline];
    curves.extend(references);
    let mut stacks = held_out.texts("stack");
    // The winner comes last, after a second answer.
    stacks.shared_sort_by_key(|stack| *stack == OPTIMIZED);
    for stack in stacks {
        let row = held_out.with("stack", stack);
        let Some(value) = row.numbers("value").pop() else { continue };
        let (who, role) = match stack {
            BASELINE => ("yours", CurveRole::Baseline),
            OPTIMIZED => ("optimized", CurveRole::Result),
            _ => ("second answer", CurveRole::Reference),
        };
        let is_bound = row.numbers("censored").pop() == Some(1.0);
        let name = format!("held-out, {who}: {}", objective.marked(value, is_bound));
        let point = [HELD_OUT_AT * last, objective.axis().0 * value];
        curves.push(ChartCurve {
            interval: row.intervals("", objective),
            ..dots(&name, role, vec![point])
        });
    }
    curves.retain(|curve| curve.points.iter().any(|[_, value]| value.is_finite()));
    Chart {
        title: "Convergence".to_owned(),
        subtitle: subtitle(
            generations.seeds(),
            held_out.with("stack", BASELINE).seeds(),
            has_winner,
        ),
        across: "trials".to_owned(),
        up: axis_name(objective),
        curves,
        ..Chart::default()
    }
}

fn subtitle(search: Option<f64>, held_out: Option<f64>, has_winner: bool) -> String {
    let last =
        if has_winner { "the last step is the winner" } else { "no candidate was kept in the end" };
    let seeds = search.map_or_else(String::new, |count| format!(" {count}"));
    let lines = format!("Lines: the same{seeds} search seeds, with the 95 % interval");
    match held_out {
        Some(count) => {
            format!("{lines}; {last}. Dots: {count} held-out seeds")
        }
        None => lines,
    }
}

/// A line on which each value holds from its trials until the next, and the last until `end`.
fn stairs(name: &str, role: CurveRole, trials: &[f64], values: &[f64], end: f64) -> ChartCurve {
    let untils = trials.iter().skip(1).chain([&end]);
    let mut points = Vec::new();
    for ((from, until), value) in trials.iter().zip(untils).zip(values) {
        // Dashes begin anew at each point.
        if role.is_dashed() && points.last() == Some(&[*from, *value]) {
            points.pop();
        } else {
            points.push([*from, *value]);
        }
        points.push([*until, *value]);
    }
    ChartCurve { name: name.to_owned(), points, role, ..ChartCurve::default() }
}
