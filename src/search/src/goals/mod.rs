//! The goals of a search: objectives, a cost, constraints; and how the results of a trial count for
//! them.
//!
//! Everything becomes a *loss*, to be minimised: an objective to be minimised is its own loss; for
//! a share to be maximised the loss is what is missing to 1; another number to be maximised counts
//! negative. A cost is a weighted sum of losses.
//!
//! What counts if a run does not give an objective is defined in [`hms_study::objectives`].

pub(crate) mod evaluator;
pub(crate) mod figures;
pub(crate) mod limits;
pub(crate) mod objective;
pub(crate) mod risk_measures;
pub(crate) mod violations;

use hms_evolve::noise::objective::{Aggregate, ChanceConstraint};
use hms_evolve::proof::bootstrap::Interval;
use hms_evolve::run::Evaluation;
use hms_machine::statistics::mean;
use hms_study::objectives::{assumed, loss};
use hms_study::outcomes::difference::Question;
use hms_study::trials::Measured;
use hms_trial::{DEFINITIONS, Definition, ObjectiveKind, Unit};

/// A sum of losses with weights, over seeds; a single objective has one part of weight 1.
#[derive(Clone, Debug, PartialEq)]
pub struct Target {
    /// Name in tables; as the campaign writes it.
    pub name: String,
    /// How the losses of all seeds are combined.
    pub aggregate: Aggregate,
    /// Places in [`DEFINITIONS`], and weights.
    pub parts: Vec<(usize, f64)>,
    /// Whether losses count as multiples of the least known loss on each scenario.
    pub relative: bool,
}

/// Something that must hold, on average over seeds or on a share of them.
///
/// A bound is a number, or the baseline's value on the same seed plus an allowance. For rare events
/// that come in bursts on a few seeds, a few dozen seeds cannot estimate the mean (false alarms of
/// the default under the swarm of the lan-3-zones campaign: none on 83 of 100 seeds, 13 on one; 2.3
/// an hour and node, [0.7, 3.8]). If the scenario causes the bursts, so that they affect candidate
/// and baseline alike, the difference can be estimated.
#[derive(Clone, Debug, PartialEq)]
pub struct Constraint {
    /// As it was written.
    pub text: String,
    /// Place in [`DEFINITIONS`].
    pub objective: usize,
    /// The bound; with `base`, the allowance.
    pub limit: f64,
    /// Whether the bound is the baseline's value on the same seed, plus `limit`.
    pub base: bool,
    /// Whether the bound is the least value (`>=`) or the greatest (`<=`).
    pub least: bool,
    /// On which share of seeds it must hold (above 0, below 1); `None`: on average.
    pub probability: Option<f64>,
    /// Whether it is one of those that every search has, and not from the campaign's file.
    pub standing: bool,
}

impl Constraint {
    /// No more of an objective than the baseline has on the same seeds, but for an allowance.
    pub(crate) fn standing(objective: usize, allowance: f64) -> Constraint {
        let more = if allowance > 0.0 { format!(" + {allowance}") } else { String::new() };
        let text = format!("{} <= base{more}", DEFINITIONS[objective].name);
        Constraint {
            text,
            objective,
            limit: allowance,
            base: true,
            least: false,
            probability: None,
            standing: true,
        }
    }

    /// The size of a violation that counts as 1, in the unit of the objective.
    pub(crate) fn scale(&self) -> f64 {
        if self.limit == 0.0 { 1.0 } else { self.limit.abs() }
    }
}

/// Objectives and constraints of a search.
#[derive(Clone, Debug, PartialEq)]
pub struct Goals {
    /// What is minimised; never empty.
    pub targets: Vec<Target>,
    /// What must hold.
    pub constraints: Vec<Constraint>,
    /// The value of a censored time, in seconds: the length of the longest scenario.
    pub horizon: f64,
}

/// The share of their requests that clients lose: the first concern of every search.
pub(crate) const CLIENTS: &str = ObjectiveKind::ClientLoss.name();

