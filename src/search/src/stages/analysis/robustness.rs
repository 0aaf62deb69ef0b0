//! Robustness of the winner: how much is lost if its numbers change by 5 %, each alone and all at
//! once.

use hms_evolve::Rng;
use hms_inputs::parameters::{parameters, with_values};
use hms_machine::Duration;
use hms_machine::sort::SharedSort;
use hms_stack::{Tunable, Value};
use hms_study::outcomes::{Stopped, ranked};

use super::{AblationStep, Analyst, Gains, SEEDS_MAX, scaled};
use crate::campaign::settings::PAIRS_MIN;
use crate::genes::repair;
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
    /// Changes the numbers that matter in the winner, those on its path first.
    pub(crate) fn perturb(&self, path: &[AblationStep]) -> Result<Robustness, Stopped> {
        (self.show)("robustness against small changes");
        let genes = &self.campaign.genes;
        let winner = &self.verdict.contenders[0].configuration;
        let active = genes.tunables().zip(genes.active(&genes.encode(winner)));
        let active =
            Vec::from_iter(active.filter(|(_, matters)| *matters).map(|(gene, _)| gene.name));
        let mut numbers = parameters(winner);
        numbers.retain(|(tunable, value)| {
            active.contains(&tunable.name) && !matches!(value, Value::Switch(_) | Value::Choice(_))
        });
        numbers.shared_sort_by_key(|(tunable, _)| {
            path.iter().all(|step| step.change.name != tunable.name)
        });
        let lost = |values: &[(&str, Value)], seeds: usize| -> Result<Gains, Stopped> {
            let stacks = [winner.clone(), repair(with_values(winner, values), genes.base())];
            let rows = self.measure(&stacks, seeds)?;
            let gains = self.campaign.goals.gains(&rows[0], &rows[1]);
            Ok(gains.into_iter().map(|gain| Some(scaled(gain?, -1.0))).collect())
        };
        let affordable = (self.budget() / (2 * PAIRS_MIN)).min(numbers.len());
        let mut single = Vec::new();
        for (tunable, value) in &numbers[..affordable] {
            for other in [1.0 - DRIFT, 1.0 + DRIFT]
                .into_iter()
                .filter_map(|factor| drift(tunable, *value, factor))
            {
                let name = tunable.name.to_owned();
                let changed = Changed { name, from: value.to_string(), to: other.to_string() };
                single.push((
                    changed,
                    lost(&[(tunable.name, other)], self.budget() / (2 * affordable))?,
                ));
            }
        }
        let mut rng =
            Rng::new(self.campaign.settings.master_seed.derive("evolve/robustness", 0), 0);
        let mut joint = Vec::new();
        while joint.len() < JOINT && !numbers.is_empty() {
            let drawn = numbers.iter().filter_map(|(tunable, value)| {
                Some((tunable.name, drift(tunable, *value, rng.between(1.0 - DRIFT, 1.0 + DRIFT))?))
            });
            joint.push(worst(&lost(&Vec::from_iter(drawn), SEEDS_MAX)?));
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
