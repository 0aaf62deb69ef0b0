//! What the charts compare with the generations, on the same seeds as these: the winner, a rule by
//! hand, and each of the winner's changes over its range.

use std::collections::BTreeSet;

use hms_inputs::parameters::number;
use hms_machine::Seed;
use hms_stack::Value;
use hms_study::outcomes::Stopped;

use crate::genes::space::{Changes, Gene};
use crate::plan::change::Change;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;
use crate::rating::estimate::Estimated;
use crate::rating::rate;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};

/// Stacks on the first search seeds. Each has a value for each objective, unless a trial has failed.
#[derive(Clone, Debug, Default)]
pub(crate) struct OnSearchSeeds {
    pub(crate) seeds: usize,
    pub(crate) baseline: Vec<Estimated>,
    pub(crate) winner: Vec<Estimated>,
    /// A rule by hand, with its name.
    pub(crate) rule: Option<(String, Vec<Estimated>)>,
    /// For each recommended change, in their order: the winner with other values of it, ascending.
    pub(crate) curves: Vec<Vec<CurvePoint>>,
    /// How many of the seeds these have run.
    pub(crate) curve_seeds: usize,
}

#[derive(Clone, Debug)]
pub(crate) struct CurvePoint {
    /// `None`: the baseline's.
    pub(crate) value: Option<Value>,
    /// Whether it keeps the limits under the scenario's faults.
    pub(crate) is_feasible: bool,
    pub(crate) objectives: Vec<Estimated>,
}

/// Measures them. `recommended` are the winner's changes, or none.
pub(crate) fn measure(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    recommended: &[Change],
) -> Result<OnSearchSeeds, Stopped> {
    let plan = trials.plan;
    let seeds = plan.seeds.of_members();
    let calm = trials.readings(BASELINE, Condition::NoFaults).pop();
    let rule = plan.method.reference.map(|rule| (rule.label(), rule.changes(&plan.space, calm)));
    let rule = rule.filter(|(_, changes)| !changes.is_empty());
    let curves = Vec::from_iter(
        recommended.iter().map(|change| along_range(trials, winner, change.position)),
    );

    let mut stacks = vec![winner.clone()];
    stacks.extend(rule.iter().map(|(_, changes)| changes.clone()));
    trials.run(&stacks, &[(Condition::Scenario, seeds)])?;
    let curve_seeds = plan.seeds.of_curves();
    let points: Vec<Changes> =
        curves.iter().flatten().map(|(_, changes)| changes.clone()).collect();
    let rated = rate(trials, scoring, &points, Sample::new(curve_seeds, &[]))?;

    let objectives = |changes: &Changes, seeds: &[Seed]| {
        let positions = 0..scoring.weights.len();
        Vec::from_iter(positions.filter_map(|at| Estimated::of(trials, changes, seeds, at)))
    };
    let point = |(value, changes): &(Option<Value>, Changes)| CurvePoint {
        value: *value,
        is_feasible: rated.iter().any(|point| point.changes == *changes && point.is_feasible()),
        objectives: objectives(changes, curve_seeds),
    };
    Ok(OnSearchSeeds {
        seeds: seeds.len(),
        curve_seeds: curve_seeds.len(),
        baseline: objectives(BASELINE, seeds),
        winner: objectives(winner, seeds),
        rule: rule.map(|(name, changes)| (name, objectives(&changes, seeds))),
        curves: curves.iter().map(|curve| curve.iter().map(point).collect()).collect(),
    })
}

/// The winner with a gene at the baseline's value, at its own and the next ones, and at the ends of
/// its range, as far as these are valid.
fn along_range(
    trials: &Trials<'_>,
    winner: &Changes,
    position: usize,
) -> Vec<(Option<Value>, Changes)> {
    let space = &trials.plan.space;
    let gene = &space.genes[position];
    let chosen = winner[&position];
    let last = gene.values.len() - 1;
    let values = BTreeSet::from([0, chosen.saturating_sub(1), chosen, last.min(chosen + 1), last]);
    let mut all = Vec::new();
    for value in values {
        let mut changes = winner.clone();
        changes.insert(position, value);
        all.push((Some(gene.values[value]), changes));
    }
    let mut without = winner.clone();
    without.remove(&position);
    let below = all.partition_point(|(value, _)| is_below_baseline(gene, *value));
    all.insert(below, (None, without));
    all.retain(|(_, changes)| space.is_valid(changes));
    all
}

/// A limit that is not set counts as endless.
fn is_below_baseline(gene: &Gene, value: Option<Value>) -> bool {
    let today = gene.baseline.map_or(Some(f64::INFINITY), number);
    value.and_then(number).zip(today).is_some_and(|(value, today)| value < today)
}