/// No candidate may have more of these than the baseline on the same seeds, unless a campaign
/// removes the constraint by name: acknowledged state that is lost, agents that ran twice, failures
/// that recovery or overload has spread, and, with an allowance of one request in a thousand,
/// fallback responses, because clients gain nothing from a cached or default response when the real
/// one was available.
pub(crate) const STANDING: [(&str, f64); 4] = [
    (ObjectiveKind::StateLost.name(), 0.0),
    (ObjectiveKind::StartedTwice.name(), 0.0),
    (ObjectiveKind::Cascades.name(), 0.0),
    (ObjectiveKind::Degraded.name(), 0.001),
];

/// The objective on which a search has such a constraint too, if its scenarios have writes.
pub(crate) const DUPLICATES: &str = ObjectiveKind::DuplicateWrites.name();

/// The unit of a [`Target::relative`] loss.
pub(crate) const RELATIVE_UNIT: &str = "times the least known";

impl Target {
    /// A single objective.
    pub fn single(objective: usize) -> Target {
        Target {
            name: DEFINITIONS[objective].name.to_owned(),
            aggregate: Aggregate::Mean,
            parts: vec![(objective, 1.0)],
            relative: false,
        }
    }

    /// Whether it is a mean over seeds. Only for means do paired differences on few seeds show
    /// which candidate is better.
    pub fn is_mean(&self) -> bool {
        self.aggregate == Aggregate::Mean
    }

    /// The name for files.
    pub fn file_name(&self) -> String {
        let plain = |letter: char| {
            if letter.is_ascii_alphanumeric() || "._".contains(letter) { letter } else { '-' }
        };
        self.name.trim_end_matches(')').replace(", ", "-").chars().map(plain).collect()
    }

    /// The name of the objective without the function around it.
    fn inner(&self) -> &str {
        self.name
            .rsplit_once(", ")
            .map_or(self.name.as_str(), |(_, name)| name.trim_end_matches(')'))
    }

    /// The objective, where it is a single one.
    pub fn definition(&self) -> Option<&'static Definition> {
        match self.parts.as_slice() {
            [(objective, _)] if self.inner() == DEFINITIONS[*objective].name => {
                Some(&DEFINITIONS[*objective])
            }
            _ => None,
        }
    }

    /// Converts a loss back to the unit of the objective.
    pub fn shown(&self, loss: f64) -> f64 {
        match self.definition() {
            _ if self.relative => loss,
            Some(Definition { maximise: true, unit: Unit::Ratio, .. }) => 1.0 - loss,
            Some(Definition { maximise: true, .. }) => -loss,
            Some(_) | None => loss,
        }
    }

    /// Unit of [`Target::shown`].
    pub fn unit(&self) -> &'static str {
        if self.relative {
            return RELATIVE_UNIT;
        }
        self.definition().map_or("", |definition| definition.unit.symbol())
    }
}

impl Goals {
    /// Whether losses count as multiples of the least known loss on each scenario.
    pub fn is_relative(&self) -> bool {
        self.targets.iter().any(|target| target.relative)
    }

    /// The loss of an objective in a measurement; `None` where the run says nothing about it.
    fn part(&self, values: &[Option<f64>], objective: usize) -> Option<f64> {
        let definition = &DEFINITIONS[objective];
        let value = values[objective].or_else(|| assumed(definition, values, self.horizon))?;
        Some(loss(definition, value))
    }

    /// The losses of one measurement, target by target.
    ///
    /// # Errors
    /// Why the trial failed, or that a value is not a number.
    pub fn losses(&self, measured: &Measured) -> Result<Vec<Option<f64>>, String> {
        let values = measured.as_ref().map_err(Clone::clone)?;
        let of = |target: &Target| {
            let mut sum = 0.0;
            for &(objective, weight) in &target.parts {
                sum += weight * self.part(values, objective)?;
            }
            Some(sum)
        };
        let losses: Vec<Option<f64>> = self.targets.iter().map(of).collect();
        match losses.iter().zip(&self.targets).find(|(loss, _)| loss.is_some_and(f64::is_nan)) {
            Some((_, target)) => Err(format!("{} is not a number", target.name)),
            None => Ok(losses),
        }
    }

