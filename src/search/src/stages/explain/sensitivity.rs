//! Finds the assumed values that are most worth measuring.
//!
//! Among dozens of values, some go with the gain by chance. So the correlation only names suspects,
//! and each is then set to both ends of its range in otherwise equal cases.

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_scenario::model::{Assumption, EpisodeKind};
use hms_study::outcomes::Stopped;
use hms_study::units::signed_change;

use crate::genes::space::Changes;
use crate::plan::SearchPlan;
use crate::plan::budget::SUSPECTED_VALUES;
use crate::plan::conditions::Condition;
use crate::rating::trials::{BASELINE, Trials};
use crate::stages::answer::family::{Sensitivity, error_rates, gain};

/// The most values that are reported.
const REPORTED: usize = 2;
/// A value matters if the gains at its ends differ by this much.
const DIFFERENCE_MIN: f64 = 0.03;

/// The values on which the winner's gain depends most, after its verdict.
pub(crate) fn to_measure(
    trials: &mut Trials<'_>,
    plan: &SearchPlan,
    winner: &Changes,
    [validation, held_out]: [&[Seed]; 2],
) -> Result<Vec<Sensitivity>, Stopped> {
    let seeds = [held_out, validation].concat();
    let of_verdict =
        trials.at(plan.size.with_all_services(), |trials| run_pairs(trials, winner, held_out))?;
    let of_choice = run_pairs(trials, winner, validation)?;
    let pairs = [&of_verdict[..], &of_choice].concat();
    if pairs.len() < seeds.len() {
        return Ok(Vec::new());
    }
    let scenario = plan.inputs().stated_scenario();
    let drawn = Vec::from_iter(seeds.iter().map(|seed| scenario.assumptions(*seed)));
    let mut found = Vec::from_iter(of_episodes(plan, held_out, &of_verdict));
    let seeds = &validation[..plan.seeds.sensitivity.min(validation.len())];
    // The gain in these few cases differs from the verdict's, so the ends are scaled to that.
    let in_all = share_left(&of_verdict);
    let in_few = share_left(&run_pairs(trials, winner, seeds)?);
    let scaled = |gain: f64| if in_few > 0.0 { 1.0 - (1.0 - gain) * in_all / in_few } else { gain };
    for suspect in suspects(&drawn, &pairs) {
        let mut values = Vec::from_iter(drawn.iter().map(|all| &all[suspect]));
        values.shared_sort_by(|first, second| first.position.total_cmp(&second.position));
        let [low, high] = [values[0], values[values.len() - 1]];
        let at_low = gain_with(trials, plan, winner, low, seeds)?;
        let at_high = gain_with(trials, plan, winner, high, seeds)?;
        if let Some((at_low, at_high)) = at_low.zip(at_high) {
            found.push(describe(
                plan,
                &low.path,
                &low.label,
                [low.value.clone(), high.value.clone()],
                [at_low, at_high].map(scaled),
            ));
        }
    }
    let difference = |value: &Sensitivity| (value.gains[0] - value.gains[1]).abs();
    found.retain(|value| difference(value) >= DIFFERENCE_MIN);
    found.shared_sort_by(|first, second| difference(second).total_cmp(&difference(first)));
    found.truncate(REPORTED);
    Ok(found)
}

/// Finds the kind of episode on which the gain depends most, and compares the gain without it to
/// the gain at its assumed rate.
fn of_episodes(plan: &SearchPlan, seeds: &[Seed], pairs: &[(f64, f64)]) -> Option<Sensitivity> {
    let scenario = plan.inputs().stated_scenario();
    let kinds = Vec::from_iter(seeds.iter().filter_map(|seed| Some(scenario.episode(*seed)?.kind)));
    let without = |kind: &EpisodeKind| {
        let others = kinds.iter().zip(pairs).filter(|(other, _)| *other != kind);
        Some((gain(&Vec::from_iter(others.map(|(_, pair)| *pair)))?, *kind))
    };
    let (least, kind) = EpisodeKind::ALL
        .iter()
        .filter_map(without)
        .min_by(|(first, _), (second, _)| first.total_cmp(second))?;
    let path = format!("episodes.{}", kind.name());
    let label = format!("how often {}, relative to other faults", kind.clause());
    let rates = [0.0, scenario.episodes.as_ref()?.rate(kind)].map(|rate| rate.to_string());
    Some(describe(plan, &path, &label, rates, [least, gain(pairs)?]))
}

/// The positions of the values that vary most with what the winner leaves of the errors.
fn suspects(drawn: &[Vec<Assumption>], pairs: &[(f64, f64)]) -> Vec<usize> {
    let left = share_left(pairs);
    let strength = |at: usize| {
        let positions = || drawn.iter().map(|all| all[at].position);
        let mean = positions().sum::<f64>() / drawn.len() as f64;
        let spread: f64 = positions().map(|position| (position - mean) * (position - mean)).sum();
        let residuals = pairs.iter().map(|(before, after)| after - left * before);
        let product: f64 =
            positions().zip(residuals).map(|(position, rest)| (position - mean) * rest).sum();
        product.abs() / spread.sqrt().max(f64::EPSILON)
    };
    let mut all = Vec::from_iter((0..drawn[0].len()).map(|at| (strength(at), at)));
    all.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));
    all.into_iter().take(SUSPECTED_VALUES).map(|(_, at)| at).collect()
}

/// The gain if a value is fixed; `None` if nothing fails then, or a trial does.
fn gain_with(
    trials: &mut Trials<'_>,
    plan: &SearchPlan,
    winner: &Changes,
    fixed: &Assumption,
    seeds: &[Seed],
) -> Result<Option<f64>, Stopped> {
    let Ok(inputs) = plan.inputs().with_values(&[(fixed.path.clone(), fixed.value.clone())]) else {
        return Ok(None);
    };
    let sides = [BASELINE, winner].map(|side| inputs.with_stack(plan.space.apply(side)));
    let condition = format!("with {} = {}", fixed.path, fixed.value);
    let means = trials.compare_others(&condition, &sides, seeds, |reading| reading.error_rate())?;
    Ok(means.and_then(|[before, after]| gain(&[(before, after)])))
}

fn describe(
    plan: &SearchPlan,
    path: &str,
    label: &str,
    values: [String; 2],
    gains: [f64; 2],
) -> Sensitivity {
    let line = hms_scenario::line_of(plan.inputs().scenario_text(), path);
    let key = path.rsplit('.').next().unwrap_or(path);
    let place = line.map_or_else(|| path.to_owned(), |line| format!("line {line}"));
    let [low, high] =
        [0, 1].map(|end| format!("{} % with `{key} = {}`", signed_change(gains[end]), values[end]));
    let text = format!(
        "Find out {label} ({place} of the scenario): errors change by about {low}, and by {high}."
    );
    Sensitivity { path: path.to_owned(), line, values, gains, text }
}

/// Runs the baseline and the winner, and returns their error rates on each seed; none if a trial fails.
fn run_pairs(
    trials: &mut Trials<'_>,
    winner: &Changes,
    seeds: &[Seed],
) -> Result<Vec<(f64, f64)>, Stopped> {
    let batch = (Condition::Scenario, seeds);
    trials.run(std::slice::from_ref(winner), &[batch])?;
    let before = trials.figures(BASELINE, batch).unwrap_or_default();
    let after = trials.figures(winner, batch).unwrap_or_default();
    Ok(error_rates([&before, &after]))
}

/// The share of the baseline's errors that the winner still has.
fn share_left(pairs: &[(f64, f64)]) -> f64 {
    1.0 - gain(pairs).unwrap_or(0.0)
}
