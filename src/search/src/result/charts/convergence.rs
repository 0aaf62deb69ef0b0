//! The best candidate so far over the trials, and at its end the held-out result. Each is a percentage
//! of the baseline on its own seeds, so that both have one scale.

use hms_machine::format::compact;
use hms_machine::sort::SharedSort;
use hms_results::Columns;
use hms_results::export::Sheet;
use hms_results::plots::{Chart, ChartCurve, CurveRole};

use super::measurements::{self, Measurement};
use super::rows::Rows;
use super::{YOURS, axis_name, dots};
use crate::goals::objective::Objective;
use crate::plan::conditions::Condition;
use crate::rating::fate::Fate;
use crate::result::verdict_tables::{BASELINE, HELD_OUT, OPTIMIZED, SEARCH};

/// Where the winner's step ends and where the held-out result stands, as multiples of the trials of the
/// generations. The trials of choice and verdict would squeeze these into a corner.
pub(super) const WINNER_UNTIL: f64 = 1.07;
pub(super) const HELD_OUT_AT: f64 = 1.14;
/// A winner that is worse than the last leader by a smaller share needs no remark.
const SETBACK_MIN: f64 = 0.03;
/// A reference is drawn if it is worse than the baseline by no more than this share.
const ROOM_MIN: f64 = 0.25;

/// The place of the color of the marks at which a leader was replaced.
const REPLACED_COLOR: usize = 4;
const BEST: &str = "best candidate so far";
const PRESET: &str = "best preset";

/// The chart of one objective.
pub(super) struct Convergence {
    pub(super) chart: Chart,
    /// Whether its values are percentages, which needs a baseline above 0.
    pub(super) is_relative: bool,
    /// What its lines and dots stand for.
    pub(super) measurements: Vec<Measurement>,
}

