//! What a search improves: any objective of a trial, with its names and its unit for people.

use hms_machine::format::compact;
use hms_study::objectives::{self, MAIN};
use hms_study::pooling::{self, Observation};
use hms_study::units::{percent, time_text};
use hms_trial::{Figure, ObjectiveKind, Observable, Unit};
use serde::{Deserialize, Serialize};

use super::combination::noticeable;
use super::{MISTAKE_RATE_MIN, Target, risk_measures};

/// Name of the weighted sum among objectives.
pub(crate) const COST: &str = "cost";
const SLO_EXCESS: (&str, &str, &str) =
    ("slo_excess", "slo_excess", "Mean excess over the SLO limits");

/// In JSON, it precedes an objective that counts in multiples of the least known loss.
const RELATIVE: &str = "relative ";
/// In JSON, it precedes a figure of a script of which more is better.
const HIGHEST: &str = "highest ";

/// What a search improves.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Objective(pub(crate) Target);

impl Objective {
    /// The objective with this key or column, or a figure of a load or a script. In the former, a
    /// hyphen may stand for an underscore.
    pub fn named(name: &str) -> Option<Objective> {
        objectives::figure(name).map(Objective::from)
    }

    /// An objective as a folder names it, which may be a campaign's tail or cost. That serves for
    /// display only: the weights of a cost are not in its name.
    pub(crate) fn stored(name: &str, relative: bool) -> Option<Objective> {
        let (aggregate, inner) = risk_measures::objective(name).ok()?;
        let (column, parts) = match inner {
            COST => (COST.to_owned(), Vec::new()),
            _ => Objective::named(inner).map(|objective| (objective.0.name, objective.0.parts))?,
        };
        Some(Objective(Target { name: name.replace(inner, &column), aggregate, parts, relative }))
    }

    /// Those that most searches are for.
    pub fn main() -> Vec<Objective> {
        MAIN.iter().filter_map(|(key, ..)| Objective::named(key)).collect()
    }

    /// The error rate of clients.
    pub fn error_rate() -> Objective {
        ObjectiveKind::ClientLoss.into()
    }

    /// By how much the scenario's SLOs are missed.
    pub fn slo_excess() -> Objective {
        ObjectiveKind::SloExcess.into()
    }

    /// Its name in flags and JSON.
    pub fn key(&self) -> &str {
        self.names().map_or(self.column(), |(key, ..)| key)
    }

    /// The objective of a trial whose mean it is; `None` for a campaign's tail or cost.
    pub fn kind(&self) -> Option<ObjectiveKind> {
        ObjectiveKind::named(self.column())
    }

    /// Its name in result tables.
    pub fn column(&self) -> &str {
        &self.0.name
    }

    /// Its name at the start of a sentence.
    pub fn label(&self) -> &str {
        self.names().map_or(self.column(), |(.., label)| label)
    }

    /// Its name within a sentence.
    pub fn phrase(&self) -> String {
        let (first, rest) = self.label().split_at(1);
        first.to_lowercase() + rest
    }

    /// One of its values, with the unit.
    pub fn text(&self, value: f64) -> String {
        match self.unit() {
            _ if value == f64::INFINITY && self.is_rate() => "no mistake".to_owned(),
            Some(Unit::Ratio) => percent(value),
            Some(Unit::Seconds) => time_text(value),
            _ => format!("{} {}", compact(value), self.axis().1).trim_end().to_owned(),
        }
    }

    /// The same for a value that may be only a lower bound.
    pub fn marked(&self, value: f64, is_bound: bool) -> String {
        format!("{}{}", if is_bound { "≥ " } else { "" }, self.text(value))
    }

    /// Whether it is a time between mistakes, whose loss is their rate.
    pub fn is_rate(&self) -> bool {
        self.0.definition().is_some_and(|one| one.observed() == Observable::TimeBetweenMistakes)
    }

    /// Whether it is a share of the requests.
    pub(crate) fn is_share(&self) -> bool {
        use ObjectiveKind::{AsyncLoss, Availability, ClientLoss, Degraded, DuplicateWrites};
        let is_of_requests = matches!(
            self.kind(),
            Some(ClientLoss | Availability | Degraded | AsyncLoss | DuplicateWrites)
        );
        is_of_requests && !self.0.relative
    }

    /// The value that a pooled loss is reported as, and whether that is only a lower bound.
    pub(crate) fn reported(&self, loss: Option<Observation>) -> (f64, bool) {
        let Observation { value, weight, is_censored } = loss.unwrap_or(Observation::plain(0.0));
        let observed = self.0.definition().map_or(Observable::Number, Figure::observed);
        match pooling::bound(observed, value, weight) {
            Some(bound) => (bound, true),
            None => (self.value(value), is_censored),
        }
    }

    /// The factor and the unit with which a chart shows its values.
    pub fn axis(&self) -> (f64, &'static str) {
        match self.unit() {
            Some(Unit::Ratio) => (100.0, "%"),
            Some(Unit::PerNodeHour) => (1.0, "per node-hour"),
            Some(Unit::Count | Unit::PerCall | Unit::ReplicaSeconds) => (1.0, ""),
            _ => (1.0, self.0.unit()),
        }
    }

    /// Its unit in tables.
    pub(crate) fn symbol(&self) -> &'static str {
        self.0.unit()
    }

    /// The value that a loss stands for. They differ for an objective that is maximized.
    pub(crate) fn value(&self, loss: f64) -> f64 {
        self.0.shown(loss)
    }

    /// The least loss that differences are measured in, so that a single failed request does not
    /// look like much.
    pub(crate) fn least_unit(&self) -> f64 {
        match self.unit() {
            _ if self.is_rate() => MISTAKE_RATE_MIN,
            Some(unit @ (Unit::Ratio | Unit::Seconds)) => 0.1 * noticeable(unit),
            // About one alarm in a run of half a minute on six hosts.
            Some(Unit::PerNodeHour) => 20.0,
            Some(unit) => noticeable(unit),
            None => f64::EPSILON,
        }
    }

    fn unit(&self) -> Option<Unit> {
        self.0.definition().filter(|_| !self.0.relative).map(|definition| definition.unit)
    }

    fn names(&self) -> Option<(&'static str, &'static str, &'static str)> {
        MAIN.into_iter()
            .chain([SLO_EXCESS])
            .find(|(_, column, _)| *column == self.column() && !self.0.relative)
    }
}

impl From<ObjectiveKind> for Objective {
    fn from(kind: ObjectiveKind) -> Objective {
        Objective(Target::single(kind.into()))
    }
}

impl From<Figure> for Objective {
    fn from(figure: Figure) -> Objective {
        Objective(Target::single(figure))
    }
}

impl From<Objective> for String {
    fn from(objective: Objective) -> String {
        let relative = if objective.0.relative { RELATIVE } else { "" };
        // Its name does not tell the direction of a script's figure.
        let is_highest = objective.0.definition().is_some_and(|figure| {
            objectives::figure(&figure.name).is_some_and(|named| named.maximise != figure.maximise)
        });
        format!("{relative}{}{}", if is_highest { HIGHEST } else { "" }, objective.key())
    }
}

impl TryFrom<String> for Objective {
    type Error = String;

    fn try_from(text: String) -> Result<Objective, String> {
        let name = text.trim_start_matches(RELATIVE);
        let mut objective =
            Objective::stored(name.trim_start_matches(HIGHEST), text.starts_with(RELATIVE))
                .ok_or_else(|| format!("there is no objective `{text}`"))?;
        for (figure, _) in &mut objective.0.parts {
            figure.maximise |= name.starts_with(HIGHEST);
        }
        Ok(objective)
    }
}
