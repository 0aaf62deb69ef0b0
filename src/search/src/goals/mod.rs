//! The goals of a search: objectives, a cost, constraints; and how the results of a trial count for
//! them.
//!
//! Everything becomes a *loss*, to be minimised: an objective to be minimised is its own loss; for
//! a share to be maximised the loss is what is missing to 1; another number to be maximised counts
//! negative; and the loss of a time between mistakes is their rate. A cost is a weighted sum of
//! losses. [`hms_study::pooling`] defines what a run counts as, and how seeds are pooled.
//!
//! A *measurement* has a value for each of [`Goals::figures`].

pub(crate) mod combination;
pub(crate) mod figures;
pub(crate) mod limits;
pub(crate) mod objective;
pub(crate) mod risk_measures;
pub(crate) mod violations;

use hms_evolve::noise::objective::{Aggregate, ChanceConstraint};
use hms_evolve::proof::bootstrap::Interval;
use hms_evolve::run::Evaluation;
use hms_machine::statistics::mean;
use hms_study::objectives::label_of;
use hms_study::outcomes::Reading;
use hms_study::outcomes::difference::Question;
use hms_study::pooling::{Observation, in_unit, loss, paired_values};
use hms_study::trials::Measured;
use hms_trial::{DEFINITIONS, Figure, ObjectiveKind, Observable};

/// The least rate of mistakes that differences are measured in, per monitored second: about one in a
/// run of half a minute on six hosts.
pub(crate) const MISTAKE_RATE_MIN: f64 = 1.0 / 600.0;

/// A sum of losses with weights, over seeds; a single objective has one part of weight 1.
#[derive(Clone, Debug, PartialEq)]
pub struct Target {
    /// Name in tables; as the campaign writes it.
    pub name: String,
    /// How the losses of all seeds are combined.
    pub aggregate: Aggregate,
    /// Figures and their weights.
    pub parts: Vec<(Figure, f64)>,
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
    /// What is bounded.
    pub objective: Figure,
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
    pub(crate) fn standing(objective: Figure, allowance: f64) -> Constraint {
        let more = if allowance > 0.0 { format!(" + {allowance}") } else { String::new() };
        let text = format!("{} <= base{more}", objective.name);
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

    /// The size of a violation that counts as 1, as a loss.
    pub(crate) fn scale(&self) -> f64 {
        match self.objective.observed() {
            Observable::TimeBetweenMistakes if self.base || self.limit == 0.0 => MISTAKE_RATE_MIN,
            Observable::TimeBetweenMistakes => self.limit.recip(),
            _ if self.limit == 0.0 => 1.0,
            _ => self.limit.abs(),
        }
    }

    /// The bound as a loss, given the baseline's loss on the same seed.
    fn bound(&self, baseline: impl FnOnce() -> Option<f64>) -> Option<f64> {
        let figure = &self.objective;
        Some(match (self.base, figure.observed()) {
            (false, _) => loss(figure, in_unit(figure, self.limit)),
            (true, Observable::TimeBetweenMistakes) => {
                (baseline()?.recip() + self.limit).max(0.0).recip()
            }
            (true, _) if figure.maximise => baseline()? - self.limit,
            (true, _) => baseline()? + self.limit,
        })
        .filter(|bound| bound.is_finite())
    }
}

/// Objectives and constraints of a search.
#[derive(Clone, Debug, PartialEq)]
pub struct Goals {
    /// What is minimised; never empty.
    pub targets: Vec<Target>,
    /// What must hold.
    pub constraints: Vec<Constraint>,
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
    pub fn single(figure: Figure) -> Target {
        Target {
            name: figure.name.clone(),
            aggregate: Aggregate::Mean,
            parts: vec![(figure, 1.0)],
            relative: false,
        }
    }

    /// Whether it is a mean over seeds. Only for means do paired differences on few seeds show
    /// which candidate is better.
    pub fn is_mean(&self) -> bool {
        self.aggregate == Aggregate::Mean
    }

    /// The name in text for people, which calls the column `client_loss` by its key `error_rate`.
    pub fn label(&self) -> String {
        self.name.replace(self.inner(), label_of(self.inner()))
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
    pub fn definition(&self) -> Option<&Figure> {
        match self.parts.as_slice() {
            [(figure, _)] if self.inner() == figure.name => Some(figure),
            _ => None,
        }
    }

    /// Converts a loss back to the unit of the objective. No mistake gives an infinite time between
    /// mistakes.
    pub fn shown(&self, of: f64) -> f64 {
        match self.definition() {
            Some(figure) if !self.relative => in_unit(figure, loss(figure, of)),
            Some(_) | None => of,
        }
    }

    /// Unit of [`Target::shown`].
    pub fn unit(&self) -> &'static str {
        if self.relative {
            return RELATIVE_UNIT;
        }
        self.definition().map_or("", |definition| definition.unit.symbol())
    }