pub(super) fn chart(
    objective: &Objective,
    [generations, history]: [&Columns; 2],
    verdict: &Rows<'_>,
) -> Convergence {
    let column = objective.column();
    let generations = Rows::all(generations);
    let verdict = verdict.with("figure", column).with("condition", Condition::Scenario.key());
    let on_search_seeds = verdict.with("sample", SEARCH);
    let held_out = verdict.with("sample", HELD_OUT);
    let mut trials = generations.numbers("trials");
    let last = trials.last().copied().unwrap_or(0.0);
    let end = if held_out.seeds().is_some() { WINNER_UNTIL * last } else { last };
    let of_generations = |side: &str| generations.scaled(&format!("{side}_{column}"), objective);

    let bases = of_generations("base");
    let held_out_base = held_out.with("stack", BASELINE).values(objective).pop();
    let is_relative =
        bases.iter().chain(&held_out_base).all(|base| base.is_finite() && *base > 0.0);
    let factor = |base: f64| if is_relative { 100.0 / base } else { 1.0 };
    // What follows the generations has the baseline of the last.
    let factor_at =
        |step: usize| bases.get(step).or(bases.last()).map_or(1.0, |base| factor(*base));
    let scaled = |values: &[f64]| {
        Vec::from_iter(values.iter().enumerate().map(|(step, value)| factor_at(step) * value))
    };

    // The baseline is known from the start.
    trials.iter_mut().take(1).for_each(|first| *first = 0.0);
    let baseline = if is_relative {
        let end = held_out_base.map_or(end, |_| HELD_OUT_AT * last);
        stairs(YOURS, CurveRole::Baseline, &[0.0], &[100.0], end)
    } else {
        // Its figure differs from the held-out one, so its name says which seeds it has run.
        stairs(&format!("{YOURS}, search seeds"), CurveRole::Baseline, &trials, &bases, end)
    };
    let presets = scaled(&of_generations("preset"));
    let mut references = vec![stairs(PRESET, CurveRole::Reference, &trials, &presets, end)];
    for (name, value) in
        on_search_seeds.texts("stack").into_iter().zip(on_search_seeds.values(objective))
    {
        if name != BASELINE && name != OPTIMIZED {
            let value = factor_at(bases.len()) * value;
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
    let shown = scaled(&values);
    let mut best = stairs(BEST, CurveRole::Data, &trials, &shown, end);
    let intervals = intervals.into_iter().enumerate();
    best.interval =
        intervals.flat_map(|(step, ends)| [ends.map(|end| factor_at(step) * end); 2]).collect();

    let mut measurements = Vec::new();
    for (series, side) in [(BEST, "best"), (YOURS, "base"), (PRESET, "preset")] {
        let steps = if series == BEST { shown.clone() } else { scaled(&of_generations(side)) };
        let rows = generations.numbers("trials").into_iter().zip(steps).enumerate();
        measurements.extend(rows.map(|(step, (trials, value))| Measurement {
            series: series.to_owned(),
            sample: SEARCH,
            seeds: generations.seeds(),
            trials: Some(trials),
            value,
            interval: best.interval.get(2 * step).copied().filter(|_| series == BEST),
        }));
    }
    let held_out_factor = held_out_base.map_or(1.0, factor);
    measurements.extend(of_verdict(objective, &verdict, SEARCH, factor_at(bases.len())));
    measurements.extend(of_verdict(objective, &verdict, HELD_OUT, held_out_factor));
    measurements.retain(|measurement| measurement.value.is_finite());

    // A sentence beside the line would seem to be about the winner, so it stands in the caption.
    let mut replaced = dots("best replaced", CurveRole::Data, Vec::new());
    replaced.color = Some(REPLACED_COLOR);
    let mut setbacks = String::new();
    for step in 1..values.len() {
        let change = [values[step - 1], values[step]];
        let is_winner = step == generations.numbers("trials").len();
        if worse_is_up(objective) * (change[1] - change[0]) <= 0.0 {
            continue;
        } else if let Some(cause) = why_replaced(objective, &Rows::all(history), change[0]) {
            let when = if is_winner {
                "In the last checks".to_owned()
            } else {
                format!("At trial {}", trials[step])
            };
            replaced.points.push([trials[step], shown[step]]);
            setbacks += &format!(". {when}, the best candidate was replaced since it {cause}");
        } else if is_winner && (change[1] / change[0] - 1.0).abs() >= SETBACK_MIN {
            setbacks += ". The last checks have cost a part of the gain";
        }
    }

    let mut curves = vec![best, baseline];
    let far = take_far_worse(&mut references, &curves, objective);
    let unit = if is_relative { " %" } else { "" };
    let far = far
        .iter()
        .map(|(name, value)| format!(". Off the scale: {name}, at {}{unit}", compact(*value)));
    curves.extend(references);
    curves.push(replaced);
    let place = [HELD_OUT_AT * last, held_out_factor];
    curves.extend(held_out_dots(objective, &held_out, is_relative, place));
    curves.retain(|curve| curve.points.iter().any(|[_, value]| value.is_finite()));
    let up = if is_relative { relative_name(objective) } else { axis_name(objective) };
    let sheet = measurements::add_to(Sheet::default(), &up, &Vec::from_iter(&measurements));
    let chart = Chart {
        title: "Convergence".to_owned(),
        subtitle: subtitle(
            generations.seeds(),
            held_out.with("stack", BASELINE).seeds(),
            has_winner,
        ) + &setbacks
            + &String::from_iter(far),
        across: "trials".to_owned(),
        up,
        curves,
        bands: (end > last).then_some((last, (HELD_OUT_AT + 0.02) * last)).into_iter().collect(),
        scale_end: Some(last),
        measurements: Some(sheet),
        ..Chart::default()
    };
    Convergence { chart, is_relative, measurements }
}

/// What the verdict has measured on a sample, times a `factor`.
fn of_verdict(
    objective: &Objective,
    verdict: &Rows<'_>,
    sample: &'static str,
    factor: f64,
) -> Vec<Measurement> {
    let rows = verdict.with("sample", sample);
    let measurement = |stack: &str| {
        let row = rows.with("stack", stack);
        Some(Measurement {
            series: if stack == BASELINE { YOURS } else { stack }.to_owned(),
            sample,
            seeds: row.seeds(),
            trials: None,
            value: factor * row.values(objective).pop()?,
            interval: row.intervals("", objective).pop().map(|ends| ends.map(|end| factor * end)),
        })
    };
    rows.texts("stack").into_iter().filter_map(measurement).collect()
}

/// Takes the references away that would flatten the curves of the search, and returns the name and the
/// last value of each. These are further behind the curves than those are high.
fn take_far_worse(
    references: &mut Vec<ChartCurve>,
    curves: &[ChartCurve],
    objective: &Objective,
) -> Vec<(String, f64)> {
    let losses = |curve: &ChartCurve| {
        let values = curve.points.iter().map(|[_, value]| worse_is_up(objective) * value);
        Vec::from_iter(values.filter(|loss| loss.is_finite()))
    };
    let own = Vec::from_iter(curves.iter().flat_map(losses));
    let [best, worst] =
        [f64::min, f64::max].map(|end| own.iter().copied().reduce(end).unwrap_or(0.0));
    let edge = worst + (worst - best).max(ROOM_MIN * worst.abs());

    let is_far = |curve: &mut ChartCurve| losses(curve).into_iter().reduce(f64::min) > Some(edge);
    let far = references.extract_if(.., is_far);
    far.filter_map(|curve| Some((curve.name, curve.points.last()?[1]))).collect()
}

/// 1 if a loss rises with its value, and −1 if more is better.
fn worse_is_up(objective: &Objective) -> f64 {
    (objective.value(2.0) - objective.value(1.0)).signum()
}

pub(super) fn relative_name(objective: &Objective) -> String {
    format!("{}, in % of yours on the same seeds", objective.label())
}

/// What was found against the leader with this value, in the past tense.
fn why_replaced(objective: &Objective, history: &Rows<'_>, leader: f64) -> Option<String> {
    let values = history.scaled(&format!("shared_{}", objective.column()), objective);
    let cause = |(fate, reason): (&str, &str)| {
        let pasts = [(Fate::Harmful, "did harm"), (Fate::OverLimit, "exceeded a limit")];
        let (known, past) = pasts.into_iter().find(|(known, _)| known.name() == fate)?;
        Some(reason.replacen(known.phrase(), past, 1))
    };
    let fates = history.texts("fate").into_iter().zip(history.texts("reason"));
    fates.zip(values).filter(|(_, value)| *value == leader).find_map(|(fate, _)| cause(fate))
}

/// The winner and a second answer on the held-out seeds, `at` so many trials and times a `factor`.
fn held_out_dots(
    objective: &Objective,
    held_out: &Rows<'_>,
    is_relative: bool,
    [at, factor]: [f64; 2],
) -> Vec<ChartCurve> {
    let text = |row: &Rows<'_>| {
        let is_bound = row.numbers("censored").pop() == Some(1.0);
        Some(objective.marked(row.numbers("value").pop()?, is_bound))
    };
    let yours = text(&held_out.with("stack", BASELINE)).filter(|_| is_relative);
    let from = yours.map_or_else(String::new, |yours| format!("{yours} → "));

    let mut stacks = held_out.texts("stack");
    stacks.retain(|stack| !is_relative || *stack != BASELINE);
    // The winner comes last, after a second answer.
    stacks.shared_sort_by_key(|stack| *stack == OPTIMIZED);
    let dot = |stack| {
        let row = held_out.with("stack", stack);
        let (who, role) = match stack {
            BASELINE => ("yours", CurveRole::Baseline),
            OPTIMIZED => ("optimized", CurveRole::Result),
            _ => ("second answer", CurveRole::Reference),
        };
        let name = format!("held-out, {who}: {from}{}", text(&row)?);
        let intervals = row.intervals("", objective).into_iter();
        Some(ChartCurve {
            interval: intervals.map(|ends| ends.map(|end| factor * end)).collect(),
            ..dots(&name, role, vec![[at, factor * row.values(objective).pop()?]])
        })
    };
    stacks.into_iter().filter_map(dot).collect()
}

fn subtitle(search: Option<f64>, held_out: Option<f64>, has_winner: bool) -> String {
    let last =
        if has_winner { "in the shade, the winner" } else { "no candidate was kept in the end" };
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reference_that_would_flatten_the_curve_is_only_named() {
        let line =
            |name: &str, values: [f64; 2]| stairs(name, CurveRole::Data, &[0.0, 1.0], &values, 2.0);
        let mut references =
            vec![line("far", [450.0; 2]), line("near", [130.0; 2]), line("good", [1.0; 2])];
        let far = take_far_worse(
            &mut references,
            &[line("best", [100.0, 60.0])],
            &Objective::error_rate(),
        );
        assert_eq!((far, references.len()), (vec![("far".to_owned(), 450.0)], 2));
    }

    #[test]
    fn a_replaced_leader_gets_a_mark_and_its_harm_is_told_in_the_past_tense() {
        let numbers = |columns: &[(&str, [f64; 3])]| Columns {
            rows: 3,
            numbers: columns.iter().map(|(name, values)| ((*name).into(), values.into())).collect(),
            ..Columns::default()
        };
        let generations = numbers(&[
            ("trials", [10.0, 200.0, 430.0]),
            ("base_client_loss", [0.25; 3]),
            ("best_client_loss", [0.25, 0.125, 0.1875]),
        ]);
        let mut history = numbers(&[("shared_client_loss", [0.25, 0.125, 0.1875])]);
        let texts = [
            ("fate", ["replaced", "harmful", "leads"]),
            ("reason", ["", "does harm in a surge", ""]),
        ];
        history.texts =
            texts.map(|(name, values)| (name.into(), values.map(Into::into).into())).into();

        let Convergence { chart, .. } = chart(
            &Objective::error_rate(),
            [&generations, &history],
            &Rows::all(&Columns::default()),
        );
        let mark = chart.curves.iter().find(|curve| curve.name == "best replaced").unwrap();
        assert_eq!((&mark.points[..], &chart.remarks[..]), (&[[430.0, 75.0]][..], &[][..]));
        let sentence = "At trial 430, the best candidate was replaced since it did harm in a surge";
        assert!(chart.subtitle.ends_with(sentence), "{}", chart.subtitle);
    }
}
