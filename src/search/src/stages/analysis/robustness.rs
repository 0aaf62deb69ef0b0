//! Robustness of the winner: how much is lost if its numbers change by 5 %, each alone and all at
//! once.

use hms_evolve::Rng;
use hms_inputs::effects::dependencies::idle;
use hms_inputs::parameters::parameters;
use hms_machine::Duration;
use hms_stack::{Tunable, Value};
use hms_study::outcomes::{Stopped, ranked};

use super::{Analyst, Gains, SEEDS_MAX, scaled};
use crate::campaign::settings::PAIRS_MIN;
use crate::genes::repair;
use crate::genes::space::Changes;
use crate::plan::change::Changed;

/// By how much numbers change, as a share.
pub(crate) const DRIFT: f64 = 0.05;
/// Random draws in which all numbers change.
const JOINT: usize = 8;

/// The winner's neighborhood. Losses are shares of the winner's.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Robustness {
    /// One parameter at a time, down and up, with the further loss in each target. The worst first.
    pub single: Vec<(Changed, Gains)>,
    /// All at once: the greatest further loss of any target, in each draw.
    pub joint: Vec<f64>,
    /// Numbers that were not changed alone, because there were not enough trials.
    pub left_out: usize,
}

impl Analyst<'_> {
    /// Changes the numbers that the winner has changed, and then those of the whole stack that act.
    pub(crate) fn perturb(&self, winner: &Changes) -> Result<Robustness, Stopped> {
        (self.show)("robustness against small changes");
        let (plan, stack) = (self.trials.plan, &self.study.contenders[0].configuration);
        let (genes, values) = (plan.genes(), parameters(stack));
        let changed = winner.iter().map(|(at, value)| (*at, plan.space.genes[*at].values[*value]));
        let others = genes.iter().enumerate().filter(|(at, gene)| {
            let acts = gene.scope.is_none() && idle(&values, gene.setting.name).is_none();
            acts && !winner.contains_key(at)
        });
        let others = others.filter_map(|(at, gene)| Some((at, plan.space.value_of(gene, stack)?)));
        let mut numbers = Vec::from_iter(changed.chain(others));
        numbers.retain(|(_, value)| !matches!(value, Value::Switch(_) | Value::Choice(_)));

        let drifted = |(at, value): (usize, Value), factor: f64| {
            Some((at, drift(&plan.space.genes[at].setting.tunable(), value, factor)?))
        };
        let lost = |values: &[(usize, Value)], seeds: usize| -> Result<Gains, Stopped> {
            let (mut space, mut changes) = (plan.space.clone(), winner.clone());
            for &(at, value) in values {
                changes.insert(at, space.genes[at].values.len());
                space.genes[at].values.push(value);
            }
            let stacks = [stack.clone(), repair(space.apply(&changes), plan.inputs().stack())];
            let rows = self.measure(&stacks, seeds)?;
            let gains = self.study.goals.gains(&rows[0], &rows[1]);
            Ok(gains.into_iter().map(|gain| Some(scaled(gain?, -1.0))).collect())
        };

        let affordable = (self.budget() / (2 * PAIRS_MIN)).min(numbers.len());
        let mut single = Vec::new();
        for &(at, value) in &numbers[..affordable] {
            for other in [1.0 - DRIFT, 1.0 + DRIFT].map(|factor| drifted((at, value), factor)) {
                let Some(other) = other else { continue };
                let name = plan.space.genes[at].name();
                let changed = Changed { name, from: value.to_string(), to: other.1.to_string() };
                single.push((changed, lost(&[other], self.budget() / (2 * affordable))?));
            }
        }

        let mut rng = Rng::new(plan.seed.derive("evolve/robustness", 0), 0);
        let mut joint = Vec::new();
        while joint.len() < JOINT && !numbers.is_empty() {
            let draw = |number: &_| drifted(*number, rng.between(1.0 - DRIFT, 1.0 + DRIFT));
            joint.push(worst(&lost(&Vec::from_iter(numbers.iter().filter_map(draw)), SEEDS_MAX)?));
        }
        let single = ranked(single, |(_, lost)| worst(lost));
        Ok(Robustness { single, joint, left_out: numbers.len() - affordable })
    }
}

fn worst(lost: &Gains) -> f64 {
    lost.iter().flatten().map(|lost| lost.estimate).reduce(f64::max).unwrap_or(0.0)
}

/// The value times a factor; `None` if that is the same value (small counts) or one that the
/// parameter does not allow.
fn drift(tunable: &Tunable, value: Value, factor: f64) -> Option<Value> {
    let other = match value {
        Value::Duration(duration) => Value::Duration(Duration::from_nanos(
            (duration.as_nanos() as f64 * factor).round() as u64,
        )),
        Value::Integer(count) => Value::Integer((f64::from(count) * factor).round() as u32),
        Value::Real(number) => Value::Real(number * factor),
        Value::Switch(_) | Value::Choice(_) => return None,
    };
    (other != value && tunable.admits(other)).then_some(other)
}