    /// The loss over several seeds, from that of each; `None` without any.
    pub(crate) fn over(&self, seeds: impl Iterator<Item = Observation> + Clone) -> Option<f64> {
        seeds.clone().next()?;
        let weight: f64 = seeds.clone().map(|seed| seed.weight).sum();
        Some(if self.is_mean() && weight > 0.0 {
            seeds.map(|seed| seed.weight * seed.value).sum::<f64>() / weight
        } else {
            self.aggregate.of(&seeds.map(|seed| seed.value).collect::<Vec<_>>())
        })
    }

    /// The losses that a paired test compares, from those of two sides on each seed.
    pub(crate) fn pairs(&self, seeds: &[[Option<Observation>; 2]]) -> Vec<(f64, f64)> {
        if self.is_mean() {
            return paired_values(seeds);
        }
        let values = |[first, second]: &[Option<Observation>; 2]| Some((*first)?).zip(*second);
        seeds.iter().filter_map(values).map(|(first, second)| (first.value, second.value)).collect()
    }
}

impl Goals {
    /// Whether losses count as multiples of the least known loss on each scenario.
    pub fn is_relative(&self) -> bool {
        self.targets.iter().any(|target| target.relative)
    }

    /// The figures of loads and scripts that it names, as often as it does.
    fn further(&self) -> impl Iterator<Item = &Figure> {
        let parts = self.targets.iter().flat_map(|target| &target.parts).map(|(figure, _)| figure);
        let bounded = self.constraints.iter().map(|constraint| &constraint.objective);
        parts.chain(bounded).filter(|figure| figure.kind.is_none())
    }

    /// What a measurement has: all objectives, and then the further figures that it names.
    pub(crate) fn figures(&self) -> Vec<Figure> {
        DEFINITIONS.iter().map(Figure::from).chain(self.further().cloned()).collect()
    }

    /// The place of one of its figures in a measurement.
    pub(crate) fn place(&self, figure: &Figure) -> usize {
        let further = || self.further().position(|known| known.name == figure.name);
        let further = || DEFINITIONS.len() + further().expect("the goals name it");
        figure.kind.map_or_else(further, ObjectiveKind::index)
    }

    /// The measurement of a trial.
    pub(crate) fn measurement(&self, reading: &Reading) -> Vec<Option<f64>> {
        let further = self.further().map(|figure| reading.further.get(&figure.name).copied());
        reading.objectives.iter().copied().chain(further).collect()
    }

    /// What a measurement observes of a figure, as a loss; `None` if it says nothing about it.
    pub(crate) fn part(&self, values: &[Option<f64>], figure: &Figure) -> Option<Observation> {
        let own = values[self.place(figure)];
        let observation = match figure.kind {
            // The caller reports a value that is not a number.
            Some(kind) if !own.is_some_and(f64::is_nan) => Observation::of(kind, values)?,
            Some(_) | None => Observation::plain(own?),
        };
        Some(Observation { value: loss(figure, observation.value), ..observation })
    }

    /// The losses of one measurement, target by target.
    ///
    /// # Errors
    /// Why the trial failed, or that a value is not a number.
    pub fn losses(&self, measured: &Measured) -> Result<Vec<Option<Observation>>, String> {
        let values = measured.as_ref().map_err(Clone::clone)?;
        let of = |target: &Target| {
            if let Some(figure) = target.definition() {
                return self.part(values, figure);
            }
            let mut sum = 0.0;
            for (figure, weight) in &target.parts {
                sum += weight * self.part(values, figure)?.value;
            }
            Some(Observation::plain(sum))
        };

        let losses: Vec<Option<Observation>> = self.targets.iter().map(of).collect();
        let is_nan = |loss: &Option<Observation>| loss.is_some_and(|loss| loss.value.is_nan());
        match losses.iter().position(is_nan) {
            Some(target) => Err(format!("{} is not a number", self.targets[target].name)),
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
        let (own, base) = values.split_at(DEFINITIONS.len() + self.further().count());
        let needs_base = self.constraints.iter().any(|constraint| constraint.base);
        assert!(!needs_base || !base.is_empty(), "measurements come with those of the baseline");
        let of = |constraint: &Constraint| {
            let figure = &constraint.objective;
            let value = self.part(own, figure)?.value;
            let has_base = base.iter().any(Option::is_some);
            let of_base = || Some(self.part(base, figure).filter(|_| has_base)?.value);
            let limit = constraint.bound(of_base)?;
            // Bounds on the good side turn around.
            let apart =
                if constraint.least == figure.maximise { value - limit } else { limit - value };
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
            match target.over(losses.iter().filter_map(|row| row[place])) {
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
        let pairs =
            first.iter().zip(second).filter(|(first, second)| first.is_ok() && second.is_ok());
        let pairs: Vec<_> = pairs.map(|(first, second)| [first, second].map(loss)).collect();
        self.targets[target].pairs(&pairs)
    }

    /// By what share the second has the lower loss, in each target.
    pub(crate) fn gains(&self, first: &[Measured], second: &[Measured]) -> Vec<Option<Interval>> {
        let gain = |(at, target): (usize, &Target)| {
            Question::gain(target.aggregate, &self.pairs(first, second, at)).alone().interval
        };
        self.targets.iter().enumerate().map(gain).collect()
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