    /// By how much a measurement violates each constraint, as a share of the limit, or of what it allows
    /// beyond the baseline (of 1 if that is 0): negative if the constraint holds. If the baseline
    /// has no value, the comparison is left out.
    ///
    /// # Errors
    /// Why the trial failed.
    pub fn margins(&self, measured: &Measured) -> Result<Vec<Option<f64>>, String> {
        let values = measured.as_ref().map_err(Clone::clone)?;
        let (own, base) = values.split_at(DEFINITIONS.len());
        let needs_base = self.constraints.iter().any(|constraint| constraint.base);
        assert!(!needs_base || !base.is_empty(), "measurements come with those of the baseline");
        let of = |constraint: &Constraint| {
            let definition = &DEFINITIONS[constraint.objective];
            let value = self.part(own, constraint.objective)?;
            let limit = match (constraint.base, definition.maximise) {
                (false, _) => loss(definition, constraint.limit),
                (true, true) => self.part(base, constraint.objective)? - constraint.limit,
                (true, false) => self.part(base, constraint.objective)? + constraint.limit,
            };
            // Bounds on the good side turn around.
            let apart =
                if constraint.least == definition.maximise { value - limit } else { limit - value };
            Some(apart / constraint.scale())
        };
        Ok(self.constraints.iter().map(of).collect())
    }

    /// Objectives and violations of a configuration from its measurements, over the seeds that give a
    /// value. One failed trial makes the whole evaluation fail.
    pub fn evaluate(&self, measurements: &[Measured]) -> Evaluation {
        let mut losses = Vec::with_capacity(measurements.len());
        let mut margins = Vec::with_capacity(measurements.len());
        for measured in measurements {
            match (self.losses(measured), self.margins(measured)) {
                (Ok(loss), Ok(margin)) => {
                    losses.push(loss);
                    margins.push(margin);
                }
                (Err(reason), _) | (_, Err(reason)) => return Evaluation::failed(reason),
            }
        }
        let mut evaluation = Evaluation::default();
        for (place, target) in self.targets.iter().enumerate() {
            match self.loss_over(place, &losses) {
                Some(loss) => evaluation.objectives.push(loss),
                None => return Evaluation::failed(format!("no seed gives {}", target.name)),
            }
        }
        evaluation
            .violations
            .extend((0..self.constraints.len()).map(|place| self.violation_over(place, &margins)));
        evaluation
    }

    /// The losses of two configurations in a target, on the seeds on which both have one.
    pub(crate) fn pairs(
        &self,
        first: &[Measured],
        second: &[Measured],
        target: usize,
    ) -> Vec<(f64, f64)> {
        let loss = |measurement: &Measured| self.losses(measurement).ok()?[target];
        first
            .iter()
            .zip(second)
            .filter_map(|(first, second)| loss(first).zip(loss(second)))
            .collect()
    }

    /// By what share the second has the lower loss, in each target.
    pub(crate) fn gains(&self, first: &[Measured], second: &[Measured]) -> Vec<Option<Interval>> {
        let gain = |(at, target): (usize, &Target)| {
            Question::gain(target.aggregate, &self.pairs(first, second, at)).alone().interval
        };
        self.targets.iter().enumerate().map(gain).collect()
    }

    /// The loss in a target over seeds, from the losses of each; `None` where none gives it.
    fn loss_over(&self, target: usize, losses: &[Vec<Option<f64>>]) -> Option<f64> {
        let values: Vec<f64> = losses.iter().filter_map(|row| row[target]).collect();
        (!values.is_empty()).then(|| self.targets[target].aggregate.of(&values))
    }

    /// The violation of a constraint over seeds, from the margins of each.
    pub(crate) fn violation_over(&self, constraint: usize, margins: &[Vec<Option<f64>>]) -> f64 {
        let column = || margins.iter().map(|row| row[constraint]);
        match self.constraints[constraint].probability {
            None => mean(column()).unwrap_or(0.0),
            Some(probability) => {
                let values: Vec<f64> = column().flatten().collect();
                let chance = ChanceConstraint { limit: 0.0, probability };
                if values.is_empty() { 0.0 } else { chance.violation(&values) }
            }
        }
    }
}
